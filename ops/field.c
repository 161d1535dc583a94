#include "ops/field.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "platform/join.h"
#include "store/value/quantity.h"
#include <stdio.h>
#include <string.h>

static bool parse_number(const char *text, uint64_t *ret_number, const char **ret_end)
{
    uint64_t number = 0;
    const char *at = text;
    for (; *at >= '0' && *at <= '9'; at++) {
        if (!pf_mul_u64(number, 10, &number) || !pf_add_u64(number, (uint64_t)(*at - '0'), &number))
            return false;
    }
    *ret_number = number;
    *ret_end = at;
    return at > text && number <= INT64_MAX;
}

static bool counts_seconds(const op_field *field)
{
    return field->kind == OP_NUMBER && field->value && strcmp(field->value, "SECONDS") == 0;
}

static bool parse_whole_seconds(const char *text, uint64_t *ret_seconds)
{
    uint64_t ms = 0;
    const bool is_whole = st_parse_span(text, &ms) && ms % 1000 == 0;
    *ret_seconds = ms / 1000;
    return is_whole;
}

static bool parse_choice(const char *choices, const char *text, uint64_t *ret_which)
{
    size_t length = strlen(text);
    for (uint64_t which = 0;; which++) {
        size_t span = strcspn(choices, "|");
        if (span == length && memcmp(choices, text, span) == 0) {
            *ret_which = which;
            return true;
        }
        if (!choices[span])
            return false;
        choices += span + 1;
    }
}

pf_id op_id_of_text(const char *text)
{
    pf_id id;
    if (pf_id_parse(text, &id) && !pf_id_is_nil(&id))
        return id;
    memcpy(id.bytes, pf_sha256_of(text, strlen(text)).bytes, sizeof id.bytes);
    id.bytes[6] = (uint8_t)(0x80 | (id.bytes[6] & 0x0f));
    id.bytes[8] = (uint8_t)(0x80 | (id.bytes[8] & 0x3f));
    return id;
}

sluice_status op_parse_value(const op_field *field, const char *text, op_value *value, sluice_error *err)
{
    const char *end = "";
    bool good = true;
    value->given = true;
    value->text = text;
    switch (field->kind) {
    case OP_FLAG:
    case OP_TEXT:
    case OP_LIST:
    case OP_CONTENT:
        break;
    case OP_NUMBER:
        good = parse_number(text, &value->number, &end) && !*end;
        if (!good && counts_seconds(field))
            good = parse_whole_seconds(text, &value->number);
        break;
    case OP_SIZE:
        good = st_parse_size(text, &value->number);
        break;
    case OP_ID:
        if (field->traits & OP_DERIVED && !*text) /* more likely an unset variable than a choice */
            return pf_fail(err, SLUICE_USAGE, "--%s is empty: give a UUID or any text", field->name);
        if (field->traits & OP_DERIVED)
            value->id = op_id_of_text(text);
        else
            good = pf_id_parse(text, &value->id) && !pf_id_is_nil(&value->id);
        break;
    case OP_BYTE:
        if (strcmp(text, "tab") == 0 || strcmp(text, "\\t") == 0)
            value->number = '\t';
        else if ((good = (text[0] ? !text[1] : strcmp(field->name, "quote") == 0) && !((unsigned char)text[0] & 0x80)))
            value->number = (unsigned char)text[0];
        break;
    case OP_CHOICE:
        good = parse_choice(field->value, text, &value->number);
        break;
    }
    if (good)
        return SLUICE_OK;
    const bool seconds = counts_seconds(field);
    pf_fail_private(err, SLUICE_USAGE, "invalid option value", "--%s: \"%s\" is not %s%s", field->name, text,
                    seconds                    ? "a whole number of seconds"
                    : field->kind == OP_NUMBER ? "a whole number"
                    : field->kind == OP_SIZE   ? "a size such as 512M"
                    : field->kind == OP_ID     ? "a UUID"
                    : field->kind == OP_BYTE   ? "one ASCII character"
                    : field->kind == OP_CHOICE ? (strchr(field->value, '|') ? "one of " : "the word ")
                                               : "understood",
                    field->kind == OP_CHOICE ? field->value : "");
    if (field->kind == OP_CHOICE)
        pf_hint(err, "--%s %s: %s", field->name, field->value, field->help);
    return SLUICE_USAGE;
}

const char *op_member_name(const op_field *field, char name[OP_NAME_BYTES])
{
    (void)PF_JOIN(name, OP_NAME_BYTES, field->name);
    for (char *dash = name; (dash = strchr(dash, '-'));)
        *dash = '_';
    return name;
}

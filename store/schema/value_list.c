/*
 * Lists and vectors as text (value_list.h). One pass; items go through the operations of their own type.
 */
#include "store/schema/value_list.h"
#include "store/arrow/list.h"
#include "store/format/tokens.h"

typedef struct list_parser {
    st_type type;
    st_text_style style;
    const char *at, *end;
    bool braces; /* PostgreSQL's form */
    uint32_t count;
    pf_buffer *packed, unquoted;
    st_datum_room room;
} list_parser;

static sluice_status refuse(const list_parser *list, const char *cause, sluice_error *err)
{
    return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "item %u of the list %s", list->count + 1, cause);
}

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

static void trim(const char **at, const char **end)
{
    while (*at < *end && is_space(**at))
        ++*at;
    while (*at < *end && is_space((*end)[-1]))
        --*end;
}

/* `text` is NULL for null. */
static sluice_status add_item(list_parser *list, const char *text, size_t length, sluice_error *err)
{
    st_datum item = {0};

    if (++list->count > ST_LIST_ITEMS_MAX)
        return st_items_check_count(list->type, list->count, err);
    if (text)
        PF_TRY(st_datum_parse(st_type_item(list->type), list->style, text, length, &list->room, &item, err));
    return st_items_put(list->type, item, list->packed, err);
}

/* Python's and PostgreSQL's quoting; any other escape is refused rather than guessed. */
static sluice_status unquote(list_parser *list, sluice_error *err)
{
    static const char letters[] = "\\'\"nrt", meanings[] = "\\'\"\n\r\t";
    char quote = *list->at++;

    for (; list->at < list->end && *list->at != quote; list->at++) {
        const char *byte = list->at;
        if (*byte == '\\') {
            const char *letter = ++list->at < list->end ? strchr(letters, *list->at) : NULL;
            if (!letter)
                return refuse(list, "has an unknown escape", err);
            byte = &meanings[letter - letters];
        }
        PF_TRY(pf_buffer_append(&list->unquoted, byte, 1, err));
    }
    return list->at++ < list->end ? SLUICE_OK : refuse(list, "has no closing quote", err);
}

static sluice_status take_quoted(list_parser *list, sluice_error *err)
{
    st_token token;
    const char *after = st_token_scalar(list->at, list->end, &token);

    list->unquoted.length = 0;
    PF_TRY(after ? st_token_decode(&token, &list->unquoted, err) : unquote(list, err));
    if (after)
        list->at = after;
    return add_item(list, list->unquoted.data ? (const char *)list->unquoted.data : "", list->unquoted.length, err);
}

static sluice_status take_bare(list_parser *list, bool spaced, sluice_error *err)
{
    const char *text = list->at;

    for (; list->at < list->end && *list->at != ',' && !(spaced && is_space(*list->at)); list->at++)
        if (*list->at == '{' || *list->at == '}' || (!list->braces && (*list->at == '[' || *list->at == ']')))
            return refuse(list, "is nested, or has a bracket outside quotes", err);
    const char *end = list->at;
    trim(&text, &end);
    size_t length = (size_t)(end - text);
    if (length == 0)
        return refuse(list, "is empty", err);
    bool null = length == 4 && (memcmp(text, "null", 4) == 0 || memcmp(text, "NULL", 4) == 0 ||
                                (!list->braces && memcmp(text, "None", 4) == 0));
    return add_item(list, null ? NULL : text, length, err);
}

static sluice_status parse_bracketed(list_parser *list, sluice_error *err)
{
    trim(&list->at, &list->end);
    if (list->end - list->at < 2 ||
        !((*list->at == '[' && list->end[-1] == ']') || (*list->at == '{' && list->end[-1] == '}')))
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "the value is not a list in brackets");
    list->braces = *list->at++ == '{';
    list->end--;
    trim(&list->at, &list->end);
    bool spaced = st_type_is_number(st_type_item(list->type)) && !memchr(list->at, ',', (size_t)(list->end - list->at));
    while (list->at < list->end) {
        if (list->count > 0 && !spaced && *list->at++ != ',')
            return refuse(list, "does not follow a comma", err);
        trim(&list->at, &list->end);
        bool quoted = list->at < list->end && (*list->at == '"' || (*list->at == '\'' && !list->braces));
        PF_TRY(quoted ? take_quoted(list, err) : take_bare(list, spaced, err));
        trim(&list->at, &list->end);
    }
    return SLUICE_OK;
}

static sluice_status parse_separated(list_parser *list, sluice_error *err)
{
    if (list->at == list->end)
        return SLUICE_OK;
    for (const char *stop; (stop = memchr(list->at, list->style.separator, (size_t)(list->end - list->at)));
         list->at = stop + 1)
        PF_TRY(add_item(list, list->at, (size_t)(stop - list->at), err));
    return add_item(list, list->at, (size_t)(list->end - list->at), err);
}

sluice_status st_items_parse(st_type type, st_text_style style, const char *text, size_t length, pf_buffer *packed,
                             sluice_error *err)
{
    list_parser list = {.type = type, .style = style, .at = text, .end = text + length, .packed = packed};

    if (memchr(text, 0, length))
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "there is a NUL byte in the list");
    sluice_status status = style.separator ? parse_separated(&list, err) : parse_bracketed(&list, err);
    pf_buffer_free(&list.unquoted);
    pf_buffer_free(&list.room.buffer);
    return status == SLUICE_OK ? st_items_check_count(type, list.count, err) : status;
}

sluice_status st_items_text(st_type type, st_datum value, pf_buffer *buffer, sluice_error *err)
{
    PF_TRY(pf_buffer_append(buffer, "[", 1, err));
    for (st_datum item; st_items_next(type, &value, &item);) {
        PF_TRY(st_datum_json(st_type_item(type), item, buffer, err));
        if (value.length > 0)
            PF_TRY(pf_buffer_append(buffer, ",", 1, err));
    }
    PF_TRY(st_items_end(value, err));
    return pf_buffer_append(buffer, "]", 1, err);
}

int st_items_compare(st_type type, st_datum a, st_datum b)
{
    for (st_datum left, right;;) {
        bool more_a = st_items_next(type, &a, &left), more_b = st_items_next(type, &b, &right);
        if (!more_a || !more_b)
            return (int)more_a - (int)more_b;
        int order = st_datum_compare(st_type_item(type), left, right);
        if (order != 0)
            return order;
    }
}

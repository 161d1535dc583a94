/*
 * Spells the request fields that an error refers to (`--on-error skip`) for front ends that have no flags.
 * Only declared fields are rewritten, and the word after one is its value only if the field accepts it.
 */
#include "ops/spell.h"
#include "ops/warning.h"
#include "store/graph/creation_hint.h"
#include "store/schema/open_hint.h"
#include "store/schema/points.h"
#include <stdio.h>
#include <string.h>

/* The length of the user's quoted text or the shell command that starts here; 0: neither does. */
static size_t verbatim_length(const char *at)
{
    if (strncmp(at, "sluice ", 7) == 0)
        return strcspn(at, ",;");
    if (*at != '`' && *at != '"')
        return 0;
    for (size_t i = 1; at[i]; i++) {
        if (at[i] == *at)
            return i + 1;
        i += *at == '"' && at[i] == '\\' && at[i + 1];
    }
    return 0;
}

typedef struct field_reference {
    const op_field *field;
    char value[256]; /* empty: none */
    const char *end;
} field_reference;

/* Takes the word at reference->end as the value, if it is one. */
static bool take_value(field_reference *reference)
{
    const op_field *field = reference->field;
    if (*reference->end != ' ' || field->kind == OP_FLAG)
        return false;
    const char *word = reference->end + 1, *quote = *word == '\'' ? strchr(word + 1, '\'') : NULL;
    bool names = field->kind == OP_TEXT && strchr(field->value, ',') && !strchr(word, ' '); /* a,b at the end */
    size_t length = quote ? (size_t)(quote - ++word) : strcspn(word, names ? "" : " ,;:).");
    char text[sizeof reference->value];
    op_value parsed = {0};
    if (length == 0 || snprintf(text, sizeof text, "%.*s", (int)length, word) >= (int)sizeof text)
        return false;
    const bool is_code = strcmp(field->value, "CODE") == 0 && op_is_warning_code(text);
    if (!quote && !names && !is_code &&
        (field->kind == OP_TEXT || field->kind == OP_LIST || field->traits & OP_DERIVED ||
         op_parse_value(field, text, &parsed, NULL) != SLUICE_OK))
        return false;
    (void)snprintf(reference->value, sizeof text, "%s", field->kind == OP_BYTE && parsed.number == '\t' ? "\t" : text);
    reference->end = word + length + (quote != NULL);
    return true;
}

static bool find_reference(const char *at, field_reference *ret_reference)
{
    char name[OP_NAME_BYTES];
    size_t length = strspn(at, "abcdefghijklmnopqrstuvwxyz-");
    *ret_reference = (field_reference){.end = at + length};
    if (strncmp(at, "--", 2) != 0 || (!strchr(" ,;:)", at[length]) && strcmp(at + length, ".") != 0))
        return false;
    (void)snprintf(name, sizeof name, "%.*s", (int)length - 2, at + 2);
    for (const op_def *const *op = op_all; *op; op++) {
        int index = op_field_index(*op, name);
        if (index < 0)
            continue;
        ret_reference->field = &(*op)->fields[index];
        if (take_value(ret_reference))
            break;
    }
    return ret_reference->field != NULL;
}

static sluice_status append_reference(pf_buffer *out, const field_reference *reference, bool python)
{
    char member[OP_NAME_BYTES];
    const char *name = op_member_name(reference->field, member), *value = reference->value;
    const char *quote = !value[strspn(value, "0123456789")] ? "" : python ? "'" : "\"";
    if (python && strcmp(name, "op_id") == 0)
        name = "operation";
    PF_TRY(pf_buffer_append_format(out, NULL, python ? "%s" : "\"%s\"", name));
    if (reference->field->kind == OP_FLAG)
        return pf_buffer_append_text(out, python ? "=True" : ": true", NULL);
    if (!*value)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_format(out, NULL, "%s%s", python ? "=" : ": ", quote));
    for (; *value; value++) {
        bool escaped = *value == '\t' || *value == '\\' || *value == *quote;
        PF_TRY(pf_buffer_append_format(out, NULL, "%s%c", escaped ? "\\" : "", *value == '\t' ? 't' : *value));
    }
    return pf_buffer_append_text(out, quote, NULL);
}

/* ---- import's suggested command, as its arguments ---- */

#define IMPORT_COMMAND "`sluice import GRAPH "

typedef struct command_word {
    char text[sizeof((sluice_error){0}).hint];
    bool quoted;
} command_word;

/* Undoes a shell's quoting. Returns the end of the word. */
static const char *take_word(const char *at, command_word *ret_word)
{
    size_t length = 0;
    bool inside = false;
    ret_word->quoted = *at == '\'';
    for (; *at && (inside || !strchr(" `", *at)) && length + 1 < sizeof ret_word->text; at++) {
        if (*at == '\'')
            inside = !inside;
        else
            ret_word->text[length++] = *(at += !inside && *at == '\\' && at[1]);
    }
    ret_word->text[length] = '\0';
    return at;
}

static sluice_status append_value(pf_buffer *out, const op_field *field, const char *value, bool python)
{
    const char *quote = field->kind == OP_NUMBER || field->kind == OP_SIZE ? "" : python ? "'" : "\"";
    PF_TRY(pf_buffer_append_text(out, quote, NULL));
    for (value = field->kind == OP_BYTE && strcmp(value, "tab") == 0 ? "\t" : value; *value; value++)
        PF_TRY(
            (unsigned char)*value < ' '
                ? pf_buffer_append_format(out, NULL, "\\u%04x", (unsigned)*value)
                : pf_buffer_append_format(out, NULL, "%s%c", *value == '\\' || *value == *quote ? "\\" : "", *value));
    return pf_buffer_append_text(out, quote, NULL);
}

/* Its flags, where those of one list are adjacent. Moves *at behind the command; not if it has no flags. */
static sluice_status append_arguments(pf_buffer *out, const char **at, bool python)
{
    const op_def *import = op_find("import");
    const op_field *last = NULL;
    const char *next = *at + strlen(IMPORT_COMMAND) - 1;
    command_word word;

    while (*next == ' ') {
        next = take_word(next + 1, &word);
        int index = !word.quoted && strncmp(word.text, "--", 2) == 0 ? op_field_index(import, word.text + 2) : -1;
        if (index < 0)
            continue;
        const op_field *field = &import->fields[index];
        bool list = field->kind == OP_LIST;
        out->length -= field == last && list; /* its bracket */
        PF_TRY(pf_buffer_append_text(out, last ? ", " : "", NULL));
        if (field != last || !list)
            PF_TRY(append_reference(out, &(field_reference){.field = field}, python));
        if (field->kind != OP_FLAG && *next == ' ') {
            next = take_word(next + 1, &word);
            if (field != last || !list)
                PF_TRY(pf_buffer_append_format(out, NULL, "%s%s", python ? "=" : ": ", list ? "[" : ""));
            PF_TRY(append_value(out, field, word.text, python));
            PF_TRY(pf_buffer_append_text(out, list ? "]" : "", NULL));
        }
        last = field;
    }
    if (last)
        *at = next + (*next == '`');
    return SLUICE_OK;
}

/* ---- the command that opens a schema ---- */

void op_hint_branch(sluice_error *err, const char *branch)
{
    char hint[sizeof err->hint], word[PF_WORD_BYTES];
    const char *command = strstr(err->hint, ST_OPEN_COMMAND "`");
    if (!command || !branch || strcmp(branch, ST_MAIN_BRANCH) == 0)
        return;
    const char *end = command + strlen(ST_OPEN_COMMAND);
    if (snprintf(hint, sizeof hint, "%.*s --branch %s%s", (int)(end - err->hint), err->hint, pf_word(word, branch),
                 end) < (int)sizeof hint)
        memcpy(err->hint, hint, sizeof hint);
}

/* As a call, or a request. Moves *at behind the command. */
static sluice_status append_opening(pf_buffer *out, const char **at, bool python)
{
    static const char flag[] = " --branch ";
    command_word branch = {0};
    *at += strlen(ST_OPEN_COMMAND);
    if (strncmp(*at, flag, strlen(flag)) == 0)
        *at = take_word(*at + strlen(flag), &branch);
    const bool points = strncmp(*at, ST_POINTS_FLAG, strlen(ST_POINTS_FLAG)) == 0;
    *at += points ? strlen(ST_POINTS_FLAG) : 0;
    *at += **at == '`';
    PF_TRY(pf_buffer_append_text(out, python ? "graph.open_schema(" : "POST schema_open", NULL));
    if (branch.text[0])
        PF_TRY(pf_buffer_append_format(out, NULL, python ? "branch='%s'" : "?branch=%s", branch.text));
    if (points && python)
        PF_TRY(pf_buffer_append_text(out, branch.text[0] ? ", points=True" : "points=True", NULL));
    else if (points)
        PF_TRY(pf_buffer_append_text(out, branch.text[0] ? "&points=true" : "?points=true", NULL));
    return pf_buffer_append_text(out, python ? ")" : "", NULL);
}

/* Without memory or room the text stays as it is, which is still correct. */
static void spell(char *text, size_t size, bool python)
{
    pf_buffer out = {0};
    sluice_status status = SLUICE_OK;
    for (const char *at = text; *at && status == SLUICE_OK;) {
        field_reference reference;
        const char *start = at;
        if (python && strcmp(at, ST_CREATION_HINT) == 0) {
            status = pf_buffer_append_text(&out, "to create a graph, call Graph.open_or_create or import_graph", NULL);
            break;
        }
        if (strncmp(at, IMPORT_COMMAND, strlen(IMPORT_COMMAND)) == 0 &&
            ((status = append_arguments(&out, &at, python)) != SLUICE_OK || at != start))
            continue;
        if (strncmp(at, ST_OPEN_COMMAND, strlen(ST_OPEN_COMMAND)) == 0) {
            status = append_opening(&out, &at, python);
            continue;
        }
        if ((at == text || at[-1] == ' ' || at[-1] == '(') && find_reference(at, &reference)) {
            status = append_reference(&out, &reference, python);
            at = reference.end;
            continue;
        }
        size_t length = verbatim_length(at);
        length += length == 0;
        status = pf_buffer_append(&out, at, length, NULL);
        at += length;
    }
    if (status == SLUICE_OK && out.data && out.length < size)
        (void)snprintf(text, size, "%.*s", (int)out.length, (const char *)out.data);
    pf_buffer_free(&out);
}

void op_spell_error(sluice_error *err, sluice_spelling spelling)
{
    if (err->code == SLUICE_USAGE) /* other texts are about data, which may look like a flag */
        spell(err->text, sizeof err->text, spelling == SLUICE_SPELL_PYTHON);
    spell(err->hint, sizeof err->hint, spelling == SLUICE_SPELL_PYTHON);
}

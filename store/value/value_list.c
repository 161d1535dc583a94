/*
 * Lists and vectors as text (value_list.h). One pass; items go through the operations of their own type.
 */
#include "store/value/value_list.h"
#include "platform/hex.h"
#include "store/arrow/list.h"
#include "store/format/digits.h"
#include "store/format/tokens.h"
#include "store/format/unicode_escape.h"
#include "store/format/utf8.h"
#include <stdlib.h>

typedef struct list_parser {
    st_type type;
    st_text_style style;
    const char *at, *end;
    bool postgres; /* single quotes and brackets are ordinary characters */
    bool spaced;   /* NumPy's form */
    bool python;   /* the first string is in single quotes */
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

static bool take_prefix(list_parser *list, const char *prefix)
{
    size_t length = strlen(prefix);
    bool found = (size_t)(list->end - list->at) >= length && memcmp(list->at, prefix, length) == 0;
    list->at += found ? length : 0;
    return found;
}

/* Python's \xNN, \uNNNN and \UNNNNNNNN; list->at is on the letter, and then on the last digit. */
static sluice_status unescape_point(list_parser *list, sluice_error *err)
{
    size_t count = *list->at == 'x' ? 2 : *list->at == 'u' ? 4 : 8;
    uint32_t point = 0;
    uint8_t bytes[4];

    const bool has_digits = (size_t)(list->end - list->at) > count && pf_hex_read(list->at + 1, count, &point);
    if (!has_digits || point == 0 || !st_is_unicode_scalar(point))
        return refuse(list, "has an invalid escape", err);
    list->at += count;
    return pf_buffer_append(&list->unquoted, bytes, st_utf8_put(point, bytes), err);
}

/* Python's and PostgreSQL's quoting; any other escape is refused rather than guessed. */
static sluice_status unquote(list_parser *list, sluice_error *err)
{
    static const char letters[] = "\\'\"nrt", meanings[] = "\\'\"\n\r\t";
    char quote = *list->at++;

    for (; list->at < list->end && *list->at != quote; list->at++) {
        const char *byte = list->at;
        if (*byte == '\\' && !list->postgres && byte + 1 < list->end && strchr("xuU", byte[1])) {
            list->at++;
            PF_TRY(unescape_point(list, err));
            continue;
        }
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

/* The text form of a word that other programs write for a bool or a float; NULL. */
static const char *translate(st_type type, const char *text, size_t length)
{
    static const char *const bools[][2] = {{"t", "true"},
                                           {"f", "false"},
                                           {"true", "true"},
                                           {"false", "false"},
                                           {"np.true_", "true"},
                                           {"np.false_", "false"},
                                           {0}};
    static const char *const floats[][2] = {{"nan", "NaN"}, {"inf", "Infinity"}, {"-inf", "-Infinity"}, {0}};

    if (text[length - 1] <= '9' || (type != ST_BOOL && type != ST_FLOAT32 && type != ST_FLOAT64))
        return NULL;
    for (const char *const(*word)[2] = type == ST_BOOL ? bools : floats; (*word)[0]; word++)
        if (st_ascii_is(text, length, (*word)[0]))
            return (*word)[1];
    return NULL;
}

/* `stop` ends it, as does the separator. */
static sluice_status take_bare(list_parser *list, char stop, sluice_error *err)
{
    st_type type = st_type_item(list->type);
    const char *text = list->at;

    for (; list->at < list->end && *list->at != ',' && *list->at != stop && !(list->spaced && is_space(*list->at));
         list->at++) {
        if (*list->at == '.') /* the decimals are most of a vector's text */
            list->at += st_count_digits(list->at + 1, list->end);
        else if (*list->at == '{' || *list->at == '}' || (!list->postgres && (*list->at == '[' || *list->at == ']')))
            return refuse(list, "is nested, or has a bracket outside quotes", err);
    }
    const char *end = list->at;
    trim(&text, &end);
    size_t length = (size_t)(end - text);
    if (length == 0)
        return refuse(list, "is empty", err);
    if (length == 4 && (memcmp(text, "null", 4) == 0 || memcmp(text, "NULL", 4) == 0 ||
                        (!list->postgres && memcmp(text, "None", 4) == 0)))
        return add_item(list, NULL, 0, err);
    if (length == 3 && memcmp(text, "...", 3) == 0 && !list->postgres)
        return refuse(list, "is \"...\": the list was shortened when it was printed", err);
    /* Among quoted strings, nan or b'x' is some other object. */
    if (type == ST_STRING && !list->postgres &&
        (list->spaced || list->python || (length > 2 && text[0] == 'b' && text[1] == '\'' && end[-1] == '\'')))
        return refuse(list, "has no quotes, so it is not a string", err);
    const char *word = translate(type, text, length);
    return add_item(list, word ? word : text, word ? strlen(word) : length, err);
}

static sluice_status take_item(list_parser *list, sluice_error *err)
{
    static const char *const scalars[] = {"np.str_(", "np.float64(", "np.float32(", "np.int64(", "np.int32("};
    bool wrapped = false;

    for (size_t i = 0; !list->postgres && !wrapped && i < sizeof scalars / sizeof *scalars; i++)
        wrapped = list->at < list->end && *list->at == 'n' && take_prefix(list, scalars[i]);
    list->at += !list->postgres && list->end - list->at > 2 && list->at[0] == 'u' && list->at[1] == '\''; /* Python 2 */
    bool quoted = list->at < list->end && (*list->at == '"' || (*list->at == '\'' && !list->postgres));
    PF_TRY(quoted ? take_quoted(list, err) : take_bare(list, wrapped ? ')' : ',', err));
    return !wrapped || take_prefix(list, ")") ? SLUICE_OK : refuse(list, "has no closing parenthesis", err);
}

/* Sets list->spaced and list->python. NumPy and Python quote all strings, so the first one decides. */
static void find_form(list_parser *list)
{
    st_type type = st_type_item(list->type);
    list_parser first = *list;

    while (take_prefix(&first, "None") || take_prefix(&first, "nan") || take_prefix(&first, ","))
        trim(&first.at, &first.end);
    const char *open = first.at, *close = open;
    bool quoted = open < list->end && !list->postgres && (*open == '"' || *open == '\'');
    for (close += quoted; quoted && close < list->end && *close != *open; close++)
        close += *close == '\\' && close + 1 < list->end;
    list->python = quoted && *open == '\'';
    if (!quoted || close == list->end) {
        list->spaced =
            (st_type_is_number(type) || type == ST_BOOL) && !memchr(list->at, ',', (size_t)(list->end - list->at));
        return;
    }
    first.at = close + 1;
    trim(&first.at, &first.end);
    list->spaced = !take_prefix(&first, ",") && !memchr(list->at, ',', (size_t)(open - list->at));
}

/* Narrows the list to what its brackets enclose, and returns the opening one; 0: it has none. */
static char take_brackets(list_parser *list)
{
    static const char pairs[] = "[]{}()";

    trim(&list->at, &list->end);
    if (list->end - list->at == 5 && take_prefix(list, "set()"))
        return '[';
    if (list->at < list->end && list->end[-1] == ')' && take_prefix(list, "array(")) { /* a dtype may follow */
        const char *close = memrchr(list->at, ']', (size_t)(list->end - list->at));
        list->end = close ? close + 1 : list->at;
    }
    const char *open = list->end - list->at >= 2 ? strchr(pairs, *list->at) : NULL;
    if (!open || (open - pairs) % 2 || list->end[-1] != open[1])
        return 0;
    list->at++;
    list->end--;
    trim(&list->at, &list->end);
    return *open;
}

static sluice_status parse_bracketed(list_parser *list, sluice_error *err)
{
    char open = take_brackets(list);
    size_t length = (size_t)(list->end - list->at);

    /* A tuple has a comma, unless it is empty. */
    if (!open || (open == '(' && length > 0 && !memchr(list->at, ',', length)))
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "the value is not a list in brackets");
    list->end -= open == '(' && length > 1 && list->end[-1] == ',';
    /* Python's sets and dicts have items that start and end with a single quote. */
    list->postgres =
        open == '{' &&
        !(length > 0 && (*list->at == '\'' || memmem(list->at, length, ", '", 3)) &&
          (list->end[-1] == '\'' || memmem(list->at, length, "',", 2) || memmem(list->at, length, "':", 2)));
    find_form(list);
    while (list->at < list->end) {
        if (list->count > 0 && (list->spaced ? !is_space(list->at[-1]) : *list->at++ != ','))
            return refuse(list, "does not follow a comma", err);
        trim(&list->at, &list->end);
        PF_TRY(take_item(list, err));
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

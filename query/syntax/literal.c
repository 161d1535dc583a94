/* See literal.h. Inside this file, INPUT_SYNTAX without a message means that the text is no literal. */
#include "query/syntax/literal.h"

#include "query/syntax/parser.h"
#include "query/value/convert.h"
#include "store/format/utf8.h"

#define NO_LITERAL      SLUICE_INPUT_SYNTAX
#define DEPTH_MAX       16u
#define MOVES_MAX       1000u /* entries that a later key may pass; sorting by insertion takes quadratic time */
#define SAFE_DIGITS_MAX 18    /* so many always fit an integer */

typedef struct map_entry {
    qy_value key;
    size_t start; /* in the JSON */
} map_entry;

typedef struct translator {
    qy_ast ast; /* has the text */
    size_t at;
    qy_context cx;
    pf_buffer *json;
    PF_ARRAY(map_entry) entries; /* of the open maps, each in the order of its keys */
} translator;

static char peek(translator *t)
{
    while (t->ast.text[t->at] == ' ' || (t->ast.text[t->at] >= '\t' && t->ast.text[t->at] <= '\r'))
        t->at++;
    return t->ast.text[t->at];
}

static bool skip_sign(translator *t, char sign)
{
    const bool is_next = peek(t) == sign;
    t->at += is_next;
    return is_next;
}

static sluice_status put(translator *t, char sign)
{
    return pf_buffer_append(t->json, &sign, 1, t->cx.err);
}

/* ---- scalars ---- */

/* Copies an integer that JSON writes in the same way. */
static sluice_status copy_integer(translator *t, bool *ret_copied)
{
    const char *digits = t->ast.text + t->at;
    size_t count = 0;
    while (digits[count] >= '0' && digits[count] <= '9')
        count++;
    const bool is_complete = digits[count] == ',' || digits[count] == '}' || digits[count] == ']';
    *ret_copied = is_complete && count > 0 && count <= SAFE_DIGITS_MAX && (count == 1 || digits[0] != '0');
    if (!*ret_copied)
        return SLUICE_OK;
    t->at += count;
    return pf_buffer_append(t->json, digits, count, t->cx.err);
}

static qy_parser begin_token(translator *t, qy_token *token)
{
    *token = qy_next_token(t->ast.text, t->ast.length, t->at);
    t->at = token->end;
    return (qy_parser){.ast = &t->ast, .arena = t->cx.arena, .err = t->cx.err, .tokens = token, .token = token};
}

/* The token has a name, and a parenthesis follows. */
static sluice_status call_constructor(translator *t, qy_token name, qy_value *ret)
{
    static const char *const constructors[] = {"date", "datetime", "localdatetime", "time", "localtime", "duration"};
    const qy_function *function = qy_function_find(t->ast.text + name.at, name.end - name.at);
    bool is_constructor = false;
    qy_value argument;
    qy_token token;
    for (size_t i = 0; function && i < sizeof constructors / sizeof *constructors; i++)
        is_constructor |= strcmp(function->name, constructors[i]) == 0;
    qy_parser parser = begin_token(t, &token);
    if (!is_constructor || token.kind != QY_T_STRING || !skip_sign(t, ')'))
        return NO_LITERAL;
    PF_TRY(qy_parse_string(&parser, &argument));
    PF_TRY(qy_function_call(&t->cx, function, &argument, 1, ret));
    const bool needs_clock =
        ret->kind != QY_DATETIME && memchr(argument.text, '[', argument.length); /* for the offset */
    return needs_clock ? NO_LITERAL : SLUICE_OK;
}

static sluice_status read_scalar(translator *t, qy_value *ret)
{
    const bool is_negative = skip_sign(t, '-');
    qy_token token;
    qy_parser parser = begin_token(t, &token);
    if (token.kind == QY_T_INTEGER || token.kind == QY_T_FLOAT)
        return qy_parse_number(&parser, is_negative, ret);
    if (is_negative)
        return NO_LITERAL;
    if (token.kind == QY_T_STRING)
        return qy_parse_string(&parser, ret);
    if (token.kind == QY_T_NAME && skip_sign(t, '('))
        return call_constructor(t, token, ret);
    if (qy_is_words(&parser, &token, "NULL"))
        *ret = qy_null();
    else if (qy_is_words(&parser, &token, "TRUE"))
        *ret = qy_boolean(true);
    else if (qy_is_words(&parser, &token, "FALSE"))
        *ret = qy_boolean(false);
    else
        return NO_LITERAL;
    return SLUICE_OK;
}

static sluice_status put_scalar(translator *t)
{
    bool is_copied = false;
    qy_value value;
    PF_TRY(copy_integer(t, &is_copied));
    if (is_copied)
        return SLUICE_OK;
    pf_arena_reset(t->cx.arena);
    PF_TRY(read_scalar(t, &value));
    if (value.kind == QY_STRING && value.length > 0 && memchr(value.text, '\0', value.length))
        return NO_LITERAL; /* a parameter cannot hold it */
    return qy_to_json(&t->cx, value, QY_JSON_TAGGED, t->json);
}

/* ---- lists and maps ---- */

static sluice_status put_literal(translator *t, uint32_t depth);

static sluice_status put_list(translator *t, uint32_t depth)
{
    PF_TRY(put(t, '['));
    for (bool is_first = true; !skip_sign(t, ']'); is_first = false) {
        if (!is_first && !skip_sign(t, ','))
            return NO_LITERAL;
        if (!is_first)
            PF_TRY(put(t, ','));
        PF_TRY(put_literal(t, depth));
    }
    return put(t, ']');
}

/* Only a key that needs no escape in either language, and that cannot be taken for a tag. */
static sluice_status read_key(translator *t, qy_value *ret)
{
    const qy_token token = qy_next_token(t->ast.text, t->ast.length, t->at);
    const uint32_t quote = token.kind == QY_T_QUOTED_NAME;
    t->at = token.end;
    if (!qy_is_name(&token) || !skip_sign(t, ':'))
        return NO_LITERAL;
    *ret = qy_string(t->ast.text + token.at + quote, token.end - token.at - 2 * quote);
    for (uint32_t i = 0; quote && i < ret->length; i++) {
        const unsigned char c = (unsigned char)ret->text[i];
        if (c < ' ' || c == 0x7F || c == '"' || c == '\\' || c == '`' || c == '$')
            return NO_LITERAL;
    }
    return SLUICE_OK;
}

/* Moves the entry at the end of the JSON to its place among the earlier ones of its map, which begin at `first`. */
static sluice_status insert_entry(translator *t, size_t first, map_entry added)
{
    const size_t end = t->json->length, length = end - added.start;
    size_t place = t->entries.count;
    PF_TRY(PF_ARRAY_PUSH(&t->entries, t->cx.err, added));
    for (map_entry *entries = t->entries.items; place > first; place--) {
        const map_entry before = entries[place - 1];
        const int order = qy_compare_text(before.key, added.key);
        if (order < 0)
            break;
        if (order == 0 || t->entries.count - place > MOVES_MAX)
            return NO_LITERAL;
        entries[place] = (map_entry){before.key, before.start + length};
        entries[place - 1] = (map_entry){added.key, before.start};
    }
    const size_t start = t->entries.items[place].start;
    if (start == added.start)
        return SLUICE_OK;
    PF_TRY(pf_buffer_reserve(t->json, length, t->cx.err));
    memmove(t->json->data + start + length, t->json->data + start, end - start);
    memcpy(t->json->data + start, t->json->data + end, length);
    return SLUICE_OK;
}

/* Each entry is written with a comma after it, so that it can move. */
static sluice_status put_map(translator *t, uint32_t depth)
{
    const size_t first = t->entries.count;
    PF_TRY(put(t, '{'));
    if (skip_sign(t, '}'))
        return put(t, '}');
    do {
        map_entry entry = {.start = t->json->length};
        PF_TRY(read_key(t, &entry.key));
        PF_TRY(put(t, '"'));
        PF_TRY(pf_buffer_append(t->json, entry.key.text, entry.key.length, t->cx.err));
        PF_TRY(pf_buffer_append(t->json, "\":", 2, t->cx.err));
        PF_TRY(put_literal(t, depth));
        PF_TRY(put(t, ','));
        PF_TRY(insert_entry(t, first, entry));
    } while (skip_sign(t, ','));
    t->entries.count = first;
    t->json->data[t->json->length - 1] = '}';
    return skip_sign(t, '}') ? SLUICE_OK : NO_LITERAL;
}

static sluice_status put_literal(translator *t, uint32_t depth)
{
    if (depth > DEPTH_MAX)
        return NO_LITERAL;
    if (skip_sign(t, '['))
        return put_list(t, depth + 1);
    if (skip_sign(t, '{'))
        return put_map(t, depth + 1);
    return put_scalar(t);
}

sluice_status qy_translate_literal(const char *text, pf_buffer *json, const char **ret_rest, sluice_error *err)
{
    const size_t start = json->length;
    pf_arena arena = {0};
    PF_ERROR(cause);
    translator t = {
        .ast = {.text = text, .length = strlen(text)}, .cx = {.arena = &arena, .err = &cause}, .json = json};
    sluice_status status = NO_LITERAL;
    if (t.ast.length <= QY_MAX_TEXT_BYTES && st_utf8_is_valid(text, t.ast.length))
        status = put_literal(&t, 0);
    (void)peek(&t);
    *ret_rest = text + t.at;
    if (status != SLUICE_OK) {
        *ret_rest = NULL;
        json->length = start;
    }
    PF_ARRAY_FREE(&t.entries);
    qy_context_free(&t.cx);
    pf_arena_free(&arena);
    return status == SLUICE_RESOURCE_LIMIT ? pf_fail_memory(err) : SLUICE_OK;
}

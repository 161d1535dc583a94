/*
 * The JSON tokenizer (tokens.h): one pass, a bit per level instead of a stack of containers, no allocation.
 */
#include "store/format/tokens.h"
#include "platform/check.h"
#include "platform/files/decode.h"
#include "store/format/digits.h"
#include "store/format/unicode_escape.h"
#include "store/format/utf8.h"
#include <string.h>

static_assert(ST_TOKENS_DEPTH < 64, "one bit per level");

/* What may come next. */
enum {
    EXPECT_VALUE,          /* the document's value, an array's element after a comma, a member's value */
    EXPECT_FIRST_ELEMENT,  /* a value or "]" */
    EXPECT_FIRST_NAME,     /* a name or "}" */
    EXPECT_NAME,           /* a name after a comma */
    EXPECT_COMMA_OR_CLOSE, /* after an element or a member's value */
    EXPECT_NOTHING         /* the document is complete */
};

static bool fault(st_tokens *tokens, const char *problem)
{
    tokens->problem = problem;
    return false;
}

void st_tokens_begin(st_tokens *tokens, const char *text, size_t length)
{
    *tokens = (st_tokens){.at = text, .end = text + length, .line = 1, .expect = EXPECT_VALUE};
    tokens->at += pf_utf8_mark_length(text, length);
}

void st_tokens_begin_data(st_tokens *tokens, const char *text, size_t length)
{
    st_tokens_begin(tokens, text, length);
    tokens->nonfinite = true;
}

static void skip_space(st_tokens *tokens)
{
    while (tokens->at < tokens->end) {
        char c = *tokens->at;
        if (c == '\n')
            tokens->line++;
        else if (c != ' ' && c != '\t' && c != '\r')
            return;
        tokens->at++;
    }
}

static void value_done(st_tokens *tokens)
{
    tokens->expect = tokens->depth == 0 ? EXPECT_NOTHING : EXPECT_COMMA_OR_CLOSE;
}

static bool in_array(const st_tokens *tokens)
{
    return tokens->depth > 0 && (tokens->arrays >> tokens->depth & 1);
}

static bool open_container(st_tokens *tokens, st_token *ret_token, bool array)
{
    if (tokens->depth == ST_TOKENS_DEPTH)
        return fault(tokens, "nested too deeply");
    tokens->at++;
    tokens->depth++;
    tokens->arrays = (tokens->arrays & ~(UINT64_C(1) << tokens->depth)) | (uint64_t)array << tokens->depth;
    tokens->expect = array ? EXPECT_FIRST_ELEMENT : EXPECT_FIRST_NAME;
    ret_token->kind = array ? ST_TOKEN_ARRAY : ST_TOKEN_OBJECT;
    return true;
}

static bool close_container(st_tokens *tokens, st_token *ret_token, bool array)
{
    if (tokens->depth == 0 || in_array(tokens) != array)
        return fault(tokens, array ? "unmatched \"]\"" : "unmatched \"}\"");
    tokens->at++;
    tokens->depth--;
    value_done(tokens);
    ret_token->kind = array ? ST_TOKEN_ARRAY_END : ST_TOKEN_OBJECT_END;
    return true;
}

/* One escape at p (behind the backslash): its code point, and how many bytes it takes; false with the problem. */
static bool read_escape(const char *p, const char *end, uint32_t *ret_point, size_t *ret_length,
                        const char **ret_problem)
{
    static const char letters[] = "\"\\/bfnrt", values[] = "\"\\/\b\f\n\r\t";
    const char *letter = p < end ? memchr(letters, *p, sizeof(letters) - 1) : NULL;
    *ret_problem = "unknown escape in a string";
    if (letter) {
        *ret_point = (uint32_t)values[letter - letters];
        *ret_length = 1;
        return true;
    }
    if (p == end || *p != 'u')
        return false;
    const size_t length = st_unicode_escape_read(p - 1, (size_t)(end - p) + 1, ST_LOW_SURROGATE_SHORT, ret_point);
    if (length == 0)
        return false;
    if (!st_is_unicode_scalar(*ret_point)) {
        *ret_problem = "half of a surrogate pair in a string";
        return false;
    }
    *ret_length = length - 1;
    return true;
}

static bool read_string(st_tokens *tokens, st_token *ret_token)
{
    const char *begin = ++tokens->at;
    tokens->at += st_plain_length((const uint8_t *)begin, (size_t)(tokens->end - begin));
    const char *rest = tokens->at; /* most strings end here */
    while (tokens->at < tokens->end && *tokens->at != '"') {
        if ((unsigned char)*tokens->at < 0x20)
            return fault(tokens, *tokens->at == '\n' ? "the line ends inside a string"
                                 : *tokens->at       ? "control character in a string"
                                                     : "U+0000 in a string");
        if (*tokens->at != '\\') {
            tokens->at++;
            continue;
        }
        uint32_t point;
        size_t length;
        ret_token->escaped = true;
        if (!read_escape(tokens->at + 1, tokens->end, &point, &length, &tokens->problem))
            return false;
        if (point == 0 && (!tokens->allow_nul || ret_token->kind == ST_TOKEN_NAME))
            return fault(tokens, "U+0000 in a string");
        tokens->at += 1 + length;
        tokens->at += st_plain_length((const uint8_t *)tokens->at, (size_t)(tokens->end - tokens->at));
    }
    if (tokens->at == tokens->end)
        return fault(tokens, "the text ends inside a string");
    ret_token->text = begin;
    ret_token->length = (size_t)(tokens->at - begin);
    return tokens->at++ == rest || st_utf8_is_valid(ret_token->text, ret_token->length) || fault(tokens, "not UTF-8");
}

static bool read_nonfinite(st_tokens *tokens, st_token *ret_token)
{
    const char *word = *tokens->at == 'N' ? "NaN" : *tokens->at == '-' ? "-Infinity" : "Infinity";
    size_t length = strlen(word);
    if ((size_t)(tokens->end - tokens->at) < length || memcmp(tokens->at, word, length) != 0)
        return fault(tokens, "not a value");
    if (!tokens->nonfinite)
        return fault(tokens, "NaN and Infinity need quotes");
    ret_token->kind = ST_TOKEN_NUMBER;
    ret_token->text = tokens->at;
    ret_token->length = length;
    tokens->at += length;
    return true;
}

static bool read_number(st_tokens *tokens, st_token *ret_token)
{
    const char *p = tokens->at, *end = tokens->end;
    if (*p == '-')
        p++;
    size_t whole = st_count_digits(p, end);
    if (whole == 0 || (whole > 1 && *p == '0'))
        return whole ? fault(tokens, "a number has a leading zero") : read_nonfinite(tokens, ret_token);
    p += whole;
    if (p < end && *p == '.') {
        size_t fraction = st_count_digits(p + 1, end);
        if (fraction == 0)
            return fault(tokens, "no digit after the decimal point");
        p += 1 + fraction;
    }
    if (p < end && (*p == 'e' || *p == 'E')) {
        p++;
        if (p < end && (*p == '+' || *p == '-'))
            p++;
        size_t exponent = st_count_digits(p, end);
        if (exponent == 0)
            return fault(tokens, "no digit in the exponent of a number");
        p += exponent;
    }
    ret_token->kind = ST_TOKEN_NUMBER;
    ret_token->text = tokens->at;
    ret_token->length = (size_t)(p - tokens->at);
    tokens->at = p;
    return true;
}

static bool read_word(st_tokens *tokens, st_token *ret_token)
{
    static const struct {
        const char *word;
        size_t length;
        st_token_kind kind;
    } words[] = {{"true", 4, ST_TOKEN_TRUE}, {"false", 5, ST_TOKEN_FALSE}, {"null", 4, ST_TOKEN_NULL}};
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if ((size_t)(tokens->end - tokens->at) >= words[i].length &&
            memcmp(tokens->at, words[i].word, words[i].length) == 0) {
            ret_token->kind = words[i].kind;
            tokens->at += words[i].length;
            return true;
        }
    }
    return read_nonfinite(tokens, ret_token);
}

static bool read_value(st_tokens *tokens, st_token *ret_token)
{
    char c = *tokens->at;
    if (c == '{' || c == '[')
        return open_container(tokens, ret_token, c == '[');
    if (c == '"') {
        ret_token->kind = ST_TOKEN_STRING;
        if (!read_string(tokens, ret_token))
            return false;
    } else if (c == '-' || (c >= '0' && c <= '9')) {
        if (!read_number(tokens, ret_token))
            return false;
    } else if (!read_word(tokens, ret_token)) {
        return false;
    }
    value_done(tokens);
    return true;
}

static bool read_name(st_tokens *tokens, st_token *ret_token)
{
    if (*tokens->at != '"')
        return fault(tokens, "a name in quotes was expected");
    ret_token->kind = ST_TOKEN_NAME;
    if (!read_string(tokens, ret_token))
        return false;
    skip_space(tokens);
    if (tokens->at == tokens->end || *tokens->at != ':')
        return fault(tokens, "no \":\" after a name");
    tokens->at++;
    tokens->expect = EXPECT_VALUE;
    return true;
}

static bool starts_comment(const st_tokens *tokens)
{
    if (*tokens->at == '/' && tokens->end - tokens->at > 1)
        return tokens->at[1] == '/' || tokens->at[1] == '*';
    return *tokens->at == '#';
}

bool st_tokens_next(st_tokens *tokens, st_token *ret_token)
{
    skip_space(tokens);
    *ret_token = (st_token){.kind = ST_TOKEN_END, .line = tokens->line, .text = tokens->at};
    if (tokens->at == tokens->end) {
        if (tokens->expect == EXPECT_NOTHING)
            return true;
        return fault(tokens, "unexpected end of input");
    }
    if (starts_comment(tokens))
        return fault(tokens, "comments are not allowed");
    if (tokens->expect == EXPECT_NOTHING)
        return fault(tokens, "unexpected data after the value");
    if (tokens->expect == EXPECT_COMMA_OR_CLOSE && *tokens->at == ',') {
        tokens->at++;
        tokens->expect = in_array(tokens) ? EXPECT_VALUE : EXPECT_NAME;
        skip_space(tokens);
        if (tokens->at < tokens->end && *tokens->at == (in_array(tokens) ? ']' : '}'))
            return fault(tokens, "a comma after the last item is not allowed");
        return st_tokens_next(tokens, ret_token); /* once: a comma is never followed by EXPECT_COMMA_OR_CLOSE */
    }
    if (*tokens->at == '}' && (tokens->expect == EXPECT_COMMA_OR_CLOSE || tokens->expect == EXPECT_FIRST_NAME))
        return close_container(tokens, ret_token, false);
    if (*tokens->at == ']' && (tokens->expect == EXPECT_COMMA_OR_CLOSE || tokens->expect == EXPECT_FIRST_ELEMENT))
        return close_container(tokens, ret_token, true);
    if (tokens->expect == EXPECT_COMMA_OR_CLOSE)
        return fault(tokens, in_array(tokens) ? "\",\" or \"]\" was expected" : "\",\" or \"}\" was expected");
    if (tokens->expect == EXPECT_NAME || tokens->expect == EXPECT_FIRST_NAME)
        return read_name(tokens, ret_token);
    return read_value(tokens, ret_token);
}

const char *st_token_scalar(const char *text, const char *end, st_token *ret_token)
{
    st_tokens tokens = {.at = text, .end = end};
    *ret_token = (st_token){.text = text};
    return text < end && read_value(&tokens, ret_token) && tokens.depth == 0 ? tokens.at : NULL;
}

bool st_tokens_skip(st_tokens *tokens, const st_token *token)
{
    if (token->kind != ST_TOKEN_OBJECT && token->kind != ST_TOKEN_ARRAY)
        return true;
    unsigned outside = tokens->depth - 1;
    st_token inner;
    while (tokens->depth > outside)
        if (!st_tokens_next(tokens, &inner))
            return false;
    return true;
}

size_t st_token_decode_to(const st_token *token, char *to)
{
    PF_ASSERT(token->kind == ST_TOKEN_NAME || token->kind == ST_TOKEN_STRING);
    const char *p = token->text, *end = token->text + token->length;
    char *begin = to;
    while (p < end) {
        const char *stop = token->escaped ? memchr(p, '\\', (size_t)(end - p)) : NULL;
        if (!stop)
            stop = end;
        memmove(to, p, (size_t)(stop - p));
        to += stop - p;
        p = stop;
        if (p == end)
            break;
        uint32_t point = 0;
        size_t length = 0;
        const char *problem;
        PF_ALWAYS(read_escape(p + 1, end, &point, &length, &problem)); /* checked when the token was read */
        to += st_utf8_put(point, (uint8_t *)to);                       /* shorter than any escape */
        p += 1 + length;
    }
    return (size_t)(to - begin);
}

sluice_status st_token_decode(const st_token *token, pf_buffer *buffer, sluice_error *err)
{
    if (token->length == 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_reserve(buffer, token->length, err));
    buffer->length += st_token_decode_to(token, (char *)buffer->data + buffer->length);
    return SLUICE_OK;
}

bool st_token_is(const st_token *token, const char *name)
{
    if (!token->escaped)
        return token->length == strlen(name) && memcmp(token->text, name, token->length) == 0;
    const char *p = token->text, *end = token->text + token->length;
    for (; p < end && *name; name++) {
        uint32_t point = (unsigned char)*p;
        size_t length = 0;
        const char *problem;
        if (*p == '\\')
            PF_ALWAYS(read_escape(p + 1, end, &point, &length, &problem));
        if (point != (unsigned char)*name)
            return false;
        p += 1 + length;
    }
    return p == end && !*name;
}

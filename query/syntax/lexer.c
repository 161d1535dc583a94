#include "query/syntax/lexer.h"

#include "query/query.h"
#include "store/format/utf8.h"
#include <limits.h>
#include <strings.h>

typedef struct lexer {
    const char *text;
    size_t length, at;
} lexer;

static int peek(const lexer *l, size_t ahead)
{
    return l->at + ahead < l->length ? (unsigned char)l->text[l->at + ahead] : -1;
}

static bool is_digit(int c)
{
    return c >= '0' && c <= '9';
}

typedef enum character_class { OTHER, SPACE, LETTER } character_class;

/* Beyond ASCII, everything but spaces and the blocks of punctuation and symbols counts as a letter. */
static character_class classify(const lexer *l, size_t *size)
{
    int byte = peek(l, 0);
    *size = 1;
    if (byte < 0x80) {
        if (byte == ' ' || (byte >= '\t' && byte <= '\r'))
            return SPACE;
        return byte == '_' || is_digit(byte) || ((byte | 32) >= 'a' && (byte | 32) <= 'z') ? LETTER : OTHER;
    }
    if (!st_utf8_sequence((const uint8_t *)l->text + l->at, l->length - l->at))
        return OTHER;
    uint32_t c;
    *size = st_utf8_get(l->text + l->at, l->length - l->at, &c);
    if (c == 0xA0 || (c >= 0x2000 && c <= 0x200A) || c == 0x2028 || c == 0x2029 || c == 0x202F || c == 0x205F ||
        c == 0x3000 || c == 0xFEFF)
        return SPACE;
    if ((c >= 0xA2 && c <= 0xA5) || (c >= 0x20A0 && c <= 0x20CF) || (c >= 0x2100 && c <= 0x2188))
        return LETTER; /* currency signs, and letters such as the ohm, which Neo4j's dumps do not quote */
    bool symbol = (c < 0xC0 && c != 0xAA && c != 0xB5 && c != 0xBA) || c == 0xD7 || c == 0xF7 ||
                  (c >= 0x2000 && c < 0x2C00) || (c > 0x3000 && c < 0x3005);
    return symbol ? OTHER : LETTER;
}

static bool skip_class(lexer *l, character_class wanted)
{
    size_t start = l->at, size;
    while (classify(l, &size) == wanted)
        l->at += size;
    return l->at > start;
}

static void skip_digits(lexer *l)
{
    while (is_digit(peek(l, 0)) || (peek(l, 0) == '_' && is_digit(peek(l, 1))))
        l->at++;
}

/* Stops at a comment that has no end. */
static void skip_blanks(lexer *l)
{
    for (;;) {
        skip_class(l, SPACE);
        if (peek(l, 0) != '/' || (peek(l, 1) != '/' && peek(l, 1) != '*'))
            return;
        const char *body = l->text + l->at + 2;
        size_t rest = l->length - l->at - 2;
        bool line = peek(l, 1) == '/';
        const char *end = line ? body : memmem(body, rest, "*/", 2);
        if (!end)
            return;
        while (line && end < body + rest && *end != '\n' && *end != '\r')
            end++;
        l->at = (size_t)(end - l->text) + (line ? 0 : 2);
    }
}

static uint32_t number(lexer *l)
{
    if (peek(l, 0) == '0' && (peek(l, 1) == 'x' || peek(l, 1) == 'o')) {
        skip_class(l, LETTER);
        return QY_T_INTEGER; /* the parser checks the digits */
    }
    uint32_t kind = QY_T_INTEGER;
    skip_digits(l);
    if (peek(l, 0) == '.' && is_digit(peek(l, 1))) {
        kind = QY_T_FLOAT;
        l->at++;
        skip_digits(l);
    }
    size_t digit = peek(l, 1) == '-' || peek(l, 1) == '+' ? 2 : 1;
    if ((peek(l, 0) | 32) == 'e' && is_digit(peek(l, digit))) {
        kind = QY_T_FLOAT;
        l->at += digit;
        skip_digits(l);
    }
    return skip_class(l, LETTER) ? QY_T_BAD_NUMBER : kind;
}

static uint32_t quoted(lexer *l, int quote)
{
    for (l->at++; l->at < l->length; l->at++) {
        int c = peek(l, 0);
        if (quote == '`' ? c == '`' && peek(l, 1) == '`' : c == '\\') {
            l->at++;
        } else if (c == quote) {
            l->at++;
            return quote == '`' ? QY_T_QUOTED_NAME : QY_T_STRING;
        }
    }
    l->at = l->length;
    return QY_T_UNTERMINATED;
}

static uint32_t next_token(lexer *l)
{
    static const struct {
        char text[3];
        uint8_t kind;
    } pairs[] = {{"<>", QY_T_NOT_EQUAL}, {"!=", QY_T_NOT_EQUAL},  {"<=", QY_T_LESS_EQUAL}, {">=", QY_T_GREATER_EQUAL},
                 {"=~", QY_T_MATCHES},   {"+=", QY_T_PLUS_EQUAL}, {"..", QY_T_RANGE},      {"||", QY_T_CONCATENATE}};
    int c = peek(l, 0), second = peek(l, 1);
    if (c < 0)
        return QY_T_END;
    if (is_digit(c) || (c == '.' && is_digit(second)))
        return number(l);
    if (skip_class(l, LETTER))
        return QY_T_NAME;
    if (c == '\'' || c == '"' || c == '`')
        return quoted(l, c);
    if (c == '/' && second == '*') {
        l->at = l->length;
        return QY_T_UNTERMINATED;
    }
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
        if (c == pairs[i].text[0] && second == pairs[i].text[1]) {
            l->at += 2;
            return pairs[i].kind;
        }
    size_t size;
    classify(l, &size);
    l->at += size;
    return c > ' ' && c < 0x7F ? (uint32_t)c : QY_T_BAD_CHARACTER;
}

qy_token qy_next_token(const char *text, size_t length, size_t at)
{
    lexer l = {text, length, at};
    skip_blanks(&l);
    qy_token token = {.at = (uint32_t)l.at};
    token.kind = next_token(&l);
    token.end = (uint32_t)l.at;
    return token;
}

static sluice_status refuse_tokens(sluice_error *err)
{
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "a statement has at most %u names, literals and signs", QY_MAX_TOKENS);
    pf_hint(err, QY_LENGTH_HINT);
    return SLUICE_RESOURCE_LIMIT;
}

sluice_status qy_tokenize(const char *text, size_t length, qy_tokens *tokens, sluice_error *err)
{
    lexer l = {text, length, 0};
    uint32_t open = UINT32_MAX; /* until a bracket is closed, its `closer` links to the enclosing one */
    for (uint32_t kind = 0; kind != QY_T_END;) {
        skip_blanks(&l);
        uint32_t at = (uint32_t)l.at, index = (uint32_t)tokens->count;
        kind = next_token(&l);
        if (index > QY_MAX_TOKENS)
            return refuse_tokens(err);
        PF_TRY(PF_ARRAY_PUSH(tokens, err, (qy_token){kind, at, (uint32_t)l.at, index}));
        if (kind == '(' || kind == '[' || kind == '{') {
            tokens->items[index].closer = open;
            open = index;
        }
        for (bool closes = kind == ')' || kind == ']' || kind == '}';
             open != UINT32_MAX && (closes || kind == QY_T_END); closes = false) {
            uint32_t enclosing = tokens->items[open].closer;
            tokens->items[open].closer = index;
            open = enclosing;
        }
    }
    return SLUICE_OK;
}

static bool may_be_literal(uint32_t kind, const char *token, size_t length)
{
    if (kind == QY_T_NAME)
        return (length == 4 && strncasecmp(token, "true", 4) == 0) ||
               (length == 5 && strncasecmp(token, "false", 5) == 0);
    return kind >= QY_T_STRING && kind <= QY_T_UNTERMINATED;
}

void qy_mask(const char *text, size_t length, char *masked)
{
    lexer l = {text, length, 0};
    for (size_t end = 0;; end = l.at) {
        skip_blanks(&l);
        const size_t at = l.at;
        const uint32_t kind = next_token(&l);
        if (kind == QY_T_END)
            break;
        if (end > 0 && at > end)
            *masked++ = ' ';
        if (may_be_literal(kind, text + at, l.at - at))
            *masked++ = '?';
        else
            for (size_t i = at; i < l.at; i++) /* a quoted name may hold control characters */
                *masked++ = (char)((unsigned char)text[i] < ' ' ? ' ' : text[i]);
    }
    *masked = '\0';
}

bool qy_split(qy_splitter *s, const char *text, size_t length)
{
    static const bool matters[UCHAR_MAX + 1] = {['\n'] = true, ['\r'] = true, ['/'] = true, ['*'] = true, ['\\'] = true,
                                                ['\''] = true, ['"'] = true,  ['`'] = true, [';'] = true, ['('] = true,
                                                [')'] = true,  ['['] = true,  [']'] = true, ['{'] = true, ['}'] = true};
    while (s->at < length) {
        while (s->at + 1 < length && !matters[(unsigned char)text[s->at]])
            s->at++;
        const int c = (unsigned char)text[s->at++], next = s->at < length ? (unsigned char)text[s->at] : 0;
        if (s->inside == '/') {
            s->inside = c == '\n' || c == '\r' ? 0 : '/';
            s->at -= !s->inside;
        } else if (s->inside == '*') {
            s->inside = c == '*' && next == '/' ? 0 : '*';
            s->at += !s->inside;
        } else if (s->inside) {
            s->at += c == '\\' && s->inside != '`';
            s->inside = c == s->inside ? 0 : s->inside;
        } else if (c == '/' && (next == '/' || next == '*')) {
            s->inside = next;
            s->at++;
        } else if (c == '\'' || c == '"' || c == '`') {
            s->inside = c;
        } else if (c == ';' || (s->by_line && s->depth <= 0 && (c == '\n' || c == '\r'))) {
            return true;
        } else {
            s->depth += (c == '(' || c == '[' || c == '{') - (c == ')' || c == ']' || c == '}');
        }
    }
    return false;
}

size_t qy_statement_length(const char *text, size_t length)
{
    qy_splitter splitter = {0};
    return qy_split(&splitter, text, length) ? splitter.at : 0;
}

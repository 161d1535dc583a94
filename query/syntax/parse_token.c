/*
 * Single tokens: keywords, names and literals, and the errors for tokens that do not belong.
 */
#include "query/syntax/parser.h"

#include "platform/hex.h"
#include "platform/utf8_boundary.h"
#include "store/format/unicode_escape.h"
#include "store/format/utf8.h"
#include "store/value/scalar.h"
#include <math.h>

#define SHOWN_BYTES 40

size_t qy_is_words(const qy_parser *p, const qy_token *token, const char *words)
{
    for (size_t count = 1; token->kind == QY_T_NAME; token++, count++) {
        for (uint32_t at = token->at; at < token->end; at++, words++)
            if (*words <= ' ' || (p->ast->text[at] & ~32) != *words)
                return 0;
        if (*words != ' ')
            return *words ? 0 : count;
        words++;
    }
    return 0;
}

bool qy_is_keyword(const qy_parser *p, const qy_token *token, const char *words)
{
    const qy_value name = qy_string(p->ast->text + token->at, token->end - token->at);
    /* A condition in a pattern may read a property of a variable that comes later. */
    return qy_is_words(p, token, words) && token[1].kind != '.' && qy_set_find(&p->symbols, &name) == QY_ABSENT;
}

bool qy_accept_words(qy_parser *p, const char *words)
{
    size_t count = qy_is_words(p, p->token, words);
    p->token += count;
    return count > 0;
}

sluice_status qy_expect(qy_parser *p, char kind)
{
    const char quoted[] = {'\'', kind, '\'', '\0'};
    return qy_accept(p, (uint32_t)kind) ? SLUICE_OK : qy_unexpected(p, quoted);
}

sluice_status qy_expect_words(qy_parser *p, const char *words)
{
    return qy_accept_words(p, words) ? SLUICE_OK : qy_unexpected(p, words);
}

/* The length of a token for a message: short, and of whole characters. */
static int shown(const qy_parser *p, const qy_token *t)
{
    uint32_t length = t->end - t->at;
    if (length > SHOWN_BYTES)
        length = (uint32_t)pf_utf8_character_start(p->ast->text + t->at, SHOWN_BYTES);
    return (int)length;
}

sluice_status(qy_unexpected)(qy_parser *p, const char *expected)
{
    static const struct {
        const char *words, *hint;
    } habits[] = {{"SELECT", "this is openCypher, as in MATCH (n:Person) RETURN n.name; for SQL use the command sql"},
                  {"GROUP BY", "leave out GROUP BY: rows are grouped by the columns that have no aggregate"},
                  {"HAVING", "filter groups with WITH ... WHERE"},
                  {"LIKE", "use STARTS WITH, ENDS WITH, CONTAINS or =~"},
                  {"BETWEEN", "write low <= value <= high"},
                  {"NOT IN", "write NOT value IN list"},
                  {"WHERE", "WHERE follows MATCH, WITH or YIELD; elsewhere, write WITH * WHERE"},
                  {"ORDER BY", "the order is RETURN or WITH, ORDER BY, SKIP, LIMIT"}};
    const qy_token *t = p->token;
    const char *text = p->ast->text + t->at;
    if (t->kind == QY_T_END)
        return QY_INVALID(p, t > p->tokens ? t[-1].end : 0, "UnexpectedSyntax", "expected %s, but the statement ends",
                          expected);
    if (t->kind == QY_T_UNTERMINATED)
        return QY_HINT(p,
                       QY_INVALID(p, t->at, "UnexpectedSyntax", "this %s is not closed",
                                  *text == '/'   ? "comment"
                                  : *text == '`' ? "name"
                                                 : "string"),
                       "add the closing %.*s", *text == '/' ? 2 : 1, *text == '/' ? "*/" : text);
    if (t->kind == QY_T_BAD_CHARACTER) {
        uint32_t c;
        st_utf8_get(text, t->end - t->at, &c);
        return QY_HINT(p, QY_INVALID(p, t->at, "InvalidUnicodeCharacter", "unexpected character U+%04X", c),
                       "write quotes and dashes in ASCII, and put unusual names in `backticks`");
    }
    (void)QY_INVALID(p, t->at, "UnexpectedSyntax", "expected %s, but found %.*s", expected, shown(p, t), text);
    for (size_t i = 0; i < sizeof habits / sizeof *habits; i++)
        if (qy_is_words(p, t, habits[i].words))
            pf_hint(p->err, "%s", habits[i].hint);
    if (t->kind == '=' && t > p->tokens && t[-1].kind == '=')
        pf_hint(p->err, "compare with a single =");
    return SLUICE_INPUT_SYNTAX;
}

sluice_status qy_descend(qy_parser *p)
{
    return ++p->depth > QY_MAX_NESTING ? qy_fail_nesting(p->err) : SLUICE_OK;
}

sluice_status qy_parse_name(qy_parser *p, const char *what, qy_name *ret)
{
    const qy_token *t = p->token;
    if (!qy_is_name(t))
        return qy_unexpected(p, what);
    uint32_t quote = t->kind == QY_T_QUOTED_NAME, length = 0;
    char *name;
    PF_TRY(PF_ARENA_NEW(p->arena, name, t->end - t->at + 1, p->err));
    for (uint32_t at = t->at + quote; at < t->end - quote; at++) {
        char c = name[length++] = p->ast->text[at];
        if (!c)
            return QY_INVALID(p, at, "InvalidUnicodeCharacter", "a name cannot contain U+0000");
        at += c == '`';
    }
    p->token++;
    *ret = (qy_name){.text = name, .length = length};
    return SLUICE_OK;
}

sluice_status qy_parse_dotted_name(qy_parser *p, const char *what, qy_name *ret)
{
    const qy_token *last = p->token;
    while (qy_is_name(last) && last[1].kind == '.')
        last += 2;
    char *name;
    PF_TRY(PF_ARENA_NEW(p->arena, name, last->end - p->token->at + 1, p->err));
    *ret = (qy_name){.text = name};
    for (;; name[ret->length++] = '.') {
        qy_name part;
        PF_TRY(qy_parse_name(p, what, &part));
        memcpy(name + ret->length, part.text, part.length);
        ret->length += part.length;
        if (!qy_accept(p, '.'))
            return SLUICE_OK;
    }
}

sluice_status qy_intern(qy_parser *p, const char *text, size_t length, uint32_t *ret_symbol)
{
    qy_value name = qy_string(text, length);
    PF_TRY(qy_set_add(&p->symbols, &name, ret_symbol, p->err));
    if (*ret_symbol < p->ast->symbols.count)
        return SLUICE_OK;
    const char *copy = pf_arena_copy(p->arena, text, length);
    return copy ? QY_PUSH(p, &p->ast->symbols, copy) : pf_fail_memory(p->err);
}

sluice_status qy_parse_symbol(qy_parser *p, uint32_t *ret)
{
    qy_name name;
    PF_TRY(qy_parse_name(p, "a variable", &name));
    if (!name.length)
        return QY_INVALID(p, p->token[-1].at, "UnexpectedSyntax", "a variable needs a name");
    return qy_intern(p, name.text, name.length, ret);
}

sluice_status qy_parameter(qy_parser *p, uint32_t at, const char *name, qy_expr **ret)
{
    qy_value key = qy_cstring(name);
    PF_TRY(qy_begin_expr(p, QY_X_PARAMETER, ret));
    PF_TRY(qy_set_add(&p->parameters, &key, &(*ret)->slot, p->err));
    if ((*ret)->slot < p->ast->parameters.count)
        return SLUICE_OK;
    PF_TRY(QY_PUSH(p, &p->ast->parameter_places, at));
    return QY_PUSH(p, &p->ast->parameters, name);
}

static sluice_status parse_float(qy_parser *p, const qy_token *t, bool negative, qy_value *ret)
{
    const char *text = p->ast->text + t->at;
    size_t length = 0;
    char *digits;
    double value;
    PF_TRY(PF_ARENA_NEW(p->arena, digits, t->end - t->at + 2, p->err));
    if (*text == '.')
        digits[length++] = '0';
    for (size_t i = 0; i < t->end - t->at; i++)
        if (text[i] != '_')
            digits[length++] = text[i];
    if (st_parse_f64(digits, length, &value) != ST_PARSE_OK || isinf(value))
        return QY_INVALID(p, t->at, "FloatingPointOverflow", "%.*s is too large for a float", shown(p, t), text);
    *ret = qy_float(negative ? -value : value);
    return SLUICE_OK;
}

sluice_status qy_parse_number(qy_parser *p, bool negative, qy_value *ret)
{
    const qy_token *t = p->token++;
    if (t->kind == QY_T_FLOAT)
        return parse_float(p, t, negative, ret);
    const char *text = p->ast->text + t->at, *end = p->ast->text + t->end;
    unsigned base = end - text < 2 || text[0] != '0' ? 10 : text[1] == 'x' ? 16 : text[1] == 'o' ? 8 : 10;
    const char *digit = base == 10 ? text : text + 2;
    uint64_t value = 0, most = (uint64_t)INT64_MAX + negative;
    bool valid = digit < end, fits = true;
    for (; valid && digit < end; digit++) {
        digit += *digit == '_' && digit + 1 < end;
        unsigned d = pf_hex_digit(*digit);
        valid = d < base;
        fits = fits && value <= (most - d) / base;
        value = value * base + d;
    }
    if (!valid)
        return QY_INVALID(p, t->at, "InvalidNumberLiteral", "%.*s is not a number", shown(p, t), text);
    if (base == 10 && text[0] == '0' && end - text > 1)
        return QY_HINT(p, QY_INVALID(p, t->at, "InvalidNumberLiteral", "an integer cannot start with 0"),
                       "leave out the zero, or start an octal number with 0o");
    if (!fits)
        return QY_INVALID(p, t->at, "IntegerOverflow", "%.*s does not fit a 64-bit integer", shown(p, t), text);
    *ret = qy_integer((int64_t)(negative ? 0 - value : value));
    return SLUICE_OK;
}

sluice_status qy_parse_string(qy_parser *p, qy_value *ret)
{
    static const char escapes[] = "\\'\"`bfnrt", meanings[] = "\\'\"`\b\f\n\r\t";
    const qy_token *t = p->token++;
    char *out;
    size_t length = 0;
    PF_TRY(PF_ARENA_NEW(p->arena, out, t->end - t->at, p->err));
    for (const char *s = p->ast->text + t->at + 1, *end = p->ast->text + t->end - 1; s < end;) {
        const char *escape = *s == '\\' ? memchr(escapes, s[1], sizeof escapes - 1) : NULL;
        if (escape) {
            out[length++] = meanings[escape - escapes];
            s += 2;
        } else if (*s == '\\' && (s[1] | 32) == 'u') {
            size_t at = (size_t)(s - p->ast->text);
            uint32_t c = 0;
            const size_t taken = st_unicode_escape_read(s, (size_t)(end - s), ST_LOW_SURROGATE_SHORT_OR_LONG, &c);
            if (taken == 0 || !st_is_unicode_scalar(c))
                return QY_HINT(p, QY_INVALID(p, at, "InvalidUnicodeLiteral", "this escape is not a Unicode character"),
                               "write four hexadecimal digits, as in \\u00E9, or \\\\ for a backslash");
            length += st_utf8_put(c, (uint8_t *)out + length);
            s += taken;
        } else {
            out[length++] = *s++; /* also the backslash of an unknown escape, as in the regular expression '\d' */
        }
    }
    *ret = qy_string(out, length);
    return SLUICE_OK;
}

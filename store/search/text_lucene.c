/*
 * Lucene's classic query syntax (see text_query.h).
 *
 *   query    clause { [AND | && | OR | "||"] clause }
 *   clause   [+ | - | ! | NOT] [term ":"] value [~[number]] [^number]
 *   value    term | "phrase" | /regex/ | "(" query ")" | ("[" | "{") bound TO bound ("]" | "}")
 *
 * There is no precedence: AND makes both its neighbors required, unless they are prohibited, and OR changes nothing.
 * A clause without words is dropped.
 *
 * A request with `fields` may be prose, such as "re: meeting at 10:30?". Its colons and question marks can be punctuation.
 */
#include "platform/hex.h"
#include "store/format/unicode_escape.h"
#include "store/format/utf8.h"
#include "store/search/text_query.h"
#include <math.h>

#define DEPTH_MAX  32u
#define NUMBER_MAX 1e9 /* so that the product of nested boosts is finite */
#define PROSE_ENDS "!()^[]\"{}~/"
#define TERM_ENDS  PROSE_ENDS ":"

static const char wildcards[] = {ST_ANY_TEXT, ST_ANY_CHARACTER, 0};

typedef struct parser {
    st_text_query *query;
    const char *text, *at;
    const char *const *fields;
    char *free;        /* room for the rest of the text without its escapes */
    bool has_operator; /* so far */
    sluice_error *err;
} parser;

/* ---- tokens ---- */

static sluice_status expected(const parser *p, const char *what)
{
    pf_fail(p->err, SLUICE_INPUT_SYNTAX, "expected %s at character %llu", what,
            (unsigned long long)st_utf8_code_points(p->text, (size_t)(p->at - p->text)) + 1);
    return SLUICE_INPUT_SYNTAX;
}

static size_t space_at(const char *at)
{
    return *at && (uint8_t)*at <= ' ' ? 1 : strncmp(at, "\u3000", 3) == 0 ? 3 : 0;
}

static char peek(parser *p)
{
    while (space_at(p->at))
        p->at += space_at(p->at);
    return *p->at;
}

static bool take(parser *p, char mark)
{
    const bool found = peek(p) == mark;
    p->at += found;
    return found;
}

/* A sign before a space is punctuation. */
static bool take_sign(parser *p, char sign)
{
    return peek(p) == sign && !space_at(p->at + 1) && take(p, sign);
}

static bool take_word(parser *p, const char *word)
{
    const size_t length = strlen(word);
    const bool found =
        peek(p) && strncmp(p->at, word, length) == 0 && (space_at(p->at + length) || strchr(TERM_ENDS, p->at[length]));
    p->at += found ? length : 0;
    return found;
}

static bool take_number(parser *p, double *number)
{
    if (*p->at < '0' || *p->at > '9')
        return false;
    double scale = 1;
    for (*number = 0; *p->at >= '0' && *p->at <= '9'; p->at++)
        *number = fmin(*number * 10 + (*p->at - '0'), NUMBER_MAX);
    if (*p->at == '.')
        for (p->at++; *p->at >= '0' && *p->at <= '9'; p->at++)
            *number += (*p->at - '0') / (scale *= 10);
    return true;
}

/* After the backslash. */
static sluice_status read_escape(parser *p)
{
    uint32_t point = 0;
    if (!*p->at)
        return expected(p, "a character after \\");
    if (*p->at != 'u') {
        *p->free++ = *p->at++;
        return SLUICE_OK;
    }
    if (!pf_hex_read(p->at + 1, 4, &point) || point == 0 || !st_is_unicode_scalar(point))
        return expected(p, "four hexadecimal digits of a character");
    p->free += st_utf8_put(point, (uint8_t *)p->free);
    p->at += 5;
    return SLUICE_OK;
}

/* Up to one of `ends`. A bare text also ends at a space, is not empty, and has wildcards. A zero byte follows the result. */
static sluice_status read_text(parser *p, const char *ends, bool bare, st_datum *ret_text)
{
    const char *first = p->free;
    while (!strchr(ends, *p->at) && !(bare && space_at(p->at))) {
        const char byte = *p->at++;
        if (byte == '\\')
            PF_TRY(read_escape(p));
        else
            *p->free++ = (char)(bare && byte == '*' ? ST_ANY_TEXT : bare && byte == '?' ? ST_ANY_CHARACTER : byte);
    }
    *ret_text = (st_datum){first, (size_t)(p->free++ - first)};
    if (bare)
        return ret_text->length > 0 ? SLUICE_OK : expected(p, "a term");
    return take(p, '"') ? SLUICE_OK : expected(p, "a closing quotation mark");
}

static bool is_star(st_datum text)
{
    return text.length == 1 && *(const char *)text.bytes == ST_ANY_TEXT;
}

/* `tilde` is set to its number, or to `preset` if it has none. */
static sluice_status read_suffixes(parser *p, uint32_t clause, double preset, double *tilde)
{
    for (bool boosted = false;;) {
        if (tilde && take(p, '~')) {
            if (!take_number(p, tilde))
                *tilde = preset;
            tilde = NULL;
        } else if (!boosted && take(p, '^')) {
            boosted = take_number(p, &p->query->clauses.items[clause].boost);
            PF_TRY(boosted ? SLUICE_OK : expected(p, "a number"));
        } else {
            return SLUICE_OK;
        }
    }
}

/* ---- values; each fills the last clause ---- */

/* Lucene keeps "o'neil" and "user_id" in one token. Here they are adjacent words, so their pattern is a phrase. */
static sluice_status add_joined_pattern(parser *p, const char *text, st_query_term term)
{
    const char *joiners = st_analyzer_is_for_prose(p->query->analyzer) ? "._'" : "";
    for (; *(text += strspn(text, joiners)); text += strcspn(text, joiners)) {
        PF_TRY(st_analyzer_fold(p->query->analyzer, (st_datum){text, strcspn(text, joiners)}, &term.text, p->err));
        PF_TRY(st_query_add_term(p->query, term, p->err));
    }
    return SLUICE_OK;
}

typedef struct prefix {
    st_text_query *query;
    char last[ST_WORD_MAX + 1]; /* the word that is not added yet */
    st_query_term term;
    bool several;
} prefix;

static sluice_status add_prefix_word(void *context, st_datum word, sluice_error *err)
{
    prefix *split = context;
    split->several = split->term.text.length > 0;
    PF_TRY(split->several ? st_query_add_term(split->query, split->term, err) : SLUICE_OK);
    split->term.text = (st_datum){memcpy(split->last, word.bytes, word.length), word.length};
    return SLUICE_OK;
}

/* A prefix of several words, such as getUser* in code, is a phrase too. `literal` bytes precede the first wildcard. */
static sluice_status add_wildcard(parser *p, const char *text, size_t literal)
{
    prefix split = {p->query, .term = {.kind = ST_TERM_WILDCARD}};
    if (text[literal] == ST_ANY_TEXT && !text[literal + 1])
        PF_TRY(st_analyzer_split(p->query->analyzer, (st_datum){text, literal}, add_prefix_word, &split, p->err));
    if (!split.several)
        return add_joined_pattern(p, text, split.term);
    split.last[split.term.text.length++] = ST_ANY_TEXT;
    return st_query_add_term(p->query, split.term, p->err);
}

/* The wildcard, or the words before its final ?. */
static sluice_status add_wildcard_or_words(parser *p, uint32_t clause, const char *text, size_t literal)
{
    st_text_query *query = p->query;
    const size_t first = query->words.count;
    bool only_minor = true;
    PF_TRY(st_query_add_words(query, clause, (st_datum){text, literal}, true, p->err));
    for (size_t i = first; i < query->words.count; i++)
        only_minor &= query->words.items[i].minor;
    for (size_t i = first; i < query->words.count && only_minor; i++) /* else "who?" would keep only its wildcard */
        query->words.items[i].minor = false;
    PF_TRY(st_query_add_clause(query, clause, ST_SHOULD, p->err));
    return add_wildcard(p, text, literal);
}

static sluice_status parse_term(parser *p, uint32_t clause, st_datum text)
{
    const size_t literal = strcspn(text.bytes, wildcards);
    double edits = -1;
    PF_TRY(read_suffixes(p, clause, ST_EDITS_MAX, &edits));
    if (literal < text.length) {
        const bool question = literal == text.length - 1 && ((const char *)text.bytes)[literal] == ST_ANY_CHARACTER;
        /* The mark that ends a question of three or more words must not lose its last word. */
        if (question && !p->has_operator && p->query->words.count >= 2)
            return st_query_add_words(p->query, clause, (st_datum){text.bytes, literal}, true, p->err);
        if (question && p->fields)
            return add_wildcard_or_words(p, clause, text.bytes, literal);
        return add_wildcard(p, text.bytes, literal);
    }
    if (edits < 0)
        return st_query_add_words(p->query, clause, text, true, p->err);
    if (edits > 0 && edits < 1) /* a similarity, which Lucene reads as a float */
        edits = (1 - (double)(float)edits) * (double)st_utf8_code_points(text.bytes, text.length);
    return add_joined_pattern(p, text.bytes,
                              (st_query_term){ST_TERM_FUZZY, .edits = (uint32_t)fmin(edits, ST_EDITS_MAX)});
}

static sluice_status parse_phrase(parser *p, uint32_t clause)
{
    st_datum text;
    double slop = 0;
    PF_TRY(read_text(p, "\"", false, &text));
    PF_TRY(read_suffixes(p, clause, 0, &slop));
    p->query->clauses.items[clause].slop = (uint32_t)slop;
    p->query->clauses.items[clause].quoted = true;
    return st_query_add_phrase(p->query, text, p->err);
}

/* An escape keeps its case, since \D is the opposite of \d. */
static sluice_status fold_regex(parser *p, const char *at, const char *end, pf_buffer *out)
{
    while (at < end) {
        const bool escape = *at == '\\';
        st_datum part = {at, escape ? 1 + st_utf8_sequence((const uint8_t *)at + 1, (size_t)(end - at - 1))
                                    : strcspn(at, "\\/")};
        at += part.length;
        PF_TRY(escape ? SLUICE_OK : st_analyzer_fold(p->query->analyzer, part, &part, p->err));
        PF_TRY(pf_buffer_append(out, part.bytes, part.length, p->err));
    }
    return SLUICE_OK;
}

/* Lucene's own operators would mean something else to PCRE2. */
static sluice_status parse_regex(parser *p)
{
    const char *first = p->at;
    while (!strchr("/@&~#<\"", *p->at))
        p->at += *p->at == '\\' && p->at[1] ? 2 : 1;
    if (!take(p, '/'))
        return expected(p, *p->at ? "a regular expression without @ & ~ # < \"" : "a closing /");
    pf_buffer regex = {0};
    sluice_status status = fold_regex(p, first, p->at - 1, &regex);
    if (status == SLUICE_OK)
        status =
            st_query_add_term(p->query, (st_query_term){ST_TERM_REGEX, .text = {regex.data, regex.length}}, p->err);
    pf_buffer_free(&regex);
    return status;
}

static sluice_status read_bound(parser *p, st_datum *ret_bound)
{
    const bool quoted = take(p, '"');
    PF_TRY(read_text(p, quoted ? "\"" : "]}", !quoted, ret_bound));
    if (is_star(*ret_bound))
        ret_bound->length = 0;
    PF_TRY(st_analyzer_fold(p->query->analyzer, *ret_bound, ret_bound, p->err));
    ret_bound->bytes = pf_arena_copy(&p->query->arena, ret_bound->length ? ret_bound->bytes : "", ret_bound->length);
    return ret_bound->bytes ? SLUICE_OK : pf_fail_memory(p->err);
}

static sluice_status parse_range(parser *p)
{
    st_query_term term = {ST_TERM_RANGE, .with_lower = p->at[-1] == '['};
    PF_TRY(read_bound(p, &term.text));
    PF_TRY(take_word(p, "TO") ? read_bound(p, &term.upper) : expected(p, "TO"));
    term.with_upper = take(p, ']');
    return term.with_upper || take(p, '}') ? st_query_add_term(p->query, term, p->err) : expected(p, "] or }");
}

/* ---- clauses ---- */

static sluice_status parse_group(parser *p, uint32_t group, uint32_t depth);

static bool is_field(const parser *p, st_datum name)
{
    bool found = !p->fields || is_star(name);
    for (const char *const *field = p->fields; !found && *field; field++)
        found = strcmp(*field, name.bytes) == 0;
    return found;
}

/* Reads a term again from `start`, now with its colons, as in 10:30. `name` has been read from there. */
static sluice_status parse_term_with_colon(parser *p, uint32_t clause, const char *start, st_datum name)
{
    st_datum text;
    char *shown = pf_arena_copy(&p->query->arena, name.bytes, name.length);
    if (!shown)
        return pf_fail_memory(p->err);
    for (char *wildcard = shown; (wildcard = strpbrk(wildcard, wildcards)) != NULL;)
        *wildcard = *wildcard == ST_ANY_TEXT ? '*' : '?';
    p->query->unknown_field = shown;
    p->at = start;
    p->free -= name.length + 1;
    PF_TRY(read_text(p, PROSE_ENDS, true, &text));
    (void)take(p, ':'); /* after a space */
    return parse_term(p, clause, text);
}

static sluice_status parse_value(parser *p, uint32_t clause, uint32_t depth, bool named)
{
    st_datum text;
    if (take(p, '"'))
        return parse_phrase(p, clause);
    if (take(p, '(')) {
        PF_TRY(depth < DEPTH_MAX ? parse_group(p, clause, depth + 1) : expected(p, "fewer nested parentheses"));
        return take(p, ')') ? read_suffixes(p, clause, 0, NULL) : expected(p, ")");
    }
    if (take(p, '/') || take(p, '[') || take(p, '{')) {
        PF_TRY(p->at[-1] == '/' ? parse_regex(p) : parse_range(p));
        return read_suffixes(p, clause, 0, NULL);
    }
    if (take(p, '+') || take(p, '-') || take(p, '!'))
        return space_at(p->at) ? SLUICE_OK : expected(p, "one operator, not two,");
    if (take_word(p, "AND") || take_word(p, "OR") || take_word(p, "NOT") || take_word(p, "&&") || take_word(p, "||"))
        return expected(p, "a term before the operator that ends");
    const char *start = p->at;
    PF_TRY(read_text(p, TERM_ENDS, true, &text));
    if (named || !take(p, ':'))
        return parse_term(p, clause, text);
    if (!is_field(p, text))
        return parse_term_with_colon(p, clause, start, text);
    p->query->clauses.items[clause].property = is_star(text) ? NULL : text.bytes;
    p->has_operator = true;
    return parse_value(p, clause, depth, true);
}

static sluice_status parse_group(parser *p, uint32_t group, uint32_t depth)
{
    st_text_query *query = p->query;
    uint32_t previous = 0;
    for (bool first = true; first || (peek(p) && *p->at != ')'); first = false) {
        const bool conjunction = !first && (take_word(p, "AND") || take_word(p, "&&"));
        const bool disjunction = !first && !conjunction && (take_word(p, "OR") || take_word(p, "||"));
        const bool negated = take_sign(p, '-') || take_sign(p, '!') || take_word(p, "NOT");
        const st_occur occur = negated ? ST_MUST_NOT : take_sign(p, '+') || conjunction ? ST_MUST : ST_SHOULD;
        const uint32_t clause = (uint32_t)query->clauses.count;
        if (conjunction && previous && query->clauses.items[previous].occur == ST_SHOULD)
            query->clauses.items[previous].occur = ST_MUST;
        p->has_operator |= disjunction || occur != ST_SHOULD;
        PF_TRY(st_query_add_clause(query, group, occur, p->err));
        PF_TRY(parse_value(p, clause, depth, false));
        if (query->clauses.items[clause].first < query->words.count)
            previous = clause;
        else
            query->clauses.count = clause;
    }
    return SLUICE_OK;
}

sluice_status st_query_parse_lucene(st_text_query *query, const st_search_request *request, sluice_error *err)
{
    const char *text = request->text;
    parser p = {query, text, text, request->fields, .err = err};
    PF_TRY(PF_ARENA_NEW(&query->arena, p.free, 2 * strlen(text) + 1, err));
    PF_TRY(peek(&p) ? parse_group(&p, 0, 0) : SLUICE_OK);
    return peek(&p) ? expected(&p, "a term") : SLUICE_OK;
}

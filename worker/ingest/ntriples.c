/*
 * The parser of ntriples.h. It first checks the whole line and then resolves escapes in place, so that a malformed line can
 * be reported as it was written.
 */
#include "worker/ingest/ntriples.h"
#include "platform/files/decode.h"
#include "store/format/unicode_escape.h"
#include "store/format/utf8.h"
#include "worker/ingest/foreign.h"

#define HINT_TURTLE "if this is Turtle, " WK_HINT_UNPACK WK_HINT_RDF("turtle")

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "the first byte of a vector is the lowest of its first word");

typedef signed char bytes16 __attribute__((vector_size(16)));

typedef struct parser {
    char *at;
    const char *problem, *hint;
    bool has_escapes;
} parser;

static bool fail(parser *p, const char *problem, const char *hint)
{
    p->problem = problem;
    p->hint = hint;
    return false;
}

/* ---- characters ---- */

static inline bool is_letter(char c)
{
    return (c | 0x20) >= 'a' && (c | 0x20) <= 'z';
}

static inline bool is_alphanumeric(char c)
{
    return is_letter(c) || (c >= '0' && c <= '9');
}

static inline bool is_line_end(char c)
{
    return c == '\n' || c == '\r';
}

static inline void skip_blanks(parser *p)
{
    while (*p->at == ' ' || *p->at == '\t')
        p->at++;
}

/* The first byte that needs a decision, in an IRI or a literal. Bytes beyond ASCII are negative, so they do. */
static inline char *skip_plain(char *at, bool in_iri)
{
    for (;; at += sizeof(bytes16)) {
        bytes16 bytes;
        uint64_t words[2];
        memcpy(&bytes, at, sizeof bytes);
        const bytes16 quoting = (bytes == '"') | (bytes == '\\');
        const bytes16 stops = in_iri ? quoting | (bytes <= ' ') | ((bytes | 2) == '>') : quoting | (bytes < ' ');
        memcpy(words, &stops, sizeof words);
        if (words[0] | words[1])
            return at + (words[0] ? __builtin_ctzll(words[0]) / 8 : 8 + __builtin_ctzll(words[1]) / 8);
    }
}

/* The length of the escape at this backslash; 0 if it stands for no character. */
static size_t read_escape(const char *text, uint32_t *ret_code)
{
    static const char letters[] = "tbnrf\"'\\", characters[] = "\t\b\n\r\f\"'\\";
    const char *letter = memchr(letters, text[1], sizeof letters - 1);

    if (letter) {
        *ret_code = (uint8_t)characters[letter - letters];
        return 2;
    }
    const size_t length = st_unicode_escape_read(text, SIZE_MAX, ST_LOW_SURROGATE_SHORT, ret_code);
    return length > 0 && st_is_unicode_scalar(*ret_code) ? length : 0;
}

static bool take_escape(parser *p, bool in_iri)
{
    uint32_t code = 0;
    const size_t length = read_escape(p->at, &code);

    if (length == 0)
        return fail(p, "this escape stands for no character",
                    "write a backslash as \\\\ in a literal, or %5C in an IRI");
    if (in_iri && (length == 2 || code < ' '))
        return fail(p, "an IRI cannot have this escape", "percent-encode the character, as in %0A");
    p->has_escapes = true;
    p->at += length;
    return true;
}

static bool take_multibyte(parser *p)
{
    const size_t length = st_utf8_sequence((const uint8_t *)p->at, 4);

    p->at += length;
    return length > 0 || fail(p, "this is not UTF-8", "name the file's encoding, for example: --encoding windows-1252");
}

/* No escape is shorter than its character. */
static void resolve_escapes(char *line, wk_name *term)
{
    if (term->length == 0)
        return;
    char *to = line + (term->text - line);
    for (const char *at = term->text, *end = at + term->length; at < end;) {
        uint32_t code = 0;
        uint8_t bytes[4];
        if (*at != '\\') {
            *to++ = *at++;
            continue;
        }
        at += read_escape(at, &code);
        const size_t length = st_utf8_put(code, bytes);
        memcpy(to, bytes, length);
        to += length;
    }
    term->length = (size_t)(to - term->text);
}

/* ---- terms ---- */

static inline bool has_scheme(const char *iri)
{
    if (memcmp(iri, "http:", 5) == 0 || memcmp(iri, "https:", 6) == 0)
        return true;
    if (!is_letter(*iri))
        return false;
    while (is_alphanumeric(*iri) || *iri == '+' || *iri == '-' || *iri == '.')
        iri++;
    return *iri == ':';
}

static bool take_special_of_iri(parser *p, const char *start)
{
    if (*p->at == '\\')
        return take_escape(p, true);
    if ((uint8_t)*p->at >= 0x80)
        return take_multibyte(p);
    if (p->at == start && *p->at == '<')
        return fail(p, "a triple inside a triple (RDF-star) is not supported", "write it with rdf:Statement instead");
    if (is_line_end(*p->at))
        return fail(p, "an IRI lacks its closing >", NULL);
    return fail(p, "an IRI cannot have a space, a quote, < or a control character",
                "close the IRI with >, or percent-encode the character, as in %20");
}

static inline bool take_iri(parser *p, wk_name *ret_iri)
{
    char *start = ++p->at;

    while (*(p->at = skip_plain(p->at, true)) != '>')
        if (!take_special_of_iri(p, start))
            return false;
    *ret_iri = (wk_name){start, (size_t)(p->at++ - start)};
    if (has_scheme(start))
        return true;
    p->at = start - 1;
    return fail(p, "an IRI must be absolute, like <http://example.org/a>", HINT_TURTLE);
}

/* PN_CHARS beyond ASCII, or for the first character PN_CHARS_BASE. */
static bool is_label_character(uint32_t code, bool is_first)
{
    static const struct {
        uint32_t least, greatest;
        bool may_start;
    } ranges[] = {{0xB7, 0xB7, false},     {0xC0, 0xD6, true},     {0xD8, 0xF6, true},      {0xF8, 0x2FF, true},
                  {0x300, 0x36F, false},   {0x370, 0x37D, true},   {0x37F, 0x1FFF, true},   {0x200C, 0x200D, true},
                  {0x203F, 0x2040, false}, {0x2070, 0x218F, true}, {0x2C00, 0x2FEF, true},  {0x3001, 0xD7FF, true},
                  {0xF900, 0xFDCF, true},  {0xFDF0, 0xFFFD, true}, {0x10000, 0xEFFFF, true}};

    for (size_t i = 0; i < sizeof ranges / sizeof *ranges; i++)
        if (code >= ranges[i].least && code <= ranges[i].greatest)
            return ranges[i].may_start || !is_first;
    return false;
}

static size_t measure_label_character(const char *at, bool is_first)
{
    uint32_t code;

    if ((uint8_t)*at < 0x80)
        return is_alphanumeric(*at) || *at == '_' || (!is_first && (*at == '-' || *at == '.'));
    const size_t length = st_utf8_sequence((const uint8_t *)at, 4);
    return length && st_utf8_get(at, length, &code) && is_label_character(code, is_first) ? length : 0;
}

static bool take_blank_node(parser *p, wk_name *ret_node)
{
    const char *start = p->at, *label = p->at += 2;

    for (size_t length; (length = measure_label_character(p->at, p->at == label));)
        p->at += length;
    if (p->at == label)
        return fail(p, "the label of a blank node must start with a letter, a digit or _", NULL);
    while (p->at[-1] == '.')
        p->at--;
    *ret_node = (wk_name){start, (size_t)(p->at - start)};
    return true;
}

static inline bool starts_resource(const char *at)
{
    return at[0] == '<' || (at[0] == '_' && at[1] == ':');
}

static inline bool take_resource(parser *p, wk_name *ret_resource, const char *otherwise)
{
    if (!starts_resource(p->at))
        return fail(p, otherwise, is_line_end(*p->at) ? "each triple must be on one line; " HINT_TURTLE : HINT_TURTLE);
    return *p->at == '<' ? take_iri(p, ret_resource) : take_blank_node(p, ret_resource);
}

/* RDF 1.2 may add a direction, as in @ar--rtl. */
static bool take_language(parser *p, wk_name *ret_language)
{
    const char *start = ++p->at;

    while (is_letter(*p->at))
        p->at++;
    if (p->at == start)
        return fail(p, "a language tag must start with a letter", NULL);
    while (p->at[0] == '-' && is_alphanumeric(p->at[1]))
        for (p->at++; is_alphanumeric(*p->at);)
            p->at++;
    if (memcmp(p->at, "--", 2) == 0 && (memcmp(p->at + 2, "ltr", 3) == 0 || memcmp(p->at + 2, "rtl", 3) == 0))
        p->at += 5;
    *ret_language = (wk_name){start, (size_t)(p->at - start)};
    return true;
}

static bool take_special_of_literal(parser *p)
{
    if (*p->at == '\\')
        return take_escape(p, false);
    if ((uint8_t)*p->at >= 0x80)
        return take_multibyte(p);
    if (is_line_end(*p->at))
        return fail(p, "a literal lacks its closing quote", "write a line break in it as \\n; " HINT_TURTLE);
    p->at++;
    return true;
}

static bool take_literal(parser *p, wk_triple *triple)
{
    const char *start = ++p->at;

    while (*(p->at = skip_plain(p->at, false)) != '"')
        if (!take_special_of_literal(p))
            return false;
    triple->object = (wk_name){start, (size_t)(p->at++ - start)};
    triple->is_literal = true;
    skip_blanks(p);
    if (*p->at == '@')
        return take_language(p, &triple->language);
    if (p->at[0] != '^' || p->at[1] != '^')
        return true;
    p->at += 2;
    skip_blanks(p);
    return *p->at == '<' ? take_iri(p, &triple->datatype) : fail(p, "expected a datatype, as <IRI>", HINT_TURTLE);
}

/* ---- lines ---- */

static bool take_end(parser *p, bool quads, wk_triple *triple)
{
    skip_blanks(p);
    if (starts_resource(p->at)) {
        if (!quads)
            return fail(p, "expected a full stop after the object",
                        "if this is N-Quads, --format nquads joins its graphs into one");
        if (!take_resource(p, &triple->graph, NULL))
            return false;
        skip_blanks(p);
    }
    if (*p->at != '.')
        return fail(p, "expected a full stop after the object",
                    is_line_end(*p->at) ? "the line may be truncated" : HINT_TURTLE);
    p->at++;
    skip_blanks(p);
    return is_line_end(*p->at) || *p->at == '#' || fail(p, "expected the end of the line", HINT_TURTLE);
}

static bool take_triple(parser *p, bool quads, wk_triple *triple)
{
    if (!take_resource(p, &triple->subject, "expected a subject, as <IRI> or _:label"))
        return false;
    skip_blanks(p);
    if (*p->at != '<')
        return fail(p, "expected a predicate, as <IRI>", HINT_TURTLE);
    if (!take_iri(p, &triple->predicate))
        return false;
    skip_blanks(p);
    return (*p->at == '"'
                ? take_literal(p, triple)
                : take_resource(p, &triple->object, "expected an object, as <IRI>, _:label or \"literal\"")) &&
           take_end(p, quads, triple);
}

static void normalize(char *line, bool has_escapes, wk_triple *triple)
{
    for (size_t i = 0; i < triple->language.length; i++)
        line[triple->language.text + i - line] |= 0x20; /* digits and "-" have that bit */
    if (!has_escapes)
        return;
    resolve_escapes(line, &triple->subject);
    resolve_escapes(line, &triple->predicate);
    resolve_escapes(line, &triple->object);
    resolve_escapes(line, &triple->datatype);
    resolve_escapes(line, &triple->graph);
}

char *wk_triple_parse(char *line, bool quads, wk_triple *ret_triple)
{
    parser p = {.at = line + pf_utf8_mark_length(line, 3)};

    ret_triple->subject = ret_triple->language = ret_triple->datatype = ret_triple->graph = (wk_name){0};
    ret_triple->is_literal = false;
    ret_triple->problem = NULL;
    skip_blanks(&p);
    if (!is_line_end(*p.at) && *p.at != '#') {
        if (take_triple(&p, quads, ret_triple))
            normalize(line, p.has_escapes, ret_triple);
        else
            *ret_triple = (wk_triple){.problem = p.problem, .hint = p.hint, .problem_at = (size_t)(p.at - line)};
    }
    while (!is_line_end(*p.at))
        p.at++;
    return p.at;
}

/*
 * Pajek networks: sections such as *Vertices N and *Arcs, with one vertex or a few edges per line. All N vertices exist,
 * listed or not. If N is missing or all N are listed, they may have any numbers, as from Infomap and NetworkX.
 * The text is zero-terminated, so no scan passes its end.
 */
#include "ops/input/formats/readers.h"
#include <inttypes.h>

#define SHAPES        "ellipse box diamond triangle cross empty house man woman"
#define VERTEX_STYLES "s_size x_fact y_fact phi r q ic bc bw lc la lr lphi fos font"
#define EDGE_STYLES   "w c p s a ap l lp lr lphi lc la fos font h1 h2 a1 a2 k1 k2"
#define NUMERIC       "+-.0123456789"
#define COMMENTS      "%#\x1A" /* the last ends a DOS file */
#define RELATIONS_MAX 65536u   /* a higher number is not resolved to its name */
#define NESTED_MAX    1024u    /* bytes of a string that holds quotes, or of a style that is inherited */

/* The properties that a line gives by position. */
typedef enum field { X, Y, Z, LABEL, SHAPE, TIME, MODE, WEIGHT, RELATION, DIRECTED, FIELDS } field;
static const char *const field_names[] = {"x",    "y",    "z",      "label",    "shape",
                                          "time", "mode", "weight", "relation", "directed"};

typedef struct word {
    wk_name text; /* NULL: the line has ended */
    bool quoted;
} word;

typedef struct reader reader;
typedef sluice_status line_fn(reader *r);

struct reader {
    imp_sink *sink;
    imp_element element;
    const char *at;
    uint64_t line;
    word word; /* the current one */
    line_fn *read_line;
    uint64_t count, first_mode; /* of vertices; of those of the first kind in a two-mode network */
    uint64_t vertices_line, cells;
    uint8_t *listed;           /* a bit per vertex, while their section is open */
    uint64_t second_mode;      /* its first vertex; 0: the network has one mode */
    word relation, *relations; /* the current one; their names by number */
    pf_buffer color;           /* the last one that had three numbers */
    pf_buffer unescaped;       /* the last string that had escapes */
    const char *style;         /* the shape and parameters of the last vertex that had any; NULL */
    uint32_t implied;          /* without *Vertices: the key set of the endpoints so far; else 0 */
    unsigned given;            /* of the open element: bits by field */
    bool directed, mixed, any_numbers, infomap;
    bool escapes;    /* in strings, \" is a quote and \\ a backslash */
    bool aligned;    /* the last coordinates were in three padded columns, as Pajek itself writes them */
    bool wants_size; /* the next *Vertices belongs to a partition or the like */
    bool has_values; /* a section of vertices, edges or their values has begun */
};

#define REFUSE(r, hint, ...) IMP_REFUSE((r)->sink, (r)->line, SLUICE_INPUT_SYNTAX, hint, __VA_ARGS__)

#define SHOWN(name) imp_shown_length(name), (name).text ? (name).text : ""

static bool ends_word(char c)
{
    return strchr(" \t\r\n", c) != NULL;
}

/* The length of the string at `text`, up to a quote or a backslash that is not escaped. */
static size_t escaped_length(const char *text)
{
    size_t length = strcspn(text, "\"\\\r\n");

    while (text[length] == '\\' && (text[length + 1] == '\\' || text[length + 1] == '"'))
        length += 2 + strcspn(text + length + 2, "\"\\\r\n");
    return length;
}

/* Does the file escape quotes and backslashes, as NetworkX does? It must have a backslash, and each must be part of
 * an escape in a complete string. To most other writers a backslash is an ordinary character. */
static bool uses_escapes(const char *at)
{
    if (!strchr(at, '\\'))
        return false;
    for (; *at; at += strspn(at, " \t\r\n")) {
        if (*at == '"') {
            at += 1 + escaped_length(at + 1);
            if (*at++ != '"')
                return false;
        } else {
            at += strcspn(at, "\\ \t\r\n");
        }
        if (!ends_word(*at))
            return false;
    }
    return true;
}

/* Resolves the escapes in a string. The result is valid until the next call. */
static sluice_status unescape(reader *r, wk_name *text)
{
    if (!r->escapes || !memchr(text->text, '\\', text->length))
        return SLUICE_OK;
    r->unescaped.length = 0;
    for (size_t i = 0; i < text->length; i++) {
        i += text->text[i] == '\\' && i + 1 < text->length;
        PF_TRY(pf_buffer_append(&r->unescaped, text->text + i, 1, r->sink->err));
    }
    *text = (wk_name){(const char *)r->unescaped.data, r->unescaped.length};
    return SLUICE_OK;
}

/* The length of the string at `text` in a file without escapes. It may hold quotes, as in "the "Bard" of Avon". */
static size_t string_length(const char *text)
{
    size_t first = strcspn(text, "\"\r\n"), quotes = 0;

    if (text[first] != '"' || ends_word(text[first + 1]))
        return first;
    for (size_t i = first; (!first || text[first - 1] == ' ') && i < NESTED_MAX && !strchr("\r\n", text[i]); i++)
        if (text[i] == '"' && quotes++ % 2 == 0 && ends_word(text[i + 1]))
            return i;
    return first + (text[first + 1] == '"' && ends_word(text[first + 2]));
}

static sluice_status advance(reader *r)
{
    r->at += strspn(r->at, " \t");
    bool quoted = *r->at == '"';
    size_t length = 0;
    if (quoted)
        length = r->escapes ? escaped_length(r->at + 1) : string_length(r->at + 1);
    else if (*r->at == '[')
        length = 1 + strcspn(r->at + 1, "[]\r\n");
    if (quoted && r->at[1 + length] != '"')
        return REFUSE(r, NULL, "a quote opens here and is not closed on this line");
    if (!quoted) {
        length = r->at[length] == ']' ? length : 0;
        length += strcspn(r->at + length, " \t\r\n");
    }
    r->word = (word){{quoted || length ? r->at + quoted : NULL, length}, quoted};
    r->at += length + (quoted ? 2 : 0);
    return SLUICE_OK;
}

static bool is_one_of(word w, const char *words)
{
    return w.text.text && !w.quoted && wk_is_one_of(w.text.text, w.text.length, words);
}

static bool starts_with(word w, const char *characters)
{
    return w.text.text && !w.quoted && strchr(characters, w.text.text[0]);
}

static bool has_word(const reader *r)
{
    return r->word.text.text && !is_one_of(r->word, "% #");
}

/* The first word of the next line that is no comment. */
static const char *next_line(const char *at)
{
    do {
        at += strcspn(at, "\r\n");
        at += strspn(at, " \t\r\n");
    } while (*at && strchr(COMMENTS, *at));
    return at;
}

static bool is_number(word w, double *ret_value)
{
    w.text = w.text.text ? imp_respell_float(w.text) : w.text;
    return w.text.text && !w.quoted && st_parse_f64(w.text.text, w.text.length, ret_value) == ST_PARSE_OK;
}

static sluice_status take_integer(reader *r, const char *what, uint64_t least, uint64_t most, uint64_t *ret_value)
{
    if (!r->word.text.text || st_parse_u64(r->word.text.text, r->word.text.length, ret_value) != ST_PARSE_OK ||
        *ret_value < least || *ret_value > most)
        return REFUSE(r, NULL, "expected %s from %" PRIu64 " to %" PRIu64 ", found \"%.*s\"", what, least, most,
                      SHOWN(r->word.text));
    return advance(r);
}

static sluice_status put(reader *r, wk_name name, word value)
{
    PF_TRY(unescape(r, &name));
    PF_TRY(imp_element_name(r->sink, &r->element, name, NULL));
    if (value.quoted) {
        PF_TRY(unescape(r, &value.text));
        PF_TRY(imp_resolve_entities(r->sink, &value.text));
        st_json_bytes_text(&r->element.json, value.text.text, value.text.length);
    } else {
        imp_put_word(&r->element.json, value.text);
    }
    return SLUICE_OK;
}

static bool has(const reader *r, field f)
{
    return r->given >> f & 1;
}

static const char *claim(reader *r, field f)
{
    r->given |= 1u << f;
    return field_names[f];
}

static sluice_status take(reader *r, field f)
{
    r->word.quoted |= f == LABEL; /* it is text */
    r->word.text = f <= Z || f == WEIGHT ? imp_respell_float(r->word.text) : r->word.text;
    PF_TRY(put(r, imp_text_of(claim(r, f)), r->word));
    return advance(r);
}

/* `to` NULL: the vertex `from`. */
static sluice_status begin(reader *r, uint64_t line, uint64_t from, const uint64_t *to)
{
    char ids[2][ST_SCALAR_TEXT_MAX];

    r->given = 0;
    PF_TRY(imp_element_begin(r->sink, &r->element, line, (wk_name){ids[0], st_format_u64(from, ids[0])},
                             to ? (wk_name){ids[1], st_format_u64(*to, ids[1])} : (wk_name){0}, NULL));
    if (!to && r->second_mode)
        op_put_number(&r->element.json, claim(r, MODE), from < r->second_mode ? 1 : 2);
    if (to && r->mixed)
        op_put_bool(&r->element.json, claim(r, DIRECTED), r->directed);
    r->sink->undirected |= to && !r->directed;
    return to && r->relation.text.text ? put(r, imp_text_of(claim(r, RELATION)), r->relation) : SLUICE_OK;
}

static sluice_status take_vertex(reader *r, uint64_t *ret_id)
{
    imp_job *job = r->sink->job;
    imp_key *added;

    PF_TRY(take_integer(r, "a vertex", !r->any_numbers, r->any_numbers ? INT64_MAX : r->count, ret_id));
    if (!r->implied)
        return SLUICE_OK;
    job->key.length = 0;
    PF_TRY(pf_buffer_append(&job->key, ret_id, sizeof *ret_id, r->sink->err));
    PF_TRY(imp_key_add(job, r->implied, &added, r->sink->err));
    if (added)
        PF_TRY(begin(r, r->line, *ret_id, NULL));
    return added ? imp_element_end(r->sink, &r->element, "") : SLUICE_OK;
}

static sluice_status end_edge(reader *r)
{
    if (imp_sink_implies(r->sink, IMP_WEIGHT, has(r, WEIGHT)))
        op_put_number(&r->element.json, "weight", 1);
    return imp_element_end(r->sink, &r->element, "");
}

/* Joins red, green and blue as if they were in one pair of quotes. `value` is the first, and the current word the second. */
static sluice_status join_color(reader *r, wk_name name, word *value)
{
    unsigned count = 1;
    double number;

    r->color.length = 0;
    PF_TRY(pf_buffer_append(&r->color, value->text.text, value->text.length, r->sink->err));
    for (; is_number(r->word, &number); count++) {
        PF_TRY(pf_buffer_append(&r->color, " ", 1, r->sink->err));
        PF_TRY(pf_buffer_append(&r->color, r->word.text.text, r->word.text.length, r->sink->err));
        PF_TRY(advance(r));
    }
    if (count != 3 || !is_number(*value, &number))
        return REFUSE(r, "a color is a name, one number or three; put any other in one pair of quotes",
                      "the color \"%.*s\" has several values, which are not three numbers", SHOWN(name));
    *value = (word){{(const char *)r->color.data, r->color.length}, true};
    return SLUICE_OK;
}

static sluice_status take_parameter(reader *r, bool edge)
{
    wk_name name = r->word.text;
    char other[16];
    const bool color = is_one_of(r->word, "c ic bc lc");

    PF_TRY(advance(r));
    word value = r->word;
    PF_TRY(advance(r));
    if (color && starts_with(value, NUMERIC) && starts_with(r->word, NUMERIC))
        PF_TRY(join_color(r, name, &value));
    if (!value.text.text)
        return REFUSE(r, "parameters are pairs of a name and a value; a label that has spaces needs quotes",
                      "the parameter \"%.*s\" has no value", SHOWN(name));
    for (field f = X; f < FIELDS; f++)
        if (imp_equals(name, field_names[f])) {
            const char *prefix = !has(r, f) ? "" : edge ? "edge_" : "node_";
            (void)snprintf(other, sizeof other, "%s%s", prefix, claim(r, f));
            name = imp_text_of(other);
        }
    return put(r, name, value);
}

/* Would pairs of a name and a value leave a word of the line over? Reads a copy of the reader. */
static sluice_status has_odd_word(reader r, bool edge, bool *ret_odd)
{
    for (*ret_odd = false; has_word(&r);) {
        *ret_odd = !*ret_odd && !starts_with(r.word, "[") && (edge || !is_one_of(r.word, SHAPES));
        PF_TRY(advance(&r));
    }
    return SLUICE_OK;
}

static sluice_status take_coordinates(reader *r)
{
    double number;

    if (r->infomap && ends_word(r->at[strspn(r->at, " \t")]))
        return take(r, WEIGHT);
    for (field axis = X; axis <= Z && is_number(r->word, &number); axis++) {
        r->aligned = axis == Z && r->word.text.text[-2] == ' ';
        PF_TRY(take(r, axis));
    }
    return SLUICE_OK;
}

/* When Pajek saves a drawing, it omits a shape and parameters that equal those of the vertex before.
 * Other writers omit those that a vertex lacks. */
static sluice_status inherit_style(reader *r)
{
    const char *at = r->at;

    r->at = r->style;
    PF_TRY(advance(r));
    if (is_one_of(r->word, SHAPES))
        PF_TRY(take(r, SHAPE));
    while (is_one_of(r->word, VERTEX_STYLES))
        PF_TRY(take_parameter(r, false));
    r->at = at;
    return SLUICE_OK;
}

/* After the label, in any order: coordinates, a shape, [times] and parameters. `delimited`: the label has ended. */
static sluice_status read_description(reader *r, bool delimited)
{
    bool styled = false, odd;
    double number;

    if (is_number(r->word, &number))
        PF_TRY(take_coordinates(r));
    PF_TRY(has_odd_word(*r, false, &odd));
    while (has_word(r)) {
        const bool known = is_one_of(r->word, VERTEX_STYLES " url"),
                   shape = !has(r, SHAPE) && is_one_of(r->word, SHAPES);
        delimited |= known || shape || has(r, X);
        if (starts_with(r->word, "[")) {
            PF_TRY(take(r, TIME));
        } else if (!has(r, X) && is_number(r->word, &number)) {
            if (!delimited)
                return REFUSE(r, "quote a label that has spaces", "unexpected number %.*s", SHOWN(r->word.text));
            PF_TRY(take_coordinates(r));
            PF_TRY(has_odd_word(*r, false, &odd));
        } else {
            if (!styled)
                r->style = (shape || known) && strcspn(r->at, "\r\n") < NESTED_MAX ? r->word.text.text : NULL;
            styled = true;
            if (!delimited)
                imp_sink_note(r->sink, OP_WARN_READING_DOUBTFUL, r->line,
                              "the words after a label without quotes are read as parameters");
            bool other_shape = odd && delimited && !known && !has(r, SHAPE) && !starts_with(r->word, NUMERIC);
            PF_TRY(shape || other_shape ? take(r, SHAPE) : take_parameter(r, false));
        }
    }
    return !styled && r->style && has(r, Z) && r->aligned ? inherit_style(r) : SLUICE_OK;
}

static sluice_status read_vertex(reader *r)
{
    uint64_t id = 0;

    PF_TRY(take_vertex(r, &id));
    if (r->listed)
        r->listed[id / 8] |= (uint8_t)(1u << id % 8);
    PF_TRY(begin(r, r->line, id, NULL));
    const bool quoted = r->word.quoted;
    if (r->word.text.text)
        PF_TRY(take(r, LABEL));
    PF_TRY(read_description(r, quoted));
    return imp_element_end(r->sink, &r->element, "");
}

/* Selects a relation by its number. Returns where its name is kept, or NULL. */
static word *select_relation(reader *r, wk_name number)
{
    uint64_t at;
    word *name =
        st_parse_u64(number.text, number.length, &at) == ST_PARSE_OK && at < RELATIONS_MAX ? &r->relations[at] : NULL;

    r->relation = name && name->text.text ? *name : (word){number, true};
    return name;
}

static sluice_status read_edge(reader *r)
{
    word section = r->relation;
    uint64_t from = 0, to = 0;
    double number;
    bool odd;

    if (r->word.text.length > 1 && r->word.text.text[r->word.text.length - 1] == ':') {
        (void)select_relation(r, (wk_name){r->word.text.text, r->word.text.length - 1});
        PF_TRY(advance(r));
    }
    PF_TRY(take_vertex(r, &from));
    PF_TRY(take_vertex(r, &to));
    PF_TRY(begin(r, r->line, from, &to));
    r->relation = section;
    if (is_number(r->word, &number)) {
        PF_TRY(take(r, WEIGHT));
    } else if (is_one_of(r->word, "NA None")) {
        op_put_text(&r->element.json, claim(r, WEIGHT), NULL);
        PF_TRY(advance(r));
    }
    PF_TRY(has_odd_word(*r, true, &odd));
    for (bool pairs = false; has_word(r);) { /* several unknown words may be a label without its quotes */
        const bool known = is_one_of(r->word, EDGE_STYLES), last = ends_word(r->at[strspn(r->at, " \t")]);
        if (starts_with(r->word, "[")) {
            PF_TRY(take(r, TIME));
        } else if (odd && !has(r, LABEL) && !known && !pairs && !starts_with(r->word, NUMERIC) &&
                   (r->word.quoted || last)) {
            PF_TRY(take(r, LABEL));
        } else {
            pairs |= !known || is_one_of(r->word, "l");
            PF_TRY(take_parameter(r, true));
        }
    }
    return end_edge(r);
}

/* The sign of a number is ignored, as by igraph. */
static sluice_status read_neighbors(reader *r)
{
    uint64_t from = 0, to = 0;

    for (bool first = true; has_word(r); first = false) {
        if (starts_with(r->word, "-")) {
            r->word.text = (wk_name){r->word.text.text + 1, r->word.text.length - 1};
            imp_sink_note(r->sink, OP_WARN_FILE_CONVERTED, r->line, "the signs in lists of vertices are ignored");
        }
        PF_TRY(take_vertex(r, first ? &from : &to));
        if (!first) {
            PF_TRY(begin(r, r->line, from, &to));
            PF_TRY(end_edge(r));
        }
    }
    return SLUICE_OK;
}

static uint64_t matrix_cells(const reader *r)
{
    return (r->first_mode ? r->first_mode : r->count) * (r->count - r->first_mode);
}

/* A row may span lines. */
static sluice_status read_cells(reader *r)
{
    for (uint64_t width = r->count - r->first_mode; r->word.text.text; r->cells++) {
        double number;
        if (!width || r->cells == matrix_cells(r) || !is_number(r->word, &number))
            return REFUSE(r, NULL, "expected a matrix of %" PRIu64 " numbers, found \"%.*s\" after %" PRIu64,
                          matrix_cells(r), SHOWN(r->word.text), r->cells);
        if (number != 0) {
            const uint64_t target = r->first_mode + r->cells % width + 1;
            PF_TRY(begin(r, r->line, r->cells / width + 1, &target));
            PF_TRY(take(r, WEIGHT));
        }
        PF_TRY(number != 0 ? end_edge(r) : advance(r));
    }
    return SLUICE_OK;
}

static sluice_status close_section(reader *r)
{
    if (r->read_line == read_cells && r->cells != matrix_cells(r))
        return REFUSE(r, "the file may be truncated", "the matrix has %" PRIu64 " of %" PRIu64 " numbers", r->cells,
                      matrix_cells(r));
    for (uint64_t id = 1; r->listed && id <= r->count; id++)
        if (!(r->listed[id / 8] >> id % 8 & 1)) {
            PF_TRY(begin(r, r->vertices_line, id, NULL));
            PF_TRY(imp_element_end(r->sink, &r->element, ""));
        }
    free(r->listed);
    r->listed = NULL;
    return SLUICE_OK;
}

/* Reads ahead for the numbers of the vertices, and for Infomap's section after them. */
static void survey_vertices(reader *r)
{
    const char *at = r->at;
    uint64_t lines = 0;
    bool outside = false;

    for (; *(at = next_line(at)) && *at != '*'; lines++)
        outside |= strtoull(at + (*at == '"'), NULL, 10) - 1 >= r->count;
    r->any_numbers = r->infomap || (outside && lines == r->count && !r->first_mode);
    r->second_mode = r->first_mode ? r->first_mode + 1 : 0;
    r->infomap |= wk_is_one_of(at, strcspn(at, " \t\r\n"), "*links *bipartite");
    if (wk_is_one_of(at, strcspn(at, " \t"), "*bipartite"))
        r->second_mode = strtoull(at + strlen("*bipartite"), NULL, 10);
}

static sluice_status open_vertices(reader *r)
{
    if (r->implied)
        return REFUSE(r, NULL, "*Vertices must come before the edges");
    if (r->vertices_line)
        return REFUSE(r, "save each network in a file of its own", "the file has a second network");
    r->vertices_line = r->line;
    r->infomap = !has_word(r);
    if (has_word(r))
        PF_TRY(take_integer(r, "a number of vertices", 0, UINT32_MAX, &r->count));
    if (r->count > IMP_UNLISTED_MAX + r->sink->length)
        return IMP_REFUSE(r->sink, r->line, SLUICE_RESOURCE_LIMIT, NULL,
                          "a file may declare %u vertices, and one more per byte", IMP_UNLISTED_MAX);
    if (has_word(r))
        PF_TRY(take_integer(r, "a number of vertices", 0, r->count, &r->first_mode));
    survey_vertices(r);
    if (r->any_numbers)
        return SLUICE_OK;
    r->listed = calloc(r->count / 8 + 1, 1);
    return r->listed ? SLUICE_OK : pf_fail_memory(r->sink->err);
}

/* The rest of the heading: a count, or :NUMBER "NAME". */
static sluice_status open_edges(reader *r)
{
    /* Earlier releases stored the count as the relation, so the graphs that they made require it. */
    const st_property *stored = imp_sink_edge_property(r->sink, "relation");
    word *name = NULL;
    double number;

    if (!r->vertices_line && !r->implied) {
        r->any_numbers = true;
        r->implied = ++r->sink->job->sets;
    }
    if (r->any_numbers && r->read_line == read_cells)
        return REFUSE(r, NULL, "*Matrix needs *Vertices N, numbered from 1 to N");
    for (bool colon = false; has_word(r);) {
        const bool attached = starts_with(r->word, ":");
        if (colon || attached) {
            name = select_relation(r, (wk_name){r->word.text.text + attached, r->word.text.length - attached});
        } else if (name || !is_number(r->word, &number) || (stored && !stored->nullable)) {
            r->relation = (word){r->word.text, true};
            if (name)
                *name = r->relation;
        } else {
            imp_sink_note(r->sink, OP_WARN_METADATA_SKIPPED, r->line,
                          "a number in a section's header names a relation only after a colon");
        }
        colon = is_one_of(r->word, ":");
        PF_TRY(advance(r));
    }
    return SLUICE_OK;
}

static void skip_line(reader *r, op_warning code)
{
    imp_sink_note(r->sink, code, r->line, "skipped titles, partitions, vectors and other lines outside the network");
}

/* Does an unknown section, such as *Date, only describe the network? Then it has no lines of its own, or only prose above the data. */
static bool is_description(const reader *r)
{
    for (const char *at = r->at; *(at = next_line(at)) && *at != '*';)
        if (r->has_values || strchr(NUMERIC "\"", *at))
            return false;
    return true;
}

static sluice_status open_section(reader *r)
{
    static const struct section {
        const char *names;
        line_fn *read_line; /* NULL: its lines are skipped */
        bool directed, sized;
    } sections[] = {{"*vertices *nodes", .read_line = read_vertex},
                    {"*arcs *links", read_edge, .directed = true},
                    {"*edges *bipartite", .read_line = read_edge},
                    {"*arcslist", read_neighbors, .directed = true},
                    {"*edgeslist", .read_line = read_neighbors},
                    {"*matrix", read_cells, .directed = true},
                    {.names = "*network *description"},
                    {"*partition *vector *permutation *cluster *hierarchy", .sized = true},
                    {0}};
    const struct section *section = sections;
    const wk_name name = {r->at, strcspn(r->at, " :\t\r\n")};

    r->at += name.length;
    while (section->names && !wk_is_one_of(name.text, name.length, section->names))
        section++;
    if (!section->names && is_description(r)) {
        skip_line(r, OP_WARN_METADATA_SKIPPED);
        return SLUICE_OK;
    }
    if (!section->names)
        return REFUSE(r, "save the network with *Vertices, and *Arcs, *Edges, *Arcslist, *Edgeslist or *Matrix",
                      "the section %.*s is not supported", SHOWN(name));
    if (section->read_line == read_vertex && r->wants_size) {
        r->wants_size = false;
        return SLUICE_OK;
    }
    PF_TRY(close_section(r));
    r->read_line = section->read_line;
    r->directed = section->directed;
    r->wants_size = section->sized;
    r->has_values |= section->read_line || section->sized;
    r->relation = (word){0};
    r->cells = 0;
    if (!r->read_line)
        return SLUICE_OK;
    PF_TRY(advance(r));
    if (!r->vertices_line && wk_is_one_of(name.text, name.length, "*bipartite"))
        PF_TRY(take_integer(r, "a vertex", 1, INT64_MAX, &r->second_mode));
    return r->read_line == read_vertex ? open_vertices(r) : open_edges(r);
}

static sluice_status read_lines(reader *r)
{
    for (r->line = 1; *r->at; r->line++) {
        r->at += strspn(r->at, " \t");
        const bool content = !strchr(COMMENTS "\r\n", *r->at);
        if (*r->at == '*' && (r->vertices_line || !strchr("* \t\r\n", r->at[1]))) { /* else part of a title */
            PF_TRY(open_section(r));
        } else if (content && r->read_line) {
            PF_TRY(advance(r));
            PF_TRY(r->read_line(r));
        } else if (content) {
            skip_line(r, r->has_values && strchr(NUMERIC, *r->at) ? OP_WARN_PART_SKIPPED : OP_WARN_METADATA_SKIPPED);
        }
        r->at += strcspn(r->at, "\r\n");
        r->at += *r->at == '\r';
        r->at += *r->at == '\n';
    }
    r->line--;
    return close_section(r);
}

sluice_status imp_read_pajek(imp_sink *sink)
{
    reader r = {.sink = sink,
                .at = sink->text,
                .relations = calloc(RELATIONS_MAX, sizeof(word)),
                .escapes = uses_escapes(sink->text),
                .mixed = strcasestr(sink->text, "*edges") &&
                         (strcasestr(sink->text, "*arcs") || strcasestr(sink->text, "*matrix"))};
    sluice_status status = r.relations ? read_lines(&r) : pf_fail_memory(sink->err);

    free(r.listed);
    free(r.relations);
    pf_buffer_free(&r.color);
    pf_buffer_free(&r.unescaped);
    pf_buffer_free(&r.element.record);
    return status;
}

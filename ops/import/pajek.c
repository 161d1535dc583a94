/*
 * Pajek networks: sections such as *Vertices N and *Arcs, with one vertex or a few edges per line. All N vertices exist,
 * listed or not. The text is zero-terminated, so no scan passes its end.
 */
#include "ops/import/readers.h"
#include "store/schema/scalar.h"
#include <inttypes.h>

#define SHAPES "ellipse box diamond triangle cross empty house man woman"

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
    uint8_t *listed; /* a bit per vertex, while their section is open */
    word relation;
    bool directed, mixed;
};

#define REFUSE(r, hint, ...) IMP_REFUSE((r)->sink, (r)->line, SLUICE_INPUT_SYNTAX, hint, __VA_ARGS__)

static sluice_status advance(reader *r)
{
    r->at += strspn(r->at, " \t");
    bool quoted = *r->at == '"';
    size_t length = strcspn(r->at + quoted, quoted ? "\"\r\n" : *r->at == '[' ? "]\r\n" : " \t\r\n");
    if (quoted && r->at[1 + length] != '"')
        return REFUSE(r, NULL, "a quote opens here and is not closed on this line");
    length += *r->at == '[' && r->at[length] == ']';
    r->word = (word){{quoted || length ? r->at + quoted : NULL, length}, quoted};
    r->at += length + (quoted ? 2 : 0);
    return SLUICE_OK;
}

static bool is_number(word w, double *ret_value)
{
    return w.text.text && !w.quoted && st_parse_f64(w.text.text, w.text.length, ret_value) == ST_PARSE_OK;
}

static sluice_status take_integer(reader *r, const char *what, uint64_t least, uint64_t most, uint64_t *ret_value)
{
    if (!r->word.text.text || st_parse_u64(r->word.text.text, r->word.text.length, ret_value) != ST_PARSE_OK ||
        *ret_value < least || *ret_value > most)
        return REFUSE(r, NULL, "expected %s from %" PRIu64 " to %" PRIu64, what, least, most);
    return advance(r);
}

static sluice_status put(reader *r, wk_name name, word value)
{
    PF_TRY(imp_element_name(r->sink, &r->element, name, NULL));
    if (value.quoted) {
        PF_TRY(imp_resolve_entities(r->sink, &value.text));
        st_json_bytes_text(&r->element.json, value.text.text, value.text.length);
    } else {
        imp_put_word(&r->element.json, value.text);
    }
    return SLUICE_OK;
}

static sluice_status take(reader *r, const char *name)
{
    PF_TRY(put(r, imp_text_of(name), r->word));
    return advance(r);
}

/* `to` 0: the vertex `from`. */
static sluice_status begin(reader *r, uint64_t line, uint64_t from, uint64_t to)
{
    char ids[2][ST_SCALAR_TEXT_MAX];

    PF_TRY(imp_element_begin(r->sink, &r->element, line, (wk_name){ids[0], st_format_u64(from, ids[0])},
                             (wk_name){to ? ids[1] : NULL, st_format_u64(to, ids[1])}, NULL));
    if (!to && r->first_mode)
        op_put_number(&r->element.json, "mode", from <= r->first_mode ? 1 : 2);
    if (to && r->mixed)
        op_put_bool(&r->element.json, "directed", r->directed);
    r->sink->undirected |= to && !r->directed;
    return to && r->relation.text.text ? put(r, imp_text_of("relation"), r->relation) : SLUICE_OK;
}

/* The rest of a line: a shape, [times], and pairs of a name and a value. */
static sluice_status end_with_parameters(reader *r)
{
    while (r->word.text.text) {
        wk_name name = r->word.text;
        if (!r->word.quoted && (name.text[0] == '[' || imp_is_one_of(name.text, name.length, SHAPES))) {
            PF_TRY(take(r, name.text[0] == '[' ? "time" : "shape"));
            continue;
        }
        PF_TRY(advance(r));
        if (!r->word.text.text)
            return REFUSE(r, "quote a label that has spaces", "the last parameter of this line has no value");
        PF_TRY(put(r, name, r->word));
        PF_TRY(advance(r));
    }
    return imp_element_end(r->sink, &r->element, "");
}

static sluice_status read_vertex(reader *r)
{
    uint64_t id = 0;
    double number;

    PF_TRY(take_integer(r, "a vertex", 1, r->count, &id));
    r->listed[id / 8] |= (uint8_t)(1u << id % 8);
    PF_TRY(begin(r, r->line, id, 0));
    r->word.quoted = true; /* a label is text */
    if (r->word.text.text)
        PF_TRY(take(r, "label"));
    for (char axis[] = "x"; axis[0] <= 'z' && is_number(r->word, &number); axis[0]++)
        PF_TRY(take(r, axis));
    return end_with_parameters(r);
}

static sluice_status read_edge(reader *r)
{
    word section = r->relation;
    uint64_t from = 0, to = 0;
    double number;

    if (r->word.text.length > 1 && r->word.text.text[r->word.text.length - 1] == ':') {
        r->relation = (word){{r->word.text.text, r->word.text.length - 1}, true};
        PF_TRY(advance(r));
    }
    PF_TRY(take_integer(r, "a vertex", 1, r->count, &from));
    PF_TRY(take_integer(r, "a vertex", 1, r->count, &to));
    PF_TRY(begin(r, r->line, from, to));
    r->relation = section;
    if (is_number(r->word, &number))
        PF_TRY(take(r, "weight"));
    return end_with_parameters(r);
}

static sluice_status read_neighbors(reader *r)
{
    uint64_t from = 0, to = 0;

    PF_TRY(take_integer(r, "a vertex", 1, r->count, &from));
    while (r->word.text.text) {
        PF_TRY(take_integer(r, "a vertex", 1, r->count, &to));
        PF_TRY(begin(r, r->line, from, to));
        PF_TRY(imp_element_end(r->sink, &r->element, ""));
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
            return REFUSE(r, NULL, "expected a matrix of %" PRIu64 " numbers", matrix_cells(r));
        if (number != 0) {
            PF_TRY(begin(r, r->line, r->cells / width + 1, r->first_mode + r->cells % width + 1));
            PF_TRY(put(r, imp_text_of("weight"), r->word));
            PF_TRY(imp_element_end(r->sink, &r->element, ""));
        }
        PF_TRY(advance(r));
    }
    return SLUICE_OK;
}

static sluice_status skip_line(reader *r)
{
    imp_sink_skip(r->sink, r->line);
    return SLUICE_OK;
}

static sluice_status close_section(reader *r)
{
    if (r->read_line == read_cells && r->cells != matrix_cells(r))
        return REFUSE(r, "the file may be truncated", "the matrix has %" PRIu64 " of %" PRIu64 " numbers", r->cells,
                      matrix_cells(r));
    for (uint64_t id = 1; r->listed && id <= r->count; id++)
        if (!(r->listed[id / 8] >> id % 8 & 1)) {
            PF_TRY(begin(r, r->vertices_line, id, 0));
            PF_TRY(imp_element_end(r->sink, &r->element, ""));
        }
    free(r->listed);
    r->listed = NULL;
    return SLUICE_OK;
}

static sluice_status open_vertices(reader *r)
{
    if (r->vertices_line)
        return REFUSE(r, "save each network in a file of its own", "the file has a second network");
    r->vertices_line = r->line;
    PF_TRY(take_integer(r, "a number of vertices", 0, UINT32_MAX, &r->count));
    if (r->count > IMP_UNLISTED_MAX + r->sink->length)
        return IMP_REFUSE(r->sink, r->line, SLUICE_RESOURCE_LIMIT, NULL,
                          "a file may declare %u vertices, and one more per byte", IMP_UNLISTED_MAX);
    if (r->word.text.text)
        PF_TRY(take_integer(r, "a number of vertices", 0, r->count, &r->first_mode));
    r->listed = calloc(r->count / 8 + 1, 1);
    return r->listed ? SLUICE_OK : pf_fail_memory(r->sink->err);
}

static sluice_status open_section(reader *r)
{
    static const struct section {
        const char *names;
        line_fn *read_line;
        bool directed;
    } sections[] = {{"*vertices", read_vertex, false},
                    {"*arcs", read_edge, true},
                    {"*edges", read_edge, false},
                    {"*arcslist", read_neighbors, true},
                    {"*edgeslist", read_neighbors, false},
                    {"*matrix", read_cells, true},
                    {"*network", NULL, false},
                    {"*partition *vector *permutation *cluster *hierarchy", skip_line, false},
                    {0}};
    const struct section *section = sections;

    while (section->names && !imp_is_one_of(r->word.text.text, r->word.text.length, section->names))
        section++;
    if (!section->names)
        return REFUSE(r, NULL, "unknown section of a Pajek file");
    if (section->read_line == read_vertex && r->read_line == skip_line) /* the size of a partition or the like */
        return SLUICE_OK;
    PF_TRY(close_section(r));
    r->read_line = section->read_line;
    r->directed = section->directed;
    r->relation = (word){0};
    r->cells = 0;
    if (!r->read_line || r->read_line == skip_line)
        return SLUICE_OK;
    PF_TRY(advance(r));
    if (r->read_line == read_vertex)
        return open_vertices(r);
    if (!r->vertices_line)
        return REFUSE(r, NULL, "*Vertices must come before the edges");
    while (r->word.text.text) { /* :NUMBER "NAME" */
        size_t colon = !r->word.quoted && r->word.text.text[0] == ':';
        r->relation = (word){{r->word.text.text + colon, r->word.text.length - colon}, true};
        PF_TRY(advance(r));
    }
    return SLUICE_OK;
}

static sluice_status read_lines(reader *r)
{
    for (r->line = 1; *r->at; r->line++) {
        r->at += strspn(r->at, " \t");
        if (!strchr("%#\r\n", *r->at)) {
            PF_TRY(advance(r));
            bool section = !r->word.quoted && r->word.text.text[0] == '*';
            PF_TRY(section ? open_section(r) : r->read_line ? r->read_line(r) : REFUSE(r, NULL, "expected *Vertices"));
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
                .mixed = strcasestr(sink->text, "*edges") &&
                         (strcasestr(sink->text, "*arcs") || strcasestr(sink->text, "*matrix"))};
    sluice_status status = read_lines(&r);

    free(r.listed);
    pf_buffer_free(&r.element.record);
    return status;
}

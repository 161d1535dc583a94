/*
 * Readers of graph files (docs/reference/file-formats.md). Each passes nodes and edges to the sink, which writes them as JSON
 * lines for json.c. From there on they are a table like any other, and errors name the line of the original element.
 *
 *   readers.c   the table of readers, and the sink
 *   xml.c       GraphML and GEXF
 *   gml.c, pajek.c
 *   shapes.c    JSON documents that are no arrays of flat records
 *
 * Ids count as integers until one is not. The reader then fails with `restart` set, and runs again. It also does with
 * `revised`, if a later element changes how earlier ones are written, as the first weight does. `stated`, `misfits` and `set`
 * outlast a run and only grow, so the runs end.
 */
#ifndef OPS_INPUT_FORMATS_READERS_H
#define OPS_INPUT_FORMATS_READERS_H

#include "ops/input/formats/job.h"
#include "store/value/scalar.h"

#define IMP_ELEMENT_MAX (64u << 20) /* bytes of one node or edge */
#define IMP_WEIGHT      1u

typedef struct imp_sink {
    imp_job *job;
    imp_table *table;
    sluice_error *err;
    const char *text; /* the whole file as valid UTF-8, zero-terminated; NULL for a reader that streams */
    size_t length;
    imp_stream *out;
    bool text_ids, restart, revised, undirected;
    bool stale; /* as `revised`, but this run goes on, to find all such changes */
    uint64_t elements;
    uint32_t set;             /* of keys (keys.c) that outlast a run */
    unsigned stated, omitted; /* bits of imp_sink_implies */
    struct imp_sink_note {
        const char *text;
        uint64_t line;
        op_warning code;
    } notes[8];
    uint8_t misfits[IMP_COLUMNS_MAX]; /* per column of xml.c: bits for the types that cannot hold its values */
    pf_buffer scratch;
} imp_sink;

typedef struct imp_element { /* a node or edge being written; the reader frees `record` */
    st_json json;
    pf_buffer record;
    uint64_t line;
} imp_element;

#define IMP_REFUSE(sink, line, code, hint, ...) imp_fail((sink)->table, line, code, hint, (sink)->err, __VA_ARGS__)

/* A node `id`, or with target.text an edge from `id`. `extras`: NULL, or pairs of heading and text up to a NULL. */
sluice_status imp_element_begin(imp_sink *sink, imp_element *element, uint64_t line, wk_name id, wk_name target,
                                const char *const *extras);
/* Starts a property, whose value the caller writes to element->json. `type` NULL: it is inferred. */
sluice_status imp_element_name(imp_sink *sink, imp_element *element, wk_name name, const char *type);
sluice_status imp_element_end(imp_sink *sink, imp_element *element, const char *label); /* "": none */
void imp_sink_skip(imp_sink *sink, uint64_t line);                                      /* 0: nothing is skipped */
/* `text` is a constant. It is reported once, with its first line. */
void imp_sink_note(imp_sink *sink, op_warning code, uint64_t line, const char *text);
/* Must the caller write the format's default for a property, because this element omits it and another states it?
 * `bit` identifies the property: IMP_WEIGHT, or a higher one of the reader's choice. */
bool imp_sink_implies(imp_sink *sink, unsigned bit, bool stated);
/* *fact is about a name in this element. Sets it if it holds in any element of the file. `scope` tells equal names apart. */
sluice_status imp_sink_anywhere(imp_sink *sink, wk_name name, uint32_t scope, bool *fact);
/* For a graph after the first. Should all edges get "directed"? A sync must not need a property that the graph lacks. */
bool imp_sink_join(imp_sink *sink, uint64_t line, bool other_direction);
const st_property *imp_sink_edge_property(const imp_sink *sink, const char *name); /* of the graph; NULL: none */
wk_name imp_respell_float(wk_name word);        /* inf and nan as in JSON Lines; other words stay */
void imp_put_word(st_json *json, wk_name word); /* as a number if it is one, else as a string */
/* Resolves character references and the entities of XML and ISO 8859-1. *text then lies in sink->scratch. */
sluice_status imp_resolve_entities(imp_sink *sink, wk_name *text);

/* For "%.*s" in a message: the length of a valid UTF-8 word, or of its first characters. */
static inline int imp_shown_length(wk_name word)
{
    size_t length = word.length < 64 ? word.length : 64;
    while (length < word.length && (word.text[length] & 0xC0) == 0x80)
        length++;
    return (int)length;
}

static inline wk_name imp_text_of(const char *text)
{
    return (wk_name){text, text ? strlen(text) : 0};
}

sluice_status imp_read_xml(imp_sink *sink);
sluice_status imp_read_gml(imp_sink *sink);
sluice_status imp_read_pajek(imp_sink *sink);
sluice_status imp_read_shapes(imp_sink *sink);
bool imp_has_graph_shape(const imp_table *table); /* does its document need imp_read_shapes? */

#endif

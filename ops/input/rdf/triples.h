/*
 * What the steps of an RDF import share (rdf.h).
 *
 * A *term* is a class, a predicate of resources, or a predicate of literals together with their language or datatype. It becomes
 * one label, relationship type or property. A *position* is the number of a line in all inputs together, from 1.
 *
 * Only the processes of one import read these records, so numbers are varints or in the machine's byte order:
 *
 *   in a run     RDF_SUBJECT or RDF_MENTION, line, key; or a value of the last subject: kind, line, the term's hash, bytes
 *   node         position, key, number of values, and for each: term, kind, bytes
 *   edge         position, subject (empty: as in the block's last record), term, object
 *   bad line     line, problem, text
 *   bytes        their length, and the bytes
 *   key          the bytes of an IRI, or of "_", the number of a file (4 bytes) and a blank node's label
 *
 * A line counts from the start of its range, whose position is not yet known while it is parsed.
 */
#ifndef OPS_INPUT_RDF_TRIPLES_H
#define OPS_INPUT_RDF_TRIPLES_H

#include "adapters/load/load_bound.h"
#include "ops/input/rdf/rdf.h"
#include "platform/number_map.h"
#include "platform/process/process.h"
#include "store/format/varint.h"
#include "store/state/notes.h"

#define RDF_NODE_TYPE   "Resource"
#define RDF_SHARED_TYPE "Resource_shared_Resource"
#define RDF_KEY         "uri"
#define RDF_FULL_IRI    "urn:sluice:full_uri" /* the predicate of an IRI that is too long for a key */
#define RDF_XSD         "http://www.w3.org/2001/XMLSchema#"
#define RDF_TERMS_MAX   100000u
#define RDF_BLANK_HEAD  5u  /* bytes of a blank node's key before its label */
#define RDF_NUMBER_MAX  10u /* bytes of a varint */

/* ---- values ---- */

/* The numbers of the kinds and the hashes of terms enter the stored keys of blank nodes, so they must not change. */
typedef enum rdf_kind {
    RDF_BOOL, /* these have the bytes of a column's value */
    RDF_INTEGER,
    RDF_FLOAT,
    RDF_DATE,
    RDF_TIMESTAMP,
    RDF_STRING,
    RDF_DATETIME, /* no column holds these, which have ISO 8601 text */
    RDF_LOCAL_DATETIME,
    RDF_TIME,
    RDF_LOCAL_TIME,
    RDF_DURATION,
    RDF_CLASS,    /* no bytes, since its term says all; or a stored label, with its zero */
    RDF_RESOURCE, /* a key */
    RDF_SUBJECT,  /* these are not values */
    RDF_MENTION   /* an object, which may be the subject of no triple */
} rdf_kind;

typedef struct rdf_value {
    uint32_t term;
    rdf_kind kind;
    st_datum datum;
    uint64_t position;
} rdf_value;

/* The values of one term in one node have a *shape*: the kind of a single value, that plus RDF_COLUMN_KINDS for several, or one
 * of the last two, if no column holds them. */
#define RDF_COLUMN_KINDS (RDF_STRING + 1u)
enum { RDF_OTHER_VALUE = 2 * RDF_COLUMN_KINDS, RDF_OTHER_LIST, RDF_SHAPES };

/* literals.c */

typedef enum rdf_reading {
    RDF_CONVERTED,
    RDF_MALFORMED, /* or no value holds it exactly; it stays text */
    RDF_UNKNOWN    /* its datatype; it stays text */
} rdf_reading;
/* Sets the kind and datum of a literal, which points into `text` or `room`. */
rdf_reading rdf_read_literal(wk_name text, wk_name datatype, uint64_t *room, rdf_value *value);
int rdf_compare_values(const void *a, const void *b); /* by term, kind and value */
/* How many of these sorted values have the term of the first. */
size_t rdf_take_shape(const rdf_value *values, size_t count, unsigned *ret_shape);
st_type rdf_shape_type(unsigned shape); /* ST_JSON if no column holds it */
/* One value, or else a list. `tagged`: as for `_extra`; otherwise, dates and the like are strings. */
void rdf_put_json(st_json *json, const rdf_value *values, size_t count, bool tagged);

/* ---- terms ---- */

typedef enum rdf_role { RDF_LABEL = 'L', RDF_PROPERTY = 'P', RDF_RELATIONSHIP = 'R' } rdf_role;

typedef struct rdf_term {
    const char *text; /* its role and IRI, and perhaps a tab with "@language" or "^^datatype" */
    uint64_t hash;
    uint64_t triples; /* of the inputs, duplicates included */
    const char *name;
    bool is_known;      /* an earlier import has named it */
    bool was_displaced; /* but a type of the graph has taken that name since */
    bool has_lists;
    uint32_t stream; /* of a relationship */
    uint32_t field;  /* of a property: its column in the stream of nodes; 0: none */
} rdf_term;

/* ---- the import ---- */

typedef struct rdf_extent {
    uint64_t offset, length;
} rdf_extent;

typedef struct rdf_block { /* whole records of one stream */
    rdf_extent extent;     /* in the file of rows */
    uint32_t stream, records;
    bool has_bad_lines;
    uint64_t base;  /* of bad lines: the position before their range */
    uint64_t start; /* its offset in the stream */
} rdf_block;

typedef struct rdf_stream { /* the rows of one type. The first has the nodes */
    struct rdf_import *import;
    const char *type;
    bool is_shared;
    PF_ARRAY(rdf_block) blocks;
    wk_source source;
    load_route route;
} rdf_stream;

typedef struct rdf_file {
    uint64_t start; /* of its bytes in all inputs together */
    uint64_t base;  /* the position before its first line */
    uint64_t triples;
    uint64_t digest;      /* of its triples that have blank nodes; 0: none has */
    uint64_t scope, name; /* if it has a digest: see scopes.c */
    uint64_t series;      /* a hash of its path without digits */
    bool is_part;         /* the next or the previous file has that too */
} rdf_file;

typedef struct rdf_run {
    uint64_t table; /* the offset of an rdf_piece for each partition, in the file of runs */
    uint64_t base;  /* the position before its range */
} rdf_run;

typedef struct rdf_piece { /* the records of one partition in a run */
    rdf_extent extent;
    uint32_t keys, values; /* their numbers */
} rdf_piece;

typedef struct rdf_finding { /* for a note */
    uint64_t count, first;   /* the latter is a line or a position */
} rdf_finding;

typedef struct rdf_graphs { /* in which the triples lie. The default graph counts as one */
    uint64_t hash;          /* of the first one's name; 0: there is no triple yet */
    bool are_several;
} rdf_graphs;

typedef enum rdf_temporary { RDF_RUNS, RDF_ROWS, RDF_TEMPORARIES } rdf_temporary;

typedef struct rdf_shared { /* among the processes */
    uint64_t ends[RDF_TEMPORARIES];
    uint32_t failed_range; /* one that has a malformed line, so that later ones need not be parsed */
    rdf_extent results[];  /* of the tasks of a step, in the file of runs */
} rdf_shared;

typedef struct rdf_import {
    imp_job *job;
    pf_scratch *temporaries[RDF_TEMPORARIES];
    unsigned workers;
    pf_shared_memory memory; /* of `shared`, if there are several workers */
    rdf_shared *shared;
    rdf_file *files;
    uint64_t bytes, range_bytes;
    uint32_t range_count, partitions;
    rdf_run *runs;
    PF_ARRAY(rdf_term) terms;       /* after rdf_name_terms, sorted by their texts */
    pf_number_map by_hash;          /* positions in `terms` */
    uint64_t (*shapes)[RDF_SHAPES]; /* per term: how many nodes have each. Freed before the load */
    PF_ARRAY(rdf_stream) streams;
    uint32_t stored_keys; /* of an insert: the set (ops/input/formats/keys.c) of the graph's nodes; 0: none */
    uint32_t label_field, extra_field; /* in the stream of nodes; 0: none */
    PF_ARRAY(wk_name) fields;          /* the names of all fields there */
    uint64_t nodes;
    bool forgets_names;              /* that the inputs do not use */
    bool notes_scopes;               /* the commit replaces the notes of scopes.c */
    PF_ARRAY(uint64_t) label_counts; /* of the blank nodes in parts, while group.c runs */
    pf_number_map label_positions;
    bool has_cut_blank_node; /* the triples of one seem to lie in several parts */
    rdf_finding malformed, named_graphs;
    rdf_graphs graphs;
    struct rdf_losses { /* of stored nodes, in an upsert */
        uint64_t values;
        uint64_t first;   /* the position of the first such node */
        const char *name; /* of the property that loses one */
    } losses;
    pf_arena arena;
} rdf_import;

/* ---- tasks.c ---- */

typedef struct rdf_area { /* memory that a process uses for one task after the other */
    void *bytes;
    size_t size;
} rdf_area;
sluice_status rdf_area_reserve(rdf_area *area, uint64_t size, sluice_error *err); /* its content is lost */
void rdf_area_free(rdf_area *area);

typedef struct rdf_step {
    size_t state_size; /* of what a process keeps between its tasks. It starts zeroed */
    /* Appends its result (coord/pool/result.h), and sets the number of triples that it has passed. */
    sluice_status (*run)(const rdf_import *import, void *state, uint32_t task, pf_buffer *result, uint64_t *ret_triples,
                         sluice_error *err);
    void (*release)(const rdf_import *import, void *state);
    sluice_status (*collect)(rdf_import *import, uint32_t task, co_result *result, sluice_error *err); /* in order */
} rdf_step;
sluice_status rdf_temporaries_open(rdf_import *import, sluice_error *err); /* once the tasks are counted */
sluice_status rdf_step_run(rdf_import *import, const rdf_step *step, uint32_t tasks, sluice_error *err);
sluice_status rdf_append(const rdf_import *import, rdf_temporary file, const void *bytes, size_t length,
                         rdf_extent *ret_extent, sluice_error *err);
sluice_status rdf_read(const rdf_import *import, rdf_temporary file, rdf_extent extent, void *bytes, sluice_error *err);
/* Writes the records, unless there are none, as a block like `model`. Then it empties both, and adds the block to `blocks`. */
sluice_status rdf_flush_block(const rdf_import *import, pf_buffer *records, rdf_block *model, pf_buffer *blocks,
                              sluice_error *err);
sluice_status rdf_collect_blocks(rdf_import *import, co_result blocks, uint64_t base, sluice_error *err);
const imp_table *rdf_locate(const rdf_import *import, uint64_t position, uint64_t *ret_line);

/* ---- the steps ---- */

bool rdf_is_node_type(const st_type_def *type); /* can it hold resources? NULL allowed */
sluice_status rdf_parse(rdf_import *import, sluice_error *err);
uint64_t rdf_hash_term(rdf_role role, wk_name iri, wk_name qualifier); /* a language or datatype, without its mark */
wk_name rdf_iri_of(const rdf_term *term);
const char *rdf_qualifier_of(const rdf_term *term); /* with its mark, or "" */
bool rdf_has_plain_name(const rdf_term *term);      /* only the end of its IRI */
/* Those of a role, the most frequent first, up to a NULL. */
sluice_status rdf_rank_terms(rdf_import *import, rdf_role role, rdf_term ***ret_terms, sluice_error *err);
bool rdf_replaces_all(const rdf_import *import); /* so that nothing of an earlier import remains */
/* These three get the notes of the graph, and the table of its nodes. The first adds the terms that the graph has named. */
sluice_status rdf_recall_names(rdf_import *import, const st_notes *notes, uint64_t table, sluice_error *err);
sluice_status rdf_choose_scopes(rdf_import *import, const st_notes *notes, uint64_t table, sluice_error *err);
sluice_status rdf_record_scopes(const rdf_import *import, const st_notes *notes, uint64_t table, st_delta *delta,
                                sluice_error *err);
/* Calls one of the first two. The notes are read for each, so that no worker inherits them. */
typedef sluice_status rdf_recall_fn(rdf_import *import, const st_notes *notes, uint64_t table, sluice_error *err);
sluice_status rdf_recall(rdf_import *import, rdf_recall_fn *recall, sluice_error *err);
co_load_annotate_fn rdf_record_names;
sluice_status rdf_fail_renamed(sluice_error *err);
sluice_status rdf_name_terms(rdf_import *import, sluice_error *err);
sluice_status rdf_group(rdf_import *import, sluice_error *err);
sluice_status rdf_add_stored_facts(rdf_import *import, sluice_error *err); /* after rdf_group */
void rdf_stream_open(rdf_stream *stream); /* rows.c: sets its source and route, once it has all blocks */

/* ---- records ---- */

static inline uint8_t *rdf_put_bytes(uint8_t *to, st_datum bytes)
{
    to = st_varint_put(to, bytes.length);
    memcpy(to, bytes.bytes, bytes.length);
    return to + bytes.length;
}

static inline st_datum rdf_take_bytes(const uint8_t **at)
{
    const size_t length = (size_t)st_varint_take(at);

    *at += length;
    return (st_datum){*at - length, length};
}

/* Makes room for a record with so many bytes of text, and up to five numbers. Its writer then sets the buffer's length. */
static inline sluice_status rdf_reserve(pf_buffer *buffer, size_t text, sluice_error *err)
{
    const size_t most = text + 5 * RDF_NUMBER_MAX;
    return buffer->capacity - buffer->length >= most ? SLUICE_OK : pf_buffer_reserve(buffer, most, err);
}

static inline uint8_t *rdf_put_node(uint8_t *to, uint64_t position, st_datum key, const rdf_value *values, size_t count)
{
    to = st_varint_put(rdf_put_bytes(st_varint_put(to, position), key), count);
    for (const rdf_value *value = values; value < values + count; value++) {
        to = st_varint_put(to, value->term);
        *to++ = (uint8_t)value->kind;
        to = rdf_put_bytes(to, value->datum);
    }
    return to;
}

static inline rdf_value rdf_take_value(const uint8_t **at) /* of a node */
{
    rdf_value value = {.term = (uint32_t)st_varint_take(at)};

    value.kind = (rdf_kind) * (*at)++;
    value.datum = rdf_take_bytes(at);
    return value;
}

static inline bool rdf_same_bytes(st_datum a, st_datum b)
{
    return a.length == b.length && memcmp(a.bytes, b.bytes, a.length) == 0;
}

static inline bool rdf_is_blank(st_datum key)
{
    return *(const char *)key.bytes == '_';
}

static inline uint32_t rdf_file_of_blank(st_datum key)
{
    uint32_t file;

    memcpy(&file, (const char *)key.bytes + 1, sizeof file);
    return file;
}

#endif

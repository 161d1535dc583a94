/*
 * The state of an import, and its inputs as tables: any supported file becomes rows of named cells (table.c, json.c, readers.h).
 * ops/input/import/import.h describes the steps that use them.
 */
#ifndef OPS_INPUT_FORMATS_JOB_H
#define OPS_INPUT_FORMATS_JOB_H

#include "adapters/load/load_spec.h"
#include "ops/operation.h"
#include "ops/warning.h"
#include "platform/arena.h"
#include "platform/array.h"
#include "platform/number_map.h"
#include "platform/s3/s3_files.h"
#include "store/format/mix.h"
#include "store/fragment/key.h"
#include "store/schema/evolve.h"
#include "worker/ingest/natural.h"
#include "worker/ingest/usual_names.h"
#include "worker/load/stage.h"

#define IMP_ENVELOPES               "data properties attributes"
#define IMP_EDGE_NAMES              "edge edges edgelist links rels relationships"
#define IMP_NODE_NAMES              "node nodes vertex vertices nodelist"
#define IMP_GENERIC_NAMES           IMP_NODE_NAMES " " IMP_EDGE_NAMES
#define IMP_EACH(type, item, first) for (type *item = (first); item; item = item->next)
#define IMP_COLUMNS_MAX             (2 * ST_SCHEMA_PROPERTIES_MAX) /* of a table */
#define IMP_NAME_BYTES              264        /* of a buffer for a name that is derived from a heading or a path */
#define IMP_NONE                    UINT32_MAX /* instead of a column */
#define IMP_ALL_ROWS                UINT64_MAX
#define IMP_UNLISTED_MAX            1000000u /* nodes that a file may declare without listing them, plus one per byte */
#define IMP_TRIM_HINT               "--trim removes them outside quotes"
#define IMP_PLAN_FORMAT             "sluice-plan/1"

typedef struct imp_job imp_job;

typedef struct imp_stream { /* bytes in the job's scratch file */
    struct imp_stream *next, *next_pending;
    imp_job *job;
    pf_buffer pending, extents;
    wk_source source; /* what was flushed */
    /* Its order does not matter, and its readers also take `pending`. So it needs no file while it is short. */
    bool is_log;
} imp_stream;

typedef struct imp_column {
    const char *heading; /* as in the file */
    const char *name;    /* in a plan: the heading, made unique; "columnN" without one */
    st_type stored;
    bool plain;         /* a colon in the heading is part of the name */
    bool ignored;       /* by the plan */
    const char *padded; /* if most of the first rows have text with spaces around it: one of them, quoted; else NULL */
    uint64_t used_at;   /* the last row in which a mapping read it */

    struct wk_floats *floats; /* if set, a scan puts lists there where it can, and leaves their cells' text empty */
    bool is_marked; /* it is typed, but its cells that are WK_CELL_QUOTED were exported from a column of this type: */
    st_type marked_type;
} imp_column;

typedef struct imp_choices {           /* of one input: stated, else remembered (ops/input/import/choices.h) */
    const struct imp_reading *earlier; /* the record of its file, or an empty one */
    bool has_delimiter;                /* even if that leaves one column */
    bool has_header_rows;              /* as --header says */
    bool shares_first_header;
    op_value identify_by; /* the unique properties that identify its rows under a label */
    bool creates_nodes, omits_dangling, drops_duplicates;
} imp_choices;

typedef struct imp_job_choices { /* of the whole import */
    struct imp_named_choice *named;
    const char *label; /* the column; NULL */
    bool opens, shares_types;
} imp_job_choices;

typedef struct imp_table {
    co_load_input given; /* its type is "" unless the user named one */
    imp_choices choices;
    uint32_t number;
    bool is_one_of_several; /* inputs of the request */
    const char *stem;       /* of its file name */
    wk_dialect dialect;
    wk_format format;
    wk_input input;
    void *state;
    imp_stream *unpacked; /* the copy of a compressed file or a stream; NULL */
    bool json;            /* of any layout: columns are added as records name them */
    bool envelope;        /* JSON: members of "data", "properties" and endpoints are columns */
    bool as_text;         /* JSON: numbers and bools may fill string properties */
    bool converted;       /* to JSON, by a reader of readers.h */
    bool networkx;        /* a JSON document with its member "multigraph" */
    bool graphml;         /* that reader was GraphML's */
    st_schema *schema;    /* that an exported GraphML file holds; owned */
    char *document;       /* JSON other than lines: all of it */
    const char *reported; /* skipped parts of it were reported up to here */
    imp_column *columns;
    uint32_t count, room;
    struct imp_partition *partitions;
    uint32_t partition_columns; /* CSV: so many of the last columns are not in the file */
    uint32_t absent_columns;    /* so many follow the `count` others; see imp_add_absent_column */
    struct imp_mapping *mappings;
    uint32_t mapping_count;
    const struct imp_bound_link
        *bound_link; /* it is no input, but has the edges of this link (bind/chosen_edges.c); NULL */
    const struct imp_stored_endpoints *bound_ends; /* that file has marked these columns as its endpoints; NULL */
    bool shared;                                   /* inference takes its labelled edges for one group (sharing.c) */
    PF_ARRAY(const char *) shared_labels;          /* of those edges */
    uint32_t ends[2];                   /* if they differ: the columns that mark its edges (endpoint_columns.c) */
    bool quotes_every_field;            /* see imp_find_quoted_nulls */
    const char *why_nodes;              /* although columns are named like endpoints (false_edges.c); NULL */
    bool skip_other_rows;               /* that no mapping selects */
    bool sampled;                       /* inference has seen only its first rows */
    sluice_error *doubt;                /* the open question about its header row or delimiter; NULL */
    const char *doubted;                /* the field that answers it */
    const struct imp_table *next_owner; /* see list_owners in headers.c */
    wk_chunk *chunks;                   /* once a pass has divided it (passes/pass.c); else NULL */
    uint32_t chunk_count;
    uint64_t chunk_bytes;

    /* The current row of a scan */
    wk_cell *cells;
    uint64_t line, row;
    wk_name record;
    const wk_fault *fault; /* it is malformed; only if the scan asks for such rows */
    bool stop;             /* set by the callback to end the scan */
    bool truncated;        /* the scan did not reach the end */
    pf_buffer text, shown;
} imp_table;

typedef struct imp_condition {
    uint32_t column;
    const st_node *value; /* a string: equal to it; true: not null; null: null */
} imp_condition;

typedef struct imp_key_columns { /* that together give a key, in the order of its members */
    uint32_t count, columns[ST_KEY_MEMBERS_MAX];
} imp_key_columns;

typedef struct imp_mapping { /* rows of a table -> rows of a type */
    const st_type_def *type;
    wk_name *headings; /* zero-terminated; one more, for the line of an extracted row */
    uint32_t *sources; /* the column under each heading */
    st_type *types;
    uint32_t count;
    imp_condition *where;
    uint32_t where_count;
    bool distinct, if_missing, by_endpoints;
    bool as_is;                 /* it has no columns: the loader goes by the file's own */
    bool has_labels;            /* the last heading is _labels or _label, made from a label column */
    uint32_t keys[2];           /* the column of a node's key, or those of the endpoints */
    imp_key_columns members[2]; /* the same, also if a key has several */
    bool is_link;               /* the plan says so; see imp_list_linked */
    bool is_recorded;           /* the record has added this link */
    bool needs_reference;       /* a sync would keep the value of a record without it, and delete its edges */
    bool from_row;              /* the edges start at the node of the same row, which has no key */
    bool by_position[2];        /* the endpoint is the number of a node's row */
    uint32_t first_position[2];
    uint32_t target_field; /* the heading "to", or that of a node's key; IMP_NONE */
    char form;             /* of the references in that field (ops/input/import/links.h); 0: it is taken as it is */
    const char *to_column; /* of the target, that they refer to; NULL: its key */
    bool omits_dangling;   /* a reference to no node makes no edge, and is no error */
    struct imp_lookup *lookup;
    bool follows_node;                 /* it is a link, so a row whose node is skipped makes no edge */
    struct imp_link_default *defaults; /* of the linked properties (link_rows.c) */
    const char **properties;           /* those, if the table lacks one of them; else NULL */
    bool has_only_defaults;            /* it lacks all */
    PF_ARRAY(uint64_t) rows;           /* the row of each extracted record; see imp_note_extracted */
    uint32_t link_rows; /* in an upsert, the set of the rows with this link (link_upsert.c); 0: it is none */
    imp_stream *stream; /* NULL: the loader reads the table itself */
} imp_mapping;

/* An entry of a set of keys. Its user may keep anything in the last three members, which by default describe the first row. */
typedef struct imp_key {
    uint64_t hash;
    uint32_t check, set; /* set 0: a free slot */
    uint64_t table : 24, line : 40;
    uint64_t row_hash;
} imp_key;

typedef struct imp_key_table { /* with linear probing */
    imp_key *slots;
    uint64_t room; /* 0, or a power of two */
} imp_key_table;

typedef struct imp_key_layer { /* the keys that workers have added in one pass (passes/collect.c) */
    struct imp_key_layer *older;
    uint32_t number; /* from 1 */
    uint64_t sets;   /* see imp_set_bit */
    imp_key_table *ranges;
    uint32_t range_count;
    char *file; /* mapped: the ranges, and the texts of their entries */
    size_t bytes;
} imp_key_layer;

typedef struct imp_key_overlay { /* see imp_keys_overlay */
    struct imp_key_overlay *outer;
    imp_key_table keys; /* that the job had before */
    uint64_t count, sets;
    pf_buffer texts; /* of the new entries */
} imp_key_overlay;

typedef struct imp_flushed { /* bytes that a worker has added to a stream */
    imp_stream *stream;
    uint64_t offset, length;
} imp_flushed;

typedef struct imp_task {         /* what a worker has made for the caller so far (passes/tasks.h) */
    PF_ARRAY(const char *) texts; /* of imp_format */
    PF_ARRAY(imp_flushed) flushed;
    pf_buffer tallies, saved;
    pf_number_map tallied; /* their addresses */
} imp_task;

struct imp_job {
    op_call *call;
    co_load_options options; /* of the request; after imp_split, of the load */
    imp_job_choices choices;
    bool as_loaded;            /* a load without a plan: the inputs are named and read as by `load` */
    bool schema_only;          /* that, or --infer: the files are meant for a load without a plan */
    bool meets_links;          /* a load's inputs have columns of recorded links (import/link_inputs.c) */
    bool adds_columns;         /* such a load has new columns for an open graph, so it evolves the schema */
    bool lists_directory;      /* a directory without a type has supplied some inputs */
    bool sampled;              /* the plan rests on the first rows of some table */
    bool binds_edges;          /* links and endpoints are found by unique values (bind/chosen_edges.c) */
    bool has_made_graph;       /* an earlier attempt has created it in place */
    bool retypes;              /* a column without values may get another type */
    bool remapped;             /* a load without the plan would read the files differently */
    st_schema *base;           /* of the graph; NULL: there is none */
    pf_sha256 digest;          /* of an import that has an operation id */
    bool repeats;              /* that id has a receipt */
    st_schema *schema;         /* of the plan, with the graph's types */
    st_schema *grown;          /* --evolve: the graph's types, loosened; else NULL */
    st_schema *exported;       /* of the export whose files are the inputs; else NULL */
    const char *exported_text; /* of that schema, or of the one in an exported GraphML file; else NULL */
    imp_table *tables;
    uint32_t table_count;
    bool has_triples;       /* some table is RDF, which ops/input/rdf reads instead of inference and imp_split */
    struct rdf_import *rdf; /* of rdf_plan */
    pf_buffer plan, schema_text;
    st_tree *tree;
    struct imp_inference *inference;
    struct imp_inquiry *inquiry; /* of imp_decide */
    struct imp_recall *recall;   /* what the record applies (ops/input/import/recall.h); NULL: nothing */
    struct imp_looks *looks;     /* of the tables (ops/input/import/signs.h); NULL: not examined */
    st_schema *recalled_schema;  /* into which that points */
    const char *summary;         /* of imp_summarize, like the next two */
    uint64_t loaded[2];          /* nodes, edges */
    uint64_t unconnected;        /* UINT64_MAX: not counted */
    uint64_t missing_nodes;      /* that imp_split made from endpoints */
    uint64_t dangling;           /* references for which it made no edge */
    const st_node **entries;     /* of a given plan, per table */

    pf_buffer request, inputs, key;
    pf_buffer skipped;                             /* for co_load_options.skipped */
    PF_ARRAY(struct imp_skipped_row) skipped_rows; /* the same as rows of the tables (import/link_rows.c) */
    pf_s3_files s3;
    PF_ARRAY(pf_scratch *) copies; /* of streams whose head was needed before they were opened */
    load_spec spec;
    st_labels shared_labels;                /* of the edges that go to shared types */
    st_labels shared_nodes;                 /* the first labels of the nodes that do */
    st_graph *graph;                        /* for reading */
    struct imp_reads *reads;                /* of the graph's rows (passes/stored.h); NULL: none yet */
    st_snapshot *seen;                      /* the state in which they were read */
    bool has_probes;                        /* some of those reads probe an index */
    PF_ARRAY(struct imp_stored *) included; /* by set */
    const char *seen_path;                  /* of the graph in which `seen` lies */
    struct imp_taken_texts *taken_texts;    /* see imp_take_text */
    imp_task *task;                         /* NULL unless this process is a worker of a pass */
    struct imp_collector *collector;        /* of the running pass */
    uint64_t rows_read;                     /* by all passes */
    pf_scratch *scratch;
    uint64_t scratch_bytes;
    _Atomic uint64_t *shared_bytes; /* replaces that while workers run; else NULL */
    imp_stream *streams, *pending_streams;
    size_t stream_count;
    size_t pending; /* bytes that streams hold in memory */
    struct imp_lookup *lookups;
    struct imp_value_notes *value_notes;
    imp_key *keys;
    uint64_t key_count, key_room, key_sets;
    imp_key_layer *layers; /* the newest */
    imp_key_overlay *overlay;
    char *key_texts;
    size_t key_text_bytes, key_text_room;
    uint32_t sets;
    st_datum_room datum;
    pf_arena arena; /* `failed` also tells that imp_format has returned "" */
};

/* ---- job.c ---- */

void imp_close(imp_job *job);
void imp_forget_moves(imp_job *job); /* frees job->options.moved */
void imp_forget_steps(imp_job *job); /* before job->base or job->schema changes */
sluice_status imp_check_in(const imp_job *job,
                           sluice_error *err); /* during long work: CANCELLED, or renews a reservation */
const op_value *imp_option(const imp_job *job, const char *name); /* not given, if the operation has no such field */
bool imp_replaces_types(
    const imp_job *job); /* the rows of the imported types are only those of the inputs afterwards */
sluice_status imp_need_all_rows(const imp_job *job, sluice_error *err); /* fails if job->sampled */
/* The present state, for its schema or notes. Rows are read through passes/stored.h, which records the reads. */
sluice_status imp_snapshot(imp_job *job, st_snapshot **ret_snapshot, sluice_error *err);
sluice_status imp_advance(imp_job *job, uint64_t rows, sluice_error *err); /* reports progress; imp_check_in */
sluice_status imp_read_base(imp_job *job, sluice_error *err); /* again, after another writer has changed the schema */
sluice_status imp_write_file(imp_job *job, const char *field, const pf_buffer *text, sluice_error *err);

/* Zeroed memory and texts that live as long as the job. */
#define IMP_NEW(job, pointer, count) PF_TRY(PF_ARENA_NEW(&(job)->arena, pointer, count, err))
const char *imp_format(imp_job *job, const char *fmt, ...) PF_PRINTF(2, 3); /* "" when out of memory */
/* "FILE:LINE: text". `line` may be 0 and `hint` NULL. */
sluice_status imp_fail(const imp_table *table, uint64_t line, sluice_status code, const char *hint, sluice_error *err,
                       const char *fmt, ...) PF_PRINTF(6, 7);
sluice_status imp_fail_with(const imp_table *table, wk_fault *fault, sluice_error *err); /* may change its hint */

/* ---- streams.c ---- */

sluice_status imp_scratch_open(imp_job *job, sluice_error *err); /* unless it is open */
sluice_status imp_stream_new(imp_job *job, imp_stream **ret_stream, sluice_error *err);
sluice_status imp_stream_put(imp_stream *stream, const void *bytes, size_t length, sluice_error *err);
sluice_status imp_streams_flush(imp_job *job, sluice_error *err);
sluice_status imp_streams_flush_all(imp_job *job, sluice_error *err); /* also short logs */
sluice_status imp_stream_extend(imp_flushed added, sluice_error *err);
void imp_streams_close(imp_job *job);

/* ---- fetch.c ---- */

sluice_status imp_expand(imp_job *job, const char *path, pf_path_fn *each, void *context, sluice_error *err);
/* Gives each s3:// input in job->inputs its copy, unless it has one. */
sluice_status imp_fetch_inputs(imp_job *job, sluice_error *err);
/* A host gets only a copy of a pipe, so its path must tell what it was. This returns such a path for a named pipe, and any
 * other as it is. */
const char *imp_mark_pipe(imp_job *job, const char *path);
bool imp_is_pipe(const co_load_input *input);

/* ---- table.c, json.c ---- */

/* A table is opened in three steps. The second is for a `spooled` file, and writes its plain bytes to table->unpacked. A
 * worker may take it if the file is regular. */
sluice_status imp_table_begin(imp_job *job, imp_table *table, const load_input *file, sluice_error *err);
sluice_status imp_table_unpack(imp_job *job, imp_table *table, const load_input *file, sluice_error *err);
sluice_status imp_table_open(imp_job *job, imp_table *table, const load_input *file, sluice_error *err);
void imp_table_close(imp_table *table);
wk_dialect imp_extracted_dialect(const imp_table *table);
/* Lists the columns again, after a change of dialect.no_header or dialect.columns. */
sluice_status imp_table_describe(imp_job *job, imp_table *table, sluice_error *err);
uint32_t imp_column_find(const imp_table *table, const char *name, uint32_t start);
sluice_status imp_column_add(imp_job *job, imp_table *table, wk_name heading, st_type stored, sluice_error *err);

typedef struct imp_scan {
    imp_job *job;
    imp_table *table;
    uint64_t limit;
    sluice_status (*each)(void *context, imp_table *table, sluice_error *err);
    void *context;
    bool with_malformed;        /* otherwise such a row is an error, or skipped under --on-error skip */
    const wk_chunk_view *chunk; /* only the records of this chunk of the table's file; NULL: all */
    bool shows_records;         /* table->record is always as a rejects file shows it */
    uint64_t first_row;         /* the rows before the chunk, from which table->row counts on */
    bool reports_progress;
} imp_scan;
sluice_status imp_scan_run(const imp_scan *scan, sluice_error *err);
sluice_status imp_fail_row(const imp_table *table, sluice_error *err); /* with table->fault */
sluice_status imp_scan_deliver(const imp_scan *scan, const wk_fault *fault, sluice_error *err);
/* Each record after the header row, as the loader reads it, until `each` sets table->stop. */
sluice_status imp_each_record(const imp_scan *scan, const wk_columns *columns, wk_record_fn *each, void *context,
                              sluice_error *err);
sluice_status imp_json_open(imp_table *table, sluice_error *err);
sluice_status imp_json_scan(const imp_scan *scan, sluice_error *err);

/* Of the current row. Sums of such hashes compare sets of rows, in whatever order they are read. */
static inline uint64_t imp_hash_place(const imp_table *table)
{
    return st_mix(((uint64_t)table->number << 40) + table->row) | 1;
}

static inline bool imp_has_value(const imp_table *table, uint32_t column)
{
    return column != IMP_NONE && table->cells[column].kind > WK_CELL_NULL;
}

/* ---- readers.c, table_formats.c ---- */

/* Finds the layout of JSON, and replaces the source of a graph file by its nodes and edges as JSON lines. */
sluice_status imp_convert(imp_job *job, imp_table *table, sluice_error *err);
sluice_status imp_refuse_table_formats(imp_job *job, sluice_error *err); /* among job->inputs */

/* ---- keys.c: numbered sets of keys. The key at hand is job->key. ---- */

/* Appends a member to it, in the canonical text of its type. */
sluice_status imp_key_append(imp_job *job, const wk_cell *cell, st_type type, sluice_error *err);
sluice_status imp_key_set(imp_job *job, const wk_cell *cell, st_type type, sluice_error *err);
const imp_key *imp_key_find(const imp_job *job, uint32_t set);
/* The same in steps, so that the cache misses of many keys overlap. */
imp_key imp_key_digest(const imp_job *job, uint32_t set);
void imp_keys_prefetch(const imp_job *job, const imp_key *keys, size_t count);
const imp_key *imp_key_lookup(const imp_job *job, const imp_key *key);
sluice_status imp_keys_reserve(imp_job *job, uint64_t more, sluice_error *err);
/* *ret_new: its entry, valid until the next call; NULL if the set had the key. */
sluice_status imp_key_add(imp_job *job, uint32_t set, imp_key **ret_new, sluice_error *err);
sluice_status imp_key_get(imp_job *job, uint32_t set, imp_key **ret_entry, sluice_error *err); /* old or new */
sluice_status imp_key_insert(imp_job *job, imp_key key, imp_key **ret_entry,
                             sluice_error *err); /* likewise, by its digest */
sluice_status imp_key_put(imp_job *job, imp_key key, imp_key **ret_entry, bool *ret_is_new, sluice_error *err);
void imp_keys_clear(imp_job *job);
static inline uint64_t imp_set_bit(uint32_t set) /* in a mask, which lets a lookup skip tables */
{
    return UINT64_C(1) << set % 64;
}
static inline uint32_t imp_key_range(const imp_key *key, uint32_t range_count)
{
    return (uint32_t)((key->hash >> 32) * range_count >> 32);
}
/* Gives an entry a text, in place of its `table` and `line`. It stays valid until another is kept. */
sluice_status imp_key_keep_text(imp_job *job, imp_key *entry, wk_name text, sluice_error *err);
const char *imp_key_text(const imp_job *job, const imp_key *entry);
/* Until it is removed, an overlay takes all new and changed entries, and the others are only read. A worker needs one, since it
 * shares large tables with the caller. */
void imp_keys_overlay(imp_job *job, imp_key_overlay *overlay);
void imp_keys_remove_overlay(imp_job *job);
/* Before the overlay's entries become a range of a layer: their texts will lie at this offset of its file. */
void imp_keys_move_texts(imp_job *job, uint32_t layer, uint64_t offset);

/* ---- words.c. `words` are separated by spaces and match in any case. ---- */

bool imp_strip_suffix(char *text, const char *words); /* false if it ends in none of them */
bool imp_has_word(const wk_heading *heading, const char *words);
bool imp_equals(wk_name name, const char *text);
wk_heading imp_heading_of(const imp_table *table, uint32_t column); /* without its envelope */
const char *imp_valid_name(imp_job *job, wk_name text);
/* Names match as in a load: but for case, spaces, "_" and "-". */
bool imp_column_resembles(const imp_table *table, uint32_t column, const char *name);
uint32_t imp_match_column(const imp_table *table, const char *name); /* the exact one, or else the only one; IMP_NONE */
/* The same for two names. If they are equal, as in Person.id,Person.id, they mean the first two such columns. */
void imp_match_endpoints(const imp_table *table, const char *const names[2], uint32_t ret_ends[2]);
bool imp_has_endpoints(const imp_table *table, const char *const names[2]);
const char *imp_file_stem(imp_job *job, const char *path); /* without extensions and part numbers */
wk_heading imp_split_heading(const imp_column *column, const char *text);

/* ---- padding.c ---- */

bool imp_is_padded(const char *text, size_t length); /* with a space or a tab at either end; compare wk_is_padded */
bool imp_has_padded_heading(const imp_table *table);
sluice_status imp_mark_padded_columns(imp_job *job, imp_table *table, sluice_error *err); /* of CSV */
uint32_t imp_find_padded_column(const imp_table *table);                                  /* IMP_NONE */

/* ---- partitions.c ---- */

/* Sets input->remap.partitions from the directories after `named` bytes of its path, or after its mark. */
sluice_status imp_list_partitions(imp_job *job, co_load_input *input, size_t named, sluice_error *err);
/* The other directories of that path, outermost first. Those from the offset *ret_adjacent on lie directly above the file. */
sluice_status imp_list_named_partitions(imp_job *job, const co_load_input *input, const wk_partition **ret_first,
                                        size_t *ret_adjacent, sluice_error *err);
const char *imp_marked_path(imp_job *job, const co_load_input *input); /* gives a host the same partitions */
sluice_status imp_find_partitions(imp_job *job, sluice_error *err);    /* once the tables have their own columns */
/* Gives the rows of an open CSV or JSON table this value, which may be NULL, unless the table has such a column. */
sluice_status imp_add_partition(imp_job *job, imp_table *table, const char *name, const char *value, sluice_error *err);
sluice_status imp_fill_partitions(imp_job *job, imp_table *table, sluice_error *err); /* in the current row */

/* ---- shapes.c ---- */

const char *imp_default_direction(const imp_table *table); /* "true" or "false" in JSON Graph Format; else "" */
void imp_follow_envelope(imp_job *job, imp_table *table);  /* by the current record */
bool imp_lacks_edge_section(const imp_table *table);
bool imp_is_plain_member(imp_job *job, const imp_table *table, uint32_t column); /* of the current record */

#endif

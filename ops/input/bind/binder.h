/*
 * The state of the binder (bind.h) in one process of a load.
 *
 * A *binding* is the work for one base, and an input of the job's tasks. Each process derives the same inputs, pieces and tasks
 * from the survey and that base. What a later phase needs of an earlier one is in files of the attempt, and is read on first use.
 */
#ifndef OPS_INPUT_BIND_BINDER_H
#define OPS_INPUT_BIND_BINDER_H

#include "adapters/load/load_job.h"
#include "ops/input/bind/bind.h"
#include "ops/input/bind/exchange.h"
#include "ops/input/import/survey.h"
#include "platform/number_map.h"
#include "store/element/fit.h"
#include "store/element/identify.h"
#include "store/element/route.h"
#include "store/format/mix.h"
#include "store/labels/declared.h"
#include "store/labels/first_value.h"
#include "store/labels/rule_values.h"
#include "store/labels/source.h"
#include "store/schema/convert.h"
#include "store/schema/extra.h"
#include "store/schema/families.h"
#include "store/schema/grow.h"
#include "store/schema/row_properties.h"
#include "worker/ingest/guard.h"

#define BIND_NO_TYPE UINT16_MAX /* instead of a position in the schema */
#define BIND_NO_RULE 0xFFFFFu   /* likewise; the largest that an entry holds */
static_assert(ST_SCHEMA_TYPES_MAX <= BIND_NO_TYPE, "an entry holds the position of any type");

typedef struct bind_request { /* made by the owner; workers inherit it and only read it */
    load_binder binder;
    imp_job *job;
    const uint32_t *label_columns; /* per table, if an import overwrites the label sets in such a column; else NULL */
} bind_request;

typedef struct bind_texts { /* numbered byte strings, each once. Number 0 is null. Zeroed: only that */
    pf_buffer bytes;
    PF_ARRAY(size_t) ends;
    pf_number_map numbers;
} bind_texts;

/* ---- inputs ---- */

typedef enum bind_role {
    BIND_FROM,
    BIND_TO,
    BIND_ID,
    BIND_LABELS,
    BIND_EXTRA,
    BIND_PROPERTY, /* the roles above are also the fields that the binder adds to each row */
    BIND_PASSED,   /* the loader interprets it */
} bind_role;

typedef struct bind_value {
    st_type type;
    st_datum datum; /* null also if only the loader can parse it */
    bool present;
    bool tagged;  /* it was tagged JSON; with the type json, it must spill */
    bool decoded; /* the cell does not have its text */
    bool kept;    /* it is the stored value */
    bool reread;  /* it is not the first reading of its cell */
} bind_value;

typedef struct bind_text_format { /* how an endpoint or a directory writes dates and numbers */
    wk_spelling spelling;
    st_text_style style; /* only its time zone is set */
    bool has_time;       /* midnight is more likely a timestamp than a date */
} bind_text_format;

typedef struct bind_field { /* a column of an input */
    bind_role role;
    const char *name; /* of the property, which may be an endpoint's; else NULL */
    uint64_t name_hash;
    const char *heading;           /* for the loader */
    wk_heading parts;              /* of the input's heading */
    st_type type;                  /* values are read as this if they can be */
    st_type stored_type;           /* of the label's column or first value; WK_UNTYPED: there is none */
    st_type usual_type;            /* in CSV: of the stored values, if they are all of one kind; else WK_UNTYPED */
    bool exact;                    /* a JSON number or string keeps its kind */
    bool literal;                  /* no JSON string is a date */
    bool loose;                    /* the property can have values of any type */
    bool by_cell;                  /* each CSV cell has its natural type instead of `type` */
    bool has_stored_values;        /* set only for a loose field of CSV without a type in its heading */
    bool is_stated;                /* --type gives its type */
    bool is_respelled;             /* its heading has got a format that was found */
    bool reads_null_words;         /* it is text, in which NULL and \N are null */
    bool reads_quoted_nulls;       /* likewise "" */
    bool is_key;                   /* of a constraint, so a word such as None is text */
    bool needs_binder;             /* the loader alone would read it otherwise */
    bool identifies;               /* it belongs to a unique constraint or a key */
    bool uniform;                  /* all stored values are in columns of the scanned type */
    bool is_new;                   /* no stored relationship of the name has it; set only in a sync or overwrite */
    bool unread;                   /* the survey found its values irrelevant, by the schema at the start of the load */
    bool warned;                   /* in this task */
    bool is_omitted;               /* by the current row of a delete, which then matches any value */
    wk_guard guard;                /* of a guessed number that is not loose */
    const st_column_spec *scanned; /* the property's column in a scan of the label, or NULL */
    const char *member;            /* st_source_member of that */
    const wk_target *options;      /* of its heading; NULL if it has none, or they do not fit `type` */
    const bind_text_format *end_format; /* of an endpoint; NULL: it has the standard one */
    imp_values values;
    bind_value value; /* in the current row */
    st_datum_room room;
} bind_field;

static inline bool bind_has_options(const bind_field *field) /* for its values, such as {format:%d.%m.%Y} */
{
    return field->parts.options.length > 0 && !imp_has_word(&field->parts, "ID");
}

typedef struct bind_end {
    st_source *source; /* NULL: the loader finds this endpoint */
    uint32_t column;   /* the only one that names it; IMP_NONE: several do */
    bool *rules;       /* per rule of the base: its one property names the nodes. NULL: there is no quick search */
    uint8_t *meanings; /* per such rule and form of a cell: is it meant? NULL: the heading names the property */
    bool is_stated;    /* its heading names a label or a property that the declared endpoint does not imply */
    const char *key;   /* the property that a plain heading means; NULL: each value decides (st_name_values) */
} bind_end;

typedef enum bind_identity { /* of a relationship, besides its endpoints */
                             BIND_BY_ENDS,
                             BIND_BY_ID,
                             BIND_BY_RULE,
                             BIND_BY_LOADER /* its type has no `_id`. The stored rows only show what the input's values mean */
} bind_identity;

typedef struct bind_matching { /* one way to group stored relationships */
    bind_identity identity;
    const st_rule *rule;
    uint64_t table; /* the only one that counts; 0: any */
} bind_matching;

/* So many members of an input are examined one by one. A later one is never new, and a warning takes every row to lack it. */
#define BIND_EXAMINED_MEMBERS 64u

typedef struct bind_input {
    imp_table *table;
    const char *name;
    const char *only; /* if not NULL, its rows are those with this text in the table's `label_column` */
    uint32_t label_column;
    uint64_t rows;
    st_source *source;
    const st_type_def *declared; /* the table that its name means, or else its label's declared table; or NULL */
    bind_end ends[2];
    st_policy policy;
    bool edge;
    bool as_stored;   /* it has the layout of its table, so the columns decide the types of its values */
    bool from_scan;   /* it has the hidden columns of a label's scan */
    bool warned;      /* in this task, of such a row that is not stored */
    st_labels labels; /* of each row */
    PF_ARRAY(bind_field) fields;
    uint32_t columns[BIND_PROPERTY]; /* the first with each role; IMP_NONE */
    PF_ARRAY(const st_rule *) rules; /* the constraints that it has the properties of; by bind_rank_of */
    size_t identifying_rules;        /* so many of the first of them may identify a row's node */
    const op_value *identify_by;     /* the properties that the request has chosen for that; NULL: any */
    uint64_t columns_hash;           /* of its source and the names of its properties */
    bind_texts members;              /* the names in its column `_extra`, if its rows are paired by their values */
    uint64_t new_members;            /* bit n - 1: member n is new, as in bind_field.is_new */
    bind_matching matching;
    bool *spread; /* per rule of the base, in a skipping load: no single table enforces it (st_rule_is_spread) */
    st_outsider_rule outsiders;
    st_edge_ids edge_ids;
    uint64_t label_hash; /* of a relationship type */
    size_t label_length;
    bool is_spelled;        /* its dates or fractions have a declared spelling */
    bool starts_name;       /* the input before it has another name */
    bool lists_connections; /* bind_lists_connections */
    bool may_repeat;        /* in an upsert: another input can name the same elements */
} bind_input;

/* Is an object in this field a map, whatever its keys? A json column must load what its scan has written. */
static inline bool bind_holds_maps(const bind_input *input, const bind_field *field)
{
    return field->type == ST_JSON && (!field->loose || (input->as_stored && field->stored_type == ST_JSON));
}

/* Can the loader itself find the stored row with a key? Otherwise that row may lie in another table, or lack the label. */
static inline bool bind_covers_table(const bind_input *input)
{
    return input->declared && input->source->part_count == 1 && input->source->parts[0].whole;
}

/* May some of its rows lack a column that others have? */
static inline bool bind_may_lack_cells(const bind_input *input)
{
    return input->table->json || input->table->dialect.annotated;
}

static inline const wk_partition *bind_directories_of(const bind_input *input) /* those named COLUMN=VALUE above it */
{
    return input->table->given.remap.partitions;
}

typedef struct bind_piece { /* the rows of an input in one chunk */
    uint32_t input, chunk;
    bool has_edges;
    uint64_t first_row, rows; /* rows are numbered through all pieces, nodes first */
    uint64_t first_verdict;
} bind_piece;

typedef struct bind_slice { /* stored rows: all those of some types, or a part of those of one */
    uint32_t first, end;    /* in `listed` */
    uint32_t part, parts;
} bind_slice;

typedef struct bind_listed { /* a type whose stored rows are searched */
    const st_type_def *type;
    PF_ARRAY(bind_matching) matchings; /* of relationships */
} bind_listed;

/* ---- elements ---- */

typedef struct bind_element {
    const st_type_def *type; /* NULL: none, or a relationship whose type is still to be added */
    uint64_t id;             /* its `_id`, or the row id of a node without a key */
    pf_buffer key;           /* instead, the text of a declared key */
    st_element stored;       /* its row in the base, if it was found there */
    uint64_t row;            /* otherwise, of an endpoint: the row of the load that gives it */
} bind_element;

static inline bool bind_has_id(const st_type_def *type)
{
    return type->key_count == 0 || st_has_generated_key(type);
}

/*   | list         | hash of            | kind          | rule | place       | key                                    |
 *   | stored nodes | a unique value     | of the value  | yes  | in the base | id                                     |
 *   | loaded nodes | that, or a key     | of the value  | yes  | the row     | id, or where the task has the key text |
 *   | stored edges | endpoints, and so on | -           | -    | in the base | id                                     |
 *   | claims       | either             | bind_claim    | yes  | the row     | see bind_claim                         |
 *   | corrections  | the row            | bind_fix      | yes  | in the base | id                                     | */
typedef enum bind_list_kind {
    BIND_STORED_NODES,
    BIND_STORED_EDGES,
    BIND_LOADED_NODES,
    BIND_CORRECTIONS,
    BIND_CLAIMS, /* it has no index */
    BIND_LISTS
} bind_list_kind;

typedef enum bind_claim {
    BIND_CLAIMS_VALUE, /* a unique one, in a skipping load. `key` is a hash of the element */
    BIND_CLAIMS_EDGE,  /* a new one. `key` is its id */
    BIND_CLAIMS_THE_ONLY, /* in a sync or overwrite: the stored relationship between its endpoints. `key` hashes its values */
    BIND_CLAIMS_ONE_OF /* likewise, of several */
} bind_claim;

/* The last two kinds have these flags in `rule`. The `key` of a lookalike is its bind_hash_scanned, plus its directories and
 * members. */
enum { BIND_IS_LOOKALIKE = 1, BIND_HAS_NEW_PROPERTY = 2 };

/* The other flags mark the fields that a JSON row lacks, and after those the members that any row lacks. Those that share a flag can
 * only make a warning name too many. */
static inline uint32_t bind_absent_flag(uint32_t column)
{
    return 8u << column % 17;
}

typedef enum bind_fix {
    BIND_FIX_DUPLICATE,
    BIND_FIX_NEW_ID,
    BIND_FIX_STORED_ID,
    BIND_FIX_STORED_VALUES /* as well, since the row only has what a scan writes for them */
} bind_fix;

/* ---- tasks ---- */

typedef struct bind_id_range { /* of `_id`s; empty unless `any` */
    bool any;
    int64_t least, greatest;
} bind_id_range;

typedef struct bind_summary { /* of a task, or of all so far */
    bool names_by_value;      /* an endpoint was sought by something other than its `_id` */
    bool checks_values;       /* a skipping load has sought duplicates */
    bool has_log;             /* of a task: it has logged sought values */
    bind_id_range ids;        /* of the listed nodes, and those that rows give */
    uint64_t listed[BIND_LISTS];
} bind_summary;

typedef struct bind_task {
    uint32_t number; /* the tasks of edges follow those of nodes */
    uint32_t serial; /* among the tasks that this process has run */
    bind_summary summary;
    pf_buffer notes, result;
    bind_file sought, output, keys;
    bind_list lists[BIND_LISTS];
    pf_number_map deleted; /* the groups of parallel relationships that a row has deleted, with its values */
    pf_number_map hashed;  /* of a delete: where a group's entries begin in the next */
    PF_ARRAY(bind_entry)
    by_values;                  /* copies of those, with the hashes of the values that its rows give, in that order */
    int64_t *remaining;         /* per input: the stored rows of its name that a sync has matched */
    bind_texts connections;     /* end_labels.c */
    struct bind_writer *writer; /* bound_rows.c */
    struct bind_claimant *claimant; /* node_claims.c */
    struct bind_seeker *seeker;     /* seek.c */
} bind_task;

typedef struct bind_state {
    const bind_request *request;
    load_job *load;
    imp_job *job; /* this process's own, with copies of the tables */
    co_load_mode mode;

    /* The binding */
    uint32_t number;
    st_snapshot *snapshot; /* NULL: none is open */
    const st_schema *base;
    uint64_t generation;
    st_table_reader **readers; /* per type of the base; opened on first use */
    bind_input *inputs;
    PF_ARRAY(st_source *) sources; /* of the inputs and their endpoints, each once */
    pf_number_map source_numbers;
    uint32_t input_count;
    PF_ARRAY(bind_piece) pieces;
    PF_ARRAY(uint32_t) tasks; /* the first piece of each, and then their count */
    uint32_t node_tasks;
    uint64_t rows[2], first_id; /* of nodes and edges; the `_id` of row 0 */
    uint64_t claim_count;       /* of the rows of nodes (verdicts.h) */
    bool has_shared_labels;     /* a shared type may have nodes of the label sets that an import overwrites */
    bool limits_shares;
    pf_buffer notes; /* of opening the inputs */

    /* Its indexes */
    PF_ARRAY(bind_listed) listed;
    PF_ARRAY(bind_slice) slices;
    bool *sought_rules;        /* per rule of the base: are elements sought by it? */
    bool *indexed_rules;       /* per rule of the base: are nodes sought by it? */
    uint8_t *given_kinds;      /* as in st_name, of the inputs of nodes */
    st_held_kinds *held_kinds; /* as in st_name */
    bool uses_index;           /* for those; otherwise each is found by a probe */
    bool *sought_types; /* per type of the base: does the phase `seek` list its relationships, instead of `list`? */
    uint32_t seek_tasks;
    uint32_t partitions[BIND_LISTS];
    bind_index indexes[BIND_CLAIMS];
    bool has_index[BIND_CLAIMS]; /* it was opened, although it may be empty */
    bind_id_range ids;
    uint8_t *logged[BIND_CLAIMS]; /* per entry of an index of nodes: a log of this process has its hash */
    pf_number_map facts;          /* what this process has found out, by bind_question */
    pf_buffer keys;               /* declared keys of the endpoints that endpoints.c remembers, each after its length */
    pf_map *key_files;            /* per task of nodes; mapped on first use */
    st_pair_index pairs;          /* of verdicts->schema */
    struct bind_pair {            /* the last answer of that */
        const bind_input *input;
        const st_type_def *ends[2], *type;
    } last_pair;
    st_column_builder *id_column;
    uint64_t row_bytes; /* for st_reader_limit_unpacked */
    struct bind_verdicts *verdicts;
    struct bind_leader *leader; /* NULL in other processes */

    /* The current task and row */
    bind_task *task;
    uint32_t task_count;
    pf_buffer *note_sink;
    uint64_t note_key;
    bind_input *input;
    const bind_piece *piece;
    const struct bind_held_row *held; /* window.h; NULL: the row was not in a window */
    uint64_t row;
    bind_element element, ends[2], candidate;
    bool exists;               /* in the base */
    bool is_doomed;            /* the loader will reject the row, so it must not stand in the way of another */
    const char *directory_key; /* the new node's key as its directory spells it, or NULL */
    bool gives_id;             /* the element is new, and its `_id` is the text of the row's cell */
    uint64_t group;            /* in an upsert, the hash that identifies a new relationship; else 0 */
    st_datum labels;           /* the value of the row's `_labels`; null: those of its type */
    pf_buffer extra, value, text, bytes;
    st_converter scratch;
    st_elements found;
    wk_fault fault;
} bind_state;

typedef enum bind_fact {
    BIND_IS_PROVISIONAL,  /* a column */
    BIND_FIRST_VALUE,     /* of a property in a source */
    BIND_IN_SOURCE,       /* rows with some labels */
    BIND_GROUP_EXAMINED,  /* parallel relationships */
    BIND_TABLE_OF_VALUES, /* among those */
    BIND_COVERING_NAME    /* of rows with some labels */
} bind_fact;

/* What the two numbers mean depends on the fact. An address may be one, since facts never leave their process. */
static inline uint64_t bind_question(bind_fact fact, uint64_t a, uint64_t b)
{
    return st_mix(st_mix(st_mix(fact) + a) + b);
}

/* Does the load delete stored rows that its inputs lack? A sync with --where does too. */
static inline bool bind_replaces(const bind_state *binder)
{
    return binder->mode == CO_LOAD_OVERWRITE || binder->mode == CO_LOAD_SYNC;
}

static inline const wk_cell *bind_cell(const bind_input *input, bind_role role) /* NULL without a value */
{
    return imp_has_value(input->table, input->columns[role]) ? &input->table->cells[input->columns[role]] : NULL;
}

static inline uint32_t bind_rule_number(const bind_state *binder, const st_rule *rule)
{
    PF_ASSERT(rule >= binder->base->rules && rule < binder->base->rules + binder->base->rule_count);
    return (uint32_t)(rule - binder->base->rules);
}

/* ---- job.c ---- */

extern const co_input bind_binding_input;
sluice_status bind_state_get(load_job *job, bind_state **ret_binder, sluice_error *err);
void bind_state_free(load_job *job);
/* A copy of the request's table for this process. Its memory is the job's, but for imp_table.text and .shown. */
sluice_status bind_copy_table(bind_state *binder, uint32_t number, imp_table *ret_table, sluice_error *err);
/* Reads one chunk of a table, with its malformed rows if `all`. */
sluice_status bind_scan_chunk(bind_state *binder, imp_table *table, uint32_t chunk, bool all,
                              sluice_status (*each)(void *context, imp_table *table, sluice_error *err), void *context,
                              sluice_error *err);
sluice_status bind_reader_get(bind_state *binder, uint32_t type, st_table_reader **ret_reader, sluice_error *err);
/* A schema as an item of a result, which is empty if it equals that of the base. Then *ret_schema is NULL. */
sluice_status bind_put_schema(const bind_state *binder, const st_schema *schema, pf_buffer *result, sluice_error *err);
sluice_status bind_take_schema(co_result *result, st_schema **ret_schema, sluice_error *err);
/* A warning. Of those about one subject, the load reports the first in order of the input. */
#define BIND_WARN(binder, code, subject, ...)                                                                          \
    ((binder)->note_key = (subject), op_warn((binder)->job->call, code, __VA_ARGS__), (void)((binder)->note_key = 0))
/* Inputs with one name share their subjects. `property` may be NULL. */
uint64_t bind_subject(const bind_input *input, const char *topic, const char *property);

/* ---- tasks.c ---- */

typedef sluice_status bind_work_fn(bind_state *binder, sluice_error *err);
/* The body of a phase's task. A fault of the input becomes part of the result, so that the leader meets faults in order. */
sluice_status bind_task_run(load_job *job, co_task *task, uint32_t number, bind_work_fn *work, sluice_error *err);
/* Takes the head of such a result, up to what `work` put. It returns the task's fault. The last three may be NULL. */
sluice_status bind_result_take(co_result *result, bind_summary *ret_summary, co_result *ret_notes,
                               co_result *ret_remaining, sluice_error *err);
bool bind_blames_input(sluice_status status);
bind_exchange bind_lists_of(const bind_state *binder, bind_list_kind kind);
const bind_piece *bind_piece_of(const bind_state *binder, uint64_t row);
/* Notes that the binding depends on which element has this hash (changes.c). */
sluice_status bind_log_sought(bind_state *binder, uint64_t hash, sluice_error *err);
const char *bind_log_kind(const co_task_phase *phase, char ret_kind[WK_SPOOL_NAME / 2]); /* of that file */
void bind_note_id(bind_id_range *range, int64_t id);
/* The leader, after the phase that wrote the lists. Other processes then open it on first use. */
sluice_status bind_index_build(bind_state *binder, bind_list_kind kind, const bind_summary *total, sluice_error *err);
sluice_status bind_index_get(bind_state *binder, bind_list_kind kind, sluice_error *err);
extern const co_task_phase bind_index_phases[BIND_CLAIMS];

/* Fails the current row, which --on-error skip then rejects. `hint` may be NULL. */
sluice_status bind_refuse(bind_state *binder, sluice_status code, const char *hint, sluice_error *err, const char *fmt,
                          ...) PF_PRINTF(5, 6);
#define BIND_REFUSE(binder, code, hint, ...) bind_refuse(binder, code, hint, err, __VA_ARGS__)
sluice_status bind_refuse_missing(bind_state *binder, sluice_error *err);
sluice_status bind_refuse_taken(bind_state *binder, sluice_error *err);

/* ---- texts.c ---- */

sluice_status bind_texts_add(bind_texts *texts, st_datum text, uint32_t *ret_number, sluice_error *err);
uint32_t bind_texts_find(const bind_texts *texts, st_datum text);  /* 0 unless it was added */
st_datum bind_texts_get(const bind_texts *texts, uint32_t number); /* null for 0; valid until the next one is added */
sluice_status bind_texts_put(const bind_texts *texts, pf_buffer *result, sluice_error *err);
sluice_status bind_texts_take(co_result *result, bind_texts *texts,
                              sluice_error *err); /* into a zeroed one, to be read */
void bind_texts_free(bind_texts *texts);

/* ---- names.c ---- */

bool bind_is_plain_load(const imp_job *job); /* neither an import nor --evolve */
/* Does the job import a relationship type that an earlier import has divided among tables, one for each pair of node types? It
 * divides the rows in the same way, and so reaches only those tables. */
bool bind_is_divided(const imp_job *job, const st_source *label);
/* Refuses type:NAME, and --tables in a load that deletes rows, if the name's source is a label. `source` may be NULL. */
sluice_status bind_check_table(const imp_job *job, const char *name, const st_source *source, sluice_error *err);
/* As st_source_find, for a name that was given to this job. */
sluice_status bind_find_source(const imp_job *job, const st_schema *schema, const char *name, st_wanted wanted,
                               st_source **ret_source, sluice_error *err);
/* Would the load give the same rows if it took the label's declared table for the label? An import also asks for that if the label
 * has other tables, but those are empty or have inputs of their own. */
sluice_status bind_equals_table(const imp_job *job, st_snapshot *snapshot, const char *name, bool *ret_equals,
                                sluice_error *err);
/* bind_check_names for a later base of a load that is bound. */
sluice_status bind_check_covered(const imp_job *job, st_snapshot *base, bind_need need, sluice_error *err);

/* ---- plain.c ---- */

/* Does the survey show that the loader would store the same rows as the binder, if it took this input as it is? */
sluice_status bind_is_plain(bind_state *binder, const bind_input *input, bool *ret_plain, sluice_error *err);
/* Does each label among the names equal its table in this base? That is the other condition for the loader's route. */
sluice_status bind_labels_equal_tables(const bind_state *binder, st_snapshot *base, bool *ret_equal, sluice_error *err);

/* ---- survey.c ---- */

extern const co_task_phase bind_survey_phase;
bool bind_names_end(const wk_heading *heading, bind_role end, bool by_synonym);
/* Sets columns[BIND_FROM] and columns[BIND_TO], or IMP_NONE. True if the table has both. */
bool bind_find_ends(const imp_table *table, uint32_t columns[2]);
/* Lists binder->inputs with their fields, and binder->pieces in the order of the inputs. */
sluice_status bind_read_survey(bind_state *binder, sluice_error *err);

/* ---- inputs.c ---- */

sluice_status bind_open_inputs(bind_state *binder, sluice_error *err); /* after bind_read_survey; divides the tasks */
void bind_close_inputs(bind_state *binder);
/* 0 for a key, else 1 or its place in --identify-by, plus 1. IMP_NONE if the input lacks a column. */
uint32_t bind_rank_of(const bind_input *input, const st_rule *rule);

/* ---- fields.c ---- */

sluice_status bind_open_fields(bind_state *binder, sluice_error *err); /* of the current input */
sluice_status bind_is_provisional(bind_state *binder, const bind_input *input, const st_type_def *type, int at,
                                  bool *ret_is, sluice_error *err);
/* Is the input the CSV of a scan, which shows this property as text? It does so too if the property has no values. */
bool bind_is_scanned_text(const bind_input *input, const bind_field *field);
uint32_t bind_find_field(const bind_input *input, const char *property); /* IMP_NONE */
/* Among all stored rows of the current input's name. */
sluice_status bind_find_any_value(bind_state *binder, const char *name, st_first_value *ret_first, sluice_error *err);
bool bind_names_extra(wk_name column);
bool bind_options_fit(const bind_field *field,
                      st_type type); /* does the loader accept its heading for such a column? */

/* ---- values.c ---- */

/* As the loader requires of the input's format. */
bool bind_kind_fits(const imp_table *table, uint32_t column, st_type type);
void bind_read_value(const bind_state *binder, uint32_t column);
/* All properties of the current row, or only those that identify it. */
sluice_status bind_read_values(bind_state *binder, bool identifying, sluice_error *err);
bool bind_is_same_kind(st_type a, st_type b); /* numbers are one, and so are times. `a` may be WK_UNTYPED */
static inline bool bind_has_usual_kind(const bind_field *field) /* which needs no bind_check_kind */
{
    const st_type type = field->value.type;
    return type == field->type && (type == field->usual_type || (type != ST_STRING && field->usual_type == WK_UNTYPED));
}
sluice_status bind_check_kind(bind_state *binder, uint32_t column,
                              sluice_error *err); /* of a value that will be stored */
/* Reads a CSV field as a string if it was read as something else, and the reverse. False if it cannot be both. */
bool bind_reread_value(const bind_state *binder, uint32_t column);

/* ---- column_formats.c. These take a column of the current input. ---- */

sluice_status bind_take_stated_type(bind_state *binder, uint32_t column,
                                    sluice_error *err);                     /* the first; sets is_key */
sluice_status bind_check_type_items(bind_state *binder, sluice_error *err); /* once all inputs are open */
/* Does the column get the type of the stored values, since its own is of another kind? */
bool bind_keeps_usual_type(const bind_field *field);
/* The column's own type, or int64 if it has only whole floats for stored integers. Frames make those of integers with nulls. */
st_type bind_prefer_integers(const bind_field *field, st_type own);
sluice_status bind_find_spelling(bind_state *binder, uint32_t column, sluice_error *err);
void bind_apply_guess(const bind_state *binder, uint32_t column);                        /* once it has a type */
sluice_status bind_guard_number(bind_state *binder, uint32_t column, sluice_error *err); /* may refuse the row */
st_guess bind_make_guess(const bind_input *input, const bind_field *field,
                         st_type column); /* for a column that it adds */
/* Tells the loader which properties the input gives, and how it writes their floats. */
sluice_status bind_list_columns(const bind_state *binder, const bind_input *input, pf_arena *arena,
                                co_load_input *route, sluice_error *err);
sluice_status bind_doubt_values(const bind_state *binder, sluice_error *err); /* of all columns */

/* ---- stored_values.c ---- */

static inline bool bind_keeps_stored(const bind_state *binder, const bind_input *input)
{
    return !input->source->type && !input->only && binder->mode != CO_LOAD_INSERT && binder->mode != CO_LOAD_DELETE;
}
sluice_status bind_find_scanned(const bind_input *input, bind_field *field, const char *name, sluice_error *err);
/* Replaces the cells that repeat what a scan writes for the element's values by those values. The element may be none. */
sluice_status bind_keep_stored(bind_state *binder, st_element element, sluice_error *err);
/* The same for parallel relationships, any of which the row may repeat. If it repeats all values of one, *ret_hash is that of
 * bind_hash_scanned, and else 0. */
sluice_status bind_keep_among(bind_state *binder, bind_entries group, uint64_t *ret_hash, sluice_error *err);
sluice_status bind_hash_scanned(bind_state *binder, st_element element, uint64_t *ret_hash, sluice_error *err);
/* Gives the row the stored unique value that a scan writes as its cells, if there is one. */
sluice_status bind_keep_unique(bind_state *binder, const st_rule *rule, bool *ret_kept, sluice_error *err);

/* ---- stored_index.c ---- */

extern const co_task_phase bind_list_phase;
sluice_status bind_plan_indexes(bind_state *binder, sluice_error *err); /* sets `listed` and the members after it */
bind_entry bind_value_entry(const st_rule *rule, st_datum value);
/* The entry of a relationship's group. `label` is a hash, and `value` the bytes of its `_id` or unique value. */
sluice_status bind_group_entry(bind_state *binder, const bind_matching *matching, uint64_t label,
                               const bind_element ends[2], st_datum value, bind_entry *ret_entry, sluice_error *err);
/* The same without a value, if both endpoints have ids. */
bind_entry bind_ends_entry(const bind_matching *matching, uint64_t label, const uint64_t tables[2],
                           const uint64_t ids[2]);
typedef sluice_status bind_entry_fn(void *context, bind_entry entry, sluice_error *err);
/* Calls `each` with the entries of the stored relationships among `places`, once for each way to group them. */
sluice_status bind_list_edges(bind_state *binder, const bind_listed *listed, st_table_reader *reader,
                              const st_row_set *places, bind_entry_fn *each, void *context, sluice_error *err);
sluice_status bind_pair_hash(bind_state *binder, const bind_element ends[2], uint64_t *ret_hash, sluice_error *err);
/* Adds those entries to the task's list, for the relationships whose endpoints have one of these hashes. It reads single rows. */
sluice_status bind_list_between(bind_state *binder, const bind_listed *listed, const st_row_set *places,
                                const pf_number_map *pairs, sluice_error *err);
/* Has a sync's filter other premises (load_sync.h) in a later base, which has the same schema? */
sluice_status bind_compare_filters(const bind_state *binder, const st_type_def *edge, st_snapshot *later,
                                   bool *ret_differ, sluice_error *err);

/* ---- search.c ---- */

typedef struct bind_search {
    bind_state *binder;
    st_source *among; /* NULL: any */
    bind_element *result;
    bool among_loaded; /* also among the nodes of this load */
    bool by_value, ambiguous;
    uint64_t matches;     /* so far; one element can match several times */
    const char *doubt[2]; /* as in st_name */
} bind_search;

sluice_status bind_set_text(pf_buffer *buffer, const void *text, size_t length, sluice_error *err);
sluice_status bind_has_row(bind_state *binder, st_source *source, st_element row, bool *ret_has, sluice_error *err);
sluice_status bind_stored_row(bind_state *binder, const bind_entry *entry, st_element *ret_row, sluice_error *err);
sluice_status bind_read_element(bind_state *binder, st_element row, bind_element *element, sluice_error *err);
sluice_status bind_read_id(st_element row, uint64_t *ret_id, sluice_error *err); /* if bind_has_id */
bool bind_is_same(const bind_element *a, const bind_element *b);
bool bind_may_be_id(const bind_state *binder, int64_t id);
/* These find no row in a type that the base lacks. */
sluice_status bind_find_id(bind_state *binder, const st_type_def *type, int64_t id, st_element *ret_row,
                           sluice_error *err);
sluice_status bind_find_key(bind_state *binder, const st_type_def *type, st_datum text, st_element *ret_row,
                            sluice_error *err);
/* Sets `key` to the standard text of a key of one property that the input spells as `text`. An invalid one is left as it is. */
sluice_status bind_respell_key(bind_state *binder, const bind_text_format *format, const st_type_def *type,
                               st_datum text, pf_buffer *key, bool *ret_valid, sluice_error *err);
sluice_status bind_search_id(bind_search *search, int64_t id, sluice_error *err);
sluice_status bind_search_key(bind_search *search, const st_type_def *type, st_datum text, sluice_error *err);
sluice_status bind_search_value(void *search, const st_rule *rule, st_datum value, bool *found, sluice_error *err);
bind_entry bind_id_entry(int64_t id);
bind_entry bind_key_entry(st_datum text);
/* The row's value for a rule, in binder->value. It is empty if the row lacks a property. */
sluice_status bind_read_unique(bind_state *binder, const st_rule *rule, sluice_error *err);
/* The text 7 stands for a number or a string. A bit of `choice` gives a property its second reading. False if it has none. */
bool bind_choose_reading(bind_state *binder, const st_rule *rule, uint32_t choice);
typedef sluice_status bind_reading_fn(void *context, const st_rule *rule, uint32_t choice, bool *ret_found,
                                      sluice_error *err);
/* Calls `has` with each reading in binder->value. The row keeps the one that finds an element, or else the first. */
sluice_status bind_try_readings(bind_state *binder, const st_rule *rule, bind_reading_fn *has, void *context,
                                sluice_error *err);

/* ---- endpoints.c ---- */

/* A process logs a name only when it first seeks it. So it must forget them all if a log is discarded. */
void bind_forget_searches(bind_state *binder);
sluice_status bind_open_end(bind_state *binder, bind_role end, sluice_error *err); /* once the fields are open */
/* Sets binder->ends[end], or refuses the row. */
sluice_status bind_find_end(bind_state *binder, bind_role end, sluice_error *err);

/* ---- end_labels.c ---- */

/* Does the input replace relationships by a bare name, and so must not delete those between other labels than it connects? */
bool bind_spares_other_ends(const bind_state *binder, const bind_input *input);
bool bind_lists_connections(const bind_state *binder,
                            const bind_input *input);                      /* and do shared types hide those labels? */
sluice_status bind_note_connection(bind_state *binder, sluice_error *err); /* of binder->ends, in such an input */

/* ---- nodes.c, seek.c, edges.c, pairs.c ---- */

extern const co_task_phase bind_identify_phase, bind_nodes_phase, bind_seek_phase, bind_edges_phase, bind_pair_phase;
/* The text of a declared key with these properties, in binder->element.key. It is empty if the row lacks one. */
sluice_status bind_make_key(bind_state *binder, const char *const *properties, uint32_t count, sluice_error *err);
/* In a skipping load: refuses the row if another stored element has one of its unique values. */
sluice_status bind_refuse_stored_duplicate(bind_state *binder, sluice_error *err);
/* Then: claims its value against other rows. binder->value has it, or is empty if there is nothing to claim. */
sluice_status bind_claim_value(bind_state *binder, const st_rule *rule, sluice_error *err);
sluice_status bind_check_edge_type(const bind_state *binder, const bind_input *input, const st_type_def *type,
                                   sluice_error *err);
uint64_t bind_new_edge_id(const bind_state *binder, const bind_input *input, uint64_t row, bool has_value);
/* For one of several between its endpoints, in a sync or an overwrite. */
uint64_t bind_parallel_edge_id(const bind_state *binder, const bind_input *input, uint64_t row);
#define BIND_PAIRED UINT64_C(0x9E3779B97F4A7C15) /* added to the logged hash of a group that was paired by its values */

/* ---- row_hash.c ---- */

typedef struct bind_row_hash {
    uint64_t all;
    uint64_t indirect; /* the part of that sum for properties without a field: directories, and members of `_extra` */
    uint32_t flags;    /* for its claim: BIND_HAS_NEW_PROPERTY, and the absent flags */
    bool has_spilled_field; /* a member gives the value of an empty field */
} bind_row_hash;

/* Hashes of the properties that the current input gives, for telling parallel relationships apart. `type` has their defaults. */
sluice_status bind_hash_row(bind_state *binder, const st_type_def *type, bind_row_hash *ret_hash, sluice_error *err);
typedef enum bind_hashed { BIND_HASH_GIVEN, BIND_HASH_INDIRECT, BIND_HASH_EVERY_PROPERTY } bind_hashed;
sluice_status bind_hash_stored(bind_state *binder, st_element row, bind_hashed which, uint64_t *ret_hash,
                               sluice_error *err);
uint32_t bind_count_hashed(const bind_input *input); /* the number of the given properties */
/* Adds the number of those that a stored relationship has. */
sluice_status bind_count_given(bind_state *binder, st_element row, uint32_t *count, sluice_error *err);
/* May a row of the input, whose claim has these flags, give no value for this stored property? */
bool bind_row_lacks(const bind_input *input, uint32_t flags, const st_named *property);
/* Does any row of the input have the property? Then one that lacks it has null. */
bool bind_has_name(const bind_input *input, const st_named *property);
/* A cell of `_extra`, which may be NULL. An invalid one has no members; bind_put_row refuses it. The caller frees the tree. */
sluice_status bind_parse_members(const wk_cell *cell, st_extra *ret_members, sluice_error *err);
/* The default of a property. Its datum is null if there is none, and may point to `room`. */
st_typed bind_find_default(const st_type_def *type, const char *name, float *room);

/* ---- shares.c ---- */

/* A stored element remains under a sync: counts it for each input whose name covers it. */
sluice_status bind_count_remaining(bind_state *binder, int change, sluice_error *err);

#endif

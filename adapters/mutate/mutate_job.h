/*
 * The inside of mutations: a model of the objects that records name, in memory, on top of one pinned base.
 *
 *   mutate_bind.h    the source of JSON records, and their binding to tables and keys
 *   mutate_typed.c   the source of typed records
 *   mutate_spool.h   typed records in a file, for large statements
 *   mutate_model.c   types, keys, objects: found in the base, or new
 *   mutate_value.c   faults, and the values of objects
 *   mutate_apply.c   what a record does
 *   mutate_edges.c   ends, edges of deleted nodes, cardinality
 *   mutate_check.c   the rules, on the net effect
 *   mutate_reads.c   what the commit read and what it changed, for arbitration
 *   mutate_stage.c   its edits: attached to the record, or staged
 *   mutate.c         the plan as a whole, and the job
 *
 * A small mutation has one model. A large one has a model for each batch of its records (mutate_bulk.h), which then
 * leaves every rule that involves a second row to joins on the staged rows.
 *
 * A plan makes its models anew from the records, so nothing of an earlier base is left in them.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_JOB_H
#define ADAPTERS_MUTATE_MUTATE_JOB_H

#include "adapters/common/commit.h"
#include "adapters/mutate/mutate_typed.h"
#include "platform/array.h"
#include "store/format/tree.h"
#include "store/fragment/key.h"
#include "store/fragment/row_block.h"
#include "store/read/row_cursor.h"
#include "store/state/layout.h"
#include "worker/ingest/check.h"
#include "worker/sink/spool.h"

typedef struct mut_job mut_job;
typedef struct mut_record mut_record;
typedef struct mut_type mut_type;
typedef struct mut_object mut_object;

#define MUT_RECORD_VALUES 65536u
#define MUT_NOT_JOINED    (ST_NOWHERE - 1)

typedef struct mut_line {
    uint32_t offset, length, number; /* a typed record has only a length: of its values */
    /* Of a large mutation: */
    uint32_t next;  /* the batch's next record; 0: none */
    uint64_t place; /* of the only row of the base with the hash of its key; ST_NOWHERE; else MUT_NOT_JOINED */
} mut_line;

/* A form of records. Each function is for job->record. */
typedef struct mut_source {
    /* Fills in all but the record's values and sets its type up, or notes a fault. Its keys may be in `room`. */
    sluice_status (*read_identity)(mut_job *job, mut_record *ret_record, st_datum room[ST_KEY_LEAVES_MAX],
                                   sluice_error *err);
    /* Adds `set` and `condition`, which last until the next call. NULL if the source has none. */
    sluice_status (*read_values)(mut_job *job, mut_record *record, sluice_error *err);
    /* Appends each value that the record sets to its pool, and calls mut_assign. */
    sluice_status (*set)(mut_job *job, const mut_record *record, mut_object *object, sluice_error *err);
} mut_source;

typedef struct mut_text { /* the records of a mutation */
    const mut_source *source;
    const mut_typed *typed;        /* instead of `bytes` */
    const struct mut_spool *spool; /* instead of `bytes`, `lines` and `count` */
    const char *bytes;
    size_t length;
    const struct mut_bound *bound; /* of `bytes`, during a plan */
    mut_line *lines;               /* of each record, from 1 */
    uint32_t count;
} mut_text;

static inline bool mut_is_typed(const mut_text *text)
{
    return text->typed || text->spool;
}

/* The records that detached nodes of one type, in a large mutation. */
typedef struct mut_detachments {
    pf_buffer keys;    /* a mut_detachment for each */
    pf_buffer entries; /* st_run_entry, sorted: the key's hash; the record << 32 | the offset in `keys` */
} mut_detachments;

typedef struct mut_detachment { /* followed by the key's canonical bytes, so it is not aligned */
    uint64_t hash;
    uint32_t record, length;
} mut_detachment;

struct mut_record {
    mut_op op;
    uint32_t number; /* from 1 */
    mut_type *type;
    bool detach, absent, present;
    uint64_t new_id;                /* the row id of an insert without a key; 0: the commit assigns it */
    const st_datum *key, *ends[2];  /* as in mut_typed */
    const st_node *set, *condition; /* of a line of JSON; condition: "if" or "equals" */
};

struct mut_object {
    mut_type *type;
    bool named;                                 /* stands in the type's table, by its key */
    uint64_t key;                               /* row of the type's keys; named ones */
    uint64_t hash;                              /* of the key, or of the row id */
    bool existed, exists;                       /* in the base; after the records so far */
    bool replaced;                              /* was deleted in between */
    bool changed;                               /* net: existed, exists, and some value differs */
    uint64_t row_id, place;                     /* in the base; a new row may have its record's `new_id` */
    uint64_t *base;                             /* per column: row of the type's pool; NULL when it did not exist */
    uint64_t *values;                           /* the same, as they are now; NULL: never had any */
    uint32_t *records;                          /* per column: the record that set it; 0: none */
    uint32_t record;                            /* that inserted or deleted it last */
    bool reads_absent, reads_row, reads_object; /* for the read set; `reads_property`: per column */
    bool reads_edges;                           /* of a node: all that hang on it were looked for */
    bool *reads_property;
    uint32_t seen; /* of an edge in a batch: detachments up to this record are applied */
    /* Not in a batch: */
    mut_object *ends[2];         /* of an edge that was inserted here */
    bool is_assumed;             /* of such an end: it is missing from an empty snapshot, and is read as present */
    mut_object *edges, *next[2]; /* of a node: edges inserted here; of such an edge: the next one of each end */
    uint64_t count;              /* of a node: edges in one direction, while cardinality is checked */
    uint32_t stamp;              /* which check `count` belongs to */
};

struct mut_type {
    const st_type_def *def;
    st_column_spec *specs;
    uint32_t count, ends;     /* columns; 2 for edges */
    st_column_builder **pool; /* values of all objects, per column */
    wk_check *checks;         /* per column */
    uint32_t key_columns[ST_RUN_COLUMNS_MAX];
    uint32_t key_count;        /* 0: keyed by row id */
    st_column_spec *key_specs; /* of the members: the columns', or one row id */
    st_column_builder **keys;  /* the keys of objects and of what is sought, in step */
    uint32_t key_members;      /* key_count, or 1 */
    st_column_builder **rows;  /* of new fragments: per column, then _row_id and _commit; each made on demand */
    st_column *row_views;      /* of those */
    st_block_schema blocks;    /* their specs */
    bool ready;                /* all of these are set up */
    struct mut_slot *slots;    /* by key */
    mut_object **objects;      /* all, in the order in which they were met */
    uint32_t slot_count, object_room;
    /* The members above outlast a small plan. */
    uint32_t named_count, object_count;
    st_table_reader *reader;
    bool probed; /* the base was asked about it */
};

struct mut_job {
    /* the same for all plans */
    st_graph *graph;
    const mut_text *text;
    st_watch watch, worker_watch; /* the second as for mut_plan_spooled */
    uint64_t id_base;             /* of generated keys: a hash of the operation id */
    /* of one plan */
    co_write *write;
    const st_schema *schema;
    struct mut_model *model; /* owns `types` */
    mut_type *types;
    struct mut_chunk *chunks; /* hold the objects; the newest first */
    uint32_t type_count;
    uint32_t record;          /* at hand */
    const mut_typed *spooled; /* that record, if it comes from a spool */
    pf_arena scratch;         /* for the record at hand */
    uint32_t stamp;
    wk_fault fault; /* the least so far */
    bool fault_is_newest;
    uint64_t inserted, updated, deleted, skipped;
    uint32_t met;    /* edges of the base that were found at deleted nodes */
    uint64_t staged; /* numbers of staged names used */
    /* Of a batch: */
    const mut_detachments *detachments; /* per type; NULL: this is no batch */
    pf_buffer detached;                 /* its own, as in mut_detachments.keys */
    const st_row_set *spool_deletes;    /* the places of its type's rows that the spool deletes; NULL: none */
    st_watch task_watch;
};

/* Notes a fault of a record; the least by record is kept. */
void mut_fault(mut_job *job, uint32_t record, sluice_status code, const char *fmt, ...) PF_PRINTF(4, 5);
void mut_hint(mut_job *job, const char *fmt, ...) PF_PRINTF(2, 3); /* of the fault noted last */
/* Extends the hint for a missing key, if another unique property of the type could hold that value. */
void mut_hint_at_unique(mut_job *job, const st_type_def *type, const char *key);
#define MUT_ASSERTION_HINT "read the row and decide again; the same mutation fails as long as the row stays as it is"
static inline bool mut_failed(const mut_job *job)
{
    return job->fault.present;
}

/* The `_id` for the record at hand. Like any key it is checked, so a collision would be a KEY_CONFLICT. */
static inline int64_t mut_generated_id(const mut_job *job)
{
    return (int64_t)((job->id_base + job->record) & INT64_MAX);
}

#define MUT_MET_MAX 4096u
/* The model has stopped looking for edges, and the mutation must be planned in batches. */
static inline bool mut_is_outgrown(const mut_job *job)
{
    return job->met > MUT_MET_MAX;
}

/* ---- mutate.c, mutate_apply.c ---- */

/* Plans job->text. Its least fault becomes the error, as one of the file `name` (NULL: of none). Call mut_model_free
 * afterwards. */
sluice_status mut_plan_records(mut_job *job, co_write *write, const co_caller *pool, const char *name,
                               sluice_error *err);
bool mut_needs_edits(const mut_job *job); /* a dry run makes them only if rules are checked on them */
sluice_status mut_apply(mut_job *job, uint32_t record, sluice_error *err);

/* ---- mutate_json.c ---- */

/* Do the properties of the object (as it is now) have these values? A fault where a name or value is none. */
sluice_status mut_condition(mut_job *job, mut_object *object, const st_node *members, bool *ret_holds,
                            sluice_error *err);

/* After a record has set properties: each has one value, in its column or spilled. */
sluice_status mut_settle_extra(mut_job *job, const mut_record *record, mut_object *object, sluice_error *err);

/* ---- mutate_value.c ---- */

/* Notes a fault if the builder's last value cannot be the key member `name`. */
void mut_check_key(mut_job *job, const char *name, const st_column_builder *builder);
/* Gives a property the last value of its pool. Key properties must stay what they are. */
void mut_assign(mut_job *job, mut_object *object, uint32_t property);
/* Gives every column that has no value its default, or null. */
sluice_status mut_fill(mut_job *job, mut_object *object, sluice_error *err);
bool mut_same(const mut_type *type, uint32_t column, uint64_t a, uint64_t b); /* rows of the pool */
/* Is the value to store another than the base's? Unlike for mut_same, -0.0 is not 0.0. */
bool mut_differs(const mut_object *object, uint32_t column);
bool mut_is_null(const mut_type *type, uint32_t column, uint64_t row);
/* A key for messages: its values, as JSON. */
#define MUT_KEY_ROOM 160
void mut_format_key(const st_column *const *members, uint32_t count, uint64_t row, char ret_text[MUT_KEY_ROOM]);
void mut_key_text(const mut_object *object, char ret_text[MUT_KEY_ROOM]);

/* ---- mutate_model.c ---- */

#define MUT_NO_VALUE UINT64_MAX
/* `lasting`, if not NULL, is the job's schema. Then freeing leaves the types of a small plan with the handle, since setting
 * them up (patterns above all) costs more than a row does. */
sluice_status mut_model_make(mut_job *job, st_schema *lasting, sluice_error *err);
void mut_model_free(mut_job *job);
static inline bool mut_builder_is_small(const st_column_builder *builder) /* enough to keep */
{
    return builder->capacity <= 64 && builder->data_capacity <= 16384;
}
/* Sets a type up, once. */
sluice_status mut_type_need(mut_job *job, mut_type *type, sluice_error *err);
/* Advances *type, which starts as NULL, to the next one that this plan has needed. The others have no objects. */
bool mut_next_used(const mut_job *job, mut_type **type);
static inline mut_type *mut_type_at(const mut_job *job, uint64_t table)
{
    return &job->types[st_schema_find_table(job->schema, table) - job->schema->types];
}
sluice_status mut_reader(mut_job *job, mut_type *type, st_table_reader **ret_reader, sluice_error *err);
/* Appends an endpoint of the record's edge to a builder of that column, unless it is a fault. */
sluice_status mut_add_end(mut_job *job, const mut_record *record, uint32_t end, st_column_builder *builder,
                          sluice_error *err);
/* The hash of the key that a record names, unless that is a fault. */
sluice_status mut_hash_key(mut_job *job, const mut_record *record, uint64_t *ret_hash, sluice_error *err);
/* The object that a record names; one that is nowhere is made, not existing. */
sluice_status mut_find(mut_job *job, const mut_record *record, mut_object **ret_object, sluice_error *err);
/* One without a key, to be inserted. */
sluice_status mut_new(mut_job *job, mut_type *type, mut_object **ret_object, sluice_error *err);
/* The object behind a row of the base. */
sluice_status mut_of_row(mut_job *job, mut_type *type, uint32_t fragment, uint64_t position, mut_object **ret_object,
                         sluice_error *err);
/* The node that row `row` of an end's column names. */
sluice_status mut_of_end(mut_job *job, mut_type *node, const st_column *column, uint64_t row, mut_object **ret_object,
                         sluice_error *err);
/* The node's key as an end's column has it: row object->key of it. `members` is room for what it points to. */
void mut_end_view(const mut_type *node, st_column *members, st_column *ret_column);
void mut_key_views(const mut_type *type, st_column *storage, const st_column **ret_key);

/* ---- mutate_edges.c, mutate_check.c ---- */

static inline mut_type *mut_end_type(const mut_job *job, const mut_type *edge, uint32_t end)
{
    return &job->types[end == 0 ? edge->def->from : edge->def->to];
}
/* An edge that is being inserted: finds its ends and joins them. */
sluice_status mut_join_ends(mut_job *job, mut_object *edge, sluice_error *err);
/* Deletes the edges of a node; a batch only notes that. */
sluice_status mut_detach(mut_job *job, mut_object *node, sluice_error *err);
/* In a batch: deletes the edge if one of its nodes was detached since it was last seen, and before `record`. */
void mut_catch_up(mut_job *job, mut_object *edge, uint32_t record);
sluice_status mut_check_ends(mut_job *job, sluice_error *err);
/* Notes a fault of the record if that row of the column's pool is not a valid value. */
sluice_status mut_check_value(mut_job *job, const mut_type *type, uint32_t column, uint64_t row, uint32_t record,
                              sluice_error *err);
/* Counts the net effect, and checks the rules; a batch, those of single rows. */
sluice_status mut_check(mut_job *job, sluice_error *err);

/* The faults of rules on several rows. `other`: the record with the same tuple; 0: a row of the base has it. */
void mut_fault_key(mut_job *job, uint32_t record, const mut_type *type, const char *key);
void mut_fault_endpoint(mut_job *job, uint32_t record, const mut_type *edge, uint32_t end, const char *key);
void mut_fault_cardinality(mut_job *job, uint32_t record, const mut_type *edge, uint32_t end, const char *key);
void mut_fault_attached(mut_job *job, uint32_t record, const mut_type *node, const char *key, const mut_type *edge);
void mut_fault_unique(mut_job *job, uint32_t record, const mut_type *type, const st_unique *unique, const char *value,
                      uint32_t other);

/* The last record that set a member of the tuple; 0 if the object keeps the tuple that it has in the base. */
uint32_t mut_tuple_record(const mut_object *object, const st_unique *unique);
typedef PF_ARRAY(uint64_t) mut_hashes;
/* Appends the hashes of tuples without nulls that objects have come to hold, or (`freed`) have given up. */
sluice_status mut_tuple_hashes(mut_job *job, mut_type *type, const st_unique *unique, bool freed, mut_hashes *hashes,
                               sluice_error *err);

/* ---- mutate_reads.c, mutate_stage.c ---- */

sluice_status mut_add_sets(mut_job *job, sluice_error *err);
sluice_status mut_add_gates(mut_job *job, sluice_error *err);
sluice_status mut_add_edits(mut_job *job, sluice_error *err);
/* Stages the new and the changed rows of a batch as the adds of `edit`, and the files of mut_order_name. */
sluice_status mut_stage_batch(mut_job *job, mut_type *type, st_edit *edit, sluice_error *err);
/* The spool file that has a record for each row of a staged fragment: the one that set a unique tuple, or inserted the
 * row (`unique` NULL). */
void mut_order_name(const st_edit_add *add, const st_unique *unique, char ret_name[WK_SPOOL_NAME]);
/* Makes a staged edit delete these row ids, syncs the directories of its files, and moves it into the delta. */
sluice_status mut_put_staged(mut_job *job, st_edit *edit, const st_row_set *gone, sluice_error *err);

#endif

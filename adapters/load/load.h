/*
 * Loading files: the load job, from open inputs to a receipt. load_job.h lists its phases.
 */
#ifndef ADAPTERS_LOAD_LOAD_H
#define ADAPTERS_LOAD_LOAD_H

#include "coord/pool/pool.h"
#include "coord/write.h"
#include "platform/files/user_file.h"
#include "store/schema/evolve.h"
#include "store/schema/scope.h"
#include "worker/ingest/format.h"

/* X(identifier, name, its load_mode in a strict load, in a skipping one). Requests hold the position: add rows last. */
#define CO_LOAD_MODES(X)                                                                                               \
    X(INSERT, "insert", load_insert, load_insert)                                                                      \
    X(UPSERT, "upsert", load_upsert, load_upsert_skipping)                                                             \
    X(OVERWRITE, "overwrite", load_overwrite, load_overwrite)                                                          \
    X(DELETE, "delete", load_delete, load_delete)                                                                      \
    X(SYNC, "sync", load_sync, load_sync)

#define CO_LOAD_ENUM(identifier, ...) CO_LOAD_##identifier,
typedef enum co_load_mode { CO_LOAD_MODES(CO_LOAD_ENUM) } co_load_mode;
#define CO_LOAD_CHOICE(identifier, name, ...) "|" name
#define CO_LOAD_CHOICES                       (&CO_LOAD_MODES(CO_LOAD_CHOICE)[1]) /* "insert|upsert|..." */

enum { CO_LOAD_FROM_STREAM = 1, CO_LOAD_FROM_PARTS }; /* the origins of inputs that have no name */

/* The properties and labels that earlier versions of an input gave (worker/load/keep.h). */
typedef struct co_load_supplied {
    bool is_known;
    const char *const *names;
    size_t count;
    uint64_t origin; /* under which the loader keeps a list of its own (load_supplied.h); 0: it keeps none */
    bool is_afresh;  /* that list is written, but not applied */
} co_load_supplied;

typedef struct co_load_column { /* of an input whose rows the loader gets by a route */
    const char *property;
    wk_digits digits; /* of its floats, if they are to be compared with earlier ones (load_decimals.h) */
} co_load_column;

typedef struct co_load_exported { /* what the schema file of an export declares for one of its files */
    const char **names;           /* of the properties */
    st_type *types;
    uint32_t count;
    bool has_points; /* a tag $point is a point, and not a map */
} co_load_exported;

typedef struct co_load_input {
    const char *type;           /* as named in the command */
    const char *path;           /* as named in the command; for messages on the terminal only */
    const pf_scratch *scratch;  /* its bytes lie here; NULL: in the file of that path */
    const char *format;         /* NULL: as the dialect says */
    const char *encoding;       /* likewise */
    const wk_dialect *defaults; /* instead of the load's dialect; unlike with a plan, the rest is detected */
    /* From a plan: */
    const wk_dialect *dialect; /* instead of the load's */
    const wk_source *source;   /* its plain bytes, which are a part of `scratch` */
    wk_remap remap;
    /* The caller's own input, if it has found that the file is uncompressed CSV in exactly this dialect; or NULL. It must stay
     * open during the load, which borrows the bytes that it holds. */
    const struct load_input *opened;
    const st_type_def *planned; /* the type that remap.inferred describes, which another writer may change; or NULL */
    const char *given_name;     /* the label under which its rows were given, for messages; NULL: `type` */
    const struct load_route *route;   /* instead of a file (load_bound.h) */
    bool is_exported;                 /* CSV that the schema file of an export lists */
    bool has_text_marks;              /* whatever the dialect says */
    bool reads_null_words;            /* likewise */
    const co_load_exported *exported; /* of CSV or JSON Lines; NULL */
    const wk_partition *unjudged;     /* its directories that are skipped unless the file has their columns */
    co_load_supplied supplied;
    const co_load_column *columns;
    uint32_t column_count;
    bool is_sparse;       /* each record names its own properties, although the loader gets them in another format */
    bool has_guessed_key; /* nobody has stated its key: the endpoints alone, or a column of a new node type */
    bool may_be_empty;    /* it stands for rows that a file no longer has (load_limit.h) */
    bool only_adds;       /* a sync or an overwrite covers no stored row of its type */
    bool is_derived;      /* its rows follow a column, whose loss is reported instead of theirs */
    bool
        is_link; /* its edges come from the rows of their sources, so a sync covers those of the nodes that it covers */
    bool is_followed; /* other inputs are derived from its nodes (load_followed.h) */
} co_load_input;

typedef struct co_load_skipped { /* a row of a followed input */
    uint64_t input, record, line;
} co_load_skipped;

typedef struct co_load_scope { /* rows that a sync or an overwrite replaces */
    const char *name;          /* of a source (store/labels/source.h); NULL: the rows with `labels` */
    st_scope labels;           /* with a name, only `edges` counts */
    bool exactly;              /* only the nodes that have no further label */
} co_load_scope;

#define CO_LOAD_ALL UINT64_C(1000000) /* 100% */
typedef struct co_load_limit {
    const char *text; /* as given; NULL: the default (load_limit.h) */
    bool is_by_label; /* the binder limits the shares, so the loader does not */
    bool is_share;    /* `value` is in millionths of each type's covered rows, not in rows of all types */
    uint64_t value;
} co_load_limit;

/* Edges that an upsert deletes, because the input gives their nodes other ones (load_moved.c). The input's rows of these
 * types are all new, so the types need no key. */
typedef struct co_load_moved {
    const char *type;
    struct st_row_set *ids; /* of the rows that it deletes */
} co_load_moved;

/* What the caller has read of the graph to make the inputs. Both functions run in the leader, for each plan. */
typedef struct co_load_reads {
    /* READ_SET_CHANGED if the inputs would be different in the state `base`. */
    sluice_status (*check)(void *context, st_graph *graph, st_snapshot *base, sluice_error *err);
    /* Adds reads that meet every commit after which `check` may fail. */
    sluice_status (*declare)(void *context, const st_schema *schema, co_read_set *reads, sluice_error *err);
    void *context;
    const pf_scratch *scratch; /* that they read; NULL */
} co_load_reads;

/* Adds a patch of notes (store/state/notes.h) to the delta of a plan, which will have this schema. It runs in the leader. */
typedef sluice_status co_load_annotate_fn(void *context, const st_view *base, const st_schema *schema, st_delta *delta,
                                          sluice_error *err);

typedef struct co_load_plan co_load_plan; /* lasts for one call of these functions */
/* Lets the caller refuse a plan because of its warnings, as ad_review does for writes that plan in the caller's process. */
typedef struct co_load_review {
    /* The leader, for each plan. An error ends the load without a commit. NULL: every plan may commit. */
    sluice_status (*approve)(void *context, const co_load_plan *plan, sluice_error *err);
    /* The owner, with the plan that was refused. */
    sluice_status (*report)(void *context, const co_load_plan *plan, sluice_error *err);
    void *context;
} co_load_review;

typedef struct co_load_options {
    const char *graph_path;
    st_graph *graph;    /* for co_load: that graph, open for writing; NULL: it opens it */
    const char *branch; /* NULL: main */
    bool create_branch; /* it must not be there, and is made with this load as its first commit */
    const char *from;   /* create_branch: a branch, or a commit of any branch; NULL: main */
    const co_load_input *inputs;
    uint32_t input_count;
    bool inputs_are_parts; /* those of one name are pieces of one input, which may have been divided anywhere */
    wk_dialect dialect;
    co_load_mode mode;
    bool detach;               /* delete, sync: also the edges of deleted nodes */
    const char *where;         /* sync: the filter of the rows that it covers; NULL: all */
    co_load_limit max_deleted; /* sync, overwrite */
    const char *const *keep;   /* sync: each is PROPERTY or NAME.PROPERTY (worker/load/keep.h) */
    uint32_t keep_count;
    uint32_t recalled_keep_count; /* the last so many are not the request's own, so they may name nothing */
    const char *const *if_same;   /* strict upsert by type: properties (worker/load/condition.h) */
    uint32_t if_same_count;
    unsigned workers;           /* 0: SLUICE_WORKERS, else the machine's processors */
    uint64_t memory;            /* anonymous memory of all processes of the job; 0: half of what there is */
    unsigned stopped_seconds;   /* coord/pool/pool.h */
    st_compression compression; /* ST_COMPRESSION_UNSET: that of each type */
    bool index, ignore_unknown, skip_bad_rows, dry_run;
    bool points;              /* $point is a tag even if the schema has no points yet (store/schema/points.h) */
    bool checks_spelling;     /* of new keys; see co_load_result.respelled */
    bool checks_repeats;      /* insert: see co_load_doubt */
    uint64_t max_errors;      /* UINT64_MAX: no ceiling */
    const char *rejects_path; /* JSON Lines of the rows left out; NULL: each is named through `reject` */
    pf_id operation;          /* nil: none given */
    pf_id if_head;
    const pf_sha256 *request; /* identifies the request under `operation`; NULL: its options and bytes do */
    /* The commit also takes the steps between these two schemas, which only add and loosen (load_evolve.c). NULL: none. */
    const st_schema *evolved, *evolved_from;
    bool loosens;                     /* it may change types that the branch has */
    bool grown;                       /* `evolved` was made from the base by store/element, and is committed as it is */
    const struct load_binder *binder; /* NULL: each input has rows of one type (load_bound.h) */
    const co_load_scope *scopes;      /* NULL: all rows of the types (load_scope.h) */
    uint32_t scope_count;
    bool overwrites; /* the sync stands for an overwrite of the scopes, so it keeps no value */
    const co_load_moved *moved;
    uint32_t moved_count;
    pf_buffer *skipped; /* co_load_skipped, in order; a failed load may replace them. NULL: no input is followed */
    const co_load_reads *reads;    /* NULL: the inputs do not depend on the graph */
    const co_load_reads *coverage; /* NULL: nor does the choice of their types */
    co_load_annotate_fn *annotate; /* NULL: the notes stay */
    void *annotate_context;
    co_load_review review;
    const char *message;
    const char *actor; /* NULL: "cli" */
    void *progress_context;
    void (*progress)(void *context, const wk_progress *progress, int64_t elapsed_ms);
    bool (*cancelled)(void *progress_context); /* inline only: see wk_job; NULL: never */
    void *reject_context;
    void (*reject)(void *context, const char *file, uint64_t line, const char *code, const char *text);
} co_load_options;

static inline wk_dialect co_load_dialect(const co_load_options *options, const co_load_input *input)
{
    wk_dialect dialect = *(input->dialect ? input->dialect : input->defaults ? input->defaults : &options->dialect);

    if (input->encoding)
        dialect.encoding = input->encoding;
    dialect.has_text_marks |= input->has_text_marks;
    dialect.is_exported |= input->is_exported;
    dialect.null_words |= input->reads_null_words;
    dialect.is_retry = options->dialect.is_retry;
    if (input->defaults && !input->dialect)
        dialect.stated_types = options->dialect.stated_types;
    return dialect;
}

static inline bool load_has_links(const co_load_options *options)
{
    for (uint32_t i = 0; options->inputs && i < options->input_count; i++)
        if (options->inputs[i].is_link)
            return true;
    return false;
}

#define CO_LOAD_RESPELLED_BYTES 1536u
#define CO_LOAD_PADDED          'p' /* one of these two begins each of its lines */
#define CO_LOAD_RESPELLED       'r'

typedef enum co_load_doubt_kind {
    CO_LOAD_NO_DOUBT,
    CO_LOAD_REPEATED,        /* most new rows without a key are stored already; the text is their type or label */
    CO_LOAD_UNITED,          /* an upsert unites different rows by a guessed key; the text describes the first */
    CO_LOAD_UNITED_BY_LABEL, /* the same, for relationships under a label */
    CO_LOAD_UNITED_NODES     /* the same, for nodes */
} co_load_doubt_kind;

typedef struct co_load_doubt { /* about the rows of a plan */
    co_load_doubt_kind kind;
    char text[300];
} co_load_doubt;

typedef struct co_load_result {
    co_receipt receipt;
    uint64_t rejected;
    uint64_t superseded; /* upsert: rows that a later one with their key has replaced; 0 if it is repeated */
    double seconds;
    uint64_t memory_peak; /* of all processes together, as sampled; 0 inline */
    uint32_t type_count;
    struct co_load_rows {
        const char *name; /* the command's */
        uint64_t table;
        uint64_t rows;
    } *types; /* rows loaded or deleted per table, in the order of the command; every type of the command is there */
    uint32_t bare_count;
    struct co_load_bare { /* an input of a skipping load of which every row was left out */
        const char *path; /* the caller's */
        uint64_t rejected, line;
        char text[640]; /* of the first one */
    } *bare;
    char *unknown;   /* the columns that ignore_unknown skipped, one on each line; NULL: none */
    bool is_planned; /* from co_load_describe, so it has no counts */
    bool declined;   /* by the binder; nothing was loaded */
    bool compared;   /* with the stored rows, as in a sync; then even the receipt of a dry run has all counts */
    bool unlisted;   /* repeated: what the first run left out is counted, and not named again */
    char *emptied; /* sync: each NAME.PROPERTY that lost values because the input lacks it, one on each line; or NULL */
    co_load_doubt doubt;
    st_evolution steps;       /* of the schema, unless it is repeated */
    st_schema *older, *newer; /* which the steps point into */
    /* A line for each type with a new key that seems to be a stored one in another spelling (load_respelled.h). */
    char respelled[CO_LOAD_RESPELLED_BYTES];
} co_load_result;
void co_load_result_free(co_load_result *result); /* its insides; safe on a zeroed one */

/* The members `unknown`, `rounded`, `emptied`, `doubt`, `bare` and `respelled`, as the result of this plan would have them. A binder reports its
 * warnings. Free *ret_result also on failure. */
sluice_status co_load_describe(const co_load_plan *plan, co_load_result *ret_result, sluice_error *err);

/* Does the load keep the stored values of a column that this input of the type lacks? */
sluice_status co_load_keeps(const co_load_options *options, const co_load_input *input, const st_schema *schema,
                            const st_type_def *type, const char *column, bool *ret_keeps, sluice_error *err);

/* Runs a load in an embedded pool of workers. A missing input file is USAGE. */
sluice_status co_load(const co_load_options *options, co_load_result *ret_result, sluice_error *err);
/* The same in this process on an open graph (tests on the sim volume); inputs are read from the machine's files. */
sluice_status co_load_inline(st_graph *graph, const co_load_options *options, co_load_result *ret_result,
                             sluice_error *err);

#endif

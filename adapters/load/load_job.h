/*
 * What each process of a load has, and the staging of its rows. Modes are in load_mode.h, checks in load_checks.h.
 *
 *   | phase      | input   | task                           | result                                |
 *   | input      | -       | compressed inputs or a stream  | their plain bytes (load_spool.c)      |
 *   | boundaries | -       | a chunk, or small inputs       | their lanes, lines and digests        |
 *   | a binder's | its own | see load_bound.h               | routes, which replace the inputs      |
 *   | named      | payload | the same, if it names its rows | what was staged, and the names        |
 *   | key-nodes  | payload | the same, if edges are coded   | what was staged                       |
 *   | key-piece  | payload | a range of their keys' hashes  | those keys, sorted (load_keys.h)      |
 *   | key-file   | payload | an edge type and a node type   | its key directory                     |
 *   | rows       | payload | the same (load_tasks.h)        | what was staged                       |
 *   | rewrite    | plan    | some stored fragments          | their rows, retyped (load_rewrite.c)  |
 *   | the mode's | plan    |                                |                                       |
 *   | scatter    | plan    | some endpoints or node keys    | a file of them (load_scatter.c)       |
 *   | probe      | plan    | a range of a probe             | the first refused row (load_strict.c) |
 *   | a rule     | plan    | a range of a probe             | all refused rows (load_rules.c)       |
 *   | rejects    | plan    | a staged item                  | the messages for its skipped rows     |
 *   | index      | plan    | a direction of a cover         | its adjacency file (load_index.c)     |
 *
 * A payload is the schema, compression and watched columns of staged rows; nearly always there is one. A plan is a base and a payload; each
 * conflict and each leader makes a new one. A process has at most one of each open. Whatever it derives from them is
 * read on first use, by a function named *_get, and is dropped with them.
 */
#ifndef ADAPTERS_LOAD_LOAD_JOB_H
#define ADAPTERS_LOAD_LOAD_JOB_H

#include "adapters/load/load_bound.h"
#include "adapters/load/load_scope.h"
#include "adapters/load/load_tasks.h"
#include "adapters/schema/schema_rewrite.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "worker/load/probe.h"
#include "worker/load/stage.h"

typedef struct load_file { /* an input, once its chunks are known */
    uint32_t chunks;
    pf_volume *volume; /* with the plain bytes of a spooled input, at: */
    char spool[WK_SPOOL_PATH];
    uint64_t spool_offset;
    wk_input input;
    void *state;               /* of its format: see wk_input */
    wk_boundaries *boundaries; /* per chunk */
    wk_chunk *places;
    wk_shape shape;
    load_share share;           /* under the payload's schema */
    wk_columns columns;         /* under the payload's schema */
    st_compression compression; /* of its staged rows, under the payload */
    wk_fault fault;             /* of its header; then it has no mapping */
    char *spaces[3];            /* of load-local names: of its rows, its ends; NULL: none is said */
    st_type_def id_type;        /* columns.type, if the input lists row ids (load_row_ids.c) */
    st_property id_property;
} load_file;

typedef struct load_payload {
    uint32_t number;
    st_schema *schema; /* NULL: none is open */
    bool *folded;      /* per staged item: load_fold.c has replaced it. NULL: none */
    bool has_read_folded;
    pf_arena arena;
} load_payload;

/* Load-local names (load_names.c), under the payload's schema. */
typedef struct load_name_set { /* of one node type */
    const st_type_def *node;
    wk_name_type type;
    wk_names names;
} load_name_set;
typedef struct load_names {
    load_name_set *sets;
    uint32_t set_count;
    bool wanted;            /* edges of the load use them: the rows get their ids from a block of their own */
    wk_catalogue catalogue; /* the names of each task's rows, by the number of the task */
} load_names;

typedef struct load_refusal { /* by one probe */
    bool any;
    wk_event first; /* in order of the input; kept only if it ends the load */
} load_refusal;

typedef struct load_cover { /* the fragments of one type among the plan's items [first, end) */
    uint32_t type, first, end;
    uint64_t table;
    uint32_t ordinal;   /* from 1 */
    bool replaces_runs; /* as all covers of its type do */
} load_cover;

typedef struct load_plan {
    uint32_t number;
    st_snapshot *base;   /* NULL: none is open. `stored`, recast if the load evolves the schema */
    st_snapshot *stored; /* a worker's own, or borrowed by the leader */
    bool own_base;
    bool covered;     /* the leader has built the adjacency */
    load_cover cover; /* of this process's last index task */
    pf_id commit;     /* that it may become */
    /* The rows that the probes check, and those that the commit adds: the staged ones, unless the mode makes others. */
    const wk_catalogue *checked, *added;
    wk_probe *probes;
    uint32_t probe_count;
    uint32_t scatter_files;  /* of all probes */
    load_refusal *refusals;  /* per probe; NULL until the probes are made */
    uint32_t dead_below;     /* the catalogue's dead rows are those that the rules below this one refuse; 0: unknown */
    st_row_set **superseded; /* per item: dead rows that another row replaces, which are not reported; may be NULL */
    uint64_t rejected;
    void *state;           /* the mode's */
    schema_task *rewrites; /* if the plan only rewrites stored rows */
    pf_arena arena;
} load_plan;

typedef struct load_job {
    co_runner runner;
    const load_spec *spec;
    load_file *files;
    uint64_t chunk;       /* bytes of a chunk */
    load_task *scans;     /* of the boundaries phase */
    uint32_t scan_count;  /* 0: not known yet */
    load_task *tasks;     /* of the rows phase, under the payload's schema; NULL in the commit of a load in parts */
    uint32_t chunk_count; /* of those, and so of the staged items */
    bool has_places;
    load_payload payload;
    load_names names;
    struct load_keys *keys; /* under the payload; NULL until first use */
    wk_catalogue catalogue; /* what the row tasks staged */
    struct load_lines {     /* the list of lines that was read last */
        pf_file *file;
        uint32_t item;
    } lines;
    load_plan plan;
    load_scoped scoped;     /* under the plan */
    schema_rewrite rewrite; /* the leader's, under the payload's schema */
    pf_sha256 older;        /* the leader's: the schema of its last base */
    pf_sha256 request;      /* the leader's: the request's digest */
    pf_id outcome;          /* the leader's: under which the last plan noted what it skipped or emptied */
    uint64_t superseded;    /* the leader's: see co_load_result */
    char respelled[CO_LOAD_RESPELLED_BYTES]; /* likewise, of its last plan */
    co_load_doubt doubt;                     /* likewise */
    /* With a binder (load_bound.h): */
    struct load_job *given; /* has only the spec and the files of the request */
    load_layout *layout;    /* NULL: `spec` is that of the request */
    void *binding;          /* the binder's */
    struct load_wide *wide; /* the leader's; NULL: the rows are staged */
} load_job;

/* The job that reads the files of the request. */
static inline load_job *load_given(load_job *job)
{
    return job->given ? job->given : job;
}

/* Has the binder left nothing to load? */
static inline bool load_is_idle(const load_job *job)
{
    return job->layout ? job->spec->input_count == 0 : job->given && job->spec->options->binder->declines;
}

/* What the leader returns to the owner. */
typedef struct load_answer {
    co_job_answer job;
    pf_id outcome;
    pf_sha256 request, older;
    uint32_t layout; /* of the leader's last plan */
    uint64_t superseded;
    char unknown[WK_UNKNOWN_BYTES];
    char respelled[CO_LOAD_RESPELLED_BYTES];
    co_load_doubt doubt;
} load_answer;
static_assert(sizeof(load_answer) <= WK_RESULT_MAX, "it is the result of a job");
#define LOAD_DRY_ROWS "dry-rows" /* the note of a dry run: per input, the rows of its type if it is the first of them */

/* load_job.c */
extern const co_job_type load_job_type;

/* load_state.c */
/* Are the fragments that the load will commit known before its probes? Then adjacency can serve as their runs. */
bool load_can_cover_early(const load_job *job);
void load_payload_drop(load_job *job); /* with its plan */
void load_plan_drop(load_job *job);
void load_dead_drop(load_job *job);
void load_catalogue_free(wk_catalogue *catalogue);
/* Reads the staged items, `items` in all, that are the results of a phase's tasks. Does nothing if the catalogue has
 * them. */
sluice_status load_catalogue_read(load_job *job, const co_task_phase *phase, uint32_t tasks, size_t items,
                                  wk_catalogue *catalogue, sluice_error *err);
/* Row sets per item of a catalogue; an empty one may be NULL. */
sluice_status load_row_sets_add(st_row_set **sets, uint32_t item, const uint64_t *rows, uint64_t count,
                                sluice_error *err);
uint64_t load_row_sets_count(st_row_set *const *sets, uint32_t item);         /* `sets` may be NULL */
bool load_row_sets_has(st_row_set *const *sets, uint32_t item, uint64_t row); /* likewise */
void load_row_sets_free(st_row_set **sets, uint32_t items);                   /* likewise */
/* The name of a file that a row task writes in addition to its result. */
void load_side_file(const load_job *job, const char *kind, uint32_t task, char ret_name[WK_SPOOL_NAME]);
sluice_status load_after_result(sluice_error *err); /* the failpoint */

/* load_spool.c: compressed inputs and streams */
extern const co_task_phase load_spool_phase;
sluice_status load_spools_open(load_job *job, sluice_error *err); /* sets the sources of the spooled inputs */

/* load_chunks.c: chunks, boundaries, the request's digest */
extern const co_task_phase load_boundaries_phase;
sluice_status load_files_open(load_job *job, sluice_error *err);
sluice_status load_routes_open(load_job *job, sluice_error *err); /* instead, for a layout */
void load_files_close(load_job *job);
sluice_status load_boundaries_run(load_job *job, sluice_error *err);
sluice_status load_places_get(load_job *job, sluice_error *err); /* the chunks, and where their records begin */
wk_chunk_view load_chunk_view(const load_job *job, uint32_t input, uint32_t chunk);
sluice_status load_request_digest(load_job *job, pf_sha256 *ret_digest, sluice_error *err);
sluice_status load_inputs_check(load_job *job, sluice_error *err); /* INPUT_CHANGED */

/* Calls `each` for the first record of an input whose records have columns of their own, if it has one. */
sluice_status load_first_record(load_job *job, uint32_t input, wk_record_fn *each, void *context, sluice_error *err);

/* load_row_ids.c: before the columns are mapped */
sluice_status load_row_ids_find(load_job *job, sluice_error *err);

/* load_names.c: which columns hold load-local names of nodes without a key */
sluice_status load_names_find(load_job *job, sluice_error *err); /* once the columns of all nodes are known */
void load_names_name_ends(load_job *job, uint32_t input);        /* before those of an edge are */
sluice_status load_names_spaces(load_job *job, sluice_error *err);
const load_name_set *load_names_of(const load_job *job, const st_type_def *node); /* NULL: its rows have none */
sluice_status load_names_probes(load_job *job, sluice_error *err);

/* load_payload.c: the columns of the inputs under a schema */
extern const co_input load_payload_input;
bool load_is_named(const load_job *job, const st_type_def *type);  /* by an input */
bool load_only_adds(const load_job *job, const st_type_def *type); /* see co_load_input */
/* May the records of the input differ in the properties that they give? */
bool load_is_sparse(const load_job *job, uint32_t input);
/* Opens the payload of this schema: an earlier leader's, or a new one. */
sluice_status load_payload_begin(load_job *job, st_snapshot *snapshot, sluice_error *err);

/* load_stage.c: one task of staging, and the inputs that name their rows */
extern const co_task_phase load_named_phase;
/* `coders` are those of an edge type's two endpoints; NULL: none. */
sluice_status load_stage_task(load_job *job, co_task *task, const st_key_coder *const *coders, sluice_error *err);
uint64_t load_file_number(const load_job *job, uint32_t task);  /* the first in the names of the files that it stages */
sluice_status load_named_run(load_job *job, sluice_error *err); /* the leader */
sluice_status load_named_get(load_job *job, sluice_error *err); /* any process, afterwards: reads job->names */

/* load_rows.c: staging */
extern const co_task_phase load_rows_phase;
sluice_status load_rows_run(load_job *job, sluice_error *err);
sluice_status load_catalogue_get(load_job *job, sluice_error *err);
/* Makes the names of a catalogue's files durable, before anything refers to them. */
sluice_status load_sync_folders(const load_job *job, const wk_catalogue *catalogue, sluice_error *err);
/* The least fault that the staged rows have. */
void load_rows_least(const load_job *job, wk_fault *ret_fault);

/* load_plan.c */
extern const co_input load_plan_input;
typedef struct load_rewriting { /* at most one of: */
    const schema_task *tasks;   /* that rewrite stored rows */
    uint32_t task_count;
    const st_delta *rewritten; /* whose edits replace tables of the base */
} load_rewriting;
/* Opens a new plan, which borrows the base. */
sluice_status load_plan_begin(load_job *job, st_snapshot *base, const pf_id *commit, load_rewriting rewriting,
                              sluice_error *err);

/* load_evolve.c. New types and properties have no ids yet. The caller frees both results, also on failure. */
sluice_status load_evolve(const co_load_options *options, const st_schema *base, st_schema **ret_schema,
                          st_evolution *ret_steps, sluice_error *err);

/* load_rewrite.c */
sluice_status load_check_cancelled(void *context, uint64_t rows, sluice_error *err); /* a watch on a wk_executor */
extern const co_task_phase load_rewrite_phase;
/* The leader, before its plan: adds what the payload's schema needs of the stored rows to the write. */
sluice_status load_rewrite_run(load_job *job, co_write *write, sluice_error *err);

/* load_index.c: adjacency of the added edges, which their fragments then name */
extern const co_task_phase load_piece_phase, load_index_phase;
sluice_status load_index_run(load_job *job, sluice_error *err);
/* Any process, before the probes: gives the staged fragments that lack endpoint runs their adjacency. The leader builds
 * it first. */
sluice_status load_index_for_probes(load_job *job, bool leads, sluice_error *err);

#endif

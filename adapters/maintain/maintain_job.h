/*
 * The inside of the maintenance job. A survey reads the tables' files, and yields the work list (maintain_survey.c). That
 * is the input of the other phases. Two make the key directories that the items need (optimize_codes.c). The *item phase* then
 * rewrites fragments and runs, one task for each item. The rest build the adjacency of the items that are covered
 * (adapters/common/covers.h).
 *
 * The payload half chooses what to do by the first base, writes the list, and has it done: a substitution
 * stays good whatever rows change meanwhile, so a restart makes the edits anew and stages nothing again. Tasks open
 * the list's base by its commit. A leader that takes over goes on with the list that it finds, as long as its base
 * can be opened and its schema is the branch's.
 *
 * The plan half makes one substitution per table of those items that still hold, and reads CO_READ_FRAGMENTS: it meets
 * nothing but others who take the same fragments away. It holds the folder byte of each table from before its first
 * base to its end, and takes the tables' gates alone only from C on.
 */
#ifndef ADAPTERS_MAINTAIN_MAINTAIN_JOB_H
#define ADAPTERS_MAINTAIN_MAINTAIN_JOB_H

#include "adapters/common/covers.h"
#include "adapters/common/directories.h"
#include "adapters/maintain/erased_keys.h"
#include "adapters/maintain/maintain.h"
#include "platform/array.h"
#include "store/state/footprint.h"

typedef struct maintain_spec {
    const co_maintain_options *options;
    const co_adapter *adapter;
    co_job job;
} maintain_spec;

typedef enum maintain_task {
    MAINTAIN_COMPACT,     /* fragments into one; its result is the substitution */
    MAINTAIN_COMPACT_RUN, /* one run of the MAINTAIN_COMPACT before it; its result is an st_run_ref */
    MAINTAIN_RUNS, /* a fragment's lost runs; its result is an edit that adds the fragment with all of its runs */
    MAINTAIN_COVER /* only adjacency, so it has no task in the item phase */
} maintain_task;

typedef struct maintain_keys { /* by which one endpoint of an item is coded */
    uint64_t nodes;            /* the table of their type */
    st_directory_ref kept;     /* that has them; without a name, they are those of the live nodes */
    uint32_t pieces;           /* as in ad_key_set; 0: the endpoint is not coded */
} maintain_keys;

typedef struct maintain_item {
    uint64_t table;
    uint64_t covered;      /* edges that get adjacency, as one cover: of its fragments, or of the one that it makes */
    uint64_t bytes;        /* MAINTAIN_COVER: of its fragments, for progress */
    st_footprint size;     /* MAINTAIN_COMPACT: of its fragments */
    uint32_t first, count; /* of the list's fragments */
    uint32_t run;          /* MAINTAIN_COMPACT_RUN: among wk_run_plans */
    uint16_t task;         /* maintain_task */
    bool no_ends;          /* its adjacency takes the place of endpoint runs */
    bool omits_far;        /* its adjacency has no far endpoints */
    bool no_runs;          /* MAINTAIN_COMPACT: as in wk_sink_setup */
    uint8_t compression;   /* likewise: st_compression */
    bool may_grow;         /* MAINTAIN_COMPACT: the user wants this rewrite even if the table grows */
    bool only_unlists;     /* MAINTAIN_COMPACT: of a fragment whose rows a thin one has taken over */
    maintain_keys keys[2]; /* MAINTAIN_COMPACT */
} maintain_item;

typedef struct maintain_result { /* of an item */
    uint32_t task;               /* its index in the item phase */
    uint32_t directories[2];     /* of its coded endpoints, among those of the work */
    st_edit edit;
    wk_cover cover;
} maintain_result;

/* What is to be done, by one base. Items of a table follow each other, in the order of its list. */
typedef struct maintain_work {
    uint32_t number;
    st_snapshot *base; /* NULL: no list is open */
    PF_ARRAY(maintain_item) list;
    PF_ARRAY(uint32_t) fragments; /* numbers in the tables' lists at the base */
    PF_ARRAY(uint32_t) tasks;     /* the items that have a task in the item phase */
    PF_ARRAY(uint32_t) covers;    /* the items that are covered */
    maintain_result *results;     /* per item. In a worker, only the edits that it has needed */
    ad_directories directories;
    st_edit_add planned; /* stands for the unwritten fragment of this process's piece */
} maintain_work;

typedef struct maintain_slice { /* consecutive fragments of a table */
    uint64_t table;
    uint32_t first, count; /* both 0 for optimize, which surveys a table as a whole */
} maintain_slice;

typedef struct maintain_survey {
    uint32_t number;
    st_snapshot *base; /* NULL: no survey is open */
    PF_ARRAY(maintain_slice) slices;
    PF_ARRAY(uint32_t) ends; /* for each task, the end of its slices */
    pf_buffer damage;        /* leader of an index: the findings for the current table so far (index.c) */
} maintain_survey;

typedef struct maintain_job {
    co_runner runner;
    const maintain_spec *spec;
    maintain_survey survey;
    maintain_work work;
    lk_lockfile *folders; /* leader: folder bytes that are held */
    uint64_t incarnation; /* leader: of the branch */
    uint64_t *tables;     /* leader: of the command, ascending */
    uint32_t table_count;
} maintain_job;

#define MAINTAIN_CHEAP_BYTES (UINT64_C(256) << 10) /* rewriting so little costs less than the commit */

/* The rule of size classes: is a file with `rows` of a group's `all` rows too large to be rewritten with the others? */
static inline bool maintain_outweighs(uint64_t rows, uint64_t all, uint64_t bytes)
{
    return bytes > MAINTAIN_CHEAP_BYTES && rows > all - rows;
}

/* maintain_job.c */
extern const co_job_type maintain_job_type;
extern const co_task_phase *const maintain_phases[];

/* maintain_survey.c */
extern const co_task_phase maintain_survey_phase;
/* The leader: replaces job->work by the items that the job's tables need at this base. */
sluice_status maintain_survey_run(maintain_job *job, st_snapshot *base, sluice_error *err);
void maintain_survey_drop(maintain_survey *survey);
/* Any process: appends its findings about a slice of the open survey. It writes nothing else. */
typedef sluice_status maintain_inspect_fn(const maintain_job *job, const maintain_slice *slice, pf_buffer *findings,
                                          sluice_error *err);
/* The leader: takes those findings, slice by slice, and adds items to job->work. */
typedef sluice_status maintain_choose_fn(maintain_job *job, st_snapshot *base, const maintain_slice *slice,
                                         co_result *findings, sluice_error *err);

/* maintain_sizes.c */
/* The leader, at the end of a plan that changes a table. */
sluice_status maintain_sizes_note(const maintain_job *job, const co_write *write, sluice_error *err);
/* The owner, before the job's attempt ends: fills result->tables for result->receipt. */
sluice_status maintain_sizes_report(const maintain_spec *spec, co_maintain_result *result, sluice_error *err);

/* maintain_work.c: the list */
extern const co_input maintain_work_input;
/* Sets item.first. */
sluice_status maintain_work_add(maintain_work *work, maintain_item item, const uint32_t *fragments, sluice_error *err);
/* The reader of the item's table at the list's base. INTERNAL if it lacks one of the item's fragments. */
sluice_status maintain_item_reader(const maintain_work *work, const maintain_item *item, st_table_reader **ret_reader,
                                   sluice_error *err);
/* Writes the list that was chosen by this commit, and opens it. */
sluice_status maintain_work_begin(maintain_job *job, const pf_id *commit, sluice_error *err);
/* The end of the items that have the table of item `first`. */
uint32_t maintain_table_end(const maintain_work *work, uint32_t first);
void maintain_work_drop(maintain_work *work);
/* The prefix and the first number of the files that an item stages. */
void maintain_names(const maintain_job *job, uint32_t item, char ret_prefix[48], uint64_t *ret_number);

/* optimize.c */
/* Is one of the options' conditions reached, or none given? */
sluice_status optimize_is_wanted(const maintain_job *job, st_snapshot *base, const st_type_def *type, bool *ret_wanted,
                                 sluice_error *err);
maintain_inspect_fn optimize_inspect;
maintain_choose_fn optimize_choose;
/* After all tables are chosen: if workers would be idle, gives each run of a large group a task of its own. The files
 * have the same bytes either way. */
sluice_status optimize_split(maintain_job *job, st_snapshot *base, sluice_error *err);
/* Once the tasks have run: enforces options->disk_limit. */
sluice_status optimize_check_disk(maintain_job *job, sluice_error *err);
wk_compaction optimize_compaction(const maintain_job *job, const maintain_item *item); /* without names */
sluice_status optimize_task(maintain_job *job, uint32_t number, pf_buffer *result, sluice_error *err);
/* The substitution of a table, of those items [first, end) that hold at the write's base; nothing is left out of
 * *ret_edit but what does not. */
sluice_status optimize_edit(maintain_job *job, co_write *write, uint32_t first, uint32_t end, st_edit *ret_edit,
                            sluice_error *err);

/* optimize_codes.c */
typedef struct optimize_coding { /* the choice for one table */
    const wk_spool *spool;
    st_snapshot *base;
    const st_type_def *type;
    const st_table_list *list;
    st_compression compression;
    maintain_key_check *purge; /* NULL: it is no purge */
    bool uses_live_keys[2];    /* for each endpoint */
    uint32_t pieces[2];
} optimize_coding;
/* Assumes that directories of the live nodes pay, if the job may write any. */
void optimize_coding_begin(optimize_coding *coding, bool may_write);
/* Would such a directory replace text in this fragment? */
bool optimize_would_code(const optimize_coding *coding, uint32_t fragment);
/* Withdraws the assumption where it is wrong for the groups that were chosen under it. They must then be chosen again. */
sluice_status optimize_coding_review(optimize_coding *coding, const maintain_work *work, bool *ret_holds,
                                     sluice_error *err);
/* Sets the keys of each item. */
sluice_status optimize_coding_assign(const optimize_coding *coding, maintain_work *work, sluice_error *err);
extern const co_task_phase optimize_keys_phase, optimize_directory_phase; /* maintain_work.c */
/* For an item's task. The coders are valid until ad_directories_unmap. */
sluice_status optimize_find_coders(maintain_job *job, uint32_t number, const st_key_coder *ret_coders[2],
                                   sluice_error *err);

/* optimize_size.c */
bool optimize_are_of_one_load(const st_edit_add *one, const st_edit_add *two);
/* Would these fragments clearly grow as one, with the compression that they have? Then it is not worth trying. */
bool optimize_will_grow(const st_table_list *list, const st_footprint *sizes, const uint32_t *group, uint32_t count);
/* After all tables are chosen: omits the groups whose new files would exceed `room` bytes in all. */
sluice_status optimize_limit_output(maintain_work *work, st_snapshot *base, uint64_t room, sluice_error *err);
typedef struct optimize_sizes {
    double before, after; /* bytes */
} optimize_sizes;
/* Once the tasks have run: adds the files that the items [first, end) of one table replace, and those that they have written. */
sluice_status optimize_measure_table(const maintain_work *work, uint32_t first, uint32_t end, optimize_sizes *sizes,
                                     sluice_error *err);
/* Once the tasks have run: empties the edits that would make a table larger. */
sluice_status optimize_drop_growth(maintain_work *work, sluice_error *err);

/* optimize_purge.c: sets stale[i] for each fragment of the list. */
sluice_status optimize_find_stale(maintain_key_check *keys, st_snapshot *base, const st_type_def *type,
                                  const st_table_list *list, bool *stale, sluice_error *err);

/* index.c */
maintain_inspect_fn index_inspect;
maintain_choose_fn index_choose;
sluice_status index_task(maintain_job *job, uint32_t number, pf_buffer *result, sluice_error *err);
sluice_status index_edit(maintain_job *job, co_write *write, uint32_t first, uint32_t end, st_edit *ret_edit,
                         sluice_error *err);

co_step_fn maintain_payload, maintain_plan; /* of the adapter */

#endif

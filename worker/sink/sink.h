/*
 * Writes one task's output, a fragment and its runs, batch by batch. The process that writes the files also syncs them.
 * No file is created before the first row, and the bytes depend only on the rows.
 *
 * Crash rule: each task has its own sequence of file names. A try that died leaves its names taken, and the next try
 * continues after them.
 */
#ifndef WORKER_SINK_SINK_H
#define WORKER_SINK_SINK_H

#include "store/fragment/key.h"
#include "store/state/state.h"
#include "worker/sink/spool.h"

#define WK_SINK_NAMES 256u /* numbers that a task may use for one fragment */

/* Which runs the fragments of a type have, in order: columns are indexes into the type's layout. */
typedef struct wk_run_plan {
    st_run_use use;
    uint32_t unique;
    uint32_t columns[ST_KEY_LEAVES_MAX];
    uint32_t count;
} wk_run_plan;
/* At most 3 + the number of unique tuples; the caller frees the array. */
sluice_status wk_run_plans(const st_type_def *type, wk_run_plan **ret_plans, uint32_t *ret_count, sluice_error *err);

/* Do equal hashes of this plan's keys prove that they are equal? A matter of types only. */
sluice_status wk_run_is_exact(const st_schema *schema, const st_type_def *type, const wk_run_plan *plan,
                              bool *ret_exact, sluice_error *err);

typedef struct wk_sink_setup {
    pf_volume *volume;
    const st_schema *schema; /* in which the type stands; outlives the sink */
    const st_type_def *type;
    const st_column_spec *specs; /* the type's layout, perhaps with _row_id and _commit behind it; outlive the sink */
    uint32_t count;
    char prefix[48];               /* of its files' names: "<attempt id>-" ... */
    uint64_t number;               /* the first of WK_SINK_NAMES */
    const wk_spool *spool;         /* where entries of runs go that do not fit into memory; NULL: a temporary file */
    uint64_t expected;             /* about how many rows; 0: not known */
    st_compression compression;    /* from st_table_compression */
    const st_key_coder *coders[2]; /* of the endpoints, or NULL; they outlive the sink */
    bool no_ends; /* it gets no endpoint runs: its adjacency will serve as them (worker/maintain/neighbourhood.h) */
    bool no_runs; /* other sinks write them, with `only_run` */
    /* If set, the sink writes this run and no fragment. `specs` are the run's columns, in its order. */
    const wk_run_plan *only_run;
    bool scratch;     /* it is only read, by wk_fragment_open: a plain file of the spool, without runs, not synced */
    const char *mark; /* NULL, or for the fragment's name (platform/volume/duplicates.h); outlives the sink */
} wk_sink_setup;

typedef struct wk_sink wk_sink;
sluice_status wk_sink_open(const wk_sink_setup *setup, wk_sink **ret_sink, sluice_error *err);
/* One record batch of at most WK_SINK_ROWS rows, in the order of the specs; 0 rows: nothing. */
#define WK_SINK_ROWS 65536u
sluice_status wk_sink_write(wk_sink *sink, const st_column *columns, uint64_t rows, sluice_error *err);
/* From here on, in this process and its children, wk_sink_write refuses a row whose values have more bytes as JSON, with
 * RESOURCE_LIMIT; 0 is no limit. Rows that are attached to a log record bypass sinks, but are far smaller. */
void wk_sink_limit_rows(uint64_t bytes);
bool wk_sink_limits_rows(void);
/* That check, for rows that no sink writes. `chosen` has a flag for each row; NULL: all. */
sluice_status wk_sink_check_sizes(const st_type_def *type, const st_column *columns, uint32_t count, uint64_t rows,
                                  const bool *chosen, sluice_error *err);
uint64_t wk_sink_rows(const wk_sink *sink);
uint32_t wk_sink_tries(const wk_sink *sink); /* names that earlier tries had taken: their files are litter */
/* Completes and syncs the files (not their folders). *ret_add gets fragment and runs (owned by the caller); without
 * rows it is left as it is. With `only_run` it gets that run alone. */
sluice_status wk_sink_finish(wk_sink *sink, st_edit_add *ret_add, sluice_error *err);
void wk_sink_close(wk_sink *sink); /* what is not finished stays as litter. NULL allowed */

bool wk_is_scratch(const st_fragment_info *info);
/* st_fragment_open for a fragment that a sink of this spool has written, scratch or not. */
sluice_status wk_fragment_open(const wk_spool *spool, uint64_t table, const st_fragment_info *info,
                               st_fragment **ret_fragment, sluice_error *err);

#endif

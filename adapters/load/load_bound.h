/*
 * A load whose inputs hold elements, not rows of one type each. A *binder* (ops/input/bind/bind.h) decides which table and which stored
 * row each element belongs to. It is part of the load's job, and runs its phases on the job's workers.
 *
 * The result of binding the inputs to one base is a *layout*. It replaces the given inputs by *routes*, each of which has the rows
 * of one input for one table, and may bring a grown schema. From there on the load is like any other: job->spec is that of the
 * routes, while job->given keeps the files. If no input needs the binder, the layout is empty and the given inputs are staged.
 *
 *   payload    bind to the base  ->  enter the layout  ->  stage
 *   each plan  does the binding still hold? If not, as for the payload  ->  add the binder's reads  ->  check the rows
 *
 * Invariants:
 *   1. A plan uses a layout only if binding to the plan's own base would match the same stored rows.
 *   2. A conflict is handled by the write protocol alone, like that of any other plan.
 *
 * Crash rule: layouts and bound rows are files of the attempt. A new leader binds again, and reuses the results for its base.
 */
#ifndef ADAPTERS_LOAD_LOAD_BOUND_H
#define ADAPTERS_LOAD_LOAD_BOUND_H

#include "adapters/load/load_spec.h"

struct load_job;

typedef struct
    load_route { /* its records; `format` needs only map, open, next, place, close, add, mark_absent, text and show */
    const wk_format_ops *format;
    void *state; /* for wk_input.state */
    const wk_chunk *chunks;
    uint32_t chunk_count;
    uint64_t records, bytes;
    uint64_t table;
    bool has_stored_rows;
    /* If the records come from several files: turns the line of a record into that of its file, and returns its path. */
    const char *(*locate)(const void *state, uint64_t *line);
} load_route;

static inline bool load_joins_files(const load_spec *spec, uint32_t input)
{
    const load_route *route = spec->options->inputs ? spec->options->inputs[input].route : NULL;
    return route && route->locate;
}

/* For messages: the file of a record of this input. It may change *line. */
static inline const char *load_locate(const load_spec *spec, uint32_t input, uint64_t *line)
{
    if (*line == 0 || !load_joins_files(spec, input))
        return spec->inputs[input].path;
    const load_route *route = spec->options->inputs[input].route;
    return route->locate(route->state, line);
}

typedef struct load_layout {
    uint32_t number;         /* as an input of the job */
    co_load_options options; /* each input has a route */
    load_spec spec;
    void *state; /* the binder's */
} load_layout;

typedef struct load_binder {
    const co_task_phase *const *phases; /* with ids from 110 to 127; ends with NULL */
    const pf_sha256 *request;           /* the digest of the load */
    bool is_optional;                   /* the layout may be empty */
    bool declines; /* an empty layout ends the load without a commit, for another reader of the inputs */

    /* The leader: binds job->given to this base, and appends the bytes of the layout. */
    sluice_status (*bind)(struct load_job *job, const st_snapshot *base, pf_buffer *layout, sluice_error *err);
    /* Any process: changes `options`, which start as the given ones, and sets `state`. `job` is NULL in the owner, whose routes cannot be read. */
    sluice_status (*open)(const struct load_binder *binder, struct load_job *job, st_graph *graph, co_result bytes,
                          load_layout *layout, sluice_error *err);
    void (*close)(load_layout *layout); /* also if `open` failed */
    /* The leader: does the last binding, which may have an empty layout, hold for this later base with the same schema? */
    sluice_status (*holds)(struct load_job *job, st_snapshot *base, bool *ret_holds, sluice_error *err);
    /* The leader, in each plan of a layout that is not empty: */
    sluice_status (*check_limits)(struct load_job *job, st_snapshot *base, sluice_error *err);
    /* The leader, in each plan: */
    sluice_status (*add_reads)(struct load_job *job, co_read_set *reads, sluice_error *err);
    /* The owner: reports the warnings, and turns the counts by type into counts by the given names. With result->is_planned
     * it may also run in the leader, and must do only the former. */
    sluice_status (*report)(const struct load_binder *binder, const load_layout *layout, co_load_result *result,
                            sluice_error *err);
    void (*leave)(struct load_job *job); /* frees job->binding */
} load_binder;

#define LOAD_NO_LAYOUT UINT32_MAX /* instead of a number: the given inputs are staged */

/* ---- any process of the job ---- */

sluice_status load_bound_open(struct load_job *job, sluice_error *err); /* after job->spec is set */
void load_bound_close(struct load_job *job);                            /* after its files are closed */
/* Makes job->spec and job->files those of this layout. It drops the payload, unless that layout is open already. */
sluice_status load_layout_enter(struct load_job *job, uint32_t number, sluice_error *err);
void load_layout_leave(struct load_job *job); /* before the binder drops what an open layout borrows */
uint32_t load_layout_number(const struct load_job *job);

/* ---- the leader ---- */

/* Binds the inputs to the write's base, and enters the layout. */
sluice_status load_bind(struct load_job *job, co_write *write, sluice_error *err);
/* Lets the owner find the open layout by the id of the commit, also if this leader dies after committing. */
sluice_status load_layout_note(struct load_job *job, const pf_id *commit, sluice_error *err);

/* ---- the owner ---- */

/* *ret_found is false if another job made this commit. */
sluice_status load_layout_find(const wk_spool *spool, const pf_id *commit, uint32_t *ret_number, bool *ret_found,
                               sluice_error *err);
/* `job` may be NULL, as for the binder's `open`. Close *ret_layout also on failure. */
sluice_status load_layout_open(const load_spec *given, struct load_job *job, st_graph *graph, uint32_t number,
                               load_layout **ret_layout, sluice_error *err);
void load_layout_close(const load_binder *binder, load_layout *layout); /* NULL allowed */

#endif

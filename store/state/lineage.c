/*
 * Walks the lineage of a branch (lineage.h), and finds where its retained history begins (expired.h). It writes nothing.
 */
#include "store/state/lineage.h"
#include "platform/check.h"
#include "store/graph/boundary.h"
#include "store/log/horizon.h"
#include "store/state/expired.h"

/* The read comes first, because it may discover the drop. */
sluice_status st_generation_read_unless_dropped(st_log *log, uint64_t number, st_record *ret_record,
                                                st_generation *ret_generation, sluice_error *err)
{
    const sluice_status status = st_generation_read(log, number, ret_record, ret_generation, err);
    if (status != SLUICE_NOT_FOUND || st_log_known_until(log, number) == number)
        return status;
    pf_error_clear(err);
    *ret_generation = (st_generation){.merge = st_log_known_until(log, number)};
    return SLUICE_OK;
}

sluice_status st_log_fork(st_log *log, st_fork *ret_fork, sluice_error *err)
{
    st_opening opening = {0};
    PF_TRY(st_opening_read(log, &opening, NULL, err));
    *ret_fork = opening.fork;
    st_opening_free(&opening);
    return SLUICE_OK;
}

sluice_status st_lineage_parent(st_graph *graph, st_log *log, st_log **ret_parent, uint64_t *ret_number,
                                uint32_t *ret_last, sluice_error *err)
{
    st_fork fork;
    *ret_parent = NULL;
    if (st_log_incarnation(log) == ST_MAIN_INCARNATION) /* spares decoding its opening record */
        return SLUICE_OK;
    PF_TRY(st_log_fork(log, &fork, err));
    if (fork.incarnation == 0)
        return SLUICE_OK;
    PF_TRY(st_graph_log(graph, fork.incarnation, ret_parent, err));
    *ret_number = fork.generation;
    *ret_last = fork.index;
    return SLUICE_OK;
}

sluice_status st_lineage_log(st_graph *graph, st_log *log, uint64_t number, st_log **ret_log, uint32_t *ret_last,
                             sluice_error *err)
{
    *ret_last = ST_INDEX_LAST;
    for (unsigned forks = 0; forks < ST_FORKS_MAX; forks++) {
        st_log *parent = NULL;
        uint64_t fork = 0;
        uint32_t last = ST_INDEX_LAST;
        *ret_log = log;
        PF_TRY(st_lineage_parent(graph, log, &parent, &fork, &last, err));
        if (!parent || number > fork)
            return SLUICE_OK;
        *ret_last = number == fork ? last : ST_INDEX_LAST;
        log = parent;
    }
    return pf_fail(err, SLUICE_CORRUPT, "branch forks form a cycle");
}

sluice_status st_lineage_begin(st_graph *graph, st_log *log, uint64_t number, uint32_t index, st_lineage_walk *ret_walk,
                               sluice_error *err)
{
    *ret_walk = (st_lineage_walk){.graph = graph, .next = number};
    PF_TRY(st_lineage_log(graph, log, number, &ret_walk->log, &ret_walk->last, err));
    if (index < ret_walk->last)
        ret_walk->last = index;
    return SLUICE_OK;
}

void st_lineage_end(st_lineage_walk *walk)
{
    st_generation_free(&walk->generation);
    st_record_free(&walk->record);
    walk->generation = (st_generation){0};
    walk->record = (st_record){0};
}

/* Reads the next older generation, or moves to the parent's log if this one has no more. */
static sluice_status step_back(st_lineage_walk *walk, sluice_error *err)
{
    if (walk->next == 0 || walk->next < st_log_first(walk->log)) {
        if (++walk->forks == ST_FORKS_MAX)
            return pf_fail(err, SLUICE_CORRUPT, "branch forks form a cycle");
        return st_lineage_parent(walk->graph, walk->log, &walk->log, &walk->next, &walk->last, err);
    }
    st_lineage_end(walk);
    PF_TRY(st_generation_read_unless_dropped(walk->log, walk->next, &walk->record, &walk->generation, err));
    walk->index = walk->generation.commit_count;
    if (walk->last < walk->index) /* a branch, or the walk, begins in the middle of it */
        walk->index = walk->last + 1;
    walk->last = ST_INDEX_LAST;
    walk->next = st_log_known_until(walk->log, walk->next - 1);
    return SLUICE_OK;
}

sluice_status st_lineage_next(st_lineage_walk *walk, const st_commit **ret_commit, sluice_error *err)
{
    *ret_commit = NULL;
    while (walk->log && walk->index == 0)
        PF_TRY(step_back(walk, err));
    if (walk->log)
        *ret_commit = &walk->generation.commits[--walk->index];
    return SLUICE_OK;
}

sluice_status st_lineage_each(st_graph *graph, st_log *log, st_lineage_fn *each, void *context, sluice_error *err)
{
    st_lineage_walk walk = {.graph = graph, .log = log, .next = st_log_end(log).number, .last = ST_INDEX_LAST};
    const st_commit *commit = NULL;
    sluice_status status = SLUICE_OK;
    for (bool stop = false; !stop && status == SLUICE_OK;) {
        status = st_lineage_next(&walk, &commit, err);
        if (!commit)
            break;
        status = each(context, &walk.generation, walk.index, &stop, err);
    }
    st_lineage_end(&walk);
    return status;
}

/* The generation from which gc has retained all of this log; 0 if none has expired. */
static uint64_t find_boundary(st_graph *graph, const st_log *log)
{
    st_control control = {0};
    uint64_t below = 0;
    if (st_control_read_boundary(graph, st_log_incarnation(log), &control, NULL) == SLUICE_OK && control.boundary_count)
        below = control.boundaries[0].below;
    st_control_free(&control);
    return below;
}

/* A branch that gc has not reached yet is expected to expire as its parent does. */
int64_t st_history_retained_since(st_graph *graph, uint64_t incarnation)
{
    st_log *log = NULL;
    uint64_t below = 0;
    sluice_status status = st_graph_log(graph, incarnation, &log, NULL);
    for (unsigned forks = 0; status == SLUICE_OK && log && below == 0 && forks < ST_FORKS_MAX; forks++) {
        below = find_boundary(graph, log);
        if (below == 0)
            status = st_lineage_parent(graph, log, &log, &(uint64_t){0}, &(uint32_t){0}, NULL);
    }
    if (below == 0)
        return 0;
    const uint64_t end = st_log_end(log).number; /* the boundary may be newer than this handle's view of the log */
    st_record record = {0};
    st_generation generation = {0};
    status = st_generation_read(log, below < end ? below : end, &record, &generation, NULL);
    const int64_t since_us = status == SLUICE_OK ? generation.head_time_us : 0;
    st_generation_free(&generation);
    st_record_free(&record);
    return since_us;
}

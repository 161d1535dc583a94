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

static sluice_status each_of_generation(st_log *log, uint64_t number, uint32_t last, st_lineage_fn *each, void *context,
                                        bool *stop, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status;
    PF_GOTO(status, done, st_generation_read_unless_dropped(log, number, &record, &generation, err));
    uint32_t count = generation.commit_count;
    if (last != ST_INDEX_LAST && last + 1 < count) /* the branch begins in the middle of it */
        count = last + 1;
    for (uint32_t i = count; i > 0 && !*stop; i--)
        PF_GOTO(status, done, each(context, &generation, i - 1, stop, err));
done:
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

sluice_status st_lineage_each(st_graph *graph, st_log *log, st_lineage_fn *each, void *context, sluice_error *err)
{
    uint64_t end = st_log_end(log).number;
    uint32_t last = ST_INDEX_LAST;
    bool stop = false;
    for (unsigned forks = 0; forks < ST_FORKS_MAX; forks++) {
        st_log *parent = NULL;
        uint64_t fork = 0;
        uint32_t fork_last = ST_INDEX_LAST;
        for (uint64_t number = end; number >= st_log_first(log) && number > 0 && !stop;
             number = st_log_known_until(log, number - 1))
            PF_TRY(each_of_generation(log, number, number == end ? last : ST_INDEX_LAST, each, context, &stop, err));
        if (stop)
            return SLUICE_OK;
        PF_TRY(st_lineage_parent(graph, log, &parent, &fork, &fork_last, err));
        if (!parent)
            return SLUICE_OK;
        log = parent;
        end = fork;
        last = fork_last;
    }
    return pf_fail(err, SLUICE_CORRUPT, "branch forks form a cycle");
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

/*
 * Finding the holders of old history (holders.h), by the rules of retention.h: a branch keeps the state at which it began.
 */
#include "coord/control/holders.h"
#include "platform/check.h"
#include "store/state/lineage.h"

typedef struct search {
    st_graph *graph;
    const st_reach *clean;
    co_holder_fn *each;
    void *context;
} search;

/* A log that cannot be read counts as older, so that it is named. */
static bool is_older(const search *s, uint64_t incarnation, uint64_t generation)
{
    for (unsigned forks = 0; forks < ST_FORKS_MAX && incarnation != s->clean->incarnation; forks++) {
        st_log *log = NULL;
        st_fork fork = {0};
        if (st_graph_log(s->graph, incarnation, &log, NULL) != SLUICE_OK ||
            st_log_fork(log, &fork, NULL) != SLUICE_OK || fork.incarnation == 0)
            return true;
        incarnation = fork.incarnation;
        generation = fork.generation < generation ? fork.generation : generation;
    }
    return incarnation != s->clean->incarnation || generation < s->clean->generation;
}

static sluice_status visit_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    const search *s = context;
    const bool holds = incarnation == s->clean->incarnation ? incarnation != ST_MAIN_INCARNATION
                                                            : !name || is_older(s, incarnation, UINT64_MAX);
    return holds ? s->each(s->context, &(co_holder){"branch", name, NULL}, err) : SLUICE_OK;
}

static sluice_status visit_reader(void *context, const co_reader *reader, sluice_error *err)
{
    const search *s = context;
    return is_older(s, reader->incarnation, reader->generation)
               ? s->each(s->context, &(co_holder){"reader", reader->branch, reader}, err)
               : SLUICE_OK;
}

sluice_status co_holders_list(st_graph *graph, const st_reach *clean, co_holder_fn *each, void *context,
                              sluice_error *err)
{
    search s = {graph, clean, each, context};
    st_control control = {0};
    sluice_status status = SLUICE_OK;
    PF_TRY(st_ref_list(graph, visit_branch, &s, err));
    PF_TRY(st_control_read(graph, &control, err));
    for (uint32_t i = 0; i < control.checkpoint_count && status == SLUICE_OK; i++)
        if (is_older(&s, control.checkpoints[i].incarnation, control.checkpoints[i].generation))
            status = each(context, &(co_holder){"checkpoint", control.checkpoints[i].name, NULL}, err);
    st_control_free(&control);
    return status == SLUICE_OK ? co_readers_list(graph, visit_reader, &s, err) : status;
}

/*
 * The shared region of a graph's standing runners (see host/base/host.h): their owner tokens and gates.
 * Each graph has its own, which no runner of another
 * graph has mapped.
 *
 * A runner's slot in the region is assigned before its fork. Its token is revoked once it is reaped, and the slot is
 * reused only after its gates are released. If the region is poisoned, its runners are killed and a new one is made,
 * which costs only time.
 */
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "shm/gate_table.h"
#include <string.h>

#define SLOTS_MIN 4u
#define SLOTS_MAX 64u
#define TASKS     1u /* standing runners have no pool */
#define GATES     256u
#define HOLDS     128u

static sluice_status make(host_graph *graph, sluice_error *err)
{
    uint32_t slot_count = graph->config.max_jobs * 2; /* a runner that leaves keeps its slot until it is gone */
    slot_count = slot_count < SLOTS_MIN ? SLOTS_MIN : slot_count > SLOTS_MAX ? SLOTS_MAX : slot_count;
    const shm_config config = {.workers = slot_count, .tasks = TASKS, .gates = GATES, .holds = HOLDS};
    PF_TRY(shm_region_make(&config, &graph->region, err));
    pf_descriptor_close(&graph->region.memory.fd); /* runners inherit the mapping */
    graph->slot_count = slot_count;
    for (uint32_t i = 0; i < slot_count; i++)
        graph->slot_taken[i] = false;
    graph->latch = (co_latch_watch){.latch = &graph->region.gates->latch};
    return SLUICE_OK;
}

void host_region_free(host_graph *graph)
{
    if (graph->slot_count > 0)
        shm_region_free(&graph->region);
    graph->slot_count = 0;
}

bool host_region_is_damaged(const host_graph *graph)
{
    return graph->slot_count > 0 && shm_region_state(&graph->region) == SHM_POISONED;
}

sluice_status host_region_assign(host_graph *graph, host_runner *runner, sluice_error *err)
{
    if (graph->slot_count == 0)
        PF_TRY(make(graph, err));
    for (uint32_t i = 0; i < graph->slot_count; i++) {
        if (graph->slot_taken[i])
            continue;
        graph->slot_taken[i] = true;
        runner->token = shm_slot_assign(&graph->region, i);
        runner->has_slot = true;
        return SLUICE_OK;
    }
    return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the graph has %u processes", graph->slot_count);
}

void host_region_revoke(host_runner *runner)
{
    if (runner->has_slot)
        shm_slot_revoke(&runner->graph->region, runner->token.slot);
}

bool host_region_clean_up(host_runner *runner)
{
    host_graph *graph = runner->graph;
    uint32_t slot = runner->token.slot;
    if (!runner->has_slot)
        return true;
    bool released = shm_gates_bury(&graph->region, slot, NULL) == SLUICE_OK;
    if (!released && !host_region_is_damaged(graph))
        return false; /* a latch is busy: at the next turn */
    shm_progress_drop(&graph->region, slot);
    shm_wake_all(&graph->region);
    graph->slot_taken[slot] = false;
    runner->has_slot = false;
    return true;
}

static void kill_by_pid(host_server *host, const host_graph *graph, int32_t pid)
{
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        host_runner *runner = &host->runners[i];
        if (runner->has_slot && runner->graph == graph && runner->child.pid == pid)
            pf_child_kill(&runner->child);
    }
}

static bool any_runner_has_slot(host_server *host, const host_graph *graph, bool kill)
{
    bool any = false;
    for (uint32_t i = 0; i < HOST_RUNNERS_MAX; i++) {
        host_runner *runner = &host->runners[i];
        if (!runner->has_slot || runner->graph != graph)
            continue;
        any = true;
        if (kill)
            pf_child_kill(&runner->child);
    }
    return any;
}

static void note_given_up(host_graph *graph)
{
    if (graph->given_up_count == HOST_GIVEN_UP_MAX)
        memmove(graph->given_up, graph->given_up + 1, --graph->given_up_count * sizeof graph->given_up[0]);
    graph->given_up[graph->given_up_count++] = graph->region.header->epoch;
}

void host_regions_tick(host_server *host, int64_t now)
{
    for (host_graph *graph = host->active; graph; graph = graph->active_next) {
        if (graph->slot_count == 0)
            continue;
        if (host_region_is_damaged(graph)) {
            if (!any_runner_has_slot(host, graph, true)) {
                host_log("error", "region-made-anew", "graph=%u", graph->number);
                note_given_up(graph);
                host_region_free(graph);
            }
            continue;
        }
        if (graph->runners + graph->queued + graph->running == 0) { /* it is most of an open graph's memory */
            host_region_free(graph);
            continue;
        }
        /* A holder that is stopped: everybody of the graph waits for it. */
        if (co_latch_is_stuck(&graph->latch, now))
            kill_by_pid(host, graph, graph->latch.owner);
    }
}

void host_regions_leave(host_server *host, const host_graph *own, bool has_slot)
{
    for (host_graph *graph = host->active; graph; graph = graph->active_next) {
        if (graph != own || !has_slot)
            host_region_free(graph);
        if (graph != own)
            pf_shared_memory_free(&graph->shared_memory);
    }
}

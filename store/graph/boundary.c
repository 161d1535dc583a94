/*
 * What collection has let go of (graph.h, st_boundary), in the control state.
 *
 * A reader pins a generation and then asks here; collection publishes its boundary and then looks at the pins: so one
 * of the two sees the other. The boundaries as of the newest control record that this handle has seen stay at hand.
 */
#include "store/graph/boundary.h"
#include "store/graph/internal.h"

#include "platform/array.h"
#include "platform/check.h"
#include <stdlib.h>
#include <string.h>

static int compare_incarnation(const void *incarnation, const void *item)
{
    const st_boundary *boundary = item;
    return pf_compare_u64(incarnation, &boundary->incarnation);
}

/* The first that is not below the incarnation. */
static uint32_t bound(const st_control *control, uint64_t incarnation)
{
    return (uint32_t)pf_items_lower_bound(control->boundaries, control->boundary_count, sizeof(st_boundary),
                                          &incarnation, compare_incarnation);
}

const st_boundary *st_control_find_boundary(const st_control *control, uint64_t incarnation)
{
    uint32_t at = bound(control, incarnation);
    bool found = at < control->boundary_count && control->boundaries[at].incarnation == incarnation;
    return found ? &control->boundaries[at] : NULL;
}

sluice_status st_control_set_boundary(st_control *control, const st_boundary *boundary, sluice_error *err)
{
    st_range *kept = calloc((size_t)boundary->kept_count + 1, sizeof(*kept));
    if (!kept)
        return pf_fail_memory(err);
    if (boundary->kept_count > 0)
        memcpy(kept, boundary->kept, boundary->kept_count * sizeof(*kept));
    st_control_drop_boundary(control, boundary->incarnation);
    st_boundary *grown = realloc(control->boundaries, ((size_t)control->boundary_count + 1) * sizeof(*grown));
    if (!grown) {
        free(kept);
        return pf_fail_memory(err);
    }
    control->boundaries = grown;
    uint32_t at = bound(control, boundary->incarnation);
    memmove(grown + at + 1, grown + at, (control->boundary_count - at) * sizeof(*grown));
    grown[at] = *boundary;
    grown[at].kept = kept;
    control->boundary_count++;
    return SLUICE_OK;
}

void st_control_drop_boundary(st_control *control, uint64_t incarnation)
{
    uint32_t at = bound(control, incarnation);
    if (!st_control_find_boundary(control, incarnation))
        return;
    free(control->boundaries[at].kept);
    control->boundary_count--;
    memmove(control->boundaries + at, control->boundaries + at + 1,
            (control->boundary_count - at) * sizeof(*control->boundaries));
}

static int compare_last(const void *generation, const void *item)
{
    const st_range *range = item;
    return pf_compare_u64(generation, &range->last);
}

uint32_t st_boundary_seek(const st_boundary *boundary, uint64_t generation)
{
    return (uint32_t)pf_items_lower_bound(boundary->kept, boundary->kept_count, sizeof(st_range), &generation,
                                          compare_last);
}

bool st_boundary_dropped(const st_boundary *boundary, uint64_t generation)
{
    if (!boundary || generation >= boundary->below)
        return false;
    const uint32_t at = st_boundary_seek(boundary, generation);
    return at == boundary->kept_count || generation < boundary->kept[at].first;
}

sluice_status st_control_read_boundary(st_graph *graph, uint64_t incarnation, st_control *ret_control,
                                       sluice_error *err)
{
    const bool readable = st_control_refresh(graph, NULL) == SLUICE_OK;
    const st_boundary *boundary = readable ? st_control_find_boundary(&graph->now, incarnation) : NULL;
    *ret_control = (st_control){0};
    return boundary ? st_control_set_boundary(ret_control, boundary, err) : SLUICE_OK;
}

sluice_status st_graph_is_collected(st_graph *graph, uint64_t incarnation, uint64_t generation, bool *ret_collected,
                                    sluice_error *err)
{
    *ret_collected = false;
    if (graph->damaged) /* what is not there is not found */
        return SLUICE_OK;
    PF_TRY(st_control_refresh(graph, err));
    *ret_collected = st_boundary_dropped(st_control_find_boundary(&graph->now, incarnation), generation);
    return SLUICE_OK;
}

sluice_status st_graph_was_collected(st_graph *graph, uint64_t incarnation, uint64_t generation, bool *ret_collected,
                                     sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_control_log(graph, &log, err));
    PF_TRY(st_log_catch_up(log, err));
    if (graph->now_at != st_log_end(log).number)
        PF_TRY(st_control_refresh(graph, err));
    *ret_collected = st_boundary_dropped(st_control_find_boundary(&graph->now, incarnation), generation);
    return SLUICE_OK;
}

sluice_status st_graph_is_voided(st_graph *graph, const pf_id *epoch, bool *ret_voided, sluice_error *err)
{
    PF_TRY(st_control_refresh(graph, err));
    *ret_voided = st_control_is_voided(&graph->now, epoch);
    return SLUICE_OK;
}

sluice_status st_fail_collected(uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    sluice_status status = pf_fail(err, SLUICE_NOT_FOUND, "generation %llu was collected: its rows have expired",
                                   (unsigned long long)generation);
    pf_details(err, "{\"collected\":true,\"incarnation\":\"%llu\",\"generation\":\"%llu\"}",
               (unsigned long long)incarnation, (unsigned long long)generation);
    pf_hint(err, "gc expired it; use a checkpoint or a larger --keep to retain history");
    return status;
}

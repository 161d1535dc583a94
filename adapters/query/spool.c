/*
 * Taking the effect from a graph on which statements have run (adapters/query/statement.h).
 *
 * A small effect lists its writes in memory. Those of a large one go to a spool under the write's attempt
 * (adapters/mutate/mutate_spool.h). The route is chosen from their numbers, before anything is planned. On a nearly full
 * disk, an effect that fits in memory stays there, unless it spools no values or saves space by borrowing.
 */
#include "adapters/mutate/mutate_spool.h"
#include "adapters/query/statement.h"
#include "platform/check.h"
#include "platform/test_switch.h"
#include "platform/volume/free_space.h"
#include "query/graph/graph_memory.h"
#include "store/read/reader.h"
#include "worker/load/borrow.h"

#define ROOM_FACTOR 4u /* times the pending writes: for the spool, a scratch copy, and the commit with its runs */

typedef struct type_writes {
    uint64_t all, updates, deletes;
} type_writes;

static sluice_status count_write(void *context, const qy_write *write, sluice_error *err)
{
    type_writes *counts = (type_writes *)context + write->type;
    (void)err;
    counts->all++;
    counts->updates += write->kind == QY_WRITE_UPDATE;
    counts->deletes += write->kind == QY_WRITE_DELETE;
    return SLUICE_OK;
}

static bool has_room_for_spool(const st_snapshot *base, const qy_graph *graph)
{
    /* SLUICE_TEST_FULL_DISK=1: it has none. */
    return !pf_test_switch("SLUICE_TEST_FULL_DISK", 0) &&
           pf_volume_free_bytes(st_graph_volume(base->graph)) / ROOM_FACTOR >= qy_graph_memory(graph);
}

sluice_status ad_effect_is_large(st_snapshot *base, qy_graph *graph, bool *ret_large, sluice_error *err)
{
    const st_schema *schema = qy_graph_schema(graph);
    const uint64_t rows = qy_graph_pending_rows(graph);
    type_writes *counts = NULL;
    uint32_t tables = 0;
    bool may_borrow = false, only_deletes = true;
    *ret_large = qy_graph_has_spilled(graph);
    if (*ret_large || !mut_needs_spool(schema, rows, 1, true))
        return SLUICE_OK;
    const bool has_room = has_room_for_spool(base, graph);
    *ret_large = has_room && mut_needs_spool(schema, rows, schema->type_count, false);
    if (*ret_large) /* it does not matter how the rows are spread */
        return SLUICE_OK;
    PF_TRY(PF_NEW(counts, schema->type_count, err));
    sluice_status status = qy_graph_each_write(graph, count_write, counts, err);
    for (uint32_t i = 0; i < schema->type_count && status == SLUICE_OK; i++) {
        tables += counts[i].all > 0;
        only_deletes &= counts[i].deletes == counts[i].all;
        if (counts[i].updates > 0 && !may_borrow)
            status = wk_may_borrow(base, &schema->types[i], counts[i].updates, &may_borrow, err);
    }
    *ret_large = (has_room || may_borrow || only_deletes) && mut_needs_spool(schema, rows, tables, may_borrow);
    free(counts);
    return status;
}

typedef struct spool_feed {
    mut_spool *spool;
    PF_ARRAY(mut_cell) cells;
} spool_feed;

static sluice_status spool_write(void *context, const qy_write *write, sluice_error *err)
{
    spool_feed *feed = context;
    if (write->kind == QY_WRITE_DELETE)
        return mut_spool_delete(feed->spool, write->type, write->place, err);
    PF_TRY(PF_ARRAY_RESERVE(&feed->cells, write->field_count, err));
    const mut_typed record = ad_record_of(write, feed->cells.items);
    return write->kind == QY_WRITE_UPDATE ? mut_spool_update(feed->spool, write->place, &record, err)
                                          : mut_spool_insert(feed->spool, &record, err);
}

sluice_status ad_take_effect(co_write *write, qy_graph *graph, qy_effect *ret_effect, mut_spool **ret_spool,
                             sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base);
    bool is_large = false;
    *ret_spool = NULL;
    PF_TRY(ad_effect_is_large(write->base, graph, &is_large, err));
    if (!is_large)
        return qy_graph_effect(graph, ret_effect, err);
    PF_ALWAYS(pf_sha256_equal(&qy_graph_view(graph)->digest, &base->digest)); /* or its places mean other rows */
    PF_TRY(qy_graph_effect_without_writes(graph, ret_effect, err));
    qy_graph_make_room_for_loader(graph);
    PF_TRY(mut_spool_open(write, ret_effect->schema ? ret_effect->schema : qy_graph_view(graph)->schema,
                          qy_graph_pending_rows(graph), ret_spool, err));
    spool_feed feed = {.spool = *ret_spool};
    const sluice_status status = qy_graph_each_write(graph, spool_write, &feed, err);
    PF_ARRAY_FREE(&feed.cells);
    return status == SLUICE_OK ? mut_spool_seal(feed.spool, err) : status;
}

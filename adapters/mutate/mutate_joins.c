/*
 * The rules of a large mutation that involve several rows (mutate_bulk.h).
 *
 * The edges of deleted nodes are found by a join for each end of each edge type. Unique tuples, endpoints and
 * cardinality are the load's probes (worker/load/probe.h), of the staged rows against the base without its deleted rows.
 */
#include "adapters/common/deletes.h"
#include "adapters/common/record_limits.h"
#include "adapters/mutate/mutate_bulk.h"
#include "platform/check.h"
#include "store/read/semi_join.h"
#include "worker/load/probe.h"
#include <stdlib.h>

#define WORKER_ROWS (UINT64_C(1) << 19) /* to join, that are worth a worker */

/* ---- the edges of deleted nodes ---- */

typedef struct edge_end {
    uint32_t edge, node; /* types */
    st_run_use use;
    st_row_set *attached; /* edges at deleted nodes, which must be deleted too */
} edge_end;

typedef struct cascade {
    mut_bulk *bulk;
    edge_end *ends;
    st_row_set **detached; /* per type: the edges at detached nodes */
} cascade;

static sluice_status open_sides(const mut_job *job, st_snapshot *base, const edge_end *end, st_join_side *ret_nodes,
                                st_join_side *ret_edges, sluice_error *err)
{
    *ret_nodes = (st_join_side){.use = ST_RUN_KEY};
    *ret_edges = (st_join_side){.use = end->use};
    PF_TRY(st_table_reader_get(base, job->types[end->node].def->table, &ret_nodes->reader, err));
    return st_table_reader_get(base, job->types[end->edge].def->table, &ret_edges->reader, err);
}

/* The rows of a join are no progress in records. */
static sluice_status poll_only(void *context, uint64_t rows, sluice_error *err)
{
    (void)rows;
    return st_watch_step(*(const st_watch *)context, 0, err);
}

typedef struct edge_finder {
    st_row_set *edges;
    st_watch watch;
} edge_finder;

static sluice_status add_edge(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const edge_finder *finder = context;
    (void)stop;
    PF_TRY(st_row_set_add(finder->edges, ST_PLACE(fragment, position), err));
    return st_row_set_count(finder->edges) % ST_WATCH_ROWS ? SLUICE_OK
                                                           : st_watch_step(finder->watch, ST_WATCH_ROWS, err);
}

static sluice_status put_edges(co_task *task, st_join_side nodes, st_join_side edges, sluice_error *err)
{
    edge_finder finder = {.watch = {poll_only, &task->watch}};
    st_row_iterator rows = {.set = nodes.rows};
    sluice_status status = SLUICE_OK;
    PF_TRY(st_row_set_new(&finder.edges, err));
    if (st_join_looks_up(st_row_set_count(nodes.rows), &edges))
        for (uint64_t place; status == SLUICE_OK && st_row_next(&rows, &place);)
            status = st_join_row(&nodes, place, &edges, add_edge, &finder, err);
    else
        status = st_semi_join(edges, nodes, finder.watch, finder.edges, err);
    if (status == SLUICE_OK)
        status = co_put_rows(&task->result, finder.edges, err);
    st_row_set_free(finder.edges);
    return status;
}

static sluice_status find_edges(void *context, co_task *task, sluice_error *err)
{
    const cascade *all = context;
    const edge_end *end = &all->ends[task->index];
    st_row_set *const *places = all->bulk->tables[end->node].places, *deleted = NULL;
    st_join_side nodes, edges;
    sluice_status status;
    PF_TRY(open_sides(all->bulk->job, task->write->base, end, &nodes, &edges, err));
    nodes.rows = places[MUT_DETACHED];
    PF_TRY(put_edges(task, nodes, edges, err));
    PF_TRY(st_row_set_new(&deleted, err));
    PF_GOTO(status, done, st_row_set_add_set(deleted, places[MUT_DELETED], err));
    /* A detached node has no edge of the base left, unless one was inserted again. */
    if (st_row_set_count(all->bulk->tables[end->edge].places[MUT_RETURNED]) == 0)
        PF_GOTO(status, done, st_row_set_remove_set(deleted, places[MUT_DETACHED], err));
    nodes.rows = deleted;
    status = put_edges(task, nodes, edges, err);
done:
    st_row_set_free(deleted);
    return status;
}

static sluice_status collect_edges(void *context, uint32_t index, co_result *result, sluice_error *err)
{
    const cascade *all = context;
    edge_end *end = &all->ends[index];
    if (!all->detached[end->edge])
        PF_TRY(st_row_set_new(&all->detached[end->edge], err));
    PF_TRY(co_take_rows(result, all->detached[end->edge], err));
    PF_TRY(st_row_set_new(&end->attached, err));
    return co_take_rows(result, end->attached, err);
}

/* The batches have decided, and declared, the edges that records name. */
static sluice_status delete_rows(mut_job *job, mut_type *type, mut_table *table, st_row_set *detached,
                                 sluice_error *err)
{
    st_table_reader *reader = NULL;
    if (!detached && st_row_set_count(table->places[MUT_DELETED]) == 0)
        return SLUICE_OK;
    PF_TRY(mut_reader(job, type, &reader, err));
    if (detached) {
        PF_TRY(st_row_set_remove_set(detached, table->places[MUT_RETURNED], err));
        PF_TRY(st_row_set_remove_set(detached, table->places[MUT_DELETED], err));
        PF_TRY(ad_commit_delete(job->write, reader, detached, AD_LISTED_MAX, err));
        PF_TRY(st_row_set_add_set(table->places[MUT_DELETED], detached, err));
    }
    return ad_row_ids(reader, table->places[MUT_DELETED], table->deleted_ids, err);
}

/* Notes the first record that deleted a node with one of the end's attached edges. */
static sluice_status refuse_attached(const mut_bulk *bulk, const edge_end *end, sluice_error *err)
{
    mut_job *job = bulk->job;
    const mut_table *table = &bulk->tables[end->node];
    const st_run_entry *deletions = (const void *)table->deletions.data, *first = NULL;
    st_row_set *refused = NULL;
    st_join_side nodes, edges;
    st_join_value value;
    char key[MUT_KEY_ROOM];
    PF_TRY(open_sides(job, job->write->base, end, &nodes, &edges, err));
    nodes.rows = table->places[MUT_DELETED];
    edges.rows = end->attached;
    PF_TRY(st_row_set_new(&refused, err));
    sluice_status status = st_semi_join(nodes, edges, (st_watch){poll_only, &job->watch}, refused, err);
    for (size_t i = 0; i < table->deletions.length / sizeof *deletions; i++)
        if (st_row_set_contains(refused, deletions[i].hash) && (!first || deletions[i].position < first->position))
            first = &deletions[i];
    st_row_set_free(refused);
    PF_TRY(status);
    if (!first)
        return pf_fail(err, SLUICE_CORRUPT, "the runs of table %llu disagree with its rows",
                       (unsigned long long)edges.reader->table);
    PF_TRY(st_join_read(&nodes, first->hash, &value, err));
    mut_format_key(value.key.columns, value.count, value.key.row, key);
    mut_fault_attached(job, (uint32_t)first->position, &job->types[end->node], key, &job->types[end->edge]);
    return SLUICE_OK;
}

static sluice_status run_cascade(cascade *all, sluice_error *err)
{
    mut_job *job = all->bulk->job;
    mut_table *tables = all->bulk->tables;
    static const co_task_phase finding = {"edges", find_edges, collect_edges, .worker_work = WORKER_ROWS};
    co_tasks tasks = {.phase = &finding, .context = all};
    for (uint32_t i = 0; i < job->type_count; i++)
        for (uint32_t k = 0; k < job->types[i].ends; k++) {
            const edge_end end = {i, (uint32_t)(mut_end_type(job, &job->types[i], k) - job->types),
                                  k == 0 ? ST_RUN_FROM : ST_RUN_TO, NULL};
            uint64_t count = st_row_set_count(tables[end.node].places[MUT_DELETED]) +
                             st_row_set_count(tables[end.node].places[MUT_DETACHED]);
            st_join_side nodes, edges;
            job->types[end.node].probed |= tables[i].edit.add_count > 0;
            if (count == 0)
                continue;
            PF_TRY(open_sides(job, job->write->base, &end, &nodes, &edges, err));
            tasks.work += st_join_looks_up(count, &edges) ? count : st_join_rows(&edges);
            all->ends[tasks.count++] = end;
        }
    PF_TRY(co_write_tasks(job->write, all->bulk->pool, job->watch, &tasks, err));
    for (uint32_t i = 0; i < job->type_count; i++)
        PF_TRY(delete_rows(job, &job->types[i], &tables[i], all->detached[i], err));
    for (const edge_end *end = all->ends; end < all->ends + tasks.count; end++) {
        PF_TRY(st_row_set_remove_set(end->attached, tables[end->edge].places[MUT_DELETED], err));
        if (st_row_set_count(end->attached) > 0)
            PF_TRY(refuse_attached(all->bulk, end, err));
    }
    return SLUICE_OK;
}

sluice_status mut_cascade(mut_bulk *bulk, sluice_error *err)
{
    const size_t types = bulk->job->type_count;
    cascade all = {bulk, calloc(2 * types + 1, sizeof *all.ends), calloc(types + 1, sizeof(st_row_set *))};
    sluice_status status = all.ends && all.detached ? run_cascade(&all, err) : pf_fail_memory(err);
    for (size_t i = 0; all.ends && i < 2 * types; i++)
        st_row_set_free(all.ends[i].attached);
    for (size_t i = 0; all.detached && i < types; i++)
        st_row_set_free(all.detached[i]);
    free(all.ends);
    free(all.detached);
    return status;
}

/* ---- probes ---- */

typedef struct probe_task {
    wk_probe probe;
    wk_range range;
} probe_task;

typedef struct prober {
    mut_bulk *bulk;
    pf_buffer tasks; /* probe_task */
} prober;

static const st_unique *unique_of(const wk_probe *probe)
{
    return probe->rule == WK_RULE_UNIQUE ? st_type_find_unique(probe->type, probe->plan.unique) : NULL;
}

/* The staged fragments of the probe's types; without one, of all. They are borrowed: free only the two arrays. */
static sluice_status list_staged(const mut_bulk *bulk, const wk_probe *probe, wk_catalogue *catalogue,
                                 sluice_error *err)
{
    for (uint32_t t = 0; t < bulk->job->type_count; t++) {
        const st_type_def *def = bulk->job->types[t].def;
        const mut_table *table = &bulk->tables[t];
        const uint32_t copies = table->edit.add_count, count = copies + table->thin.add_count;
        if (probe && def != probe->type && def != probe->node)
            continue;
        PF_TRY(PF_RESIZE(catalogue->items, (size_t)catalogue->count + count + 1, err));
        PF_TRY(PF_RESIZE(catalogue->dead, (size_t)catalogue->count + count + 1, err));
        for (uint32_t i = 0; i < count; i++) {
            const bool is_thin = i >= copies;
            catalogue->dead[catalogue->count] = is_thin ? table->sources.items[i - copies].unchanged : NULL;
            wk_staged *item = &catalogue->items[catalogue->count++];
            *item = (wk_staged){.table = def->table,
                                .add = is_thin ? table->thin.adds[i - copies] : table->edit.adds[i],
                                .updates = is_thin || st_row_set_contains(table->updating, i)};
            if (probe)
                mut_order_name(&item->add, unique_of(probe), item->order);
        }
    }
    return SLUICE_OK;
}

static sluice_status hide_deleted(const mut_bulk *bulk, st_snapshot *base, const st_type_def *type, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(base, type->table, &reader, err));
    return st_reader_hide(reader, bulk->tables[type - bulk->job->schema->types].deleted_ids, err);
}

static sluice_status keep_first(void *context, const wk_event *event, sluice_error *err)
{
    wk_event *first = context;
    (void)err;
    if (event->record < first->record)
        *first = *event;
    return SLUICE_OK;
}

/* A side has the members of a composite endpoint one by one, but a model shows them as one value. */
static void format_own_key(const mut_type *type, const wk_key *key, char ret_text[MUT_KEY_ROOM])
{
    st_column leaves[ST_KEY_LEAVES_MAX], ends[2];
    const st_column *members[ST_RUN_COLUMNS_MAX];
    for (uint32_t i = 0; i < key->count; i++)
        leaves[i] = *key->columns[i];
    for (uint32_t i = 0, leaf = 0; i < type->key_count; i++) {
        const uint32_t width = i < type->ends ? type->specs[i].child_count : 0;
        if (width > 0)
            ends[i] =
                (st_column){.type = ST_STRUCT, .length = key->row + 1, .children = &leaves[leaf], .child_count = width};
        members[i] = width > 0 ? &ends[i] : &leaves[leaf];
        leaf += width > 0 ? width : 1;
    }
    mut_format_key(members, type->key_count, key->row, ret_text);
}

static sluice_status explain(mut_job *job, const wk_probe_run *run, const wk_event *event, sluice_error *err)
{
    const wk_probe *probe = run->probe;
    mut_type *type = mut_type_at(job, probe->type->table);
    const wk_catalogue alone = {.items = &run->catalogue->items[event->item], .count = 1};
    wk_side *side = NULL;
    wk_key key;
    char text[MUT_KEY_ROOM];
    wk_origin other = {0};
    PF_TRY(mut_type_need(job, type, err));
    if (probe->rule == WK_RULE_UNIQUE && !event->other_in_base)
        PF_TRY(wk_catalogue_origin(run->catalogue, event->other_item, event->other_position, &other, err));
    PF_TRY(wk_side_of_load(run->volume, probe->type, &alone, &side, err));
    sluice_status status = wk_side_key(side, &probe->plan, 0, event->position, &key, err);
    if (status == SLUICE_OK && probe->plan.use == ST_RUN_KEY) {
        format_own_key(type, &key, text);
        mut_fault_key(job, (uint32_t)event->record, type, text);
    } else if (status == SLUICE_OK) {
        mut_format_key(key.columns, key.count, key.row, text);
        if (probe->rule == WK_RULE_UNIQUE)
            mut_fault_unique(job, (uint32_t)event->record, type, unique_of(probe), text, (uint32_t)other.record);
        else
            (probe->rule == WK_RULE_ENDS ? mut_fault_endpoint : mut_fault_cardinality)(
                job, (uint32_t)event->record, type, probe->plan.use == ST_RUN_TO, text);
    }
    wk_side_close(side);
    return status;
}

/* An updated row is hidden from a unique probe and staged again. If it keeps its tuple it has the record 0, and so comes
 * before any row that takes the tuple. */
static sluice_status run_probe(void *context, co_task *task, sluice_error *err)
{
    const mut_bulk *bulk = ((const prober *)context)->bulk;
    const probe_task *own = (const probe_task *)(const void *)((const prober *)context)->tasks.data + task->index;
    wk_catalogue catalogue = {.spool = &task->spool};
    wk_event first = {.record = UINT64_MAX};
    wk_probe_run run = {.volume = task->spool.volume,
                        .spool = &task->spool,
                        .catalogue = &catalogue,
                        .probe = &own->probe,
                        .hidden = bulk->tables[own->probe.type - bulk->job->schema->types].places[MUT_UPDATED],
                        .range = own->range,
                        .each = keep_first,
                        .context = &first};
    mut_job job;
    sluice_status status;
    PF_GOTO(status, done, mut_begin_task(bulk, task, &job, err));
    PF_GOTO(status, done, st_watch_step(job.watch, 0, err));
    PF_GOTO(status, done, list_staged(bulk, &own->probe, &catalogue, err));
    PF_GOTO(status, done,
            st_snapshot_recast(task->write->base, st_snapshot_view(task->write->base)->schema, &run.base, err));
    PF_GOTO(status, done,
            hide_deleted(bulk, run.base, own->probe.rule == WK_RULE_ENDS ? own->probe.node : own->probe.type, err));
    PF_GOTO(status, done, wk_probe_check(&run, err));
    if (first.record != UINT64_MAX)
        PF_GOTO(status, done, explain(&job, &run, &first, err));
    job.fault.rule = own->probe.rule == WK_RULE_UNIQUE ? WK_RULE_END : own->probe.rule; /* as one model checks them */
    status = co_put(&task->result, &job.fault, sizeof job.fault, err);
done:
    st_snapshot_close(run.base);
    free(catalogue.items);
    free(catalogue.dead);
    mut_model_free(&job);
    return status;
}

static sluice_status collect_fault(void *context, uint32_t index, co_result *result, sluice_error *err)
{
    (void)index, (void)err;
    mut_take_fault(result, &((prober *)context)->bulk->job->fault);
    return SLUICE_OK;
}

/* The keys are settled. Any other rule matters only if the batches have read what it depends on. */
static bool is_needed(const co_write *write, const wk_probe *probe)
{
    const st_changes *changes = &write->delta.changes;
    const ad_keys keys = {.type = probe->type, .use = probe->plan.use, .unique = probe->plan.unique};
    if (unique_of(probe) && unique_of(probe)->lookup)
        return false;
    for (uint32_t i = 0; keys.use != ST_RUN_KEY && i < changes->count; i++)
        if (ad_change_is(write, &changes->items[i], AD_ADD, &keys))
            return true;
    return false;
}

static sluice_status run_probes(mut_bulk *bulk, bool of_keys, sluice_error *err)
{
    mut_job *job = bulk->job;
    prober all = {.bulk = bulk};
    static const co_task_phase probing = {"probe", run_probe, collect_fault, .worker_work = WORKER_ROWS};
    co_tasks tasks = {.phase = &probing, .context = &all};
    wk_catalogue catalogue = {0};
    wk_probe *probes = NULL;
    uint32_t count = 0;
    sluice_status status;
    PF_GOTO(status, done, list_staged(bulk, NULL, &catalogue, err));
    PF_GOTO(status, done, wk_probes_make(job->schema, &catalogue, &probes, &count, err));
    for (uint32_t i = 0; i < count; i++) {
        const bool is_wanted = of_keys ? probes[i].plan.use == ST_RUN_KEY : is_needed(job->write, &probes[i]);
        if (of_keys) /* so that it passes over the inserts that replace deleted rows */
            probes[i].removed = bulk->tables[probes[i].type - job->schema->types].places[MUT_RETURNED];
        const uint32_t ranges = is_wanted ? wk_probe_ranges(&probes[i]) : 0;
        for (uint32_t k = 0; k < ranges; k++, tasks.count++)
            PF_GOTO(status, done,
                    pf_buffer_append(&all.tasks, &(probe_task){probes[i], wk_probe_range(ranges, k)},
                                     sizeof(probe_task), err));
        tasks.work += ranges > 0 ? probes[i].entries : 0;
    }
    status = co_write_tasks(job->write, bulk->pool, job->watch, &tasks, err);
done:
    pf_buffer_free(&all.tasks);
    free(probes);
    free(catalogue.items);
    free(catalogue.dead);
    return status;
}

sluice_status mut_probe_keys(mut_bulk *bulk, sluice_error *err)
{
    return run_probes(bulk, true, err);
}

sluice_status mut_probe(mut_bulk *bulk, sluice_error *err)
{
    return run_probes(bulk, false, err);
}

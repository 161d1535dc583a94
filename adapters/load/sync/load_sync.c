/*
 * Loads that make types equal to their input, and write only the differences (--mode sync).
 *
 *   | phase       | task                         | result                                                    |
 *   | members     | a chunk of a type's records  | the names in their `_extra` (worker/load/given.h)         |
 *   | fingerprint | a slice of either side       | its rows that meet the filter (worker/load/diff.h)        |
 *   | compare     | a range of fingerprints      | the vanished rows, and a list of added and updated ones   |
 *   | (leader)    | an edge type without a key   | vanished edges that added rows update (load_sync_keyless.c) |
 *   | orphans     | an endpoint of an edge type  | the remaining edges of vanished nodes                     |
 *   | complete    | a chunk of an input          | its added and updated rows, written as an upsert does it  |
 *
 * The probes then check the written rows against the base without the removed ones. Unchanged rows need no check: they
 * hold in the base, and can only lose an endpoint, which `orphans` finds.
 */
#include "adapters/load/sync/load_sync.h"
#include "adapters/load/load_carried.h"
#include "adapters/load/load_redo.h"
#include "store/labels/row_filter.h"
#include "store/read/semi_join.h"
#include "worker/load/complete.h"
#include <stdio.h>

enum step {
    TYPES = 1,
    MEMBERS,
    SLICES,
    VANISHED,
    PAIRED,
    REMOVED
}; /* each but the first reads the results of a phase */
static sluice_status state_get(load_job *job, enum step step, sluice_error *err);

/* ---- types ---- */

static load_sync_type *sync_of_item(const load_job *job, uint32_t item)
{
    return load_sync_of(job, job->files[job->catalogue.items[item].argument].columns.type);
}

/* Members matter only where stored rows may have some. */
static sluice_status list_tallied(load_job *job, sluice_error *err)
{
    load_sync_state *state = job->plan.state;

    for (uint32_t item = 0; item < job->catalogue.count; item++) {
        if (job->catalogue.items[item].add.fragment.rows == 0)
            continue;
        const wk_diff *diff = &sync_of_item(job, item)->diff;
        const bool needs_labels =
            !diff->type->edge && st_type_stores_labels(diff->type) && !wk_keep_knows_labels(diff->keep);
        if (diff->buckets > 0 && (st_type_spills(diff->type) || needs_labels))
            PF_TRY(PF_ARRAY_PUSH(&state->tallied, err, item));
    }
    return SLUICE_OK;
}

static sluice_status open_types(load_job *job, sluice_error *err)
{
    load_sync_state *state = job->plan.state;
    const st_schema *schema = job->payload.schema;

    PF_TRY(PF_NEW(state->types, schema->type_count, err));
    PF_TRY(wk_keep_list_open(schema, job->spec->options->keep, job->spec->options->keep_count, &state->listed, err));
    PF_TRY(st_notes_read(st_snapshot_view(job->plan.stored), NULL, &state->notes, err));
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        load_sync_type *sync = load_sync_of(job, type);
        PF_TRY(st_row_set_new(&sync->vanished, err));
        PF_TRY(st_row_set_new(&sync->removed, err));
        sync->first_slice = state->slices;
        if (!load_is_named(job, type))
            continue;
        if (job->spec->options->where && !load_only_adds(job, type) && !load_sync_has_only_links(job, type))
            PF_TRY(load_sync_open_filter(job, type, sync, err));
        PF_TRY(load_sync_open_keep(job, &state->listed, &state->notes, type, &job->plan.arena, &sync->keep, err));
        sync->diff = (wk_diff){.spool = &job->runner.spool,
                               .type = type,
                               .catalogue = &job->catalogue,
                               .filter = sync->filter,
                               .covered = load_scoped_rows(&job->scoped, type->table),
                               .keep = &sync->keep,
                               .plan = job->plan.number,
                               .seed = pf_xxh64_of(&job->plan.commit, sizeof job->plan.commit),
                               .slice_rows = load_slice_rows()};
        if (load_only_adds(job, type)) {
            PF_TRY(st_row_set_new(&sync->nothing, err));
            sync->diff.covered = sync->nothing;
        }
        PF_TRY(st_table_reader_get(job->plan.base, type->table, &sync->diff.reader, err));
        PF_TRY(wk_diff_open(&sync->diff, err));
        state->slices += sync->diff.slice_count;
    }
    PF_TRY(load_sync_cover_links(job, err));
    return list_tallied(job, err);
}

/* ---- the members that records give ---- */

static sluice_status tally_members(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    wk_member_tally tally = {0};

    PF_TRY(state_get(job, TYPES, err));
    const uint32_t item = ((const load_sync_state *)job->plan.state)->tallied.items[task->index];
    sluice_status status = wk_tally_add_chunk(&tally, &job->runner.spool, sync_of_item(job, item)->diff.type,
                                              &job->catalogue.items[item], WK_ALL_ROWS, err);
    if (status == SLUICE_OK)
        status = co_put(&task->result, tally.counts.items, tally.counts.count * sizeof *tally.counts.items, err);
    wk_tally_free(&tally);
    return status;
}

static sluice_status collect_members(void *context, uint32_t task, co_result *result, sluice_error *err)
{
    const load_job *job = context;
    load_sync_type *sync = sync_of_item(job, ((const load_sync_state *)job->plan.state)->tallied.items[task]);
    const co_result counts = co_take(result);
    wk_member_count count;

    for (size_t at = 0; at + sizeof count <= counts.length; at += sizeof count) {
        memcpy(&count, counts.data + at, sizeof count);
        PF_TRY(wk_tally_add(&sync->members, count, err));
    }
    return SLUICE_OK;
}

static const co_task_phase members_phase = {
    "members", tally_members, collect_members, .id = 95, .input = &load_plan_input, .after = load_after_result};

static sluice_status read_members(load_job *job, sluice_error *err)
{
    load_sync_state *state = job->plan.state;

    PF_TRY(co_phase_collect(&job->runner, &members_phase, (uint32_t)state->tallied.count, err));
    for (load_sync_type *sync = state->types; sync < state->types + job->payload.schema->type_count; sync++)
        if (sync->diff.type)
            PF_TRY(load_sync_open_kept(job, sync, err));
    return SLUICE_OK;
}

/* ---- fingerprints ---- */

/* False for a slice of stored rows if the bounds of its batches exclude them all. */
static sluice_status may_meet_filter(const wk_diff *diff, uint32_t slice, bool *ret_may, sluice_error *err)
{
    const wk_diff_side *side = &diff->stored;

    *ret_may = !diff->filter || slice < side->first_slice;
    if (*ret_may)
        return SLUICE_OK;
    const uint64_t first = (slice - side->first_slice) * diff->slice_rows, total = side->starts[side->fragments];
    for (uint64_t row = first; !*ret_may && row < total && row - first < diff->slice_rows;) {
        const uint64_t place = wk_diff_place(side, row);
        st_fragment *fragment = NULL;
        uint64_t offset = 0;
        uint32_t batch = 0;
        PF_TRY(st_table_reader_fragment(diff->reader, (uint32_t)(place >> 32), &fragment, err));
        st_fragment_locate(fragment, (uint32_t)place, &batch, &offset);
        *ret_may = st_row_filter_may_pass(diff->filter, fragment, batch);
        row += st_fragment_batch_rows(fragment, batch) - offset;
    }
    return SLUICE_OK;
}

static sluice_status fingerprint(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    wk_diff_slice slice = {.outside = WK_DIFF_NO_ROW};
    bool is_read = true;

    PF_TRY(state_get(job, MEMBERS, err));
    const load_sync_type *sync = load_sync_of(job, job->payload.schema->types);
    while (task->index >= sync->first_slice + sync->diff.slice_count)
        sync++;
    PF_TRY(may_meet_filter(&sync->diff, task->index - sync->first_slice, &is_read, err));
    if (is_read)
        PF_TRY(wk_diff_fingerprint(&sync->diff, task->index - sync->first_slice, &slice, err));
    return co_put(&task->result, &slice, sizeof slice, err);
}

static const co_task_phase fingerprint_phase = {"fingerprint", fingerprint, .id = 97, .input = &load_plan_input,
                                                .after = load_after_result};

static sluice_status read_slices(load_job *job, sluice_error *err)
{
    load_sync_state *state = job->plan.state;

    for (load_sync_type *sync = state->types; sync < state->types + job->payload.schema->type_count; sync++) {
        for (uint32_t i = 0; i < sync->diff.slice_count; i++)
            PF_TRY(co_result_copy(&job->runner, &fingerprint_phase, sync->first_slice + i, &sync->diff.slices[i],
                                  sizeof *sync->diff.slices, err));
        sync->covered = wk_diff_selected(&sync->diff, &sync->diff.stored);
        if (sync->linked && !sync->diff.type->edge)
            sync->covered = st_row_set_count(sync->linked);
        sync->first_join = state->joins;
        state->joins += wk_diff_joins(&sync->diff);
    }
    return SLUICE_OK;
}

/* A row outside the filter is a bad row of its chunk. */
static sluice_status refuse_outside(load_job *job, const wk_diff *diff, sluice_error *err)
{
    for (uint32_t i = 0; i < diff->staged.end_slice; i++) {
        const uint64_t place = diff->slices[i].outside;
        if (place == WK_DIFF_NO_ROW)
            continue;
        wk_staged *item = &job->catalogue.items[place >> 32];
        wk_fault fault = {0};
        wk_fault_set(&fault, SLUICE_CONSTRAINT_CHECK, "the row does not match --where %s", job->spec->options->where);
        (void)snprintf(fault.hint, sizeof fault.hint, "remove the row from the input, or widen --where");
        fault.argument = item->argument;
        fault.record = wk_staged_record(item, (uint32_t)place);
        PF_TRY(load_fault_locate(job, item, &fault, err));
        wk_fault_least(&item->least, &fault);
        break;
    }
    return SLUICE_OK;
}

/* ---- the comparison ---- */

static const load_sync_type *type_of_join(const load_job *job, uint32_t join)
{
    const load_sync_type *sync = load_sync_of(job, job->payload.schema->types + job->payload.schema->type_count - 1);

    while (join < sync->first_join)
        sync--;
    return sync;
}

static sluice_status list_changes(load_job *job, uint32_t join, st_row_set *vanished, sluice_error *err)
{
    const load_sync_type *sync = type_of_join(job, join);
    char name[WK_SPOOL_NAME];
    wk_events changes;

    load_sync_changes_name(job, join, name);
    PF_TRY(wk_events_begin(&job->runner.spool, name, &changes, err));
    sluice_status status = wk_diff_join(&sync->diff, join - sync->first_join, &changes, vanished, err);
    if (status == SLUICE_OK)
        return wk_events_end(&changes, err);
    wk_events_abandon(&changes);
    return status;
}

static sluice_status compare(void *context, co_task *task, sluice_error *err)
{
    st_row_set *vanished = NULL;

    PF_TRY(state_get(context, SLICES, err));
    PF_TRY(st_row_set_new(&vanished, err));
    sluice_status status = list_changes(context, task->index, vanished, err);
    if (status == SLUICE_OK)
        status = co_put_rows(&task->result, vanished, err);
    st_row_set_free(vanished);
    return status;
}

static sluice_status collect_vanished(void *context, uint32_t join, co_result *result, sluice_error *err)
{
    return co_take_rows(result, type_of_join(context, join)->vanished, err);
}

static const co_task_phase compare_phase = {
    "compare", compare, collect_vanished, .id = 98, .input = &load_plan_input, .after = load_after_result};

static sluice_status find_keep(load_job *job, const st_type_def *type, const wk_keep **ret_keep, sluice_error *err)
{
    PF_TRY(state_get(job, SLICES, err));
    *ret_keep = load_sync_of(job, type)->diff.keep;
    return SLUICE_OK;
}

static bool may_pair(const st_type_def *type)
{
    return type && type->edge && !wk_type_has_key(type);
}

/* Sets the places of the slice's rows that a list has. */
static sluice_status apply_changes(const char *name, wk_complete *slice, uint32_t item, bool *ret_found,
                                   sluice_error *err)
{
    wk_event_array changes = {0};
    const sluice_status status =
        wk_events_find(slice->spool, name, item, slice->low, slice->high, &changes, ret_found, err);

    for (size_t i = 0; i < changes.count; i++) {
        const wk_event *change = &changes.items[i];
        slice->places[change->position - slice->low] =
            change->has_other ? wk_row_code(change->other_item, change->other_position) : WK_MATCH_NONE;
    }
    free(changes.items);
    return status;
}

static sluice_status match(load_job *job, wk_complete *slice, uint32_t item, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    bool found = false;

    PF_TRY(state_get(job, SLICES, err));
    const load_sync_type *sync = load_sync_of(job, slice->type);
    for (uint64_t i = 0; i < slice->high - slice->low; i++)
        slice->places[i] = sync->diff.buckets > 0 ? WK_COMPLETE_PASSED : WK_MATCH_NONE; /* else the base has no rows */
    for (uint32_t join = 0, joins = wk_diff_joins(&sync->diff); join < joins; join++) {
        load_sync_changes_name(job, sync->first_join + join, name);
        PF_TRY(apply_changes(name, slice, item, &found, err));
        if (!found)
            return load_sync_fail_without_list(name, err);
    }
    if (!may_pair(slice->type))
        return SLUICE_OK;
    load_sync_pairs_name(job, slice->type, name);
    return apply_changes(name, slice, item, &found, err);
}

/* ---- edges without a key ---- */

static sluice_status pair_edges(load_job *job, sluice_error *err)
{
    const load_sync_state *state = job->plan.state;

    for (const load_sync_type *sync = state->types; sync < state->types + job->payload.schema->type_count; sync++)
        if (may_pair(sync->diff.type) && !job->spec->options->overwrites && st_row_set_count(sync->vanished) > 0)
            PF_TRY(load_sync_pair_edges(job, sync, err));
    return SLUICE_OK;
}

static sluice_status add_paired(void *places, const wk_event *pair, sluice_error *err)
{
    return st_row_set_add(places, wk_row_code(pair->other_item, pair->other_position), err);
}

static sluice_status spare_paired(const load_job *job, load_sync_type *sync, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    st_row_set *places = NULL;
    sluice_status status;

    load_sync_pairs_name(job, sync->diff.type, name);
    PF_TRY(st_row_set_new(&places, err));
    PF_GOTO(status, done, wk_events_each(&job->runner.spool, name, add_paired, places, &(bool){0}, err));
    sync->paired = st_row_set_count(places);
    status = st_row_set_remove_set(sync->vanished, places, err);
done:
    st_row_set_free(places);
    return status;
}

static sluice_status read_pairs(load_job *job, sluice_error *err)
{
    const load_sync_state *state = job->plan.state;

    for (load_sync_type *sync = state->types; sync < state->types + job->payload.schema->type_count; sync++)
        if (may_pair(sync->diff.type) && st_row_set_count(sync->vanished) > 0)
            PF_TRY(spare_paired(job, sync, err));
    return SLUICE_OK;
}

/* ---- the edges of vanished nodes ---- */

/* The task's endpoint. Past the last task, its type is NULL and *ret_tasks their number. */
static struct load_orphan endpoint_of(const load_job *job, uint32_t task, uint32_t *ret_tasks)
{
    const st_schema *schema = job->payload.schema;

    *ret_tasks = 0;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        for (unsigned end = 0; type->edge && end < 2; end++)
            if (st_row_set_count(load_sync_of(job, &schema->types[end ? type->to : type->from])->vanished) > 0 &&
                (*ret_tasks)++ == task)
                return (struct load_orphan){.type = type, .use = end ? ST_RUN_TO : ST_RUN_FROM};
    return (struct load_orphan){0};
}

static sluice_status add_edge(void *edges, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)stop;
    return st_row_set_add(edges, ST_PLACE(fragment, position), err);
}

static sluice_status find_edges(load_job *job, const struct load_orphan *end, st_row_set *found, sluice_error *err)
{
    const st_type_def *type = end->type;
    const load_sync_type *node =
        load_sync_of(job, &job->payload.schema->types[end->use == ST_RUN_TO ? type->to : type->from]);
    const st_join_side nodes = {.reader = node->diff.reader, .rows = node->vanished, .use = ST_RUN_KEY};
    st_join_side edges = {.use = end->use};
    st_row_iterator rows = {.set = node->vanished};

    PF_TRY(st_table_reader_get(job->plan.base, type->table, &edges.reader, err));
    if (st_join_looks_up(st_row_set_count(node->vanished), &edges))
        for (uint64_t place; st_row_next(&rows, &place);)
            PF_TRY(st_join_row(&nodes, place, &edges, add_edge, found, err));
    else
        PF_TRY(st_semi_join(edges, nodes, (st_watch){0}, found, err));
    return st_row_set_remove_set(found, load_sync_of(job, type)->vanished, err);
}

static sluice_status find_orphans(void *context, co_task *task, sluice_error *err)
{
    load_job *job = context;
    st_row_set *edges = NULL;
    uint64_t places[2] = {WK_DIFF_NO_ROW, WK_DIFF_NO_ROW}; /* the first edge of the input, and the first of all */
    uint32_t tasks;
    sluice_status status;

    PF_TRY(state_get(job, PAIRED, err));
    const struct load_orphan end = endpoint_of(job, task->index, &tasks);
    PF_ALWAYS(end.type);
    PF_TRY(st_row_set_new(&edges, err));
    PF_GOTO(status, done, find_edges(job, &end, edges, err));
    PF_GOTO(status, done, load_sync_find_in_input(load_sync_of(job, end.type), edges, &places[0], err));
    (void)st_row_set_read(edges, 0, &places[1], 1);
    PF_GOTO(status, done, co_put(&task->result, places, sizeof places, err));
    status = co_put_rows(&task->result, edges, err);
done:
    st_row_set_free(edges);
    return status;
}

static sluice_status collect_orphans(void *context, uint32_t task, co_result *result, sluice_error *err)
{
    const load_job *job = context;
    load_sync_state *state = job->plan.state;
    uint64_t places[2];
    uint32_t tasks;
    struct load_orphan orphan = endpoint_of(job, task, &tasks);

    co_take_copy(result, places, sizeof places);
    orphan.in_input = places[0] != WK_DIFF_NO_ROW;
    orphan.place = places[orphan.in_input || job->spec->options->detach ? 0 : 1];
    if (orphan.place != WK_DIFF_NO_ROW && (!state->orphan.type || orphan.in_input > state->orphan.in_input))
        state->orphan = orphan;
    return co_take_rows(result, load_sync_of(job, orphan.type)->removed, err);
}

static const co_task_phase orphans_phase = {
    "orphans", find_orphans, collect_orphans, .id = 99, .input = &load_plan_input, .after = load_after_result};

static uint32_t orphan_tasks(const load_job *job)
{
    uint32_t tasks;
    (void)endpoint_of(job, UINT32_MAX, &tasks);
    return tasks;
}

static sluice_status read_removed(load_job *job, sluice_error *err)
{
    const load_sync_state *state = job->plan.state;

    for (uint32_t i = 0; i < job->payload.schema->type_count; i++)
        PF_TRY(st_row_set_add_set(state->types[i].removed, state->types[i].vanished, err));
    return co_phase_collect(&job->runner, &orphans_phase, orphan_tasks(job), err);
}

/* ---- the mode ---- */

static void drop(load_job *job)
{
    load_sync_state *state = job->plan.state;

    for (uint32_t i = 0; state->types && i < job->payload.schema->type_count; i++) {
        wk_diff_close(&state->types[i].diff);
        wk_tally_free(&state->types[i].members);
        st_filter_free(state->types[i].filter);
        pf_buffer_free(&state->types[i].premises);
        st_row_set_free(state->types[i].vanished);
        st_row_set_free(state->types[i].nothing);
        st_row_set_free(state->types[i].linked);
        st_row_set_free(state->types[i].removed);
    }
    free(state->types);
    free(state->tallied.items);
    wk_keep_list_close(&state->listed);
    st_notes_free(&state->notes);
    load_upsert_drop(job);
    *state = (load_sync_state){0};
}

static sluice_status state_get(load_job *job, enum step step, sluice_error *err)
{
    load_sync_state *state = job->plan.state;
    sluice_status status = SLUICE_OK;

    while (status == SLUICE_OK && state->known < step)
        switch ((enum step)++ state->known) {
        case TYPES:
            status = open_types(job, err);
            break;
        case MEMBERS:
            status = read_members(job, err);
            break;
        case SLICES:
            status = read_slices(job, err);
            break;
        case VANISHED:
            status = co_phase_collect(&job->runner, &compare_phase, state->joins, err);
            break;
        case PAIRED:
            status = read_pairs(job, err);
            break;
        case REMOVED:
            status = read_removed(job, err);
            break;
        }
    if (status != SLUICE_OK)
        drop(job); /* never a part of it */
    return status;
}

static sluice_status find_changes(load_job *job, sluice_error *err)
{
    const load_sync_state *state = job->plan.state;

    PF_TRY(load_sync_check_names(job, err));
    job->runner.attempt.litter = true; /* the staged rows */
    PF_TRY(state_get(job, TYPES, err));
    PF_TRY(co_phase_run(&job->runner, &members_phase, (uint32_t)state->tallied.count, err));
    PF_TRY(state_get(job, MEMBERS, err));
    PF_TRY(load_sync_check_filter(job, err));
    PF_TRY(load_sync_check_keep(job, err));
    PF_TRY(co_phase_run(&job->runner, &fingerprint_phase, state->slices, err));
    PF_TRY(state_get(job, SLICES, err));
    for (uint32_t i = 0; i < job->payload.schema->type_count; i++)
        PF_TRY(refuse_outside(job, &state->types[i].diff, err));
    PF_TRY(co_phase_run(&job->runner, &compare_phase, state->joins, err));
    PF_TRY(state_get(job, VANISHED, err));
    PF_TRY(pair_edges(job, err));
    PF_TRY(state_get(job, PAIRED, err));
    PF_TRY(co_phase_run(&job->runner, &orphans_phase, orphan_tasks(job), err));
    PF_TRY(load_complete_run(job, err));
    return load_sync_check_ids(job, err);
}

static sluice_status make_probes(load_job *job, sluice_error *err)
{
    const wk_catalogue *rows = &((load_sync_state *)job->plan.state)->upsert.rows;

    PF_TRY(state_get(job, REMOVED, err));
    PF_TRY(load_upsert_added(job, err));
    for (uint32_t i = 0; i < rows->hidden_count; i++) {
        const st_type_def *type = st_schema_find_table(job->payload.schema, rows->hidden[i].table);
        PF_TRY(st_row_set_add_set(rows->hidden[i].rows, load_sync_of(job, type)->removed, err));
    }
    PF_TRY(load_probes_of(job, rows, err));
    for (uint32_t i = 0; i < job->plan.probe_count; i++) {
        wk_probe *probe = &job->plan.probes[i];
        probe->removed = load_sync_of(job, probe->rule == WK_RULE_ENDS ? probe->node : probe->type)->removed;
    }
    return SLUICE_OK;
}

const load_mode load_sync = {.needs_key = true,
                             .strict = true,
                             .lists_absent = true,
                             .phases =
                                 (const co_task_phase *const[]){&members_phase, &fingerprint_phase, &compare_phase,
                                                                &orphans_phase, LOAD_COMPLETE_PHASES, NULL},
                             .state_size = sizeof(load_sync_state),
                             .drop = drop,
                             .before = find_changes,
                             .match = match,
                             .keep = find_keep,
                             .probes = make_probes,
                             .after = load_sync_guard,
                             .added = load_upsert_added,
                             .declare = load_sync_declare,
                             .redo = &load_sync_redo};

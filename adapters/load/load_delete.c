/*
 * Loads that delete rows by key (--mode delete).
 *
 * The keys are staged like the rows of an upsert, and never committed. Under each plan, the key rule refuses those that
 * the base lacks. Then the probes of WK_RULE_DELETE list the rows of the base that hold a staged key: as their own, or
 * as an endpoint. Without --detach, an edge that is found only by an endpoint fails the load.
 *
 * For a type without a key, the row id takes its place (load_row_ids.c), or else both endpoints of an edge and all
 * properties that the row gives (worker/load/by_values.h).
 */
#include "adapters/common/commit.h"
#include "adapters/load/load_redo.h"
#include "store/arrow/bits.h"
#include "store/read/row_cursor.h"

typedef struct deletes { /* the leader's */
    load_upsert_state upsert;
    /* Places in the base, per type of the schema: */
    st_row_set **named;    /* of the rows that hold a staged key as their own */
    st_row_set **places;   /* of those, and of their edges */
    wk_staged_rows *given; /* per type; in any process. See wk_probe.given */
    bool orphans;
    wk_event orphan; /* the first in input order */
} deletes;

static sluice_status add_join(load_plan *plan, uint32_t key, const st_type_def *type, st_run_use use, sluice_error *err)
{
    const wk_probe join = {.rule = WK_RULE_DELETE,
                           .type = plan->probes[key].type,
                           .node = use == ST_RUN_KEY ? plan->probes[key].node : NULL,
                           .plan = plan->probes[key].plan,
                           .entries = plan->probes[key].entries,
                           .given = plan->probes[key].given,
                           .joined = type,
                           .joined_use = use};
    return PF_APPEND(plan->probes, plan->probe_count, err, join);
}

static sluice_status gives_properties(const load_job *job, const st_type_def *edge, bool *ret_gives, sluice_error *err)
{
    const uint32_t columns = 2 + edge->property_count;

    *ret_gives = false;
    for (uint32_t item = 0; item < job->catalogue.count && !*ret_gives; item++) {
        const wk_staged *staged = &job->catalogue.items[item];
        uint8_t lacked[WK_ABSENT_BYTES];
        char name[WK_SPOOL_NAME];
        if (staged->table != edge->table || staged->add.fragment.rows == 0)
            continue;
        PF_TRY(wk_absent_columns(&job->runner.spool, load_absent_file(job, item, name), columns, 0,
                                 staged->add.fragment.rows, false, lacked, err));
        for (uint32_t i = 2; i < columns; i++)
            *ret_gives |= !st_bit(lacked, i);
    }
    return SLUICE_OK;
}

static sluice_status open_given(load_job *job, wk_probe *probe, sluice_error *err)
{
    deletes *found = job->plan.state;
    const st_schema *schema = job->payload.schema;
    bool gives = false;

    PF_TRY(gives_properties(job, probe->type, &gives, err));
    if (!gives)
        return SLUICE_OK;
    if (!found->given)
        PF_TRY(PF_NEW(found->given, schema->type_count, err));
    probe->given = &found->given[probe->type - schema->types];
    wk_staged_rows_free(probe->given);
    *probe->given = (wk_staged_rows){&job->runner.spool, probe->type, .reads_all = true};
    return load_list_staged(job, probe->given, err);
}

static bool compares_values(const load_job *job, const st_type_def *type)
{
    const deletes *found = job->plan.state;
    return found->given && found->given[type - job->payload.schema->types].type;
}

static sluice_status add_keyless(load_job *job, const st_type_def *type, sluice_error *err)
{
    wk_probe probe = {.rule = type->edge ? WK_RULE_IDENTITY : WK_RULE_KEY, .must_exist = true};

    for (uint32_t i = 0; i < job->catalogue.count; i++)
        if (job->catalogue.items[i].table == type->table) {
            probe.type = job->files[job->catalogue.items[i].argument].columns.type;
            probe.entries += job->catalogue.items[i].add.fragment.rows;
        }
    if (probe.entries == 0)
        return SLUICE_OK;
    probe.node = probe.type == type ? NULL : type;
    probe.plan = probe.node ? (wk_run_plan){.use = ST_RUN_KEY, .count = 1}
                            : (wk_run_plan){.use = ST_RUN_FROM, .columns = {0, 1}, .count = 2};
    if (!probe.node)
        PF_TRY(open_given(job, &probe, err));
    return PF_APPEND(job->plan.probes, job->plan.probe_count, err, probe);
}

static const st_type_def *stored_type(const wk_probe *key)
{
    return key->node ? key->node : key->type;
}

static sluice_status make_probes(load_job *job, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    load_plan *plan = &job->plan;
    uint32_t keys = 0;
    PF_TRY(load_probes_of(job, &job->catalogue, err));
    for (uint32_t i = 0; i < plan->probe_count; i++)
        if (plan->probes[i].plan.use == ST_RUN_KEY) {
            plan->probes[i].must_exist = true;
            plan->probes[keys++] = plan->probes[i];
        }
    plan->probe_count = keys;
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (!wk_type_has_key(&schema->types[i]))
            PF_TRY(add_keyless(job, &schema->types[i], err));
    keys = plan->probe_count;
    for (uint32_t i = 0; i < keys; i++) /* first, so that edges named by key are known when their nodes come */
        PF_TRY(add_join(plan, i, stored_type(&plan->probes[i]), ST_RUN_KEY, err));
    for (uint32_t i = 0; i < keys; i++)
        for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++) {
            if (edge->edge && &schema->types[edge->from] == stored_type(&plan->probes[i]))
                PF_TRY(add_join(plan, i, edge, ST_RUN_FROM, err));
            if (edge->edge && &schema->types[edge->to] == stored_type(&plan->probes[i]))
                PF_TRY(add_join(plan, i, edge, ST_RUN_TO, err));
        }
    return SLUICE_OK;
}

/* Skipped keys match nothing, so the joins need no dead rows. */
static sluice_status run_join(void *context, co_task *task, sluice_error *err)
{
    wk_probe_run run;
    PF_TRY(load_probe_of_task(context, WK_RULE_DELETE, task->index, &run, err));
    return load_list_write(context, run, task->name, err);
}

static const co_task_phase join_phase = {"join",
                                         run_join,
                                         .id = LOAD_PROBE_ID + WK_RULE_DELETE,
                                         .input = &load_plan_input,
                                         .streams = true,
                                         .after = load_after_result};

static sluice_status collect(void *context, const wk_event *event, sluice_error *err)
{
    load_job *job = context;
    deletes *found = job->plan.state;
    if (event->probe >= job->plan.probe_count || !job->plan.probes[event->probe].joined)
        return pf_fail(err, SLUICE_CORRUPT, "a task's result names no row");
    const wk_probe *probe = &job->plan.probes[event->probe];
    const uint32_t type = (uint32_t)(probe->joined - job->payload.schema->types);
    const uint64_t place = ST_PLACE(event->other_item, event->other_position);
    if (probe->joined_use == ST_RUN_KEY || job->spec->options->detach)
        return load_row_sets_add(probe->joined_use == ST_RUN_KEY ? found->named : found->places, type, &place, 1, err);
    if (load_row_sets_has(found->named, type, place))
        return SLUICE_OK;
    if (!found->orphans ||
        ST_PLACE(event->item, event->position) < ST_PLACE(found->orphan.item, found->orphan.position))
        found->orphan = *event;
    found->orphans = true;
    return SLUICE_OK;
}

static sluice_status count_deleted(load_job *job, co_write *write, sluice_error *err)
{
    (void)err;
    for (uint32_t i = 0; i < job->payload.schema->type_count; i++)
        write->delta.commit.deleted += load_row_sets_count(((const deletes *)job->plan.state)->places, i);
    return SLUICE_OK;
}

static sluice_status find_rows(load_job *job, co_write *write, sluice_error *err)
{
    const uint32_t tasks = load_probe_tasks(job, WK_RULE_DELETE), types = job->payload.schema->type_count;
    deletes *found = job->plan.state;
    wk_fault fault;
    write->attempt->litter = true; /* the staged keys */
    PF_TRY(PF_NEW(found->named, types, err));
    PF_TRY(PF_NEW(found->places, types, err));
    PF_TRY(co_phase_run(&job->runner, &join_phase, tasks, err));
    PF_TRY(load_lists_each(job, &join_phase, tasks, collect, job, err));
    if (found->orphans) {
        PF_TRY(load_fault_of_event(job, &found->orphan, &fault, err));
        return load_fail(job, &fault, err);
    }
    for (uint32_t i = 0; i < types; i++) {
        if (found->named[i] && !found->places[i])
            PF_TRY(st_row_set_new(&found->places[i], err));
        if (found->named[i])
            PF_TRY(st_row_set_add_set(found->places[i], found->named[i], err));
    }
    return count_deleted(job, write, err);
}

static const st_row_set *places_of(const load_job *job, const st_type_def *type)
{
    return ((const deletes *)job->plan.state)->places[type - job->payload.schema->types];
}

static uint64_t count(const load_job *job, const st_type_def *type)
{
    return st_row_set_count(places_of(job, type));
}

/* A delete reads its rows, that none of its keys is inserted, and that its nodes, and its pairs of endpoints, get no new
 * edges. An update restarts only a small one, which lists the unique tuples that it frees (ad_commit_delete). */
static sluice_status declare(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    PF_TRY(load_declare_delete(job, type, places_of(job, type), write, err));
    PF_TRY(load_declare_keys(job, type, CO_READ_KEY_ABSENT, write, err));
    if (compares_values(job, type)) /* an update may change which edges have them */
        PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, type->table, err));
    if (!type->edge)
        return load_declare_keys(job, type, CO_READ_EDGES_EMPTY, write, err);
    return wk_type_has_key(type) ? SLUICE_OK : load_declare_keys(job, type, CO_READ_COUNT, write, err);
}

static void drop(load_job *job)
{
    deletes *found = job->plan.state;

    load_row_sets_free(found->named, job->payload.schema->type_count);
    load_row_sets_free(found->places, job->payload.schema->type_count);
    for (uint32_t i = 0; found->given && i < job->payload.schema->type_count; i++)
        wk_staged_rows_free(&found->given[i]);
    free(found->given);
    load_upsert_drop(job);
}

/* ---- after a conflict ---- */

static sluice_status open_redo(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    deletes *found = redo->job->plan.state;

    of->vanished = &found->named[of - redo->types];
    of->removed = &found->places[of - redo->types];
    return redo->job->spec->options->skip_bad_rows ? load_dead_get(redo->job, WK_RULE_STRANDED, err) : SLUICE_OK;
}

static sluice_status decide_by(load_redo *redo, load_redo_type *of, const wk_probe *key, wk_finder *staged,
                               sluice_error *err)
{
    const wk_run_plan *stored = key->node ? &of->key : &key->plan;
    st_row_iterator before = {.set = of->was_vanished}, after = {.set = of->after};

    for (uint64_t place; st_row_next(&before, &place);) {
        PF_TRY(wk_finder_read(&of->old, stored, place, &redo->value, err));
        PF_TRY(wk_finder_find(&of->base, stored, &redo->value, err));
        if (of->base.found.count == 0) /* the key is now refused */
            return ad_redo_give_up(err);
    }
    for (uint64_t place; st_row_next(&after, &place);) {
        PF_TRY(wk_finder_read(&of->base, stored, place, &redo->value, err));
        PF_TRY(wk_finder_find(staged, &key->plan, &redo->value, err));
        if (staged->found.count > 0)
            PF_TRY(load_redo_vanish(of, place, true, err));
    }
    return SLUICE_OK;
}

static sluice_status decide(load_redo *redo, load_redo_type *of, sluice_error *err)
{
    const load_job *job = redo->job;
    sluice_status status = SLUICE_OK;

    if (compares_values(job, of->type))
        return ad_redo_give_up(err);
    for (uint32_t i = 0; i < job->plan.probe_count && status == SLUICE_OK; i++) {
        const wk_probe *key = &job->plan.probes[i];
        wk_finder staged;
        if (!key->must_exist || key->type->table != of->type->table)
            continue;
        status = wk_finder_of_load(&job->runner.spool, &job->catalogue, key->type, &staged, err);
        if (status == SLUICE_OK)
            status = decide_by(redo, of, key, &staged, err);
        wk_finder_close(&staged);
    }
    return status;
}

static const load_redo_mode redo_mode = {.removes = true, .open = open_redo, .decide = decide, .after = count_deleted};

const load_mode load_delete = {.takes_row_ids = true,
                               .partial = true,
                               .lists_absent = true,
                               .counts_deleted = true,
                               .phases = (const co_task_phase *const[]){&join_phase, NULL},
                               .state_size = sizeof(deletes),
                               .drop = drop,
                               .probes = make_probes,
                               .after = find_rows,
                               .count = count,
                               .declare = declare,
                               .redo = &redo_mode};

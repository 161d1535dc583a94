/*
 * Loads that delete rows by key (--mode delete).
 *
 * The keys are staged like the rows of an upsert, and never committed. Under each plan, the key rule refuses those that
 * the base lacks. Then the probes of WK_RULE_DELETE list the rows of the base that hold a staged key: as their own, or
 * as an endpoint. Without --detach, an edge that is found only by an endpoint fails the load.
 */
#include "adapters/common/commit.h"
#include "adapters/common/deletes.h"
#include "adapters/load/load_job.h"
#include "platform/check.h"
#include "worker/load/events.h"
#include <stdio.h>
#include <stdlib.h>

bool load_deletes(const load_job *job)
{
    return job->spec->options->mode == CO_LOAD_DELETE;
}

static sluice_status add_join(load_plan *plan, uint32_t key, const st_type_def *type, st_run_use use, sluice_error *err)
{
    wk_probe *probes = realloc(plan->probes, ((size_t)plan->probe_count + 1) * sizeof *probes);
    if (!probes)
        return pf_fail_memory(err);
    plan->probes = probes;
    probes[plan->probe_count++] = (wk_probe){.rule = WK_RULE_DELETE,
                                             .type = probes[key].type,
                                             .plan = probes[key].plan,
                                             .entries = probes[key].entries,
                                             .joined = type,
                                             .joined_use = use};
    return SLUICE_OK;
}

sluice_status load_delete_probes(load_job *job, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    load_plan *plan = &job->plan;
    uint32_t keys = 0;
    if (!load_deletes(job))
        return SLUICE_OK;
    for (uint32_t i = 0; i < plan->probe_count; i++)
        if (plan->probes[i].plan.use == ST_RUN_KEY) {
            plan->probes[i].must_exist = true;
            plan->probes[keys++] = plan->probes[i];
        }
    plan->probe_count = keys;
    for (uint32_t i = 0; i < keys; i++) /* first, so that edges named by key are known when their nodes come */
        PF_TRY(add_join(plan, i, plan->probes[i].type, ST_RUN_KEY, err));
    for (uint32_t i = 0; i < keys; i++)
        for (const st_type_def *edge = schema->types; edge < schema->types + schema->type_count; edge++) {
            if (edge->edge && &schema->types[edge->from] == plan->probes[i].type)
                PF_TRY(add_join(plan, i, edge, ST_RUN_FROM, err));
            if (edge->edge && &schema->types[edge->to] == plan->probes[i].type)
                PF_TRY(add_join(plan, i, edge, ST_RUN_TO, err));
        }
    return SLUICE_OK;
}

typedef struct collector {
    load_job *job;
    bool orphans;
    wk_event orphan; /* the first in input order */
} collector;

static sluice_status collect(void *context, const wk_event *event, sluice_error *err)
{
    collector *found = context;
    load_job *job = found->job;
    if (event->probe >= job->plan.probe_count || !job->plan.probes[event->probe].joined)
        return pf_fail(err, SLUICE_CORRUPT, "a task's result names no row");
    const wk_probe *probe = &job->plan.probes[event->probe];
    st_row_set **rows = &job->plan.deleted[probe->joined - job->payload.schema->types];
    uint64_t place = ST_PLACE(event->other_item, event->other_position);
    if (!*rows)
        PF_TRY(st_row_set_new(rows, err));
    if (probe->joined_use == ST_RUN_KEY || job->spec->options->detach)
        return st_row_set_add(*rows, place, err);
    if (st_row_set_contains(*rows, place))
        return SLUICE_OK;
    if (!found->orphans ||
        ST_PLACE(event->item, event->position) < ST_PLACE(found->orphan.item, found->orphan.position))
        found->orphan = *event;
    found->orphans = true;
    return SLUICE_OK;
}

sluice_status load_delete_run(load_job *job, co_write *write, sluice_error *err)
{
    const uint32_t phase = LOAD_PROBES + WK_RULE_DELETE, tasks = load_probe_tasks(job, phase);
    collector found = {.job = job};
    wk_fault fault;
    write->attempt->litter = true; /* the staged keys */
    job->plan.deleted_count = job->payload.schema->type_count;
    PF_TRY(load_row_sets_new(job->plan.deleted_count, &job->plan.deleted, err));
    if (tasks > 0)
        PF_TRY(job->executor->run(job->executor->context, phase | WK_PHASE_ANEW, tasks, err));
    for (uint32_t task = 0; task < tasks; task++) {
        char name[WK_SPOOL_NAME];
        bool exists = false;
        load_events_name(job->plan.number, phase, task, name);
        PF_TRY(wk_events_each(&job->spool, name, collect, &found, &exists, err));
        if (!exists)
            return pf_fail(err, SLUICE_INTERNAL, "the result of probe task %u is missing", task);
    }
    if (found.orphans) {
        PF_TRY(load_fault_of_event(job, &found.orphan, &fault, err));
        return load_fail(job, &fault, err);
    }
    for (uint32_t i = 0; i < job->plan.deleted_count; i++)
        write->delta.commit.deleted += st_row_set_count(job->plan.deleted[i]);
    return SLUICE_OK;
}

sluice_status load_delete_edit(const load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    const st_row_set *places = job->plan.deleted[type - job->payload.schema->types];
    st_edit edit = {.table = type->table};
    st_table_reader *reader = NULL;
    st_row_set *ids = NULL;
    sluice_status status;
    if (st_row_set_count(places) == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(write->base, type->table, &reader, err));
    PF_TRY(ad_commit_delete(write, reader, places, ST_LISTED_HASHES_MAX, err));
    PF_TRY(st_row_set_new(&ids, err));
    PF_GOTO(status, done, ad_row_ids(reader, places, ids, err));
    PF_GOTO(status, done, load_delete_ids(job, write, ids, &edit, err));
    status = load_add_edit(job, write, &edit, err);
done:
    st_row_set_free(ids);
    return status;
}

sluice_status load_delete_ids(const load_job *job, const co_write *write, const st_row_set *ids, st_edit *edit,
                              sluice_error *err)
{
    char attempt[PF_ID_TEXT], name[72];
    pf_id_text(&job->spool.attempt, attempt);
    (void)snprintf(name, sizeof name, "%s-p%u.gone", attempt, write->plan_number);
    return ad_edit_delete(job->spool.volume, name, ids, edit, err);
}

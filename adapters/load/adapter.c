/*
 * The adapter of loads: files into tables of an existing branch.
 *
 * Its effects are staged objects (fragments, runs, edits), which nothing sees until a generation names them, so the
 * intent is armed and confirmed in one write, and undoing is forgetting. Where a load has an effect that is visible by
 * itself (coord/effects.h), it is armed before the effect, confirmed after it, and undoing compares, then takes
 * back. Truth table of what recovery finds:
 *
 * | intent    | in the branch's history      | read set      | what is done                                           |
 * |-----------|------------------------------|---------------|--------------------------------------------------------|
 * | none      | -                            | -             | nothing: what was staged is litter (gc)                |
 * | armed     | not                          | -             | undo visible effects newest first, discard             |
 * | confirmed | its commit, equal delta      | -             | published: acknowledge, audit, retire                  |
 * | confirmed | its commit, another delta    | -             | CORRUPT: everything is kept                            |
 * | confirmed | not                          | still valid   | roll forward the exact delta: same commit, actor, time |
 * | confirmed | not                          | met by others | undo, discard; the winners are untouched               |
 * | any       | branch incarnation gone      | -             | undo, discard                                          |
 */
#include "adapters/common/commit.h"
#include "adapters/load/load_decimals.h"
#include "adapters/load/load_keys.h"
#include "adapters/load/load_redo.h"
#include "adapters/load/load_respelled.h"
#include "adapters/load/load_review.h"
#include "adapters/load/load_supplied.h"
#include "adapters/load/load_wide.h"
#include "adapters/registry.h"
#include "coord/effects.h"
#include "coord/stages/validate.h"
#include "store/graph/schemas.h"
#include "store/graph/transaction.h"
#include "store/rules/rule_check.h"
#include "store/state/notes.h"

static sluice_status stage_rows(load_job *job, co_write *write, sluice_error *err)
{
    bool is_staged = false, has_orphans = false;

    for (uint32_t edition = 0; !is_staged; edition++) {
        bool is_obsolete = false;
        write->attempt->litter |= edition > 0;
        PF_TRY(load_payload_begin_edition(job, write->base, edition, err));
        PF_TRY(load_keys_are_obsolete(job, write->base, &is_obsolete, err));
        if (!is_obsolete)
            PF_TRY(load_keys_stage_rows(job, write->base, &is_staged, err));
    }
    PF_TRY(load_keys_find_orphans(job, &has_orphans, err));
    write->attempt->litter |= has_orphans;
    write->attempt->litter |= job->names.set_count > 0; /* names are staged and not kept */
    for (uint32_t i = 0; i < job->catalogue.count; i++)
        write->attempt->litter |= job->catalogue.items[i].tries > 0;
    return SLUICE_OK;
}

/* Stages the rows again if a purge may have erased a key of their directories. */
static sluice_status renew_directories(load_job *job, co_write *write, sluice_error *err)
{
    bool is_obsolete = false;

    if (job->keys && !job->wide)
        PF_TRY(load_keys_are_obsolete(job, write->base, &is_obsolete, err));
    if (!is_obsolete)
        return SLUICE_OK;
    PF_TRY(load_discard_plan(job, err));
    return stage_rows(job, write, err);
}

static sluice_status digest_request(load_job *job, sluice_error *err)
{
    if (!job->spec->options->request)
        return load_request_digest(load_given(job), &job->request, err);
    job->request = *job->spec->options->request;
    return SLUICE_OK;
}

/* ---- with a binder (load_bound.h) ---- */

static sluice_status bind_and_stage(load_job *job, co_write *write, sluice_error *err)
{
    bool done = false;

    PF_TRY(load_boundaries_run(job->given, err));
    job->request = *job->given->spec->options->binder->request;
    PF_TRY(co_write_set_request(write, &job->request, &done, err));
    if (done)
        return SLUICE_OK;
    load_wide_drop(job);
    PF_TRY(load_bind(job, write, err));
    if (load_is_idle(job))
        return SLUICE_OK;
    if (job->layout)
        PF_TRY(load_wide_open(job, write->base, err));
    return job->wide ? load_inputs_check(job, err) : stage_rows(job, write, err);
}

static sluice_status renew_binding(load_job *job, co_write *write, sluice_error *err)
{
    bool holds = false;

    PF_TRY(job->given->spec->options->binder->holds(job, write->base, &holds, err));
    if (holds)
        return SLUICE_OK;
    write->attempt->litter = true; /* the rows staged so far */
    PF_TRY(load_discard_plan(job, err));
    return bind_and_stage(job, write, err);
}

/* ---- the steps ---- */

static sluice_status stage_payload(void *context, co_write *write, sluice_error *err)
{
    load_job *job = context;
    bool done = false;

    PF_TRY(load_discard_plan(job, err));
    if (job->spec->payload)
        return job->spec->payload(job, write, err);
    if (job->given)
        return bind_and_stage(job, write, err);
    PF_TRY(load_boundaries_run(job, err));
    PF_TRY(digest_request(job, err));
    PF_TRY(co_write_set_request(write, &job->request, &done, err));
    return done ? SLUICE_OK : stage_rows(job, write, err);
}

static sluice_status stage_schema(load_job *job, co_write *write, sluice_error *err)
{
    pf_sha256 identity;

    PF_TRY(st_schema_identity(job->payload.schema, &identity, err));
    if (pf_sha256_equal(&identity, &write->delta.schema_identity))
        return SLUICE_OK;
    return st_graph_store_schema(write->graph, job->payload.schema, &write->delta.new_schema, err);
}

/* Finds the outcome from all staged rows. */
static sluice_status run_full_pass(load_job *job, co_write *write, sluice_error *err)
{
    const load_mode *mode = job->spec->mode;
    const co_load_options *options = job->spec->options;

    PF_TRY(load_index_for_probes(job, true, err));
    PF_TRY(options->skip_bad_rows ? load_skip_run(job, err) : load_strict_run(job, err));
    if (options->mode == CO_LOAD_UPSERT)
        PF_TRY(load_count_superseded(job, err));
    if (mode->after)
        PF_TRY(mode->after(job, write, err));
    if (mode->added)
        PF_TRY(mode->added(job, err));
    return options->index && !options->dry_run && !job->plan.covered ? load_index_run(job, err) : SLUICE_OK;
}

/* Only the validator needs its edits. Its rows have been counted otherwise. */
static sluice_status declare_dry_run(load_job *job, co_write *write, sluice_error *err)
{
    st_commit *commit = &write->delta.commit;
    const uint64_t inserted = commit->inserted, updated = commit->updated, deleted = commit->deleted;
    bool validated = false;

    for (uint32_t i = 0; job->spec->options->mode != CO_LOAD_DELETE && i < job->spec->input_count && !validated; i++)
        validated = st_type_needs_validation(job->payload.schema, job->files[i].columns.type);
    if (validated)
        PF_TRY(load_declare(job, write, err));
    commit->inserted = inserted;
    commit->updated = updated;
    commit->deleted = deleted;
    return SLUICE_OK;
}

static sluice_status declare(load_job *job, co_write *write, sluice_error *err)
{
    const bool rewrites = write->delta.edit_count > 0;

    write->delta.commit.rejected = job->plan.rejected;
    if (job->spec->options->evolved)
        co_write_set_schema(write, job->payload.schema);
    if (job->spec->options->dry_run)
        return declare_dry_run(job, write, err);
    if (job->spec->options->evolved)
        PF_TRY(stage_schema(job, write, err));
    PF_TRY(load_declare(job, write, err));
    PF_TRY(
        load_redo_note(job, write, !rewrites && job->scoped.count == 0 && job->spec->options->moved_count == 0, err));
    return write->delta.edit_count > 0 ? PF_FAILPOINT(LOAD_AFTER_EDITS, err) : SLUICE_OK;
}

/* Meanwhile the write's base has the payload's schema. */
static sluice_status plan_staged_rows(load_job *job, co_write *write, sluice_error *err)
{
    st_snapshot *stored = write->base;
    bool redone = false;

    if (job->spec->options->evolved)
        PF_TRY(load_rewrite_run(job, write, err));
    PF_TRY(load_scoped_declare(job->spec->options, &job->scoped, write, err));
    PF_TRY(load_redo_run(job, write, &redone, err));
    if (!redone) {
        PF_TRY(load_discard_plan(job, err));
        PF_TRY(
            load_plan_begin(job, stored, &write->delta.commit.id, (load_rewriting){.rewritten = &write->delta}, err));
    }
    write->base = job->plan.base;
    sluice_status status = redone ? SLUICE_OK : run_full_pass(job, write, err);
    if (status == SLUICE_OK)
        status = declare(job, write, err);
    if (status == SLUICE_OK)
        status = load_find_respelled(job, write, err);
    write->base = stored;
    return status;
}

/* Records have no lines and cannot be skipped. So if they break a rule, the rows are staged, which names the bad one. */
static sluice_status plan_wide_rows(load_job *job, co_write *write, sluice_error *err)
{
    bool planned = false;

    PF_TRY(load_wide_plan(job, write, &planned, err));
    if (planned)
        return load_scoped_declare(job->spec->options, &job->scoped, write, err);
    load_wide_drop(job);
    job->respelled[0] = '\0';
    PF_TRY(co_write_begin_plan_again(write, err));
    PF_TRY(stage_rows(job, write, err));
    return plan_staged_rows(job, write, err);
}

static sluice_status annotate(load_job *job, co_write *write, sluice_error *err)
{
    const co_load_options *options = load_given(job)->spec->options;
    const st_view *base = st_snapshot_view(write->base);
    st_schema *evolved = NULL;

    if (options->dry_run)
        return load_decimals_judge(job, base->schema, write, err);
    if (st_delta_changes_schema(&write->delta))
        PF_TRY(st_graph_fetch_new_schema(write->graph, &write->delta.new_schema, &evolved, err));
    const st_schema *schema = evolved ? evolved : base->schema;
    sluice_status status = load_decimals_judge(job, schema, write, err);
    if (status == SLUICE_OK)
        status = load_supplied_note(job, schema, write, err);
    if (status == SLUICE_OK && options->annotate)
        status = options->annotate(options->annotate_context, base, schema, &write->delta, err);
    st_schema_free(evolved);
    return status == SLUICE_OK && st_delta_changes_notes(&write->delta) ? ad_gate_branch(write, err) : status;
}

/* Runs again after each conflict, over the same staged rows unless a binding or a directory no longer holds. */
static sluice_status make_plan(void *context, co_write *write, sluice_error *err)
{
    load_job *job = context;
    const co_load_options *request = load_given(job)->spec->options;
    const co_load_reads *const reads[] = {request->reads, request->coverage};

    job->older = write->delta.schema_identity;
    job->respelled[0] = '\0';
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++)
        if (reads[i])
            PF_TRY(reads[i]->check(reads[i]->context, write->graph, write->base, err));
    if (job->given)
        PF_TRY(renew_binding(job, write, err));
    if (load_is_idle(job))
        return load_review_plan(job, err);
    PF_TRY(renew_directories(job, write, err));
    PF_TRY(load_scoped_find(job->spec->options, write->base, &job->scoped, err));
    if (job->layout)
        PF_TRY(job->given->spec->options->binder->check_limits(job, write->base, err));
    PF_TRY((job->wide ? plan_wide_rows : plan_staged_rows)(job, write, err));
    load_keys_read_purges(job, write);
    PF_TRY(annotate(job, write, err));
    for (size_t i = 0; i < sizeof reads / sizeof *reads; i++)
        if (reads[i])
            PF_TRY(reads[i]->declare(reads[i]->context, st_snapshot_view(write->base)->schema, &write->reads, err));
    if (job->given)
        PF_TRY(job->given->spec->options->binder->add_reads(job, &write->reads, err));
    PF_TRY(load_review_plan(job, err));
    return job->given ? load_layout_note(job, &write->delta.commit.id, err) : SLUICE_OK;
}

const co_adapter ad_load = {
    .kind = "load",
    .version = 1,
    .arms = true,
    .replays = true,
    .retry_budget = 16,
    .payload = stage_payload,
    .plan = make_plan,
    .effects = &co_effects,
};

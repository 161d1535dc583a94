/*
 * Changes of the schema (adapters/schema/schema_change.h).
 *
 * The plan half parses and compares anew for each base: another schema change in between gives other steps. Numbers for
 * new types and properties are taken from control/ once for each schema of the base (gaps are allowed); folders of new tables and the
 * schema's file are durable before the intent is. The schema gate is taken alone; it is an order, the proof is the
 * schema's identity in every read set.
 */
#include "adapters/schema/schema_change.h"
#include "adapters/common/commit.h"
#include "adapters/registry.h"
#include "adapters/schema/schema_constraints.h"
#include "adapters/schema/schema_members.h"
#include "adapters/schema/schema_merge_rules.h"
#include "adapters/schema/schema_vectors.h"
#include "coord/stages/validate.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "store/graph/transaction.h"
#include "store/rules/rule_check.h"
#include "store/schema/copy.h"
#include "store/schema/points.h"
#include <stdlib.h>
#include <string.h>

static const char *const cost_names[] = {[CO_COST_METADATA] = "metadata",
                                         [CO_COST_CHECKS] = "checks rows",
                                         [CO_COST_LOSES] = "loses data",
                                         [CO_COST_REWRITES] = "rewrites rows",
                                         [CO_COST_REFUSED] = "refused"};

const char *co_step_cost_name(co_step_cost cost)
{
    return cost_names[cost];
}

void co_schema_plan_free(co_schema_plan *plan)
{
    st_evolution_free(&plan->evolution);
    st_schema_free(plan->newer);
    free(plan->steps);
    free(plan->label_changes.list.items);
    free(plan->spilled.items);
    ad_warnings_free(&plan->warnings);
    *plan = (co_schema_plan){0};
}

/* ---- what the rows make of the steps ---- */

static sluice_status judge_steps(st_snapshot *base, co_schema_plan *plan, sluice_error *err)
{
    PF_TRY(PF_NEW(plan->steps, (size_t)plan->evolution.count + 1, err));
    for (uint32_t i = 0; i < plan->evolution.count; i++) {
        PF_TRY(co_schema_judge(base, &plan->evolution.steps[i], &plan->steps[i], err));
        if (plan->steps[i].in_extra)
            plan->steps[i] = (co_schema_step){plan->evolution.steps[i].kind == ST_STEP_DROP_PROPERTY ? CO_COST_LOSES
                                                                                                     : CO_COST_REWRITES,
                                              plan->steps[i].rows, .in_extra = true};
    }
    return SLUICE_OK;
}

/* In an open graph, replaces the plan's schema by one in which other types repeat its drops and renames. */
static sluice_status spread_steps(st_snapshot *base, const char *text, size_t length, co_schema_plan *plan,
                                  sluice_error *err)
{
    const st_schema *older = st_snapshot_view(base)->schema;
    st_schema *parsed = NULL;
    bool has_any = false;
    for (const st_step *step = plan->evolution.steps; step < plan->evolution.steps + plan->evolution.count; step++)
        has_any |= step->kind == ST_STEP_DROP_PROPERTY || step->kind == ST_STEP_RENAME_PROPERTY;
    if (!older->open || !has_any)
        return SLUICE_OK;
    PF_TRY(st_schema_parse(text, length, "the schema", &parsed, err));
    sluice_status status = st_label_changes_recall(older, parsed, err);
    if (status == SLUICE_OK)
        status = schema_spread_changes(base, plan, parsed, err);
    co_schema_plan_free(plan);
    plan->newer = parsed;
    PF_TRY(status);
    return st_schema_evolve(older, plan->newer, &plan->evolution, err);
}

sluice_status co_schema_plan_make(st_snapshot *base, const char *text, size_t length, const char *file,
                                  co_schema_plan *ret_plan, sluice_error *err)
{
    co_schema_plan plan = {0};
    sluice_status status;
    PF_GOTO(status, failed, st_schema_parse(text, length, file, &plan.newer, err));
    PF_GOTO(status, failed, st_label_changes_recall(st_snapshot_view(base)->schema, plan.newer, err));
    PF_GOTO(status, failed, st_schema_evolve(st_snapshot_view(base)->schema, plan.newer, &plan.evolution, err));
    PF_GOTO(status, failed, spread_steps(base, text, length, &plan, err));
    PF_GOTO(status, failed, judge_steps(base, &plan, err));
    PF_GOTO(status, failed, schema_vectors_judge(base, &plan, err));
    PF_GOTO(status, failed, schema_members_judge(base, &plan, err));
    PF_GOTO(status, failed, schema_note_merge_rules(st_snapshot_view(base)->schema, &plan, err));
    PF_GOTO(status, failed, schema_warn_of_dropped_rules(st_snapshot_view(base)->schema, &plan, err));
    PF_GOTO(status, failed, schema_warn_of_dropped_constraints(st_snapshot_view(base)->schema, &plan, err));
    *ret_plan = plan;
    return SLUICE_OK;
failed:
    co_schema_plan_free(&plan);
    return status;
}

sluice_status co_schema_plan_merge_rules(st_snapshot *base, const char *const *texts, size_t count,
                                         co_schema_plan *ret_plan, sluice_error *err)
{
    const st_schema *older = st_snapshot_view(base)->schema;
    co_schema_plan plan = {0};
    sluice_status status;
    PF_GOTO(status, failed, schema_with_merge_rules(older, texts, count, &plan.newer, err));
    PF_GOTO(status, failed, st_schema_compare(older, plan.newer, &plan.evolution, err));
    PF_GOTO(status, failed, judge_steps(base, &plan, err));
    PF_GOTO(status, failed, schema_note_merge_rules(older, &plan, err));
    *ret_plan = plan;
    return SLUICE_OK;
failed:
    co_schema_plan_free(&plan);
    return status;
}

static bool rewrites_any(const st_snapshot *base, const co_schema_plan *plan)
{
    bool rewrites = false;
    for (uint32_t i = 0; i < plan->newer->type_count; i++)
        rewrites |= schema_rewrites(base, plan, &plan->newer->types[i]);
    return rewrites;
}

static sluice_status check_rules(st_snapshot *base, const co_schema_plan *plan, st_watch watch, sluice_error *err)
{
    st_validation validation = {.before = base, .watch = watch};
    PF_TRY(st_snapshot_recast(base, plan->newer, &validation.after, err));
    const sluice_status status = st_validate(&validation, err);
    st_snapshot_close(validation.after);
    return status;
}

sluice_status co_schema_plan_check(st_snapshot *base, const co_schema_plan *plan, st_watch watch, sluice_error *err)
{
    for (uint32_t i = 0; i < plan->evolution.count; i++)
        if (plan->evolution.steps[i].kind == ST_STEP_ENDS && plan->steps[i].cost == CO_COST_REFUSED)
            return co_schema_check(base, plan, err); /* such edges cannot be converted */
    PF_TRY(schema_rewrite_dry(base, plan, watch, err));
    PF_TRY(co_schema_check(base, plan, err));
    return rewrites_any(base, plan) ? SLUICE_OK
                                    : check_rules(base, plan, watch, err); /* a plan keeps no converted rows */
}

/* ---- applying ---- */

typedef struct schema_writer {
    const co_schema_request *request;
    /* These hold as long as the base has this schema. Rewritten rows have the ids of their properties. */
    pf_sha256 older;
    bool has_ids;
    uint64_t first_table, first_property;
    schema_rewrite rewrite;
} schema_writer;

static sluice_status check_allowed(const co_schema_plan *plan, bool allow_data_loss, sluice_error *err)
{
    for (uint32_t i = 0; i < plan->evolution.count; i++) {
        if (plan->steps[i].cost != CO_COST_REFUSED)
            continue;
        sluice_status status =
            pf_fail_private(err, plan->steps[i].code, "a step of the schema change is refused", "%s: %s",
                            plan->evolution.steps[i].text, st_step_name(plan->evolution.steps[i].kind));
        pf_hint(err, "%s", plan->steps[i].why);
        return status;
    }
    for (uint32_t i = 0; i < plan->evolution.count && !allow_data_loss; i++) {
        if (plan->steps[i].cost != CO_COST_LOSES)
            continue;
        bool rows = plan->evolution.steps[i].kind == ST_STEP_DROP_TYPE;
        sluice_status status =
            pf_fail_private(err, SLUICE_USAGE, "data would be lost", "%s, with %llu %s", plan->evolution.steps[i].text,
                            (unsigned long long)plan->steps[i].rows, rows ? "rows" : "values");
        pf_hint(err, "pass --allow-data-loss to confirm; older commits keep the data until they are collected");
        return status;
    }
    return SLUICE_OK;
}

static sluice_status assign_ids(schema_writer *writer, co_write *write, st_schema *schema, sluice_error *err)
{
    uint64_t tables = 0, properties = 0;
    pf_deadline deadline = pf_deadline_in_ms(write->request->wait_ms ? write->request->wait_ms : CO_WAIT_MS);
    st_schema_count_missing_ids(schema, &tables, &properties);
    if (tables + properties == 0)
        return SLUICE_OK;
    if (!writer->has_ids)
        PF_TRY(st_control_take_ids(write->graph, tables, properties, deadline, &writer->first_table,
                                   &writer->first_property, err));
    writer->has_ids = true;
    const uint64_t table = writer->first_table;
    st_schema_assign_missing_ids(schema, table, writer->first_property);
    for (uint32_t i = 0; i < schema->type_count && tables > 0; i++)
        if (schema->types[i].table >= table && schema->types[i].table < table + tables)
            PF_TRY(st_table_make_folders(st_graph_volume(write->graph), schema->types[i].table, err));
    return SLUICE_OK;
}

/* Does the verdict on a step depend on the table's rows, or on their absence? The compiler demands a case for each kind.
 * A new kind that depends on rows also needs a cost in co_schema_judge, and perhaps a check in common/schema_check.c. */
static bool depends_on_rows(const st_step *step)
{
    switch (step->kind) {
    case ST_STEP_ADD_PROPERTY:
        return co_schema_lacks_value(&step->after->properties[step->property_after]);
    case ST_STEP_DROP_TYPE:
    case ST_STEP_DROP_PROPERTY:
    case ST_STEP_RETYPE_PROPERTY:
    case ST_STEP_FORBID_NULL:
    case ST_STEP_TIGHTEN_CHECKS:
    case ST_STEP_ADD_UNIQUE:
    case ST_STEP_TIGHTEN_CARDINALITY:
    case ST_STEP_KEY:
    case ST_STEP_ENDS:
        return true;
    case ST_STEP_ADD_TYPE:
    case ST_STEP_RENAME_TYPE:
    case ST_STEP_RENAME_PROPERTY:
    case ST_STEP_WIDEN_PROPERTY:
    case ST_STEP_ALLOW_NULL:
    case ST_STEP_DEFAULT:
    case ST_STEP_LOOSEN_CHECKS:
    case ST_STEP_DROP_UNIQUE:
    case ST_STEP_LOOSEN_CARDINALITY:
    case ST_STEP_ORDER:
    case ST_STEP_LABELS:
    case ST_STEP_OPEN:
    case ST_STEP_ADD_INDEX:
    case ST_STEP_DROP_INDEX:
    case ST_STEP_ADD_RULE:
    case ST_STEP_DROP_RULE:
    case ST_STEP_MERGE_RULE:
    case ST_STEP_KIND_COUNT:
        break;
    }
    return false;
}

/* The read set, and what the commit changes beside the schema: dropped types are gone as a whole. */
static sluice_status fill_sets(co_write *write, const co_schema_plan *plan, sluice_error *err)
{
    const st_schema *older = st_snapshot_view(write->base)->schema;
    for (size_t i = 0; i < plan->spilled.count; i++)
        PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, plan->spilled.items[i].table, err));
    for (uint32_t i = 0; i < plan->evolution.count; i++) {
        const st_step *step = &plan->evolution.steps[i];
        if (!step->before || !(depends_on_rows(step) || co_schema_misses_extra(step)))
            continue;
        PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, step->before->table, err));
        bool of_edges = step->kind == ST_STEP_KEY || (step->kind == ST_STEP_RETYPE_PROPERTY &&
                                                      st_type_key_has(step->before, (uint32_t)step->property_before));
        for (uint32_t t = 0; t < older->type_count && of_edges && !step->before->edge; t++) {
            const st_type_def *edge = &older->types[t];
            if (edge->edge && (&older->types[edge->from] == step->before || &older->types[edge->to] == step->before))
                PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, edge->table, err));
        }
        if (step->kind != ST_STEP_DROP_TYPE)
            continue;
        write->delta.commit.deleted += plan->steps[i].rows;
        PF_TRY(ad_commit_change_table(write, step->before->table, err));
    }
    return SLUICE_OK;
}

sluice_status schema_change_rows(schema_rewrite *rewrite, co_write *write, st_schema *newer, sluice_error *err)
{
    co_schema_plan plan = {.newer = st_schema_share(newer)};
    sluice_status status;
    PF_GOTO(status, done, st_schema_compare(st_snapshot_view(write->base)->schema, newer, &plan.evolution, err));
    PF_GOTO(status, done, judge_steps(write->base, &plan, err));
    PF_GOTO(status, done, check_allowed(&plan, false, err));
    PF_GOTO(status, done,
            rewrites_any(write->base, &plan) ? schema_rewrite_run(rewrite, write, &plan, err)
                                             : co_schema_check(write->base, &plan, err));
    status = fill_sets(write, &plan, err);
done:
    co_schema_plan_free(&plan);
    return status;
}

/* Checks the rows, rewrites those that need it, and gives the newer schema its ids. */
static sluice_status fit_rows(schema_writer *writer, co_write *write, const co_schema_plan *plan, sluice_error *err)
{
    const bool rewrites = rewrites_any(write->base, plan);
    if (!rewrites)
        PF_TRY(co_schema_check(write->base, plan, err));
    PF_TRY(assign_ids(writer, write, plan->newer, err));
    return rewrites ? schema_rewrite_run(&writer->rewrite, write, plan, err) : SLUICE_OK;
}

static sluice_status plan_opening(st_snapshot *base, const co_schema_request *request, co_schema_plan *ret_plan,
                                  sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(base)->schema;
    st_schema *opened = NULL; /* only to be printed */
    pf_buffer text = {0};
    sluice_status status;
    if (schema->open && (!request->adds_points || st_schema_has_points(schema)))
        return SLUICE_OK;
    PF_TRY(st_schema_copy(schema, &opened, err));
    opened->open = true;
    if (request->adds_points)
        PF_GOTO(status, done, st_schema_allow_points(opened, err));
    PF_GOTO(status, done, st_schema_format(opened, &text, err));
    status = co_schema_plan_make(base, (const char *)text.data, text.length, request->file, ret_plan, err);
done:
    pf_buffer_free(&text);
    st_schema_free(opened);
    return status;
}

static sluice_status plan_request(st_snapshot *base, const co_schema_request *request, co_schema_plan *ret_plan,
                                  sluice_error *err)
{
    if (request->merge_rule_count > 0)
        return co_schema_plan_merge_rules(base, request->merge_rules, request->merge_rule_count, ret_plan, err);
    if (!request->opens)
        return co_schema_plan_make(base, request->text, request->length, request->file, ret_plan, err);
    return plan_opening(base, request, ret_plan, err);
}

sluice_status schema_change_plan(void *context, co_write *write, sluice_error *err)
{
    schema_writer *writer = context;
    const co_schema_request *request = writer->request;
    const pf_sha256 *older = &st_snapshot_view(write->base)->schema_identity;
    co_schema_plan plan = {0};
    sluice_status status;
    if (request->if_schema && !pf_sha256_equal(older, request->if_schema))
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the branch's schema has changed since the given commit");
    if (!pf_sha256_equal(older, &writer->older)) {
        schema_rewrite_forget(&writer->rewrite);
        writer->has_ids = false;
        writer->older = *older;
    }
    PF_TRY(plan_request(write->base, request, &plan, err));
    if (request->allow_data_loss)
        schema_confirm_dropped_constraints(&plan);
    if (request->warnings) {
        ad_warnings_free(request->warnings);
        *request->warnings = plan.warnings;
        plan.warnings = (ad_warnings){0};
    }
    if (plan.evolution.count == 0) {
        status = SLUICE_OK;
        goto done;
    }
    PF_GOTO(status, done, check_allowed(&plan, request->allow_data_loss, err));
    PF_GOTO(status, done, fit_rows(writer, write, &plan, err));
    PF_GOTO(status, done, fill_sets(write, &plan, err));
    PF_GOTO(status, done, ad_gate_schema(write, err));
    co_write_set_schema(write, plan.newer);
    status = st_graph_store_schema(write->graph, plan.newer, &write->delta.new_schema, err);
done:
    co_schema_plan_free(&plan);
    return status == SLUICE_OK ? ad_review_plan(&request->review, err) : status;
}

static sluice_status digest_request(const co_schema_request *request, pf_sha256 *ret_digest, sluice_error *err)
{
    const char *kind = request->adds_points       ? "schema, opened with points"
                       : request->opens           ? "schema, opened"
                       : request->allow_data_loss ? "schema, loss allowed:"
                                                  : "schema:";
    pf_sha256_stream *stream = NULL;
    PF_TRY(pf_sha256_begin(&stream, err));
    pf_sha256_add(stream, kind, strlen(kind));
    if (request->merge_rule_count == 0 && !request->opens)
        pf_sha256_add(stream, request->text, request->length);
    for (size_t i = 0; i < request->merge_rule_count; i++) /* no schema file contains a terminator */
        pf_sha256_add(stream, request->merge_rules[i], strlen(request->merge_rules[i]) + 1);
    *ret_digest = pf_sha256_end(stream);
    return SLUICE_OK;
}

sluice_status co_schema_apply(st_graph *graph, const co_schema_request *request, co_receipt *ret_receipt,
                              sluice_error *err)
{
    schema_writer context = {request, .rewrite = {.pool = request->pool, .watch = request->watch}};
    wk_executor executor = request->executor ? *request->executor : (wk_executor){.workers = 1, .epoch = pf_id_new()};
    co_request write = {.branch = request->branch,
                        .operation = request->operation,
                        .operation_given = request->operation_given,
                        .message = request->message,
                        .if_head = request->if_head};
    PF_TRY(digest_request(request, &write.request, err));
    sluice_status status = co_write_run(graph, &write, NULL, &executor, &ad_schema, &context, ret_receipt, err);
    schema_rewrite_forget(&context.rewrite);
    return status;
}

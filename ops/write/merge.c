/*
 * merge: one branch into another, as one commit. With MERGE_CONFLICT the result lists the conflicts.
 */
#include "ops/write/merge.h"
#include "adapters/merge/merge.h"
#include "ops/indexes.h"
#include "ops/pool.h"
#include "ops/write/merge_run.h"
#include "ops/write/review.h"
#include "platform/files/spill.h"
#include "platform/process/watch.h"
#include "store/schema/labels.h"
#include "store/schema/property_rules.h"
#include <stdio.h>
#include <string.h>

static const op_field fields[] = {
    {"source", 0, OP_TEXT, "SOURCE", "the branch to merge", OP_OPERAND | OP_REQUIRED | OP_BRANCH},
    {"into", 0, OP_TEXT, "B", "the branch to merge into (default: main)", OP_BRANCH},
    OP_ON_CONFLICT_FIELD,
    OP_MERGE_RULE_FIELDS,
    {"delete-source", 0, OP_FLAG, NULL, "delete the merged branch, unless it has changed since", 0},
    OP_DRY_RUN_FIELD,
    OP_STRICT_FIELDS,
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    OP_NO_INDEX_FIELD,
    OP_COMMIT_FIELDS,
    {0},
};

static void put_conflict(op_call *call, const co_conflict *conflict)
{
    static const char *const side_names[CO_SIDES] = {"base", "ours", "theirs"};
    st_json *json = &call->json;
    st_json_object(json);
    op_put_text(json, "kind", co_conflict_kind_name(conflict->kind));
    op_put_text(json, "type", conflict->type);
    op_put_json(json, "key", conflict->key);
    if (call->detail)
        op_put_text(json, "key_text", conflict->key);
    op_put_text(json, "property", conflict->property);
    op_put_id(json, "ours", &conflict->ours);
    op_put_id(json, "theirs", &conflict->theirs);
    op_put_text(json, "text", conflict->text);
    op_put_object(json, "values");
    for (unsigned side = 0; side < CO_SIDES; side++) {
        if (!conflict->values[side])
            continue;
        st_json_name(json, side_names[side]);
        st_json_raw(json, conflict->values[side], strlen(conflict->values[side]));
    }
    st_json_object_end(json);
    st_json_object_end(json);
}

static void put_dispute(st_json *json, const co_dispute *dispute)
{
    char subject[ST_SUBJECT_TEXT], word[PF_WORD_BYTES], flag[PF_WORD_BYTES + sizeof "--rule "] = "";
    st_property_rule rule = {0};
    (void)snprintf(rule.property, sizeof rule.property, "%s", dispute->property);
    if (st_label_is_valid(dispute->property, strlen(dispute->property))) /* otherwise no rule can name it */
        (void)snprintf(flag, sizeof flag, "--rule %s", pf_word(word, st_property_rule_subject(&rule, subject)));
    st_json_object(json);
    op_put_text(json, "property", dispute->property);
    op_put_number(json, "conflicts", dispute->conflicts);
    op_put_array(json, "rules");
    for (st_settlement each = ST_SETTLE_OURS; each < ST_SETTLEMENTS && flag[0]; each++)
        if (dispute->suitable >> each & 1)
            st_json_text(json, st_settlement_name(each));
    st_json_array_end(json);
    st_json_named_text(json, "flag", flag);
    st_json_object_end(json);
}

static sluice_status report_conflicts(op_call *call, const co_merge_result *result, sluice_error *err)
{
    st_json *json = op_begin(call);
    op_put_text(json, "outcome", "conflict");
    op_put_commit(call);
    op_put_number(json, "conflicts_found", result->conflicts_found);
    op_put_array(json, "conflicts");
    for (uint32_t i = 0; i < result->conflict_count; i++)
        put_conflict(call, &result->conflicts[i]);
    st_json_array_end(json);
    if (result->dispute_count > 0) {
        op_put_array(json, "by_property");
        for (uint32_t i = 0; i < result->dispute_count; i++)
            put_dispute(json, &result->disputes[i]);
        st_json_array_end(json);
    }
    PF_TRY(op_end(call, err));
    return SLUICE_MERGE_CONFLICT;
}

/* A field that the operation lacks has its default. */
static const op_value *find_arg(const op_call *call, const char *name)
{
    static const op_value absent;
    return op_field_index(call->op, name) >= 0 ? op_arg(call, name) : &absent;
}

void op_put_merge(op_call *call, const co_merge_result *result)
{
    st_json *json = &call->json;
    op_put_text(json, "outcome", co_merge_outcome_name(result->outcome));
    op_put_commit(call);
    op_put_id(json, "source", &result->source_head);
    op_put_changes(call);
    if (result->has_rules)
        op_put_number(json, "settled", result->settled);
    if (find_arg(call, "delete-source")->given && !op_given(call, "dry-run")) {
        op_put_bool(json, "branch_deleted", result->branch_deleted);
        op_put_text(json, "reason", result->branch_deleted ? NULL : result->not_deleted);
    }
    op_put_bool(json, "dry_run", find_arg(call, "dry-run")->given);
    op_put_operation(call);
    op_put_warnings(call);
}

static sluice_status report_merge(op_call *call, const co_merge_result *result, sluice_error *err)
{
    (void)op_begin(call);
    op_put_merge(call, result);
    return op_end(call, err);
}

static void fill_sink(op_merge_sink *sink, sluice_status status, const co_merge_result *result)
{
    static const sluice_merge_outcome outcomes[] = {[CO_MERGE_UP_TO_DATE] = SLUICE_MERGE_UP_TO_DATE,
                                                    [CO_MERGE_FAST_FORWARD] = SLUICE_MERGE_FAST_FORWARD,
                                                    [CO_MERGE_MERGED] = SLUICE_MERGE_MERGED};
    if (status == SLUICE_OK)
        *sink->summary =
            (sluice_merge_receipt){.outcome = outcomes[result->outcome], .source_deleted = result->branch_deleted};
    if (status != SLUICE_MERGE_CONFLICT)
        return;
    sink->summary->conflicts_found = result->conflicts_found;
    for (uint32_t i = 0; sink->each && i < result->conflict_count; i++) {
        const co_conflict *one = &result->conflicts[i];
        sluice_conflict conflict = {.kind = co_conflict_kind_name(one->kind),
                                    .type = one->type,
                                    .key = one->key,
                                    .property = one->property,
                                    .text = one->text};
        if (!pf_id_is_nil(&one->ours))
            pf_id_text(&one->ours, conflict.ours);
        if (!pf_id_is_nil(&one->theirs))
            pf_id_text(&one->theirs, conflict.theirs);
        if (!sink->each(sink->context, &conflict))
            break;
    }
}

static sluice_status raise_warnings(op_call *call, const void *context, sluice_error *err)
{
    const co_merge_result *result = context;
    PF_TRY(op_raise_listed(call, &result->similar, err));
    if (result->warning[0])
        op_warn(call, OP_WARN_ROWS_SIMILAR, "warning: %s", result->warning);
    return op_raise_listed(call, &result->remaining, err);
}

sluice_status op_run_merge(op_call *call, op_merge_fn *merge, void *context, co_merge_result *result, sluice_error *err)
{
    const uint64_t choice = find_arg(call, "on-conflict")->number;
    const bool by_property = choice > CO_MERGE_THEIRS;
    op_review review = {.call = call, .warn = raise_warnings, .context = result};
    co_merge_options options = {.rule = (co_merge_rule)(by_property ? choice - CO_MERGE_THEIRS : choice),
                                .by_property = by_property,
                                .pairs = op_arg(call, "pair")->items,
                                .pair_count = op_number(call, "pair"),
                                .keeps_apart = op_given(call, "keep-apart"),
                                .property_rules = op_arg(call, "rule")->items,
                                .property_rule_count = op_number(call, "rule"),
                                .sums_assignments = op_allows(call, OP_WARN_SUM_DOUBTFUL),
                                .matches_by_id = op_allows(call, OP_WARN_REPLACEMENT_DOUBTFUL),
                                .operation = find_arg(call, "op-id")->id,
                                .if_head = find_arg(call, "if-head")->id,
                                .message = op_text(call, "message"),
                                .review = op_review_hook(&review),
                                .refuses_similar = op_refuses(call, OP_WARN_ROWS_SIMILAR),
                                .watch = op_watch_rows(call),
                                .pool = op_caller(call),
                                .dry_run = find_arg(call, "dry-run")->given};
    PF_TRY(op_limit_memory(call, err));
    if (call->owns_process) {
        pf_spill_allow(true); /* for decompressed columns, and for runs that must be rebuilt */
        pf_hold_interrupts();
    }
    wk_executor executor = op_executor(call);
    call->cancelled = executor.cancelled; /* so that the watch hears of interrupts too */
    PF_TRY(op_open(call, PF_WRITE, err));
    sluice_status status =
        op_hint_at_memory(merge(call, &options, &executor, result, context, err), PF_SPILL_HINT, err);
    status = op_review_end(&review, status, err);
    if (status == SLUICE_OK) {
        call->receipt = result->receipt;
        call->receipt.inserted = result->inserted;
        call->receipt.updated = result->updated;
        call->receipt.deleted = result->deleted;
    }
    return status == SLUICE_MERGE_CONFLICT && !call->merge ? report_conflicts(call, result, err) : status;
}

static sluice_status merge_branch(op_call *call, const co_merge_options *shared, wk_executor *executor,
                                  co_merge_result *ret_result, void *context, sluice_error *err)
{
    co_merge_options options = *shared;
    (void)context;
    options.source = op_text(call, "source");
    options.into = op_text(call, "into");
    options.delete_source = op_given(call, "delete-source");
    return co_merge(call->graph, &options, executor, ret_result, err);
}

static sluice_status run_merge(op_call *call, sluice_error *err)
{
    co_merge_result result = {0};
    sluice_status status = op_run_merge(call, merge_branch, NULL, &result, err);
    if (call->merge)
        fill_sink(call->merge, status, &result);
    else if (status == SLUICE_OK)
        status = report_merge(call, &result, err);
    co_merge_result_free(&result);
    return status;
}

const op_def op_merge_def = {.name = "merge", .traits = OP_WRITES | OP_COMMITS, .fields = fields, .run = run_merge};

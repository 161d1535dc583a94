/*
 * schema_show, schema_plan, schema_apply and schema_open.
 */
#include "ops/write/schema.h"
#include "adapters/schema/schema_change.h"
#include "adapters/schema/schema_constraints.h"
#include "ops/indexes.h"
#include "ops/pool.h"
#include "ops/write/review.h"
#include "platform/files/spill.h"
#include "platform/process/watch.h"

/* clang-format off */
#define BRANCH_FIELD {"branch", 0, OP_TEXT, "B", "the branch to read or change (default: main)", OP_BRANCH}
#define CHANGE_FIELDS BRANCH_FIELD, \
    {"file", 0, OP_TEXT, "FILE", "the new schema", OP_OPERAND | OP_INPUT}, \
    {"text", 0, OP_CONTENT, "TEXT", "the new schema itself, instead of a file", 0}, \
    {"merge-rule", 0, OP_LIST, "[LABEL.]P=RULE", \
     "instead of a file: store a rule as for merge --rule, or drop it with =none (repeatable)", 0}, \
    OP_STRICT_FIELDS, \
    OP_MEMORY_FIELD
/* clang-format on */

static const op_field show_fields[] = {
    BRANCH_FIELD,
    {"at", 0, OP_TEXT, "PLACE", "show: a commit id, generation number, time, checkpoint or head~N", 0},
    {0},
};
static const op_field plan_fields[] = {CHANGE_FIELDS, {0}};
static const op_field apply_fields[] = {
    CHANGE_FIELDS,
    {"allow-data-loss", 0, OP_FLAG, NULL, "apply: allow dropping types and properties that hold data", 0},
    {"dry-run", 0, OP_FLAG, NULL, "apply: print the plan and change nothing", 0},
    {"if-schema", 0, OP_TEXT, "PLACE", "apply: only if the schema is still that of this commit", 0},
    OP_NO_INDEX_FIELD,
    OP_POOL_WORKERS_FIELD,
    OP_COMMIT_FIELDS,
    {0},
};
static const op_field open_fields[] = {
    {"points", 0, OP_FLAG, NULL, "also read $point in JSON as a point from now on; this cannot be undone", 0},
    BRANCH_FIELD,
    OP_MEMORY_FIELD,
    OP_NO_INDEX_FIELD,
    OP_POOL_WORKERS_FIELD,
    OP_COMMIT_FIELDS,
    {0},
};

static sluice_status run_show(op_call *call, sluice_error *err)
{
    PF_TRY(op_pin(call, err));
    PF_TRY(st_schema_format(st_snapshot_view(call->snapshot)->schema, &call->document, err));
    return pf_output_write(call->out, call->document.data, call->document.length, err);
}

static const char *property_name(const st_step *step)
{
    if (step->after && step->property_after >= 0)
        return step->after->properties[step->property_after].name;
    return step->before && step->property_before >= 0 ? step->before->properties[step->property_before].name : NULL;
}

void op_put_step(st_json *json, const st_step *step)
{
    op_put_text(json, "step", st_step_name(step->kind));
    st_json_named_text(json, "type", step->after ? step->after->name : step->before ? step->before->name : NULL);
    st_json_named_text(json, "property", property_name(step));
    op_put_text(json, "text", step->text);
}

/* `violation`: what the rows that are there have against it; NULL: nothing. */
static sluice_status plan_document(op_call *call, const co_schema_plan *plan, const char *violation, sluice_error *err)
{
    st_json *json = op_begin(call);
    op_put_array(json, "steps");
    for (uint32_t i = 0; i < plan->evolution.count; i++) {
        const st_step *step = &plan->evolution.steps[i];
        st_json_object(json);
        op_put_step(json, step);
        op_put_text(json, "cost", co_step_cost_name(plan->steps[i].cost));
        op_put_number(json, "rows", plan->steps[i].rows);
        st_json_named_text(json, "why", plan->steps[i].cost == CO_COST_REFUSED ? plan->steps[i].why : NULL);
        st_json_object_end(json);
    }
    st_json_array_end(json);
    st_json_named_text(json, "violation", violation);
    op_put_warnings(call);
    return op_end(call, err);
}

static sluice_status plan_change(op_call *call, const char *file, sluice_error *err)
{
    co_schema_plan plan = {0};
    sluice_error violation = {0};
    const op_value *rules = op_arg(call, "merge-rule");
    sluice_status status;
    PF_TRY(op_pin(call, err));
    PF_GOTO(status, done,
            rules->number > 0 ? co_schema_plan_merge_rules(call->snapshot, rules->items, rules->number, &plan, err)
                              : co_schema_plan_make(call->snapshot, op_text(call, "text"), op_number(call, "text"),
                                                    file, &plan, err));
    if (call->op->fields == apply_fields && op_given(call, "allow-data-loss"))
        schema_confirm_dropped_constraints(&plan);
    PF_GOTO(status, done, op_raise_listed(call, &plan.warnings, err));
    PF_GOTO(status, done, op_warnings_check(call, err));
    status = co_schema_plan_check(call->snapshot, &plan, op_watch_rows(call), &violation);
    if (status == SLUICE_OK || sluice_status_exit(status) == sluice_status_exit(SLUICE_CONSTRAINT_NULL))
        status = plan_document(call, &plan, status == SLUICE_OK ? NULL : violation.text, err);
    else if (err)
        *err = violation; /* not caused by the rows */
done:
    co_schema_plan_free(&plan);
    return status;
}

static sluice_status find_identity(op_call *call, const char *place, pf_sha256 *ret_identity, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    PF_TRY(st_snapshot_open(call->graph, op_text(call, "branch"), place, &snapshot, err));
    *ret_identity = st_snapshot_view(snapshot)->schema_identity;
    st_snapshot_close(snapshot);
    return SLUICE_OK;
}

static sluice_status apply_change(op_call *call, const char *file, sluice_error *err)
{
    const bool opens = call->op->fields == open_fields;
    wk_executor executor = op_executor(call);
    pf_sha256 expected;
    ad_warnings warnings = {0};
    op_review review = {.call = call, .warn = op_raise_listed, .context = &warnings};
    co_schema_request request = {.executor = &executor,
                                 .branch = op_text(call, "branch"),
                                 .opens = opens,
                                 .adds_points = opens && op_given(call, "points"),
                                 .file = file,
                                 .operation = op_operation_id(call),
                                 .operation_given = op_given(call, "op-id"),
                                 .if_head = op_arg(call, "if-head")->id,
                                 .message = op_text(call, "message"),
                                 .warnings = &warnings,
                                 .review = op_review_hook(&review),
                                 .pool = op_caller(call),
                                 .watch = op_watch_rows(call)};
    co_receipt receipt = {0};
    if (!opens) {
        request.text = op_text(call, "text");
        request.length = op_number(call, "text");
        request.merge_rules = op_arg(call, "merge-rule")->items;
        request.merge_rule_count = op_number(call, "merge-rule");
        request.allow_data_loss = op_given(call, "allow-data-loss");
    }
    if (call->owns_process)
        pf_hold_interrupts();
    call->cancelled = executor.cancelled; /* so that the watch hears of interrupts too */
    PF_TRY(op_open(call, PF_WRITE, err));
    if (!opens && op_given(call, "if-schema")) {
        PF_TRY(find_identity(call, op_text(call, "if-schema"), &expected, err));
        request.if_schema = &expected;
    }
    const sluice_status status = op_review_end(&review, co_schema_apply(call->graph, &request, &receipt, err), err);
    ad_warnings_free(&warnings);
    PF_TRY(status);
    call->receipt = receipt;
    op_begin(call);
    op_put_commit(call);
    op_put_operation(call);
    op_put_warnings(call);
    return op_end(call, err);
}

static sluice_status run_change(op_call *call, sluice_error *err)
{
    const char *file = op_text(call, "file");
    bool plans = call->op->fields == plan_fields || op_given(call, "dry-run");
    const bool has_rules = op_number(call, "merge-rule") > 0;
    pf_buffer storage = {0};
    /* Over HTTP, even an empty body is a text. */
    if (has_rules && (op_given(call, "text") ? op_number(call, "text") > 0 : file != NULL)) {
        pf_fail(err, SLUICE_USAGE, "--merge-rule cannot be combined with a schema file");
        pf_hint(err, "put the rules into the file's \"merge_rules\"");
        return SLUICE_USAGE;
    }
    PF_TRY(op_limit_memory(call, err));
    if (call->owns_process)
        pf_spill_allow(true); /* for decompressed columns */
    sluice_status status = has_rules ? SLUICE_OK : op_read_content(call, file, ST_SCHEMA_FILE_MAX, &storage, err);
    if (status == SLUICE_OK)
        status = op_hint_at_memory((plans ? plan_change : apply_change)(call, file ? file : "schema", err),
                                   PF_SPILL_HINT, err);
    pf_buffer_free(&storage);
    return status;
}

static sluice_status run_open(op_call *call, sluice_error *err)
{
    PF_TRY(op_limit_memory(call, err));
    if (call->owns_process)
        pf_spill_allow(true); /* constraints extend to labels, so rows may be checked */
    return op_hint_at_memory(apply_change(call, "schema", err), PF_SPILL_HINT, err);
}

const op_def op_schema_open_def = {"schema", "open", OP_WRITES | OP_COMMITS, open_fields, run_open};
const op_def op_schema_show_def = {"schema", "show", 0, show_fields, run_show};
const op_def op_schema_plan_def = {"schema", "plan", 0, plan_fields, run_change};
const op_def op_schema_apply_def = {"schema", "apply", OP_WRITES | OP_COMMITS, apply_fields, run_change};

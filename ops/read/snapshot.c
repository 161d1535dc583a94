/*
 * snapshot and snapshot_diff: what the library's snapshot handles offer, for a client that cannot hold one.
 */
#include "adapters/merge/merge_pairs.h"
#include "ops/history/diff.h"
#include "store/read/element_text.h"
#include "store/read/row_json.h"
#include <string.h>

static const op_field fields[] = {OP_SNAPSHOT_FIELDS, {0}};
static const op_field diff_fields[] = {
    OP_SNAPSHOT_FIELDS,
    {"to-branch", 0, OP_TEXT, "B", "the branch to compare with (default: main)", OP_BRANCH},
    {"to", 0, OP_TEXT, "PLACE", "a place on it (default: its head)", 0},
    {"since-fork", 0, OP_FLAG, NULL, "start at the last commit that the two places share", 0},
    {"captions", 0, OP_FLAG, NULL, "add \"caption\" and \"id\" to rows with generated keys", 0},
    OP_OPTIONAL_MEMORY_FIELD,
    {0},
};

static sluice_status run_snapshot(op_call *call, sluice_error *err)
{
    PF_TRY(op_pin(call, err));
    const st_view *view = st_snapshot_view(call->snapshot);
    st_json *json = op_begin(call);
    op_put_id(json, "commit", &view->head);
    op_put_number(json, "generation", view->generation);
    op_put_number(json, "index", view->index);
    op_put_time(call, view->head_time_us);
    return op_end(call, err);
}

typedef struct comparison {
    op_call *call;
    st_snapshot *from, *to;
    st_diff_pairs twins;
    st_change_text text;
} comparison;

static sluice_status put_change(void *context, const st_row_change *change, sluice_error *err)
{
    static const char *const words[] = {[ST_INSERTED] = "insert", [ST_UPDATED] = "update", [ST_DELETED] = "delete"};
    comparison *state = context;
    const st_change_text *text = &state->text;
    PF_TRY(st_change_text_put(&state->text, state->from, state->to, change, err));
    st_json *json = op_begin(state->call);
    op_put_text(json, "change", words[change->kind]);
    op_put_text(json, "type", text->type_name);
    st_json_raw(json, (const char *)text->name.data, strlen((const char *)text->name.data));
    if (op_given(state->call, "captions"))
        PF_TRY(st_change_caption(state->from, state->to, text->type->table, change, json, err));
    op_put_json(json, "before", text->before.length > 0 ? (const char *)text->before.data : NULL);
    op_put_json(json, "after", text->after.length > 0 ? (const char *)text->after.data : NULL);
    return op_end(state->call, err);
}

static sluice_status compare_types(comparison *state, sluice_error *err)
{
    const st_type_def *type;
    PF_TRY(co_pair_twins(state->from, state->to, op_watch_rows(state->call), &state->twins, err));
    for (uint32_t at = 0; (type = st_diff_next_type(state->from, state->to, &at));) {
        const uint64_t table = type->table;
        PF_TRY(st_change_text_begin(&state->text, state->from, state->to, table, err));
        PF_TRY(st_diff_table_with(
            state->from, state->to, table,
            &(st_diff_options){.pairs = state->twins, .watch = op_watch_rows(state->call), .without_twins = true},
            put_change, state, err));
    }
    return SLUICE_OK;
}

static sluice_status run_diff(op_call *call, sluice_error *err)
{
    comparison state = {.call = call};
    PF_TRY(op_limit_memory_if_given(call, err));
    PF_TRY(op_pin(call, err));
    PF_TRY(st_snapshot_open(call->graph, op_text(call, "to-branch"), op_text(call, "to"), &state.to, err));
    const char *branches[] = {op_text(call, "branch"), op_text(call, "to-branch")};
    st_snapshot *fork = NULL;
    sluice_status status =
        op_given(call, "since-fork") ? op_open_fork(call, branches, call->snapshot, state.to, &fork, err) : SLUICE_OK;
    state.from = fork ? fork : call->snapshot;
    if (status == SLUICE_OK)
        status = compare_types(&state, err);
    PF_ARRAY_FREE(&state.twins);
    st_snapshot_close(fork);
    st_change_text_free(&state.text);
    st_snapshot_close(state.to);
    return status;
}

const op_def op_snapshot_def = {.name = "snapshot", .traits = OP_SHORT, .fields = fields, .run = run_snapshot};
const op_def op_snapshot_diff_def = {.name = "snapshot_diff", .fields = diff_fields, .run = run_diff};

/*
 * snapshot and snapshot_diff: what the library's snapshot handles offer, for a client that cannot hold one.
 */
#include "adapters/merge/merge_pairs.h"
#include "ops/history/diff.h"
#include "store/feed/row_json.h"
#include "store/labels/element_text.h"
#include "store/labels/source.h"
#include <string.h>

static const op_field fields[] = {
    OP_SNAPSHOT_FIELDS,
    {"types-of", 0, OP_TEXT, "LABEL", "also list the types that may hold its rows, in the order of a scan", 0},
    {0},
};
static const op_field diff_fields[] = {
    OP_SNAPSHOT_FIELDS,
    {"to-branch", 0, OP_TEXT, "B", "the branch to compare with (default: main)", OP_BRANCH},
    {"to", 0, OP_TEXT, "PLACE", "a place on it (default: its head)", 0},
    {"since-fork", 0, OP_FLAG, NULL, "start at the last commit that the two places share", 0},
    {"captions", 0, OP_FLAG, NULL, "add \"caption\" and \"id\" to rows with generated keys", 0},
    OP_OPTIONAL_MEMORY_FIELD,
    {0},
};

static sluice_status put_types(st_snapshot *snapshot, const char *name, st_json *json, sluice_error *err)
{
    st_source *source = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(st_source_open(snapshot, name, ST_WANT_ANY, &source, err));
    op_put_array(json, "types");
    for (uint32_t i = 0; i < source->part_count; i++) {
        uint64_t rows = 0;
        PF_GOTO(status, done, st_snapshot_count(snapshot, source->parts[i].type, &rows, err));
        if (rows > 0)
            st_json_text(json, source->parts[i].type->name);
    }
    st_json_array_end(json);
done:
    st_source_close(source);
    return status;
}

static sluice_status run_snapshot(op_call *call, sluice_error *err)
{
    PF_TRY(op_pin(call, err));
    const st_view *view = st_snapshot_view(call->snapshot);
    st_json *json = op_begin(call);
    op_put_id(json, "commit", &view->head);
    op_put_number(json, "generation", view->generation);
    op_put_number(json, "index", view->index);
    op_put_time(call, view->head_time_us);
    op_put_bool(json, "if_same", true); /* a load has that field; older hosts lack both */
    if (op_given(call, "types-of"))
        PF_TRY(put_types(call->snapshot, op_text(call, "types-of"), json, err));
    return op_end(call, err);
}

typedef struct comparison {
    op_call *call;
    st_snapshot *from, *to;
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

sluice_status op_diff_rows(st_snapshot *from, st_snapshot *to, st_watch watch, st_change_text *text,
                           st_row_change_fn *each, void *context, sluice_error *err)
{
    st_diff_options options = {.watch = watch, .without_twins = true, CO_DIFF_ELEMENTS};
    const st_type_def *type;
    sluice_status status;
    PF_GOTO(status, done, co_pair_twins(from, to, watch, &options.pairs, err));
    for (uint32_t at = 0; (type = st_diff_next_type(from, to, &at));) {
        PF_GOTO(status, done, st_change_text_begin(text, from, to, type->table, err));
        PF_GOTO(status, done, st_diff_table_with(from, to, type->table, &options, each, context, err));
    }
done:
    free(options.pairs.items);
    return status;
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
        status = op_diff_rows(state.from, state.to, op_watch_rows(call), &state.text, put_change, &state, err);
    st_snapshot_close(fork);
    st_change_text_free(&state.text);
    st_snapshot_close(state.to);
    return status;
}

const op_def op_snapshot_def = {.name = "snapshot", .traits = OP_SHORT, .fields = fields, .run = run_snapshot};
const op_def op_snapshot_diff_def = {.name = "snapshot_diff", .fields = diff_fields, .run = run_diff};

/*
 * diff: the changes between two places, one document per type or per row.
 */
#include "ops/pool.h"
#include "platform/files/spill.h"
#include "store/read/key_text.h"
#include "store/read/row_json.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORKER_ROWS (UINT64_C(1) << 19) /* whose comparison is worth a worker */

static const op_field fields[] = {
    {"from", 0, OP_TEXT, "A", "a commit id, generation number, time, checkpoint or branch", OP_OPERAND | OP_REQUIRED},
    {"to", 0, OP_TEXT, "B", "the place to compare it with", OP_OPERAND | OP_REQUIRED},
    {"keys", 0, OP_FLAG, NULL, "list each changed row with its key and its updated properties", 0},
    {"branch", 0, OP_TEXT, "B", "the branch that the places are on (default: main)", OP_BRANCH},
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    {0},
};

static const char *const words[] = {[ST_INSERTED] = "inserted", [ST_UPDATED] = "updated", [ST_DELETED] = "deleted"};

typedef uint64_t tally[3]; /* by st_difference */

typedef struct comparison {
    op_call *call;
    bool keys;
    pf_buffer name;
    const st_type_def *type; /* as the newer place has it, or the older one alone */
    tally counts;
    tally *counted; /* by workers, for each type of the newer place; NULL: there were none */
} comparison;

/* Places come first, so that no branch's name takes one away. */
static sluice_status open_place(st_graph *graph, const char *branch, const char *text, st_snapshot **ret_snapshot,
                                sluice_error *err)
{
    sluice_error as_branch = {0};
    sluice_status status = st_snapshot_open(graph, branch, text, ret_snapshot, err);
    if (status != SLUICE_USAGE)
        return status;
    status = st_snapshot_open(graph, text, NULL, ret_snapshot, &as_branch);
    return op_end_place_or_branch(graph, text, status, &as_branch, err);
}

static sluice_status append_name(const comparison *state, const st_row_change *change, pf_buffer *text,
                                 sluice_error *err)
{
    char digits[32];
    uint32_t at = 0;
    if (state->type->edge) {
        PF_TRY(st_value_text(change->key[0], change->key_row, text, err));
        PF_TRY(pf_buffer_append_text(text, " -> ", err));
        PF_TRY(st_value_text(change->key[1], change->key_row, text, err));
        at = 2;
    }
    if (change->key_count > at) {
        if (at > 0)
            PF_TRY(pf_buffer_append_text(text, ", ", err));
        PF_TRY(st_key_to_text(change->key + at, change->key_count - at, change->key_row, text, err));
    }
    if (change->row_id == 0)
        return SLUICE_OK;
    (void)snprintf(digits, sizeof digits, "%s%llu", text->length > 0 ? ", row " : "",
                   (unsigned long long)change->row_id);
    return pf_buffer_append_text(text, digits, err);
}

static sluice_status take_change(void *context, const st_row_change *change, sluice_error *err)
{
    comparison *state = context;
    state->counts[change->kind]++;
    if (!state->keys)
        return SLUICE_OK;
    st_json *json = op_begin(state->call);
    op_put_text(json, "type", state->type->name);
    op_put_text(json, "change", words[change->kind]);
    if (state->call->detail) {
        state->name.length = 0;
        PF_TRY(append_name(state, change, &state->name, err));
        op_put_buffer(json, "key", &state->name);
    } else {
        PF_TRY(st_row_change_name(state->type, change, json, err));
    }
    if (change->kind == ST_UPDATED) {
        op_put_array(json, "properties");
        for (uint32_t i = 0; i < change->property_count; i++)
            st_json_text(json, state->type->properties[change->properties[i]].name);
        st_json_array_end(json);
    }
    return op_end(state->call, err);
}

static sluice_status report_counts(comparison *state, const char *schema, sluice_error *err)
{
    st_json *json = op_begin(state->call);
    op_put_text(json, "type", state->type->name);
    for (unsigned i = 0; i < 3; i++)
        op_put_number(json, words[i], state->counts[i]);
    if (schema)
        op_put_text(json, "schema", schema);
    return op_end(state->call, err);
}

static sluice_status compare_type(comparison *state, st_snapshot *from, st_snapshot *to, const st_type_def *type,
                                  const char *schema, const uint64_t *counted, sluice_error *err)
{
    state->type = type;
    memset(state->counts, 0, sizeof state->counts);
    if (counted)
        memcpy(state->counts, counted, sizeof state->counts);
    else
        PF_TRY(st_diff_table_with(from, to, type->table, &(st_diff_options){.watch = op_watch_rows(state->call)},
                                  take_change, state, err));
    bool changed = schema || state->counts[0] + state->counts[1] + state->counts[2] > 0;
    return changed && !state->keys ? report_counts(state, schema, err) : SLUICE_OK;
}

/* "added", "changed" or NULL. Definitions are compared as `schema show` prints them, because the ids of unique
 * constraints mean different things on different branches. */
static sluice_status compare_definition(const st_schema *older, const st_schema *newer, const st_type_def *type,
                                        const char **ret_word, sluice_error *err)
{
    const st_schema *schemas[2] = {older, newer};
    const st_type_def *types[2] = {st_schema_find_table(older, type->table), type};
    pf_buffer texts[2] = {0}, scratch = {0};
    sluice_status status = SLUICE_OK;
    *ret_word = types[0] ? NULL : "added";
    if (!types[0] || types[0] == type)
        return SLUICE_OK;
    for (unsigned i = 0; i < 2 && status == SLUICE_OK; i++) {
        st_json json;
        st_json_begin(&json, &texts[i]);
        st_json_object(&json);
        st_schema_show_type(&json, schemas[i], types[i], &scratch);
        st_json_object_end(&json);
        status = st_json_end(&json, false, err);
    }
    if (status == SLUICE_OK &&
        (texts[0].length != texts[1].length || memcmp(texts[0].data, texts[1].data, texts[0].length) != 0))
        *ret_word = "changed";
    pf_buffer_free(&texts[0]);
    pf_buffer_free(&texts[1]);
    pf_buffer_free(&scratch);
    return status;
}

static sluice_status compare_types(comparison *state, st_snapshot *from, st_snapshot *to, sluice_error *err)
{
    const st_schema *older = st_snapshot_view(from)->schema, *newer = st_snapshot_view(to)->schema;
    const st_type_def *type;
    for (uint32_t at = 0; (type = st_diff_next_type(from, to, &at));) {
        const bool kept = st_schema_find_table(newer, type->table) != NULL;
        const char *schema = "dropped";
        if (kept)
            PF_TRY(compare_definition(older, newer, type, &schema, err));
        PF_TRY(compare_type(state, from, to, type, schema,
                            kept && state->counted ? state->counted[type - newer->types] : NULL, err));
    }
    return SLUICE_OK;
}

/* ---- counting in workers, a type each ---- */

static sluice_status count_type(const op_task *task, void *older, sluice_error *err)
{
    st_snapshot *from = NULL, *to = task->call->snapshot;
    comparison state = {0};
    PF_TRY(st_snapshot_open_commit(task->call->graph, older, &from, err));
    sluice_status status = st_diff_table_with(from, to, st_snapshot_view(to)->schema->types[task->index].table,
                                              &(st_diff_options){.watch = task->watch}, take_change, &state, err);
    memcpy(task->result, state.counts, sizeof state.counts);
    st_snapshot_close(from);
    return status;
}

/* The largest type takes one worker in any case, so only the others can pay for more. */
static sluice_status choose_workers(op_call *call, st_snapshot *from, unsigned *ret_workers, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(call->snapshot)->schema;
    uint64_t stored = 0, all = 0, largest = 0;
    for (uint32_t i = 0; i < st_snapshot_view(call->snapshot)->table_count; i++)
        stored += st_snapshot_view(call->snapshot)->tables[i].rows;
    PF_TRY(op_pool_workers(call, stored, WORKER_ROWS, ret_workers, err));
    for (uint32_t i = 0; *ret_workers > 1 && i < schema->type_count; i++) {
        st_diff_rows candidates = {0};
        sluice_status status = st_diff_candidates(from, call->snapshot, schema->types[i].table, &candidates, err);
        uint64_t rows = st_row_set_count(candidates.from) + st_row_set_count(candidates.to);
        st_diff_rows_free(&candidates);
        PF_TRY(status);
        all += rows;
        largest = rows > largest ? rows : largest;
    }
    PF_TRY(op_pool_workers(call, 2 * (all - largest), WORKER_ROWS, ret_workers, err));
    *ret_workers = *ret_workers < schema->type_count ? *ret_workers : schema->type_count;
    return SLUICE_OK;
}

static sluice_status count_in_pool(comparison *state, st_snapshot *from, sluice_error *err)
{
    const st_view *view = st_snapshot_view(from);
    st_reach older = {view->incarnation, view->generation, view->index};
    op_pool pool = {.run = count_type,
                    .context = &older,
                    .tasks = st_snapshot_view(state->call->snapshot)->schema->type_count,
                    .result_size = sizeof(tally),
                    .work.unit = "rows"};
    PF_TRY(choose_workers(state->call, from, &pool.workers, err));
    if (pool.workers < 2)
        return SLUICE_OK;
    pool.results = state->counted = calloc(pool.tasks, sizeof(tally));
    return pool.results ? op_pool_run(state->call, &pool, err) : pf_fail_memory(err);
}

static sluice_status run_diff(op_call *call, sluice_error *err)
{
    comparison state = {.call = call, .keys = op_given(call, "keys")};
    st_snapshot *from = NULL;
    sluice_status status;
    PF_TRY(op_limit_memory(call, err));
    PF_TRY(op_open(call, PF_READ, err));
    PF_GOTO(status, done, open_place(call->graph, op_text(call, "branch"), op_text(call, "from"), &from, err));
    PF_GOTO(status, done, open_place(call->graph, op_text(call, "branch"), op_text(call, "to"), &call->snapshot, err));
    if (!state.keys)
        PF_GOTO(status, done, count_in_pool(&state, from, err));
    pf_spill_allow(call->owns_process && op_given(call, "memory")); /* for decompressed columns */
    status = compare_types(&state, from, call->snapshot, err);
    pf_spill_allow(false);
done:
    pf_buffer_free(&state.name);
    st_snapshot_close(from);
    free(state.counted);
    return op_hint_at_memory(status, PF_SPILL_HINT, err);
}

const op_def op_diff_def = {.name = "diff", .fields = fields, .run = run_diff};

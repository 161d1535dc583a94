/*
 * diff: the changes between two places, one document per type or per row.
 */
#include "ops/history/diff.h"
#include "adapters/merge/merge_pairs.h"
#include "ops/hosting.h"
#include "ops/pool.h"
#include "platform/files/spill.h"
#include "store/feed/row_json.h"
#include "store/labels/element_text.h"
#include "store/read/key_text.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/rules.h"
#include "store/state/ancestry.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORKER_ROWS (UINT64_C(1) << 19) /* whose comparison is worth a worker */

static const op_field fields[] = {
    {"from", 0, OP_TEXT, "A", "a commit id, generation number, time, checkpoint or branch", OP_OPERAND | OP_REQUIRED},
    {"to", 0, OP_TEXT, "B", "the place to compare it with", OP_OPERAND | OP_REQUIRED},
    {"keys", 0, OP_FLAG, NULL, "list each changed row with its key and its updated properties", 0},
    {"since-fork", 0, OP_FLAG, NULL, "only the changes of B: compare it with the last commit that it shares with A", 0},
    {"branch", 0, OP_TEXT, "B", "the branch that the places are on (default: main)", OP_BRANCH},
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    {0},
};

static const char *const words[] = {[ST_INSERTED] = "inserted", [ST_UPDATED] = "updated", [ST_DELETED] = "deleted"};

typedef uint64_t tally[3]; /* by st_difference */

typedef struct group {         /* the rows that have one name (st_change_type_name) */
    char name[ST_ALIAS_BYTES]; /* first, for compare_groups */
    tally counts;
} group;

typedef struct comparison {
    op_call *call;
    st_snapshot *from, *to;
    st_diff_pairs twins;
    bool keys;
    pf_buffer name;
    const st_type_def *type; /* as the newer place has it, or the older one alone */
    tally counts;
    PF_ARRAY(group) groups; /* of shared types, by name */
    tally *counted;         /* by workers, for each type of the newer place; NULL: there were none */
} comparison;

/* Places come first, so that no branch's name takes one away. *branch becomes that of the snapshot. */
static sluice_status open_place(st_graph *graph, const char **branch, const char *text, st_snapshot **ret_snapshot,
                                sluice_error *err)
{
    sluice_error as_branch = {0};
    sluice_status status = st_snapshot_open(graph, *branch, text, ret_snapshot, err);
    if (status != SLUICE_USAGE)
        return status;
    status = st_snapshot_open(graph, *branch = text, NULL, ret_snapshot, &as_branch);
    return op_end_place_or_branch(graph, text, status, &as_branch, err);
}

/* Finds a commit on one of the two branches. One of a third is NOT_FOUND, because a token might not allow that branch. */
static sluice_status open_on_either(st_graph *graph, const char *const branches[2], const st_reach *commit,
                                    st_snapshot **ret_snapshot, sluice_error *err)
{
    st_snapshot *any = NULL;
    char id[PF_ID_TEXT];
    PF_TRY(st_snapshot_open_commit(graph, commit, &any, err));
    pf_id_text(&st_snapshot_view(any)->head, id);
    st_snapshot_close(any);
    const sluice_status status = st_snapshot_open(graph, branches[1], id, ret_snapshot, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return st_snapshot_open(graph, branches[0], id, ret_snapshot, err);
}

sluice_status op_open_fork(op_call *call, const char *const branches[2], st_snapshot *from, st_snapshot *to,
                           st_snapshot **ret_fork, sluice_error *err)
{
    st_graph *graph = call->graph;
    const bool limited = call->hosted && !(call->hosting && call->hosting->reads_all);
    st_history one = {0}, two = {0};
    st_reach *bases = NULL;
    uint32_t count = 0;
    sluice_status status;
    PF_GOTO(status, done, st_history_of(graph, st_snapshot_view(from), &one, err));
    PF_GOTO(status, done, st_history_of(graph, st_snapshot_view(to), &two, err));
    PF_GOTO(status, done, st_history_bases(graph, &one, &two, &bases, &count, err));
    PF_ALWAYS(count > 0);
    if (count > 1)
        op_note(call, "warning: the places have %u merge bases, so both may have some of these changes", count);
    status = limited ? open_on_either(graph, branches, bases, ret_fork, err)
                     : st_snapshot_open_commit(graph, bases, ret_fork, err);
    if (status == SLUICE_NOT_FOUND)
        pf_hint(err, "the last shared commit has expired%s: compare without --since-fork",
                limited ? ", or is on a third branch and the token is limited" : "");
done:
    st_history_free(&one);
    st_history_free(&two);
    free(bases);
    return status;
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

static int compare_groups(const void *a, const void *b)
{
    return strcmp(a, b);
}

static sluice_status count_change(void *counts, const st_row_change *change, sluice_error *err)
{
    (void)err;
    ((uint64_t *)counts)[change->kind]++;
    return SLUICE_OK;
}

static sluice_status count_in_group(comparison *state, const char *name, const st_row_change *change, sluice_error *err)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&state->groups, name, compare_groups);
    PF_TRY(PF_ARRAY_RESERVE(&state->groups, 1, err));
    group *own = &state->groups.items[at];
    if (at == state->groups.count || strcmp(own->name, name) != 0) {
        memmove(own + 1, own, (state->groups.count++ - at) * sizeof *own);
        *own = (group){0};
        (void)snprintf(own->name, sizeof own->name, "%s", name);
    }
    return count_change(own->counts, change, err);
}

static sluice_status take_change(void *context, const st_row_change *change, sluice_error *err)
{
    comparison *state = context;
    char alias[ST_ALIAS_BYTES];
    if (!state->keys && !state->type->shared)
        return count_change(state->counts, change, err);
    PF_TRY(st_change_type_name(state->from, state->to, state->type, change, alias, err));
    if (!state->keys)
        return count_in_group(state, alias, change, err);
    st_json *json = op_begin(state->call);
    op_put_text(json, "type", alias);
    op_put_text(json, "change", words[change->kind]);
    if (state->call->detail) {
        state->name.length = 0;
        PF_TRY(append_name(state, change, &state->name, err));
        op_put_buffer(json, "key", &state->name);
    } else {
        PF_TRY(st_row_change_name(state->type, change, json, err));
    }
    PF_TRY(st_change_caption(state->from, state->to, state->type->table, change, json, err));
    if (change->kind == ST_UPDATED) {
        op_put_array(json, "properties");
        if (state->call->detail)
            PF_TRY(st_change_properties(state->from, state->to, state->type, change, json, err));
        else
            for (uint32_t i = 0; i < change->property_count; i++)
                st_json_text(json, st_changed_property(change, i)->name);
        st_json_array_end(json);
    }
    return op_end(state->call, err);
}

static sluice_status report_counts(const comparison *state, const char *name, const tally counts, const char *schema,
                                   sluice_error *err)
{
    st_json *json = op_begin(state->call);
    op_put_text(json, "type", name);
    for (unsigned i = 0; i < 3; i++)
        op_put_number(json, words[i], counts[i]);
    if (schema)
        op_put_text(json, "schema", schema);
    return op_end(state->call, err);
}

static sluice_status compare_rows(comparison *state, const st_type_def *type, sluice_error *err)
{
    state->type = type;
    return st_diff_table_with(
        state->from, state->to, type->table,
        &(st_diff_options){
            .pairs = state->twins, .watch = op_watch_rows(state->call), .without_twins = true, CO_DIFF_ELEMENTS},
        take_change, state, err);
}

/* A type also takes the counts of the group with its name, so that no name appears twice. */
static sluice_status compare_type(comparison *state, const st_type_def *type, const char *schema,
                                  const uint64_t *counted, sluice_error *err)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&state->groups, type->name, compare_groups);
    memset(state->counts, 0, sizeof state->counts);
    if (at < state->groups.count && strcmp(state->groups.items[at].name, type->name) == 0) {
        memcpy(state->counts, state->groups.items[at].counts, sizeof state->counts);
        memmove(state->groups.items + at, state->groups.items + at + 1, (--state->groups.count - at) * sizeof(group));
    }
    for (unsigned i = 0; i < 3 && counted && !type->shared; i++)
        state->counts[i] += counted[i];
    if (state->keys || (!counted && !type->shared))
        PF_TRY(compare_rows(state, type, err));
    bool changed = schema || state->counts[0] + state->counts[1] + state->counts[2] > 0;
    return changed && !state->keys ? report_counts(state, type->name, state->counts, schema, err) : SLUICE_OK;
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
        st_type_def shown = *types[i]; /* if `_twins` is the only new property, it is the last */
        const int twins = st_type_find_property(&shown, ST_PROPERTY_TWINS);
        shown.property_count -= twins >= 0 && (uint32_t)twins + 1 == shown.property_count;
        st_json json;
        st_json_begin(&json, &texts[i]);
        st_json_object(&json);
        st_schema_show_type(&json, schemas[i], &shown, &scratch);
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

/* The rules that only `schema` has. Programs get just the listed ones, because the others show as changes of types. */
static sluice_status report_rules(comparison *state, const st_schema *schema, const st_schema *other, const char *word,
                                  sluice_error *err)
{
    for (uint32_t i = 0; i < schema->rule_count && schema != other && !state->keys; i++) {
        const st_rule *rule = &schema->rules[i];
        if (!(rule->listed || (state->call->detail && schema->open && rule->kind != ST_RULE_KEY)) ||
            st_rules_find(other, rule, rule->name))
            continue;
        state->name.length = 0;
        PF_TRY(pf_buffer_append_format(&state->name, err, "%s: %s%c",
                                       st_rule_is_constraint(rule) ? "constraint" : "index", rule->name, 0));
        PF_TRY(report_counts(state, (const char *)state->name.data, (tally){0}, word, err));
    }
    return SLUICE_OK;
}

static sluice_status compare_types(comparison *state, st_snapshot *from, st_snapshot *to, sluice_error *err)
{
    const st_schema *older = st_snapshot_view(from)->schema, *newer = st_snapshot_view(to)->schema;
    const st_type_def *type;
    for (uint32_t at = 0; !state->keys && (type = st_diff_next_type(from, to, &at));)
        PF_TRY(type->shared ? compare_rows(state, type, err) : SLUICE_OK);
    for (uint32_t at = 0; (type = st_diff_next_type(from, to, &at));) {
        const bool kept = st_schema_find_table(newer, type->table) != NULL;
        const char *schema = "dropped";
        if (kept)
            PF_TRY(compare_definition(older, newer, type, &schema, err));
        PF_TRY(compare_type(state, type, schema, kept && state->counted ? state->counted[type - newer->types] : NULL,
                            err));
    }
    for (size_t i = 0; i < state->groups.count; i++)
        PF_TRY(report_counts(state, state->groups.items[i].name, state->groups.items[i].counts, NULL, err));
    PF_TRY(report_rules(state, older, newer, "dropped", err));
    return report_rules(state, newer, older, "added", err);
}

/* ---- counting in workers, a type each ---- */

static sluice_status count_type(const op_task *task, void *older, sluice_error *err)
{
    st_snapshot *from = NULL, *to = task->call->snapshot;
    tally counts = {0};
    PF_TRY(st_snapshot_open_commit(task->call->graph, older, &from, err));
    sluice_status status = st_diff_table_with(
        from, to, st_snapshot_view(to)->schema->types[task->index].table,
        &(st_diff_options){.watch = task->watch, .without_twins = true, CO_DIFF_ELEMENTS}, count_change, counts, err);
    memcpy(task->result, counts, sizeof counts);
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
    const char *branches[] = {op_text(call, "branch"), op_text(call, "branch")};
    sluice_status status;
    PF_TRY(op_limit_memory(call, err));
    PF_TRY(op_open(call, PF_READ, err));
    PF_GOTO(status, done, open_place(call->graph, &branches[0], op_text(call, "from"), &state.from, err));
    PF_GOTO(status, done, open_place(call->graph, &branches[1], op_text(call, "to"), &call->snapshot, err));
    state.to = call->snapshot;
    if (op_given(call, "since-fork")) {
        st_snapshot *fork = NULL;
        PF_GOTO(status, done, op_open_fork(call, branches, state.from, state.to, &fork, err));
        st_snapshot_close(state.from);
        state.from = fork;
    }
    pf_spill_allow(call->owns_process && op_given(call, "memory")); /* for twins and decompressed columns */
    PF_GOTO(status, done, co_pair_twins(state.from, state.to, op_watch_rows(call), &state.twins, err));
    if (!state.keys && state.twins.count == 0)
        PF_GOTO(status, done, count_in_pool(&state, state.from, err));
    status = compare_types(&state, state.from, call->snapshot, err);
done:
    pf_spill_allow(false);
    pf_buffer_free(&state.name);
    st_snapshot_close(state.from);
    free(state.groups.items);
    free(state.twins.items);
    free(state.counted);
    return op_hint_at_memory(status, PF_SPILL_HINT, err);
}

const op_def op_diff_def = {.name = "diff", .fields = fields, .run = run_diff};

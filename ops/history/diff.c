/*
 * diff: the changes between two places, one document per type, label or row.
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
    {"by", 0, OP_CHOICE, "type|label|both",
     "count by type, by label and relationship type, or both (default: type, but both for a table of an open graph)",
     0},
    {"since-fork", 0, OP_FLAG, NULL, "only the changes of B: compare it with the last commit that it shares with A", 0},
    {"branch", 0, OP_TEXT, "B", "the branch that the places are on (default: main)", OP_BRANCH},
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    {0},
};

static const char *const words[] = {[ST_INSERTED] = "inserted", [ST_UPDATED] = "updated", [ST_DELETED] = "deleted"};

enum { BY_TYPE, BY_LABEL, BY_BOTH }; /* the choices of --by */

typedef uint64_t tally[3]; /* by st_difference */

typedef struct group {              /* the rows that have one name */
    char name[ST_LABEL_NAME_BYTES]; /* first, for compare_groups */
    tally counts;
} group;
typedef PF_ARRAY(group) group_list; /* in the order of their names */

typedef struct comparison {
    op_call *call;
    st_snapshot *from, *to;
    st_diff_pairs twins;
    bool keys, by_type, by_label;
    pf_buffer name;
    const st_type_def *type; /* as the newer place has it, or the older one alone */
    bool reads_labels;       /* of each of its changed rows */
    tally counts;
    group_list groups;       /* of shared types, by st_change_type_name */
    group_list labels;       /* with `by_label`, by their spelling: :Person or [:KNOWS] */
    group_list types;        /* that were reported, with `by_label` */
    pf_buffer row_labels[2]; /* of the current row, before and after */
    tally *counted;          /* by workers, for each type of the newer place; NULL: there were none */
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

static sluice_status add_to_group(group_list *groups, const char *name, st_difference kind, uint64_t rows,
                                  sluice_error *err)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(groups, name, compare_groups);
    PF_TRY(PF_ARRAY_RESERVE(groups, 1, err));
    group *own = &groups->items[at];
    if (at == groups->count || strcmp(own->name, name) != 0) {
        memmove(own + 1, own, (groups->count++ - at) * sizeof *own);
        *own = (group){0};
        (void)snprintf(own->name, sizeof own->name, "%s", name);
    }
    own->counts[kind] += rows;
    return SLUICE_OK;
}

/* ---- counting by label ---- */

static sluice_status add_to_label(comparison *state, const char *label, st_difference kind, uint64_t rows,
                                  sluice_error *err)
{
    char name[ST_LABEL_NAME_BYTES];
    (void)snprintf(name, sizeof name, state->type->edge ? "[:%s]" : ":%s", label);
    return rows > 0 ? add_to_group(&state->labels, name, kind, rows, err) : SLUICE_OK;
}

/* Can the labels differ among the type's rows, or between the places? Otherwise they get the type's counts. */
static bool needs_row_labels(const comparison *state, const st_type_def *type)
{
    const st_type_def *older = st_schema_find_table(st_snapshot_view(state->from)->schema, type->table);
    return state->by_label && (type->shared || st_type_stores_labels(type) || (older && st_type_stores_labels(older)));
}

static sluice_status read_labels(st_snapshot *snapshot, uint64_t table, st_row_place place, pf_buffer *labels,
                                 sluice_error *err)
{
    st_element row = {.place = ST_PLACE(place.fragment, place.position)};
    PF_TRY(st_table_reader_get(snapshot, table, &row.reader, err));
    return st_element_labels(row, labels, err);
}

static bool has_label(const pf_buffer *labels, const char *wanted)
{
    ST_EACH_LABEL(label, labels)
    {
        if (strcmp(label, wanted) == 0)
            return true;
    }
    return false;
}

/* A node that gains a label is inserted into it, and one that loses a label is deleted from it. */
static sluice_status count_by_label(comparison *state, const st_row_change *change, sluice_error *err)
{
    pf_buffer *before = &state->row_labels[0], *after = &state->row_labels[1];
    before->length = after->length = 0;
    if (change->kind != ST_INSERTED)
        PF_TRY(read_labels(state->from, state->type->table, change->from, before, err));
    if (change->kind != ST_DELETED)
        PF_TRY(read_labels(state->to, state->type->table, change->to, after, err));
    ST_EACH_LABEL(label, after)
    {
        PF_TRY(add_to_label(state, label, has_label(before, label) ? ST_UPDATED : ST_INSERTED, 1, err));
    }
    ST_EACH_LABEL(label, before)
    {
        PF_TRY(add_to_label(state, label, ST_DELETED, !has_label(after, label), err));
    }
    return SLUICE_OK;
}

static sluice_status count_own_labels(comparison *state, const tally counts, sluice_error *err)
{
    for (uint32_t i = 0; i < st_type_label_count(state->type); i++)
        for (st_difference kind = 0; kind < 3; kind++)
            PF_TRY(add_to_label(state, st_type_label(state->type, i), kind, counts[kind], err));
    return SLUICE_OK;
}

/* ---- comparing ---- */

static sluice_status take_change(void *context, const st_row_change *change, sluice_error *err)
{
    comparison *state = context;
    char alias[ST_ALIAS_BYTES];
    if (state->reads_labels)
        PF_TRY(count_by_label(state, change, err));
    if (!state->keys && !state->type->shared)
        return count_change(state->counts, change, err);
    PF_TRY(st_change_type_name(state->from, state->to, state->type, change, alias, err));
    if (!state->keys)
        return add_to_group(&state->groups, alias, change->kind, 1, err);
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

static sluice_status report_type(comparison *state, const char *name, const tally counts, const char *schema,
                                 sluice_error *err)
{
    for (st_difference kind = 0; kind < 3 && state->by_label; kind++)
        PF_TRY(add_to_group(&state->types, name, kind, counts[kind], err));
    return report_counts(state, name, counts, schema, err);
}

/* Has a type with the label's name been reported with the same counts? */
static bool repeats_type(const comparison *state, const group *label)
{
    const bool edges = label->name[0] == '[';
    char name[ST_LABEL_NAME_BYTES];
    (void)snprintf(name, sizeof name, "%.*s", (int)strlen(label->name) - (edges ? 3 : 1), label->name + 1 + edges);
    const size_t at = PF_ARRAY_LOWER_BOUND(&state->types, name, compare_groups);
    return at < state->types.count && strcmp(state->types.items[at].name, name) == 0 &&
           memcmp(state->types.items[at].counts, label->counts, sizeof label->counts) == 0;
}

static sluice_status compare_rows(comparison *state, const st_type_def *type, sluice_error *err)
{
    state->type = type;
    state->reads_labels = needs_row_labels(state, type);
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
    state->type = type;
    if (counted && !type->shared && !needs_row_labels(state, type))
        memcpy(state->counts, counted, sizeof state->counts);
    else if (state->keys || !type->shared)
        PF_TRY(compare_rows(state, type, err));
    if (state->by_label && !needs_row_labels(state, type))
        PF_TRY(count_own_labels(state, state->counts, err));
    if (at < state->groups.count && strcmp(state->groups.items[at].name, type->name) == 0) {
        for (unsigned i = 0; i < 3; i++)
            state->counts[i] += state->groups.items[at].counts[i];
        memmove(state->groups.items + at, state->groups.items + at + 1, (--state->groups.count - at) * sizeof(group));
    }
    bool changed = schema || state->counts[0] + state->counts[1] + state->counts[2] > 0;
    return changed && state->by_type ? report_type(state, type->name, state->counts, schema, err) : SLUICE_OK;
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
    for (uint32_t i = 0; i < schema->rule_count && schema != other && state->by_type; i++) {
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
    for (size_t i = 0; i < state->groups.count && state->by_type; i++)
        PF_TRY(report_type(state, state->groups.items[i].name, state->groups.items[i].counts, NULL, err));
    for (size_t i = 0; i < state->labels.count; i++)
        if (!repeats_type(state, &state->labels.items[i]))
            PF_TRY(report_counts(state, state->labels.items[i].name, state->labels.items[i].counts, NULL, err));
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
    if (state.keys && op_given(call, "by"))
        return pf_fail(err, SLUICE_USAGE, "--by counts rows, and --keys lists them: give one");
    PF_TRY(op_limit_memory(call, err));
    PF_TRY(op_open(call, PF_READ, err));
    PF_GOTO(status, done, open_place(call->graph, &branches[0], op_text(call, "from"), &state.from, err));
    PF_GOTO(status, done, open_place(call->graph, &branches[1], op_text(call, "to"), &call->snapshot, err));
    state.to = call->snapshot;
    const uint64_t usual = call->detail && st_snapshot_view(state.to)->schema->open ? BY_BOTH : BY_TYPE;
    const uint64_t by = op_given(call, "by") ? op_number(call, "by") : usual;
    state.by_type = !state.keys && by != BY_LABEL;
    state.by_label = !state.keys && by != BY_TYPE;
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
    free(state.labels.items);
    free(state.types.items);
    pf_buffer_free(&state.row_labels[0]);
    pf_buffer_free(&state.row_labels[1]);
    free(state.twins.items);
    free(state.counted);
    return op_hint_at_memory(status, PF_SPILL_HINT, err);
}

const op_def op_diff_def = {.name = "diff", .fields = fields, .run = run_diff};

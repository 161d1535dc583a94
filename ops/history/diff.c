/*
 * diff: the changes between two places, one document per type or label. diff_rows.c lists the rows instead.
 */
#include "ops/history/diff.h"
#include "adapters/merge/merge_pairs.h"
#include "ops/hosting.h"
#include "ops/pool.h"
#include "platform/files/spill.h"
#include "store/labels/element_text.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/rules.h"
#include "store/state/ancestry.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORKER_ROWS (UINT64_C(1) << 19) /* whose comparison is worth a worker */

static const op_field fields[] = {
    {"from", 0, OP_TEXT, "A", "a commit id, generation number, time, checkpoint, branch or head~N",
     OP_OPERAND | OP_REQUIRED},
    {"to", 0, OP_TEXT, "B", "the commit to compare it with, in any of those forms", OP_OPERAND | OP_REQUIRED},
    {"keys", 0, OP_FLAG, NULL, "list each changed row with its key and its updated properties", 0},
    {"values", 0, OP_FLAG, NULL, "list each changed row with its old and new values", 0},
    OP_DIFF_TYPE_FIELD,
    {"by", 0, OP_CHOICE, "type|label|both",
     "count by type, by label and relationship type, or both (default: type, but both for a table of an open graph)",
     0},
    {"since-fork", 0, OP_FLAG, NULL, "only the changes of B: compare it with the last commit that it shares with A", 0},
    {"branch", 0, OP_TEXT, "B", "the branch that the two commits are on (default: main)", OP_BRANCH},
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    {0},
};

const char *op_difference_name(st_difference kind)
{
    static const char *const names[] = {[ST_INSERTED] = "inserted", [ST_UPDATED] = "updated", [ST_DELETED] = "deleted"};
    return names[kind];
}

enum { BY_TYPE, BY_LABEL, BY_BOTH }; /* the choices of --by */

typedef uint64_t tally[3]; /* by st_difference */

typedef struct group {              /* the rows that have one name */
    char name[ST_LABEL_NAME_BYTES]; /* first, for compare_groups */
    tally counts;
} group;
typedef PF_ARRAY(group) group_list; /* in the order of their names */

typedef struct comparison {
    op_call *call;
    const op_diff *diff;
    st_diff_pairs twins;
    bool by_type, by_label;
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
        op_note(call, "warning: the two commits have %u merge bases, so both may have some of these changes", count);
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
    const st_type_def *older = st_schema_find_table(st_snapshot_view(state->diff->from)->schema, type->table);
    return state->by_label && (type->shared || st_type_stores_labels(type) || (older && st_type_stores_labels(older)));
}

sluice_status op_diff_labels(st_snapshot *snapshot, uint64_t table, st_row_place place, pf_buffer *labels,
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
        PF_TRY(op_diff_labels(state->diff->from, state->type->table, change->from, before, err));
    if (change->kind != ST_DELETED)
        PF_TRY(op_diff_labels(state->diff->to, state->type->table, change->to, after, err));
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
    if (!state->type->shared)
        return count_change(state->counts, change, err);
    PF_TRY(st_change_type_name(state->diff->from, state->diff->to, state->type, change, alias, err));
    return add_to_group(&state->groups, alias, change->kind, 1, err);
}

static sluice_status report_counts(const comparison *state, const char *name, const tally counts, const char *schema,
                                   sluice_error *err)
{
    st_json *json = op_begin(state->call);
    op_put_text(json, "type", name);
    for (st_difference i = 0; i < 3; i++)
        op_put_number(json, op_difference_name(i), counts[i]);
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
    return op_diff_table(state->diff, type->table, state->twins, take_change, state, err);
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
    else if (!type->shared)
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
        shown.name_slots = NULL;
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

static sluice_status compare_types(comparison *state, sluice_error *err)
{
    st_snapshot *from = state->diff->from, *to = state->diff->to;
    const st_schema *older = st_snapshot_view(from)->schema, *newer = st_snapshot_view(to)->schema;
    const st_type_def *type;
    for (uint32_t at = 0; (type = st_diff_next_type(from, to, &at));)
        PF_TRY(type->shared ? compare_rows(state, type, err) : SLUICE_OK);
    for (uint32_t at = 0; (type = st_diff_next_type(from, to, &at));) {
        const bool kept = st_schema_find_table(newer, type->table) != NULL;
        const char *schema = "dropped";
        if (op_diff_coverage(state->diff, type->table) == OP_COVERS_NONE)
            continue;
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
    if (state->diff->chosen.count > 0)
        return SLUICE_OK;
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

static sluice_status count_changes(op_call *call, const op_diff *diff, sluice_error *err)
{
    const uint64_t usual = call->detail && st_snapshot_view(diff->to)->schema->open ? BY_BOTH : BY_TYPE;
    const uint64_t by = op_given(call, "by") ? op_number(call, "by") : usual;
    comparison state = {.call = call, .diff = diff, .by_type = by != BY_LABEL, .by_label = by != BY_TYPE};
    sluice_status status;
    PF_GOTO(status, done, op_diff_pair_twins(diff, &state.twins, err));
    if (state.twins.count == 0 && diff->chosen.count == 0)
        PF_GOTO(status, done, count_in_pool(&state, diff->from, err));
    status = compare_types(&state, err);
done:
    pf_buffer_free(&state.name);
    free(state.groups.items);
    free(state.labels.items);
    free(state.types.items);
    pf_buffer_free(&state.row_labels[0]);
    pf_buffer_free(&state.row_labels[1]);
    free(state.twins.items);
    free(state.counted);
    return status;
}

static sluice_status run_diff(op_call *call, sluice_error *err)
{
    const bool lists = op_given(call, "keys") || op_given(call, "values");
    const char *branches[] = {op_text(call, "branch"), op_text(call, "branch")};
    op_diff diff = {.watch = op_watch_rows(call)};
    sluice_status status;
    if (lists && op_given(call, "by"))
        return pf_fail(err, SLUICE_USAGE, "--by counts rows, and --%s lists them: give one",
                       op_given(call, "keys") ? "keys" : "values");
    PF_TRY(op_limit_memory(call, err));
    PF_TRY(op_open(call, PF_READ, err));
    PF_GOTO(status, done, open_place(call->graph, &branches[0], op_text(call, "from"), &diff.from, err));
    PF_GOTO(status, done, open_place(call->graph, &branches[1], op_text(call, "to"), &call->snapshot, err));
    diff.to = call->snapshot;
    if (op_given(call, "since-fork")) {
        st_snapshot *fork = NULL;
        PF_GOTO(status, done, op_open_fork(call, branches, diff.from, diff.to, &fork, err));
        st_snapshot_close(diff.from);
        diff.from = fork;
    }
    PF_GOTO(status, done, op_diff_choose(&diff, op_arg(call, "type"), err));
    pf_spill_allow(call->owns_process && op_given(call, "memory")); /* for twins and decompressed columns */
    status = lists ? op_diff_list(call, &diff, err) : count_changes(call, &diff, err);
done:
    pf_spill_allow(false);
    op_diff_free(&diff);
    st_snapshot_close(diff.from);
    return op_hint_at_memory(status, PF_SPILL_HINT, err);
}

const op_def op_diff_def = {.name = "diff", .fields = fields, .run = run_diff};

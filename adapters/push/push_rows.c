/*
 * Checks the row ids of a push, and the constraints between rows (push.h).
 *
 * | a pushed row's id is                      | it is accepted if                                              |
 * |-------------------------------------------|----------------------------------------------------------------|
 * | that of a live row                        | the push deletes or replaces that row, and keeps its key       |
 * | chosen (store/graph/random_ids.h)         | always                                                         |
 * | any other, as of a row that is restored   | this graph has handed it out, so no later row will get it      |
 */
#include "adapters/common/deletes.h"
#include "adapters/common/recast.h"
#include "adapters/merge/exchange.h"
#include "adapters/push/push_job.h"
#include "platform/array.h"
#include "store/graph/random_ids.h"
#include "store/read/semi_join.h"
#include "store/rules/rule_check.h"
#include "store/schema/convert.h"
#include <stdlib.h>

typedef struct rows_check {
    push_plan *plan;
    st_snapshot *after;
    co_changed_rows *changed; /* for each type */
    st_row_set *restored;     /* the ids that are neither live nor chosen, of all types */
    PF_ARRAY(st_row_set *) sets;
} rows_check;

/* An empty set, which lives as long as the check. */
static sluice_status make_set(rows_check *check, st_row_set **ret_set, sluice_error *err)
{
    PF_TRY(PF_ARRAY_RESERVE(&check->sets, 1, err));
    PF_TRY(st_row_set_new(ret_set, err));
    check->sets.items[check->sets.count++] = *ret_set;
    return SLUICE_OK;
}

/* The places of the live rows with these ids. */
static sluice_status find_places(rows_check *check, st_table_reader *reader, const st_row_set *ids,
                                 st_row_set **ret_places, sluice_error *err)
{
    PF_TRY(make_set(check, ret_places, err));
    return st_row_set_count(ids) > 0 ? ad_row_places(reader, 0, ids, *ret_places, err) : SLUICE_OK;
}

/* ---- row ids ---- */

static sluice_status fail_unallocated(sluice_error *err)
{
    return push_fail_malformed("it has a row id that the origin has yet to hand out", err);
}

static sluice_status check_branch_block(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    const rows_check *check = context;
    st_graph *graph = check->plan->write->graph;
    st_log *log = NULL;
    st_view *head = NULL;
    if (!name)
        return pf_fail(err, SLUICE_CORRUPT, "a branch's ref is unreadable, so the pushed row ids cannot be checked");
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_view_load(graph, log, true, &head, err));
    const uint64_t left = head->row_block ? ST_ROW_BLOCK - (head->next_row - head->row_block) : 0;
    const bool is_ahead = st_row_set_count_range(check->restored, head->next_row, left) > 0;
    st_view_free(head);
    return is_ahead ? fail_unallocated(err) : SLUICE_OK;
}

static sluice_status check_restored_ids(rows_check *check, sluice_error *err)
{
    st_graph *graph = check->plan->write->graph;
    st_control control = {0};
    uint64_t end = 0;
    if (st_row_set_count(check->restored) == 0)
        return SLUICE_OK;
    PF_TRY(st_control_read(graph, &control, err));
    if (!pf_mul_u64(control.next_row_block, ST_ROW_BLOCK, &end))
        end = UINT64_MAX;
    st_control_free(&control);
    if (st_row_set_count_range(check->restored, ST_ROW_BLOCK, end - ST_ROW_BLOCK) != st_row_set_count(check->restored))
        return fail_unallocated(err);
    return st_ref_list(graph, check_branch_block, check, err);
}

static sluice_status note_restored_ids(rows_check *check, const st_row_set *added, const st_row_set *live,
                                       sluice_error *err)
{
    st_row_iterator ids = {.set = added};
    for (uint64_t id; st_row_next(&ids, &id);)
        if (!st_row_id_is_chosen(id) && !st_row_set_contains(live, id))
            PF_TRY(st_row_set_add(check->restored, id, err));
    return SLUICE_OK;
}

/* Sets *ret_live to the pushed ids that the base has too. Merges rely on an id never changing its key. */
static sluice_status check_live_ids(rows_check *check, const pushed_table *table, st_table_reader *before,
                                    st_table_reader *after, st_row_set **ret_live, sluice_error *err)
{
    st_row_set *old_places = NULL, *new_places = NULL, *undeleted = NULL, *kept = NULL;
    PF_TRY(find_places(check, before, table->added, &old_places, err));
    PF_TRY(make_set(check, ret_live, err));
    PF_TRY(ad_row_ids(before, old_places, *ret_live, err));
    PF_TRY(make_set(check, &undeleted, err));
    PF_TRY(st_row_set_add_set(undeleted, *ret_live, err));
    PF_TRY(st_row_set_remove_set(undeleted, table->deleted, err));
    if (!table->replaces && st_row_set_count(undeleted) > 0)
        return co_fail_row_id_collision(after->type, err);
    if (before->type->edge != after->type->edge ||
        !st_type_same_key(before->schema, before->type, after->schema, after->type))
        return SLUICE_OK;
    PF_TRY(find_places(check, after, *ret_live, &new_places, err));
    PF_TRY(make_set(check, &kept, err));
    PF_TRY(st_semi_join((st_join_side){before, old_places, ST_RUN_KEY, 0},
                        (st_join_side){after, new_places, ST_RUN_KEY, 0}, check->plan->job->watch, kept, err));
    return st_row_set_equal(kept, old_places) ? SLUICE_OK : co_fail_row_id_collision(after->type, err);
}

/* ---- tables ---- */

static sluice_status list_all_rows(rows_check *check, st_table_reader *reader, uint32_t first,
                                   const st_row_set **ret_places, sluice_error *err)
{
    const st_table_list *list = st_table_reader_list(reader);
    st_row_set *places = NULL, *dead = NULL;
    PF_TRY(make_set(check, &places, err));
    PF_TRY(make_set(check, &dead, err));
    for (uint32_t i = first; i < list->count; i++) {
        PF_TRY(st_row_set_add_range(places, ST_PLACE(i, 0), list->fragments[i].fragment.rows, err));
        if (list->dead_count[i] > 0)
            PF_TRY(st_row_set_add_part(dead, i, list->dead[i], 0, err));
    }
    *ret_places = places;
    return st_row_set_remove_set(places, dead, err);
}

static sluice_status list_deleted_rows(rows_check *check, const pushed_table *table, st_table_reader *before,
                                       const st_row_set **ret_places, sluice_error *err)
{
    st_row_set *places = NULL;
    PF_TRY(find_places(check, before, table->deleted, &places, err));
    if (st_row_set_count(places) != st_row_set_count(table->deleted))
        return push_fail_malformed("it deletes a row that its base lacks", err);
    *ret_places = places;
    return SLUICE_OK;
}

/* Applies an edit of the plan to `after`, and lists what it has changed. */
static sluice_status apply_edit(rows_check *check, const st_edit *edit, sluice_error *err)
{
    co_write *write = check->plan->write;
    const st_schema *schema = check->plan->schema;
    const ptrdiff_t type = st_schema_find_table(schema, edit->table) - schema->types;
    const pushed_table *table = &check->plan->tables[type];
    st_table_reader *before = NULL, *after = NULL;
    st_row_set *live = NULL;
    st_written written;
    if (table->replaces)
        PF_TRY(ad_recast_table(check->after, edit->table, NULL, &write->arena, err));
    PF_TRY(st_snapshot_apply(check->after, edit, &written, err));
    PF_TRY(st_table_reader_get(check->after, edit->table, &after, err));
    PF_TRY(list_all_rows(check, after, written.first, &check->changed[type].added, err));
    if (table->is_sent && st_schema_find_table(st_snapshot_view(write->base)->schema, edit->table)) {
        PF_TRY(st_table_reader_get(write->base, edit->table, &before, err));
        PF_TRY(check_live_ids(check, table, before, after, &live, err));
        if (!table->replaces)
            PF_TRY(list_deleted_rows(check, table, before, &check->changed[type].deleted, err));
        const st_table_entry *entry = st_view_table(st_snapshot_view(write->base), edit->table);
        const uint64_t gone = table->replaces && entry ? entry->rows : st_row_set_count(table->deleted);
        write->delta.commit.deleted += gone - st_row_set_count(live);
    }
    write->delta.commit.updated += st_row_set_count(live);
    write->delta.commit.inserted += st_row_set_count(table->added) - st_row_set_count(live);
    return note_restored_ids(check, table->added, live, err);
}

/* Any edge may have lost an endpoint in a table of nodes that was replaced. */
static sluice_status list_edges_of_replaced(rows_check *check, sluice_error *err)
{
    const push_plan *plan = check->plan;
    for (uint32_t i = 0; i < plan->schema->type_count; i++) {
        const st_type_def *type = &plan->schema->types[i];
        st_table_reader *reader = NULL;
        if (!type->edge || (!plan->tables[type->from].replaces && !plan->tables[type->to].replaces))
            continue;
        PF_TRY(st_table_reader_get(check->after, type->table, &reader, err));
        PF_TRY(list_all_rows(check, reader, 0, &check->changed[i].suspects, err));
    }
    return SLUICE_OK;
}

static sluice_status check_all(rows_check *check, sluice_error *err)
{
    push_plan *plan = check->plan;
    co_write *write = plan->write;
    PF_TRY(PF_NEW(check->changed, (size_t)plan->schema->type_count + 1, err));
    PF_TRY(make_set(check, &check->restored, err));
    PF_TRY(st_snapshot_recast(write->base, plan->schema, &check->after, err));
    for (uint32_t i = 0; i < write->delta.edit_count; i++)
        PF_TRY(apply_edit(check, &write->delta.edits[i].edit, err));
    PF_TRY(check_restored_ids(check, err));
    PF_TRY(list_edges_of_replaced(check, err));
    PF_TRY(co_check_changed_rows(write, check->after, check->changed, plan->job->watch, err));
    return push_check_tightened(plan, check->after, err);
}

sluice_status push_check_rows(push_plan *plan, sluice_error *err)
{
    rows_check check = {.plan = plan};
    const sluice_status status = check_all(&check, err);
    st_snapshot_close(check.after);
    for (size_t i = 0; i < check.sets.count; i++)
        st_row_set_free(check.sets.items[i]);
    PF_ARRAY_FREE(&check.sets);
    free(check.changed);
    return status;
}

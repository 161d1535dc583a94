/*
 * The constraints, on the merged tables (mrg_job.merged). Only rows that the merge changes can violate one, and a
 * conflict names such a row: the edge without an endpoint, the deleted node with edges, the row beyond a limit.
 *
 * Each side satisfies the constraints by itself. So with a single base, a violation also involves a row that the target
 * has changed, and many changes are first joined with those rows rather than with entire tables.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/exchange.h"
#include "adapters/merge/rows/merge_rows.h"
#include "platform/check.h"
#include "store/read/key_text.h"
#include "store/rules/rule_check.h"
#include "worker/ingest/check.h"
#include <stdio.h>
#include <stdlib.h>

#define KEY_ROOM  160u
#define TEXT_ROOM 1024u

static bool narrows(const mrg_job *job, const st_row_set *changed)
{
    for (uint32_t i = 0; i < job->table_count; i++)
        if (job->tables[i].by_value || job->tables[i].settled)
            return false; /* it may leave out the source's rows, and keep rows that the source deleted */
    return job->base_count == 1 && !job->aligned && st_row_set_count(changed) > mrg_many_rows();
}

/* All merged rows of a table. */
static sluice_status open_side(mrg_job *job, mrg_table *table, st_run_use use, st_join_side *ret_side,
                               sluice_error *err)
{
    *ret_side = (st_join_side){.use = use};
    table->gated = true;
    return st_table_reader_get(job->merged, table->type->table, &ret_side->reader, err);
}

/* Makes *ret_matches a new set: the rows of `probe` whose value occurs in `build`. */
static sluice_status join(const mrg_job *job, st_join_side probe, st_join_side build, st_row_set **ret_matches,
                          sluice_error *err)
{
    PF_TRY(st_row_set_new(ret_matches, err));
    return mrg_semi_join(job, probe, build, *ret_matches, err);
}

/* With the commits that last wrote the row's key on each side. */
static sluice_status report(mrg_job *job, co_conflict_kind kind, st_table_reader *reader, uint64_t place,
                            const char *text, sluice_error *err)
{
    const st_join_side row = {.reader = reader, .use = ST_RUN_KEY};
    st_snapshot *const snapshots[] = {mrg_target(job), mrg_rows(&job->source)};
    pf_id commits[2] = {{{0}}};
    for (unsigned i = 0; i < 2 && mrg_lists_conflicts(job); i++) {
        st_join_side side = {.use = ST_RUN_KEY};
        uint64_t found;
        PF_TRY(st_table_reader_get(snapshots[i], reader->table, &side.reader, err));
        PF_TRY(st_join_first(&row, place, &side, &found, err));
        if (found != ST_NOWHERE)
            PF_TRY(mrg_row_commit(side.reader, found, &commits[i], err));
    }
    return mrg_conflict(job, kind, reader, place, NULL, &commits[0], &commits[1], text, err);
}

/* Reports each row of the side. Its text is `before`, the row's value and `after`; without `after`, only `before`. */
static sluice_status report_all(mrg_job *job, co_conflict_kind kind, st_join_side side, const char *before,
                                const char *after, sluice_error *err)
{
    st_row_iterator rows = {.set = side.rows};
    pf_buffer key = {0};
    sluice_status status = SLUICE_OK;
    for (uint64_t place; st_row_next(&rows, &place);) {
        char text[TEXT_ROOM] = "";
        st_join_value value = {.count = 0};
        key.length = 0;
        if (after && mrg_lists_conflicts(job))
            PF_GOTO(status, done, st_join_read(&side, place, &value, err));
        for (uint32_t i = 0; i < value.count; i++) {
            PF_GOTO(status, done, pf_buffer_append_text(&key, i > 0 ? "," : "", err));
            PF_GOTO(status, done, st_value_json(value.key.columns[i], value.key.row, &key, err));
        }
        (void)snprintf(text, sizeof text, "%s%.*s%s", before, (int)(key.length < KEY_ROOM ? key.length : KEY_ROOM),
                       key.data ? (const char *)key.data : "", after ? after : "");
        PF_GOTO(status, done, report(job, kind, side.reader, place, text, err));
    }
done:
    pf_buffer_free(&key);
    return status;
}

/* ---- endpoints ---- */

static mrg_table *node_table(const mrg_job *job, const mrg_table *edges, st_run_use end)
{
    return &job->tables[end == ST_RUN_FROM ? edges->type->from : edges->type->to];
}

/* The base's nodes that the target may lack: a row id never changes its key. */
static sluice_status find_lost(mrg_job *job, mrg_table *nodes, st_table_reader **ret_base, st_row_set *places,
                               sluice_error *err)
{
    st_table_reader *target = NULL;
    st_row_set *lost = NULL, *kept = NULL;
    sluice_status status;
    PF_TRY(mrg_find_ours(job, nodes, err));
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), nodes->type->table, ret_base, err));
    PF_TRY(st_table_reader_get(mrg_target(job), nodes->type->table, &target, err));
    PF_GOTO(status, done, st_row_set_new(&lost, err));
    PF_GOTO(status, done, st_row_set_new(&kept, err));
    PF_GOTO(status, done, ad_row_ids(*ret_base, nodes->ours.from, lost, err));
    PF_GOTO(status, done, ad_row_ids(target, nodes->ours.to, kept, err));
    PF_GOTO(status, done, st_row_set_remove_set(lost, kept, err));
    status = ad_row_places(*ret_base, 0, lost, places, err);
done:
    st_row_set_free(lost);
    st_row_set_free(kept);
    return status;
}

static sluice_status find_suspect_edges(mrg_job *job, mrg_table *nodes, st_join_side inserted, st_row_set *suspects,
                                        sluice_error *err)
{
    st_table_reader *base = NULL;
    st_row_set *lost = NULL;
    if (!narrows(job, inserted.rows))
        return st_row_set_add_set(suspects, inserted.rows, err);
    PF_TRY(st_row_set_new(&lost, err));
    sluice_status status = find_lost(job, nodes, &base, lost, err);
    if (status == SLUICE_OK)
        status = mrg_semi_join(job, inserted, (st_join_side){base, lost, ST_RUN_KEY, 0}, suspects, err);
    st_row_set_free(lost);
    return status;
}

static sluice_status check_endpoint(mrg_job *job, mrg_table *edges, st_join_side inserted, sluice_error *err)
{
    mrg_table *nodes = node_table(job, edges, inserted.use);
    st_row_set *orphans = NULL, *found = NULL;
    st_join_side all;
    char text[TEXT_ROOM];
    sluice_status status;
    PF_TRY(open_side(job, nodes, ST_RUN_KEY, &all, err));
    PF_TRY(st_row_set_new(&orphans, err));
    PF_GOTO(status, done, find_suspect_edges(job, nodes, inserted, orphans, err));
    inserted.rows = orphans;
    PF_GOTO(status, done, join(job, inserted, all, &found, err));
    PF_GOTO(status, done, st_row_set_remove_set(orphans, found, err));
    (void)snprintf(text, sizeof text, "column %s: there is no %s ", edges->specs[inserted.use == ST_RUN_TO].name,
                   nodes->type->name);
    status = report_all(job, CO_CONFLICT_EDGE, inserted, text, "", err);
done:
    st_row_set_free(orphans);
    st_row_set_free(found);
    return status;
}

static sluice_status check_deleted(mrg_job *job, mrg_table *nodes, st_join_side deleted, mrg_table *edges,
                                   sluice_error *err)
{
    char before[TEXT_ROOM], after[TEXT_ROOM];
    st_row_set *attached = NULL;
    st_join_side side;
    sluice_status status = SLUICE_OK;
    if (!edges->type->edge ||
        (node_table(job, edges, ST_RUN_FROM) != nodes && node_table(job, edges, ST_RUN_TO) != nodes))
        return SLUICE_OK;
    PF_TRY(open_side(job, edges, ST_RUN_FROM, &side, err));
    if (narrows(job, deleted.rows)) {
        PF_TRY(mrg_find_ours(job, edges, err));
        side.rows = edges->ours.to;
    }
    PF_TRY(st_row_set_new(&attached, err));
    for (; side.use <= ST_RUN_TO && status == SLUICE_OK; side.use++)
        if (node_table(job, edges, side.use) == nodes)
            status = mrg_semi_join(job, deleted, side, attached, err);
    (void)snprintf(before, sizeof before, "%s ", nodes->type->name);
    (void)snprintf(after, sizeof after, " still has edges of type %s", edges->type->name);
    deleted.rows = attached;
    if (status == SLUICE_OK)
        status = report_all(job, CO_CONFLICT_EDGE, deleted, before, after, err);
    st_row_set_free(attached);
    return status;
}

/* ---- limits: rows per unique tuple, edges per node ---- */

typedef struct limit {
    st_join_side changed;
    uint64_t most;
    st_row_set *excess; /* of `changed`: the last ones of each group that is too large */
} limit;

static sluice_status judge_group(void *context, const uint64_t *places, uint64_t count, sluice_error *err)
{
    const limit *rule = context;
    for (uint64_t i = count; i-- > 0 && count > rule->most;) {
        if (!st_row_set_contains(rule->changed.rows, places[i]))
            continue;
        PF_TRY(st_row_set_add(rule->excess, places[i], err));
        count--;
    }
    return SLUICE_OK;
}

static sluice_status add_to_group(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    const uint64_t place = ST_PLACE(fragment, position);
    (void)stop;
    return pf_buffer_append(context, &place, sizeof place, err);
}

static sluice_status look_up_groups(mrg_job *job, limit *rule, const st_row_set *suspects, const st_join_side *all,
                                    sluice_error *err)
{
    st_row_iterator rows = {.set = suspects};
    st_row_set *judged = NULL;
    pf_buffer group = {0};
    sluice_status status = SLUICE_OK;
    PF_TRY(st_row_set_new(&judged, err));
    for (uint64_t place, done = 0; st_row_next(&rows, &place); done++) {
        if (st_row_set_contains(judged, place))
            continue;
        group.length = 0;
        PF_GOTO(status, done, st_join_row(all, place, all, add_to_group, &group, err));
        const uint64_t *members = (const void *)group.data;
        uint64_t count = group.length / sizeof *members;
        for (uint64_t i = 0; count > 1 && i < count; i++)
            PF_GOTO(status, done, st_row_set_add(judged, members[i], err));
        PF_GOTO(status, done, judge_group(rule, members, count, err));
        PF_GOTO(status, done, mrg_step(job, done, err));
    }
done:
    pf_buffer_free(&group);
    st_row_set_free(judged);
    return status;
}

static sluice_status judge_groups(mrg_job *job, limit *rule, const st_row_set *suspects, sluice_error *err)
{
    const st_join_side all = {rule->changed.reader, NULL, rule->changed.use, rule->changed.unique};
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    if (st_row_set_count(suspects) == 0 || st_join_looks_up(st_row_set_count(suspects), &all))
        return look_up_groups(job, rule, suspects, &all, err);
    return st_key_groups(st_join_walk(&all, job->options->watch, columns), rule->most, judge_group, rule, err);
}

static sluice_status check_limit(mrg_job *job, mrg_table *table, st_join_side changed, uint64_t most,
                                 const char *before, const char *after, sluice_error *err)
{
    const bool unique = changed.use == ST_RUN_UNIQUE;
    /* Neither side has vouched for a limit of the other's schema, nor for a tuple in a combined row. */
    const bool narrow = narrows(job, changed.rows) && !job->source.cast && !(unique && table->combines);
    limit rule = {.changed = changed, .most = most};
    st_row_set *suspects = NULL;
    sluice_status status;
    PF_TRY(st_row_set_new(&rule.excess, err));
    if (narrow) {
        PF_GOTO(status, done, mrg_find_ours(job, table, err));
        const st_join_side ours = {changed.reader, table->ours.to, changed.use, changed.unique};
        PF_GOTO(status, done, join(job, changed, ours, &suspects, err));
    }
    PF_GOTO(status, done, judge_groups(job, &rule, narrow ? suspects : changed.rows, err));
    changed.rows = rule.excess;
    status = report_all(job, unique ? CO_CONFLICT_UNIQUE : CO_CONFLICT_CARDINALITY, changed, before, after, err);
done:
    st_row_set_free(suspects);
    st_row_set_free(rule.excess);
    return status;
}

static sluice_status check_cardinality(mrg_job *job, mrg_table *edges, st_join_side inserted, sluice_error *err)
{
    uint64_t most = inserted.use == ST_RUN_FROM ? edges->type->max_out : edges->type->max_in;
    char before[TEXT_ROOM], after[TEXT_ROOM];
    if (most == ST_NO_LIMIT)
        return SLUICE_OK;
    (void)snprintf(before, sizeof before, "column %s: %s ", edges->specs[inserted.use == ST_RUN_TO].name,
                   node_table(job, edges, inserted.use)->type->name);
    (void)snprintf(after, sizeof after, " has more than %llu edges of type %s", (unsigned long long)most,
                   edges->type->name);
    return check_limit(job, edges, inserted, most, before, after, err);
}

static sluice_status check_new_edges(mrg_job *job, mrg_table *table, const st_row_set *rows, sluice_error *err)
{
    for (st_run_use end = ST_RUN_FROM; end <= ST_RUN_TO && st_row_set_count(rows) > 0; end++)
        PF_TRY(check_endpoint(job, table, (st_join_side){table->merged, rows, end, 0}, err));
    for (st_run_use end = ST_RUN_FROM; end <= ST_RUN_TO && st_row_set_count(rows) > 0; end++)
        PF_TRY(check_cardinality(job, table, (st_join_side){table->merged, rows, end, 0}, err));
    return SLUICE_OK;
}

static sluice_status check_old_nodes(mrg_job *job, mrg_table *table, const st_row_set *rows, sluice_error *err)
{
    const st_join_side deleted = {table->target, rows, ST_RUN_KEY, 0};
    for (uint32_t i = 0; i < job->table_count && st_row_set_count(rows) > 0; i++)
        PF_TRY(check_deleted(job, table, deleted, &job->tables[i], err));
    return SLUICE_OK;
}

static sluice_status check_edges(mrg_job *job, mrg_table *table, sluice_error *err)
{
    st_row_set *rows = NULL;
    sluice_status status = (table->type->edge ? mrg_new_rows : mrg_old_rows)(table, NULL, 0, &rows, err);
    if (status == SLUICE_OK)
        status = (table->type->edge ? check_new_edges : check_old_nodes)(job, table, rows, err);
    st_row_set_free(rows);
    return status;
}

/* ---- values ---- */

static sluice_status check_tuples(mrg_job *job, mrg_table *table, const st_unique *unique, const st_row_set *rows,
                                  sluice_error *err)
{
    char text[TEXT_ROOM];
    (void)snprintf(text, sizeof text, "column %s: the unique value is taken",
                   table->type->properties[unique->properties[0]].name);
    return check_limit(job, table, (st_join_side){table->merged, rows, ST_RUN_UNIQUE, unique->id}, 1, text, NULL, err);
}

static sluice_status check_unique(mrg_job *job, mrg_table *table, const st_unique *unique, sluice_error *err)
{
    st_row_set *rows = NULL;
    sluice_status status = mrg_new_rows(table, unique->properties, unique->count, &rows, err);
    if (status == SLUICE_OK)
        status = check_tuples(job, table, unique, rows, err);
    st_row_set_free(rows);
    return status;
}

static bool is_valid(const st_property *property, const wk_check *rule, const st_column *value, wk_fault *ret_fault)
{
    if (!st_column_is_null(value, 0))
        return !rule->any || wk_check_value(rule, property->name, value, 0, ret_fault);
    if (!property->nullable)
        wk_fault_set(ret_fault, SLUICE_CONSTRAINT_NULL, "column %s: there is no value, and it may not be null",
                     property->name);
    return property->nullable;
}

static sluice_status check_property(mrg_job *job, mrg_table *table, uint32_t number, sluice_error *err)
{
    const st_property *property = &table->type->properties[number];
    st_row_cursor cursor = {.reader = table->merged};
    st_row_set *changed = NULL;
    st_column_builder *widened = NULL; /* an adopted fragment may have a narrower type */
    wk_check rule = {0};
    sluice_status status;
    PF_TRY(st_column_builder_new(&table->specs[table->ends + number], &widened, err));
    PF_GOTO(status, done, wk_check_make(property, property->type, false, &rule, err));
    if (rule.any || !property->nullable)
        PF_GOTO(status, done, mrg_new_rows(table, &number, 1, &changed, err));
    st_row_iterator rows = {.set = changed};
    for (uint64_t place, done = 0; st_row_next(&rows, &place); done++) {
        st_column value;
        wk_fault fault; /* filled by the check that fails */
        if (place >> 32 != cursor.first >> 32)
            st_row_cursor_close(&cursor);
        PF_GOTO(status, done, st_row_cursor_move(&cursor, place, err));
        st_builder_truncate(widened, 0);
        PF_GOTO(status, done, st_append_from(widened, &cursor.columns[table->ends + number], cursor.row, err));
        st_builder_view(widened, &value);
        if (!is_valid(property, &rule, &value, &fault))
            PF_GOTO(status, done, report(job, CO_CONFLICT_VALUE, cursor.reader, place, fault.text, err));
        PF_GOTO(status, done, mrg_step(job, done, err));
    }
done:
    st_row_cursor_close(&cursor);
    st_row_set_free(changed);
    st_column_builder_free(widened);
    wk_check_free(&rule);
    return status;
}

/* ---- the rules of labels ---- */

static sluice_status note_violation(void *job, const st_violation *violation, sluice_error *err)
{
    const sluice_error *cause = violation->error;
    return report(job, mrg_conflict_kind(cause->code), violation->row.reader, violation->row.place, cause->text, err);
}

static sluice_status check_labels(mrg_job *job, sluice_error *err)
{
    st_written *written;
    PF_TRY(PF_ARENA_NEW(&job->write->arena, written, job->table_count, err));
    st_validation validation = {.before = job->write->base,
                                .after = job->merged,
                                .written = written,
                                .watch = job->options->watch,
                                .violated = note_violation,
                                .context = job};
    for (const mrg_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (table->merged || table->whole)
            written[validation.written_count++] =
                (st_written){.table = table->type->table, .first = table->merged ? table->target->list.count : 0};
    return st_validate(&validation, err);
}

sluice_status mrg_check_rows(mrg_job *job, sluice_error *err)
{
    mrg_table *end = job->tables + job->table_count;
    for (mrg_table *table = job->tables; table < end; table++)
        if (table->merged)
            PF_TRY(check_edges(job, table, err));
    for (mrg_table *table = job->tables; table < end; table++) {
        /* The source's values are valid under its own schema, but a sum is a value of neither side. */
        const bool is_unchecked = table->merged && (job->source.cast || mrg_has_rule(job, table->type, ST_SETTLE_SUM));
        for (uint32_t i = 0; is_unchecked && i < table->type->property_count; i++)
            PF_TRY(check_property(job, table, i, err));
        for (uint32_t i = 0; table->merged && i < table->type->unique_count; i++)
            if (!table->type->uniques[i].lookup)
                PF_TRY(check_unique(job, table, &table->type->uniques[i], err));
    }
    return check_labels(job, err);
}

/* ---- rows that no side vouches for ---- */

/* A lookup by key stops at the first row, so the added rows are compared with each other, and then with the target. Sets `replaced`
 * to the target's rows that have their keys. */
static sluice_status check_keys(mrg_job *job, mrg_table *table, const co_changed_rows *rows, st_row_set *replaced,
                                sluice_error *err)
{
    const st_join_side added = {table->merged, rows->added, ST_RUN_KEY, 0};
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    limit rule = {.changed = added, .most = 1};
    st_row_set *taken = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_row_set_new(&rule.excess, err));
    PF_GOTO(status, done, st_row_set_new(&taken, err));
    if (!mrg_is_keyless(table->type))
        PF_GOTO(status, done,
                st_key_groups(st_join_walk(&added, job->options->watch, columns), 1, judge_group, &rule, err));
    PF_GOTO(status, done,
            report_all(job, CO_CONFLICT_INSERT, (st_join_side){table->merged, rule.excess, ST_RUN_KEY, 0},
                       "two rows have this key", NULL, err));
    if (!table->target)
        goto done;
    PF_GOTO(status, done, mrg_semi_join(job, (st_join_side){table->target, NULL, ST_RUN_KEY, 0}, added, replaced, err));
    PF_GOTO(status, done, st_row_set_add_set(taken, replaced, err));
    PF_GOTO(status, done, st_row_set_remove_set(taken, rows->deleted, err));
    status = report_all(job, CO_CONFLICT_INSERT, (st_join_side){table->target, taken, ST_RUN_KEY, 0}, "the key exists",
                        NULL, err);
done:
    st_row_set_free(rule.excess);
    st_row_set_free(taken);
    return status;
}

sluice_status mrg_check_places(mrg_job *job, mrg_table *table, const co_changed_rows *rows, sluice_error *err)
{
    const st_type_def *type = table->type;
    st_row_set *replaced = NULL, *removed = NULL;
    sluice_status status;
    PF_ASSERT(job->base_count == 0); /* so nothing is narrowed */
    PF_GOTO(status, done, st_row_set_new(&replaced, err));
    PF_GOTO(status, done, st_row_set_new(&removed, err));
    if (st_row_set_count(rows->added) > 0 && !(type->edge && mrg_is_keyless(type)))
        PF_GOTO(status, done, check_keys(job, table, rows, replaced, err));
    for (uint32_t i = 0; i < type->unique_count; i++)
        if (!type->uniques[i].lookup)
            PF_GOTO(status, done, check_tuples(job, table, &type->uniques[i], rows->added, err));
    if (type->edge) {
        status = check_new_edges(job, table, rows->suspects ? rows->suspects : rows->added, err);
    } else if (table->target) {
        PF_GOTO(status, done, st_row_set_add_set(removed, rows->deleted, err));
        PF_GOTO(status, done, st_row_set_remove_set(removed, replaced, err));
        status = check_old_nodes(job, table, removed, err);
    }
done:
    st_row_set_free(replaced);
    st_row_set_free(removed);
    return status;
}

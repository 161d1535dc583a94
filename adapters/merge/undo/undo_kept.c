/*
 * The rows that an undo keeps although its commit added them (undo_job.h).
 *
 * A row that has gained a twin since the commit was also brought by another one, so it stays. An edge stays with its
 * endpoints, since whatever brought the edge brought those too, even if they have declared keys and so no twins.
 * merge_decide.c then takes only the commit's share out of their counters.
 *
 * Only types with `_twins` are read, and there only the rows that both the commit and a later one may have changed.
 */
#include "adapters/merge/base/merge_element.h"
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/undo/undo_job.h"
#include "store/labels/element_text.h"

typedef struct keeping {
    mrg_job *job;
    mrg_room room;
    uint64_t rows;
} keeping;

/* The place of the row in the base, if the commit has added it; else ST_NOWHERE. */
static sluice_status find_added(const mrg_job *job, const mrg_table *table, const st_join_side *keys, uint64_t place,
                                st_element *ret_added, sluice_error *err)
{
    st_join_side parent = {.use = ST_RUN_KEY};
    uint64_t before = ST_NOWHERE;
    ret_added->place = ST_NOWHERE;
    PF_TRY(st_table_reader_get(mrg_rows(&job->source), table->type->table, &parent.reader, err));
    PF_TRY(st_table_reader_get(mrg_rows(&job->bases[0]), table->type->table, &ret_added->reader, err));
    PF_TRY(st_join_first(keys, place, &parent, &before, err));
    if (before != ST_NOWHERE)
        return SLUICE_OK;
    return st_join_first(keys, place, &(st_join_side){.reader = ret_added->reader, .use = ST_RUN_KEY},
                         &ret_added->place, err);
}

static sluice_status keep_row(keeping *all, mrg_table *table, uint64_t place, sluice_error *err)
{
    if (place == ST_NOWHERE || st_row_set_contains(table->kept, place))
        return SLUICE_OK;
    if (!table->kept)
        PF_TRY(st_row_set_new(&table->kept, err));
    all->rows++;
    return st_row_set_add(table->kept, place, err);
}

static sluice_status has_gained_twin(keeping *all, st_element then, st_element now, bool *ret_has, sluice_error *err)
{
    mrg_element before, after;
    pf_arena_reset(&all->room.arena);
    PF_TRY(mrg_element_read(&all->room, then.reader, NULL, then.place, &before, err));
    PF_TRY(mrg_element_read(&all->room, now.reader, NULL, now.place, &after, err));
    *ret_has = false;
    for (size_t i = 0; i < after.count; i++)
        *ret_has |= after.items[i].kind == MRG_TWIN && !mrg_element_has(&before, &after.items[i]);
    return SLUICE_OK;
}

/* `row` is the target's. */
static sluice_status judge_row(keeping *all, mrg_table *table, st_element row, sluice_error *err)
{
    mrg_job *job = all->job;
    st_join_side keys = {.reader = row.reader, .use = ST_RUN_KEY};
    st_element added;
    st_datum twins;
    bool is_kept = false;
    PF_TRY(st_element_cell(row, st_hidden_column(table->type, ST_PROPERTY_TWINS), &twins, err));
    if (!twins.bytes)
        return SLUICE_OK;
    PF_TRY(find_added(job, table, &keys, row.place, &added, err));
    if (added.place != ST_NOWHERE)
        PF_TRY(has_gained_twin(all, added, row, &is_kept, err));
    if (!is_kept)
        return SLUICE_OK;
    PF_TRY(keep_row(all, table, added.place, err));
    for (keys.use = ST_RUN_FROM; table->type->edge && keys.use <= ST_RUN_TO; keys.use++) {
        mrg_table *nodes = &job->tables[keys.use == ST_RUN_FROM ? table->type->from : table->type->to];
        PF_TRY(find_added(job, nodes, &keys, row.place, &added, err));
        PF_TRY(keep_row(all, nodes, added.place, err));
    }
    return SLUICE_OK;
}

/* Adds the target's places of the rows that both the commit and a later one may have changed. */
static sluice_status find_contested(mrg_job *job, const mrg_table *table, st_table_reader *target, st_row_set *places,
                                    sluice_error *err)
{
    st_snapshot *base = mrg_rows(&job->bases[0]);
    st_join_side committed = {.use = ST_RUN_KEY};
    st_diff_rows theirs = {0}, ours = {0};
    sluice_status status;
    PF_GOTO(status, done, st_diff_candidates(base, mrg_rows(&job->source), table->type->table, &theirs, err));
    if (st_row_set_count(theirs.from) == 0)
        goto done;
    PF_GOTO(status, done, st_diff_candidates(base, mrg_target(job), table->type->table, &ours, err));
    if (st_row_set_count(ours.to) == 0)
        goto done;
    committed.rows = theirs.from;
    PF_GOTO(status, done, st_table_reader_get(base, table->type->table, &committed.reader, err));
    status = mrg_semi_join(job, (st_join_side){target, ours.to, ST_RUN_KEY, 0}, committed, places, err);
done:
    st_diff_rows_free(&theirs);
    st_diff_rows_free(&ours);
    return status;
}

static sluice_status search_table(keeping *all, mrg_table *table, sluice_error *err)
{
    st_element row;
    st_row_set *places = NULL;
    uint64_t row_bytes = 0, done = 0;
    bool by_value = false;
    PF_TRY(mrg_both_replaced(all->job, table->type, &by_value, err));
    if (by_value) /* its rows have no identity that a twin could share */
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(mrg_target(all->job), table->type->table, &row.reader, err));
    PF_TRY(st_row_set_new(&places, err));
    sluice_status status = find_contested(all->job, table, row.reader, places, err);
    for (st_row_iterator rows = {.set = places}; status == SLUICE_OK && st_row_next(&rows, &row.place);) {
        PF_GOTO(status, end, judge_row(all, table, row, err));
        st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &row_bytes);
        status = mrg_step(all->job, done++, err);
    }
end:
    st_row_set_free(places);
    return status;
}

sluice_status mrg_find_kept(mrg_job *job, sluice_error *err)
{
    keeping all = {.job = job};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < job->table_count && status == SLUICE_OK; i++)
        if (st_type_find_property(job->tables[i].type, ST_PROPERTY_TWINS) >= 0)
            status = search_table(&all, &job->tables[i], err);
    mrg_room_free(&all.room);
    if (status != SLUICE_OK || all.rows == 0)
        return status;
    return ad_warn(&job->result->remaining, AD_WARN_ROWS_KEPT, err,
                   "%llu %s that the commit added %s, because another commit has brought %s too",
                   (unsigned long long)all.rows, all.rows == 1 ? "row" : "rows", all.rows == 1 ? "stays" : "stay",
                   all.rows == 1 ? "it" : "them");
}

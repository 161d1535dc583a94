/* Finds tables whose edits keep an expired log segment on disk (store/state/expired_edits.h). */
#include "store/state/expired_edits.h"
#include "store/graph/boundary.h"
#include "store/log/horizon.h"
#include "store/schema/large.h"
#include "store/state/fold.h"

#define TURN_GENERATIONS 7u /* from one table's turn to the next one's */
/* Generations for each table of a large schema. Its tables share their segments, and files cost them more than packs. */
#define LARGE_SCHEMA_AGE 64u

/* Maintenance and schema changes plan their own folds, and a replacement leaves nothing to fold. */
static bool can_carry_fold(const st_delta *delta, uint64_t table)
{
    for (uint32_t i = 0; i < delta->edit_count; i++) {
        const st_edit *edit = &delta->edits[i].edit;
        if (edit->out_count > 0 || (edit->replace && edit->table == table))
            return false;
    }
    return delta->edit_count > 0 && delta->fold_count == 0 && !st_delta_changes_schema(delta);
}

/* Inherited edits do not count, because the branch's fork keeps their segments anyway. */
static uint64_t find_oldest_edit(const st_table_entry *entry, uint64_t incarnation)
{
    for (uint32_t i = 0; i < entry->edit_count; i++)
        if (entry->edits[i].incarnation == incarnation)
            return entry->edits[i].generation;
    return UINT64_MAX;
}

sluice_status st_find_expired_edits(st_graph *graph, const st_log *log, const st_view *view, const st_delta *delta,
                                    const st_table_entry **ret_entry, sluice_error *err)
{
    *ret_entry = NULL;
    if (view->table_count == 0 || view->generation % TURN_GENERATIONS != 0)
        return SLUICE_OK;
    const st_table_entry *entry = &view->tables[view->generation / TURN_GENERATIONS % view->table_count];
    const uint64_t oldest = find_oldest_edit(entry, st_log_incarnation(log));
    if (oldest > st_log_base(log) || !can_carry_fold(delta, entry->id) ||
        !st_schema_find_table(view->schema, entry->id))
        return SLUICE_OK;
    if (st_schema_is_large(view->schema) && (view->generation - oldest) / LARGE_SCHEMA_AGE < view->table_count)
        return SLUICE_OK;
    st_control control = {0};
    PF_TRY(st_control_read_boundary(graph, st_log_incarnation(log), &control, err));
    const st_boundary *boundary = st_control_find_boundary(&control, st_log_incarnation(log));
    if (boundary && oldest < boundary->below && !st_entry_has_dropped_values(graph, view, entry))
        *ret_entry = entry;
    st_control_free(&control);
    return SLUICE_OK;
}

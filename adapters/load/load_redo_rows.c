/*
 * What a mode can do to the outcome of a redo (load_redo.h).
 */
#include "adapters/load/load_redo.h"

sluice_status load_redo_kill(load_redo *redo, load_redo_type *of, uint64_t row, sluice_error *err)
{
    wk_catalogue *rows = &((load_upsert_state *)redo->job->plan.state)->rows;
    const uint64_t position = (uint32_t)row;

    PF_TRY(load_row_sets_add(rows->dead, (uint32_t)(row >> 32), &position, 1, err));
    return st_row_set_add(of->rewritten, row, err);
}

sluice_status load_redo_kill_key(load_redo *redo, load_redo_type *of, const wk_value *key, sluice_error *err)
{
    PF_TRY(wk_finder_find(&of->added, &of->key, key, err));
    PF_ASSERT(of->added.found.count <= 1);
    return of->added.found.count > 0 ? load_redo_kill(redo, of, of->added.found.items[0], err) : SLUICE_OK;
}

static sluice_status set_member(st_row_set *set, uint64_t place, bool member, sluice_error *err)
{
    st_row_set *one = NULL;

    if (member)
        return st_row_set_add(set, place, err);
    PF_TRY(st_row_set_new(&one, err));
    sluice_status status = st_row_set_add(one, place, err);
    if (status == SLUICE_OK)
        status = st_row_set_remove_set(set, one, err);
    st_row_set_free(one);
    return status;
}

sluice_status load_redo_vanish(load_redo_type *of, uint64_t place, bool vanishes, sluice_error *err)
{
    PF_TRY(set_member(*of->vanished, place, vanishes, err));
    PF_TRY(set_member(*of->removed, place, vanishes, err));
    return st_row_set_add(of->flipped, place, err);
}

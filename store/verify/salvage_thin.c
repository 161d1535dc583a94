/* See salvage_thin.h. */
#include "store/verify/salvage_thin.h"
#include "platform/check.h"
#include "store/state/footprint.h"
#include "store/verify/salvage_files.h"
#include <string.h>

static sluice_status pass_damage(sluice_status status, const sluice_error *found, sluice_error *err)
{
    if (status == SLUICE_OK || st_salvage_is_damage(status))
        return SLUICE_OK;
    if (err)
        *err = *found;
    return status;
}

static bool are_versions(const st_edit_add *one, const st_edit_add *two)
{
    return one->fragment.rows == two->fragment.rows && strcmp(st_add_base_name(one), st_add_base_name(two)) == 0;
}

sluice_status st_salvage_open_thin(pf_volume *volume, uint64_t table, st_edit_add *add, sluice_error *damage,
                                   sluice_error *err)
{
    st_fragment *fragment = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_fragment_open(volume, table, &add->fragment, &fragment, damage));
    add->codings = *st_fragment_codings(fragment);
    if (add->borrows.count == 0)
        PF_GOTO(status, done, st_borrows_copy(st_fragment_borrows(fragment), &add->borrows, damage));
    status = st_fragment_check_lenders(fragment, damage);
done:
    st_fragment_close(fragment);
    return pass_damage(status, damage, err);
}

/* ---- older versions that stand in ---- */

/* Takes over the lists of `older`. */
static void replace_file(st_edit_add *add, st_edit_add *older, uint64_t first_row)
{
    PF_ASSERT(add->borrows.count > 0 && !older->fragment.attached);
    st_borrows_free(&add->borrows);
    add->fragment = older->fragment;
    add->borrows = older->borrows;
    add->first_row = first_row;
    add->first_row_given = !add->fragment.explicit_ids;
    older->borrows = (st_borrows){0};
}

static sluice_status try_lender(pf_volume *volume, uint64_t table, st_item *item, st_lender_file lender, bool *ret_used,
                                sluice_error *err)
{
    st_edit_add older = {0};
    pf_buffer type = {0};
    sluice_error damage = {0};
    sluice_status status = st_fragment_look(volume, table, lender.name, &older.fragment, &type, &damage);
    pf_buffer_free(&type);
    if (status != SLUICE_OK || !pf_sha256_equal(&older.fragment.footer, &lender.footer))
        return pass_damage(status, &damage, err);
    status = st_salvage_open_thin(volume, table, &older, &damage, err);
    *ret_used = damage.code == SLUICE_OK && are_versions(&older, &item->add);
    if (*ret_used)
        replace_file(&item->add, &older, item->low);
    st_add_free(&older);
    return status;
}

sluice_status st_salvage_use_lender(pf_volume *volume, uint64_t table, st_item *item, sluice_error *damage,
                                    sluice_error *err)
{
    bool used = false;
    if (item->add.borrows.count == 0 || item->dead_count == item->add.fragment.rows)
        return SLUICE_OK;
    PF_TRY(st_salvage_open_thin(volume, table, &item->add, damage, err));
    for (uint32_t i = item->add.borrows.count; damage->code != SLUICE_OK && !used && i-- > 0;)
        PF_TRY(try_lender(volume, table, item, item->add.borrows.lenders[i].file, &used, err));
    if (!used)
        pf_error_clear(damage);
    return SLUICE_OK;
}

typedef struct source_search {
    const st_edit_add *thin;
    const st_item *newest;
} source_search;

static sluice_status note_version(void *context, st_item *item, sluice_error *err)
{
    source_search *search = context;
    (void)err;
    if (are_versions(search->thin, &item->add))
        search->newest = item;
    return SLUICE_OK;
}

sluice_status st_salvage_use_source(st_list *list, st_edit_add *add, sluice_error *damage, sluice_error *err)
{
    source_search search = {.thin = add};
    uint64_t low = 0, high = 0;
    if (add->borrows.count == 0 || !add->fragment.explicit_ids)
        return SLUICE_OK;
    const sluice_status status = st_row_ids_bounds(st_graph_volume(list->graph), list->table, add, &low, &high, damage);
    if (!st_salvage_is_damage(status))
        return pass_damage(status, damage, err);
    PF_TRY(st_list_load(list, err));
    PF_TRY(st_list_each(list, note_version, &search, err));
    if (!search.newest) {
        pf_error_clear(damage);
        return SLUICE_OK;
    }
    st_edit_add older = {.fragment = search.newest->add.fragment};
    PF_TRY(st_borrows_copy(&search.newest->add.borrows, &older.borrows, err));
    replace_file(add, &older, search.newest->low);
    return SLUICE_OK;
}

/* ---- files that no list names ---- */

static sluice_status delete_all_but(const st_row_set *spared, st_item *item, sluice_error *err)
{
    st_row_set *positions = NULL;
    sluice_status status;
    if (!item->dead)
        PF_TRY(st_row_set_new(&item->dead, err));
    PF_TRY(st_row_set_new(&positions, err));
    PF_GOTO(status, done, st_row_set_add_range(positions, 0, item->add.fragment.rows, err));
    if (spared)
        PF_GOTO(status, done, st_row_set_remove_set(positions, spared, err));
    status = st_row_set_add_set(item->dead, positions, err);
    item->dead_count = st_row_set_count(item->dead);
done:
    st_row_set_free(positions);
    return status;
}

sluice_status st_salvage_skip_versions(const st_table_list *taken, st_item *item, sluice_error *err)
{
    PF_ASSERT(item->dead_loaded);
    for (uint32_t i = 0; i < taken->count; i++)
        if (are_versions(&taken->fragments[i], &item->add))
            PF_TRY(delete_all_but(taken->dead[i], item, err));
    return SLUICE_OK;
}

bool st_list_has_lender(const st_table_list *list, const char *name)
{
    for (uint32_t i = 0; i < list->count; i++)
        for (uint32_t k = 0; k < list->fragments[i].borrows.count; k++)
            if (strcmp(list->fragments[i].borrows.lenders[k].file.name, name) == 0)
                return true;
    return false;
}

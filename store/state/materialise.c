/*
 * Materialising a table (state.h): its folded list, with the edits behind it applied in publication order.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/state/commit_edit.h"
#include "store/state/fold.h"
#include "store/state/list_edit.h"
#include "store/state/places.h"
#include "store/state/summary.h"
#include <stdlib.h>
#include <string.h>

void st_table_list_cut(st_table_list *list, uint32_t count)
{
    for (uint32_t i = count; i < list->count; i++) {
        st_add_free(&list->fragments[i]);
        st_row_set_free(list->dead[i]);
    }
    list->count = count < list->count ? count : list->count;
}

void st_table_list_free(st_table_list *list)
{
    st_table_list_cut(list, 0);
    free(list->fragments);
    free(list->dead);
    free(list->dead_count);
    *list = (st_table_list){0};
}

static sluice_status apply_published(void *context, st_bound_edit *bound, uint32_t number, sluice_error *err)
{
    st_list *list = context;
    (void)number;
    list->rewritten |= bound->edit.replace || bound->edit.out_count > 0;
    return st_list_apply(list, bound, err);
}

sluice_status st_list_apply_places(st_list *list, const st_edit_place *places, uint32_t count, sluice_error *err)
{
    st_edit_reader reader = {.graph = list->graph};
    st_open_ids open = {0};
    sluice_error cause = {0};

    list->open = &open;
    sluice_status status = st_edits_each(&reader, list->table, places, count, apply_published, list, &cause);
    list->open = NULL;
    st_open_ids_close(&open);
    st_edit_reader_close(&reader);
    if (status == SLUICE_WRITE_CONFLICT) /* in a published state every edit fits what stands before it */
        return pf_fail(err, SLUICE_CORRUPT, "an edit of table %llu does not fit its list: %s",
                       (unsigned long long)list->table, cause.message);
    if (status != SLUICE_OK && err)
        *err = cause;
    return status;
}

static sluice_status count_item(void *context, st_item *item, sluice_error *err)
{
    (void)item;
    uint32_t *count = context;
    if (*count == UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a table of too many fragments");
    (*count)++;
    return SLUICE_OK;
}

void st_table_list_adopt(st_table_list *list, st_item *item)
{
    list->fragments[list->count] = item->add;
    list->dead[list->count] = item->dead;
    list->dead_count[list->count] = item->dead_count;
    list->count++;
    item->add.borrows = (st_borrows){0};
    item->add.runs = NULL;
    item->add.run_count = 0;
    item->add.fragment.content = NULL;
    item->dead = NULL;
    item->dead_count = 0;
}

typedef struct flattening {
    st_list *list;
    st_table_list *into;
} flattening;

/* Moves an item out of the tree. */
static sluice_status take_item(void *context, st_item *item, sluice_error *err)
{
    flattening *flat = context;
    PF_TRY(st_item_load_dead(flat->list, item, err));
    item->add.low = item->low;
    item->add.high = item->high;
    st_table_list_adopt(flat->into, item);
    return SLUICE_OK;
}

static sluice_status flatten(st_list *list, st_table_list *ret_list, sluice_error *err)
{
    flattening flat = {list, ret_list};
    uint32_t count = 0;
    PF_TRY(st_list_load(list, err));
    PF_TRY(st_list_each(list, count_item, &count, err));
    ret_list->fragments = calloc((size_t)count + 1, sizeof(*ret_list->fragments));
    ret_list->dead = calloc((size_t)count + 1, sizeof(*ret_list->dead));
    ret_list->dead_count = calloc((size_t)count + 1, sizeof(*ret_list->dead_count));
    if (!ret_list->fragments || !ret_list->dead || !ret_list->dead_count)
        return pf_fail_memory(err);
    return st_list_each(list, take_item, &flat, err);
}

/* ---- extending a list ---- */

#define DELETES_MAX 128u /* of an edit, applied one by one; for more it is cheaper to make the list anew */

sluice_status st_table_list_reserve(st_table_list *list, uint32_t more, sluice_error *err)
{
    if ((size_t)list->count + more < list->room)
        return SLUICE_OK;
    size_t room = 2 * ((size_t)list->count + more + 1);
    PF_TRY(PF_RESIZE(list->fragments, room, err));
    PF_TRY(PF_RESIZE(list->dead, room, err));
    PF_TRY(PF_RESIZE(list->dead_count, room, err));
    list->room = room;
    return SLUICE_OK;
}

static bool extends(const st_edit *edit)
{
    return !edit->deletes.present && edit->delete_count <= DELETES_MAX && edit->out_count == 0 && !edit->replace;
}

static sluice_status mark_dead(st_table_list *list, uint32_t fragment, uint64_t position, sluice_error *err)
{
    if (!list->dead[fragment])
        PF_TRY(st_row_set_new(&list->dead[fragment], err));
    PF_TRY(st_row_set_add(list->dead[fragment], position, err));
    list->dead_count[fragment]++;
    list->fragments[fragment].dead = (st_dead_ref){0}; /* that file is not the set any more */
    return SLUICE_OK;
}

static sluice_status delete_listed(const st_edit *edit, st_find_living_fn *find, void *context, st_table_list *list,
                                   sluice_error *err)
{
    for (uint32_t i = 0; i < edit->delete_count; i++) {
        bool found = false;
        uint32_t fragment = 0;
        uint64_t position = 0;
        PF_TRY(find(context, edit->delete_rows[i], &found, &fragment, &position, err));
        if (found)
            PF_TRY(mark_dead(list, fragment, position, err));
    }
    return SLUICE_OK;
}

static sluice_status extend_by(st_list *shell, const st_bound_edit *bound, st_table_list *list, sluice_error *err)
{
    flattening flat = {shell, list};
    uint64_t next_row = bound->first_row;
    uint32_t before = list->count;
    sluice_status status = st_table_list_reserve(list, bound->edit.add_count, err);
    for (uint32_t i = 0; i < bound->edit.add_count && status == SLUICE_OK; i++) {
        st_item item = {0};
        status = st_list_make_item(shell, &bound->edit.adds[i], &bound->commit, &next_row, &item, err);
        if (status == SLUICE_OK)
            status = take_item(&flat, &item, err);
        if (status != SLUICE_OK)
            st_item_free(&item);
    }
    if (status != SLUICE_OK)
        st_table_list_cut(list, before);
    return status;
}

typedef struct extension {
    st_list shell;
    st_find_living_fn *find;
    void *context;
    st_table_list *list;
} extension;

static sluice_status extend_once(void *context, st_bound_edit *bound, uint32_t number, sluice_error *err)
{
    extension *at = context;
    (void)number;
    if (!extends(&bound->edit))
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "an edit does more than add and delete a few rows");
    PF_TRY(delete_listed(&bound->edit, at->find, at->context, at->list, err));
    return extend_by(&at->shell, bound, at->list, err);
}

bool st_table_extend(st_graph *graph, uint64_t table, const st_edit_place *places, uint32_t count,
                     st_find_living_fn *find, void *context, st_table_list *list)
{
    st_edit_reader reader = {.graph = graph};
    extension at = {{.graph = graph, .table = table}, find, context, list};
    sluice_status status = st_edits_each(&reader, table, places, count, extend_once, &at, NULL);
    st_edit_reader_close(&reader);
    return status == SLUICE_OK;
}

/* The list as it stands in a view, as a tree. */
static sluice_status open_standing(st_graph *graph, const st_view *view, uint64_t table, st_list *ret_list,
                                   bool *ret_from_summary, sluice_error *err)
{
    const st_table_entry *entry = st_view_table(view, table);
    *ret_from_summary = false;
    if (entry)
        PF_TRY(st_summary_open_list(graph, view->incarnation, entry, ret_list, ret_from_summary, err));
    if (*ret_from_summary)
        return SLUICE_OK;
    if (!entry && (!view->schema || !st_schema_find_table(view->schema, table)))
        return pf_fail(err, SLUICE_NOT_FOUND, "there is no table %llu", (unsigned long long)table);
    PF_TRY(st_list_open(graph, table, entry ? entry->pages : NULL, entry ? entry->page_count : 0, ret_list, err));
    sluice_status status = entry ? st_list_apply_places(ret_list, entry->edits, entry->edit_count, err) : SLUICE_OK;
    if (status != SLUICE_OK)
        st_list_free(ret_list);
    return status;
}

static sluice_status finish(st_list *list, sluice_status status, st_table_list *ret_list, sluice_error *err)
{
    st_table_list flat = {0};
    if (status == SLUICE_OK)
        status = flatten(list, &flat, err);
    st_list_free(list);
    if (status == SLUICE_OK)
        *ret_list = flat;
    else
        st_table_list_free(&flat);
    return status;
}

sluice_status st_table_materialise_checked(st_graph *graph, const st_view *view, uint64_t table,
                                           st_table_list *ret_list, bool *ret_current, sluice_error *err)
{
    st_list list = {0};
    PF_TRY(open_standing(graph, view, table, &list, ret_current, err));
    *ret_current = *ret_current && !list.rewritten;
    return finish(&list, SLUICE_OK, ret_list, err);
}

sluice_status st_table_materialise(st_graph *graph, const st_view *view, uint64_t table, st_table_list *ret_list,
                                   sluice_error *err)
{
    return st_table_materialise_checked(graph, view, table, ret_list, &(bool){false}, err);
}

sluice_status st_table_try_edit(st_graph *graph, const st_view *view, const st_edit *edit, st_table_list *ret_list,
                                sluice_error *err)
{
    st_list list = {0};
    st_bound_edit bound = {.edit = *edit, .first_row = view->next_row};
    PF_TRY(open_standing(graph, view, edit->table, &list, &(bool){false}, err));
    return finish(&list, st_list_apply(&list, &bound, err), ret_list, err);
}

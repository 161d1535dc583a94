/*
 * The three-way merge of `_labels` and `_extra`, whose members are separate labels and properties.
 */
#include "adapters/merge/merge_members.h"
#include "store/arrow/list.h"
#include <string.h>

#define LABEL_LIST ST_LIST_OF(ST_STRING)

/* ---- labels ---- */

static bool has_label(st_datum labels, st_datum label)
{
    for (st_datum item; st_items_next(LABEL_LIST, &labels, &item);)
        if (item.length == label.length && memcmp(item.bytes, label.bytes, label.length) == 0)
            return true;
    return false;
}

sluice_status mrg_blend_labels(const st_type_def *type, const st_row_cursor *const rows[CO_SIDES], uint32_t column,
                               pf_buffer *merged, sluice_error *err)
{
    pf_buffer own = {0};
    st_datum sets[CO_SIDES], item;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; i < st_type_label_count(type); i++) {
        const char *label = st_type_label(type, i);
        PF_GOTO(status, done, st_items_put(LABEL_LIST, (st_datum){label, strlen(label)}, &own, err));
    }
    for (co_merge_side side = 0; side < CO_SIDES; side++) {
        const st_column *cell = &rows[side]->columns[column];
        sets[side] = st_column_is_null(cell, rows[side]->row)
                         ? (st_datum){own.length ? (void *)own.data : "", own.length}
                         : st_column_datum(cell, rows[side]->row);
    }
    for (st_datum rest = sets[CO_SIDE_OURS]; st_items_next(LABEL_LIST, &rest, &item);)
        if (has_label(sets[CO_SIDE_THEIRS], item) || !has_label(sets[CO_SIDE_BASE], item))
            PF_GOTO(status, done, st_items_put(LABEL_LIST, item, merged, err));
    for (st_datum rest = sets[CO_SIDE_THEIRS]; st_items_next(LABEL_LIST, &rest, &item);)
        if (!has_label(sets[CO_SIDE_OURS], item) && !has_label(sets[CO_SIDE_BASE], item))
            PF_GOTO(status, done, st_items_put(LABEL_LIST, item, merged, err));
done:
    pf_buffer_free(&own);
    return status;
}

/* ---- properties ---- */

sluice_status mrg_compare_member(const st_extra extras[CO_SIDES], const char *name, size_t length,
                                 mrg_likeness *ret_same, sluice_error *err)
{
    const st_node *base = st_extra_find(&extras[CO_SIDE_BASE], name, length);
    const st_node *ours = st_extra_find(&extras[CO_SIDE_OURS], name, length);
    const st_node *theirs = st_extra_find(&extras[CO_SIDE_THEIRS], name, length);
    PF_TRY(st_extra_same(ours, theirs, &ret_same->sides, err));
    PF_TRY(st_extra_same(base, ours, &ret_same->ours, err));
    return st_extra_same(base, theirs, &ret_same->theirs, err);
}

sluice_status mrg_blend_extra(const st_type_def *type, const st_extra extras[CO_SIDES], pf_buffer *merged,
                              bool *ret_clashes, sluice_error *err)
{
    *ret_clashes = false;
    for (int theirs = 0; theirs < 2; theirs++)
        for (const st_node *at = extras[theirs ? CO_SIDE_THEIRS : CO_SIDE_OURS].first; at; at = at->next) {
            mrg_likeness same;
            PF_TRY(mrg_compare_member(extras, at->name, at->name_length, &same, err));
            *ret_clashes |= !same.sides && !same.ours && !same.theirs && st_extra_property(type, at) < 0;
            if (theirs == (same.ours && !same.sides))
                PF_TRY(st_extra_put(merged, at, err));
        }
    return SLUICE_OK;
}

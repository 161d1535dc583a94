/* See overlay.h. */
#include "worker/load/overlay.h"

#include "store/arrow/bits.h"
#include "store/fragment/fragment_columns.h"
#include "store/state/layout.h"

/* ---- opening ---- */

static sluice_status find_given(wk_overlay *overlay, wk_staged_rows *staged, const uint64_t *updates, uint64_t rows,
                                sluice_error *err)
{
    bool *is_used = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(PF_NEW(is_used, staged->chunks.count, err));
    for (uint64_t position = 0; position < rows; position++)
        if (updates[position] != WK_MATCH_NONE)
            is_used[updates[position] >> 32] = true;
    for (uint32_t chunk = 0; chunk < staged->chunks.count; chunk++) {
        if (!is_used[chunk])
            continue;
        PF_GOTO(status, done, wk_staged_rows_open(staged, chunk, err));
        for (uint32_t i = 0; i < overlay->upsert.count; i++)
            overlay->is_given[i] |= staged->chunks.items[chunk].gives[i];
    }
    for (uint32_t i = 0; i < overlay->upsert.count; i++)
        if (overlay->is_given[i])
            PF_GOTO(status, done, PF_ARRAY_PUSH(&overlay->given, err, i));
done:
    free(is_used);
    return status;
}

/* What an object store must download: also ids and commits, and the other members of a unique tuple that may change. */
static bool wants_column(const void *context, const st_fragment *fragment, uint32_t column)
{
    const wk_overlay *overlay = context;
    const st_type_def *type = overlay->staged->type;
    const uint64_t property = st_fragment_spec(fragment, column)->property;
    bool wanted = property == 0;

    for (size_t i = 0; i < overlay->given.count; i++)
        wanted |= type->properties[overlay->given.items[i]].id == property;
    for (uint32_t u = 0; u < type->unique_count; u++) {
        bool is_member = false, may_change = false;
        for (uint32_t i = 0; i < type->uniques[u].count; i++) {
            is_member |= type->properties[type->uniques[u].properties[i]].id == property;
            may_change |= overlay->is_given[type->uniques[u].properties[i]];
        }
        wanted |= is_member && may_change;
    }
    return wanted;
}

sluice_status wk_overlay_open(wk_overlay *overlay, const wk_match *like, const wk_keep *keep,
                              const st_fragment_info *source, wk_staged_rows *staged, const uint64_t *updates,
                              sluice_error *err)
{
    const st_column_choice choice = {
        .wants = wants_column, .context = overlay, .wants_form = true, .wants_sizes = true};
    wk_upsert *upsert = &overlay->upsert;

    PF_ASSERT(!like->staged && staged->clears_absent == (keep != NULL));
    *overlay = (wk_overlay){.staged = staged};
    PF_TRY(wk_upsert_open(upsert, like, err));
    PF_TRY(wk_upsert_open_rows(upsert, err));
    PF_TRY(wk_upsert_output_open(&overlay->completed, upsert, NULL, NULL, err));
    PF_TRY(PF_NEW(overlay->columns, upsert->count, err));
    PF_TRY(PF_NEW(overlay->is_given, upsert->count, err));
    overlay->holder = st_properties_holder(&upsert->stored_row).column;
    upsert->keep = keep;
    upsert->only = overlay->is_given;
    PF_TRY(find_given(overlay, staged, updates, source->rows, err));
    return st_fragment_open_columns(like->spool->volume, like->type->table, source, &choice, &overlay->fragment, err);
}

void wk_overlay_close(wk_overlay *overlay)
{
    for (uint32_t i = 0; overlay->columns && i < overlay->upsert.count; i++)
        st_column_builder_free(overlay->columns[i].builder);
    free(overlay->columns);
    free(overlay->is_given);
    free(overlay->given.items);
    st_fragment_close(overlay->fragment);
    wk_upsert_output_close(&overlay->completed);
    wk_upsert_close(&overlay->upsert);
}

/* ---- stored values ---- */

sluice_status wk_overlay_read_column(wk_overlay *overlay, uint32_t column, sluice_error *err)
{
    const st_column_spec *spec = &overlay->upsert.specs[column];
    const int at = st_layout_find(overlay->staged->type, overlay->fragment, column);
    wk_overlay_column *into = &overlay->columns[column];

    if (at >= 0)
        PF_TRY(st_fragment_column(overlay->fragment, overlay->batch, (uint32_t)at, &into->stored, err));
    if (at >= 0 && into->stored.type == spec->type)
        return SLUICE_OK;
    if (!into->builder)
        PF_TRY(st_column_builder_new(spec, &into->builder, err));
    st_builder_truncate(into->builder, 0);
    PF_TRY(at >= 0 ? st_append_slice(into->builder, &into->stored, 0, overlay->rows, err)
                   : st_layout_append_absent(overlay->staged->type, column, overlay->rows, into->builder, err));
    st_builder_view(into->builder, &into->stored);
    return SLUICE_OK;
}

sluice_status wk_overlay_read_batch(wk_overlay *overlay, uint32_t batch, sluice_error *err)
{
    st_fragment_drop_unpacked(overlay->fragment);
    overlay->batch = batch;
    overlay->rows = st_fragment_batch_rows(overlay->fragment, batch);
    for (size_t i = 0; i < overlay->given.count; i++)
        PF_TRY(wk_overlay_read_column(overlay, overlay->given.items[i], err));
    return SLUICE_OK;
}

/* ---- one row ---- */

static inline bool is_same(st_datum a, st_datum b)
{
    if (!a.bytes || !b.bytes || a.length != b.length)
        return !a.bytes && !b.bytes;
    /* The compiler inlines a comparison of constant length. */
    return a.length == sizeof(uint64_t) ? memcmp(a.bytes, b.bytes, sizeof(uint64_t)) == 0
                                        : memcmp(a.bytes, b.bytes, a.length) == 0;
}

static inline bool is_absent(const wk_staged_row *staged, uint32_t column)
{
    return staged->absent && st_bit(staged->absent, column);
}

static inline bool needs_rules(const wk_overlay *overlay, const wk_staged_row *staged, uint64_t row)
{
    const int extra = overlay->holder;

    if (extra >= 0 && overlay->is_given[extra] && !st_column_is_null(&staged->columns[extra], staged->row))
        return true;
    for (size_t k = 0; overlay->upsert.keep && k < overlay->given.count; k++) {
        const uint32_t i = overlay->given.items[k];
        if (((int)i == extra || is_absent(staged, i)) && !is_same(wk_overlay_cell(&staged->columns[i], staged->row),
                                                                  wk_overlay_cell(&overlay->columns[i].stored, row)))
            return true;
    }
    return false;
}

/* Replaces the staged row by the completed one. */
static sluice_status apply_rules(wk_overlay *overlay, wk_staged_row *staged, uint64_t row, sluice_error *err)
{
    wk_upsert *upsert = &overlay->upsert;
    wk_upsert_output *out = &overlay->completed;

    wk_upsert_drop_row(out);
    for (size_t k = 0; k < overlay->given.count; k++) {
        const uint32_t i = overlay->given.items[k];
        st_builder_truncate(upsert->stored_builders[i], 0);
        PF_TRY(st_append_from(upsert->stored_builders[i], &overlay->columns[i].stored, row, err));
        st_builder_view(upsert->stored_builders[i], &upsert->stored[i]);
    }
    PF_TRY(wk_upsert_merge(upsert, staged->columns, staged->row, staged->absent, out, &(bool){false}, err));
    for (size_t k = 0; k < overlay->given.count; k++)
        st_builder_view(out->builders[overlay->given.items[k]], &out->views[overlay->given.items[k]]);
    *staged = (wk_staged_row){.columns = out->views};
    return SLUICE_OK;
}

sluice_status wk_overlay_update(wk_overlay *overlay, uint64_t row, uint64_t code, bool *ret_changed, sluice_error *err)
{
    wk_staged_row staged = wk_staged_rows_get(overlay->staged, code);
    bool any = false;

    PF_ASSERT(row < overlay->rows);
    if (needs_rules(overlay, &staged, row))
        PF_TRY(apply_rules(overlay, &staged, row, err));
    for (size_t k = 0; k < overlay->given.count; k++) {
        const uint32_t i = overlay->given.items[k];
        wk_overlay_column *column = &overlay->columns[i];
        const st_datum stored = wk_overlay_cell(&column->stored, row);
        column->value = is_absent(&staged, i) ? stored : wk_overlay_cell(&staged.columns[i], staged.row);
        if (!is_same(column->value, stored))
            any = column->changed = true;
    }
    *ret_changed = any;
    return SLUICE_OK;
}

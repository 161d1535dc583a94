/* See overlay.h. */
#include "worker/load/overlay.h"

#include "platform/bytes.h"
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

/* What an object store must download: also ids, commits, `_extra`, and the other members of a unique tuple that may change. */
static bool wants_column(const void *context, const st_fragment *fragment, uint32_t column)
{
    const wk_overlay *overlay = context;
    const st_type_def *type = overlay->staged->type;
    const uint64_t property = st_fragment_spec(fragment, column)->property;
    bool wanted = property == 0 || (overlay->holder >= 0 && type->properties[overlay->holder].id == property);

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

/* A given column also removes the stored member with its name, so `_extra` may change wherever it has a value. */
static sluice_status find_stored_members(wk_overlay *overlay, sluice_error *err)
{
    if (overlay->holder < 0)
        return SLUICE_OK;
    const uint32_t holder = (uint32_t)overlay->holder;
    const int at = st_layout_find(overlay->staged->type, overlay->fragment, holder);
    for (uint32_t i = 0; at >= 0 && !overlay->is_given[holder] && i < st_fragment_batches(overlay->fragment); i++) {
        st_column cells;
        PF_TRY(st_fragment_column(overlay->fragment, i, (uint32_t)at, &cells, err));
        overlay->is_given[holder] = cells.nulls < cells.length;
        if (overlay->is_given[holder])
            PF_TRY(PF_ARRAY_PUSH(&overlay->given, err, holder));
        st_fragment_drop_unpacked(overlay->fragment);
    }
    return SLUICE_OK;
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
    PF_TRY(st_fragment_open_columns(like->spool->volume, like->type->table, source, &choice, &overlay->fragment, err));
    PF_TRY(find_stored_members(overlay, err));
    overlay->is_numeric = !keep;
    for (size_t k = 0; k < overlay->given.count; k++)
        overlay->is_numeric &= st_type_width(upsert->specs[overlay->given.items[k]].type) > 0;
    return SLUICE_OK;
}

void wk_overlay_close(wk_overlay *overlay)
{
    for (uint32_t i = 0; overlay->columns && i < overlay->upsert.count; i++) {
        st_column_builder_free(overlay->columns[i].builder);
        pf_buffer_free(&overlay->columns[i].buffer);
    }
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
    return a.length == sizeof(uint64_t) ? pf_get_u64(a.bytes) == pf_get_u64(b.bytes)
                                        : memcmp(a.bytes, b.bytes, a.length) == 0;
}

static inline sluice_status note_change(wk_overlay *overlay, uint32_t column, uint64_t row, bool *row_changes,
                                        sluice_error *err)
{
    *row_changes = overlay->columns[column].changed = true;
    return overlay->cells ? wk_changed_cells_add(overlay->cells, column, overlay->first_place + row, err) : SLUICE_OK;
}

static inline bool is_absent(const wk_staged_row *staged, uint32_t column)
{
    return staged->absent && st_bit(staged->absent, column);
}

static inline bool needs_rules(const wk_overlay *overlay, const wk_staged_row *staged, uint64_t row)
{
    const int extra = overlay->holder;

    if (extra >= 0 && overlay->is_given[extra] &&
        (!st_column_is_null(&staged->columns[extra], staged->row) ||
         !st_column_is_null(&overlay->columns[extra].stored, row)))
        return true;
    for (size_t k = 0; overlay->upsert.keep && k < overlay->given.count; k++) {
        const uint32_t i = overlay->given.items[k];
        if (is_absent(staged, i) && !is_same(wk_overlay_cell(&staged->columns[i], staged->row),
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

void wk_overlay_prefetch(const wk_overlay *overlay, const uint64_t *codes, uint64_t count)
{
    count = count < WK_OVERLAY_AHEAD ? count : WK_OVERLAY_AHEAD;
    for (size_t k = 0; k < overlay->given.count; k++) {
        const uint32_t i = overlay->given.items[k];
        const size_t width = st_type_width(overlay->upsert.specs[i].type);
        for (const uint64_t *code = codes; code < codes + count; code++) {
            if (*code == WK_MATCH_NONE)
                continue;
            const wk_staged_row staged = wk_staged_rows_get(overlay->staged, *code);
            const st_column *column = &staged.columns[i];
            if (column->offsets)
                __builtin_prefetch(column->offsets + staged.row);
            else if (column->values)
                __builtin_prefetch((const uint8_t *)column->values + staged.row * width);
        }
    }
}

sluice_status wk_overlay_update(wk_overlay *overlay, uint64_t row, uint64_t code, bool *ret_changed, sluice_error *err)
{
    wk_staged_row staged = wk_staged_rows_get(overlay->staged, code);
    bool any = false;

    PF_ASSERT(row < overlay->rows);
    if (needs_rules(overlay, &staged, row)) {
        wk_upsert_set_record(&overlay->upsert, overlay->staged->chunks.items[code >> 32].staged, (uint32_t)code);
        PF_TRY(apply_rules(overlay, &staged, row, err));
    }
    for (size_t k = 0; k < overlay->given.count; k++) {
        const uint32_t i = overlay->given.items[k];
        wk_overlay_column *column = &overlay->columns[i];
        const st_datum stored = wk_overlay_cell(&column->stored, row);
        column->value = is_absent(&staged, i) ? stored : wk_overlay_cell(&staged.columns[i], staged.row);
        if (!is_same(column->value, stored))
            PF_TRY(note_change(overlay, i, row, &any, err));
    }
    *ret_changed = any;
    return SLUICE_OK;
}

/* ---- a batch of numbers ---- */

/* Finds the new values of some rows before any is read, so that their cache misses overlap. NULL stands for null. */
static void locate_values(const wk_overlay *overlay, uint32_t i, const uint64_t *codes, uint64_t first, uint64_t end,
                          const uint8_t **ret_values)
{
    const st_column *stored = &overlay->columns[i].stored;
    const size_t width = st_type_width(stored->type);

    for (uint64_t row = first; row < end; row++, ret_values++) {
        const st_column *from = stored;
        uint64_t at = row;
        if (codes[row] != WK_MATCH_NONE) {
            const wk_staged_row staged = wk_staged_rows_get(overlay->staged, codes[row]);
            if (!is_absent(&staged, i)) {
                from = staged.columns + i;
                at = staged.row;
            }
        }
        *ret_values = st_column_is_null(from, at) ? NULL : (const uint8_t *)from->values + at * width;
        __builtin_prefetch(*ret_values);
    }
}

static sluice_status update_numbers(wk_overlay *overlay, uint32_t i, const uint64_t *codes, bool *changes,
                                    sluice_error *err)
{
    wk_overlay_column *column = &overlay->columns[i];
    const st_column stored = column->stored;
    const size_t width = st_type_width(stored.type), rows = overlay->rows;
    const uint8_t *located[WK_OVERLAY_AHEAD];
    uint64_t nulls = 0;

    PF_TRY(pf_buffer_reserve(&column->buffer, rows * width + rows / 8 + 1, err));
    uint8_t *values = column->buffer.data, *validity = values + rows * width;
    memset(validity, 0xff, rows / 8 + 1);
    for (size_t row = 0; row < rows; row++) {
        if (row % WK_OVERLAY_AHEAD == 0)
            locate_values(overlay, i, codes, row, rows - row < WK_OVERLAY_AHEAD ? rows : row + WK_OVERLAY_AHEAD,
                          located);
        const uint8_t *value = located[row % WK_OVERLAY_AHEAD];
        const uint8_t *old = st_column_is_null(&stored, row) ? NULL : (const uint8_t *)stored.values + row * width;
        if (!is_same((st_datum){value, width}, (st_datum){old, width}))
            PF_TRY(note_change(overlay, i, row, &changes[row], err));
        if (!value) {
            memset(values + row * width, 0, width);
            st_bit_clear(validity, row);
            nulls++;
        } else if (width == sizeof(uint64_t)) { /* the compiler inlines this copy */
            memcpy(values + row * width, value, sizeof(uint64_t));
        } else {
            memcpy(values + row * width, value, width);
        }
    }
    column->updated = (st_column){stored.type, rows, nulls, nulls > 0 ? validity : NULL, .values = values};
    return SLUICE_OK;
}

sluice_status wk_overlay_update_batch(wk_overlay *overlay, const uint64_t *codes, bool *changes, sluice_error *err)
{
    PF_ASSERT(overlay->is_numeric);
    for (size_t k = 0; k < overlay->given.count; k++)
        PF_TRY(update_numbers(overlay, overlay->given.items[k], codes, changes, err));
    return SLUICE_OK;
}

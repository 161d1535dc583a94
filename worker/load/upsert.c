/*
 * Upsert row completion (see worker/load/upsert.h). Memory holds one staged batch, one stored row and one output batch.
 */
#include "worker/load/upsert.h"

#include "store/arrow/bits.h"
#include "store/schema/equality.h"
#include "store/schema/extra.h"
#include "store/state/layout.h"
#include "worker/ingest/check.h"
#include "worker/ingest/rows.h"
#include "worker/load/gone.h"
#include "worker/load/plain.h"
#include <stdio.h>
#include <stdlib.h>

#define BATCH_BYTES (UINT64_C(8) << 20) /* of strings in one output batch */

static sluice_status make_builders(const st_column_spec *specs, uint32_t count, st_column_builder ***ret_builders,
                                   st_column **ret_views, sluice_error *err)
{
    *ret_builders = calloc((size_t)count + 1, sizeof(st_column_builder *));
    *ret_views = calloc((size_t)count + 1, sizeof **ret_views);
    if (!*ret_builders || !*ret_views)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(st_column_builder_new(&specs[i], &(*ret_builders)[i], err));
    return SLUICE_OK;
}

static void free_builders(st_column_builder **builders, st_column *views, uint32_t count)
{
    for (uint32_t i = 0; builders && i < count; i++)
        st_column_builder_free(builders[i]);
    free(builders);
    free(views);
}

/* A property needs a value unless it may be null or has a default, and also if its default fails its checks. */
static sluice_status is_required(const st_property *property, const st_column_spec *spec, bool *ret_required,
                                 sluice_error *err)
{
    st_column_builder *builder = NULL;
    wk_check check = {0};
    wk_fault fault = {0};
    st_column view;
    sluice_status status;

    *ret_required = !property->nullable && !property->default_value.present;
    if (!property->default_value.present || property->default_value.is_null)
        return SLUICE_OK;
    PF_GOTO(status, done, wk_check_make(property, spec->type, false, &check, err));
    PF_GOTO(status, done, st_column_builder_new(spec, &builder, err));
    PF_GOTO(status, done, st_value_append(&property->default_value, builder, err));
    st_builder_view(builder, &view);
    *ret_required = check.any && !wk_check_value(&check, property->name, &view, 0, &fault);
done:
    st_column_builder_free(builder);
    wk_check_free(&check);
    return status;
}

sluice_status wk_upsert_open(wk_upsert *upsert, const wk_match *chunk, sluice_error *err)
{
    static char row_id[] = "_row_id", commit[] = "_commit";

    *upsert = (wk_upsert){.slice = *chunk, .endpoints = chunk->type->edge ? 2 : 0};
    PF_TRY(st_type_columns(chunk->schema, chunk->type, &upsert->specs, &upsert->count, err));
    st_column_spec *specs = realloc(upsert->specs, ((size_t)upsert->count + 2) * sizeof *specs);
    if (!specs)
        return pf_fail_memory(err);
    specs[upsert->count] = (st_column_spec){.name = row_id, .type = ST_ROW_ID};
    specs[upsert->count + 1] = (st_column_spec){.name = commit, .type = ST_COMMIT_ID};
    upsert->specs = specs;
    upsert->stride = wk_rows_absent_stride(upsert->count);
    upsert->required = calloc((size_t)upsert->count + 1, sizeof *upsert->required);
    if (!upsert->required)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < chunk->type->property_count; i++)
        PF_TRY(is_required(&chunk->type->properties[i], &specs[i + upsert->endpoints], &upsert->required[i], err));
    return SLUICE_OK;
}

sluice_status wk_upsert_open_rows(wk_upsert *upsert, sluice_error *err)
{
    const wk_match *slice = &upsert->slice;
    const st_type_def *type = slice->type;

    upsert->staged_row = upsert->stored_row = st_properties_of(type);
    upsert->in_key = calloc((size_t)upsert->count + 1, sizeof *upsert->in_key);
    upsert->batch = calloc((size_t)upsert->count + 1, sizeof *upsert->batch);
    upsert->changed = calloc(wk_gone_column_words(type) + 1, sizeof *upsert->changed);
    if (!upsert->in_key || !upsert->batch || !upsert->changed)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < upsert->endpoints; i++)
        upsert->in_key[i] = true;
    for (uint32_t i = 0; i < type->key_count; i++)
        upsert->in_key[type->key[i] + upsert->endpoints] = true;
    PF_TRY(make_builders(upsert->specs, upsert->count, &upsert->stored_builders, &upsert->stored, err));
    PF_TRY(st_table_reader_get(slice->base, type->table, &upsert->reader, err));
    if (!slice->staged)
        return SLUICE_OK;
    return wk_fragment_open(slice->spool, type->table, &slice->staged->add.fragment, &upsert->fragment, err);
}

void wk_upsert_close(wk_upsert *upsert)
{
    free_builders(upsert->stored_builders, upsert->stored, upsert->count);
    free(upsert->required);
    free(upsert->in_key);
    free(upsert->batch);
    free(upsert->changed);
    st_properties_free(&upsert->staged_row);
    st_properties_free(&upsert->stored_row);
    wk_emptied_free(&upsert->emptied);
    st_fragment_close(upsert->fragment);
    st_type_columns_free(upsert->specs, upsert->count);
    pf_buffer_free(&upsert->absent);
    pf_buffer_free(&upsert->scratch);
}

sluice_status wk_upsert_select(wk_upsert *upsert, const char *absent, uint64_t low, uint64_t high, sluice_error *err)
{
    upsert->slice.low = low;
    upsert->slice.high = high;
    if (!absent)
        return SLUICE_OK;
    return wk_spool_get_range(upsert->slice.spool, absent, low * upsert->stride, (high - low) * upsert->stride,
                              &upsert->absent, err);
}

/* ---- invalid rows ---- */

static const uint8_t *absent_bits(const wk_upsert *upsert, uint64_t position)
{
    return upsert->absent.data ? upsert->absent.data + (position - upsert->slice.low) * upsert->stride : NULL;
}

static bool is_absent(const wk_upsert *upsert, uint64_t position, uint32_t column)
{
    return upsert->absent.data && st_bit(absent_bits(upsert, position), column);
}

uint32_t wk_upsert_missing(const wk_upsert *upsert, uint64_t position)
{
    const st_type_def *type = upsert->slice.type;

    for (uint32_t i = 0; i < type->property_count; i++)
        if (upsert->required[i] && is_absent(upsert, position, i + upsert->endpoints))
            return i;
    return WK_UPSERT_NONE;
}

void wk_upsert_fault_missing(const st_type_def *type, uint32_t property, wk_fault *ret_fault)
{
    if (type->properties[property].default_value.present)
        wk_fault_set(ret_fault, SLUICE_CONSTRAINT_CHECK,
                     "column %s: the key is new, and the default fails this column's checks",
                     type->properties[property].name);
    else
        wk_fault_set(ret_fault, SLUICE_CONSTRAINT_NULL,
                     "column %s: the key is new, and there is no value for this column, which may not be null",
                     type->properties[property].name);
    ret_fault->column = UINT32_MAX; /* sorts after faults in the record's own columns */
}

/* ---- one row ---- */

static sluice_status read_staged(wk_upsert *upsert, uint64_t position, uint64_t *ret_row, sluice_error *err)
{
    uint32_t batch = 0;

    if (position >= upsert->batch_low && position < upsert->batch_high) {
        *ret_row = position - upsert->batch_low;
        return SLUICE_OK;
    }
    upsert->batch_high = 0;
    st_fragment_locate(upsert->fragment, position, &batch, ret_row);
    for (uint32_t i = 0; i < upsert->count; i++)
        PF_TRY(st_fragment_column(upsert->fragment, batch, i, &upsert->batch[i], err));
    upsert->batch_low = position - *ret_row;
    upsert->batch_high = upsert->batch_low + st_fragment_batch_rows(upsert->fragment, batch);
    return SLUICE_OK;
}

static sluice_status read_stored(wk_upsert *upsert, uint64_t place, sluice_error *err)
{
    const wk_match *slice = &upsert->slice;
    uint32_t fragment = (uint32_t)(place >> 32);
    st_fragment *opened = NULL;

    PF_TRY(st_table_reader_fragment(upsert->reader, fragment, &opened, err));
    for (uint32_t i = 0; i < upsert->count; i++) {
        st_builder_truncate(upsert->stored_builders[i], 0);
        if (!upsert->only || upsert->only[i])
            PF_TRY(st_layout_append(slice->type, i, opened, st_layout_find(slice->type, opened, i), (uint32_t)place,
                                    upsert->stored_builders[i], err));
    }
    PF_TRY(wk_plain_relieve(slice->spool, slice->type, upsert->reader, fragment, slice->has_few_rows, err));
    for (uint32_t i = 0; i < upsert->count; i++)
        st_builder_view(upsert->stored_builders[i], &upsert->stored[i]);
    return SLUICE_OK;
}

static uint64_t string_bytes(const st_column *column, uint64_t row)
{
    return column->offsets ? (uint64_t)(column->offsets[row + 1] - column->offsets[row]) : 0;
}

sluice_status wk_upsert_append(wk_upsert_output *out, uint32_t column, const st_column *from, uint64_t row,
                               sluice_error *err)
{
    out->row_bytes += string_bytes(from, row);
    for (uint32_t i = 0; !from->offsets && i < from->child_count; i++)
        out->row_bytes += string_bytes(&from->children[i], row);
    return st_append_from(out->builders[column], from, row, err);
}

sluice_status wk_upsert_copy(wk_upsert *upsert, uint64_t position, wk_upsert_output *out, sluice_error *err)
{
    uint64_t row = 0;

    PF_TRY(read_staged(upsert, position, &row, err));
    for (uint32_t i = 0; i < upsert->count; i++)
        PF_TRY(wk_upsert_append(out, i, &upsert->batch[i], row, err));
    return SLUICE_OK;
}

sluice_status wk_upsert_append_text(wk_upsert_output *out, uint32_t column, const pf_buffer *text, sluice_error *err)
{
    out->row_bytes += text->length;
    return st_append_datum(out->builders[column], (st_datum){text->length > 0 ? text->data : NULL, text->length}, err);
}

sluice_status wk_upsert_insert(wk_upsert *upsert, uint64_t position, wk_upsert_output *out, sluice_error *err)
{
    st_properties *staged = &upsert->staged_row;

    PF_TRY(wk_upsert_copy(upsert, position, out, err));
    if (staged->extra_column < 0 || !is_absent(upsert, position, (uint32_t)staged->extra_column))
        return SLUICE_OK;
    PF_TRY(st_properties_read(staged, upsert->batch, position - upsert->batch_low, err));
    upsert->scratch.length = 0;
    for (const st_node *member = staged->extra.first; member; member = member->next)
        if (member->kind != ST_NODE_NULL)
            PF_TRY(st_extra_put(&upsert->scratch, member, err));
    st_builder_truncate(out->builders[staged->extra_column], out->rows);
    return wk_upsert_append_text(out, (uint32_t)staged->extra_column, &upsert->scratch, err);
}

void wk_upsert_tuple(const wk_upsert *upsert, wk_upsert_output *out, const st_unique *unique, const st_column **ret_old,
                     const st_column **ret_new)
{
    for (uint32_t i = 0; i < unique->count; i++) {
        uint32_t column = unique->properties[i] + upsert->endpoints;
        st_builder_view(out->builders[column], &out->views[column]);
        ret_old[i] = &upsert->stored[column];
        ret_new[i] = &out->views[column];
    }
}

static bool changes_tuple(wk_upsert *upsert, wk_upsert_output *out, const st_unique *unique)
{
    const st_column *old[ST_KEY_LEAVES_MAX], *new[ST_KEY_LEAVES_MAX];

    wk_upsert_tuple(upsert, out, unique, old, new);
    for (uint32_t i = 0; i < unique->count; i++)
        if (!st_value_same(old[i], 0, new[i], out->rows))
            return true;
    return false;
}

/* Does the stored value stay? One that goes although the record does not give the property is noted as emptied. */
static sluice_status decide_stored(wk_upsert *upsert, const wk_given *given, const st_named *property, bool has_value,
                                   bool *ret_stays, sluice_error *err)
{
    const bool lacked = !wk_gives(given, property);

    *ret_stays = lacked && (!upsert->keep || wk_keeps(upsert->keep, &upsert->stored_row, property, given));
    if (!lacked || !has_value || *ret_stays)
        return SLUICE_OK;
    const bool has_labels = property->column >= 0 && property->column == upsert->stored_row.label_column;
    if (has_labels && upsert->keep->any && wk_gives(upsert->keep->any, property)) /* complete_labels decides */
        return SLUICE_OK;
    return wk_emptied_note(&upsert->emptied, &upsert->stored_row, property, err);
}

static const st_node *unless_null(const st_node *member)
{
    return member && member->kind != ST_NODE_NULL ? member : NULL;
}

static sluice_status complete_member(wk_upsert *upsert, const wk_given *given, const st_node *old, const st_node *new,
                                     bool *changed, sluice_error *err)
{
    bool stays = false;

    old = unless_null(old);
    if (old && !new) {
        const st_named property = st_properties_member(&upsert->stored_row, old);
        PF_TRY(decide_stored(upsert, given, &property, true, &stays, err));
    }
    new = stays ? old : unless_null(new);
    bool same = old == new;
    if (!same)
        PF_TRY(st_extra_same(old, new, &same, err));
    *changed |= !same;
    return new ? st_extra_put(&upsert->scratch, new, err) : SLUICE_OK;
}

/* The members keep the stored order, unless the record gives `_extra` itself. Their order alone changes no row. */
static sluice_status complete_members(wk_upsert *upsert, const wk_given *given, bool gives_cell, wk_upsert_output *out,
                                      bool *ret_changed, sluice_error *err)
{
    const st_extra *sides[2] = {&upsert->stored_row.extra, given->members};
    const uint32_t column = (uint32_t)upsert->stored_row.extra_column;

    upsert->scratch.length = 0;
    for (const st_node *pair[2] = {0}; st_extra_next_pair(sides[gives_cell], sides[!gives_cell], pair);)
        PF_TRY(complete_member(upsert, given, pair[gives_cell], pair[!gives_cell], ret_changed, err));
    if (*ret_changed)
        return wk_upsert_append_text(out, column, &upsert->scratch, err);
    return wk_upsert_append(out, column, &upsert->stored[column], 0, err);
}

/* In a sync, for a row whose labels differ from those of its record. */
static sluice_status complete_labels(wk_upsert *upsert, uint32_t column, wk_upsert_output *out, bool *ret_changed,
                                     sluice_error *err)
{
    const st_properties *stored = &upsert->stored_row, *record = &upsert->staged_row;
    const st_named property = st_properties_column(stored, column);
    pf_buffer *labels = &upsert->scratch;
    bool is_doubtful;

    PF_TRY(wk_keep_labels(upsert->keep, stored, record, labels, &is_doubtful, err));
    if (is_doubtful)
        PF_TRY(wk_emptied_note(&upsert->emptied, stored, &property, err));
    if (labels->length == 0)
        return wk_upsert_append(out, column, &record->columns[column], record->row, err);
    *ret_changed = !st_canonical_equal(st_bytes_of(labels), st_properties_labels(stored));
    return wk_upsert_append_text(out, column, labels, err);
}

static sluice_status complete_column(wk_upsert *upsert, const wk_given *given, uint32_t column, bool absent,
                                     wk_upsert_output *out, bool *ret_changed, sluice_error *err)
{
    const st_column *staged = &upsert->staged_row.columns[column], *stored = &upsert->stored[column];
    const uint64_t row = upsert->staged_row.row;
    const char *name = upsert->specs[column].name;

    if (upsert->in_key[column])
        return wk_upsert_append(out, column, stored, 0, err);
    if (given->members->first && name[0] != '_' && st_extra_find(given->members, name, strlen(name)) &&
        (absent || st_column_is_null(staged, row))) { /* the value is the member */
        *ret_changed = !st_column_is_null(stored, 0);
        return st_append_null(out->builders[column], err);
    }
    bool stays = (absent && !upsert->keep) || st_value_same(staged, row, stored, 0);
    if (absent && !stays) {
        const st_named property = st_properties_column(&upsert->stored_row, column);
        PF_TRY(decide_stored(upsert, given, &property, !st_column_is_null(stored, 0), &stays, err));
    }
    *ret_changed = !stays;
    if (!stays && upsert->keep && (int)column == upsert->stored_row.label_column && !upsert->slice.type->edge)
        return complete_labels(upsert, column, out, ret_changed, err);
    return wk_upsert_append(out, column, stays ? stored : staged, stays ? 0 : row, err);
}

sluice_status wk_upsert_merge(wk_upsert *upsert, const st_column *staged, uint64_t row, const uint8_t *absent,
                              wk_upsert_output *out, bool *ret_changed, sluice_error *err)
{
    const wk_given given = {absent, .members = &upsert->staged_row.extra};
    const int extra = upsert->stored_row.extra_column;

    PF_ASSERT(!upsert->only || extra < 0 || upsert->only[extra]);
    *ret_changed = false;
    PF_TRY(st_properties_read(&upsert->stored_row, upsert->stored, 0, err));
    PF_TRY(st_properties_read(&upsert->staged_row, staged, row, err));
    for (uint32_t i = 0; i < upsert->count; i++) {
        const bool lacks = absent && st_bit(absent, i);
        bool changed = false;
        if (upsert->only && !upsert->only[i])
            PF_TRY(st_append_null(out->builders[i], err));
        else if ((int)i == extra && (lacks || upsert->keep))
            PF_TRY(complete_members(upsert, &given, !lacks, out, &changed, err));
        else
            PF_TRY(complete_column(upsert, &given, i, lacks, out, &changed, err));
        upsert->changed[i / 64] |= (uint64_t)changed << i % 64;
        *ret_changed |= changed;
    }
    return SLUICE_OK;
}

sluice_status wk_upsert_complete(wk_upsert *upsert, uint64_t position, uint64_t place, wk_upsert_output *out,
                                 wk_upsert_change *ret_change, sluice_error *err)
{
    uint64_t row = 0;

    *ret_change = (wk_upsert_change){0};
    PF_TRY(read_stored(upsert, place, err));
    PF_TRY(read_staged(upsert, position, &row, err));
    PF_TRY(wk_upsert_merge(upsert, upsert->batch, row, absent_bits(upsert, position), out, &ret_change->any, err));
    for (uint32_t tuple = 0; ret_change->any && tuple < upsert->slice.type->unique_count; tuple++)
        if (changes_tuple(upsert, out, &upsert->slice.type->uniques[tuple]))
            ret_change->tuples |= UINT64_C(1) << tuple;
    return SLUICE_OK;
}

/* ---- output ---- */

sluice_status wk_upsert_output_open(wk_upsert_output *out, const wk_upsert *upsert, const char *prefix,
                                    wk_sink_setup *setup, sluice_error *err)
{
    *out = (wk_upsert_output){.count = setup ? setup->count : upsert->count};
    PF_TRY(make_builders(upsert->specs, out->count, &out->builders, &out->views, err));
    if (!setup)
        return SLUICE_OK;
    setup->spool = upsert->slice.spool;
    setup->volume = upsert->slice.spool->volume;
    setup->schema = upsert->slice.schema;
    setup->type = upsert->slice.type;
    setup->specs = upsert->specs;
    (void)snprintf(setup->prefix, sizeof setup->prefix, "%s", prefix);
    return wk_sink_open(setup, &out->sink, err);
}

sluice_status wk_upsert_keep_row(wk_upsert_output *out, sluice_error *err)
{
    out->rows++;
    out->bytes += out->row_bytes;
    out->row_bytes = 0;
    return out->rows == WK_SINK_ROWS || out->bytes >= BATCH_BYTES ? wk_upsert_flush(out, err) : SLUICE_OK;
}

void wk_upsert_drop_row(wk_upsert_output *out)
{
    for (uint32_t i = 0; i < out->count; i++)
        st_builder_truncate(out->builders[i], out->rows);
    out->row_bytes = 0;
}

sluice_status wk_upsert_flush(wk_upsert_output *out, sluice_error *err)
{
    for (uint32_t i = 0; i < out->count; i++)
        st_builder_view(out->builders[i], &out->views[i]);
    PF_TRY(wk_sink_write(out->sink, out->views, out->rows, err));
    for (uint32_t i = 0; i < out->count; i++)
        st_builder_truncate(out->builders[i], 0);
    out->rows = out->bytes = 0;
    return SLUICE_OK;
}

void wk_upsert_output_close(wk_upsert_output *out)
{
    free_builders(out->builders, out->views, out->count);
    wk_sink_close(out->sink);
}

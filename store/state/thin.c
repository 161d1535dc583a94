/*
 * Plans and writes a thin fragment (thin.h).
 *
 * The *holders* are the source's lenders and, last, the source itself. Each column of the source is in one of them. The
 * holders that keep a column become the lenders, in the same order, and the base stays in any case. Index files are shared
 * by that order (store/index/index.h), so a column that is hidden or copied counts as the new fragment's own.
 */
#include "store/state/thin.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/fragment/bounds.h"
#include "store/fragment/compression.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/thin_footer.h"
#include "store/schema/indexes.h"
#include "store/state/codec.h"
#include "store/state/layout.h"
#include <stdio.h>

#define NO_HOLDER UINT32_MAX

typedef struct kept_column { /* of a property that does not change */
    uint32_t column, holder;
    uint64_t bytes;
} kept_column;

typedef struct holder_use {
    uint32_t columns;
    uint64_t bytes;
    bool is_indexed;
} holder_use;

struct st_thin_writer {
    st_thin_setup setup;
    st_fragment *source;
    PF_ARRAY(kept_column) kept;
    holder_use holders[ST_LENDERS_MAX + 1];
    uint32_t copied; /* the holder whose columns are stored again, or NO_HOLDER */
    uint64_t kept_bytes, replaced_bytes;
    st_thin_footer footer;

    PF_ARRAY(st_column_spec) specs; /* changed, copied, ids; their names are borrowed */
    st_thin_file file;
    st_fragment_writer *output;
    bool has_ids;
    uint32_t batch;
    uint64_t position; /* of that batch's first row */
    st_column *views;
    uint64_t *ids;
    pf_id *nil_commits;
};

void st_thin_free(st_thin_writer *writer)
{
    if (!writer)
        return;
    st_fragment_abandon(writer->output);
    st_fragment_close(writer->source);
    st_fields_free(st_thin_footer_fields, &writer->footer);
    pf_buffer_free(&writer->file.footer);
    pf_buffer_free(&writer->file.bounds);
    free(writer->kept.items);
    free(writer->specs.items);
    free(writer->views);
    free(writer->ids);
    free(writer->nil_commits);
    free(writer);
}

/* ---- planning ---- */

static bool is_indexed(const st_type_def *type, uint32_t property)
{
    for (uint32_t i = 0; i < type->index_count; i++)
        for (uint32_t k = 0; k < type->indexes[i].count; k++)
            if (type->indexes[i].properties[k] == property)
                return true;
    return false;
}

static sluice_status add_own(st_thin_writer *writer, uint64_t property, sluice_error *err)
{
    st_borrows *borrows = &writer->footer.borrows;
    for (uint32_t i = 0; i < borrows->own_count; i++)
        if (borrows->own[i] == property)
            return SLUICE_OK;
    return PF_APPEND(borrows->own, borrows->own_count, err, property);
}

static sluice_status classify_column(st_thin_writer *writer, uint32_t column, sluice_error *err)
{
    const uint64_t id = st_fragment_spec(writer->source, column)->property;
    const int property = st_type_find_property_id(writer->setup.type, id);
    kept_column kept = {.column = column, .holder = st_borrows_find(st_fragment_borrows(writer->source), id)};

    PF_TRY(st_fragment_column_bytes(writer->source, column, &kept.bytes, err));
    if (property < 0 || writer->setup.changed[property]) {
        writer->replaced_bytes += kept.bytes;
        return add_own(writer, id, err);
    }
    holder_use *use = &writer->holders[kept.holder];
    use->columns++;
    use->bytes += kept.bytes;
    use->is_indexed |= is_indexed(writer->setup.type, (uint32_t)property);
    writer->kept_bytes += kept.bytes;
    return PF_ARRAY_PUSH(&writer->kept, err, kept);
}

/* A copied column gets new index files, which take several times its size and time. */
static uint64_t estimate_copy(const holder_use *use)
{
    return use->is_indexed ? 8 * use->bytes : use->bytes;
}

static uint32_t choose_copied(const holder_use holders[ST_LENDERS_MAX + 1])
{
    uint32_t cheapest = 1;
    for (uint32_t i = 1; i <= ST_LENDERS_MAX; i++) {
        if (holders[i].columns == 0)
            return NO_HOLDER;
        if (estimate_copy(&holders[i]) < estimate_copy(&holders[cheapest]))
            cheapest = i;
    }
    return cheapest;
}

static sluice_status add_lender(st_thin_writer *writer, uint32_t holder, sluice_error *err)
{
    const st_borrows *before = st_fragment_borrows(writer->source);
    const st_fragment_info *source = &writer->setup.source->fragment;
    st_borrows *borrows = &writer->footer.borrows;

    PF_ALWAYS(borrows->count < ST_LENDERS_MAX);
    PF_TRY(PF_APPEND(borrows->lenders, borrows->count, err, (st_lender){.used = writer->holders[holder].bytes}));
    st_lender *lender = &borrows->lenders[borrows->count - 1];
    if (holder < before->count) {
        lender->file = before->lenders[holder].file;
    } else {
        lender->file = (st_lender_file){.bytes = source->bytes, .footer = source->footer};
        memcpy(lender->file.name, source->name, sizeof source->name);
    }
    for (size_t i = 0; holder > 0 && i < writer->kept.count; i++)
        if (writer->kept.items[i].holder == holder)
            PF_TRY(PF_APPEND(lender->properties, lender->property_count, err,
                             st_fragment_spec(writer->source, writer->kept.items[i].column)->property));
    pf_items_sort(lender->properties, lender->property_count, sizeof *lender->properties, pf_compare_u64);
    return SLUICE_OK;
}

static sluice_status store_column(st_thin_writer *writer, st_column_spec spec, sluice_error *err)
{
    PF_TRY(add_own(writer, spec.property, err));
    return PF_ARRAY_PUSH(&writer->specs, err, spec);
}

static sluice_status keep_column(st_thin_writer *writer, const kept_column *kept, sluice_error *err)
{
    const st_column_spec *spec = st_fragment_spec(writer->source, kept->column);
    st_thin_footer *footer = &writer->footer;

    if (kept->holder == writer->copied)
        return store_column(writer, *spec, err);
    st_borrowed_column *column = &footer->columns[footer->column_count++];
    *column = (st_borrowed_column){
        .property = spec->property, .name = strdup(spec->name), .nullable = spec->nullable, .bytes = kept->bytes};
    (void)snprintf(column->type, sizeof column->type, "%s", st_type_name(spec->type));
    return column->name ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status assign_columns(st_thin_writer *writer, sluice_error *err)
{
    const st_type_def *type = writer->setup.type;
    const st_borrows *before = st_fragment_borrows(writer->source);
    st_borrows *borrows = &writer->footer.borrows;

    for (uint32_t i = 0; i < type->property_count; i++) {
        const st_property *of = &type->properties[i];
        /* A deleted row keeps its null, also after the property has become required. */
        const st_column_spec spec = {.name = of->name, .type = of->type, .nullable = true, .property = of->id};
        if (writer->setup.changed[i])
            PF_TRY(store_column(writer, spec, err));
    }
    PF_TRY(PF_NEW(writer->footer.columns, writer->kept.count, err));
    for (size_t i = 0; i < writer->kept.count; i++)
        PF_TRY(keep_column(writer, &writer->kept.items[i], err));
    for (uint32_t i = 0; i < before->own_count; i++)
        if (st_fragment_find_property(writer->source, before->own[i]) < 0) /* it stays hidden */
            PF_TRY(add_own(writer, before->own[i], err));
    pf_items_sort(borrows->own, borrows->own_count, sizeof *borrows->own, pf_compare_u64);
    for (uint32_t holder = 0; holder <= before->count; holder++)
        if (holder == 0 || (writer->holders[holder].columns > 0 && holder != writer->copied))
            PF_TRY(add_lender(writer, holder, err));
    return SLUICE_OK;
}

static sluice_status inherit_form(st_thin_writer *writer, sluice_error *err)
{
    const uint64_t used = st_borrows_used(&writer->footer.borrows);
    st_fragment_form form;

    PF_TRY(st_fragment_get_form(writer->source, &form, err));
    const uint64_t stored = writer->setup.source->fragment.bytes + st_borrows_used(st_fragment_borrows(writer->source));
    writer->file.compression = form.compression;
    writer->file.is_packed = form.is_packed;
    writer->footer.has_large_batches = form.has_large_batches;
    writer->footer.plain_bytes = (uint64_t)((double)used * ((double)form.plain_bytes / (double)stored));
    return SLUICE_OK;
}

static bool is_row_id(const void *context, const st_fragment *fragment, uint32_t column)
{
    (void)context;
    return st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID) == (int)column;
}

static sluice_status plan_columns(st_thin_writer *writer, sluice_error *err)
{
    static const st_column_choice choice = {.wants = is_row_id, .wants_form = true, .wants_sizes = true};
    const st_thin_setup *setup = &writer->setup;

    PF_TRY(st_fragment_open_columns(setup->volume, setup->type->table, &setup->source->fragment, &choice,
                                    &writer->source, err));
    for (uint32_t column = 0; column < st_fragment_columns(writer->source); column++)
        if (st_fragment_spec(writer->source, column)->property)
            PF_TRY(classify_column(writer, column, err));
    writer->copied = choose_copied(writer->holders);
    PF_TRY(assign_columns(writer, err));
    return inherit_form(writer, err);
}

sluice_status st_thin_plan(const st_thin_setup *setup, st_thin_writer **ret_writer, sluice_error *err)
{
    st_thin_writer *writer = NULL;

    PF_ALWAYS(!setup->type->edge && !setup->source->fragment.attached);
    PF_ALWAYS(setup->source->fragment.explicit_ids || setup->source->first_row > 0);
    *ret_writer = NULL;
    PF_TRY(PF_NEW(writer, 1, err));
    writer->setup = *setup;
    const sluice_status status = plan_columns(writer, err);
    if (status == SLUICE_OK)
        *ret_writer = writer;
    else
        st_thin_free(writer);
    return status;
}

void st_thin_measure(const st_thin_writer *writer, uint64_t *ret_kept, uint64_t *ret_replaced)
{
    *ret_kept = writer->kept_bytes;
    *ret_replaced = writer->replaced_bytes;
}

/* ---- writing ---- */

static sluice_status add_id_columns(st_thin_writer *writer, sluice_error *err)
{
    static char row_id[] = ST_FRAGMENT_ROW_ID, commit[] = ST_FRAGMENT_COMMIT;
    uint64_t rows = 0;

    for (uint32_t batch = 0; batch < st_fragment_batches(writer->source); batch++)
        if (st_fragment_batch_rows(writer->source, batch) > rows)
            rows = st_fragment_batch_rows(writer->source, batch);
    PF_TRY(PF_NEW(writer->ids, rows, err));
    PF_TRY(PF_NEW(writer->nil_commits, rows, err));
    PF_TRY(PF_ARRAY_PUSH(&writer->specs, err, (st_column_spec){.name = row_id, .type = ST_ROW_ID}));
    return PF_ARRAY_PUSH(&writer->specs, err, (st_column_spec){.name = commit, .type = ST_COMMIT_ID});
}

sluice_status st_thin_create(st_thin_writer *writer, const char *name, bool with_commits, sluice_error *err)
{
    const st_thin_setup *setup = &writer->setup;

    PF_ASSERT(!writer->views);
    writer->has_ids = with_commits || setup->source->fragment.explicit_ids;
    if (writer->has_ids)
        PF_TRY(add_id_columns(writer, err));
    PF_TRY(PF_NEW(writer->views, writer->specs.count, err));
    PF_TRY(st_fields_encode(st_thin_footer_fields, &writer->footer, &writer->file.footer, err));
    writer->file.name = name;
    writer->file.specs = writer->specs.items;
    writer->file.count = (uint32_t)writer->specs.count;
    PF_TRY(st_fragment_create_thin(setup->volume, setup->type->table, &writer->file, &writer->output, err));
    return st_layout_describe(setup->schema, setup->type, writer->output, err);
}

static sluice_status read_row_ids(st_thin_writer *writer, uint64_t rows, st_column *ret_ids, sluice_error *err)
{
    const st_edit_add *source = writer->setup.source;

    if (source->fragment.explicit_ids)
        return st_fragment_column(writer->source, writer->batch,
                                  (uint32_t)st_fragment_find_name(writer->source, ST_FRAGMENT_ROW_ID), ret_ids, err);
    for (uint64_t row = 0; row < rows; row++)
        writer->ids[row] = source->first_row + writer->position + row;
    *ret_ids = (st_column){.type = ST_ROW_ID, .length = rows, .values = writer->ids};
    return SLUICE_OK;
}

sluice_status st_thin_write(st_thin_writer *writer, const st_column *columns, const pf_id *commits, sluice_error *err)
{
    PF_ALWAYS(writer->output && writer->batch < st_fragment_batches(writer->source) && (writer->has_ids || !commits));
    const uint64_t rows = st_fragment_batch_rows(writer->source, writer->batch);
    st_column *view = writer->views;

    for (uint32_t i = 0; i < writer->setup.type->property_count; i++)
        if (writer->setup.changed[i])
            *view++ = columns[i];
    for (size_t i = 0; i < writer->kept.count; i++) {
        const kept_column *kept = &writer->kept.items[i];
        if (kept->holder == writer->copied)
            PF_TRY(st_fragment_column(writer->source, writer->batch, kept->column, view++, err));
        else
            PF_TRY(st_bounds_format(st_fragment_bounds(writer->source, writer->batch, kept->column),
                                    &writer->file.bounds, err));
    }
    if (writer->has_ids) {
        PF_TRY(read_row_ids(writer, rows, view++, err));
        *view = (st_column){.type = ST_COMMIT_ID, .length = rows, .values = commits ? commits : writer->nil_commits};
    }
    PF_TRY(st_fragment_write(writer->output, writer->views, rows, err));
    st_fragment_drop_unpacked(writer->source);
    writer->batch++;
    writer->position += rows;
    return SLUICE_OK;
}

/* False for the run of a constraint that has been dropped. */
static bool is_reusable(const st_thin_setup *setup, const st_run_ref *run)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    const uint32_t count = st_run_columns(setup->type, run->use, run->unique, columns);

    for (uint32_t i = 0; i < count; i++)
        if (setup->changed[columns[i]])
            return false;
    return count > 0;
}

sluice_status st_thin_finish(st_thin_writer *writer, st_edit_add *ret_add, sluice_error *err)
{
    const st_edit_add *source = writer->setup.source;
    st_edit_add add = {.first_row = writer->has_ids ? 0 : source->first_row, .first_row_given = !writer->has_ids};
    st_fragment_writer *output = writer->output;

    PF_ALWAYS(output && writer->position == source->fragment.rows);
    writer->output = NULL;
    PF_TRY(st_fragment_finish(output, &add.fragment, err));
    PF_TRY(PF_NEW(add.runs, source->run_count, err));
    for (uint32_t i = 0; i < source->run_count; i++)
        if (is_reusable(&writer->setup, &source->runs[i]))
            add.runs[add.run_count++] = source->runs[i];
    add.borrows = writer->footer.borrows;
    writer->footer.borrows = (st_borrows){0};
    *ret_add = add;
    return SLUICE_OK;
}

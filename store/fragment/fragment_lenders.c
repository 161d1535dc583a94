/*
 * Connects an open thin fragment to its lenders (fragment_impl.h). A valid digest does not prove that a footer makes sense,
 * so a lender is used only after its batches and the types of its columns have matched the thin fragment's.
 *
 * A reader decides whether to keep a fragment when it opens it. So the lenders count against the budget for mappings from
 * then on, although they are mapped later.
 */
#include "platform/array.h"
#include "platform/volume/mappings.h"
#include "store/format/fields.h"
#include "store/fragment/fragment_impl.h"

static sluice_status fail_malformed(const st_fragment *fragment, sluice_error *err)
{
    return st_sealed_damaged(err, fragment->path, "the description of its borrowed columns is malformed");
}

static sluice_status append_specs(st_fragment *fragment, sluice_error *err)
{
    fg_thin *thin = fragment->thin;
    const st_borrows *borrows = &thin->footer.borrows;

    for (uint32_t i = 0; i < fragment->own_columns; i++)
        if (fragment->specs[i].property && st_borrows_find(borrows, fragment->specs[i].property) != borrows->count)
            return fail_malformed(fragment, err);
    PF_TRY(PF_NEW(thin->origins, thin->footer.column_count, err));
    PF_TRY(PF_RESIZE(fragment->specs, (size_t)fragment->columns + thin->footer.column_count + 1, err));
    for (uint32_t i = 0; i < thin->footer.column_count; i++) {
        const st_borrowed_column *column = &thin->footer.columns[i];
        st_column_spec spec = {.name = column->name, .nullable = column->nullable, .property = column->property};
        thin->origins[i].lender = st_borrows_find(borrows, column->property);
        if (thin->origins[i].lender == borrows->count || !st_type_parse(column->type, &spec.type))
            return fail_malformed(fragment, err);
        PF_TRY(st_column_spec_copy(&spec, &fragment->specs[fragment->columns], err));
        fragment->columns++;
    }
    return SLUICE_OK;
}

sluice_status fg_thin_parse(st_fragment *fragment, const st_arrow_pairs *metadata, uint64_t table, sluice_error *err)
{
    uint32_t length = 0;
    const char *text = st_arrow_pairs_find(metadata, ST_THIN_KEY, &length);

    PF_ASSERT(!fragment->like && fragment->columns == fragment->own_columns);
    if (!text || fragment->copy)
        return fail_malformed(fragment, err);
    PF_TRY(PF_NEW(fragment->thin, 1, err));
    fragment->thin->table = table;
    const sluice_status status = st_fields_decode(st_thin_footer_fields, text, length, &fragment->thin->footer, NULL);
    if (status != SLUICE_OK)
        return status == SLUICE_RESOURCE_LIMIT ? pf_fail_memory(err) : fail_malformed(fragment, err);
    for (fg_thin *thin = fragment->thin; thin->reserved < thin->footer.borrows.count; thin->reserved++)
        pf_mappings_reserve(thin->footer.borrows.lenders[thin->reserved].file.bytes);
    return append_specs(fragment, err);
}

void fg_thin_free(fg_thin *thin)
{
    if (!thin)
        return;
    for (uint32_t i = 0; i < thin->reserved; i++)
        if (!thin->lenders[i])
            pf_mappings_unreserve(thin->footer.borrows.lenders[i].file.bytes);
    st_fields_free(st_thin_footer_fields, &thin->footer);
    free(thin->origins);
    free(thin->bounds);
    free(thin);
}

const st_borrows *st_fragment_borrows(const st_fragment *fragment)
{
    static const st_borrows none;
    return fragment->thin ? &fragment->thin->footer.borrows : &none;
}

st_fragment_info fg_lender_info(const st_fragment *fragment, uint32_t lender)
{
    PF_ASSERT(lender < fg_lender_count(fragment));
    return st_lender_info(&(st_fragment_info){.rows = fragment->rows}, &fragment->thin->footer.borrows.lenders[lender]);
}

static bool find_column(const st_fragment *file, const st_column_spec *wanted, uint32_t *ret_column)
{
    const int column = st_fragment_find_property(file, wanted->property);

    if (column < 0)
        return false;
    *ret_column = (uint32_t)column;
    return file->specs[column].type == wanted->type && file->specs[column].nullable == wanted->nullable;
}

sluice_status fg_lender_bind(st_fragment *fragment, uint32_t lender, st_fragment *file, sluice_error *err)
{
    fg_thin *thin = fragment->thin;
    bool fits = file->batch_count == fragment->batch_count;

    PF_ASSERT(lender < fg_lender_count(fragment) && !thin->lenders[lender] && !file->thin);
    for (uint32_t i = 0; fits && i < file->batch_count; i++)
        fits = file->batches[i].rows == fragment->batches[i].rows;
    for (uint32_t i = 0; fits && i < thin->footer.column_count; i++)
        if (thin->origins[i].lender == lender)
            fits = find_column(file, &fragment->specs[fragment->own_columns + i], &thin->origins[i].column);
    if (!fits)
        return st_sealed_damaged(err, fragment->path, "its lender %s has other batches or columns",
                                 thin->footer.borrows.lenders[lender].file.name);
    pf_mappings_unreserve(thin->footer.borrows.lenders[lender].file.bytes);
    file->map.volume = fragment->map.volume;
    thin->lenders[lender] = file;
    return SLUICE_OK;
}

bool st_fragment_is_partial(const st_fragment *fragment)
{
    const fg_thin *thin = fragment->thin;
    bool is_partial = fragment->map.is_partial;

    for (uint32_t i = 0; i < fg_lender_count(fragment); i++)
        is_partial |= thin->lenders[i] ? thin->lenders[i]->map.is_partial
                                       : fragment->mode != ST_FETCH_WHOLE &&
                                             thin->footer.borrows.lenders[i].file.bytes >= ST_PARTIAL_FROM_BYTES;
    return is_partial;
}

uint64_t st_fragment_mapped_bytes(const st_fragment *fragment)
{
    uint64_t bytes = fragment->map.length;

    for (uint32_t i = 0; i < fg_lender_count(fragment); i++)
        bytes += fragment->thin->lenders[i] ? fragment->thin->lenders[i]->map.length : 0;
    return bytes;
}

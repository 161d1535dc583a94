/*
 * The lenders of a thin fragment as a value, and as a part of edits and footers (borrows.h, thin_footer.h). Decoding
 * checks all that does not need the lenders' files.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "store/format/fields.h"
#include "store/fragment/table_files.h"
#include "store/fragment/thin_footer.h"

#define BYTES_MAX (UINT64_C(1) << 48) /* so that sums of sizes cannot overflow */

static bool has_property(const uint64_t *properties, uint32_t count, uint64_t property)
{
    return count > 0 && bsearch(&property, properties, count, sizeof property, pf_compare_u64);
}

uint32_t st_borrows_find(const st_borrows *borrows, uint64_t property)
{
    if (has_property(borrows->own, borrows->own_count, property))
        return borrows->count;
    for (uint32_t i = 1; i < borrows->count; i++)
        if (has_property(borrows->lenders[i].properties, borrows->lenders[i].property_count, property))
            return i;
    return 0;
}

uint64_t st_borrows_used(const st_borrows *borrows)
{
    uint64_t used = 0;
    for (uint32_t i = 0; i < borrows->count; i++)
        used += borrows->lenders[i].used;
    return used;
}

st_fragment_info st_lender_info(const st_fragment_info *thin, const st_lender *lender)
{
    st_fragment_info info = {
        .rows = thin->rows, .bytes = lender->file.bytes, .footer = lender->file.footer, .as_lender = true};
    memcpy(info.name, lender->file.name, sizeof info.name);
    return info;
}

void st_borrows_free(st_borrows *borrows)
{
    for (uint32_t i = 0; i < borrows->count; i++)
        free(borrows->lenders[i].properties);
    free(borrows->lenders);
    free(borrows->own);
    *borrows = (st_borrows){0};
}

static sluice_status copy_properties(const uint64_t *from, uint32_t count, uint64_t **ret_to, sluice_error *err)
{
    *ret_to = NULL;
    if (count == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(*ret_to, count, err));
    memcpy(*ret_to, from, count * sizeof *from);
    return SLUICE_OK;
}

static sluice_status copy_lists(const st_borrows *from, st_borrows *to, sluice_error *err)
{
    PF_TRY(PF_NEW(to->lenders, from->count, err));
    for (const st_lender *lender = from->lenders; to->count < from->count; lender++) {
        st_lender *copy = &to->lenders[to->count++];
        *copy = *lender;
        PF_TRY(copy_properties(lender->properties, lender->property_count, &copy->properties, err));
    }
    to->own_count = from->own_count;
    return copy_properties(from->own, from->own_count, &to->own, err);
}

sluice_status st_borrows_copy(const st_borrows *from, st_borrows *ret_to, sluice_error *err)
{
    *ret_to = (st_borrows){0};
    const sluice_status status = from->count > 0 ? copy_lists(from, ret_to, err) : SLUICE_OK;
    if (status != SLUICE_OK)
        st_borrows_free(ret_to);
    return status;
}

static bool same_properties(const uint64_t *a, uint32_t a_count, const uint64_t *b, uint32_t b_count)
{
    return a_count == b_count && (a_count == 0 || memcmp(a, b, a_count * sizeof *a) == 0);
}

static bool same_lender(const st_lender *a, const st_lender *b)
{
    return strcmp(a->file.name, b->file.name) == 0 && a->file.bytes == b->file.bytes &&
           pf_sha256_equal(&a->file.footer, &b->file.footer) && a->used == b->used &&
           same_properties(a->properties, a->property_count, b->properties, b->property_count);
}

bool st_borrows_equal(const st_borrows *a, const st_borrows *b)
{
    bool same = a->count == b->count && same_properties(a->own, a->own_count, b->own, b->own_count);
    for (uint32_t i = 0; same && i < a->count; i++)
        same = same_lender(&a->lenders[i], &b->lenders[i]);
    return same;
}

/* ---- documents ---- */

/* Do the properties ascend, and belong to this holder alone? */
static bool is_valid_list(const st_borrows *borrows, uint32_t holder, const uint64_t *properties, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (properties[i] <= (i > 0 ? properties[i - 1] : 0) || st_borrows_find(borrows, properties[i]) != holder)
            return false;
    return true;
}

static sluice_status check_borrows(void *value, sluice_error *err)
{
    const st_borrows *borrows = value;
    bool valid = is_valid_list(borrows, borrows->count, borrows->own, borrows->own_count);
    for (uint32_t i = 0; valid && i < borrows->count; i++) {
        const st_lender *lender = &borrows->lenders[i];
        valid = lender->used <= lender->file.bytes && (lender->property_count == 0) == (i == 0) &&
                is_valid_list(borrows, i, lender->properties, lender->property_count);
        for (uint32_t k = 0; k < i; k++)
            valid &= strcmp(borrows->lenders[k].file.name, lender->file.name) != 0;
    }
    return valid ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "the list of a fragment's lenders is inconsistent");
}

static const st_field lender_fields[] = {
    ST_FIELD_TEXT(st_lender, file.name, "fragment", .valid = st_is_object_name),
    ST_FIELD_U64(st_lender, file.bytes, "bytes", .max = BYTES_MAX),
    ST_FIELD_SHA256(st_lender, file.footer, "footer"),
    ST_FIELD_U64(st_lender, used, "used"),
    ST_FIELD_LIST(st_lender, properties, property_count, "properties", .item = ST_AS_U64, .presence = ST_OPTIONAL),
    {0},
};

const st_field st_borrows_fields[] = {
    ST_FIELD_LIST(st_borrows, lenders, count, "lenders", .fields = lender_fields, .min = 1, .max = ST_LENDERS_MAX),
    ST_FIELD_LIST(st_borrows, own, own_count, "own", .item = ST_AS_U64),
    ST_FIELD_CHECK(check_borrows),
    {0},
};

static const st_field column_fields[] = {
    ST_FIELD_U64(st_borrowed_column, property, "property", .min = 1),
    ST_FIELD_STRING(st_borrowed_column, name, "name"),
    ST_FIELD_TEXT(st_borrowed_column, type, "type"),
    ST_FIELD_BOOL(st_borrowed_column, nullable, "nullable"),
    ST_FIELD_U64(st_borrowed_column, bytes, "bytes", .max = BYTES_MAX),
    {0},
};

const st_field st_thin_footer_fields[] = {
    ST_FIELD_OBJECT(st_thin_footer, borrows, st_borrows_fields, "borrows"),
    ST_FIELD_LIST(st_thin_footer, columns, column_count, "columns", .fields = column_fields),
    ST_FIELD_U64(st_thin_footer, plain_bytes, "plain", .max = BYTES_MAX),
    ST_FIELD_BOOL(st_thin_footer, has_large_batches, "large_batches", .presence = ST_OPTIONAL),
    {0},
};

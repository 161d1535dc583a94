/* See given.h. */
#include "worker/load/given.h"

#include "platform/digest.h"
#include "store/arrow/bits.h"
#include "store/arrow/list.h"
#include "store/schema/equality.h"
#include "worker/sink/sink.h"

sluice_status wk_tally_add(wk_member_tally *tally, wk_member_count count, sluice_error *err)
{
    const size_t at = pf_number_map_find(&tally->positions, count.name_hash);

    if (at != PF_NO_POSITION) {
        tally->counts.items[at].records += count.records;
        return SLUICE_OK;
    }
    PF_TRY(PF_ARRAY_PUSH(&tally->counts, err, count));
    return pf_number_map_add(&tally->positions, count.name_hash, tally->counts.count - 1, err);
}

static sluice_status add_row(wk_member_tally *tally, st_properties *view, const st_column *columns, uint64_t row,
                             sluice_error *err)
{
    PF_TRY(st_properties_read(view, columns, row, err));
    for (const st_node *member = view->extra.first; member; member = member->next) {
        tally->has_null |= member->kind == ST_NODE_NULL;
        PF_TRY(wk_tally_add(tally, (wk_member_count){pf_xxh64_of(member->name, member->name_length), 1}, err));
    }
    return SLUICE_OK;
}

static uint64_t hash_label(st_datum label)
{
    return ~pf_xxh64_of(label.bytes, label.length); /* unlike that of a member with this name */
}

/* Only whether a label occurs matters, so a cell like the last one is skipped. */
static sluice_status add_labels(wk_member_tally *tally, const st_column *cells, uint64_t rows, sluice_error *err)
{
    st_datum last = {"", 0};

    for (uint64_t row = 0; row < rows; row++) {
        if (st_column_is_null(cells, row) || st_canonical_equal(st_column_datum(cells, row), last))
            continue;
        st_datum rest = last = st_column_datum(cells, row);
        for (st_datum label; st_items_next(ST_LIST_OF(ST_STRING), &rest, &label);)
            PF_TRY(wk_tally_add(tally, (wk_member_count){hash_label(label), 1}, err));
    }
    return SLUICE_OK;
}

bool wk_tally_has_label(const wk_member_tally *tally, const char *label)
{
    return pf_number_map_find(&tally->positions, hash_label((st_datum){label, strlen(label)})) != PF_NO_POSITION;
}

/* `columns` has room for the type's layout, of which there are `count`. */
static sluice_status add_fragment(wk_member_tally *tally, st_properties *view, st_fragment *fragment,
                                  st_column *columns, uint32_t count, wk_row_range range, sluice_error *err)
{
    uint64_t end = 0;

    for (uint32_t batch = 0; batch < st_fragment_batches(fragment) && end < range.end; batch++) {
        const uint64_t rows = st_fragment_batch_rows(fragment, batch), first = end;
        end += rows;
        if (end <= range.first)
            continue;
        for (uint32_t i = 0; i < count; i++)
            if (st_properties_needs(view, i))
                PF_TRY(st_fragment_column(fragment, batch, i, &columns[i], err));
        for (uint64_t row = range.first > first ? range.first - first : 0; row < rows && first + row < range.end; row++)
            if (st_properties_may_spill(view, columns, row))
                PF_TRY(add_row(tally, view, columns, row, err));
        if (!view->type->edge && view->label_column >= 0)
            PF_TRY(add_labels(tally, &columns[view->label_column], rows, err));
        st_fragment_drop_unpacked(fragment);
    }
    return SLUICE_OK;
}

sluice_status wk_tally_add_chunk(wk_member_tally *tally, const wk_spool *spool, const st_type_def *type,
                                 const wk_staged *chunk, wk_row_range range, sluice_error *err)
{
    const uint32_t count = (type->edge ? 2 : 0) + type->property_count;
    st_properties view = st_properties_of(type);
    st_fragment *fragment = NULL;
    st_column *columns = NULL;

    if (chunk->add.fragment.rows == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(columns, count, err));
    sluice_status status = wk_fragment_open(spool, type->table, &chunk->add.fragment, &fragment, err);
    if (status == SLUICE_OK)
        status = add_fragment(tally, &view, fragment, columns, count, range, err);
    st_properties_free(&view);
    st_fragment_close(fragment);
    free(columns);
    return status;
}

uint64_t wk_tally_records(const wk_member_tally *tally, const st_named *property)
{
    const size_t at = pf_number_map_find(&tally->positions, pf_xxh64_of(property->name, property->length));

    return at == PF_NO_POSITION ? 0 : tally->counts.items[at].records;
}

void wk_tally_free(wk_member_tally *tally)
{
    PF_ARRAY_FREE(&tally->counts);
    pf_number_map_free(&tally->positions);
}

bool wk_gives(const wk_given *given, const st_named *property)
{
    if (property->column >= 0 && !(given->absent && st_bit(given->absent, (uint64_t)property->column)))
        return true;
    if (property->column >= 0 && property->name[0] == '_') /* no member stands for a hidden column */
        return false;
    return (given->members && st_extra_find(given->members, property->name, property->length)) ||
           (given->tally && wk_tally_records(given->tally, property) > 0);
}

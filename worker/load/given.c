/* See given.h. */
#include "worker/load/given.h"

#include "platform/digest.h"
#include "store/arrow/bits.h"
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

static sluice_status add_row(wk_member_tally *tally, const st_column *cells, uint64_t row, sluice_error *err)
{
    st_extra extra;
    sluice_status status = st_extra_read(cells, row, &extra, err);

    for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next) {
        tally->has_null |= member->kind == ST_NODE_NULL;
        status = wk_tally_add(tally, (wk_member_count){pf_xxh64_of(member->name, member->name_length), 1}, err);
    }
    st_tree_free(extra.tree);
    return status;
}

static sluice_status add_fragment(wk_member_tally *tally, st_fragment *fragment, uint32_t column, sluice_error *err)
{
    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++) {
        st_column cells;
        PF_TRY(st_fragment_column(fragment, batch, column, &cells, err));
        for (uint64_t row = 0; cells.nulls < cells.length && row < cells.length; row++)
            PF_TRY(add_row(tally, &cells, row, err));
        st_fragment_drop_unpacked(fragment);
    }
    return SLUICE_OK;
}

sluice_status wk_tally_add_chunk(wk_member_tally *tally, const wk_spool *spool, const st_type_def *type,
                                 const wk_staged *chunk, sluice_error *err)
{
    const int column = st_extra_column(type);
    st_fragment *fragment = NULL;

    if (column < 0 || chunk->add.fragment.rows == 0)
        return SLUICE_OK;
    PF_TRY(wk_fragment_open(spool, type->table, &chunk->add.fragment, &fragment, err));
    const sluice_status status = add_fragment(tally, fragment, (uint32_t)column, err);
    st_fragment_close(fragment);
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

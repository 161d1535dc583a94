/* See finder.h. */
#include "worker/load/finder.h"

#include "store/fragment/key_set.h"
#include "store/read/reader.h"

sluice_status wk_finder_of_base(const wk_spool *spool, st_snapshot *base, const st_type_def *type,
                                wk_finder *ret_finder, sluice_error *err)
{
    *ret_finder = (wk_finder){0};
    PF_TRY(wk_side_of_base(base, type, &ret_finder->side, err));
    wk_side_set_spool(ret_finder->side, spool);
    return st_table_reader_get(base, type->table, &ret_finder->reader, err);
}

sluice_status wk_finder_of_load(const wk_spool *spool, const wk_catalogue *rows, const st_type_def *type,
                                wk_finder *ret_finder, sluice_error *err)
{
    *ret_finder = (wk_finder){0};
    PF_TRY(wk_side_of_load(spool->volume, type, rows, &ret_finder->side, err));
    wk_side_set_spool(ret_finder->side, spool);
    return SLUICE_OK;
}

void wk_finder_close(wk_finder *finder)
{
    for (size_t i = 0; i < finder->runs.count; i++)
        wk_lookup_close(finder->runs.items[i].lookup);
    free(finder->runs.items);
    free(finder->found.items);
    pf_buffer_free(&finder->candidate.bytes);
    wk_places_free(&finder->hits);
    wk_side_close(finder->side);
    *finder = (wk_finder){0};
}

/* ---- values ---- */

static uint32_t fragment_of(const wk_finder *finder, uint32_t item)
{
    uint32_t low = 0, high = wk_side_count(finder->side);

    if (finder->reader)
        return item;
    while (high - low > 1) {
        const uint32_t middle = low + (high - low) / 2;
        *(wk_side_item(finder->side, middle) <= item ? &low : &high) = middle;
    }
    PF_ASSERT(wk_side_item(finder->side, low) == item);
    return low;
}

static sluice_status read_key(wk_finder *finder, const wk_run_plan *plan, uint64_t row, uint64_t *id, wk_key *ret_key,
                              sluice_error *err)
{
    if (plan->count > 0)
        return wk_side_key(finder->side, plan, fragment_of(finder, (uint32_t)(row >> 32)), (uint32_t)row, ret_key, err);
    PF_ASSERT(finder->reader);
    ret_key->storage[0] = (st_column){.type = ST_ROW_ID, .length = 1, .values = id};
    ret_key->columns[0] = ret_key->storage;
    ret_key->count = 1;
    ret_key->row = 0;
    return st_reader_row_id(finder->reader, (uint32_t)(row >> 32), (uint32_t)row, id, err);
}

sluice_status wk_finder_read(wk_finder *finder, const wk_run_plan *plan, uint64_t row, wk_value *value,
                             sluice_error *err)
{
    wk_key key;

    value->bytes.length = 0;
    PF_TRY(read_key(finder, plan, row, &value->id, &key, err));
    value->has_null = st_key_has_null(key.columns, key.count, key.row);
    if (value->has_null)
        return SLUICE_OK;
    if (key.columns[0]->type == ST_ROW_ID)
        value->id = ((const uint64_t *)key.columns[0]->values)[key.row];
    const size_t length = st_key_bytes(key.columns, key.count, key.row, NULL, 0); /* a unique value has no limit */
    PF_TRY(pf_buffer_reserve(&value->bytes, length, err));
    value->bytes.length = st_key_bytes(key.columns, key.count, key.row, value->bytes.data, length);
    if (plan->use == ST_RUN_FROM && plan->count > 1) { /* a pair of endpoints is found by the run of the first */
        const wk_run_plan from = {.use = ST_RUN_FROM, .count = 1};
        PF_TRY(read_key(finder, &from, row, &value->id, &key, err));
    }
    value->hash = st_key_hash_row(key.columns, key.count, key.row);
    return SLUICE_OK;
}

static bool is_equal(const wk_value *a, const wk_value *b)
{
    return a->bytes.length == b->bytes.length && memcmp(a->bytes.data, b->bytes.data, a->bytes.length) == 0;
}

/* ---- lookups ---- */

static sluice_status find_by_id(wk_finder *finder, uint64_t id, sluice_error *err)
{
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;

    PF_TRY(st_reader_find_row(finder->reader, id, &found, &fragment, &position, err));
    if (!found || wk_side_is_dead(finder->side, fragment, position))
        return SLUICE_OK;
    return PF_ARRAY_PUSH(&finder->found, err, wk_row_code(fragment, position));
}

static sluice_status lookup_get(wk_finder *finder, const wk_run_plan *plan, wk_lookup **ret_lookup, sluice_error *err)
{
    for (size_t i = 0; i < finder->runs.count; i++)
        if (finder->runs.items[i].use == plan->use && finder->runs.items[i].unique == plan->unique) {
            *ret_lookup = finder->runs.items[i].lookup;
            return SLUICE_OK;
        }
    PF_TRY(PF_ARRAY_RESERVE(&finder->runs, 1, err));
    /* Expecting no hashes makes it probe the runs, which needs no order. */
    PF_TRY(wk_lookup_open(finder->side, plan->use, plan->unique, (wk_range){0, UINT64_MAX}, 0, ret_lookup, err));
    return PF_ARRAY_PUSH(&finder->runs, err, (struct wk_finder_run){plan->use, plan->unique, *ret_lookup});
}

sluice_status wk_finder_find(wk_finder *finder, const wk_run_plan *plan, const wk_value *value, sluice_error *err)
{
    wk_lookup *lookup = NULL;

    finder->found.count = finder->hits.count = 0;
    if (value->has_null || wk_side_count(finder->side) == 0)
        return SLUICE_OK;
    if (plan->count == 0)
        return finder->reader ? find_by_id(finder, value->id, err) : SLUICE_OK;
    PF_TRY(lookup_get(finder, plan, &lookup, err));
    PF_TRY(wk_lookup_find(lookup, value->hash, false, &finder->hits, err));
    for (uint32_t i = 0; i < finder->hits.count; i++) {
        const wk_place *hit = &finder->hits.items[i];
        const uint64_t row =
            wk_row_code(finder->reader ? hit->fragment : wk_side_item(finder->side, hit->fragment), hit->position);
        PF_TRY(wk_finder_read(finder, plan, row, &finder->candidate, err));
        if (is_equal(value, &finder->candidate))
            PF_TRY(PF_ARRAY_PUSH(&finder->found, err, row));
    }
    return SLUICE_OK;
}

/*
 * What text and vector search share (see store/search/ranking.h).
 */
#include "store/search/ranking.h"
#include "store/fragment/attached.h"
#include "store/fragment/unpacked.h"
#include "store/read/cell.h"
#include "store/read/reader.h"
#include "store/read/selection.h"

int st_compare_hits(const void *left, const void *right)
{
    const st_hit *a = left, *b = right;
    if (a->score != b->score)
        return a->score > b->score ? -1 : 1;
    if (a->row_id != b->row_id)
        return a->row_id < b->row_id ? -1 : 1;
    if (a->part != b->part)
        return a->part < b->part ? -1 : 1;
    return (a->position > b->position) - (a->position < b->position);
}

sluice_status st_ranking_add(st_ranking *ranking, st_hit hit, sluice_error *err)
{
    st_hits *heap = &ranking->hits;
    size_t at = 0;
    if (heap->count < ranking->limit) {
        PF_TRY(PF_ARRAY_RESERVE(heap, 1, err));
        for (at = heap->count++; at > 0 && st_compare_hits(&heap->items[(at - 1) / 2], &hit) < 0; at = (at - 1) / 2)
            heap->items[at] = heap->items[(at - 1) / 2];
    } else if (st_compare_hits(&hit, &heap->items[0]) < 0) {
        for (size_t child; (child = 2 * at + 1) < heap->count; at = child) {
            child += child + 1 < heap->count && st_compare_hits(&heap->items[child], &heap->items[child + 1]) < 0;
            if (st_compare_hits(&hit, &heap->items[child]) >= 0)
                break;
            heap->items[at] = heap->items[child];
        }
    } else {
        return SLUICE_OK;
    }
    heap->items[at] = hit;
    return SLUICE_OK;
}

/* Row ids ascend within a fragment, so most rows lose a tie without theirs being read. */
static bool loses_with_least_id(const st_searcher *searcher, const st_ranking *ranking, st_hit hit)
{
    const st_edit_add *add = &searcher->list->fragments[hit.fragment];
    hit.row_id = add->low + hit.position;
    return add->fragment.explicit_ids && !add->fragment.attached && add->high > 0 &&
           ranking->hits.count == ranking->limit && st_compare_hits(&hit, &ranking->hits.items[0]) > 0;
}

sluice_status st_searcher_rank(st_searcher *searcher, st_ranking *ranking, uint32_t fragment, uint64_t position,
                               double score, sluice_error *err)
{
    st_hit hit = {
        .score = score, .row_id = UINT64_MAX, .position = position, .fragment = fragment, .part = searcher->number};
    if (!(score >= st_ranking_threshold(ranking))) /* NaN never enters */
        return SLUICE_OK;
    if (fragment != ST_UNSTORED && loses_with_least_id(searcher, ranking, hit))
        return SLUICE_OK;
    if (fragment != ST_UNSTORED)
        PF_TRY(st_reader_row_id(searcher->reader, fragment, position, &hit.row_id, err));
    return st_ranking_add(ranking, hit, err);
}

/* Clears the bits of all rows but the request's places. Returns whether any is left. */
static bool keep_places(const st_searcher *searcher, uint32_t fragment, uint64_t *bits, size_t words)
{
    uint64_t place = 0, any = 0;
    const uint64_t first = (uint64_t)fragment << 32;
    bool more = st_row_set_read(searcher->places, first, &place, 1) > 0;
    for (size_t i = 0; i < words; i++) {
        uint64_t wanted = 0;
        for (; more && place - first < 64 * (i + 1); more = st_row_set_read(searcher->places, place + 1, &place, 1) > 0)
            wanted |= UINT64_C(1) << place % 64;
        any |= bits[i] &= wanted;
    }
    return any != 0;
}

static void clear_outside(const st_searcher *searcher, uint32_t fragment, uint64_t *bits)
{
    uint64_t places[256], next = (uint64_t)fragment << 32;
    for (uint32_t count; (count = st_row_set_read(searcher->outside, next, places, sizeof places / sizeof *places));
         next = places[count - 1] + 1) {
        for (uint32_t i = 0; i < count; i++) {
            if (places[i] >> 32 != fragment)
                return;
            bits[(uint32_t)places[i] / 64] &= ~(UINT64_C(1) << places[i] % 64);
        }
    }
}

sluice_status st_add_place(st_row_set **set, uint64_t place, sluice_error *err)
{
    if (!*set)
        PF_TRY(st_row_set_new(set, err));
    return st_row_set_add(*set, place, err);
}

sluice_status st_searcher_collect(st_searcher *searcher, uint32_t property, st_cell_test *test, st_row_set **set,
                                  sluice_error *err)
{
    for (uint32_t fragment = 0; fragment < searcher->list->count; fragment++) {
        st_stored stored = {0};
        for (uint64_t at = 0; at < searcher->list->fragments[fragment].fragment.rows; at++) {
            if (at >= stored.end) {
                PF_TRY(st_searcher_read(searcher, fragment, at, property, &stored, err));
                PF_TRY(st_watch_step(searcher->request->watch, stored.end - at, err));
            }
            const uint64_t row = at - stored.first;
            if (test(searcher,
                     st_column_is_null(&stored.column, row) ? ((st_datum){0}) : st_column_datum(&stored.column, row)))
                PF_TRY(st_add_place(set, (uint64_t)fragment << 32 | at, err));
        }
    }
    return SLUICE_OK;
}

sluice_status st_searcher_select(st_searcher *searcher, uint32_t fragment, st_loose_fn *each, void *context,
                                 const uint64_t **ret_bits, bool *ret_any, sluice_error *err)
{
    const uint64_t rows = searcher->list->fragments[fragment].fragment.rows, words = (rows + 63) / 64;
    const uint64_t dead = searcher->list->dead_count[fragment];
    uint64_t count = 0;
    PF_TRY(st_watch_step(searcher->request->watch, rows, err));
    *ret_bits = NULL;
    *ret_any = dead < rows && (searcher->def.count > 0 || searcher->loose) &&
               (!searcher->places || st_row_set_count_range(searcher->places, (uint64_t)fragment << 32, rows) > 0);
    if (!*ret_any || (dead == 0 && !searcher->filter && !searcher->places && !searcher->outside && !searcher->loose))
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_RESERVE(&searcher->bits, words, err));
    PF_TRY(st_select_bitmap(searcher->reader, searcher->filter, fragment, searcher->bits.items, &count, err));
    if (searcher->outside)
        clear_outside(searcher, fragment, searcher->bits.items);
    *ret_bits = searcher->bits.items;
    *ret_any = count > 0 && (!searcher->places || keep_places(searcher, fragment, searcher->bits.items, words));
    if (*ret_any)
        PF_TRY(st_searcher_each_loose(searcher, fragment, searcher->bits.items, each, context, err));
    *ret_any &= searcher->def.count > 0;
    return SLUICE_OK;
}

static sluice_status open_fragment(st_searcher *searcher, uint32_t fragment, st_fragment **ret_fragment,
                                   sluice_error *err)
{
    bool compressed = false;
    if (searcher->unpacked && searcher->unpacked_fragment == fragment) {
        *ret_fragment = searcher->unpacked;
        return SLUICE_OK;
    }
    PF_TRY(st_table_reader_fragment(searcher->reader, fragment, ret_fragment, err));
    if (st_unpacked_is_over_budget())
        PF_TRY(st_fragment_is_compressed(*ret_fragment, &compressed, err));
    if (!compressed)
        return SLUICE_OK;
    st_fragment_close(searcher->unpacked);
    searcher->unpacked = NULL;
    PF_TRY(st_fragment_open_like(st_graph_volume(searcher->snapshot->graph), searcher->type->table,
                                 &searcher->list->fragments[fragment].fragment, NULL, ST_FETCH_ON_DEMAND,
                                 &searcher->unpacked, err));
    searcher->unpacked_fragment = fragment;
    *ret_fragment = searcher->unpacked;
    return SLUICE_OK;
}

sluice_status st_searcher_read(st_searcher *searcher, uint32_t fragment, uint64_t position, uint32_t property,
                               st_stored *ret_stored, sluice_error *err)
{
    st_fragment *opened = NULL;
    uint32_t batch = 0;
    uint64_t row = 0;
    PF_ASSERT(position < searcher->list->fragments[fragment].fragment.rows);
    PF_TRY(open_fragment(searcher, fragment, &opened, err));
    st_fragment_locate(opened, position, &batch, &row);
    if (opened == searcher->unpacked && batch != searcher->unpacked_batch) {
        st_fragment_drop_unpacked(opened);
        searcher->unpacked_batch = batch;
    }
    bool is_sparse = false;
    PF_TRY(st_reader_cell(searcher->reader, (st_row_at){opened, batch, .row = row},
                          property + (searcher->type->edge ? 2 : 0), &ret_stored->column, &is_sparse, err));
    ret_stored->first = position - row;
    ret_stored->end = is_sparse ? position + 1 : ret_stored->first + st_fragment_batch_rows(opened, batch);
    return SLUICE_OK;
}

sluice_status st_searcher_close(st_searcher *searcher, st_index_file *file, sluice_status status)
{
    searcher->damaged = status != SLUICE_OK && st_index_is_damaged(file);
    st_index_close(file);
    return status;
}

void st_searcher_free(st_searcher *searcher)
{
    st_row_set_free(searcher->places);
    st_row_set_free(searcher->outside);
    st_row_set_free(searcher->loose);
    pf_buffer_free(&searcher->value);
    st_fragment_close(searcher->unpacked);
    free(searcher->bits.items);
}

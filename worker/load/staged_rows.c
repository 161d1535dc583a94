/* See staged_rows.h. */
#include "worker/load/staged_rows.h"

#include "platform/join.h"
#include "store/arrow/bits.h"
#include "store/schema/row_properties.h"
#include "worker/ingest/rows.h"
#include "worker/load/plain.h"

static uint32_t count_columns(const st_type_def *type)
{
    return (type->edge ? 2 : 0) + type->property_count;
}

sluice_status wk_staged_rows_add(wk_staged_rows *rows, const wk_staged *chunk, const char *absent, sluice_error *err)
{
    wk_staged_chunk added = {.staged = chunk};

    PF_ASSERT(!rows->type->edge || rows->reads_all);
    (void)PF_JOIN(added.absent_name, sizeof added.absent_name, absent ? absent : "");
    return PF_ARRAY_PUSH(&rows->chunks, err, added);
}

static void close_chunk(wk_staged_chunk *chunk)
{
    for (uint32_t i = 0; chunk->batches && i < st_fragment_batches(chunk->fragment); i++)
        free(chunk->batches[i].columns);
    free(chunk->batches);
    free(chunk->batch_at);
    free(chunk->gives);
    st_fragment_close(chunk->fragment);
    pf_unmap(&chunk->absent);
    chunk->fragment = NULL;
    chunk->batches = NULL;
    chunk->batch_at = NULL;
    chunk->gives = NULL;
}

static sluice_status open_fragment(const wk_staged_rows *rows, wk_staged_chunk *chunk, sluice_error *err)
{
    const st_fragment_info *info = &chunk->staged->add.fragment;
    bool compressed = false;

    PF_TRY(wk_fragment_open(rows->spool, rows->type->table, info, &chunk->fragment, err));
    PF_TRY(st_fragment_is_compressed(chunk->fragment, &compressed, err));
    if (!compressed)
        return SLUICE_OK;
    st_fragment_close(chunk->fragment);
    chunk->fragment = NULL;
    return wk_plain_open_whole(rows->spool, rows->type, info, &chunk->fragment, err);
}

static sluice_status read_absent(const wk_staged_rows *rows, wk_staged_chunk *chunk, sluice_error *err)
{
    const uint32_t count = count_columns(rows->type);
    const size_t stride = wk_rows_absent_stride(count);
    uint8_t lacked = 0;

    if (chunk->absent_name[0]) {
        PF_TRY(wk_spool_map(rows->spool, chunk->absent_name, &chunk->absent, err));
        if (chunk->absent.length != stride * chunk->staged->add.fragment.rows)
            return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
        const bool is_uniform =
            memcmp(chunk->absent.data, chunk->absent.data + stride, chunk->absent.length - stride) == 0;
        chunk->stride = is_uniform ? 0 : stride;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (i % 8 == 0 && chunk->absent.data && !rows->clears_absent) {
            lacked = UINT8_MAX;
            for (size_t at = i / 8; at < (chunk->stride ? chunk->absent.length : stride); at += stride)
                lacked &= chunk->absent.data[at];
        }
        chunk->gives[i] = rows->reads_all || (!st_bit(&lacked, i % 8) && !st_type_key_has(rows->type, i));
    }
    return SLUICE_OK;
}

/* A member of `_extra` also empties the column that has its name. */
static sluice_status note_members(st_properties *view, const wk_staged_batch *batch, bool *gives, sluice_error *err)
{
    const int holder = st_properties_holder(view).column;
    const uint64_t rows = batch->end - batch->first;

    if (holder < 0 || batch->columns[holder].nulls == rows)
        return SLUICE_OK;
    gives[holder] = true;
    for (uint64_t row = 0; row < rows; row++) {
        PF_TRY(st_properties_read(view, batch->columns, row, err));
        for (const st_node *member = view->extra.first; member; member = member->next) {
            const int column = st_properties_member(view, member).column;
            if (column >= 0 && !st_type_key_has(view->type, (uint32_t)column))
                gives[column] = true;
        }
    }
    return SLUICE_OK;
}

static sluice_status read_batch(const st_type_def *type, wk_staged_chunk *chunk, uint32_t number, sluice_error *err)
{
    st_properties layout = st_properties_of(type);
    wk_staged_batch *batch = &chunk->batches[number];

    batch->first = number > 0 ? batch[-1].end : 0;
    batch->end = batch->first + st_fragment_batch_rows(chunk->fragment, number);
    for (uint64_t step = (batch->first + WK_STAGED_STEP - 1) / WK_STAGED_STEP; step * WK_STAGED_STEP < batch->end;)
        chunk->batch_at[step++] = number;
    PF_TRY(PF_NEW(batch->columns, count_columns(type), err));
    for (uint32_t i = 0; i < count_columns(type); i++)
        if (chunk->gives[i] || st_properties_needs(&layout, i))
            PF_TRY(st_fragment_column(chunk->fragment, number, i, &batch->columns[i], err));
    const sluice_status status = note_members(&layout, batch, chunk->gives, err);
    st_properties_free(&layout);
    return status;
}

static sluice_status open_chunk(const wk_staged_rows *rows, wk_staged_chunk *chunk, sluice_error *err)
{
    PF_ASSERT(chunk->staged->table == rows->type->table);
    PF_TRY(open_fragment(rows, chunk, err));
    PF_TRY(PF_NEW(chunk->gives, count_columns(rows->type), err));
    PF_TRY(PF_NEW(chunk->batches, st_fragment_batches(chunk->fragment), err));
    PF_TRY(PF_NEW(chunk->batch_at, chunk->staged->add.fragment.rows / WK_STAGED_STEP + 1, err));
    PF_TRY(read_absent(rows, chunk, err));
    for (uint32_t batch = 0; batch < st_fragment_batches(chunk->fragment); batch++)
        PF_TRY(read_batch(rows->type, chunk, batch, err));
    return SLUICE_OK;
}

sluice_status wk_staged_rows_open(wk_staged_rows *rows, uint32_t chunk, sluice_error *err)
{
    PF_ASSERT(chunk < rows->chunks.count);
    wk_staged_chunk *opened = &rows->chunks.items[chunk];
    const sluice_status status = opened->fragment ? SLUICE_OK : open_chunk(rows, opened, err);

    if (status != SLUICE_OK)
        close_chunk(opened);
    return status;
}

void wk_staged_rows_release(wk_staged_rows *rows)
{
    for (size_t i = 0; i < rows->chunks.count; i++)
        close_chunk(&rows->chunks.items[i]);
}

void wk_staged_rows_free(wk_staged_rows *rows)
{
    wk_staged_rows_release(rows);
    PF_ARRAY_FREE(&rows->chunks);
}

#include "worker/load/texts.h"

#include "platform/check.h"

typedef struct text_batch {
    uint64_t first, end; /* positions */
    const int32_t *offsets;
    const uint8_t *data;
} text_batch;

/* CORRUPT behind the last one. */
static sluice_status add_batch(wk_texts *texts, sluice_error *err)
{
    wk_key key;

    PF_TRY(wk_side_key(texts->side, texts->plan, texts->fragment, texts->rows, &key, err));
    const st_column *column = key.columns[0];
    if (key.count != 1 || !column->offsets || key.row >= column->length)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment lacks the value of a string key");
    text_batch batch = {texts->rows, texts->rows + column->length - key.row, column->offsets + key.row, column->data};
    PF_TRY(pf_buffer_append(&texts->batches, &batch, sizeof batch, err));
    texts->rows = batch.end;
    return SLUICE_OK;
}

/* Halves without a branch on the data: none could be foreseen. */
static const text_batch *find_batch(const wk_texts *texts, uint64_t position)
{
    const text_batch *batch = (const text_batch *)(const void *)texts->batches.data;

    for (size_t count = texts->batches.length / sizeof *batch; count > 1; count -= count / 2)
        batch += (batch[count / 2].first <= position) * (count / 2);
    return batch;
}

sluice_status wk_texts_get(wk_texts *texts, uint32_t fragment, const st_run_entry *entries, uint32_t count,
                           wk_span *ret_spans, sluice_error *err)
{
    const int32_t *offsets[WK_TEXTS_AT_ONCE];

    PF_ASSERT(count <= WK_TEXTS_AT_ONCE);
    if (fragment != texts->fragment)
        texts->rows = texts->batches.length = 0;
    texts->fragment = fragment;
    for (uint32_t i = 0; i < count; i++) {
        while (entries[i].position >= texts->rows)
            PF_TRY(add_batch(texts, err));
        const text_batch *batch = find_batch(texts, entries[i].position);
        offsets[i] = batch->offsets + (entries[i].position - batch->first);
        ret_spans[i].bytes = batch->data ? batch->data : (const uint8_t *)"";
        __builtin_prefetch(offsets[i]);
    }
    for (uint32_t i = 0; i < count; i++) {
        ret_spans[i].bytes += offsets[i][0];
        ret_spans[i].length = (uint32_t)(offsets[i][1] - offsets[i][0]);
        __builtin_prefetch(ret_spans[i].bytes);
    }
    return SLUICE_OK;
}

#include "worker/load/texts.h"

#include "platform/check.h"
#include "store/fragment/key_set.h"

typedef struct text_batch {
    uint64_t first; /* position */
    size_t members; /* index of its first one */
} text_batch;

void wk_texts_free(wk_texts *texts)
{
    pf_buffer_free(&texts->batches);
    pf_buffer_free(&texts->members);
    pf_buffer_free(&texts->encoded);
}

/* CORRUPT behind the last one. */
static sluice_status add_batch(wk_texts *texts, sluice_error *err)
{
    wk_key key;

    PF_TRY(wk_side_batch_keys(texts->side, texts->plan, texts->fragment, texts->rows, &key, err));
    if (key.row != 0 || key.columns[0]->length == 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment lacks the value of a key");
    text_batch batch = {texts->rows, texts->members.length / sizeof(st_column)};
    PF_TRY(pf_buffer_append(&texts->members, key.storage, key.count * sizeof(st_column), err));
    PF_TRY(pf_buffer_append(&texts->batches, &batch, sizeof batch, err));
    texts->width = key.count;
    texts->rows += key.columns[0]->length;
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

typedef struct key_row {
    const st_column *members;
    uint64_t row;
} key_row;

/* Inlined, because GCC drops a call that only prefetches. */
__attribute__((always_inline)) static inline void prefetch_member(const key_row *keys, uint32_t count, uint32_t member)
{
    const st_column *first = &keys[0].members[member]; /* all batches of a fragment have one type */
    size_t width = st_type_width(first->type);

    if (!first->offsets) {
        for (uint32_t i = 0; i < count; i++)
            __builtin_prefetch((const uint8_t *)keys[i].members[member].values + keys[i].row * width);
        return;
    }
    for (uint32_t i = 0; i < count; i++)
        __builtin_prefetch(keys[i].members[member].offsets + keys[i].row);
}

static inline wk_span text_at(const key_row *key, uint32_t member)
{
    const st_column *column = &key->members[member];
    const int32_t *offsets = column->offsets + key->row;
    wk_span text = {column->data ? column->data + offsets[0] : (const uint8_t *)"",
                    (uint32_t)(offsets[1] - offsets[0])};

    __builtin_prefetch(text.bytes);
    __builtin_prefetch(text.bytes + text.length);
    return text;
}

static sluice_status encode(wk_texts *texts, const key_row *keys, uint32_t count, wk_span *ret_spans, sluice_error *err)
{
    const st_column *members[ST_KEY_LEAVES_MAX];

    PF_TRY(pf_buffer_reserve(&texts->encoded, (size_t)WK_TEXTS_AT_ONCE * ST_KEY_BYTES_MAX, err));
    uint8_t *to = texts->encoded.data;
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t m = 0; m < texts->width; m++)
            members[m] = &keys[i].members[m];
        size_t length = st_key_bytes(members, texts->width, keys[i].row, to, ST_KEY_BYTES_MAX);
        if (length > ST_KEY_BYTES_MAX)
            return pf_fail(err, SLUICE_CORRUPT, "a fragment has a key beyond the length limit");
        ret_spans[i] = (wk_span){to, (uint32_t)length};
        to += length;
    }
    return SLUICE_OK;
}

sluice_status wk_texts_get(wk_texts *texts, uint32_t fragment, const st_run_entry *entries, uint32_t count,
                           wk_span *ret_spans, sluice_error *err)
{
    key_row keys[WK_TEXTS_AT_ONCE];

    PF_ASSERT(count > 0 && count <= WK_TEXTS_AT_ONCE);
    if (fragment != texts->fragment)
        texts->rows = texts->batches.length = texts->members.length = 0;
    texts->fragment = fragment;
    for (uint32_t i = 0; i < count; i++)
        while (entries[i].position >= texts->rows)
            PF_TRY(add_batch(texts, err));
    const st_column *members = (const st_column *)(const void *)texts->members.data;
    for (uint32_t i = 0; i < count; i++) {
        const text_batch *batch = find_batch(texts, entries[i].position);
        keys[i] = (key_row){members + batch->members, entries[i].position - batch->first};
    }
    for (uint32_t m = 0; m < texts->width; m++)
        prefetch_member(keys, count, m);
    for (uint32_t m = 0; m < texts->width; m++)
        for (uint32_t i = 0; members[m].offsets && i < count; i++)
            ret_spans[i] = text_at(&keys[i], m);
    return texts->width == 1 && members->offsets ? SLUICE_OK : encode(texts, keys, count, ret_spans, err);
}

/*
 * Numbered byte strings (binder.h). Claims and verdicts are of fixed size, so they name labels, keys and messages by number.
 */
#include "ops/input/bind/binder.h"

st_datum bind_texts_get(const bind_texts *texts, uint32_t number)
{
    if (number == 0)
        return (st_datum){0};
    PF_ALWAYS(number <= texts->ends.count);
    const size_t start = number > 1 ? texts->ends.items[number - 2] : 0;
    return (st_datum){texts->bytes.data ? texts->bytes.data + start : (const void *)"",
                      texts->ends.items[number - 1] - start};
}

/* If the text is absent, *ret_hash is free for it. */
static uint32_t probe_text(const bind_texts *texts, st_datum text, uint64_t *ret_hash)
{
    *ret_hash = pf_xxh64_of(text.bytes, text.length);
    for (size_t known; (known = pf_number_map_find(&texts->numbers, *ret_hash)) != PF_NO_POSITION; ++*ret_hash)
        if (st_canonical_equal(bind_texts_get(texts, (uint32_t)known), text))
            return (uint32_t)known;
    return 0;
}

uint32_t bind_texts_find(const bind_texts *texts, st_datum text)
{
    return probe_text(texts, text, &(uint64_t){0});
}

sluice_status bind_texts_add(bind_texts *texts, st_datum text, uint32_t *ret_number, sluice_error *err)
{
    uint64_t hash = 0;

    *ret_number = text.bytes ? probe_text(texts, text, &hash) : 0;
    if (!text.bytes || *ret_number)
        return SLUICE_OK;
    if (texts->ends.count == UINT32_MAX - 1)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a load by label has too many different labels or keys");
    PF_TRY(pf_buffer_append(&texts->bytes, text.bytes, text.length, err));
    PF_TRY(PF_ARRAY_PUSH(&texts->ends, err, texts->bytes.length));
    *ret_number = (uint32_t)texts->ends.count;
    return pf_number_map_add(&texts->numbers, hash, *ret_number, err);
}

sluice_status bind_texts_put(const bind_texts *texts, pf_buffer *result, sluice_error *err)
{
    PF_TRY(co_put(result, texts->bytes.data, texts->bytes.length, err));
    return co_put(result, texts->ends.items, texts->ends.count * sizeof *texts->ends.items, err);
}

sluice_status bind_texts_take(co_result *result, bind_texts *texts, sluice_error *err)
{
    const co_result bytes = co_take(result), ends = co_take(result);

    PF_TRY(pf_buffer_append(&texts->bytes, bytes.data, bytes.length, err));
    return PF_ARRAY_EXTEND(&texts->ends, (const size_t *)(const void *)ends.data, ends.length / sizeof(size_t), err);
}

void bind_texts_free(bind_texts *texts)
{
    pf_buffer_free(&texts->bytes);
    free(texts->ends.items);
    pf_number_map_free(&texts->numbers);
    *texts = (bind_texts){0};
}

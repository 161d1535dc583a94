#include "worker/load/absent.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/arrow/codec.h"
#include "store/value/scalar.h"
#include "worker/ingest/rows.h"
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define READ_BYTES ((size_t)1 << 20)

sluice_status wk_absent_columns(const wk_spool *spool, const char *name, uint32_t columns, uint64_t first, uint64_t end,
                                bool any, uint8_t ret_bits[WK_ABSENT_BYTES], sluice_error *err)
{
    const size_t stride = wk_rows_absent_stride(columns);
    pf_buffer bytes = {0};
    sluice_status status = SLUICE_OK;

    PF_ASSERT(stride <= WK_ABSENT_BYTES);
    memset(ret_bits, any ? 0 : 0xff, stride);
    for (uint64_t row = first, count; stride > 0 && row < end && status == SLUICE_OK; row += count) {
        count = end - row < READ_BYTES / stride ? end - row : READ_BYTES / stride;
        status = wk_spool_get_range(spool, name, row * stride, count * stride, &bytes, err);
        for (size_t at = 0; status == SLUICE_OK && at < count * stride; at += stride)
            for (size_t i = 0; i < stride; i++)
                ret_bits[i] = any ? ret_bits[i] | bytes.data[at + i] : ret_bits[i] & bytes.data[at + i];
    }
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status encode(const pf_buffer *plain, pf_buffer *text, sluice_error *err)
{
    const size_t room = ZSTD_compressBound(plain->length);
    char *packed = malloc(room);
    const size_t length = packed ? ZSTD_compress(packed, room, plain->data, plain->length, 1) : 0;
    sluice_status status =
        !packed || ZSTD_isError(length) ? pf_fail_memory(err) : pf_buffer_reserve(text, (length + 2) / 3 * 4 + 1, err);

    if (status == SLUICE_OK)
        text->length += st_format_base64(packed, length, (char *)text->data + text->length);
    free(packed);
    return status;
}

sluice_status wk_absent_read(const wk_spool *spool, const char *name, pf_buffer *bits, sluice_error *err)
{
    return wk_spool_get(spool, name, bits, &(bool){0}, err);
}

sluice_status wk_absent_export(const wk_spool *spool, const char *name, pf_buffer *text, uint64_t *ret_size,
                               sluice_error *err)
{
    pf_buffer plain = {0};
    bool found = false;
    sluice_status status = wk_spool_get(spool, name, &plain, &found, err);

    *ret_size = plain.length;
    if (status == SLUICE_OK && plain.length > 0)
        status = encode(&plain, text, err);
    pf_buffer_free(&plain);
    return status;
}

sluice_status wk_absent_import(const wk_spool *spool, const char *name, const char *text, uint64_t size,
                               sluice_error *err)
{
    uint8_t *plain = NULL;
    size_t length = 0;
    st_codec codec = {0};

    PF_TRY(PF_NEW(plain, size + strlen(text) + 1, err));
    uint8_t *packed = plain + size;
    sluice_status status = st_parse_base64(text, strlen(text), packed, &length) == ST_PARSE_OK
                               ? st_codec_unpack(&codec, ST_ARROW_ZSTD, packed, length, plain, size, err)
                               : pf_fail(err, SLUICE_CORRUPT, "a list of absent values is not base64");
    if (status == SLUICE_OK)
        status = wk_spool_put(spool, name, plain, size, NULL, err);
    st_codec_free(&codec);
    free(plain);
    return status;
}

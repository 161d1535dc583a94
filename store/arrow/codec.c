#include "store/arrow/codec.h"

#include "platform/digest.h"
#include "platform/process/span.h"
#include "platform/test_switch.h"
#include <lz4frame.h>
#include <stdatomic.h>
#include <zstd.h>

/* A context is larger than most buffers, so the process keeps one, and not each open file. A thread takes it out while it
 * uses it. */
static _Atomic(ZSTD_DCtx *) spare_zstd;

void st_codec_free(st_codec *codec)
{
    ZSTD_freeDCtx(codec->zstd);
    (void)LZ4F_freeDecompressionContext(codec->lz4);
    *codec = (st_codec){0};
}

static sluice_status damaged(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a buffer does not decompress");
}

static sluice_status unpack_zstd(const void *bytes, size_t length, void *to, size_t size, sluice_error *err)
{
    ZSTD_DCtx *zstd = atomic_exchange(&spare_zstd, NULL);
    if (!zstd && !(zstd = ZSTD_createDCtx()))
        return pf_fail_memory(err);
    if (size >= (size_t)pf_test_switch("SLUICE_TEST_TRACE_ZSTD", INT64_MAX))
        pf_span_end(0, "unpack", "zstd", (uint32_t)pf_xxh64_of(bytes, length));
    size_t got = ZSTD_decompressDCtx(zstd, to, size, bytes, length);
    ZSTD_freeDCtx(atomic_exchange(&spare_zstd, zstd));
    return ZSTD_isError(got) || got != size ? damaged(err) : SLUICE_OK;
}

/* One frame, to its end, and nothing behind it. */
static sluice_status unpack_lz4(st_codec *codec, const uint8_t *bytes, size_t length, uint8_t *to, size_t size,
                                sluice_error *err)
{
    size_t in = 0, out = 0, hint = 1;

    if (!codec->lz4 && LZ4F_isError(LZ4F_createDecompressionContext(&codec->lz4, LZ4F_VERSION)))
        return pf_fail_memory(err);
    LZ4F_resetDecompressionContext(codec->lz4);
    while (hint != 0) {
        size_t taken = length - in, given = size - out;
        hint = LZ4F_decompress(codec->lz4, to + out, &given, bytes + in, &taken, NULL);
        if (LZ4F_isError(hint) || (hint != 0 && taken == 0 && given == 0))
            return damaged(err);
        in += taken;
        out += given;
    }
    return in == length && out == size ? SLUICE_OK : damaged(err);
}

sluice_status st_codec_unpack(st_codec *codec, st_arrow_codec kind, const void *bytes, size_t length, void *to,
                              size_t size, sluice_error *err)
{
    return kind == ST_ARROW_LZ4 ? unpack_lz4(codec, bytes, length, to, size, err)
                                : unpack_zstd(bytes, length, to, size, err);
}

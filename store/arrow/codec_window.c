#include "store/arrow/codec_window.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/arrow/codec.h"
#include <lz4frame.h>
#include <zstd.h>
#include <zstd_errors.h>

#define STEP ((size_t)128 << 10) /* bytes that are read, or skipped, at a time */

struct st_codec_window {
    const st_arrow_source *source;
    uint64_t offset, end; /* of the compressed bytes that are not read yet */
    uint64_t size;
    st_codec codec;   /* with one decompressor */
    bool frame_ended; /* at the last step */
    uint64_t start;   /* of `plain` in the buffer */
    pf_buffer plain;
    size_t in_at, in_length;
    uint8_t in[STEP];
};

sluice_status st_codec_window_open(const st_arrow_source *source, uint64_t offset, uint64_t length, st_arrow_codec kind,
                                   uint64_t size, st_codec_window **ret_window, sluice_error *err)
{
    st_codec_window *w = NULL;

    PF_TRY(PF_NEW(w, 1, err));
    w->source = source;
    w->offset = offset;
    w->end = offset + length;
    w->size = size;
    if (kind == ST_ARROW_LZ4 ? LZ4F_isError(LZ4F_createDecompressionContext(&w->codec.lz4, LZ4F_VERSION))
                             : !(w->codec.zstd = ZSTD_createDCtx())) {
        st_codec_window_close(w);
        return pf_fail_memory(err);
    }
    if (w->codec.zstd) /* any frame that st_codec_unpack accepts */
        (void)ZSTD_DCtx_setParameter(w->codec.zstd, ZSTD_d_windowLogMax,
                                     ZSTD_dParam_getBounds(ZSTD_d_windowLogMax).upperBound);
    *ret_window = w;
    return SLUICE_OK;
}

void st_codec_window_close(st_codec_window *window)
{
    if (!window)
        return;
    st_codec_free(&window->codec);
    pf_buffer_free(&window->plain);
    free(window);
}

bool st_codec_window_has_passed(const st_codec_window *window, uint64_t from)
{
    return from < window->start;
}

static sluice_status damaged(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a buffer does not decompress");
}

/* Appends at most `room` bytes, which are reserved. A step that makes no progress means truncated or excess data. */
static sluice_status step(st_codec_window *w, size_t room, sluice_error *err)
{
    if (w->in_at == w->in_length && w->offset < w->end) {
        w->in_at = 0;
        w->in_length = w->end - w->offset < STEP ? (size_t)(w->end - w->offset) : STEP;
        PF_TRY(w->source->read(w->source->context, w->offset, w->in, w->in_length, err));
        w->offset += w->in_length;
    }
    ZSTD_inBuffer in = {w->in + w->in_at, w->in_length - w->in_at, 0};
    ZSTD_outBuffer out = {w->plain.data + w->plain.length, room, 0};
    size_t hint;
    if (w->codec.zstd) {
        hint = ZSTD_decompressStream(w->codec.zstd, &out, &in);
        if (ZSTD_isError(hint))
            return ZSTD_getErrorCode(hint) == ZSTD_error_memory_allocation ? pf_fail_memory(err) : damaged(err);
    } else {
        in.pos = in.size;
        out.pos = out.size;
        if (w->frame_ended || /* LZ4 data have one frame */
            LZ4F_isError(hint = LZ4F_decompress(w->codec.lz4, out.dst, &out.pos, in.src, &in.pos, NULL)))
            return damaged(err);
    }
    w->frame_ended = hint == 0;
    w->in_at += in.pos;
    w->plain.length += out.pos;
    return in.pos > 0 || out.pos > 0 ? SLUICE_OK : damaged(err);
}

static sluice_status extend(st_codec_window *w, uint64_t end, sluice_error *err)
{
    const size_t length = (size_t)(end - w->start);

    PF_TRY(pf_buffer_reserve(&w->plain, length - w->plain.length, err));
    while (w->plain.length < length)
        PF_TRY(step(w, length - w->plain.length, err));
    while (end == w->size && !(w->frame_ended && w->in_at == w->in_length && w->offset == w->end))
        PF_TRY(step(w, 0, err));
    return SLUICE_OK;
}

sluice_status st_codec_window_read(st_codec_window *w, uint64_t from, uint64_t length, const uint8_t **ret_bytes,
                                   sluice_error *err)
{
    const uint64_t end = w->size - (from + length) < STEP ? w->size : from + length;

    PF_ASSERT(from >= w->start && length > 0 && from + length <= w->size);
    while (w->start + w->plain.length < from) {
        w->start += w->plain.length;
        w->plain.length = 0;
        PF_TRY(extend(w, from - w->start < STEP ? from : w->start + STEP, err));
    }
    if (w->start + w->plain.length < end) {
        const size_t passed = (size_t)(from - w->start);
        if (passed > 0 && passed >= w->plain.length - passed) { /* so no byte is moved more than once on average */
            memmove(w->plain.data, w->plain.data + passed, w->plain.length -= passed);
            w->start = from;
        }
        PF_TRY(extend(w, end, err));
    }
    *ret_bytes = w->plain.data + (from - w->start);
    return SLUICE_OK;
}

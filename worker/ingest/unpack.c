#include "worker/ingest/unpack.h"

#include "platform/process/memory.h"
#include "platform/reason.h"
#include <stdlib.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#define IN_ROOM    ((size_t)1 << 18)
#define OUT_ROOM   ((size_t)1 << 20)
#define GZIP_ONLY  (16 + MAX_WBITS) /* inflateInit2's word for: gzip, and nothing else */
#define ZSTD_MAGIC 4u               /* bytes by which a frame is known */

typedef struct gzip {
    z_stream stream; /* total_in counts from the beginning of the member */
    gz_header header;
    bool started; /* inflateEnd is due */
    bool padded;  /* zeros followed the last member, as on a tape; nothing else may follow them */
} gzip;

typedef struct zstd {
    ZSTD_DStream *stream;
    ZSTD_inBuffer in;
    uint64_t taken; /* bytes of the frame at hand */
} zstd;

typedef struct unpacking {
    wk_packing packing;
    const wk_flow *flow;
    uint8_t *in, *out;
    size_t made;      /* bytes in `out` */
    uint64_t members; /* members or frames that came to their end */
    bool pending;     /* there may be more to give without more to take */
    bool exhausted;   /* there is nothing more to take */
    gzip gzip;
    zstd zstd;
} unpacking;

/* ---- errors ---- */

static sluice_status fail_damaged(const unpacking *u, const char *kind, const char *why, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "a compressed input is damaged", "%s: damaged %s stream: %s",
                          u->flow->name, kind, why);
    pf_hint(err, "download or create the file again; nothing was loaded");
    return SLUICE_INPUT_SYNTAX;
}

static sluice_status fail_cut(const unpacking *u, const char *kind, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "a compressed input is truncated", "%s: truncated %s stream",
                          u->flow->name, kind);
    pf_hint(err, "download or create the file again; nothing was loaded");
    return SLUICE_INPUT_SYNTAX;
}

static sluice_status fail_junk(const unpacking *u, const char *kind, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_INPUT_SYNTAX, "a compressed input has trailing data",
                          "%s: trailing data after the %s stream", u->flow->name, kind);
    pf_hint(err, "the trailing data may be a damaged part of the input; nothing was loaded");
    return SLUICE_INPUT_SYNTAX;
}

static sluice_status fail_not_packed(const unpacking *u, const char *kind, sluice_error *err)
{
    (void)pf_fail_private(err, SLUICE_UNSUPPORTED_FORMAT, "an input's compression does not match its name",
                          "%s: not a %s file, despite its name", u->flow->name, kind);
    pf_hint(err, "remove .gz or .zst from the name of an uncompressed file");
    return SLUICE_UNSUPPORTED_FORMAT;
}

/* ---- gzip ---- */

/* Every member is asked for its header, because that alone tells "no gzip at all" from "damaged". */
static bool begin_member(gzip *g)
{
    g->header = (gz_header){0};
    return inflateReset(&g->stream) == Z_OK && inflateGetHeader(&g->stream, &g->header) == Z_OK;
}

static sluice_status end_gzip(const unpacking *u, const gzip *g, sluice_error *err)
{
    if (g->stream.total_in == 0 && u->members > 0)
        return SLUICE_OK;
    if (u->members > 0 && g->header.done != 1)
        return fail_junk(u, "gzip", err);
    return fail_cut(u, "gzip", err);
}

static sluice_status fail_inflate(const unpacking *u, const gzip *g, int code, sluice_error *err)
{
    if (code == Z_MEM_ERROR)
        return pf_fail_memory(err);
    if (g->header.done == -1)
        return u->members > 0 ? fail_junk(u, "gzip", err) : fail_not_packed(u, "gzip", err);
    return fail_damaged(u, "gzip", g->stream.msg ? g->stream.msg : "invalid data", err);
}

static sluice_status inflate_piece(unpacking *u, gzip *g, sluice_error *err)
{
    if (g->padded || (u->members > 0 && g->stream.total_in == 0 && *g->stream.next_in == 0)) {
        g->padded = true;
        for (; g->stream.avail_in > 0; g->stream.avail_in--)
            if (*g->stream.next_in++ != 0)
                return fail_junk(u, "gzip", err);
        return SLUICE_OK;
    }
    g->stream.next_out = u->out;
    g->stream.avail_out = (uInt)OUT_ROOM;
    int code = inflate(&g->stream, Z_NO_FLUSH);

    if (code != Z_OK && code != Z_STREAM_END && !(code == Z_BUF_ERROR && u->pending))
        return fail_inflate(u, g, code, err);
    u->made = OUT_ROOM - g->stream.avail_out;
    u->pending = code == Z_OK && g->stream.avail_out == 0;
    if (code == Z_STREAM_END) {
        u->members++;
        if (!begin_member(g))
            return pf_fail(err, SLUICE_INTERNAL, "zlib cannot start the next member");
    }
    return SLUICE_OK;
}

static sluice_status open_gzip(gzip *g, sluice_error *err)
{
    if (inflateInit2(&g->stream, GZIP_ONLY) != Z_OK)
        return pf_fail_memory(err);
    g->started = true;
    return begin_member(g) ? SLUICE_OK : pf_fail(err, SLUICE_INTERNAL, "cannot initialize zlib");
}

static sluice_status fill_from_gzip(unpacking *u, gzip *g, sluice_error *err)
{
    while (u->made == 0) {
        if (g->stream.avail_in == 0 && !u->pending) {
            size_t got = 0;
            PF_TRY(u->flow->take(u->flow->context, u->in, IN_ROOM, &got, err));
            u->exhausted = got == 0;
            if (u->exhausted)
                return end_gzip(u, g, err);
            g->stream.next_in = u->in;
            g->stream.avail_in = (uInt)got;
        }
        PF_TRY(inflate_piece(u, g, err));
    }
    return SLUICE_OK;
}

/* ---- zstd ---- */

/* A window takes half of this process's memory at most. */
static int window_log(void)
{
    uint64_t most = pf_memory_part(2, UINT64_C(1) << 20, UINT64_C(1) << WK_UNPACK_WINDOW_LOG);
    return 63 - __builtin_clzll(most);
}

static sluice_status fail_zstd(const unpacking *u, size_t code, sluice_error *err)
{
    switch ((int)ZSTD_getErrorCode(code)) {
    case ZSTD_error_memory_allocation:
        return pf_fail_memory(err);
    case ZSTD_error_prefix_unknown:
        return u->members > 0 ? fail_junk(u, "zstd", err) : fail_not_packed(u, "zstd", err);
    case ZSTD_error_frameParameter_windowTooLarge:
        (void)pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "a compressed input needs more memory than is allowed",
                              "%s: unpacking it needs a window of more than %u MiB", u->flow->name,
                              1u << (window_log() - 20));
        pf_hint(err, window_log() < WK_UNPACK_WINDOW_LOG ? "increase --memory, or unpack it first: zstd -d --long=31"
                                                         : "unpack it first: zstd -d --long=31");
        if (window_log() < WK_UNPACK_WINDOW_LOG)
            pf_set_reason(err, PF_REASON_MEMORY_LIMIT);
        return SLUICE_RESOURCE_LIMIT;
    case ZSTD_error_dictionary_wrong:
        return pf_fail_private(err, SLUICE_UNSUPPORTED_FORMAT, "a compressed input needs a dictionary",
                               "%s: unpacking it needs a dictionary", u->flow->name);
    default:
        return fail_damaged(u, "zstd", ZSTD_getErrorName(code), err);
    }
}

static sluice_status end_zstd(const unpacking *u, const zstd *z, sluice_error *err)
{
    if (z->taken == 0 && u->members > 0)
        return SLUICE_OK;
    if (u->members > 0 && z->taken < ZSTD_MAGIC)
        return fail_junk(u, "zstd", err);
    return fail_cut(u, "zstd", err);
}

static sluice_status decompress_piece(unpacking *u, zstd *z, sluice_error *err)
{
    ZSTD_outBuffer out = {.dst = u->out, .size = OUT_ROOM};
    size_t before = z->in.pos;
    size_t hint = ZSTD_decompressStream(z->stream, &out, &z->in);

    if (ZSTD_isError(hint))
        return fail_zstd(u, hint, err);
    u->made = out.pos;
    z->taken += z->in.pos - before;
    u->pending = hint != 0 && out.pos == out.size;
    if (hint == 0) {
        u->members++;
        z->taken = 0;
    }
    return SLUICE_OK;
}

static sluice_status open_zstd(zstd *z, sluice_error *err)
{
    z->stream = ZSTD_createDStream();
    if (z->stream == NULL)
        return pf_fail_memory(err);
    if (ZSTD_isError(ZSTD_DCtx_setParameter(z->stream, ZSTD_d_windowLogMax, window_log())))
        return pf_fail(err, SLUICE_INTERNAL, "cannot set the zstd window limit");
    return SLUICE_OK;
}

static sluice_status fill_from_zstd(unpacking *u, zstd *z, sluice_error *err)
{
    while (u->made == 0) {
        if (z->in.pos == z->in.size && !u->pending) {
            size_t got = 0;
            PF_TRY(u->flow->take(u->flow->context, u->in, IN_ROOM, &got, err));
            u->exhausted = got == 0;
            if (u->exhausted)
                return end_zstd(u, z, err);
            z->in = (ZSTD_inBuffer){.src = u->in, .size = got};
        }
        PF_TRY(decompress_piece(u, z, err));
    }
    return SLUICE_OK;
}

/* ---- any packing ---- */

/* `u` is zeroed. close_unpacking follows, also on failure. */
static sluice_status open_unpacking(unpacking *u, wk_packing packing, const wk_flow *flow, sluice_error *err)
{
    u->packing = packing;
    u->flow = flow;
    u->in = malloc(IN_ROOM);
    u->out = malloc(OUT_ROOM);
    if (u->in == NULL || u->out == NULL)
        return pf_fail_memory(err);
    if (packing == WK_PACKING_GZIP)
        return open_gzip(&u->gzip, err);
    return packing == WK_PACKING_ZSTD ? open_zstd(&u->zstd, err) : SLUICE_OK;
}

static void close_unpacking(unpacking *u)
{
    if (u->gzip.started)
        (void)inflateEnd(&u->gzip.stream);
    (void)ZSTD_freeDStream(u->zstd.stream);
    free(u->in);
    free(u->out);
}

/* Replaces the bytes in `out` with the next ones. There are none only at the end of an intact input. */
static sluice_status fill(unpacking *u, sluice_error *err)
{
    u->made = 0;
    if (u->packing == WK_PACKING_GZIP)
        return fill_from_gzip(u, &u->gzip, err);
    if (u->packing == WK_PACKING_ZSTD)
        return fill_from_zstd(u, &u->zstd, err);
    return u->flow->take(u->flow->context, u->out, OUT_ROOM, &u->made, err);
}

static sluice_status give_all(unpacking *u, sluice_error *err)
{
    for (;;) {
        PF_TRY(fill(u, err));
        if (u->made == 0)
            return SLUICE_OK;
        PF_TRY(u->flow->give(u->flow->context, u->out, u->made, err));
    }
}

sluice_status wk_unpack(wk_packing packing, const wk_flow *flow, sluice_error *err)
{
    unpacking u = {0};
    sluice_status status = open_unpacking(&u, packing, flow, err);

    if (status == SLUICE_OK)
        status = give_all(&u, err);
    close_unpacking(&u);
    return status;
}

/* ---- comparing ---- */

static bool is_line_end(uint8_t byte)
{
    return byte == '\n' || byte == '\r';
}

static sluice_status compare_all(unpacking *copy, unpacking *original, wk_likeness *ret_likeness, sluice_error *err)
{
    size_t in_copy = 0, in_original = 0; /* bytes of `out` that were compared */
    uint8_t last = '\n';

    for (;;) {
        if (in_copy == copy->made) {
            const sluice_status status = fill(copy, err);
            if (status != SLUICE_OK && copy->exhausted) {
                pf_error_clear(err);
                *ret_likeness = WK_PARTIAL;
                return SLUICE_OK;
            }
            PF_TRY(status);
            in_copy = 0;
        }
        if (in_original == original->made) {
            PF_TRY(fill(original, err));
            in_original = 0;
        }
        const size_t left = copy->made - in_copy, right = original->made - in_original;
        const size_t length = left < right ? left : right;
        if (left == 0 && right == 0)
            *ret_likeness = WK_SAME;
        else if (left == 0 && (is_line_end(last) || is_line_end(original->out[in_original])))
            *ret_likeness = WK_PARTIAL;
        if (length == 0 || memcmp(copy->out + in_copy, original->out + in_original, length) != 0)
            return SLUICE_OK;
        in_copy += length;
        in_original += length;
        last = copy->out[in_copy - 1];
    }
}

sluice_status wk_unpack_compare(const wk_packing packings[2], const wk_flow flows[2], wk_likeness *ret_likeness,
                                sluice_error *err)
{
    unpacking sides[2] = {0};
    sluice_status status;

    *ret_likeness = WK_DIFFERENT;
    for (int i = 0; i < 2; i++)
        PF_GOTO(status, done, open_unpacking(&sides[i], packings[i], &flows[i], err));
    status = compare_all(&sides[0], &sides[1], ret_likeness, err);
done:
    close_unpacking(&sides[0]);
    close_unpacking(&sides[1]);
    return status;
}

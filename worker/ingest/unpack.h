/*
 * Decompresses an input as a stream: gzip (RFC 1952, any number of members), zstd (any number of frames), or
 * uncompressed bytes. It makes one pass, in memory that does not depend on the input.
 *
 * An input is accepted completely or not at all. It fails, whatever it has already produced, if it is truncated, has a
 * wrong checksum or length, or has other data after its last member.
 */
#ifndef WORKER_INGEST_UNPACK_H
#define WORKER_INGEST_UNPACK_H

#include "worker/ingest/dialect.h"
#include <stddef.h>

/* The window that a zstd frame may ask for, as a power of two: 128 MiB, as the zstd program has it. */
#define WK_UNPACK_WINDOW_LOG 27

typedef struct wk_flow {
    void *context;
    const char *name; /* of the input, for texts on the terminal */
    /* Up to `length` packed bytes, at least one; none only at the end. */
    sluice_status (*take)(void *context, void *bytes, size_t length, size_t *ret_got, sluice_error *err);
    /* The next unpacked bytes, at least one. */
    sluice_status (*give)(void *context, const void *bytes, size_t length, sluice_error *err);
    /* For wk_tidy: */
    const char *path; /* by which a flag names the input; NULL: `name` */
    bool is_sample;   /* a later pass reads all of the text, and refuses it if it would be garbled */
} wk_flow;

/* INPUT_SYNTAX: damaged. UNSUPPORTED_FORMAT: it does not even begin as such a file, or needs a dictionary.
 * RESOURCE_LIMIT: a larger window. */
sluice_status wk_unpack(wk_packing packing, const wk_flow *flow, sluice_error *err);

typedef enum wk_likeness { /* of the unpacked bytes of one input to those of another */
                           WK_DIFFERENT,
                           WK_PARTIAL, /* they are its first bytes, up to the end of a line or to where the input is truncated */
                           WK_SAME
} wk_likeness;

/* Compares the first input with the second. Stops at the first difference, and never calls `give`. Fails like wk_unpack,
 * except for the truncation of the first. */
sluice_status wk_unpack_compare(const wk_packing packings[2], const wk_flow flows[2], wk_likeness *ret_likeness,
                                sluice_error *err);

#endif

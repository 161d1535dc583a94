/*
 * A *source* is the decompressed bytes of one input, which any worker of the job can read at any offset. A plain file
 * is read directly. Compressed or piped input is first spooled into the attempt.
 *
 * Reads copy into the caller's buffer and never use a mapping, so that an input that shrinks causes an error and not a
 * signal.
 */
#ifndef WORKER_INGEST_SOURCE_H
#define WORKER_INGEST_SOURCE_H

#include "platform/fail.h"
#include <stddef.h>
#include <stdint.h>

typedef struct wk_source {
    void *context;
    uint64_t size;
    /* Up to `length` bytes at `offset`; *ret_got is less only at the end. */
    sluice_status (*read)(void *context, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                          sluice_error *err);
    const char *path; /* of the user's file, if these are exactly its bytes; else NULL */
    int descriptor;   /* of a copy of that file, which cannot be opened by its path; else 0 */
} wk_source;

/* Reads exactly `length` bytes; an input that ends before is INPUT_CHANGED (its size was known). */
sluice_status wk_source_read(const wk_source *source, uint64_t offset, void *bytes, size_t length, sluice_error *err);
/* A source over bytes in memory (which must outlive it): columns given on the command line, tests. */
typedef struct wk_memory_source {
    const void *bytes;
    size_t length;
} wk_memory_source;
wk_source wk_source_of_memory(wk_memory_source *memory);

/* Where the UTF-8 text begins: after its byte order mark, if it has one. */
sluice_status wk_source_skip_mark(const wk_source *source, uint64_t *ret_offset, sluice_error *err);

#endif

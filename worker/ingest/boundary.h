/*
 * The boundary pass finds where records begin, in all chunks of a file in parallel.
 *
 * A chunk is wk_chunk_size() bytes of the decompressed input. The lexer's state at its start is unknown until all
 * earlier chunks have been read. So each chunk is scanned for every possible start state at once, with one *lane* for
 * each. Lanes that reach the same state merge, and after a few bytes there are seldom more than two: inside and outside
 * quotes. A serial pass then follows the true lane of each chunk, and gives it its first record, record number and
 * line.
 *
 * A record belongs to the chunk that has its first byte. Whether a CR at the start of a line begins a record depends on
 * the next byte, so the end of a chunk is given the file's next byte. The result does not depend on how a chunk is
 * split into pieces for wk_boundary_feed.
 */
#ifndef WORKER_INGEST_BOUNDARY_H
#define WORKER_INGEST_BOUNDARY_H

#include "platform/buffer.h"
#include "platform/digest.h"
#include "platform/fail.h"
#include "worker/ingest/lexer.h"

#define WK_CHUNK       (UINT64_C(16) << 20) /* the largest chunk */
#define WK_CHUNK_LEAST (UINT64_C(4) << 20)
/* A chunk of inputs of so many bytes together: an eighth of them, rounded up in steps of WK_CHUNK_LEAST, so that a
 * small load, too, has tasks for several workers, and a large one few fragments. Not what the machine has decides it:
 * the bytes that are stored must not depend on that. In builds with failpoints SLUICE_TEST_CHUNK=BYTES is the chunk of
 * all inputs. */
uint64_t wk_chunk_size(uint64_t total);
/* The request's digest is made from one of each so many bytes, whatever the chunk. */
#define WK_DIGESTED      WK_CHUNK_LEAST
#define WK_CHUNK_DIGESTS ((unsigned)(WK_CHUNK / WK_DIGESTED))
#define WK_NOWHERE       UINT64_MAX
#define WK_AT_END        (-1) /* instead of a next byte: the file ends here */

/* What a chunk looks like when it is entered in one state. Offsets count from the chunk's first byte. */
typedef struct wk_lane {
    wk_lex_state exit;
    uint64_t records;   /* that begin in the chunk */
    uint64_t first;     /* where the first of them begins; WK_NOWHERE */
    uint64_t last_open; /* the last quote that opened a field; WK_NOWHERE */
} wk_lane;

typedef struct wk_boundaries {
    uint64_t bytes;
    uint64_t lines;                      /* LF bytes */
    pf_xxh128 digests[WK_CHUNK_DIGESTS]; /* of each WK_DIGESTED of its bytes; for the request digest */
    unsigned digest_count;
    wk_lane lanes[WK_LEX_STATES];
} wk_boundaries;

typedef struct wk_boundary_scan {
    const wk_lexer *lexer;
    uint64_t offset;
    uint64_t lines;
    uint8_t leader[WK_LEX_STATES]; /* whose steps a lane takes; itself until it has met another */
    wk_lane lanes[WK_LEX_STATES];
} wk_boundary_scan;

/* Begins at `offset` of the chunk (behind a byte-order mark; else 0). */
void wk_boundary_begin(wk_boundary_scan *scan, const wk_lexer *lexer, uint64_t offset);
/* The next bytes of the chunk; WK_LEX_SLACK bytes behind them must be readable. */
void wk_boundary_feed(wk_boundary_scan *scan, const uint8_t *bytes, size_t length);
/* `next`: the byte behind the chunk, or WK_AT_END. Fills all but the digests. */
void wk_boundary_end(wk_boundary_scan *scan, int next, wk_boundaries *ret_boundaries);
/* A whole chunk in pieces of `piece` bytes, with its digests. `offset` as above. */
void wk_boundary_chunk(const wk_lexer *lexer, const uint8_t *bytes, size_t length, size_t offset, size_t piece,
                       int next, wk_boundaries *ret_boundaries);

void wk_boundaries_digest(wk_boundaries *boundaries, const uint8_t *bytes, size_t length);

/* A chunk in its true lane. */
typedef struct wk_chunk {
    uint64_t first;        /* offset in the file of its first record; WK_NOWHERE */
    uint64_t records;      /* that begin in it */
    uint64_t first_record; /* number of the first of them; the file's first record is 0 (also when it is a header) */
    uint64_t first_line;   /* line of the chunk's first byte; the file's first line is 1 */
} wk_chunk;

typedef struct wk_shape { /* of a whole file */
    uint64_t records, lines;
    bool unclosed;       /* the last record holds a quote that is never closed, */
    uint64_t open_quote; /* at this offset of the file */
} wk_shape;

/* Follows the true lanes. ret_chunks: room for `count`. */
void wk_boundaries_join(const wk_boundaries *boundaries, uint32_t count, wk_chunk *ret_chunks, wk_shape *ret_shape);

#endif

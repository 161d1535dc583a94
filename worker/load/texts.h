/*
 * Fetches the keys of many rows at once: a single string as it is, and any other key as its canonical bytes. Runs list
 * their entries in hash order, so each row costs two cache misses, for its offset and its bytes. Fetching a batch lets
 * those misses overlap.
 */
#ifndef WORKER_LOAD_TEXTS_H
#define WORKER_LOAD_TEXTS_H

#include "worker/load/side.h"

#define WK_TEXTS_AT_ONCE 64u

typedef struct wk_span {
    const uint8_t *bytes;
    uint32_t length;
} wk_span;

typedef struct wk_texts {
    wk_side *side; /* nobody else reads its keys meanwhile */
    const wk_run_plan *plan;
    /* Zeroed at first: */
    uint32_t fragment;
    pf_buffer batches; /* of that fragment, as far as they were needed */
    pf_buffer members; /* the columns of the key, for each batch */
    pf_buffer encoded;
    uint32_t width; /* members of the key */
    uint64_t rows;  /* in them */
} wk_texts;

void wk_texts_free(wk_texts *texts);
/* Of at most WK_TEXTS_AT_ONCE entries of a fragment; valid until the next call. */
sluice_status wk_texts_get(wk_texts *texts, uint32_t fragment, const st_run_entry *entries, uint32_t count,
                           wk_span *ret_spans, sluice_error *err);

#endif

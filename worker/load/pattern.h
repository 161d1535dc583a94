/*
 * Compares rows without a key by the properties that one of them gives. A *pattern* is a list of names of properties. Two rows
 * agree under it if their hashes are equal, wherever their values lie: in columns or in `_extra`.
 */
#ifndef WORKER_LOAD_PATTERN_H
#define WORKER_LOAD_PATTERN_H

#include "worker/load/given.h"

typedef struct wk_pattern { /* zeroed: empty */
    pf_buffer names;        /* each with its zero */
    pf_buffer bytes;
} wk_pattern;

/* The properties that a staged row gives, without a generated key. */
sluice_status wk_pattern_take(wk_pattern *pattern, const st_properties *row, const uint8_t *absent, sluice_error *err);
/* Of a row's endpoints, and of its values under the pattern. */
sluice_status wk_pattern_hash(wk_pattern *pattern, const st_properties *row, uint64_t *ret_hash, sluice_error *err);
void wk_pattern_free(wk_pattern *pattern);

#endif

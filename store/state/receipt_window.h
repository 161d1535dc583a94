/*
 * The receipt window. On a busy branch the newest receipt table spans about a second, but every operation id committed in
 * the last hour must be found. Its commit is sought in the tables of earlier segments and, where gc has removed these, in
 * the lineage.
 *
 * A UUIDv7 says how far back its commit can be, so a fresh one needs no search. For other ids a handle reads the window
 * once and keeps their hashes, so that only a real retry searches again. Nothing is written.
 */
#ifndef STORE_STATE_RECEIPT_WINDOW_H
#define STORE_STATE_RECEIPT_WINDOW_H

#include "store/state/manifest.h"

#define ST_RECEIPT_WINDOW_US INT64_C(3600000000)

/* The ids without a time of one log's window, up to generation `through`. A hash set with false positives only. */
typedef struct st_untimed_ids {
    uint64_t through;
    uint64_t *slots;
    size_t capacity, count;
} st_untimed_ids;
void st_untimed_ids_free(st_untimed_ids *ids); /* leaves it empty */

/* Seeks an operation among the window's commits up to generation `until`, which the active segment continues or follows.
 * *ret_generation is 0 if it is not there. */
sluice_status st_receipt_window_find(st_log *log, st_untimed_ids *ids, uint64_t until, const pf_id *operation,
                                     uint64_t *ret_generation, sluice_error *err);

/* Iterates over a generation's operation ids without decoding its manifest. Begin with *offset 0. */
bool st_manifest_next_operation(const st_record *record, size_t *offset, pf_id *ret_operation);

#endif

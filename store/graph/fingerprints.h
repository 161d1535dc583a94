/*
 * Fingerprints of the records that gc has dropped, by which a backup tells a copy that lags from the copy of a fork.
 *
 * They are part of the opening record with which control/ was last restarted, so each copy of a graph has them too.
 *
 * A control record's fingerprint is the start of its digest. Commits are too many for that, so a branch has one
 * fingerprint for each writer, with the last dropped generation that it wrote (store/state/writers.h).
 *
 * Invariants:
 *   1. A fingerprint is durable before its record is dropped, and describes only acknowledged records.
 *   2. Each list is bounded, and loses its oldest entries first. A missing entry proves nothing.
 */
#ifndef STORE_GRAPH_FINGERPRINTS_H
#define STORE_GRAPH_FINGERPRINTS_H

#include "store/graph/graph.h"

#define ST_DIGEST_PRINT_BYTES 4u
#define ST_DIGEST_PRINTS_MAX  65536u
#define ST_WRITER_PRINT_BYTES 16u
#define ST_WRITER_PRINTS_MAX  16384u

typedef struct st_fingerprints { /* both as they are stored, oldest first */
    pf_buffer digests;           /* of the generations just before the first one of control/ */
    pf_buffer writers;
} st_fingerprints;
void st_fingerprints_free(st_fingerprints *prints);

/* As of the known tail of control/. The caller frees them, also after an error. */
sluice_status st_fingerprints_read(st_graph *graph, st_fingerprints *ret_prints, sluice_error *err);
/* The same, for a restart at that tail. `writers` has further entries, or is NULL. */
sluice_status st_fingerprints_extend(st_graph *graph, const pf_buffer *writers, st_fingerprints *ret_prints,
                                     sluice_error *err);
sluice_status st_fingerprints_add_writer(pf_buffer *writers, uint64_t writer, uint64_t generation, sluice_error *err);
/* Has the writer written this generation or a later one? */
bool st_fingerprints_have_writer(const st_fingerprints *prints, uint64_t writer, uint64_t generation);
/* Compares the tail of a copy's control log with the record that the graph has dropped there. */
sluice_status st_fingerprints_match_control(st_graph *graph, const st_log_cut *tail, bool *ret_known, bool *ret_same,
                                            sluice_error *err);

#endif

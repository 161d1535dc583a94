/*
 * Serializes the plan of a prepared write, which is its read set and its delta. If the writer dies, recovery uses the
 * stored plan to arbitrate and publish the write.
 *
 * An encoded plan has these parts, in order:
 *   - The magic "SLUICPLN".
 *   - The length of the read set and the length of the delta, each a little-endian u64.
 *   - The read set and the delta, as their own encoders write them.
 *   - The delta's attached fragments, if any.
 *
 * The intent's frame holds the plan's SHA-256. It also holds the plan itself, if that fits and has no attached
 * fragments. Otherwise the plan is in a side file in the attempt's directory.
 *
 * The delta's patch of notes (store/state/notes.h) is in a second side file, which holds the patch and its SHA-256.
 */
#ifndef COORD_COMMIT_PLAN_H
#define COORD_COMMIT_PLAN_H

#include "coord/intent/intent.h"
#include "coord/read_set/read_set.h"

sluice_status co_plan_encode(const co_read_set *reads, const st_delta *delta, pf_buffer *buffer, sluice_error *err);
/* Does the plan have attached fragments? It then goes to a side file, because retiring an intent does not erase its
 * frame, so the rows would stay in the slot until it is overwritten or scrubbed (co_slot_scrub). */
bool co_plan_has_rows(const pf_buffer *plan);
/* CORRUPT when the bytes are not exactly a plan. */
sluice_status co_plan_decode(const void *bytes, size_t length, co_read_set *ret_reads, st_delta *ret_delta,
                             sluice_error *err);
/* Writes the side file of an intent, and syncs it and the attempt's directory. */
sluice_status co_plan_write(pf_volume *volume, const co_intent *intent, const pf_buffer *plan, sluice_error *err);
/* Must recovery publish the trailer too? It must if that has a patch of notes, the mark of an undo or revert, or a merge's replacements. */
bool co_plan_keeps_trailer(const st_delta *delta);
/* Writes and syncs the second side file, if the plan keeps its trailer. */
sluice_status co_plan_write_notes(pf_volume *volume, const co_intent *intent, const st_delta *delta, sluice_error *err);
/* Reads an intent's plan from its frame or its side file, and checks the length, digest, commit and delta against the
 * frame. CORRUPT if the plan is missing or does not match. */
sluice_status co_plan_read(pf_volume *volume, const co_intent *intent, co_read_set *ret_reads, st_delta *ret_delta,
                           sluice_error *err);

/* Reads `length` bytes of a plan from a side file. CORRUPT if they are missing or do not have this digest. */
sluice_status co_plan_fetch(pf_volume *volume, const char *path, uint64_t length, const pf_sha256 *digest,
                            pf_buffer *buffer, sluice_error *err);

#endif

/*
 * A claim is a durable, graph-wide lock on work that only one process may do at a time, such as gc
 * (docs/internals/format.md "Claims").
 *
 * GRAPH/claims is a preallocated, zero-filled file of 64 slots of 4 KiB, one for each key. A slot has two sectors of
 * 512 bytes, at 0 and 2048, which are written alternately. Numbers are little-endian, and unused bytes are zero:
 *
 *     0  magic "SLUICCLM"    24  u64 term                          56  key[40], padded with zeros
 *     8  u64 version         32  u64 state: 1 held, 2 released     96  i64 time in microseconds
 *    16  u64 sequence        40  owner token[16]                  504  XXH3-64 of the bytes before
 *
 * Taking a claim:
 *
 *   slot's lock   newest valid sector   meaning                        result
 *   free          none, all zeros       never taken                    term 1
 *   free          released, term t      no owner                       term t + 1
 *   free          held, term t          the owner died                 takes over with term t + 1
 *   free          none, damaged         no owner; the term is lost     the wall clock in microseconds, which
 *                                                                      exceeds any term reached by counting
 *   busy          any                   a live owner, maybe stopped    waits, then LIVE_WRITER_CONTENTION
 *
 * The only proof that the owner is alive is its file lock on the slot's first byte, held on a descriptor of its own.
 * Ages and process ids prove nothing. The sector is for fencing: an owner can lose its lock and keep running, if other
 * code closes the descriptor or the process is restored from an image. So it calls lk_claim_check before each step, and
 * gets FENCED after a takeover. Taking and releasing a claim touch no other file.
 */
#ifndef LOCKS_CLAIM_H
#define LOCKS_CLAIM_H

#include "platform/ids.h"
#include "platform/volume/volume.h"

#define LK_CLAIMS_FILE "claims"
#define LK_CLAIM_SIZE  4096u /* of a slot */

typedef enum lk_claim_key { /* the number of its slot, which is never reused */
                            LK_CLAIM_RETENTION = 0,
                            LK_CLAIM_COUNT
} lk_claim_key;

typedef struct lk_claim lk_claim;

/* LIVE_WRITER_CONTENTION at the deadline. */
sluice_status lk_claim_take(pf_volume *volume, lk_claim_key key, pf_deadline deadline, lk_claim **ret_claim,
                            sluice_error *err);
/* FENCED if another process has taken the claim over. */
sluice_status lk_claim_check(lk_claim *claim, sluice_error *err);
uint64_t lk_claim_term(const lk_claim *claim);
bool lk_claim_was_taken_over(const lk_claim *claim); /* from an owner that died */
/* Accepts NULL. If the release cannot be written, the next owner treats it as a death. */
void lk_claim_release(lk_claim *claim);

#endif

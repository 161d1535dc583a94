/*
 * Decides when a request that moves no bytes counts as stalled, so that it is abandoned and sent again.
 *
 * A store loses a request now and then, and answers the next at once, so the first limit is a few seconds. A store that
 * is merely slow must still work, so the limit grows, up to PF_S3_SILENT_MS:
 *
 *   - with the size of an upload, which the kernel may still be sending;
 *   - with the bytes that a download has received, which a repetition would fetch again;
 *   - by doubling with each failed try of the request. The last permitted try has the greatest limit;
 *   - to twice the longest silence after which the store has lately answered. A stall itself does not raise it,
 *     unless it was of a conditional PUT and the next one is refused. The first then probably succeeded, only slowly.
 *
 * Abandoning a request does not cancel it. It is PF_REPLY_LOST, like one whose connection broke: it may take effect before
 * or after its repetition, so a conditional PUT that is then refused has the outcome PF_OBJECT_UNKNOWN (objects.h).
 */
#ifndef PLATFORM_S3_S3_STALL_H
#define PLATFORM_S3_S3_STALL_H

#include "platform/clock.h"
#include "platform/s3/objects.h"

#define PF_S3_STALL_SECONDS 3 /* the default of the first limit */
#define PF_S3_SILENT_MS     60000

typedef struct pf_s3_stalls {
    int64_t first_ms;
    int64_t slowest_ms; /* the longest silence before an answer, until `forget_at` */
    pf_deadline forget_at;
    int64_t abandoned_ms; /* the limit of the last conditional PUT, if that stalled */
} pf_s3_stalls;

int64_t pf_s3_stall_limit_ms(const pf_s3_stalls *stalls, uint64_t upload_bytes, unsigned failures);
int64_t pf_s3_stall_extend_ms(int64_t limit_ms, uint64_t received_bytes);
void pf_s3_stall_note_answer(pf_s3_stalls *stalls, int64_t silence_ms);

/* For a caller with a time limit of its own, in which a repetition would have no time left, and for one that overwrites
 * objects without a condition. The handle is of S3. */
void pf_s3_wait_out_stalls(pf_objects *objects);

#endif

/*
 * Decides when a request that moves no bytes counts as stalled, so that it is abandoned and sent again.
 *
 * A store loses a request now and then, and answers the next at once, so the first limit is a few seconds. A store that
 * is merely slow must still work, so the limit grows, up to PF_S3_SILENT_MS:
 *
 *   - with the size of an upload, which the kernel may still be sending;
 *   - by doubling with each failed try of the request. The last permitted try has the greatest limit;
 *   - to twice the longest silence after which the store has lately answered. A stall itself does not raise it.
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
} pf_s3_stalls;

int64_t pf_s3_stall_limit_ms(const pf_s3_stalls *stalls, uint64_t upload_bytes, unsigned failures);
void pf_s3_stall_note_answer(pf_s3_stalls *stalls, int64_t silence_ms);

/* For a caller with a time limit of its own, in which a repetition would have no time left. The handle is of S3. */
void pf_s3_wait_out_stalls(pf_objects *objects);

#endif

/* See platform/s3/s3_stall.h. */
#include "platform/s3/s3_stall.h"
#include "platform/check.h"
#include "platform/s3/s3_impl.h"

#define BYTES_PER_MS 256
#define MEMORY_MS    (2 * (int64_t)PF_S3_SILENT_MS) /* outlasts the next request, however slow */

static int64_t recall_slowest(const pf_s3_stalls *stalls)
{
    return pf_deadline_passed(stalls->forget_at) ? 0 : stalls->slowest_ms;
}

int64_t pf_s3_stall_limit_ms(const pf_s3_stalls *stalls, uint64_t upload_bytes, unsigned failures)
{
    PF_ASSERT(stalls->first_ms > 0 && stalls->first_ms <= PF_S3_SILENT_MS);
    const int64_t usual_ms = 2 * recall_slowest(stalls);
    int64_t limit_ms = stalls->first_ms + (int64_t)(upload_bytes / BYTES_PER_MS);
    if (limit_ms < usual_ms)
        limit_ms = usual_ms;
    for (unsigned i = 0; i < failures && limit_ms < PF_S3_SILENT_MS; i++)
        limit_ms *= 2;
    return limit_ms < PF_S3_SILENT_MS ? limit_ms : PF_S3_SILENT_MS;
}

int64_t pf_s3_stall_extend_ms(int64_t limit_ms, uint64_t received_bytes)
{
    limit_ms += (int64_t)(received_bytes / BYTES_PER_MS);
    return limit_ms < PF_S3_SILENT_MS ? limit_ms : PF_S3_SILENT_MS;
}

void pf_s3_stall_note_answer(pf_s3_stalls *stalls, int64_t silence_ms)
{
    if (silence_ms < recall_slowest(stalls))
        return;
    stalls->slowest_ms = silence_ms;
    stalls->forget_at = pf_deadline_in_ms(MEMORY_MS);
}

void pf_s3_wait_out_stalls(pf_objects *objects)
{
    PF_ASSERT(pf_objects_is_s3(objects));
    ((pf_s3 *)objects)->stalls.first_ms = PF_S3_SILENT_MS;
}

/*
 * See coord/backup/slice.h.
 *
 * Each slice marks again, which is its longest step without a deletion. It may delete for as long as that step took, so
 * that a long history does not multiply the total work.
 */
#include "coord/backup/slice.h"
#include "platform/check.h"

#define SLICE_NS      INT64_C(250000000)
#define MIN_DELETIONS 32u

typedef struct slice {
    int64_t began_ns, last_deletion_ns, longest_step_ns;
    uint64_t deletions;
    bool is_over;
} slice;

static sluice_status count_deletion(void *context, const char *path, uint64_t bytes, sluice_error *err)
{
    slice *own = context;
    const int64_t now_ns = pf_monotonic_ns();
    (void)path, (void)bytes;
    if (now_ns - own->last_deletion_ns > own->longest_step_ns)
        own->longest_step_ns = now_ns - own->last_deletion_ns;
    own->last_deletion_ns = now_ns;
    const int64_t deleting_ns = now_ns - own->began_ns - own->longest_step_ns;
    own->is_over = ++own->deletions >= MIN_DELETIONS && deleting_ns >= SLICE_NS && deleting_ns >= own->longest_step_ns;
    return own->is_over ? pf_fail(err, SLUICE_CANCELLED, "the collection pauses for a round") : SLUICE_OK;
}

sluice_status co_collect_slice(st_graph *graph, co_gc_options options, co_gc_report *ret_report, bool *ret_finished,
                               sluice_error *err)
{
    const int64_t now_ns = pf_monotonic_ns();
    slice own = {.began_ns = now_ns, .last_deletion_ns = now_ns};
    PF_ASSERT(options.files_only && !options.dry_run && !options.each);
    options.each = count_deletion;
    options.context = &own;
    const sluice_status status = co_gc_with(graph, &options, ret_report, err);
    *ret_finished = status == SLUICE_OK;
    if (status != SLUICE_CANCELLED || !own.is_over)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

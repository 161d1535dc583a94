/*
 * The pool (coord/pool/pool.h) on a system without fork. The calling process is the only worker, and its share of
 * memory is not enforced.
 */
#include "coord/pool/pool.h"
#include "platform/process/interruption.h"
#include "platform/process/memory.h"
#include <stdlib.h>
#include <string.h>

#define PROGRESS_NS INT64_C(200000000)

typedef struct observer {
    const co_pool_options *options;
    int64_t began_ns, reported_ns;
} observer;

static void report(void *context, const wk_progress *progress)
{
    observer *self = context;
    const int64_t now = pf_monotonic_ns();
    if (!self->options->progress || now - self->reported_ns < PROGRESS_NS)
        return;
    self->reported_ns = now;
    self->options->progress(self->options->progress_context, progress, (now - self->began_ns) / 1000000);
}

static bool is_cancelled(void *context)
{
    (void)context;
    return pf_is_interrupted();
}

sluice_status co_pool_run(const wk_job *job, const co_pool_options *options, void *result, sluice_error *err)
{
    const int64_t now = pf_monotonic_ns();
    wk_job observed = *job;
    observed.observer = &(observer){options, now, now};
    observed.progress = report;
    observed.cancelled = is_cancelled;
    const uint64_t before = pf_memory_advise(options->share ? options->share : PF_MEMORY_UNBOUND);
    const sluice_status status = wk_run_inline(&observed, result, err);
    (void)pf_memory_advise(before);
    if (options->interrupted)
        *options->interrupted = pf_is_interrupted();
    return status;
}

sluice_status co_pool_workers(unsigned asked, unsigned *ret_workers, bool *ret_asked, sluice_error *err)
{
    const char *text = getenv("SLUICE_WORKERS");
    *ret_workers = 1;
    *ret_asked = false;
    if (asked == 1 || (asked == 0 && (!text || !*text || strcmp(text, "1") == 0)))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "worker processes are available only on Linux");
    pf_hint(err, "%s; several processes can write at once, or share a distributed load",
            asked ? "omit --workers" : "unset SLUICE_WORKERS");
    return SLUICE_USAGE;
}

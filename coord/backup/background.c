/* See coord/backup/background.h. */
#include "coord/backup/background.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/withhold.h"
#include "platform/volume/preflight.h"

void co_background_detach(int channel)
{
    pf_close_other_descriptors(&channel, channel >= 0);
    pf_forbid_core();
    pf_failpoints_pool((int)pf_parent_pid());
    /* A probe's child would share this process's locks, and keep them for a moment after this process is killed. */
    pf_preflight_without_children();
}

sluice_status co_background_start(co_background *background, co_background_work work, sluice_error *err)
{
    bool in_child = false;
    PF_ALWAYS(!background->is_running && !background->results.address);
    PF_TRY(pf_shared_memory_make(work.result_bytes, &background->results, err));
    sluice_status status = pf_fork(&background->child, &in_child, err);
    if (in_child) {
        work.enter(work.context);
        co_background_detach(-1);
        work.run(work.context, background->results.address);
        pf_leave(0);
    }
    background->is_running = status == SLUICE_OK;
    if (status == SLUICE_OK) /* else a tenant's runner could read or forge the results */
        status = pf_shared_memory_withhold(&background->results, err);
    if (status != SLUICE_OK)
        co_background_end(background);
    return status;
}

bool co_background_await(co_background *background, pf_deadline deadline)
{
    bool exited = false;
    if (!background->is_running || pf_child_wait(&background->child, deadline, &exited, &(int){0}, NULL) != SLUICE_OK)
        return false;
    background->is_running = !exited;
    return exited;
}

void co_background_end(co_background *background)
{
    if (background->is_running) {
        pf_child_kill(&background->child);
        (void)co_background_await(background, PF_FOREVER); /* it cannot survive */
    }
    pf_shared_memory_free(&background->results);
    *background = (co_background){0};
}

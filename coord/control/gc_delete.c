/* Removing one file, for all steps of gc (coord/control/gc_job.h). */
#include "coord/control/gc_job.h"

sluice_status gc_delete(gc_job *gc, const char *path, sluice_error *err)
{
    pf_stat stat = {0};
    (void)pf_stat_path(gc->volume, path, &stat, NULL);
    if (!gc->options->dry_run) {
        PF_TRY(lk_claim_check(gc->claim, err));
        PF_TRY(pf_remove(gc->volume, path, err));
    }
    gc->report.files++;
    gc->report.bytes += stat.size;
    return gc->options->each ? gc->options->each(gc->options->context, path, stat.size, err) : SLUICE_OK;
}

/* Removing files, for all steps of gc (coord/gc/gc_job.h). */
#include "coord/gc/gc_job.h"
#include "platform/check.h"
#include "platform/join.h"
#include "platform/volume/discarded.h"

sluice_status gc_delete(gc_job *gc, const char *path, sluice_error *err)
{
    pf_stat stat = {0};
    (void)pf_stat_path(gc->volume, path, &stat, NULL);
    if (!gc->options->dry_run) {
        PF_ALWAYS(gc->claim && st_graph_access(gc->graph) == PF_WRITE);
        PF_TRY(lk_claim_check(gc->claim, err));
        PF_TRY(pf_remove(gc->volume, path, err));
    }
    gc->report.files++;
    gc->report.bytes += stat.size;
    return gc->options->each ? gc->options->each(gc->options->context, path, stat.size, err) : SLUICE_OK;
}

/* It is not reported: that happened when it was removed. */
static sluice_status on_discarded(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    gc_job *gc = context;
    char path[320];
    if (kind != PF_KIND_FILE || !PF_JOIN(path, sizeof path, GC_TRASH "/", name) || !pf_is_discarded(path))
        return SLUICE_OK;
    sluice_status status = pf_remove_if_there(gc->volume, path, err);
    if (status != SLUICE_LIVE_WRITER_CONTENTION)
        return status;
    pf_error_clear(err);
    gc->report.in_use++;
    return SLUICE_OK;
}

static sluice_status delete_discarded(gc_job *gc, sluice_error *err)
{
    gc->report.in_use = 0;
    return gc->options->dry_run ? SLUICE_OK : pf_list(gc->volume, GC_TRASH, on_discarded, gc, err);
}

sluice_status gc_discarded(gc_job *gc, sluice_error *err)
{
    PF_TRY(delete_discarded(gc, err));
    if (gc->report.in_use == 0)
        return SLUICE_OK;
    st_graph_forget(gc->graph, ST_KEPT_READERS); /* the mappings may be this handle's own */
    st_graph_forget(gc->graph, ST_KEPT_INDEXES);
    return delete_discarded(gc, err);
}

/*
 * A handle's workspace (workspace.h).
 */
#include "store/state/workspace.h"
#include "platform/check.h"
#include "store/state/page.h"
#include <stdlib.h>

#define MANIFEST_BYTES 8192u /* more than most have */

void st_workspace_free(st_workspace *space)
{
    pf_buffer_free(&space->manifest);
    pf_buffer_free(&space->attachments);
    st_attachments_free(&space->listed);
    pf_buffer_free(&space->changed);
    pf_buffer_free(&space->texts);
    pf_buffer_free(&space->scratch);
}

static void release(void *data)
{
    st_workspace_free(data);
    free(data);
}

st_workspace *st_workspace_of(st_graph *graph)
{
    return st_graph_keep(graph, ST_KEPT_WORKSPACE, sizeof(st_workspace), release);
}

sluice_status st_workspace_prepare(st_graph *graph, st_log *log, const st_delta *delta, sluice_error *err)
{
    st_workspace *space = st_workspace_of(graph);
    size_t attached = delta->rendering.length + ST_STATE_PAGE_MAX;

    if (!space)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < delta->edit_count; i++)
        for (uint32_t k = 0; k < delta->edits[i].edit.add_count; k++)
            if (delta->edits[i].edit.adds[k].fragment.attached)
                attached += (size_t)delta->edits[i].edit.adds[k].fragment.bytes;
    PF_TRY(pf_buffer_reserve(&space->manifest, MANIFEST_BYTES, err));
    PF_TRY(pf_buffer_reserve(&space->attachments, attached, err));
    PF_TRY(pf_buffer_reserve(&space->scratch, attached, err));
    return st_log_reserve(log, MANIFEST_BYTES + attached, err);
}

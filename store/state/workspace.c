/*
 * A handle's workspace (workspace.h).
 */
#include "store/state/workspace.h"
#include "platform/check.h"
#include "store/fragment/attached.h"
#include "store/state/page.h"
#include <stdlib.h>
#include <zstd.h>

#define MANIFEST_BYTES 8192u /* more than most have */

static void forget_encoder(st_kept_encoder *encoder)
{
    st_fragment_abandon(encoder->writer);
    *encoder = (st_kept_encoder){0};
}

void st_workspace_free(st_workspace *space)
{
    pf_buffer_free(&space->manifest);
    pf_buffer_free(&space->attachments);
    st_attachments_free(&space->listed);
    pf_buffer_free(&space->changed);
    pf_buffer_free(&space->texts);
    pf_buffer_free(&space->scratch);
    ZSTD_freeCCtx(space->compressor);
    for (uint32_t i = 0; i < ST_KEPT_ENCODERS; i++)
        forget_encoder(&space->encoders[i]);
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
    size_t attached = delta->rendering.length + delta->trailer.length + ST_STATE_PAGE_MAX;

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

sluice_status st_workspace_encode(st_graph *graph, const pf_sha256 *schema, uint64_t table, const st_column_spec *specs,
                                  const st_column *columns, uint32_t count, st_fragment_info *ret_info,
                                  sluice_error *err)
{
    const st_fragment_info wanted = *ret_info;
    st_workspace *space = st_workspace_of(graph);
    if (!space)
        return pf_fail_memory(err);
    st_kept_encoder *encoder = &space->encoders[(2 * table + wanted.explicit_ids) % ST_KEPT_ENCODERS];
    if (!schema || !encoder->writer || encoder->table != table || !pf_sha256_equal(&encoder->schema, schema)) {
        forget_encoder(encoder);
        *encoder = (st_kept_encoder){.table = table, .schema = schema ? *schema : (pf_sha256){{0}}};
        PF_TRY(st_fragment_create(NULL, table, wanted.name, specs, count, ST_COMPRESSION_UNSET, &encoder->writer, err));
    }
    sluice_status status = st_fragment_encode(encoder->writer, wanted.name, columns, wanted.rows, ret_info, err);
    if (!schema || status != SLUICE_OK || ret_info->bytes > ST_ATTACHED_EDIT_MAX) /* large ones leave large buffers */
        forget_encoder(encoder);
    return status;
}

/* See ops/admin/hosted_gc.h. */
#include "ops/admin/hosted_gc.h"
#include "coord/control/readers.h"
#include "ops/operation.h"

static sluice_status note_reader(void *found, const co_reader *reader, sluice_error *err)
{
    (void)reader, (void)err;
    *(bool *)found = true;
    return SLUICE_OK;
}

sluice_status op_find_reader(const op_call *call, bool *ret_found, sluice_error *err)
{
    *ret_found = false;
    st_graph *graph = NULL;
    PF_TRY(op_graph_open(call->path, PF_READ, &graph, err));
    const sluice_status status = co_readers_list(graph, note_reader, ret_found, err);
    st_graph_close(graph);
    return status;
}

/*
 * upgrade: converts a graph and the logs of all its branches to the newest format version.
 */
#include "coord/commit/upgrade.h"
#include "ops/operation.h"
#include "store/graph/format.h"

static const op_field fields[] = {{0}};

static sluice_status run_upgrade(op_call *call, sluice_error *err)
{
    unsigned before = 0, after = 0;
    bool has_current_logs = false;
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(st_format_read(st_graph_volume(call->graph), &before, err));
    PF_TRY(co_is_upgraded(call->graph, &has_current_logs, err));
    PF_TRY(co_upgrade(call->graph, err));
    PF_TRY(st_format_read(st_graph_volume(call->graph), &after, err));
    st_json *json = op_begin(call);
    op_put_number(json, "from", before);
    op_put_number(json, "to", after);
    op_put_bool(json, "upgraded", before != after || !has_current_logs);
    return op_end(call, err);
}

const op_def op_upgrade_def = {.name = "upgrade", .traits = OP_WRITES, .fields = fields, .run = run_upgrade};

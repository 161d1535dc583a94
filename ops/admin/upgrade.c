/*
 * upgrade: converts a graph to the newest format version.
 */
#include "coord/control/upgrade.h"
#include "ops/operation.h"
#include "store/graph/format.h"
#include "store/state/thin.h"

static const op_field fields[] = {{0}};

static sluice_status run_upgrade(op_call *call, sluice_error *err)
{
    unsigned before = 0, after = 0;
    bool was_permitted = false;
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(st_format_read(st_graph_volume(call->graph), &before, err));
    PF_TRY(st_thin_is_permitted(call->graph, &was_permitted, err));
    PF_TRY(co_upgrade(call->graph, err));
    PF_TRY(st_format_read(st_graph_volume(call->graph), &after, err));
    if (!was_permitted) /* `upgraded` speaks only of the version, which rises when a feature is first used */
        op_note(call, "the graph may now store updates by column, and smaller records of branches and checkpoints; "
                      "Sluice 0.4.0 refuses it once it does");
    st_json *json = op_begin(call);
    op_put_number(json, "from", before);
    op_put_number(json, "to", after);
    op_put_bool(json, "upgraded", before != after);
    return op_end(call, err);
}

const op_def op_upgrade_def = {.name = "upgrade", .traits = OP_WRITES, .fields = fields, .run = run_upgrade};

/* See coord/stages/protect.h. */
#include "coord/stages/protect.h"
#include "platform/check.h"
#include "store/graph/schemas.h"
#include "store/schema/weakening.h"

static bool protecting;

void co_protect_constraints(bool protects)
{
    protecting = protects;
}

sluice_status co_check_protected(const co_write *write, sluice_error *err)
{
    st_schema *newer = NULL;
    if (!protecting || !st_delta_changes_schema(&write->delta))
        return SLUICE_OK;
    PF_ASSERT(!write->request->dry_run); /* which need not store its schema */
    PF_TRY(st_graph_fetch_new_schema(write->graph, &write->delta.new_schema, &newer, err));
    const st_weakening found = st_schema_find_weakening(st_snapshot_view(write->base)->schema, newer);
    st_schema_free(newer);
    if (!found.constraint)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_PERMISSION, "removing or weakening a constraint needs the role admin",
                    "this would remove or weaken %s%s%s%s%s, which needs the role admin", found.constraint,
                    found.type ? " of " : "", found.type ? found.type : "", found.property ? "." : "",
                    found.property ? found.property : "");
    pf_hint(err, "use a token with the role admin, or choose a commit or branch that keeps the constraint");
    return SLUICE_PERMISSION;
}

/* See coord/stages/protect.h. */
#include "coord/stages/protect.h"
#include "platform/check.h"
#include "store/graph/schemas.h"
#include "store/schema/property_rules.h"
#include "store/schema/weakening.h"
#include <string.h>

static bool protecting;

void co_protect_constraints(bool protects)
{
    protecting = protects;
}

/* A merge may bring the rules that main has, so that a branch can catch up with it. */
static sluice_status check_merge_rules(const co_write *write, const st_schema *newer, sluice_error *err)
{
    st_snapshot *main_head = NULL;
    bool allowed = st_property_rules_equal(&st_snapshot_view(write->base)->schema->merge_rules, &newer->merge_rules);
    if (!allowed && strcmp(write->delta.commit.kind, "merge") == 0) {
        PF_TRY(st_snapshot_open(write->graph, ST_MAIN_BRANCH, NULL, &main_head, err));
        allowed = st_property_rules_equal(&st_snapshot_view(main_head)->schema->merge_rules, &newer->merge_rules);
        st_snapshot_close(main_head);
    }
    if (allowed)
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "changing the schema's merge rules needs the role admin");
    pf_hint(err, "use a token with the role admin, or give one merge its rules with --rule");
    return SLUICE_PERMISSION;
}

sluice_status co_check_protected(const co_write *write, sluice_error *err)
{
    st_schema *newer = NULL;
    if (!protecting || !st_delta_changes_schema(&write->delta))
        return SLUICE_OK;
    PF_ASSERT(!write->request->dry_run); /* which need not store its schema */
    PF_TRY(st_graph_fetch_new_schema(write->graph, &write->delta.new_schema, &newer, err));
    const st_weakening found = st_schema_find_weakening(st_snapshot_view(write->base)->schema, newer);
    const sluice_status status = found.constraint ? SLUICE_OK : check_merge_rules(write, newer, err);
    st_schema_free(newer);
    if (!found.constraint)
        return status;
    pf_fail_private(err, SLUICE_PERMISSION, "removing or weakening a constraint needs the role admin",
                    "this would remove or weaken %s%s%s%s%s, which needs the role admin", found.constraint,
                    found.type ? " of " : "", found.type ? found.type : "", found.property ? "." : "",
                    found.property ? found.property : "");
    pf_hint(err, "use a token with the role admin, or choose a commit or branch that keeps the constraint");
    return SLUICE_PERMISSION;
}

/*
 * An import into a graph that exists. It is one load, whose commit also changes the schema (adapters/load/load_evolve.c). So a
 * schema becomes visible only together with its rows, and a wrong guess is never stored.
 */
#include "ops/input/import/again.h"
#include "ops/input/import/survey.h"
#include "ops/input/passes/stored.h"
#include "ops/table.h"
#include "ops/write/import_steps.h"
#include "platform/reason.h"
#include "store/schema/open_hint.h"
#include "store/schema/placement.h"

sluice_status imp_check_opening(const imp_job *job, sluice_error *err)
{
    if (imp_option(job, "shared-types")->given && job->base && job->base->type_count > 0 &&
        !(job->base->open && st_schema_has_shared_nodes(job->base))) {
        pf_fail(err, SLUICE_USAGE, "--shared-types cannot change a graph that already has types");
        pf_hint(err, "import into a new graph, or add \"shared_types\": true to this one's schema with `schema apply`");
        return SLUICE_USAGE;
    }
    if (!imp_option(job, "open")->given || !job->base || job->base->open || job->base->type_count == 0)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "--open cannot open a graph that already has types");
    pf_hint(err, "open it first with " ST_OPEN_COMMAND "`, which checks the stored rows as `schema apply` does");
    return SLUICE_USAGE;
}

static bool may_trim_endpoints(const imp_job *job)
{
    IMP_EACH (const imp_group, group, job->inference->groups) {
        const imp_table *table = group->source->table;
        for (int end = 0; group->edge && end < 2; end++)
            if (group->fields[group->ends[end]].first_padded.shown && table->format == WK_FORMAT_CSV &&
                !table->dialect.trim)
                return true;
    }
    return false;
}

/* The loader's hint does not know the flags of an import. */
static void offer_to_create_nodes(imp_job *job, sluice_error *err)
{
    if (!err || job->call->op != &op_import_def || !job->inference || op_given(job->call, "create-nodes") ||
        !pf_error_is(err, PF_REASON_NO_ENDPOINT))
        return;
    const char *hint = imp_format(job, "--create-nodes makes the missing nodes; otherwise %s",
                                  err->hint[0] ? err->hint : "add them to the input");
    if (may_trim_endpoints(job))
        hint = imp_format(job, "if spaces around the key are the cause, %s; if not, %s", IMP_TRIM_HINT, hint);
    pf_hint(err, "%s", hint);
}

sluice_status imp_load_with_schema(imp_job *job, co_load_result *result, sluice_error *err)
{
    PF_TRY(imp_find_steps(job, err));
    PF_TRY(imp_load_split(job, result, err));
    imp_summarize(job, job->schema->type_count > job->base->type_count ? job->call->path : NULL, job->options.branch,
                  result);
    return SLUICE_OK;
}

sluice_status imp_load_existing_graph(imp_job *job, co_load_result *result, sluice_error *err)
{
    PF_TRY(imp_check_labels(job, err));
    const sluice_status status = imp_load_with_schema(job, result, err);
    if (status == SLUICE_CONSTRAINT_ENDPOINT)
        offer_to_create_nodes(job, err);
    if (status == SLUICE_KEY_CONFLICT && job->options.checks_repeats && err && err->hint[0])
        pf_hint(err, "%s", imp_format(job, "%s; --mode sync makes the types equal to a newer dump", err->hint));
    return status;
}

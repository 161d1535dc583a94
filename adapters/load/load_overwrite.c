/*
 * Loads that replace whole types (--mode overwrite).
 *
 * The new rows are the type's whole list, under new row ids; nothing of the base counts as their neighbour. A node type
 * may lose keys that edges of the base still name: unless the same load replaces those edges too, they would be
 * stranded, which ends the load. What was replaced is read and changed as a whole, so no other commit to these tables
 * fits between base and commit; and since a rule of another table may rest on it (edges on their nodes), the edges'
 * tables are read as far as that somebody else replaces them. A conflict is not planned around: what to do about the
 * other's rows is the user's to say.
 */
#include "adapters/load/load_mode.h"

static sluice_status add_stranded(load_job *job, const st_type_def *edge, st_run_use use, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    const st_type_def *node = &schema->types[use == ST_RUN_FROM ? edge->from : edge->to];
    wk_probe probe;

    if (!load_is_named(job, node))
        return SLUICE_OK;
    PF_TRY(wk_probe_make_stranded(edge, node, use, job->plan.base, &probe, err));
    if (probe.entries == 0)
        return SLUICE_OK;
    return PF_APPEND(job->plan.probes, job->plan.probe_count, err, probe);
}

static sluice_status make_probes(load_job *job, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;

    PF_TRY(load_probes_of(job, &job->catalogue, err));
    for (uint32_t i = 0; i < job->plan.probe_count; i++) {
        wk_probe *probe = &job->plan.probes[i];
        probe->alone = load_is_named(job, probe->type);
        probe->node_alone = probe->node && load_is_named(job, probe->node);
    }
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_type_def *type = &schema->types[i];
        if (!type->edge || load_is_named(job, type))
            continue;
        PF_TRY(add_stranded(job, type, ST_RUN_FROM, err));
        PF_TRY(add_stranded(job, type, ST_RUN_TO, err));
    }
    return SLUICE_OK;
}

static sluice_status declare(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    return load_is_named(job, type) ? load_declare_replace(job, type, write, err) : SLUICE_OK;
}

const load_mode load_overwrite = {.as_staged = true, .once = true, .probes = make_probes, .declare = declare};

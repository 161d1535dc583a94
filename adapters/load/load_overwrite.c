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
#include "adapters/load/load_limit.h"
#include "adapters/load/load_mode.h"

static bool is_replaced(const load_job *job, const st_type_def *type)
{
    return load_is_named(job, type) && !load_only_adds(job, type);
}

static sluice_status add_stranded(load_job *job, const st_type_def *edge, st_run_use use, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;
    const st_type_def *node = &schema->types[use == ST_RUN_FROM ? edge->from : edge->to];
    wk_probe probe;

    if (!is_replaced(job, node))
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
        probe->alone = is_replaced(job, probe->type);
        probe->node_alone = probe->node && is_replaced(job, probe->node);
    }
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_type_def *type = &schema->types[i];
        if (!type->edge || is_replaced(job, type))
            continue;
        PF_TRY(add_stranded(job, type, ST_RUN_FROM, err));
        PF_TRY(add_stranded(job, type, ST_RUN_TO, err));
    }
    return SLUICE_OK;
}

static sluice_status count_loss(const load_job *job, const st_type_def *type, load_loss *ret_loss, sluice_error *err)
{
    *ret_loss = (load_loss){.name = type->name};
    for (uint32_t i = 0; i < job->catalogue.count; i++)
        if (job->catalogue.items[i].table == type->table)
            ret_loss->added += job->catalogue.items[i].add.fragment.rows - load_row_sets_count(job->catalogue.dead, i);
    PF_TRY(st_snapshot_count(job->plan.base, type, &ret_loss->covered, err));
    ret_loss->deleted = ret_loss->covered;
    return SLUICE_OK;
}

static sluice_status check_limit(load_job *job, co_write *write, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    const st_schema *schema = job->payload.schema;
    uint64_t counted = 0;
    load_loss loss;

    (void)write;
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        uint64_t stored = 0;
        if (is_replaced(job, job->files[i].columns.type))
            PF_TRY(st_snapshot_count(job->plan.base, job->files[i].columns.type, &stored, err));
        PF_TRY(load_limit_check_empty(job, i, stored, err));
    }
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (!options->max_deleted.text || !is_replaced(job, type))
            continue;
        PF_TRY(count_loss(job, type, &loss, err));
        PF_TRY(load_limit_check_share(options, loss, err));
        counted += load_limit_counted(options, loss);
    }
    return load_limit_check_count(options, counted, err);
}

static sluice_status declare(load_job *job, const st_type_def *type, co_write *write, sluice_error *err)
{
    if (is_replaced(job, type))
        return load_declare_replace(job, type, write, err);
    return load_only_adds(job, type) ? load_declare_insert(job, type, write, err) : SLUICE_OK;
}

const load_mode load_overwrite = {
    .as_staged = true, .once = true, .probes = make_probes, .after = check_limit, .declare = declare};

/*
 * Warns of values that a merge leaves under the name of a property that one side has dropped or renamed.
 *
 * Schemas merge column by column, so the change misses what the other side has written to other types of the label. A type
 * gets a warning if it has more such values after the merge than on the side that made the change. That side's own values
 * were reported by the schema change, or written after it.
 */
#include "adapters/merge/schema/merge_schema.h"
#include "adapters/schema/schema_members.h"
#include <inttypes.h>

static sluice_status warn_of_type(mrg_job *job, st_snapshot *changer, const st_step *step,
                                  const st_label_change *change, const st_type_def *type, sluice_error *err)
{
    uint64_t merged = 0, known = 0;
    PF_TRY(schema_count_remaining(job->merged, type, change, job->options->watch, &merged, err));
    if (merged == 0)
        return SLUICE_OK;
    const st_type_def *stored = st_schema_find_table(st_snapshot_view(changer)->schema, type->table);
    if (stored)
        PF_TRY(schema_count_remaining(changer, stored, change, job->options->watch, &known, err));
    if (merged <= known)
        return SLUICE_OK;
    return ad_warn(&job->result->remaining, AD_WARN_VALUES_REMAIN, err,
                   "%s on one branch, but the merge leaves %" PRIu64 " values of %s in %s, which "
                   "shares a label with it; a statement with %s them",
                   step->text, merged, change->name, type->name,
                   change->new_name ? "SET and REMOVE renames" : "REMOVE drops");
}

/* `evolution` leads from the schema of `other` to the merged one, so `changer` has made its steps. */
static sluice_status warn_of_steps(mrg_job *job, st_snapshot *changer, st_snapshot *other,
                                   const st_evolution *evolution, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(job->merged)->schema;
    st_label_changes changes = {0};
    sluice_status status = st_label_changes_find(st_snapshot_view(other)->schema, schema, evolution, &changes, err);
    for (size_t i = 0; i < changes.list.count && status == SLUICE_OK; i++) {
        const st_label_change *change = &changes.list.items[i];
        const st_step *step = &evolution->steps[change->step];
        if (st_type_find_property(step->after, change->name) >= 0) /* another column has taken the name */
            continue;
        for (uint32_t t = 0; t < schema->type_count && status == SLUICE_OK; t++)
            status = warn_of_type(job, changer, step, change, &schema->types[t], err);
    }
    free(changes.list.items);
    return status;
}

sluice_status mrg_warn_of_remaining(mrg_job *job, sluice_error *err)
{
    st_snapshot *source = job->source.snapshot, *target = job->write->base;
    st_evolution evolution = {0};
    PF_TRY(warn_of_steps(job, source, target, &job->changes, err));
    if (!job->source.cast) /* the merged schema is its own */
        return SLUICE_OK;
    PF_TRY(st_schema_compare(st_snapshot_view(source)->schema, mrg_schema(job), &evolution, err));
    const sluice_status status = warn_of_steps(job, target, source, &evolution, err);
    st_evolution_free(&evolution);
    return status;
}

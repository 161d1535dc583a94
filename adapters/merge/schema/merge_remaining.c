/*
 * The conflicts of values that a merge of open graphs would leave under the name of a property that one side has dropped or renamed.
 *
 * Schemas merge column by column, so the change misses what the other side has written to other types of the label. A type
 * has a conflict if it has more such values after the merge than on the side that made the change. That side's own values
 * were written after the change.
 *
 * A column that its side has marked as undone (store/schema/grow.h) is no such change. A revert or an undo has removed that
 * column's values, and the label's property may still be used.
 */
#include "adapters/merge/schema/merge_schema.h"
#include "adapters/schema/schema_members.h"
#include "store/schema/grow.h"
#include <inttypes.h>
#include <stdio.h>

static sluice_status check_type(mrg_job *job, st_snapshot *changer, const st_step *step, const st_label_change *change,
                                const st_type_def *type, sluice_error *err)
{
    schema_value_count merged, known = {0};
    char text[1024];
    PF_TRY(schema_count_values(job->merged, type, change, job->options->watch, &merged, err));
    if (merged.inside == 0)
        return SLUICE_OK;
    const st_type_def *stored = st_schema_find_table(st_snapshot_view(changer)->schema, type->table);
    if (stored)
        PF_TRY(schema_count_values(changer, stored, change, job->options->watch, &known, err));
    if (merged.inside <= known.inside)
        return SLUICE_OK;
    const uint64_t count = merged.inside - known.inside;
    (void)snprintf(text, sizeof text, "%s on one branch, but the other has written %" PRIu64 " value%s of it in %s",
                   step->text, count, count == 1 ? "" : "s", type->name);
    PF_TRY(mrg_schema_conflict(job, type->name, NULL, change->name, text, err));
    mrg_advise_last(job, "make the same change with `schema apply` on the branch that wrote them, and merge again",
                    NULL);
    return SLUICE_OK;
}

/* Does the step drop a column that a revert or an undo has removed on the side of `changer`? */
static bool drops_undone_column(const st_snapshot *changer, const st_snapshot *other, const st_step *step)
{
    return step->kind == ST_STEP_DROP_PROPERTY &&
           st_property_is_undone(st_snapshot_view(changer)->schema, st_snapshot_view(other)->schema,
                                 step->before->table, &step->before->properties[step->property_before]);
}

/* `evolution` leads from the schema of `other` to the merged one, so `changer` has made its steps. */
static sluice_status check_steps(mrg_job *job, st_snapshot *changer, st_snapshot *other, const st_evolution *evolution,
                                 sluice_error *err)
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
            status = check_type(job, changer, step, change, &schema->types[t], err);
    }
    free(changes.list.items);
    return status;
}

/* Calls check_steps without the drops of undone columns. They are removed first, because st_label_changes_find lists only
 * one step for a label's property, and that must be a deliberate one. */
static sluice_status check_deliberate_steps(mrg_job *job, st_snapshot *changer, st_snapshot *other,
                                            const st_evolution *evolution, sluice_error *err)
{
    st_evolution deliberate = {0}; /* it borrows the texts of its steps */
    if (evolution->count == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(deliberate.steps, evolution->count, err));
    for (uint32_t i = 0; i < evolution->count; i++)
        if (!drops_undone_column(changer, other, &evolution->steps[i]))
            deliberate.steps[deliberate.count++] = evolution->steps[i];
    const sluice_status status = check_steps(job, changer, other, &deliberate, err);
    free(deliberate.steps);
    return status;
}

sluice_status mrg_check_remaining(mrg_job *job, sluice_error *err)
{
    st_snapshot *source = job->source.snapshot, *target = job->write->base;
    st_evolution evolution = {0};
    if (job->options->undo || !mrg_schema(job)->open) /* an undo drops a column, and not a label's property */
        return SLUICE_OK;
    PF_TRY(check_deliberate_steps(job, source, target, &job->changes, err));
    if (!job->source.cast) /* the merged schema is its own */
        return SLUICE_OK;
    PF_TRY(st_schema_compare(st_snapshot_view(source)->schema, mrg_schema(job), &evolution, err));
    const sluice_status status = check_deliberate_steps(job, target, source, &evolution, err);
    st_evolution_free(&evolution);
    return status;
}

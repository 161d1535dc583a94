/* See again.h. */
#include "ops/input/import/again.h"
#include "ops/input/import/recall.h"

static bool is_input(const imp_job *job, const char *type)
{
    for (uint32_t i = 0; i < job->options.input_count; i++)
        if (strcmp(job->options.inputs[i].type, type) == 0)
            return true;
    return false;
}

/* Could the file hold rows of this type, although it has no row at all? */
static bool may_hold(const imp_source *source, const st_type_def *type)
{
    const imp_layout *layout = &source->layout;

    if (source->type || source->group_count > 0)
        return false;
    return source->table->count == 0 ||
           (layout->labels[type->edge] != IMP_NONE && (layout->mixed || (layout->ends[0] != IMP_NONE) == type->edge));
}

static sluice_status check_source(imp_job *job, st_snapshot *snapshot, const imp_source *source, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        uint64_t rows = 0;
        if (may_hold(source, type) && !is_input(job, type->name))
            PF_TRY(st_snapshot_count(snapshot, type, &rows, err));
        if (rows > 0)
            return imp_fail(source->table, 0, SLUICE_CONSTRAINT_CHECK,
                            "if the file is complete, omit it; to empty a type, add TYPE=FILE with only a header row, "
                            "and --max-deleted",
                            err, "the file has no rows, so no label names a type to sync, but the graph has rows of %s",
                            type->name);
    }
    return SLUICE_OK;
}

sluice_status imp_check_labels(imp_job *job, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    sluice_status status = SLUICE_OK;

    if (job->options.mode != CO_LOAD_SYNC || !job->inference || job->as_loaded || job->options.max_deleted.text)
        return SLUICE_OK;
    PF_TRY(imp_snapshot(job, &snapshot, err));
    for (uint32_t i = 0; i < job->table_count && status == SLUICE_OK; i++)
        status = check_source(job, snapshot, &job->inference->sources[i], err);
    imp_close_unread(snapshot);
    return status;
}

/* See again.h. */
#include "ops/input/import/again.h"
#include "ops/input/import/recall.h"

#define NAMES_SHOWN 64 /* bytes of type names after which a message lists no more */

static bool is_input(const imp_job *job, const char *type)
{
    for (uint32_t i = 0; i < job->options.input_count; i++)
        if (strcmp(job->options.inputs[i].type, type) == 0)
            return true;
    return false;
}

/* Could the file hold rows of this type, although it has none? */
static bool may_hold(const imp_source *source, const st_type_def *type)
{
    const imp_layout *layout = &source->layout;

    for (uint32_t i = 0; type->edge && type->labeled && type->labels.count > 0 && i < source->group_count; i++)
        if (source->groups[i]->edge && strcmp(source->groups[i]->type->name, type->labels.names[0]) == 0)
            return true; /* the same label, between other node types */
    if (source->type)
        return false;
    return source->table->count == 0 ||
           (layout->labels[type->edge] != IMP_NONE && (layout->mixed || (layout->ends[0] != IMP_NONE) == type->edge));
}

static sluice_status find_spared(imp_job *job, st_snapshot *snapshot, const char **ret_names,
                                 const imp_table **ret_empty, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const imp_source *sources = job->inference->sources;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        uint64_t rows = 0;
        bool held = false;
        if (!is_input(job, type->name))
            PF_TRY(st_snapshot_count(snapshot, type, &rows, err));
        for (const imp_source *source = sources; rows && source < sources + job->table_count; source++) {
            if (!may_hold(source, type))
                continue;
            held = true;
            *ret_empty = source->group_count ? *ret_empty : source->table;
        }
        if (held && strlen(*ret_names) < NAMES_SHOWN)
            *ret_names = imp_format(job, "%s%s%s", *ret_names, **ret_names ? ", " : "", type->name);
        else if (held && !strstr(*ret_names, ", ..."))
            *ret_names = imp_format(job, "%s, ...", *ret_names);
    }
    return SLUICE_OK;
}

sluice_status imp_check_labels(imp_job *job, const char **ret_warning, sluice_error *err)
{
    static const char remedy[] = "to empty a type, add TYPE=FILE with only a header row, and --max-deleted";
    const imp_table *empty = NULL;
    const char *names = "";
    st_snapshot *snapshot = NULL;

    *ret_warning = NULL;
    if (job->options.mode != CO_LOAD_SYNC || !job->inference || job->as_loaded)
        return SLUICE_OK;
    PF_TRY(imp_snapshot(job, &snapshot, err));
    sluice_status status = find_spared(job, snapshot, &names, &empty, err);
    imp_close_unread(snapshot);
    PF_TRY(status);
    if (empty && !job->options.max_deleted.text)
        return imp_fail(empty, 0, SLUICE_CONSTRAINT_CHECK,
                        imp_format(job, "if the file is complete, omit it; %s", remedy), err,
                        "the file has no rows, so no label names a type to sync, but the graph has rows of %s", names);
    if (names[0])
        *ret_warning = imp_format(job, "no input row belongs to %s, whose stored rows stay; %s", names, remedy);
    return SLUICE_OK;
}

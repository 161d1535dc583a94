/*
 * Hints for a load that has failed because of the edges of a link. The loader does not know where edges come from.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "platform/reason.h"
#include "store/labels/source.h"
#include <inttypes.h>

/* Is the label of these nodes among :A:B? The others may be new to the graph. */
static bool lists_label_of(const char *name, const st_type_def *type)
{
    if (type->edge || type->shared || st_type_label_count(type) != 1)
        return false;
    const char *label = st_type_label(type, 0);
    for (size_t length; *name == ':'; name += length) {
        length = strcspn(++name, ":");
        if (imp_equals((wk_name){name, length}, label))
            return true;
    }
    return false;
}

bool imp_names_rows_of(const imp_job *job, uint32_t input, const st_type_def *type)
{
    const char *name = job->options.inputs[input].type;
    char label[ST_LABEL_NAME_BYTES];
    st_source *source = NULL;

    if (!name[0] && input < job->table_count)
        name = job->tables[input].stem;
    if (imp_without_type_prefix(name) != name || imp_option(job, "tables")->given)
        return strcmp(imp_without_type_prefix(name), type->name) == 0;
    if (lists_label_of(name, type))
        return true;
    name = st_resolve_name(job->base, name, ST_WANT_ANY, label);
    const bool covers = st_source_find(job->base, name, ST_WANT_ANY, &source, NULL) == SLUICE_OK && source &&
                        st_source_part(source, type->table);
    st_source_close(source);
    return covers;
}

bool imp_has_input_for(const imp_job *job, const st_type_def *type)
{
    for (uint32_t i = 0; i < job->options.input_count; i++)
        if (imp_names_rows_of(job, i, type))
            return true;
    return false;
}

/* May the failure be that of edges for which the loader's hint, --detach, is right? */
static bool may_detach(const imp_job *job, const imp_record *record)
{
    const st_schema *schema = record->schema;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        bool is_other = type->edge && !imp_has_input_for(job, type);
        for (size_t i = 0; is_other && i < record->links.count; i++)
            is_other = record->links.items[i].edges != type;
        if (is_other)
            return true;
    }
    return job->options.mode == CO_LOAD_DELETE;
}

/* The other failures with this status are those of a row, and name its input. */
bool imp_exceeds_max_deleted(const imp_job *job, sluice_status status, const sluice_error *err)
{
    return status == SLUICE_CONSTRAINT_CHECK && job->options.max_deleted.text && err &&
           !pf_has_detail(err, "input", NULL);
}

void imp_hint_at_links(imp_job *job, sluice_status status, sluice_error *err)
{
    const co_load_mode mode = job->options.mode;
    const imp_record *record = imp_recalled_record(job);

    const bool is_limit = imp_exceeds_max_deleted(job, status, err);
    if ((status != SLUICE_CONSTRAINT_ENDPOINT && !is_limit) || !err || !record || mode == CO_LOAD_INSERT ||
        mode == CO_LOAD_UPSERT)
        return;
    for (size_t i = 0; i < record->links.count; i++) {
        const imp_stored_link *link = &record->links.items[i];
        if (is_limit && pf_has_detail(err, "table", imp_format(job, "%" PRIu64, link->edges->table)) &&
            imp_has_input_for(job, link->node)) {
            pf_hint(err, "%s",
                    imp_format(job, "%s; a changed or missing value of %s.%s counts as a deleted row of %s", err->hint,
                               link->node->name, link->column->name, link->edges->name));
            return;
        }
        if (is_limit ||
            (mode != CO_LOAD_DELETE && imp_has_input_for(job, link->node))) /* the latter applies the link already */
            continue;
        if (imp_has_input_for(job, link->edges) || !imp_has_input_for(job, &record->schema->types[link->edges->to]))
            continue;
        const bool keeps_hint = err->hint[0] && may_detach(job, record);
        pf_hint(err, "%s",
                imp_format(job, "an import made the edges %s from %s.%s: add the rows of %s to update them%s%s",
                           link->edges->name, link->node->name, link->column->name, link->node->name,
                           keeps_hint ? "; otherwise, " : "", keeps_hint ? err->hint : ""));
        return;
    }
}

/*
 * Hints for a load that has failed because of the edges of a link. The loader does not know where edges come from.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/record.h"
#include "platform/reason.h"
#include "store/labels/source.h"
#include <inttypes.h>

static bool is_input(const imp_job *job, const st_type_def *type)
{
    bool found = false;

    for (uint32_t i = 0; i < job->options.input_count && !found; i++) {
        const char *name = job->options.inputs[i].type;
        st_source *source = NULL;
        if (!name[0] && i < job->table_count)
            name = job->tables[i].stem;
        found = st_source_find(job->base, name, ST_WANT_ANY, &source, NULL) == SLUICE_OK && source &&
                st_source_part(source, type->table);
        st_source_close(source);
    }
    return found;
}

/* May the failure be that of edges for which the loader's hint, --detach, is right? */
static bool may_detach(const imp_job *job, const imp_record *record)
{
    for (const st_type_def *type = job->base->types; type < job->base->types + job->base->type_count; type++) {
        bool is_other = type->edge && !is_input(job, type);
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
    imp_record record = {.schema = job->base, .arena = &job->arena};
    st_snapshot *snapshot = NULL;

    const bool is_limit = imp_exceeds_max_deleted(job, status, err);
    if ((status != SLUICE_CONSTRAINT_ENDPOINT && !is_limit) || !err || !job->base || mode == CO_LOAD_INSERT ||
        mode == CO_LOAD_UPSERT)
        return;
    if (imp_snapshot(job, &snapshot, NULL) != SLUICE_OK ||
        imp_record_read_links(st_snapshot_view(snapshot), &record, NULL) != SLUICE_OK)
        record.links.count = 0; /* the loader's hint stays */
    st_snapshot_close(snapshot);
    for (size_t i = 0; i < record.links.count; i++) {
        const imp_stored_link *link = &record.links.items[i];
        if (is_limit && pf_has_detail(err, "table", imp_format(job, "%" PRIu64, link->edges->table)) &&
            is_input(job, link->node)) {
            pf_hint(err, "%s",
                    imp_format(job, "%s; a changed or missing value of %s.%s counts as a deleted row of %s", err->hint,
                               link->node->name, link->column->name, link->edges->name));
            return;
        }
        if (is_limit || (job->recall && is_input(job, link->node))) /* the latter applies the link already */
            continue;
        if (is_input(job, link->edges) || !(is_input(job, &job->base->types[link->edges->to]) ||
                                            (mode != CO_LOAD_DELETE && is_input(job, link->node))))
            continue;
        const bool keeps_hint = err->hint[0] && may_detach(job, &record);
        pf_hint(err, "%s",
                imp_format(job, "an import made the edges %s from %s.%s: add the rows of %s to update them%s%s",
                           link->edges->name, link->node->name, link->column->name, link->node->name,
                           keeps_hint ? "; otherwise, " : "", keeps_hint ? err->hint : ""));
        return;
    }
}

/*
 * Imports with very many relationship types. A type for each label and pair of node types would be their product, so the
 * labelled edges of such a file go to one shared type per pair (store/schema/placement.h). Later imports of those labels do too.
 */
#include "ops/import/by_label.h"

#define OWN_TYPES_MAX 1024u /* release 0.3.0 made this many, and programs use their names */

static bool is_labelled(const imp_group *group)
{
    return group->edge && !group->source->type && group->label.length > 0;
}

static sluice_status count_types(imp_inference *in, uint64_t *ret_count, sluice_error *err)
{
    imp_job *job = in->job;
    const uint32_t set = ++job->sets;

    IMP_EACH (const imp_type, type, in->types)
        *ret_count += type->known || !type->edge;
    IMP_EACH (const imp_group, group, in->groups)
        IMP_EACH (const imp_pair, pair, group->pairs) {
            const imp_type *const parts[] = {group->type, pair->ends[0], pair->ends[1]};
            imp_key *added;
            job->key.length = 0;
            PF_TRY(pf_buffer_append(&job->key, parts, sizeof parts, err));
            PF_TRY(imp_key_add(job, set, &added, err));
            *ret_count += added != NULL;
        }
    return SLUICE_OK;
}

static bool has_own_type(const st_schema *base, const char *label)
{
    for (uint32_t i = 0; base && i < base->type_count; i++)
        if (base->types[i].edge && st_type_has_label(&base->types[i], label))
            return true;
    return false;
}

static const char *label_of(imp_job *job, const imp_group *group)
{
    const wk_name label = imp_first_label(&group->label);
    return imp_format(job, "%.*s", (int)label.length, label.text);
}

static sluice_status share_table(imp_job *job, const imp_source *source, bool too_many, sluice_error *err)
{
    const char *own = NULL, *shared = NULL;

    for (uint32_t i = 0; i < source->group_count; i++) {
        const imp_group *group = source->groups[i];
        if (is_labelled(group) && has_own_type(job->base, group->type->name))
            own = group->type->name;
        else if (is_labelled(group) && job->base && st_labels_has(&job->base->shared_labels, label_of(job, group)))
            shared = group->type->name;
    }
    if (own && shared && job->options.mode != CO_LOAD_INSERT)
        return imp_fail(source->table, 0, SLUICE_USAGE, "put them into separate files", err,
                        "the graph has %s in types of its own, but %s in shared types", own, shared);
    for (uint32_t i = 0; !own && (shared || too_many) && i < source->group_count; i++)
        if (is_labelled(source->groups[i])) {
            PF_TRY(imp_need_all_rows(job, err));
            PF_TRY(st_labels_add(&job->shared_labels, label_of(job, source->groups[i]), err));
            source->table->shared = true;
        }
    return SLUICE_OK;
}

sluice_status imp_find_sharing(imp_inference *in, bool *ret_again, sluice_error *err)
{
    imp_job *job = in->job;
    uint64_t count = 0;

    *ret_again = false;
    if (job->schema_only || job->shared_labels.count > 0)
        return SLUICE_OK;
    PF_TRY(count_types(in, &count, err));
    for (uint32_t i = 0; i < job->table_count; i++)
        PF_TRY(share_table(job, &in->sources[i], count > OWN_TYPES_MAX, err));
    *ret_again = job->shared_labels.count > 0;
    return SLUICE_OK;
}

sluice_status imp_cover_shared(imp_job *job, sluice_error *err)
{
    const st_scope scope = {true, true, job->shared_labels.count,
                            .labels = (const char *const *)job->shared_labels.names};
    st_snapshot *snapshot = NULL;
    st_source *source = NULL;
    sluice_status status = SLUICE_OK;

    for (const imp_table *table = job->tables;
         job->base && imp_replaces_types(job) && table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (!m->type->edge || !m->has_labels)
                continue;
            if (!snapshot) {
                PF_TRY(imp_snapshot(job, &snapshot, err));
                load_basis_free(&job->basis);
                job->basis = load_basis_of(st_snapshot_view(snapshot));
                job->options.basis = &job->basis;
                PF_GOTO(status, done, st_source_open_scope(snapshot, &scope, &source, err));
            }
            const st_type_def *known = st_schema_find(source->schema, m->type->name);
            if (known)
                PF_GOTO(status, done, lab_cover(job, snapshot, known->table, &source, scope.count > 0, err));
        }
done:
    st_source_close(source);
    st_snapshot_close(snapshot);
    return status;
}

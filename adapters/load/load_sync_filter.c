/*
 * The filter of a sync (--where). In an open graph it may name a property that has no column in some type, or in any. A misspelled
 * name would be null in every row, so it must be one that some synced type has.
 */
#include "adapters/load/load_sync.h"
#include "store/labels/extra_scan.h"
#include "store/labels/row_filter.h"
#include "store/schema/nearest.h"

sluice_status load_sync_open_filter(const load_job *job, const st_type_def *type, st_filter **ret_filter,
                                    sluice_error *err)
{
    const sluice_status status =
        st_row_filter_parse(job->spec->options->where, job->payload.schema, type, ret_filter, err);

    if (status == SLUICE_USAGE && err && !err->hint[0])
        pf_hint(err, "--where applies to every type of the load; this is %.200s", type->name);
    return status;
}

/* Without reading rows. The members of records are tallied only for a type with stored rows, so any other may have the name. */
static bool may_get_property(const load_sync_type *sync, const char *name, bool has_stored_rows)
{
    const st_properties layout = st_properties_of(sync->diff.type);
    const st_named property = st_properties_find(&layout, name);

    return st_type_find_property(sync->diff.type, name) >= 0 || wk_tally_records(&sync->members, &property) > 0 ||
           (!has_stored_rows && st_type_spills(sync->diff.type));
}

static sluice_status is_known(const load_job *job, const char *name, bool *ret_known, sluice_error *err)
{
    const load_sync_type *first = load_sync_of(job, job->payload.schema->types);
    const load_sync_type *end = first + job->payload.schema->type_count;
    const char *found = NULL;
    bool has_stored_rows = false;

    *ret_known = false;
    for (const load_sync_type *sync = first; sync < end; sync++)
        has_stored_rows |= sync->diff.buckets > 0;
    for (const load_sync_type *sync = first; sync < end && !*ret_known; sync++)
        *ret_known = sync->diff.type && may_get_property(sync, name, has_stored_rows);
    for (const load_sync_type *sync = first; sync < end && !*ret_known; sync++) {
        if (sync->diff.type)
            PF_TRY(st_extra_search(job->plan.base, sync->diff.type, name, &found, NULL, err));
        *ret_known = found != NULL;
    }
    return SLUICE_OK;
}

static sluice_status refuse_unknown(const st_type_def *type, const char *name, sluice_error *err)
{
    st_nearest nearest;

    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; i < type->property_count; i++)
        st_nearest_offer(&nearest, type->properties[i].name);
    (void)pf_fail_private(err, SLUICE_USAGE, "the filter names an unknown column", "filter: no column \"%s\"", name);
    if (nearest.best)
        pf_hint(err, "did you mean %s?", nearest.best);
    else
        pf_hint(err, "no synced type has this property; `sluice describe GRAPH --by label` lists them");
    return SLUICE_USAGE;
}

/* A name that no type has is a member in every filter, so the first filter has them all. */
sluice_status load_sync_check_filter(load_job *job, sluice_error *err)
{
    const load_sync_type *sync = load_sync_of(job, job->payload.schema->types);
    const load_sync_type *end = sync + job->payload.schema->type_count;
    const char *name;

    while (sync < end && !sync->filter)
        sync++;
    for (size_t i = 0; sync < end && (name = st_row_filter_member(sync->filter, i)); i++) {
        bool known = false;
        PF_TRY(is_known(job, name, &known, err));
        if (!known)
            return refuse_unknown(sync->diff.type, name, err);
    }
    return SLUICE_OK;
}

/*
 * The edges that an upsert deletes because their nodes get other ones (co_load_moved).
 *
 * The caller has compared the input with the edges of one state, and passes only the differences. Its reads (co_load_reads) say
 * whether they still hold. A plan that deletes edges by their ids is never redone in part.
 */
#include "adapters/common/commit.h"
#include "adapters/common/deletes.h"
#include "adapters/load/load_upsert.h"
#include "platform/reason.h"

static const co_load_moved *find_moved(const co_load_options *options, const st_type_def *type)
{
    for (uint32_t i = 0; i < options->moved_count; i++)
        if (strcmp(options->moved[i].type, type->name) == 0)
            return &options->moved[i];
    return NULL;
}

bool load_moves(const co_load_options *options, const st_type_def *type)
{
    return find_moved(options, type) != NULL;
}

sluice_status load_moved_get(load_job *job, const st_type_def *type, const st_row_set **ret_places, sluice_error *err)
{
    const co_load_moved *moved = find_moved(job->spec->options, type);
    load_upsert_state *state = job->plan.state;
    st_table_reader *reader = NULL;
    st_row_set *places = NULL;

    *ret_places = NULL;
    if (!moved || st_row_set_count(moved->ids) == 0)
        return SLUICE_OK;
    if (!state->moved)
        PF_TRY(PF_NEW(state->moved, job->payload.schema->type_count, err));
    st_row_set **kept = &state->moved[type - job->payload.schema->types];
    if (!*kept) {
        PF_TRY(st_table_reader_get(job->plan.base, type->table, &reader, err));
        PF_TRY(st_row_set_new(&places, err));
        const sluice_status status = ad_row_places(reader, 0, moved->ids, places, err);
        if (status != SLUICE_OK) {
            st_row_set_free(places);
            return status;
        }
        *kept = places;
    }
    *ret_places = *kept;
    return SLUICE_OK;
}

sluice_status load_moved_hide(load_job *job, sluice_error *err)
{
    for (wk_probe *probe = job->plan.probes; probe < job->plan.probes + job->plan.probe_count; probe++)
        if (probe->rule == WK_RULE_COUNTS)
            PF_TRY(load_moved_get(job, probe->type, &probe->removed, err));
    return SLUICE_OK;
}

/* An edge with a key may have been deleted and inserted again, which changes only its id. */
static sluice_status check_table(load_job *job, const co_load_moved *moved, sluice_error *err)
{
    const st_row_set *places = NULL;

    PF_TRY(load_moved_get(job, st_schema_find(job->payload.schema, moved->type), &places, err));
    if (!places || st_row_set_count(places) == st_row_set_count(moved->ids))
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_READ_SET_CHANGED, "another commit changed the edges that this upsert moves",
                          "another commit has changed the edges %s, which this upsert moves", moved->type);
    pf_hint(err, "run it again");
    return pf_with_reason(SLUICE_READ_SET_CHANGED, PF_REASON_STALE_INPUT, err);
}

sluice_status load_moved_check(load_job *job, sluice_error *err)
{
    for (uint32_t i = 0; i < job->spec->options->moved_count; i++)
        PF_TRY(check_table(job, &job->spec->options->moved[i], err));
    return SLUICE_OK;
}

sluice_status load_moved_declare(load_job *job, co_write *write, sluice_error *err)
{
    const co_load_options *options = job->spec->options;

    for (uint32_t i = 0; i < options->moved_count; i++) {
        const st_type_def *type = st_schema_find(job->payload.schema, options->moved[i].type);
        PF_ALWAYS(type); /* it is among the inputs */
        write->delta.commit.deleted += st_row_set_count(options->moved[i].ids);
        PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, type->table, err));
    }
    return SLUICE_OK;
}

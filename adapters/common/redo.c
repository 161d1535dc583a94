/* See redo.h. */
#include "adapters/common/redo.h"
#include "adapters/registry.h"
#include "store/read/reader.h"
#include <string.h>

/* An object store reports expired history with the same status, and a full pass is the remedy for that too. */
sluice_status ad_redo_give_up(sluice_error *err)
{
    return pf_fail(err, SLUICE_READ_SET_CHANGED, "the earlier plan cannot be reused");
}

static sluice_status refuse_purge_in(st_log *log, uint64_t number, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status = st_log_read_lineage(log, number, &record, err);

    if (status == SLUICE_NOT_FOUND)
        return ad_redo_give_up(err);
    if (status == SLUICE_OK)
        status = st_generation_decode(&record, &generation, err);
    for (uint32_t i = 0; status == SLUICE_OK && i < generation.commit_count; i++)
        if (strcmp(generation.commits[i].kind, AD_PURGE_KIND) == 0)
            status = ad_redo_give_up(err);
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

sluice_status ad_redo_refuse_purge(st_snapshot *base, uint64_t after, sluice_error *err)
{
    st_log *log = NULL;

    PF_TRY(st_graph_log(base->graph, base->view->incarnation, &log, err));
    for (uint64_t number = base->view->generation; number > after; number--)
        PF_TRY(refuse_purge_in(log, number, err));
    return SLUICE_OK;
}

sluice_status ad_redo_find_purge(st_snapshot *base, uint64_t after, bool *ret_found, sluice_error *err)
{
    const sluice_status status = ad_redo_refuse_purge(base, after, err);

    *ret_found = status == SLUICE_READ_SET_CHANGED;
    if (!*ret_found)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

void ad_redo_read_purges(co_write *write)
{
    write->reads.reads_head = true;
    write->reads.head = st_snapshot_view(write->base)->head;
    if (pf_id_is_nil(&write->request->if_head))
        write->reads.moved_by = AD_PURGE_KIND;
}

bool ad_redo_find_claim(const st_schema *schema, const st_change *change, co_read *ret_read)
{
    const bool is_key = change->space == ST_SPACE_KEY_INSERTED;
    *ret_read = (co_read){is_key ? CO_READ_KEY_ABSENT : CO_READ_UNIQUE_ABSENT, *change};
    if (change->space != ST_SPACE_UNIQUE_SET)
        return is_key;
    const st_type_def *type = st_schema_find_table(schema, change->table);
    const st_unique *tuple = type ? st_type_find_unique(type, change->unique) : NULL;
    return !tuple || !tuple->lookup;
}

bool ad_redo_is_update(const st_change *change)
{
    return change->space == ST_SPACE_ROW_UPDATED;
}

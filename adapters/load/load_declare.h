/*
 * The edits, change sets, reads and gates of a plan, from its staged fragments (see adapters/common/commit.h).
 */
#ifndef ADAPTERS_LOAD_LOAD_DECLARE_H
#define ADAPTERS_LOAD_LOAD_DECLARE_H

#include "adapters/load/load_job.h"
#include "worker/load/gone.h"

/* Ids of unique constraints have gaps after a schema change. */
static inline uint32_t load_unique_position(const st_type_def *type, uint32_t id)
{
    uint32_t position = 0;
    while (position + 1 < type->unique_count && type->uniques[position].id != id)
        position++;
    return position;
}

/* These add the type's fragments of plan.added. */
sluice_status load_declare_insert(load_job *job, const st_type_def *type, co_write *write, sluice_error *err);
sluice_status load_declare_replace(load_job *job, const st_type_def *type, co_write *write, sluice_error *err);
/* `removed`: places of rows that the same edit deletes; may be NULL. */
sluice_status load_declare_upsert(load_job *job, const wk_gone *gone, const st_row_set *removed, co_write *write,
                                  sluice_error *err);
/* `places`: in the base; may be NULL. */
sluice_status load_declare_delete(load_job *job, const st_type_def *type, const st_row_set *places, co_write *write,
                                  sluice_error *err);
/* A read of all staged keys of the type, if there are any. CO_READ_COUNT reads their `from` endpoints. */
sluice_status load_declare_keys(load_job *job, const st_type_def *type, co_read_kind kind, co_write *write,
                                sluice_error *err);

#endif

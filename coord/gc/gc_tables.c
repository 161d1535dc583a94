/*
 * Removing the empty directories of tables with derived ids, which failed or concurrent writes and deleted branches leave behind.
 *
 * A table keeps them if it has a file, or is in a schema that is not large: that of a branch's head, or a schema file
 * other than a patch (store/fragment/table_files.h).
 *
 * Lock rule: writers make directories without a lock, but under a pin or an attempt, and cannot name a file or a new schema
 * without the reclaim lock. So gc holds that lock, and starts only if there is neither. If a pin appears, it makes the
 * directories of its last batch again, and leaves the rest to the next run. An open handle of an earlier release may
 * not make them durable again, so nothing is removed until every branch's log has been upgraded.
 *
 * Crash rule: nothing is synced. Any subset of a table's directories is one that a dead writer could have left.
 */
#include "coord/commit/upgrade.h"
#include "coord/gc/gc_job.h"
#include "locks/held.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include "store/fragment/table_files.h"
#include "store/schema/files.h"
#include "store/schema/grow.h"
#include "store/schema/large.h"

#define BATCH    32u /* tables between two checks for writers */
#define HOLD_MS  1000
#define PAUSE_MS 100 /* between holds, for writers that need the lock before they pin */

typedef struct sweep {
    gc_job *gc;
    pf_number_map with_files;
    PF_ARRAY(uint64_t) tables; /* the candidates */
    bool is_busy;
} sweep;

static sluice_status note_table(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    sweep *all = context;
    char *end = NULL;
    const uint64_t table = strtoull(name, &end, 10);
    if (kind != PF_KIND_FOLDER || *end || table < ST_DERIVED_ID_FIRST ||
        pf_number_map_find(&all->with_files, table) != PF_NO_POSITION)
        return SLUICE_OK;
    return PF_ARRAY_PUSH(&all->tables, err, table);
}

static void spare_types(sweep *all, const st_schema *schema)
{
    for (size_t i = st_schema_is_large(schema) ? 0 : all->tables.count; i-- > 0;)
        if (st_schema_find_table(schema, all->tables.items[i]))
            all->tables.items[i] = all->tables.items[--all->tables.count];
}

/* What cannot be read may have any table. Reporting it is left to `verify`. */
static sluice_status spare_head(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    sweep *all = context;
    st_log *log = NULL;
    st_view *head = NULL;
    (void)err;
    if (all->tables.count > 0 && name && st_graph_log(all->gc->graph, incarnation, &log, NULL) == SLUICE_OK &&
        st_view_load(all->gc->graph, log, true, &head, NULL) == SLUICE_OK)
        spare_types(all, head->schema);
    else
        all->tables.count = 0;
    st_view_free(head);
    return SLUICE_OK;
}

static sluice_status spare_schema(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    sweep *all = context;
    st_schema_file file = {0};
    st_schema *schema = NULL;
    if (kind == PF_KIND_FILE && all->tables.count > 0)
        PF_TRY(st_schema_file_peek(all->gc->volume, name, &file, err));
    if (file.kind != ST_SCHEMA_OPEN && file.kind != ST_SCHEMA_CLOSED)
        return SLUICE_OK;
    if (st_schema_fetch(all->gc->volume, &file.digest, &schema, NULL) == SLUICE_OK)
        spare_types(all, schema);
    else
        all->tables.count = 0;
    st_schema_free(schema);
    return SLUICE_OK;
}

static sluice_status spare_used(sweep *all, sluice_error *err)
{
    PF_TRY(all->tables.count > 0 ? st_ref_list(all->gc->graph, spare_head, all, err) : SLUICE_OK);
    return all->tables.count > 0 ? pf_list(all->gc->volume, ST_SCHEMA_FOLDER, spare_schema, all, err) : SLUICE_OK;
}

static sluice_status note_attempt(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    (void)name, (void)err;
    ((sweep *)context)->is_busy |= kind == PF_KIND_FOLDER;
    return SLUICE_OK;
}

static sluice_status note_pins(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    sweep *all = context;
    uint64_t floor = 0;
    PF_TRY(name && !all->is_busy ? co_retention_floor(all->gc->graph, incarnation, &floor, err) : SLUICE_OK);
    all->is_busy = floor != UINT64_MAX;
    return SLUICE_OK;
}

static sluice_status remove_unused(sweep *all, sluice_error *err)
{
    const gc_job *gc = all->gc;
    PF_TRY(pf_list(gc->volume, "attempts", note_attempt, all, err));
    PF_TRY(st_ref_list(gc->graph, note_pins, all, err));
    PF_TRY(all->is_busy ? SLUICE_OK : st_ref_list(gc->graph, spare_head, all, err));
    const pf_deadline deadline = pf_deadline_in_ms(HOLD_MS);
    while (all->tables.count > 0 && !all->is_busy && !pf_deadline_passed(deadline)) {
        const size_t end = all->tables.count, first = end > BATCH ? end - BATCH : 0;
        all->tables.count = first;
        PF_TRY(lk_claim_check(gc->claim, err));
        PF_ALWAYS(!gc->options->dry_run && lk_holds(gc->graph_locks, LK_GRAPH_RECLAIM));
        for (size_t i = first; i < end; i++) {
            PF_ALWAYS(pf_number_map_find(&all->with_files, all->tables.items[i]) == PF_NO_POSITION);
            PF_TRY(st_table_directories_remove(gc->volume, all->tables.items[i], err));
        }
        PF_TRY(st_ref_list(gc->graph, note_pins, all, err));
        for (size_t i = first; i < end && all->is_busy && !PF_SABOTAGE(writer_loses_directories); i++)
            PF_TRY(st_table_directories_make(gc->volume, all->tables.items[i], err));
    }
    return SLUICE_OK;
}

static sluice_status collect(sweep *all, sluice_error *err)
{
    gc_job *gc = all->gc;
    for (size_t i = 0; i < gc->objects.count; i++) {
        const co_object *object = &gc->objects.items[i];
        if (object->named || object->kept)
            PF_TRY(pf_number_map_add(&all->with_files, strtoull(object->path + strlen("tables/"), NULL, 10), 0, err));
    }
    PF_TRY(pf_list_if_there(gc->volume, "tables", note_table, all, err));
    PF_TRY(spare_used(all, err)); /* most runs are left with none, and need not stop the writers */
    bool is_upgraded = false;
    if (all->tables.count > 0)
        PF_TRY(co_is_upgraded(gc->graph, &is_upgraded, err));
    while (is_upgraded && all->tables.count > 0 && !all->is_busy) {
        PF_TRY(lk_take(gc->graph_locks, LK_GRAPH_RECLAIM, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(CO_WAIT_MS), err));
        const sluice_status status = remove_unused(all, err);
        lk_release(gc->graph_locks, LK_GRAPH_RECLAIM);
        PF_TRY(status);
        if (all->tables.count > 0 && !all->is_busy)
            pf_sleep_until(pf_deadline_in_ms(PAUSE_MS).monotonic_ns);
    }
    return SLUICE_OK;
}

sluice_status gc_tables(gc_job *gc, sluice_error *err)
{
    sweep all = {.gc = gc};
    const sluice_status status = gc->options->dry_run ? SLUICE_OK : collect(&all, err);
    PF_ARRAY_FREE(&all.tables);
    pf_number_map_free(&all.with_files);
    return status;
}

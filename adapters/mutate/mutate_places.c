/*
 * The reads, change sets and counts of the rows that a spool names by place (mutate_pieces.h): its updates and deletions.
 * They pass through no model, so they are declared for a whole table at once, as a load's are.
 *
 * Invariant: every row that was given an update is read, even if no value changed. Otherwise a concurrent write to it would survive.
 */
#include "adapters/common/carry.h"
#include "adapters/common/deletes.h"
#include "adapters/common/record_limits.h"
#include "adapters/mutate/mutate_bulk.h"
#include "adapters/mutate/mutate_pieces.h"
#include "platform/check.h"
#include "store/arrow/bits.h"
#include <inttypes.h>
#include <stdio.h>

static ad_keys keys_at(const mut_type *type, const st_row_set *places)
{
    return (ad_keys){.type = type->reader->type,
                     .use = ST_RUN_KEY,
                     .listed_max = AD_LISTED_MAX,
                     .reader = type->reader,
                     .places = places};
}

/* ---- updates ---- */

/* The keys of the fragments with changed rows, to be named by their runs. */
static sluice_status list_fragments(co_write *write, const mut_table *table, ad_keys *ret_keys, sluice_error *err)
{
    const st_edit_add **fragments = NULL;
    PF_TRY(PF_ARENA_NEW(&write->arena, fragments, (size_t)table->edit.add_count + table->thin.add_count, err));
    *ret_keys = (ad_keys){.type = table->gone.type, .use = ST_RUN_KEY, .fragments = fragments};
    for (uint32_t i = 0; i < table->edit.add_count; i++)
        if (st_row_set_contains(table->updating, i))
            fragments[ret_keys->fragment_count++] = &table->edit.adds[i];
    for (uint32_t i = 0; i < table->thin.add_count; i++)
        fragments[ret_keys->fragment_count++] = &table->thin.adds[i];
    return SLUICE_OK;
}

static sluice_status declare_tuples(co_write *write, const wk_gone *gone, uint32_t index, ad_keys in_runs,
                                    sluice_error *err)
{
    const st_unique *unique = &gone->type->uniques[index];
    ad_keys listed = {gone->type,
                      ST_RUN_UNIQUE,
                      unique->id,
                      .listed_max = ST_LISTED_HASHES_MAX,
                      .hashes = gone->set[index].items,
                      .hash_count = gone->set[index].total};
    in_runs.use = ST_RUN_UNIQUE;
    in_runs.unique = unique->id;
    const ad_keys *taken = listed.hash_count > listed.listed_max ? &in_runs : &listed;
    PF_TRY(unique->lookup ? ad_commit_change(write, AD_ADD, taken, err) : ad_commit_claim(write, taken, err));
    listed.hashes = gone->freed[index].items;
    listed.hash_count = gone->freed[index].total;
    return ad_commit_change(write, AD_REMOVE, &listed, err);
}

static sluice_status declare_changed(co_write *write, const mut_type *type, const mut_table *table,
                                     const st_row_set *places, sluice_error *err)
{
    ad_keys in_runs;
    PF_TRY(list_fragments(write, table, &in_runs, err));
    const ad_keys keys =
        type->key_count > 0 && st_row_set_count(places) > mut_listed_max() ? in_runs : keys_at(type, places);
    PF_TRY(ad_commit_read(write, CO_READ_ROW, &keys, err));
    for (uint32_t i = 0; i < type->def->property_count; i++) {
        const st_row_set *changed = table->cells.properties[i].places;
        PF_ALWAYS((changed != NULL) == st_bit((const uint8_t *)table->gone.changed, type->ends + i));
        ad_keys of_property = st_row_set_count(changed) > table->cells.limit ? keys : keys_at(type, changed);
        of_property.property = type->def->properties[i].id;
        PF_TRY(ad_commit_change(write, AD_UPDATE, &of_property, err));
    }
    for (uint32_t i = 0; i < type->def->unique_count; i++)
        PF_TRY(declare_tuples(write, &table->gone, i, in_runs, err));
    return SLUICE_OK;
}

static sluice_status declare_updates(mut_job *job, const mut_type *type, mut_table *table, const st_row_set *given,
                                     sluice_error *err)
{
    st_row_set *changed = NULL, *unchanged = NULL;
    sluice_status status;
    PF_TRY(st_row_set_new(&changed, err));
    PF_GOTO(status, done, st_row_set_new(&unchanged, err));
    PF_GOTO(status, done, st_row_set_add_set(unchanged, given, err));
    if (st_row_set_count(table->gone.ids) == st_row_set_count(given))
        PF_GOTO(status, done, st_row_set_add_set(changed, given, err));
    else
        PF_GOTO(status, done, ad_row_places(type->reader, 0, table->gone.ids, changed, err));
    PF_GOTO(status, done, st_row_set_remove_set(unchanged, changed, err));
    PF_ALWAYS(st_row_set_count(unchanged) + st_row_set_count(table->gone.ids) == st_row_set_count(given));
    PF_GOTO(status, done, st_row_set_add_set(table->places[MUT_UPDATED], changed, err));
    job->updated += st_row_set_count(changed);
    if (st_row_set_count(changed) > 0)
        PF_GOTO(status, done, declare_changed(job->write, type, table, changed, err));
    const ad_keys keys = keys_at(type, unchanged);
    status = ad_commit_read(job->write, CO_READ_ROW, &keys, err);
done:
    st_row_set_free(changed);
    st_row_set_free(unchanged);
    return status;
}

sluice_status mut_add_thin(mut_job *job, mut_table *table, st_row_set *deleted_ids, sluice_error *err)
{
    const size_t count = (size_t)table->edit.add_count + table->thin.add_count;
    st_row_set *removed = NULL;
    char directory[64];
    sluice_status status;
    PF_TRY(PF_RESIZE(table->edit.adds, count, err));
    memset(table->edit.adds + table->edit.add_count, 0, table->thin.add_count * sizeof *table->edit.adds);
    PF_TRY(st_row_set_new(&removed, err));
    PF_GOTO(status, done, st_row_set_add_set(removed, table->places[MUT_DELETED], err));
    PF_GOTO(status, done, st_row_set_add_set(removed, table->replaced, err));
    for (uint32_t i = 0; i < table->thin.add_count; i++) {
        const mut_thin_source *source = &table->sources.items[i];
        const ad_carry carry = {.type = table->gone.type,
                                .source = source->fragment,
                                .thin = &table->thin.adds[i],
                                .removed = removed,
                                .changed = table->thin.adds[i].fragment.rows - st_row_set_count(source->unchanged)};
        PF_GOTO(status, done, ad_carry_add(job->write, &carry, &table->edit, deleted_ids, err));
    }
    (void)snprintf(directory, sizeof directory, "tables/%" PRIu64 "/deletions", table->edit.table);
    status = pf_sync_dir(st_graph_volume(job->graph), directory, err);
done:
    st_row_set_free(removed);
    return status;
}

/* ---- deletions ---- */

static sluice_status declare_deletions(co_write *write, const mut_type *type, mut_table *table, const st_row_set *given,
                                       sluice_error *err)
{
    st_row_set *deleted = table->places[MUT_DELETED];
    const ad_keys keys = keys_at(type, deleted);
    PF_TRY(st_row_set_add_set(deleted, given, err));
    PF_TRY(st_row_set_remove_set(deleted, table->places[MUT_RETURNED], err));
    PF_TRY(ad_commit_delete(write, type->reader, deleted, AD_LISTED_MAX, err));
    if (!type->def->edge)
        PF_TRY(ad_commit_read(write, CO_READ_EDGES_EMPTY, &keys, err));
    return ad_row_ids(type->reader, deleted, table->deleted_ids, err);
}

/* New edges depend on the table of their nodes, and deleted nodes on the tables of their edges. */
static sluice_status note_gates(const mut_bulk *bulk, mut_type *edges, uint32_t end, sluice_error *err)
{
    mut_job *job = bulk->job;
    mut_type *nodes = mut_end_type(job, edges, end);
    if (bulk->tables[edges - job->types].edit.add_count == 0 && !job->text->spool->types[nodes - job->types].deleted)
        return SLUICE_OK;
    nodes->probed = edges->probed = true;
    PF_TRY(mut_type_need(job, nodes, err));
    return mut_type_need(job, edges, err);
}

sluice_status mut_declare_places(mut_bulk *bulk, sluice_error *err)
{
    mut_job *job = bulk->job;
    for (uint32_t i = 0; i < job->type_count; i++) {
        const mut_spooled_type *given = &job->text->spool->types[i];
        mut_type *type = &job->types[i];
        mut_table *table = &bulk->tables[i];
        if (given->updated || given->deleted)
            PF_TRY(mut_reader(job, type, &(st_table_reader *){0}, err));
        if (given->updated) {
            PF_TRY(st_row_set_new(&table->replaced, err));
            PF_TRY(st_row_set_add_set(table->replaced, table->places[MUT_UPDATED], err));
            PF_TRY(declare_updates(job, type, table, given->updated, err));
        }
        if (given->deleted)
            PF_TRY(declare_deletions(job->write, type, table, given->deleted, err));
        for (uint32_t end = 0; end < type->ends; end++)
            PF_TRY(note_gates(bulk, type, end, err));
    }
    return SLUICE_OK;
}

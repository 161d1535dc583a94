/*
 * A type or property that one side restored by a revert, checked against the side that went on without it.
 *
 * Dropping removes no data, so under the merged schema its remains reappear in that side and in the bases. The merge is
 * right if the side has left the remains as each base has them. Otherwise their differences would count as the side's
 * changes, or its edges would lack endpoints, so it is a conflict.
 */
#include "adapters/merge/schema/merge_schema.h"
#include "store/read/key_pass.h"
#include "store/schema/merge.h"
#include "store/state/page.h"
#include "store/state/places.h"
#include <stdlib.h>
#include <string.h>

#define RELOAD_REMEDY                                                                                                  \
    "to get the data back, save it with `scan --at COMMIT~1`, add the property or type again with "                    \
    "`schema apply`, and load the data with --mode upsert"
#define CORRECT_REMEDY "first undo that revert, or correct the rows with a new write instead"

static bool has_type(const st_snapshot *snapshot, uint64_t table)
{
    return st_schema_find_table(st_snapshot_view(snapshot)->schema, table) != NULL;
}

/* Sets *disturbed if the side has such a change of a table that both have. */
static sluice_status seek_change(const mrg_job *job, st_snapshot *base, st_snapshot *side, uint64_t table,
                                 st_difference kind, bool *disturbed, sluice_error *err)
{
    return has_type(base, table) && has_type(side, table)
               ? mrg_seek_change(job, base, side, table, 1u << kind, disturbed, err)
               : SLUICE_OK;
}

sluice_status mrg_has_inserted(const mrg_job *job, st_snapshot *side, uint64_t table, bool *ret_has, sluice_error *err)
{
    *ret_has = false;
    for (uint32_t i = 0; i < job->base_count; i++)
        PF_TRY(seek_change(job, job->bases[i].snapshot, side, table, ST_INSERTED, ret_has, err));
    return SLUICE_OK;
}

static sluice_status check_type(const mrg_job *job, st_snapshot *base, st_snapshot *side, const st_type_def *type,
                                bool *disturbed, sluice_error *err)
{
    static const st_table_entry empty;
    const st_table_entry *then = st_view_table(st_snapshot_view(base), type->table);
    const st_table_entry *now = st_view_table(st_snapshot_view(side), type->table);
    then = then && !has_type(base, type->table) ? then : &empty;
    now = now ? now : &empty;
    *disturbed |= then->page_count != now->page_count || then->edit_count != now->edit_count ||
                  !st_list_refs_equal(then->pages, now->pages, now->page_count) ||
                  !st_edit_places_equal(then->edits, now->edits, now->edit_count);
    if (!type->edge || now->page_count + now->edit_count == 0)
        return SLUICE_OK;
    PF_TRY(seek_change(job, base, side, job->schema->types[type->from].table, ST_DELETED, disturbed, err));
    return seek_change(job, base, side, job->schema->types[type->to].table, ST_DELETED, disturbed, err);
}

/* Identifies the fragments that hold a property which the snapshot's schema lacks. */
static sluice_status list_holders(st_snapshot *snapshot, uint64_t table, uint64_t property, pf_buffer *ret_list,
                                  sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(st_snapshot_view(snapshot)->schema, table);
    st_table_reader *reader = NULL;
    if (!type || st_type_find_property_id(type, property) >= 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(snapshot, table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count; i++) {
        const st_edit_add *add = &reader->list.fragments[i];
        st_fragment *fragment = NULL;
        PF_TRY(st_table_reader_fragment(reader, i, &fragment, err));
        if (st_fragment_find_property(fragment, property) < 0)
            continue;
        PF_TRY(pf_buffer_append(ret_list, add->fragment.name, strlen(add->fragment.name) + 1, err));
        PF_TRY(pf_buffer_append(ret_list, &add->commit, sizeof add->commit, err));
    }
    return SLUICE_OK;
}

typedef struct row_version {
    uint64_t id; /* first, for pf_compare_u64 */
    pf_id commit;
} row_version;
typedef PF_ARRAY(row_version) row_versions;

static bool is_listed(const pf_buffer *holders, const st_edit_add *add)
{
    const size_t length = strlen(add->fragment.name) + 1;
    char entry[sizeof add->fragment.name + sizeof add->commit];
    memcpy(entry, add->fragment.name, length);
    memcpy(entry + length, &add->commit, sizeof add->commit);
    return memmem(holders->data, holders->length, entry, length + sizeof add->commit) != NULL;
}

/* Appends the live rows of a fragment. */
static sluice_status list_versions(st_table_reader *reader, uint32_t fragment, row_versions *rows, sluice_error *err)
{
    for (uint64_t position = 0; position < reader->list.fragments[fragment].fragment.rows; position++) {
        row_version row = {0};
        if (st_table_reader_row_is_dead(reader, fragment, position))
            continue;
        PF_TRY(st_reader_row_id(reader, fragment, position, &row.id, err));
        PF_TRY(mrg_row_commit(reader, ST_PLACE(fragment, position), &row.commit, err));
        PF_TRY(PF_ARRAY_PUSH(rows, err, row));
    }
    return SLUICE_OK;
}

/* Each branch may have compacted the rows before it dropped the property. That disturbs nothing if the side's own holders
 * have only unchanged rows of the base's, and no other fragment has any of those. */
static sluice_status compare_holders(st_snapshot *base, st_snapshot *side, uint64_t table, const pf_buffer *then,
                                     const pf_buffer *now, bool *disturbed, sluice_error *err)
{
    st_table_reader *reader = NULL;
    row_versions moved = {0}, rows = {0};
    sluice_status status;
    PF_TRY(st_table_reader_get(base, table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count; i++)
        if (is_listed(then, &reader->list.fragments[i]) && !is_listed(now, &reader->list.fragments[i]))
            PF_GOTO(status, done, list_versions(reader, i, &moved, err));
    PF_ARRAY_SORT(&moved, pf_compare_u64);
    PF_GOTO(status, done, st_table_reader_get(side, table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count && !*disturbed; i++) {
        const bool holds = is_listed(now, &reader->list.fragments[i]);
        rows.count = 0;
        if (!is_listed(then, &reader->list.fragments[i]))
            PF_GOTO(status, done, list_versions(reader, i, &rows, err));
        for (size_t k = 0; k < rows.count; k++) {
            const row_version *old =
                moved.count ? bsearch(&rows.items[k], moved.items, moved.count, sizeof *old, pf_compare_u64) : NULL;
            *disturbed |= holds ? !old || !pf_id_equal(&old->commit, &rows.items[k].commit) : old != NULL;
        }
    }
done:
    PF_ARRAY_FREE(&moved);
    PF_ARRAY_FREE(&rows);
    return status;
}

/* An update or a compaction writes a row again without the property. */
static sluice_status check_property(const mrg_job *job, st_snapshot *base, st_snapshot *side, const st_step *step,
                                    bool *disturbed, sluice_error *err)
{
    const uint64_t table = step->after->table, property = step->after->properties[step->property_after].id;
    pf_buffer then = {0}, now = {0};
    sluice_status status;
    PF_GOTO(status, done, list_holders(base, table, property, &then, err));
    PF_GOTO(status, done, list_holders(side, table, property, &now, err));
    if (then.length == 0 || now.length == 0)
        *disturbed |= then.length != now.length;
    else if (then.length != now.length || memcmp(then.data, now.data, now.length) != 0)
        PF_GOTO(status, done, compare_holders(base, side, table, &then, &now, disturbed, err));
    if (now.length > 0)
        status = seek_change(job, base, side, table, ST_UPDATED, disturbed, err);
done:
    pf_buffer_free(&then);
    pf_buffer_free(&now);
    return status;
}

/* Does revival hide any remains of the added property? The target's rows are not rewritten, so it must have none. */
static bool is_hidden(const mrg_job *job, const st_snapshot *side, const st_step *step)
{
    const st_property *added = &step->after->properties[step->property_after];
    return st_property_is_revivable(added) &&
           !(side == job->write->base && st_property_has_remains(added, st_snapshot_view(side)->schema));
}

sluice_status mrg_check_restored(mrg_job *job, st_snapshot *side, const st_step *step, sluice_error *err)
{
    const bool is_type = step->kind == ST_STEP_ADD_TYPE;
    bool disturbed = false;
    const uint64_t id = is_type ? step->after->table : step->after->properties[step->property_after].id;
    if (job->revives && pf_number_map_find(&job->dropped, id) == PF_NO_POSITION &&
        (is_type ? st_type_is_revivable(step->after) : is_hidden(job, side, step)))
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->ancestor_count && !disturbed; i++)
        PF_TRY(is_type ? check_type(job, job->bases[i].snapshot, side, step->after, &disturbed, err)
                       : check_property(job, job->bases[i].snapshot, side, step, &disturbed, err));
    if (!disturbed)
        return SLUICE_OK;
    const char *text = "one branch restored it by a revert, the other one changed its rows or endpoints without it: "
                       "export its data, drop it there, merge, then add it again and load the data";
    const bool undoes_drop = job->options->undo && side == job->write->base;
    if (undoes_drop)
        text = "the commit dropped it, and a later one has changed or rewritten its rows or endpoints without it";
    else if (job->options->undo)
        text = "the commit changed its rows or endpoints without it, and a later revert or undo has restored it";
    PF_TRY(mrg_schema_conflict(job, step->after->name, NULL,
                               is_type ? NULL : step->after->properties[step->property_after].name, text, err));
    mrg_advise_last(job, NULL, undoes_drop ? RELOAD_REMEDY : CORRECT_REMEDY);
    return SLUICE_OK;
}

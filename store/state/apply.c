/*
 * Edits and table entries (apply.h). Totals follow from the edit alone, so that G never reads a list: a deletion names
 * rows that exist (arbitration saw to it), a substitution keeps every row.
 */
#include "store/state/apply.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/state/page.h"
#include "store/state/places.h"
#include <stdlib.h>
#include <string.h>

void st_entries_free(st_entries *entries)
{
    for (uint32_t i = 0; i < entries->count; i++)
        st_table_entry_free(&entries->items[i]);
    free(entries->items);
    *entries = (st_entries){0};
}

static int compare_id(const void *table, const void *item)
{
    const st_table_entry *entry = item;
    return pf_compare_u64(table, &entry->id);
}

/* The first entry whose id is not below `table`. */
static uint32_t lower_bound(const st_entries *entries, uint64_t table)
{
    return (uint32_t)PF_ARRAY_LOWER_BOUND(entries, &table, compare_id);
}

int64_t st_entries_find(const st_entries *entries, uint64_t table)
{
    uint32_t at = lower_bound(entries, table);
    return at < entries->count && entries->items[at].id == table ? (int64_t)at : -1;
}

static sluice_status insert_entry(st_entries *entries, const st_type_def *type, uint32_t *ret_at, sluice_error *err)
{
    uint32_t at = lower_bound(entries, type->table);
    PF_TRY(PF_RESIZE(entries->items, (size_t)entries->count + 1, err));
    char *name = strdup(type->name);
    if (!name)
        return pf_fail_memory(err);
    memmove(entries->items + at + 1, entries->items + at, (entries->count - at) * sizeof *entries->items);
    entries->items[at] = (st_table_entry){.id = type->table, .name = name, .edge = type->edge, .live = true};
    entries->count++;
    *ret_at = at;
    return SLUICE_OK;
}

sluice_status st_entries_adopt(st_entries *entries, const st_schema *schema, sluice_error *err)
{
    for (uint32_t i = 0; i < entries->count; i++)
        entries->items[i].live = false;
    for (uint32_t i = 0; i < schema->type_count; i++) {
        const st_type_def *type = &schema->types[i];
        uint32_t at = lower_bound(entries, type->table);
        if (at == entries->count || entries->items[at].id != type->table)
            PF_TRY(insert_entry(entries, type, &at, err));
        st_table_entry *entry = &entries->items[at];
        entry->live = true;
        if (strcmp(entry->name, type->name) == 0)
            continue;
        PF_TRY(st_table_entry_own(entry, err));
        char *name = strdup(type->name);
        if (!name)
            return pf_fail_memory(err);
        free(entry->name);
        entry->name = name;
    }
    return SLUICE_OK;
}

bool st_edit_added(const st_edit *edit, uint64_t *ret_rows, uint64_t *ret_bytes)
{
    *ret_rows = *ret_bytes = 0;
    for (uint32_t i = 0; i < edit->add_count; i++) {
        const st_edit_add *add = &edit->adds[i];
        if (add->dead.rows > add->fragment.rows ||
            !pf_add_u64(*ret_rows, add->fragment.rows - add->dead.rows, ret_rows) ||
            !pf_add_u64(*ret_bytes, add->fragment.bytes, ret_bytes))
            return false;
    }
    return true;
}

static sluice_status add_totals(st_table_entry *entry, const st_edit *edit, sluice_error *err)
{
    uint64_t rows, bytes, deleted = edit->deletes.rows + edit->delete_count, leaving = 0;
    bool fits = st_edit_added(edit, &rows, &bytes);
    if (edit->replace)
        entry->rows = entry->bytes = 0;
    for (uint32_t i = 0; i < edit->out_count; i++)
        fits = fits && pf_add_u64(leaving, edit->out[i].bytes, &leaving);
    fits = fits && (edit->replace || deleted <= entry->rows) && leaving <= entry->bytes;
    if (fits && !edit->replace)
        entry->rows -= deleted;
    if (fits)
        entry->bytes -= leaving;
    /* a substitution brings in rows that are there already */
    fits = fits && pf_add_u64(entry->rows, edit->out_count > 0 ? 0 : rows, &entry->rows) &&
           pf_add_u64(entry->bytes, bytes, &entry->bytes);
    return fits ? SLUICE_OK
                : pf_fail(err, SLUICE_CORRUPT, "an edit of table %llu removes more than the table holds",
                          (unsigned long long)entry->id);
}

sluice_status st_entries_apply(st_entries *entries, const st_schema *schema, const st_edit *edit,
                               const st_edit_place *place, uint32_t *ret_changed, bool *ret_made, sluice_error *err)
{
    int64_t found = st_entries_find(entries, edit->table);
    uint32_t at = found < 0 ? 0 : (uint32_t)found;
    *ret_made = found < 0;
    if (found < 0) {
        const st_type_def *type = st_schema_find_table(schema, edit->table);
        if (!type)
            return pf_fail(err, SLUICE_CORRUPT, "an edit of table %llu, which the schema does not have",
                           (unsigned long long)edit->table);
        PF_TRY(insert_entry(entries, type, &at, err));
    }
    st_table_entry *entry = &entries->items[at];
    PF_TRY(st_table_entry_own(entry, err));
    PF_TRY(add_totals(entry, edit, err));
    *ret_changed = at;
    if (entry->edit_count > 0 && st_place_extend(&entry->edits[entry->edit_count - 1], place))
        return SLUICE_OK;
    PF_TRY(PF_RESIZE(entry->edits, (size_t)entry->edit_count + 1, err));
    if (edit->replace) /* what was listed before matters no more */
        entry->page_count = entry->edit_count = 0;
    entry->edits[entry->edit_count++] = *place;
    entry->spans = entry->edit_count >= ST_SPANS_FROM;
    return SLUICE_OK;
}

/* See load_basis.h. */
#include "adapters/load/load_basis.h"
#include "adapters/common/commit.h"

static uint64_t version_of(const st_view *view, uint64_t table)
{
    const st_table_entry *entry = st_view_table(view, table);
    uint64_t version = 0;

    for (uint32_t i = 0; entry && i < entry->page_count; i++)
        version = version * 31 + pf_xxh64_of(&entry->pages[i].digest, sizeof entry->pages[i].digest);
    for (uint32_t i = 0; entry && i < entry->edit_count; i++) {
        const st_edit_place *edit = &entry->edits[i];
        const uint64_t words[] = {version, edit->incarnation, edit->generation, edit->index, edit->at, edit->edits};
        version = pf_xxh64_of(words, sizeof words);
    }
    return version;
}

static load_basis_table *find_table(const load_basis *basis, uint64_t table)
{
    for (size_t i = 0; basis && i < basis->tables.count; i++)
        if (basis->tables.items[i].table == table)
            return &basis->tables.items[i];
    return NULL;
}

load_basis load_basis_of(const st_view *view)
{
    return (load_basis){.head = view->head, .schema = view->schema_identity};
}

sluice_status load_basis_add(load_basis *basis, const st_view *view, uint64_t table, load_basis_table **ret_entry,
                             sluice_error *err)
{
    if ((*ret_entry = find_table(basis, table)))
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(&basis->tables, err, (load_basis_table){table, version_of(view, table), NULL}));
    *ret_entry = &basis->tables.items[basis->tables.count - 1];
    return SLUICE_OK;
}

void load_basis_free(load_basis *basis)
{
    for (size_t i = 0; i < basis->tables.count; i++)
        st_row_set_free(basis->tables.items[i].covered);
    free(basis->tables.items);
    *basis = (load_basis){0};
}

const st_row_set *load_basis_covered(const load_basis *basis, uint64_t table)
{
    const load_basis_table *entry = find_table(basis, table);
    return entry ? entry->covered : NULL;
}

sluice_status load_basis_check(const load_basis *basis, const st_view *base, sluice_error *err)
{
    if (!basis || pf_id_equal(&basis->head, &base->head))
        return SLUICE_OK;
    bool same = pf_sha256_equal(&basis->schema, &base->schema_identity);
    for (size_t i = 0; same && i < basis->tables.count; i++)
        same = basis->tables.items[i].version == version_of(base, basis->tables.items[i].table);
    if (same)
        return SLUICE_OK;
    (void)pf_fail(err, SLUICE_READ_SET_CHANGED, "another commit changed the rows or the schema that this load matched");
    pf_hint(err, "run it again, or load into a branch and merge that");
    return SLUICE_READ_SET_CHANGED;
}

sluice_status load_basis_read(const load_basis *basis, co_write *write, sluice_error *err)
{
    for (uint32_t i = 0; i < write->delta.edit_count; i++)
        if (load_basis_covered(basis, write->delta.edits[i].edit.table)) {
            (void)pf_fail(err, SLUICE_USAGE, "a sync of some labels of a shared type cannot change a property's type");
            pf_hint(err, "change it with `schema apply` first");
            return SLUICE_USAGE;
        }
    for (size_t i = 0; basis && i < basis->tables.count; i++)
        PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, basis->tables.items[i].table, err));
    return SLUICE_OK;
}

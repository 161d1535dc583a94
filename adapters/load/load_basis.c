/* See load_basis.h. */
#include "adapters/load/load_basis.h"
#include "coord/commit/arbitrate.h"
#include "store/schema/extra.h"
#include "store/schema/labels.h"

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
    return (load_basis){.head = view->head,
                        .generation = view->generation,
                        .reads = {view->incarnation, .schema_identity = view->schema_identity}};
}

sluice_status load_basis_add(load_basis *basis, const st_view *view, uint64_t table, load_basis_table **ret_entry,
                             sluice_error *err)
{
    if ((*ret_entry = find_table(basis, table)))
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(&basis->tables, err, (load_basis_table){table, version_of(view, table), NULL}));
    *ret_entry = &basis->tables.items[basis->tables.count - 1];
    return co_read_set_add(&basis->reads, &(co_read){CO_READ_WHOLE_TABLE, {.table = table}}, err);
}

static sluice_status read_property(load_basis *basis, const st_type_def *type, int at, sluice_error *err)
{
    if (at < 0)
        return SLUICE_OK;
    const st_change set = {.table = type->table, .property = type->properties[at].id, .whole = true};
    for (uint32_t i = 0; i < basis->reads.count; i++)
        if (basis->reads.reads[i].set.table == set.table && basis->reads.reads[i].set.property == set.property)
            return SLUICE_OK;
    return co_read_set_add(&basis->reads, &(co_read){CO_READ_ROW, set}, err);
}

sluice_status load_basis_match(load_basis *basis, const st_view *view, const st_type_def *type,
                               const char *const *properties, uint32_t count, sluice_error *err)
{
    if (basis->once || type->key_count == 0) /* no change set names new rows without a key */
        return load_basis_add(basis, view, type->table, &(load_basis_table *){0}, err);
    PF_TRY(read_property(basis, type, (int)type->key[0], err));
    PF_TRY(read_property(basis, type, st_type_find_property(type, st_label_property(type->edge)), err));
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(read_property(basis, type, st_type_find_property(type, properties[i]), err));
    return count > 0 ? read_property(basis, type, st_extra_index(type), err) : SLUICE_OK;
}

void load_basis_free(load_basis *basis)
{
    for (size_t i = 0; i < basis->tables.count; i++)
        st_row_set_free(basis->tables.items[i].covered);
    free(basis->tables.items);
    free(basis->written.items);
    co_read_set_free(&basis->reads);
    *basis = (load_basis){0};
}

const st_row_set *load_basis_covered(const load_basis *basis, uint64_t table)
{
    const load_basis_table *entry = find_table(basis, table);
    return entry ? entry->covered : NULL;
}

static sluice_status judge_reads(const load_basis *basis, st_graph *graph, bool *ret_hold, sluice_error *err)
{
    co_claim claim = {graph, .reads = &basis->reads, .verdict = basis->generation, .seen = basis->generation};
    co_finding finding;

    PF_TRY(st_graph_log(graph, basis->reads.incarnation, &claim.log, err));
    PF_TRY(st_log_refresh(claim.log, err));
    PF_TRY(co_arbitrate(&claim, 0, &finding, &(co_found){0}, err));
    *ret_hold = finding == CO_HOLDS;
    return SLUICE_OK;
}

sluice_status load_basis_check(const load_basis *basis, const co_write *write, sluice_error *err)
{
    const st_view *base = st_snapshot_view(write->base);
    bool same = true;

    if (!basis || pf_id_equal(&basis->head, &base->head))
        return SLUICE_OK;
    for (size_t i = 0; same && i < basis->tables.count; i++)
        same = basis->tables.items[i].version == version_of(base, basis->tables.items[i].table);
    if (!same && basis->once && !write->request->creates && !write->request->dry_run) {
        (void)pf_fail(err, SLUICE_WRITE_CONFLICT, "another commit changed a type that this load overwrites");
        pf_hint(err, "pause the other writers, or load in the mode sync");
        return SLUICE_WRITE_CONFLICT;
    }
    same &= basis->reads.incarnation == base->incarnation &&
            pf_sha256_equal(&basis->reads.schema_identity, &base->schema_identity);
    if (same && basis->reads.count > basis->tables.count)
        PF_TRY(judge_reads(basis, write->graph, &same, err));
    if (same)
        return SLUICE_OK;
    (void)pf_fail(err, SLUICE_READ_SET_CHANGED, "another commit changed the rows or the schema that this load matched");
    pf_hint(err, "run it again, or load into a branch and merge that");
    return SLUICE_READ_SET_CHANGED;
}

sluice_status load_basis_read(const load_basis *basis, co_write *write, sluice_error *err)
{
    for (uint32_t i = 0; i < write->delta.edit_count; i++)
        if (write->delta.edits[i].edit.replace && load_basis_covered(basis, write->delta.edits[i].edit.table)) {
            (void)pf_fail(err, SLUICE_USAGE, "a sync of some labels of a shared type cannot change a property's type");
            pf_hint(err, "change it with `schema apply` first");
            return SLUICE_USAGE;
        }
    for (uint32_t i = 0; basis && i < basis->reads.count; i++)
        PF_TRY(co_read_set_add(&write->reads, &basis->reads.reads[i], err));
    return SLUICE_OK;
}

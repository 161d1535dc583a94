/*
 * Comparing the usage of statements with the rows that other commits have touched (query/graph/usage.h).
 *
 * | the other commits have changed       | the plan has changed it | result                                        |
 * |--------------------------------------|-------------------------|-----------------------------------------------|
 * | a property that is not used          | no                      | their value stays                             |
 * | one that is only written             | yes, or deletes the row | the plan's value replaces it                  |
 * | one that is only written             | no                      | suspect if it may have set the old value      |
 * | one that is read, or a hidden column | either                  | suspect                                       |
 * | the row's existence                  | either                  | suspect                                       |
 *
 * A suspect row changes the outcome if it was listed, reached, yielded or sought.
 */
#include "platform/check.h"
#include "query/graph/graph_identity.h"
#include "query/graph/graph_impl.h"
#include "query/graph/usage.h"
#include "store/labels/element_text.h"
#include "store/schema/row_properties.h"

#define SUSPECTS_MAX ((size_t)1 << 20)
#define FILTER_BITS  ((size_t)1 << 17)

typedef struct versions { /* of one row */
    qy_usage_check *all;
    qy_table_usage *use;
    const qy_touched_row *row;
    qy_table *tables[QY_VERSIONS];
    sluice_error *err;
    int holder, labels; /* the hidden properties with spilled values and with labels; negative: none */
} versions;

static bool exists(const versions *of, qy_version version)
{
    return of->row->places[version] != QY_NO_ROW;
}

static qy_ref ref_in(const versions *of, qy_version version)
{
    PF_ASSERT(exists(of, version));
    return qy_row(of->tables[version], of->row->places[version]);
}

static sluice_status read_property(const versions *of, qy_version version, qy_name *name, qy_value *ret_value)
{
    return qy_row_property(of->all->graphs[version], ref_in(of, version), name, &of->all->values_, ret_value, of->err);
}

/* ---- differences from QY_BEFORE ---- */

/* `column`: in the layout, where an edge's endpoints come first. */
static sluice_status compare_cells(const versions *of, qy_version later, uint32_t column, bool *ret_differs)
{
    st_column cells[2];
    uint64_t rows[2];
    for (unsigned i = 0; i < 2; i++) {
        const qy_version version = i == 0 ? QY_BEFORE : later;
        PF_TRY(st_element_column((st_element){of->tables[version]->reader, ref_in(of, version).id}, column, &cells[i],
                                 &rows[i], of->err));
    }
    *ret_differs = !st_value_same(&cells[0], rows[0], &cells[1], rows[1]);
    return SLUICE_OK;
}

static sluice_status compare_column(const versions *of, qy_version later, int column, bool *ret_differs)
{
    *ret_differs = false;
    return column < 0 ? SLUICE_OK
                      : compare_cells(of, later, qy_first_property(of->tables[later]) + (uint32_t)column, ret_differs);
}

/* Spilled values are compared as tagged JSON: 1 is not 1.0, and the writers' spellings do not count. */
static sluice_status compare_property(const versions *of, qy_version later, qy_name *name, bool *ret_differs)
{
    const qy_table *table = of->tables[QY_BEFORE];
    pf_buffer *texts = of->all->texts_;
    PF_TRY(compare_column(of, later, qy_table_column(table, name), ret_differs));
    if (*ret_differs)
        return SLUICE_OK;
    PF_TRY(compare_column(of, later, of->holder, ret_differs));
    if (!*ret_differs)
        return SLUICE_OK;
    for (unsigned i = 0; i < 2; i++) {
        qy_value value;
        texts[i].length = 0;
        PF_TRY(read_property(of, i == 0 ? QY_BEFORE : later, name, &value));
        PF_TRY(qy_to_json(&(qy_context){.arena = &of->all->values_, .err = of->err}, value, QY_JSON_TAGGED, &texts[i]));
    }
    *ret_differs = texts[0].length != texts[1].length || memcmp(texts[0].data, texts[1].data, texts[0].length) != 0;
    return SLUICE_OK;
}

static bool may_be_written(const versions *of)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(&of->use->written, &of->row->id, pf_compare_u64);
    return !of->use->knows_written || (at < of->use->written.count && of->use->written.items[at] == of->row->id);
}

static bool uses_entire_column(const versions *of, uint32_t column)
{
    const qy_table *table = of->tables[QY_BEFORE];
    if (of->use->reads_all)
        return true;
    if ((int)column == of->holder) /* an effect holds all of its members */
        return of->use->writes_extra && !of->all->completed && may_be_written(of);
    return st_property_is_hidden(&table->type->properties[column]) || st_type_key_has(table->type, column);
}

static sluice_status check_update(const versions *of, bool *ret_is_suspect)
{
    *ret_is_suspect = of->row->is_edited && of->use->creates && of->use->deletes; /* the plan may have replaced it */
    for (uint32_t end = 0; end < qy_first_property(of->tables[QY_BEFORE]) && !*ret_is_suspect; end++)
        PF_TRY(compare_cells(of, QY_NOW, end, ret_is_suspect)); /* a deleted edge's id may be given again */
    for (uint32_t i = 0; i < of->tables[QY_BEFORE]->type->property_count && !*ret_is_suspect; i++)
        if (uses_entire_column(of, i))
            PF_TRY(compare_column(of, QY_NOW, (int)i, ret_is_suspect));
    for (size_t i = 0; i < of->use->properties.count && !*ret_is_suspect; i++) {
        qy_used_property *property = &of->use->properties.items[i];
        bool is_overwritten = true;
        if (!(property->uses & QY_USE_READ) && !may_be_written(of))
            continue;
        PF_TRY(compare_property(of, QY_NOW, &property->name, ret_is_suspect));
        if (!*ret_is_suspect || property->uses & QY_USE_READ || !of->row->is_edited)
            continue;
        if (exists(of, QY_PLANNED))
            PF_TRY(compare_property(of, QY_PLANNED, &property->name, &is_overwritten));
        *ret_is_suspect = !is_overwritten;
    }
    return SLUICE_OK;
}

/* ---- suspects ---- */

static bool counts_without_search(const versions *of)
{
    const qy_table_usage *use = of->use;
    const bool can_be_skipped =
        !exists(of, QY_NOW) && of->all->only_updates && (of->all->completed || !may_be_written(of));
    return use->is_listed || (exists(of, QY_BEFORE) && (use->is_reached || (use->is_yielded && !can_be_skipped)));
}

/* Adds the hashes by which a search could find this version. */
static sluice_status add_suspect(const versions *of, qy_version version)
{
    qy_graph *graph = of->all->graphs[version];
    uint64_t identities[2];
    qy_ref ends[2];
    if (!exists(of, version))
        return SLUICE_OK;
    for (size_t number = 0; number < of->use->searches.count; number++) {
        const qy_names *names = &of->use->searches.items[number];
        uint64_t hash = 0;
        for (size_t i = 0; i < names->count; i++) {
            qy_value value;
            PF_TRY(read_property(of, version, &names->items[i], &value));
            PF_TRY(qy_hash_all(graph, &value, 1, &hash, of->err));
        }
        PF_TRY(PF_ARRAY_PUSH(&of->all->suspects_, of->err, qy_hash_sought(of->use, number, hash)));
    }
    if (!of->use->is_sought_by_endpoints)
        return SLUICE_OK;
    PF_TRY(qy_graph_endpoints(graph, ref_in(of, version), &ends[0], &ends[1], of->err));
    for (unsigned end = 0; end < 2; end++)
        PF_TRY(qy_graph_identity(graph, ends[end], &identities[end], of->err));
    return PF_ARRAY_PUSH(&of->all->suspects_, of->err, qy_hash_sought(of->use, identities[0], identities[1]));
}

void qy_compare_sought(qy_usage_check *all)
{
    uint8_t filter[FILTER_BITS / 8] = {0};
    PF_ARRAY_SORT(&all->suspects_, pf_compare_u64);
    for (size_t i = 0; i < all->suspects_.count; i++)
        filter[all->suspects_.items[i] % FILTER_BITS / 8] |= (uint8_t)(1u << all->suspects_.items[i] % 8);
    for (size_t i = 0; all->suspects_.count > 0 && !all->differs && i < all->usage->sought.count; i++) {
        const uint64_t hash = all->usage->sought.items[i];
        all->differs = filter[hash % FILTER_BITS / 8] >> hash % 8 & 1 &&
                       bsearch(&hash, all->suspects_.items, all->suspects_.count, sizeof hash, pf_compare_u64);
    }
}

/* ---- one row ---- */

static sluice_status complete_row(const versions *of, uint32_t type)
{
    qy_graph *graph = of->all->completed;
    qy_table *table = qy_stored_table(graph, type);
    const qy_ref row = qy_row(table, of->row->places[QY_NOW]);
    bool differs = false;
    qy_value value;
    PF_TRY(qy_table_open(graph, table, of->err));
    PF_TRY(qy_note_scan(graph, table, of->err)); /* which is cheaper than a probe for each row */
    if (!exists(of, QY_PLANNED))                 /* then the plan deletes all of its edges too */
        return qy_graph_delete(graph, row, true, of->err);
    for (size_t i = 0; i < of->use->properties.count; i++) {
        qy_used_property *property = &of->use->properties.items[i];
        if (!(property->uses & QY_USE_WRITTEN))
            continue;
        PF_TRY(compare_property(of, QY_PLANNED, &property->name, &differs));
        if (!differs)
            continue;
        PF_TRY(read_property(of, QY_PLANNED, &property->name, &value));
        PF_TRY(qy_graph_set(graph, row, &property->name, value, of->err));
    }
    PF_TRY(compare_column(of, QY_PLANNED, of->labels, &differs));
    if (!differs)
        return SLUICE_OK;
    PF_TRY(
        qy_cell(of->all->graphs[QY_PLANNED], ref_in(of, QY_PLANNED), of->labels, &of->all->values_, &value, of->err));
    return qy_put_cell(graph, row, of->labels, value, of->err);
}

sluice_status qy_compare_row(qy_usage_check *all, qy_table_usage *use, uint32_t type, const qy_touched_row *row,
                             sluice_error *err)
{
    const qy_table *table = qy_stored_table(all->graphs[QY_NOW], type);
    const st_properties view = st_properties_of(table->type);
    const int first = (int)qy_first_property(table);
    versions of = {all,
                   use,
                   row,
                   .err = err,
                   .holder = st_properties_holder(&view).column - first,
                   .labels = view.label_column - first};
    bool is_suspect = exists(&of, QY_BEFORE) != exists(&of, QY_NOW);
    PF_ASSERT(!row->is_edited || (all->completed && exists(&of, QY_BEFORE)));
    pf_arena_reset(&all->values_);
    for (qy_version version = QY_BEFORE; version < QY_VERSIONS; version++) {
        if (!exists(&of, version))
            continue;
        of.tables[version] = qy_stored_table(all->graphs[version], type);
        PF_TRY(qy_table_open(all->graphs[version], of.tables[version], err));
    }
    if (exists(&of, QY_BEFORE) && exists(&of, QY_NOW))
        PF_TRY(check_update(&of, &is_suspect));
    if (is_suspect) {
        all->differs |= counts_without_search(&of) || all->suspects_.count >= SUSPECTS_MAX;
        PF_TRY(add_suspect(&of, QY_BEFORE));
        return add_suspect(&of, QY_NOW); /* if it was not sought, the plan has at most copied it, or skips it */
    }
    return row->is_edited ? complete_row(&of, type) : SLUICE_OK;
}

void qy_usage_check_free(qy_usage_check *all)
{
    PF_ARRAY_FREE(&all->suspects_);
    pf_arena_free(&all->values_);
    pf_buffer_free(&all->texts_[0]);
    pf_buffer_free(&all->texts_[1]);
}

/*
 * Where the stored row of a node differs from the cells of its input, so that the edges of its links must differ too.
 *
 *   skipped rows  Under --on-error skip, the loader decides which rows it stores, and names the others
 *                 (adapters/load/load_followed.h). The next attempt derives nothing from those.
 *   defaults      The loader stores a property's default for a missing value. A pass over a link puts it into the row's cell.
 */
#include "ops/input/import/links.h"

/* ---- skipped rows ---- */

typedef struct imp_skipped_row {
    uint64_t table, place; /* see find_place */
    const char *type;
} imp_skipped_row;

static int compare_rows(const void *one, const void *other)
{
    const imp_skipped_row *a = one, *b = other;
    return a->table != b->table ? pf_compare_u64(&a->table, &b->table) : pf_compare_u64(&a->place, &b->place);
}

/* The loader names a row by its line, unless that does not tell the rows apart. */
static bool may_share_lines(const imp_table *table, const imp_mapping *nodes)
{
    return nodes->stream && (table->document || table->converted);
}

bool imp_is_followed(imp_job *job, const imp_mapping *nodes)
{
    if (!job->options.skip_bad_rows || nodes->type->edge || nodes->if_missing)
        return false;
    const uint32_t type = (uint32_t)(nodes->type - job->schema->types);
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            const bool looks_up = (m->to_column || m->omits_dangling) && m->type->edge && m->type->to == type;
            if (looks_up || (m->type->edge && m->type->from == type && imp_linked_property(job, table, m)))
                return true;
        }
    return false;
}

sluice_status imp_note_extracted(imp_job *job, const imp_table *table, imp_mapping *mapping, sluice_error *err)
{
    if (!job->options.skipped || mapping->type->edge || !may_share_lines(table, mapping))
        return SLUICE_OK;
    PF_ASSERT(!job->task);
    PF_TRY(PF_ARENA_RESERVE(&job->arena, &mapping->rows, 1, err));
    mapping->rows.items[mapping->rows.count++] = table->row;
    return SLUICE_OK;
}

/* Twice the line, or twice the number of the row plus one. */
static uint64_t find_place(const imp_table *table, const imp_mapping *nodes, const co_load_skipped *row)
{
    if (!may_share_lines(table, nodes))
        return 2 * row->line;
    PF_ALWAYS(row->record < nodes->rows.count);
    return 2 * nodes->rows.items[row->record] + 1;
}

sluice_status imp_take_skipped_rows(imp_job *job, sluice_error *err)
{
    const co_load_skipped *rows = (const void *)job->skipped.data;
    const size_t count = job->skipped.length / sizeof *rows;
    size_t at = 0;
    uint64_t input = 0;

    IMP_NEW(job, job->skipped_rows.items, count + 1);
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++, input++) {
            const char *type = imp_format(job, "%s", m->type->name);
            for (; at < count && rows[at].input == input; at++)
                job->skipped_rows.items[at] = (imp_skipped_row){table->number, find_place(table, m, &rows[at]), type};
        }
    PF_ALWAYS(at == count);
    job->skipped_rows.count = count;
    PF_ARRAY_SORT(&job->skipped_rows, compare_rows);
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

static bool is_listed(const imp_job *job, imp_skipped_row sought, const st_type_def *node)
{
    const imp_skipped_row *rows = job->skipped_rows.items;

    for (size_t i = PF_ARRAY_LOWER_BOUND(&job->skipped_rows, &sought, compare_rows);
         i < job->skipped_rows.count && compare_rows(&rows[i], &sought) == 0; i++)
        if (!node || strcmp(rows[i].type, node->name) == 0)
            return true;
    return false;
}

bool imp_is_skipped(const imp_job *job, const imp_table *table, const st_type_def *node)
{
    if (job->skipped_rows.count == 0)
        return false;
    return is_listed(job, (imp_skipped_row){table->number, .place = 2 * table->line}, node) ||
           is_listed(job, (imp_skipped_row){table->number, .place = 2 * table->row + 1}, node);
}

/* ---- defaults ---- */

typedef struct imp_link_default {
    struct imp_link_default *next;
    uint32_t column;
    wk_cell value;
    bool is_required;     /* so an empty cell gets it too */
    uint32_t stored_keys; /* the set of the nodes that keep their value if their row lacks it; 0: none do */
} imp_link_default;

bool imp_has_default(const st_property *property)
{
    return property->default_value.present && !property->default_value.is_null;
}

sluice_status imp_add_absent_column(imp_job *job, imp_table *table, const char *name, uint32_t *ret_column,
                                    sluice_error *err)
{
    table->count += table->absent_columns;
    *ret_column = table->count;
    const sluice_status status = imp_column_add(job, table, (wk_name){name, strlen(name)}, WK_UNTYPED, err);
    table->absent_columns += status == SLUICE_OK && !table->json; /* any record of JSON may lack a member */
    table->count -= table->absent_columns;
    return status;
}

static sluice_status format_default(imp_job *job, const st_type_def *node, int property, wk_cell *ret_cell,
                                    sluice_error *err)
{
    st_column_spec *specs = NULL;
    st_column_builder *builder = NULL;
    st_column value;
    uint32_t count = 0;
    sluice_status status;

    PF_TRY(st_type_columns(job->schema, node, &specs, &count, err));
    PF_GOTO(status, done, st_column_builder_new(&specs[property], &builder, err));
    PF_GOTO(status, done, st_value_append(&node->properties[property].default_value, builder, err));
    st_builder_view(builder, &value);
    job->key.length = 0;
    PF_GOTO(status, done, st_value_text(&value, 0, &job->key, err));
    ret_cell->kind = st_type_has_items(node->properties[property].type) ? WK_CELL_LIST : WK_CELL_QUOTED;
    ret_cell->text = imp_format(job, "%.*s", (int)job->key.length, (const char *)job->key.data);
    ret_cell->length = strlen(ret_cell->text);
done:
    st_column_builder_free(builder);
    st_type_columns_free(specs, count);
    return status;
}

sluice_status imp_open_defaults(imp_job *job, const imp_table *table, imp_mapping *link, sluice_error *err)
{
    const char *names[ST_KEY_MEMBERS_MAX];

    link->defaults = NULL;
    for (uint32_t i = 0, count = imp_list_linked(job, table, link, names); i < count; i++) {
        const st_type_def *node = &job->schema->types[link->type->from];
        const int property = st_type_find_property(node, names[i]);
        imp_link_default *added;
        bool is_kept = job->options.mode == CO_LOAD_UPSERT;
        if (property < 0 || !imp_has_default(&node->properties[property]))
            continue;
        IMP_NEW(job, added, 1);
        *added = (imp_link_default){link->defaults, link->members[1].columns[i],
                                    .is_required = !node->properties[property].nullable};
        link->defaults = added;
        PF_TRY(format_default(job, node, property, &added->value, err));
        if (job->options.mode == CO_LOAD_SYNC && job->base)
            PF_TRY(imp_keeps_absent(job, table, node, names[i], &is_kept, err));
        if (!is_kept || link->from_row)
            continue;
        added->stored_keys = ++job->sets;
        PF_TRY(imp_include_stored_keys(job, added->stored_keys, node->name, IMP_ON_SOUGHT, err));
    }
    return SLUICE_OK;
}

sluice_status imp_fill_defaults(imp_job *job, imp_table *table, const imp_mapping *link, bool *ret_was_absent,
                                sluice_error *err)
{
    *ret_was_absent = false;
    IMP_EACH (const imp_link_default, usual, link->defaults) {
        wk_cell *cell = &table->cells[usual->column];
        const imp_key *stored = NULL;
        if (usual->column >= table->count) /* no scan sets its cell */
            *cell = (wk_cell){WK_CELL_ABSENT, "", 0};
        const bool is_absent = cell->kind == WK_CELL_ABSENT;
        if (cell->kind > WK_CELL_NULL || !(is_absent || usual->is_required) || !imp_has_link_source(table, link))
            continue;
        if (is_absent && usual->stored_keys) {
            PF_TRY(imp_key_of_row(job, table, &job->schema->types[link->type->from], &link->members[0], err));
            PF_TRY(imp_key_seek(job, usual->stored_keys, &stored, err));
        }
        if (stored)
            continue;
        *cell = usual->value;
        *ret_was_absent |= is_absent;
    }
    return SLUICE_OK;
}

/*
 * A link may refer to a column that is not the key. If a write changes a node's value in it, then the rows that refer to the old
 * value keep their edges to a node that no longer has it. Such a write is refused, unless its inputs have all those rows.
 *
 * The stored values of the column are read only if an input has it, and the stored edges only if one of those values changes.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"

typedef struct target_check {
    imp_job *job;
    const imp_stored_link *link;
    const st_type_def *node, *target, *edges; /* in job->schema */
    uint32_t
        given; /* set of the inputs' targets. An entry has the place of its last row, and row_hash is that of its value */
    uint32_t changed; /* those whose stored value differs */
    uint32_t sources; /* of the inputs' rows that have the link */
    bool has_changed;
    imp_example refused;
} target_check;

static sluice_status keep_last(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                               sluice_error *err)
{
    (void)job, (void)context, (void)is_new, (void)err;
    *entry = mention->key;
    return SLUICE_OK;
}

/* The column from which a mapping fills the referenced property; IMP_NONE. */
static uint32_t find_values(const target_check *check, const imp_mapping *mapping)
{
    if (mapping->type != check->target || mapping->members[0].count != check->target->key_count)
        return IMP_NONE;
    return imp_source_of(mapping, check->link->target->name);
}

static sluice_status add_target(const target_check *check, const imp_table *table, const imp_mapping *mapping,
                                sluice_error *err)
{
    imp_job *job = check->job;
    const uint32_t column = find_values(check, mapping);
    uint64_t value = 0;

    if (table->cells[column].kind == WK_CELL_ABSENT || !imp_selects(job, table, mapping))
        return SLUICE_OK;
    if (imp_has_value(table, column)) {
        PF_TRY(imp_key_set(job, &table->cells[column], check->link->target->type, err));
        value = imp_key_digest(job, 0).hash | 1;
    }
    PF_TRY(imp_key_of_row(job, table, check->target, &mapping->members[0], err));
    imp_mention mention = imp_mention_of(job, table, check->given);
    mention.key.row_hash = value;
    return imp_collect(job, &mention, err);
}

static bool has_sources(const target_check *check, const imp_mapping *mapping)
{
    if (mapping->type != check->edges || mapping->has_only_defaults)
        return false;
    return mapping->keys[1] != IMP_NONE && mapping->members[0].count > 0 &&
           mapping->members[0].count == check->node->key_count;
}

static sluice_status read_row(void *context, imp_table *table, sluice_error *err)
{
    const target_check *check = context;

    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        if (!imp_has_values(table, &m->members[0]))
            continue;
        if (find_values(check, m) != IMP_NONE && !imp_is_skipped(check->job, table, check->target))
            PF_TRY(add_target(check, table, m, err));
        if (!has_sources(check, m) || table->cells[m->keys[1]].kind == WK_CELL_ABSENT ||
            imp_is_skipped(check->job, table, check->node))
            continue;
        PF_TRY(imp_key_of_row(check->job, table, check->node, &m->members[0], err));
        PF_TRY(imp_collect(check->job, &(imp_mention){.key = imp_key_digest(check->job, check->sources)}, err));
    }
    return SLUICE_OK;
}

static uint64_t count_rows(void *context, const imp_table *table)
{
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        if (find_values(context, m) != IMP_NONE || has_sources(context, m))
            return IMP_ALL_ROWS;
    return 0;
}

static sluice_status compare_stored_target(imp_job *job, void *context, const imp_stored_row *row, sluice_error *err)
{
    target_check *check = context;
    const st_column *value = &row->columns[row->count - 1];

    PF_TRY(imp_key_of_stored(job, row->columns, row->count - 1, row->row, err));
    const imp_key *found = imp_key_find(job, check->given);
    if (!found || st_column_is_null(value, row->row))
        return SLUICE_OK;
    imp_key given = *found;
    PF_TRY(imp_key_of_stored(job, value, 1, row->row, err));
    if ((imp_key_digest(job, 0).hash | 1) == given.row_hash)
        return SLUICE_OK;
    PF_TRY(imp_tally(job, &check->has_changed, sizeof check->has_changed, imp_merge_flags, err));
    check->has_changed = true;
    given.set = check->changed;
    return imp_collect(job, &(imp_mention){.key = given}, err);
}

static sluice_status check_stored_edge(imp_job *job, void *context, const imp_stored_row *row, sluice_error *err)
{
    target_check *check = context;

    PF_TRY(imp_key_of_stored(job, &row->columns[1], 1, row->row, err));
    const imp_key *changed = imp_key_find(job, check->changed);
    if (!changed)
        return SLUICE_OK;
    const imp_example at = {"", &job->tables[changed->table], changed->line, changed->line};
    PF_TRY(imp_key_of_stored(job, row->columns, 1, row->row, err));
    if (imp_key_find(job, check->sources))
        return SLUICE_OK;
    PF_TRY(imp_tally(job, &check->refused, sizeof check->refused, imp_merge_example, err));
    if (imp_example_precedes(&at, &check->refused))
        check->refused = at;
    return SLUICE_OK;
}

static sluice_status scan_stored(imp_job *job, imp_stored *stored, sluice_error *err)
{
    PF_TRY(imp_stored_open(job, stored, err));
    stored->is_probed = false; /* no run finds these rows by what the inputs say */
    return imp_stored_scan(job, stored, err);
}

/* Is there an input with the referenced column, while some edges of the link stay? */
static bool may_strand_edges(const target_check *check)
{
    const imp_job *job = check->job;
    bool has_values = false, has_edges = false;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            has_values |= find_values(check, m) != IMP_NONE;
            has_edges |= m->type == check->edges && !m->has_only_defaults;
        }
    return has_values && !(has_edges && imp_replaces_types(job));
}

/* A sync or an overwrite may also empty the referenced column, because its input lacks that. */
static sluice_status check_emptied(const target_check *check, sluice_error *err)
{
    imp_job *job = check->job;
    const char *name = check->link->target->name;

    if (job->options.mode == CO_LOAD_UPSERT || imp_has_input_for(job, check->link->edges))
        return SLUICE_OK;
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            bool is_kept = true;
            if (m->type == check->target && m->headings && imp_source_of(m, name) == IMP_NONE)
                PF_TRY(imp_keeps_absent(job, table, check->target, name, &is_kept, err));
            if (!is_kept)
                return imp_fail(table, 0, SLUICE_CONSTRAINT_ENDPOINT, "add the column", err,
                                "column %s is missing, but the link from %s.%s refers to its values", name,
                                check->node->name, check->link->column->name);
        }
    return SLUICE_OK;
}

static sluice_status check_link(imp_job *job, const imp_stored_link *link, sluice_error *err)
{
    target_check check = {job, link, .edges = st_schema_find(job->schema, link->edges->name)};

    if (!check.edges)
        return SLUICE_OK;
    check.node = &job->schema->types[check.edges->from];
    check.target = &job->schema->types[check.edges->to];
    PF_TRY(check_emptied(&check, err));
    if (!may_strand_edges(&check))
        return SLUICE_OK;
    check.given = ++job->sets;
    check.changed = ++job->sets;
    check.sources = ++job->sets;
    const imp_combiner combiner = {&check, .combine = keep_last};
    PF_TRY(imp_pass_run(job, &(imp_pass){&check, count_rows, .each = read_row, .combiner = combiner}, err));
    imp_stored values = {check.target->name, link->target->name, IMP_FOR_ADVICE, compare_stored_target,
                         .combiner = combiner};
    PF_TRY(scan_stored(job, &values, err));
    imp_stored edges = {check.edges->name, NULL, IMP_FOR_ADVICE, check_stored_edge, .combiner = combiner};
    if (check.has_changed)
        PF_TRY(scan_stored(job, &edges, err));
    if (!check.refused.shown)
        return SLUICE_OK;
    return imp_fail(
        check.refused.table, check.refused.line, SLUICE_CONSTRAINT_ENDPOINT,
        imp_format(job, "add the rows of %s that refer to this node, so that their edges follow", check.node->name),
        err, "column %s: the value changes, but the link from %s.%s has stored edges that refer to the old one",
        link->target->name, check.node->name, link->column->name);
}

sluice_status imp_check_link_targets(imp_job *job, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);
    sluice_status status = SLUICE_OK;

    if (!record || job->options.mode == CO_LOAD_INSERT || job->options.mode == CO_LOAD_DELETE || job->repeats)
        return SLUICE_OK;
    for (size_t i = 0; i < record->links.count && status == SLUICE_OK; i++)
        if (record->links.items[i].target)
            status = check_link(job, &record->links.items[i], err);
    imp_keys_clear(job);
    return status;
}

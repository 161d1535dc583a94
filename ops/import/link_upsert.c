/*
 * An upsert deletes nothing, so it would keep the edge of a reference that a row no longer has. Such an upsert is refused.
 *
 * For each edge type that links fill, the inputs' rows and their edges go into two sets. A stored edge is stale if its
 * source is among those rows and the edge is not.
 */
#include "ops/import/links.h"

typedef struct link_check {
    imp_job *job;
    const st_type_def *type;
    uint32_t sources; /* set of keys; an entry has the place of its row */
    uint32_t edges;   /* set of pairs of keys */

    /* Of the mapping that is being read */
    const imp_mapping *mapping;
    uint32_t rows;    /* set of keys; row_hash is the `targets` of the last row with that key */
    imp_key source;   /* of the current row */
    uint64_t targets; /* the sum of their hashes */
} link_check;

/* A plan without "items" has a link if it makes the edges TYPE_COLUMN from a property of the same rows. */
static bool is_link(imp_job *job, const imp_table *table, const imp_mapping *edges)
{
    const st_type_def *types = job->schema->types, *type = edges->type;

    if (!type->edge || edges->keys[0] == IMP_NONE || types[type->from].key_count != 1 || types[type->to].key_count != 1)
        return false;
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        for (uint32_t i = 0; m->type == &types[type->from] && m->keys[0] == edges->keys[0] && i < m->count; i++)
            if (m->sources[i] == edges->keys[1] &&
                (edges->form ||
                 strcmp(type->name, imp_format(job, "%s_%.*s", m->type->name, (int)strcspn(m->headings[i].text, ":"),
                                               m->headings[i].text)) == 0))
                return true;
    return false;
}

static st_type key_type(const imp_job *job, uint32_t node)
{
    const st_type_def *type = &job->schema->types[node];
    return type->properties[type->key[0]].type;
}

static sluice_status refuse(const link_check *check, const imp_table *table, uint64_t line, sluice_error *err)
{
    const char *columns = "";

    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        if (m->type == check->type && is_link(check->job, table, m))
            columns =
                imp_format(check->job, "%s%s%s", columns, columns[0] ? " or " : "", table->columns[m->keys[1]].name);
    return imp_fail(table, line, SLUICE_CONSTRAINT_CARDINALITY,
                    "--mode sync replaces such edges, given all rows; or give each row once, and first delete its old "
                    "edge with `load --mode delete`",
                    err, "column %s: the reference changes, and an upsert would keep the row's old edge of %s", columns,
                    check->type->name);
}

/* Makes job->key, which is a target's, that of the edge. */
static sluice_status append_source(imp_job *job, const imp_key *source, sluice_error *err)
{
    PF_TRY(pf_buffer_append(&job->key, &source->hash, sizeof source->hash, err));
    return pf_buffer_append(&job->key, &source->check, sizeof source->check, err);
}

static sluice_status add_edge(void *context, const wk_cell *key, const wk_fault *fault, sluice_error *err)
{
    link_check *check = context;
    imp_key *added;

    if (fault) /* imp_split has rejected it */
        return SLUICE_OK;
    PF_TRY(imp_key_set(check->job, key, key_type(check->job, check->type->to), err));
    check->targets += imp_key_digest(check->job, 0).hash | 1;
    PF_TRY(append_source(check->job, &check->source, err));
    return imp_key_add(check->job, check->edges, &added, err);
}

static sluice_status add_row(void *context, imp_table *table, sluice_error *err)
{
    link_check *check = context;
    imp_job *job = check->job;
    const imp_mapping *mapping = check->mapping;
    imp_key *entry;

    for (const imp_condition *c = mapping->where; c < mapping->where + mapping->where_count; c++)
        if (c->value->kind == ST_NODE_STRING &&
            !imp_equals((wk_name){table->cells[c->column].text, table->cells[c->column].length}, c->value->text))
            return SLUICE_OK; /* a row of another type */
    if (!imp_has_value(table, mapping->keys[0]) || table->cells[mapping->keys[1]].kind == WK_CELL_ABSENT)
        return SLUICE_OK;
    PF_TRY(imp_key_set(job, &table->cells[mapping->keys[0]], key_type(job, check->type->from), err));
    check->source = imp_key_digest(job, check->rows);
    PF_TRY(imp_key_get(job, check->sources, &entry, err));
    entry->table = table->number & 0xFFFFFF;
    entry->line = table->line & 0xFFFFFFFFFF;
    check->targets = 0;
    if (mapping->form || !imp_selects(job, table, mapping))
        PF_TRY(imp_each_target(job, table, mapping, add_edge, check, err));
    else /* the empty text is a key too */
        PF_TRY(add_edge(check, &table->cells[mapping->keys[1]], NULL, err));
    PF_TRY(imp_key_insert(job, check->source, &entry, err));
    if (entry->row_hash && entry->row_hash != check->targets)
        return refuse(check, table, table->line, err);
    entry->row_hash = check->targets;
    return SLUICE_OK;
}

static sluice_status check_stored_edge(imp_job *job, void *context, const st_batch *batch, uint64_t row,
                                       sluice_error *err)
{
    const link_check *check = context;

    PF_TRY(imp_key_of_stored(job, batch->columns, 1, row, err));
    const imp_key *source = imp_key_find(job, check->sources);
    if (!source)
        return SLUICE_OK;
    PF_TRY(imp_key_of_stored(job, &batch->columns[1], 1, row, err));
    PF_TRY(append_source(job, source, err));
    return imp_key_find(job, check->edges) ? SLUICE_OK : refuse(check, &job->tables[source->table], source->line, err);
}

static sluice_status check_type(imp_job *job, const st_type_def *type, sluice_error *err)
{
    link_check check = {.job = job, .type = type, .sources = job->sets + 1, .edges = job->sets + 2};

    job->sets += 2;
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (m->type != type || !is_link(job, table, m))
                continue;
            /* The files of one link share a set, so that a row in two of them is compared with itself. */
            if (!check.mapping || check.mapping->keys[1] != m->keys[1])
                check.rows = ++job->sets;
            check.mapping = m;
            PF_TRY(imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, add_row, &check, .with_malformed = false}, err));
        }
    return check.mapping ? imp_scan_stored(job, type->name, NULL, check_stored_edge, &check, err) : SLUICE_OK;
}

sluice_status imp_check_links(imp_job *job, sluice_error *err)
{
    if (job->options.mode != CO_LOAD_UPSERT)
        return SLUICE_OK;
    sluice_status status = imp_lookups_open(job, err);
    for (uint32_t i = 0; i < job->schema->type_count && status == SLUICE_OK; i++)
        if (job->schema->types[i].edge)
            status = check_type(job, &job->schema->types[i], err);
    imp_lookups_close(job);
    imp_keys_clear(job);
    return status;
}

/*
 * An upsert deletes nothing, so it would keep the edge of a reference that a row no longer has. Such an upsert is refused.
 * With --as-before it moves the edge instead: the load deletes the stale edges, and gets only those that the graph lacks.
 *
 * For each edge type that links fill, the inputs' rows and their edges go into two sets. A stored edge is stale if its
 * source is among those rows and the edge is not.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"

/* The last two skip each row whose key a later one repeats. */
typedef enum link_pass { ADD_ALL_ROWS, ADD_LAST_ROWS, WRITE_NEW_EDGES } link_pass;

typedef struct link_check {
    imp_job *job;
    const st_type_def *type;
    uint32_t sources;             /* set of keys; an entry has the place of its row */
    uint32_t edges;               /* set of pairs of keys */
    const st_column_spec *target; /* the edges' second column */
    st_column_builder *composite; /* for one value of it, if that is a composite key; else NULL */

    /* If edges move */
    st_row_set *stale;        /* the ids of those to delete; NULL: none may be */
    uint32_t present;         /* set of the pairs that the graph or the load has */
    bool has_superseded_rows; /* with other references than the last row of their key */

    /* Of the mapping that is being read */
    link_pass pass;
    const imp_table *table;
    const imp_mapping *mapping;
    uint32_t rows;    /* set of keys; row_hash is the `targets` of the last row with that key */
    imp_key source;   /* of the current row */
    uint64_t targets; /* the sum of their hashes */
} link_check;

/* A plan without "items" has a link if it makes the edges TYPE_COLUMN from a property of the same rows. */
const char *imp_linked_property(imp_job *job, const imp_table *table, const imp_mapping *edges)
{
    const st_type_def *types = job->schema->types, *type = edges->type;

    if (!type->edge || edges->keys[0] == IMP_NONE || types[type->from].key_count != 1)
        return NULL;
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        for (uint32_t i = 0; m->type == &types[type->from] && m->keys[0] == edges->keys[0] && i < m->count; i++) {
            if (m->sources[i] != edges->keys[1])
                continue;
            const char *name = imp_format(job, "%.*s", (int)strcspn(m->headings[i].text, ":"), m->headings[i].text);
            if (edges->form || strcmp(type->name, imp_format(job, "%s_%s", m->type->name, name)) == 0)
                return name;
        }
    return NULL;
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
        if (m->type == check->type && imp_linked_property(check->job, table, m))
            columns =
                imp_format(check->job, "%s%s%s", columns, columns[0] ? " or " : "", table->columns[m->keys[1]].name);
    return imp_fail(table, line, SLUICE_CONSTRAINT_CARDINALITY,
                    check->job->recall || check->job->entries || check->job->options.skip_bad_rows
                        ? "--mode sync replaces such edges, given all rows; or give each row once, and first delete "
                          "its old edge with `load --mode delete`"
                        : "with --as-before, the upsert moves such edges; --mode sync replaces them, given all rows",
                    err, "column %s: the reference changes, and an upsert would keep the row's old edge of %s", columns,
                    check->type->name);
}

/* Makes job->key, which is a target's, that of the edge. */
static sluice_status append_source(imp_job *job, const imp_key *source, sluice_error *err)
{
    PF_TRY(pf_buffer_append(&job->key, &source->hash, sizeof source->hash, err));
    return pf_buffer_append(&job->key, &source->check, sizeof source->check, err);
}

/* As imp_split writes the rows of an inferred link. */
static sluice_status write_edge(const link_check *check, const wk_cell *to, sluice_error *err)
{
    const wk_cell *from = &check->table->cells[check->mapping->keys[0]];
    pf_buffer *row = &check->job->key;

    PF_ASSERT(check->mapping->count == 2 && check->mapping->target_field == 1);
    row->length = 0;
    PF_TRY(imp_put_field(row, from->text, from->length, from->kind > WK_CELL_BARE, err));
    PF_TRY(imp_put_field(row, to->text, to->length, to->kind > WK_CELL_BARE, err));
    PF_TRY(pf_buffer_append_format(row, err, "%llu\n", (unsigned long long)check->table->line));
    return imp_stream_put(check->mapping->stream, row->data, row->length, err);
}

/* Makes job->key that of a reference, as imp_key_of_stored does for the endpoint. */
static sluice_status set_target_key(const link_check *check, const wk_cell *key, sluice_error *err)
{
    sluice_error error = {0};
    st_column parsed;

    if (!check->composite)
        return imp_key_set(check->job, key, check->target->type == ST_ROW_ID ? ST_UINT64 : check->target->type, err);
    st_builder_truncate(check->composite, 0);
    if (st_value_parse(check->target, key->text, key->length, check->composite, &error) != SLUICE_OK)
        return imp_key_set(check->job, key, ST_STRING, err); /* the loader reports it */
    st_builder_view(check->composite, &parsed);
    return imp_key_of_stored(check->job, &parsed, 1, 0, err);
}

static sluice_status add_edge(void *context, const wk_cell *key, const wk_fault *fault, sluice_error *err)
{
    link_check *check = context;
    imp_key *added;

    if (fault) /* imp_split has rejected it */
        return SLUICE_OK;
    PF_TRY(set_target_key(check, key, err));
    check->targets += imp_key_digest(check->job, 0).hash | 1;
    PF_TRY(append_source(check->job, &check->source, err));
    PF_TRY(imp_key_add(check->job, check->pass == WRITE_NEW_EDGES ? check->present : check->edges, &added, err));
    return added && check->pass == WRITE_NEW_EDGES ? write_edge(check, key, err) : SLUICE_OK;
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
    if (check->pass != ADD_ALL_ROWS && (entry->table != table->number || entry->line != table->line))
        return SLUICE_OK;
    entry->table = table->number & 0xFFFFFF;
    entry->line = table->line & 0xFFFFFFFFFF;
    check->targets = 0;
    if (mapping->form || !imp_selects(job, table, mapping))
        PF_TRY(imp_each_target(job, table, mapping, add_edge, check, err));
    else /* the empty text is a key too */
        PF_TRY(add_edge(check, &table->cells[mapping->keys[1]], NULL, err));
    PF_TRY(imp_key_insert(job, check->source, &entry, err));
    const bool differs = entry->row_hash && entry->row_hash != check->targets;
    if (differs && !check->stale)
        return refuse(check, table, table->line, err);
    check->has_superseded_rows |= differs;
    entry->row_hash = check->targets;
    return SLUICE_OK;
}

static sluice_status check_stored_edge(imp_job *job, void *context, const st_batch *batch, uint64_t row,
                                       sluice_error *err)
{
    const link_check *check = context;
    imp_key *added;

    PF_TRY(imp_key_of_stored(job, batch->columns, 1, row, err));
    const imp_key *found = imp_key_find(job, check->sources);
    if (!found)
        return SLUICE_OK;
    const imp_key source = *found;
    PF_TRY(imp_key_of_stored(job, &batch->columns[1], 1, row, err));
    PF_TRY(append_source(job, &source, err));
    if (imp_key_find(job, check->edges))
        return check->stale ? imp_key_add(job, check->present, &added, err) : SLUICE_OK;
    return check->stale ? st_row_set_add(check->stale, batch->row_ids[row], err)
                        : refuse(check, &job->tables[source.table], source.line, err);
}

/* Gives the loader the stream that the next pass over this mapping writes, instead of that of imp_split. */
static sluice_status replace_stream(link_check *check, imp_mapping *mapping, sluice_error *err)
{
    co_load_input *input = (void *)check->job->inputs.data;

    while (input->source != &mapping->stream->source)
        input++;
    PF_TRY(imp_stream_new(check->job, &mapping->stream, err));
    input->source = &mapping->stream->source;
    return SLUICE_OK;
}

/* Is it a link whose references are the endpoints? A plan may also give a composite key's members, or positions of rows
 * without a key. */
static bool is_comparable_link(imp_job *job, const imp_table *table, const imp_mapping *m)
{
    return imp_linked_property(job, table, m) &&
           (job->schema->types[m->type->to].key_count == 1 || (m->count == 2 && !m->by_position[1]));
}

static sluice_status read_rows(link_check *check, link_pass pass, sluice_error *err)
{
    imp_job *job = check->job;

    check->pass = pass;
    check->mapping = NULL;
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (m->type != check->type || !is_comparable_link(job, table, m))
                continue;
            /* The files of one link share a set, so that a row in two of them is compared with itself. */
            if (!check->mapping || check->mapping->keys[1] != m->keys[1])
                check->rows = ++job->sets;
            check->mapping = m;
            check->table = table;
            if (pass == WRITE_NEW_EDGES)
                PF_TRY(replace_stream(check, m, err));
            PF_TRY(imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, add_row, check, .with_malformed = false}, err));
        }
    return SLUICE_OK;
}

/* Does each row of the inputs say what all its edges of this type are? Not if it may be skipped, or if another column or file
 * also fills the type. */
static bool can_move(imp_job *job, const st_type_def *type)
{
    const uint32_t recorded = imp_count_recalled_links(job, type->name);
    bool has_links = false;

    if (!job->recall || job->options.skip_bad_rows || !st_schema_find(job->base, type->name))
        return false;
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        uint32_t links = 0;
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (m->type == type && !is_comparable_link(job, table, m))
                return false;
            links += m->type == type;
        }
        if (links > 0 && (links < recorded || (table->json && links > 1)))
            return false;
        has_links |= links > 0;
    }
    return has_links;
}

static sluice_status begin_move(imp_job *job, const st_type_def *type, co_load_moved *moved, sluice_error *err)
{
    st_snapshot *snapshot = NULL;

    PF_TRY(imp_snapshot(job, &snapshot, err));
    const st_view *view = st_snapshot_view(snapshot);
    *moved = (co_load_moved){.type = type->name, .seen = {view->incarnation, view->generation, view->index}};
    st_snapshot_close(snapshot);
    return st_row_set_new(&moved->ids, err);
}

/* `moved` is room for the job's list. */
static sluice_status compare_edges(link_check *check, co_load_moved *moved, sluice_error *err)
{
    imp_job *job = check->job;

    if (can_move(job, check->type)) {
        PF_TRY(begin_move(job, check->type, &moved[job->options.moved_count], err));
        check->stale = moved[job->options.moved_count++].ids;
    }
    PF_TRY(read_rows(check, ADD_ALL_ROWS, err));
    if (check->has_superseded_rows) {
        check->edges = ++job->sets;
        PF_TRY(read_rows(check, ADD_LAST_ROWS, err));
    }
    if (check->mapping)
        PF_TRY(imp_scan_stored(job, check->type->name, NULL, check_stored_edge, check, err));
    if (!check->stale)
        return SLUICE_OK;
    PF_TRY(read_rows(check, WRITE_NEW_EDGES, err));
    return imp_streams_flush(job, err);
}

static sluice_status check_type(imp_job *job, const st_type_def *type, co_load_moved *moved, sluice_error *err)
{
    link_check check = {
        .job = job, .type = type, .sources = job->sets + 1, .edges = job->sets + 2, .present = job->sets + 3};
    st_column_spec *columns = NULL;
    uint32_t count = 0;
    sluice_status status = SLUICE_OK;

    job->sets += 3;
    PF_TRY(st_type_columns(job->schema, type, &columns, &count, err));
    check.target = &columns[1];
    if (check.target->type == ST_STRUCT)
        status = st_column_builder_new(check.target, &check.composite, err);
    if (status == SLUICE_OK)
        status = compare_edges(&check, moved, err);
    st_column_builder_free(check.composite);
    st_type_columns_free(columns, count);
    return status;
}

sluice_status imp_check_links(imp_job *job, sluice_error *err)
{
    co_load_moved *moved;

    if (job->options.mode != CO_LOAD_UPSERT)
        return SLUICE_OK;
    imp_forget_moves(job);
    IMP_NEW(job, moved, job->schema->type_count);
    job->options.moved = moved;
    sluice_status status = imp_lookups_open(job, err);
    for (uint32_t i = 0; i < job->schema->type_count && status == SLUICE_OK; i++)
        if (job->schema->types[i].edge)
            status = check_type(job, &job->schema->types[i], moved, err);
    imp_lookups_close(job);
    imp_keys_clear(job);
    return status;
}

/* See again.h. */
#include "ops/import/again.h"
#include "store/value/value.h"

#define NAMES_SHOWN 64 /* bytes of type names after which a message lists no more */

/* ---- nodes from endpoints ---- */

static bool is_imported_edge(const imp_inference *in, const char *name)
{
    IMP_EACH (const imp_group, group, in->groups)
        IMP_EACH (const imp_pair, pair, group->pairs)
            if (strcmp(pair->name, name) == 0)
                return true;
    return false;
}

/* Are the inputs' endpoints all that the graph knows of these nodes? */
static bool is_made_from_endpoints(const imp_inference *in, const imp_type *node)
{
    const st_schema *base = in->job->base;
    bool made = !node->edge && node->known && !node->first && node->referenced && node->key_count == 1 &&
                node->known->property_count == 1 && node->known->key_count == 1;

    for (const st_type_def *edge = base->types; made && edge < base->types + base->type_count; edge++)
        if (edge->edge && (&base->types[edge->from] == node->known || &base->types[edge->to] == node->known))
            made = is_imported_edge(in, edge->name);
    IMP_EACH (const imp_group, group, in->groups) /* no mapping makes nodes from a column of several types */
        IMP_EACH (const imp_pair, pair, group->pairs)
            for (int end = 0; end < 2; end++)
                made &= (pair->ends[end] == node) == (group->pairs->ends[end] == node);
    return made;
}

sluice_status imp_imply_replaced(imp_inference *in, sluice_error *err)
{
    if (!in->job->base || !imp_replaces_types(in->job) || !imp_option(in->job, "create-nodes")->given)
        return SLUICE_OK;
    IMP_EACH (imp_type, node, in->types)
        if (is_made_from_endpoints(in, node)) {
            PF_TRY(imp_need_all_rows(in->job, err));
            node->implied = true;
        }
    return SLUICE_OK;
}

/* ---- foreign keys ---- */

#define SEVERAL 2u /* instead of a target's hash, which is odd */

typedef struct link_check {
    imp_job *job;
    const imp_mapping *mapping;
    uint32_t set; /* of the nodes with an edge; row_hash is that of its target */
} link_check;

/* Does it make the edges TYPE_COLUMN from a property of the same rows, as --link does? */
static bool is_link(imp_job *job, const imp_table *table, const imp_mapping *edges)
{
    const st_type_def *types = job->schema->types, *type = edges->type;

    if (!type->edge || edges->keys[0] == IMP_NONE || types[type->from].key_count != 1 || types[type->to].key_count != 1)
        return false;
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        for (uint32_t i = 0; m->type == &types[type->from] && m->keys[0] == edges->keys[0] && i < m->count; i++)
            if (m->sources[i] == edges->keys[1] &&
                strcmp(type->name, imp_format(job, "%s_%.*s", m->type->name, (int)strcspn(m->headings[i].text, ":"),
                                              m->headings[i].text)) == 0)
                return true;
    return false;
}

static uint64_t hash_target(const imp_job *job)
{
    return imp_key_digest(job, 0).hash | 1;
}

static sluice_status take_stored_key(imp_job *job, const st_column *column, uint64_t row, sluice_error *err)
{
    job->key.length = 0;
    PF_TRY(st_value_text(column, row, &job->key, err));
    return pf_buffer_append(&job->key, "", 1, err);
}

static sluice_status add_stored_links(const link_check *check, st_scan *scan, sluice_error *err)
{
    imp_job *job = check->job;

    for (;;) {
        const st_batch *batch = NULL;
        PF_TRY(op_check_cancelled(job->call, err));
        PF_TRY(st_scan_next(scan, &batch, err));
        if (!batch)
            return SLUICE_OK;
        for (uint64_t row = 0; row < batch->rows; row++) {
            imp_key *node;
            PF_TRY(take_stored_key(job, &batch->columns[1], row, err));
            const uint64_t target = hash_target(job);
            PF_TRY(take_stored_key(job, &batch->columns[0], row, err));
            PF_TRY(imp_key_get(job, check->set, &node, err));
            node->row_hash = !node->row_hash || node->row_hash == target ? target : SEVERAL;
        }
    }
}

static sluice_status read_stored_links(const link_check *check, sluice_error *err)
{
    static const uint32_t endpoints[] = {0, 1};
    const st_type_def *known = NULL;
    st_snapshot *snapshot = NULL;
    st_scan *scan = NULL;
    sluice_status status;

    if (!st_schema_find(check->job->base, check->mapping->type->name))
        return SLUICE_OK;
    PF_TRY(imp_snapshot(check->job, &snapshot, err));
    PF_GOTO(status, done, st_snapshot_type(snapshot, check->mapping->type->name, &known, err));
    PF_GOTO(status, done, st_scan_open(snapshot, known, endpoints, 2, &scan, err));
    status = add_stored_links(check, scan, err);
done:
    st_scan_close(scan);
    st_snapshot_close(snapshot);
    return status;
}

static sluice_status check_link(void *context, imp_table *table, sluice_error *err)
{
    const link_check *check = context;
    imp_job *job = check->job;
    const imp_mapping *mapping = check->mapping;
    const st_type_def *from = &job->schema->types[mapping->type->from], *to = &job->schema->types[mapping->type->to];
    const st_type target_type = to->properties[to->key[0]].type;
    const wk_cell *cell = &table->cells[mapping->keys[1]];
    uint64_t target = 0;
    imp_key *node;

    for (const imp_condition *c = mapping->where; c < mapping->where + mapping->where_count; c++)
        if (c->value->kind == ST_NODE_STRING &&
            !imp_equals((wk_name){table->cells[c->column].text, table->cells[c->column].length}, c->value->text))
            return SLUICE_OK; /* a row of another type */
    if (!imp_has_value(table, mapping->keys[0]) || cell->kind == WK_CELL_ABSENT)
        return SLUICE_OK;
    if (cell->kind != WK_CELL_NULL && (target_type == ST_STRING || !imp_is_null_word(cell))) {
        PF_TRY(imp_key_set(job, cell, target_type, err));
        target = hash_target(job);
    }
    PF_TRY(imp_key_set(job, &table->cells[mapping->keys[0]], from->properties[from->key[0]].type, err));
    PF_TRY(imp_key_get(job, check->set, &node, err));
    if (!node->row_hash || node->row_hash == target) {
        node->row_hash = target;
        return SLUICE_OK;
    }
    return imp_fail(table, table->line, SLUICE_CONSTRAINT_CARDINALITY,
                    "--mode sync replaces such edges, given all rows; or give each row once, and first delete its old "
                    "edge with `load --mode delete`",
                    err, "column %s: the reference changes, and an upsert would keep the row's old edge of %s",
                    table->columns[mapping->keys[1]].name, mapping->type->name);
}

sluice_status imp_check_links(imp_job *job, sluice_error *err)
{
    if (job->options.mode != CO_LOAD_UPSERT)
        return SLUICE_OK;
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (!is_link(job, table, m))
                continue;
            link_check check = {job, m, ++job->sets};
            PF_TRY(read_stored_links(&check, err));
            PF_TRY(
                imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, check_link, &check, .with_malformed = false}, err));
            imp_keys_clear(job);
        }
    return SLUICE_OK;
}

/* ---- labels ---- */

static bool is_input(const imp_job *job, const char *type)
{
    for (uint32_t i = 0; i < job->options.input_count; i++)
        if (strcmp(job->options.inputs[i].type, type) == 0)
            return true;
    return false;
}

/* Could the file hold rows of this type, although it has none? */
static bool may_hold(const imp_source *source, const st_type_def *type)
{
    const imp_layout *layout = &source->layout;

    for (uint32_t i = 0; type->edge && type->labeled && type->labels.count > 0 && i < source->group_count; i++)
        if (source->groups[i]->edge && strcmp(source->groups[i]->type->name, type->labels.names[0]) == 0)
            return true; /* the same label, between other node types */
    if (source->type)
        return false;
    return source->table->count == 0 ||
           (layout->labels[type->edge] != IMP_NONE && (layout->mixed || (layout->ends[0] != IMP_NONE) == type->edge));
}

static sluice_status find_spared(imp_job *job, st_snapshot *snapshot, const char **ret_names,
                                 const imp_table **ret_empty, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(snapshot)->schema;
    const imp_source *sources = job->inference->sources;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        uint64_t rows = 0;
        bool held = false;
        if (!is_input(job, type->name))
            PF_TRY(st_snapshot_count(snapshot, type, &rows, err));
        for (const imp_source *source = sources; rows && source < sources + job->table_count; source++) {
            if (!may_hold(source, type))
                continue;
            held = true;
            *ret_empty = source->group_count ? *ret_empty : source->table;
        }
        if (held && strlen(*ret_names) < NAMES_SHOWN)
            *ret_names = imp_format(job, "%s%s%s", *ret_names, **ret_names ? ", " : "", type->name);
        else if (held && !strstr(*ret_names, ", ..."))
            *ret_names = imp_format(job, "%s, ...", *ret_names);
    }
    return SLUICE_OK;
}

sluice_status imp_check_labels(imp_job *job, const char **ret_warning, sluice_error *err)
{
    static const char remedy[] = "to empty a type, add TYPE=FILE with only a header row, and --max-deleted";
    const imp_table *empty = NULL;
    const char *names = "";
    st_snapshot *snapshot = NULL;

    *ret_warning = NULL;
    if (job->options.mode != CO_LOAD_SYNC || !job->inference || job->as_loaded)
        return SLUICE_OK;
    PF_TRY(imp_snapshot(job, &snapshot, err));
    sluice_status status = find_spared(job, snapshot, &names, &empty, err);
    st_snapshot_close(snapshot);
    PF_TRY(status);
    if (empty && !job->options.max_deleted.text)
        return imp_fail(empty, 0, SLUICE_CONSTRAINT_CHECK,
                        imp_format(job, "if the file is complete, omit it; %s", remedy), err,
                        "the file has no rows, so no label names a type to sync, but the graph has rows of %s", names);
    if (names[0])
        *ret_warning = imp_format(job, "no input row belongs to %s, whose stored rows stay; %s", names, remedy);
    return SLUICE_OK;
}

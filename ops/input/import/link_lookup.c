/*
 * Finds the key of the node that has a given value in another column, so that edges can refer to nodes by that column.
 *
 * A lookup holds the nodes as they will be after the import: the rows of the inputs, and the stored rows that those do not
 * replace. The values that are sought among the stored rows are part of the import's read set (passes/stored.h).
 *
 * A link that omits dangling references has a lookup too, even if it refers to the key.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/survey.h"

enum { HAS_NO_TEXT, HAS_KEY_TEXT }; /* the tags of mentions */

imp_lookup imp_lookup_make(imp_job *job, const char *node, const char *column, st_type type, st_type key_type)
{
    const bool replaces_rows =
        job->base && st_schema_find(job->base, node) && job->options.mode != CO_LOAD_INSERT && !imp_replaces_types(job);
    imp_lookup lookup = {.node = node, .column = column, .type = type, .key_type = key_type, .set = ++job->sets};

    lookup.listed = replaces_rows ? ++job->sets : 0;
    return lookup;
}

sluice_status imp_lookup_combine(imp_job *job, void *context, imp_key *entry, bool is_new, const imp_mention *mention,
                                 sluice_error *err)
{
    (void)context;
    if (!is_new && entry->row_hash != mention->key.row_hash)
        entry->row_hash = IMP_SEVERAL;
    return is_new && mention->tag == HAS_KEY_TEXT ? imp_key_keep_text(job, entry, mention->text, err) : SLUICE_OK;
}

/* `value` has been digested, and job->key is the key of its node. */
static sluice_status add_entry(imp_job *job, const imp_lookup *lookup, imp_key value, sluice_error *err)
{
    imp_mention mention = {.key = value};

    mention.key.row_hash = imp_key_digest(job, 0).hash | 1;
    if (lookup->keeps_keys) {
        mention.tag = HAS_KEY_TEXT;
        mention.text = (wk_name){(const char *)job->key.data, job->key.length - 1};
    }
    return imp_collect(job, &mention, err);
}

/* Adds a row of the inputs. `digest` is that of its value, and job->key is its key. */
static sluice_status add_listed(imp_job *job, const imp_lookup *lookup, const wk_cell *value, imp_key digest,
                                sluice_error *err)
{
    if (value->kind == WK_CELL_ABSENT && job->options.mode == CO_LOAD_UPSERT)
        return SLUICE_OK; /* an upsert keeps the stored value */
    if (lookup->listed)
        PF_TRY(imp_collect(job, &(imp_mention){.key = imp_key_digest(job, lookup->listed)}, err));
    return value->kind > WK_CELL_NULL ? add_entry(job, lookup, digest, err) : SLUICE_OK;
}

sluice_status imp_lookup_add(imp_job *job, const imp_lookup *lookup, const wk_cell *value, const wk_cell *key,
                             sluice_error *err)
{
    if (key->kind <= WK_CELL_NULL)
        return SLUICE_OK;
    PF_TRY(imp_key_set(job, value, lookup->type, err));
    const imp_key digest = imp_key_digest(job, lookup->set);
    PF_TRY(imp_key_set(job, key, lookup->key_type, err));
    return add_listed(job, lookup, value, digest, err);
}

static sluice_status add_stored_row(imp_job *job, void *context, const imp_stored_row *row, sluice_error *err)
{
    const imp_lookup *lookup = context;
    const uint32_t members = lookup->composite ? lookup->composite->key_count : 1;

    if (!st_column_datum(&row->columns[members], row->row).bytes)
        return SLUICE_OK;
    PF_TRY(imp_key_of_stored(job, &row->columns[members], 1, row->row, err));
    const imp_key digest = imp_key_digest(job, lookup->set);
    PF_TRY(imp_key_of_stored(job, row->columns, members, row->row, err));
    return lookup->listed && imp_key_find(job, lookup->listed) ? SLUICE_OK : add_entry(job, lookup, digest, err);
}

sluice_status imp_lookup_add_stored(imp_job *job, imp_lookup *lookup, sluice_error *err)
{
    const imp_stored column = {lookup->node, lookup->column, IMP_ON_SOUGHT, add_stored_row,
                               .combiner = {lookup, .combine = imp_lookup_combine}};
    return imp_include_stored(job, lookup->set, &column, err);
}

/* ---- the lookups of a plan ---- */

typedef struct filling {
    imp_job *job;
    imp_lookup *lookup;
} filling;

/* The column from which a mapping fills the lookup's property; IMP_NONE. */
static uint32_t source_of(const imp_mapping *mapping, const imp_lookup *lookup)
{
    if (strcmp(mapping->type->name, lookup->node) != 0 || mapping->members[0].count == 0)
        return IMP_NONE;
    return imp_source_of(mapping, lookup->column);
}

static sluice_status add_with_members(imp_job *job, const imp_lookup *lookup, const imp_table *table,
                                      const imp_mapping *mapping, const wk_cell *value, sluice_error *err)
{
    if (!imp_has_values(table, &mapping->members[0]))
        return SLUICE_OK;
    PF_TRY(imp_key_set(job, value, lookup->type, err));
    const imp_key digest = imp_key_digest(job, lookup->set);
    PF_TRY(imp_key_of_row(job, table, lookup->composite, &mapping->members[0], err));
    return add_listed(job, lookup, value, digest, err);
}

static sluice_status add_row(void *context, imp_table *table, sluice_error *err)
{
    const filling *f = context;

    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        const uint32_t column = source_of(m, f->lookup);
        if (column == IMP_NONE || !imp_selects(f->job, table, m) || imp_is_skipped(f->job, table, m->type))
            continue;
        if (f->lookup->composite)
            PF_TRY(add_with_members(f->job, f->lookup, table, m, &table->cells[column], err));
        else
            PF_TRY(imp_lookup_add(f->job, f->lookup, &table->cells[column], &table->cells[m->keys[0]], err));
    }
    return SLUICE_OK;
}

static uint64_t count_filling_rows(void *context, const imp_table *table)
{
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
        if (source_of(m, ((const filling *)context)->lookup) != IMP_NONE)
            return IMP_ALL_ROWS;
    return 0;
}

static sluice_status fill(imp_job *job, imp_lookup *lookup, const st_type_def *node, sluice_error *err)
{
    bool has_input = false, keeps_values = false;

    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (m->type == node && m->as_is && !m->headings)
                return imp_fail(table, 0, SLUICE_INPUT_SYNTAX, NULL, err,
                                "edges refer to %s.%s, so its mapping needs \"columns\"", node->name, lookup->column);
            has_input |= m->type == node;
            if (m->type == node && !m->if_missing && job->options.mode == CO_LOAD_SYNC && job->base &&
                source_of(m, lookup) == IMP_NONE && !keeps_values)
                PF_TRY(imp_keeps_absent(job, table, node, lookup->column, &keeps_values, err));
        }
    PF_TRY(imp_pass_run(job,
                        &(imp_pass){&(filling){job, lookup}, count_filling_rows, .each = add_row,
                                    .combiner.combine = imp_lookup_combine},
                        err));
    return has_input && imp_replaces_types(job) && !node->shared && !keeps_values
               ? SLUICE_OK
               : imp_lookup_add_stored(job, lookup, err);
}

static sluice_status open_lookup(imp_job *job, imp_mapping *mapping, sluice_error *err)
{
    const st_type_def *node = &job->schema->types[mapping->type->to];
    const st_property *column =
        &node->properties[mapping->to_column ? (uint32_t)st_type_find_property(node, mapping->to_column)
                                             : node->key[0]];

    IMP_EACH (imp_lookup, lookup, job->lookups)
        if (lookup->node == node->name && lookup->column == column->name &&
            (lookup->keeps_keys || !mapping->to_column)) {
            mapping->lookup = lookup;
            return SLUICE_OK;
        }
    IMP_NEW(job, mapping->lookup, 1);
    *mapping->lookup = imp_lookup_make(job, node->name, column->name, column->type,
                                       node->key_count ? node->properties[node->key[0]].type : ST_STRING);
    mapping->lookup->keeps_keys = mapping->to_column != NULL;
    mapping->lookup->composite = node->key_count > 1 ? node : NULL;
    mapping->lookup->next = job->lookups;
    job->lookups = mapping->lookup;
    return fill(job, mapping->lookup, node, err);
}

sluice_status imp_lookups_open(imp_job *job, sluice_error *err)
{
    job->lookups = NULL;
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            if (m->to_column || m->omits_dangling)
                PF_TRY(open_lookup(job, m, err));
            PF_TRY(imp_open_defaults(job, table, m, err));
        }
    return SLUICE_OK;
}

/* ---- the targets of a row ---- */

typedef struct resolving {
    imp_job *job;
    const imp_mapping *mapping;
    const char *column; /* of the reference */
    imp_target_fn *each;
    void *context;
} resolving;

/* Passes a composite key on as an array. Each of its members ends in a zero byte. */
static sluice_status pass_members(const resolving *r, const st_type_def *node, const char *members, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;

    st_json_begin(&json, &text);
    st_json_array(&json);
    for (uint32_t i = 0; i < node->key_count; i++, members += strlen(members) + 1) {
        const st_type type = node->properties[node->key[i]].type;
        if (st_type_is_number(type) || type == ST_BOOL)
            st_json_raw(&json, members, strlen(members));
        else
            st_json_text(&json, members);
    }
    st_json_array_end(&json);
    sluice_status status = st_json_end(&json, false, err);
    if (status == SLUICE_OK)
        status = r->each(r->context, &(wk_cell){WK_CELL_QUOTED, (const char *)text.data, text.length}, NULL, err);
    pf_buffer_free(&text);
    return status;
}

static sluice_status resolve(void *context, const wk_cell *item, sluice_error *err)
{
    const resolving *r = context;
    const imp_lookup *lookup = r->mapping->lookup;
    const imp_key *entry;
    char shown[WK_SHOWN_ROOM];

    if (!lookup)
        return r->each(r->context, item, NULL, err);
    PF_TRY(imp_key_set(r->job, item, lookup->type, err));
    PF_TRY(imp_key_seek(r->job, lookup->set, &entry, err));
    if (!entry && r->mapping->omits_dangling)
        return r->each(r->context, NULL, NULL, err);
    if (entry && !r->mapping->to_column)
        return r->each(r->context, item, NULL, err);
    if (entry && entry->row_hash != IMP_SEVERAL) {
        const char *key = imp_key_text(r->job, entry);
        if (lookup->composite)
            return pass_members(r, lookup->composite, key, err);
        return r->each(r->context, &(wk_cell){WK_CELL_QUOTED, key, strlen(key)}, NULL, err);
    }
    wk_fault fault = {0};
    wk_fault_set(&fault, SLUICE_CONSTRAINT_ENDPOINT, "column %s: there is %s %s whose %s is %s", r->column,
                 entry ? "more than one" : "no", lookup->node, lookup->column,
                 wk_shown(item->text, item->length, shown));
    return r->each(r->context, NULL, &fault, err);
}

sluice_status imp_each_target(imp_job *job, const imp_table *table, const imp_mapping *mapping, imp_target_fn *each,
                              void *context, sluice_error *err)
{
    const st_type_def *node = mapping->type->edge ? &job->schema->types[mapping->type->to] : mapping->type;
    const uint32_t column = mapping->sources[mapping->target_field];
    resolving r = {job, mapping, table->columns[column].name, each, context};
    imp_items items = {mapping->form ? mapping->form : (char)IMP_FORM_ONE, ST_STRING, "id", resolve, &r};

    if (mapping->lookup) {
        items.type = mapping->lookup->type;
        items.member = mapping->lookup->column;
    } else if (node->key_count == 1) {
        items.type = node->properties[node->key[0]].type;
        items.member = node->properties[node->key[0]].name;
    }
    if (imp_is_null_in_text(job, table, &table->cells[column]))
        return SLUICE_OK;
    return imp_each_item(&items, &table->cells[column], NULL, err);
}

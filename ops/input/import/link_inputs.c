/*
 * Links at the level of mappings: recognizing them, and adding those of the record to a load or a plan.
 *
 * An import finds its links by inference. A load has none, so its files keep their way into the loader, as mappings "as is". Those
 * only get the columns of the properties listed, so that the mappings of links and lookups can refer to them.
 *
 * Invariant: a write that gives the edges of a link itself does only what it says.
 */
#include "ops/input/import/links.h"
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"

/* ---- the columns of keys ---- */

uint32_t imp_source_of(const imp_mapping *mapping, const char *property)
{
    for (uint32_t i = 0; i < mapping->count; i++)
        if (imp_equals((wk_name){mapping->headings[i].text, strcspn(mapping->headings[i].text, ":")}, property))
            return mapping->sources[i];
    return IMP_NONE;
}

/* The headings are `prefix` and the name of each member. If one is missing, the result has no column. */
static imp_key_columns find_members(const imp_mapping *mapping, const char *prefix, const st_type_def *node)
{
    imp_key_columns key = {.count = node->key_count};
    char heading[IMP_NAME_BYTES + sizeof "from."];

    for (uint32_t i = 0; i < node->key_count; i++) {
        (void)snprintf(heading, sizeof heading, "%s%s", prefix, node->properties[node->key[i]].name);
        key.columns[i] = imp_source_of(mapping, heading);
        if (key.columns[i] == IMP_NONE)
            return (imp_key_columns){0};
    }
    return key;
}

void imp_find_key_columns(const imp_job *job, imp_mapping *mapping)
{
    const st_type_def *type = mapping->type, *types = job->schema->types;

    if (type->edge) {
        mapping->members[0] = find_members(mapping, "from.", &types[type->from]);
        mapping->members[1] = find_members(mapping, "to.", &types[type->to]);
    } else {
        mapping->members[0] = find_members(mapping, "", type);
    }
    for (int end = 0; end < 2; end++)
        if (mapping->keys[end] != IMP_NONE)
            mapping->members[end] = (imp_key_columns){1, {mapping->keys[end]}};
}

sluice_status imp_key_of_row(imp_job *job, const imp_table *table, const st_type_def *node, const imp_key_columns *key,
                             sluice_error *err)
{
    PF_ASSERT(key->count == node->key_count);
    job->key.length = 0;
    for (uint32_t i = 0; i < key->count; i++) {
        const st_type type = node->properties[node->key[i]].type;
        wk_cell cell = table->cells[key->columns[i]];
        char spelled[WK_SPELLED_MAX];
        size_t length = 0;
        if (wk_spelling_applies(&table->dialect.spelling, type))
            length = wk_respell(&table->dialect.spelling, type, cell.text, cell.length, spelled);
        if (length > 0)
            cell = (wk_cell){cell.kind, spelled, length};
        PF_TRY(imp_key_append(job, &cell, type, err));
    }
    return SLUICE_OK;
}

bool imp_has_values(const imp_table *table, const imp_key_columns *key)
{
    for (uint32_t i = 0; i < key->count; i++)
        if (!imp_has_value(table, key->columns[i]))
            return false;
    return true;
}

bool imp_has_link_source(const imp_table *table, const imp_mapping *link)
{
    for (const imp_condition *c = link->where; c < link->where + link->where_count; c++)
        if (c->value->kind == ST_NODE_STRING &&
            !imp_equals((wk_name){table->cells[c->column].text, table->cells[c->column].length}, c->value->text))
            return false; /* a row of another type */
    return imp_has_values(table, &link->members[0]);
}

/* ---- which mappings are links ---- */

static bool starts_at_rows_of(const imp_mapping *edges, const imp_mapping *nodes)
{
    const imp_key_columns *from = &edges->members[0], *key = &nodes->members[0];

    if (edges->from_row)
        return true;
    return nodes->type->key_count > 0 && from->count == nodes->type->key_count && from->count == key->count &&
           memcmp(from->columns, key->columns, key->count * sizeof *key->columns) == 0;
}

/* The property that a mapping fills from this column; NULL. */
static const char *find_property(imp_job *job, const imp_mapping *mapping, uint32_t column)
{
    for (uint32_t i = 0; i < mapping->count; i++)
        if (mapping->sources[i] == column)
            return imp_format(job, "%.*s", (int)strcspn(mapping->headings[i].text, ":"), mapping->headings[i].text);
    return NULL;
}

/* A plan without "items" or "link" has a link if it makes the edges TYPE_COLUMN from a property of the same rows. */
uint32_t imp_list_linked(imp_job *job, const imp_table *table, const imp_mapping *edges,
                         const char *ret_names[ST_KEY_MEMBERS_MAX])
{
    const st_type_def *type = edges->type;
    const imp_key_columns *to = &edges->members[1];

    if (!type->edge || to->count == 0)
        return 0;
    if (edges->properties) {
        memcpy(ret_names, edges->properties, to->count * sizeof *ret_names);
        return to->count;
    }
    for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
        uint32_t found = 0;
        if (m->type != &job->schema->types[type->from] || !starts_at_rows_of(edges, m))
            continue;
        while (found < to->count && (ret_names[found] = find_property(job, m, to->columns[found])))
            found++;
        if (found < to->count)
            continue;
        if (edges->is_link || edges->form ||
            strcmp(type->name, imp_format(job, "%s_%s", m->type->name, ret_names[0])) == 0)
            return found;
    }
    return 0;
}

const char *imp_linked_property(imp_job *job, const imp_table *table, const imp_mapping *edges)
{
    const char *names[ST_KEY_MEMBERS_MAX];

    return imp_list_linked(job, table, edges, names) > 0 ? names[0] : NULL;
}

/* ---- the columns of a load ---- */

static sluice_status accept_row(void *context, imp_table *table, sluice_error *err)
{
    (void)context, (void)table, (void)err;
    return SLUICE_OK;
}

/* Any record of JSON may be the first to have a member. The loader reports a malformed one. */
sluice_status imp_list_members(imp_job *job, imp_table *table, sluice_error *err)
{
    if (!table->json || table->count > 0)
        return SLUICE_OK;
    return imp_scan_run(&(imp_scan){job, table, IMP_ALL_ROWS, accept_row, .with_malformed = true}, err);
}

/* The column from which the loader fills a property; IMP_NONE. */
static uint32_t find_column(const imp_table *table, const st_type_def *type, uint32_t property)
{
    if (table->format == WK_FORMAT_CSV && table->dialect.no_header && !table->dialect.columns)
        return property < table->count ? property : IMP_NONE;
    const uint32_t named = imp_match_column(table, type->properties[property].name);
    if (named != IMP_NONE) {
        const wk_heading heading = imp_heading_of(table, named);
        return imp_has_word(&heading, "IGNORE") ? IMP_NONE : named;
    }
    for (uint32_t i = 0; type->key_count == 1 && type->key[0] == property && i < table->count; i++) {
        const wk_heading heading = imp_heading_of(table, i);
        if (imp_has_word(&heading, "ID"))
            return i;
    }
    return IMP_NONE;
}

static sluice_status describe_as_is(imp_job *job, imp_table *table, imp_mapping *mapping, sluice_error *err)
{
    const st_type_def *type = mapping->type;

    PF_TRY(imp_list_members(job, table, err));
    mapping->count = 0;
    IMP_NEW(job, mapping->headings, type->property_count + 2);
    IMP_NEW(job, mapping->sources, type->property_count + 1);
    IMP_NEW(job, mapping->types, type->property_count + 1);
    for (uint32_t i = 0; i < type->property_count; i++) {
        const uint32_t column = find_column(table, type, i);
        if (column == IMP_NONE)
            continue;
        const imp_column *own = &table->columns[column];
        const char *options = table->json || own->plain ? NULL : strchr(own->heading, ':');
        const char *heading = imp_format(job, "%s%s", type->properties[i].name, options ? options : "");
        mapping->headings[mapping->count] = (wk_name){heading, strlen(heading)};
        mapping->types[mapping->count] = type->properties[i].type;
        mapping->sources[mapping->count++] = column;
        if (type->key_count == 1 && type->key[0] == i)
            mapping->keys[0] = column;
    }
    imp_find_key_columns(job, mapping);
    return SLUICE_OK;
}

bool imp_names_only_types(const imp_job *job)
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        if (!st_schema_find(job->base, table->given.type))
            return false;
    return true;
}

bool imp_has_new_columns(const imp_job *job)
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const st_type_def *type = st_schema_find(job->base, table->given.type);
        uint32_t known = type->edge ? 2 : 0;
        for (uint32_t i = 0; i < type->property_count; i++)
            known += find_column(table, type, i) != IMP_NONE;
        for (uint32_t i = 0; i < table->count; i++) {
            const wk_heading heading = imp_heading_of(table, i);
            known += imp_has_word(&heading, "IGNORE");
        }
        if (known < table->count)
            return true;
    }
    return false;
}

/* ---- which loads meet a link ---- */

static const st_type_def *target_of(const imp_record *record, const imp_stored_link *link)
{
    return &record->schema->types[link->edges->to];
}

/* Under a generated key, the referenced value is what identifies a node, so it does not change. */
static bool may_move_target(const imp_job *job, const imp_stored_link *link)
{
    return link->target && job->options.mode != CO_LOAD_INSERT &&
           !st_has_generated_key(target_of(imp_recalled_record(job), link));
}

bool imp_may_meet_links(const imp_job *job)
{
    const imp_record *record = imp_recalled_record(job);

    for (size_t i = 0; record && job->options.mode != CO_LOAD_DELETE && i < record->links.count; i++) {
        const imp_stored_link *link = &record->links.items[i];
        const bool moves_target = may_move_target(job, link) && imp_has_input_for(job, target_of(record, link));
        if ((moves_target || imp_has_input_for(job, link->node)) && !imp_has_input_for(job, link->edges))
            return true;
    }
    return false;
}

/* A conditional update only compares these properties. */
static bool is_compared(const imp_job *job, const st_property *property)
{
    for (uint32_t i = 0; i < job->options.if_same_count; i++)
        if (strcmp(job->options.if_same[i], property->name) == 0)
            return true;
    return false;
}

static sluice_status refuse(const imp_table *table, const imp_stored_link *link, const char *cause, const char *hint,
                            sluice_error *err)
{
    return imp_fail(table, 0, SLUICE_USAGE, hint, err, "the edges %s come from %s.%s, but %s", link->edges->name,
                    link->node->name, link->column->name, cause);
}

/* Sets job->meets_links if the load may change this column of a link, which is the linked or the referenced one. */
static sluice_status meet_column(imp_job *job, imp_table *table, const imp_stored_link *link, const st_type_def *type,
                                 const st_property *property, sluice_error *err)
{
    const uint32_t at = (uint32_t)(property - type->properties);
    const bool is_emptied = job->options.mode == CO_LOAD_OVERWRITE ||
                            (job->options.mode == CO_LOAD_SYNC && !op_refuses(job->call, OP_WARN_VALUES_REMOVED));

    if (!imp_names_rows_of(job, table->number, type) || is_compared(job, property))
        return SLUICE_OK;
    const bool has_column = !table->json && find_column(table, type, at) != IMP_NONE;
    for (const wk_partition *part = table->given.remap.partitions; part && !has_column; part = part->next)
        if (wk_is_loosely(&(wk_name){part->name, strlen(part->name)}, property->name))
            return refuse(table, link, "a directory gives that value", "import these files instead", err);
    PF_TRY(imp_list_members(job, table, err));
    const bool gives_default = property == link->column && imp_has_default(property) && job->options.if_same_count == 0;
    if (!is_emptied && !gives_default && find_column(table, type, at) == IMP_NONE)
        return SLUICE_OK;
    if (job->options.if_same_count > 0 && st_type_key_has(type, at))
        return SLUICE_OK;
    if (job->options.if_same_count > 0)
        return refuse(table, link, "a conditional update cannot move them", "update that column separately", err);
    job->meets_links = true;
    return SLUICE_OK;
}

sluice_status imp_find_linked_inputs(imp_job *job, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);

    for (const imp_stored_link *link = record->links.items; link < record->links.items + record->links.count; link++) {
        if (imp_has_input_for(job, link->edges))
            continue;
        for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
            PF_TRY(meet_column(job, table, link, link->node, link->column, err));
            if (may_move_target(job, link))
                PF_TRY(meet_column(job, table, link, target_of(record, link), link->target, err));
        }
    }
    return SLUICE_OK;
}

sluice_status imp_map_as_given(imp_job *job, sluice_error *err)
{
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const st_type_def *type = st_schema_find(job->schema, table->given.type);
        if (!type)
            return imp_fail(table, 0, SLUICE_USAGE, "correct its name, or load it in a command of its own", err,
                            "%s is not exactly one type of the graph, which a load with a linked column needs",
                            table->given.type);
        IMP_NEW(job, table->mappings, 1);
        *table->mappings = (imp_mapping){type, .as_is = true, .keys = {IMP_NONE, IMP_NONE}, .target_field = IMP_NONE};
        table->mapping_count = 1;
    }
    return SLUICE_OK;
}

/* ---- the mappings of recorded links ---- */

static void add_field(imp_mapping *mapping, const char *heading, uint32_t column)
{
    mapping->headings[mapping->count] = (wk_name){heading, strlen(heading)};
    mapping->types[mapping->count] = ST_STRING;
    mapping->sources[mapping->count++] = column;
}

static void add_endpoint(imp_job *job, imp_mapping *edges, int end, const imp_key_columns *key)
{
    const st_type_def *node = &job->schema->types[end ? edges->type->to : edges->type->from];
    const char *name = end ? "to" : "from";

    edges->members[end] = *key;
    if (key->count == 1) {
        edges->keys[end] = key->columns[0];
        add_field(edges, name, key->columns[0]);
        return;
    }
    for (uint32_t i = 0; i < key->count; i++)
        add_field(edges, imp_format(job, "%s.%s", name, node->properties[node->key[i]].name), key->columns[i]);
}

static bool omits_dangling(const imp_record *record, const imp_stored_link *link)
{
    for (size_t i = 0; i < record->readings.count; i++)
        if (record->readings.items[i].type == link->node && record->readings.items[i].omits_dangling)
            return link->members == 0 && target_of(record, link)->key_count == 1;
    return false;
}

/* Has an import made the link's missing targets? */
static bool creates_targets(const imp_job *job, const imp_stored_link *link)
{
    const imp_record *record = imp_recalled_record(job);
    const st_type_def *target = target_of(record, link);

    if (link->target || target->key_count != 1 || st_has_generated_key(target))
        return false;
    for (const imp_reading *reading = record->readings.items; reading < record->readings.items + record->readings.count;
         reading++)
        if (reading->type == link->node &&
            (reading->creates_nodes || imp_stored_types_have(&reading->implied, target->name)))
            return true;
    return false;
}

/* The mapping that makes a node of each reference in the last mapping, which is a link. */
static sluice_status add_targets(imp_job *job, imp_table *table, sluice_error *err)
{
    const imp_mapping *edges = &table->mappings[table->mapping_count - 1];
    const st_type_def *type = &job->schema->types[edges->type->to];
    imp_mapping *nodes = &table->mappings[table->mapping_count++];

    *nodes = (imp_mapping){type,
                           .where = edges->where,
                           .where_count = edges->where_count,
                           .if_missing = true,
                           .keys = {edges->keys[1], IMP_NONE},
                           .members = {edges->members[1]},
                           .form = edges->form};
    IMP_NEW(job, nodes->headings, 3);
    IMP_NEW(job, nodes->sources, 1);
    IMP_NEW(job, nodes->types, 1);
    add_field(nodes, type->properties[type->key[0]].name, edges->keys[1]);
    return SLUICE_OK;
}

static char find_form(const imp_record *record, const imp_stored_link *link)
{
    if (link->form)
        return imp_form_parse((wk_name){link->form, strlen(link->form)});
    if (link->members > 0 || target_of(record, link)->key_count != 1)
        return IMP_FORM_NONE;
    return IMP_FORM_ONE;
}

/* `to` has the link's columns in the rows of the mapping number `source`. */
static sluice_status add_mapping(imp_job *job, imp_table *table, uint32_t source, const imp_stored_link *link,
                                 const imp_key_columns *to, sluice_error *err)
{
    static const st_node any_value = {.kind = ST_NODE_BOOL, .boolean = true};
    const imp_record *record = imp_recalled_record(job);
    const imp_mapping *earlier = table->mappings;

    IMP_NEW(job, table->mappings, table->mapping_count + 2);
    memcpy(table->mappings, earlier, table->mapping_count * sizeof *earlier);
    imp_mapping *nodes = &table->mappings[source], *edges = &table->mappings[table->mapping_count++];
    *edges = (imp_mapping){st_schema_find(job->schema, link->edges->name),
                           .keys = {IMP_NONE, IMP_NONE},
                           .is_link = true,
                           .is_recorded = true,
                           .from_row = nodes->type->key_count == 0,
                           .distinct = nodes->distinct,
                           .form = find_form(record, link),
                           .to_column = link->target ? link->target->name : NULL,
                           .omits_dangling = omits_dangling(record, link)};
    IMP_NEW(job, edges->headings, 2 * ST_KEY_MEMBERS_MAX + 2);
    IMP_NEW(job, edges->sources, 2 * ST_KEY_MEMBERS_MAX);
    IMP_NEW(job, edges->types, 2 * ST_KEY_MEMBERS_MAX);
    IMP_NEW(job, edges->where, nodes->where_count + to->count);
    add_endpoint(job, edges, 0, &nodes->members[0]);
    edges->target_field = to->count == 1 ? edges->count : IMP_NONE;
    add_endpoint(job, edges, 1, to);
    for (uint32_t i = 0; i < nodes->where_count; i++)
        edges->where[edges->where_count++] = nodes->where[i];
    for (uint32_t i = 0; i < to->count; i++)
        edges->where[edges->where_count++] = (imp_condition){to->columns[i], &any_value};
    nodes->as_is &= !edges->from_row; /* its rows need names, so they are extracted */
    if (!creates_targets(job, link))
        return SLUICE_OK;
    edges->omits_dangling = false;
    return add_targets(job, table, err);
}

/* A link of several columns may share some with the key of its rows, which a file has even if it lacks the link. */
static sluice_status apply_link(imp_job *job, imp_table *table, uint32_t source, const imp_stored_link *link,
                                sluice_error *err)
{
    const imp_stored_link *members[ST_KEY_MEMBERS_MAX];
    const imp_mapping *nodes = &table->mappings[source];
    imp_key_columns to = {.count = imp_list_link_members(imp_recalled_record(job), link, members)};
    bool has_all = true, has_some = false, lacks_any = false;
    const char **names;

    IMP_NEW(job, names, to.count + 1);
    for (uint32_t i = 0; i < to.count; i++) {
        const st_property *column = members[i]->column;
        to.columns[i] = imp_source_of(nodes, column->name);
        names[i] = column->name;
        lacks_any |= to.columns[i] == IMP_NONE;
        has_all &= to.columns[i] != IMP_NONE || imp_has_default(column);
        has_some |=
            to.columns[i] != IMP_NONE && !st_type_key_has(link->node, (uint32_t)(column - link->node->properties));
    }
    if (!has_all && has_some)
        return refuse(table, link, "the file has only some of the link's columns", "add the others", err);
    if (!has_all)
        return SLUICE_OK;
    if (nodes->members[0].count != nodes->type->key_count)
        return refuse(table, link, "the file lacks the key at which they start", "add its columns", err);
    for (uint32_t i = 0; i < to.count; i++)
        if (to.columns[i] == IMP_NONE)
            PF_TRY(imp_add_absent_column(job, table, names[i], &to.columns[i], err));
    const uint32_t added = table->mapping_count;
    PF_TRY(add_mapping(job, table, source, link, &to, err));
    table->mappings[added].properties = lacks_any ? names : NULL;
    table->mappings[added].has_only_defaults = lacks_any && !has_some;
    return SLUICE_OK;
}

static bool is_mapped(imp_job *job, const imp_stored_link *link)
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++) {
            const char *linked = link->members == 0 ? imp_linked_property(job, table, m) : NULL;
            if (strcmp(m->type->name, link->edges->name) == 0)
                return true;
            if (linked && strcmp(linked, link->column->name) == 0 &&
                strcmp(job->schema->types[m->type->from].name, link->node->name) == 0)
                return true;
        }
    return false;
}

static bool is_end_of_link(const imp_record *record, const st_type_def *type)
{
    for (const imp_stored_link *link = record->links.items; link < record->links.items + record->links.count; link++)
        if (strcmp(link->node->name, type->name) == 0 || strcmp(target_of(record, link)->name, type->name) == 0)
            return true;
    return false;
}

/* Does some table make the link's edges from a column that it has? */
static bool replaces_edges_of(imp_job *job, const imp_stored_link *link)
{
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
            if (strcmp(m->type->name, link->edges->name) == 0 && !m->has_only_defaults &&
                imp_linked_property(job, table, m))
                return true;
    return false;
}

/* If the plan has the link already, only a table that lacks its column may need it, for the default. */
static sluice_status apply_to_tables(imp_job *job, const imp_stored_link *link, bool is_missing, sluice_error *err)
{
    if (!is_missing && (link->member > 0 || !imp_has_default(link->column) || !replaces_edges_of(job, link)))
        return SLUICE_OK;
    for (imp_table *table = job->tables; table < job->tables + job->table_count; table++)
        for (uint32_t i = 0; i < table->mapping_count; i++) {
            const imp_mapping *nodes = &table->mappings[i];
            if (nodes->if_missing || strcmp(nodes->type->name, link->node->name) != 0)
                continue;
            if (is_missing || (nodes->headings && imp_source_of(nodes, link->column->name) == IMP_NONE))
                PF_TRY(apply_link(job, table, i, link, err));
        }
    return SLUICE_OK;
}

sluice_status imp_add_link_mappings(imp_job *job, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);
    bool *is_missing; /* by link. Several links may fill one type, so this is decided first */

    if (!record || job->options.mode == CO_LOAD_DELETE)
        return SLUICE_OK;
    IMP_NEW(job, is_missing, record->links.count + 1);
    bool lacks_any = false;
    for (size_t i = 0; i < record->links.count; i++) {
        const imp_stored_link *link = &record->links.items[i];
        is_missing[i] = link->member == 0 && st_schema_find(job->schema, link->edges->name) && !is_mapped(job, link);
        lacks_any |= is_missing[i];
    }
    for (imp_table *table = job->tables; lacks_any && table < job->tables + job->table_count; table++)
        for (imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
            if (m->as_is && is_end_of_link(record, m->type))
                PF_TRY(describe_as_is(job, table, m, err));
    for (size_t i = 0; i < record->links.count; i++)
        PF_TRY(apply_to_tables(job, &record->links.items[i], is_missing[i], err));
    return job->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

/* ---- rows without the column ---- */

sluice_status imp_keeps_absent(const imp_job *job, const imp_table *table, const st_type_def *type,
                               const char *property, bool *ret_keeps, sluice_error *err)
{
    const st_schema *schema = imp_recalled_record(job)->schema;
    const st_type_def *stored = st_schema_find(schema, type->name);
    const co_load_input source = {.supplied = table->given.supplied, .is_sparse = table->json};

    *ret_keeps = false;
    if (!stored || st_type_find_property(stored, property) < 0)
        return SLUICE_OK;
    return co_load_keeps(&job->options, &source, schema, stored, property, ret_keeps, err);
}

sluice_status imp_refuse_kept_reference(const imp_table *table, uint64_t line, const char *column, sluice_error *err)
{
    return imp_fail(table, line, SLUICE_CONSTRAINT_CHECK, "add the column, even where it has no value", err,
                    "the linked column %s is missing, so the sync would keep its value but delete its edges", column);
}

static sluice_status require_column(imp_job *job, imp_table *table, const imp_mapping *nodes,
                                    const imp_stored_link *link, sluice_error *err)
{
    const uint32_t column = imp_source_of(nodes, link->column->name);
    bool is_kept;

    PF_TRY(imp_keeps_absent(job, table, link->node, link->column->name, &is_kept, err));
    if (is_kept && column == IMP_NONE)
        return imp_refuse_kept_reference(table, 0, link->column->name, err);
    for (imp_mapping *m = table->mappings; is_kept && m < table->mappings + table->mapping_count; m++)
        m->needs_reference |=
            strcmp(m->type->name, link->edges->name) == 0 && m->members[1].columns[link->member] == column;
    return SLUICE_OK;
}

sluice_status imp_require_linked_columns(imp_job *job, sluice_error *err)
{
    const imp_record *record = imp_recalled_record(job);

    for (size_t i = 0; record && job->options.mode == CO_LOAD_SYNC && i < record->links.count; i++) {
        const imp_stored_link *link = &record->links.items[i];
        if (!replaces_edges_of(job, link))
            continue;
        for (imp_table *table = job->tables; table < job->tables + job->table_count; table++)
            for (const imp_mapping *m = table->mappings; m < table->mappings + table->mapping_count; m++)
                if (!m->if_missing && m->headings && strcmp(m->type->name, link->node->name) == 0)
                    PF_TRY(require_column(job, table, m, link, err));
    }
    return SLUICE_OK;
}

void imp_warn_of_linked_edges(imp_job *job)
{
    const imp_record *record = imp_recalled_record(job);

    for (size_t i = 0; record && job->as_loaded && job->options.mode == CO_LOAD_INSERT && i < record->links.count;
         i++) {
        const imp_stored_link *link = &record->links.items[i];
        if (link->member == 0 && imp_has_input_for(job, link->edges) && !imp_has_input_for(job, link->node))
            op_warn(
                job->call, OP_WARN_ROWS_MAY_REPEAT,
                "warning: every load of %s already makes the edges %s, so these may double them; omit them, or load "
                "them together with their nodes",
                imp_link_name(record, link), link->edges->name);
    }
}

/*
 * The nodes that a text names (mutate_names.h): those of the base, corrected by facts about the earlier records.
 */
#include "adapters/mutate/mutate_names.h"
#include "coord/read_set/rule_reads.h"
#include "store/read/schema_search.h"
#include "store/read/semi_join.h"
#include "store/schema/extra.h"

typedef enum fact_kind {
    NODE_WITH_KEY,   /* of a table */
    NODE_WITH_VALUE, /* of a rule: the last one to get it */
    VALUE_OF_NODE,   /* for a rule, in one life of the node */
    EDGE_WITH_KEY,   /* of a table; without the `_id`, the first of a list */
    EDGES_FROM       /* of a table: the base's edges from this key are listed */
} fact_kind;

typedef struct mut_fact {
    st_datum subject;
    mut_node *node;               /* NULL: nothing is known */
    const struct mut_fact *value; /* of VALUE_OF_NODE; NULL: none, or only a part of it was set */
    bool listed;                  /* of EDGES_FROM */
} mut_fact;

void mut_names_free(mut_names *names)
{
    co_read_set_free(&names->reads);
    pf_arena_free(&names->arena);
    pf_number_map_free(&names->map);
    free(names->facts.items);
    pf_buffer_free(&names->json);
    pf_buffer_free(&names->value);
    pf_buffer_free(&names->subject);
}

static sluice_status get_fact(mut_names *names, fact_kind kind, uint64_t owner, st_datum bytes, mut_fact **ret_fact,
                              sluice_error *err)
{
    const uint64_t head[] = {kind, owner};
    pf_buffer *subject = &names->subject;
    subject->length = 0;
    PF_TRY(pf_buffer_append(subject, head, sizeof head, err));
    PF_TRY(pf_buffer_append(subject, bytes.bytes, bytes.length, err));
    uint64_t hash = pf_xxh64_of(subject->data, subject->length);
    for (size_t at; (at = pf_number_map_find(&names->map, hash)) != PF_NO_POSITION; hash++)
        if (st_canonical_equal((*ret_fact = names->facts.items[at])->subject, st_bytes_of(subject)))
            return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&names->arena, *ret_fact, 1, err));
    (*ret_fact)->subject = (st_datum){pf_arena_copy(&names->arena, subject->data, subject->length), subject->length};
    if (!(*ret_fact)->subject.bytes)
        return pf_fail_memory(err);
    PF_TRY(pf_number_map_add(&names->map, hash, names->facts.count, err));
    return PF_ARRAY_PUSH(&names->facts, err, *ret_fact);
}

static sluice_status value_of_node(mut_names *names, const st_rule *rule, const mut_node *node, mut_fact **ret_fact,
                                   sluice_error *err)
{
    const uint64_t life[] = {(uintptr_t)node, node->life};
    return get_fact(names, VALUE_OF_NODE, (uintptr_t)rule, (st_datum){life, sizeof life}, ret_fact, err);
}

/* ---- by key ---- */

static sluice_status get_node(mut_names *names, uint64_t table, const st_column *const *key, uint32_t count,
                              uint64_t row, st_element known, mut_node **ret_node, sluice_error *err)
{
    mut_fact *fact = NULL;
    uint32_t fragment = 0;
    uint64_t position = 0;
    names->json.length = 0;
    PF_TRY(st_key_to_json(key, count, row, &names->json, err));
    PF_TRY(get_fact(names, NODE_WITH_KEY, table, st_bytes_of(&names->json), &fact, err));
    if ((*ret_node = fact->node))
        return SLUICE_OK;
    PF_TRY(PF_ARENA_NEW(&names->arena, fact->node, 1, err));
    mut_node *node = *ret_node = fact->node;
    *node = (mut_node){table, (const char *)fact->subject.bytes + fact->subject.length - names->json.length,
                       known.reader != NULL, .row = known};
    if (!st_schema_find_table(names->job->schema, table))
        return SLUICE_OK;
    PF_TRY(
        co_read_hash(&names->reads, (co_read){CO_READ_ROW, {.table = table}}, st_key_hash_row(key, count, row), err));
    if (node->exists)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(names->job->write->base, table, &node->row.reader, err));
    PF_TRY(st_table_find_key(node->row.reader, key, count, row, &node->exists, &fragment, &position, err));
    node->row = (st_element){node->exists ? node->row.reader : NULL, ST_PLACE(fragment, position)};
    return SLUICE_OK;
}

/* As st_key_parse_json takes it, or nothing. */
static sluice_status write_key(const st_type_def *type, const st_node *key, bool loosely, pf_buffer *json,
                               sluice_error *err)
{
    const bool several = type->key_count > 1;
    json->length = 0;
    if (key->kind != ST_NODE_OBJECT)
        return st_node_write(key->count == 1 && !several ? key->first : key, ST_JSON_VALUE_DEPTH, json, err);
    for (uint32_t i = 0; i < type->key_count; i++) {
        const st_node *member = st_node_member(key, type->properties[type->key[i]].name);
        if (!member || (!loosely && key->count != type->key_count)) {
            json->length = 0;
            return SLUICE_OK;
        }
        PF_TRY(pf_buffer_append(json, i == 0 ? "[" : ",", several, err));
        PF_TRY(st_node_write(member, ST_JSON_VALUE_DEPTH, json, err));
    }
    return pf_buffer_append(json, "]", several, err);
}

sluice_status mut_node_by_key(mut_names *names, const st_type_def *type, const st_node *key, bool loosely,
                              mut_node **ret_node, sluice_error *err)
{
    st_key_values parsed;
    *ret_node = NULL;
    PF_TRY(write_key(type, key, loosely, &names->json, err));
    if (names->json.length == 0)
        return SLUICE_OK;
    sluice_status status = st_key_parse_json(type, (const char *)names->json.data, names->json.length, &parsed, NULL);
    if (status == SLUICE_OK)
        status = get_node(names, type->table, parsed.columns, parsed.count, 0, (st_element){0}, ret_node, err);
    else
        status = status == SLUICE_USAGE ? SLUICE_OK : pf_fail_memory(err);
    st_key_values_free(&parsed);
    return status;
}

/* The subject ends with the three texts, each terminated. */
static sluice_status get_edge_fact(mut_names *names, uint64_t table, const char *const ends[2], const char *id,
                                   mut_fact **ret_fact, sluice_error *err)
{
    names->json.length = 0;
    for (int i = 0; i < 3; i++)
        PF_TRY(pf_buffer_append(&names->json, i < 2 ? ends[i] : id, strlen(i < 2 ? ends[i] : id) + 1, err));
    return get_fact(names, EDGE_WITH_KEY, table, st_bytes_of(&names->json), ret_fact, err);
}

sluice_status mut_edge_by_id(mut_names *names, uint64_t table, const char *const ends[2], const char *id,
                             mut_node **ret_edge, sluice_error *err)
{
    mut_fact *fact = NULL, *list = NULL;
    PF_TRY(get_edge_fact(names, table, ends, "", &list, err));
    PF_TRY(get_edge_fact(names, table, ends, id, &fact, err));
    if (!fact->node) {
        const char *from = (const char *)fact->subject.bytes + fact->subject.length - names->json.length,
                   *to = from + strlen(from) + 1;
        PF_TRY(PF_ARENA_NEW(&names->arena, fact->node, 1, err));
        *fact->node = (mut_node){table, to + strlen(to) + 1, .ends = {from, to}, .next = list->node};
        list->node = fact->node;
    }
    *ret_edge = fact->node;
    return SLUICE_OK;
}

static sluice_status get_stored_edge(mut_names *names, st_element row, mut_node **ret_edge, sluice_error *err)
{
    static const st_run_use uses[] = {ST_RUN_FROM, ST_RUN_TO, ST_RUN_KEY};
    size_t starts[3];
    names->value.length = 0;
    for (int i = 0; i < 3; i++) {
        st_join_value key;
        PF_TRY(st_join_read(&(st_join_side){row.reader, .use = uses[i]}, row.place, &key, err));
        const uint32_t first = i < 2 ? 0 : key.count - 1;
        starts[i] = names->value.length;
        PF_TRY(st_key_to_json(key.key.columns + first, key.count - first, key.key.row, &names->value, err));
        PF_TRY(pf_buffer_append(&names->value, "", 1, err));
    }
    const char *text = (const char *)names->value.data;
    PF_TRY(mut_edge_by_id(names, row.reader->table, (const char *[]){text, text + starts[1]}, text + starts[2],
                          ret_edge, err));
    (*ret_edge)->exists |= !(*ret_edge)->row.reader && (*ret_edge)->life == 0;
    (*ret_edge)->row = row;
    return SLUICE_OK;
}

/* ---- by name ---- */

typedef struct name_search {
    mut_names *names;
    const st_scope *scope;
    mut_match *match;
} name_search;

static sluice_status is_in_scope(const mut_names *names, const mut_node *node, const st_scope *scope, bool *ret_in,
                                 sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(names->schema, node->table);
    *ret_in = node->exists && st_scope_extent(scope, type) != ST_NO_ROWS;
    if (!*ret_in || scope->type)
        return SLUICE_OK;
    if (node->life == 0 && !node->labels)
        return st_element_in_scope(node->row, scope, ret_in, err);
    *ret_in = node->labels ? st_scopes_shared(scope, node->labels) >= (scope->any ? 1 : scope->count)
                           : st_scope_has_row(scope, type, (st_datum){0});
    return SLUICE_OK;
}

static sluice_status offer(const name_search *search, mut_node *node, sluice_error *err)
{
    mut_job *job = search->names->job;
    bool is_in = false;
    if (node)
        PF_TRY(is_in_scope(search->names, node, search->scope, &is_in, err));
    if (is_in && search->match->node && search->match->node != node) {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "the name matches several %s",
                  search->scope->edges ? "relationships" : "nodes");
        mut_hint(job, "%s",
                 search->scope->edges
                     ? "give \"key\": an _id, which a scan shows, or a unique value, as in {\"id\": 7}"
                     : "give the property too, as in {\"name\": \"Ada\"}; an endpoint can be {\"node\": \":Person\", "
                       "\"key\": ...}");
    }
    if (is_in)
        search->match->node = node;
    return SLUICE_OK;
}

/* Unless a record has taken the value from the node. */
static sluice_status offer_holder(const name_search *search, const st_rule *rule, const mut_fact *value, mut_node *node,
                                  sluice_error *err)
{
    mut_job *job = search->names->job;
    mut_fact *now = NULL;
    PF_TRY(value_of_node(search->names, rule, node, &now, err));
    if (node->in_doubt) {
        mut_fault(job, job->record, SLUICE_INPUT_SYNTAX,
                  "an earlier line may or may not have changed this unique value");
        mut_hint(job, "name the node by its key, or in a later mutation");
    }
    return (now->node ? now->value == value : node->life == 0) ? offer(search, node, err) : SLUICE_OK;
}

static sluice_status offer_row(const name_search *search, const st_rule *rule, const mut_fact *value, st_element row,
                               sluice_error *err)
{
    st_join_value key;
    mut_node *node = NULL;
    if (row.reader->type->edge) {
        if (!st_has_generated_key(row.reader->type))
            return SLUICE_OK;
        PF_TRY(get_stored_edge(search->names, row, &node, err));
        return offer_holder(search, rule, value, node, err);
    }
    PF_TRY(st_join_read(&(st_join_side){row.reader, .use = ST_RUN_KEY}, row.place, &key, err));
    PF_TRY(get_node(search->names, row.reader->table, key.key.columns, key.count, key.key.row, row, &node, err));
    return offer_holder(search, rule, value, node, err);
}

static sluice_status seek_value(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    const name_search *search = context;
    mut_names *names = search->names;
    mut_match *match = search->match;
    mut_fact *fact = NULL;
    st_elements rows = {0};
    match->rule =
        !match->by_value || (match->rule && strcmp(match->rule->properties[0], rule->properties[0]) == 0) ? rule : NULL;
    match->by_value = true;
    PF_TRY(co_read_value(&names->reads, names->job->write->base, rule, value, err));
    PF_TRY(get_fact(names, NODE_WITH_VALUE, (uintptr_t)rule, value, &fact, err));
    if (fact->node)
        PF_TRY(offer_holder(search, rule, fact, fact->node, err));
    sluice_status status = st_rule_find(rule, names->job->write->base, value, &rows, err);
    for (size_t i = 0; i < rows.count && status == SLUICE_OK; i++)
        status = offer_row(search, rule, fact, rows.items[i], err);
    free(rows.items);
    *found = match->node != NULL;
    return status;
}

sluice_status mut_node_by_name(mut_names *names, const st_scope *scope, const st_node *name, mut_match *ret_match,
                               sluice_error *err)
{
    name_search search = {names, scope, ret_match};
    *ret_match = (mut_match){0};
    for (uint32_t i = 0; !scope->edges && i < names->schema->type_count && !names->schema->types[i].edge; i++) {
        mut_node *node = NULL;
        if (st_scope_extent(scope, &names->schema->types[i]) != ST_NO_ROWS)
            PF_TRY(mut_node_by_key(names, &names->schema->types[i], name, false, &node, err));
        PF_TRY(offer(&search, node, err));
    }
    return ret_match->node ? SLUICE_OK
                           : st_name_values(names->job->schema, scope, name, ST_NAME_JSON, seek_value, &search, err);
}

sluice_status mut_node_by_values(mut_names *names, const st_scope *scope, const st_node *values, mut_match *ret_match,
                                 sluice_error *err)
{
    *ret_match = (mut_match){0};
    return st_name_values(names->job->schema, scope, values, ST_NAME_PROPERTIES, seek_value,
                          &(name_search){names, scope, ret_match}, err);
}

/* ---- by endpoints ---- */

typedef struct listing {
    mut_names *names;
    st_table_reader *reader;
} listing;

static sluice_status list_edge(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    listing *list = context;
    *stop = false;
    return get_stored_edge(list->names, (st_element){list->reader, ST_PLACE(fragment, position)}, &(mut_node *){0},
                           err);
}

/* Once for each node. A concurrent edge from it restarts the plan. */
static sluice_status list_edges(mut_names *names, const st_type_def *type, const char *from, sluice_error *err)
{
    const st_type_def *start = &names->job->schema->types[type->from];
    listing list = {.names = names};
    mut_fact *fact = NULL, *named = NULL;
    st_join_value key;
    PF_TRY(get_fact(names, EDGES_FROM, type->table, (st_datum){from, strlen(from)}, &fact, err));
    PF_TRY(get_fact(names, NODE_WITH_KEY, start->table, (st_datum){from, strlen(from)}, &named, err));
    PF_ASSERT(named->node);
    const st_element node = named->node->row;
    if (fact->listed || !node.reader)
        return SLUICE_OK;
    fact->listed = true;
    const st_join_side nodes = {node.reader, .use = ST_RUN_KEY};
    PF_TRY(st_join_read(&nodes, node.place, &key, err));
    PF_TRY(co_read_hash(&names->reads, (co_read){CO_READ_COUNT, {.table = type->table}},
                        st_key_hash_row(key.key.columns, key.count, key.key.row), err));
    PF_TRY(st_table_reader_get(names->job->write->base, type->table, &list.reader, err));
    return st_join_row(&nodes, node.place, &(st_join_side){list.reader, .use = ST_RUN_FROM}, list_edge, &list, err);
}

sluice_status mut_edges_between(mut_names *names, const st_scope *scope, uint64_t table, const char *const ends[2],
                                const char *id, mut_match *ret_match, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(names->job->schema, table);
    mut_fact *fact = NULL;
    *ret_match = (mut_match){0};
    if (type)
        PF_TRY(list_edges(names, type, ends[0], err));
    PF_TRY(get_edge_fact(names, table, ends, id ? id : "", &fact, err));
    for (mut_node *edge = fact->node; edge; edge = id ? NULL : edge->next)
        PF_TRY(offer(&(name_search){names, scope, ret_match}, edge, err));
    return SLUICE_OK;
}

/* ---- changes ---- */

static sluice_status set_value(mut_names *names, mut_node *node, const st_rule *rule, const st_node *values,
                               bool is_conditional, sluice_error *err)
{
    mut_fact *now = NULL, *value = NULL;
    uint32_t given = 0;
    names->value.length = 0;
    for (uint32_t i = 0; i < rule->count; i++) {
        given += st_node_member(values, rule->properties[i]) != NULL;
        PF_TRY(st_canonical_node(st_node_member(values, rule->properties[i]), &names->value, err));
    }
    if (given == 0)
        return SLUICE_OK;
    node->in_doubt |= is_conditional;
    if (!st_canonical_has_null(st_bytes_of(&names->value))) {
        PF_TRY(get_fact(names, NODE_WITH_VALUE, (uintptr_t)rule, st_bytes_of(&names->value), &value, err));
        value->node = node;
    }
    PF_TRY(value_of_node(names, rule, node, &now, err));
    now->node = node;
    now->value = value;
    return SLUICE_OK;
}

static bool constrains(const st_schema *schema, uint32_t type, uint32_t rule)
{
    return st_rule_is_constraint(&schema->rules[rule]) &&
           st_scope_extent(&schema->rules[rule].scope, &schema->types[type]) != ST_NO_ROWS;
}

/* Skips the rules of other types, unless the schema has grown. */
static uint32_t next_rule(const mut_names *names, const mut_node *node, uint32_t first)
{
    const st_schema *schema = names->job->schema;
    if (names->schema != schema)
        return first;
    const uint32_t type = (uint32_t)(st_schema_find_table(schema, node->table) - schema->types);
    return st_schema_search(names->job->write->base, constrains, type, first, schema->rule_count);
}

sluice_status mut_node_set(mut_names *names, mut_node *node, const st_node *values, bool is_conditional,
                           sluice_error *err)
{
    const st_schema *schema = names->job->schema;
    for (uint32_t i = 0; (i = next_rule(names, node, i)) < schema->rule_count; i++) {
        bool is_in = false;
        if (st_rule_is_constraint(&schema->rules[i]))
            PF_TRY(is_in_scope(names, node, &schema->rules[i].scope, &is_in, err));
        if (is_in)
            PF_TRY(set_value(names, node, &schema->rules[i], values, is_conditional, err));
    }
    return SLUICE_OK;
}

/*
 * The names of nodes (rule_values.h): finding a node by its key or a unique value, and the caption of a row.
 */
#include "store/element/identify.h"
#include "store/labels/bare_names.h"
#include "store/schema/extra.h"
#include "store/schema/points.h"

#define SHOWN_BYTES 200 /* of a name or a value */

/* ---- the values that a name can stand for ---- */

typedef struct reading {
    st_name *name;
    st_name_value_fn *each;
    void *context;
    pf_buffer values[2]; /* as written, and with its strings and points interpreted */
    const st_node *only; /* the member that they are of, if there is just one: many labels have the same constraint */
} reading;

static sluice_status interpret(const st_name *name, const st_node *node, pf_buffer *value, sluice_error *err)
{
    st_datum_room room = {0}; /* the types of st_bare_parse need no buffer */
    st_datum datum;
    const st_type type = node->kind == ST_NODE_STRING ? st_bare_parse(node, name->form, &room, &datum) : ST_STRING;
    if (type != ST_STRING)
        return st_canonical_datum(type, datum, value, err);
    return st_canonical_node(node, name->has_points, value, err);
}

static sluice_status read_as(reading *state, const st_rule *rule, sluice_error *err)
{
    st_name *name = state->name;
    const bool is_object = name->value->kind == ST_NODE_OBJECT;
    pf_buffer *values = state->values;
    if (name->form != ST_NAME_PROPERTIES && rule->count != (is_object ? name->value->count : 1))
        return SLUICE_OK;
    for (uint32_t i = 0; i < rule->count; i++) {
        const st_node *member = is_object ? st_node_member(name->value, rule->properties[i]) : name->value;
        if (!member || member->kind == ST_NODE_NULL)
            return SLUICE_OK;
        if (rule->count == 1 && member == state->only)
            break;
        if (i == 0)
            values[0].length = values[1].length = 0;
        state->only = rule->count == 1 ? member : NULL;
        PF_TRY(st_canonical_node(member, false, &values[0], err));
        PF_TRY(interpret(name, member, &values[1], err));
    }
    name->is_understood = true;
    PF_TRY(state->each(state->context, rule, st_bytes_of(&values[0]), &name->is_found, err));
    if ((name->form != ST_NAME_TEXT && name->is_found) ||
        st_canonical_equal(st_bytes_of(&values[0]), st_bytes_of(&values[1])))
        return SLUICE_OK;
    return state->each(state->context, rule, st_bytes_of(&values[1]), &name->is_found, err);
}

/* A rival never decides the node. If another node is found already, `each` notices that they are several. */
static sluice_status read_bare(reading *state, st_bare_rules *rules, sluice_error *err)
{
    st_name *name = state->name;
    bool means_key = false;
    PF_TRY(st_bare_decide(name, rules, &means_key, err));
    name->is_understood |= means_key;
    for (size_t i = 0; i < rules->count; i++)
        if (rules->items[i].role == ST_BARE_MEANT)
            PF_TRY(read_as(state, rules->items[i].rule, err));
    const bool was_found = name->is_found;
    for (size_t i = 0; i < rules->count && !name->doubt[0]; i++) {
        const st_bare_rule *rival = &rules->items[i];
        if (rival->role != ST_BARE_RIVAL)
            continue;
        PF_TRY(read_as(state, rival->rule, err));
        if (name->is_found && !was_found) {
            name->doubt[0] = rival->other;
            name->doubt[1] = rival->rule->properties[0];
        }
    }
    return SLUICE_OK;
}

typedef enum rule_set {
    OWN_RULES,    /* of the scope's labels */
    GAINED_RULES, /* of the labels that the rows of the scope's type may have gained */
    OTHER_RULES   /* of labels that the scope lacks, but that its nodes may have too */
} rule_set;

static bool may_overlap(const st_schema *schema, const st_rule *rule, const st_scope *scope)
{
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        if (st_scope_extent(scope, type) != ST_NO_ROWS && st_rule_reaches(rule, type))
            return true;
    return false;
}

/* `type` is the scope's, or NULL. */
static bool is_in_set(const st_name *name, const st_type_def *type, const st_rule *rule, rule_set set)
{
    if (set == OTHER_RULES)
        return rule->kind == ST_RULE_UNIQUE && !rule->scope.edges && rule->scope.count > 0 &&
               st_scopes_shared(&rule->scope, name->scope) == 0 && may_overlap(name->schema, rule, name->scope);
    const st_coverage coverage = st_rule_coverage(rule, name->scope, type);
    if (set == GAINED_RULES)
        return coverage == ST_COVERS_OTHER_LABELS;
    return coverage >= ST_COVERS_SOME || (name->value->kind != ST_NODE_OBJECT && st_bare_is_foreign(name, rule));
}

static sluice_status read_by_rules(st_name *name, rule_set set, st_name_value_fn *each, void *context,
                                   sluice_error *err)
{
    const st_schema *schema = name->schema;
    const st_type_def *type = name->scope->type ? st_schema_find(schema, name->scope->type) : NULL;
    reading state = {name, each, .context = context};
    st_bare_rules bare = {0};
    sluice_status status = SLUICE_OK;
    for (const st_rule *rule = schema->rules; rule < schema->rules + schema->rule_count; rule++) {
        if (!is_in_set(name, type, rule, set))
            continue;
        if (name->value->kind == ST_NODE_OBJECT)
            PF_GOTO(status, done, read_as(&state, rule, err));
        else
            PF_GOTO(status, done, PF_ARRAY_PUSH(&bare, err, (st_bare_rule){.rule = rule}));
    }
    if (name->value->kind != ST_NODE_NULL)
        status = read_bare(&state, &bare, err);
done:
    free(bare.items);
    pf_buffer_free(&state.values[0]);
    pf_buffer_free(&state.values[1]);
    return status;
}

sluice_status st_name_values(st_name *name, st_name_value_fn *each, void *context, sluice_error *err)
{
    PF_TRY(read_by_rules(name, OWN_RULES, each, context, err));
    return name->is_understood ? SLUICE_OK : read_by_rules(name, GAINED_RULES, each, context, err);
}

/* ---- finding ---- */

typedef struct name_search {
    const st_naming *naming;
    const st_schema *schema;
    const char *name; /* terminated */
    size_t length;
    PF_ARRAY(st_table_reader *) readers; /* of the scope's types */
    bool is_possible;                    /* the name has the form of some key or unique value */
    const st_rule *missed;               /* see find_uncovered */
    st_element node;
    st_elements found;
} name_search;

static sluice_status take_node(name_search *search, st_element node, sluice_error *err)
{
    bool is_in = false;
    PF_TRY(st_element_in_scope(node, search->naming->scope, &is_in, err));
    if (is_in && !search->node.reader)
        search->node = node;
    if (!is_in || (search->node.reader == node.reader && search->node.place == node.place))
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "a name matches several nodes", "%.*s matches several nodes", SHOWN_BYTES,
                    search->name);
    pf_hint(err, "give the property too, as in {\"name\": \"Ada\"}, or name the node by its type and key");
    return SLUICE_USAGE;
}

static sluice_status parse_key(const name_search *search, const st_type_def *type, st_key_values *key,
                               sluice_error *err)
{
    return search->naming->json ? st_key_parse_json(type, search->name, search->length, key, err)
                                : st_key_parse(type, search->name, key, err);
}

static sluice_status find_by_key(name_search *search, st_table_reader *reader, sluice_error *err)
{
    st_key_values key;
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;
    sluice_status status = parse_key(search, reader->type, &key, NULL);
    search->is_possible |= status == SLUICE_OK;
    if (status == SLUICE_OK)
        status = st_table_find_key(reader, key.columns, key.count, 0, &found, &fragment, &position, err);
    else
        status = status == SLUICE_USAGE ? SLUICE_OK : pf_fail_memory(err);
    st_key_values_free(&key);
    return status == SLUICE_OK && found ? take_node(search, (st_element){reader, ST_PLACE(fragment, position)}, err)
                                        : status;
}

static sluice_status find_value(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    name_search *search = context;
    search->is_possible = true;
    search->found.count = 0;
    if (search->naming->sought)
        PF_TRY(search->naming->sought(search->naming->context, rule, value, err));
    for (size_t i = 0; i < search->readers.count; i++)
        PF_TRY(st_rule_find_in(rule, search->readers.items[i], value, &search->found, err));
    for (size_t i = 0; i < search->found.count; i++)
        PF_TRY(take_node(search, search->found.items[i], err));
    *found = search->node.reader != NULL;
    return SLUICE_OK;
}

/* Notes the constraint if a node of the scope has the value, although the constraint does not cover that node. */
static sluice_status find_uncovered(void *context, const st_rule *rule, st_datum value, bool *found, sluice_error *err)
{
    name_search *search = context;
    const st_rule of_scope = {
        .kind = ST_RULE_UNIQUE, .scope = *search->naming->scope, .properties = rule->properties, .count = rule->count};
    search->found.count = 0;
    for (size_t i = 0; i < search->readers.count && !search->missed; i++)
        PF_TRY(st_rule_find_in(&of_scope, search->readers.items[i], value, &search->found, err));
    if (search->found.count > 0)
        search->missed = rule;
    *found = search->missed != NULL;
    return SLUICE_OK;
}

/* Such a constraint need not cover all nodes of the scope. So before a name counts as unknown, the others are searched too. */
static sluice_status find_by_other_labels(name_search *search, st_name *name, sluice_error *err)
{
    PF_TRY(read_by_rules(name, OTHER_RULES, find_value, search, err));
    if (search->node.reader)
        return SLUICE_OK;
    PF_TRY(read_by_rules(name, OTHER_RULES, find_uncovered, search, err));
    if (!search->missed)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "a name is neither a key nor a unique value",
                    "%.*s is the %s of a node without the label %s, and this label has no unique constraint on it",
                    SHOWN_BYTES, search->name, search->missed->properties[0], search->missed->scope.labels[0]);
    pf_hint(err, "name the node by its _id, or add a constraint with CREATE CONSTRAINT");
    return SLUICE_USAGE;
}

static sluice_status find_by_value(name_search *search, st_name *name, sluice_error *err)
{
    PF_TRY(st_name_values(name, find_value, search, err));
    if (!name->is_understood && !name->scope->type && name->scope->count > 0)
        PF_TRY(find_by_other_labels(search, name, err));
    if (!name->doubt[0])
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "a name may mean several properties", "%.*s may mean the %s or the %s of a node",
                    SHOWN_BYTES, search->name, name->doubt[0], name->doubt[1]);
    pf_hint(err, "give the property too, as in {\"%s\": ...} or {\"%s\": ...}", name->doubt[0], name->doubt[1]);
    return SLUICE_USAGE;
}

static sluice_status refuse_name(const name_search *search, sluice_error *err)
{
    st_key_values key;
    const st_type_def *type = search->readers.items[0]->type;
    const bool is_object = search->name[0] == '{';
    if (!is_object && !st_has_generated_key(type)) {
        const sluice_status status = parse_key(search, type, &key, err);
        st_key_values_free(&key);
        return status;
    }
    pf_fail_private(err, SLUICE_USAGE, "a name is neither a key nor a unique value", "%.*s %s", SHOWN_BYTES,
                    search->name,
                    is_object ? "does not give exactly the properties of a key or a unique constraint"
                              : "is not an _id, and this label has no unique constraint on a single property");
    pf_hint(err, "SHOW CONSTRAINTS lists them, and CREATE CONSTRAINT adds one");
    return SLUICE_USAGE;
}

static sluice_status find_node(name_search *search, st_name *name, sluice_error *err)
{
    const st_schema *schema = search->schema;
    for (uint32_t i = 0; i < schema->type_count && !schema->types[i].edge; i++) {
        st_table_reader *reader = NULL;
        if ((search->naming->types && !search->naming->types[i]) ||
            st_scope_extent(search->naming->scope, &schema->types[i]) == ST_NO_ROWS)
            continue;
        PF_TRY(st_table_reader_get(search->naming->snapshot, schema->types[i].table, &reader, err));
        PF_TRY(PF_ARRAY_PUSH(&search->readers, err, reader));
        if (strlen(search->name) == search->length && st_name_may_be_key(name, &schema->types[i]))
            PF_TRY(find_by_key(search, reader, err));
    }
    const bool is_malformed = search->naming->json && name->form != ST_NAME_JSON;
    if (!search->node.reader && !is_malformed)
        PF_TRY(find_by_value(search, name, err));
    return search->is_possible || search->readers.count == 0 ? SLUICE_OK : refuse_name(search, err);
}

/* A text that starts like a JSON object, but is none, is a string. */
static sluice_status parse_and_find(name_search *search, sluice_error *err)
{
    const st_node text = {ST_NODE_STRING, .text = search->name, .length = search->length};
    st_tree *tree = NULL;
    if ((search->naming->json || search->name[0] == '{') &&
        st_tree_parse(search->name, search->length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0},
                      NULL) == SLUICE_RESOURCE_LIMIT)
        return pf_fail_memory(err);
    st_name name = {search->schema,
                    search->naming->scope,
                    tree ? st_tree_root(tree) : &text,
                    tree ? ST_NAME_JSON : ST_NAME_TEXT,
                    .has_points = st_schema_has_points(search->schema),
                    .snapshot = search->naming->snapshot};
    const sluice_status status = find_node(search, &name, err);
    st_tree_free(tree);
    return status;
}

sluice_status st_node_find(const st_naming *naming, const char *name, size_t length, st_element *ret_node,
                           sluice_error *err)
{
    char *text = NULL;
    PF_TRY(PF_NEW(text, length + 1, err));
    name_search search = {naming, naming->snapshot->view->schema, memcpy(text, name, length), .length = length};
    const sluice_status status = parse_and_find(&search, err);
    *ret_node = search.node;
    free(search.readers.items);
    free(search.found.items);
    free(text);
    return status;
}

/* ---- captions ---- */

sluice_status st_rule_value_json(const st_rule *rule, st_datum value, pf_buffer *json, sluice_error *err)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        PF_TRY(pf_buffer_append_text(json, i == 0 ? "{" : ",", err));
        PF_TRY(st_datum_json(ST_STRING, (st_datum){rule->properties[i], strlen(rule->properties[i])}, json, err));
        PF_TRY(pf_buffer_append_text(json, ":", err));
        PF_TRY(st_canonical_to_json(st_canonical_next(&value), false, json, err));
    }
    return pf_buffer_append_text(json, "}", err);
}

typedef struct caption {
    const st_schema *schema;
    const st_type_def *type;
    const st_column *columns;
    uint64_t row;
    pf_buffer *json, value; /* it has been written once `value` is not empty */
} caption;

static sluice_status try_rule(caption *row, const st_rule *rule, size_t most, sluice_error *err)
{
    if (row->value.length > 0)
        return SLUICE_OK;
    PF_TRY(st_rule_value_in(rule, row->schema, row->type, row->columns, row->row, &row->value, err));
    if (row->value.length > most)
        row->value.length = 0;
    return row->value.length > 0 ? st_rule_value_json(rule, st_bytes_of(&row->value), row->json, err) : SLUICE_OK;
}

static sluice_status write_caption(caption *row, bool *ret_unique, sluice_error *err)
{
    const st_schema *schema = row->schema;
    static const char *const usual[] = {"name", "title", "id"};
    const uint32_t usual_count = sizeof usual / sizeof *usual;
    for (st_rule_kind kind = ST_RULE_KEY; kind <= ST_RULE_UNIQUE; kind++)
        for (uint32_t i = 0; i < schema->rule_count; i++)
            if (schema->rules[i].kind == kind)
                PF_TRY(try_rule(row, &schema->rules[i], SIZE_MAX, err));
    *ret_unique = row->value.length > 0;
    for (uint32_t i = 0; i < usual_count + row->type->property_count; i++) {
        const char *name = i < usual_count ? usual[i] : row->type->properties[i - usual_count].name;
        const st_rule rule = {.kind = ST_RULE_UNIQUE, .scope.edges = row->type->edge, .properties = &name, .count = 1};
        PF_TRY(try_rule(row, &rule, SHOWN_BYTES, err));
    }
    return row->value.length > 0 ? SLUICE_OK : pf_buffer_append_text(row->json, "{}", err);
}

sluice_status st_row_caption_in(const st_schema *schema, const st_type_def *type, const st_column *columns,
                                uint64_t row, pf_buffer *json, bool *ret_unique, sluice_error *err)
{
    caption at = {schema, type, columns, row, json, {0}};
    const sluice_status status = write_caption(&at, ret_unique ? ret_unique : &(bool){false}, err);
    pf_buffer_free(&at.value);
    return status;
}

sluice_status st_row_caption(st_element row, pf_buffer *json, bool *ret_unique, sluice_error *err)
{
    st_row_cursor cursor = {.reader = row.reader};
    sluice_status status = st_row_cursor_load(&cursor, row.place, err);
    if (status == SLUICE_OK)
        status =
            st_row_caption_in(row.reader->schema, row.reader->type, cursor.columns, cursor.row, json, ret_unique, err);
    free(cursor.columns); /* closing it would evict the caller's columns */
    return status;
}

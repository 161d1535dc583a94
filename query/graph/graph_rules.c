/* See graph_rules.h. */
#include "query/graph/graph_rules.h"
#include "platform/array.h"
#include "query/graph/graph_impl.h"
#include "query/graph/graph_move.h"
#include "store/schema/copy.h"
#include "store/schema/extra.h"
#include "store/schema/fixed_vector.h"
#include "store/schema/grow.h"
#include "store/schema/open_hint.h"
#include "store/schema/placement.h"
#include "store/schema/points.h"
#include "store/schema/rule_forms.h"
#include <strings.h>

static const struct {
    const char *types[2], *setting; /* as Neo4j calls the kind, for nodes and for relationships, and its option */
} spellings[ST_RULE_KINDS] = {[ST_RULE_KEY] = {{"NODE_KEY", "RELATIONSHIP_KEY"}, NULL},
                              [ST_RULE_UNIQUE] = {{"UNIQUENESS", "RELATIONSHIP_UNIQUENESS"}, NULL},
                              [ST_RULE_SORTED] = {{"RANGE", "RANGE"}, NULL},
                              [ST_RULE_STRING] = {{"TEXT", "TEXT"}, NULL},
                              [ST_RULE_TEXT] = {{"FULLTEXT", "FULLTEXT"}, "fulltext.analyzer"},
                              [ST_RULE_VECTOR] = {{"VECTOR", "VECTOR"}, "vector.similarity_function"},
                              [ST_RULE_POINT] = {{"POINT", "POINT"}, NULL}};

qy_index_changes qy_graph_index_changes(const qy_graph *graph)
{
    return graph->index_changes;
}

/* ---- options ---- */

typedef struct settings {
    const char *option; /* NULL: the default */
    uint32_t dimensions;
    bool fixes_vector; /* a new property is a vector<N>, and not a list */
    char word[32];
} settings;

static bool is_text(qy_value value, const char *text)
{
    return value.kind == QY_STRING && value.length == strlen(text) && strncasecmp(value.text, text, value.length) == 0;
}

static bool has_prefix(qy_value name, const char *prefix)
{
    return name.length >= strlen(prefix) && strncasecmp(name.text, prefix, strlen(prefix)) == 0;
}

static sluice_status refuse_option(qy_value name, sluice_error *err)
{
    const sluice_status status = qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                                         "the option `%.*s` is unknown for this kind of index, or has an invalid value",
                                         (int)name.length, name.text);
    pf_hint(err,
            "OPTIONS {indexConfig: {...}} takes `fulltext.analyzer`, or `vector.similarity_function`, "
            "`vector.dimensions` from 1 to %u, and `vector.property_type`: 'list' or 'vector'; a point index takes "
            "lists of numbers such as `spatial.wgs-84.min`",
            ST_VECTOR_LENGTH_MAX);
    return status;
}

static void read_word(qy_value value, settings *into)
{
    for (uint32_t i = 0; i < value.length; i++)
        into->word[i] = (char)(value.text[i] >= 'A' && value.text[i] <= 'Z' ? value.text[i] | 0x20 : value.text[i]);
    into->word[value.length] = '\0';
    into->option = is_text(value, "euclidean") ? "l2" : into->word;
}

/* Neo4j needs the bounds of its grid. Ours is fixed, and fine enough for any of them. */
static bool is_spatial_bound(const qy_entry *entry)
{
    static const char *const names[] = {"spatial.cartesian.min",    "spatial.cartesian.max", "spatial.cartesian-3d.min",
                                        "spatial.cartesian-3d.max", "spatial.wgs-84.min",    "spatial.wgs-84.max",
                                        "spatial.wgs-84-3d.min",    "spatial.wgs-84-3d.max"};
    bool is_valid = false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        is_valid |= is_text(entry->key, names[i]) && entry->value.kind == QY_LIST;
    for (size_t i = 0; is_valid && i < entry->value.length; i++)
        is_valid = qy_has_kind(entry->value.items[i], QY_NUMBERS);
    return is_valid;
}

/* Does the option tune a structure that Sluice does not have? Each release of Neo4j adds such options for vectors. One that
 * begins like an option with a meaning is more likely a misspelling of that. */
static bool is_tuning(st_rule_kind kind, qy_value name)
{
    static const char *const meaningful[] = {"vector.dim", "vector.sim", "vector.prop", "vector.metric", "vector.dist"};
    for (size_t i = 0; i < sizeof meaningful / sizeof *meaningful; i++)
        if (has_prefix(name, meaningful[i]))
            return false;
    return (kind == ST_RULE_VECTOR && has_prefix(name, "vector.")) || is_text(name, "fulltext.eventually_consistent");
}

static sluice_status read_setting(st_rule_kind kind, const qy_entry *entry, settings *into, sluice_error *err)
{
    const qy_value value = entry->value;
    if (is_tuning(kind, entry->key))
        return SLUICE_OK;
    if (kind == ST_RULE_VECTOR && is_text(entry->key, "vector.dimensions") && value.kind == QY_INTEGER &&
        value.integer >= 1 && value.integer <= ST_VECTOR_LENGTH_MAX)
        into->dimensions = (uint32_t)value.integer;
    else if (kind == ST_RULE_VECTOR && is_text(entry->key, "vector.property_type") &&
             (is_text(value, "list") || is_text(value, "vector")))
        into->fixes_vector = is_text(value, "vector");
    else if (spellings[kind].setting && is_text(entry->key, spellings[kind].setting) && value.kind == QY_STRING &&
             value.length < sizeof into->word && !memchr(value.text, 0, value.length))
        read_word(value, into);
    else if (kind != ST_RULE_POINT || !is_spatial_bound(entry))
        return refuse_option(entry->key, err);
    return SLUICE_OK;
}

static sluice_status read_options(st_rule_kind kind, qy_value options, settings *into, sluice_error *err)
{
    if (options.kind != QY_MAP)
        return options.kind == QY_NULL ? SLUICE_OK
                                       : qy_fail(err, QY_TYPE_ERROR, "InvalidArgumentType", "OPTIONS must be a map");
    for (uint32_t i = 0; i < options.length; i++) {
        const qy_entry *entry = &options.entries[i];
        if (is_text(entry->key, "indexProvider"))
            continue;
        if (!is_text(entry->key, "indexConfig") || entry->value.kind != QY_MAP)
            return refuse_option(entry->key, err);
        for (uint32_t k = 0; k < entry->value.length; k++)
            PF_TRY(read_setting(kind, &entry->value.entries[k], into, err));
    }
    return SLUICE_OK;
}

/* ---- names ---- */

static const st_rule *find_named(const st_schema *schema, bool constraint, const char *name)
{
    for (uint32_t i = 0; i < schema->rule_count; i++)
        if (st_rule_is_constraint(&schema->rules[i]) == constraint && strcmp(schema->rules[i].name, name) == 0)
            return &schema->rules[i];
    return NULL;
}

static bool is_default_name(const st_rule *rule, const char *name)
{
    for (uint32_t i = 0; i <= rule->count; i++) {
        const char *part = i == 0 ? rule->scope.labels[0] : rule->properties[i - 1];
        if ((i > 0 && *name++ != '_') || strncmp(name, part, strlen(part)) != 0)
            return false;
        name += strlen(part);
    }
    return *name == '\0';
}

/* Names can repeat: A_b.c and A.b_c have one. A constraint also answers to its default name, unless another has that. */
static const st_rule *find_constraints(const st_schema *schema, const char *name, uint32_t *ret_count)
{
    const bool is_taken = find_named(schema, true, name) != NULL;
    const st_rule *found = NULL;
    *ret_count = 0;
    for (uint32_t i = 0; i < schema->rule_count; i++) {
        const st_rule *rule = &schema->rules[i];
        if (st_rule_is_constraint(rule) &&
            (is_taken ? strcmp(rule->name, name) == 0 : rule->listed && is_default_name(rule, name))) {
            found = rule;
            ++*ret_count;
        }
    }
    return found;
}

/* One with a zero byte becomes empty, which no rule allows. */
static const char *text_of(const qy_name *name)
{
    return strlen(name->text) == name->length ? name->text : "";
}

/* *ret is NULL for a rule without a name. */
static sluice_status take_name(const qy_rule_command *command, const qy_value *given, char room[ST_RULE_TEXT_MAX + 1],
                               const char **ret, sluice_error *err)
{
    *ret = given ? room : command->name.text ? text_of(&command->name) : NULL;
    if (!given)
        return SLUICE_OK;
    if (given->kind != QY_STRING || given->length == 0 || given->length > ST_RULE_TEXT_MAX ||
        memchr(given->text, 0, given->length))
        return qy_fail(err, QY_TYPE_ERROR, "InvalidArgumentType",
                       "the name of a constraint or an index must be a string of 1 to %u bytes, without U+0000",
                       ST_RULE_TEXT_MAX);
    memcpy(room, given->text, given->length);
    room[given->length] = '\0';
    return SLUICE_OK;
}

bool qy_knows_constraint(const qy_graph *graph, const qy_name *name)
{
    return graph->changes.constraints_removed > 0 || find_constraints(graph->schema, text_of(name), &(uint32_t){0});
}

/* ---- CREATE ---- */

/* Without repetitions. */
static sluice_status take_texts(const qy_names *names, uint32_t room, const char **texts, uint32_t *count,
                                sluice_error *err)
{
    if (names->count > room)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a constraint or an index has at most %d properties and %u labels",
                       ST_KEY_MEMBERS_MAX, ST_RULE_LABELS_MAX);
    for (size_t i = 0; i < names->count; i++) {
        uint32_t first = 0;
        texts[*count] = text_of(&names->items[i]);
        while (strcmp(texts[first], texts[*count]) != 0)
            first++;
        *count += first == *count;
    }
    return SLUICE_OK;
}

static const st_rule *find_equivalent(const st_schema *schema, st_rule like)
{
    const st_rule *found = st_rules_find(schema, &like, NULL);
    if (found || like.kind != ST_RULE_UNIQUE)
        return found;
    like.kind = ST_RULE_KEY;
    return st_rules_find(schema, &like, NULL);
}

static sluice_status refuse_existing(const st_rule *rule, sluice_error *err)
{
    const bool constraint = st_rule_is_constraint(rule);
    pf_fail_private(err, SLUICE_ALREADY_EXISTS, constraint ? "the constraint exists" : "the index exists",
                    "the %s %s exists", constraint ? "constraint" : "index", rule->name);
    pf_hint(err, constraint ? "write CREATE CONSTRAINT IF NOT EXISTS"
                            : "write CREATE INDEX ... IF NOT EXISTS, or drop it first; SHOW INDEXES lists all");
    return SLUICE_ALREADY_EXISTS;
}

static qy_name name_of(const char *text)
{
    return (qy_name){.text = text, .length = (uint32_t)strlen(text)};
}

static sluice_status want_columns(qy_graph *graph, const st_rule *rule, uint64_t id, sluice_error *err)
{
    const st_type type = rule->kind == ST_RULE_VECTOR ? ST_LIST_OF(ST_FLOAT64) : ST_STRING;
    qy_table *table = NULL;
    PF_TRY(qy_table_for(graph, id, &table, err));
    for (uint32_t i = 0; i < rule->count; i++)
        PF_TRY(qy_want_column(graph, table, (qy_name[]){name_of(rule->properties[i])}, type, err));
    return SLUICE_OK;
}

typedef struct spill_search {
    const char *name;
    bool found;
} spill_search;

static sluice_status look_for_spilled(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    spill_search *search = context;
    qy_value extra;
    pf_arena_reset(&graph->scratch);
    PF_TRY(qy_row_spilled(graph, row, &graph->scratch, &extra, err));
    *stop = search->found = qy_map_find(extra, qy_cstring(search->name)) != NULL;
    return SLUICE_OK;
}

/* The values stay. An empty column becomes a list, so that it rounds no later value. */
static sluice_status release_vector(qy_graph *graph, qy_table *table, int column, sluice_error *err)
{
    st_type_def *owned;
    PF_TRY(qy_schema_begin(graph, err));
    PF_TRY(qy_schema_end(graph, st_schema_own_type(graph->grown, table->id, &owned, err)));
    st_property_release_vector(&owned->properties[column]);
    return qy_retype_if_empty(graph, table, column, ST_LIST_OF(ST_FLOAT64), err);
}

/* The type's fixed vector that the index covers, or -1. */
static int find_fixed_vector(const st_rule *rule, const st_type_def *type)
{
    if (rule->kind != ST_RULE_VECTOR || st_rule_extent(rule, type) == ST_NO_ROWS)
        return -1;
    const int column = st_visible_property(type, rule->properties[0]);
    return column >= 0 && st_property_is_fixed_vector(&type->properties[column]) ? column : -1;
}

/* An index could never match in a fixed vector of another length. A merge can leave one whose index is gone. */
static sluice_status check_fixed_length(qy_graph *graph, const st_rule *rule, uint64_t id, sluice_error *err)
{
    qy_table *table = NULL;
    PF_TRY(qy_table_for(graph, id, &table, err));
    const int column = find_fixed_vector(rule, table->type);
    if (column < 0 || st_vector_length(table->type->properties[column].type) == rule->dimensions)
        return SLUICE_OK;
    const st_property *fixed = &table->type->properties[column];
    const st_rule *index = st_vector_index_on(graph->schema, table->type, fixed->name);
    if (!index)
        return release_vector(graph, table, column, err);
    const sluice_status status =
        qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "%s.%s has type %s, not %u dimensions",
                table->type->name, fixed->name, st_type_name(fixed->type), rule->dimensions);
    pf_hint(err, "the index %s fixes this type; drop it first, or index another property", index->name);
    return status;
}

/* Could the column be one that an earlier vector index has left? */
static bool is_unused_vector_column(const st_schema *schema, const st_type_def *type, const st_property *property)
{
    return st_property_is_inferred(property) && !st_vector_index_on(schema, type, property->name) &&
           (st_vector_length(property->type) > 0 || property->type == ST_LIST_OF(ST_FLOAT64));
}

/* No stored value changes, so a property stays as it is if some row has it in another type, even without a column. */
static sluice_status want_fixed_vector(qy_graph *graph, const st_rule *rule, uint64_t id, sluice_error *err)
{
    const st_type wanted = ST_VECTOR_OF(rule->dimensions);
    spill_search spilled = {rule->properties[0], false};
    qy_table *table = NULL;
    st_type_def *owned;
    PF_TRY(qy_table_for(graph, id, &table, err));
    int column = st_visible_property(table->type, spilled.name);
    if (column >= 0 && !is_unused_vector_column(graph->schema, table->type, &table->type->properties[column]))
        return SLUICE_OK;
    if (qy_table_spills(table))
        PF_TRY(qy_table_each(graph, table, look_for_spilled, &spilled, err));
    PF_TRY(want_columns(graph, rule, id, err));
    column = st_visible_property(table->type, spilled.name);
    if (column < 0 || spilled.found)
        return SLUICE_OK;
    if (table->type->properties[column].type != wanted)
        PF_TRY(qy_retype_if_empty(graph, table, column, wanted, err));
    if (table->type->properties[column].type != wanted)
        return SLUICE_OK;
    PF_TRY(qy_schema_begin(graph, err));
    PF_TRY(qy_schema_end(graph, st_schema_own_type(graph->grown, id, &owned, err)));
    st_property_fix_vector(&owned->properties[column]);
    return SLUICE_OK;
}

static sluice_status refuse_vector_without_type(const st_rule *rule, sluice_error *err)
{
    const sluice_status status = qy_fail(err, QY_UNSUPPORTED, "NoTypeForVector",
                                         "%s has no type of its own that could get the vector property %s",
                                         rule->scope.labels[0], rule->properties[0]);
    pf_hint(err, "declare the type with `sluice schema apply GRAPH FILE`, or omit `vector.property_type`");
    return status;
}

/* An open schema gains a type for each label of nodes, so that loads and SQL can follow at once. A closed one must know it. */
static sluice_status want_type(qy_graph *graph, bool edges, const char *label, sluice_error *err)
{
    const st_schema *schema = graph->schema;
    qy_value labels;
    bool is_done = schema->open && (edges || st_schema_shares_nodes(schema));
    for (uint32_t i = 0; i < schema->type_count && !schema->open; i++)
        is_done |= schema->types[i].edge == edges && st_type_may_have_label(&schema->types[i], label);
    if (is_done)
        return SLUICE_OK;
    if (edges) {
        const sluice_status status =
            qy_fail(err, QY_SEMANTIC_ERROR, "UnknownRelationshipType", "the schema has no relationship %s", label);
        pf_hint(err, ST_OPEN_HINT "; or declare its type with `schema apply`");
        return status;
    }
    const qy_value text = qy_cstring(label);
    PF_TRY(qy_list(&(qy_context){.err = err}, &text, 1, &labels));
    return qy_node_table(graph, labels, &(qy_table *){0}, err);
}

static bool find_columns(const st_rule *rule, const st_type_def *type, uint32_t *ret_columns)
{
    for (uint32_t i = 0; i < rule->count; i++) {
        const int column = st_visible_property(type, rule->properties[i]);
        if (column < 0)
            return false;
        ret_columns[i] = (uint32_t)column;
    }
    return true;
}

/* In a closed schema, an index on an unsuitable column could never hold a value. */
static sluice_status check_columns(const st_rule *rule, const st_type_def *type, const uint32_t *columns,
                                   sluice_error *err)
{
    const st_property *first = &type->properties[columns[0]];
    st_index_def def;
    if (rule->dimensions && st_vector_length(first->type) && st_vector_length(first->type) != rule->dimensions)
        return qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", "%s.%s has type %s, not %u dimensions",
                       type->name, first->name, st_type_name(first->type), rule->dimensions);
    for (uint32_t i = 0; i < rule->count && !st_rule_is_constraint(rule); i++)
        PF_TRY(st_index_define_search(type, st_rule_index_kind(rule->kind), &columns[i], 1, NULL, &def, err));
    return SLUICE_OK;
}

/* Points need no column. A closed schema can only have those that it got while it was open. */
static sluice_status check_holds_points(const st_schema *schema, sluice_error *err)
{
    if (schema->open || st_schema_has_points(schema))
        return SLUICE_OK;
    const sluice_status status =
        qy_fail(err, QY_UNSUPPORTED, "PointsNeedOpenGraph", "a closed schema has no points to index");
    pf_hint(err, ST_OPEN_HINT);
    return status;
}

/* A dump finds its nodes by a temporary label. In Sluice's own, its constraint and property have the label's name
 * (ops/output/cypher.c). No node is stored under such a label, so its type would only stay behind empty. */
static bool is_on_temporary_label(const qy_graph *graph, const st_rule *rule)
{
    const qy_name label = name_of(rule->scope.labels[0]);
    if (!graph->schema->open || rule->count != 1)
        return false;
    if (qy_is_dump_label(&label))
        return true;
    return rule->kind == ST_RULE_UNIQUE && strcmp(rule->name, label.text) == 0 &&
           strcmp(rule->name, rule->properties[0]) == 0;
}

static sluice_status prepare_types(qy_graph *graph, const st_rule *rule, bool fixes_vector, sluice_error *err)
{
    uint32_t columns[ST_KEY_MEMBERS_MAX] = {0};
    uint64_t lacking = 0;
    bool is_served = false;
    for (uint32_t i = 0; i < rule->scope.count && !is_on_temporary_label(graph, rule); i++)
        PF_TRY(want_type(graph, rule->scope.edges, rule->scope.labels[i], err));
    if (rule->kind == ST_RULE_POINT)
        return check_holds_points(graph->schema, err);
    for (uint32_t i = 0; i < graph->schema->type_count; i++) {
        const st_type_def *type = &graph->schema->types[i];
        if (type->shared || st_rule_extent(rule, type) == ST_NO_ROWS)
            continue;
        if (graph->schema->open) {
            const uint64_t id = type->table;
            PF_TRY(check_fixed_length(graph, rule, id, err));
            PF_TRY(fixes_vector ? want_fixed_vector(graph, rule, id, err) : want_columns(graph, rule, id, err));
            is_served = true;
        } else if (find_columns(rule, type, columns)) {
            PF_TRY(check_columns(rule, type, columns, err));
            is_served = true;
        } else {
            lacking = type->table;
        }
    }
    if (fixes_vector && graph->schema->open && !is_served)
        return refuse_vector_without_type(rule, err);
    return lacking && !is_served ? want_columns(graph, rule, lacking, err) : SLUICE_OK; /* names the missing property */
}

typedef struct survey {
    const st_rule *rule;
    bool is_regular;
} survey;

static sluice_status survey_row(qy_graph *graph, qy_ref row, void *context, bool *stop, sluice_error *err)
{
    survey *rows = context;
    qy_value extra;
    PF_TRY(qy_row_matches(graph, row, &(qy_names){(qy_name[]){name_of(rows->rule->scope.labels[0])}, 1},
                          &rows->is_regular, err));
    pf_arena_reset(&graph->scratch);
    PF_TRY(qy_row_spilled(graph, row, &graph->scratch, &extra, err));
    for (uint32_t i = 0; i < rows->rule->count; i++)
        rows->is_regular &= !qy_map_find(extra, qy_cstring(rows->rule->properties[i]));
    *stop = !rows->is_regular;
    return SLUICE_OK;
}

/* The label's own type gets a declared tuple, which is the cheapest to check, if its rows allow that. */
static sluice_status declare_tuple(qy_graph *graph, const st_rule *rule, sluice_error *err)
{
    const st_type_def *home = st_node_type_for(graph->grown, rule->scope.labels, 1);
    uint32_t columns[ST_KEY_MEMBERS_MAX] = {0};
    qy_table *table = NULL;
    survey rows = {rule, true};
    if (!home || st_type_label_count(home) != 1 || !st_type_has_label(home, rule->scope.labels[0]) ||
        !find_columns(rule, home, columns) || home->unique_count == ST_SCHEMA_UNIQUES_MAX || st_rule_tuple(rule, home))
        return SLUICE_OK;
    for (uint32_t i = 0; i < rule->count; i++)
        if (st_type_is_nested(home->properties[columns[i]].type))
            return SLUICE_OK;
    for (uint32_t i = 0; i < graph->grown->type_count && !graph->grown->open;
         i++) /* there it implies no more than the type */
        if (&graph->grown->types[i] != home && st_rule_extent(rule, &graph->grown->types[i]) != ST_NO_ROWS)
            return SLUICE_OK;
    PF_TRY(qy_table_for(graph, home->table, &table, err));
    PF_TRY(!qy_table_stores_labels(table) && !qy_table_spills(table)
               ? qy_note_scan(graph, table, err)
               : qy_table_each(graph, table, survey_row, &rows, err));
    st_type_def *owned;
    PF_TRY(st_schema_own_type(graph->grown, home->table, &owned, err));
    return rows.is_regular ? st_type_add_unique(owned, columns, rule->count, false, err) : SLUICE_OK;
}

static sluice_status choose_name(const st_schema *schema, st_rule *rule, pf_buffer *name, sluice_error *err)
{
    const bool constraint = st_rule_is_constraint(rule);
    const st_type_def *home = constraint && !rule->scope.edges ? st_node_type_for(schema, rule->scope.labels, 1) : NULL;
    PF_TRY(st_rule_default_name(rule, home && !home->shared ? home->name : rule->scope.labels[0], name, err));
    const size_t length = name->length - 1;
    for (unsigned n = 2; find_named(schema, constraint, (const char *)name->data); n++) {
        name->length = length;
        PF_TRY(pf_buffer_append_format(name, err, "_%u%c", n, 0));
    }
    rule->name = (const char *)name->data;
    return name->length <= ST_RULE_TEXT_MAX
               ? SLUICE_OK
               : pf_fail(err, SLUICE_INVALID_NAME, "the default name would be too long; give a name");
}

static sluice_status add_rule(qy_graph *graph, st_rule rule, bool is_named, sluice_error *err)
{
    pf_buffer name = {0};
    sluice_status status;
    PF_TRY(qy_schema_begin(graph, err));
    if (!is_named)
        PF_GOTO(status, done, choose_name(graph->schema, &rule, &name, err));
    if (rule.kind == ST_RULE_UNIQUE && !rule.scope.edges)
        PF_GOTO(status, done, declare_tuple(graph, &rule, err));
    PF_GOTO(status, done, qy_schema_end(graph, st_rules_add(graph->grown, &rule, err)));
    if (rule.kind == ST_RULE_VECTOR)
        status = qy_move_vectors(graph, &rule, err);
    graph->changes.constraints_added += rule.kind == ST_RULE_UNIQUE;
    graph->index_changes.added += rule.kind != ST_RULE_UNIQUE;
done:
    pf_buffer_free(&name);
    return status;
}

/* A vector index without dimensions takes those of a column, or of an index that differs in nothing else. */
static uint32_t find_dimensions(const st_schema *schema, const st_rule *rule)
{
    uint32_t column[ST_KEY_MEMBERS_MAX] = {0}, found = 0;
    for (uint32_t i = 0; i < schema->type_count && !found; i++)
        if (st_rule_extent(rule, &schema->types[i]) != ST_NO_ROWS && find_columns(rule, &schema->types[i], column))
            found = st_vector_length(schema->types[i].properties[*column].type);
    for (uint32_t i = 0; i < schema->rule_count && !found; i++) {
        st_rule like = *rule;
        like.dimensions = schema->rules[i].dimensions;
        found = like.dimensions && st_rules_find(schema, &like, schema->rules[i].name) ? like.dimensions : 0;
    }
    return found;
}

sluice_status qy_graph_create_rule(qy_graph *graph, const qy_rule_command *command, const qy_value *given_name,
                                   qy_value options, sluice_error *err)
{
    const char *properties[ST_KEY_MEMBERS_MAX], *labels[ST_RULE_LABELS_MAX], *name;
    char room[ST_RULE_TEXT_MAX + 1];
    PF_TRY(take_name(command, given_name, room, &name, err));
    st_rule rule = {.kind = command->kind,
                    .name = name ? name : "unnamed",
                    .scope = {.edges = command->edges, .labels = labels},
                    .properties = properties};
    settings given = {0};

    PF_TRY(qy_check_writable(graph, err));
    qy_use_everything(graph);
    if (command->labels.count == 0)
        return command->lenient ? SLUICE_OK
                                : pf_fail(err, SLUICE_ALREADY_EXISTS, "a LOOKUP index is built in; add IF NOT EXISTS");
    PF_TRY(take_texts(&command->properties, ST_KEY_MEMBERS_MAX, properties, &rule.count, err));
    PF_TRY(take_texts(&command->labels, ST_RULE_LABELS_MAX, labels, &rule.scope.count, err));
    PF_TRY(read_options(rule.kind, options, &given, err));
    rule.option = given.option;
    PF_TRY(st_rule_check(&rule, err));
    rule.dimensions =
        rule.kind == ST_RULE_VECTOR && !given.dimensions ? find_dimensions(graph->schema, &rule) : given.dimensions;
    const st_rule *namesake = name ? find_named(graph->schema, st_rule_is_constraint(&rule), rule.name) : NULL;
    /* A program may give two constraints one name. The second gets its default name. */
    const st_rule *existing = namesake && rule.kind != ST_RULE_UNIQUE ? namesake : find_equivalent(graph->schema, rule);
    if (existing)
        return command->lenient ? qy_warn_of_unindexed(graph, existing, err) : refuse_existing(existing, err);
    if (given.fixes_vector && !rule.dimensions)
        return qy_fail(err, QY_ARGUMENT_ERROR, "InvalidArgumentValue",
                       "`vector.property_type`: 'vector' needs the length of the vectors; add `vector.dimensions`");
    PF_TRY(prepare_types(graph, &rule, given.fixes_vector, err));
    return add_rule(graph, rule, name && !namesake, err);
}

/* ---- DROP ---- */

static sluice_status find_by_pattern(const st_schema *schema, const qy_rule_command *command, const st_rule **ret,
                                     sluice_error *err)
{
    const char *properties[ST_KEY_MEMBERS_MAX], *label = text_of(command->labels.items);
    st_rule like = {.kind = command->kind,
                    .scope = {.edges = command->edges, .count = 1, .labels = &label},
                    .properties = properties,
                    .option = ""};
    PF_TRY(take_texts(&command->properties, ST_KEY_MEMBERS_MAX, properties, &like.count, err));
    *ret = find_equivalent(schema, like);
    if (*ret)
        return SLUICE_OK;
    if (command->kind == ST_RULE_UNIQUE)
        return qy_fail(err, QY_ENTITY_NOT_FOUND, "ConstraintNotFound", "%s has no such constraint", label);
    return qy_fail(err, QY_ENTITY_NOT_FOUND, "IndexNotFound", "%s has no such index", label);
}

/* A fixed vector is released with the last vector index on it. */
static sluice_status drop_rule(qy_graph *graph, const st_rule *rule, sluice_error *err)
{
    const uint32_t count = graph->schema->open && rule->kind == ST_RULE_VECTOR ? graph->schema->type_count : 0;
    int *columns = NULL;
    sluice_status status;
    PF_TRY(PF_NEW(columns, (size_t)count + 1, err));
    for (uint32_t i = 0; i < count; i++)
        columns[i] = find_fixed_vector(rule, &graph->schema->types[i]);
    PF_GOTO(status, done, qy_schema_end(graph, st_rules_drop(graph->grown, rule, err)));
    for (uint32_t i = 0; i < count; i++) {
        const st_type_def *type = &graph->schema->types[i];
        if (columns[i] >= 0 && !st_vector_index_on(graph->schema, type, type->properties[columns[i]].name))
            PF_GOTO(status, done, release_vector(graph, qy_table_at(graph, i), columns[i], err));
    }
done:
    free(columns);
    return status;
}

sluice_status qy_graph_drop_rule(qy_graph *graph, const qy_rule_command *command, const qy_value *given_name,
                                 sluice_error *err)
{
    const bool constraint = command->kind == ST_RULE_UNIQUE;
    const char *name;
    char room[ST_RULE_TEXT_MAX + 1];
    PF_TRY(take_name(command, given_name, room, &name, err));
    uint32_t count = 1;
    const st_rule *rule = NULL;
    qy_use_everything(graph);
    if (name)
        rule = constraint ? find_constraints(graph->schema, name, &count) : find_named(graph->schema, false, name);
    else
        PF_TRY(find_by_pattern(graph->schema, command, &rule, err));
    sluice_status status = qy_check_writable(graph, err);

    if (status != SLUICE_OK || (!rule && command->lenient))
        return status;
    if (!rule) {
        status = qy_fail(err, QY_ENTITY_NOT_FOUND, constraint ? "ConstraintNotFound" : "IndexNotFound",
                         "there is no %s `%s`", constraint ? "constraint" : "index", name);
        pf_hint(err, "SHOW %s lists the names", constraint ? "CONSTRAINTS" : "INDEXES");
        return status;
    }
    if (count > 1 || rule->kind == ST_RULE_KEY) {
        status = qy_fail(err, QY_UNSUPPORTED, "ConstraintNotDroppable", "`%s` names %s", name ? name : rule->name,
                         count > 1 ? "several constraints" : "a key");
        pf_hint(err, "change the schema with `sluice schema apply GRAPH FILE`");
        return status;
    }
    PF_TRY(qy_schema_begin(graph, err));
    for (; rule; rule = constraint || !name ? NULL : find_named(graph->schema, false, name))
        PF_TRY(drop_rule(graph, rule, err));
    graph->changes.constraints_removed += constraint;
    graph->index_changes.removed += !constraint;
    return SLUICE_OK;
}

/* ---- SHOW ---- */

static sluice_status describe_options(qy_context *cx, const st_schema *schema, const st_rule *rule, qy_value *ret)
{
    qy_entry *entries;
    size_t count = 0;
    PF_TRY(PF_ARENA_NEW(cx->arena, entries, 4, cx->err));
    if (spellings[rule->kind].setting)
        entries[++count] = (qy_entry){qy_cstring(spellings[rule->kind].setting), qy_cstring(rule->option)};
    if (rule->dimensions)
        entries[++count] = (qy_entry){qy_cstring("vector.dimensions"), qy_integer(rule->dimensions)};
    if (st_rule_has_fixed_vector(schema, rule))
        entries[++count] = (qy_entry){qy_cstring("vector.property_type"), qy_cstring("vector")};
    entries->key = qy_cstring("indexConfig");
    PF_TRY(qy_map(cx, entries + 1, count, &entries->value));
    return qy_map(cx, entries, 1, ret);
}

static sluice_status list_texts(qy_context *cx, const char *const *texts, uint32_t count, qy_value *ret)
{
    qy_value *items;
    PF_TRY(PF_ARENA_NEW(cx->arena, items, count, cx->err));
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(qy_string_copy(cx, texts[i], strlen(texts[i]), &items[i]));
    return qy_list(cx, items, count, ret);
}

static sluice_status describe(qy_context *cx, const st_schema *schema, const st_rule *rule, qy_value *ret_row)
{
    enum { NAME, TYPE, ENTITY, LABELS, PROPERTIES, OPTIONS, FIELDS };
    qy_value *row;
    PF_TRY(PF_ARENA_NEW(cx->arena, row, FIELDS, cx->err));
    PF_TRY(qy_string_copy(cx, rule->name, strlen(rule->name), &row[NAME]));
    row[TYPE] = qy_cstring(spellings[rule->kind].types[rule->scope.edges]);
    row[ENTITY] = qy_cstring(rule->scope.edges ? "RELATIONSHIP" : "NODE");
    PF_TRY(list_texts(cx, rule->scope.labels, rule->scope.count, &row[LABELS]));
    PF_TRY(list_texts(cx, rule->properties, rule->count, &row[PROPERTIES]));
    PF_TRY(describe_options(cx, schema, rule, &row[OPTIONS]));
    return qy_list(cx, row, st_rule_is_constraint(rule) ? OPTIONS : FIELDS, ret_row);
}

sluice_status qy_graph_rules(qy_graph *graph, bool constraints, pf_arena *arena, qy_value *ret_rows, sluice_error *err)
{
    qy_context cx = {.arena = arena, .err = err};
    qy_value *rows;
    size_t count = 0;
    PF_TRY(PF_ARENA_NEW(arena, rows, graph->schema->rule_count, err));
    for (int listed = 0; listed < 2; listed++)
        for (uint32_t i = 0; i < graph->schema->rule_count; i++)
            if (st_rule_is_constraint(&graph->schema->rules[i]) == constraints &&
                graph->schema->rules[i].listed == listed)
                PF_TRY(describe(&cx, graph->schema, &graph->schema->rules[i], &rows[count++]));
    return qy_list(&cx, rows, count, ret_rows);
}

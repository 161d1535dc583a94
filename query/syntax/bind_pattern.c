/*
 * Patterns. For MATCH and MERGE, all that restricts a pattern but its shape, its types and the labels of its new nodes
 * becomes a list of conditions. Each relationship pattern gets a slot of its own: a variable from an earlier clause
 * becomes conditions too. So does a repeated node variable within a group or between the end nodes under a selector.
 */
#include "query/syntax/binder.h"

#define NODE         QY_IS(QY_NODE)
#define RELATIONSHIP QY_IS(QY_RELATIONSHIP)

static bool is_node(const qy_pattern *pattern, const qy_element *element)
{
    return (element - pattern->elements.items) % 2 == 0;
}

static sluice_status check_kind(qy_binder *b, const qy_element *element, uint32_t slot, qy_kind wanted)
{
    qy_kinds kinds = b->ast->variables.items[slot].kinds & ~QY_IS(QY_NULL);
    if (!kinds || (kinds & QY_IS(wanted)))
        return SLUICE_OK;
    return QY_HINT(b,
                   QY_INVALID(b, element->at, "VariableTypeConflict", "variable `%s` is a %s, not a %s",
                              qy_symbol_name(b, element->symbol), qy_kind_name((qy_kind)__builtin_ctz(kinds)),
                              qy_kind_name(wanted)),
                   "use another name");
}

/* `plain`: it is being created, so an existing variable must stand alone at the end of a relationship. */
static sluice_status declare_node(qy_binder *b, const qy_pattern *pattern, qy_element *node, bool plain)
{
    node->slot = qy_lookup(b, node->symbol);
    node->declares = node->slot == QY_ABSENT;
    if (node->declares)
        PF_TRY(qy_declare(b, node->symbol, NODE, QY_ANY, &node->slot));
    else if (plain && (pattern->elements.count == 1 || node->names.count || node->computed.count || node->properties))
        return qy_fail_declared(b, node->at, node->symbol);
    qy_variable *variable = &b->ast->variables.items[node->slot];
    if (!node->declares)
        variable->last_read = variable->last_whole_read = b->time;
    if (!variable->labels && node->names.count)
        variable->labels = &node->names;
    return check_kind(b, node, node->slot, QY_NODE);
}

static sluice_status declare_relationship(qy_binder *b, const qy_clause *clause, qy_element *relationship)
{
    qy_kind kind = relationship->variable_length ? QY_LIST : QY_RELATIONSHIP;
    uint32_t existing = qy_lookup(b, relationship->symbol);
    relationship->declares = existing == QY_ABSENT;
    if (!relationship->declares) {
        PF_TRY(check_kind(b, relationship, existing, kind));
        if (existing >= clause->first_slot)
            return QY_INVALID(b, relationship->at, "RelationshipUniquenessViolation",
                              "relationship `%s` cannot appear twice in one MATCH",
                              qy_symbol_name(b, relationship->symbol));
    }
    return qy_declare(b, relationship->declares ? relationship->symbol : 0, QY_IS(kind), RELATIONSHIP,
                      &relationship->slot);
}

static sluice_status declare_path(qy_binder *b, qy_pattern *pattern)
{
    if (!pattern->symbol)
        return SLUICE_OK;
    if (qy_lookup(b, pattern->symbol) != QY_ABSENT)
        return qy_fail_declared(b, pattern->at, pattern->symbol);
    PF_TRY(qy_expr_new(b->arena, QY_X_PATH, NULL, NULL, &pattern->path, b->err));
    QY_EACH (element, pattern->elements) {
        qy_expr *part;
        PF_TRY(qy_read_slot(b, element->slot, element->at, element->end, &part));
        PF_TRY(QY_PUSH(b, &pattern->path->args, part));
        pattern->path->end = element->end;
    }
    pattern->path->at = pattern->at;
    PF_TRY(qy_declare(b, pattern->symbol, QY_IS(QY_PATH), QY_ANY, &pattern->slot));
    if (qy_lookup(b, pattern->alias) != QY_ABSENT)
        return qy_fail_declared(b, pattern->at, pattern->alias);
    return qy_push_binding(b, pattern->alias, pattern->slot, b->scope.level);
}

/* Outside a group, each of its variables is a list. */
static sluice_status declare_lists(qy_binder *b, const qy_element *group)
{
    QY_EACH (e, group->body->elements) {
        const qy_kinds kind = is_node(group->body, e) ? NODE : RELATIONSHIP;
        uint32_t slot = qy_lookup(b, e->symbol);
        e->declares = slot == QY_ABSENT;
        if (!e->declares && (slot < group->slot || kind != NODE || b->ast->variables.items[slot].item_kinds != NODE))
            return QY_HINT(b, qy_fail_declared(b, e->at, e->symbol),
                           "a variable in a quantified path pattern becomes a list; use another name");
        PF_TRY(qy_declare(b, e->declares ? e->symbol : 0, QY_IS(QY_LIST), kind, &slot));
    }
    return SLUICE_OK;
}

static sluice_status check_creatable(qy_binder *b, const qy_pattern *pattern, bool merge)
{
    if (pattern->selector != QY_EVERY_PATH)
        return QY_INVALID(b, pattern->at, "UnexpectedSyntax", "a shortest path can only be matched");
    QY_EACH (e, pattern->elements) {
        if (e->condition)
            return QY_INVALID(b, e->at, "UnexpectedSyntax", "WHERE and label expressions can only be used in MATCH");
        if (is_node(pattern, e))
            continue;
        if (qy_lookup(b, e->symbol) != QY_ABSENT)
            return qy_fail_declared(b, e->at, e->symbol);
        if (e->variable_length)
            return QY_INVALID(b, e->at, "CreatingVarLength", "a variable-length relationship cannot be created");
        if (e->names.count + e->computed.count != 1)
            return QY_INVALID(b, e->at, "NoSingleRelationshipType",
                              "a new relationship needs exactly one type, as in -[:KNOWS]->");
        if (e->direction == ST_BOTH && !merge)
            return QY_INVALID(b, e->at, "RequiresDirectedRelationship",
                              "a new relationship needs one direction, as in -[:KNOWS]->");
    }
    return SLUICE_OK;
}

sluice_status qy_bind_names(qy_binder *b, const qy_exprs *computed)
{
    QY_EACH (e, *computed)
        PF_TRY(qy_bind_typed(b, *e, QY_IS(QY_STRING) | QY_IS(QY_LIST), "a label or type"));
    return SLUICE_OK;
}

static sluice_status bind_new_element(qy_binder *b, const qy_element *element)
{
    PF_TRY(qy_bind_names(b, &element->computed));
    return element->properties ? qy_bind_expression(b, element->properties) : SLUICE_OK;
}

/* In the order of creation, so that properties can only read what exists: each relationship after both of its nodes. */
sluice_status qy_bind_create(qy_binder *b, qy_pattern *pattern)
{
    PF_TRY(check_creatable(b, pattern, false));
    for (size_t i = 0; i < pattern->elements.count; i += 2) {
        qy_element *node = &pattern->elements.items[i];
        PF_TRY(bind_new_element(b, node));
        PF_TRY(declare_node(b, pattern, node, true));
        if (i == 0)
            continue;
        qy_element *relationship = node - 1;
        PF_TRY(bind_new_element(b, relationship));
        if (qy_lookup(b, relationship->symbol) != QY_ABSENT)
            return qy_fail_declared(b, relationship->at, relationship->symbol);
        PF_TRY(qy_declare(b, relationship->symbol, RELATIONSHIP, QY_ANY, &relationship->slot));
    }
    return declare_path(b, pattern);
}

/* ---- conditions ---- */

static sluice_status add_condition(qy_binder *b, qy_clause *clause, qy_expr *e)
{
    if (e->kind != QY_X_AND)
        return QY_PUSH(b, &clause->conditions, e);
    QY_EACH (arg, e->args)
        PF_TRY(add_condition(b, clause, *arg));
    return SLUICE_OK;
}

/* Replaces *e by an expression of it. */
static sluice_status wrap(qy_binder *b, uint8_t kind, uint8_t variant, qy_expr **e, qy_expr *second)
{
    PF_TRY(qy_expr_new(b->arena, kind, *e, second, e, b->err));
    (*e)->variant = variant;
    return SLUICE_OK;
}

static sluice_status read_element(qy_binder *b, const qy_element *element, uint32_t slot, qy_expr **ret)
{
    return qy_read_slot(b, slot, element->at, element->end, ret);
}

/* Adds a test of the slot `self`; for a variable length, as all(self IN element WHERE test). */
static sluice_status add_test(qy_binder *b, qy_clause *clause, const qy_element *element, qy_expr *test)
{
    qy_expr *all, *list;
    if (!element->variable_length)
        return add_condition(b, clause, test);
    PF_TRY(qy_read_slot(b, b->scope.self, test->at, test->end, &all));
    PF_TRY(read_element(b, element, element->slot, &list));
    PF_TRY(wrap(b, QY_X_QUANTIFIER, QY_ALL_OF, &all, list));
    PF_TRY(QY_PUSH(b, &all->args, test));
    all->flags = test->flags;
    return add_condition(b, clause, all);
}

static sluice_status add_property(qy_binder *b, qy_clause *clause, const qy_element *element, const qy_expr *key,
                                  qy_expr *value)
{
    qy_expr *test;
    PF_TRY(qy_read_slot(b, b->scope.self, key->at, key->end, &test));
    PF_TRY(wrap(b, QY_X_PROPERTY, 0, &test, NULL));
    test->name = (qy_name){.text = key->value.text, .length = key->value.length};
    PF_TRY(qy_mention_names(b, QY_NAME_PROPERTY, &test->name, clause->kind == QY_C_MATCH));
    PF_TRY(wrap(b, QY_X_BINARY, QY_EQUAL, &test, value));
    return add_test(b, clause, element, test);
}

static sluice_status add_computed(qy_binder *b, qy_clause *clause, const qy_element *element)
{
    PF_TRY(qy_bind_names(b, &element->computed));
    QY_EACH (names, element->computed) {
        qy_expr *test;
        if (clause->kind == QY_C_MERGE && qy_expr_reads(*names, clause->first_slot, clause->pattern_end))
            return QY_REFUSE(b, (*names)->at, "a label or type in MERGE that reads a variable of the same pattern");
        PF_TRY(read_element(b, element, b->scope.self, &test));
        PF_TRY(wrap(b, QY_X_HAS_COMPUTED, QY_ALL_OF, &test, *names));
        test->end = element->end;
        PF_TRY(add_test(b, clause, element, test));
    }
    return SLUICE_OK;
}

/* The expression that an element before `reader` in a MERGE gives for this property of its variable, or NULL. */
static qy_expr *find_stated_value(const qy_clause *merge, const qy_element *reader, const qy_expr *property)
{
    const qy_expr *subject = property->args.items[0];
    qy_expr *found = NULL;
    const qy_value key = qy_string(property->name.text, property->name.length);
    for (const qy_element *element = merge->patterns.items->elements.items; element < reader; element++) {
        const qy_expr *map = element->properties;
        if (!map || subject->kind != QY_X_VARIABLE || subject->slot != element->slot)
            continue;
        for (size_t i = 0; i < map->args.count; i += 2)
            if (qy_compare_text(map->args.items[i]->value, key) == 0)
                found = map->args.items[i + 1];
    }
    return found;
}

/* A constant, a variable, or a property of one. Copying only those keeps a tree from growing with each copy. */
static bool is_simple_value(const qy_expr *e)
{
    return (e->kind == QY_X_PROPERTY ? e->args.items[0] : e)->kind <= QY_X_VARIABLE;
}

/* In MERGE (a {k: x})-[:T]->(b {k: a.k}), a.k becomes x. So the pattern is known before any of it exists. */
static void inline_stated_values(const qy_clause *merge, const qy_element *reader, qy_expr **e)
{
    qy_expr *stated = (*e)->kind == QY_X_PROPERTY ? find_stated_value(merge, reader, *e) : NULL;
    if (stated && is_simple_value(stated)) {
        *e = stated;
        return;
    }
    QY_EACH (argument, (*e)->args)
        inline_stated_values(merge, reader, argument);
}

static sluice_status add_properties(qy_binder *b, qy_clause *clause, const qy_element *element)
{
    const qy_expr *map = element->properties;
    if (map->kind != QY_X_MAP)
        return QY_HINT(
            b, QY_INVALID(b, map->at, "InvalidParameterUse", "a parameter cannot stand for a pattern's properties"),
            "name each property, as in {id: $row.id}");
    for (size_t i = 0; i < map->args.count; i += 2) {
        qy_expr *value = map->args.items[i + 1];
        PF_TRY(qy_bind_expression(b, value));
        if (clause->kind == QY_C_MERGE && qy_expr_reads(value, clause->first_slot, clause->pattern_end))
            inline_stated_values(clause, element, &value);
        map->args.items[i + 1] = value;
        if (clause->kind == QY_C_MERGE && qy_expr_reads(value, clause->first_slot, clause->pattern_end))
            return QY_REFUSE(b, value->at, "a property in MERGE that reads a variable of the same pattern");
        PF_TRY(add_property(b, clause, element, map->args.items[i], value));
    }
    return SLUICE_OK;
}

static sluice_status call_on(qy_binder *b, const char *function, qy_expr *argument, qy_expr **ret)
{
    *ret = argument;
    PF_TRY(wrap(b, QY_X_FUNCTION, 0, ret, NULL));
    (*ret)->function = qy_function_find(function, strlen(function));
    return SLUICE_OK;
}

/* The element must equal its variable. The endpoints of a relationship give the planner nodes to start from. */
static sluice_status add_known(qy_binder *b, qy_clause *clause, const qy_element *element, bool node)
{
    qy_expr *known, *test, *ends[2];
    PF_TRY(read_element(b, element, qy_lookup(b, element->symbol), &known));
    PF_TRY(read_element(b, element, element->slot, &test));
    PF_TRY(wrap(b, QY_X_BINARY, QY_EQUAL, &test, known));
    PF_TRY(add_condition(b, clause, test));
    if (node || element->variable_length)
        return SLUICE_OK;
    PF_TRY(call_on(b, "startNode", known, &ends[0]));
    PF_TRY(call_on(b, "endNode", known, &ends[1]));
    for (int side = 0; side < 2; side++) {
        qy_expr *end = ends[side != (element->direction == ST_IN)];
        if (element->direction == ST_BOTH)
            PF_TRY(wrap(b, QY_X_LIST, 0, &end, ends[!side]));
        PF_TRY(read_element(b, element, element[2 * side - 1].slot, &test));
        PF_TRY(wrap(b, QY_X_BINARY, element->direction == ST_BOTH ? QY_IN : QY_EQUAL, &test, end));
        PF_TRY(add_condition(b, clause, test));
    }
    return SLUICE_OK;
}

static sluice_status add_element(qy_binder *b, qy_clause *clause, const qy_pattern *pattern, qy_element *element)
{
    bool node = is_node(pattern, element);
    if (clause->kind == QY_C_MATCH)
        PF_TRY(qy_mention_names(b, node ? QY_NAME_LABEL : QY_NAME_TYPE, element->names.items, element->names.count));
    if (node && (element->names.count || (!element->declares && pattern->elements.count == 1))) {
        qy_expr *test; /* without labels, it rejects null */
        PF_TRY(read_element(b, element, element->slot, &test));
        PF_TRY(wrap(b, QY_X_HAS_LABELS, 1, &test, NULL));
        test->labels = element->names;
        PF_TRY(add_condition(b, clause, test));
    }
    if (element->symbol && qy_lookup(b, element->symbol) != element->slot)
        PF_TRY(add_known(b, clause, element, node));
    b->scope.self = element->slot;
    if (element->variable_length)
        PF_TRY(qy_add_slot(b, 0, RELATIONSHIP, QY_ANY, &b->scope.self));
    PF_TRY(add_computed(b, clause, element));
    if (element->properties)
        PF_TRY(add_properties(b, clause, element));
    if (!element->condition)
        return SLUICE_OK;
    const size_t outer = b->bindings.count;
    if (element->variable_length) /* within the brackets, its variable is one relationship */
        PF_TRY(qy_push_binding(b, element->symbol, b->scope.self, b->scope.level));
    PF_TRY(qy_bind_condition(b, element->condition));
    qy_pop_bindings(b, outer);
    return add_test(b, clause, element, element->condition);
}

static sluice_status add_group(qy_binder *b, qy_clause *clause, const qy_element *group)
{
    const size_t outer = b->bindings.count, first = clause->conditions.count;
    QY_EACH (e, group->body->elements)
        PF_TRY(qy_declare(b, e->declares ? e->symbol : 0, is_node(group->body, e) ? NODE : RELATIONSHIP, QY_ANY,
                          &e->slot));
    QY_EACH (e, group->body->elements)
        PF_TRY(add_element(b, clause, group->body, e));
    qy_pop_bindings(b, outer);
    for (size_t i = first; i < clause->conditions.count; i++) {
        qy_expr **test = &clause->conditions.items[i], *list;
        PF_TRY(qy_read_slot(b, group->slot, (*test)->at, (*test)->end, &list));
        PF_TRY(wrap(b, QY_X_REPETITIONS, 0, test, list));
        (*test)->group = group;
    }
    return SLUICE_OK;
}

/* WHERE follows a selector. Only a conjunct on the end nodes may precede it, as it removes all of their paths or none. */
static sluice_status add_where(qy_binder *b, qy_clause *clause, qy_expr *e)
{
    qy_pattern *pattern = clause->patterns.items;
    if (!pattern->quota)
        return add_condition(b, clause, e);
    if (e->kind == QY_X_AND) {
        QY_EACH (arg, e->args)
            PF_TRY(add_where(b, clause, *arg));
        return SLUICE_OK;
    }
    const qy_element *last = &pattern->elements.items[pattern->elements.count - 1];
    const uint32_t end = last->declares ? last->slot : clause->pattern_end;
    const bool follows = (e->flags & QY_HAS_RANDOM) || qy_expr_reads(e, pattern->span->slot, end) ||
                         qy_expr_reads(e, end + 1, clause->pattern_end);
    return follows ? QY_PUSH(b, &pattern->postfilters, e) : add_condition(b, clause, e);
}

static sluice_status declare_element(qy_binder *b, const qy_clause *clause, const qy_pattern *pattern, qy_element *e)
{
    const qy_element *first = pattern->elements.items, *last = first + pattern->elements.count - 1;
    if (!is_node(pattern, e)) {
        PF_TRY(declare_relationship(b, clause, e));
        return e->body ? declare_lists(b, e) : SLUICE_OK;
    }
    PF_TRY(declare_node(b, pattern, e, clause->kind == QY_C_MERGE));
    if (!pattern->quota || e->declares || e == first || (e == last && e->slot < first[1].slot))
        return SLUICE_OK;
    e->declares = true;
    return qy_add_slot(b, 0, NODE, QY_ANY, &e->slot);
}

static sluice_status declare_pattern(qy_binder *b, const qy_clause *clause, qy_pattern *pattern)
{
    if (clause->kind == QY_C_MERGE)
        PF_TRY(check_creatable(b, pattern, true));
    if (pattern->quota && clause->patterns.count > 1)
        return QY_HINT(
            b,
            QY_INVALID(b, pattern->at, "UnexpectedSyntax", "a pattern with a path selector must be alone in its MATCH"),
            "put the other patterns in another MATCH");
    QY_EACH (element, pattern->elements)
        PF_TRY(declare_element(b, clause, pattern, element));
    if (pattern->quota)
        pattern->span->slot = pattern->elements.items[1].slot;
    return declare_path(b, pattern);
}

sluice_status qy_bind_match(qy_binder *b, qy_clause *clause)
{
    size_t elements = 0;
    QY_EACH (pattern, clause->patterns) {
        PF_TRY(declare_pattern(b, clause, pattern));
        elements += pattern->elements.count + (pattern->symbol != 0);
    }
    clause->pattern_end = qy_slot_count(b);
    QY_EACH (pattern, clause->patterns)
        QY_EACH (element, pattern->elements)
            PF_TRY(element->body ? add_group(b, clause, element) : add_element(b, clause, pattern, element));
    if (clause->where) {
        PF_TRY(qy_bind_condition(b, clause->where));
        PF_TRY(add_where(b, clause, clause->where));
    }
    if (elements <= QY_MAX_PATTERN && clause->pattern_end - clause->first_slot <= QY_MAX_PATTERN &&
        clause->conditions.count <= QY_MAX_CONDITIONS)
        return SLUICE_OK;
    pf_fail(b->err, SLUICE_RESOURCE_LIMIT, "a pattern has more than %d nodes and relationships, or %d conditions",
            QY_MAX_PATTERN, QY_MAX_CONDITIONS);
    pf_hint(b->err, "split it into several clauses");
    return SLUICE_RESOURCE_LIMIT;
}

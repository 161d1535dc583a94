/*
 * See mismatches_study.h. The study walks the clauses in order, and keeps for each slot a `bound`: a superset of the values
 * that it can have. A pattern narrows the types of its variables, and a comparison is judged by the bounds of its operands.
 */
#include "query/plan/mismatches_study.h"

#include "platform/check.h"
#include "query/graph/graph_impl.h"
#include "query/graph/pitfalls.h"
#include "query/plan/stored_kinds.h"

#define MAX_TYPES  32   /* of a variable; with more, it counts as having any */
#define MAX_TESTS  32   /* of parameters, in each run */
#define MAX_CHECKS 1000 /* properties and relationships that are looked up, since the study cannot be interrupted */
#define NAME_BYTES 255  /* of a name that a warning shows */

#define VALUES QY_NOT_NULL
#define STRING QY_IS(QY_STRING)
#define LIST   QY_IS(QY_LIST)

typedef enum subject { NO_ELEMENT, NODES, RELATIONSHIPS } subject;

typedef struct type_set {
    subject of;
    bool is_any;                /* type of that subject */
    uint16_t count;             /* if it is 0 without is_any, a warning has been given for the pattern */
    uint16_t items[MAX_TYPES];  /* indexes into the schema's types */
    const qy_element *named_by; /* for warnings */
} type_set;

typedef struct bound {
    qy_kinds kinds, item_kinds; /* without null; the second are those of a list's items or a map's members */
    const qy_name *property;    /* not NULL: the schema gives the kinds, which are 0 if no such element has it */
    const qy_element *owner;    /* of that property */
    bool is_item;               /* of that property's list */
    parameter_path path;
} bound;

typedef struct study {
    const qy_ast *ast;
    qy_graph *graph;
    qy_mismatches *found;
    pf_arena scratch;
    type_set **types; /* by slot; NULL: unknown */
    type_set **items; /* likewise, for the items of a list of nodes or relationships */
    bound **aliases;  /* likewise */
    uint32_t checks;
    bool has_stopped;
    bool finds_mistakes;
    bool is_tested; /* the current pattern is optional or in an expression, so the statement goes on without a match */
} study;

static void note_mistake(study *s, const char *text)
{
    if (s->finds_mistakes && !s->found->mistake)
        s->found->mistake = text;
}

/* Adds a warning, which is also a mistake if `is_mistake`. */
static void note_mismatch(study *s, bool is_mistake, const char *text)
{
    qy_warning_add(&s->found->proven, QY_WARN_MISMATCH, text);
    if (is_mistake)
        note_mistake(s, text);
}

/* ---- words; a failed allocation marks its arena, and the study is then discarded ---- */

#define SHOWN(name) (int)((name)->length <= NAME_BYTES ? (name)->length : 0), (name)->text

static const char *or_empty(const char *text)
{
    return text ? text : "";
}

static const char *symbol_text(const study *s, const qy_element *element)
{
    return element->symbol ? s->ast->symbols.items[element->symbol] : "";
}

/* Such as "an Integer or a String". */
static const char *kinds_text(pf_arena *arena, qy_kinds kinds)
{
    const char *text = "";
    for (qy_kinds rest = kinds; rest; rest &= rest - 1) {
        const qy_kind kind = (qy_kind)__builtin_ctz(rest);
        text = or_empty(pf_arena_format(arena, "%s%s%s %s", text, *text ? " or " : "", kind == QY_INTEGER ? "an" : "a",
                                        qy_kind_name(kind)));
    }
    return text;
}

/* By the label or type if the pattern has one, so that two variables get the same warning. */
static const char *property_text(study *s, const bound *value)
{
    const qy_element *owner = value->owner;
    if (owner->names.count == 1)
        return or_empty(pf_arena_format(&s->scratch, "`%.*s.%.*s`", SHOWN(owner->names.items), SHOWN(value->property)));
    return or_empty(pf_arena_format(&s->scratch, "`%s%s%.*s`", symbol_text(s, owner), owner->symbol ? "." : "",
                                    SHOWN(value->property)));
}

static const char *element_text(study *s, const qy_element *element, char separator)
{
    const char *text = symbol_text(s, element);
    for (size_t i = 0; i < element->names.count; i++)
        text = or_empty(
            pf_arena_format(&s->scratch, "%s%c%.*s", text, i ? separator : ':', SHOWN(&element->names.items[i])));
    return text;
}

static const char *remedy_text(qy_kinds stored, qy_kinds given)
{
    if (stored == QY_IS(QY_DATETIME))
        return "; use datetime()";
    if (stored == QY_IS(QY_DATE))
        return "; use date()";
    if (stored == STRING && !(given & ~QY_NUMBERS))
        return "; compare it with a string, or convert it with toFloat()";
    if (!(stored & ~QY_NUMBERS) && given == STRING)
        return "; compare it with a number, or convert the string with toInteger() or toFloat()";
    return "";
}

static const char *source_text(study *s, const bound *value)
{
    if (value->path.name)
        return or_empty(pf_arena_format(&s->found->arena, " from $%s", value->path.name));
    return value->property ? or_empty(pf_arena_format(&s->scratch, " from %s", property_text(s, value))) : "";
}

const char *qy_comparison_text(pf_arena *arena, const parameter_test *test, qy_kinds given)
{
    if ((test->stored | given) == (QY_IS(QY_BYTES) | LIST)) /* the run may have found that too */
        return QY_BYTES_AND_LIST_WARNING;
    return pf_arena_format(arena, "%s, so its comparison with %s%s %s holds%s", test->stored_text,
                           kinds_text(arena, given), test->source_text, test->is_inequality ? "always" : "never",
                           remedy_text(test->stored, given));
}

/* ---- the kinds of properties ---- */

static bool is_empty(const type_set *set)
{
    return !set->is_any && set->count == 0;
}

static bool may_check(study *s)
{
    s->has_stopped |= ++s->checks > MAX_CHECKS;
    return !s->has_stopped;
}

static const bound unknown = {.kinds = VALUES, .item_kinds = VALUES};

static bound bound_property(study *s, const type_set *types, const qy_name *name)
{
    const st_schema *schema = s->graph->schema;
    const qy_question question = {QY_TYPES_WITH, .subject = qy_name_text(name)};
    bound value = {.property = name, .owner = types->named_by};
    if (is_empty(types) || !may_check(s))
        return unknown;
    uint32_t next = qy_ask(s->graph, schema, question, 0);
    if (next == QY_ABSENT) /* it gets the warning about unknown names */
        return unknown;
    for (uint32_t i = 0; i < types->count; i++)
        qy_add_stored_kinds(schema, &schema->types[types->items[i]], name, &value.kinds, &value.item_kinds);
    for (uint32_t seen = 0; types->is_any && next != QY_ABSENT; next = qy_ask(s->graph, schema, question, next + 1)) {
        if (++seen > MAX_TYPES)
            return unknown;
        if (schema->types[next].edge == (types->of == RELATIONSHIPS))
            qy_add_stored_kinds(schema, &schema->types[next], name, &value.kinds, &value.item_kinds);
    }
    return value;
}

/* ---- the bounds of expressions ---- */

/* A member of a map, or with NULL each item of a list. */
static bound bound_part(bound whole, const qy_name *member)
{
    if (whole.path.name && whole.path.step_count < MAX_STEPS) {
        whole.path.steps[whole.path.step_count++] = member;
        return whole;
    }
    if (whole.kinds != (member ? QY_IS(QY_MAP) : LIST))
        return unknown;
    return (bound){whole.item_kinds, VALUES, whole.property, whole.owner, .is_item = true};
}

static bound bound_expression(study *s, const qy_expr *e);

/* The binder only knows that an instant plus a duration is some temporal value. */
static qy_kinds sum_kinds(study *s, const qy_expr *e)
{
    if (e->args.items[1]->kinds != QY_IS(QY_DURATION))
        return e->kinds & VALUES;
    const qy_kinds left = bound_expression(s, e->args.items[0]).kinds;
    return left & ~QY_TEMPORALS ? e->kinds & VALUES : left;
}

static bound bound_expression(study *s, const qy_expr *e)
{
    bound value = {.kinds = e->kinds & VALUES, .item_kinds = e->item_kinds & VALUES};
    if (e->kind == QY_X_PARAMETER) {
        value.path = (parameter_path){s->ast->parameters.items[e->slot], .slot = e->slot};
    } else if (e->kind == QY_X_VARIABLE && s->aliases[e->slot]) {
        value = *s->aliases[e->slot];
    } else if (e->kind == QY_X_PROPERTY) {
        const qy_expr *owner = e->args.items[0];
        if (owner->kind == QY_X_VARIABLE && s->types[owner->slot])
            return bound_property(s, s->types[owner->slot], &e->name);
        value = bound_part(bound_expression(s, owner), &e->name);
    } else if (e->kind == QY_X_BINARY && e->variant == QY_INDEX) {
        value = bound_expression(s, e->args.items[0]);
        return value.path.name ? unknown : bound_part(value, NULL);
    } else if (e->kind == QY_X_BINARY && (e->variant == QY_ADD || e->variant == QY_SUBTRACT)) {
        value.kinds = sum_kinds(s, e);
    }
    return value;
}

static void set_alias(study *s, uint32_t slot, bound value)
{
    s->aliases[slot] = pf_arena_copy(&s->scratch, &value, sizeof value);
}

/* ---- comparisons ---- */

static bool warn_if_absent(study *s, const bound *value)
{
    if (!value->property || value->kinds)
        return false;
    note_mismatch(s, true,
                  pf_arena_format(&s->found->arena,
                                  "%s is always null, so the condition on it never holds; only other labels or types "
                                  "can have that property",
                                  property_text(s, value)));
    return true;
}

static void defer_test(study *s, parameter_test test)
{
    qy_mismatches *found = s->found;
    if (!found->tests)
        found->tests = pf_arena_alloc(&found->arena, MAX_TESTS, sizeof *found->tests);
    if (found->tests && found->test_count < MAX_TESTS)
        found->tests[found->test_count++] = test;
}

static bool takes_strings(qy_operator op)
{
    return op >= QY_STARTS_WITH && op <= QY_MATCHES;
}

/* `stored` is a property, or each item of one. */
static void check_kinds(study *s, qy_operator op, const bound *stored, const bound *given)
{
    pf_arena *arena = &s->found->arena;
    qy_kinds accepted = stored->kinds;
    if (accepted & QY_NUMBERS)
        accepted |= QY_NUMBERS;
    if (accepted & QY_DATETIMES)
        accepted |= QY_DATETIMES;
    if (takes_strings(op))
        accepted &= STRING;
    const bool is_proven = given->kinds && !(given->kinds & accepted);
    if (stored->kinds == VALUES || !(is_proven || given->path.name))
        return;
    const char *text = or_empty(pf_arena_format(arena, "%s%s is %s", stored->is_item ? "each item of " : "",
                                                property_text(s, stored), kinds_text(&s->scratch, stored->kinds)));
    const parameter_test test = {
        given->path, accepted, stored->kinds, text, source_text(s, given), .is_inequality = op == QY_NOT_EQUAL};
    const char *string_remedy = stored->kinds == LIST ? "use IN to find an item" : "use toString()";
    if (!accepted)
        note_mismatch(s, true,
                      pf_arena_format(arena, "%s, so a test of it as a String never holds; %s", text, string_remedy));
    else if (is_proven)
        note_mismatch(s, true, qy_comparison_text(arena, &test, given->kinds));
    else
        defer_test(s, test);
}

static void check_comparison(study *s, qy_operator op, const qy_expr *a, const qy_expr *b)
{
    if (op > QY_GREATER_EQUAL && op != QY_IN && !takes_strings(op))
        return;
    const bound left = bound_expression(s, a);
    bound right = bound_expression(s, b);
    if (warn_if_absent(s, &left) || warn_if_absent(s, &right))
        return;
    if (op == QY_NOT_EQUAL && !s->finds_mistakes) /* other kinds do differ, so a read finds its rows */
        return;
    if (op == QY_IN)
        right = bound_part(right, NULL);
    if (left.property && left.kinds != VALUES)
        check_kinds(s, op, &left, &right);
    else if (right.property)
        check_kinds(s, op, &right, &left);
}

static void check_presence(study *s, const qy_expr *e)
{
    const bound value = bound_expression(s, e);
    (void)warn_if_absent(s, &value);
}

/* ---- names that cannot exist ---- */

static void check_names(study *s, qy_name_kind kind, const qy_names *names)
{
    for (size_t i = 0; s->finds_mistakes && i < names->count; i++)
        if (!qy_graph_knows(s->graph, kind, &names->items[i]))
            note_mistake(s, pf_arena_format(&s->found->arena, "the graph has no %s `%.*s`",
                                            kind == QY_NAME_LABEL ? "label" : "relationship type",
                                            SHOWN(&names->items[i])));
}

/* Notes a mistake if the expression reads a property that its node or relationship cannot have. */
static void check_property(study *s, const qy_expr *e)
{
    const qy_expr *owner = e->args.items[0];
    const bool has_types = owner->kind == QY_X_VARIABLE && s->types[owner->slot];
    const bool is_of_element = has_types || !(owner->kinds & ~(QY_ENTITIES | QY_IS(QY_NULL)));
    qy_name name = e->name;
    if (!s->finds_mistakes || !is_of_element)
        return;
    if (has_types && is_empty(s->types[owner->slot])) /* its pattern never matches, so nothing is read */
        return;
    if (!qy_graph_knows(s->graph, QY_NAME_PROPERTY, &name)) {
        note_mistake(s, pf_arena_format(&s->found->arena, "the graph has no property `%.*s`", SHOWN(&name)));
        return;
    }
    const bound value = bound_expression(s, e);
    if (value.property && !value.kinds)
        note_mistake(s, pf_arena_format(&s->found->arena,
                                        "%s is always null, since only other labels or types have that property",
                                        property_text(s, &value)));
}

/* ---- expressions ---- */

/* The types of the nodes or relationships that collect() has put into the list; NULL if they are unknown. */
static type_set *types_of_items(const study *s, const qy_expr *list)
{
    if (list->kind == QY_X_VARIABLE)
        return s->items[list->slot];
    if (list->kind == QY_X_SLICE)
        return types_of_items(s, list->args.items[0]);
    const bool collects =
        list->kind == QY_X_AGGREGATE && list->args.count == 1 && strcmp(list->function->name, "collect") == 0;
    if (collects && list->args.items[0]->kind == QY_X_VARIABLE)
        return s->types[list->args.items[0]->slot];
    return NULL;
}

static void bind_items(study *s, uint32_t slot, const qy_expr *list)
{
    s->types[slot] = types_of_items(s, list);
    set_alias(s, slot, bound_part(bound_expression(s, list), NULL));
}

static void study_query(study *s, const qy_query *query);

static void study_subquery(study *s, const qy_query *query)
{
    const bool was_tested = s->is_tested;
    s->is_tested = true;
    study_query(s, query);
    s->is_tested = was_tested;
}

/* Studies the operands of `e`, which is `disjunction` or an OR within it, and links their tests to `disjunction`. */
static void study_alternatives(study *s, const qy_expr *e, const qy_expr *disjunction,
                               void (*study_operand)(study *s, const qy_expr *e))
{
    QY_EACH (each, e->args) {
        const qy_expr *operand = *each;
        const size_t test = s->found->test_count;
        if (operand->kind == QY_X_OR)
            study_alternatives(s, operand, disjunction, study_operand);
        else
            study_operand(s, operand);
        if (operand->kind == QY_X_BINARY && operand->variant != QY_NOT_EQUAL && test < s->found->test_count)
            s->found->tests[test].disjunction = disjunction;
    }
}

static void study_expression(study *s, const qy_expr *e)
{
    if (!e || s->has_stopped)
        return;
    if (e->kind == QY_X_OR) {
        study_alternatives(s, e, e, study_expression);
        return;
    }
    qy_expr *const *args = e->args.items;
    if (e->kind == QY_X_SUBQUERY)
        study_subquery(s, e->query);
    else if (e->kind == QY_X_PROPERTY)
        check_property(s, e);
    else if (e->kind == QY_X_HAS_LABELS && !(args[0]->kinds & QY_IS(QY_RELATIONSHIP)))
        check_names(s, QY_NAME_LABEL, &e->labels);
    else if (e->kind == QY_X_BINARY)
        check_comparison(s, (qy_operator)e->variant, args[0], args[1]);
    else if (e->kind == QY_X_IS_NULL && e->variant == 1)
        check_presence(s, args[0]);
    else if (e->kind == QY_X_COMPREHENSION || e->kind == QY_X_QUANTIFIER)
        bind_items(s, args[0]->slot, args[1]);
    for (size_t i = 1; e->kind == QY_X_CHAIN && i < e->args.count; i += 2)
        check_comparison(s, (qy_operator)args[i]->value.integer, args[i - 1], args[i + 1]);
    QY_EACH (arg, e->args)
        study_expression(s, *arg);
}

/* As study_expression, for a condition of WHERE or of a pattern. A label that it only requires is no mistake. */
static void study_condition(study *s, const qy_expr *e)
{
    if (e && e->kind == QY_X_OR) {
        study_alternatives(s, e, e, study_condition);
    } else if (e && e->kind == QY_X_AND) {
        QY_EACH (operand, e->args)
            study_condition(s, *operand);
    } else if (e && e->kind == QY_X_HAS_LABELS && !s->is_tested) {
        study_expression(s, e->args.items[0]);
    } else {
        study_expression(s, e);
    }
}

/* ---- patterns ---- */

static uint16_t type_index(const qy_table *table)
{
    return (uint16_t)(table->type - table->graph->schema->types);
}

static bool set_has(const type_set *set, const qy_table *table)
{
    for (uint32_t i = 0; i < set->count; i++)
        if (set->items[i] == type_index(table))
            return true;
    return set->is_any;
}

static void set_add(type_set *set, const qy_table *table)
{
    if (set_has(set, table))
        return;
    set->is_any = set->count == MAX_TYPES;
    if (set->is_any)
        set->count = 0;
    else
        set->items[set->count++] = type_index(table);
}

static bool knows_names(const study *s, qy_name_kind kind, const qy_names *names)
{
    for (size_t i = 0; i < names->count; i++)
        if (!qy_graph_knows(s->graph, kind, &names->items[i]))
            return false;
    return true;
}

static type_set types_of_node(const study *s, const qy_element *node)
{
    const type_set *known = s->types[node->slot];
    return known && known->of == NODES ? *known : (type_set){NODES, .is_any = true, .named_by = node};
}

/* Sets are never changed, so that a clause can restore the earlier ones. */
static void set_types(study *s, uint32_t slot, const type_set *types)
{
    s->types[slot] = pf_arena_copy(&s->scratch, types, sizeof *types);
}

static void narrow_by_labels(study *s, const qy_element *node, bool warns)
{
    const type_set before = types_of_node(s, node);
    type_set after = {NODES, .named_by = node};
    if (node->names.count == 0 || !may_check(s)) {
        set_types(s, node->slot, &before);
        return;
    }
    QY_EACH_TABLE (table, s->graph, false, &node->names) {
        if (set_has(&before, table))
            set_add(&after, table);
        if (after.is_any)
            break;
    }
    set_types(s, node->slot, &after);
    if (warns && is_empty(&after) && !is_empty(&before) && knows_names(s, QY_NAME_LABEL, &node->names))
        note_mismatch(s, s->is_tested,
                      pf_arena_format(&s->found->arena,
                                      "(%s) never matches, because no node has all the labels that it needs",
                                      element_text(s, node, ':')));
}

/* The types of one relationship and its nodes, in the order of the pattern. */
typedef struct hop {
    type_set nodes[2], edges;
} hop;

/* `end` is that of the edges at the left node. */
static void add_edges(const hop *allowed, const qy_table *edges, uint32_t end, hop *found)
{
    const qy_table *left = edges->ends[end].nodes, *right = edges->ends[!end].nodes;
    if (!set_has(&allowed->nodes[0], left) || !set_has(&allowed->nodes[1], right))
        return;
    set_add(&found->nodes[0], left);
    set_add(&found->nodes[1], right);
    set_add(&found->edges, edges);
}

/* Starts from a node whose types are known, as the planner does, so that it sets up no other tables. */
static void find_edges(qy_graph *graph, const hop *allowed, const qy_names *types, uint32_t end, hop *found)
{
    const uint32_t side = allowed->nodes[0].is_any;
    const type_set *near = &allowed->nodes[side], *far = &allowed->nodes[!side];
    if (near->is_any) {
        for (const qy_table *edges = qy_next_table(graph, true, types, 0); edges && !found->edges.is_any;
             edges = qy_next_table(graph, true, types, edges->ordinal + 1))
            add_edges(allowed, edges, end, found);
        return;
    }
    const qy_table *only_far = far->count == 1 ? qy_table_at(graph, far->items[0]) : NULL;
    for (uint32_t i = 0; i < near->count; i++) {
        qy_table *nodes = qy_table_at(graph, near->items[i]);
        for (const qy_table *edges = NULL;
             !found->edges.is_any && (edges = qy_next_edges(graph, nodes, end ^ side, only_far, edges));)
            if (qy_table_may_match(edges, types))
                add_edges(allowed, edges, end, found);
    }
}

static hop find_hop(qy_graph *graph, const hop *allowed, const qy_element *relationship, st_direction direction)
{
    hop found = {{{NODES, .named_by = allowed->nodes[0].named_by}, {NODES, .named_by = allowed->nodes[1].named_by}},
                 {RELATIONSHIPS, .named_by = relationship}};
    for (uint32_t end = 0; end < 2; end++)
        if (qy_follows(direction, end))
            find_edges(graph, allowed, &relationship->names, end, &found);
    if (found.edges.is_any) /* the search has ended early */
        memcpy(found.nodes, allowed->nodes, sizeof found.nodes);
    return found;
}

/* Of a longer path, only the first and the last relationship are known to touch the nodes. */
static hop find_path(qy_graph *graph, const hop *allowed, const qy_element *relationship, st_direction direction)
{
    if (!relationship->variable_length)
        return find_hop(graph, allowed, relationship, direction);
    hop found = *allowed;
    for (uint32_t side = 0; side < 2; side++) {
        hop one_end = *allowed;
        one_end.nodes[!side] = (type_set){NODES, .is_any = true};
        found.nodes[side] = find_hop(graph, &one_end, relationship, direction).nodes[side];
    }
    return found;
}

static bool has_match(const hop *found)
{
    return !is_empty(&found->nodes[0]) && !is_empty(&found->nodes[1]);
}

static void warn_of_path(study *s, const hop *allowed, const qy_element *relationship)
{
    const st_direction direction = relationship->direction;
    const hop either = find_path(s->graph, allowed, relationship, ST_BOTH);
    const hop opposite = find_path(s->graph, allowed, relationship, direction == ST_OUT ? ST_IN : ST_OUT);
    const char *cause = "the graph has no such relationship between such nodes";
    if (has_match(&opposite))
        cause = "such relationships point the other way";
    else if (has_match(&either))
        cause = "such relationships do not all point that way";
    note_mismatch(s, s->is_tested && relationship->names.count > 0,
                  pf_arena_format(&s->found->arena, "(%s)%s-[%s%s]-%s(%s) never matches, because %s",
                                  element_text(s, relationship - 1, ':'), direction == ST_IN ? "<" : "",
                                  element_text(s, relationship, '|'), relationship->variable_length ? "*" : "",
                                  direction == ST_OUT ? ">" : "", element_text(s, relationship + 1, ':'), cause));
}

static void narrow_by_relationship(study *s, const qy_element *relationship, bool warns)
{
    const qy_element *left = relationship - 1, *right = relationship + 1;
    const hop allowed = {{types_of_node(s, left), types_of_node(s, right)}, {.of = RELATIONSHIPS}};
    const bool may_be_skipped = relationship->variable_length && relationship->least == 0;
    if (may_be_skipped || !has_match(&allowed) || !may_check(s))
        return;
    hop found = find_path(s->graph, &allowed, relationship, relationship->direction);
    if (!has_match(&found)) {
        const bool has_edges = qy_next_table(s->graph, true, NULL, 0) != NULL; /* a new graph shows no mistake */
        if (warns && has_edges && knows_names(s, QY_NAME_TYPE, &relationship->names))
            warn_of_path(s, &allowed, relationship);
        found.nodes[0] = found.nodes[1] = (type_set){.of = NODES};
    }
    set_types(s, left->slot, &found.nodes[0]);
    set_types(s, right->slot, &found.nodes[1]);
    if (!relationship->variable_length)
        set_types(s, relationship->slot, &found.edges);
}

static void narrow_by_pattern(study *s, const qy_pattern *pattern, bool warns)
{
    const qy_element *elements = pattern->elements.items;
    for (size_t i = 0; i < pattern->elements.count; i += 2)
        narrow_by_labels(s, &elements[i], warns);
    for (size_t i = 1; i < pattern->elements.count; i += 2) {
        if (warns && s->is_tested)
            check_names(s, QY_NAME_TYPE, &elements[i].names);
        if (elements[i].body)
            narrow_by_pattern(s, elements[i].body, warns);
        else
            narrow_by_relationship(s, &elements[i], warns);
    }
}

/* ---- clauses ---- */

/* A variable from an earlier clause is narrowed only within this one, which may be optional or negated. MERGE creates what
 * it does not match, so it gets no warnings. */
static void study_match(study *s, const qy_clause *clause)
{
    size_t count = 0;
    QY_EACH (pattern, clause->patterns)
        count += pattern->elements.count;
    type_set **earlier = pf_arena_alloc(&s->scratch, count, sizeof(type_set *)), **next = earlier;
    const bool was_tested = s->is_tested;
    if (!earlier)
        return;
    s->is_tested |= clause->optional;
    QY_EACH (pattern, clause->patterns)
        QY_EACH (element, pattern->elements)
            *next++ = s->types[element->slot];
    QY_EACH (pattern, clause->patterns)
        narrow_by_pattern(s, pattern, clause->kind == QY_C_MATCH);
    for (size_t i = 0; clause->kind == QY_C_MATCH && i < clause->conditions.count; i++)
        study_condition(s, clause->conditions.items[i]);
    QY_EACH (pattern, clause->patterns) {
        QY_EACH (condition, pattern->postfilters)
            study_condition(s, *condition);
    }
    s->is_tested = was_tested;
    QY_EACH (pattern, clause->patterns)
        QY_EACH (element, pattern->elements) {
            if (element->slot < clause->first_slot)
                s->types[element->slot] = *earlier;
            earlier++;
        }
}

static void study_projection(study *s, const qy_clause *clause)
{
    QY_EACH (key, clause->keys) {
        study_expression(s, key->expr);
        if (key->expr->kind != QY_X_VARIABLE)
            set_alias(s, key->slot, bound_expression(s, key->expr));
    }
    QY_EACH (aggregate, clause->aggregates) {
        study_expression(s, aggregate->expr);
        s->items[aggregate->slot] = types_of_items(s, aggregate->expr);
    }
    for (size_t i = 0; clause->aggregates.count > 0 && i < clause->items.count; i++) /* otherwise they are the keys */
        study_expression(s, clause->items.items[i].expr);
    QY_EACH (key, clause->order)
        study_expression(s, key->expr);
    study_condition(s, clause->where);
}

static void study_unwind(study *s, const qy_clause *clause)
{
    const qy_item *item = clause->items.items;
    study_expression(s, item->expr);
    if (clause->delimiter) /* LOAD CSV */
        set_alias(s, item->slot, (bound){clause->has_header ? QY_IS(QY_MAP) : LIST, .item_kinds = STRING});
    else
        bind_items(s, item->slot, item->expr);
}

/* Studies what the update reads. The property or labels that it assigns are checked by the write itself. */
static void study_update(study *s, const qy_update *update)
{
    study_expression(s, update->value);
    if (update->kind == QY_U_DELETE || update->kind == QY_U_DETACH_DELETE)
        study_expression(s, update->target);
    if (update->kind == QY_U_CREATE)
        QY_EACH (element, update->pattern->elements)
            study_expression(s, element->properties);
}

static void study_clause(study *s, const qy_clause *clause)
{
    if (clause->kind == QY_C_MATCH || clause->kind == QY_C_MERGE)
        study_match(s, clause);
    else if (clause->kind == QY_C_WITH || clause->kind == QY_C_RETURN)
        study_projection(s, clause);
    else if (clause->kind == QY_C_UNWIND)
        study_unwind(s, clause);
    else if (clause->kind == QY_C_PROCEDURE)
        study_expression(s, clause->where);
    else if (clause->kind == QY_C_SUBQUERY)
        study_query(s, clause->query);
    for (size_t i = 0; clause->kind == QY_C_PROCEDURE && i < clause->arguments.count; i++)
        study_expression(s, clause->arguments.items[i]);
    QY_EACH (update, clause->updates)
        study_update(s, update);
    QY_EACH (update, clause->on_match)
        study_update(s, update);
}

static void study_query(study *s, const qy_query *query)
{
    const bool only_explains = s->ast->explain && !s->ast->profile;
    QY_EACH (branch, query->branches)
        QY_EACH (clause, branch->clauses) {
            s->has_stopped |= only_explains && (*clause)->writes; /* which would have extended the schema */
            if (!s->has_stopped)
                study_clause(s, *clause);
        }
}

bool qy_may_have_mistakes(const qy_ast *ast, const qy_graph *graph)
{
    const bool only_explains = ast->explain && !ast->profile;
    const bool feeds_a_write = graph->supplied_depth > 0 && graph->run_writes;
    return (ast->access != QY_READS || feeds_a_write) && !graph->schema->open && !only_explains;
}

qy_mismatches *qy_study_mismatches(const qy_ast *ast, qy_graph *graph)
{
    study s = {ast, graph, .found = calloc(1, sizeof *s.found), .finds_mistakes = qy_may_have_mistakes(ast, graph)};
    s.types = pf_arena_alloc(&s.scratch, ast->variables.count, sizeof(type_set *));
    s.items = pf_arena_alloc(&s.scratch, ast->variables.count, sizeof(type_set *));
    s.aliases = pf_arena_alloc(&s.scratch, ast->variables.count, sizeof(bound *));
    if (s.found && !s.scratch.failed)
        study_query(&s, ast->query);
    if (s.found && (s.scratch.failed || s.found->arena.failed)) {
        qy_mismatches_free(s.found);
        s.found = NULL;
    }
    pf_arena_free(&s.scratch);
    return s.found;
}

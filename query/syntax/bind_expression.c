/*
 * Scopes, and the variables and kinds of expressions. This is the first pass to recurse over a tree, so its limit on
 * depth protects all later ones.
 */
#include "query/syntax/binder.h"

#include "store/schema/nearest.h"
#include <math.h>
#include <strings.h>

#define BOOLEAN QY_IS(QY_BOOLEAN)
#define LIST    QY_IS(QY_LIST)

uint32_t qy_lookup(const qy_binder *b, uint32_t symbol)
{
    return b->newest[symbol] > b->scope.floor ? b->bindings.items[b->newest[symbol] - 1].slot : QY_ABSENT;
}

sluice_status qy_push_binding(qy_binder *b, uint32_t symbol, uint32_t slot, uint32_t level)
{
    if (!symbol)
        return SLUICE_OK;
    PF_TRY(QY_PUSH(b, &b->bindings, (qy_binding){symbol, slot, level, b->newest[symbol]}));
    b->newest[symbol] = (uint32_t)b->bindings.count;
    return SLUICE_OK;
}

void qy_pop_bindings(qy_binder *b, size_t remaining)
{
    while (b->bindings.count > remaining) {
        const qy_binding *last = &b->bindings.items[--b->bindings.count];
        b->newest[last->symbol] = last->shadowed;
    }
}

sluice_status qy_add_slot(qy_binder *b, uint32_t symbol, qy_kinds kinds, qy_kinds item_kinds, uint32_t *ret_slot)
{
    *ret_slot = qy_slot_count(b);
    return QY_PUSH(b, &b->ast->variables, (qy_variable){.symbol = symbol, .kinds = kinds, .item_kinds = item_kinds});
}

sluice_status qy_declare(qy_binder *b, uint32_t symbol, qy_kinds kinds, qy_kinds item_kinds, uint32_t *ret_slot)
{
    PF_TRY(qy_add_slot(b, symbol, kinds, item_kinds, ret_slot));
    return qy_push_binding(b, symbol, *ret_slot, b->scope.level);
}

sluice_status qy_fail_declared(qy_binder *b, uint32_t at, uint32_t symbol)
{
    return QY_HINT(
        b, QY_INVALID(b, at, "VariableAlreadyBound", "variable `%s` is already declared", qy_symbol_name(b, symbol)),
        "use another name; to change an existing node or relationship, use SET");
}

static void read_slot(qy_binder *b, qy_expr *e, uint32_t slot)
{
    qy_variable *variable = &b->ast->variables.items[slot];
    variable->last_read = variable->last_whole_read = b->time;
    e->slot = slot;
    e->kinds = variable->kinds;
    e->item_kinds = variable->item_kinds;
}

sluice_status qy_read_slot(qy_binder *b, uint32_t slot, uint32_t at, uint32_t end, qy_expr **ret)
{
    PF_TRY(qy_expr_new(b->arena, QY_X_VARIABLE, NULL, NULL, ret, b->err));
    (*ret)->at = at;
    (*ret)->end = end;
    (*ret)->symbol = b->ast->variables.items[slot].symbol;
    read_slot(b, *ret, slot);
    return SLUICE_OK;
}

sluice_status qy_mention_names(qy_binder *b, qy_name_kind kind, qy_name *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        PF_TRY(QY_PUSH(b, &b->ast->mentions, (qy_mention){kind, &names[i]}));
    return SLUICE_OK;
}

static sluice_status bind_variable(qy_binder *b, qy_expr *e)
{
    uint32_t slot = e->symbol ? qy_lookup(b, e->symbol) : b->scope.self;
    if (slot != QY_ABSENT) {
        read_slot(b, e, slot);
        return SLUICE_OK;
    }
    const char *name = qy_symbol_name(b, e->symbol);
    const bool is_nan = strcasecmp(name, "NaN") == 0;
    /* These literals are not reserved, so only a name that no variable has can be one. */
    if (!b->newest[e->symbol] && (is_nan || strcasecmp(name, "Inf") == 0 || strcasecmp(name, "Infinity") == 0)) {
        e->kind = QY_X_LITERAL;
        e->kinds = QY_IS(QY_FLOAT);
        e->value = qy_float((double)(is_nan ? NAN : INFINITY));
        return SLUICE_OK;
    }
    st_nearest nearest;
    st_nearest_begin(&nearest, name);
    for (size_t i = b->scope.floor; i < b->bindings.count; i++)
        st_nearest_offer(&nearest, qy_symbol_name(b, b->bindings.items[i].symbol));
    (void)QY_INVALID(b, e->at, "UndefinedVariable", "variable `%s` is not defined", name);
    if (b->newest[e->symbol])
        pf_hint(b->err, "it is out of scope here; list `%s` in the preceding WITH", name);
    else if (nearest.best)
        pf_hint(b->err, "did you mean `%s`?", nearest.best);
    else
        pf_hint(b->err, "a string needs quotes ('%s'), and a parameter a dollar sign ($%s)", name, name);
    return SLUICE_INPUT_SYNTAX;
}

static bool may_be(const qy_expr *e, qy_kinds wanted)
{
    return (e->kinds & wanted) || !(e->kinds & ~QY_IS(QY_NULL));
}

static const char *kind_of(const qy_expr *e)
{
    qy_kinds kinds = e->kinds & ~QY_IS(QY_NULL);
    return kinds == QY_ANY - QY_IS(QY_NULL) ? "a value" : qy_kind_name(kinds ? (qy_kind)__builtin_ctz(kinds) : QY_NULL);
}

sluice_status qy_bind_typed(qy_binder *b, qy_expr *e, qy_kinds wanted, const char *user)
{
    PF_TRY(qy_bind_expression(b, e));
    return may_be(e, wanted) ? SLUICE_OK
                             : QY_INVALID(b, e->at, "InvalidArgumentType", "%s does not accept %s", user, kind_of(e));
}

static sluice_status bind_arguments(qy_binder *b, qy_expr *e)
{
    QY_EACH (arg, e->args)
        PF_TRY(qy_bind_expression(b, *arg));
    return SLUICE_OK;
}

static sluice_status bind_subquery(qy_binder *b, qy_expr *e)
{
    const uint32_t start = b->time + 1, first_slot = qy_slot_count(b);
    PF_TRY(qy_bind_query(b, e->query, QY_IMPORT_ALL, NULL, false));
    PF_TRY(qy_find_dependencies(b, first_slot, start, &e->query->outer));
    if (e->variant == QY_S_COLLECT && e->query->columns.count != 1)
        return QY_INVALID(b, e->at, "InvalidClauseComposition", "COLLECT must return exactly one column");
    for (size_t i = b->scope.floor; i < b->bindings.count; i++) {
        qy_expr *captured;
        uint32_t slot = b->bindings.items[i].slot;
        if (b->ast->variables.items[slot].last_read < start)
            continue;
        const uint32_t last_whole_read = b->ast->variables.items[slot].last_whole_read;
        PF_TRY(qy_read_slot(b, slot, e->at, e->end, &captured));
        b->ast->variables.items[slot].last_whole_read = last_whole_read;
        PF_TRY(QY_PUSH(b, &e->args, captured));
    }
    e->kinds = e->variant == QY_S_COUNT     ? QY_IS(QY_INTEGER)
               : e->variant == QY_S_COLLECT ? LIST
               : e->variant == QY_S_FIRST   ? QY_IS(QY_PATH)
                                            : BOOLEAN;
    e->slot = (uint32_t)b->ast->subqueries.count;
    return QY_PUSH(b, &b->ast->subqueries, e);
}

static sluice_status bind_predicate(qy_binder *b, qy_expr *e)
{
    if (e->kind != QY_X_SUBQUERY || e->variant != QY_S_PATTERN)
        return qy_bind_typed(b, e, BOOLEAN, "a condition");
    QY_EACH (element, e->query->branches.items[0].clauses.items[0]->patterns.items[0].elements)
        if (element->symbol && qy_lookup(b, element->symbol) == QY_ABSENT)
            return QY_HINT(b,
                           QY_INVALID(b, element->at + 1, "UndefinedVariable", "variable `%s` is not defined",
                                      qy_symbol_name(b, element->symbol)),
                           "a pattern in a condition cannot declare variables; leave it out, or use EXISTS { }");
    return bind_subquery(b, e);
}

sluice_status qy_bind_condition(qy_binder *b, qy_expr *e)
{
    const size_t reads = b->reads.count;
    PF_TRY(bind_predicate(b, e));
    if (b->depth == 0) /* the condition of a clause only selects rows */
        b->reads.count = reads;
    return SLUICE_OK;
}

/* LOAD CSV compares its header with the columns that the statement reads. `name` is a property, or a string literal. */
static sluice_status note_column(qy_binder *b, const qy_expr *subject, qy_expr *name)
{
    if (!b->scope.load || subject->kind != QY_X_VARIABLE || subject->slot != b->scope.load->items.items->slot)
        return SLUICE_OK;
    return QY_PUSH(b, &b->scope.load->arguments, name);
}

static sluice_status bind_property(qy_binder *b, qy_expr *e)
{
    const qy_expr *subject = e->args.items[0];
    PF_TRY(qy_bind_subject(b, e));
    if (!may_be(subject, QY_ENTITIES | QY_IS(QY_MAP) | QY_TEMPORALS | QY_IS(QY_POINT))) {
        (void)QY_FAIL_AT(b, e->at, subject->kinds & QY_IS(QY_PATH) ? QY_SYNTAX_ERROR : QY_TYPE_ERROR,
                         "InvalidArgumentType", "%s has no properties", kind_of(subject));
        return subject->kinds & QY_IS(QY_PATH) ? SLUICE_INPUT_SYNTAX : SLUICE_CONSTRAINT_TYPE;
    }
    PF_TRY(note_column(b, subject, e));
    PF_TRY(qy_note_read(b, e));
    return qy_mention_names(b, QY_NAME_PROPERTY, &e->name, !(subject->kinds & ~(QY_ENTITIES | QY_IS(QY_NULL))));
}

static sluice_status bind_binary(qy_binder *b, qy_expr *e)
{
    const qy_expr *left = e->args.items[0], *right = e->args.items[1];
    PF_TRY(bind_arguments(b, e));
    if (e->variant == QY_INDEX && right->kind == QY_X_LITERAL && right->value.kind == QY_STRING)
        PF_TRY(note_column(b, left, e->args.items[1]));
    if (e->variant == QY_INDEX)
        return qy_note_read(b, e);
    b->has_addition |= e->variant == QY_ADD || e->variant == QY_SUBTRACT || e->variant == QY_CONCATENATE;
    e->kinds = qy_apply_kinds(e->variant, left->kinds, right->kinds);
    if (e->kinds)
        return SLUICE_OK;
    return QY_INVALID(b, e->at, "InvalidArgumentType", "this operator does not accept %s and %s", kind_of(left),
                      kind_of(right));
}

/* A list or map of literals becomes a literal. */
static sluice_status bind_container(qy_binder *b, qy_expr *e)
{
    bool list = e->kind == QY_X_LIST, constant = true;
    qy_kinds items = 0;
    PF_TRY(bind_arguments(b, e));
    QY_EACH (arg, e->args) {
        items |= (*arg)->kinds;
        constant = constant && (*arg)->kind == QY_X_LITERAL;
    }
    e->kinds = list ? LIST : QY_IS(QY_MAP);
    e->item_kinds = list && (items & ~QY_IS(QY_NULL)) ? items : QY_ANY;
    if (!constant)
        return SLUICE_OK;
    qy_context cx = {.arena = b->arena, .err = b->err};
    qy_value *parts;
    size_t count = e->args.count;
    PF_TRY(PF_ARENA_NEW(b->arena, parts, count, b->err));
    for (size_t i = 0; i < count; i++)
        parts[i] = e->args.items[i]->value;
    e->kind = QY_X_LITERAL;
    e->args.count = 0;
    return list ? qy_list(&cx, parts, count, &e->value) : qy_map(&cx, (qy_entry *)parts, count / 2, &e->value);
}

static sluice_status declare_local(qy_binder *b, qy_expr *variable, qy_kinds kinds)
{
    PF_TRY(qy_declare(b, variable->symbol, kinds, QY_ANY, &variable->slot));
    b->ast->variables.items[variable->slot].local = true;
    return SLUICE_OK;
}

static sluice_status bind_case(qy_binder *b, qy_expr *e)
{
    const size_t outer = b->bindings.count;
    for (size_t i = 0; i < e->args.count; i++) {
        bool condition = !e->variant && i % 2 == 0 && i + 1 < e->args.count;
        if (e->variant == 2 && i == 1)
            PF_TRY(declare_local(b, e->args.items[i], QY_ANY));
        else
            PF_TRY(condition ? qy_bind_condition(b, e->args.items[i]) : qy_bind_expression(b, e->args.items[i]));
    }
    qy_pop_bindings(b, outer);
    return SLUICE_OK;
}

/* linenumber() and file() read slots of LOAD CSV. */
static sluice_status bind_record_place(qy_binder *b, qy_expr *e)
{
    if (!b->scope.load)
        return QY_HINT(b, QY_INVALID(b, e->at, "UndefinedVariable", "%s() has no record here", e->function->name),
                       "call it in a WITH right after LOAD CSV, and use its alias");
    read_slot(b, e, b->scope.load->items.items->slot + 1 + qy_expr_calls(e, "file"));
    e->kind = QY_X_VARIABLE;
    return SLUICE_OK;
}

static sluice_status bind_function(qy_binder *b, qy_expr *e)
{
    if (b->ast->loads && (qy_expr_calls(e, "linenumber") || qy_expr_calls(e, "file")))
        return bind_record_place(b, e);
    for (size_t i = 0; i < e->args.count; i++)
        PF_TRY(qy_bind_typed(b, e->args.items[i], qy_argument_kinds(e->function, i), e->function->name));
    e->kinds = e->function->result;
    return qy_note_call(b, e);
}

static sluice_status bind_aggregate(qy_binder *b, qy_expr *e)
{
    if (b->scope.in_aggregate)
        return QY_HINT(b, QY_INVALID(b, e->at, "NestedAggregation", "an aggregate cannot contain another"),
                       "compute the inner one in a WITH");
    if (!b->scope.may_aggregate)
        return QY_HINT(b, QY_INVALID(b, e->at, "InvalidAggregation", "%s() cannot be used here", e->function->name),
                       "compute it as a column of WITH or RETURN, and use its alias");
    if (e->flags & QY_HAS_RANDOM)
        return QY_HINT(b, QY_INVALID(b, e->at, "NonConstantExpression", "an aggregate cannot contain a random value"),
                       "compute the random value in a WITH");
    b->scope.in_aggregate = true;
    PF_TRY(bind_function(b, e));
    b->scope.in_aggregate = false;
    return SLUICE_OK;
}

static sluice_status bind_iteration(qy_binder *b, qy_expr *e)
{
    qy_expr **args = e->args.items;
    size_t outer = b->bindings.count;
    bool may_aggregate = b->scope.may_aggregate;
    PF_TRY(qy_bind_typed(b, args[1], LIST, "IN"));
    if (e->kind == QY_X_REDUCE) {
        PF_TRY(qy_bind_expression(b, args[3]));
        PF_TRY(declare_local(b, args[2], QY_ANY));
    }
    PF_TRY(declare_local(b, args[0], args[1]->item_kinds));
    b->scope.may_aggregate = false;
    if (e->kind != QY_X_REDUCE)
        PF_TRY(qy_bind_condition(b, args[2]));
    if (e->kind != QY_X_QUANTIFIER)
        PF_TRY(qy_bind_expression(b, args[e->args.count - 1]));
    b->scope.may_aggregate = may_aggregate;
    qy_pop_bindings(b, outer);
    e->kinds = e->kind == QY_X_REDUCE ? QY_ANY : e->kind == QY_X_QUANTIFIER ? BOOLEAN : LIST;
    return SLUICE_OK;
}

static sluice_status bind_by_kind(qy_binder *b, qy_expr *e)
{
    switch (e->kind) {
    case QY_X_LITERAL:
        e->kinds = QY_IS(e->value.kind);
        return SLUICE_OK;
    case QY_X_VARIABLE:
        return bind_variable(b, e);
    case QY_X_PROPERTY:
        return bind_property(b, e);
    case QY_X_HAS_COMPUTED:
        e->kinds = BOOLEAN;
        PF_TRY(qy_bind_typed(b, e->args.items[0], QY_ENTITIES, "a label test"));
        return qy_bind_names(b, &(qy_exprs){e->args.items + 1, e->args.count - 1, 1});
    case QY_X_HAS_LABELS:
        e->kinds = BOOLEAN;
        PF_TRY(qy_bind_typed(b, e->args.items[0], QY_ENTITIES, "a label test"));
        return qy_mention_names(b, QY_NAME_LABEL, e->labels.items,
                                e->args.items[0]->kinds & QY_IS(QY_RELATIONSHIP) ? 0 : e->labels.count);
    case QY_X_BINARY:
        return bind_binary(b, e);
    case QY_X_AND:
    case QY_X_OR:
    case QY_X_XOR:
    case QY_X_NOT:
        e->kinds = BOOLEAN;
        QY_EACH (arg, e->args)
            PF_TRY(qy_bind_condition(b, *arg));
        return SLUICE_OK;
    case QY_X_CHAIN:
    case QY_X_IS_NULL:
        e->kinds = BOOLEAN;
        return bind_arguments(b, e);
    case QY_X_NEGATE:
        e->kinds = QY_NUMBERS | QY_IS(QY_DURATION);
        return qy_bind_typed(b, e->args.items[0], e->kinds, "a sign");
    case QY_X_LIST:
    case QY_X_MAP:
        return bind_container(b, e);
    case QY_X_PROJECTION:
        e->kinds = QY_IS(QY_MAP);
        PF_TRY(qy_bind_typed(b, e->args.items[0], QY_ENTITIES | QY_IS(QY_MAP), "a map projection"));
        return qy_bind_expression(b, e->args.items[1]);
    case QY_X_CASE:
        return bind_case(b, e);
    case QY_X_FUNCTION:
        return bind_function(b, e);
    case QY_X_AGGREGATE:
        return bind_aggregate(b, e);
    case QY_X_COMPREHENSION:
    case QY_X_QUANTIFIER:
    case QY_X_REDUCE:
        return bind_iteration(b, e);
    case QY_X_SUBQUERY:
        if (e->variant != QY_S_PATTERN)
            return bind_subquery(b, e);
        return QY_HINT(b, QY_INVALID(b, e->at, "UnexpectedSyntax", "a pattern can only be used as a condition"),
                       "use COUNT { pattern }, EXISTS { pattern } or [pattern | value]");
    default:
        return bind_arguments(b, e);
    }
}

/* Follows the results of id(), for query/graph/pitfalls.h. They are not followed through clauses, so any later variable or
 * subquery of a suitable kind may hold one. An expression that combines one with another operand may compare them, unless
 * it only collects them or computes a float. */
static void follow_ids(qy_binder *b, qy_expr *e, bool had_id)
{
    const bool is_id = e->kind == QY_X_FUNCTION && strcmp(e->function->name, "id") == 0;
    if (!b->has_id && !is_id)
        return;
    bool takes_id = false;
    QY_EACH (arg, e->args)
        takes_id |= (*arg)->may_hold_id;
    const bool computes_float = e->kind != QY_X_CASE && (e->kinds & ~QY_IS(QY_NULL)) == QY_IS(QY_FLOAT);
    const bool only_collects = e->kind == QY_X_LIST || e->kind == QY_X_MAP || e->kind == QY_X_PROJECTION;
    b->ast->tests_ids |= takes_id && e->args.count > 1 && !computes_float && !only_collects;
    if (e->kinds & (QY_IS(QY_INTEGER) | QY_IS(QY_STRING) | LIST | QY_IS(QY_MAP)))
        e->may_hold_id = is_id || takes_id || e->kind == QY_X_VARIABLE || e->kind == QY_X_SUBQUERY;
    b->has_id = had_id || e->may_hold_id;
}

sluice_status qy_bind_expression(qy_binder *b, qy_expr *e)
{
    if (++b->depth > QY_MAX_NESTING)
        return qy_fail_nesting(b->err);
    const uint32_t volatile_calls = b->volatile_calls;
    qy_note_expression(b, e);
    const bool had_id = b->has_id;
    PF_TRY(bind_by_kind(b, e));
    if (b->volatile_calls != volatile_calls)
        e->flags |= QY_HAS_RANDOM;
    follow_ids(b, e, had_id);
    b->depth--;
    return SLUICE_OK;
}

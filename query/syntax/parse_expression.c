/*
 * Expressions. Patterns in expressions become subqueries.
 */
#include "query/syntax/parser.h"

#include "query/apoc/apoc.h"
#include "query/value/value_type.h"
#include "store/format/utf8.h"
#include "store/schema/nearest.h"

typedef enum precedence { OR = 1, XOR, AND, NOT, COMPARISON, PREDICATE, SUM, PRODUCT, POWER, SIGN } precedence;

typedef struct infix {
    const char *words;
    uint8_t token, precedence, kind, variant;
} infix;

static const infix infixes[] = {
    {NULL, '=', COMPARISON, QY_X_BINARY, QY_EQUAL},
    {NULL, QY_T_NOT_EQUAL, COMPARISON, QY_X_BINARY, QY_NOT_EQUAL},
    {NULL, '<', COMPARISON, QY_X_BINARY, QY_LESS},
    {NULL, QY_T_LESS_EQUAL, COMPARISON, QY_X_BINARY, QY_LESS_EQUAL},
    {NULL, '>', COMPARISON, QY_X_BINARY, QY_GREATER},
    {NULL, QY_T_GREATER_EQUAL, COMPARISON, QY_X_BINARY, QY_GREATER_EQUAL},
    {NULL, QY_T_MATCHES, PREDICATE, QY_X_BINARY, QY_MATCHES},
    {NULL, '+', SUM, QY_X_BINARY, QY_ADD},
    {NULL, '-', SUM, QY_X_BINARY, QY_SUBTRACT},
    {NULL, QY_T_CONCATENATE, SUM, QY_X_BINARY, QY_CONCATENATE},
    {NULL, '*', PRODUCT, QY_X_BINARY, QY_MULTIPLY},
    {NULL, '/', PRODUCT, QY_X_BINARY, QY_DIVIDE},
    {NULL, '%', PRODUCT, QY_X_BINARY, QY_MODULO},
    {NULL, '^', POWER, QY_X_BINARY, QY_POWER},
    {"OR", QY_T_NAME, OR, QY_X_OR, 0},
    {"XOR", QY_T_NAME, XOR, QY_X_XOR, 0},
    {"AND", QY_T_NAME, AND, QY_X_AND, 0},
    {"IN", QY_T_NAME, PREDICATE, QY_X_BINARY, QY_IN},
    {"STARTS WITH", QY_T_NAME, PREDICATE, QY_X_BINARY, QY_STARTS_WITH},
    {"ENDS WITH", QY_T_NAME, PREDICATE, QY_X_BINARY, QY_ENDS_WITH},
    {"CONTAINS", QY_T_NAME, PREDICATE, QY_X_BINARY, QY_CONTAINS},
    {"IS", QY_T_NAME, PREDICATE, QY_X_IS_NULL, 0}, /* and the other tests of parse_test */
    {NULL, ':', PREDICATE, QY_X_IS_NULL, 0},
};

static const char *const normal_forms[] = {"NFC", "NFD", "NFKC", "NFKD", NULL};

static const infix *find_infix(const qy_parser *p, precedence least);
static sluice_status parse_infixes(qy_parser *p, precedence least, qy_expr **ret);

sluice_status qy_begin_expr(qy_parser *p, uint8_t kind, qy_expr **ret)
{
    PF_TRY(qy_expr_new(p->arena, kind, NULL, NULL, ret, p->err));
    (*ret)->at = p->token->at;
    (*ret)->end = p->token->end;
    return SLUICE_OK;
}

sluice_status qy_literal(qy_parser *p, qy_value value, qy_expr **ret)
{
    PF_TRY(qy_begin_expr(p, QY_X_LITERAL, ret));
    (*ret)->value = value;
    return SLUICE_OK;
}

sluice_status qy_variable_expr(qy_parser *p, uint32_t symbol, qy_expr **ret)
{
    PF_TRY(qy_begin_expr(p, QY_X_VARIABLE, ret));
    (*ret)->symbol = symbol;
    return SLUICE_OK;
}

/* Replaces *e by an expression of it, which ends with the last token read. */
static sluice_status wrap(qy_parser *p, uint8_t kind, uint8_t variant, qy_expr **e, qy_expr *second)
{
    PF_TRY(qy_expr_new(p->arena, kind, *e, second, e, p->err));
    (*e)->variant = variant;
    (*e)->end = p->token[-1].end;
    return SLUICE_OK;
}

static sluice_status add(qy_parser *p, qy_expr *e, qy_expr *arg)
{
    e->flags |= arg->flags;
    return QY_PUSH(p, &e->args, arg);
}

static sluice_status add_literal(qy_parser *p, qy_expr *e, qy_value value)
{
    qy_expr *arg;
    PF_TRY(qy_literal(p, value, &arg));
    return add(p, e, arg);
}

static sluice_status add_expression(qy_parser *p, qy_expr *e)
{
    qy_expr *arg;
    PF_TRY(qy_parse_expression(p, &arg));
    return add(p, e, arg);
}

/* Expressions with commas, and the closing bracket. */
static sluice_status add_expressions(qy_parser *p, qy_expr *e, char closer)
{
    if (qy_accept(p, (uint32_t)closer))
        return SLUICE_OK;
    do
        PF_TRY(add_expression(p, e));
    while (qy_accept(p, ','));
    return qy_expect(p, closer);
}

static sluice_status parse_variable(qy_parser *p, qy_expr **ret)
{
    PF_TRY(qy_variable_expr(p, 0, ret));
    return qy_parse_symbol(p, &(*ret)->symbol);
}

static sluice_status add_variable(qy_parser *p, qy_expr *e)
{
    qy_expr *variable;
    PF_TRY(parse_variable(p, &variable));
    return add(p, e, variable);
}

/* The last token of this kind directly inside the bracket, or NULL. */
static const qy_token *find_inside(const qy_parser *p, const qy_token *bracket, uint32_t kind)
{
    const qy_token *found = NULL, *end = &p->tokens[bracket->closer];
    for (const qy_token *t = bracket + 1; t < end; t = &p->tokens[t->closer] + 1)
        if (t->kind == kind)
            found = t;
    return found;
}

/* ---- subqueries ---- */

static sluice_status begin_subquery(qy_parser *p, uint8_t variant, qy_expr **ret)
{
    PF_TRY(qy_begin_expr(p, QY_X_SUBQUERY, ret));
    (*ret)->variant = variant;
    (*ret)->flags = QY_HAS_SUBQUERY;
    p->subquery_count++;
    return SLUICE_OK;
}

static sluice_status add_return(qy_parser *p, qy_expr *subquery, qy_expr *result)
{
    qy_clause *clause;
    if (result->flags & QY_HAS_AGGREGATE)
        return QY_INVALID(p, result->at, "InvalidAggregation", "a pattern comprehension cannot aggregate");
    PF_TRY(qy_add_clause(p, &subquery->query, QY_C_RETURN, &clause));
    return QY_PUSH(p, &clause->items, (qy_item){.expr = result, .at = result->at});
}

/* A pattern as a predicate, or shortestPath() as a value. */
static sluice_status parse_pattern_expression(qy_parser *p, qy_expr **ret)
{
    qy_clause *match;
    qy_pattern pattern;
    PF_TRY(begin_subquery(p, QY_S_PATTERN, ret));
    PF_TRY(qy_add_clause(p, &(*ret)->query, QY_C_MATCH, &match));
    PF_TRY(qy_parse_pattern(p, &pattern));
    if (pattern.selector != QY_EVERY_PATH) {
        qy_expr *path;
        (*ret)->variant = pattern.selector == QY_SHORTEST_PATH ? QY_S_FIRST : QY_S_COLLECT;
        const char *name = pf_arena_format(p->arena, " path at %u", pattern.at);
        PF_TRY(name ? qy_intern(p, name, strlen(name), &pattern.symbol) : pf_fail_memory(p->err));
        PF_TRY(qy_variable_expr(p, pattern.symbol, &path));
        PF_TRY(add_return(p, *ret, path));
    }
    return QY_PUSH(p, &match->patterns, pattern);
}

static sluice_status parse_pattern_comprehension(qy_parser *p, qy_expr **ret)
{
    qy_clause *match;
    qy_expr *result;
    PF_TRY(begin_subquery(p, QY_S_COLLECT, ret));
    PF_TRY(qy_add_clause(p, &(*ret)->query, QY_C_MATCH, &match));
    PF_TRY(qy_parse_match(p, match));
    PF_TRY(qy_expect(p, '|'));
    PF_TRY(qy_parse_expression(p, &result));
    PF_TRY(add_return(p, *ret, result));
    return qy_expect(p, ']');
}

/* EXISTS, COUNT or COLLECT, with a query or a pattern in braces. */
static sluice_status parse_subquery(qy_parser *p, uint8_t variant, qy_expr **ret)
{
    PF_TRY(begin_subquery(p, variant, ret));
    p->token += 2;
    if (p->token->kind == '(' || (qy_is_name(p->token) && p->token[1].kind == '=') ||
        qy_is_words(p, p->token, "SHORTEST") || qy_is_words(p, p->token, "ANY") || qy_is_words(p, p->token, "ALL")) {
        qy_clause *match;
        PF_TRY(qy_add_clause(p, &(*ret)->query, QY_C_MATCH, &match));
        PF_TRY(qy_parse_match(p, match));
    } else {
        PF_TRY(qy_parse_query(p, &(*ret)->query));
    }
    if ((*ret)->query->writes)
        return QY_INVALID(p, (*ret)->at, "InvalidClauseComposition", "a subquery in an expression cannot write");
    return qy_expect(p, '}');
}

/* ---- atoms ---- */

/* x IN list */
static sluice_status add_iteration(qy_parser *p, qy_expr *e)
{
    PF_TRY(add_variable(p, e));
    PF_TRY(qy_expect_words(p, "IN"));
    return add_expression(p, e);
}

static sluice_status parse_list_comprehension(qy_parser *p, qy_expr **ret)
{
    PF_TRY(qy_begin_expr(p, QY_X_COMPREHENSION, ret));
    qy_expr *e = *ret, *item;
    PF_TRY(add_iteration(p, e));
    PF_TRY(qy_accept_words(p, "WHERE") ? add_expression(p, e) : add_literal(p, e, qy_boolean(true)));
    PF_TRY(qy_accept(p, '|') ? qy_parse_expression(p, &item) : qy_variable_expr(p, e->args.items[0]->symbol, &item));
    PF_TRY(add(p, e, item));
    return qy_expect(p, ']');
}

static sluice_status parse_brackets(qy_parser *p, qy_expr **ret)
{
    const qy_token *bracket = p->token++, *first = p->token, *outer = p->bar;
    p->bar = find_inside(p, bracket, '|');
    if (p->bar && qy_starts_pattern(p, qy_is_name(first) && first[1].kind == '=' ? first + 2 : first)) {
        PF_TRY(parse_pattern_comprehension(p, ret));
    } else if (qy_is_name(first) && qy_is_words(p, first + 1, "IN") && !find_inside(p, bracket, ',') &&
               !qy_is_words(p, first, "NULL") && !qy_is_words(p, first, "TRUE") && !qy_is_words(p, first, "FALSE")) {
        PF_TRY(parse_list_comprehension(p, ret));
    } else {
        PF_TRY(qy_begin_expr(p, QY_X_LIST, ret));
        PF_TRY(add_expressions(p, *ret, ']'));
    }
    p->bar = outer;
    return SLUICE_OK;
}

/* One entry of a map. In a projection of `subject` it may also be .name, a variable or .*, which sets *all. */
static sluice_status add_entry(qy_parser *p, qy_expr *map, const qy_expr *subject, bool *all)
{
    qy_name key;
    qy_expr *value;
    bool property = subject && qy_accept(p, '.');
    if (property && qy_accept(p, '*')) {
        *all = true;
        return SLUICE_OK;
    }
    const qy_token *first = p->token;
    PF_TRY(qy_parse_name(p, "a key", &key));
    PF_TRY(add_literal(p, map, qy_string(key.text, key.length)));
    map->args.items[map->args.count - 1]->at = first->at;
    if (property) {
        PF_TRY(qy_variable_expr(p, subject->symbol, &value));
        value->at = first->at;
        PF_TRY(wrap(p, QY_X_PROPERTY, 0, &value, NULL));
        value->name = key;
    } else if (subject && p->token->kind != ':') {
        p->token = first;
        PF_TRY(parse_variable(p, &value));
    } else {
        PF_TRY(qy_expect(p, ':'));
        PF_TRY(qy_parse_expression(p, &value));
    }
    return add(p, map, value);
}

static sluice_status parse_map(qy_parser *p, qy_expr *subject, qy_expr **ret)
{
    qy_expr *map;
    bool all = false;
    PF_TRY(qy_begin_expr(p, QY_X_MAP, &map));
    p->token++;
    if (p->token->kind != '}')
        do
            PF_TRY(add_entry(p, map, subject, &all));
        while (qy_accept(p, ','));
    PF_TRY(qy_expect(p, '}'));
    map->end = p->token[-1].end;
    *ret = subject ? subject : map;
    return subject ? wrap(p, QY_X_PROJECTION, all, ret, map) : SLUICE_OK;
}

/* The operands of one WHEN as conditions on the variable `subject`. Clears *is_plain unless there is just one value. */
static sluice_status add_operands(qy_parser *p, qy_expr *e, uint32_t subject, bool *is_plain)
{
    qy_expr *any, *test, *value;
    PF_TRY(qy_begin_expr(p, QY_X_OR, &any));
    do {
        const infix *op = find_infix(p, COMPARISON);
        PF_TRY(qy_variable_expr(p, subject, &test));
        if (op && op->precedence <= PREDICATE && !qy_is_keyword(p, p->token + 1, "THEN") &&
            (!op->words || qy_is_keyword(p, p->token, op->words))) {
            *is_plain = false;
            PF_TRY(parse_infixes(p, COMPARISON, &test));
        } else {
            PF_TRY(qy_parse_expression(p, &value));
            PF_TRY(wrap(p, QY_X_BINARY, QY_EQUAL, &test, value));
        }
        PF_TRY(add(p, any, test));
    } while (qy_accept(p, ','));
    *is_plain &= any->args.count == 1;
    return add(p, e, any->args.count == 1 ? test : any);
}

static sluice_status parse_case(qy_parser *p, qy_expr **ret)
{
    PF_TRY(qy_begin_expr(p, QY_X_CASE, ret));
    qy_expr *e = *ret, *subject = NULL;
    bool is_plain = true;
    if (!qy_is_words(p, p->token, "WHEN")) {
        PF_TRY(add_expression(p, e));
        PF_TRY(qy_variable_expr(p, 0, &subject));
        PF_TRY(qy_intern(p, " case", strlen(" case"), &subject->symbol));
        PF_TRY(add(p, e, subject));
        e->variant = 2;
    }
    PF_TRY(qy_expect_words(p, "WHEN"));
    do {
        PF_TRY(subject ? add_operands(p, e, subject->symbol, &is_plain) : add_expression(p, e));
        PF_TRY(qy_expect_words(p, "THEN"));
        PF_TRY(add_expression(p, e));
    } while (qy_accept_words(p, "WHEN"));
    if (subject && is_plain) { /* it needs only the values */
        e->variant = 1;
        for (size_t i = 2; i < e->args.count; i++)
            e->args.items[i - 1] = i % 2 ? e->args.items[i] : e->args.items[i]->args.items[1];
        e->args.count--;
    }
    PF_TRY(qy_accept_words(p, "ELSE") ? add_expression(p, e) : add_literal(p, e, qy_null()));
    return qy_expect_words(p, "END");
}

static sluice_status parse_quantifier(qy_parser *p, uint8_t variant, qy_expr **ret)
{
    PF_TRY(qy_begin_expr(p, QY_X_QUANTIFIER, ret));
    (*ret)->variant = variant;
    p->token += 2;
    PF_TRY(add_iteration(p, *ret));
    PF_TRY(qy_expect_words(p, "WHERE"));
    PF_TRY(add_expression(p, *ret));
    return qy_expect(p, ')');
}

static sluice_status parse_reduce(qy_parser *p, qy_expr **ret)
{
    qy_expr *accumulator, *initial;
    PF_TRY(qy_begin_expr(p, QY_X_REDUCE, ret));
    p->token += 2;
    PF_TRY(parse_variable(p, &accumulator));
    PF_TRY(qy_expect(p, '='));
    PF_TRY(qy_parse_expression(p, &initial));
    PF_TRY(qy_expect(p, ','));
    PF_TRY(add_iteration(p, *ret));
    PF_TRY(add(p, *ret, accumulator));
    PF_TRY(add(p, *ret, initial));
    PF_TRY(qy_expect(p, '|'));
    PF_TRY(add_expression(p, *ret));
    return qy_expect(p, ')');
}

/* exists(pattern), or exists(n.name) for n.name IS NOT NULL. */
static sluice_status parse_exists(qy_parser *p, qy_expr **ret)
{
    p->token += 2;
    PF_TRY(qy_parse_expression(p, ret));
    PF_TRY(qy_expect(p, ')'));
    if ((*ret)->kind == QY_X_PROPERTY)
        return wrap(p, QY_X_IS_NULL, 1, ret, NULL);
    if ((*ret)->kind != QY_X_SUBQUERY || (*ret)->variant != QY_S_PATTERN)
        return QY_INVALID(p, (*ret)->at, "InvalidArgumentExpression", "exists() takes a pattern or a property");
    PF_TRY(qy_expr_new(p->arena, QY_X_AND, *ret, NULL, ret, p->err)); /* makes it a condition */
    return add_literal(p, *ret, qy_boolean(true));
}

static sluice_status unknown_function(qy_parser *p, uint32_t at, const char *name)
{
    st_nearest nearest;
    st_nearest_begin(&nearest, name);
    for (size_t i = 0; qy_function_at(i); i++)
        st_nearest_offer(&nearest, qy_function_at(i)->name);
    (void)QY_INVALID(p, at, "UnknownFunction", "unknown or unsupported function %s()", name);
    if (st_ascii_is(name, strlen(name), "distance")) /* its name before Neo4j 5 */
        nearest.best = "point.distance";
    if (nearest.best)
        pf_hint(p->err, "did you mean %s()?", nearest.best);
    return SLUICE_INPUT_SYNTAX;
}

/* The arguments of trim([BOTH | LEADING | TRAILING] [characters] FROM text), which becomes btrim, ltrim or rtrim. */
static sluice_status add_trim_arguments(qy_parser *p, qy_expr *e)
{
    const bool indexed = qy_is_name(p->token) && p->token[1].kind == '['; /* a variable, which may come later */
    const char *sided = indexed                                  ? NULL
                        : qy_is_keyword(p, p->token, "BOTH")     ? "btrim"
                        : qy_is_keyword(p, p->token, "LEADING")  ? "ltrim"
                        : qy_is_keyword(p, p->token, "TRAILING") ? "rtrim"
                                                                 : NULL;
    qy_expr *first = NULL;
    p->token += sided != NULL;
    if (sided ? !qy_is_words(p, p->token, "FROM") : indexed || !qy_is_keyword(p, p->token, "FROM"))
        PF_TRY(qy_parse_expression(p, &first));
    if (sided || qy_is_words(p, p->token, "FROM")) {
        e->function = qy_function_find(sided ? sided : "btrim", strlen("btrim"));
        PF_TRY(qy_expect_words(p, "FROM"));
        PF_TRY(add_expression(p, e));
    }
    return first ? add(p, e, first) : SLUICE_OK;
}

/* With the closing parenthesis. */
static sluice_status add_arguments(qy_parser *p, qy_expr *e)
{
    const bool trims = qy_expr_calls(e, "trim");
    if (p->token->kind == ')' || !(trims || qy_expr_calls(e, "normalize")))
        return add_expressions(p, e, ')');
    PF_TRY(trims ? add_trim_arguments(p, e) : add_expression(p, e));
    for (const char *const *form = normal_forms; !trims && *form; form++)
        if (p->token->kind == ',' && qy_is_keyword(p, p->token + 1, *form)) {
            p->token += 2;
            PF_TRY(add_literal(p, e, qy_cstring(*form)));
        }
    while (qy_accept(p, ','))
        PF_TRY(add_expression(p, e));
    return qy_expect(p, ')');
}

/* f(x, ...) becomes f(collect(x), ...). */
static sluice_status collect_first(qy_parser *p, qy_expr *call, bool distinct)
{
    qy_expr *list;
    if (call->function->variant == APOC_COLLECTS_PAIRS && call->args.count > 1) {
        PF_TRY(wrap(p, QY_X_LIST, 0, &call->args.items[0], call->args.items[1]));
        PF_TRY(qy_literal(p, qy_null(), &call->args.items[1]));
    }
    PF_TRY(qy_expr_new(p->arena, QY_X_AGGREGATE, call->args.items[0], NULL, &list, p->err));
    list->function = qy_function_find("collect", strlen("collect"));
    list->variant = distinct;
    list->flags |= QY_HAS_AGGREGATE;
    call->flags |= QY_HAS_AGGREGATE;
    call->args.items[0] = list;
    return SLUICE_OK;
}

/* f(x) becomes head(COLLECT { CALL f(x) YIELD value RETURN value }), so that all later steps see a read of the graph. */
static sluice_status wrap_in_subquery(qy_parser *p, qy_expr **e)
{
    const qy_expr *call = *e;
    qy_clause *clause;
    qy_expr *value;
    PF_TRY(begin_subquery(p, QY_S_COLLECT, e));
    (*e)->at = call->at;
    (*e)->end = p->token[-1].end;
    (*e)->flags |= call->flags & QY_HAS_RANDOM;
    PF_TRY(qy_add_clause(p, &(*e)->query, QY_C_PROCEDURE, &clause));
    clause->at = (*e)->at;
    clause->end = (*e)->end;
    clause->arguments = call->args;
    PF_TRY(qy_apoc_wrap_function(call->function, call->args.count, p->arena, &clause->procedure, p->err));
    PF_TRY(qy_variable_expr(p, 0, &value));
    PF_TRY(qy_intern(p, " value", strlen(" value"), &value->symbol));
    PF_TRY(QY_PUSH(p, &clause->items, (qy_item){.at = call->at, .symbol = value->symbol}));
    PF_TRY(add_return(p, *e, value));
    PF_TRY(wrap(p, QY_X_FUNCTION, 0, e, NULL));
    (*e)->function = qy_function_find("head", strlen("head"));
    return SLUICE_OK;
}

static sluice_status parse_call(qy_parser *p, qy_expr **ret)
{
    qy_name name;
    PF_TRY(qy_begin_expr(p, QY_X_FUNCTION, ret));
    PF_TRY(qy_parse_dotted_name(p, "a function", &name));
    qy_expr *e = *ret;
    const qy_function *f = e->function = qy_function_find(name.text, name.length);
    if (!f)
        return unknown_function(p, e->at, name.text);
    p->token++;
    if (qy_is_aggregate(f)) {
        e->kind = QY_X_AGGREGATE;
        e->flags = QY_HAS_AGGREGATE;
        if (qy_expr_calls(e, "count") && qy_accept(p, '*'))
            return qy_expect(p, ')');
        e->variant = qy_accept_words(p, "DISTINCT");
        p->token += !e->variant && qy_is_keyword(p, p->token, "ALL") && p->token[1].kind != '(';
    }
    if (f->flags & QY_RANDOM)
        e->flags |= QY_HAS_RANDOM;
    const bool collects = strncmp(f->name, APOC_AGGREGATES, strlen(APOC_AGGREGATES)) == 0;
    const bool distinct = collects && qy_accept_words(p, "DISTINCT");
    PF_TRY(add_arguments(p, e));
    PF_TRY(collects && e->args.count ? collect_first(p, e, distinct) : SLUICE_OK);
    f = e->function;
    if (e->args.count >= f->least && e->args.count <= f->most)
        return f->flags & QY_READS_GRAPH ? wrap_in_subquery(p, ret) : SLUICE_OK;
    unsigned bound = e->args.count < f->least ? f->least : f->most;
    return QY_INVALID(p, e->at, "InvalidNumberOfArguments", "%s() takes %s%u argument%s, not %zu", f->name,
                      f->least == f->most        ? ""
                      : e->args.count < f->least ? "at least "
                                                 : "at most ",
                      bound, bound == 1 ? "" : "s", e->args.count);
}

static sluice_status parse_call_like(qy_parser *p, qy_expr **ret)
{
    static const char *const quantifiers[] = {
        [QY_ALL_OF] = "ALL", [QY_ANY_OF] = "ANY", [QY_NONE_OF] = "NONE", [QY_ONE_OF] = "SINGLE"};
    const qy_token *t = p->token;
    for (size_t i = 0; i < sizeof quantifiers / sizeof *quantifiers; i++)
        if (qy_is_words(p, t, quantifiers[i]))
            return parse_quantifier(p, (uint8_t)i, ret);
    if (qy_is_words(p, t, "REDUCE"))
        return parse_reduce(p, ret);
    if (qy_is_words(p, t, "EXISTS"))
        return parse_exists(p, ret);
    if (qy_is_words(p, t, "SHORTESTPATH") || qy_is_words(p, t, "ALLSHORTESTPATHS"))
        return parse_pattern_expression(p, ret);
    return parse_call(p, ret);
}

/* Any keyword may name a variable. One of these that was never declared more likely follows a missing expression. */
static bool is_stray_keyword(const qy_parser *p)
{
    static const char *const keywords[] = {"MATCH", "RETURN", "WHERE", "WITH",  "UNWIND", "CREATE",
                                           "MERGE", "SET",    "AND",   "OR",    "AS",     "WHEN",
                                           "THEN",  "ELSE",   "ORDER", "LIMIT", "DELETE"};
    for (size_t i = 0; i < sizeof keywords / sizeof *keywords; i++)
        if (qy_is_keyword(p, p->token, keywords[i]))
            return true;
    return false;
}

static sluice_status parse_word(qy_parser *p, qy_expr **ret)
{
    const qy_token *t = p->token, *last = t;
    if (qy_accept_words(p, "NULL"))
        return qy_literal(p, qy_null(), ret);
    if (qy_accept_words(p, "TRUE") || qy_accept_words(p, "FALSE"))
        return qy_literal(p, qy_boolean(qy_is_words(p, t, "TRUE") > 0), ret);
    if (qy_accept_words(p, "CASE"))
        return parse_case(p, ret);
    if (t[1].kind == '{' && qy_is_words(p, t, "EXISTS"))
        return parse_subquery(p, QY_S_EXISTS, ret);
    if (t[1].kind == '{' && qy_is_words(p, t, "COUNT"))
        return parse_subquery(p, QY_S_COUNT, ret);
    if (t[1].kind == '{' && qy_is_words(p, t, "COLLECT"))
        return parse_subquery(p, QY_S_COLLECT, ret);
    if (is_stray_keyword(p))
        return qy_unexpected(p, "an expression");
    while (last[1].kind == '.' && qy_is_name(last + 2))
        last += 2;
    if (last[1].kind == '(')
        return last == t ? parse_call_like(p, ret) : parse_call(p, ret);
    PF_TRY(parse_variable(p, ret));
    return p->token->kind == '{' ? parse_map(p, *ret, ret) : SLUICE_OK;
}

static sluice_status parse_parameter(qy_parser *p, qy_expr **ret)
{
    const qy_token *t = ++p->token;
    qy_name name = {0};
    if (qy_accept(p, QY_T_INTEGER))
        name.text = pf_arena_copy(p->arena, p->ast->text + t->at, t->end - t->at);
    else
        PF_TRY(qy_parse_name(p, "the name of a parameter", &name));
    return name.text ? qy_parameter(p, t[-1].at, name.text, ret) : pf_fail_memory(p->err);
}

static bool is_number(const qy_token *t)
{
    return t->kind == QY_T_INTEGER || t->kind == QY_T_FLOAT || t->kind == QY_T_BAD_NUMBER;
}

sluice_status qy_parse_atom(qy_parser *p, qy_expr **ret)
{
    const qy_token *t = p->token;
    if (is_number(t) || (t->kind == '-' && is_number(t + 1)) || t->kind == QY_T_STRING) {
        qy_value value;
        PF_TRY(t->kind == QY_T_STRING ? qy_parse_string(p, &value) : qy_parse_number(p, qy_accept(p, '-'), &value));
        PF_TRY(qy_literal(p, value, ret));
    } else if (qy_is_name(t)) {
        PF_TRY(parse_word(p, ret));
    } else if (t->kind == '$') {
        PF_TRY(parse_parameter(p, ret));
    } else if (t->kind == '[') {
        PF_TRY(parse_brackets(p, ret));
    } else if (t->kind == '{') {
        PF_TRY(parse_map(p, NULL, ret));
    } else if (qy_starts_pattern(p, t)) {
        PF_TRY(parse_pattern_expression(p, ret));
    } else if (qy_accept(p, '(')) {
        PF_TRY(qy_parse_expression(p, ret));
        PF_TRY(qy_expect(p, ')'));
    } else {
        return qy_unexpected(p, "an expression");
    }
    (*ret)->at = t->at;
    (*ret)->end = p->token[-1].end;
    return SLUICE_OK;
}

/* ---- operators ---- */

static sluice_status parse_subscript(qy_parser *p, qy_expr **e)
{
    qy_expr *from;
    PF_TRY(p->token->kind == QY_T_RANGE ? qy_literal(p, qy_integer(0), &from) : qy_parse_expression(p, &from));
    if (qy_accept(p, QY_T_RANGE)) {
        PF_TRY(wrap(p, QY_X_SLICE, 0, e, from));
        PF_TRY(p->token->kind == ']' ? add_literal(p, *e, qy_integer(INT64_MAX)) : add_expression(p, *e));
    } else {
        PF_TRY(wrap(p, QY_X_BINARY, QY_INDEX, e, from));
    }
    (*e)->end = p->token->end;
    return qy_expect(p, ']');
}

sluice_status qy_parse_postfix(qy_parser *p, qy_expr **ret)
{
    PF_TRY(qy_parse_atom(p, ret));
    for (;;) {
        if (qy_accept(p, '[')) {
            PF_TRY(parse_subscript(p, ret));
        } else if (qy_accept(p, '.')) {
            qy_name name;
            PF_TRY(qy_parse_name(p, "the name of a property", &name));
            PF_TRY(wrap(p, QY_X_PROPERTY, 0, ret, NULL));
            (*ret)->name = name;
        } else {
            return SLUICE_OK;
        }
    }
}

static sluice_status parse_operators(qy_parser *p, precedence least, qy_expr **ret);

/* After a variable, IS stands for the colon unless it starts another test, or one that SQL has. */
static bool starts_labels(const qy_parser *p, const qy_expr *subject)
{
    static const char *const tests[] = {"NULL", "NOT", "TYPED", "NORMALIZED", "TRUE", "FALSE"};
    const qy_token *t = p->token;
    bool is = subject->kind == QY_X_VARIABLE && qy_is_words(p, t, "IS");
    for (size_t i = 0; is && i < sizeof tests / sizeof *tests; i++)
        is = !qy_is_words(p, t + 1, tests[i]);
    for (const char *const *form = normal_forms; is && *form; form++)
        is = !qy_is_words(p, t + 1, *form);
    return (is || t->kind == ':') && t[1].kind != ':';
}

static sluice_status parse_operand(qy_parser *p, precedence least, qy_expr **ret)
{
    const qy_token *t = p->token;
    if (least <= NOT && qy_accept_words(p, "NOT")) {
        PF_TRY(parse_operators(p, NOT, ret));
        PF_TRY(wrap(p, QY_X_NOT, 0, ret, NULL));
    } else if (t->kind == '+' || (t->kind == '-' && !is_number(t + 1))) {
        p->token++;
        PF_TRY(parse_operators(p, SIGN, ret));
        PF_TRY(wrap(p, QY_X_NEGATE, t->kind == '+', ret, NULL));
    } else {
        PF_TRY(qy_parse_postfix(p, ret));
        if (starts_labels(p, *ret))
            PF_TRY(qy_parse_labels(p, *ret, ret));
    }
    (*ret)->at = t->at;
    return SLUICE_OK;
}

static const infix *find_infix(const qy_parser *p, precedence least)
{
    for (const infix *op = infixes; op < infixes + sizeof infixes / sizeof *infixes; op++)
        if (op->token == p->token->kind && op->precedence >= least &&
            (op->words ? qy_is_words(p, p->token, op->words) > 0 : op->token != ':' || p->token[1].kind == ':'))
            return op;
    return NULL;
}

/* IS [NOT] NULL, IS [NOT] [form] NORMALIZED, IS [NOT] TYPED type, or [IS [NOT]] :: type. */
static sluice_status parse_test(qy_parser *p, qy_expr **e)
{
    const bool negated = qy_accept_words(p, "IS") && qy_accept_words(p, "NOT");
    const qy_function *function = &qy_is_typed;
    const char *const *form = normal_forms;
    qy_value argument;
    if (qy_accept_words(p, "NULL"))
        return wrap(p, QY_X_IS_NULL, negated, e, NULL);
    if (qy_accept_words(p, "TYPED") || qy_accept(p, ':')) {
        PF_TRY(p->token[-1].kind == ':' ? qy_expect(p, ':') : SLUICE_OK);
        PF_TRY(qy_parse_type(p, &argument));
    } else {
        while (*form && !qy_accept_words(p, *form))
            form++;
        if (!qy_accept_words(p, "NORMALIZED"))
            return qy_unexpected(p, *form ? "NORMALIZED" : "NULL, NORMALIZED or :: and a type");
        argument = qy_cstring(*form ? *form : "NFC");
        function = qy_function_find("isNormalized", strlen("isNormalized"));
    }
    PF_TRY(wrap(p, QY_X_FUNCTION, 0, e, NULL));
    (*e)->function = function;
    PF_TRY(add_literal(p, *e, argument));
    return negated ? wrap(p, QY_X_NOT, 0, e, NULL) : SLUICE_OK;
}

/* Turns a < b, or a longer chain, into a chain with one more comparison. */
static sluice_status extend_chain(qy_parser *p, qy_expr *e, uint8_t comparison, qy_expr *right)
{
    if (e->kind == QY_X_BINARY) {
        qy_expr *second = e->args.items[--e->args.count];
        e->kind = QY_X_CHAIN;
        PF_TRY(add_literal(p, e, qy_integer(e->variant)));
        PF_TRY(add(p, e, second));
    }
    PF_TRY(add_literal(p, e, qy_integer(comparison)));
    return add(p, e, right);
}

/* Continues after the operand *ret. */
static sluice_status parse_infixes(qy_parser *p, precedence least, qy_expr **ret)
{
    for (const infix *op, *previous = NULL; (op = find_infix(p, least)); previous = op) {
        qy_expr *right;
        bool repeated = previous && previous->precedence == op->precedence;
        if (op->kind == QY_X_IS_NULL) {
            PF_TRY(parse_test(p, ret));
            continue;
        }
        p->token += op->words ? qy_is_words(p, p->token, op->words) : 1;
        PF_TRY(parse_operators(p, op->precedence + 1, &right));
        if (repeated && op->precedence <= AND)
            PF_TRY(add(p, *ret, right));
        else if (repeated && op->precedence == COMPARISON)
            PF_TRY(extend_chain(p, *ret, op->variant, right));
        else
            PF_TRY(wrap(p, op->kind, op->variant, ret, right));
        (*ret)->end = p->token[-1].end;
    }
    return SLUICE_OK;
}

static sluice_status parse_operators(qy_parser *p, precedence least, qy_expr **ret)
{
    PF_TRY(qy_descend(p));
    PF_TRY(parse_operand(p, least, ret));
    PF_TRY(parse_infixes(p, least, ret));
    p->depth--;
    return SLUICE_OK;
}

sluice_status qy_parse_expression(qy_parser *p, qy_expr **ret)
{
    PF_TRY(parse_operators(p, OR, ret));
    (*ret)->end = p->token[-1].end;
    return SLUICE_OK;
}

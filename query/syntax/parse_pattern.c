/*
 * Patterns of nodes and relationships. A quantified relationship becomes one of variable length. A group (ast.h) gets an
 * anonymous node on each side that has none. The WHERE of a path in parentheses joins the condition of its last node.
 */
#include "query/syntax/parser.h"

bool qy_starts_pattern(const qy_parser *p, const qy_token *token)
{
    if (token->kind != '(' || p->tokens[token->closer].kind != ')')
        return false;
    const qy_token *t = qy_is_name(token + 1) ? token + 2 : token + 1;
    if (t->kind != ')' && t->kind != ':' && t->kind != '{' && !qy_is_words(p, t, "WHERE"))
        return false;
    t = &p->tokens[token->closer] + 1;
    t += t->kind == '<';
    if (t++->kind != '-')
        return false;
    if (t->kind == '[' && p->tokens[t->closer].kind == ']')
        t = &p->tokens[t->closer] + 1;
    return t->kind == '-' && (t[1].kind == '>' || t[1].kind == '(');
}

/* The variable, which may be named IS, and the labels or types. */
static sluice_status parse_element_start(qy_parser *p, bool types, qy_element *element)
{
    const qy_token *t = p->token;
    const bool is_keyword = qy_is_words(p, t, "IS") && !qy_is_words(p, t + 1, "WHERE") &&
                            !qy_is_words(p, t + 1, "IS") &&
                            (qy_is_name(t + 1) || t[1].kind == '!' || t[1].kind == '%' || t[1].kind == '(');
    if (qy_is_name(t) && !is_keyword)
        PF_TRY(qy_parse_symbol(p, &element->symbol));
    return qy_parse_element_labels(p, types, element);
}

static sluice_status add_condition(qy_parser *p, qy_element *element, qy_expr *condition)
{
    if (element->condition)
        PF_TRY(qy_expr_new(p->arena, QY_X_AND, element->condition, condition, &condition, p->err));
    element->condition = condition;
    return SLUICE_OK;
}

/* The inner WHERE and the closing bracket. */
static sluice_status parse_closing(qy_parser *p, qy_element *element, char closer)
{
    qy_expr *condition;
    if (qy_accept_words(p, "WHERE")) {
        PF_TRY(qy_parse_expression(p, &condition));
        PF_TRY(add_condition(p, element, condition));
    }
    return qy_expect(p, closer);
}

static sluice_status parse_element_rest(qy_parser *p, qy_element *element, char closer)
{
    if (p->token->kind == '{' || p->token->kind == '$')
        PF_TRY(qy_parse_atom(p, &element->properties));
    return parse_closing(p, element, closer);
}

static sluice_status parse_node(qy_parser *p, qy_element *node)
{
    *node = (qy_element){.at = p->token->at};
    if (!qy_accept(p, '('))
        return qy_unexpected(p, "a node in parentheses, such as (n:Person)");
    PF_TRY(parse_element_start(p, false, node));
    PF_TRY(parse_element_rest(p, node, ')'));
    node->end = p->token[-1].end;
    return SLUICE_OK;
}

static sluice_status parse_bound(qy_parser *p, uint32_t *bound)
{
    qy_value value;
    if (p->token->kind == '-' || p->token->kind == '$')
        return QY_INVALID(p, p->token->at, "InvalidRelationshipPattern",
                          "a length must be an integer literal from 0 up");
    if (p->token->kind != QY_T_INTEGER)
        return SLUICE_OK;
    PF_TRY(qy_parse_number(p, false, &value));
    *bound = value.integer < QY_UNBOUNDED ? (uint32_t)value.integer : QY_UNBOUNDED;
    return SLUICE_OK;
}

static sluice_status parse_length(qy_parser *p, qy_element *relationship)
{
    if (p->token->kind == QY_T_RANGE)
        return QY_INVALID(p, p->token->at, "InvalidRelationshipPattern",
                          "a range of lengths starts with *, as in *1..3");
    if (!qy_accept(p, '*'))
        return SLUICE_OK;
    bool exact = p->token->kind == QY_T_INTEGER;
    relationship->variable_length = true;
    relationship->most = QY_UNBOUNDED;
    PF_TRY(parse_bound(p, &relationship->least));
    if (qy_accept(p, QY_T_RANGE))
        return parse_bound(p, &relationship->most);
    if (exact)
        relationship->most = relationship->least;
    return SLUICE_OK;
}

static bool is_quantifier(const qy_token *t)
{
    return t->kind == '{' || t->kind == '+' || t->kind == '*';
}

static uint32_t saturate(uint64_t length)
{
    return length < QY_UNBOUNDED ? (uint32_t)length : QY_UNBOUNDED;
}

/* Repeats an element of fixed length. */
static sluice_status parse_quantifier(qy_parser *p, qy_element *element)
{
    const qy_token *t = p->token++;
    uint32_t least = t->kind == '+', most = QY_UNBOUNDED;
    if (element->variable_length)
        return QY_INVALID(p, t->at, "InvalidRelationshipPattern", "a pattern of variable length cannot be quantified");
    if (t->kind == '{') {
        PF_TRY(parse_bound(p, &least));
        if (qy_accept(p, ','))
            PF_TRY(parse_bound(p, &most));
        else
            most = least;
        PF_TRY(qy_expect(p, '}'));
    }
    if (most == 0 || most < least)
        return QY_INVALID(p, t->at, "InvalidRelationshipPattern",
                          "a quantifier's upper bound must be at least 1, and at least its lower bound");
    element->variable_length = true;
    element->least = saturate((uint64_t)element->least * least);
    element->most = saturate((uint64_t)element->most * most);
    element->end = p->token[-1].end;
    return SLUICE_OK;
}

static sluice_status parse_relationship(qy_parser *p, qy_element *relationship)
{
    *relationship = (qy_element){.at = p->token->at, .least = 1, .most = 1};
    bool left = qy_accept(p, '<');
    PF_TRY(qy_expect(p, '-'));
    if (qy_accept(p, '[')) {
        PF_TRY(parse_element_start(p, true, relationship));
        PF_TRY(parse_length(p, relationship));
        PF_TRY(parse_element_rest(p, relationship, ']'));
    }
    if (!qy_accept(p, '-'))
        return QY_HINT(p, qy_unexpected(p, "'-'"), "write a relationship as (a)-[:TYPE]->(b) or (a)-->(b)");
    bool right = qy_accept(p, '>');
    relationship->direction = left == right ? ST_BOTH : right ? ST_OUT : ST_IN;
    relationship->end = p->token[-1].end;
    return is_quantifier(p->token) ? parse_quantifier(p, relationship) : SLUICE_OK;
}

/* ---- paths ---- */

static sluice_status parse_elements(qy_parser *p, qy_pattern *pattern);

static bool names_path(const qy_token *t)
{
    return qy_is_name(t) && t[1].kind == '=';
}

static bool opens_path(const qy_token *t)
{
    return t->kind == '(' && (t[1].kind == '(' || names_path(t + 1));
}

/* One relationship pattern that matches at least the paths that this pattern does. */
static sluice_status summarize(qy_parser *p, const qy_pattern *pattern, qy_element *ret)
{
    bool typed = true;
    *ret = (qy_element){.at = pattern->at, .direction = pattern->elements.items[1].direction};
    for (size_t i = 1; i < pattern->elements.count; i += 2) {
        const qy_element *e = &pattern->elements.items[i];
        ret->least = saturate((uint64_t)ret->least + e->least);
        ret->most = saturate((uint64_t)ret->most + e->most);
        ret->variable_length |= e->variable_length;
        ret->direction = e->direction == ret->direction ? e->direction : ST_BOTH;
        typed = typed && e->names.count && ret->names.count + e->names.count <= QY_MAX_NAMES;
        for (size_t j = 0; typed && j < e->names.count; j++)
            PF_TRY(qy_names_add(p->arena, &ret->names, e->names.items[j], p->err));
    }
    ret->names.count *= typed;
    return SLUICE_OK;
}

static sluice_status parse_parenthesized(qy_parser *p, qy_pattern *pattern)
{
    PF_TRY(qy_descend(p));
    if (names_path(++p->token)) {
        PF_TRY(qy_parse_symbol(p, pattern->symbol ? &pattern->alias : &pattern->symbol));
        p->token++;
    }
    PF_TRY(parse_elements(p, pattern));
    PF_TRY(parse_closing(p, &pattern->elements.items[pattern->elements.count - 1], ')'));
    p->depth--;
    return SLUICE_OK;
}

static sluice_status parse_group(qy_parser *p, qy_element *group)
{
    qy_pattern *body;
    PF_TRY(QY_NEW(p, body));
    body->at = p->token->at;
    PF_TRY(parse_parenthesized(p, body));
    if (!is_quantifier(p->token))
        return qy_unexpected(p, "a quantifier such as + or {1,3}");
    if (body->symbol || body->elements.count == 1)
        return QY_INVALID(p, body->at, "InvalidRelationshipPattern", "a quantified path pattern %s",
                          body->symbol ? "cannot have a path variable" : "needs a relationship");
    const qy_element *e = body->elements.items;
    PF_TRY(summarize(p, body, group));
    group->body = body;
    if (body->elements.count == 3 && e[0].end - e[0].at == strlen("()") && e[2].end - e[2].at == strlen("()")) {
        *group = e[1]; /* more operators can follow a quantified relationship */
        PF_TRY(e[2].condition ? add_condition(p, group, e[2].condition) : SLUICE_OK);
    }
    return parse_quantifier(p, group);
}

static sluice_status parse_elements(qy_parser *p, qy_pattern *pattern)
{
    for (bool after_group = false;;) {
        qy_element element = {.at = p->token->at, .end = p->token->at};
        const bool implied =
            opens_path(p->token) ? after_group || !pattern->elements.count : after_group && p->token->kind != '(';
        if (!implied)
            PF_TRY(parse_node(p, &element));
        PF_TRY(QY_PUSH(p, &pattern->elements, element));
        after_group = opens_path(p->token);
        if (!after_group && p->token->kind != '-' && (p->token->kind != '<' || p->token[1].kind != '-'))
            return SLUICE_OK;
        PF_TRY(after_group ? parse_group(p, &element) : parse_relationship(p, &element));
        PF_TRY(QY_PUSH(p, &pattern->elements, element));
    }
}

/* ANY selects the shortest paths too. */
static sluice_status parse_selector(qy_parser *p, qy_pattern *pattern)
{
    const bool all = qy_accept_words(p, "ALL"), any = !all && qy_accept_words(p, "ANY");
    const bool shortest = qy_accept_words(p, "SHORTEST"), alone = shortest && !all && !any;
    const bool counted = (alone || (any && !shortest)) && p->token->kind == QY_T_INTEGER;
    const uint32_t at = p->token->at;
    qy_value quota = qy_integer(1);
    if (counted)
        PF_TRY(qy_parse_number(p, false, &quota));
    if ((all || any || shortest) && !qy_accept_words(p, "PATH"))
        qy_accept_words(p, "PATHS");
    const bool groups = alone && (qy_accept_words(p, "GROUP") || qy_accept_words(p, "GROUPS"));
    if (quota.integer == 0 || (alone && !counted && !groups))
        return QY_INVALID(p, at, "UnexpectedSyntax",
                          "a path selector needs an integer literal from 1 up, as in SHORTEST 1");
    if (any || shortest) {
        pattern->selector = all || groups ? QY_ALL_SHORTEST_PATHS : QY_SHORTEST_PATH;
        pattern->quota = (uint64_t)quota.integer;
    }
    return SLUICE_OK;
}

static sluice_status parse_shortest_function(qy_parser *p, uint8_t selector, qy_pattern *pattern)
{
    pattern->selector = selector;
    PF_TRY(qy_expect(p, '('));
    PF_TRY(parse_elements(p, pattern));
    if (pattern->elements.count != 3 || pattern->elements.items[1].body)
        return QY_HINT(p,
                       QY_INVALID(p, pattern->at, "InvalidRelationshipPattern",
                                  "a shortest path needs exactly one relationship pattern"),
                       "for any pattern, write SHORTEST 1 or ALL SHORTEST before it");
    pattern->elements.items[1].variable_length = true;
    return qy_expect(p, ')');
}

sluice_status qy_parse_pattern(qy_parser *p, qy_pattern *ret)
{
    *ret = (qy_pattern){.at = p->token->at};
    if (names_path(p->token)) {
        PF_TRY(qy_parse_symbol(p, &ret->symbol));
        p->token++;
    }
    if (qy_accept_words(p, "SHORTESTPATH"))
        return parse_shortest_function(p, QY_SHORTEST_PATH, ret);
    if (qy_accept_words(p, "ALLSHORTESTPATHS"))
        return parse_shortest_function(p, QY_ALL_SHORTEST_PATHS, ret);
    PF_TRY(parse_selector(p, ret));
    const qy_token *closer = opens_path(p->token) ? &p->tokens[p->token->closer] : NULL;
    PF_TRY(closer && closer->kind == ')' && !is_quantifier(closer + 1) ? parse_parenthesized(p, ret)
                                                                       : parse_elements(p, ret));
    if (ret->elements.count == 1) /* each node has one path */
        ret->quota = 0;
    if (!ret->quota)
        return SLUICE_OK;
    PF_TRY(QY_NEW(p, ret->span));
    PF_TRY(summarize(p, ret, ret->span));
    ret->span->variable_length = true;
    return SLUICE_OK;
}

sluice_status qy_parse_match(qy_parser *p, qy_clause *clause)
{
    do {
        qy_pattern pattern;
        PF_TRY(qy_parse_pattern(p, &pattern));
        PF_TRY(QY_PUSH(p, &clause->patterns, pattern));
    } while (qy_accept(p, ','));
    return qy_accept_words(p, "WHERE") ? qy_parse_expression(p, &clause->where) : SLUICE_OK;
}

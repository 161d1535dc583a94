/*
 * Patterns of nodes and relationships.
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

/* The properties, the inner WHERE and the closing bracket. */
static sluice_status parse_element_rest(qy_parser *p, qy_element *element, char closer)
{
    if (p->token->kind == '{' || p->token->kind == '$')
        PF_TRY(qy_parse_atom(p, &element->properties));
    if (qy_accept_words(p, "WHERE")) {
        qy_expr *condition;
        if (element->variable_length)
            return QY_REFUSE(p, p->token[-1].at, "WHERE inside a variable-length relationship");
        PF_TRY(qy_parse_expression(p, &condition));
        if (element->condition)
            PF_TRY(qy_expr_new(p->arena, QY_X_AND, element->condition, condition, &condition, p->err));
        element->condition = condition;
    }
    return qy_expect(p, closer);
}

static sluice_status parse_node(qy_parser *p, qy_element *node)
{
    *node = (qy_element){.at = p->token->at};
    if (!qy_accept(p, '('))
        return qy_unexpected(p, "a node in parentheses, such as (n:Person)");
    if (p->token->kind == '(')
        return QY_REFUSE(p, node->at, "a parenthesized or quantified path pattern");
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
    if (p->token->kind == '{' || p->token->kind == '+' || p->token->kind == '*')
        return QY_HINT(p, QY_REFUSE(p, p->token->at, "a quantified relationship"),
                       "give the length inside the brackets, as in -[:TYPE*1..3]->");
    return SLUICE_OK;
}

sluice_status qy_parse_pattern(qy_parser *p, qy_pattern *ret)
{
    *ret = (qy_pattern){.at = p->token->at};
    if (qy_is_name(p->token) && p->token[1].kind == '=') {
        PF_TRY(qy_parse_symbol(p, &ret->symbol));
        p->token++;
    }
    if (qy_is_words(p, p->token, "SHORTEST") || qy_is_words(p, p->token, "ANY") || qy_is_words(p, p->token, "ALL"))
        return QY_HINT(p, QY_REFUSE(p, p->token->at, "a path selector"), "use shortestPath() or allShortestPaths()");
    ret->selector = qy_accept_words(p, "SHORTESTPATH")       ? QY_SHORTEST_PATH
                    : qy_accept_words(p, "ALLSHORTESTPATHS") ? QY_ALL_SHORTEST_PATHS
                                                             : QY_EVERY_PATH;
    if (ret->selector != QY_EVERY_PATH)
        PF_TRY(qy_expect(p, '('));
    for (;;) {
        qy_element element;
        PF_TRY(parse_node(p, &element));
        PF_TRY(QY_PUSH(p, &ret->elements, element));
        if (p->token->kind != '-' && (p->token->kind != '<' || p->token[1].kind != '-'))
            break;
        PF_TRY(parse_relationship(p, &element));
        PF_TRY(QY_PUSH(p, &ret->elements, element));
    }
    if (ret->selector == QY_EVERY_PATH)
        return SLUICE_OK;
    if (ret->elements.count != 3)
        return QY_INVALID(p, ret->at, "InvalidRelationshipPattern",
                          "a shortest path needs exactly one relationship pattern");
    ret->elements.items[1].variable_length = true;
    return qy_expect(p, ')');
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

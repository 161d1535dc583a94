/*
 * Options of statements and clauses. Those that direct another system's planner, memory or threads change no result, so
 * they are parsed and ignored.
 */
#include "query/syntax/parser.h"

#define BATCH_ROWS 1000

static void skip_cypher_options(qy_parser *p)
{
    if (!qy_accept_words(p, "CYPHER"))
        return;
    if (!qy_accept(p, QY_T_INTEGER))
        qy_accept(p, QY_T_FLOAT);
    while (qy_is_name(p->token) && p->token[1].kind == '=' && qy_is_name(p->token + 2))
        p->token += 3;
}

/* ANALYZE is internal: it is Bolt's PROFILE, in the text that workers run and transactions repeat. */
void qy_parse_prefix(qy_parser *p)
{
    qy_ast *ast = p->ast;
    skip_cypher_options(p);
    ast->mode_at = p->token->at;
    ast->explain = qy_is_words(p, p->token, "PROFILE") || qy_is_words(p, p->token, "EXPLAIN");
    ast->profile = qy_is_words(p, p->token, "PROFILE") || qy_is_words(p, p->token, "ANALYZE");
    p->token += ast->explain || ast->profile;
    skip_cypher_options(p);
    if (qy_accept_words(p, "USING PERIODIC COMMIT"))
        qy_accept(p, QY_T_INTEGER);
    p->first = p->token;
}

static sluice_status skip_names(qy_parser *p, const char *what)
{
    do
        PF_TRY(qy_parse_name(p, what, &(qy_name){0}));
    while (qy_accept(p, ','));
    return SLUICE_OK;
}

static sluice_status skip_hint(qy_parser *p)
{
    if (qy_accept_words(p, "JOIN ON"))
        return skip_names(p, "a variable");
    const bool scan = qy_accept_words(p, "SCAN");
    if (!scan && !qy_accept_words(p, "INDEX") && !qy_accept_words(p, "RANGE INDEX") &&
        !qy_accept_words(p, "TEXT INDEX") && !qy_accept_words(p, "POINT INDEX"))
        return qy_unexpected(p, "INDEX, SCAN or JOIN ON");
    p->token += qy_is_words(p, p->token, "SEEK") && p->token[1].kind != ':';
    PF_TRY(skip_names(p, "a variable"));
    PF_TRY(qy_expect(p, ':'));
    PF_TRY(skip_names(p, "a label"));
    if (scan)
        return SLUICE_OK;
    PF_TRY(qy_expect(p, '('));
    PF_TRY(skip_names(p, "the name of a property"));
    return qy_expect(p, ')');
}

sluice_status qy_parse_hinted_match(qy_parser *p, qy_clause *clause)
{
    if (qy_is_words(p, p->token, "REPEATABLE ELEMENTS"))
        return QY_HINT(p, QY_REFUSE(p, p->token->at, "REPEATABLE ELEMENTS"),
                       "separate MATCH clauses may repeat a relationship");
    qy_accept_words(p, "DIFFERENT RELATIONSHIPS");
    PF_TRY(qy_parse_match(p, clause));
    while (!clause->where && qy_accept_words(p, "USING")) {
        PF_TRY(skip_hint(p));
        if (qy_accept_words(p, "WHERE"))
            return qy_parse_expression(p, &clause->where);
    }
    return SLUICE_OK;
}

sluice_status qy_parse_alias(qy_parser *p, qy_clause *clause, qy_expr *value)
{
    PF_TRY(qy_expect_words(p, "AS"));
    qy_item item = {.expr = value, .at = p->token->at};
    PF_TRY(qy_parse_symbol(p, &item.symbol));
    return QY_PUSH(p, &clause->items, item);
}

static sluice_status parse_batch_options(qy_parser *p, qy_clause *clause)
{
    for (bool has_policy = false;;) {
        if (!clause->batch && qy_accept_words(p, "OF")) {
            PF_TRY(qy_parse_expression(p, &clause->batch));
            PF_TRY(qy_accept_words(p, "ROW") ? SLUICE_OK : qy_expect_words(p, "ROWS"));
        } else if (!clause->items.count && qy_accept_words(p, "REPORT STATUS")) {
            PF_TRY(qy_parse_alias(p, clause, NULL));
        } else if (!has_policy && qy_accept_words(p, "ON ERROR")) {
            has_policy = true;
            if (qy_is_words(p, p->token, "RETRY"))
                return QY_HINT(p, QY_REFUSE(p, p->token->at, "ON ERROR RETRY"),
                               "leave it out: after a conflict, the statement runs again by itself");
            clause->on_error = qy_accept_words(p, "CONTINUE") ? QY_ON_ERROR_CONTINUE
                               : qy_accept_words(p, "BREAK")  ? QY_ON_ERROR_BREAK
                                                              : QY_ON_ERROR_FAIL;
            if (clause->on_error == QY_ON_ERROR_FAIL && !qy_accept_words(p, "FAIL"))
                return qy_unexpected(p, "CONTINUE, BREAK or FAIL");
        } else {
            return clause->batch ? SLUICE_OK : qy_literal(p, qy_integer(BATCH_ROWS), &clause->batch);
        }
    }
}

/* The statement stays one commit, so a batch matters only as the unit that an error undoes. */
sluice_status qy_parse_batches(qy_parser *p, qy_clause *clause)
{
    const uint32_t at = p->token->at;
    if (!qy_accept_words(p, "IN"))
        return SLUICE_OK;
    if (!qy_accept_words(p, "TRANSACTIONS")) {
        if (p->token->kind != QY_T_NAME)
            PF_TRY(qy_parse_expression(p, &(qy_expr *){NULL}));
        if (!qy_accept_words(p, "CONCURRENT TRANSACTIONS"))
            return qy_unexpected(p, "TRANSACTIONS or CONCURRENT TRANSACTIONS");
    }
    PF_TRY(parse_batch_options(p, clause));
    if (clause->on_error == QY_ON_ERROR_FAIL && clause->items.count)
        return QY_INVALID(p, at, "InvalidClauseComposition", "REPORT STATUS needs ON ERROR CONTINUE or BREAK");
    return clause->on_error != QY_ON_ERROR_FAIL && p->depth > 1 ? QY_REFUSE(p, at, "ON ERROR inside a subquery")
                                                                : SLUICE_OK;
}

sluice_status qy_parse_load_csv(qy_parser *p, qy_clause *clause)
{
    qy_expr *name;
    qy_value delimiter = qy_cstring(",");
    p->ast->loads = true;
    p->ast->load_at = clause->at;
    clause->has_header = qy_accept_words(p, "WITH HEADERS");
    PF_TRY(qy_expect_words(p, "FROM"));
    PF_TRY(qy_parse_expression(p, &name));
    PF_TRY(qy_parse_alias(p, clause, name));
    if (qy_accept_words(p, "FIELDTERMINATOR"))
        PF_TRY(p->token->kind == QY_T_STRING ? qy_parse_string(p, &delimiter) : qy_unexpected(p, "a string"));
    if (delimiter.length != 1 || strchr("\"\r\n", delimiter.text[0]))
        return QY_INVALID(p, p->token[-1].at, "InvalidArgumentValue",
                          "FIELDTERMINATOR needs one ASCII character, other than a double quote or a line end");
    clause->delimiter = delimiter.text[0];
    if (!qy_accept_words(p, "ESCAPE"))
        return SLUICE_OK;
    qy_value escape;
    PF_TRY(p->token->kind == QY_T_STRING ? qy_parse_string(p, &escape) : qy_unexpected(p, "a string"));
    if (escape.length != 1 || escape.text[0] != '\\' || clause->delimiter == '\\')
        return QY_INVALID(p, p->token[-1].at, "InvalidArgumentValue",
                          "ESCAPE needs a backslash, written '\\\\', which is not the FIELDTERMINATOR");
    clause->escape = escape.text[0];
    return SLUICE_OK;
}

/*
 * CREATE DATABASE name [IF NOT EXISTS] [WAIT [n [SEC[OND[S]]]] | NOWAIT]
 * DROP DATABASE name [IF EXISTS] [WAIT [n [SEC[OND[S]]]] | NOWAIT]
 *
 * Each becomes a call of the procedure that has the command's name (query/run/procedure_server.h). The command is always
 * complete when it is acknowledged, so WAIT only decides whether it returns that procedure's row.
 */
#include "query/syntax/parser.h"

static const struct {
    const char *words, *hint;
} refused_options[] = {
    {"OPTIONS", "a new database has the host's defaults; change them afterwards with `sluice tenant set`"},
    {"TOPOLOGY", "leave it out: a host's standbys follow all of its databases"},
    {"DEFAULT LANGUAGE", "leave it out: all databases have the same language"},
    {"DUMP DATA", "leave it out: the host keeps a dropped database for the time `keep_removed`"},
    {"DESTROY DATA", "leave it out, and then run `sluice tenant purge` to delete the files at once"},
    {"CASCADE", "leave it out: databases have no aliases"},
    {"RESTRICT", "leave it out: databases have no aliases"},
};

static sluice_status parse_name(qy_parser *p, qy_expr **ret)
{
    qy_name name;
    if (p->token->kind == '$')
        return qy_parse_atom(p, ret);
    PF_TRY(qy_parse_dotted_name(p, "the name of a database", &name));
    if (p->token->kind == '-')
        return QY_HINT(p, qy_unexpected(p, "the end of the name"), "put a name with a dash in `backticks`");
    return qy_literal(p, qy_string(name.text, name.length), ret);
}

static sluice_status refuse_options(qy_parser *p)
{
    for (size_t i = 0; i < sizeof refused_options / sizeof *refused_options; i++)
        if (qy_is_words(p, p->token, refused_options[i].words))
            return QY_HINT(p,
                           QY_FAIL_AT(p, p->token->at, QY_UNSUPPORTED, "AdministrationCommand", "%s is not supported",
                                      refused_options[i].words),
                           "%s", refused_options[i].hint);
    return SLUICE_OK;
}

static bool accept_wait(qy_parser *p)
{
    if (qy_accept_words(p, "NOWAIT") || !qy_accept_words(p, "WAIT"))
        return false;
    if (qy_accept(p, QY_T_INTEGER) && !qy_accept_words(p, "SEC") && !qy_accept_words(p, "SECOND"))
        qy_accept_words(p, "SECONDS");
    return true;
}

sluice_status qy_parse_database_command(qy_parser *p, const qy_procedure *procedure, const char *condition)
{
    qy_clause *call, *finish;
    qy_expr *name, *is_conditional;
    PF_TRY(qy_add_clause(p, &p->ast->query, QY_C_PROCEDURE, &call));
    call->procedure = procedure;
    call->at = p->first->at;
    PF_TRY(parse_name(p, &name));
    PF_TRY(qy_literal(p, qy_boolean(qy_accept_words(p, condition)), &is_conditional));
    PF_TRY(QY_PUSH(p, &call->arguments, name));
    PF_TRY(QY_PUSH(p, &call->arguments, is_conditional));
    PF_TRY(refuse_options(p));
    const bool waits = accept_wait(p);
    call->end = p->token[-1].end;
    if (p->token->kind != QY_T_END && p->token->kind != ';')
        return QY_HINT(p, qy_unexpected(p, "the end of the statement"), "write %s name [%s] [WAIT]", procedure->name,
                       condition);
    return waits ? qy_yield_all(p, call) : qy_add_clause(p, &p->ast->query, QY_C_RETURN, &finish);
}

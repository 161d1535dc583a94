/*
 * SHOW [filter] INDEXES | CONSTRAINTS | PROCEDURES | FUNCTIONS [EXECUTABLE [BY user]] [YIELD projection | WHERE condition]
 * SHOW DATABASE[S] [name] | DEFAULT DATABASE | HOME DATABASE | CURRENT USER [YIELD projection | WHERE condition]
 * SHOW SETTING[S] [name, ...] [YIELD projection | WHERE condition]
 *
 * It becomes CALL listing() YIELD every column, WITH projection, and a RETURN of those columns unless a clause follows.
 * Administration commands are recognized here too, and refused. Only CREATE USER, which set-up scripts run, becomes a call.
 * A caller that manages databases supplies procedures for them (query/run/procedure_server.h, parse_database.c).
 */
#include "query/run/procedure_server.h"
#include "query/run/show.h"
#include "query/syntax/parser.h"

#define RULE_COLUMNS "name type entityType labelsOrTypes properties"

/* Without YIELD or a filter, indexes and constraints have just the documented columns, which programs unpack. */
static const struct {
    const char *one, *many, *columns;
} nouns[] = {[QY_SHOW_INDEXES] = {"INDEX", "INDEXES", RULE_COLUMNS " options"},
             [QY_SHOW_CONSTRAINTS] = {"CONSTRAINT", "CONSTRAINTS", RULE_COLUMNS},
             [QY_SHOW_PROCEDURES] = {"PROCEDURE", "PROCEDURES", "name description mode worksOnSystem"},
             [QY_SHOW_FUNCTIONS] = {"FUNCTION", "FUNCTIONS", "name category description"}};

enum { EITHER, NODES, RELATIONSHIPS };
#define CLASSES(nodes, relationships) {" " nodes " " relationships " ", " " nodes " ", " " relationships " "}

static const struct filter {
    qy_shown shown;
    const char *words, *classes[3]; /* NULL: no row is of that kind */
} filters[] = {
    {QY_SHOW_INDEXES, "RANGE", {" RANGE "}},
    {QY_SHOW_INDEXES, "TEXT", {" TEXT "}},
    {QY_SHOW_INDEXES, "FULLTEXT", {" FULLTEXT "}},
    {QY_SHOW_INDEXES, "VECTOR", {" VECTOR "}},
    {QY_SHOW_INDEXES, "POINT", {" POINT "}},
    {QY_SHOW_INDEXES, "LOOKUP", {NULL}},
    {QY_SHOW_CONSTRAINTS, "UNIQUE", CLASSES("UNIQUENESS", "RELATIONSHIP_UNIQUENESS")},
    {QY_SHOW_CONSTRAINTS, "UNIQUENESS", CLASSES("UNIQUENESS", "RELATIONSHIP_UNIQUENESS")},
    {QY_SHOW_CONSTRAINTS, "KEY", CLASSES("NODE_KEY", "RELATIONSHIP_KEY")},
    {QY_SHOW_CONSTRAINTS, "EXIST", {NULL}},
    {QY_SHOW_CONSTRAINTS, "EXISTENCE", {NULL}},
    {QY_SHOW_CONSTRAINTS, "TYPE", {NULL}},
    {QY_SHOW_FUNCTIONS, "BUILT IN", {" BUILT_IN "}},
    {QY_SHOW_FUNCTIONS, "USER DEFINED", {" USER_DEFINED "}},
};

/* Names the command by the text from `at` up to the next token. */
static sluice_status refuse(qy_parser *p, uint32_t at)
{
    return QY_FAIL_AT(p, at, QY_UNSUPPORTED, "AdministrationCommand", "%.*s is not supported",
                      (int)(p->token[-1].end - at), p->ast->text + at);
}

static sluice_status add_constant(qy_parser *p, qy_clause *call, qy_value value)
{
    qy_expr *argument;
    PF_TRY(qy_literal(p, value, &argument));
    return QY_PUSH(p, &call->arguments, argument);
}

/* The arguments of qy_create_user, from the name at `user`. A parameter is passed by its name, since it may be missing.
 * IF NOT EXISTS promises no change to an existing user, so then the name does not matter. */
static sluice_status add_user(qy_parser *p, const qy_token *user, qy_clause *call)
{
    const qy_token *end = p->token;
    qy_value names[2] = {qy_null(), qy_null()};
    qy_name name;
    p->token = user;
    const bool is_parameter = qy_accept(p, '$');
    if (!qy_is_words(p, p->token + 1, "IF NOT EXISTS")) {
        if (p->token->kind == QY_T_STRING) {
            PF_TRY(qy_parse_string(p, names));
        } else {
            PF_TRY(qy_parse_name(p, "the name of a user", &name));
            names[is_parameter] = qy_string(name.text, name.length);
        }
    }
    p->token = end;
    PF_TRY(add_constant(p, call, names[0]));
    return add_constant(p, call, names[1]);
}

/* Its errors name no token, since any may be a misplaced password. */
static sluice_status parse_create_user(qy_parser *p)
{
    static const char *const flags[] = {"IF NOT EXISTS",
                                        "CHANGE REQUIRED",
                                        "CHANGE NOT REQUIRED",
                                        "SET PASSWORD CHANGE REQUIRED",
                                        "SET PASSWORD CHANGE NOT REQUIRED",
                                        "SET STATUS ACTIVE",
                                        "SET STATUS SUSPENDED"};
    const qy_token *user = p->token;
    qy_clause *call;
    bool valid, password = false, has_password = false;
    do {
        const bool parameter = qy_accept(p, '$');
        valid = p->token->kind == QY_T_STRING ? !parameter : qy_is_name(p->token) && (parameter || !password);
        p->token += valid;
        has_password |= password;
        for (size_t i = 0; i < sizeof flags / sizeof *flags;)
            i = qy_accept_words(p, flags[i]) ? 0 : i + 1;
        password = qy_accept_words(p, "SET PASSWORD") || qy_accept_words(p, "SET PLAINTEXT PASSWORD") ||
                   qy_accept_words(p, "SET ENCRYPTED PASSWORD");
    } while (valid && (password || qy_accept_words(p, "SET HOME DATABASE")));
    if (!valid || !has_password || p->token[p->token->kind == ';'].kind != QY_T_END)
        return QY_INVALID(p, p->first->at, "UnexpectedSyntax",
                          "expected CREATE USER name SET PASSWORD 'text', as a statement of its own");
    PF_TRY(qy_add_clause(p, &p->ast->query, QY_C_PROCEDURE, &call));
    call->procedure = &qy_create_user;
    call->at = p->first->at;
    call->end = user[-1].end; /* a plan quotes only the keywords */
    p->ast->describes_client = true;
    return add_user(p, user, call);
}

/* Of the caller; or NULL. */
static const qy_procedure *find_supplied(const qy_parser *p, const char *name)
{
    for (size_t i = 0; i < p->procedure_count; i++)
        if (strcmp(p->procedures[i].name, name) == 0)
            return &p->procedures[i];
    return NULL;
}

sluice_status qy_parse_command(qy_parser *p)
{
    static const char *const verbs[] = {"CREATE OR REPLACE", "CREATE", "ALTER", "DROP", "RENAME", "START", "STOP"};
    static const char *const objects[] = {"USER", "CURRENT USER", "ROLE", "DATABASE", "COMPOSITE DATABASE", "ALIAS"};
    const qy_procedure *create = find_supplied(p, QY_CREATE_DATABASE), *drop = find_supplied(p, QY_DROP_DATABASE);
    const qy_token *first = p->token;
    if (create && qy_accept_words(p, QY_CREATE_DATABASE))
        return qy_parse_database_command(p, create, "IF NOT EXISTS");
    if (drop && qy_accept_words(p, QY_DROP_DATABASE))
        return qy_parse_database_command(p, drop, "IF EXISTS");
    if ((qy_accept_words(p, "CREATE USER") || qy_accept_words(p, "CREATE OR REPLACE USER")) && p->token->kind != '=')
        return parse_create_user(p);
    p->token = first;
    bool found = qy_accept_words(p, "GRANT") || qy_accept_words(p, "DENY") || qy_accept_words(p, "REVOKE") ||
                 qy_accept_words(p, "TERMINATE");
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs && p->token == first; i++)
        qy_accept_words(p, verbs[i]);
    for (size_t i = 0; i < sizeof objects / sizeof *objects && p->token != first && !found; i++)
        found = qy_accept_words(p, objects[i]);
    found = found && p->token->kind != '='; /* CREATE user = (a) names a path */
    if (found && create)
        return QY_HINT(p, refuse(p, first->at),
                       "an operator can run CREATE DATABASE, DROP DATABASE, SHOW DATABASES and CALL " QY_GRANT_TOKEN);
    if (found)
        return QY_HINT(p, refuse(p, first->at),
                       "a host has tokens instead of users and roles, and graphs and branches instead of databases");
    p->token = first;
    return qy_parse_query(p, &p->ast->query);
}

static sluice_status parse_databases(qy_parser *p, qy_clause *call, bool only_default)
{
    qy_name name;
    qy_expr *parameter;
    const qy_procedure *supplied = find_supplied(p, qy_show_databases.name);
    call->procedure = supplied ? supplied : &qy_show_databases;
    if (!only_default && p->token->kind == '$') {
        PF_TRY(qy_parse_atom(p, &parameter));
        PF_TRY(QY_PUSH(p, &call->arguments, parameter));
    } else if (!only_default && qy_is_name(p->token) && !qy_is_words(p, p->token, "YIELD") &&
               !qy_is_words(p, p->token, "WHERE")) {
        PF_TRY(qy_parse_dotted_name(p, "the name of a database", &name));
        PF_TRY(add_constant(p, call, qy_string(name.text, name.length)));
    } else {
        PF_TRY(add_constant(p, call, qy_null()));
    }
    return add_constant(p, call, qy_boolean(only_default));
}

/* The names are dropped, since there is no setting for them to select. */
static sluice_status parse_settings(qy_parser *p, qy_clause *call, const char **ret_columns)
{
    call->procedure = &qy_show_settings;
    *ret_columns = "name value isDynamic defaultValue description";
    if (p->token->kind != QY_T_STRING && p->token->kind != '$' && p->token->kind != '[')
        return SLUICE_OK;
    do
        PF_TRY(qy_parse_expression(p, &(qy_expr *){NULL}));
    while (qy_accept(p, ','));
    return SLUICE_OK;
}

/* *ret_columns: those of the result without YIELD, or NULL for all. */
static sluice_status parse_listing(qy_parser *p, qy_clause *call, const char **ret_columns)
{
    const qy_token *first = p->token;
    const bool only_default = qy_accept_words(p, "DEFAULT DATABASE") || qy_accept_words(p, "HOME DATABASE");
    if (only_default || qy_accept_words(p, "DATABASES") || qy_accept_words(p, "DATABASE"))
        return parse_databases(p, call, only_default);
    if (qy_accept_words(p, "CURRENT USER")) {
        call->procedure = &qy_show_current_user;
        return SLUICE_OK;
    }
    if (qy_accept_words(p, "SETTINGS") || qy_accept_words(p, "SETTING"))
        return parse_settings(p, call, ret_columns);
    const int entity = qy_accept_words(p, "NODE")                                        ? NODES
                       : qy_accept_words(p, "REL") || qy_accept_words(p, "RELATIONSHIP") ? RELATIONSHIPS
                                                                                         : EITHER;
    const bool qualified = qy_accept_words(p, "PROPERTY") || entity != EITHER;
    const struct filter *filter = NULL;
    for (size_t i = 0; i < sizeof filters / sizeof *filters && !filter; i++)
        if ((!qualified || filters[i].shown == QY_SHOW_CONSTRAINTS) && qy_accept_words(p, filters[i].words))
            filter = &filters[i];
    if (!filter)
        qy_accept_words(p, "ALL");
    for (qy_shown shown = 0; shown < sizeof nouns / sizeof *nouns; shown++) {
        if ((filter ? filter->shown != shown : qualified) ||
            !(qy_accept_words(p, nouns[shown].one) || qy_accept_words(p, nouns[shown].many)))
            continue;
        const char *classes = !filter ? NULL : filter->classes[entity] ? filter->classes[entity] : "";
        *ret_columns = shown >= QY_SHOW_PROCEDURES || p->token == first + 1 ? nouns[shown].columns : NULL;
        if (shown >= QY_SHOW_PROCEDURES && qy_accept_words(p, "EXECUTABLE") && qy_accept_words(p, "BY") &&
            !qy_accept_words(p, "CURRENT USER"))
            PF_TRY(qy_parse_name(p, "the name of a user", &(qy_name){0}));
        return qy_show_procedure(shown, classes, p->arena, &call->procedure, p->err);
    }
    p->token += qy_is_name(p->token);
    return QY_HINT(p, refuse(p, call->at),
                   "SHOW lists INDEXES, CONSTRAINTS, PROCEDURES, FUNCTIONS, DATABASES and CURRENT USER; see also CALL "
                   "db.labels()");
}

static sluice_status add_column(qy_parser *p, qy_clause *clause, uint32_t symbol)
{
    qy_item column = {.at = clause->at, .symbol = symbol, .named = true};
    PF_TRY(qy_variable_expr(p, symbol, &column.expr));
    return QY_PUSH(p, &clause->items, column);
}

static sluice_status parse_columns(qy_parser *p, const qy_clause *call, const char *names, qy_clause *with)
{
    if (qy_accept_words(p, "YIELD")) {
        PF_TRY(qy_parse_projection(p, with));
        if (!with->star)
            return SLUICE_OK;
        with->star = false; /* it would sort the columns by name */
        names = NULL;
    } else if (qy_accept_words(p, "WHERE")) {
        PF_TRY(qy_parse_expression(p, &with->where));
    }
    for (size_t i = 0; !names && i < call->items.count; i++)
        PF_TRY(add_column(p, with, call->items.items[i].symbol));
    for (size_t length; names && (length = strcspn(names, " ")); names += length + (names[length] == ' ')) {
        uint32_t symbol;
        PF_TRY(qy_intern(p, names, length, &symbol));
        PF_TRY(add_column(p, with, symbol));
    }
    return SLUICE_OK;
}

sluice_status qy_yield_all(qy_parser *p, qy_clause *call)
{
    for (uint32_t i = 0; i < call->procedure->output_count; i++) {
        const char *name = call->procedure->outputs[i].name;
        qy_item field = {.at = call->at, .field = i};
        PF_TRY(qy_intern(p, name, strlen(name), &field.symbol));
        PF_TRY(QY_PUSH(p, &call->items, field));
    }
    return SLUICE_OK;
}

sluice_status qy_parse_show(qy_parser *p, qy_clause *last)
{
    qy_branch *branch = p->ast->query->branches.items;
    qy_clause *call, *with;
    const char *columns = NULL;
    branch->clauses.count--; /* `last` moves to the end */
    PF_TRY(qy_add_clause(p, &p->ast->query, QY_C_PROCEDURE, &call));
    call->at = last->at;
    PF_TRY(parse_listing(p, call, &columns));
    call->end = p->token[-1].end;
    p->ast->describes_client = qy_reads_client(call->procedure);
    PF_TRY(qy_yield_all(p, call));
    PF_TRY(qy_add_clause(p, &p->ast->query, QY_C_WITH, &with));
    PF_TRY(parse_columns(p, call, columns, with));
    last->kind = p->token->kind == QY_T_END || p->token->kind == ';' ? QY_C_RETURN : QY_C_WITH;
    QY_EACH (column, with->items)
        PF_TRY(add_column(p, last, column->symbol));
    return QY_PUSH(p, &branch->clauses, last);
}

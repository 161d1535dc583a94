/*
 * The database `system`, and what a statement is told of its client (session.h).
 *
 * There is no graph behind `system`. Its statements are jobs of the client's default graph, with the same token and limits.
 * An operator has no such graph (operator.h).
 * The description holds only names that the client has given or that its token has selected.
 */
#include "host/bolt/session.h"
#include "query/graph/id_form.h"
#include "query/inspect.h"
#include <strings.h>

void bolt_resolve_default(bolt_session *session)
{
    bolt_database *database = &session->transaction.database;
    const bool is_home = strcmp(database->graph, session->home.graph) == 0;
    if (session->is_operator || is_home || strcasecmp(database->graph, BOLT_ANY_GRAPH) != 0)
        return;
    if (session->port->check_token(session) != SLUICE_OK) /* it replaces the name */
        pf_error_clear(&session->error);                  /* the job checks the token again */
    if (!database->branch[0] && strcmp(database->graph, session->home.graph) == 0)
        *database = session->home;
}

void bolt_resolve_system(bolt_session *session)
{
    bolt_transaction *transaction = &session->transaction;
    if (strcasecmp(transaction->database.graph, BOLT_SYSTEM) != 0 || transaction->database.branch[0] ||
        strcmp(session->home.graph, transaction->database.graph) == 0 ||
        session->port->check_token(session) == SLUICE_OK)
        return;
    pf_error_clear(&session->error); /* the job checks the token for the default graph */
    transaction->on_system = true;
    transaction->database = session->home;
}

sluice_status bolt_refuse_graph(bolt_session *session)
{
    const sluice_status status = bolt_refuse(session, SLUICE_USAGE, "Neo.ClientError.Statement.SemanticError",
                                             "the database system has no graph to read or write");
    pf_hint(&session->error, "%s; system only answers statements such as SHOW DATABASES",
            session->is_operator ? "log on with a token of the database" : "use the default database");
    return status;
}

sluice_status bolt_check_system(bolt_session *session, const char *text)
{
    bool uses_graph = false;
    PF_TRY(session->transaction.on_system ? qy_uses_graph(text, &uses_graph, &session->error) : SLUICE_OK);
    return uses_graph ? bolt_refuse_graph(session) : SLUICE_OK;
}

const char *bolt_address(const bolt_session *session)
{
    return session->config->advertise[0] ? session->config->advertise : session->config->listen;
}

static sluice_status database_name(qy_context *cx, const bolt_database *database, qy_value *ret)
{
    char name[sizeof *database];
    bolt_format_database(database, name);
    return qy_string_copy(cx, name, strlen(name), ret);
}

static sluice_status make_description(bolt_session *session, qy_value *ret)
{
    const host_api_config *config = session->config;
    qy_value home, database = qy_cstring(BOLT_SYSTEM), map;
    PF_TRY(database_name(&session->cx, &session->home, &home));
    if (!session->transaction.on_system)
        PF_TRY(database_name(&session->cx, &session->transaction.database, &database));
    qy_entry entries[] = {
        {qy_cstring("product"), qy_cstring(config->as_neo4j ? "Neo4j Kernel" : "Sluice")},
        {qy_cstring("user"), qy_cstring(session->user)},
        {qy_cstring("role"), qy_cstring(host_role_names[session->token_role])},
        {qy_cstring("database"), database},
        {qy_cstring("home"), home},
        {qy_cstring("address"), qy_cstring(bolt_address(session))},
        {qy_cstring("writer"), qy_boolean(session->role == HOST_PRIMARY)},
    };
    PF_TRY(qy_map(&session->cx, entries, sizeof entries / sizeof *entries, &map));
    return qy_copy(NULL, &session->arena, map, ret, &session->error);
}

static sluice_status set_parameter(bolt_session *session, const char *name, qy_value value, qy_value *parameters)
{
    const size_t count = parameters->length;
    qy_entry *entries;
    PF_TRY(PF_ARENA_NEW(&session->arena, entries, count + 1, &session->error));
    for (size_t i = 0; i < count; i++)
        entries[i] = parameters->entries[i];
    entries[count] = (qy_entry){qy_cstring(name), value};
    return qy_map(&session->cx, entries, count + 1, parameters);
}

sluice_status bolt_describe_client(bolt_session *session, const char *text, qy_value *parameters)
{
    bool is_read = false;
    qy_value description;
    if (session->config->neo4j_ids)
        PF_TRY(set_parameter(session, QY_NEO4J_IDS_PARAMETER, qy_boolean(true), parameters));
    PF_TRY(qy_describes_client(text, &is_read, &session->error));
    if (!is_read && !session->is_operator) /* that check cannot parse all of an operator's statements */
        return SLUICE_OK;
    PF_TRY(make_description(session, &description));
    return set_parameter(session, QY_CLIENT_PARAMETER, description, parameters);
}

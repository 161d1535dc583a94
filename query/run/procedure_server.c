/* See procedure_server.h. */
#include "query/run/procedure_server.h"
#include "query/graph/graph_impl.h"
#include "query/inspect.h"
#include "query/run/procedures.h"

#define DEFAULT_DATABASE "neo4j"

static qy_value entry_of(qy_value map, qy_value key)
{
    const qy_value *found = map.kind == QY_MAP && key.kind == QY_STRING ? qy_map_find(map, key) : NULL;
    return found ? *found : qy_null();
}

static qy_value client_of(const qy_graph *graph)
{
    return entry_of(graph->caller.parameters, qy_cstring(QY_CLIENT_PARAMETER));
}

/* Runs the body with $client, the graph's $id, its $created time in milliseconds, and the list of $arguments. */
static sluice_status describe(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                              qy_value *rows, sluice_error *err)
{
    qy_context *cx = qy_caller_context(graph);
    const pf_id *id = graph->snapshot ? st_graph_id(graph->snapshot->graph) : &(const pf_id){0};
    char id_text[PF_ID_TEXT];
    qy_value list, parameters;
    (void)arena, (void)err;
    pf_id_text(id, id_text);
    PF_TRY(qy_list(cx, arguments, self->input_count, &list));
    qy_entry entries[] = {{qy_cstring("client"), client_of(graph)},
                          {qy_cstring("id"), graph->snapshot ? qy_cstring(id_text) : qy_null()},
                          {qy_cstring("created"), pf_id_has_time(id) ? qy_integer(pf_id_time_ms(id)) : qy_null()},
                          {qy_cstring("arguments"), list}};
    PF_TRY(qy_map(cx, entries, sizeof entries / sizeof *entries, &parameters));
    return qy_run_nested(cx, qy_cstring(self->body), parameters, rows);
}

static sluice_status list_nothing(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                  qy_value *rows, sluice_error *err)
{
    (void)self, (void)graph, (void)arguments;
    return qy_list(&(qy_context){.arena = arena, .err = err}, NULL, 0, rows);
}

/* clang-format off */
#define DATABASE(which) "coalesce($client." which ", '" DEFAULT_DATABASE "')"
#define USER            "RETURN $client.user, [r IN [$client.role] WHERE r IS NOT NULL], "

const qy_procedure qy_server_procedures[] = {
    {"db.ping", QY_OUTPUTS({"success", "BOOLEAN"}), .call = qy_call_body,
     .description = "Returns true, so that a client can test its connection.", .example = "CALL db.ping()",
     .body = "RETURN true"},
    {"db.info", QY_OUTPUTS({"id", "STRING"}, {"name", "STRING"}, {"creationDate", "STRING"}), .call = describe,
     .description = "Returns the graph's id and time of creation, and the name of the database.",
     .example = "CALL db.info() YIELD name",
     .body = "RETURN $id, " DATABASE("database") ", "
             "CASE WHEN $created IS NOT NULL THEN toString(datetime({epochMillis: $created})) END"},
    {"dbms.components", QY_OUTPUTS({"name", "STRING"}, {"versions", "LIST"}, {"edition", "STRING"}), .call = describe,
     .description = "Returns the name that the server gives itself, and the version of Neo4j's dialect that Bolt "
                    "clients should use.",
     .example = "CALL dbms.components()",
     .body = "RETURN coalesce($client.product, 'Sluice'), ['" QY_NEO4J_VERSION "'], 'community'"},
    {"dbms.listCapabilities", QY_OUTPUTS({"name", "STRING"}, {"description", "STRING"}, {"value", "ANY"}),
     .call = list_nothing, .description = "Returns no rows, since Sluice has none of Neo4j's optional capabilities.",
     .example = "CALL dbms.listCapabilities()"},
    {"dbms.showCurrentUser", QY_OUTPUTS({"username", "STRING"}, {"roles", "LIST"}, {"flags", "LIST"}), .call = describe,
     .description = "Returns the user and the token's role, over Bolt.", .example = "CALL dbms.showCurrentUser()",
     .body = USER "[]"},
    {0},
};

const qy_procedure qy_show_current_user = {
    "SHOW CURRENT USER", QY_OUTPUTS({"user", "ANY"}, {"roles", "ANY"}, {"passwordChangeRequired", "ANY"},
    {"suspended", "ANY"}, {"home", "ANY"}), .call = describe, .body = USER "false AS expired, false, " DATABASE("home")};

/* None of Neo4j's settings exists here, and those of a host are not for its tenants to read. */
const qy_procedure qy_show_settings = {
    "SHOW SETTINGS", QY_OUTPUTS({"name", "ANY"}, {"value", "ANY"}, {"isDynamic", "ANY"}, {"defaultValue", "ANY"},
    {"description", "ANY"}, {"startupValue", "ANY"}, {"isExplicitlySet", "ANY"}, {"validValues", "ANY"},
    {"isDeprecated", "ANY"}), .call = list_nothing};

/* The default database has a row under each of its names, since programs look for either before they create it. */
const qy_procedure qy_show_databases = {
    "SHOW DATABASES", QY_INPUTS({"name", "STRING"}, {"onlyDefault", "BOOLEAN"}),
    QY_OUTPUTS({"name", "ANY"}, {"type", "ANY"}, {"aliases", "ANY"}, {"access", "ANY"}, {"address", "ANY"},
    {"role", "ANY"}, {"writer", "ANY"}, {"requestedStatus", "ANY"}, {"currentStatus", "ANY"}, {"statusMessage", "ANY"},
    {"default", "ANY"}, {"home", "ANY"}, {"constituents", "ANY"}), .call = describe,
    .body = "WITH " DATABASE("home") " AS home, coalesce($client.writer, true) AS writer "
            "UNWIND apoc.coll.toSet([home, " DATABASE("database") ", '" DEFAULT_DATABASE "', 'system']) AS name "
            "WITH *, name = 'system' AND name <> home AS is_system "
            "WHERE (name = coalesce($arguments[0], name) OR name IN ['" DEFAULT_DATABASE "', 'system'] AND "
            "name = toLower($arguments[0]) AND $arguments[0] <> home) AND (name = home OR NOT $arguments[1]) "
            "RETURN name, CASE WHEN is_system THEN 'system' ELSE 'standard' END, [] AS aliases, "
            "CASE WHEN writer AND NOT is_system THEN 'read-write' ELSE 'read-only' END, $client.address, "
            "CASE WHEN writer THEN 'primary' ELSE 'secondary' END, writer, 'online' AS requested, 'online', '', "
            "name = home AS is_default, name = home, [] ORDER BY name"};
/* clang-format on */

static qy_value without_branch(qy_value name)
{
    const char *slash = memchr(name.text, '/', name.length);
    return slash ? qy_string(name.text, (size_t)(slash - name.text)) : name;
}

/* The client's token logs on under its graph's name and under the default name, each with any branch. */
static bool is_own_user(qy_value client, qy_value name)
{
    const qy_value home = entry_of(client, qy_cstring("home"));
    if (name.kind != QY_STRING || home.kind != QY_STRING)
        return false;
    return qy_compare_text(without_branch(name), without_branch(home)) == 0 ||
           qy_compare_text(without_branch(name), qy_cstring(DEFAULT_DATABASE)) == 0;
}

static sluice_status create_user(const qy_procedure *self, qy_graph *graph, const qy_value *arguments, pf_arena *arena,
                                 qy_value *rows, sluice_error *err)
{
    const qy_value name =
        arguments[0].kind == QY_STRING ? arguments[0] : entry_of(graph->caller.parameters, arguments[1]);
    (void)self;
    if (is_own_user(client_of(graph), name)) {
        const sluice_status status = qy_fail(err, QY_UNSUPPORTED, "AdministrationCommand",
                                             "CREATE USER cannot change the password of your own user");
        pf_hint(err, "the password is a token, which only the host's operator can replace; for `sluice serve GRAPH`, "
                     "set SLUICE_TOKEN and start it again");
        return status;
    }
    *graph->caller.warning =
        "CREATE USER has no effect: no account or password was created. Sluice authenticates by token";
    return qy_list(&(qy_context){.arena = arena, .err = err}, NULL, 0, rows);
}

const qy_procedure qy_create_user = {"CREATE USER", QY_INPUTS({"name", "STRING"}, {"parameter", "STRING"}),
                                     .call = create_user};

bool qy_reads_client(const qy_procedure *procedure)
{
    return procedure->call == describe || procedure == &qy_create_user;
}

bool qy_works_on_system(const qy_procedure *procedure)
{
    static const char *const others[] = {"db.ping",          "dbms.functions",  "dbms.procedures",
                                         "SHOW FUNCTIONS",   "SHOW PROCEDURES", "SHOW DATABASES",
                                         QY_CREATE_DATABASE, QY_DROP_DATABASE,  QY_GRANT_TOKEN};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcmp(procedure->name, others[i]) == 0)
            return true;
    return procedure->call == list_nothing || qy_reads_client(procedure);
}

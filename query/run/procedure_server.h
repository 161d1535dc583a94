/*
 * The procedures and commands that describe the server, the client and its databases.
 *
 * They know only the graph's id and QY_CLIENT_PARAMETER (query/inspect.h), so they cannot reveal another tenant. Without that
 * parameter there is no user, and the graph has the name of the default database.
 */
#ifndef QUERY_RUN_PROCEDURE_SERVER_H
#define QUERY_RUN_PROCEDURE_SERVER_H

#include "query/query.h"

#define QY_NEO4J_VERSION "5.26.0" /* of the dialect; clients choose their syntax by it */

extern const qy_procedure qy_server_procedures[]; /* ends with a row without a name */
/* Its inputs are a name, or null for all, and whether to list only the default database. */
extern const qy_procedure qy_show_databases;
extern const qy_procedure qy_show_current_user;
extern const qy_procedure qy_show_settings; /* it has no rows */
/* Creates nothing, and warns of that. Its inputs are the user's name, or else that of the parameter which holds it. Both
 * are null with IF NOT EXISTS. */
extern const qy_procedure qy_create_user;

/* The names of procedures that only a caller can supply (qy_cache_create). With the first two, the parser accepts those
 * commands; their inputs are the name, and whether the command has IF. A caller can also replace qy_show_databases. */
#define QY_CREATE_DATABASE "CREATE DATABASE"
#define QY_DROP_DATABASE   "DROP DATABASE"
#define QY_GRANT_TOKEN     "sluice.grant"

bool qy_reads_client(const qy_procedure *procedure);
bool qy_works_on_system(const qy_procedure *procedure); /* it reads nothing in the graph */

#endif

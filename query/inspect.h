/*
 * What a front end must know of a statement before it sends it to a graph.
 *
 * These functions fail only for lack of memory. An invalid statement gives NULL or false, since running it reports the error.
 */
#ifndef QUERY_INSPECT_H
#define QUERY_INSPECT_H

#include "platform/buffer.h"
#include "query/query.h"

/* The parameter in which the Bolt gateway describes its client: a map with the strings `product`, `user`, `role`, `database`,
 * `home` and `address`, and the boolean `writer`. Being a parameter, it is the same whenever the statement runs again.
 * Any caller can set it, so it only decides what that caller is told, and grants nothing. */
#define QY_CLIENT_PARAMETER "sluice.client"

/* The statement that follows EXPLAIN. Programs ask for it to learn what it would return, and whether it is safe to run. */
typedef struct qy_explained {
    const char *kind;  /* "r" (reads), "w" (writes), "rw" (writes and returns rows) or "s" (changes the schema) */
    pf_buffer columns; /* their names, as a JSON array */
    pf_buffer missing; /* the names of its parameters that have no value, between commas */
} qy_explained;
/* Leaves `ret` zeroed for other statements. `parameters` is a map. The caller frees `ret`, also after a failure. */
sluice_status qy_inspect_explained(const char *text, qy_value parameters, qy_explained *ret, sluice_error *err);
void qy_explained_free(qy_explained *explained);
/* Does its result depend on QY_CLIENT_PARAMETER? */
sluice_status qy_describes_client(const char *text, bool *ret, sluice_error *err);
/* Does it read or write a graph? Then the database `system` refuses it. */
sluice_status qy_uses_graph(const char *text, bool *ret, sluice_error *err);
/* The same once it is compiled. If not, it can run on the graph that qy_graph_open makes without a snapshot. */
bool qy_statement_uses_graph(const qy_statement *statement);

#endif

/*
 * What a front end must know of a statement before it sends it to a graph.
 *
 * These functions fail only for lack of memory. An invalid statement gives NULL or false, since running it reports the error.
 */
#ifndef QUERY_INSPECT_H
#define QUERY_INSPECT_H

#include "query/query.h"

/* The parameter in which the Bolt gateway describes its client: a map with the strings `product`, `user`, `role`, `database`,
 * `home` and `address`, and the boolean `writer`. Being a parameter, it is the same whenever the statement runs again.
 * Any caller can set it, so it only decides what that caller is told, and grants nothing. */
#define QY_CLIENT_PARAMETER "sluice.client"

/* Under EXPLAIN, by which programs decide whether a statement is safe to run: "r" (reads), "w" (writes), "rw" (writes and
 * returns rows) or "s" (changes the schema). NULL for other statements. */
sluice_status qy_explained_kind(const char *text, const char **ret, sluice_error *err);
/* Does its result depend on QY_CLIENT_PARAMETER? */
sluice_status qy_describes_client(const char *text, bool *ret, sluice_error *err);
/* Does it read or write a graph? Then the database `system` refuses it. */
sluice_status qy_uses_graph(const char *text, bool *ret, sluice_error *err);

#endif

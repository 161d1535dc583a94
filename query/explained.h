/*
 * The kind of a statement under EXPLAIN, by which programs decide whether it is safe to run.
 */
#ifndef QUERY_EXPLAINED_H
#define QUERY_EXPLAINED_H

#include "query/query.h"

/* Sets *ret to "r" (reads), "w" (writes), "rw" (writes and returns rows) or "s" (changes the schema), or to NULL for
 * other text. Fails only for lack of memory. */
sluice_status qy_explained_kind(const char *text, const char **ret, sluice_error *err);

#endif

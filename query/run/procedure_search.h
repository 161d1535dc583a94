/*
 * The procedures that search text and vectors (docs/guides/search.md).
 */
#ifndef QUERY_RUN_PROCEDURE_SEARCH_H
#define QUERY_RUN_PROCEDURE_SEARCH_H

#include "query/query.h"

/* Each in turn; NULL after the last. */
const qy_procedure *qy_search_procedure_at(size_t index);

#endif

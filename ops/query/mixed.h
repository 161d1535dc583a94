/*
 * A property with values of several kinds is a json column, which DuckDB orders as text and fails to compare with a number.
 * A query that names such a column without a cast gets advice. Only its tokens are read, so an alias may get it too.
 */
#ifndef OPS_QUERY_MIXED_H
#define OPS_QUERY_MIXED_H

#include "ops/query/session.h"

#define SQL_ADVICE_BYTES 1024
/* False if the query has no such column. Call it on the call's thread, without the session's lock. */
bool sql_mixed_advice(sql_session *session, const char *text, char ret_advice[SQL_ADVICE_BYTES]);

#endif

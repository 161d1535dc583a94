/*
 * The operation search as a table function.
 */
#ifndef OPS_QUERY_SEARCH_FUNCTION_H
#define OPS_QUERY_SEARCH_FUNCTION_H

#include "ops/query/session.h"

sluice_status sql_add_search(sql_session *session, sluice_error *err);

#endif

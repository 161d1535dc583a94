/*
 * The operation search as a table function.
 */
#ifndef OPS_SQL_SEARCH_FUNCTION_H
#define OPS_SQL_SEARCH_FUNCTION_H

#include "ops/sql/session.h"

sluice_status sql_add_search(sql_session *session, sluice_error *err);

#endif

/*
 * Finds the conditions of a query that let its scans look rows up. DuckDB's stable C interface does not give a table
 * function its conditions, so they are read from the text.
 *
 * Invariant: the filter of a type passes every row that can affect the result, through any of the type's references.
 * DuckDB still tests all conditions, so whatever is not understood is left out, and costs only time. A reference that the
 * text does not show is detected when DuckDB binds the type more often than `references` (tables.c).
 */
#ifndef OPS_SQL_PUSHDOWN_H
#define OPS_SQL_PUSHDOWN_H

#include "ops/sql/session.h"

/* Sets `where`, `references` and `counted` in session->tables. */
sluice_status sql_push_down(sql_session *session, const char *text, const op_value *parameters, sluice_error *err);

#endif

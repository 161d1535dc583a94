/*
 * Parameters of a query. They reach DuckDB as values, never as SQL text.
 */
#ifndef OPS_QUERY_PARAMETERS_H
#define OPS_QUERY_PARAMETERS_H

#include "platform/fail.h"

/* Binds NAME=VALUE, whose type follows from the value's JSON, or NAME:TYPE=VALUE, with a property type and a value in
 * its text form. USAGE if the statement has no such parameter or the value is invalid. */
sluice_status sql_bind(void *statement, const char *parameter, sluice_error *err);

#endif

/*
 * The rows of the SHOW commands. Each extends the rows of a listing procedure with the further columns that Neo4j has.
 */
#ifndef QUERY_RUN_SHOW_H
#define QUERY_RUN_SHOW_H

#include "query/query.h"

typedef enum qy_shown { QY_SHOW_INDEXES, QY_SHOW_CONSTRAINTS, QY_SHOW_PROCEDURES, QY_SHOW_FUNCTIONS } qy_shown;

/* A procedure without inputs, allocated in `arena`. `classes` is static, and selects rows by their `type`, or functions as
 * BUILT_IN or USER_DEFINED; each name stands between spaces. NULL selects all. */
sluice_status qy_show_procedure(qy_shown shown, const char *classes, pf_arena *arena, const qy_procedure **ret,
                                sluice_error *err);

#endif

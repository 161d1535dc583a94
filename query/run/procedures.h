/*
 * The built-in procedures.
 */
#ifndef QUERY_RUN_PROCEDURES_H
#define QUERY_RUN_PROCEDURES_H

#include "query/query.h"

/* What a built-in procedure knows of the statement that calls it. */
typedef struct qy_caller {
    qy_value parameters;  /* a map, or null */
    pf_arena *arena;      /* lives as long as the run */
    const char **warning; /* NULL until a procedure sets it, to a text in that arena */
} qy_caller;
void qy_graph_set_caller(qy_graph *graph, qy_caller caller); /* before each call */

/* Each in turn; NULL after the last. */
const qy_procedure *qy_procedure_at(size_t index);
/* The kinds that an input accepts besides null. An integer is converted for a FLOAT. */
qy_kinds qy_field_kinds(const qy_procedure_field *field);

#endif

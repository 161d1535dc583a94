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
    qy_context *cx;       /* with the arena and the error of the call */
    /* These may spill. The first is released after the call; the second lasts as long as a cursor that has `fill`. */
    pf_arena *work, *kept;
} qy_caller;
void qy_graph_set_caller(qy_graph *graph, qy_caller caller); /* before each call */
qy_context *qy_caller_context(const qy_graph *graph);

typedef sluice_status qy_procedure_call(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                        pf_arena *arena, qy_value *rows, sluice_error *err);
/* Runs the procedure's `body`, a statement that has the inputs as parameters and returns the outputs in their order. */
qy_procedure_call qy_call_body;

/* Members of a table's row. */
#define QY_FIELDS(...) ((const qy_procedure_field[]){__VA_ARGS__})
#define QY_INPUTS(...)                                                                                                 \
    .inputs = QY_FIELDS(__VA_ARGS__), .input_count = sizeof QY_FIELDS(__VA_ARGS__) / sizeof(qy_procedure_field)
#define QY_OUTPUTS(...)                                                                                                \
    .outputs = QY_FIELDS(__VA_ARGS__), .output_count = sizeof QY_FIELDS(__VA_ARGS__) / sizeof(qy_procedure_field)

/* Each in turn; NULL after the last. */
const qy_procedure *qy_procedure_at(size_t index);
/* How many of its outputs a call returns that names none. Programs unpack those, so later ones need YIELD. */
size_t qy_default_output_count(const qy_procedure *procedure);
/* The kinds that an input accepts besides null. An integer is converted for a FLOAT. */
qy_kinds qy_field_kinds(const qy_procedure_field *field);

#endif

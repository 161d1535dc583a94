/*
 * The procedures that list the built-in functions and procedures. They read no graph.
 */
#ifndef QUERY_RUN_PROCEDURE_LISTING_H
#define QUERY_RUN_PROCEDURE_LISTING_H

#include "query/query.h"
#include "query/value/functions.h"

/* The outputs. A function has those of a procedure, and then its category. */
enum { QY_PROCEDURE_FIELDS = 4, QY_FUNCTION_FIELDS };
extern const qy_procedure_field qy_listing_fields[QY_FUNCTION_FIELDS];

/* Each is the `call` of a qy_procedure, and fails only for lack of memory. */
sluice_status qy_describe_functions(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                    pf_arena *arena, qy_value *rows, sluice_error *err);
sluice_status qy_describe_procedures(const qy_procedure *self, qy_graph *graph, const qy_value *arguments,
                                     pf_arena *arena, qy_value *rows, sluice_error *err);

/* A list with a map for each field, in the form of Neo4j's column `argumentDescription`. */
sluice_status qy_describe_fields(qy_context *cx, const qy_procedure_field *fields, size_t count, qy_value *ret);
/* Such a list for the arguments that the function's signature names, and the type of its result as a string. */
sluice_status qy_describe_signature(qy_context *cx, const qy_function *function, qy_value *ret_arguments,
                                    qy_value *ret_result);

#endif

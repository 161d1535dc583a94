/*
 * The functions and procedures that have the names of Neo4j's APOC library. Most are a table row whose body is a
 * statement, which qy_run_nested runs with the arguments as parameters. An omitted argument is null there.
 *
 * Invariants:
 *   1. Nothing here reaches a file or the network. Only apoc_statements.c runs a text that the caller supplies.
 *   2. No body calls itself, also not through others, so only supplied statements need a bound on their nesting.
 *   3. Without QY_READS_GRAPH, a function reads no element but its arguments and their endpoints. The planner and
 *      query/run/row_local.h rely on that.
 *   4. A procedure's first input of type ANY takes elements or their ids; the binder relies on that.
 */
#ifndef QUERY_APOC_APOC_H
#define QUERY_APOC_APOC_H

#include "query/run/procedures.h"
#include "query/run/run.h"
#include "query/value/function_impl.h"

typedef struct qy_apoc_function {
    qy_function function;
    const char *body; /* returns one value, or no row for null; NULL if the function is written in C */
} qy_apoc_function;

/* Each table ends with a row without a name. */
extern const qy_apoc_function qy_apoc_lists[], qy_apoc_maps[], qy_apoc_texts[], qy_apoc_values[], qy_apoc_json[],
    qy_apoc_dates[], qy_apoc_utilities[], qy_apoc_aggregates[], qy_apoc_characters[], qy_apoc_numbers[],
    qy_apoc_decimals[], qy_apoc_hashes[], qy_apoc_nodes[], qy_apoc_subqueries[];
extern const qy_procedure qy_apoc_writers[], qy_apoc_paths[], qy_apoc_schemas[], qy_apoc_statements[],
    qy_apoc_refactorings[], qy_apoc_controls[], qy_apoc_searches[], qy_apoc_trees[], qy_apoc_rows[];

/* A function with this prefix aggregates: the parser wraps its first argument in collect(). */
#define APOC_AGGREGATES "apoc.agg."
/* With this variant, it collects pairs of the first two arguments there, and passes null as the second. */
#define APOC_COLLECTS_PAIRS 1

/* A procedure in the arena that passes its `count` inputs to the function, and yields the result as one row. */
sluice_status qy_apoc_wrap_function(const qy_function *function, size_t count, pf_arena *arena,
                                    const qy_procedure **ret, sluice_error *err);

/* The `call` of a function that has a body. */
sluice_status qy_body(const qy_call *call, qy_value *ret);
/* The first value that a statement returns for the parameter $x, or null. */
sluice_status qy_apoc_evaluate(qy_context *cx, const char *statement, qy_value x, qy_value *ret);
/* The list of nodes or relationships that `value` names: an element, its id or element id, null, or a list of those. */
sluice_status qy_apoc_elements(qy_context *cx, qy_kind kind, qy_value value, qy_value *ret);
/* Runs a procedure's body with its first argument as such a list. */
sluice_status qy_apoc_call_on_elements(const qy_procedure *self, qy_graph *graph, qy_kind kind,
                                       const qy_value *arguments, pf_arena *arena, qy_value *rows, sluice_error *err);
qy_procedure_call qy_apoc_call_on_nodes, qy_apoc_call_on_relationships;
/* APOC's map of the statement's changes since `before`; with `rules`, it also counts indexes and constraints. */
sluice_status qy_apoc_count_changes(qy_context *cx, const qy_changes *before, bool rules, qy_value *ret);
/* The argument, unless it is omitted, null or empty. */
qy_value qy_apoc_text_or(const qy_call *call, size_t index, const char *otherwise);
/* Appends `before` and the quoted name, which cannot end its quotes. */
sluice_status qy_apoc_add_name(qy_context *cx, const char *before, qy_value name, qy_values *parts);
/* As Java prints the value, with `null` for each null in it. Elements and byte arrays are refused. */
sluice_status qy_apoc_java_text(qy_context *cx, qy_value value, qy_value null, qy_value *ret);
sluice_status qy_apoc_repeat(qy_context *cx, qy_value text, int64_t count, qy_value *ret); /* empty unless count > 0 */
sluice_status qy_apoc_format(const qy_call *call, qy_value *ret);                          /* apoc.text.format */
typedef struct qy_number_marks {
    const char *point, *group;
} qy_number_marks;
/* Those of the language that the call's third argument names, by default English. */
sluice_status qy_apoc_read_language(const qy_call *call, qy_number_marks *ret);
/* Concatenates strings. */
sluice_status qy_apoc_join(qy_context *cx, const qy_values *parts, qy_value *ret);

#define APOC_FAIL(cx, ...) qy_fail((cx)->err, QY_ARGUMENT_ERROR, "InvalidArgumentValue", __VA_ARGS__)

/* Parts of bodies. */
#define POSITIONS(list)                    "range(0, size(" list ") - 1)"
#define QUOTED(name)                       "'`' + replace(" name ", '`', '``') + '`'"
#define REFUSE(condition, message, values) "CALL apoc.util.validate(" condition ", '" message "', [" values "]) "
#define RELATIONSHIPS_AMONG(nodes)                                                                                     \
    "apoc.coll.intersection(COLLECT { UNWIND " nodes " AS n MATCH (n)-[r]->() RETURN r }, "                            \
    "COLLECT { UNWIND " nodes " AS n MATCH (n)<-[r]-() RETURN r })"
#define TYPE_IN_FILTER(part) "btrim(" part ", '<>:` ')"

#endif

/*
 * Detects comparisons whose result is right by our rules, but not what a program written for Neo4j means:
 *
 *   - a number is an id() that the client has rounded to a float, so it finds nothing. This fails the statement;
 *   - a number is the id() of two elements, whose hashes collide;
 *   - a byte array is compared with a list.
 *
 * The other two only warn. The numbers are those of the parameters and of the statement's text. Ids are checked as id()
 * computes them, so the wording of the comparison does not matter. A statement that only returns or stores its ids, or
 * converts them to floats, is right with a rounded one too, and does not fail.
 */
#ifndef QUERY_GRAPH_PITFALLS_H
#define QUERY_GRAPH_PITFALLS_H

#include "platform/array.h"
#include "query/graph/graph.h"

/* The state of one run and those nested in it. Zero it, then set the first four fields. */
typedef struct qy_pitfalls {
    qy_value parameters, text;
    pf_arena *arena;
    bool tests_ids;                   /* see qy_ast */
    const char *warning;              /* static; NULL: none */
    bool has_collected;               /* `ids` is filled at the first call of id() */
    PF_ARRAY(struct qy_given_id) ids; /* the numbers that may be ids, in ascending order */
} qy_pitfalls;

#define QY_BYTES_AND_LIST_WARNING "a byte array was compared with a list, which it never equals"

/* Both do nothing unless the graph is running a statement. */
sluice_status qy_check_given_ids(qy_graph *graph, qy_value element_id, int64_t id, sluice_error *err);
void qy_warn_of_bytes_and_list(qy_graph *graph); /* the graph may be NULL */

#endif

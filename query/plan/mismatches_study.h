/*
 * What the schema proves about a statement, and the tests of its parameters that remain for each run (mismatches.h).
 * A study is never changed once it has been made.
 */
#ifndef QUERY_PLAN_MISMATCHES_STUDY_H
#define QUERY_PLAN_MISMATCHES_STUDY_H

#include "query/plan/mismatches.h"
#include "query/plan/stored_kinds.h"

#define MAX_STEPS 4 /* from a parameter to the part that is compared */

/* A parameter or a part of one, such as each row's `id` in $rows. */
typedef struct parameter_path {
    const char *name; /* NULL: the value comes from no parameter */
    uint32_t slot, step_count;
    const qy_name *steps[MAX_STEPS]; /* a member of a map, or NULL for each item of a list */
} parameter_path;

typedef struct parameter_test {
    parameter_path path;
    qy_kinds accepted, stored;
    const char *stored_text, *source_text; /* name the property with its kinds, and the parameter */
    bool is_inequality;
    const qy_expr *disjunction; /* the OR that has the comparison as an operand, or NULL */
} parameter_test;

struct qy_mismatches {
    pf_arena arena;
    pf_sha256 schema;
    uint64_t stamp; /* of the graph, if its schema has no identity; otherwise 0 */
    qy_warning_list proven;
    const char *mistake; /* the first one; NULL: none */
    parameter_test *tests;
    size_t test_count;
};

/* NULL without memory. The caller frees the study with qy_mismatches_free. */
qy_mismatches *qy_study_mismatches(const qy_ast *ast, qy_graph *graph);
/* Is the statement run, and does it write under a closed schema? */
bool qy_may_have_mistakes(const qy_ast *ast, const qy_graph *graph);
/* The warning for a test whose parameter has the kinds `given`. NULL without memory. */
const char *qy_comparison_text(pf_arena *arena, const parameter_test *test, qy_kinds given);

#endif

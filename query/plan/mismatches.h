/*
 * Mismatches: the comparisons and patterns of a statement that the schema proves can never match.
 *
 * They cause warnings, since openCypher defines their answer. But a statement that writes under a closed schema is refused
 * before it runs if it has a *mistake*, which would make it change other rows or store other values than were meant:
 *
 *   - it reads a property that the element cannot have;
 *   - it compares a property with a kind of value that the property cannot have, unless that is a parameter which another
 *     operand of the same OR accepts;
 *   - it tests for a label or a typed pattern that cannot exist. A plain MATCH of one is no mistake: it only yields no rows.
 *
 * That includes a read that such a statement supplies to a procedure, since its rows may decide what is written.
 *
 * The proof uses the schema alone, and anything that it cannot bound counts as a match: a property that may lie in `_extra`,
 * a column of JSON or of a provisional type, and a variable that no MATCH or MERGE binds, directly or through collect().
 *
 * The statement is studied once for each schema. What then remains for a run is the kinds of its parameters. Each of those
 * tests ends at the first value that fits, so a sound statement does no work that grows with its parameters.
 */
#ifndef QUERY_PLAN_MISMATCHES_H
#define QUERY_PLAN_MISMATCHES_H

#include "query/syntax/ast.h"

typedef struct qy_mismatches qy_mismatches;

/* Ignores the text if the list is full or has it already, and NULL, which stands for a lack of memory. */
void qy_warning_add(qy_warning_list *list, qy_warning_kind kind, const char *text);

/* Adds the warnings of a run that has ended, so that the schema includes what its writes have added. `parameters` are by
 * slot, and null if they are unknown. The texts are in `arena`. *kept starts as NULL, and belongs to this statement. */
void qy_warn_of_mismatches(qy_mismatches **kept, const qy_ast *ast, qy_graph *graph, const qy_value *parameters,
                           pf_arena *arena, qy_warning_list *warnings);
/* Fails with a SemanticError if the statement has a mistake. Call it before the run, with the arguments of the above. */
sluice_status qy_refuse_mistakes(qy_mismatches **kept, const qy_ast *ast, qy_graph *graph, const qy_value *parameters,
                                 pf_arena *arena, sluice_error *err);
/* During the run, for a property of an element that is null. It fails likewise if no type has the property, since the study
 * cannot tell which variables and parameters hold elements. */
sluice_status qy_refuse_unknown_property(const qy_ast *ast, qy_graph *graph, qy_ref element, qy_name *name,
                                         sluice_error *err);
void qy_mismatches_free(qy_mismatches *mismatches); /* NULL allowed */

#endif

/*
 * Finding the duplicates that a statement makes, so that it fails itself and its transaction never reads them.
 *
 * The commit checks again, and alone decides: this may miss a duplicate, such as NaN, but reports none that is allowed.
 * In a closed schema, or if it defers the check, a transaction may have duplicates until its commit.
 * A stored row that keeps its value and labels is not checked, since older releases could store duplicates.
 */
#ifndef QUERY_GRAPH_GRAPH_UNIQUE_H
#define QUERY_GRAPH_GRAPH_UNIQUE_H

#include "query/graph/graph_rules.h"

/* If the statement adds this as a constraint, all rows are checked, unless they are many. It must outlive the check. */
void qy_graph_note_definition(qy_graph *graph, const qy_rule_command *command);
/* Before qy_graph_end. If `deferred`, the commit reports duplicates, and this only relaxes the declared tuples that
 * would refuse an allowed one (st_rules_relax). */
sluice_status qy_graph_check_unique(qy_graph *graph, bool deferred, sluice_error *err);

#endif

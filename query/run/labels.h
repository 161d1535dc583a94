/*
 * Labels and relationship types that a statement computes, as in (n:$(names)). Each value is a string or a list of them.
 */
#ifndef QUERY_RUN_LABELS_H
#define QUERY_RUN_LABELS_H

#include "query/run/run.h"

/* The listed names, then the computed ones. They live as long as cx.arena and the row. */
sluice_status qy_eval_names(qy_run *run, qy_names listed, const qy_exprs *computed, qy_names *ret);
/* QY_X_HAS_LABELS and QY_X_HAS_COMPUTED. */
sluice_status qy_eval_label_test(qy_run *run, const qy_expr *e, qy_value *ret);

#endif

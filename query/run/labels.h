/*
 * Labels and relationship types that a statement computes, as in (n:$(names)). Each value is a string or a list of them.
 */
#ifndef QUERY_RUN_LABELS_H
#define QUERY_RUN_LABELS_H

#include "query/run/run.h"

/* The listed names, then the computed ones. They live as long as cx.arena and the row. */
sluice_status qy_eval_names(qy_run *run, qy_names listed, const qy_exprs *computed, qy_names *ret);
/* Appends a name, or a list of them, to a choice (qy_names). Clears *is_valid for an empty list or any other value. */
sluice_status qy_add_alternatives(pf_arena *arena, qy_value value, qy_names *choice, bool *is_valid, sluice_error *err);
/* Replaces *names by the choice that the expressions give, unless one of them fails or is not valid. */
sluice_status qy_eval_choice(qy_run *run, const qy_exprs *choice, qy_names *names);
/* QY_X_HAS_LABELS and QY_X_HAS_COMPUTED. */
sluice_status qy_eval_label_test(qy_run *run, const qy_expr *e, qy_value *ret);

#endif

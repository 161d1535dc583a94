/*
 * Numbers that a load rounds although nobody has asked for float32.
 *
 * A vector index adds a missing property as a vector<N>. Other writers make a list<float64> of that column while it is empty, but
 * a load that names the type converts values to their columns. Such a load therefore *watches* the columns in
 * wk_columns.empty_vectors: it also reads each value as a list<float64>, until one needs that type.
 *
 * Invariant: watching changes no row, and refuses none.
 */
#ifndef WORKER_INGEST_ROUNDING_H
#define WORKER_INGEST_ROUNDING_H

#include "worker/ingest/rows.h"
#include "worker/ingest/staged.h"

/* Is the column of this vector watched, and has it rounded no value yet? */
bool wk_rounding_is_watched(const wk_rows *rows, const wk_target *target);
/* `exact` is the list<float64> of a value that the watched column has taken. */
sluice_status wk_rounding_note(wk_rows *rows, const wk_target *target, st_datum exact, sluice_error *err);
/* Adds a line for each column that has rounded a value (wk_lines_add): the type's name, a tab and the property's name. Both are
 * escaped as in a string of a statement. */
sluice_status wk_rounding_list(const wk_rows *rows, char lines[WK_ROUNDED_BYTES], sluice_error *err);

#endif

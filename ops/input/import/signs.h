/*
 * Detects that a remembered flag no longer fits a CSV file, although the file loads under it.
 *
 * The *signs* of a file (imp_signs) are facts about its look. The record keeps those of the file for which a flag was stated.
 * An import warns if they have changed:
 *
 *   | remembered        | now                                                | at risk                |
 *   | --skip-lines      | the last skipped line has the shape of a row       | that row is dropped    |
 *   | --no-header       | the first row is unlike the others, as names are   | a header becomes a row |
 *   | names above rows  | the last skipped line has them in another order    | edges are reversed     |
 *   | text lacks quotes | all text has quotes, also where it would be null   | null becomes text      |
 *
 * A title often has a date, so a title is recognized only by its first word.
 *
 * Invariants:
 *   1. A sign changes no row.
 *   2. A request that states the flag gets no warning about it.
 */
#ifndef OPS_INPUT_IMPORT_SIGNS_H
#define OPS_INPUT_IMPORT_SIGNS_H

#include "ops/input/import/record.h"

/* ---- steps of imp_open, and of a load that takes positions from the record ---- */

sluice_status imp_keep_skipped_lines(imp_job *job,
                                     sluice_error *err);        /* before the tables are opened: copies streams */
sluice_status imp_check_signs(imp_job *job, sluice_error *err); /* once the tables have their columns */

/* Do both have the same names above their rows, but in different orders? */
bool imp_have_names_moved(const imp_signs *a, const imp_signs *b);
/* Does the request say what the columns of a file without a header row are? `name` is that of its rows, and may be NULL. */
bool imp_states_order(imp_job *job, const imp_table *table, const char *name);

/* Adds the table's signs to those of earlier parts, which win. `is_quoted` stays only if all parts have it. */
void imp_add_signs(const imp_job *job, const imp_table *table, imp_signs *signs);

#endif

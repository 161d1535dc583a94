/*
 * Columns that share a name are told apart only by their order: id,x,x fills x and x_3. If a later file has one x, or three, its
 * columns may fill each other's properties. So a reading remembers each such *repeat* (imp_repeated_name in record.h).
 *
 * A file that has a column of that name is compared with the first of these that exists:
 *
 *   1. what the reading of its own file name has: a repeat, or else a single column that it has supplied
 *   2. the repeat in the latest reading of its type or label, whatever that file was called
 *   3. a single column, if the type has that property and its reading is from a release that records repeats
 *   4. the numbered properties of the type, if its reading is from release 0.6.0
 *
 * It fits if it has as many such columns, and they fill the same properties. A column that it names after its property, as in
 * id,x,x_3, need not be among them.
 *
 * The columns have the same properties in all types of a file, whichever of them are empty (survey.c). That was not so in release
 * 0.6.0, so a repeat is refused if a file with several types has filled its property without recording it.
 */
#ifndef OPS_INPUT_IMPORT_REPEATED_H
#define OPS_INPUT_IMPORT_REPEATED_H

#include "ops/input/import/record.h"

bool imp_may_meet_repeats(const imp_job *job); /* has some input's type or label a repeat? It needs no open table */
/* The property that the column has filled before, if the table repeats its name as often as its reading; else "". */
const char *imp_recall_repeated_property(imp_job *job, const imp_table *table, uint32_t column);
/* Sets *ret_text to a warning if the table does not fit, and else to NULL. */
sluice_status imp_compare_repeats(imp_job *job, const imp_table *table, const char **ret_text, sluice_error *err);
/* Updates the repeats of a reading from its files. Those of columns that the files lack, or that they fit, stay. */
sluice_status imp_observe_repeats(imp_job *job, const imp_table *const *parts, size_t count, imp_reading *reading,
                                  sluice_error *err);

#endif

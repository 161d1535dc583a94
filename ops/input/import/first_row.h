/*
 * Judges whether the first row of a CSV table is its header, by comparing it with the rows below and with the other tables.
 * The table is open as if it had a header row. docs/reference/table-shapes.md lists the signs.
 */
#ifndef OPS_INPUT_IMPORT_FIRST_ROW_H
#define OPS_INPUT_IMPORT_FIRST_ROW_H

#include "ops/input/import/survey.h"
#include "worker/ingest/odd_rows.h"

typedef enum imp_first_row { IMP_ROW_DATA, IMP_ROW_DOUBTFUL, IMP_ROW_MAY_BE_TITLE, IMP_ROW_HEADER } imp_first_row;

bool imp_has_usual_name(const imp_job *job, const imp_table *table);
bool imp_is_first_row_text(const imp_table *table);
/* Adds the first rows of a table to two sets of keys: `set` gets their values, and the next set those that several tables have. */
sluice_status imp_collect_first_rows(imp_job *job, imp_table *table, uint32_t set, sluice_error *err);
/* `set` is that of imp_collect_first_rows, and may be empty. */
sluice_status imp_judge_first_row(imp_job *job, imp_table *table, uint32_t set, imp_first_row *ret_verdict,
                                  sluice_error *err);
/* The same for a load, whose files are expected to have a header row. So weaker signs settle that they do. */
sluice_status imp_judge_loaded_row(imp_job *job, imp_table *table, imp_first_row *ret_verdict, sluice_error *err);

#endif

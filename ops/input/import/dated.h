/*
 * Inputs whose paths differ only in a date or in the number of a part, and which may be two versions of one table (dated.c).
 */
#ifndef OPS_INPUT_IMPORT_DATED_H
#define OPS_INPUT_IMPORT_DATED_H

#include "ops/input/import/import.h"

/* By the paths alone, so that a load opens its tables only if it must. */
sluice_status imp_has_dated_files(imp_job *job, bool *ret_has, sluice_error *err);
/* Raises the doubt files-overlap if a later file has most rows of an earlier one. The tables must be open. */
sluice_status imp_compare_dated_files(imp_job *job, sluice_error *err);

#endif

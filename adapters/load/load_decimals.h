/*
 * Keeps 1.10 and 1.1 apart in a guessed property (store/schema/guess.h), in whichever chunks, files or loads they arrive.
 *
 * The rule: all values that files have given to the property are judged as one column. It may have trailing zeros or unequal numbers
 * of decimals, but not both. A load that replaces all rows leaves none of the earlier values, so of those only the most decimals count:
 * 1.50 may follow 1.5 and 2.25, as when amounts get a fixed format, but 1.10 may not follow 1.9. It may always return to the most
 * decimals of the first file.
 *
 * The property's guess describes its first file. If a later load changes that description, its commit writes the note `decimals` about
 * the property (store/state/notes.h), which then holds instead.
 */
#ifndef ADAPTERS_LOAD_LOAD_DECIMALS_H
#define ADAPTERS_LOAD_LOAD_DECIMALS_H

#include "adapters/load/load_job.h"

/* Fails with CONSTRAINT_TYPE, or adds the notes that change to a complete plan, which will have this schema. */
sluice_status load_decimals_judge(load_job *job, const st_schema *schema, co_write *write, sluice_error *err);
/* Replaces the guesses in a copy of the state's schema by its notes. */
sluice_status co_load_update_guesses(const st_view *view, st_schema *schema, sluice_error *err);

#endif

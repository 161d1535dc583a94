/*
 * Vectors and other lists of floats that pass through the binder in their stored form.
 *
 * Such a cell has an empty text, and its value is valid only during the scan's callback. Code that needs the text of a property's cell
 * calls bind_print_floats first. Cells that identify, pair or reject rows always have their text.
 */
#ifndef OPS_INPUT_BIND_FLOAT_LISTS_H
#define OPS_INPUT_BIND_FLOAT_LISTS_H

#include "ops/input/bind/binder.h"
#include "worker/ingest/arrow_floats.h"

/* Chooses those columns of the current input for one scan. Call bind_floats_close afterwards, also after a failure. */
sluice_status bind_floats_open(bind_state *binder, bool *ret_any, sluice_error *err);
void bind_floats_close(imp_table *table);
/* Gives the current row's cell its text, if it lacks that. */
sluice_status bind_print_floats(const bind_input *input, uint32_t column, sluice_error *err);

#endif

/*
 * Chooses how to read a CSV file of which the graph has a record.
 *
 * The remembered syntax holds unless detection finds more of the remembered columns in the header row. So a dump that was saved
 * with another separator, with spaces, with quotes or below a new title gives the same rows. Only the head of the file is read.
 */
#ifndef OPS_INPUT_IMPORT_SYNTAX_H
#define OPS_INPUT_IMPORT_SYNTAX_H

#include "ops/input/import/record.h"

/* `dialect` is that of the reading, with the request's flags. It is replaced if another fits better, and *ret_is_detected says
 * so. Warns if it stays, although a first import would read a value differently. A stream is copied first, and `input` then refers
 * to the copy. A file that cannot be read keeps its dialect, since the import reports that later. */
sluice_status imp_choose_syntax(imp_job *job, co_load_input *input, const imp_reading *reading, wk_dialect *dialect,
                                bool *ret_is_detected, sluice_error *err);

#endif

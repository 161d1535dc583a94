/*
 * Reads a file of a load with the flags that the graph remembers for its type, although no import has had a file of its name.
 *
 * Such a file may have another origin than those of the imports. So CSV gets only the flags of CSV, JSON only those of JSON, and
 * its head decides which of them hold:
 *
 *   | Flags                              | They hold unless                                                            |
 *   |------------------------------------|-----------------------------------------------------------------------------|
 *   | the layout, such as --no-header    | the first row has names                                                     |
 *   | --quote, --escape, --comment       | the file has another delimiter, or is better formed without them            |
 *   | --encoding                         | the head is UTF-8                                                           |
 *   | the formats of dates and numbers   | the values have only the standard form, or the type's records disagree      |
 *   | the others, such as --null         | -                                                                           |
 */
#ifndef OPS_INPUT_IMPORT_OTHER_NAMES_H
#define OPS_INPUT_IMPORT_OTHER_NAMES_H

#include "ops/input/import/record.h"

/* `latest` is the last reading for the input's type. *ret_is_version: only its layout explains the file, so the caller applies all of
 * it. Otherwise this may set input->defaults. A file that cannot be read gets nothing, since the load reports that later. */
sluice_status imp_fit_reading(imp_job *job, co_load_input *input, const imp_reading *latest, bool *ret_is_version,
                              sluice_error *err);

#endif

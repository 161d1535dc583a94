/*
 * Deleting many rows of a table, given as a set of places (store/read/key_pass.h): a few bits of memory each.
 */
#ifndef ADAPTERS_COMMON_DELETES_H
#define ADAPTERS_COMMON_DELETES_H

#include "coord/write.h"
#include "store/read/key_pass.h"

/* Adds the row ids at these places to `ids`. */
sluice_status ad_row_ids(st_table_reader *reader, const st_row_set *places, st_row_set *ids, sluice_error *err);
/* Adds the places of the live rows with these ids, from fragment `first` on. */
sluice_status ad_row_places(st_table_reader *reader, uint32_t first, const st_row_set *ids, st_row_set *places,
                            sluice_error *err);

#endif

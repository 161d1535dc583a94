/*
 * Deleting and declaring many rows of a table, given as a set of places (store/read/key_pass.h): a few bits of memory each.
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
/* Makes the edit delete these ids. Many are staged as deletions/<name>, which is synced with its directory. */
sluice_status ad_edit_delete(pf_volume *volume, const char *name, const st_row_set *ids, st_edit *edit,
                             sluice_error *err);
/* Sorts the hashes of a set, and removes repeated ones. */
void ad_sort_hashes(st_change *set);
/* Adds `set` to the write's changes, with the hashes that these rows have under `use` unless it is whole. */
sluice_status ad_declare_change(co_write *write, st_table_reader *reader, const st_row_set *places, st_run_use use,
                                st_change set, sluice_error *err);
/* Declares that the write reads these rows, deletes their keys and frees their unique tuples. More than `listed_max`
 * count as all rows of the table. */
sluice_status ad_declare_deletes(co_write *write, st_table_reader *reader, const st_row_set *places,
                                 uint64_t listed_max, sluice_error *err);

#endif

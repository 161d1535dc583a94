/*
 * Finding a row by the hash of its key alone.
 *
 * Each endpoint of a live edge is a live node. So if only one live node has a hash, every endpoint with that hash is this
 * node, and no key needs to be read to prove it.
 */
#ifndef STORE_READ_SOLE_HASH_H
#define STORE_READ_SOLE_HASH_H

#include "store/read/snapshot.h"

/* Sets *ret_place to fragment << 32 | position if exactly one live row has a key with this hash. It is UINT64_MAX if none
 * or several have, or if the table has so many fragments that comparing keys is cheaper. This counts as no probe of a read
 * set. */
sluice_status st_table_find_sole_hash(st_table_reader *reader, uint64_t hash, uint64_t *ret_place, sluice_error *err);
/* Has a live row a key, or else the unique tuple of this id, with this hash? The type must have such a run. */
sluice_status st_table_has_hash(st_table_reader *reader, st_run_use use, uint32_t unique, uint64_t hash,
                                bool *ret_found, sluice_error *err);

#endif

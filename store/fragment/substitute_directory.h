/*
 * Lets salvage read a rebuilt key directory (key_directory.h) in place of a damaged one, without a change to the graph.
 */
#ifndef STORE_FRAGMENT_SUBSTITUTE_DIRECTORY_H
#define STORE_FRAGMENT_SUBSTITUTE_DIRECTORY_H

#include "store/fragment/key_directory.h"

/* Opens the directory in the local volume `source`. Readers of `volume` then get it, until the caller closes it. The file and
 * `source` are not needed after the call. */
sluice_status st_directory_substitute(const pf_volume *volume, pf_volume *source, uint64_t table,
                                      const st_directory_ref *ref, st_key_directory **ret_directory, sluice_error *err);

#endif

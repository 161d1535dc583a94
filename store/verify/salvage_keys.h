/*
 * Rebuilds damaged key directories (store/fragment/key_directory.h) for salvage, from the keys of the nodes.
 *
 * The bytes of a directory depend only on its table and its set of keys. Each fragment that uses it records the number of keys, and
 * the digest of its footer, which covers every byte. So a set of keys is tested by writing it as a directory, and is accepted only
 * if the digest is the recorded one. A wrong set can cost time, but never gives an edge a wrong endpoint.
 *
 * The graph is not changed. A rebuilt directory is a mapped temporary file, which this process reads in place of the damaged one.
 */
#ifndef STORE_VERIFY_SALVAGE_KEYS_H
#define STORE_VERIFY_SALVAGE_KEYS_H

#include "store/verify/salvage.h"

/* Verifies each directory of these codings once, and tries to rebuild a damaged one. It is no error if that finds no matching keys.
 * st_salvage_table must have read the endpoint types of `edges`. */
sluice_status st_salvage_directories(st_salvage *salvage, const st_type_def *edges, const st_codings *codings,
                                     sluice_error *err);
void st_salvage_directories_close(st_salvage *salvage);

#endif

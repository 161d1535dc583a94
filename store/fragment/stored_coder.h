/*
 * A coder (key_directory.h) that finds keys in a stored directory. It needs no memory for the directory's keys, but is ten times as
 * slow as the coder of a load, which maps a plain copy of them. So it serves incremental compaction.
 */
#ifndef STORE_FRAGMENT_STORED_CODER_H
#define STORE_FRAGMENT_STORED_CODER_H

#include "store/fragment/key_directory.h"

typedef struct st_stored_coder st_stored_coder;

/* The coder belongs to the volume's thread. CORRUPT if the directory is missing or damaged. */
sluice_status st_stored_coder_open(pf_volume *volume, uint64_t table, const st_directory_ref *ref,
                                   st_stored_coder **ret_coder, sluice_error *err);
const st_key_coder *st_stored_coder_get(const st_stored_coder *coder); /* valid until it is closed */
void st_stored_coder_close(st_stored_coder *coder);                    /* NULL allowed */

#endif

/*
 * Attached fragments (store/fragment/fragment.h) in series. A small commit has one of a few rows, so most of the work of
 * writing or opening it is its Arrow schema. These functions do that work once for many fragments; the bytes are the same.
 */
#ifndef STORE_FRAGMENT_ATTACHED_H
#define STORE_FRAGMENT_ATTACHED_H

#include "store/bucket/partial.h"
#include "store/fragment/fragment.h"

/* Makes a fragment of one batch with a writer from st_fragment_create(NULL, ...), which can then make more. The caller
 * owns ret_info->content. After a failure the writer must be abandoned. */
sluice_status st_fragment_encode(st_fragment_writer *writer, const char *name, const st_column *columns, uint64_t rows,
                                 st_fragment_info *ret_info, sluice_error *err);

/* As st_fragment_open, which has ST_FETCH_WHOLE. `like` is NULL or an open fragment of the same table. If both are attached and have the same
 * schema message, the new one shares its decoded columns and holds it until closed. */
sluice_status st_fragment_open_like(pf_volume *volume, uint64_t table, const st_fragment_info *info, st_fragment *like,
                                    st_fetch mode, st_fragment **ret_fragment, sluice_error *err);

#endif

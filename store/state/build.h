/*
 * Inside of building generations: what build.c takes from delta.c.
 */
#ifndef STORE_STATE_BUILD_H
#define STORE_STATE_BUILD_H

#include "store/state/change.h"

/* The edits of a delta, for its change set. */
st_edit_source st_delta_edits(const st_delta *delta);
/* Rows of an edit that G numbers. False on overflow. */
bool st_edit_rows_to_number(const st_edit *edit, uint64_t *ret_rows);
/* st_generation_build_first with the id and time of `root`. A `row_block` of 0 means none: the first write that numbers rows
 * takes one, and the ids of block 0, which no row has, serve plans until then. */
sluice_status st_generation_build_root(const st_schema *schema, const pf_sha256 *schema_identity, uint64_t row_block,
                                       const st_commit *root, pf_buffer *ret_manifest, pf_buffer *ret_attachments,
                                       sluice_error *err);

#endif

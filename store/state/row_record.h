/*
 * Row records (docs/internals/format.md "Row record"): the binary form of a generation whose commits carry
 * their rows and name no file. It holds what the JSON form holds, and decodes to the same structures, so its readers
 * need not know the difference.
 *
 * The attachments are packed and have no checksums or digests of their own, since the record's SHA-256 covers them.
 * Decoders check structure and bounds, and fail with CORRUPT. After a failure the caller frees what they filled.
 */
#ifndef STORE_STATE_ROW_RECORD_H
#define STORE_STATE_ROW_RECORD_H

#include "store/state/manifest.h"

bool st_is_row_record(const st_record *record);

sluice_status st_row_manifest_encode(const st_generation *generation, const st_attachments *attachments,
                                     pf_buffer *buffer, sluice_error *err);
sluice_status st_row_manifest_decode(const st_record *record, st_generation *generation, st_attachments *attachments,
                                     sluice_error *err);
/* The operation ids of its commits, in place; a commit without one has a nil id. */
const pf_id *st_row_manifest_operations(const st_record *record, uint32_t *ret_count);

/* An edit that only adds attached fragments, whose bytes it includes, and deletes listed rows. */
sluice_status st_row_edit_encode(const st_edit *edit, pf_buffer *buffer, sluice_error *err);
sluice_status st_row_edit_decode(const void *bytes, size_t length, st_edit *edit, sluice_error *err);

/* A change set without runs. */
sluice_status st_row_changes_encode(const st_changes *changes, pf_buffer *buffer, sluice_error *err);
sluice_status st_row_changes_decode(const void *bytes, size_t length, st_changes *changes, sluice_error *err);

/* All that a delta's digest covers. */
sluice_status st_row_delta_encode(const st_delta *delta, pf_buffer *buffer, sluice_error *err);

#endif

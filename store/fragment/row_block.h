/*
 * Row blocks: the attached fragments of row records (docs/internals/format.md "Row record"). A block holds one batch in
 * Arrow's buffer layout behind a short header, instead of Arrow's schema, message and footer. It has no checksums, since
 * its record's digest covers it. st_fragment_open reads it like any other fragment.
 */
#ifndef STORE_FRAGMENT_ROW_BLOCK_H
#define STORE_FRAGMENT_ROW_BLOCK_H

#include "store/arrow/metadata.h"
#include "store/fragment/fragment.h"

#define ST_ROW_BLOCK_TAG 2u /* the first byte; an Arrow file starts with 'A' */

/* Encodes info->rows rows, as builders hold them, and sets attached, bytes and content, which the caller then owns. */
sluice_status st_row_block_encode(const st_column_spec *specs, const st_column *columns, uint32_t count,
                                  st_fragment_info *info, sluice_error *err);

/* The length of the part that describes the columns. Blocks that are equal in it have equal specs. 0: it is damaged. */
size_t st_row_block_schema_length(const uint8_t *bytes, size_t length);
/* The caller frees the specs and their array, also after a failure. */
sluice_status st_row_block_specs(const uint8_t *bytes, size_t length, st_column_spec **ret_specs, uint32_t *ret_count,
                                 sluice_error *err);
/* The batch, with offsets from the start of the block, checked by st_ipc_check_batch. The caller frees it, also after a
 * failure. */
sluice_status st_row_block_layout(const uint8_t *bytes, size_t length, const st_column_spec *specs, uint32_t count,
                                  uint64_t rows, st_arrow_batch *ret_batch, sluice_error *err);

#endif

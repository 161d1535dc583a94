/*
 * Row blocks: the attached fragments of row records (docs/internals/format.md "Row record"). A block holds one batch in
 * Arrow's buffer layout behind a short header, instead of Arrow's schema, message and footer. It has no checksums, since
 * its record's digest covers it. st_fragment_open reads it like any other fragment.
 *
 * Opening costs several times more than the few rows of a small commit. So the code that visits every block of a table,
 * to index or to compact it, *views* the blocks that have the table's current columns: it reads them in place.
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

/* The columns of a table, as the blocks that are written now describe them. */
typedef struct st_block_schema {
    st_column_spec *specs; /* the table's columns, whose insides are borrowed, then _row_id and _commit */
    uint32_t count;        /* of the table's columns */
    uint32_t view_count;   /* st_columns that a view needs: one for each spec and each member of a struct */
    pf_buffer heads[2];    /* the first bytes of a block, without and with explicit ids */
} st_block_schema;

/* The names and members of `specs` must outlive the schema. The caller frees it, also after a failure. */
sluice_status st_block_schema_make(const st_column_spec *specs, uint32_t count, st_block_schema *ret_schema,
                                   sluice_error *err);
void st_block_schema_free(st_block_schema *schema); /* its insides; safe on a zeroed one */
/* st_row_block_encode for these columns, with the ids if info->explicit_ids. */
sluice_status st_block_encode(const st_block_schema *schema, const st_column *columns, st_fragment_info *info,
                              sluice_error *err);
/* Does the fragment's content begin as a block with these columns? */
bool st_block_has_schema(const st_block_schema *schema, const st_fragment_info *info);
/* Sets the columns of such a block, in the order of the specs. They borrow its content, and `ret_columns`, which has room
 * for `view_count`. A view accepts only what st_fragment_open and st_fragment_column accept. It returns false otherwise,
 * and leaves it to them to name the fault. */
bool st_block_view(const st_block_schema *schema, const st_fragment_info *info, st_column *ret_columns);

#endif

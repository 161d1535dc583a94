/*
 * The compression of a table, and of each of its fragments.
 *
 * A fragment's footer records the setting under which it was written. A table has the setting of the file that holds most
 * of its live rows, and every writer gives that setting to its own files. So the setting follows the rows through
 * branches, reverts and copies without a field in the log.
 *
 * A table without files has the setting of its *note*, which is written before its last file goes. All branches share the
 * note. It is not synced or copied, and a crash may lose it; the table then has no setting.
 *
 * No answer depends on a setting: readers follow the form of each column.
 *
 * With SLUICE_TEST_PACK=1, in builds with failpoints, small files are packed too, and every load that can have a key directory gets one.
 */
#ifndef STORE_FRAGMENT_COMPRESSION_H
#define STORE_FRAGMENT_COMPRESSION_H

#include "store/fragment/fragment_columns.h"

/* The bounds of a packed or compressed batch, which a lookup verifies or decompresses. Vectors are read in place, and do not count. */
#define ST_COMPRESSED_BATCH_ROWS  8192u
#define ST_COMPRESSED_BATCH_BYTES (UINT64_C(1) << 20)

typedef struct st_fragment_form {
    st_compression compression;
    uint64_t plain_bytes;   /* about its size without compression; its own size if the footer does not say */
    bool has_large_batches; /* it is compressed, and may exceed the bounds above */
    bool is_packed;         /* it is no Arrow file */
} st_fragment_form;

/* Are its columns decoded into memory when they are read? */
static inline bool st_form_is_compressed(const st_fragment_form *form)
{
    return form->is_packed || form->compression == ST_COMPRESSION_ON;
}

/* Is a new file packed? `rows` and `bytes` are those of its first batch. */
bool st_compression_packs(st_compression compression, uint64_t rows, uint64_t bytes);
bool st_packing_is_forced(void); /* by SLUICE_TEST_PACK */

sluice_status st_fragment_get_form(st_fragment *fragment, st_fragment_form *ret_form, sluice_error *err);
/* The same for a fragment that is not open. From an object store it fetches only the metadata of a large file. */
sluice_status st_fragment_read_form(pf_volume *volume, uint64_t table, const st_fragment_info *info,
                                    st_fragment_form *ret_form, sluice_error *err);
extern const st_column_choice st_form_choice; /* that metadata, for reading ahead */

typedef struct st_largest_file {  /* zeroed at first */
    const st_fragment_info *info; /* borrowed; NULL: no file was offered */
    uint64_t live_rows;
} st_largest_file;
void st_largest_file_offer(st_largest_file *largest, const st_fragment_info *info, uint64_t dead_rows);

/* The setting for a new file of a table: UNSET, ON or OFF. A damaged file counts as UNSET, because an overwrite or a
 * revert must be able to replace it. */
sluice_status st_compression_inherit(pf_volume *volume, uint64_t table, st_largest_file largest,
                                     st_compression *ret_compression, sluice_error *err);

sluice_status st_compression_read_note(pf_volume *volume, uint64_t table, st_compression *ret_compression,
                                       sluice_error *err);
/* Does nothing if the note has that setting already. */
sluice_status st_compression_write_note(pf_volume *volume, uint64_t table, st_compression compression,
                                        sluice_error *err);

/* Of the rows [first, first + rows), without their vectors. */
uint64_t st_compressible_bytes(const st_column *columns, uint32_t count, uint64_t first, uint64_t rows);
/* The rows of the compressed batch that begins at row `first` of these columns: the rest, or a multiple of 8. */
uint64_t st_compression_batch_rows(const st_column *columns, uint32_t count, uint64_t first, uint64_t rows);

#endif

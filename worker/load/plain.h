/*
 * Uncompressed copies of compressed fragments, for jobs that read many of their rows in no order, or in many tasks.
 * Decompressing a column for each lookup would be far too slow, and keeping all columns in memory would be unbounded.
 *
 * The first process that needs a copy writes it to the attempt's directory, batch by batch, and all processes of the
 * attempt share it. The file "local-plain-<table>-<name of the fragment>" gives the copy's name. No commit references a
 * copy, so it is removed with the directory.
 *
 * Lock rule: the writer of a copy holds one byte of "local-copies.lock", for which the others wait. It takes no other
 * lock meanwhile.
 */
#ifndef WORKER_LOAD_PLAIN_H
#define WORKER_LOAD_PLAIN_H

#include "store/fragment/fragment.h"
#include "store/read/snapshot.h"
#include "store/schema/schema.h"
#include "worker/sink/spool.h"

/* The copy of a fragment of this type, open: the columns that its runs are over, where the fragment has them
 * (st_layout_find), in the same rows. NULL if the disk or the quota has no room for it. */
sluice_status wk_plain_open(const wk_spool *spool, const st_type_def *type, const st_fragment_info *info,
                            st_fragment **ret_copy, sluice_error *err);
/* The same with all columns. */
sluice_status wk_plain_open_whole(const wk_spool *spool, const st_type_def *type, const st_fragment_info *info,
                                  st_fragment **ret_copy, sluice_error *err);
/* Up to so many rows of a job do not pay for a copy of the stored ones, even if each decompresses a batch. */
#define WK_PLAIN_FEW_ROWS 4096u
/* After a row of this fragment of the base was read, and with no column of it in hand: once the reader holds more
 * unpacked than its part of the memory, it gets a plain copy of all columns ("local-whole-…") in that fragment's place.
 * For a job with few rows it frees what it has unpacked instead. */
sluice_status wk_plain_relieve(const wk_spool *spool, const st_type_def *type, st_table_reader *reader,
                               uint32_t fragment, bool has_few_rows, sluice_error *err);

#endif

/*
 * A spool takes the net effect of large statements, and plans it in bounded memory as the batches of a mutation (mutate_bulk.h).
 *
 *   mut_spool_open  ->  mut_spool_insert, _update or _delete for each row  ->  mut_spool_seal  ->  mut_plan_spooled
 *
 * Stored rows are named by their places in the write's base, so a spool can be planned only on that base. The caller ensures:
 *   1. No stored row is given twice. An insert may have the key of a deleted row, and then replaces that row.
 *   2. All edges of a deleted node are deleted too.
 *   3. An update sets no member of the key.
 * Every other rule is checked, and fails as it does for typed records (mutate_typed.h).
 *
 * Crash rule: the spool is one file of the attempt. It is not synced, and only the process that wrote it and its workers read it.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_SPOOL_H
#define ADAPTERS_MUTATE_MUTATE_SPOOL_H

#include "adapters/mutate/mutate_typed.h"

typedef struct mut_spool mut_spool;

/* Should so many rows be spooled? They are in so many tables, and their updates may be able to borrow columns, which
 * only a spool's do. Fewer tables, and borrowing, never make the answer false. */
bool mut_needs_spool(const st_schema *schema, uint64_t rows, uint32_t tables, bool may_borrow);

/* For about `rows` rows. `schema` is the base's or a grown one. It gives the write an attempt. Close it also on failure. */
sluice_status mut_spool_open(co_write *write, st_schema *schema, uint64_t rows, mut_spool **ret_spool,
                             sluice_error *err);
/* These copy the record. An update needs no key. */
sluice_status mut_spool_insert(mut_spool *spool, const mut_typed *record, sluice_error *err);
sluice_status mut_spool_update(mut_spool *spool, uint64_t place, const mut_typed *record, sluice_error *err);
sluice_status mut_spool_delete(mut_spool *spool, uint32_t type, uint64_t place, sluice_error *err);
sluice_status mut_spool_seal(mut_spool *spool, sluice_error *err);
/* For a plan that other edits will join: a thin fragment may take over only rows with these ids. The sets are by type, for
 * each updated one, and are borrowed until the spool is planned. */
void mut_spool_limit_carrying(mut_spool *spool, st_row_set *const *ids);
void mut_spool_close(mut_spool *spool); /* NULL allowed; also after the write has ended */

/* Like mut_plan_typed, and then removes the spool's file. Forked workers call `worker_watch` in place of `watch`, so it must use no handle. */
sluice_status mut_plan_spooled(co_write *write, mut_spool *spool, const co_caller *pool, st_watch watch,
                               st_watch worker_watch, sluice_error *err);

#endif

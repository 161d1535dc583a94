/*
 * Skipping the batches whose bounds (store/fragment/bounds.h) show that none of their rows passes a filter.
 *
 * Only footers are read for that.
 */
#ifndef STORE_READ_SKIPPING_H
#define STORE_READ_SKIPPING_H

#include "store/read/filter.h"
#include "store/read/read_ahead.h"

/* False if no bounds could exclude a batch. */
bool st_filter_can_skip(const st_filter *filter, const st_type_def *type);
bool st_batch_may_pass(const st_filter *filter, const st_type_def *type, const st_fragment *fragment, uint32_t batch);
/* The rows of the batches of fragment i that may pass. `ahead`, unless NULL, fetches the next footers with its own. */
sluice_status st_fragment_reach(st_table_reader *reader, const st_filter *filter, uint32_t i, st_read_ahead *ahead,
                                uint64_t *ret_rows, sluice_error *err);
/* The same for the table; it stops counting beyond `enough`. */
sluice_status st_table_reach(st_table_reader *reader, const st_filter *filter, uint64_t enough, uint64_t *ret_rows,
                             sluice_error *err);
/* Downloads those batches if the reader has a partial copy, so that reading them does not download the others. */
sluice_status st_fetch_reach(st_table_reader *reader, const st_filter *filter, uint32_t i, sluice_error *err);

#endif

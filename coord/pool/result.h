/*
 * The bytes of a task's result or of a phase's input: a sequence of items, taken in the order in which they were put.
 *
 * Only the processes of one job read them, and these are of one release. So an item may be a struct as it lies in
 * memory, and a sequence that ends early is a bug. Items are aligned to 8 bytes.
 */
#ifndef COORD_POOL_RESULT_H
#define COORD_POOL_RESULT_H

#include "platform/buffer.h"
#include "store/fragment/deletion.h"
#include "store/state/state.h"
#include "worker/ingest/staged.h"

typedef struct co_result { /* borrowed: an item, or the unread part of a sequence */
    const uint8_t *data;
    size_t length;
} co_result;

sluice_status co_put(pf_buffer *result, const void *bytes, size_t length, sluice_error *err);
co_result co_take(co_result *result);
/* The item must have this length. */
void co_take_copy(co_result *result, void *ret_bytes, size_t length);

sluice_status co_put_staged(pf_buffer *result, const wk_staged *staged, sluice_error *err);
sluice_status co_take_staged(co_result *result, wk_staged *ret_staged, sluice_error *err);

/* Taking these adds to what the set or the edit has. */
sluice_status co_put_rows(pf_buffer *result, const st_row_set *rows, sluice_error *err); /* NULL: none */
sluice_status co_take_rows(co_result *result, st_row_set *rows, sluice_error *err);
sluice_status co_put_adds(pf_buffer *result, const st_edit *edit, sluice_error *err); /* staged fragments only */
sluice_status co_take_adds(co_result *result, st_edit *edit, sluice_error *err);

#endif

/*
 * Writes the batches of a packed fragment in groups (fragment_format.h). It is a part of the fragment's writer.
 *
 * For each batch, the writer calls fg_groups_begin_batch, and then for each buffer fg_groups_note_buffer and, with its bytes and
 * padding, fg_groups_put. It calls fg_groups_flush after the last batch.
 */
#ifndef STORE_FRAGMENT_FRAGMENT_GROUPS_H
#define STORE_FRAGMENT_FRAGMENT_GROUPS_H

#include "platform/array.h"
#include "store/arrow/ipc.h"
#include "store/fragment/ranged.h"

typedef struct fg_groups { /* zeroed but for the first four members */
    const st_column_spec *specs;
    uint32_t columns;
    void *context;
    sluice_status (*write)(void *context, const void *bytes, size_t length, sluice_error *err);
    pf_buffer layout;               /* the value of sluice.layout */
    pf_buffer held;                 /* the bodies of the open group, batch by batch */
    PF_ARRAY(st_byte_range) pieces; /* of `held`: each column of each batch */
    uint64_t bytes;                 /* of the open group, once its last batch is put */
    bool is_open;
} fg_groups;

sluice_status fg_groups_begin_batch(fg_groups *groups, const st_arrow_batch *batch, uint64_t body_length,
                                    sluice_error *err);
sluice_status fg_groups_note_buffer(fg_groups *groups, const void *bytes, size_t length, sluice_error *err);
/* Holds the bytes of an open group, and writes any others. */
sluice_status fg_groups_put(fg_groups *groups, const void *bytes, size_t length, sluice_error *err);
sluice_status fg_groups_flush(fg_groups *groups, sluice_error *err);
void fg_groups_free(fg_groups *groups);

#endif

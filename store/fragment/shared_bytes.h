/*
 * Bytes with several owners, all in one thread: a generation as it came from the pool's news, and the lists that name
 * the rows attached to it. The last owner frees them.
 */
#ifndef STORE_FRAGMENT_SHARED_BYTES_H
#define STORE_FRAGMENT_SHARED_BYTES_H

#include "platform/buffer.h"

typedef struct st_shared_bytes {
    pf_buffer bytes;
    uint32_t owners;
} st_shared_bytes;

/* Empty, with one owner; NULL without memory. */
st_shared_bytes *st_shared_bytes_new(void);
void st_shared_bytes_release(st_shared_bytes *shared); /* NULL allowed */

#endif

/*
 * Bytes with several owners (shared_bytes.h).
 */
#include "store/fragment/shared_bytes.h"

#include <stdlib.h>

st_shared_bytes *st_shared_bytes_new(void)
{
    st_shared_bytes *shared = calloc(1, sizeof(*shared));
    if (shared)
        shared->owners = 1;
    return shared;
}

void st_shared_bytes_release(st_shared_bytes *shared)
{
    if (!shared || --shared->owners > 0)
        return;
    pf_buffer_free(&shared->bytes);
    free(shared);
}

/* Leases (unpacked.h). Memory that a lease has taken over is the consumer's, and no longer counts as unpacked. */
#include "platform/array.h"
#include "store/fragment/fragment_impl.h"
#include "store/fragment/unpacked.h"
#include <stdatomic.h>

struct st_lease {
    atomic_uint holds; /* one of which is the fragment's, until it ends the lease */
    st_fragment *fragment;
    st_ipc_owned columns, slices;
};

sluice_status st_fragment_lease(st_fragment *fragment, st_lease **ret_lease, sluice_error *err)
{
    if (!fragment->lease) {
        PF_TRY(PF_NEW(fragment->lease, 1, err));
        fragment->lease->holds = 1;
        fragment->lease->fragment = fragment;
    }
    *ret_lease = fragment->lease;
    return SLUICE_OK;
}

void st_lease_hold(st_lease *lease)
{
    st_fragment_hold(lease->fragment);
    lease->holds++;
}

static void drop_hold(st_lease *lease)
{
    if (--lease->holds > 0)
        return;
    st_ipc_owned_free(&lease->columns);
    st_ipc_owned_free(&lease->slices);
    free(lease);
}

void st_lease_release(st_lease *lease)
{
    st_fragment *fragment = lease->fragment;

    drop_hold(lease);
    st_fragment_close(fragment);
}

void fg_release_memory(st_fragment *fragment, st_ipc_owned *memory)
{
    st_lease *lease = fragment->lease;

    st_unpacked_remove(memory->unpacked);
    if (!lease || lease->holds == 1) {
        st_ipc_owned_free(memory);
        return;
    }
    st_ipc_owned *taken = memory == &fragment->owned ? &lease->columns : &lease->slices;
    PF_ASSERT(taken->count == 0);
    *taken = *memory;
    *memory = (st_ipc_owned){0};
}

void fg_end_lease(st_fragment *fragment)
{
    if (fragment->lease)
        drop_hold(fragment->lease);
    fragment->lease = NULL;
}

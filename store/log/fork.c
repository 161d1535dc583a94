/* Compares two copies of a log to find where they diverge (store/log/fork.h). */
#include "store/log/fork.h"
#include "store/log/internal.h"
#include <stdlib.h>

typedef struct fork_search {
    const st_segment *active; /* of the local log */
    st_stop *stops;           /* its earlier segments; those from `count` on are too new */
    size_t count;
    uint64_t found;
} fork_search;

/* The remote log's segments come newest first. */
static void compare_segment(fork_search *search, uint64_t number, const pf_sha256 *opening)
{
    while (search->count > 0 && search->stops[search->count - 1].at.number > number)
        search->count--;
    const pf_sha256 *own = number >= search->active->number || search->count == 0
                               ? &search->active->opening
                               : &search->stops[search->count - 1].at.opening;
    if (!search->found && pf_sha256_equal(own, opening)) /* the digest covers the number */
        search->found = number;
}

sluice_status st_log_find_fork(st_log *local, st_log *remote, uint64_t *ret_segment, sluice_error *err)
{
    fork_search search = {.active = &local->active};
    const st_segment *newest = &remote->active;
    st_stop *older = NULL;
    size_t count = 0;
    PF_TRY(st_log_stops(local, &search.stops, &search.count, err));
    compare_segment(&search, newest->number, &newest->opening);
    for (uint32_t i = newest->earlier_count; i-- > 0;)
        compare_segment(&search, newest->earlier[i].number, &newest->earlier[i].opening);
    const sluice_status status = search.found ? SLUICE_OK : st_log_stops(remote, &older, &count, err);
    for (size_t i = count; i-- > 0;)
        compare_segment(&search, older[i].at.number, &older[i].at.opening);
    free(older);
    free(search.stops);
    *ret_segment = search.found;
    return status;
}

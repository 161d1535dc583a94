/* See borrow_pause.h. */
#include "worker/load/borrow_pause.h"
#include "platform/bytes.h"
#include "store/fragment/cache_note.h"
#include "store/graph/transaction.h"
#include "store/read/reader.h"

#define PATH    "cache/borrow-pause"
#define WAIT_MS 30000

enum { INCARNATION_AT = 0, START_AT = 8, END_AT = 16, NOTE_BYTES = 24 };

/* The pause reaches as far into the past, since another machine's clock may be behind. */
sluice_status wk_borrowing_pause(st_graph *graph, uint64_t incarnation, int64_t duration_us, sluice_error *err)
{
    const int64_t now_us = pf_wall_us();
    st_cache_note wanted = {.volume = st_graph_volume(graph), .path = PATH, .length = NOTE_BYTES};
    pf_put_u64(wanted.bytes + INCARNATION_AT, incarnation);
    pf_put_u64(wanted.bytes + START_AT, (uint64_t)(now_us - duration_us));
    pf_put_u64(wanted.bytes + END_AT, (uint64_t)(now_us + duration_us));
    return st_graph_transact(graph, st_cache_note_store, &wanted, pf_deadline_in_ms(WAIT_MS), err);
}

sluice_status wk_borrowing_is_paused(const st_snapshot *base, bool *ret_paused, sluice_error *err)
{
    st_cache_note found = {.volume = st_graph_volume(base->graph), .path = PATH, .length = NOTE_BYTES};
    PF_TRY(st_cache_note_read(&found, err));
    const uint64_t now_us = (uint64_t)pf_wall_us();
    *ret_paused = pf_get_u64(found.bytes + INCARNATION_AT) == base->view->incarnation &&
                  pf_get_u64(found.bytes + START_AT) <= now_us && now_us < pf_get_u64(found.bytes + END_AT);
    return SLUICE_OK;
}

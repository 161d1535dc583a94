/* See borrow_pause.h. */
#include "worker/load/borrow_pause.h"
#include "platform/bytes.h"
#include "store/fragment/table_files.h"
#include "store/graph/transaction.h"
#include "store/read/reader.h"

#define PATH    "cache/borrow-pause"
#define WAIT_MS 30000

enum { INCARNATION_AT = 0, START_AT = 8, END_AT = 16, NOTE_BYTES = 24 };

typedef struct note {
    pf_volume *volume;
    uint8_t bytes[NOTE_BYTES];
} note;

static sluice_status store_note(void *context, sluice_error *err)
{
    const note *wanted = context;
    pf_file *file = NULL;
    PF_TRY(st_directory_make(wanted->volume, "cache", err));
    sluice_status status = pf_create(wanted->volume, PATH, &file, err);
    if (status == SLUICE_ALREADY_EXISTS) {
        pf_error_clear(err);
        status = pf_open(wanted->volume, PATH, PF_WRITE, &file, err);
    }
    PF_TRY(status);
    status = pf_write(file, 0, wanted->bytes, NOTE_BYTES, err);
    const sluice_status closed = pf_close(file, status == SLUICE_OK ? err : NULL);
    return status == SLUICE_OK ? closed : status;
}

/* The pause reaches as far into the past, since another machine's clock may be behind. */
sluice_status wk_borrowing_pause(st_graph *graph, uint64_t incarnation, int64_t duration_us, sluice_error *err)
{
    const int64_t now_us = pf_wall_us();
    note wanted = {.volume = st_graph_volume(graph)};
    pf_put_u64(wanted.bytes + INCARNATION_AT, incarnation);
    pf_put_u64(wanted.bytes + START_AT, (uint64_t)(now_us - duration_us));
    pf_put_u64(wanted.bytes + END_AT, (uint64_t)(now_us + duration_us));
    return st_graph_transact(graph, store_note, &wanted, pf_deadline_in_ms(WAIT_MS), err);
}

sluice_status wk_borrowing_is_paused(const st_snapshot *base, bool *ret_paused, sluice_error *err)
{
    note found = {.volume = st_graph_volume(base->graph)};
    pf_file *file = NULL;
    PF_TRY(pf_is_there(found.volume, PATH, ret_paused, err));
    if (!*ret_paused)
        return SLUICE_OK;
    PF_TRY(pf_open(found.volume, PATH, PF_READ, &file, err));
    const sluice_status status = pf_read(file, 0, found.bytes, NOTE_BYTES, &(size_t){0}, err);
    (void)pf_close(file, NULL); /* only read */
    const uint64_t now_us = (uint64_t)pf_wall_us();
    *ret_paused = pf_get_u64(found.bytes + INCARNATION_AT) == base->view->incarnation &&
                  pf_get_u64(found.bytes + START_AT) <= now_us && now_us < pf_get_u64(found.bytes + END_AT);
    return status;
}

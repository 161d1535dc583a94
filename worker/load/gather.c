/* See gather.h. */
#include "worker/load/gather.h"

#include <string.h>

sluice_status wk_gather_open(wk_gather *gather, const wk_match *like, uint64_t number, sluice_error *err)
{
    wk_upsert *layout = &gather->layout;

    *gather = (wk_gather){0};
    PF_TRY(wk_upsert_open(layout, like, err));
    for (uint32_t i = layout->endpoints; i < layout->count; i++)
        layout->specs[i].nullable = true; /* an absent value */
    wk_sink_setup setup = {.count = layout->count, .number = number, .scratch = true};
    return wk_upsert_output_open(&gather->out, layout, "", &setup, err);
}

void wk_gather_close(wk_gather *gather)
{
    wk_upsert_output_close(&gather->out);
    wk_upsert_close(&gather->chunk);
    wk_upsert_close(&gather->layout);
    pf_buffer_free(&gather->absent);
}

sluice_status wk_gather_add(wk_gather *gather, const wk_staged *chunk, const char *absent, uint64_t position,
                            sluice_error *err)
{
    static const uint8_t none[WK_ABSENT_BYTES];
    wk_upsert *from = &gather->chunk;

    if (from->slice.staged != chunk) {
        wk_match slice = gather->layout.slice;
        slice.staged = chunk;
        wk_upsert_close(from);
        PF_TRY(wk_upsert_open(from, &slice, err));
        PF_TRY(wk_upsert_open_rows(from, err));
    }
    PF_TRY(wk_upsert_select(from, absent, position, position + 1, err));
    PF_ASSERT(from->stride <= sizeof none);
    PF_TRY(pf_buffer_append(&gather->absent, absent ? from->absent.data : none, from->stride, err));
    PF_TRY(wk_upsert_copy(from, position, &gather->out, err));
    return wk_upsert_keep_row(&gather->out, err);
}

sluice_status wk_gather_finish(wk_gather *gather, const char *absent, wk_staged *ret_chunk, sluice_error *err)
{
    *ret_chunk = (wk_staged){.table = gather->layout.slice.type->table};
    PF_TRY(wk_upsert_flush(&gather->out, err));
    PF_TRY(wk_sink_finish(gather->out.sink, &ret_chunk->add, err));
    ret_chunk->records = ret_chunk->add.fragment.rows;
    return wk_spool_put(gather->layout.slice.spool, absent, gather->absent.data, gather->absent.length, NULL, err);
}

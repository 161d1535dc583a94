/* Moves a log's horizon, and tells which generations and segments it has dropped (store/log/horizon.h). */
#include "store/log/horizon.h"
#include "store/log/internal.h"

#include "platform/array.h"
#include "platform/check.h"
#include <inttypes.h>

uint64_t st_log_horizon(const st_log *log)
{
    return log->active.horizon.segment ? log->active.horizon.generation : log->active.oldest;
}

const st_stop *st_horizon_seek(const st_horizon *horizon, uint64_t number)
{
    for (uint32_t i = horizon->spared_count; i-- > 0;) {
        const st_stop *stop = &horizon->spared[i];
        if (stop->at.first <= number && stop->at.first <= stop->last)
            return stop;
    }
    return NULL;
}

uint64_t st_log_known_until(const st_log *log, uint64_t number)
{
    if (number >= log->active.horizon.generation || number < log->active.oldest)
        return number;
    const st_stop *stop = st_horizon_seek(&log->active.horizon, number);
    if (!stop)
        return log->active.oldest - 1;
    return number < stop->last ? number : stop->last;
}

bool st_horizon_has_dropped(const st_horizon *horizon, uint64_t segment)
{
    bool dropped = segment < horizon->segment;
    for (uint32_t i = 0; dropped && i < horizon->spared_count; i++)
        dropped = horizon->spared[i].at.number != segment;
    return dropped;
}

uint64_t st_log_dropped_count(const st_log *log)
{
    const st_horizon *horizon = &log->active.horizon;
    return horizon->segment ? horizon->segment - 1 - horizon->spared_count : 0;
}

uint64_t st_log_base(const st_log *log)
{
    return log->active.base;
}

bool st_log_switch_is_durable(const st_log *log)
{
    return log->mark.segment == log->active.number;
}

sluice_status st_log_fail_dropped(const st_log *log, uint64_t number, sluice_error *err)
{
    pf_fail(err, SLUICE_NOT_FOUND, "generation %" PRIu64 " has expired, and gc has dropped its metadata", number);
    pf_details(err, "{\"collected\":true,\"incarnation\":\"%" PRIu64 "\",\"generation\":\"%" PRIu64 "\"}",
               log->incarnation, number);
    pf_hint(err, "`sluice log GRAPH` lists the remaining commits; an earlier backup may still have this one");
    return SLUICE_NOT_FOUND;
}

/* Opens the segment that lists no earlier one. It stays zeroed if that is the active segment. */
static sluice_status open_first(st_log *log, st_segment *ret_segment, sluice_error *err)
{
    PF_ASSERT(log->active.horizon.segment == 0);
    for (const st_segment *from = &log->active; from->earlier_count > 0; from = ret_segment) {
        st_segment next = {0};
        const sluice_status status = st_log_open_earlier(log, from, 0, &next, err);
        st_segment_close(ret_segment);
        PF_TRY(status);
        *ret_segment = next;
    }
    return SLUICE_OK;
}

sluice_status st_log_read_first_opening(st_log *log, st_record *ret_record, sluice_error *err)
{
    st_segment first = {0};
    PF_TRY(open_first(log, &first, err));
    const sluice_status status = st_segment_read_opening(first.number ? &first : &log->active, ret_record, err);
    st_segment_close(&first);
    return status;
}

sluice_status st_log_select_dropped(st_log *log, uint64_t *segments, size_t *count, sluice_error *err)
{
    st_horizon horizon = log->active.horizon;
    size_t dropped = 0;
    if (log->incarnation == 0 && log->active.oldest > 1 && *count > 0) {
        st_segment first = {0};
        PF_TRY(open_first(log, &first, err));
        horizon.segment = first.number ? first.number : log->active.number;
        st_segment_close(&first);
    }
    for (size_t i = 0; i < *count; i++)
        if (st_horizon_has_dropped(&horizon, segments[i]))
            segments[dropped++] = segments[i];
    *count = dropped;
    return SLUICE_OK;
}

static sluice_status append_digests(st_segment *segment, uint64_t *next, uint64_t last, size_t length,
                                    pf_buffer *digests, sluice_error *err)
{
    PF_TRY(st_segment_index_back(segment, st_segment_first(segment), err));
    for (; *next <= last; ++*next) {
        const st_entry *entry = st_segment_find(segment, *next);
        if (!entry)
            return st_segment_corrupt(segment, "a record is missing", err);
        PF_TRY(pf_buffer_append(digests, entry->own.bytes, length, err));
    }
    return SLUICE_OK;
}

sluice_status st_log_list_digests(st_log *log, size_t length, pf_buffer *digests, sluice_error *err)
{
    st_stop *stops = NULL;
    size_t count = 0;
    uint64_t next = st_log_first(log);
    PF_ASSERT(log->incarnation == 0 && length <= sizeof(pf_sha256));
    sluice_status status = st_log_stops(log, &stops, &count, err);
    for (size_t i = 0; i < count && status == SLUICE_OK; i++) {
        st_segment segment = {0};
        status = st_log_open_stop(log, &stops[i].at, stops[i].last, &segment, err);
        if (status == SLUICE_OK)
            status = append_digests(&segment, &next, stops[i].last, length, digests, err);
        st_segment_close(&segment);
    }
    free(stops);
    PF_TRY(status);
    return append_digests(&log->active, &next, st_segment_end_number(&log->active), length, digests, err);
}

sluice_status st_log_drop(st_log *log, uint64_t horizon, const uint64_t *spared, size_t spared_count,
                          const st_opening_source *opening, sluice_error *err)
{
    st_opening_line line = {0};
    st_earlier *earlier = NULL;
    st_stop *stops = NULL;
    size_t count = 0;
    sluice_status status;

    PF_ALWAYS(log->incarnation != 0 && log->active.version == ST_FORMAT);
    PF_ALWAYS(horizon >= log->active.horizon.segment && horizon <= log->active.number);
    PF_TRY(st_log_stops(log, &stops, &count, err));
    PF_GOTO(status, done, st_log_next_line(log, &line, &earlier, err));
    line.horizon = (st_horizon){.segment = horizon, .generation = st_segment_first(&log->active), .spared = stops};
    for (size_t i = 0; i < count; i++) {
        if (stops[i].at.number == horizon)
            line.horizon.generation = stops[i].at.first;
        if (line.horizon.spared_count < spared_count && stops[i].at.number == spared[line.horizon.spared_count])
            stops[line.horizon.spared_count++] = stops[i];
    }
    PF_ALWAYS(line.horizon.spared_count == spared_count && (spared_count == 0 || spared[spared_count - 1] < horizon));
    PF_ALWAYS(line.horizon.generation <= st_segment_end_number(&log->active));
    for (; line.earlier->number < horizon; line.earlier_count--)
        line.earlier++;
    status = st_log_rotate_with(log, &line, opening, err);
done:
    free(earlier);
    free(stops);
    return status;
}

sluice_status st_log_restart(st_log *log, const st_opening_source *opening, sluice_error *err)
{
    PF_ALWAYS(log->incarnation == 0);
    return st_log_rotate_with(log, &(st_opening_line){.oldest = st_segment_end_number(&log->active) + 1}, opening, err);
}

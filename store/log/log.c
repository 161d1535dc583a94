/*
 * Implements a handle on a log: opens it, refreshes it to see new records, and reads a generation by its number.
 *
 * A refresh reads the watermark first, then CURRENT, and then the chain of records. Writers update the watermark last,
 * so everything that it refers to was written before it. If the tail is below the watermark, or CURRENT names an older
 * segment than the watermark does, the cause is therefore damage and never a race.
 *
 * Restoring a backup in place can replace the history that an open handle has indexed. So when the watermark changes,
 * the digests must prove that it continues the indexed chain. If they do not, the handle rereads the header of the last
 * record that it knew to be durable. If that record is gone, or the watermark contradicts the index, this refresh and
 * all later ones fail with FENCED.
 *
 * Lock rule: nothing here waits for a lock, and a read-only handle writes nothing.
 *
 * All files of a log may be parked (platform/volume/parking.h), so any number of logs can be open.
 */
#include "store/log/internal.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "store/log/increment.h"
#include "store/log/parked.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

static sluice_status log_corrupt(const st_log *log, const char *what, sluice_error *err)
{
    sluice_status status = pf_fail(err, SLUICE_CORRUPT,
                                   "the log of branch incarnation %" PRIu64 ": %s (acknowledged "
                                   "generation %" PRIu64 ", found %" PRIu64 ")",
                                   log->incarnation, what, log->mark.number, st_segment_end_number(&log->active));
    pf_details(err, "{\"incarnation\":\"%" PRIu64 "\",\"segment\":\"%" PRIu64 "\",\"acknowledged\":\"%" PRIu64 "\"}",
               log->incarnation, log->active.number, log->mark.number);
    pf_hint(err, "`sluice verify GRAPH` lists the damage; nothing was changed");
    return status;
}

/* The error of opening a segment that has to be there. */
static sluice_status missing_is_corrupt(const st_log *log, uint64_t segment, sluice_status status,
                                        const sluice_error *why, sluice_error *err)
{
    if (status == SLUICE_NOT_FOUND)
        return pf_fail(err, SLUICE_CORRUPT, "log segment %" PRIu64 " of branch incarnation %" PRIu64 " is missing",
                       segment, log->incarnation);
    if (err)
        *err = *why;
    return status;
}

static sluice_status open_whole(const st_log *log, st_segment *ret_segment, sluice_error *err)
{
    const st_current *named = &log->current;
    st_prefix stored;
    if (log->access == PF_READ)
        return st_segment_open(log->volume, log->folder, named->segment, log->incarnation, &named->opening, PF_READ,
                               ST_FROM_CACHE, ret_segment, err);
    PF_TRY(st_prefix_read(log, &stored, err));
    return st_segment_open_after(log->volume, log->folder, named->segment, log->incarnation, &named->opening, stored,
                                 ret_segment, err);
}

/* Opens the segment that CURRENT names. One that is gone was collected meanwhile if CURRENT moved on. */
static sluice_status open_named(st_log *log, st_segment *ret_segment, sluice_error *err)
{
    sluice_error local = {0};
    st_current now;
    if (log->cut) {
        sluice_status status =
            st_segment_open_until(log->volume, log->folder, log->until.segment, log->incarnation, &log->until.opening,
                                  log->until.number, log->access, ret_segment, &local);
        return status == SLUICE_OK ? status : missing_is_corrupt(log, log->until.segment, status, &local, err);
    }
    if (log->access == PF_READ && log->mark.segment == log->current.segment) {
        bool opened = false;
        if (st_segment_open_from(log->volume, log->folder, &log->mark, log->incarnation, &log->current.opening,
                                 ret_segment, &opened, NULL) == SLUICE_OK &&
            opened)
            return SLUICE_OK;
    }
    for (;;) {
        bool next = log->active.number != 0 && log->current.segment == log->active.number + 1;
        uint64_t check = log->mark.segment == log->current.segment ? log->mark.place.opening_check : 0;
        sluice_status status =
            next ? st_segment_open_next(log->volume, log->folder, log->current.segment, log->incarnation,
                                        &log->current.opening, log->access, check, ret_segment, &local)
                 : open_whole(log, ret_segment, &local);
        if (status == SLUICE_OK)
            return status;
        if (st_current_read(log->current_file, ST_FROM_CACHE, &now, NULL) != SLUICE_OK ||
            now.segment == log->current.segment)
            return missing_is_corrupt(log, log->current.segment, status, &local, err);
        log->current = now;
    }
}

/* The chain that we know goes on in `next`: it does not begin behind us in another way. */
static bool continues_ours(const st_log *log, st_segment *next)
{
    uint64_t number = st_segment_end_number(&log->active);
    const pf_sha256 *digest = st_segment_end_digest(&log->active);
    if (next->base == number)
        return pf_sha256_equal(&next->base_digest, digest);
    if (next->base > number) /* generations came in between, in segments that we did not see */
        return true;
    if (st_segment_index_back(next, number, NULL) != SLUICE_OK)
        return false;
    const st_entry *entry = st_segment_find(next, number);
    return entry && pf_sha256_equal(&entry->own, digest);
}

/* The segment that we knew becomes an earlier one; its index stays at hand. */
/* Takes the segment over, also on failure. The least recently used one goes if there are `most`. */
static sluice_status keep_old(st_log *log, st_segment *segment, size_t most, sluice_error *err)
{
    if (log->old_count < most && PF_APPEND(log->old, log->old_count, err, (st_segment){0}) != SLUICE_OK) {
        st_segment_close(segment);
        return SLUICE_RESOURCE_LIMIT;
    }
    st_segment_close(&log->old[log->old_count - 1]);
    memmove(log->old + 1, log->old, (log->old_count - 1) * sizeof(log->old[0]));
    log->old[0] = *segment;
    *segment = (st_segment){0};
    return SLUICE_OK;
}

void st_log_adopt(st_log *log, st_segment *segment)
{
    /* Only an index that reaches up to the next segment is one of the whole segment. */
    if (log->active.number != 0 && st_segment_end_number(&log->active) == segment->base)
        (void)keep_old(log, &log->active, ST_LOG_OLD_OPEN, NULL); /* else it is opened again */
    st_segment_close(&log->active);
    log->active = *segment;
    *segment = (st_segment){0};
    for (size_t i = 0; i < log->old_count; i++) /* an open file would keep its space after gc */
        if (log->old[i].base + 1 < log->active.oldest ||
            st_horizon_has_dropped(&log->active.horizon, log->old[i].number))
            st_segment_close(&log->old[i]);
}

/* A writer that others overtook at the end of a segment will want its last records: they are followed, so that it need
 * not be indexed anew. Where that fails it is. */
static void finish_index(st_log *log, const st_segment *next)
{
    st_segment *last = &log->active;
    if (log->access != PF_WRITE || last->number == 0 || next->number != last->number + 1 || next->repeats ||
        next->base <= st_segment_end_number(last))
        return;
    last->capped = true;
    last->cap = next->base;
    sluice_status status = st_segment_follow(last, NULL);
    if (status != SLUICE_OK || !pf_sha256_equal(st_segment_end_digest(last), &next->base_digest))
        st_segment_close(last);
}

static sluice_status fail_overwritten(st_log *log, sluice_error *err)
{
    log->overwritten = true;
    pf_error_clear(err);
    pf_fail(err, SLUICE_FENCED, "the graph's files were overwritten while it was open");
    pf_hint(err, "open the graph again; close all handles before restoring a backup");
    return SLUICE_FENCED;
}

/* Is the record that the watermark named `before` gone from the active segment? A segment that cannot be read, because
 * gc has removed it from an object store, is no evidence. */
static bool has_lost(const st_log *log, const st_mark *before)
{
    bool has = true;
    return st_segment_still_has(&log->active, before->number, &has, NULL) == SLUICE_OK && !has;
}

static sluice_status follow_active(st_log *log, const st_mark *before, sluice_error *err)
{
    if (!pf_sha256_equal(&log->active.opening, &log->current.opening))
        return log_corrupt(log, "CURRENT names another opening record of the same segment", err);
    sluice_status status = st_segment_follow(&log->active, err);
    bool proven = log->mark.number > before->number && log->mark.number <= st_segment_end_number(&log->active);
    if (memcmp(before, &log->mark, offsetof(st_mark, damaged)) != 0 &&
        (st_segment_contradicts(&log->active, &log->mark) || (!proven && has_lost(log, before))))
        return fail_overwritten(log, err);
    return status;
}

static sluice_status follow_switch(st_log *log, const st_mark *before, sluice_error *err)
{
    st_segment next = {0};
    if (log->current.segment < log->active.number)
        return log_corrupt(log, "CURRENT names an older segment than before", err);
    PF_TRY(open_named(log, &next, err));
    bool continues = log->active.number == 0 || continues_ours(log, &next);
    bool proven = continues && next.base <= st_segment_end_number(&log->active);
    bool lost = !proven && has_lost(log, before);
    if (lost || !continues) {
        st_segment_close(&next);
        return lost ? fail_overwritten(log, err)
                    : log_corrupt(log, "the new segment does not continue the old one", err);
    }
    finish_index(log, &next);
    st_log_adopt(log, &next);
    return SLUICE_OK;
}

/* Only the watermark tells an interrupted append from a damaged commit. */
static sluice_status check_clean_tail(const st_log *log, sluice_error *err)
{
    uint8_t bytes[ST_RECORD_HEAD];
    size_t got = 0;
    PF_TRY(pf_read(log->active.file, log->active.end, bytes, sizeof bytes, &got, err));
    if (st_bytes_are_zero(bytes, got))
        return SLUICE_OK;
    (void)log_corrupt(log, "both its newest record and the durable watermark are damaged", err);
    pf_hint(err, "restore a backup, or remove %s/acknowledged in the graph's directory to go on without that record",
            log->folder);
    return SLUICE_CORRUPT;
}

static sluice_status look(st_log *log, sluice_error *err)
{
    const st_mark before = log->mark;
    if (log->overwritten)
        return fail_overwritten(log, err);
    if (log->cut) {
        log->mark = (st_mark){.number = log->until.number, .segment = log->until.segment};
        log->current = (st_current){.segment = log->until.segment, .opening = log->until.opening};
    } else {
        PF_TRY(st_mark_read(log->volume, log->folder, log->access, &log->mark_file, &log->mark, err));
        PF_TRY(st_current_read(log->current_file, ST_FROM_CACHE, &log->current, err));
    }
    PF_TRY(log->active.number == log->current.segment ? follow_active(log, &before, err)
                                                      : follow_switch(log, &before, err));
    if (st_segment_end_number(&log->active) < log->mark.number)
        return log_corrupt(log, "its tail is below the durable watermark", err);
    if (log->active.number < log->mark.segment)
        return log_corrupt(log, "CURRENT names an older segment than was acknowledged", err);
    return log->mark.damaged ? check_clean_tail(log, err) : SLUICE_OK;
}

sluice_status st_log_refresh(st_log *log, sluice_error *err)
{
    PF_ERROR(local);
    sluice_status status = look(log, &local);
    if (status == SLUICE_CORRUPT) /* a record is called damaged only after it was read again */
        return look(log, err);
    if (status != SLUICE_OK && err)
        *err = local;
    return status;
}

sluice_status st_log_catch_up(st_log *log, sluice_error *err)
{
    st_mark mark;

    PF_ASSERT(!log->cut);
    PF_TRY(st_mark_read(log->volume, log->folder, log->access, &log->mark_file, &mark, err));
    bool known = mark.segment == log->active.number && mark.number <= st_segment_end_number(&log->active);
    return known ? SLUICE_OK : st_log_refresh(log, err);
}

sluice_status st_log_read_watermark(st_log *log, uint64_t *ret_number, sluice_error *err)
{
    st_mark mark;
    PF_TRY(st_mark_read(log->volume, log->folder, log->access, &log->mark_file, &mark, err));
    *ret_number = mark.number;
    return mark.segment ? SLUICE_OK : pf_fail(err, SLUICE_NOT_FOUND, "the durable watermark is missing");
}

static sluice_status open_log(pf_volume *volume, const char *folder, uint64_t incarnation, pf_access access,
                              const st_log_cut *until, st_log **ret_log, sluice_error *err)
{
    sluice_status status;
    st_log *log = calloc(1, sizeof(*log));
    if (!log)
        return pf_fail_memory(err);
    log->volume = volume;
    log->incarnation = incarnation;
    log->access = access;
    PF_ALWAYS(strlen(folder) < sizeof(log->folder));
    memcpy(log->folder, folder, strlen(folder));
    if (until) {
        log->cut = true;
        log->until = *until;
    } else {
        PF_GOTO(status, failed, st_current_open(volume, folder, access, &log->current_file, err));
        pf_allow_parking(log->current_file, PF_PARK_SYNCED);
    }
    PF_GOTO(status, failed, st_log_refresh(log, err));
    if (until && !pf_sha256_equal(st_segment_end_digest(&log->active), &until->digest)) {
        status = log_corrupt(log, "the log was replaced", err);
        goto failed;
    }
    *ret_log = log;
    return SLUICE_OK;
failed:
    st_log_close(log);
    return status;
}

sluice_status st_log_open(pf_volume *volume, const char *folder, uint64_t incarnation, pf_access access,
                          st_log **ret_log, sluice_error *err)
{
    return open_log(volume, folder, incarnation, access, NULL, ret_log, err);
}

sluice_status st_log_open_at(pf_volume *volume, const char *folder, const st_log_cut *until, st_log **ret_log,
                             sluice_error *err)
{
    return open_log(volume, folder, until->incarnation, PF_READ, until, ret_log, err);
}

sluice_status st_log_advance(st_log *log, const st_log_cut *until, sluice_error *err)
{
    if (!log->cut)
        return pf_fail(err, SLUICE_NOT_FOUND, "the log was not in the earlier cut");
    log->until = *until;
    if (until->segment == log->active.number)
        log->active.cap = until->number;
    PF_TRY(st_log_refresh(log, err));
    return pf_sha256_equal(st_segment_end_digest(&log->active), &until->digest)
               ? SLUICE_OK
               : log_corrupt(log, "the log was replaced", err);
}

void st_log_close(st_log *log)
{
    if (!log)
        return;
    (void)st_log_sync_mark(log, NULL); /* it may lag behind: an older mark only hides less */
    (void)pf_close(log->current_file, NULL);
    (void)pf_close(log->mark_file, NULL);
    st_segment_close(&log->active);
    for (size_t i = 0; i < log->old_count; i++)
        st_segment_close(&log->old[i]);
    pf_buffer_free(&log->record);
    free(log->old);
    free(log);
}

st_log_position st_log_end(const st_log *log)
{
    return (st_log_position){.number = st_segment_end_number(&log->active),
                             .digest = *st_segment_end_digest(&log->active),
                             .segment = log->active.number,
                             .acknowledged = log->mark.number};
}

uint64_t st_log_incarnation(const st_log *log)
{
    return log->incarnation;
}

unsigned st_log_version(const st_log *log)
{
    return log->active.version;
}

const pf_sha256 *st_log_recent_digest(st_log *log, uint64_t number)
{
    if (st_segment_index_back(&log->active, number, NULL) != SLUICE_OK)
        return NULL;
    const st_entry *entry = st_segment_find(&log->active, number);
    for (size_t i = 0; !entry && i < log->old_count; i++)
        if (log->old[i].number + 1 == log->active.number && !log->old[i].collected)
            entry = st_segment_find(&log->old[i], number);
    return entry ? &entry->own : NULL;
}

uint64_t st_log_first(const st_log *log)
{
    return log->active.oldest;
}

sluice_status st_log_read_whole(st_log *log, sluice_error *err)
{
    st_segment whole = {0};
    if (!log->active.from_mark)
        return SLUICE_OK;
    PF_TRY(st_segment_open(log->volume, log->folder, log->active.number, log->incarnation, &log->active.opening,
                           log->access, ST_FROM_CACHE, &whole, err));
    if (st_segment_end_number(&whole) < st_segment_end_number(&log->active)) {
        st_segment_close(&whole);
        return log_corrupt(log, "a record before its tail is damaged", err);
    }
    st_segment_close(&log->active);
    log->active = whole;
    return SLUICE_OK;
}

/* ---- reading by number ---- */

/* Has gc removed the segment while its file was parked? */
static bool is_gone(const st_segment *segment)
{
    return segment->file && pf_unpark(segment->file, NULL) == SLUICE_NOT_FOUND;
}

sluice_status st_log_unpark(st_log *log, sluice_error *err)
{
    return is_gone(&log->active) ? st_log_refresh(log, err) : SLUICE_OK;
}

uint64_t st_segment_last_of(const st_segment *from, uint32_t i)
{
    uint64_t next = i + 1 < from->earlier_count ? from->earlier[i + 1].first : st_segment_first(from);
    return next - 1;
}

sluice_status st_log_open_stop(const st_log *log, const st_earlier *earlier, uint64_t last, st_segment *ret_segment,
                               sluice_error *err)
{
    sluice_error local = {0};
    if (st_horizon_has_dropped(&log->active.horizon, earlier->number))
        return st_log_fail_dropped(log, last, err);
    sluice_status status = st_segment_index(log->volume, log->folder, earlier->number, log->incarnation,
                                            &earlier->opening, last, ret_segment, &local);
    /* In a backup, the lineage may have arrived beside a segment that was copied while it was still active. */
    st_segment lineage = {0};
    if (status == SLUICE_OK && st_segment_end_number(ret_segment) < last &&
        st_lineage_open(log->volume, log->folder, earlier->number, log->incarnation, &earlier->opening, &lineage,
                        NULL) == SLUICE_OK) {
        st_segment_close(ret_segment);
        *ret_segment = lineage;
    }
    if (status == SLUICE_NOT_FOUND) { /* its lineage was whole before it went */
        local = (sluice_error){0};
        status = st_lineage_open(log->volume, log->folder, earlier->number, log->incarnation, &earlier->opening,
                                 ret_segment, &local);
    }
    return status == SLUICE_OK ? status : missing_is_corrupt(log, earlier->number, status, &local, err);
}

sluice_status st_log_open_earlier(const st_log *log, const st_segment *from, uint32_t i, st_segment *ret_segment,
                                  sluice_error *err)
{
    return st_log_open_stop(log, &from->earlier[i], st_segment_last_of(from, i), ret_segment, err);
}

/* The same from what is open, or from disk; it stays open. */
static sluice_status open_cached(st_log *log, st_stop stop, const st_segment **ret_segment, sluice_error *err)
{
    st_segment segment = {0};
    for (size_t k = 0; k < log->old_count; k++) {
        if (log->old[k].number != stop.at.number)
            continue;
        if (is_gone(&log->old[k])) {
            st_segment_close(&log->old[k]);
            break;
        }
        segment = log->old[k];
        memmove(log->old + 1, log->old, k * sizeof(log->old[0]));
        log->old[0] = segment;
        PF_TRY(st_segment_index_back(&log->old[0], st_segment_first(&log->old[0]), err));
        *ret_segment = &log->old[0];
        return SLUICE_OK;
    }
    PF_TRY(st_log_open_stop(log, &stop.at, stop.last, &segment, err));
    PF_TRY(keep_old(log, &segment, ST_LOG_OLD_MAX, err));
    *ret_segment = &log->old[0];
    return SLUICE_OK;
}

static sluice_status open_earlier(st_log *log, const st_segment *from, uint32_t i, const st_segment **ret_segment,
                                  sluice_error *err)
{
    return open_cached(log, (st_stop){from->earlier[i], st_segment_last_of(from, i)}, ret_segment, err);
}

/* Of the segments that `segment` names, the newest one that begins at or below `number`; else the oldest. */
static uint32_t choose_earlier(const st_segment *segment, uint64_t number)
{
    uint32_t i = segment->earlier_count - 1;
    while (i > 0 && segment->earlier[i].first > number)
        i--;
    return i;
}

static sluice_status not_retained(const st_log *log, uint64_t number, sluice_error *err)
{
    pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_COMMIT,
                "generation %" PRIu64 " of this branch does not exist or is not retained", number);
    pf_details(err, "{\"generation\":\"%" PRIu64 "\",\"incarnation\":\"%" PRIu64 "\"}", number, log->incarnation);
    pf_hint(err, "`sluice log GRAPH` lists the commits");
    return SLUICE_NOT_FOUND;
}

static sluice_status find_in_chain(st_log *log, uint64_t number, const st_segment **ret_segment,
                                   const st_entry **ret_entry, sluice_error *err)
{
    const st_segment *segment = &log->active;
    /* Named by what another process made since this handle looked, or in a segment that it has left since. */
    if (number > st_segment_end_number(segment) || is_gone(segment))
        PF_TRY(st_log_refresh(log, err));
    PF_TRY(st_segment_index_back(&log->active, number, err));
    const st_entry *entry = st_segment_find(segment, number);

    if (!entry && (number > segment->base || number < segment->oldest))
        return not_retained(log, number, err);
    if (!entry && number < segment->horizon.generation) {
        const st_stop *spared = st_horizon_seek(&segment->horizon, number);
        if (!spared || spared->last < number)
            return st_log_fail_dropped(log, number, err);
        PF_TRY(open_cached(log, *spared, &segment, err));
        if (!(entry = st_segment_find(segment, number)))
            return log_corrupt(log, "an earlier segment lacks its last records", err);
    }
    while (!entry) {
        if (segment->earlier_count == 0)
            return not_retained(log, number, err);
        uint32_t i = choose_earlier(segment, number);
        bool covers = segment->earlier[i].first <= number;
        PF_TRY(open_earlier(log, segment, i, &segment, err));
        entry = st_segment_find(segment, number);
        if (!entry && covers)
            return log_corrupt(log, "an earlier segment lacks its last records", err);
    }
    *ret_segment = segment;
    *ret_entry = entry;
    return SLUICE_OK;
}

static bool has_switched(const st_log *log)
{
    st_current now;
    return !log->cut && st_current_read(log->current_file, ST_FROM_CACHE, &now, NULL) == SLUICE_OK &&
           now.segment != log->active.number;
}

/* A missing segment is damage only if the newest opening record has not dropped it. */
static sluice_status find_current(st_log *log, uint64_t number, const st_segment **ret_segment,
                                  const st_entry **ret_entry, sluice_error *err)
{
    for (;;) {
        const sluice_status status = find_in_chain(log, number, ret_segment, ret_entry, err);
        if (status != SLUICE_CORRUPT || !has_switched(log))
            return status;
        pf_error_clear(err);
        PF_TRY(st_log_refresh(log, err));
    }
}

static sluice_status find_entry(st_log *log, uint64_t number, const st_segment **ret_segment,
                                const st_entry **ret_entry, sluice_error *err)
{
    if (!log->salvage)
        return find_current(log, number, ret_segment, ret_entry, err);
    sluice_error cause = {0};
    st_segment found = {0};
    sluice_status status = find_in_chain(log, number, ret_segment, ret_entry, &cause);
    if (status == SLUICE_OK)
        return status;
    if (log->old_count == 0 || !st_segment_find(&log->old[0], number)) {
        PF_TRY(st_log_search_damaged(log, number, &found, err));
        if (found.number == 0) {
            if (err)
                *err = cause;
            return status;
        }
        PF_TRY(keep_old(log, &found, ST_LOG_OLD_OPEN, err));
    }
    *ret_segment = &log->old[0];
    *ret_entry = st_segment_find(&log->old[0], number);
    return SLUICE_OK;
}

sluice_status st_log_read(st_log *log, uint64_t number, st_record *ret_record, sluice_error *err)
{
    const st_segment *segment = NULL;
    const st_entry *entry = NULL;
    PF_TRY(find_entry(log, number, &segment, &entry, err));
    if (segment->collected)
        return not_retained(log, number, err);
    return st_segment_read_entry(segment, entry, ret_record, err);
}

bool st_log_take_followed(st_log *log, uint64_t number, st_record *ret_record)
{
    const st_entry *entry = st_segment_find(&log->active, number);
    return entry && st_segment_take_followed(&log->active, entry, ret_record);
}

sluice_status st_log_read_lineage(st_log *log, uint64_t number, st_record *ret_record, sluice_error *err)
{
    const st_segment *segment = NULL;
    const st_entry *entry = NULL;
    PF_TRY(find_entry(log, number, &segment, &entry, err));
    return st_segment_read_entry(segment, entry, ret_record, err);
}

sluice_status st_log_read_opening_of(st_log *log, uint64_t number, bool behind, st_record *ret_record,
                                     sluice_error *err)
{
    const st_segment *segment = &log->active;
    const st_entry *entry = NULL;
    PF_TRY(st_log_unpark(log, err));
    if (!behind || number != log->active.base)
        PF_TRY(find_entry(log, behind ? number + 1 : number, &segment, &entry, err));
    while (behind && segment->base > number && segment->earlier_count > 0) /* healing repeated the record there */
        PF_TRY(open_earlier(log, segment, choose_earlier(segment, number + 1), &segment, err));
    if (segment->collected || (behind && segment->base != number))
        return not_retained(log, number, err);
    return st_segment_read_opening(segment, ret_record, err);
}

sluice_status st_log_read_opening(st_log *log, st_record *ret_record, sluice_error *err)
{
    PF_TRY(st_log_unpark(log, err));
    return st_segment_read_opening(&log->active, ret_record, err);
}

sluice_status st_log_walk_openings(st_log *log, st_opening_fn *each, void *context, sluice_error *err)
{
    st_segment held = {0};
    sluice_status status = SLUICE_OK;
    for (const st_segment *at = &log->active; status == SLUICE_OK && !at->collected; at = &held) {
        st_record record = {0};
        st_segment next = {0};
        uint64_t number = 0;
        uint32_t i = 0;
        status = st_segment_read_opening(at, &record, err);
        if (status == SLUICE_OK)
            status = each(context, &record, &number, err);
        st_record_free(&record);
        while (i < at->earlier_count && at->earlier[i].first <= number)
            i++;
        if (status != SLUICE_OK || number == 0 || i == at->earlier_count ||
            at->earlier[i].number < log->active.horizon.segment)
            break;
        status = st_log_open_earlier(log, at, i, &next, err);
        st_segment_close(&held);
        held = next;
    }
    st_segment_close(&held);
    return status;
}

/*
 * Writes to a log: appends a record, settles a tail that may not be durable, and switches to a new segment. The caller
 * holds the log's publish lock for all three.
 *
 * An append writes the record at the tail with one write, flushes it once, and then advances the watermark. A crash
 * during the write leaves a torn record, which is ignored and later overwritten. A crash after the write may leave an
 * intact record above the watermark. The next writer settles that record before it appends.
 *
 * Settling writes the records above the watermark again, syncs them, and then advances the watermark. It writes the
 * same bytes, so readers see the same records wherever it is interrupted.
 *
 * A segment switch has three steps:
 *   1. Create the new segment with its opening record. Sync the file and its directory.
 *   2. Name the segment in CURRENT, and sync CURRENT.
 *   3. Name the segment in the watermark, and sync the watermark.
 *
 * A crash before step 2 leaves an orphaned file. While the watermark still names the old segment, CURRENT may be
 * unsynced, and a power loss could revert it. So after an interrupted switch nothing is appended until settling has
 * rewritten and synced both the new segment's records and CURRENT.
 *
 * After an I/O error the log is suspect, and nothing is appended until it is repaired (suspect.c).
 */
#include "store/log/internal.h"

#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/sabotage.h"
#include "platform/volume/allowance.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define QUOTA_PART 256u /* for the room of one segment, where history must fit the quota */

bool st_log_is_settled(const st_log *log)
{
    return log->mark.segment == log->active.number && log->mark.number == st_segment_end_number(&log->active);
}

/* An error that speaks of the medium; others (no space, fenced, memory) leave it as it was. */
static bool is_medium_error(sluice_status status)
{
    return status == SLUICE_IO;
}

static void note_failure(st_log *log, sluice_status status)
{
    if (is_medium_error(status))
        st_log_mark_suspect(log, NULL);
}

/* ---- the mark ---- */

sluice_status st_log_advance_mark(st_log *log, bool sync, sluice_error *err)
{
    st_mark mark = {.number = st_segment_end_number(&log->active),
                    .segment = log->active.number,
                    .place = st_segment_place(&log->active)};
    PF_ASSERT(mark.number >= log->mark.number && mark.segment >= log->mark.segment);
    PF_TRY(st_mark_write(log->volume, log->folder, &log->mark_file, &mark, err));
    log->mark = mark;
    log->mark_unsynced = true;
    return sync ? st_log_sync_mark(log, err) : SLUICE_OK;
}

sluice_status st_log_sync_mark(st_log *log, sluice_error *err)
{
    if (!log->mark_unsynced || !log->mark_file)
        return SLUICE_OK;
    log->mark_unsynced = false; /* a failed sync is not tried again */
    return pf_sync(log->mark_file, err);
}

/* ---- settling ---- */

/* Writes [from, end of the chain) of the active segment again: the bytes that were checked, as they are. */
static sluice_status write_again(st_log *log, uint64_t from, sluice_error *err)
{
    st_segment *segment = &log->active;
    uint64_t length = segment->end - from;
    sluice_status status = SLUICE_OK;
    uint8_t *bytes = NULL;

    if (length > 0) {
        bytes = malloc(length);
        if (!bytes)
            return pf_fail_memory(err);
        PF_GOTO(status, done, pf_read_exact(segment->file, from, bytes, length, err));
        PF_GOTO(status, done, st_segment_check_bytes(segment, from, bytes, length, err));
        PF_GOTO(status, done, pf_write(segment->file, from, bytes, length, err));
        PF_GOTO(status, done, pf_sync(segment->file, err));
    }
done:
    free(bytes);
    return status;
}

/* The start of the first record above the mark; 0 when the segment itself was never said to be CURRENT's. */
static uint64_t unsettled_from(const st_log *log)
{
    const st_segment *segment = &log->active;
    if (log->mark.segment != segment->number)
        return 0;
    for (size_t i = 0; i < segment->entry_count; i++)
        if (segment->entries[i].number > log->mark.number)
            return segment->entries[i].offset;
    return segment->end;
}

static sluice_status settle(st_log *log, sluice_error *err)
{
    char folder[ST_LOG_FOLDER_MAX + 8];
    if (!PF_SABOTAGE(end_believed))
        PF_TRY(write_again(log, unsettled_from(log), err));
    if (log->mark.segment != log->active.number) {
        (void)snprintf(folder, sizeof(folder), "%s/log", log->folder);
        PF_TRY(pf_sync_dir(log->volume, folder, err));
        PF_TRY(st_current_write(log->current_file, &log->current, err));
        PF_TRY(pf_sync(log->current_file, err));
    }
    return st_log_advance_mark(log, false, err);
}

bool st_log_resume(st_log *log)
{
    log->is_resumed =
        (log->is_resumable || PF_SABOTAGE(failed_append_forgotten)) && !log->overwritten && st_log_is_settled(log);
    return log->is_resumed;
}

sluice_status st_log_settle(st_log *log, sluice_error *err)
{
    PF_ASSERT(log->access == PF_WRITE);
    log->is_resumed = false;
    PF_TRY(st_log_refresh(log, err));
    if (st_log_is_settled(log))
        return SLUICE_OK;
    PF_TRY(st_log_check_suspect(log, err));
    sluice_status status = settle(log, err);
    note_failure(log, status);
    return status;
}

/* ---- switching ---- */

sluice_status st_log_next_line(const st_log *log, st_opening_line *ret_line, st_earlier **ret_earlier,
                               sluice_error *err)
{
    const st_segment *segment = &log->active;
    uint32_t skip = segment->earlier_count >= ST_EARLIER_MAX ? segment->earlier_count - ST_EARLIER_MAX + 1 : 0;
    uint32_t count = segment->earlier_count - skip;
    st_earlier *list = calloc(count + 1, sizeof(*list));
    if (!list)
        return pf_fail_memory(err);
    if (count > 0)
        memcpy(list, segment->earlier + skip, count * sizeof(*list));
    list[count] =
        (st_earlier){.number = segment->number, .first = st_segment_first(segment), .opening = segment->opening};
    *ret_earlier = list;
    *ret_line = (st_opening_line){
        .oldest = segment->oldest, .earlier = list, .earlier_count = count + 1, .horizon = segment->horizon};
    return SLUICE_OK;
}

sluice_status st_log_encode_opening(const st_opening_source *opening, pf_buffer *manifest, pf_buffer *attachments,
                                    sluice_error *err)
{
    PF_TRY(opening->encode(opening->context, manifest, attachments, err));
    if (manifest->length == 0 || manifest->data[manifest->length - 1] != '\n')
        return pf_fail(err, SLUICE_INTERNAL, "an opening record's manifest does not end with a line feed");
    return SLUICE_OK;
}

sluice_status st_log_switch_to(st_log *log, const st_segment_plan *plan, uint64_t sequence, sluice_error *err)
{
    st_segment next = {0};
    sluice_status status;

    PF_GOTO(status, done, st_segment_make(log->volume, log->folder, plan, &next, err));
    PF_GOTO(status, done, PF_FAILPOINT(SEGMENT_AFTER_OPENING_SYNC, err));
    st_current current = {.sequence = sequence, .segment = next.number, .opening = next.opening};
    PF_GOTO(status, done, st_current_write(log->current_file, &current, err));
    PF_GOTO(status, done, PF_FAILPOINT(SEGMENT_AFTER_CURRENT_WRITE, err));
    if (!PF_SABOTAGE(current_not_synced))
        PF_GOTO(status, done, pf_sync(log->current_file, err));
    PF_GOTO(status, done, PF_FAILPOINT(SEGMENT_AFTER_CURRENT_SYNC, err));
    log->current = current;
    st_log_adopt(log, &next);
    PF_GOTO(status, done, st_log_advance_mark(log, true, err));
done:
    st_segment_close(&next);
    return status;
}

/* Readers mostly need only the segment that is being closed. The memory of the one before serves the next, so that a stream of commits
 * neither fills the page cache with padding nor pays for fresh pages. */
static void uncache_old_segment(const st_log *log)
{
    for (size_t i = 0; i < log->old_count; i++)
        if (log->old[i].file && log->old[i].number + 1 == log->active.number && log->made == log->active.number)
            pf_uncache(log->old[i].file);
}

/* gc frees only whole segments, so each checkpoint, fork or reader keeps at least one. Where history must fit a quota, that
 * has to be a small part of it. But a segment must still be worth its opening record, and hold several records like
 * its first. Returns 0 if there is no limit. */
static uint64_t limit_room(uint64_t opening_size, uint64_t record_size)
{
    if (!pf_allowance_fits_quota())
        return 0;
    const uint64_t floors[] = {pf_allowance_quota() / QUOTA_PART, opening_size / 2, 4 * record_size};
    uint64_t most = (uint64_t)ST_SEGMENT_FIRST;
    for (size_t i = 0; i < sizeof floors / sizeof floors[0]; i++)
        most = floors[i] > most ? floors[i] : most;
    return most - most % ST_RECORD_ALIGN;
}

/* A segment that continues the end, with room for a record of `size` bytes. */
static sluice_status switch_with(st_log *log, unsigned version, const st_opening_line *line,
                                 const st_opening_source *opening, uint64_t size, sluice_error *err)
{
    pf_buffer manifest = {0}, attachments = {0};
    sluice_status status;

    PF_GOTO(status, done, st_log_encode_opening(opening, &manifest, &attachments, err));
    uncache_old_segment(log);
    st_segment_plan plan = {.version = version,
                            .number = log->active.number + 1,
                            .incarnation = log->incarnation,
                            .base = st_segment_end_number(&log->active),
                            .base_digest = *st_segment_end_digest(&log->active),
                            .line = *line,
                            .manifest = &manifest,
                            .attachments = &attachments,
                            .room = size,
                            .most = limit_room(attachments.length, size)};
    /* The opening record costs as much as the zeros of a full segment, so a handle that fills segments gets larger ones.
     * But gc frees only whole segments, so they must stay small against a quota. */
    const bool has_small_quota = (pf_allowance_quota() > 0 && pf_allowance_quota() < 16 * ST_SEGMENT_STREAM) ||
                                 (plan.most > 0 && plan.most < ST_SEGMENT_STREAM);
    if (!has_small_quota && log->made == log->active.number &&
        st_segment_room(log->incarnation, line->earlier_count) == ST_SEGMENT_MAX && size < ST_SEGMENT_STREAM)
        plan.room = ST_SEGMENT_STREAM;
    if (log->incarnation == 0 && size < ST_SEGMENT_MAX) /* the opening record of control/ is as large as any other */
        plan.room = 4 * size;
    /* The record after this one repeats all state pages. If that filled the segment, every commit would switch. */
    const uint64_t pages = attachments.length - attachments.length % ST_RECORD_ALIGN, wanted = size + 3 * pages;
    if (log->incarnation != 0 && pages > ST_SEGMENT_MAX / 2 && plan.room < wanted && wanted <= ST_RECORD_MAX)
        plan.room = wanted;
    /* A switch that no record has caused says nothing about the rate of writes, and most branches are hardly written.
     * An upgrade must also fit into the reserve of a full disk. */
    plan.is_exact = size == 0;
    if (plan.is_exact && (log->incarnation > 1 || version > log->active.version))
        plan.room = ST_IDLE_ROOM;
    else if (plan.is_exact)
        plan.room = (uint64_t)ST_SEGMENT_FIRST;
    PF_GOTO(status, done, st_log_switch_to(log, &plan, log->current.sequence + 1, err));
    log->made = plan.is_exact ? 0 : plan.number;
done:
    note_failure(log, status);
    pf_buffer_free(&manifest);
    pf_buffer_free(&attachments);
    return status;
}

static sluice_status switch_segment(st_log *log, unsigned version, const st_opening_source *opening, uint64_t size,
                                    sluice_error *err)
{
    st_opening_line line;
    st_earlier *earlier = NULL;
    PF_TRY(st_log_next_line(log, &line, &earlier, err));
    const sluice_status status = switch_with(log, version, &line, opening, size, err);
    free(earlier);
    return status;
}

/* ---- appending ---- */

/* Checks that the log is not suspect, that its tail has not advanced since the last refresh, and that the graph's
 * directory has not been moved or replaced. */
static sluice_status check_end(st_log *log, sluice_error *err)
{
    uint64_t number = st_segment_end_number(&log->active);

    PF_TRY(st_log_check_suspect(log, err));
    PF_TRY(st_log_refresh(log, err));
    if (st_segment_end_number(&log->active) != number)
        return pf_fail(err, SLUICE_READ_SET_CHANGED,
                       "the log moved from generation %" PRIu64 " to %" PRIu64 " before the append", number,
                       st_segment_end_number(&log->active));
    return pf_volume_check_identity(log->volume, err);
}

/* Checks that the tail is acknowledged, and that the open segment and CURRENT have not been removed or replaced. */
static sluice_status check_ready(st_log *log, sluice_error *err)
{
    if (log->suspect)
        return st_log_check_suspect(log, err);
    if (!st_log_is_settled(log))
        return pf_fail(err, SLUICE_INTERNAL, "an append to a log whose tail is not acknowledged");
    PF_TRY(pf_file_check_identity(log->active.file, err));
    return log->is_resumed ? SLUICE_OK : pf_file_check_identity(log->current_file, err);
}

sluice_status st_log_upgrade(st_log *log, const st_opening_source *opening, sluice_error *err)
{
    if (log->active.version == ST_FORMAT)
        return SLUICE_OK;
    PF_TRY(check_ready(log, err));
    PF_TRY(switch_segment(log, ST_FORMAT, opening, 0, err));
    return PF_FAILPOINT(UPGRADE_AFTER_LOG, err);
}

sluice_status st_log_rotate(st_log *log, const st_opening_source *opening, sluice_error *err)
{
    PF_TRY(check_ready(log, err));
    return switch_segment(log, log->active.version, opening, 0, err);
}

sluice_status st_log_rotate_with(st_log *log, const st_opening_line *line, const st_opening_source *opening,
                                 sluice_error *err)
{
    PF_TRY(check_ready(log, err));
    return switch_with(log, log->active.version, line, opening, 0, err);
}

static sluice_status note_written(st_log *log, const pf_buffer *bytes, sluice_error *err)
{
    st_head head;
    st_head_state state = st_head_decode(bytes->data, &head);
    PF_ALWAYS(state == ST_HEAD_VALID);
    return st_segment_note_intact(&log->active, &head, bytes->data, err);
}

/* Other processes can already read the record, and for the length of the work this handle can too. */
static sluice_status overlap_work(st_log *log, const pf_buffer *bytes, const st_overlap *overlap, sluice_error *err)
{
    st_segment *active = &log->active;
    pf_write_behind(active->file, active->end, bytes->length);
    PF_TRY(note_written(log, bytes, err));
    overlap->work(overlap->context);
    active->end = active->entries[--active->entry_count].offset;
    return SLUICE_OK;
}

/* Makes the record part of the log. overlap_work has left its entry after the last one, so it is not hashed again. */
static sluice_status note_flushed(st_log *log, const pf_buffer *bytes, const st_overlap *overlap, sluice_error *err)
{
    st_segment *active = &log->active;
    if (!overlap)
        return note_written(log, bytes, err);
    const st_entry *entry = &active->entries[active->entry_count++];
    PF_ALWAYS(entry->offset == active->end && entry->size == bytes->length);
    active->end += entry->size;
    return SLUICE_OK;
}

/* The one write and the one flush. An error that a failpoint makes here stands for one of the call before it. */
static sluice_status write_record(st_log *log, const pf_buffer *bytes, const st_overlap *overlap, sluice_error *err)
{
    pf_file *file = log->active.file;
    st_mark early = {.number = st_segment_end_number(&log->active) + 1, .segment = log->active.number};
    PF_TRY(pf_write(file, log->active.end, bytes->data, bytes->length, err));
    if (PF_SABOTAGE(mark_before_flush)) {
        PF_TRY(st_mark_write(log->volume, log->folder, &log->mark_file, &early, err));
        PF_TRY(pf_sync(log->mark_file, err));
    }
    PF_TRY(PF_FAILPOINT(PUBLISH_AFTER_LOG_RECORD_WRITE, err));
    if (overlap)
        PF_TRY(overlap_work(log, bytes, overlap, err));
    if (!PF_SABOTAGE(record_not_synced))
        PF_TRY(pf_sync(file, err));
    return PF_FAILPOINT(PUBLISH_AFTER_LOG_RECORD_SYNC, err);
}

/* After a failure: is the record in the chain? Read again, byte by byte. */
static st_append_outcome outcome_by_reading(const st_log *log, const pf_buffer *bytes)
{
    st_append_outcome outcome = ST_APPEND_UNKNOWN;
    uint8_t *now = malloc(bytes->length);
    if (now && pf_read_exact(log->active.file, log->active.end, now, bytes->length, NULL) == SLUICE_OK)
        outcome = memcmp(now, bytes->data, bytes->length) == 0 ? ST_APPEND_VISIBLE : ST_APPEND_NOT;
    free(now);
    return outcome;
}

static void say_outcome(st_append_outcome outcome, sluice_error *err)
{
    if (!err)
        return;
    err->committed = outcome == ST_APPEND_UNKNOWN ? SLUICE_UNKNOWN
                     : outcome == ST_APPEND_NOT   ? SLUICE_FALSE
                                                  : SLUICE_TRUE;
    err->acknowledged = outcome == ST_APPEND_UNKNOWN ? SLUICE_UNKNOWN : SLUICE_FALSE;
}

/* Room for one more index entry and the record's place, so that nothing can fail once bytes are written. */
static sluice_status prepare(st_log *log, const pf_buffer *manifest, const pf_buffer *attachments,
                             const st_opening_source *opening, pf_buffer *bytes, pf_sha256 *ret_digest,
                             sluice_error *err)
{
    if (manifest->length == 0 || manifest->data[manifest->length - 1] != '\n')
        return pf_fail(err, SLUICE_INTERNAL, "a generation's manifest does not end with a line feed");
    PF_TRY(check_ready(log, err));
    st_expected place = st_segment_next(&log->active);
    size_t attached = attachments ? attachments->length : 0;
    PF_TRY(st_record_encode(&place, manifest->data, manifest->length, attachments ? attachments->data : NULL, attached,
                            bytes, ret_digest, err));
    if (bytes->length > log->active.size - log->active.end) {
        if (!opening)
            return pf_fail(err, SLUICE_INTERNAL,
                           "a record does not fit into its segment and there is no opening record");
        if (log->is_resumed)
            PF_TRY(pf_file_check_identity(log->current_file, err));
        PF_TRY(switch_segment(log, log->active.version, opening, bytes->length, err));
        st_record_resalt(bytes->data, log->active.salt);
    }
    PF_TRY(st_segment_reserve(&log->active, err));
    return PF_FAILPOINT(PUBLISH_BEFORE_APPEND, err);
}

sluice_status st_log_reserve(st_log *log, size_t bytes, sluice_error *err)
{
    PF_TRY(st_segment_reserve(&log->active, err));
    return pf_buffer_reserve(&log->record, bytes, err);
}

sluice_status st_log_append_settled(st_log *log, const pf_buffer *manifest, const pf_buffer *attachments,
                                    const st_opening_source *opening, const st_overlap *overlap,
                                    st_append_outcome *ret_outcome, pf_sha256 *ret_digest, sluice_error *err)
{
    pf_buffer *bytes = &log->record;
    sluice_status status;

    PF_ASSERT(log->access == PF_WRITE);
    *ret_outcome = ST_APPEND_NOT;
    log->is_resumable = false;
    status = prepare(log, manifest, attachments, opening, bytes, ret_digest, err);
    if (status != SLUICE_OK) {
        say_outcome(ST_APPEND_NOT, err);
        goto done;
    }
    status = write_record(log, bytes, overlap, err);
    if (status != SLUICE_OK) {
        *ret_outcome = outcome_by_reading(log, bytes);
        say_outcome(*ret_outcome, err);
        if (*ret_outcome != ST_APPEND_NOT)
            st_log_mark_suspect(log, bytes);
        else
            note_failure(log, status);
        if (*ret_outcome == ST_APPEND_VISIBLE)
            (void)note_written(log, bytes, NULL);
        goto done;
    }
    PF_GOTO(status, done, note_flushed(log, bytes, overlap, err));
    *ret_outcome = ST_APPEND_ACKNOWLEDGED;
    /* The flush returned: whatever becomes of the mark, the record is durable. A mark that could not be written would
     * hide later damage, so the log is then made suspect, which ends with a new mark. */
    sluice_status marked = st_log_advance_mark(log, false, NULL);
    if (marked == SLUICE_OK)
        marked = PF_FAILPOINT(PUBLISH_AFTER_MARK, NULL);
    if (marked != SLUICE_OK)
        st_log_mark_suspect(log, NULL);
    log->is_resumable = marked == SLUICE_OK;
done:
    pf_buffer_reuse(bytes);
    return status;
}

sluice_status st_log_append(st_log *log, const pf_buffer *manifest, const pf_buffer *attachments,
                            const st_opening_source *opening, st_append_outcome *ret_outcome, pf_sha256 *ret_digest,
                            sluice_error *err)
{
    sluice_status status = check_end(log, err);
    if (status == SLUICE_OK)
        return st_log_append_settled(log, manifest, attachments, opening, NULL, ret_outcome, ret_digest, err);
    *ret_outcome = ST_APPEND_NOT;
    say_outcome(ST_APPEND_NOT, err);
    return status;
}

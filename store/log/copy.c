/*
 * Copies a log to another volume for a backup, and rolls an unfinished copy back. Both work from a cut (st_log_cut),
 * which identifies the log's tail at one moment.
 *
 * Each segment is copied under its own number, byte for byte up to its last record, with zeros after that. The copy
 * therefore has the same chain and the same opening records, and a later run can continue where this one stopped:
 *   1. Keep the earlier segments that the copy already has.
 *   2. Extend the segment that was active in the copy, and create the newer ones. If gc has removed a segment, copy its
 *      lineage file instead.
 *   3. Update CURRENT.
 *   4. Update the watermark.
 *
 * Crash rule: an interrupted run can leave the copy in any state between the old and the new one. The caller must hide
 * that state from readers, and then roll the copy back or copy again. A backup hides it with a file that records the
 * previous tails and overrides the logs while it exists (store/graph/cut.h). A rollback reads no segment but the one
 * that was active at the cut.
 */
#include "store/log/internal.h"

#include "platform/check.h"
#include "platform/volume/donor.h"
#include "store/format/json.h"
#include "store/log/horizon.h"
#include "store/log/increment.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CHUNK (1024u * 1024u)

static void join(const char *folder, const char *name, char path[128])
{
    int length = snprintf(path, 128, "%s/%s", folder, name);
    PF_ALWAYS(length > 0 && length < 128);
}

/* ---- looking ---- */

st_log_cut st_log_cut_of(const st_log *log)
{
    const st_segment *segment = &log->active;
    st_log_cut cut = {.incarnation = log->incarnation,
                      .segment = segment->number,
                      .opening = segment->opening,
                      .number = st_segment_end_number(segment),
                      .digest = *st_segment_end_digest(segment)};
    const st_entry *marked = log->mark.segment == segment->number ? st_segment_find(segment, log->mark.number) : NULL;
    if (marked) {
        cut.number = marked->number;
        cut.digest = marked->own;
    } else if (log->mark.segment == segment->number && log->mark.number == segment->base && !segment->repeats) {
        cut.number = segment->base;
        cut.digest = segment->base_digest;
    }
    return cut;
}

sluice_status st_log_digest_at(st_log *log, uint64_t number, bool *ret_known, pf_sha256 *ret_digest, sluice_error *err)
{
    st_segment segment = {0};
    st_stop *stops = NULL;
    size_t count = 0;
    sluice_error local = {0};
    st_record record = {0};
    const bool is_dropped = st_log_known_until(log, number) != number; /* the next record may still name it */
    sluice_status status = st_log_read_lineage(log, number + is_dropped, &record, &local);
    *ret_known = status == SLUICE_OK;
    if (status == SLUICE_OK)
        *ret_digest = is_dropped ? record.parent : record.own;
    st_record_free(&record);
    if (status != SLUICE_NOT_FOUND) {
        if (status != SLUICE_OK && err)
            *err = local;
        return status;
    }
    /* The generation that the oldest segment continues is in no record of this log. */
    PF_TRY(st_log_stops(log, &stops, &count, err));
    const st_segment *oldest = &log->active;
    if (count > 0) {
        PF_GOTO(status, done, st_log_open_stop(log, &stops[0].at, stops[0].last, &segment, err));
        oldest = &segment;
    }
    status = SLUICE_OK;
    if (oldest->base == number) {
        *ret_known = true;
        *ret_digest = oldest->base_digest;
    }
done:
    st_segment_close(&segment);
    free(stops);
    return status;
}

/* ---- copying ---- */

static sluice_status copy_range(pf_file *from, pf_file *to, uint64_t at, uint64_t end, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    uint8_t *bytes = malloc(end - at < CHUNK ? (size_t)(end - at) + 1 : CHUNK);
    if (!bytes)
        return pf_fail_memory(err);
    while (status == SLUICE_OK && at < end) {
        size_t length = end - at < CHUNK ? (size_t)(end - at) : CHUNK;
        status = pf_read_exact(from, at, bytes, length, err);
        if (status == SLUICE_OK)
            status = pf_write(to, at, bytes, length, err);
        at += length;
    }
    free(bytes);
    return status;
}

/* Where the copy of this segment ends that `have` speaks of. */
static uint64_t had_until(const st_segment *segment, const st_log_cut *have)
{
    if (have->number <= segment->base && !(segment->repeats && have->number == segment->base))
        return segment->opening_size;
    const st_entry *entry = st_segment_find(segment, have->number);
    return entry ? entry->offset + entry->size : segment->end;
}

/* What stays of a segment that collection took: copied under another name first, since a lineage is whole or not there.
 */
static sluice_status copy_lineage(const st_log *log, uint64_t number, pf_volume *to, const char *folder,
                                  st_copied *copied, sluice_error *err)
{
    char path[128], next[128];
    pf_file *from = NULL, *file = NULL;
    pf_stat stat, there;
    sluice_status status;

    (void)snprintf(path, sizeof(path), "%s/lineage/%llu", folder, (unsigned long long)number);
    (void)snprintf(next, sizeof(next), "%s/lineage/copy", folder);
    PF_TRY(pf_open(log->volume, path, PF_READ, &from, err));
    PF_GOTO(status, done, pf_file_stat(from, &stat, err));
    if (pf_stat_path(to, path, &there, NULL) == SLUICE_OK) {
        copied->reused_files++;
        copied->reused_bytes += there.size;
        goto done;
    }
    PF_GOTO(status, done, pf_remove_if_there(to, next, err));
    PF_GOTO(status, done, pf_create(to, next, &file, err));
    PF_GOTO(status, done, copy_range(from, file, 0, stat.size, err));
    PF_GOTO(status, done, pf_sync(file, err));
    PF_GOTO(status, done, pf_publish(to, next, path, err));
    copied->files++;
    copied->bytes += stat.size;
done:
    (void)pf_close(from, NULL); /* only read */
    (void)pf_close(file, NULL); /* synced */
    return status;
}

static sluice_status copy_segment(const st_segment *segment, pf_volume *to, const char *folder, const st_log_cut *have,
                                  st_copied *copied, sluice_error *err)
{
    char path[128];
    pf_file *file = NULL;
    pf_stat stat;
    uint64_t from = 0;
    sluice_status status;
    bool there = false;

    st_segment_path(folder, segment->number, path);
    if (have && segment->number <= have->segment)
        PF_TRY(pf_is_there(to, path, &there, err));
    if (there) {
        PF_TRY(pf_stat_path(to, path, &stat, err));
        there = stat.size == segment->size;
    }
    if (there && segment->number < have->segment) {
        copied->reused_files++;
        copied->reused_bytes += segment->end;
        return SLUICE_OK;
    }
    if (there) {
        if (!pf_sha256_equal(&segment->opening, &have->opening))
            return pf_fail(err, SLUICE_CORRUPT, "the copy's segment %s does not match", path);
        from = had_until(segment, have);
        copied->reused_bytes += from;
        if (from == segment->end) {
            copied->reused_files++;
            return SLUICE_OK;
        }
        PF_TRY(pf_open(to, path, PF_WRITE, &file, err));
    } else {
        PF_TRY(pf_remove_if_there(to, path, err));
        PF_TRY(pf_create(to, path, &file, err));
        PF_GOTO(status, done, pf_zero_fill(file, segment->size, err));
    }
    PF_GOTO(status, done, copy_range(segment->file, file, from, segment->end, err));
    PF_GOTO(status, done, pf_sync(file, err));
    copied->files++;
    copied->bytes += segment->end - from;
    status = pf_close(file, err);
    file = NULL;
done:
    (void)pf_close(file, NULL);
    return status;
}

/* A stop on the way: the segment, or what collection left of it. */
static sluice_status copy_stop(st_log *log, const st_stop *stop, pf_volume *to, const char *folder,
                               const st_log_cut *have, st_copied *copied, sluice_error *err)
{
    st_segment segment = {0};
    char path[128];
    bool linked = false;
    PF_TRY(st_log_open_stop(log, &stop->at, stop->last, &segment, err));
    if (segment.collected)
        (void)snprintf(path, sizeof path, "%s/lineage/%llu", folder, (unsigned long long)stop->at.number);
    else
        st_segment_path(folder, stop->at.number, path);
    sluice_status status = have ? SLUICE_OK : pf_link_from_donor(log->volume, path, to, &linked, err);
    copied->reused_files += linked;
    copied->reused_bytes += linked ? segment.end : 0;
    if (status == SLUICE_OK && !linked)
        status = segment.collected ? copy_lineage(log, stop->at.number, to, folder, copied, err)
                                   : copy_segment(&segment, to, folder, have, copied, err);
    st_segment_close(&segment);
    return status;
}

static sluice_status make_lineage_folder(pf_volume *to, const char *folder, sluice_error *err)
{
    char path[128];
    pf_stat stat;
    join(folder, "lineage", path);
    return pf_stat_path(to, path, &stat, NULL) == SLUICE_OK ? SLUICE_OK : pf_make_folder(to, path, err);
}

/* What is copied of the active segment is whole, also what its reader did not look at; it still ends where it did. */
static sluice_status check_active(st_segment *segment, sluice_error *err)
{
    st_record record = {0};
    if (!segment->from_mark)
        return SLUICE_OK;
    PF_TRY(st_segment_index_back(segment, st_segment_first(segment), err));
    PF_TRY(st_segment_read_opening(segment, &record, err));
    st_record_free(&record);
    for (size_t i = 0; i < segment->entry_count; i++) {
        PF_TRY(st_segment_read_entry(segment, &segment->entries[i], &record, err));
        st_record_free(&record);
    }
    return SLUICE_OK;
}

static sluice_status copy_segments(st_log *log, pf_volume *to, const char *folder, const st_log_cut *have,
                                   st_copied *copied, sluice_error *err)
{
    char path[128];
    st_stop *stops = NULL;
    size_t count = 0;
    sluice_status status = SLUICE_OK;

    PF_TRY(check_active(&log->active, err));
    PF_TRY(st_log_stops(log, &stops, &count, err));
    if (count > 0)
        status = make_lineage_folder(to, folder, err);
    for (size_t i = 0; i < count && status == SLUICE_OK; i++)
        status = copy_stop(log, &stops[i], to, folder, have, copied, err);
    free(stops);
    if (status == SLUICE_OK)
        status = copy_segment(&log->active, to, folder, have, copied, err);
    join(folder, "lineage", path);
    if (status == SLUICE_OK && count > 0)
        status = pf_sync_dir(to, path, err);
    join(folder, "log", path);
    return status == SLUICE_OK ? pf_sync_dir(to, path, err) : status;
}

static sluice_status name_segment(const st_log *log, pf_volume *to, const char *folder, bool anew, sluice_error *err)
{
    st_current current = {.sequence = 1, .segment = log->active.number, .opening = log->active.opening}, now;
    pf_file *file = NULL;
    sluice_status status;
    if (anew)
        return st_current_make(to, folder, &current, err);
    PF_TRY(st_current_open(to, folder, PF_WRITE, &file, err));
    PF_GOTO(status, done, st_current_read(file, ST_FROM_CACHE, &now, err));
    if (now.segment == current.segment)
        goto done;
    current.sequence = now.sequence + 1;
    PF_GOTO(status, done, st_current_write(file, &current, err));
    PF_GOTO(status, done, pf_sync(file, err));
done:
    (void)pf_close(file, NULL);
    return status;
}

static sluice_status write_mark(pf_volume *volume, const char *folder, const st_mark *mark, sluice_error *err)
{
    char path[128];
    pf_file *file = NULL;
    pf_stat stat;
    join(folder, "acknowledged", path);
    if (pf_stat_path(volume, path, &stat, NULL) != SLUICE_OK || stat.size != ST_MARK_SIZE) {
        PF_TRY(pf_remove_if_there(volume, path, err));
        return st_mark_make(volume, folder, mark, err);
    }
    PF_TRY(pf_open(volume, path, PF_WRITE, &file, err)); /* in place, for readers that keep it open */
    sluice_status status = st_mark_write(volume, folder, &file, mark, err);
    if (status == SLUICE_OK)
        status = pf_sync(file, err);
    (void)pf_close(file, NULL); /* synced, or already failed */
    return status;
}

static sluice_status make_folders(pf_volume *to, const char *folder, sluice_error *err)
{
    char path[128];
    pf_file *file = NULL;
    PF_TRY(pf_make_folder(to, folder, err));
    join(folder, "log", path);
    PF_TRY(pf_make_folder(to, path, err));
    join(folder, "locks", path);
    PF_TRY(pf_create(to, path, &file, err));
    return pf_close(file, err);
}

/* Writes nothing, unless the copy's segment has lost its size. */
static sluice_status keep_copy(const st_log *log, pf_volume *to, const char *folder, const st_log_cut *have,
                               st_copied *copied, sluice_error *err)
{
    char path[128];
    const uint64_t before = copied->files;
    PF_TRY(copy_segment(&log->active, to, folder, have, copied, err));
    join(folder, "log", path);
    return copied->files == before ? SLUICE_OK : pf_sync_dir(to, path, err);
}

sluice_status st_log_copy(st_log *log, pf_volume *to, const char *folder, const st_log_cut *have, st_copied *copied,
                          sluice_error *err)
{
    st_mark mark = {.number = st_segment_end_number(&log->active), .segment = log->active.number};
    /* Taking `have` made that copy durable. Only a log with earlier segments changes without a new generation. */
    if (have && have->segment == mark.segment && have->number == mark.number && log->active.earlier_count == 0)
        return keep_copy(log, to, folder, have, copied, err);
    if (!have)
        PF_TRY(make_folders(to, folder, err));
    PF_TRY(copy_segments(log, to, folder, have, copied, err));
    PF_TRY(name_segment(log, to, folder, !have, err));
    PF_TRY(write_mark(to, folder, &mark, err));
    return pf_sync_dir(to, folder, err);
}

/* An earlier segment's index covers only the heads of its records. */
static sluice_status check_stop(st_log *log, const st_stop *stop, uint64_t after, sluice_error *err)
{
    for (uint64_t number = stop->at.first > after ? stop->at.first : after + 1; number <= stop->last; number++) {
        st_record record = {0};
        PF_TRY(st_log_read(log, number, &record, err));
        st_record_free(&record);
    }
    return SLUICE_OK;
}

sluice_status st_log_copy_new(st_log *log, pf_volume *to, const st_log_cut *have, st_copied *copied, sluice_error *err)
{
    const st_segment *active = &log->active;
    const st_mark mark = {
        .number = st_segment_end_number(active), .segment = active->number, .place = st_segment_place(active)};
    const bool switched = have->segment != active->number;
    char path[128];

    PF_ASSERT(log->cut);
    const bool lists_all = active->earlier_count < ST_EARLIER_MAX && active->horizon.spared_count == 0;
    if (switched && !lists_all && (active->earlier_count == 0 || active->earlier[0].number > have->segment))
        return pf_fail(err, SLUICE_NOT_FOUND, "the copy is too many segments behind");
    for (uint32_t i = 0; i < active->earlier_count; i++) {
        const st_stop stop = {active->earlier[i], st_segment_last_of(active, i)};
        if (stop.at.number < have->segment || (stop.at.number == have->segment && stop.last == have->number))
            continue;
        PF_TRY(check_stop(log, &stop, have->number, err));
        PF_TRY(copy_stop(log, &stop, to, log->folder, have, copied, err));
    }
    PF_TRY(copy_segment(active, to, log->folder, have, copied, err));
    if (switched) {
        join(log->folder, "log", path);
        PF_TRY(pf_sync_dir(to, path, err));
        join(log->folder, "lineage", path);
        if (pf_stat_path(to, path, &(pf_stat){0}, NULL) != SLUICE_NOT_FOUND)
            PF_TRY(pf_sync_dir(to, path, err));
        PF_TRY(name_segment(log, to, log->folder, false, err));
    }
    return write_mark(to, log->folder, &mark, err);
}

/* ---- putting back ---- */

/* Zeros from `from` to the end of the file, where there are others. */
static sluice_status clear_rest(pf_file *file, uint64_t from, uint64_t size, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    bool changed = false;
    uint8_t *bytes = malloc(2 * (size_t)CHUNK);
    if (!bytes)
        return pf_fail_memory(err);
    uint8_t *zeros = bytes + CHUNK;
    memset(zeros, 0, CHUNK);
    while (status == SLUICE_OK && from < size) {
        size_t length = size - from < CHUNK ? (size_t)(size - from) : CHUNK;
        status = pf_read_exact(file, from, bytes, length, err);
        if (status == SLUICE_OK && !st_bytes_are_zero(bytes, length)) {
            status = pf_write(file, from, zeros, length, err);
            changed = true;
        }
        from += length;
    }
    free(bytes);
    return status == SLUICE_OK && changed ? pf_sync(file, err) : status;
}

typedef struct later_lineage {
    pf_volume *volume;
    char folder[128];
    uint64_t from;
    bool removed;
} later_lineage;

static sluice_status remove_if_later(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    later_lineage *later = context;
    char path[128];
    uint64_t number = 0;
    if (kind != PF_KIND_FILE || !st_json_text_is_u64(name, &number) || number < later->from)
        return SLUICE_OK;
    join(later->folder, name, path);
    later->removed = true;
    return pf_remove(later->volume, path, err);
}

/* Collection would take it for the lineage of what is written to the copy from now on. */
static sluice_status remove_later_lineage(pf_volume *volume, const char *folder, uint64_t from, sluice_error *err)
{
    later_lineage later = {.volume = volume, .from = from};
    join(folder, "lineage", later.folder);
    PF_TRY(pf_list_if_there(volume, later.folder, remove_if_later, &later, err));
    return later.removed ? pf_sync_dir(volume, later.folder, err) : SLUICE_OK;
}

sluice_status st_log_put_back(pf_volume *volume, const char *folder, const st_log_cut *cut, sluice_error *err)
{
    char path[128];
    st_segment segment = {0};
    st_current current = {.sequence = 1, .segment = cut->segment, .opening = cut->opening};
    st_mark mark = {.number = cut->number, .segment = cut->segment};
    sluice_status status;

    PF_GOTO(status, done,
            st_segment_open_until(volume, folder, cut->segment, cut->incarnation, &cut->opening, cut->number, PF_WRITE,
                                  &segment, err));
    if (!pf_sha256_equal(st_segment_end_digest(&segment), &cut->digest)) {
        status = pf_fail(err, SLUICE_CORRUPT, "the log in %s was replaced", folder);
        goto done;
    }
    PF_GOTO(status, done, clear_rest(segment.file, segment.end, segment.size, err));
    PF_GOTO(status, done, remove_later_lineage(volume, folder, cut->segment, err));
    join(folder, "CURRENT", path);
    PF_GOTO(status, done, pf_remove_if_there(volume, path, err));
    PF_GOTO(status, done, st_current_make(volume, folder, &current, err));
    PF_GOTO(status, done, write_mark(volume, folder, &mark, err));
    status = pf_sync_dir(volume, folder, err);
done:
    st_segment_close(&segment);
    return status;
}

/*
 * The periods of a backup (coord/control/past.h). past/TIME begins one. Its first line is that period's first cut, and its
 * second the last cut of the period before. The oldest file's second line is unused, and the file `backup` ends the newest.
 *
 * Crash rule: the file is durable before its backup commits. If that backup is undone, its period has a first cut that the
 * copy never reached; so a first cut only limits how far a log is rewound. Files are removed oldest first, each durably,
 * since a gap would join two periods.
 */
#include "coord/control/past.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/bucket/bucket.h"
#include "store/format/checksum.h"
#include "store/format/document.h"
#include "store/format/json.h"
#include "store/log/horizon.h"
#include "store/state/state.h"
#include "store/value/scalar.h"
#include <inttypes.h>
#include <stdio.h>

#define FOLDER        "past"
#define PATH_BYTES    128u
#define US_PER_SECOND UINT64_C(1000000)

typedef PF_ARRAY(uint64_t) period_times; /* at which they began, ascending */
typedef enum cut_line { FIRST_CUT, PREVIOUS_CUT } cut_line;

/* ---- files ---- */

static const char *path_of(uint64_t time_us, char path[PATH_BYTES])
{
    (void)snprintf(path, PATH_BYTES, FOLDER "/%" PRIu64, time_us);
    return path;
}

static sluice_status add_time(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    period_times *times = context;
    uint64_t time_us = 0;
    return kind == PF_KIND_FILE && st_json_text_is_u64(name, &time_us) && time_us < INT64_MAX / 2
               ? PF_ARRAY_PUSH(times, err, time_us)
               : SLUICE_OK;
}

static sluice_status list_periods(pf_volume *copy, period_times *times, sluice_error *err)
{
    PF_TRY(pf_list_if_there(copy, FOLDER, add_time, times, err));
    PF_ARRAY_SORT(times, pf_compare_u64);
    return SLUICE_OK;
}

/* A line that may be absent, and is, leaves *ret_cut as it is. */
static sluice_status read_line(pf_volume *copy, uint64_t time_us, cut_line line, bool may_be_absent, st_cut *ret_cut,
                               sluice_error *err)
{
    char path[PATH_BYTES];
    pf_buffer text = {0};
    sluice_status status;
    PF_GOTO(status, done, st_document_read(copy, path_of(time_us, path), 2 * (size_t)ST_BACKUP_MAX, &text, err));
    uint8_t *start = text.data, *end = text.length ? memchr(text.data, '\n', text.length) : NULL;
    size_t length = end ? (size_t)(end - text.data) + 1 : 0;
    if (end && line == PREVIOUS_CUT) {
        start = end + 1;
        length = text.length - length;
    }
    st_checksum_remove(start, &length);
    if (length > 0)
        status = st_cut_decode(start, length, ret_cut, err);
    else if (!may_be_absent)
        status = SLUICE_CORRUPT;
    if (status == SLUICE_CORRUPT)
        pf_fail(err, status, "%s of the backup is damaged", path);
done:
    pf_buffer_free(&text);
    return status;
}

static sluice_status read_cut(pf_volume *copy, uint64_t time_us, cut_line line, st_cut *ret_cut, sluice_error *err)
{
    return read_line(copy, time_us, line, false, ret_cut, err);
}

static sluice_status append_line(const st_cut *cut, pf_buffer *text, sluice_error *err)
{
    const size_t start = text->length;
    PF_TRY(st_cut_encode(cut, text, err));
    return cut->has_checksum ? st_checksum_add(text, start, err) : SLUICE_OK;
}

/* `previous` may be NULL. */
static sluice_status begin_period(pf_volume *copy, uint64_t time_us, const st_cut *cut, const st_cut *previous,
                                  sluice_error *err)
{
    char path[PATH_BYTES];
    pf_buffer text = {0};
    bool exists = false;
    sluice_status status;
    PF_TRY(pf_is_there(copy, FOLDER, &exists, err));
    if (!exists)
        PF_TRY(pf_make_folder(copy, FOLDER, err)); /* the backup's commit syncs its name */
    PF_GOTO(status, done, append_line(cut, &text, err));
    if (previous)
        PF_GOTO(status, done, append_line(previous, &text, err));
    PF_GOTO(status, done,
            st_document_create(copy, FOLDER, path_of(time_us, path) + sizeof FOLDER, text.data, text.length, err));
    if (previous && st_is_bucket(copy)) /* else every later swap would carry it */
        PF_GOTO(status, done, st_bucket_store_image(copy, path, err));
    status = PF_FAILPOINT(PAST_AFTER_NOTE, err);
done:
    pf_buffer_free(&text);
    return status;
}

/* ---- shapes ---- */

static bool same_branches(const st_cut *a, const st_cut *b)
{
    bool same = a->ref_count == b->ref_count && a->log_count == b->log_count;
    for (uint32_t i = 0; same && i < a->ref_count; i++) /* an incarnation has one name for life */
        same = a->refs[i].incarnation == b->refs[i].incarnation;
    for (uint32_t i = 0; same && i < a->log_count; i++)
        same = a->logs[i].incarnation == b->logs[i].incarnation;
    return same;
}

static bool same_retention(const st_control *a, const st_control *b)
{
    bool same = a->boundary_count == b->boundary_count && a->checkpoint_count == b->checkpoint_count;
    for (uint32_t i = 0; same && i < a->checkpoint_count; i++) {
        const st_checkpoint *x = &a->checkpoints[i], *y = &b->checkpoints[i];
        same = strcmp(x->name, y->name) == 0 && x->incarnation == y->incarnation && pf_id_equal(&x->commit, &y->commit);
    }
    for (uint32_t i = 0; same && i < a->boundary_count; i++) {
        const st_boundary *x = &a->boundaries[i], *y = &b->boundaries[i];
        same = x->incarnation == y->incarnation && x->below == y->below && x->kept_count == y->kept_count &&
               (x->kept_count == 0 || memcmp(x->kept, y->kept, x->kept_count * sizeof *x->kept) == 0);
    }
    return same;
}

static sluice_status count_dropped(pf_volume *copy, const st_log_cut *tail, uint64_t *ret_count, sluice_error *err)
{
    char folder[64];
    st_log *log = NULL;
    st_branch_folder(tail->incarnation, folder);
    PF_TRY(st_log_open_at(copy, folder, tail, &log, err));
    *ret_count = st_log_dropped_count(log);
    st_log_close(log);
    return SLUICE_OK;
}

/* A log is never rewound across a drop, since its earlier opening records list the dropped segments. */
static sluice_status compare_horizons(pf_volume *copy, const st_cut *older, const st_cut *newer, bool *same,
                                      sluice_error *err)
{
    for (uint32_t i = 0; *same && i < newer->log_count; i++) {
        uint64_t before = 0, after = 0;
        if (newer->logs[i].incarnation && newer->logs[i].segment != older->logs[i].segment)
            PF_TRY(count_dropped(copy, &newer->logs[i], &after, err));
        if (after > 0)
            PF_TRY(count_dropped(copy, &older->logs[i], &before, err));
        *same = before == after;
    }
    return SLUICE_OK;
}

static sluice_status compare_shapes(pf_volume *copy, const st_cut *older, const st_cut *newer, bool *ret_same,
                                    sluice_error *err)
{
    const st_cut *cuts[] = {older, newer};
    st_control controls[2] = {0};
    sluice_status status = SLUICE_OK;
    *ret_same = same_branches(older, newer);
    PF_TRY(compare_horizons(copy, older, newer, ret_same, err));
    if (!*ret_same || st_cut_find_log(older, 0)->number == st_cut_find_log(newer, 0)->number)
        return SLUICE_OK;
    for (size_t i = 0; i < 2 && status == SLUICE_OK; i++) {
        st_graph *view = NULL;
        status = st_graph_at(copy, cuts[i], &view, err);
        if (status == SLUICE_OK)
            status = st_control_read(view, &controls[i], err);
        st_graph_close(view);
    }
    *ret_same = same_retention(&controls[0], &controls[1]);
    st_control_free(&controls[0]);
    st_control_free(&controls[1]);
    return status;
}

sluice_status co_past_note(pf_volume *copy, const st_cut *cut, int64_t time_us, bool first, bool keeps,
                           sluice_error *err)
{
    period_times times = {0};
    st_cut previous = {0};
    bool same = false;
    sluice_status status;
    PF_ASSERT(time_us > 0);
    if (first) /* an interrupted first backup may have begun one */
        PF_TRY(co_past_expire(copy, 0, NULL, NULL, &(int64_t){0}, err));
    PF_GOTO(status, done, list_periods(copy, &times, err));
    if (times.count == 0) {
        status = keeps ? begin_period(copy, (uint64_t)time_us, cut, NULL, err) : SLUICE_OK;
        goto done;
    }
    PF_GOTO(status, done, st_cut_read(copy, ST_BACKUP_FILE, &previous, err));
    PF_GOTO(status, done, compare_shapes(copy, &previous, cut, &same, err));
    const uint64_t newest = times.items[times.count - 1]; /* perhaps by another machine's clock */
    if (!same)
        status = begin_period(copy, (uint64_t)time_us > newest ? (uint64_t)time_us : newest + 1, cut, &previous, err);
done:
    st_cut_free(&previous);
    PF_ARRAY_FREE(&times);
    return status;
}

/* ---- for gc ---- */

static sluice_status remove_temporary(void *copy, const char *name, pf_kind kind, sluice_error *err)
{
    char path[PATH_BYTES];
    (void)snprintf(path, sizeof path, FOLDER "/%.100s", name);
    return kind == PF_KIND_FILE && st_document_is_temporary(name) ? pf_remove_if_there(copy, path, err) : SLUICE_OK;
}

sluice_status co_past_expire(pf_volume *copy, uint64_t keep_seconds, co_removed_fn *removed, void *context,
                             int64_t *ret_next_us, sluice_error *err)
{
    period_times times = {0};
    char path[PATH_BYTES];
    bool exists = false;
    sluice_status status;
    PF_ASSERT(keep_seconds <= UINT32_MAX);
    *ret_next_us = 0;
    PF_TRY(pf_is_there(copy, FOLDER, &exists, err));
    if (!exists)
        return SLUICE_OK;
    PF_TRY(pf_list(copy, FOLDER, remove_temporary, copy, err));
    PF_TRY(pf_sync_dir(copy, FOLDER, err)); /* the last run may have died after a removal */
    PF_GOTO(status, done, list_periods(copy, &times, err));
    for (size_t i = 0; i < times.count; i++) {
        const int64_t due_us = i + 1 < times.count ? (int64_t)(times.items[i + 1] + keep_seconds * US_PER_SECOND) : 0;
        if (keep_seconds > 0 && (due_us == 0 || due_us > pf_wall_us())) {
            *ret_next_us = due_us;
            break;
        }
        PF_ALWAYS(keep_seconds == 0 || i + 1 < times.count);       /* the current period stays */
        PF_ALWAYS(i == 0 || times.items[i - 1] <= times.items[i]); /* no gap opens */
        PF_GOTO(status, done, pf_remove(copy, path_of(times.items[i], path), err));
        PF_GOTO(status, done, pf_sync_dir(copy, FOLDER, err));
        PF_GOTO(status, done, PF_FAILPOINT(PAST_AFTER_EXPIRY, err));
        if (removed)
            PF_GOTO(status, done, removed(context, path, 0, err));
    }
done:
    PF_ARRAY_FREE(&times);
    return status;
}

sluice_status co_past_each(pf_volume *copy, co_period_fn *each, void *context, sluice_error *err)
{
    period_times times = {0};
    sluice_status status = list_periods(copy, &times, err);
    for (size_t i = times.count; i > 0 && status == SLUICE_OK; i--) {
        st_cut cut = {0};
        st_graph *view = NULL;
        status = i == times.count ? st_cut_read(copy, ST_BACKUP_FILE, &cut, err)
                                  : read_cut(copy, times.items[i], PREVIOUS_CUT, &cut, err);
        if (status == SLUICE_OK)
            status = st_graph_at(copy, &cut, &view, err);
        if (status == SLUICE_OK)
            status = each(context, &cut, view, err);
        st_graph_close(view);
        st_cut_free(&cut);
    }
    PF_ARRAY_FREE(&times);
    return status;
}

sluice_status co_past_count(pf_volume *copy, uint64_t *ret_periods, sluice_error *err)
{
    period_times times = {0};
    const sluice_status status = list_periods(copy, &times, err);
    *ret_periods = times.count;
    PF_ARRAY_FREE(&times);
    return status;
}

sluice_status co_past_check(pf_volume *copy, sluice_error *err)
{
    period_times times = {0};
    sluice_status status = list_periods(copy, &times, err);
    for (size_t i = 0; i < times.count && status == SLUICE_OK; i++) {
        st_cut first = {0}, previous = {0};
        status = read_cut(copy, times.items[i], FIRST_CUT, &first, err);
        if (status == SLUICE_OK)
            status = read_line(copy, times.items[i], PREVIOUS_CUT, i == 0, &previous, err);
        if (status == SLUICE_NOT_FOUND) { /* it has expired since the listing */
            pf_error_clear(err);
            status = SLUICE_OK;
        }
        st_cut_free(&first);
        st_cut_free(&previous);
    }
    PF_ARRAY_FREE(&times);
    return status;
}

/* ---- the state of a time ---- */

sluice_status co_past_since(pf_volume *copy, int64_t *ret_us, sluice_error *err)
{
    period_times times = {0};
    const sluice_status status = list_periods(copy, &times, err);
    *ret_us = times.count ? (int64_t)times.items[0] : 0;
    PF_ARRAY_FREE(&times);
    return status;
}

/* Lowers *number to before each merge of a commit that the cut lacks. A merge's time is that of its start, so it may
 * precede the times of the commits that it merges. */
static sluice_status exclude_merges(st_log *log, const st_cut *cut, uint64_t floor, uint64_t *number, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint64_t at = *number; at > floor && status == SLUICE_OK;) {
        st_record record = {0};
        st_generation generation = {0};
        status = st_generation_read(log, at, &record, &generation, err);
        for (uint32_t i = 0; i < generation.commit_count; i++)
            for (uint32_t k = 0; k < generation.commits[i].merged_count; k++) {
                const st_reach *merged = &generation.commits[i].merged[k];
                const st_log_cut *source = st_cut_find_log(cut, merged->incarnation);
                if (source && source->number < merged->generation)
                    *number = at - 1;
            }
        at = generation.merge < at ? generation.merge : 0;
        st_generation_free(&generation);
        st_record_free(&record);
    }
    return status;
}

/* Moves `end`, which is in `cut`, back to the time, but not below `floor`. */
static sluice_status rewind_log(st_log *log, const st_cut *cut, const st_log_cut *floor, int64_t at_us, st_log_cut *end,
                                sluice_error *err)
{
    st_record record = {0}, opening = {0};
    uint64_t number = 0;
    PF_TRY(st_generation_since(log, floor->number + 1, end->number, at_us + 1, &number, err));
    number--;
    PF_TRY(exclude_merges(log, cut, floor->number, &number, err));
    if (number == end->number)
        return SLUICE_OK;
    /* The fork has no record here, and the floor's record may precede a drop. */
    if (number < st_log_first(log) || (number == floor->number && st_log_dropped_count(log) > 0)) {
        *end = *floor;
        return SLUICE_OK;
    }
    sluice_status status = st_log_read(log, number, &record, err);
    if (status == SLUICE_OK)
        status = st_log_read_opening_of(log, number, false, &opening, err);
    if (status == SLUICE_OK)
        *end = (st_log_cut){end->incarnation, record.segment, opening.own, number, record.own};
    st_record_free(&record);
    st_record_free(&opening);
    return status;
}

/* A cut was taken after its last commit, so it has all earlier ones. */
static sluice_status raise_to_last_commit(st_log *log, uint64_t number, int64_t *complete_us, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    const sluice_status status = st_generation_read(log, number, &record, &generation, err);
    if (status == SLUICE_OK && generation.head_time_us > *complete_us)
        *complete_us = generation.head_time_us;
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

/* A backup may have died after it began the period. Then the cut is older than `first`, and only its commits date it. */
static sluice_status raise_to_period(pf_volume *copy, const st_cut *first, int64_t began_us, const st_cut *cut,
                                     int64_t *complete_us, sluice_error *err)
{
    bool has_first = same_branches(first, cut);
    for (uint32_t i = 0; has_first && i < cut->log_count; i++)
        has_first = first->logs[i].number <= cut->logs[i].number;
    if (has_first && began_us > *complete_us)
        *complete_us = began_us;
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; !has_first && status == SLUICE_OK && i < cut->log_count; i++) {
        const st_log_cut *end = &cut->logs[i];
        st_log *log = NULL;
        char folder[64];
        if (end->incarnation == 0)
            continue;
        st_branch_folder(end->incarnation, folder);
        PF_TRY(st_log_open_at(copy, folder, end, &log, err));
        if (end->number >= st_log_first(log))
            status = raise_to_last_commit(log, end->number, complete_us, err);
        st_log_close(log);
    }
    return status;
}

/* control/ stays at the period's end, where its counters cover every commit. */
static sluice_status rewind_logs(pf_volume *copy, const st_cut *first, int64_t at_us, st_cut *cut, int64_t *complete_us,
                                 bool *ret_moved, sluice_error *err)
{
    *ret_moved = false;
    for (uint32_t i = 0; i < cut->log_count; i++) {
        st_log_cut *end = &cut->logs[i];
        const st_log_cut *floor = st_cut_find_log(first, end->incarnation);
        const uint64_t before = end->number;
        st_log *log = NULL;
        char folder[64];
        if (end->incarnation == 0 || !floor || floor->number >= before)
            continue;
        st_branch_folder(end->incarnation, folder);
        PF_TRY(st_log_open_at(copy, folder, end, &log, err));
        sluice_status status = raise_to_last_commit(log, before, complete_us, err);
        if (status == SLUICE_OK)
            status = rewind_log(log, cut, floor, at_us, end, err);
        st_log_close(log);
        PF_TRY(status);
        *ret_moved |= end->number < before;
    }
    return SLUICE_OK;
}

static sluice_status refuse_time(const period_times *times, sluice_error *err)
{
    char since[ST_SCALAR_TEXT_MAX] = "";
    if (times->count == 0) {
        pf_fail(err, SLUICE_NOT_FOUND, "the backup keeps no earlier states of this graph");
        pf_hint(err, "omit --at for its newest state; \"keep_seconds\" makes later backups keep them");
        return SLUICE_NOT_FOUND;
    }
    (void)st_format_timestamp((int64_t)times->items[0], since);
    pf_fail(err, SLUICE_NOT_FOUND, "the backup keeps this graph's states only from %s until now", since);
    pf_details(err, "{\"kept_since\":\"%s\"}", since);
    pf_hint(err, "choose a time in that range; one without an offset is in UTC");
    return SLUICE_NOT_FOUND;
}

sluice_status co_past_rewind(pf_volume *copy, int64_t at_us, st_cut *cut, int64_t *complete_us, sluice_error *err)
{
    period_times times = {0};
    st_cut first = {0};
    size_t next = 0;
    sluice_status status;
    PF_GOTO(status, done, list_periods(copy, &times, err));
    while (next < times.count && (int64_t)times.items[next] <= at_us)
        next++;
    if (next == 0 || (next == times.count && at_us > pf_wall_us())) {
        status = refuse_time(&times, err);
        goto done;
    }
    if (next < times.count) {
        *complete_us = 0;
        st_cut_free(cut);
        PF_GOTO(status, done, read_cut(copy, times.items[next], PREVIOUS_CUT, cut, err));
    }
    PF_GOTO(status, done, read_cut(copy, times.items[next - 1], FIRST_CUT, &first, err));
    status = raise_to_period(copy, &first, (int64_t)times.items[next - 1], cut, complete_us, err);
    for (bool moved = true; moved && status == SLUICE_OK;)
        status = rewind_logs(copy, &first, at_us, cut, complete_us, &moved, err);
    if (*complete_us > at_us)
        *complete_us = at_us;
done:
    st_cut_free(&first);
    PF_ARRAY_FREE(&times);
    return status;
}

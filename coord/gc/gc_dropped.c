/*
 * Restarts the log of control/, and deletes the files of segments that a log has dropped (store/log/horizon.h).
 *
 * Invariants:
 *   1. A file is deleted only after the segment switch that dropped it is durable.
 *   2. No earlier state of a backup has the segment (coord/control/past.h).
 *   3. No backup or verification is reading the entire log. Each pins a branch before it reads the tail, and gc checks
 *      the pins after the switch, so one of them sees the other. Main's pins also protect control/.
 *
 * A follower's usual round does not hold gc back. It reads only new segments, and is repeated as a complete backup if it
 * loses one.
 *
 * Crash rule: nothing refers to these files, so any subset may remain. Every later run deletes the rest.
 */
#include "coord/commit/durable.h"
#include "coord/control/past.h"
#include "coord/gc/gc_job.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/join.h"
#include "store/format/json.h"
#include "store/graph/control_log.h"
#include "store/log/horizon.h"
#include <string.h>

typedef struct sweep {
    uint64_t incarnation;
    const char *suffix; /* of the files that are being listed */
    PF_ARRAY(uint64_t) segments;
} sweep;

static const struct {
    const char *directory, *suffix;
} kinds[] = {{"/log", ".seg"}, {"/lineage", ""}};

static sluice_status open_log(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err)
{
    PF_TRY(incarnation ? st_graph_log(graph, incarnation, ret_log, err) : st_control_log(graph, ret_log, err));
    return st_log_refresh(*ret_log, err);
}

static sluice_status note_file(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    sweep *all = context;
    char digits[24] = "";
    uint64_t number = 0;
    const size_t length = strspn(name, "0123456789");
    if (kind != PF_KIND_FILE || length >= sizeof digits || strcmp(name + length, all->suffix) != 0)
        return SLUICE_OK;
    memcpy(digits, name, length);
    return st_json_text_is_u64(digits, &number) ? PF_ARRAY_PUSH(&all->segments, err, number) : SLUICE_OK;
}

static sluice_status spare_period(void *context, const st_cut *cut, st_graph *view, sluice_error *err)
{
    sweep *all = context;
    st_log *log = NULL;
    const st_log_cut *tail = st_cut_find_log(cut, all->incarnation);
    if (!tail || all->segments.count == 0)
        return SLUICE_OK;
    PF_TRY(open_log(view, all->incarnation, &log, err));
    return st_log_select_dropped(log, all->segments.items, &all->segments.count, err);
}

static sluice_status is_held(gc_job *gc, uint64_t incarnation, bool *ret_held, sluice_error *err)
{
    uint64_t floor = 0;
    PF_TRY(co_retention_planning_floor(gc->graph, incarnation ? incarnation : ST_MAIN_INCARNATION, &floor, err));
    *ret_held = floor == 0;
    return SLUICE_OK;
}

static sluice_status delete_kind(gc_job *gc, st_log *log, const char *directory, sweep *all, sluice_error *err)
{
    bool held = false;
    PF_TRY(pf_list_if_there(gc->volume, directory, note_file, all, err));
    PF_TRY(st_log_select_dropped(log, all->segments.items, &all->segments.count, err));
    if (all->segments.count == 0)
        return SLUICE_OK;
    PF_TRY(is_held(gc, all->incarnation, &held, err));
    if (held)
        return SLUICE_OK;
    PF_TRY(co_past_each(gc->volume, spare_period, all, err));
    for (size_t i = 0; i < all->segments.count; i++) {
        char path[128];
        PF_ALWAYS(st_log_switch_is_durable(log) && all->segments.items[i] < st_log_end(log).segment);
        PF_ALWAYS(PF_JOIN(path, sizeof path, directory, "/", PF_DECIMAL(all->segments.items[i]), all->suffix));
        PF_TRY(gc_delete(gc, path, err));
        gc->report.segments += all->suffix[0] != '\0';
        if (!gc->options->dry_run)
            PF_TRY(PF_FAILPOINT(DROP_AFTER_FILE, err));
    }
    return gc->options->dry_run ? SLUICE_OK : pf_sync_dir(gc->volume, directory, err);
}

sluice_status gc_delete_dropped(gc_job *gc, uint64_t incarnation, sluice_error *err)
{
    char folder[64] = ST_CONTROL_FOLDER, directory[80];
    st_log *log = NULL;
    PF_TRY(open_log(gc->graph, incarnation, &log, err));
    if (incarnation ? st_log_dropped_count(log) == 0 : st_log_first(log) == 1)
        return SLUICE_OK;
    if (incarnation)
        st_branch_folder(incarnation, folder);
    if (incarnation && !st_log_switch_is_durable(log) && !gc->options->dry_run) /* finding the roots settled control/ */
        PF_TRY(co_log_settle(gc->graph, log, NULL, pf_deadline_in_ms(CO_WAIT_MS), err));
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds && st_log_switch_is_durable(log); i++) {
        sweep all = {.incarnation = incarnation, .suffix = kinds[i].suffix};
        PF_ALWAYS(PF_JOIN(directory, sizeof directory, folder, kinds[i].directory));
        const sluice_status status = delete_kind(gc, log, directory, &all, err);
        PF_ARRAY_FREE(&all.segments);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* ---- control/ ---- */

/* A backup that has switched a segment by itself no longer accepts later backups. */
static sluice_status is_unchanged_copy(gc_job *gc, bool *ret_unchanged, sluice_error *err)
{
    st_cut stamp = {0};
    PF_TRY(pf_is_there(gc->volume, ST_BACKUP_FILE, ret_unchanged, err));
    if (!*ret_unchanged)
        return SLUICE_OK;
    PF_TRY(st_cut_read(gc->volume, ST_BACKUP_FILE, &stamp, err));
    const sluice_status status = st_cut_check_untouched(gc->graph, &stamp, err);
    st_cut_free(&stamp);
    if (status != SLUICE_ALREADY_EXISTS)
        return status;
    pf_error_clear(err);
    *ret_unchanged = false;
    return SLUICE_OK;
}

static sluice_status drop_records(gc_job *gc, st_log *log, const st_log_segment *segments, size_t count,
                                  sluice_error *err)
{
    bool is_copy = false;
    PF_TRY(is_unchanged_copy(gc, &is_copy, err));
    if (is_copy)
        return SLUICE_OK;
    if (!gc->options->dry_run) {
        PF_TRY(lk_claim_check(gc->claim, err));
        PF_TRY(st_control_restart(gc->graph, NULL, pf_deadline_in_ms(CO_WAIT_MS), err));
        return PF_FAILPOINT(DROP_AFTER_CONTROL, err);
    }
    for (size_t i = 0; i < count; i++, gc->report.segments++) {
        char path[128];
        st_log_segment_path(log, segments[i].number, path);
        PF_TRY(gc_delete(gc, path, err));
    }
    return SLUICE_OK;
}

static sluice_status restart_if_long(gc_job *gc, sluice_error *err)
{
    st_log *log = NULL;
    st_log_segment *segments = NULL;
    size_t count = 0;
    PF_TRY(open_log(gc->graph, 0, &log, err));
    PF_TRY(st_log_segments(log, &segments, &count, err));
    const sluice_status status = count > 1 ? drop_records(gc, log, segments, count, err) : SLUICE_OK;
    free(segments);
    return status;
}

sluice_status gc_control(gc_job *gc, sluice_error *err)
{
    sluice_status status = gc_delete_dropped(gc, 0, err); /* a restart may need this space */
    if (status == SLUICE_OK && !gc->options->files_only)
        status = restart_if_long(gc, err);
    if (status == SLUICE_OK && !gc->options->files_only && !gc->options->dry_run)
        status = gc_delete_dropped(gc, 0, err);
    if (status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err); /* `verify` names the damage, and the rest of gc does not depend on old records */
    gc->report.damaged++;
    return SLUICE_OK;
}

/*
 * The order of a backup (coord/backup/backup.h). It is the proof:
 *
 *   1 the folder is looked at and its locks are taken, by tries: nobody writes into it, no second backup
 *   2 the graph's cut: under the refs lock shared, all branches are pinned in all generations to be read, then all
 *     publish locks are held for as long as it takes to read where each log ends. From here on nothing that the cut
 *     leads to changes or goes, and writers, optimize and gc go on
 *   3 a first backup: backup.new says that this is one in the making, the layout is made. Another one: where its logs
 *     end and its names go into backup.before, and from then on rule for all readers
 *   4 files are copied, then logs, then names; all synced
 *   5 what is new in the copy is looked at, every byte. Placeholders replace damaged runs and adjacency
 *   6 a first backup: FORMAT. Another one: backup.before goes. That is the moment in which the folder changes from the
 *     one whole state to the other
 *   7 what nothing names any more is collected
 *
 * The pins and locks of all branches are set aside (platform/volume/parking.h), so they take no descriptors.
 *
 * Workers may do the data files of 4 and 5. They hold no locks, die with this process, and have exited when a step ends.
 *
 * Killed before 6, a first backup is no graph yet and is taken up by the same command; another one shows the state
 * before to readers, and is put back to it by whoever writes there first, or by the same command. An error puts it back
 * at once, but only while backup.before stands: nothing else hides the steps of that, should it be cut short too.
 */
#include "coord/backup/backup_job.h"
#include "coord/backup/copied_tails.h"
#include "coord/control/past.h"
#include "coord/control/retention.h"
#include "coord/files/roots.h"
#include "locks/held.h"
#include "platform/check.h"
#include "platform/sabotage.h"
#include "platform/volume/parking.h"
#include "store/bucket/bucket.h"
#include "store/graph/format.h"
#include "store/graph/increment.h"
#include "store/graph/transaction.h"
#include "store/state/init.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WAIT_MS 30000 /* for the locks of the graph, each held for milliseconds */

static sluice_status hand_on(const sluice_error *from, sluice_error *err)
{
    if (err)
        *err = *from;
    return from->code;
}

/* ---- 2: the cut ---- */

/* A follower's rounds may leave no gap, so with lower pins gc would never free anything. */
static sluice_status raise_pin(const co_backup_job *job, const st_control *control, uint64_t incarnation, pf_file *pins,
                               sluice_error *err)
{
    const st_boundary *boundary = st_control_find_boundary(control, incarnation);
    const st_log_cut *copied = job->copied ? st_cut_find_log(job->copied, incarnation) : NULL;
    const pf_deadline deadline = pf_deadline_in_ms(WAIT_MS);
    uint64_t first = boundary ? boundary->below : 0;
    if (copied && copied->number >= first)
        first = copied->number;
    else if (first > 0) /* the boundary may retain earlier generations too */
        PF_TRY(pf_lock(pins, CO_PIN_BOUNDARY, 1, PF_LOCK_SHARED, deadline, err));
    if (first == 0)
        return SLUICE_OK;
    PF_TRY(pf_lock(pins, first, 1, PF_LOCK_SHARED, deadline, err));
    return pf_unlock(pins, 0, 1, err);
}

static sluice_status pin(co_backup_job *job, const st_control *control, uint64_t incarnation, sluice_error *err)
{
    pf_file **grown = realloc(job->pins, ((size_t)job->pin_count + 1) * sizeof *grown);
    if (!grown)
        return pf_fail_memory(err);
    job->pins = grown;
    PF_TRY(st_branch_hold(job->source, incarnation, &job->pins[job->pin_count], err));
    if (!job->pins[job->pin_count])
        return SLUICE_OK;
    pf_file *pins = job->pins[job->pin_count++];
    PF_TRY(raise_pin(job, control, incarnation, pins, err));
    pf_set_aside(pins);
    return SLUICE_OK;
}

static int by_number(const void *a, const void *b)
{
    uint64_t left = *(const uint64_t *)a, right = *(const uint64_t *)b;
    return (left > right) - (left < right);
}

/* The branches that anything living reaches, but those in the making. */
static sluice_status find_branches(st_graph *graph, const st_cut *copied, uint64_t **ret_incarnations,
                                   uint32_t *ret_count, sluice_error *err)
{
    co_roots roots = {0};
    PF_TRY(co_roots_find_since(graph, copied, &roots, err));
    uint32_t count = 0;
    uint64_t *list = calloc((size_t)roots.count + 1, sizeof *list);
    for (uint32_t i = 0; list && i < roots.count; i++)
        if (!co_roots_may_be_half_made(&roots, i))
            list[count++] = roots.incarnations[i];
    co_roots_free(&roots);
    if (!list)
        return pf_fail_memory(err);
    qsort(list, count, sizeof *list, by_number);
    *ret_incarnations = list;
    *ret_count = count;
    return SLUICE_OK;
}

static sluice_status pin_and_cut(co_backup_job *job, sluice_error *err)
{
    uint64_t *incarnations = NULL;
    uint32_t count = 0;
    st_control control = {0};
    sluice_status status = find_branches(job->source, job->copied, &incarnations, &count, err);
    if (status == SLUICE_OK && st_graph_access(job->source) == PF_WRITE && !job->hooks.at_us)
        status = st_control_read(job->source, &control, err);
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++)
        status = pin(job, &control, incarnations[i], err);
    st_control_free(&control);
    if (status == SLUICE_OK)
        status = st_cut_take(job->source, incarnations, count, pf_deadline_in_ms(WAIT_MS), &job->cut, err);
    free(incarnations);
    return status;
}

void co_backup_unpin(co_backup_job *job)
{
    for (uint32_t i = 0; i < job->pin_count; i++)
        (void)pf_close(job->pins[i], NULL); /* only locked */
    free(job->pins);
    job->pins = NULL;
    job->pin_count = 0;
}

static void release_cut(co_backup_job *job)
{
    st_graph_close(job->view);
    co_backup_unpin(job);
    st_cut_free(&job->cut);
}

/* A reader takes no locks, so its cut of a copy counts only if no round has overlapped it. */
static sluice_status cut_between_rounds(co_backup_job *job, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(job->source);
    for (const pf_deadline deadline = pf_deadline_in_ms(WAIT_MS); !pf_deadline_passed(deadline); release_cut(job)) {
        st_cut first = {0}, last = {0};
        bool fixed = false;
        pf_error_clear(err);
        (void)st_cut_read(volume, ST_BACKUP_FILE, &first, NULL); /* only compared */
        sluice_status status = st_graph_reload(job->source, &fixed, err);
        const bool loaded = status == SLUICE_OK;
        if (loaded)
            status = pin_and_cut(job, err);
        const bool running = pf_stat_path(volume, ST_BACKUP_BEFORE, &(pf_stat){0}, NULL) == SLUICE_OK;
        (void)st_cut_read(volume, ST_BACKUP_FILE, &last, NULL);
        const bool counts = !loaded || fixed || (!running && st_cut_equal(&first, &last));
        st_cut_free(&first);
        st_cut_free(&last);
        if (counts)
            return status;
    }
    return pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "the graph changes too often to be copied");
}

sluice_status co_backup_take_cut(co_backup_job *job, sluice_error *err)
{
    lk_lockfile *locks = NULL;
    bool reloads = false;
    sluice_status status = SLUICE_OK;
    if (st_graph_access(job->source) == PF_WRITE) {
        PF_TRY(lk_lockfile_open(st_graph_volume(job->source), "locks/graph", &locks, err));
        status = lk_take(locks, LK_GRAPH_REFS, PF_LOCK_SHARED, pf_deadline_in_ms(WAIT_MS), err);
    } else if (!st_graph_in_bucket(job->source)) {
        st_term term;
        PF_TRY(st_term_read(st_graph_volume(job->source), &term, err));
        reloads = term.guarded || job->is_increment;
    }
    if (status == SLUICE_OK)
        status = reloads ? cut_between_rounds(job, err) : pin_and_cut(job, err);
    lk_lockfile_close(locks);
    job->cut_us = pf_wall_us();
    if (status == SLUICE_OK && job->hooks.at_us) {
        int64_t unused_us = 0;
        int64_t *complete_us = job->hooks.complete_us ? job->hooks.complete_us : &unused_us;
        status = co_past_rewind(st_graph_volume(job->source), job->hooks.at_us, &job->cut, complete_us, err);
    }
    if (status == SLUICE_OK)
        status = st_graph_at(st_graph_volume(job->source), &job->cut, &job->view, err);
    job->report->branches = job->cut.ref_count;
    return status;
}

sluice_status co_backup_with_cut(st_graph *graph, co_cut_fn *use, void *context, sluice_error *err)
{
    co_backup_report report = {0};
    co_backup_job job = {.source = graph, .report = &report};
    sluice_status status = co_backup_take_cut(&job, err);
    if (status == SLUICE_OK)
        status = st_format_read(st_graph_volume(graph), &(unsigned){0}, err); /* a later format may have more files */
    if (status == SLUICE_OK)
        status = use(context, &job.cut, err);
    release_cut(&job);
    return status;
}

/* ---- 1: the folder ---- */

/* A branch's admission comes with its publish lock. */
static sluice_status hold(co_backup_job *job, const char *path, uint64_t byte, sluice_error *err)
{
    sluice_error local = {0};
    lk_lockfile **grown = realloc(job->held, ((size_t)job->held_count + 1) * sizeof *grown);
    if (!grown)
        return pf_fail_memory(err);
    job->held = grown;
    PF_TRY(lk_lockfile_open(job->to, path, &job->held[job->held_count], err));
    lk_lockfile *lockfile = job->held[job->held_count++];
    sluice_status status = lk_take(lockfile, byte, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &local);
    if (status == SLUICE_OK && byte == LK_BYTE_ADMISSION)
        status = lk_take(lockfile, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &local);
    lk_set_aside(lockfile);
    if (status != SLUICE_LIVE_WRITER_CONTENTION)
        return status == SLUICE_OK ? SLUICE_OK : hand_on(&local, err);
    status = pf_fail(err, SLUICE_WRITER_BUSY,
                     byte == LK_GRAPH_BACKUP ? "another backup into this directory is running"
                                             : "the directory of the backup is being written to");
    pf_hint(err, "wait for it to finish and run the same `backup` again");
    return status;
}

sluice_status co_backup_lock_branches(co_backup_job *job, sluice_error *err)
{
    for (uint32_t i = 0; i < job->before.log_count; i++) {
        char folder[64] = "control", path[80];
        if (job->before.logs[i].incarnation)
            st_branch_folder(job->before.logs[i].incarnation, folder);
        (void)snprintf(path, sizeof path, "%s/locks", folder);
        PF_TRY(hold(job, path, job->before.logs[i].incarnation ? LK_BYTE_ADMISSION : LK_BYTE_PUBLISH, err));
    }
    return SLUICE_OK;
}

typedef struct place {
    bool anything, format, begun;
} place;

static sluice_status on_entry(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    place *found = context;
    (void)kind;
    (void)err;
    if (strncmp(name, PF_PROBE_PREFIX, sizeof PF_PROBE_PREFIX - 1) == 0 || strcmp(name, "lost+found") == 0 ||
        strcmp(name, ST_TERMS_FOLDER) == 0)
        return SLUICE_OK;
    found->anything |= strcmp(name, "backup.next") != 0; /* one that was killed before its first name */
    found->format |= strcmp(name, "FORMAT") == 0;
    found->begun |= strcmp(name, ST_BACKUP_NEW) == 0;
    return SLUICE_OK;
}

static sluice_status not_this_graph(sluice_error *err)
{
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the directory holds another graph");
    pf_hint(err, "back up into a separate directory");
    return SLUICE_ALREADY_EXISTS;
}

static sluice_status check_first(co_backup_job *job, const place *found, sluice_error *err)
{
    st_cut begun = {0};
    if (!found->anything)
        return SLUICE_OK;
    if (!found->begun)
        return pf_fail(err, SLUICE_ALREADY_EXISTS, "the directory is not empty and holds no backup");
    sluice_status status = st_cut_read(job->to, ST_BACKUP_NEW, &begun, err);
    if (status == SLUICE_OK && !pf_id_equal(&begun.graph, st_graph_id(job->source)))
        status = not_this_graph(err);
    st_cut_free(&begun);
    return status;
}

/* Only a backup leaves a stamp, so a graph without one is an original. Its branches, checkpoints and history may be the
 * only ones, even where the source continues all its logs. A standby removes the stamp of its own graph on purpose. */
sluice_status co_backup_check_is_copy(pf_volume *to, const co_backup_hooks *hooks, sluice_error *err)
{
    bool has_stamp = false;
    PF_TRY(pf_is_there(to, ST_BACKUP_FILE, &has_stamp, err));
    if (has_stamp || hooks->fetches)
        return SLUICE_OK;
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the destination is an original graph, not a backup");
    pf_hint(err, "a backup never changes an original: check the order of the arguments, or choose a new destination");
    return SLUICE_ALREADY_EXISTS;
}

static sluice_status admit(const co_backup_job *job, sluice_error *err)
{
    const st_term term = co_backup_term(&job->hooks);
    return st_term_admit(job->to, &term, err);
}

/* Takes the folder: which of the two backups this is. `to` belongs to job->there afterwards, if there is one. */
static sluice_status look_at_folder(co_backup_job *job, sluice_error *err)
{
    place found = {0};
    PF_TRY(admit(job, err));
    PF_TRY(pf_list(job->to, "", on_entry, &found, err));
    job->report->first = !found.format;
    if (!found.format)
        return check_first(job, &found, err);
    pf_volume *volume = job->to;
    job->to = NULL; /* taken over, also on failure */
    PF_TRY(st_graph_open_on(volume, PF_WRITE, &job->there, err));
    job->to = volume;
    if (!pf_id_equal(st_graph_id(job->there), st_graph_id(job->source)))
        return not_this_graph(err);
    return co_backup_check_is_copy(job->to, &job->hooks, err);
}

/* ---- 3: beginning ---- */

static sluice_status begin_first(co_backup_job *job, sluice_error *err)
{
    st_cut nothing = {.graph = *st_graph_id(job->source)};
    bool there = false;
    PF_TRY(pf_is_there(job->to, ST_BACKUP_NEW, &there, err));
    job->is_resumed = there;
    if (!there)
        PF_TRY(st_cut_write(job->to, ST_BACKUP_NEW, &nothing, err));
    PF_TRY(st_backup_make_locks(job->to, err));
    PF_TRY(hold(job, "locks/graph", LK_GRAPH_BACKUP, err));
    PF_TRY(st_term_raise(job->to, co_backup_term(&job->hooks), err));
    PF_TRY(pf_is_there(job->to, "FORMAT", &there, err));
    if (there)
        return pf_fail(err, SLUICE_WRITER_BUSY, "another backup into this directory has just finished");
    PF_ALWAYS(job->report->first && !job->there); /* it removes the logs of an earlier attempt */
    return st_backup_make_layout(st_graph_volume(job->source), job->to, job->hooks.compact, err);
}

/* The branches that something there reaches and that are copied again; other folders are what a backup left that was
 * cut short, or go by collection. Earlier states need every log of the last backup, also if this one is undone. */
static sluice_status cut_folder(co_backup_job *job, sluice_error *err)
{
    uint64_t *incarnations = NULL;
    uint32_t count = 0, both = 0;
    int64_t since_us = 0;
    PF_TRY(co_past_since(job->to, &since_us, err));
    if (since_us)
        return st_cut_read(job->to, ST_BACKUP_FILE, &job->before, err);
    PF_TRY(find_branches(job->there, NULL, &incarnations, &count, err));
    for (uint32_t i = 0; i < count; i++)
        if (st_cut_find_log(&job->cut, incarnations[i]))
            incarnations[both++] = incarnations[i];
    sluice_status status = st_cut_take(job->there, incarnations, both, PF_AT_ONCE, &job->before, err);
    free(incarnations);
    return status;
}

static sluice_status check_continues(co_backup_job *job, sluice_error *err)
{
    st_cut stamp = {0};
    sluice_error local = {0};
    sluice_status status = st_cut_read(job->to, ST_BACKUP_FILE, &stamp, &local);
    if (status == SLUICE_OK)
        status = st_cut_check_untouched(job->there, &stamp, err);
    else
        status = status == SLUICE_NOT_FOUND ? SLUICE_OK : hand_on(&local, err);
    st_cut_free(&stamp);
    PF_TRY(status);
    PF_TRY(st_cut_check_continues(job->view, &job->before, err));
    return co_backup_check_dropped_tails(job, err);
}

static sluice_status contention_is_busy(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_LIVE_WRITER_CONTENTION)
        return status;
    pf_error_clear(err);
    return pf_fail(err, SLUICE_WRITER_BUSY, "the directory of the backup is being written to");
}

sluice_status co_backup_lock_copy(co_backup_job *job, sluice_error *err)
{
    PF_TRY(hold(job, "locks/graph", LK_GRAPH_BACKUP, err));
    PF_TRY(contention_is_busy(lk_claim_take(job->to, LK_CLAIM_RETENTION, PF_AT_ONCE, &job->claim, err), err));
    return hold(job, "locks/graph", LK_GRAPH_REFS, err);
}

static sluice_status begin_again(co_backup_job *job, sluice_error *err)
{
    bool there = false;
    unsigned format = 0;
    PF_TRY(co_backup_lock_copy(job, err));
    PF_TRY(admit(job, err));
    PF_TRY(pf_is_there(job->to, ST_BACKUP_BEFORE, &there, err));
    if (there)
        return pf_fail(err, SLUICE_WRITER_BUSY, "another backup into this directory was just interrupted");
    PF_TRY(contention_is_busy(cut_folder(job, err), err));
    PF_TRY(co_backup_lock_branches(job, err));
    PF_TRY(PF_SABOTAGE(diverged_backup_overwritten) ? SLUICE_OK : check_continues(job, err));
    PF_TRY(st_term_raise(job->to, co_backup_term(&job->hooks), err));
    PF_TRY(pf_is_there(job->to, ST_BACKUP_NEW, &there, err));
    if (there)
        PF_TRY(st_cut_remove(job->to, ST_BACKUP_NEW, err)); /* of a first one that died behind its end */
    PF_TRY(st_format_read(job->to, &format, err));
    job->before.has_checksum = format >= ST_CUT_CHECKSUM_FORMAT;
    PF_TRY(st_cut_write(job->to, ST_BACKUP_BEFORE, &job->before, err));
    job->begun = true; /* only now: what was not touched is not put back, on a full disk least of all */
    return SLUICE_OK;
}

/* ---- 4 to 6 ---- */

sluice_status co_backup_copy_logs(co_backup_job *job, sluice_error *err)
{
    st_copied copied = {0};
    PF_ALWAYS(job->begun || job->report->first || st_is_bucket(job->to)); /* readers do not see these writes */
    for (uint32_t i = 0; i < job->cut.log_count; i++) {
        uint64_t incarnation = job->cut.logs[i].incarnation;
        const st_log_cut *have = st_cut_find_log(&job->before, incarnation);
        PF_TRY(have && job->is_increment ? st_cut_copy_new(job->view, have, job->to, &copied, err)
                                         : st_cut_copy_log(job->view, incarnation, job->to, have, &copied, err));
    }
    job->report->files += copied.files;
    job->report->bytes += copied.bytes;
    job->report->reused_files += copied.reused_files;
    job->report->reused_bytes += copied.reused_bytes;
    PF_TRY(pf_sync_dir(job->to, "branches", err));
    return st_cut_write_refs(job->to, &job->cut, err);
}

sluice_status co_backup_commit(co_backup_job *job, unsigned format, sluice_error *err)
{
    PF_ALWAYS(job->held_count > 0 || st_is_bucket(job->to));
    PF_ALWAYS(pf_id_equal(&job->cut.graph, st_graph_id(job->source)) && st_cut_find_log(&job->cut, 0));
    co_backup_note_tails(job);
    job->cut.has_checksum = format >= ST_CUT_CHECKSUM_FORMAT || job->before.has_checksum;
    PF_TRY(co_past_note(job->to, &job->cut, job->cut_us, job->report->first, job->hooks.keep_seconds > 0, err));
    PF_TRY(st_cut_write(job->to, ST_BACKUP_FILE, &job->cut, err));
    if (job->report->first)
        PF_TRY(st_backup_publish(job->to, format, err));
    PF_TRY(st_cut_remove(job->to, job->report->first ? ST_BACKUP_NEW : ST_BACKUP_BEFORE, err));
    job->begun = false;
    job->report->changed = !st_cut_equal(&job->cut, &job->before);
    return SLUICE_OK;
}

/* graph.json has no checksum, so only a copy's stamp shows that its id has changed. A damaged stamp stops no restore. */
static sluice_status check_source_id(st_graph *source, sluice_error *err)
{
    st_cut stamp = {0};
    char id[PF_ID_TEXT];
    const bool differs = st_cut_read(st_graph_volume(source), ST_BACKUP_FILE, &stamp, NULL) == SLUICE_OK &&
                         !pf_id_equal(&stamp.graph, st_graph_id(source));
    pf_id_text(&stamp.graph, id);
    st_cut_free(&stamp);
    if (!differs)
        return SLUICE_OK;
    pf_fail(err, SLUICE_CORRUPT, "graph.json is damaged: its id was %s when it was copied", id);
    pf_hint(err, "write that id into graph.json, and run the command again");
    return SLUICE_CORRUPT;
}

static sluice_status run(co_backup_job *job, sluice_error *err)
{
    unsigned format = 0; /* read after the cut, so it covers an upgrade since the handle was opened */
    if (!job->hooks.restores)
        PF_TRY(pf_is_there(st_graph_volume(job->source), ST_BACKUP_FILE, &job->hooks.restores, err));
    if (job->hooks.restores)
        PF_TRY(check_source_id(job->source, err));
    PF_TRY(look_at_folder(job, err));
    PF_TRY(co_backup_take_cut(job, err));
    PF_TRY(st_format_read(st_graph_volume(job->source), &format, err));
    PF_TRY(job->there ? begin_again(job, err) : begin_first(job, err));
    if (job->there)
        PF_TRY(st_format_raise(job->to, format, err));
    PF_TRY(co_backup_copy_files(job, err));
    PF_TRY(co_backup_copy_logs(job, err));
    PF_TRY(PF_SABOTAGE(backup_not_verified) ? SLUICE_OK : co_backup_check(job, err));
    if (job->report->first && job->hooks.owner.run)
        PF_TRY(job->hooks.owner.run(job->hooks.owner.context, err));
    return co_backup_commit(job, format, err);
}

void co_backup_end(co_backup_job *job)
{
    bool guarded = false;
    PF_ALWAYS(!job->begun || (job->claim && job->held_count > 0)); /* a rollback excludes gc and writers */
    if (job->begun && pf_is_there(job->to, ST_BACKUP_BEFORE, &guarded, NULL) == SLUICE_OK && guarded)
        (void)st_cut_put_back(job->to, &job->before, NULL); /* what this cannot do now, the next writer does */
    for (uint32_t i = job->held_count; i-- > 0;)
        lk_lockfile_close(job->held[i]);
    free(job->held);
    lk_claim_release(job->claim);
    release_cut(job);
    if (job->there)
        st_graph_close(job->there);
    else
        pf_volume_close(job->to);
    st_cut_free(&job->before);
    co_objects_free(&job->objects);
    co_objects_free(&job->old);
    free(job->missing);
    pf_buffer_free(&job->lost);
}

sluice_status co_backup_run(st_graph *graph, pf_volume *to, const char *destination, co_backup_hooks hooks,
                            co_backup_report *ret_report, sluice_error *err)
{
    co_backup_job job = {
        .source = graph, .to = to, .shares = 1, .destination = destination, .hooks = hooks, .report = ret_report};
    *ret_report = (co_backup_report){0};
    sluice_status status = run(&job, err);
    co_backup_end(&job);
    return status;
}

sluice_status co_backup_on(st_graph *graph, pf_volume *destination, co_backup_progress_fn *progress, void *context,
                           co_backup_report *ret_report, sluice_error *err)
{
    return co_backup_run(graph, destination, NULL, (co_backup_hooks){.progress = progress, .context = context},
                         ret_report, err);
}

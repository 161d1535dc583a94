/*
 * A follower's usual round: the steps of backup.c for only the records after the copy's cut. It lists no objects and reads
 * no history. New files are verified in the source, before they are copied, so it deletes nothing on an object store.
 *
 * Invariant: each path in co_backup_memory.objects is in the copy, or in this round's list, with all that it leads to. The set
 * starts from the heads of the copy's branches, and is dropped after an error and when another writer or gc has been there.
 *
 * It handles only the regular case. Where gc has expired uncopied records, a round was interrupted, or anything is missing
 * or damaged, it fails, and a complete backup repairs or reports that.
 */
#include "coord/backup/backup_job.h"
#include "coord/backup/copied_tails.h"
#include "coord/control/past.h"
#include "coord/files/lease.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/graph/format.h"
#include "store/graph/increment.h"
#include "store/log/horizon.h"
#include "store/state/commit_edit.h"
#include "store/state/expired.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define UNLEASED_FILES 64u
#define UNLEASED_BYTES (UINT64_C(8) << 20)

typedef struct increment {
    co_backup_job job;
    co_backup_memory *memory;
    st_path_set objects;         /* to copy */
    PF_ARRAY(pf_sha256) schemas; /* of the new records */
    st_seen_entries seen;
} increment;

void co_backup_forget(co_backup_memory *memory)
{
    st_graph_close(memory->view);
    st_path_set_free(&memory->objects);
    memory->view = NULL;
}

static sluice_status fail_irregular(sluice_error *err)
{
    return pf_fail(err, SLUICE_NOT_FOUND, "the copy needs a complete backup");
}

/* ---- the copy ---- */

static sluice_status fail_changed(sluice_error *err)
{
    return pf_fail(err, SLUICE_READ_SET_CHANGED, "another backup or a write has just changed the copy");
}

/* An earlier follower may have left states to expire, or have kept none. */
static sluice_status check_periods(increment *step, sluice_error *err)
{
    const uint64_t current = step->job.hooks.keep_seconds > 0;
    uint64_t periods = 0;
    PF_TRY(co_past_count(step->job.to, &periods, err));
    step->memory->has_garbage |= periods > current;
    return periods < current ? fail_irregular(err) : SLUICE_OK;
}

static sluice_status read_copy(increment *step, sluice_error *err)
{
    co_backup_job *job = &step->job;
    const st_term own = co_backup_term(&job->hooks);
    const bool in_bucket = st_is_bucket(job->to);
    st_term term;
    unsigned format = 0, copy_format = 0;
    bool interrupted = false;

    PF_TRY(st_term_admit(job->to, &own, err)); /* FENCED, rather than WRITER_BUSY */
    PF_TRY(st_format_read(job->to, &copy_format, err));
    if (!in_bucket)
        PF_TRY(co_backup_lock_copy(job, err));
    PF_TRY(st_term_read(job->to, &term, err));
    PF_TRY(pf_is_there(job->to, in_bucket ? CO_BACKUP_LEASE : ST_BACKUP_BEFORE, &interrupted, err));
    PF_TRY(st_format_read(st_graph_volume(job->source), &format, err));
    PF_TRY(st_cut_read(job->to, ST_BACKUP_FILE, &job->before, err));
    if (interrupted || format > copy_format || term.number != own.number || term.guarded < own.guarded ||
        !pf_id_equal(&job->before.graph, &job->cut.graph))
        return fail_irregular(err);
    if (step->memory->cut.log_count == 0)
        PF_TRY(check_periods(step, err));
    else if (!st_cut_equal(&job->before, &step->memory->cut)) /* the pins may not cover what it lacks */
        return fail_changed(err);
    if (in_bucket && st_bucket_sequence(job->to) != step->memory->sequence)
        co_backup_forget(step->memory);
    if (in_bucket)
        step->memory->sequence = st_bucket_sequence(job->to);
    else
        PF_TRY(co_backup_lock_branches(job, err));
    return in_bucket && step->memory->view ? SLUICE_OK : st_cut_check_tails(job->to, &job->before, err);
}

static sluice_status remember_object(void *context, const char *path, sluice_error *err)
{
    return st_path_set_add(&((increment *)context)->memory->objects, path, &(bool){false}, err);
}

/* NOT_FOUND if the copy has lost the file. */
static sluice_status remember_present(void *context, const char *path, sluice_error *err)
{
    PF_TRY(pf_stat_path(((increment *)context)->job.to, path, &(pf_stat){0}, err));
    return remember_object(context, path, err);
}

static sluice_status ignore_record(void *context, uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    (void)context, (void)incarnation, (void)generation, (void)err;
    return SLUICE_OK;
}

static sluice_status remember_state(increment *step, st_graph *graph, uint64_t incarnation, uint64_t number,
                                    sluice_error *err)
{
    st_log *log = NULL;
    st_view *view = NULL;
    st_object_fn *each = graph == step->job.view ? remember_object : remember_present;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_view_load_at(graph, log, number, ST_INDEX_LAST, &view, err));
    const sluice_status status = st_view_unseen_objects(graph, view, &step->seen, each, ignore_record, step, err);
    st_view_free(view);
    return status;
}

/* No record can follow the tail of a deleted branch, so none needs its files once it has expired. */
static sluice_status remember_head(increment *step, st_graph *graph, const st_log_cut *have, const st_log_cut *until,
                                   sluice_error *err)
{
    st_log *log = NULL;
    bool expired = false;
    PF_TRY(st_graph_log(graph, have->incarnation, &log, err));
    if (have->number == until->number)
        PF_TRY(st_state_has_expired(graph, log, have->number, &expired, err));
    return expired ? SLUICE_OK : remember_state(step, graph, have->incarnation, have->number, err);
}

/* Both sides have these states, so it reads the one that needs no requests. */
static sluice_status remember_heads(increment *step, sluice_error *err)
{
    const co_backup_job *job = &step->job;
    st_graph *copy = NULL;
    sluice_status status = st_is_bucket(job->to) ? SLUICE_OK : st_graph_at(job->to, &job->before, &copy, err);
    for (uint32_t i = 0; i < job->before.log_count && status == SLUICE_OK; i++) {
        const st_log_cut *have = &job->before.logs[i];
        const st_log_cut *until = st_cut_find_log(&job->cut, have->incarnation);
        if (have->incarnation && until)
            status = remember_head(step, copy ? copy : job->view, have, until, err);
    }
    st_graph_close(copy);
    return status;
}

/* ---- the new records ---- */

static bool is_remembered(void *context, const char *path)
{
    return st_path_set_has(&((const increment *)context)->memory->objects, path);
}

static sluice_status add_object(void *context, const char *path, sluice_error *err)
{
    increment *step = context;
    bool is_new = false;
    PF_TRY(st_path_set_add(&step->memory->objects, path, &is_new, err));
    return is_new ? st_path_set_add(&step->objects, path, &is_new, err) : SLUICE_OK;
}

/* The names of an adjacency file's checks begin with its path and a space. */
static bool is_old(void *context, const char *name)
{
    char path[sizeof((co_object *)0)->path];
    (void)snprintf(path, sizeof path, "%.*s", (int)strcspn(name, " "), name);
    return !st_path_set_has(&((const increment *)context)->objects, path);
}

static sluice_status fail_damaged(void *context, const char *object, const char *type, const char *problem,
                                  sluice_error *err)
{
    (void)context, (void)type;
    return pf_fail(err, SLUICE_CORRUPT, "%s: %s", object, problem);
}

static sluice_status plan_record(increment *step, st_verify *verify, st_log *log, const st_record *record,
                                 sluice_error *err)
{
    const uint64_t objects = step->objects.count;
    const st_edit_record *decoded = NULL;
    PF_TRY(st_manifest_cached(step->job.view, record, &decoded, err));
    const pf_sha256 *schema = &decoded->generation.schema_identity;
    if (!co_objects_name_schema(&step->job.objects, schema)) {
        PF_TRY(pf_number_map_add(&step->job.objects.schemas, pf_get_u64(schema->bytes), 0, err));
        PF_TRY(PF_ARRAY_RESERVE(&step->schemas, 1, err));
        step->schemas.items[step->schemas.count++] = *schema;
    }
    PF_TRY(st_record_new_objects(step->job.view, record, is_remembered, add_object, step, err));
    return step->objects.count == objects ? SLUICE_OK : st_verify_record(verify, log, record, err);
}

static sluice_status plan_branch(increment *step, st_verify *verify, const st_log_cut *until, sluice_error *err)
{
    st_graph *view = step->job.view;
    const st_log_cut *have = st_cut_find_log(&step->job.before, until->incarnation);
    st_log *log = NULL;
    if (have && have->number == until->number && have->segment == until->segment)
        return SLUICE_OK;
    PF_TRY(st_graph_log(view, until->incarnation, &log, err));
    step->memory->has_garbage |= have && have->segment != until->segment && st_log_dropped_count(log) > 0;
    const uint64_t last_copied = have ? have->number : st_log_first(log) - 1;
    if (!have) /* its parent retains the fork, and has come first */
        PF_TRY(remember_state(step, view, until->incarnation, last_copied, err));
    for (uint64_t number = last_copied + 1; number <= until->number; number++) {
        st_record record = {0};
        bool expired = false;
        PF_TRY(st_graph_is_collected(view, until->incarnation, number, &expired, err));
        PF_TRY(expired ? fail_irregular(err) : st_log_read(log, number, &record, err));
        const sluice_status status = plan_record(step, verify, log, &record, err);
        st_record_free(&record);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status plan(increment *step, sluice_error *err)
{
    co_backup_job *job = &step->job;
    const bool remembers = step->memory->view != NULL;
    if (remembers) {
        st_graph_close(job->view);
        job->view = step->memory->view;
        step->memory->view = NULL;
        st_graph_advance(job->view, &job->cut);
    }
    PF_TRY(st_cut_check_continues(job->view, &job->before, err));
    if (step->memory->cut.log_count == 0) /* else this follower has made the copy */
        PF_TRY(co_backup_check_dropped_tails(job, err));
    if (!remembers)
        PF_TRY(remember_heads(step, err));
    st_verify verify = {.graph = job->view, .known = is_old, .each = fail_damaged, .context = step};
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; job->cut.logs[i].incarnation && status == SLUICE_OK; i++)
        status = plan_branch(step, &verify, &job->cut.logs[i], err);
    st_verify_free(&verify);
    return status;
}

/* ---- writing ---- */

static sluice_status check_unchanged(const increment *step, sluice_error *err)
{
    return st_is_bucket(step->job.to) && st_bucket_sequence(step->job.to) != step->memory->sequence ? fail_changed(err)
                                                                                                    : SLUICE_OK;
}

static sluice_status take_lease(void *context, sluice_error *err)
{
    const increment *step = context;
    pf_file *file = NULL;
    PF_TRY(check_unchanged(step, err));
    PF_TRY(pf_create(step->job.to, CO_BACKUP_LEASE, &file, err));
    return pf_close(file, err);
}

static sluice_status write_copy(void *context, sluice_error *err)
{
    increment *step = context;
    co_backup_job *job = &step->job;
    PF_TRY(check_unchanged(step, err));
    PF_ALWAYS(pf_id_equal(&job->before.graph, &job->cut.graph) && (job->claim || st_is_bucket(job->to)));
    PF_ASSERT(step->objects.count <= step->memory->objects.count);
    PF_TRY(co_backup_copy_listed(job, step->schemas.items, step->schemas.count, &step->objects, err));
    if (st_is_bucket(job->to)) {
        PF_TRY(pf_remove_if_there(job->to, CO_BACKUP_LEASE, err));
    } else {
        PF_TRY(st_cut_write(job->to, ST_BACKUP_BEFORE, &job->before, err));
        job->begun = true;
    }
    PF_TRY(co_backup_copy_logs(job, err));
    co_backup_unpin(job); /* a second try ends at check_unchanged */
    return co_backup_commit(job, 0, err);
}

static sluice_status transact(increment *step, st_transaction_fn *run, sluice_error *err)
{
    const st_transaction transaction = {.context = step, .run = run, .deadline = PF_AT_ONCE};
    PF_TRY(st_bucket_transact(step->job.to, &transaction, err));
    step->memory->sequence++;
    return SLUICE_OK;
}

/* An owner needs no lease against gc (backup_path.c). A large round takes one anyway: if it is interrupted, the lease
 * calls for a complete backup, which reuses the uploads. */
static sluice_status lease_if_needed(increment *step, sluice_error *err)
{
    const st_path_set *objects = &step->objects;
    if (objects->count == 0 || !st_is_bucket(step->job.to))
        return SLUICE_OK;
    bool needed = step->job.hooks.term == 0 || objects->count > UNLEASED_FILES;
    for (uint64_t i = 0, bytes = 0; i < objects->room && !needed; i++) {
        pf_stat stat = {0};
        if (objects->paths[i])
            PF_TRY(pf_stat_path(st_graph_volume(step->job.source), objects->paths[i], &stat, err));
        bytes += stat.size;
        needed = bytes > UNLEASED_BYTES;
    }
    return needed ? transact(step, take_lease, err) : SLUICE_OK;
}

static sluice_status run(increment *step, sluice_error *err)
{
    co_backup_job *job = &step->job;
    job->copied = &step->memory->cut;
    PF_TRY(co_backup_take_cut(job, err));
    if (st_cut_equal(&job->cut, &step->memory->cut))
        return SLUICE_OK;
    PF_TRY(read_copy(step, err));
    if (st_cut_equal(&job->cut, &job->before)) {
        if (!st_is_bucket(job->to)) /* to find lost files */
            PF_TRY(remember_heads(step, err));
        co_backup_forget(step->memory);
        co_backup_note_tails(job);
        return pf_sync_dir(job->to, "", err); /* its writer may have died before the last sync */
    }
    if (!step->memory->view) /* once after each tidy, since no record names them */
        PF_TRY(co_backup_copy_audit(job, err));
    PF_TRY(plan(step, err));
    const st_log_cut *control = st_cut_find_log(&job->before, 0); /* records each expiry and deletion */
    step->memory->has_garbage |= !control || control->number != st_cut_find_log(&job->cut, 0)->number ||
                                 control->segment != st_cut_find_log(&job->cut, 0)->segment ||
                                 job->before.log_count != job->cut.log_count;
    PF_TRY(lease_if_needed(step, err));
    PF_TRY(transact(step, write_copy, err));
    step->memory->view = job->view;
    job->view = NULL;
    return SLUICE_OK;
}

sluice_status co_backup_increment(st_graph *graph, pf_volume *to, co_backup_hooks hooks, co_backup_memory *memory,
                                  co_backup_report *ret_report, sluice_error *err)
{
    increment step = {
        .job = {.source = graph, .to = to, .shares = 1, .is_increment = true, .hooks = hooks, .report = ret_report},
        .memory = memory};
    *ret_report = (co_backup_report){0};
    const sluice_status status = run(&step, err);
    st_cut_free(&memory->cut);
    if (status == SLUICE_OK) {
        memory->cut = step.job.cut;
        step.job.cut = (st_cut){0};
    } else {
        co_backup_forget(memory);
    }
    co_backup_end(&step.job);
    st_path_set_free(&step.objects);
    st_seen_entries_free(&step.seen);
    free(step.schemas.items);
    return status;
}

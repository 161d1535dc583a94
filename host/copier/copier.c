/* See host/copier/copier.h. */
#include "host/copier/copier.h"
#include "host/copier/child.h"
#include "host/copier/lag.h"
#include "host/copier/removals.h"
#include "host/failover/failover.h"
#include "host/failover/withdraw.h"
#include "host/scheduler/scheduler.h"
#include "platform/check.h"
#include "platform/process/heap.h"
#include <stdio.h>

#define LINKS 32u /* that one copier keeps open */

/* ---- fingerprints ---- */

typedef struct fingerprinting {
    pf_volume *volume;
    uint64_t hash;
} fingerprinting;

static void add_watermark(fingerprinting *state, const char *path)
{
    uint8_t bytes[512];
    size_t got = 0;
    pf_file *file = NULL;
    if (pf_open(state->volume, path, PF_READ, &file, NULL) == SLUICE_OK &&
        pf_read(file, 0, bytes, sizeof bytes, &got, NULL) == SLUICE_OK)
        state->hash = 31 * state->hash + pf_xxh64_of(bytes, got);
    (void)pf_close(file, NULL); /* only read */
}

static sluice_status add_branch(void *state, const char *name, pf_kind kind, sluice_error *err)
{
    char path[64];
    (void)kind, (void)err;
    (void)snprintf(path, sizeof path, "branches/%.20s/acknowledged", name);
    add_watermark(state, path);
    return SLUICE_OK;
}

static sluice_status add_ref(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    fingerprinting *state = context;
    (void)kind, (void)err;
    state->hash += pf_xxh64_of(name, strlen(name));
    return SLUICE_OK;
}

uint64_t host_fingerprint(const char *path)
{
    fingerprinting state = {0};
    if (pf_volume_open(path, PF_READ, &state.volume, NULL) != SLUICE_OK)
        return 0;
    add_watermark(&state, "control/acknowledged");
    const bool read = pf_list(state.volume, "branches", add_branch, &state, NULL) == SLUICE_OK &&
                      pf_list(state.volume, "refs", add_ref, &state, NULL) == SLUICE_OK;
    pf_volume_close(state.volume);
    return read ? state.hash : 0;
}

/* ---- in the copier ---- */

typedef struct kept_link {
    pf_id key;
    int64_t used_ns;
    host_link link;
} kept_link;

typedef struct copier_state {
    host_server_role role;
    host_backup_call call;
    host_transfer transfer;
    kept_link links[LINKS];
    host_copy_task task;
    host_changed_key changes[HOST_CHANGES_MAX];
    host_copy_result result;
    pf_buffer keys;
    pf_deadline removals_due;
    bool is_prepared; /* host_revision_prepare_deleted has succeeded */
} copier_state;

static void log_warning(const char *key, const char *name, const sluice_error *error)
{
    (void)name;
    host_log("warn", error->code == SLUICE_FENCED ? "graph-set-aside" : "graph-not-indexed", "key=%s code=%s", key,
             sluice_status_name(error->code));
}

static host_link *choose_link(copier_state *state)
{
    kept_link *chosen = state->links;
    for (size_t i = 1; i < LINKS && !pf_id_equal(&chosen->key, &state->task.key); i++)
        if (pf_id_equal(&state->links[i].key, &state->task.key) || state->links[i].used_ns < chosen->used_ns)
            chosen = &state->links[i];
    if (state->task.reopens || !pf_id_equal(&chosen->key, &state->task.key))
        host_link_close(&chosen->link);
    chosen->key = state->task.key;
    chosen->used_ns = pf_monotonic_ns();
    return &chosen->link;
}

static sluice_status copy_key(copier_state *state, const char *key, const char *path, sluice_error *err)
{
    host_transfer *transfer = &state->transfer;
    transfer->link->unindexed &= !state->task.tidies;
    if (state->task.withdraws)
        return host_withdraw_tokens(transfer, key, err);
    if (state->role == HOST_STANDBY)
        return host_standby_fetch(transfer, key, err);
    if (state->role == HOST_FENCED) {
        PF_TRY(op_graph_open(path, PF_READ, &transfer->link->source, err));
        return host_count_uncopied(transfer, key, transfer->link->source, true, &state->result.uncopied, err);
    }
    PF_ALWAYS(state->task.view.owner.term > 0);
    transfer->archive.writer = state->task.view.owner;
    PF_TRY(host_take_over_pending(transfer, key, err));
    state->result.fingerprint = host_fingerprint(path);
    /* Rewriting the record renews its time, and voids a swap of a failed task that is still on its way. */
    if (state->task.tidies || state->task.retries) {
        transfer->link->recorded = 0;
        transfer->changed = true;
    }
    PF_TRY(host_backup_key(transfer, key, &state->result.tidy_us, err));
    return state->task.awaited && transfer->link->recorded ? host_archive_check_present(&transfer->archive, key, err)
                                                           : SLUICE_OK;
}

/* Tidies if the task asks for it, and reports the garbage and the next time. The round counts even if this fails. */
static void tidy(copier_state *state, const char *key)
{
    sluice_error error = {0};
    co_garbage garbage = {0};
    co_follower *follower = state->transfer.link->follower;
    const bool promoted = state->role == HOST_PRIMARY && state->task.view.owner.term > 1;
    if (state->task.tidies && (co_follower_tidy(follower, &garbage, &error) != SLUICE_OK ||
                               (promoted && co_follower_tidy_source(follower, &error) != SLUICE_OK)))
        host_log("warn", "copy-not-tidied", "key=%s code=%s", key, sluice_status_name(error.code));
    PF_ALWAYS(garbage.keys.length == 0 || state->role == HOST_PRIMARY);
    pf_buffer_free(&state->keys);
    state->keys = garbage.keys;
    state->result.marking = garbage.marking;
    const int64_t due_ns = co_follower_tidy_due(follower).monotonic_ns;
    if (due_ns != PF_FOREVER.monotonic_ns)
        state->result.tidy_us = pf_wall_us() + (due_ns - pf_monotonic_ns()) / 1000;
}

static sluice_status run_key(copier_state *state, sluice_error *err)
{
    host_transfer *transfer = &state->transfer;
    char key[PF_ID_TEXT];
    pf_id_text(&state->task.key, key);
    transfer->changed = transfer->relists = transfer->repaired = transfer->condemned = transfer->withdrew = false;
    PF_TRY(host_transfer_lock(transfer, key, err));
    char *path = host_transfer_path(transfer, key);
    const int64_t began_us = pf_wall_us();
    sluice_status status = path ? copy_key(state, key, path, err) : pf_fail_memory(err);
    if (status == SLUICE_OK && transfer->link->follower)
        host_lag_note_round(path, state->role == HOST_STANDBY ? pf_wall_us() : began_us);
    if (status == SLUICE_OK && transfer->link->follower)
        tidy(state, key);
    /* No tidying follows a fetch that found nothing new, though it has downloaded the logs. */
    if (status == SLUICE_OK && state->role == HOST_STANDBY && transfer->link->follower && !state->result.tidy_us &&
        !state->task.tidies)
        status = host_archive_evict(&transfer->archive, key, err);
    if (status != SLUICE_OK || state->task.closes || !transfer->link->follower)
        host_link_close(transfer->link);
    host_transfer_unlock(transfer, key);
    state->result.changed = transfer->changed && !state->task.tidies;
    state->result.relists = transfer->relists;
    state->result.repaired = transfer->repaired;
    state->result.condemned = transfer->condemned;
    state->result.withdrew = transfer->withdrew;
    free(path);
    return status;
}

static sluice_status create_archive(host_transfer *transfer, sluice_error *err)
{
    host_standing standing;
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    return standing.stored ? host_fail_lost_head(err) : host_archive_save(&transfer->archive, HOST_SAVE_TIME, err);
}

static sluice_status claim(copier_state *state, sluice_error *err)
{
    host_transfer *transfer = &state->transfer;
    const host_standing own = {.owner = state->task.view.owner};
    const host_owner *owner = &transfer->archive.owner;
    const bool unowned = owner->term == 0, missing = !transfer->archive.configuration;
    sluice_status status = host_term_resume(transfer, err);
    state->result.fenced =
        !unowned && (status == SLUICE_FENCED || status == SLUICE_ALREADY_EXISTS ||
                     (state->task.claimed && status != SLUICE_OK && !host_standing_owns(&own, owner)));
    if (state->result.fenced && status == SLUICE_ALREADY_EXISTS)
        PF_TRY(host_writers_fence(transfer->catalog, &transfer->config, true, err));
    PF_TRY(status);
    if (!unowned && state->task.claimed && owner->term == own.owner.term && !owner->previous)
        return host_backup_describe(transfer, err);
    PF_TRY(host_transfer_lock_directory(transfer, err)); /* a running backup would be fenced */
    PF_TRY(host_backup_describe(transfer, err));
    if (missing)
        PF_TRY(create_archive(transfer, err));
    state->result.listed = true;
    if (unowned)
        return host_term_begin(transfer, HOST_PRIMARY, err);
    bool outdated = false;
    PF_TRY(host_claim(transfer, &outdated, err));
    if (!outdated)
        return SLUICE_OK;
    if (state->task.connected) /* after a higher claim, a running primary retries and a starting one yields */
        PF_TRY(host_archive_check_writer(&transfer->archive, err));
    state->result.fenced = true;
    PF_TRY(host_term_fence(transfer, err));
    return host_fail_outdated(err);
}

static sluice_status publish(copier_state *state, sluice_error *err)
{
    host_archive *archive = &state->transfer.archive;
    if (!archive->writer.term)
        PF_TRY(claim(state, err));
    archive->time_us = state->result.listed ? 0 : state->task.view.time_us;
    archive->changes.since = state->task.view.cursor;
    archive->changes.count = 0;
    PF_TRY(PF_ARRAY_EXTEND(&archive->changes, state->changes, state->task.changes, err));
    PF_TRY(host_archive_save(archive, HOST_SAVE_CHANGES, err));
    state->result.view.owner = archive->writer;
    return state->result.listed ? host_record_keys(archive, &state->keys, err) : SLUICE_OK;
}

/* Lets a held standby fetch, once another host has written the archive. The lock excludes its promotion. */
static sluice_status review_hold(copier_state *state, sluice_error *err)
{
    host_transfer *transfer = &state->transfer;
    host_standing standing;
    bool outdated = true;
    PF_TRY(host_transfer_lock_directory(transfer, err));
    PF_TRY(host_standing_read(transfer->catalog, &transfer->config, &standing, err));
    if (!standing.held)
        return SLUICE_OK;
    if (!transfer->archive.owner.term || host_standing_owns(&standing, &transfer->archive.owner))
        PF_TRY(host_claim_compare(transfer, false, &outdated, err));
    state->result.listed |= outdated;
    return outdated ? host_standby_hold(transfer, &standing, false, err) : SLUICE_OK;
}

static sluice_status read_changes(copier_state *state, sluice_error *err)
{
    const host_archive *archive = &state->transfer.archive;
    const host_changes *changes = &archive->changes;
    const host_view *seen = &state->task.view;
    host_copy_result *result = &state->result;
    host_standing standing = {0};
    if (archive->volume)
        PF_TRY(pf_volume_check_identity(archive->volume, err));
    PF_TRY(state->role == HOST_FENCED ? host_withdraw_refresh(&state->transfer, err)
                                      : host_standby_enter(&state->transfer, &standing, err));
    /* A term gets a second owner only if a replaced host has rewritten a lost archive. */
    if (archive->owner.term < seen->owner.term ||
        (archive->owner.term == seen->owner.term && !pf_id_equal(&archive->owner.id, &seen->owner.id)))
        return pf_fail(err, SLUICE_ALREADY_EXISTS,
                       "the backup has gone back to an earlier term: restart the standby to follow it anyway");
    result->view = (host_view){archive->owner, changes->since, archive->time_us};
    result->listed |= seen->time_us != archive->time_us || !pf_id_equal(&seen->cursor.epoch, &changes->since.epoch) ||
                      seen->cursor.number < changes->since.number;
    for (size_t i = 0; i < changes->count; i++) {
        char key[PF_ID_TEXT];
        pf_id_text(&changes->items[i].key, key);
        result->view.cursor.number = changes->items[i].number;
        if (!result->listed && changes->items[i].number > seen->cursor.number)
            PF_TRY(pf_buffer_append(&state->keys, key, sizeof key, err));
    }
    if (standing.held && (result->listed || state->keys.length > 0 || archive->owner.term != seen->owner.term))
        PF_TRY(review_hold(state, err));
    return result->listed ? host_standby_keys(&state->transfer, &state->keys, err) : SLUICE_OK;
}

static sluice_status try_task(copier_state *state, sluice_error *err)
{
    host_transfer *transfer = &state->transfer;
    const bool primary = state->role == HOST_PRIMARY;
    sluice_status status;
    if (primary && transfer->archive.volume && pf_volume_check_identity(transfer->archive.volume, NULL) != SLUICE_OK) {
        host_transfer_leave(transfer); /* the handle has followed a renamed directory */
        state->result.listed = true;
    }
    if (!transfer->catalog) {
        state->is_prepared = false;
        PF_GOTO(status, done,
                host_transfer_join(transfer, transfer->config.backup.destination, primary ? PF_WRITE : PF_READ, err));
    }
    if (!transfer->link && !state->is_prepared) /* a full disk must not stop the task, so the next one tries again */
        state->is_prepared = host_revision_prepare_deleted(transfer, NULL) == SLUICE_OK;
    status = transfer->link ? run_key(state, err) : primary ? publish(state, err) : read_changes(state, err);
    state->result.directory = transfer->directory;
    if (status == SLUICE_OK && !transfer->link && state->role == HOST_FENCED)
        status = host_withdraw_access(transfer, &state->keys, &state->result.relists, err);
    if (status == SLUICE_OK && !transfer->link && state->role != HOST_FENCED &&
        host_removals_expire(transfer, &state->removals_due, err) != SLUICE_OK) /* the task still counts */
        host_log("warn", "removals-not-expired", "code=%s", sluice_status_name(err->code));
done:
    if (status != SLUICE_OK || transfer->lock_held)
        host_transfer_leave(transfer);
    return status;
}

static void run_task(copier_state *state)
{
    sluice_error *error = &state->result.error;
    state->result = (host_copy_result){.listed = state->task.lists};
    state->keys.length = 0;
    state->transfer.link = pf_id_is_nil(&state->task.key) ? NULL : choose_link(state);
    sluice_status status = try_task(state, error);
    if (status == SLUICE_FENCED && !state->transfer.link && !state->result.fenced) /* it reads the owner this time */
        status = try_task(state, error);
    if (status == SLUICE_OK)
        pf_error_clear(error);
    error->code = status;
    state->result.key_bytes = state->keys.length;
}

static bool receive_all(int channel, void *bytes, size_t length)
{
    bool again = false;
    for (size_t at = 0, got = 0; at < length; at += got)
        if (pf_pipe_read(channel, (uint8_t *)bytes + at, length - at, &got, &again, NULL) != SLUICE_OK ||
            (got == 0 && !again))
            return false;
    return true;
}

static sluice_status send_all(int channel, const void *bytes, size_t length, sluice_error *err)
{
    size_t done = 0;
    if (length > 0)
        PF_TRY(pf_socket_send(channel, bytes, length, NULL, 0, &done, err));
    return done == length ? SLUICE_OK : pf_fail(err, SLUICE_RESOURCE_LIMIT, "the socket of a copier is full");
}

sluice_status host_copier_configure(const host_server *host, host_config *ret_config, sluice_error *err)
{
    *ret_config = host->config;
    if (host->listener < 0) /* the configuration still has the listed graphs */
        return SLUICE_OK;
    PF_TRY(PF_NEW(ret_config->graphs, host->graph_count, err));
    ret_config->graph_count = 0;
    for (const host_graph *graph = host->graphs; graph; graph = graph->next)
        if (!graph->created)
            ret_config->graphs[ret_config->graph_count++] = graph->config;
    return SLUICE_OK;
}

[[noreturn]] static void become_copier(host_server *host, int channel)
{
    copier_state *state = calloc(1, sizeof *state);
    host_config config;
    if (!state)
        pf_leave(1);
    if (host_copier_configure(host, &config, NULL) != SLUICE_OK)
        pf_leave(1);
    state->role = host->role;
    state->call = (host_backup_call){.config_file = host->config_file, .failed = log_warning, .supervised = true};
    state->transfer = (host_transfer){.call = &state->call, .restores = host->role != HOST_PRIMARY, .config = config};
    while (receive_all(channel, &state->task, sizeof state->task) &&
           receive_all(channel, state->changes, state->task.changes * sizeof *state->changes)) {
        run_task(state);
        PF_ASSERT(!state->transfer.lock_held);
        if (send_all(channel, &state->result, sizeof state->result, NULL) != SLUICE_OK ||
            send_all(channel, state->keys.data, state->keys.length, NULL) != SLUICE_OK)
            break;
        pf_heap_purge(); /* a round's buffers are as large as a log segment, and an idle allocator would keep them */
    }
    pf_leave(0);
}

/* ---- in the supervisor ---- */

static sluice_status start(host_server *host, host_copier *copier, uint32_t number, sluice_error *err)
{
    bool in_child = false;
    PF_TRY(host_child_fork(host, &copier->child, &copier->channel, &in_child, err));
    if (in_child)
        become_copier(host, copier->channel);
    return pf_watch_descriptor(host->watch, copier->channel, HOST_TAG(HOST_TAG_COPIER, number), true, false, err);
}

sluice_status host_copier_send(host_server *host, host_copier *copier, uint32_t number, const host_copy_task *task,
                               const host_changed_key *changes, sluice_error *err)
{
    sluice_status status;
    PF_ALWAYS(task->changes <= HOST_CHANGES_MAX);
    if (copier->child.pid == 0)
        PF_GOTO(status, failed, start(host, copier, number, err));
    PF_GOTO(status, failed, send_all(copier->channel, task, sizeof *task, err));
    PF_GOTO(status, failed, send_all(copier->channel, changes, task->changes * sizeof *changes, err));
    return SLUICE_OK;
failed:
    host_copier_stop(host, copier);
    return status;
}

bool host_copier_receive(host_server *host, host_copier *copier, host_copy_result *ret_result, const char **ret_keys)
{
    pf_buffer *received = &copier->received;
    uint8_t bytes[16384];
    size_t got = 0;
    bool again = false;
    if (copier->child.pid == 0)
        return false;
    if (pf_pipe_read(copier->channel, bytes, sizeof bytes, &got, &again, NULL) != SLUICE_OK || (got == 0 && !again) ||
        pf_buffer_append(received, bytes, got, NULL) != SLUICE_OK) {
        host_copier_stop(host, copier);
        *ret_result = (host_copy_result){0};
        pf_fail(&ret_result->error, SLUICE_INTERNAL, "a process of the continuous copy died");
        return true;
    }
    if (received->length < sizeof *ret_result)
        return false;
    memcpy(ret_result, received->data, sizeof *ret_result);
    if (received->length - sizeof *ret_result < ret_result->key_bytes)
        return false;
    *ret_keys = (const char *)received->data + sizeof *ret_result;
    received->length = 0;
    return true;
}

void host_copier_stop(host_server *host, host_copier *copier)
{
    if (copier->child.pid == 0)
        return;
    pf_watch_descriptor_forget(host->watch, copier->channel);
    pf_descriptor_close(&copier->channel);
    host_child_stop(&copier->child, PF_AT_ONCE);
    pf_buffer_free(&copier->received);
    *copier = (host_copier){0};
}

/*
 * Locks, removal and the namespace barrier on NTFS's rules (volume_ntfs.h).
 *
 * Locks are mandatory, so they lie above all data. They stack and are released only by their exact range, so the
 * handle's `held` decides what is taken and released. They cannot be tested either: a *probe* takes the range and releases
 * it, while it holds the file's *guard* byte exclusively. A refused lock is tried again with the guard shared, so a
 * probe is never mistaken for a holder. The guard is held for at most a few calls, and nothing is awaited under it.
 *
 * A deleted file keeps its name while it is open, and a mapped file cannot be deleted, but both can be renamed. So a file
 * is first *discarded*: renamed to a fresh name in trash/. What cannot be deleted there stays until gc removes it.
 *
 * Flushing a directory is not a documented barrier, but a write-through rename is: it forces NTFS's journal, which holds
 * the volume's changes of names in order. A directory sync does both, so it is durable if either works.
 *
 * Crash rule: everything in trash/ is garbage, and gc may delete it at any moment.
 */
#include "platform/volume/volume_ntfs.h"

#include "platform/check.h"
#include "platform/ids.h"
#include "platform/join.h"
#include "platform/volume/discarded.h"
#include "platform/volume/preflight.h"

#define DISCARDED_MAX 64u
#define GUARD_WAIT_MS 10000
#define BARRIER_TRIES 16u /* each run of gc can spoil one */

static const pf_ntfs_ops *ops_of(const pf_volume *volume)
{
    return (const pf_ntfs_ops *)volume->ops;
}

/* ---- locks ---- */

static sluice_status take_guard(pf_file *file, pf_lock_mode mode, sluice_error *err)
{
    const pf_ntfs_ops *ops = ops_of(file->volume);
    pf_deadline deadline = PF_FOREVER;

    for (unsigned attempt = 0;; attempt++) {
        bool busy = true;
        PF_TRY(ops->lock(file, PF_NTFS_GUARD, 1, mode, &busy, err));
        if (!busy)
            return SLUICE_OK;
        if (attempt == 0)
            deadline = pf_deadline_in_ms(GUARD_WAIT_MS);
        /* Not LIVE_WRITER_CONTENTION, which callers take for a holder of the lock that they asked for. */
        if (pf_deadline_passed(deadline) || !ops->volume.lock_wait(file, attempt, deadline)) {
            pf_fail(err, SLUICE_IO, "locking %s: another process has stalled while testing its locks", file->path);
            pf_hint(err, "resume or end that process, and try again");
            return SLUICE_IO;
        }
    }
}

/* Returns `status` if that is a failure. */
static sluice_status release_guard(pf_file *file, sluice_status status, sluice_error *err)
{
    sluice_status released = ops_of(file->volume)->unlock(file, PF_NTFS_GUARD, 1, status == SLUICE_OK ? err : NULL);

    return status == SLUICE_OK ? released : status;
}

sluice_status pf_ntfs_lock_try(pf_file *file, uint64_t start, uint64_t length, pf_lock_mode mode, bool *ret_busy,
                               sluice_error *err)
{
    const pf_ntfs_ops *ops = ops_of(file->volume);

    *ret_busy = false;
    for (size_t i = 0; i < file->held_count; i++)
        if (file->held[i].start == start && file->held[i].length == length)
            return SLUICE_OK;
    PF_TRY(ops->lock(file, PF_NTFS_LOCK_BASE + start, length, mode, ret_busy, err));
    if (!*ret_busy)
        return SLUICE_OK;
    PF_TRY(take_guard(file, PF_LOCK_SHARED, err));
    sluice_status status = ops->lock(file, PF_NTFS_LOCK_BASE + start, length, mode, ret_busy, err);
    const bool taken = status == SLUICE_OK && !*ret_busy;
    status = release_guard(file, status, err);
    if (taken && status != SLUICE_OK) /* the caller will not note it */
        (void)ops->unlock(file, PF_NTFS_LOCK_BASE + start, length, NULL);
    return status;
}

sluice_status pf_ntfs_unlock(pf_file *file, uint64_t start, uint64_t length, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    for (size_t i = file->held_count; i > 0; i--) { /* the newest first, as the lock order has it */
        const pf_held_lock *held = &file->held[i - 1];
        if (held->start < start || held->start + held->length > start + length)
            continue;
        sluice_status released =
            ops_of(file->volume)
                ->unlock(file, PF_NTFS_LOCK_BASE + held->start, held->length, status == SLUICE_OK ? err : NULL);
        status = status == SLUICE_OK ? released : status;
    }
    return status;
}

void pf_ntfs_unlock_all(pf_file *file)
{
    (void)pf_ntfs_unlock(file, 0, INT64_MAX, NULL);
    file->held_count = 0;
}

/* The first of the handle's own locks that meets [start, end), or NULL. */
static const pf_held_lock *first_held(const pf_file *file, uint64_t start, uint64_t end)
{
    const pf_held_lock *first = NULL;

    for (size_t i = 0; i < file->held_count; i++) {
        const pf_held_lock *held = &file->held[i];
        if (held->start < end && start < held->start + held->length && (!first || held->start < first->start))
            first = held;
    }
    return first;
}

/* An exclusive lock conflicts with its own handle's locks too, so only the gaps between those are probed. Other holders
 * of a range that this handle shares stay unseen; only a hint of the commit queue asks about those. */
static sluice_status probe(pf_file *file, uint64_t start, uint64_t end, bool *ret_free, sluice_error *err)
{
    const pf_ntfs_ops *ops = ops_of(file->volume);
    bool busy = false;

    while (start < end && !busy) {
        const pf_held_lock *own = first_held(file, start, end);
        const uint64_t gap_end = own ? own->start : end;
        if (start < gap_end) {
            PF_TRY(ops->lock(file, PF_NTFS_LOCK_BASE + start, gap_end - start, PF_LOCK_EXCLUSIVE, &busy, err));
            if (!busy)
                PF_TRY(ops->unlock(file, PF_NTFS_LOCK_BASE + start, gap_end - start, err));
        }
        start = own ? own->start + own->length : end;
    }
    *ret_free = !busy;
    return SLUICE_OK;
}

sluice_status pf_ntfs_lock_is_free(pf_file *file, uint64_t start, uint64_t length, bool *ret_free, sluice_error *err)
{
    PF_TRY(take_guard(file, PF_LOCK_EXCLUSIVE, err));
    return release_guard(file, probe(file, start, start + length, ret_free, err), err);
}

/* ---- names ---- */

static sluice_status create_empty(pf_volume *volume, const char *path, sluice_error *err)
{
    pf_file *file = NULL;

    PF_TRY(volume->ops->create(volume, path, &file, err));
    return volume->ops->file_close(file, err);
}

/* Gives the file at `path`, or a new empty one if that is NULL, a fresh name in trash/. A graph that is being made or
 * repaired has no trash/ yet, but its root tolerates the names of the filesystem probe. */
static sluice_status discard(pf_volume *volume, const char *path, char ret_path[DISCARDED_MAX], sluice_error *err)
{
    static const char *const prefixes[] = {PF_DISCARDED_PREFIX, PF_PROBE_PREFIX};
    const pf_id id = pf_id_new();
    char text[PF_ID_TEXT];
    sluice_error local = {0};
    sluice_status status = SLUICE_NOT_FOUND;

    pf_id_text(&id, text);
    for (size_t i = 0; status == SLUICE_NOT_FOUND && i < sizeof prefixes / sizeof *prefixes; i++) {
        (void)PF_JOIN(ret_path, DISCARDED_MAX, prefixes[i], text);
        status = path ? ops_of(volume)->rename(volume, path, ret_path, &local) : create_empty(volume, ret_path, &local);
    }
    if (status != SLUICE_OK && err)
        *err = local;
    return status;
}

sluice_status pf_ntfs_remove(pf_volume *volume, const char *path, sluice_error *err)
{
    const pf_ntfs_ops *ops = ops_of(volume);
    char discarded[DISCARDED_MAX];

    if (pf_is_discarded(path))
        return ops->erase(volume, path, err);
    sluice_status status = discard(volume, path, discarded, err);
    /* A rename can take space, and removing the reserve is how a graph gets some. */
    if ((status == SLUICE_NO_SPACE || status == SLUICE_QUOTA) && ops->erase(volume, path, NULL) == SLUICE_OK) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    (void)ops->erase(volume, discarded, NULL); /* the name is free; gc tries again, and reports a failure */
    return SLUICE_OK;
}

/* Renames an empty file through a write-through handle. NOT_FOUND if gc was faster. */
static sluice_status rename_through(pf_volume *volume, sluice_error *err)
{
    char from[DISCARDED_MAX], to[DISCARDED_MAX];

    PF_TRY(discard(volume, NULL, from, err));
    (void)PF_JOIN(to, sizeof to, from, "+");
    sluice_status status = volume->ops->publish(volume, from, to, err);
    (void)ops_of(volume)->erase(volume, status == SLUICE_OK ? to : from, NULL); /* else gc does */
    return status;
}

static sluice_status barrier(pf_volume *volume, const char *directory, sluice_error *err)
{
    sluice_error local = {0};
    sluice_status status = SLUICE_NOT_FOUND;

    PF_TRY(ops_of(volume)->flush_dir(volume, directory, err));
    for (unsigned tries = 0; status == SLUICE_NOT_FOUND && tries < BARRIER_TRIES; tries++)
        status = rename_through(volume, &local);
    if (status != SLUICE_OK && err)
        *err = local;
    return status;
}

sluice_status pf_ntfs_sync_dir(pf_volume *volume, const char *path, sluice_error *err)
{
    return barrier(volume, path, err);
}

sluice_status pf_ntfs_sync_name(pf_volume *volume, sluice_error *err)
{
    return barrier(volume, NULL, err);
}

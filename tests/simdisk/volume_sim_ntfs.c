/*
 * The simulated disk with NTFS's rules (sim.h): Windows's primitives, below the real platform/volume/volume_ntfs.c.
 *
 * Nothing here adapts to those rules; it only enforces them.
 */
#include "platform/files/path.h"
#include "platform/volume/volume_ntfs.h"
#include "tests/simdisk/volume_sim.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

static pf_sim_disk *disk_of(pf_volume *volume)
{
    return sim_actor_of(volume)->disk;
}

/* ---- locks ---- */

static bool overlaps(const sim_lock *lock, const pf_file *file, uint64_t start, uint64_t length)
{
    return lock->slot == ((const sim_file *)file)->slot && lock->start < start + length &&
           start < lock->start + lock->length;
}

/* Does a lock refuse this handle exclusive or shared use of the range? `writes`: its own exclusive locks do not. */
static bool is_locked(pf_file *file, uint64_t start, uint64_t length, pf_lock_mode mode, bool writes)
{
    const pf_sim_disk *disk = disk_of(file->volume);

    for (size_t i = 0; i < disk->lock_count; i++) {
        const sim_lock *lock = &disk->locks[i];
        const bool own = lock->file == sim_file_of(file), exclusive = lock->mode == PF_LOCK_EXCLUSIVE;
        if (overlaps(lock, file, start, length) &&
            (mode == PF_LOCK_SHARED ? exclusive && !own : !(writes && exclusive && own)))
            return true;
    }
    return false;
}

static sluice_status lock_range(pf_file *file, uint64_t start, uint64_t length, pf_lock_mode mode, bool *ret_busy,
                                sluice_error *err)
{
    PF_TRY(pf_sim_begin_look(sim_actor_of(file->volume), "locking", file->path, err));
    *ret_busy = is_locked(file, start, length, mode, false);
    disk_of(file->volume)->guard_awaited |= *ret_busy && start == PF_NTFS_GUARD;
    if (!*ret_busy)
        pf_sim_add_lock(disk_of(file->volume), sim_file_of(file), start, length, mode);
    return SLUICE_OK;
}

static sluice_status unlock_range(pf_file *file, uint64_t start, uint64_t length, sluice_error *err)
{
    sim_actor *actor = sim_actor_of(file->volume);
    pf_sim_disk *disk = actor->disk;

    pf_sim_take_turns(actor, false, "unlocking", file->path); /* so that others run into a probe */
    if (actor->dead)
        return pf_sim_fail_dead(err);
    for (size_t i = 0; i < disk->lock_count; i++) {
        sim_lock *lock = &disk->locks[i];
        if (lock->file != sim_file_of(file) || lock->start != start || lock->length != length)
            continue;
        *lock = disk->locks[--disk->lock_count];
        if (start != PF_NTFS_GUARD || disk->guard_awaited) /* else waiters would wake each other for ever */
            pf_sim_tell_released(disk);
        disk->guard_awaited = false; /* all waiters were woken, if there were any */
        return SLUICE_OK;
    }
    return pf_fail(err, SLUICE_INTERNAL, "unlocking %s: no such range is locked", file->path);
}

/* Any pause outlasts a late release. */
static bool lock_wait(pf_file *file, unsigned attempt, pf_deadline deadline)
{
    return pf_sim_age_locks(disk_of(file->volume), UINT32_MAX) || pf_sim_op_lock_wait(file, attempt, deadline);
}

/* ---- contents ---- */

static sluice_status read_range(pf_file *file, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                sluice_error *err)
{
    if (is_locked(file, offset, length, PF_LOCK_SHARED, false))
        return pf_volume_fail(err, EACCES, "reading", file->path);
    return pf_sim_op_read(file, offset, bytes, length, ret_got, err);
}

static sluice_status write_range(pf_file *file, uint64_t offset, const void *bytes, size_t length, size_t *ret_written,
                                 sluice_error *err)
{
    if (is_locked(file, offset, length, PF_LOCK_EXCLUSIVE, true))
        return pf_volume_fail(err, EACCES, "writing", file->path);
    return pf_sim_op_write(file, offset, bytes, length, ret_written, err);
}

static void release_map(pf_map *map)
{
    sim_mapping *mapping = map->private_, **at = &mapping->disk->mappings;

    while (*at != mapping)
        at = &(*at)->next;
    *at = mapping->next;
    pf_unmap(&mapping->copy);
    pf_sim_disk_free(mapping->disk);
    free(mapping);
}

static sluice_status map_file(pf_file *file, pf_map *ret_map, sluice_error *err)
{
    pf_sim_disk *disk = disk_of(file->volume);

    PF_TRY(pf_sim_op_map(file, ret_map, err));
    if (ret_map->length == 0)
        return SLUICE_OK;
    sim_mapping *mapping = pf_sim_grow(NULL, 1, sizeof *mapping);
    *mapping = (sim_mapping){disk, sim_actor_of(file->volume), sim_file_of(file)->slot, *ret_map, disk->mappings};
    disk->mappings = mapping;
    pf_sim_disk_hold(disk);
    pf_map_init(ret_map, mapping->copy.data, mapping->copy.length, release_map, mapping);
    return SLUICE_OK;
}

static sluice_status close_file(pf_file *file, sluice_error *err)
{
    pf_ntfs_unlock_all(file);
    return pf_sim_op_file_close(file, err);
}

/* ---- names ---- */

static bool is_mapped(const pf_sim_disk *disk, uint32_t slot)
{
    for (const sim_mapping *mapping = disk->mappings; mapping; mapping = mapping->next)
        if (mapping->slot == slot)
            return true;
    return false;
}

/* NOLINTNEXTLINE(misc-no-recursion): as deep as a path */
static bool is_in_use(const pf_sim_disk *disk, uint32_t slot)
{
    const sim_entries *names = &pf_sim_look(disk, slot)->names;
    bool used = disk->slots[slot].handles > 0 || is_mapped(disk, slot);

    for (uint32_t i = 0; i < names->count && !used; i++)
        used = is_in_use(disk, names->at[i].slot);
    return used;
}

/* 0, or the errno for a name that cannot be made. */
static int check_new_name(pf_volume *volume, const char *path)
{
    const pf_sim_disk *disk = disk_of(volume);
    sim_place place;

    if (pf_sim_find_place(sim_actor_of(volume), path, &place) != 0)
        return 0; /* the call itself reports that */
    if (!pf_name_is_allowed(&pf_windows_paths, place.name))
        return EINVAL;
    const sim_entries *names = &pf_sim_look(disk, place.folder)->names;
    for (uint32_t i = 0; i < names->count; i++)
        if (strcasecmp(names->at[i].name, place.name) == 0 && names->at[i].slot != place.slot)
            return EEXIST;
    return place.slot != SIM_NONE && disk->slots[place.slot].doomed ? EACCES : 0;
}

static sluice_status create_file(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err)
{
    const int error_number = check_new_name(volume, path);

    return error_number ? pf_volume_fail(err, error_number, "creating", path)
                        : pf_sim_ops.create(volume, path, ret_file, err);
}

static sluice_status make_folder(pf_volume *volume, const char *path, sluice_error *err)
{
    const int error_number = check_new_name(volume, path);

    return error_number ? pf_volume_fail(err, error_number, "making the folder", path)
                        : pf_sim_ops.make_folder(volume, path, err);
}

/* 0 or an errno. */
static int find_existing(const sim_actor *actor, const char *path, sim_place *ret_place)
{
    const int error_number = pf_sim_find_place(actor, path, ret_place);

    if (error_number != 0)
        return error_number;
    return ret_place->slot == SIM_NONE || actor->disk->slots[ret_place->slot].doomed ? ENOENT : 0;
}

static sluice_status fail_in_use(const char *path, sluice_error *err)
{
    return pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "%s is in use", path);
}

static sluice_status move(sim_actor *actor, const char *from, const char *to, bool through, sluice_error *err)
{
    pf_sim_disk *disk = actor->disk;
    sim_place source, target;
    int error_number = find_existing(actor, from, &source);

    if (error_number == 0)
        error_number = pf_sim_find_place(actor, to, &target);
    if (error_number == 0)
        error_number = check_new_name(&actor->base, to);
    if (error_number == 0 && target.slot != SIM_NONE)
        error_number = EEXIST;
    if (error_number == 0 && !through && pf_sim_look(disk, source.slot)->folder)
        error_number = EISDIR;
    if (error_number != 0)
        return pf_volume_fail(err, error_number, "renaming", from);
    const bool folder = pf_sim_look(disk, source.slot)->folder;
    if (folder && is_in_use(disk, source.slot))
        return fail_in_use(from, err);
    if (through && !folder)
        pf_sim_content_sync(disk, source.slot);
    pf_sim_names_move(disk, source.folder, source.name, target.folder, target.name, source.slot);
    if (through)
        pf_sim_names_sync(disk, SIM_NONE);
    return SLUICE_OK;
}

static sluice_status rename_as(pf_volume *volume, const char *from, const char *to, bool through, sluice_error *err)
{
    sim_actor *actor = sim_actor_of(volume);
    sim_call call;

    PF_TRY(pf_sim_begin_change(actor, "renaming", from, &call, err));
    sluice_status status = call.error_number ? pf_volume_fail(err, call.error_number, "renaming", from)
                                             : move(actor, from, to, through, err);
    return pf_sim_end_change(actor, &call, status, err);
}

static sluice_status publish(pf_volume *volume, const char *from, const char *to, sluice_error *err)
{
    return rename_as(volume, from, to, true, err);
}

static sluice_status rename_file(pf_volume *volume, const char *from, const char *to, sluice_error *err)
{
    return rename_as(volume, from, to, false, err);
}

static sluice_status erase(pf_volume *volume, const char *path, sluice_error *err)
{
    sim_actor *actor = sim_actor_of(volume);
    pf_sim_disk *disk = actor->disk;
    sluice_status status = SLUICE_OK;
    sim_place place;
    sim_call call;

    PF_TRY(pf_sim_begin_change(actor, "removing", path, &call, err));
    if (call.error_number == 0)
        call.error_number = find_existing(actor, path, &place);
    if (call.error_number != 0)
        status = pf_volume_fail(err, call.error_number, "removing", path);
    else if (is_mapped(disk, place.slot))
        status = fail_in_use(path, err);
    else if (disk->slots[place.slot].handles > 0)
        disk->slots[place.slot].doomed = true;
    else
        pf_sim_names_drop(disk, place.folder, place.name, place.slot);
    return pf_sim_end_change(actor, &call, status, err);
}

/* The contract does not claim it as a barrier, so it makes nothing durable. */
static sluice_status flush_dir(pf_volume *volume, const char *path, sluice_error *err)
{
    sim_actor *actor = sim_actor_of(volume);
    sluice_status status = SLUICE_OK;
    uint32_t slot;
    sim_call call;

    path = path ? path : "";
    PF_TRY(pf_sim_begin_change(actor, "syncing the folder", path, &call, err));
    if (call.error_number == 0)
        call.error_number = pf_sim_find_folder(actor, path, &slot);
    if (call.error_number != 0)
        status = pf_volume_fail(err, call.error_number, "syncing the folder", path);
    return pf_sim_end_change(actor, &call, status, err);
}

const pf_volume_ops *pf_sim_ntfs_ops(void)
{
    static pf_ntfs_ops ops = {
        .lock = lock_range, .unlock = unlock_range, .rename = rename_file, .erase = erase, .flush_dir = flush_dir};
    pf_volume_ops *volume = &ops.volume;

    if (volume->close)
        return volume;
    *volume = pf_sim_ops;
    volume->create = create_file;
    volume->make_folder = make_folder;
    volume->publish = publish;
    volume->read = read_range;
    volume->write = write_range;
    volume->map = map_file;
    volume->file_close = close_file;
    volume->lock_wait = lock_wait;
    volume->remove = pf_ntfs_remove;
    volume->sync_dir = pf_ntfs_sync_dir;
    volume->sync_name = pf_ntfs_sync_name;
    volume->lock_try = pf_ntfs_lock_try;
    volume->unlock = pf_ntfs_unlock;
    volume->lock_is_free = pf_ntfs_lock_is_free;
    volume->length = NULL;
    volume->read_region = NULL;
    return volume;
}

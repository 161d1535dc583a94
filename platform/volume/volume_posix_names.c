/*
 * A cache of name checks for volumes that make them at a high rate. Each commit asks whether some eight paths still lead
 * where they did, which costs more than planning it.
 *
 * inotify watches every directory on the way to such a path. The kernel queues its event before the call that changes a
 * name returns, so an empty queue proves that an earlier answer still holds. Any event expires all answers. So does
 * time, which bounds how long a mount inside the graph or a new hard link, which give no event here, goes unnoticed.
 * Without inotify nothing is cached. The root's own path is never cached.
 */
#include "platform/volume/volume_posix.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/ioctl.h>
#include <unistd.h>

/* A user has few inotify instances, and closing one takes milliseconds: so many checks in a period earn one. */
#define BUSY_CHECKS 512u
#define PERIOD_MS   100
#define SHARED_NS   INT64_C(20000)

#define NAME_EVENTS (IN_CREATE | IN_DELETE | IN_MOVE | IN_ONLYDIR | IN_DONT_FOLLOW)

static void start_if_busy(pf_posix_volume *volume)
{
    pf_posix_names *names = &volume->names;
    if (pf_deadline_passed(names->period)) {
        names->period = pf_deadline_in_ms(PERIOD_MS);
        names->checks = 0;
    }
    if (++names->checks != BUSY_CHECKS || volume->base.access != PF_WRITE || volume->base.left || volume->remote)
        return;
    names->fd = PF_DESCRIPTOR(inotify_init1(IN_NONBLOCK | IN_CLOEXEC));
    names->version = names->fd >= 0 ? names->retired + 1 : 0;
}

static uint64_t changes_made(const pf_counters *made)
{
    return made->creates + made->renames + made->removes;
}

/* Checks that directly follow a lock share one read of the queue: they need only be later than the lock. */
uint64_t pf_posix_names_version(pf_posix_volume *volume)
{
    pf_posix_names *names = &volume->names;
    int queued = 0;
    if (names->version == 0) {
        start_if_busy(volume);
        return names->version;
    }
    const int64_t now = pf_monotonic_ns();
    if (now < names->shared_until_ns && names->changes == changes_made(&volume->base.counters))
        return names->version;
    names->shared_until_ns = names->just_locked ? now + SHARED_NS : 0;
    names->just_locked = false;
    names->changes = changes_made(&volume->base.counters);
    if (ioctl(names->fd, FIONREAD, &queued) != 0 || queued > 0 || now >= names->period.monotonic_ns) {
        char events[4096];
        while (read(names->fd, events, sizeof events) > 0)
            continue;
        names->period = pf_deadline_in_ms(PERIOD_MS);
        names->version++;
    }
    return names->version;
}

void pf_posix_names_note_lock(pf_posix_volume *volume, bool locked)
{
    volume->names.shared_until_ns = 0;
    volume->names.just_locked = locked;
}

void pf_posix_names_note_test(pf_posix_volume *volume)
{
    volume->names.shared_until_ns = 0;
}

/* From the root down, so that each directory is named by one that is already watched. That one also reports when a
 * missing directory appears. */
bool pf_posix_names_watch(const pf_posix_volume *volume, const char *path)
{
    char directory[PF_PATH_MAX + 32];
    for (const char *name = path; volume->names.version != 0; name = strchr(name, '/') + 1) {
        (void)snprintf(directory, sizeof directory, "/proc/self/fd/%d/./%.*s", volume->root,
                       name == path ? 0 : (int)(name - path - 1), path);
        if (inotify_add_watch(volume->names.fd, directory, NAME_EVENTS) < 0)
            return errno == ENOENT && name != path;
        if (!strchr(name, '/'))
            return true;
    }
    return false;
}

pf_posix_absence *pf_posix_names_find_absence(pf_posix_volume *volume, const char *path)
{
    pf_posix_absence *absences = volume->names.absences;
    for (unsigned i = 0; i < PF_POSIX_ABSENCES && absences[i].path[0]; i++)
        if (strcmp(absences[i].path, path) == 0)
            return &absences[i];
    return NULL;
}

void pf_posix_names_add_absence(pf_posix_volume *volume, const char *path)
{
    pf_posix_names *names = &volume->names;
    pf_posix_absence *absence = &names->absences[names->next_absence];
    const size_t length = strlen(path);
    if (length == 0 || length >= sizeof absence->path)
        return;
    memcpy(absence->path, path, length + 1);
    absence->version = 0;
    names->next_absence = (names->next_absence + 1) % PF_POSIX_ABSENCES;
}

void pf_posix_names_close(pf_posix_volume *volume)
{
    if (volume->names.version == 0)
        return;
    (void)close(volume->names.fd);
    volume->names.retired = volume->names.version;
    volume->names.version = 0;
}

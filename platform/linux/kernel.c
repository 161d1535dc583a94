/*
 * Helpers for calls into the kernel (see platform/linux/kernel.h).
 */
#include "platform/linux/kernel.h"
#include "platform/files/descriptor_path.h"
#include "platform/linux/module.h"

#include <dlfcn.h>
#include <errno.h>
#include <link.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void pf_standard_occupy(void)
{
    struct pollfd standard[] = {{.fd = STDIN_FILENO}, {.fd = STDOUT_FILENO}, {.fd = STDERR_FILENO}};

    if (poll(standard, 3, 0) <= 0) /* one call checks all three */
        return;
    for (int i = 0; i < 3; i++) {
        if ((standard[i].revents & POLLNVAL) == 0)
            continue;
        int fd = open("/dev/null", i == STDIN_FILENO ? O_WRONLY : O_RDONLY);
        if (fd > STDERR_FILENO) /* another thread filled the gap */
            (void)close(fd);
    }
}

int pf_descriptor_raise(int fd)
{
    if (fd < 0 || fd > STDERR_FILENO)
        return fd;
    int raised = fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1), error_number = errno;
    (void)close(fd);
    errno = error_number;
    return raised;
}

bool pf_descriptor_path(int fd, char ret_path[PF_SPILL_PATH])
{
    (void)snprintf(ret_path, PF_SPILL_PATH, PF_DESCRIPTOR_PATH, fd);
    return true;
}

const char *pf_default_scratch_directory(void)
{
    return "/var/tmp";
}

bool pf_beside_module(const char *name, char ret_path[PATH_MAX])
{
    static const char program[] = "/proc/self/exe";
    char own[PATH_MAX];
    struct link_map *map = NULL;
    return dladdr1(program, &(Dl_info){0}, (void **)&map, RTLD_DL_LINKMAP) &&
           realpath(map->l_name[0] ? map->l_name : program, own) &&
           snprintf(ret_path, PATH_MAX, "%.*s/%s", (int)(strrchr(own, '/') - own), own, name) < PATH_MAX;
}

static const char *zone_directory = "/usr/share/zoneinfo";

/* Minimal systems have no zones. The wheel depends on Python's tzdata, which pip installs next to it. */
static void find_zones(void)
{
    static char path[PATH_MAX];
    if (access("/usr/share/zoneinfo/Europe", F_OK) != 0 && pf_beside_module("../tzdata/zoneinfo", path) &&
        access(path, F_OK) == 0)
        zone_directory = path;
}

const char *pf_default_zone_directory(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, find_zones);
    return zone_directory;
}

void pf_signal(int pidfd, pid_t pid, int number)
{
    if (pidfd >= 0 && syscall(PF_SYS_PIDFD_SEND_SIGNAL, pidfd, number, NULL, 0) != 0 && errno != ESRCH)
        (void)kill(pid, number); /* filtered; the id is not reused before the child is reaped */
}

const char *pf_errno_text(int error_number)
{
#if __GLIBC_PREREQ(2, 32)
    const char *text = strerrordesc_np(error_number); /* never translated, never allocated */
    return text ? text : "unknown system error";
#else
    static thread_local char unknown[32];
    return strerror_r(error_number, unknown, sizeof unknown);
#endif
}

sluice_status pf_fail_call(sluice_error *err, int error_number, const char *call, const char *what)
{
    if (error_number != ENOSYS && error_number != EPERM)
        return pf_fail_errno(err, error_number, what);
    (void)pf_fail(err, SLUICE_UNSUPPORTED_FILESYSTEM, "%s: the system call %s is missing or filtered (%s)", what, call,
                  pf_errno_text(error_number));
    pf_hint(err, "Linux 5.6 or later is required; in a container or a service, allow %s in the seccomp profile", call);
    return SLUICE_UNSUPPORTED_FILESYSTEM;
}

bool pf_kernel_number(const char *path, const char *key, uint64_t *ret_number)
{
    char line[256];
    size_t length = strlen(key);
    bool found = false;
    FILE *file = fopen(path, "re");

    if (!file)
        return false;
    while (!found && fgets(line, sizeof line, file))
        found = strncmp(line, key, length) == 0 && line[length] >= '0' && line[length] <= '9';
    (void)fclose(file);
    if (found)
        *ret_number = strtoull(line + length, NULL, 10);
    return found;
}

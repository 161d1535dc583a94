/*
 * Control groups (see platform/linux/cgroup.h).
 *
 * Every directory from the process's group up to the root is read. Inside a container the lower part of that path may
 * not exist, and the root of the hierarchy is the container's group.
 */
#include "platform/linux/cgroup.h"

#include "platform/linux/kernel.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NONE UINT64_MAX

static uint64_t lower(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* NONE for a missing file and for "max" or "-1". */
static uint64_t number(const char *group, const char *file, const char *key)
{
    char path[PATH_MAX];
    uint64_t value;

    if ((size_t)snprintf(path, sizeof path, "%s/%s", group, file) >= sizeof path)
        return NONE;
    return pf_kernel_number(path, key, &value) ? value : NONE;
}

static uint64_t processors(const char *group, bool unified)
{
    char prefix[24];
    uint64_t quota = number(group, unified ? "cpu.max" : "cpu.cfs_quota_us", "");

    if (quota == NONE || quota == 0)
        return NONE;
    (void)snprintf(prefix, sizeof prefix, "%llu ", (unsigned long long)quota); /* cpu.max is "QUOTA PERIOD" */
    uint64_t period = unified ? number(group, "cpu.max", prefix) : number(group, "cpu.cfs_period_us", "");
    return period == NONE || period == 0 ? NONE : (quota - 1) / period + 1;
}

static uint64_t read_group(const char *group, bool unified, pf_cgroup_value value)
{
    if (value == PF_CGROUP_PROCESSORS)
        return processors(group, unified);
    if (value == PF_CGROUP_OOM_KILLS)
        return number(group, unified ? "memory.events" : "memory.oom_control", "oom_kill ");
    return unified ? lower(number(group, "memory.max", ""), number(group, "memory.high", ""))
                   : number(group, "memory.limit_in_bytes", "");
}

static bool has_controller(char *controllers, const char *controller)
{
    while (controllers)
        if (strcmp(strsep(&controllers, ","), controller) == 0)
            return true;
    return false;
}

uint64_t pf_cgroup_in(const char *list, const char *hierarchies, pf_cgroup_value value)
{
    const char *controller = value == PF_CGROUP_PROCESSORS ? "cpu" : "memory";
    char line[PATH_MAX], path[PATH_MAX];
    uint64_t result = NONE;
    FILE *file = fopen(list, "re");

    if (!file)
        return NONE;
    while (fgets(line, sizeof line, file)) { /* NUMBER:CONTROLLERS:/GROUP; version 2 lists no controllers */
        char *group = line;
        (void)strsep(&group, ":");
        char *controllers = strsep(&group, ":");
        if (!group)
            continue;
        bool unified = controllers[0] == '\0';
        if (!unified && !has_controller(controllers, controller))
            continue;
        for (char *end = group + strcspn(group, "\n"); end; end = strrchr(group, '/')) {
            *end = '\0';
            int length = snprintf(path, sizeof path, "%s/%s%s", hierarchies, unified ? "" : controller, group);
            if ((size_t)length < sizeof path && (value != PF_CGROUP_OOM_KILLS || result == NONE))
                result = lower(result, read_group(path, unified, value));
        }
    }
    (void)fclose(file);
    return result;
}

uint64_t pf_cgroup(pf_cgroup_value value)
{
    return pf_cgroup_in("/proc/self/cgroup", "/sys/fs/cgroup", value);
}

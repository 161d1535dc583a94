/*
 * Limits and counters of a process's control groups, version 1 and 2.
 */
#ifndef PLATFORM_LINUX_CGROUP_H
#define PLATFORM_LINUX_CGROUP_H

#include <stdint.h>

typedef enum pf_cgroup_value {
    PF_CGROUP_MEMORY,     /* bytes: the lowest hard or throttling limit up to the root */
    PF_CGROUP_PROCESSORS, /* the lowest CPU quota up to the root, rounded up */
    PF_CGROUP_OOM_KILLS   /* of the nearest group that counts them */
} pf_cgroup_value;

/* The value for this process; UINT64_MAX if no group has one. */
uint64_t pf_cgroup(pf_cgroup_value value);
/* The same from a file like /proc/self/cgroup and a directory like /sys/fs/cgroup. */
uint64_t pf_cgroup_in(const char *list, const char *hierarchies, pf_cgroup_value value);

#endif

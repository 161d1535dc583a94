/*
 * Which process holds a byte-range lock. For reports only: no decision may rest on it.
 */
#ifndef PLATFORM_LINUX_LOCK_HOLDER_H
#define PLATFORM_LINUX_LOCK_HOLDER_H

#include "platform/volume/volume.h"

typedef struct pf_holder {
    int64_t pid;      /* 0: not visible (another user, another PID namespace, or gone) */
    char command[16]; /* its name, in printable ASCII */
} pf_holder;

/* One process with a lock that starts at `byte` of this file. Reads the descriptors of every visible process. */
pf_holder pf_lock_holder(pf_file *file, uint64_t byte);

#endif

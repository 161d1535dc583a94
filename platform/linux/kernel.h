/*
 * Kernel interfaces that glibc 2.28 and its Linux 4.18 headers do not declare, and the rule for new descriptors.
 * Private to platform/. platform/windows implements the functions that files of both systems use.
 */
#ifndef PLATFORM_LINUX_KERNEL_H
#define PLATFORM_LINUX_KERNEL_H

#include "platform/fail.h"
#include <fcntl.h>
#include <stdint.h>
#include <sys/syscall.h>

/* System calls added since Linux 5.1 have the same numbers on x86-64 and arm64. */
enum {
    PF_SYS_PIDFD_SEND_SIGNAL = 424,
    PF_SYS_IO_URING_SETUP = 425,
    PF_SYS_PIDFD_OPEN = 434,
    PF_SYS_CLOSE_RANGE = 436,
    PF_SYS_OPENAT2 = 437,
    PF_SYS_PIDFD_GETFD = 438,
    PF_SYS_LANDLOCK_CREATE_RULESET = 444,
    PF_SYS_LANDLOCK_ADD_RULE = 445,
    PF_SYS_LANDLOCK_RESTRICT_SELF = 446
};

#if __has_include(<linux/openat2.h>)
#include <linux/openat2.h>
#else
struct open_how {
    uint64_t flags, mode, resolve;
};
#define RESOLVE_NO_XDEV     0x01
#define RESOLVE_NO_SYMLINKS 0x04
#define RESOLVE_BENEATH     0x08
#endif

#ifndef F_SEAL_FUTURE_WRITE
#define F_SEAL_FUTURE_WRITE 0x10
#endif

/* Wraps a call that returns a new descriptor, or -1 and errno. The result is never 0, 1 or 2, where the host program's
 * next printf would overwrite the file. Moving the descriptor afterwards would alone leave a window for other threads,
 * so closed standard descriptors are occupied first. */
#define PF_DESCRIPTOR(call) (pf_standard_occupy(), pf_descriptor_raise(call))
/* Opens /dev/null on each closed standard descriptor, in the direction in which its normal use still gives EBADF. */
void pf_standard_occupy(void);
int pf_descriptor_raise(int fd);

/* Where temporary files and time zones are, unless TMPDIR or TZDIR says otherwise. */
const char *pf_default_scratch_directory(void);
const char *pf_default_zone_directory(void);

/* Signals a child that has not been reaped; does nothing if pidfd is -1. */
void pf_signal(int pidfd, pid_t pid, int number);
/* The description of an errno value; never NULL, never to be freed. */
const char *pf_errno_text(int error_number);
/* pf_fail_errno, except that ENOSYS and EPERM report `call` as missing or filtered (UNSUPPORTED_FILESYSTEM). */
sluice_status pf_fail_call(sluice_error *err, int error_number, const char *call, const char *what);
/* Reads the number behind `key` at the start of a line of a /proc or /sys file; false if there is none. */
bool pf_kernel_number(const char *path, const char *key, uint64_t *ret_number);

#endif

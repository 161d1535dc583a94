/*
 * without ENOSYS|EPERM CALL[,CALL...] PROGRAM [ARGUMENT...]
 *
 * Runs a program as under an old kernel or a container's seccomp profile. Needs no privilege.
 */
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define CALL(name) #name, SYS_##name

static const struct {
    const char *name;
    unsigned number;
} calls[] = {{CALL(close_range)}, {CALL(statx)},      {CALL(getrandom)},    {CALL(pidfd_send_signal)},
             {CALL(openat2)},     {CALL(pidfd_open)}, {CALL(memfd_create)}, {CALL(ptrace)},
             {CALL(mount)},       {CALL(unshare)}};

static int refuse(unsigned number, unsigned error)
{
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | error),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){sizeof filter / sizeof filter[0], filter});
}

int main(int count, char **arguments)
{
    if (count < 4)
        return 2;
    int failed = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    for (size_t i = 0; !failed && i < sizeof calls / sizeof calls[0]; i++)
        if (strstr(arguments[2], calls[i].name))
            failed = refuse(calls[i].number, strcmp(arguments[1], "EPERM") == 0 ? EPERM : ENOSYS);
    if (!failed)
        execvp(arguments[3], arguments + 3);
    perror("without");
    return 127;
}

/*
 * Landlock and a seccomp filter (see platform/linux/confine.h). no_new_privs is set by pf_fork, and again here.
 */
#include "platform/linux/confine.h"
#include "platform/files/zoneinfo.h"
#include "platform/linux/kernel.h"
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#define ABI_LEAST 2 /* with REFER: without it no file is renamed into another folder */

#define ABI_TRUNCATE 3 /* before it, only the seccomp filter stops truncate(2) */

/* Landlock's interface, which older kernel headers lack in part or altogether. */
enum { QUERY_VERSION = 1, RULE_PATH_BENEATH = 1 };
enum {
    WRITE_FILE = 1 << 1,
    READ_FILE = 1 << 2,
    READ_DIR = 1 << 3,
    REMOVE_DIR = 1 << 4,
    REMOVE_FILE = 1 << 5,
    MAKE_DIR = 1 << 7,
    MAKE_REG = 1 << 8,
    REFER = 1 << 13,
    TRUNCATE = 1 << 14,
    READING = READ_FILE | READ_DIR,
    OWNING = READING | WRITE_FILE | REMOVE_DIR | REMOVE_FILE | MAKE_DIR | MAKE_REG | REFER | TRUNCATE,
    ALL_OF_ABI_2 = (REFER << 1) - 1
};
typedef struct __attribute__((packed)) path_rule {
    uint64_t allowed_access;
    int32_t parent_fd;
} path_rule;

/* A path that is not there needs no rule. */
static int allow(int ruleset, const char *path, uint64_t access)
{
    path_rule rule = {.allowed_access = access};
    rule.parent_fd = open(path, O_PATH | O_CLOEXEC);
    if (rule.parent_fd < 0)
        return 0;
    int result = (int)syscall(PF_SYS_LANDLOCK_ADD_RULE, ruleset, RULE_PATH_BENEATH, &rule, 0);
    (void)close(rule.parent_fd);
    return result;
}

/* iconv loads the module of an encoding on demand. glibc keeps them beside itself, or in the same place below /usr. */
static int allow_encodings(int ruleset)
{
    char path[PATH_MAX];
    Dl_info libc;
    if (!dladdr(dlsym(RTLD_DEFAULT, "gnu_get_libc_version"), &libc) || !strrchr(libc.dli_fname, '/'))
        return 0;
    (void)snprintf(path, sizeof path, "/usr%.*s/gconv", (int)(strrchr(libc.dli_fname, '/') - libc.dli_fname),
                   libc.dli_fname);
    return allow(ruleset, path, READING) | allow(ruleset, path + strlen("/usr"), READING);
}

static int allow_reading(int ruleset, const char *path)
{
    struct stat st;
    return path && stat(path, &st) == 0 ? allow(ruleset, path, S_ISDIR(st.st_mode) ? READING : READ_FILE) : 0;
}

/* Not all of /etc, where the host's own keys and tokens are. */
static int allow_client_files(int ruleset)
{
    static const char *const paths[] = {"/lib",
                                        "/lib64",
                                        "/usr/lib",
                                        "/usr/lib64",
                                        "/usr/local/lib",
                                        "/etc/ld.so.cache",
                                        "/etc/ssl/certs",
                                        "/etc/ssl/openssl.cnf",
                                        "/etc/pki/tls/certs",
                                        "/etc/pki/ca-trust",
                                        "/usr/share/ca-certificates",
                                        "/etc/hosts",
                                        "/etc/host.conf",
                                        "/etc/gai.conf",
                                        "/etc/nsswitch.conf",
                                        "/etc/resolv.conf"};
    static const char *const variables[] = {"AWS_CA_BUNDLE", "SSL_CERT_FILE"};

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        if (allow_reading(ruleset, paths[i]) != 0)
            return -1;
    for (size_t i = 0; i < sizeof variables / sizeof *variables; i++)
        if (allow_reading(ruleset, getenv(variables[i])) != 0)
            return -1;
    return 0;
}

static sluice_status confine_files(const char *folder, bool networked, bool *ret_done, sluice_error *err)
{
    const long abi = syscall(PF_SYS_LANDLOCK_CREATE_RULESET, NULL, 0L, QUERY_VERSION);
    const uint64_t handled = ALL_OF_ABI_2 | (abi >= ABI_TRUNCATE ? TRUNCATE : 0); /* what is not handled is allowed */
    *ret_done = false;
    if (abi < ABI_LEAST)
        return SLUICE_OK;
    int ruleset = (int)syscall(PF_SYS_LANDLOCK_CREATE_RULESET, &handled, sizeof handled, 0);
    if (ruleset < 0)
        return pf_fail_errno(err, errno, "confining a process");
    bool good =
        allow(ruleset, folder, OWNING & handled) == 0 && allow(ruleset, "/", READ_DIR) == 0 &&
        allow(ruleset, "/proc", READING) == 0 && allow(ruleset, "/sys", READING) == 0 &&
        allow(ruleset, "/dev/urandom", READ_FILE) == 0 && allow(ruleset, "/dev/null", READ_FILE | WRITE_FILE) == 0 &&
        allow_encodings(ruleset) == 0 && allow_reading(ruleset, pf_zoneinfo_directory()) == 0 &&
        (!networked || allow_client_files(ruleset) == 0) && syscall(PF_SYS_LANDLOCK_RESTRICT_SELF, ruleset, 0) == 0;
    int error_number = errno;
    (void)close(ruleset);
    *ret_done = good;
    return good ? SLUICE_OK : pf_fail_errno(err, error_number, "confining a process");
}

#if defined(__x86_64__)
#define THIS_MACHINE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define THIS_MACHINE AUDIT_ARCH_AARCH64
#endif

/* Calls that no work of ours makes are refused; calls of another machine's numbering, too. */
static bool confine_calls(bool networked)
{
#ifdef THIS_MACHINE
#define REFUSE_IF(number) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (number), 0, 1), BPF_STMT(BPF_RET | BPF_K, REFUSED)
#define REFUSED           (SECCOMP_RET_ERRNO | EPERM)
    const uint32_t for_ip = networked ? SECCOMP_RET_ALLOW : REFUSED;
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, arch)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, THIS_MACHINE, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, REFUSED),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, 0x40000000, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, REFUSED),
        REFUSE_IF(SYS_execve),
        REFUSE_IF(SYS_execveat),
        REFUSE_IF(SYS_ptrace),
        REFUSE_IF(SYS_process_vm_readv),
        REFUSE_IF(SYS_process_vm_writev),
        REFUSE_IF(SYS_truncate),
        REFUSE_IF(PF_SYS_IO_URING_SETUP), /* its operations pass no filter */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_connect, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, for_ip),
        REFUSE_IF(SYS_bind),
        REFUSE_IF(SYS_mount),
        REFUSE_IF(SYS_umount2),
        REFUSE_IF(SYS_pivot_root),
        REFUSE_IF(SYS_chroot),
        REFUSE_IF(SYS_unshare),
        REFUSE_IF(SYS_setns),
        REFUSE_IF(SYS_bpf),
        REFUSE_IF(SYS_perf_event_open),
        REFUSE_IF(SYS_kexec_load),
        REFUSE_IF(SYS_init_module),
        REFUSE_IF(SYS_finit_module),
        REFUSE_IF(SYS_keyctl),
        REFUSE_IF(SYS_add_key),
        REFUSE_IF(SYS_request_key),
        REFUSE_IF(SYS_open_by_handle_at),
        REFUSE_IF(PF_SYS_PIDFD_GETFD),
        /* No Unix socket in any case: the supervisor would take the caller for its own user. */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_INET, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_INET6, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, REFUSED),
        BPF_STMT(BPF_RET | BPF_K, for_ip),
    };
    const struct sock_fprog program = {.len = sizeof filter / sizeof filter[0], .filter = filter};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
#else
    (void)networked;
    return false;
#endif
}

static sluice_status confine(const char *folder, bool networked, pf_confinement *ret_confinement, sluice_error *err)
{
    *ret_confinement = (pf_confinement){0};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0)
        return pf_fail_errno(err, errno, "confining a process");
    PF_TRY(confine_files(folder, networked, &ret_confinement->files, err));
    if (ret_confinement->files && setenv("TMPDIR", folder, 1) != 0) /* scratch files can now be nowhere else */
        return pf_fail_memory(err);
    ret_confinement->calls = confine_calls(networked);
    return SLUICE_OK;
}

sluice_status pf_confine(const char *folder, pf_confinement *ret_confinement, sluice_error *err)
{
    return confine(folder, false, ret_confinement, err);
}

sluice_status pf_confine_networked(const char *folder, pf_confinement *ret_confinement, sluice_error *err)
{
    return confine(folder, true, ret_confinement, err);
}

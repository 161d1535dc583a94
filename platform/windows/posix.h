/*
 * The POSIX calls that the shared files of platform/ make, on Win32, and only as far as those files use them. The build
 * puts this header in the place of <unistd.h>, <fcntl.h> and the others (cmake/windows.cmake). A graph's files do not pass
 * through here.
 *
 * A descriptor is a handle, which has 32 significant bits; 0, 1 and 2 are the standard handles. All I/O is binary. Paths
 * are UTF-8 of any length, with either slash; those that are returned have forward slashes.
 */
#ifndef PLATFORM_WINDOWS_POSIX_H
#define PLATFORM_WINDOWS_POSIX_H

/* These declare some of the names below, so they come first. */
#include <errno.h>
#include <io.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <sys/types.h>
#include <time.h>
#include <wchar.h>

/* For calls that have no counterpart, and that the shared files do without or never reach. */
static inline int win_unsupported(int unused, ...)
{
    (void)unused;
    errno = ENOSYS;
    return -1;
}
#define access(...)    win_unsupported(0, __VA_ARGS__)
#define fallocate(...) win_unsupported(0, __VA_ARGS__)
#define getrlimit(...) win_unsupported(0, __VA_ARGS__)
#define linkat(...)    win_unsupported(0, __VA_ARGS__)
#define madvise(...)   win_unsupported(0, __VA_ARGS__)
#define mkostemp(...)  win_unsupported(0, __VA_ARGS__)
#define recv(...)      win_unsupported(0, __VA_ARGS__)
#define send(...)      win_unsupported(0, __VA_ARGS__)
#define setrlimit(...) win_unsupported(0, __VA_ARGS__)
#define sigfillset(s)  win_unsupported(0, s)
#undef pthread_sigmask
#define pthread_sigmask(...) win_unsupported(0, __VA_ARGS__)
enum { AT_EACCESS, AT_FDCWD, AT_SYMLINK_FOLLOW, FALLOC_FL_KEEP_SIZE, MADV_HUGEPAGE, MADV_WILLNEED };
enum { MSG_DONTWAIT, MSG_NOSIGNAL };
enum { RLIMIT_AS, RLIMIT_DATA, RLIMIT_NOFILE };
#define RLIM_INFINITY UINT64_MAX
typedef int sigset_t;
typedef uint64_t rlim_t;
struct rlimit {
    rlim_t rlim_cur;
};

/* ---- files (posix_file.c) ---- */

enum { O_RDONLY = 1, O_WRONLY = 2, O_RDWR = 3, O_APPEND = 4, O_CREAT = 8, O_EXCL = 16, O_TRUNC = 32 };
enum { O_DIRECTORY = 64, O_TMPFILE = 128, O_CLOEXEC = 0, O_NOCTTY = 0, O_NONBLOCK = 0 };
/* With O_TMPFILE: a library may open the file exclusively. The descriptor only keeps it; pread opens it for each call. */
#define O_LENDABLE 256
enum { WIN_IFIFO = 0010000, WIN_IFDIR = 0040000, WIN_IFREG = 0100000 };
#define S_ISDIR(mode) (((mode) & WIN_IFDIR) != 0)
#define S_ISREG(mode) (((mode) & WIN_IFREG) != 0)
enum { POLLIN = 1, POLLHUP = 2 };
enum { PROT_READ = 1, PROT_WRITE = 2, MAP_SHARED = 0, MAP_PRIVATE = 0, MAP_NORESERVE = 0, MAP_ANONYMOUS = 1 };
#define MAP_FAILED NULL
#undef PATH_MAX
#define PATH_MAX 4096

#define stat win_stat
struct stat {
    uint64_t st_dev, st_ino;
    mode_t st_mode;
    unsigned st_uid; /* 0, as geteuid() is */
    off_t st_size;
    struct timespec st_mtim, st_ctim;
};
struct pollfd {
    int fd;
    short events, revents;
};

int stat(const char *path, struct stat *ret_stat);
int win_fstat(int fd, struct stat *ret_stat);
int win_open(const char *path, int flags, ...);
int win_close(int fd);
int win_dup(int fd);
ssize_t win_read(int fd, void *bytes, size_t length, off_t offset); /* offset -1: at the file's position */
ssize_t win_write(int fd, const void *bytes, size_t length, off_t offset);
off_t win_lseek(int fd, off_t offset, int whence);
int win_ftruncate(int fd, off_t size);
int win_fsync(int fd);
unsigned long long win_free_bytes(int fd); /* on its volume; the greatest number if that is unknown */
int win_poll(struct pollfd *input, int timeout_ms);
int win_mkdir(const char *path);
int win_rename(const char *from, const char *to);
int win_unlink(const char *path);
int win_check_writable(const char *path);
char *win_realpath(const char *path, char ret_path[PATH_MAX]);
char *dirname(char *path);
void *mmap(void *address, size_t length, int protection, int flags, int fd, off_t offset);
int munmap(void *address, size_t length);

#undef lseek
#undef ftruncate
#define lstat(path, ret_stat)           stat(path, ret_stat)
#define fstat(fd, ret_stat)             win_fstat(fd, ret_stat)
#define open(...)                       win_open(__VA_ARGS__)
#define close(fd)                       win_close(fd)
#define fcntl(fd, duplicate, least)     win_dup(fd)
#define read(fd, bytes, length)         win_read(fd, bytes, length, -1)
#define write(fd, bytes, length)        win_write(fd, bytes, length, -1)
#define pread(...)                      win_read(__VA_ARGS__)
#define pwrite(...)                     win_write(__VA_ARGS__)
#define lseek(...)                      win_lseek(__VA_ARGS__)
#define ftruncate(fd, size)             win_ftruncate(fd, size)
#define posix_fallocate(fd, zero, size) (win_ftruncate(fd, size) == 0 ? 0 : errno) /* NTFS allocates what it extends */
#define fsync(fd)                       win_fsync(fd)
#define poll(input, one, timeout_ms)    win_poll(input, timeout_ms)
#define mkdir(path, mode)               win_mkdir(path)
#define rename(from, to)                win_rename(from, to)
#define unlink(path)                    win_unlink(path)
#define faccessat(at, path, write, flags) win_check_writable(path)
#define realpath(path, ret_path)          win_realpath(path, ret_path)
#define getcwd(null, zero)                win_realpath(".", NULL)
#define geteuid()                         0u
#define dprintf(standard_error, ...)      (fprintf(stderr, __VA_ARGS__), fflush(stderr))

/* ---- the rest (posix_system.c) ---- */

/* The heap. Unlike the C runtime's, its aligned blocks are released like any other. */
void *win_allocate(size_t size, size_t alignment);
void *win_allocate_zeros(size_t count, size_t size);
void *win_reallocate(void *block, size_t size);
size_t win_block_size(const void *block);
void win_release(void *block);

enum { _SC_PAGESIZE, _SC_PHYS_PAGES, SIGKILL = 9, SIGSTOP = 19 };
long sysconf(int name);
int kill(pid_t own, int number);
int unsetenv(const char *name);
ssize_t getrandom(void *bytes, size_t length, unsigned flags);
int win_clock_gettime(clockid_t clock, struct timespec *ret_time);
int win_sleep_until(const struct timespec *until);
int win_pthread_create(pthread_t *ret_thread, void *(*run)(void *), void *argument); /* with a stack of 8 MiB */
int pthread_timedjoin_np(pthread_t thread, void **ret_result, const struct timespec *until);
#define clock_gettime(clock, ret_time)                        win_clock_gettime(clock, ret_time)
#define clock_nanosleep(monotonic, absolute, until, null)     win_sleep_until(until)
#define pthread_create(ret_thread, attributes, run, argument) win_pthread_create(ret_thread, run, argument)

/* A name without a directory is looked for beside this module only; "libX.so.N" stands for "libX.dll". */
enum { RTLD_LAZY, RTLD_NOW = 0, RTLD_LOCAL = 0, RTLD_NODELETE = 0, RTLD_NOLOAD = 0 };
#define RTLD_DEFAULT   NULL
#define dlclose(never) 0
void *dlopen(const char *name, int flags);
void *dlsym(void *library, const char *name);
const char *dlerror(void);

/* In the place of libuuid and libcrypto. */
void uuid_unparse_lower(const uint8_t id[16], char *ret_text);
int uuid_parse(const char *text, uint8_t ret_id[16]);
typedef void *SHA256_CTX;
int SHA256_Init(SHA256_CTX *context);
int SHA256_Copy(SHA256_CTX *ret_copy, const SHA256_CTX *context);
int SHA256_Update(SHA256_CTX *context, const void *bytes, size_t length);
int SHA256_Final(uint8_t ret_digest[32], SHA256_CTX *context);

#endif

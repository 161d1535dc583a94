/*
 * Inputs: the user's files opened for reading (see platform/files/user_file.h).
 *
 * An input that changes while it is read is told by size, times and inode; the change time is among them because a
 * program can set the modification time back, but not that one.
 */
#include "platform/files/user_file.h"

#include "platform/check.h"
#include "platform/files/confined.h"
#include "platform/files/path.h"
#include "platform/files/stream_record.h"
#include "platform/linux/kernel.h"
#include "platform/s3/s3.h"
#ifdef __linux__
#include "platform/net/lent_directory.h"
#include "platform/volume/volume_posix.h"
#endif

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define READ_ALL_STEP 65536u

struct pf_input {
    int fd;        /* -1 while parked */
    char *parked;  /* then its resolved path */
    uint8_t *held; /* or its bytes */
    size_t held_size;
    bool regular;
    bool nameless;                    /* `name` is for messages only: no file has it */
    bool end_reported, end_confirmed; /* see pf_inputs_confirm_with */
    int record;                       /* of a stream (stream_record.h); -1: none */
    uint64_t device, inode;
    const pf_input_part *part; /* the range of `fd` that it is, and then `fd` is borrowed; or NULL */
    uint64_t position;         /* of pf_input_read on a regular file */
    char *name;
};

static bool is_relative(const char *path)
{
    return !strchr(pf_paths()->separators, path[0]) && !(pf_paths()->has_drives && path[1] == ':');
}

static sluice_status fail_input(int error_number, const char *name, sluice_error *err)
{
    const char *why = pf_errno_text(error_number);

    switch (error_number) {
    case ENOENT:
    case ENOTDIR:
        if (pf_is_s3_url(name))
            return pf_fail(err, SLUICE_USAGE,
                           "only the data files of a load or import can be s3:// addresses, and a host fetches none");
        (void)pf_fail_private(err, SLUICE_USAGE, "an input file does not exist", "%s: no such file", name);
        pf_hint(err, "check the path%s", is_relative(name) ? "; it is relative to the current directory" : "");
        pf_s3_hint_scheme(name, err);
        return SLUICE_USAGE;
    case EISDIR:
        return pf_fail_private(err, SLUICE_USAGE, "an input is a directory", "%s is a directory", name);
    case EACCES:
    case EPERM:
        return pf_fail_private(err, SLUICE_PERMISSION, "no permission to read an input", "no permission to read %s",
                               name);
    case EMFILE:
    case ENFILE:
    case ENOMEM:
        return pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "cannot open an input: system limit reached", "%s: %s", name,
                               why);
    default:
        return pf_fail_private(err, SLUICE_IO, "reading an input failed", "%s: %s", name, why);
    }
}

static struct {
    const char *const *names;
    const int *descriptors;
    uint32_t count;
    const pf_input_part *parts;
    uint32_t part_count;
    int parts_descriptor, confirmer;
} given = {.confirmer = -1};

void pf_inputs_confirm_with(int socket)
{
    given.confirmer = socket;
}

int pf_inputs_confirmer(void)
{
    return given.confirmer;
}

void pf_inputs_give(const char *const *names, const int *descriptors, uint32_t count)
{
    given.names = names;
    given.descriptors = descriptors;
    given.count = count;
}

void pf_inputs_give_parts(const pf_input_part *parts, uint32_t count, int descriptor)
{
    given.parts = parts;
    given.part_count = count;
    given.parts_descriptor = descriptor;
}

static const pf_input_part *find_part(const char *path)
{
    for (uint32_t i = 0; i < given.part_count; i++) {
        if (strcmp(given.parts[i].name, path) == 0)
            return &given.parts[i];
    }
    return NULL;
}

/* The descriptor given for a name; -1: none. */
static int find_given(const char *path)
{
    if (find_part(path))
        return given.parts_descriptor;
    for (uint32_t i = 0; i < given.count; i++) {
        if (strcmp(given.names[i], path) == 0)
            return given.descriptors[i];
    }
    return -1;
}

bool pf_input_is_given(const char *name)
{
    return find_given(name) >= 0;
}

static int find_record(const char *path)
{
    const pf_stream_records records = pf_stream_records_get();

    for (uint32_t i = 0; i < given.count && i < records.count; i++) {
        if (strcmp(given.names[i], path) == 0)
            return records.descriptors[i];
    }
    return -1;
}

bool pf_input_is_repeatable(const char *name)
{
    const int descriptor = find_given(name);
    struct stat st;

    if (fstat(descriptor, &st) == 0 && S_ISREG(st.st_mode) && lseek(descriptor, 0, SEEK_CUR) == 0)
        return true;
    return pf_stream_record_is_intact(find_record(name));
}

static bool has_text_at(int descriptor, uint64_t offset, const char *text)
{
    char head[16];
    size_t length = strnlen(text, sizeof head);

    return pread(descriptor, head, length, (off_t)offset) == (ssize_t)length && memcmp(head, text, length) == 0;
}

bool pf_given_input_begins_with(const char *text)
{
    bool found = false;

    for (uint32_t i = 0; i < given.count && !found; i++)
        found = has_text_at(given.descriptors[i], 0, text);
    for (uint32_t i = 0; i < given.part_count && !found; i++)
        found = has_text_at(given.parts_descriptor, given.parts[i].offset, text);
    return found;
}

/* A pipe on standard input is taken as it is: opened again by a name, one whose writer has gone would never end. */
static bool is_standard(const char *path)
{
    struct stat st;

    if (strcmp(path, "-") == 0)
        return true;
    return (strcmp(path, "/dev/stdin") == 0 || strcmp(path, "/dev/fd/0") == 0) && fstat(STDIN_FILENO, &st) == 0 &&
           !S_ISREG(st.st_mode);
}

/* A named pipe is opened without waiting for its writer, which pf_input_wait does. */
static int open_input(const char *path, int has, bool standard)
{
    int fd;

    do {
        fd = has >= 0   ? fcntl(has, F_DUPFD_CLOEXEC, 3)
             : standard ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 3)
                        : PF_DESCRIPTOR(open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
    } while (fd < 0 && errno == EINTR);
    return fd;
}

sluice_status pf_input_open(const char *path, pf_input **ret_input, sluice_error *err)
{
    pf_input *input = calloc(1, sizeof *input);
    int has = find_given(path);
    bool standard = has < 0 && is_standard(path);
    sluice_status status = SLUICE_OK;
    struct stat st;

    if (input == NULL)
        return pf_fail_memory(err);
    input->fd = -1;
    input->nameless = has >= 0;
    input->record = find_record(path);
    input->name = strdup(pf_input_name_of(path));
    if (input->name == NULL) {
        status = pf_fail_memory(err);
        goto done;
    }
    input->part = find_part(path);
    input->fd = input->part ? has : open_input(path, has, standard);
    if (input->fd < 0 || fstat(input->fd, &st) != 0) {
        status = fail_input(errno, input->name, err);
        goto done;
    }
    if (S_ISDIR(st.st_mode)) {
        status = fail_input(EISDIR, input->name, err);
        goto done;
    }
    /* Standard input is read from where it stands, by whatever came before us: never by ranges. */
    input->regular =
        input->part || (S_ISREG(st.st_mode) && !standard && (has < 0 || lseek(input->fd, 0, SEEK_CUR) == 0));
    input->device = st.st_dev;
    input->inode = st.st_ino;
done:
    if (status != SLUICE_OK)
        pf_input_close(input);
    else
        *ret_input = input;
    return status;
}

/* Takes over the descriptor of a regular file, or reports errno if it is -1. That of a part is only borrowed. */
static sluice_status adopt(int fd, const pf_input_part *part, const char *name, pf_input **ret_input, sluice_error *err)
{
    *ret_input = NULL;
    if (fd < 0)
        return fail_input(errno, name, err);
    char *copy = strdup(name);
    if (copy == NULL || (*ret_input = malloc(sizeof **ret_input)) == NULL) {
        free(copy);
        if (!part)
            (void)close(fd);
        return pf_fail_memory(err);
    }
    **ret_input = (pf_input){.fd = fd, .regular = true, .nameless = true, .record = -1, .part = part, .name = copy};
    return SLUICE_OK;
}

/* A resolved path has no links, so one that appears in it now was put there since. */
static int open_resolved(const char *path)
{
#ifdef __linux__
    return pf_posix_openat2(AT_FDCWD, path, O_RDONLY | O_NOCTTY | O_NONBLOCK, RESOLVE_NO_SYMLINKS);
#else
    return open_input(path, -1, false);
#endif
}

#ifdef __linux__
static sluice_status open_lent(int socket, const char *name, pf_input **ret_input, sluice_error *err)
{
    struct stat st;
    int fd = -1;

    PF_TRY(pf_lent_directory_ask(socket, name, &fd, err));
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
        return adopt(fd, NULL, name, ret_input, err);
    (void)close(fd);
    return pf_fail(err, SLUICE_USAGE, "the client has sent no regular file");
}
#endif

sluice_status pf_input_open_below(const char *directory, const char *name, pf_input **ret_input, sluice_error *err)
{
    char root[PATH_MAX], joined[PATH_MAX], path[PATH_MAX];
    struct stat st;

#ifdef __linux__
    if (pf_input_is_given(directory))
        return open_lent(find_given(directory), name, ret_input, err);
#endif
    if (!realpath(directory, root))
        return fail_input(errno, directory, err);
    const size_t length = strlen(root) - (root[strlen(root) - 1] == '/');
    if ((size_t)snprintf(joined, sizeof joined, "%s/%s", root, name) >= sizeof joined || !realpath(joined, path) ||
        strncmp(path, root, length) != 0 || path[length] != '/' || stat(path, &st) != 0 || !S_ISREG(st.st_mode)) {
        (void)pf_fail_private(err, SLUICE_USAGE, "an input file does not exist", "%s: no such file below %s", name,
                              root);
        pf_hint(err, "the name is relative to that directory, and links may not lead out of it");
        return SLUICE_USAGE;
    }
    return adopt(open_resolved(path), NULL, name, ret_input, err);
}

sluice_status pf_scratch_input(const pf_scratch *scratch, const char *name, pf_input **ret_input, sluice_error *err)
{
    const pf_input_part *range = pf_scratch_range(scratch);
    const int fd = pf_scratch_descriptor(scratch);

    return adopt(range ? fd : fcntl(fd, F_DUPFD_CLOEXEC, 3), range, name, ret_input, err);
}

void pf_input_close(pf_input *input)
{
    if (input == NULL)
        return;
    if (input->fd >= 0 && !input->part)
        (void)close(input->fd);
    free(input->parked);
    free(input->held);
    free(input->name);
    free(input);
}

static bool is_same_file(const pf_input *input, const struct stat *st)
{
    return st->st_dev == input->device && st->st_ino == input->inode;
}

void pf_input_park(pf_input *input)
{
    char path[PATH_MAX];

    if (input->nameless || input->fd < 0 || !realpath(input->name, path) || !pf_input_is_file(input, path))
        return;
    input->parked = strdup(path);
    if (input->parked == NULL)
        return;
    (void)close(input->fd);
    input->fd = -1;
}

void pf_input_hold(pf_input *input, size_t size)
{
    uint8_t *bytes = input->regular && !input->nameless && input->fd >= 0 ? malloc(size + 1) : NULL;

    if (!bytes || pread(input->fd, bytes, size + 1, 0) != (ssize_t)size) {
        free(bytes);
        pf_input_park(input);
        return;
    }
    input->held = bytes;
    input->held_size = size;
    (void)close(input->fd);
    input->fd = -1;
}

static sluice_status fail_changed(const pf_input *input, sluice_error *err)
{
    return pf_fail_private(err, SLUICE_INPUT_CHANGED, "an input changed while it was read",
                           "%s changed while it was read", input->name);
}

/* The input's descriptor, until `release`: a parked one is opened again, and must still be the same file. */
static sluice_status acquire(const pf_input *input, int *ret_fd, sluice_error *err)
{
    struct stat st;

    *ret_fd = input->parked ? open_input(input->parked, -1, false) : input->fd;
    if (*ret_fd < 0)
        return errno == ENOENT ? fail_changed(input, err) : fail_input(errno, input->name, err);
    if (!input->parked || (fstat(*ret_fd, &st) == 0 && is_same_file(input, &st)))
        return SLUICE_OK;
    (void)close(*ret_fd);
    return fail_changed(input, err);
}

static void release(const pf_input *input, int fd)
{
    if (input->parked)
        (void)close(fd);
}

bool pf_input_is_regular(const pf_input *input)
{
    return input->regular;
}

bool pf_input_is_same_stream(const pf_input *a, const pf_input *b)
{
    return !a->regular && !b->regular && a->device == b->device && a->inode == b->inode;
}

const char *pf_input_name_of(const char *path)
{
    return strcmp(path, "-") == 0 ? "standard input" : path;
}

const char *pf_input_name(const pf_input *input)
{
    return input->name;
}

bool pf_input_is_range(const pf_input *input)
{
    return input->part != NULL;
}

int pf_input_descriptor(const pf_input *input)
{
    return input->fd;
}

static int64_t nanoseconds(const struct timespec *time)
{
    return (int64_t)time->tv_sec * 1000000000 + time->tv_nsec;
}

static pf_input_identity identity_of(const struct stat *st)
{
    return (pf_input_identity){
        .device = st->st_dev,
        .inode = st->st_ino,
        .size = (uint64_t)st->st_size,
        .modified_ns = nanoseconds(&st->st_mtim),
        .changed_ns = nanoseconds(&st->st_ctim),
    };
}

static bool same_identity(const pf_input_identity *a, const pf_input_identity *b)
{
    return a->device == b->device && a->inode == b->inode && a->size == b->size && a->modified_ns == b->modified_ns &&
           a->changed_ns == b->changed_ns;
}

bool pf_path_is_input(const char *path, const char *input)
{
    struct stat one, other;
    int fd = find_given(input);

    if (fd < 0 && is_standard(input))
        fd = STDIN_FILENO;
    if (stat(path, &one) != 0 || (fd >= 0 ? fstat(fd, &other) : stat(input, &other)) != 0)
        return false;
    return S_ISREG(one.st_mode) && one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

bool pf_input_is_file(const pf_input *input, const char *path)
{
    struct stat named;

    return input->regular && stat(path, &named) == 0 && is_same_file(input, &named);
}

sluice_status pf_input_identify(pf_input *input, pf_input_identity *ret_identity, sluice_error *err)
{
    struct stat st;

    *ret_identity = (pf_input_identity){0};
    if (!input->regular)
        return SLUICE_OK;
    if ((input->fd < 0 ? stat(input->parked ? input->parked : input->name, &st) : fstat(input->fd, &st)) != 0)
        return errno == ENOENT ? fail_changed(input, err) : fail_input(errno, input->name, err);
    *ret_identity = identity_of(&st);
    if (input->part)
        ret_identity->size = input->part->size;
    return SLUICE_OK;
}

sluice_status pf_input_check(pf_input *input, const pf_input_identity *identity, sluice_error *err)
{
    pf_input_identity opened, named = {0};
    struct stat st;

    if (!input->regular)
        return SLUICE_OK;
    PF_TRY(pf_input_identify(input, &opened, err));
    if (input->nameless || input->held)
        named = opened;
    else if (stat(input->name, &st) == 0)
        named = identity_of(&st);
    if (same_identity(identity, &opened) && same_identity(identity, &named))
        return SLUICE_OK;
    return fail_changed(input, err);
}

sluice_status pf_input_read_at(pf_input *input, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                               sluice_error *err)
{
    uint8_t *to = bytes;
    uint64_t end;
    size_t got = 0;
    sluice_status status = SLUICE_OK;
    int fd;

    PF_ASSERT(input->regular);
    if (!pf_add_u64(offset, length, &end) || end > INT64_MAX)
        return pf_fail(err, SLUICE_INTERNAL, "an input is read beyond what a file can hold");
    if (input->held) {
        const size_t start = offset < input->held_size ? (size_t)offset : input->held_size;
        *ret_got = (end < input->held_size ? (size_t)end : input->held_size) - start;
        if (*ret_got > 0)
            memcpy(bytes, input->held + start, *ret_got);
        return SLUICE_OK;
    }
    if (input->part) {
        uint64_t start = offset < input->part->size ? offset : input->part->size;
        length = end < input->part->size ? length : (size_t)(input->part->size - start);
        offset = input->part->offset + start;
    }
    PF_TRY(acquire(input, &fd, err));
    while (status == SLUICE_OK && got < length) {
        ssize_t n = pread(fd, to + got, length - got, (off_t)(offset + got));
        if (n == 0)
            break;
        if (n > 0)
            got += (size_t)n;
        else if (errno != EINTR)
            status = fail_input(errno, input->name, err);
    }
    release(input, fd);
    *ret_got = got;
    return status;
}

/* Readers share the socket and may take each other's echo, but all of them finish only if every byte was echoed. */
static sluice_status confirm_end(pf_input *input, int timeout_ms, sluice_error *err)
{
    struct pollfd watched = {.fd = given.confirmer, .events = POLLIN};
    char byte = 0;

    input->end_confirmed |= given.confirmer < 0;
    if (input->end_confirmed)
        return SLUICE_OK;
    if (input->end_reported || send(given.confirmer, &byte, 1, MSG_NOSIGNAL | MSG_DONTWAIT) == 1) {
        input->end_reported = true;
        (void)poll(&watched, 1, timeout_ms); /* recv reports the outcome */
        ssize_t got = recv(given.confirmer, &byte, 1, MSG_DONTWAIT);
        input->end_confirmed = got == 1;
        if (got == 1 || (got < 0 && errno == EAGAIN))
            return SLUICE_OK;
    }
    return pf_fail_private(err, SLUICE_CANCELLED, "the client was interrupted before the end of an input",
                           "%s may be truncated: the client was interrupted before its end", input->name);
}

/* A named pipe that nobody has written to yet is neither readable nor hung up; one that has lost its writers is. */
sluice_status pf_input_wait(pf_input *input, int timeout_ms, bool *ret_ready, sluice_error *err)
{
    struct pollfd watched = {.fd = input->fd, .events = POLLIN};
    int ready = 1;

    if (!input->regular && !pf_stream_record_has_unread(input->record))
        ready = poll(&watched, 1, timeout_ms);
    *ret_ready = ready > 0;
    if (ready < 0 && errno != EINTR)
        return fail_input(errno, input->name, err);
    if (watched.revents == POLLHUP) { /* an empty pipe without writers */
        PF_TRY(confirm_end(input, timeout_ms, err));
        *ret_ready = input->end_confirmed;
    }
    return SLUICE_OK;
}

sluice_status pf_input_read(pf_input *input, void *bytes, size_t length, size_t *ret_got, sluice_error *err)
{
    ssize_t n = -1;
    bool ready;

    if (input->regular) {
        PF_TRY(pf_input_read_at(input, input->position, bytes, length, ret_got, err));
        input->position += *ret_got;
        return SLUICE_OK;
    }
    while (n < 0) {
        PF_TRY(pf_input_wait(input, -1, &ready, err));
        if (!ready)
            continue;
        n = (ssize_t)pf_stream_record_read(input->record, input->fd, bytes, length);
        if (n < 0 && errno != EINTR && errno != EAGAIN)
            return fail_input(errno, input->name, err);
    }
    while (n == 0 && !input->end_confirmed)
        PF_TRY(confirm_end(input, -1, err));
    *ret_got = (size_t)n;
    return SLUICE_OK;
}

sluice_status pf_input_read_all(const char *path, size_t limit, pf_buffer *buffer, sluice_error *err)
{
    size_t start = buffer->length, got = 1;
    sluice_status status;
    pf_input *input = NULL;

    PF_TRY(pf_input_open(path, &input, err));
    PF_ASSERT(input != NULL);
    for (;;) {
        PF_GOTO(status, done, pf_buffer_reserve(buffer, READ_ALL_STEP, err));
        PF_GOTO(status, done, pf_input_read(input, buffer->data + buffer->length, READ_ALL_STEP, &got, err));
        if (got == 0)
            break;
        buffer->length += got;
        if (buffer->length - start > limit) {
            status = pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "a file is too large", "%s holds more than %zu bytes",
                                     input->name, limit);
            goto done;
        }
    }
done:
    if (status != SLUICE_OK)
        buffer->length = start;
    pf_input_close(input);
    return status;
}

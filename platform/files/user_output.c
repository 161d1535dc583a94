/*
 * Outputs: the user's files opened for writing (see platform/files/user_file.h).
 *
 * Errors of a write stick: the first one is what every later call answers, so a caller that looks only at the close
 * still learns of it. A new file that is given up is removed; one that was replaced is left as it stands.
 *
 * A swapped output has no name while it is written (O_TMPFILE), so that a killed program leaves nothing; where the
 * system has no such files it has one of its own beside its target. Closing gives it the name by a rename.
 */
#include "platform/files/line_limit.h"
#include "platform/files/shared_output.h"
#include "platform/files/terminal_text.h"
#include "platform/files/user_file.h"

#include "platform/buffer.h"
#include "platform/check.h"
#include "platform/clock.h"
#include "platform/files/path.h"
#include "platform/flush_ban.h"
#include "platform/linux/kernel.h"
#include "platform/process/terminal.h"
#include "platform/s3/s3_files.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utf8proc.h>

#define OUTPUT_BUFFER ((size_t)256 * 1024)

struct pf_output {
    int fd;
    pf_sink_fn *sink; /* instead of the descriptor */
    void *context;
    bool standard;
    bool given; /* pf_output_give */
    bool made;  /* by us: exclusively created */
    bool swap;  /* takes its name when it is closed; */
    bool named; /* until then it has `temporary` already */
    char *temporary;
    mode_t mode;
    int failed; /* errno of the first failure */
    pf_line_limit *limit;
    bool is_terminal;
    uint8_t character[4]; /* for a terminal: the bytes of one that is not complete yet */
    size_t character_length;
    uint64_t bytes;
    char *name;
    pf_buffer buffer; /* grows up to OUTPUT_BUFFER, so a short result needs only a small allocation */
};

static struct {
    const char *name;
    int fd;
} given;

void pf_output_give(const char *name, int fd)
{
    given.name = name;
    given.fd = fd;
}

static bool is_given(const char *path)
{
    return given.name && strcmp(path, given.name) == 0;
}

static sluice_status fail_output(int error_number, const char *name, sluice_error *err)
{
    const char *why = pf_errno_text(error_number);

    switch (error_number) {
    case ENOENT:
    case ENOTDIR:
        if (pf_is_s3_url(name))
            return pf_fail(err, SLUICE_USAGE, "this output must be a local file, not an s3:// address");
        if (*pf_path_name(name) && !pf_name_is_allowed(pf_paths(), pf_path_name(name)))
            return pf_fail_private(err, SLUICE_USAGE, "Windows does not allow an output's name",
                                   "%s: Windows does not allow this name", name);
        pf_fail_private(err, SLUICE_USAGE, "the directory of an output does not exist",
                        "%s: its directory does not exist", name);
        pf_s3_hint_scheme(name, err);
        return SLUICE_USAGE;
    case EISDIR:
        return pf_fail_private(err, SLUICE_USAGE, "an output is a directory", "%s is a directory", name);
    case EEXIST:
        return pf_fail_private(err, SLUICE_ALREADY_EXISTS, "an output already exists", "%s already exists", name);
    case EACCES:
    case EPERM:
    case EROFS:
        return pf_fail_private(err, SLUICE_PERMISSION, "no permission to write an output", "no permission to write %s",
                               name);
    case ENOSPC:
        pf_fail_private(err, SLUICE_NO_SPACE, "no space left for an output", "%s: no space left", name);
        pf_hint(err, "the output is incomplete: free some space where it is written, or write it elsewhere");
        return SLUICE_NO_SPACE;
    case EDQUOT:
        return pf_fail_private(err, SLUICE_QUOTA, "quota of an output's filesystem used up", "%s: quota used up", name);
    case ECANCELED:
        return pf_fail(err, SLUICE_CANCELLED, "stopped by the caller");
    case EFBIG:
    case EMFILE:
    case ENFILE:
    case ENOMEM:
        return pf_fail_private(err, SLUICE_RESOURCE_LIMIT, "cannot write an output: system limit reached", "%s: %s",
                               name, why);
    default:
        return pf_fail_private(err, SLUICE_IO, "writing an output failed", "%s: %s", name, why);
    }
}

static void output_free(pf_output *output)
{
    free(output->temporary);
    free(output->name);
    pf_buffer_free(&output->buffer);
    free(output);
}

/* ---- swapped outputs ---- */

static int open_unnamed(pf_output *output, const char *folder)
{
    if (access("/proc/self/fd", X_OK) != 0) { /* it could not be named later */
        errno = EOPNOTSUPP;
        return -1;
    }
    return PF_DESCRIPTOR(open(folder, O_TMPFILE | O_WRONLY | O_CLOEXEC, output->mode));
}

/* A file beside the target; without a name where that can be. */
static int open_beside(pf_output *output)
{
    char *copy = strdup(output->name), *folder;
    int fd = -1;

    if (copy == NULL)
        return -1;
    folder = dirname(copy);
    if (asprintf(&output->temporary, "%s/.sluice-%016" PRIx64 ".part", folder, pf_random_u64()) < 0)
        output->temporary = NULL;
    if (output->temporary) {
        fd = open_unnamed(output, folder);
        if (fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR || errno == EINVAL)) {
            fd = PF_DESCRIPTOR(
                open(output->temporary, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOCTTY, output->mode));
            output->named = fd >= 0;
        }
    } else {
        errno = ENOMEM;
    }
    free(copy);
    return fd;
}

/* Returns the descriptor, or -1 with errno. */
static int open_swap(pf_output *output)
{
    struct stat st;
    char *real;

    if (stat(output->name, &st) != 0) {
        size_t length = strlen(output->name);
        if (errno != ENOENT)
            return -1;
        if (length > 0 && output->name[length - 1] != '/')
            return open_beside(output);
        errno = length > 0 ? EISDIR : ENOENT; /* no name for a file */
        return -1;
    }
    if (!S_ISREG(st.st_mode)) {
        output->swap = false;
        return PF_DESCRIPTOR(open(output->name, O_WRONLY | O_CLOEXEC | O_NOCTTY));
    }
    if (faccessat(AT_FDCWD, output->name, W_OK, AT_EACCESS) != 0 ||
        (real = pf_adopt_text(realpath(output->name, NULL))) == NULL)
        return -1;
    free(output->name);
    output->name = real;
    output->mode = st.st_mode & 07777;
    return open_beside(output);
}

static sluice_status sync_folder_of(const char *name, sluice_error *err);

/* The content is synced already. */
static sluice_status take_name(pf_output *output, sluice_error *err)
{
    char link[40];

    (void)snprintf(link, sizeof link, "/proc/self/fd/%d", output->fd);
    if (!output->named && linkat(AT_FDCWD, link, AT_FDCWD, output->temporary, AT_SYMLINK_FOLLOW) != 0)
        return fail_output(errno, output->name, err);
    output->named = true;
    if (rename(output->temporary, output->name) != 0)
        return fail_output(errno, output->name, err);
    output->named = false;
    return sync_folder_of(output->name, err);
}

bool pf_path_is_inside(const char *path, const char *folder)
{
    if (is_given(path))
        return false;
    if (pf_is_s3_url(path) || pf_is_s3_url(folder))
        return pf_s3_is_inside(path, folder);
    char *copy = strdup(path), *place = pf_adopt_text(realpath(path, NULL)),
         *outer = pf_adopt_text(realpath(folder, NULL));
    for (char *parent = copy; !place && parent && strcmp(parent, ".") != 0 && strcmp(parent, "/") != 0;) {
        parent = dirname(parent);
        place = pf_adopt_text(realpath(parent, NULL));
    }
    size_t length = outer ? strlen(outer) : 0;
    bool inside =
        place && outer && strncmp(place, outer, length) == 0 && (place[length] == '\0' || place[length] == '/');

    free(copy);
    free(place);
    free(outer);
    return inside;
}

bool pf_folder_is_missing(const char *path)
{
    struct stat st;

    if (pf_is_s3_url(path))
        return false;
    return stat(path, &st) == 0 ? !S_ISDIR(st.st_mode) : errno == ENOENT || errno == ENOTDIR;
}

/* ---- all outputs ---- */

static int open_given(void)
{
    return lseek(given.fd, 0, SEEK_SET) == 0 ? fcntl(given.fd, F_DUPFD_CLOEXEC, 3) : -1;
}

sluice_status pf_output_open(const char *path, pf_output_mode mode, pf_output **ret_output, sluice_error *err)
{
    int flags = O_WRONLY | O_CREAT | O_CLOEXEC | O_NOCTTY | (mode == PF_OUTPUT_NEW ? O_EXCL : O_TRUNC);
    pf_output *output = malloc(sizeof *output);
    sluice_status status;

    if (output == NULL)
        return pf_fail_memory(err);
    output->given = is_given(path);
    output->standard = !output->given && strcmp(path, "-") == 0;
    output->made = !output->standard && !output->given && mode == PF_OUTPUT_NEW;
    output->swap = !output->standard && !output->given && mode == PF_OUTPUT_SWAP;
    output->named = false;
    output->temporary = NULL;
    output->sink = NULL;
    output->limit = NULL;
    output->mode = 0666;
    output->failed = 0;
    output->bytes = 0;
    output->buffer = (pf_buffer){0};
    output->name = strdup(output->standard ? "standard output" : path);
    if (output->name == NULL) {
        free(output);
        return pf_fail_memory(err);
    }
    do {
        output->fd = output->standard ? fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 3)
                     : output->given  ? open_given()
                     : output->swap   ? open_swap(output)
                                      : PF_DESCRIPTOR(open(path, flags, output->mode));
    } while (output->fd < 0 && errno == EINTR);
    if (output->fd < 0) {
        status = fail_output(errno, output->name, err);
        output_free(output);
        return status;
    }
    output->is_terminal = pf_is_terminal(output->fd);
    output->character_length = 0;
    *ret_output = output;
    return SLUICE_OK;
}

sluice_status pf_output_open_sink(pf_sink_fn *put, void *context, pf_output **ret_output, sluice_error *err)
{
    pf_output *output = malloc(sizeof *output);

    if (output == NULL)
        return pf_fail_memory(err);
    *output = (pf_output){.fd = -1, .sink = put, .context = context};
    output->name = strdup("the result");
    if (output->name == NULL) {
        free(output);
        return pf_fail_memory(err);
    }
    *ret_output = output;
    return SLUICE_OK;
}

/* Writes past the buffer. */
static sluice_status write_through(pf_output *output, const uint8_t *bytes, size_t length, sluice_error *err)
{
    while (length > 0 && output->failed == 0) {
        if (output->sink) {
            output->failed = output->sink(output->context, bytes, length);
            break;
        }
        ssize_t n = write(output->fd, bytes, length);
        if (n > 0) {
            bytes += n;
            length -= (size_t)n;
        } else if (n == 0) {
            output->failed = EIO;
        } else if (errno != EINTR) {
            output->failed = errno;
        }
    }
    return output->failed == 0 ? SLUICE_OK : fail_output(output->failed, output->name, err);
}

sluice_status pf_output_flush(pf_output *output, sluice_error *err)
{
    size_t used = output->buffer.length;

    output->buffer.length = 0;
    return write_through(output, output->buffer.data, used, err);
}

void pf_output_limit_lines(pf_output *output, pf_line_limit *limit)
{
    output->limit = limit;
}

/* Counts the lines, and returns how many of the bytes are within the limit. */
static size_t take_lines(pf_line_limit *limit, const char *bytes, size_t length)
{
    size_t taken = 0;
    for (; taken < length && limit->left > 0; taken++)
        limit->left -= bytes[taken] == '\n';
    for (size_t i = taken; i < length; i++)
        limit->dropped += bytes[i] == '\n';
    return taken;
}

static sluice_status write_buffered(pf_output *output, const void *bytes, size_t length, sluice_error *err)
{
    if (length > OUTPUT_BUFFER - output->buffer.length)
        PF_TRY(pf_output_flush(output, err));
    if (length < OUTPUT_BUFFER && pf_buffer_append(&output->buffer, bytes, length, NULL) == SLUICE_OK)
        return SLUICE_OK;
    PF_TRY(pf_output_flush(output, err)); /* a lack of memory must not lose the result of a commit */
    return write_through(output, bytes, length, err);
}

/* Writes output->character, or its escape. Bytes that are no UTF-8 become the replacement character. */
static sluice_status show_character(pf_output *output, sluice_error *err)
{
    const size_t length = output->character_length;
    utf8proc_int32_t point = 0;
    char escape[sizeof "\\u10ffff"];

    output->character_length = 0;
    if (utf8proc_iterate(output->character, (utf8proc_ssize_t)length, &point) < 0)
        return write_buffered(output, "\xEF\xBF\xBD", 3, err);
    if (point == '\n' || point == '\t' || !pf_acts_on_terminal((uint32_t)point))
        return write_buffered(output, output->character, length, err);
    return write_buffered(output, escape, (size_t)snprintf(escape, sizeof escape, "\\u%04x", (uint16_t)point), err);
}

/* A character may be divided between two writes, so its first bytes wait for the others. */
static sluice_status write_to_terminal(pf_output *output, const uint8_t *bytes, size_t length, sluice_error *err)
{
    for (size_t i = 0; i < length; i++) {
        if (output->character_length > 0 && (bytes[i] & 0xC0) != 0x80)
            PF_TRY(show_character(output, err));
        output->character[output->character_length++] = bytes[i];
        const uint8_t first = output->character[0];
        if (output->character_length == 1u + (first >= 0xC0) + (first >= 0xE0) + (first >= 0xF0))
            PF_TRY(show_character(output, err));
    }
    return SLUICE_OK;
}

static sluice_status write_counted(pf_output *output, const void *bytes, size_t length, bool escapes, sluice_error *err)
{
    if (output->limit)
        length = take_lines(output->limit, bytes, length);
    if (output->failed != 0)
        return fail_output(output->failed, output->name, err);
    output->bytes += length;
    if (escapes)
        return write_to_terminal(output, bytes, length, err);
    return write_buffered(output, bytes, length, err);
}

sluice_status pf_output_write(pf_output *output, const void *bytes, size_t length, sluice_error *err)
{
    return write_counted(output, bytes, length, output->is_terminal, err);
}

sluice_status pf_output_control(pf_output *output, const char *sequence, sluice_error *err)
{
    return write_counted(output, sequence, strlen(sequence), false, err);
}

/* The name of a new file becomes durable with its folder. */
static sluice_status sync_folder_of(const char *name, sluice_error *err)
{
    char *copy = strdup(name);
    sluice_status status = SLUICE_OK;
    int fd;

    if (copy == NULL)
        return pf_fail_memory(err);
    fd = PF_DESCRIPTOR(open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (fd < 0 || fsync(fd) != 0)
        status = fail_output(errno, name, err);
    if (fd >= 0)
        (void)close(fd);
    free(copy);
    return status;
}

/* A pipe or a terminal has nothing to sync and says EINVAL. */
static sluice_status sync_output(pf_output *output, sluice_error *err)
{
    PF_ASSERT(!pf_flushes_are_banned);
    if (fsync(output->fd) != 0 && errno != EINVAL && errno != EROFS)
        return fail_output(errno, output->name, err);
    return output->made ? sync_folder_of(output->name, err) : SLUICE_OK;
}

sluice_status pf_output_close(pf_output *output, bool sync, sluice_error *err)
{
    sluice_status status;

    if (output == NULL)
        return SLUICE_OK;
    status = pf_output_flush(output, err);
    if (status == SLUICE_OK && output->given && ftruncate(output->fd, (off_t)output->bytes) != 0)
        status = fail_output(errno, output->name, err);
    if (status == SLUICE_OK && (sync || output->swap))
        status = sync_output(output, err);
    if (status == SLUICE_OK && output->swap)
        status = take_name(output, err);
    if (output->named)
        (void)unlink(output->temporary);
    if (!output->sink && close(output->fd) != 0 && errno != EINTR && status == SLUICE_OK)
        status = fail_output(errno, output->name, err);
    output_free(output);
    return status;
}

void pf_output_discard(pf_output *output)
{
    if (output == NULL)
        return;
    (void)close(output->fd);
    if (output->made)
        (void)unlink(output->name);
    if (output->named)
        (void)unlink(output->temporary);
    output_free(output);
}

uint64_t pf_output_bytes(const pf_output *output)
{
    return output->bytes;
}

int pf_output_descriptor(const pf_output *output)
{
    return output->fd;
}

bool pf_output_is_unread(const pf_output *output)
{
    return output->failed == EPIPE || output->failed == ECONNRESET;
}

sluice_status pf_output_make_folder(const char *path, sluice_error *err)
{
    PF_TRY(pf_path_check_new_directory(path, err));
    return mkdir(path, 0777) == 0 ? SLUICE_OK : fail_output(errno, path, err);
}

/* ---- shared outputs ---- */

bool pf_output_is_shareable(const pf_output *output)
{
    return output->swap || output->made;
}

static sluice_status write_at(const pf_output *output, uint64_t offset, const uint8_t *bytes, size_t length,
                              sluice_error *err)
{
    for (size_t done = 0; done < length;) {
        const ssize_t n = pwrite(output->fd, bytes + done, length - done, (off_t)(offset + done));
        if (n > 0)
            done += (size_t)n;
        else if (n == 0 || errno != EINTR)
            return fail_output(n == 0 ? EIO : errno, output->name, err);
    }
    return SLUICE_OK;
}

sluice_status pf_output_move_in(const pf_output *output, uint64_t offset, pf_scratch *from, uint64_t length,
                                sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    uint8_t *block = malloc(OUTPUT_BUFFER);
    size_t got = 0;

    PF_ASSERT(pf_output_is_shareable(output) && offset >= output->bytes);
    if (block == NULL)
        return pf_fail_memory(err);
    for (uint64_t at = 0; at < length; at += got) {
        /* Aligned writes are cheaper, and other writers wait for each one. */
        const size_t to_boundary = OUTPUT_BUFFER - (size_t)((offset + at) % OUTPUT_BUFFER);
        const size_t wanted = length - at < to_boundary ? (size_t)(length - at) : to_boundary;
        PF_GOTO(status, done, pf_scratch_read_at(from, at, block, wanted, &got, err));
        if (at == 0 && got == 0)
            goto done;
        if (got < wanted)
            PF_GOTO(status, done, pf_fail(err, SLUICE_IO, "the temporary copy of an output is truncated"));
        PF_GOTO(status, done, write_at(output, offset + at, block, got, err));
    }
#ifdef __linux__
    if (length > 0) /* the sync at the close reports any problem */
        (void)sync_file_range(output->fd, (off_t)offset, (off_t)length, SYNC_FILE_RANGE_WRITE);
#endif
    if (ftruncate(pf_scratch_descriptor(from), 0) != 0)
        status = pf_fail_errno(err, errno, "a temporary file in TMPDIR");
done:
    free(block);
    return status;
}

sluice_status pf_output_skip(pf_output *output, uint64_t length, sluice_error *err)
{
    PF_ASSERT(pf_output_is_shareable(output) && output->buffer.length == 0);
    output->bytes += length;
    if (lseek(output->fd, (off_t)output->bytes, SEEK_SET) < 0)
        output->failed = errno;
    return output->failed == 0 ? SLUICE_OK : fail_output(output->failed, output->name, err);
}

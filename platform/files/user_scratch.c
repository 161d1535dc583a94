/*
 * Scratch files (see platform/files/user_file.h): made without a name, or unlinked at once where the file system cannot do
 * that.
 */
#include "platform/check.h"
#include "platform/files/descriptor_path.h"
#include "platform/files/shared_scratch.h"
#include "platform/files/temporary.h"
#include "platform/linux/kernel.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#ifndef O_LENDABLE /* platform/windows/posix.h; here, no open excludes another */
#define O_LENDABLE 0
#endif

struct pf_scratch {
    int fd;
    uint64_t bytes;
    bool is_range; /* then `fd` is borrowed */
    pf_input_part range;
};

static sluice_status fail_scratch(int error_number, sluice_error *err)
{
    const char *why = pf_errno_text(error_number);
    sluice_status status = error_number == ENOSPC ? SLUICE_NO_SPACE : error_number == EDQUOT ? SLUICE_QUOTA : SLUICE_IO;

    (void)pf_fail(err, status, "a temporary file: %s", why);
    pf_hint(err, "TMPDIR names the directory for temporary files");
    return status;
}

static int open_named(const char *folder)
{
    char path[4096];
    int length = snprintf(path, sizeof path, "%s/sluice-XXXXXX", folder);

    if (length < 0 || (size_t)length >= sizeof path) {
        errno = ENAMETOOLONG;
        return -1;
    }
    int fd = PF_DESCRIPTOR(mkostemp(path, O_CLOEXEC));
    if (fd >= 0)
        (void)unlink(path);
    return fd;
}

static sluice_status open_scratch(int flags, pf_scratch **ret_scratch, sluice_error *err)
{
    const char *folder = pf_temporary_directory();
    pf_scratch *scratch = calloc(1, sizeof *scratch);

    if (scratch == NULL)
        return pf_fail_memory(err);
    scratch->fd = PF_DESCRIPTOR(open(folder, O_TMPFILE | O_RDWR | O_CLOEXEC | flags, 0600));
    if (scratch->fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR || errno == EINVAL))
        scratch->fd = open_named(folder);
    if (scratch->fd < 0) {
        int error_number = errno;
        free(scratch);
        return fail_scratch(error_number, err);
    }
    *ret_scratch = scratch;
    return SLUICE_OK;
}

sluice_status pf_scratch_open(pf_scratch **ret_scratch, sluice_error *err)
{
    return open_scratch(0, ret_scratch, err);
}

sluice_status pf_scratch_open_for_library(pf_scratch **ret_scratch, sluice_error *err)
{
    return open_scratch(O_LENDABLE, ret_scratch, err);
}

sluice_status pf_scratch_adopt(int descriptor, pf_scratch **ret_scratch, sluice_error *err)
{
    off_t bytes = lseek(descriptor, 0, SEEK_END);
    if (bytes < 0)
        return fail_scratch(errno, err);
    *ret_scratch = malloc(sizeof **ret_scratch);
    if (*ret_scratch == NULL)
        return pf_fail_memory(err);
    **ret_scratch = (pf_scratch){.fd = descriptor, .bytes = (uint64_t)bytes};
    return SLUICE_OK;
}

sluice_status pf_scratch_open_range(const pf_scratch *whole, uint64_t offset, uint64_t size, pf_scratch **ret_scratch,
                                    sluice_error *err)
{
    PF_ASSERT(!whole->is_range && offset <= whole->bytes && size <= whole->bytes - offset);
    *ret_scratch = malloc(sizeof **ret_scratch);
    if (*ret_scratch == NULL)
        return pf_fail_memory(err);
    **ret_scratch = (pf_scratch){whole->fd, size, .is_range = true, .range = {.offset = offset, .size = size}};
    return SLUICE_OK;
}

const pf_input_part *pf_scratch_range(const pf_scratch *scratch)
{
    return scratch->is_range ? &scratch->range : NULL;
}

sluice_status pf_scratch_write_at(pf_scratch *scratch, uint64_t offset, const void *bytes, size_t length,
                                  sluice_error *err)
{
    const char *from = bytes;

    PF_ASSERT(!scratch->is_range);
    while (length > 0) {
        ssize_t n = pwrite(scratch->fd, from, length, (off_t)offset);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return fail_scratch(errno, err);
        from += n;
        length -= (size_t)n;
        offset += (uint64_t)n;
    }
    return SLUICE_OK;
}

sluice_status pf_scratch_append(pf_scratch *scratch, const void *bytes, size_t length, sluice_error *err)
{
    PF_TRY(pf_scratch_write_at(scratch, scratch->bytes, bytes, length, err));
    scratch->bytes += length;
    return SLUICE_OK;
}

void pf_scratch_expect(pf_scratch *scratch, uint64_t bytes)
{
    (void)fallocate(scratch->fd, FALLOC_FL_KEEP_SIZE, (off_t)scratch->bytes,
                    (off_t)bytes); /* an append reports any problem */
}

sluice_status pf_scratch_read_at(pf_scratch *scratch, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                 sluice_error *err)
{
    char *to = bytes;
    size_t got = 0;

    PF_ASSERT(!scratch->is_range);
    while (got < length) {
        ssize_t n = pread(scratch->fd, to + got, length - got, (off_t)(offset + got));
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return fail_scratch(errno, err);
        if (n == 0)
            break;
        got += (size_t)n;
    }
    *ret_got = got;
    return SLUICE_OK;
}

uint64_t pf_scratch_bytes(const pf_scratch *scratch)
{
    return scratch->bytes;
}

int pf_scratch_descriptor(const pf_scratch *scratch)
{
    return scratch->fd;
}

void pf_scratch_close(pf_scratch *scratch)
{
    if (scratch == NULL)
        return;
    if (!scratch->is_range)
        (void)close(scratch->fd);
    free(scratch);
}

/*
 * A graph as an archive in the ustar format of POSIX (see ops/output/tar.h).
 *
 * tar unpacks an archive that ends between two members without an error. So FORMAT is the last member, and a truncated
 * archive gives no graph.
 */
#include "ops/output/tar.h"
#include "platform/array.h"
#include "platform/clock.h"
#include "store/graph/format.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_BYTES 512u
#define PIECE_BYTES ((size_t)1 << 20)
#define PATH_BYTES  256u
#define TOP         "graph"

typedef struct tar_header {
    char name[100], mode[8], user[8], group[8], size[12], time[12], checksum[8], type, link[100], magic[6], version[2];
    char user_name[32], group_name[32], major[8], minor[8], prefix[155], padding[12];
} tar_header;
static_assert(sizeof(tar_header) == BLOCK_BYTES, "a header is one block");

typedef struct tar_writer {
    op_call *call;
    pf_volume *volume;
    const char *directory; /* that is being listed; "" for the root */
    uint8_t *piece;
} tar_writer;

static const uint8_t zeros[2 * BLOCK_BYTES];

/* In octal digits, or in the base 256 of GNU tar if those do not fit, as for a file of 8 GiB. */
static void put_number(char *field, size_t bytes, uint64_t number)
{
    const bool fits = number >> (3 * (bytes - 1)) == 0;
    if (fits) {
        for (size_t i = bytes - 1; i > 0; i--, number >>= 3)
            field[i - 1] = (char)('0' + (number & 7));
        return;
    }
    field[0] = (char)0x80;
    for (size_t i = bytes - 1; i > 0; i--, number >>= 8)
        field[i] = (char)(number & 0xff);
}

/* `path` is "" for the root. */
static sluice_status write_header(const tar_writer *tar, const char *path, pf_kind kind, uint64_t size,
                                  sluice_error *err)
{
    tar_header header = {.type = kind == PF_KIND_FOLDER ? '5' : '0', .magic = "ustar", .version = {'0', '0'}};
    char whole[sizeof TOP + PATH_BYTES];
    const size_t length = (size_t)snprintf(whole, sizeof whole, TOP "%s%s", path[0] ? "/" : "", path);
    const char *name = whole;
    if (length > sizeof header.name) { /* the rest goes into the prefix, up to a slash */
        const char *slash = strchr(whole + length - sizeof header.name - 1, '/');
        if (!slash || (size_t)(slash - whole) > sizeof header.prefix)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "the path %s is too long for a tar archive", path);
        memcpy(header.prefix, whole, (size_t)(slash - whole));
        name = slash + 1;
    }
    memcpy(header.name, name, strlen(name));
    put_number(header.mode, sizeof header.mode, kind == PF_KIND_FOLDER ? 0700 : 0600);
    put_number(header.user, sizeof header.user, 0);
    put_number(header.group, sizeof header.group, 0);
    put_number(header.size, sizeof header.size, size);
    put_number(header.time, sizeof header.time, (uint64_t)(pf_wall_us() / 1000000));
    uint64_t sum = ' ' * sizeof header.checksum; /* that field counts as spaces */
    for (size_t i = 0; i < sizeof header; i++)
        sum += ((const uint8_t *)&header)[i];
    put_number(header.checksum, sizeof header.checksum, sum);
    return pf_output_write(tar->call->out, &header, sizeof header, err);
}

static sluice_status write_content(const tar_writer *tar, pf_file *file, const char *path, sluice_error *err)
{
    pf_stat stat;
    PF_TRY(pf_file_stat(file, &stat, err));
    PF_TRY(write_header(tar, path, PF_KIND_FILE, stat.size, err));
    for (uint64_t at = 0; at < stat.size; at += PIECE_BYTES) {
        const size_t length = stat.size - at < PIECE_BYTES ? (size_t)(stat.size - at) : PIECE_BYTES;
        PF_TRY(op_check_cancelled(tar->call, err));
        PF_TRY(pf_read_exact(file, at, tar->piece, length, err));
        PF_TRY(pf_output_write(tar->call->out, tar->piece, length, err));
    }
    return pf_output_write(tar->call->out, zeros, (BLOCK_BYTES - stat.size % BLOCK_BYTES) % BLOCK_BYTES, err);
}

static sluice_status write_file(const tar_writer *tar, const char *path, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(pf_open(tar->volume, path, PF_READ, &file, err));
    const sluice_status status = write_content(tar, file, path, err);
    (void)pf_close(file, NULL); /* it was only read */
    return status;
}

static sluice_status write_entry(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    tar_writer below = *(const tar_writer *)context;
    char path[PATH_BYTES];
    if ((size_t)snprintf(path, sizeof path, "%s%s%s", below.directory, below.directory[0] ? "/" : "", name) >=
        sizeof path)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a path in %s is too long for a tar archive", below.directory);
    if (strcmp(path, ST_FORMAT_FILE) == 0)
        return SLUICE_OK;
    if (kind != PF_KIND_FOLDER)
        return write_file(&below, path, err);
    below.directory = path;
    PF_TRY(write_header(&below, path, PF_KIND_FOLDER, 0, err));
    return pf_list(below.volume, path, write_entry, &below, err);
}

sluice_status op_write_tar(op_call *call, const char *directory, sluice_error *err)
{
    tar_writer tar = {.call = call, .directory = ""};
    sluice_status status;
    PF_TRY(PF_NEW(tar.piece, PIECE_BYTES, err));
    PF_GOTO(status, done, pf_volume_open(directory, PF_READ, &tar.volume, err));
    PF_GOTO(status, done, write_header(&tar, "", PF_KIND_FOLDER, 0, err));
    PF_GOTO(status, done, pf_list(tar.volume, "", write_entry, &tar, err));
    PF_GOTO(status, done, write_file(&tar, ST_FORMAT_FILE, err));
    PF_GOTO(status, done, pf_output_write(call->out, zeros, sizeof zeros, err));
    status = pf_output_flush(call->out, err);
done:
    pf_volume_close(tar.volume);
    free(tar.piece);
    return status;
}

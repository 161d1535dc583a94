/* See store/transfer/frames.h. */
#include "store/transfer/frames.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/bucket/bucket.h"
#include "store/value/scalar.h"
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PIECE (256u << 10)

static sluice_status fail_invalid(sluice_error *err)
{
    return pf_fail(err, SLUICE_IO, "the stream from the other graph is invalid or truncated");
}

/* ---- writing ---- */

/* `size` is NULL for a directory. */
static sluice_status put_line(pf_output *out, const char *name, const uint64_t *size, sluice_error *err)
{
    char line[ST_FRAME_NAME_BYTES + 32];
    PF_ASSERT(strlen(name) < ST_FRAME_NAME_BYTES && !strchr(name, '\n'));
    const int length = size ? snprintf(line, sizeof line, "%" PRIu64 " %s\n", *size, name)
                            : snprintf(line, sizeof line, "- %s\n", name);
    return pf_output_write(out, line, (size_t)length, err);
}

sluice_status st_frame_put(pf_output *out, const char *name, const void *bytes, size_t size, sluice_error *err)
{
    PF_TRY(put_line(out, name, &(uint64_t){size}, err));
    return size > 0 ? pf_output_write(out, bytes, size, err) : SLUICE_OK;
}

sluice_status st_frame_put_directory(pf_output *out, const char *path, sluice_error *err)
{
    return put_line(out, path, NULL, err);
}

sluice_status st_frame_put_file(pf_output *out, pf_volume *volume, const char *path, sluice_error *err)
{
    pf_file *file = NULL;
    uint8_t *piece = NULL;
    pf_stat stat;
    sluice_status status;
    st_bucket_renew_copy(volume, path); /* the receiver cannot fetch a damaged copy again */
    PF_TRY(pf_open(volume, path, PF_READ, &file, err));
    PF_GOTO(status, done, pf_file_stat(file, &stat, err));
    PF_GOTO(status, done, PF_RESIZE(piece, PIECE, err));
    PF_GOTO(status, done, put_line(out, path, &stat.size, err));
    for (uint64_t at = 0; at < stat.size; at += PIECE) {
        const size_t length = stat.size - at < PIECE ? (size_t)(stat.size - at) : PIECE;
        PF_GOTO(status, done, pf_read_exact(file, at, piece, length, err));
        PF_GOTO(status, done, pf_output_write(out, piece, length, err));
    }
done:
    free(piece);
    (void)pf_close(file, NULL); /* only read */
    return status;
}

/* ---- reading ---- */

/* The line comes without its newline. */
static sluice_status parse_line(const char *line, size_t length, st_frame *ret_frame, sluice_error *err)
{
    const char *space = memchr(line, ' ', length);
    if (!space)
        return fail_invalid(err);
    const size_t digits = (size_t)(space - line), name_length = length - digits - 1;
    *ret_frame = (st_frame){.is_directory = digits == 1 && line[0] == '-'};
    if (name_length >= sizeof ret_frame->name || memchr(line, '\0', length))
        return fail_invalid(err);
    if (!ret_frame->is_directory && st_parse_u64(line, digits, &ret_frame->size) != ST_PARSE_OK)
        return fail_invalid(err);
    memcpy(ret_frame->name, space + 1, name_length);
    return SLUICE_OK;
}

sluice_status st_frame_next(st_frames *frames, st_frame *ret_frame, sluice_error *err)
{
    const uint8_t *newline = frames->length > 0 ? memchr(frames->bytes, '\n', frames->length) : NULL;
    if (!newline)
        return fail_invalid(err);
    const size_t line_length = (size_t)(newline - frames->bytes), rest = frames->length - line_length - 1;
    PF_TRY(parse_line((const char *)frames->bytes, line_length, ret_frame, err));
    if (ret_frame->size > rest)
        return fail_invalid(err);
    ret_frame->bytes = newline + 1;
    *frames = (st_frames){ret_frame->bytes + ret_frame->size, rest - (size_t)ret_frame->size};
    return SLUICE_OK;
}

/* Writes a piece of the open file, and closes that after its last one. */
static sluice_status write_piece(st_frame_writer *writer, const char *bytes, size_t length, sluice_error *err)
{
    pf_file *file = writer->file;
    if (length > 0)
        PF_TRY(pf_write(file, writer->at, bytes, length, err));
    if (writer->is_durable && length > 0)
        pf_write_behind(file, writer->at, length);
    writer->at += length;
    if (writer->wrote)
        PF_TRY(writer->wrote(writer->context, file, length, writer->at == writer->size, err));
    if (writer->at < writer->size)
        return SLUICE_OK;
    writer->file = NULL;
    return pf_close(file, err);
}

static sluice_status begin_frame(st_frame_writer *writer, sluice_error *err)
{
    st_frame frame;
    PF_TRY(parse_line(writer->line, writer->line_length, &frame, err));
    writer->at = writer->line_length = 0;
    writer->size = frame.size;
    PF_TRY(writer->create(writer->context, &frame, &writer->file, err));
    return writer->file && frame.size == 0 ? write_piece(writer, NULL, 0, err) : SLUICE_OK;
}

static sluice_status take_bytes(st_frame_writer *writer, const char *bytes, size_t length, sluice_error *err)
{
    for (size_t taken; length > 0; bytes += taken, length -= taken) {
        taken = 1;
        if (writer->file) {
            taken = writer->size - writer->at < length ? (size_t)(writer->size - writer->at) : length;
            PF_TRY(write_piece(writer, bytes, taken, err));
        } else if (*bytes == '\n') {
            PF_TRY(begin_frame(writer, err));
        } else if (writer->line_length < sizeof writer->line) {
            writer->line[writer->line_length++] = *bytes;
        } else {
            return fail_invalid(err);
        }
    }
    return SLUICE_OK;
}

static int put(void *context, const void *bytes, size_t length)
{
    st_frame_writer *writer = context;
    return take_bytes(writer, bytes, length, &writer->failure) == SLUICE_OK ? 0 : ECANCELED;
}

sluice_status st_frame_writer_open(st_frame_writer *writer, pf_output **ret_output, sluice_error *err)
{
    return pf_output_open_sink(put, writer, ret_output, err);
}

sluice_status st_frame_writer_close(st_frame_writer *writer, pf_output *output, sluice_status status, sluice_error *err)
{
    if (status == SLUICE_OK)
        status = pf_output_flush(output, err);
    if (status == SLUICE_OK && (writer->file || writer->line_length > 0))
        status = fail_invalid(err);
    if (writer->failure.code != SLUICE_OK) {
        status = writer->failure.code;
        if (err)
            *err = writer->failure;
    }
    pf_output_discard(output);
    (void)pf_close(writer->file, NULL); /* it is incomplete */
    writer->file = NULL;
    return status;
}

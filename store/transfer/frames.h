/*
 * The framing of the streams that carry a graph's files or commits to another process.
 *
 * A stream is a sequence of *frames*. The line "SIZE NAME" is followed by so many bytes, and the line "- NAME" stands for a
 * directory. Readers trust nothing in it: an invalid stream is IO.
 */
#ifndef STORE_TRANSFER_FRAMES_H
#define STORE_TRANSFER_FRAMES_H

#include "platform/files/user_file.h"
#include "platform/volume/volume.h"

#define ST_FRAME_NAME_BYTES 320u

typedef struct st_frame {
    char name[ST_FRAME_NAME_BYTES];
    bool is_directory;
    uint64_t size;
    const uint8_t *bytes; /* set only by st_frame_next */
} st_frame;

sluice_status st_frame_put(pf_output *out, const char *name, const void *bytes, size_t size, sluice_error *err);
sluice_status st_frame_put_directory(pf_output *out, const char *path, sluice_error *err);
/* A frame that is named by the path. After NOT_FOUND, nothing has been written. */
sluice_status st_frame_put_file(pf_output *out, pf_volume *volume, const char *path, sluice_error *err);

/* A complete stream in memory, as far as it has not been read. */
typedef struct st_frames {
    const uint8_t *bytes;
    size_t length;
} st_frames;
/* Takes the first frame, whose bytes stay the stream's. */
sluice_status st_frame_next(st_frames *frames, st_frame *ret_frame, sluice_error *err);

/* Stores the frames of a stream as files while it arrives. The caller sets the first four members, and zeroes the others. */
typedef struct st_frame_writer {
    void *context;
    /* Creates the frame's file, or its directory. */
    sluice_status (*create)(void *context, const st_frame *frame, pf_file **ret_file, sluice_error *err);
    /* Is told of each piece that was written, the last of a file before that is closed. May be NULL. */
    sluice_status (*wrote)(void *context, pf_file *file, size_t length, bool is_complete, sluice_error *err);
    bool is_durable; /* the files will be synced, so their write-back starts early */

    char line[ST_FRAME_NAME_BYTES + 32];
    size_t line_length;
    pf_file *file; /* NULL: a line is next */
    uint64_t at, size;
    sluice_error failure;
} st_frame_writer;
/* An output that feeds the writer. */
sluice_status st_frame_writer_open(st_frame_writer *writer, pf_output **ret_output, sluice_error *err);
/* Flushes and frees that output (NULL allowed). Returns the writer's own failure, or else `status`, the sender's. */
sluice_status st_frame_writer_close(st_frame_writer *writer, pf_output *output, sluice_status status,
                                    sluice_error *err);

#endif

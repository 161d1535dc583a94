/*
 * The user's own files, outside any graph: inputs of a load, schema files, exports, rejects.
 *
 * Their paths are the user's and links in them are followed; they stand in terminal texts only, never in messages. "-"
 * is standard input or output. Nothing here belongs to the durability contract: an output is synced when its caller
 * asks for it. A handle may be inherited over fork: pf_input_read_at may be used by all, pf_input_read by one process.
 */
#ifndef PLATFORM_FILES_USER_FILE_H
#define PLATFORM_FILES_USER_FILE_H

#include "platform/buffer.h"
#include "platform/fail.h"
#include <stddef.h>
#include <stdint.h>

/* ---- inputs ---- */

typedef struct pf_input pf_input;

/* What a regular input looked like; two equal ones are, as far as the system tells, the same bytes. */
typedef struct pf_input_identity {
    uint64_t device, inode, size;
    int64_t modified_ns, changed_ns;
} pf_input_identity;

/* USAGE when there is no such file or it is a folder; PERMISSION when it may not be read. Never waits: a named pipe is
 * open before its writer is there. */
sluice_status pf_input_open(const char *path, pf_input **ret_input, sluice_error *err);
void pf_input_close(pf_input *input); /* NULL allowed */
/* Gives up the descriptor of a regular file, for callers with many inputs: each read then opens the file again
 * (INPUT_CHANGED if it was replaced), and pf_input_descriptor is -1. Does nothing to inputs without a path. */
void pf_input_park(pf_input *input);
/* The same, but it first reads the file, which has `size` bytes, into memory, so that reads need no system call. Only
 * pf_input_check notices a change then. A file that cannot be read now is only parked. */
void pf_input_hold(pf_input *input, size_t size);
/* From here on pf_input_open takes these names as those of open descriptors, which somebody else opened with rights
 * that this process need not have; "-" may be among them. Both lists stay the caller's and must live until the next
 * call; a count of 0 ends it. What is given is known by its descriptor alone: whether its name means another file by
 * now is not asked. */
void pf_inputs_give(const char *const *names, const int *descriptors, uint32_t count);
typedef struct pf_input_part {
    const char *name;
    uint64_t offset, size; /* their sum is at most INT64_MAX */
} pf_input_part;
/* The same for inputs that are ranges of one regular file. They all use `descriptor` itself, so their number is not
 * bound by the limit of open files. Their names take precedence. */
void pf_inputs_give_parts(const pf_input_part *parts, uint32_t count, int descriptor);
bool pf_input_is_given(const char *name);
/* Does a given regular input begin with this text (at most 16 bytes)? Its position stays. */
bool pf_given_input_begins_with(const char *text);
/* A pipe also ends when its pipeline is killed. From here on, the end of a stream counts only once the peer of this
 * socket has echoed a byte; if it has closed the socket instead, the read fails with CANCELLED. -1 turns that off.
 * The socket stays the caller's, and forked readers must keep it open. */
void pf_inputs_confirm_with(int socket);
int pf_inputs_confirmer(void);
/* True: a regular file, read by ranges, its size known. False: a pipe, a terminal, a device or standard input, read
 * once from front to end. */
bool pf_input_is_regular(const pf_input *input);
/* Both are not regular, and the same one: each would get a part of its bytes. */
bool pf_input_is_same_stream(const pf_input *a, const pf_input *b);
/* Does this path name the regular file that the input is? */
bool pf_input_is_file(const pf_input *input, const char *path);
/* The same of an input by its name, which is not opened for it: the writer of a named pipe would notice. */
bool pf_path_is_input(const char *path, const char *input);
/* The path itself, or "standard input" for "-". */
const char *pf_input_name_of(const char *path);
/* The path as it was given, for the terminal, as pf_input_name_of returns it. */
const char *pf_input_name(const pf_input *input);
/* The descriptor behind it, for the list of those that workers inherit (wk_job). */
int pf_input_descriptor(const pf_input *input);
bool pf_input_is_range(const pf_input *input); /* that descriptor has other bytes too */
/* As of now. All zero for what is not regular. */
sluice_status pf_input_identify(pf_input *input, pf_input_identity *ret_identity, sluice_error *err);
/* INPUT_CHANGED when the file, or the file that its name stands for, is no longer the one of `identity`. Nothing to
 * check on what is not regular. */
sluice_status pf_input_check(pf_input *input, const pf_input_identity *identity, sluice_error *err);
/* Up to `length` bytes at `offset` of a regular input; fewer only at its end. */
sluice_status pf_input_read_at(pf_input *input, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                               sluice_error *err);
/* Waits at most so long (-1: for ever) until pf_input_read would answer at once; a signal may end it early. */
sluice_status pf_input_wait(pf_input *input, int timeout_ms, bool *ret_ready, sluice_error *err);
/* The next up to `length` bytes of any input; 0 only at its end. Waits for a pipe's writer, also for its first. */
sluice_status pf_input_read(pf_input *input, void *bytes, size_t length, size_t *ret_got, sluice_error *err);
/* A whole small file or stream, appended to `buffer`; RESOURCE_LIMIT when it holds more than `limit` bytes. */
sluice_status pf_input_read_all(const char *path, size_t limit, pf_buffer *buffer, sluice_error *err);

/* ---- scratch ---- */

/* A file without a name in the directory of platform/files/temporary.h, gone with its last descriptor: bytes to be read again. */
typedef struct pf_scratch pf_scratch;
sluice_status pf_scratch_open(pf_scratch **ret_scratch, sluice_error *err);
/* Takes over such a file from the parent process. */
sluice_status pf_scratch_adopt(int descriptor, pf_scratch **ret_scratch, sluice_error *err);
sluice_status pf_scratch_append(pf_scratch *scratch, const void *bytes, size_t length, sluice_error *err);
/* Advises that so many more bytes will be appended. Allocating their blocks at once makes the appends cheaper. */
void pf_scratch_expect(pf_scratch *scratch, uint64_t bytes);
/* As pf_input_read_at. */
sluice_status pf_scratch_read_at(pf_scratch *scratch, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                 sluice_error *err);
uint64_t pf_scratch_bytes(const pf_scratch *scratch);
int pf_scratch_descriptor(const pf_scratch *scratch);
/* A range of another's bytes, which is only for pf_scratch_input. It and its inputs borrow the other's descriptor, so their
 * number is not bound by the limit of open files. Close it before the other. */
sluice_status pf_scratch_open_range(const pf_scratch *whole, uint64_t offset, uint64_t size, pf_scratch **ret_scratch,
                                    sluice_error *err);
const pf_input_part *pf_scratch_range(const pf_scratch *scratch); /* NULL if it is no range */
/* What was written so far, as a regular input that is called `name`; on a descriptor of its own, unless it is a range. */
sluice_status pf_scratch_input(const pf_scratch *scratch, const char *name, pf_input **ret_input, sluice_error *err);
void pf_scratch_close(pf_scratch *scratch); /* NULL allowed */

#define PF_DESCRIPTOR_PATH "/proc/self/fd/%d" /* for a library that takes only paths */
#define PF_SPILL_PATH      4096

/* ---- outputs ---- */

typedef struct pf_output pf_output;

typedef enum pf_output_mode {
    PF_OUTPUT_NEW,     /* ALREADY_EXISTS when something is there */
    PF_OUTPUT_REPLACE, /* emptied when it is there */
    PF_OUTPUT_SWAP     /* has its name only once it is closed whole; what is there stays until then, or is written to
                        * directly when it is no regular file */
} pf_output_mode;

/* USAGE when the folder is missing or the path is a folder. Permissions follow the umask. */
sluice_status pf_output_open(const char *path, pf_output_mode mode, pf_output **ret_output, sluice_error *err);
/* From here on pf_output_open takes this name for the regular file open at `fd`, which stays the caller's. The file is
 * overwritten in place, and cut to its new length by pf_output_close. NULL ends that. */
void pf_output_give(const char *name, int fd);
/* An output without a file or descriptor. `put` returns 0, ENOMEM, or ECANCELED to fail it with CANCELLED. */
typedef int pf_sink_fn(void *context, const void *bytes, size_t length);
sluice_status pf_output_open_sink(pf_sink_fn *put, void *context, pf_output **ret_output, sluice_error *err);
/* Buffered. After an error every later call on this output fails with it. */
sluice_status pf_output_write(pf_output *output, const void *bytes, size_t length, sluice_error *err);
/* Hands what is buffered to the system. */
sluice_status pf_output_flush(pf_output *output, sluice_error *err);
/* Flushes, syncs when asked (content, and the name of a new file), closes. An output is complete only when this
 * succeeded; the handle is gone in any case. NULL allowed. */
sluice_status pf_output_close(pf_output *output, bool sync, sluice_error *err);
/* Gives up: closes without flushing and removes the file if this output made it. NULL allowed. */
void pf_output_discard(pf_output *output);
uint64_t pf_output_bytes(const pf_output *output); /* given to pf_output_write so far */
/* The descriptor behind it, to wait for. */
int pf_output_descriptor(const pf_output *output);
/* Has it failed because nobody reads it any more? */
bool pf_output_is_unread(const pf_output *output);

/* The folder that a path lies in, absolute and with a slash at its end, by the text alone (links are not resolved). */
sluice_status pf_path_folder(const char *path, char **ret_folder, sluice_error *err);
/* Is the path, or else its nearest existing parent, this directory or below it? Links are resolved. False for
 * the name of pf_output_give. */
bool pf_path_is_inside(const char *path, const char *folder);
/* Is it known that no folder has this path? False also where that may not be seen. */
bool pf_folder_is_missing(const char *path);

/* Makes one folder for outputs; ALREADY_EXISTS when something is there, USAGE when its parent is missing. */
sluice_status pf_output_make_folder(const char *path, sluice_error *err);

#endif

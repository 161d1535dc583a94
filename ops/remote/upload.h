/*
 * The files of a call that a host runs. The host opens no path for its client, so the client lists and opens the inputs
 * (directories, globs, the files of a plan) and writes the output file. On the host their paths are only labels.
 */
#ifndef OPS_REMOTE_UPLOAD_H
#define OPS_REMOTE_UPLOAD_H

#include "ops/input/import/import.h"

typedef struct op_upload_file {
    const char *type; /* "": none is given */
    const char *path; /* as in the request */
    pf_input *input;  /* parked (platform/files/user_file.h) from number OP_UPLOAD_OPEN on, unless it is a stream */
} op_upload_file;

#define OP_UPLOAD_OPEN 32u

typedef struct op_upload {
    imp_job job;
    op_upload_file *files;
    uint32_t count;
    op_upload_file plan;  /* its input is NULL without --plan */
    op_warnings warnings; /* of listing the files */
} op_upload;

/* For a call with the field "inputs". `upload` is zeroed; op_upload_close follows, also on failure. It fails if a doubt
 * of the listing is refused. */
sluice_status op_upload_open(op_call *call, op_upload *upload, sluice_error *err);
/* Opens the file that op_output_path names, which keeps its old content until the output is closed. NULL if there is none. */
sluice_status op_upload_open_output(const op_upload *upload, pf_output **ret_output, sluice_error *err);
typedef sluice_status op_upload_send_fn(void *context, sluice_error *err);
/* Runs `transmit`, which writes the host's result to call->out, and adds the warnings of the listing to that result. */
sluice_status op_upload_send(op_call *call, op_upload_send_fn *transmit, void *context, sluice_error *err);
void op_upload_explain(const op_call *call,
                       sluice_error *err); /* adds the host's receipt to a failure to store the output */
void op_upload_close(op_upload *upload);
/* Appends the rest of an input. */
sluice_status op_upload_copy(pf_input *input, pf_scratch *scratch, sluice_error *err);

#endif

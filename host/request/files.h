/*
 * A job's files, which are descriptors named in the "inputs" of `submit` (docs/clients/control-socket.md).
 *
 * Two names are special. HOST_BUNDLE is a regular file with many inputs in a row, which the parameter "bundle" lists as
 * {"name", "bytes"}. HOST_OUTPUT is a regular file that replaces the request's output file (op_output_path). Its sender
 * puts one NUL in it, which stays if the job does not write the file: a repeated load must not empty its rejects.
 */
#ifndef HOST_REQUEST_FILES_H
#define HOST_REQUEST_FILES_H

#include "platform/files/user_file.h"
#include "store/format/json.h"
#include "store/format/tree.h"

#define HOST_BUNDLE "<bundle>"
#define HOST_OUTPUT "<output>"

/* ---- the sender ---- */

void host_bundle_put(st_json *json, const pf_input_part *parts, uint32_t count); /* the member "bundle" */
sluice_status host_output_open(pf_scratch **ret_file, sluice_error *err);
/* The next bytes of what the job has written. *ret_unwritten: it has not written the file. */
sluice_status host_output_read(pf_scratch *file, uint64_t offset, void *bytes, size_t room, size_t *ret_got,
                               bool *ret_unwritten, sluice_error *err);

/* ---- the runner ---- */

typedef struct host_files {
    const char **names;
    pf_input_part *parts;
    int output; /* -1: none */
} host_files;

/* Makes pf_input_open know the job's inputs, until host_files_end. False: no memory. */
bool host_files_begin(host_files *files, const st_node *params, const int *descriptors);
void host_files_end(host_files *files);                /* also after a failure */
bool host_files_are_repeatable(const st_node *params); /* before that: another attempt would read the same inputs */

/* For a tenant: drops the text and the hint of an error if they show where the host keeps the graph. */
void host_hide_path(const char *graph_path, sluice_error *err);
/* Replaces the advice to create a graph that is missing: a host has had it. */
void host_hint_at_restore(sluice_error *err);

#endif

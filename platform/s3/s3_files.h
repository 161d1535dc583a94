/*
 * The user's own objects on S3, outside any graph: inputs of a load and the files of an export. They pass through
 * temporary files (pf_scratch), so everything above reads and writes them as it does local files.
 *
 * These functions use this process's credentials. A host must not call them for a client.
 */
#ifndef PLATFORM_S3_S3_FILES_H
#define PLATFORM_S3_S3_FILES_H

#include "platform/files/expand.h"
#include "platform/files/user_tree.h"
#include "platform/s3/s3.h"

/* Zeroed, except for the optional callback of pf_objects_while_waiting. */
typedef struct pf_s3_files {
    pf_objects_waiting_fn *proceed;
    void *context;
    /* Private */
    pf_objects *objects; /* of the bucket that was used last */
    char *bucket;        /* "s3://NAME" */
    char *output_key;
    pf_buffer copies; /* pf_scratch pointers */
} pf_s3_files;
void pf_s3_files_close(pf_s3_files *files); /* and the copies that it made */

/* pf_path_expand for an s3:// address: an object, the objects below a prefix, or those that match a pattern. */
sluice_status pf_s3_expand(pf_s3_files *files, const char *url, const char *except, pf_path_fn *each, void *context,
                           sluice_error *err);
/* Downloads the objects in parallel. USAGE if one does not exist; INPUT_CHANGED if one is replaced meanwhile. */
sluice_status pf_s3_download(pf_s3_files *files, const char *const *urls, size_t count, const pf_scratch **ret_copies,
                             sluice_error *err);

/* An output that becomes an object, complete or not at all, in pf_s3_output_close. One may be open at a time. With
 * PF_OUTPUT_NEW, ALREADY_EXISTS if the object exists now. pf_output_discard abandons it. */
sluice_status pf_s3_output_open(pf_s3_files *files, const char *url, pf_output_mode mode, pf_output **ret_output,
                                sluice_error *err);
sluice_status pf_s3_output_close(pf_s3_files *files, pf_output *output, sluice_error *err);

/* Is `url` the address `prefix` or below it? False unless both are s3:// addresses. */
bool pf_s3_is_inside(const char *url, const char *prefix);

#endif

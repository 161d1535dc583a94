/*
 * The output of a statement in the format "typed": a line of column names, a line for each row, and a summary.
 *
 * All of it is received before the client gets a row, so a client that fetches slowly holds no runner. Beyond 128 KiB it
 * waits in a temporary file. A zeroed result is empty.
 */
#ifndef HOST_BOLT_RESULT_H
#define HOST_BOLT_RESULT_H

#include "platform/files/user_file.h"
#include "store/format/tree.h"

typedef struct bolt_result {
    pf_buffer text; /* while it is received, what follows `file`; then a window on it */
    size_t taken;   /* of `text` */
    pf_scratch *file;
    uint64_t file_taken;
    st_tree *summary;
} bolt_result;

sluice_status bolt_result_add(bolt_result *result, const char *bytes, size_t length, sluice_error *err);
sluice_status bolt_result_end(bolt_result *result, sluice_error *err); /* sets `summary` */
bool bolt_result_has_line(const bolt_result *result);
/* The next line, without its newline; valid until the next call. */
sluice_status bolt_result_next(bolt_result *result, const char **ret_line, size_t *ret_length, sluice_error *err);
void bolt_result_free(bolt_result *result); /* leaves it zeroed */

#endif

/*
 * The output of a statement in the format "typed": a line of column names, a line for each row, and a summary.
 *
 * All of it is received before the client gets a row, so a client that fetches slowly holds no runner. Beyond 128 KiB it
 * waits in a temporary file. A zeroed result is empty.
 */
#ifndef HOST_BOLT_RESULT_H
#define HOST_BOLT_RESULT_H

#include "host/base/spool.h"
#include "store/format/tree.h"

typedef struct bolt_result {
    host_spool spool; /* once it is complete, the tail is a window on the file, if there is one */
    size_t taken;     /* of the tail */
    uint64_t file_taken;
    st_tree *summary;
} bolt_result;

sluice_status bolt_result_end(bolt_result *result, sluice_error *err); /* sets `summary` */
bool bolt_result_has_line(const bolt_result *result);
/* The next line, without its newline; valid until the next call. */
sluice_status bolt_result_next(bolt_result *result, const char **ret_line, size_t *ret_length, sluice_error *err);
void bolt_result_rewind(bolt_result *result); /* to the line of column names */
void bolt_result_free(bolt_result *result);   /* leaves it zeroed */

#endif

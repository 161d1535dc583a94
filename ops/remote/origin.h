/*
 * The two requests that an origin answers, and the transport that makes them (adapters/receive/receive.h).
 *
 * They are operations, so a directory, an object store and a host run the same code. Their output is binary and only a pull reads
 * it, so they are not in ops/table.h. "files" names no branch, so a host allows it to the same tokens as a backup.
 */
#ifndef OPS_REMOTE_ORIGIN_H
#define OPS_REMOTE_ORIGIN_H

#include "adapters/receive/receive.h"
#include "ops/output/outlet.h"

extern const op_def op_send_commits_def, op_send_files_def;

typedef struct op_origin { /* zeroed, except for `call` */
    op_call *call;         /* receives the progress, and may cancel */
    op_outlet *outlet;     /* of a call that takes interrupts as events; or NULL */
    st_remote remote;
    st_graph *bucket; /* stays open, so that a later request reads only what has changed */
} op_origin;

co_origin op_origin_transport(op_origin *origin);
/* Closes what it has open. It may be used again afterwards. */
void op_origin_close(op_origin *origin);
/* Sets remote->source to the user's text, or to the absolute form of a path. USAGE if it may hold a secret. */
sluice_status op_origin_set_source(st_remote *remote, const char *source, sluice_error *err);

#endif

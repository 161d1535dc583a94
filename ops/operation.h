/*
 * What an operation is written with. It is a table of fields, a run function and an op_def in one file, plus a row in
 * ops/table.h; ops/read/count.c is the shortest example.
 *
 * op_run releases the graph, the snapshot and an unfinished document, so a run function may return at any point.
 */
#ifndef OPS_OPERATION_H
#define OPS_OPERATION_H

#include "ops/document.h"
#include "ops/op.h"
#include "store/read/watch.h"

extern const op_field op_no_fields[];

/* ---- the graph (run.c) ---- */

sluice_status op_open(op_call *call, pf_access access, sluice_error *err); /* sets call->graph */
sluice_status op_pin(op_call *call, sluice_error *err); /* sets call->snapshot, by the fields "branch" and "at" */
pf_id op_operation_id(const op_call *call);             /* the field "op-id", or a new id */
wk_executor op_executor(const op_call *call);           /* for a write in this process */
/* Limits memory to the field "memory", if the call owns its process. */
sluice_status op_limit_memory(const op_call *call, sluice_error *err);
/* The same without a default. */
sluice_status op_limit_memory_if_given(const op_call *call, sluice_error *err);
/* Returns `status`; if that is a lack of memory without a hint, adds this one. */
sluice_status op_hint_at_memory(sluice_status status, const char *hint, sluice_error *err);
/* Makes the field "text" hold UTF-8: the given text, or else the content of `file`. It may point into `storage`, an empty
 * buffer that the caller frees. Fails like pf_input_read_text. */
sluice_status op_read_content(op_call *call, const char *file, size_t limit, pf_buffer *storage, sluice_error *err);
/* Hints at the branch whose name is nearest; false if none is near. */
bool op_hint_at_near_branch(st_graph *graph, const char *name, sluice_error *err);
/* `text` is no place, as `err` says, and has then been tried as a branch. Clears `err` if it is one, and replaces it if
 * the branch could not be read. */
sluice_status op_end_place_or_branch(st_graph *graph, const char *text, sluice_status status,
                                     const sluice_error *as_branch, sluice_error *err);

/* ---- results and events (result.c) ---- */

st_json *op_begin(op_call *call);                       /* opens a document's object */
sluice_status op_end(op_call *call, sluice_error *err); /* closes and delivers it */
/* A document that starts with a list of unbounded length. With call->detail, each item is delivered at once. */
void op_list_begin(op_call *call, const char *name);
st_json *op_item_begin(op_call *call);
sluice_status op_item_end(op_call *call, sluice_error *err);
st_json *op_list_end(op_call *call); /* the document stays open */

/* Members of the open document. */
void op_put_time(op_call *call, int64_t time_us); /* "time"; with call->detail also "time_us" */
void op_put_commit(op_call *call);                /* "commit", from call->receipt */
void op_put_changes(op_call *call);               /* "inserted", "updated", "deleted" */
void op_put_operation(op_call *call);             /* "repeated", "operation_id", "restarts" */
/* The whole result of creating or deleting a branch or checkpoint, from call->receipt. */
sluice_status op_report_named(op_call *call, uint64_t incarnation, sluice_error *err);

void op_note(op_call *call, const char *fmt, ...) PF_PRINTF(2, 3); /* for the user; a write uses op_warn (warning.h) */
void op_send_receipt(op_call *call);
sluice_status op_check_cancelled(const op_call *call, sluice_error *err);
typedef struct op_work {
    const char *unit;     /* "files", "rows" */
    uint64_t done, total; /* total: an estimate; 0: unknown */
    uint64_t bytes;
} op_work;
/* Reports progress, at most every SLUICE_PROGRESS_MS, and checks for cancellation. */
sluice_status op_progress(op_call *call, const op_work *work, sluice_error *err);
/* Reports the rows that a pass reads as progress, and checks for cancellation. */
st_watch op_watch_rows(op_call *call);
/* Callbacks for the engine, whose context is the op_call. */
void op_on_info(void *context, const char *line);
void op_on_reject(void *context, const char *input, uint64_t line, const char *code, const char *text);
void op_on_progress(void *context, const wk_progress *now, int64_t elapsed_ms);
bool op_on_cancelled(void *context);
sluice_status op_on_waiting(void *context, sluice_error *err); /* op_check_cancelled */

#endif

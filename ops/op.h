/*
 * The operations layer, as its front ends see it: the command, the library and the host.
 *
 * A front end fills an op_call (request, graph, receivers) and passes it to op_run. Defaults and validation live in
 * the operation. Nothing here prints: a result is a sequence of JSON documents, or rows in a requested format.
 * To write an operation, see ops/operation.h.
 */
#ifndef OPS_OP_H
#define OPS_OP_H

#include "coord/write.h"
#include "ops/field.h"
#include "platform/files/user_file.h"
#include "store/format/json.h"
#include "store/format/tree.h"
#include <sluice/sluice.h>

#define OP_CONTENT_MAX (UINT64_C(1) << 30) /* bytes that a client reads to send them as "text" */

typedef struct op_call op_call;

enum op_trait {
    OP_WRITES = 1 << 0,  /* may change the graph */
    OP_COMMITS = 1 << 1, /* adds a commit: subject to quotas, and its outcome can be found by operation id */
    OP_SHORT = 1 << 2,   /* one process, done soon: a host runs it in a long-lived runner */
    OP_LOCAL = 1 << 3,   /* works on the caller's directories: never hosted */
    OP_NO_GRAPH = 1 << 4 /* also runs without a graph */
};

typedef struct op_def {
    const char *name, *verb; /* "branch" and "create" are the operation "branch_create"; verb may be NULL */
    unsigned traits;
    const op_field *fields; /* ends with a NULL name */
    sluice_status (*run)(op_call *call, sluice_error *err);
} op_def;

extern const op_def *const op_all[];     /* ends with NULL */
const op_def *op_find(const char *name); /* NULL: unknown */
const char *op_name(const op_def *op, char name[OP_NAME_BYTES]);

typedef struct op_input { /* of a load, given by the program rather than in the request */
    const char *type, *path;
    pf_scratch *arrow; /* a spooled Arrow stream, which `path` only names; NULL: the file */
} op_input;

typedef sluice_status op_document_fn(void *context, const st_node *document, sluice_error *err);

/* How an upsert orders files such as NAME.gz and NAME. Releases up to 0.6.0 did so by their times, and the digests in their
 * receipts have that order. */
typedef enum op_namesake_order {
    OP_NAMESAKES_BY_NAME,
    OP_NAMESAKES_DIFFER, /* by name, and their times would give another order */
    OP_NAMESAKES_BY_TIME
} op_namesake_order;

/* Zero, except for `op`, is a valid call. Everything that the caller sets is borrowed. */
struct op_call {
    const op_def *op;
    op_value values[OP_FIELDS_MAX]; /* by position in op->fields */
    const op_input *inputs;
    uint32_t input_count;

    /* Where it runs */
    const char *path;
    st_graph *graph;       /* NULL: opened from `path` for this call */
    st_snapshot *snapshot; /* NULL: pinned by the request's branch and place */
    wk_executor *executor; /* of a host's long-lived runner; NULL: made for this call */
    pf_id epoch;           /* of the writes through `graph`; nil: a new one */
    const char *actor;     /* NULL: "cli" */
    bool owns_process;     /* may fork workers, handle signals and limit the process's memory */
    bool hosted;           /* in a runner, which has a memory limit already */
    bool rerun;            /* after an earlier runner of the job was lost */
    bool has_generated_id; /* the caller gave no "op-id", so a repeated request gets another */
    op_namesake_order namesakes;
    unsigned stopped_seconds;   /* coord/pool/pool.h */
    struct op_hosting *hosting; /* ops/hosting.h; NULL outside a runner */
    /* Runs the tasks of optimize and index on a cluster (coord/pool/cluster.h); NULL: on this machine. */
    const struct co_scheduler *scheduler;

    /* What it returns. Callbacks are optional. */
    pf_output *out;       /* rows, and documents as JSON Lines unless `each` takes them */
    op_document_fn *each; /* a failure stops the operation */
    void *each_context;
    struct op_merge_sink *merge; /* ops/write/merge.h */
    /* Our own front ends ask for more than the public JSON has: additional members, list items as documents of their
     * own, and rows as a table by default. */
    bool detail;
    bool progress;                                  /* progress and receipt events are wanted */
    void *context;                                  /* of the callbacks below */
    void (*event)(void *context, const char *json); /* see sluice_call_options */
    void (*advance)(void *context, uint64_t rows, uint64_t bytes);
    void (*reject)(void *context, const char *input, uint64_t line, const char *code, const char *text);
    bool (*cancelled)(void *context);

    /* Set by the operation */
    co_receipt receipt; /* of a write; the counts are also set by a dry run */
    uint64_t skipped;   /* records or rows that a write skipped */
    bool explained;     /* it failed, and its result describes the failure */
    bool reader_gone;   /* it ended normally because `out` was closed by its reader */

    /* Private */
    pf_buffer document;
    struct op_warnings *warnings; /* ops/warning.h */
    st_json json;
    int64_t began_ns, next_progress_ns;
    uint64_t rows_read, rows_expected;
};

/* Validates the request and runs it. An error after the commit point says so in `committed`. */
sluice_status op_run(op_call *call, sluice_error *err);
/* Might the failed call be the retry of an upsert that ordered its files by time? Then this prepares it to run again in that
 * order. Its operation id is in use, so it cannot commit. */
bool op_retries_by_time(op_call *call, sluice_status status, sluice_error *err);
/* Marks an error that came after the call's write, such as one of printing, as committed. */
void op_mark_committed(const op_call *call, sluice_error *err);

/* Sends an "error" event, for a front end that relays events to another process. */
void op_send_error(op_call *call, const sluice_error *error);
/* The field "into" or "branch"; main by default. */
const char *op_branch(const op_call *call);

/* ---- requests (request.c) ---- */

int op_field_index(const op_def *op, const char *name); /* -1: the operation has no such field */
bool op_takes_content(const op_def *op);                /* has it a field "text" that replaces a file? */
/* These abort on a field that the operation does not declare. */
const op_value *op_arg(const op_call *call, const char *name);
op_value *op_set(op_call *call, const char *name); /* marks it as given */
static inline bool op_given(const op_call *call, const char *name)
{
    return op_arg(call, name)->given;
}
static inline const char *op_text(const op_call *call, const char *name)
{
    return op_arg(call, name)->text;
}
static inline uint64_t op_number(const op_call *call, const char *name)
{
    return op_arg(call, name)->number;
}
/* NULL, false and 0 leave the field at its default. */
void op_set_text(op_call *call, const char *name, const char *text);
void op_set_number(op_call *call, const char *name, uint64_t number); /* also a flag, a byte or a choice's index */
void op_set_content(op_call *call, const char *text, size_t length);  /* the field "text" */
/* Appends to a list, which op_request_free releases. */
sluice_status op_append(op_value *list, const char *item, sluice_error *err);
void op_request_free(op_call *call);

/* `request` (NULL: empty) must outlive the call. Call op_request_free afterwards, also on failure. */
sluice_status op_request_decode(op_call *call, const st_node *request, sluice_error *err);
void op_request_encode(const op_call *call, st_json *json);
/* Each file that the request would read. */
typedef sluice_status op_path_fn(void *context, const char *path, sluice_error *err);
sluice_status op_each_input(const op_call *call, op_path_fn *each, void *context, sluice_error *err);
bool op_takes_untyped(const op_call *call); /* may an input be a path without TYPE=? */
bool op_is_untyped(const char *input);      /* if so, is this one? */
/* The file that the request would write; NULL: none. Of several fields, an operation writes only the first. */
const char *op_output_path(const op_call *call);

void op_spell_error(sluice_error *err, sluice_spelling spelling);

/* ---- handles, for front ends that keep them between calls ---- */

sluice_status op_graph_open(const char *path, pf_access access, st_graph **ret_graph, sluice_error *err);
/* Copies an Arrow stream into a temporary file, because a load reads its inputs more than once. The caller closes
 * *ret_scratch, also on failure. */
sluice_status op_spool(const op_call *call, struct ArrowArrayStream *stream, pf_scratch **ret_scratch,
                       sluice_error *err);

#endif

/*
 * A running statement of the query language: what the operation `query` and the library's sluice_query share.
 *
 * Hosts, guards and error messages decide by an operation's traits whether it writes, but for `query` that depends on
 * the text. So it has three definitions with one name and the same fields. op_query_def is in the table and refuses every
 * write; op_query_write_def refuses to change a constraint. A front end calls op_query_route to choose; a mistake there can
 * only refuse.
 */
#ifndef OPS_CYPHER_STATEMENT_H
#define OPS_CYPHER_STATEMENT_H

#include "adapters/query/query.h"
#include "ops/cypher/kept.h"
#include "ops/hosting.h"
#include "ops/operation.h"
#include "ops/table.h"

/* Inputs of a hosted job, for what is too large for its request: the fields "query" and "params", and the member "statements" of the
 * field "transaction". */
#define OP_TEXT_INPUT       "<query>"
#define OP_PARAMETERS_INPUT "<params>"
#define OP_STATEMENTS_INPUT "<statements>"
#define OP_DIRECTORY_INPUT  "<import-dir>" /* platform/net/lent_directory.h */
#define OP_QUERY_INPUT_MAX  ((size_t)4 << 30)

/* If the job has the input OP_TEXT_INPUT, reads it into `text`, which the field "query" then borrows. */
sluice_status op_read_long_query(op_call *call, pf_buffer *text, sluice_error *err);

extern const op_def op_query_write_def, op_query_schema_def;

/* The texts that end a transaction through a host. */
#define OP_COMMIT_TEXT   "COMMIT"
#define OP_ROLLBACK_TEXT "ROLLBACK"
/* Only the format "typed" has room for a transaction's state. With any other, this event has "mark", "at" and "kept". */
#define OP_EVENT_TRANSACTION "{\"event\":\"transaction\""

/* The definition that the parser finds necessary. Thread-safe. */
const op_def *op_query_def_for(const char *text);
/* The length of the first statement with its semicolon; 0 if there is none yet. */
size_t op_query_length(const char *text);
bool op_query_split(qy_splitter *splitter, const char *text, size_t length);            /* qy_split */
sluice_status op_query_uses_graph(const char *text, bool *ret_uses, sluice_error *err); /* qy_uses_graph */
bool op_query_has_password(const char *text);
bool op_query_loads(const char *text); /* qy_loads */
/* No effect on other operations, or on a read of a snapshot. */
void op_query_route(op_call *call);

typedef struct op_statement {
    /* Set by the caller; zero otherwise */
    co_transaction *transaction;
    co_row_fn *encode;  /* NULL: tagged JSON, for op_statement_read */
    int64_t timeout_ms; /* 0: none */

    co_query_result *result;
    bool (*cancelled)(void *context);
    void *context;
    pf_buffer text;    /* what op_statement_read last returned */
    pf_buffer summary; /* of a write: a JSON object and a newline */
    bool began, done;
    bool resumed;    /* it owns its transaction, and its summary has a mark and the commit that it read */
    op_kept *keeper; /* takes that transaction at the end, as `kept`; or NULL */
    op_kept_transaction kept;
} op_statement;

/* After a step that has left its transaction unchanged. If it has lacked room, the transaction stays open for the first
 * retry only: later, the history that it pins must be able to expire. */
void op_statement_note_refusal(const op_call *call, op_statement *statement, sluice_status status);

/* Starts the statement of a call with the fields of `query`; a write is committed when this returns. The statement
 * needs call->graph, but not the call, until op_statement_close, which must follow a failure too. It must not move. */
sluice_status op_statement_start(op_call *call, const char *parameters, op_statement *statement, sluice_error *err);
/* Puts the next lines of the format "typed" (docs/guides/cypher.md) into statement->text; none at the end. */
sluice_status op_statement_read(op_statement *statement, sluice_error *err);
void op_statement_close(op_statement *statement);
st_watch op_statement_watch(const op_call *call, op_statement *statement); /* cancels it as the call does */
void op_put_statement_receipt(op_call *call);
/* After all rows are printed: sends OP_EVENT_TRANSACTION if the statement is in a transaction that needs it. */
sluice_status op_statement_report_state(op_call *call, op_statement *statement, sluice_error *err);

const char *op_query_import_directory(const op_call *call); /* for LOAD CSV; NULL: it is refused */
uint64_t op_query_memory(const op_call *call);              /* the field "memory", or its default */
/* The field "params" or "param" as one JSON object in `storage`, or NULL. */
sluice_status op_query_parameters(const op_call *call, pf_buffer *storage, const char **ret_json, sluice_error *err);
/* Appends the item of the field "param", with a NUL, that gives this tagged JSON the same value in any graph. */
sluice_status op_query_format_parameter(const char *name, const char *json, pf_buffer *item, sluice_error *err);
/* Prints the rows as a table, CSV, JSON Lines or Arrow. They must come from op_query_encoder of the same format. */
co_row_fn *op_query_encoder(uint64_t format);
sluice_status op_query_print(op_call *call, op_statement *statement, uint64_t format, sluice_error *err);

/* Transactions on call->graph, by the fields "branch" and "op-id", and "message", "if-head" and "dry-run". */
sluice_status op_transaction_begin(op_call *call, co_transaction **ret_transaction, sluice_error *err);
sluice_status op_transaction_commit(op_call *call, co_transaction *transaction, sluice_error *err);
sluice_status op_transaction_report_commit(op_call *call, sluice_error *err); /* as the shell prints call->receipt */
sluice_status op_transaction_defer_unique(co_transaction *transaction, sluice_error *err);
void op_transaction_abort(co_transaction *transaction);
void op_transaction_close(co_transaction *transaction);
/* A transaction with its own handle, over several calls of `query`. Zeroed, it has not begun. */
typedef struct op_held {
    op_def op; /* of the running call; first, so that it leads to the rest */
    st_graph *graph;
    co_transaction *transaction;
} op_held;
/* Call op_held_close after a failure too; it discards what is not committed. `operation` may be nil. */
sluice_status op_held_begin(op_held *held, const char *path, const char *branch, const pf_id *operation,
                            sluice_error *err);
sluice_status op_held_run(op_held *held, op_call *call, sluice_error *err); /* as op_run; OP_COMMIT_TEXT commits */
void op_held_close(op_held *held);
/* Finds or rebuilds the transaction of the field "transaction" for op_statement_start; `timeout_ms` must be set. If the
 * text is COMMIT or ROLLBACK, it does that instead, prints the result and sets statement->done. */
sluice_status op_transaction_resume(op_call *call, op_statement *statement, sluice_error *err);

#endif

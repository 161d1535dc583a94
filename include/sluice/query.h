/*
 * openCypher statements and transactions (docs/guides/cypher.md). Included by sluice/sluice.h, whose rules for errors,
 * ownership, threads and forks apply. Results and transactions belong to their graph's handle, as snapshots do.
 *
 *   sluice_query(graph, "MATCH (p:Person {id: $id}) RETURN p.name", "{\"id\": 7}", NULL, &result, &err);
 *   while (sluice_result_read(result, &lines, &length, &err) == SLUICE_OK && length > 0)
 *       fwrite(lines, 1, length, stdout);
 *   sluice_result_close(result);
 *
 * For a table, CSV or Arrow, or a graph at a URL, use sluice_call with the operation "query".
 */
#ifndef SLUICE_QUERY_H
#define SLUICE_QUERY_H

#include <sluice/sluice.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct sluice_result sluice_result;
typedef struct sluice_transaction sluice_transaction;

typedef struct sluice_query_options {
    size_t size; /* sizeof(sluice_query_options) */
    /* `branch` and `cancelled` apply to reads too. The callback may be called until the result is closed. */
    sluice_write_options write;
    /* At most one of these three; without any, the head of the branch. The first two cannot be written to. */
    const char *at;
    sluice_snapshot *snapshot;
    sluice_transaction *transaction; /* its commit takes the other members of `write` */
    uint64_t memory;                 /* bytes; RESOURCE_LIMIT if more cannot spill; 0: half of RAM */
    int64_t timeout_ms;              /* TIMEOUT after so long; 0: never */
} sluice_query_options;

/* Runs one statement. `parameters` is a JSON object or NULL; `options` may be NULL. A statement that writes outside a
 * transaction is one commit, which is durable when this returns; a conflict runs it again. A read is evaluated as its
 * result is read, and pins its snapshot until the result is closed. Compiled statements are cached by their text. */
sluice_status sluice_query(sluice_graph *graph, const char *text, const char *parameters,
                           const sluice_query_options *options, sluice_result **ret_result, sluice_error *err);
/* The same, but LOAD CSV may read the files below `directory`. With NULL it is refused, as by sluice_query. */
sluice_status sluice_query_importing(sluice_graph *graph, const char *text, const char *parameters,
                                     const char *directory, const sluice_query_options *options,
                                     sluice_result **ret_result, sluice_error *err);
/* The next complete lines of the result in the format "typed": an array of the column names, an array for each row,
 * then an object with the summary. *ret_length is 0 at the end. The text is not terminated, and is valid until the next
 * call. After an error the result can only be closed.
 * ALREADY_EXISTS, with `committed` true and the detail "rows_lost": the statement or its transaction is a retry, and the
 * rows of the first commit cannot be reproduced. The receipt is still valid; do not write again. */
sluice_status sluice_result_read(sluice_result *result, const char **ret_lines, size_t *ret_length, sluice_error *err);
/* The next rows as a stream of one batch, or of none after the last row; sluice_result_read still returns the names and
 * the summary. The caller releases the stream, which may outlive the result. Its columns have no names, and their types
 * hold for this batch only: bool, int64, float64 or string if all values but nulls are of that kind, and otherwise
 * binary, with each value as tagged JSON. It fails as sluice_result_read does. */
sluice_status sluice_result_read_columns(sluice_result *result, struct ArrowArrayStream *ret_stream, sluice_error *err);
/* The same for rows that were read as text, also from a host: complete lines with `columns` values each, or
 * INPUT_SYNTAX. Values that stay JSON are not validated. */
sluice_status sluice_lines_to_columns(const char *lines, size_t length, uint32_t columns,
                                      struct ArrowArrayStream *ret_stream, sluice_error *err);
/* Further types of columns. A caller gets only those that it asks for. */
typedef enum sluice_column_types {
    SLUICE_FLOAT_LISTS = 1 /* list<float64>, if all values but nulls are lists of one or more floats, such as vectors */
} sluice_column_types;
/* The two functions above, with a set of sluice_column_types. */
sluice_status sluice_result_read_columns_with(sluice_result *result, unsigned types,
                                              struct ArrowArrayStream *ret_stream, sluice_error *err);
sluice_status sluice_lines_to_columns_with(const char *lines, size_t length, uint32_t columns, unsigned types,
                                           struct ArrowArrayStream *ret_stream, sluice_error *err);
/* Writes floats as the items of a JSON array, such as a vector in a parameter: each in the shortest form that reads back
 * equal, with commas between them, and with a space after each comma if `spaced`. It stops before the first that is not
 * zero, and whose magnitude is not at least 1e-4 and below 1e16, since languages differ in how they write those.
 * Returns how many it has written. The text is terminated, and needs room for 26 * count + 1 bytes. */
size_t sluice_format_floats(const double *values, size_t count, bool spaced, char *ret_text);
/* What the statement committed; all zero for a read or within a transaction. */
void sluice_result_receipt(const sluice_result *result, sluice_receipt *ret_receipt);
void sluice_result_close(sluice_result *result); /* at any time; NULL allowed */

/* Starts a transaction at the head of a branch (NULL: main). Its statements see that state and their own writes. In
 * the single and queued modes it holds up the writes of other threads from its first write on; otherwise it blocks nobody.
 * `operation` is as in sluice_write_options. After a statement has failed, also to compile, it can only be closed. A
 * call with invalid options runs no statement. */
sluice_status sluice_transaction_begin(sluice_graph *graph, const char *branch, const char *operation,
                                       sluice_transaction **ret_transaction, sluice_error *err);
/* Lets its further statements leave duplicates of unique values and keys. One that remains fails the commit, which then
 * writes nothing. USAGE: the transaction has ended. */
sluice_status sluice_transaction_defer_unique(sluice_transaction *transaction, sluice_error *err);
/* Commits its writes as one commit; `branch` and `operation` of the options are ignored. WRITE_CONFLICT if a concurrent
 * commit has changed what one of its statements returned: then run the whole transaction again.
 * If a retry's rows are not those of the first commit, it fails with "rows_lost" (see sluice_result_read) provided that
 * a result with columns was read. Otherwise it succeeds, and reading such a result fails later. A retry with LOAD CSV
 * fails in either case, here or in sluice_query_importing. */
sluice_status sluice_transaction_commit(sluice_transaction *transaction, const sluice_write_options *options,
                                        sluice_receipt *ret_receipt, sluice_error *err);
/* Deprecated: a transaction's commit has no warnings, so this returns NULL. */
const char *sluice_transaction_warning(const sluice_transaction *transaction, size_t index);
/* Discards whatever is not committed. Its results stay valid. NULL allowed. */
void sluice_transaction_close(sluice_transaction *transaction);

/* Called in the thread of a write that has waited 2 s for an open transaction, and then every 30 s. `text` names its
 * process, branch and start, and is valid during the call. The function must not use the graph's handle. */
typedef void sluice_wait_fn(void *context, const char *text);
/* Sets that function for all writes through the handle; NULL: none, as at first. `context` must outlive its use. A call
 * that has an `event` callback (sluice/call.h) gets a "note" there instead. */
sluice_status sluice_report_waits(sluice_graph *graph, sluice_wait_fn *each, void *context, sluice_error *err);

#ifdef __cplusplus
}
#endif
#endif

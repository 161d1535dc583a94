/*
 * The shell's transaction, from :begin to its end.
 *
 * If a running host serves the graph at :begin, each statement is a job of that host, by the protocol in
 * docs/clients/http.md. The shell then lists the statements so far, since the host may forget the transaction at any time.
 * Otherwise this process holds the transaction, as any direct writer does.
 */
#ifndef CLI_SHELL_TRANSACTION_H
#define CLI_SHELL_TRANSACTION_H

#include "cli/command.h"
#include "ops/cypher/statement.h"

typedef struct cli_transaction_options {
    const char *graph, *branch; /* borrowed until the transaction is closed; a NULL branch is main */
    pf_id operation;            /* nil: a new one */
    bool defers_unique;
} cli_transaction_options;

typedef struct cli_transaction cli_transaction;

sluice_status cli_transaction_begin(const cli_transaction_options *options, cli_transaction **ret_transaction,
                                    sluice_error *err);
/* Runs run->call, a call of `query`, in run->transaction. OP_COMMIT_TEXT commits. */
sluice_status cli_transaction_run(cli_run *run, sluice_error *err);
/* Discards what is not committed. Later statements and the commit fail. */
void cli_transaction_abort(cli_transaction *transaction);
void cli_transaction_close(cli_transaction *transaction); /* aborts it too; NULL allowed */

#endif

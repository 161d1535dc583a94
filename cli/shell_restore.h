/*
 * `shell --restore`: runs a dump into an empty graph, reports progress, and continues after an interruption.
 *
 * A *step* is a statement or a command. Each commit's message has a mark: the number of steps so far, and a checksum of their texts and parameters.
 * The mark is part of the commit, so after any crash the log tells exactly which steps are done. A later run skips the statements up
 * to there, and writes nothing until the checksum has matched. So the dump may be corrected after the mark, but not before it.
 *
 * The earlier run may still be alive, or a host may still be running its last statement. So each step has an operation id, under
 * which it commits at most once. The id depends only on texts, since two runs may give a parameter different values.
 * Like the mark, it names the restore's *origin*, the head at which the first run began, so that a
 * graph that has been emptied does not take a new restore for a retry.
 *
 * A commit after the origin is *foreign* unless it is the restore's own, or of a kind that changes no row and no definition. Later
 * statements may silently match other rows because of it. So a run neither continues nor succeeds unless the log shows that there is none.
 */
#ifndef CLI_SHELL_RESTORE_H
#define CLI_SHELL_RESTORE_H

#include "cli/shell.h"
#include "platform/files/user_file.h"

typedef struct cli_restore_mark {
    uint64_t steps, checksum;
    char origin[40]; /* a commit id */
} cli_restore_mark;

#define CLI_OPERATION_TEXT 80

typedef struct cli_restore_step_ids { /* for a commit of a step */
    uint64_t steps;
    char message[128];
    char operation[CLI_OPERATION_TEXT];
} cli_restore_step_ids;

typedef struct cli_restore {
    cli_script script;
    uint64_t size;               /* of the input; 0: unknown */
    uint64_t bytes;              /* that the shell has taken */
    size_t lines;                /* the same */
    uint64_t reported;           /* bytes at the last report */
    cli_restore_mark now;        /* includes the current step */
    cli_restore_mark done;       /* of the graph */
    cli_restore_step_ids ids;    /* of the current step */
    struct cli_batches *batches; /* shell_batches.h */
    uint64_t text_checksum;      /* of the steps so far, without their parameters */
} cli_restore;

/* Fails unless the graph has a restore to continue, or no nodes. cli_restore_close follows, also on failure. */
sluice_status cli_restore_open(const cli_shell_state *shell, const char *path, cli_restore *restore, sluice_error *err);
/* Appends one line with its newline; nothing at the end of the input. */
sluice_status cli_restore_read(const cli_shell_state *shell, pf_buffer *text, sluice_error *err);
/* Before each step. Fails at the mark if the steps were others than those that made the graph. */
sluice_status cli_restore_step(const cli_shell_state *shell, const char *text, sluice_error *err);
/* Has an earlier run committed the current step? False without --restore. */
bool cli_restore_skips(const cli_shell_state *shell);
/* Has one of the newest commits the mark of so many steps? */
sluice_status cli_restore_find_commit(const cli_shell_state *shell, uint64_t steps, bool *ret_found, sluice_error *err);
/* After the last step. Fails if there is a foreign commit, or if the graph has more steps than the dump. */
sluice_status cli_restore_finish(const cli_shell_state *shell, sluice_error *err);
void cli_restore_close(cli_restore *restore);

#endif

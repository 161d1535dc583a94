/*
 * Joins the batches of a restore (query/syntax/batch.h) into large commits, which cost far less for each row.
 *
 * A **unit** is what the dump would commit at once: a batch, or a transaction of batches. Their steps are **held** rather than run,
 * until enough rows are waiting or another kind of step arrives. The complete units then run as one transaction, in which
 * neighbouring batches with the same action are one statement. Its commit has the mark of the last step.
 *
 * If that transaction fails, it reports nothing, and the steps run one by one as the dump has them. So an error names its own line
 * and leaves the earlier steps committed, and a limit that each unit respects cannot stop the restore.
 *
 * Two runs may join different numbers of units. So that no unit commits twice, every commit has the operation id of the first unit
 * since the previous commit: a unit that changes nothing passes its id on. Any other step that runs ends this chain. Whether a step
 * is held depends only on the dump, so all runs agree on the ids, and the slower of two that differ fails with IDEMPOTENCY_CONFLICT.
 */
#ifndef CLI_SHELL_BATCHES_H
#define CLI_SHELL_BATCHES_H

#include "cli/shell_restore.h"

typedef struct cli_batches cli_batches;

sluice_status cli_batches_open(cli_batches **ret_batches, sluice_error *err);
void cli_batches_close(cli_batches *batches); /* NULL allowed */

/* After cli_restore_step. Sets *ret_is_taken unless the caller must run the step. It may run earlier ones; if one of them fails, the
 * shell has its exit status and line. */
sluice_status cli_batches_offer(cli_shell_state *shell, char *text, bool *ret_is_taken, sluice_error *err);
/* Runs all held steps, and reports a failure likewise. */
sluice_status cli_batches_flush(cli_shell_state *shell, sluice_error *err);

#endif

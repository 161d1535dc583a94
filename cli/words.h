/*
 * A command line as words, run from the first check to its exit status: by main, and by a supervisor's runner.
 */
#ifndef CLI_WORDS_H
#define CLI_WORDS_H

#include "cli/command.h"

/* Runs `command` (a name, or an option that stands for one) with the words behind it, prints what it has to say on the
 * standard descriptors, and returns its exit status. `task`: of a runner that was submitted `words`; NULL for a
 * command line, which may be handed to a host. */
int cli_run_words(const char *command, char *const *words, uint32_t count, struct co_host_task *task);
/* The same for a run that has only `hosted`, `transaction`, `failure` or `out` set. It closes `out`. */
int cli_run_words_with(cli_run run, const char *command, char *const *words, uint32_t count);

#endif

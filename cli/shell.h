/*
 * The inside of `sluice shell`: what its loop (cmd_shell.c) and its completion (shell_complete.c) share.
 */
#ifndef CLI_SHELL_H
#define CLI_SHELL_H

#include "cli/command.h"
#include "platform/array.h"
#include "platform/process/line_editor.h"

/* Settings are flags of `query` and `sql`. Each is an option of the shell, and a command in it. */
enum { SHELL_BRANCH, SHELL_AT, SHELL_FORMAT, SHELL_MEMORY, SHELL_TIMEOUT, SHELL_SETTINGS };
#define SHELL_COMMANDS ":at :branch :exit :format :help :memory :param :quit :schema :timeout :timing"

typedef struct cli_shell_state {
    cli_run *run;
    pf_editor *editor;
    char *settings[SHELL_SETTINGS]; /* NULL: the default */
    PF_ARRAY(char *) parameters;    /* as --param takes them */
    bool terminal, timing, ended;
} cli_shell_state;

/* Passes the schema of the shell's branch, in the user's form, to `each`. */
sluice_status cli_shell_schema(const cli_shell_state *shell, op_document_fn *each, void *context, sluice_error *err);
/* As a pf_complete_fn, for a cursor outside strings. Its context is the shell. */
void cli_shell_complete(void *context, const char *line, size_t *ret_length, pf_buffer *words);

#endif

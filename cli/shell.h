/*
 * The inside of `sluice shell`: what its loop (cmd_shell.c) and its completion (shell_complete.c) share.
 */
#ifndef CLI_SHELL_H
#define CLI_SHELL_H

#include "cli/command.h"
#include "cli/shell_script.h"
#include "cli/shell_transaction.h"
#include "ops/cypher/dump.h"
#include "platform/array.h"
#include "platform/process/line_editor.h"

/* Settings are flags of `query` and options of the shell. All but the last are also flags of `sql`, and commands. */
enum { SHELL_BRANCH, SHELL_AT, SHELL_FORMAT, SHELL_MEMORY, SHELL_TIMEOUT, SHELL_IMPORT_DIR, SHELL_SETTINGS };
#define SHELL_COMMANDS                                                                                                 \
    ":access-mode :at :auto :begin :branch :commit :exit :format :help :history :memory :param :quit :rollback :rows " \
    ":schema :source :sysinfo :timeout :timing :use"

typedef struct cli_shell_state {
    cli_run *run;
    pf_editor *editor;              /* of a terminal */
    cli_script script;              /* any other standard input */
    char *settings[SHELL_SETTINGS]; /* NULL: the default */
    PF_ARRAY(char *) parameters;    /* as --param takes them */
    bool has_unparsed_parameter;    /* some were given as NAME=VALUE, which need not be JSON */
    const char *own_parameters;     /* of the running step, as --params takes them; NULL: it has the above */
    sluice_error *failure;          /* receives the error of the running step instead of the user; may be NULL */
    cli_transaction *transaction;   /* between :begin and its end; else NULL */
    struct cli_restore *restore;    /* NULL without --restore */
    op_dump dump;                   /* of the input, and the files of :source */
    qy_splitter splitter;           /* within the first pending statement */
    size_t lines;                   /* before that statement */
    uint64_t rows;                  /* the most that a table shows; 0: all */
    pf_buffer history;              /* the latest entries of this session, each with a newline */
    unsigned sources;               /* files of :source that are running */
    bool terminal, timing, ended;
    bool reads_only, on_system; /* after :access-mode read; after :use system */
} cli_shell_state;

/* Runs a statement or command, whose text it may change. A statement reports its own failure, and sets the exit status. */
sluice_status cli_shell_run_step(cli_shell_state *shell, char *text, sluice_error *err);
uint64_t cli_shell_memory(const cli_shell_state *shell); /* of --memory; 0: not given */
/* Runs the call on the shell's graph, branch and place, and appends its output. */
sluice_status cli_shell_capture(const cli_shell_state *shell, const op_call *call, pf_buffer *text, sluice_error *err);
/* :param (shell_parameters.c). An argument that is an expression may continue over several lines. */
sluice_status cli_shell_param(cli_shell_state *shell, const char *argument, sluice_error *err);
bool cli_shell_param_is_expression(const char *argument);
/* The same if it gives one parameter a literal, which reads no graph. Otherwise it only clears *ret_is_set. */
sluice_status cli_shell_param_literal(cli_shell_state *shell, const char *argument, bool *ret_is_set,
                                      sluice_error *err);
/* What cypher-shell has beyond that (shell_session.c). The first sets *ret_known if `name` is one of its commands. */
sluice_status cli_shell_session_command(cli_shell_state *shell, const char *name, const char *argument, bool *ret_known,
                                        sluice_error *err);
/* Fails if the access mode or the database forbids the openCypher statement. */
sluice_status cli_shell_check_statement(const cli_shell_state *shell, const char *text, sluice_error *err);
sluice_status cli_shell_remember(cli_shell_state *shell, const char *entry, sluice_error *err);
/* Appends the file of :source, and a zero byte. */
sluice_status cli_shell_read_source(const cli_shell_state *shell, const char *name, pf_buffer *text, sluice_error *err);
/* Passes the schema of the shell's branch, in the user's form, to `each`. */
sluice_status cli_shell_schema(const cli_shell_state *shell, op_document_fn *each, void *context, sluice_error *err);
/* As a pf_complete_fn, for a cursor outside strings. Its context is the shell. */
void cli_shell_complete(void *context, const char *line, size_t *ret_length, pf_buffer *words);

#endif

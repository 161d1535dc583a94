/*
 * The commands of the program. Most are only a declaration: which operation they run, and how its result documents
 * read as text. Their flags and operands are the operation's fields.
 */
#ifndef CLI_COMMAND_H
#define CLI_COMMAND_H

#include "cli/options.h"
#include "cli/progress.h"
#include "ops/output/table.h"

typedef struct cli_run cli_run;

enum { CLI_RIGHT = 1, CLI_CUT = 2 };
typedef struct cli_column { /* an array of them ends with a NULL head */
    const char *head;
    const char *text; /* a template (cli/render.h) */
    uint8_t style;
    uint8_t drop; /* the turn in which a narrow terminal drops it; 0: never */
} cli_column;

/* One operation of a command. Without text, columns and render, its output is printed as it is. */
typedef struct cli_form {
    const op_def *op;          /* chosen by its verb, if it has one */
    const char *flag;          /* chosen by this option of the command's own */
    const char *instead;       /* a flag that replaces the operands after GRAPH; may be NULL */
    const char *operands;      /* after the verb, for usage errors; each of them is required */
    bool lenient;              /* options of the command's other forms are ignored rather than refused */
    const char *text;          /* a template for each document */
    const cli_column *columns; /* or a table with a row for each */
    /* or this, for each document, and with NULL if there was none */
    sluice_status (*render)(cli_run *run, const st_node *document, sluice_error *err);
} cli_form;

#define CLI_FORMS_MAX 4

typedef struct cli_command {
    const char *name;
    const char *operands; /* as shown in the help: "GRAPH TYPE KEY..." */
    const char *summary;
    uint32_t least, most;    /* operands */
    const op_field *options; /* its own, besides the fields of its operations */
    uint32_t option_count;
    cli_form forms[CLI_FORMS_MAX];
    sluice_status (*run)(cli_run *run, sluice_error *err); /* without forms the command; else it adjusts run->call */
    bool absent;                                           /* on this system: it is refused whatever its arguments */
    const char *const *everyday; /* the names of the options that its help lists first, ending with NULL; or NULL */
} cli_command;

struct cli_run {
    const cli_command *command;
    const cli_form *form;
    op_field options[OP_FIELDS_MAX];
    uint32_t option_count;
    cli_arguments arguments;
    op_call call;
    pf_output *out;
    op_table table; /* being printed */
    cli_progress progress;
    bool rendered;                       /* a document has arrived */
    bool served;                         /* a host has run the operation successfully */
    int exit_status;                     /* of a command that succeeded, but ran another that failed and said so */
    const char *graph;                   /* as the user named it; NULL: none */
    pf_buffer text;                      /* an input that was read for a host */
    struct cli_transaction *transaction; /* the shell's open transaction; NULL: none */
    sluice_error *failure;       /* in a transaction: receives the error, which is then not printed; may be NULL */
    struct co_host_task *hosted; /* this is a host's runner, with this task; NULL: a command line */
};

extern const cli_command cli_init, cli_import, cli_load, cli_mutate, cli_scan, cli_get, cli_count, cli_neighbors,
    cli_export, cli_log, cli_show, cli_diff, cli_checkpoint, cli_revert, cli_undo, cli_imports, cli_status, cli_verify,
    cli_recover, cli_gc, cli_branch, cli_merge, cli_schema, cli_serve, cli_jobs, cli_cancel, cli_top, cli_reload,
    cli_optimize, cli_index, cli_version, cli_help;
extern const cli_command cli_history;
extern const cli_command cli_backup, cli_salvage, cli_completion, cli_describe, cli_changes, cli_sql, cli_path,
    cli_token, cli_tenant, cli_host, cli_upgrade, cli_query, cli_shell, cli_ui, cli_mcp, cli_search;
extern const cli_command cli_clone, cli_fetch, cli_pull, cli_push, cli_remote;
/* All of them, in the order of the help; ends with NULL. */
extern const cli_command *const cli_commands[];
const cli_command *cli_find_command(const char *name);                  /* NULL when absent */
sluice_status cli_unknown_command(const char *word, sluice_error *err); /* USAGE, with the nearest one as hint */

static inline const op_value *cli_option_value(const cli_run *run, uint32_t which)
{
    return &run->arguments.values[which];
}
static inline const char *cli_text_or(const cli_run *run, uint32_t which, const char *otherwise)
{
    const op_value *value = cli_option_value(run, which);
    return value->given ? value->text : otherwise;
}

/* Its own options, then the fields of its operations that are flags. Returns their number. */
uint32_t cli_options(const cli_command *command, op_field ret_options[OP_FIELDS_MAX]);
/* Chooses run->form and fills run->call from the parsed arguments. */
sluice_status cli_bind(cli_run *run, sluice_error *err);
/* The value of any option of the command. */
const op_value *cli_option_named(const cli_run *run, const char *name);

#endif

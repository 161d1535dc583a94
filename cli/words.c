/*
 * A command line from its words to its exit status (see cli/words.h): finds the command, parses its words, runs it here
 * or by way of a supervisor, tells its error, and ends with the exit status that the code of the error has
 * (include/sluice/error.h).
 */
#include "cli/words.h"
#include "cli/error.h"
#include "cli/help.h"
#include "cli/hosted.h"
#include "cli/render.h"
#include "cli/shell_transaction.h"
#include "ops/cypher/statement.h"
#include "platform/failpoint.h"
#include "platform/files/temporary.h"
#include "platform/process/terminal.h"
#include "store/schema/nearest.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const cli_command *const cli_commands[] = {
    /* Everyday work */
    &cli_import, &cli_query, &cli_sql, &cli_shell, &cli_ui, &cli_load, &cli_export, &cli_branch, &cli_diff, &cli_merge,
    &cli_log, &cli_undo, &cli_revert, &cli_status, &cli_serve,
    /* Other writes and reads */
    &cli_init, &cli_schema, &cli_imports, &cli_mutate, &cli_get, &cli_scan, &cli_count, &cli_describe, &cli_search,
    &cli_neighbors, &cli_path, &cli_mcp,
    /* History */
    &cli_show, &cli_history, &cli_changes, &cli_checkpoint,
    /* Maintenance and repair */
    &cli_optimize, &cli_index, &cli_gc, &cli_backup, &cli_verify, &cli_recover, &cli_salvage, &cli_upgrade,
    /* Clones */
    &cli_clone, &cli_fetch, &cli_pull, &cli_push, &cli_remote,
    /* Hosts */
    &cli_tenant, &cli_token, &cli_host, &cli_top, &cli_jobs, &cli_cancel, &cli_reload,
    /* The program itself */
    &cli_version, &cli_completion, &cli_help, NULL};

const cli_command *cli_find_command(const char *name)
{
    for (uint32_t i = 0; cli_commands[i]; i++) {
        if (strcmp(cli_commands[i]->name, name) == 0)
            return cli_commands[i];
    }
    return NULL;
}

/* What other stores call it. */
static const struct {
    const char *words, *hint;
} elsewhere[] = {
    {" select match find cypher ", "`query` runs openCypher, `sql` runs a query in SQL, `scan` reads the rows "
                                   "of a type, `get` finds nodes by key, `neighbors` follows edges"},
    {" insert add create update upsert set put delete remove ",
     "`mutate` changes individual rows, `load` reads files, `init` creates a graph"},
    {" copy bulk ", "`load` reads files into a graph; `backup` copies one"},
    {" rm drop destroy ", "a graph is a directory: remove it when it is not in use; `branch delete` deletes a branch"},
    {" ls list tables types info ",
     "`describe` lists the types of a graph, `count` their rows, `status` branches and sizes"},
    {" dump unload ", "`export` writes one file per type; `backup` copies a graph"},
    {" restore ", "a backup is a graph: copy its directory back; `host restore` restores the graphs of a host"},
    {" compact vacuum repack ", "`optimize` compacts small fragments; `gc` removes unused files"},
    {" history commits reflog ", "`log` lists the commits of a branch; --graph draws their parents"},
    {" checkout switch ", "commands take --branch; reads also take --at for an earlier commit"},
    {" tag ", "`checkpoint create` names a commit"},
    {" fsck check repair ",
     "`verify` checks for damage; `recover` resolves interrupted writes; `salvage` rebuilds a damaged table"},
    {" watch tail follow cdc ", "`changes --follow` streams row changes"},
    {" sync fork ",
     "`clone`, `pull` and `push` exchange changes; `backup` copies a graph; `branch create` creates a branch"},
};

static const char *said_elsewhere(const char *word)
{
    char whole[32];
    if (snprintf(whole, sizeof whole, " %s ", word) >= (int)sizeof whole || strchr(word, ' '))
        return NULL;
    for (size_t i = 0; i < sizeof elsewhere / sizeof *elsewhere; i++)
        if (strstr(elsewhere[i].words, whole))
            return elsewhere[i].hint;
    return NULL;
}

sluice_status cli_unknown_command(const char *word, sluice_error *err)
{
    const char *hint = said_elsewhere(word);
    st_nearest nearest;
    st_nearest_begin(&nearest, word);
    for (uint32_t i = 0; cli_commands[i]; i++)
        st_nearest_offer(&nearest, cli_commands[i]->name);
    pf_fail_private(err, SLUICE_USAGE, "unknown command", "unknown command \"%s\"", word);
    if (hint)
        pf_hint(err, "%s; `sluice help` lists the commands", hint);
    else if (nearest.best)
        pf_hint(err, "did you mean %s? `sluice help %s` shows its usage; `sluice help` lists the commands",
                nearest.best, nearest.best);
    else
        pf_hint(err, "`sluice help` lists the commands");
    return SLUICE_USAGE;
}

/* Options that other commands have, and people look for at this one. */
static void hint_at_other_command(const cli_command *command, char *const *words, uint32_t count, sluice_error *err)
{
    for (uint32_t i = 0; command == &cli_count && i < count; i++)
        if (strncmp(words[i], "--where", strlen("--where")) == 0)
            pf_hint(err,
                    "count takes no filter; scan does: sluice scan GRAPH TYPE --where FILTER --format jsonl | wc -l");
}

static sluice_status check_operands(const cli_run *run, sluice_error *err)
{
    const cli_command *command = run->command;
    uint32_t count = run->arguments.operand_count;
    if (count >= command->least && count <= command->most)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "%s: %s", command->name,
            count < command->least ? "missing arguments" : "too many arguments");
    pf_hint(err, "usage: sluice %s %s", command->name, command->operands);
    return SLUICE_USAGE;
}

static sluice_status run_operation(cli_run *run, sluice_error *err)
{
    PF_TRY(cli_bind(run, err));
    if (!run->hosted)
        pf_temporary_choose(run->call.path);
    cli_render_begin(run);
    run->call.owns_process = true;
    run->call.progress = (!(run->call.op->traits & OP_SHORT) || (run->call.op == &op_mutate_def && !run->hosted)) &&
                         (run->arguments.json || (run->hosted ? run->hosted->terminal : pf_is_terminal(2)));
    sluice_status status = run->hosted        ? host_task_run(run->hosted, &run->call, err)
                           : run->transaction ? cli_transaction_run(run, err)
                                              : cli_dispatch(run, err);
    cli_progress_clear(&run->progress);
    return status == SLUICE_OK ? cli_render_end(run, err) : status;
}

static sluice_status run_command(cli_run *run, char *const *words, uint32_t count, const char **operands,
                                 sluice_error *err)
{
    const cli_command *command = run->command;
    if (command->absent)
        return command->run(run, err);
    run->option_count = cli_options(command, run->options);
    sluice_status status = cli_parse(run->options, run->option_count, words, count, operands, &run->arguments, err);
    if (status != SLUICE_OK) {
        hint_at_other_command(command, words, count, err);
        return status;
    }
    if (run->arguments.help)
        return cli_print_help(run, command, err);
    PF_TRY(check_operands(run, err));
    PF_TRY(pf_failpoints_init(err));
    if (command->forms[0].op)
        return run_operation(run, err);
    if (run->arguments.operand_count > 0 && strncmp(command->operands, "GRAPH", strlen("GRAPH")) == 0)
        pf_temporary_choose(run->arguments.operands[0]);
    return command->run(run, err);
}

/* The first word names the command; `sluice --help` and `sluice --version` are commands too. */
static sluice_status choose_command(const char *word, char *const *words, uint32_t count, cli_run *run,
                                    sluice_error *err)
{
    for (uint32_t i = 0; i < count; i++)
        run->arguments.json |= strcmp(words[i], "--json") == 0;
    if (!word) {
        pf_fail(err, SLUICE_USAGE, "no command given");
        pf_hint(err, "`sluice help` lists the commands");
        return SLUICE_USAGE;
    }
    run->arguments.json |= strcmp(word, "--json") == 0;
    if (strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0)
        word = "help";
    else if (strcmp(word, "--version") == 0)
        word = "version";
    run->command = cli_find_command(word);
    return run->command ? SLUICE_OK : cli_unknown_command(word, err);
}

static void add_outcome(cli_run *run, sluice_error *err)
{
    op_mark_committed(&run->call, err);
    if (run->hosted)
        run->hosted->failure = *err;
    if (run->served && run->call.op->traits & OP_WRITES && !run->call.receipt.committed) {
        err->committed = err->acknowledged = SLUICE_UNKNOWN;
        pf_hint(err, "the supervisor has finished the job; `sluice jobs` shows its outcome");
    }
}

static int finish(cli_run *run, sluice_status status, sluice_error *err)
{
    /* Only the outcome of an earlier attempt was wanted, or a later attempt reports the result. */
    if (run->hosted && (run->hosted->looks || run->hosted->lacks_room)) {
        pf_output_discard(run->out);
        return 1;
    }
    if (status == SLUICE_OK && !run->call.reader_gone)
        status = pf_output_flush(run->out, err);
    if (status != SLUICE_OK && run->failure) {
        add_outcome(run, err);
        *run->failure = *err;
    } else if (status != SLUICE_OK) {
        add_outcome(run, err);
        /* As in `sluice scan ... | head`: the exit status alone reports that the output is incomplete. */
        bool unread =
            status == SLUICE_IO && pf_output_is_unread(run->out) && run->call.op && !(run->call.op->traits & OP_WRITES);
        if (unread)
            pf_hint(err, "the program that reads the output has closed it");
        if (!unread || run->arguments.json)
            cli_print_error(run, err);
        if (run->arguments.json && !run->call.explained)
            cli_print_error_document(run, err);
    }
    const bool delivers = status == SLUICE_OK && !run->call.reader_gone;
    const sluice_status closed = pf_output_close(run->out, false, delivers ? err : NULL);
    run->out = NULL;
    if (delivers && closed != SLUICE_OK) { /* a network filesystem may report a failed write only now */
        status = closed;
        add_outcome(run, err);
        cli_print_error(run, err);
    }
    return status == SLUICE_OK && run->exit_status != 0 ? run->exit_status : host_exit_status(status);
}

int cli_run_words(const char *command, char *const *words, uint32_t count, co_host_task *task)
{
    return cli_run_words_with((cli_run){.hosted = task}, command, words, count);
}

int cli_run_words_with(cli_run run, const char *command, char *const *words, uint32_t count)
{
    sluice_error err = {0};
    const char **operands = NULL;
    sluice_status status = run.out ? SLUICE_OK : pf_output_open("-", PF_OUTPUT_REPLACE, &run.out, &err);
    if (status != SLUICE_OK) {
        cli_print_error(&run, &err);
        return sluice_status_exit(status);
    }
    status = choose_command(command, words, count, &run, &err);
    if (status == SLUICE_OK) {
        operands = calloc((size_t)count + 2, sizeof *operands);
        status = operands ? run_command(&run, words, count, operands, &err) : pf_fail_memory(&err);
    }
    int exit_status = finish(&run, status, &err);
    for (uint32_t i = 0; i < run.option_count; i++)
        free(run.arguments.values[i].items);
    op_request_free(&run.call);
    op_table_free(&run.table);
    pf_buffer_free(&run.text);
    free(operands);
    return exit_status;
}

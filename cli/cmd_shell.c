/*
 * shell: reads statements in openCypher or SQL, and runs each as the command `query` or `sql` would.
 *
 * It keeps nothing of the graph between statements, so it blocks nobody while it waits. Interrupts are held while a
 * statement runs: the statement sees them and ends, and the shell discards them afterwards.
 */
#include "cli/error.h"
#include "cli/output.h"
#include "cli/shell.h"
#include "cli/words.h"
#include "ops/query/sql.h"
#include "ops/query/sql_text.h"
#include "ops/query/statement.h"
#include "platform/process/terminal.h"
#include "platform/process/watch.h"
#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#define SPACES " \t\r\n"

static const op_field options[SHELL_SETTINGS] = {
    [SHELL_BRANCH] = {"branch", 0, OP_TEXT, "B", "the branch to read and write (default: main)", 0},
    [SHELL_AT] = {"at", 0, OP_TEXT, "PLACE", "read at a commit id, generation number, time or checkpoint", 0},
    [SHELL_FORMAT] = {"format", 0, OP_CHOICE, "table|csv|jsonl", "output format (default: table)", 0},
    [SHELL_MEMORY] = {"memory", 0, OP_SIZE, "SIZE", "memory limit of a statement (default: half of RAM)", 0},
    [SHELL_TIMEOUT] = {"timeout", 0, OP_NUMBER, "SECONDS", "fail a statement that takes longer", 0},
};

static const char help[] =
    "A statement ends with a semicolon. It is openCypher, unless it starts with SELECT, FROM, DESCRIBE, SUMMARIZE,\n"
    "or with the word SQL. Tab completes names, Ctrl-C cancels a statement, and Ctrl-D exits.\n"
    "\n"
    ":schema            print the schema\n"
    ":param NAME=VALUE  bind $NAME; without an argument, list the parameters\n"
    ":branch B, :at PLACE, :format table|csv|jsonl, :memory SIZE, :timeout SECONDS\n"
    "                   as the flags of the command query; without an argument, return to the default\n"
    ":timing on|off     print the time of each statement\n"
    ":help, :quit\n";

/* ---- statements ---- */

static bool begins_with(const char *text, const char *word)
{
    return strncasecmp(text, word, strlen(word)) == 0 && !isalnum((unsigned char)text[strlen(word)]);
}

/* Past spaces, and lines that are comments in either language. */
static const char *skip_blanks(const char *text)
{
    text += strspn(text, SPACES);
    while (strncmp(text, "//", 2) == 0 || strncmp(text, "--", 2) == 0) {
        text += strcspn(text, "\n");
        text += strspn(text, SPACES);
    }
    return text;
}

static bool is_sql(const char *text)
{
    return begins_with(text, "SELECT") || begins_with(text, "FROM") || begins_with(text, "DESCRIBE") ||
           begins_with(text, "SUMMARIZE") || begins_with(text, "SQL");
}

/* Of the first statement or command; 0 if it is incomplete. */
static size_t statement_length(const char *text)
{
    return *text == ':' ? strlen(text) : is_sql(text) ? sql_statement_length(text) : op_query_length(text);
}

/* SQL refuses a parameter that its statement lacks. */
static bool mentions(const char *text, const char *parameter)
{
    size_t length = strcspn(parameter, ":=");
    for (const char *at = strchr(text, '$'); at; at = strchr(at + 1, '$'))
        if (strncmp(at + 1, parameter, length) == 0 && !isalnum((unsigned char)at[1 + length]) && at[1 + length] != '_')
            return true;
    return false;
}

/* Runs `command` on the graph, with the first `settings` of the settings. It reports its own failure. */
static sluice_status run_command(cli_shell_state *shell, const char *command, const char *verb, unsigned settings,
                                 const char *text, sluice_error *err)
{
    pf_arena arena = {0};
    char **words;
    uint32_t count = 0;
    PF_TRY(PF_ARENA_NEW(&arena, words, shell->parameters.count + SHELL_SETTINGS + 5, err));
#define ADD(...) (words[count++] = pf_arena_format(&arena, __VA_ARGS__))
    if (verb)
        ADD("%s", verb);
    if (shell->run->arguments.json)
        ADD("--json");
    for (unsigned i = 0; i < settings; i++)
        if (shell->settings[i])
            ADD("--%s=%s", options[i].name, shell->settings[i]);
    for (size_t i = 0; text && i < shell->parameters.count; i++)
        if (strcmp(command, "sql") != 0 || mentions(text, shell->parameters.items[i]))
            ADD("--param=%s", shell->parameters.items[i]);
    ADD("--");
    ADD("%s", shell->run->graph);
    if (text)
        ADD("%s", text);
#undef ADD
    sluice_status status = arena.failed ? pf_fail_memory(err) : SLUICE_OK;
    if (status == SLUICE_OK) {
        pf_hold_interrupts();
        shell->run->exit_status = cli_run_words(command, words, count, NULL);
        if (shell->terminal)
            pf_drop_interrupts();
        pf_release_interrupts();
    }
    pf_arena_free(&arena);
    return status;
}

static sluice_status run_statement(cli_shell_state *shell, const char *text, sluice_error *err)
{
    int64_t began = pf_monotonic_ns();
    char took[64];
    if (strcmp(text, ";") == 0)
        return SLUICE_OK;
    pf_editor_remember(shell->editor, text);
    const char *statement = begins_with(text, "SQL") ? text + strlen("SQL") : text;
    if (strcmp(statement, "-") == 0) /* the command would read standard input */
        statement = "- ";
    PF_TRY(run_command(shell, is_sql(text) ? "sql" : "query", NULL, SHELL_SETTINGS, statement, err));
    (void)snprintf(took, sizeof took, "time: %.1f ms", (double)(pf_monotonic_ns() - began) / 1e6);
    if (shell->timing && shell->run->exit_status == 0)
        cli_say(took);
    return SLUICE_OK;
}

/* ---- commands of the shell ---- */

static sluice_status replace(char **text, const char *value, sluice_error *err)
{
    char *copy = value ? strdup(value) : NULL;
    if (value && !copy)
        return pf_fail_memory(err);
    free(*text);
    *text = copy;
    return SLUICE_OK;
}

/* A branch or place that does not exist is refused now, rather than by each statement. */
static sluice_status change_setting(cli_shell_state *shell, unsigned which, char *value, sluice_error *err)
{
    cli_shell_state changed = *shell;
    changed.settings[which] = *value ? value : NULL;
    if (*value)
        PF_TRY(op_parse_value(&options[which], value, &(op_value){0}, err));
    if (which <= SHELL_AT)
        PF_TRY(cli_shell_schema(&changed, NULL, NULL, err));
    return replace(&shell->settings[which], changed.settings[which], err);
}

static sluice_status bind_parameter(cli_shell_state *shell, const char *parameter, sluice_error *err)
{
    size_t length = strcspn(parameter, ":="), at = 0;
    for (size_t i = 0; !*parameter && i < shell->parameters.count; i++)
        PF_TRY(cli_print(shell->run, err, "%s\n", shell->parameters.items[i]));
    if (!*parameter)
        return SLUICE_OK;
    if (length == 0 || !strchr(parameter, '=') || strcspn(parameter, SPACES "$") < length)
        return pf_fail(err, SLUICE_USAGE, ":param needs NAME=VALUE, without $ or spaces around the name");
    while (at < shell->parameters.count && (strcspn(shell->parameters.items[at], ":=") != length ||
                                            strncmp(shell->parameters.items[at], parameter, length) != 0))
        at++;
    if (at == shell->parameters.count)
        PF_TRY(PF_ARRAY_PUSH(&shell->parameters, err, NULL));
    sluice_status status = replace(&shell->parameters.items[at], parameter, err);
    shell->parameters.count -= shell->parameters.items[at] == NULL;
    return status;
}

static sluice_status run_own(cli_shell_state *shell, char *line, sluice_error *err)
{
    for (size_t end = strlen(line); strchr(SPACES ";", line[end - 1]);) /* it starts with a colon */
        line[--end] = '\0';
    pf_editor_remember(shell->editor, line);
    char *name = line + 1, *argument = name + strcspn(name, SPACES);
    if (*argument)
        *argument++ = '\0';
    argument += strspn(argument, SPACES);
    for (unsigned i = 0; i < SHELL_SETTINGS; i++)
        if (strcmp(name, options[i].name) == 0)
            return change_setting(shell, i, argument, err);
    if (strcmp(name, "param") == 0)
        return bind_parameter(shell, argument, err);
    if (strcmp(name, "schema") == 0 && !*argument)
        return run_command(shell, "schema", "show", SHELL_AT + 1, NULL, err);
    if (strcmp(name, "help") == 0)
        return cli_write(shell->run, help, strlen(help), err);
    if (strcmp(name, "timing") == 0 && (strcmp(argument, "on") == 0 || strcmp(argument, "off") == 0)) {
        shell->timing = strcmp(argument, "on") == 0;
        return SLUICE_OK;
    }
    shell->ended = strcmp(name, "quit") == 0 || strcmp(name, "exit") == 0;
    if (shell->ended)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "unknown command of the shell", "\":%s%s%s\" is not a command of the shell",
                    name, *argument ? " " : "", argument);
    pf_hint(err, ":help lists them");
    return SLUICE_USAGE;
}

/* ---- the loop ---- */

/* Runs the complete statements and commands of `pending`, which ends with a zero byte, and keeps the rest. A failure
 * discards the rest too. */
static sluice_status run_pending(cli_shell_state *shell, pf_buffer *pending, bool at_end, sluice_error *err)
{
    char *text = (char *)pending->data;
    shell->run->exit_status = 0;
    for (text += skip_blanks(text) - text; *text; text += skip_blanks(text) - text) {
        size_t length = statement_length(text);
        if (length == 0 && !at_end)
            break;
        char *end = text + (length ? length : strlen(text)), next = *end;
        *end = '\0';
        PF_TRY(*text == ':' ? run_own(shell, text, err) : run_statement(shell, text, err));
        PF_TRY(pf_output_flush(shell->run->out, err));
        *end = shell->run->exit_status == 0 ? next : '\0';
        text = end;
    }
    pending->length = strlen(text);
    memmove(pending->data, text, pending->length);
    return SLUICE_OK;
}

static sluice_status step(cli_shell_state *shell, pf_buffer *pending, sluice_error *err)
{
    const char *branch = shell->settings[SHELL_BRANCH], *at = shell->settings[SHELL_AT];
    size_t before = pending->length;
    char prompt[128];
    (void)snprintf(prompt, sizeof prompt, "%.60s%s%.40s> ", branch ? branch : "main", at ? "@" : "", at ? at : "");
    PF_TRY(pf_editor_read(shell->editor, before ? "...> " : prompt, OP_QUERY_MAX, pending, err));
    shell->ended = pending->length == before;
    if (shell->ended && shell->terminal) /* Ctrl-D abandons an unfinished statement; a script's last one may run */
        return cli_write(shell->run, "\n", 1, err);
    if (pending->length > before && memchr(pending->data + before, '\0', pending->length - before))
        return pf_fail(err, SLUICE_USAGE, "the input contains a zero byte: save it as UTF-8");
    /* Scanning a long statement again at each of its lines would take quadratic time. */
    bool may_end = before == 0 || shell->ended || memchr(pending->data + before, ';', pending->length - before);
    if (!may_end)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(pending, "", 1, err));
    return run_pending(shell, pending, shell->ended, err);
}

/* On a terminal it goes on after a failure; a script stops there, with that statement's exit status. */
static sluice_status loop(cli_shell_state *shell, sluice_error *err)
{
    pf_buffer pending = {0};
    sluice_status status = SLUICE_OK;
    while (!shell->ended && status == SLUICE_OK && shell->run->exit_status == 0) {
        status = step(shell, &pending, err);
        if (!shell->terminal || status == SLUICE_IO)
            continue;
        if (status != SLUICE_OK && status != SLUICE_CANCELLED)
            cli_print_error(shell->run, err);
        if (status != SLUICE_OK)
            pending.length = 0;
        pf_error_clear(err);
        status = SLUICE_OK;
        shell->run->exit_status = 0;
    }
    pf_buffer_free(&pending);
    return status;
}

/* The cursor is in a string, a quoted name or a comment if a semicolon there would not end the statement. */
static bool complete(void *context, const char *line, size_t *ret_length, pf_buffer *words)
{
    char *ended = NULL;
    size_t length = 0;
    if (asprintf(&ended, "%s;", line) < 0)
        return false;
    const char *text = ended;
    do {
        text = skip_blanks(text + length);
        length = statement_length(text);
    } while (length > 0 && text[length]);
    const bool completes = length > 0 && !(*text == ':' && strchr(text, '=')); /* nor in the value of :param */
    free(ended);
    if (completes)
        cli_shell_complete(context, line, ret_length, words);
    return completes;
}

/* Owned by the caller; NULL: none. */
static char *history_file(void)
{
    const char *given = getenv("SLUICE_HISTORY"), *home = getenv("HOME");
    char *path = NULL;
    if (given)
        return *given ? strdup(given) : NULL;
    return home && *home && asprintf(&path, "%s/.sluice_history", home) >= 0 ? path : NULL;
}

static sluice_status run_shell(cli_run *run, sluice_error *err)
{
    cli_shell_state shell = {.run = run, .terminal = pf_is_terminal(0), .timing = pf_is_terminal(0)};
    char *history = history_file();
    sluice_status status;
    run->graph = run->arguments.operands[0];
    for (unsigned i = 0; i < SHELL_SETTINGS; i++)
        PF_GOTO(status, done, replace(&shell.settings[i], cli_text_or(run, i, NULL), err));
    PF_GOTO(status, done, cli_shell_schema(&shell, NULL, NULL, err));
    PF_GOTO(status, done, pf_editor_open(history, complete, &shell, &shell.editor, err));
    if (shell.terminal)
        cli_say("End each statement with a semicolon. :help lists the commands; Ctrl-D exits.");
    if (shell.terminal && pf_is_terminal(1) && !pf_editor_can_edit(shell.editor))
        cli_note("there is no line editing or history: install libedit");
    status = loop(&shell, err);
done:
    pf_editor_close(shell.editor);
    for (unsigned i = 0; i < SHELL_SETTINGS; i++)
        free(shell.settings[i]);
    for (size_t i = 0; i < shell.parameters.count; i++)
        free(shell.parameters.items[i]);
    PF_ARRAY_FREE(&shell.parameters);
    free(history);
    return status;
}

const cli_command cli_shell = {.name = "shell",
                               .operands = "GRAPH",
                               .summary = "Run openCypher and SQL statements interactively, or from standard input.",
                               .least = 1,
                               .most = 1,
                               .options = options,
                               .option_count = SHELL_SETTINGS,
                               .run = run_shell};

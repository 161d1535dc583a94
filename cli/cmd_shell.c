/*
 * shell: reads statements in openCypher or SQL, and runs each as the command `query` or `sql` would.
 *
 * Outside a transaction it keeps nothing of the graph, so it blocks nobody while it waits. Interrupts are held while a
 * statement runs: the statement sees them and ends, and the shell discards them afterwards.
 */
#include "cli/error.h"
#include "cli/output.h"
#include "cli/shell_batches.h"
#include "cli/shell_sql.h"
#include "cli/words.h"
#include "ops/cypher/statement.h"
#include "ops/sql/sql.h"
#include "ops/sql/sql_text.h"
#include "platform/files/line_limit.h"
#include "platform/process/terminal.h"
#include "platform/process/watch.h"
#include <ctype.h>
#include <stdio.h>
#include <strings.h>

#define SPACES        " \t\r\n"
#define TERMINAL_ROWS 1000u
#define SOURCES_MAX   8u

enum { RESTORE = SHELL_SETTINGS, ALLOW, OPTIONS };

static const op_field options[OPTIONS] = {
    [SHELL_BRANCH] = {"branch", 0, OP_TEXT, "B", "the branch to read and write (default: main)", 0},
    [SHELL_AT] = {"at", 0, OP_TEXT, "PLACE", "read at a commit id, generation number, time, checkpoint or head~N", 0},
    [SHELL_FORMAT] = {"format", 0, OP_CHOICE, "table|csv|jsonl", "output format (default: table)", 0},
    [SHELL_MEMORY] = {"memory", 0, OP_SIZE, "SIZE", "memory limit of a statement (default: half of RAM)", 0},
    [SHELL_TIMEOUT] = {"timeout", 0, OP_NUMBER, "SECONDS", "fail a statement that takes longer", 0},
    [SHELL_IMPORT_DIR] = {"import-dir", 0, OP_TEXT, "DIR",
                          "LOAD CSV and :source read only below it (default: the current directory)", 0},
    [RESTORE] = {"restore", 0, OP_TEXT, "FILE", "run this dump in an empty graph, or continue where it was interrupted",
                 0},
    [ALLOW] = {"allow", 0, OP_CHOICE, "rule-dropped",
               "run a dump without its constraints that require a value or a type", 0},
};

static const char help[] =
    "A statement ends with a semicolon. It is openCypher, unless it starts with SELECT, FROM, DESCRIBE, SUMMARIZE,\n"
    "or with the word SQL. Tab completes names, Ctrl-C cancels a statement, and Ctrl-D exits.\n"
    "\n"
    ":schema            print the schema\n"
    ":param NAME=VALUE  bind $NAME; without an argument, list the parameters\n"
    ":param NAME => EXPRESSION, :param {NAME: EXPRESSION, ...}, :param clear\n"
    ":begin, :commit, :rollback\n"
    "                   run the openCypher statements between them as one transaction\n"
    ":begin defer_unique\n"
    "                   the same, but check unique values only at :commit\n"
    ":auto STATEMENT;   run the statement as its own commit, as without :auto\n"
    ":branch B, :at PLACE, :format table|csv|jsonl, :memory SIZE, :timeout SECONDS\n"
    "                   as the flags of the command query; without an argument, return to the default\n"
    ":rows N|all        show at most N rows of a table (default: 1000 on a terminal, else all)\n"
    ":timing on|off     print the time of each statement\n"
    ":source FILE       run the statements and commands of a file\n"
    ":access-mode read|write\n"
    "                   refuse or allow statements that write\n"
    ":use neo4j|system  choose the graph, or the database for SHOW DATABASES and the like\n"
    ":history, :sysinfo list this session's input; print the graph's status\n"
    ":help, :quit       also as help, quit or exit\n";

/* ---- statements ---- */

static bool begins_with(const char *text, const char *word)
{
    return strncasecmp(text, word, strlen(word)) == 0 && !isalnum((unsigned char)text[strlen(word)]);
}

/* Past spaces, a byte order mark, and the complete comments of either language. */
static const char *skip_blanks(const char *text)
{
    for (const char *end;;) {
        text += strspn(text, SPACES);
        if (strncmp(text, "//", 2) == 0 || strncmp(text, "--", 2) == 0)
            text += strcspn(text, "\r\n");
        else if (strncmp(text, "/*", 2) == 0 && (end = strstr(text + 2, "*/")))
            text = end + 2;
        else if (pf_utf8_mark_length(text, strnlen(text, 3)) > 0)
            text += strlen(PF_UTF8_MARK);
        else
            return text;
    }
}

static bool is_sql(const char *text)
{
    return begins_with(text, "SELECT") || begins_with(text, "FROM") || begins_with(text, "DESCRIBE") ||
           begins_with(text, "SUMMARIZE") || begins_with(text, "SQL");
}

/* Commands without a colon: the lines of dumps in the format neo4j-shell, and the words that other shells know. */
static bool is_bare_command(const char *text)
{
    static const char *const lines[] = {"BEGIN", OP_COMMIT_TEXT, "SCHEMA AWAIT"};
    if (begins_with(text, "exit") || begins_with(text, "quit") || begins_with(text, "help"))
        return strchr("\r\n", text[strlen("exit") + strspn(text + strlen("exit"), " \t;")]) != NULL;
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        if (begins_with(text, lines[i]) && strchr("\r\n", text[strlen(lines[i])]))
            return true;
    return false;
}

/* Neo4j's scripts put it before a statement that must run outside a transaction. */
static bool has_auto_prefix(const char *text)
{
    return begins_with(text, ":auto") && strchr(SPACES ";/", text[strlen(":auto")]);
}

static bool is_command(const char *text)
{
    return (*text == ':' && !has_auto_prefix(text)) || is_bare_command(text);
}

/* Of the first statement or command of a text with `length` bytes; 0 if it is incomplete. The splitter keeps the place,
 * since scanning a long statement again at each of its lines would take quadratic time. */
static size_t statement_length(qy_splitter *splitter, const char *text, size_t length)
{
    if (is_sql(text)) {
        for (sql_token token = sql_first_token(text + splitter->at); token.length > 0; token = sql_next_token(token)) {
            splitter->at = (size_t)(token.text - text); /* the last one may be incomplete */
            if (*token.text == ';')
                return splitter->at + 1;
        }
        return 0;
    }
    if (is_bare_command(text))
        return strcspn(text, "\r\n");
    const size_t index_length = op_dump_index_length(text);
    if (index_length > 0)
        return index_length;
    splitter->by_line = is_command(text);
    if (splitter->by_line && !(strncmp(text, ":param", strlen(":param")) == 0 &&
                               cli_shell_param_is_expression(text + strcspn(text, SPACES))))
        return strcspn(text, "\r\n");
    return op_query_split(splitter, text, length) ? splitter->at : 0;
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

static bool limits_rows(const cli_shell_state *shell)
{
    const char *format = shell->settings[SHELL_FORMAT];
    return shell->rows > 0 && shell->rows < UINT64_MAX && !shell->run->arguments.json &&
           (!format || strcmp(format, "table") == 0);
}

static int discard(void *context, const void *bytes, size_t length)
{
    (void)context, (void)bytes, (void)length;
    return 0;
}

/* Runs `command` on the graph, with the first `settings` of the settings. It reports its own failure. */
static sluice_status run_command(cli_shell_state *shell, const char *command, const char *verb, unsigned settings,
                                 const char *text, sluice_error *err)
{
    pf_arena arena = {0};
    char **words;
    uint32_t count = 0;
    PF_TRY(PF_ARENA_NEW(&arena, words, shell->parameters.count + SHELL_SETTINGS + 9, err));
#define ADD(...) (words[count++] = pf_arena_format(&arena, __VA_ARGS__))
    if (verb)
        ADD("%s", verb);
    if (shell->run->arguments.json)
        ADD("--json");
    for (unsigned i = 0; i < settings; i++)
        if (shell->settings[i] && (i != SHELL_IMPORT_DIR || strcmp(command, "query") == 0))
            ADD("--%s=%s", options[i].name, shell->settings[i]);
    if (shell->own_parameters) {
        ADD("--params");
        words[count++] = (char *)(uintptr_t)shell->own_parameters;
    }
    for (size_t i = 0; text && !shell->own_parameters && i < shell->parameters.count; i++)
        if (strcmp(command, "sql") != 0 || mentions(text, shell->parameters.items[i]))
            ADD("--param=%s", shell->parameters.items[i]);
    if (shell->restore && strcmp(command, "query") == 0) {
        ADD("--message=%s", shell->restore->ids.message);
        if (!shell->transaction) /* a transaction has the id of its :begin */
            ADD("--op-id=%s", shell->restore->ids.operation);
    }
    ADD("--");
    ADD("%s", shell->run->graph);
    if (text)
        ADD("%s", text);
#undef ADD
    sluice_status status = arena.failed ? pf_fail_memory(err) : SLUICE_OK;
    pf_line_limit limit = {.left = shell->rows + 1}; /* a line for each row, and the header */
    pf_output *out = NULL;                           /* the command closes it */
    if (status == SLUICE_OK)
        status = shell->restore ? pf_output_open_sink(discard, NULL, &out, err)
                                : pf_output_open("-", PF_OUTPUT_REPLACE, &out, err);
    if (status == SLUICE_OK) {
        if (text && limits_rows(shell))
            pf_output_limit_lines(out, &limit);
        pf_hold_interrupts();
        const cli_run run = {.transaction = text ? shell->transaction : NULL, .failure = shell->failure, .out = out};
        shell->run->exit_status = cli_run_words_with(run, command, words, count);
        if (limit.dropped > 0 && shell->run->exit_status == 0)
            cli_note("showing %llu of %llu rows; :rows all shows every row", (unsigned long long)shell->rows,
                     (unsigned long long)shell->rows + limit.dropped);
        if (shell->terminal)
            pf_drop_interrupts();
        pf_release_interrupts();
    }
    pf_arena_free(&arena);
    return status;
}

static sluice_status check_no_transaction(const cli_shell_state *shell, const char *what, sluice_error *err)
{
    if (!shell->transaction)
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "%s is not possible inside a transaction", what);
    pf_hint(err, "end it with :commit or :rollback");
    return SLUICE_USAGE;
}

static sluice_status run_statement(cli_shell_state *shell, const char *text, sluice_error *err)
{
    int64_t began = pf_monotonic_ns();
    char took[64];
    const bool is_auto = has_auto_prefix(text);
    if (is_auto)
        text = skip_blanks(text + strlen(":auto"));
    if (is_auto && (!*text || *text == ';'))
        return pf_fail(err, SLUICE_USAGE, ":auto needs a statement after it");
    if (strcmp(text, ";") == 0 || cli_restore_skips(shell))
        return SLUICE_OK;
    if (!op_query_has_password(text))
        PF_TRY(cli_shell_remember(shell, text, err));
    PF_TRY(is_sql(text) ? check_no_transaction(shell, "SQL", err) : SLUICE_OK);
    sluice_status refusal = is_auto ? check_no_transaction(shell, ":auto", err) : SLUICE_OK;
    if (refusal == SLUICE_OK && !is_sql(text))
        refusal = cli_shell_check_statement(shell, text, err);
    if (refusal != SLUICE_OK && shell->transaction) /* as after any failed statement */
        cli_transaction_abort(shell->transaction);
    PF_TRY(refusal);
    const char *statement = begins_with(text, "SQL") ? text + strlen("SQL") : text;
    if (strcmp(statement, "-") == 0) /* the command would read standard input */
        statement = "- ";
    PF_TRY(run_command(shell, is_sql(text) ? "sql" : "query", NULL, SHELL_SETTINGS, statement, err));
    if (shell->run->exit_status != 0 && !is_sql(text))
        cli_shell_hint_at_sql(text);
    if (shell->transaction && shell->run->exit_status != 0) /* the others must not commit without it */
        cli_transaction_abort(shell->transaction);
    (void)snprintf(took, sizeof took, "time: %.1f ms", (double)(pf_monotonic_ns() - began) / 1e6);
    if (shell->timing && shell->run->exit_status == 0)
        cli_say(took);
    return SLUICE_OK;
}

static sluice_status run_adapted(cli_shell_state *shell, const char *text, sluice_error *err)
{
    pf_buffer replacement = {0};
    const char *warning = NULL;
    sluice_status status = SLUICE_OK;
    if (!cli_restore_skips(shell))
        status = op_dump_adapt(&shell->dump, text, &replacement, &warning, err);
    if (warning)
        cli_note("warning: %s: %s", warning, text);
    if (status == SLUICE_OK)
        status = run_statement(shell, replacement.length > 0 ? (const char *)replacement.data : text, err);
    pf_buffer_free(&replacement);
    return status;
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
    if (which <= SHELL_AT && shell->restore) /* its marks must all be on one branch */
        return pf_fail(err, SLUICE_USAGE, "--restore cannot change the branch or commit; choose one with --branch");
    if (which <= SHELL_AT) {
        PF_TRY(check_no_transaction(shell, "changing the branch or commit", err));
        PF_TRY(cli_shell_schema(&changed, NULL, NULL, err));
    }
    return replace(&shell->settings[which], changed.settings[which], err);
}

uint64_t cli_shell_memory(const cli_shell_state *shell)
{
    op_value size = {0};
    const char *text = shell->settings[SHELL_MEMORY];
    if (!text ||
        op_parse_value(&options[SHELL_MEMORY], text, &size, NULL) != SLUICE_OK) /* which its setter has refused */
        return 0;
    return size.number;
}

static sluice_status set_rows(cli_shell_state *shell, const char *argument, sluice_error *err)
{
    uint64_t rows = 0;
    if (strcmp(argument, "all") != 0 && (!st_json_text_is_u64(argument, &rows) || rows == 0))
        return pf_fail(err, SLUICE_USAGE, ":rows takes a positive integer, or all");
    shell->rows = rows;
    return SLUICE_OK;
}

static sluice_status begin(cli_shell_state *shell, bool defers_unique, sluice_error *err)
{
    if (cli_restore_skips(shell))
        return SLUICE_OK;
    PF_TRY(check_no_transaction(shell, ":begin", err));
    if (shell->settings[SHELL_AT])
        return pf_fail(err, SLUICE_USAGE, "a transaction starts at the head; :at alone returns there");
    cli_transaction_options chosen = {
        .graph = shell->run->graph, .branch = shell->settings[SHELL_BRANCH], .defers_unique = defers_unique};
    if (shell->restore)
        chosen.operation = op_id_of_text(shell->restore->ids.operation);
    return cli_transaction_begin(&chosen, &shell->transaction, err);
}

static sluice_status end_transaction(cli_shell_state *shell, bool commits, sluice_error *err)
{
    if (cli_restore_skips(shell))
        return SLUICE_OK;
    if (!shell->transaction)
        return pf_fail(err, SLUICE_USAGE, "there is no open transaction; :begin starts one");
    const sluice_status status =
        commits ? run_command(shell, "query", NULL, SHELL_SETTINGS, OP_COMMIT_TEXT, err) : SLUICE_OK;
    cli_transaction_close(shell->transaction);
    shell->transaction = NULL;
    return status;
}

static sluice_status run_pending(cli_shell_state *shell, pf_buffer *pending, bool at_end, sluice_error *err);

static sluice_status run_source(cli_shell_state *shell, const char *name, sluice_error *err)
{
    const cli_shell_state outer = *shell;
    pf_buffer text = {0};
    sluice_status status;
    if (shell->sources == SOURCES_MAX)
        return pf_fail(err, SLUICE_USAGE, ":source nests at most %u deep; does a file run itself?", SOURCES_MAX);
    PF_GOTO(status, done, cli_shell_read_source(shell, name, &text, err));
    if (shell->terminal && shell->sources == 0) /* each file that a person names is a script of its own */
        shell->dump.open = 0;
    shell->sources++;
    shell->lines = 0;
    shell->splitter = (qy_splitter){0};
    shell->ended = false;
    status = run_pending(shell, &text, true, err);
    if ((status != SLUICE_OK || shell->run->exit_status != 0) && !shell->run->arguments.json)
        cli_note("%s stops at the statement on its line %zu", name, shell->lines + 1);
    shell->sources--;
    if (shell->terminal && shell->sources == 0 && status == SLUICE_OK && shell->run->exit_status == 0)
        status = op_dump_check_end(&shell->dump, err);
    shell->lines = outer.lines;
    shell->ended |= outer.ended;
done:
    pf_buffer_free(&text);
    return status;
}

static sluice_status run_own(cli_shell_state *shell, char *line, sluice_error *err)
{
    for (size_t end = strlen(line); strchr(SPACES ";", line[end - 1]);) /* it starts with a colon */
        line[--end] = '\0';
    if (!begins_with(line, ":connect")) /* it may have a password */
        PF_TRY(cli_shell_remember(shell, line, err));
    char *name = line + (*line == ':'), *argument = name + strcspn(name, SPACES);
    if (*argument)
        *argument++ = '\0';
    argument += strspn(argument, SPACES);
    for (unsigned i = 0; i < SHELL_IMPORT_DIR; i++) /* a script cannot choose what it may read */
        if (strcmp(name, options[i].name) == 0)
            return change_setting(shell, i, argument, err);
    if (strcmp(name, "param") == 0 || strcmp(name, "params") == 0)
        return cli_shell_param(shell, argument, err);
    if (strcasecmp(name, "begin") == 0 && (!*argument || strcasecmp(argument, "defer_unique") == 0))
        return begin(shell, *argument != '\0', err);
    if ((strcasecmp(name, "commit") == 0 || strcasecmp(name, "rollback") == 0) && !*argument)
        return end_transaction(shell, strcasecmp(name, "commit") == 0, err);
    if (strcasecmp(name, "schema") == 0 && strcasecmp(argument, "await") == 0) /* an index is usable at once */
        return SLUICE_OK;
    if (strcmp(name, "source") == 0)
        return run_source(shell, argument, err);
    if (strcmp(name, "sysinfo") == 0 && !*argument)
        return run_command(shell, "status", NULL, 0, NULL, err);
    if (strcmp(name, "schema") == 0 && !*argument)
        return run_command(shell, "schema", "show", SHELL_AT + 1, NULL, err);
    if (strcmp(name, "rows") == 0)
        return set_rows(shell, argument, err);
    if (strcasecmp(name, "help") == 0)
        return cli_write(shell->run, help, strlen(help), err);
    if (strcmp(name, "timing") == 0 && (strcmp(argument, "on") == 0 || strcmp(argument, "off") == 0)) {
        shell->timing = strcmp(argument, "on") == 0;
        return SLUICE_OK;
    }
    bool is_known = false;
    PF_TRY(cli_shell_session_command(shell, name, argument, &is_known, err));
    if (is_known)
        return SLUICE_OK;
    shell->ended = strcasecmp(name, "quit") == 0 || strcasecmp(name, "exit") == 0;
    if (shell->ended)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "unknown command of the shell", "\":%s%s%s\" is not a command of the shell",
                    name, *argument ? " " : "", argument);
    pf_hint(err, ":help lists them");
    return SLUICE_USAGE;
}

/* ---- the loop ---- */

sluice_status cli_shell_run_step(cli_shell_state *shell, char *text, sluice_error *err)
{
    return is_command(text) ? run_own(shell, text, err) : run_adapted(shell, text, err);
}

static sluice_status take_step(cli_shell_state *shell, char *text, sluice_error *err)
{
    bool is_taken = false;
    if (shell->restore) {
        PF_TRY(cli_restore_step(shell, text, err));
        PF_TRY(cli_batches_offer(shell, text, &is_taken, err));
    }
    if (is_taken || shell->run->exit_status != 0)
        return SLUICE_OK;
    return cli_shell_run_step(shell, text, err);
}

static size_t count_lines(const char *text, const char *end)
{
    size_t count = 0;
    for (; text < end; text++)
        count += *text == '\n' || (*text == '\r' && text[1] != '\n');
    return count;
}

/* For the last statement of a file, if nothing ends it. A part of a dump's statement can be valid too, and must not run. */
static sluice_status check_unfinished(cli_shell_state *shell, const char *text, sluice_error *err)
{
    PF_TRY(op_dump_check_end(&shell->dump, err));
    if (shell->restore && !is_command(text))
        return pf_fail(err, SLUICE_USAGE, "the last statement lacks its semicolon, so the dump may be truncated");
    return SLUICE_OK;
}

/* Runs the complete statements and commands of `pending`, which ends with a zero byte, and keeps the rest. A failure
 * discards the rest too. */
static sluice_status run_pending(cli_shell_state *shell, pf_buffer *pending, bool at_end, sluice_error *err)
{
    char *text = (char *)pending->data, *const limit = text + pending->length - 1;
    shell->run->exit_status = 0;
    pending->length = 0;
    while ((at_end && shell->sources == 0) || !shell->ended) {
        const size_t blanks = (size_t)(skip_blanks(text) - text);
        PF_TRY(op_dump_note_blanks(&shell->dump, text, blanks, err));
        shell->lines += count_lines(text, text + blanks);
        text += blanks;
        if (blanks > 0)
            shell->splitter = (qy_splitter){0};
        const size_t length = statement_length(&shell->splitter, text, (size_t)(limit - text));
        if (text == limit || (length == 0 && !at_end))
            break;
        char *end = length ? text + length : limit, next = *end;
        const size_t lines = count_lines(text, end);
        *end = '\0';
        PF_TRY(op_dump_note_statement(&shell->dump, text, err));
        if (length == 0)
            PF_TRY(check_unfinished(shell, text, err));
        PF_TRY(take_step(shell, text, err));
        PF_TRY(pf_output_flush(shell->run->out, err));
        if (shell->run->exit_status != 0)
            return SLUICE_OK;
        shell->splitter = (qy_splitter){0};
        shell->lines += lines;
        *end = next;
        text = end;
    }
    pending->length = (size_t)(limit - text);
    if (text != (char *)pending->data)
        memmove(pending->data, text, pending->length);
    return SLUICE_OK;
}

static sluice_status step(cli_shell_state *shell, pf_buffer *pending, sluice_error *err)
{
    const char *branch = shell->settings[SHELL_BRANCH], *at = shell->settings[SHELL_AT];
    size_t before = pending->length;
    char prompt[128];
    (void)snprintf(prompt, sizeof prompt, "%.60s%s%.40s%c ", branch ? branch : "main", at ? "@" : "", at ? at : "",
                   shell->transaction ? '#' : '>');
    if (before == 0)
        shell->splitter = (qy_splitter){0};
    if (shell->restore)
        PF_TRY(cli_restore_read(shell, pending, err));
    else if (shell->terminal)
        PF_TRY(pf_editor_read(shell->editor, before ? "...> " : prompt, OP_QUERY_MAX, pending, err));
    else
        PF_TRY(cli_script_read_line(&shell->script, pending, err));
    shell->ended = pending->length == before;
    if (shell->ended && shell->terminal) /* Ctrl-D abandons an unfinished statement; a script's last one may run */
        return cli_write(shell->run, "\n", 1, err);
    if (pending->length > before && memchr(pending->data + before, '\0', pending->length - before))
        return pf_fail(err, SLUICE_USAGE, "the input contains a zero byte: save it as UTF-8");
    bool may_end = before == 0 || shell->ended || pending->data[0] == ':' ||
                   memchr(pending->data + before, ';', pending->length - before) ||
                   (pending->data[0] == '/' && memmem(pending->data + before, pending->length - before, "*/", 2));
    if (!may_end)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(pending, "", 1, err));
    return run_pending(shell, pending, shell->ended, err);
}

/* The held steps precede the end of the input and any fault in it, so a failure of theirs is the one to report. */
static sluice_status finish_batches(cli_shell_state *shell, sluice_status status, sluice_error *err)
{
    sluice_error failure = {0};
    if (status == SLUICE_CANCELLED || shell->run->exit_status != 0)
        return status;
    const sluice_status flushed = cli_batches_flush(shell, &failure);
    if (flushed == SLUICE_OK && shell->run->exit_status == 0)
        return status;
    *err = failure;
    return flushed;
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
    if (shell->restore)
        status = finish_batches(shell, status, err);
    const bool failed = status != SLUICE_OK || shell->run->exit_status != 0;
    if (failed && shell->lines > 0 && !shell->terminal && !shell->run->arguments.json)
        cli_note("the script stops at the statement on its line %zu", shell->lines + 1);
    if (failed)
        return status;
    if (!shell->terminal)
        PF_TRY(op_dump_check_end(&shell->dump, err));
    if (shell->transaction)
        return pf_fail(err, SLUICE_USAGE,
                       "the input ends without :commit, so it may be truncated; the open transaction was rolled back");
    return SLUICE_OK;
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
        length = statement_length(&(qy_splitter){0}, text, strlen(text));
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

static sluice_status run_dump(cli_shell_state *shell, const char *path, sluice_error *err)
{
    cli_restore restore = {0};
    sluice_status status;
    shell->restore = &restore;
    PF_GOTO(status, done, cli_restore_open(shell, path, &restore, err));
    PF_GOTO(status, done, cli_batches_open(&restore.batches, err));
    PF_GOTO(status, done, loop(shell, err));
    if (shell->run->exit_status == 0)
        status = cli_restore_finish(shell, err);
done:
    cli_batches_close(restore.batches);
    cli_restore_close(&restore);
    shell->restore = NULL;
    return status;
}

static sluice_status run_input(cli_shell_state *shell, const char *history, sluice_error *err)
{
    shell->timing = shell->terminal = pf_is_terminal(0);
    shell->rows = shell->terminal && pf_is_terminal(1) ? TERMINAL_ROWS : 0;
    if (!shell->terminal) {
        PF_TRY(cli_script_open("-", &shell->script, err));
        return loop(shell, err);
    }
    PF_TRY(pf_editor_open(history, complete, shell, &shell->editor, err));
    cli_say("End each statement with a semicolon. :help lists the commands; Ctrl-D exits.");
    if (pf_is_terminal(1) && !pf_editor_can_edit(shell->editor))
        cli_note("there is no line editing or history: install libedit");
    return loop(shell, err);
}

static sluice_status run_shell(cli_run *run, sluice_error *err)
{
    cli_shell_state shell = {.run = run};
    const char *dump = cli_text_or(run, RESTORE, NULL);
    char *history = history_file();
    shell.dump = (op_dump){.is_restored = dump != NULL, .may_drop_rules = cli_text_or(run, ALLOW, NULL) != NULL};
    sluice_status status;
    run->graph = run->arguments.operands[0];
    for (unsigned i = 0; i < SHELL_SETTINGS; i++)
        PF_GOTO(status, done, replace(&shell.settings[i], cli_text_or(run, i, NULL), err));
    PF_GOTO(status, done, cli_shell_schema(&shell, NULL, NULL, err));
    status = dump ? run_dump(&shell, dump, err) : run_input(&shell, history, err);
done:
    cli_transaction_close(shell.transaction);
    pf_editor_close(shell.editor);
    cli_script_close(&shell.script);
    for (unsigned i = 0; i < SHELL_SETTINGS; i++)
        free(shell.settings[i]);
    for (size_t i = 0; i < shell.parameters.count; i++)
        free(shell.parameters.items[i]);
    PF_ARRAY_FREE(&shell.parameters);
    pf_buffer_free(&shell.history);
    free(history);
    return status;
}

const cli_command cli_shell = {.name = "shell",
                               .operands = "GRAPH",
                               .summary = "Run openCypher and SQL statements interactively, or from standard input.",
                               .least = 1,
                               .most = 1,
                               .options = options,
                               .option_count = OPTIONS,
                               .run = run_shell};

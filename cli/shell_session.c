/*
 * The commands by which cypher-shell manages its session (shell.h). The shell works on one graph, so it refuses those that
 * would lead to another.
 */
#include "cli/output.h"
#include "cli/shell.h"
#include "platform/files/confined.h"
#include "platform/files/decode.h"
#include <strings.h>

#define HISTORY_BYTES ((size_t)64 << 10)
#define SOURCE_BYTES  ((size_t)1 << 30)
#define PIECE_BYTES   ((size_t)64 << 10)

sluice_status cli_shell_remember(cli_shell_state *shell, const char *entry, sluice_error *err)
{
    pf_buffer *history = &shell->history;
    if (shell->sources > 0 || shell->restore)
        return SLUICE_OK;
    if (shell->editor)
        pf_editor_remember(shell->editor, entry);
    if (strlen(entry) >= HISTORY_BYTES)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_format(history, err, "%s\n", entry));
    if (history->length > 2 * HISTORY_BYTES) {
        const uint8_t *end = history->data + history->length;
        const uint8_t *kept = (const uint8_t *)memchr(end - HISTORY_BYTES, '\n', HISTORY_BYTES) + 1;
        history->length = (size_t)(end - kept);
        memmove(history->data, kept, history->length);
    }
    return SLUICE_OK;
}

static sluice_status read_rest(pf_input *input, pf_buffer *text, sluice_error *err)
{
    for (size_t got = 1; got > 0; text->length += got) {
        if (text->length > SOURCE_BYTES)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, ":source reads at most 1 GiB; use standard input for this file");
        PF_TRY(pf_buffer_reserve(text, PIECE_BYTES, err));
        PF_TRY(pf_input_read(input, text->data + text->length, PIECE_BYTES, &got, err));
    }
    return SLUICE_OK;
}

/* Errors quote the file, so a script gets only the files that LOAD CSV could give it. A person may name any. */
sluice_status cli_shell_read_source(const cli_shell_state *shell, const char *name, pf_buffer *text, sluice_error *err)
{
    const char *directory = shell->settings[SHELL_IMPORT_DIR];
    pf_input *input = NULL;
    if (!*name)
        return pf_fail(err, SLUICE_USAGE, ":source needs the name of a file");
    sluice_status status = shell->terminal && shell->sources == 0
                               ? pf_input_read_all(name, SOURCE_BYTES, text, err)
                               : pf_input_open_below(directory ? directory : ".", name, &input, err);
    if (status == SLUICE_OK && input)
        status = read_rest(input, text, err);
    pf_input_close(input);
    PF_TRY(status);
    PF_TRY(pf_decode_buffer(name, text, err));
    if (text->length > 0 && memchr(text->data, '\0', text->length))
        return pf_fail(err, SLUICE_USAGE, "the file contains a zero byte: save it as UTF-8");
    return pf_buffer_append(text, "", 1, err);
}

sluice_status cli_shell_check_statement(const cli_shell_state *shell, const char *text, sluice_error *err)
{
    bool uses_graph = false;
    PF_TRY(shell->on_system ? op_query_uses_graph(text, &uses_graph, err) : SLUICE_OK);
    if (uses_graph) {
        pf_fail(err, SLUICE_USAGE, "the database system has no graph to read or write");
        pf_hint(err, ":use neo4j returns to the graph");
        return SLUICE_USAGE;
    }
    if (!shell->reads_only || op_query_def_for(text) == &op_query_def)
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "the statement writes, but the access mode is read");
    pf_hint(err, ":access-mode write allows it");
    return SLUICE_PERMISSION;
}

static sluice_status use_database(cli_shell_state *shell, const char *name, sluice_error *err)
{
    if (*name && strcasecmp(name, "neo4j") != 0 && strcasecmp(name, "system") != 0) {
        pf_fail(err, SLUICE_USAGE, ":use takes only neo4j, which is the shell's graph, or system");
        pf_hint(err, ":branch chooses a branch; for another graph, start another shell");
        return SLUICE_USAGE;
    }
    shell->on_system = strcasecmp(name, "system") == 0;
    return SLUICE_OK;
}

static sluice_status set_access_mode(cli_shell_state *shell, const char *mode, sluice_error *err)
{
    if (!*mode)
        return cli_print(shell->run, err, "%s\n", shell->reads_only ? "read" : "write");
    if (strcasecmp(mode, "read") != 0 && strcasecmp(mode, "write") != 0)
        return pf_fail(err, SLUICE_USAGE, ":access-mode takes read or write");
    shell->reads_only = strcasecmp(mode, "read") == 0;
    return SLUICE_OK;
}

static sluice_status print_history(cli_shell_state *shell, const char *argument, sluice_error *err)
{
    if (*argument)
        return pf_fail(err, SLUICE_USAGE, ":history takes no argument; to clear it, delete ~/.sluice_history");
    return shell->history.length ? cli_write(shell->run, (const char *)shell->history.data, shell->history.length, err)
                                 : SLUICE_OK;
}

/* The argument may hold a password, so the error omits it. */
static sluice_status refuse_logon(cli_shell_state *shell, const char *argument, sluice_error *err)
{
    (void)shell, (void)argument;
    pf_fail(err, SLUICE_USAGE, "the shell cannot change its graph or its user");
    pf_hint(err, "start another shell, with the path or URL of the graph");
    return SLUICE_USAGE;
}

sluice_status cli_shell_session_command(cli_shell_state *shell, const char *name, const char *argument, bool *ret_known,
                                        sluice_error *err)
{
    static const struct {
        const char *name;
        sluice_status (*run)(cli_shell_state *shell, const char *argument, sluice_error *err);
    } commands[] = {{"use", use_database},     {"access-mode", set_access_mode}, {"history", print_history},
                    {"connect", refuse_logon}, {"disconnect", refuse_logon},     {"impersonate", refuse_logon}};
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
        if ((*ret_known = strcmp(name, commands[i].name) == 0))
            return commands[i].run(shell, argument, err);
    return SLUICE_OK;
}

/* See shell_restore.h. */
#include "cli/shell_restore.h"
#include "cli/error.h"
#include "cli/output.h"
#include "ops/sql/sql.h"
#include "ops/table.h"
#include "platform/digest.h"
#include <inttypes.h>
#include <stdio.h>

#define MARK         "restore: step " /* stored in messages, so it is permanent, like the checksum's definition */
#define MARK_MIDDLE  ", checksum "
#define MARK_ORIGIN  ", begun at "
#define PIECE_BYTES  ((size_t)64 << 10)
#define REPORT_BYTES ((uint64_t)1 << 20) /* at least, between two reports */
#define REPORTS_MAX  100u
#define COMMITS_MAX  1000u /* of maintenance, after the mark */

/* ---- the graph's mark ---- */

typedef struct mark_search {
    cli_restore_mark *mark;
    bool has_ended;
} mark_search;

/* Only maintenance, which a host starts by itself, may follow the mark. */
static sluice_status examine_commit(void *context, const st_node *commit, sluice_error *err)
{
    mark_search *search = context;
    cli_restore_mark *mark = search->mark;
    const char *kind = cli_node_text(commit, "kind"), *commit_message = cli_node_text(commit, "message");
    char *end;
    (void)err;
    search->has_ended = strcmp(kind, "optimize") != 0 && strcmp(kind, "index") != 0;
    if (!mark->origin[0]) /* the head, unless a mark names another */
        (void)snprintf(mark->origin, sizeof mark->origin, "%s", cli_node_text(commit, "commit"));
    if (strncmp(commit_message, MARK, strlen(MARK)) != 0)
        return SLUICE_OK;
    const uint64_t steps = strtoull(commit_message + strlen(MARK), &end, 10);
    if (strncmp(end, MARK_MIDDLE, strlen(MARK_MIDDLE)) != 0)
        return SLUICE_OK;
    const uint64_t checksum = strtoull(end + strlen(MARK_MIDDLE), &end, 16);
    if (strncmp(end, MARK_ORIGIN, strlen(MARK_ORIGIN)) != 0)
        return SLUICE_OK;
    *mark = (cli_restore_mark){.steps = steps, .checksum = checksum};
    (void)snprintf(mark->origin, sizeof mark->origin, "%s", end + strlen(MARK_ORIGIN));
    search->has_ended = true;
    return SLUICE_OK;
}

static sluice_status read_mark(const cli_shell_state *shell, cli_restore_mark *mark, sluice_error *err)
{
    op_call call = {.op = &op_log_def};
    mark_search search = {mark, false};
    pf_buffer text = {0};
    sluice_status status;
    *op_set(&call, "limit") = (op_value){.given = true, .number = COMMITS_MAX};
    PF_GOTO(status, done, cli_shell_capture(shell, &call, &text, err));
    PF_GOTO(status, done, pf_buffer_append(&text, "", 1, err));
    for (char *lines = (char *)text.data, *line; !search.has_ended && (line = strsep(&lines, "\n")) && *line;)
        PF_GOTO(status, done, op_with_document(line, strlen(line), examine_commit, &search, err));
done:
    pf_buffer_free(&text);
    return status;
}

static sluice_status check_empty(const cli_shell_state *shell, sluice_error *err)
{
    op_call call = {.op = &op_query_def};
    pf_buffer rows = {0};
    op_set_text(&call, "query", "MATCH (n) RETURN 1 AS n LIMIT 1");
    PF_TRY(op_parse_value(&call.op->fields[op_field_index(call.op, "format")], "jsonl", op_set(&call, "format"), err));
    const sluice_status status = cli_shell_capture(shell, &call, &rows, err);
    const bool has_nodes = rows.length > 0;
    pf_buffer_free(&rows);
    if (status != SLUICE_OK || !has_nodes)
        return status;
    pf_fail(err, SLUICE_USAGE, "--restore needs an empty graph, or one whose last commit is that of a restore");
    pf_hint(err, "restore into a new graph; to add to this one, give the script on standard input, without --restore");
    return SLUICE_USAGE;
}

sluice_status cli_restore_open(const cli_shell_state *shell, const char *path, cli_restore *restore, sluice_error *err)
{
    pf_input_identity identity;
    if (shell->settings[SHELL_AT] || shell->settings[SHELL_FORMAT])
        return pf_fail(err, SLUICE_USAGE,
                       "--restore writes at the head and prints no rows, so it takes no --at or --format");
    PF_TRY(pf_input_open(path, &restore->input, err));
    PF_TRY(pf_input_identify(restore->input, &identity, err));
    restore->size = identity.size;
    PF_TRY(read_mark(shell, &restore->done, err));
    return restore->done.steps > 0 ? SLUICE_OK : check_empty(shell, err);
}

void cli_restore_close(cli_restore *restore)
{
    pf_input_close(restore->input);
    pf_buffer_free(&restore->piece);
}

/* ---- the dump ---- */

/* Each report is a line of its own, since a long restore often writes to a log. */
static void report_progress(const cli_shell_state *shell)
{
    cli_restore *restore = shell->restore;
    const uint64_t unreported = restore->bytes - restore->reported;
    char line[160], done[OP_SIZE_TEXT], total[OP_SIZE_TEXT];
    if (unreported < REPORT_BYTES || unreported < restore->size / REPORTS_MAX || cli_restore_skips(shell))
        return;
    restore->reported = restore->bytes;
    op_size_text(restore->bytes, done);
    op_size_text(restore->size, total);
    if (shell->run->arguments.json)
        (void)snprintf(line, sizeof line,
                       "{\"event\":\"progress\",\"unit\":\"bytes\",\"done\":%" PRIu64 ",\"total\":%" PRIu64 "}",
                       restore->bytes, restore->size);
    else
        (void)snprintf(line, sizeof line, "line %zu: %s%s%s", shell->lines + 1, done, restore->size ? " of " : "",
                       restore->size ? total : "");
    cli_say(line);
}

sluice_status cli_restore_read(const cli_shell_state *shell, pf_buffer *text, sluice_error *err)
{
    cli_restore *restore = shell->restore;
    pf_buffer *piece = &restore->piece;
    const size_t before = text->length;
    report_progress(shell);
    for (const uint8_t *newline = NULL; !newline;) {
        if (restore->taken == piece->length) {
            restore->taken = piece->length = 0;
            PF_TRY(pf_buffer_reserve(piece, PIECE_BYTES, err));
            PF_TRY(pf_input_read(restore->input, piece->data, PIECE_BYTES, &piece->length, err));
        }
        if (piece->length == 0)
            break;
        const uint8_t *start = piece->data + restore->taken;
        newline = memchr(start, '\n', piece->length - restore->taken);
        const size_t length = newline ? (size_t)(newline + 1 - start) : piece->length - restore->taken;
        if (text->length + length > OP_QUERY_MAX)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a statement has at most %zu bytes", (size_t)OP_QUERY_MAX);
        PF_TRY(pf_buffer_append(text, start, length, err));
        restore->taken += length;
        restore->bytes += length;
    }
    restore->lines += text->length > before;
    return SLUICE_OK;
}

/* ---- steps ---- */

static sluice_status refuse_other_dump(sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "the graph was restored from another dump, or its restored part has been edited");
    pf_hint(err, "nothing was written; continue with the original dump, or restore this one into a new graph");
    return SLUICE_USAGE;
}

bool cli_restore_skips(const cli_shell_state *shell)
{
    return shell->restore && shell->restore->done.steps > 0 && shell->restore->now.steps <= shell->restore->done.steps;
}

sluice_status cli_restore_step(const cli_shell_state *shell, const char *text, sluice_error *err)
{
    cli_restore *restore = shell->restore;
    cli_restore_mark *now = &restore->now;
    char chained[2 * 16 + 1];
    if (now->steps > 0 && now->steps == restore->done.steps && !shell->run->arguments.json)
        cli_note("continuing at line %zu; the statements before it are already committed", shell->lines + 1);
    (void)snprintf(chained, sizeof chained, "%016" PRIx64 "%016" PRIx64, now->checksum,
                   pf_xxh64_of(text, strlen(text)));
    now->checksum = pf_xxh64_of(chained, strlen(chained));
    now->steps++;
    (void)snprintf(restore->message, sizeof restore->message,
                   MARK "%" PRIu64 MARK_MIDDLE "%016" PRIx64 MARK_ORIGIN "%s", now->steps, now->checksum,
                   restore->done.origin);
    if (now->steps == restore->done.steps && now->checksum != restore->done.checksum)
        return refuse_other_dump(err);
    return SLUICE_OK;
}

sluice_status cli_restore_finish(const cli_shell_state *shell, sluice_error *err)
{
    if (shell->restore->now.steps < shell->restore->done.steps)
        return refuse_other_dump(err);
    if (shell->restore->now.steps == 0)
        return pf_fail(err, SLUICE_USAGE, "the dump has no statements");
    return cli_print(shell->run, err, shell->run->arguments.json ? "{\"lines\":%zu}\n" : "restored %zu lines\n",
                     shell->restore->lines);
}

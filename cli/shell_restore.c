/* See shell_restore.h. */
#include "cli/shell_restore.h"
#include "cli/error.h"
#include "cli/output.h"
#include "ops/sql/sql.h"
#include "ops/table.h"
#include "platform/check.h"
#include "platform/digest.h"
#include <inttypes.h>
#include <stdio.h>

#define MARK           "restore: step " /* stored in messages, so it is permanent, like the checksum's definition */
#define MARK_MIDDLE    ", checksum "
#define MARK_ORIGIN    ", begun at "
#define REPORT_BYTES   ((uint64_t)1 << 20) /* at least, between two reports */
#define REPORTS_MAX    100u
#define NEWEST_COMMITS 16u /* that may follow a commit before the restore looks for it */

/* ---- the log ---- */

/* Reads the log from the head back to the origin, and holds one commit at a time. */
typedef struct log_review {
    cli_restore_mark mark;     /* the newest; its origin may be given */
    uint64_t later_steps;      /* of the last own commit that was read; 0: none */
    char head[PF_ID_TEXT];     /* of the branch */
    char expected[PF_ID_TEXT]; /* the parent of the last commit that was read */
    char foreign[PF_ID_TEXT];  /* the oldest such commit that was read */
    bool has_gap, has_ended;   /* commits have expired; the origin is reached */
} log_review;

static bool parse_mark(const char *commit_message, cli_restore_mark *mark)
{
    char *end;
    if (strncmp(commit_message, MARK, strlen(MARK)) != 0)
        return false;
    mark->steps = strtoull(commit_message + strlen(MARK), &end, 10);
    if (strncmp(end, MARK_MIDDLE, strlen(MARK_MIDDLE)) != 0)
        return false;
    mark->checksum = strtoull(end + strlen(MARK_MIDDLE), &end, 16);
    if (strncmp(end, MARK_ORIGIN, strlen(MARK_ORIGIN)) != 0)
        return false;
    (void)snprintf(mark->origin, sizeof mark->origin, "%s", end + strlen(MARK_ORIGIN));
    return mark->steps > 0;
}

static bool keeps_rows_and_definitions(const char *kind)
{
    static const char *const kinds[] = {"optimize", "index", "purge", "notes"};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
        if (strcmp(kind, kinds[i]) == 0)
            return true;
    return false;
}

/* A restore commits its steps in order. Any other order comes from a second dump with the same origin. */
static bool accept_own_commit(log_review *review, const char *message)
{
    cli_restore_mark mark;
    if (!parse_mark(message, &mark))
        return false;
    if (review->mark.origin[0] && strcmp(mark.origin, review->mark.origin) != 0)
        return false;
    if (review->later_steps > 0 && mark.steps >= review->later_steps)
        return false;
    if (review->later_steps == 0)
        review->mark = mark;
    review->later_steps = mark.steps;
    return true;
}

static sluice_status review_commit(void *context, const st_node *commit, sluice_error *err)
{
    log_review *review = context;
    const char *id = cli_node_text(commit, "commit");
    const st_node *parent = op_member_first(commit, "parents");
    (void)err;
    if (review->has_ended)
        return SLUICE_OK;
    if (!review->head[0])
        (void)snprintf(review->head, sizeof review->head, "%s", id);
    else if (strcmp(id, review->expected) != 0)
        review->has_gap = true;
    review->has_ended = strcmp(id, review->mark.origin) == 0;
    if (review->has_ended)
        return SLUICE_OK;
    const bool is_own = accept_own_commit(review, cli_node_text(commit, "message"));
    const bool is_harmless = is_own || keeps_rows_and_definitions(cli_node_text(commit, "kind"));
    if (!is_harmless && !review->has_gap) /* beyond a gap, it may be older than the origin */
        (void)snprintf(review->foreign, sizeof review->foreign, "%s", id);
    (void)snprintf(review->expected, sizeof review->expected, "%s", parent ? parent->text : "");
    review->has_ended =
        parent && strcmp(review->expected, review->mark.origin) == 0; /* which itself may have expired */
    return SLUICE_OK;
}

static sluice_status review_log(const cli_shell_state *shell, log_review *review, sluice_error *err)
{
    const op_call call = {.op = &op_log_def, .each = review_commit, .each_context = review};
    pf_buffer unused = {0};
    const sluice_status status = cli_shell_capture(shell, &call, &unused, err);
    pf_buffer_free(&unused);
    return status;
}

typedef struct commit_search {
    uint64_t steps;
    const char *origin;
    bool *found;
} commit_search;

static sluice_status compare_mark(void *context, const st_node *commit, sluice_error *err)
{
    const commit_search *search = context;
    cli_restore_mark mark;
    (void)err;
    if (parse_mark(cli_node_text(commit, "message"), &mark))
        *search->found |= mark.steps == search->steps && strcmp(mark.origin, search->origin) == 0;
    return SLUICE_OK;
}

sluice_status cli_restore_find_commit(const cli_shell_state *shell, uint64_t steps, bool *ret_found, sluice_error *err)
{
    commit_search search = {steps, shell->restore->done.origin, ret_found};
    op_call call = {.op = &op_log_def, .each = compare_mark, .each_context = &search};
    pf_buffer unused = {0};
    *ret_found = false;
    *op_set(&call, "limit") = (op_value){.given = true, .number = NEWEST_COMMITS};
    const sluice_status status = cli_shell_capture(shell, &call, &unused, err);
    pf_buffer_free(&unused);
    return status;
}

static bool is_undisturbed(const log_review *review)
{
    return !review->foreign[0] && review->has_ended && !review->has_gap;
}

static sluice_status refuse_disturbed(const log_review *review, sluice_error *err)
{
    PF_ASSERT(!is_undisturbed(review));
    if (review->foreign[0]) {
        pf_fail(err, SLUICE_USAGE,
                "another writer made commit %s after the restore began, so the graph may differ from the dump",
                review->foreign);
        pf_hint(err, "`sluice log GRAPH` lists it; restore into a new graph, and let nothing else write to it");
    } else {
        pf_fail(
            err, SLUICE_USAGE,
            "history has expired since the restore began, so it is unknown whether another writer changed the graph");
        pf_hint(err, "restore into a new graph, and keep its history until the restore has finished");
    }
    return SLUICE_USAGE;
}

static sluice_status find_nodes(const cli_shell_state *shell, bool *ret_has_nodes, sluice_error *err)
{
    op_call call = {.op = &op_query_def};
    pf_buffer rows = {0};
    op_set_text(&call, "query", "MATCH (n) RETURN 1 AS n LIMIT 1");
    PF_TRY(op_parse_value(&call.op->fields[op_field_index(call.op, "format")], "jsonl", op_set(&call, "format"), err));
    const sluice_status status = cli_shell_capture(shell, &call, &rows, err);
    *ret_has_nodes = rows.length > 0;
    pf_buffer_free(&rows);
    return status;
}

/* Continues the newest restore if it is undisturbed. Otherwise a new one begins at the head, which must have no nodes. */
static sluice_status find_start(const cli_shell_state *shell, cli_restore_mark *done, sluice_error *err)
{
    log_review review = {0};
    bool has_nodes = false;
    PF_TRY(review_log(shell, &review, err));
    if (review.mark.steps > 0 && is_undisturbed(&review)) {
        *done = review.mark;
        return SLUICE_OK;
    }
    (void)snprintf(done->origin, sizeof done->origin, "%s", review.head);
    PF_TRY(find_nodes(shell, &has_nodes, err));
    if (!has_nodes)
        return SLUICE_OK;
    if (review.mark.steps > 0)
        return refuse_disturbed(&review, err);
    pf_fail(err, SLUICE_USAGE, "--restore needs an empty graph, or one whose history has the restore to continue");
    pf_hint(err, "restore into a new graph; to add to this one, give the script on standard input, without --restore");
    return SLUICE_USAGE;
}

static sluice_status check_undisturbed(const cli_shell_state *shell, sluice_error *err)
{
    log_review review = {0};
    memcpy(review.mark.origin, shell->restore->done.origin, sizeof review.mark.origin);
    PF_TRY(review_log(shell, &review, err));
    return is_undisturbed(&review) ? SLUICE_OK : refuse_disturbed(&review, err);
}

sluice_status cli_restore_open(const cli_shell_state *shell, const char *path, cli_restore *restore, sluice_error *err)
{
    pf_input_identity identity;
    if (shell->settings[SHELL_AT] || shell->settings[SHELL_FORMAT])
        return pf_fail(err, SLUICE_USAGE,
                       "--restore writes at the head and prints no rows, so it takes no --at or --format");
    PF_TRY(cli_script_open(path, &restore->script, err));
    PF_TRY(pf_input_identify(restore->script.input, &identity, err));
    restore->size = identity.size;
    return find_start(shell, &restore->done, err);
}

void cli_restore_close(cli_restore *restore)
{
    cli_script_close(&restore->script);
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

static bool has_prefix(const pf_buffer *line, const char *prefix)
{
    const size_t mark = pf_utf8_mark_length(line->data, line->length);
    return line->length - mark >= strlen(prefix) && memcmp(line->data + mark, prefix, strlen(prefix)) == 0;
}

static sluice_status check_not_compressed(const pf_buffer *first_line, sluice_error *err)
{
    static const struct {
        const char *magic, *program;
    } formats[] = {{"\x1F\x8B", "gzip"}, {"\x28\xB5\x2F\xFD", "zstd"}, {"BZh", "bzip2"}, {"\xFD\x37zXZ", "xz"}};
    for (size_t i = 0; i < sizeof formats / sizeof *formats; i++)
        if (has_prefix(first_line, formats[i].magic)) {
            pf_fail(err, SLUICE_USAGE, "the dump is compressed with %s", formats[i].program);
            pf_hint(err, "decompress it into the shell: `%s -dc FILE | sluice shell GRAPH --restore -`",
                    formats[i].program);
            return SLUICE_USAGE;
        }
    return SLUICE_OK;
}

sluice_status cli_restore_read(const cli_shell_state *shell, pf_buffer *text, sluice_error *err)
{
    cli_restore *restore = shell->restore;
    const size_t before = text->length;
    report_progress(shell);
    PF_TRY(cli_script_read_line(&restore->script, text, err));
    restore->bytes += text->length - before;
    if (restore->lines == 0)
        PF_TRY(check_not_compressed(text, err));
    restore->lines += text->length > before;
    return SLUICE_OK;
}

/* ---- steps ---- */

static sluice_status refuse_other_dump(sluice_error *err)
{
    pf_fail(
        err, SLUICE_USAGE,
        "the graph was restored from another dump, or the restored part or the value of a :param in it has changed");
    pf_hint(err, "nothing was written; continue with the original dump, or restore this one into a new graph");
    return SLUICE_USAGE;
}

bool cli_restore_skips(const cli_shell_state *shell)
{
    return shell->restore && shell->restore->done.steps > 0 && shell->restore->now.steps <= shell->restore->done.steps;
}

static uint64_t extend_checksum(uint64_t checksum, const char *text)
{
    char chained[2 * 16 + 1];
    (void)snprintf(chained, sizeof chained, "%016" PRIx64 "%016" PRIx64, checksum, pf_xxh64_of(text, strlen(text)));
    return pf_xxh64_of(chained, strlen(chained));
}

sluice_status cli_restore_step(const cli_shell_state *shell, const char *text, sluice_error *err)
{
    cli_restore *restore = shell->restore;
    cli_restore_mark *now = &restore->now;
    if (now->steps > 0 && now->steps == restore->done.steps && !shell->run->arguments.json)
        cli_note("continuing at line %zu; the statements before it are already committed", shell->lines + 1);
    now->checksum = extend_checksum(now->checksum, text);
    for (size_t i = 0; i < shell->parameters.count; i++) /* a later run evaluates them again, on a fuller graph */
        now->checksum = extend_checksum(now->checksum, shell->parameters.items[i]);
    restore->ids.steps = ++now->steps;
    restore->text_checksum = extend_checksum(restore->text_checksum, text);
    (void)snprintf(restore->ids.operation, sizeof restore->ids.operation, "restore %s %016" PRIx64,
                   restore->done.origin, restore->text_checksum);
    (void)snprintf(restore->ids.message, sizeof restore->ids.message,
                   MARK "%" PRIu64 MARK_MIDDLE "%016" PRIx64 MARK_ORIGIN "%s", now->steps, now->checksum,
                   restore->done.origin);
    if (now->steps == restore->done.steps && now->checksum != restore->done.checksum)
        return refuse_other_dump(err);
    return SLUICE_OK;
}

sluice_status cli_restore_finish(const cli_shell_state *shell, sluice_error *err)
{
    PF_TRY(check_undisturbed(shell, err));
    if (shell->restore->now.steps < shell->restore->done.steps)
        return refuse_other_dump(err);
    if (shell->restore->now.steps == 0)
        return pf_fail(err, SLUICE_USAGE, "the dump has no statements");
    return cli_print(shell->run, err, shell->run->arguments.json ? "{\"lines\":%zu}\n" : "restored %zu lines\n",
                     shell->restore->lines);
}

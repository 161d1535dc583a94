/*
 * Errors on the terminal and as documents (see cli/error.h).
 */
#include "cli/error.h"
#include "cli/output.h"
#include "ops/advice.h"
#include "ops/unchecked.h"
#include "platform/process/terminal.h"
#include "platform/reason.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RED   "\x1b[1;31m"
#define CYAN  "\x1b[36m"
#define PLAIN "\x1b[0m"

/* One write per line, so that lines of several processes do not mix. `style`: of the prefix, on a terminal with
 * colours. */
static void print_styled(const char *style, const char *prefix, const char *text, const char *suffix)
{
    pf_buffer line = {0};
    bool styled = *style && pf_terminal_has_colours(2);
    if (pf_buffer_append_format(&line, NULL, "%s%s%s", styled ? style : "", prefix, styled ? PLAIN : "") == SLUICE_OK &&
        op_append_visible(&line, text, strlen(text), NULL) == SLUICE_OK &&
        pf_buffer_append_text(&line, suffix, NULL) == SLUICE_OK &&
        pf_buffer_append_text(&line, "\n", NULL) == SLUICE_OK) {
        (void)fwrite(line.data, 1, line.length, stderr);
        (void)fflush(stderr);
    }
    pf_buffer_free(&line);
}

static void print_line(const char *prefix, const char *text, const char *suffix)
{
    print_styled("", prefix, text, suffix);
}

void cli_note(const char *fmt, ...)
{
    va_list args;
    char *text = NULL;
    va_start(args, fmt);
    int length = vasprintf(&text, fmt, args);
    va_end(args);
    if (length < 0)
        return;
    print_line("sluice: ", text, "");
    free(text);
}

void cli_say(const char *line)
{
    print_line("", line, "");
}

static const char *truth_word(sluice_truth truth)
{
    return truth == SLUICE_TRUE ? "yes" : truth == SLUICE_FALSE ? "no" : "unknown";
}

/* What leads on from a code by itself, whoever met it; NULL: nothing more than its action. */
static const char *hint_of_code(sluice_status code)
{
    static const struct {
        sluice_status code;
        const char *hint;
    } hints[] = {
        {SLUICE_MERGE_CONFLICT, "the conflicts are listed: change one of the branches, then merge again"},
        {SLUICE_CORRUPT,
         "`sluice verify GRAPH` names the damaged files; repair them as it advises, or restore a backup"},
        {SLUICE_CONSTRAINT_NULL, "give it a value; `sluice schema show GRAPH` shows which properties are nullable"},
        {SLUICE_CONSTRAINT_UNIQUE, "another row has this value: change or delete it first, or in the same file"},
        {SLUICE_CONSTRAINT_CARDINALITY,
         "delete an edge first, or in the same file; `sluice schema show GRAPH` shows the limits"},
        {SLUICE_CONSTRAINT_CHECK, "`sluice schema show GRAPH` shows the checks"},
        {SLUICE_INPUT_CHANGED, "try again when the file is no longer being written, or load a copy"},
        {SLUICE_INVALID_NAME, "names made of letters, digits, - and _ are allowed"},
        {SLUICE_CANCELLED, "run the command again if needed; with the same operation id it is applied at most once"},
        {SLUICE_NO_SPACE, "free some disk space and try again; `sluice gc GRAPH` removes unused files"},
        {SLUICE_PERMISSION,
         "run it as the owner of the graph and the files, or ask the owner for access (see ls -l or icacls)"},
        {SLUICE_IO, "check the system log (dmesg or Event Viewer); `sluice verify GRAPH` checks the stored data"},
        {SLUICE_INTERNAL,
         "`sluice verify GRAPH` checks the graph; include the output of `sluice version` in a bug report"},
    };
    for (size_t i = 0; i < sizeof hints / sizeof *hints; i++)
        if (hints[i].code == code)
            return hints[i].hint;
    return NULL;
}

/* An object store or a host fails with the codes of a local disk, so only the reason shows that those hints do not apply. */
static const char *hint_of_server(const sluice_error *error)
{
    static const char keys[] =
        "check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN, or AWS_PROFILE, and their rights";
    static const char host[] = "check the URL, and that the host and any proxy in front of it are running";
    static const struct {
        sluice_status code;
        pf_reason reason;
        const char *hint;
    } hints[] = {
        {SLUICE_PERMISSION, PF_REASON_CLOCK_SKEW, "correct this machine's clock or the server's"},
        {SLUICE_PERMISSION, PF_REASON_STORE_REQUEST, keys},
        {SLUICE_PERMISSION, PF_REASON_STORE_SETUP, keys},
        {SLUICE_IO, PF_REASON_STORE_REQUEST, "check AWS_ENDPOINT_URL, the network and the server"},
        {SLUICE_TIMEOUT, PF_REASON_STORE_REQUEST, "try again, or check AWS_ENDPOINT_URL, the network and the server"},
        {SLUICE_NO_SPACE, PF_REASON_STORE_REQUEST,
         "raise the bucket's quota or free space on the server, and try again"},
        {SLUICE_IO, PF_REASON_HOST_REQUEST, host},
        {SLUICE_IO, PF_REASON_RESPONSE_LOST, host},
        {SLUICE_IO, PF_REASON_HOST_DEGRADED, "the host's log has the cause"},
    };
    for (size_t i = 0; i < sizeof hints / sizeof *hints; i++)
        if (hints[i].code == error->code && pf_error_is(error, hints[i].reason))
            return hints[i].hint;
    return NULL;
}

/* What to do about a code, without a word of the user's. */
static const char *safe_hint(const sluice_error *error)
{
    if (hint_of_server(error))
        return hint_of_server(error);
    if (pf_error_is(error, PF_REASON_STRICT))
        return "remove the cause of the warning; or, if the data is as you intend, accept its code with --allow";
    if (pf_error_is(error, PF_REASON_MAX_DELETED))
        return "check that the input is complete; if it is, allow the deletions with --max-deleted";
    if (error->code == SLUICE_MERGE_CONFLICT && error->hint[0]) /* fixed text, chosen by the kind of conflict */
        return error->hint;
    if (error->code == SLUICE_CORRUPT && error->hint[0]) /* it names no more than the damaged file */
        return error->hint;
    if (pf_has_detail(error, "holder_pid", NULL) && error->hint[0]) /* fixed text about an open transaction */
        return error->hint;
    if (error->code == SLUICE_WRITE_CONFLICT && pf_has_detail(error, "line", NULL) && error->hint[0])
        return error->hint; /* fixed text about an assertion */
    if (hint_of_code(error->code))
        return hint_of_code(error->code);
    switch (sluice_status_action(error->code)) {
    case SLUICE_ACTION_RETRY:
        return "try again; with the same operation id it is applied at most once";
    case SLUICE_ACTION_REFRESH:
        return "read the current state and decide again";
    case SLUICE_ACTION_RECOVER:
        return "`sluice recover GRAPH` resolves interrupted writes; then run `sluice verify GRAPH`";
    case SLUICE_ACTION_FIX:
        return "see the message on standard error";
    case SLUICE_ACTION_NONE:
        break;
    }
    return NULL;
}

/* ---- hints ---- */

/* The operand of the line that is the graph; NULL: it has none. */
static const char *graph_of(const cli_run *run)
{
    if (!run || !run->command || !run->arguments.operands)
        return NULL;
    if (run->graph)
        return run->graph;
    const char *at = strstr(run->command->operands, "GRAPH");
    uint32_t which = at == run->command->operands ? 0 : 1;
    return at && which < run->arguments.operand_count ? run->arguments.operands[which] : NULL;
}

/* One word of a shell. */
static sluice_status append_word(pf_buffer *line, const char *word)
{
    if (pf_is_plain_word(word))
        return pf_buffer_append_text(line, word, NULL);
    PF_TRY(pf_buffer_append_text(line, "'", NULL));
    for (; *word; word++)
        PF_TRY(*word == '\'' ? pf_buffer_append_text(line, "'\\''", NULL) : pf_buffer_append(line, word, 1, NULL));
    return pf_buffer_append_text(line, "'", NULL);
}

static sluice_status fill_hint(pf_buffer *line, const char *hint, const char *graph)
{
    const char *at;
    while (graph && strncmp(hint, "usage:", 6) != 0 && (at = strstr(hint, " GRAPH")) != NULL) {
        const char *behind = at + strlen(" GRAPH");
        PF_TRY(pf_buffer_append(line, hint, (size_t)(at + 1 - hint), NULL));
        PF_TRY(*behind >= 'A' && *behind <= 'Z' ? pf_buffer_append_text(line, "GRAPH", NULL)
                                                : append_word(line, graph));
        hint = behind;
    }
    return pf_buffer_append(line, hint, strlen(hint) + 1, NULL);
}

static void print_hint(const cli_run *run, const char *hint)
{
    pf_buffer line = {0};
    print_styled(CYAN, "hint: ", fill_hint(&line, hint, graph_of(run)) == SLUICE_OK ? (const char *)line.data : hint,
                 "");
    pf_buffer_free(&line);
}

/* The text of a statement's error ends with two lines: an excerpt, and a caret below it. Any other newline is a user's. */
static void print_failure(const sluice_error *error, const char *text, const char *suffix)
{
    char head[sizeof error->text], *lines[2] = {0};
    (void)snprintf(head, sizeof head, "%s", text);
    bool located = pf_has_detail(error, "class", NULL) && pf_has_detail(error, "line", NULL);
    for (int i = 1; located && i >= 0 && (lines[i] = strrchr(head, '\n')); i--)
        *lines[i]++ = '\0';
    print_styled(RED, "sluice: ", head, suffix);
    for (int i = 0; i < 2; i++)
        if (lines[i])
            print_line("", lines[i], "");
}

/* `stated`: the error's `committed` or `acknowledged`. */
static sluice_truth outcome_for_user(const cli_run *run, const sluice_error *error, sluice_truth stated)
{
    const bool has_own_id = run && run->call.op && run->call.op->fields && op_field_index(run->call.op, "op-id") >= 0 &&
                            op_is_idempotent(&run->call);
    return has_own_id && op_is_unchecked(error) ? SLUICE_UNKNOWN : stated;
}

void cli_print_error(const cli_run *run, const sluice_error *error)
{
    char suffix[64];
    const op_advice advice = op_advise(error, !run || op_is_idempotent(&run->call));
    bool reads = run && run->call.op && !(run->call.op->traits & OP_WRITES);
    const char *text = error->text[0] ? error->text : error->message;
    (void)snprintf(suffix, sizeof suffix, " (%s)", sluice_status_name(error->code));
    print_failure(error, text, suffix);
    if (error->hint[0])
        print_hint(run, error->hint);
    else if (hint_of_server(error))
        print_hint(run, hint_of_server(error));
    else if (advice.hint)
        print_hint(run, advice.hint);
    else if (reads && (error->code == SLUICE_CANCELLED ||
                       (!hint_of_code(error->code) && sluice_status_action(error->code) == SLUICE_ACTION_RETRY)))
        print_hint(run, "run the command again if needed");
    else if (hint_of_code(error->code) || (sluice_status_action(error->code) != SLUICE_ACTION_FIX && safe_hint(error)))
        print_hint(run, safe_hint(error));
    if (error->operation_id[0] && !reads) {
        char line[160];
        (void)snprintf(line, sizeof line, "%s: committed: %s%s%s%s", error->operation_id,
                       truth_word(outcome_for_user(run, error, error->committed)),
                       error->committed == SLUICE_TRUE && error->acknowledged != SLUICE_TRUE ? ", not acknowledged"
                                                                                             : "",
                       error->commit_id[0] ? ", commit " : "", error->commit_id);
        print_line("operation ", line, "");
    }
}

void cli_print_error_document(cli_run *run, const sluice_error *error)
{
    const op_advice advice = op_advise(error, op_is_idempotent(&run->call));
    cli_json document;
    cli_json_begin(&document);
    st_json *json = &document.json;
    st_json_object(json);
    st_json_name(json, "error");
    st_json_object(json);
    st_json_named_text(json, "code", sluice_status_name(error->code));
    st_json_named_text(json, "message", error->message);
    st_json_named_text(json, "hint", advice.hint ? advice.hint : safe_hint(error));
    st_json_named_truth(json, "committed", outcome_for_user(run, error, error->committed));
    st_json_named_truth(json, "acknowledged", outcome_for_user(run, error, error->acknowledged));
    st_json_named_text(json, "operation_id", error->operation_id);
    st_json_named_text(json, "commit_id", error->commit_id);
    st_json_named_text(json, "phase", error->phase == SLUICE_PHASE_NONE ? NULL : sluice_phase_name(error->phase));
    st_json_name(json, "retryable");
    st_json_bool(json, advice.retryable);
    st_json_named_text(json, "action", sluice_action_name(advice.action));
    st_json_name(json, "details");
    if (error->details[0])
        st_json_raw(json, error->details, strlen(error->details));
    else
        st_json_null(json);
    st_json_object_end(json);
    st_json_object_end(json);
    if (cli_json_end(run, &document, NULL) == SLUICE_OK)
        (void)pf_output_flush(run->out, NULL);
}

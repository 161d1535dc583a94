/*
 * What the supervisor knows of a statement from its request, and its record of slow ones.
 *
 * A text is kept only without its literals and comments. Even so it names labels and properties, so the log gets only its hash.
 */
#include "ops/cypher/statement.h"
#include "host/base/audit.h"
#include "host/request/statement.h"
#include "host/scheduler/scheduler.h"
#include "platform/reason.h"
#include "query/password.h"
#include "query/syntax/lexer.h"
#include "store/format/tokens.h"
#include "store/format/utf8.h"
#include <inttypes.h>
#include <strings.h>

#define SECOND_NS    INT64_C(1000000000)
#define SLOW_KEPT    16u   /* of each graph */
#define MASKED_BYTES 1024u /* of a text */
#define BATCH_ROWS   100u
#define LOAD_SECONDS (365u * 86400u)

static uint64_t hash_after(uint64_t hash, const char *text)
{
    const uint64_t words[2] = {hash, text ? pf_xxh64_of(text, strlen(text)) : 0};
    return pf_xxh64_of(words, sizeof words);
}

/* Is there a list of BATCH_ROWS items? Floats do not count, since a list of them is one vector. */
static bool has_long_list(const char *parameters)
{
    uint32_t items[ST_TOKENS_DEPTH + 1] = {0}; /* of the open list at each depth */
    st_tokens tokens;
    st_token token;
    st_tokens_begin_data(&tokens, parameters, strlen(parameters));
    for (unsigned depth = 0; st_tokens_next(&tokens, &token) && token.kind != ST_TOKEN_END; depth = tokens.depth) {
        const bool is_item = (tokens.arrays >> depth & 1) && tokens.depth >= depth;
        const bool is_float = token.kind == ST_TOKEN_NUMBER && strspn(token.text, "-0123456789") < token.length;
        if (tokens.depth > depth)
            items[tokens.depth] = 0;
        if (is_item && !is_float && ++items[depth] == BATCH_ROWS)
            return true;
    }
    return false;
}

/* Parameters that are too large for a request come as an input. */
static bool has_many_rows(const st_node *params)
{
    for (const st_node *part = op_member_first(params, "bundle"); part; part = part->next) {
        const char *name = op_member_text(part, "name");
        if (name && strcmp(name, OP_PARAMETERS_INPUT) == 0)
            return true;
    }
    const char *parameters = op_member_text(op_member(params, "request"), "params");
    const size_t shortest = 2 * BATCH_ROWS; /* a digit and a comma for each */
    return parameters && strnlen(parameters, shortest) == shortest && has_long_list(parameters);
}

/* The supervisor parses no statement. The tokens beside a name show whether it is a label, a key or a parameter. */
static bool merges_or_deletes(const char *text)
{
    qy_tokens tokens = {0};
    bool found = false;
    const bool has_tokens = qy_tokenize(text, strlen(text), &tokens, NULL) == SLUICE_OK;
    for (size_t i = 0; has_tokens && !found && i + 1 < tokens.count; i++) {
        const qy_token *token = &tokens.items[i];
        const uint32_t before = i > 0 ? token[-1].kind : QY_T_END;
        if (token->kind != QY_T_NAME || before == '.' || before == ':' || before == '$' || token[1].kind == ':')
            continue;
        found = st_ascii_is(text + token->at, token->end - token->at, "merge") ||
                st_ascii_is(text + token->at, token->end - token->at, "delete");
    }
    free(tokens.items);
    return found;
}

/* See transaction.c. A wrong answer costs only time. */
static bool is_batch(const host_job *job, const st_node *params, const char *text)
{
    return job->step.kind == HOST_FIRST_STEP && !job->reads && has_many_rows(params) && merges_or_deletes(text);
}

/* The runner reports a malformed record. */
static void describe_step(host_job *job, const st_node *request, const char *text)
{
    const st_node *record = op_member(request, "transaction");
    host_step *step = &job->step;
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    if (record && record->kind == ST_NODE_STRING &&
        st_tree_parse(record->text, record->length, HOST_NODES_MAX, &tree, &problem, &line, NULL) == SLUICE_OK)
        record = st_tree_root(tree);
    const char *operation = op_member_text(record, "operation"), *at = op_member_text(record, "at");
    if (operation && at) {
        step->transaction = op_id_of_text(operation);
        step->resumes = op_member_text(record, "resume") != NULL;
        const bool is_first =
            op_member_bool(record, "keep") && !step->resumes && !op_member_first(record, "statements");
        step->at_head = strcmp(at, "head") == 0;
        step->kind = strcasecmp(text, OP_COMMIT_TEXT) == 0                            ? HOST_COMMIT
                     : strcasecmp(text, OP_ROLLBACK_TEXT) == 0                        ? HOST_ROLLBACK
                     : is_first && (step->at_head || op_member(record, "statements")) ? HOST_FIRST_STEP
                                                                                      : HOST_NEXT_STEP;
        step->keys[0] = hash_after(hash_after(job->branch, job->actor), text);
        step->keys[1] = hash_after(step->keys[0], op_member_text(request, "params"));
    }
    st_tree_free(tree);
}

static void mask(host_statement *statement, const char *text)
{
    const size_t length = qy_password_offset(text, strnlen(text, MASKED_BYTES));
    statement->masked = malloc(length + 1);
    if (!statement->masked) /* the job is listed without it */
        return;
    qy_mask(text, length, statement->masked);
    statement->fingerprint = hash_after(0, statement->masked);
}

/* A write with LOAD CSV takes as long as its files need, like a load. Other users could escape the limit by that. */
static bool is_operators_load(const host_job *job, const st_node *request)
{
    const bool loads =
        job->command == &op_query_write_def && job->lane == HOST_POOL && op_member_text(request, "import_dir");
    return loads && (job->user == pf_user() || job->user == 0);
}

void host_job_describe(host_job *job, const st_node *params)
{
    const st_node *request = op_member(params, "words") ? NULL : op_member(params, "request");
    const char *branch = op_member_text(request, "branch"), *text = op_member_text(request, "query");
    const bool is_cypher = host_is_statement(job->command);
    uint64_t seconds = op_member_number(request, "timeout"), most_seconds = OP_HOSTED_SECONDS;
    host_statement *statement = &job->statement;
    job->branch = hash_after(0, branch ? branch : ST_MAIN_BRANCH);
    statement->timed = is_cypher || job->command == &op_sql_def;
    if (is_operators_load(job, request)) {
        most_seconds = LOAD_SECONDS;
        if (seconds == 0 || seconds > most_seconds)
            seconds = most_seconds;
    }
    statement->timeout_given = statement->timed && seconds > 0 && seconds <= most_seconds;
    if (statement->timeout_given)
        statement->deadline_ns = pf_monotonic_ns() + (int64_t)seconds * SECOND_NS;
    if (is_cypher && text) {
        mask(statement, text);
        describe_step(job, request, text);
        job->step.is_batch = is_batch(job, params, text);
        statement->may_try = job->lane == HOST_SMALL && !op_member_bool(params, "once");
    }
    if (job->once && op_member_first(params, "inputs"))
        job->room.inputs = op_member(params, "inputs")->count;
    job->repeatable = statement->may_try ||
                      (job->command == &op_mutate_def && !op_member(params, "words") && job->descriptor_count == 0);
    job->commits =
        job->lane == HOST_SMALL && !job->reads && (job->step.kind == HOST_NO_STEP || job->step.kind == HOST_COMMIT);
}

void host_fail_overdue(sluice_error *error)
{
    (void)pf_fail(error, SLUICE_TIMEOUT, "the query exceeded its time limit");
    pf_hint(error, "narrow it, or raise --timeout, which includes the wait for a worker");
    pf_set_reason(error, PF_REASON_TIME_LIMIT);
}

/* ---- slow statements ---- */

void host_slow_trim(host_graph *graph, uint32_t count)
{
    host_job **at = &graph->slow;
    for (; *at && count > 0; count--)
        at = &(*at)->next;
    while (*at) {
        host_job *copy = *at;
        *at = copy->next;
        free(copy);
    }
}

void host_slow_note(const host_job *job)
{
    const host_statement *statement = &job->statement;
    if (!statement->timed || job->started_ns == 0 ||
        pf_schedule_between(job->submitted_ns, job->ended_ns) < HOST_SLOW_NS)
        return;
    host_log("info", "slow-statement", "graph=%u command=%s fingerprint=%016" PRIx64 " ms=%" PRId64 " by=%s",
             job->graph->number, job->command->name, statement->fingerprint,
             (job->ended_ns - job->submitted_ns) / 1000000, host_job_caller(job).text);
    const size_t size = statement->masked ? strlen(statement->masked) + 1 : 0;
    host_job *copy = malloc(sizeof *copy + size); /* only to be listed: it owns nothing but the text that follows it */
    if (!copy)
        return;
    *copy = *job;
    copy->statement.masked = statement->masked ? memcpy(copy + 1, statement->masked, size) : NULL;
    copy->next = job->graph->slow;
    job->graph->slow = copy;
    host_slow_trim(job->graph, SLOW_KEPT);
}

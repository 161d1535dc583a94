/*
 * What a client learns of a job: its description, its output as it comes, and the reply when it has ended.
 */
#include "host/copier/bookmarks.h"
#include "host/disk/change.h"
#include "host/scheduler/scheduler.h"
#include "host/socket/rpc.h"
#include "ops/advice.h"
#include "platform/check.h"
#include "store/format/utf8.h"
#include "store/value/scalar.h"
#include <stdlib.h>
#include <string.h>

/* ---- what a job says ---- */

/* As text under `name`; but if the client accepts it, bytes that text would not preserve go under "base64". */
static void put_output(st_json *json, const char *name, const uint8_t *bytes, size_t length, bool binary)
{
    static char encoded[(HOST_OUTPUT_KEPT + 2) / 3 * 4];
    PF_ALWAYS(length <= HOST_OUTPUT_KEPT);
    if (binary && length > 0 && (memchr(bytes, 0, length) || !st_utf8_is_valid(bytes, length))) {
        st_json_name(json, "base64");
        st_json_bytes_text(json, encoded, st_format_base64(bytes, length, encoded));
    } else {
        st_json_name(json, name);
        st_json_lossy_text(json, length > 0 ? (const char *)bytes : "", length);
    }
}

/* Writes a duration as seconds with up to three decimals. Every reply has two, and printing them as doubles would take
 * longer than the rest of the reply. */
static void put_seconds(st_json *json, const char *name, int64_t nanoseconds)
{
    char text[24];
    char *first = text + sizeof text, *end = first;
    uint64_t milliseconds = nanoseconds > 0 ? (uint64_t)nanoseconds / 1000000 : 0;
    for (unsigned place = 0; place <= 3 || milliseconds > 0; place++, milliseconds /= 10) {
        if (place == 3)
            *--first = '.';
        *--first = (char)('0' + milliseconds % 10);
    }
    while (end[-1] == '0')
        end--;
    if (end[-1] == '.')
        end--;
    st_json_name(json, name);
    st_json_raw(json, first, (size_t)(end - first));
}

static void put_fingerprint(st_json *json, uint64_t fingerprint)
{
    char digits[17] = "";
    for (unsigned i = 16; i-- > 0; fingerprint >>= 4)
        digits[i] = "0123456789abcdef"[fingerprint & 15];
    op_put_text(json, "fingerprint", digits);
}

void host_rpc_put_job(st_json *json, const host_job *job)
{
    int64_t now = pf_monotonic_ns();
    int64_t began = job->started_ns ? job->started_ns : job->state == HOST_ENDED ? job->ended_ns : now;
    int64_t ended = job->state == HOST_ENDED ? job->ended_ns : now;
    st_json_name(json, "job");
    st_json_id(json, &job->id);
    st_json_name(json, "graph");
    if (job->graph)
        st_json_text(json, job->graph->config.name);
    else
        st_json_null(json);
    if (job->graph && host_is_change(job->command))
        op_put_id(json, "graph_id", &job->graph->id);
    if (job->keep_until)
        host_put_time(json, "restorable_until", (int64_t)job->keep_until * 1000000);
    if (job->repeated)
        op_put_bool(json, "repeated", true);
    st_json_name(json, "command");
    st_json_text(json, job->command->name);
    if (job->statement.fingerprint)
        put_fingerprint(json, job->statement.fingerprint);
    st_json_name(json, "state");
    st_json_text(json, host_state_name(job));
    if (job->code != SLUICE_OK) {
        op_put_text(json, "code", sluice_status_name(job->code));
        op_put_text(json, "reason", job->reason);
    }
    st_json_name(json, "operation_id");
    st_json_id(json, &job->operation);
    st_json_name(json, "user");
    if (job->user == HOST_TOKEN_USER)
        st_json_null(json);
    else
        st_json_unsigned(json, job->user);
    st_json_named_text(json, "actor", job->actor);
    st_json_name(json, "attempts");
    st_json_unsigned(json, job->attempts);
    st_json_name(json, "workers");
    st_json_unsigned(json, job->workers);
    st_json_name(json, "maintenance");
    st_json_bool(json, job->low);
    put_seconds(json, "waited_seconds", began - job->submitted_ns);
    put_seconds(json, "seconds", job->started_ns ? ended - began : 0);
}

/* The result of a read is its output, so a part of it is an error. A write keeps its exit status. */
bool host_rpc_result_is_lost(const host_job *job)
{
    return job->reads && job->truncated[0];
}

static bool is_truncated(const host_job *job)
{
    return job->truncated[0] || job->truncated[1];
}

/* `waiter`: how the client takes the output; NULL if it wants none. */
void host_rpc_answer_job(host_server *host, host_client *client, const pf_buffer *id, const host_job *job,
                         const host_waiter *waiter)
{
    bool with_output = waiter && !waiter->streams, missed = waiter && waiter->missed;
    st_json json;
    if (waiter && waiter->framed && job->state == HOST_ENDED && job->failed.code == SLUICE_OK) {
        (void)host_bookmarks_issue(host, job); /* the gateway finds the bookmark in the output */
        host_rpc_put_frame(host, client, &(host_framed_reply){.kind = HOST_REPLY_END, .exit = (uint32_t)job->exit});
        return;
    }
    host_rpc_begin(&json, client, id);
    if (job->state == HOST_ENDED && job->failed.code != SLUICE_OK) {
        host_rpc_put_error(&json, &job->failed,
                           job->operation_given || op_is_idempotent(&(op_call){.op = job->command}),
                           job->wants_attempt_outcome);
    } else if (job->hold.manages) {
        PF_ASSERT(job->state == HOST_ENDED);
        st_json_name(&json, "result");
        st_json_raw(&json, (const char *)job->output[0].data, job->output[0].length);
    } else if (waiter && job->binary && !waiter->binary) {
        sluice_error error = {0};
        (void)pf_fail(&error, SLUICE_USAGE, "the result is binary, and this client accepts only text");
        pf_hint(&error, "choose a text format, or submit it with \"binary\": true to receive base64");
        host_rpc_put_error(&json, &error, false, false);
    } else if (with_output && host_rpc_result_is_lost(job)) {
        sluice_error error = {0};
        (void)pf_fail(&error, SLUICE_RESOURCE_LIMIT, "the result exceeds the %u bytes that the host keeps for a job",
                      HOST_OUTPUT_KEPT);
        pf_hint(&error, "submit it with \"stream\": true");
        host_rpc_put_error(&json, &error, false, false);
    } else {
        st_json_name(&json, "result");
        st_json_object(&json);
        host_rpc_put_job(&json, job);
        if (job->state == HOST_ENDED) {
            st_json_name(&json, "exit");
            st_json_number(&json, job->exit);
            const pf_id *bookmark = host_bookmarks_issue(host, job);
            if (bookmark)
                op_put_id(&json, "bookmark", bookmark);
        }
        if (job->state == HOST_ENDED && with_output) {
            put_output(&json, "stdout", job->output[0].data, job->output[0].length, waiter->binary);
            put_output(&json, "stderr", job->output[1].data, job->output[1].length, false);
        }
        if (missed || (with_output && is_truncated(job))) {
            st_json_name(&json, "truncated");
            st_json_bool(&json, true);
        }
        st_json_object_end(&json);
    }
    host_rpc_end(host, client, &json);
}

/* Answers the waiter at *link and removes it from the list. */
static void answer_waiter(host_server *host, const host_job *job, host_waiter **link)
{
    host_waiter *waiter = *link;
    *link = waiter->next;
    host_rpc_answer_job(host, waiter->client, &waiter->id, job, waiter);
    waiter->client->waits--;
    pf_buffer_free(&waiter->id);
    free(waiter);
}

/* The answer of a job that has ended, to everyone who waits for it; they are its waiters no more. */
static void answer_waiters(host_server *host, host_job *job)
{
    while (job->waiters)
        answer_waiter(host, job, &job->waiters);
}

static void put_notification(host_server *host, const host_waiter *waiter, host_job *job, unsigned stream,
                             const uint8_t *bytes, size_t length)
{
    st_json json;
    host_client *client = waiter->client;
    job->streamed |= stream == 0;
    if (waiter->framed) {
        const host_framed_reply reply = {
            .kind = (host_reply_kind)stream, .attempt = job->attempts, .bytes = bytes, .length = length};
        host_rpc_put_frame(host, client, &reply);
        return;
    }
    st_json_begin(&json, &client->out);
    st_json_object(&json);
    st_json_name(&json, "jsonrpc");
    st_json_text(&json, "2.0");
    st_json_name(&json, "method");
    st_json_text(&json, "output");
    st_json_name(&json, "params");
    st_json_object(&json);
    st_json_name(&json, "job");
    st_json_id(&json, &job->id);
    st_json_name(&json, "stream");
    st_json_number(&json, (int64_t)stream + 1);
    op_put_number(&json, "attempt", job->attempts);
    put_output(&json, "text", bytes, length, waiter->binary && stream == 0);
    st_json_object_end(&json);
    host_rpc_end(host, client, &json);
}

/* Sends output to the waiters that stream. The others get an error once a read's result exceeds what is kept. */
static void send_to_waiters(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length)
{
    for (host_waiter **link = &job->waiters; *link;) {
        if ((!(*link)->streams && host_rpc_result_is_lost(job)) || (job->binary && !(*link)->binary)) {
            answer_waiter(host, job, link);
            host_job_waiter_left(host, job);
            continue;
        }
        if ((*link)->streams && length > 0)
            put_notification(host, *link, job, stream, bytes, length);
        link = &(*link)->next;
    }
}

/* ---- waiting ---- */

sluice_status host_rpc_wait_for(const rpc_request *request, host_job *job, bool streams, sluice_error *err)
{
    host_client *client = request->client;
    if (request->id.length == 0)
        return SLUICE_OK;
    const bool framed = host_is_frame(request->line, request->length);
    const bool binary = framed || host_rpc_is_true(request, "binary", false);
    if (job->state == HOST_ENDED || host_rpc_result_is_lost(job) || (job->binary && !binary)) {
        host_rpc_answer_job(request->host, client, &request->id, job,
                            &(host_waiter){.binary = binary, .framed = framed});
        return SLUICE_OK;
    }
    if (client->waits >= HOST_WAITS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "%u requests of this connection wait for jobs", client->waits);
    host_waiter *waiter = calloc(1, sizeof *waiter);
    if (!waiter || pf_buffer_append(&waiter->id, request->id.data, request->id.length, err) != SLUICE_OK) {
        free(waiter);
        return pf_fail_memory(err);
    }
    waiter->client = client;
    waiter->streams = streams;
    waiter->binary = binary;
    waiter->framed = framed;
    waiter->missed = streams && is_truncated(job);
    waiter->next = job->waiters;
    job->waiters = waiter;
    job->answer_waiters = answer_waiters;
    job->send_to_waiters = send_to_waiters;
    client->waits++;
    for (unsigned stream = 0; streams && stream < 2; stream++) { /* what was said before */
        if (job->output[stream].length > 0)
            put_notification(request->host, waiter, job, stream, job->output[stream].data, job->output[stream].length);
    }
    return SLUICE_OK;
}

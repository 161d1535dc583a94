/*
 * Any bytes from a Bolt client, and any output from a runner: the host here returns a statement's own text as its rows,
 * or else its parameters. A session's memory is bounded, it sends only whole messages, and its responses do not depend
 * on how the bytes arrive, unless a RESET overtakes. PackStream that was read is written and read again as the same values.
 */
#include "host/bolt/session.h"
#include "host/request/frame.h"
#include "support.h"

static sluice_status log_on(bolt_session *session)
{
    return session->home.graph[0] == 'x' ? pf_fail(&session->error, SLUICE_PERMISSION, "refused") : SLUICE_OK;
}

/* The supervisor must accept whatever a session sends. */
static const st_node *parse_request(const pf_buffer *frame, host_message *ret_message)
{
    const size_t length = frame->length - 1;
    fuzz_demand(host_find_message_end(frame->data, frame->length) == frame->data + length);
    fuzz_demand(host_message_parse((const char *)frame->data, length, ret_message, &(const char *){NULL}, NULL) ==
                SLUICE_OK);
    return op_member(op_member(ret_message->root, "params"), "request");
}

static sluice_status submit(bolt_session *session, const pf_buffer *frame, const pf_scratch *bundle,
                            bolt_result *result)
{
    static const char summary[] =
        "\n{\"mark\":\"0\",\"kept\":\"1\",\"changes\":{\"nodes_created\":1},\"warnings\":[\"w\"]}\n";
    host_message message;
    const st_node *request = parse_request(frame, &message);
    const char *text = op_member_text(request, "query"),
               *rows = *text == '[' || bundle ? text : op_member_text(request, "params");
    const char *const parts[] = {"[\"a\"]\n", rows, summary};
    sluice_status status = *text == '!' ? pf_fail(&session->error, SLUICE_WRITE_CONFLICT, "conflict") : SLUICE_OK;
    for (size_t i = 0; i < 3 && status == SLUICE_OK; i++)
        status = host_spool_add(&result->spool, parts[i], strlen(parts[i]), &session->error);
    (void)bolt_session_sees_reset(session);
    host_message_free(&message);
    return status;
}

static void notify(bolt_session *session, const pf_buffer *frame)
{
    host_message message;
    const char *kept = op_member_text(op_member(parse_request(frame, &message), "transaction"), "resume");
    fuzz_demand(session->transaction.begun && kept && strcmp(kept, "1") == 0);
    host_message_free(&message);
}

static uint64_t responses; /* a digest of their tags */

static sluice_status flush(bolt_session *session)
{
    static const char refusal[] = "HTTP/1.1 400 ";
    const pf_buffer *out = &session->out;
    size_t at = responses == 0 && out->length > 0 ? 4 : 0; /* the version */
    if (at > 0 && out->length >= sizeof refusal && memcmp(out->data, refusal, sizeof refusal - 1) == 0) {
        fuzz_demand(session->state == BOLT_CLOSED); /* a client of HTTP gets this answer, and nothing else */
        at = out->length;
    }
    responses += at;
    for (size_t size = 0; at < out->length; at += 2 + size) {
        fuzz_demand(at + 2 <= out->length);
        responses = size == 0 ? (responses * 31 + out->data[at + 3]) | 1 : responses;
        size = (size_t)out->data[at] << 8 | out->data[at + 1];
    }
    fuzz_demand(at == out->length);
    session->out.length = 0;
    return SLUICE_OK;
}

static void record(bolt_session *session, const char *operation)
{
    fuzz_demand(*operation && !session->fields);
}

static void set_converting(bolt_session *session, bool converts)
{
    fuzz_demand(converts ? session->state >= BOLT_READY : session->arena.bytes <= (size_t)256 << 10);
}

static uint64_t converse(const uint8_t *data, size_t size, size_t step)
{
    static const bolt_port port = {log_on, log_on, submit, notify, flush, record, log_on, set_converting, NULL};
    static char address[] = "127.0.0.1:1";
    bolt_session session = {.port = &port,
                            .may_fail_over = true,
                            .config =
                                &(host_api_config){.listen = address, .server_agent = "S", .max_statement = 1 << 20}};
    responses = 0;
    for (size_t at = 0; at < size && session.state != BOLT_CLOSED; at += step) {
        fuzz_demand(pf_buffer_append(&session.in, data + at, step, NULL) == SLUICE_OK);
        bolt_session_serve(&session);
        fuzz_demand(session.state >= BOLT_READY || host_spool_size(&session.message) <= BOLT_ANONYMOUS_MAX);
    }
    bolt_session_free(&session);
    return responses;
}

static void round_trip(const uint8_t *data, size_t size)
{
    pf_arena arena = {0};
    qy_context cx = {.arena = &arena, .err = &(sluice_error){0}};
    pf_buffer json = {0}, packed = {0};
    qy_value first, second;
    /* The second message adds a level. */
    if (bolt_unpack(&cx, data, size, true, &first) == SLUICE_OK && first.depth < QY_DEPTH_MAX - 2) {
        fuzz_demand(qy_to_json(&cx, first, QY_JSON_TAGGED, &json) == SLUICE_OK);
        fuzz_demand(pf_buffer_append_text(&packed, "\xB1\x71", NULL) == SLUICE_OK);
        fuzz_demand(bolt_pack(&cx, (bolt_dialect){0}, (const char *)json.data, json.length, &packed) == SLUICE_OK);
        fuzz_demand(bolt_unpack(&cx, packed.data, packed.length, true, &second) == SLUICE_OK);
        fuzz_demand(qy_order(first, second.items[0]) == 0);
    }
    fuzz_demand(arena.bytes <= 256 * size + ((size_t)256 << 10));
    qy_context_free(&cx);
    pf_arena_free(&arena);
    pf_buffer_free(&json);
    pf_buffer_free(&packed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    round_trip(data, size);
    const uint64_t at_once = converse(data, size, size);
    fuzz_demand(converse(data, size, 1) == at_once || memmem(data, size, "\xB0\x0F", 2));
    return 0;
}

#include "host/access/access.h"
#include "host/bolt/operator.h"
#include "platform/reason.h"
#include <inttypes.h>
#include <stdio.h>

#define HANDSHAKE_BYTES 20u /* a magic number and four offers */
#define MINOR_MAX       4u  /* of both major versions */
#define PAUSE_FACTOR    20u /* times `idle_seconds`, for a client that is working between its messages */

enum {
    GOODBYE = 0x02,
    RESET = 0x0F,
    RUN = 0x10,
    ROLLBACK = 0x13,
    LOGOFF = 0x6B,
    SUCCESS = 0x70,
    IGNORED = 0x7E,
    FAILURE = 0x7F
};

/* ---- responses ---- */

static void begin_reply(bolt_session *session)
{
    session->reply_text.length = 0;
    st_json_begin(&session->reply, &session->reply_text);
    st_json_object(&session->reply);
}

static sluice_status send_reply(bolt_session *session, uint8_t tag)
{
    st_json_object_end(&session->reply);
    PF_TRY(st_json_end(&session->reply, false, &session->error));
    return bolt_send(session, tag, (const char *)session->reply_text.data, session->reply_text.length);
}

/* Only a new connection follows a name or a load balancer to the new primary. A client that has chosen a standby by
 * bolt:// keeps its connection, and so does one that merely waits for a standby to catch up. */
static bool needs_other_host(const bolt_session *session)
{
    const sluice_error *error = &session->error;
    if (session->role == HOST_STANDBY)
        return session->routes && error->code == SLUICE_FENCED;
    return pf_has_detail(error, "role", NULL);
}

static void send_failure(bolt_session *session)
{
    const bolt_change *change = session->transaction.change;
    if (change && change->is_made && change->has_effect) /* only fetching its rows has failed */
        session->error.committed = session->error.acknowledged = SLUICE_TRUE;
    const char *code = session->code ? session->code : bolt_code_of(&session->error, session->transaction.keyed);
    /* A driver retries the first code at the same host, and drops the host from its table at the second. */
    if (strcmp(code, BOLT_BOOKMARK_TIMEOUT) == 0 && session->routes && session->readers != HOST_READERS_STAY)
        code = BOLT_UNAVAILABLE;
    const bool goes_on = (session->state == BOLT_READY || session->state == BOLT_FAILED) &&
                         strcmp(code, BOLT_INVALID) != 0 && strcmp(code, BOLT_UNAUTHORIZED) != 0;
    session->must_reconnect |= needs_other_host(session);
    bolt_transaction_end(session);
    if (session->state == BOLT_CLOSED)
        return;
    begin_reply(session);
    bolt_put_failure(&session->reply, &session->error, code);
    session->state = send_reply(session, FAILURE) == SLUICE_OK && goes_on ? BOLT_FAILED : BOLT_CLOSED;
}

/* ---- messages of the connection ---- */

static sluice_status log_on(bolt_session *session)
{
    const qy_value secret = bolt_member(session->fields[0], "credentials", QY_STRING);
    session->home = (bolt_database){.graph = BOLT_ANY_GRAPH};
    if (secret.length == 0)
        return host_fail_unauthenticated("the client sent no token", &session->error);
    if (!bolt_parse_database(bolt_member(session->fields[0], "principal", QY_STRING), &session->home))
        return host_fail_unauthenticated("the user is not GRAPH or GRAPH/BRANCH", &session->error);
    bolt_format_database(&session->home, session->user); /* before the port names the graph */
    const pf_sha256 digest = pf_sha256_of(secret.text, secret.length);
    pf_sha256_text(&digest, session->token);
    PF_TRY(session->port->log_on(session));
    session->state = BOLT_READY;
    return SLUICE_OK;
}

/* A driver for Bolt 4 may ask for the datetimes of Bolt 5, which are not ambiguous when clocks are set back. */
static void accept_utc_patch(bolt_session *session)
{
    if (!session->dialect.counts_local_seconds ||
        !bolt_list_has(bolt_member(session->fields[0], "patch_bolt", QY_LIST), "utc"))
        return;
    session->dialect.counts_local_seconds = false;
    op_put_json(&session->reply, "patch_bolt", "[\"utc\"]");
}

static sluice_status hello(bolt_session *session)
{
    char id[32];
    (void)snprintf(id, sizeof id, "bolt-%" PRIu64, session->number);
    op_put_text(&session->reply, "server", session->config->server_agent);
    op_put_text(&session->reply, "connection_id", id);
    accept_utc_patch(session);
    session->mute = bolt_read_mute(session->fields[0], (bolt_mute){0});
    session->routes = bolt_member(session->fields[0], "routing", QY_MAP).kind == QY_MAP;
    session->expects_heartbeats = session->routes && session->may_fail_over;
    if (session->expects_heartbeats) { /* without a limit, a driver waits for a frozen host for ever */
        op_put_object(&session->reply, "hints");
        op_put_number(&session->reply, "connection.recv_timeout_seconds", session->config->idle_seconds);
        st_json_object_end(&session->reply);
    }
    session->state = BOLT_LOGON;
    return session->version <= BOLT_VERSION(5, 0) ? log_on(session) : SLUICE_OK;
}

static sluice_status log_off(bolt_session *session)
{
    session->token[0] = '\0';
    session->state = BOLT_LOGON;
    return SLUICE_OK;
}

static sluice_status reset(bolt_session *session)
{
    bolt_transaction_end(session);
    session->expired = 0;
    session->state = BOLT_READY;
    return SLUICE_OK;
}

static sluice_status ignore(bolt_session *session)
{
    (void)session;
    return SLUICE_OK;
}

/* ---- requests ---- */

enum { AT_HELLO = 1, AT_LOGON = 2, AT_REST = 4, BEGUN = 8, FETCHING = 16, AT_FAILURE = 32 };

static const struct request {
    uint8_t tag;
    unsigned phases;    /* in which it may come */
    const char *fields; /* m: a map; s: a string; ?: anything */
    bolt_handler *handle;
    const char *operation; /* for the log and the metrics; NULL: only if it fails */
} requests[] = {
    {RUN, AT_REST | BEGUN, "smm", bolt_run, "query"},
    {0x3F, BEGUN | FETCHING, "m", bolt_pull, NULL},
    {0x2F, BEGUN | FETCHING, "m", bolt_discard, NULL},
    {0x11, AT_REST, "m", bolt_begin, NULL},
    {0x12, BEGUN, "", bolt_commit, "commit"},
    {ROLLBACK, BEGUN, "", reset, NULL},
    {RESET, AT_REST | BEGUN | FETCHING | AT_FAILURE, "", reset, NULL},
    {0x01, AT_HELLO, "m", hello, NULL},
    {0x6A, AT_LOGON, "m", log_on, "logon"},
    {LOGOFF, AT_REST, "", log_off, NULL},
    {0x66, AT_REST, "m??", bolt_route, NULL},
    {0x54, AT_REST, "?", ignore, NULL}, /* TELEMETRY */
};

static unsigned phase_of(const bolt_session *session)
{
    if (session->state != BOLT_READY)
        return session->state == BOLT_HELLO ? AT_HELLO : session->state == BOLT_LOGON ? AT_LOGON : AT_FAILURE;
    return session->transaction.begun ? BEGUN : session->transaction.cursor_count > 0 ? FETCHING : AT_REST;
}

static sluice_status unpack(bolt_session *session, qy_value *ret_fields)
{
    uint8_t *bytes = session->message.tail.data;
    if (session->message.file) {
        session->port->set_converting(session, true);
        PF_TRY(PF_ARENA_NEW(&session->arena, bytes, session->received, &session->error));
        PF_TRY(host_spool_read(&session->message, 0, bytes, session->received, &session->error));
    }
    return bolt_unpack(&session->cx, bytes, session->received, session->state == BOLT_READY, ret_fields);
}

static sluice_status handle(bolt_session *session, const struct request *request)
{
    qy_value fields;
    if (session->expired && request && request->tag != RESET && request->tag != ROLLBACK) {
        pf_fail(&session->error, SLUICE_TIMEOUT,
                "the transaction or result was unused for over %u s, and has been discarded", session->expired);
        pf_hint(&session->error, "pause less, or ask the host's operator to set \"idle_seconds\" above %u",
                session->expired);
        return SLUICE_TIMEOUT;
    }
    if (!request || !(session->expired || request->phases & phase_of(session)))
        return bolt_refuse(session, SLUICE_USAGE, BOLT_INVALID, "this message is unknown, or not allowed now");
    if (session->refused)
        return session->error.code;
    sluice_status status = unpack(session, &fields);
    session->code = status == SLUICE_INPUT_SYNTAX && !session->error.details[0] ? BOLT_INVALID : NULL;
    PF_TRY(status);
    bool fits = fields.length == strlen(request->fields);
    for (size_t i = 0; fits && i < fields.length; i++)
        fits = request->fields[i] == '?' || fields.items[i].kind == (request->fields[i] == 'm' ? QY_MAP : QY_STRING);
    if (!fits)
        return bolt_refuse(session, SLUICE_USAGE, BOLT_INVALID, "the message has the wrong fields");
    session->fields = fields.items;
    begin_reply(session);
    return request->handle(session);
}

static void answer(bolt_session *session)
{
    const uint8_t tag = session->tag;
    const struct request *request = NULL;
    for (size_t i = 0; i < sizeof requests / sizeof *requests && !request; i++)
        request = requests[i].tag == tag ? &requests[i] : NULL;
    session->cx = (qy_context){.arena = &session->arena, .err = &session->error};
    session->code = NULL;
    session->began_ns = pf_monotonic_ns();
    if (!session->refused)
        pf_error_clear(&session->error);
    /* A RESET overtakes earlier messages, but never leaves the connection with a token that it has given up. */
    if (session->state == BOLT_READY && tag != LOGOFF && bolt_session_sees_reset(session))
        session->state = BOLT_FAILED;
    if (tag == GOODBYE || (tag == RESET && session->must_reconnect)) { /* by now the client has read the failure */
        session->state = BOLT_CLOSED;
    } else if (session->state == BOLT_FAILED && tag != RESET) {
        session->state = bolt_send(session, IGNORED, NULL, 0) == SLUICE_OK ? BOLT_FAILED : BOLT_CLOSED;
    } else {
        const sluice_status status = handle(session, request);
        bolt_release_message(session);
        const bool failed = status != SLUICE_OK || send_reply(session, SUCCESS) != SLUICE_OK;
        if (failed)
            send_failure(session);
        if (failed || request->operation)
            session->port->record(session, request && request->operation ? request->operation : "-");
    }
    bolt_release_message(session);
    pf_buffer_reuse(&session->packed);
    pf_buffer_reuse(&session->reply_text);
    session->refused = false;
    session->tag = 0;
    session->active_ns = pf_monotonic_ns();
}

/* ---- framing ---- */

/* An offer is a reserved byte, a count of earlier minor versions, a minor and a major version. The first usable offer
 * of the highest major version wins. */
static void shake_hands(bolt_session *session)
{
    const uint8_t *bytes = session->in.data;
    uint8_t chosen[4] = {0};
    if (!bolt_answer_http(session))
        return;
    session->taken = HANDSHAKE_BYTES;
    session->state = BOLT_CLOSED;
    if (memcmp(bytes, "\x60\x60\xB0\x17", 4) != 0)
        return;
    for (const uint8_t *offer = bytes + 4; offer < bytes + HANDSHAKE_BYTES; offer += 4) {
        if ((offer[3] == 4 || offer[3] == 5) && offer[3] > chosen[3] && offer[2] <= MINOR_MAX + offer[1]) {
            chosen[2] = offer[2] < MINOR_MAX ? offer[2] : MINOR_MAX;
            chosen[3] = offer[3];
        }
    }
    session->version = BOLT_VERSION(chosen[3], chosen[2]);
    session->dialect = (bolt_dialect){.lacks_element_ids = chosen[3] == 4,
                                      .counts_local_seconds = chosen[3] == 4,
                                      .has_neo4j_ids = session->config->neo4j_ids};
    if (pf_buffer_append(&session->out, chosen, sizeof chosen, NULL) == SLUICE_OK && chosen[3])
        session->state = BOLT_HELLO;
}

static sluice_status keep_input(bolt_session *session, const uint8_t *bytes, size_t size)
{
    const size_t most = session->state < BOLT_READY ? BOLT_ANONYMOUS_MAX : BOLT_MESSAGE_MAX;
    if (session->state >= BOLT_READY && session->tag == RUN) {
        if (session->transaction.bytes + session->received > session->config->max_statement)
            return host_refuse_statement_size(session->config->max_statement, &session->error);
    } else if (session->received > most) {
        return pf_fail(&session->error, SLUICE_RESOURCE_LIMIT, "a message has at most %zu bytes", most);
    }
    PF_TRY(host_spool_add(&session->message, bytes, size, &session->error));
    if (session->received / HOST_SPOOL_TAIL > (session->received - size) / HOST_SPOOL_TAIL)
        session->active_ns = pf_monotonic_ns(); /* a slow upload is not idle, but a trickle is */
    const bool spills = session->message.file || (session->tag == RUN && session->transaction.statements.file);
    return spills ? session->port->hold(session) : SLUICE_OK;
}

/* Takes the size of a chunk, or its bytes. False if more input is needed. */
static bool take_input(bolt_session *session)
{
    const size_t left = session->in.length - session->taken;
    if (left < (session->chunk ? 1u : 2u))
        return false;
    const uint8_t *bytes = session->in.data + session->taken;
    if (session->chunk == 0) {
        session->taken += 2;
        session->chunk = (size_t)bytes[0] << 8 | bytes[1];
        if (session->chunk == 0 && session->received > 0) /* alone, an empty chunk is a heartbeat */
            answer(session);
        return true;
    }
    const size_t size = left < session->chunk ? left : session->chunk;
    if (session->received < 2 && session->received + size >= 2)
        session->tag = bytes[1 - session->received];
    session->received += size;
    session->taken += size;
    session->chunk -= size;
    if (!session->refused && (session->refused = keep_input(session, bytes, size) != SLUICE_OK))
        host_spool_clear(&session->message);
    return true;
}

void bolt_session_free_buffers(bolt_session *session)
{
    pf_buffer *const buffers[] = {&session->in, &session->out, &session->reply_text, &session->packed};
    for (size_t i = 0; i < sizeof buffers / sizeof(pf_buffer *); i++)
        pf_buffer_free(buffers[i]);
    host_spool_free(&session->message);
    pf_arena_free(&session->arena);
}

void bolt_session_serve(bolt_session *session)
{
    if (session->state == BOLT_HANDSHAKE && session->in.length >= HANDSHAKE_BYTES)
        shake_hands(session);
    while (session->state != BOLT_HANDSHAKE && session->state != BOLT_CLOSED && take_input(session))
        continue;
    session->in.length -= session->taken;
    if (session->taken > 0)
        memmove(session->in.data, session->in.data + session->taken, session->in.length);
    session->taken = 0;
    session->vouched = false;
    if (session->port->flush(session) != SLUICE_OK)
        session->state = BOLT_CLOSED;
}

bool bolt_session_sees_reset(const bolt_session *session)
{
    static const uint8_t message[] = {0, 2, BOLT_STRUCTURE, RESET, 0, 0};
    size_t size = 0;
    for (size_t at = session->taken; at + sizeof message <= session->in.length; at += 2 + size) {
        const uint8_t *bytes = session->in.data + at;
        if (size == 0 && memcmp(bytes, message, sizeof message) == 0)
            return true;
        size = (size_t)bytes[0] << 8 | bytes[1];
    }
    return false;
}

static bool is_receiving(const bolt_session *session)
{
    return session->in.length + session->chunk + session->received > 0;
}

bool bolt_session_is_busy(const bolt_session *session)
{
    return is_receiving(session) || session->transaction.begun || session->transaction.cursor_count > 0;
}

static bool has_unfetched_rows(const bolt_session *session)
{
    for (uint32_t i = 0; i < session->transaction.cursor_count; i++)
        if (bolt_result_has_line(&session->transaction.cursors[i].result))
            return true;
    return false;
}

/* A driver's caller works through 1,000 rows between two fetches, and may call other services between two statements.
 * A configured `idle_seconds` is the operator's limit on the latter. */
uint32_t bolt_session_idle_limit(const bolt_session *session)
{
    const host_api_config *config = session->config;
    if (is_receiving(session) || (config->has_idle_seconds && !has_unfetched_rows(session)))
        return config->idle_seconds;
    return PAUSE_FACTOR * config->idle_seconds;
}

void bolt_session_expire(bolt_session *session, uint32_t limit)
{
    session->state = is_receiving(session) ? BOLT_CLOSED : session->state;
    session->expired = limit;
    bolt_transaction_end(session);
}

void bolt_session_free(bolt_session *session)
{
    bolt_transaction_end(session);
    bolt_session_free_buffers(session);
}

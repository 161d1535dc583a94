/*
 * HTTP on the Bolt port (session.h). A peer asks for the term in this way (host/failover/term_proof.h), because this is
 * the only address that hosts know of each other. Any other request comes from a client with the wrong port.
 */
#include "host/bolt/session.h"
#include "host/failover/term_proof.h"
#include <ctype.h>

#define QUESTION "GET " HOST_TERM_PATH

/* Without memory, the connection just closes. */
static void respond(bolt_session *session, const char *status, const char *type, const char *body, size_t length)
{
    (void)pf_buffer_append_format(
        &session->out, NULL, "HTTP/1.1 %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\nConnection: close\r\n\r\n%.*s",
        status, type, length, (int)length, body);
}

/* In the form of the HTTP API's errors. */
static void refuse(bolt_session *session)
{
    st_json *json = &session->reply;
    pf_fail(&session->error, SLUICE_USAGE, "this port serves Bolt, not HTTP");
    pf_hint(&session->error, "use the port of \"api\" in the host's configuration, or a Bolt driver without WebSocket");
    st_json_begin(json, &session->reply_text);
    st_json_object(json);
    op_put_object(json, "error");
    op_put_error(json, &session->error);
    st_json_object_end(json);
    st_json_object_end(json);
    if (st_json_end(json, true, NULL) == SLUICE_OK)
        respond(session, "400 Bad Request", "application/json", (const char *)session->reply_text.data,
                session->reply_text.length);
}

static bool answer_peer(bolt_session *session)
{
    char digits[PF_SHA256_TEXT] = "", text[HOST_TERM_ANSWER_BYTES];
    pf_sha256 challenge;
    if (!session->notice || session->in.length < strlen(QUESTION) + sizeof digits)
        return false;
    memcpy(digits, session->in.data + strlen(QUESTION), sizeof digits - 1);
    if (!pf_sha256_parse(digits, &challenge) || host_term_prove(session->notice, &challenge, text, NULL) != SLUICE_OK)
        return false;
    respond(session, "200 OK", "text/plain", text, strlen(text));
    return true;
}

bool bolt_answer_http(bolt_session *session)
{
    const pf_buffer *in = &session->in;
    if (!isupper(in->data[0]) || !isupper(in->data[1]) || !isupper(in->data[2])) /* as a method begins */
        return true;
    const bool is_question = memcmp(in->data, QUESTION, strlen(QUESTION)) == 0;
    if (is_question && in->length < BOLT_ANONYMOUS_MAX && !memmem(in->data, in->length, "\r\n\r\n", 4))
        return false;
    if (!is_question || !answer_peer(session))
        refuse(session);
    return true;
}

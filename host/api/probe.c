/*
 * /healthz and /metrics of `sluice serve GRAPH`, which has no other port for them (host/socket/probe.c).
 *
 * A container's platform sends no token with a probe, so the reply to one holds nothing but an error's code.
 */
#include "host/api/api.h"
#include "host/explorer/explorer.h"
#include "platform/files/temporary.h"
#include <stdio.h>
#include <string.h>

/* Returns the job's failure too. `text` gets its output. */
static sluice_status ask(api_request *request, const char *method, pf_buffer *text, sluice_error *err)
{
    st_tree *tree = NULL;
    const st_node *result = NULL;
    sluice_status status = co_call_ask(*request->link, method, "{}", &tree, &result, err);
    if (status == SLUICE_OK && op_member_number(result, "exit") != 0) {
        const char *code = op_member_text(result, "code");
        status = pf_fail(err, SLUICE_IO, "%s", code ? code : "IO");
    } else if (status == SLUICE_OK) {
        status = pf_buffer_append_text(text, op_member_text(result, "stdout"), err);
    } else {
        pf_fail(err, status, "%s", sluice_status_name(status));
    }
    st_tree_free(tree);
    return status;
}

static sluice_status fail_probe(api_request *request, const char *cause)
{
    return api_refuse(request, MHD_HTTP_SERVICE_UNAVAILABLE, SLUICE_IO, "statements would fail: %s", cause);
}

sluice_status api_answer_health(api_request *request, api_peer *peer, const char *socket)
{
    sluice_error error = {0};
    if (pf_temporary_check(&error) != SLUICE_OK)
        return fail_probe(request, "a temporary file cannot be written");
    if (api_peer_link(peer, socket, &error) != SLUICE_OK)
        return fail_probe(request, "the supervisor does not answer");
    const sluice_status status = ask(request, "probe", &request->pending, &error);
    if (status != SLUICE_OK && status != SLUICE_QUEUE_FULL) /* a restart would not help a busy server */
        return fail_probe(request, error.message);
    request->media = "text/plain";
    return pf_buffer_append_text(&request->pending, "ok\n", &request->error);
}

sluice_status api_answer_metrics(api_request *request, api_peer *peer, const char *socket)
{
    host_role role = HOST_READER;
    (void)snprintf(request->graph, sizeof request->graph, UI_GRAPH);
    PF_TRY(api_read_token(request));
    PF_TRY(api_peer_link(peer, socket, &request->error));
    PF_TRY(api_authorize(request, &role));
    request->accepted = true;
    request->media = "text/plain; version=0.0.4";
    return ask(request, "metrics", &request->pending, &request->error);
}

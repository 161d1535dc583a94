/*
 * The explorer's part of the gateway: the page's files, the trade of a ticket, and the refusal of other sites.
 */
#include "host/explorer/explorer.h"
#include "host/explorer/files.h"
#include "ops/document.h"
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#define BEARER "Bearer "

const ui_file *ui_find_file(const char *name)
{
    for (const ui_file *file = ui_files; file->name; file++)
        if (strcmp(file->name, name) == 0)
            return file;
    return NULL;
}

static const char *header(struct MHD_Connection *http, const char *name)
{
    return mhd.lookup_connection_value(http, MHD_HEADER_KIND, name);
}

/* Another site's page shows its name in Origin, or in Host if it has pointed that name at loopback. Any port will do,
 * because a tunnel may change it. */
static bool is_local(struct MHD_Connection *http)
{
    static const char *const names[] = {"127.0.0.1", "localhost", "[::1]"};
    const char *host = header(http, "Host"), *origin = header(http, "Origin");
    if (!host || (origin && (strncmp(origin, "http://", 7) != 0 || strcmp(origin + 7, host) != 0)))
        return false;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        size_t length = strlen(names[i]);
        if (strncmp(host, names[i], length) == 0 && (host[length] == ':' || host[length] == '\0'))
            return true;
    }
    return false;
}

static bool has_ticket(const ui_session *session)
{
    return session && session->has_ticket;
}

void ui_resolve_graph(const ui_session *session, char *name, size_t size)
{
    if (session && strcmp(name, session->title) == 0)
        (void)snprintf(name, size, "%s", UI_GRAPH);
}

bool ui_intercepts(const ui_session *session, struct MHD_Connection *http, const char *path)
{
    size_t length = strlen(UI_PATH) - 1;
    return (strncmp(path, UI_PATH, length) == 0 && (path[length] == '/' || path[length] == '\0')) ||
           (has_ticket(session) && !is_local(http));
}

static enum MHD_Result send_bytes(struct MHD_Connection *http, unsigned status, const char *type, const void *bytes,
                                  size_t length)
{
    const char *const headers[][2] = {
        {"Content-Type", type},
        {"Cache-Control", "no-store"},
        {"Content-Security-Policy",
         "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; "
         "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"},
        {"X-Content-Type-Options", "nosniff"},
        {"Referrer-Policy", "same-origin"}, /* with no-referrer, a POST's Origin may be "null" */
        {"Cross-Origin-Opener-Policy", "same-origin"},
        {"Cross-Origin-Resource-Policy", "same-origin"},
        {"Location", status == MHD_HTTP_MOVED_PERMANENTLY ? "ui/" : NULL},
        {"Allow", status == MHD_HTTP_METHOD_NOT_ALLOWED ? "GET" : NULL},
        {"Connection", "close"}}; /* it has shown no token, and would delay the gateway's exit */
    struct MHD_Response *response =
        mhd.create_response_from_buffer(length, (void *)(uintptr_t)bytes, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result = MHD_YES;
    if (!response)
        return MHD_NO;
    for (size_t i = 0; i < sizeof headers / sizeof *headers && result == MHD_YES; i++)
        if (headers[i][1])
            result = mhd.add_response_header(response, headers[i][0], headers[i][1]);
    if (result == MHD_YES)
        result = mhd.queue_response(http, status, response);
    mhd.destroy_response(response);
    return result;
}

static enum MHD_Result send_text(struct MHD_Connection *http, unsigned status, const char *text)
{
    return send_bytes(http, status, "text/plain; charset=utf-8", text, strlen(text));
}

static enum MHD_Result send_file(struct MHD_Connection *http, const ui_file *file)
{
    static const char *const types[][2] = {{".html", "text/html; charset=utf-8"},
                                           {".css", "text/css; charset=utf-8"},
                                           {".js", "text/javascript; charset=utf-8"},
                                           {".svg", "image/svg+xml"}};
    for (size_t i = 0; file && i < sizeof types / sizeof *types; i++)
        if (strcmp(strrchr(file->name, '.'), types[i][0]) == 0)
            return send_bytes(http, MHD_HTTP_OK, types[i][1], file->bytes, file->length);
    return send_text(http, MHD_HTTP_NOT_FOUND, "The explorer has no such file.\n");
}

/* Digests are compared, so the time taken reveals nothing. */
static enum MHD_Result trade_ticket(ui_session *session, struct MHD_Connection *http)
{
    const char *given = header(http, "Authorization");
    given = given && strncmp(given, BEARER, strlen(BEARER)) == 0 ? given + strlen(BEARER) : "";
    pf_sha256 digest = pf_sha256_of(given, strlen(given));
    pf_buffer text = {0};
    st_json json;
    if (!pf_sha256_equal(&digest, &session->ticket))
        return send_text(http, MHD_HTTP_FORBIDDEN, "This link is not valid. Open the one that sluice ui printed.\n");
    if (atomic_exchange(&session->used, true))
        return send_text(http, MHD_HTTP_GONE, "This link has been used. Start sluice ui again for a new one.\n");
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_text(&json, "graph", UI_GRAPH);
    op_put_text(&json, "token", session->token);
    op_put_bool(&json, "writes", session->writes);
    st_json_name(&json, "title");
    st_json_lossy_text(&json, session->title, strlen(session->title));
    st_json_object_end(&json);
    enum MHD_Result result = st_json_end(&json, true, NULL) == SLUICE_OK
                                 ? send_bytes(http, MHD_HTTP_OK, "application/json", text.data, text.length)
                                 : MHD_NO;
    pf_buffer_free(&text);
    return result;
}

enum MHD_Result ui_respond(ui_session *session, struct MHD_Connection *http, const char *verb, const char *path)
{
    if (has_ticket(session) && !is_local(http))
        return send_text(http, MHD_HTTP_FORBIDDEN, "Only a page at 127.0.0.1 or localhost may use this address.\n");
    if (strlen(path) < strlen(UI_PATH))
        return send_text(http, MHD_HTTP_MOVED_PERMANENTLY, "");
    const char *name = path + strlen(UI_PATH);
    if (has_ticket(session) && strcmp(name, "session") == 0) /* a GET tells the page that this is no host */
        return strcmp(verb, "POST") == 0 ? trade_ticket(session, http) : send_text(http, MHD_HTTP_OK, "");
    if (strcmp(verb, "GET") != 0 && strcmp(verb, "HEAD") != 0)
        return send_text(http, MHD_HTTP_METHOD_NOT_ALLOWED, "The explorer's files take GET.\n");
    return send_file(http, ui_find_file(*name ? name : "index.html"));
}

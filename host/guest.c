/*
 * The guest hosts of `sluice serve GRAPH` and `sluice ui`: their configurations, and the explorer's session (host/explorer/explorer.h).
 *
 * A guest creates no file, so even SIGKILL leaves nothing behind: the control socket is abstract, and the kernel ends the
 * gateway and the runners with their parent.
 */
#include "host/explorer/explorer.h"
#include "host/explorer/files.h"
#include "host/serve.h"
#include "ops/remote/remote.h"
#include "ops/table.h"
#include "platform/check.h"
#include "platform/files/user_file.h"
#include "platform/net/local_socket.h"
#include "platform/process/process.h"
#include "platform/s3/s3.h"
#include "store/format/utf8.h"
#include "store/graph/graph.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A format for the gateways, and for the token's name, role and digest. */
#define CONFIG(settings)                                                                                               \
    "{\"socket\": \"/\", %s\"graphs\": [{\"path\": \"/\", \"name\": \"" UI_GRAPH "\", " settings                       \
    "\"tokens\": [{\"name\": \"%s\", \"role\": \"%s\", \"sha256\": \"%s\"}]}]}"
/* A format for a gateway's address and port, and then for its further members. */
#define GATEWAY(name, members) "\"" name "\": {\"listen\": \"%s:%u\"" members "}, "
#define PLAIN_TEXT             ", \"proxy\": true" /* lifts the parser's demand for TLS beyond loopback */
/* Drivers pool up to 100 connections each, and nothing else would compact the graph or build its index files. */
#define BOLT_SETTINGS                                                                                                  \
    "\"queue\": 1024, \"maintenance\": {\"every_seconds\": 60, \"optimize\": {\"fragments\": 64, \"edits\": 48}}, "
#define BOLT_MEMBERS ", \"connections\": 1024, \"as_neo4j\": %s, \"neo4j_ids\": %s"

typedef struct ui_guest {
    const ui_options *options;
    char ticket[HOST_SECRET_BYTES];
} ui_guest;

static sluice_status check_graph(const char *path, pf_access access, sluice_error *err)
{
    st_graph *graph = NULL;
    PF_TRY(op_graph_open(path, access, &graph, err));
    st_graph_close(graph);
    return SLUICE_OK;
}

/* So that these faults reach the terminal, and not the page. */
static sluice_status check(const char *path, sluice_error *err)
{
    if (op_is_url(path)) {
        pf_fail(err, SLUICE_USAGE, "ui takes a directory or an s3:// address");
        pf_hint(err, "a host serves the explorer itself: open its path " UI_PATH " in a browser");
        return SLUICE_USAGE;
    }
    if (!ui_find_file("cytoscape.min.js") || !ui_find_file("codemirror.js")) {
        pf_fail(err, SLUICE_UNSUPPORTED_FORMAT,
                "this build lacks Cytoscape.js or CodeMirror, which the explorer needs");
        pf_hint(err, "run scripts/setup --build, then build Sluice again");
        return SLUICE_UNSUPPORTED_FORMAT;
    }
    return check_graph(path, PF_READ, err);
}

static sluice_status replace(char **text, const char *first, const char *second, sluice_error *err)
{
    char *joined = NULL;
    if (asprintf(&joined, "%s%s", first, second) < 0)
        return pf_fail_memory(err);
    free(*text);
    *text = joined;
    return SLUICE_OK;
}

/* The parser supplies the defaults. The two paths are set afterwards, since they need not be valid in a file. */
static sluice_status configure(const char *text, const char *graph, host_config *config, sluice_error *err)
{
    char name[32], *directory = NULL;
    PF_TRY(host_config_parse("guest", "/", text, strlen(text), config, err));
    (void)snprintf(name, sizeof name, "%016llx", (unsigned long long)pf_random_u64());
    PF_TRY(replace(&config->socket, PF_SOCKET_ABSTRACT, name, err));
    if (graph[0] != '/' && !pf_is_s3_url(graph))
        PF_TRY(pf_path_folder("file", &directory, err));
    sluice_status status = replace(&config->graphs[0].path, directory ? directory : "", graph, err);
    free(directory);
    return status;
}

static sluice_status announce(void *context, co_ports ports, sluice_error *err)
{
    const ui_guest *guest = context;
    char link[64 + HOST_SECRET_BYTES];
    (void)snprintf(link, sizeof link, "http://127.0.0.1:%u" UI_PATH "#ticket=%s", ports.http, guest->ticket);
    return guest->options->announce(guest->options->context, link, err);
}

sluice_status ui_serve(const ui_options *options, sluice_error *err)
{
    ui_guest guest = {.options = options};
    host_config config = {0};
    pf_shared_memory memory;
    char digest[PF_SHA256_TEXT], gateway[64], text[512];
    PF_TRY(check(options->graph, err));
    PF_TRY(pf_shared_memory_make(sizeof(ui_session), &memory, err));
    ui_session *session = memory.address;
    session->has_ticket = true;
    session->writes = options->writes;
    (void)snprintf(session->title, sizeof session->title, "%s", options->graph);
    host_token_make(guest.ticket, digest);
    PF_ALWAYS(pf_sha256_parse(digest, &session->ticket));
    host_token_make(session->token, digest); /* runners inherit it, but they have this one graph anyway */
    (void)snprintf(gateway, sizeof gateway, GATEWAY("api", ""), "127.0.0.1", options->port);
    (void)snprintf(text, sizeof text, CONFIG("\"maintenance\": false, "), gateway, "explorer",
                   host_role_names[options->writes ? HOST_WRITER : HOST_READER], digest);
    sluice_status status = configure(text, options->graph, &config, err);
    if (status == SLUICE_OK) {
        config.api.session = session;
        config.graphs[0].read_only = !options->writes;
        status = co_serve_guest(&config, options->run_words, announce, &guest, err);
    }
    host_config_free(&config);
    pf_shared_memory_free(&memory);
    return status;
}

sluice_status bolt_guest_prepare(const char *path, bool *ret_created, sluice_error *err)
{
    sluice_status status = check_graph(path, PF_WRITE, err);
    *ret_created = false;
    if (status != SLUICE_NOT_FOUND && status != SLUICE_UNSUPPORTED_FORMAT) /* the latter also for an empty directory */
        return status;
    pf_error_clear(err);
    op_call init = {.op = &op_init_def, .path = path};
    op_set_number(&init, "open", 1);
    status = op_run(&init, err);
    *ret_created = status == SLUICE_OK;
    if (status != SLUICE_ALREADY_EXISTS)
        return status;
    pf_error_clear(err);
    return check_graph(path, PF_WRITE, err);
}

static sluice_status put_gateways(const bolt_guest_options *options, pf_buffer *text, sluice_error *err)
{
    if (options->serves_http)
        PF_TRY(pf_buffer_append_format(text, err, GATEWAY("api", PLAIN_TEXT), options->address, options->http_port));
    PF_TRY(pf_buffer_append_format(text, err, GATEWAY("bolt", PLAIN_TEXT BOLT_MEMBERS), options->address, options->port,
                                   options->as_neo4j ? "true" : "false", options->neo4j_ids ? "true" : "false"));
    return pf_buffer_append(text, "", 1, err);
}

void ui_name_graph(const char *path, char ret_name[UI_TITLE_BYTES])
{
    size_t end = strlen(path);
    while (end > 0 && path[end - 1] == '/')
        end--;
    size_t start = end;
    while (start > 0 && path[start - 1] != '/')
        start--;
    const char *name = path + start;
    const size_t length = end - start;
    const bool fits_url = length < UI_TITLE_BYTES && strspn(name, ".") < length && st_utf8_is_valid(name, length);
    if (fits_url)
        (void)snprintf(ret_name, UI_TITLE_BYTES, "%.*s", (int)length, name);
    else
        (void)snprintf(ret_name, UI_TITLE_BYTES, "%s", UI_GRAPH);
}

sluice_status bolt_serve_guest(const bolt_guest_options *options, sluice_error *err)
{
    const pf_sha256 hash = pf_sha256_of(options->token, strlen(options->token));
    host_config config = {0};
    ui_session session = {0};
    pf_buffer gateways = {0}, text = {0};
    char digest[PF_SHA256_TEXT];
    sluice_status status;
    pf_sha256_text(&hash, digest);
    PF_GOTO(status, done, put_gateways(options, &gateways, err));
    PF_GOTO(status, done,
            pf_buffer_append_format(&text, err, CONFIG(BOLT_SETTINGS) "%c", (const char *)gateways.data, "serve",
                                    host_role_names[HOST_ADMIN], digest, '\0'));
    PF_GOTO(status, done, configure((const char *)text.data, options->graph, &config, err));
    ui_name_graph(options->graph, session.title);
    config.api.session = &session;
    config.graphs[0].memory = options->memory;
    config.graphs[0].stated |= HOST_SET_MEMORY;
    status = co_serve_guest(&config, options->run_words, options->ready, options->context, err);
    if (status == SLUICE_ALREADY_EXISTS)
        pf_hint(err, "choose another --port%s", options->serves_http ? " or --http-port" : "");
done:
    host_config_free(&config);
    pf_buffer_free(&text);
    pf_buffer_free(&gateways);
    return status;
}

/*
 * `sluice ui`: the configuration and the session of its guest host (host/explorer/explorer.h).
 *
 * It creates no file, so even SIGKILL leaves nothing behind: the control socket is abstract, and the kernel ends the
 * gateway and the runners with their parent.
 */
#include "host/explorer/explorer.h"
#include "host/explorer/files.h"
#include "host/serve.h"
#include "ops/remote/remote.h"
#include "platform/check.h"
#include "platform/files/user_file.h"
#include "platform/net/local_socket.h"
#include "platform/process/process.h"
#include "platform/s3/s3.h"
#include "store/graph/graph.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct ui_guest {
    const ui_options *options;
    char ticket[HOST_SECRET_BYTES];
} ui_guest;

/* So that these faults reach the terminal, and not the page. */
static sluice_status check(const char *path, sluice_error *err)
{
    st_graph *graph = NULL;
    if (op_is_url(path)) {
        pf_fail(err, SLUICE_USAGE, "ui takes a directory or an s3:// address");
        pf_hint(err, "a host serves the explorer itself: open its path " UI_PATH " in a browser");
        return SLUICE_USAGE;
    }
    if (!ui_find_file("cytoscape.min.js")) {
        pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "this build has no Cytoscape.js, which the explorer needs");
        pf_hint(err, "run scripts/setup --build, then build Sluice again");
        return SLUICE_UNSUPPORTED_FORMAT;
    }
    PF_TRY(op_graph_open(path, PF_READ, &graph, err));
    st_graph_close(graph);
    return SLUICE_OK;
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
static sluice_status configure(const ui_options *options, const char *digest, host_config *config, sluice_error *err)
{
    char text[512], name[32], *directory = NULL;
    (void)snprintf(text, sizeof text,
                   "{\"socket\": \"/\", \"api\": {\"listen\": \"127.0.0.1:%u\"}, \"graphs\": [{\"path\": \"/\", "
                   "\"name\": \"" UI_GRAPH "\", \"tokens\": [{\"name\": \"explorer\", \"role\": \"%s\", "
                   "\"sha256\": \"%s\"}]}]}",
                   options->port, host_role_names[options->writes ? HOST_WRITER : HOST_READER], digest);
    PF_TRY(host_config_parse("ui", "/", text, strlen(text), config, err));
    config->graphs[0].read_only = !options->writes;
    (void)snprintf(name, sizeof name, "%016llx", (unsigned long long)pf_random_u64());
    PF_TRY(replace(&config->socket, PF_SOCKET_ABSTRACT, name, err));
    if (options->graph[0] != '/' && !pf_is_s3_url(options->graph))
        PF_TRY(pf_path_folder("file", &directory, err));
    sluice_status status = replace(&config->graphs[0].path, directory ? directory : "", options->graph, err);
    free(directory);
    return status;
}

static sluice_status announce(void *context, uint16_t port, sluice_error *err)
{
    const ui_guest *guest = context;
    char link[64 + HOST_SECRET_BYTES];
    (void)snprintf(link, sizeof link, "http://127.0.0.1:%u" UI_PATH "#ticket=%s", port, guest->ticket);
    return guest->options->announce(guest->options->context, link, err);
}

sluice_status ui_serve(const ui_options *options, sluice_error *err)
{
    ui_guest guest = {.options = options};
    host_config config = {0};
    pf_shared_memory memory;
    char digest[PF_SHA256_TEXT];
    PF_TRY(check(options->graph, err));
    PF_TRY(pf_shared_memory_make(sizeof(ui_session), &memory, err));
    ui_session *session = memory.address;
    session->writes = options->writes;
    (void)snprintf(session->title, sizeof session->title, "%s", options->graph);
    host_token_make(guest.ticket, digest);
    PF_ALWAYS(pf_sha256_parse(digest, &session->ticket));
    host_token_make(session->token, digest); /* runners inherit it, but they have this one graph anyway */
    sluice_status status = configure(options, digest, &config, err);
    config.api.session = session;
    if (status == SLUICE_OK)
        status = co_serve_guest(&config, options->run_words, announce, &guest, err);
    host_config_free(&config);
    pf_shared_memory_free(&memory);
    return status;
}

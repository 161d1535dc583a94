/*
 * The explorer (docs/guides/explorer.md). Its page is a client of the HTTP API and has only the rights of its token, so every
 * gateway serves the page's files to anyone.
 *
 * `sluice ui` is a guest host (host/serve.h) with one graph and one token. The link that it prints has a ticket in its
 * fragment, which a browser sends to no server. The page trades the ticket for the token, and that succeeds once.
 *
 * `sluice serve GRAPH` is a guest too, but its page asks for the token as a host's does. Its graph also answers to the name of
 * its directory, which is the name that its user knows.
 */
#ifndef HOST_EXPLORER_EXPLORER_H
#define HOST_EXPLORER_EXPLORER_H

#include "host/access/access.h"
#include "host/base/mhd.h"

#define UI_TITLE_BYTES 256u
#define UI_PATH        "/v1/ui/"
#define UI_GRAPH       "graph" /* its name in the routes of `sluice ui` */

typedef struct ui_session { /* in shared memory, so that a restarted gateway knows of a used ticket */
    bool has_ticket;        /* false for `sluice serve GRAPH`, which sets only the title */
    pf_sha256 ticket;       /* its digest */
    _Atomic bool used;
    char token[HOST_SECRET_BYTES];
    bool writes;
    char title[UI_TITLE_BYTES]; /* the graph, as the user named it */
} ui_session;

/* The title under `sluice serve GRAPH`: the last part of the path, or UI_GRAPH if that cannot be a part of a URL. */
void ui_name_graph(const char *path, char ret_name[UI_TITLE_BYTES]);

/* ---- in the gateway, on any thread; `session` is NULL on a host ---- */

/* Replaces the title of a guest's graph with UI_GRAPH, and leaves any other name alone. */
void ui_resolve_graph(const ui_session *session, char *name, size_t size);
/* Is this request not one for the API? Then ui_respond answers it, without reading a body. */
bool ui_intercepts(const ui_session *session, struct MHD_Connection *http, const char *path);
enum MHD_Result ui_respond(ui_session *session, struct MHD_Connection *http, const char *verb, const char *path);

#endif

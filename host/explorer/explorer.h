/*
 * The explorer (docs/guides/explorer.md). Its page is a client of the HTTP API and has only the rights of its token, so every
 * gateway serves the page's files to anyone.
 *
 * `sluice ui` is a guest host (host/serve.h) with one graph and one token. The link that it prints has a ticket in its
 * fragment, which a browser sends to no server. The page trades the ticket for the token, and that succeeds once.
 */
#ifndef HOST_EXPLORER_EXPLORER_H
#define HOST_EXPLORER_EXPLORER_H

#include "host/access/access.h"
#include "host/base/mhd.h"

#define UI_PATH  "/v1/ui/"
#define UI_GRAPH "graph" /* its name in the routes of `sluice ui` */

typedef struct ui_session { /* in shared memory, so that a restarted gateway knows of a used ticket */
    pf_sha256 ticket;       /* its digest */
    _Atomic bool used;
    char token[HOST_SECRET_BYTES];
    bool writes;
    char title[256]; /* the graph, as the user named it */
} ui_session;

/* ---- in the gateway, on any thread; `session` is NULL on a host ---- */

/* Is this request not one for the API? Then ui_respond answers it, without reading a body. */
bool ui_intercepts(const ui_session *session, struct MHD_Connection *http, const char *path);
enum MHD_Result ui_respond(ui_session *session, struct MHD_Connection *http, const char *verb, const char *path);

#endif

/*
 * Cross-origin requests of browsers (the CORS protocol of the Fetch standard), for the configured origins.
 *
 * An origin grants nothing: a page must still send a token, and no response allows credentials such as cookies. So a
 * preflight needs no token, and is answered alike for every path, which lets a page read a 404 too.
 */
#include "host/api/api.h"
#include <string.h>
#include <strings.h>

#define PREFLIGHT_SECONDS "600"

bool api_is_preflight(const api_request *request, const char *verb)
{
    return strcmp(verb, "OPTIONS") == 0 && api_header(request, "Origin") &&
           api_header(request, "Access-Control-Request-Method");
}

const char *api_allowed_origin(const api_request *request)
{
    const char *origin = request->origins ? api_header(request, "Origin") : NULL;
    for (const char *each = request->origins; origin && *each; each += strcspn(each, "\n") + 1) {
        size_t length = strcspn(each, "\n");
        if (*each == '*')
            return "*";
        if (strlen(origin) == length && strncasecmp(each, origin, length) == 0)
            return origin;
    }
    return NULL;
}

enum MHD_Result api_add_cors(const api_request *request, struct MHD_Response *response)
{
    const char *origin = api_allowed_origin(request);
    const char *wanted = request->preflight ? api_header(request, "Access-Control-Request-Headers") : NULL;
    const bool preflight = request->preflight;
    const char *const headers[][2] = {
        {"Vary", request->origins ? "Origin" : NULL},
        {"Access-Control-Allow-Origin", origin},
        {"Access-Control-Expose-Headers",
         origin && !preflight ? "Retry-After, Allow, WWW-Authenticate, " API_BOOKMARK ", " API_ROLE : NULL},
        {"Access-Control-Allow-Methods", preflight ? "GET, HEAD, POST, PUT, PATCH, DELETE" : NULL},
        {"Access-Control-Allow-Headers", wanted && *wanted ? wanted : NULL},
        {"Access-Control-Max-Age", preflight ? PREFLIGHT_SECONDS : NULL},
        {"Access-Control-Allow-Private-Network",
         preflight && api_header(request, "Access-Control-Request-Private-Network") ? "true" : NULL}};
    return api_add_headers(response, headers, sizeof headers / sizeof *headers);
}

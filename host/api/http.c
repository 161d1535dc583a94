/*
 * What every stage of a request uses: headers, refusals and the connection's idle timeout.
 */
#include "host/api/api.h"
#include "platform/reason.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define HEARTBEAT_SECONDS 15u

const char *api_header(const api_request *request, const char *name)
{
    return mhd.lookup_connection_value(request->http, MHD_HEADER_KIND, name);
}

enum MHD_Result api_add_headers(struct MHD_Response *response, const char *const headers[][2], size_t count)
{
    enum MHD_Result result = MHD_YES;
    for (size_t i = 0; i < count && result == MHD_YES; i++)
        if (headers[i][1])
            result = mhd.add_response_header(response, headers[i][0], headers[i][1]);
    return result;
}

sluice_status api_refuse(api_request *request, unsigned status, sluice_status code, const char *fmt, ...)
{
    char text[256];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    request->status = status;
    return pf_fail(&request->error, code, "%s", text);
}

void api_spell_error(api_request *request)
{
    const char *accept = api_header(request, "Accept");
    if (request->array.state == API_ARRAY_CLOSED && pf_error_is(&request->error, PF_REASON_NOT_JSON_LINES))
        pf_hint(&request->error, "each element of the array must be one object");
    else if (pf_error_is(&request->error, PF_REASON_NOT_JSON_LINES) &&
             api_type_is(api_header(request, "Content-Type"), API_JSON))
        pf_hint(&request->error, "send an array of objects, even for one; or one complete object on each line");
    if (!api_type_is(accept, OP_EVENTS_TYPE))
        op_spell_error(&request->error, SLUICE_SPELL_JSON);
    else if (strstr(accept, "spelling=python"))
        op_spell_error(&request->error, SLUICE_SPELL_PYTHON);
}

void api_count_idle(const api_request *request, bool counts)
{
    /* Turning the timeout on restarts it. */
    (void)mhd.set_connection_option(request->http, MHD_CONNECTION_OPTION_TIMEOUT, counts ? request->idle_seconds : 0u);
}

uint32_t api_heartbeat_seconds(const api_request *request)
{
    uint32_t half = (request->idle_seconds + 1) / 2;
    return half < HEARTBEAT_SECONDS ? half : HEARTBEAT_SECONDS;
}

/*
 * The event "summary" (summary.h).
 */
#include "ops/summary.h"

sluice_status op_send_summary(op_call *call, const char *name, const char *value, size_t length, bool printed,
                              sluice_error *err)
{
    pf_buffer event = {0};
    if (!call->hosted || !call->progress || !call->event)
        return SLUICE_OK;
    sluice_status status =
        pf_buffer_append_format(&event, err, OP_EVENT_SUMMARY ",\"printed\":%s,\"members\":{\"%s\":%.*s}}%c",
                                printed ? "true" : "false", name, (int)length, value, '\0');
    if (status == SLUICE_OK)
        call->event(call->context, (const char *)event.data);
    pf_buffer_free(&event);
    return status;
}

/* See ops/advice.h. */
#include "ops/advice.h"
#include "platform/reason.h"

/* NULL unless the request is sound, and repeating it is the remedy. A new case needs a row in test_error_documents.c. */
static const char *find_retry_hint(const sluice_error *error)
{
    if (pf_has_detail(error, "connected", "false"))
        return "check the URL or socket, and retry when the host and any proxy in front of it are running";
    if (pf_has_detail(error, "copied", "false"))
        return "retry the same request, which succeeds once the host's copy has caught up";
    if (error->code == SLUICE_FENCED && pf_has_detail(error, "role", NULL))
        return "retry the same request at the primary host";
    if (error->code == SLUICE_FENCED && pf_error_is(error, PF_REASON_LEASE_LOST))
        return "retry the write; SLUICE_LEASE_SECONDS sets how long gc waits";
    if (error->code != SLUICE_IO && error->code != SLUICE_INTERNAL)
        return NULL;
    if (pf_error_is(error, PF_REASON_RESPONSE_LOST) || pf_error_is(error, PF_REASON_OUTPUT_INCOMPLETE))
        return "the output is incomplete; retry the request";
    return error->committed == SLUICE_UNKNOWN ? "retry the same request to learn the outcome" : NULL;
}

op_advice op_advise(const sluice_error *error, bool idempotent)
{
    const char *hint = find_retry_hint(error);
    if (hint && (idempotent || error->committed == SLUICE_FALSE))
        return (op_advice){true, SLUICE_ACTION_RETRY, hint};
    if (hint)
        return (op_advice){
            false, SLUICE_ACTION_FIX,
            "add this error's operation id to the request before you repeat it, or it may be applied twice"};
    if (error->code == SLUICE_FENCED && pf_error_is(error, PF_REASON_OTHER_OWNER))
        return (op_advice){false, SLUICE_ACTION_FIX,
                           "only the primary host may write this graph or backup: use that host"};
    return (op_advice){sluice_status_retryable(error->code), sluice_status_action(error->code), NULL};
}

bool op_is_idempotent(const op_call *call)
{
    return !call->op || !call->op->fields || op_field_index(call->op, "op-id") < 0 ||
           (op_given(call, "op-id") && !call->has_generated_id);
}

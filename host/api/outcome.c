/*
 * What an HTTP client is told of a write that failed before its operation id was looked up (ops/unchecked.h).
 *
 * The command and the Python package ask for events, and send an `op_id` with every write, mostly one that they have generated.
 * They decide on retries by `committed`. So they get the outcome of the attempt, and correct it for their own callers.
 */
#include "host/api/api.h"
#include "ops/advice.h"
#include "ops/remote/protocol.h"
#include "ops/unchecked.h"

static bool wants_attempt_outcome(const api_request *request)
{
    return api_type_is(api_header(request, "Accept"), OP_EVENTS_TYPE) && !api_header(request, "Idempotency-Key");
}

static bool has_parameter(const api_request *request, const char *name)
{
    return mhd.lookup_connection_value(request->http, MHD_GET_ARGUMENT_KIND, name) != NULL;
}

/* The request may have been refused before its fields were read. */
static bool may_be_write_with_id(const api_request *request)
{
    const op_def *op = request->route.op;

    if (!op || !op->fields || op_field_index(op, "op-id") < 0 || !request->posted)
        return false;
    if (api_header(request, "Idempotency-Key") || has_parameter(request, "op_id") || has_parameter(request, "op-id"))
        return true;
    if (op_field_index(op, "transaction") >= 0 &&
        (has_parameter(request, "transaction") || (request->call.op && op_given(&request->call, "transaction"))))
        return true;
    return wants_attempt_outcome(request) || (request->call.op && op_given(&request->call, "op-id"));
}

void api_mark_refusal(api_request *request)
{
    if (request->error.code != SLUICE_OK && may_be_write_with_id(request))
        op_mark_unchecked(&request->error);
}

void api_put_error(api_request *request, st_json *json)
{
    api_spell_error(request);
    if (wants_attempt_outcome(request))
        op_put_advised_error(json, &request->error, op_is_idempotent(&request->call));
    else
        op_put_callers_error(json, &request->error, op_is_idempotent(&request->call));
}

/*
 * What the HTTP API's client (ops/remote) and its gateway (host/api) agree on, besides the table of operations.
 *
 * A response of OP_EVENTS_TYPE is a sequence of frames. Each is a line: an event as a JSON object, or the decimal length
 * of the output that follows it. The last frame is the event "end" or "error". Output after the event "file" is the content
 * of the request's output file. An output of no bytes is a heartbeat.
 */
#ifndef OPS_REMOTE_PROTOCOL_H
#define OPS_REMOTE_PROTOCOL_H

#include "ops/op.h"

#define OP_EVENTS_TYPE  "application/vnd.sluice.events"
#define OP_EVENT_END    "{\"event\":\"end\"}"
#define OP_EVENT_ERROR  "{\"event\":\"error\"" /* its beginning */
#define OP_EVENT_FILE   "{\"event\":\"file\"}"
#define OP_HINT_RERUN   "the output is incomplete; run the command again"
#define OP_PART_PLAN    "_plan" /* names of multipart parts; no type begins with an underscore */
#define OP_PART_UNTYPED "_file"
#define OP_UPLOADS_MAX  4096u /* inputs of one request */

/* Is the result a schema or a plan, which is printed as it is, instead of JSON Lines? */
bool op_result_is_text(const op_call *call);

/* Requests to the host itself. They have no run function. */
extern const op_def op_jobs_def, op_cancel_def;

/* Passes a host's event on. A call with an output file keeps the receipt, since storing that file can still fail. */
sluice_status op_take_event(op_call *call, const char *event, sluice_error *err);

#endif

/*
 * Running a call on a host over HTTP (docs/clients/http.md). The result and the events reach the call's receivers as if it ran
 * here. The token is SLUICE_TOKEN.
 */
#ifndef OPS_REMOTE_REMOTE_H
#define OPS_REMOTE_REMOTE_H

#include "ops/remote/protocol.h"

bool op_is_url(const char *graph); /* NULL allowed */
/* What op_run does with a call whose path is a URL. A write gets an operation id if it has none, so that an error can name it. */
sluice_status op_run_remote(op_call *call, sluice_error *err);
/* Appends the header for SLUICE_TOKEN, terminated. */
sluice_status op_put_authorization(pf_buffer *header, sluice_error *err);

#endif

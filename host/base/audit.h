/*
 * The record of who did what: lines of the host's log for administration and for refused requests.
 *
 * A caller is named by a user id or by the start of a token's digest, and a graph by its number and id. No text of a
 * user reaches these lines.
 */
#ifndef HOST_BASE_AUDIT_H
#define HOST_BASE_AUDIT_H

#include "host/base/host.h"

#define HOST_TOKEN_ID_DIGITS 12

typedef struct host_caller {
    char text[24]; /* "token:DIGITS" or "uid:N" */
} host_caller;

host_caller host_token_caller(const pf_sha256 *digest);
host_caller host_client_caller(const host_client *client); /* during its request */
host_caller host_job_caller(const host_job *job);

/* Logs an administrative operation that has ended with `code`. `operation` is a word of ours. `graph` and `subject`, the
 * token that was created, changed or revoked, may be NULL. */
void host_audit(host_caller caller, const char *operation, const host_graph *graph, const pf_sha256 *subject,
                sluice_status code);

/* Logs a refusal, unless this process has logged too many in this second. Thread-safe. `graph`, a number, and `status`,
 * that of HTTP, are 0 where there is none. */
void host_audit_refusal(host_caller caller, const char *operation, uint32_t graph, unsigned status, sluice_status code);
void host_audit_tick(void); /* logs how many refusals were left out */

#endif

/*
 * One request on the control socket, as the files that parse, run and answer it share it.
 */
#ifndef HOST_SOCKET_RPC_H
#define HOST_SOCKET_RPC_H

#include "host/request/frame.h"
#include "host/socket/socket.h"

#define CODE_SYNTAX     (-32700)
#define CODE_REQUEST    (-32600)
#define CODE_METHOD     (-32601)
#define CODE_PARAMETERS (-32602)
#define CODE_FAILED     (-32000) /* data.code says what it is */

typedef struct rpc_request {
    host_server *host;
    host_client *client;
    const st_node *params; /* an object, or NULL */
    pf_buffer id;          /* as JSON; empty: a notification, which is not answered */
    const char *line;      /* or a frame */
    size_t length;
} rpc_request;

/* ---- rpc.c ---- */

/* A reply is an object between these two calls. A client whose reply cannot be buffered is disconnected. */
void host_rpc_begin(st_json *json, host_client *client, const pf_buffer *id);
void host_rpc_end(host_server *host, host_client *client, st_json *json);
void host_rpc_put_frame(host_server *host, host_client *client, const host_framed_reply *reply);
/* `of_attempt`: `committed` describes this attempt alone (ops/unchecked.h). */
void host_rpc_put_error(st_json *json, const sluice_error *error, bool idempotent, bool of_attempt);
/* Complete replies. Those that take a request send nothing for a notification. */
void host_rpc_answer_error(const rpc_request *request, const sluice_error *error);
void host_rpc_answer_protocol(host_server *host, host_client *client, const pf_buffer *id, int code,
                              const char *message);
void host_rpc_answer_parameters(const rpc_request *request, const char *message);
/* The request's parameters. */
const st_node *host_rpc_member(const rpc_request *request, const char *name, st_node_kind kind);
bool host_rpc_is_true(const rpc_request *request, const char *name, bool otherwise);
uint64_t host_rpc_number_of(const rpc_request *request, const char *name);

/* ---- replies.c ---- */

void host_rpc_put_job(st_json *json, const host_job *job);
bool host_rpc_result_is_lost(const host_job *job);
void host_rpc_answer_job(host_server *host, host_client *client, const pf_buffer *id, const host_job *job,
                         const host_waiter *waiter);
/* Replies when the job has ended, which may be now. */
sluice_status host_rpc_wait_for(const rpc_request *request, host_job *job, bool streams, sluice_error *err);

/* ---- descriptors.c ---- */

/* False if the request must be refused, because the descriptors that it would get may be another request's. */
bool host_rpc_check_order(const rpc_request *request);
/* After a request, closes those that it names and has not taken. The client had `held` before it. */
void host_rpc_end_descriptors(const rpc_request *request, uint32_t held);

/* ---- park.c ---- */

/* True if the request must wait for its graph's takeover. Then it has set the client's `parked_on`. */
bool host_rpc_park(const rpc_request *request, const char *method);

/* ---- probe.c ---- */

void host_rpc_probe(const rpc_request *request);
void host_rpc_metrics(const rpc_request *request);

/* ---- rest.c ---- */

void host_rpc_await_rest(const rpc_request *request); /* only in builds with failpoints */

/* ---- methods.c ---- */

uint32_t host_rpc_count_descriptors(const rpc_request *request); /* that its parameters name */
void host_rpc_call(rpc_request *request, const char *method);

#endif

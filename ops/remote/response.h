/*
 * Decodes a host's response (ops/remote/protocol.h) for the receivers of a call.
 */
#ifndef OPS_REMOTE_RESPONSE_H
#define OPS_REMOTE_RESPONSE_H

#include "ops/remote/follow.h"
#include "ops/remote/protocol.h"
#include "platform/net/http_client.h"

typedef struct op_response {
    op_call *call;
    const pf_http_post *post;
    op_follower *follower; /* or NULL */
    pf_buffer head;        /* an unfinished frame, or a whole body that has no frames */
    pf_buffer document;    /* unfinished, for call->each */
    pf_output *file;       /* the call's output file, or NULL */
    bool in_file;          /* the host has begun to send it */
    uint64_t left;         /* of the output in the current frame */
    bool ended;            /* the host has reported the outcome, which is `failure` */
    sluice_error failure;
} op_response;

sluice_status op_response_add(op_response *response, const void *bytes, size_t length, sluice_error *err);
/* The outcome, once the whole body has arrived. */
sluice_status op_response_end(op_response *response, sluice_error *err);
void op_response_free(op_response *response);

#endif

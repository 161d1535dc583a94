/*
 * A client of a supervisor: one connection to its control socket (docs/clients/control-socket.md).
 */
#ifndef HOST_REQUEST_CALL_H
#define HOST_REQUEST_CALL_H

#include "host/request/frame.h"
#include "ops/op.h"

typedef struct co_call co_call;

/* NOT_FOUND when nobody listens there, PERMISSION. `hinted`: the place is told by a file and not by the user, so only a
 * supervisor of this user, or of root, is spoken to; another one is NOT_FOUND. */
sluice_status co_call_open(const char *socket, bool hinted, co_call **ret_call, sluice_error *err);
void co_call_close(co_call *call); /* NULL allowed */
/* From here on co_call_ask fails (IO) when the supervisor is silent for so long. */
sluice_status co_call_bound(co_call *call, unsigned milliseconds, sluice_error *err);

typedef struct co_call_job {
    uint64_t device, inode;    /* of the graph's folder, where it can be seen; else 0, and call->path is its name */
    op_call *call;             /* the request, and the receivers of its result and events */
    const char *const *inputs; /* names, and what they are: the supervisor opens nothing */
    const int *descriptors;
    uint32_t input_count;
    const pf_input_part *parts; /* of the input HOST_BUNDLE (host/request/files.h) */
    uint32_t part_count;
    bool once;    /* some input can be read once only */
    bool streams; /* output is wanted as it comes */
} co_call_job;

/* NOT_FOUND if the job's graph is not hosted there for this user. */
sluice_status co_call_find_graph(co_call *call, const co_call_job *job, sluice_error *err);
/* Is call->path also the name under which the host serves the job's directory? */
bool co_call_names_directory(co_call *call, const co_call_job *job);
/* Would this request fit into one line? Else its text has to go as an input. */
bool co_call_fits(const co_call_job *job);
/* op_run, by the host. NOT_FOUND with *ret_hosted false: the graph is not hosted there. SIGINT asks for the job to be
 * cancelled; at the second one the client leaves it (CANCELLED), and the job goes on. */
sluice_status co_call_run(co_call *call, const co_call_job *job, bool *ret_hosted, sluice_error *err);
/* Any method; `params` NULL or an object as JSON. The result is a node of *ret_tree, which the caller frees. */
sluice_status co_call_ask(co_call *call, const char *method, const char *params, st_tree **ret_tree,
                          const st_node **ret_result, sluice_error *err);

/* For a caller that waits for other descriptors too. co_call_next gives the next message that co_call_receive has read,
 * or NULL; the caller frees it. `params` is an object as JSON. */
int co_call_descriptor(const co_call *call);
sluice_status co_call_send(co_call *call, const char *method, const char *params, const int *descriptors,
                           uint32_t count, sluice_error *err);
sluice_status co_call_notify(co_call *call, const char *method, const char *params, sluice_error *err); /* no reply */
/* `frame` is from host_frame_put_statement, and `bundle` is the file of its inputs, or NULL. */
sluice_status co_call_send_frame(co_call *call, const pf_buffer *frame, const pf_scratch *bundle, sluice_error *err);
sluice_status co_call_receive(co_call *call, sluice_error *err);
sluice_status co_call_next(co_call *call, st_tree **ret_tree, sluice_error *err);
/* Takes the next message if it is a complete frame. The reply is valid until the next call on this connection. */
bool co_call_next_frame(co_call *call, host_framed_reply *ret_reply);
sluice_status co_call_error(const st_node *error, sluice_error *err); /* of a reply's member "error" */

#endif

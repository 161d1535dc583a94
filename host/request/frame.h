/*
 * Frames: the binary messages in which the Bolt gateway submits a statement, and gets its output. They share the control
 * socket with the lines of JSON-RPC, and like those are followed by a newline. The supervisor copies a statement's frame to
 * the runner as it came. So its text and parameters, and its rows, are never escaped on their way.
 *
 *   statement  host_statement_header, then each of its texts with a NUL, in the order of host_frame_text
 *   reply      host_reply_header, then a piece of the job's output. An error is a line of JSON-RPC, as for any request
 *
 * All three processes are forks of one program, so integers have the machine's byte order, and the layout has no version.
 *
 * Invariants:
 *
 *   1. A statement's frame decodes to the tree of the equivalent `submit`. The supervisor and the runner use one decoder,
 *      so access is decided by the same code as for a line, and for exactly the request that runs.
 *   2. A frame has a token, so only the host's own user can submit one.
 *   3. A tenant's text may contain lines that look like requests. So a reader never searches a frame for a newline: it takes
 *      the whole frame, or closes the connection.
 */
#ifndef HOST_REQUEST_FRAME_H
#define HOST_REQUEST_FRAME_H

#include "host/request/statement.h"

typedef struct host_frame_prefix {
    uint8_t magic[4]; /* no UTF-8 begins like it */
    uint32_t length;  /* of the frame, including its header, but without the newline */
} host_frame_prefix;

/* Do these bytes begin a frame? One byte may be enough. */
bool host_is_frame(const void *bytes, size_t length);
/* The position of the newline after the first line or frame; NULL if that is incomplete. */
const uint8_t *host_find_message_end(const uint8_t *bytes, size_t length);

/* ---- statements ---- */

typedef enum host_frame_text { /* each is the member of `submit` with that name */
                               HOST_FRAME_GRAPH,
                               HOST_FRAME_TOKEN,
                               HOST_FRAME_EFFECT,
                               HOST_FRAME_BOOKMARKS,
                               HOST_FRAME_QUERY, /* from here on, of its request */
                               HOST_FRAME_PARAMS,
                               HOST_FRAME_BRANCH,
                               HOST_FRAME_MESSAGE,
                               HOST_FRAME_OP_ID,
                               HOST_FRAME_AT, /* from here on, of that request's transaction; it has one if it has this text */
                               HOST_FRAME_OPERATION,
                               HOST_FRAME_RESUME,
                               HOST_FRAME_STATEMENTS, /* a JSON array */
                               HOST_FRAME_TEXTS
} host_frame_text;

enum {
    HOST_FRAME_WAITS = 1, /* the sender wants replies */
    HOST_FRAME_CHANGES_SCHEMA = 2,
    HOST_FRAME_DEFERS_UNIQUE = 4,
    HOST_FRAME_FLAGS = 7
};

#define HOST_FRAME_INPUTS 3u /* the text, the parameters and the earlier statements, in this order */

typedef struct host_statement_header {
    host_frame_prefix prefix;
    uint64_t input_bytes[HOST_FRAME_INPUTS]; /* in the bundle, whose descriptor comes with the frame; 0: absent */
    uint32_t lengths[HOST_FRAME_TEXTS];      /* including the NUL; 0: absent */
    uint16_t flags;
    uint16_t timeout_seconds; /* 0: none */
} host_statement_header;
static_assert(sizeof(host_statement_header) == 88, "no padding is sent");

typedef struct host_framed_statement {
    const char *texts[HOST_FRAME_TEXTS]; /* UTF-8, or NULL */
    const host_statement_inputs *inputs;
    uint16_t flags, timeout_seconds;
} host_framed_statement;

/* Appends the frame and its newline. RESOURCE_LIMIT if it is larger than a request may be. */
sluice_status host_frame_put_statement(const host_framed_statement *statement, pf_buffer *out, sluice_error *err);

typedef struct host_message { /* it borrows the bytes of a frame, and must not move */
    const st_node *root;      /* a JSON-RPC request, if it is a frame; any value, if it is a line */
    st_tree *tree;            /* of a line, or of a frame's earlier statements; or NULL */
    uint32_t node_count, number_count;
    st_node nodes[40];
    char numbers[HOST_FRAME_INPUTS + 1][24];
} host_message;

/* Parses a line or a statement's frame, given without its newline. It takes any bytes, and fails like st_tree_parse.
 * The caller frees the message only after a success. */
sluice_status host_message_parse(const char *bytes, size_t length, host_message *ret_message, const char **ret_problem,
                                 sluice_error *err);
void host_message_free(host_message *message);

/* ---- replies ---- */

/* The first two are the numbers of a job's streams. */
typedef enum host_reply_kind { HOST_REPLY_OUTPUT, HOST_REPLY_EVENTS, HOST_REPLY_END } host_reply_kind;

typedef struct host_reply_header {
    host_frame_prefix prefix;
    uint32_t kind, attempt, exit;
} host_reply_header;

typedef struct host_framed_reply {
    host_reply_kind kind;
    uint32_t attempt; /* of the job; a new one repeats all output */
    uint32_t exit;    /* with HOST_REPLY_END */
    const uint8_t *bytes;
    size_t length;
} host_framed_reply;

sluice_status host_frame_put_reply(const host_framed_reply *reply, pf_buffer *out, sluice_error *err);
/* False unless the bytes, given without the newline, are a reply's frame. The reply borrows them. */
bool host_frame_read_reply(const uint8_t *bytes, size_t length, host_framed_reply *ret_reply);

#endif

/*
 * The inside of the gateway (host/api/server.h).
 *
 *   server.c   connections and the stages of a request; peers.c limits them
 *   routes.c   the route table; openapi.c describes it, with the results of shapes.c
 *   manage.c   the requests and results of an operator's routes
 *   request.c  the query and headers
 *   body.c     the body, in memory or in temporary files; multipart.c splits one, and array.c a JSON array
 *   relay.c    the call to the supervisor, and its output
 *   document.c a list as one JSON document
 *   probe.c    /healthz and /metrics of `sluice serve GRAPH`
 *   reply.c    responses; cors.c has their headers for browsers
 *
 * A request belongs to its connection's thread. What threads share is private to server.c.
 */
#ifndef HOST_API_API_H
#define HOST_API_API_H

#include "host/access/access.h"
#include "host/api/array.h"
#include "host/api/multipart.h"
#include "host/api/peers.h"
#include "host/base/mhd.h"
#include "host/manage/manage.h"
#include "host/request/call.h"
#include "host/request/files.h"
#include "host/request/statement.h"
#include "ops/document.h"
#include "ops/remote/protocol.h"
#include "ops/sql/sql.h"
#include "platform/files/decode.h"

#define API_GRAPHS     "/v1/graphs/"
#define API_OPENAPI    "/v1/openapi.json"
#define API_BOOKMARK   "Sluice-Bookmark"
#define API_ROLE       "Sluice-Role"
#define API_JSON       "application/json"
#define API_JSON_LINES "application/x-ndjson"
#define API_BYTES      "application/octet-stream"
#define API_INLINE_MAX (UINT32_C(128) << 10) /* of content that travels in the request to the supervisor */
#define API_JSON_MAX   (UINT32_C(512) << 10) /* of a body that is a request, without a query's large fields */
#define API_SQL_MAX    (6 * OP_QUERY_MAX + API_JSON_MAX) /* of a body with SQL, of which JSON may escape every byte */

/* ---- routes.c ---- */

typedef enum api_body_kind {
    API_BODY_REQUEST, /* optional: the fields as a JSON object, or the text of a query */
    API_BODY_CONTENT, /* the field "text" */
    API_BODY_INPUTS   /* one file, or several as multipart/form-data */
} api_body_kind;

typedef struct api_route {
    const op_def *op;
    const char *method; /* of the control socket */
    const char *verb;   /* of HTTP; a GET may also be a POST */
    host_role role;
    api_body_kind body;
    bool one_document;                 /* else a sequence */
    const host_management *management; /* of an operator's route */
} api_route;

bool api_route_at(uint32_t position, api_route *ret_route); /* false beyond the last */
/* Absolute for a route of the whole host; else what follows the graph's name and a slash. May return `name`. */
const char *api_route_path(const api_route *route, char name[OP_NAME_BYTES]);
bool api_is_parameter(const op_field *field);         /* may a request set it? */
const char *api_default_type(const api_route *route); /* of its result */
bool api_takes_rows(const op_def *op);                /* as a JSON array */
bool api_returns_list(const api_route *route);        /* as JSON Lines, or as a document with "rows" */
const op_field *api_format_field(const op_def *op);   /* that chooses the format of its output; or NULL */

typedef struct api_format {
    const char *name, *type; /* the first of several rows with one name is used in responses */
    bool loads;
} api_format;
extern const api_format api_formats[]; /* ends with a NULL name */
/* Is `format` among the choices of the field? */
bool api_offers(const op_field *field, const api_format *format);
/* Does this Content-Type, or item of Accept, name `type`? */
bool api_type_is(const char *header, const char *type);

/* ---- openapi.c ---- */

sluice_status api_put_openapi(pf_buffer *out, sluice_error *err);

/* ---- a request ---- */

typedef struct api_document { /* the state of document.c */
    bool wanted;              /* else the rest is unused */
    bool typed;               /* the lines are of the format "typed" of a statement */
    bool reports; /* of a load, which is not `wanted`: its document gets "rejects", from `members`, and "warnings" */
    bool in_line, has_no_rows;
    uint64_t lines;
    pf_buffer members;  /* that follow the rows, each after a comma */
    pf_buffer warnings; /* the items of that array */
} api_document;

typedef struct api_request {
    struct api_connection *connection;
    struct MHD_Connection *http;
    co_call **link; /* the connection's, to the supervisor; *link may be NULL */
    int socket;
    api_route route;
    char graph[API_NAME_BYTES], token[PF_SHA256_TEXT];
    op_call call;          /* only its fields, `detail` and `progress` */
    const char *type;      /* of a single input */
    const char *media;     /* of the response */
    const char *allow;     /* for a 405 */
    const char *origins;   /* that are configured, as in host_api_config */
    uint32_t idle_seconds; /* likewise */
    const api_shared *shared;
    bool preflight;
    bool posted;
    bool framed, chunks;   /* the client accepts OP_EVENTS_TYPE; and chunked encoding */
    bool closes;           /* the connection ends with this request */
    sluice_error error;    /* code OK: none yet */
    unsigned status;       /* 0: by the error's code */
    bool accepted;         /* the supervisor knows the token */
    uint32_t graph_number; /* for the log; 0: unknown */
    int64_t began_ns, refused_ns;
    unsigned answered; /* the status that was sent; 0: none yet */

    /* body.c */
    uint64_t received;
    pf_buffer text;
    st_tree *tree; /* of `text` */
    api_multipart *multipart;
    api_array array;      /* of the input in progress */
    pf_decoder decoder;   /* likewise; without a `give`, the bytes are stored as they are */
    pf_scratch *bundle;   /* all inputs, in a row */
    pf_buffer block;      /* the end of `bundle`, not written yet */
    pf_input_part *parts; /* of `bundle`; their names are labels, which are never opened */
    char **words;         /* of each part: TYPE=NAME, or only the name */
    uint32_t part_count;
    host_statement_inputs statement;
    bool has_plan;    /* among the parts */
    char charset[48]; /* of the text inputs so far; "": there is none */

    /* manage.c */
    char secret[HOST_SECRET_BYTES], digest[PF_SHA256_TEXT]; /* of a token that this request creates */

    /* relay.c */
    char bookmark[PF_ID_TEXT]; /* of a write that has succeeded; or empty */
    bool running, explained;
    pf_scratch *file; /* that the job writes as its output file; or NULL */
    bool sends_file;  /* the job is done, and `running` means that `file` is being sent */
    uint64_t file_sent;
    int stream;       /* with the output of a read; -1: none */
    uint64_t attempt; /* that `held` came from */
    pf_buffer held;   /* output that is sent only when the job has ended */
    pf_buffer line;   /* an unfinished event */
    api_document document;
    pf_buffer pending; /* for the client */
    size_t sent;       /* of `pending` */
} api_request;

/* These leave their error in request->error. */

/* ---- request.c ---- */

sluice_status api_find_route(api_request *request, const char *verb, const char *path);
sluice_status api_read_token(api_request *request);
sluice_status api_read_query(api_request *request);
sluice_status api_read_fields(api_request *request, const st_node *object); /* of a JSON body */
sluice_status api_negotiate(api_request *request);                          /* once all fields are known */

/* ---- body.c ---- */

sluice_status api_body_begin(api_request *request);
sluice_status api_body_add(api_request *request, const char *bytes, size_t length);
sluice_status api_body_end(api_request *request);
/* For a large statement, last of all: leaves only its small fields in memory, or none if the request has failed. */
void api_body_shrink(api_request *request);
void api_body_free(api_request *request);

/* ---- manage.c ---- */

sluice_status api_put_management(api_request *request, st_json *params);
sluice_status api_take_management(api_request *request, const st_node *result, sluice_error *err); /* into `held` */

/* ---- relay.c ---- */

sluice_status api_authorize(api_request *request, host_role *ret_role);
sluice_status api_submit(api_request *request);
/* Waits for more of the result and adds it to `pending`, or ends `running`. A negative timeout is none. */
void api_relay(api_request *request, int timeout_ms);
/* Reads the output that is waiting, framed if need be, and returns its length. */
size_t api_read_output(api_request *request, char *bytes, size_t room);
void api_put_end(api_request *request); /* the last event of a framed response */
void api_relay_free(api_request *request);

/* ---- document.c ---- */

/* Each adds to `pending` what is complete. The output may come in pieces of any size. */
sluice_status api_document_add(api_request *request, const char *bytes, size_t length, sluice_error *err);
sluice_status api_document_reject(void *request, const st_node *event, sluice_error *err);
sluice_status api_document_report(api_request *request, sluice_error *err); /* extends the result in `held` */
sluice_status api_document_end(api_request *request, sluice_error *err);    /* only after a success */
sluice_status api_document_event(void *request, const st_node *event, sluice_error *err); /* an op_document_fn */

/* ---- probe.c ---- */

/* Each puts its reply into `pending`. `socket` is the supervisor's. */
sluice_status api_answer_health(api_request *request, api_peer *peer, const char *socket);
sluice_status api_answer_metrics(api_request *request, api_peer *peer, const char *socket);

/* ---- cors.c ---- */

bool api_is_preflight(const api_request *request, const char *verb);
const char *api_allowed_origin(const api_request *request); /* the value of Access-Control-Allow-Origin, or NULL */
enum MHD_Result api_add_cors(const api_request *request, struct MHD_Response *response);

/* ---- reply.c ---- */

/* Responds with the error or the result of a request, streaming it if the job is still running. */
enum MHD_Result api_reply(api_request *request);

/* ---- outcome.c ---- */

void api_mark_refusal(api_request *request); /* of the gateway itself, which has looked up no operation id */
void api_put_error(api_request *request, st_json *json); /* the members of its error */

/* ---- http.c ---- */

const char *api_header(const api_request *request, const char *name); /* NULL: absent */
/* Adds those of the name and value pairs that have a value. */
enum MHD_Result api_add_headers(struct MHD_Response *response, const char *const headers[][2], size_t count);
/* Sets request->error and the HTTP status, and returns `code`. */
sluice_status api_refuse(api_request *request, unsigned status, sluice_status code, const char *fmt, ...)
    PF_PRINTF(4, 5);
void api_spell_error(api_request *request); /* its flags, as the client writes them */
/* The idle timeout is off while the client waits for us. */
void api_count_idle(const api_request *request, bool counts);
uint32_t
api_heartbeat_seconds(const api_request *request); /* after which a silent response shows a proxy that it is alive */

#endif

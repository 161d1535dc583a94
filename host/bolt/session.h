/*
 * One connection's state in the protocol Bolt 4.0 to 4.4 and 5.0 to 5.4 (docs/clients/bolt.md). It does no I/O but through its port.
 *
 *   session.c      framing, the states, and the messages that concern the connection
 *   transaction.c  the messages that run statements and fetch their rows
 *   plan.c         the plan in the summary of EXPLAIN and PROFILE
 *   client.c       the database `system`, and what a statement is told of its client
 *   operator.h     the statements of an operator, which create and drop databases
 *   routing.c      the routing table
 *   http.c         the answers to HTTP on this port
 *   job.c          a statement as a job of the host
 *   message.c      what they all use
 *   errors.c       Neo4j's codes for our errors
 *
 *   HANDSHAKE -> HELLO -> LOGON <-> READY <-> FAILED, until RESET
 *
 * A failure before READY, and one of the protocol or the token, closes the connection. Any other ends the transaction.
 * A runner may keep a transaction, and may lose it at any time, so the session remembers its statements (docs/clients/http.md).
 */
#ifndef HOST_BOLT_SESSION_H
#define HOST_BOLT_SESSION_H

#include "host/api/peers.h"
#include "host/base/host.h"
#include "host/bolt/packstream.h"
#include "host/bolt/result.h"
#include "host/request/bookmark.h"
#include "host/request/statement.h"
#include "ops/document.h"
#include "platform/clock.h"
#include "query/inspect.h"

#define BOLT_ANONYMOUS_MAX  ((size_t)8 << 10) /* bytes of a message before READY */
#define BOLT_MESSAGE_MAX    ((size_t)8 << 20) /* of any but RUN, which has "max_statement" */
#define BOLT_STATEMENTS_MAX 10000             /* of a transaction */
#define BOLT_RESULTS_MAX    32u               /* with unfetched rows */
#define BOLT_ANY_GRAPH      "neo4j"           /* what clients name by default */
#define BOLT_SYSTEM         "system"          /* where clients ask about the server */

#define BOLT_VERSION(major, minor) ((unsigned)(major) << 8 | (unsigned)(minor))

#define BOLT_UNAUTHORIZED     "Neo.ClientError.Security.Unauthorized"
#define BOLT_UNAVAILABLE      "Neo.TransientError.General.DatabaseUnavailable"
#define BOLT_BOOKMARK_TIMEOUT "Neo.TransientError.Transaction.BookmarkTimeout"
#define BOLT_INVALID          "Neo.ClientError.Request.Invalid"

typedef enum bolt_state { BOLT_HANDSHAKE, BOLT_HELLO, BOLT_LOGON, BOLT_READY, BOLT_FAILED, BOLT_CLOSED } bolt_state;

typedef struct bolt_database { /* named GRAPH or GRAPH/BRANCH */
    char graph[API_NAME_BYTES], branch[API_NAME_BYTES];
} bolt_database;

typedef struct bolt_cursor {
    bolt_result result;
    bool updates_system; /* an operator's statement has changed a database or its tokens */
    int64_t number;      /* among the statements of its transaction */
    const char *type;
    qy_explained explained; /* under EXPLAIN, whose job returns the lines of the plan; else zeroed */
} bolt_cursor;

typedef struct bolt_statement { /* only its small parts are in memory */
    const op_def *op;
    char *text, *parameters; /* an excerpt, and NULL, if they are among the inputs */
    host_statement_inputs inputs;
} bolt_statement;

typedef struct bolt_mute { /* the client's reasons not to get a notification; each has a bit for every form */
    uint16_t severity, category;
} bolt_mute;

typedef struct bolt_transaction { /* also of a single statement; zeroed when there is none */
    bool begun;                   /* by BEGIN */
    bool reads_only, writes;
    bool keyed; /* the client gave the operation id */
    bool defers_unique;
    bool on_system; /* it runs on the default database, but may not use the graph */
    bolt_mute mute;
    bolt_database database;
    pf_deadline deadline;
    host_bookmark_list *bookmarks; /* for its first statement; or NULL */
    pf_id newest_bookmark;         /* of the client's; nil: none */
    pf_id operation;
    char at[PF_ID_TEXT];        /* the commit that its first statement read; "": none yet */
    char *kept;                 /* the id under which a runner keeps it; or NULL */
    char *message;              /* for the commit; or NULL */
    struct bolt_change *change; /* of an operator; or NULL */
    bolt_statement statement;   /* the latest */
    host_spool statements;      /* as JSON, between commas; a running one still lacks its mark */
    uint64_t finished;          /* bytes of `statements` without that one */
    int64_t count;
    uint64_t bytes; /* of its RUN messages */
    bolt_cursor cursors[BOLT_RESULTS_MAX];
    uint32_t cursor_count;
} bolt_transaction;

typedef struct bolt_session bolt_session;

typedef struct bolt_port { /* errors go to session->error */
    /* Checks `token` for home.graph, and replaces BOLT_ANY_GRAPH there with the token's graph. */
    sluice_status (*log_on)(bolt_session *session);
    /* Fails if the host now refuses `token` for the transaction's graph. */
    sluice_status (*check_token)(bolt_session *session);
    /* Sends a statement's frame and waits. It may append to `in`, and cancels at a RESET or at the transaction's deadline.
     * `bundle` is the job's input, or NULL. */
    sluice_status (*submit)(bolt_session *session, const pf_buffer *frame, const pf_scratch *bundle,
                            bolt_result *result);
    void (*notify)(bolt_session *session, const pf_buffer *frame); /* `submit` without a reply; it may be lost */
    sluice_status (*flush)(bolt_session *session);                 /* sends and empties `out` */
    void (*record)(bolt_session *session, const char *operation);  /* a message has been answered */
    sluice_status (*hold)(bolt_session *session); /* fails if the graph's statements take too much of TMPDIR */
    void (*set_converting)(bolt_session *session, bool converts); /* as in host/api/peers.h */
    /* Calls an operator's method, and waits like `submit`. The caller frees the reply, also after a failure. */
    sluice_status (*manage)(bolt_session *session, const char *method, const char *params, st_tree **ret_reply);
} bolt_port;

struct bolt_session { /* zero it, then set the first three fields */
    const bolt_port *port;
    const host_api_config *config;
    uint64_t number;

    host_server_role role; /* of the host; the server keeps these two current */
    bool may_fail_over;    /* it has a continuous copy, and "peers" */

    host_readers readers;           /* and this one */
    const host_term_notice *notice; /* for peers; NULL: they get no answer */

    bool routes;             /* the client uses routing tables */
    bool expects_heartbeats; /* it gives up after `idle_seconds` of silence */
    bool must_reconnect;     /* the connection ends at the next RESET */
    bolt_state state;
    unsigned version; /* BOLT_VERSION */
    bolt_dialect dialect;
    pf_buffer in, out;  /* plain bytes of the connection */
    size_t taken;       /* of `in` */
    size_t chunk;       /* bytes that the current chunk still has */
    host_spool message; /* as far as it has come */
    uint64_t received;  /* of it */
    uint8_t tag;        /* its second byte */
    bool refused;       /* it is being discarded, and `error` has the reason */
    uint32_t expired;  /* the idle seconds after which the transaction was ended, until the client learns of it; or 0 */
    bool vouched;      /* a job has just accepted the token, and nothing was fetched or awaited since */
    int64_t active_ns; /* when the last message was answered, or the first after a rest began */
    int64_t began_ns;  /* of the current one */
    char token[PF_SHA256_TEXT];
    char user[sizeof(bolt_database)]; /* as the client gave it */
    host_role token_role;             /* the port sets it when it checks `home` */
    bool is_operator;                 /* the port sets it at a logon, and then `home` is BOLT_SYSTEM */
    bolt_database home;
    bolt_mute mute; /* from HELLO */
    bolt_transaction transaction;

    /* Of the current message */
    qy_context cx;
    pf_arena arena;
    const qy_value *fields;
    st_json reply; /* an open object, for SUCCESS */
    pf_buffer reply_text, packed;
    sluice_error error;
    const char *code; /* of the error; NULL: by bolt_code_of */
};

/* Answers the complete messages in `in`, and flushes. */
void bolt_session_serve(bolt_session *session);
/* Has it a transaction, unfetched rows or a part of a message? */
bool bolt_session_is_busy(const bolt_session *session);
uint32_t bolt_session_idle_limit(const bolt_session *session);   /* in seconds, while it is busy */
void bolt_session_expire(bolt_session *session, uint32_t limit); /* ends what makes it busy */
bool bolt_session_sees_reset(const bolt_session *session);       /* among the messages that follow the current one */
uint64_t bolt_session_held(const bolt_session *session);         /* bytes of results in temporary files */
void bolt_session_free_buffers(bolt_session *session);           /* only if it is not busy */
void bolt_session_free(bolt_session *session);

/* ---- between its files ---- */

sluice_status bolt_refuse(bolt_session *session, sluice_status status, const char *code, const char *message);
/* `json`: the only field; NULL: none. After a failure `out` has nothing of the message. */
sluice_status bolt_send(bolt_session *session, uint8_t tag, const char *json, size_t length);
/* A member of a map. Null if it is absent or has another kind. */
qy_value bolt_member(qy_value map, const char *name, qy_kind kind);
bool bolt_list_has(qy_value list, const char *text);              /* the list may be null */
bool bolt_parse_database(qy_value name, bolt_database *database); /* parts that the name lacks stay as they are */
/* By the members "db" and "imp_user"; the default is `home`. */
sluice_status bolt_choose_database(bolt_session *session, qy_value extra, bolt_database *ret_database);
void bolt_format_database(const bolt_database *database, char ret_name[sizeof *database]);
/* If the transaction's database is BOLT_ANY_GRAPH in another case, and no graph has that name, replaces it with `home`. */
void bolt_resolve_default(bolt_session *session);
/* If the transaction's database is BOLT_SYSTEM in any case, and no graph of that name has the token, sets `on_system`. */
void bolt_resolve_system(bolt_session *session);
sluice_status bolt_check_system(bolt_session *session, const char *text); /* may the statement run there? */
sluice_status bolt_refuse_graph(bolt_session *session);                   /* a statement that may not */
sluice_status bolt_refuse_write(bolt_session *session);                   /* in the access mode READ */
const char *bolt_address(const bolt_session *session);                    /* of this host */
/* Adds QY_CLIENT_PARAMETER, if the statement reads it, and QY_NEO4J_IDS_PARAMETER, if it is configured. */
sluice_status bolt_describe_client(bolt_session *session, const char *text, qy_value *parameters);
void bolt_put_database(bolt_session *session, const bolt_database *database);
/* Frees the current message and its fields. It must precede any wait, once the client has logged on. */
void bolt_release_message(bolt_session *session);

/* Answers the input of a new connection if that is HTTP. False if a peer's request is still incomplete. */
bool bolt_answer_http(bolt_session *session);
/* WRITER_BUSY, if the client should run a READ transaction at another host of its routing table. */
sluice_status bolt_check_reader(bolt_session *session);

typedef enum bolt_job { BOLT_ALONE, BOLT_STEP, BOLT_COMMIT, BOLT_ROLLBACK } bolt_job;
/* Sets the transaction's statement. The first step of bolt_run_job with the same `kind`. */
sluice_status bolt_prepare_job(bolt_session *session, bolt_job kind, const op_def *op, const char *text,
                               const char *parameters);
/* The caller frees the result, also after a failure. */
sluice_status bolt_run_job(bolt_session *session, bolt_job kind, bolt_result *result);
sluice_status bolt_explain_failure(bolt_session *session, bolt_job kind); /* completes session->error */
sluice_status bolt_check_deadline(bolt_session *session);

typedef sluice_status bolt_handler(bolt_session *session);
bolt_handler bolt_begin, bolt_run, bolt_pull, bolt_discard, bolt_commit, bolt_route;
void bolt_transaction_end(bolt_session *session);
void bolt_cursor_free(bolt_cursor *cursor);
bolt_mute bolt_read_mute(qy_value extra, bolt_mute defaults);
/* Adds "notifications" to the reply, if the statement has any that the client wants. */
sluice_status bolt_put_notifications(bolt_session *session, const bolt_cursor *cursor);
/* Adds "plan" or "profile" to the reply, if the statement has one. Only freeing the cursor may follow. */
sluice_status bolt_put_plan(bolt_session *session, bolt_cursor *cursor);

const char *bolt_code_of(const sluice_error *error, bool keyed);
void bolt_put_failure(st_json *json, const sluice_error *error, const char *code);

#endif

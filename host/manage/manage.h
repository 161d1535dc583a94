/*
 * What an operator does to a running host. One table defines the methods of the control socket, the routes of the HTTP
 * API and the verbs of `sluice tenant`.
 *
 * The parameters of a method are "graph", the name, and "request", with its fields. Those that take settings have
 * "settings" instead of "request". A method answers once its change is durable and in force.
 */
#ifndef HOST_MANAGE_MANAGE_H
#define HOST_MANAGE_MANAGE_H

#include "host/base/audit.h"
#include "host/disk/entry.h"

/* A parameter that is true for a statement over Bolt (host/bolt/operator.h). A removal must then be one that can be undone,
 * and the error for an unknown graph has the detail "database_exists". */
#define HOST_OF_STATEMENT "of_statement"

typedef struct host_managing host_managing;
typedef sluice_status host_manage_fn(host_managing *request, sluice_error *err);
/* `status` and *err are those of the store step. Returns the request's status. */
typedef sluice_status host_apply_fn(host_managing *request, sluice_status status, sluice_error *err);

typedef struct host_stored {    /* all that a store step passes on, besides `subject` and its error */
    bool has_removed_relatives; /* whose entries it has changed (relatives.c) */
    bool attempted;             /* it may have changed something, even if it failed */
    pf_buffer entry;            /* the graph's new one */
    pf_buffer tokens;           /* the member of the result, as JSON; empty: none */
} host_stored;

struct host_managing {
    host_server *host;
    const struct host_management *method;
    host_caller caller;
    const st_node *params;

    /* Set by host_manage_begin */
    const char *name; /* of the graph */
    op_call call;     /* only its fields */
    st_json json;     /* an open object in `result` */
    pf_buffer result;
    bool is_local; /* a revocation on a fenced host */

    /* Set by the method */
    host_job *job;         /* whose end is the result; NULL: `json` is */
    host_graph *graph;     /* for the log, */
    pf_sha256 subject;     /* and the token; zero: none */
    host_manage_fn *store; /* its other two steps (host/manage/edits.h); NULL: it has none */
    host_apply_fn *apply;
    host_entry removed; /* that it restores or purges */
    bool withdraws;     /* it may take access away, */
    bool ends_token;    /* by a revocation or expiry */
    uint64_t recording; /* the pass of the recorder that a reply without a job awaits (host/copier/recorder.h); or 0 */
    host_stored stored;
    pf_file *relatives_lock; /* of the store step (host/disk/ancestry.h); or NULL */
};

typedef struct host_management {
    op_def op;           /* the method's name and fields; OP_WRITES: it is logged */
    const char *command; /* the verb of `sluice tenant`; NULL: none */
    const char *verb;    /* of HTTP; NULL: only on the control socket */
    const char *path;    /* absolute if it concerns the whole host; else what follows the graph's URL */
    bool settings;
    host_manage_fn *run;
} host_management;

#define HOST_MANAGEMENTS 13u
extern const host_management host_managements[HOST_MANAGEMENTS];
const host_management *host_management_find(const char *method); /* NULL: unknown */
extern const host_management host_finish_clearing;               /* the supervisor's own edit, for host->clear_ns */
extern const host_management host_confirm_reload; /* answers a reload once the backup has what that has withdrawn */

/* Before a request's turn: if it is a revocation that this host accepts, suspends its tokens and returns true. */
bool host_manage_suspend(host_server *host, const host_management *method, const st_node *params);
/* The steps in the supervisor. The second follows the first or the store step, whose outcome it takes, and completes the
 * result unless it sets request->job. */
sluice_status host_manage_begin(host_managing *request, sluice_error *err);
sluice_status host_manage_end(host_managing *request, sluice_status status, sluice_error *err);
void host_managing_free(host_managing *request);
/* USAGE for an empty list in a request (NULL allowed). Decoding would take it for an absent one, which is no limit. */
sluice_status host_check_lists(const st_node *request, sluice_error *err);
/* What a user sees of a method's result. `secret` is that of a new token, or "". */
void host_put_managed(st_json *json, const st_node *result, const char *graph, const char *secret);

/* ---- settings.c ---- */

/* The member "schema" of create_graph. `schema` is an object, or NULL for no types. `opens` and `shares` set its
 * members "open" and "shared_types"; the latter sets both. */
void host_put_new_schema(st_json *json, const st_node *schema, bool opens, bool shares);
/* Sets request->graph. With `created`, USAGE for a graph of the configuration. */
sluice_status host_managed_graph(host_managing *request, bool created, sluice_error *err);
host_manage_fn host_update_settings, host_create_token, host_expire_token, host_revoke_token;
/* Refuses a created graph's tokens with this name or id from now on, also in its relatives, and stops their jobs. */
void host_suspend_tokens(host_server *host, host_graph *graph, const char *name);
host_apply_fn host_apply_entry; /* the apply step of host_update_settings */

/* ---- tokens.c ---- */

/* As an object, or as members of the open one. Unless it is to be `stored`, a token has the start of its digest as its id. */
void host_put_token(st_json *json, const host_token *token, bool stored);
void host_put_token_members(st_json *json, const host_token *token, bool stored);
void host_put_tokens(st_json *json, const host_graph *graph); /* the member "tokens" */

/* ---- relatives.c ---- */

/* In an editor, before it replaces the tenant's settings. */
sluice_status host_relatives_withdraw(host_managing *request, const host_graph_config *before,
                                      const host_graph_config *after, sluice_error *err);
/* Would such a withdrawal reach any other graph? */
sluice_status host_relatives_exist(host_managing *request, bool *ret_exist, sluice_error *err);
/* If the graph has hosted relatives, puts in force the entries that all of them have on disk. */
void host_relatives_adopt(host_server *host, host_graph *graph);

/* ---- effective.c ---- */

void host_put_effective(st_json *json, const host_graph_config *config);

#endif

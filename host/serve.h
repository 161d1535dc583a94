/*
 * `sluice serve`: one supervisor that hosts several graphs of several tenants (docs/guides/hosting.md).
 *
 * The supervisor does no work of a graph. It listens, admits jobs, and hands each to a runner: a process that it forked
 * for one graph and that never serves another. A runner runs an operation (ops/op.h), the same code that the command
 * line runs by itself. Short operations and statements are run one after the
 * other by runners that stay, with their graph open; others by a runner of their own, which has a pool of its own
 * (coord/pool/pool.h) and ends with them.
 */
#ifndef HOST_SERVE_H
#define HOST_SERVE_H

#include "host/disk/quota_check.h"
#include "host/runner/task.h"

typedef struct co_serve_role { /* as the command line asks for it */
    bool standby;
    uint64_t promote_after_ms; /* 0: never */
} co_serve_role;

/* Serves until SIGTERM or SIGINT: the first drains, the second ends at once. `check`: reads the configuration only. */
sluice_status co_serve(const char *config_file, co_serve_role role, co_host_words_fn *run_words, sluice_error *err);
/* The same as a guest, which keeps no lock, hint or ledger in its graphs, and so can run beside their host. It takes
 * `config` over, admits only its own user to the socket, and ends on SIGHUP too. */
typedef struct co_ports {
    uint16_t http, bolt; /* 0: not served */
} co_ports;
typedef sluice_status co_ready_fn(void *context, co_ports ports, sluice_error *err);
sluice_status co_serve_guest(struct host_config *config, co_host_words_fn *run_words, co_ready_fn *ready, void *context,
                             sluice_error *err);
/* Is the configuration in order? *ret_graphs: how many it names. Folders that are not there yet are no fault of it, and
 * are told to `missing`. Doubtful quotas are told to `warn`. */
sluice_status co_serve_check(const char *config_file, co_serve_role role, co_missing_fn *missing, co_warning_fn *warn,
                             uint32_t *ret_graphs, sluice_error *err);

/* ---- sluice ui ---- */

typedef struct ui_options {
    const char *graph; /* a directory, or an s3:// address */
    uint16_t port;     /* 0: any */
    bool writes;
    co_host_words_fn *run_words;
    sluice_status (*announce)(void *context, const char *link, sluice_error *err); /* once the link works */
    void *context;
} ui_options;

/* Serves until SIGINT, SIGTERM or SIGHUP. */
sluice_status ui_serve(const ui_options *options, sluice_error *err);

/* ---- sluice serve GRAPH ---- */

typedef struct bolt_guest_options {
    const char *graph, *token; /* the token gets the role admin */
    const char *address;       /* numeric; the caller has decided that plain text is acceptable there */
    uint16_t port, http_port;  /* 0: any */
    uint64_t memory;           /* of each job; 0: the default */
    bool serves_http, as_neo4j, neo4j_ids;
    co_host_words_fn *run_words;
    co_ready_fn *ready;
    void *context;
} bolt_guest_options;

/* Checks that the graph can be written, and creates an open graph if there is none. */
sluice_status bolt_guest_prepare(const char *graph, bool *ret_created, sluice_error *err);
/* Serves a prepared graph over Bolt, and if asked over HTTP, until SIGINT, SIGTERM or SIGHUP. */
sluice_status bolt_serve_guest(const bolt_guest_options *options, sluice_error *err);

#endif

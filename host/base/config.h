/*
 * The configuration of `sluice serve`: one JSON file, checked as a whole before anything is done with it.
 *
 * docs/reference/configuration.md describes every member. An error names the file, the line, and the path of the
 * member in it.
 */
#ifndef HOST_BASE_CONFIG_H
#define HOST_BASE_CONFIG_H

#include "platform/digest.h"
#include "store/format/tree.h"
#include <stddef.h>
#include <stdint.h>

#define HOST_WORKERS_MAX     256u
#define HOST_GRAPHS_MAX      4096u
#define HOST_CONNECTIONS_MAX 16384u
#define HOST_UIDS_MAX        64u
#define HOST_WEIGHT_MAX      1000u
#define HOST_JOBS_MAX        64u   /* of one graph at a time */
#define HOST_QUEUE_MAX       4096u /* of one graph */

typedef enum host_mode { HOST_OPTIMISTIC, HOST_QUEUED, HOST_SINGLE } host_mode;

/* When a write is answered. A graph that has no setting of its own follows the host's. */
typedef enum host_acknowledge { HOST_ACK_LOCAL, HOST_ACK_COPIED, HOST_ACK_INHERITED } host_acknowledge;

#define HOST_BRANCHES_MAX 16u

typedef struct host_optimize_config {
    bool on;
    bool keeps_compression;                /* it has "compress": false */
    uint64_t fragments, edits, dead_bytes; /* thresholds, of which one must be reached; 0: not given */
    char *branches[HOST_BRANCHES_MAX];     /* borrowed from the host's defaults, if they are inherited */
    uint32_t branch_count;
} host_optimize_config;

typedef struct host_gc_config {
    bool on;
    bool requested; /* by the graph or the host's defaults */
    uint64_t bytes; /* the least that it must free */
} host_gc_config;

typedef struct host_maintenance_config {
    uint64_t every_seconds;
    host_optimize_config optimize;
    host_gc_config gc;
} host_maintenance_config;

typedef struct host_retention { /* the options of gc */
    uint64_t keep;              /* 0: not given */
    char older_than[16];        /* "": not given */
    bool drop_metadata;
    bool fit_quota; /* the oldest history goes early, as the quota nears (coord/gc/gc_fit.h) */
} host_retention;

static inline bool host_retention_has_limit(const host_retention *retention)
{
    return retention->keep != 0 || retention->older_than[0] != '\0';
}

typedef enum host_setting { /* that a graph can inherit */
                            HOST_SET_WEIGHT = 1 << 0,
                            HOST_SET_MAX_JOBS = 1 << 1,
                            HOST_SET_QUEUE = 1 << 2,
                            HOST_SET_MEMORY = 1 << 3,
                            HOST_SET_QUOTA = 1 << 4,
                            HOST_SET_DEADLINE = 1 << 5,
                            HOST_SET_RETENTION = 1 << 6,
                            HOST_SET_INTERVAL = 1 << 7,
                            HOST_SET_OPTIMIZE = 1 << 8,
                            HOST_SET_GC = 1 << 9
} host_setting;

typedef struct host_users {
    uint32_t uids[HOST_UIDS_MAX];
    uint32_t count;
} host_users;

#define HOST_TOKENS_MAX   256u /* of one graph; of operators */
#define HOST_PATTERNS_MAX 16u  /* in one list of a token */
#define HOST_ACTOR_BYTES  64u  /* of a token's name, terminated */

/* Each of the first three includes those before it. An operator manages graphs and their tokens, and reads none. */
typedef enum host_role { HOST_READER, HOST_WRITER, HOST_ADMIN, HOST_OPERATOR } host_role;
extern const char *const host_role_names[HOST_OPERATOR + 1];

typedef struct host_token {
    char name[HOST_ACTOR_BYTES];
    host_role role;
    pf_sha256 digest;
    int64_t expires_us; /* by the wall clock; INT64_MAX: never */
    /* Patterns, each ending with a newline; NULL: no limit. A write needs a match in both. */
    char *branches, *write_branches;
    int64_t spent_ns;  /* state of its rate limit (host/socket/grant.c) */
    bool is_suspended; /* its revocation was requested, and may not be stored (host/manage/settings.c) */
} host_token;

typedef struct host_tokens {
    host_token *items;
    uint32_t count;
} host_tokens;

/* Of HTTP, or of Bolt. */
typedef struct host_api_config {
    char *listen;            /* ADDRESS:PORT; NULL: no API */
    char *certificate, *key; /* PEM files; NULL: no TLS */
    char *origins;           /* of pages that may call it, each ending with a newline; "*": any; NULL: none */
    bool proxy, access_log;
    bool as_neo4j;          /* of Bolt: dbms.components() gives Neo4j's name */
    bool neo4j_ids;         /* of Bolt: query/graph/id_form.h */
    bool has_idle_seconds;  /* it is configured, and not the default */
    bool manage_databases;  /* of Bolt: host/bolt/operator.h */
    char server_agent[64];  /* of Bolt */
    char advertise[256];    /* of Bolt: this host's address in routing tables; or empty */
    char peers[2048];       /* and those of the other hosts, each ending with a newline */
    uint64_t max_body;      /* of Bolt: "max_results" */
    uint64_t max_statement; /* the host's setting, also without `listen` */
    uint32_t connections, requests_per_second, idle_seconds;
    host_tokens operators;
    struct ui_session *session; /* of `sluice ui`, borrowed (host/explorer/explorer.h); else NULL */
} host_api_config;
void host_api_config_free(host_api_config *config); /* safe on a zeroed one */
bool host_graph_name_is_valid(const char *name, size_t length);
bool host_token_name_is_valid(const char *name, size_t length);

typedef struct host_graph_config {
    char *path; /* absolute */
    char *name;
    char *aws_profile; /* of a graph on an object store; NULL: the host's own credentials */
    uint32_t weight, max_jobs, queue;
    uint64_t memory, quota; /* 0: none given */
    uint64_t deadline_seconds;
    host_mode mode;
    host_acknowledge acknowledge;
    bool read_only;      /* no job writes, so runners need not open it for writing */
    bool refuses_writes; /* the setting "read_only", which can change under a runner (host/scheduler/read_only.c) */
    host_users users;    /* may do everything with it */
    host_users readers;  /* may read it, and see its jobs */
    host_tokens tokens;
    host_maintenance_config maintenance;
    host_retention retention;
    unsigned stated; /* the host_setting bits of those that it does not inherit */
} host_graph_config;
void host_graph_config_free(host_graph_config *config); /* safe on a zeroed one */
/* Replaces the settings that the graph does not state. Call it again before `defaults` is freed. */
void host_settings_inherit(host_graph_config *graph, const host_graph_config *defaults);

/* Does a setting ask for gc? It also runs without one, and then expires no history. */
static inline bool host_gc_is_requested(const host_graph_config *config)
{
    return config->maintenance.gc.requested || host_retention_has_limit(&config->retention);
}

static inline bool host_expires_history(const host_graph_config *config)
{
    return config->maintenance.gc.on && host_retention_has_limit(&config->retention);
}

static inline bool host_fits_quota(const host_graph_config *config)
{
    return config->quota > 0 && config->retention.fit_quota && host_expires_history(config);
}

#define HOST_DURATION_MAX_MS UINT64_C(86400000) /* of a lag, an interval of heartbeats, or a wait for them */

typedef struct host_backup_config {
    char *destination;         /* absolute, or s3://; NULL: none */
    uint64_t every_seconds;    /* 0: only on request */
    bool has_default_schedule; /* the file states neither that nor "lag_seconds" */
    uint64_t keep_removed;     /* seconds for which the copy of a removed graph stays */
    uint64_t keep_uncopied;    /* seconds for which what a rewind has set aside stays; UINT64_MAX: for ever */
    uint64_t lag_ms;           /* "lag_seconds": a change is copied within this time; 0: no continuous copy */
    uint64_t keep_seconds;     /* for which the copy keeps earlier states */
    uint64_t scrub_requests;   /* an hour, to check the destination; 0: none */
    host_acknowledge acknowledge;
    uint64_t heartbeat_ms; /* 0: none, as always without a continuous copy */
    uint64_t restart_ms;   /* for which standbys wait longer after an orderly exit */
    bool hand_over;        /* or they do not wait at all; then restart_ms is 0 */
    bool accept_loss;      /* a standby promotes itself even if that can lose acknowledged writes */
    bool rejoin;           /* a fenced host becomes a standby */
} host_backup_config;

typedef struct host_config {
    char *socket; /* absolute */
    uint32_t socket_mode;
    bool log_json;       /* else logfmt */
    bool http_names;     /* names of graphs, branches and people are shown there */
    char *http;          /* NULL: none; absolute path, or ADDRESS:PORT */
    bool http_public;    /* metrics and health are served to any address */
    bool http_graph_ids; /* every metric of a graph has its id as a label */
    char *directory;     /* of the catalog; absolute, NULL: none */
    uint32_t open_graphs, stuck_seconds;
    uint32_t workers;
    uint32_t connections;
    uint32_t requests_per_second;
    uint32_t stopped_seconds;
    uint64_t keep_removed; /* seconds for which a removed graph can be restored */
    host_backup_config backup;
    host_api_config api, bolt;  /* the operators and the rate of `api` hold for both */
    host_graph_config defaults; /* applied when a graph is hosted, not by the parser */
    host_graph_config *graphs;
    uint32_t graph_count;
} host_config;

/* Reads and checks the file. INPUT_SYNTAX for what is wrong in it, USAGE when it is not there. */
sluice_status host_config_read(const char *file, host_config *ret_config, sluice_error *err);
/* The same of a text; `file` names it in messages, and relative paths begin at `folder` (with a slash at its end). */
sluice_status host_config_parse(const char *file, const char *folder, const char *text, size_t length,
                                host_config *ret_config, sluice_error *err);
/* A graph of the catalog, without its path: `settings` (NULL: none) has the members of graphs[] but "path" and "name".
 * `file` is NULL for a request. The caller frees *ret_graph, also on failure. */
sluice_status host_settings_read(const char *file, const st_node *name, const st_node *settings,
                                 host_graph_config *ret_graph, sluice_error *err);
void host_config_free(host_config *config); /* safe on a zeroed one */
/* Up to nine digits and s, m, h, d or w; at most a century is returned. */
bool host_parse_duration(const char *text, uint64_t *ret_seconds);
/* A decimal number of seconds from 0.1 to a day. */
bool host_parse_seconds(const char *text, uint64_t *ret_ms);
const char *host_mode_name(host_mode mode);

#endif

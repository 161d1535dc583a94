/*
 * The state of the supervisor of several graphs (host/serve.h), which its parts share. host/README.md lists the parts;
 * each declares its functions in a header of its own.
 *
 * One process, one thread; nothing here waits but for the next event. Everything that a client or a tenant can make
 * grow has a bound: connections, the length of a line, descriptors, rate, waiting jobs, kept output, runners. Whoever
 * exceeds one is refused or disconnected; nobody else notices. Memory of the supervisor is not shared with runners in
 * either direction: a runner has a copy as of its fork, and what it says back is read as bytes. (Runners of one graph
 * share its region, and a count of its disk, which the supervisor does not go by.)
 *
 * Crash rules. Runner: its process is reaped (the only proof), then its job is given to another, a bounded number of
 * times; every attempt has the same operation id, so that what was published before the death is found and not
 * repeated. Supervisor: the kernel ends its runners with it, and each pool below a runner with that; what was admitted
 * and not published is nothing, its clients see their connection end, and the next supervisor reports it.
 */
#ifndef HOST_BASE_HOST_H
#define HOST_BASE_HOST_H

#include "coord/backup/background.h"
#include "coord/pool/supervisor.h"
#include "host/base/config.h"
#include "host/base/durations.h"
#include "host/base/lifecycle.h"
#include "host/base/spool.h"
#include "locks/oslock.h"
#include "ops/document.h"
#include "ops/hosting.h"
#include "platform/buffer.h"
#include "platform/files/user_file.h"
#include "platform/net/local_socket.h"
#include "platform/process/tally.h"
#include "platform/process/watch.h"
#include "platform/test_switch.h"
#include "platform/volume/allowance.h"
#include "platform/volume/disk_usage.h"
#include "store/format/json.h"
#include "store/format/tree.h"

#define HOST_LINE_MAX       (UINT32_C(1) << 20) /* bytes of a request */
#define HOST_NODES_MAX      65536u              /* values in a request */
#define HOST_WORDS_MAX      4096u
#define HOST_OUTPUT_KEPT    (UINT32_C(256) << 10) /* of each stream of a job, for those who ask later */
#define HOST_UNSENT_SLOW    (UINT32_C(1) << 20)   /* a client with so much unsent output slows its job down */
#define HOST_UNSENT_MAX     (UINT32_C(8) << 20)   /* and with so much is disconnected */
#define HOST_STALLED_MS     30000                 /* or when it takes nothing for so long, or does not end a line */
#define HOST_TURN_LINES     64u                   /* of one client, before others have their turn, */
#define HOST_TURN_BYTES     (UINT32_C(64) << 10)  /* or when its answers come to so much */
#define HOST_KEPT           8u                    /* answers to `status`, each for one user, */
#define HOST_KEPT_MS        10                    /* which are given again for so long */
#define HOST_WAITS_MAX      256u                  /* requests of one connection that wait for a job */
#define HOST_HELD_MAX       512u /* descriptors that the jobs of one graph hold; lines of one user that are not whole */
#define HOST_HELD_BYTES     (UINT64_C(64) << 20) /* of requests and answers of one user */
#define HOST_ENDED_KEPT     256u                 /* jobs whose end is remembered */
#define HOST_LEDGER_SLOTS   512u                 /* jobs of a graph that a killed supervisor leaves to the next */
#define HOST_COMPANIONS_MAX 63u                  /* of one job */
#define HOST_REPLIES_MAX    (UINT32_C(1) << 20)  /* bytes, for them */
#define HOST_RUNNERS_MAX    512u
#define HOST_GIVEN_UP_MAX   4u /* epochs of a graph's damaged regions that the next one voids */
#define HOST_TICK_MS        200
#define HOST_TAKEOVER_MS    2000   /* for the last process of a supervisor that was killed to end */
#define HOST_CRASHES_MAX    5u     /* of one job's runners */
#define HOST_DEATHS_MAX     250u   /* of one job's runners, by kills from outside */
#define HOST_OUTCOME_CHECKS_MAX 3u /* runners that look for what became of a job */
#define HOST_OUTCOME_CHECK_MS   60000
#define HOST_BACKOFF_MS         50
#define HOST_BACKOFF_MAX        10000
#define HOST_HTTP_MAX           64u  /* requests at a time */
#define HOST_SAMPLES            150u /* that are kept */
#define HOST_RECENT             30u  /* steps that `status` tells */
#define HOST_SAMPLE_MS          2000
#define HOST_GATES_SHOWN        64u  /* of a graph */
#define HOST_EXITS              131u /* exit statuses that are counted */
#define HOST_SECONDS_BUCKETS    14u
#define HOST_DETAILED_MAX       256u /* with more graphs, metrics and the page have details only of active ones */
#define HOST_GRAPH_DESCRIPTORS  16u /* per open graph, with its part of runners and of graphs opened beyond the limit */
#define HOST_RUNNER_JOBS        10000u     /* a runner that stays is replaced after so many */
#define HOST_TOKEN_USER         UINT32_MAX /* the user of a job that a token submitted */
#define HOST_GATEWAYS           4u         /* the current one, and replaced ones that are finishing their requests */

static_assert(PF_TALLY_PLACES == HOST_RUNNERS_MAX, "a runner's number is its place in the tallies");

typedef struct host_server host_server;

typedef struct host_histogram {
    double sum;
    uint64_t count, buckets[HOST_SECONDS_BUCKETS];
} host_histogram;
typedef struct host_graph host_graph;
typedef struct host_job host_job;
typedef struct host_runner host_runner;
typedef struct host_client host_client;
typedef struct host_waiter host_waiter;
typedef struct host_change host_change;
typedef struct co_host_task co_host_task;

/* Serves `submit` with `words` in a runner: parses them, calls host_task_run, prints, and returns the exit status. */
typedef int co_host_words_fn(const char *command, char *const *words, uint32_t count, co_host_task *task);
typedef void co_missing_fn(const char *what, const char *path); /* see co_serve_check */
typedef void host_ended_fn(host_server *host, host_job *job);

/* No job waits in HOST_LONG: a running statement moves there from HOST_SMALL, and so frees its slot. */
typedef enum host_lane { HOST_SMALL, HOST_POOL, HOST_FOLLOW, HOST_LONG, HOST_LANES } host_lane;

/* HOST_COPYING: its work is done, and its reply waits for the copy (host/scheduler/copied.c). */
typedef enum host_state { HOST_WAITING, HOST_RUNNING, HOST_COPYING, HOST_ENDED } host_state;

/* In place of an exit status: the runner has not begun the job, and leaves so that a new one can. */
#define HOST_EXIT_DECLINED 256
/* Likewise: the job would have to wait for a reservation, which it does in the queue, without a place or a runner. */
#define HOST_EXIT_POSTPONED 257
/* Likewise: a statement on trial has proved long. It runs again, alone and within its graph's max_jobs. */
#define HOST_EXIT_LONG 258
/* Likewise: it ran out of memory beside what earlier jobs have left. It runs once more, in a new runner. */
#define HOST_EXIT_CROWDED 259
/* Likewise: it has met the quota, and waits in the queue until the host has made room (host/scheduler/room.c). */
#define HOST_EXIT_FULL 260

typedef struct host_answer { /* what a runner says when its job has ended */
    uint32_t exit, outcome;
    pf_id commit;               /* with its outcome */
    uint32_t code;              /* of a job that failed, */
    char message[256];          /* and its error's message */
    uint32_t of_store;          /* the graph's object store caused that error */
    uint32_t output;            /* bytes that follow: a short standard output */
    uint32_t replies;           /* and after those, for its companions */
    uint32_t kept_kib, kept_ms; /* the memory of the runner's open transactions, and the time of their statements */
} host_answer;
static_assert(sizeof(host_answer) == 304, "no padding is sent");

struct host_waiter { /* a request that is answered when its job ends */
    host_waiter *next;
    host_client *client;
    pf_buffer id; /* of the request, as JSON */
    bool streams; /* output is sent as it comes */
    bool binary;  /* it accepts output as base64 */
    bool framed;  /* it takes the output and the job's end as frames (host/request/frame.h) */
    bool missed;  /* it began to stream after output had been dropped */
};

typedef struct host_statement { /* of a job of `query` or `sql`; else zero (host/scheduler/statement.c) */
    bool timed, timeout_given;
    int64_t deadline_ns; /* 0: its timeout begins when it starts */
    bool may_try;        /* it can run on trial, and has not proved long */
    bool beyond_max_jobs;
    char *masked; /* the start of its text, without literals; NULL: not known */
    uint64_t fingerprint;
} host_statement;

typedef enum host_step_kind {
    HOST_NO_STEP,
    HOST_FIRST_STEP,
    HOST_NEXT_STEP,
    HOST_COMMIT,
    HOST_ROLLBACK
} host_step_kind;

typedef struct host_step { /* a job's part in a transaction (host/scheduler/transaction.c) */
    host_step_kind kind;
    pf_id transaction; /* its operation id */
    uint64_t keys[2];  /* of a first step: a hash of its actor, branch and text; one with its parameters too */
    bool resumes, at_head, wants_turn, is_batch;
    int64_t rivals_until_ns;         /* on the schedule clock; 0: it waits for no rival */
    host_runner *home;               /* that keeps the transaction, while it has this pid; or NULL */
    int64_t home_pid, home_until_ns; /* on the schedule clock */
} host_step;

typedef struct host_hold { /* of a write's reply, until the copy has the write (host/scheduler/copied.c) */
    bool on;               /* its output is withheld */
    bool lost;             /* some output could not be kept */
    bool manages;          /* the job only carries the result of an operator's method, and is not listed */
    bool withdraws;        /* that method revokes or expires a token, so the copy needs none of the graph's commits */
    bool records;          /* it waits until the records of the graph and its relatives have what it has withdrawn */
    bool of_removed;       /* some of those relatives are removed */
    bool guards;           /* it waits until its graph's guard is durable */
    bool awaits_writes;    /* it waits for its graph's writes first (host/scheduler/read_only.c) */
    bool in_line;          /* the withheld standard error ends within a line */
    sluice_truth committed;
    uint64_t awaited;   /* of its graph's changes; 0: none */
    uint64_t recording; /* the recorder's request that it waits for; 0: none */
    host_spool output;
    uint64_t released; /* bytes of it */
} host_hold;

typedef enum host_room_stage { HOST_ROOM_UNASKED, HOST_ROOM_ASKED, HOST_ROOM_LAST } host_room_stage;

typedef struct host_room_wait { /* of a write, for room below the quota (host/scheduler/room.c) */
    host_room_stage stage;
    bool awaits_round, had_final_round;
    uint32_t inputs;      /* of a job that may have streams; else 0 */
    pf_scratch **records; /* of those inputs (platform/files/stream_record.h); or NULL */
    uint32_t record_count;
} host_room_wait;

struct host_job {
    host_job *next, *previous; /* all jobs, oldest first */
    host_job *queued_next;     /* of the graph's queue, or of its carrier's companions */
    host_job *companions;      /* group.c */
    uint64_t group;            /* jobs with the same one may be committed together; 0: it runs alone */
    bool carried;              /* it is a running companion */
    uint32_t unplanned;        /* groups that have not planned it */
    host_statement statement;
    host_step step;
    struct host_bookmark_wait *bookmarks; /* it cannot start before this is NULL (host/copier/bookmarks.h) */
    host_hold hold;
    host_room_wait room;
    uint64_t branch; /* a hash of its name */
    bool commits;    /* it is a small job that makes a commit */
    bool needs_new_runner;
    bool repeatable; /* a mutation or statement that its runner can return to the queue */
    pf_id id, operation;
    bool operation_given;
    bool wants_attempt_outcome; /* its submitter (host/request/operation.h) */
    const op_def *command;
    host_lane lane;
    host_graph *graph; /* NULL once it is not hosted any more; then the job has ended */
    uint32_t user;
    char actor[HOST_ACTOR_BYTES]; /* a token's name, or "uid:N"; empty for the host's own user */
    pf_sha256 token;              /* of HOST_TOKEN_USER */
    uint32_t workers;             /* places that it takes in its lane */
    uint64_t memory;              /* that it may have, while it runs */
    pf_sha256 request;
    char *line; /* the request, as a line or a frame */
    size_t length;
    int descriptors[PF_SOCKET_DESCRIPTORS_MAX];
    uint32_t descriptor_count;
    bool inputs;      /* it came with descriptors */
    bool once;        /* some input cannot be read a second time */
    bool reads;       /* it changes nothing: it waits for no writer, and no writer for it */
    bool low;         /* maintenance: it takes places that nobody else wants, is tried once, and counts for itself */
    bool unrequested; /* a gc that no setting asks for: it expires nothing, and is not listed */
    host_state state;
    host_runner *runner;
    unsigned attempts, crashes;
    int64_t submitted_ns, started_ns, ended_ns;
    int64_t start_by_ns, end_by_ns; /* INT64_MAX: none */
    int64_t postponed_until_ns;
    bool extra; /* it runs beyond its lane's places */
    bool cancelled;
    uint64_t keep_until; /* of a removal: until when the graph can be restored, in seconds since 1970 */
    bool repeated;       /* an earlier request did its work */
    bool late;           /* it ran past its deadline */
    unsigned
        outcome_checks;  /* runners that looked for what became of it: it has failed, and only that is not known yet */
    pf_buffer output[2]; /* what was said so far, up to the bound */
    bool truncated[2];   /* `output` lacks the end of the stream */
    bool binary;         /* its standard output is not text */
    bool streamed;       /* a client has received part of its standard output */
    bool attached;       /* its submitter waits for it */
    pf_id commit;
    bool found_commit; /* a runner has found that one for its operation id */
    bool in_doubt;     /* a runner died and may have committed it; nobody has checked the log since */
    int exit;
    sluice_error failed;       /* code OK: it ended by itself, with `exit` */
    sluice_status code;        /* of either kind of failure, */
    char reason[256];          /* and its message */
    bool of_store;             /* the graph's object store caused it */
    host_ended_fn *tell_maker; /* the part of the supervisor that made it; or NULL */
    host_waiter *waiters;      /* whoever adds one sets the next two */
    host_ended_fn *answer_waiters;
    void (*send_to_waiters)(host_server *host, host_job *job, unsigned stream, const uint8_t *bytes, size_t length);
    pf_buffer record;     /* what is kept of it until it has ended; empty: nothing */
    uint32_t ledger_slot; /* + 1 */
};

typedef struct host_sample { /* of one graph, in one step of time */
    uint32_t commits, conflicts, syncs;
    uint32_t queued, running;                /* at its end */
    uint32_t took[HOST_SECONDS_BUCKETS + 1]; /* jobs that took up to each bound; all */
} host_sample;

typedef struct host_sample_base { /* what was counted until the last one */
    uint64_t commits, conflicts, syncs;
    host_histogram took;
} host_sample_base;

typedef struct host_lineage { /* the newest commits of a branch, as `log` told them lately */
    host_job *job;            /* that asks again; NULL: none */
    pf_buffer text;           /* JSON Lines */
    char *branch;             /* which; NULL: nothing is known */
    uint64_t commits;         /* the graph's, when it was asked */
    int64_t asked_ns;
    bool failed;
} host_lineage;

typedef enum host_task { HOST_OPTIMIZE, HOST_GC, HOST_TASKS } host_task;
typedef enum host_outcome { HOST_DONE, HOST_NOTHING, HOST_FAILED, HOST_OUTCOMES } host_outcome;

typedef enum host_room_state {
    HOST_ROOM_UNKNOWN,
    HOST_ROOM_PURGED,   /* nothing was written since a final round, but a reader may have ended */
    HOST_ROOM_EXHAUSTED /* another round would free nothing */
} host_room_state;

typedef struct host_maintenance {
    host_job *job;     /* of this moment; NULL: none. Never two */
    host_task task;    /* its, or the next one's */
    uint32_t branch;   /* which of those that are optimized */
    unsigned failures; /* in a row: each doubles the pause */
    bool not_kept;     /* the note of when the next round is due could not be written, and that was said */
    int64_t next_ns;   /* on the schedule clock, like early_ns; 0: not planned yet */
    bool in_round, round_failed;
    bool changed;          /* the graph was written, or refused a write, since the last round began */
    int64_t busy_ns;       /* the running time of this round's jobs */
    int64_t ended_ns;      /* of the last round */
    int64_t full_ns;       /* since when the graph is at its quota; 0: it is below */
    int64_t refused_ns;    /* when a job last failed with QUOTA, without having waited for room */
    int64_t relieved_ns;   /* earlier refusals are dealt with */
    bool after_refusal;    /* this round is for such a job, or for one that waits */
    int64_t early_ns;      /* no round begins ahead of its time before this */
    uint64_t least_bytes;  /* the lowest disk use since the last round; 0: not measured */
    host_room_state room;  /* host/scheduler/room.c, as are the next four */
    bool is_final;         /* this round is, so far */
    uint64_t final_bytes;  /* the disk use after the last final round */
    uint32_t refused_jobs; /* that have asked for room, and have not ended */
    host_job *last_job;    /* the one of them whose last attempt is next, or runs; or NULL */
    uint64_t runs[HOST_TASKS][HOST_OUTCOMES];
    bool ran; /* below is known: of the last run that was no look at nothing */
    host_task last_task;
    host_outcome last_outcome;
    int64_t last_us;
} host_maintenance;

typedef struct host_held_loads { /* host/scheduler/expire.c */
    int64_t expires_us;          /* of the first, as last measured; 0: there is none */
    int64_t not_before_ns;       /* of the next job; INT64_MAX while there is one */
    unsigned doublings;
} host_held_loads;

typedef struct host_overdrafts { /* as the last scheduled gc has found them (host/runner/overdraft.h) */
    _Atomic uint64_t unlimited;  /* in bytes, of a writer that may write every branch */
    struct host_overdraft {
        _Atomic uint64_t token, bytes;
    } limited[HOST_TOKENS_MAX];
    _Atomic bool is_immediate; /* they apply to a write's first attempt too */
    _Atomic uint64_t written;  /* the bytes that all successful writes have added. It never falls */
    struct host_commit_note {  /* of a writer that has committed near the quota since */
        _Atomic uint64_t key, written;
    } notes[HOST_TOKENS_MAX];
} host_overdrafts;

typedef struct host_account { /* shared by a graph's runners; zero at first */
    pf_disk_count disk;
    _Atomic uint64_t quota, ceiling;
    _Atomic int64_t valid_until_ns; /* of the measurement */

    _Atomic uint64_t replace_ceiling; /* for overwrites and the like. They can add rows, so no gc raises it */
    _Atomic uint64_t collections;     /* scheduled runs of gc that have removed something */
    host_overdrafts overdrafts;
} host_account;

#define HOST_MOVES 32u
typedef struct host_moves { /* the latest transactions that went on in another runner (host/scheduler/transaction.c) */
    _Atomic uint64_t count; /* of all so far. The supervisor raises it after it has written an item */
    struct host_move {
        pf_id transaction;
        int64_t home_pid; /* the runner that they have left */
    } items[HOST_MOVES];
} host_moves;

typedef struct host_shared { /* by the supervisor and a graph's runners; zero at first */
    pf_tallies tallies;
    host_account account;
    host_moves moves;
} host_shared;

typedef struct host_damage { /* that scrubbing has found in a graph's copy, and could not repair; zero: none */
    uint64_t files;
    uint64_t path_hash, offset; /* of the first difference, which each later check compares again */
} host_damage;

/* What the continuous copy has of a graph and its entry. A round covers the `changes` counted when it began. */
typedef struct host_copy {
    uint64_t changes;         /* counts events that may have changed the graph or its entry, its removal too */
    uint64_t awaited;         /* a reply waits for so many: until they are copied, a round is due at once */
    uint64_t copied;          /* covered by the last round that succeeded */
    uint64_t withdrawn;       /* covered by the last round that failed, but copied the revocations */
    uint64_t withdrawal;      /* of `changes`: the last that a relative's withdrawal of access has made */
    uint64_t recording;       /* the last of the recorder's requests that concerns its record */
    int64_t behind_since_ns;  /* no uncopied change is older; 0: there is none */
    unsigned dated;           /* the urgency with which host/copier/lag.c has corrected that time; 0: it has not */
    int64_t copied_ns;        /* when the last round that succeeded has ended */
    uint32_t bookmark_source; /* the number of the other graph that last had a bookmark of this one's clients */
    host_damage damage;
    bool failed;                    /* the last round did */
    uint32_t waiting;               /* replies; the graph is not freed while there are any */
    uint64_t uncopied;              /* on a fenced host: commits that the copy lacks */
    struct host_followed *followed; /* host/copier/follow_state.h; or NULL */
} host_copy;

typedef enum host_guard_state { /* host/catalog/guards.h */
                                HOST_GUARD_UNCHECKED,
                                HOST_GUARD_DURABLE, /* it is as the settings demand, which may be absent */
                                HOST_GUARD_DUE,     /* for the next child */
                                HOST_GUARD_IN_CHILD,
                                HOST_GUARD_FAILED
} host_guard_state;

struct host_graph {
    host_graph *next, *active_next;
    pf_id id;     /* from graph.json; nil: not read */
    bool created; /* it is the catalog's */
    host_lifecycle state;
    host_change *change;   /* the work of its job while it is CREATING or REMOVING; else NULL */
    int64_t edit_began_ns; /* of its editor (host/manage/edits.h); 0: it has none */
    host_guard_state guard;
    int64_t used_ns;
    uint32_t runners;                              /* in any state but NONE */
    uint32_t in_lane[HOST_LANES];                  /* running jobs */
    int64_t started_ns[HOST_LANES], idle_since_ns; /* when a job last started, and last stopped running */
    uint64_t disk_bytes;                           /* 0: not measured */
    uint64_t directory_bytes;                      /* the same, with the files that its quota does not count */
    uint64_t disk_least_bytes;                     /* the lowest so far */
    int64_t disk_measured_ns, disk_due_ns;
    host_graph_config config;
    uint32_t number;      /* for logs, which name nothing */
    bool listed;          /* in the configuration that is being read */
    bool store_failed;    /* its object store failed or denied the last job that tried it */
    int64_t probe_due_ns; /* when that store is checked next, on the schedule clock */
    sluice_error problem; /* not ready: why */
    uint64_t device, inode;
    pf_volume *volume;
    lk_lockfile *locks; /* holds the host byte */
    shm_region region;  /* of its standing runners, if slot_count > 0 */
    uint32_t slot_count;
    bool slot_taken[SHM_WORKERS_MAX];
    pf_id given_up[HOST_GIVEN_UP_MAX]; /* epochs of damaged regions, the newest */
    uint32_t given_up_count;
    co_latch_watch latch;                   /* of its gates */
    struct host_transactions *transactions; /* NULL: it has had none since it became active */
    uint32_t committing;                    /* running jobs of HOST_SMALL that commit */
    double recent_cpu_ns;                   /* host/scheduler/share.c, as are these: */
    bool outranked, throttled;
    host_job *slow;           /* copies of its last slow statements, newest first, through `next` */
    host_job *queue;          /* waiting, first in first out */
    host_job *carrier;        /* the running job that others of its group wait for; or NULL */
    int64_t carrier_began_ns; /* on the schedule clock, like the next */
    int64_t gather_until_ns;  /* on an object store, the next group waits until then, */
    uint32_t gather_count;    /* or until so many jobs wait */
    host_runner *last_idle;   /* a hint: its caches are warm */
    uint32_t queued, running;
    uint32_t writing; /* of those that run, the ones that may change something */
    uint32_t loading; /* of those, the users' jobs in HOST_POOL */
    host_mode mode;   /* of its jobs: the configuration's, else the graph's own */
    pf_file *ledger;  /* NULL: nothing is kept */
    bool ledger_used[HOST_LEDGER_SLOTS];
    bool notes_kept;           /* the last note of a job was */
    uint32_t held;             /* descriptors of its jobs that have not ended */
    uint64_t pass[HOST_LANES]; /* what it has had, by weight: who has had least is next */
    unsigned crashes;          /* in a row */
    int64_t not_before_ns;     /* no job is started before */
    uint64_t done, failed, refused, restarts;
    uint64_t refusals[PF_TALLY_CODES]; /* by code */
    uint64_t exits[HOST_EXITS];
    pf_shared_memory shared_memory; /* behind `shared`, once an active graph has had a runner */
    host_shared *shared;            /* never NULL */
    host_histogram waited, took;
    host_copy copy;
    host_maintenance maintenance;
    host_held_loads loads;
    host_lineage lineage;
    host_sample *samples; /* HOST_SAMPLES of them; NULL: the graph is not active */
    host_sample_base sample_base;
};

static inline bool host_graph_is_served(const host_graph *graph)
{
    return graph->state.now == HOST_GRAPH_READY;
}

static inline bool host_graph_is_deferred(const host_graph *graph)
{
    return graph->state.now == HOST_GRAPH_DEFERRED;
}

static inline bool host_graph_is_leaving(const host_graph *graph)
{
    return graph->state.now == HOST_GRAPH_LEAVING || graph->state.now == HOST_GRAPH_REMOVING;
}

static inline bool host_graph_is_changing(const host_graph *graph)
{
    return graph->state.now == HOST_GRAPH_CREATING || graph->state.now == HOST_GRAPH_REMOVING;
}

static inline bool host_graph_has_editor(const host_graph *graph)
{
    return graph->edit_began_ns != 0;
}

/* An original and the copies that were restored from it (host/manage/relatives.c). A graph is its own relative, and
 * a tenant whose id is unknown, as that of a copy without files, counts as every tenant's. */
static inline bool host_graphs_are_relatives(const host_graph *one, const host_graph *other)
{
    const bool are_tenants = one->created && other->created;
    const bool is_unknown = pf_id_is_nil(&one->id) || pf_id_is_nil(&other->id);
    return one == other || (are_tenants && (is_unknown || pf_id_equal(&one->id, &other->id)));
}

/* The next four stay true while the graph leaves. */
static inline bool host_graph_is_ready(const host_graph *graph)
{
    return graph->state.staying == HOST_GRAPH_READY;
}

static inline bool host_graph_is_pending(const host_graph *graph)
{
    return graph->state.staying == HOST_GRAPH_DEFERRED || graph->state.staying == HOST_GRAPH_PENDING;
}

/* Its directory went away while it was hosted, or was or may be replaced. */
static inline bool host_graph_is_lost(const host_graph *graph)
{
    return graph->state.was_ready && !host_graph_is_ready(graph);
}

/* Such a graph is not ready, but has no fault. A store that fails as a whole leaves no cause in the graph's mark. */
static inline bool host_awaits_turn(const host_graph *graph)
{
    return graph->state.staying == HOST_GRAPH_DEFERRED && !graph->copy.failed;
}

typedef enum host_runner_state {
    HOST_RUNNER_NONE,
    HOST_RUNNER_IDLE,
    HOST_RUNNER_BUSY,
    HOST_RUNNER_LEAVING,
    HOST_RUNNER_DEAD /* reaped; what it held is still to be given back */
} host_runner_state;

struct host_runner {
    host_runner_state state;
    pf_child child;
    host_graph *graph;
    host_job *job;
    int channel;
    int output[2];      /* its standard output and error */
    bool reads[2];      /* they are listened to */
    uint8_t tail[2][4]; /* of each, the beginning of a character whose rest is to come */
    uint32_t tail_length[2];
    pf_buffer orders;
    int descriptors[PF_SOCKET_DESCRIPTORS_MAX]; /* to go with the first byte of `orders`; they are the job's */
    uint32_t descriptor_count;
    bool sends;       /* the channel is watched for room */
    pf_buffer answer; /* as far as it has come */
    bool stays, paused;
    bool retires;                 /* after its job */
    uint32_t kept_kib, kept_ms;   /* from its last answer */
    int64_t began_ns, resumed_ns; /* its job; when it was last given a processor */
    const op_def *kept_for;       /* it does not stay, but waits with its caches for the next such query; or NULL */
    int64_t charged_ns;           /* of its processor time */
    uint64_t jobs;
    int64_t idle_since_ns, stopped_since_ns, killed_ns;
    uint64_t memory_kills;
    bool has_slot; /* `token` names its slot in the graph's region */
    shm_token token;
    int wait_status; /* of a dead one */
};

typedef struct host_grant {  /* the rights of a request that carries a token */
    const host_token *token; /* NULL: it carries none */
    const host_graph *graph; /* NULL for an operator */
} host_grant;

typedef enum host_descriptor_order {                   /* of those that a client holds (host/socket/descriptors.c) */
                                     HOST_ORDER_PLAIN, /* no request has left any */
                                     HOST_ORDER_LEFT,  /* a request has left them all */
                                     HOST_ORDER_MIXED, /* more have arrived since */
                                     HOST_ORDER_LOST   /* it holds none, and never will */
} host_descriptor_order;

struct host_client {
    host_grant grant; /* during one request */
    uint32_t slot;
    int fd;
    pf_peer peer;
    pf_buffer in, out;
    size_t sent; /* of `out` */
    int descriptors[PF_SOCKET_DESCRIPTORS_MAX];
    uint32_t descriptor_count;
    host_descriptor_order order;
    uint32_t waits;
    struct host_asker *asker; /* of its edit, for which its next line waits (host/manage/edits.h); or NULL */
    bool closed;              /* nothing more comes from it; it goes when everything is answered */
    bool broken;              /* goes at once */
    bool skips_line;          /* its current line was refused, and is dropped as it arrives */
    bool dirty;               /* in host->dirty */
    bool pending;             /* whole lines are left for its next turn; nothing more is read before */
    uint64_t told;            /* of host->changes: what it was told last */
    bool reads, writes;       /* what it is watched for */
    int64_t tokens_ns;        /* rate: the time at which its allowance was full */
    int64_t stalled_since_ns;
    int64_t begun_ns;   /* the line that has not ended yet; 0: none */
    int64_t parked_ns;  /* since when its next line waits for a takeover (host/socket/park.c); 0: it does not */
    uint32_t parked_on; /* the number of that graph; 0: the line is to be tried again */
};

typedef struct host_kept { /* an answer to `status` */
    bool made;
    uint32_t user;
    bool detail;
    uint64_t changes; /* as of then */
    int64_t made_ns;
    pf_buffer text; /* an object, as JSON */
} host_kept;

typedef struct host_http_held { /* a request that waits for commits to be read */
    struct MHD_Connection *connection;
    const host_graph *graph;
    int64_t until_ns;
} host_http_held;

typedef enum host_protocol { HOST_HTTP, HOST_BOLT, HOST_PROTOCOLS } host_protocol;

#define API_STATUSES 600u

typedef struct host_term_notice { /* from which a gateway answers peers (host/failover/term_proof.h) */
    _Atomic uint64_t term, owner, key[4];
} host_term_notice;

/* What a standby asks of the readers that use routing tables (host/copier/inquiry.h). */
typedef enum host_readers {
    HOST_READERS_STAY,
    HOST_READERS_MAY_LEAVE, /* it is not following */
    HOST_READERS_LEAVE      /* and the primary answers it */
} host_readers;

typedef struct api_shared { /* by the supervisor, which sets the flags, and its gateways, which count */
    _Atomic bool log_json, access_log;
    _Atomic bool may_fail_over; /* the host writes or follows a continuous copy */
    _Atomic unsigned role;      /* a host_server_role */
    _Atomic uint64_t term;
    _Atomic int64_t turn_ns;      /* of the supervisor's last turn, which shows that it is not frozen */
    _Atomic uint32_t connections; /* of the current gateway, that count against its limit */
    _Atomic unsigned readers;     /* a host_readers */
    host_term_notice notice;
    _Atomic uint64_t responses[API_STATUSES];
} api_shared;

typedef struct host_gateway {         /* of one protocol */
    int listener;                     /* -1: it is not served */
    pf_input_identity tls[2];         /* of the certificate and the key that the current one has read */
    pf_child children[HOST_GATEWAYS]; /* pid 0: none */
    pf_shared_memory shared;          /* an api_shared, with every gateway */
    uint32_t current;
    int64_t started_ns;
} host_gateway;

typedef struct host_backup_report { /* of a backup or a restore of a host */
    int64_t time_us;                /* when the newest complete backup began; 0: there is none */
    uint64_t graphs, failed;        /* that were copied; that could not be */
    uint64_t skipped, deleted;      /* graphs that a restore found in place; copies that a backup deleted */
    uint64_t files, bytes, reused_files, reused_bytes;
} host_backup_report;

typedef struct host_backups { /* host/copier/schedule.c */
    co_background child;
    bool requested;
    unsigned failures; /* in a row */
    uint32_t covered;  /* the last one began when all graphs up to this number existed */
    int64_t due_ns;    /* on the schedule clock */
    int64_t ended_us;  /* when the last one ended */
    host_backup_report last;
    sluice_error error; /* of the last one */
} host_backups;

typedef struct host_recorder { /* host/copier/recorder.h; its numbers are those of requests */
    co_background child;
    uint64_t wanted;              /* the last one */
    uint64_t begun, done, failed; /* the last that a pass has covered: any, one that succeeded, one that did not */
    uint64_t of_configuration;    /* the last that concerns the configuration */
    uint64_t of_reload;           /* the last for a reload that has withdrawn access */
    unsigned failures;            /* in a row */
    sluice_error error;           /* of the last failure */
    int64_t retry_ns;             /* on the schedule clock */
} host_recorder;

typedef struct host_scrub_totals { /* since the host started */
    uint64_t requests, repairs, failures;
    int64_t completed_us; /* when all of the copy had last been read; 0: not known */
} host_scrub_totals;

typedef struct host_space {          /* of the fullest disk that holds graphs (host/disk/space.h) */
    uint64_t free_bytes, size_bytes; /* size 0: not known */
    bool is_full, lacks_spares;
    int64_t measure_ns, refill_ns; /* when each is next due; the refill by the schedule clock */
} host_space;

/* The host's role towards its copy. Only a primary admits writes; a fenced host has lost its copy to a higher term. */
typedef enum host_server_role { HOST_PRIMARY, HOST_STANDBY, HOST_FENCED, HOST_SERVER_ROLES } host_server_role;

struct host_server {
    host_server_role role; /* changed by host_set_role */
    uint64_t term;         /* under which it copies, or which it follows; 0: none */
    const char *config_file;
    uint64_t promote_after_ms;      /* 0: it never promotes itself */
    struct host_presence *presence; /* host/copier/presence.c; NULL without a "directory" */
    struct host_inquiry *inquiry;   /* host/copier/inquiry.c, which also sets the next two; or NULL */
    int64_t superseded_ns;          /* when a peer proved a higher term to this primary; 0: none has */
    host_readers readers;
    uint32_t graphs_ever;
    co_host_words_fn *run_words;
    host_config config;
    pf_watch *watch;
    pf_shared_memory failpoints; /* passages, counted over all runners */
    int listener;
    bool deaf;               /* nobody is let in until the next tick */
    struct MHD_Daemon *http; /* NULL: none */
    int http_epoll;
    int64_t http_due_ns; /* when the HTTP server must run even without an event */
    host_http_held http_held[HOST_HTTP_MAX];
    struct host_bookmarks *bookmarks; /* host/copier/bookmarks.c; NULL until the first one */
    host_gateway gateways[HOST_PROTOCOLS];
    host_graph *graphs, *active;
    uint32_t graph_count, active_count, leaving;
    uint32_t deferred; /* graphs */
    uint64_t weights;  /* of the graphs that are not leaving */
    uint64_t descriptor_limit;
    pf_volume *catalog; /* NULL: none */
    pf_file *catalog_lock;
    bool catalog_lost;     /* its path names no directory, or another one */
    uint32_t orphans;      /* directories of created graphs that have no entry */
    int64_t next_check_ns; /* of all these directories */
    uint64_t next_purge; /* when the first removed graph is due for deletion, in seconds since 1970; 0: there is none */
    struct host_edit *edits; /* host/manage/edits.c: oldest first */
    uint32_t editors;
    int64_t clear_ns; /* when an editor is to finish the clearing of marks (host/disk/pending.h); 0: never */
    host_backups backups;
    host_recorder recorder;
    struct host_sweeps *sweeps; /* host/copier/sweeps.c; NULL until the first request */
    struct host_census *census; /* host/copier/census.c; NULL until the first tick */
    struct host_follow *follow; /* NULL: nothing is copied continuously */
    sluice_error copy_error;    /* of that copy, until the part that failed has succeeded */
    uint32_t stale_entries;     /* graphs that kept their settings because their entry is invalid */
    struct host_scrubs *scrubs; /* host/copier/scrubs.c; or NULL */
    struct host_dating *dating; /* host/copier/lag.c; or NULL */
    host_scrub_totals scrubbed;
    host_space space;
    pf_usage_walk *walk; /* NULL: no graph is being measured */
    host_graph *walked;
    uint32_t extra;   /* jobs that run beyond their lane's places */
    int64_t round_ns; /* when the processors were last shared out */
    uint32_t processors;
    bool claimed;          /* a job wanted one then */
    int64_t dispatched_ns; /* when jobs were last chosen */
    int64_t next_start_ns; /* when a waiting job gets such a place */
    host_sample samples[HOST_SAMPLES];
    host_job *oldest, *newest;
    uint32_t ended, copying;
    host_runner runners[HOST_RUNNERS_MAX];
    host_client *clients[HOST_CONNECTIONS_MAX];
    uint32_t client_count;
    uint32_t client_end;                      /* no slot from here on is taken */
    host_client *dirty[HOST_CONNECTIONS_MAX]; /* to be flushed, at the end of a turn: nobody is closed before */
    uint32_t dirty_count;
    uint32_t used[HOST_LANES];
    uint64_t memory, memory_used; /* that there is; that running jobs may have */
    uint64_t pass[HOST_LANES];    /* of the graph that was served last */
    bool reload_failed;           /* the last reload left old settings in force */
    bool backup_failed;           /* the last backup of the host did */
    host_job *probe;              /* that checks an object store; NULL: none */
    int64_t reads_end_ns;         /* while draining: when running reads are cancelled */
    bool draining;
    unsigned interrupts;
    bool over;
    int64_t began_ns, began_us; /* by the two clocks */
    int64_t next_tick_ns, next_watchdog_ns, next_sample_ns;
    uint32_t sample_at;  /* the newest in every ring */
    int64_t watchdog_ms; /* 0: nobody asks for it */
    uint64_t requests, connections, refused_connections;
    uint64_t changes; /* grows with whatever may change what a client is told */
    host_kept kept[HOST_KEPT];
    uint64_t renderings; /* answers to `status` that were made, and not given again */
    uint32_t pending;    /* clients with lines left */
    uint32_t turn;       /* the slot of the one that had a turn last */
};

/* A guest serves one user and has no configuration file (co_serve_guest). */
static inline bool host_is_guest(const host_server *host)
{
    return !host->config_file;
}

/* The role that clients and monitors see. */
static inline host_server_role host_visible_role(const host_server *host)
{
    return host->superseded_ns ? HOST_FENCED : host->role;
}

static inline uint32_t host_workers_busy(const host_server *host)
{
    return host->used[HOST_SMALL] + host->used[HOST_LONG] + host->used[HOST_POOL];
}

/* What descriptors in the watch are; the number in the low 16 bits. */
typedef enum host_tag {
    HOST_TAG_LISTENER,
    HOST_TAG_CLIENT,
    HOST_TAG_CHANNEL,
    HOST_TAG_OUTPUT,
    HOST_TAG_ERRORS,
    HOST_TAG_HTTP,
    HOST_TAG_GATEWAY,
    HOST_TAG_EDITOR,
    HOST_TAG_COPIER
} host_tag;
#define HOST_TAG(kind, number) ((uint32_t)(kind) << 16 | (uint32_t)(number))

/* One line on standard error, in logfmt or JSON: ids, counts, durations; never names, values or paths. */
void host_log_as(bool json);
void host_log(const char *level, const char *event, const char *fmt, ...) PF_PRINTF(3, 4);

/* ---- state.c ---- */

host_graph *host_graph_at(const host_server *host, const char *path);
host_graph *host_graph_named(const host_server *host, const char *name); /* not one that is leaving */
extern const char *const host_server_role_names[HOST_SERVER_ROLES];
sluice_status host_require_primary(const host_server *host, sluice_error *err); /* FENCED, with the detail "role" */
sluice_status host_fail_superseded(sluice_error *err);                          /* WRITER_BUSY, for a token's read */
bool host_acknowledges_copied(const host_server *host, const host_graph *graph);
uint64_t host_recorder_request(host_server *host); /* returns its number, or 0 on a host without a destination */
sluice_status host_fail_unrecorded(const host_server *host, sluice_error *err); /* IO, with the recorder's failure */
uint32_t host_open_limit(const host_server *host);
bool host_graph_is_detailed(const host_server *host, const host_graph *graph);
const char *host_catalog_id(const host_graph *graph);           /* of a created graph's entry */
bool host_client_is_slow(const host_client *client);            /* more than HOST_UNSENT_SLOW is unsent */
void host_client_touch(host_server *host, host_client *client); /* something was put into `out`, or it is broken */
void host_status_forget(host_server *host);                     /* users may see something else from now on */
void host_lineage_free(host_graph *graph);
void host_put_time(st_json *json, const char *name, int64_t time_us);
/* At a Unix socket with this mode, or with `tcp` at ADDRESS:PORT. While the host starts, it waits for the address:
 * a process of a killed host may still have it. */
sluice_status host_listen(const host_server *host, const char *place, bool tcp, uint32_t mode, int *ret_listener,
                          sluice_error *err);

/* ---- samples.c ---- */

void host_samples_tick(host_server *host, int64_t now);
void host_samples_take(host_server *host, host_graph *graph); /* what it did since its last sample */
/* The sum of the graphs (`only` NULL: all) over `count` steps from `number` of HOST_SAMPLES on, 0 the oldest. */
void host_sample_get(const host_server *host, const host_graph *only, uint32_t number, uint32_t count,
                     host_sample *ret_sample);
/* How long that share of its jobs took at most, about; 0 without any. */
double host_sample_seconds(const host_sample *sample, double share);
extern const double host_seconds_bounds[HOST_SECONDS_BUCKETS];
void host_count_seconds(host_histogram *histogram, int64_t nanoseconds);
uint64_t host_graph_conflicts(const host_graph *graph);

#endif

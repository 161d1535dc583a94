/*
 * The write protocol: one state machine, stages A to H, for every graph-visible write (DESIGN 4,
 * docs/internals/protocol.md).
 *
 * The caller (a job's conductor) gives a co_adapter: the payload half (parse, encode, stage; depends on the base only
 * through its types' schema and survives restarts) and the plan half (constraint probes, delta, read set; made again
 * after every conflict, against a fresh base). The machine does everything else: recovery barrier, pin, gates,
 * revalidation, intent, publish, finalize, retries with a budget, receipts.
 */
#ifndef COORD_WRITE_H
#define COORD_WRITE_H

#include "coord/base/adapter.h"
#include "coord/read_set/read_set.h"
#include "platform/arena.h"
#include "store/read/snapshot.h"
#include "worker/task.h"

typedef struct co_attempt { /* attempts/<id>/: one per job; its lock is shared by everyone who stages under it */
    pf_id id;
    char folder[64]; /* "attempts/<id>" */
    pf_file *lock;
    /* Set by co_write_run, and `litter` also by the job (a task that was tried twice): what co_attempt_finish may skip.
     */
    bool litter;    /* something staged may be named by nothing */
    bool uncertain; /* the write's outcome is unknown, or its intent was left to recovery: nothing may be removed */
    uint64_t incarnation; /* of the branch written to; 0: never came that far */
    uint64_t since;       /* generation of the first base: nothing of this attempt is named at or before it */
} co_attempt;
/* Makes the folder and its lock file, takes the lock shared; synced. */
sluice_status co_attempt_make(st_graph *graph, co_attempt *ret_attempt, sluice_error *err);
/* Another process of the job joins: opens the lock on a descriptor of its own and takes it shared. NOT_FOUND once the
 * attempt is over. */
sluice_status co_attempt_join(st_graph *graph, const pf_id *id, co_attempt *ret_attempt, sluice_error *err);
void co_attempt_leave(co_attempt *attempt); /* closes; safe on a zeroed one */
/* The job's owner, after a known outcome: leaves, and removes the folder, and (when there may be litter) every object
 * that the attempt staged and that no generation names. Best effort: what it cannot remove is co_gc's. Does nothing,
 * successfully, while an intent still names the attempt or somebody else still holds its lock. */
sluice_status co_attempt_finish(st_graph *graph, co_attempt *attempt, sluice_error *err);
/* Of one that has no folder and never had one, after a known outcome: removes what it staged and no generation names.
 */
sluice_status co_attempt_forget(st_graph *graph, const co_attempt *attempt, sluice_error *err);
/* Finishes any attempt whose lock can be taken alone, judged by everything that the graph's generations name. */
sluice_status co_attempt_sweep(st_graph *graph, const pf_id *id, uint64_t *ret_files, uint64_t *ret_bytes,
                               sluice_error *err);

#define CO_WAIT_MS 30000

/* IDEMPOTENCY_CONFLICT: the operation id was used for another request. */
sluice_status co_fail_other_request(sluice_error *err);

typedef struct co_request {
    const char *branch;   /* name */
    bool creates;         /* makes the branch, with this commit as its first; it must not be there */
    const char *from;     /* creates: where it begins (coord/branch/branch.h); NULL: main's head */
    pf_id operation;      /* minted by the command when the user gave none; never nil */
    bool operation_given; /* by --op-id: looked up before staging */
    pf_sha256 request;    /* digest of the content; may be set by the payload half (co_write_set_request) */
    const char *actor;    /* for the commit; NULL: "cli" */
    const char *message;  /* NULL: none */
    pf_id if_head;        /* nil: unconditional */
    bool once;            /* any conflict ends it, and only a new schema restarts it (overwrite) */
    bool dry_run;         /* plans and changes nothing: the receipt has the counts and no commit */
    int64_t wait_ms;      /* bound of every wait for gates and the publish lock; 0: CO_WAIT_MS */
    const uint64_t
        *tables; /* the tables that it will touch or probe, where the caller knows them before it prepares: an */
    uint32_t table_count; /* unresolvable intent then fails the write before an hour of staging instead of after it */
    const char *text;     /* the entire input, if another process may plan it (co_adapter.plan_text); else NULL */
    size_t text_length;
    bool unqueued; /* has a text and may speculate, but is too slow for a leader of the commit queue to plan */
} co_request;

#define CO_NOTE_MAX 124u

typedef struct co_note { /* a plan's message to its caller; it crosses the commit queue, but is not stored */
    uint32_t length;
    uint8_t bytes[CO_NOTE_MAX];
} co_note;

typedef struct co_receipt {
    bool committed; /* false: nothing to do, no commit */
    bool repeated;  /* an exact retry: this is the first receipt */
    pf_id commit, operation;
    uint64_t incarnation, generation;
    uint32_t index;
    int64_t time_us;
    uint64_t inserted, updated, deleted;
    bool acknowledged;
    unsigned restarts;
    bool followed;          /* a follow-up was done */
    char not_followed[256]; /* or why not */
    co_note note;           /* of the plan that was committed; empty if the commit was found in the log */
} co_receipt;

/* What stands while a write runs. */
typedef struct co_write {
    st_graph *graph;
    const co_request *request;
    wk_executor *executor;
    co_attempt *attempt;
    st_snapshot *base;    /* pinned, after A */
    uint32_t plan_number; /* new for each plan, also of another conductor of the job: staged names of a plan carry it */
    bool row_records;     /* a small mutation, and the branch's log takes them */
    /* For the plan's small allocations. Reset when the plan is dropped, after `delta`, `reads`, `gates` and `effects` are
     * freed, so nothing that those own may come from it. */
    pf_arena arena;
    /* filled by the plan half: */
    st_delta delta;    /* the machine has filled commit's id, operation, request, kind, actor, message, minted time, and
                        * the schema identity: the plan adds counts, edits, change sets, perhaps a new
                        * schema. No edit and no new schema: nothing to do, no commit */
    co_read_set reads; /* incarnation, schema identity and head are there already */
    lk_gate_key *gates; /* malloc'd; the machine frees it */
    uint32_t gate_count;
    ad_effect *effects; /* visible by themselves; malloc'd */
    uint32_t effect_count;
    bool lineage; /* publishes a commit also without an edit: its parents are what it says (merge), or it folds */
    bool arms;    /* the adapter's, unless the plan knows better: a plan that staged something sets it */
    co_note note; /* for the receipt */
} co_write;
/* For a plan that comes to stage something in a write that began without an attempt: makes one, which ends with the
 * write. Does nothing when there is one. */
sluice_status co_write_need_attempt(co_write *write, sluice_error *err);
/* Sets request.request once the payload half knows it; the receipt look-up by operation id then happens. Returns
 * SLUICE_OK to go on; *ret_done true when the operation was found done (the machine answers its receipt). */
sluice_status co_write_set_request(co_write *write, const pf_sha256 *request, bool *ret_done, sluice_error *err);

/* Runs A to H for a registered adapter, whose steps receive `context`.
 * On failure err carries phase, committed, acknowledged, operation and commit id. The executor's fence
 * check (when it has one) is installed in the graph's volume and stays there: it must live as long as the graph's
 * handle. */
sluice_status co_write_run(st_graph *graph, const co_request *request, co_attempt *attempt, wk_executor *executor,
                           const co_adapter *adapter, void *context, co_receipt *ret_receipt, sluice_error *err);
/* A job failed with `err` before its write began: under its operation id, when that was given, somebody may have
 * written before. Where that is so, or cannot be told, err says that it is not known whether the operation is
 * committed. Of the request: operation, operation_given, branch, creates. */
void co_write_not_begun(st_graph *graph, const co_request *request, sluice_error *err);
/* A job failed with `err` after its write had ended with this receipt: where there is a commit, err says that it
 * stands. */
void co_write_stands(const co_receipt *receipt, sluice_error *err);

/* Signs every write that names no actor, in a process that works for one user at a time and in the workers that it
 * forks. Borrowed; NULL: "cli". */
void co_set_default_actor(const char *actor);

#endif

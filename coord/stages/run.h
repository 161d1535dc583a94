/*
 * One run of the write protocol: the state that its stages share, and the two interfaces through which they reach its
 * variants, co_target and co_group. Internal to coord/. "Invariant N" refers to docs/internals/protocol.md.
 *
 * A stage that returns SLUICE_OK has one of three results: the run is `done` and has its receipt, it must `restart` at
 * stage A, or it goes on.
 */
#ifndef COORD_STAGES_RUN_H
#define COORD_STAGES_RUN_H

#include "coord/branch/branch_impl.h"
#include "coord/commit/arbitrate.h"
#include "coord/intent/intent.h"
#include "coord/stages/step.h"
#include "platform/array.h"

#define CO_SMALL_TEXT_MAX  14336u
#define CO_COMPACTIONS_MAX 32u

typedef struct co_run co_run;
typedef sluice_status co_stage_fn(co_run *run, sluice_error *err);

/* Where a write is published (coord/targets). A method marked "?" is NULL if the target has nothing to do there. */
typedef struct co_target {
    co_stage_fn *begin;          /* ? once, before the first pass */
    co_stage_fn *open;           /*   A: sets base_branch, incarnation, log and locks */
    co_stage_fn *admit;          /* ? A: waits until the write mode lets the run in */
    co_stage_fn *pin;            /*   B: sets write.base */
    co_stage_fn *look_up;        /*   B: searches for the operation (coord/stages/outcome.h) */
    co_stage_fn *lease;          /* ? B: protects the attempt's files from gc, where the attempt's lock cannot */
    co_stage_fn *hold;           /*   C: takes the gates */
    co_stage_fn *revalidate;     /* ? D */
    co_stage_fn *declare;        /* ? E: adds the target's own effects to the plan */
    co_stage_fn *apply;          /* ? F */
    co_stage_fn *publish;        /*   G */
    void (*follow)(co_run *run); /* ? H, before the intent is retired */
    void (*close)(co_run *run);  /* ? after H */
    /* ? May incremental compaction merge fragments? It also needs the table's compaction lock. */
    bool (*may_merge)(co_run *run);
    /* After a pass has failed: if a concurrent deletion caused the error, replaces it, or clears it and sets restart. */
    sluice_status (*explain)(co_run *run, sluice_status failed, sluice_error *err);
    /* After the run has failed: is it certain that its operation has no commit? It may find the receipt instead. */
    sluice_status (*rule_out)(co_run *run, sluice_status failed, bool *ret_none, sluice_error *err);
    const struct co_reservations *reservations; /* ? coord/stages/reserve.h */
    const struct co_target *inner;              /* that it wraps, or NULL */
} co_target;

typedef struct co_chore { /* a compaction that a leader leaves to a member (coord/stages/compact.c) */
    uint64_t table;       /* 0: none */
    bool merges;
} co_chore;

typedef enum co_swap_outcome {
    CO_SWAP_WON,
    CO_SWAP_UNDONE, /* it lost or was not sent: the guests wait for another try, or for the next leader */
    CO_SWAP_FAILED, /* the store is out of reach: their owners find that out in parallel */
    CO_SWAP_UNKNOWN /* the same, but it may have won */
} co_swap_outcome;

/* Other writes that the run publishes along with its own while it leads a commit queue (coord/queue/combine.h). */
struct co_member;
typedef struct co_group {
    co_run *guests[CO_GROUP_MAX];
    uint32_t guest_count;
    bool is_stream; /* B: several of the guests commit without a pause */
    /* B: true if a member compacts this table, or another one first. */
    bool (*assign)(co_run *run, const co_chore *chore);
    /* G, before the publish lock: tries the gates of the guests. */
    void (*hold)(co_run *run);
    /* G, under it: co_publish_members for `own` and the guests. */
    sluice_status (*publish)(co_run *run, struct co_member *own, bool *ret_block, sluice_error *err);
    /* G, on an object store: confirms or retracts the answers of `publish`. */
    void (*settle)(co_run *run, co_swap_outcome outcome);
    bool is_provisional; /* those answers await a swap, so the leader must not resign */
    void (*resign)(co_run *run);
} co_group;

typedef enum co_restart {
    CO_NO_RESTART,
    CO_RESTART_FREE,    /* recovery is due, or the base was stale or has expired */
    CO_RESTART_CONFLICT /* `finding` and `found` say which */
} co_restart;

typedef struct co_compaction {           /* coord/stages/compact.c */
    uint64_t tables[CO_COMPACTIONS_MAX]; /* whose compaction lock the plan holds */
    uint32_t table_count;
    uint32_t planned;    /* folds of the adapter's own, which come first */
    uint32_t staged;     /* folds of this plan */
    co_attempt attempt;  /* an id to stage them under, if the write has no attempt; nil: none was needed */
    bool only_this_plan; /* has staged anything under that id */
    bool unpublished;    /* the write's own attempt has folds that no generation has taken */
} co_compaction;

typedef PF_ARRAY(uint64_t) co_scopes;
typedef enum co_reserve_at { CO_RESERVE_NEVER, CO_RESERVE_AT_GATES, CO_RESERVE_AT_BARRIER } co_reserve_at;

typedef struct co_reservation { /* coord/stages/reserve.h */
    co_reserve_at at;           /* in this pass */
    bool held;
    bool is_long;             /* a lost pass was */
    bool is_narrow;           /* in this pass */
    bool was_narrowed;        /* in this pass or an earlier one */
    bool deferred;            /* this pass has seen another write's reservation, so no conflict is terminal */
    unsigned losses;          /* of passes that were reserved from their start */
    int64_t began_ns;         /* the run */
    int64_t plan_began_ns;    /* this pass's plan, moved on by its waits for reservations */
    int64_t payload_ns;       /* what the last payload step took */
    int64_t lost_ns;          /* what the last lost pass took from there */
    co_scopes reads, changes; /* of the lost plans */
    pf_file *file;            /* whose locks it is, in a directory */
} co_reservation;

struct co_run {
    co_write write;     /* first, so that co_write_need_attempt and co_write_set_request can find the run */
    co_request request; /* a copy: the payload step may set its digest */
    const co_adapter *adapter;
    void *context; /* of the adapter's steps */
    pf_volume *volume;
    co_target target;
    co_group *group; /* NULL unless the run leads a commit queue */
    bool is_guest;   /* another write, planned by that leader */
    /* From the plan step to its validation (coord/stages/validate.h): */
    st_schema *planned_schema;
    bool is_validated;

    /* The branch of the base: the one that is written, or the source of a new one. */
    const char *base_branch;
    uint64_t incarnation;
    st_log *log;
    lk_lockfile *locks;
    lk_lockfile *graph_locks; /* locks/graph */
    bool admitted;
    bool has_turn;       /* coord/targets/branch.c */
    co_source source;    /* of a new branch */
    uint64_t made;       /* its incarnation */
    uint64_t lock_count; /* on an object store: st_bucket_lock_count when the run began; later pins are its own */

    /* Survives restarts. */
    bool pinned;         /* at least once */
    bool first_known;    /* else first_base is 0 */
    uint64_t first_base; /* of the job, including earlier leaders */
    bool looked_up;      /* the operation was searched for up to claim.seen */
    bool has_payload;
    pf_sha256 payload_schema;
    co_attempt own;         /* made for a plan that needed one */
    co_read_set left;       /* the terminal reads of the last plan, still to be checked up to the next base */
    uint64_t left_from;     /* the generation of that plan's base */
    bool speculated;        /* an earlier pass was speculative */
    bool was_declined;      /* in a delegated pass, so the next one does not offer it again */
    uint64_t queued_since;  /* the generation at which it joined a commit queue; 0: it has not */
    uint64_t offered_since; /* on an object store, a leader may have committed it after this generation; 0: none can */
    unsigned free_restarts, restarts;
    pf_deadline retry_until; /* set at the first conflict */
    co_reservation reservation;

    /* One pass. */
    bool recovered;                /* stage A has completed */
    bool is_cleared, is_confirmed; /* coord/stages/clearance.h */
    bool is_delegated;             /* coord/queue/combine.h */
    bool speculative;              /* the base is not pinned and may be stale (coord/stages/speculate.h) */
    bool yields;      /* it leads, and has lost to an older offer; it starts over like a stale speculation */
    uint64_t *tables; /* that the plan writes or reads, each once; in write.arena */
    uint32_t table_count;
    pf_sha256 digest; /* of the delta, from the end of stage B */
    co_compaction compaction;
    lk_gates *gates;
    co_claim claim;
    co_finding finding; /* of the last arbitration */
    co_found found;
    uint64_t row_block; /* taken ahead; 0: none */
    co_slot slot;       /* held from arming to retiring */
    co_intent intent;
    bool armed, applied;
    co_restart restart;

    /* The result. */
    sluice_phase phase;
    int64_t phase_since;                  /* by pf_tally_clock */
    sluice_truth committed, acknowledged; /* what is known if it failed now */
    bool done;
    bool was_served; /* by the reply of a leader */
    co_receipt receipt;
};

/* ---- the stages, in order ---- */

co_stage_fn co_stage_open, co_stage_barrier;     /* A: barrier.c */
co_stage_fn co_stage_prepare, co_stage_seal;     /* B: prepare.c */
co_stage_fn co_stage_gates, co_stage_revalidate; /* C, D: revalidate.c */
co_stage_fn co_stage_arm, co_stage_effects;      /* E, F: arm.c */
co_stage_fn co_stage_publish;                    /* G: publish.c */
void co_stage_finalize(co_run *run);             /* H: finalize.c */

/* ---- their parts that targets and the queue use ---- */

/* prepare.c: stage B for a guest, whose base is set. The commit gets its owner's epoch. `offered` may be NULL. */
struct co_offered_plan;
sluice_status co_run_plan_guest(co_run *run, const pf_id *epoch, struct co_offered_plan *offered, sluice_error *err);
/* prepare.c: only the plan step of a guest, without validation. */
co_stage_fn co_run_plan_text;
/* compact.c: adds incremental compaction to the plan, for its tables and those of its guests. */
co_stage_fn co_run_compact;
/* compact.c: for a member without a plan. Stages the chore's fold upon an acknowledged generation, and appends it as
 * co_run_adopt_fold takes it; a run that stages files of its own appends nothing. The run removes the files when it closes, unless a generation names them. */
sluice_status co_run_do_chore(co_run *run, const co_chore *chore, uint64_t generation, pf_buffer *result,
                              sluice_error *err);
/* compact.c: adds such a fold to the plan of a guest, unless it is outdated or damaged. */
void co_run_adopt_fold(co_run *leader, co_run *guest, const void *result, size_t length);
/* revalidate.c: acts on run->finding. */
co_stage_fn co_run_judge;
/* arm.c: applies the effects that precede the commit, and confirms the intent. */
co_stage_fn co_run_apply_effects;
/* publish.c: appends the commit to the log of an existing branch. */
co_stage_fn co_run_append;
/* finalize.c: does the effects that follow the commit. A failure is noted in the receipt. */
void co_run_follow_up(co_run *run);
/* finalize.c: undoes the applied effects and retires the intent. If it cannot, it leaves the slot to recovery and fails
 * with an unknown outcome. */
co_stage_fn co_run_give_up;
/* finalize.c: ends a run that has failed, and completes the error. SLUICE_OK if its operation turns out to be committed. */
sluice_status co_run_fail(co_run *run, sluice_status failed, sluice_error *err);

/* ---- run.c ---- */

pf_deadline co_run_deadline(const co_run *run);
/* For a wait behind the work of another write, which only the caller limits. */
pf_deadline co_run_callers_deadline(const co_run *run);
/* Sets the phase, for errors and metrics. */
void co_run_enter(co_run *run, sluice_phase phase);
/* Calls an optional method of the target. */
sluice_status co_run_call(co_run *run, co_stage_fn *method, sluice_error *err);
/* FENCED if this process was fenced. */
sluice_status co_run_check_fence(const co_run *run, sluice_error *err);
/* The same, and CANCELLED. */
sluice_status co_run_check(const co_run *run, sluice_error *err);
/* RESOURCE_LIMIT if the actor or the message is too long. */
sluice_status co_run_check_limits(const co_run *run, sluice_error *err);
/* READ_SET_CHANGED if the branch was deleted or recreated. */
co_stage_fn co_run_check_branch;
/* READ_SET_CHANGED if the base is not the head that a conditional write expects. It passes until the operation has been
 * looked up, because a retry finds the head moved by its own commit. */
co_stage_fn co_run_check_head;
/* co_target.explain for any directory: FENCED if files are missing because the graph was moved or deleted. */
sluice_status co_run_explain_root(co_run *run, sluice_status failed, sluice_error *err);
/* Is it certain that the branch of the base was deleted or recreated? */
bool co_run_branch_is_gone(const co_run *run);
/* Repairs the log if it is suspect. */
co_stage_fn co_run_repair_log;
/* Makes all that the handle has seen of the log durable, before an answer without a commit (invariant 7). */
co_stage_fn co_run_rely_on_log;
/* Must its target begin, or epochs be voided, before the first pass? Then it has no cleared or delegated one. */
bool co_run_has_first_steps(const co_run *run);
/* A request that fits the commit queue. */
bool co_run_is_small(const co_run *run);
/* Such a request in a directory, where an append is final. */
bool co_run_is_small_and_local(const co_run *run);
/* Is its next plan as good as a request that begins only now? Then no conflict is terminal. That also holds after
 * a conflict that is only presumed, which may be none. */
bool co_run_starts_over(const co_run *run, const co_found *found);
/* Some adapters learn the request's digest only in their payload step. */
bool co_run_request_known(const co_run *run);
/* Staged files may now be orphaned. */
void co_run_note_litter(co_run *run);
/* Ends the leadership of a commit queue, if the run has it. */
void co_run_resign(co_run *run);
void co_run_leave_admission(co_run *run); /* if it has it */
void co_run_leave_turn(co_run *run);      /* likewise */
/* Drops the folds that co_run_compact has added, and releases their locks. */
void co_run_drop_folds(co_run *run);
/* Frees the plan, closes its base and releases its gates. The payload stays. */
void co_run_drop_plan(co_run *run);
/* Releases all locks of the branch in one call, if the run holds gates. */
void co_run_release_locks(co_run *run);
/* Releases everything, and removes the files that the run alone has orphaned. */
void co_run_close(co_run *run);

/* WRITE_CONFLICT for a terminal read. */
sluice_status co_fail_terminal(const co_found *found, sluice_error *err);
/* READ_SET_CHANGED for a conditional write. */
sluice_status co_fail_other_head(sluice_error *err);

#endif

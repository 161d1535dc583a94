/*
 * Group commit among unrelated processes, by flat combining.
 *
 * A writer that has met contention joins its branch's queue (coord/queue/queue.h). One writer at a time is the leader;
 * the others, its members, post their requests as text and sleep. The leader takes them through stages B to G along
 * with its own write, each as a commit of its own in one generation. Members therefore seldom follow the log, which
 * costs more than planning does. A short lease keeps a busy leader, whose caches are warm, in place.
 *
 * Invariants:
 *   1. The only result that a member takes from the queue is an acknowledged commit. After anything else it withdraws
 *      and runs the write itself, so errors, conflicts and restarts have one path. Queue failures never fail a write.
 *   2. A leader publishes an offer only if its token was locked while the leader held LK_BYTE_GUESTS. So once a
 *      member has unlocked its token and seen that byte free, or passed the publish lock, the log holds the outcome.
 *      Only a member whose commit was acknowledged may keep the lock. If its offer reappears, invariant 3 applies.
 *   3. Both sides search the log after the offer's `since` for its operation, so it commits at most once, whichever
 *      leaders die and however many receipts expire.
 *   4. An offer is planned on a base no older than `since`, so it sees all that was acknowledged before it began.
 *   5. Stage G checks each offer's epoch as it does the leader's. An owner token is checked when its member posts.
 *   6. An offer that loses a conflict stays in the queue, *deferred*, and is planned again on a later base. Deferred offers
 *      are taken oldest first, and before a younger write of the leader, so writers of one row take turns. The board holds
 *      that rank, or every new leader would plan all of them again.
 *   7. So does, without that rank, an offer whose base is too old or has an old schema, or whose group needed row ids.
 *      Were a whole group declined, its members would write alone, and overtake the next leader in turn.
 *
 * On an object store, the members are the handles of one process, and a group shares a swap of ROOT. The leader runs stage G
 * in a transaction, and again after each lost swap. The graph's locks exclude nobody there, and a swap may land after its
 * sender has given up. So these replace invariant 2:
 *   8. Replies stay in the leader's memory until its swap has won. Any other end of the transaction retracts them.
 *   9. The leader tests a token after it has read the ROOT that it replaces, and a member reads ROOT after it has withdrawn.
 *      So a swap that can still commit the offer replaces the very ROOT that the member has read.
 *  10. From then on the member searches each new generation for its operation. Its own swap excludes the leader's, and it
 *      fences before it reports a failure as not committed. An empty plan or a violated constraint is exempt, because of 11.
 *  11. A member whose leader is silent, or does not know the outcome of its swap, fences before it plans. The leader's
 *      plan may have an older base, and so another result: LIMIT without ORDER BY can choose other rows.
 *
 * A member's own checks would cost more system calls than all else that it does. So once a leader with the same *context* has
 * committed its offer, its writes of the next 100 ms begin with a *delegated* pass, which ends after the queue. The context is the
 * path to the graph, and the host that the process acts for.
 *  12. A delegated offer is taken only by a leader with its context, which checks the path and the guard after it has read the
 *      offer. Its `since` is the member's last commit, which bounds the search of invariant 3. For invariant 4, the leader reads the
 *      watermark itself, unless it saw the offer before it chose its base, or stage G will confirm that its base is the head.
 *
 * A group would wait for its leader's compaction, so the leader of a crowd assigns that to a busy member, as a *chore* in its reply.
 * The member's next write stages the fold (coord/stages/compact.c) while the others commit, and has the result in its offer.
 *  13. The fold is of the generation that acknowledged the member's last commit, so no other record can replace those that it read.
 *  14. It is published with the member's commit or not at all, so invariant 2 covers it. Only the member removes its files, and only
 *      once the log holds the outcome.
 *
 * The leader of a crowd may also ask its members to encode their own rows (coord/queue/encoder.h).
 *  15. Such a plan replaces only the leader's plan step, and only if all its reads hold on the leader's base. The offer still has
 *      its text, and the guest is validated and arbitrated like any other.
 *
 * The state machine has three hooks for this: co_combine_enter before stage A, co_combine_plan after the leader's own
 * plan, and the methods of co_group in stage G.
 *
 * Lock rules: a leader never waits on behalf of a member. It only tries their gates, and declines one that must wait for a
 * reservation. A member holds no turn, admission or reservation, for which its leader may wait.
 */
#ifndef COORD_QUEUE_COMBINE_H
#define COORD_QUEUE_COMBINE_H

#include "coord/queue/companion.h"
#include "coord/queue/encoder.h"
#include "coord/queue/queue.h"
#include "coord/stages/publish.h"

typedef struct co_guest {    /* a member's write, in the leader */
    co_run run;              /* first */
    co_companion *companion; /* NULL: it is an offer, with a slot and a token */
    uint32_t slot;
    uint64_t token, since;
    bool shares_context;
    bool is_busy;                /* its offer is delegated */
    co_chore chore;              /* for its reply */
    co_encoding_advice encoding; /* for its reply, if the leader asks for plans */
    bool voidable;               /* its epoch */
    bool blocked;                /* by a reservation */
    struct co_guest *next_spare;
} co_guest;

typedef struct co_combiner { /* kept with the graph handle */
    co_group group;          /* first; its guests are co_guest, and exist only while the handle leads */
    co_queue queue;
    uint64_t incarnation; /* of the branch on which the handle last met contention; 0: none */
    uint32_t lone_rounds; /* led in a row without a member */
    uint32_t doubts;      /* signs in a row that the handle will not write again soon */
    int64_t returned_ns;
    uint64_t context;               /* of this handle */
    uint64_t last_generation;       /* of its last commit as a member */
    pf_deadline delegates_until;    /* zero unless its last write was such a commit */
    co_chore chore;                 /* that a leader has assigned to this handle, */
    pf_deadline chore_until;        /* if it writes again before then */
    pf_buffer chore_result;         /* for the offer of the current write */
    pf_deadline awaits_chore_until; /* that it has assigned */
    co_encoder encoder;
    bool stalled; /* an offer timed out, in this round: */
    uint32_t stalled_round;
    uint32_t expected;      /* offers in the last round that it led, whose owners may be about to post again */
    uint32_t impatient;     /* rounds in which it does not wait for them, since that was in vain */
    uint32_t retried;       /* the first so many guests are deferred offers, */
    uint32_t window;        /* of which it plans one more than this in a round: most would lose again */
    bool has_planned;       /* the guests of this round */
    bool had_company;       /* its last round, as leader or member */
    uint32_t fresh_offers;  /* in this round, of members that had seen its base */
    pf_deadline plan_until; /* on an object store, where plans may download, later guests wait for the next round */
    co_queue_offer offer;   /* scratch */
    uint64_t early_tokens[CO_QUEUE_SLOTS]; /* on the board when it began to lead */
    co_companion *companions;
    uint32_t companion_count;
    lk_gates *gates;  /* of the guests */
    co_guest *spares; /* the memory of earlier guests, kept until the handle leaves the queue */
} co_combiner;

/* ---- member.c ---- */

/* The context of this process, on a volume with regions. */
uint64_t co_combine_context(pf_volume *volume);
/* Before the first pass: may it be a delegated one? It makes no system call. */
bool co_combine_may_delegate(const co_run *run);
/* Before stage A. Afterwards the run is done, or leads (run->group), or goes on alone. */
co_stage_fn co_combine_enter;
/* At the end of every run. */
void co_combine_leave(co_run *run);

/* ---- leader.c ---- */

/* After the plan of a run that leads: plans the waiting offers, and the handle's companions, on the same base. */
co_stage_fn co_combine_plan;
/* co_group.assign. */
bool co_guests_assign(co_run *run, const co_chore *chore);
/* co_group.hold: declines all guests if their gates are busy or recovery is due. */
void co_guests_hold(co_run *run);
/* co_group.publish, for the guests that are still offered. */
sluice_status co_guests_publish(co_run *run, co_member *own, bool *ret_block, sluice_error *err);
/* co_group.settle. */
void co_guests_settle(co_run *run, co_swap_outcome outcome);
/* Before a leader on an object store resigns. If its own plan was empty or failed, it declines the writes that are alike.
 * They then run in parallel, instead of leading one round each. */
void co_guests_screen(co_run *run);
/* Drops the guests and releases their gates. Those without a reply keep waiting. */
void co_guests_drop(co_combiner *combiner);
void co_guests_free_spares(co_combiner *combiner);

static inline co_combiner *co_combiner_of(const co_run *leader)
{
    return (co_combiner *)leader->group;
}

#endif

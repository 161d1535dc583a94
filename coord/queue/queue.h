/*
 * The commit queue of a branch, branches/<incarnation>/queue: a mailbox in shared memory, through which unrelated processes hand small
 * requests to a leader (coord/queue/combine.h has the protocol). For a graph on an object store, each process has its own
 * in the cache directory.
 *
 * The content is never synced, initialized or repaired. Offers and replies are checksummed and bound to a random token,
 * so any other bytes mean "no offer" and "no reply". Everything that safety depends on is a kernel lock:
 *
 *   slot byte        held by a member while its offer may be published, and until it has read the reply
 *   token byte       likewise; a leader tests this one. A member locks those of its next offers along with it
 *   leader byte      held by the process that reads offers and writes replies
 *
 * A token that is locked belongs to a living handle, and to an offer that is waiting, committed or yet to be made. So an offer from
 * before a power loss, a copy or a restore is never published.
 *
 * These locks are only ever tried, so they have no place in the lock order. A busy handle keeps its slot and its tokens after a
 * commit, and then needs no system call for its next offer. When every slot is taken, busy handles keep none. Further members then sleep in one
 * line per slot, and each member that leaves a slot wakes the first of its line.
 */
#ifndef COORD_QUEUE_QUEUE_H
#define COORD_QUEUE_QUEUE_H

#include "coord/stages/run.h"
#include "platform/linux/file_memory.h"
#include "store/bucket/sharing.h"

#define CO_QUEUE_SLOTS    128u
#define CO_QUEUE_TEXT_MAX CO_SMALL_TEXT_MAX

typedef struct co_queue_offer {
    pf_xxh128 check; /* of what follows, through the last used byte of `text` */
    uint64_t token;
    uint64_t since; /* the durable watermark before the offer was posted; if delegated, an earlier one */
    pf_id operation, epoch;
    pf_sha256 request;
    uint32_t version, length;
    uint16_t operation_given;
    uint16_t message_size; /* with its terminator; 0: none */
    uint16_t voidable;     /* the epoch is a region's */
    uint16_t is_delegated; /* queue invariant 12 */
    uint64_t context;      /* a hash of the member's path to the graph, and of the host that it acts for */
    char kind[16], actor[ST_ACTOR_MAX];
    uint32_t chore_size;                               /* of the result of a chore; 0: none */
    uint32_t plan_size;                                /* of its encoded plan; 0: none */
    char text[CO_QUEUE_TEXT_MAX + ST_MESSAGE_MAX + 8]; /* the request's `length` bytes, the message, and those two */
} co_queue_offer;

static inline const char *co_offer_message(const co_queue_offer *offer)
{
    return offer->message_size > 0 ? offer->text + offer->length : NULL;
}

static inline const char *co_offer_chore(const co_queue_offer *offer)
{
    return offer->text + offer->length + offer->message_size;
}

static inline const char *co_offer_plan(const co_queue_offer *offer)
{
    return co_offer_chore(offer) + offer->chore_size;
}

#define CO_QUEUE_IN_FLIGHT 1u /* a swap that may hold the offer can still land */

typedef struct co_queue_reply {
    pf_xxh128 check; /* of what follows */
    uint64_t token;
    uint64_t generation;    /* of the acknowledged commit; 0: declined, which says nothing about the outcome */
    uint16_t index;         /* of the commit; if declined, 0 or CO_QUEUE_IN_FLIGHT */
    uint16_t encoding;      /* a co_encoding_advice */
    uint8_t has_note;       /* written before the reply, in a place of its own */
    uint8_t shares_context; /* the leader's context is the offer's */
    uint8_t took_fold;      /* the generation has the result of the offer's chore */
    uint8_t chore_merges;
    uint64_t chore_table; /* a co_chore for the member's next write; 0: none */
    pf_id commit;
    int64_t time_us;
    uint32_t inserted, updated; /* rows that its record holds */
    uint64_t deleted;
} co_queue_reply;

static_assert(sizeof(co_queue_reply) == 88, "a member of any version finds and verifies its refusal");

typedef struct co_queue_board { /* the start of the file; all versions have the fields through `replies` */
    uint32_t round;             /* the futex word; changes when a leader resigns */
    uint32_t lease_holder;      /* the last leader, */
    int64_t lease_ns;           /* which expects to lead again before this monotonic time */
    uint64_t tokens[CO_QUEUE_SLOTS];
    co_queue_reply replies[CO_QUEUE_SLOTS];
    uint32_t crowded_until; /* a round, written by members that find no slot */
} co_queue_board;

typedef struct co_queue {
    pf_file *file;         /* NULL: closed */
    st_shared_file shared; /* on an object store, the owner of `file` */
    uint64_t first_lock;   /* the offset of the leader and slot bytes */
    pf_file_memory memory;
    uint32_t id;           /* random, and never 0; it identifies the holder of a lease */
    uint32_t slot;         /* of its offer; without one, the slot that it tries next */
    bool crowded;          /* all slots were taken lately, so it does not search for a free one */
    uint64_t token;        /* of this handle's offer; 0: none */
    uint64_t last_token;   /* which stays on the board after its withdrawal */
    uint64_t next_token;   /* counts on from a random start */
    uint64_t locked_until; /* the first token that it has not locked; 0: it has no slot */
    uint32_t reply_count;  /* replies up to this slot are yet to be written */
    uint32_t replied;      /* the wake bits of their slots */
    co_queue_board board;  /* as last read */
} co_queue;

/* Does any handle lead, wait or keep a slot in it? Between two rounds, nothing else shows its members. False on any failure. */
bool co_queue_is_occupied(pf_volume *volume, uint64_t incarnation);
/* Creates the file if necessary. */
sluice_status co_queue_open(pf_volume *volume, uint64_t incarnation, co_queue *queue, sluice_error *err);
void co_queue_close(co_queue *queue); /* releases all its locks; safe on a closed one */
sluice_status co_queue_read(co_queue *queue, sluice_error *err);

/* ---- members ---- */

/* Takes a slot, and fills in token, version and checksum. If it finds no slot, queue->token stays 0. Even after a failure
 * the offer may be published, until it is withdrawn. */
sluice_status co_queue_post(co_queue *queue, co_queue_offer *offer, sluice_error *err);
/* Sleeps until the slot that it tries next may be free, according to the board as last read. */
void co_queue_await_slot(co_queue *queue, pf_deadline deadline);
/* Sleeps until that board's round may have ended with a reply, or without a lease. */
void co_queue_await_round(co_queue *queue, pf_deadline deadline);
/* The reply to this handle's offer in the board as last read, or NULL. */
const co_queue_reply *co_queue_own_reply(const co_queue *queue);
/* The note that goes with that reply; empty if it has none, or the file was damaged since. */
co_note co_queue_own_note(co_queue *queue);
/* Releases the slot. No leader starts to publish the offer after this. Closes the queue if it cannot unlock. */
void co_queue_withdraw(co_queue *queue);
/* In place of that, for an offer whose commit was acknowledged. It withdraws if other members may need the slot. */
void co_queue_keep_slot(co_queue *queue);

/* ---- leaders ---- */

/* Tries the leader byte and, on success, reads the board. */
sluice_status co_queue_try_lead(co_queue *queue, bool *ret_leads, sluice_error *err);
sluice_status co_queue_unlead(co_queue *queue, sluice_error *err);
/* The newest generation that a reply on the board reports. It is only a hint. */
uint64_t co_queue_newest_generation(const co_queue *queue);
/* Reads only the tokens of the board again. */
sluice_status co_queue_read_tokens(co_queue *queue, sluice_error *err);
bool co_queue_is_waiting(const co_queue *queue, uint32_t slot);
/* False if the slot does not hold an intact offer with the board's token. */
bool co_queue_fetch(co_queue *queue, uint32_t slot, co_queue_offer *ret_offer);
/* True only if it is certain that the offer's owner is alive and has not withdrawn it. */
bool co_queue_is_offered(co_queue *queue, uint64_t token);
sluice_status co_queue_write_note(co_queue *queue, uint32_t slot, uint64_t token, const co_note *note,
                                  sluice_error *err);
void co_queue_set_reply(co_queue *queue, uint32_t slot, co_queue_reply reply);
/* Notes in place of a reply that the offer lost a conflict. Its member goes on waiting, and later leaders see the note. */
void co_queue_defer(co_queue *queue, uint32_t slot, uint64_t token, uint64_t since);
/* The `since` of the slot's offer if it is waiting and deferred, else 0. It only ranks offers, so it is not checked. */
uint64_t co_queue_deferred_since(const co_queue *queue, uint32_t slot);
/* Writes the replies and the lease, releases the leader byte and wakes the members. */
sluice_status co_queue_resign(co_queue *queue, int64_t lease_ns, sluice_error *err);

#endif

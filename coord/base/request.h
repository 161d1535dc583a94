/*
 * What a caller asks of the write protocol (coord/write.h), and what it gets back.
 */
#ifndef COORD_BASE_REQUEST_H
#define COORD_BASE_REQUEST_H

#include "platform/clock.h"
#include "platform/digest.h"
#include "platform/fail.h"
#include "platform/ids.h"

#define CO_WAIT_MS 30000

typedef struct co_request {
    const char *branch;   /* name */
    bool creates;         /* makes the branch, with this commit as its first; it must not be there */
    const char *from;     /* creates: where it begins (coord/branch/branch.h); NULL: main's head */
    const char *from_at;  /* creates: a place on that branch; NULL: its head */
    pf_id operation;      /* minted by the command when the user gave none; never nil */
    bool operation_given; /* by --op-id: looked up before staging */
    pf_sha256 request;    /* digest of the content; may be set by the payload half (co_write_set_request) */
    const char *actor;    /* for the commit; NULL: "cli" */
    const char *message;  /* NULL: none */
    pf_id if_head;        /* nil: unconditional */
    bool once;            /* any conflict ends it, and only a new schema restarts it (overwrite) */
    bool incremental;     /* a new plan repeats only the work for keys that changed since the last one */
    bool dry_run;         /* plans and changes nothing: the receipt has the counts and no commit */
    int64_t wait_ms;      /* bound of every wait for gates and the publish lock; 0: CO_WAIT_MS */
    const uint64_t
        *tables; /* the tables that it will touch or probe, where the caller knows them before it prepares: an */
    uint32_t table_count; /* unresolvable intent then fails the write before an hour of staging instead of after it */
    const char *text;     /* the entire input, if another process may plan it (co_adapter.plan_text); else NULL */
    size_t text_length;
    bool unqueued; /* has a text and may speculate, but is too slow for a leader of the commit queue to plan */
    /* For a caller that will read the state before its commit. If another process may plan the request, this receives a pin
     * on that history, which the caller closes. May be NULL. */
    struct st_snapshot **history;
    pf_deadline
        admit_by; /* ends a wait in the queued mode or for a reservation; zero: after wait_ms if that is set, else never */
    bool admitted; /* the caller holds the branch's admission (co_admission_take) */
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

/* IDEMPOTENCY_CONFLICT: the operation id was used for another request. */
sluice_status co_fail_other_request(sluice_error *err);

#endif

/*
 * Reports that a write waits for an open transaction.
 *
 * The receiver belongs to the calling thread, not to a handle or an executor. A job's forked workers, which have their own
 * of both, therefore inherit it.
 */
#ifndef COORD_BASE_WAITS_H
#define COORD_BASE_WAITS_H

#include <stdint.h>

#define CO_WAIT_REMEDY "commit or roll back that transaction, or end its process"

typedef struct co_wait { /* valid during the report */
    uint64_t pid;        /* of the transaction's process */
    const char *since;   /* the time of its first write */
    const char *text;    /* both for people, with the branch and the remedy */
} co_wait;

typedef struct co_wait_receiver {
    void (*report)(void *context, const co_wait *wait); /* NULL: none */
    void *context;
} co_wait_receiver;

/* Replaces the calling thread's receiver, and returns the previous one. */
co_wait_receiver co_wait_receiver_swap(co_wait_receiver receiver);
void co_wait_report(const co_wait *wait);

#endif

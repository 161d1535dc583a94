/*
 * Guards admit one thread at a time to a handle and refuse the others.
 *
 * A graph's guard covers everything made from the graph, because all of it shares the graph's caches. Batches and feeds
 * have a guard of their own. A call never waits for another call, so guards cannot deadlock with a program's locks.
 *
 * Closing cannot be refused: close functions return nothing, and finalizers call them from any thread. A close that
 * finds the guard taken is queued, and the thread inside runs it before leaving. A call that meets a running close waits
 * for it; a close never calls back into the program, so that wait is short.
 *
 * Shared streams (sluice_share_streams) do not enter the guard. They take its mutex, which whoever is inside holds too.
 */
#ifndef LIB_GUARD_H
#define LIB_GUARD_H

#include "platform/fail.h"
#include <pthread.h>
#include <stdatomic.h>

/* A queued close. It is a member of the handle, so that closing needs no memory. */
typedef struct lib_closer {
    struct lib_closer *next;
    void (*release)(void *handle);
    void *handle;
} lib_closer;

typedef struct lib_guard {
    atomic_uintptr_t state; /* 0 if free; else the queue of closers, with the kind of occupant in its low bits */
    _Atomic(void *) thread; /* that is in a call, or NULL */
    pid_t sharer;           /* the process in which `mutex` is used; 0: streams are not shared */
    pthread_mutex_t mutex;  /* recursive */
    /* Only the thread inside uses the members below. */
    unsigned depth; /* of calls nested through callbacks */
    bool exclusive; /* nested calls are refused, too */
    unsigned holds; /* references to `handle`, which is destroyed when the guard is left without any */
    void (*destroy)(void *handle);
    void *handle;
    lib_closer closer;
} lib_guard;

/* Starts with one hold, which lib_guard_close gives up. `destroy` may free the guard. */
void lib_guard_init(lib_guard *guard, void (*destroy)(void *handle), void *handle);
void lib_guard_close(lib_guard *guard);
/* Runs release(handle) inside the guard: now if possible, otherwise when the call in progress returns. */
void lib_guard_defer(lib_guard *guard, lib_closer *closer, void (*release)(void *handle), void *handle);

/* Returns the guard, or NULL with a USAGE error. */
lib_guard *lib_guard_enter(lib_guard *guard, bool exclusive, sluice_error *err);
/* Takes the address of lib_guard_enter's result, which may be NULL. */
void lib_guard_leave(lib_guard **entered);

/* Takes the guard as a close would, if it is free. Then lib_guard_run_borrowed must follow. */
bool lib_guard_borrow(lib_guard *guard);
/* Runs work(handle) and leaves the guard, which may destroy the handle. False: a shared stream kept it from running. */
bool lib_guard_run_borrowed(lib_guard *guard, void (*work)(void *handle));

/* The mutex of shared streams; no effect on NULL or if they are not shared. A read unlocks it around a callback,
 * which may need a lock that a stream's reader holds, such as Python's. */
void lib_guard_lock(lib_guard *guard);
void lib_guard_unlock(lib_guard *guard);

/* Declares a variable for lib_guard_enter's result. The guard is left at the end of the block. */
#define LIB_SCOPED(name) __attribute__((cleanup(lib_guard_leave))) lib_guard *name
/* Enters a guard until the end of the block, or returns USAGE from the function. */
#define LIB_GUARD(name, guard, exclusive, err)                                                                         \
    LIB_SCOPED(name) = lib_guard_enter((guard), (exclusive), (err));                                                   \
    if (!(name))                                                                                                       \
    return SLUICE_USAGE

#endif

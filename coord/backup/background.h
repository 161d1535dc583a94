/*
 * A child process for work on a copy that no round may wait for. It reports through shared memory, so its parent also
 * sees how far a killed child came. It inherits no descriptors, and thus no locks.
 */
#ifndef COORD_BACKUP_BACKGROUND_H
#define COORD_BACKUP_BACKGROUND_H

#include "platform/process/process.h"
#include "platform/process/watch.h"

typedef struct co_background { /* zero: idle */
    bool is_running;
    pf_child child;
    pf_shared_memory results; /* zeroed at the start */
} co_background;

typedef struct co_background_work {
    void *context;
    size_t result_bytes;
    void (*enter)(void *context); /* in the child, before its descriptors are closed */
    void (*run)(void *context, void *results);
} co_background_work;

sluice_status co_background_start(co_background *background, co_background_work work, sluice_error *err);
/* True once, when the child has exited. The caller then reads the results, and calls co_background_end. */
bool co_background_await(co_background *background, pf_deadline deadline);
void co_background_end(co_background *background); /* kills a running child, and frees the results */

/* For a child that was forked in another way: prepares it likewise, but keeps `channel` open unless that is -1. */
void co_background_detach(int channel);

#endif

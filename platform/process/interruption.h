/*
 * Whether the user has interrupted this process, for waits that lie below any job: those for an object store.
 */
#ifndef PLATFORM_PROCESS_INTERRUPTION_H
#define PLATFORM_PROCESS_INTERRUPTION_H

/* Replaces the source of the answer; NULL, as at the start, means never. For a process of one thread. */
void pf_interruption_source(bool (*is_interrupted)(void *context), void *context);

/* A further source for the calling thread alone: the cancel callback of a library call. */
typedef struct pf_cancel_source {
    bool (*cancelled)(void *context); /* NULL: never */
    void *context;
} pf_cancel_source;
/* Returns the previous one, which the caller restores. */
pf_cancel_source pf_interruption_of_thread(pf_cancel_source cancel);

bool pf_is_interrupted(void);

#endif

/*
 * Whether the user has interrupted this process, for waits that lie below any job: those for an object store.
 */
#ifndef PLATFORM_INTERRUPTION_H
#define PLATFORM_INTERRUPTION_H

#include <stdbool.h>

/* Replaces the source of the answer; NULL, as at the start, means never. For a process of one thread. */
void pf_interruption_source(bool (*is_interrupted)(void *context), void *context);
bool pf_is_interrupted(void);

#endif

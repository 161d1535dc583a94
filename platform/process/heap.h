/*
 * Releases free memory before a wait. jemalloc ages it only during its own calls, so an idle thread or process would keep it.
 * With another allocator these do nothing.
 */
#ifndef PLATFORM_PROCESS_HEAP_H
#define PLATFORM_PROCESS_HEAP_H

void pf_heap_flush_thread(void); /* gives this thread's cached blocks to the other threads */
void pf_heap_purge(void);        /* also returns all free pages to the kernel */

#endif

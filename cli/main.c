/*
 * The `sluice` program: an allocator to its liking, and the words of the command line.
 */
#include "cli/delegate.h"
#include "cli/words.h"
#include "platform/process/terminal.h"
#include "platform/process/thread.h"
#include "platform/process/watch.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#if SLUICE_JEMALLOC
/* Read by the allocator when it starts. Every process here is of one thread; and a bound of memory (platform/process/memory.h)
 * counts what is mapped, so nothing is mapped ahead or kept mapped for later. */
const char *malloc_conf = "narenas:1,retain:false";
#endif

int main(int argc, char **argv)
{
    pf_standard_prepare();
    /* If jemalloc lacks the memory to start, a large allocation fails, but a small one, as for an error, crashes. */
    void *volatile first = malloc(1 << 16);
    if (!first) {
        (void)fputs("sluice: " PF_NO_MEMORY " (RESOURCE_LIMIT)\nhint: raise the limit (ulimit -d)\n", stderr);
        return sluice_status_exit(SLUICE_RESOURCE_LIMIT);
    }
    free(first);
#ifndef _WIN32 /* where the package starts no command */
    if (getenv(CLI_ENDS_WITH_PARENT)) {
        (void)unsetenv(CLI_ENDS_WITH_PARENT);
        pf_end_with_parent();
    }
#endif
    const int status =
        argc > 1 && strcmp(argv[1], "--delegate") == 0
            ? cli_delegate(argv + 2, (uint32_t)(argc - 2))
            : cli_run_words(argc > 1 ? argv[1] : NULL, argv + 2, argc > 2 ? (uint32_t)(argc - 2) : 0, NULL);
#ifndef _WIN32                      /* which ends all threads first */
    if (pf_abandoned_count() > 0) { /* DuckDB's destructors must not run while a thread uses it */
        (void)fflush(NULL);
        pf_leave(status);
    }
#endif
    return status;
}

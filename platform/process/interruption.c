/* See interruption.h. */
#include "platform/process/interruption.h"

static bool (*source)(void *context);
static void *source_context;
static thread_local pf_cancel_source of_thread;

void pf_interruption_source(bool (*is_interrupted)(void *context), void *context)
{
    source = is_interrupted;
    source_context = context;
}

pf_cancel_source pf_interruption_of_thread(pf_cancel_source cancel)
{
    const pf_cancel_source previous = of_thread;
    of_thread = cancel;
    return previous;
}

bool pf_is_interrupted(void)
{
    return (source && source(source_context)) || (of_thread.cancelled && of_thread.cancelled(of_thread.context));
}

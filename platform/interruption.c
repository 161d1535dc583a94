/* See interruption.h. */
#include "platform/interruption.h"

static bool (*source)(void *context);
static void *source_context;

void pf_interruption_source(bool (*is_interrupted)(void *context), void *context)
{
    source = is_interrupted;
    source_context = context;
}

bool pf_is_interrupted(void)
{
    return source && source(source_context);
}

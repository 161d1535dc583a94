/* See coord/base/waits.h. */
#include "coord/base/waits.h"

static thread_local co_wait_receiver current;

co_wait_receiver co_wait_receiver_swap(co_wait_receiver receiver)
{
    const co_wait_receiver previous = current;
    current = receiver;
    return previous;
}

void co_wait_report(const co_wait *wait)
{
    if (current.report)
        current.report(current.context, wait);
}

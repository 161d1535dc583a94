/* See host/copier/child.h. */
#include "host/copier/child.h"
#include "host/scheduler/scheduler.h"
#include "platform/test_switch.h"

typedef struct child_order {
    host_server *host;
    host_child_fn *run;
    void *context;
} child_order;

static void leave_supervisor(void *order)
{
    host_regions_leave(((child_order *)order)->host, NULL, false);
}

static void run_order(void *context, void *results)
{
    const child_order *order = context;
    order->run(order->host, order->context, results);
}

sluice_status host_child_start(host_server *host, co_background *child, host_child_fn *run, void *context,
                               size_t result_bytes, sluice_error *err)
{
    child_order order = {host, run, context};
    return co_background_start(child, (co_background_work){&order, result_bytes, leave_supervisor, run_order}, err);
}

sluice_status host_child_fork(host_server *host, pf_child *ret_child, int *ret_channel, bool *ret_in_child,
                              sluice_error *err)
{
    int ends[2] = {-1, -1};
    *ret_in_child = false;
    if (pf_test_switch("SLUICE_TEST_NO_FORK", 0))
        return pf_fail_memory(err);
    PF_TRY(pf_socket_pair(ends, err));
    const sluice_status status = pf_fork(ret_child, ret_in_child, err);
    if (*ret_in_child) {
        host_regions_leave(host, NULL, false);
        co_background_detach(ends[1]);
        *ret_channel = ends[1];
        return SLUICE_OK;
    }
    pf_descriptor_close(&ends[1]);
    if (status != SLUICE_OK) {
        pf_descriptor_close(&ends[0]);
        *ret_child = (pf_child){0};
    }
    *ret_channel = ends[0];
    return status;
}

void host_child_stop(pf_child *child, pf_deadline deadline)
{
    bool exited = false;
    if (child->pid != 0 && (pf_child_wait(child, deadline, &exited, &(int){0}, NULL) != SLUICE_OK || !exited)) {
        pf_child_kill(child);
        (void)pf_child_wait(child, PF_FOREVER, &exited, &(int){0}, NULL); /* it cannot survive */
    }
    *child = (pf_child){0};
}

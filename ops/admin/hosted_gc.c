/* See ops/admin/hosted_gc.h. */
#include "ops/admin/hosted_gc.h"
#include "coord/control/readers.h"
#include "ops/operation.h"
#include "platform/clock.h"
#include "platform/test_switch.h"

#define READER_WAIT_MS 5000

static sluice_status note_reader(void *found, const co_reader *reader, sluice_error *err)
{
    (void)reader, (void)err;
    *(bool *)found = true;
    return SLUICE_OK;
}

sluice_status op_find_reader(const op_call *call, bool *ret_found, sluice_error *err)
{
    *ret_found = false;
    st_graph *graph = NULL;
    PF_TRY(op_graph_open(call->path, PF_READ, &graph, err));
    const sluice_status status = co_readers_list(graph, note_reader, ret_found, err);
    st_graph_close(graph);
    return status;
}

sluice_status op_await_readers(op_call *call, sluice_error *err)
{
    const pf_deadline deadline = pf_deadline_in_ms(pf_test_switch("SLUICE_TEST_READER_WAIT_MS", READER_WAIT_MS));
    for (unsigned attempt = 0;; attempt++) {
        bool has_reader = false;
        PF_TRY(co_readers_list(call->graph, note_reader, &has_reader, err));
        if (!has_reader || pf_deadline_passed(deadline))
            return SLUICE_OK;
        PF_TRY(op_check_cancelled(call, err));
        pf_backoff(attempt, deadline);
    }
}

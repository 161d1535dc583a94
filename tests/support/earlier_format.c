/* See earlier_format.h. The product writes no earlier format, so this reaches into the handles of logs. */
#include "tests/support/earlier_format.h"
#include "store/graph/internal.h"
#include "store/log/internal.h"
#include "store/state/state.h"

typedef struct lowering {
    st_graph *graph;
    st_log *log;
} lowering;

static sluice_status encode_opening(void *context, pf_buffer *manifest, pf_buffer *attachments, sluice_error *err)
{
    const lowering *of = context;
    st_view *head = NULL;
    if (of->log == of->graph->control)
        return st_control_encode(&of->graph->now, manifest, err);
    PF_TRY(st_view_load(of->graph, of->log, false, &head, err));
    const sluice_status status = st_opening_build(of->graph, of->log, head, manifest, attachments, err);
    st_view_free(head);
    return status;
}

static sluice_status lower_log(st_graph *graph, st_log *log, sluice_error *err)
{
    PF_TRY(st_log_settle(log, err));
    log->active.version = EARLIER_FORMAT; /* which the next segment inherits */
    return st_log_rotate(log, &(st_opening_source){&(lowering){graph, log}, encode_opening}, err);
}

static sluice_status lower_branch(void *graph, const char *name, uint64_t incarnation, sluice_error *err)
{
    st_log *log = NULL;
    (void)name;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    return lower_log(graph, log, err);
}

sluice_status graph_set_earlier_format(st_graph *graph, sluice_error *err)
{
    char text[ST_FORMAT_BYTES];
    PF_TRY(st_ref_list(graph, lower_branch, graph, err));
    PF_TRY(st_control_refresh(graph, err));
    PF_TRY(lower_log(graph, graph->control, err));
    st_format_text(EARLIER_FORMAT, text);
    PF_TRY(pf_remove(graph->volume, ST_FORMAT_FILE, err));
    PF_TRY(st_make_file(graph->volume, ST_FORMAT_FILE, text, sizeof text, err));
    return pf_sync_dir(graph->volume, "", err);
}

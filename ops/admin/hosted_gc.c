/* See ops/admin/hosted_gc.h. */
#include "ops/admin/hosted_gc.h"
#include "coord/control/readers.h"
#include "coord/files/roots.h"
#include "ops/operation.h"
#include "ops/table.h"
#include "platform/check.h"
#include "store/state/ancestry.h"

sluice_status op_protect_merged_history(op_call *gc, sluice_error *err)
{
    st_graph *graph = NULL;
    st_log *log = NULL;
    st_view *view = NULL;
    st_history history = {0};
    co_roots roots = {0};
    bool found = false;
    sluice_status status;
    PF_ALWAYS(gc->op == &op_gc_def && !op_given(gc, "keep") && !op_given(gc, "older-than"));
    PF_TRY(op_graph_open(gc->path, PF_WRITE, &graph, err));
    PF_GOTO(status, done, co_roots_find(graph, &roots, err));
    PF_GOTO(status, done, st_graph_log(graph, ST_MAIN_INCARNATION, &log, err));
    PF_GOTO(status, done, co_settled_view(graph, log, &view, err));
    PF_GOTO(status, done, st_history_of(graph, view, &history, err));
    for (uint32_t i = 0; i < history.count && !found; i++) {
        char folder[64];
        st_branch_folder(history.items[i].incarnation, folder);
        if (!co_roots_have(&roots, history.items[i].incarnation))
            PF_GOTO(status, done, pf_is_there(st_graph_volume(graph), folder, &found, err));
    }
    if (found)
        op_set_number(gc, "if-frees", INT64_MAX);
done:
    co_roots_free(&roots);
    st_history_free(&history);
    st_view_free(view);
    st_graph_close(graph);
    return status;
}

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

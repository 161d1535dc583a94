/* See ops/admin/space_holders.h. */
#include "ops/admin/space_holders.h"
#include "coord/control/readers.h"
#include "ops/operation.h"
#include "ops/output/text.h"
#include "platform/volume/allowance.h"
#include "platform/volume/disk_usage.h"
#include <stdio.h>
#include <string.h>

typedef struct space_holders {
    uint64_t table_bytes, log_bytes;
    uint32_t checkpoints, other_branches, readers;
} space_holders;

static sluice_status count_branch(void *count, const char *name, uint64_t incarnation, sluice_error *err)
{
    (void)name, (void)err;
    *(uint32_t *)count += incarnation != ST_MAIN_INCARNATION;
    return SLUICE_OK;
}

static sluice_status count_reader(void *count, const co_reader *reader, sluice_error *err)
{
    (void)reader, (void)err;
    ++*(uint32_t *)count;
    return SLUICE_OK;
}

static sluice_status find_holders(const char *path, space_holders *found, sluice_error *err)
{
    st_graph *graph = NULL;
    st_snapshot *head = NULL;
    st_control control = {0};
    pf_buffer logs = {0};
    sluice_status status;

    PF_TRY(op_graph_open(path, PF_READ, &graph, err));
    PF_GOTO(status, done, co_readers_list(graph, count_reader, &found->readers, err));
    PF_GOTO(status, done, st_ref_list(graph, count_branch, &found->other_branches, err));
    PF_GOTO(status, done, st_control_read(graph, &control, err));
    found->checkpoints = control.checkpoint_count;
    PF_GOTO(status, done, st_snapshot_open(graph, ST_MAIN_BRANCH, NULL, &head, err));
    const st_view *view = st_snapshot_view(head);
    for (uint32_t i = 0; i < view->table_count; i++)
        found->table_bytes += view->tables[i].bytes;
    PF_GOTO(status, done, pf_buffer_append_format(&logs, err, "%s/branches%c", path, '\0'));
    found->log_bytes = pf_folder_bytes((const char *)logs.data);
done:
    pf_buffer_free(&logs);
    st_snapshot_close(head);
    st_control_free(&control);
    st_graph_close(graph);
    return status;
}

static void append_if_it_fits(char *text, size_t size, const char *more)
{
    const size_t length = strlen(text), added = strlen(more);
    if (length > 0 && added < size - length)
        memcpy(text + length, more, added + 1);
}

void op_name_space_holders(const op_call *call, sluice_error *refusal)
{
    space_holders found = {0};
    char tables[OP_SIZE_TEXT], logs[OP_SIZE_TEXT], rest[OP_SIZE_TEXT], more[256];

    if (find_holders(call->path, &found, NULL) != SLUICE_OK) /* the refusal is the error to report */
        return;
    const uint64_t used = pf_allowance_measure(call->path), known = found.table_bytes + found.log_bytes;
    op_size_text(found.table_bytes, tables);
    op_size_text(found.log_bytes, logs);
    op_size_text(used > known ? used - known : 0, rest);
    (void)snprintf(more, sizeof more,
                   " (tables of main: %s, logs: %s, history and other files: %s; checkpoints: %u, other branches: %u, "
                   "readers: %u)",
                   tables, logs, rest, found.checkpoints, found.other_branches, found.readers);
    append_if_it_fits(refusal->message, sizeof refusal->message, more);
    append_if_it_fits(refusal->text, sizeof refusal->text, more);
}

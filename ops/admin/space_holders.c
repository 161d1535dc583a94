/* See ops/admin/space_holders.h. */
#include "ops/admin/space_holders.h"
#include "coord/control/readers.h"
#include "ops/operation.h"
#include "ops/output/text.h"
#include "platform/volume/allowance.h"
#include "platform/volume/disk_usage.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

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

static bool has_checkpoint(const st_control *control, uint64_t incarnation, const st_log_segment *segment)
{
    for (uint32_t i = 0; i < control->checkpoint_count; i++) {
        const st_checkpoint *each = &control->checkpoints[i];
        if (each->incarnation == incarnation && each->generation >= segment->first && each->generation <= segment->last)
            return true;
    }
    return false;
}

static sluice_status add_segments(st_graph *graph, const st_control *control, uint64_t incarnation, uint64_t *bytes,
                                  sluice_error *err)
{
    st_log *log = NULL;
    st_log_segment *segments = NULL;
    size_t count = 0;
    sluice_status status = SLUICE_OK;

    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_log_segments(log, &segments, &count, err));
    for (size_t i = 0; i < count && status == SLUICE_OK; i++) {
        char path[128];
        pf_stat stat = {0};
        if (segments[i].active || !has_checkpoint(control, incarnation, &segments[i]))
            continue;
        st_log_segment_path(log, segments[i].number, path);
        status = pf_stat_path(st_graph_volume(graph), path, &stat, err);
        *bytes += stat.size;
    }
    free(segments);
    return status;
}

static sluice_status measure_checkpoints(st_graph *graph, const st_control *control, uint64_t *bytes, sluice_error *err)
{
    for (uint32_t i = 0; i < control->checkpoint_count; i++) {
        const uint64_t incarnation = control->checkpoints[i].incarnation;
        uint32_t first = 0;
        while (control->checkpoints[first].incarnation != incarnation)
            first++;
        if (first == i)
            PF_TRY(add_segments(graph, control, incarnation, bytes, err));
    }
    return SLUICE_OK;
}

static sluice_status find_holders(const char *path, op_space_holders *found, sluice_error *err)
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
    PF_GOTO(status, done, measure_checkpoints(graph, &control, &found->checkpoint_bytes, err));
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

static uint64_t subtract(uint64_t bytes, uint64_t part)
{
    return bytes > part ? bytes - part : 0;
}

sluice_status op_find_space_holders(const op_call *call, uint64_t began_at, uint64_t refused_at,
                                    op_space_holders *ret_found, sluice_error *err)
{
    *ret_found = (op_space_holders){0};
    PF_TRY(find_holders(call->path, ret_found, err));
    const uint64_t now = pf_allowance_measure(call->path), used = now < began_at ? now : began_at;
    ret_found->job_bytes = subtract(refused_at, used);
    ret_found->other_bytes = subtract(used, ret_found->table_bytes + ret_found->log_bytes);
    return SLUICE_OK;
}

static bool append_if_it_fits(char *text, size_t size, const char *more)
{
    const size_t length = strlen(text), added = strlen(more);
    if (added >= size - length)
        return false;
    memcpy(text + length, more, added + 1);
    return true;
}

static void append_size(char *text, size_t size, const char *name, uint64_t bytes)
{
    char figure[OP_SIZE_TEXT];
    const size_t length = strlen(text);
    op_size_text(bytes, figure);
    (void)snprintf(text + length, size - length, "%s%s: %s", length > 0 ? ", " : "", name, figure);
}

void op_name_space_holders(const op_space_holders *found, sluice_error *refusal)
{
    char sizes[256] = "", all[384], brief[384];

    if (found->job_bytes > 0)
        append_size(sizes, sizeof sizes, "this job so far", found->job_bytes);
    append_size(sizes, sizeof sizes, "tables of main", found->table_bytes);
    if (found->checkpoint_bytes > 0)
        append_size(sizes, sizeof sizes, "logs of checkpoints", found->checkpoint_bytes);
    append_size(sizes, sizeof sizes, found->checkpoint_bytes > 0 ? "other logs" : "logs",
                subtract(found->log_bytes, found->checkpoint_bytes));
    append_size(sizes, sizeof sizes, "history and other files", found->other_bytes);
    (void)snprintf(brief, sizeof brief, " (%s)", sizes);
    (void)snprintf(all, sizeof all, " (%s; checkpoints: %u, other branches: %u, readers: %u)", sizes,
                   found->checkpoints, found->other_branches, found->readers);

    if (!refusal->text[0])
        (void)snprintf(refusal->text, sizeof refusal->text, "%s", refusal->message);
    (void)append_if_it_fits(refusal->text, sizeof refusal->text, all);
    if (!append_if_it_fits(refusal->message, sizeof refusal->message, all))
        (void)append_if_it_fits(refusal->message, sizeof refusal->message, brief);
}

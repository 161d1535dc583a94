/*
 * What the commits of a clone amount to (exchange.h). It searches them as a merge would, and writes nothing.
 */
#include "adapters/merge/base/merge_history.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/base/undo_marks.h"
#include "adapters/merge/exchange.h"
#include "adapters/merge/rows/merge_rows.h"
#include "adapters/merge/sums/merge_counters.h"
#include "adapters/registry.h"
#include "platform/check.h"
#include "store/state/assignments.h"
#include <string.h>

#define SEPARATOR "; "

typedef struct lead_search {
    st_graph *graph;
    const st_history *other;
    co_lead *lead;
} lead_search;

static bool is_maintenance(const st_commit *commit)
{
    return strcmp(commit->kind, "optimize") == 0 || strcmp(commit->kind, "index") == 0 ||
           strcmp(commit->kind, AD_PURGE_KIND) == 0;
}

/* Omits a message that does not fit. */
static void prepend_message(co_lead *lead, const char *message)
{
    const size_t used = strlen(lead->messages), length = strlen(message), gap = used > 0 ? strlen(SEPARATOR) : 0;
    if (length == 0 || length + gap + used >= sizeof lead->messages)
        return;
    memmove(lead->messages + length + gap, lead->messages, used + 1);
    memcpy(mempcpy(lead->messages, message, length), SEPARATOR, gap);
}

static sluice_status count_commit(void *context, const st_reach *place, const st_record *record,
                                  const st_commit *commit, bool *stop, sluice_error *err)
{
    const lead_search *search = context;
    bool has_unknown = false;
    (void)place, (void)record, (void)stop;
    PF_TRY(mrg_seek_removed_branch(search->graph, commit, search->other, &has_unknown, err));
    if (is_maintenance(commit) || (commit->merged_count > 0 && !has_unknown))
        return SLUICE_OK;
    search->lead->commits++;
    search->lead->may_restore |= has_unknown || strcmp(commit->kind, MRG_UNDO_KIND) == 0;
    search->lead->may_replace |=
        has_unknown || strcmp(commit->kind, "sync") == 0 || (strcmp(commit->kind, "load") == 0 && commit->deleted > 0);
    if (commit->message)
        prepend_message(search->lead, commit->message);
    return SLUICE_OK;
}

sluice_status co_measure_lead(st_snapshot *own, st_snapshot *other, co_lead *ret_lead, sluice_error *err)
{
    st_history ours = {0}, theirs = {0};
    lead_search search = {own->graph, &theirs, ret_lead};
    bool has_gaps = false;
    sluice_status status;
    *ret_lead = (co_lead){0};
    PF_GOTO(status, done, st_history_of(own->graph, st_snapshot_view(own), &ours, err));
    PF_GOTO(status, done, st_history_of(own->graph, st_snapshot_view(other), &theirs, err));
    status = mrg_visit_commits(&(mrg_job){.graph = own->graph}, &ours, &theirs, count_commit, &search, &has_gaps, err);
    ret_lead->commits += has_gaps; /* at least one */
    ret_lead->may_restore |= has_gaps;
    ret_lead->may_replace |= has_gaps;
done:
    st_history_free(&ours);
    st_history_free(&theirs);
    return status;
}

/* The part of a fast-forward's plan that its marks depend on. */
static sluice_status plan_marks(mrg_job *job, st_history *target, pf_buffer *replaced, sluice_error *err)
{
    PF_TRY(mrg_find_rules(job, err));
    PF_TRY(st_history_of(job->graph, st_snapshot_view(job->source.snapshot), &job->source_history, err));
    PF_TRY(st_history_of(job->graph, st_snapshot_view(job->write->base), target, err));
    PF_TRY(mrg_list_replaced(job, target, replaced, err));
    if (!job->result->has_rules)
        return SLUICE_OK;
    PF_TRY(mrg_open_tables(job, err));
    return mrg_mark_increments(job, target, err);
}

sluice_status co_find_merge_marks(st_snapshot *source, st_snapshot *base, const co_merge_options *options,
                                  char ret_mark[CO_MERGE_MARK_BYTES], pf_buffer *replaced, sluice_error *err)
{
    co_write write = {.graph = base->graph, .base = base};
    st_history target = {0};
    co_merge_result result = {0};
    mrg_job job = {.graph = base->graph,
                   .options = options,
                   .result = &result,
                   .source = {.snapshot = source},
                   .bases = {{.snapshot = base}},
                   .base_count = 1,
                   .ancestor_count = 1,
                   .target.incarnation =
                       ST_MAIN_INCARNATION, /* only the origin's rules apply, not those of the clone's main */
                   .write = &write};
    const sluice_status status = plan_marks(&job, &target, replaced, err);
    const pf_buffer *mark = &write.delta.trailer;
    PF_ALWAYS(mark->length < CO_MERGE_MARK_BYTES);
    memset(ret_mark, 0, CO_MERGE_MARK_BYTES);
    if (mark->length > 0)
        memcpy(ret_mark, mark->data, mark->length);
    mrg_drop_tables(&job);
    mrg_drop_rules(&job);
    st_history_free(&job.source_history);
    st_history_free(&target);
    st_delta_free(&write.delta);
    pf_arena_free(&write.arena);
    return status;
}

bool co_is_merge_mark(const char *text, size_t length)
{
    const size_t prefix = strlen(ST_MERGE_MARK);
    bool is_mark = length > prefix && length < CO_MERGE_MARK_BYTES && memcmp(text, ST_MERGE_MARK, prefix) == 0 &&
                   text[length - 1] == '\n';
    for (size_t i = prefix; is_mark && i + 1 < length; i++)
        is_mark = text[i] >= ' ' && text[i] <= 'z';
    return is_mark;
}

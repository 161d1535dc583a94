#include "ops/history/walk.h"
#include "store/log/horizon.h"
#include <stdlib.h>
#include <string.h>

typedef struct log_cursor { /* in one log of the history, on its way back */
    st_log *log;            /* NULL: at its end */
    uint64_t number;
    st_generation generation;
    uint32_t left; /* commits of the generation not yet told: the next one is left - 1 */
} log_cursor;

/* Reads the generation at cursor->number. What is not there any more (of a branch that was merged, deleted and
 * collected) ends the log. */
static sluice_status load_generation(log_cursor *cursor, uint32_t last, sluice_error *err)
{
    st_record record = {0};
    sluice_error missing = {0};
    st_generation_free(&cursor->generation);
    cursor->generation = (st_generation){0};
    cursor->left = 0;
    const uint64_t known = st_log_known_until(cursor->log, cursor->number);
    last = known == cursor->number ? last : ST_INDEX_LAST;
    cursor->number = known;
    if (cursor->number == 0 || cursor->number < st_log_first(cursor->log)) {
        cursor->log = NULL;
        return SLUICE_OK;
    }
    sluice_status status =
        st_generation_read_unless_dropped(cursor->log, cursor->number, &record, &cursor->generation, &missing);
    st_record_free(&record);
    uint32_t count = cursor->generation.commit_count;
    cursor->left = last != ST_INDEX_LAST && last + 1 < count ? last + 1 : count;
    if (status == SLUICE_OK)
        return SLUICE_OK;
    cursor->log = NULL;
    if (status != SLUICE_NOT_FOUND && err)
        *err = missing;
    return status == SLUICE_NOT_FOUND ? SLUICE_OK : status;
}

/* To the next commit, which may lie in an earlier generation. */
static sluice_status find_commit(log_cursor *cursor, sluice_error *err)
{
    while (cursor->log && cursor->left == 0) {
        cursor->number--;
        PF_TRY(load_generation(cursor, ST_INDEX_LAST, err));
    }
    return SLUICE_OK;
}

static sluice_status open_cursor(st_graph *graph, const st_reach *reach, log_cursor *cursor, sluice_error *err)
{
    char folder[64];
    pf_stat found;
    st_branch_folder(reach->incarnation, folder);
    sluice_status status = pf_stat_path(st_graph_volume(graph), folder, &found, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_TRY(st_graph_log(graph, reach->incarnation, &cursor->log, err));
    PF_TRY(st_log_refresh(cursor->log, err));
    cursor->number = reach->generation;
    PF_TRY(load_generation(cursor, reach->index, err));
    return find_commit(cursor, err);
}

/* Newest first by time; of one time the one with the higher generation, then the greater id. */
static bool comes_before(const log_cursor *one, const log_cursor *two)
{
    const st_commit *a = &one->generation.commits[one->left - 1], *b = &two->generation.commits[two->left - 1];
    if (a->time_us != b->time_us)
        return a->time_us > b->time_us;
    if (one->number != two->number)
        return one->number > two->number;
    return memcmp(&a->id, &b->id, sizeof a->id) > 0;
}

/* Restores the heap below position `at`. The cursor whose commit comes next is at its root, those that ended sink. */
static void sift_down(log_cursor *cursors, size_t count, size_t at)
{
    for (;;) {
        size_t first = at;
        for (size_t child = 2 * at + 1; child <= 2 * at + 2 && child < count; child++)
            if (cursors[child].log && (!cursors[first].log || comes_before(&cursors[child], &cursors[first])))
                first = child;
        if (first == at)
            return;
        const log_cursor sinking = cursors[at];
        cursors[at] = cursors[first];
        cursors[first] = sinking;
        at = first;
    }
}

struct op_ancestors {
    uint32_t count;
    bool has_begun;
    log_cursor cursors[]; /* a heap; there is one more, so that the root exists */
};

void op_ancestors_close(op_ancestors *walk)
{
    for (uint32_t i = 0; walk && i < walk->count; i++)
        st_generation_free(&walk->cursors[i].generation);
    free(walk);
}

/* The whole history, over all parents: of each log that it reaches into, everything up to there (ancestry.h). */
sluice_status op_ancestors_open(st_graph *graph, const st_view *view, op_ancestors **ret_walk, sluice_error *err)
{
    st_history history = {0};
    sluice_status status;
    PF_GOTO(status, done, st_history_of(graph, view, &history, err));
    op_ancestors *walk = *ret_walk = calloc(1, sizeof *walk + ((size_t)history.count + 1) * sizeof *walk->cursors);
    if (!walk) {
        status = pf_fail_memory(err);
        goto done;
    }
    walk->count = history.count;
    for (uint32_t i = 0; i < history.count; i++)
        PF_GOTO(status, done, open_cursor(graph, &history.items[i], &walk->cursors[i], err));
    for (size_t i = walk->count / 2; i-- > 0;)
        sift_down(walk->cursors, walk->count, i);
done:
    st_history_free(&history);
    return status;
}

sluice_status op_ancestors_next(op_ancestors *walk, const st_generation **ret_generation, uint32_t *ret_index,
                                sluice_error *err)
{
    log_cursor *root = walk->cursors;
    *ret_generation = NULL;
    if (walk->has_begun) {
        PF_TRY(find_commit(root, err));
        sift_down(root, walk->count, 0);
    }
    walk->has_begun = true;
    if (root->log) {
        *ret_generation = &root->generation;
        *ret_index = --root->left;
    }
    return SLUICE_OK;
}

sluice_status op_walk_history(st_graph *graph, const char *branch, const char *at, st_lineage_fn *each, void *context,
                              sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    op_ancestors *walk = NULL;
    const st_generation *generation = NULL;
    uint32_t index = 0;
    PF_TRY(st_snapshot_open(graph, branch, at, &snapshot, err));
    sluice_status status = op_ancestors_open(graph, st_snapshot_view(snapshot), &walk, err);
    for (bool stop = false; !stop && status == SLUICE_OK;) {
        status = op_ancestors_next(walk, &generation, &index, err);
        if (!generation)
            break;
        status = each(context, generation, index, &stop, err);
    }
    op_ancestors_close(walk);
    st_snapshot_close(snapshot);
    return status;
}

/*
 * Histories (ancestry.h). Reads opening records and the generations that publish merges.
 */
#include "store/state/ancestry.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/graph/internal.h"
#include <stdlib.h>
#include <string.h>

bool st_is_forgotten(const st_control *control, uint64_t incarnation)
{
    return st_boundary_dropped(st_control_find_boundary(control, ST_BRANCH_BOUNDARY), incarnation);
}

uint64_t st_forgotten_count(const st_graph *graph)
{
    const st_boundary *boundary = st_control_find_boundary(&graph->now, ST_BRANCH_BOUNDARY);
    uint64_t count = boundary ? boundary->below : 0;
    for (uint32_t i = 0; boundary && i < boundary->kept_count; i++)
        count -= boundary->kept[i].last - boundary->kept[i].first + 1;
    return count;
}

void st_history_free(st_history *history)
{
    free(history->items);
    pf_number_map_free(&history->positions);
    *history = (st_history){0};
}

static int compare(const st_reach *a, const st_reach *b)
{
    if (a->generation != b->generation)
        return a->generation < b->generation ? -1 : 1;
    return (a->index > b->index) - (a->index < b->index);
}

static st_reach *find(const st_history *history, uint64_t incarnation)
{
    size_t at = pf_number_map_find(&history->positions, incarnation);
    return at < history->count ? &history->items[at] : NULL;
}

bool st_history_has(const st_history *history, const st_reach *commit)
{
    const st_reach *known = find(history, commit->incarnation);
    return known && compare(commit, known) <= 0;
}

static sluice_status add(st_history *history, const st_reach *reach, sluice_error *err)
{
    st_reach *known = find(history, reach->incarnation);
    if (known) {
        if (compare(known, reach) < 0)
            *known = *reach;
        return SLUICE_OK;
    }
    PF_TRY(PF_ARRAY_PUSH(history, err, *reach));
    return pf_number_map_add(&history->positions, reach->incarnation, history->count - 1, err);
}

/* ---- the lineage ---- */

/* The place of a commit in the log where it stands, which may be one that `log` was forked from. */
static sluice_status stand(st_graph *graph, st_log *log, uint64_t generation, uint32_t index, st_reach *ret_place,
                           st_log **ret_log, sluice_error *err)
{
    uint32_t last = ST_INDEX_LAST;
    PF_TRY(st_lineage_log(graph, log, generation, ret_log, &last, err));
    *ret_place = (st_reach){st_log_incarnation(*ret_log), generation, index < last ? index : last};
    return SLUICE_OK;
}

static sluice_status add_lineage(st_history *history, st_graph *graph, st_log *log, sluice_error *err)
{
    PF_TRY(add(history, &history->head, err));
    for (unsigned forks = 0; forks < ST_FORKS_MAX; forks++) {
        st_log *parent = NULL;
        uint64_t number = 0;
        uint32_t last = 0;
        PF_TRY(st_lineage_parent(graph, log, &parent, &number, &last, err));
        if (!parent)
            return SLUICE_OK;
        st_reach place;
        PF_TRY(stand(graph, parent, number, last, &place, &log, err));
        PF_TRY(add(history, &place, err));
    }
    return pf_fail(err, SLUICE_CORRUPT, "branch forks form a cycle");
}

/* ---- merges ---- */

/* Adds what the merges of one generation name and `control` has not forgotten; *ret_before leads to the merge before. */
static sluice_status add_generation(st_history *history, const st_control *control, st_log *log, uint64_t number,
                                    uint32_t last, uint64_t *ret_before, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status;
    PF_GOTO(status, done, st_generation_read_unless_dropped(log, number, &record, &generation, err));
    *ret_before = generation.merge;
    for (uint32_t i = 0; i < generation.commit_count && (last == ST_INDEX_LAST || i <= last); i++)
        for (uint32_t k = 0; k < generation.commits[i].merged_count; k++)
            if (!st_is_forgotten(control, generation.commits[i].merged[k].incarnation))
                PF_GOTO(status, done, add(history, &generation.commits[i].merged[k], err));
done:
    st_generation_free(&generation);
    st_record_free(&record);
    return status == SLUICE_NOT_FOUND ? pf_fail(err, SLUICE_CORRUPT, "the history before generation %llu is missing",
                                                (unsigned long long)number)
                                      : status;
}

/* History stays readable if control/ is damaged. Writers and gc read it themselves, and fail. */
static sluice_status refresh_forgotten(st_graph *graph, sluice_error *err)
{
    const sluice_status status = st_control_refresh(graph, err);
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* The merges of the lineage from generation `merge` back, down to above `floor`. */
static sluice_status add_merges(st_history *history, st_graph *graph, st_log *log, uint64_t merge, uint64_t floor,
                                sluice_error *err)
{
    if (merge > floor && !graph->damaged)
        PF_TRY(refresh_forgotten(graph, err));
    while (merge > floor) {
        st_log *at = NULL;
        uint32_t last = ST_INDEX_LAST;
        uint64_t before = 0;
        PF_TRY(st_lineage_log(graph, log, merge, &at, &last, err));
        PF_TRY(add_generation(history, &graph->now, at, merge, last, &before, err));
        if (before >= merge)
            return pf_fail(err, SLUICE_CORRUPT, "a pointer to a merge leads forward");
        merge = before;
    }
    return SLUICE_OK;
}

/* The newest merge up to a generation of main's log. */
static sluice_status newest_merge(st_log *log, uint64_t number, uint64_t *ret_merge, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status;
    PF_GOTO(status, done, st_generation_read_unless_dropped(log, number, &record, &generation, err));
    *ret_merge = st_generation_merges(&generation) ? number : generation.merge;
done:
    st_generation_free(&generation);
    st_record_free(&record);
    return status == SLUICE_NOT_FOUND
               ? pf_fail(err, SLUICE_CORRUPT, "generation %llu of main is missing", (unsigned long long)number)
               : status;
}

/* A merge leaves out what main's place implies: the merges that main had up to there. */
static sluice_status expand_main(st_history *history, st_graph *graph, uint64_t covered, sluice_error *err)
{
    for (;;) {
        const st_reach *place = find(history, ST_MAIN_INCARNATION);
        st_log *log = NULL;
        uint64_t merge = 0;
        if (!place || place->generation <= covered)
            return SLUICE_OK;
        uint64_t reached = place->generation;
        PF_TRY(st_graph_log(graph, ST_MAIN_INCARNATION, &log, err));
        PF_TRY(newest_merge(log, reached, &merge, err));
        PF_TRY(add_merges(history, graph, log, merge, covered, err));
        covered = reached;
    }
}

static sluice_status gather(st_history *history, st_graph *graph, st_log *log, uint64_t merge, uint64_t floor,
                            sluice_error *err)
{
    PF_TRY(add_lineage(history, graph, log, err));
    const st_reach *main = find(history, ST_MAIN_INCARNATION);
    uint64_t covered = main ? main->generation : 0; /* by the pointers of the lineage itself */
    PF_TRY(add_merges(history, graph, log, merge, floor, err));
    return expand_main(history, graph, covered, err);
}

bool st_merges_are_of_main(const st_view *view, const st_fork *fork)
{
    return fork->incarnation == ST_MAIN_INCARNATION && view->merge <= fork->generation;
}

sluice_status st_history_of(st_graph *graph, const st_view *view, st_history *ret_history, sluice_error *err)
{
    return st_history_since(graph, view, 0, ret_history, err);
}

sluice_status st_history_since(st_graph *graph, const st_view *view, uint64_t floor, st_history *ret_history,
                               sluice_error *err)
{
    st_history history = {0};
    st_log *log = NULL;
    sluice_status status;
    PF_GOTO(status, failed, st_graph_log(graph, view->incarnation, &log, err));
    PF_GOTO(status, failed, stand(graph, log, view->generation, view->index, &history.head, &log, err));
    PF_GOTO(status, failed, gather(&history, graph, log, view->merge, floor, err));
    *ret_history = history;
    return SLUICE_OK;
failed:
    st_history_free(&history);
    return status;
}

typedef struct merge_search { /* through the merges of one log, newest first */
    uint64_t branch;          /* 0: none */
    st_reach reach;           /* the furthest into that branch; zeroed if there is none */
    uint64_t of_main;         /* the generation at which it stopped because another log's merge names main; else 0 */
} merge_search;

/* A merge of the branch itself reaches further than all earlier merges, or it would have had nothing to do. */
static sluice_status search_merges(st_graph *graph, const st_view *view, uint64_t floor, merge_search *search,
                                   sluice_error *err)
{
    st_log *log = NULL;
    bool is_over = false;
    PF_TRY(st_graph_log(graph, view->incarnation, &log, err));
    for (uint64_t merge = view->merge, before = 0; merge > floor && merge >= st_log_first(log) && !is_over;
         merge = before) {
        st_history named = {0};
        const sluice_status status = add_generation(&named, &(st_control){0}, log, merge, ST_INDEX_LAST, &before, err);
        const st_reach *reach = find(&named, search->branch);
        if (reach && compare(reach, &search->reach) > 0)
            search->reach = *reach;
        if (view->incarnation != ST_MAIN_INCARNATION && find(&named, ST_MAIN_INCARNATION))
            search->of_main = merge;
        is_over = search->of_main || (reach && reach == named.items);
        st_history_free(&named);
        PF_TRY(status);
        if (before >= merge)
            return pf_fail(err, SLUICE_CORRUPT, "a pointer to a merge leads forward");
    }
    return SLUICE_OK;
}

sluice_status st_last_merge_of_main(st_graph *graph, const st_view *view, uint64_t *ret_generation, sluice_error *err)
{
    merge_search search = {0};
    PF_TRY(search_merges(graph, view, 0, &search, err));
    *ret_generation = search.of_main;
    return SLUICE_OK;
}

sluice_status st_histories_for_merge(st_graph *graph, const st_view *source, const st_view *target,
                                     st_history *ret_source, st_history *ret_target, sluice_error *err)
{
    st_log *log = NULL;
    st_fork fork;
    merge_search search = {.branch = source->incarnation};
    PF_TRY(st_graph_log(graph, source->incarnation, &log, err));
    PF_TRY(st_log_fork(log, &fork, err));
    PF_TRY(st_graph_log(graph, target->incarnation, &log, err));
    const bool returns = fork.incarnation == target->incarnation && source->merge <= fork.generation &&
                         fork.generation >= st_log_first(log) && target->generation >= st_log_first(log);
    if (returns)
        PF_TRY(search_merges(graph, target, fork.generation, &search, err));
    const bool is_plain = returns && !search.of_main; /* a position in main may imply a reach into the source */
    PF_TRY(st_history_since(graph, source, is_plain ? source->merge : 0, ret_source, err));
    PF_TRY(st_history_since(graph, target, is_plain ? target->merge : 0, ret_target, err));
    if (!is_plain)
        return SLUICE_OK;
    const st_reach *parent = find(ret_source, target->incarnation);
    PF_ALWAYS(parent);
    ret_source->count = (uint32_t)(parent - ret_source->items) + 1; /* the fork implies the rest of the lineage */
    return search.reach.incarnation ? add(ret_target, &search.reach, err) : SLUICE_OK;
}

sluice_status st_view_place(st_graph *graph, const st_view *view, st_reach *ret_place, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(graph, view->incarnation, &log, err));
    return stand(graph, log, view->generation, view->index, ret_place, &log, err);
}

sluice_status st_commit_place(st_graph *graph, st_log *log, uint64_t generation, st_reach *ret_place, sluice_error *err)
{
    st_record record = {0};
    st_generation decoded = {0};
    sluice_status status;
    PF_TRY(stand(graph, log, generation, ST_INDEX_LAST, ret_place, &log, err));
    PF_GOTO(status, done, st_generation_read(log, generation, &record, &decoded, err));
    if (ret_place->index == ST_INDEX_LAST)
        ret_place->index = decoded.commit_count > 0 ? decoded.commit_count - 1 : 0;
done:
    st_generation_free(&decoded);
    st_record_free(&record);
    return status;
}

sluice_status st_history_of_merged(st_graph *graph, const st_reach *reaches, uint32_t count, st_history *ret_history,
                                   sluice_error *err)
{
    st_history history = {0};
    sluice_status status = SLUICE_OK;
    PF_ASSERT(count > 0);
    history.head = reaches[0];
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++)
        status = add(&history, &reaches[i], err);
    if (status == SLUICE_OK)
        status = expand_main(&history, graph, 0, err);
    if (status == SLUICE_OK)
        *ret_history = history;
    else
        st_history_free(&history);
    return status;
}

/* The history of a place. */
static sluice_status history_at(st_graph *graph, const st_reach *place, st_history *ret_history, sluice_error *err)
{
    st_history history = {.head = *place};
    st_log *log = NULL;
    uint64_t merge = 0;
    sluice_status status;
    PF_GOTO(status, failed, st_graph_log(graph, place->incarnation, &log, err));
    PF_GOTO(status, failed, newest_merge(log, place->generation, &merge, err));
    PF_GOTO(status, failed, gather(&history, graph, log, merge, 0, err));
    *ret_history = history;
    return SLUICE_OK;
failed:
    st_history_free(&history);
    return status;
}

sluice_status st_history_reduce(st_graph *graph, const st_history *history, const st_history *target,
                                st_reach **ret_reaches, uint32_t *ret_count, sluice_error *err)
{
    const st_reach *main = find(history, ST_MAIN_INCARNATION);
    st_history implied = {0};
    st_reach *reaches = calloc((size_t)history->count + 1, sizeof(*reaches));
    uint32_t count = 0;
    sluice_status status = SLUICE_OK;
    if (!reaches)
        return pf_fail_memory(err);
    reaches[count++] = history->head;
    if (main &&
        history->count > 1u + (history->head.incarnation != ST_MAIN_INCARNATION)) /* else nothing can be omitted */
        status = history_at(graph, main, &implied, err);
    for (uint32_t i = 0; i < history->count && status == SLUICE_OK; i++) {
        const st_reach *reach = &history->items[i];
        bool is_head = reach->incarnation == history->head.incarnation;
        bool is_known = target && reach->incarnation != target->head.incarnation && st_history_has(target, reach);
        if (!is_head && !is_known && (reach == main || !st_history_has(&implied, reach)))
            reaches[count++] = *reach;
    }
    st_history_free(&implied);
    if (status != SLUICE_OK) {
        free(reaches);
        return status;
    }
    *ret_reaches = reaches;
    *ret_count = count;
    return SLUICE_OK;
}

/* ---- where two histories met ---- */

static int by_place(const void *a, const void *b)
{
    const st_reach *one = a, *two = b;
    int order = compare(two, one); /* the newest first */
    return order != 0 ? order : (one->incarnation > two->incarnation) - (one->incarnation < two->incarnation);
}

/* Takes out what is in the history of another. A branch that is gone says nothing of the others: then it is in theirs,
 * or nobody can tell (who reads it finds it gone). */
static sluice_status keep_newest(st_graph *graph, st_reach *commons, uint32_t *count, sluice_error *err)
{
    for (uint32_t i = 0; *count > 1 && i < *count; i++) {
        st_history history = {0};
        char folder[64];
        pf_stat stat;
        uint32_t kept = 0, self = 0;
        st_branch_folder(commons[i].incarnation, folder);
        if (pf_stat_path(st_graph_volume(graph), folder, &stat, NULL) == SLUICE_NOT_FOUND)
            continue;
        PF_TRY(history_at(graph, &commons[i], &history, err));
        for (uint32_t k = 0; k < *count; k++) {
            if (k != i && st_history_has(&history, &commons[k]))
                continue;
            self = k == i ? kept : self;
            commons[kept++] = commons[k];
        }
        *count = kept;
        i = self;
        st_history_free(&history);
    }
    return SLUICE_OK;
}

sluice_status st_history_bases(st_graph *graph, const st_history *one, const st_history *two, st_reach **ret_bases,
                               uint32_t *ret_count, sluice_error *err)
{
    uint32_t count = 0;
    st_reach *commons = calloc((size_t)one->count + 1, sizeof(*commons));
    if (!commons)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < one->count; i++) {
        const st_reach *other = find(two, one->items[i].incarnation);
        if (other)
            commons[count++] = compare(other, &one->items[i]) < 0 ? *other : one->items[i];
    }
    qsort(commons, count, sizeof(*commons), by_place);
    sluice_status status = keep_newest(graph, commons, &count, err);
    for (uint32_t i = count; i-- > 0;) /* gc may have forgotten a branch since the histories were read */
        if (st_is_forgotten(&graph->now, commons[i].incarnation))
            memmove(commons + i, commons + i + 1, (--count - i) * sizeof *commons);
    if (status == SLUICE_OK && count == 0)
        status = pf_fail(err, SLUICE_CORRUPT, "two branches without a common history");
    if (status != SLUICE_OK) {
        free(commons);
        return status;
    }
    *ret_bases = commons;
    *ret_count = count;
    return SLUICE_OK;
}

sluice_status st_commit_bases(st_graph *graph, const st_reach *commits, uint32_t count, const st_reach *other,
                              st_reach **ret_bases, uint32_t *ret_count, sluice_error *err)
{
    st_history joint = {0}, single = {0};
    sluice_status status;
    for (uint32_t i = 0; i < count; i++) {
        PF_GOTO(status, done, history_at(graph, &commits[i], &single, err));
        for (uint32_t k = 0; k < single.count; k++)
            PF_GOTO(status, done, add(&joint, &single.items[k], err));
        st_history_free(&single);
    }
    PF_GOTO(status, done, history_at(graph, other, &single, err));
    status = st_history_bases(graph, &joint, &single, ret_bases, ret_count, err);
done:
    st_history_free(&single);
    st_history_free(&joint);
    return status;
}

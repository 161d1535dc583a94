/* Lists the merges of a log, and classifies commits (coord/gc/gc_merges.h). It writes nothing. */
#include "coord/gc/gc_merges.h"

#include "store/log/horizon.h"
#include "store/state/ancestry.h"
#include <string.h>

bool gc_has_between(const gc_numbers *sorted, uint64_t first, uint64_t last)
{
    const size_t at = PF_ARRAY_LOWER_BOUND(sorted, &first, pf_compare_u64);
    return at < sorted->count && sorted->items[at] <= last;
}

sluice_status gc_list_merges(const gc_job *gc, st_log *log, gc_edges *edges, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint64_t at = st_log_end(log).number; at >= st_log_first(log) && status == SLUICE_OK;) {
        st_record record = {0};
        st_generation generation = {0};
        status = st_generation_read(log, at, &record, &generation, err);
        for (uint32_t i = generation.commit_count; i-- > 0;) {
            const st_commit *commit = &generation.commits[i];
            for (uint32_t k = 0; k < commit->merged_count && status == SLUICE_OK; k++)
                if (!st_is_forgotten(&gc->control, commit->merged[k].incarnation))
                    status = PF_ARRAY_PUSH(edges, err, (gc_edge){{st_log_incarnation(log), at, i}, commit->merged[k]});
        }
        at = st_log_known_until(log, generation.merge);
        st_generation_free(&generation);
        st_record_free(&record);
    }
    return status;
}

bool gc_reaches_further(const st_reach *one, const st_reach *two)
{
    return one->generation != two->generation ? one->generation > two->generation : one->index > two->index;
}

int gc_compare_edges(const void *a, const void *b)
{
    const gc_edge *one = a, *two = b;
    if (one->reach.incarnation != two->reach.incarnation)
        return pf_compare_u64(&one->reach.incarnation, &two->reach.incarnation);
    if (one->merge.incarnation != two->merge.incarnation)
        return pf_compare_u64(&one->merge.incarnation, &two->merge.incarnation);
    return gc_reaches_further(&one->merge, &two->merge) - gc_reaches_further(&two->merge, &one->merge);
}

uint64_t gc_find_successor(const gc_edge *edge, const gc_edge *end, const gc_edge **ret_next)
{
    for (*ret_next = edge + 1; *ret_next < end; ++*ret_next) {
        const gc_edge *next = *ret_next;
        if (next->reach.incarnation != edge->reach.incarnation || next->merge.incarnation != edge->merge.incarnation)
            break;
        if (gc_reaches_further(&next->reach, &edge->reach))
            return next->merge.generation;
    }
    return UINT64_MAX;
}

enum { REVERT, SCHEMA, SYNC, LOAD, REPLACING_LOAD, REMOVED_BRANCH, KINDS };

static unsigned classify_commit(const st_commit *commit)
{
    static const char *const kinds[] = {[REVERT] = "revert", [SCHEMA] = "schema", [SYNC] = "sync", [LOAD] = "load"};
    for (unsigned kind = 0; kind <= LOAD; kind++)
        if (strcmp(commit->kind, kinds[kind]) == 0)
            return kind == LOAD && commit->deleted > 0 ? REPLACING_LOAD : kind;
    return KINDS;
}

static sluice_status note_commit(st_graph *graph, const st_record *record, const st_commit *commit, uint32_t index,
                                 pf_number_map *seen, sluice_error *err)
{
    const unsigned kind = classify_commit(commit);
    st_changes changes = {0};
    sluice_status status = SLUICE_OK;
    if (kind == REVERT || kind == SCHEMA)
        PF_TRY(pf_number_map_add(seen, kind, 0, err));
    if (kind == LOAD && !record->collected) /* only the change set shows the overwrite of an empty table */
        PF_TRY(st_generation_changes(graph, record, index, &changes, err));
    for (uint32_t k = 0; k < commit->edit_count && kind != KINDS && status == SLUICE_OK; k++) {
        const uint64_t table = commit->edits[k].table;
        unsigned own = kind;
        for (uint32_t i = 0; i < changes.count; i++)
            if (changes.items[i].table == table && changes.items[i].space == ST_SPACE_WHOLE_TABLE)
                own = REPLACING_LOAD;
        if (commit->edits[k].rows > 0)
            status = pf_number_map_add(seen, (table + 1) * KINDS + own, 0, err);
    }
    st_changes_free(&changes);
    return status;
}

sluice_status gc_note_classes(st_graph *graph, st_log *log, uint64_t number, pf_number_map *seen, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    sluice_status status = st_generation_read(log, number, &record, &generation, err);
    for (uint32_t i = 0; i < generation.commit_count && status == SLUICE_OK; i++)
        status = note_commit(graph, &record, &generation.commits[i], i, seen, err);
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

sluice_status gc_note_removed(pf_number_map *seen, sluice_error *err)
{
    return pf_number_map_add(seen, REMOVED_BRANCH, 0, err);
}

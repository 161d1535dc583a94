/*
 * Finds a commit of a deleted branch, so that a new branch can start there, and the name that the branch had
 * (coord/branch/branch_impl.h).
 *
 * Deleting a branch removes only its name. Its log and files stay until gc finds that nothing leads to them.
 *
 * Invariants:
 *   1. The source holds the claim of gc from before its pin until the new branch has its name. That name makes the
 *      deleted branch a parent, which gc keeps.
 *   2. An earlier gc may have removed files of a branch that was deleted during its run, or have stopped half-way. So the
 *      logs of the lineage and the files of the commit are checked.
 */
#include "coord/branch/branch_impl.h"
#include "platform/array.h"
#include "platform/reason.h"
#include "store/format/document.h"
#include "store/state/lineage.h"
#include "store/state/seen.h"
#include <stdio.h>

#define NAME_FILE  "name"
#define NAME_BYTES 256u

typedef struct deleted_search {
    st_graph *graph;
    const pf_id *commit;
    st_reach place; /* its generation is 0 until it is found */
} deleted_search;

/* Looks for the commit in one log. A damaged or half-made log does not stand in the way of the others. */
static sluice_status search_log(void *context, uint64_t incarnation, sluice_error *err)
{
    deleted_search *search = context;
    st_reach place = {.incarnation = incarnation};
    st_log *log = NULL;
    (void)err;
    if (search->place.generation > 0)
        return SLUICE_OK;
    if (st_graph_log(search->graph, incarnation, &log, NULL) != SLUICE_OK || st_log_refresh(log, NULL) != SLUICE_OK)
        return SLUICE_OK;
    if (st_commit_find(search->graph, log, search->commit, &place.generation, &place.index, NULL) == SLUICE_OK)
        search->place = place;
    return SLUICE_OK;
}

/* NOT_FOUND if the file is gone. */
static sluice_status check_file(void *graph, const char *path, sluice_error *err)
{
    return pf_stat_path(st_graph_volume(graph), path, &(pf_stat){0}, err);
}

/* Fails if the record that holds some of a state's rows is gone. */
static sluice_status check_record(void *graph, uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    st_log *log = NULL;
    st_record record = {0};
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    const sluice_status status = st_log_read(log, generation, &record, err);
    st_record_free(&record);
    return status;
}

sluice_status co_deleted_check_intact(st_graph *graph, const st_view *view, sluice_error *err)
{
    st_seen_entries seen = {0};
    st_log *log = NULL;
    PF_TRY(st_graph_log(graph, view->incarnation, &log, err));
    for (unsigned forks = 0; log && forks < ST_FORKS_MAX; forks++)
        PF_TRY(st_lineage_parent(graph, log, &log, &(uint64_t){0}, &(uint32_t){0}, err));
    const sluice_status status = st_view_unseen_objects(graph, view, &seen, check_file, check_record, graph, err);
    st_seen_entries_free(&seen);
    return status;
}

sluice_status co_source_open_deleted(st_graph *graph, const pf_id *commit, pf_deadline deadline, co_source *ret_source,
                                     sluice_error *err)
{
    deleted_search search = {.graph = graph, .commit = commit};
    *ret_source = (co_source){0};
    PF_TRY(st_branch_list(graph, search_log, &search, err));
    if (search.place.generation == 0) {
        char text[PF_ID_TEXT];
        pf_id_text(commit, text);
        return pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_COMMIT, "no branch has the commit %s", text);
    }
    PF_TRY(lk_claim_take(st_graph_volume(graph), LK_CLAIM_RETENTION, deadline, &ret_source->claim, err));
    PF_TRY(st_snapshot_open_commit(graph, &search.place, &ret_source->snapshot, err));
    const st_view *view = st_snapshot_view(ret_source->snapshot);
    ret_source->incarnation = view->incarnation;
    const sluice_status status = co_deleted_check_intact(graph, view, err);
    if (status == SLUICE_NOT_FOUND)
        return pf_fail(err, SLUICE_NOT_FOUND, "gc has removed files of the deleted branch that had that commit");
    PF_TRY(status);
    return co_view_acknowledge(graph, view, deadline, err);
}

sluice_status co_deleted_note_name(st_graph *graph, uint64_t incarnation, const char *name, sluice_error *err)
{
    char folder[64];
    st_branch_folder(incarnation, folder);
    return st_document_create(st_graph_volume(graph), folder, NAME_FILE, name, strlen(name), err);
}

sluice_status co_deleted_read_name(st_graph *graph, uint64_t incarnation, char **ret_name, sluice_error *err)
{
    char folder[64], path[80];
    pf_buffer bytes = {0};
    sluice_status status;

    *ret_name = NULL;
    st_branch_folder(incarnation, folder);
    (void)snprintf(path, sizeof path, "%s/" NAME_FILE, folder);
    PF_GOTO(status, done, st_document_read(st_graph_volume(graph), path, NAME_BYTES, &bytes, err));
    if (bytes.length == 0 || !st_branch_name_is_valid((const char *)bytes.data, bytes.length))
        goto done;
    PF_GOTO(status, done, PF_NEW(*ret_name, bytes.length + 1, err));
    memcpy(*ret_name, bytes.data, bytes.length);
done:
    pf_buffer_free(&bytes);
    if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/*
 * What branch control is made of (coord/branch/branch_impl.h): the place where a branch begins, and building it.
 */
#include "coord/branch/branch_impl.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "store/graph/random_ids.h"
#include "store/read/place.h"
#include "store/state/summary.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- where a new branch begins ---- */

typedef struct commit_search {
    st_graph *graph;
    const pf_id *commit;
    char *name; /* found */
} commit_search;

static sluice_status look_in_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    commit_search *search = context;
    st_log *log = NULL;
    uint64_t generation;
    uint32_t index;
    if (search->name || !name)
        return SLUICE_OK;
    if (st_graph_log(search->graph, incarnation, &log, NULL) != SLUICE_OK || st_log_refresh(log, NULL) != SLUICE_OK ||
        st_commit_find(search->graph, log, search->commit, &generation, &index, NULL) != SLUICE_OK)
        return SLUICE_OK; /* a damaged branch does not stand in the way of the others */
    search->name = strdup(name);
    return search->name ? SLUICE_OK : pf_fail_memory(err);
}

/* The branch that has the commit, main first. */
static sluice_status find_owner(st_graph *graph, const char *text, const pf_id *commit, char **ret_name,
                                sluice_error *err)
{
    commit_search search = {.graph = graph, .commit = commit};
    sluice_status status = look_in_branch(&search, ST_MAIN_BRANCH, ST_MAIN_INCARNATION, err);
    if (status == SLUICE_OK)
        status = st_ref_list(graph, look_in_branch, &search, err);
    *ret_name = search.name;
    if (status == SLUICE_OK && !search.name)
        return pf_fail_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_COMMIT, "no branch has the commit %s", text);
    return status;
}

static sluice_status copy_name(const char *name, char **ret_name, sluice_error *err)
{
    return (*ret_name = strdup(name)) ? SLUICE_OK : pf_fail_memory(err);
}

/* `from` names a branch. Otherwise it is a commit id or a checkpoint, or counts back from head, a branch or one of those.
 * A checkpoint is found from main, whatever became of its branch. */
static sluice_status find_source(st_graph *graph, const char *from, char **ret_name, bool *ret_is_place,
                                 sluice_error *err)
{
    st_origin origin;
    pf_id commit;
    sluice_error missing = {0};
    sluice_status status = st_ref_read(graph, from, &(uint64_t){0}, &missing);
    *ret_is_place = status == SLUICE_NOT_FOUND;
    if (status == SLUICE_OK)
        return copy_name(from, ret_name, err);
    if (*ret_is_place) {
        const sluice_status found = st_place_find_origin(graph, from, &origin, err);
        if (found != SLUICE_USAGE)
            PF_TRY(found);
        *ret_is_place = found == SLUICE_OK && (!st_place_is_literal(from) || pf_id_parse(from, &commit));
    }
    if (!*ret_is_place) {
        if (err)
            *err = missing;
        return status;
    }
    if (origin.kind == ST_ORIGIN_LITERAL && pf_id_parse(origin.text, &commit))
        PF_TRY(find_owner(graph, origin.text, &commit, ret_name, err));
    else
        PF_TRY(copy_name(origin.kind == ST_ORIGIN_BRANCH ? origin.text : ST_MAIN_BRANCH, ret_name, err));
    return origin.kind == ST_ORIGIN_LITERAL ? st_place_check_name(*ret_name, err) : SLUICE_OK;
}

/* A place that counts back from a branch makes that branch the source, because its gate must be held. */
static sluice_status follow_origin(st_graph *graph, co_source *source, sluice_error *err)
{
    st_origin origin;
    if (!st_place_is_relative(source->at, origin.text))
        return SLUICE_OK;
    PF_TRY(st_place_find_origin(graph, source->at, &origin, err));
    if (origin.kind != ST_ORIGIN_BRANCH)
        return SLUICE_OK;
    free(source->name);
    return copy_name(origin.text, &source->name, err);
}

sluice_status co_source_find(st_graph *graph, const char *from, const char *at, co_source *ret_source,
                             sluice_error *err)
{
    bool is_place = false;
    *ret_source = (co_source){0};
    PF_TRY(find_source(graph, from ? from : ST_MAIN_BRANCH, &ret_source->name, &is_place, err));
    if (is_place && at)
        return pf_fail(err, SLUICE_USAGE,
                       "give one starting point: a commit or checkpoint, or a branch and one of its commits");
    if (is_place || at)
        PF_TRY(copy_name(is_place ? from : at, &ret_source->at, err));
    if (at)
        PF_TRY(follow_origin(graph, ret_source, err));
    return st_ref_read(graph, ret_source->name, &ret_source->incarnation, err);
}

/* A branch may start from a commit only once that commit is durable, so that a power loss cannot remove it. */
sluice_status co_view_acknowledge(st_graph *graph, const st_view *view, pf_deadline deadline, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(graph, view->incarnation, &log, err));
    if (st_log_check_suspect(log, NULL) != SLUICE_OK)
        PF_TRY(co_log_settle(graph, log, NULL, deadline, err));
    return co_log_rely(graph, log, NULL, view->generation, deadline, err);
}

sluice_status co_source_check(st_graph *graph, const co_source *source, sluice_error *err)
{
    uint64_t now = 0;
    sluice_error local = {0};
    if (source->claim)
        return lk_claim_check(source->claim, err);
    sluice_status status = st_ref_read(graph, source->name, &now, &local);
    if (status == SLUICE_NOT_FOUND || (status == SLUICE_OK && now != source->incarnation))
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "the source branch was deleted concurrently");
    if (status != SLUICE_OK && err)
        *err = local;
    return status;
}

sluice_status co_source_hold(st_graph *graph, co_source *source, const st_view *view, const pf_id *operation,
                             pf_deadline deadline, sluice_error *err)
{
    bool orphaned = false;
    const lk_gate_key key = {.kind = LK_GATE_BRANCH, .incarnation = source->incarnation};
    PF_TRY(co_branch_locks(graph, source->incarnation, &source->locks, err));
    PF_TRY(lk_gates_take(source->locks, NULL, &key, 1, operation, deadline, &source->gates, &orphaned, err));
    PF_TRY(co_source_check(graph, source, err));
    if (view->incarnation != source->incarnation) /* of an ancestor: acknowledged when that fork was made */
        return SLUICE_OK;
    return co_view_acknowledge(graph, view, deadline, err);
}

void co_source_close(co_source *source)
{
    lk_gates_release(source->gates);
    lk_lockfile_close(source->locks);
    st_snapshot_close(source->snapshot);
    lk_claim_release(source->claim);
    free(source->name);
    free(source->at);
    *source = (co_source){0};
}

/* ---- making ---- */

sluice_status co_branch_check_free(st_graph *graph, const char *name, sluice_error *err)
{
    uint64_t incarnation;
    sluice_error local = {0};
    sluice_status status = st_ref_read(graph, name, &incarnation, &local);
    if (status == SLUICE_NOT_FOUND)
        return SLUICE_OK;
    if (status == SLUICE_OK) {
        pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the branch already exists", "the branch \"%s\" already exists",
                        name);
        pf_hint(err, "choose another name, or use the existing branch: `sluice branch list GRAPH` lists them");
        return SLUICE_ALREADY_EXISTS;
    }
    if (err)
        *err = local;
    return status;
}

typedef struct minting {
    const st_graph *graph;
    st_control_receipt *receipt;
    uint64_t incarnation, *row_block;
} minting;

static sluice_status mint(void *context, st_control *control, sluice_error *err)
{
    minting *made = context;
    if (made->row_block)
        PF_TRY(st_control_claim_row_block(made->graph, control, made->row_block, err));
    made->incarnation = control->next_incarnation++;
    if (!made->receipt)
        return SLUICE_OK;
    made->receipt->incarnation = made->incarnation;
    return st_control_add_receipt(control, made->receipt, err);
}

sluice_status co_branch_mint(st_graph *graph, st_control_receipt *receipt, uint64_t *ret_incarnation,
                             uint64_t *ret_row_block, pf_deadline deadline, sluice_error *err)
{
    minting made = {.graph = graph, .receipt = receipt, .row_block = ret_row_block};
    sluice_status status = st_control_update(graph, mint, &made, deadline, err);
    *ret_incarnation = made.incarnation;
    return status;
}

void co_branch_not_committed(sluice_error *err)
{
    if (err && err->committed == SLUICE_TRUE)
        err->committed = err->acknowledged = SLUICE_FALSE;
}

sluice_status co_branch_build(st_graph *graph, const st_view *view, uint64_t incarnation, uint64_t row_block,
                              sluice_error *err)
{
    pf_buffer manifest = {0}, attachments = {0};
    sluice_status status;
    PF_GOTO(status, done, st_opening_build_fork(graph, view, incarnation, row_block, &manifest, &attachments, err));
    PF_GOTO(status, done,
            st_branch_make(graph, incarnation, view->generation, &view->digest, &manifest, &attachments, err));
    status = st_summaries_inherit(graph, view, incarnation, err);
done:
    pf_buffer_free(&manifest);
    pf_buffer_free(&attachments);
    return status;
}

/*
 * Finding the roots (coord/files/roots.h). Changes no data; whoever may write makes durable what it finds, since he relies on
 * what is not there: a name that went, with a process that died before that was synced, would come back with the next
 * loss of power, to what has been collected since.
 *
 * Order: intents, refs, pins, checkpoints (who makes one holds a pin until it stands). Who makes a ref retires the
 * intent after that; a reader pins, then looks at the ref again, so one whose branch had no ref when they were listed
 * either has its pin by now or will not be let in.
 */
#include "coord/files/roots.h"
#include "coord/base/request.h"
#include "coord/commit/durable.h"
#include "coord/files/lease.h"
#include "coord/recovery/recovery.h"
#include "platform/check.h"
#include "store/graph/cut.h"
#include "store/graph/ref_check.h"
#include "store/state/ancestry.h"
#include "store/state/expired.h"
#include <stdio.h>
#include <stdlib.h>

#define ROOTS_MAX 65536u

void co_roots_free(co_roots *roots)
{
    free(roots->incarnations);
    pf_number_map_free(&roots->positions);
    *roots = (co_roots){0};
}

bool co_roots_have(const co_roots *roots, uint64_t incarnation)
{
    return pf_number_map_find(&roots->positions, incarnation) != PF_NO_POSITION;
}

bool co_roots_may_be_half_made(const co_roots *roots, uint32_t which)
{
    return which >= roots->made && which < roots->made_end;
}

uint64_t co_settled_end(const st_log *log)
{
    st_log_position end = st_log_end(log);
    return end.number < end.acknowledged ? end.number : end.acknowledged;
}

sluice_status co_settled_view(st_graph *graph, st_log *log, st_view **ret_view, sluice_error *err)
{
    PF_TRY(st_log_refresh(log, err));
    uint64_t settled = co_settled_end(log);
    if (settled == 0) {
        pf_fail(err, SLUICE_CORRUPT, "branches/%llu/acknowledged is missing or damaged",
                (unsigned long long)st_log_incarnation(log));
        pf_hint(err, "no data is lost: `sluice gc GRAPH` or the next write to the branch rewrites the file");
        return SLUICE_CORRUPT;
    }
    return settled == st_log_end(log).number ? st_view_load(graph, log, false, ret_view, err)
                                             : st_view_load_kept(graph, log, settled, ret_view, err);
}

static sluice_status add(co_roots *roots, uint64_t incarnation, sluice_error *err)
{
    if (co_roots_have(roots, incarnation))
        return SLUICE_OK;
    if (roots->count == roots->room) {
        uint32_t room = roots->room ? roots->room * 2 : 16;
        if (room > ROOTS_MAX)
            return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a graph of more than %u branches", ROOTS_MAX);
        uint64_t *grown = realloc(roots->incarnations, room * sizeof *grown);
        if (!grown)
            return pf_fail_memory(err);
        roots->incarnations = grown;
        roots->room = room;
    }
    PF_TRY(pf_number_map_add(&roots->positions, incarnation, roots->count, err));
    roots->incarnations[roots->count++] = incarnation;
    return SLUICE_OK;
}

static sluice_status on_ref(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    if (name)
        return add(context, incarnation, err);
    pf_fail(err, SLUICE_CORRUPT, "a branch's ref is unreadable, so unused files cannot be identified");
    pf_hint(err, "`sluice verify GRAPH` lists the damage");
    return SLUICE_CORRUPT;
}

/* An intent with an effect that is visible by itself may make its branch: recovery makes the ref then. */
static sluice_status on_scope(void *context, const co_scope *scope, sluice_error *err)
{
    return scope->visible ? add(context, scope->incarnation, err) : SLUICE_OK;
}

static sluice_status add_if_there(st_graph *graph, co_roots *roots, uint64_t incarnation, sluice_error *err)
{
    char folder[64];
    bool there = false;
    st_branch_folder(incarnation, folder);
    PF_TRY(pf_is_there(st_graph_volume(graph), folder, &there, err));
    return there ? add(roots, incarnation, err) : SLUICE_OK;
}

typedef struct pin_walk {
    st_graph *graph;
    co_roots *roots;
} pin_walk;

static sluice_status on_leased(void *context, uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    const pin_walk *walk = context;
    (void)generation;
    return add_if_there(walk->graph, walk->roots, incarnation, err);
}

static sluice_status on_folder(void *context, uint64_t incarnation, sluice_error *err)
{
    const pin_walk *walk = context;
    char folder[64], path[80];
    pf_file *pins = NULL;
    bool is_free = true;
    sluice_error local = {0};
    if (co_roots_have(walk->roots, incarnation))
        return SLUICE_OK;
    PF_TRY(st_branch_check_ref(walk->graph, incarnation, err));
    st_branch_folder(incarnation, folder);
    (void)snprintf(path, sizeof path, "%s/pins", folder);
    sluice_status status = pf_open(st_graph_volume(walk->graph), path, PF_READ, &pins, &local);
    if (status == SLUICE_NOT_FOUND) /* half made: nobody can have pinned it */
        return SLUICE_OK;
    if (status == SLUICE_OK)
        status = pf_lock_is_free(pins, 0, INT64_MAX, &is_free, &local);
    (void)pf_close(pins, NULL); /* only looked at */
    if (status != SLUICE_OK) {
        if (err)
            *err = local;
        return status;
    }
    return is_free ? SLUICE_OK : add(walk->roots, incarnation, err);
}

/* The tail of a deleted branch may have expired. Its merges still count, since earlier generations may be retained.
 * A reader, such as a restore, cannot rewrite a lost watermark. It deletes nothing, so it takes the tail, as its cut does. */
static sluice_status load_tail(st_graph *graph, st_log *log, st_view **ret_view, sluice_error *err)
{
    bool expired = false;
    if (st_graph_access(graph) == PF_READ && co_settled_end(log) == 0) {
        PF_TRY(st_log_refresh(log, err));
        if (co_settled_end(log) == 0)
            return st_view_load(graph, log, false, ret_view, err);
    }
    const sluice_status status = co_settled_view(graph, log, ret_view, err);
    if ((status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT) ||
        st_state_has_expired(graph, log, co_settled_end(log), &expired, NULL) != SLUICE_OK || !expired)
        return status;
    pf_error_clear(err);
    return st_view_load_ancestry(graph, log, co_settled_end(log), ret_view, err);
}

/* Keeps the branches that this branch has merged and main has not, because a merge base may lie in one of them.
 * Branches that main has merged are no longer needed for that.
 *
 * `synced` maps each root whose history was read to its last merge of main. A branch that was forked from it later, and
 * has merged nothing itself, adds no root. */
static sluice_status add_merged(st_graph *graph, st_log *log, const st_fork *fork, co_roots *roots,
                                pf_number_map *synced, sluice_error *err)
{
    st_view *view = NULL;
    st_history history = {0};
    st_reach *reaches = NULL;
    uint32_t count = 0;
    uint64_t of_main = 0;
    sluice_status status;
    PF_GOTO(status, done, load_tail(graph, log, &view, err));
    if (view->merge == 0 || st_merges_are_of_main(view, fork) ||
        (view->merge <= fork->generation && pf_number_map_find(synced, fork->incarnation) < fork->generation))
        goto done;
    PF_GOTO(status, done, st_last_merge_of_main(graph, view, &of_main, err));
    PF_GOTO(status, done, pf_number_map_add(synced, view->incarnation, (size_t)of_main, err));
    PF_GOTO(status, done, st_history_of(graph, view, &history, err));
    PF_GOTO(status, done, st_history_reduce(graph, &history, NULL, &reaches, &count, err));
    for (uint32_t i = 0; i < count; i++) /* one that is gone went before this branch began to need it */
        PF_GOTO(status, done, add_if_there(graph, roots, reaches[i].incarnation, err));
done:
    free(reaches);
    st_history_free(&history);
    st_view_free(view);
    return status;
}

/* Without its durable watermark nothing in a log counts as settled, so it is rewritten as the next writer would. */
static sluice_status restore_watermark(st_graph *graph, uint64_t incarnation, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(st_graph_log(graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    return co_settled_end(log) > 0 ? SLUICE_OK : co_log_settle(graph, log, NULL, pf_deadline_in_ms(CO_WAIT_MS), err);
}

/* Everything that a root was forked from or has merged, until none is new. Who makes a branch keeps the one that it
 * forks from. */
static sluice_status add_parents(st_graph *graph, co_roots *roots, pf_number_map *synced, sluice_error *err)
{
    for (uint32_t i = 0; i < roots->count; i++) {
        st_log *log = NULL;
        st_fork fork = {0};
        sluice_error local = {0};
        if (st_graph_access(graph) == PF_WRITE && !co_roots_may_be_half_made(roots, i))
            PF_TRY(restore_watermark(graph, roots->incarnations[i], err));
        if (roots->incarnations[i] == ST_MAIN_INCARNATION)
            continue;
        sluice_status status = st_graph_log(graph, roots->incarnations[i], &log, &local);
        if (status == SLUICE_OK)
            status = st_log_fork(log, &fork, &local);
        if (status == SLUICE_OK)
            status = add_merged(graph, log, &fork, roots, synced, &local);
        /* it may be whole for all that */
        bool unknown = status == SLUICE_IO || status == SLUICE_TIMEOUT || status == SLUICE_RESOURCE_LIMIT;
        if (unknown || (status != SLUICE_OK && !co_roots_may_be_half_made(roots, i))) {
            if (err)
                *err = local;
            return status;
        }
        if (status == SLUICE_OK && fork.incarnation)
            PF_TRY(add(roots, fork.incarnation, err));
    }
    return SLUICE_OK;
}

static sluice_status on_control(void *context, st_control *control, sluice_error *err)
{
    for (uint32_t i = 0; i < control->checkpoint_count; i++)
        PF_TRY(add(context, control->checkpoints[i].incarnation, err));
    return SLUICE_OK;
}

static sluice_status add_checkpoints(st_graph *graph, co_roots *roots, sluice_error *err)
{
    st_control control = {0};
    if (st_graph_access(graph) == PF_WRITE) /* no change, but what it sees is settled */
        return st_control_update(graph, on_control, roots, pf_deadline_in_ms(CO_WAIT_MS), err);
    PF_TRY(st_control_read(graph, &control, err));
    sluice_status status = on_control(roots, &control, err);
    st_control_free(&control);
    return status;
}

/* An incarnation has one name for life. */
static bool are_refs_of(const co_roots *roots, const st_cut *cut)
{
    bool same = cut && cut->ref_count == roots->count;
    for (uint32_t i = 0; same && i < cut->ref_count; i++)
        same = co_roots_have(roots, cut->refs[i].incarnation);
    return same;
}

/* A backup copies no intents, and nothing can be written without their file. So a copy that has lost it has none. */
static bool is_copy_without_intents(st_graph *graph)
{
    pf_volume *volume = st_graph_volume(graph);
    pf_stat stat;
    return st_graph_access(graph) == PF_READ &&
           pf_stat_path(volume, ST_INTENTS_FILE, &stat, NULL) == SLUICE_NOT_FOUND &&
           pf_stat_path(volume, ST_BACKUP_FILE, &stat, NULL) == SLUICE_OK;
}

static sluice_status collect(st_graph *graph, const st_cut *durable, co_roots *roots, co_roots *intents,
                             sluice_error *err)
{
    pin_walk pins = {graph, roots};
    bool unknown = false;
    if (!is_copy_without_intents(graph))
        PF_TRY(co_recovery_scopes(graph, on_scope, intents, &unknown, err));
    PF_TRY(st_ref_list(graph, on_ref, roots, err));
    if (st_graph_access(graph) == PF_WRITE && !are_refs_of(roots, durable))
        PF_TRY(st_refs_sync(graph, err));
    roots->made = roots->count;
    for (uint32_t i = 0; i < intents->count; i++)
        PF_TRY(add(roots, intents->incarnations[i], err));
    roots->made_end = roots->count;
    PF_TRY(st_branch_list(graph, on_folder, &pins, err));
    PF_TRY(co_leases_list_pins(graph, on_leased, &pins, err));
    PF_TRY(add_checkpoints(graph, roots, err));
    roots->held_end = roots->count;
    pf_number_map synced = {0};
    const sluice_status status = add_parents(graph, roots, &synced, err);
    pf_number_map_free(&synced);
    return status;
}

sluice_status co_roots_find(st_graph *graph, co_roots *ret_roots, sluice_error *err)
{
    return co_roots_find_since(graph, NULL, ret_roots, err);
}

sluice_status co_roots_find_since(st_graph *graph, const st_cut *durable, co_roots *ret_roots, sluice_error *err)
{
    co_roots roots = {0}, intents = {0};
    sluice_status status = collect(graph, durable, &roots, &intents, err);
    co_roots_free(&intents);
    if (status == SLUICE_OK)
        *ret_roots = roots;
    else
        co_roots_free(&roots);
    return status;
}

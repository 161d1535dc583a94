/*
 * What making and deleting branches, and loads that make one, have in common. Internal to coord/.
 */
#ifndef COORD_BRANCH_BRANCH_IMPL_H
#define COORD_BRANCH_BRANCH_IMPL_H

#include "coord/base/adapter.h"
#include "coord/branch/branch.h"
#include "coord/commit/durable.h"
#include "coord/recovery/recovery.h"
#include "locks/claim.h"
#include "locks/gates.h"

/* A merged branch goes, if its name still stands for this incarnation with this head. For whoever holds an intent's
 * slot: takes the refs lock and the branch's publish lock, and no gate. Done already is done. */
sluice_status co_branch_follow(st_graph *graph, lk_lockfile *graph_locks, const ad_effect *follow,
                               const pf_id *operation, pf_deadline deadline, sluice_error *err);

/* Where a new branch begins: pins the place, holds the source's branch gate shared, so that the source stays, and makes
 * the place acknowledged. */
typedef struct co_source {
    st_snapshot *snapshot;
    char *name;           /* of the branch that it was found on */
    char *at;             /* the place on it; NULL: its head when it was pinned */
    uint64_t incarnation; /* of that branch; the view may be of one that it leads into */
    lk_lockfile *locks;
    lk_gates *gates;
    lk_claim *claim; /* of gc, if the branch is deleted. It then has no name and no gate */
} co_source;
/* Finds name and incarnation; pins nothing. */
sluice_status co_source_find(st_graph *graph, const char *from, const char *at, co_source *ret_source,
                             sluice_error *err);
/* Fails unless everything that this view of a deleted branch needs still exists. An earlier gc may have removed a part. */
sluice_status co_deleted_check_intact(st_graph *graph, const st_view *view, sluice_error *err);
/* Notes the name of a branch that is about to be deleted, so that a token's limits still apply to its history
 * (coord/gc/gc_writers.h). ALREADY_EXISTS after an earlier attempt. */
sluice_status co_deleted_note_name(st_graph *graph, uint64_t incarnation, const char *name, sluice_error *err);
/* The caller frees the name. It is NULL if there is no valid note. */
sluice_status co_deleted_read_name(st_graph *graph, uint64_t incarnation, char **ret_name, sluice_error *err);
/* Finds, pins and holds a commit that only a deleted branch has. The caller closes the source, also on failure. */
sluice_status co_source_open_deleted(st_graph *graph, const pf_id *commit, pf_deadline deadline, co_source *ret_source,
                                     sluice_error *err);
/* The view that the branch begins at is acknowledged on return. */
sluice_status co_source_hold(st_graph *graph, co_source *source, const st_view *view, const pf_id *operation,
                             pf_deadline deadline, sluice_error *err);
/* Makes what a view shows acknowledged, so that others may rely on it. */
sluice_status co_view_acknowledge(st_graph *graph, const st_view *view, pf_deadline deadline, sluice_error *err);
void co_source_close(co_source *source); /* safe on a zeroed one */

/* The control step of making a branch: an incarnation and, unless `ret_row_block` is NULL, a block of row ids; where a receipt is given, it gets the
 * incarnation and goes into the same record. */
sluice_status co_branch_mint(st_graph *graph, st_control_receipt *receipt, uint64_t *ret_incarnation,
                             uint64_t *ret_row_block, pf_deadline deadline, sluice_error *err);
/* An error of making or deleting a branch before its name was touched: whatever stands in control/ or was settled of
 * others' work on the way, the branch is as it was. */
void co_branch_not_committed(sluice_error *err);
/* ALREADY_EXISTS when the name is taken. */
sluice_status co_branch_check_free(st_graph *graph, const char *name, sluice_error *err);
/* Under the refs lock: READ_SET_CHANGED when the source is not the branch of its name any more. */
sluice_status co_source_check(st_graph *graph, const co_source *source, sluice_error *err);
/* The folder and log of a new branch that begins at the view; no name leads to it. */
sluice_status co_branch_build(st_graph *graph, const st_view *view, uint64_t incarnation, uint64_t row_block,
                              sluice_error *err);

#endif

/*
 * Refs checked against the receipts in control/.
 *
 * A ref has no checksum. Its file name protects the branch name, and receipts protect the incarnation: creating or
 * deleting a branch first appends a receipt with both, under the refs lock, and creation only while the name is free.
 * So while a ref exists, the newest receipt that mentions its name or its incarnation agrees with it. The records of
 * control/ are checksummed, and gc keeps that receipt for as long as the branch has a directory. If they cannot be read,
 * they contradict nothing; verify reports them.
 */
#ifndef STORE_GRAPH_REF_CHECK_H
#define STORE_GRAPH_REF_CHECK_H

#include "store/graph/graph.h"

typedef enum st_ref_evidence { ST_REF_BY_LOG, ST_REF_BY_INDEX /* or, failing that, by the log */ } st_ref_evidence;

/* Sets *ret_agrees. A ref that was read without the refs lock may disagree because it has been replaced since. */
sluice_status st_ref_agrees(st_graph *graph, const char *name, uint64_t incarnation, st_ref_evidence evidence,
                            bool *ret_agrees, sluice_error *err);
/* CORRUPT if this branch has been written to and was never deleted, yet has no ref. Needs no lock. */
sluice_status st_branch_check_ref(st_graph *graph, uint64_t incarnation, sluice_error *err);

/* Sets the hint for a damaged file of refs/: the line that repairs it, if control/ knows the incarnation. */
void st_ref_hint_at_repair(st_graph *graph, const char *file_name, sluice_error *err);
/* st_ref_list, but an unreadable ref goes to `damaged` with the error of reading it. */
typedef sluice_status st_ref_damage_fn(void *context, const char *file_name, const sluice_error *cause,
                                       sluice_error *err);
sluice_status st_ref_list_checked(st_graph *graph, st_ref_fn *each, st_ref_damage_fn *damaged, void *context,
                                  sluice_error *err);

#endif

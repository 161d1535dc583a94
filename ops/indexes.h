/*
 * The part that operations have in the upkeep of index files (store/index/files.h).
 */
#ifndef OPS_INDEXES_H
#define OPS_INDEXES_H

#include "ops/operation.h"
#include "store/fragment/written.h"
#include "store/index/files.h"

/* After a successful operation that has this field, op_run calls op_follow_commit. */
/* clang-format off */
#define OP_NO_INDEX_FIELD \
    {"no-index", 0, OP_FLAG, NULL, "do not build the files of declared indexes after the commit", 0}
/* clang-format on */

/* Builds the files that the head of the call's branch lacks, within the fields "types", "workers" and "memory" if the
 * operation has them. */
sluice_status op_build_indexes(op_call *call, bool repairs, uint64_t *ret_built, sluice_error *err);
/* The same after a write, unless it was a dry run or asked not to. A failure is only a warning. */
void op_follow_commit(op_call *call);
/* The same after statements, for the fragments that the commit of the call's receipt has left. Under a quota, whose room
 * later writes need, only for merged ones.
 * `before`: from before that commit. No build begins after the timeout, unless that is 0. */
void op_follow_statements(op_call *call, st_fragment_totals before, int64_t timeout_ms);
/* Warns of each vector index of the call's snapshot that has vectors outside its column. A failure is only a warning. */
void op_warn_of_unindexed(op_call *call);
/* For the heads of all branches, in this process. */
sluice_status op_build_all_indexes(const char *path, sluice_error *err);

/* Writes a list of the type's indexes, each with the number of files that it wants and has. */
void op_put_coverage(st_json *json, st_graph *graph, const st_type_def *type, const st_table_list *list,
                     const st_index_listing *listing);
typedef struct op_index_repairs { /* zero it first */
    char commands[400];           /* that replace the damaged files, for a hint; "": there are none */
    bool incomplete;              /* more branches need one */
} op_index_repairs;

/* Checks the files that the heads of all branches use. Branches and fragments that cannot be read are left to the other
 * checks. */
sluice_status op_verify_indexes(op_call *call, st_graph *graph, bool quick, st_problem_fn *each, void *context,
                                uint64_t *checked, op_index_repairs *repairs, sluice_error *err);

#endif

/*
 * What the parts of a diff share. diff.c counts changes. Every list of changed rows comes from op_diff_rows: those of the
 * operations diff and snapshot_diff, and that of sluice_diff.
 */
#ifndef OPS_HISTORY_DIFF_H
#define OPS_HISTORY_DIFF_H

#include "adapters/merge/merge_pairs.h"
#include "ops/operation.h"
#include "store/diff/diff.h"
#include "store/feed/row_json.h"

/* clang-format off */
#define OP_DIFF_TYPE_FIELD \
    {"type", 0, OP_LIST, "TYPE", "only the rows of this type, label or relationship type (repeatable)", OP_ONE_OR_MORE}
/* clang-format on */

#define OP_DIFF_OPTIONS ((st_diff_options){.without_twins = true, CO_DIFF_ELEMENTS})

/* The two states of a diff, and which of their rows it covers. With only the snapshots set, it covers all. */
typedef struct op_diff {
    st_snapshot *from, *to; /* borrowed */
    st_watch watch;
    PF_ARRAY(struct st_source *) chosen; /* each of one of the snapshots */
} op_diff;

/* ---- diff_choice.c ---- */

/* Restricts the diff to the names in a request's field "type". USAGE for a name that neither snapshot knows. */
sluice_status op_diff_choose(op_diff *diff, const op_value *names, sluice_error *err);
/* Adds the rows that one name means in one of the snapshots. USAGE if it means nothing there. */
sluice_status op_diff_add_source(op_diff *diff, st_snapshot *snapshot, const char *name, sluice_error *err);
void op_diff_free(op_diff *diff);

typedef enum op_coverage { OP_COVERS_NONE, OP_COVERS_SOME, OP_COVERS_ALL } op_coverage;
op_coverage op_diff_coverage(const op_diff *diff, uint64_t table);
/* Fills an empty array with the twins that the covered tables may need. The caller frees it, also on failure. */
sluice_status op_diff_pair_twins(const op_diff *diff, st_diff_pairs *twins, sluice_error *err);
/* Calls `each` for a table's changes whose row is covered before or after. It reads no table that is not covered. */
sluice_status op_diff_table(const op_diff *diff, uint64_t table, st_diff_pairs twins, st_row_change_fn *each,
                            void *context, sluice_error *err);

/* ---- diff_rows.c ---- */

/* Calls `each` for the changed rows of all covered types, with twins paired. It begins `text` for each type. */
sluice_status op_diff_rows(const op_diff *diff, st_change_text *text, st_row_change_fn *each, void *context,
                           sluice_error *err);
/* Appends the name by which people know a changed row, such as 7 -> 8. */
sluice_status op_diff_append_name(const st_type_def *type, const st_row_change *change, pf_buffer *text,
                                  sluice_error *err);
/* The result of `diff --keys` and `diff --values`. */
sluice_status op_diff_list(op_call *call, const op_diff *diff, sluice_error *err);

/* ---- diff_values.c ---- */

/* The texts are shortened for people. NULL stands for a row that does not exist. */
typedef sluice_status op_value_change_fn(void *context, const char *property, const char *before, const char *after,
                                         sluice_error *err);
/* Calls `each` for the labels and properties that a change gives another value, wherever they are stored. `text` is of that
 * change. */
sluice_status op_diff_values(const op_diff *diff, const st_change_text *text, const st_row_change *change,
                             op_value_change_fn *each, void *context, sluice_error *err);

/* ---- diff.c ---- */

/* Opens the merge base of two snapshots, which are on these branches. */
sluice_status op_open_fork(op_call *call, const char *const branches[2], st_snapshot *from, st_snapshot *to,
                           st_snapshot **ret_fork, sluice_error *err);
/* Reads the labels of a row, as st_element_labels does. */
sluice_status op_diff_labels(st_snapshot *snapshot, uint64_t table, st_row_place place, pf_buffer *labels,
                             sluice_error *err);
const char *op_difference_name(st_difference kind); /* such as "inserted"; static storage */

#endif

/*
 * One embedding of float32 that two sides store in columns of different widths.
 *
 * A statement reads a float32 by its shortest text, such as 0.1. A float64 column may hold that number, or the float32's exact
 * value, 0.10000000149011612, depending on its writer. So if the target or the source has a property in a column of float32,
 * these two spellings are one item of a list. A number that float32 would round equals only itself, and so does a single
 * number, since only vectors change their column when an index is created.
 *
 * Invariant: this is asked only of what would otherwise be a conflict.
 */
#ifndef ADAPTERS_MERGE_BASE_MERGE_FLOATS_H
#define ADAPTERS_MERGE_BASE_MERGE_FLOATS_H

#include "adapters/merge/base/merge_element.h"

typedef struct mrg_floats {
    const mrg_job *job;
    mrg_room *room;
    const st_type_def *type; /* of the merged schema */
} mrg_floats;

/* Have the target and the source columns for one property, of which only one has float32? */
bool mrg_mixes_floats(const mrg_job *job, const st_type_def *type);
/* If two of these clashing items are one value, clears *clashes and sets *chosen as mrg_element_merge would. */
sluice_status mrg_floats_choose(const mrg_floats *with, const mrg_item *const items[CO_SIDES], bool *clashes,
                                const mrg_item **chosen, sluice_error *err);
/* mrg_element_same, under this rule. */
sluice_status mrg_floats_same_element(const mrg_floats *with, const mrg_element *a, const mrg_element *b,
                                      bool *ret_same, sluice_error *err);

#endif

/*
 * The type of a property that the two sides store differently, chosen before their schemas are merged.
 *
 * A type *grows* as --evolve changes it: by a widening (worker/ingest/widen.h), or from the `string` of a provisional column
 * (store/labels/first_value.h). Nobody chose such a type, so it gives way to a wider one. Keys are never touched here.
 *
 * | One side                 | The other side                        | The merged type                  |
 * |--------------------------|---------------------------------------|----------------------------------|
 * | changed it               | kept it                               | the changed one                  |
 * | reverted its growth      | kept it, and may depend on its values | the grown one                    |
 * | grew it or reverted that | likewise                              | the narrowest that holds both    |
 * | changed it               | changed it otherwise                  | none: the schemas conflict       |
 *
 * A column's id depends on its first type, so two sides of a closed graph can add one column under two ids. If the table above
 * gives them a type, they are *joined*: the source's gives way to the target's, and merge_align.c converts its values. The merged
 * schema marks the id that gave way, so that later merges can distinguish it from a column that was dropped and added again.
 * A column that one side has undone and added again is joined too, once it is revived (merge_revived.c).
 */
#ifndef ADAPTERS_MERGE_SCHEMA_MERGE_TYPES_H
#define ADAPTERS_MERGE_SCHEMA_MERGE_TYPES_H

#include "adapters/merge/base/merge_job.h"
#include "store/schema/merge.h"

/* st_schema_merge for the job's own sides, in which such properties first get their merged type. */
sluice_status mrg_merge_typed(mrg_job *job, const st_schema_sides *sides, st_schema_clash_fn *clash,
                              st_schema **ret_merged, sluice_error *err);

/* Gives `to` the initial value of `from`, in its own type. If that does not convert exactly, nothing changes. */
sluice_status mrg_take_initial(st_property *to, const st_property *from, bool *ret_done, sluice_error *err);

/* NULL if the schema lacks it. */
static inline st_property *mrg_find_property(const st_schema *schema, uint64_t table, uint64_t id)
{
    const st_type_def *type = st_schema_find_table(schema, table);
    const int at = type ? st_type_find_property_id(type, id) : -1;
    return at < 0 ? NULL : &type->properties[at];
}

#endif

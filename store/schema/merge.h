/*
 * Merging schemas three ways: what two branches made of the schema that both come from, by stable ids.
 *
 * | of types, properties and unique tuples     | what comes of it                                              |
 * |--------------------------------------------|---------------------------------------------------------------|
 * | on both sides                              | part by part: name, type, null, default, each check, key,     |
 * |                                            | ends, cardinality; what one side changed counts; both, to     |
 * |                                            | the same: that; to other things: a clash                      |
 * | added on one side                          | added; under a name that the other side gave as well: a clash |
 * | dropped on one side, untouched on the other| dropped                                                       |
 * | dropped on one side, changed on the other  | a clash                                                       |
 *
 * What statements added on both sides has the same ids (grow.h), so it counts as being on both sides. `other_labels`,
 * `shared_labels` and the retired ids are unions. Rules and rival columns are described in merge_rules.h,
 * and `merge_rules` in property_rules.h.
 *
 * Unique tuples are the same by the properties that they are made of; one that comes in gets an id of the target's,
 * whose fragments have runs under these. The order is that of the target, with what comes in behind it. Schemas only:
 * whether the rows fit is the caller's to look at.
 */
#ifndef STORE_SCHEMA_MERGE_H
#define STORE_SCHEMA_MERGE_H

#include "platform/number_map.h"
#include "store/schema/schema.h"

typedef struct st_schema_sides {
    const st_schema *ours, *theirs; /* the target's and the source's */
    const st_schema *const *bases;  /* nearly always one; a part is unchanged only if it equals all */
    uint32_t base_count;
    /* Optional: has the target, or the source, a value in this column? An empty one of the target gives way to a rival. */
    sluice_status (*has_values)(void *context, bool source, uint64_t table, uint32_t property, bool *ret_has,
                                sluice_error *err);
    bool revives;                 /* revivable types and properties stay although one side has dropped them */
    const pf_number_map *dropped; /* with `revives`: except these ids, which were dropped deliberately */
} st_schema_sides;

static inline bool st_merge_revives(const st_schema_sides *sides, uint64_t id)
{
    return sides->revives && pf_number_map_find(sides->dropped, id) == PF_NO_POSITION;
}

/* Did a statement or a load add it? A property must also be without checks and defaults. */
bool st_type_is_revivable(const st_type_def *type);
bool st_property_is_revivable(const st_property *property);
/* Is it revivable, and has `other` dropped it? */
bool st_property_has_remains(const st_property *property, const st_schema *other);

/* `property` NULL: the type as a whole; `type` NULL: the schema as a whole. `same_name`: each branch has its own
 * type or property of this name. */
typedef sluice_status st_schema_clash_fn(void *context, const char *type, const char *property, const char *text,
                                         bool same_name, sluice_error *err);

/* Tells every clash; *ret_merged (owned by the caller) stays NULL when there was one. */
sluice_status st_schema_merge(const st_schema_sides *sides, st_schema_clash_fn *clash, void *context,
                              st_schema **ret_merged, sluice_error *err);
/* Rivals are revivable columns of one table that have different ids and one name, up to a rename
 * (merge_renames.h). Returns the rival that this property of a type of `schema` has in `other`, or -1. */
int st_property_rival(const st_schema *schema, const st_type_def *type, uint32_t property, const st_schema *other);
/* Retires the unused id of a column that has given way to a rival, and marks it as undone, also in a closed schema (grow.c). */
sluice_status st_schema_retire_rival(st_schema *schema, uint64_t id, sluice_error *err);
/* Gives its constants the property's type, after that was widened. */
void st_property_widen_constants(st_property *property);

#endif

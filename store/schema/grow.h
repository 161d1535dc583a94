/*
 * Growing an accepted schema, as a statement does in an open graph and a load with --evolve in any.
 *
 * Work on a private st_schema_copy. Whether the schema is open is the caller's check. Each call may move the types and
 * their properties and renumber the types, so types are named by table id here. A property's index never changes.
 * After a failure the schema can only be freed. Past the limits of schema.h the error is RESOURCE_LIMIT.
 *
 * Ids are hashes of what is added, not taken from control/. So growing needs no lock and writes nothing, and two
 * processes or branches that add the same thing give it the same id, which lets their schemas merge. An id that is in
 * use or `retired` is skipped: a property that is dropped and added again must not find its old values.
 *
 * Each call renews the derived members of the type that it changes (rules.h).
 * Before committing the schema, call st_table_make_folders for each new table.
 */
#ifndef STORE_SCHEMA_GROW_H
#define STORE_SCHEMA_GROW_H

#include "store/schema/labels.h"

#define ST_DERIVED_ID_FIRST (UINT64_C(1) << 40) /* derived ids are below twice this; control/ never counts so far */

/* Did a value decide the property's type, rather than a schema file? Its column then converts no value that can be
 * spilled as it is. */
static inline bool st_property_is_inferred(const st_property *property)
{
    return (property->id ? property->id >= ST_DERIVED_ID_FIRST : property->inferred) &&
           !st_property_is_hidden(property);
}

/* A node type with these labels (any order, possibly none) and the key `_id`, named after the labels.
 * INVALID_NAME unless st_label_is_valid. */
sluice_status st_schema_add_node_type(st_schema *schema, const char *const *labels, uint32_t count, uint64_t *ret_table,
                                      sluice_error *err);
/* An edge type between two node tables with the key `_id`, named FROM_label_TO. */
sluice_status st_schema_add_edge_type(st_schema *schema, const char *label, uint64_t from, uint64_t to,
                                      uint64_t *ret_table, sluice_error *err);
/* The shared node type if `from` is 0; else the shared edge type between two node tables (placement.h). */
sluice_status st_schema_add_shared_type(st_schema *schema, uint64_t from, uint64_t to, uint64_t *ret_table,
                                        sluice_error *err);
/* A nullable property, last in the type. The name is new, and passes st_name_is_valid or is hidden (labels.h). */
sluice_status st_schema_add_property(st_schema *schema, uint64_t table, const char *name, st_type type,
                                     uint32_t *ret_index, sluice_error *err);
bool st_property_has_index_or_tuple(const st_type_def *type, uint32_t property);
/* May the property take the type of its first value, provided that no row has one? */
bool st_property_may_retype(const st_schema *schema, const st_type_def *type, uint32_t index, st_type wanted);
/* Replaces such a property by one of another type. It keeps its name, index and rules, and gets the id that
 * st_schema_add_property would give it. Its tuples keep their ids, unlike in st_view_retype_property. */
sluice_status st_schema_retype_property(st_schema *schema, uint64_t table, uint32_t index, st_type type,
                                        sluice_error *err);
/* Adds a nullable hidden property, unless the type has it. */
sluice_status st_schema_add_hidden(st_schema *schema, uint64_t table, const char *name, sluice_error *err);
/* Do the property's checks and rules let its values spill (extra.h), perhaps after st_schema_allow_spill? */
bool st_property_may_spill(const st_schema *schema, const st_type_def *type, uint32_t index);
/* Prepares the type for spilled values of a property; -1 stands for names without a column. May change nothing. */
sluice_status st_schema_allow_spill(st_schema *schema, uint64_t table, int property, sluice_error *err);
/* Would that change anything? */
bool st_spill_needs_growth(const st_schema *schema, const st_type_def *type, int property);
/* Lets rows of a node type have labels of their own, including `label` unless that is NULL. May change nothing. */
sluice_status st_schema_allow_label(st_schema *schema, uint64_t table, const char *label, sluice_error *err);
/* A tuple of properties, by index. For a declared one, the caller checks the rows and calls st_rules_add. */
sluice_status st_type_add_unique(st_type_def *type, const uint32_t *properties, uint32_t count, bool lookup,
                                 sluice_error *err);
/* Removes the tuple with this index. Its id is not used again. */
void st_type_drop_unique(st_type_def *type, uint32_t index);

/* Gives a property of a schema file its id: `counted`, or a derived one if the file calls it inferred. */
void st_property_assign_id(const st_schema *schema, st_type_def *type, uint32_t index, uint64_t counted);
/* Gives the types and properties that a load adds, and that st_schema_evolve has left without ids, derived ones. */
sluice_status st_schema_derive_missing_ids(st_schema *schema, sluice_error *err);

/* ---- for whatever drops types or properties ---- */

bool st_schema_is_retired(const st_schema *schema, uint64_t id);
/* Has the type lost an inferred column with the name and the type of this property? */
bool st_property_was_dropped(const st_schema *schema, const st_type_def *type, const st_property *like);
/* Does nothing if the id is in use, or below ST_DERIVED_ID_FIRST. */
sluice_status st_schema_retire(st_schema *schema, uint64_t id, sluice_error *err);
/* Retires in `schema` the derived ids that `older` has or has retired, unless `schema` uses them. */
sluice_status st_schema_inherit_retired(st_schema *schema, const st_schema *older, sluice_error *err);
/* For a revert or a merge of an open schema: marks the ids that it has retired, and `a` and `b` have not, as *undone*.
 * Nobody chose to drop those, so a merge may revive them. The mark outlives the commit, and ends when the id is used again. */
sluice_status st_schema_mark_undone(st_schema *schema, const st_schema *a, const st_schema *b, sluice_error *err);
bool st_schema_is_undone(const st_schema *schema, uint64_t id);
/* Has `schema` undone this column of `keeper`, and also each later column that it gave the same name and type? */
bool st_property_is_undone(const st_schema *schema, const st_schema *keeper, uint64_t table,
                           const st_property *property);

#endif

/*
 * Renames in a merge of open schemas. A schema file renames by type, but a user means a label. So where one side has
 * renamed a label, or a property in all types of a label, the types and columns that statements on the other side have
 * added for that label follow.
 *
 * Only names in the schema change. A label that rows may store themselves stays, and so does a property whose new name
 * is in use in its type.
 */
#ifndef STORE_SCHEMA_MERGE_RENAMES_H
#define STORE_SCHEMA_MERGE_RENAMES_H

#include "store/schema/schema.h"

/* The label that `type` has and `other` lacks, if there is exactly one; else NULL. */
const char *st_type_only_label(const st_type_def *type, const st_type_def *other);
/* Has a type whose labels `type` has too a property called `name` in `schema`, and `other_name` in `other`? */
bool st_is_renamed_for_label(const st_schema *schema, const st_type_def *type, const char *name, const st_schema *other,
                             const char *other_name);
/* `follower` is a private copy. Its rules are not renewed. */
sluice_status st_merge_spread_renames(const st_schema *base, const st_schema *renamer, st_schema *follower,
                                      sluice_error *err);

#endif

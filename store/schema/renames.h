/*
 * Names across two accepted schemas of one graph. Types and properties are identified by their ids, but users know them
 * by name. One that keeps its id under another name is renamed. One that is dropped while a new one takes its name is
 * replaced.
 */
#ifndef STORE_SCHEMA_RENAMES_H
#define STORE_SCHEMA_RENAMES_H

#include "store/schema/schema.h"

/* The index in `older` of a property of `newer`, or of the one that it has replaced; -1 if there is neither. */
int st_property_predecessor(const st_type_def *older, const st_type_def *newer, uint32_t property);
/* Does `newer` lack this type of an older schema, and give its name to another? */
bool st_type_is_displaced(const st_type_def *type, const st_schema *newer);
/* Fills an empty buffer with the terminated JSON member
 *     "renamed_from":{"types":{NEW:OLD},"properties":{NEW_TYPE:{NEW:OLD}}}
 * or leaves it empty if nothing is renamed. */
sluice_status st_schema_renames(const st_schema *older, const st_schema *newer, pf_buffer *text, sluice_error *err);
/* For a schema file whose types have the table ids of `older`. A renamed type keeps its label if a row or another type
 * may hold that too. A listed rule follows a label or a property that is renamed wherever the rule reaches. */
sluice_status st_schema_follow_renames(const st_schema *older, st_schema *newer, sluice_error *err);

#endif

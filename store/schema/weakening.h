/*
 * Whether one accepted schema removes or weakens a constraint of another.
 *
 * | constraint           | it is kept if the newer schema has                                                  |
 * |----------------------|-------------------------------------------------------------------------------------|
 * | a key, a unique list | a key or a unique list of the same or fewer properties; the generated key is exempt |
 * | a unique rule        | a rule with the same labels and properties                                          |
 * | a required property  | the property, required                                                              |
 * | checks, cardinality  | the same or tighter ones                                                            |
 * | an edge's endpoints  | the same node types, or no such edge type                                           |
 * | a closed schema      | a closed schema                                                                     |
 *
 * Dropping a type or a property removes its constraints, since a later commit can bring it back without them. In an open
 * schema so does renaming it, since a statement can then use the old name freely.
 */
#ifndef STORE_SCHEMA_WEAKENING_H
#define STORE_SCHEMA_WEAKENING_H

#include "store/schema/schema.h"

typedef struct st_weakening {
    const char *constraint;      /* such as "a unique constraint"; static. NULL: all are kept */
    const char *type, *property; /* borrowed from the older schema; each may be NULL */
} st_weakening;

/* Has it a key other than the generated one? For edges, the endpoints alone can be one. */
bool st_type_has_declared_key(const st_type_def *type);
/* The first constraint of `older` that `newer` does not keep. */
st_weakening st_schema_find_weakening(const st_schema *older, const st_schema *newer);
/* In a closed schema, a unique list covers only its type. This lists the rules of `older` that the schema file `newer` keeps in that
 * form although they reach other types. The caller renews the derived members. */
sluice_status st_schema_keep_reach(const st_schema *older, st_schema *newer, sluice_error *err);

#endif

/*
 * Typed records: a mutation whose values are already those of its columns, for a writer that computes them in its own
 * plan. They act in order and obey the same rules as the records of a text (mutate.h).
 */
#ifndef ADAPTERS_MUTATE_MUTATE_TYPED_H
#define ADAPTERS_MUTATE_MUTATE_TYPED_H

#include "coord/pool/fork.h"

typedef enum mut_op { MUT_INSERT, MUT_UPSERT, MUT_UPDATE, MUT_DELETE, MUT_ASSERT } mut_op;

/* Every datum has exactly the type of its column. A node without a key is named by its row id, as 8 bytes. */
typedef struct mut_cell {
    uint32_t property; /* index into the type's properties */
    st_datum value;
} mut_cell;

typedef struct mut_typed {
    mut_op op;     /* not MUT_ASSERT */
    uint32_t type; /* index into the types of the base's schema */
    bool detach;
    /* The members of the type's own key, in the key's order. To update or delete a row of a type without a key, its row
     * id. The inserts into such a type either all give ascending row ids, or all leave them to the commit with NULL. */
    const st_datum *key;
    const st_datum *ends[2]; /* of a keyed or inserted edge: the members of each endpoint's key */
    const mut_cell *set;     /* an insert gives all other properties their defaults */
    uint32_t set_count;
} mut_typed;

/* Adds the records' edits, change sets, reads and gates to the write, and sets the counts of its commit. Call it once
 * per plan. If the write arms, all rows are staged, and the base may be recast to a schema with more types and properties. Records that break a rule fail as in a
 * text, but without a file, line or hint. Everything is borrowed for the call; `pool` may be zeroed. */
sluice_status mut_plan_typed(co_write *write, const mut_typed *records, uint32_t count, const co_caller *pool,
                             st_watch watch, sluice_error *err);

#endif

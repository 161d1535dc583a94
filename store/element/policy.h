/*
 * The differences between the writers of elements.
 *
 * An *element* is a node or a relationship as a user writes it: labels and named values. A *row* is the form in which a table
 * stores it. Statements, mutations and loads turn one into the other by the same rules: route.h chooses the table, fit.h the
 * column of each value, and identify.h the stored row. Wherever the manual promises that writers differ, the rule asks the writer's
 * policy.
 */
#ifndef STORE_ELEMENT_POLICY_H
#define STORE_ELEMENT_POLICY_H

typedef enum st_writer { ST_STATEMENT, ST_LOAD, ST_MUTATION, ST_WRITER_COUNT } st_writer;

/* Which empty, inferred string columns take the type of their first value. */
typedef enum st_retyping {
    ST_RETYPES_NONE,
    ST_RETYPES_RULED, /* those that a constraint or an index uses */
    ST_RETYPES_ANY
} st_retyping;

/* To *spill* is to store a value in `_extra` (store/schema/extra.h). Each rule is for an open schema, unless it says otherwise. */
typedef struct st_policy {
    bool
        inherits_indexes; /* a type that is new or gains a label declares the indexes of its labels, and gets their columns */
    bool adds_columns; /* a new property gets a column, if the type has room for one; otherwise it spills */
    st_retyping retypes;
    bool retypes_vectors; /* vector columns too; under ST_RETYPES_RULED they become list<float64> */
    bool
        spills_defaulted; /* an inferred column that has a default spills like any other; otherwise it counts as declared */
    bool spills_vectors;  /* an inferred vector column spills a value that it cannot hold */
    bool spills_closed;   /* a column spills in a closed schema too, if its type has `_extra` */
    bool upserts_across;  /* an upsert of a table takes the node with its unique value in another table */
    bool relabels_closed; /* an upsert adds the labels that a node lacks in a closed schema too */
    bool twins_closed; /* a relationship that its endpoints identify gets the `_id` of MERGE in a closed schema too */
    bool evolves;      /* a closed schema gains and retypes columns too. A load with --evolve sets it in its copy */
} st_policy;

extern const st_policy st_policies[ST_WRITER_COUNT];

#endif

/*
 * The table of the writers' policies (policy.h). Three of the differences keep answers that programs rely on:
 *
 * - Only statements inherit indexes. An inherited vector column would round or refuse lists that loads and mutations store as given.
 * - A mutation adds and retypes no column. The property would leave `_extra` in a scan of the type, and a later record that names
 *   the type would convert its value to that column. Only an empty vector column yields to a value that it would round (mutate_schema.c).
 * - A mutation's upsert of a type inserts a node if a later record takes the unique value from the node of another type.
 */
#include "store/element/policy.h"

#define YES true
#define NO  false

/* clang-format off */
const st_policy st_policies[ST_WRITER_COUNT] = {
    /*                        inherits adds                       retypes            spills     spills   spills  upserts  relabels  twins   evolves
     *                        indexes  columns  retypes           vectors  converts  defaulted  vectors  closed  across   closed    closed */
    [ST_STATEMENT]         = {YES,     YES,     ST_RETYPES_RULED, YES,     NO,       YES,       YES,     YES,    NO,      NO,       YES,    NO},
    [ST_LOAD_BY_LABEL]     = {NO,      YES,     ST_RETYPES_ANY,   YES,     NO,       NO,        YES,     NO,     YES,     YES,      NO,     NO},
    [ST_LOAD_BY_TYPE]      = {NO,      YES,     ST_RETYPES_ANY,   NO,      NO,       NO,        NO,      NO,     YES,     YES,      NO,     NO},
    [ST_MUTATION_BY_LABEL] = {NO,      NO,      ST_RETYPES_NONE,  NO,      NO,       YES,       YES,     NO,     NO,      NO,       YES,    NO},
    [ST_MUTATION_BY_TYPE]  = {NO,      NO,      ST_RETYPES_NONE,  NO,      YES,      YES,       YES,     NO,     NO,      NO,       YES,    NO},
};
/* clang-format on */

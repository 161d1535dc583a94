/*
 * The table of the writers' policies (policy.h). The larger differences have these reasons:
 *
 * - Only statements inherit indexes. An inherited vector column would round or refuse lists that loads and mutations store as given.
 * - A mutation adds and retypes no column, so that a small commit rarely changes the schema. Readers see its values in `_extra`.
 *   Only an empty vector column yields to a value that it would round (mutate_schema.c).
 * - A load sees all values of a column at once, so it may retype any empty column. A statement knows only the first.
 */
#include "store/element/policy.h"

#define YES true
#define NO  false

/* clang-format off */
const st_policy st_policies[ST_WRITER_COUNT] = {
    /*                inherits adds                       retypes  spills     spills   spills  upserts  relabels  twins   evolves
     *                indexes  columns  retypes           vectors  defaulted  vectors  closed  across   closed    closed */
    [ST_STATEMENT] = {YES,     YES,     ST_RETYPES_RULED, YES,     YES,       YES,     YES,    NO,      NO,       YES,    NO},
    [ST_LOAD]      = {NO,      YES,     ST_RETYPES_ANY,   YES,     NO,        YES,     NO,     YES,     YES,      NO,     NO},
    [ST_MUTATION]  = {NO,      NO,      ST_RETYPES_NONE,  NO,      YES,       YES,     NO,     NO,      NO,       YES,    NO},
};
/* clang-format on */

/*
 * The table of the writers' policies (policy.h). Three of the differences keep answers that programs rely on:
 *
 * - Only statements inherit indexes. An inherited vector column would round or refuse lists that loads and mutations store as given.
 * - A mutation that converts adds no column. A column that its first value had typed would convert the later ones.
 * - No mutation adds a column to a shared type, for the same reason: one that names the type or an alias would convert to it.
 */
#include "store/element/policy.h"

#define YES true
#define NO  false

/* clang-format off */
const st_policy st_policies[ST_WRITER_COUNT] = {
    /*                        inherits adds     widens  spills                    retypes            spills    spills     spills   spills
     *                        indexes  columns  shared  names   retypes           vectors  converts  declared  defaulted  vectors  closed */
    [ST_STATEMENT]         = {YES,     YES,     YES,    YES,    ST_RETYPES_RULED, YES,     NO,       YES,      YES,       YES,     YES},
    [ST_LOAD_BY_LABEL]     = {NO,      YES,     YES,    YES,    ST_RETYPES_ANY,   YES,     NO,       NO,       NO,        YES,     NO},
    [ST_LOAD_BY_TYPE]      = {NO,      YES,     YES,    YES,    ST_RETYPES_ANY,   NO,      NO,       NO,       NO,        NO,      NO},
    [ST_MUTATION_BY_LABEL] = {NO,      YES,     NO,     YES,    ST_RETYPES_RULED, NO,      NO,       NO,       YES,       YES,     NO},
    [ST_MUTATION_BY_ALIAS] = {NO,      NO,      NO,     YES,    ST_RETYPES_NONE,  NO,      YES,      NO,       YES,       YES,     NO},
    [ST_MUTATION_BY_TYPE]  = {NO,      NO,      NO,     NO,     ST_RETYPES_NONE,  NO,      YES,      NO,       YES,       YES,     NO},
};
/* clang-format on */

/* The table of the writers' policies (policy.h). */
#include "store/element/policy.h"

#define YES true
#define NO  false

/* clang-format off */
const st_policy st_policies[ST_WRITER_COUNT] = {
    /*                        adds                                   spills    spills     spills   spills
     *                        columns  retypes             converts  declared  defaulted  vectors  closed */
    [ST_STATEMENT]         = {YES,     ST_RETYPES_RULED,   NO,       YES,      YES,       YES,     YES},
    [ST_LOAD_BY_LABEL]     = {YES,     ST_RETYPES_ANY,     NO,       NO,       NO,        YES,     NO},
    [ST_LOAD_BY_TYPE]      = {YES,     ST_RETYPES_STRINGS, NO,       NO,       NO,        NO,      NO},
    [ST_MUTATION_BY_LABEL] = {YES,     ST_RETYPES_RULED,   NO,       NO,       YES,       YES,     NO},
    [ST_MUTATION_BY_ALIAS] = {YES,     ST_RETYPES_RULED,   YES,      NO,       YES,       YES,     NO},
    [ST_MUTATION_BY_TYPE]  = {NO,      ST_RETYPES_NONE,    YES,      NO,       YES,       YES,     NO},
};
/* clang-format on */

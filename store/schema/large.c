/* See large.h. */
#include "store/schema/large.h"
#include "platform/test_switch.h"
#include "store/schema/rules.h"

#define LARGE_FROM 256u /* types, or listed rules */

bool st_schema_is_large(const st_schema *schema)
{
    return schema->open && (schema->type_count >= LARGE_FROM ||
                            (schema->rule_count >= LARGE_FROM && schema->rules[LARGE_FROM - 1].listed) ||
                            pf_test_switch("SLUICE_TEST_LARGE_SCHEMAS", 0));
}

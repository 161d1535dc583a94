/* See large.h. */
#include "store/schema/large.h"
#include "platform/test_switch.h"
#include "store/schema/rules.h"

#define LARGE_FROM 256u /* types and rules */

bool st_schema_is_large(const st_schema *schema)
{
    return schema->open &&
           (schema->type_count + schema->rule_count >= LARGE_FROM || pf_test_switch("SLUICE_TEST_LARGE_SCHEMAS", 0));
}

/* Each of these replaces the borrowed members of a shallow copy by its own. A member without memory becomes empty and
 * sets *failed, so the result can always be freed. */

static void *own_bytes(const void *bytes, size_t size, bool *failed)
{
    char *copy = bytes ? malloc(size + 1) : NULL;
    *failed |= bytes && !copy;
    if (!copy)
        return NULL;
    copy[size] = '\0';
    return memcpy(copy, bytes, size);
}

#define OWN_ITEMS(items, count, failed)                                                                                \
    ((items) = own_bytes((items), (count) * sizeof *(items), (failed)), (count) = (items) ? (count) : 0)

static void own_text(char **text, bool *failed)
{
    if (*text)
        *text = own_bytes(*text, strlen(*text), failed);
}

static void own_value(st_value *value, bool *failed)
{
    value->bytes = own_bytes(value->bytes, value->length, failed);
}

static void own_labels(st_labels *labels, bool *failed)
{
    OWN_ITEMS(labels->names, labels->count, failed);
    for (uint32_t i = 0; i < labels->count; i++)
        own_text(&labels->names[i], failed);
}

static void own_property(st_property *property, bool *failed)
{
    property->renamed_from = NULL;
    own_text(&property->name, failed);
    own_text(&property->pattern, failed);
    own_value(&property->default_value, failed);
    own_value(&property->initial, failed);
    own_value(&property->minimum, failed);
    own_value(&property->maximum, failed);
    OWN_ITEMS(property->enumeration, property->enumeration_count, failed);
    for (uint32_t i = 0; i < property->enumeration_count; i++)
        own_value(&property->enumeration[i], failed);
}

static void own_type(st_type_def *type, bool *failed)
{
    type->renamed_from = NULL;
    own_text(&type->name, failed);
    own_labels(&type->labels, failed);
    own_labels(&type->other_labels, failed);
    OWN_ITEMS(type->key, type->key_count, failed);
    OWN_ITEMS(type->indexes, type->index_count, failed);
    OWN_ITEMS(type->properties, type->property_count, failed);
    for (uint32_t i = 0; i < type->property_count; i++)
        own_property(&type->properties[i], failed);
    OWN_ITEMS(type->uniques, type->unique_count, failed);
    for (uint32_t i = 0; i < type->unique_count; i++)
        OWN_ITEMS(type->uniques[i].properties, type->uniques[i].count, failed);
}

sluice_status st_schema_clone(const st_schema *schema, st_schema **ret_clone, sluice_error *err)
{
    bool failed = false;
    st_schema *clone = own_bytes(schema, sizeof *schema, &failed);
    if (!clone)
        return pf_fail_memory(err);
    clone->shares = clone->rule_count = 0;
    clone->rules = NULL;
    own_labels(&clone->shared_labels, &failed);
    OWN_ITEMS(clone->retired, clone->retired_count, &failed);
    OWN_ITEMS(clone->types, clone->type_count, &failed);
    for (uint32_t i = 0; i < clone->type_count; i++)
        own_type(&clone->types[i], &failed);
    const sluice_status status = failed ? pf_fail_memory(err) : st_rules_copy(schema, clone, err);
    if (status == SLUICE_OK)
        *ret_clone = clone;
    else
        st_schema_free(clone);
    return status;
}

/* Copies of schemas: deep ones (schema.h), and those that borrow (copy.h). */
#include "store/schema/copy.h"
#include "platform/check.h"
#include "store/schema/large.h"
#include "store/schema/property_rules.h"
#include "store/schema/rules.h"

#define OWNED_MAX 64u /* types that each borrower would copy again; beyond it, a deep copy becomes the next lender */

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
    type->borrowed = false;
    type->renamed_from = NULL;
    own_text(&type->name, failed);
    own_labels(&type->labels, failed);
    own_labels(&type->other_labels, failed);
    OWN_ITEMS(type->key, type->key_count, failed);
    OWN_ITEMS(type->indexes, type->index_count, failed);
    type->name_slots = own_bytes(type->name_slots, ST_NAME_SLOTS * sizeof *type->name_slots, failed);
    OWN_ITEMS(type->properties, type->property_count, failed);
    for (uint32_t i = 0; i < type->property_count; i++)
        own_property(&type->properties[i], failed);
    OWN_ITEMS(type->uniques, type->unique_count, failed);
    for (uint32_t i = 0; i < type->unique_count; i++)
        OWN_ITEMS(type->uniques[i].properties, type->uniques[i].count, failed);
}

static sluice_status make_copy(const st_schema *schema, st_schema *lender, st_schema **ret_copy, sluice_error *err)
{
    bool failed = false;
    st_schema *copy = own_bytes(schema, sizeof *schema, &failed);
    if (!copy)
        return pf_fail_memory(err);
    PF_ASSERT(!lender || !lender->lender);
    copy->shares = copy->rule_count = 0;
    copy->rules = NULL;
    copy->lender = lender ? st_schema_share(lender) : NULL;
    copy->type_texts = (pf_buffer){0};
    copy->positions = (pf_number_map){0};
    own_labels(&copy->shared_labels, &failed);
    OWN_ITEMS(copy->merge_rules.items, copy->merge_rules.count, &failed);
    OWN_ITEMS(copy->retired, copy->retired_count, &failed);
    OWN_ITEMS(copy->types, copy->type_count, &failed);
    for (uint32_t i = 0; i < copy->type_count; i++) {
        copy->types[i].borrowed |= lender == schema;
        if (!lender || !copy->types[i].borrowed)
            own_type(&copy->types[i], &failed);
    }
    const sluice_status status = failed ? pf_fail_memory(err) : st_rules_copy(schema, copy, err);
    if (status == SLUICE_OK)
        *ret_copy = copy;
    else
        st_schema_free(copy);
    return status;
}

sluice_status st_schema_copy(const st_schema *schema, st_schema **ret_copy, sluice_error *err)
{
    return make_copy(schema, NULL, ret_copy, err);
}

sluice_status st_schema_borrow(st_schema *schema, st_schema **ret_copy, sluice_error *err)
{
    st_schema *lender = schema->lender ? schema->lender : schema;
    uint32_t owned = 0;
    for (uint32_t i = 0; i < schema->type_count && schema->lender; i++)
        owned += !schema->types[i].borrowed;
    return make_copy(schema, st_schema_is_large(schema) && owned <= OWNED_MAX ? lender : NULL, ret_copy, err);
}

sluice_status st_schema_own_type(st_schema *schema, uint64_t table, st_type_def **ret_type, sluice_error *err)
{
    const st_type_def *type = st_schema_find_table(schema, table);
    bool failed = false;
    PF_ALWAYS(type);
    *ret_type = &schema->types[type - schema->types];
    if (type->borrowed)
        own_type(*ret_type, &failed);
    return failed ? pf_fail_memory(err) : SLUICE_OK;
}

sluice_status st_schema_own_types(st_schema *schema, sluice_error *err)
{
    bool failed = false;
    for (uint32_t i = 0; i < schema->type_count; i++)
        if (schema->types[i].borrowed)
            own_type(&schema->types[i], &failed);
    return failed ? pf_fail_memory(err) : SLUICE_OK;
}

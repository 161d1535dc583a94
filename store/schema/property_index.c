/*
 * Finds a type's properties by name (schema.h).
 *
 * Writers of rows search for every value, so a wide type has a hash table with linear probing, which is at most half
 * full. A slot holds a property's position + 1, or 0. The table is optional, and a type without one is searched in order.
 * Code that renames, removes or moves a property must drop the table, and the dev build checks that at each search.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/digest.h"
#include "store/schema/schema.h"

#include <stdlib.h>
#include <string.h>

#define WIDE 64u /* properties, from which the table repays its memory */

static bool has_name(const st_property *property, const char *name, size_t length)
{
    return (length == 0 || property->name[0] == name[0]) && strlen(property->name) == length &&
           memcmp(property->name, name, length) == 0;
}

static int find_in_order(const st_type_def *type, const char *name, size_t length)
{
    for (uint32_t i = 0; i < type->property_count; i++)
        if (has_name(&type->properties[i], name, length))
            return (int)i;
    return -1;
}

/* The slot that holds the name's property, or else the free one where that belongs. */
static uint16_t *find_slot(const st_type_def *type, const char *name, size_t length)
{
    size_t at = pf_xxh64_of(name, length) % ST_NAME_SLOTS;

    while (type->name_slots[at] && !has_name(&type->properties[type->name_slots[at] - 1], name, length))
        at = (at + 1) % ST_NAME_SLOTS;
    return &type->name_slots[at];
}

int st_type_find_name(const st_type_def *type, const char *name, size_t length)
{
    if (!type->name_slots)
        return find_in_order(type, name, length);
    const int found = *find_slot(type, name, length) - 1;
    PF_ASSERT(found == find_in_order(type, name, length));
    return found;
}

int st_type_find_property(const st_type_def *type, const char *name)
{
    return st_type_find_name(type, name, strlen(name));
}

sluice_status st_type_index_names(st_type_def *type, uint32_t first, sluice_error *err)
{
    PF_ASSERT(!type->borrowed && type->property_count <= ST_SCHEMA_PROPERTIES_MAX);
    if (type->property_count < WIDE)
        return SLUICE_OK;
    if (!type->name_slots) {
        PF_TRY(PF_NEW(type->name_slots, ST_NAME_SLOTS, err));
        first = 0;
    }
    for (uint32_t i = first; i < type->property_count; i++) {
        uint16_t *slot = find_slot(type, type->properties[i].name, strlen(type->properties[i].name));
        if (*slot == 0) /* a damaged schema may have a name twice */
            *slot = (uint16_t)(i + 1);
    }
    return SLUICE_OK;
}

void st_type_drop_name_index(st_type_def *type)
{
    PF_ASSERT(!type->borrowed);
    free(type->name_slots);
    type->name_slots = NULL;
}

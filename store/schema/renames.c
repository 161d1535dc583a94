/* See renames.h. */
#include "store/schema/renames.h"
#include "platform/check.h"
#include "platform/fail.h"
#include "store/format/json.h"
#include <string.h>

int st_property_predecessor(const st_type_def *older, const st_type_def *newer, uint32_t property)
{
    const st_property *sought = &newer->properties[property];
    const bool in_place = property < older->property_count && older->properties[property].id == sought->id;
    int at = in_place ? (int)property : st_type_find_property_id(older, sought->id);
    if (at >= 0)
        return at;
    at = st_type_find_property(older, sought->name);
    return at >= 0 && st_type_find_property_id(newer, older->properties[at].id) < 0 ? at : -1;
}

bool st_type_is_displaced(const st_type_def *type, const st_schema *newer)
{
    return !st_schema_find_table(newer, type->table) && st_schema_find(newer, type->name);
}

/* Returns whether it wrote a member. */
static bool put_properties(const st_type_def *older, const st_type_def *newer, st_json *json)
{
    bool any = false;
    for (uint32_t i = 0; older && i < newer->property_count; i++) {
        const int at = st_property_predecessor(older, newer, i);
        if (at < 0 || strcmp(older->properties[at].name, newer->properties[i].name) == 0)
            continue;
        if (!any) {
            st_json_name(json, newer->name);
            st_json_object(json);
        }
        any = true;
        st_json_named_text(json, newer->properties[i].name, older->properties[at].name);
    }
    if (any)
        st_json_object_end(json);
    return any;
}

sluice_status st_schema_renames(const st_schema *older, const st_schema *newer, pf_buffer *text, sluice_error *err)
{
    st_json json;
    bool any = false;
    PF_ASSERT(text->length == 0);
    st_json_begin(&json, text);
    st_json_name(&json, "renamed_from");
    st_json_object(&json);
    st_json_name(&json, "types");
    st_json_object(&json);
    for (uint32_t i = 0; i < newer->type_count; i++) {
        const st_type_def *before = st_schema_find_table(older, newer->types[i].table);
        if (before && strcmp(before->name, newer->types[i].name) != 0) {
            st_json_named_text(&json, newer->types[i].name, before->name);
            any = true;
        }
    }
    st_json_object_end(&json);
    st_json_name(&json, "properties");
    st_json_object(&json);
    for (uint32_t i = 0; i < newer->type_count; i++)
        any |= put_properties(st_schema_find_table(older, newer->types[i].table), &newer->types[i], &json);
    st_json_object_end(&json);
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, false, err));
    if (any)
        return pf_buffer_append(text, "", 1, err);
    text->length = 0;
    return SLUICE_OK;
}

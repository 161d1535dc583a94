/* See parameters.h. */
#include "query/value/parameters.h"
#include "platform/check.h"
#include "query/value/convert.h"

#define SUFFIX_LENGTH (sizeof QY_POINT_SUFFIX - 1)

static bool contains_point(qy_value value)
{
    for (size_t i = 0; (value.kind == QY_LIST || value.kind == QY_MAP) && i < qy_part_count(value); i++)
        if (contains_point(value.items[i]))
            return true;
    return value.kind == QY_POINT;
}

sluice_status qy_json_contains_point(const char *text, bool *ret_found, sluice_error *err)
{
    pf_arena arena = {0};
    qy_context cx = {.arena = &arena, .err = err};
    qy_value list = qy_null();
    const char *listed = pf_arena_format(&arena, "[%s]", text); /* an outermost object is never a point */
    const sluice_status status =
        listed ? qy_from_json(&cx, listed, strlen(listed), QY_JSON_TAGGED, &list) : pf_fail_memory(err);
    *ret_found = status == SLUICE_OK && list.length == 1 && contains_point(list);
    qy_context_free(&cx);
    pf_arena_free(&arena);
    if (status == SLUICE_RESOURCE_LIMIT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static qy_value strip_suffix(qy_value name)
{
    const bool has_suffix = name.length > SUFFIX_LENGTH &&
                            memcmp(name.text + name.length - SUFFIX_LENGTH, QY_POINT_SUFFIX, SUFFIX_LENGTH) == 0;
    return has_suffix ? qy_string(name.text, name.length - SUFFIX_LENGTH) : name;
}

static sluice_status add_entries(qy_context *cx, const qy_entry *added, size_t count, qy_value *map)
{
    qy_entry *entries;
    PF_ASSERT(map->kind == QY_MAP && map->length > 0);
    PF_TRY(PF_ARENA_NEW(cx->arena, entries, map->length + count, cx->err));
    memcpy(entries, map->entries, map->length * sizeof *entries);
    memcpy(entries + map->length, added, count * sizeof *entries);
    return qy_map(cx, entries, map->length + count, map);
}

sluice_status qy_read_parameters(qy_context *cx, const char *text, size_t length, qy_parameters *ret)
{
    qy_value given;
    qy_entry *declared;
    size_t count = 0;
    PF_TRY(qy_from_json(cx, text, length, QY_JSON_TAGGED, &given));
    *ret = (qy_parameters){given, given, qy_null()};
    if (given.kind != QY_MAP || !contains_point(given))
        return SLUICE_OK;
    PF_TRY(qy_from_json(cx, text, length, QY_JSON_TAGGED_WITHOUT_POINTS, &ret->without_points));
    PF_TRY(PF_ARENA_NEW(cx->arena, declared, given.length, cx->err));
    for (const qy_entry *entry = given.entries; entry < given.entries + given.length; entry++) {
        if (!contains_point(entry->value))
            continue;
        const qy_value name = strip_suffix(entry->key);
        if (qy_map_find(given, name))
            ret->ambiguous = entry->key;
        else
            declared[count++] = (qy_entry){name, entry->value};
    }
    PF_TRY(add_entries(cx, declared, count, &ret->with_points));
    return add_entries(cx, declared, count, &ret->without_points);
}

static sluice_status append_suffix(qy_context *cx, qy_value name, qy_value *ret)
{
    char *text = NULL;
    PF_TRY(qy_string_new(cx, name.length + SUFFIX_LENGTH, &text, ret));
    if (name.length > 0)
        memcpy(text, name.text, name.length);
    memcpy(text + name.length, QY_POINT_SUFFIX, SUFFIX_LENGTH);
    return SLUICE_OK;
}

sluice_status qy_write_parameters(qy_context *cx, qy_value parameters, pf_buffer *json)
{
    if (parameters.kind == QY_MAP && contains_point(parameters)) {
        qy_entry *entries;
        PF_TRY(PF_ARENA_NEW(cx->arena, entries, parameters.length, cx->err));
        for (size_t i = 0; i < parameters.length; i++) {
            entries[i] = parameters.entries[i];
            if (contains_point(entries[i].value))
                PF_TRY(append_suffix(cx, entries[i].key, &entries[i].key));
        }
        PF_TRY(qy_map(cx, entries, parameters.length, &parameters));
    }
    return qy_to_json(cx, parameters, QY_JSON_TAGGED, json);
}

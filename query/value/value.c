/*
 * Making and copying values.
 *
 * Containers share their items, so a few steps can build one that takes ages to walk. Each therefore records its
 * weight, the number of values that a walk visits, and one above WEIGHT_MAX is refused.
 */
#include "query/value/value.h"
#include "platform/array.h"
#include "query/query.h"
#include "query/value/point.h"
#include "query/value/temporal.h"
#include "store/value/pattern.h"

#define WEIGHT_MAX ((uint64_t)1 << 30)

void qy_context_free(qy_context *cx)
{
    if (!cx->regex && !cx->regex_text && !cx->zones && !cx->statements) /* as after most rows of a result */
        return;
    st_pattern_free(cx->regex);
    free(cx->regex_text);
    qy_zones_free(cx->zones);
    qy_cache_free(cx->statements);
    cx->regex = NULL, cx->regex_text = NULL, cx->zones = NULL, cx->statements = NULL;
}

const char *qy_kind_name(qy_kind kind)
{
    static const char *const names[QY_KINDS] = {
        "Null", "Map",  "Node",      "Relationship", "List",   "Path",    "ByteArray", "DateTime", "LocalDateTime",
        "Date", "Time", "LocalTime", "Duration",     "String", "Boolean", "Integer",   "Float",    "Point"};
    return names[kind];
}

/* A weight is stored as 11 bits of mantissa and 5 of exponent. */
static uint64_t weight_of(qy_value value)
{
    if (value.kind == QY_LIST || value.kind == QY_MAP)
        return (uint64_t)(value.weight >> 5) << (value.weight & 31);
    return qy_has_kind(value, QY_IS(QY_STRING) | QY_IS(QY_BYTES) | QY_IS(QY_PATH)) ? 1 + value.length / 16 : 1;
}

uint64_t qy_order_cost(qy_value value)
{
    return weight_of(value) / 4;
}

/* `values` are a list's items, or a map's keys and values in turn. */
static sluice_status contain(qy_context *cx, qy_kind kind, const qy_value *values, size_t count, qy_value *ret)
{
    static const qy_value none;
    uint64_t weight = 1;
    unsigned depth = 0, exponent = 0;
    for (size_t i = 0; i < count && weight <= WEIGHT_MAX; i++) {
        weight += weight_of(values[i]);
        depth = values[i].depth > depth ? values[i].depth : depth;
    }
    if (depth >= QY_DEPTH_MAX)
        return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "lists and maps nest more than %d deep", QY_DEPTH_MAX);
    if (weight > WEIGHT_MAX)
        return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "a list or map would hold more than 2^30 values");
    for (; weight >> 11; weight >>= 1)
        exponent++;
    *ret = (qy_value){.kind = (uint8_t)kind,
                      .depth = (uint8_t)(depth + 1),
                      .weight = (uint16_t)(weight << 5 | exponent),
                      .length = (uint32_t)(kind == QY_MAP ? count / 2 : count),
                      .items = values ? values : &none};
    return SLUICE_OK;
}

sluice_status qy_list(qy_context *cx, const qy_value *items, size_t count, qy_value *ret)
{
    return contain(cx, QY_LIST, items, count, ret);
}

static int compare_entries(const void *a, const void *b)
{
    const qy_value *x = &((const qy_entry *)a)->key, *y = &((const qy_entry *)b)->key;
    int order = qy_compare_text(*x, *y);
    return order ? order : (x->weight > y->weight) - (x->weight < y->weight);
}

sluice_status qy_map(qy_context *cx, qy_entry *entries, size_t count, qy_value *ret)
{
    static_assert(sizeof(qy_value) == 16 && sizeof(qy_entry) == 32, "entries are keys and values in turn");
    size_t kept = 1;
    while (kept < count && qy_compare_text(entries[kept - 1].key, entries[kept].key) < 0)
        kept++;
    if (kept >= count)
        return contain(cx, QY_MAP, (const qy_value *)entries, 2 * count, ret);
    for (size_t i = 0; i < count; i++) /* a key's unused field keeps the sort stable */
        entries[i].key.weight = (uint16_t)(i < UINT16_MAX ? i : UINT16_MAX);
    pf_items_sort(entries, count, sizeof *entries, compare_entries);
    kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (i + 1 == count || qy_compare_text(entries[i].key, entries[i + 1].key) != 0)
            entries[kept++] = entries[i];
        else if (entries[i].key.weight == UINT16_MAX)
            return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "a map of more than 65535 entries repeats a key");
    }
    return contain(cx, QY_MAP, (const qy_value *)entries, 2 * kept, ret);
}

const qy_value *qy_map_find(qy_value map, qy_value key)
{
    for (size_t low = 0, high = map.length; low < high;) {
        size_t middle = (low + high) / 2;
        int order = qy_compare_text(key, map.entries[middle].key);
        if (order == 0)
            return &map.entries[middle].value;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

sluice_status qy_string_new(qy_context *cx, uint64_t length, char **ret_text, qy_value *ret)
{
    if (length > QY_LENGTH_MAX)
        return pf_fail(cx->err, SLUICE_RESOURCE_LIMIT, "a string would be longer than 2 GiB");
    PF_TRY(PF_ARENA_NEW(cx->arena, *ret_text, length, cx->err));
    *ret = qy_string(*ret_text, length);
    return SLUICE_OK;
}

sluice_status qy_string_copy(qy_context *cx, const void *text, size_t length, qy_value *ret)
{
    char *copy = NULL;
    PF_TRY(qy_string_new(cx, length, &copy, ret));
    if (length > 0)
        memcpy(copy, text, length);
    return SLUICE_OK;
}

sluice_status qy_copy(struct qy_graph *graph, pf_arena *arena, qy_value value, qy_value *ret, sluice_error *err)
{
    PF_TRY(qy_visit(graph, value, err));
    if (qy_has_kind(value, QY_CONTAINERS)) {
        size_t count = qy_part_count(value);
        qy_value *parts;
        PF_TRY(PF_ARENA_NEW(arena, parts, count, err));
        for (size_t i = 0; i < count; i++)
            PF_TRY(qy_copy(graph, arena, value.items[i], &parts[i], err));
        value.items = parts;
    } else if (value.kind == QY_POINT) {
        return qy_point_value(&(qy_context){.arena = arena, .err = err}, NULL, qy_point_of(value), ret);
    } else if (qy_has_kind(value, QY_IS(QY_STRING) | QY_IS(QY_BYTES) | QY_TEMPORALS)) {
        bool temporal = qy_has_kind(value, QY_TEMPORALS);
        size_t size = temporal ? qy_boxed_size(value) : value.length;
        if ((size > 0 || !temporal) && !(value.boxed = pf_arena_copy(arena, value.boxed, size)))
            return pf_fail_memory(err);
    }
    *ret = value;
    return SLUICE_OK;
}

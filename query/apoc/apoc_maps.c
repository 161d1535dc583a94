/*
 * apoc.map, apoc.any and apoc.diff. A node or relationship stands for the map of its properties.
 */
#include "query/apoc/apoc.h"

#define MAPS (T(MAP) | QY_ENTITIES)

typedef PF_ARRAY(qy_entry) entry_array;

static sluice_status from_pairs(const qy_call *call, qy_value *ret)
{
    const qy_value pairs = call->arguments[0];
    entry_array entries = {0};
    for (size_t i = 0; i < pairs.length; i++) {
        const qy_value pair = pairs.items[i];
        if (pair.kind != QY_LIST)
            return APOC_FAIL(call->cx, "expected a list of a key and a value, not %s", qy_kind_name(pair.kind));
        if (pair.length == 0)
            continue;
        if (pair.items[0].kind != QY_STRING)
            return APOC_FAIL(call->cx, "the key of a map must be a string, not %s", qy_kind_name(pair.items[0].kind));
        PF_TRY(qy_visit(call->cx->graph, pair.items[0], call->cx->err));
        PF_TRY(QY_PUSH(call->cx, &entries, (qy_entry){pair.items[0], pair.length > 1 ? pair.items[1] : qy_null()}));
    }
    return qy_map(call->cx, entries.items, entries.count, ret);
}

static sluice_status add_leaves(qy_context *cx, qy_value map, qy_value prefix, qy_value delimiter, entry_array *leaves)
{
    for (size_t i = 0; i < map.length; i++) {
        qy_entry entry = map.entries[i];
        const bool nests = entry.value.kind == QY_MAP;
        qy_value parts[] = {prefix, entry.key, delimiter};
        PF_TRY(qy_apoc_join(cx, &(qy_values){.items = parts, .count = nests ? 3 : 2}, &entry.key));
        PF_TRY(qy_spend(cx->graph, 1 + qy_cost(entry.key), cx->err));
        PF_TRY(nests ? add_leaves(cx, entry.value, entry.key, delimiter, leaves) : QY_PUSH(cx, leaves, entry));
    }
    return SLUICE_OK;
}

static sluice_status flatten(const qy_call *call, qy_value *ret)
{
    entry_array leaves = {0};
    const qy_value delimiter =
        call->count > 1 && call->arguments[1].kind != QY_NULL ? call->arguments[1] : qy_cstring(".");
    PF_TRY(add_leaves(call->cx, call->arguments[0], qy_cstring(""), delimiter, &leaves));
    return qy_map(call->cx, leaves.items, leaves.count, ret);
}

static bool has_prefix(qy_value text, qy_value prefix)
{
    return text.length >= prefix.length && memcmp(text.text, prefix.text, prefix.length) == 0;
}

/* Nests sorted entries whose keys share their first `skipped` bytes. Those of one inner map are adjacent. */
static sluice_status nest_entries(const qy_call *call, const qy_entry *entries, size_t count, size_t skipped,
                                  unsigned depth, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_value delimiter = qy_apoc_text_or(call, 1, ".");
    entry_array made = {0};
    if (depth > QY_DEPTH_MAX)
        return APOC_FAIL(cx, "a key has more than %d parts", QY_DEPTH_MAX);
    for (size_t first = 0, end = 1; first < count; first = end++) {
        const qy_value key = entries[first].key;
        qy_entry entry = {qy_string(key.text + skipped, key.length - skipped), entries[first].value};
        const char *found = memmem(entry.key.text, entry.key.length, delimiter.text, delimiter.length);
        PF_TRY(qy_spend(cx->graph, 1 + qy_cost(key), cx->err));
        if (found) {
            const qy_value prefix = qy_string(key.text, (size_t)(found - key.text) + delimiter.length);
            while (end < count && has_prefix(entries[end].key, prefix))
                end++;
            entry.key.length = (uint32_t)(found - entry.key.text);
            PF_TRY(nest_entries(call, entries + first, end - first, prefix.length, depth + 1, &entry.value));
        }
        PF_TRY(QY_PUSH(cx, &made, entry));
    }
    PF_TRY(qy_map(cx, made.items, made.count, ret));
    return ret->length == made.count ? SLUICE_OK : APOC_FAIL(cx, "a key has a value, and also keys below it");
}

static sluice_status unflatten(const qy_call *call, qy_value *ret)
{
    const qy_value map = call->arguments[0];
    return map.kind == QY_NULL ? SLUICE_OK : nest_entries(call, map.entries, map.length, 0, 1, ret);
}

typedef struct tree_updates {
    qy_value key;
    qy_set ids;     /* values of that key */
    qy_value *maps; /* the new entries for each id */
} tree_updates;

static sluice_status update_maps(qy_context *cx, const tree_updates *updates, unsigned depth, qy_value *value)
{
    const bool is_map = value->kind == QY_MAP;
    const qy_value *id = is_map ? qy_map_find(*value, updates->key) : NULL;
    const uint32_t index = id ? qy_set_find(&updates->ids, id) : QY_ABSENT;
    const qy_value more = index == QY_ABSENT ? qy_null() : updates->maps[index];
    const size_t own = qy_part_count(*value), count = own + qy_part_count(more);
    qy_value *parts;
    if (depth > QY_DEPTH_MAX)
        return APOC_FAIL(cx, "the updated tree nests more than %d deep", QY_DEPTH_MAX);
    PF_TRY(qy_spend(cx->graph, count, cx->err));
    PF_TRY(PF_ARENA_NEW(cx->arena, parts, count, cx->err));
    for (size_t i = 0; i < count; i++) {
        parts[i] = i < own ? value->items[i] : more.items[i - own];
        if (parts[i].kind == QY_MAP || (is_map && parts[i].kind == QY_LIST))
            PF_TRY(update_maps(cx, updates, depth + 1, &parts[i]));
    }
    return is_map ? qy_map(cx, (qy_entry *)parts, count / 2, value) : qy_list(cx, parts, count, value);
}

static sluice_status update_tree(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_value pairs = call->arguments[2];
    tree_updates updates = {.key = call->arguments[1], .ids = {.arena = cx->arena, .width = 1, .graph = cx->graph}};
    PF_TRY(PF_ARENA_NEW(cx->arena, updates.maps, pairs.length, cx->err));
    for (size_t i = 0; i < pairs.length; i++) {
        const qy_value pair = pairs.items[i];
        uint32_t index;
        if (pair.kind != QY_LIST || pair.length < 2 || pair.items[1].kind != QY_MAP)
            return APOC_FAIL(cx, "update %zu must be a list of a value and a map", i + 1);
        PF_TRY(qy_set_add(&updates.ids, &pair.items[0], &index, cx->err));
        updates.maps[index] = pair.items[1];
    }
    *ret = call->arguments[0];
    return update_maps(cx, &updates, 1, ret);
}

/* From the maps within the values of a map, also those in lists. A map that becomes empty is removed too. */
static sluice_status remove_nested(qy_context *cx, const qy_set *keys, qy_value value, qy_value *ret)
{
    const bool is_map = value.kind == QY_MAP;
    qy_values parts = {0};
    *ret = value;
    if (!is_map && value.kind != QY_LIST)
        return SLUICE_OK;
    PF_TRY(qy_visit(cx->graph, value, cx->err));
    for (size_t i = 0; i < value.length; i++) {
        qy_value item = is_map ? value.entries[i].value : value.items[i];
        if (is_map && qy_set_find(keys, &value.entries[i].key) != QY_ABSENT)
            continue;
        if (is_map || item.kind == QY_MAP)
            PF_TRY(remove_nested(cx, keys, item, &item));
        if (item.length == 0 && (item.kind == QY_MAP || (is_map && item.kind == QY_LIST)))
            continue;
        PF_TRY(is_map ? QY_PUSH(cx, &parts, value.entries[i].key) : SLUICE_OK);
        PF_TRY(QY_PUSH(cx, &parts, item));
    }
    return is_map ? qy_map(cx, (qy_entry *)parts.items, parts.count / 2, ret)
                  : qy_list(cx, parts.items, parts.count, ret);
}

static sluice_status remove_keys(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_value *recursive = call->count > 2 ? qy_map_find(call->arguments[2], qy_cstring("recursive")) : NULL;
    const qy_value list = call->arguments[1];
    qy_set keys = {.arena = cx->arena, .width = 1, .graph = cx->graph};
    PF_TRY(qy_body(call, ret));
    if (!recursive || !qy_is_true(*recursive))
        return SLUICE_OK;
    uint32_t position;
    for (size_t i = 0; i < list.length; i++)
        PF_TRY(qy_set_add(&keys, &list.items[i], &position, cx->err));
    return remove_nested(cx, &keys, *ret, ret);
}

#define PAIRS(map)          "coalesce([k IN keys(" map ") | [k, " map "[k]]], [])"
#define SELECTED(condition) "RETURN apoc.map.fromPairs([k IN keys($map) WHERE " condition " | [k, $map[k]]])"
#define GROUPED             "UNWIND $maps AS m WITH toString(m[$key]) AS k, collect(m) AS group WHERE k IS NOT NULL "
#define SET_KEY             "RETURN apoc.map.fromPairs(" PAIRS("$map") " + [[$key, $value]])"

/* clang-format off */
const qy_apoc_function qy_apoc_maps[] = {
    {{"apoc.map.fromPairs", 1, 1, {T(LIST)}, T(MAP), from_pairs, QY_TAKES_NULL, 0, {"pairs"}, "Makes a map of pairs.",
      "apoc.map.fromPairs([['a', 1]])"}, NULL},
    {{"apoc.map.fromLists", 2, 2, {T(LIST), T(LIST)}, T(MAP), qy_body, 0, 0, {"keys", "values"},
      "Makes a map of two lists.", "apoc.map.fromLists(['a'], [1])"},
      REFUSE("size($keys) <> size($values)", "there must be as many keys as values", "")
      "RETURN apoc.map.fromPairs(apoc.coll.zip($keys, $values))"},
    {{"apoc.map.fromValues", 1, 1, {T(LIST)}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"list"},
      "Makes a map of alternating keys and values.", "apoc.map.fromValues(['a', 1])"},
      "RETURN apoc.map.fromPairs([i IN range(0, size($list) - 1, 2) | [toString($list[i]), $list[i + 1]]])"},
    {{"apoc.map.merge", 2, 2, {MAPS, MAPS}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"map", "other"},
      "Combines two maps; the second wins.", "apoc.map.merge({a: 1, b: 1}, {b: 2})"},
      "RETURN apoc.map.fromPairs(" PAIRS("$map") " + " PAIRS("$other") ")"},
    {{"apoc.map.mergeList", 1, 1, {T(LIST)}, T(MAP), qy_body, 0, 0, {"maps"}, "Combines maps; the last wins.",
      "apoc.map.mergeList([{a: 1}, {a: 2}])"},
      "UNWIND $maps AS m UNWIND keys(m) AS k RETURN apoc.map.fromPairs(collect([k, m[k]]))"},
    {{"apoc.map.setKey", 3, 3, {MAPS, T(STRING), QY_ANY}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"map", "key", "value"},
      "Sets an entry.", "apoc.map.setKey({a: 1}, 'b', 2)"}, SET_KEY},
    {{"apoc.map.setEntry", 3, 3, {MAPS, T(STRING), QY_ANY}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"map", "key", "value"},
      "Sets an entry.", "apoc.map.setEntry({a: 1}, 'a', 2)"}, SET_KEY},
    {{"apoc.map.setPairs", 2, 2, {MAPS, T(LIST)}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"map", "pairs"},
      "Sets entries from pairs.", "apoc.map.setPairs({a: 1}, [['b', 2]])"},
      "RETURN apoc.map.merge($map, apoc.map.fromPairs($pairs))"},
    {{"apoc.map.setLists", 3, 3, {MAPS, T(LIST), T(LIST)}, T(MAP), qy_body, QY_TAKES_NULL, 0,
      {"map", "keys", "values"}, "Sets entries from two lists.", "apoc.map.setLists({a: 1}, ['b'], [2])"},
      "RETURN apoc.map.merge($map, apoc.map.fromLists($keys, $values))"},
    {{"apoc.map.setValues", 2, 2, {MAPS, T(LIST)}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"map", "list"},
      "Sets alternating keys and values.", "apoc.map.setValues({a: 1}, ['b', 2])"},
      "RETURN apoc.map.merge($map, apoc.map.fromValues($list))"},
    {{"apoc.map.removeKey", 2, 3, {MAPS, T(STRING), T(MAP)}, T(MAP), qy_body, QY_TAKES_NULL, 0,
      {"map", "key", "config"}, "Removes an entry.", "apoc.map.removeKey({a: 1, b: 2}, 'a')"},
      "RETURN apoc.map.removeKeys($map, [$key], coalesce($config, {}))"},
    {{"apoc.map.removeKeys", 2, 3, {MAPS, T(LIST), T(MAP)}, T(MAP), remove_keys, 0, 0, {"map", "keys", "config"},
      "Removes entries, with `recursive` also from nested maps.", "apoc.map.removeKeys({a: 1, b: 2}, ['a'])"},
      SELECTED("coalesce(NOT k IN $keys, true)")},
    {{"apoc.map.clean", 3, 3, {MAPS, T(LIST), T(LIST)}, T(MAP), qy_body, 0, 0, {"map", "keys", "values"},
      "Removes nulls, and these keys and values.", "apoc.map.clean({a: 1, b: 0, c: 2}, ['a'], [0])"},
      SELECTED("NOT coalesce($map[k] IS NULL OR k IN $keys OR $map[k] IN $values "
               "OR toStringOrNull($map[k]) IN $values, false)")},
    {{"apoc.map.get", 2, 4, {MAPS, T(STRING), QY_ANY}, QY_ANY, qy_body, QY_TAKES_NULL, 0,
      {"map", "key", "default", "fail"},
      "Returns an entry or the default; fails without both, unless `fail` is false.", "apoc.map.get({a: 1}, 'b', 0)"},
      "WITH CASE WHEN $map[$key] IS NULL THEN coalesce(NOT $key IN keys($map), true) END AS absent "
      REFUSE("absent AND $default IS NULL AND coalesce($fail, true)", "the map has no key %s", "$key")
      "RETURN CASE WHEN absent THEN $default ELSE $map[$key] END"},
    {{"apoc.map.mget", 2, 4, {MAPS, T(LIST), QY_ANY}, T(LIST), qy_body, QY_TAKES_NULL, 0,
      {"map", "keys", "defaults", "fail"}, "Applies `get` to each key.", "apoc.map.mget({a: 1}, ['a', 'b'], [0, 0])"},
      "WITH $map AS map WHERE map IS NOT NULL "
      "RETURN [i IN " POSITIONS("$keys") " | apoc.map.get(map, $keys[i], $defaults[i], $fail)]"},
    {{"apoc.map.submap", 2, 4, {MAPS, T(LIST), QY_ANY}, T(MAP), qy_body, QY_TAKES_NULL, 0,
      {"map", "keys", "defaults", "fail"}, "Selects entries, as `mget` does.", "apoc.map.submap({a: 1, b: 2}, ['a'])"},
      "RETURN apoc.map.fromLists($keys, apoc.map.mget($map, $keys, $defaults, $fail))"},
    {{"apoc.map.values", 1, 3, {MAPS, T(LIST), T(BOOLEAN)}, T(LIST), qy_body, QY_TAKES_NULL, 0,
      {"map", "keys", "withMissing"}, "Lists the values of these keys.", "apoc.map.values({a: 1}, ['a', 'b'], true)"},
      "WITH keys($map) AS known RETURN [k IN coalesce($keys, []) WHERE $withMissing OR k IN known | $map[k]]"},
    {{"apoc.map.sortedProperties", 1, 2, {MAPS, T(BOOLEAN)}, T(LIST), qy_body, 0, 0, {"map", "ignoreCase"},
      "Lists pairs, sorted by key.", "apoc.map.sortedProperties({a: 1, B: 2})"},
      "UNWIND keys($map) AS k WITH k ORDER BY CASE WHEN NOT $ignoreCase THEN k ELSE toLower(k) END RETURN "
      "collect([k, $map[k]])"},
    {{"apoc.map.groupBy", 2, 2, {T(LIST), T(STRING)}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"maps", "key"},
      "Maps each value of a key to its last map.", "apoc.map.groupBy([{a: 'x'}], 'a')"},
      GROUPED "RETURN apoc.map.fromPairs(collect([k, last(group)]))"},
    {{"apoc.map.groupByMulti", 2, 2, {T(LIST), T(STRING)}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"maps", "key"},
      "Maps each value of a key to its maps.", "apoc.map.groupByMulti([{a: 'x'}], 'a')"},
      GROUPED "RETURN apoc.map.fromPairs(collect([k, group]))"},
    {{"apoc.map.flatten", 1, 2, {T(MAP), T(STRING)}, T(MAP), flatten, QY_TAKES_NULL, 0, {"map", "delimiter"},
      "Joins the keys of nested maps.", "apoc.map.flatten({a: {b: 1}}, '_')"}, NULL},
    {{"apoc.map.unflatten", 1, 2, {T(MAP), T(STRING)}, T(MAP), unflatten, QY_TAKES_NULL, 0, {"map", "delimiter"},
      "Splits keys into those of nested maps.", "apoc.map.unflatten({a_b: 1}, '_')"}, NULL},
    {{"apoc.map.updateTree", 3, 3, {T(MAP), T(STRING), T(LIST)}, T(MAP), update_tree, 0, 0, {"tree", "key", "updates"},
      "Adds entries to each nested map that has a value for the key.",
      "apoc.map.updateTree({a: {id: 1}}, 'id', [[1, {b: 2}]])"}, NULL},
    {{"apoc.diff.nodes", 2, 2, {MAPS, MAPS}, T(MAP), qy_body, 0, 0, {"left", "right"},
      "Sorts properties into `leftOnly`, `rightOnly`, `inCommon` and `different`.", "apoc.diff.nodes(ann, up).leftOnly"},
      "WITH $left AS a, $right AS b RETURN {leftOnly: apoc.map.removeKeys(a, keys(b)), "
      "rightOnly: apoc.map.removeKeys(b, keys(a)), "
      "inCommon: apoc.map.fromPairs([k IN keys(a) WHERE a[k] = b[k] | [k, a[k]]]), "
      "different: apoc.map.fromPairs([k IN keys(a) WHERE a[k] <> b[k] | [k, {left: a[k], right: b[k]}]])}"},
    {{"apoc.any.property", 2, 2, {MAPS, T(STRING)}, QY_ANY, qy_body, 0, 0, {"map", "key"}, "Returns a property.",
      "apoc.any.property(ann, 'born')"}, "RETURN $map[$key]"},
    {{"apoc.any.properties", 1, 2, {MAPS, T(LIST)}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"map", "keys"},
      "Returns all properties, or these.", "apoc.any.properties(ann, ['born'])"},
      "WITH $map AS map WHERE map IS NOT NULL " SELECTED("$keys IS NULL OR k IN $keys")},
    {.body = NULL},
};
/* clang-format on */

/*
 * apoc.coll. Items are compared as DISTINCT compares them, and a set keeps the order of first occurrences.
 */
#include "query/apoc/apoc.h"

enum { SHARED = 1, ONCE = 2 };

/* The items of the first list that the second lacks or, with SHARED, has too. */
static sluice_status select_items(const qy_call *call, qy_value *ret)
{
    qy_context *cx = call->cx;
    const qy_value list = call->arguments[0], other = call->count > 1 ? call->arguments[1] : qy_null();
    const bool shared = call->function->variant & SHARED;
    qy_set set = {.arena = cx->arena, .width = 1, .graph = cx->graph};
    qy_values kept = {0};
    uint32_t index;
    bool *taken;
    if (list.kind == QY_NULL && !shared)
        return SLUICE_OK;
    for (size_t i = 0; i < other.length; i++)
        PF_TRY(qy_set_add(&set, &other.items[i], &index, cx->err));
    const size_t others = set.count;
    PF_TRY(PF_ARENA_NEW(cx->arena, taken, others + list.length, cx->err));
    for (size_t i = 0; i < list.length; i++) {
        PF_TRY(qy_set_add(&set, &list.items[i], &index, cx->err));
        if ((index < others) == shared && !taken[index])
            PF_TRY(QY_PUSH(cx, &kept, list.items[i]));
        taken[index] = call->function->variant & ONCE && (call->count == 1 || other.kind != QY_NULL);
    }
    return qy_list(cx, kept.items, kept.count, ret);
}

static sluice_status add_flattened(qy_context *cx, qy_value list, unsigned levels, qy_values *items)
{
    PF_TRY(qy_visit(cx->graph, list, cx->err));
    for (size_t i = 0; i < list.length; i++)
        PF_TRY(levels && list.items[i].kind == QY_LIST ? add_flattened(cx, list.items[i], levels - 1, items)
                                                       : QY_PUSH(cx, items, list.items[i]));
    return SLUICE_OK;
}

static sluice_status flatten(const qy_call *call, qy_value *ret)
{
    qy_values items = {0};
    const bool recursive = call->count > 1 && qy_is_true(call->arguments[1]);
    PF_TRY(add_flattened(call->cx, call->arguments[0], recursive ? QY_DEPTH_MAX : 1, &items));
    return qy_list(call->cx, items.items, items.count, ret);
}

/* A sum without a fraction is an integer. */
static sluice_status running_total(const qy_call *call, qy_value *ret)
{
    const qy_value list = call->arguments[0];
    qy_value *sums, sum = qy_integer(0);
    PF_TRY(PF_ARENA_NEW(call->cx->arena, sums, list.length, call->cx->err));
    for (size_t i = 0; i < list.length; i++) {
        int64_t whole;
        if (!qy_has_kind(list.items[i], QY_NUMBERS))
            return APOC_FAIL(call->cx, "only numbers can be added, not %s", qy_kind_name(list.items[i].kind));
        PF_TRY(qy_apply(call->cx, QY_ADD, sum, list.items[i], &sum));
        sums[i] = sum.kind == QY_FLOAT && qy_truncate(sum.real, &whole) && (double)whole == sum.real ? qy_integer(whole)
                                                                                                     : sum;
    }
    return list.length ? qy_list(call->cx, sums, list.length, ret) : SLUICE_OK;
}

/* In APOC's order, where the first position changes fastest. The arena's limit bounds their number. */
static sluice_status add_combinations(qy_context *cx, qy_value list, size_t size, qy_values *all)
{
    size_t *chosen; /* ascending positions, and then the list's length */
    PF_TRY(PF_ARENA_NEW(cx->arena, chosen, size + 1, cx->err));
    for (size_t i = 0; i <= size; i++)
        chosen[i] = i < size ? i : list.length;
    for (size_t moved = 0; moved < size; chosen[moved]++) {
        qy_value *items, combination;
        PF_TRY(qy_spend(cx->graph, size, cx->err));
        PF_TRY(PF_ARENA_NEW(cx->arena, items, size, cx->err));
        for (size_t i = 0; i < size; i++)
            items[i] = list.items[chosen[i]];
        PF_TRY(qy_list(cx, items, size, &combination));
        PF_TRY(QY_PUSH(cx, all, combination));
        for (moved = 0; moved < size && chosen[moved] + 1 == chosen[moved + 1]; moved++)
            chosen[moved] = moved;
    }
    return SLUICE_OK;
}

static sluice_status combinations(const qy_call *call, qy_value *ret)
{
    const qy_value list = call->arguments[0];
    const int64_t least = call->arguments[1].integer, given = call->count > 2 ? call->arguments[2].integer : -1;
    const int64_t most = given == -1 ? least : given;
    qy_values all = {0};
    for (int64_t size = least; least >= 1 && size <= most && most <= list.length; size++)
        PF_TRY(add_combinations(call->cx, list, (size_t)size, &all));
    return qy_list(call->cx, all.items, all.count, ret);
}

#define COUNTED "UNWIND $list AS x WITH x, count(*) AS n "
#define SORTED_BY_KEY                                                                                                  \
    "WITH $key STARTS WITH '^' AS up UNWIND " POSITIONS(                                                               \
        "$list") " AS i "                                                                                              \
                 "WITH i, up, $list[i][substring($key, toInteger(up))] AS v "                                          \
                 "ORDER BY (v IS NULL) XOR up, CASE WHEN up THEN v END, v DESC, i RETURN collect($list[i])"

/* clang-format off */
const qy_apoc_function qy_apoc_lists[] = {
    {{"apoc.coll.toSet", 1, 1, {T(LIST)}, T(LIST), select_items, 0, ONCE, {"list"}, "Removes duplicates.",
      "apoc.coll.toSet([1, 2, 1])"}, NULL},
    {{"apoc.coll.subtract", 2, 2, {T(LIST), T(LIST)}, T(LIST), select_items, QY_TAKES_NULL, ONCE, {"list", "other"},
      "Lists the distinct items that `other` lacks.", "apoc.coll.subtract([1, 2, 1], [2])"}, NULL},
    {{"apoc.coll.removeAll", 2, 2, {T(LIST), T(LIST)}, T(LIST), select_items, QY_TAKES_NULL, 0, {"list", "other"},
      "Lists all items that `other` lacks.", "apoc.coll.removeAll([1, 2, 1], [2])"}, NULL},
    {{"apoc.coll.intersection", 2, 2, {T(LIST), T(LIST)}, T(LIST), select_items, QY_TAKES_NULL, SHARED | ONCE,
      {"list", "other"}, "Lists the distinct shared items.", "apoc.coll.intersection([1, 2, 2], [2, 3])"}, NULL},
    {{"apoc.coll.unionAll", 2, 2, {T(LIST), T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list", "other"},
      "Concatenates two lists.", "apoc.coll.unionAll([1, 2], [2, 3])"},
      "RETURN coalesce($list + $other, $list, $other)"},
    {{"apoc.coll.union", 2, 2, {T(LIST), T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list", "other"},
      "Lists the distinct items of both.", "apoc.coll.union([1, 2], [2, 3])"},
      "RETURN coalesce(apoc.coll.toSet($list + $other), $list, $other)"},
    {{"apoc.coll.disjunction", 2, 2, {T(LIST), T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list", "other"},
      "Lists the distinct unshared items.", "apoc.coll.disjunction([1, 2], [2, 3])"},
      "RETURN coalesce(apoc.coll.subtract($list, $other) + apoc.coll.subtract($other, $list), $list, $other)"},
    {{"apoc.coll.flatten", 1, 2, {T(LIST), T(BOOLEAN)}, T(LIST), flatten, QY_TAKES_NULL, 0, {"list", "recursive"},
      "Removes one level of nesting, or all.", "apoc.coll.flatten([[1], [2, [3]]], true)"}, NULL},
    {{"apoc.coll.occurrences", 2, 2, {T(LIST), QY_ANY}, T(INTEGER), qy_body, QY_TAKES_NULL, 0, {"list", "item"},
      "Counts an item.", "apoc.coll.occurrences([1, 2, 1], 1)"},
      "RETURN coalesce(size($list) - size(apoc.coll.removeAll($list, [$item])), 0)"},
    {{"apoc.coll.contains", 2, 2, {T(LIST), QY_ANY}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"list", "item"},
      "Tests for an item.", "apoc.coll.contains([1, 2], 2)"},
      "RETURN coalesce($item IN $list, $item IS NOT NULL AND apoc.coll.occurrences($list, $item) > 0)"},
    {{"apoc.coll.containsAll", 2, 2, {T(LIST), T(LIST)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"list", "items"},
      "Tests for all of the items.", "apoc.coll.containsAll([1, 2], [2, 3])"},
      "RETURN coalesce(size($list) > 0 AND isEmpty(apoc.coll.subtract($items, $list)), false)"},
    {{"apoc.coll.containsDuplicates", 1, 1, {T(LIST)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"list"},
      "Tests for repeated items.", "apoc.coll.containsDuplicates([1, 2, 1])"},
      "RETURN coalesce(size(apoc.coll.toSet($list)) < size($list), false)"},
    {{"apoc.coll.duplicates", 1, 1, {T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list"},
      "Lists the repeated items.", "apoc.coll.duplicates([1, 2, 1])"},
      "RETURN COLLECT { UNWIND " POSITIONS("$list") " AS i WITH $list[i] AS x, collect(i)[1] AS second "
      "WHERE second > 0 RETURN x ORDER BY second }"},
    {{"apoc.coll.frequencies", 1, 1, {T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list"}, "Counts each item.",
      "apoc.coll.frequencies(['a', 'a'])"}, COUNTED "RETURN collect({item: x, count: n})"},
    {{"apoc.coll.frequenciesAsMap", 1, 1, {T(LIST)}, T(MAP), qy_body, QY_TAKES_NULL, 0, {"list"},
      "Maps each item to its count.", "apoc.coll.frequenciesAsMap(['a', 'a'])"},
      COUNTED "RETURN apoc.map.fromPairs(collect([toString(x), n]))"},
    {{"apoc.coll.indexOf", 2, 2, {T(LIST), QY_ANY}, T(INTEGER), qy_body, QY_TAKES_NULL, 0, {"list", "item"},
      "Finds an item's first position, or -1.", "apoc.coll.indexOf([5, 6], 6)"},
      "UNWIND " POSITIONS("$list") " AS i WITH i WHERE $list[i] = $item RETURN coalesce(min(i), -1)"},
    {{"apoc.coll.sum", 1, 1, {T(LIST)}, T(FLOAT), qy_body, 0, 0, {"list"}, "Adds numbers.", "apoc.coll.sum([1, 2])"},
      "UNWIND $list AS x RETURN CASE WHEN count(*) > 0 THEN toFloat(sum(x * 1.0)) END"},
    {{"apoc.coll.sumLongs", 1, 1, {T(LIST)}, T(INTEGER), qy_body, 0, 0, {"list"}, "Adds numbers as integers.",
      "apoc.coll.sumLongs([1, 2.5])"}, "UNWIND $list AS x RETURN sum(toInteger(x))"},
    {{"apoc.coll.avg", 1, 1, {T(LIST)}, T(FLOAT), qy_body, 0, 0, {"list"}, "Averages numbers.",
      "apoc.coll.avg([1, 2])"}, "UNWIND $list AS x RETURN toFloat(avg(x))"},
    {{"apoc.coll.min", 1, 1, {T(LIST)}, QY_ANY, qy_body, 0, 0, {"list"}, "Finds the least item.",
      "apoc.coll.min([2, 1])"}, "UNWIND $list AS x RETURN min(x)"},
    {{"apoc.coll.max", 1, 1, {T(LIST)}, QY_ANY, qy_body, 0, 0, {"list"}, "Finds the greatest item.",
      "apoc.coll.max([2, 1])"}, "UNWIND $list AS x RETURN max(x)"},
    {{"apoc.coll.sort", 1, 1, {T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list"}, "Sorts in ascending order.",
      "apoc.coll.sort([2, 1])"}, "RETURN COLLECT { UNWIND $list AS x RETURN x ORDER BY x }"},
    {{"apoc.coll.sortMaps", 2, 2, {T(LIST), T(STRING)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list", "key"},
      "Sorts by a key: descending, or with `^` ascending.", "apoc.coll.sortMaps([{a: 2}, {a: 1}], '^a')"},
      SORTED_BY_KEY},
    {{"apoc.coll.sortNodes", 2, 2, {T(LIST), T(STRING)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list", "key"},
      "Sorts nodes as `sortMaps` does.", "apoc.coll.sortNodes([up, ann], 'born')[0].name"}, SORTED_BY_KEY},
    {{"apoc.coll.shuffle", 1, 1, {T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL | QY_RANDOM, 0, {"list"},
      "Reorders at random.", "apoc.coll.shuffle([1, 1])"},
      "RETURN COLLECT { UNWIND $list AS x RETURN x ORDER BY rand() }"},
    {{"apoc.coll.randomItem", 1, 1, {T(LIST)}, QY_ANY, qy_body, QY_RANDOM, 0, {"list"}, "Picks an item at random.",
      "apoc.coll.randomItem([1, 1])"}, "RETURN $list[toInteger(rand() * size($list))]"},
    {{"apoc.coll.zip", 2, 2, {T(LIST), T(LIST)}, T(LIST), qy_body, 0, 0, {"list", "other"}, "Pairs items by position.",
      "apoc.coll.zip([1, 2], ['a'])"},
      "RETURN [i IN " POSITIONS("$list") " WHERE size($other) > 0 | [$list[i], $other[i]]]"},
    {{"apoc.coll.pairs", 1, 1, {T(LIST)}, T(LIST), qy_body, 0, 0, {"list"}, "Pairs each item with the next.",
      "apoc.coll.pairs([1, 2])"}, "RETURN [i IN " POSITIONS("$list") " | [$list[i], $list[i + 1]]]"},
    {{"apoc.coll.pairsMin", 1, 1, {T(LIST)}, T(LIST), qy_body, 0, 0, {"list"}, "Pairs adjacent items.",
      "apoc.coll.pairsMin([1, 2, 3])"}, "RETURN [i IN range(2, size($list)) | $list[i - 2..i]]"},
    {{"apoc.coll.partition", 2, 2, {T(LIST), T(INTEGER)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list", "size"},
      "Splits into batches.", "apoc.coll.partition([1, 2, 3], 2)"},
      REFUSE("$size < 1", "the size of a batch must be positive", "")
      "UNWIND range(0, size($list) - 1, $size) AS i RETURN collect($list[i..i + $size])"},
    {{"apoc.coll.set", 3, 3, {T(LIST), T(INTEGER), QY_ANY}, T(LIST), qy_body, QY_TAKES_NULL, 0,
      {"list", "index", "item"}, "Replaces an item.", "apoc.coll.set([1, 2], 0, 9)"},
      "RETURN [i IN " POSITIONS("$list") " | coalesce(CASE i WHEN $index THEN $item END, $list[i])]"},
    {{"apoc.coll.insert", 3, 3, {T(LIST), T(INTEGER), QY_ANY}, T(LIST), qy_body, QY_TAKES_NULL, 0,
      {"list", "index", "item"}, "Inserts an item.", "apoc.coll.insert([1, 2], 1, 9)"},
      "RETURN apoc.coll.insertAll($list, $index, [x IN [$item] WHERE x IS NOT NULL])"},
    {{"apoc.coll.insertAll", 3, 3, {T(LIST), T(INTEGER), T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL, 0,
      {"list", "index", "items"}, "Inserts items.", "apoc.coll.insertAll([1, 2], 1, [8, 9])"},
      "RETURN coalesce(CASE WHEN 0 <= $index <= size($list) THEN $list[..$index] + $items + $list[$index..] END, "
      "$list)"},
    {{"apoc.coll.remove", 2, 3, {T(LIST), T(INTEGER), T(INTEGER)}, T(LIST), qy_body, 0, 0, {"list", "index", "count"},
      "Removes one item, or `count`.", "apoc.coll.remove([1, 2, 3], 0, 2)"},
      "RETURN [i IN " POSITIONS("$list") " WHERE NOT 0 <= $index <= i < $index + coalesce($count, 1) | $list[i]]"},
    {{"apoc.coll.different", 1, 1, {T(LIST)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"list"},
      "Tests that no item repeats.", "apoc.coll.different([1, 2, 1])"},
      "RETURN $list IS NOT NULL AND NOT apoc.coll.containsDuplicates($list)"},
    {{"apoc.coll.duplicatesWithCount", 1, 1, {T(LIST)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"list"},
      "Counts each repeated item.", "apoc.coll.duplicatesWithCount([1, 2, 1])"},
      "RETURN [f IN apoc.coll.frequencies($list) WHERE f.count > 1]"},
    {{"apoc.coll.dropDuplicateNeighbors", 1, 1, {T(LIST)}, T(LIST), qy_body, 0, 0, {"list"},
      "Removes each item that equals the one before it.", "apoc.coll.dropDuplicateNeighbors([1, 1, 2, 1])"},
      "RETURN [i IN " POSITIONS("$list") " WHERE apoc.coll.different([CASE WHEN i > 0 THEN $list[i "
      "- 1] END, $list[i]]) "
      "| $list[i]]"},
    {{"apoc.coll.isEqualCollection", 2, 2, {T(LIST), T(LIST)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"list", "other"},
      "Compares two lists in any order.", "apoc.coll.isEqualCollection([1, 2], [2, 1])"},
      "RETURN coalesce(size($list), -1) = coalesce(size($other), -1) "
      "AND isEmpty(apoc.coll.subtract(apoc.coll.frequencies($list), apoc.coll.frequencies($other)))"},
    {{"apoc.coll.fill", 2, 2, {QY_ANY, T(INTEGER)}, T(LIST), qy_body, QY_TAKES_NULL, 0, {"item", "count"},
      "Repeats an item.", "apoc.coll.fill('a', 2)"}, "UNWIND range(1, $count) AS i RETURN [i IN collect(i) | $item]"},
    {{"apoc.coll.randomItems", 2, 3, {T(LIST), T(INTEGER), T(BOOLEAN)}, T(LIST), qy_body, QY_TAKES_NULL | QY_RANDOM, 0,
      {"list", "count", "allowRepick"}, "Picks items at random.", "apoc.coll.randomItems([1, 1, 1], 2)"},
      "RETURN CASE WHEN NOT coalesce($count > 0 AND size($list) > 0, false) THEN [] WHEN $allowRepick "
      "THEN [i IN range(1, $count) | $list[toInteger(rand() * size($list))]] ELSE "
      "apoc.coll.shuffle($list)[..$count] END"},
    {{"apoc.coll.pairWithOffset", 2, 2, {T(LIST), T(INTEGER)}, T(LIST), qy_body, 0, 0, {"list", "offset"},
      "Pairs each item with the one at an offset.", "apoc.coll.pairWithOffset([1, 2, 3], 2)"},
      "RETURN [i IN " POSITIONS("$list") " | [$list[i], CASE WHEN i + $offset >= 0 THEN $list[i + $offset] END]]"},
    {{"apoc.coll.runningTotal", 1, 1, {T(LIST)}, T(LIST), running_total, 0, 0, {"list"}, "Lists the cumulative sums.",
      "apoc.coll.runningTotal([1, 2, 0.5])"}, NULL},
    {{"apoc.coll.stdev", 1, 2, {T(LIST), T(BOOLEAN)}, T(FLOAT), qy_body, 0, 0, {"list", "isSample"},
      "Computes the standard deviation, by default of a sample.", "apoc.coll.stdev([1, 2, 3])"},
      "UNWIND $list AS x RETURN CASE WHEN count(*) = 0 THEN null WHEN NOT $isSample THEN stDevP(x) ELSE stDev(x) END"},
    {{"apoc.coll.combinations", 2, 3, {T(LIST), T(INTEGER), T(INTEGER)}, T(LIST), combinations, QY_TAKES_NULL, 0,
      {"list", "least", "most"}, "Lists the selections of so many items.",
       "apoc.coll.combinations([1, 2, 3], 2)"}, NULL},
    {{"apoc.coll.containsSorted", 2, 2, {T(LIST), QY_ANY}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"list", "item"},
      "Calls `contains`.", "apoc.coll.containsSorted([1, 2], 2)"}, "RETURN apoc.coll.contains($list, $item)"},
    {{"apoc.coll.containsAllSorted", 2, 2, {T(LIST), T(LIST)}, T(BOOLEAN), qy_body, QY_TAKES_NULL, 0, {"list", "items"},
      "Tests for all of the items.", "apoc.coll.containsAllSorted([1, 2], [2])"},
      "RETURN $list IS NOT NULL AND coalesce(isEmpty(apoc.coll.subtract($items, $list)), false)"},
    /* One stable sort for each key, from the last to the first. */
    {{"apoc.coll.sortMulti", 1, 4, {T(LIST), T(LIST), T(INTEGER)}, T(LIST), qy_body, QY_TAKES_NULL, 0,
      {"list", "keys", "limit", "skip"}, "Sorts by several keys, as `sortMaps` does by one.",
      "apoc.coll.sortMulti([{a: 1, b: 1}, {a: 1, b: 2}], ['^a', 'b'], 1)"},
      "WITH reduce(maps = $list, key IN reverse(coalesce($keys, [])) | apoc.coll.sortMaps(maps, key)) AS maps "
      "WITH CASE WHEN $skip > 0 THEN maps[$skip..] ELSE maps END AS maps "
      "RETURN CASE WHEN $limit >= 0 THEN maps[..$limit] ELSE maps END"},
    {.body = NULL},
};
/* clang-format on */

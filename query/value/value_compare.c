/*
 * Equality, comparison, order and hashing of values. The language has three relations:
 *
 *                     null and null   NaN and NaN   1 and 'a'
 *   equality, =       null            false         false
 *   comparison, <=    null            false         null
 *   order, DISTINCT   equivalent      equivalent    by kind
 */
#include "platform/check.h"
#include "query/graph/pitfalls.h"
#include "query/value/point.h"
#include "query/value/temporal.h"
#include "query/value/vector.h"
#include "store/format/mix.h"
#include <math.h>
#include <xxhash.h>

#define SIGN(a, b) (((a) > (b)) - ((a) < (b)))

int qy_compare_text(qy_value a, qy_value b)
{
    int order = memcmp(a.text, b.text, a.length < b.length ? a.length : b.length);
    return order ? order : SIGN(a.length, b.length);
}

static bool is_nan(qy_value value)
{
    return value.kind == QY_FLOAT && isnan(value.real);
}

/* Exact, although a float cannot hold every integer. NaN is the greatest number. */
static int order_numbers(qy_value a, qy_value b)
{
    if (is_nan(a) || is_nan(b))
        return is_nan(a) - is_nan(b);
    if (a.kind == b.kind)
        return a.kind == QY_INTEGER ? SIGN(a.integer, b.integer) : SIGN(a.real, b.real);
    if (a.kind == QY_FLOAT)
        return -order_numbers(b, a);
    int64_t whole;
    if (!qy_truncate(b.real, &whole))
        return b.real > 0 ? -1 : 1;
    return a.integer != whole ? SIGN(a.integer, whole) : SIGN((double)whole, b.real);
}

static int order_maps(qy_value a, qy_value b)
{
    int order = SIGN(a.length, b.length);
    for (size_t i = 0; i < a.length && !order; i++)
        order = qy_compare_text(a.entries[i].key, b.entries[i].key);
    for (size_t i = 0; i < a.length && !order; i++)
        order = qy_order(a.entries[i].value, b.entries[i].value);
    return order;
}

static int rank(qy_value value)
{
    if (value.kind == QY_POINT)
        return 2 * QY_DATETIME - 1;
    return 2 * (value.kind == QY_NULL ? QY_KINDS : value.kind == QY_FLOAT ? QY_INTEGER : value.kind);
}

int qy_order(qy_value a, qy_value b)
{
    if (a.kind != b.kind && rank(a) != rank(b))
        return rank(a) - rank(b);
    switch (a.kind) {
    case QY_NULL:
        return 0;
    case QY_BOOLEAN:
        return a.boolean - b.boolean;
    case QY_INTEGER:
    case QY_FLOAT:
        return order_numbers(a, b);
    case QY_STRING:
    case QY_BYTES:
        return qy_compare_text(a, b);
    case QY_NODE:
    case QY_RELATIONSHIP:
        return a.table != b.table ? a.table - b.table : SIGN(a.id, b.id);
    case QY_POINT:
        return qy_point_order(a, b);
    case QY_MAP:
        return order_maps(a, b);
    case QY_LIST:
    case QY_PATH:
        for (size_t i = 0; i < a.length && i < b.length; i++) {
            int order = qy_order(a.items[i], b.items[i]);
            if (order)
                return order;
        }
        return SIGN(a.length, b.length);
    default:
        return qy_temporal_order(a, b);
    }
}

static int compare_simple(qy_value a, qy_value b)
{
    return qy_has_kind(a, QY_DATETIMES) && qy_compares_by_instant(a, b) ? qy_instant_order(a, b) : qy_order(a, b);
}

sluice_status qy_equals(qy_context *cx, qy_value a, qy_value b, qy_value *ret)
{
    if (a.kind == b.kind && (a.kind == QY_STRING || a.kind == QY_BYTES)) {
        *ret = qy_boolean(a.length == b.length && memcmp(a.text, b.text, a.length) == 0);
        return a.length < QY_STEP_BYTES ? SLUICE_OK : qy_visit(cx->graph, a, cx->err);
    }
    if (a.kind != b.kind || !qy_has_kind(a, QY_CONTAINERS)) {
        if ((QY_IS(a.kind) | QY_IS(b.kind)) == (QY_IS(QY_BYTES) | QY_IS(QY_LIST)))
            qy_warn_of_bytes_and_list(cx->graph);
        *ret = a.kind == QY_NULL || b.kind == QY_NULL ? qy_null() : qy_boolean(compare_simple(a, b) == 0 && !is_nan(a));
        return SLUICE_OK;
    }
    *ret = qy_boolean(a.length == b.length);
    if (!ret->boolean)
        return SLUICE_OK;
    for (size_t i = 0; i < qy_part_count(a) && (ret->kind == QY_NULL || ret->boolean); i++) {
        qy_value equal;
        PF_TRY(qy_equals(cx, a.items[i], b.items[i], &equal));
        if (!qy_is_true(equal))
            *ret = equal;
    }
    return qy_visit(cx->graph, a, cx->err);
}

static qy_comparison compare_unnested(qy_value a, qy_value b)
{
    if (a.kind == QY_NULL || (rank(a) != rank(b) && !qy_compares_by_instant(a, b)))
        return QY_INCOMPARABLE;
    if (is_nan(a) || is_nan(b))
        return QY_UNORDERED;
    if (a.kind == QY_DURATION || a.kind == QY_POINT) /* their components have no common scale */
        return qy_order(a, b) == 0 ? QY_SAME : QY_INCOMPARABLE;
    int order = compare_simple(a, b);
    return order < 0 ? QY_BELOW : order > 0 ? QY_ABOVE : QY_SAME;
}

sluice_status qy_compare(qy_context *cx, qy_value a, qy_value b, qy_comparison *ret)
{
    PF_TRY(qy_visit(cx->graph, a, cx->err));
    if (a.kind != b.kind || (a.kind != QY_LIST && a.kind != QY_MAP)) {
        *ret = compare_unnested(a, b);
        return SLUICE_OK;
    }
    qy_comparison by_length = a.length < b.length ? QY_BELOW : a.length > b.length ? QY_ABOVE : QY_SAME;
    qy_comparison result = a.kind == QY_MAP ? by_length : QY_SAME;
    for (size_t i = 0; a.kind == QY_MAP && i < a.length && result == QY_SAME; i++)
        PF_TRY(qy_compare(cx, a.entries[i].key, b.entries[i].key, &result));
    for (size_t i = 0; i < qy_part_count(a) && i < qy_part_count(b) && result == QY_SAME; i++)
        PF_TRY(qy_compare(cx, a.items[i], b.items[i], &result));
    *ret = result == QY_SAME ? by_length : result;
    return SLUICE_OK;
}

uint64_t qy_hash(qy_value value)
{
    uint64_t hash = value.kind;
    int64_t whole;
    switch (value.kind) {
    case QY_NULL:
        return 0x9E3779B97F4A7C15u;
    case QY_BOOLEAN:
        return st_mix(hash + value.boolean);
    case QY_INTEGER:
        return st_mix((uint64_t)value.integer);
    case QY_FLOAT:
        if (qy_truncate(value.real, &whole) && (double)whole == value.real)
            return st_mix((uint64_t)whole);
        return st_mix(isnan(value.real) ? hash : value.id);
    case QY_STRING:
    case QY_BYTES:
        return XXH3_64bits(value.text, value.length);
    case QY_NODE:
    case QY_RELATIONSHIP:
        return st_mix(value.id ^ (uint64_t)value.table << 47);
    case QY_POINT:
        return qy_point_hash(value);
    default:
        PF_ASSERT(qy_has_kind(value, QY_TEMPORALS));
        return st_mix((uint64_t)qy_temporal_nanos(value));
    }
}

sluice_status qy_hash_all(struct qy_graph *graph, const qy_value *values, size_t count, uint64_t *hash,
                          sluice_error *err)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t part = values[i].kind;
        PF_TRY(qy_visit(graph, values[i], err));
        if (qy_has_kind(values[i], QY_CONTAINERS))
            PF_TRY(qy_hash_all(graph, values[i].items, qy_part_count(values[i]), &part, err));
        else
            part = qy_hash(values[i]);
        *hash = st_mix(*hash + 1) ^ part;
    }
    return SLUICE_OK;
}

static inline bool is_exact_float(const qy_value *value)
{
    return value->kind == QY_FLOAT ||
           (value->kind == QY_INTEGER && value->id + (UINT64_C(1) << 53) <= UINT64_C(1) << 54);
}

sluice_status qy_compare_vectors(qy_context *cx, qy_operator op, qy_vector left, qy_vector right, qy_rows rows,
                                 qy_value *out)
{
    /* Bits for unordered, less, greater and equal. */
    static const uint8_t outcomes[] = {[QY_EQUAL] = 8,       [QY_NOT_EQUAL] = 7, [QY_LESS] = 2,
                                       [QY_LESS_EQUAL] = 10, [QY_GREATER] = 4,   [QY_GREATER_EQUAL] = 12};
    PF_ASSERT(op <= QY_GREATER_EQUAL);
    const unsigned accepted = outcomes[op];
    QY_EACH_ROW (row, rows) {
        const qy_value *a = qy_at(left, row), *b = qy_at(right, row);
        int outcome;
        if (a->kind == QY_INTEGER && b->kind == QY_INTEGER) {
            outcome = (a->integer <= b->integer) + 2 * (a->integer >= b->integer);
        } else if (a->kind == QY_NODE && b->kind == QY_NODE && op <= QY_NOT_EQUAL) {
            outcome = 3 * (a->id == b->id && a->table == b->table);
        } else if (is_exact_float(a) && is_exact_float(b)) {
            outcome = (qy_real(*a) <= qy_real(*b)) + 2 * (qy_real(*a) >= qy_real(*b));
        } else if (a->kind == QY_STRING && b->kind == QY_STRING && op <= QY_NOT_EQUAL && b->length < QY_STEP_BYTES) {
            outcome = 3 * (a->length == b->length && memcmp(a->text, b->text, a->length) == 0);
        } else if (a->kind == b->kind && (a->kind == QY_BOOLEAN || qy_has_kind(*a, QY_INSTANTS))) {
            const int order = compare_simple(*a, *b);
            outcome = (order <= 0) + 2 * (order >= 0);
        } else {
            PF_TRY(qy_apply(cx, op, *a, *b, &out[row]));
            continue;
        }
        out[row] = qy_boolean(accepted >> outcome & 1);
    }
    return SLUICE_OK;
}

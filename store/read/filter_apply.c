/*
 * Evaluating filters (see store/read/filter.h): one comparison at a time, over a block of rows.
 *
 * A mask has one byte, 0 or 1, for each row of the block. Numbers are compared in loops without branches, which the
 * compiler vectorizes. Other types are compared only in the rows that the mask still has.
 */
#include "store/arrow/list.h"
#include "store/read/filter_impl.h"

#define BLOCK_ROWS 1024u
#define SHORT_LIST 16u /* up to which a pass for each value beats a binary search for each row */

/* ---- numbers ---- */

#define COMPARE(ctype, operator)                                                                                       \
    for (size_t i = 0; i < count; i++) {                                                                               \
        ctype value;                                                                                                   \
        memcpy(&value, values + i * sizeof value, sizeof value);                                                       \
        hits[i] |= value operator bound;                                                                               \
    }                                                                                                                  \
    break

#define COMPARE_AS(ctype)                                                                                              \
    do {                                                                                                               \
        ctype bound;                                                                                                   \
        memcpy(&bound, operand, sizeof bound);                                                                         \
        switch ((int)node->kind) {                                                                                     \
        case FILTER_EQUAL:                                                                                             \
            COMPARE(ctype, ==);                                                                                        \
        case FILTER_NOT_EQUAL:                                                                                         \
            COMPARE(ctype, !=);                                                                                        \
        case FILTER_LESS:                                                                                              \
            COMPARE(ctype, <);                                                                                         \
        case FILTER_LESS_EQUAL:                                                                                        \
            COMPARE(ctype, <=);                                                                                        \
        case FILTER_GREATER:                                                                                           \
            COMPARE(ctype, >);                                                                                         \
        default:                                                                                                       \
            COMPARE(ctype, >=);                                                                                        \
        }                                                                                                              \
    } while (0)

/* Sets hits[i] where values[i] satisfies the comparison with `operand`. */
static inline __attribute__((always_inline)) void compare_numbers(const filter_node *node, const void *operand,
                                                                  const uint8_t *restrict values, size_t count,
                                                                  uint8_t *restrict hits)
{
    if (node->type == ST_INT32 || node->type == ST_DATE)
        COMPARE_AS(int32_t);
    else if (node->type == ST_INT64 || node->type == ST_TIMESTAMP)
        COMPARE_AS(int64_t);
    else if (node->type == ST_FLOAT32)
        COMPARE_AS(float);
    else if (node->type == ST_FLOAT64)
        COMPARE_AS(double);
    else
        COMPARE_AS(uint64_t);
}

#if defined(__x86_64__)
/* SSE2 cannot compare 64-bit integers. */
__attribute__((target("avx2"))) static void compare_with_avx2(const filter_node *node, const void *operand,
                                                              const uint8_t *restrict values, size_t count,
                                                              uint8_t *restrict hits)
{
    compare_numbers(node, operand, values, count, hits);
}
#endif

static void compare_block(const filter_node *node, const void *operand, const uint8_t *values, size_t count,
                          uint8_t *hits)
{
#if defined(__x86_64__)
    if (count >= 32 && __builtin_cpu_supports("avx2")) {
        compare_with_avx2(node, operand, values, count, hits);
        return;
    }
#endif
    compare_numbers(node, operand, values, count, hits);
}

/* ---- single values ---- */

static bool is_listed(const filter_node *node, st_datum value)
{
    if (node->count == 1 && (node->type == ST_STRING || node->type == ST_BYTES))
        return value.length == node->values->length && memcmp(value.bytes, node->values->bytes, value.length) == 0;
    for (size_t low = 0, high = node->count; low < high;) {
        size_t middle = low + (high - low) / 2;
        int order = st_datum_compare(node->type, value, node->values[middle]);
        if (order == 0 || order == ST_UNORDERED)
            return order == 0;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return false;
}

static bool value_meets(const filter_node *node, st_type type, st_datum value)
{
    if (node->kind <= FILTER_NOT_EQUAL)
        return is_listed(node, value) == (node->kind == FILTER_EQUAL);
    if (node->kind == FILTER_STARTS_WITH)
        return value.length >= node->values->length &&
               memcmp(value.bytes, node->values->bytes, node->values->length) == 0;
    if (node->kind == FILTER_CONTAINS) {
        for (st_datum item; st_items_next(type, &value, &item);)
            if (st_datum_compare(node->type, item, *node->values) == 0)
                return true;
        return false;
    }
    int order = st_datum_compare(type, value, *node->values);
    if (order == 0)
        return node->kind == FILTER_LESS_EQUAL || node->kind == FILTER_GREATER_EQUAL;
    return order == (node->kind <= FILTER_LESS_EQUAL ? -1 : 1);
}

bool st_filter_value_meets(const filter_node *node, st_type type, st_datum value)
{
    return value.bytes ? value_meets(node, type, value) : node->null;
}

/* ---- blocks ---- */

/* A block of a column that was stored before its property was widened. The result has no nulls, and refers to `room`. */
static st_column widen_block(const st_column *column, uint64_t first, size_t count, uint64_t room[BLOCK_ROWS])
{
    for (size_t i = 0; i < count; i++) {
        if (column->type == ST_INT32) {
            room[i] = (uint64_t)(int64_t)((const int32_t *)column->values)[first + i];
        } else {
            const double value = (double)((const float *)column->values)[first + i];
            memcpy(&room[i], &value, sizeof value);
        }
    }
    return (st_column){.type = column->type == ST_INT32 ? ST_INT64 : ST_FLOAT64, .length = count, .values = room};
}

static void test_values(const filter_node *node, const st_column *column, uint64_t first, size_t count,
                        const uint8_t *restrict keep, uint8_t *restrict hits)
{
    const size_t width = st_type_width(column->type);
    memset(hits, node->count == 0 && node->kind == FILTER_NOT_EQUAL, count);
    if ((width == 4 || width == 8) && node->count <= SHORT_LIST) {
        PF_ASSERT(column->type == node->type);
        for (size_t k = 0; k < node->count; k++)
            compare_block(node, node->values[k].bytes, (const uint8_t *)column->values + first * width, count, hits);
    } else {
        for (size_t i = 0; i < count && node->count > 0; i++)
            hits[i] = keep[i] && !st_column_is_null(column, first + i) &&
                      value_meets(node, column->type, st_column_datum(column, first + i));
    }
}

/* Not inlined, so that its buffers stay out of the recursion of `test`. */
static __attribute__((noinline)) void test_comparison(const filter_node *node, const st_column *column, uint64_t first,
                                                      size_t count, uint8_t *restrict keep)
{
    uint8_t hits[BLOCK_ROWS];
    if (st_type_width(column->type) == 4 && column->type != node->type && st_type_reads_as(column->type, node->type)) {
        uint64_t room[BLOCK_ROWS];
        const st_column wide = widen_block(column, first, count, room);
        test_values(node, &wide, 0, count, keep, hits);
    } else {
        test_values(node, column, first, count, keep, hits);
    }
    for (size_t i = 0; i < count && column->validity; i++) {
        const uint64_t row = first + i;
        if (row % 8 == 0 && column->validity[row / 8] == 0xFF)
            i += 7;
        else
            hits[i] = st_column_is_null(column, row) ? node->null : hits[i];
    }
    for (size_t i = 0; i < count; i++)
        keep[i] &= hits[i];
}

static void test(const filter_node *node, const st_column *const *columns, uint64_t first, size_t count,
                 uint8_t *restrict keep)
{
    if (node->kind < FILTER_ALL) {
        test_comparison(node, columns[node->column], first, count, keep);
    } else if (node->kind == FILTER_ALL || (node->first && !node->first->next)) {
        for (const filter_node *term = node->first; term && memchr(keep, 1, count); term = term->next)
            test(term, columns, first, count, keep);
    } else {
        uint8_t failed[BLOCK_ROWS], passed[BLOCK_ROWS];
        memcpy(failed, keep, count);
        for (const filter_node *term = node->first; term; term = term->next) {
            memcpy(passed, failed, count);
            test(term, columns, first, count, passed);
            for (size_t i = 0; i < count; i++)
                failed[i] ^= passed[i];
        }
        for (size_t i = 0; i < count; i++)
            keep[i] ^= failed[i];
    }
}

void st_filter_apply(const st_filter *filter, const st_column *const *columns, uint64_t rows, uint8_t *keep)
{
    PF_ASSERT(!filter->decide);
    for (uint64_t first = 0; first < rows; first += BLOCK_ROWS)
        test(filter->root, columns, first, rows - first < BLOCK_ROWS ? rows - first : BLOCK_ROWS, keep + first);
}

bool st_filter_meets(const st_filter *filter, const st_column *const *columns, uint64_t row)
{
    uint8_t keep = 1;
    PF_ASSERT(!filter->decide);
    test(filter->root, columns, row, 1, &keep);
    return keep;
}

static void mark(const filter_node *node, bool *needed)
{
    if (node->kind < FILTER_ALL)
        needed[node->column] = true;
    for (const filter_node *term = node->first; term; term = term->next)
        mark(term, needed);
}

void st_filter_mark(const st_filter *filter, bool *needed)
{
    mark(filter->root, needed);
    for (uint32_t i = 0; i < filter->width; i++)
        needed[i] |= filter->reads[i];
}

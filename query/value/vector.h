/*
 * Vectors of values. They borrow their arrays, and only the listed rows of one are set.
 */
#ifndef QUERY_VALUE_VECTOR_H
#define QUERY_VALUE_VECTOR_H

#include "query/value/functions.h"

#define QY_VECTOR_ROWS 1024 /* at most */

/* The values of one expression, by row number. */
typedef struct qy_vector {
    const qy_value *values;
    size_t mask; /* SIZE_MAX; 0 if all rows have the first value */
} qy_vector;

typedef struct qy_rows { /* ascending row numbers */
    const uint16_t *at;
    size_t count;
} qy_rows;

static inline const qy_value *qy_at(qy_vector vector, size_t row)
{
    return vector.values + (row & vector.mask);
}

#define QY_EACH_ROW(row, rows) for (size_t i_ = 0, row; i_ < (rows).count && (row = (rows).at[i_], true); i_++)

/* qy_apply of one of the six comparisons. `out` may be the values of `left` (value_compare.c). */
sluice_status qy_compare_vectors(qy_context *cx, qy_operator op, qy_vector left, qy_vector right, qy_rows rows,
                                 qy_value *out);

typedef struct qy_accumulators { /* of one aggregate */
    qy_accumulator *first;
    const uint32_t *groups; /* in the order of the rows; NULL: all are in the first */
    size_t stride;
} qy_accumulators;
/* Adds rows until one needs qy_aggregate_add, and returns their number. Only count() uses `weights`, which may be NULL. */
size_t qy_aggregate_vector(const qy_function *function, qy_accumulators to, qy_vector values, qy_rows rows,
                           const uint64_t *weights);

#endif

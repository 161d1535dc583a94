/*
 * The inner loops of vector indexes, once for each instruction set.
 *
 * All sets give the same bits: integer sums are exact, and floating-point sums have a fixed order and no fused
 * multiply-add. So neither index files nor scores depend on the processor. No pointer needs to be aligned.
 */
#ifndef STORE_INDEX_VECTOR_KERNELS_H
#define STORE_INDEX_VECTOR_KERNELS_H

#include <stddef.h>
#include <stdint.h>

#define ST_BLOCK_ROWS      64u
#define ST_ROTATION_ROUNDS 4u

typedef struct st_rotation {
    uint32_t dimensions;
    uint32_t padded; /* the next multiple of 64 */
    uint32_t span;   /* the largest power of two up to `padded` */
    float *signs;    /* `span` per round, each +-1 / sqrt(span) */
} st_rotation;

typedef struct st_vector_norms {
    float squares, sum, largest; /* of the absolute values */
} st_vector_norms;

typedef struct st_screen { /* a row passes if norm * square - factor * (slope * sum + offset) - doubt * error < limit */
    float norm, slope, offset, doubt, limit;
} st_screen;

typedef struct st_vector_kernels {
    const char *name;
    bool (*is_supported)(void);
    /* Sets `padded` floats to the rotation of vector * scale - mean. */
    st_vector_norms (*rotate)(const st_rotation *rotation, const void *vector, float scale, const void *mean,
                              float *ret_rotated);
    /* codes[i] = values[i] * scale + 128, rounded down; it must be in 0..255. */
    void (*quantize)(const float *values, uint32_t padded, float scale, uint8_t *ret_codes);
    /* In double precision: the dot product of two float vectors, or the square of their distance. */
    double (*product)(const void *a, const void *b, uint32_t dimensions, bool of_difference);
    /* `signs` has ST_BLOCK_ROWS bytes for every 8 dimensions, one for each row (st_sign_slot), and `tables` has 32. A
     * row's sum is that of table[low nibble] + table[16 + high nibble]. Entries are below 128, and sums fit. */
    void (*sum_signs)(const uint8_t *signs, const uint8_t *tables, uint32_t padded, uint16_t ret_sums[ST_BLOCK_ROWS]);
    /* A bit for each row that passes. `factors`: ST_BLOCK_ROWS floats each of square, factor and error. */
    uint64_t (*screen)(const uint16_t sums[ST_BLOCK_ROWS], const uint8_t *factors, const st_screen *screen);
    /* Weights are within +-ST_WEIGHT_MAX. */
    int64_t (*weigh)(const uint8_t *codes, const int16_t *weights, uint32_t padded);
} st_vector_kernels;

#define ST_WEIGHT_MAX 1023

/* Rows 0 to 31 take the even bytes, so that sums of 16 bits come out in the order of the rows. */
static inline uint32_t st_sign_slot(uint32_t row)
{
    return row % 32 * 2 + row / 32;
}

extern const st_vector_kernels st_all_vector_kernels[]; /* the fastest first, and the portable ones last */
extern const size_t st_vector_kernels_count;
const st_vector_kernels *st_best_vector_kernels(void);

#endif

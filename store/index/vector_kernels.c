/*
 * The inner loops of vector indexes (see store/index/vector_kernels.h).
 *
 * The floating-point loops are written once, on the compiler's vector types, and compiled for each instruction set. The
 * two integer loops need byte shuffles and widening multiplication, so they use intrinsics.
 */
#include "store/index/vector_kernels.h"
#include <string.h>
#if defined(__x86_64__)
#include <immintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

typedef float f32x8 __attribute__((vector_size(32), aligned(1)));
typedef int32_t i32x8 __attribute__((vector_size(32), aligned(1)));
typedef uint32_t u32x8 __attribute__((vector_size(32), aligned(1)));
typedef uint16_t u16x8 __attribute__((vector_size(16), aligned(1)));
typedef uint8_t u8x8 __attribute__((vector_size(8), aligned(1)));
typedef float f32x4 __attribute__((vector_size(16), aligned(1)));
typedef double f64x4 __attribute__((vector_size(32), aligned(1)));

#ifdef __clang__
#pragma STDC FP_CONTRACT OFF /* as GCC does in ISO C */
#define PERMUTE(x, ...) __builtin_shufflevector(x, x, __VA_ARGS__)
#else
#define PERMUTE(x, ...) __builtin_shuffle(x, (i32x8){__VA_ARGS__})
#endif

#define GENERIC static inline __attribute__((always_inline))

/* ---- floating point ---- */

GENERIC void butterfly(f32x8 *low, f32x8 *high)
{
    const f32x8 a = *low, b = *high;
    *low = a + b;
    *high = a - b;
}

/* Two stages of the transform, on four groups that lie `step` apart. They stay in registers between the stages. */
GENERIC void two_stages(f32x8 *values, size_t step, const f32x8 *first, const f32x8 *second, const f32x8 *third,
                        const f32x8 *fourth)
{
    f32x8 a = *first, b = *second, c = *third, d = *fourth;
    butterfly(&a, &b);
    butterfly(&c, &d);
    values[0] = a + c;
    values[step] = b + d;
    values[2 * step] = a - c;
    values[3 * step] = b - d;
}

GENERIC void transform_group(f32x8 *group, const f32x8 *values, const f32x8 *signs)
{
    f32x8 x = *values * *signs;
    x = x * (f32x8){1, -1, 1, -1, 1, -1, 1, -1} + PERMUTE(x, 1, 0, 3, 2, 5, 4, 7, 6);
    x = x * (f32x8){1, 1, -1, -1, 1, 1, -1, -1} + PERMUTE(x, 2, 3, 0, 1, 6, 7, 4, 5);
    *group = x * (f32x8){1, 1, 1, 1, -1, -1, -1, -1} + PERMUTE(x, 4, 5, 6, 7, 0, 1, 2, 3);
}

/* Multiplies by the signs, and applies the Walsh-Hadamard transform to `count` groups of 8: a power of two, from 8 on. */
GENERIC void hadamard(f32x8 *values, const f32x8 *signs, size_t count)
{
    size_t step = 4;
    for (size_t i = 0; i < count; i += 4) {
        f32x8 a, b, c, d;
        transform_group(&a, values + i, signs + i);
        transform_group(&b, values + i + 1, signs + i + 1);
        transform_group(&c, values + i + 2, signs + i + 2);
        transform_group(&d, values + i + 3, signs + i + 3);
        two_stages(values + i, 1, &a, &b, &c, &d);
    }
    for (; 4 * step <= count; step *= 4)
        for (f32x8 *block = values; block < values + count; block += 4 * step)
            for (f32x8 *at = block; at < block + step; at++)
                two_stages(at, step, at, at + step, at + 2 * step, at + 3 * step);
    for (size_t i = 0; step < count && i < step; i++)
        butterfly(values + i, values + i + step);
}

GENERIC st_vector_norms rotate(const st_rotation *rotation, const void *vector, float scale, const void *mean,
                               float *ret_rotated)
{
    const uint32_t count = rotation->padded / 8, span = rotation->span / 8;
    f32x8 *values = (void *)ret_rotated, squares = {0}, sum = {0};
    i32x8 largest = {0};
    st_vector_norms norms = {0};
    memcpy(ret_rotated, vector, rotation->dimensions * sizeof(float));
    memset(ret_rotated + rotation->dimensions, 0, (rotation->padded - rotation->dimensions) * sizeof(float));
    for (uint32_t i = 0; i < count; i++)
        values[i] = values[i] * scale - ((const f32x8 *)mean)[i];
    for (size_t round = 0; round < ST_ROTATION_ROUNDS; round++) /* the two ranges overlap */
        hadamard(values + (round % 2 ? count - span : 0), (const f32x8 *)(void *)rotation->signs + round * span, span);
    for (uint32_t i = 0; i < count; i++) {
        const i32x8 size = (i32x8)values[i] & INT32_MAX, excess = largest - size; /* the bits order as the values do */
        squares += values[i] * values[i];
        sum += (f32x8)size;
        largest -= excess & -(i32x8)((u32x8)excess >> 31);
    }
    for (int lane = 0; lane < 8; lane++) {
        const float size = ((f32x8)largest)[lane];
        norms.squares += squares[lane];
        norms.sum += sum[lane];
        norms.largest = size > norms.largest ? size : norms.largest;
    }
    return norms;
}

GENERIC void quantize(const float *values, uint32_t padded, float scale, uint8_t *ret_codes)
{
    for (uint32_t i = 0; i < padded; i += 8) {
        const i32x8 codes = __builtin_convertvector(*(const f32x8 *)(const void *)(values + i) * scale + 128, i32x8);
        *(u8x8 *)(ret_codes + i) = __builtin_convertvector(__builtin_convertvector(codes, u16x8), u8x8);
    }
}

GENERIC void add_products(f64x4 *sum, const f32x4 *a, const f32x4 *b, bool of_difference)
{
    const f64x4 x = __builtin_convertvector(*a, f64x4), y = __builtin_convertvector(*b, f64x4);
    if (of_difference)
        *sum += (x - y) * (x - y);
    else
        *sum += x * y;
}

GENERIC double product(const void *a, const void *b, uint32_t dimensions, bool of_difference)
{
    const f32x4 *x = a, *y = b;
    f32x4 rest[2][2] = {0};
    f64x4 low = {0}, high = {0};
    for (; dimensions >= 8; dimensions -= 8, x += 2, y += 2) {
        add_products(&low, x, y, of_difference);
        add_products(&high, x + 1, y + 1, of_difference);
    }
    if (dimensions > 0) {
        memcpy(rest[0], x, dimensions * sizeof(float));
        memcpy(rest[1], y, dimensions * sizeof(float));
        add_products(&low, rest[0], rest[1], of_difference);
        add_products(&high, rest[0] + 1, rest[1] + 1, of_difference);
    }
    low += high;
    return low[0] + low[1] + low[2] + low[3];
}

GENERIC uint64_t screen(const uint16_t sums[ST_BLOCK_ROWS], const uint8_t *factors, const st_screen *by)
{
    const f32x8 *squares = (const void *)factors, *factor = squares + 8, *error = factor + 8;
    uint64_t passed = 0;
    for (uint32_t half = 0; half < 2; half++) {
        u32x8 bits = {0};
        for (uint32_t i = 4 * half; i < 4 * half + 4; i++) {
            const i32x8 whole = __builtin_convertvector(((const u16x8 *)(const void *)sums)[i], i32x8);
            const f32x8 estimate = factor[i] * (__builtin_convertvector(whole, f32x8) * by->slope + by->offset);
            const f32x8 excess = squares[i] * by->norm - estimate - error[i] * by->doubt - by->limit;
            bits = bits >> 8 | ((u32x8)excess >> 31) << 24;
        }
        bits <<= (u32x8){0, 1, 2, 3, 4, 5, 6, 7};
        bits |= PERMUTE(bits, 4, 5, 6, 7, 0, 1, 2, 3);
        bits |= PERMUTE(bits, 2, 3, 0, 1, 6, 7, 4, 5);
        passed |= (uint64_t)(bits[0] | bits[1]) << 32 * half;
    }
    return passed;
}

/* NOLINTBEGIN(bugprone-macro-parentheses) */
#define FLOAT_KERNELS(set, attributes)                                                                                 \
    attributes static st_vector_norms rotate_##set(const st_rotation *rotation, const void *vector, float scale,       \
                                                   const void *mean, float *ret_rotated)                               \
    {                                                                                                                  \
        return rotate(rotation, vector, scale, mean, ret_rotated);                                                     \
    }                                                                                                                  \
    attributes static void quantize_##set(const float *values, uint32_t padded, float scale, uint8_t *ret_codes)       \
    {                                                                                                                  \
        quantize(values, padded, scale, ret_codes);                                                                    \
    }                                                                                                                  \
    attributes static double product_##set(const void *a, const void *b, uint32_t dimensions, bool of_difference)      \
    {                                                                                                                  \
        return of_difference ? product(a, b, dimensions, true) : product(a, b, dimensions, false);                     \
    }                                                                                                                  \
    attributes static uint64_t screen_##set(const uint16_t sums[ST_BLOCK_ROWS], const uint8_t *factors,                \
                                            const st_screen *by)                                                       \
    {                                                                                                                  \
        return screen(sums, factors, by);                                                                              \
    }
/* NOLINTEND(bugprone-macro-parentheses) */

/* ---- portable ---- */

FLOAT_KERNELS(portable, )

static bool always(void)
{
    return true;
}

static void sum_signs_portable(const uint8_t *signs, const uint8_t *tables, uint32_t padded,
                               uint16_t ret_sums[ST_BLOCK_ROWS])
{
    for (uint32_t row = 0; row < ST_BLOCK_ROWS; row++) {
        uint32_t sum = 0;
        for (size_t i = 0; i < padded / 8; i++) {
            const uint8_t byte = signs[i * ST_BLOCK_ROWS + st_sign_slot(row)];
            sum += tables[32 * i + byte % 16] + tables[32 * i + 16 + byte / 16];
        }
        ret_sums[row] = (uint16_t)sum;
    }
}

static int64_t weigh_portable(const uint8_t *codes, const int16_t *weights, uint32_t padded)
{
    int64_t sum = 0;
    for (uint32_t i = 0; i < padded; i++)
        sum += (int64_t)codes[i] * weights[i];
    return sum;
}

/* The sums below add pairs of bytes as 16-bit numbers, and the high bytes separately. The difference leaves the low ones.
 * A lane of `weigh` gets at most 4096 products, which fit in 32 bits. */
#if defined(__x86_64__)

#define AVX2   __attribute__((target("avx2")))
#define AVX512 __attribute__((target("avx2,avx512f,avx512bw")))

FLOAT_KERNELS(avx2, AVX2)

static bool has_avx2(void)
{
    return __builtin_cpu_supports("avx2");
}

static bool has_avx512(void)
{
    return has_avx2() && __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("avx512bw");
}

AVX2 static void sum_signs_avx2(const uint8_t *signs, const uint8_t *tables, uint32_t padded,
                                uint16_t ret_sums[ST_BLOCK_ROWS])
{
    const __m256i nibble = _mm256_set1_epi8(15);
    for (size_t half = 0; half < 2; half++) {
        __m256i pairs = _mm256_setzero_si256(), odd = pairs;
        for (size_t i = 0; i < padded / 8; i++) {
            const __m256i bytes = _mm256_loadu_si256((const void *)(signs + i * ST_BLOCK_ROWS + 32 * half));
            const __m256i low = _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)(tables + 32 * i)));
            const __m256i high = _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)(tables + 32 * i + 16)));
            const __m256i sums = _mm256_add_epi8(_mm256_shuffle_epi8(low, bytes & nibble),
                                                 _mm256_shuffle_epi8(high, _mm256_srli_epi16(bytes, 4) & nibble));
            pairs = _mm256_add_epi16(pairs, sums);
            odd = _mm256_add_epi16(odd, _mm256_srli_epi16(sums, 8));
        }
        _mm256_storeu_si256((void *)(ret_sums + 16 * half), _mm256_sub_epi16(pairs, _mm256_slli_epi16(odd, 8)));
        _mm256_storeu_si256((void *)(ret_sums + 32 + 16 * half), odd);
    }
}

AVX512 static void sum_signs_avx512(const uint8_t *signs, const uint8_t *tables, uint32_t padded,
                                    uint16_t ret_sums[ST_BLOCK_ROWS])
{
    const __m512i nibble = _mm512_set1_epi8(15);
    __m512i pairs = _mm512_setzero_si512(), odd = pairs;
    for (size_t i = 0; i < padded / 8; i++) {
        const __m512i bytes = _mm512_loadu_si512(signs + i * ST_BLOCK_ROWS);
        const __m512i low = _mm512_broadcast_i32x4(_mm_loadu_si128((const void *)(tables + 32 * i)));
        const __m512i high = _mm512_broadcast_i32x4(_mm_loadu_si128((const void *)(tables + 32 * i + 16)));
        const __m512i sums = _mm512_add_epi8(_mm512_shuffle_epi8(low, bytes & nibble),
                                             _mm512_shuffle_epi8(high, _mm512_srli_epi16(bytes, 4) & nibble));
        pairs = _mm512_add_epi16(pairs, sums);
        odd = _mm512_add_epi16(odd, _mm512_srli_epi16(sums, 8));
    }
    _mm512_storeu_si512(ret_sums, _mm512_sub_epi16(pairs, _mm512_slli_epi16(odd, 8)));
    _mm512_storeu_si512(ret_sums + 32, odd);
}

AVX2 static int64_t weigh_avx2(const uint8_t *codes, const int16_t *weights, uint32_t padded)
{
    __m256i sums = _mm256_setzero_si256();
    int64_t sum = 0;
    for (uint32_t i = 0; i < padded; i += 16) {
        const __m256i wide = _mm256_cvtepu8_epi16(_mm_loadu_si128((const void *)(codes + i)));
        sums = _mm256_add_epi32(sums, _mm256_madd_epi16(wide, _mm256_loadu_si256((const void *)(weights + i))));
    }
    for (int lane = 0; lane < 8; lane++)
        sum += ((i32x8)sums)[lane];
    return sum;
}

AVX512 static int64_t weigh_avx512(const uint8_t *codes, const int16_t *weights, uint32_t padded)
{
    __m512i sums = _mm512_setzero_si512();
    for (uint32_t i = 0; i < padded; i += 32) {
        const __m512i wide = _mm512_cvtepu8_epi16(_mm256_loadu_si256((const void *)(codes + i)));
        sums = _mm512_add_epi32(sums, _mm512_madd_epi16(wide, _mm512_loadu_si512(weights + i)));
    }
    /* In registers: GCC 12's AddressSanitizer misaligns a local array in a function that uses 64-byte vectors. */
    return _mm512_reduce_add_epi64(_mm512_add_epi64(_mm512_cvtepi32_epi64(_mm512_castsi512_si256(sums)),
                                                    _mm512_cvtepi32_epi64(_mm512_extracti64x4_epi64(sums, 1))));
}

#elif defined(__aarch64__)

static void sum_signs_neon(const uint8_t *signs, const uint8_t *tables, uint32_t padded,
                           uint16_t ret_sums[ST_BLOCK_ROWS])
{
    for (size_t quarter = 0; quarter < 4; quarter++) {
        uint16x8_t pairs = vdupq_n_u16(0), odd = pairs;
        for (size_t i = 0; i < padded / 8; i++) {
            const uint8x16_t bytes = vld1q_u8(signs + i * ST_BLOCK_ROWS + 16 * quarter);
            const uint8x16_t low = vqtbl1q_u8(vld1q_u8(tables + 32 * i), vandq_u8(bytes, vdupq_n_u8(15)));
            const uint8x16_t high = vqtbl1q_u8(vld1q_u8(tables + 32 * i + 16), vshrq_n_u8(bytes, 4));
            const uint16x8_t sums = vreinterpretq_u16_u8(vaddq_u8(low, high));
            pairs = vaddq_u16(pairs, sums);
            odd = vsraq_n_u16(odd, sums, 8);
        }
        vst1q_u16(ret_sums + 8 * quarter, vsubq_u16(pairs, vshlq_n_u16(odd, 8)));
        vst1q_u16(ret_sums + 32 + 8 * quarter, odd);
    }
}

static int64_t weigh_neon(const uint8_t *codes, const int16_t *weights, uint32_t padded)
{
    int32x4_t low = vdupq_n_s32(0), high = low;
    for (uint32_t i = 0; i < padded; i += 8) {
        const int16x8_t wide = vreinterpretq_s16_u16(vmovl_u8(vld1_u8(codes + i))), by = vld1q_s16(weights + i);
        low = vmlal_s16(low, vget_low_s16(wide), vget_low_s16(by));
        high = vmlal_high_s16(high, wide, by);
    }
    return vaddlvq_s32(low) + vaddlvq_s32(high);
}

#endif

/* On arm64 the compiler's vector types are NEON already. */
#define KERNELS(set, test, floats)                                                                                     \
    {#set, test, rotate_##floats, quantize_##floats, product_##floats, sum_signs_##set, screen_##floats, weigh_##set}
const st_vector_kernels st_all_vector_kernels[] = {
#if defined(__x86_64__)
    KERNELS(avx512, has_avx512, avx2),
    KERNELS(avx2, has_avx2, avx2),
#elif defined(__aarch64__)
    KERNELS(neon, always, portable),
#endif
    KERNELS(portable, always, portable),
};
const size_t st_vector_kernels_count = sizeof st_all_vector_kernels / sizeof *st_all_vector_kernels;

const st_vector_kernels *st_best_vector_kernels(void)
{
    const st_vector_kernels *kernels = st_all_vector_kernels;
    while (!kernels->is_supported())
        kernels++;
    return kernels;
}

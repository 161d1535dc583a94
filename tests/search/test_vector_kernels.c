/*
 * Every instruction set that this processor has gives the bits of the portable kernels, which are checked against the
 * definitions.
 */
#include "store/index/vector_kernels.h"
#include "tests/support/test.h"

#include <math.h>
#include <string.h>

#define PADDED_MAX 16384u
#define PORTABLE   (&st_all_vector_kernels[st_vector_kernels_count - 1])
#define EACH_SET(set)                                                                                                  \
    for (const st_vector_kernels *set = st_all_vector_kernels; set <= PORTABLE; set++)                                 \
        if (set->is_supported())
#define EACH_SIZE(size) for (const uint32_t *size = sizes; *size; size++)

static const uint32_t sizes[] = {1, 7, 64, 100, 384, 784, 2049, PADDED_MAX, 0};
static uint64_t seed = 1;

static uint32_t next(void)
{
    seed = seed * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(seed >> 33);
}

static void fill(float *values, size_t count)
{
    for (size_t i = 0; i < count; i++)
        values[i] = (float)(next() % 20001) / 10000 - 1;
}

static uint32_t padded_of(uint32_t dimensions)
{
    return (dimensions + 63) / 64 * 64;
}

static void rotation_keeps_lengths_and_codes_keep_values(void **state)
{
    static float x[PADDED_MAX + 1], mean[PADDED_MAX], signs[ST_ROTATION_ROUNDS * PADDED_MAX], want[PADDED_MAX],
        got[PADDED_MAX];
    static uint8_t codes[PADDED_MAX];
    (void)state;
    EACH_SIZE(size)
    {
        const uint32_t padded = padded_of(*size), span = 1u << (31 - __builtin_clz(padded));
        const st_rotation rotation = {*size, padded, span, signs};
        double squares = 0, sum = 0, largest = 0;
        for (uint32_t i = 0; i < ST_ROTATION_ROUNDS * span; i++)
            signs[i] = (next() % 2 ? 1.0F : -1.0F) / sqrtf((float)span);
        fill(x + 1, *size);
        fill(mean, *size);
        const st_vector_norms norms = PORTABLE->rotate(&rotation, x + 1, 2, mean, want);
        for (uint32_t i = 0; i < padded; i++) {
            squares += i < *size ? pow(2.0 * x[i + 1] - mean[i], 2) : 0;
            sum += fabsf(want[i]);
            largest = fmax(largest, fabsf(want[i]));
        }
        assert_true(fabs(norms.squares / squares - 1) < 1e-4 && fabs(norms.sum / sum - 1) < 1e-4);
        assert_true(norms.largest == largest && largest < 6 * sqrt(squares / padded));
        EACH_SET(set)
        {
            const st_vector_norms same = set->rotate(&rotation, x + 1, 2, mean, got);
            const float scale = 127.9F / norms.largest;
            assert_memory_equal(&same, &norms, sizeof norms);
            assert_memory_equal(got, want, padded * sizeof *got);
            set->quantize(want, padded, scale, codes);
            for (uint32_t i = 0; i < padded; i++) {
                const volatile float scaled = want[i] * scale; /* not fused with the sum */
                assert_int_equal(codes[i], (int)(scaled + 128));
            }
        }
    }
}

static void products_are_those_of_double_precision(void **state)
{
    static float a[PADDED_MAX + 1], b[PADDED_MAX];
    (void)state;
    EACH_SIZE(size)
    {
        fill(a + 1, *size);
        fill(b, *size);
        for (int difference = 0; difference < 2; difference++) {
            const double want = PORTABLE->product(a + 1, b, *size, difference);
            double sum = 0;
            for (uint32_t i = 0; i < *size; i++)
                sum += difference ? pow((double)a[i + 1] - b[i], 2) : (double)a[i + 1] * b[i];
            assert_true(fabs(sum - want) < 1e-9);
            EACH_SET(set)
            {
                assert_true(set->product(a + 1, b, *size, difference) == want);
            }
        }
    }
}

static void integer_sums_are_exact_up_to_their_limits(void **state)
{
    static uint8_t signs[PADDED_MAX * 8], tables[PADDED_MAX * 4], codes[PADDED_MAX];
    static int16_t weights[PADDED_MAX];
    (void)state;
    EACH_SIZE(size)
    {
        const uint32_t padded = padded_of(*size), most = UINT16_MAX / padded < 31 ? UINT16_MAX / padded * 4 : 124;
        for (int extreme = 0; extreme < 2; extreme++) {
            uint16_t want[ST_BLOCK_ROWS], got[ST_BLOCK_ROWS];
            for (uint32_t i = 0; i < padded * 8; i++) {
                signs[i] = (uint8_t)next();
                tables[i / 2] = (uint8_t)(extreme ? most : next() % (most + 1));
                codes[i / 8] = (uint8_t)(extreme ? 255 : next());
                weights[i / 8] = (int16_t)((extreme ? 0 : (int)(next() % (2 * ST_WEIGHT_MAX + 1))) - ST_WEIGHT_MAX);
            }
            PORTABLE->sum_signs(signs, tables, padded, want);
            const int64_t weight = PORTABLE->weigh(codes, weights, padded);
            if (extreme) {
                assert_int_equal(want[63], most * padded / 4);
                assert_true(weight == (int64_t)padded * -255 * ST_WEIGHT_MAX);
            }
            EACH_SET(set)
            {
                set->sum_signs(signs, tables, padded, got);
                assert_memory_equal(got, want, sizeof want);
                assert_true(set->weigh(codes, weights, padded) == weight);
            }
        }
    }
}

static void a_screen_passes_the_rows_below_its_limit(void **state)
{
    const st_screen screen = {.norm = 1, .slope = 1e-4F, .offset = -3, .doubt = 0.5F, .limit = 0.1F};
    (void)state;
    for (int round = 0; round < 20; round++) {
        float factors[3][ST_BLOCK_ROWS];
        uint16_t sums[ST_BLOCK_ROWS];
        uint64_t want = 0;
        for (int i = 0; i < 3; i++)
            fill(factors[i], ST_BLOCK_ROWS);
        factors[2][round] = INFINITY;
        for (uint32_t row = 0; row < ST_BLOCK_ROWS; row++) {
            sums[row] = (uint16_t)next();
            const double low = factors[0][row] - factors[1][row] * (1e-4 * sums[row] - 3) - 0.5 * factors[2][row];
            want |= (uint64_t)(low < 0.1) << row;
        }
        EACH_SET(set)
        {
            assert_int_equal(set->screen(sums, (const uint8_t *)factors, &screen), want);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(rotation_keeps_lengths_and_codes_keep_values),
                                       cmocka_unit_test(products_are_those_of_double_precision),
                                       cmocka_unit_test(integer_sums_are_exact_up_to_their_limits),
                                       cmocka_unit_test(a_screen_passes_the_rows_below_its_limit)};
    EACH_SET(set)
    {
        print_message("instruction set: %s\n", set->name);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}

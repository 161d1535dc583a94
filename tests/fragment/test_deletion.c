/*
 * Row sets and deletion files: sets behave as sets, equal sets give equal bytes, damaged and hostile files are refused.
 */
#include "store/fragment/deletion.h"
#include "table_dir.h"
#include "tests/support/child.h"
#include <sluice/sluice.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#define NAME "0190-1.rows"
#define PATH "tables/70/deletions/" NAME

static st_row_set *new_set(void)
{
    sluice_error err = {0};
    st_row_set *set;
    ASSERT_OK(st_row_set_new(&set, &err));
    return set;
}

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

static void a_row_set_holds_what_was_added(void **state)
{
    (void)state;
    sluice_error err = {0};
    for (uint64_t seed = 0; seed < 6; seed++) {
        enum { COUNT = 5000 };
        test_random random = {seed};
        uint64_t *rows = malloc(COUNT * sizeof *rows), *got, got_count;
        assert_non_null(rows);
        for (int i = 0; i < COUNT; i++) /* dense, sparse, over several high words, one after the other */
            rows[i] = seed == 0   ? (uint64_t)i
                      : seed == 1 ? test_random_next(&random) % 9000
                      : seed == 2 ? test_random_next(&random) >> 20
                                  : ((uint64_t)seed << 40) + ((test_random_next(&random) % 3) << 32) +
                                        test_random_next(&random) % 100000;
        st_row_set *set = new_set(), *single = new_set();
        ASSERT_OK(st_row_set_add_many(set, rows, COUNT, &err));
        for (int i = COUNT; i > 0; i--)
            ASSERT_OK(st_row_set_add(single, rows[i - 1], &err));
        qsort(rows, COUNT, sizeof *rows, compare);
        uint64_t distinct = 0;
        for (int i = 0; i < COUNT; i++)
            if (!distinct || rows[i] != rows[distinct - 1])
                rows[distinct++] = rows[i];
        assert_int_equal(st_row_set_count(set), distinct);
        assert_int_equal(st_row_set_count(single), distinct);
        ASSERT_OK(st_row_set_rows(set, &got, &got_count, &err));
        assert_int_equal(got_count, distinct);
        assert_memory_equal(got, rows, distinct * sizeof *rows);
        free(got);
        for (uint64_t i = 0; i < distinct; i += 7) {
            assert_true(st_row_set_contains(set, rows[i]));
            if (i + 1 < distinct && rows[i + 1] > rows[i] + 1)
                assert_false(st_row_set_contains(set, rows[i] + 1));
        }
        for (uint64_t i = 0; i + 40 < distinct; i += 97) {
            ASSERT_OK(st_row_set_range(set, rows[i], rows[i + 40] - rows[i], &got, &got_count, &err));
            assert_int_equal(got_count, 40);
            assert_int_equal(st_row_set_count_range(set, rows[i], rows[i + 40] - rows[i]), 40);
            for (uint64_t k = 0; k < 40; k++)
                assert_int_equal(got[k], rows[i + k] - rows[i]);
            free(got);
        }
        free(rows);
        st_row_set_free(set);
        st_row_set_free(single);
    }
}

static void ranges_end_with_the_numbers(void **state)
{
    (void)state;
    sluice_error err = {0};
    st_row_set *set = new_set();
    uint64_t *rows, count;
    ASSERT_OK(st_row_set_range(set, 0, UINT64_MAX, &rows, &count, &err));
    assert_null(rows);
    ASSERT_OK(st_row_set_add(set, UINT64_MAX, &err));
    ASSERT_OK(st_row_set_add(set, UINT32_MAX, &err));
    ASSERT_OK(st_row_set_add(set, (uint64_t)UINT32_MAX + 1, &err));
    assert_int_equal(st_row_set_count_range(set, UINT64_MAX - 5, UINT64_MAX), 1);
    assert_int_equal(st_row_set_count_range(set, 0, 0), 0);
    assert_int_equal(st_row_set_count_range(set, UINT32_MAX, 1), 1);
    assert_int_equal(st_row_set_count_range(set, UINT32_MAX, 2), 2);
    assert_int_equal(st_row_set_count_range(set, 0, UINT32_MAX), 0);
    st_row_set_free(set);
}

/* Arrays, bitsets and runs, in three parts. */
static st_row_set *varied_set(void)
{
    sluice_error err = {0};
    st_row_set *set = new_set();
    test_random random = {4};
    for (uint64_t i = 0; i < 50; i++)
        ASSERT_OK(st_row_set_add(set, test_random_next(&random) % 65536, &err));
    for (uint64_t i = 0; i < 300; i++)
        ASSERT_OK(st_row_set_add(set, 1000000 + i, &err));
    for (uint64_t i = 0; i < 12000; i++)
        ASSERT_OK(st_row_set_add(set, ((uint64_t)1 << 40) + test_random_next(&random) % 65536, &err));
    ASSERT_OK(st_row_set_add(set, ((uint64_t)1 << 50) + 5, &err));
    return set;
}

static void files_bring_back_the_same_set(void **state)
{
    (void)state;
    sluice_error err = {0};
    table_dir dir = table_dir_make();
    st_row_set *set = varied_set(), *back, *empty = new_set();
    st_dead_ref ref, none;
    uint64_t *a, *b, count_a, count_b;
    ASSERT_OK(st_deletion_write(dir.volume, TABLE, NAME, set, &ref, &err));
    assert_true(ref.present);
    assert_string_equal(ref.name, NAME);
    ASSERT_OK(st_deletion_read(dir.volume, TABLE, &ref, &back, &err));
    ASSERT_OK(st_row_set_rows(set, &a, &count_a, &err));
    ASSERT_OK(st_row_set_rows(back, &b, &count_b, &err));
    assert_int_equal(count_a, count_b);
    assert_int_equal(count_a, ref.rows);
    assert_memory_equal(a, b, count_a * sizeof *a);
    free(a);
    free(b);
    st_row_set_free(back);
    ASSERT_OK(st_deletion_write(dir.volume, TABLE, "empty.rows", empty, &none, &err));
    ASSERT_OK(st_deletion_read(dir.volume, TABLE, &none, &back, &err));
    assert_int_equal(st_row_set_count(back), 0);
    st_row_set_free(back);
    st_row_set_free(empty);
    st_row_set_free(set);
    table_dir_remove(&dir);
}

static void equal_sets_give_equal_bytes(void **state)
{
    (void)state;
    sluice_error err = {0};
    table_dir dir = table_dir_make();
    st_row_set *set = varied_set(), *other = new_set(), *merged = new_set();
    uint64_t *rows, count;
    ASSERT_OK(st_row_set_rows(set, &rows, &count, &err));
    for (uint64_t i = count; i > 0; i--)
        ASSERT_OK(st_row_set_add(other, rows[i - 1], &err));
    free(rows);
    ASSERT_OK(st_row_set_add_set(merged, other, &err));
    ASSERT_OK(st_row_set_add_set(merged, set, &err));
    st_dead_ref a, b, c;
    ASSERT_OK(st_deletion_write(dir.volume, TABLE, "a", set, &a, &err));
    ASSERT_OK(st_deletion_write(dir.volume, TABLE, "b", other, &b, &err));
    ASSERT_OK(st_deletion_write(dir.volume, TABLE, "c", merged, &c, &err));
    assert_memory_equal(&a.digest, &b.digest, sizeof a.digest);
    assert_memory_equal(&a.digest, &c.digest, sizeof a.digest);
    st_row_set_free(set);
    st_row_set_free(other);
    st_row_set_free(merged);
    table_dir_remove(&dir);
}

static pf_buffer small_file(table_dir *dir, st_dead_ref *ret_ref)
{
    sluice_error err = {0};
    st_row_set *set = new_set();
    for (uint64_t i = 0; i < 40; i++) {
        ASSERT_OK(st_row_set_add(set, i * i, &err));
        ASSERT_OK(st_row_set_add(set, ((uint64_t)9 << 32) + 70000 + i, &err));
    }
    ASSERT_OK(st_deletion_write(dir->volume, TABLE, NAME, set, ret_ref, &err));
    st_row_set_free(set);
    return table_dir_read(dir, "deletions/" NAME);
}

static void one_flipped_byte_anywhere_is_found(void **state)
{
    (void)state;
    sluice_error err = {0};
    table_dir dir = table_dir_make();
    st_dead_ref ref;
    st_row_set *set;
    pf_buffer bytes = small_file(&dir, &ref);
    for (size_t i = 0; i < bytes.length; i++) {
        bytes.data[i] ^= 0x04;
        table_dir_write(&dir, "deletions/" NAME, bytes.data, bytes.length);
        ASSERT_FAILS(SLUICE_CORRUPT, st_deletion_read(dir.volume, TABLE, &ref, &set, &err));
        sluice_status alone = st_deletion_decode(bytes.data, bytes.length, TABLE, PATH, &set, &err);
        assert_true(alone == SLUICE_CORRUPT || alone == SLUICE_UNSUPPORTED_FORMAT);
        bytes.data[i] ^= 0x04;
    }
    for (size_t length = 0; length < bytes.length; length++) {
        table_dir_write(&dir, "deletions/" NAME, bytes.data, length);
        ASSERT_FAILS(SLUICE_CORRUPT, st_deletion_read(dir.volume, TABLE, &ref, &set, &err));
        ASSERT_FAILS(SLUICE_CORRUPT, st_deletion_decode(bytes.data, length, TABLE, PATH, &set, &err));
    }
    assert_non_null(strstr(err.message, PATH));
    memcpy(ref.name, "absent", 7);
    ASSERT_FAILS(SLUICE_CORRUPT, st_deletion_read(dir.volume, TABLE, &ref, &set, &err));
    pf_buffer_free(&bytes);
    table_dir_remove(&dir);
}

/* Bytes with right checksums around wrong structure. */
static void hostile_bytes_are_refused_or_harmless(void **state)
{
    (void)state;
    sluice_error err = {0};
    table_dir dir = table_dir_make();
    st_dead_ref ref;
    pf_buffer bytes = small_file(&dir, &ref);
    test_random random = {21};
    for (int round = 0; round < 20000; round++) {
        uint8_t *copy = malloc(bytes.length);
        assert_non_null(copy);
        memcpy(copy, bytes.data, bytes.length);
        for (uint64_t flips = 1 + test_random_next(&random) % 3; flips; flips--)
            copy[8 + test_random_next(&random) % (bytes.length - 8)] =
                (uint8_t)(test_random_next(&random) >> (round % 2 ? 0 : 61));
        pf_xxh128 content = pf_xxh128_of(copy + 64, bytes.length - 64);
        memcpy(copy + 40, &content.low, 8);
        memcpy(copy + 48, &content.high, 8);
        uint64_t check = pf_xxh64_of(copy, 56);
        memcpy(copy + 56, &check, 8);
        st_row_set *set;
        sluice_status status = st_deletion_decode(copy, bytes.length, TABLE, PATH, &set, &err);
        assert_true(status == SLUICE_OK || status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT);
        if (status == SLUICE_OK) {
            uint64_t *rows, count;
            ASSERT_OK(st_row_set_rows(set, &rows, &count, &err));
            for (uint64_t i = 0; i < count; i++) {
                assert_true(st_row_set_contains(set, rows[i]));
                assert_true(!i || rows[i] > rows[i - 1]);
            }
            free(rows);
            st_row_set_free(set);
        }
        free(copy);
    }
    pf_buffer_free(&bytes);
    table_dir_remove(&dir);
}

#define MODEL_ROWS 200000u
#define MODEL_BASE ((UINT64_C(3) << 32) - 70000) /* so that rows lie in two parts */

/* A stretch of rows, all of it or some; they become `value` in the model. */
static st_row_set *some_rows(test_random *random, uint8_t *model, uint8_t value)
{
    sluice_error err = {0};
    st_row_set *set = new_set();
    uint64_t row = test_random_next(random) % MODEL_ROWS, end = row + (UINT64_C(1) << test_random_next(random) % 18);
    uint64_t step = UINT64_C(1) << test_random_next(random) % 3 * 3;
    for (; row < end && row < MODEL_ROWS; row += 1 + test_random_next(random) % step) {
        ASSERT_OK(st_row_set_add(set, MODEL_BASE + row, &err));
        model[row] = value;
    }
    if (test_random_next(random) % 2)
        ASSERT_OK(st_row_set_pack(set, &err));
    return set;
}

/* `keep`: 0 for the rows that the set has. */
static void expect_model(const st_row_set *set, const uint8_t *keep, uint64_t first, uint64_t count)
{
    static uint8_t mask[MODEL_ROWS];
    uint64_t has = 0, next = 0;
    st_row_set_mask(set, MODEL_BASE + first, count, mask);
    assert_int_equal(memcmp(mask, keep + first, count), 0);
    for (uint64_t row = first; row < first + count; row++)
        has += !keep[row];
    assert_int_equal(st_row_set_count_range(set, MODEL_BASE + first, count), has);
    const uint8_t *found = memchr(keep + first, 0, MODEL_ROWS - first);
    assert_int_equal(st_row_set_read(set, MODEL_BASE + first, &next, 1), found != NULL);
    assert_true(!found || next == MODEL_BASE + (uint64_t)(found - keep));
}

static void sets_that_are_packed_joined_and_cut_agree_with_a_model(void **state)
{
    (void)state;
    static uint8_t keep[MODEL_ROWS];
    sluice_error err = {0};
    for (uint64_t seed = 1; seed <= 60; seed++) {
        test_random random = {seed};
        table_dir dir = table_dir_simulate();
        st_row_set *set = new_set(), *back = NULL;
        st_dead_ref ref;
        memset(keep, 1, sizeof keep);
        for (unsigned step = 0; step < 20; step++) {
            bool cuts = test_random_next(&random) % 4 == 0;
            st_row_set *other = some_rows(&random, keep, cuts);
            uint64_t row = test_random_next(&random) % MODEL_ROWS, first = test_random_next(&random) % MODEL_ROWS;
            if (cuts)
                ASSERT_OK(st_row_set_remove_set(set, other, &err));
            else
                ASSERT_OK(st_row_set_add_set(set, other, &err));
            st_row_set_free(other);
            if (step % 3 == 0)
                ASSERT_OK(st_row_set_pack(set, &err));
            ASSERT_OK(st_row_set_add(set, MODEL_BASE + row, &err));
            keep[row] = 0;
            expect_model(set, keep, first, test_random_next(&random) % (MODEL_ROWS - first));
        }
        ASSERT_OK(st_deletion_write(dir.volume, TABLE, NAME, set, &ref, &err));
        ASSERT_OK(st_deletion_read(dir.volume, TABLE, &ref, &back, &err));
        expect_model(back, keep, 0, MODEL_ROWS);
        assert_true(st_row_set_equal(set, back) && !st_row_set_equal(set, NULL));
        ASSERT_OK(st_row_set_add(back, MODEL_BASE + MODEL_ROWS, &err));
        assert_false(st_row_set_equal(set, back));
        ASSERT_OK(st_row_set_remove_set(set, back, &err));
        assert_true(st_row_set_equal(set, NULL));
        st_row_set_free(back);
        st_row_set_free(set);
        table_dir_remove(&dir);
    }
}

#if SLUICE_JEMALLOC /* the sanitizers' allocator cannot run under a data limit */
/* Grows a set without getting more memory from the kernel: by rows, by arrays of rows, or by other sets. */
static int grow_until_refused(void *context)
{
    const int *method = context;
    st_row_set *set = new_set();
    sluice_status status = SLUICE_OK;
    uint64_t rows[1000];
    assert_int_equal(st_row_set_add(set, 0, NULL), SLUICE_OK);
    assert_int_equal(setrlimit(RLIMIT_DATA, &(struct rlimit){1, 1}), 0);
    for (uint64_t next = 0; status == SLUICE_OK && next < UINT32_MAX;) {
        st_row_set *more = NULL;
        for (int i = 0; i < 1000; i++)
            rows[i] = next += 15;
        for (int i = 0; *method == 0 && i < 1000 && status == SLUICE_OK; i++)
            status = st_row_set_add(set, rows[i], NULL);
        if (*method == 2)
            status = st_row_set_new(&more, NULL);
        if (*method > 0 && status == SLUICE_OK)
            status = st_row_set_add_many(more ? more : set, rows, 1000, NULL);
        if (more && status == SLUICE_OK)
            status = st_row_set_add_set(set, more, NULL);
        st_row_set_free(more);
    }
    return (int)status;
}

/* No small block is left, but large ones are: that a large one can be had proves nothing. */
static int add_without_small_blocks(void *context)
{
    static void *volatile large[2], *volatile small;
    st_row_set *set = new_set();
    sluice_status status = SLUICE_OK;
    (void)context;
    assert_int_equal(st_row_set_add(set, 0, NULL), SLUICE_OK);
    large[0] = malloc(28 << 10);
    large[1] = malloc(32 << 10);
    assert_int_equal(setrlimit(RLIMIT_DATA, &(struct rlimit){1, 1}), 0);
    for (size_t size = 8; size <= 1024; size += 8)
        while ((small = malloc(size)))
            continue;
    free(large[0]);
    free(large[1]);
    for (uint64_t row = 2; status == SLUICE_OK && row < 1000; row += 2)
        status = st_row_set_add(set, row, NULL);
    return (int)status;
}

static void running_out_of_memory_is_an_error(void **state)
{
    (void)state;
    for (int method = 0; method < 3; method++)
        test_child_expect_exit(test_child(grow_until_refused, &method), SLUICE_RESOURCE_LIMIT);
    test_child_expect_exit(test_child(add_without_small_blocks, NULL), SLUICE_RESOURCE_LIMIT);
}
#endif

static uint64_t until_failure; /* allocations; 0: none fails */

static void *reallocate(void *context, void *block, size_t size)
{
    (void)context;
    return until_failure > 0 && --until_failure == 0 ? NULL : realloc(block, size);
}

static void *allocate(void *context, size_t size, size_t alignment)
{
    return alignment > 16 ? aligned_alloc(alignment, (size + alignment - 1) / alignment * alignment)
                          : reallocate(context, NULL, size);
}

static void release(void *context, void *block)
{
    (void)context;
    free(block);
}

static sluice_status use_every_operation(st_row_set *set, const st_row_set *varied, pf_buffer *file, st_row_set **back)
{
    PF_TRY(st_row_set_add_range(set, 60000, 10000, NULL));
    for (uint64_t row = 0; row < 9000; row += 2)
        PF_TRY(st_row_set_add(set, (1u << 20) + row, NULL));
    PF_TRY(st_row_set_add_shifted(set, varied, (UINT64_C(1) << 40) - 100, 70000, NULL));
    PF_TRY(st_row_set_add_part(set, 5, set, 0, NULL));
    PF_TRY(st_row_set_add_set(set, varied, NULL));
    PF_TRY(st_row_set_remove_set(set, varied, NULL));
    PF_TRY(st_row_set_add_set(set, varied, NULL));
    PF_TRY(st_row_set_pack(set, NULL));
    PF_TRY(st_deletion_encode(TABLE, set, file, NULL));
    return st_deletion_decode(file->data, file->length, TABLE, PATH, back, NULL);
}

static void any_failed_allocation_is_an_error_and_leaves_a_valid_set(void **state)
{
    (void)state;
    sluice_error err = {0};
    st_row_set *varied = varied_set();
    uint64_t failing = 0;
    for (bool failed = true; failed;) {
        st_row_set *set = new_set(), *back = NULL;
        pf_buffer file = {0};
        until_failure = ++failing;
        sluice_status status = use_every_operation(set, varied, &file, &back);
        failed = until_failure == 0;
        until_failure = 0;
        assert_int_equal(status, failed ? SLUICE_RESOURCE_LIMIT : SLUICE_OK);
        st_row_set_free(back);
        file.length = 0;
        ASSERT_OK(st_deletion_encode(TABLE, set, &file, &err));
        ASSERT_OK(st_deletion_decode(file.data, file.length, TABLE, PATH, &back, &err));
        assert_true(st_row_set_equal(set, back));
        pf_buffer_free(&file);
        st_row_set_free(back);
        st_row_set_free(set);
    }
    assert_true(failing > 40);
    st_row_set_free(varied);
}

static void shifted_rows_agree_with_a_model(void **state)
{
    (void)state;
    enum { SPAN = 300000, COUNT = 200001 };
    static const uint64_t starts[] = {0, (UINT64_C(1) << 40) + 12345, (UINT64_C(1) << 32) - 100000};
    static const unsigned percents[] = {0, 1, 7, 50, 100};
    sluice_error err = {0};
    for (unsigned i = 0; i < 15; i++) {
        test_random random = {i};
        uint64_t start = starts[i % 3], first = start + test_random_next(&random) % 70000;
        st_row_set *rows = new_set(), *shifted = new_set(), *expected = new_set();
        for (uint64_t row = start; row < start + SPAN; row++) {
            if (test_random_next(&random) % 100 >= percents[i / 3])
                continue;
            ASSERT_OK(st_row_set_add(rows, row, &err));
            if (row >= first && row - first < COUNT)
                ASSERT_OK(st_row_set_add(expected, row - first, &err));
        }
        ASSERT_OK(st_row_set_pack(rows, &err));
        ASSERT_OK(st_row_set_add(shifted, 5, &err));
        ASSERT_OK(st_row_set_add(expected, 5, &err));
        ASSERT_OK(st_row_set_add_shifted(shifted, rows, first, COUNT, &err));
        assert_true(st_row_set_equal(shifted, expected));
        st_row_set_free(rows);
        st_row_set_free(shifted);
        st_row_set_free(expected);
    }
}

static void runs_are_shifted_wherever_they_meet_a_container_boundary(void **state)
{
    (void)state;
    static const uint64_t lengths[] = {1, 3184, 4096, 4097, 20000, 65536};
    enum { KINDS = sizeof lengths / sizeof *lengths, BOUNDARY = 4 << 16 };
    sluice_error err = {0};
    for (unsigned i = 0; i < 2 * KINDS * KINDS; i++) {
        uint64_t before = lengths[i % KINDS], count = before + lengths[i / KINDS % KINDS];
        uint64_t gap = i < KINDS * KINDS ? 0 : 777;
        st_row_set *rows = new_set(), *shifted = new_set(), *expected = new_set();
        ASSERT_OK(st_row_set_add_range(rows, BOUNDARY - before, count, &err));
        ASSERT_OK(st_row_set_pack(rows, &err));
        ASSERT_OK(st_row_set_add_range(expected, gap, count, &err));
        ASSERT_OK(st_row_set_add_shifted(shifted, rows, BOUNDARY - before - gap, 200000, &err));
        assert_true(st_row_set_equal(shifted, expected));
        st_row_set_free(rows);
        st_row_set_free(shifted);
        st_row_set_free(expected);
    }
}

int main(void)
{
    if (sluice_set_allocator(&(sluice_allocator){NULL, allocate, reallocate, release}, NULL) != SLUICE_OK)
        return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_failed_allocation_is_an_error_and_leaves_a_valid_set),
#if SLUICE_JEMALLOC
        cmocka_unit_test(running_out_of_memory_is_an_error),
#endif
        cmocka_unit_test(a_row_set_holds_what_was_added),
        cmocka_unit_test(ranges_end_with_the_numbers),
        cmocka_unit_test(sets_that_are_packed_joined_and_cut_agree_with_a_model),
        cmocka_unit_test(shifted_rows_agree_with_a_model),
        cmocka_unit_test(runs_are_shifted_wherever_they_meet_a_container_boundary),
        cmocka_unit_test(files_bring_back_the_same_set),
        cmocka_unit_test(equal_sets_give_equal_bytes),
        cmocka_unit_test(one_flipped_byte_anywhere_is_found),
        cmocka_unit_test(hostile_bytes_are_refused_or_harmless),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

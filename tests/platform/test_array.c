/* Typed arrays and the arena. */
#include "platform/arena.h"
#include "platform/array.h"
#include "tests/support/test.h"

typedef struct pair {
    uint32_t key, value;
} pair;

static void pushed_items_survive_growth_and_sort(void **state)
{
    (void)state;
    sluice_error err;
    PF_ARRAY(pair) pairs = {0};
    PF_ARRAY_SORT(&pairs, pf_compare_u32);
    for (uint32_t i = 0; i < 1000; i++)
        ASSERT_OK(PF_ARRAY_PUSH(&pairs, &err, (pair){.key = 2 * (999 - i), .value = i}));
    PF_ARRAY_SORT(&pairs, pf_compare_u32);
    for (uint32_t key = 0; key <= 2000; key++)
        assert_int_equal(PF_ARRAY_LOWER_BOUND(&pairs, &key, pf_compare_u32), (key + 1) / 2);
    assert_int_equal(pairs.items[0].value, 999);
    const pair more[] = {{1, 2}, {3, 4}};
    ASSERT_OK(PF_ARRAY_EXTEND(&pairs, more, 2, &err));
    assert_int_equal(pairs.count, 1002);
    assert_int_equal(pairs.items[1001].value, 4);
    PF_ARRAY_FREE(&pairs);
    assert_null(pairs.items);
}

static void an_impossible_size_changes_nothing(void **state)
{
    (void)state;
    sluice_error err;
    PF_ARRAY(uint64_t) numbers = {0};
    ASSERT_OK(PF_ARRAY_PUSH(&numbers, &err, 7));
    ASSERT_FAILS(SLUICE_RESOURCE_LIMIT, PF_ARRAY_RESERVE(&numbers, SIZE_MAX, &err));
    ASSERT_FAILS(SLUICE_RESOURCE_LIMIT, PF_RESIZE(numbers.items, SIZE_MAX / 4, &err));
    assert_int_equal(numbers.count, 1);
    assert_int_equal(numbers.items[0], 7);
    ASSERT_OK(PF_APPEND(numbers.items, numbers.count, &err, 8));
    assert_int_equal(numbers.items[1], 8);
    PF_ARRAY_FREE(&numbers);
}

static void an_arena_gives_zeroed_aligned_memory_also_after_a_reset(void **state)
{
    (void)state;
    pf_arena arena = {0};
    for (int round = 0; round < 2; round++) {
        const char *text = pf_arena_format(&arena, "%s %d", "round", round);
        for (size_t length = 0; length < 3000; length += 7) {
            uint8_t *bytes = pf_arena_alloc(&arena, length, 1);
            assert_non_null(bytes);
            assert_int_equal((uintptr_t)bytes % alignof(max_align_t), 0);
            for (size_t i = 0; i < length; i++) {
                assert_int_equal(bytes[i], 0);
                bytes[i] = 0xff;
            }
        }
        assert_string_equal(text, round ? "round 1" : "round 0");
        assert_string_equal(pf_arena_copy(&arena, "abc", 2), "ab");
        pf_arena_reset(&arena);
        assert_in_range(arena.bytes, 1, 64 << 10);
    }
    pf_arena_free(&arena);
    assert_int_equal(arena.bytes, 0);
}

static void an_arena_keeps_to_its_limit(void **state)
{
    (void)state;
    pf_arena arena = {.limit = 100000};
    assert_null(pf_arena_alloc(&arena, SIZE_MAX / 2, 4));
    assert_true(arena.failed);
    pf_arena_reset(&arena);
    assert_false(arena.failed);
    int count = 0;
    while (count <= 100 && pf_arena_alloc(&arena, 1000, 1))
        count++;
    assert_in_range(count, 40, 100);
    assert_true(arena.failed);
    pf_arena_free(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pushed_items_survive_growth_and_sort),
        cmocka_unit_test(an_impossible_size_changes_nothing),
        cmocka_unit_test(an_arena_gives_zeroed_aligned_memory_also_after_a_reset),
        cmocka_unit_test(an_arena_keeps_to_its_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

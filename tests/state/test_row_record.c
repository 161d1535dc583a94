/* The binary parts of row records, and ranges of their places. */
#include "store/state/change.h"
#include "store/state/places.h"
#include "store/state/row_record.h"
#include "tests/support/graph_fixture.h"
#include <string.h>

static const uint8_t edit_bytes[] = {0xC0, 0x01, 1,   3,   'a', '-', '0', 2,    0x80, 0x01,
                                     5,    3,    'x', 'y', 'z', 2,   7,   0xAC, 0x02};
static const uint8_t change_bytes[] = {
    1, 64, ST_SPACE_ROW_UPDATED, 0, 3, 0, 2, 1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0};

static void an_edit_has_the_documented_bytes(void **state)
{
    sluice_error err = {0};
    st_edit edit;
    pf_buffer again = {0};
    (void)state;
    ASSERT_OK(st_row_edit_decode(edit_bytes, sizeof edit_bytes, &edit, &err));
    assert_int_equal(edit.table, 192);
    assert_int_equal(edit.add_count, 1);
    assert_string_equal(edit.adds[0].fragment.name, "a-0");
    assert_true(edit.adds[0].fragment.explicit_ids && edit.adds[0].low == 128 && edit.adds[0].high == 133);
    assert_memory_equal(edit.adds[0].fragment.content, "xyz", 3);
    assert_int_equal(edit.delete_count, 2);
    assert_memory_equal(edit.delete_rows, ((const uint64_t[]){7, 307}), 2 * sizeof(uint64_t));
    ASSERT_OK(st_row_edit_encode(&edit, &again, &err));
    assert_int_equal(again.length, sizeof edit_bytes);
    assert_memory_equal(again.data, edit_bytes, sizeof edit_bytes);
    pf_buffer_free(&again);
    st_edit_free(&edit);
}

static void a_change_set_has_the_documented_bytes(void **state)
{
    sluice_error err = {0};
    st_changes changes;
    pf_buffer again = {0};
    (void)state;
    ASSERT_OK(st_row_changes_decode(change_bytes, sizeof change_bytes, &changes, &err));
    assert_true(changes.count == 1 && changes.items[0].property == 3 && changes.items[0].hash_count == 2);
    assert_memory_equal(changes.items[0].hashes, ((const uint64_t[]){1, 256}), 2 * sizeof(uint64_t));
    ASSERT_OK(st_row_changes_encode(&changes, &again, &err));
    assert_int_equal(again.length, sizeof change_bytes);
    assert_memory_equal(again.data, change_bytes, sizeof change_bytes);
    pf_buffer_free(&again);
    st_changes_free(&changes);
}

static void every_other_length_is_corrupt(void **state)
{
    uint8_t bytes[32] = {0};
    (void)state;
    memcpy(bytes, edit_bytes, sizeof edit_bytes);
    for (size_t length = 0; length < sizeof bytes; length++) {
        st_edit edit;
        assert_int_equal(st_row_edit_decode(bytes, length, &edit, NULL),
                         length == sizeof edit_bytes ? SLUICE_OK : SLUICE_CORRUPT);
        st_edit_free(&edit);
    }
    memcpy(bytes, change_bytes, sizeof change_bytes);
    for (size_t length = 0; length < sizeof bytes; length++) {
        st_changes changes;
        assert_int_equal(st_row_changes_decode(bytes, length, &changes, NULL),
                         length == sizeof change_bytes ? SLUICE_OK : SLUICE_CORRUPT);
        st_changes_free(&changes);
    }
}

typedef struct place_list {
    st_edit_place places[64];
    uint32_t count;
} place_list;

/* An edit of ten bytes in a row record, or one of a JSON record. */
static void append(place_list *list, uint64_t generation, bool in_rows)
{
    st_edit_place next = {.incarnation = 1, .generation = generation};
    if (in_rows)
        next = (st_edit_place){.incarnation = 1, .generation = generation, .generations = 1, .edits = 1, .bytes = 10};
    if (list->count == 0 || !st_place_extend(&list->places[list->count - 1], &next))
        list->places[list->count++] = next;
}

static void a_range_ends_at_a_long_gap_another_record_and_its_limit(void **state)
{
    place_list list = {0};
    (void)state;
    append(&list, 1, true);
    append(&list, 1, true);
    append(&list, 2 + ST_RANGE_GAP, true);
    assert_true(list.count == 1 && list.places[0].generations == 2 + ST_RANGE_GAP && list.places[0].bytes == 30);
    append(&list, 4 + 2 * ST_RANGE_GAP, true);
    append(&list, 5 + 2 * ST_RANGE_GAP, false);
    assert_int_equal(list.count, 3);
    for (uint64_t generation = 100; generation <= 100 + ST_RANGE_MAX; generation++)
        append(&list, generation, true);
    assert_true(list.count == 5 && list.places[3].generations == ST_RANGE_MAX);
    assert_int_equal(st_places_edits(list.places, list.count), 5 + ST_RANGE_MAX + 1);
}

/* A fold that was prepared at any earlier generation removes exactly the edits that it saw. */
static void dropping_an_earlier_list_leaves_the_later_edits(void **state)
{
    static const uint64_t generations[] = {1, 2, 3, 5, 30, 31, 32, 33, 34, 60, 61};
    enum { COUNT = sizeof generations / sizeof *generations };
    (void)state;
    for (unsigned json = 0; json <= COUNT; json++) {
        for (unsigned seen = 1; seen <= COUNT; seen++) {
            place_list list = {0}, earlier = {0};
            for (unsigned i = 0; i < COUNT; i++) {
                append(&list, generations[i], i != json);
                if (i < seen)
                    earlier = list;
            }
            assert_true(st_places_start_with(list.places, list.count, earlier.places, earlier.count));
            assert_int_equal(st_places_start_with(earlier.places, earlier.count, list.places, list.count),
                             seen == COUNT);
            list.count = st_places_drop(list.places, list.count, earlier.places, earlier.count);
            assert_int_equal(st_places_edits(list.places, list.count), COUNT - seen);
            assert_false(st_places_start_with(list.places, list.count, earlier.places, earlier.count));
            if (seen < COUNT)
                assert_in_range(list.places[0].generation, generations[seen - 1] + 1, generations[seen]);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_edit_has_the_documented_bytes),
        cmocka_unit_test(a_change_set_has_the_documented_bytes),
        cmocka_unit_test(every_other_length_is_corrupt),
        cmocka_unit_test(a_range_ends_at_a_long_gap_another_record_and_its_limit),
        cmocka_unit_test(dropping_an_earlier_list_leaves_the_later_edits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

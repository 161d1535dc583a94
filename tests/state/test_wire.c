/* Documents as bytes between processes: what is read is what was written, and bytes that end too early are an error
 * that leaves nothing behind. */
#include "platform/clock.h"
#include "store/state/codec.h"
#include "store/state/wire.h"
#include "tests/support/test.h"
#include <stdlib.h>
#include <string.h>

static void fill(st_delta *delta)
{
    static const char rows[] = "rows of a fragment";
    static const uint64_t hashes[] = {3, 5, 8};
    *delta = (st_delta){.edit_count = 2, .edits = calloc(2, sizeof *delta->edits)};
    delta->commit = (st_commit){.id = pf_id_new(),
                                .message = strdup("why"),
                                .kind = "mutate",
                                .actor = "cli",
                                .merged = calloc(2, sizeof(st_reach)),
                                .merged_count = 2};
    delta->commit.merged[0] = (st_reach){1, 7, 0};
    delta->commit.merged[1] = (st_reach){2, 9, 3};
    st_edit *edit = &delta->edits[0].edit;
    *edit = (st_edit){.table = 64,
                      .adds = calloc(2, sizeof(st_edit_add)),
                      .add_count = 2,
                      .delete_rows = calloc(2, sizeof(uint64_t)),
                      .delete_count = 2};
    edit->delete_rows[0] = 11;
    edit->delete_rows[1] = 12;
    edit->adds[0].fragment = (st_fragment_info){
        .name = "a-1.arrow", .rows = 1, .bytes = sizeof rows, .attached = true, .content = malloc(sizeof rows)};
    memcpy(edit->adds[0].fragment.content, rows, sizeof rows);
    edit->adds[1].fragment = (st_fragment_info){.name = "a-2.arrow", .rows = 4, .bytes = 400};
    edit->adds[1].runs = calloc(1, sizeof(st_run_ref));
    edit->adds[1].run_count = 1;
    edit->adds[1].runs[0] = (st_run_ref){.use = ST_RUN_KEY, .info = {.name = "a-2.key.run", .entries = 4, .bytes = 64}};
    delta->edits[1].edit =
        (st_edit){.table = 65, .out = calloc(1, sizeof(st_edit_out)), .out_count = 1, .adds = calloc(1, 1)};
    memcpy(delta->edits[1].edit.out[0].fragment, "b-1.arrow", 10);
    delta->changes = (st_changes){.items = calloc(1, sizeof(st_change)), .count = 1};
    delta->changes.items[0] =
        (st_change){.table = 64, .space = ST_SPACE_KEY_INSERTED, .hashes = malloc(sizeof hashes), .hash_count = 3};
    memcpy(delta->changes.items[0].hashes, hashes, sizeof hashes);
}

static void write_delta(st_delta *delta, pf_buffer *bytes)
{
    sluice_error err = {0};
    st_wire to = st_wire_writer(bytes);
    st_wire_value(&to, delta, sizeof *delta);
    st_wire_delta(&to, delta);
    ASSERT_OK(st_wire_end(&to, &err));
}

static sluice_status read_delta(const pf_buffer *bytes, size_t length, st_delta *delta, sluice_error *err)
{
    st_wire from = st_wire_reader(bytes->data, length);
    st_wire_value(&from, delta, sizeof *delta);
    st_wire_delta(&from, delta);
    return st_wire_end(&from, err);
}

static void what_was_written_is_read(void **state)
{
    sluice_error err = {0};
    st_delta delta, again;
    pf_buffer bytes = {0}, one = {0}, two = {0};
    (void)state;
    fill(&delta);
    write_delta(&delta, &bytes);
    ASSERT_OK(read_delta(&bytes, bytes.length, &again, &err));
    ASSERT_OK(st_delta_encode(&delta, &one, &err));
    ASSERT_OK(st_delta_encode(&again, &two, &err));
    assert_int_equal(one.length, two.length);
    assert_memory_equal(one.data, two.data, one.length);
    const st_fragment_info *fragment = &again.edits[0].edit.adds[0].fragment;
    assert_ptr_not_equal(fragment->content, delta.edits[0].edit.adds[0].fragment.content);
    assert_memory_equal(fragment->content, delta.edits[0].edit.adds[0].fragment.content, fragment->bytes);
    assert_null(again.edits[0].edit.adds[1].fragment.content);
    st_delta_free(&delta);
    st_delta_free(&again);
    pf_buffer_free(&bytes);
    pf_buffer_free(&one);
    pf_buffer_free(&two);
}

static void rows_that_were_read_in_place_live_as_long_as_a_copy_names_them(void **state)
{
    sluice_error err = {0};
    st_delta delta, again;
    st_edit_add copy;
    st_shared_bytes *shared = st_shared_bytes_new();
    (void)state;
    fill(&delta);
    write_delta(&delta, &shared->bytes);
    st_wire from = st_wire_reader_in_place(shared);
    st_wire_value(&from, &again, sizeof again);
    st_wire_delta(&from, &again);
    ASSERT_OK(st_wire_end(&from, &err));
    pf_sha256 written = st_delta_digest(&delta), read = st_delta_digest(&again);
    assert_true(pf_sha256_equal(&written, &read));
    ASSERT_OK(st_add_copy(&again.edits[0].edit.adds[0], &copy, &err));
    assert_in_range(copy.fragment.content - shared->bytes.data, 1, shared->bytes.length);
    assert_int_equal(shared->owners, 2);
    st_shared_bytes_release(shared);
    assert_memory_equal(copy.fragment.content, delta.edits[0].edit.adds[0].fragment.content, copy.fragment.bytes);
    st_add_free(&copy);
    st_delta_free(&delta);
}

static void bytes_that_end_too_early_are_an_error_and_leave_nothing(void **state)
{
    sluice_error err = {0};
    st_delta delta, again;
    pf_buffer bytes = {0};
    (void)state;
    fill(&delta);
    write_delta(&delta, &bytes);
    for (size_t length = 0; length < bytes.length; length++) {
        uint8_t *exact = malloc(length + 1); /* so that a reader beyond it is seen */
        memcpy(exact, bytes.data, length);
        const pf_buffer part = {.data = exact, .length = length};
        ASSERT_FAILS(SLUICE_INTERNAL, read_delta(&part, length, &again, &err));
        st_delta_free(&again);
        free(exact);
    }
    st_delta_free(&delta);
    pf_buffer_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_written_is_read),
        cmocka_unit_test(rows_that_were_read_in_place_live_as_long_as_a_copy_names_them),
        cmocka_unit_test(bytes_that_end_too_early_are_an_error_and_leave_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

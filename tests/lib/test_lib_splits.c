/*
 * Splits through the C interface: their rows, and the lifetime of the snapshot that a split's stream opens.
 */
#include "lib_fixture.h"
#include <stdio.h>
#include <string.h>

static void insert(sluice_graph *graph, unsigned id)
{
    char line[128];
    (void)snprintf(line, sizeof line, "{\"op\":\"insert\",\"node\":\"Person\",\"set\":{\"id\":%u,\"name\":\"n\"}}\n",
                   id);
    lib_commit(graph, line);
}

/* Reads and releases a stream of ids. */
static int64_t sum_of(struct ArrowArrayStream *stream)
{
    struct ArrowArray batch;
    int64_t sum = 0;
    for (;;) {
        assert_int_equal(stream->get_next(stream, &batch), 0);
        if (!batch.release)
            break;
        for (int64_t i = 0; i < batch.length; i++)
            sum += ((const int64_t *)batch.children[0]->buffers[1])[i];
        batch.release(&batch);
    }
    stream->release(stream);
    return sum;
}

static void a_split_is_read_at_its_own_commit_until_that_expires(void **state)
{
    lib_fixture *fixture = *state;
    const sluice_scan_options ids = {.columns = (const char *[]){"id"}, .column_count = 1};
    sluice_error err = {0};
    sluice_snapshot *snapshot = NULL;
    struct ArrowArrayStream first, second;
    char *lines = NULL;
    size_t length = 0;

    for (unsigned id = 1; id <= 8; id *= 2)
        insert(fixture->graph, id);
    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_splits(snapshot, "Nobody", 2, &lines, &length, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_splits(snapshot, "Person", 2, NULL, NULL, &err));
    ASSERT_OK(sluice_splits(snapshot, "Person", 2, &lines, &length, &err));
    char *next = strchr(lines, '\n') + 1;
    assert_ptr_equal(strchr(next, '\n'), lines + length - 1);
    next[-1] = lines[length - 1] = '\0';
    ASSERT_OK(sluice_scan_split(snapshot, "Person", lines, &ids, NULL, &first, &err));
    sluice_snapshot_close(snapshot);

    insert(fixture->graph, 16);
    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_scan_split(snapshot, "Note", next, NULL, NULL, &second, &err));
    assert_null(second.release);
    ASSERT_OK(sluice_scan_split(snapshot, "Person", next, &ids, NULL, &second, &err));
    assert_int_equal(sum_of(&first), 1 + 2);
    assert_int_equal(sum_of(&second), 4 + 8);

    sluice_gc_result collected;
    ASSERT_OK(sluice_gc(fixture->graph, &(sluice_gc_options){.keep = 1}, &collected, &err));
    ASSERT_FAILS(SLUICE_READ_SET_CHANGED, sluice_scan_split(snapshot, "Person", next, &ids, NULL, &second, &err));
    sluice_snapshot_close(snapshot);
    sluice_free(lines);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_split_is_read_at_its_own_commit_until_that_expires, lib_fixture_make,
                                        lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * The lifetime of decompressed columns: they stay while a reader points into them or may come back, and go when the
 * budget is exceeded. Each test counts the bytes that the table's only fragment holds.
 */
#include "adapters/common/deletes.h"
#include "lib/handle.h"
#include "platform/process/memory.h"
#include "store/read/reader.h"
#include "store/read/row_cursor.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <sluice/call.h>
#include <sluice/query.h>
#include <stdlib.h>
#include <string.h>

#define ROWS       UINT64_C(2000)
#define TEXT_BYTES 9000u /* so that the table exceeds what a pass over keys keeps */
#define ALL_BYTES  (ROWS * TEXT_BYTES)

static char *directory, *path, text[TEXT_BYTES];
static sluice_graph *graph;
static sluice_snapshot *snapshot;
static st_table_reader *reader;
static sluice_error err;

static int create_graph(void **state)
{
    static const char schema[] =
        "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"text\":\"string\"}}}}";
    sluice_batch *batch = NULL;
    char *result = NULL;
    (void)state;
    memset(text, 'x', sizeof text);
    directory = test_folder_make();
    path = test_path(directory, "g");
    ASSERT_OK(sluice_create(path, schema, sizeof schema - 1, SLUICE_OPTIMISTIC, &graph, &err));
    ASSERT_OK(sluice_batch_new(&batch, &err));
    for (uint64_t i = 0; i < ROWS; i++) {
        sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, "P");
        sluice_batch_int64(batch, SLUICE_SET, "id", (int64_t)i);
        sluice_batch_text(batch, SLUICE_SET, "text", text, sizeof text);
        ASSERT_OK(sluice_batch_end(batch, &err));
    }
    ASSERT_OK(sluice_commit(graph, batch, NULL, NULL, &err));
    ASSERT_OK(sluice_call(graph, "optimize", "{}", NULL, &result, NULL, &err));
    sluice_free(result);
    sluice_batch_free(batch);
    sluice_close(graph);
    return 0;
}

static int remove_graph(void **state)
{
    (void)state;
    free(path);
    test_folder_remove(directory);
    return 0;
}

static void renew_snapshot(void)
{
    const st_type_def *type = NULL;
    sluice_snapshot_close(snapshot);
    ASSERT_OK(sluice_snapshot_open(graph, NULL, NULL, &snapshot, &err));
    ASSERT_OK(st_snapshot_type(snapshot->snapshot, "P", &type, &err));
    ASSERT_OK(st_table_reader_get(snapshot->snapshot, type->table, &reader, &err));
    assert_int_equal(reader->list.count, 1);
}

static int open_graph(void **state)
{
    (void)state;
    ASSERT_OK(sluice_open(path, SLUICE_WRITE, &graph, &err));
    renew_snapshot();
    return 0;
}

static int close_graph(void **state)
{
    (void)state;
    (void)pf_memory_advise(PF_MEMORY_UNBOUND);
    sluice_snapshot_close(snapshot);
    snapshot = NULL;
    sluice_close(graph);
    return 0;
}

/* As another reader of the snapshot does when memory is short. Returns the bytes that remain. */
static uint64_t evict_columns(void)
{
    st_reader_drop_unpacked(reader);
    return st_table_reader_unpacked(reader, 0);
}

static sluice_value get_text(sluice_rows *rows, uint64_t key)
{
    sluice_value values[2];
    bool found = false;
    ASSERT_OK(
        sluice_rows_get(rows, &(sluice_value){.kind = SLUICE_INT64, .int64 = (int64_t)key}, 1, values, &found, &err));
    assert_true(found);
    return values[1];
}

static void a_text_stays_until_its_handle_is_closed(void **state)
{
    sluice_rows *rows = NULL;
    (void)state;
    ASSERT_OK(sluice_rows_open(snapshot, "P", NULL, 0, &rows, &err));
    const sluice_value value = get_text(rows, 0);
    assert_true(evict_columns() >= TEXT_BYTES);
    assert_memory_equal(value.text, text, sizeof text);
    sluice_rows_close(rows);
    assert_int_equal(evict_columns(), 0);
}

static void a_statement_keeps_its_columns_between_reads(void **state)
{
    const sluice_query_options options = {.size = sizeof options, .snapshot = snapshot};
    sluice_result *result = NULL;
    const char *lines = NULL;
    (void)state;
    ASSERT_OK(sluice_query(graph, "MATCH (p:P) RETURN p.text", NULL, &options, &result, &err));
    for (size_t total = 0, length = 0; total < ALL_BYTES / 10; total += length) {
        ASSERT_OK(sluice_result_read(result, &lines, &length, &err));
        assert_true(length > 0);
        assert_true(evict_columns() >= TEXT_BYTES || length < TEXT_BYTES);
    }
    sluice_result_close(result);
    assert_int_equal(evict_columns(), 0);
}

static void a_pass_over_few_rows_leaves_the_cache(void **state)
{
    sluice_rows *rows = NULL;
    st_row_set *places = NULL, *ids = NULL;
    (void)state;
    ASSERT_OK(sluice_rows_open(snapshot, "P", NULL, 0, &rows, &err));
    for (uint64_t key = 0; key < ROWS; key++)
        assert_int_equal(get_text(rows, key).length, TEXT_BYTES);
    sluice_rows_close(rows);
    ASSERT_OK(st_row_set_new(&places, &err));
    ASSERT_OK(st_row_set_new(&ids, &err));
    ASSERT_OK(st_row_set_add(places, 0, &err));
    ASSERT_OK(ad_row_ids(reader, places, ids, &err));
    assert_true(st_table_reader_unpacked(reader, 0) >= ALL_BYTES);
    st_row_set_free(places);
    st_row_set_free(ids);
}

static st_scan *open_detached(void)
{
    st_scan *scan = NULL;
    ASSERT_OK(st_scan_open_detached(snapshot->snapshot, reader->type, &(uint32_t){1}, 1, 0, false, NULL, &scan, &err));
    return scan;
}

/* Returns the decompressed bytes at the first batch. */
static uint64_t finish_scan(st_scan *scan)
{
    const st_batch *batch = NULL;
    uint64_t rows = 0;
    ASSERT_OK(st_scan_next(scan, &batch, &err));
    const uint64_t bytes = st_fragment_unpacked(batch->source);
    while (batch) {
        assert_memory_equal(batch->columns[0].data, text, sizeof text);
        rows += batch->rows;
        ASSERT_OK(st_scan_next(scan, &batch, &err));
    }
    assert_int_equal(rows, ROWS);
    st_scan_close(scan);
    return bytes;
}

static void detached_scans_use_the_cache_one_at_a_time(void **state)
{
    (void)state;
    for (unsigned round = 0; round < 2; round++) {
        assert_true(finish_scan(open_detached()) < ALL_BYTES / 4);
        renew_snapshot();
    }
    st_scan *first = open_detached();
    assert_true(finish_scan(open_detached()) < ALL_BYTES / 4);
    assert_true(finish_scan(first) >= ALL_BYTES);

    (void)pf_memory_advise(ALL_BYTES);
    assert_true(finish_scan(open_detached()) < ALL_BYTES / 4);
    (void)pf_memory_advise(TEXT_BYTES);
    renew_snapshot();
    assert_null(reader->opened[0].detached);
}

#define IN_GRAPH(name) cmocka_unit_test_setup_teardown(name, open_graph, close_graph)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_GRAPH(a_text_stays_until_its_handle_is_closed),
        IN_GRAPH(a_statement_keeps_its_columns_between_reads),
        IN_GRAPH(a_pass_over_few_rows_leaves_the_cache),
        IN_GRAPH(detached_scans_use_the_cache_one_at_a_time),
    };
    return cmocka_run_group_tests(tests, create_graph, remove_graph);
}

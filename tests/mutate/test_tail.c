/*
 * The tail of a table (store/state/tail.h). A handle that follows each commit has the same fragments as one that opens the graph
 * afterwards, and finds the same rows in them as a model.
 */
#include "mutate_fixture.h"
#include "store/diff/diff.h"
#include "store/read/memos.h"
#include "store/read/reader.h"
#include "store/state/tail.h"
#include "tests/support/graph_fixture.h"
#include "tests/support/seeds.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEYS 400
#define SCHEMA                                                                                                         \
    "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"a\":\"int64?\",\"b\":\"bool?\","             \
    "\"s\":\"string?\"}},\"Q\":{\"properties\":{\"n\":\"int64?\"}}}}"
enum { COLUMN_A = 1 };

typedef struct model {
    pf_sim_disk *disk;
    st_graph *graph;
    bool exists[KEYS];
    int64_t a[KEYS];
    pf_id commit[KEYS];
    int64_t next_key;
} model;

static int set_up(void **state)
{
    model *m = *state = calloc(1, sizeof *m);
    assert_non_null(m);
    m->disk = mutate_disk_with(1, SCHEMA);
    m->graph = mutate_open(m->disk);
    return 0;
}

static int tear_down(void **state)
{
    model *m = *state;
    mutate_expect_whole(m->graph);
    st_graph_close(m->graph);
    pf_sim_disk_free(m->disk);
    free(m);
    return 0;
}

static void put(model *m, int64_t key, int64_t a, int text_length)
{
    char text[ST_TAIL_BYTES];
    (void)snprintf(text, sizeof text,
                   "{\"op\":\"upsert\",\"node\":\"P\",\"set\":{\"id\":%lld,\"a\":%lld,\"b\":%s,\"s\":\"%*s\"}}\n",
                   (long long)key, (long long)a, key % 3 ? "true" : "null", text_length, "");
    const co_mutate_result result = mutate_text(m->graph, text);
    if (result.receipt.committed)
        m->commit[key] = result.receipt.commit;
    m->exists[key] = true;
    m->a[key] = a;
}

static void erase(model *m, int64_t key)
{
    char text[64];
    (void)snprintf(text, sizeof text, "{\"op\":\"delete\",\"node\":\"P\",\"key\":%lld}\n", (long long)key);
    if (m->exists[key])
        (void)mutate_text(m->graph, text);
    m->exists[key] = false;
}

static st_table_reader *open_reader(st_graph *graph, st_snapshot **ret_snapshot)
{
    sluice_error err = {0};
    st_table_reader *reader = NULL;
    const st_type_def *type = NULL;
    ASSERT_OK(st_snapshot_open(graph, NULL, NULL, ret_snapshot, &err));
    ASSERT_OK(st_snapshot_type(*ret_snapshot, "P", &type, &err));
    ASSERT_OK(st_table_reader_get(*ret_snapshot, type->table, &reader, &err));
    return reader;
}

static void expect_same_list(const st_table_list *followed, const st_table_list *fresh)
{
    assert_true(st_table_list_same(followed, fresh));
    for (uint32_t i = 0; i < fresh->count; i++) {
        const st_edit_add *a = &followed->fragments[i], *b = &fresh->fragments[i];
        assert_true(a->low == b->low && a->high == b->high && a->fragment.bytes == b->fragment.bytes);
        assert_int_equal(followed->dead_count[i], st_row_set_count(fresh->dead[i]));
        if (b->fragment.attached)
            assert_memory_equal(a->fragment.content, b->fragment.content, b->fragment.bytes);
    }
}

static void expect_keys(const model *m, st_table_reader *reader)
{
    sluice_error err = {0};
    for (int64_t key = 0; key <= m->next_key && key < KEYS; key++) {
        const st_column *sought = &(st_column){.type = ST_INT64, .length = 1, .values = &key};
        bool found = false;
        uint32_t fragment = 0;
        uint64_t position = 0;
        ASSERT_OK(st_table_find_key(reader, &sought, 1, 0, &found, &fragment, &position, &err));
        assert_int_equal(found, m->exists[key]);
    }
}

static void expect_equal_values(const model *m, st_table_reader *reader, int64_t a)
{
    sluice_error err = {0};
    const st_column *sought = &(st_column){.type = ST_INT64, .length = 1, .values = &a};
    const st_equality equality = {.columns = &(uint32_t){COLUMN_A}, .values = &sought, .count = 1};
    st_row_places places = {0};
    size_t count = 0;
    for (int64_t key = 0; key < KEYS; key++)
        count += m->exists[key] && m->a[key] == a;
    ASSERT_OK(st_select_equal(reader, &equality, &(st_effort){0}, &places, &err));
    assert_int_equal(places.count, count);
    free(places.items);
}

/* Each row has its value and the commit that wrote it last. */
static void expect_rows(const model *m, st_snapshot *snapshot, const st_table_reader *reader)
{
    sluice_error err = {0};
    int64_t rows = 0;
    for (uint32_t i = 0; i < reader->list.count; i++) {
        st_scan *scan = NULL;
        const st_batch *batch = NULL;
        ASSERT_OK(st_scan_open_fragment(snapshot, reader->type, NULL, 0, i, &scan, &err));
        do {
            ASSERT_OK(st_scan_next(scan, &batch, &err));
            for (uint64_t row = 0; batch && row < batch->rows; row++, rows++) {
                const int64_t key = ((const int64_t *)batch->columns[0].values)[row];
                assert_true(m->exists[key] && pf_id_equal(&batch->commits[row], &m->commit[key]));
                assert_int_equal(((const int64_t *)batch->columns[COLUMN_A].values)[row], m->a[key]);
                assert_int_equal(st_column_is_null(&batch->columns[2], row), key % 3 == 0);
            }
        } while (batch);
        st_scan_close(scan);
    }
    for (int64_t key = 0; key < KEYS; key++)
        rows -= m->exists[key];
    assert_int_equal(rows, 0);
}

/* Returns the number of fragments. */
static uint32_t check(const model *m, int64_t a)
{
    st_graph *other = mutate_open(m->disk);
    st_snapshot *followed = NULL, *fresh = NULL;
    st_table_reader *reader = open_reader(m->graph, &followed);
    const uint32_t count = reader->list.count;
    expect_same_list(&reader->list, &open_reader(other, &fresh)->list);
    expect_keys(m, reader);
    expect_equal_values(m, reader, a);
    expect_rows(m, followed, reader);
    st_snapshot_close(followed);
    st_snapshot_close(fresh);
    st_graph_close(other);
    return count;
}

static void inserted_rows_are_one_fragment(void **state)
{
    model *m = *state;
    for (; m->next_key < ST_FOLD_AT / 2 - 2; m->next_key++) {
        put(m, m->next_key, 7, 3);
        (void)mutate_text(m->graph, "{\"op\":\"insert\",\"node\":\"Q\"}\n"); /* takes a row id */
        assert_int_equal(check(m, 7), 1);
    }
    erase(m, 2);
    assert_int_equal(check(m, 7), 1);
    put(m, 1, 8, 3);
    assert_int_equal(check(m, 7), 2);
}

static void a_full_tail_is_followed_by_another(void **state)
{
    model *m = *state;
    for (; m->next_key < 9; m->next_key++)
        put(m, m->next_key, 7, ST_TAIL_BYTES / 4);
    assert_int_equal(check(m, 7), 3);
}

static void an_open_snapshot_keeps_its_length(void **state)
{
    model *m = *state;
    st_snapshot *snapshot = NULL;
    for (; m->next_key < 3; m->next_key++)
        put(m, m->next_key, 7, 3);
    const model before = *m;
    st_table_reader *reader = open_reader(m->graph, &snapshot);
    put(m, m->next_key++, 7, 3);
    erase(m, 0);
    (void)check(m, 7);
    expect_keys(&before, reader);
    expect_rows(&before, snapshot, reader);
    st_snapshot_close(snapshot);
}

static void a_diff_reads_only_the_rows_that_a_tail_has_gained_or_lost(void **state)
{
    model *m = *state;
    sluice_error err = {0};
    for (put(m, m->next_key++, 7, 3); m->next_key < 8; m->next_key++) {
        st_snapshot *before = NULL, *after = NULL;
        st_diff_rows rows = {0};
        const bool erases = m->next_key % 3 == 0;
        const uint64_t table = open_reader(m->graph, &before)->table;
        put(m, m->next_key, 7, 3);
        if (erases)
            erase(m, m->next_key - 2);
        (void)open_reader(m->graph, &after);
        ASSERT_OK(st_diff_candidates(before, after, table, &rows, &err));
        assert_int_equal(st_row_set_count(rows.from), erases);
        assert_int_equal(st_row_set_count(rows.to), 1);
        st_diff_rows_free(&rows);
        st_snapshot_close(before);
        st_snapshot_close(after);
    }
}

static void random_commits_leave_the_same_list_in_every_handle(void **state)
{
    model *m = *state;
    uint64_t random = test_seed();
    while (m->next_key < KEYS) {
        const uint64_t choice = fixture_random(&random) % 16;
        const int64_t a = (int64_t)(fixture_random(&random) % 8);
        const int64_t key = m->next_key - (int64_t)(fixture_random(&random) % (uint64_t)(m->next_key / 8 + 1));
        if (choice == 0)
            erase(m, key);
        else if (choice == 1)
            put(m, key, a, 1);
        else
            put(m, m->next_key++, a, choice == 2 ? (int)ST_TAIL_BYTES / 3 : (int)choice - 3);
        if (fixture_random(&random) % 3 == 0)
            (void)check(m, a);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(inserted_rows_are_one_fragment, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_full_tail_is_followed_by_another, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_open_snapshot_keeps_its_length, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_diff_reads_only_the_rows_that_a_tail_has_gained_or_lost, set_up, tear_down),
        cmocka_unit_test_setup_teardown(random_commits_leave_the_same_list_in_every_handle, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

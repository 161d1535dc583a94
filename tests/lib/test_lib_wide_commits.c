/*
 * A small commit does not pay for the other types of its graph.
 */
#include "lib/handle.h"
#include "lib_fixture.h"
#include "tests/support/folder.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROOM 80u
#define KIB  UINT64_C(1024)

/* One commit gives each type its rows. */
static sluice_graph *create(const char *path, unsigned types, unsigned rows)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *text = malloc((size_t)types * rows * ROOM), *at = text;
    assert_non_null(text);
    for (unsigned i = 0; i < types; i++)
        at += snprintf(at, ROOM, "%s\"T%u\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}%s",
                       i ? "," : "{\"nodes\":{", i, i + 1 < types ? "" : "}}");
    ASSERT_OK(sluice_create(path, text, strlen(text), SLUICE_OPTIMISTIC, &graph, &err));
    at = text;
    for (unsigned i = 0; i < types * rows; i++)
        at += snprintf(at, ROOM, "{\"op\":\"insert\",\"node\":\"T%u\",\"key\":%u}\n", i % types, i);
    assert_true(lib_commit(graph, text).acknowledged);
    free(text);
    return graph;
}

static pf_counters insert(sluice_graph *graph, const char *type, int key)
{
    char line[ROOM];
    pf_volume *volume = st_graph_volume(graph->graph);
    (void)snprintf(line, sizeof line, "{\"op\":\"insert\",\"node\":\"%s\",\"key\":%d}", type, key);
    pf_volume_counters_reset(volume);
    assert_true(lib_commit(graph, line).acknowledged);
    return *pf_volume_counters(volume);
}

static pf_counters insert_once(const char *path, const char *type, int key)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    ASSERT_OK(sluice_open(path, SLUICE_WRITE, &graph, &err));
    const pf_counters counters = insert(graph, type, key);
    sluice_close(graph);
    return counters;
}

static void only_the_first_process_to_write_a_type_reads_a_commit_to_all_types(void **state)
{
    enum { TYPES = 20, ROWS = 2000 };
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    char *path = test_path(fixture->folder, "wide");
    sluice_graph *graph = create(path, TYPES, ROWS);
    (void)insert(graph, "T1", -1);                           /* starts a segment */
    assert_int_equal(insert(graph, "T3", -1).file_syncs, 1); /* a handle that has the record compacts nothing */
    sluice_close(graph);
    const pf_counters first = insert_once(path, "T0", -1), second = insert_once(path, "T0", -2);
    assert_true(second.bytes_read + 512 * KIB < first.bytes_read);
    assert_true(second.file_syncs < first.file_syncs);
    ASSERT_OK(sluice_open(path, SLUICE_READ, &graph, &err));
    assert_int_equal(lib_count(graph, "T0"), ROWS + 2);
    for (const char *const *key = (const char *const[]){"-1", "-2", "20", NULL}; *key; key++) {
        char *row = lib_get(graph, "T0", *key);
        assert_non_null(row);
        sluice_free(row);
    }
    sluice_close(graph);
    free(path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_the_first_process_to_write_a_type_reads_a_commit_to_all_types,
                                        lib_fixture_make, lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

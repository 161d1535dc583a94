/*
 * A small commit costs the same in a graph of many types: what it reads and writes, what its handle keeps, and how
 * often it allocates under the publish lock.
 */
#include "lib/handle.h"
#include "lib_fixture.h"
#include "locks/oslock.h"
#include "tests/support/folder.h"
#include <malloc.h>
#include <stdio.h>
#include <stdlib.h>

#define TYPES 40u

static lk_lockfile *watched;       /* NULL: nothing is counted */
static const pf_counters *written; /* what follows the write of the record overlaps its flush, and is not counted */
static unsigned under_lock;
static size_t in_use;

static void *count(void *block)
{
    bool is_free = true;
    if (watched && written->writes == 0)
        assert_int_equal(lk_is_free(watched, LK_BYTE_PUBLISH, 1, &is_free, NULL), SLUICE_OK);
    under_lock += !is_free;
    in_use += malloc_usable_size(block);
    return block;
}

static void *allocate(void *context, size_t size, size_t alignment)
{
    (void)context;
    return count(aligned_alloc(alignment, (size + alignment - 1) / alignment * alignment));
}

static void *reallocate(void *context, void *block, size_t size)
{
    (void)context;
    in_use -= malloc_usable_size(block);
    return count(realloc(block, size));
}

static void release(void *context, void *block)
{
    (void)context;
    in_use -= malloc_usable_size(block);
    free(block);
}

static int make_graph(void **state)
{
    sluice_error err = {0};
    pf_buffer schema = {0};
    assert_int_equal(lib_fixture_make(state), 0);
    lib_fixture *fixture = *state;
    sluice_close(fixture->graph);
    free(fixture->path);
    fixture->path = test_path(fixture->folder, "many");
    for (unsigned i = 0; i < TYPES; i++)
        ASSERT_OK(pf_buffer_append_format(
            &schema, &err, "%s\"T%u\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"s\":\"string?\"}}",
            i ? "," : "{\"nodes\":{", i));
    ASSERT_OK(pf_buffer_append_text(&schema, "}}", &err));
    ASSERT_OK(sluice_create(fixture->path, (const char *)schema.data, schema.length, SLUICE_OPTIMISTIC, &fixture->graph,
                            &err));
    pf_buffer_free(&schema);
    return 0;
}

static void insert(sluice_graph *graph, unsigned type, unsigned key)
{
    char line[128];
    (void)snprintf(line, sizeof line, "{\"op\":\"insert\",\"node\":\"T%u\",\"key\":%u}\n", type, key);
    assert_true(lib_commit(graph, line).acknowledged);
}

static void under_the_publish_lock_only_the_next_state_is_allocated(void **state)
{
    enum { COMMITS = 20 };
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    lk_lockfile *locks = NULL;
    insert(fixture->graph, 0, COMMITS);
    ASSERT_OK(lk_lockfile_open(st_graph_volume(fixture->graph->graph), "branches/1/locks", &locks, &err));
    written = pf_volume_counters(st_graph_volume(fixture->graph->graph));
    watched = locks;
    for (unsigned i = 0; i < COMMITS; i++) {
        pf_volume_counters_reset(st_graph_volume(fixture->graph->graph));
        insert(fixture->graph, i, i);
    }
    watched = NULL;
    lk_lockfile_close(locks);
    print_message("%u allocations a commit\n", under_lock / COMMITS);
    assert_in_range(under_lock, 1, 18 * COMMITS);
}

static void commits_that_go_round_the_types_read_no_history_and_write_little(void **state)
{
    enum { COMMITS = 50 * TYPES };
    lib_fixture *fixture = *state;
    const pf_counters *made = pf_volume_counters(st_graph_volume(fixture->graph->graph));
    for (unsigned i = 0; i < COMMITS; i++)
        insert(fixture->graph, i % TYPES, i);
    print_message("a commit reads %llu bytes and writes %llu\n", (unsigned long long)made->bytes_read / COMMITS,
                  (unsigned long long)made->bytes_written / COMMITS);
    assert_in_range(made->reads, 1, 11 * COMMITS);
    assert_in_range(made->bytes_written, 1, COMMITS * UINT64_C(32768)); /* the zeros of segments are half of it */
}

static void two_handles_in_turns_see_every_type_as_a_fresh_one_does(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_graph *graphs[3] = {fixture->graph};
    uint64_t rows[TYPES] = {0};
    unsigned seed = 1;
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &graphs[1], &err));
    for (unsigned i = 1; i <= 600; i++) {
        unsigned type = (unsigned)rand_r(&seed) % (i % 2 ? TYPES : 3);
        insert(graphs[rand_r(&seed) % 2], type, i);
        rows[type]++;
        if (i % 50 != 0)
            continue;
        ASSERT_OK(sluice_open(fixture->path, SLUICE_READ, &graphs[2], &err));
        for (unsigned k = 0; k < 3 * TYPES; k++) {
            char name[16];
            (void)snprintf(name, sizeof name, "T%u", k % TYPES);
            assert_int_equal(lib_count(graphs[k / TYPES], name), rows[k % TYPES]);
        }
        sluice_close(graphs[2]);
    }
    sluice_close(graphs[1]);
}

static void generations_whose_edits_are_folded_are_not_kept(void **state)
{
    lib_fixture *fixture = *state;
    size_t before = in_use;
    for (unsigned i = 0; i < 1000; i++) /* four megabytes of them */
        insert(fixture->graph, 0, i);
    assert_in_range(in_use - before, 1, 2u << 20);
}

static void large_rows_that_lie_in_records_are_kept_up_to_a_bound(void **state)
{
    lib_fixture *fixture = *state;
    static char line[30000];
    size_t before = in_use;
    for (unsigned i = 0; i < 31 * TYPES; i++) { /* forty megabytes, of which none is folded */
        (void)snprintf(line, sizeof line,
                       "{\"op\":\"insert\",\"node\":\"T%u\",\"key\":%u,\"set\":{\"s\":\"%028000d\"}}\n", i % TYPES, i,
                       0);
        assert_true(lib_commit(fixture->graph, line).acknowledged);
    }
    assert_in_range(in_use - before, 1, 34u << 20);
}

#define IN_GRAPH(name) cmocka_unit_test_setup_teardown(name, make_graph, lib_fixture_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_GRAPH(under_the_publish_lock_only_the_next_state_is_allocated),
        IN_GRAPH(commits_that_go_round_the_types_read_no_history_and_write_little),
        IN_GRAPH(two_handles_in_turns_see_every_type_as_a_fresh_one_does),
        IN_GRAPH(generations_whose_edits_are_folded_are_not_kept),
        IN_GRAPH(large_rows_that_lie_in_records_are_kept_up_to_a_bound),
    };
    if (sluice_set_allocator(&(sluice_allocator){NULL, allocate, reallocate, release}, NULL) != SLUICE_OK)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

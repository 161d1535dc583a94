/*
 * A lack of memory is never taken for damage or for an absence: whichever allocation of an operation is refused, it fails
 * with RESOURCE_LIMIT or does without, and the graph keeps every row. Each allocation of a recovery is tried, and a seeded
 * sample of the others'; all with SLUICE_LONG.
 */
#include "lib_fixture.h"
#include "platform/failpoint.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"
#include "tests/support/sample.h"
#include "tests/support/seeds.h"
#include <signal.h>
#include <sluice/call.h>
#include <sluice/hooks.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SLOWER (test_is_sampled() ? 7u : 1u)
#define MERGE  "{\"source\":\"b\"}"

static unsigned countdown; /* the allocation that takes it to 0 is refused */

static bool refuses(void)
{
    return countdown > 0 && --countdown == 0;
}

static void *allocate(void *context, size_t size, size_t alignment)
{
    void *block = NULL;
    (void)context;
    return refuses() || posix_memalign(&block, alignment < sizeof block ? sizeof block : alignment, size) ? NULL
                                                                                                          : block;
}

static void *reallocate(void *context, void *block, size_t size)
{
    (void)context;
    return refuses() ? NULL : realloc(block, size);
}

static void release(void *context, void *block)
{
    (void)context;
    free(block);
}

static void die_when_armed(void *context, pf_failpoint point)
{
    (void)context;
    if (point == PF_FP_ARM_AFTER)
        (void)raise(SIGKILL);
}

static int load_and_die(void *context)
{
    const lib_fixture *fixture = context;
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    const sluice_input input = {.type = "Person", .path = test_path(fixture->folder, "people.csv")};
    FILE *csv = fopen(input.path, "w");
    assert_true(csv && fputs("id,name\n1,a\n2,b\n", csv) >= 0 && fclose(csv) == 0);
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &graph, &err));
    pf_failpoints_watch(die_when_armed, NULL);
    return (int)sluice_load(graph, &input, 1, SLUICE_LOAD_UPSERT, NULL, NULL, &err);
}

static sluice_status call(const char *path, const char *operation, const char *request, sluice_error *err)
{
    const sluice_call_options options = {.size = sizeof options, .path = path};
    return sluice_call(NULL, operation, request, &options, NULL, NULL, err);
}

/* False: the operation made fewer allocations. Afterwards the branch b is merged, so that main has all four rows. */
static bool try_on_a_copy(const char *original, const char *operation, const char *request, unsigned refused)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *folder = test_folder_make(), *path = test_path(folder, "g");
    test_copy(original, path);
    countdown = refused;
    sluice_status status = call(path, operation, request, &err);
    const bool reached = countdown == 0;
    countdown = 0;
    if (status == SLUICE_OK || status == SLUICE_RESOURCE_LIMIT)
        status = call(path, "merge", MERGE, &err);
    if (status == SLUICE_OK)
        status = call(path, "verify", NULL, &err);
    if (status != SLUICE_OK)
        fail_msg("allocation %u of %s: %s %s", refused, operation, sluice_status_name(status), err.text);
    ASSERT_OK(sluice_open(path, SLUICE_READ, &graph, &err));
    if (lib_count(graph, "Person") != 4)
        fail_msg("allocation %u of %s: rows are lost", refused, operation);
    sluice_close(graph);
    free(path);
    test_folder_remove(folder);
    return reached;
}

static void sweep(const lib_fixture *fixture, const char *operation, const char *request, unsigned stride)
{
    stride = getenv("SLUICE_LONG") ? 1 : stride * SLOWER;
    unsigned refused = 1 + (unsigned)(test_seed() % stride);
    while (try_on_a_copy(fixture->path, operation, request, refused))
        refused += stride;
    print_message("%s: about %u allocations\n", operation, refused);
    assert_true(refused > 30);
}

/* One row on main, one on the branch b, and two in the intent of a load that died. */
static int make_graph(void **state)
{
    sluice_error err = {0};
    lib_fixture_make(state);
    lib_fixture *fixture = *state;
    (void)lib_commit(fixture->graph, "{\"op\":\"insert\",\"node\":\"Person\",\"set\":{\"id\":3}}");
    ASSERT_OK(sluice_branch_create(fixture->graph, "b", NULL, &err));
    sluice_close(fixture->graph);
    fixture->graph = NULL;
    ASSERT_OK(call(fixture->path, "query", "{\"branch\":\"b\",\"query\":\"CREATE (:Person {id: 4})\"}", &err));
    test_child_expect_signal(test_child(load_and_die, fixture), SIGKILL);
    return 0;
}

static void a_recovery_leaves_the_write_to_the_next(void **state)
{
    sweep(*state, "recover", NULL, 1);
}

static void other_operations_lose_nothing(void **state)
{
    static const char *const calls[][2] = {
        {"gc", "{\"keep\":1}"},
        {"optimize", NULL},
        {"merge", MERGE},
        {"revert", "{\"to\":\"head\"}"},
        {"query", "{\"query\":\"MATCH (p:Person {id: 3}) SET p.age = 1 CREATE (p)-[:KNOWS]->(p) RETURN p\"}"},
        {"branch_create", "{\"name\":\"c\"}"},
        {"checkpoint_create", "{\"name\":\"c\"}"},
        {"diff", "{\"from\":\"main\",\"to\":\"b\"}"},
        {"show", "{\"commit\":\"b\"}"},
        {"branch_list", NULL},
        {"log", NULL},
        {"status", NULL}};
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    ASSERT_OK(call(fixture->path, "recover", NULL, &err));
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        sweep(fixture, calls[i][0], calls[i][1], 101);
}

/* One warning is the binder's, and reaches the check as an event. */
static void a_strict_write_stays_refused(void **state)
{
    const lib_fixture *fixture = *state;
    char *path = test_path(fixture->folder, "open"), *rows = test_path(fixture->folder, "tags.csv"), request[4200];
    const unsigned stride = getenv("SLUICE_LONG") ? 1 : 29 * SLOWER;
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    FILE *csv = fopen(rows, "w");
    assert_true(csv && fputs("id\n1\n", csv) >= 0 && fclose(csv) == 0);
    ASSERT_OK(sluice_create(path, "{\"open\":true}", strlen("{\"open\":true}"), SLUICE_OPTIMISTIC, &graph, &err));
    sluice_close(graph);
    ASSERT_OK(call(path, "query", "{\"query\":\"CREATE (:Tag)\"}", &err));
    (void)snprintf(request, sizeof request, "{\"inputs\":[\"Tags=%s\"],\"strict\":true}", rows);
    bool reached = true;
    for (unsigned refused = 1 + (unsigned)(test_seed() % stride); reached; refused += stride) {
        char *folder = test_folder_make(), *copy = test_path(folder, "g");
        test_copy(path, copy); /* each failed load leaves a directory for gc, which costs the next one allocations */
        countdown = refused;
        const sluice_status status = call(copy, "load", request, &err);
        reached = countdown == 0;
        countdown = 0;
        free(copy);
        test_folder_remove(folder);
        if (status != SLUICE_CONSTRAINT_CHECK && !(reached && status == SLUICE_RESOURCE_LIMIT))
            fail_msg("allocation %u: %s %s", refused, sluice_status_name(status), err.text);
    }
    assert_string_equal(sluice_error_reason(&err), "strict");
    free(rows);
    free(path);
}

/* A listing reads the ref of a damaged branch again, to learn whether the branch was deleted meanwhile. */
static void a_damaged_branch_stays_in_the_listings(void **state)
{
    static const char *const listings[] = {"branch_list", "status"};
    const lib_fixture *fixture = *state;
    const sluice_call_options options = {.size = sizeof options, .path = fixture->path};
    char *log = test_path(fixture->path, "branches/2/log");
    test_folder_remove(log);
    for (size_t i = 0; i < sizeof listings / sizeof *listings; i++) {
        bool reached = true;
        for (unsigned refused = 1; reached; refused++) {
            sluice_error err = {0};
            char *result = NULL;
            countdown = refused;
            const sluice_status status = sluice_call(NULL, listings[i], NULL, &options, &result, NULL, &err);
            reached = countdown == 0;
            countdown = 0;
            const bool listed = status == SLUICE_OK && strstr(result, "\"b\"") && strstr(result, "\"damaged\":true");
            if (!listed && !(reached && status == SLUICE_RESOURCE_LIMIT))
                fail_msg("allocation %u of %s: %s", refused, listings[i], status == SLUICE_OK ? result : err.text);
            sluice_free(result);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_recovery_leaves_the_write_to_the_next, make_graph, lib_fixture_free),
        cmocka_unit_test_setup_teardown(other_operations_lose_nothing, make_graph, lib_fixture_free),
        cmocka_unit_test_setup_teardown(a_strict_write_stays_refused, lib_fixture_make, lib_fixture_free),
        cmocka_unit_test_setup_teardown(a_damaged_branch_stays_in_the_listings, make_graph, lib_fixture_free)};
    if (sluice_set_allocator(&(sluice_allocator){NULL, allocate, reallocate, release}, NULL) != SLUICE_OK)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

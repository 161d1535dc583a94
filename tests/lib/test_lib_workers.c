/*
 * A commit of parts on workers, through the C interface. tests/python/test_parts_workers.py has the failures.
 */
#include "lib_fixture.h"
#include <stdio.h>
#include <string.h>

#define TASKS_MAX 8u

static sluice_error err;

typedef struct scheduler {
    sluice_graph *worker;
    char *results[TASKS_MAX];
    unsigned calls, last_call; /* which refuses; 0: none does */
    bool cancels;
} scheduler;

static bool always(void *context)
{
    (void)context;
    return true;
}

/* Answers only the last task of each call. */
static bool map(void *context, const char *const *tasks, size_t count, const char **results)
{
    scheduler *own = context;
    const sluice_call_options options = {.size = sizeof options, .cancelled = own->cancels ? always : NULL};
    char **result = &own->results[own->calls++ % TASKS_MAX];

    sluice_free(*result);
    ASSERT_OK(sluice_parts_run(own->worker, tasks[count - 1], NULL, &options, result, &err));
    results[0] = *result;
    return own->calls != own->last_call;
}

static char *stage(const lib_fixture *fixture, sluice_parts *parts, uint64_t number, const char *type, const char *rows)
{
    char path[4096], *result = NULL;
    (void)snprintf(path, sizeof path, "%s/rows.csv", fixture->folder);
    FILE *file = fopen(path, "w");
    assert_true(file && fputs(rows, file) >= 0 && fclose(file) == 0);
    const sluice_input input = {.type = type, .path = path};
    const sluice_call_options options = {.size = sizeof options, .inputs = &input, .input_count = 1};
    ASSERT_OK(sluice_parts_stage(fixture->graph, sluice_parts_ticket(parts), number, NULL, &options, &result, &err));
    return result;
}

static void a_commit_can_be_stopped_and_repeated(void **state)
{
    const lib_fixture *fixture = *state;
    scheduler own = {.last_call = 2};
    sluice_parts *parts;
    char *report;

    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &own.worker, &err));
    ASSERT_OK(sluice_parts_begin(fixture->graph, NULL, NULL, SLUICE_PARTS_UNKNOWN, &parts, &err));
    char *people = stage(fixture, parts, 0, "Person", "id\n1\n2\n");
    char *edges = stage(fixture, parts, 1, "KNOWS", "from,to\n1,2\n");
    const char *const results[] = {people, edges}, *request = "{\"parts\":2,\"index\":true}";
    ASSERT_FAILS(SLUICE_USAGE, sluice_parts_commit(parts, results, 1, NULL, NULL, NULL, &err));
    ASSERT_FAILS(SLUICE_CANCELLED, sluice_parts_commit_with(parts, results, 2, map, &own, request, NULL, NULL, &err));
    own.cancels = true;
    ASSERT_FAILS(SLUICE_CANCELLED, sluice_parts_commit_with(parts, results, 2, map, &own, request, NULL, NULL, &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(own.calls, 3);
    assert_int_equal(lib_count(fixture->graph, "Person"), 0);

    own.cancels = false;
    ASSERT_OK(sluice_parts_commit_with(parts, results, 2, map, &own, request, NULL, &report, &err));
    assert_non_null(strstr(report, "\"rows\":{\"Person\":2,\"KNOWS\":1}"));
    sluice_parts_close(parts);
    ASSERT_OK(sluice_call(fixture->graph, "verify", NULL, NULL, NULL, NULL, &err));
    sluice_close(own.worker);
    for (unsigned i = 0; i < TASKS_MAX; i++)
        sluice_free(own.results[i]);
    sluice_free(people);
    sluice_free(edges);
    sluice_free(report);
}

static void maintenance_can_be_stopped_and_repeated(void **state)
{
    const lib_fixture *fixture = *state;
    scheduler own = {.last_call = 1};
    char *report;

    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &own.worker, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_maintain_with(NULL, "index", map, &own, NULL, NULL, NULL, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_maintain_with(fixture->graph, NULL, map, &own, NULL, NULL, NULL, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_maintain_with(fixture->graph, "gc", map, &own, NULL, NULL, &report, &err));
    assert_null(report);
    ASSERT_FAILS(SLUICE_CANCELLED, sluice_maintain_with(fixture->graph, "optimize", map, &own, NULL, NULL, NULL, &err));
    ASSERT_OK(sluice_maintain_with(fixture->graph, "optimize", NULL, NULL, NULL, NULL, NULL, &err));
    ASSERT_OK(sluice_maintain_with(fixture->graph, "optimize", map, &own, NULL, NULL, &report, &err));
    assert_int_equal(own.calls, 2);
    assert_non_null(strstr(report, "\"Person\":{\"before\""));
    sluice_close(own.worker);
    for (unsigned i = 0; i < TASKS_MAX; i++)
        sluice_free(own.results[i]);
    sluice_free(report);
}

static void only_tasks_are_run(void **state)
{
    const lib_fixture *fixture = *state;
    const char *const texts[] = {NULL, "", "{}", "{\"format\":\"sluice-task/1\"}"};
    char *result;

    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        ASSERT_FAILS(SLUICE_USAGE, sluice_parts_run(fixture->graph, texts[i], NULL, NULL, &result, &err));
        assert_null(result);
    }
    ASSERT_FAILS(SLUICE_USAGE, sluice_parts_run(NULL, "{}", NULL, NULL, &result, &err));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_commit_can_be_stopped_and_repeated, lib_fixture_make, lib_fixture_free),
        cmocka_unit_test_setup_teardown(maintenance_can_be_stopped_and_repeated, lib_fixture_make, lib_fixture_free),
        cmocka_unit_test_setup_teardown(only_tasks_are_run, lib_fixture_make, lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Loads in parts through the C interface. tests/python/test_parts.py has the constraints and the cluster.
 */
#include "lib_fixture.h"
#include "platform/failpoint.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static sluice_error err;

static sluice_status stage(const lib_fixture *fixture, const char *ticket, uint64_t number, const char *type,
                           const char *rows, char **ret_result)
{
    char path[4096];
    (void)snprintf(path, sizeof path, "%s/rows.txt", fixture->folder);
    FILE *file = fopen(path, "w");
    assert_true(file && fputs(rows, file) >= 0 && fclose(file) == 0);
    const sluice_input input = {.type = type, .path = path};
    const sluice_call_options options = {.size = sizeof options, .inputs = &input, .input_count = 1};
    sluice_graph *worker;
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &worker, &err));
    sluice_status status =
        sluice_parts_stage(worker, ticket, number, "{\"format\":\"csv\"}", &options, ret_result, &err);
    sluice_close(worker);
    return status;
}

static void parts_are_checked_together_and_committed_once(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_parts *parts;
    char *people, *edges, *dangling, *result;
    ASSERT_OK(sluice_parts_begin(fixture->graph, NULL, NULL, 2, &parts, &err));
    const char *ticket = sluice_parts_ticket(parts);
    ASSERT_OK(stage(fixture, ticket, 1, "Person", "id\n1\n2\n", &people));
    ASSERT_OK(stage(fixture, ticket, 0, "KNOWS", "from,to\n1,2\n2,3\n", &dangling));
    ASSERT_OK(stage(fixture, ticket, 0, "KNOWS", "from,to\n1,2\n", &edges));
    ASSERT_FAILS(SLUICE_CONSTRAINT_TYPE, stage(fixture, ticket, 1, "Person", "id\nx\n", &result));
    assert_null(result);

    ASSERT_FAILS(SLUICE_CONSTRAINT_ENDPOINT,
                 sluice_parts_commit(parts, (const char *[]){people, dangling}, 2, NULL, NULL, NULL, &err));
    assert_non_null(strstr(err.text, "rows.txt: row 2: column to: there is no Person with the key \"3\""));
    assert_int_equal(lib_count(fixture->graph, "Person"), 0);

    pid_t child = fork(); /* its close must not end the parent's load */
    if (child == 0) {
        sluice_parts_close(parts);
        _exit(0);
    }
    assert_int_equal(waitpid(child, NULL, 0), child);

    const char *results[] = {people, edges};
    ASSERT_OK(sluice_parts_commit(parts, results, 2, "{\"index\":true}", NULL, &result, &err));
    assert_non_null(strstr(result, "\"rows\":{\"KNOWS\":1,\"Person\":2}"));
    ASSERT_FAILS(SLUICE_USAGE, sluice_parts_commit(parts, results, 2, NULL, NULL, NULL, &err));
    sluice_parts_close(parts);
    ASSERT_OK(sluice_call(fixture->graph, "verify", NULL, NULL, NULL, NULL, &err));
    assert_int_equal(lib_count(fixture->graph, "KNOWS"), 1);
    char *texts[] = {people, edges, dangling, result};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        sluice_free(texts[i]);
}

static void truncated_texts_and_missing_arguments_are_refused(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_parts *parts;
    char *people, *none, text[4096];
    ASSERT_FAILS(SLUICE_USAGE, sluice_parts_begin(fixture->graph, NULL, NULL, 0, &parts, &err));
    ASSERT_FAILS(SLUICE_NOT_FOUND, sluice_parts_begin(fixture->graph, "absent", NULL, 1, &parts, &err));
    assert_null(parts);
    ASSERT_OK(sluice_parts_begin(fixture->graph, NULL, NULL, 1, &parts, &err));
    ASSERT_OK(stage(fixture, sluice_parts_ticket(parts), 0, "Person", "id\n1\n", &people));
    for (int length = 0; length < (int)strlen(people); length += 37) {
        (void)snprintf(text, sizeof text, "%.*s", length, people);
        ASSERT_FAILS(SLUICE_USAGE, sluice_parts_commit(parts, (const char *[]){text}, 1, NULL, NULL, NULL, &err));
        ASSERT_FAILS(SLUICE_USAGE, stage(fixture, text, 0, "Person", "id\n1\n", &none));
    }
    ASSERT_FAILS(SLUICE_USAGE, stage(fixture, NULL, 0, "Person", "id\n1\n", &none));
    ASSERT_FAILS(SLUICE_USAGE, sluice_parts_stage(NULL, "", 0, NULL, NULL, &none, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_parts_commit(parts, NULL, 1, NULL, NULL, NULL, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_parts_commit(NULL, NULL, 0, NULL, NULL, NULL, &err));
    sluice_free(people);
    sluice_parts_close(parts);
    sluice_parts_close(NULL);
}

static void count_down_and_die(void *context, pf_failpoint point)
{
    (void)point;
    if (--*(unsigned *)context == 0)
        (void)raise(SIGKILL);
}

/* Two notes, which have no key that could refuse a second copy. `steps` 0: to the end. */
static void load_notes(const lib_fixture *fixture, const char *operation, unsigned steps)
{
    sluice_graph *graph;
    sluice_parts *parts;
    char *results[2];
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &graph, &err));
    ASSERT_OK(sluice_parts_begin(graph, NULL, operation, 2, &parts, &err));
    for (unsigned i = 0; i < 2; i++)
        ASSERT_OK(stage(fixture, sluice_parts_ticket(parts), i, "Note", "text\nx\n", &results[i]));
    pf_failpoints_watch(steps ? count_down_and_die : NULL, &steps);
    ASSERT_OK(sluice_parts_commit(parts, (const char *[]){results[0], results[1]}, 2, NULL, NULL, NULL, &err));
    sluice_parts_close(parts);
    pf_failpoints_watch(NULL, NULL);
    sluice_close(graph);
    sluice_free(results[0]);
    sluice_free(results[1]);
}

static void a_driver_killed_in_its_commit_loads_all_or_nothing_and_may_repeat(void **state)
{
    const lib_fixture *fixture = *state;
    uint64_t rows = 0, outcomes[2] = {0};
    int status = SIGKILL;
    for (unsigned steps = 1; status != 0; steps += getenv("SLUICE_LONG") ? 1 : 9, rows += 2) {
        char operation[SLUICE_ID_TEXT];
        (void)snprintf(operation, sizeof operation, "00000000-0000-4000-8000-%012u", steps);
        pid_t child = fork();
        if (child == 0) {
            load_notes(fixture, operation, steps);
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(status == 0 || status == SIGKILL);
        ASSERT_OK(sluice_call(fixture->graph, "gc", NULL, NULL, NULL, NULL, &err));
        uint64_t added = lib_count(fixture->graph, "Note") - rows;
        assert_true(added == 0 || added == 2);
        outcomes[added / 2] += status != 0;
        load_notes(fixture, operation, 0);
        assert_int_equal(lib_count(fixture->graph, "Note"), rows + 2);
    }
    assert_true(outcomes[0] > 0 && outcomes[1] > 0);
    ASSERT_OK(sluice_call(fixture->graph, "verify", NULL, NULL, NULL, NULL, &err));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(parts_are_checked_together_and_committed_once, lib_fixture_make,
                                        lib_fixture_free),
        cmocka_unit_test_setup_teardown(truncated_texts_and_missing_arguments_are_refused, lib_fixture_make,
                                        lib_fixture_free),
        cmocka_unit_test_setup_teardown(a_driver_killed_in_its_commit_loads_all_or_nothing_and_may_repeat,
                                        lib_fixture_make, lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

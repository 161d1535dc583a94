/*
 * A lack of memory says nothing about a dead writer's intent: whichever allocation of a recovery is refused, the next
 * recovery completes the write.
 */
#include "lib_fixture.h"
#include "platform/failpoint.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"
#include "tests/support/sample.h"
#include <signal.h>
#include <sluice/call.h>
#include <sluice/hooks.h>
#include <stdio.h>
#include <stdlib.h>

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

static sluice_status call(const char *path, const char *operation, sluice_error *err)
{
    const sluice_call_options options = {.size = sizeof options, .path = path};
    return sluice_call(NULL, operation, NULL, &options, NULL, NULL, err);
}

/* False: the recovery made fewer allocations. */
static bool recover_a_copy(const char *original, unsigned refused)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *folder = test_folder_make(), *path = test_path(folder, "g");
    test_copy(original, path);
    countdown = refused;
    const sluice_status status = call(path, "recover", &err);
    const bool reached = countdown == 0;
    countdown = 0;
    if (status != SLUICE_OK && status != SLUICE_RESOURCE_LIMIT)
        fail_msg("allocation %u: %s %s", refused, sluice_status_name(status), err.text);
    ASSERT_OK(call(path, "recover", &err));
    ASSERT_OK(call(path, "verify", &err));
    ASSERT_OK(sluice_open(path, SLUICE_READ, &graph, &err));
    if (lib_count(graph, "Person") != 2)
        fail_msg("allocation %u: the load is lost", refused);
    sluice_close(graph);
    free(path);
    test_folder_remove(folder);
    return reached;
}

static void a_recovery_without_memory_leaves_the_write_to_the_next(void **state)
{
    lib_fixture *fixture = *state;
    unsigned refused = 1;
    sluice_close(fixture->graph);
    fixture->graph = NULL;
    test_child_expect_signal(test_child(load_and_die, fixture), SIGKILL);
    while (!sanitized_sample_has(refused, 16) || recover_a_copy(fixture->path, refused))
        refused++;
    assert_true(refused > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(
        a_recovery_without_memory_leaves_the_write_to_the_next, lib_fixture_make, lib_fixture_free)};
    if (sluice_set_allocator(&(sluice_allocator){NULL, allocate, reallocate, release}, NULL) != SLUICE_OK)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Work is linear in branches and types, what branches share is checked once, and descriptors are bounded.
 */
#include "lib/handle.h"
#include "lib_fixture.h"
#include "locks/oslock.h"
#include "store/verify/verify.h"
#include "tests/support/folder.h"
#include <sluice/call.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>

#define FEW 10u

static struct rlimit original;

static unsigned descriptors(void)
{
    unsigned count = 0;
    for (int fd = 0; fd < 1024; fd++)
        count += fstat(fd, &(struct stat){0}) == 0;
    return count;
}

static void limit_descriptors(rlim_t most)
{
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &(struct rlimit){most, original.rlim_max}), 0);
}

static int free_fixture(void **state)
{
    limit_descriptors(original.rlim_cur);
    return lib_fixture_free(state);
}

static PF_PRINTF(3, 4) void call(sluice_graph *graph, const char *operation, const char *format, ...)
{
    sluice_error err = {0};
    char request[1024];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(request, sizeof request, format, args);
    va_end(args);
    ASSERT_OK(sluice_call(graph, operation, request, NULL, NULL, NULL, &err));
}

static sluice_status refuse_damage(void *context, const char *object, const char *type, const char *problem,
                                   sluice_error *err)
{
    (void)context, (void)type;
    return pf_fail(err, SLUICE_CORRUPT, "%s: %s", object, problem);
}

/* On a new handle. */
static pf_counters cost_of(const char *path, const char *operation)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    ASSERT_OK(sluice_open(path, SLUICE_WRITE, &graph, &err));
    if (strcmp(operation, "verify") == 0) /* the operation would open a volume of its own */
        ASSERT_OK(st_graph_verify(graph->graph, false, refuse_damage, NULL, &(uint64_t){0}, &err));
    else
        call(graph, operation, "{}");
    const pf_counters counters = *pf_volume_counters(st_graph_volume(graph->graph));
    sluice_close(graph);
    return counters;
}

static void insert(sluice_graph *graph, const char *branch, unsigned key)
{
    call(graph, "mutate",
         "{\"branch\":\"%s\",\"text\":\"{\\\"op\\\":\\\"insert\\\",\\\"node\\\":\\\"Person\\\",\\\"key\\\":%u}\"}",
         branch, key);
}

static void add_branches(sluice_graph *graph, unsigned from, unsigned to, bool merged)
{
    for (unsigned i = from; i < to; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "b%u", i);
        call(graph, "branch_create", "{\"name\":\"%s\"}", name);
        if (merged) {
            insert(graph, name, i);
            call(graph, "merge", "{\"source\":\"%s\"}", name);
        }
    }
}

static void commands_are_linear_in_merged_branches_and_need_few_descriptors(void **state)
{
    static const char *const operations[] = {"status", "branch_list", "verify", "recover", "gc"};
    const lib_fixture *fixture = *state;
    uint64_t calls[sizeof operations / sizeof *operations];
    add_branches(fixture->graph, 0, FEW, true);
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++)
        calls[i] = cost_of(fixture->path, operations[i]).calls;
    add_branches(fixture->graph, FEW, 4 * FEW, true);
    limit_descriptors(descriptors() + 70);
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++)
        assert_in_range(cost_of(fixture->path, operations[i]).calls, 1, 5 * calls[i]);
}

static bool is_free(const char *graph, const char *path, uint64_t byte)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    pf_file *file = NULL;
    bool result = false;
    ASSERT_OK(pf_volume_open(graph, PF_READ, &volume, &err));
    ASSERT_OK(pf_open(volume, path, PF_READ, &file, &err));
    ASSERT_OK(pf_lock_is_free(file, byte, 1, &result, &err));
    ASSERT_OK(pf_close(file, &err));
    pf_volume_close(volume);
    return result;
}

typedef struct backup_watch {
    const char *source, *copy;
    unsigned polls, held;
} backup_watch;

static unsigned locks_held(const backup_watch *watch)
{
    return (unsigned)(!is_free(watch->source, "branches/60/pins", 0) +
                      !is_free(watch->copy, "branches/60/locks", LK_BYTE_ADMISSION) +
                      !is_free(watch->copy, "branches/60/locks", LK_BYTE_PUBLISH));
}

static bool watch_locks(void *context, const sluice_backup_result *so_far)
{
    backup_watch *watch = context;
    (void)so_far;
    if (watch->polls++ == 0)
        watch->held = locks_held(watch);
    return true;
}

static void a_backup_holds_the_locks_of_more_branches_than_it_has_descriptors(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    char *copy = test_path(fixture->folder, "copy");
    backup_watch watch = {.source = fixture->path, .copy = copy};
    add_branches(fixture->graph, 0, 60, false);
    limit_descriptors(descriptors() + 150); /* one for each pin and lock would be 180 */
    ASSERT_OK(sluice_backup(fixture->graph, copy, NULL, NULL, NULL, &err));
    insert(fixture->graph, "b58", 1);
    ASSERT_OK(sluice_backup(fixture->graph, copy, watch_locks, &watch, NULL, &err));
    assert_int_equal(watch.held, 3);
    assert_int_equal(locks_held(&watch), 0);
    (void)cost_of(copy, "verify");
    free(copy);
}

static sluice_status count_step(void *steps, uint64_t objects, sluice_error *err)
{
    (void)objects, (void)err;
    ++*(uint64_t *)steps;
    return SLUICE_OK;
}

/* One for each file and each batch of rows that it checks. */
static uint64_t verify_steps(sluice_graph *graph)
{
    sluice_error err = {0};
    uint64_t steps = 0;
    ASSERT_OK(
        st_graph_verify_watched(graph->graph, false, refuse_damage, NULL, count_step, &steps, &(uint64_t){0}, &err));
    return steps;
}

static void rows_that_branches_share_are_verified_once(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    char *path = test_path(fixture->folder, "people.csv");
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    for (unsigned i = 0; i < 20000; i++)
        assert_true(fprintf(file, "%s%u\n", i ? "" : "id\n", 10 + i) > 0);
    assert_int_equal(fclose(file), 0);
    const sluice_call_options input = {
        .size = sizeof input, .inputs = &(sluice_input){.type = "Person", .path = path}, .input_count = 1};
    ASSERT_OK(sluice_call(fixture->graph, "load", "{}", &input, NULL, NULL, &err));
    const uint64_t alone = verify_steps(fixture->graph);
    assert_true(alone > 0);
    add_branches(fixture->graph, 0, 4, false);
    assert_int_equal(verify_steps(fixture->graph), alone);
    insert(fixture->graph, "b3", 3);
    assert_true(verify_steps(fixture->graph) > alone);
    free(path);
}

static void a_large_commit_to_many_types_is_read_a_few_times(void **state)
{
    enum { TYPES = 32, ROWS = 3200, ROOM = 80, MIB = 1 << 20 };
    static const char *const operations[] = {"status", "verify", "gc"};
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *path = test_path(fixture->folder, "wide"), *text = malloc((size_t)TYPES * ROWS * ROOM), *at = text;
    assert_non_null(text);
    for (unsigned i = 0; i < TYPES; i++)
        at += snprintf(at, ROOM, "%s\"T%u\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}%s",
                       i ? "," : "{\"nodes\":{", i, i + 1 < TYPES ? "" : "}}");
    ASSERT_OK(sluice_create(path, text, strlen(text), SLUICE_OPTIMISTIC, &graph, &err));
    at = text;
    for (unsigned i = 0; i < TYPES * ROWS; i++) /* its change set makes the record larger than 1 MiB */
        at += snprintf(at, ROOM, "{\"op\":\"insert\",\"node\":\"T%u\",\"key\":%u}\n", i % TYPES, i);
    assert_true(lib_commit(graph, text).acknowledged);
    sluice_close(graph);
    for (size_t i = 0; i < sizeof operations / sizeof *operations; i++)
        assert_in_range(cost_of(path, operations[i]).bytes_read, MIB, 16 * MIB);
    free(text);
    free(path);
}

static void idle_handles_give_up_their_descriptors_and_still_work(void **state)
{
    enum { HANDLES = 80 };
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_graph *graphs[HANDLES];
    sluice_snapshot *old = NULL;
    uint64_t count = 0;
    limit_descriptors(256);
    insert(fixture->graph, "main", 0);
    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &old, &err));
    for (unsigned i = 0; i < 2 * HANDLES; i++) {
        if (i < HANDLES)
            ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &graphs[i], &err));
        insert(graphs[i % HANDLES], "main", i + 1);
        assert_int_equal(lib_count(graphs[i % HANDLES], "Person"), i + 2);
    }
    assert_false(is_free(fixture->path, "branches/1/pins", 2));
    ASSERT_OK(sluice_count(old, "Person", &count, &err));
    assert_int_equal(count, 1);
    sluice_snapshot_close(old);
    for (unsigned i = 0; i < HANDLES; i++)
        sluice_close(graphs[i]);
}

static void a_trimmed_handle_follows_a_log_whose_segment_was_collected(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_graph *other = NULL;
    insert(fixture->graph, "main", 0);
    st_graph_trim(fixture->graph->graph);
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &other, &err));
    for (unsigned i = 1; i < 150; i++)
        insert(other, "main", i);
    call(other, "optimize", "{}");
    call(other, "gc", "{\"keep\":1}");
    sluice_close(other);
    bool there = true;
    ASSERT_OK(pf_is_there(st_graph_volume(fixture->graph->graph), "branches/1/log/1.seg", &there, &err));
    assert_false(there);
    insert(fixture->graph, "main", 150);
    assert_int_equal(lib_count(fixture->graph, "Person"), 151);
    call(fixture->graph, "log", "{}");
}

#define IN_GRAPH(name) cmocka_unit_test_setup_teardown(name, lib_fixture_make, free_fixture)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_GRAPH(commands_are_linear_in_merged_branches_and_need_few_descriptors),
        IN_GRAPH(a_backup_holds_the_locks_of_more_branches_than_it_has_descriptors),
        IN_GRAPH(rows_that_branches_share_are_verified_once),
        IN_GRAPH(a_large_commit_to_many_types_is_read_a_few_times),
        IN_GRAPH(idle_handles_give_up_their_descriptors_and_still_work),
        IN_GRAPH(a_trimmed_handle_follows_a_log_whose_segment_was_collected),
    };
    if (getrlimit(RLIMIT_NOFILE, &original) != 0)
        return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}

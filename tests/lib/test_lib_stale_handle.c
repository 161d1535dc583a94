/*
 * A busy handle remembers its head, its log's index and the results of its checks. These tests change the graph behind
 * it: by gc, by a restore in place, by a hard link and by a mount.
 */
#include "coord/queue/companion.h"
#include "lib/handle.h"
#include "lib_fixture.h"
#include "platform/clock.h"
#include "platform/failpoint.h"
#include "tests/support/folder.h"
#include <sched.h>
#include <sluice/call.h>
#include <sluice/manage.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#define INSERT(key)       "{\"op\":\"insert\",\"node\":\"Person\",\"key\":" #key "}\n"
#define DELETE(key)       "{\"op\":\"delete\",\"node\":\"Person\",\"key\":" #key "}\n"
#define SET_AGE(key, age) "{\"op\":\"update\",\"node\":\"Person\",\"key\":" #key ",\"set\":{\"age\":" #age "}}\n"
#define NOTE              "{\"op\":\"insert\",\"node\":\"Note\",\"set\":{\"text\":\"x\"}}\n"
#define NAMES_KEPT_MS     100

static void commit_notes(sluice_graph *graph, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        (void)lib_commit(graph, NOTE);
}

static sluice_graph *open_other(const lib_fixture *fixture)
{
    sluice_error err = {0};
    sluice_graph *other = NULL;
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &other, &err));
    return other;
}

static sluice_status try_commit(sluice_graph *graph, const char *lines, sluice_error *ret_error)
{
    sluice_batch *batch = NULL;
    sluice_error err = {0};
    ASSERT_OK(sluice_batch_new(&batch, &err));
    ASSERT_OK(sluice_batch_json(batch, lines, strlen(lines), &err));
    sluice_status status = sluice_commit(graph, batch, NULL, NULL, ret_error);
    sluice_batch_free(batch);
    return status;
}

static void call(sluice_graph *graph, const char *operation, const char *request)
{
    sluice_error err = {0};
    char *result = NULL;
    size_t length = 0;
    ASSERT_OK(sluice_call(graph, operation, request, NULL, &result, &length, &err));
    sluice_free(result);
}

static void expect_intact(const lib_fixture *fixture, uint64_t people)
{
    sluice_graph *other = open_other(fixture);
    call(other, "verify", "{}");
    assert_int_equal(lib_count(other, "Person"), people);
    sluice_close(other);
}

/* ---- gc ---- */

/* Deletes person 1, and then removes every file and generation that the remembered head needs. */
static void delete_and_collect(const lib_fixture *fixture)
{
    sluice_error err = {0};
    sluice_gc_result gone;
    sluice_graph *other = open_other(fixture);
    (void)lib_commit(other, DELETE(1));
    call(other, "optimize", "{}");
    ASSERT_OK(sluice_gc(other, &(sluice_gc_options){.keep = 1}, &gone, &err));
    assert_true(gone.files > 0 && gone.generations > 0);
    sluice_close(other);
}

static void begin_streak_on_fragments(const lib_fixture *fixture)
{
    (void)lib_commit(fixture->graph, INSERT(1) INSERT(2));
    call(fixture->graph, "optimize", "{}");
    commit_notes(fixture->graph, 4);
}

static void gc_between_two_writes_changes_no_answer(void **state)
{
    lib_fixture *fixture = *state;
    begin_streak_on_fragments(fixture);
    delete_and_collect(fixture);
    assert_int_equal(lib_commit(fixture->graph, INSERT(1)).restarts, 0);
    expect_intact(fixture, 2);
}

#if SLUICE_FAILPOINTS
typedef struct interruption {
    lib_fixture *fixture;
    pf_failpoint point;
    bool done;
} interruption;

static void interrupt(void *context, pf_failpoint point)
{
    interruption *planned = context;
    if (point != planned->point || planned->done)
        return;
    planned->done = true;
    delete_and_collect(planned->fixture);
}

/* gc can remove the base only because it has no pin, which delete_and_collect asserts. */
static sluice_status commit_around_gc(lib_fixture *fixture, pf_failpoint point, const char *lines, sluice_error *err)
{
    interruption planned = {fixture, point, false};
    begin_streak_on_fragments(fixture);
    pf_failpoints_watch(interrupt, &planned);
    sluice_status status = try_commit(fixture->graph, lines, err);
    pf_failpoints_watch(NULL, NULL);
    assert_true(planned.done);
    return status;
}

static void gc_before_the_plan_reads_its_base_changes_no_answer(void **state)
{
    sluice_error err = {0};
    ASSERT_OK(commit_around_gc(*state, PF_FP_PREPARE_AFTER_PIN, INSERT(1), &err));
    expect_intact(*state, 2);
}

static void gc_after_the_plan_changes_no_answer(void **state)
{
    sluice_error err = {0};
    ASSERT_FAILS(SLUICE_NOT_FOUND, commit_around_gc(*state, PF_FP_PREPARE_AFTER_PLAN, SET_AGE(1, 10), &err));
    expect_intact(*state, 1);
}

#endif

static void a_stale_leader_commits_no_companion(void **state)
{
    lib_fixture *fixture = *state;
    co_companion companion = {.request = {.operation = pf_id_new(),
                                          .operation_given = true,
                                          .request = pf_sha256_of("2", 1),
                                          .text = INSERT(2),
                                          .text_length = strlen(INSERT(2))}};
    sluice_graph *other = open_other(fixture);
    commit_notes(fixture->graph, 4);
    commit_notes(other, 1);
    sluice_close(other);
    co_combine_bring(fixture->graph->graph, &companion, 1);
    (void)lib_commit(fixture->graph, INSERT(1));
    assert_false(companion.receipt.committed || companion.in_doubt);
    expect_intact(fixture, 1);
    co_combine_bring(fixture->graph->graph, &companion, 1);
    (void)lib_commit(fixture->graph, INSERT(3));
    co_combine_bring(fixture->graph->graph, NULL, 0);
    assert_true(companion.receipt.acknowledged);
    expect_intact(fixture, 3);
}

/* ---- a restore in place ---- */

static void copy_into(const char *from, const char *to)
{
    char *content = test_path(from, ".");
    int status = 0;
    pid_t child = fork();
    if (child == 0) {
        execlp("cp", "cp", "-a", content, to, (char *)NULL);
        _exit(127);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    free(content);
}

/* The restore removes two generations, and another handle commits `commits` new ones. */
static void expect_refusal_after_restore(lib_fixture *fixture, unsigned commits)
{
    sluice_error err = {0};
    sluice_graph *reader = NULL;
    sluice_snapshot *snapshot = NULL;
    char *copy = test_path(fixture->folder, "copy");
    commit_notes(fixture->graph, 2);
    copy_into(fixture->path, copy);
    (void)lib_commit(fixture->graph, INSERT(1));
    (void)lib_commit(fixture->graph, INSERT(2));
    ASSERT_OK(sluice_open(fixture->path, SLUICE_READ, &reader, &err));
    assert_int_equal(lib_count(reader, "Person"), 2);
    copy_into(copy, fixture->path);
    sluice_graph *other = open_other(fixture);
    commit_notes(other, commits);
    sluice_close(other);
    for (unsigned i = 0; i < 2; i++) {
        ASSERT_FAILS(SLUICE_FENCED, try_commit(fixture->graph, INSERT(3), &err));
        assert_int_equal(err.committed, SLUICE_FALSE);
        ASSERT_FAILS(SLUICE_FENCED, sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
        ASSERT_FAILS(SLUICE_FENCED, sluice_snapshot_open(reader, NULL, NULL, &snapshot, &err));
        assert_non_null(strstr(err.hint, "open the graph again"));
    }
    sluice_close(reader);
    expect_intact(fixture, 0);
    free(copy);
}

static void a_restore_to_fewer_generations_fences_open_handles(void **state)
{
    expect_refusal_after_restore(*state, 0);
}

static void a_restore_to_as_many_generations_fences_open_handles(void **state)
{
    expect_refusal_after_restore(*state, 2);
}

static void a_restore_to_more_generations_fences_open_handles(void **state)
{
    expect_refusal_after_restore(*state, 3);
}

static void a_restore_and_a_segment_switch_fence_open_handles(void **state)
{
    expect_refusal_after_restore(*state, ST_SEGMENT_FIRST / ST_RECORD_ALIGN + 2);
}

/* ---- changes that no writer announces ---- */

static void make_busy(const lib_fixture *fixture)
{
    commit_notes(fixture->graph, 40); /* so it has a clearance */
}

static void outwait_name_cache(void)
{
    pf_sleep_until(pf_deadline_in_ms(NAMES_KEPT_MS).monotonic_ns);
}

static void a_busy_handle_notices_a_hard_link_within_100_ms(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    char *segment = test_path(fixture->path, "branches/1/log/1.seg"), *copy = test_path(fixture->folder, "copy");
    make_busy(fixture);
    assert_int_equal(link(segment, copy), 0);
    outwait_name_cache();
    ASSERT_FAILS(SLUICE_CORRUPT, try_commit(fixture->graph, INSERT(1), &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(unlink(copy), 0);
    expect_intact(fixture, 0);
    free(segment);
    free(copy);
}

static void a_busy_handle_notices_a_mount_within_100_ms(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip();
    char *log = test_path(fixture->path, "branches/1/log"), *copy = test_path(fixture->folder, "copy");
    sluice_close(fixture->graph); /* its descriptors are of the previous mount namespace */
    fixture->graph = open_other(fixture);
    copy_into(log, copy);
    make_busy(fixture);
    assert_int_equal(mount(copy, log, NULL, MS_BIND, NULL), 0);
    outwait_name_cache();
    sluice_status status = try_commit(fixture->graph, INSERT(1), &err);
    assert_int_equal(umount2(log, MNT_DETACH), 0);
    assert_int_equal(status, SLUICE_FENCED);
    assert_int_equal(err.committed, SLUICE_FALSE);
    expect_intact(fixture, 0);
    free(log);
    free(copy);
}

#define IN_GRAPH(name) cmocka_unit_test_setup_teardown(name, lib_fixture_make, lib_fixture_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_GRAPH(gc_between_two_writes_changes_no_answer),
#if SLUICE_FAILPOINTS
        IN_GRAPH(gc_before_the_plan_reads_its_base_changes_no_answer),
        IN_GRAPH(gc_after_the_plan_changes_no_answer),
#endif
        IN_GRAPH(a_stale_leader_commits_no_companion),
        IN_GRAPH(a_restore_to_fewer_generations_fences_open_handles),
        IN_GRAPH(a_restore_to_as_many_generations_fences_open_handles),
        IN_GRAPH(a_restore_to_more_generations_fences_open_handles),
        IN_GRAPH(a_restore_and_a_segment_switch_fence_open_handles),
        IN_GRAPH(a_busy_handle_notices_a_hard_link_within_100_ms),
        IN_GRAPH(a_busy_handle_notices_a_mount_within_100_ms),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

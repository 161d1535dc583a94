/*
 * A handle with a clearance (coord/stages/clearance.h) skips the checks of its small writes. Whatever happens to the graph
 * meanwhile, its next write must behave as that of a fresh handle. Clearances do not expire here, unless a test says so.
 */
#include "lib/handle.h"
#include "lib_fixture.h"
#include "locks/oslock.h"
#include "platform/failpoint.h"
#include "store/graph/guard.h"
#include "store/graph/term.h"
#include "tests/support/folder.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define NOTE        "{\"op\":\"insert\",\"node\":\"Note\",\"set\":{\"text\":\"x\"}}\n"
#define INSERT(key) "{\"op\":\"insert\",\"node\":\"Person\",\"key\":" #key "}\n"
#define LOCKS       "branches/1/locks"
#define WARM_UP     24u /* commits, after which a lone writer has a clearance */

static pf_volume *volume_of(const lib_fixture *fixture)
{
    return st_graph_volume(fixture->graph->graph);
}

static sluice_status try_commit(sluice_graph *graph, const char *lines, sluice_error *err)
{
    sluice_batch *batch = NULL;
    PF_TRY(sluice_batch_new(&batch, err));
    sluice_status status = sluice_batch_json(batch, lines, strlen(lines), err);
    if (status == SLUICE_OK)
        status = sluice_commit(graph, batch, NULL, NULL, err);
    sluice_batch_free(batch);
    return status;
}

/* A cleared commit takes only the publish lock. */
static bool commits_cleared(const lib_fixture *fixture)
{
    const uint64_t before = pf_volume_counters(volume_of(fixture))->locks;
    (void)lib_commit(fixture->graph, NOTE);
    return pf_volume_counters(volume_of(fixture))->locks - before == 1;
}

static void obtain_clearance(const lib_fixture *fixture)
{
    for (unsigned i = 0; !commits_cleared(fixture); i++) {
        assert_true(i < 2 * WARM_UP);
        pf_sleep_until(pf_deadline_in_ms(1).monotonic_ns); /* a lost clearance is not renewed at once */
    }
}

static int make_cleared(void **state)
{
    assert_int_equal(setenv("SLUICE_TEST_CLEARANCE_MS", "1000000", 1), 0);
    const int result = lib_fixture_make(state);
    obtain_clearance(*state);
    return result;
}

static void assert_fenced(const lib_fixture *fixture)
{
    sluice_error err = {0};
    ASSERT_FAILS(SLUICE_FENCED, try_commit(fixture->graph, INSERT(1), &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
}

static void create_fence_silently(const lib_fixture *fixture)
{
    sluice_error err = {0};
    pf_file *file = NULL;
    (void)pf_make_folder(volume_of(fixture), "cache", NULL); /* it may exist */
    ASSERT_OK(pf_create(volume_of(fixture), "cache/fenced", &file, &err));
    ASSERT_OK(pf_close(file, &err));
}

static void a_fence_stops_the_next_write(void **state)
{
    sluice_error err = {0};
    ASSERT_OK(st_fence_set(volume_of(*state), true, &err));
    assert_fenced(*state);
    ASSERT_OK(st_fence_set(volume_of(*state), false, &err));
    obtain_clearance(*state);
}

static void so_does_the_retry_of_a_fence_that_was_never_announced(void **state)
{
    sluice_error err = {0};
    create_fence_silently(*state);
    ASSERT_OK(st_fence_set(volume_of(*state), true, &err));
    assert_fenced(*state);
}

static void so_does_a_guard(void **state)
{
    sluice_error err = {0};
    ASSERT_OK(st_guard_store(volume_of(*state), &(st_guard){.is_set = true, .host = "elsewhere"}, &err));
    assert_fenced(*state);
}

static void a_change_that_is_not_announced_is_found_at_the_expiry(void **state)
{
    lib_fixture *fixture = *state;
    assert_int_equal(setenv("SLUICE_TEST_CLEARANCE_MS", "1000", 1), 0);
    obtain_clearance(fixture);
    create_fence_silently(fixture);
    pf_sleep_until(pf_deadline_in_ms(1001).monotonic_ns);
    assert_fenced(fixture);
}

static void the_commit_of_another_handle_is_seen(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_graph *other = NULL;
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &other, &err));
    (void)lib_commit(other, INSERT(1));
    sluice_close(other);
    ASSERT_FAILS(SLUICE_KEY_CONFLICT, try_commit(fixture->graph, INSERT(1), &err));
    assert_int_equal(lib_count(fixture->graph, "Person"), 1);
}

static void die_after_record(void *context, pf_failpoint point)
{
    (void)context;
    if (point == PF_FP_PUBLISH_AFTER_LOG_RECORD_WRITE)
        (void)raise(SIGKILL);
}

static void the_record_of_a_killed_publisher_is_not_overwritten(void **state)
{
    lib_fixture *fixture = *state;
    int status = 0;
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        sluice_graph *other = NULL;
        pf_failpoints_watch(die_after_record, NULL);
        if (sluice_open(fixture->path, SLUICE_WRITE, &other, NULL) == SLUICE_OK)
            (void)try_commit(other, INSERT(1), NULL);
        _exit(1);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    (void)lib_commit(fixture->graph, INSERT(2));
    assert_int_equal(lib_count(fixture->graph, "Person"), 2);
}

static void set_failpoint(const char *setting)
{
    sluice_error err = {0};
    assert_int_equal(setenv("SLUICE_FAILPOINT", setting, 1), 0);
    ASSERT_OK(pf_failpoints_init(&err));
}

/* CURRENT then names the new segment, although the old one has room for a small record. */
static void a_failed_segment_switch_ends_the_clearance(void **state)
{
    static char large[13000];
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_graph *other = NULL;
    (void)snprintf(large, sizeof large, "{\"op\":\"insert\",\"node\":\"Note\",\"set\":{\"text\":\"%012500d\"}}\n", 0);
    (void)lib_commit(fixture->graph, NOTE); /* so that the large records do not fill the segment exactly */
    set_failpoint("segment.after_current_write=error");
    for (unsigned i = 0; try_commit(fixture->graph, large, &err) == SLUICE_OK; i++)
        assert_true(i < 100);
    set_failpoint("");
    (void)lib_commit(fixture->graph, INSERT(1));
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &other, &err));
    assert_int_equal(lib_count(other, "Person"), 1);
    sluice_close(other);
}

static void a_publisher_that_cannot_write_the_stamp_removes_the_region(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    lk_lockfile *locks = NULL;
    ASSERT_OK(lk_lockfile_open(volume_of(fixture), LOCKS, &locks, &err));
    set_failpoint("volume.write=error");
    const sluice_status status = lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err);
    set_failpoint("");
    ASSERT_OK(status);
    lk_lockfile_close(locks);
    pf_stat emptied;
    ASSERT_OK(pf_stat_path(volume_of(fixture), LOCKS, &emptied, &err));
    assert_int_equal(emptied.size, 0);
    assert_false(commits_cleared(fixture));
}

static bool cancel_at_second_call(void *context)
{
    return ++*(unsigned *)context == 2;
}

static void a_cancellation_is_final(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_batch *batch = NULL;
    unsigned calls = 0;
    const sluice_write_options options = {.cancelled = cancel_at_second_call, .context = &calls};
    ASSERT_OK(sluice_batch_new(&batch, &err));
    ASSERT_OK(sluice_batch_json(batch, INSERT(1), strlen(INSERT(1)), &err));
    ASSERT_FAILS(SLUICE_CANCELLED, sluice_commit(fixture->graph, batch, &options, NULL, &err));
    sluice_batch_free(batch);
    assert_int_equal(lib_count(fixture->graph, "Person"), 0);
}

static void a_lock_file_that_is_emptied_raises_no_signal(void **state)
{
    lib_fixture *fixture = *state;
    char *path = test_path(fixture->path, LOCKS);
    assert_int_equal(truncate(path, 0), 0);
    assert_false(commits_cleared(fixture));
    obtain_clearance(fixture);
    free(path);
}

/* As when a copy of the graph is written over it. */
static void an_earlier_content_of_the_region_confirms_nothing(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    pf_file *file = NULL;
    uint8_t earlier[16];
    ASSERT_OK(pf_open(volume_of(fixture), LOCKS, PF_WRITE, &file, &err));
    ASSERT_OK(pf_read_exact(file, 0, earlier, sizeof earlier, &err));
    assert_true(commits_cleared(fixture));
    ASSERT_OK(pf_write(file, 0, earlier, sizeof earlier, &err));
    ASSERT_OK(pf_close(file, &err));
    assert_false(commits_cleared(fixture));
}

static void a_graph_that_was_moved_takes_no_write(void **state)
{
    lib_fixture *fixture = *state;
    char *moved = test_path(fixture->folder, "moved");
    assert_int_equal(rename(fixture->path, moved), 0);
    assert_fenced(fixture);
    assert_int_equal(rename(moved, fixture->path), 0);
    assert_int_equal(lib_count(fixture->graph, "Person"), 0);
    free(moved);
}

static void a_copy_by_hard_links_stops_the_writer(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    char *segment = test_path(fixture->path, "branches/1/log/1.seg"), *copy = test_path(fixture->folder, "copy");
    assert_int_equal(link(segment, copy), 0);
    ASSERT_FAILS(SLUICE_CORRUPT, try_commit(fixture->graph, INSERT(1), &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(unlink(copy), 0);
    free(segment);
    free(copy);
}

#define CLEARED(name) cmocka_unit_test_setup_teardown(name, make_cleared, lib_fixture_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CLEARED(a_fence_stops_the_next_write),
        CLEARED(so_does_the_retry_of_a_fence_that_was_never_announced),
        CLEARED(so_does_a_guard),
        cmocka_unit_test_setup_teardown(a_change_that_is_not_announced_is_found_at_the_expiry, lib_fixture_make,
                                        lib_fixture_free),
        CLEARED(the_commit_of_another_handle_is_seen),
        CLEARED(the_record_of_a_killed_publisher_is_not_overwritten),
        CLEARED(a_failed_segment_switch_ends_the_clearance),
        CLEARED(a_publisher_that_cannot_write_the_stamp_removes_the_region),
        CLEARED(a_cancellation_is_final),
        CLEARED(a_lock_file_that_is_emptied_raises_no_signal),
        CLEARED(an_earlier_content_of_the_region_confirms_nothing),
        CLEARED(a_graph_that_was_moved_takes_no_write),
        CLEARED(a_copy_by_hard_links_stops_the_writer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

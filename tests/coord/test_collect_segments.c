/*
 * gc keeps the state that precedes a kept generation, although no record of its own is needed: where a branch begins,
 * and before a group, whose first commits are read forward from it. Healing moves a generation to a new segment, and so
 * away from that state. Each case collects twice, because the second run reads what the first one left.
 */
#include "adapters/mutate/mutate.h"
#include "coord/branch/branch.h"
#include "coord/commit/append.h"
#include "coord/control/checkpoint.h"
#include "coord/gc/gc.h"
#include "coord/queue/queue.h"
#include "die.h"
#include "tests/support/test.h"
#include <errno.h>
#include <stdio.h>

#define INSERT(id) "{\"op\":\"insert\",\"node\":\"A\",\"set\":{\"id\":" #id "}}"
#define OF_B       2u /* the incarnation of the first branch */

static void make_branch(st_graph *graph, const char *name, const char *from)
{
    sluice_error err = {0};
    co_branch_receipt made = {0};
    const co_branch_request request = {.name = name, .from = from, .operation = pf_id_new()};
    ASSERT_OK(co_branch_create(graph, &request, &made, &err));
}

/* An empty graph at generation 1, with the branch b. */
static pf_sim_disk *disk_with_branch(void)
{
    pf_sim_disk *disk = toy_disk(11);
    st_graph *graph = toy_open(disk);
    make_branch(graph, "b", NULL);
    st_graph_close(graph);
    return disk;
}

/* Returns the number of segments that went. */
static uint64_t collect_twice(pf_sim_disk *disk)
{
    uint64_t segments = 0;
    for (unsigned run = 0; run < 2; run++) {
        sluice_error err = {0};
        co_gc_report report = {0};
        st_graph *graph = toy_open(disk);
        ASSERT_OK(co_gc_with(graph, &(co_gc_options){.keep = 1}, &report, &err));
        st_graph_close(graph);
        segments += report.segments;
    }
    die_expect_whole(disk);
    return segments;
}

/* Two writers commit generation 2 as one group. The k-th change of the leader fails. */
static sluice_status write_group(pf_sim_disk *disk, const char *branch, uint64_t incarnation, uint64_t k)
{
    static co_queue_offer offer = {
        .since = 1, .kind = "mutate", .actor = "cli", .length = sizeof INSERT(1) - 1, .text = INSERT(1)};
    sluice_error err = {0};
    st_graph *member = toy_open(disk), *leader = toy_open(disk);
    lk_lockfile *locks = NULL;
    co_queue queue = {0};
    co_mutate_result result;
    wk_executor executor = toy_executor();
    char path[64];
    (void)snprintf(path, sizeof path, "branches/%u/locks", (unsigned)incarnation);
    offer.operation = pf_id_new();
    ASSERT_OK(lk_lockfile_open(st_graph_volume(member), path, &locks, &err));
    ASSERT_OK(lk_take(locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, &err)); /* so the leader joins the queue */
    ASSERT_OK(co_queue_open(st_graph_volume(member), incarnation, &queue, &err));
    ASSERT_OK(co_queue_post(&queue, &offer, &err));
    pf_sim_fail_at(st_graph_volume(leader), k, EIO, 1);
    const sluice_status status = co_mutate_text(leader, &(co_mutate_options){.branch = branch}, &executor, INSERT(2),
                                                sizeof INSERT(2) - 1, &result, NULL);
    co_queue_close(&queue);
    lk_lockfile_close(locks);
    st_graph_close(member);
    st_graph_close(leader);
    return status;
}

static pf_sim_disk *disk_with_healed_group(const char *branch, uint64_t incarnation)
{
    for (uint64_t k = 1;; k++) {
        pf_sim_disk *disk = incarnation == OF_B ? disk_with_branch() : toy_disk(11);
        pf_sim_set_failed_sync(disk, PF_SIM_KEEP_ALL);
        if (write_group(disk, branch, incarnation, k) == SLUICE_SUSPECT) {
            die_recover(disk);
            return disk;
        }
        pf_sim_disk_free(disk);
        assert_true(k < 100);
    }
}

static void expect_both_commits_after_gc(const char *branch, uint64_t incarnation)
{
    sluice_error err = {0};
    st_log *log = NULL;
    pf_sim_disk *disk = disk_with_healed_group(branch, incarnation);
    (void)collect_twice(disk);
    st_graph *graph = toy_open(disk);
    ASSERT_OK(st_graph_log(graph, incarnation, &log, &err));
    for (uint32_t index = 0; index < 2; index++) {
        st_view *view = NULL;
        ASSERT_OK(st_view_load_at(graph, log, 2, index, &view, &err));
        assert_int_equal(view->index, index);
        st_view_free(view);
    }
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

static void a_healed_group_at_the_start_of_a_branch_stays_readable(void **state)
{
    (void)state;
    expect_both_commits_after_gc("b", OF_B);
}

static void a_healed_group_that_is_the_oldest_kept_stays_readable(void **state)
{
    (void)state;
    expect_both_commits_after_gc("main", ST_MAIN_INCARNATION);
}

static void checkpoint_b(st_graph *graph)
{
    sluice_error err = {0};
    co_checkpoint_receipt receipt;
    const co_checkpoint_request request = {.name = "start", .branch = "b", .operation = pf_id_new()};
    ASSERT_OK(co_checkpoint_create(graph, &request, &receipt, &err));
}

static void fork_b(st_graph *graph)
{
    make_branch(graph, "c", "b");
}

static void the_kept_start_of_a_branch_outlives_its_first_segment(void **state)
{
    (void)state;
    void (*const keepers[])(st_graph *) = {checkpoint_b, fork_b};
    for (size_t i = 0; i < sizeof keepers / sizeof *keepers; i++) {
        sluice_error err = {0};
        pf_sim_disk *disk = disk_with_branch();
        st_graph *graph = toy_open(disk);
        keepers[i](graph);
        for (int64_t key = 1; key <= 130; key++) {
            toy_writer toy = toy_of("A", key, 1);
            ASSERT_OK(toy_write(graph, &toy, &(toy_options){.branch = "b"}, NULL, &err));
        }
        st_graph_close(graph);
        assert_true(collect_twice(disk) > 0);
        st_snapshot *snapshot = NULL;
        graph = toy_open(disk);
        ASSERT_OK(st_snapshot_open(graph, "b", "1", &snapshot, &err));
        st_snapshot_close(snapshot);
        st_graph_close(graph);
        pf_sim_disk_free(disk);
        pf_sim_world_remove();
    }
}

/* The cut of a running backup may end in it. */
static void an_empty_segment_stays_until_its_first_generation_exists(void **state)
{
    (void)state;
    sluice_error err = {0};
    pf_sim_disk *disk = toy_disk(11);
    st_graph *graph = toy_open(disk);
    lk_lockfile *locks = NULL;
    st_log *log = NULL;
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    ASSERT_OK(co_branch_locks(graph, ST_MAIN_INCARNATION, &locks, &err));
    ASSERT_OK(lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    ASSERT_OK(co_make_reliable(graph, log, &err));
    for (unsigned i = 0; i < 2; i++)
        ASSERT_OK(co_rotate_log(graph, log, &err));
    assert_int_equal(st_log_end(log).segment, 3);
    lk_release(locks, LK_BYTE_PUBLISH);
    lk_lockfile_close(locks);
    st_graph_close(graph);
    assert_int_equal(collect_twice(disk), 0);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_healed_group_at_the_start_of_a_branch_stays_readable),
                                       cmocka_unit_test(a_healed_group_that_is_the_oldest_kept_stays_readable),
                                       cmocka_unit_test(the_kept_start_of_a_branch_outlives_its_first_segment),
                                       cmocka_unit_test(an_empty_segment_stays_until_its_first_generation_exists)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

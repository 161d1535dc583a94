/*
 * A process dies with an edit of the task table open. The supervisor must not act on that edit's values, since they are
 * rolled back. And if they cannot be, no process may get the table.
 */
#include "shm/tasks_table.h"
#include "tests/support/child.h"
#include "tests/support/test.h"
#include "toy.h"
#include "worker/pool_worker.h"
#include <signal.h>

/* Leaves the table as a leader does just before it closes its last edit. */
static void begin_to_end_job(shm_region *region)
{
    shm_edit edit;
    PF_ALWAYS(shm_tasks_latch(region, NULL) == SLUICE_OK);
    shm_tasks_edit(region, &edit, SHM_OP_JOB);
    shm_set(&edit, &region->tasks->conductor, 0);
    shm_set(&edit, &region->tasks->job, SHM_JOB_OVER);
}

/* ---- in a pool ---- */

enum { MARK_TICKS };

static void count_tick(void *context, const wk_progress *progress, int64_t elapsed_ms)
{
    toy_shared *shared = context;
    (void)progress;
    (void)elapsed_ms;
    atomic_fetch_add(&shared->mark[MARK_TICKS], 1);
}

/* The first leader dies once the supervisor has seen its open edit. Between two ticks, the supervisor asks whether the
 * job is over. If it believes so, it ends the region instead. */
static sluice_status die_while_ending_job(toy_spec *toy, sluice_error *err)
{
    const wk_worker *worker = toy->executor->context;
    (void)err;
    if (toy->shared->conductors > 1)
        return SLUICE_OK;
    begin_to_end_job(worker->region);
    const uint32_t ticks = toy->shared->mark[MARK_TICKS];
    while (toy->shared->mark[MARK_TICKS] < ticks + 2 && shm_region_state(worker->region) == SHM_READY)
        pf_sleep_until(pf_monotonic_ns() + 1000000);
    (void)raise(SIGKILL);
    return SLUICE_OK;
}

static void a_leader_that_dies_while_ending_the_job_is_replaced(void **state)
{
    (void)state;
    sluice_error err;
    toy_spec toy;
    toy_result result = {0};
    toy_make(&toy, 1, 4);
    toy.at_conduct = die_while_ending_job;
    const wk_job job = toy_job(&toy);
    const co_pool_options options = {.workers = 2, .progress = count_tick, .progress_context = toy.shared};
    ASSERT_OK(co_pool_run(&job, &options, &result, &err));
    assert_int_equal(result.sum, toy_expected(&toy));
    assert_int_equal(toy.shared->conductors, 2);
    assert_int_equal(toy_repeats(&toy), 0);
    toy_free(&toy);
}

/* ---- in a bare region ---- */

static int make_region(void **state)
{
    static shm_region region;
    sluice_error err;
    ASSERT_OK(shm_region_make(&(shm_config){.workers = 2, .tasks = 4, .gates = 1, .holds = 1}, &region, &err));
    ASSERT_OK(shm_job_start(&region, &err));
    *state = &region;
    return 0;
}

static int free_region(void **state)
{
    shm_region_free(*state);
    return 0;
}

static int die_ending_job(void *region)
{
    begin_to_end_job(region);
    return raise(SIGKILL);
}

static int die_counting_task(void *context)
{
    shm_region *region = context;
    shm_edit edit;
    PF_ALWAYS(shm_tasks_latch(region, NULL) == SLUICE_OK);
    shm_tasks_edit(region, &edit, SHM_OP_FINISH);
    shm_set(&edit, &region->tasks->finished_ever, region->tasks->finished_ever + 1);
    return raise(SIGKILL);
}

static int die_with_corrupt_log(void *context)
{
    shm_region *region = context;
    PF_ALWAYS(shm_tasks_latch(region, NULL) == SLUICE_OK);
    region->tasks->intent.phase = SHM_EDIT_WORDS + 1;
    return raise(SIGKILL);
}

static void only_a_closed_edit_ends_the_job(void **state)
{
    shm_region *region = *state;
    sluice_error err;
    sluice_status outcome = SLUICE_OK;
    uint32_t cell = 0;
    test_child_expect_signal(test_child(die_ending_job, region), SIGKILL);
    assert_false(shm_job_is_over(region, &outcome, &cell));

    ASSERT_OK(shm_job_fail(region, SLUICE_CANCELLED, &err));
    test_child_expect_signal(test_child(die_counting_task, region), SIGKILL);
    assert_true(shm_job_is_over(region, &outcome, &cell));
    assert_int_equal(outcome, SLUICE_CANCELLED);
}

static void only_a_closed_edit_counts_a_task(void **state)
{
    shm_region *region = *state;
    region->tasks->finished_ever = 3;
    test_child_expect_signal(test_child(die_counting_task, region), SIGKILL);
    assert_int_equal(shm_tasks_finished(region), 3);
}

static void damage_poisons_an_ending_region(void **state)
{
    shm_region *region = *state;
    sluice_error err;
    shm_region_end(region);
    test_child_expect_signal(test_child(die_with_corrupt_log, region), SIGKILL);
    ASSERT_FAILS(SLUICE_FENCED, shm_tasks_latch(region, &err)); /* the repair fails */
    ASSERT_FAILS(SLUICE_FENCED, shm_tasks_latch(region, &err)); /* the mutex no longer reports the death */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_a_closed_edit_ends_the_job, make_region, free_region),
        cmocka_unit_test_setup_teardown(only_a_closed_edit_counts_a_task, make_region, free_region),
        cmocka_unit_test(a_leader_that_dies_while_ending_the_job_is_replaced),
        cmocka_unit_test_setup_teardown(damage_poisons_an_ending_region, make_region, free_region),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

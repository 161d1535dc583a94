/*
 * The leader of a crowd leaves a fold to a member (coord/queue/combine.h, invariants 13 and 14). No concurrent operation, failure
 * or crash meanwhile loses a commit, and a living member leaves no orphaned file.
 */
#include "adapters/maintain/purge.h"
#include "adapters/schema/schema_change.h"
#include "coord/gc/gc.h"
#include "crowd.h"
#include "platform/failpoint.h"
#include "tests/sim/fiber.h"
#include "tests/support/sample.h"
#include <errno.h>
#include <string.h>

#define FOLD_SYNCS      6u  /* a fragment, a run, a list page, and their directories */
#define PAST_PATIENCE   600 /* milliseconds, after which the leader no longer waits for a chore */
#define EVERY_CALL      1u
#define SOME_CALLS      6u
#define AFTER_THE_OFFER 0u

static pf_sim_disk *filled;

static int fill_disk(void **state)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    (void)state;
    pf_sim_world_install(0);
    ASSERT_OK(pf_sim_disk_new(0, &filled, &err));
    ASSERT_OK(pf_sim_actor(filled, "g", &volume, &err));
    crowd_fill(volume);
    pf_sim_world_remove();
    return 0;
}

static int free_disk(void **state)
{
    (void)state;
    pf_sim_disk_free(filled);
    return 0;
}

static void gather(crowd *all, uint64_t seed)
{
    sluice_error err = {0};
    *all = (crowd){.context = all};
    pf_sim_world_install(1 + seed);
    pf_sim_world_advance(1000 * CROWD_MS);
    ASSERT_OK(pf_sim_disk_clone(filled, seed, &all->disk, &err));
    crowd_gather(all);
    for (unsigned i = 0; i < CROWD_WRITERS; i++)
        pf_volume_counters_reset(st_graph_volume(all->graphs[i]));
}

/* Afterwards the first writer has a chore, which merges P's file. */
static void assign_chore(crowd *all, uint64_t seed)
{
    gather(all, seed);
    crowd_run_large_round(all);
}

/* Checks the graph, also after a loss of power. Returns the number of orphaned files before that. */
static uint64_t finish(crowd *all)
{
    co_gc_report report = {0};
    crowd_close(all);
    st_graph *graph = crowd_open(all);
    const sluice_status counted = co_gc(graph, true, &report, NULL); /* it refuses a suspect log */
    st_graph_close(graph);
    pf_sim_power_loss(all->disk, PF_SIM_LOSE_ALL);
    graph = crowd_open(all);
    assert_int_equal(crowd_commit_text(graph, CROWD_OTHER_WRITE), SLUICE_TRUE); /* repairs a suspect log */
    st_graph_close(graph);
    (void)crowd_check(all);
    pf_sim_disk_free(all->disk);
    pf_sim_world_remove();
    return counted == SLUICE_OK ? report.files : UINT64_MAX;
}

static pf_volume *volume_of(const crowd *all, unsigned writer)
{
    return st_graph_volume(all->graphs[writer]);
}

static uint64_t syncs_of(const crowd *all, unsigned writer)
{
    const pf_counters *counters = pf_volume_counters(volume_of(all, writer));
    return counters->file_syncs + counters->directory_syncs;
}

/* ---- without faults ---- */

static void commit_during_chore(void *context)
{
    crowd *all = context;
    const unsigned next_writer = all->next_writer;
    all->is_absent[CROWD_FIRST] = true;
    crowd_run_round(all);
    crowd_run_large_round(all);
    all->is_absent[CROWD_FIRST] = false;
    all->next_writer = next_writer;
}

static void the_leader_only_flushes_while_a_member_folds(void **state)
{
    crowd all;
    (void)state;
    gather(&all, 1);
    crowd_run_large_round(&all);
    assert_false(crowd_is_folded(&all));
    pf_sim_interrupt_at(volume_of(&all, CROWD_FIRST), 3, commit_during_chore, &all);
    crowd_run_round(&all);
    assert_true(crowd_is_folded(&all));
    assert_int_equal(syncs_of(&all, CROWD_LEADER), 4);
    assert_int_equal(syncs_of(&all, CROWD_FIRST), FOLD_SYNCS);
    for (unsigned writer = CROWD_FIRST + 1; writer < CROWD_LEADER; writer++)
        assert_int_equal(syncs_of(&all, writer), 0);
    crowd_expect_no_failure(&all);
    assert_int_equal(finish(&all), 0);
}

static void a_stream_of_small_writes_is_folded_by_a_member(void **state)
{
    crowd all;
    (void)state;
    gather(&all, 2);
    while (syncs_of(&all, CROWD_FIRST) == 0) {
        assert_true(all.next_key < ST_ROW_RECORD_FACTOR * ST_STREAM_FOLD_EDITS + 100);
        crowd_run_round(&all);
    }
    assert_true(all.next_key > ST_ROW_RECORD_FACTOR * ST_STREAM_FOLD_EDITS && crowd_is_folded(&all));
    crowd_expect_no_failure(&all);
    assert_int_equal(finish(&all), 0);
}

static void a_member_that_never_returns_only_delays_the_fold(void **state)
{
    crowd all;
    (void)state;
    assign_chore(&all, 3);
    all.is_absent[CROWD_FIRST] = true;
    crowd_run_large_round(&all);
    crowd_run_round(&all);
    assert_false(crowd_is_folded(&all));
    pf_sim_world_advance(pf_sim_world_now() + PAST_PATIENCE * CROWD_MS);
    crowd_run_large_round(&all);
    crowd_run_round(&all);
    assert_true(crowd_is_folded(&all));
    const uint64_t creates = pf_volume_counters(volume_of(&all, CROWD_FIRST))->creates;
    all.is_absent[CROWD_FIRST] = false;
    crowd_run_round(&all);
    assert_int_equal(pf_volume_counters(volume_of(&all, CROWD_FIRST))->creates, creates); /* its chore has expired */
    crowd_expect_no_failure(&all);
    assert_int_equal(finish(&all), 0);
}

static void an_overdue_table_is_folded_without_waiting_for_the_member(void **state)
{
    crowd all;
    (void)state;
    assign_chore(&all, 4);
    all.is_absent[CROWD_FIRST] = true;
    for (unsigned edits = ST_FOLD_AT; edits < ST_FOLD_MUST; edits += CROWD_WRITERS - 1)
        crowd_run_round(&all);
    assert_false(crowd_is_folded(&all));
    crowd_run_large_round(&all);
    assert_true(crowd_is_folded(&all));
    crowd_expect_no_failure(&all);
    assert_int_equal(finish(&all), 0);
}

static void leaders_that_do_not_stay_still_get_the_table_folded(void **state)
{
    (void)state;
    for (unsigned is_replaced = 0; is_replaced < 2; is_replaced++) {
        crowd all;
        assign_chore(&all, 5);
        st_graph_close(all.graphs[CROWD_LEADER]);
        all.graphs[CROWD_LEADER] = crowd_open(&all);
        all.is_absent[CROWD_LEADER] = !is_replaced;
        crowd_run_round(&all);
        assert_true(crowd_is_folded(&all));
        assert_int_equal(syncs_of(&all, CROWD_FIRST), FOLD_SYNCS);
        crowd_expect_no_failure(&all);
        assert_int_equal(finish(&all), 0);
    }
}

/* ---- offers that no leader publishes ---- */

static void a_declined_offer_leaves_no_files(void **state)
{
    crowd all;
    (void)state;
    assign_chore(&all, 6);
    all.next_writer = CROWD_FIRST + 1;
    assert_int_equal(crowd_commit_text(all.graphs[CROWD_FIRST], "{\"op\":\"insert\",\"node\":\"P\",\"key\":1}\n"),
                     SLUICE_FALSE);
    assert_true(syncs_of(&all, CROWD_FIRST) >= FOLD_SYNCS);
    assert_false(crowd_is_folded(&all));
    assert_int_equal(finish(&all), 0);
}

/* The member withdraws its offer in order to lead, and stages another fold under the same id. */
static void a_withdrawn_offer_leaves_no_files(void **state)
{
    crowd all;
    (void)state;
    assign_chore(&all, 7);
    crowd_commit(&all, CROWD_FIRST);
    assert_true(syncs_of(&all, CROWD_FIRST) > FOLD_SYNCS && crowd_is_folded(&all));
    crowd_expect_no_failure(&all);
    assert_int_equal(finish(&all), 0);
}

/* ---- a stopped leader ---- */

#if SLUICE_FAILPOINTS
typedef struct stop {
    crowd all;
    fibers *fibers;
    pf_failpoint point;
} stop;

static void sleep_in_fiber(void *context, int64_t until_ns)
{
    fibers_sleep(((stop *)context)->fibers, until_ns);
}

static void stop_leader(void *context, pf_failpoint point)
{
    stop *scene = context;
    if (point != scene->point)
        return;
    pf_failpoints_watch(NULL, NULL);
    sleep_in_fiber(scene, pf_sim_world_now() + CROWD_MS * 10 * CO_WAIT_MS);
}

static void run_member(void *context)
{
    crowd_commit(context, CROWD_FIRST);
}

static void run_leader(void *context)
{
    crowd_commit(context, CROWD_LEADER);
}

/* The leader has planned the offer, and stops until its member has given up. Returns the member's outcome. */
static sluice_truth outlast_member(stop *scene, pf_failpoint point)
{
    assign_chore(&scene->all, 9);
    const unsigned key = scene->all.next_key;
    scene->point = point;
    scene->fibers = fibers_new(1, &(fiber_turns){.listed = true});
    scene->all.sleeper.context = scene;
    scene->all.sleeper.sleep = scene->all.sleeper.word_wait = sleep_in_fiber;
    (void)fibers_add(scene->fibers, run_member, &scene->all);
    (void)fibers_add(scene->fibers, run_leader, &scene->all);
    pf_failpoints_watch(stop_leader, scene);
    assert_true(fibers_run(scene->fibers, 1000000));
    pf_sim_world_set_sleeper(NULL);
    fibers_free(scene->fibers);
    assert_int_equal(scene->all.committed[key + 1], SLUICE_TRUE);
    return scene->all.committed[key];
}

static void a_member_keeps_the_files_that_a_stopped_leader_can_publish(void **state)
{
    stop scene;
    (void)state;
    assert_int_equal(outlast_member(&scene, PF_FP_PUBLISH_AFTER_LOG_RECORD_WRITE), SLUICE_UNKNOWN);
    assert_true(crowd_is_folded(&scene.all));
    assert_int_equal(finish(&scene.all), 0);
    assert_int_equal(outlast_member(&scene, PF_FP_PUBLISH_AFTER_TAKE), SLUICE_UNKNOWN);
    assert_true(crowd_is_folded(&scene.all));
    assert_int_equal(finish(&scene.all), 0);
}

static void a_stopped_leader_publishes_no_fold_that_was_withdrawn(void **state)
{
    stop scene;
    (void)state;
    assert_int_equal(outlast_member(&scene, PF_FP_PUBLISH_AFTER_LOCK), SLUICE_FALSE);
    assert_false(crowd_is_folded(&scene.all));
    assert_int_equal(finish(&scene.all), 0);
}
#endif

/* ---- concurrent operations ---- */

typedef struct rival {
    crowd all;
    void (*operate)(struct rival *own);
    st_graph *graph;
    lk_lockfile *locks;
    bool has_operated;
    uint64_t collected;
} rival;

static void operate(void *context)
{
    rival *own = context;
    own->operate(own);
    own->has_operated = true;
}

/* The operation runs before the member's call k, or after its offer. False if the member makes fewer calls. */
static bool interrupt_chore(rival *own, uint64_t k, bool expects_fold)
{
    crowd *all = &own->all;
    assign_chore(all, k);
    own->graph = crowd_open(all);
    own->has_operated = false;
    all->context = own;
    if (k == AFTER_THE_OFFER)
        all->before_leader = operate;
    pf_sim_interrupt_at(volume_of(all, CROWD_FIRST), k, operate, own);
    crowd_run_round(all);
    lk_lockfile_close(own->locks);
    own->locks = NULL;
    st_graph_close(own->graph);
    if (own->has_operated && own->collected == 0)
        assert_int_equal(crowd_is_folded(all), expects_fold);
    crowd_expect_no_failure(all);
    assert_int_equal(finish(all), 0);
    return own->has_operated;
}

static void interrupt_chores(rival *own, unsigned stride, bool expects_fold)
{
    uint64_t k = 1;
    assert_true(interrupt_chore(own, AFTER_THE_OFFER, expects_fold));
    while (!sanitized_sample_has(k / stride, 3) || interrupt_chore(own, k, expects_fold))
        k += stride;
    assert_true(k > FOLD_SYNCS);
}

static void collect(rival *own)
{
    sluice_error err = {0};
    co_gc_report report = {0};
    ASSERT_OK(co_gc(own->graph, false, &report, &err));
    own->collected += report.files;
}

static void gc_may_come_between(void **state)
{
    rival own = {.operate = collect};
    (void)state;
    interrupt_chores(&own, EVERY_CALL, false);
    assert_true(own.collected > 0);
}

static void optimize(rival *own)
{
    sluice_error err = {0};
    co_maintain_result result = {0};
    ASSERT_OK(co_maintain_inline(own->graph, &(co_maintain_options){.memory = 64u << 20}, &result, &err));
    assert_true(result.receipt.committed);
    co_maintain_result_free(&result);
}

static void optimize_may_come_between(void **state)
{
    (void)state;
    interrupt_chores(&(rival){.operate = optimize}, SOME_CALLS, true);
}

static void take_compaction_lock(rival *own)
{
    sluice_error err = {0};
    ASSERT_OK(lk_lockfile_open(st_graph_volume(own->graph), "branches/1/locks", &own->locks, &err));
    ASSERT_OK(lk_take(own->locks, LK_FOLDER + ST_FIRST_TABLE, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
}

static void a_fold_that_merged_is_dropped_while_optimize_runs(void **state)
{
    (void)state;
    assert_true(interrupt_chore(&(rival){.operate = take_compaction_lock}, AFTER_THE_OFFER, false));
}

static void purge(rival *own)
{
    sluice_error err = {0};
    co_maintain_result result = {0};
    const wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    ASSERT_OK(co_purge(own->graph, &(co_maintain_options){.purge = true, .memory = 64u << 20}, false, &executor,
                       &result, &(st_reach){0}, &err));
    co_maintain_result_free(&result);
}

static void a_purge_may_come_between(void **state)
{
    (void)state;
    interrupt_chores(&(rival){.operate = purge}, SOME_CALLS, true);
}

static void stay_out_of_queue(void *context)
{
    (void)context;
}

static void delete_and_fold(rival *own)
{
    mutate_try removal = {.text = "{\"op\":\"delete\",\"node\":\"P\",\"key\":1}\n", .after_plan = stay_out_of_queue};
    mutate_run(own->graph, &removal);
    assert_int_equal(removal.status, SLUICE_OK);
    assert_true(crowd_is_folded(&own->all));
    removal.text = "{\"op\":\"insert\",\"node\":\"P\",\"key\":1}\n";
    mutate_run(own->graph, &removal);
    assert_int_equal(removal.status, SLUICE_OK);
}

static void another_fold_may_come_between(void **state)
{
    (void)state;
    interrupt_chores(&(rival){.operate = delete_and_fold}, SOME_CALLS, true);
}

static void add_property(rival *own)
{
    static const char text[] = CROWD_SCHEMA(",\"a\":\"int64?\"");
    sluice_error err = {0};
    const co_schema_request request = {
        .text = text, .length = sizeof text - 1, .file = "schema", .operation = pf_id_new()};
    ASSERT_OK(co_schema_apply(own->graph, &request, &(co_receipt){0}, &err));
}

static void a_schema_change_voids_the_fold(void **state)
{
    (void)state;
    interrupt_chores(&(rival){.operate = add_property}, SOME_CALLS, false);
}

/* ---- faults ---- */

typedef enum fault { POWER_LOSS, DEATH, FAILURE } fault;

/* The fault strikes at the writer's call k in the round of the chore. False if it makes fewer calls. */
static bool strike(unsigned writer, fault kind, uint64_t k)
{
    crowd all;
    assign_chore(&all, k);
    pf_volume *volume = volume_of(&all, writer);
    const uint64_t calls = pf_sim_calls(volume);
    if (kind == FAILURE)
        pf_sim_fail_at(volume, k, EIO, 1);
    else if (kind == DEATH)
        pf_sim_crash_at(volume, k, false, PF_SIM_DIE, PF_SIM_KEEP_ALL);
    else
        pf_sim_crash_at(volume, k, false, PF_SIM_POWER_LOSS, k % 3 ? PF_SIM_LOSE_ALL : PF_SIM_RANDOM);
    crowd_run_round(&all);
    const bool has_struck = pf_sim_calls(volume) - calls >= k;
    const bool is_failure_of_member = kind == FAILURE && writer == CROWD_FIRST;
    if (is_failure_of_member)
        crowd_expect_no_failure(&all);
    if (kind == DEATH && has_struck) {
        pf_sim_world_advance(pf_sim_world_now() + PAST_PATIENCE * CROWD_MS);
        crowd_run_round(&all);
        assert_true(crowd_is_folded(&all));
    }
    const uint64_t orphans = finish(&all);
    if (is_failure_of_member || (kind == DEATH && writer == CROWD_LEADER))
        assert_int_equal(orphans, 0);
    return has_struck;
}

static void strike_at_every_call(unsigned writer, fault kind)
{
    uint64_t k = 1;
    while ((writer == CROWD_FIRST && !sanitized_sample_has(k, 3)) || strike(writer, kind, k))
        k++;
    assert_true(k > (writer == CROWD_FIRST ? 2 * FOLD_SYNCS : 2));
}

static void a_fold_survives_the_loss_of_power_at_any_call(void **state)
{
    (void)state;
    strike_at_every_call(CROWD_FIRST, POWER_LOSS);
    strike_at_every_call(CROWD_LEADER, POWER_LOSS);
}

static void a_fold_whose_sync_failed_is_never_published(void **state)
{
    (void)state;
    strike_at_every_call(CROWD_FIRST, FAILURE);
}

static void a_failed_flush_loses_no_file_of_its_fold(void **state)
{
    (void)state;
    strike_at_every_call(CROWD_LEADER, FAILURE);
}

static void a_member_that_dies_only_delays_the_fold(void **state)
{
    (void)state;
    strike_at_every_call(CROWD_FIRST, DEATH);
}

static void a_member_without_a_reply_keeps_the_files_that_were_published(void **state)
{
    (void)state;
    strike_at_every_call(CROWD_LEADER, DEATH);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_leader_only_flushes_while_a_member_folds),
        cmocka_unit_test(a_stream_of_small_writes_is_folded_by_a_member),
        cmocka_unit_test(a_member_that_never_returns_only_delays_the_fold),
        cmocka_unit_test(an_overdue_table_is_folded_without_waiting_for_the_member),
        cmocka_unit_test(leaders_that_do_not_stay_still_get_the_table_folded),
        cmocka_unit_test(a_declined_offer_leaves_no_files),
        cmocka_unit_test(a_withdrawn_offer_leaves_no_files),
#if SLUICE_FAILPOINTS
        cmocka_unit_test(a_member_keeps_the_files_that_a_stopped_leader_can_publish),
        cmocka_unit_test(a_stopped_leader_publishes_no_fold_that_was_withdrawn),
#endif
        cmocka_unit_test(gc_may_come_between),
        cmocka_unit_test(optimize_may_come_between),
        cmocka_unit_test(a_fold_that_merged_is_dropped_while_optimize_runs),
        cmocka_unit_test(a_purge_may_come_between),
        cmocka_unit_test(another_fold_may_come_between),
        cmocka_unit_test(a_schema_change_voids_the_fold),
        cmocka_unit_test(a_fold_survives_the_loss_of_power_at_any_call),
        cmocka_unit_test(a_fold_whose_sync_failed_is_never_published),
        cmocka_unit_test(a_failed_flush_loses_no_file_of_its_fold),
        cmocka_unit_test(a_member_that_dies_only_delays_the_fold),
        cmocka_unit_test(a_member_without_a_reply_keeps_the_files_that_were_published),
    };
    return cmocka_run_group_tests(tests, fill_disk, free_disk);
}

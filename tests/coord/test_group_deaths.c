/*
 * A leader that publishes a group of three, killed before and after each of its calls that change or sync something.
 * The other two members are alive and have posted their offers.
 *
 * When the leader alone dies, the next leader leaves each member's commit in the chain exactly
 * once. When the power goes, the three are there together or not at all, and what was answered is there.
 */
#include "adapters/mutate/mutate.h"
#include "coord/queue/queue.h"
#include "die.h"
#include "tests/support/aftermath.h"
#include "tests/support/test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEMBERS 2u /* beside the leader */

typedef struct waiting {
    st_graph *graph;
    lk_lockfile *locks; /* holds admission, so that other writers join the queue */
    co_queue queue;
    pf_id operation;
    int64_t key;
} waiting;

typedef struct scene {
    pf_sim_disk *disk;
    waiting members[MEMBERS];
} scene;

static uint32_t insert_text(int64_t key, char text[64])
{
    return (uint32_t)snprintf(text, 64, "{\"op\":\"insert\",\"node\":\"A\",\"set\":{\"id\":%d}}", (int)key);
}

static void make_member(scene *of, uint32_t slot)
{
    static co_queue_offer offer = {.since = 2, .kind = "mutate", .actor = "cli"};
    sluice_error err = {0};
    waiting *member = &of->members[slot];
    *member = (waiting){.graph = toy_open(of->disk), .operation = pf_id_new(), .key = 10 * ((int64_t)slot + 1)};
    offer.operation = member->operation;
    offer.length = insert_text(member->key, offer.text);
    ASSERT_OK(lk_lockfile_open(st_graph_volume(member->graph), "branches/1/locks", &member->locks, &err));
    ASSERT_OK(lk_take(member->locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    ASSERT_OK(co_queue_open(st_graph_volume(member->graph), ST_MAIN_INCARNATION, &member->queue, &err));
    ASSERT_OK(co_queue_post(&member->queue, &offer, &err));
}

static scene scene_make(const pf_sim_disk *origin, uint64_t seed)
{
    sluice_error err = {0};
    scene made = {0};
    ASSERT_OK(pf_sim_disk_clone(origin, seed, &made.disk, &err));
    return made;
}

static void scene_end(scene *of)
{
    for (uint32_t i = 0; i < MEMBERS; i++) {
        co_queue_close(&of->members[i].queue);
        lk_lockfile_close(of->members[i].locks);
        st_graph_close(of->members[i].graph);
    }
    pf_sim_disk_free(of->disk);
}

typedef struct outcome {
    sluice_status status;
    sluice_error error;
    co_receipt receipt;
} outcome;

static outcome insert(st_graph *graph, int64_t key)
{
    char text[64];
    outcome found = {0};
    co_mutate_result result;
    wk_executor executor = toy_executor();
    found.status =
        co_mutate_text(graph, &(co_mutate_options){0}, &executor, text, insert_text(key, text), &result, &found.error);
    found.receipt = result.receipt;
    return found;
}

static uint64_t lead_struck(scene *of, uint64_t k, bool before, pf_sim_fate fate, pf_sim_loss loss,
                            outcome *ret_outcome)
{
    st_graph *graph = toy_open(of->disk);
    pf_volume *volume = st_graph_volume(graph);
    uint64_t start = pf_sim_calls(volume);
    if (k)
        pf_sim_crash_at(volume, k, before, fate, loss);
    *ret_outcome = insert(graph, 30);
    uint64_t calls = pf_sim_calls(volume) - start;
    st_graph_close(graph);
    return calls;
}

static bool was_told(waiting *member)
{
    const co_queue_reply *reply =
        co_queue_read(&member->queue, NULL) == SLUICE_OK ? co_queue_own_reply(&member->queue) : NULL;
    return reply && reply->generation;
}

static bool holds(scene *of, int64_t key)
{
    int64_t found[64];
    bool there = false;
    st_graph *graph = toy_open(of->disk);
    uint32_t count = toy_keys(graph, "A", found, 64);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(i == 0 || found[i] != found[i - 1]);
        there = there || found[i] == key;
    }
    st_graph_close(graph);
    return there;
}

/* The leader died; the others go on. */
static void survive_the_leader(scene *of, const outcome *leader)
{
    st_graph *graph = toy_open(of->disk);
    outcome next = insert(graph, 40);
    if (next.status != SLUICE_OK)
        fail_msg("the next writer: %s", next.error.text);
    st_graph_close(graph);
    assert_true(holds(of, 10) && holds(of, 20));
    assert_true(holds(of, 40) && holds(of, 1));
    assert_true(leader->status != SLUICE_OK || holds(of, 30));
}

static void survive_the_power(scene *of, const outcome *leader, const bool *told)
{
    die_recover(of->disk);
    bool there = holds(of, 10);
    assert_true(holds(of, 1));
    assert_int_equal(holds(of, 20), there);
    assert_true(leader->status != SLUICE_OK || there);
    assert_true((!told[0] && !told[1]) || there);
    assert_true(!there || holds(of, 30)); /* one record */
    die_expect_settled(of->disk);
    die_expect_next_write(of->disk, 100);
}

static void strike(const pf_sim_disk *origin, uint64_t k, bool before, pf_sim_fate fate, pf_sim_loss loss)
{
    outcome leader;
    bool told[MEMBERS];
    scene made = scene_make(origin, 1000 * k + 2 * (uint64_t)loss + before);
    for (uint32_t i = 0; i < MEMBERS; i++)
        make_member(&made, i);
    (void)lead_struck(&made, k, before, fate, loss, &leader);
    for (uint32_t i = 0; i < MEMBERS; i++)
        told[i] = was_told(&made.members[i]);
    if (fate == PF_SIM_DIE)
        survive_the_leader(&made, &leader);
    else
        survive_the_power(&made, &leader, told);
    if (before)
        die_expect_whole(made.disk);
    scene_end(&made);
}

static void a_leader_of_three_that_dies_at_any_call_leaves_all_or_none(void **state)
{
    (void)state;
    outcome leader;
    pf_sim_disk *origin = toy_disk(11);
    st_graph *graph = toy_open(origin);
    assert_int_equal(insert(graph, 1).status, SLUICE_OK);
    st_graph_close(graph);
    scene made = scene_make(origin, 1);
    for (uint32_t i = 0; i < MEMBERS; i++)
        make_member(&made, i);
    uint64_t calls = lead_struck(&made, 0, false, PF_SIM_DIE, PF_SIM_KEEP_ALL, &leader);
    assert_int_equal(leader.status, SLUICE_OK);
    for (uint32_t i = 0; i < MEMBERS; i++)
        assert_true(was_told(&made.members[i]));
    scene_end(&made);
    for (uint64_t k = 1; k <= calls; k++)
        for (unsigned before = 0; before < 2; before++) {
            strike(origin, k, before, PF_SIM_DIE, PF_SIM_KEEP_ALL);
            strike(origin, k, before, PF_SIM_POWER_LOSS, PF_SIM_LOSE_ALL);
            strike(origin, k, before, PF_SIM_POWER_LOSS, PF_SIM_KEEP_ALL);
            strike(origin, k, before, PF_SIM_POWER_LOSS, PF_SIM_TEAR_LAST);
            strike(origin, k, before, PF_SIM_POWER_LOSS, PF_SIM_RANDOM);
        }
    print_message("%llu calls\n", (unsigned long long)calls);
    pf_sim_disk_free(origin);
    pf_sim_world_remove();
}

/* ---- every disk ---- */

#define MOMENTS_MAX 128u

typedef struct moment {
    scene *of;
    bool told[MOMENTS_MAX][MEMBERS];
    uint32_t number;
    outcome leader;
    uint64_t judged;
} moment;

static void note_told(void *context, uint32_t number)
{
    moment *m = context;
    assert_true(number < MOMENTS_MAX - 1);
    for (uint32_t i = 0; i < MEMBERS; i++)
        m->told[number][i] = was_told(&m->of->members[i]);
}

static void survive_disk(void *context, pf_sim_disk *disk)
{
    moment *m = context;
    sluice_error err = {0};
    scene at = {0};
    ASSERT_OK(pf_sim_disk_clone(disk, m->number, &at.disk, &err));
    survive_the_power(&at, &m->leader, m->told[m->number]);
    if (m->judged++ % 4 == 0)
        die_expect_whole(at.disk);
    pf_sim_disk_free(at.disk);
}

static void a_leader_of_three_that_loses_power_leaves_all_or_none_on_every_disk(void **state)
{
    (void)state;
    const aftermath_bounds bounds = {
        .disks = getenv("SLUICE_LONG") ? 4096 : 32, .singles = true, .pairs = getenv("SLUICE_LONG"), .samples = 8};
    pf_sim_disk *origin = toy_disk(13);
    recording record = {0};
    seen_disks seen = {0};
    aftermath_counts counts = {0};
    st_graph *graph = toy_open(origin);
    assert_int_equal(insert(graph, 1).status, SLUICE_OK);
    st_graph_close(graph);
    scene made = scene_make(origin, 1);
    moment m = {.of = &made, .leader.status = SLUICE_FENCED};
    for (uint32_t i = 0; i < MEMBERS; i++)
        make_member(&made, i);
    record.noticed = note_told;
    record.context = &m;
    outcome leader;
    recording_begin(&record, made.disk);
    (void)lead_struck(&made, 0, false, PF_SIM_DIE, PF_SIM_KEEP_ALL, &leader);
    recording_end(&record);
    assert_true(was_told(&made.members[0]));
    for (; m.number < record.count; m.number++)
        aftermath_each(record.disks[m.number], &bounds, m.told[m.number][0], &seen, survive_disk, &m, &counts);
    note_told(&m, m.number);
    m.leader = leader;
    aftermath_each(made.disk, &bounds, 2, &seen, survive_disk, &m, &counts);
    print_message("%u calls; of %llu moments (%llu whole) %llu disks, %llu distinct\n", record.count,
                  (unsigned long long)counts.moments, (unsigned long long)counts.whole,
                  (unsigned long long)counts.tried, (unsigned long long)counts.distinct);
    recording_free(&record);
    seen_free(&seen);
    scene_end(&made);
    pf_sim_disk_free(origin);
    pf_sim_world_remove();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_leader_of_three_that_dies_at_any_call_leaves_all_or_none),
        cmocka_unit_test(a_leader_of_three_that_loses_power_leaves_all_or_none_on_every_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * A writer with a clearance (coord/stages/clearance.h) under simulation. It streams small commits, while a rival commits too,
 * holds a gate, or dies with a confirmed intent. Any of them may be stopped or killed at any call, and the power or a write may fail.
 * Clearances do not expire here, so only an announcement can end one.
 *
 * SLUICE_SIM_FIRST and SLUICE_SIM_HISTORIES choose the seeds.
 */
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "fiber.h"
#include "locks/gates.h"
#include "platform/failpoint.h"
#include "store/state/init.h"
#include "tests/coord/toy.h"
#include "tests/support/test.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITES     40u
#define RIVAL_ACTS 6u
#define KEYS       (WRITES + RIVAL_ACTS) /* of A; the key N of B is that of the rival's Nth act */
#define MS         INT64_C(1000000)

enum { WRITER, RIVAL, ACTORS };
typedef enum fault { NONE, DEATH, STOP, POWER, WRITE_ERROR, FAULTS } fault;
typedef enum rival_act { COMMIT, HOLD_GATE, ORPHAN_INTENT, RIVAL_ACT_KINDS } rival_act;

typedef struct history {
    uint64_t seed;
    fault fault;
    pf_sim_disk *disk;
    fibers *fibers;
    st_graph *graphs[ACTORS];
    sluice_truth committed[KEYS];
    bool is_armed, dies_when_armed; /* the rival */
    int64_t orphan;                 /* the key of a dead owner's confirmed intent; -1: none */
    unsigned gatings;               /* odd while the rival holds the gate */
    bool has_checked;               /* the writer has passed stage A's checks in this write */
    unsigned cleared;               /* commits without them */
    bool is_undisturbed;            /* no fault strikes, because the test itself is using the disk */
} history;

#define REQUIRE(condition)                                                                                             \
    do {                                                                                                               \
        if (!(condition))                                                                                              \
            fail_msg("seed %llu: %s", (unsigned long long)run->seed, #condition);                                      \
    } while (0)

static uint32_t below(uint32_t bound)
{
    return (uint32_t)(pf_random_u64() % bound);
}

static void pause_for(history *run, int64_t duration_ns)
{
    fibers_sleep(run->fibers, pf_sim_world_now() + duration_ns);
}

static void on_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    history *run = context;
    (void)changes, (void)doing, (void)path;
    if (run->is_undisturbed)
        return;
    (void)fibers_step(run->fibers);
    if (!run->graphs[fibers_current(run->fibers)] || pf_sim_is_dead(volume) || below(250) != 0)
        return;
    if (run->fault == DEATH)
        pf_sim_kill(volume);
    else if (run->fault == STOP)
        pause_for(run, 300 * MS);
    else if (run->fault == POWER)
        pf_sim_power_loss(run->disk, PF_SIM_RANDOM);
    else if (run->fault == WRITE_ERROR)
        pf_sim_fail_at(volume, 1, below(2) ? EIO : ENOSPC, 1);
}

static void kill_if_armed(history *run)
{
    if (!run->is_armed || !run->dies_when_armed || pf_sim_is_dead(st_graph_volume(run->graphs[RIVAL])))
        return;
    pf_sim_kill(st_graph_volume(run->graphs[RIVAL]));
    run->dies_when_armed = false;
}

/* The rival pauses around its intent's frame, so that the writer tries to renew its clearance meanwhile. It dies after that
 * pause, or just before such a renewal. */
static void on_point(void *context, pf_failpoint point)
{
    history *run = context;
    if (fibers_current(run->fibers) == WRITER) {
        run->has_checked |= point == PF_FP_BARRIER_BEFORE;
        if (point == PF_FP_PUBLISH_AFTER_MARK && below(2) == 0)
            kill_if_armed(run);
        return;
    }
    if (point != PF_FP_ARM_AFTER_SIDE_FILE && point != PF_FP_ARM_AFTER)
        return;
    run->is_armed = point == PF_FP_ARM_AFTER;
    pause_for(run, below(30) * MS);
    kill_if_armed(run);
    run->is_armed = false;
}

static bool on_wait(void *context, pf_deadline deadline)
{
    return fibers_wait(((history *)context)->fibers, deadline.monotonic_ns);
}

static void on_release(void *context)
{
    fibers_release(((history *)context)->fibers);
}

static void on_sleep(void *context, int64_t until_ns)
{
    fibers_sleep(((history *)context)->fibers, until_ns);
}

static void on_futex_wait(void *context, int64_t until_ns)
{
    if (!on_wait(context, (pf_deadline){until_ns}))
        pf_sim_world_advance(until_ns);
}

static void on_clock(void *context)
{
    (void)context;
}

static void close_graph(history *run, uint32_t actor)
{
    st_graph *graph = run->graphs[actor];
    run->graphs[actor] = NULL;
    st_graph_close(graph);
}

/* An actor that has died is replaced. NULL if the power fails meanwhile. */
static st_graph *find_graph(history *run, uint32_t actor)
{
    pf_volume *volume = NULL;
    st_graph *graph = NULL;
    if (run->graphs[actor] && pf_sim_is_dead(st_graph_volume(run->graphs[actor])))
        close_graph(run, actor);
    if (!run->graphs[actor] && pf_sim_actor(run->disk, "graph", &volume, NULL) == SLUICE_OK &&
        co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, NULL) == SLUICE_OK)
        run->graphs[actor] = graph;
    return run->graphs[actor];
}

static bool insert(history *run, st_graph *graph, uint32_t key)
{
    char text[96];
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    co_mutate_result result;
    const int length = snprintf(text, sizeof text, "{\"op\":\"insert\",\"node\":\"A\",\"set\":{\"id\":%u}}\n", key);
    const sluice_status status =
        co_mutate_text(graph, &(co_mutate_options){0}, &executor, text, (size_t)length, &result, NULL);
    const bool has_died = pf_sim_is_dead(st_graph_volume(graph));
    const bool is_acknowledged = status == SLUICE_OK && !has_died;
    REQUIRE(is_acknowledged || has_died || run->fault == WRITE_ERROR);
    run->committed[key] = is_acknowledged ? SLUICE_TRUE : SLUICE_UNKNOWN;
    return is_acknowledged;
}

static bool has_key(history *run, const char *type, int64_t key)
{
    int64_t keys[KEYS];
    bool is_found = false;
    run->is_undisturbed = true;
    st_graph *graph = toy_open(run->disk);
    const uint32_t count = toy_keys(graph, type, keys, KEYS);
    st_graph_close(graph);
    run->is_undisturbed = false;
    for (uint32_t i = 0; i < count; i++)
        is_found |= keys[i] == key;
    return is_found;
}

static void run_writer(void *context)
{
    history *run = context;
    for (uint32_t key = 0; key < WRITES; key++) {
        pause_for(run, 4 * MS);
        st_graph *graph = find_graph(run, WRITER);
        const int64_t orphan = run->orphan;
        const unsigned gatings = run->gatings;
        run->has_checked = false;
        if (!graph || !insert(run, graph, key))
            continue;
        run->cleared += !run->has_checked;
        if (run->fault == NONE) /* otherwise the rival may be dead, or be recovering that intent */
            REQUIRE((gatings % 2 == 0 || gatings != run->gatings) && (orphan < 0 || has_key(run, "B", orphan)));
        if (run->orphan == orphan)
            run->orphan = -1;
    }
    close_graph(run, WRITER);
}

static void hold_gate(history *run, st_graph *graph)
{
    const lk_gate_key key = {
        .kind = LK_GATE_TABLE, .incarnation = ST_MAIN_INCARNATION, .table = ST_FIRST_TABLE, .exclusive = true};
    lk_lockfile *locks = NULL;
    lk_gates *gates = NULL;
    if (lk_lockfile_open(st_graph_volume(graph), "branches/1/locks", &locks, NULL) == SLUICE_OK &&
        lk_gates_take(locks, NULL, &key, 1, &(pf_id){0}, pf_deadline_in_ms(CO_WAIT_MS), &gates, &(bool){false}, NULL) ==
            SLUICE_OK) {
        run->gatings++;
        pause_for(run, 20 * MS);
        run->gatings++;
    }
    lk_gates_release(gates);
    lk_lockfile_close(locks);
}

static void orphan_intent(history *run, st_graph *graph, int64_t key)
{
    toy_writer toy = toy_of("B", key, 1);
    run->dies_when_armed = true;
    (void)toy_write(graph, &toy, NULL, NULL, NULL);
    if (!run->dies_when_armed)
        run->orphan = key;
    run->dies_when_armed = false;
    pause_for(run, 10 * MS); /* so that the writer meets it, and not the rival's next handle */
}

static void run_rival(void *context)
{
    history *run = context;
    for (uint32_t act = 0; act < RIVAL_ACTS; act++) {
        pause_for(run, (1 + below(10)) * 4 * MS);
        st_graph *graph = find_graph(run, RIVAL);
        const rival_act kind = (rival_act)below(RIVAL_ACT_KINDS);
        if (graph && kind == COMMIT)
            (void)insert(run, graph, WRITES + act);
        else if (graph && kind == HOLD_GATE)
            hold_gate(run, graph);
        else if (graph)
            orphan_intent(run, graph, act);
    }
    close_graph(run, RIVAL);
}

static void check_rows(history *run)
{
    int64_t keys[KEYS];
    unsigned copies[KEYS] = {0};
    st_graph *graph = toy_open(run->disk);
    const uint32_t count = toy_keys(graph, "A", keys, KEYS);
    st_graph_close(graph);
    REQUIRE(count <= KEYS);
    for (uint32_t i = 0; i < count; i++)
        REQUIRE(keys[i] < KEYS && run->committed[keys[i]] != SLUICE_FALSE && ++copies[keys[i]] == 1);
    for (uint32_t key = 0; key < KEYS; key++)
        REQUIRE(copies[key] == 1 || run->committed[key] != SLUICE_TRUE);
}

/* Returns the number of cleared commits. */
static unsigned run_history(uint64_t seed)
{
    history *run = &(history){.seed = seed, .fault = (fault)(seed % FAULTS), .disk = toy_disk(seed), .orphan = -1};
    const pf_sim_turns turns = {run, on_call, on_wait, on_release};
    const pf_sim_sleeper sleeper = {run, on_clock, on_sleep, on_futex_wait, on_release};
    for (uint32_t key = 0; key < KEYS; key++)
        run->committed[key] = SLUICE_FALSE;
    run->fibers = fibers_new(seed, &(fiber_turns){.one_in = 1 + below(12)});
    (void)fibers_add(run->fibers, run_writer, run);
    (void)fibers_add(run->fibers, run_rival, run);
    pf_sim_set_turns(run->disk, &turns);
    pf_sim_world_set_sleeper(&sleeper);
    pf_failpoints_watch(on_point, run);
    REQUIRE(fibers_run(run->fibers, 1000000));
    pf_failpoints_watch(NULL, NULL);
    pf_sim_world_set_sleeper(NULL);
    pf_sim_set_turns(run->disk, NULL);
    pf_sim_power_loss(run->disk, PF_SIM_RANDOM);
    check_rows(run);
    fibers_free(run->fibers);
    pf_sim_disk_free(run->disk);
    pf_sim_world_remove();
    return run->cleared;
}

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text ? strtoull(text, NULL, 10) : otherwise;
}

static void a_cleared_writer_misses_nothing(void **state)
{
    const uint64_t first = setting("SLUICE_SIM_FIRST", 1);
    const uint64_t count = setting("SLUICE_SIM_HISTORIES", getenv("SLUICE_LONG") ? 20000 : 80);
    uint64_t cleared = 0;
    (void)state;
    assert_int_equal(setenv("SLUICE_TEST_REGION_STREAK", "2", 1), 0);
    assert_int_equal(setenv("SLUICE_TEST_CLEARANCE_MS", "1000000", 1), 0);
    for (uint64_t seed = first; seed < first + count; seed++)
        cleared += run_history(seed);
    print_message("%llu commits were cleared\n", (unsigned long long)cleared);
    assert_true(cleared > count * WRITES / 8);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_cleared_writer_misses_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * The commit queue under simulation: writers are interleaved at every call, and meet deaths, stops, I/O errors, a full
 * disk, power loss and damage to the queue. After a final power loss the log must agree with every answer given.
 *
 * SLUICE_SIM_FIRST and SLUICE_SIM_HISTORIES choose the seeds.
 */
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "coord/base/epoch.h"
#include "coord/queue/queue.h"
#include "fiber.h"
#include "platform/failpoint.h"
#include "store/state/init.h"
#include "tests/simdisk/sim.h"
#include "tests/support/sample.h"
#include "tests/support/seeds.h"
#include "tests/support/test.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITERS 4u
#define WRITES  10u
#define KEYS    6u
#define QUEUE   "branches/1/queue"
#define MS      INT64_C(1000000)

static const pf_id void_epoch = {{0xEE}}; /* of a region that was given up */

typedef enum fault { NONE, DEATH, STOP, LONG_STOP, WRITE_ERROR, READ_ERROR, FULL, POWER, DAMAGE, MIXED, FAULTS } fault;

typedef struct outcome {
    int key; /* that it competes for; -1: none */
    sluice_truth committed;
    co_receipt receipt;
    unsigned in_log;
} outcome;

typedef struct history {
    uint64_t seed;
    fault fault;
    pf_sim_disk *disk;
    fibers *fibers;
    bool quiet; /* the test itself is using the disk */
    bool gate_held;
    st_graph *graphs[FIBERS_MAX];
    outcome outcomes[WRITERS * WRITES];
    uint8_t stale[(WRITERS + 1) * 16384]; /* an earlier content of the queue */
    size_t stale_length;
    unsigned grouped;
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

static void damage_queue(history *run)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    pf_file *file = NULL;
    uint32_t slot = below(WRITERS), kind = below(64);
    run->quiet = true;
    ASSERT_OK(pf_sim_actor(run->disk, "g", &volume, &err));
    if (pf_open(volume, QUEUE, PF_WRITE, &file, NULL) == SLUICE_OK) { /* damage may fail, on a full disk */
        uint64_t noise = pf_random_u64();
        size_t offset = kind < 40   ? offsetof(co_queue_board, replies) + slot * sizeof(co_queue_reply) + below(80)
                        : kind < 56 ? (size_t)(slot + 1) * 16384 + below(200)
                                    : below(48);
        if (kind == 0)
            (void)pf_remove(volume, QUEUE, NULL);
        else if (kind < 3)
            (void)pf_read(file, 0, run->stale, sizeof run->stale, &run->stale_length, NULL);
        else if (kind < 5)
            (void)pf_write(file, 0, run->stale, run->stale_length, NULL);
        else
            (void)pf_write(file, offset, &noise, sizeof noise, NULL);
    }
    (void)pf_close(file, NULL);
    pf_volume_close(volume);
    run->quiet = false;
}

static void strike(history *run, pf_volume *volume)
{
    fault kind = run->fault == MIXED ? (fault)below(MIXED) : run->fault;
    if (kind == DEATH)
        pf_sim_kill(volume);
    else if (kind == STOP || kind == LONG_STOP)
        fibers_sleep(run->fibers, pf_sim_world_now() + (kind == STOP ? 2100 : CO_WAIT_MS + 5000) * MS);
    else if (kind == WRITE_ERROR)
        pf_sim_fail_at(volume, 1, EIO, 1);
    else if (kind == READ_ERROR)
        pf_sim_fail_look_at(volume, 1, EIO, 1);
    else if (kind == FULL)
        pf_sim_set_free_space(run->disk, below(2) ? 0 : UINT32_MAX);
    else if (kind == POWER)
        pf_sim_power_loss(run->disk, PF_SIM_RANDOM);
    else if (kind == DAMAGE)
        damage_queue(run);
}

static void on_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    history *run = context;
    (void)changes, (void)doing;
    if (run->quiet)
        return;
    (void)fibers_step(run->fibers);
    if (run->graphs[fibers_current(run->fibers)] && !pf_sim_is_dead(volume) &&
        below(run->fault == DAMAGE && strcmp(path, QUEUE) == 0 ? 6
              : run->fault == POWER                            ? 2000
                                                               : 300) == 0)
        strike(run, volume);
}

/* Most faults strike where a leader has other writers' commits in hand. */
static void on_point(void *context, pf_failpoint point)
{
    history *run = context;
    if (point != PF_FP_PUBLISH_AFTER_TAKE && point != PF_FP_PUBLISH_AFTER_LOG_RECORD_WRITE &&
        point != PF_FP_PUBLISH_AFTER_MARK && point != PF_FP_REVALIDATE_AFTER && point != PF_FP_PUBLISH_AFTER_LINE)
        return;
    pf_volume *volume = st_graph_volume(run->graphs[fibers_current(run->fibers)]);
    if (!pf_sim_is_dead(volume) && below(point == PF_FP_PUBLISH_AFTER_MARK   ? 3
                                         : point == PF_FP_PUBLISH_AFTER_TAKE ? 6
                                                                             : 16) == 0)
        strike(run, volume);
}

static bool on_wait(void *context, pf_deadline deadline)
{
    history *run = context;
    int64_t poll = pf_sim_world_now() + 5 * MS; /* real waits poll, which matters where latency is checked */
    return fibers_wait(run->fibers, run->fault == NONE && poll < deadline.monotonic_ns ? poll : deadline.monotonic_ns);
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
    if (below(((history *)context)->fault == DEATH ? 3 : 16) ==
        0) /* a member that wakes late leaves its offer to a second leader */
        on_sleep(context, until_ns);
    else if (!on_wait(context, (pf_deadline){until_ns}))
        pf_sim_world_advance(until_ns);
}

static void on_clock(void *context)
{
    (void)context;
}

static st_graph *open_graph(history *run)
{
    pf_volume *volume = NULL;
    st_graph *graph = NULL;
    if (pf_sim_actor(run->disk, "g", &volume, NULL) != SLUICE_OK)
        return NULL;
    return co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, NULL) == SLUICE_OK ? graph : NULL;
}

static void close_graph(st_graph **place)
{
    st_graph *graph = *place;
    *place = NULL;
    st_graph_close(graph);
}

/* Are all writes on one row? Then offers are deferred and leaders yield, so few commits share a flush. */
static bool has_hot_row(uint64_t seed)
{
    return seed / FAULTS % 3 == 2;
}

/* Q has no key, so only the protocol keeps a write from being applied twice. */
static void write_once(history *run, st_graph **graph, uint32_t number, pf_id operation)
{
    outcome *write = &run->outcomes[number];
    char message[16], text[128] = "{\"op\":\"insert\",\"node\":\"Q\",\"set\":{\"n\":1}}\n";
    bool fenced = number % 14 == 7;
    wk_executor executor = {.workers = 1, .epoch = fenced ? void_epoch : pf_id_new(), .own_epoch = number % 2 == 0};
    co_mutate_options options = {.operation = operation, .message = message};
    co_mutate_result result;
    sluice_error err = {0};
    (void)snprintf(message, sizeof message, "%u", number);
    if (write->key >= 0)
        (void)snprintf(text, sizeof text, "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":%u,\"u\":%d}}\n", number,
                       write->key);
    else if (has_hot_row(run->seed))
        (void)snprintf(text + strlen(text), sizeof text - strlen(text),
                       "{\"op\":\"upsert\",\"node\":\"H\",\"key\":1,\"set\":{\"n\":%u}}\n", number);
    bool gated = run->gate_held;
    int64_t began = pf_sim_world_now();
    sluice_status status = co_mutate_text(*graph, &options, &executor, text, strlen(text), &result, &err);
    if (pf_sim_is_dead(st_graph_volume(*graph))) {
        write->committed = SLUICE_UNKNOWN;
        close_graph(graph);
        return;
    }
    if (run->fault == NONE || run->fault == DEATH || run->fault == STOP || run->fault == DAMAGE)
        REQUIRE(status == (fenced ? SLUICE_FENCED : SLUICE_OK) ||
                (status == SLUICE_CONSTRAINT_UNIQUE && err.committed == SLUICE_FALSE));
    if (run->fault == NONE) /* the gate holds up the writes to P, and no others */
        REQUIRE(write->key < 0 ? pf_sim_world_now() - began < 500 * MS
                               : !(gated && run->gate_held && status == SLUICE_OK));
    REQUIRE(!result.receipt.repeated || write->committed == SLUICE_UNKNOWN);
    write->committed = status == SLUICE_OK             ? SLUICE_TRUE
                       : err.committed == SLUICE_FALSE ? SLUICE_FALSE
                                                       : SLUICE_UNKNOWN;
    write->receipt = result.receipt;
}

/* Holds P's gate exclusively for a while, as an overwrite does. */
static void hold_gate(void *context)
{
    history *run = context;
    sluice_error err = {0};
    pf_volume *volume = NULL;
    lk_lockfile *locks = NULL;
    for (uint32_t steps = below(1000); steps > 0; steps--)
        (void)fibers_step(run->fibers);
    ASSERT_OK(pf_sim_actor(run->disk, "g", &volume, &err));
    ASSERT_OK(lk_lockfile_open(volume, "branches/1/locks", &locks, &err));
    ASSERT_OK(lk_take(locks, ST_FIRST_TABLE, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(CO_WAIT_MS), &err));
    run->gate_held = true;
    on_sleep(run, pf_sim_world_now() + 1000 * MS);
    run->gate_held = false;
    lk_lockfile_close(locks);
    pf_volume_close(volume);
}

static void run_writer(void *context)
{
    history *run = context;
    uint32_t me = fibers_current(run->fibers);
    for (uint32_t number = me * WRITES; number < (me + 1) * WRITES; number++) {
        if (run->fault == DEATH && below(16) == 0)
            on_sleep(run, pf_sim_world_now() + below(8) * MS);
        pf_id operation = below(2) ? pf_id_new() : (pf_id){0};
        run->outcomes[number].key = below(4) == 0 ? (int)below(KEYS) : -1;
        for (unsigned tries = pf_id_is_nil(&operation) ? 1 : 3; tries > 0; tries--) {
            if (!run->graphs[me])
                run->graphs[me] = open_graph(run);
            if (run->graphs[me])
                write_once(run, &run->graphs[me], number, operation);
            if (run->outcomes[number].committed != SLUICE_UNKNOWN)
                break;
        }
    }
    close_graph(&run->graphs[me]);
}

static void check_generation(history *run, const st_generation *generation)
{
    for (uint32_t i = 0; i < generation->commit_count; i++) {
        const st_commit *commit = &generation->commits[i];
        unsigned long number = strtoul(commit->message, NULL, 10);
        REQUIRE(number < (unsigned long)WRITERS * WRITES && strcmp(commit->actor, "cli") == 0);
        outcome *write = &run->outcomes[number];
        const co_receipt *receipt = &write->receipt;
        write->in_log++;
        run->grouped += i > 0;
        REQUIRE(write->in_log == 1 && !pf_id_equal(&commit->epoch, &void_epoch));
        REQUIRE(write->committed != SLUICE_FALSE);
        if (write->committed == SLUICE_TRUE)
            REQUIRE(pf_id_equal(&receipt->commit, &commit->id) &&
                    pf_id_equal(&receipt->operation, &commit->operation) && receipt->generation == generation->number &&
                    receipt->index == i && receipt->time_us == commit->time_us &&
                    receipt->inserted == commit->inserted);
    }
}

static void check_log(history *run)
{
    sluice_error err = {0};
    st_log *log = NULL;
    unsigned owners[KEYS] = {0};
    st_graph *graph = open_graph(run);
    REQUIRE(graph);
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    for (uint64_t number = 2; number <= st_log_end(log).number; number++) {
        st_record record = {0};
        st_generation generation = {0};
        ASSERT_OK(st_generation_read(log, number, &record, &generation, &err));
        check_generation(run, &generation);
        st_generation_free(&generation);
        st_record_free(&record);
    }
    st_graph_close(graph);
    for (uint32_t i = 0; i < WRITERS * WRITES; i++) {
        const outcome *write = &run->outcomes[i];
        REQUIRE(write->in_log || write->committed != SLUICE_TRUE);
        if (write->key >= 0) {
            owners[write->key] += write->in_log;
            REQUIRE(owners[write->key] <= 1);
        }
    }
}

static pf_sim_disk *make_disk(void)
{
    static const char text[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"u\":\"int64\"},"
                               "\"unique\":[[\"u\"]]},\"Q\":{\"properties\":{\"n\":\"int64\"}},"
                               "\"H\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"n\":\"int64\"}}}}";
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    pf_volume *volume = NULL;
    st_schema *schema = NULL;
    pf_id id;
    pf_sim_world_install(0);
    ASSERT_OK(pf_sim_disk_new(0, &disk, &err));
    ASSERT_OK(pf_sim_actor(disk, "g", &volume, &err));
    ASSERT_OK(st_schema_parse(text, sizeof text - 1, "schema", &schema, &err));
    ASSERT_OK(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &id, &err));
    st_graph *graph = NULL;
    ASSERT_OK(co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, &err));
    ASSERT_OK(co_epochs_void(graph, &(wk_executor){.given_up = &void_epoch, .given_up_count = 1}, PF_FOREVER, &err));
    st_graph_close(graph);
    st_schema_free(schema);
    return disk;
}

/* Returns the number of commits that shared a flush. */
static unsigned run_history(const pf_sim_disk *empty, uint64_t seed)
{
    sluice_error err = {0};
    history *run = &(history){.seed = seed, .fault = (fault)(seed % FAULTS)};
    const pf_sim_turns turns = {run, on_call, on_wait, on_release};
    const pf_sim_sleeper sleeper = {run, on_clock, on_sleep, on_futex_wait, on_release};
    pf_sim_world_install(seed);
    const fiber_turns schedule = {.one_in = 1 + below(12)};
    ASSERT_OK(pf_sim_disk_clone(empty, seed, &run->disk, &err));
    run->fibers = fibers_new(seed, &schedule);
    for (uint32_t i = 0; i < WRITERS; i++)
        (void)fibers_add(run->fibers, run_writer, run);
    if (run->fault == NONE)
        (void)fibers_add(run->fibers, hold_gate, run);
    pf_sim_set_turns(run->disk, &turns);
    pf_sim_world_set_sleeper(&sleeper);
    pf_failpoints_watch(on_point, run);
    REQUIRE(fibers_run(run->fibers, 1000000));
    pf_failpoints_watch(NULL, NULL);
    pf_sim_world_set_sleeper(NULL);
    pf_sim_set_turns(run->disk, NULL);
    pf_sim_set_free_space(run->disk, UINT32_MAX);
    pf_sim_power_loss(run->disk, PF_SIM_RANDOM);
    check_log(run);
    fibers_free(run->fibers);
    pf_sim_disk_free(run->disk);
    pf_sim_world_remove();
    return run->grouped;
}

static uint64_t setting(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);
    return text ? strtoull(text, NULL, 10) : otherwise;
}

static void every_answer_is_true(void **state)
{
    const uint64_t usual = test_is_sampled() ? 20 : 80;
    uint64_t first = setting("SLUICE_SIM_FIRST", 1), grouped = 0;
    uint64_t count = setting("SLUICE_SIM_HISTORIES", getenv("SLUICE_LONG") ? 20000 : usual);
    pf_sim_disk *empty = make_disk();
    (void)state;
    for (uint64_t seed = first; seed < first + count; seed++)
        grouped += run_history(empty, seed);
    for (uint64_t i = 0, seed; test_failed_seed("sim.test_queue", i, &seed); i++)
        (void)run_history(empty, seed);
    pf_sim_disk_free(empty);
    print_message("%llu commits shared a flush\n", (unsigned long long)grouped);
    /* The fixed range must exercise grouping. Another range may have little but hot rows. */
    if (first == TEST_FIXED_SEED && count >= usual)
        assert_true(grouped > 2 * count);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_answer_is_true)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

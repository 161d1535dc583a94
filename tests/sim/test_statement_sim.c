/*
 * Statements under simulation: writers are interleaved at every call, share the commit queue, and meet deaths, I/O errors
 * and power loss. Each write advances a counter and stores the value that it saw, so the final graph shows whether an
 * update was lost or applied twice, and whether every result that a writer got is the one that was committed.
 */
#include "adapters/query/query.h"
#include "adapters/registry.h"
#include "fiber.h"
#include "platform/failpoint.h"
#include "store/state/init.h"
#include "tests/simdisk/sim.h"
#include "tests/support/test.h"
#include <errno.h>
#include <stdio.h>

#define WRITERS 4u
#define WRITES  8u

typedef enum fault { NONE, DEATH, WRITE_ERROR, POWER, FAULTS } fault;

typedef struct history {
    uint64_t seed;
    fault fault;
    pf_sim_disk *disk;
    fibers *fibers;
    st_graph *graphs[FIBERS_MAX];
    struct {
        sluice_truth committed;
        long seen; /* 0: it got no row */
    } writes[WRITERS * WRITES];
    unsigned grouped, restarts;
} history;

#define REQUIRE(condition)                                                                                             \
    do {                                                                                                               \
        if (!(condition))                                                                                              \
            fail_msg("seed %llu: %s", (unsigned long long)run->seed, #condition);                                      \
    } while (0)

static void strike_one_in(history *run, unsigned calls)
{
    st_graph *graph = run->graphs[fibers_current(run->fibers)];
    if (!graph || pf_sim_is_dead(st_graph_volume(graph)) || pf_random_u64() % calls != 0)
        return;
    if (run->fault == DEATH)
        pf_sim_kill(st_graph_volume(graph));
    else if (run->fault == WRITE_ERROR)
        pf_sim_fail_at(st_graph_volume(graph), 1, EIO, 1);
    else if (run->fault == POWER && pf_random_u64() % 8 == 0)
        pf_sim_power_loss(run->disk, PF_SIM_RANDOM);
}

static void on_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    history *run = context;
    (void)volume, (void)changes, (void)doing, (void)path;
    (void)fibers_step(run->fibers);
    strike_one_in(run, 400);
}

/* A leader that dies here has committed its members' statements, and takes their results with it. */
static void on_point(void *context, pf_failpoint point)
{
    if (point == PF_FP_PUBLISH_AFTER_MARK)
        strike_one_in(context, 4);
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

static st_graph *open_graph(pf_sim_disk *disk)
{
    pf_volume *volume = NULL;
    st_graph *graph = NULL;
    if (pf_sim_actor(disk, "g", &volume, NULL) != SLUICE_OK)
        return NULL;
    return co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, NULL) == SLUICE_OK ? graph : NULL;
}

/* *ret_number: the only value of the only row; unchanged without one. */
static sluice_status ask(st_graph *graph, const char *text, const co_query_options *options, long *ret_number,
                         co_query_summary *ret_summary, sluice_error *err)
{
    co_query_result *result = NULL;
    pf_buffer rows = {0};
    bool done = false;
    PF_TRY(co_query_start(graph, text, strlen(text), options, &result, err));
    sluice_status status = co_query_fetch(result, SIZE_MAX, &rows, &done, err);
    if (rows.length > 0)
        *ret_number = strtol((const char *)rows.data + 1, NULL, 10);
    *ret_summary = *co_query_summary_of(result);
    pf_buffer_free(&rows);
    co_query_close(result);
    return status;
}

/* Counters are shared by the writes with the same number modulo 3. Some writes grow the schema, and some scan. */
static void write_once(history *run, st_graph *graph, unsigned number, pf_id operation)
{
    char text[256];
    co_query_summary summary = {0};
    sluice_error err = {0};
    (void)snprintf(
        text, sizeof text,
        "%s MERGE (c:C {id: %u}) SET c.n = coalesce(c.n, 0) + 1 CREATE (:W%s {id: %u, seen: c.n})-[:OF]->(c) %s",
        number % 7 == 0 ? "MATCH (w:W) WITH count(w) AS all" : "", number % 3, number % 11 == 5 ? ":Odd" : "", number,
        number % 2 ? "RETURN c.n" : "");
    sluice_status status =
        ask(graph, text, &(co_query_options){.commit.operation = operation}, &run->writes[number].seen, &summary, &err);
    if (pf_sim_is_dead(st_graph_volume(graph))) {
        run->writes[number].committed = SLUICE_UNKNOWN;
        run->writes[number].seen = 0;
        return;
    }
    if (status != SLUICE_OK && run->fault != WRITE_ERROR)
        fail_msg("seed %llu: %s", (unsigned long long)run->seed, err.text);
    run->writes[number].committed = status == SLUICE_OK             ? SLUICE_TRUE
                                    : err.committed == SLUICE_FALSE ? SLUICE_FALSE
                                                                    : SLUICE_UNKNOWN;
    if (status == SLUICE_OK && !summary.receipt.repeated)
        REQUIRE(summary.changes.relationships_created == 1 && (run->writes[number].seen > 0) == (number % 2));
    run->grouped += summary.receipt.index > 0;
    run->restarts += summary.receipt.restarts;
}

static void close_graph(st_graph **place)
{
    st_graph *graph = *place;
    *place = NULL;
    st_graph_close(graph);
}

static void run_writer(void *context)
{
    history *run = context;
    const unsigned me = fibers_current(run->fibers);
    st_graph **graph = &run->graphs[me];
    for (unsigned number = me * WRITES; number < (me + 1) * WRITES; number++) {
        const pf_id operation = pf_random_u64() % 2 ? pf_id_new() : (pf_id){0};
        for (unsigned tries = pf_id_is_nil(&operation) ? 1 : 3; tries > 0; tries--) {
            if (*graph && pf_sim_is_dead(st_graph_volume(*graph)))
                close_graph(graph);
            if (!*graph)
                *graph = open_graph(run->disk);
            if (*graph)
                write_once(run, *graph, number, operation);
            if (run->writes[number].committed != SLUICE_UNKNOWN)
                break;
        }
    }
    close_graph(graph);
}

static long number_of(st_graph *graph, const char *text)
{
    sluice_error err = {0};
    long number = 0;
    ASSERT_OK(ask(graph, text, &(co_query_options){0}, &number, &(co_query_summary){0}, &err));
    return number;
}

static void check_graph(history *run)
{
    st_graph *graph = open_graph(run->disk);
    REQUIRE(graph);
    REQUIRE(number_of(graph, "MATCH (c:C) OPTIONAL MATCH (w)-[:OF]->(c) WITH c, w ORDER BY w.seen "
                             "WITH c, collect(w.seen) AS seen WHERE seen <> range(1, c.n) RETURN count(c)") == 0);
    for (unsigned i = 0; i < WRITERS * WRITES; i++) {
        char text[96];
        (void)snprintf(text, sizeof text, "MATCH (w:W {id: %u}) RETURN count(w) * 1000 + sum(w.seen)", i);
        const long found = number_of(graph, text), count = found / 1000;
        REQUIRE(count <= 1 && run->writes[i].committed != (count == 1 ? SLUICE_FALSE : SLUICE_TRUE));
        REQUIRE(run->writes[i].seen == 0 || run->writes[i].seen == found % 1000);
    }
    st_graph_close(graph);
}

static pf_sim_disk *make_disk(void)
{
    static const char text[] = "{\"open\":true,\"nodes\":{\"C\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}}}";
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
    pf_volume_close(volume);
    st_schema_free(schema);
    return disk;
}

static void run_history(const pf_sim_disk *empty, history *run)
{
    sluice_error err = {0};
    const pf_sim_turns turns = {run, on_call, on_wait, on_release};
    const pf_sim_sleeper sleeper = {run, on_clock, on_sleep, on_futex_wait, on_release};
    pf_sim_world_install(run->seed);
    ASSERT_OK(pf_sim_disk_clone(empty, run->seed, &run->disk, &err));
    run->fibers = fibers_new(run->seed, &(fiber_turns){.one_in = 1 + (uint32_t)(pf_random_u64() % 12)});
    for (unsigned i = 0; i < WRITERS; i++)
        (void)fibers_add(run->fibers, run_writer, run);
    pf_sim_set_turns(run->disk, &turns);
    pf_sim_world_set_sleeper(&sleeper);
    pf_failpoints_watch(on_point, run);
    REQUIRE(fibers_run(run->fibers, 1000000));
    pf_failpoints_watch(NULL, NULL);
    pf_sim_world_set_sleeper(NULL);
    pf_sim_set_turns(run->disk, NULL);
    pf_sim_power_loss(run->disk, PF_SIM_RANDOM);
    check_graph(run);
    fibers_free(run->fibers);
    pf_sim_disk_free(run->disk);
    pf_sim_world_remove();
}

static void no_update_is_lost_and_every_result_is_the_committed_one(void **state)
{
    pf_sim_disk *empty = make_disk();
    unsigned grouped = 0, restarts = 0;
    (void)state;
    assert_int_equal(setenv("SLUICE_CHECK_READS", "1", 1), 0);
    for (uint64_t seed = 1; seed <= (getenv("SLUICE_LONG") ? 4000 : 24); seed++) {
        history run = {.seed = seed, .fault = (fault)(seed % FAULTS)};
        run_history(empty, &run);
        grouped += run.grouped;
        restarts += run.restarts;
    }
    pf_sim_disk_free(empty);
    assert_true(grouped > 0 && restarts > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(no_update_is_lost_and_every_result_is_the_committed_one)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

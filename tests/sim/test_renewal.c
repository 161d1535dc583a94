/*
 * Renewal of a reservation, on the simulated object store and clock. Each pass of a statement takes several terms, while
 * another writer updates its type every second.
 */
#include "adapters/query/query.h"
#include "site.h"
#include <string.h>

#define SECOND (1000 * MS)
#define ROWS   "30000"

typedef struct history {
    sim_site site;
    int64_t step_ns;      /* of the statement's work between two checks for cancellation */
    unsigned struck_swap; /* the first one reserves */
    sim_request_fate fate;
    unsigned swaps, restarts;
    int64_t struck_ns, resumed_ns, wait_ns;
    bool ended;
} history;

static sim_request_fate on_request(void *context, const pf_object_request *request)
{
    history *run = context;
    if (!request || !request->if_match || ++run->swaps != run->struck_swap)
        return SIM_DELIVERED;
    run->struck_ns = pf_sim_world_now();
    return run->fate;
}

static sluice_status work(void *context, uint64_t rows, sluice_error *err)
{
    history *run = context;
    (void)rows, (void)err;
    site_sleep(run, pf_sim_world_now() + run->step_ns);
    return SLUICE_OK;
}

static sluice_status query(st_graph *graph, const char *text, st_watch watch, unsigned *ret_restarts)
{
    co_query_result *result = NULL;
    PF_TRY(co_query_start(graph, text, strlen(text), &(co_query_options){.watch = watch}, &result, &(sluice_error){0}));
    *ret_restarts = co_query_summary_of(result)->receipt.restarts;
    co_query_close(result);
    return SLUICE_OK;
}

static void run_owner(void *context)
{
    static const char text[] = "MATCH (p:P) UNWIND range(1, " ROWS ") AS i WITH p, sum(i) AS s SET p.n = p.n + s";
    history *run = context;
    st_graph *graph = site_graph(&run->site, on_request);
    REQUIRE((query(graph, text, (st_watch){work, run}, &run->restarts) == SLUICE_OK) == (run->fate != SIM_DEATH));
    run->ended = true;
    st_graph_close(graph);
}

static void run_rival(void *context)
{
    history *run = context;
    st_graph *graph = site_graph(&run->site, NULL);
    while (!run->ended && !run->resumed_ns) {
        site_sleep(run, pf_sim_world_now() + run->step_ns);
        const int64_t began_ns = pf_sim_world_now();
        REQUIRE(query(graph, "MATCH (p:P) SET p.n = p.n + 1", (st_watch){0}, &(unsigned){0}) == SLUICE_OK);
        if (pf_sim_world_now() - began_ns > 5 * SECOND) {
            run->resumed_ns = pf_sim_world_now();
            run->wait_ns = run->resumed_ns - began_ns;
        }
    }
    st_graph_close(graph);
}

static void run_history(history *run)
{
    site_open(&run->site, 1, "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"n\":\"int64\"}}}}");
    st_graph *graph = site_graph(&run->site, NULL);
    REQUIRE(query(graph, "CREATE (:P {id: 1, n: 0})", (st_watch){0}, &(unsigned){0}) == SLUICE_OK);
    st_graph_close(graph);
    (void)fibers_add(run->site.fibers, run_owner, run);
    (void)fibers_add(run->site.fibers, run_rival, run);
    site_run(&run->site);
    graph = site_graph(&run->site, NULL);
    site_verify(&run->site, graph);
    st_graph_close(graph);
    site_close(&run->site);
    print_message("%u swaps, a wait of %d s\n", run->swaps, (int)(run->wait_ns / SECOND));
}

static void a_working_owner_keeps_it_despite_a_faulty_renewal(void **state)
{
    (void)state;
    for (sim_request_fate fate = SIM_DELIVERED; fate < SIM_DEATH; fate++) {
        history run = {.step_ns = SECOND, .struck_swap = 3, .fate = fate};
        run_history(&run);
        assert_int_equal(run.restarts, 1);
        assert_true(run.wait_ns > 20 * SECOND);
        assert_in_range(run.swaps, 5, 5 + run.wait_ns / (5 * SECOND));
    }
}

static void a_dead_owner_costs_one_term(void **state)
{
    history run = {.step_ns = SECOND, .struck_swap = 4, .fate = SIM_DEATH};
    (void)state;
    run_history(&run);
    assert_in_range(run.resumed_ns - run.struck_ns, 5 * SECOND, 16 * SECOND);
}

static void an_owner_with_long_gaps_takes_a_longer_term(void **state)
{
    history run = {.step_ns = 20 * SECOND};
    (void)state;
    run_history(&run);
    assert_int_equal(run.restarts, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_working_owner_keeps_it_despite_a_faulty_renewal),
                                       cmocka_unit_test(a_dead_owner_costs_one_term),
                                       cmocka_unit_test(an_owner_with_long_gaps_takes_a_longer_term)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

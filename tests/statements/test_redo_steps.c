/*
 * After a conflict, a row-local statement evaluates only the changed rows, and its commit survives a power loss.
 * A costly condition makes the calls of the watch count the evaluated rows.
 */
#include "coord/queue/queue.h"
#include "query/value/convert.h"
#include "statement_fixture.h"
#include <stdio.h>

static struct {
    st_graph *graph;
    unsigned results, calls[2]; /* before and after the rival */
} race;

static sluice_status count_call(void *context, uint64_t rows, sluice_error *err)
{
    (void)context, (void)rows, (void)err;
    race.calls[race.results > 0]++;
    return SLUICE_OK;
}

static sluice_status encode_then_race(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)
{
    assert_int_equal(count, 1);
    if (race.results++ == 0)
        (void)expect_rows(race.graph, "MATCH (p:P {id: 1}) SET p.n = -1", NULL, "");
    PF_TRY(qy_to_json(cx, row[0], QY_JSON_TAGGED, buffer));
    return pf_buffer_append(buffer, "\n", 1, cx->err);
}

static void only_a_row_local_statement_saves_its_second_pass(void **state)
{
    static const struct {
        const char *pattern, *rest, *count;
        bool is_local;
    } cases[] = {
        {"(p:P)", "SET p.n = p.n + 1", "1199", true},
        {"(p:P)", "SET p.fresh = 1, p:Seen", "1199", true},
        {"(p:P)", "AND (p.id + 0 < 9 OR p.n = 5) REMOVE p.n", "7", true},
        {"(p:P)", "DETACH DELETE p", "1199", true},
        {"(p)-[e:E]->()", "SET e.w = p.id", "1199", true},
        {"(:Q)<-[e]-(p:P)", "DELETE e", "1199", true},
        {"(p:P)", "SET p.r = rand()", "1199", false},
    };
    const co_query_options options = {.encode = encode_then_race, .watch = {count_call, NULL}};
    pf_sim_disk *origin =
        statement_disk(OPEN_SCHEMA, "UNWIND range(1, 1200) AS i CREATE (:P {id: i, n: 0})-[:E]->(:Q)");
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sluice_error err = {0};
        pf_sim_disk *disk = NULL;
        char text[256];
        (void)snprintf(text, sizeof text, "MATCH %s WHERE all(i IN range(p.n, 500) WHERE i >= 0) %s RETURN count(*)",
                       cases[i].pattern, cases[i].rest);
        ASSERT_OK(pf_sim_disk_clone(origin, 1, &disk, &err));
        st_graph *graph = statement_open(disk);
        memset(&race, 0, sizeof race);
        race.graph = statement_open(disk);
        assert_int_equal(expect_rows(graph, text, &options, cases[i].count).receipt.restarts, 1);
        if ((race.calls[1] < race.calls[0] / 4) != cases[i].is_local)
            fail_msg("%s: %u calls, then %u", text, race.calls[0], race.calls[1]);
        st_graph_close(race.graph);
        st_graph_close(graph);
        pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
        graph = statement_open(disk);
        expect_intact(graph);
        st_graph_close(graph);
        pf_sim_disk_free(disk);
    }
    pf_sim_disk_free(origin);
}

static sluice_status encode_whether_queued(qy_context *cx, const qy_value *row, size_t count, pf_buffer *buffer)
{
    (void)row, (void)count;
    const bool occupied = co_queue_is_occupied(st_graph_volume(race.graph), qy_graph_view(cx->graph)->incarnation);
    return pf_buffer_append_text(buffer, occupied ? "leads\n" : "alone\n", cx->err);
}

static void a_long_first_pass_does_not_hold_up_the_commit_queue(void **state)
{
    const co_query_options options = {.encode = encode_whether_queued};
    pf_sim_disk *disk = statement_disk(OPEN_SCHEMA, "CREATE (:P {id: 1, n: 0}), (:Q)");
    st_graph *graph = statement_open(disk);
    (void)state;
    memset(&race, 0, sizeof race);
    race.graph = statement_open(disk);
    /* A handle that was overtaken joins the queue. */
    (void)expect_rows(graph, "CREATE (:Q) RETURN 1", &(co_query_options){.encode = encode_then_race}, "1");
    (void)expect_rows(graph, "CREATE (:Q) RETURN 1", &options, "leads");
    (void)expect_rows(graph, "UNWIND range(1, 50000) AS i WITH max(i) AS i CREATE (:Q) RETURN i", &options, "alone");
    st_graph_close(race.graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_a_row_local_statement_saves_its_second_pass),
                                       cmocka_unit_test(a_long_first_pass_does_not_hold_up_the_commit_queue)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

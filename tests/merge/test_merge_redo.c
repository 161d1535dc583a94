/* After a conflict, a large merge reads only the rows of changed keys again, and ends as if it had run alone. */
#include "adapters/maintain/maintain.h"
#include "adapters/query/query.h"
#include "merge_fixture.h"
#include <string.h>

#define READS_MAX 100u /* of a repeated pass */

static void run(st_graph *graph, const char *branch, const char *text)
{
    sluice_error err = {0};
    co_query_result *result = NULL;
    ASSERT_OK(co_query_start(graph, text, strlen(text), &(co_query_options){.commit.branch = branch}, &result, &err));
    co_query_close(result);
}

/* The source updates u*, deletes d*, inserts i* with edges, and updates the rows of F, which has no key. */
static int make_branches(void **state)
{
    static merge_fixture fixture;
    *state = &fixture;
    fixture = fixture_make(1);
    st_graph *graph = fixture.graph;
    run(graph, NULL,
        "UNWIND range(1, 4200) AS i CREATE (:N {id: 'u' + toString(i), age: 1}), (:N {id: 'd' + toString(i), age: 2}), "
        "(:F {x: i})");
    branch_make(graph, "side", NULL);
    run(graph, "side", "MATCH (n:N {age: 1}) SET n.age = 3");
    run(graph, "side", "MATCH (n:N {age: 2}) DELETE n");
    run(graph, "side", "MATCH (f:F) SET f.x = -f.x");
    run(graph, "side",
        "MATCH (d:N {id: 'D'}) UNWIND range(1, 4200) AS i CREATE (:N {id: 'i' + toString(i), name: "
        "toString(i)})-[:M]->(d)");
    run(graph, NULL, "MATCH (n:N {id: 'u9'}) SET n.age = 3");
    run(graph, NULL, "CREATE (:N {id: 'i9', name: '9'})");
    return 0;
}

static int free_branches(void **state)
{
    fixture_free(*state);
    return 0;
}

typedef struct race {
    const char *rival;
    co_merge_rule rule;
    uint64_t conflicts;
    bool optimizes;
    bool rechecks; /* a constraint, for all new rows */
} race;

typedef struct observer {
    const merge_fixture *fixture;
    const race *pending;
    uint64_t reads;
} observer;

/* The base is pinned before the first step. */
static sluice_status on_step(void *context, uint64_t rows, sluice_error *err)
{
    observer *own = context;
    co_maintain_result result = {0};
    own->reads += rows;
    if (!own->pending)
        return SLUICE_OK;
    st_graph *graph = fixture_open(own->fixture->disk);
    run(graph, "raced", own->pending->rival);
    if (own->pending->optimizes)
        PF_TRY(co_maintain_inline(graph, &(co_maintain_options){.kind = CO_OPTIMIZE, .branch = "raced"}, &result, err));
    co_maintain_result_free(&result);
    branch_make(graph, "alone", "raced");
    st_graph_close(graph);
    own->pending = NULL;
    return SLUICE_OK;
}

static uint64_t count_reads(const merge_fixture *fixture, co_merge_options options, const race *rival,
                            uint64_t conflicts, co_merge_result *ret_result)
{
    observer own = {fixture, rival, 0};
    wk_executor executor = merge_executor();
    options.source = "side";
    options.watch = (st_watch){on_step, &own};
    assert_int_equal(co_merge(fixture->graph, &options, &executor, ret_result, NULL),
                     conflicts ? SLUICE_MERGE_CONFLICT : SLUICE_OK);
    assert_int_equal(ret_result->conflicts_found, conflicts);
    co_merge_result_free(ret_result);
    return own.reads;
}

static void check_race(const merge_fixture *fixture, const race *each, uint64_t first_pass)
{
    co_merge_result raced, alone;
    branch_make(fixture->graph, "raced", NULL);
    const uint64_t reads =
        count_reads(fixture, (co_merge_options){.into = "raced", .rule = each->rule}, each, each->conflicts, &raced);
    print_message("%s: %llu reads after %llu\n", each->rival, (unsigned long long)(reads - first_pass),
                  (unsigned long long)first_pass);
    assert_in_range(reads, first_pass, first_pass + (each->rechecks ? first_pass / 2 : READS_MAX));
    (void)count_reads(fixture, (co_merge_options){.into = "alone", .rule = each->rule}, NULL, each->conflicts, &alone);
    if (each->conflicts == 0) {
        assert_int_equal(raced.receipt.restarts, 1);
        assert_int_equal(raced.inserted, alone.inserted);
        assert_int_equal(raced.updated, alone.updated);
        assert_int_equal(raced.deleted, alone.deleted);
        expect_same_content(fixture->graph, "raced", "alone");
    }
    branch_remove(fixture->graph, "raced");
    branch_remove(fixture->graph, "alone");
}

static void a_repeated_pass_reads_only_what_changed(void **state)
{
    static const char updates[] = "MATCH (n:N), (f:F {x: 1}) WHERE n.id IN ['u1', 'd1', 'i9'] SET n.age = 7, f.x = 0";
    static const race races[] = {
        {.rival = "MATCH (n:N {id: 'A'}) SET n.age = 7"},
        {updates, .conflicts = 4},
        {updates, .rule = CO_MERGE_OURS},
        {updates, .rule = CO_MERGE_THEIRS, .optimizes = true},
        {.rival = "MATCH (n:N {id: 'u9'}) SET n.age = 1 CREATE (:N {id: 'i1', name: '1'})"},
        {"MATCH (n:N) WHERE n.id IN ['u1', 'd1', 'i9'] DELETE n", .rule = CO_MERGE_THEIRS},
        {"MATCH (n:N {id: 'u1'}) SET n.name = 'both'", .rechecks = true},
        {"MATCH (n:N {id: 'A'}) SET n.name = '5'", .conflicts = 1},
        {"MATCH (n:N {id: 'd1'}) CREATE (n)-[:L]->(n)", .conflicts = 1},
        {"MATCH (n:N {id: 'i9'}) CREATE (n)-[:M]->(n)", .conflicts = 1},
        {"MATCH (n:N {id: 'D'}) DELETE n", .conflicts = 4200, .rechecks = true},
    };
    const uint64_t first_pass =
        count_reads(*state, (co_merge_options){.dry_run = true}, NULL, 0, &(co_merge_result){0});
    assert_true(first_pass > 20000);
    for (size_t i = 0; i < sizeof races / sizeof *races; i++)
        check_race(*state, &races[i], first_pass);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_repeated_pass_reads_only_what_changed)};
    return cmocka_run_group_tests(tests, make_branches, free_branches);
}

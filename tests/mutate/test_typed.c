/*
 * Typed records (adapters/mutate/mutate_typed.h): the same rows and rules as a text, in one model and in batches, and on
 * a schema that grows in the same commit.
 */
#include "adapters/mutate/mutate_typed.h"
#include "adapters/schema/schema_change.h"
#include "mutate_fixture.h"
#include "store/graph/transaction.h"
#include "tests/support/adapter.h"
#include <math.h>
#include <stdlib.h>
#include <string.h>

#define INT(value)  ((st_datum){&(int64_t){value}, sizeof(int64_t)})
#define REAL(value) ((st_datum){&(double){value}, sizeof(double)})
#define TEXT(value) ((st_datum){value, sizeof(value) - 1})
#define LIST(...)   ((const st_datum[]){__VA_ARGS__})
#define CELLS(...)                                                                                                     \
    .set = (const mut_cell[]){__VA_ARGS__}, .set_count = sizeof((mut_cell[]){__VA_ARGS__}) / sizeof(mut_cell)
#define PLAN(with, ...)                                                                                                \
    run(with, (const mut_typed[]){__VA_ARGS__}, sizeof((mut_typed[]){__VA_ARGS__}) / sizeof(mut_typed))

#define SCHEMA(more)                                                                                                   \
    "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"u\":\"string?\"" more "},"                   \
    "\"unique\":[[\"u\"]]},"                                                                                           \
    "\"C\":{\"key\":[\"s\",\"x\"],\"properties\":{\"s\":\"string\",\"x\":\"float64\"}}},"                              \
    "\"edges\":{\"K\":{\"from\":\"P\",\"to\":\"C\",\"properties\":{\"k\":\"int64\"},\"key\":[\"k\"]},"                 \
    "\"M\":{\"from\":\"C\",\"to\":\"P\",\"properties\":{\"w\":{\"type\":\"int64\",\"default\":9}}}}}"
enum { P, C, K, M };

typedef struct world {
    pf_sim_disk *disk;
    st_graph *graph;
    const char *schema; /* that the next commit changes to; NULL: none */
    const mut_typed *records;
    uint32_t count;
    co_receipt receipt;
    sluice_error error;
} world;

static sluice_status plan(void *context, co_write *write, sluice_error *err)
{
    const world *with = context;
    st_snapshot *base = write->base;
    co_schema_plan change = {0};
    uint64_t table = 0, property = 0;
    if (!with->schema)
        return mut_plan_typed(write, with->records, with->count, &(co_caller){0}, (st_watch){0}, err);
    PF_TRY(co_schema_plan_make(base, with->schema, strlen(with->schema), "schema", &change, err));
    PF_TRY(st_control_take_ids(write->graph, 0, 1, pf_deadline_in_ms(CO_WAIT_MS), &table, &property, err));
    st_schema_assign_missing_ids(change.newer, table, property);
    PF_TRY(st_graph_store_schema(write->graph, change.newer, &write->delta.new_schema, err));
    PF_TRY(st_snapshot_recast(base, change.newer, &write->base, err));
    write->arms = true;
    sluice_status status = mut_plan_typed(write, with->records, with->count, &(co_caller){0}, (st_watch){0}, err);
    st_snapshot_close(write->base);
    write->base = base;
    co_schema_plan_free(&change);
    return status;
}

static sluice_status run(world *with, const mut_typed *records, uint32_t count)
{
    wk_executor executor = {.workers = 1, .epoch = pf_id_new()};
    const co_adapter adapter = test_adapter(&ad_mutate, NULL, plan);
    const co_request request = {.branch = "main", .operation = pf_id_new()};
    with->records = records;
    with->count = count;
    with->error = (sluice_error){0};
    return test_write_run(with->graph, &request, NULL, &executor, &adapter, with, &with->receipt, &with->error);
}

static int set_up(void **state)
{
    world *with = *state = calloc(1, sizeof *with);
    assert_non_null(with);
    with->disk = mutate_disk_with(1, SCHEMA(""));
    with->graph = mutate_open(with->disk);
    assert_int_equal(PLAN(with, {MUT_INSERT, P, .key = LIST(INT(1)), CELLS({1, TEXT("a")})},
                          {MUT_UPSERT, P, .key = LIST(INT(2))}, {MUT_INSERT, C, .key = LIST(TEXT("c"), REAL(0.5))},
                          {MUT_INSERT, K, .key = LIST(INT(7)), .ends = {LIST(INT(1)), LIST(TEXT("c"), REAL(0.5))}},
                          {MUT_INSERT, M, .ends = {LIST(TEXT("c"), REAL(0.5)), LIST(INT(2))}}),
                     SLUICE_OK);
    return 0;
}

static int set_up_batches(void **state)
{
    return setenv("SLUICE_TEST_BULK", "1", 1) || set_up(state);
}

static int tear_down(void **state)
{
    world *with = *state;
    mutate_expect_whole(with->graph);
    st_graph_close(with->graph);
    pf_sim_disk_free(with->disk);
    pf_sim_world_remove();
    free(with);
    return unsetenv("SLUICE_TEST_BULK");
}

static void records_act_in_order(void **state)
{
    world *with = *state;
    uint64_t id = 0;
    assert_int_equal(with->receipt.inserted, 5);
    mutate_expect(with->graph, "K", "[1,[\"c\",0.5],7]\n");
    mutate_expect(with->graph, "M", "[[\"c\",0.5],2,9]\n");
    assert_int_equal(mutate_row_ids(with->graph, "M", &id, 1), 1);
    assert_int_equal(PLAN(with, {MUT_UPDATE, P, .key = LIST(INT(2)), CELLS({1, TEXT("a")})},
                          {MUT_UPDATE, M, .key = LIST({&id, sizeof id}), CELLS({0, INT(3)})},
                          {MUT_DELETE, P, .detach = true, .key = LIST(INT(1))}),
                     SLUICE_OK);
    assert_int_equal(with->receipt.updated, 2);
    assert_int_equal(with->receipt.deleted, 2);
    mutate_expect(with->graph, "P", "[2,\"a\"]\n");
    mutate_expect(with->graph, "K", "");
    mutate_expect(with->graph, "M", "[[\"c\",0.5],2,3]\n");
}

static void a_broken_rule_names_no_line(void **state)
{
    world *with = *state;
    assert_int_equal(PLAN(with, {MUT_INSERT, P, .key = LIST(INT(1))}), SLUICE_KEY_CONFLICT);
    assert_string_equal(with->error.text, "P 1 already exists");
    assert_null(strstr(with->error.hint, "upsert"));
    assert_int_equal(PLAN(with, {MUT_INSERT, P, .key = LIST(INT(3)), CELLS({1, TEXT("b")})},
                          {MUT_INSERT, P, .key = LIST(INT(4)), CELLS({1, TEXT("b")})}),
                     SLUICE_CONSTRAINT_UNIQUE);
    assert_string_equal(with->error.text, "P.u must be unique, but another node has the value \"b\"");
    assert_int_equal(PLAN(with, {MUT_INSERT, P, .key = LIST({0})}), SLUICE_CONSTRAINT_NULL);
    assert_int_equal(PLAN(with, {MUT_UPDATE, P, .key = LIST(INT(1)), CELLS({0, INT(5)})}), SLUICE_CONSTRAINT_CHECK);
    assert_int_not_equal(PLAN(with, {MUT_INSERT, C, .key = LIST(TEXT("c"), REAL(NAN))}), SLUICE_OK);
    assert_int_equal(PLAN(with, {MUT_INSERT, M, .ends = {LIST(TEXT("d"), REAL(0.5)), LIST(INT(2))}}),
                     SLUICE_CONSTRAINT_ENDPOINT);
    mutate_expect(with->graph, "P", "[1,\"a\"]\n[2,null]\n");
}

static void the_schema_may_grow_in_the_same_commit(void **state)
{
    world *with = *state;
    with->schema = SCHEMA(",\"n\":\"int64?\"");
    assert_int_equal(PLAN(with, {MUT_UPDATE, P, .key = LIST(INT(1)), CELLS({2, INT(5)})}), SLUICE_OK);
    mutate_expect(with->graph, "P", "[1,\"a\",5]\n[2,null,null]\n");
}

#define BOTH_WAYS(test)                                                                                                \
    cmocka_unit_test_setup_teardown(test, set_up, tear_down),                                                          \
        cmocka_unit_test_setup_teardown(test, set_up_batches, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {BOTH_WAYS(records_act_in_order), BOTH_WAYS(a_broken_rule_names_no_line),
                                       BOTH_WAYS(the_schema_may_grow_in_the_same_commit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

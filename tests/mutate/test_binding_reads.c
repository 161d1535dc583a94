/*
 * What binding reads is in the read set: a mutation is planned, another commits, and the first must be bound again unless the
 * other has changed nothing that it read.
 */
#include "mutate_fixture.h"

static const char schema[] =
    "{\"open\":true,\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"u\":\"string?\","
    "\"n\":\"string?\"},\"inferred\":[\"n\"],\"unique\":[[\"u\"],[\"n\"]]},"
    "\"Q\":{\"key\":[\"a\",\"b\"],\"properties\":{\"a\":\"int32\",\"b\":\"string\"}}},"
    "\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\",\"properties\":{},\"key\":[]},"
    "\"T\":{\"from\":\"Q\",\"to\":\"P\",\"key\":[\"_id\"],\"properties\":{\"_id\":\"int64\",\"w\":\"int64?\"}}}}";

#define NODE(op, key, set) "{\"op\":\"" op "\",\"node\":\":P\",\"key\":" key ",\"set\":{" set "}}\n"
#define U(value)           "\"u\":\"" value "\""
#define EDGE_FROM_ONE      "{\"op\":\"insert\",\"edge\":\":E\",\"from\":{" U("one") "},\"to\":3}\n"
#define T(op, set)         "{\"op\":\"" op "\",\"edge\":\":T\",\"from\":[1,\"a\"],\"to\":3,\"set\":{" set "}}\n"

static const char base[] = NODE("insert", "1", U("one")) NODE("insert", "2", "")
    NODE("insert", "3", "") "{\"op\":\"insert\",\"node\":\"Q\",\"key\":[1,\"a\"]}\n";

static const struct race {
    const char *rival, *mine;
    sluice_status status;
    unsigned plans;
    const char *type, *rows; /* afterwards */
} races[] = {
    /* an endpoint's value stays, moves, or goes */
    {NODE("update", "2", U("two")), EDGE_FROM_ONE, SLUICE_OK, 1, "E", "[1,3]\n"},
    {NODE("update", "1", U("was")) NODE("update", "2", U("one")), EDGE_FROM_ONE, SLUICE_OK, 2, "E", "[2,3]\n"},
    {NODE("update", "1", U("was")), EDGE_FROM_ONE, SLUICE_CONSTRAINT_ENDPOINT, 1, "E", ""},
    /* a value that was absent appears */
    {NODE("update", "2", U("two")),
     "{\"op\":\"assert\",\"node\":\":P\",\"key\":{" U("two") "},\"absent\":true}\n" EDGE_FROM_ONE,
     SLUICE_WRITE_CONFLICT, 1, "E", ""},
    /* the endpoints get an edge */
    {T("insert", "\"_id\":7"), T("upsert", "\"w\":1"), SLUICE_OK, 2, "T", "[[1,\"a\"],3,7,1]\n"},
    /* a column that was to be retyped gets a value */
    {NODE("update", "2", "\"n\":\"x\""), NODE("update", "3", "\"n\":5"), SLUICE_OK, 2, "P",
     "[1,\"one\",null,null]\n[2,null,\"x\",null]\n[3,null,null,{\"n\":5}]\n"},
};

typedef struct rival {
    st_graph *graph;
    const char *text;
} rival;

static void commit_once(void *context)
{
    rival *other = context;
    if (other->text)
        (void)mutate_text(other->graph, other->text);
    other->text = NULL;
}

static void a_commit_that_changes_what_was_read_restarts_the_plan(void **state)
{
    (void)state;
    for (const struct race *race = races; race < races + sizeof races / sizeof *races; race++) {
        pf_sim_disk *disk = mutate_disk_with(1, schema);
        st_graph *graph = mutate_open(disk), *theirs = mutate_open(disk);
        (void)mutate_text(graph, base);
        mutate_try mine = {.text = race->mine, .after_plan = commit_once, .context = &(rival){theirs, race->rival}};
        mutate_run(graph, &mine);
        assert_int_equal(mine.status, race->status);
        assert_int_equal(mine.plans, race->plans);
        mutate_expect(graph, race->type, race->rows);
        mutate_expect_whole(graph);
        st_graph_close(theirs);
        st_graph_close(graph);
        pf_sim_disk_free(disk);
        pf_sim_world_remove();
    }
}

static const char two_types[] =
    "{\"open\":true,"
    "\"nodes\":{\"P\":{\"key\":\"_id\",\"properties\":{\"_id\":\"int64\",\"k\":\"string?\"},\"unique\":[[\"k\"]]},"
    "\"P_X\":{\"labels\":[\"P\",\"X\"],\"key\":\"_id\",\"properties\":{\"_id\":\"int64\",\"k\":\"string?\"}}}}";

#define RECORD(op, name, members) "{\"op\":\"" op "\",\"node\":\"" name "\"," members "}\n"

/* The new label grows the schema in both plans. */
static void a_bare_upsert_follows_a_value_that_moves_to_its_type(void **state)
{
    (void)state;
    static const char move[] =
        RECORD("delete", "P_X", "\"key\":1") RECORD("insert", "P", "\"key\":{\"_id\":2},\"set\":{\"k\":\"b\"}");
    static const char upsert[] =
        RECORD("insert", ":N", "\"set\":{\"v\":1}") RECORD("upsert", "P", "\"key\":\"b\",\"set\":{\"v\":1}");
    pf_sim_disk *disk = mutate_disk_with(1, two_types);
    st_graph *graph = mutate_open(disk), *theirs = mutate_open(disk);
    (void)mutate_text(graph, RECORD("insert", "P_X", "\"key\":1,\"set\":{\"k\":\"b\"}"));
    mutate_try mine = {.text = upsert, .after_plan = commit_once, .context = &(rival){theirs, move}};
    mutate_run(graph, &mine);
    assert_int_equal(mine.status, SLUICE_OK);
    assert_int_equal(mine.plans, 2);
    mutate_expect(graph, "P", "[2,\"b\",{\"v\":1}]\n");
    mutate_expect(graph, "P_X", "");
    st_graph_close(theirs);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_commit_that_changes_what_was_read_restarts_the_plan),
                                       cmocka_unit_test(a_bare_upsert_follows_a_value_that_moves_to_its_type)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

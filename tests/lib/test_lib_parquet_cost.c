/*
 * A Parquet export is linear in the types, by the count of statements that DuckDB runs.
 */
#include "lib_fixture.h"
#include "platform/duckdb.h"
#include "tests/support/folder.h"
#include <sluice/call.h>
#include <stdio.h>
#include <stdlib.h>

/* A graph of node types T0, T1, ..., in the fixture's directory. */
static sluice_graph *graph_of(const lib_fixture *fixture, unsigned types)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    pf_buffer schema = {0};
    char name[16];
    (void)snprintf(name, sizeof name, "types-%u", types);
    char *path = test_path(fixture->folder, name);
    for (unsigned i = 0; i < types; i++)
        ASSERT_OK(pf_buffer_append_format(&schema, &err, "%s\"T%u\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}",
                                          i ? "," : "{\"nodes\":{", i));
    ASSERT_OK(pf_buffer_append_text(&schema, "}}", &err));
    ASSERT_OK(sluice_create(path, (const char *)schema.data, schema.length, SLUICE_OPTIMISTIC, &graph, &err));
    pf_buffer_free(&schema);
    free(path);
    return graph;
}

static int (*real_query)(void *, const char *, duck_result *);
static unsigned statements; /* DuckDB is called by one thread at a time, which is joined */

static int counted_query(void *connection, const char *sql, duck_result *result)
{
    statements++;
    return real_query(connection, sql, result);
}

static unsigned statements_of_export(const lib_fixture *fixture, unsigned types)
{
    sluice_error err = {0};
    pf_buffer request = {0};
    sluice_graph *graph = graph_of(fixture, types);
    ASSERT_OK(pf_buffer_append_format(&request, &err, "{\"directory\":\"%s/out-%u\",\"format\":\"parquet\"}%c",
                                      fixture->folder, types, '\0'));
    ASSERT_OK(pf_duck_load(&err));
    statements = 0;
    real_query = duck.query;
    duck.query = counted_query;
    const sluice_status status = sluice_call(graph, "export", (const char *)request.data, NULL, NULL, NULL, &err);
    duck.query = real_query;
    ASSERT_OK(status);
    pf_buffer_free(&request);
    sluice_close(graph);
    return statements;
}

static void a_parquet_export_runs_the_same_statements_for_each_type(void **state)
{
    const unsigned one = statements_of_export(*state, 1);
    assert_in_range(statements_of_export(*state, 3), 3, 3 * one);
}

#define IN_FIXTURE(name) cmocka_unit_test_setup_teardown(name, lib_fixture_make, lib_fixture_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_FIXTURE(a_parquet_export_runs_the_same_statements_for_each_type),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

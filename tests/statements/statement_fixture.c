/* See statement_fixture.h. */
#include "statement_fixture.h"
#include "adapters/registry.h"
#include "store/state/init.h"

pf_sim_disk *statement_disk(const char *schema_text, const char *setup)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    pf_volume *volume = NULL;
    st_schema *schema = NULL;
    pf_id id;
    assert_int_equal(setenv("SLUICE_CHECK_READS", "1", 1), 0);
    pf_sim_world_install(1);
    ASSERT_OK(pf_sim_disk_new(1, &disk, &err));
    ASSERT_OK(pf_sim_actor(disk, "g", &volume, &err));
    ASSERT_OK(st_schema_parse(schema_text, strlen(schema_text), "schema", &schema, &err));
    ASSERT_OK(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &id, &err));
    pf_volume_close(volume);
    st_schema_free(schema);
    if (setup) {
        st_graph *graph = statement_open(disk);
        (void)expect_rows(graph, setup, NULL, NULL);
        st_graph_close(graph);
    }
    return disk;
}

st_graph *statement_open(pf_sim_disk *disk)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    st_graph *graph = NULL;
    ASSERT_OK(pf_sim_actor(disk, "g", &volume, &err));
    ASSERT_OK(co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, &err));
    return graph;
}

answer attempt_statement(st_graph *graph, const char *text, const co_query_options *options)
{
    answer got = {0};
    co_query_result *result = NULL;
    pf_buffer rows = {0};
    got.status =
        co_query_start(graph, text, strlen(text), options ? options : &(co_query_options){0}, &result, &got.error);
    for (bool done = false; got.status == SLUICE_OK && !done;)
        got.status = co_query_fetch(result, rows.length + 1, &rows, &done, &got.error);
    if (got.status == SLUICE_OK) {
        assert_true(rows.length < sizeof got.rows);
        if (rows.length > 0)
            memcpy(got.rows, rows.data, rows.length - 1);
        got.changes = co_query_summary_of(result)->changes;
        got.receipt = co_query_summary_of(result)->receipt;
    }
    pf_buffer_free(&rows);
    co_query_close(result);
    return got;
}

answer expect_rows(st_graph *graph, const char *text, const co_query_options *options, const char *rows)
{
    const answer got = attempt_statement(graph, text, options);
    if (got.status != SLUICE_OK)
        fail_msg("%s\n%s", text, got.error.text);
    if (rows && strcmp(got.rows, rows) != 0)
        fail_msg("%s\ngives\n%s\ninstead of\n%s", text, got.rows, rows);
    return got;
}

void expect_failure(st_graph *graph, const char *text, sluice_status code, const char *words)
{
    const answer got = attempt_statement(graph, text, NULL);
    if (got.status != code || !strstr(got.error.text, words))
        fail_msg("%s\ngives code %d: %s", text, got.status, got.error.text);
}

static sluice_status on_problem(void *context, const char *object, const char *type, const char *problem,
                                sluice_error *err)
{
    (void)context, (void)type;
    return pf_fail(err, SLUICE_CORRUPT, "%s: %s", object, problem);
}

void expect_intact(st_graph *graph)
{
    sluice_error err = {0};
    uint64_t checked = 0;
    ASSERT_OK(st_graph_verify(graph, false, on_problem, NULL, &checked, &err));
}

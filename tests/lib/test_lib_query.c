/*
 * Statements and transactions through the public interface: results, lifetimes and misuse.
 */
#include "tests/lib/lib_fixture.h"
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OPTIONS(...) (&(sluice_query_options){.size = sizeof(sluice_query_options), __VA_ARGS__})
#define CREATE       "CREATE (p:Person {id: $id, name: 'Ann'}) RETURN p.id"
#define COUNT        "MATCH (p:Person) RETURN count(*) AS n"
#define MANY         "UNWIND range(1, 100000) AS a UNWIND range(1, 100000) AS b RETURN b"

static void assert_lines(sluice_result *result, const char *wanted)
{
    const char *lines = NULL;
    size_t length = 0;
    sluice_error err = {0};
    ASSERT_OK(sluice_result_read(result, &lines, &length, &err));
    assert_true(length >= strlen(wanted));
    assert_memory_equal(lines, wanted, strlen(wanted));
}

static void assert_count(sluice_graph *graph, const sluice_query_options *options, const char *wanted)
{
    sluice_result *result = NULL;
    sluice_error err = {0};
    ASSERT_OK(sluice_query(graph, COUNT, NULL, options, &result, &err));
    assert_lines(result, wanted);
    sluice_result_close(result);
}

static void a_write_has_rows_a_summary_and_a_receipt(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_result *result = NULL;
    sluice_receipt receipt;
    sluice_error err = {0};
    const char *lines = NULL;
    char *text = NULL;
    size_t length = 1;
    ASSERT_OK(sluice_query(fixture->graph, CREATE, "{\"id\": 7}", NULL, &result, &err));
    sluice_result_receipt(result, &receipt);
    assert_true(receipt.committed && receipt.acknowledged && receipt.inserted == 1);
    assert_lines(result, "[\"p.id\"]\n[7]\n{\"changes\":{\"nodes_created\":1,");
    ASSERT_OK(sluice_result_read(result, &lines, &length, &err));
    assert_int_equal(length, 0);
    sluice_result_close(result);
    ASSERT_FAILS(SLUICE_KEY_CONFLICT, sluice_query(fixture->graph, CREATE, "{\"id\": 7}", NULL, &result, &err));
    assert_null(result);
    ASSERT_OK(sluice_call(fixture->graph, "query", "{\"query\": \"" CREATE "\", \"params\": {\"id\": 8}}", NULL, &text,
                          NULL, &err));
    assert_string_equal(text, "{\"p.id\":8}\n");
    sluice_free(text);
    assert_int_equal(lib_count(fixture->graph, "Person"), 2);
}

static void results_outlive_their_snapshot_and_graph(void **state)
{
    lib_fixture *fixture = *state;
    sluice_snapshot *snapshot = NULL;
    sluice_result *result = NULL, *refused = NULL;
    sluice_error err = {0};
    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
    ASSERT_OK(sluice_query(fixture->graph, COUNT, NULL, OPTIONS(.snapshot = snapshot), &result, &err));
    assert_int_not_equal(
        sluice_query(fixture->graph, CREATE, "{\"id\": 1}", OPTIONS(.snapshot = snapshot), &refused, &err), SLUICE_OK);
    (void)lib_commit(fixture->graph,
                     "{\"op\": \"insert\", \"node\": \"Person\", \"set\": {\"id\": 1, \"name\": \"A\"}}\n");
    sluice_snapshot_close(snapshot);
    sluice_close(fixture->graph);
    fixture->graph = NULL;
    assert_lines(result, "[\"n\"]\n[0]\n{}\n");
    sluice_result_close(result);
}

static void a_transaction_is_invisible_until_it_commits(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_transaction *transaction = NULL;
    sluice_result *result = NULL;
    sluice_receipt receipt;
    sluice_error err = {0};
    ASSERT_OK(sluice_transaction_begin(fixture->graph, NULL, NULL, &transaction, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_query(fixture->graph, COUNT, NULL, OPTIONS(.transaction = transaction, .at = "1"),
                                            &result, &err));
    ASSERT_OK(sluice_query(fixture->graph, CREATE, "{\"id\": 7}", OPTIONS(.transaction = transaction), &result, &err));
    assert_count(fixture->graph, OPTIONS(.transaction = transaction), "[\"n\"]\n[1]\n");
    assert_count(fixture->graph, NULL, "[\"n\"]\n[0]\n");
    ASSERT_OK(sluice_transaction_commit(transaction, NULL, &receipt, &err));
    assert_true(receipt.committed && receipt.inserted == 1);
    ASSERT_FAILS(SLUICE_USAGE, sluice_transaction_commit(transaction, NULL, NULL, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_transaction_defer_unique(transaction, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_transaction_defer_unique(NULL, &err));
    sluice_transaction_close(transaction);
    assert_lines(result, "[\"p.id\"]\n[7]\n");
    sluice_result_close(result);
    assert_count(fixture->graph, NULL, "[\"n\"]\n[1]\n");
}

static bool is_set(void *flag)
{
    return *(const bool *)flag;
}

/* Three attempts are open at once, so each has its own clock. */
static void lost_rows_fail_only_the_attempt_that_reads_them(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_transaction *attempts[3];
    sluice_result *results[3];
    sluice_receipt receipt;
    sluice_error err = {0};
    const char *lines = NULL;
    size_t length = 0;
    for (size_t i = 0; i < 3; i++) {
        ASSERT_OK(sluice_transaction_begin(fixture->graph, NULL, "once", &attempts[i], &err));
        ASSERT_OK(sluice_query(fixture->graph, CREATE ", datetime()", "{\"id\": 7}",
                               OPTIONS(.transaction = attempts[i]), &results[i], &err));
    }
    ASSERT_OK(sluice_transaction_commit(attempts[0], NULL, &receipt, &err));
    ASSERT_OK(sluice_transaction_commit(attempts[1], NULL, &receipt, &err));
    assert_true(receipt.repeated);
    ASSERT_FAILS(SLUICE_ALREADY_EXISTS, sluice_result_read(results[1], &lines, &length, &err));
    assert_int_equal(err.committed, SLUICE_TRUE);
    assert_lines(results[2], "[\"p.id\"");
    ASSERT_FAILS(SLUICE_ALREADY_EXISTS, sluice_transaction_commit(attempts[2], NULL, &receipt, &err));
    for (size_t i = 0; i < 3; i++) {
        sluice_result_close(results[i]);
        sluice_transaction_close(attempts[i]);
    }
    assert_int_equal(lib_count(fixture->graph, "Person"), 1);
}

static void a_cancelled_result_stays_failed(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_result *result = NULL;
    sluice_error err = {0};
    sluice_status status = SLUICE_OK;
    const char *lines = NULL;
    size_t length = 0;
    bool stop = false;
    ASSERT_OK(sluice_query(fixture->graph, MANY, NULL, OPTIONS(.write = {.context = &stop, .cancelled = is_set}),
                           &result, &err));
    assert_lines(result, "[\"b\"]\n[1]\n[2]\n");
    stop = true;
    for (int i = 0; i < 10 && status == SLUICE_OK; i++)
        status = sluice_result_read(result, &lines, &length, &err);
    assert_int_equal(status, SLUICE_CANCELLED);
    ASSERT_FAILS(SLUICE_USAGE, sluice_result_read(result, &lines, &length, &err));
    sluice_result_close(result);
}

typedef struct waiting_write {
    sluice_graph *graph;
    char text[1024];
    uint64_t logged_pid;
    bool reported;
    sluice_status status;
} waiting_write;

static void keep_report(void *context, const char *text)
{
    waiting_write *write = context;
    (void)snprintf(write->text, sizeof write->text, "%s", text);
    write->reported = true;
}

static void keep_logged_pid(void *context, const sluice_event *event)
{
    for (size_t i = 0; i < event->field_count; i++)
        if (strcmp(event->name, "waiting") == 0 && strcmp(event->fields[i].name, "holder_pid") == 0)
            ((waiting_write *)context)->logged_pid = event->fields[i].number;
}

static void *write_until_reported(void *context)
{
    waiting_write *write = context;
    sluice_result *result = NULL;
    write->status = sluice_query(
        write->graph, "CREATE ()", NULL,
        OPTIONS(.write = {.context = &write->reported, .cancelled = is_set}, .timeout_ms = 60000), &result, NULL);
    return NULL;
}

static void a_wait_for_a_transaction_is_reported_and_logged(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_graph *graph = NULL;
    sluice_transaction *transaction = NULL;
    sluice_result *result = NULL;
    sluice_error err = {0};
    waiting_write write = {0};
    pthread_t thread;
    const char *schema = "{\"open\": true}";
    char path[4096];
    (void)snprintf(path, sizeof path, "%s/queued", fixture->folder);
    assert_int_equal(setenv("SLUICE_TEST_HOLDER_CHECK", "10", 1), 0);
    ASSERT_OK(sluice_create(path, schema, strlen(schema), SLUICE_QUEUED, &graph, &err));
    ASSERT_OK(sluice_open(path, SLUICE_WRITE, &write.graph, &err));
    ASSERT_OK(sluice_report_waits(write.graph, keep_report, &write, &err));
    ASSERT_OK(sluice_transaction_begin(graph, NULL, NULL, &transaction, &err));
    ASSERT_OK(sluice_query(graph, "CREATE ()", NULL, OPTIONS(.transaction = transaction), &result, &err));
    sluice_set_log(keep_logged_pid, &write, SLUICE_LEVEL_WARN);
    assert_int_equal(pthread_create(&thread, NULL, write_until_reported, &write), 0);
    assert_int_equal(pthread_join(thread, NULL), 0);
    sluice_set_log(NULL, NULL, SLUICE_LEVEL_WARN);
    assert_int_equal(write.status, SLUICE_CANCELLED);
    assert_non_null(strstr(write.text, "waiting for an open transaction"));
    assert_int_equal(write.logged_pid, getpid());
    sluice_result_close(result);
    sluice_transaction_close(transaction);
    sluice_close(write.graph);
    sluice_close(graph);
}

static void misuse_is_refused(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_result *result = NULL;
    sluice_error err = {0};
    ASSERT_FAILS(SLUICE_USAGE, sluice_query(NULL, COUNT, NULL, NULL, &result, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_query(fixture->graph, NULL, NULL, NULL, &result, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_query(fixture->graph, COUNT, NULL, NULL, NULL, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_query(fixture->graph, COUNT, NULL, &(sluice_query_options){0}, &result, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_query(fixture->graph, COUNT, NULL, OPTIONS(.timeout_ms = -1), &result, &err));
    ASSERT_FAILS(SLUICE_USAGE, sluice_transaction_commit(NULL, NULL, NULL, &err));
    assert_int_equal(sluice_query(fixture->graph, "RETURN", NULL, NULL, &result, NULL), SLUICE_INPUT_SYNTAX);
    assert_int_equal(sluice_query(fixture->graph, "RETURN 1 / $a", "{\"a\": 0}", NULL, &result, NULL), SLUICE_OK);
    assert_int_equal(sluice_result_read(result, &(const char *){NULL}, &(size_t){0}, NULL), SLUICE_CONSTRAINT_TYPE);
    sluice_result_close(result);
    assert_int_not_equal(sluice_query(fixture->graph, CREATE, "{", NULL, &result, NULL), SLUICE_OK);
    sluice_result_close(NULL);
    sluice_transaction_close(NULL);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, lib_fixture_make, lib_fixture_free)
    const struct CMUnitTest tests[] = {
        TEST(a_write_has_rows_a_summary_and_a_receipt),
        TEST(results_outlive_their_snapshot_and_graph),
        TEST(a_transaction_is_invisible_until_it_commits),
        TEST(lost_rows_fail_only_the_attempt_that_reads_them),
        TEST(a_cancelled_result_stays_failed),
        TEST(a_wait_for_a_transaction_is_reported_and_logged),
        TEST(misuse_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

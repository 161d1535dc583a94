/*
 * Adapters that rerun: conflicts never end their writes, however many processes compete for one row. Also the note
 * that a plan leaves for its caller.
 */
#include "adapters/registry.h"
#include "coord/queue/queue.h"
#include "store/state/init.h"
#include "tests/support/adapter.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PROCESSES 16u
#define WRITES    20u

typedef struct scene {
    char *folder, *path;
    st_graph *graph;
    volatile unsigned *go;
    unsigned number; /* of a child */
    bool unqueued;
    unsigned rivals; /* commits that are still to overtake a plan */
    int64_t wait_ms;
} scene;

static st_graph *open_graph(const scene *s)
{
    sluice_error err = {0};
    st_graph *graph = NULL;
    ASSERT_OK(co_graph_open(s->path, PF_WRITE, &ad_registry, &graph, &err));
    return graph;
}

/* The note is the operation id, so a caller can tell its own from another's. */
static sluice_status plan_text(co_write *write, sluice_error *err)
{
    write->note.length = sizeof write->request->operation;
    memcpy(write->note.bytes, &write->request->operation, write->note.length);
    return ad_mutate.plan_text(write, err);
}

static sluice_status set_value(st_graph *graph, scene *s, unsigned value, co_receipt *ret_receipt, sluice_error *err);

static sluice_status plan(void *context, co_write *write, sluice_error *err)
{
    scene *s = context;
    PF_TRY(plan_text(write, err));
    if (s->rivals == 0)
        return SLUICE_OK;
    scene rival = {.unqueued = true, .wait_ms = 1};
    co_receipt receipt;
    sluice_status status = set_value(s->graph, &rival, 1000 + s->rivals--, &receipt, NULL);
    assert_true(status == SLUICE_OK || status == SLUICE_LIVE_WRITER_CONTENTION);
    return SLUICE_OK;
}

static sluice_status set_value(st_graph *graph, scene *s, unsigned value, co_receipt *ret_receipt, sluice_error *err)
{
    char text[128];
    int length =
        snprintf(text, sizeof text, "{\"op\":\"upsert\",\"node\":\"P\",\"key\":1,\"set\":{\"v\":%u}}\n", value);
    const co_request request = {.operation = pf_id_new(),
                                .request = pf_sha256_of(text, (size_t)length),
                                .text = text,
                                .text_length = (size_t)length,
                                .unqueued = s->unqueued,
                                .wait_ms = s->wait_ms};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    co_adapter adapter = test_adapter(&ad_mutate, NULL, plan);
    adapter.plan_text = plan_text;
    adapter.reruns = true;
    adapter.retry_budget = 0;
    return test_write_run(graph, &request, NULL, &executor, &adapter, s, ret_receipt, err);
}

static bool has_own_note(const co_receipt *receipt)
{
    return receipt->note.length == sizeof receipt->operation &&
           memcmp(receipt->note.bytes, &receipt->operation, sizeof receipt->operation) == 0;
}

static int make_scene(void **state)
{
    static const char text[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"v\":\"int64\"}}}}";
    static scene s;
    sluice_error err = {0};
    st_schema *schema = NULL;
    co_receipt receipt;
    pf_id id;
    s = (scene){.folder = test_folder_make(), .go = test_shared(sizeof *s.go)};
    s.path = test_path(s.folder, "g");
    ASSERT_OK(st_schema_parse(text, strlen(text), "schema", &schema, &err));
    ASSERT_OK(st_graph_init(s.path, schema, ST_MODE_OPTIMISTIC, &id, &err));
    st_schema_free(schema);
    s.graph = open_graph(&s);
    ASSERT_OK(set_value(s.graph, &s, 0, &receipt, &err));
    *state = &s;
    return 0;
}

static int free_scene(void **state)
{
    scene *s = *state;
    st_graph_close(s->graph);
    free(s->path);
    test_folder_remove(s->folder);
    return 0;
}

static int compete(void *context)
{
    scene *s = context;
    st_graph *graph = open_graph(s);
    int failures = 0;
    test_wait_for(s->go, 1);
    for (unsigned i = 1; i <= WRITES; i++) {
        sluice_error err = {0};
        co_receipt receipt;
        if (set_value(graph, s, s->number * WRITES + i, &receipt, &err) != SLUICE_OK)
            failures += fprintf(stderr, "%s\n", err.text) > 0;
        else /* a member that has outwaited its leader finds its commit in the log, without the note */
            failures += !receipt.committed || (receipt.note.length > 0 && !has_own_note(&receipt));
    }
    st_graph_close(graph);
    return failures;
}

static void run_processes(scene *s)
{
    pid_t children[PROCESSES];
    for (s->number = 0; s->number < PROCESSES; s->number++)
        children[s->number] = test_child(compete, s);
    *s->go = 1;
    for (unsigned i = 0; i < PROCESSES; i++)
        test_child_expect_exit(children[i], 0);
}

static void sixteen_processes_all_update_one_row(void **state)
{
    scene *s = *state;
    s->unqueued = true;
    run_processes(s);
}

static void they_do_through_the_commit_queue_too(void **state)
{
    run_processes(*state);
}

static void a_write_that_loses_every_race_gets_the_branch_to_itself(void **state)
{
    scene *s = *state;
    sluice_error err = {0};
    co_receipt receipt;
    st_graph *graph = open_graph(s);
    s->unqueued = true;
    s->rivals = 100;
    ASSERT_OK(set_value(graph, s, 1, &receipt, &err));
    assert_in_range(receipt.restarts, 1, 3); /* fewer if a pass was long */
    assert_true(has_own_note(&receipt));
    st_graph_close(graph);
}

static void restarts_end_at_the_deadline(void **state)
{
    scene *s = *state;
    sluice_error err = {0};
    co_receipt receipt;
    st_graph *graph = open_graph(s);
    assert_int_equal(setenv("SLUICE_NO_RESERVATIONS", "1", 1), 0); /* as if the rival ignored them */
    s->unqueued = true;
    s->rivals = 1000000;
    s->wait_ms = 50;
    ASSERT_FAILS(SLUICE_REBASE_EXHAUSTED, set_value(graph, s, 1, &receipt, &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(unsetenv("SLUICE_NO_RESERVATIONS"), 0);
    st_graph_close(graph);
}

static void a_note_reaches_only_the_offer_that_it_answers(void **state)
{
    const scene *s = *state;
    static co_queue member, leader;
    static co_queue_offer offer;
    const co_note note = {.length = 2, .bytes = "ok"};
    sluice_error err = {0};
    ASSERT_OK(co_queue_open(st_graph_volume(s->graph), ST_MAIN_INCARNATION, &member, &err));
    ASSERT_OK(co_queue_open(st_graph_volume(s->graph), ST_MAIN_INCARNATION, &leader, &err));
    for (unsigned round = 0; round < 2; round++) { /* the second finds the first one's note */
        bool leads = false;
        ASSERT_OK(co_queue_post(&member, &offer, &err));
        ASSERT_OK(co_queue_try_lead(&leader, &leads, &err));
        if (round == 0)
            ASSERT_OK(co_queue_write_note(&leader, member.slot, member.token, &note, &err));
        co_queue_set_reply(&leader, member.slot, (co_queue_reply){.token = member.token, .has_note = true});
        ASSERT_OK(co_queue_resign(&leader, 0, &err));
        ASSERT_OK(co_queue_read(&member, &err));
        assert_non_null(co_queue_own_reply(&member));
        const co_note got = co_queue_own_note(&member);
        assert_int_equal(got.length, round == 0 ? note.length : 0);
        assert_memory_equal(got.bytes, note.bytes, got.length);
        co_queue_withdraw(&member);
    }
    co_queue_close(&member);
    co_queue_close(&leader);
}

#define IN_SCENE(name) cmocka_unit_test_setup_teardown(name, make_scene, free_scene)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCENE(sixteen_processes_all_update_one_row),
        IN_SCENE(they_do_through_the_commit_queue_too),
        IN_SCENE(a_write_that_loses_every_race_gets_the_branch_to_itself),
        IN_SCENE(restarts_end_at_the_deadline),
        IN_SCENE(a_note_reaches_only_the_offer_that_it_answers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

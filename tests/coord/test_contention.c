/*
 * Contention ends in progress: more writers than the commit queue has slots, many writers of one row, and a write that
 * would lose every race.
 */
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "coord/queue/queue.h"
#include "store/read/reader.h"
#include "store/state/init.h"
#include "tests/support/adapter.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define UPSERT "{\"op\":\"upsert\",\"node\":\"P\",\"key\":%u,\"set\":{\"v\":%u}}\n"

typedef struct scene {
    char *folder, *path;
    st_graph *graph;
    int start[2];                  /* a pipe that the parent closes to start its children */
    unsigned number, keys, writes; /* of a child */
    unsigned last;                 /* value that has been written: to write one again would commit nothing */
} scene;

static st_graph *open_graph(const scene *s)
{
    sluice_error err = {0};
    st_graph *graph = NULL;
    ASSERT_OK(co_graph_open(s->path, PF_WRITE, &ad_registry, &graph, &err));
    return graph;
}

static sluice_status upsert(st_graph *graph, unsigned key, unsigned value, co_receipt *ret_receipt, sluice_error *err)
{
    char text[128];
    co_mutate_result result = {0};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    int length = snprintf(text, sizeof text, UPSERT, key, value);
    sluice_status status =
        co_mutate_text(graph, &(co_mutate_options){0}, &executor, text, (size_t)length, &result, err);
    *ret_receipt = result.receipt;
    return status;
}

static int make_scene(void **state)
{
    static const char text[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"v\":\"int64\"}}}}";
    static scene s;
    sluice_error err = {0};
    st_schema *schema = NULL;
    co_receipt receipt;
    pf_id id;
    s = (scene){.folder = test_folder_make()};
    s.path = test_path(s.folder, "g");
    ASSERT_OK(st_schema_parse(text, strlen(text), "schema", &schema, &err));
    ASSERT_OK(st_graph_init(s.path, schema, ST_MODE_OPTIMISTIC, &id, &err));
    st_schema_free(schema);
    s.graph = open_graph(&s);
    ASSERT_OK(upsert(s.graph, 0, 0, &receipt, &err));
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

static void post(const scene *s, co_queue *queue, unsigned value, uint64_t since)
{
    static co_queue_offer offer = {.kind = "mutate", .actor = "cli"};
    sluice_error err = {0};
    offer.operation = pf_id_new();
    offer.since = since;
    offer.length = (uint32_t)snprintf(offer.text, sizeof offer.text, UPSERT, 0u, value);
    if (!queue->file)
        ASSERT_OK(co_queue_open(st_graph_volume(s->graph), ST_MAIN_INCARNATION, queue, &err));
    ASSERT_OK(co_queue_post(queue, &offer, &err));
}

static void only_a_waiting_member_holds_a_slot(void **state)
{
    enum { HANDLES = CO_QUEUE_SLOTS + 1 };
    co_queue *queues = calloc(HANDLES, sizeof *queues);
    assert_non_null(queues);
    for (unsigned i = 0; i < HANDLES; i++) {
        post(*state, &queues[i], i, 1);
        assert_int_equal(queues[i].token != 0, i < CO_QUEUE_SLOTS);
    }
    for (unsigned i = 0; i < CO_QUEUE_SLOTS; i++)
        co_queue_withdraw(&queues[i]);
    post(*state, &queues[CO_QUEUE_SLOTS], 0, 1);
    assert_true(queues[CO_QUEUE_SLOTS].token != 0);
    for (unsigned i = 0; i < HANDLES; i++)
        co_queue_close(&queues[i]);
    free(queues);
}

static void check_oldest_first(scene *s, bool leader_changes)
{
    static const uint64_t ages[] = {3, 1, 2};
    static co_queue members[3];
    sluice_error err = {0};
    co_receipt first, second;
    lk_lockfile *locks = NULL; /* holds admission, so that a new handle joins the queue */
    ASSERT_OK(upsert(s->graph, 0, 1, &first, &err));
    ASSERT_OK(upsert(s->graph, 0, 2, &first, &err));
    ASSERT_OK(co_branch_locks(s->graph, ST_MAIN_INCARNATION, &locks, &err));
    ASSERT_OK(lk_take(locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    for (unsigned i = 0; i < 3; i++)
        post(s, &members[i], 10 + i, ages[i]);
    st_graph *leader = open_graph(s);
    ASSERT_OK(upsert(leader, 0, 20, &first, &err));
    if (leader_changes) {
        st_graph_close(leader);
        leader = open_graph(s);
    }
    ASSERT_OK(upsert(leader, 0, 21, &second, &err));
    for (unsigned i = 0; i < 3; i++) {
        ASSERT_OK(co_queue_read(&members[i], &err));
        const co_queue_reply *reply = co_queue_own_reply(&members[i]);
        assert_non_null(reply);
        assert_int_equal(reply->generation, first.generation + ages[i]);
        assert_int_equal(reply->updated, 1);
        co_queue_close(&members[i]);
    }
    assert_int_equal(second.generation, first.generation + 4);
    assert_int_equal(second.restarts, 0);
    st_graph_close(leader);
    lk_lockfile_close(locks);
}

static void offers_for_one_row_are_committed_oldest_first(void **state)
{
    check_oldest_first(*state, false);
}

static void a_new_leader_keeps_their_order(void **state)
{
    check_oldest_first(*state, true);
}

static void start_children(const scene *s)
{
    assert_int_equal(close(s->start[0]), 0);
    assert_int_equal(close(s->start[1]), 0);
}

/* It blocks until the start, because hundreds of children that poll would starve the parent that forks them. */
static int compete(void *context)
{
    scene *s = context;
    st_graph *graph = open_graph(s);
    int failures = 0;
    if (close(s->start[1]) != 0 || read(s->start[0], &(char){0}, 1) != 0)
        return 1;
    for (unsigned i = 1; i <= s->writes; i++) {
        sluice_error err = {0};
        co_receipt receipt;
        if (upsert(graph, s->number % s->keys, s->last + s->number * s->writes + i, &receipt, &err) != SLUICE_OK ||
            !receipt.committed)
            failures += fprintf(stderr, "%s\n", err.text) > 0;
    }
    st_graph_close(graph);
    return failures;
}

static void run_processes(scene *s, unsigned count, unsigned keys, unsigned writes)
{
    sluice_error err = {0};
    st_log *log = NULL;
    pid_t *children = calloc(count, sizeof *children);
    uint64_t commits = 0;
    assert_non_null(children);
    ASSERT_OK(st_graph_log(s->graph, ST_MAIN_INCARNATION, &log, &err));
    ASSERT_OK(st_log_refresh(log, &err));
    const uint64_t before = st_log_end(log).number;
    s->keys = keys;
    s->writes = writes;
    assert_int_equal(pipe(s->start), 0);
    for (s->number = 0; s->number < count; s->number++)
        children[s->number] = test_child(compete, s);
    start_children(s);
    for (unsigned i = 0; i < count; i++)
        test_child_expect_exit(children[i], 0);
    free(children);
    s->last += count * writes;
    ASSERT_OK(st_log_refresh(log, &err));
    for (uint64_t number = before + 1; number <= st_log_end(log).number; number++) {
        st_record record = {0};
        st_generation generation = {0};
        ASSERT_OK(st_generation_read(log, number, &record, &generation, &err));
        commits += generation.commit_count;
        st_generation_free(&generation);
        st_record_free(&record);
    }
    assert_int_equal(commits, (uint64_t)count * writes);
}

/* Were it to leave and write alone, it would overtake the leader, whose group would then lose too. */
static void a_member_stays_while_rounds_go_on(void **state)
{
    enum { ROUNDS = 25, ROUND_MS = 100, PATIENCE_MS = 2000 };
    static co_queue queue;
    scene *s = *state;
    sluice_error err = {0};
    bool leads = false, stalled = false;
    ASSERT_OK(co_queue_open(st_graph_volume(s->graph), ST_MAIN_INCARNATION, &queue, &err));
    ASSERT_OK(co_queue_try_lead(&queue, &leads, &err));
    assert_true(leads);
    s->keys = s->writes = 1;
    assert_int_equal(pipe(s->start), 0);
    const pid_t member = test_child(compete, s);
    start_children(s);
    pf_deadline patience = pf_deadline_in_ms(PATIENCE_MS / 2);
    for (unsigned rounds = 0; rounds < ROUNDS; rounds += queue.board.tokens[0] != 0) {
        pf_sleep_until(pf_deadline_in_ms(ROUND_MS).monotonic_ns);
        queue.board.round++;
        ASSERT_OK(pf_write(queue.file, 0, &queue.board.round, sizeof queue.board.round, &err));
        (void)pf_file_memory_wake(&queue.memory, 0, UINT32_MAX, 1);
        ASSERT_OK(co_queue_read_tokens(&queue, &err));
        stalled |= pf_deadline_passed(patience); /* on a busy machine */
        patience = pf_deadline_in_ms(PATIENCE_MS / 2);
    }
    assert_true(co_queue_is_offered(&queue, queue.board.tokens[0]) || stalled);
    ASSERT_OK(co_queue_resign(&queue, 0, &err));
    test_child_expect_exit(member, 0);
    co_queue_close(&queue);
}

static void sixteen_processes_upsert_one_key(void **state)
{
    for (unsigned round = 0; round < (getenv("SLUICE_LONG") ? 50u : 1u); round++) /* a child has a time limit */
        run_processes(*state, 16, 1, 20);
}

static void a_row_is_found_without_opening_its_dead_versions(void **state)
{
    enum { UPDATES = 6 };
    scene *s = *state;
    sluice_error err = {0};
    co_receipt receipt;
    st_snapshot *snapshot = NULL;
    st_table_reader *reader = NULL;
    bool found = false;
    uint32_t fragment = 0;
    uint64_t position = 0;
    for (unsigned i = 1; i <= UPDATES; i++)
        ASSERT_OK(upsert(s->graph, 0, i, &receipt, &err));
    st_graph *graph = open_graph(s);
    ASSERT_OK(st_snapshot_open(graph, ST_MAIN_BRANCH, NULL, &snapshot, &err));
    ASSERT_OK(st_table_reader_get(snapshot, st_snapshot_view(snapshot)->schema->types[0].table, &reader, &err));
    assert_int_equal(reader->list.count, UPDATES + 1);
    ASSERT_OK(st_reader_find_row(reader, reader->list.fragments[0].first_row, &found, &fragment, &position, &err));
    assert_true(found && fragment == UPDATES);
    for (unsigned i = 0; i < UPDATES; i++)
        assert_null(reader->opened[i].fragment);
    st_snapshot_close(snapshot);
    st_graph_close(graph);
}

static void many_processes_all_commit(void **state)
{
    const unsigned count = getenv("SLUICE_LONG") ? 500 : 32; /* the long form has more than slots */
    run_processes(*state, count, count, 10);
}

static sluice_status plan_and_be_overtaken(void *context, co_write *write, sluice_error *err)
{
    scene *s = context;
    char text[128];
    co_receipt receipt;
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    PF_TRY(ad_mutate.plan_text(write, err));
    if (!s)
        return SLUICE_OK;
    size_t length = (size_t)snprintf(text, sizeof text, UPSERT, 0u, 100 + s->number++);
    const co_request rival = {
        .operation = pf_id_new(), .text = text, .text_length = length, .unqueued = true, .wait_ms = 1};
    const co_adapter adapter = test_adapter(&ad_mutate, NULL, plan_and_be_overtaken);
    sluice_status status = test_write_run(s->graph, &rival, NULL, &executor, &adapter, NULL, &receipt, NULL);
    assert_true(status == SLUICE_OK || status == SLUICE_LIVE_WRITER_CONTENTION);
    return SLUICE_OK;
}

static void a_mutation_that_loses_every_race_gets_the_branch_to_itself(void **state)
{
    char text[128];
    sluice_error err = {0};
    co_receipt receipt;
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    size_t length = (size_t)snprintf(text, sizeof text, UPSERT, 0u, 1u);
    const co_request request = {.operation = pf_id_new(), .text = text, .text_length = length, .unqueued = true};
    const co_adapter adapter = test_adapter(&ad_mutate, NULL, plan_and_be_overtaken);
    st_graph *graph = open_graph(*state);
    ASSERT_OK(test_write_run(graph, &request, NULL, &executor, &adapter, *state, &receipt, &err));
    assert_in_range(receipt.restarts, 1, 3); /* fewer if a pass was long */
    st_graph_close(graph);
}

int main(void)
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, make_scene, free_scene)
    const struct CMUnitTest tests[] = {
        CASE(only_a_waiting_member_holds_a_slot), CASE(offers_for_one_row_are_committed_oldest_first),
        CASE(a_new_leader_keeps_their_order),     CASE(a_member_stays_while_rounds_go_on),
        CASE(sixteen_processes_upsert_one_key),   CASE(a_row_is_found_without_opening_its_dead_versions),
        CASE(many_processes_all_commit),          CASE(a_mutation_that_loses_every_race_gets_the_branch_to_itself)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Groups of real processes in a commit queue (OW-077, OW-079, OD-053).
 *
 * Groups are made, not met by chance. The test holds the admission lock shared, so every writer joins the queue. The
 * first leads and stops after planning; each other stops after posting. They are then resumed in order.
 *
 * As a program, test_group --mutate GRAPH FILE... [-- FILE...]... runs each file as a mutation in one such group and
 * prints a JSON document for each. Each "--" starts another queue with its own leader, as deleting the queue file does.
 */
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "platform/files/user_file.h"
#include "tests/support/child.h"
#include "tests/support/crew.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include "toy.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

#define LEADER "prepare.after_plan=stop"
#define MEMBER "publish.after_line=stop"

typedef struct answer {
    sluice_status status;
    co_receipt receipt;
    sluice_error error;
} answer;

typedef struct writer {
    const char *graph;
    char line[80];
    pf_buffer file; /* instead of the line */
    pf_id operation;
    answer *to;
} writer;

typedef struct group_state {
    char *folder, *path;
    crew all;
    writer writers[CREW_MAX];
    answer *answers; /* shared, one per writer */
    pf_volume *volume;
    lk_lockfile *locks;
} group_state;

static void attach(group_state *group)
{
    sluice_error err = {0};
    group->answers = test_shared(CREW_MAX * sizeof *group->answers);
    ASSERT_OK(lk_lockfile_open(group->volume, "branches/1/locks", &group->locks, &err));
    ASSERT_OK(lk_take(group->locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    crew_make(&group->all, CREW_MAX);
}

static void detach(group_state *group)
{
    crew_free(&group->all);
    lk_lockfile_close(group->locks);
    pf_volume_close(group->volume);
}

static int setup(void **state)
{
    sluice_error err = {0};
    group_state *group = *state = calloc(1, sizeof *group);
    assert_non_null(group);
    group->folder = test_folder_make();
    group->path = test_path(group->folder, "g");
    ASSERT_OK(pf_volume_make(group->path, &group->volume, &err));
    toy_init(group->volume, ST_MODE_OPTIMISTIC);
    attach(group);
    return 0;
}

static int teardown(void **state)
{
    group_state *group = *state;
    detach(group);
    free(group->path);
    test_folder_remove(group->folder);
    free(group);
    return 0;
}

static sluice_status open_graph(const char *path, st_graph **ret_graph, sluice_error *err)
{
    pf_volume *volume = NULL;
    PF_TRY(pf_volume_open(path, PF_WRITE, &volume, err));
    return co_graph_open_on(volume, PF_WRITE, &ad_registry, ret_graph, err);
}

static int mutate(void *context, wk_executor *executor)
{
    const writer *me = context;
    st_graph *graph = NULL;
    co_mutate_result result = {0};
    const co_mutate_options options = {.path = "m.jsonl", .operation = me->operation};
    const char *text = me->file.data ? (const char *)me->file.data : me->line;
    me->to->status = open_graph(me->graph, &graph, &me->to->error);
    if (me->to->status == SLUICE_OK)
        me->to->status = co_mutate_text(graph, &options, executor, text, me->file.data ? me->file.length : strlen(text),
                                        &result, &me->to->error);
    me->to->receipt = result.receipt;
    st_graph_close(graph);
    return 0;
}

/* Returns when the writer has stopped or ended. */
static void start(group_state *group, uint32_t seat, const char *failpoint)
{
    group->answers[seat] = (answer){0};
    group->writers[seat].graph = group->path;
    group->writers[seat].to = &group->answers[seat];
    crew_start(&group->all, seat, mutate, &group->writers[seat], failpoint);
    (void)crew_wait_stopped(&group->all, seat);
}

static void start_leader(group_state *group, uint32_t seat, const char *failpoint)
{
    sluice_error err = {0};
    ASSERT_OK(pf_remove_if_there(group->volume, "branches/1/queue", &err)); /* a new queue is served in slot order */
    start(group, seat, failpoint);
}

static void resume(const group_state *group, uint32_t seat)
{
    assert_int_equal(kill(group->all.pids[seat], SIGCONT), 0);
}

static void finish_all(group_state *group)
{
    for (uint32_t seat = 0; seat < CREW_MAX; seat++) {
        if (group->all.pids[seat] == 0)
            continue;
        resume(group, seat);
        assert_int_equal(crew_end(&group->all, seat), 0);
    }
}

static void line_up(group_state *group, const char *leader, const int64_t keys[3])
{
    for (uint32_t seat = 0; seat < 3; seat++) {
        (void)snprintf(group->writers[seat].line, sizeof group->writers[seat].line,
                       "{\"op\":\"insert\",\"node\":\"A\",\"set\":{\"id\":%lld}}\n", (long long)keys[seat]);
        if (seat == 0)
            start_leader(group, seat, leader);
        else
            start(group, seat, MEMBER);
    }
}

static void expect_member(const group_state *group, uint32_t seat, uint64_t generation, uint32_t index)
{
    const answer *from = &group->answers[seat];
    if (from->status != SLUICE_OK)
        fail_msg("writer %u: %s", seat, from->error.text);
    assert_true(from->receipt.committed && from->receipt.acknowledged);
    assert_int_equal(from->receipt.generation, generation);
    assert_int_equal(from->receipt.index, index);
}

static void expect_keys(const group_state *group, const int64_t *keys, uint32_t count)
{
    sluice_error err = {0};
    st_graph *graph = NULL;
    ASSERT_OK(open_graph(group->path, &graph, &err));
    assert_true(toy_holds(graph, "A", keys, count));
    st_graph_close(graph);
}

/* ---- groups ---- */

static const int64_t three[] = {10, 20, 30};

static void who_waits_together_is_one_generation(void **state)
{
    group_state *group = *state;
    sluice_error err = {0};
    st_graph *graph = NULL;
    st_log *log = NULL;
    line_up(group, LEADER, three);
    finish_all(group);
    ASSERT_OK(open_graph(group->path, &graph, &err));
    ASSERT_OK(st_graph_log(graph, 1, &log, &err));
    assert_int_equal(st_log_end(log).number, 2); /* one record, one flush */
    for (uint32_t i = 0; i < 3; i++) {
        const co_receipt *receipt = &group->answers[i].receipt;
        uint64_t generation = 0;
        uint32_t index = 0;
        bool found = false;
        st_receipt kept = {0};
        st_view *view = NULL;
        expect_member(group, i, 2, i);
        ASSERT_OK(st_commit_find(graph, log, &receipt->commit, &generation, &index, &err));
        assert_true(generation == 2 && index == i);
        ASSERT_OK(st_receipt_find(graph, log, &receipt->operation, &found, &kept, &err));
        assert_true(found && pf_id_equal(&kept.commit, &receipt->commit) && kept.index == i);
        ASSERT_OK(st_view_load_at(graph, log, 2, i, &view, &err));
        assert_true(pf_id_equal(&view->head, &receipt->commit) && view->head_time_us == receipt->time_us);
        assert_int_equal(view->tables[0].rows, i + 1);
        st_view_free(view);
    }
    st_graph_close(graph);
    expect_keys(group, three, 3);
}

static void of_two_writers_of_one_key_in_a_group_the_first_wins(void **state)
{
    group_state *group = *state;
    line_up(group, LEADER, (const int64_t[]){10, 10, 30});
    finish_all(group);
    expect_member(group, 0, 2, 0);
    assert_int_equal(group->answers[1].status, SLUICE_KEY_CONFLICT);
    assert_int_equal(group->answers[1].error.committed, SLUICE_FALSE);
    expect_member(group, 2, 2, 1);
    expect_keys(group, (const int64_t[]){10, 30}, 2);
}

static void one_operation_twice_in_a_group_is_one_commit(void **state)
{
    group_state *group = *state;
    group->writers[0].operation = group->writers[1].operation = pf_id_new();
    line_up(group, LEADER, (const int64_t[]){10, 10, 30});
    finish_all(group);
    expect_member(group, 0, 2, 0);
    expect_member(group, 1, 2, 0);
    assert_true(pf_id_equal(&group->answers[0].receipt.commit, &group->answers[1].receipt.commit));
    expect_member(group, 2, 2, 1);
    expect_keys(group, (const int64_t[]){10, 30}, 2);
}

static void one_operation_id_with_two_contents_in_a_group_is_a_conflict(void **state)
{
    group_state *group = *state;
    group->writers[0].operation = group->writers[1].operation = pf_id_new();
    line_up(group, LEADER, three);
    finish_all(group);
    assert_int_equal(group->answers[1].status, SLUICE_IDEMPOTENCY_CONFLICT);
    expect_keys(group, (const int64_t[]){10, 30}, 2);
}

/* ---- deaths ---- */

static void a_dead_leaders_group_is_settled_by_the_chain(void **state)
{
    static const struct {
        const char *failpoint;
        bool published;
    } deaths[] = {
        {LEADER ",publish.after_lock=kill", false},           {LEADER ",publish.after_take=kill", false},
        {LEADER ",publish.before_append=kill", false},        {LEADER ",publish.after_log_record_write=kill", true},
        {LEADER ",publish.after_log_record_sync=kill", true}, {LEADER ",publish.after_mark=kill", true}};
    group_state *group = *state;
    int64_t expected[32];
    uint32_t count = 0;
    for (size_t i = 0; i < sizeof deaths / sizeof *deaths; i++) {
        const int64_t keys[] = {10 * (int64_t)i, 10 * (int64_t)i + 1, 10 * (int64_t)i + 2};
        line_up(group, deaths[i].failpoint, keys);
        resume(group, 0);
        int status = crew_end(&group->all, 0);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
        finish_all(group);
        /* Otherwise the first member leads the second. */
        expect_member(group, 1, i + 2, deaths[i].published);
        expect_member(group, 2, i + 2, deaths[i].published + 1u);
        for (uint32_t k = !deaths[i].published; k < 3; k++)
            expected[count++] = keys[k];
    }
    expect_keys(group, expected, count);
}

static void a_waiter_that_dies_before_it_is_taken_is_gone(void **state)
{
    group_state *group = *state;
    line_up(group, LEADER, three);
    crew_kill(&group->all, 1);
    start(group, 1, "publish.after_line=kill");
    assert_true(WIFSIGNALED(crew_end(&group->all, 1)));
    finish_all(group);
    expect_member(group, 2, 2, 1);
    expect_keys(group, (const int64_t[]){10, 30}, 2);
}

/* Returns with the leader stopped under the publish lock, after it has tested its members' tokens. */
static void take_three(group_state *group)
{
    group->writers[1].operation = pf_id_new();
    line_up(group, LEADER ",publish.after_take=stop", three);
    resume(group, 0);
    assert_true(crew_wait_stopped(&group->all, 0));
}

static void expect_retry_repeats(group_state *group)
{
    finish_all(group);
    start(group, 1, NULL);
    finish_all(group);
    expect_member(group, 1, 2, 1);
    assert_true(group->answers[1].receipt.repeated);
    expect_keys(group, three, 3);
}

static void a_waiter_that_dies_after_it_was_taken_is_published(void **state)
{
    group_state *group = *state;
    take_three(group);
    crew_kill(&group->all, 1);
    expect_retry_repeats(group);
}

/* A stopped leader may yet publish the write, so its owner cannot report that it was not committed. */
static void who_was_taken_and_stops_waiting_does_not_know(void **state)
{
    group_state *group = *state;
    take_three(group);
    shm_slot_revoke(&group->all.region, 1); /* fenced, it gives up at once */
    resume(group, 1);
    assert_int_equal(crew_end(&group->all, 1), 0);
    assert_int_not_equal(group->answers[1].status, SLUICE_OK);
    assert_int_equal(group->answers[1].error.committed, SLUICE_UNKNOWN);
    expect_retry_repeats(group);
}

/* ---- as a program ---- */

static int mutate_together(char *graph, char **words, uint32_t word_count)
{
    static group_state group;
    sluice_error err = {0};
    uint32_t count = 0;
    group.path = graph;
    ASSERT_OK(pf_volume_open(graph, PF_WRITE, &group.volume, &err));
    attach(&group);
    for (uint32_t i = 0; i < word_count; i++) {
        if (strcmp(words[i], "--") == 0)
            continue;
        ASSERT_OK(pf_input_read_all(words[i], CO_MUTATE_BYTES_MAX, &group.writers[count].file, &err));
        if (i == 0 || strcmp(words[i - 1], "--") == 0)
            start_leader(&group, count++, LEADER);
        else
            start(&group, count++, MEMBER);
    }
    for (uint32_t i = 0, seat = 0; i < word_count; seat += strcmp(words[i++], "--") != 0) {
        if (i > 0 && strcmp(words[i - 1], "--") != 0)
            continue;
        resume(&group, seat);
        assert_int_equal(crew_end(&group.all, seat), 0);
    }
    finish_all(&group);
    for (const answer *from = group.answers; from < group.answers + count; from++) {
        char commit[PF_ID_TEXT];
        pf_id_text(&from->receipt.commit, commit);
        printf("{\"status\":\"%s\",\"commit\":\"%s\",\"generation\":%llu,\"index\":%u}\n",
               sluice_status_name(from->status), from->status == SLUICE_OK ? commit : "",
               (unsigned long long)from->receipt.generation, from->receipt.index);
    }
    detach(&group);
    return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(who_waits_together_is_one_generation),
        TEST(of_two_writers_of_one_key_in_a_group_the_first_wins),
        TEST(one_operation_twice_in_a_group_is_one_commit),
        TEST(one_operation_id_with_two_contents_in_a_group_is_a_conflict),
        TEST(a_dead_leaders_group_is_settled_by_the_chain),
        TEST(a_waiter_that_dies_before_it_is_taken_is_gone),
        TEST(a_waiter_that_dies_after_it_was_taken_is_published),
        TEST(who_was_taken_and_stops_waiting_does_not_know),
    };
    if (argc > 3 && strcmp(argv[1], "--mutate") == 0)
        return mutate_together(argv[2], argv + 3, (uint32_t)argc - 3);
    return cmocka_run_group_tests(tests, NULL, NULL);
}

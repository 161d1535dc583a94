/* Which offers a leader of the commit queue takes: delegated ones (queue invariant 12), and those in a copy of the queue. */
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "coord/queue/combine.h"
#include "platform/failpoint.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include "toy.h"
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define INSERT "{\"op\":\"insert\",\"node\":\"A\",\"set\":{\"id\":%u}}\n"

typedef struct scene {
    char *folder, *path;
    pf_volume *volume;
    co_queue member;
    co_queue_offer offer;
    unsigned next_key;
} scene;

static int set_up(void **state)
{
    sluice_error err = {0};
    scene *s = *state = calloc(1, sizeof *s);
    assert_non_null(s);
    s->folder = test_folder_make();
    s->path = test_path(s->folder, "g");
    ASSERT_OK(pf_volume_make(s->path, &s->volume, &err));
    toy_init(s->volume, ST_MODE_OPTIMISTIC);
    ASSERT_OK(co_queue_open(s->volume, ST_MAIN_INCARNATION, &s->member, &err));
    return 0;
}

static int tear_down(void **state)
{
    scene *s = *state;
    co_queue_close(&s->member);
    pf_volume_close(s->volume);
    free(s->path);
    test_folder_remove(s->folder);
    free(s);
    return 0;
}

/* A new handle leads a round with an insert of its own. Returns the number of commits in its generation. */
static uint32_t lead(scene *s, const char *path)
{
    char text[128];
    sluice_error err = {0};
    co_mutate_result result = {0};
    st_graph *graph = NULL;
    pf_volume *other = NULL;
    lk_lockfile *locks = NULL;
    st_snapshot *head = NULL;
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    const int length = snprintf(text, sizeof text, INSERT, s->next_key++);
    ASSERT_OK(co_graph_open(path, PF_WRITE, &ad_registry, &graph, &err));
    ASSERT_OK(pf_volume_open(path, PF_WRITE, &other, &err));
    ASSERT_OK(lk_lockfile_open(other, "branches/1/locks", &locks, &err));
    ASSERT_OK(lk_take(locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, &err)); /* so it joins the queue */
    ASSERT_OK(co_mutate_text(graph, &(co_mutate_options){0}, &executor, text, (size_t)length, &result, &err));
    ASSERT_OK(st_snapshot_open(graph, ST_MAIN_BRANCH, NULL, &head, &err));
    const uint32_t commits = st_snapshot_view(head)->index + 1;
    st_snapshot_close(head);
    lk_lockfile_close(locks);
    pf_volume_close(other);
    st_graph_close(graph);
    return commits;
}

static void post(scene *s, uint64_t context, bool is_delegated)
{
    sluice_error err = {0};
    s->offer = (co_queue_offer){.since = 1,
                                .context = context,
                                .is_delegated = is_delegated,
                                .operation = pf_id_new(),
                                .kind = "mutate",
                                .actor = "cli"};
    s->offer.length = (uint32_t)snprintf(s->offer.text, sizeof s->offer.text, INSERT, s->next_key++);
    ASSERT_OK(co_queue_post(&s->member, &s->offer, &err));
}

static const co_queue_reply *read_reply(scene *s)
{
    sluice_error err = {0};
    ASSERT_OK(co_queue_read(&s->member, &err));
    return co_queue_own_reply(&s->member);
}

static void only_a_leader_with_its_context_takes_a_delegated_offer(void **state)
{
    scene *s = *state;
    for (unsigned variant = 0; variant < 4; variant++) {
        const bool is_foreign = variant & 1, is_delegated = variant & 2, is_taken = !(is_foreign && is_delegated);
        post(s, co_combine_context(s->volume) + is_foreign, is_delegated);
        assert_int_equal(lead(s, s->path), is_taken ? 2 : 1);
        const co_queue_reply *reply = read_reply(s);
        assert_non_null(reply);
        assert_int_equal(reply->generation > 0, is_taken);
        assert_int_equal(reply->shares_context, !is_foreign);
        co_queue_withdraw(&s->member);
    }
}

#if SLUICE_FAILPOINTS
static void post_after_pin(void *context, pf_failpoint point)
{
    scene *s = context;
    if (point == PF_FP_PREPARE_AFTER_PIN && !s->member.token)
        post(s, co_combine_context(s->volume), true);
}

static void a_delegated_offer_waits_for_a_base_with_all_earlier_commits(void **state)
{
    scene *s = *state;
    assert_int_equal(lead(s, s->path), 1);
    pf_failpoints_watch(post_after_pin, s);
    assert_int_equal(setenv("SLUICE_TEST_LATE_GENERATION", "2", 1), 0);
    const uint32_t commits = lead(s, s->path);
    pf_failpoints_watch(NULL, NULL);
    assert_int_equal(unsetenv("SLUICE_TEST_LATE_GENERATION"), 0);
    assert_int_equal(commits, 1);
    assert_null(read_reply(s));
    assert_int_equal(lead(s, s->path), 2);
}
#endif

static void a_delegated_offer_from_long_ago_is_declined(void **state)
{
    scene *s = *state;
    sluice_error err = {0};
    st_graph *graph = NULL;
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    ASSERT_OK(co_graph_open(s->path, PF_WRITE, &ad_registry, &graph, &err));
    while (s->next_key <= CO_HORIZON / 4) {
        char text[128];
        const int length = snprintf(text, sizeof text, INSERT, s->next_key++);
        ASSERT_OK(co_mutate_text(graph, &(co_mutate_options){0}, &executor, text, (size_t)length,
                                 &(co_mutate_result){0}, &err));
    }
    st_graph_close(graph);
    post(s, co_combine_context(s->volume), true);
    assert_int_equal(lead(s, s->path), 1);
    assert_non_null(read_reply(s));
}

/* Locks stand for idle handles that have kept the lower half of the slots, and for a crowd in the others. */
static void no_member_waits_for_a_slot_that_an_idle_handle_has_kept(void **state)
{
    scene *s = *state;
    sluice_error err = {0};
    pf_file *others = NULL;
    ASSERT_OK(pf_open(s->volume, "branches/1/queue", PF_WRITE, &others, &err));
    ASSERT_OK(pf_lock(others, 1, CO_QUEUE_SLOTS, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    s->member.id = 0; /* which chooses its line */
    post(s, 0, false);
    assert_int_equal(s->member.token, 0);
    ASSERT_OK(pf_unlock(others, 1, CO_QUEUE_SLOTS, &err));
    ASSERT_OK(pf_lock(others, 1, CO_QUEUE_SLOTS / 2, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    post(s, 0, false);
    assert_int_equal(lead(s, s->path), 2);
    ASSERT_OK(pf_close(others, &err));
}

static void copy_with_cp(char *from, char *to)
{
    char program[] = "cp", option[] = "-a";
    pid_t child = 0;
    int status = 0;
    assert_int_equal(posix_spawnp(&child, program, NULL, NULL, (char *[]){program, option, from, to, NULL}, environ),
                     0);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
}

static void a_copy_of_the_graph_commits_no_pending_offer(void **state)
{
    scene *s = *state;
    char *copy = test_path(s->folder, "copy");
    post(s, 0, false);
    copy_with_cp(s->path, copy);
    assert_int_equal(lead(s, copy), 1);
    assert_int_equal(lead(s, s->path), 2);
    free(copy);
}

/* Its member still holds the token, so only the search of the log stops a repetition. */
static void a_restored_queue_repeats_no_commit(void **state)
{
    scene *s = *state;
    char *queue = test_path(s->path, "branches/1/queue"), *saved = test_path(s->folder, "saved");
    sluice_error err = {0};
    s->next_key = 100;
    post(s, 0, false);
    copy_with_cp(queue, saved);
    assert_int_equal(lead(s, s->path), 2);
    assert_non_null(read_reply(s));
    co_queue_keep_slot(&s->member);
    assert_true(co_queue_is_occupied(s->volume, ST_MAIN_INCARNATION));
    st_graph *graph = NULL;
    static const char removal[] = "{\"op\":\"delete\",\"node\":\"A\",\"key\":100}\n";
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    ASSERT_OK(co_graph_open(s->path, PF_WRITE, &ad_registry, &graph, &err));
    ASSERT_OK(co_mutate_text(graph, &(co_mutate_options){0}, &executor, removal, strlen(removal),
                             &(co_mutate_result){0}, &err));
    st_graph_close(graph);
    copy_with_cp(saved, queue);
    assert_int_equal(lead(s, s->path), 1);
    free(queue);
    free(saved);
}

static void a_queue_that_was_emptied_while_idle_raises_no_signal(void **state)
{
    scene *s = *state;
    char *queue = test_path(s->path, "branches/1/queue");
    post(s, 0, false);
    co_queue_withdraw(&s->member);
    assert_int_equal(truncate(queue, 0), 0);
    pf_sleep_until(s->member.memory.period_end.monotonic_ns);
    post(s, 0, false);
    assert_int_equal(lead(s, s->path), 2);
    free(queue);
}

/* The numbers are those of version 5, whose member would otherwise wait until its timeout. */
static void a_member_of_another_version_can_read_its_refusal(void **state)
{
    enum { SLOT = 3, REPLIES_AT = 1040 };
    scene *s = *state;
    sluice_error err = {0};
    const uint32_t version = 5;
    struct {
        pf_xxh128 check;
        uint64_t token, generation;
        uint8_t rest[56];
    } reply;
    s->member.slot = SLOT;
    post(s, 0, false);
    ASSERT_OK(pf_write(s->member.file, PF_MEMORY_BLOCK * (SLOT + 1) + offsetof(co_queue_offer, version), &version,
                       sizeof version, &err));
    assert_int_equal(lead(s, s->path), 1);
    ASSERT_OK(pf_read_padded(s->member.file, REPLIES_AT + SLOT * sizeof reply, &reply, sizeof reply, &err));
    assert_int_equal(reply.token, s->member.token);
    assert_int_equal(reply.generation, 0);
    const uint8_t *checked = (const uint8_t *)&reply + sizeof reply.check;
    assert_true(pf_xxh128_equal(reply.check, pf_xxh128_of(checked, sizeof reply - sizeof reply.check)));
}

#define IN_SCENE(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_SCENE(only_a_leader_with_its_context_takes_a_delegated_offer),
#if SLUICE_FAILPOINTS
        IN_SCENE(a_delegated_offer_waits_for_a_base_with_all_earlier_commits),
#endif
        IN_SCENE(a_delegated_offer_from_long_ago_is_declined),
        IN_SCENE(no_member_waits_for_a_slot_that_an_idle_handle_has_kept),
        IN_SCENE(a_copy_of_the_graph_commits_no_pending_offer),
        IN_SCENE(a_restored_queue_repeats_no_commit),
        IN_SCENE(a_queue_that_was_emptied_while_idle_raises_no_signal),
        IN_SCENE(a_member_of_another_version_can_read_its_refusal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* An offer that its leader planned on too old a base stays in the commit queue (queue invariant 7). */
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "coord/queue/queue.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include "toy.h"
#include <stdio.h>
#include <stdlib.h>

#define INSERT "{\"op\":\"insert\",\"node\":\"A\",\"set\":{\"id\":%u}}\n"

static st_graph *open_graph(const char *path)
{
    sluice_error err = {0};
    st_graph *graph = NULL;
    ASSERT_OK(co_graph_open(path, PF_WRITE, &ad_registry, &graph, &err));
    return graph;
}

/* Returns its generation. */
static uint64_t insert(st_graph *graph, unsigned key)
{
    char text[128];
    sluice_error err = {0};
    co_mutate_result result = {0};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    int length = snprintf(text, sizeof text, INSERT, key);
    ASSERT_OK(co_mutate_text(graph, &(co_mutate_options){0}, &executor, text, (size_t)length, &result, &err));
    return result.receipt.generation;
}

static void an_offer_on_a_stale_base_is_served_in_the_next_round(void **state)
{
    static co_queue_offer offer = {.kind = "mutate", .actor = "cli"};
    static co_queue member;
    sluice_error err = {0};
    char *folder = test_folder_make(), *path = test_path(folder, "g");
    pf_volume *volume = NULL;
    lk_lockfile *locks = NULL;
    (void)state;
    ASSERT_OK(pf_volume_make(path, &volume, &err));
    toy_init(volume, ST_MODE_OPTIMISTIC);
    st_graph *rival = open_graph(path), *leader = open_graph(path);
    (void)insert(rival, 0); /* alone, so it stays out of the queue */
    ASSERT_OK(lk_lockfile_open(volume, "branches/1/locks", &locks, &err));
    ASSERT_OK(lk_take(locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, &err)); /* the leader joins it */
    for (unsigned key = 1; key <= 4; key++) /* and then plans on the head that it remembers */
        offer.since = insert(leader, key);
    offer.operation = pf_id_new();
    offer.length = (uint32_t)snprintf(offer.text, sizeof offer.text, INSERT, 100u);
    ASSERT_OK(co_queue_open(volume, ST_MAIN_INCARNATION, &member, &err));
    ASSERT_OK(co_queue_post(&member, &offer, &err));
    const uint64_t overtaken = insert(rival, 5);
    ASSERT_OK(co_queue_read(&member, &err));
    assert_null(co_queue_own_reply(&member));
    const uint32_t round = member.board.round;

    assert_int_equal(insert(leader, 6), overtaken + 1);
    ASSERT_OK(co_queue_read(&member, &err));
    assert_int_equal(member.board.round, round + 2); /* the first found its base stale */
    const co_queue_reply *reply = co_queue_own_reply(&member);
    assert_non_null(reply);
    assert_int_equal(reply->generation, overtaken + 1);
    assert_int_equal(reply->inserted, 1);

    co_queue_close(&member);
    lk_lockfile_close(locks);
    st_graph_close(leader);
    st_graph_close(rival);
    pf_volume_close(volume);
    free(path);
    test_folder_remove(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_offer_on_a_stale_base_is_served_in_the_next_round)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* News of a pool: who follows takes what a publisher told of its generation, and reads the log where nothing whole was
 * told; the outcome is the same. */
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "shm/news.h"
#include "store/state/init.h"
#include "tests/support/crew.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COMMITS 40u

typedef struct seat {
    st_graph *graph;
    shm_publisher publisher;
    wk_executor executor;
} seat;

static void sit(seat *at, crew *all, uint32_t number, const char *path)
{
    sluice_error err = {0};
    ASSERT_OK(co_graph_open(path, PF_WRITE, &ad_registry, &at->graph, &err));
    all->tokens[number] = shm_slot_assign(&all->region, number);
    at->publisher = (shm_publisher){&all->region, all->tokens[number]};
    at->executor = (wk_executor){.workers = 1, .publisher = &at->publisher, .epoch = all->region.header->epoch};
}

static sluice_status insert(seat *at, unsigned key, sluice_error *err)
{
    char text[96];
    co_mutate_result result;
    const co_mutate_options options = {.path = "test"};
    int length = snprintf(text, sizeof text, "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":%u}}\n", key);
    return co_mutate_text(at->graph, &options, &at->executor, text, (size_t)length, &result, err);
}

/* Bytes that a seat reads while two commit in turn, and everybody meets the keys of the other. */
static uint64_t commit_in_turn(bool told, bool torn)
{
    static const char text[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}}}";
    sluice_error err = {0};
    char *folder = test_folder_make(), *path = test_path(folder, "g");
    st_schema *schema = NULL;
    pf_volume *volume = NULL;
    pf_id id;
    crew all;
    seat seats[2];
    ASSERT_OK(st_schema_parse(text, sizeof text - 1, "schema.json", &schema, &err));
    ASSERT_OK(pf_volume_make(path, &volume, &err));
    ASSERT_OK(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &id, &err));
    pf_volume_close(volume);
    crew_make(&all, 2, 32768);
    if (!told)
        all.region.config.news = 0;
    for (uint32_t i = 0; i < 2; i++)
        sit(&seats[i], &all, i, path);
    for (unsigned i = 0; i < COMMITS; i++) {
        if (i == 4)
            pf_volume_counters_reset(st_graph_volume(seats[0].graph));
        ASSERT_OK(insert(&seats[i % 2], i, &err));
        if (torn) /* a byte of each slot: as a publisher leaves it that dies in the middle */
            for (uint32_t slot = 0; slot < all.region.config.news; slot++)
                all.region.news[slot * sizeof(shm_news) + offsetof(shm_news, words) + 17] ^= 1;
    }
    for (unsigned i = 0; i < COMMITS; i++)
        ASSERT_FAILS(SLUICE_KEY_CONFLICT, insert(&seats[(i + 1) % 2], i, &err));
    uint64_t bytes = pf_volume_counters(st_graph_volume(seats[0].graph))->bytes_read;
    for (uint32_t i = 0; i < 2; i++)
        st_graph_close(seats[i].graph);
    crew_free(&all);
    st_schema_free(schema);
    free(path);
    test_folder_remove(folder);
    return bytes;
}

static void what_was_told_is_not_read(void **state)
{
    (void)state;
    uint64_t told = commit_in_turn(true, false), read = commit_in_turn(false, false);
    assert_true(told < read);
}

static void torn_news_are_read_from_the_log(void **state)
{
    (void)state;
    (void)commit_in_turn(true, true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_told_is_not_read),
        cmocka_unit_test(torn_news_are_read_from_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

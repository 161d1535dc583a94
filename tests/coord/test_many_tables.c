/*
 * Writes over many tables. One that stages nothing, and whose plan does not fit its intent's frame, makes an attempt for
 * the side file. The leader of a commit queue takes the gates of all its guests.
 */
#include "adapters/mutate/mutate.h"
#include "adapters/schema/schema_change.h"
#include "coord/queue/companion.h"
#include "die.h"
#include "tests/support/test.h"
#include <stdlib.h>

#define TYPES 120u

/* To the toy's types, and `more`. */
static sluice_status apply(st_graph *graph, unsigned more, sluice_error *err)
{
    static const char type[] = "{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}";
    pf_buffer text = {0};
    co_receipt receipt;
    assert_int_equal(pf_buffer_append_format(&text, NULL, "{\"nodes\":{\"A\":%s,\"B\":%s", type, type), SLUICE_OK);
    for (unsigned i = 0; i < more; i++)
        assert_int_equal(pf_buffer_append_format(&text, NULL, ",\"T%u\":%s", i, type), SLUICE_OK);
    assert_int_equal(pf_buffer_append(&text, "}}", 2, NULL), SLUICE_OK);
    co_schema_request request = {.text = (const char *)text.data,
                                 .length = text.length,
                                 .file = "s.json",
                                 .operation = pf_id_new(),
                                 .allow_data_loss = true};
    sluice_status status = co_schema_apply(graph, &request, &receipt, err);
    pf_buffer_free(&text);
    return status;
}

static bool are_dropped(pf_sim_disk *disk)
{
    sluice_error err = {0};
    st_graph *graph = toy_open(disk);
    st_snapshot *snapshot = NULL;
    ASSERT_OK(st_snapshot_open(graph, NULL, NULL, &snapshot, &err));
    const st_view *view = st_snapshot_view(snapshot);
    uint32_t live = 0;
    for (uint32_t i = 0; i < view->table_count; i++)
        live += view->tables[i].live;
    assert_int_equal(live, view->schema->type_count);
    assert_true(live == 2 || live == 2 + TYPES);
    st_snapshot_close(snapshot);
    st_graph_close(graph);
    return live == 2;
}

static void a_drop_of_many_types_that_dies_at_any_call_is_whole_or_not_there(void **state)
{
    const uint64_t step = getenv("SLUICE_LONG") ? 1 : 5;
    sluice_error err = {0};
    pf_sim_disk *origin = toy_disk(37), *disk = NULL;
    st_graph *graph = toy_open(origin);
    uint64_t calls = 0;
    unsigned confirmed = 0;
    (void)state;
    ASSERT_OK(apply(graph, TYPES, &err));
    st_graph_close(graph);
    for (uint64_t k = 0; k <= calls; k += step) {
        ASSERT_OK(pf_sim_disk_clone(origin, k, &disk, &err));
        graph = toy_open(disk);
        const uint64_t start = pf_sim_calls(st_graph_volume(graph));
        if (k == 0) {
            ASSERT_OK(apply(graph, 0, &err));
            calls = pf_sim_calls(st_graph_volume(graph)) - start;
        } else {
            pf_sim_crash_at(st_graph_volume(graph), k, false, PF_SIM_POWER_LOSS, PF_SIM_LOSE_ALL);
        }
        const bool acknowledged = k == 0 || apply(graph, 0, NULL) == SLUICE_OK;
        st_graph_close(graph);
        const die_found found = die_look(disk);
        confirmed += found.confirmed;
        die_recover(disk);
        assert_true(are_dropped(disk) || !(acknowledged || found.confirmed));
        die_expect_next_write(disk, 100);
        die_expect_no_litter(disk);
        pf_sim_disk_free(disk);
    }
    assert_true(confirmed > 0);
    pf_sim_disk_free(origin);
    pf_sim_world_remove();
}

static void one_group_writes_to_all_tables(void **state)
{
    enum { GUESTS = 20 };
    static const char own[] = "{\"op\":\"insert\",\"node\":\"A\",\"set\":{\"id\":1}}\n";
    static co_companion guests[GUESTS];
    const unsigned types = getenv("SLUICE_LONG") ? 1000 : TYPES;
    pf_buffer texts[GUESTS] = {0};
    sluice_error err = {0};
    co_mutate_result result = {0};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    pf_sim_disk *disk = toy_disk(38);
    st_graph *graph = toy_open(disk);
    (void)state;
    ASSERT_OK(apply(graph, types, &err));
    for (unsigned i = 0; i < types; i++)
        ASSERT_OK(pf_buffer_append_format(&texts[i % GUESTS], &err,
                                          "{\"op\":\"insert\",\"node\":\"T%u\",\"set\":{\"id\":1}}\n", i));
    for (unsigned i = 0; i < GUESTS; i++)
        guests[i].request = (co_request){.operation = pf_id_new(),
                                         .operation_given = true,
                                         .request = pf_sha256_of(texts[i].data, texts[i].length),
                                         .text = (const char *)texts[i].data,
                                         .text_length = texts[i].length};
    co_combine_bring(graph, guests, GUESTS);
    ASSERT_OK(co_mutate_text(graph, &(co_mutate_options){0}, &executor, own, sizeof own - 1, &result, &err));
    co_combine_bring(graph, NULL, 0);
    for (unsigned i = 0; i < GUESTS; i++) {
        assert_int_equal(guests[i].receipt.generation, result.receipt.generation);
        assert_int_equal(guests[i].receipt.inserted, types / GUESTS);
        pf_buffer_free(&texts[i]);
    }
    st_graph_close(graph);
    die_expect_whole(disk);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_drop_of_many_types_that_dies_at_any_call_is_whole_or_not_there),
        cmocka_unit_test(one_group_writes_to_all_tables)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

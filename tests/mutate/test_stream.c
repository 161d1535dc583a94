/*
 * Handles that commit in a stream keep much at hand (readers with their deletions, a filter of operations) and fold
 * later: they answer as a fresh handle does, and a commit of any kind opens and reads next to nothing.
 */
#include "coord/recover.h"
#include "mutate_fixture.h"

#include <stdio.h>
#include <stdlib.h>

#define KEYS    200u
#define COMMITS (4 * ST_STREAM)
#define TEXT    128u

typedef struct stream {
    pf_sim_disk *disk;
    st_graph *graphs[2];
    bool there[KEYS];
    uint64_t random;
} stream;

static int begin(void **state)
{
    stream *at = *state = calloc(1, sizeof(stream));
    at->disk = mutate_disk(7);
    at->graphs[0] = mutate_open(at->disk);
    at->graphs[1] = mutate_open(at->disk);
    return 0;
}

static int end(void **state)
{
    stream *at = *state;
    mutate_expect_whole(at->graphs[0]);
    st_graph_close(at->graphs[0]);
    st_graph_close(at->graphs[1]);
    pf_sim_disk_free(at->disk);
    pf_sim_world_remove();
    free(at);
    return 0;
}

static unsigned below(stream *at, unsigned bound)
{
    at->random = at->random * UINT64_C(6364136223846793005) + 1;
    return (unsigned)(at->random >> 33) % bound;
}

/* An insert where the key must be absent, else an update or a delete: each fails when the handle errs about it. */
static void next_change(stream *at, unsigned number, char ret_text[TEXT])
{
    unsigned key = below(at, KEYS);
    bool deletes = at->there[key] && below(at, 4) == 0;
    if (deletes)
        (void)snprintf(ret_text, TEXT, "{\"op\":\"delete\",\"node\":\"P\",\"key\":%u}\n", key);
    else
        (void)snprintf(ret_text, TEXT, "{\"op\":\"%s\",\"node\":\"P\",\"key\":%u,\"set\":{\"a\":%u}}\n",
                       at->there[key] ? "update" : "insert", key, number);
    at->there[key] = !deletes;
}

static co_receipt commit_as(st_graph *graph, const char *text, pf_id operation)
{
    mutate_try once = {.text = text, .operation = operation};
    mutate_run(graph, &once);
    assert_int_equal(once.status, SLUICE_OK);
    return once.result.receipt;
}

static void two_handles_in_turns_read_what_a_fresh_one_reads(void **state)
{
    stream *at = *state;
    char text[TEXT];
    for (unsigned i = 0; i < COMMITS; i++) {
        next_change(at, i, text);
        assert_true(mutate_text(at->graphs[below(at, 2)], text).receipt.committed);
        if (i % 23 != 0)
            continue;
        st_graph *fresh = mutate_open(at->disk);
        char *rows = mutate_rows(fresh, "P");
        mutate_expect(at->graphs[0], "P", rows);
        mutate_expect(at->graphs[1], "P", rows);
        free(rows);
        st_graph_close(fresh);
    }
}

static void every_operation_is_known_again_to_each_handle(void **state)
{
    stream *at = *state;
    static char texts[COMMITS][TEXT];
    static co_receipt receipts[COMMITS];
    for (unsigned i = 0; i < COMMITS / 2; i++) {
        next_change(at, i, texts[i]);
        receipts[i] = commit_as(at->graphs[below(at, 2)], texts[i], pf_id_new());
        assert_false(receipts[i].repeated);
        unsigned earlier = i % 4 == 0 ? below(at, i + 1) : i;
        co_receipt again = commit_as(at->graphs[below(at, 2)], texts[earlier], receipts[earlier].operation);
        assert_true(again.repeated);
        assert_true(pf_id_equal(&again.commit, &receipts[earlier].commit));
    }
}

static void changes_under_operation_ids_open_and_read_next_to_nothing(void **state)
{
    stream *at = *state;
    pf_volume *volume = st_graph_volume(at->graphs[0]);
    char text[TEXT];
    for (unsigned i = 0; i < ST_STREAM + COMMITS; i++) {
        if (i == ST_STREAM)
            pf_volume_counters_reset(volume);
        next_change(at, i, text);
        assert_true(commit_as(at->graphs[0], text, pf_id_new()).committed);
    }
    const pf_counters *made = pf_volume_counters(volume);
    assert_in_range(made->opens, 1, COMMITS / 8);
    assert_in_range(made->bytes_read, 1, COMMITS * UINT64_C(49152));
    assert_in_range(made->file_syncs + made->directory_syncs, COMMITS, COMMITS + COMMITS / 12);
}

static void collect(void *context)
{
    stream *at = context;
    sluice_error err = {0};
    co_gc_report report;
    ASSERT_OK(co_gc_with(at->graphs[1], &(co_gc_options){.keep = 1}, &report, &err));
}

static void a_handle_whose_last_generation_was_collected_stands_in_no_collections_way(void **state)
{
    stream *at = *state;
    char text[TEXT];
    for (unsigned i = 0; i < 2 * ST_FOLD_AT + 4; i++) { /* the second fold comes after the first handle's last look */
        next_change(at, i, text);
        assert_true(mutate_text(at->graphs[i > 2 * ST_FOLD_AT - 4], text).receipt.committed);
    }
    collect(at);
    next_change(at, COMMITS, text);
    mutate_try late = {.text = text, .after_plan = collect, .context = at};
    mutate_run(at->graphs[0], &late);
    assert_int_equal(late.status, SLUICE_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_handle_whose_last_generation_was_collected_stands_in_no_collections_way,
                                        begin, end),
        cmocka_unit_test_setup_teardown(two_handles_in_turns_read_what_a_fresh_one_reads, begin, end),
        cmocka_unit_test_setup_teardown(every_operation_is_known_again_to_each_handle, begin, end),
        cmocka_unit_test_setup_teardown(changes_under_operation_ids_open_and_read_next_to_nothing, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

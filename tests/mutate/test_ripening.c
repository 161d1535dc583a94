/*
 * The leader of a crowd spreads the encoding and the syncs of a fold over its rounds, and no crash or failure meanwhile loses a
 * commit. Companions stand in for the members, so that one process makes the groups.
 */
#include "coord/gc/gc.h"
#include "coord/queue/companion.h"
#include "mutate_fixture.h"
#include "store/state/folding.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GUESTS     4u
#define ROWS       (GUESTS + 1) /* of a round */
#define FIRST_FOLD 32u          /* the round that starts it */
#define ROUNDS     52u          /* by which it has been carried */
#define STREAM     140u         /* rounds that leave a merged fragment and many edits behind it */

/* True if all its commits were acknowledged. */
static bool lead_round(st_graph *graph, unsigned round)
{
    co_companion companions[GUESTS];
    char texts[ROWS][80];
    for (unsigned i = 0; i < ROWS; i++)
        (void)snprintf(texts[i], sizeof texts[i], "{\"op\":\"insert\",\"node\":\"P\",\"key\":%u}\n", round * ROWS + i);
    for (unsigned i = 0; i < GUESTS; i++)
        companions[i] = (co_companion){.request = {.operation = pf_id_new(),
                                                   .operation_given = true,
                                                   .request = pf_sha256_of(texts[i], strlen(texts[i])),
                                                   .text = texts[i],
                                                   .text_length = strlen(texts[i])}};
    mutate_try own = {.text = texts[GUESTS]};
    co_combine_bring(graph, companions, GUESTS);
    mutate_run(graph, &own);
    co_combine_bring(graph, NULL, 0);
    for (unsigned i = 0; i < GUESTS && own.status == SLUICE_OK; i++) {
        if (companions[i].receipt.acknowledged)
            continue;
        own = (mutate_try){.text = texts[i]}; /* as a host's runner does with a declined one */
        mutate_run(graph, &own);
    }
    return own.status == SLUICE_OK;
}

static unsigned lead_rounds(st_graph *graph, unsigned first, unsigned end)
{
    while (first < end && lead_round(graph, first))
        first++;
    return first;
}

static unsigned count_rows(st_graph *graph)
{
    static uint64_t ids[STREAM * ROWS];
    return mutate_row_ids(graph, "P", ids, STREAM * ROWS);
}

static bool is_folded(st_graph *graph)
{
    sluice_error err = {0};
    st_snapshot *snapshot = NULL;
    bool folded = false;
    ASSERT_OK(st_snapshot_open(graph, ST_MAIN_BRANCH, NULL, &snapshot, &err));
    const st_view *view = st_snapshot_view(snapshot);
    for (uint32_t i = 0; i < view->table_count; i++)
        folded |= view->tables[i].page_count > 0;
    st_snapshot_close(snapshot);
    return folded;
}

static uint64_t litter_of(st_graph *graph)
{
    sluice_error err = {0};
    co_gc_report report = {0};
    ASSERT_OK(co_gc(graph, false, &report, &err));
    return report.files;
}

static uint64_t syncs_of(st_graph *graph)
{
    const pf_counters *counters = pf_volume_counters(st_graph_volume(graph));
    return counters->file_syncs + counters->directory_syncs;
}

static void no_round_waits_for_more_than_one_sync_of_a_fold(void **state)
{
    (void)state;
    pf_sim_disk *disk = mutate_disk(1);
    st_graph *graph = mutate_open(disk);
    unsigned slower = 0;
    assert_int_equal(lead_rounds(graph, 0, FIRST_FOLD), FIRST_FOLD);
    assert_false(is_folded(graph));
    for (unsigned round = FIRST_FOLD; round < ROUNDS; round++) {
        const uint64_t before = syncs_of(graph);
        assert_true(lead_round(graph, round));
        assert_in_range(syncs_of(graph) - before, 1, 2);
        slower += syncs_of(graph) - before == 2;
    }
    assert_true(slower >= 6 && is_folded(graph));
    assert_int_equal(count_rows(graph), ROUNDS * ROWS);
    assert_int_equal(litter_of(graph), 0);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

static void a_handle_that_closes_removes_its_unripe_fold(void **state)
{
    (void)state;
    pf_sim_disk *disk = mutate_disk(2);
    st_graph *graph = mutate_open(disk);
    assert_int_equal(lead_rounds(graph, 0, FIRST_FOLD + 2), FIRST_FOLD + 2);
    st_graph_close(graph);
    graph = mutate_open(disk);
    assert_false(is_folded(graph));
    assert_int_equal(litter_of(graph), 0);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

static void gc_or_another_fold_may_come_between(void **state)
{
    (void)state;
    uint64_t collected = 0;
    for (unsigned at = FIRST_FOLD + 1; at < ROUNDS - 4; at++) {
        pf_sim_disk *disk = mutate_disk(at);
        st_graph *graph = mutate_open(disk), *other = mutate_open(disk);
        assert_int_equal(lead_rounds(graph, 0, at), at);
        if (at % 2)
            collected += litter_of(other);
        else
            (void)mutate_text(other, "{\"op\":\"delete\",\"node\":\"P\",\"key\":0}\n");
        assert_int_equal(lead_rounds(graph, at, ROUNDS), ROUNDS);
        assert_int_equal(count_rows(other), ROUNDS * ROWS - (at % 2 == 0));
        mutate_expect_whole(other);
        st_graph_close(graph);
        st_graph_close(other);
        pf_sim_disk_free(disk);
        pf_sim_world_remove();
    }
    assert_true(collected > 0);
}

static void leaders_that_do_not_stay_still_get_the_table_folded(void **state)
{
    (void)state;
    pf_sim_disk *disk = mutate_disk(3);
    bool folded = false;
    for (unsigned round = 0; !folded; round++) {
        assert_true(round * ROWS < ST_FOLD_MUST + 2 * ROWS);
        st_graph *graph = mutate_open(disk);
        assert_true(lead_round(graph, round));
        folded = is_folded(graph);
        st_graph_close(graph);
    }
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

/* Stages a merging fold of the first table with edits. Returns its slices. */
static unsigned stage_in_slices(st_graph *graph, uint64_t effort, st_fold *ret_fold)
{
    sluice_error err = {0};
    st_snapshot *snapshot = NULL;
    st_folding *folding = NULL;
    char stem[PF_ID_TEXT];
    const pf_id id = pf_id_new();
    unsigned slices = 0;
    pf_id_text(&id, stem);
    ASSERT_OK(st_snapshot_open(graph, ST_MAIN_BRANCH, NULL, &snapshot, &err));
    const st_view *view = st_snapshot_view(snapshot);
    const st_table_entry *entry = view->tables;
    while (entry->edit_count == 0)
        assert_true(++entry < view->tables + view->table_count);
    ASSERT_OK(st_folding_new(graph, view, entry->id, true, stem, &folding, &err));
    st_snapshot_close(snapshot);
    for (; !st_folding_is_done(folding); slices++)
        ASSERT_OK(st_folding_advance(folding, effort, &err));
    *ret_fold = st_folding_take(folding);
    st_folding_free(folding);
    return slices;
}

static void slices_of_any_size_stage_the_same_rows(void **state)
{
    (void)state;
    pf_sim_disk *disk = mutate_disk(4);
    st_graph *graph = mutate_open(disk);
    st_fold whole = {0};
    char text[80];
    for (unsigned round = 0; round < STREAM; round++) {
        assert_true(lead_round(graph, round));
        (void)snprintf(text, sizeof text, "{\"op\":\"delete\",\"node\":\"P\",\"key\":%u}\n", round / 7 * 31);
        if (round % 7 == 6)
            (void)mutate_text(graph, text);
    }
    assert_int_equal(count_rows(graph), STREAM * ROWS - STREAM / 7);
    mutate_expect_whole(graph);
    assert_in_range(stage_in_slices(graph, UINT64_MAX, &whole), 1, 3);
    const st_fragment_info *wanted = &whole.made.adds[0].fragment;
    uint64_t edits = 0;
    for (uint32_t i = 0; i < whole.edit_count; i++)
        edits += whole.edits[i].generations > 0 ? whole.edits[i].edits : 1;
    assert_true(whole.edits[0].generations > 10); /* a range, which slices must divide */
    for (uint64_t effort = 1; effort < 1000; effort *= 7) {
        st_fold sliced = {0};
        assert_true(stage_in_slices(graph, effort, &sliced) > 2 * edits / (effort + 2 * ROWS));
        assert_int_equal(sliced.made.adds[0].fragment.rows, wanted->rows);
        assert_memory_equal(&sliced.made.adds[0].fragment.footer, &wanted->footer, sizeof wanted->footer);
        assert_int_equal(sliced.bytes_out, whole.bytes_out);
        st_fold_free(&sliced);
    }
    st_fold_free(&whole);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

/* At call k after the rounds without a fold, the power goes or the call fails. False when there are fewer calls. */
static bool strike(uint64_t k, bool fails)
{
    pf_sim_disk *disk = mutate_disk(k);
    st_graph *graph = mutate_open(disk);
    pf_volume *volume = st_graph_volume(graph);
    assert_int_equal(lead_rounds(graph, 0, FIRST_FOLD), FIRST_FOLD);
    const uint64_t calls = pf_sim_calls(volume);
    if (fails)
        pf_sim_fail_at(volume, k, EIO, 1);
    else
        pf_sim_crash_at(volume, k, false, PF_SIM_POWER_LOSS, k % 3 ? PF_SIM_LOSE_ALL : PF_SIM_RANDOM);
    unsigned done = FIRST_FOLD;
    for (unsigned round = FIRST_FOLD; round < ROUNDS; round++) /* goes on after a failure */
        done += lead_round(graph, round);
    const bool struck = pf_sim_calls(volume) - calls >= k;
    pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
    st_graph_close(graph);
    graph = mutate_open(disk);
    assert_in_range(count_rows(graph), done * ROWS, (done + 1) * ROWS);
    (void)mutate_text(graph, "{\"op\":\"delete\",\"node\":\"P\",\"key\":0}\n"); /* repairs a suspect log */
    (void)litter_of(graph);
    mutate_expect_whole(graph);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
    return struck;
}

static void a_fold_survives_the_loss_of_power_at_any_call(void **state)
{
    (void)state;
    uint64_t k = 1;
    while (strike(k, false))
        k++;
    assert_true(k > ROUNDS - FIRST_FOLD);
}

static void a_fold_whose_sync_failed_is_never_carried(void **state)
{
    (void)state;
    uint64_t k = 1;
    while (strike(k, true))
        k++;
    assert_true(k > ROUNDS - FIRST_FOLD);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_round_waits_for_more_than_one_sync_of_a_fold),
        cmocka_unit_test(a_handle_that_closes_removes_its_unripe_fold),
        cmocka_unit_test(gc_or_another_fold_may_come_between),
        cmocka_unit_test(leaders_that_do_not_stay_still_get_the_table_folded),
        cmocka_unit_test(slices_of_any_size_stage_the_same_rows),
        cmocka_unit_test(a_fold_survives_the_loss_of_power_at_any_call),
        cmocka_unit_test(a_fold_whose_sync_failed_is_never_carried),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Work for one branch does not grow with the others: checking its ref, asking its boundary, opening a log to write,
 * copying it when it is unchanged, and naming its readers.
 */
#include "small_graph.h"

#include "coord/backup/backup.h"
#include "coord/branch/branch.h"
#include "coord/control/readers.h"
#include "platform/process/tally.h"
#include "store/graph/boundary.h"
#include "store/graph/internal.h"
#include "store/log/internal.h"
#include <stdio.h>
#include <stdlib.h>

#define BRANCHES 40u

static void add_branches(st_graph *graph, unsigned from, unsigned to)
{
    sluice_error err = {0};
    for (unsigned i = from; i < to; i++) {
        char name[16];
        co_branch_receipt receipt;
        (void)snprintf(name, sizeof name, "b%u", i);
        ASSERT_OK(
            co_branch_create(graph, &(co_branch_request){.name = name, .operation = pf_id_new()}, &receipt, &err));
    }
}

static sluice_status add_receipt(void *context, st_control *control, sluice_error *err)
{
    const st_control_receipt receipt = {
        .operation = pf_id_new(), .kind = "branch-create", .incarnation = control->next_incarnation++};
    (void)context;
    return st_control_add_receipt(control, &receipt, err);
}

static sluice_status skip_ref(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    (void)context, (void)incarnation, (void)err;
    assert_non_null(name);
    return SLUICE_OK;
}

/* Returns the bytes of the receipt index that a new handle has scanned for the oldest ref. */
static size_t scanned_for_ref(pf_sim_disk *disk, bool listed)
{
    sluice_error err = {0};
    uint64_t incarnation = 0;
    st_graph *graph = small_open(disk, PF_READ);
    if (listed)
        ASSERT_OK(st_ref_list(graph, skip_ref, NULL, &err));
    ASSERT_OK(st_ref_read(graph, "b0", &incarnation, &err));
    assert_int_equal(incarnation, 2);
    const size_t bytes = graph->receipt_index.entries.length;
    st_graph_close(graph);
    return bytes;
}

static void a_walk_over_all_refs_does_not_scan_the_index_for_each(void **state)
{
    sluice_error err = {0};
    st_graph *graph = small_open(*state, PF_WRITE);
    add_branches(graph, 0, 4); /* the first two searches skip generations */
    for (unsigned i = 0; i < 2 * ST_CONTROL_RECEIPTS_MAX; i++)
        ASSERT_OK(st_control_update(graph, add_receipt, NULL, PF_AT_ONCE, &err));
    st_graph_close(graph);
    assert_true(scanned_for_ref(*state, false) > 0);
    assert_int_equal(scanned_for_ref(*state, true), 0);
}

static void a_boundary_is_searched_and_not_scanned(void **state)
{
    enum { RANGES = 64 };
    st_range kept[RANGES];
    const st_boundary boundary = {.incarnation = 1, .below = 4 * RANGES + 2, .kept = kept, .kept_count = RANGES};
    (void)state;
    for (uint64_t i = 0; i < RANGES; i++)
        kept[i] = (st_range){4 * i + 2, 4 * i + 3};
    for (uint64_t generation = 0; generation < boundary.below + 3; generation++) {
        assert_int_equal(st_boundary_dropped(&boundary, generation), generation < boundary.below && generation % 4 < 2);
        assert_int_equal(st_boundary_seek(&boundary, generation), generation < 4 * RANGES ? generation / 4 : RANGES);
    }
    kept[1].last = UINT64_MAX; /* only a scan meets this range */
    assert_true(st_boundary_dropped(&boundary, 4 * RANGES - 4));
}

static void the_next_writer_computes_no_digest_of_the_active_segment(void **state)
{
    sluice_error err = {0};
    st_log *control = NULL, *main_log = NULL;
    st_graph *graph = small_open(*state, PF_WRITE);
    add_branches(graph, 0, BRANCHES);
    st_graph_close(graph);
    graph = small_open(*state, PF_WRITE);
    ASSERT_OK(st_control_log(graph, &control, &err));
    assert_true(control->active.number > 1 && control->active.entry_count > 1);
    assert_int_equal(control->active.digested, 0);
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &main_log, &err));
    assert_true(main_log->active.digested > 0); /* a first segment has no stored prefix */
    st_graph_close(graph);
}

static uint64_t syncs_of_backup(pf_sim_disk *disk, st_graph *graph)
{
    sluice_error err = {0};
    co_backup_report report;
    pf_volume *copy = NULL;
    pf_tallies *tallies = calloc(1, sizeof *tallies);
    assert_non_null(tallies);
    ASSERT_OK(pf_sim_actor(disk, "copy", &copy, &err));
    pf_tallies_share(tallies, PF_TALLY_NOWHERE);
    const sluice_status status = co_backup_on(graph, copy, NULL, NULL, &report, &err);
    pf_tallies_share(NULL, PF_TALLY_NOWHERE);
    ASSERT_OK(status);
    const uint64_t syncs = tallies->counts[PF_TALLY_FILE_SYNCS] + tallies->counts[PF_TALLY_FOLDER_SYNCS];
    free(tallies);
    return syncs;
}

static void a_backup_syncs_nothing_for_an_unchanged_branch(void **state)
{
    st_graph *graph = small_open(*state, PF_WRITE);
    add_branches(graph, 0, 2);
    (void)syncs_of_backup(*state, graph);
    const uint64_t few = syncs_of_backup(*state, graph);
    add_branches(graph, 2, 12);
    assert_true(syncs_of_backup(*state, graph) > few + 10);
    assert_int_equal(syncs_of_backup(*state, graph), few);
    st_graph_close(graph);
}

static sluice_status count_reader(void *count, const co_reader *reader, sluice_error *err)
{
    char name[24] = "main";
    (void)err;
    if (reader->incarnation > 1)
        (void)snprintf(name, sizeof name, "b%u", (unsigned)reader->incarnation - 2);
    assert_string_equal(reader->branch, name);
    ++*(unsigned *)count;
    return SLUICE_OK;
}

static void the_readers_of_all_branches_cost_one_listing(void **state)
{
    sluice_error err = {0};
    pf_file *pins[BRANCHES + 1];
    unsigned readers = 0;
    st_graph *holder = small_open(*state, PF_WRITE), *graph = small_open(*state, PF_READ);
    add_branches(holder, 0, BRANCHES);
    for (unsigned i = 0; i <= BRANCHES; i++) /* as a backup does */
        ASSERT_OK(st_branch_hold(holder, i + 1, &pins[i], &err));
    pf_volume_counters_reset(graph->volume);
    ASSERT_OK(co_readers_list(graph, count_reader, &readers, &err));
    assert_int_equal(readers, BRANCHES + 1);
    assert_int_equal(pf_volume_counters(graph->volume)->lists, 2); /* branches/ and refs/ */
    for (unsigned i = 0; i <= BRANCHES; i++)
        ASSERT_OK(pf_close(pins[i], &err));
    st_graph_close(graph);
    st_graph_close(holder);
}

static sluice_status check_state(st_control_check *check, const st_control *control, size_t flipped_from_end)
{
    sluice_error err = {0};
    pf_buffer text = {0};
    st_control decoded = {0};
    ASSERT_OK(st_control_encode(control, &text, &err));
    if (flipped_from_end > 0)
        text.data[text.length - flipped_from_end] ^= 0x80;
    const sluice_status status = st_control_check_next(check, (const char *)text.data, text.length, NULL);
    if (status != SLUICE_OK || flipped_from_end > 0)
        assert_int_equal(status, st_control_decode(text.data, text.length, &decoded, NULL));
    st_control_free(&decoded);
    pf_buffer_free(&text);
    return status;
}

static void verify_decodes_each_receipt_once_and_misses_no_fault(void **state)
{
    enum { STATES = ST_CONTROL_RECEIPTS_MAX + 10 };
    sluice_error err = {0};
    st_control control = {0};
    st_control_check check = {0};
    (void)state;
    for (unsigned i = 0; i < STATES; i++) {
        assert_int_equal(check_state(&check, &control, 0), SLUICE_OK);
        ASSERT_OK(add_receipt(NULL, &control, &err));
    }
    assert_int_equal(check.documents, STATES);
    assert_int_equal(check.decoded, STATES - 1);
    for (size_t from_end = 1; from_end < 80000; from_end += 1 + from_end / 3) /* new and shared receipts */
        assert_int_equal(check_state(&check, &control, from_end), SLUICE_CORRUPT);
    st_control_receipt *newest = &control.receipts[control.receipt_count - 1];
    const st_control_receipt intact = *newest;
    *newest = control.receipts[7];
    assert_int_equal(check_state(&check, &control, 0), SLUICE_CORRUPT);
    *newest = intact;
    assert_int_equal(check_state(&check, &control, 0), SLUICE_OK);
    assert_int_equal(check.decoded, STATES);
    st_control_free(&control);
    pf_buffer_free(&check.receipts);
}

static int make_disk(void **state)
{
    *state = small_disk(1, &(pf_id){0});
    return 0;
}

static int free_disk(void **state)
{
    pf_sim_disk_free(*state);
    return 0;
}

#define ON_DISK(name) cmocka_unit_test_setup_teardown(name, make_disk, free_disk)

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_DISK(a_walk_over_all_refs_does_not_scan_the_index_for_each),
        cmocka_unit_test(a_boundary_is_searched_and_not_scanned),
        ON_DISK(the_next_writer_computes_no_digest_of_the_active_segment),
        ON_DISK(a_backup_syncs_nothing_for_an_unchanged_branch),
        ON_DISK(the_readers_of_all_branches_cost_one_listing),
        cmocka_unit_test(verify_decodes_each_receipt_once_and_misses_no_fault),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The receipt window (store/state/receipt_window.h): generated ids are found for an hour and unrecorded ones
 * for good, also after gc, and new ids stay cheap. */
#include "coord/commit/append.h"
#include "platform/clock.h"
#include "store/log/internal.h"
#include "store/state/ledger.h"
#include "store/state/manifest.h"
#include "tests/simdisk/sim.h"
#include "tests/support/earlier_format.h"
#include "tests/support/graph_fixture.h"
#include <stdlib.h>
#include <string.h>

#define GROUP  100u
#define GROUPS 260u /* more than two tables, and a segment */

typedef struct scene {
    graph_fixture fixture;
    pf_id operations[2 * GROUPS * GROUP]; /* odd ones are chosen */
    unsigned count;
    int64_t lead_us; /* by which the clock that generates the ids is ahead */
} scene;

static pf_id untimed(uint32_t number)
{
    pf_id id = {{0x44, [6] = 0x40, [8] = 0x80}};
    memcpy(id.bytes + 12, &number, sizeof number);
    return id;
}

static void advance_minutes(int64_t minutes)
{
    pf_sim_world_advance(pf_deadline_in_ms(minutes * 60000).monotonic_ns);
}

static void commit_groups(scene *at, unsigned groups)
{
    static st_delta members[GROUP];
    st_delta *deltas[GROUP];
    sluice_error err = {0};
    for (unsigned i = 0; i < groups; i++) {
        pf_sim_world_advance(pf_deadline_in_ms(5).monotonic_ns);
        for (unsigned k = 0; k < GROUP; k++, at->count++) {
            deltas[k] = &members[k];
            fixture_delta(&at->fixture, &members[k]);
            if (at->count % 2)
                members[k].commit.operation = untimed(at->count);
            else if (at->lead_us != 0)
                members[k].commit.operation = pf_id_new_operation_at(pf_wall_us() + at->lead_us);
            at->operations[at->count] = members[k].commit.operation;
        }
        ASSERT_OK(fixture_publish(&at->fixture, deltas, GROUP, &err));
        for (unsigned k = 0; k < GROUP; k++)
            st_delta_free(&members[k]);
    }
}

static bool find(scene *at, pf_id operation, st_receipt *ret_receipt)
{
    sluice_error err = {0};
    bool found = false;
    ASSERT_OK(st_receipt_find(at->fixture.graph, at->fixture.log, &operation, &found, ret_receipt, &err));
    return found;
}

/* Samples both kinds of id, from commit `first` on. */
static void expect_receipts(scene *at, unsigned first)
{
    st_receipt receipt;
    for (unsigned i = first; i < at->count; i += 1301) {
        assert_true(find(at, at->operations[i], &receipt));
        assert_int_equal(receipt.generation, 2 + i / GROUP);
        assert_int_equal(receipt.index, i % GROUP);
    }
    assert_false(find(at, untimed(UINT32_MAX), &receipt) || receipt.expired);
}

static void remove_closed_segments(scene *at)
{
    sluice_error err = {0};
    st_log_segment *segments = NULL;
    size_t count = 0;
    char path[128];
    ASSERT_OK(st_log_segments(at->fixture.log, &segments, &count, &err));
    for (size_t i = 0; i + 1 < count; i++) {
        ASSERT_OK(
            st_log_keep_lineage(at->fixture.log, segments[i].number, st_generation_compact, at->fixture.graph, &err));
        st_log_segment_path(at->fixture.log, segments[i].number, path);
        ASSERT_OK(pf_remove(st_graph_volume(at->fixture.graph), path, &err));
    }
    free(segments);
}

static void every_id_is_found_for_an_hour(void **state)
{
    (void)state;
    static scene at;
    st_receipt receipt;
    graph_fixture_make(&at.fixture, 19);
    commit_groups(&at, GROUPS);
    expect_receipts(&at, 0);

    pf_volume *volume = st_graph_volume(at.fixture.graph);
    pf_volume_counters_reset(volume);
    for (uint32_t i = 0; i < 200; i++)
        assert_false(find(&at, untimed(2 * i), &receipt));
    assert_int_equal(pf_volume_counters(volume)->bytes_read, 0);

    advance_minutes(59);
    commit_groups(&at, GROUPS / 2);
    expect_receipts(&at, 0);

    remove_closed_segments(&at);
    graph_fixture_reopen(&at.fixture);
    expect_receipts(&at, 0);

    advance_minutes(3);
    commit_groups(&at, GROUPS / 2);
    expect_receipts(&at, GROUPS * GROUP);
    assert_true(!find(&at, at.operations[0], &receipt) && receipt.expired);
    assert_true(find(&at, at.operations[1], &receipt));
    graph_fixture_free(&at.fixture);
}

/* The next opening record, without the members that earlier releases lacked. */
static sluice_status encode_earlier_opening(void *context, pf_buffer *manifest, pf_buffer *attachments,
                                            sluice_error *err)
{
    graph_fixture *fixture = context;
    st_view *head = fixture_head(fixture);
    assert_int_equal(st_opening_build(fixture->graph, fixture->log, head, manifest, attachments, err), SLUICE_OK);
    st_view_free(head);
    uint8_t *first = memmem(manifest->data, manifest->length, "\"unrecorded\"", strlen("\"unrecorded\""));
    const uint8_t *rest = memmem(manifest->data, manifest->length, "\"attachments\"", strlen("\"attachments\""));
    memmove(first, rest, (size_t)(manifest->data + manifest->length - rest));
    manifest->length -= (size_t)(rest - first);
    return SLUICE_OK;
}

static void record_ids(scene *at)
{
    sluice_error err = {0};
    st_view *head = fixture_head(&at->fixture);
    st_delta delta;
    fixture_delta(&at->fixture, &delta);
    delta.folds = calloc(1, sizeof *delta.folds);
    ASSERT_OK(st_ledger_stage(at->fixture.graph, at->fixture.log, head, true, "ids", delta.folds, &err));
    delta.fold_count = 1;
    ASSERT_OK(fixture_publish(&at->fixture, (st_delta *[]){&delta}, 1, &err));
    assert_int_equal(delta.folded, 1);
    st_delta_free(&delta);
    st_view_free(head);
}

static void the_window_of_an_earlier_release_goes_into_the_ledger(void **state)
{
    (void)state;
    static scene at;
    sluice_error err = {0};
    st_receipt receipt;
    graph_fixture_make(&at.fixture, 20);
    const pf_id old = pf_id_new();
    commit_groups(&at, 1);
    advance_minutes(61);
    commit_groups(&at, GROUPS);
    at.fixture.log->active.version = EARLIER_FORMAT;
    ASSERT_OK(st_log_rotate(at.fixture.log, &(st_opening_source){&at.fixture, encode_earlier_opening}, &err));
    graph_fixture_reopen(&at.fixture);
    expect_receipts(&at, GROUP);

    ASSERT_OK(co_upgrade_log(at.fixture.graph, at.fixture.log, &err));
    advance_minutes(120);
    record_ids(&at);
    remove_closed_segments(&at);
    graph_fixture_reopen(&at.fixture);
    for (unsigned i = GROUP + 1; i < at.count; i += 202) {
        assert_true(find(&at, at.operations[i], &receipt));
        assert_int_equal(receipt.generation, 2 + i / GROUP);
    }
    assert_false(find(&at, at.operations[1], &receipt) || receipt.expired);
    assert_true(!find(&at, old, &receipt) && receipt.expired); /* that release may have committed it */
    graph_fixture_free(&at.fixture);
}

/* Only the first commits have such ids, so later ones must still expire, and fresh ones must cost no read. */
static void an_id_from_a_clock_that_is_ahead_is_found_for_good(void **state)
{
    (void)state;
    static scene at;
    st_receipt receipt;
    graph_fixture_make(&at.fixture, 21);
    at.lead_us = 60'000'000;
    commit_groups(&at, 1);
    at.lead_us = 0;
    commit_groups(&at, GROUPS);
    expect_receipts(&at, 0);

    remove_closed_segments(&at);
    graph_fixture_reopen(&at.fixture);
    expect_receipts(&at, 0);

    advance_minutes(120);
    record_ids(&at);
    commit_groups(&at, GROUPS / 2);
    graph_fixture_reopen(&at.fixture);
    assert_true(find(&at, at.operations[0], &receipt) && !receipt.expired);
    assert_true(!find(&at, at.operations[GROUP], &receipt) && receipt.expired);

    pf_volume *volume = st_graph_volume(at.fixture.graph);
    pf_volume_counters_reset(volume);
    assert_false(find(&at, pf_id_new_operation(), &receipt) || receipt.expired);
    assert_int_equal(pf_volume_counters(volume)->bytes_read, 0);
    graph_fixture_free(&at.fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_id_is_found_for_an_hour),
                                       cmocka_unit_test(an_id_from_a_clock_that_is_ahead_is_found_for_good),
                                       cmocka_unit_test(the_window_of_an_earlier_release_goes_into_the_ledger)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

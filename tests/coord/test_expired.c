/*
 * How long a request may be retried (OD-048, R-01, R-02). A chosen id is never applied twice, whatever fails while it
 * moves into the ledger. A generated id gets its first result while its receipt is kept, and has expired afterwards.
 */
#include "coord/commit/append.h"
#include "coord/gc/gc.h"
#include "die.h"
#include "platform/clock.h"
#include "platform/volume/allowance.h"
#include "store/state/ledger.h"
#include "tests/support/test.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define DAY_MS INT64_C(86400000)

static void pass_days(int days)
{
    pf_sleep_until(pf_deadline_in_ms(days * DAY_MS).monotonic_ns);
}

static sluice_status count_name(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    (void)name;
    (void)kind;
    (void)err;
    ++*(uint32_t *)context;
    return SLUICE_OK;
}

static uint32_t segments(pf_sim_disk *disk)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    uint32_t count = 0;
    ASSERT_OK(pf_sim_actor(disk, "graph", &volume, &err));
    ASSERT_OK(pf_list(volume, "branches/1/log", count_name, &count, &err));
    pf_volume_close(volume);
    return count;
}

/* Small commits until the next segment is open: its opening record carries the receipts that are kept. */
static void open_a_segment(pf_sim_disk *disk, int64_t *key)
{
    uint32_t before = segments(disk);
    while (segments(disk) == before)
        die_expect_next_write(disk, (*key)++);
}

static sluice_status again(pf_sim_disk *disk, const pf_id *operation, int64_t key, co_receipt *ret_receipt,
                           sluice_error *err)
{
    toy_writer toy = toy_of("A", key, 1);
    toy_options options = {.operation = *operation, .given = true};
    st_graph *graph = toy_open(disk);
    sluice_status status = toy_write(graph, &toy, &options, ret_receipt, err);
    if (status == SLUICE_IDEMPOTENCY_CONFLICT || ret_receipt->repeated)
        assert_int_equal(toy.payloads, 0);
    st_graph_close(graph);
    return status;
}

static void a_request_given_again_after_its_receipt_went_has_expired(void **state)
{
    (void)state;
    sluice_error err = {0};
    pf_sim_disk *disk = toy_disk(11);
    pf_id operation = pf_id_new_operation(), unused = pf_id_new_operation(), chosen = pf_id_new();
    co_receipt first = {0}, receipt = {0};
    int64_t key = 1000;

    ASSERT_OK(again(disk, &operation, 1, &first, &err));
    ASSERT_OK(again(disk, &chosen, 2, &receipt, &err));
    pass_days(29);
    open_a_segment(disk, &key);
    ASSERT_OK(again(disk, &operation, 1, &receipt, &err)); /* the receipt moved into the opening record */
    assert_true(receipt.repeated && pf_id_equal(&receipt.commit, &first.commit));

    pass_days(2);
    open_a_segment(disk, &key);
    ASSERT_FAILS(SLUICE_IDEMPOTENCY_CONFLICT, again(disk, &operation, 1, &receipt, &err));
    assert_non_null(strstr(err.message, "expired"));
    assert_int_equal(err.committed, SLUICE_UNKNOWN);
    ASSERT_FAILS(SLUICE_IDEMPOTENCY_CONFLICT, again(disk, &unused, 3, &receipt, &err)); /* may have been used */
    ASSERT_OK(again(disk, &chosen, 2, &receipt, &err));
    assert_true(receipt.repeated);
    chosen.bytes[15] ^= 1; /* as old, but unused */
    ASSERT_OK(again(disk, &chosen, 4, &receipt, &err));
    assert_false(receipt.repeated);
    pf_id young = pf_id_new_operation();
    ASSERT_OK(again(disk, &young, 5, &receipt, &err));
    assert_false(receipt.repeated);
    die_expect_no_litter(disk);
    die_expect_whole(disk);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

typedef struct passing {
    pf_sim_disk *disk;
    int64_t key;
} passing;

static void let_receipts_go(void *context)
{
    passing *time = context;
    pass_days(31);
    open_a_segment(time->disk, &time->key);
}

/* Expiry is judged at the first look: what fails much later says what it failed of, and that it is not committed. */
static void a_write_that_fails_after_its_receipt_would_have_gone_has_not_expired(void **state)
{
    (void)state;
    sluice_error err = {0};
    passing time = {.disk = toy_disk(12), .key = 1000};
    toy_writer toy = toy_of("A", 1, 1);
    toy_options options = {.operation = pf_id_new_operation(), .given = true};
    die_expect_next_write(time.disk, 1);
    toy.before_plan = let_receipts_go;
    toy.context = &time;
    st_graph *graph = toy_open(time.disk);
    ASSERT_FAILS(SLUICE_KEY_CONFLICT, toy_write(graph, &toy, &options, NULL, &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
    st_graph_close(graph);
    co_receipt receipt = {0};
    err = (sluice_error){0};
    ASSERT_FAILS(SLUICE_IDEMPOTENCY_CONFLICT, again(time.disk, &options.operation, 1, &receipt, &err)); /* a new look */
    pf_sim_disk_free(time.disk);
    pf_sim_world_remove();
}

/* ---- chosen ids ---- */

#define FOLDS 8u    /* the last of so many runs absorbs the others */
#define QUOTA 8192u /* which a merged run would fit, but only with more than its share */

static pf_id chosen_id(int64_t key)
{
    return (pf_id){{0x44, (uint8_t)key}};
}

/* Commits the key under its id, and lets that receipt leave the table. */
static void commit_long_ago(pf_sim_disk *disk, int64_t key)
{
    sluice_error err = {0};
    const pf_id operation = chosen_id(key);
    st_log *log = NULL;
    ASSERT_OK(again(disk, &operation, key, &(co_receipt){0}, &err));
    pass_days(31);
    st_graph *graph = toy_open(disk);
    toy_writer toy = toy_of("B", key, 1);
    ASSERT_OK(toy_write(graph, &toy, &(toy_options){.operation = pf_id_new_operation()}, NULL, &err));
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    ASSERT_OK(co_rotate_log(graph, log, &err));
    st_graph_close(graph);
}

static uint32_t count_runs(pf_sim_disk *disk)
{
    sluice_error err = {0};
    st_graph *graph = toy_open(disk);
    st_log *log = NULL;
    st_view *head = NULL;
    st_ledger ledger;
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    ASSERT_OK(st_view_load(graph, log, true, &head, &err));
    ASSERT_OK(st_ledger_read(st_view_table(head, ST_LEDGER_TABLE), &ledger, &err));
    const uint32_t count = ledger.run_count;
    st_ledger_free(&ledger);
    st_view_free(head);
    st_graph_close(graph);
    return count;
}

static void drop_metadata(void *disk)
{
    st_graph *graph = toy_open(disk);
    (void)co_gc_with(graph, &(co_gc_options){.keep = 1, .drop_metadata = true}, &(co_gc_report){0}, NULL);
    st_graph_close(graph);
}

static void expect_remembered(pf_sim_disk *disk, int64_t key)
{
    const pf_id operation = chosen_id(key);
    co_receipt receipt = {0};
    sluice_error err = {0};
    if (again(disk, &operation, key, &receipt, &err) == SLUICE_OK)
        assert_true(receipt.repeated);
    else
        assert_true(err.code == SLUICE_IDEMPOTENCY_CONFLICT && err.committed == SLUICE_TRUE);
    pf_error_clear(&err);
    ASSERT_FAILS(SLUICE_IDEMPOTENCY_CONFLICT, again(disk, &operation, -key, &receipt, &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
}

typedef enum event { KILL, LOSE_POWER, FAIL, COLLECT, EVENTS } event;

/* Lets the event strike the write that carries a fold of the ledger. Returns whether the call was reached. */
static bool strike_fold(pf_sim_disk *origin, int64_t last_key, uint64_t call, event kind)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, call, &disk, &err));
    st_graph *graph = toy_open(disk);
    pf_volume *volume = st_graph_volume(graph);
    const uint64_t start = pf_sim_calls(volume);
    if (kind == COLLECT)
        pf_sim_interrupt_at(volume, call, drop_metadata, disk);
    else if (kind == FAIL)
        pf_sim_fail_at(volume, call, EIO, 1);
    else
        pf_sim_crash_at(volume, call, false, kind == KILL ? PF_SIM_DIE : PF_SIM_POWER_LOSS, PF_SIM_RANDOM);
    toy_writer toy = toy_of("A", 100, 1);
    (void)toy_write(graph, &toy, &(toy_options){.operation = chosen_id(100), .given = true}, NULL, NULL);
    const bool reached = pf_sim_calls(volume) - start >= call;
    st_graph_close(graph);

    die_recover(disk);
    drop_metadata(disk);
    expect_remembered(disk, last_key);
    die_expect_next_write(disk, 101);
    pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
    assert_int_equal(count_runs(disk), 1);
    expect_remembered(disk, 1);
    die_expect_whole(disk);
    pf_sim_disk_free(disk);
    return reached;
}

static void a_chosen_id_survives_an_event_at_any_call_of_its_fold(void **state)
{
    (void)state;
    pf_sim_disk *disk = toy_disk(13);
    const uint64_t step = getenv("SLUICE_LONG") ? 1 : 2 * EVENTS + 1;
    for (int64_t key = 1; key <= FOLDS; key++) {
        commit_long_ago(disk, key);
        assert_int_equal(count_runs(disk), key - 1);
        for (event kind = KILL; kind < EVENTS && (key == 1 || key == FOLDS); kind++) {
            uint64_t call = 1 + 2 * kind % step;
            while (strike_fold(disk, key, call, kind))
                call += step;
            assert_in_range(call, 30, 2000);
        }
    }
    die_expect_next_write(disk, 100);
    drop_metadata(disk);
    for (int64_t key = 1; key <= FOLDS; key++)
        expect_remembered(disk, key);
    die_expect_no_litter(disk);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

static void runs_are_merged_only_if_the_quota_has_room(void **state)
{
    (void)state;
    pf_sim_disk *disk = toy_disk(14);
    for (int64_t key = 1; key <= FOLDS; key++)
        commit_long_ago(disk, key);
    static const char *const limited[] = {NULL};
    pf_disk_count disk_count = {0};
    pf_allowance_set(&(pf_allowance){.count = &disk_count, .limit = QUOTA, .quota = QUOTA, .limited = limited});
    die_expect_next_write(disk, 100);
    pf_allowance_set(NULL);
    assert_int_equal(count_runs(disk), FOLDS);
    commit_long_ago(disk, FOLDS + 1);
    die_expect_next_write(disk, 101);
    assert_int_equal(count_runs(disk), 1);
    for (int64_t key = 1; key <= FOLDS + 1; key++)
        expect_remembered(disk, key);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_given_again_after_its_receipt_went_has_expired),
        cmocka_unit_test(a_write_that_fails_after_its_receipt_would_have_gone_has_not_expired),
        cmocka_unit_test(a_chosen_id_survives_an_event_at_any_call_of_its_fold),
        cmocka_unit_test(runs_are_merged_only_if_the_quota_has_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

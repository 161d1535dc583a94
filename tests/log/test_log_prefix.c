/*
 * The verified prefix: a writer computes digests only after it, and it hides no damage.
 */
#include "crash_fixture.h"

#include "store/log/internal.h"
#include "store/log/prefix.h"

#define SEGMENT "graph/" LOG_FOLDER "/log/2.seg"
#define MARK    "graph/" LOG_FOLDER "/acknowledged"
#define BLOCK   ((uint64_t)ST_RECORD_ALIGN)

enum { IN_FIRST = 64, IN_SECOND = 10, LAST = IN_FIRST + IN_SECOND, WHOLE = (1 + IN_SECOND) * ST_RECORD_ALIGN };

/* Opens the log, expects its tail, and appends. Returns the bytes that needed a digest. */
static uint64_t write_to(pf_sim_disk *disk, uint64_t tail, unsigned appends, bool stores)
{
    sluice_error err = {0};
    st_append_outcome outcome;
    st_log *log = NULL;
    pf_volume *volume = crash_actor(disk);
    ASSERT_OK(st_log_open(volume, LOG_FOLDER, LOG_INCARNATION, PF_WRITE, &log, &err));
    assert_int_equal(st_log_end(log).number, tail);
    const uint64_t digested = log->active.digested;
    for (unsigned i = 0; i < appends; i++)
        ASSERT_OK(log_fixture_append(log, 0, 500, &outcome, &err));
    if (stores)
        ASSERT_OK(st_log_store_prefix(log, &err));
    assert_true(appends > 0 || pf_volume_counters(volume)->writes == 0);
    st_log_close(log);
    pf_volume_close(volume);
    return digested;
}

static int make_log(void **state)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_new(1, &disk, &err));
    pf_volume *volume = crash_actor(disk);
    ASSERT_OK(log_fixture_make(volume, &err));
    pf_volume_close(volume);
    (void)write_to(disk, 0, LAST, true);
    *state = disk;
    return 0;
}

static int free_log(void **state)
{
    pf_sim_disk_free(*state);
    return 0;
}

static void only_records_after_the_prefix_need_a_digest(void **state)
{
    assert_int_equal(write_to(*state, LAST, 3, false), 0);
    assert_int_equal(write_to(*state, LAST + 3, 0, true), 3 * BLOCK);
    assert_int_equal(write_to(*state, LAST + 3, 1, true), 3 * BLOCK);
    assert_int_equal(write_to(*state, LAST + 4, 120, false), 0);
    assert_int_equal(write_to(*state, LAST + 124, 0, false), 7 * BLOCK); /* the third segment */
}

static void a_large_first_segment_has_a_prefix_too(void **state)
{
    enum { HALF = IN_FIRST / 2 };
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    (void)state;
    ASSERT_OK(pf_sim_disk_new(1, &disk, &err));
    pf_volume *volume = crash_actor(disk);
    ASSERT_OK(log_fixture_make(volume, &err));
    (void)write_to(disk, 0, HALF - 1, true);
    assert_int_equal(write_to(disk, HALF - 1, 1, true), HALF * BLOCK);
    assert_int_equal(write_to(disk, HALF, 0, false), 0);

    st_log *log = NULL;
    ASSERT_OK(pf_sim_flip(disk, "graph/" LOG_FOLDER "/log/1.seg", 3 * BLOCK + 300, 4, &err));
    assert_int_equal(st_log_open(volume, LOG_FOLDER, LOG_INCARNATION, PF_WRITE, &log, NULL), SLUICE_CORRUPT);
    pf_volume_close(volume);
    pf_sim_disk_free(disk);
}

static void damage_within_the_prefix_is_refused(void **state)
{
    sluice_error err = {0};
    pf_volume *volume = crash_actor(*state);
    for (uint64_t at = 0; at < WHOLE; at += 131) {
        st_log *log = NULL;
        ASSERT_OK(pf_sim_flip(*state, SEGMENT, at, 4, &err));
        assert_int_equal(st_log_open(volume, LOG_FOLDER, LOG_INCARNATION, PF_WRITE, &log, NULL), SLUICE_CORRUPT);
        ASSERT_OK(pf_sim_flip(*state, SEGMENT, at, 4, &err));
    }
    pf_volume_close(volume);
    assert_int_equal(write_to(*state, LAST, 0, false), 0);
}

/* Stores the prefix with another end and sum. */
static void store_wrong(pf_sim_disk *disk, uint64_t end, uint64_t flipped)
{
    sluice_error err = {0};
    st_log *log = NULL;
    pf_volume *volume = crash_actor(disk);
    ASSERT_OK(st_log_open(volume, LOG_FOLDER, LOG_INCARNATION, PF_WRITE, &log, &err));
    log->active.verified.end = log->active.end = end;
    log->active.verified.sum ^= flipped;
    log->mark_unsynced = true;
    ASSERT_OK(st_log_store_prefix(log, &err));
    st_log_close(log);
    pf_volume_close(volume);
}

static void a_wrong_prefix_only_costs_the_digests(void **state)
{
    static const uint64_t ends[] = {1, BLOCK, WHOLE - 1, WHOLE + BLOCK, UINT64_MAX};
    sluice_error err = {0};
    ASSERT_OK(pf_sim_flip(*state, MARK, ST_SECTOR + 16, 1, &err));
    assert_int_equal(write_to(*state, LAST, 0, false), WHOLE);
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
        store_wrong(*state, ends[i], 0);
        assert_int_equal(write_to(*state, LAST, 0, false), WHOLE);
    }
    store_wrong(*state, WHOLE, 1);
    assert_int_equal(write_to(*state, LAST, 1, true), WHOLE);
    assert_int_equal(write_to(*state, LAST + 1, 0, false), 0);
}

#define IN_LOG(name) cmocka_unit_test_setup_teardown(name, make_log, free_log)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_LOG(only_records_after_the_prefix_need_a_digest),
        cmocka_unit_test(a_large_first_segment_has_a_prefix_too),
        IN_LOG(damage_within_the_prefix_is_refused),
        IN_LOG(a_wrong_prefix_only_costs_the_digests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

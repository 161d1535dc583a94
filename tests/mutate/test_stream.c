/*
 * Handles that commit in a stream keep much at hand (readers with their deletions, a filter of operations) and fold
 * later: they answer as a fresh handle does, and a commit of any kind opens and reads next to nothing.
 */
#include "coord/gc/gc.h"
#include "mutate_fixture.h"

#include <errno.h>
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

static void rows_and_ends_are_found_in_any_of_many_records(void **state)
{
    enum { WRITES = ST_FOLD_AT - 4, ROWS = 30 };
    stream *at = *state;
    sluice_error err = {0};
    char text[TEXT];
    for (unsigned i = 0; i < WRITES; i++) {
        pf_buffer lines = {0};
        for (unsigned key = i * ROWS; key < (i + 1) * ROWS; key++)
            ASSERT_OK(pf_buffer_append_format(&lines, &err,
                                              "{\"op\":\"insert\",\"node\":\"P\",\"key\":%u,\"set\":{\"u\":\"%u\"}}\n"
                                              "{\"op\":\"insert\",\"edge\":\"E\",\"from\":%u,\"to\":0}\n",
                                              key, key, key));
        ASSERT_OK(pf_buffer_append(&lines, "", 1, &err));
        assert_int_equal(mutate_text(at->graphs[i % 2], (const char *)lines.data).inserted, 2 * ROWS);
        pf_buffer_free(&lines);
    }
    for (unsigned key = 0; key < WRITES * ROWS; key++) {
        mutate_try taken = {.text = text};
        (void)snprintf(text, TEXT, "{\"op\":\"insert\",\"node\":\"P\",\"key\":%d,\"set\":{\"u\":\"%u\"}}\n",
                       key % 2 ? -1 : (int)key, key);
        mutate_run(at->graphs[0], &taken);
        assert_int_equal(taken.status, key % 2 ? SLUICE_CONSTRAINT_UNIQUE : SLUICE_KEY_CONFLICT);
    }
    assert_int_equal(
        mutate_text(at->graphs[0], "{\"op\":\"delete\",\"node\":\"P\",\"key\":0,\"detach\":true}\n").deleted,
        1 + WRITES * ROWS);
}

/* The sixth block of the first segment: after the opening record, the first generation and three commits. */
static void tear_record(void *context)
{
    const stream *at = context;
    assert_int_equal(pf_sim_flip(at->disk, "g/branches/1/log/1.seg", 5 * ST_RECORD_ALIGN + ST_RECORD_HEAD, 1, NULL),
                     SLUICE_OK);
}

/* The handle has read its own record during the flush. The other handle's then takes that generation's number. */
static void a_record_that_a_failed_flush_lost_is_forgotten(void **state)
{
    stream *at = *state;
    char text[TEXT];
    for (unsigned key = 0; key < 3; key++) {
        (void)snprintf(text, TEXT, "{\"op\":\"insert\",\"node\":\"P\",\"key\":%u}\n", key);
        assert_true(mutate_text(at->graphs[0], text).receipt.committed);
    }
    mutate_try lost = {.text = "{\"op\":\"insert\",\"node\":\"P\",\"key\":3}\n"};
    mutate_try taken = {.text = "{\"op\":\"insert\",\"node\":\"P\",\"key\":4}\n"};
    pf_sim_interrupt_at(st_graph_volume(at->graphs[0]), 2, tear_record, at);
    pf_sim_fail_at(st_graph_volume(at->graphs[0]), 2, EIO, 1); /* the write, then the flush */
    mutate_run(at->graphs[0], &lost);
    assert_int_equal(lost.status, SLUICE_IO);
    assert_true(mutate_text(at->graphs[1], taken.text).receipt.committed);
    mutate_run(at->graphs[0], &taken);
    assert_int_equal(taken.status, SLUICE_KEY_CONFLICT);
    assert_true(mutate_text(at->graphs[0], lost.text).receipt.committed);
}

/* ---- waiting for the publish lock ---- */

typedef struct overtaking {
    stream *at;
    pf_file *locks; /* whose turnstile keeps the first handle waiting */
    unsigned pauses, first_key;
} overtaking;

static void no_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    (void)context, (void)volume, (void)changes, (void)doing, (void)path;
}

static void no_release(void *context)
{
    (void)context;
}

static void close_turnstile(void *context)
{
    const overtaking *other = context;
    assert_int_equal(pf_lock(other->locks, LK_TURNSTILE + LK_BYTE_PUBLISH, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, NULL),
                     SLUICE_OK);
}

/* In the first pause the other handle commits ten times; the second is the last. */
static bool overtake(void *context, pf_deadline deadline)
{
    overtaking *other = context;
    char text[TEXT];
    (void)deadline;
    assert_int_equal(pf_unlock(other->locks, LK_TURNSTILE + LK_BYTE_PUBLISH, 1, NULL), SLUICE_OK);
    pf_volume_counters_reset(st_graph_volume(other->at->graphs[0]));
    if (other->pauses++ > 0)
        return true;
    for (unsigned i = 0; i < 10; i++) {
        (void)snprintf(text, TEXT, "{\"op\":\"insert\",\"node\":\"P\",\"key\":%u}\n", other->first_key + i);
        assert_true(mutate_text(other->at->graphs[1], text).receipt.committed);
    }
    close_turnstile(other);
    return true;
}

static void what_comes_while_a_write_waits_is_judged_outside_of_the_lock(void **state)
{
    sluice_error err = {0};
    overtaking other = {.at = *state};
    const pf_sim_turns turns = {&other, no_call, overtake, no_release};
    const pf_counters *made = pf_volume_counters(st_graph_volume(other.at->graphs[0]));
    mutate_try apart = {.text = "{\"op\":\"insert\",\"node\":\"P\",\"key\":100}\n",
                        .after_plan = close_turnstile,
                        .context = &other},
               same = apart;
    ASSERT_OK(pf_open(st_graph_volume(other.at->graphs[1]), "branches/1/locks", PF_WRITE, &other.locks, &err));
    pf_sim_set_turns(other.at->disk, &turns);
    mutate_run(other.at->graphs[0], &apart);
    assert_true(apart.status == SLUICE_OK && other.pauses == 2);
    assert_in_range(made->reads, 1, 20); /* each of the ten records takes three */

    same.text = "{\"op\":\"insert\",\"node\":\"P\",\"key\":15}\n";
    other.pauses = 0;
    other.first_key = 10;
    mutate_run(other.at->graphs[0], &same);
    assert_true(same.status == SLUICE_KEY_CONFLICT && other.pauses == 2);
    pf_sim_set_turns(other.at->disk, NULL);
    ASSERT_OK(pf_close(other.locks, &err));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(rows_and_ends_are_found_in_any_of_many_records, begin, end),
        cmocka_unit_test_setup_teardown(what_comes_while_a_write_waits_is_judged_outside_of_the_lock, begin, end),
        cmocka_unit_test_setup_teardown(a_handle_whose_last_generation_was_collected_stands_in_no_collections_way,
                                        begin, end),
        cmocka_unit_test_setup_teardown(a_record_that_a_failed_flush_lost_is_forgotten, begin, end),
        cmocka_unit_test_setup_teardown(two_handles_in_turns_read_what_a_fresh_one_reads, begin, end),
        cmocka_unit_test_setup_teardown(every_operation_is_known_again_to_each_handle, begin, end),
        cmocka_unit_test_setup_teardown(changes_under_operation_ids_open_and_read_next_to_nothing, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

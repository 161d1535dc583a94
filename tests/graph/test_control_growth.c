/*
 * Opening control/ and checking a ref cost the same however many branches were made, and the receipt index hides no
 * damage.
 */
#include "small_graph.h"

#include "platform/bytes.h"
#include "store/format/document.h"
#include "store/graph/internal.h"
#include <stdio.h>
#include <string.h>

#define INDEX  "cache/branch-receipts"
#define STRIDE ST_CONTROL_RECEIPTS_MAX
#define KIB    UINT64_C(1024)

/* "old" is made first. "twice" is made next, and again 256 branches later. */
enum { OLD = 2, TWICE_BEFORE = 3, TWICE = TWICE_BEFORE + STRIDE, LAST = 3 * STRIDE + 20 };

static sluice_status mint(void *name, st_control *control, sluice_error *err)
{
    const st_control_receipt receipt = {.operation = pf_id_new(),
                                        .kind = "branch-create",
                                        .ref = pf_sha256_of(name, strlen(name)),
                                        .incarnation = control->next_incarnation++};
    return st_control_add_receipt(control, &receipt, err);
}

/* Up to this incarnation, which is also the generation of control/. Returns the bytes that the last one read. */
static uint64_t mint_until(pf_sim_disk *disk, uint64_t first, uint64_t last)
{
    sluice_error err = {0};
    st_graph *graph = small_open(disk, PF_WRITE);
    for (uint64_t i = first; i <= last; i++) {
        char name[24];
        (void)snprintf(name, sizeof name,
                       i == OLD                          ? "old"
                       : i == TWICE_BEFORE || i == TWICE ? "twice"
                                                         : "b%u",
                       (unsigned)i);
        pf_volume_counters_reset(graph->volume);
        ASSERT_OK(st_control_update(graph, mint, name, PF_AT_ONCE, &err));
        assert_int_equal(graph->now_at, i);
    }
    const uint64_t bytes = pf_volume_counters(graph->volume)->bytes_read;
    st_graph_close(graph);
    return bytes;
}

/* NULL: removes it. */
static void replace_file(pf_sim_disk *disk, const char *path, const pf_buffer *bytes)
{
    sluice_error err = {0};
    pf_volume *volume = small_actor(disk);
    ASSERT_OK(pf_remove_if_there(volume, path, &err));
    if (bytes)
        ASSERT_OK(st_make_file(volume, path, bytes->data, bytes->length, &err));
    pf_volume_close(volume);
}

static void set_ref(pf_sim_disk *disk, const char *name, uint64_t incarnation)
{
    sluice_error err = {0};
    char path[96] = "refs/";
    pf_buffer bytes = {0};
    st_ref_file_name(name, path + strlen(path));
    ASSERT_OK(st_ref_encode(name, incarnation, &bytes, &err));
    replace_file(disk, path, &bytes);
    pf_buffer_free(&bytes);
}

static pf_buffer read_index(pf_sim_disk *disk)
{
    sluice_error err = {0};
    pf_buffer bytes = {0};
    pf_volume *volume = small_actor(disk);
    ASSERT_OK(st_document_read(volume, INDEX, SIZE_MAX, &bytes, &err));
    pf_volume_close(volume);
    return bytes;
}

/* Sets the ref and reads it with a new writer. Returns the bytes read. */
static uint64_t expect_ref(pf_sim_disk *disk, const char *name, uint64_t incarnation, sluice_status expected)
{
    uint64_t found = 0;
    set_ref(disk, name, incarnation);
    st_graph *graph = small_open(disk, PF_WRITE);
    assert_int_equal(st_ref_read(graph, name, &found, NULL), expected);
    assert_int_equal(found, expected == SLUICE_OK ? incarnation : 0);
    const uint64_t bytes = pf_volume_counters(graph->volume)->bytes_read;
    st_graph_close(graph);
    return bytes;
}

static void expect_refs_checked(pf_sim_disk *disk)
{
    (void)expect_ref(disk, "old", TWICE, SLUICE_CORRUPT);
    (void)expect_ref(disk, "old", OLD, SLUICE_OK);
    (void)expect_ref(disk, "twice", TWICE_BEFORE, SLUICE_CORRUPT);
    (void)expect_ref(disk, "twice", TWICE, SLUICE_OK);
}

static int make_disk(void **state)
{
    *state = small_disk(1, &(pf_id){0});
    (void)mint_until(*state, OLD, LAST);
    return 0;
}

static int free_disk(void **state)
{
    pf_sim_disk_free(*state);
    return 0;
}

static void the_oldest_ref_costs_little_more_than_the_newest(void **state)
{
    char name[24];
    pf_buffer index = read_index(*state);
    (void)snprintf(name, sizeof name, "b%u", (unsigned)LAST);
    const uint64_t newest = expect_ref(*state, name, LAST, SLUICE_OK);
    const uint64_t oldest = expect_ref(*state, "old", OLD, SLUICE_OK);
    assert_in_range(newest, 1, 1500 * KIB);
    assert_in_range(oldest, newest, newest + 250 * KIB);
    replace_file(*state, INDEX, NULL);
    assert_true(expect_ref(*state, "old", OLD, SLUICE_OK) > oldest + 250 * KIB);
    expect_refs_checked(*state);
    replace_file(*state, INDEX, &index);
    expect_refs_checked(*state);
    pf_buffer_free(&index);
}

static sluice_status count_unreadable(void *count, const char *name, uint64_t incarnation, sluice_error *err)
{
    (void)incarnation, (void)err;
    *(unsigned *)count += name == NULL;
    return SLUICE_OK;
}

static void seal(pf_buffer *index)
{
    pf_put_u64(index->data + index->length - 8, pf_xxh64_of(index->data, index->length - 8));
}

static void a_wrong_index_confirms_no_wrong_ref(void **state)
{
    sluice_error err = {0};
    unsigned unreadable = 0;
    pf_buffer index = read_index(*state), wrong = read_index(*state);
    const pf_sha256 twice = pf_sha256_of("twice", strlen("twice"));
    uint8_t *newest = wrong.data + wrong.length - 48 - 16, *digest = wrong.data + wrong.length - 40;
    memcpy(newest, twice.bytes, 8);
    pf_put_u64(newest + 8, TWICE_BEFORE);
    replace_file(*state, INDEX, &wrong); /* damaged */
    expect_refs_checked(*state);

    *digest ^= 1; /* of another history */
    seal(&wrong);
    replace_file(*state, INDEX, &wrong);
    expect_refs_checked(*state);

    *digest ^= 1; /* valid, so only a listing, which verify and gc use, sees through it */
    seal(&wrong);
    replace_file(*state, INDEX, &wrong);
    (void)expect_ref(*state, "twice", TWICE_BEFORE, SLUICE_OK);
    st_graph *graph = small_open(*state, PF_READ);
    ASSERT_OK(st_ref_list(graph, count_unreadable, &unreadable, &err));
    assert_int_equal(unreadable, 1);
    st_graph_close(graph);

    wrong.length = 20; /* torn */
    replace_file(*state, INDEX, &wrong);
    expect_refs_checked(*state);
    replace_file(*state, INDEX, &index);
    pf_buffer_free(&wrong);
    pf_buffer_free(&index);
}

static void a_lost_index_is_made_again_and_an_update_reads_one_state(void **state)
{
    pf_buffer before = read_index(*state);
    replace_file(*state, INDEX, NULL);
    assert_in_range(mint_until(*state, LAST + 1, 4 * STRIDE + 1), 1, 450 * KIB);
    pf_buffer after = read_index(*state);
    assert_int_equal(after.length, before.length + (size_t)16 * STRIDE);
    assert_memory_equal(after.data, before.data, before.length - 48);
    expect_refs_checked(*state);
    pf_buffer_free(&after);
    pf_buffer_free(&before);
}

static sluice_status expect_ascending(void *last, const char *name, uint64_t incarnation, sluice_error *err)
{
    (void)err;
    assert_non_null(name);
    assert_true(incarnation > *(uint64_t *)last);
    *(uint64_t *)last = incarnation;
    return SLUICE_OK;
}

static void many_refs_are_listed_oldest_first(void **state)
{
    sluice_error err = {0};
    uint64_t last = 0;
    for (unsigned i = LAST - 70; i <= LAST; i++) {
        char name[24];
        (void)snprintf(name, sizeof name, "b%u", i);
        set_ref(*state, name, i);
    }
    st_graph *graph = small_open(*state, PF_READ);
    ASSERT_OK(st_ref_list(graph, expect_ascending, &last, &err));
    assert_int_equal(last, LAST);
    st_graph_close(graph);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_oldest_ref_costs_little_more_than_the_newest),
        cmocka_unit_test(a_wrong_index_confirms_no_wrong_ref),
        cmocka_unit_test(a_lost_index_is_made_again_and_an_update_reads_one_state),
        cmocka_unit_test(many_refs_are_listed_oldest_first),
    };
    return cmocka_run_group_tests(tests, make_disk, free_disk);
}

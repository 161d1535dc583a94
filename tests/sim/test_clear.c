/* Clearing a damaged copy on the simulated store: whatever becomes of the request, it never undoes a successor's swap. */
#include "store.h"
#include "store/bucket/bucket.h"
#include "store/bucket/owner.h"
#include "store/format/document.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"

static char *directory;
static sim_store *store;

static sim_request_fate strike_once(void *context, const pf_object_request *request)
{
    sim_request_fate *next = context;
    if (!request || request->verb == PF_OBJECT_GET)
        return SIM_DELIVERED;
    const sim_request_fate fate = *next;
    *next = SIM_DELIVERED;
    return fate;
}

static pf_volume *open_as(uint64_t term, sim_request_fate *fate)
{
    pf_volume *cache = NULL, *volume = NULL;
    sluice_error err = {0};
    ASSERT_OK(pf_volume_open(directory, PF_WRITE, &cache, &err));
    ASSERT_OK(st_bucket_open_on(sim_store_client(store, fate ? strike_once : NULL, fate), "sim", cache, 1u << 20,
                                PF_WRITE, &volume, &err));
    st_bucket_own(volume, (st_term){true, term});
    return volume;
}

static sluice_status create(void *volume, sluice_error *err)
{
    return st_document_create(volume, "", "file", "x", 1, err);
}

static void rewrite(uint64_t term)
{
    sluice_error err = {0};
    pf_volume *volume = open_as(term, NULL);
    ASSERT_OK(st_bucket_clear(volume, &err));
    pf_volume_close(volume);
    volume = open_as(term, NULL);
    ASSERT_OK(st_bucket_transact(volume, &(st_transaction){.context = volume, .run = create}, &err));
    pf_volume_close(volume);
}

static bool has_file(uint64_t expected_term)
{
    pf_volume *volume = open_as(0, NULL);
    const bool found = pf_stat_path(volume, "file", &(pf_stat){0}, NULL) == SLUICE_OK;
    assert_int_equal(st_bucket_term(volume).number, expected_term);
    pf_volume_close(volume);
    return found;
}

static void run(sim_request_fate fate, bool overtaken)
{
    const bool answered = fate == SIM_DELIVERED || fate == SIM_REPLY_LOST || fate == SIM_REPEATED;
    store = sim_store_new();
    rewrite(1);
    pf_volume *old = open_as(1, &fate);
    if (overtaken)
        rewrite(2);
    const bool cleared = st_bucket_clear(old, &(sluice_error){0}) == SLUICE_OK;
    pf_volume_close(old);
    assert_true(cleared ? !overtaken && !has_file(1) : overtaken || !answered);
    if (!overtaken)
        rewrite(2);
    sim_store_deliver_all(store);
    old = open_as(1, NULL);
    assert_int_equal(st_bucket_clear(old, &(sluice_error){0}), SLUICE_FENCED);
    pf_volume_close(old);
    assert_true(has_file(2));
    sim_store_free(store);
}

static void clearing_keeps_the_term_and_spares_a_successor(void **state)
{
    (void)state;
    directory = test_folder_make();
    for (sim_request_fate fate = SIM_DELIVERED; fate <= SIM_DEATH; fate++) {
        run(fate, false);
        run(fate, true);
    }
    test_folder_remove(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(clearing_keeps_the_term_and_spares_a_successor)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

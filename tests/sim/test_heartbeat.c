/* A renewal borrows its handle's cache, which may be deleted at any time. The store is simulated, but the cache is real. */
#include "platform/bytes.h"
#include "store.h"
#include "store/bucket/heartbeat.h"
#include "store/bucket/internal.h"
#include "store/format/document.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <string.h>

#define FILE_BYTES (256u << 10) /* too large for ROOT, so it is read through the cache */

static sluice_status create(void *volume, sluice_error *err)
{
    static uint8_t bytes[FILE_BYTES];
    memset(bytes + sizeof(uint64_t), 1, sizeof bytes - sizeof(uint64_t));
    return st_document_create(volume, "", "alive", bytes, sizeof bytes, err);
}

static void the_handle_keeps_a_cache_that_a_renewal_has_restored(void **state)
{
    char *directory = test_folder_make();
    sim_store *store = sim_store_new();
    pf_volume *cache = NULL, *volume = NULL;
    pf_buffer bytes = {0};
    sluice_error err = {0};
    (void)state;
    ASSERT_OK(pf_volume_open(directory, PF_WRITE, &cache, &err));
    ASSERT_OK(
        st_bucket_open_on(sim_store_client(store, NULL, NULL), "sim", cache, FILE_BYTES, PF_WRITE, &volume, &err));
    ASSERT_OK(st_bucket_transact(volume, &(st_transaction){.context = volume, .run = create}, &err));
    const uintptr_t deleted_index = (uintptr_t)bk_of(volume)->cache_index;
    test_folder_remove(strdup(directory));

    st_bucket_keep_alive(volume, "alive", 0, INT32_MAX);
    st_bucket_heartbeat(volume);
    st_bucket_heartbeat_reset(volume);
    assert_int_not_equal((uintptr_t)bk_of(volume)->cache_index, deleted_index);

    ASSERT_OK(bk_pull(bk_of(volume), &err));
    ASSERT_OK(st_document_read(volume, "alive", FILE_BYTES, &bytes, &err));
    assert_int_not_equal(pf_get_u64(bytes.data), 0);
    pf_buffer_free(&bytes);
    pf_volume_close(volume);
    sim_store_free(store);
    test_folder_remove(directory);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_handle_keeps_a_cache_that_a_renewal_has_restored)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

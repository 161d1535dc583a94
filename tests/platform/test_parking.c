/*
 * Files without descriptors: parked ones are the same files when they return, and those set aside keep their locks.
 */
#include "platform/volume/parking.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#define FILES (PF_UNPARKED_MAX + 2)

static char *folder;
static pf_volume *volume;
static pf_file *files[FILES];

/* File i is named i and holds the byte i. */
static int make_files(void **state)
{
    sluice_error err = {0};
    (void)state;
    folder = test_folder_make();
    ASSERT_OK(pf_volume_open(folder, PF_WRITE, &volume, &err));
    for (unsigned i = 0; i < FILES; i++) {
        char name[8];
        (void)snprintf(name, sizeof name, "%u", i);
        ASSERT_OK(pf_create(volume, name, &files[i], &err));
        ASSERT_OK(pf_write(files[i], 0, &(uint8_t){(uint8_t)i}, 1, &err));
    }
    return 0;
}

static int remove_files(void **state)
{
    sluice_error err = {0};
    (void)state;
    for (unsigned i = 0; i < FILES; i++)
        ASSERT_OK(pf_close(files[i], &err));
    pf_volume_close(volume);
    test_folder_remove(folder);
    return 0;
}

static bool was_parked(unsigned i)
{
    sluice_error err = {0};
    uint8_t byte = 0;
    const uint64_t opens = pf_volume_counters(volume)->opens;
    ASSERT_OK(pf_read_exact(files[i], 0, &byte, 1, &err));
    assert_int_equal(byte, i);
    return pf_volume_counters(volume)->opens > opens;
}

static void the_least_recently_used_file_is_parked_unless_it_awaits_its_sync(void **state)
{
    sluice_error err = {0};
    (void)state;
    for (unsigned i = 0; i <= PF_UNPARKED_MAX; i++) {
        pf_allow_parking(files[i], i == 0 ? PF_PARK_SYNCED : PF_PARK_ALWAYS);
        assert_false(was_parked(i));
    }
    assert_false(was_parked(2));
    assert_true(was_parked(1));
    assert_true(was_parked(3));
    pf_volume_park(volume);
    assert_false(was_parked(0));
    ASSERT_OK(pf_sync(files[0], &err));
    pf_volume_park(volume);
    assert_true(was_parked(0));
}

static void a_parked_file_does_not_return_as_another(void **state)
{
    sluice_error err = {0};
    uint8_t byte = 0;
    (void)state;
    pf_allow_parking(files[0], PF_PARK_ALWAYS);
    pf_volume_park(volume);
    ASSERT_OK(pf_remove(volume, "0", &err));
    ASSERT_FAILS(SLUICE_NOT_FOUND, pf_read_exact(files[0], 0, &byte, 1, &err));
    ASSERT_OK(pf_publish(volume, "1", "0", &err));
    ASSERT_FAILS(SLUICE_FENCED, pf_write(files[0], 0, &byte, 1, &err));
    assert_false(was_parked(1));
}

static void a_lock_that_is_set_aside_lasts_until_the_close(void **state)
{
    sluice_error err = {0};
    pf_file *locked = NULL;
    bool is_free = true;
    int status = -1;
    (void)state;
    ASSERT_OK(pf_open(volume, "0", PF_WRITE, &locked, &err));
    ASSERT_OK(pf_lock(locked, 2, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    pf_set_aside(locked);
    const pid_t child = fork();
    if (child == 0)
        _exit(pf_close(locked, NULL) != SLUICE_OK);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    ASSERT_OK(pf_lock_is_free(files[0], 2, 1, &is_free, &err));
    assert_false(is_free);
    ASSERT_OK(pf_close(locked, &err));
    ASSERT_OK(pf_lock_is_free(files[0], 0, INT64_MAX, &is_free, &err));
    assert_true(is_free);
}

#define WITH_FILES(name) cmocka_unit_test_setup_teardown(name, make_files, remove_files)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_FILES(the_least_recently_used_file_is_parked_unless_it_awaits_its_sync),
        WITH_FILES(a_parked_file_does_not_return_as_another),
        WITH_FILES(a_lock_that_is_set_aside_lasts_until_the_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

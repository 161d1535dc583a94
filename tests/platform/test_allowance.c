/* Processes that write at once stay within their shared allowance. */
#include "platform/volume/allowance.h"
#include "platform/volume/volume.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <stdatomic.h>
#include <stdio.h>
#include <sys/wait.h>

#define FILE_BYTES (UINT64_C(4) << 20)
#define FITTING    2u
#define WRITERS    4u
#define ROUNDS     20u
#define REFUSED    10 /* a writer's exit status */

typedef struct race {
    pf_disk_count count;
    const char *folder;
    _Atomic unsigned ready;
} race;

static const char *const limited[] = {"", NULL};
static const uint8_t zeros[FILE_BYTES];

static void set_allowance(race *shared)
{
    const uint64_t quota = FITTING * FILE_BYTES + FILE_BYTES / 2;
    pf_allowance_set(&(pf_allowance){
        .count = &shared->count, .limit = quota, .quota = quota, .folder = shared->folder, .limited = limited});
}

static int write_file(void *context)
{
    race *shared = context;
    sluice_error err = {0};
    pf_volume *volume = NULL;
    pf_file *file = NULL;
    char name[32];

    set_allowance(shared);
    (void)snprintf(name, sizeof name, "%u", atomic_fetch_add(&shared->ready, 1));
    if (pf_volume_open(shared->folder, PF_WRITE, &volume, &err) != SLUICE_OK ||
        pf_create(volume, name, &file, &err) != SLUICE_OK)
        return 1;
    while (shared->ready < WRITERS)
        continue;
    const sluice_status status = pf_write(file, 0, zeros, sizeof zeros, &err);
    if (pf_close(file, &err) != SLUICE_OK)
        return 1;
    pf_volume_close(volume);
    if (status == SLUICE_QUOTA)
        return REFUSED;
    return status != SLUICE_OK;
}

static void concurrent_writes_do_not_pass_the_limit_together(void **state)
{
    (void)state;
    race *shared = test_shared(sizeof *shared);

    for (unsigned round = 0; round < ROUNDS; round++) {
        char *folder = test_folder_make();
        pid_t writers[WRITERS];
        unsigned written = 0;

        *shared = (race){.folder = folder};
        for (unsigned i = 0; i < WRITERS; i++)
            writers[i] = test_child(write_file, shared);
        for (unsigned i = 0; i < WRITERS; i++) {
            const int status = test_child_wait(writers[i]);
            assert_true(WIFEXITED(status) && (WEXITSTATUS(status) == 0 || WEXITSTATUS(status) == REFUSED));
            written += WEXITSTATUS(status) == 0;
        }
        assert_in_range(written, 1, FITTING);
        test_folder_remove(folder);
    }
}

static void a_count_of_removed_files_refuses_nothing(void **state)
{
    (void)state;
    sluice_error err = {0};
    char *folder = test_folder_make();
    race alone = {.folder = folder, .count.used = 100 * FILE_BYTES};

    set_allowance(&alone);
    ASSERT_OK(pf_allowance_check(PF_CHARGE_LIMITED, FILE_BYTES, &err));
    assert_true(alone.count.used < FILE_BYTES);
    ASSERT_FAILS(SLUICE_QUOTA, pf_allowance_check(PF_CHARGE_LIMITED, 3 * FILE_BYTES, &err));
    pf_allowance_set(NULL);
    test_folder_remove(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(concurrent_writes_do_not_pass_the_limit_together),
        cmocka_unit_test(a_count_of_removed_files_refuses_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

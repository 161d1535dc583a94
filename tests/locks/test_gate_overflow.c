/* A set of more gates than its pool's table has room for is held completely, and excludes as any other (OW-060). */
#include "locks/gates.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <stdlib.h>

#define LOCKS_PATH "branches/1/locks"
#define FIRST      64u /* table id */
#define TABLES     1000u
#define ROOM       10u

typedef struct pool {
    unsigned entries, settled;
} pool;

static sluice_status enter(void *context, const lk_gate_key *key, const pf_id *operation, pf_deadline deadline,
                           bool *ret_orphaned, pf_id *ret_orphan_operation, sluice_error *err)
{
    pool *table = context;
    (void)deadline;
    if (table->entries == ROOM)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "full");
    assert_int_equal(key->table, FIRST + table->entries++);
    *ret_orphaned = true;
    *ret_orphan_operation = *operation;
    return SLUICE_OK;
}

static void settle(void *context, const lk_gate_key *key)
{
    assert_int_equal(key->table, FIRST + ((pool *)context)->settled++);
}

static void leave(void *context, const lk_gate_key *key)
{
    assert_int_equal(key->table, FIRST + --((pool *)context)->entries);
}

static void gates_without_an_entry_are_held_in_the_kernel(void **state)
{
    static lk_gate_key keys[TABLES];
    sluice_error err = {0};
    char *folder = test_folder_make();
    pf_volume *volumes[2];
    lk_lockfile *files[2];
    pf_file *file = NULL;
    lk_gates *gates = NULL;
    pool table = {0};
    const lk_gate_hooks hooks = {&table, enter, settle, leave};
    const pf_id operation = pf_id_new();
    bool orphaned = false, is_free = false;
    (void)state;
    for (int i = 0; i < 2; i++)
        ASSERT_OK(pf_volume_open(folder, PF_WRITE, &volumes[i], &err));
    ASSERT_OK(pf_make_folder(volumes[0], "branches", &err));
    ASSERT_OK(pf_make_folder(volumes[0], "branches/1", &err));
    ASSERT_OK(pf_create(volumes[0], LOCKS_PATH, &file, &err));
    ASSERT_OK(pf_close(file, &err));
    for (int i = 0; i < 2; i++)
        ASSERT_OK(lk_lockfile_open(volumes[i], LOCKS_PATH, &files[i], &err));
    for (uint32_t i = 0; i < TABLES; i++)
        keys[TABLES - 1 - i] = (lk_gate_key){LK_GATE_TABLE, 1, FIRST + i, i == TABLES - 1};

    ASSERT_OK(lk_gates_take(files[0], &hooks, keys, TABLES, &operation, PF_FOREVER, &gates, &orphaned, &err));
    assert_int_equal(err.code, SLUICE_OK);
    lk_gates_settle(gates);
    assert_true(orphaned && table.entries == ROOM && table.settled == ROOM);
    ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION,
                 lk_take(files[1], FIRST + TABLES - 1, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION, lk_take(files[1], FIRST + ROOM, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    lk_gates_release(gates);
    assert_int_equal(table.entries, 0);

    /* A set that cannot be completed gives everything back. */
    ASSERT_OK(lk_take(files[1], FIRST + TABLES - 1, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION,
                 lk_gates_take(files[0], &hooks, keys, TABLES, &operation, PF_AT_ONCE, &gates, &orphaned, &err));
    ASSERT_OK(lk_is_free(files[1], FIRST, TABLES, &is_free, &err));
    assert_true(is_free && table.entries == 0);
    for (int i = 0; i < 2; i++) {
        lk_lockfile_close(files[i]);
        pf_volume_close(volumes[i]);
    }
    test_folder_remove(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(gates_without_an_entry_are_held_in_the_kernel)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

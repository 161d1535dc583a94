/*
 * NTFS's rules on the simulated disk. Each test shows that a rule refuses the plain call, and that the volume port, through
 * platform/volume/volume_ntfs.c, keeps its promise all the same.
 */
#include "platform/volume/discarded.h"
#include "platform/volume/volume_ntfs.h"
#include "sim_help.h"
#include "tests/support/test.h"
#include "volume_conformance.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static sluice_error err;
static pf_sim_disk *disk;
static pf_volume *mine, *theirs;
static const pf_ntfs_ops *ntfs;

static int set_up(void **state)
{
    (void)state;
    disk = sim_disk_new(1);
    mine = sim_actor(disk);
    theirs = sim_actor(disk);
    ntfs = (const pf_ntfs_ops *)mine->ops;
    ASSERT_OK(pf_make_folder(mine, "trash", &err));
    ASSERT_OK(pf_make_folder(mine, "d", &err));
    sim_put(mine, "d/a", "content");
    ASSERT_OK(pf_sync_dir(mine, "d", &err));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    pf_sim_set_turns(disk, NULL);
    pf_volume_close(mine);
    pf_volume_close(theirs);
    pf_sim_disk_free(disk);
    return 0;
}

static bool takes(pf_file *file, uint64_t start, uint64_t length, pf_lock_mode mode)
{
    bool busy = true;
    ASSERT_OK(ntfs->lock(file, start, length, mode, &busy, &err));
    return !busy;
}

static bool is_free(pf_file *file, uint64_t start, uint64_t length)
{
    bool answer = false;
    ASSERT_OK(pf_lock_is_free(file, start, length, &answer, &err));
    return answer;
}

static sluice_status note_name(void *context, const char *name, pf_kind kind, sluice_error *error)
{
    (void)kind, (void)error;
    (void)snprintf(context, PF_PATH_MAX, "trash/%s", name);
    return SLUICE_OK;
}

/* The last file in trash/, or "". */
static const char *in_trash(void)
{
    static char path[PF_PATH_MAX];
    path[0] = '\0';
    ASSERT_OK(pf_list(mine, "trash", note_name, path, &err));
    return path;
}

/* A scheduler that runs `act` once, before the next call of that name. */
typedef struct interruption {
    const char *doing;
    void (*act)(void);
} interruption;

static void on_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    interruption *next = context;
    (void)volume, (void)changes, (void)path;
    if (!next->doing || strcmp(doing, next->doing) != 0)
        return;
    next->doing = NULL;
    next->act();
}

static bool never_wait(void *context, pf_deadline deadline)
{
    (void)context, (void)deadline;
    return false;
}

static void on_release(void *context)
{
    (void)context;
}

static void interrupt_at(const char *doing, void (*act)(void))
{
    static interruption next;
    static const pf_sim_turns turns = {&next, on_call, never_wait, on_release};
    next = (interruption){doing, act};
    pf_sim_set_turns(disk, &turns);
}

static pf_volume *open_place(void *context)
{
    return sim_actor(context);
}

static void the_volume_port_keeps_its_promises(void **state)
{
    (void)state;
    for (unsigned i = 0; i < conformance_case_count; i++) {
        pf_sim_disk *empty = sim_disk_new(i);
        print_message("    %s\n", conformance_cases[i].name);
        conformance_cases[i].run(&(conformance_place){.context = empty, .open = open_place});
        pf_sim_disk_free(empty);
    }
}

/* ---- locks ---- */

static void locks_are_mandatory_so_the_port_keeps_them_above_the_data(void **state)
{
    pf_file *a = sim_opened(mine, "d/a"), *b = sim_opened(theirs, "d/a");
    char byte;
    (void)state;
    assert_true(takes(a, 0, 1, PF_LOCK_EXCLUSIVE) && takes(a, 1, 1, PF_LOCK_SHARED));
    ASSERT_FAILS(SLUICE_PERMISSION, pf_read_exact(b, 0, &byte, 1, &err));
    ASSERT_FAILS(SLUICE_PERMISSION, pf_write(b, 0, "x", 1, &err));
    ASSERT_OK(pf_write(a, 0, "x", 1, &err));
    ASSERT_OK(pf_read_exact(b, 1, &byte, 1, &err));
    ASSERT_FAILS(SLUICE_PERMISSION, pf_write(a, 1, "x", 1, &err)); /* even for its holder */

    ASSERT_OK(pf_lock(a, 2, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    ASSERT_OK(pf_write(b, 2, "x", 1, &err));
    ASSERT_OK(pf_read_exact(b, 2, &byte, 1, &err));
    assert_false(takes(b, PF_NTFS_LOCK_BASE + 2, 1, PF_LOCK_SHARED));
    ASSERT_OK(pf_close(a, &err));
    ASSERT_OK(pf_close(b, &err));
}

static void locks_stack_and_are_released_exactly_so_the_port_keeps_a_book(void **state)
{
    pf_file *a = sim_opened(mine, "d/a"), *b = sim_opened(theirs, "d/a");
    (void)state;
    assert_true(takes(a, 100, 1, PF_LOCK_SHARED));
    assert_true(takes(a, 100, 1, PF_LOCK_SHARED));
    assert_false(takes(a, 100, 1, PF_LOCK_EXCLUSIVE));
    ASSERT_FAILS(SLUICE_INTERNAL, ntfs->unlock(a, 99, 3, &err));
    ASSERT_OK(ntfs->unlock(a, 100, 1, &err));
    assert_false(takes(b, 100, 1, PF_LOCK_EXCLUSIVE));

    for (int i = 0; i < 4; i++)
        ASSERT_OK(pf_lock(a, i % 2 ? 5 : 7, 1, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    assert_true(is_free(a, 0, INT64_MAX));
    for (uint64_t byte = 4; byte <= 8; byte += 2) { /* each gap between its own locks */
        ASSERT_OK(pf_lock(b, byte, 1, PF_LOCK_SHARED, PF_AT_ONCE, &err));
        assert_false(is_free(a, 0, INT64_MAX));
        ASSERT_OK(pf_unlock(b, byte, 1, &err));
    }
    assert_false(is_free(b, 0, INT64_MAX));
    ASSERT_OK(pf_unlock(a, 0, 10, &err));
    assert_true(is_free(b, 0, INT64_MAX));
    ASSERT_OK(pf_close(a, &err));
    ASSERT_OK(pf_close(b, &err));
}

static pf_file *rival;

/* The prober is stopped while it holds the range. */
static void meet_the_probe(void)
{
    bool answer;
    assert_false(takes(rival, PF_NTFS_LOCK_BASE + 5, 1, PF_LOCK_SHARED));
    ASSERT_FAILS(SLUICE_IO, pf_lock(rival, 5, 1, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    assert_non_null(strstr(err.text, "stalled"));
    ASSERT_FAILS(SLUICE_IO, pf_lock_is_free(rival, 5, 1, &answer, &err));
    ASSERT_OK(pf_lock(rival, 50, 1, PF_LOCK_SHARED, PF_AT_ONCE, &err));
}

static void a_probe_is_never_taken_for_a_holder(void **state)
{
    pf_file *a = sim_opened(mine, "d/a");
    (void)state;
    rival = sim_opened(theirs, "d/a");
    interrupt_at("unlocking", meet_the_probe);
    assert_true(is_free(a, 0, 10));
    assert_false(is_free(a, 50, 1));
    ASSERT_OK(pf_lock(rival, 5, 1, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    ASSERT_OK(pf_close(a, &err));
    ASSERT_OK(pf_close(rival, &err));
}

static void locks_are_released_late_unless_they_are_unlocked(void **state)
{
    pf_file *a = sim_opened(mine, "d/a"), *b = sim_opened(theirs, "d/a"), *closed = sim_opened(mine, "d/a");
    (void)state;
    interrupt_at(NULL, NULL);
    ASSERT_OK(pf_lock(closed, 0, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    ASSERT_OK(pf_close(closed, &err));
    assert_false(pf_sim_has_late_locks(disk));

    ASSERT_OK(pf_lock(b, 0, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    pf_sim_kill(theirs);
    assert_false(is_free(a, 0, 1));
    ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION, pf_lock(a, 0, 1, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    ASSERT_OK(pf_lock(a, 0, 1, PF_LOCK_EXCLUSIVE, PF_FOREVER, &err));
    ASSERT_OK(pf_close(a, &err));
    ASSERT_FAILS(SLUICE_FENCED, pf_close(b, &err));
}

/* ---- names ---- */

static void a_deleted_file_keeps_its_name_while_open_so_the_port_moves_it_first(void **state)
{
    pf_file *file = sim_opened(theirs, "d/a"), *again = NULL;
    (void)state;
    ASSERT_OK(ntfs->erase(mine, "d/a", &err));
    ASSERT_FAILS(SLUICE_NOT_FOUND, pf_open(mine, "d/a", PF_READ, &again, &err));
    ASSERT_FAILS(SLUICE_PERMISSION, pf_create(mine, "d/a", &again, &err));
    ASSERT_FAILS(SLUICE_ALREADY_EXISTS, pf_remove_folder(mine, "d", &err));
    ASSERT_OK(pf_close(file, &err));

    file = sim_created(theirs, "d/a");
    ASSERT_OK(pf_remove(mine, "d/a", &err));
    ASSERT_OK(pf_remove_folder(mine, "d", &err));
    assert_true(pf_is_discarded(in_trash()));
    ASSERT_OK(pf_close(file, &err));
    assert_string_equal(in_trash(), "");
}

static void a_mapped_file_cannot_be_deleted_so_it_waits_in_the_trash(void **state)
{
    pf_file *file = sim_opened(theirs, "d/a");
    pf_map map;
    (void)state;
    ASSERT_OK(pf_map_file(file, &map, &err));
    ASSERT_OK(pf_close(file, &err));
    ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION, ntfs->erase(mine, "d/a", &err));

    ASSERT_OK(pf_remove(mine, "d/a", &err));
    sim_put(mine, "d/a", "another");
    assert_memory_equal(map.data, "content", 7);
    ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION, pf_remove(mine, in_trash(), &err));
    pf_sim_kill(theirs);
    ASSERT_OK(pf_remove(mine, in_trash(), &err));
    assert_string_equal(in_trash(), "");
    pf_unmap(&map);
}

static void a_file_is_removed_from_a_disk_that_is_too_full_for_a_rename(void **state)
{
    (void)state;
    pf_sim_fail_at(mine, 1, ENOSPC, 1);
    ASSERT_OK(pf_remove(mine, "d/a", &err));
    assert_false(sim_exists(disk, "d/a"));
}

static void a_directory_in_use_cannot_be_renamed(void **state)
{
    pf_map map;
    (void)state;
    ASSERT_OK(pf_make_folder(mine, "d/e", &err));
    sim_put(mine, "d/e/b", "content");
    pf_file *file = sim_opened(theirs, "d/e/b");
    ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION, pf_publish(mine, "d", "moved", &err));
    ASSERT_OK(pf_map_file(file, &map, &err));
    ASSERT_OK(pf_close(file, &err));
    ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION, pf_publish(mine, "d", "moved", &err));
    pf_unmap(&map);
    ASSERT_OK(pf_publish(mine, "d", "moved", &err));
}

static void reserved_names_and_twins_in_case_are_refused(void **state)
{
    pf_file *file = NULL;
    (void)state;
    assert_int_not_equal(pf_create(mine, "d/aux.json", &file, &err), SLUICE_OK);
    assert_int_not_equal(pf_make_folder(mine, "d/e.", &err), SLUICE_OK);
    assert_int_not_equal(pf_publish(mine, "d/a", "d/a:b", &err), SLUICE_OK);
    ASSERT_FAILS(SLUICE_ALREADY_EXISTS, pf_create(mine, "d/A", &file, &err));
}

static void empty_the_trash(void)
{
    ASSERT_OK(pf_remove(theirs, in_trash(), &err));
}

static void only_a_write_through_rename_is_a_barrier_so_a_directory_sync_makes_one(void **state)
{
    (void)state;
    sim_put(mine, "d/b", "content");
    ASSERT_OK(ntfs->rename(mine, "d/a", "d/c", &err));
    ASSERT_OK(ntfs->flush_dir(mine, "d", &err));
    SOMETIMES(sim_times_there(disk, "d/b"));
    SOMETIMES(sim_times_there(disk, "d/c"));

    interrupt_at("renaming", empty_the_trash); /* as gc may */
    ASSERT_OK(pf_sync_dir(mine, "d", &err));
    ALWAYS(sim_times_there(disk, "d/b"));
    ALWAYS(sim_times_there(disk, "d/c"));
    assert_string_equal(in_trash(), "");

    ASSERT_OK(pf_remove_folder(mine, "trash", &err));
    ASSERT_OK(pf_remove(mine, "d/b", &err));
    ASSERT_OK(pf_sync_dir(mine, "d", &err));
    assert_int_equal(sim_times_there(disk, "d/b"), 0);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_volume_port_keeps_its_promises),
        CASE(locks_are_mandatory_so_the_port_keeps_them_above_the_data),
        CASE(locks_stack_and_are_released_exactly_so_the_port_keeps_a_book),
        CASE(a_probe_is_never_taken_for_a_holder),
        CASE(locks_are_released_late_unless_they_are_unlocked),
        CASE(a_deleted_file_keeps_its_name_while_open_so_the_port_moves_it_first),
        CASE(a_mapped_file_cannot_be_deleted_so_it_waits_in_the_trash),
        CASE(a_file_is_removed_from_a_disk_that_is_too_full_for_a_rename),
        CASE(a_directory_in_use_cannot_be_renamed),
        CASE(reserved_names_and_twins_in_case_are_refused),
        CASE(only_a_write_through_rename_is_a_barrier_so_a_directory_sync_makes_one),
    };
    return setenv("SLUICE_SIM_NTFS", "1", 1) == 0 ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
}

/*
 * Deleting a graph's directory while another process still changes it. The volume makes that process's change just
 * before one of the deletion's own calls.
 */
#include "platform/volume/volume_impl.h"
#include "store/graph/internal.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"

#include <string.h>

static struct {
    char *folder;
    pf_volume *volume;
    const pf_volume_ops *real;
    pf_volume_ops changed;
    unsigned changes_left;
} world;

static void write_note(void)
{
    sluice_error err = {0};
    ASSERT_OK(pf_make_folder(world.volume, "graph/cache", &err));
    ASSERT_OK(st_make_file(world.volume, "graph/cache/note", NULL, 0, &err));
}

static sluice_status write_note_then_remove_folder(pf_volume *volume, const char *path, sluice_error *err)
{
    if (strcmp(path, "graph") == 0 && world.changes_left > 0) {
        world.changes_left--;
        write_note();
    }
    return world.real->remove_folder(volume, path, err);
}

static sluice_status remove_twice(pf_volume *volume, const char *path, sluice_error *err)
{
    PF_TRY(world.real->remove(volume, path, err));
    return world.real->remove(volume, path, err);
}

static int set_up(void **state)
{
    sluice_error err = {0};
    (void)state;
    world.folder = test_folder_make();
    ASSERT_OK(pf_volume_open(world.folder, PF_WRITE, &world.volume, &err));
    ASSERT_OK(pf_make_folder(world.volume, "graph", &err));
    write_note();
    world.real = world.volume->ops;
    world.changed = *world.real;
    world.volume->ops = &world.changed;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    world.volume->ops = world.real;
    pf_volume_close(world.volume);
    test_folder_remove(world.folder);
    return 0;
}

static void expect_removal(void)
{
    sluice_error err = {0};
    bool exists = true;
    ASSERT_OK(st_remove_tree(world.volume, "graph", &err));
    assert_int_equal(err.code, SLUICE_OK);
    ASSERT_OK(pf_is_there(world.volume, "graph", &exists, &err));
    assert_false(exists);
}

static void files_that_appear_meanwhile_are_deleted_too(void **state)
{
    (void)state;
    world.changed.remove_folder = write_note_then_remove_folder;
    world.changes_left = 3;
    expect_removal();
    assert_int_equal(world.changes_left, 0);
}

static void a_file_that_vanishes_meanwhile_is_no_error(void **state)
{
    (void)state;
    world.changed.remove = remove_twice;
    expect_removal();
}

static void a_writer_that_never_stops_makes_the_deletion_fail(void **state)
{
    sluice_error err = {0};
    (void)state;
    world.changed.remove_folder = write_note_then_remove_folder;
    world.changes_left = 1000;
    assert_int_equal(st_remove_tree(world.volume, "graph", &err), SLUICE_ALREADY_EXISTS);
    assert_string_equal(err.message, "removing graph: the directory is not empty");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(files_that_appear_meanwhile_are_deleted_too, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_file_that_vanishes_meanwhile_is_no_error, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_writer_that_never_stops_makes_the_deletion_fail, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Cloud folders and virus scanners on the simulated disk: each defeats the plain call, but not platform/files/ntfs_tree.c.
 */
#include "platform/join.h"
#include "sim_help.h"
#include "tests/simdisk/sim_tree.h"
#include "tests/support/test.h"

#include <errno.h>
#include <stdlib.h>

static sluice_error err;
static pf_sim_disk *disk;
static pf_volume *scanner;
static pf_sim_desktop desktop;
static const pf_ntfs_tree *tree;
static char draft[PF_NTFS_DRAFT_PATH];

static int set_up(void **state)
{
    (void)state;
    pf_sim_world_install(1);
    disk = sim_disk_new(1);
    scanner = sim_actor(disk);
    desktop = (pf_sim_desktop){.actor = sim_actor(disk), .cloud_folder = "OneDrive"};
    tree = pf_sim_tree(&desktop);
    ASSERT_OK(pf_make_folder(desktop.actor, "trash", &err));
    ASSERT_OK(pf_make_folder(desktop.actor, "drafts", &err));
    return 0;
}

static void end_scan(void)
{
    if (desktop.scanned)
        ASSERT_OK(pf_close(desktop.scanned, &err));
    desktop.scanned = NULL;
}

static int tear_down(void **state)
{
    (void)state;
    end_scan();
    pf_volume_close(scanner);
    pf_volume_close(desktop.actor);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
    return 0;
}

static void build(const char *rows, int64_t scan_seconds)
{
    char path[PF_NTFS_DRAFT_PATH];
    end_scan();
    assert_int_equal(pf_ntfs_clear_drafts(tree, "drafts", draft), 0);
    ASSERT_OK(pf_make_folder(desktop.actor, draft, &err));
    assert_true(PF_JOIN(path, sizeof path, draft, "/rows"));
    sim_put(desktop.actor, path, rows);
    desktop.scanned = sim_opened(scanner, path);
    desktop.scan_ends_ns = pf_sim_world_now() + scan_seconds * 1000000000;
}

static void a_cloud_folder_is_found_despite_its_disguise(void **state)
{
    (void)state;
    desktop.placeholder_mode = 1;
    assert_int_equal(tree->find_reparse_point("OneDrive/work/g"), 0);
    assert_int_equal(pf_ntfs_find_reparse_point(tree, "OneDrive/work/g"), ELOOP);
    assert_int_equal(pf_ntfs_find_reparse_point(tree, "work/g"), 0);
    assert_int_equal(desktop.placeholder_mode, 1);
}

static void publishing_outlasts_a_scan(void **state)
{
    (void)state;
    build("first", 55);
    assert_int_equal(tree->move(draft, "g"), EBUSY);
    ASSERT_OK(pf_ntfs_move_draft(tree, draft, "g", &err));
    sim_expect_text(disk, "g/rows", "first");
}

static void a_finished_draft_is_kept_until_the_user_moves_it(void **state)
{
    (void)state;
    build("first", 3600);
    assert_int_equal(pf_ntfs_move_draft(tree, draft, "g", &err), SLUICE_IO);
    assert_non_null(strstr(err.text, "complete in drafts/graph, but cannot be moved to g:"));
    assert_non_null(strstr(err.hint, "it is kept"));
    ALWAYS(sim_times_there(disk, "drafts/graph.kept"));

    build("unfinished", 0);
    build("second", 0);
    assert_string_equal(draft, "drafts/graph2");
    ASSERT_OK(pf_ntfs_move_draft(tree, draft, "h", &err));
    sim_expect_text(disk, "h/rows", "second");

    assert_int_equal(tree->move("drafts/graph", "g"), 0);
    sim_expect_text(disk, "g/rows", "first");
    assert_int_equal(pf_ntfs_clear_drafts(tree, "drafts", draft), 0);
    ASSERT_OK(pf_remove_folder(desktop.actor, "drafts", &err));
}

static void a_draft_without_its_marker_is_not_called_kept(void **state)
{
    (void)state;
    build("first", 3600);
    sim_put(scanner, "drafts/graph.kept.new", "");
    assert_int_equal(pf_ntfs_move_draft(tree, draft, "g", &err), SLUICE_IO);
    assert_non_null(strstr(err.hint, "before the next import"));
    build("second", 0); /* also the state after a crash while marking */
    assert_string_equal(draft, "drafts/graph");
    assert_false(sim_exists(disk, "drafts/graph.kept.new"));
}

/* The import then loads into the other graph. */
static void a_draft_that_loses_its_name_to_another_graph_is_not_kept(void **state)
{
    (void)state;
    build("first", 0);
    ASSERT_OK(pf_make_folder(scanner, "g", &err));
    assert_int_equal(pf_ntfs_move_draft(tree, draft, "g", &err), SLUICE_ALREADY_EXISTS);
    assert_int_equal(pf_ntfs_clear_drafts(tree, "drafts", draft), 0);
    ASSERT_OK(pf_remove_folder(desktop.actor, "drafts", &err));
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_cloud_folder_is_found_despite_its_disguise),
        CASE(publishing_outlasts_a_scan),
        CASE(a_finished_draft_is_kept_until_the_user_moves_it),
        CASE(a_draft_without_its_marker_is_not_called_kept),
        CASE(a_draft_that_loses_its_name_to_another_graph_is_not_kept),
    };
    return setenv("SLUICE_SIM_NTFS", "1", 1) == 0 ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
}

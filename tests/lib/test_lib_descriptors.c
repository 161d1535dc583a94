/*
 * What a host program does with descriptors, files and mappings must not damage a graph.
 */
#include "lib_fixture.h"
#include "platform/files/user_file.h"
#include "platform/volume/volume.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define COMMITS 60 /* enough to open a new log segment */
#define NOTE    "{\"op\":\"insert\",\"node\":\"Note\",\"set\":{\"text\":\"x\"}}\n"

static sluice_error err;

static void close_standard(void)
{
    for (int fd = 0; fd < 3; fd++)
        (void)close(fd);
}

static bool standard_still_fail(void)
{
    char byte;

    return read(0, &byte, 1) < 0 && write(1, "log\n", 4) < 0 && write(2, "log\n", 4) < 0 && errno == EBADF;
}

static int commit_and_log(void *path)
{
    sluice_graph *graph = NULL;
    pf_scratch *scratch = NULL;

    close_standard();
    bool good = pf_scratch_open(&scratch, NULL) == SLUICE_OK && pf_scratch_descriptor(scratch) > 2;
    pf_scratch_close(scratch);
    close_standard();
    good = good && sluice_open(path, SLUICE_WRITE, &graph, NULL) == SLUICE_OK;
    for (int i = 0; good && i < COMMITS; i++) {
        close_standard();
        (void)lib_commit(graph, NOTE);
        good = standard_still_fail();
    }
    sluice_close(graph);
    return !good;
}

static void closed_standard_descriptors_are_never_given_to_a_file(void **state)
{
    lib_fixture *fixture = *state;

    test_child_expect_exit(test_child(commit_and_log, fixture->path), 0);
    assert_int_equal(lib_count(fixture->graph, "Note"), COMMITS);
}

static void closing_another_descriptor_of_a_file_keeps_its_locks(void **state)
{
    lib_fixture *fixture = *state;
    sluice_snapshot *snapshot = NULL;
    struct flock lock = {.l_type = F_WRLCK};
    char *path = test_path(fixture->path, "branches/1/pins");

    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
    assert_int_equal(close(open(path, O_RDWR)), 0);
    int fd = open(path, O_RDWR);
    assert_int_equal(fcntl(fd, F_OFD_GETLK, &lock), 0);
    assert_int_equal(lock.l_type, F_RDLCK);
    assert_int_equal(close(fd), 0);
    sluice_snapshot_close(snapshot);
    free(path);
}

static void mappings_are_read_only_and_bounded(void **state)
{
    enum { FILES = 17000 };
    static pf_map maps[FILES];
    lib_fixture *fixture = *state;
    pf_volume *volume = NULL;
    pf_file *file = NULL;
    unsigned mapped = 0;
    char line[4096];

    ASSERT_OK(pf_volume_open(fixture->path, PF_WRITE, &volume, &err));
    ASSERT_OK(pf_open(volume, "FORMAT", PF_WRITE, &file, &err));
    for (int i = 0; i < FILES; i++)
        ASSERT_OK(pf_map_file(file, &maps[i], &err));
    FILE *list = fopen("/proc/self/maps", "re");
    assert_non_null(list);
    while (fgets(line, sizeof line, list))
        if (strstr(line, fixture->path)) {
            assert_non_null(strstr(line, " r--s "));
            mapped++;
        }
    assert_int_equal(fclose(list), 0);
    assert_in_range(mapped, 1, 16384);
    assert_int_equal(maps[FILES - 1].length, maps[0].length);
    assert_memory_equal(maps[FILES - 1].data, maps[0].data, maps[0].length);
    for (int i = 0; i < FILES; i++)
        pf_unmap(&maps[i]);
    ASSERT_OK(pf_close(file, &err));
    pf_volume_close(volume);
}

static void an_input_without_a_descriptor_notices_its_replacement(void **state)
{
    lib_fixture *fixture = *state;
    char *path = test_path(fixture->path, "FORMAT"), *other = test_path(fixture->path, "reserve"), bytes[6];
    pf_input *input = NULL;
    size_t got = 0;

    ASSERT_OK(pf_input_open(path, &input, &err));
    pf_input_park(input);
    assert_int_equal(pf_input_descriptor(input), -1);
    ASSERT_OK(pf_input_read_at(input, 0, bytes, sizeof bytes, &got, &err));
    assert_memory_equal(bytes, "sluice", sizeof bytes);
    assert_int_equal(rename(other, path), 0);
    ASSERT_FAILS(SLUICE_INPUT_CHANGED, pf_input_read_at(input, 0, bytes, sizeof bytes, &got, &err));
    pf_input_close(input);
    free(path);
    free(other);
}

static unsigned count_descriptors(void)
{
    unsigned open_ones = 0;
    for (int fd = 0; fd < 1024; fd++)
        open_ones += fcntl(fd, F_GETFD) >= 0;
    return open_ones;
}

static bool count_change(void *context, const sluice_change *change)
{
    (void)change;
    ++*(unsigned *)context;
    return true;
}

static void branches_that_come_and_go_leave_no_descriptors(void **state)
{
    lib_fixture *fixture = *state;
    sluice_feed *feed = NULL;
    unsigned after_first = 0, changes = 0;
    ASSERT_OK(sluice_branch_create(fixture->graph, "followed", NULL, &err));
    ASSERT_OK(sluice_feed_open(fixture->graph, "followed", NULL, &feed, &err));
    for (unsigned round = 0; round < 40; round++) {
        sluice_snapshot *snapshot = NULL;
        ASSERT_OK(sluice_branch_create(fixture->graph, "work", NULL, &err));
        ASSERT_OK(sluice_snapshot_open(fixture->graph, "work", NULL, &snapshot, &err));
        sluice_snapshot_close(snapshot);
        ASSERT_OK(sluice_branch_delete(fixture->graph, "work", &err));
        after_first = round == 19 ? count_descriptors() : after_first;
    }
    assert_in_range(count_descriptors(), 1, after_first + 3);        /* the control log gains segments */
    ASSERT_OK(sluice_feed_read(feed, count_change, &changes, &err)); /* its log was closed meanwhile */
    sluice_feed_close(feed);
}

int main(void)
{
#define CASE(test) cmocka_unit_test_setup_teardown(test, lib_fixture_make, lib_fixture_free)
    const struct CMUnitTest tests[] = {
        CASE(closed_standard_descriptors_are_never_given_to_a_file),
        CASE(closing_another_descriptor_of_a_file_keeps_its_locks),
        CASE(branches_that_come_and_go_leave_no_descriptors),
        CASE(mappings_are_read_only_and_bounded),
        CASE(an_input_without_a_descriptor_notices_its_replacement),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

char *test_folder_make(void)
{
    const char *base = getenv("SLUICE_TEST_DIR");
    char *real = realpath(base && *base ? base : ".", NULL);
    assert_non_null(real);
    char *path = test_path(real, "sluice-test-XXXXXX");
    free(real);
    assert_non_null(mkdtemp(path));
    return path;
}

static int remove_entry(const char *path, const struct stat *status, int type, struct FTW *walk)
{
    (void)status;
    (void)walk;
    return type == FTW_DP || type == FTW_DNR ? rmdir(path) : unlink(path);
}

void test_folder_remove(char *path)
{
    if (path) {
        assert_int_equal(nftw(path, remove_entry, 16, FTW_DEPTH | FTW_PHYS), 0);
        free(path);
    }
}

char *test_path(const char *path, const char *name)
{
    char *joined = NULL;
    assert_true(asprintf(&joined, "%s/%s", path, name) > 0);
    return joined;
}

static void copy_file(const char *from, const char *to)
{
    const int source = open(from, O_RDONLY), target = open(to, O_WRONLY | O_CREAT | O_EXCL, 0644);
    ssize_t copied;
    assert_true(source >= 0 && target >= 0);
    while ((copied = copy_file_range(source, NULL, target, NULL, INT_MAX, 0)) > 0)
        continue;
    assert_true(copied == 0 && close(source) == 0 && close(target) == 0);
}

void test_copy(const char *from, const char *to)
{
    DIR *directory = opendir(from);
    if (!directory) {
        copy_file(from, to);
        return;
    }
    assert_int_equal(mkdir(to, 0755), 0);
    for (const struct dirent *entry; (entry = readdir(directory));) {
        char *source = test_path(from, entry->d_name), *target = test_path(to, entry->d_name);
        if (entry->d_name[0] != '.')
            test_copy(source, target);
        free(source);
        free(target);
    }
    assert_int_equal(closedir(directory), 0);
}

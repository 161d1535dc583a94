/*
 * The Windows volume: the battery that every volume passes, the preflight's decisions, and the C library's stand-ins.
 * Its argument is an empty directory on NTFS.
 */
#include "platform/windows/libc.h"
#undef printf

#include "platform/digest.h"
#include "platform/ids.h"
#include "platform/windows/volume_windows.h"
#include "tests/platform/volume_conformance.h"
#include "tests/support/test.h"

static sluice_error err;
static const char *base;

static pf_volume *make_volume(const char *name, char ret_path[PATH_MAX])
{
    pf_volume *volume = NULL;
    (void)snprintf(ret_path, PATH_MAX, "%s\\%s", base, name);
    ASSERT_OK(pf_volume_make(ret_path, &volume, &err));
    return volume;
}

static pf_volume *open_place(void *path)
{
    pf_volume *volume = NULL;
    ASSERT_OK(pf_volume_open(path, PF_WRITE, &volume, &err));
    return volume;
}

static void run_conformance_case(void **state)
{
    const conformance_case *one = *state;
    char path[PATH_MAX];
    pf_volume_close(make_volume(one->name, path));
    one->run(&(conformance_place){.context = path, .open = open_place});
}

static void only_writable_fixed_ntfs_is_supported(void **state)
{
    static const struct {
        win_drive drive;
        const char *details;
    } refused[] = {{{"ReFS", DRIVE_FIXED, 0, false}, "\"refs\",\"phase\":\"classify\",\"cause\":\"kind\""},
                   {{"FAT32", DRIVE_FIXED, 0, false}, "\"fat32\""},
                   {{"exFAT", DRIVE_FIXED, 0, false}, "\"exfat\""},
                   {{"CSVFS", DRIVE_FIXED, 0, false}, "\"csvfs\""},
                   {{"", DRIVE_FIXED, 0, false}, "\"unknown\""},
                   {{"NTFS", DRIVE_REMOTE, 0, false}, "\"kind\""},
                   {{"NTFS", DRIVE_REMOVABLE, 0, false}, "\"removable\""},
                   {{"NTFS", DRIVE_RAMDISK, 0, false}, "\"volatile\""},
                   {{"NTFS", DRIVE_UNKNOWN, 0, false}, "\"unknown_device\""},
                   {{"NTFS", DRIVE_FIXED, FILE_READ_ONLY_VOLUME, false}, "\"read_only\""},
                   {{"NTFS", DRIVE_FIXED, 0, true}, "\"unknown_kind\""}};
    (void)state;
    ASSERT_OK(win_check_drive(&(win_drive){"NTFS", DRIVE_FIXED, FILE_PERSISTENT_ACLS, false}, &err));
    for (size_t i = 0; i < ARRAYSIZE(refused); i++) {
        ASSERT_FAILS(SLUICE_UNSUPPORTED_FILESYSTEM, win_check_drive(&refused[i].drive, &err));
        assert_non_null(strstr(err.details, refused[i].details));
    }
}

static void the_probe_leaves_only_its_evidence(void **state)
{
    char path[PATH_MAX];
    win_listing listing;
    pf_file *spare = NULL;
    pf_volume *volume = make_volume("probed", path);
    (void)state;
    ASSERT_OK(pf_create(volume, PF_PROBE_PREFIX "01a22ee3-2a34-7c0f-ba82-5202b55b2484", &spare, &err));
    ASSERT_OK(pf_close(spare, &err));
    pf_volume_close(volume);
    ASSERT_OK(pf_preflight_probe(path, path, &err));
    assert_int_equal(win_list(NULL, path, &listing), 0);
    assert_int_equal(listing.count, 1);
    assert_memory_equal(listing.items[0].name, "preflight-ntfs-", 15);
    win_listing_free(&listing);
}

/* Else a process could move a file that another has just published under a new name. */
static void one_handle_at_a_time_can_rename_a_file(void **state)
{
    char path[PATH_MAX], name[PATH_MAX + 8];
    pf_file *file = NULL;
    HANDLE mover;
    pf_volume *volume = make_volume("moved", path);
    (void)state;
    ASSERT_OK(pf_create(volume, "a", &file, &err));
    (void)snprintf(name, sizeof name, "%s/a", path);
    assert_int_equal(win_create(NULL, name, DELETE, FILE_OPEN, 0, &mover), 0);
    ASSERT_FAILS(SLUICE_IO, pf_publish(volume, "a", "b", &err));
    assert_non_null(strstr(err.text, "another program has the file open"));
    assert_true(CloseHandle(mover));
    ASSERT_OK(pf_publish(volume, "a", "b", &err));
    ASSERT_OK(pf_close(file, &err));
    ASSERT_FAILS(SLUICE_NOT_FOUND, pf_create(volume, "b:stream", &file, &err));
    pf_volume_close(volume);
}

static int by_tens(const void *a, const void *b)
{
    return *(const int *)a / 10000 - *(const int *)b / 10000;
}

static void the_stand_ins_behave_as_on_linux(void **state)
{
    char text[PF_SHA256_TEXT];
    int numbers[3000];
    pf_id id;
    (void)state;
    for (int i = 0; i < 3000; i++)
        numbers[i] = i * 7919 % 13 * 10000 + i;
    qsort(numbers, 3000, sizeof *numbers, by_tens);
    for (int i = 1; i < 3000; i++)
        assert_true(numbers[i - 1] < numbers[i]);
    const pf_sha256 digest = pf_sha256_of("abc", 3);
    pf_sha256_text(&digest, text);
    assert_string_equal(text, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
    assert_true(pf_id_parse("01A22ee3-2a34-7c0f-ba82-5202b55b248F", &id));
    pf_id_text(&id, text);
    assert_string_equal(text, "01a22ee3-2a34-7c0f-ba82-5202b55b248f");
    assert_false(pf_id_parse("01a22ee3-2a34-7c0f-ba82-5202b55b248", &id));
    assert_false(pf_id_parse("01a22ee3-2a34-7c0f-ba82-5202b55b248f0", &id));
    assert_false(pf_id_parse("01a22ee302a34-7c0f-ba82-5202b55b248f", &id));
}

int main(int argc, char **argv)
{
    struct CMUnitTest tests[64] = {
        cmocka_unit_test(only_writable_fixed_ntfs_is_supported), cmocka_unit_test(the_probe_leaves_only_its_evidence),
        cmocka_unit_test(one_handle_at_a_time_can_rename_a_file), cmocka_unit_test(the_stand_ins_behave_as_on_linux)};
    size_t count = 4;
    if (argc != 2 || count + conformance_case_count > ARRAYSIZE(tests))
        return 2;
    base = argv[1];
    for (unsigned i = 0; i < conformance_case_count; i++)
        tests[count++] = (struct CMUnitTest){conformance_cases[i].name, run_conformance_case, NULL, NULL,
                                             (void *)&conformance_cases[i]};
    return _cmocka_run_group_tests("windows", tests, count, NULL, NULL);
}

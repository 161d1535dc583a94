/*
 * Damage to a control file never redirects a branch and never makes gc delete.
 *
 * After each flipped bit, a read gives an error or the right rows. Flips with a new outcome are repeated on a copy with
 * verify, a write and gc; once the bit is restored, everything must be there. Files of up to 1 KiB of content get every
 * bit flipped, larger ones and padding a sample. SLUICE_LONG samples less.
 */
#include "lib_fixture.h"
#include "platform/digest.h"
#include "tests/support/folder.h"
#include "tests/support/sample.h"
#include <ctype.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FILE_MAX     (4u << 20)
#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

/* Each has Person 1, and but for main one with its incarnation as the key. Incarnation 2 is an earlier "a". */
static const struct branch {
    const char *name, *key;
} branches[] = {{"main", "1"}, {"a", "3"}, {"b", "4"}, {"c", "5"}};
enum { MAIN, A, B, C, ALL };

static uint8_t content[FILE_MAX];

static size_t read_file(const char *path)
{
    int file = open(path, O_RDONLY);
    ssize_t length = file < 0 ? 0 : read(file, content, sizeof content);
    assert_true(length >= 0 && (file < 0 || close(file) == 0));
    return (size_t)length;
}

static void write_file(const char *path, size_t offset, const void *bytes, size_t length)
{
    int file = open(path, O_WRONLY | O_CREAT, 0644);
    assert_int_equal(pwrite(file, bytes, length, (off_t)offset), length);
    assert_int_equal(close(file), 0);
}

static const char *ref_of(const char *branch)
{
    static char file[80];
    char text[PF_SHA256_TEXT];
    const pf_sha256 digest = pf_sha256_of(branch, strlen(branch));
    pf_sha256_text(&digest, text);
    (void)snprintf(file, sizeof file, "refs/%s.json", text);
    return file;
}

static sluice_status insert(sluice_graph *graph, const char *branch, const char *type, const char *key,
                            sluice_error *err)
{
    char request[200];
    (void)snprintf(
        request, sizeof request,
        "{\"branch\":\"%s\",\"text\":\"{\\\"op\\\":\\\"upsert\\\",\\\"node\\\":\\\"%s\\\",\\\"key\\\":%s}\"}", branch,
        type, key);
    return sluice_call(graph, "mutate", request, NULL, NULL, NULL, err);
}

static int make_graph(void **state)
{
    sluice_error err = {0};
    lib_fixture_make(state);
    lib_fixture *fixture = *state;
    sluice_graph *graph = fixture->graph;
    char *csv = test_path(fixture->folder, "c.csv"), line[100];
    for (int i = 0; i < 70; i++) { /* more than a segment holds, so that gc leaves a lineage */
        (void)snprintf(line, sizeof line, "{\"op\":\"upsert\",\"node\":\"Person\",\"key\":1,\"set\":{\"age\":%d}}", i);
        (void)lib_commit(graph, line);
    }
    ASSERT_OK(sluice_call(graph, "optimize", NULL, NULL, NULL, NULL, &err));
    (void)lib_commit(graph, "{\"op\":\"upsert\",\"node\":\"Person\",\"key\":1,\"set\":{\"age\":99}}");
    ASSERT_OK(sluice_gc(graph, &(sluice_gc_options){.keep = 1}, NULL, &err));
    ASSERT_OK(sluice_branch_create(graph, "a", NULL, &err));
    ASSERT_OK(insert(graph, "a", "Person", "2", &err));
    ASSERT_OK(sluice_branch_delete(graph, "a", &err));
    for (int i = A; i <= B; i++) {
        ASSERT_OK(sluice_branch_create(graph, branches[i].name, NULL, &err));
        ASSERT_OK(insert(graph, branches[i].name, "Person", branches[i].key, &err));
    }
    write_file(csv, 0, "id\n5\n", 5);
    ASSERT_OK(sluice_load_with(graph, &(sluice_input){.type = "Person", .path = csv}, 1,
                               &(sluice_load_options){.create_branch = true}, &(sluice_write_options){.branch = "c"},
                               NULL, &err));
    ASSERT_OK(sluice_checkpoint_create(graph, "kept", "b", NULL, &err));
    sluice_close(graph);
    fixture->graph = NULL;
    free(csv);
    return 0;
}

/* ---- checks ---- */

static sluice_status described(sluice_status status, const sluice_error *err)
{
    if (status != SLUICE_OK && (err->code != status || !err->message[0] || status == SLUICE_INTERNAL ||
                                strstr(err->message, "without reporting")))
        fail_msg("%s with the error %s: %s", sluice_status_name(status), sluice_status_name(err->code), err->text);
    return status;
}

static sluice_status read_rows(sluice_graph *graph, const char *branch, const char *at, int expected, sluice_error *err)
{
    sluice_snapshot *snapshot = NULL;
    uint64_t rows = 0;
    char *row = NULL;
    sluice_status status = sluice_snapshot_open(graph, branch, at, &snapshot, err);
    if (status == SLUICE_OK)
        status = sluice_count(snapshot, "Person", &rows, err);
    if (status == SLUICE_OK)
        status = sluice_get(snapshot, "Person", branches[expected].key, &row, NULL, err);
    if (status == SLUICE_OK &&
        (!row || rows != (expected == MAIN ? 1u : 2u) || (expected == MAIN && !strstr(row, "99"))))
        fail_msg("%s has the wrong rows", branch);
    sluice_free(row);
    sluice_snapshot_close(snapshot);
    return status;
}

static sluice_status read_graph(const char *path, int which, sluice_error *err)
{
    sluice_graph *graph = NULL;
    *err = (sluice_error){0};
    sluice_status status = sluice_open(path, SLUICE_READ, &graph, err);
    if (status == SLUICE_OK && which == ALL)
        status = read_rows(graph, "main", "kept", B, err);
    for (int i = 0; i < ALL && status == SLUICE_OK; i++)
        if (which == i || which == ALL)
            status = read_rows(graph, branches[i].name, NULL, i, err);
    sluice_close(graph);
    return described(status, err);
}

static sluice_status verify(const char *path, sluice_error *err)
{
    *err = (sluice_error){0};
    const sluice_call_options options = {.size = sizeof options, .path = path};
    return described(sluice_call(NULL, "verify", NULL, &options, NULL, NULL, err), err);
}

static bool has_place(sluice_graph *graph, int branch, int number)
{
    sluice_error err = {0};
    sluice_snapshot *snapshot = NULL;
    char key[20], *row = NULL;
    (void)snprintf(key, sizeof key, "[\"x\",%d]", number);
    ASSERT_OK(sluice_snapshot_open(graph, branches[branch].name, NULL, &snapshot, &err));
    ASSERT_OK(sluice_get(snapshot, "Place", key, &row, NULL, &err));
    sluice_snapshot_close(snapshot);
    sluice_free(row);
    return row != NULL;
}

static void use_damaged_copy(const char *original, const char *file, size_t at, uint8_t good, bool refused)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *directory = test_folder_make(), *path = test_path(directory, "g"), *damaged = test_path(path, file), key[20];
    bool written[ALL] = {0};
    test_copy(original, path);
    assert_true(at < read_file(damaged));
    const uint8_t bad = content[at];
    if (verify(path, &err) == SLUICE_OK && refused)
        fail_msg("verify misses the damage at %zu of %s", at, file);
    err = (sluice_error){0};
    if (described(sluice_open(path, SLUICE_WRITE, &graph, &err), &err) == SLUICE_OK) {
        for (int i = 0; i < ALL; i++) {
            (void)snprintf(key, sizeof key, "[\\\"x\\\",%d]", i);
            err = (sluice_error){0};
            written[i] = described(insert(graph, branches[i].name, "Place", key, &err), &err) == SLUICE_OK;
        }
        err = (sluice_error){0};
        (void)described(sluice_gc(graph, &(sluice_gc_options){.keep = 1}, NULL, &err), &err);
        sluice_close(graph);
    }
    if (at < read_file(damaged) && content[at] == bad) /* else it was rewritten */
        write_file(damaged, at, &good, 1);
    ASSERT_OK(read_graph(path, ALL, &err));
    ASSERT_OK(verify(path, &err));
    ASSERT_OK(sluice_open(path, SLUICE_READ, &graph, &err));
    for (int i = 0; i < ALL; i++)
        for (int k = 0; k < ALL; k++)
            assert_int_equal(has_place(graph, i, k), i == k && written[i]);
    sluice_close(graph);
    free(damaged);
    free(path);
    test_folder_remove(directory);
}

/* ---- flips ---- */

/* Without the numbers in the message, and with all syntax errors as one. */
static uint64_t outcome_of(const sluice_error *err)
{
    uint64_t hash = err->code;
    for (const char *at = strstr(err->message, "document") ? "" : err->message; *at; at++)
        hash = isxdigit((unsigned char)*at) ? hash : hash * 31 + (uint8_t)*at;
    return hash;
}

static bool is_padding(const uint8_t *bytes, size_t length, size_t at)
{
    static const uint8_t zeros[16];
    at -= at % sizeof zeros;
    return at + sizeof zeros <= length && memcmp(bytes + at, zeros, sizeof zeros) == 0;
}

/* Returns how many flips were refused. */
static unsigned flip_bits(const char *graph, const char *file, int which)
{
    char *path = test_path(graph, file);
    const size_t length = read_file(path), samples = getenv("SLUICE_LONG") ? 5000 : 100;
    uint8_t *bytes = memcpy(malloc(length), content, length);
    uint64_t outcomes[32];
    size_t outcome_count = 0, bits[2] = {0}, passed[2] = {0};
    unsigned refused = 0;
    assert_true(length > 0);
    for (size_t at = 0; at < length; at++)
        bits[is_padding(bytes, length, at)] += 8;
    const size_t steps[2] = {bits[0] <= 8192 ? 1 : bits[0] / samples | 1, bits[1] / (samples / 10) | 1};
    for (size_t at = 0; at < length; at++) {
        const bool padding = is_padding(bytes, length, at);
        for (unsigned bit = 0; bit < 8; bit++) {
            if (passed[padding]++ % steps[padding] != 0)
                continue;
            sluice_error err;
            size_t seen = 0;
            write_file(path, at, &(uint8_t){(uint8_t)(bytes[at] ^ 1u << bit)}, 1);
            const bool failed = read_graph(graph, which, &err) != SLUICE_OK;
            refused += failed;
            while (seen < outcome_count && outcomes[seen] != outcome_of(&err))
                seen++;
            if (seen == outcome_count) {
                assert_true(outcome_count < COUNT(outcomes));
                outcomes[outcome_count++] = outcome_of(&err);
                use_damaged_copy(graph, file, at, bytes[at], failed);
            }
            write_file(path, at, &bytes[at], 1);
        }
    }
    free(bytes);
    free(path);
    return refused;
}

static void every_bit_of_a_ref_is_checked(void **state)
{
    const lib_fixture *fixture = *state;
    for (int i = 0; i < ALL; i++) {
        if (!sanitized_sample_has((uint64_t)i, ALL))
            continue;
        char *path = test_path(fixture->path, ref_of(branches[i].name));
        const size_t length = read_file(path);
        assert_int_equal(flip_bits(fixture->path, ref_of(branches[i].name), i), length * 8);
        free(path);
    }
}

static void other_control_files_give_an_error_or_the_right_rows(void **state)
{
    static const struct {
        const char *file;
        int branch;
        bool needed; /* by that read */
    } files[] = {{"FORMAT", A, true},
                 {"graph.json", A, true},
                 {"control/CURRENT", ALL, true},
                 {"control/acknowledged", A, false},
                 {"control/log/1.seg", ALL, true}, /* with the checkpoints */
                 {"branches/1/CURRENT", MAIN, true},
                 {"branches/1/lineage/1", MAIN, false},
                 {"branches/1/log/2.seg", A, true},
                 {"branches/3/CURRENT", A, true},
                 {"branches/3/acknowledged", A, false},
                 {"branches/3/log/1.seg", A, true},
                 {"claims", A, false},
                 {"intents", A, false}};
    const lib_fixture *fixture = *state;
    for (size_t i = 0; i < COUNT(files); i++)
        if (sanitized_sample_has(i, 4) &&
            (flip_bits(fixture->path, files[i].file, files[i].branch) > 0) != files[i].needed)
            fail_msg("damage to %s should%s stop a read", files[i].file, files[i].needed ? "" : " not");
}

/* A second backup that was killed just before its last step. */
static char *make_unfinished_backup(const lib_fixture *fixture, const char *name)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *source = test_path(fixture->folder, "source"), *path = test_path(fixture->folder, name);
    char *stamp = test_path(path, "backup"), *before = test_path(path, "backup.before"),
         *saved = test_path(source, "x");
    test_copy(fixture->path, source);
    ASSERT_OK(sluice_open(source, SLUICE_WRITE, &graph, &err));
    ASSERT_OK(sluice_backup(graph, path, NULL, NULL, NULL, &err));
    test_copy(stamp, saved);
    for (int i = 0; i < ALL; i++)
        ASSERT_OK(insert(graph, branches[i].name, "Person", "9", &err));
    ASSERT_OK(sluice_branch_create(graph, "later", "a", &err));
    ASSERT_OK(sluice_backup(graph, path, NULL, NULL, NULL, &err));
    sluice_close(graph);
    test_copy(saved, before);
    test_folder_remove(source);
    free(stamp);
    free(before);
    free(saved);
    return path;
}

static void the_files_of_a_backup_are_checked(void **state)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *path = make_unfinished_backup(*state, "copy"), *before = test_path(path, "backup.before");
    const size_t length = read_file(before);
    ASSERT_OK(read_graph(path, ALL, &err));
    assert_true(flip_bits(path, "backup.before", ALL) >= (length <= 1024 ? length * 8 : 90));
    ASSERT_OK(sluice_open(path, SLUICE_WRITE, &graph, &err)); /* puts it back */
    sluice_close(graph);
    assert_int_equal(flip_bits(path, "backup", MAIN), 0);
    free(before);
    test_folder_remove(path);
}

static void a_reader_sees_the_end_of_a_backup(void **state)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *path = make_unfinished_backup(*state, "copy"), *before = test_path(path, "backup.before");
    ASSERT_OK(sluice_open(path, SLUICE_READ, &graph, &err));
    assert_int_equal(lib_count(graph, "Person"), 1);
    assert_int_equal(unlink(before), 0);
    assert_int_equal(lib_count(graph, "Person"), 2);
    sluice_close(graph);
    free(before);
    test_folder_remove(path);
}

static void verify_lists_the_damage_of_a_forks_parent(void **state)
{
    const lib_fixture *fixture = *state;
    const sluice_call_options options = {.size = sizeof options, .path = fixture->path};
    sluice_error err = {0};
    char *path = test_path(fixture->path, "branches/1/CURRENT"), *result = NULL;
    const size_t length = read_file(path);
    write_file(path, 30, &(uint8_t){content[30] ^ 1}, 1);
    ASSERT_FAILS(SLUICE_CORRUPT, described(sluice_call(NULL, "verify", NULL, &options, &result, NULL, &err), &err));
    assert_non_null(strstr(result, "{\"object\":\"branches/1\""));
    write_file(path, 0, content, length);
    sluice_free(result);
    free(path);
}

static void refuses_lost_and_redirected_refs(const char *graph_path)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    char *aside = test_path(graph_path, "refs/aside");
    for (int i = MAIN; i <= B; i++) {
        char *path = test_path(graph_path, ref_of(branches[i].name));
        assert_int_equal(rename(path, aside), 0);
        ASSERT_FAILS(SLUICE_CORRUPT, verify(graph_path, &err));
        ASSERT_OK(sluice_open(graph_path, SLUICE_WRITE, &graph, &err));
        ASSERT_FAILS(SLUICE_CORRUPT, sluice_gc(graph, NULL, NULL, &err));
        assert_non_null(strstr(err.text, ref_of(branches[i].name)));
        sluice_close(graph);
        assert_int_equal(rename(aside, path), 0);
        const size_t digit = read_file(path) - sizeof "\"}\n";
        for (const char *other = "123456"; *other; other++) {
            write_file(path, digit, other, 1);
            ASSERT_FAILS(*other == branches[i].key[0] ? SLUICE_OK : SLUICE_CORRUPT, read_graph(graph_path, i, &err));
        }
        write_file(path, digit, branches[i].key, 1);
        free(path);
    }
    ASSERT_OK(read_graph(graph_path, ALL, &err));
    ASSERT_OK(verify(graph_path, &err));
    free(aside);
}

static void a_ref_is_checked_however_old_its_receipt_is(void **state)
{
    const lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    refuses_lost_and_redirected_refs(fixture->path);
    ASSERT_OK(sluice_open(fixture->path, SLUICE_WRITE, &graph, &err));
    for (int i = 0; i < 260; i++) { /* control/ holds the newest 256 receipts */
        ASSERT_OK(sluice_checkpoint_create(graph, "brief", "a", NULL, &err));
        ASSERT_OK(sluice_checkpoint_delete(graph, "brief", &err));
    }
    sluice_close(graph);
    refuses_lost_and_redirected_refs(fixture->path);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(every_bit_of_a_ref_is_checked, make_graph, lib_fixture_free),
        cmocka_unit_test_setup_teardown(other_control_files_give_an_error_or_the_right_rows, make_graph,
                                        lib_fixture_free),
        cmocka_unit_test_setup_teardown(the_files_of_a_backup_are_checked, make_graph, lib_fixture_free),
        cmocka_unit_test_setup_teardown(a_reader_sees_the_end_of_a_backup, make_graph, lib_fixture_free),
        cmocka_unit_test_setup_teardown(verify_lists_the_damage_of_a_forks_parent, make_graph, lib_fixture_free),
        cmocka_unit_test_setup_teardown(a_ref_is_checked_however_old_its_receipt_is, make_graph, lib_fixture_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * The record of a stream either has every byte that was taken from it, or does not count as intact.
 */
#include "tests/support/child.h"
#include "tests/support/test.h"

#include "platform/files/stream_record.h"
#include "platform/files/user_file.h"

#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#define TEXT "0123456789"

static sluice_error err;
static const char *const names[] = {"-"};
static int stream, record;

static int give_stream(void **state)
{
    pf_scratch *scratch = NULL;
    int ends[2];

    assert_int_equal(pipe(ends), 0);
    assert_int_equal(write(ends[1], TEXT, sizeof TEXT), sizeof TEXT);
    assert_int_equal(close(ends[1]), 0);
    ASSERT_OK(pf_scratch_open(&scratch, &err));
    stream = ends[0];
    record = pf_scratch_descriptor(scratch);
    pf_inputs_give(names, &stream, 1);
    *state = scratch;
    return 0;
}

static int close_stream(void **state)
{
    pf_stream_records_set((pf_stream_records){0});
    pf_inputs_give(NULL, NULL, 0);
    pf_scratch_close(*state);
    return close(stream);
}

static void read_from_the_start(uint64_t limit, size_t length)
{
    char bytes[sizeof TEXT];
    pf_input *input = NULL;

    pf_stream_records_set((pf_stream_records){&record, 1, limit});
    ASSERT_OK(pf_input_open("-", &input, &err));
    for (size_t at = 0, got = 0; at < length; at += got) {
        ASSERT_OK(pf_input_read(input, bytes + at, length - at, &got, &err));
        assert_true(got > 0);
    }
    assert_memory_equal(bytes, TEXT, length);
    pf_input_close(input);
}

static void a_stream_is_repeated_and_continued(void **state)
{
    (void)state;
    for (size_t length = 3; length <= sizeof TEXT; length += 4) {
        read_from_the_start(sizeof TEXT, length);
        assert_true(pf_input_is_repeatable("-"));
    }
}

static void a_stream_beyond_the_limit_is_read_only_once(void **state)
{
    (void)state;
    read_from_the_start(sizeof TEXT, 4);
    read_from_the_start(sizeof TEXT - 1, sizeof TEXT);
    assert_false(pf_input_is_repeatable("-"));
    assert_int_equal(lseek(record, 0, SEEK_END), 0);
}

static void die(int number)
{
    (void)number;
    (void)raise(SIGKILL);
}

static int die_while_recording(void *context)
{
    (void)context;
    if (signal(SIGXFSZ, die) == SIG_ERR || setrlimit(RLIMIT_FSIZE, &(struct rlimit){4, 4}) != 0)
        return 1;
    read_from_the_start(sizeof TEXT, sizeof TEXT);
    return 0;
}

static void a_reader_that_is_killed_leaves_no_gap(void **state)
{
    (void)state;
    pf_stream_records_set((pf_stream_records){&record, 1, sizeof TEXT});
    test_child_expect_signal(test_child(die_while_recording, NULL), SIGKILL);
    assert_false(pf_input_is_repeatable("-"));
}

int main(void)
{
#define WITH(test) cmocka_unit_test_setup_teardown(test, give_stream, close_stream)
    const struct CMUnitTest tests[] = {
        WITH(a_stream_is_repeated_and_continued),
        WITH(a_stream_beyond_the_limit_is_read_only_once),
        WITH(a_reader_that_is_killed_leaves_no_gap),
    };
    return cmocka_run_group_tests_name("records of streams", tests, NULL, NULL);
}

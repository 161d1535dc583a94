/*
 * The Windows build reads dates as glibc's strptime does: valid ones, and random damage to them.
 */
#include "platform/date_format.h"
#include "tests/support/test.h"
#include <stdlib.h>

bool windows_date_read(const char *format, const char *text, pf_date *ret_date);
#define pf_date_read windows_date_read
#include "platform/windows/date_format.c" /* NOLINT(bugprone-suspicious-include) */
#undef pf_date_read

static const char *const samples[][2] = {{"%Y/%m/%d", "2024/02/29"},
                                         {"%d.%m.%y", "1.3.69"},
                                         {"%Y%m%d%H%M%S", "20241231235960"},
                                         {"%m%d%y", "31168"},
                                         {"%d %b %Y", "7  SEPTEMBER 1999"},
                                         {"%B %d, %Y", "mar 5, 2001"},
                                         {"%d-%b-%y %I:%M %p", "09-May-21 12:05 am"},
                                         {"%Y-%m-%d %p%I", "2020-01-02 PM11"},
                                         {"%Y-%m-%dT%H:%M:%S%z", "2020-01-02T03:04:05-05:30"},
                                         {"%Y-%m-%d %H %z", "2020-01-02 03 +01"},
                                         {"%Y-%m-%d%z", "2020-01-02Z"}};

static bool agrees(const char *format, const char *text)
{
    pf_date date, expected;
    const bool valid = windows_date_read(format, text, &date);
    if (valid != pf_date_read(format, text, &expected))
        fail_msg("\"%s\" as %s is %s", text, format, valid ? "accepted" : "refused");
    if (valid && memcmp(&date, &expected, sizeof date) != 0)
        fail_msg("\"%s\" as %s is misread", text, format);
    return valid;
}

static void dates_are_read_as_by_strptime(void **state)
{
    static const char letters[] = "0123456789 :+-ZaPmMy\t";
    unsigned seed = 1, accepted = 0;
    (void)state;
    for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
        assert_true(agrees(samples[i][0], samples[i][1]));
        for (unsigned round = 0; round < 2000; round++) {
            char text[64] = "";
            size_t length = 0;
            for (const char *at = samples[i][1]; *at; at++) {
                const int choice = rand_r(&seed) % 32; /* 0 deletes, 1 replaces, 2 inserts */
                if (choice == 1 || choice == 2)
                    text[length++] = letters[(size_t)rand_r(&seed) % (sizeof letters - 1)];
                if (choice > 1)
                    text[length++] = *at;
            }
            accepted += agrees(samples[i][0], text);
        }
    }
    assert_in_range(accepted, 4000, 18000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(dates_are_read_as_by_strptime)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

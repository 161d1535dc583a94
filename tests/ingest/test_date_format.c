/*
 * wk_date_read agrees with glibc's strptime on valid dates and on random damage to them.
 */
#include "tests/support/test.h"
#include "worker/ingest/date_format.h"
#include <stdlib.h>
#include <string.h>
#include <time.h>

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
    struct tm tm = {0};
    wk_date date;
    const char *end = strptime(text, format, &tm);
    const bool valid = wk_date_read(format, text, &date);
    if (valid != (end && !*end))
        fail_msg("\"%s\" as %s is %s", text, format, valid ? "accepted" : "refused");
    const wk_date expected = {tm.tm_year + 1900,
                              tm.tm_mon + 1,
                              tm.tm_mday,
                              tm.tm_hour,
                              tm.tm_min,
                              tm.tm_sec,
                              (int)(tm.tm_gmtoff / 3600 * 100 + tm.tm_gmtoff / 60 % 60)};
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

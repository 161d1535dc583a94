/*
 * The spellings of sizes and durations.
 */
#include "store/value/quantity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define REFUSED UINT64_MAX

typedef struct spelling {
    const char *text;
    uint64_t value;
} spelling;

static void expect(bool (*parse)(const char *, uint64_t *), const spelling *cases)
{
    for (; cases->text; cases++) {
        uint64_t value = REFUSED;
        const bool parsed = parse(cases->text, &value);
        if (parsed != (cases->value != REFUSED) || value != cases->value)
            fail_msg("\"%s\" gives %llu", cases->text, (unsigned long long)value);
    }
}

static void sizes_are_powers_of_1024(void **state)
{
    static const spelling cases[] = {{"4096", 4096},
                                     {"100 bytes", 100},
                                     {"512Mi", 512u << 20},
                                     {"2gB", 2u << 30},
                                     {"1.5G", 3u << 29},
                                     {" 10 GiB ", UINT64_C(10) << 30},
                                     {".5k", 512},
                                     {"9223372036854775807", INT64_MAX},
                                     {"9223372036854775808", REFUSED},
                                     {"8388608T", REFUSED},
                                     {"", REFUSED},
                                     {"G", REFUSED},
                                     {"1.5", REFUSED},
                                     {"1,5G", REFUSED},
                                     {"-1G", REFUSED},
                                     {"1 000", REFUSED},
                                     {"1G1M", REFUSED},
                                     {"1e3", REFUSED},
                                     {"1.2.3G", REFUSED},
                                     {0}};
    (void)state;
    expect(st_parse_size, cases);
}

static void a_duration_needs_its_units(void **state)
{
    static const spelling cases[] = {{"0s", 0},
                                     {"250ms", 250},
                                     {"7 days", 604800000},
                                     {"1 Week", 604800000},
                                     {"1.5h", 5400000},
                                     {"1h30m", 5400000},
                                     {"1 hour 30 min", 5400000},
                                     {"0.0001s", 1},
                                     {"99999999999999999999w", ST_SPAN_MAX_MS},
                                     {"30", REFUSED},
                                     {"1h30", REFUSED},
                                     {"3M", REFUSED},
                                     {"1 month", REFUSED},
                                     {"1m1h", REFUSED},
                                     {"d", REFUSED},
                                     {"", REFUSED},
                                     {"1 dayyyyyyyyyyyyyyyyyyyyyyyyyyyyyyyy", REFUSED},
                                     {0}};
    (void)state;
    expect(st_parse_span, cases);
}

static void seconds_need_no_unit(void **state)
{
    static const spelling cases[] = {{"0.1", 100},     {"1e1", 10000},     {"2m", 120000}, {"-1", REFUSED},
                                     {"nan", REFUSED}, {"1e300", REFUSED}, {"", REFUSED},  {0}};
    (void)state;
    expect(st_parse_seconds, cases);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(sizes_are_powers_of_1024),
                                       cmocka_unit_test(a_duration_needs_its_units),
                                       cmocka_unit_test(seconds_need_no_unit)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* Rows that are taken quickly are those that the usual way would have made, and so are the faults. */
#include "table.h"
#include "tests/support/csv_reference.h"
#include "tests/support/test.h"
#include "worker/ingest/jsonl.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char schema[] =
    "{\"nodes\":{\"N\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"i\":\"int32?\",\"u\":\"uint64\",\"f\":"
    "\"float64\","
    "\"g\":\"float32\",\"s\":\"string?\",\"b\":\"bool\",\"d\":\"date\",\"t\":\"timestamp?\",\"y\":\"bytes\"}}}}";
static const char heading[] = "id,i,u,f,g,s,b,d,t,y,x:IGNORE\n";

/* Values of each column, good ones and, more seldom, bad ones; "" stands for a random one of digits. */
static const char *const values[11][12] = {
    {"", "", "0", "-1", "12345678", "123456789", "1234567812345678", "9223372036854775807", "-9223372036854775808",
     "9223372036854775808", "00000000000000000000007", "1234567a"},
    {"", "0", "-5", "2147483647", "-2147483648", "2147483648", "99999999", "1:345678", "/1", " 1", "1 ", "-"},
    {"", "0", "18446744073709551615", "18446744073709551616", "-0", "-1", "7", "77777777", "1", "2", "3", "4"},
    {"", "0.5", "300.929085", "12345678.12345678", "1234567.12345678", "0.1", "-0.25", "1e10", ".5", "5.", "NaN",
     "1.2.3"},
    {"", "0.5", "300.929085", "1e-3", "Infinity", "-0", "3.4e38", "1e39", "16777217", "0.1", "7", "x"},
    {"", "a", "abcdefgh", "abcdefghi",
     "gr\xc3\xbc\xc3\x9f"
     "e",
     "\xe4\xb8\xad\xe6\x96\x87 text of some length", "\xc3",
     "\xff"
     "abcdefgh",
     " ", "0123456789abcdef", "it's", "a;b"},
    {"true", "false", "true", "false", "true", "false", "true", "false", "TRUE", "1", "true", "false"},
    {"2022-09-05", "1970-01-01", "0001-01-01", "2024-02-29", "2023-02-29", "2022-9-5", "1999-12-31", "2000-01-01",
     "2001-01-01", "2002-01-01", "2003-01-01", "x"},
    {"2022-09-05 06:40:49", "2022-09-05T06:40:49Z", "2022-09-05", "1970-01-01 00:00:00.000001", "2022-09-05 25:00:00",
     "2022-09-05T06:40:49+02:00", "2022-09-05", "2022-09-05", "2022-09-05", "2022-09-05", "2022-09-05", "now"},
    {"", "AAAA", "AA==", "AAA=", "A", "QUJD", "QUJDRA==", "AAAA", "AAAA", "AAAA", "AAAA", "AB=="},
    {"", "left out", "a", "b", "c", "d", "e", "f", "g", "h", "i", "j"},
};

static size_t put_value(uint64_t *seed, unsigned column, char *to)
{
    const char *value = values[column][ref_random(seed) % (ref_random(seed) % 6 ? 8 : 12)];
    size_t length = strlen(value), digits = ref_random(seed) % 20;

    if (length == 0 && ref_random(seed) % 8) {
        for (size_t i = 0; i < digits; i++)
            to[i] = (char)('0' + ref_random(seed) % 10);
        return digits;
    }
    if (ref_random(seed) % 5 == 0) {
        to[0] = '"';
        memcpy(to + 1, value, length);
        to[length + 1] = '"';
        return length + 2;
    }
    memcpy(to, value, length);
    return length;
}

static void compare_both_ways(table_request *request)
{
    char *quick = table_read(request);
    request->slowly = true;
    char *usual = table_read(request);
    assert_string_equal(quick, usual);
    free(quick);
    free(usual);
}

static void rows_and_faults_are_those_of_the_usual_way(void **state)
{
    enum { ROWS = 60, ROOM = ROWS * 11 * 48 };
    uint64_t seed = 11;

    (void)state;
    for (unsigned round = 0; round < 40; round++) {
        static char text[ROOM];
        size_t length = sizeof heading - 1;
        memcpy(text, heading, length);
        for (unsigned row = 0; row < ROWS; row++) {
            unsigned columns = ref_random(&seed) % 30 ? 11 : (unsigned)(ref_random(&seed) % 13);
            for (unsigned c = 0; c < columns; c++) {
                length += put_value(&seed, c % 11, text + length);
                text[length++] = ',';
            }
            if (columns)
                length--;
            text[length++] = '\n';
            if (ref_random(&seed) % 20 == 0)
                text[length++] = '\n';
        }
        if (round & 1)
            text[ref_random(&seed) % (length - sizeof heading) + sizeof heading - 1] =
                (char)(round & 2 ? 0 : ref_random(&seed));
        table_request request = {.schema = schema,
                                 .type = "N",
                                 .text = text,
                                 .length = length,
                                 .piece = round % 3 ? 0 : 1 + ref_random(&seed) % 300};
        request.dialect.null_token = round % 4 ? NULL : "0";
        compare_both_ways(&request);
    }
}

static const char *const json_values[] = {
    "1",           "-7",           "123456789012", "0.5",      "1e3",  "\"1\"",          "\"\"",      "\"text\"",
    "\"\\u0031\"", "\"\xc3\xbc\"", "true",         "\"true\"", "null", "\"2022-09-05\"", "\"AAAA\"",  "[1]",
    "{\"a\":1}",   "01",           "1.",           "\"",       "",     "truer",          "1,\"z\":2", " 1"};
#define JSON_VALUES (sizeof json_values / sizeof *json_values)

static void every_json_value_is_in_every_column_what_it_is_the_usual_way(void **state)
{
    static const char *const types[] = {"int32",  "int64", "uint64", "float32",   "float64",
                                        "string", "bool",  "date",   "timestamp", "bytes"};
    char text[2048], with_type[128];
    size_t length = 0;

    (void)state;
    for (size_t i = 0; i < JSON_VALUES; i++)
        length += (size_t)snprintf(text + length, sizeof text - length, "{\"v\":%s}\n", json_values[i]);
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        (void)snprintf(with_type, sizeof with_type, "{\"nodes\":{\"N\":{\"properties\":{\"v\":\"%s?\"}}}}", types[i]);
        compare_both_ways(&(table_request){.schema = with_type, .type = "N", .name = "t.jsonl", .text = text});
    }
}

static void a_json_line_is_read_the_same_whatever_line_came_before(void **state)
{
    static const st_type_def edge = {.edge = true};
    wk_json_line going = {0};
    sluice_error err = {0};
    uint64_t seed = 5;
    unsigned alike = 0;

    (void)state;
    for (unsigned round = 0; round < 20000; round++) {
        char text[128];
        const char *value[3];
        wk_json_line alone = {0};
        wk_fault want, got;
        for (unsigned i = 0; i < 3; i++)
            value[i] = json_values[ref_random(&seed) % JSON_VALUES];
        size_t length = (size_t)snprintf(text, sizeof text, "{\"from\":{\"a\":%s}, \"to\":%s,\"v\": %s} ", value[0],
                                         value[1], value[2]);
        if (round % 5 == 0)
            text[ref_random(&seed) % length] = (char)ref_random(&seed);
        if (round % 7 == 0)
            length = ref_random(&seed) % (length + 2);
        ASSERT_OK(wk_json_line_read(&alone, &edge, text, length, &want, &err));
        ASSERT_OK(wk_json_line_read(&going, &edge, text, length, &got, &err));
        alike += going.alike;
        assert_int_equal(got.present, want.present);
        assert_int_equal(going.count, alone.count);
        assert_int_equal(going.names.length, alone.names.length);
        assert_memory_equal(going.names.data, alone.names.data, alone.names.length);
        for (uint32_t i = 0; i < alone.count; i++)
            assert_true(going.fields[i].start == alone.fields[i].start &&
                        going.fields[i].length == alone.fields[i].length &&
                        going.fields[i].flags == alone.fields[i].flags);
        wk_json_line_free(&alone);
    }
    assert_true(alike > 300);
    wk_json_line_free(&going);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_and_faults_are_those_of_the_usual_way),
        cmocka_unit_test(every_json_value_is_in_every_column_what_it_is_the_usual_way),
        cmocka_unit_test(a_json_line_is_read_the_same_whatever_line_came_before),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

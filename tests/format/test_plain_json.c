/* The fast path for control documents (store/format/plain_json.h) builds the tree that cJSON builds, or none. */
#include "store/format/plain_json.h"
#include "tests/support/test.h"
#include <stdlib.h>
#include <string.h>

static const char document[] =
    "{\"a\":\"x,[{\",\"b\":[1,0,999999999,[],{},[[null]],\"\"],\"c\":{\"d\":true,\"e\":false},\"\":\"\xC3\xA9\"}\n";

static void expect_same(const cJSON *plain, const cJSON *expected)
{
    for (; plain && expected; plain = plain->next, expected = expected->next) {
        assert_int_equal(plain->type, expected->type);
        assert_true(plain->valuedouble == expected->valuedouble);
        if (expected->string)
            assert_string_equal(plain->string, expected->string);
        if (expected->valuestring)
            assert_string_equal(plain->valuestring, expected->valuestring);
        expect_same(plain->child, expected->child);
    }
    assert_true(!plain && !expected);
}

/* Returns whether the fast path took the text. */
static bool compare(const char *text, size_t length)
{
    cJSON *plain = st_json_parse_plain(text, length), *expected = cJSON_ParseWithLength(text, length);
    bool taken = plain != NULL;
    if (taken)
        expect_same(plain, expected);
    free(plain);
    st_json_free(expected);
    return taken;
}

static void every_changed_byte_and_truncation_agrees_with_cjson(void **state)
{
    (void)state;
    static const char bytes[] = "\"\\,:[]{} \n019-.etn";
    char text[sizeof document];
    assert_true(compare(document, sizeof document - 1));
    for (size_t at = 0; at < sizeof document - 1; at++) {
        assert_false(compare(document, at));
        for (size_t i = 0; i < sizeof bytes; i++) { /* with the zero byte */
            memcpy(text, document, sizeof text);
            text[at] = bytes[i];
            (void)compare(text, sizeof text - 1);
        }
    }
}

static void other_json_is_left_to_cjson(void **state)
{
    (void)state;
    static const char *const texts[] = {"[1234567890]\n", "[-1]\n", "[1.5]\n", "[\"\\n\"]\n", "[ 1]\n", "[1]\n\n"};
    char deep[2001];
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_false(compare(texts[i], strlen(texts[i])));
    memset(deep, '[', 1000);
    memset(deep + 1000, ']', 1000);
    deep[2000] = '\n';
    assert_false(compare(deep, sizeof deep));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_changed_byte_and_truncation_agrees_with_cjson),
                                       cmocka_unit_test(other_json_is_left_to_cjson)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

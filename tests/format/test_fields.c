/* Field tables: every kind and option round-trips, and what does not fit is refused and released. */
#include "store/format/fields.h"
#include "tests/support/test.h"
#include <stdio.h>
#include <string.h>

typedef struct part {
    char *label;
    uint8_t small;
} part;

typedef struct sample {
    uint64_t offset;
    int64_t time_us;
    bool flagged, round;
    uint32_t number, part_count, name_count;
    char text[4], **names;
    pf_id id;
    part *parts, inner;
    uint16_t pair[2];
    uint64_t *hashes, hash_count;
} sample;

static const char *const shapes[] = {"square", "round"};

static const st_field part_fields[] = {
    ST_FIELD_STRING(part, label, "label", .presence = ST_NULLABLE, .max = 3),
    ST_FIELD_NUMBER(part, small, "small"),
    {0},
};

static const st_field sample_fields[] = {
    ST_FIELD_FORMAT("sample/1"),
    ST_FIELD_U64(sample, offset, "offset", .presence = ST_OPTIONAL, .none = UINT64_MAX),
    ST_FIELD_TIME(sample, time_us, "time"),
    ST_FIELD_WORD(sample, round, shapes, "shape"),
    ST_FIELD_NUMBER(sample, number, "number", .presence = ST_NULLABLE, ST_FLAG(sample, flagged)),
    ST_FIELD_LIST(sample, parts, part_count, "parts", .fields = part_fields, .max = 2),
    ST_FIELD_LIST(sample, names, name_count, "names", .item = ST_AS_STRING),
    ST_FIELD_OBJECT(sample, inner, part_fields, "inner", .presence = ST_OPTIONAL),
    ST_FIELD_HASHES(sample, hashes, hash_count, "hashes"),
    ST_FIELD_TUPLE(sample, pair, "pair", .item = ST_AS_U64),
    ST_FIELD_TEXT(sample, text, "text"),
    ST_FIELD_ID(sample, id, "id", .presence = ST_NULLABLE),
    {0},
};

static const char valid[] =
    "{\"format\":\"sample/1\",\"time\":\"-5\",\"shape\":\"round\",\"number\":0,"
    "\"parts\":[{\"label\":\"a\",\"small\":255},{\"label\":null,\"small\":0}],\"names\":[\"x\",\"y\"],"
    "\"inner\":{\"label\":\"in\",\"small\":1},\"hashes\":\"0000000000000001ff00000000000000\","
    "\"pair\":[\"1\",\"65535\"],\"text\":\"abc\",\"id\":null}\n";

static void a_document_round_trips(void **state)
{
    (void)state;
    sluice_error err = {0};
    sample value = {0};
    pf_buffer again = {0};
    ASSERT_OK(st_fields_decode(sample_fields, valid, sizeof valid - 1, &value, &err));
    assert_true(value.offset == UINT64_MAX && value.time_us == -5 && value.round && value.flagged);
    assert_true(value.part_count == 2 && value.parts[0].small == 255 && !value.parts[1].label);
    assert_true(value.hash_count == 2 && value.hashes[1] == UINT64_C(0xff) << 56 && value.pair[1] == 65535);
    assert_string_equal(value.names[1], "y");
    assert_string_equal(value.inner.label, "in");
    ASSERT_OK(st_fields_encode(sample_fields, &value, &again, &err));
    assert_int_equal(again.length, sizeof valid - 1);
    assert_memory_equal(again.data, valid, again.length);
    pf_buffer_free(&again);
    st_fields_free(sample_fields, &value);
}

static void invalid_members_are_named_and_nothing_stays_allocated(void **state)
{
    (void)state;
    static const struct {
        const char *old, *new, *message;
    } changes[] = {
        {"\"-5\"", "-5", "\"time\""},
        {"\"-5\"", "\"-0\"", "canonical"},
        {"round", "oval", "\"shape\""},
        {"\"number\":0,", "", "\"number\""},
        {"\"number\":0", "\"number\":4294967296", "\"number\""},
        {"\"number\":0", "\"number\":0.5", "\"number\""},
        {"255", "256", "\"small\""},
        {"\"in\"", "\"long\"", "\"label\""},
        {"0}]", "0},{}]", "\"parts\""},
        {"\"y\"", "1", "\"names\""},
        {"\"0000000000000001", "\"ffffffffffffffff", "\"hashes\""},
        {"01ff", "01FF", "\"hashes\""},
        {"\"1\",", "", "\"pair\""},
        {"65535", "65536", "\"pair\""},
        {"abc", "abcd", "\"text\""},
        {"\"id\":null", "\"id\":\"00000000-0000-0000-0000-000000000000\"", "canonical"},
        {"\"id\":null", "\"id\":null,\"more\":1", "canonical"},
        {"sample/1", "sample/2", "format other than"},
    };
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        sluice_error err = {0};
        sample value = {0};
        char text[sizeof valid + 64];
        const char *at = strstr(valid, changes[i].old);
        assert_non_null(at);
        (void)snprintf(text, sizeof text, "%.*s%s%s", (int)(at - valid), valid, changes[i].new,
                       at + strlen(changes[i].old));
        ASSERT_FAILS(strchr(changes[i].new, '/') ? SLUICE_UNSUPPORTED_FORMAT : SLUICE_CORRUPT,
                     st_fields_decode(sample_fields, text, strlen(text), &value, &err));
        if (!strstr(err.message, changes[i].message))
            fail_msg("%s: %s", changes[i].new, err.message);
        assert_true(!value.parts && !value.names && !value.inner.label && !value.hashes && value.part_count == 0);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_document_round_trips),
        cmocka_unit_test(invalid_members_are_named_and_nothing_stays_allocated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

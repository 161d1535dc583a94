/* Varints, and the stricter reader of binary documents. */
#include "store/format/binary.h"
#include "store/format/varint.h"
#include "tests/support/test.h"

static void expect_round_trip(uint64_t number, size_t length)
{
    uint8_t bytes[ST_VARINT_BYTES];
    const uint8_t *end = st_varint_put(bytes, number), *at = bytes;
    uint64_t found = 0;
    assert_int_equal(end - bytes, length);
    assert_int_equal(st_varint_take(&at), number);
    assert_ptr_equal(at, end);
    at = bytes;
    assert_true(st_varint_get(&at, end, ST_VARINT_BYTES, &found));
    assert_int_equal(found, number);
    assert_ptr_equal(at, end);
    at = bytes;
    assert_false(st_varint_get(&at, end - 1, ST_VARINT_BYTES, &found));

    st_binary_reader in = {.at = bytes, .left = length};
    assert_int_equal(st_read_number(&in, number), number);
    assert_true(st_read_is_complete(&in));
    in = (st_binary_reader){.at = bytes, .left = length - 1};
    assert_int_equal(st_read_number(&in, number), 0);
    assert_true(in.failed);
}

static void numbers_of_every_length_survive_a_round_trip(void **state)
{
    (void)state;
    expect_round_trip(0, 1);
    for (unsigned length = 1; length < ST_VARINT_BYTES; length++) {
        expect_round_trip((UINT64_C(1) << 7 * length) - 1, length);
        expect_round_trip(UINT64_C(1) << 7 * length, length + 1);
    }
    expect_round_trip(UINT64_MAX, ST_VARINT_BYTES);
}

static void the_lowest_bits_come_first(void **state)
{
    (void)state;
    uint8_t bytes[ST_VARINT_BYTES] = {0};
    pf_buffer buffer = {.data = bytes, .length = 1, .capacity = sizeof bytes};
    st_varint_append(&buffer, 300);
    assert_int_equal(buffer.length, 3);
    assert_memory_equal(bytes, "\x00\xAC\x02", 3);
}

static void padding_is_accepted_up_to_the_limit(void **state)
{
    (void)state;
    static const uint8_t zero[] = {0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0};
    const uint8_t *end = zero + sizeof zero;
    for (size_t length = 1; length <= sizeof zero; length++) {
        const uint8_t *at = end - length;
        uint64_t wide = 0;
        uint32_t narrow = 0;
        assert_int_equal(st_varint_get(&at, end, ST_VARINT_BYTES, &wide), length <= ST_VARINT_BYTES);
        at = end - length;
        assert_int_equal(st_varint_get32(&at, end, &narrow), length <= ST_VARINT32_BYTES);
    }
}

static void only_a_binary_document_refuses_excess_bits(void **state)
{
    (void)state;
    static const uint8_t bytes[] = {0x81, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x02};
    const uint8_t *at = bytes;
    uint64_t number = 0;
    assert_true(st_varint_get(&at, bytes + sizeof bytes, ST_VARINT_BYTES, &number));
    assert_int_equal(number, 1);
    st_binary_reader in = {.at = bytes, .left = sizeof bytes};
    assert_int_equal(st_read_number(&in, UINT64_MAX), 0);
    assert_true(in.failed);
}

static void zigzag_alternates_signs(void **state)
{
    (void)state;
    static const int64_t numbers[] = {0, -1, 1, -2, INT64_MAX, INT64_MIN};
    static const uint64_t codes[] = {0, 1, 2, 3, UINT64_MAX - 1, UINT64_MAX};
    for (size_t i = 0; i < sizeof codes / sizeof *codes; i++) {
        assert_int_equal(st_zigzag_encode((uint64_t)numbers[i]), codes[i]);
        assert_int_equal(st_zigzag_decode(codes[i]), (uint64_t)numbers[i]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_of_every_length_survive_a_round_trip),
        cmocka_unit_test(the_lowest_bits_come_first),
        cmocka_unit_test(padding_is_accepted_up_to_the_limit),
        cmocka_unit_test(only_a_binary_document_refuses_excess_bits),
        cmocka_unit_test(zigzag_alternates_signs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

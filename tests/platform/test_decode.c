/* The decoder of users' texts, with each text divided into pieces of every size. */
#include "platform/files/decode.h"
#include "tests/support/test.h"

#define BYTES(literal) literal, sizeof literal - 1

static const struct {
    const char *stated, *bytes;
    size_t length;
    const char *decoded; /* or a part of the error's text */
    sluice_status status;
} cases[] = {
    {NULL, BYTES(""), "", SLUICE_OK},
    {NULL, BYTES("\xFF"), "\xFF", SLUICE_OK},
    {NULL, BYTES("R\xE9"), "R\xE9", SLUICE_OK},
    {NULL, BYTES("\xEF\xBB\xBFé"), "\xEF\xBB\xBFé", SLUICE_OK},
    {NULL, BYTES("\xFF\xFE"), "", SLUICE_OK},
    {NULL, BYTES("\xFF\xFE\xE9\0\x3D\xD8\0\xDE"), "é😀", SLUICE_OK},
    {NULL, BYTES("\xFF\xFE\0\x01"), "Ā", SLUICE_OK},
    {NULL, BYTES("\xFE\xFF\0\xE9"), "é", SLUICE_OK},
    {NULL, BYTES("\xFF\xFE\0\0\xE9\0\0\0"), "é", SLUICE_OK},
    {NULL, BYTES("\0\0\xFE\xFF\0\0\0\xE9"), "é", SLUICE_OK},
    {NULL, BYTES("\xFF\xFE\n\0\xE9"), "in:2: the text is not valid UTF-16", SLUICE_INPUT_SYNTAX},
    {"latin1", BYTES("\xEF\xBB\xBFé"), "\xEF\xBB\xBFé", SLUICE_OK},
    {"utf-16le", BYTES("\xFE\xFF\0\xE9"), "é", SLUICE_OK},
    {"utf-16le", BYTES("\xFF\xFE\xE9\0"), "\xEF\xBB\xBFé", SLUICE_OK},
    {"utf-16le", BYTES("\xC3\xA9"), "꧃", SLUICE_OK},
    {"shift_jis", BYTES("\xC3\xA9"), "ﾃｩ", SLUICE_OK},
    {"utf-8", BYTES("é"), "é", SLUICE_OK},
    {"latin1", BYTES("plain"), "plain", SLUICE_OK},
    {"latin1", BYTES("\xC3\xA9 \xE9"), "Ã© é", SLUICE_OK},
    {"latin1", BYTES("\xC3 \xA9"), "Ã ©", SLUICE_OK},
    {"latin1", BYTES("\xC3\xA9\xC3"), "Ã©Ã", SLUICE_OK},
    {"latin1", BYTES("a😀"), "in: the text is valid UTF-8", SLUICE_INPUT_SYNTAX},
    {"CP1252", BYTES("Šiauliai"), "in: the text is valid UTF-8", SLUICE_INPUT_SYNTAX},
    {"koi8-r", BYTES("да"), "in: the text is valid UTF-8", SLUICE_INPUT_SYNTAX},
    {"ascii", BYTES("\n\xE9"), "in:2: the text is not valid ascii", SLUICE_INPUT_SYNTAX},
    {"", BYTES("a"), "is not known here", SLUICE_USAGE},
    {"ascii//IGNORE", BYTES("a"), "is not known here", SLUICE_USAGE},
};

static sluice_status decode_in_pieces(pf_decoder *decoder, const char *bytes, size_t length, size_t piece,
                                      sluice_error *err)
{
    for (size_t at = 0; at < length; at += piece)
        PF_TRY(pf_decode(decoder, bytes + at, length - at < piece ? length - at : piece, err));
    return pf_decode(decoder, NULL, 0, err);
}

static void the_result_does_not_depend_on_the_pieces(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        for (size_t piece = 1; piece <= cases[i].length + 1; piece++) {
            sluice_error err;
            pf_buffer text = {0};
            pf_decoder decoder = {
                .path = "in", .encoding = cases[i].stated, .context = &text, .give = pf_decoder_append};
            assert_int_equal(decode_in_pieces(&decoder, cases[i].bytes, cases[i].length, piece, &err), cases[i].status);
            if (cases[i].status == SLUICE_OK) {
                ASSERT_OK(pf_buffer_append(&text, "", 1, &err));
                assert_string_equal((const char *)text.data, cases[i].decoded);
            } else {
                assert_non_null(strstr(err.text, cases[i].decoded));
            }
            pf_decoder_close(&decoder);
            pf_buffer_free(&text);
        }
}

static sluice_status keep_address(void *context, const void *bytes, size_t length, sluice_error *err)
{
    (void)length, (void)err;
    *(const void **)context = bytes;
    return SLUICE_OK;
}

static void utf8_passes_at_once_and_without_a_copy(void **state)
{
    (void)state;
    static const char line[] = "é\n";
    const void *given = NULL;
    sluice_error err;
    pf_decoder decoder = {.path = "in", .context = (void *)&given, .give = keep_address};

    ASSERT_OK(pf_decode(&decoder, "\n", 1, &err));
    assert_non_null(given);
    ASSERT_OK(pf_decode(&decoder, line, sizeof line - 1, &err));
    assert_ptr_equal(given, line);
    pf_decoder_close(&decoder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_result_does_not_depend_on_the_pieces),
        cmocka_unit_test(utf8_passes_at_once_and_without_a_copy),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

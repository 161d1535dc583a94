/*
 * From text to terms.
 */
#include "store/index/analyzer.h"
#include "tests/support/test.h"

#include <stdlib.h>
#include <string.h>

typedef struct terms {
    st_analyzer *analyzer;
    pf_buffer text;
} terms;

static sluice_status add_term(void *context, st_datum word, sluice_error *err)
{
    terms *found = context;
    PF_TRY(st_analyzer_stem(found->analyzer, word, &word, err));
    PF_TRY(pf_buffer_append(&found->text, " ", found->text.length > 0, err));
    return pf_buffer_append(&found->text, word.bytes, word.length, err);
}

static void expect(const char *language, const char *text, const char *want)
{
    sluice_error err = {0};
    terms found = {0};
    ASSERT_OK(st_analyzer_open(language, &found.analyzer, &err));
    ASSERT_OK(st_analyzer_split(found.analyzer, (st_datum){text, strlen(text)}, add_term, &found, &err));
    ASSERT_OK(pf_buffer_append(&found.text, "", 1, &err));
    assert_string_equal((const char *)found.text.data, want);
    pf_buffer_free(&found.text);
    st_analyzer_close(found.analyzer);
}

static void words_are_normalized_and_stemmed(void **state)
{
    static const char *const cases[][3] = {
        {"english", "The WINGS, fluttering: at Mach-2.5!", "the wing flutter at mach 2 5"},
        {"none", "The WINGS don't", "the wings don t"},
        {"german", "Häuser STRAßE", "haus strass"},
        {"russian", "Книгами", "книг"},
        {"none", "ﬁn ＡＢＣ１ x²", "fin abc1 x2"},
        {"none", "caf\u00e9 CAFE\u0301", "caf\u00e9 caf\u00e9"},
        {"none", "q\u0307\u0323 q\u0323\u0307", "q\u0323\u0307 q\u0323\u0307"},
        {"none", "co\u00adop a\u200bb a\u00a0b a—b 😀", "coop a b a b a b"},
        {"none", "東京都 京 iPhone用の", "東京 京都 京 iphone 用の"},
        {"none", "ｶﾞｽ \u1112\u1161\u11ab국어", "ガス 한국 국어"},
        {"none", "ภาษา", "ภา าษ ษา"},
        {"none", "हिन्दी भाषा", "हिन्दी भाषा"},
        {"none", "a\xffz \xe2\x82", "a z"},
        {"english", " ?! ", ""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        expect(cases[i][0], cases[i][1], cases[i][2]);
}

static void long_words_are_truncated_between_characters(void **state)
{
    enum { BYTES = 200000 };
    char *text = calloc(BYTES + 1, 1), want[ST_WORD_MAX + 1] = {0};
    (void)state;
    memset(text, 'X', BYTES);
    memset(want, 'x', ST_WORD_MAX);
    expect("none", text, want);
    for (size_t i = 0; i < BYTES; i += 2) /* marks whose canonical order is the reverse */
        memcpy(text + i, i < BYTES / 2 ? "\u0307" : "\u0323", 2);
    memcpy(want, text, ST_WORD_MAX - 1);
    want[ST_WORD_MAX - 1] = '\0';
    expect("none", text, want);
    free(text);
}

static void fingerprints_differ_by_language(void **state)
{
    const uint64_t english = st_analyzer_fingerprint("english");
    (void)state;
    assert_int_not_equal(english, 0);
    assert_int_not_equal(english, st_analyzer_fingerprint("porter"));
    assert_int_equal(english, st_analyzer_fingerprint("english"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(words_are_normalized_and_stemmed),
                                       cmocka_unit_test(long_words_are_truncated_between_characters),
                                       cmocka_unit_test(fingerprints_differ_by_language)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

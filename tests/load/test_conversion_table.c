/*
 * docs/reference/conversions.md prints the conversion table of the code, row for row.
 */
#include "load_fixture.h"
#include "worker/ingest/arrow_rules.h"

#include <stdio.h>
#include <string.h>

static void the_manual_prints_the_table(void **state)
{
    static const char *const words[128] = {[WK_REFUSED] = "no",      [WK_EXACT] = "exact",   [WK_CHECKED] = "checked",
                                           [WK_NEAREST] = "nearest", [WK_PARSED] = "parsed", [WK_ITEMS] = "items",
                                           [WK_NULLS] = "nulls"};
    static char page[32768];
    pf_buffer table = {0};
    sluice_error err = {0};
    FILE *file = fopen(TEST_GOLDEN_DIR "/../../docs/reference/conversions.md", "r");

    (void)state;
    assert_non_null(file);
    assert_true(fread(page, 1, sizeof page - 1, file) > 0);
    assert_int_equal(fclose(file), 0);
    ASSERT_OK(pf_buffer_append_text(&table, "---|\n", &err));
    for (const wk_arrow_rule *rule = wk_arrow_rules; rule->source; rule++) {
        ASSERT_OK(pf_buffer_append_format(&table, &err, "| %s |", rule->source));
        assert_int_equal(strlen(rule->conversions), 10);
        for (const char *cell = rule->conversions; *cell; cell++)
            ASSERT_OK(pf_buffer_append_format(&table, &err, " %s |", words[(unsigned char)*cell]));
        ASSERT_OK(pf_buffer_append_format(&table, &err, " %s |\n", rule->cure ? rule->cure : ""));
    }
    ASSERT_OK(pf_buffer_append(&table, "\n", 2, &err));
    if (!strstr(page, (const char *)table.data))
        fail_msg("the page lacks this table:\n%s", (const char *)table.data);
    pf_buffer_free(&table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_manual_prints_the_table)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

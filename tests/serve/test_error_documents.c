/* An error's reason survives other changes to the error, and the JSON between a host and its client. */
#include "ops/document.h"
#include "platform/reason.h"
#include "tests/support/test.h"
#include <string.h>

static void only_a_new_failure_resets_the_reason(void **state)
{
    (void)state;
    sluice_error err;
    assert_int_equal(pf_fail_memory(&err), SLUICE_RESOURCE_LIMIT);
    assert_string_equal(err.details, "");
    pf_hint(&err, "a hint");
    pf_details(&err, "%600s", "too long");
    assert_true(pf_error_is(&err, PF_REASON_NO_MEMORY));
    pf_fail(&err, SLUICE_RESOURCE_LIMIT, "%s", err.message);
    assert_int_equal(pf_reason_of(&err), PF_REASON_NONE);
    assert_int_equal(pf_fail_for(NULL, SLUICE_NOT_FOUND, PF_REASON_NO_PATH, "none"), SLUICE_NOT_FOUND);
}

static void a_detail_matches_as_a_whole(void **state)
{
    (void)state;
    sluice_error err = {.details = "{\"class\":\"TypeError\",\"gap\":true}"};
    assert_true(pf_has_detail(&err, "class", "TypeError"));
    assert_true(pf_has_detail(&err, "gap", "true"));
    assert_true(pf_has_detail(&err, "gap", NULL));
    assert_false(pf_has_detail(&err, "class", "Type"));
    assert_false(pf_has_detail(&err, "TypeError", NULL));
}

static void wording_counts_only_from_a_host_without_reasons(void **state)
{
    (void)state;
    static const struct {
        const char *json;
        pf_reason reason;
    } cases[] = {
        {"{\"message\":\"reworded\",\"reason\":\"no_path\",\"details\":{\"line\":1}}", PF_REASON_NO_PATH},
        {"{\"message\":\"there is no path\",\"reason\":null}", PF_REASON_NONE},
        {"{\"message\":\"there is no path\",\"reason\":\"of_a_newer_host\"}", PF_REASON_NONE},
        {"{\"message\":\"there is no path\"}", PF_REASON_NO_PATH},
        {"{\"hint\":\"resume the feed after its last cursor\"}", PF_REASON_OUTPUT_INCOMPLETE},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sluice_error err;
        st_tree *tree = NULL;
        const char *problem = NULL;
        uint64_t line = 0;
        ASSERT_OK(st_tree_parse(cases[i].json, strlen(cases[i].json), 100, &tree, &problem, &line, &err));
        (void)op_read_error(st_tree_root(tree), &err);
        st_tree_free(tree);
        assert_int_equal(pf_reason_of(&err), cases[i].reason);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_new_failure_resets_the_reason),
        cmocka_unit_test(a_detail_matches_as_a_whole),
        cmocka_unit_test(wording_counts_only_from_a_host_without_reasons),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

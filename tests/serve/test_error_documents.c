/* An error's reason survives other changes to the error, and the JSON between a host and its client. */
#include "ops/advice.h"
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

static void check_advice(const sluice_error *error, bool idempotent)
{
    const op_advice advice = op_advise(error, idempotent);
    const bool is_safe = idempotent || error->committed == SLUICE_FALSE;
    assert_true(advice.retryable || (advice.action != SLUICE_ACTION_RETRY && advice.action != SLUICE_ACTION_REFRESH));
    assert_true(!advice.retryable || advice.action != SLUICE_ACTION_RECOVER);
    assert_true(!advice.retryable || is_safe || sluice_status_retryable(error->code));
    if (advice.hint)
        assert_int_equal(strstr(advice.hint, "retry") != NULL, advice.retryable);
    else
        assert_int_equal(advice.action, sluice_status_action(error->code));
    if (pf_has_detail(error, "copied", "false") || (error->code == SLUICE_FENCED && error->details[0]))
        assert_int_equal(advice.action, is_safe ? SLUICE_ACTION_RETRY : SLUICE_ACTION_FIX);
}

static void advice_agrees_for_every_code_and_outcome(void **state)
{
    (void)state;
#define CODE(code, exit, retryable, action) SLUICE_##code,
#define REASON(constant, name)              PF_REASON_##constant,
    static const sluice_status codes[] = {SLUICE_CODES(CODE)};
    static const pf_reason reasons[] = {PF_REASON_NONE, PF_REASONS(REASON)};
    static const char *const details[] = {"", "{\"copied\":false}", "{\"connected\":false}", "{\"role\":\"standby\"}"};
    for (size_t code = 0; code < sizeof codes / sizeof *codes; code++)
        for (size_t reason = 0; reason < sizeof reasons / sizeof *reasons; reason++)
            for (size_t i = 0; i < 3 * (sizeof details / sizeof *details); i++) {
                sluice_error error = {.code = codes[code], .committed = (sluice_truth)(i % 3)};
                pf_details(&error, "%s", details[i / 3]);
                pf_set_reason(&error, reasons[reason]);
                check_advice(&error, false);
                check_advice(&error, true);
            }
}

/* test_health.py checks the Python package against these rows. The last action is for an idempotent request. */
static void advice_follows_the_table(void **state)
{
    (void)state;
#define ADVICE(code, reason, details, committed, plain, idempotent)                                                    \
    {                                                                                                                  \
        SLUICE_##code, PF_REASON_##reason, details, SLUICE_##committed,                                                \
        {                                                                                                              \
            SLUICE_ACTION_##plain, SLUICE_ACTION_##idempotent                                                          \
        }                                                                                                              \
    }
    static const struct {
        sluice_status code;
        pf_reason reason;
        const char *details;
        sluice_truth committed;
        sluice_action actions[2];
    } rows[] = {
        ADVICE(IO, NONE, "{}", FALSE, NONE, NONE),
        ADVICE(IO, NONE, "{}", TRUE, NONE, NONE),
        ADVICE(IO, NONE, "{}", UNKNOWN, FIX, RETRY),
        ADVICE(INTERNAL, NONE, "{}", UNKNOWN, FIX, RETRY),
        ADVICE(IO, RESPONSE_LOST, "{}", FALSE, RETRY, RETRY),
        ADVICE(INTERNAL, OUTPUT_INCOMPLETE, "{}", TRUE, FIX, RETRY),
        ADVICE(NOT_FOUND, NONE, "{\"connected\":false}", FALSE, RETRY, RETRY),
        ADVICE(IO, NONE, "{\"copied\":false}", FALSE, RETRY, RETRY),
        ADVICE(IO, NONE, "{\"copied\":false}", TRUE, FIX, RETRY),
        ADVICE(FENCED, NONE, "{}", UNKNOWN, RECOVER, RECOVER),
        ADVICE(FENCED, NONE, "{\"role\":\"standby\"}", FALSE, RETRY, RETRY),
        ADVICE(FENCED, NONE, "{\"role\":\"fenced\"}", UNKNOWN, FIX, RETRY),
        ADVICE(FENCED, LEASE_LOST, "{}", FALSE, RETRY, RETRY),
        ADVICE(FENCED, OTHER_OWNER, "{}", FALSE, FIX, FIX),
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        sluice_error error = {.code = rows[i].code, .committed = rows[i].committed};
        pf_details(&error, "%s", rows[i].details);
        pf_set_reason(&error, rows[i].reason);
        assert_int_equal(op_advise(&error, false).action, rows[i].actions[0]);
        assert_int_equal(op_advise(&error, true).action, rows[i].actions[1]);
    }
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

static void the_reason_does_not_depend_on_the_wording(void **state)
{
    (void)state;
    static const struct {
        const char *json;
        pf_reason reason;
    } cases[] = {
        {"{\"message\":\"reworded\",\"reason\":\"no_path\",\"details\":{\"line\":1}}", PF_REASON_NO_PATH},
        {"{\"message\":\"there is no path\",\"reason\":null}", PF_REASON_NONE},
        {"{\"message\":\"there is no path\",\"reason\":\"of_a_newer_host\"}", PF_REASON_NONE},
        {"{\"message\":\"there is no path\"}", PF_REASON_NONE},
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
        cmocka_unit_test(advice_agrees_for_every_code_and_outcome),
        cmocka_unit_test(advice_follows_the_table),
        cmocka_unit_test(a_detail_matches_as_a_whole),
        cmocka_unit_test(the_reason_does_not_depend_on_the_wording),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/* The proof of a primary's silence (host/failover/silence.h), on a clock that the test turns. */
#include "tests/support/test.h"

#include "host/failover/silence.h"

#define STEP_MS         500
#define CHECKS_TO_PROVE 12 /* the wait, in steps */
#define CHECKS_TO_START 4  /* the first after a break, and the pause */

typedef struct observer {
    host_silence silence;
    host_silence_check check;
} observer;

static void check_after(observer *self, int64_t gap_ms)
{
    self->check.now_ms += gap_ms;
    host_silence_observe(&self->silence, &self->check);
}

static int count_checks_until_proven(observer *self)
{
    int checks = 0;
    do
        check_after(self, STEP_MS);
    while (++checks < 100 && self->silence.proven_ms < self->check.wait_ms);
    return checks;
}

static observer prove_silence(void)
{
    observer self = {
        .check = {.term = 1, .nonce = 1, .interval_ms = 1000, .wait_ms = (int64_t)CHECKS_TO_PROVE * STEP_MS}};
    assert_int_equal(count_checks_until_proven(&self), CHECKS_TO_START + CHECKS_TO_PROVE);
    assert_false(self.silence.has_changed);
    return self;
}

static void a_heartbeat_or_a_new_term_starts_the_proof_again(void **state)
{
    observer self = prove_silence();
    (void)state;
    self.check.nonce++;
    assert_int_equal(count_checks_until_proven(&self), 1 + CHECKS_TO_PROVE);
    self.check.term++;
    assert_int_equal(count_checks_until_proven(&self), 1 + CHECKS_TO_PROVE);
    assert_true(self.silence.has_changed);
}

static void a_pause_follows_an_outage(void **state)
{
    observer self = prove_silence();
    (void)state;
    for (int unseen = 0; unseen < 2; unseen++) { /* a heartbeat from just before the outage does not shorten it */
        self.check.nonce += (uint64_t)unseen;
        host_silence_interrupt(&self.silence);
        assert_int_equal(count_checks_until_proven(&self), CHECKS_TO_START + CHECKS_TO_PROVE);
    }
}

static void a_frozen_observer_starts_again_but_reports_the_entire_silence(void **state)
{
    observer self = prove_silence();
    (void)state;
    self.check.now_ms += 3600000;
    assert_int_equal(count_checks_until_proven(&self), CHECKS_TO_START + CHECKS_TO_PROVE);
    assert_int_equal(self.silence.heard_ms, STEP_MS);
}

static void one_slow_check_decides_nothing(void **state)
{
    observer self = prove_silence();
    (void)state;
    self.check.wait_ms = 300;
    self.check.nonce++;
    check_after(&self, 50);
    check_after(&self, 900);
    assert_int_equal(self.silence.proven_ms, 100);
}

static void a_retried_request_costs_only_the_time_of_its_check(void **state)
{
    observer self = prove_silence();
    (void)state;
    self.check.nonce++;
    self.check.doubtful_ms = STEP_MS / 5;
    assert_int_equal(count_checks_until_proven(&self), 1 + CHECKS_TO_PROVE * 5 / 4);
}

static void fail_after(observer *self, int64_t gap_ms, bool has_read)
{
    self->check.now_ms += gap_ms;
    self->check.cannot_write = true;
    if (has_read)
        host_silence_observe(&self->silence, &self->check);
    else
        host_silence_fail(&self->silence, self->check.now_ms);
    self->check.cannot_write = false;
}

static void one_failed_check_suspends_the_proof_and_an_outage_discards_it(void **state)
{
    const struct {
        int failures, each_ms, kept_checks;
    } cases[] = {{1, 4000, 5}, {2, STEP_MS, 0}, {1, 60000, 0}};
    (void)state;
    for (size_t i = 0; i < 2 * sizeof cases / sizeof *cases; i++) {
        observer self = prove_silence();
        self.check.nonce++;
        for (int checks = 0; checks <= 5; checks++)
            check_after(&self, STEP_MS);
        for (int failures = 0; failures < cases[i / 2].failures; failures++)
            fail_after(&self, cases[i / 2].each_ms, i % 2);
        assert_int_equal(count_checks_until_proven(&self),
                         CHECKS_TO_START + CHECKS_TO_PROVE - cases[i / 2].kept_checks);
    }
}

static void a_single_outage_hinders_no_trial(void **state)
{
    (void)state;
    for (int before = 0; before < 2 * CHECKS_TO_PROVE; before++) {
        observer self = {.check = prove_silence().check};
        for (int step = 0; step < 200; step++) {
            if (step >= before && step < before + 100)
                fail_after(&self, STEP_MS, step % 2);
            else
                check_after(&self, STEP_MS);
            assert_false(self.silence.is_hindered);
        }
    }
}

static void a_store_that_allows_no_proof_is_noticed_while_the_owner_lives(void **state)
{
    enum { SLOW, RETRYING, FLAPPING, KINDS };
    (void)state;
    for (int kind = 0; kind < KINDS; kind++) {
        observer self = prove_silence();
        for (int step = 0; step < 50; step++) {
            self.check.nonce++;
            self.check.doubtful_ms = kind == RETRYING ? STEP_MS : 0;
            if (kind == FLAPPING && step % 3 == 0)
                fail_after(&self, STEP_MS, false);
            check_after(&self, kind == SLOW ? 4000 : STEP_MS);
        }
        assert_true(self.silence.is_hindered);
        self.check.doubtful_ms = 0;
        assert_true(count_checks_until_proven(&self) <= CHECKS_TO_START + CHECKS_TO_PROVE);
        assert_false(self.silence.is_hindered);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_heartbeat_or_a_new_term_starts_the_proof_again),
                                       cmocka_unit_test(a_pause_follows_an_outage),
                                       cmocka_unit_test(a_frozen_observer_starts_again_but_reports_the_entire_silence),
                                       cmocka_unit_test(one_slow_check_decides_nothing),
                                       cmocka_unit_test(a_retried_request_costs_only_the_time_of_its_check),
                                       cmocka_unit_test(one_failed_check_suspends_the_proof_and_an_outage_discards_it),
                                       cmocka_unit_test(a_single_outage_hinders_no_trial),
                                       cmocka_unit_test(a_store_that_allows_no_proof_is_noticed_while_the_owner_lives)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

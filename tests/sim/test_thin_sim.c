/*
 * The histories of test_sim.c with borrowing forced on, and with many more upserts (docs/internals/testing.md).
 * SLUICE_SIM_FIRST and SLUICE_SIM_HISTORIES select the seeds; a single history prints its trace.
 */
#include "run.h"
#include "site.h"
#include "tests/support/sample.h"
#include "tests/support/seeds.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

/* Scenes need their own operations. Two requests for one operation share a salt, and so stay equal. */
static void favor_upserts(sim_plan *plan)
{
    for (sim_op *op = plan->ops; op < plan->ops + plan->op_count && plan->seed % 3 != 1; op++)
        if (op->kind == SIM_OP_LOAD || op->kind == SIM_OP_ROW || op->kind == SIM_OP_BLIND ||
            (op->kind == SIM_OP_MUTATE && sim_mix(op->salt) % 2 == 0))
            op->kind = SIM_OP_UPSERT;
}

/* Returns whether any state had a thin fragment. */
static bool run_seed(uint64_t seed, sim_counts *counts, pf_buffer *trace)
{
    const uint64_t thin_states = counts->thin_states;
    char violation[2048];
    sim_plan plan;
    sim_plan_make(seed, &plan);
    favor_upserts(&plan);
    const bool holds = sim_history(&plan, counts, trace, violation, NULL);
    sim_plan_free(&plan);
    if (trace)
        assert_int_equal(fwrite(trace->data, 1, trace->length, stdout), trace->length);
    if (!holds)
        fail_msg("seed %" PRIu64 ": %s", seed, violation);
    return counts->thin_states > thin_states;
}

static void histories_with_thin_fragments_keep_their_promises(void **state)
{
    const uint64_t usual = test_is_sampled() ? 30 : 60, first = site_setting("SLUICE_SIM_FIRST", 1);
    const uint64_t count = site_setting("SLUICE_SIM_HISTORIES", getenv("SLUICE_LONG") ? 20000 : usual);
    sim_counts *counts = calloc(1, sizeof *counts);
    pf_buffer trace = {0};
    uint64_t borrowing = 0;
    (void)state;
    assert_non_null(counts);
    assert_int_equal(setenv("SLUICE_TEST_BORROW", "1", 1), 0);
    assert_int_equal(setenv("SLUICE_NO_ATTACH", "1", 1), 0); /* only files lend */
    for (uint64_t seed = first; seed < first + count; seed++)
        borrowing += run_seed(seed, counts, count == 1 ? &trace : NULL);
    for (uint64_t i = 0, seed; test_failed_seed("sim.test_thin_sim", i, &seed); i++)
        (void)run_seed(seed, counts, NULL);
    print_message("%" PRIu64 " of %" PRIu64 " histories borrowed\n", borrowing, count);
    assert_true(borrowing >= count / 5);
    pf_buffer_free(&trace);
    free(counts);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(histories_with_thin_fragments_keep_their_promises)};
    const int failed = cmocka_run_group_tests(tests, NULL, NULL);
    sim_base_free();
    return failed;
}

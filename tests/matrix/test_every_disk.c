/*
 * Every write of the recovery matrix and every control operation, ended at every call, with every disk that this may
 * leave, up to a bound (every_disk.h; O-03, O-04; R112).
 */
#include "adapters/registry.h"
#include "every_disk.h"

#include "store/state/lineage.h"
#include "tests/support/shard.h"
#include <stdio.h>
#include <string.h>

static void add_up(aftermath_counts *sum, const aftermath_counts *more)
{
    sum->moments += more->moments;
    sum->whole += more->whole;
    sum->tried += more->tried;
    sum->distinct += more->distinct;
}

static void every_act_of(const matrix_writer *acts, unsigned count)
{
    const every_disk_limits limits = every_disk_here();
    every_disk_counts sum = {0};
    load_fixture base;
    matrix_base(&base);
    for (unsigned i = 0; i < count; i++) {
        every_disk_counts counts;
        if (!every_disk_wanted(&acts[i]) || !test_in_shard(i))
            continue;
        every_disk_of(&base, &acts[i], &limits, &counts);
        every_disk_print(acts[i].name, &counts);
        sum.calls += counts.calls;
        add_up(&sum.act, &counts.act);
        for (unsigned depth = 0; depth < 2; depth++)
            add_up(&sum.recovery[depth], &counts.recovery[depth]);
        sum.failures += counts.failures;
        sum.judged += counts.judged;
        sum.thoroughly += counts.thoroughly;
    }
    every_disk_print("all", &sum);
    base.graph = load_fixture_open(&base);
    load_fixture_free(&base);
}

static void a_writer_that_ends_at_any_call_leaves_old_or_new_on_every_disk(void **state)
{
    (void)state;
    every_act_of(matrix_writers, matrix_writer_count);
}

static void a_special_act_that_ends_at_any_call_leaves_old_or_new_on_every_disk(void **state)
{
    (void)state;
    every_act_of(matrix_more, MATRIX_MORE);
}

/* ---- nothing is left out ---- */

typedef struct kinds {
    char text[4096]; /* each in brackets */
    st_graph *graph;
} kinds;

static void note_kind(kinds *all, const char *kind)
{
    char word[64];
    size_t length = strlen(all->text);
    (void)snprintf(word, sizeof word, "[%s]", kind);
    if (!strstr(all->text, word))
        (void)snprintf(all->text + length, sizeof all->text - length, "%s", word);
}

static void expect_kind(const kinds *all, const char *kind)
{
    char word[64];
    (void)snprintf(word, sizeof word, "[%s]", kind);
    if (!strstr(all->text, word))
        fail_msg("no act is a %s; there are %s", kind, all->text);
}

static sluice_status on_commit(void *context, const st_generation *generation, uint32_t index, bool *stop,
                               sluice_error *err)
{
    (void)stop, (void)err;
    note_kind(context, generation->commits[index].kind);
    return SLUICE_OK;
}

static sluice_status on_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    kinds *all = context;
    st_log *log = NULL;
    (void)name;
    PF_TRY(st_graph_log(all->graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    return st_lineage_each(all->graph, log, on_commit, all, err);
}

/* What a graph holds behind an act: the kinds of commits and of receipts. */
static void note_act(const load_fixture *base, const matrix_writer *act, kinds *all)
{
    sluice_error err = {0};
    load_fixture f;
    st_control control = {0};
    pf_id operation = pf_id_new();
    matrix_prepare(base, act, &f);
    all->graph = load_fixture_open(&f);
    ASSERT_OK(matrix_perform(act, &f, all->graph, &operation, &err));
    ASSERT_OK(st_ref_list(all->graph, on_branch, all, &err));
    ASSERT_OK(st_control_read(all->graph, &control, &err));
    for (uint32_t i = 0; i < control.receipt_count; i++)
        note_kind(all, control.receipts[i].kind);
    st_control_free(&control);
    st_graph_close(all->graph);
    pf_sim_disk_free(f.disk);
}

/* The closed registry of adapters; control operations that leave a receipt; those that leave none, by their names. */
static void every_adapter_and_every_control_operation_is_an_act(void **state)
{
    static const char *const receipts[] = {"branch-create", "branch-delete", "checkpoint-create", "checkpoint-delete"},
                             *const others[] = {"init", "gc", "recover", "quarantine", "claim", "epoch-void", "backup"};
    kinds all = {.graph = NULL}, names = {.graph = NULL};
    uint32_t count = ad_registry.count;
    const co_adapter *const *adapters = ad_registry.adapters;
    load_fixture base;
    (void)state;
    matrix_base(&base);
    for (unsigned i = 0; i < matrix_writer_count + MATRIX_MORE; i++) {
        const matrix_writer *act = i < matrix_writer_count ? &matrix_writers[i] : &matrix_more[i - matrix_writer_count];
        note_kind(&names, act->name);
        note_act(&base, act, &all);
    }
    for (uint32_t i = 0; i < count; i++)
        if (!adapters[i]->receives &&
            adapters[i] != &ad_push) /* which need two graphs: tests/replica/test_replica_crash.c */
            expect_kind(&all, adapters[i]->kind);
    for (size_t i = 0; i < sizeof receipts / sizeof receipts[0]; i++)
        expect_kind(&all, receipts[i]);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        expect_kind(&names, others[i]);
    base.graph = load_fixture_open(&base);
    load_fixture_free(&base);
}

int main(void)
{
#if SLUICE_FAILPOINTS
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_writer_that_ends_at_any_call_leaves_old_or_new_on_every_disk),
        cmocka_unit_test(every_adapter_and_every_control_operation_is_an_act),
        cmocka_unit_test(a_special_act_that_ends_at_any_call_leaves_old_or_new_on_every_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
#else
    return 77;
#endif
}

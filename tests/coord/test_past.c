/* The earlier states of a backup, on simulated disks. SLUICE_LONG=1: a fault at every call. */
#include "adapters/merge/merge.h"
#include "adapters/registry.h"
#include "coord/backup/backup_job.h"
#include "coord/branch/branch.h"
#include "coord/control/past.h"
#include "coord/gc/gc.h"
#include "die.h"
#include "sweep.h"
#include "tests/support/test.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define KEEP_SECONDS 1000u
#define PERIODS      3u

static pf_volume *actor_of(pf_sim_disk *disk)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    ASSERT_OK(pf_sim_actor(disk, "graph", &volume, &err));
    return volume;
}

static void insert(st_graph *graph, const char *branch, int64_t key)
{
    sluice_error err = {0};
    toy_writer toy = toy_of("A", key, 1);
    ASSERT_OK(toy_write(graph, &toy, &(toy_options){.branch = branch}, NULL, &err));
}

static void create_draft(st_graph *graph)
{
    sluice_error err = {0};
    const co_branch_request request = {.name = "draft", .operation = pf_id_new()};
    ASSERT_OK(co_branch_create(graph, &request, &(co_branch_receipt){0}, &err));
}

static sluice_status back_up(st_graph *source, pf_volume *copy, sluice_error *err)
{
    return co_backup_run(source, copy, NULL, (co_backup_hooks){.keep_seconds = KEEP_SECONDS}, &(co_backup_report){0},
                         err);
}

static sluice_status tidy(pf_volume *copy, sluice_error *err)
{
    st_graph *graph = NULL;
    const co_gc_options options = {.files_only = true, .keep_seconds = KEEP_SECONDS};
    PF_TRY(co_graph_open_on(copy, PF_WRITE, &ad_registry, &graph, err));
    const sluice_status status = co_gc_with(graph, &options, &(co_gc_report){0}, err);
    st_graph_close(graph);
    return status;
}

static int64_t kept_since(pf_sim_disk *copy)
{
    sluice_error err = {0};
    int64_t since_us = 0;
    pf_volume *volume = actor_of(copy);
    ASSERT_OK(co_past_since(volume, &since_us, &err));
    pf_volume_close(volume);
    return since_us;
}

static void expect_rows(pf_sim_disk *copy, int64_t at_us, uint32_t on_main, uint32_t on_draft)
{
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    st_graph *graph = NULL;
    int64_t keys[TOY_KEYS];
    ASSERT_OK(pf_sim_disk_new(1, &disk, &err));
    ASSERT_OK(co_graph_open_on(actor_of(copy), PF_READ, &ad_registry, &graph, &err));
    ASSERT_OK(co_backup_run(graph, actor_of(disk), NULL, (co_backup_hooks){.at_us = at_us, .compact = true},
                            &(co_backup_report){0}, &err));
    st_graph_close(graph);
    graph = toy_open(disk);
    assert_int_equal(toy_keys(graph, "A", keys, TOY_KEYS), on_main);
    assert_int_equal(toy_keys_on(graph, "draft", "A", keys, TOY_KEYS), on_draft);
    st_graph_close(graph);
    pf_sim_disk_free(disk);
}

/* Each period has a draft of its own. The last one's end is not copied yet, and the others are due to expire. */
static void write_periods(st_graph *source, pf_sim_disk *copy, int64_t ret_times[PERIODS])
{
    sluice_error err = {0};
    for (uint32_t i = 0; i < PERIODS; i++) {
        const co_branch_request draft = {.name = "draft", .operation = pf_id_new()};
        create_draft(source);
        ASSERT_OK(back_up(source, actor_of(copy), &err));
        insert(source, NULL, i);
        insert(source, "draft", 100);
        ret_times[i] = pf_wall_us();
        insert(source, "draft", 101);
        ASSERT_OK(back_up(source, actor_of(copy), &err));
        ASSERT_OK(co_branch_delete(source, &draft, &(co_branch_receipt){0}, &err));
        ASSERT_OK(sweep_maintain(source, CO_OPTIMIZE, NULL, NULL, &err));
        ASSERT_OK(co_gc_with(source, &(co_gc_options){.keep = 1}, &(co_gc_report){0}, &err));
    }
    pf_sleep_until(pf_deadline_in_ms(INT64_C(1000) * KEEP_SECONDS).monotonic_ns);
}

/* False once the call comes after the last. */
static bool strike(st_graph *source, const pf_sim_disk *origin, bool tidies, uint64_t step,
                   const int64_t times[PERIODS])
{
    sluice_error err = {0};
    pf_sim_disk *copy = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, step, &copy, &err));
    pf_volume *victim = actor_of(copy);
    const bool dies = step % 3 != 0;
    if (dies)
        pf_sim_crash_at(victim, 1 + step / 3, false, step % 3 == 1 ? PF_SIM_DIE : PF_SIM_POWER_LOSS, PF_SIM_RANDOM);
    else
        pf_sim_fail_at(victim, 1 + step / 3, ENOSPC, 0);
    const sluice_status status = tidies ? tidy(victim, &err) : back_up(source, victim, &err);
    pf_error_clear(&err);
    for (uint32_t i = 0; i < PERIODS; i++)
        if (i + 1 == PERIODS || (tidies && kept_since(copy) <= times[i]))
            expect_rows(copy, times[i], i + 1, i + 1);
    ASSERT_OK(back_up(source, actor_of(copy), &err));
    ASSERT_OK(tidy(actor_of(copy), &err));
    assert_true(kept_since(copy) > times[PERIODS - 2]);
    expect_rows(copy, times[PERIODS - 1], PERIODS, PERIODS);
    pf_sim_disk_free(copy);
    return status != SLUICE_OK || !dies;
}

static void a_fault_at_any_call_spares_the_kept_states(void **state)
{
    (void)state;
    sluice_error err = {0};
    pf_sim_disk *disk = toy_disk(5), *copy = NULL;
    st_graph *source = toy_open(disk);
    int64_t times[PERIODS];
    ASSERT_OK(pf_sim_disk_new(6, &copy, &err));
    write_periods(source, copy, times);
    uint64_t periods = 0;
    pf_volume *volume = actor_of(copy);
    ASSERT_OK(co_past_count(volume, &periods, &err));
    pf_volume_close(volume);
    assert_int_equal(periods, PERIODS); /* a backup that brings only commits begins none */
    for (int tidies = 0; tidies < 2; tidies++) {
        uint64_t step = 0;
        while (strike(source, copy, tidies, step, times))
            step += getenv("SLUICE_LONG") ? 1 : 17;
        assert_true(step > 60);
    }
    st_graph_close(source);
    pf_sim_disk_free(copy);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

typedef struct race {
    st_graph *writer;
    int64_t time_us; /* just before its commit */
    pf_volume *merger;
} race;

/* A merge pins its source after it has taken its time. */
static void write_before_pin(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    race *other = context;
    (void)changes, (void)doing;
    if (volume != other->merger || other->time_us || strncmp(path, "branches/2/", strlen("branches/2/")) != 0)
        return;
    other->time_us = pf_wall_us();
    insert(other->writer, "draft", 100);
}

static void ignore_release(void *context)
{
    (void)context;
}

static void a_merge_is_never_restored_without_its_source(void **state)
{
    (void)state;
    sluice_error err = {0};
    pf_sim_disk *disk = toy_disk(7), *copy = NULL;
    st_graph *source = toy_open(disk), *merger = toy_open(disk);
    race other = {.writer = source, .merger = st_graph_volume(merger)};
    const pf_sim_turns turns = {.context = &other, .call = write_before_pin, .released = ignore_release};
    wk_executor executor = toy_executor();
    co_merge_result result = {0};
    ASSERT_OK(pf_sim_disk_new(8, &copy, &err));
    create_draft(source);
    ASSERT_OK(back_up(source, actor_of(copy), &err));
    insert(source, NULL, 1);
    pf_sim_set_turns(disk, &turns);
    ASSERT_OK(co_merge(merger, &(co_merge_options){.source = "draft"}, &executor, &result, &err));
    pf_sim_set_turns(disk, NULL);
    assert_true(result.receipt.time_us < other.time_us);
    ASSERT_OK(back_up(source, actor_of(copy), &err));
    expect_rows(copy, other.time_us, 1, 0);
    expect_rows(copy, pf_wall_us(), 2, 1);
    co_merge_result_free(&result);
    st_graph_close(merger);
    st_graph_close(source);
    pf_sim_disk_free(copy);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_fault_at_any_call_spares_the_kept_states),
        cmocka_unit_test(a_merge_is_never_restored_without_its_source),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

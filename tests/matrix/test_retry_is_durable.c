/*
 * A writer dies while its change is visible but not durable, and a second request finds the work done. Whatever that
 * request answers must still be true after a power loss.
 */
#include "acts.h"
#include "adapters/mutate/mutate.h"
#include "every_disk.h"
#include "tests/support/aftermath.h"
#include <stdlib.h>
#include <string.h>

#define UPSERT "{\"op\":\"upsert\",\"node\":\"P\",\"key\":7,\"set\":{\"name\":\"g\"}}\n"

static sluice_status upsert_as(st_graph *graph, const pf_id *operation, bool dry_run, sluice_error *err)
{
    const co_mutate_options options = {.path = "m.jsonl", .operation = *operation, .dry_run = dry_run};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new()};
    co_mutate_result result;
    return co_mutate_text(graph, &options, &executor, UPSERT, strlen(UPSERT), &result, err);
}

static sluice_status upsert_row(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    (void)f;
    return upsert_as(graph, operation, false, err);
}

static sluice_status try_upsert_row(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    (void)f;
    return upsert_as(graph, operation, true, err);
}

static sluice_status load_text(load_fixture *f, st_graph *graph, co_load_options options, sluice_error *err)
{
    co_load_result result;
    load_fixture_text(f, "seven.csv", "id,name\n7,g\n");
    options.max_errors = UINT64_MAX;
    PF_TRY(load_fixture_try(f, graph, "P=seven.csv", &options, &result, err));
    co_load_result_free(&result);
    return SLUICE_OK;
}

static sluice_status load_upsert(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    return load_text(f, graph, (co_load_options){.operation = *operation, .mode = CO_LOAD_UPSERT}, err);
}

static sluice_status load_insert(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    return load_text(f, graph, (co_load_options){.operation = *operation}, err);
}

static const matrix_writer *find_act(const char *name)
{
    static const matrix_writer own[] = {{.name = "upsert-row", .run = upsert_row},
                                        {.name = "upsert-row-dry", .run = try_upsert_row},
                                        {.name = "load-upsert-row", .run = load_upsert},
                                        {.name = "load-row", .run = load_insert}};
    const struct {
        const matrix_writer *acts;
        size_t count;
    } lists[] = {{own, sizeof own / sizeof *own}, {matrix_writers, matrix_writer_count}, {matrix_more, MATRIX_MORE}};
    for (size_t k = 0; k < sizeof lists / sizeof *lists; k++)
        for (size_t i = 0; i < lists[k].count; i++)
            if (strcmp(lists[k].acts[i].name, name) == 0)
                return &lists[k].acts[i];
    fail_msg("there is no act %s", name);
    return NULL;
}

static load_fixture clone_disk(const load_fixture *base, const pf_sim_disk *disk)
{
    sluice_error err = {0};
    load_fixture f = {.folder = base->folder};
    ASSERT_OK(pf_sim_disk_clone(disk, 1, &f.disk, &err));
    return f;
}

/* Cuts the power. */
static bool survives(const matrix_writer *act, load_fixture *f)
{
    char *(*see)(load_fixture *) = act->copies ? matrix_see_copy : matrix_see;
    load_fixture copy = clone_disk(f, f->disk); /* reading it syncs names */
    char *before = see(&copy);
    pf_sim_disk_free(copy.disk);
    pf_sim_power_loss(f->disk, PF_SIM_LOSE_ALL);
    char *after = see(f);
    bool same = strcmp(before, after) == 0;
    free(before);
    free(after);
    return same;
}

/* Returns the number of answers that the power loss made false. */
static unsigned retry_on(const load_fixture *base, const pf_sim_disk *disk, const matrix_writer *second,
                         const pf_id *operation)
{
    const pf_id ids[] = {*operation, pf_id_new()};
    unsigned wrong = 0;
    for (unsigned i = 0; i < 2; i++) {
        sluice_error err = {0};
        load_fixture f = clone_disk(base, disk);
        st_graph *graph = load_fixture_open(&f);
        sluice_status status = matrix_perform(second, &f, graph, &ids[i], &err);
        pf_sim_kill(st_graph_volume(graph)); /* closing must not be what flushes it */
        st_graph_close(graph);
        if (status != SLUICE_OK && status != SLUICE_KEY_CONFLICT && status != SLUICE_IDEMPOTENCY_CONFLICT &&
            status != SLUICE_ALREADY_EXISTS && status != SLUICE_NOT_FOUND && status != SLUICE_CONSTRAINT_CHECK)
            fail_msg("%s: %s", second->name, err.text);
        if (!survives(second, &f)) {
            print_error("%s with %s id: %s is not durable\n", second->name, i ? "a new" : "the same",
                        sluice_status_name(status));
            wrong++;
        }
        pf_sim_disk_free(f.disk);
    }
    return wrong;
}

static unsigned retry_after_each_death(const load_fixture *base, const matrix_writer *first,
                                       const matrix_writer *second)
{
    sluice_error err = {0};
    const pf_id operation = pf_id_new();
    recording deaths = {0};
    load_fixture ready;
    unsigned windows = 0, wrong = 0;
    matrix_prepare(base, first, &ready);
    pf_sim_power_loss(ready.disk, PF_SIM_KEEP_ALL);
    st_graph *graph = load_fixture_open(&ready);
    recording_begin(&deaths, ready.disk);
    ASSERT_OK(matrix_perform(first, &ready, graph, &operation, &err));
    recording_end(&deaths);
    st_graph_close(graph);
    for (uint32_t i = 0; i < deaths.count; i++) {
        load_fixture f = clone_disk(base, deaths.disks[i]);
        if (!survives(first, &f)) {
            windows++;
            wrong += retry_on(base, deaths.disks[i], second, &operation);
        }
        pf_sim_disk_free(f.disk);
    }
    if (windows == 0 && !pf_sim_ntfs_is_default()) /* there a ref is durable as soon as it has its name */
        fail_msg("%s is never visible before it is durable", first->name);
    recording_free(&deaths);
    pf_sim_disk_free(ready.disk);
    return wrong;
}

static int make_base(void **state)
{
    static load_fixture base;
    matrix_base(&base);
    *state = &base;
    return 0;
}

static int free_base(void **state)
{
    load_fixture *base = *state;
    base->graph = load_fixture_open(base);
    load_fixture_free(base);
    return 0;
}

static void a_repeated_request_answers_from_durable_state(void **state)
{
    static const char *const more[] = {"upsert-row", "init", "backup", "backup-again"};
    unsigned wrong = 0;
    for (unsigned i = 0; i < matrix_writer_count; i++)
        if (!matrix_writers[i].unseen && !matrix_writers[i].dead && every_disk_wanted(&matrix_writers[i]))
            wrong += retry_after_each_death(*state, &matrix_writers[i], &matrix_writers[i]);
    for (size_t i = 0; i < sizeof more / sizeof *more; i++)
        wrong += retry_after_each_death(*state, find_act(more[i]), find_act(more[i]));
    assert_int_equal(wrong, 0);
}

static void another_request_that_finds_its_work_done_answers_from_durable_state(void **state)
{
    static const char *const pairs[][2] = {{"three-way", "merge-delete"},
                                           {"upsert-row", "upsert-row-dry"},
                                           {"upsert-row", "load-upsert-row"},
                                           {"upsert-row", "load-row"}};
    unsigned wrong = 0;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
        wrong += retry_after_each_death(*state, find_act(pairs[i][0]), find_act(pairs[i][1]));
    assert_int_equal(wrong, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_repeated_request_answers_from_durable_state),
        cmocka_unit_test(another_request_that_finds_its_work_done_answers_from_durable_state),
    };
    return cmocka_run_group_tests(tests, make_base, free_base);
}

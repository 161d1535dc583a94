/*
 * Every act of the recovery matrix on NTFS's rules, while another handle keeps the graph's files open and mapped. The crash
 * sweeps have no such bystander.
 */
#include "acts.h"
#include "coord/gc/gc.h"
#include "store/read/snapshot.h"

#include <stdlib.h>
#include <string.h>

static sluice_error err;

static sluice_status scan_branch(void *graph, const char *name, uint64_t incarnation, sluice_error *error)
{
    st_snapshot *snapshot = NULL;
    const st_type_def *type = NULL;
    const st_batch *batch = NULL;
    st_scan *scan = NULL;
    (void)incarnation, (void)error;
    ASSERT_OK(st_snapshot_open(graph, name, NULL, &snapshot, &err));
    ASSERT_OK(st_snapshot_type(snapshot, "P", &type, &err));
    ASSERT_OK(st_scan_open_kept(snapshot, type, NULL, 0, true, &scan, &err));
    do
        ASSERT_OK(st_scan_next(scan, &batch, &err));
    while (batch);
    st_scan_close(scan);
    st_snapshot_close(snapshot);
    return SLUICE_OK;
}

/* It pins nothing, but keeps what it has read. */
static st_graph *open_bystander(load_fixture *f)
{
    st_graph *graph = load_fixture_open(f);
    ASSERT_OK(st_ref_list(graph, scan_branch, graph, &err));
    return graph;
}

static co_gc_report collect(st_graph *graph)
{
    co_gc_report report;
    ASSERT_OK(co_gc_with(graph, &(co_gc_options){.keep = 1}, &report, &err));
    return report;
}

static uint64_t files_in(const load_fixture *f, const char *folder)
{
    load_fixture looking = *f;
    looking.graph = load_fixture_open(&looking);
    const uint64_t count = load_fixture_files(&looking, folder);
    st_graph_close(looking.graph);
    return count;
}

static const matrix_writer *act_at(unsigned i)
{
    return i < matrix_writer_count ? &matrix_writers[i] : &matrix_more[i - matrix_writer_count];
}

static void run_named(load_fixture *f, const char *name)
{
    unsigned i = 0;
    while (strcmp(act_at(i)->name, name) != 0)
        assert_true(++i < matrix_writer_count + MATRIX_MORE);
    matrix_do_writer(f, act_at(i));
}

static void a_bystander_changes_the_result_of_no_act(void **state)
{
    load_fixture base, alone, watched;
    (void)state;
    matrix_base(&base);
    for (unsigned i = 0; i < matrix_writer_count + MATRIX_MORE; i++) {
        matrix_prepare(&base, act_at(i), &alone);
        matrix_copy(&alone, 1, &watched);
        st_graph *bystander = open_bystander(&watched);
        matrix_do_writer(&alone, act_at(i));
        matrix_do_writer(&watched, act_at(i));
        if (act_at(i)->blocks)
            matrix_take_away(&watched);
        matrix_do(&watched, matrix_collect);
        char *expected = matrix_see(&alone), *seen = matrix_see(&watched);
        assert_string_equal(seen, expected);
        st_graph_close(bystander);
        matrix_expect_nothing_left(&watched);
        assert_int_equal(files_in(&watched, "trash"), 0);
        free(expected);
        free(seen);
        pf_sim_disk_free(alone.disk);
        pf_sim_disk_free(watched.disk);
    }
    base.graph = load_fixture_open(&base);
    load_fixture_free(&base);
}

static void gc_reports_mapped_files_and_deletes_them_later(void **state)
{
    load_fixture f;
    (void)state;
    matrix_base(&f);
    matrix_diverge(&f);
    run_named(&f, "branch-delete");
    run_named(&f, "checkpoint-delete");
    run_named(&f, "load");
    st_graph *bystander = open_bystander(&f);
    MATRIX_DO(&f, "load", "G", "P=new.csv", "K=edges.csv", "--mode", "overwrite");
    run_named(&f, "purge");
    f.graph = load_fixture_open(&f);
    const co_gc_report first = collect(f.graph), second = collect(f.graph);
    assert_true(first.in_use > 0 && first.files >= first.in_use);
    assert_true(second.in_use == first.in_use && second.files == 0);
    assert_int_equal(collect(bystander).in_use, 0); /* a handle gives up its own mappings */
    st_graph_close(bystander);
    assert_int_equal(load_fixture_files(&f, "trash"), 0);
    load_fixture_free(&f);
}

/* The bystander has the branch's log open, so its directory cannot be moved and is removed file by file. */
static void gc_of_a_branch_in_use_may_end_at_any_call(void **state)
{
    load_fixture base, f;
    co_gc_report report;
    bool died = true;
    (void)state;
    matrix_base(&base);
    matrix_diverge(&base);
    for (uint64_t step = 2; died; step++) {
        matrix_copy(&base, step, &f);
        st_graph *bystander = open_bystander(&f);
        run_named(&f, "branch-delete");
        char *expected = matrix_see(&f);
        st_graph *graph = load_fixture_open(&f);
        pf_volume *volume = st_graph_volume(graph);
        ASSERT_FAILS(SLUICE_LIVE_WRITER_CONTENTION, pf_publish(volume, "branches/2", "moved", &err));
        pf_sim_crash_at(volume, step / 2, false, step % 2 ? PF_SIM_POWER_LOSS : PF_SIM_DIE, PF_SIM_RANDOM);
        sluice_status status = co_gc(graph, false, &report, &err);
        died = pf_sim_is_dead(volume);
        assert_true(died || status == SLUICE_OK);
        st_graph_close(graph);
        st_graph_close(bystander);
        matrix_expect_whole(&f);
        matrix_expect_nothing_left(&f);
        char *seen = matrix_see(&f);
        assert_string_equal(seen, expected);
        assert_int_equal(files_in(&f, "branches"), files_in(&f, "branches/1"));
        free(expected);
        free(seen);
        pf_sim_disk_free(f.disk);
    }
    base.graph = load_fixture_open(&base);
    load_fixture_free(&base);
}

int main(void)
{
#if SLUICE_FAILPOINTS
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bystander_changes_the_result_of_no_act),
        cmocka_unit_test(gc_reports_mapped_files_and_deletes_them_later),
        cmocka_unit_test(gc_of_a_branch_in_use_may_end_at_any_call),
    };
    return setenv("SLUICE_SIM_NTFS", "1", 1) == 0 ? cmocka_run_group_tests(tests, NULL, NULL) : 1;
#else
    return 77;
#endif
}

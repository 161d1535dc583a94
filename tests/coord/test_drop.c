/* Dropping control records and the metadata of commits, and deltas in control/, on a simulated disk. */
#include "adapters/merge/merge.h"
#include "coord/backup/backup_job.h"
#include "coord/backup/copied_tails.h"
#include "coord/backup/uncopied.h"
#include "coord/branch/branch.h"
#include "coord/commit/append.h"
#include "coord/control/checkpoint.h"
#include "coord/gc/gc.h"
#include "die.h"
#include "platform/failpoint.h"
#include "store/graph/fingerprints.h"
#include "store/graph/internal.h"
#include "store/log/horizon.h"
#include "store/state/ancestry.h"
#include "tests/support/graph_fixture.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const co_gc_options drop = {.keep = 1, .drop_metadata = true};
static sluice_error err;

static void skip_days(int64_t days)
{
    pf_sim_world_advance(pf_sim_world_now() + days * 86400 * 1000000000);
}

static st_log *log_of(st_graph *graph, const char *branch)
{
    uint64_t incarnation = 0;
    st_log *log = NULL;
    ASSERT_OK(st_ref_read(graph, branch, &incarnation, &err));
    ASSERT_OK(st_graph_log(graph, incarnation, &log, &err));
    ASSERT_OK(st_log_refresh(log, &err));
    return log;
}

static void rotate(st_graph *graph, const char *branch)
{
    ASSERT_OK(co_rotate_log(graph, log_of(graph, branch), &err));
}

/* A commit without rows, so that no later state refers to its segment. */
static co_receipt commit(st_graph *graph, const char *branch)
{
    graph_fixture fixture = {.graph = graph, .log = log_of(graph, branch)};
    st_view *head = fixture_head(&fixture);
    st_delta delta;
    fixture.schema_identity = head->schema_identity;
    st_view_free(head);
    ASSERT_OK(lk_lockfile_open(st_graph_volume(graph), "branches/1/locks", &fixture.locks, &err));
    fixture_delta(&fixture, &delta);
    ASSERT_OK(fixture_publish(&fixture, (st_delta *[]){&delta}, 1, &err));
    const co_receipt receipt = {.commit = delta.commit.id, .generation = st_log_end(fixture.log).number};
    st_delta_free(&delta);
    lk_lockfile_close(fixture.locks);
    return receipt;
}

static void create_branch(st_graph *graph, const char *name, const char *from)
{
    const co_branch_request request = {.name = name, .from = from, .operation = pf_id_new()};
    ASSERT_OK(co_branch_create(graph, &request, &(co_branch_receipt){0}, &err));
}

static void delete_branch(st_graph *graph, const char *name)
{
    const co_branch_request request = {.name = name, .operation = pf_id_new()};
    ASSERT_OK(co_branch_delete(graph, &request, &(co_branch_receipt){0}, &err));
}

static sluice_status set_checkpoint(st_graph *graph, const char *name, bool creates)
{
    const co_checkpoint_request request = {.name = name, .operation = pf_id_new()};
    return (creates ? co_checkpoint_create : co_checkpoint_delete)(graph, &request, &(co_checkpoint_receipt){0}, &err);
}

static void add_receipts(st_graph *graph, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        ASSERT_OK(set_checkpoint(graph, "brief", i % 2 == 0));
}

static co_gc_report collect(st_graph *graph, const co_gc_options *options)
{
    co_gc_report report;
    ASSERT_OK(co_gc_with(graph, options, &report, &err));
    assert_int_equal(report.damaged, 0);
    return report;
}

static sluice_status count_entry(void *count, const char *name, pf_kind kind, sluice_error *unused)
{
    (void)name, (void)kind, (void)unused;
    ++*(unsigned *)count;
    return SLUICE_OK;
}

static unsigned count_files(st_graph *graph, const char *directory)
{
    unsigned count = 0;
    ASSERT_OK(pf_list_if_there(st_graph_volume(graph), directory, count_entry, &count, &err));
    return count;
}

static int make_disk(void **state)
{
    *state = toy_disk(70);
    return 0;
}

static int free_disk(void **state)
{
    pf_sim_disk_free(*state);
    pf_sim_world_remove();
    return 0;
}

/* ---- control/ ---- */

static void expect_same_state(st_graph *graph, st_graph *other)
{
    pf_buffer texts[2] = {0};
    ASSERT_OK(st_control_refresh(other, &err));
    ASSERT_OK(st_control_encode(&graph->now, &texts[0], &err));
    ASSERT_OK(st_control_encode(&other->now, &texts[1], &err));
    assert_int_equal(texts[0].length, texts[1].length);
    assert_memory_equal(texts[0].data, texts[1].data, texts[0].length);
    pf_buffer_free(&texts[0]);
    pf_buffer_free(&texts[1]);
}

static void expect_delta(st_graph *graph, st_graph *follower)
{
    st_record record = {0};
    ASSERT_OK(st_log_read(graph->control, graph->now_at, &record, &err));
    assert_in_range(record.manifest_length + record.attachments_length, 1, 900);
    st_record_free(&record);
    expect_same_state(graph, follower);
}

static void operations_write_deltas_that_every_handle_replays(void **state)
{
    st_graph *graph = toy_open(*state), *follower = toy_open(*state);
    char name[16];
    for (unsigned i = 0; i < 200; i++) {
        (void)snprintf(name, sizeof name, "c%u", i);
        ASSERT_OK(set_checkpoint(graph, name, true));
    }
    add_receipts(graph, 80);
    create_branch(graph, "b", NULL);
    expect_delta(graph, follower);
    pf_stat segment;
    ASSERT_OK(pf_stat_path(graph->volume, "branches/2/log/1.seg", &segment, &err));
    assert_in_range(segment.size, 1, 5 * ST_RECORD_ALIGN);
    ASSERT_OK(set_checkpoint(graph, "c7", false));
    expect_delta(graph, follower);
    delete_branch(graph, "b");
    expect_delta(graph, follower);
    for (uint64_t call = 1; call <= 8; call++) { /* a repair starts a segment, and may repeat a delta there */
        (void)snprintf(name, sizeof name, "c%u", 10 + (unsigned)call);
        st_graph *failing = toy_open(*state);
        pf_sim_fail_at(st_graph_volume(failing), call, EIO, 1);
        const bool deleted = set_checkpoint(failing, name, false) == SLUICE_OK || err.committed == SLUICE_TRUE;
        st_graph_close(failing);
        add_receipts(graph, 2);
        assert_int_equal(st_control_find_checkpoint(&graph->now, name) == NULL, deleted);
        expect_delta(graph, follower);
    }
    die_expect_whole(*state);
    st_graph_close(follower);
    st_graph_close(graph);
}

static void replace_ref(st_graph *graph, const char *name, uint64_t incarnation)
{
    char path[96] = "refs/";
    pf_buffer bytes = {0};
    st_ref_file_name(name, path + strlen(path));
    ASSERT_OK(pf_remove_if_there(graph->volume, path, &err));
    if (incarnation) {
        ASSERT_OK(st_ref_encode(name, incarnation, &bytes, &err));
        ASSERT_OK(st_make_file(graph->volume, path, bytes.data, bytes.length, &err));
    }
    pf_buffer_free(&bytes);
}

static void refs_are_checked_after_their_records_are_gone(void **state)
{
    st_graph *graph = toy_open(*state);
    create_branch(graph, "old", NULL);
    create_branch(graph, "parent", NULL);
    (void)commit(graph, "old");
    (void)commit(graph, "parent");
    create_branch(graph, "child", "parent");
    delete_branch(graph, "parent");
    for (unsigned round = 0; round < 5; round++) {
        add_receipts(graph, round % 2 ? 300 : 100);
        for (unsigned after_gc = 0; after_gc < 2; after_gc++) {
            st_graph *fresh = toy_open(*state);
            replace_ref(fresh, "old", 3);
            ASSERT_FAILS(SLUICE_CORRUPT, st_ref_read(fresh, "old", &(uint64_t){0}, &err));
            replace_ref(fresh, "old", 0);
            ASSERT_FAILS(SLUICE_CORRUPT, co_gc(fresh, false, &(co_gc_report){0}, &err));
            replace_ref(fresh, "old", 2);
            (void)collect(round % 2 ? fresh : graph, &(co_gc_options){0});
            assert_int_equal(count_files(graph, "control/log"), 1);
            st_graph_close(fresh);
        }
    }
    die_expect_whole(*state);
    st_graph_close(graph);
}

/* ---- metadata ---- */

/* Main's second segment has a checkpoint, and its first and third have nothing that is needed. */
static co_receipt make_history(pf_sim_disk *disk)
{
    st_graph *graph = toy_open(disk);
    rotate(graph, "main");
    const co_receipt kept = commit(graph, "main");
    ASSERT_OK(set_checkpoint(graph, "kept", true));
    for (unsigned i = 0; i < 2; i++) {
        rotate(graph, "main");
        (void)commit(graph, "main");
    }
    skip_days(29);
    (void)commit(graph, "main");
    (void)collect(graph, &drop);
    assert_int_equal(st_log_dropped_count(log_of(graph, "main")), 0); /* the receipts have not expired */
    skip_days(2);
    toy_writer toy = toy_of("A", 1, 2);
    ASSERT_OK(toy_write(graph, &toy, &(toy_options){0}, NULL, &err));
    assert_int_equal(count_files(graph, "branches/1/lineage"), 2);
    st_graph_close(graph);
    return kept;
}

static void expect_readable(st_graph *graph, const co_receipt *kept)
{
    st_snapshot *snapshot = NULL;
    char id[PF_ID_TEXT];
    pf_id_text(&kept->commit, id);
    assert_true(toy_holds(graph, "A", (int64_t[]){1, 2}, 2));
    ASSERT_OK(st_snapshot_open(graph, NULL, id, &snapshot, &err));
    st_snapshot_close(snapshot);
}

static void use_graph(void *disk)
{
    st_graph *graph = toy_open(disk);
    toy_writer toy = toy_of("B", 1, 1);
    const sluice_status status = toy_write(graph, &toy, &(toy_options){.wait_ms = 1}, NULL, NULL);
    assert_true(status == SLUICE_OK || status == SLUICE_LIVE_WRITER_CONTENTION);
    st_graph_close(graph);
    die_expect_whole(disk);
}

typedef enum event { KILL, LOSE_ALL, LOSE_SOME, FAIL, OTHER_USER, EVENTS } event;

static void schedule_fault(pf_volume *volume, uint64_t call, event kind)
{
    if (kind == FAIL)
        pf_sim_fail_at(volume, call, EIO, 1);
    else
        pf_sim_crash_at(volume, call, false, kind == KILL ? PF_SIM_DIE : PF_SIM_POWER_LOSS,
                        kind == LOSE_ALL ? PF_SIM_LOSE_ALL : PF_SIM_RANDOM);
}

/* Returns whether the call was reached. */
static bool interrupt(pf_sim_disk *origin, const co_receipt *kept, uint64_t call, event kind)
{
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(origin, call, &disk, &err));
    st_graph *graph = toy_open(disk);
    pf_volume *volume = st_graph_volume(graph);
    const uint64_t start = pf_sim_calls(volume);
    if (kind == OTHER_USER)
        pf_sim_interrupt_at(volume, call, use_graph, disk);
    else
        schedule_fault(volume, call, kind);
    assert_true(co_gc_with(graph, &drop, &(co_gc_report){0}, NULL) == SLUICE_OK || kind != OTHER_USER);
    const bool reached = pf_sim_calls(volume) - start >= call;
    st_graph_close(graph);

    if (kind == FAIL)
        die_recover(disk);
    graph = toy_open(disk);
    expect_readable(graph, kept);
    die_expect_whole(disk);
    (void)collect(graph, &drop);
    assert_true(st_log_dropped_count(log_of(graph, "main")) >= 2);
    assert_int_equal(pf_stat_path(graph->volume, "branches/1/lineage/3", &(pf_stat){0}, NULL), SLUICE_NOT_FOUND);
    assert_int_equal(count_files(graph, "control/log"), 1);
    st_graph_close(graph);
    pf_sim_power_loss(disk, PF_SIM_RANDOM);
    die_expect_whole(disk);
    pf_sim_disk_free(disk);
    return reached;
}

static void a_drop_survives_an_event_at_any_call(void **state)
{
    const co_receipt kept = make_history(*state);
    const uint64_t step = getenv("SLUICE_LONG") ? 1 : EVENTS;
    for (event kind = KILL; kind < EVENTS; kind++) {
        uint64_t call = 1 + kind % step;
        while (interrupt(*state, &kept, call, kind))
            call += step;
        assert_in_range(call, 30, 1000);
    }
}

static bool drop_meanwhile(void *graph, const co_backup_report *so_far)
{
    (void)so_far;
    (void)collect(graph, &drop);
    return true;
}

static void a_running_backup_and_an_old_handle_survive_a_drop(void **state)
{
    const co_receipt kept = make_history(*state);
    st_graph *graph = toy_open(*state), *source = toy_open(*state), *idle = toy_open(*state);
    st_log *stale = log_of(idle, "main");
    pf_volume *copy = NULL;
    ASSERT_OK(pf_sim_actor(*state, "copy", &copy, &err));
    ASSERT_OK(co_backup_on(source, copy, drop_meanwhile, graph, &(co_backup_report){0}, &err));
    assert_int_equal(st_log_dropped_count(log_of(graph, "main")), 2);
    assert_true(collect(graph, &(co_gc_options){0}).files >= 3);
    ASSERT_FAILS(SLUICE_NOT_FOUND, st_log_read_lineage(stale, kept.generation + 1, &(st_record){0}, &err));
    assert_non_null(strstr(err.message, "expired"));
    expect_readable(idle, &kept);
    st_graph_close(idle);
    st_graph_close(source);
    st_graph_close(graph);
}

static sluice_status drop_during_walk(void *other, const st_generation *generation, uint32_t index, bool *stop,
                                      sluice_error *unused)
{
    (void)generation, (void)index, (void)unused;
    (void)collect(other, &drop);
    *stop = false;
    return SLUICE_OK;
}

static void a_walk_survives_a_drop(void **state)
{
    (void)make_history(*state);
    st_graph *graph = toy_open(*state), *reader = toy_open(*state);
    ASSERT_OK(st_lineage_each(reader, log_of(reader, "main"), drop_during_walk, graph, &err));
    assert_int_equal(st_log_dropped_count(log_of(graph, "main")), 2);
    st_graph_close(reader);
    st_graph_close(graph);
}

static sluice_status drop_during_merge(void *context, uint64_t rows, sluice_error *unused)
{
    st_graph **graphs = context;
    (void)rows, (void)unused;
    (void)collect(graphs[1], &drop);
    (void)log_of(graphs[0], "main"); /* as any read of the merge may */
    return SLUICE_OK;
}

static void a_merge_does_not_mix_two_horizons(void **state)
{
    (void)make_history(*state);
    st_graph *graphs[] = {toy_open(*state), toy_open(*state)};
    toy_writer toy = toy_of("A", 3, 4);
    wk_executor executor = toy_executor();
    co_merge_result result = {0};
    const co_merge_options options = {.source = "main", .into = "b", .watch = {drop_during_merge, graphs}};
    create_branch(graphs[0], "b", NULL);
    (void)commit(graphs[0], "b");
    ASSERT_OK(toy_write(graphs[0], &toy, &(toy_options){0}, NULL, &err));
    ASSERT_OK(co_merge(graphs[0], &options, &executor, &result, &err));
    assert_int_equal(st_log_dropped_count(log_of(graphs[0], "main")), 2);
    assert_int_equal(result.inserted, 4);
    assert_int_equal(result.outcome, CO_MERGE_MERGED);
    co_merge_result_free(&result);
    st_graph_close(graphs[0]);
    st_graph_close(graphs[1]);
}

/* ---- copies that end at dropped records ---- */

/* Without a name, the source notes nothing, like one that is read-only. */
static sluice_status back_up(st_graph *graph, pf_sim_disk *disk, const char *directory, const char *name)
{
    pf_volume *copy = NULL;
    ASSERT_OK(pf_sim_actor(disk, directory, &copy, &err));
    return co_backup_run(graph, copy, NULL, (co_backup_hooks){.destination = name}, &(co_backup_report){0}, &err);
}

static void a_copy_that_lags_is_told_from_a_fork_with_other_names(void **state)
{
    pf_sim_disk *other = NULL;
    ASSERT_OK(pf_sim_disk_clone(*state, 1, &other, &err));
    st_graph *graph = toy_open(*state), *fork = toy_open(other);
    create_branch(graph, "b", NULL);
    create_branch(fork, "b", NULL);
    ASSERT_OK(back_up(graph, *state, "own", NULL));
    ASSERT_OK(back_up(fork, *state, "forked", NULL));
    delete_branch(graph, "b");
    for (unsigned i = 0; i < 2; i++) {
        add_receipts(graph, 140);
        (void)collect(graph, &(co_gc_options){0});
    }
    ASSERT_FAILS(SLUICE_ALREADY_EXISTS, back_up(graph, *state, "forked", NULL));
    ASSERT_OK(back_up(graph, *state, "own", NULL));
    st_graph_close(fork);
    st_graph_close(graph);
    pf_sim_disk_free(other);
}

static void evict_writers(st_graph *graph)
{
    pf_buffer writers = {0};
    st_fingerprints prints;
    for (uint64_t writer = 1; writer <= ST_WRITER_PRINTS_MAX; writer++)
        ASSERT_OK(st_fingerprints_add_writer(&writers, writer, 9, &err));
    ASSERT_OK(st_fingerprints_add_writer(&writers, 1, 5, &err));
    ASSERT_OK(st_control_restart(graph, &writers, PF_AT_ONCE, &err));
    ASSERT_OK(st_fingerprints_read(graph, &prints, &err));
    assert_int_equal(prints.writers.length, ST_WRITER_PRINTS_MAX * ST_WRITER_PRINT_BYTES);
    assert_true(st_fingerprints_have_writer(&prints, 1, 9) && !st_fingerprints_have_writer(&prints, 1, 10));
    st_fingerprints_free(&prints);
    pf_buffer_free(&writers);
}

static void a_note_outlives_fingerprints_and_no_fault_makes_it_accept_a_fork(void **state)
{
    pf_sim_disk *disk = NULL;
    ASSERT_OK(pf_sim_disk_clone(*state, 1, &disk, &err));
    st_graph *graph = toy_open(*state), *fork = toy_open(disk);
    (void)commit(fork, "main");
    ASSERT_OK(back_up(fork, *state, "forked", NULL));
    st_graph_close(fork);
    pf_sim_disk_free(disk);
    (void)commit(graph, "main");
    ASSERT_OK(back_up(graph, *state, "noted", "noted"));
    (void)commit(graph, "main");
    ASSERT_OK(back_up(graph, *state, "own", NULL));
    ASSERT_OK(back_up(graph, *state, "late", NULL));
    (void)commit(graph, "main");
    (void)make_history(*state);
    (void)collect(graph, &drop);
    ASSERT_FAILS(SLUICE_ALREADY_EXISTS, back_up(graph, *state, "forked", NULL));
    ASSERT_OK(back_up(graph, *state, "own", NULL));
    evict_writers(graph);
    ASSERT_FAILS(SLUICE_ALREADY_EXISTS, back_up(graph, *state, "late", NULL));
    ASSERT_OK(back_up(graph, *state, "noted", "noted"));
    for (unsigned i = 1; i < 64; i++) { /* so that the next note evicts one */
        char path[32];
        (void)snprintf(path, sizeof path, "cache/copied-%u", i);
        ASSERT_OK(st_make_file(graph->volume, path, NULL, 0, &err));
    }
    st_graph_close(graph);
    for (event kind = KILL; kind <= FAIL; kind++)
        for (uint64_t call = 1, reached = 1; reached; call++) {
            ASSERT_OK(pf_sim_disk_clone(*state, call, &disk, &err));
            co_backup_job job = {
                .source = toy_open(disk), .hooks.destination = "new", .report = &(co_backup_report){0}};
            ASSERT_OK(co_backup_take_cut(&job, &err));
            const uint64_t start = pf_sim_calls(job.source->volume);
            schedule_fault(job.source->volume, call, kind);
            co_backup_note_tails(&job);
            reached = pf_sim_calls(job.source->volume) - start >= call;
            assert_true(reached || call > 3);
            co_backup_end(&job);
            st_graph_close(job.source);
            graph = toy_open(disk);
            ASSERT_FAILS(SLUICE_ALREADY_EXISTS, back_up(graph, disk, "forked", "new"));
            ASSERT_OK(back_up(graph, disk, "own", "new"));
            st_graph_close(graph);
            pf_sim_disk_free(disk);
        }
}

static sluice_status count_commit(void *count, const co_uncopied *uncopied, sluice_error *unused)
{
    (void)uncopied, (void)unused;
    ++*(unsigned *)count;
    return SLUICE_OK;
}

static void commits_that_the_copy_has_dropped_are_not_uncopied(void **state)
{
    pf_sim_disk *disk = NULL;
    st_graph *copy = toy_open(*state);
    for (unsigned i = 0; i < 5; i++)
        (void)commit(copy, "main");
    ASSERT_OK(pf_sim_disk_clone(*state, 1, &disk, &err));
    st_graph *graph = toy_open(disk);
    (void)commit(copy, "main");
    (void)make_history(*state);
    (void)collect(copy, &drop);
    assert_int_equal(st_log_known_until(log_of(copy, "main"), 7), 0);
    for (unsigned own = 0; own < 20; own++) { /* until it is longer than the copy */
        unsigned count = 0;
        ASSERT_OK(co_graph_list_uncopied(graph, copy, count_commit, &count, &err));
        assert_int_equal(count, own);
        (void)commit(graph, "main");
    }
    st_graph_close(graph);
    st_graph_close(copy);
    pf_sim_disk_free(disk);
}

static sluice_status encode_state(void *graph, pf_buffer *manifest, pf_buffer *notes, sluice_error *error)
{
    (void)notes;
    return st_control_encode(&((st_graph *)graph)->now, manifest, error);
}

static void a_copy_older_than_all_fingerprints_must_lose_no_name(void **state)
{
    st_graph *graph = toy_open(*state);
    ASSERT_OK(set_checkpoint(graph, "kept", true));
    ASSERT_OK(back_up(graph, *state, "fewer", NULL));
    ASSERT_OK(set_checkpoint(graph, "gone", true));
    ASSERT_OK(back_up(graph, *state, "more", NULL));
    ASSERT_OK(set_checkpoint(graph, "gone", false));
    ASSERT_OK(st_log_restart(graph->control, &(st_opening_source){graph, encode_state}, &err)); /* keeps none */
    add_receipts(graph, 2);
    ASSERT_OK(st_control_restart(graph, NULL, PF_AT_ONCE, &err));
    ASSERT_FAILS(SLUICE_ALREADY_EXISTS, back_up(graph, *state, "more", NULL));
    ASSERT_OK(back_up(graph, *state, "fewer", NULL));
    st_graph_close(graph);
}

/* ---- branches that are merged into another one than main ---- */

/* Returns the outcome, or 100 plus the error. */
static unsigned merge_branch(st_graph *graph, const char *source, const char *into)
{
    co_merge_result result = {0};
    wk_executor executor = toy_executor();
    const sluice_status status =
        co_merge(graph, &(co_merge_options){.source = source, .into = into}, &executor, &result, &err);
    const unsigned outcome = status == SLUICE_OK ? (unsigned)result.outcome : 100 + (unsigned)status;
    co_merge_result_free(&result);
    return outcome;
}

/* Also merges its work into `also`, unless that is NULL. */
static unsigned run_agent(st_graph *graph, const char *from, const char *into, const char *also)
{
    create_branch(graph, "agent", from);
    (void)commit(graph, "agent");
    unsigned outcome = merge_branch(graph, "agent", into);
    outcome += also ? 1000 * merge_branch(graph, "agent", also) : 0;
    delete_branch(graph, "agent");
    return outcome;
}

/* An agent and its own branch merge each other, and one of them or both are merged into `into` or `also`. */
static unsigned run_team(st_graph *graph, const char *into, const char *also, uint64_t random)
{
    unsigned outcome = 0;
    create_branch(graph, "agent", into);
    (void)commit(graph, "agent");
    create_branch(graph, "member", fixture_below(&random, 2) ? "agent" : into);
    for (unsigned step = 0; step < 5; step++) {
        const bool of_agent = fixture_below(&random, 2);
        const char *source = of_agent ? "agent" : "member", *target = of_agent ? "member" : "agent";
        (void)commit(graph, source);
        if (step == 4 || fixture_below(&random, 3) == 0)
            target = fixture_below(&random, 4) ? into : also;
        outcome = 7 * outcome + merge_branch(graph, source, target);
    }
    delete_branch(graph, "member");
    delete_branch(graph, "agent");
    return outcome;
}

static void a_branch_that_only_receives_merges_expires(void **state)
{
    st_graph *graph = toy_open(*state);
    create_branch(graph, "staging", NULL);
    for (uint64_t i = 1; i <= 6; i++)
        (void)run_team(graph, "staging", "staging", i);
    for (unsigned i = 0; i < 6; i++)
        (void)run_agent(graph, "staging", "staging", NULL);
    (void)collect(graph, &(co_gc_options){.drop_metadata = true});
    assert_null(st_control_find_boundary(&graph->now, 2));
    (void)collect(graph, &(co_gc_options){.keep = 4, .drop_metadata = true});
    assert_int_equal(count_files(graph, "branches"), 2 + 4);
    (void)collect(graph, &drop);
    assert_int_equal(count_files(graph, "branches"), 2 + 1);
    ASSERT_OK(st_control_refresh(graph, &err));
    const st_boundary *boundary = st_control_find_boundary(&graph->now, 2);
    assert_int_equal(boundary->below, st_log_end(log_of(graph, "staging")).number - 1); /* the last agent's fork */
    assert_int_equal(boundary->kept_count, 0);
    assert_int_equal(merge_branch(graph, "staging", "main"), CO_MERGE_FAST_FORWARD);
    st_graph_close(graph);
    die_expect_whole(*state);
}

static void a_merge_into_a_branch_neither_reads_nor_names_earlier_merges(void **state)
{
    st_graph *graph = toy_open(*state);
    st_snapshot *source = NULL, *target = NULL;
    st_history histories[2] = {0};
    create_branch(graph, "staging", NULL);
    for (unsigned i = 0; i < 10; i++) {
        st_record record = {0};
        st_generation generation = {0};
        assert_int_equal(run_agent(graph, "staging", "staging", NULL), CO_MERGE_FAST_FORWARD);
        st_log *log = log_of(graph, "staging");
        ASSERT_OK(st_generation_read(log, st_log_end(log).number, &record, &generation, &err));
        assert_int_equal(generation.commits->merged_count, 2);
        st_generation_free(&generation);
        st_record_free(&record);
    }
    create_branch(graph, "last", "staging");
    (void)commit(graph, "last");
    ASSERT_OK(st_snapshot_open(graph, "last", NULL, &source, &err));
    ASSERT_OK(st_snapshot_open(graph, "staging", NULL, &target, &err));
    ASSERT_OK(st_histories_for_merge(graph, st_snapshot_view(source), st_snapshot_view(target), &histories[0],
                                     &histories[1], &err));
    assert_int_equal(histories[0].count + histories[1].count, 4);
    assert_int_equal(merge_branch(graph, "last", "main"), CO_MERGE_FAST_FORWARD);
    assert_int_equal(merge_branch(graph, "main", "staging"), CO_MERGE_FAST_FORWARD);
    assert_int_equal(merge_branch(graph, "last", "staging"), CO_MERGE_UP_TO_DATE);
    st_history_free(&histories[0]);
    st_history_free(&histories[1]);
    st_snapshot_close(source);
    st_snapshot_close(target);
    st_graph_close(graph);
}

static void forgetting_survives_a_fault_at_any_call_and_spares_a_merge_base(void **state)
{
    st_graph *graph = toy_open(*state);
    create_branch(graph, "staging", NULL);
    create_branch(graph, "other", NULL);
    (void)run_agent(graph, "staging", "staging", "other");
    (void)run_agent(graph, "staging", "staging", NULL);
    (void)commit(graph, "staging");
    (void)commit(graph, "other");
    st_graph_close(graph);
    for (uint64_t call = 1, reached = 1; reached; call += getenv("SLUICE_LONG") ? 1 : 5) {
        pf_sim_disk *disk = NULL;
        ASSERT_OK(pf_sim_disk_clone(*state, call, &disk, &err));
        graph = toy_open(disk);
        const uint64_t start = pf_sim_calls(graph->volume);
        schedule_fault(graph->volume, call, (event)(call % (FAIL + 1)));
        (void)co_gc_with(graph, &drop, &(co_gc_report){0}, NULL);
        reached = pf_sim_calls(graph->volume) - start >= call;
        st_graph_close(graph);
        die_recover(disk);
        die_expect_whole(disk);
        graph = toy_open(disk);
        (void)collect(graph, &drop);
        assert_int_equal(count_files(graph, "branches"), 4);
        assert_true(st_is_forgotten(&graph->now, 5));
        assert_int_equal(merge_branch(graph, "staging", "other"), CO_MERGE_MERGED);
        st_graph_close(graph);
        pf_sim_disk_free(disk);
    }
}

#if SLUICE_FAILPOINTS
static void forget_later_branch(void *disk, pf_failpoint point)
{
    if (point != PF_FP_ARM_BEFORE_SIDE_FILE)
        return;
    pf_failpoints_watch(NULL, NULL);
    st_graph *graph = toy_open(disk);
    (void)run_agent(graph, "staging", "staging", NULL);
    (void)commit(graph, "staging");
    (void)collect(graph, &drop);
    assert_true(st_is_forgotten(&graph->now, 4));
    st_graph_close(graph);
}

static void a_branch_that_a_load_is_creating_is_not_forgotten(void **state)
{
    st_graph *graph = toy_open(*state);
    toy_writer toy = toy_of("A", 1, 2);
    create_branch(graph, "staging", NULL);
    pf_failpoints_watch(forget_later_branch, *state);
    ASSERT_OK(toy_write(graph, &toy, &(toy_options){.branch = "new", .creates = true}, NULL, &err));
    assert_int_equal(merge_branch(graph, "new", "staging"), CO_MERGE_MERGED);
    assert_int_equal(merge_branch(graph, "new", "staging"), CO_MERGE_UP_TO_DATE);
    assert_int_equal(toy.plans, 2);
    st_graph_close(graph);
    die_expect_whole(*state);
}
#endif

static void a_branch_is_forgotten_only_after_its_last_reader(void **state)
{
    st_graph *graph = toy_open(*state), *reader = toy_open(*state);
    st_snapshot *snapshot = NULL;
    create_branch(graph, "staging", NULL);
    create_branch(graph, "agent", "staging");
    (void)commit(graph, "agent");
    ASSERT_OK(st_snapshot_open(reader, "agent", NULL, &snapshot, &err));
    assert_int_equal(merge_branch(graph, "agent", "staging"), CO_MERGE_FAST_FORWARD);
    delete_branch(graph, "agent");
    (void)commit(graph, "staging");
    (void)collect(graph, &drop);
    assert_false(st_is_forgotten(&graph->now, 3));
    st_snapshot_close(snapshot);
    st_graph_close(reader);
    (void)collect(graph, &drop);
    assert_int_equal(count_files(graph, "branches"), 2);
    st_graph_close(graph);
}

static void a_gc_that_nobody_asked_for_expires_nothing(void **state)
{
    st_graph *graph = toy_open(*state);
    create_branch(graph, "staging", NULL);
    create_branch(graph, "agent", "staging");
    (void)commit(graph, "agent");
    (void)commit(graph, "agent");
    assert_int_equal(merge_branch(graph, "agent", "staging"), CO_MERGE_FAST_FORWARD);
    delete_branch(graph, "agent");
    assert_int_equal(collect(graph, &(co_gc_options){.keeps_merged = true}).generations, 0);
    st_graph_close(graph);
}

static void a_spared_branch_keeps_a_parent_without_commits(void **state)
{
    st_graph *graph = toy_open(*state);
    st_reach *bases = NULL, agent = {.incarnation = 4, .generation = 2};
    create_branch(graph, "team", NULL);
    create_branch(graph, "group", "team");
    assert_int_equal(run_agent(graph, "group", "main", NULL), CO_MERGE_FAST_FORWARD);
    delete_branch(graph, "group");
    delete_branch(graph, "team");
    (void)collect(graph, &(co_gc_options){.keeps_merged = true});
    st_graph_close(graph);
    graph = toy_open(*state);
    ASSERT_OK(st_commit_bases(graph, &agent, 1, &agent, &bases, &(uint32_t){0}, &err));
    free(bases);
    st_graph_close(graph);
}

/* ---- merge bases, compared with a twin that drops nothing ---- */

static const char *const names[] = {"main", "a", "b", "c"};
#define NAMES 4u

/* The bases of two places, as one number. */
static uint64_t sum_bases(st_graph *graph, const char *one, const char *at, const char *two)
{
    st_history histories[2] = {0};
    st_reach *bases = NULL;
    uint32_t count = 0;
    uint64_t sum = 0;
    for (unsigned i = 0; i < 2; i++) {
        st_snapshot *snapshot = NULL;
        ASSERT_OK(st_snapshot_open(graph, i ? two : one, i ? NULL : at, &snapshot, &err));
        ASSERT_OK(st_history_of(graph, st_snapshot_view(snapshot), &histories[i], &err));
        st_snapshot_close(snapshot);
    }
    ASSERT_OK(st_history_bases(graph, &histories[0], &histories[1], &bases, &count, &err));
    for (uint32_t i = 0; i < count; i++)
        sum = sum * 1000000 + bases[i].incarnation * 1000 + bases[i].generation;
    free(bases);
    st_history_free(&histories[0]);
    st_history_free(&histories[1]);
    return sum;
}

/* Returns the step's outcome. */
static unsigned take_step(st_graph *graph, uint64_t random, bool drops)
{
    const uint64_t kind = fixture_below(&random, 28), at = fixture_below(&random, NAMES);
    const char *one = names[at], *two = names[(at + 1 + fixture_below(&random, NAMES - 1)) % NAMES];
    if (kind < 3) {
        (void)commit(graph, one);
    } else if (kind < 5 && at > 0) {
        delete_branch(graph, one);
        create_branch(graph, one, kind == 3 ? two : NULL);
    } else if (kind == 4) {
        ASSERT_OK(set_checkpoint(graph, "kept", false));
        ASSERT_OK(set_checkpoint(graph, "kept", true));
    } else if (kind < 8) {
        (void)collect(graph, &(co_gc_options){.keep = 1, .drop_metadata = drops});
        skip_days(31);
    } else if (kind == 22) {
        return run_team(graph, one, two, random);
    } else if (kind >= 20) {
        return run_agent(graph, kind == 20 ? two : one, one, kind == 21 ? two : NULL);
    } else {
        const unsigned outcome = merge_branch(graph, two, one);
        rotate(graph, one);
        return outcome;
    }
    return 0;
}

static void merge_bases_stay_the_same(void **state)
{
    uint64_t dropped = 0, forgotten = 0;
    for (uint64_t seed = 1; seed <= (getenv("SLUICE_LONG") ? 30u : 2u); seed++) {
        pf_sim_disk *disks[2];
        st_graph *twins[2];
        uint64_t random = seed;
        for (unsigned i = 0; i < 2; i++) {
            ASSERT_OK(pf_sim_disk_clone(*state, seed, &disks[i], &err));
            twins[i] = toy_open(disks[i]);
            ASSERT_OK(set_checkpoint(twins[i], "kept", true));
            for (unsigned k = 1; k < NAMES; k++)
                create_branch(twins[i], names[k], NULL);
        }
        for (unsigned step = 0; step < 120; step++) {
            const uint64_t choice = fixture_random(&random);
            assert_int_equal(take_step(twins[0], choice, true), take_step(twins[1], choice, false));
            for (unsigned pair = step % 3; pair < NAMES * NAMES; pair += 3) {
                const char *one = names[pair / NAMES], *two = names[pair % NAMES], *at = one == two ? "kept" : NULL;
                assert_int_equal(sum_bases(twins[0], one, at, two), sum_bases(twins[1], one, at, two));
            }
        }
        dropped += st_log_dropped_count(log_of(twins[0], "main"));
        forgotten += st_forgotten_count(twins[0]);
        die_expect_whole(disks[0]);
        for (unsigned i = 0; i < 2; i++) {
            st_graph_close(twins[i]);
            pf_sim_disk_free(disks[i]);
        }
    }
    assert_in_range(dropped, 4, UINT32_MAX);
    assert_in_range(forgotten, 20, UINT32_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(operations_write_deltas_that_every_handle_replays, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(refs_are_checked_after_their_records_are_gone, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_drop_survives_an_event_at_any_call, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_running_backup_and_an_old_handle_survive_a_drop, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_walk_survives_a_drop, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_merge_does_not_mix_two_horizons, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_copy_that_lags_is_told_from_a_fork_with_other_names, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_note_outlives_fingerprints_and_no_fault_makes_it_accept_a_fork, make_disk,
                                        free_disk),
        cmocka_unit_test_setup_teardown(a_merge_into_a_branch_neither_reads_nor_names_earlier_merges, make_disk,
                                        free_disk),
        cmocka_unit_test_setup_teardown(forgetting_survives_a_fault_at_any_call_and_spares_a_merge_base, make_disk,
                                        free_disk),
        cmocka_unit_test_setup_teardown(commits_that_the_copy_has_dropped_are_not_uncopied, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_copy_older_than_all_fingerprints_must_lose_no_name, make_disk, free_disk),
#if SLUICE_FAILPOINTS
        cmocka_unit_test_setup_teardown(a_branch_that_a_load_is_creating_is_not_forgotten, make_disk, free_disk),
#endif
        cmocka_unit_test_setup_teardown(a_branch_is_forgotten_only_after_its_last_reader, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_branch_that_only_receives_merges_expires, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_gc_that_nobody_asked_for_expires_nothing, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(a_spared_branch_keeps_a_parent_without_commits, make_disk, free_disk),
        cmocka_unit_test_setup_teardown(merge_bases_stay_the_same, make_disk, free_disk)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

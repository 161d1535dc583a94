/*
 * A graph on the simulated object store. Writers, a maintainer, two collectors and a statement over all rows, which must
 * reserve its table, have small caches of their own. They
 * are interleaved at every request, and meet lost, late and repeated requests, long stops and deaths. The collectors
 * expire nearly all history and sometimes evict every lease. The graph must verify whenever it is looked at, its log
 * must agree with every answer given, and a last collection must leave no object that nothing names.
 *
 * In some histories the writers but one are threads of one process, whose small writes share swaps and may be cancelled.
 *
 * SLUICE_SIM_FIRST and SLUICE_SIM_HISTORIES choose the seeds.
 */
#include "adapters/maintain/maintain.h"
#include "adapters/mutate/mutate.h"
#include "adapters/query/query.h"
#include "adapters/revert/revert.h"
#include "coord/branch/branch.h"
#include "coord/files/objects.h"
#include "coord/gc/gc.h"
#include "site.h"
#include "store/bucket/bucket.h"
#include "store/read/key_text.h"
#include "store/state/summary.h"
#include "store/state/thin.h"
#include "tests/support/sample.h"
#include "tests/support/seeds.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITERS     3u
#define WRITES      12u
#define THREADS     6u /* writers instead, with as many writes in all */
#define KEYS        4u
#define STAGED_TEXT 70000u /* too much for a log record */

typedef struct outcome {
    int key; /* that it competes for; -1: none */
    sluice_truth committed;
    pf_id commit;
    unsigned in_log;
} outcome;

typedef struct history {
    sim_site site;
    uint32_t fault_one_in; /* 0: no faults */
    bool has_threads;
    unsigned writers, writing;
    outcome outcomes[WRITERS * WRITES];
} history;

static struct {
    unsigned committed, unknown, fenced, images, segments, shards, sweeps, thin_states, guests, cancelled;
} seen; /* over all histories */

static sim_request_fate on_request(void *context, const pf_object_request *request)
{
    history *run = context;
    bool swaps = request && request->if_match;
    seen.images += request && request->verb == PF_OBJECT_PUT && strncmp(request->key, ST_BUCKET_IMAGES, 4) == 0;
    seen.shards += request && request->verb == PF_OBJECT_GET && strstr(request->key, ST_SHARD_SUFFIX);
    const uint32_t slow_one_in = !swaps ? 40 : run->has_threads ? 3 : 8; /* members withdraw during a slow swap */
    site_sleep(run, pf_sim_world_now() + (below(slow_one_in) == 0 ? below(1500) : below(10)) * MS);
    if (run->fault_one_in == 0 || below(swaps ? run->fault_one_in : 4 * run->fault_one_in) > 0)
        return SIM_DELIVERED;
    return (sim_request_fate)(SIM_REQUEST_LOST + below(SIM_DEATH));
}

static st_graph *open_for_actor(history *run)
{
    const bool is_thread = run->has_threads && fibers_current(run->site.fibers) < THREADS - 1;
    return is_thread ? site_thread_graph(&run->site, on_request) : site_graph(&run->site, on_request);
}

static bool is_cancelled(void *deadline)
{
    return pf_deadline_passed(*(const pf_deadline *)deadline);
}

/* Judges a failure, and replaces a process that has died. True if it had. */
static bool after_call(history *run, st_graph **graph, sluice_status status, const sluice_error *err)
{
    if (sim_store_client_is_dead(st_bucket_objects(st_graph_volume(*graph)))) {
        st_graph_close(*graph);
        *graph = open_for_actor(run);
        return true;
    }
    seen.cancelled += status == SLUICE_CANCELLED;
    seen.fenced += status == SLUICE_FENCED;
    if (status == SLUICE_CORRUPT || status == SLUICE_INTERNAL || status == SLUICE_SUSPECT ||
        status == SLUICE_RECOVERY_REQUIRED ||
        ((status == SLUICE_IO || status == SLUICE_TIMEOUT) && run->fault_one_in == 0))
        fail_msg("seed %llu: %s", (unsigned long long)run->site.seed, err->text);
    return false;
}

static void append_record(pf_buffer *text, uint32_t number, int key, bool is_small)
{
    const uint32_t filler = is_small ? 1 + below(4000) : below(3) == 0 ? STAGED_TEXT : 1 + below(24000);
    const bool is_staged = filler == STAGED_TEXT || (!is_small && number % 2);
    sluice_error err = {0};
    ASSERT_OK(pf_buffer_append_format(text, &err,
                                      "{\"op\":\"upsert\",\"node\":\"K\",\"set\":{\"n\":%u,\"text\":\"%0*u\"}}\n",
                                      number, is_staged ? (int)STAGED_TEXT : 1, number));
    ASSERT_OK(pf_buffer_append_format(text, &err, "{\"op\":\"insert\",\"node\":\"Q\",\"set\":{\"n\":%u,", number));
    if (key >= 0)
        ASSERT_OK(pf_buffer_append_format(text, &err, "\"u\":%d,", key));
    ASSERT_OK(pf_buffer_append_format(text, &err, "\"text\":\"%0*u\"}}\n", (int)filler, number));
}

/* ---- the actors ---- */

/* Q has no key, so only the protocol keeps a write from being applied twice. K gets enough fragments for a summary. */
static void run_writer(void *context)
{
    history *run = context;
    uint32_t me = fibers_current(run->site.fibers);
    const uint32_t writes = WRITERS * WRITES / run->writers;
    st_graph *graph = open_for_actor(run);

    for (uint32_t number = me * writes; number < (me + 1) * writes; number++) {
        outcome *write = &run->outcomes[number];
        char message[16];
        pf_buffer text = {0};
        const co_mutate_options options = {.operation = below(2) ? pf_id_new() : (pf_id){{0}}, .message = message};
        (void)snprintf(message, sizeof message, "%u", number);
        write->key = below(4) == 0 ? (int)below(KEYS) : -1;
        append_record(&text, number, write->key, run->has_threads && below(12) > 0);
        for (unsigned tries = pf_id_is_nil(&options.operation) ? 1 : 3; tries > 0; tries--) {
            pf_deadline patience = run->has_threads && below(2) == 0 ? pf_deadline_in_ms(50 + below(400)) : PF_FOREVER;
            wk_executor executor = {
                .context = &patience, .workers = 1, .epoch = pf_id_new(), .own_epoch = true, .cancelled = is_cancelled};
            co_mutate_result result = {0};
            sluice_error err = {0};
            sluice_status status =
                co_mutate_text(graph, &options, &executor, (char *)text.data, text.length, &result, &err);
            bool died = after_call(run, &graph, status, &err);
            write->committed = died ? SLUICE_UNKNOWN : status == SLUICE_OK ? SLUICE_TRUE : err.committed;
            write->commit = result.receipt.commit;
            REQUIRE(died || status == SLUICE_OK || err.committed != SLUICE_TRUE);
            if (write->committed != SLUICE_UNKNOWN)
                break;
        }
        pf_buffer_free(&text);
    }
    st_graph_close(graph);
    run->writing--;
}

/* Rewrites the side branch and then reverts that, which names files again that gc may have taken. */
static sluice_status rewrite_and_revert(st_graph *graph, sluice_error *err)
{
    static const char text[] = "{\"op\":\"insert\",\"node\":\"Q\",\"set\":{\"n\":-1,\"text\":\"\"}}\n";
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    co_maintain_result rewritten = {0};
    co_mutate_result added;
    char place[PF_ID_TEXT];

    PF_TRY(
        co_mutate_text(graph, &(co_mutate_options){.branch = "side"}, &executor, text, sizeof text - 1, &added, err));
    PF_TRY(co_mutate_text(graph, &(co_mutate_options){.branch = "side"}, &executor, text, sizeof text - 1,
                          &(co_mutate_result){0}, err));
    sluice_status status = co_maintain_inline(
        graph, &(co_maintain_options){.kind = CO_OPTIMIZE, .branch = "side", .compression = ST_COMPRESSION_ON},
        &rewritten, err);
    co_maintain_result_free(&rewritten);
    PF_TRY(status);
    pf_id_text(&added.receipt.commit, place);
    return co_revert(graph, &(co_revert_request){.branch = "side", .to = place, .operation = pf_id_new()},
                     &(co_receipt){0}, err);
}

static sluice_status maintain_once(st_graph *graph, sluice_error *err)
{
    co_branch_request branch = {.name = "side", .operation = pf_id_new()};
    co_maintain_result result = {0};
    uint64_t incarnation;

    PF_TRY(st_bucket_refresh(st_graph_volume(graph), err));
    if (st_ref_read(graph, "side", &incarnation, NULL) != SLUICE_OK)
        return co_branch_create(graph, &branch, &(co_branch_receipt){0}, err);
    if (below(8) == 0)
        return co_branch_delete(graph, &branch, &(co_branch_receipt){0}, err);
    if (below(3) > 0)
        return rewrite_and_revert(graph, err);
    sluice_status status = co_maintain_inline(graph, &(co_maintain_options){.kind = CO_OPTIMIZE}, &result, err);
    co_maintain_result_free(&result);
    return status;
}

static void run_maintainer(void *context)
{
    history *run = context;
    st_graph *graph = site_graph(&run->site, on_request);
    while (run->writing > 0) {
        sluice_error err = {0};
        (void)after_call(run, &graph, maintain_once(graph, &err), &err);
        site_sleep(run, pf_sim_world_now() + below(300) * MS);
    }
    st_graph_close(graph);
}

/* Changes every row of K, so each writer's commit makes it lose. */
static void run_sweeper(void *context)
{
    static const char text[] = "MATCH (k:K) SET k.round = coalesce(k.round, 0) + 1";
    history *run = context;
    st_graph *graph = site_graph(&run->site, on_request);
    while (run->writing > 0) {
        sluice_error err = {0};
        co_query_result *result = NULL;
        sluice_status status = co_query_start(graph, text, sizeof text - 1, &(co_query_options){0}, &result, &err);
        seen.sweeps += status == SLUICE_OK && co_query_summary_of(result)->receipt.restarts > 0;
        co_query_close(result);
        REQUIRE(status != SLUICE_REBASE_EXHAUSTED);
        (void)after_call(run, &graph, status, &err);
        site_sleep(run, pf_sim_world_now() + below(8000) * MS);
    }
    st_graph_close(graph);
}

static sluice_status collect(st_graph *graph, uint64_t keep, bool evicts, sluice_error *err)
{
    co_gc_report report;
    assert_int_equal(setenv("SLUICE_LEASE_SECONDS", evicts ? "0" : "5", 1), 0); /* read before its first request */
    sluice_status status = co_gc_with(graph, &(co_gc_options){.keep = keep}, &report, err);
    seen.segments += (unsigned)report.segments;
    return status;
}

static sluice_status open_shard(void *graph, const char *path, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(pf_open(st_graph_volume(graph), path, PF_READ, &file, err));
    return pf_close(file, err);
}

static sluice_status check_shards(void *graph, uint64_t incarnation, sluice_error *err)
{
    return st_summaries_objects(graph, incarnation, open_shard, graph, err);
}

static void count_thin_state(st_graph *graph)
{
    sluice_error err = {0};
    st_snapshot *snapshot = NULL;
    const st_type_def *type = NULL;
    st_table_reader *reader = NULL;

    ASSERT_OK(st_snapshot_open(graph, NULL, NULL, &snapshot, &err));
    ASSERT_OK(st_snapshot_type(snapshot, "K", &type, &err));
    ASSERT_OK(st_table_reader_get(snapshot, type->table, &reader, &err));
    const st_table_list *list = st_table_reader_list(reader);
    seen.thin_states += st_edit_borrows(&(st_edit){.adds = list->fragments, .add_count = list->count});
    st_snapshot_close(snapshot);
}

/* No other actor runs meanwhile. */
static void verify(history *run)
{
    sluice_error err = {0};
    st_graph *graph = site_graph(&run->site, NULL);
    site_verify(&run->site, graph);
    ASSERT_OK(st_branch_list(graph, check_shards, graph, &err));
    if (st_thin_is_forced())
        count_thin_state(graph);
    st_graph_close(graph);
}

static void run_collector(void *context)
{
    history *run = context;
    st_graph *graph = site_graph(&run->site, on_request);
    while (run->writing > 0) {
        sluice_error err = {0};
        (void)after_call(run, &graph, collect(graph, below(4) ? 1 : 3, below(4) == 0, &err), &err);
        if (below(6) == 0)
            verify(run);
        site_sleep(run, pf_sim_world_now() + below(1000) * MS);
    }
    st_graph_close(graph);
}

/* ---- the verdict ---- */

static void check_commit(history *run, const st_commit *commit)
{
    unsigned long number = strtoul(commit->message, NULL, 10);
    REQUIRE(number < (unsigned long)WRITERS * WRITES);
    outcome *write = &run->outcomes[number];
    REQUIRE(++write->in_log == 1 && write->committed != SLUICE_FALSE);
    REQUIRE(write->committed != SLUICE_TRUE || pf_id_equal(&write->commit, &commit->id));
}

static bool has_key(st_snapshot *snapshot, unsigned number)
{
    sluice_error err = {0};
    const st_type_def *type = NULL;
    st_table_reader *reader = NULL;
    st_key_values key;
    char text[16];
    bool found = false;

    (void)snprintf(text, sizeof text, "%u", number);
    ASSERT_OK(st_snapshot_type(snapshot, "K", &type, &err));
    ASSERT_OK(st_table_reader_get(snapshot, type->table, &reader, &err));
    ASSERT_OK(st_key_parse(type, text, &key, &err));
    ASSERT_OK(st_table_find_key(reader, key.columns, key.count, 0, &found, &(uint32_t){0}, &(uint64_t){0}, &err));
    st_key_values_free(&key);
    return found;
}

static void check_log(history *run, st_graph *graph)
{
    sluice_error err = {0};
    st_log *log = NULL;
    st_snapshot *snapshot = NULL;
    unsigned owners[KEYS] = {0}, rows = 0, keys = 0;

    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    for (uint64_t number = 2; number <= st_log_end(log).number; number++) {
        st_record record = {0};
        st_generation generation = {0};
        ASSERT_OK(st_log_read_lineage(log, number, &record, &err));
        ASSERT_OK(st_generation_decode(&record, &generation, &err));
        const st_commit *commit = &generation.commits[0];
        for (uint32_t i = 0; i < generation.commit_count && strcmp(commit->kind, "mutate") == 0; i++) {
            check_commit(run, &generation.commits[i]);
            keys++;
        }
        seen.guests += generation.commit_count - 1;
        REQUIRE(strcmp(commit->kind, "query") != 0 || commit->updated == keys);
        st_generation_free(&generation);
        st_record_free(&record);
    }
    for (const outcome *write = run->outcomes; write < run->outcomes + WRITERS * WRITES; write++) {
        REQUIRE(write->in_log || write->committed != SLUICE_TRUE);
        REQUIRE(write->key < 0 || (owners[write->key] += write->in_log) <= 1);
        rows += write->in_log;
        seen.unknown += write->committed == SLUICE_UNKNOWN;
    }
    seen.committed += rows;
    ASSERT_OK(st_snapshot_open(graph, NULL, NULL, &snapshot, &err));
    REQUIRE(st_view_table(st_snapshot_view(snapshot), ST_FIRST_TABLE)->rows == rows);
    for (unsigned number = 0; number < WRITERS * WRITES; number++)
        REQUIRE(has_key(snapshot, number) == run->outcomes[number].in_log);
    st_snapshot_close(snapshot);
}

static void check_no_garbage(history *run, st_graph *graph)
{
    sluice_error err = {0};
    co_objects objects = {0};
    co_records records = {0};
    st_control control = {0};
    uint64_t end;

    (void)co_branch_delete(graph, &(co_branch_request){.name = "side", .operation = pf_id_new()},
                           &(co_branch_receipt){0}, NULL);
    ASSERT_OK(collect(graph, 1, true, &err));
    ASSERT_OK(co_objects_list(graph, NULL, &objects, &err));
    ASSERT_OK(st_control_read(graph, &control, &err));
    ASSERT_OK(co_objects_mark_kept(graph, &objects, &records, ST_MAIN_INCARNATION,
                                   st_control_find_boundary(&control, ST_MAIN_INCARNATION), UINT64_MAX, &end, &err));
    ASSERT_OK(co_objects_mark_shards(graph, &objects, ST_MAIN_INCARNATION, &err));
    for (size_t i = 0; i < objects.count; i++)
        REQUIRE(objects.items[i].named);
    st_control_free(&control);
    co_records_free(&records);
    co_objects_free(&objects);
}

static void run_history(uint64_t seed, bool has_threads)
{
    static const char schema[] =
        "{\"nodes\":{\"Q\":{\"properties\":{\"n\":\"int64\",\"u\":\"int64?\",\"text\":\"string\"},"
        "\"unique\":[[\"u\"]]},\"K\":{\"key\":\"n\",\"properties\":{\"n\":\"int64\",\"text\":\"string\",\"round\":"
        "\"int64?\"}}}}";
    const unsigned writers = has_threads ? THREADS : WRITERS;
    history *run = &(history){
        .fault_one_in = (uint32_t)(seed % 4 * 3), .has_threads = has_threads, .writers = writers, .writing = writers};

    site_open(&run->site, seed, schema);
    for (uint32_t i = 0; i < writers; i++)
        (void)fibers_add(run->site.fibers, run_writer, run);
    if (!has_threads || seed % 2 == 0) /* the threads leave only two fibers */
        (void)fibers_add(run->site.fibers, run_maintainer, run);
    for (uint32_t i = 0; i < (has_threads ? 1 : 2); i++)
        (void)fibers_add(run->site.fibers, run_collector, run);
    if (seed % 2)
        (void)fibers_add(run->site.fibers, run_sweeper, run);
    site_run(&run->site);
    verify(run);
    st_graph *graph = site_graph(&run->site, NULL);
    check_log(run, graph);
    check_no_garbage(run, graph);
    st_graph_close(graph);
    verify(run);
    site_close(&run->site);
}

static void every_answer_is_true_and_nothing_is_lost(void **state)
{
    const uint64_t usual = test_is_sampled() ? 4 : 16;
    uint64_t first = site_setting("SLUICE_SIM_FIRST", 1);
    uint64_t count = site_setting("SLUICE_SIM_HISTORIES", getenv("SLUICE_LONG") ? 2000 : usual);
    (void)state;
    for (uint64_t seed = first; seed < first + count; seed++)
        run_history(seed, false);
    print_message("%u committed, %u unknown, %u fenced, %u images, %u segments collected, %u shards read\n",
                  seen.committed, seen.unknown, seen.fenced, seen.images, seen.segments, seen.shards);
    if (first != TEST_FIXED_SEED)
        return; /* only the fixed range promises to reach anything */
    assert_true(count < 16 || (seen.committed > count * WRITES && seen.unknown && seen.fenced && seen.images &&
                               seen.shards && seen.sweeps));
    assert_true(count < 200 || seen.segments > 0);
}

static void each_write_of_a_shared_swap_gets_a_true_answer(void **state)
{
    const uint64_t usual = test_is_sampled() ? 4 : 24;
    const uint64_t first = site_setting("SLUICE_SIM_FIRST", 1);
    const uint64_t count = site_setting("SLUICE_SIM_HISTORIES", getenv("SLUICE_LONG") ? 2000 : usual);
    (void)state;
    memset(&seen, 0, sizeof seen);
    for (uint64_t seed = first; seed < first + count; seed++)
        run_history(seed, true);
    print_message("%u committed, %u as guests, %u unknown, %u cancelled\n", seen.committed, seen.guests, seen.unknown,
                  seen.cancelled);
    assert_true(first != TEST_FIXED_SEED || count < 16 || (seen.guests > count && seen.unknown && seen.cancelled));
}

/* The statement over all rows then borrows from files that optimize replaces and gc wants to remove. */
static void lenders_are_kept_while_they_are_needed(void **state)
{
    const uint64_t first = site_setting("SLUICE_SIM_FIRST", 1);
    const uint64_t count = site_setting("SLUICE_SIM_HISTORIES", getenv("SLUICE_LONG") ? 1000 : 2);
    (void)state;
    assert_int_equal(setenv("SLUICE_TEST_BORROW", "1", 1), 0);
    assert_int_equal(setenv("SLUICE_TEST_SPOOL", "1", 1), 0);
    /* Only odd seeds have that statement, and it does not commit in all of them. */
    for (uint64_t seed = first | 1; seed < first + count + (seen.thin_states ? 0 : 100); seed += 2)
        run_history(seed, false);
    print_message("%u verified states had thin fragments\n", seen.thin_states);
    assert_true(seen.thin_states > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_answer_is_true_and_nothing_is_lost),
                                       cmocka_unit_test(each_write_of_a_shared_swap_gets_a_true_answer),
                                       cmocka_unit_test(lenders_are_kept_while_they_are_needed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

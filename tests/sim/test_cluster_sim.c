/*
 * A distributed upsert with adjacency on the simulated object store. Workers with caches of their own take any task that
 * the driver has ever sent, meet lost, late and repeated requests, stall and die. A collector expires history throughout,
 * and another load may overtake the plan. No object may have two writers, the graph must get exactly the input, and a
 * last collection must leave nothing that the workers exchanged.
 *
 * In other histories some parts are unbound. Their tries meet the same faults, and the driver loads what they stored.
 * In a third kind, the same workers run index, then optimize or a purge, and then build index files.
 *
 * SLUICE_SIM_FIRST and SLUICE_SIM_HISTORIES choose the seeds.
 */
#include "adapters/cluster_worker.h"
#include "adapters/load/parts/load_parts.h"
#include "adapters/maintain/index_files.h"
#include "adapters/maintain/purge.h"
#include "coord/files/objects.h"
#include "coord/gc/gc.h"
#include "platform/array.h"
#include "site.h"
#include "store/bucket/bucket.h"
#include "tests/support/folder.h"
#include "tests/support/seeds.h"
#include <stdio.h>

#define WORKERS 3u
#define RELEASE "1.0"

enum { BASE, RIVAL, NODES, EDGES, FILES };
static const char *const texts[FILES] = {"id,v,w\n1,1,1\n2,2,2\n3,3,3\n", "id,w\n2,20\n", "id,v\n2,0\n3,0\n4,0\n",
                                         "from,to\n1,4\n4,2\n"};
static co_load_input inputs[FILES] = {{.type = "P"}, {.type = "P"}, {.type = "P"}, {.type = "K"}};

typedef struct task {
    char *text;
    pf_buffer result; /* of the first try that finished */
} task;

typedef struct upload {
    char key[160];
    uint32_t call;
} upload;

typedef struct history {
    sim_site site;
    uint32_t calls, call_of[FIBERS_MAX];
    PF_ARRAY(task) tasks;
    size_t round; /* its first task */
    PF_ARRAY(upload) uploads;
    unsigned unbound; /* a bit for each such part */
    bool ended, overtaken;
} history;

static struct {
    unsigned deaths, taken_names, late_calls, restarts, failed_parts, index_files;
} seen; /* over all histories */

static void pause_up_to(history *run, uint32_t ms)
{
    site_sleep(run, pf_sim_world_now() + (1 + below(ms)) * MS);
}

static sim_request_fate on_sound_request(void *context, const pf_object_request *request)
{
    (void)request;
    pause_up_to(context, 5);
    return SIM_DELIVERED;
}

static sim_request_fate on_workers_request(void *context, const pf_object_request *request)
{
    history *run = context;
    const bool of_name = request && strstr(request->key, ".name");

    pause_up_to(run, below(of_name ? 6 : 100) == 0 ? 5000 : 10); /* which may outlast the load and a collection */
    seen.taken_names += of_name && request->verb == PF_OBJECT_GET;
    if (request && request->verb == PF_OBJECT_PUT && !request->if_absent && strncmp(request->key, "tables/", 7) == 0) {
        upload made = {.call = run->call_of[fibers_current(run->site.fibers)]};
        (void)snprintf(made.key, sizeof made.key, "%s", request->key);
        for (size_t i = 0; i < run->uploads.count; i++)
            REQUIRE(strcmp(run->uploads.items[i].key, made.key) != 0 || run->uploads.items[i].call == made.call);
        REQUIRE(PF_ARRAY_PUSH(&run->uploads, NULL, made) == SLUICE_OK);
    }
    return below(of_name ? 5 : 25) > 0 ? SIM_DELIVERED : (sim_request_fate)(SIM_REQUEST_LOST + below(SIM_DEATH));
}

static sim_request_fate on_storing_request(void *context, const pf_object_request *request)
{
    const bool stores = request && strstr(request->key, ".input");

    pause_up_to(context, stores ? 2000 : 10); /* long enough for a collection */
    return stores && below(2) ? (sim_request_fate)(SIM_REQUEST_LOST + below(SIM_DEATH)) : SIM_DELIVERED;
}

static co_receipt upsert(history *run, sim_fate_fn *fate, unsigned first, uint32_t count)
{
    const co_load_options options = {.inputs = &inputs[first], .input_count = count, .mode = CO_LOAD_UPSERT};
    st_graph *graph = site_graph(&run->site, fate);
    sluice_error err = {0};
    co_load_result result;

    ASSERT_OK(co_load_inline(graph, &options, &result, &err));
    const co_receipt receipt = result.receipt;
    co_load_result_free(&result);
    st_graph_close(graph);
    return receipt;
}

static void collect(st_graph *graph)
{
    sluice_error err = {0};
    ASSERT_OK(co_gc_with(graph, &(co_gc_options){.keep = 1}, &(co_gc_report){0}, &err));
}

/* ---- the actors ---- */

/* Waits for some time only, so a dead worker's task has no result. */
static bool map(void *context, const char *const *batches, size_t count, const char **results)
{
    history *run = context;
    size_t found = 0;

    run->round = run->tasks.count;
    for (size_t i = 0; i < count; i++)
        REQUIRE(PF_ARRAY_PUSH(&run->tasks, NULL, (task){.text = strdup(batches[i])}) == SLUICE_OK);
    if (run->site.seed % 2 && !run->overtaken && below(2))
        run->overtaken = upsert(run, on_sound_request, RIVAL, 1).committed;
    for (unsigned waits = 0; found < count && waits < 200; waits++) {
        pause_up_to(run, 100);
        found = 0;
        for (size_t i = run->round; i < run->tasks.count; i++)
            if (run->tasks.items[i].result.length > 0)
                results[found++] = (const char *)run->tasks.items[i].result.data;
    }
    return true;
}

static void stage(history *run, const char *ticket, unsigned part, const co_load_options *options, pf_buffer *result)
{
    const bool is_unbound = run->unbound >> part & 1;
    sluice_error err = {0};

    for (sluice_status status = SLUICE_IO; status != SLUICE_OK; seen.failed_parts += status != SLUICE_OK) {
        st_graph *graph = site_graph(&run->site, is_unbound ? on_storing_request : on_sound_request);
        result->length = 0;
        pf_error_clear(&err);
        status =
            co_parts_stage(graph, ticket, part, is_unbound ? CO_PART_UNBOUND : CO_PART_STAGED, options, result, &err);
        REQUIRE(status == SLUICE_OK || sim_store_client_is_dead(st_bucket_objects(st_graph_volume(graph))));
        st_graph_close(graph);
    }
    ASSERT_OK(pf_buffer_append(result, "", 1, &err));
}

static sluice_status load_gathered(void *graph, const co_load_options *options, co_load_result *ret_result,
                                   sluice_error *err)
{
    return co_load_inline(graph, options, ret_result, err);
}

static void run_driver(void *context)
{
    history *run = context;
    const co_scheduler scheduler = {RELEASE, map, run};
    co_load_options options = {.branch = "main", .mode = CO_LOAD_UPSERT, .input_count = 1, .max_errors = UINT64_MAX};
    st_graph *graph = site_graph(&run->site, on_sound_request);
    pf_buffer ticket = {0}, parts[2] = {{0}}, names = {0};
    sluice_error err = {0};
    co_attempt attempt;
    co_load_result result;

    ASSERT_OK(co_parts_begin(graph, NULL, &(pf_id){0}, 2, &attempt, &ticket, &err));
    ASSERT_OK(pf_buffer_append(&ticket, "", 1, &err));
    for (unsigned i = 0; i < 2; i++) {
        options.inputs = &inputs[NODES + i];
        stage(run, (const char *)ticket.data, i, &options, &parts[i]);
    }
    const char *const results[] = {(const char *)parts[0].data, (const char *)parts[1].data};
    options.index = true;
    for (sluice_status status = SLUICE_IO; status != SLUICE_OK; pf_buffer_free(&names)) {
        pf_error_clear(&err);
        status = co_parts_commit(graph, (const char *)ticket.data, 2, results, 2, &options, &scheduler,
                                 &(co_parts_loader){load_gathered, graph}, &names, &result, &err);
        if (status != SLUICE_OK && (status != SLUICE_IO || err.committed != SLUICE_FALSE))
            fail_msg("seed %llu: %s", (unsigned long long)run->site.seed, err.text);
    }
    REQUIRE(result.receipt.inserted == 3 && result.receipt.updated == 2);
    seen.restarts += result.receipt.restarts;
    co_load_result_free(&result);
    co_parts_end(graph, &attempt, true);
    run->ended = true;
    st_graph_close(graph);
    pf_buffer_free(&ticket);
    pf_buffer_free(&parts[0]);
    pf_buffer_free(&parts[1]);
}

/* Workers may fail or stall so often that a job gives up. */
static bool must_repeat(history *run, sluice_status status, sluice_error *err)
{
    if (status != SLUICE_OK && (status != SLUICE_IO || err->committed != SLUICE_FALSE))
        fail_msg("seed %llu: %s", (unsigned long long)run->site.seed, err->text);
    pf_error_clear(err);
    return status != SLUICE_OK;
}

static void maintain(history *run, st_graph *graph, const co_maintain_options *options)
{
    const wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    co_maintain_result result;
    sluice_error err = {0};
    sluice_status status;

    do {
        status = options->purge ? co_purge(graph, options, false, &executor, &result, &(st_reach){0}, &err)
                                : co_maintain_inline(graph, options, &result, &err);
    } while (must_repeat(run, status, &err));
    REQUIRE(result.receipt.committed);
    co_maintain_result_free(&result);
}

static void check_layout(history *run, st_graph *graph)
{
    const co_maintain_options edges = {.types = (const char *[]){"K"}, .type_count = 1};
    co_maintain_result result = {0};
    sluice_error err = {0};

    ASSERT_OK(co_maintain_measure(graph, &edges, &result, &err));
    REQUIRE(result.tables[0].after.fragments == 1 && result.tables[0].after.indexed == 1);
    co_maintain_result_free(&result);
}

static void run_maintainer(void *context)
{
    history *run = context;
    const co_scheduler scheduler = {RELEASE, map, run};
    const co_index_options files = {.repairs = true};
    st_graph *graph = site_graph(&run->site, on_sound_request);
    st_snapshot *head = NULL;
    sluice_error err = {0};
    uint64_t built = 0;

    REQUIRE(upsert(run, on_sound_request, NODES, 2).committed);
    maintain(run, graph, &(co_maintain_options){.kind = CO_INDEX, .scheduler = &scheduler});
    maintain(run, graph,
             &(co_maintain_options){.kind = CO_OPTIMIZE,
                                    .compression = ST_COMPRESSION_ON,
                                    .purge = below(2),
                                    .workers = below(8),
                                    .scheduler = &scheduler});
    check_layout(run, graph);
    ASSERT_OK(st_snapshot_open(graph, NULL, NULL, &head, &err));
    while (must_repeat(run, co_index_build_on(&scheduler, graph, "main", &files, &built, &err), &err))
        continue;
    seen.index_files += built > 0;
    run->ended = true;
    ASSERT_OK(co_index_build(graph, head, &files, &built, &err));
    REQUIRE(built == 0);
    st_snapshot_close(head);
    st_graph_close(graph);
}

static void run_worker(void *context)
{
    history *run = context;

    for (; !run->ended; pause_up_to(run, 100)) {
        if (run->tasks.count == 0)
            continue;
        const size_t first = below(5) ? run->round : 0, chosen = first + below(run->tasks.count - first);
        st_graph *graph = site_graph(&run->site, on_workers_request);
        pf_buffer result = {0};
        sluice_error err = {0};
        run->call_of[fibers_current(run->site.fibers)] = ++run->calls;
        const sluice_status status = ad_cluster_serve(&(co_cluster_worker){.graph = graph, .release = RELEASE},
                                                      run->tasks.items[chosen].text, &result, &err);
        const bool died = sim_store_client_is_dead(st_bucket_objects(st_graph_volume(graph)));
        REQUIRE(status == SLUICE_OK || died);
        seen.deaths += died;
        seen.late_calls += run->ended;
        if (died || run->tasks.items[chosen].result.length > 0)
            pf_buffer_free(&result);
        else
            run->tasks.items[chosen].result = result;
        st_graph_close(graph);
    }
}

static void run_collector(void *context)
{
    history *run = context;
    st_graph *graph = site_graph(&run->site, on_sound_request);

    do {
        pause_up_to(run, 1000);
        collect(graph);
    } while (!run->ended);
    collect(graph);
    st_graph_close(graph);
}

/* ---- the verdict ---- */

static void check_graph(history *run)
{
    st_graph *graph = site_graph(&run->site, NULL);
    sluice_error err = {0};
    co_objects objects = {0};

    collect(graph);
    site_verify(&run->site, graph);
    ASSERT_OK(co_objects_list(graph, NULL, &objects, &err));
    for (size_t i = 0; i < objects.count; i++)
        REQUIRE(strncmp(objects.items[i].path, "tables/0/", 9) != 0);
    co_objects_free(&objects);
    st_graph_close(graph);
    REQUIRE(!upsert(run, NULL, NODES, 2).committed); /* which changes nothing if the rows are there */
    REQUIRE(upsert(run, NULL, RIVAL, 1).committed != run->overtaken);
}

static void run_history(uint64_t seed, void (*drive)(void *run), unsigned unbound)
{
    static const char schema[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"v\":\"int64\","
                                 "\"w\":\"int64?\"},\"indexes\":{\"by_v\":{\"kind\":\"sorted\",\"on\":\"v\"}}}},"
                                 "\"edges\":{\"K\":{\"from\":\"P\",\"to\":\"P\",\"key\":[]}}}";
    history *run = &(history){.unbound = unbound};

    site_open(&run->site, seed, schema);
    (void)upsert(run, NULL, BASE, 1);
    for (uint32_t i = 0; i < WORKERS + 2; i++)
        (void)fibers_add(run->site.fibers, i < WORKERS ? run_worker : i == WORKERS ? drive : run_collector, run);
    site_run(&run->site);
    check_graph(run);
    for (size_t i = 0; i < run->tasks.count; i++) {
        free(run->tasks.items[i].text);
        pf_buffer_free(&run->tasks.items[i].result);
    }
    free(run->tasks.items);
    free(run->uploads.items);
    site_close(&run->site);
}

static void repeated_late_and_dying_tasks_change_no_result(void **state)
{
    const uint64_t first = site_setting("SLUICE_SIM_FIRST", 1);
    const uint64_t count = site_setting("SLUICE_SIM_HISTORIES", getenv("SLUICE_LONG") ? 500 : 8);
    char *folder = test_folder_make(), *paths[FILES];

    (void)state;
    assert_int_equal(setenv("SLUICE_TEST_INDEX_PART", "4096", 1), 0); /* so that tiny fragments get index files */
    for (unsigned i = 0; i < FILES; i++) {
        inputs[i].path = paths[i] = test_path(folder, (char[]){(char)('a' + i), '.', 'c', 's', 'v', 0});
        FILE *file = fopen(paths[i], "w");
        assert_true(file && fputs(texts[i], file) >= 0 && fclose(file) == 0);
    }
    for (uint64_t seed = first; seed < first + count; seed++) {
        run_history(seed, run_driver, 0);
        run_history(seed, run_driver, 1 + (unsigned)(seed % 3));
        assert_int_equal(setenv("SLUICE_TEST_BULK", "1", 1), 0); /* so that idle workers split files */
        run_history(seed, run_maintainer, 0);
        assert_int_equal(unsetenv("SLUICE_TEST_BULK"), 0);
    }
    print_message(
        "%u deaths, %u names in doubt or taken, %u calls that outlasted the load, %u restarts, %u failed parts\n",
        seen.deaths, seen.taken_names, seen.late_calls, seen.restarts, seen.failed_parts);
    if (first == TEST_FIXED_SEED && count >= 8)
        assert_true(seen.deaths && seen.taken_names && seen.late_calls && seen.restarts && seen.failed_parts &&
                    seen.index_files);
    for (unsigned i = 0; i < FILES; i++)
        free(paths[i]);
    test_folder_remove(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(repeated_late_and_dying_tasks_change_no_result)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Budgets of instructions, system calls and allocations for an open, a lookup and a commit through the public C API.
 *
 * The counts are exact (meter.h), so a small slowdown fails here, where the benchmark would lose it in noise. They leave
 * out the examination of the filesystem, which depends on the machine's mounts and disks.
 */
#include "meter.h"
#include "platform/digest.h"
#include "platform/volume/preflight.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <inttypes.h>
#include <sluice/lookup.h>
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
#include <xxhash.h>

#define GRAPH       "g" /* relative, so that the length of the test directory's path changes nothing */
#define STORED_ROWS 3000u
#define LOGGED_ROWS 4u
#define BUSY_AFTER  100u  /* commits without a pause, after which a handle has a clearance */
#define STREAM      1200u /* commits, which include segment switches and incremental compactions */
#define SECOND_NS   INT64_C(1000000000)

/* Instructions depend on the compiler and its flags. Their budgets are for the preset `dev` on Debian 12. */
#if defined(__x86_64__) && __GNUC__ == 16 && !defined(__clang__) && !defined(NDEBUG)
#define COUNTS_INSTRUCTIONS true
#else
#define COUNTS_INSTRUCTIONS false
#endif

/* ---- the metered program ---- */

static sluice_error failure;
static sluice_graph *graph;
static sluice_batch *batch;
static sluice_snapshot *snapshot;
static sluice_rows *people;
static int64_t next_key;

static void require(bool holds, const char *problem)
{
    if (holds)
        return;
    (void)fprintf(stderr, "%s\n", problem);
    _exit(1);
}

static void check(sluice_status status)
{
    require(status == SLUICE_OK, failure.text);
}

typeof(pf_preflight_classify) real_classify __asm__("__real_pf_preflight_classify");
typeof(pf_preflight_classify) classify_unmetered __asm__("__wrap_pf_preflight_classify");
typeof(pf_preflight_probe) real_probe __asm__("__real_pf_preflight_probe");
typeof(pf_preflight_probe) probe_unmetered __asm__("__wrap_pf_preflight_probe");

sluice_status classify_unmetered(const char *path, pf_access access, pf_filesystem *ret_filesystem, sluice_error *err)
{
    const meter_mode mode = meter_set_mode(METER_OFF);
    const sluice_status status = real_classify(path, access, ret_filesystem, err);
    (void)meter_set_mode(mode);
    return status;
}

sluice_status probe_unmetered(const char *parent, const char *evidence_folder, sluice_error *err)
{
    const meter_mode mode = meter_set_mode(METER_OFF);
    const sluice_status status = real_probe(parent, evidence_folder, err);
    (void)meter_set_mode(mode);
    return status;
}

/* The counts must not depend on the processor, so all hashing is left to the shared library. */
typeof(pf_xxh64_of) hash64_unmetered __asm__("__wrap_pf_xxh64_avx2");
typeof(pf_xxh128_of) hash128_unmetered __asm__("__wrap_pf_xxh128_avx2");

uint64_t hash64_unmetered(const void *bytes, size_t length)
{
    return XXH3_64bits(bytes, length);
}

pf_xxh128 hash128_unmetered(const void *bytes, size_t length)
{
    const XXH128_hash_t hash = XXH3_128bits(bytes, length);
    return (pf_xxh128){.low = hash.low64, .high = hash.high64};
}

static void commit_rows(unsigned count)
{
    sluice_batch_clear(batch);
    for (unsigned i = 0; i < count; i++) {
        sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, "Person");
        sluice_batch_int64(batch, SLUICE_SET, "id", next_key++);
        sluice_batch_text(batch, SLUICE_SET, "name", "somebody", 8);
        check(sluice_batch_end(batch, &failure));
    }
    check(sluice_commit(graph, batch, NULL, NULL, &failure));
}

static void commit_singly(unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        commit_rows(1);
}

static void create_graph(void)
{
    static const char schema[] =
        "{\"nodes\":{\"Person\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"name\":\"string?\"}}}}";
    check(sluice_create(GRAPH, schema, sizeof schema - 1, SLUICE_OPTIMISTIC, &graph, &failure));
    check(sluice_batch_new(&batch, &failure));
    commit_rows(STORED_ROWS);
    commit_singly(LOGGED_ROWS);
}

static void open_and_close(void)
{
    sluice_graph *other = NULL;
    sluice_snapshot *head = NULL;
    check(sluice_open(GRAPH, SLUICE_WRITE, &other, &failure));
    check(sluice_snapshot_open(other, NULL, NULL, &head, &failure));
    sluice_snapshot_close(head);
    sluice_close(other);
}

static void get_row(void)
{
    sluice_value values[2];
    bool found = false;
    check(sluice_rows_get(people, &(sluice_value){.kind = SLUICE_INT64, .int64 = 1234}, 1, values, &found, &failure));
    require(found, "sluice_rows_get found no row");
}

static void get_json(void)
{
    char *json = NULL;
    check(sluice_get(snapshot, "Person", "1234", &json, NULL, &failure));
    require(json != NULL, "sluice_get found no row");
    sluice_free(json);
}

static void open_rows(void)
{
    check(sluice_snapshot_open(graph, NULL, NULL, &snapshot, &failure));
    check(sluice_rows_open(snapshot, "Person", NULL, 0, &people, &failure));
    get_row();
}

static void commit_after_pause(void)
{
    meter_advance_clock(SECOND_NS);
    commit_rows(1);
}

static void close_rows(void)
{
    sluice_rows_close(people);
    sluice_snapshot_close(snapshot);
    commit_after_pause();
}

static void become_busy(void)
{
    commit_singly(BUSY_AFTER);
}

static void commit_once(void)
{
    commit_rows(1);
}

static void commit_stream(void)
{
    commit_singly(STREAM);
}

/* They run in this order, on one graph. Each budget is at most 5% above the count when it was set. */
static const struct operation {
    const char *name;
    void (*prepare)(void), (*run)(void);
    meter_counts budget; /* instructions (0: not counted, to save time), system calls, allocations */
} operations[] = {
    {"open, first snapshot and close", create_graph, open_and_close, {113917, 95, 84}},
    {"lookup by sluice_rows_get", open_rows, get_row, {3238, 0, 0}},
    {"lookup by sluice_get", get_json, get_json, {8523, 0, 9}},
    {"commit after a pause", close_rows, commit_after_pause, {0, 32, 44}},
    {"commit of a busy handle", become_busy, commit_once, {64038, 9, 43}},
    {"stream of commits", commit_once, commit_stream, {0, 12346, 59949}},
};
#define OPERATIONS (sizeof operations / sizeof *operations)

typedef struct measurement {
    const char *directory;
    meter_counts *counts; /* for each operation */
} measurement;

static bool is_stepped(const struct operation *operation)
{
    return COUNTS_INSTRUCTIONS && operation->budget.instructions > 0;
}

static void run_metered(const struct operation *operation, meter_mode mode)
{
    (void)meter_set_mode(mode);
    operation->run();
    (void)meter_set_mode(METER_OFF);
}

static void run_operations(void *context)
{
    const measurement *wanted = context;
    require(chdir(wanted->directory) == 0, "the test directory cannot be entered");
    for (size_t i = 0; i < OPERATIONS; i++) {
        operations[i].prepare();
        meter_add_to(&wanted->counts[i]);
        run_metered(&operations[i], METER_CALLS);
        if (operations[i].budget.instructions > 0) /* in every build, so that later operations meet the same graph */
            run_metered(&operations[i], is_stepped(&operations[i]) ? METER_INSTRUCTIONS : METER_OFF);
    }
}

/* ---- the verdict ---- */

/* A count far below its budget means that the budget no longer guards anything, or that the meter is broken. */
static bool report(const char *operation, const char *unit, uint64_t count, uint64_t budget)
{
    const bool fits = count <= budget && count >= budget * 3 / 4;
    print_message("%-31s %7" PRIu64 " %-12s of %7" PRIu64, operation, count, unit, budget);
    if (!fits)
        print_message("  %s; a new budget would be %" PRIu64, count > budget ? "OVER" : "FAR BELOW", count * 105 / 100);
    print_message("\n");
    return fits;
}

static void operations_stay_within_their_budgets(void **state)
{
    (void)state;
#ifdef __SANITIZE_ADDRESS__
    skip();
#endif
    char *directory = test_folder_make();
    meter_counts *counts = test_shared(OPERATIONS * sizeof *counts);
    const bool traced = meter_run(run_operations, &(measurement){directory, counts});
    test_folder_remove(directory);
    if (!traced)
        skip();
    bool fits = true;
    for (size_t i = 0; i < OPERATIONS; i++) {
        const struct operation *operation = &operations[i];
        if (is_stepped(operation))
            fits &= report(operation->name, "instructions", counts[i].instructions, operation->budget.instructions);
        fits &= report(operation->name, "system calls", counts[i].system_calls, operation->budget.system_calls);
        fits &= report(operation->name, "allocations", counts[i].allocations, operation->budget.allocations);
    }
    if (!fits)
        fail_msg("a count does not fit its budget. If it is over, find the new work by comparing `strace -c` and `perf "
                 "record` of build/dev/tests/bench/bench_commits before and after your change, and take it off this "
                 "path. If the work is necessary, or the count has fallen, put the new budget into the table in this "
                 "file and give the reason in the commit message.");
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(operations_stay_within_their_budgets)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

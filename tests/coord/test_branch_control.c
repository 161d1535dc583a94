/*
 * Branch control, and writes that make their branch, killed at each of their calls that change or sync something
 * (LESSONS 6, L-040, OW-039, OW-058, OW-103, OW-104); what they cost; and who meets whom.
 *
 * After any death, recovery and again: the branch is there, whole, or not at all; the same request again ends as if it
 * had been made once; nothing is left over.
 */
#include "coord/branch/branch.h"
#include "coord/gc/gc.h"
#include "coord/recovery/recover.h"
#include "die.h"
#include "tests/support/sample.h"
#include "tests/support/test.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const int64_t old_keys[] = {1, 2};
static const int64_t new_keys[] = {1, 2, 10, 11, 12};

typedef struct death_strike {
    pf_sim_fate fate;
    pf_sim_loss loss;
} death_strike;
static const death_strike strikes[] = {{PF_SIM_DIE, PF_SIM_KEEP_ALL},
                                       {PF_SIM_POWER_LOSS, PF_SIM_LOSE_ALL},
                                       {PF_SIM_POWER_LOSS, PF_SIM_KEEP_ALL},
                                       {PF_SIM_POWER_LOSS, PF_SIM_TEAR_LAST},
                                       {PF_SIM_POWER_LOSS, PF_SIM_RANDOM}};
#define STRIKES (sizeof strikes / sizeof strikes[0])

/* Each strike before or after a call, in turns; with sanitizers, which are slow here, each third strike, another third
 * for each call. SLUICE_LONG=1: all of them. */
#define STRIDE (test_is_sampled() ? 6u : 2u)

static pf_sim_disk *prepare(uint64_t seed)
{
    sluice_error err = {0};
    toy_writer toy = toy_of("A", 1, 2);
    pf_sim_disk *disk = toy_disk(seed);
    st_graph *graph = toy_open(disk);
    ASSERT_OK(toy_write(graph, &toy, NULL, NULL, &err));
    st_graph_close(graph);
    return disk;
}

static sluice_status create(st_graph *graph, const char *name, const char *from, pf_id operation,
                            co_branch_receipt *ret_receipt, sluice_error *err)
{
    const co_branch_request request = {.name = name,
                                       .from = from,
                                       .operation = pf_id_is_nil(&operation) ? pf_id_new() : operation,
                                       .operation_given = !pf_id_is_nil(&operation)};
    return co_branch_create(graph, &request, ret_receipt, err);
}

static sluice_status remove_branch(st_graph *graph, const char *name, pf_id operation, co_branch_receipt *ret_receipt,
                                   sluice_error *err)
{
    const co_branch_request request = {.name = name,
                                       .operation = pf_id_is_nil(&operation) ? pf_id_new() : operation,
                                       .operation_given = !pf_id_is_nil(&operation)};
    return co_branch_delete(graph, &request, ret_receipt, err);
}

static bool is_there(pf_sim_disk *disk, const char *name)
{
    uint64_t incarnation;
    sluice_error err = {0};
    st_graph *graph = toy_open(disk);
    sluice_status status = st_ref_read(graph, name, &incarnation, &err);
    assert_true(status == SLUICE_OK || status == SLUICE_NOT_FOUND);
    st_graph_close(graph);
    return status == SLUICE_OK;
}

static void expect_keys(pf_sim_disk *disk, const char *branch, const int64_t *keys, uint32_t count)
{
    int64_t found[64];
    st_graph *graph = toy_open(disk);
    assert_int_equal(toy_keys_on(graph, branch, "A", found, 64), count);
    assert_memory_equal(found, keys, count * sizeof *keys);
    st_graph_close(graph);
}

/* ---- the operations ---- */

static pf_id operation_of(uint64_t seed)
{
    pf_id id = pf_id_new();
    memcpy(id.bytes + 8, &seed, sizeof seed);
    id.bytes[8] = (uint8_t)(0x80 | (id.bytes[8] & 0x3f));
    return id;
}

typedef sluice_status operation_fn(st_graph *graph, pf_id operation, pf_id *ret_commit, bool *ret_repeated,
                                   sluice_error *err);

static sluice_status do_create(st_graph *graph, pf_id operation, pf_id *ret_commit, bool *ret_repeated,
                               sluice_error *err)
{
    co_branch_receipt receipt = {0};
    sluice_status status = create(graph, "b", NULL, operation, &receipt, err);
    *ret_commit = receipt.commit;
    *ret_repeated = receipt.repeated;
    return status;
}

static sluice_status do_delete(st_graph *graph, pf_id operation, pf_id *ret_commit, bool *ret_repeated,
                               sluice_error *err)
{
    co_branch_receipt receipt = {0};
    sluice_status status = remove_branch(graph, "b", operation, &receipt, err);
    *ret_commit = receipt.commit;
    *ret_repeated = receipt.repeated;
    return status;
}

static sluice_status do_load(st_graph *graph, pf_id operation, pf_id *ret_commit, bool *ret_repeated, sluice_error *err)
{
    co_receipt receipt = {0};
    toy_writer toy = toy_of("A", 10, 3);
    const toy_options options = {.operation = operation, .given = true, .branch = "b", .creates = true};
    sluice_status status = toy_write(graph, &toy, &options, &receipt, err);
    *ret_commit = receipt.commit;
    *ret_repeated = receipt.repeated;
    return status;
}

typedef struct scene {
    const char *name;
    operation_fn *run;
    bool makes;  /* the branch is there after it, else before it */
    bool writes; /* with the new keys in it */
} scene;
static const scene scenes[] = {
    {"create", do_create, true, false}, {"delete", do_delete, false, false}, {"load", do_load, true, true}};

static pf_sim_disk *stage(const scene *at, uint64_t seed)
{
    sluice_error err = {0};
    co_branch_receipt receipt;
    pf_sim_disk *disk = prepare(seed);
    if (!at->makes) {
        st_graph *graph = toy_open(disk);
        ASSERT_OK(create(graph, "b", NULL, (pf_id){{0}}, &receipt, &err));
        st_graph_close(graph);
    }
    return disk;
}

/* The branch is whole or not there; main is as it was. Returns whether the operation has happened. */
static bool expect_all_or_nothing(pf_sim_disk *disk, const scene *at)
{
    bool there = is_there(disk, "b");
    expect_keys(disk, "main", old_keys, 2);
    if (there)
        expect_keys(disk, "b", new_keys, at->writes ? 5 : 2);
    return there == at->makes;
}

static void survive(pf_sim_disk *disk, const scene *at, pf_id operation, sluice_status status, const pf_id *told)
{
    sluice_error err = {0};
    pf_id commit;
    bool repeated = false;
    bool confirmed = die_look(disk).confirmed;
    die_recover(disk);
    bool done = expect_all_or_nothing(disk, at);
    if (status == SLUICE_OK || confirmed)
        assert_true(done); /* acknowledged, or recovery's to finish */
    die_expect_settled(disk);
    die_expect_whole(disk);
    /* The same request once more: as if it had been made once. */
    st_graph *graph = toy_open(disk);
    ASSERT_OK(at->run(graph, operation, &commit, &repeated, &err));
    assert_int_equal(repeated, done);
    if (status == SLUICE_OK)
        assert_true(pf_id_equal(&commit, told));
    st_graph_close(graph);
    assert_true(expect_all_or_nothing(disk, at));
    die_expect_next_write(disk, 100);
    die_expect_no_litter(disk);
    die_expect_whole(disk);
}

static void die_everywhere(const scene *at)
{
    sluice_error err = {0};
    pf_sim_disk *origin = stage(at, 5), *disk = NULL;
    unsigned deaths = 0;
    uint64_t calls = 0;
    for (uint64_t k = 1;; k++) {
        bool struck = false;
        bool all = getenv("SLUICE_LONG") != NULL;
        for (unsigned n = all ? 0 : (unsigned)(k % STRIDE); n < 2 * STRIKES; n += all ? 1 : STRIDE, deaths++) {
            pf_id operation = operation_of(k * 100 + n), commit = {{0}};
            bool repeated = false;
            ASSERT_OK(pf_sim_disk_clone(origin, 100 * k + n, &disk, &err));
            st_graph *graph = toy_open(disk);
            bool before = all ? n % 2 == 0 : (n / 2 + k) % 2 == 0;
            pf_sim_crash_at(st_graph_volume(graph), k, before, strikes[n / 2].fate, strikes[n / 2].loss);
            sluice_status status = at->run(graph, operation, &commit, &repeated, NULL);
            struck |= pf_sim_is_dead(st_graph_volume(graph));
            st_graph_close(graph);
            survive(disk, at, operation, status, &commit);
            pf_sim_disk_free(disk);
        }
        if (!struck)
            break;
        calls = k;
    }
    assert_true(calls >= 4);
    print_message("%s: %llu calls, %u deaths\n", at->name, (unsigned long long)calls, deaths);
    pf_sim_disk_free(origin);
    pf_sim_world_remove();
}

static void creating_a_branch_leaves_it_whole_or_not_at_all(void **state)
{
    (void)state;
    die_everywhere(&scenes[0]);
}

static void deleting_a_branch_leaves_it_whole_or_not_at_all(void **state)
{
    (void)state;
    die_everywhere(&scenes[1]);
}

static void a_load_that_makes_its_branch_leaves_both_or_neither(void **state)
{
    (void)state;
    die_everywhere(&scenes[2]);
}

/* ---- recovery of a load that makes its branch, killed too ---- */

static pf_sim_disk *leave_confirmed(pf_sim_disk *origin)
{
    sluice_error err = {0};
    bool written = false;
    for (uint64_t k = 1;; k++) {
        pf_sim_disk *disk = NULL;
        pf_id commit;
        bool repeated;
        ASSERT_OK(pf_sim_disk_clone(origin, k, &disk, &err));
        st_graph *graph = toy_open(disk);
        pf_sim_crash_at(st_graph_volume(graph), k, false, PF_SIM_DIE, PF_SIM_KEEP_ALL);
        assert_int_not_equal(do_load(graph, operation_of(7), &commit, &repeated, NULL), SLUICE_OK);
        st_graph_close(graph);
        if (written) /* by the call before; this one was its sync */
            return disk;
        written = die_look(disk).confirmed;
        pf_sim_disk_free(disk);
    }
}

static void recovery_finishes_a_confirmed_one_wherever_it_dies_itself(void **state)
{
    (void)state;
    sluice_error err = {0};
    pf_sim_disk *origin = prepare(9), *confirmed = leave_confirmed(origin), *disk = NULL;
    assert_false(is_there(confirmed, "b"));
    for (uint64_t k = 1;; k++) {
        bool struck = false;
        for (unsigned n = 0; n < 2 * STRIKES; n++) {
            ASSERT_OK(pf_sim_disk_clone(confirmed, 10 * k + n, &disk, &err));
            st_graph *graph = toy_open(disk);
            pf_sim_crash_at(st_graph_volume(graph), k, n % 2 == 0, strikes[n / 2].fate, strikes[n / 2].loss);
            (void)co_recover(graph, CO_RECOVER_FULL, 0, NULL, 0, NULL, NULL, NULL);
            struck |= pf_sim_is_dead(st_graph_volume(graph));
            st_graph_close(graph);
            die_recover(disk);
            expect_keys(disk, "b", new_keys, 5);
            die_expect_settled(disk);
            die_expect_no_litter(disk);
            die_expect_whole(disk);
            pf_sim_disk_free(disk);
        }
        if (!struck)
            break;
    }
    /* Whoever comes for the name settles it first: a creator, a writer of the name, collection. */
    co_branch_receipt receipt;
    co_gc_report report;
    for (unsigned who = 0; who < 3; who++) {
        ASSERT_OK(pf_sim_disk_clone(confirmed, who, &disk, &err));
        st_graph *graph = toy_open(disk);
        toy_writer toy = toy_of("A", 50, 1);
        const toy_options options = {.branch = "b"};
        if (who == 0)
            ASSERT_FAILS(SLUICE_ALREADY_EXISTS, create(graph, "b", NULL, (pf_id){{0}}, &receipt, &err));
        else if (who == 1)
            ASSERT_OK(toy_write(graph, &toy, &options, NULL, &err));
        else
            ASSERT_OK(co_gc(graph, false, &report, &err));
        st_graph_close(graph);
        assert_true(is_there(disk, "b"));
        pf_sim_disk_free(disk);
    }
    pf_sim_disk_free(confirmed);
    pf_sim_disk_free(origin);
    pf_sim_world_remove();
}

/* It stays deleted, whatever the intent still says (OW-058). */
static void a_load_whose_branch_was_deleted_before_its_intent_went_stays_deleted(void **state)
{
    (void)state;
    sluice_error err = {0};
    co_branch_receipt receipt;
    pf_sim_disk *origin = prepare(9), *disk = NULL;
    unsigned tried = 0;
    for (uint64_t k = 1;; k++) {
        pf_id commit, operation = operation_of(k);
        bool repeated = false;
        ASSERT_OK(pf_sim_disk_clone(origin, k, &disk, &err));
        st_graph *graph = toy_open(disk);
        pf_sim_crash_at(st_graph_volume(graph), k, false, PF_SIM_DIE, PF_SIM_KEEP_ALL);
        (void)do_load(graph, operation, &commit, &repeated, NULL);
        bool struck = pf_sim_is_dead(st_graph_volume(graph));
        st_graph_close(graph);
        if (struck && is_there(disk, "b")) {
            tried++;
            graph = toy_open(disk);
            ASSERT_OK(remove_branch(graph, "b", (pf_id){{0}}, &receipt, &err));
            ASSERT_OK(do_load(graph, operation, &commit, &repeated, &err)); /* the first receipt, no branch (OD-048) */
            assert_true(repeated);
            st_graph_close(graph);
            die_recover(disk);
            assert_false(is_there(disk, "b"));
            die_expect_no_litter(disk);
        }
        pf_sim_disk_free(disk);
        if (!struck)
            break;
    }
    assert_true(tried >= 2);
    pf_sim_disk_free(origin);
    pf_sim_world_remove();
}

/* ---- collection of a deleted branch, killed ---- */

static void collecting_a_branch_dies_anywhere_and_the_rest_stays(void **state)
{
    (void)state;
    sluice_error err = {0};
    co_branch_receipt receipt;
    co_gc_report report;
    pf_sim_disk *origin = prepare(3), *disk = NULL;
    st_graph *graph = toy_open(origin);
    const toy_options on_b = {.branch = "b"}, on_c = {.branch = "c"};
    toy_writer toy = toy_of("A", 10, 3), lost = toy_of("A", 20, 1);
    ASSERT_OK(create(graph, "b", NULL, (pf_id){{0}}, &receipt, &err));
    ASSERT_OK(toy_write(graph, &toy, &on_b, NULL, &err));
    ASSERT_OK(create(graph, "d", "b", (pf_id){{0}}, &receipt, &err)); /* leads into b, which goes */
    ASSERT_OK(create(graph, "c", NULL, (pf_id){{0}}, &receipt, &err));
    ASSERT_OK(toy_write(graph, &lost, &on_c, NULL, &err));
    ASSERT_OK(remove_branch(graph, "b", (pf_id){{0}}, &receipt, &err));
    ASSERT_OK(remove_branch(graph, "c", (pf_id){{0}}, &receipt, &err));
    st_graph_close(graph);
    for (uint64_t k = 1;; k++) {
        bool struck = false;
        for (unsigned n = 0; n < 2 * STRIKES; n++) {
            ASSERT_OK(pf_sim_disk_clone(origin, 10 * k + n, &disk, &err));
            graph = toy_open(disk);
            pf_sim_crash_at(st_graph_volume(graph), k, n % 2 == 0, strikes[n / 2].fate, strikes[n / 2].loss);
            (void)co_gc(graph, false, &report, NULL);
            struck |= pf_sim_is_dead(st_graph_volume(graph));
            st_graph_close(graph);
            expect_keys(disk, "d", new_keys, 5);
            expect_keys(disk, "main", old_keys, 2);
            die_expect_no_litter(disk);
            die_expect_whole(disk);
            pf_sim_disk_free(disk);
        }
        if (!struck)
            break;
    }
    pf_sim_disk_free(origin);
    pf_sim_world_remove();
}

/* ---- who meets whom ---- */

static void a_pinned_reader_of_a_deleted_branch_goes_on(void **state)
{
    (void)state;
    sluice_error err = {0};
    co_branch_receipt receipt;
    co_gc_report report;
    st_snapshot *snapshot = NULL;
    const toy_options on_b = {.branch = "b"};
    toy_writer toy = toy_of("A", 10, 3);
    pf_sim_disk *disk = prepare(3);
    st_graph *graph = toy_open(disk), *reader = toy_open(disk);
    ASSERT_OK(create(graph, "b", NULL, (pf_id){{0}}, &receipt, &err));
    ASSERT_OK(toy_write(graph, &toy, &on_b, NULL, &err));
    ASSERT_OK(st_snapshot_open(reader, "b", NULL, &snapshot, &err));
    ASSERT_OK(remove_branch(graph, "b", (pf_id){{0}}, &receipt, &err));
    ASSERT_OK(create(graph, "b", NULL, (pf_id){{0}}, &receipt, &err));
    ASSERT_OK(co_gc(graph, false, &report, &err));
    const st_type_def *type = NULL;
    st_scan *scan = NULL;
    const st_batch *batch = NULL;
    uint64_t rows = 0;
    ASSERT_OK(st_snapshot_type(snapshot, "A", &type, &err));
    ASSERT_OK(st_scan_open(snapshot, type, NULL, 0, &scan, &err));
    for (;;) {
        ASSERT_OK(st_scan_next(scan, &batch, &err));
        if (!batch)
            break;
        rows += batch->rows;
    }
    assert_int_equal(rows, 5);
    st_scan_close(scan);
    st_snapshot_close(snapshot);
    ASSERT_OK(co_gc(graph, false, &report, &err)); /* nobody reads it any more */
    assert_true(report.files > 0);
    st_graph_close(reader);
    st_graph_close(graph);
    expect_keys(disk, "b", old_keys, 2);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

typedef struct interloper {
    st_graph *graph;
    bool again; /* made again under the same name */
} interloper;

static void take_the_branch_away(void *context)
{
    const interloper *other = context;
    sluice_error err = {0};
    co_branch_receipt receipt;
    uint64_t incarnation;
    if (st_ref_read(other->graph, "b", &incarnation, NULL) != SLUICE_OK)
        return;
    ASSERT_OK(remove_branch(other->graph, "b", (pf_id){{0}}, &receipt, &err));
    if (other->again)
        ASSERT_OK(create(other->graph, "b", NULL, (pf_id){{0}}, &receipt, &err));
}

static void a_writer_whose_branch_goes_or_is_made_again_touches_nothing(void **state)
{
    (void)state;
    for (unsigned variant = 0; variant < 4; variant++) {
        sluice_error err = {0};
        co_branch_receipt receipt;
        pf_sim_disk *disk = prepare(3);
        st_graph *graph = toy_open(disk);
        interloper other = {toy_open(disk), variant % 2 == 0};
        const toy_options on_b = {.branch = "b"};
        toy_writer toy = toy_of("A", 10, 3);
        ASSERT_OK(create(graph, "b", NULL, (pf_id){{0}}, &receipt, &err));
        toy.context = &other;
        if (variant < 2)
            toy.before_plan = take_the_branch_away;
        else
            toy.after_plan = take_the_branch_away;
        sluice_status status = toy_write(graph, &toy, &on_b, NULL, &err);
        assert_true(status == SLUICE_READ_SET_CHANGED || status == SLUICE_NOT_FOUND);
        assert_int_equal(err.committed, SLUICE_FALSE);
        st_graph_close(other.graph);
        st_graph_close(graph);
        if (other.again)
            expect_keys(disk, "b", old_keys, 2);
        else
            assert_false(is_there(disk, "b"));
        die_expect_no_litter(disk);
        die_expect_whole(disk);
        pf_sim_disk_free(disk);
        pf_sim_world_remove();
    }
}

static void a_load_that_makes_its_branch_meets_its_name_or_loses_its_source(void **state)
{
    (void)state;
    for (unsigned variant = 0; variant < 2; variant++) {
        sluice_error err = {0};
        co_branch_receipt receipt;
        pf_sim_disk *disk = prepare(3);
        st_graph *graph = toy_open(disk);
        interloper other = {toy_open(disk), variant == 0};
        toy_writer toy = toy_of("A", 10, 3);
        const toy_options made = {.branch = "c", .creates = true, .from = "b"};
        ASSERT_OK(create(graph, "b", NULL, (pf_id){{0}}, &receipt, &err));
        toy.context = &other;
        toy.after_plan = take_the_branch_away;
        ASSERT_FAILS(SLUICE_READ_SET_CHANGED, toy_write(graph, &toy, &made, NULL, &err));
        assert_false(is_there(disk, "c"));
        ASSERT_OK(create(graph, "c", NULL, (pf_id){{0}}, &receipt, &err));
        toy_writer late = toy_of("A", 10, 3);
        const toy_options taken = {.branch = "c", .creates = true};
        ASSERT_FAILS(SLUICE_ALREADY_EXISTS, toy_write(graph, &late, &taken, NULL, &err));
        expect_keys(disk, "c", old_keys, 2);
        st_graph_close(other.graph);
        st_graph_close(graph);
        die_expect_no_litter(disk);
        pf_sim_disk_free(disk);
        pf_sim_world_remove();
    }
}

static void many_branches_number_their_rows_apart(void **state)
{
    (void)state;
    sluice_error err = {0};
    co_branch_receipt receipt;
    pf_sim_disk *disk = prepare(3);
    st_graph *graph = toy_open(disk);
    uint64_t blocks[4];
    for (unsigned i = 0; i < 4; i++) {
        char name[8];
        st_snapshot *snapshot = NULL;
        (void)snprintf(name, sizeof name, "b%u", i);
        ASSERT_OK(create(graph, name, i ? "b0" : NULL, (pf_id){{0}}, &receipt, &err));
        ASSERT_OK(st_snapshot_open(graph, name, NULL, &snapshot, &err));
        blocks[i] = st_snapshot_view(snapshot)->row_block;
        assert_int_equal(st_snapshot_view(snapshot)->next_row, blocks[i]);
        for (unsigned other = 0; other < i; other++)
            assert_true(blocks[other] != blocks[i] && blocks[i] != ST_ROW_BLOCK);
        st_snapshot_close(snapshot);
    }
    st_graph_close(graph);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

/* ---- cost ---- */

typedef struct call_cost {
    uint64_t calls, syncs, directory_syncs, written;
} call_cost;

static call_cost cost_of(st_graph *graph, bool creates, const char *name)
{
    sluice_error err = {0};
    co_branch_receipt receipt;
    pf_volume_counters_reset(st_graph_volume(graph));
    if (creates)
        ASSERT_OK(create(graph, name, NULL, (pf_id){{0}}, &receipt, &err));
    else
        ASSERT_OK(remove_branch(graph, name, (pf_id){{0}}, &receipt, &err));
    const pf_counters *made = pf_volume_counters(st_graph_volume(graph));
    return (call_cost){made->calls, made->file_syncs, made->directory_syncs, made->bytes_written};
}

/* LESSONS 12: the same at any depth and size. Between two folds the entry of a table names up to a bounded number of
 * edits, so bytes are compared where as many stand. */
static void creating_and_deleting_cost_the_same_at_any_depth(void **state)
{
    (void)state;
    sluice_error err = {0};
    pf_sim_disk *disk = prepare(3);
    call_cost made[3], gone[3];
    int64_t key = 1000;
    const unsigned depths[] = {0, 96, 960};
    unsigned written = 0;
    for (unsigned i = 0; i < 3; i++) {
        char name[8];
        st_graph *graph = toy_open(disk);
        for (; written < depths[i]; written++) {
            toy_writer toy = toy_of("A", key++, 1);
            toy.blind = true;
            ASSERT_OK(toy_write(graph, &toy, NULL, NULL, &err));
        }
        st_graph_close(graph);
        graph = toy_open(disk); /* counters attach before anything is opened (N-02) */
        (void)snprintf(name, sizeof name, "b%u", i);
        made[i] = cost_of(graph, true, name);
        gone[i] = cost_of(graph, false, name);
        st_graph_close(graph);
        print_message("at %u: create %llu calls, %llu + %llu syncs, %llu bytes; delete %llu calls, %llu + %llu syncs\n",
                      depths[i], (unsigned long long)made[i].calls, (unsigned long long)made[i].syncs,
                      (unsigned long long)made[i].directory_syncs, (unsigned long long)made[i].written,
                      (unsigned long long)gone[i].calls, (unsigned long long)gone[i].syncs,
                      (unsigned long long)gone[i].directory_syncs);
        assert_int_equal(made[i].syncs, made[0].syncs);
        assert_int_equal(made[i].directory_syncs, made[0].directory_syncs);
        assert_int_equal(gone[i].syncs, gone[0].syncs);
        assert_int_equal(gone[i].directory_syncs, gone[0].directory_syncs);
        assert_true(made[i].calls <= made[0].calls + 8 && gone[i].calls <= gone[0].calls + 8);
        assert_true(made[i].written <= made[0].written + 16384);
    }
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(creating_a_branch_leaves_it_whole_or_not_at_all),
        cmocka_unit_test(deleting_a_branch_leaves_it_whole_or_not_at_all),
        cmocka_unit_test(a_load_that_makes_its_branch_leaves_both_or_neither),
        cmocka_unit_test(recovery_finishes_a_confirmed_one_wherever_it_dies_itself),
        cmocka_unit_test(a_load_whose_branch_was_deleted_before_its_intent_went_stays_deleted),
        cmocka_unit_test(collecting_a_branch_dies_anywhere_and_the_rest_stays),
        cmocka_unit_test(a_pinned_reader_of_a_deleted_branch_goes_on),
        cmocka_unit_test(a_writer_whose_branch_goes_or_is_made_again_touches_nothing),
        cmocka_unit_test(a_load_that_makes_its_branch_meets_its_name_or_loses_its_source),
        cmocka_unit_test(many_branches_number_their_rows_apart),
        cmocka_unit_test(creating_and_deleting_cost_the_same_at_any_depth),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * Sixteen busy writers in a commit queue: the system calls of their commits, and the checks that members leave to their leader.
 *
 * All handles are in one process, whose clock stands still (meter.h). A member that is about to sleep first starts the next
 * member's commit, and the last one starts the leader's. So each round is one complete group, and the counts repeat exactly.
 */
#include "meter.h"
#include "platform/linux/file_memory.h"
#include "store/graph/guard.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"
#include "tests/support/test.h"
#include <fcntl.h>
#include <linux/magic.h>
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

#define WRITERS        16u /* the last one leads */
#define WARM_ROUNDS    40u /* after which the leader has a clearance */
#define METERED_ROUNDS 100u
#define CALLS_MAX      4u /* for each commit, with those of segment switches and compactions */
#define ADMISSION_BYTE 3

static sluice_graph *graphs[WRITERS];
static sluice_status statuses[WRITERS];
static sluice_error errors[WRITERS];
static sluice_receipt receipts[WRITERS];
static unsigned next_writer = WRITERS;
static int64_t next_key;
static void (*before_leader)(void);

static void require(bool holds, const char *problem)
{
    if (holds)
        return;
    (void)fprintf(stderr, "%s\n", problem);
    _exit(1);
}

static void commit_as(unsigned writer)
{
    sluice_error *err = &errors[writer];
    sluice_batch *batch = NULL;
    *err = (sluice_error){0};
    require(sluice_batch_new(&batch, err) == SLUICE_OK, err->text);
    sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, "P");
    sluice_batch_int64(batch, SLUICE_SET, "id", next_key++);
    require(sluice_batch_end(batch, err) == SLUICE_OK, err->text);
    statuses[writer] = sluice_commit(graphs[writer], batch, NULL, &receipts[writer], err);
    sluice_batch_free(batch);
}

static void start_next_writer(void)
{
    const unsigned writer = next_writer++;
    if (writer == WRITERS - 1 && before_leader)
        before_leader();
    commit_as(writer);
}

typeof(pf_file_memory_wait) real_wait __asm__("__real_pf_file_memory_wait");
typeof(pf_file_memory_wait) wait_after_others __asm__("__wrap_pf_file_memory_wait");

void wait_after_others(const pf_file_memory *memory, size_t offset, uint32_t value, uint32_t bits, pf_deadline deadline)
{
    if (next_writer < WRITERS)
        start_next_writer();
    else /* no reply will come, so the lease must end */
        meter_advance_clock(deadline.monotonic_ns - pf_monotonic_ns());
    real_wait(memory, offset, value, bits, (pf_deadline){0});
}

static void run_round(void)
{
    next_writer = 0;
    while (next_writer < WRITERS)
        start_next_writer();
}

static void run_shared_rounds(unsigned count)
{
    for (unsigned round = 0; round < count; round++) {
        run_round();
        for (unsigned i = 0; i < WRITERS; i++) {
            require(statuses[i] == SLUICE_OK, errors[i].text);
            require(receipts[i].generation == receipts[0].generation, "a round took several flushes");
        }
    }
}

/* A handle joins the queue if its first commit finds another writer admitted. */
static void become_busy(const char *directory)
{
    static const char schema[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}}}";
    struct flock admission = {.l_type = F_RDLCK, .l_start = ADMISSION_BYTE, .l_len = 1};
    sluice_error err = {0};
    require(chdir(directory) == 0, "the test directory cannot be entered");
    require(sluice_create("g", schema, sizeof schema - 1, SLUICE_OPTIMISTIC, &graphs[0], &err) == SLUICE_OK, err.text);
    for (unsigned i = 1; i < WRITERS; i++)
        require(sluice_open("g", SLUICE_WRITE, &graphs[i], &err) == SLUICE_OK, err.text);
    const int locks = open("g/branches/1/locks", O_RDONLY | O_CLOEXEC);
    require(locks >= 0 && fcntl(locks, F_OFD_SETLK, &admission) == 0, "admission cannot be taken");
    commit_as(WRITERS - 1);
    commit_as(WRITERS - 1); /* it has returned quickly, so it takes the lease */
    run_shared_rounds(1);
    (void)close(locks);
    run_shared_rounds(WARM_ROUNDS);
}

typedef struct scene {
    char *directory;
    meter_counts *counts;
} scene;

static void run_scene(void (*program)(void *context), scene *own)
{
    const bool traced = meter_run(program, own);
    test_folder_remove(own->directory);
    if (!traced)
        skip();
}

static void meter_rounds(void *context)
{
    const scene *own = context;
    become_busy(own->directory);
    meter_add_to(own->counts);
    (void)meter_set_mode(METER_CALLS);
    run_shared_rounds(METERED_ROUNDS);
    (void)meter_set_mode(METER_OFF);
}

static void sixteen_writers_make_four_calls_a_commit(void **state)
{
    scene own = {test_folder_make(), test_shared(sizeof(meter_counts))};
    struct statfs disk;
    (void)state;
    assert_int_equal(statfs(own.directory, &disk), 0);
    run_scene(meter_rounds, &own);
    const uint64_t commits = (uint64_t)WRITERS * METERED_ROUNDS;
    const bool is_mapped = disk.f_type == EXT4_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC;
    const uint64_t reads_and_writes = is_mapped ? 0 : 8;
    print_message("%.2f system calls a commit\n", (double)own.counts->system_calls / (double)commits);
    assert_in_range(own.counts->system_calls, 2 * commits, (CALLS_MAX + reads_and_writes) * commits);
}

static void require_refusals(void)
{
    run_round();
    for (unsigned i = 0; i < WRITERS; i++)
        require(statuses[i] == SLUICE_FENCED && errors[i].committed == SLUICE_FALSE, "a write was not refused");
}

static void set_guard(void)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    require(pf_volume_open("g", PF_WRITE, &volume, &err) == SLUICE_OK, err.text);
    require(st_guard_store(volume, &(st_guard){.is_set = true, .host = "socket"}, &err) == SLUICE_OK, err.text);
    pf_volume_close(volume);
}

static void move_graph(void)
{
    require(rename("g", "moved") == 0, "the graph cannot be moved");
}

static void guard_after_offers(void *context)
{
    become_busy(((const scene *)context)->directory);
    before_leader = set_guard;
    require_refusals();
}

static void move_after_offers(void *context)
{
    become_busy(((const scene *)context)->directory);
    before_leader = move_graph;
    require_refusals();
}

static void a_guard_stops_members_that_have_not_checked_it(void **state)
{
    (void)state;
    run_scene(guard_after_offers, &(scene){.directory = test_folder_make()});
}

static void a_moved_graph_stops_members_that_have_not_checked_it(void **state)
{
    (void)state;
    run_scene(move_after_offers, &(scene){.directory = test_folder_make()});
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(sixteen_writers_make_four_calls_a_commit),
                                       cmocka_unit_test(a_guard_stops_members_that_have_not_checked_it),
                                       cmocka_unit_test(a_moved_graph_stops_members_that_have_not_checked_it)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

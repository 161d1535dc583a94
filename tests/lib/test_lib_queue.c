/*
 * The commit queue with real processes and the public library: writers share flushes, and neither kills, stops nor a
 * damaged or deleted queue file make a commit lost, repeated or late. Half of the writers have PID namespaces of their own.
 */
#include "adapters/registry.h"
#include "platform/clock.h"
#include "platform/digest.h"
#include "store/state/state.h"
#include "tests/support/folder.h"
#include "tests/support/seeds.h"
#include "tests/support/test.h"
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <signal.h>
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define WRITERS_MAX 16u
#define WRITES_MAX  (1u << 20)

typedef struct crowd { /* shared memory */
    _Atomic unsigned grouped, stop;
    _Atomic unsigned numbers[WRITERS_MAX]; /* of each writer's current write */
    _Atomic pid_t pids[WRITERS_MAX];       /* as the test sees them */
    pid_t children[WRITERS_MAX];           /* the writer, or its parent outside the namespace */
    unsigned writers;
    char *directory, *graph, *queue;
    bool is_acknowledged[WRITERS_MAX][WRITES_MAX];
} crowd;

static void must(sluice_status status, const sluice_error *err)
{
    if (status == SLUICE_OK)
        return;
    (void)fprintf(stderr, "writer: %s\n", err->text);
    _exit(1);
}

/* An even writer retries its predecessor's unanswered operation. An odd one goes on with the next, which that must not follow.
 * Rows have no key, so only the protocol prevents a repetition. */
static void run_writer(crowd *all, unsigned me)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    sluice_batch *batch = NULL;
    must(sluice_open(all->graph, SLUICE_WRITE, &graph, &err), &err);
    must(sluice_batch_new(&batch, &err), &err);
    sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, me % 2 ? "Odd" : "Even");
    sluice_batch_int64(batch, SLUICE_SET, "writer", me);
    must(sluice_batch_end(batch, &err), &err);
    all->numbers[me] += me % 2;
    do {
        char operation[37], message[32];
        const unsigned number = all->numbers[me];
        const sluice_write_options options = {.operation = me % 2 ? NULL : operation, .message = message};
        sluice_receipt receipt;
        (void)snprintf(operation, sizeof operation, "%08x-0000-4000-8000-%012x", me, number);
        (void)snprintf(message, sizeof message, "%u", me * WRITES_MAX + number);
        must(sluice_commit(graph, batch, &options, &receipt, &err), &err);
        all->grouped += receipt.index > 0;
        all->is_acknowledged[me][number] = true;
    } while (++all->numbers[me] < WRITES_MAX / 2 && !all->stop);
    _exit(0);
}

/* Continues as process 1 of a new pid namespace, if the test has the privilege. */
static bool enter_namespace(crowd *all, unsigned writer)
{
    int status = 0;
    if (unshare(CLONE_NEWPID) != 0)
        return false;
    const pid_t child = fork();
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        return true;
    }
    all->pids[writer] = child;
    if (child < 0 || waitpid(child, &status, 0) < 0)
        _exit(1);
    if (status == SIGKILL)
        (void)raise(SIGKILL);
    _exit(status != 0);
}

static void start(crowd *all, unsigned writer)
{
    all->pids[writer] = 0;
    const pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        /* Leaders with one processor plan for their members, and the others ask for encoded plans. */
        if (setenv("SLUICE_TEST_QUEUE_PROCESSORS", writer % 2 ? "1" : "8", 1) != 0)
            _exit(1);
        if (writer < all->writers / 2 || !enter_namespace(all, writer))
            all->pids[writer] = getpid();
        run_writer(all, writer);
    }
    all->children[writer] = child;
    for (const pf_deadline deadline = pf_deadline_in_ms(120000); all->pids[writer] <= 0; (void)usleep(100))
        assert_false(pf_deadline_passed(deadline));
}

static crowd *begin(void)
{
    static const char schema[] = "{\"nodes\":{\"Even\":{\"properties\":{\"writer\":\"int64\"}},"
                                 "\"Odd\":{\"properties\":{\"writer\":\"int64\"}}}}";
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    crowd *all = mmap(NULL, sizeof *all, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(all != MAP_FAILED);
    all->writers = getenv("SLUICE_LONG") ? WRITERS_MAX : 6;
    all->directory = test_folder_make();
    all->graph = test_path(all->directory, "g");
    all->queue = test_path(all->graph, "branches/1/queue");
    ASSERT_OK(sluice_create(all->graph, schema, sizeof schema - 1, SLUICE_OPTIMISTIC, &graph, &err));
    sluice_close(graph);
    for (unsigned i = 0; i < all->writers; i++)
        start(all, i);
    return all;
}

static void await_grouped(const crowd *all, unsigned more)
{
    pf_deadline deadline = pf_deadline_in_ms(120000);
    for (unsigned wanted = all->grouped + more; all->grouped < wanted; (void)usleep(300))
        assert_false(pf_deadline_passed(deadline));
}

/* Each writer's commits must be in order, and include all that were acknowledged. Counts them for each type. */
static void check_log(const crowd *all, uint64_t rows[2])
{
    sluice_error err = {0};
    st_graph *graph = NULL;
    st_log *log = NULL;
    unsigned expected[WRITERS_MAX] = {0};
    ASSERT_OK(co_graph_open(all->graph, PF_READ, &ad_registry, &graph, &err));
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    for (uint64_t at = 2; at <= st_log_end(log).number; at++) {
        st_record record = {0};
        st_generation generation = {0};
        ASSERT_OK(st_generation_read(log, at, &record, &generation, &err));
        for (uint32_t i = 0; i < generation.commit_count; i++) {
            const unsigned long write = strtoul(generation.commits[i].message, NULL, 10);
            const unsigned long writer = write / WRITES_MAX, number = write % WRITES_MAX;
            assert_true(writer < all->writers && number >= expected[writer]);
            while (expected[writer]++ < number)
                assert_false(all->is_acknowledged[writer][expected[writer] - 1]);
            rows[writer % 2]++;
        }
        st_generation_free(&generation);
        st_record_free(&record);
    }
    for (unsigned i = 0; i < all->writers; i++)
        assert_int_equal(expected[i], all->numbers[i]);
    st_graph_close(graph);
}

static void finish(crowd *all)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    sluice_snapshot *snapshot = NULL;
    uint64_t expected[2] = {0}, rows = 0;
    all->stop = true;
    for (unsigned i = 0; i < all->writers; i++) {
        int status = 0;
        assert_int_equal(waitpid(all->children[i], &status, 0), all->children[i]);
        assert_int_equal(status, 0);
    }
    check_log(all, expected);
    ASSERT_OK(sluice_open(all->graph, SLUICE_READ, &graph, &err));
    ASSERT_OK(sluice_snapshot_open(graph, NULL, NULL, &snapshot, &err));
    for (unsigned i = 0; i < 2; i++) {
        ASSERT_OK(sluice_count(snapshot, i ? "Odd" : "Even", &rows, &err));
        assert_int_equal(rows, expected[i]);
    }
    print_message("%" PRIu64 " commits, of which %u shared a flush\n", expected[0] + expected[1], all->grouped);
    sluice_snapshot_close(snapshot);
    sluice_close(graph);
    free(all->queue);
    free(all->graph);
    test_folder_remove(all->directory);
    assert_int_equal(munmap(all, sizeof *all), 0);
}

static void writers_share_flushes(void **state)
{
    (void)state;
    crowd *all = begin();
    await_grouped(all, 400);
    finish(all);
}

static void damage(const crowd *all, unsigned kind)
{
    static uint8_t noise[65536];
    int fd = open(all->queue, O_WRONLY | O_CLOEXEC | O_CREAT, 0600);
    assert_true(fd >= 0);
    for (uint64_t draw[2] = {test_seed(), 0}; draw[1] < sizeof noise; draw[1]++)
        noise[draw[1]] = (uint8_t)pf_xxh64_of(draw, sizeof draw);
    if (kind == 1)
        assert_int_equal(write(fd, noise, sizeof noise), sizeof noise);
    if (kind == 0)
        assert_int_equal(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 0, sizeof noise), 0);
    if (kind == 2)
        assert_int_equal(unlink(all->queue), 0);
    assert_int_equal(close(fd), 0);
}

/* A victim is stopped first. One in three is resumed, and the others are killed. */
static void strike(unsigned rounds, bool damages)
{
    crowd *all = begin();
    for (uint64_t draw[2] = {test_seed(), 0}; draw[1] < rounds; draw[1]++) {
        const uint64_t random = pf_xxh64_of(draw, sizeof draw);
        const unsigned victim = (unsigned)(random % all->writers);
        int status = 0;
        await_grouped(all, 8);
        assert_int_equal(kill(all->pids[victim], SIGSTOP), 0);
        if (damages)
            damage(all, (unsigned)(draw[1] % 5));
        (void)usleep((useconds_t)((random >> 32) % 2000));
        if (draw[1] % 3 == 2) {
            assert_int_equal(kill(all->pids[victim], SIGCONT), 0);
            continue;
        }
        assert_int_equal(kill(all->pids[victim], SIGKILL), 0);
        assert_int_equal(waitpid(all->children[victim], &status, 0), all->children[victim]);
        assert_int_equal(status, SIGKILL);
        start(all, victim);
    }
    finish(all);
}

static void kills_and_damage_lose_and_repeat_nothing(void **state)
{
    (void)state;
    strike(getenv("SLUICE_LONG") ? 600u : 18u, true);
}

static void no_commit_of_a_killed_writer_is_late(void **state)
{
    (void)state;
    strike(getenv("SLUICE_LONG") ? 5000u : 30u, false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(writers_share_flushes),
                                       cmocka_unit_test(kills_and_damage_lose_and_repeat_nothing),
                                       cmocka_unit_test(no_commit_of_a_killed_writer_is_late)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

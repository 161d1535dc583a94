/*
 * The commit queue with real processes and the public library: writers share flushes, and neither kills, stops nor a
 * damaged, truncated or deleted queue file lose or repeat a commit.
 */
#include "platform/clock.h"
#include "platform/digest.h"
#include "tests/support/folder.h"
#include "tests/support/seeds.h"
#include "tests/support/test.h"
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define WRITERS 6u

typedef struct crowd { /* shared memory */
    _Atomic unsigned acknowledged[WRITERS], grouped, stop;
    pid_t pids[WRITERS];
    char *directory, *graph, *queue;
    bool namespaces;
} crowd;

static void must(sluice_status status, const sluice_error *err)
{
    if (status == SLUICE_OK)
        return;
    (void)fprintf(stderr, "writer: %s\n", err->text);
    _exit(1);
}

/* Resumes with its predecessor's unanswered operation. Rows have no key, so a repeated commit would show. */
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
    do {
        char operation[37];
        sluice_receipt receipt;
        (void)snprintf(operation, sizeof operation, "%08x-0000-4000-8000-%012x", me, all->acknowledged[me]);
        must(sluice_commit(graph, batch, &(sluice_write_options){.operation = operation}, &receipt, &err), &err);
        all->grouped += receipt.index > 0;
        all->acknowledged[me]++;
    } while (!all->stop);
    _exit(0);
}

/* Continues as process 1 of a new pid namespace, where the test has the privilege. */
static void enter_namespace(void)
{
    int status = 0;
    if (unshare(CLONE_NEWPID) != 0)
        return;
    pid_t child = fork();
    if (child != 0)
        _exit(child < 0 || waitpid(child, &status, 0) < 0 || status != 0);
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
}

static void start(crowd *all, unsigned writer)
{
    pid_t child = fork();
    assert_true(child >= 0);
    if (child == 0) {
        (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
        if (all->namespaces)
            enter_namespace();
        run_writer(all, writer);
    }
    all->pids[writer] = child;
}

static crowd *begin(bool namespaces)
{
    static const char schema[] = "{\"nodes\":{\"Even\":{\"properties\":{\"writer\":\"int64\"}},"
                                 "\"Odd\":{\"properties\":{\"writer\":\"int64\"}}}}";
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    crowd *all = mmap(NULL, sizeof *all, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(all != MAP_FAILED);
    all->namespaces = namespaces;
    all->directory = test_folder_make();
    all->graph = test_path(all->directory, "g");
    all->queue = test_path(all->graph, "branches/1/queue");
    ASSERT_OK(sluice_create(all->graph, schema, sizeof schema - 1, SLUICE_OPTIMISTIC, &graph, &err));
    sluice_close(graph);
    for (unsigned i = 0; i < WRITERS; i++)
        start(all, i);
    return all;
}

static void await_grouped(const crowd *all, unsigned more)
{
    pf_deadline deadline = pf_deadline_in_ms(120000);
    for (unsigned wanted = all->grouped + more; all->grouped < wanted; (void)usleep(300))
        assert_false(pf_deadline_passed(deadline));
}

static void finish(crowd *all)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    sluice_snapshot *snapshot = NULL;
    uint64_t expected[2] = {0}, rows = 0;
    all->stop = true;
    for (unsigned i = 0; i < WRITERS; i++) {
        int status = 0;
        assert_int_equal(waitpid(all->pids[i], &status, 0), all->pids[i]);
        assert_int_equal(status, 0);
        expected[i % 2] += all->acknowledged[i];
    }
    ASSERT_OK(sluice_open(all->graph, SLUICE_READ, &graph, &err));
    ASSERT_OK(sluice_snapshot_open(graph, NULL, NULL, &snapshot, &err));
    for (unsigned i = 0; i < 2; i++) {
        ASSERT_OK(sluice_count(snapshot, i ? "Odd" : "Even", &rows, &err));
        assert_int_equal(rows, expected[i]);
    }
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
    crowd *all = begin(true);
    await_grouped(all, 400);
    finish(all);
}

static void damage(const crowd *all, unsigned kind)
{
    static uint8_t noise[65536];
    int fd = open(all->queue, O_WRONLY | O_CLOEXEC | O_CREAT | (kind == 0 ? O_TRUNC : 0), 0600);
    assert_true(fd >= 0);
    for (uint64_t draw[2] = {test_seed(), 0}; draw[1] < sizeof noise; draw[1]++)
        noise[draw[1]] = (uint8_t)pf_xxh64_of(draw, sizeof draw);
    if (kind == 1)
        assert_int_equal(write(fd, noise, sizeof noise), sizeof noise);
    if (kind == 2)
        assert_int_equal(unlink(all->queue), 0);
    assert_int_equal(close(fd), 0);
}

static void kills_and_damage_lose_and_repeat_nothing(void **state)
{
    (void)state;
    crowd *all = begin(false);
    for (unsigned round = 0; round < (getenv("SLUICE_LONG") ? 600u : 18u); round++) {
        unsigned victim = round % WRITERS;
        int status = 0;
        await_grouped(all, 8);
        assert_int_equal(kill(all->pids[victim], SIGSTOP), 0);
        damage(all, round % 5);
        (void)usleep(1000);
        assert_int_equal(kill(all->pids[victim], SIGKILL), 0);
        assert_int_equal(waitpid(all->pids[victim], &status, 0), all->pids[victim]);
        assert_int_equal(status, SIGKILL);
        start(all, victim);
    }
    finish(all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(writers_share_flushes),
                                       cmocka_unit_test(kills_and_damage_lose_and_repeat_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

/*
 * How many small commits a program makes per second from one handle, beside as many bare flushes of as many bytes in
 * the same run: the part of a commit that is not the disk.
 *
 *   bench_commits NEW_FOLDER [COMMITS [DEPTH]]
 *
 * With DEPTH, instead: microseconds of a commit behind so many and behind a hundred, one by one in turns; a line with
 * both medians for each hundred.
 */
#include <fcntl.h>
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define ROUND 100u
#define BYTES 8192u /* that a commit writes */

static double now(void)
{
    struct timespec time;
    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec + (double)time.tv_nsec / 1e9;
}

static void check(sluice_status status, const sluice_error *err)
{
    if (status == SLUICE_OK)
        return;
    (void)fprintf(stderr, "%s\n", err->text);
    exit(1);
}

/* Bare: writes and flushes inside a file whose blocks are there already, as a log's are. */
static double flushes(int fd, unsigned count)
{
    static char bytes[BYTES];
    double start = now();
    for (unsigned i = 0; i < count; i++) {
        bytes[0]++;
        if (pwrite(fd, bytes, BYTES, (off_t)i * BYTES) != BYTES || fdatasync(fd) != 0)
            exit(1);
    }
    return now() - start;
}

static int scratch(const char *folder, unsigned count)
{
    static char zeros[BYTES];
    char path[4096];
    (void)snprintf(path, sizeof path, "%s/flushes", folder);
    int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    for (unsigned i = 0; fd >= 0 && i < count; i++)
        if (pwrite(fd, zeros, BYTES, (off_t)i * BYTES) != BYTES)
            exit(1);
    if (fd < 0 || fsync(fd) != 0)
        exit(1);
    return fd;
}

static double commits(sluice_graph *graph, sluice_batch *batch, int64_t first, unsigned count)
{
    sluice_error err = {0};
    double start = now();
    for (unsigned i = 0; i < count; i++) {
        sluice_batch_clear(batch);
        sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, "P");
        sluice_batch_int64(batch, SLUICE_SET, "id", first + i);
        sluice_batch_text(batch, SLUICE_SET, "name", "somebody", 8);
        check(sluice_batch_end(batch, &err), &err);
        check(sluice_commit(graph, batch, NULL, NULL, &err), &err);
    }
    return now() - start;
}

static sluice_graph *create(const char *folder, unsigned number)
{
    static const char schema[] =
        "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"name\":\"string?\"}}}}";
    char path[4096];
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    (void)snprintf(path, sizeof path, "%s/graph-%u", folder, number);
    check(sluice_create(path, schema, sizeof schema - 1, SLUICE_OPTIMISTIC, &graph, &err), &err);
    return graph;
}

static int by_value(const void *a, const void *b)
{
    const double *left = a, *right = b;
    return (*left > *right) - (*left < *right);
}

static void compare_depths(const char *folder, sluice_graph *deep, sluice_batch *batch, unsigned count, unsigned depth)
{
    (void)commits(deep, batch, 0, depth);
    for (unsigned done = 0; done < count; done += ROUND) {
        double times[2][ROUND];
        sluice_graph *shallow = create(folder, done + 1);
        (void)commits(shallow, batch, 0, ROUND);
        for (unsigned i = 0; i < ROUND; i++) {
            times[0][i] = commits(deep, batch, depth + done + i, 1);
            times[1][i] = commits(shallow, batch, ROUND + i, 1);
        }
        sluice_close(shallow);
        qsort(times[0], ROUND, sizeof(double), by_value);
        qsort(times[1], ROUND, sizeof(double), by_value);
        printf("%.1f %.1f\n", times[0][ROUND / 2] * 1e6, times[1][ROUND / 2] * 1e6);
    }
}

int main(int argc, char **argv)
{
    unsigned count = argc > 2 ? (unsigned)strtoul(argv[2], NULL, 10) : 1000, done = 0;
    sluice_error err = {0};
    sluice_batch *batch = NULL;
    double bare = 0, whole = 0;
    if (argc < 2 || mkdir(argv[1], 0700) != 0) {
        (void)fprintf(stderr, "usage: bench_commits NEW_FOLDER [COMMITS [DEPTH]]\n");
        return 2;
    }
    sluice_graph *graph = create(argv[1], 0);
    check(sluice_batch_new(&batch, &err), &err);
    if (argc > 3) {
        compare_depths(argv[1], graph, batch, count, (unsigned)strtoul(argv[3], NULL, 10));
        goto done;
    }
    int fd = scratch(argv[1], ROUND);
    while (done < count) { /* in turns, so that both meet the same disk */
        bare += flushes(fd, ROUND);
        whole += commits(graph, batch, done, ROUND);
        done += ROUND;
    }
    printf("flushes  %8.0f /s\ncommits  %8.0f /s\nratio    %8.2f\nbeside the flush %.0f us\n", done / bare,
           done / whole, bare / whole, (whole - bare) / done * 1e6);
    (void)close(fd);
done:
    sluice_batch_free(batch);
    sluice_close(graph);
    return 0;
}

/*
 * What each kind of small commit takes from one handle, on a graph that has rows: an insert, the same under an
 * operation id, an update of any row, an edge between any two, a delete with its edges, a hundred inserts, an insert
 * into one of fifty types in turn.
 *
 *   bench_kinds NEW_GRAPH ROWS COMMITS [KIND]
 *
 * Prints a line per kind: its name and the mean microseconds of a commit, folds and new segments included.
 */
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define FILL_BATCH 50000u
#define TYPES      50u

typedef enum kind { INSERT, OPERATION, UPDATE, EDGE, DELETE, HUNDRED, ROUND, KINDS } kind;
static const char *const names[KINDS] = {"insert", "op-id", "update", "edge", "delete", "100-rows", "50-types"};

static double now_us(void)
{
    struct timespec time;
    (void)clock_gettime(CLOCK_MONOTONIC, &time);
    return (double)time.tv_sec * 1e6 + (double)time.tv_nsec / 1e3;
}

static void check(sluice_status status, const sluice_error *err)
{
    if (status == SLUICE_OK)
        return;
    (void)fprintf(stderr, "%s\n", err->text);
    exit(1);
}

/* One of the first rows, far from the one before, and another one for each `i` below `rows`. */
static int64_t scattered(uint64_t i, uint64_t rows)
{
    return (int64_t)(i * UINT64_C(2654435761) % rows);
}

static void add_insert(sluice_batch *batch, uint64_t id)
{
    char email[40];
    int length = snprintf(email, sizeof email, "somebody-%llu", (unsigned long long)id);
    sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, "P");
    sluice_batch_int64(batch, SLUICE_SET, "id", (int64_t)id);
    sluice_batch_text(batch, SLUICE_SET, "email", email, (size_t)length);
}

static void add(sluice_batch *batch, kind what, uint64_t i, uint64_t rows)
{
    if (what == INSERT || what == OPERATION) {
        add_insert(batch, rows + 2 * i + (what == OPERATION));
    } else if (what == HUNDRED) {
        add_insert(batch, 3 * rows + i);
    } else if (what == ROUND) {
        char type[8];
        (void)snprintf(type, sizeof type, "T%u", (unsigned)(i % TYPES));
        sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, type);
        sluice_batch_int64(batch, SLUICE_SET, "id", (int64_t)i);
    } else if (what == EDGE) {
        sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_EDGE, "E");
        sluice_batch_int64(batch, SLUICE_FROM, NULL, scattered(i, rows));
        sluice_batch_int64(batch, SLUICE_TO, NULL, scattered(3 * i + 1, rows));
    } else {
        sluice_batch_begin(batch, what == UPDATE ? SLUICE_UPDATE : SLUICE_DELETE, SLUICE_NODE, "P");
        sluice_batch_int64(batch, SLUICE_KEY, NULL, scattered(i, rows));
        if (what == UPDATE)
            sluice_batch_int64(batch, SLUICE_SET, "n", (int64_t)i);
        else
            sluice_batch_flag(batch, SLUICE_DETACH);
    }
}

static void fill(sluice_graph *graph, sluice_batch *batch, uint64_t rows)
{
    sluice_error err = {0};
    for (uint64_t id = 0; id < rows;) {
        sluice_batch_clear(batch);
        do {
            add_insert(batch, id++);
            check(sluice_batch_end(batch, &err), &err);
        } while (id < rows && id % FILL_BATCH != 0);
        check(sluice_commit(graph, batch, NULL, NULL, &err), &err);
    }
}

static double commit_each(sluice_graph *graph, sluice_batch *batch, kind what, uint64_t rows, uint64_t count)
{
    sluice_error err = {0};
    char operation[48];
    const sluice_write_options options = {.operation = what == OPERATION ? operation : NULL};
    double start = now_us();
    for (uint64_t i = 0; i < count; i++) {
        (void)snprintf(operation, sizeof operation, "00000000-0000-4000-8000-%012llx", (unsigned long long)i);
        sluice_batch_clear(batch);
        for (uint64_t each = what == HUNDRED ? 100 : 1, k = 0; k < each; k++) {
            add(batch, what, i * each + k, rows);
            check(sluice_batch_end(batch, &err), &err);
        }
        check(sluice_commit(graph, batch, &options, NULL, &err), &err);
    }
    return (now_us() - start) / (double)count;
}

static sluice_graph *create(const char *path)
{
    char schema[8192] = "{\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\",\"properties\":{}}},"
                        "\"nodes\":{\"P\":{\"key\":\"id\",\"unique\":[[\"email\"]],"
                        "\"properties\":{\"id\":\"int64\",\"email\":\"string\",\"n\":\"int64?\"}}";
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    for (unsigned i = 0; i < TYPES; i++)
        (void)snprintf(schema + strlen(schema), sizeof schema - strlen(schema),
                       ",\"T%u\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}%s", i, i + 1 < TYPES ? "" : "}}");
    check(sluice_create(path, schema, strlen(schema), SLUICE_OPTIMISTIC, &graph, &err), &err);
    return graph;
}

int main(int argc, char **argv)
{
    uint64_t rows = argc > 3 ? strtoull(argv[2], NULL, 10) : 0, count = argc > 3 ? strtoull(argv[3], NULL, 10) : 0;
    sluice_error err = {0};
    sluice_graph *graph = NULL;
    sluice_batch *batch = NULL;
    if (count == 0 || rows < count) {
        (void)fprintf(stderr, "usage: bench_kinds NEW_GRAPH ROWS COMMITS [KIND], with no more commits than rows\n");
        return 2;
    }
    graph = create(argv[1]);
    check(sluice_batch_new(&batch, &err), &err);
    fill(graph, batch, rows);
    for (kind what = INSERT; what < KINDS; what++)
        if (argc < 5 || strcmp(argv[4], names[what]) == 0)
            printf("%s %.1f us\n", names[what], commit_each(graph, batch, what, rows, count));
    sluice_batch_free(batch);
    sluice_close(graph);
    return 0;
}

/*
 * s3_parts URL OPERATION TYPE FILE...: a distributed load with one part for each file, in a process that obeys
 * SLUICE_FAILPOINT, which the library alone does not. If PARTS_WORKERS is set, its commit's tasks run as on workers.
 *
 * s3_parts URL OPERATION REQUEST: the driver of an optimize or index, with such workers.
 *
 * s3_parts URL TASK: a worker, which prints the result.
 */
#include "platform/failpoint.h"
#include <sluice/parts.h>
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>

#define FIRST_FILE 4
#define PARTS_MAX  8

static bool run_tasks(void *url, const char *const *tasks, size_t count, const char **results)
{
    static char *kept[PARTS_MAX];
    sluice_graph *graph = NULL;
    bool ran = count <= PARTS_MAX && sluice_open(url, SLUICE_WRITE, &graph, NULL) == SLUICE_OK;

    for (size_t i = 0; ran && i < count; i++) {
        sluice_free(kept[i]);
        ran = sluice_parts_run(graph, tasks[i], NULL, NULL, &kept[i], NULL) == SLUICE_OK;
        results[i] = kept[i];
    }
    sluice_close(graph);
    return ran;
}

static sluice_status work(sluice_graph *graph, const char *task, char **result, sluice_error *err)
{
    sluice_status status = sluice_parts_run(graph, task, NULL, NULL, result, err);
    return status == SLUICE_OK && fputs(*result, stdout) < 0 ? SLUICE_IO : status;
}

static sluice_status load(sluice_graph *graph, char **arguments, unsigned count, char **results, sluice_error *err)
{
    sluice_parts *parts = NULL;
    sluice_status status = sluice_parts_begin(graph, NULL, arguments[2], count, &parts, err);

    for (unsigned i = 0; i < count && status == SLUICE_OK; i++) {
        const sluice_input input = {.type = arguments[3], .path = arguments[FIRST_FILE + i]};
        const sluice_call_options options = {.size = sizeof options, .inputs = &input, .input_count = 1};
        status = sluice_parts_stage(graph, sluice_parts_ticket(parts), i, NULL, &options, &results[i], err);
    }
    if (status == SLUICE_OK)
        status =
            sluice_parts_commit_with(parts, (const char *const *)results, count,
                                     getenv("PARTS_WORKERS") ? run_tasks : NULL, arguments[1], NULL, NULL, NULL, err);
    sluice_parts_close(parts);
    return status;
}

int main(int argc, char **argv)
{
    char *results[PARTS_MAX] = {0};
    sluice_graph *graph = NULL;
    sluice_error err = {0};

    if (argc < 3 || argc > FIRST_FILE + PARTS_MAX)
        return 2;
    bool loaded = pf_failpoints_init(&err) == SLUICE_OK &&
                  sluice_open(argv[1], SLUICE_WRITE, &graph, &err) == SLUICE_OK &&
                  (argc == 3   ? work(graph, argv[2], results, &err)
                   : argc == 4 ? sluice_maintain_with(graph, argv[2], run_tasks, argv[1], argv[3], NULL, NULL, &err)
                               : load(graph, argv, (unsigned)(argc - FIRST_FILE), results, &err)) == SLUICE_OK;
    if (!loaded)
        (void)fprintf(stderr, "%s\n", err.text);
    for (unsigned i = 0; i < PARTS_MAX; i++)
        sluice_free(results[i]);
    sluice_close(graph);
    return !loaded;
}

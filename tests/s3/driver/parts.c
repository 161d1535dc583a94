/*
 * s3_parts URL OPERATION TYPE FILE...: a distributed load with one part for each file, in a process that obeys
 * SLUICE_FAILPOINT, which the library alone does not.
 */
#include "platform/failpoint.h"
#include <sluice/parts.h>
#include <sluice/sluice.h>
#include <stdio.h>

#define FIRST_FILE 4
#define PARTS_MAX  8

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
        status = sluice_parts_commit(parts, (const char *const *)results, count, NULL, NULL, NULL, err);
    sluice_parts_close(parts);
    return status;
}

int main(int argc, char **argv)
{
    char *results[PARTS_MAX] = {0};
    sluice_graph *graph = NULL;
    sluice_error err = {0};

    if (argc <= FIRST_FILE || argc > FIRST_FILE + PARTS_MAX)
        return 2;
    bool loaded = pf_failpoints_init(&err) == SLUICE_OK &&
                  sluice_open(argv[1], SLUICE_WRITE, &graph, &err) == SLUICE_OK &&
                  load(graph, argv, (unsigned)(argc - FIRST_FILE), results, &err) == SLUICE_OK;
    if (!loaded)
        (void)fprintf(stderr, "%s\n", err.text);
    for (unsigned i = 0; i < PARTS_MAX; i++)
        sluice_free(results[i]);
    sluice_close(graph);
    return !loaded;
}

/*
 * Short openCypher statements through the library: the C side of bench_cypher.py.
 *
 * bench_statements GRAPH NODES: microseconds per lookup, as JSON Lines. The first of two turns warms up.
 */
#include "platform/clock.h"
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>

#define LOOKUPS 2000u

static void demand(sluice_status status, const sluice_error *err)
{
    if (status != SLUICE_OK) {
        (void)fprintf(stderr, "bench_statements: %s\n", err->text);
        exit(1);
    }
}

static void look_up(sluice_graph *graph, const char *text, unsigned long long key)
{
    static sluice_error err;
    sluice_result *result = NULL;
    const char *lines = NULL;
    char parameters[48];
    (void)snprintf(parameters, sizeof parameters, "{\"k\":%llu}", key);
    demand(sluice_query(graph, text, parameters, NULL, &result, &err), &err);
    for (size_t length = 1; length > 0;)
        demand(sluice_result_read(result, &lines, &length, &err), &err);
    sluice_result_close(result);
}

int main(int count, char **words)
{
    static const char *const statements[][2] = {
        {"by key", "MATCH (a:Person {id: $k}) RETURN a.name, a.age"},
        {"1 hop", "MATCH (a:Person {id: $k})-[:KNOWS]->(b) RETURN b.name"},
        {"2 hops", "MATCH (a:Person {id: $k})-[:KNOWS]->()-[:KNOWS]->(c) RETURN c.name"}};
    unsigned long long nodes = count == 3 ? strtoull(words[2], NULL, 10) : 0;
    sluice_graph *graph = NULL;
    sluice_error err = {0};
    if (nodes == 0) {
        (void)fputs("usage: bench_statements GRAPH NODES\n", stderr);
        return 2;
    }
    demand(sluice_open(words[1], SLUICE_READ, &graph, &err), &err);
    for (size_t s = 0; s < sizeof statements / sizeof *statements; s++) {
        int64_t began = 0;
        for (unsigned long long i = 0; i < 2ull * LOOKUPS; i++) {
            if (i == LOOKUPS)
                began = pf_monotonic_ns();
            look_up(graph, statements[s][1], (i + 1) * 2654435761u % nodes * 7 + 3);
        }
        (void)printf("{\"measure\": \"%s, parameters\", \"unit\": \"µs\", \"value\": %.3f}\n", statements[s][0],
                     (double)(pf_monotonic_ns() - began) / 1e3 / LOOKUPS);
    }
    sluice_close(graph);
    return 0;
}

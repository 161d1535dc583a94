/*
 * Short openCypher statements through the library: the C side of bench_cypher.py.
 *
 * bench_statements GRAPH NODES: microseconds per lookup and a checksum of the answers, as JSON Lines. The keys, the
 * turns, the commits and the checksum are those of bench_cypher.py.
 */
#include "platform/check.h"
#include "platform/clock.h"
#include <sluice/sluice.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TURNS 4u /* the first warms up */

static void demand(sluice_status status, const sluice_error *err)
{
    if (status != SLUICE_OK) {
        (void)fprintf(stderr, "bench_statements: %s\n", err->text);
        exit(1);
    }
}

/* Adds the rows to the checksum, and returns the nanoseconds that the library took. */
static int64_t look_up(sluice_graph *graph, const char *text, unsigned long long key, unsigned long long *checksum)
{
    static sluice_error err;
    static char lines[1 << 16];
    sluice_result *result = NULL;
    size_t used = 0;
    char parameters[48];
    const int64_t began = pf_monotonic_ns();
    (void)snprintf(parameters, sizeof parameters, "{\"k\":%llu}", key);
    demand(sluice_query(graph, text, parameters, NULL, &result, &err), &err);
    for (size_t length = 1; length > 0; used += length) {
        const char *piece = NULL;
        demand(sluice_result_read(result, &piece, &length, &err), &err);
        PF_ALWAYS(length <= sizeof lines - used);
        if (length > 0)
            memcpy(lines + used, piece, length);
    }
    sluice_result_close(result);
    const int64_t took = pf_monotonic_ns() - began;
    unsigned long long row = 0;
    for (const char *at = strchr(lines, '\n') + 1; *at != '{'; at++) { /* between the names and the summary */
        *checksum += *at == '\n' ? row : 0;
        row = *at == '\n' ? 0 : (row << 8 | (unsigned char)*at) % 1000000007;
    }
    return took;
}

static void commit(sluice_graph *graph)
{
    unsigned long long no_rows = 0;
    look_up(graph, "MATCH (a:Person {id: 0}) SET a.age = 1 - a.age", 0, &no_rows);
    look_up(graph, "MATCH (:Person {id: 0})-[k:KNOWS]->() SET k.since = k.since + 1", 0, &no_rows);
}

int main(int count, char **words)
{
    static const char *const statements[][2] = {
        {"by key", "MATCH (a:Person {id: $k}) RETURN a.name, a.age"},
        {"1 hop", "MATCH (a:Person {id: $k})-[:KNOWS]->(b) RETURN b.name"},
        {"2 hops", "MATCH (a:Person {id: $k})-[:KNOWS]->()-[:KNOWS]->(c) RETURN c.name"}};
    unsigned long long nodes = count == 3 ? strtoull(words[2], NULL, 10) : 0, number = 0;
    const unsigned long long most = nodes / 6 / TURNS, lookups = most < 1000 ? most : 1000;
    sluice_graph *graph = NULL;
    sluice_error err = {0};
    if (lookups == 0) {
        (void)fputs("usage: bench_statements GRAPH NODES\n", stderr);
        return 2;
    }
    demand(sluice_open(words[1], SLUICE_WRITE, &graph, &err), &err);
    for (size_t s = 0; s < sizeof statements / sizeof *statements; s++) {
        unsigned long long checksum = 0;
        int64_t took = 0;
        for (unsigned long long i = 0; i < TURNS * lookups; i++) {
            if (i % lookups == 0)
                commit(graph);
            took = i == lookups ? 0 : took;
            took += look_up(graph, statements[s][1], ++number * 2654435761u % nodes * 7 + 3, &checksum);
        }
        (void)printf("{\"measure\": \"%s, parameters\", \"unit\": \"µs\", \"value\": %.3f}\n", statements[s][0],
                     (double)took / 1e3 / (double)((TURNS - 1) * lookups));
        (void)printf("{\"measure\": \"answer of %s, parameters\", \"unit\": \"\", \"value\": %llu}\n", statements[s][0],
                     checksum);
    }
    sluice_close(graph);
    return 0;
}

/*
 * Statements on a simulated disk. Results are tagged JSON, one row a line.
 */
#ifndef TESTS_STATEMENTS_STATEMENT_FIXTURE_H
#define TESTS_STATEMENTS_STATEMENT_FIXTURE_H

#include "adapters/query/query.h"
#include "tests/simdisk/sim.h"
#include "tests/support/test.h"

#define OPEN_SCHEMA "{\"open\":true,\"nodes\":{}}"

typedef struct answer {
    sluice_status status;
    sluice_error error;
    char rows[4096];
    qy_changes changes;
    co_receipt receipt;
} answer;

/* A disk with a graph of this schema, after the statement `setup` (may be NULL). */
pf_sim_disk *statement_disk(const char *schema, const char *setup);
st_graph *statement_open(pf_sim_disk *disk);
/* `options` may be NULL. */
answer attempt_statement(st_graph *graph, const char *text, const co_query_options *options);
/* Must succeed, with these rows unless they are NULL. */
answer expect_rows(st_graph *graph, const char *text, const co_query_options *options, const char *rows);
/* Must fail with this code, and with these words in its text. */
void expect_failure(st_graph *graph, const char *text, sluice_status code, const char *words);
void expect_intact(st_graph *graph);

#endif

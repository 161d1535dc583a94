/*
 * Procedures that answer from a table, as the openCypher TCK defines them. Only builds with failpoints have any.
 * SLUICE_TEST_PROCEDURES holds them as JSON; a row has the inputs and then the outputs:
 *   [{"name": "test.p", "inputs": [["in", "INTEGER"]], "outputs": [["out", "STRING"]], "rows": [[1, "a"]]}]
 */
#ifndef QUERY_RUN_TEST_PROCEDURES_H
#define QUERY_RUN_TEST_PROCEDURES_H

#include "query/query.h"

/* They live in `arena`. */
sluice_status qy_test_procedures(pf_arena *arena, qy_procedure **ret_procedures, size_t *ret_count, sluice_error *err);

#endif

/*
 * A snapshot as a script in openCypher, which `sluice shell` and Neo4j's cypher-shell both run (docs/guides/reading.md).
 * It has the graph as statements see it, and nothing of its layout.
 */
#ifndef OPS_OUTPUT_CYPHER_H
#define OPS_OUTPUT_CYPHER_H

#include "ops/operation.h"

/* The start of a script's first line, and its last line. By these the shell detects truncation, so they are permanent. */
#define OP_CYPHER_HEADER "// Sluice export of commit "
#define OP_CYPHER_END    "// End of the Sluice export."

/* Writes call->snapshot, of `total` rows, and reads it like a statement with the limit `memory`. It warns once of each kind
 * of value or rule that the script cannot restore exactly. A changed value is a doubt (ops/warning.h), so it may fail after it has
 * written the whole script. */
sluice_status op_write_cypher(op_call *call, uint64_t total, uint64_t memory, pf_output *out, sluice_error *err);

#endif

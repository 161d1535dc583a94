/*
 * A snapshot as one GraphML document (docs/reference/file-formats.md). A node's id is TYPE:KEY; type names hold no colon.
 */
#ifndef OPS_OUTPUT_GRAPHML_H
#define OPS_OUTPUT_GRAPHML_H

#include "ops/operation.h"

/* Starts the document's <desc>; the schema follows. */
#define OP_GRAPHML_SCHEMA "Sluice schema:"
#define OP_GRAPHML_COPY   "copy" /* starts the id of a key that is only for other tools */

/* Writes call->snapshot, of `total` rows. UNSUPPORTED_FORMAT: a text has a character that XML 1.0 forbids. */
sluice_status op_write_graphml(op_call *call, uint64_t total, pf_output *out, sluice_error *err);

#endif

/*
 * A snapshot as one GraphML document (docs/reference/file-formats.md). A node's id is TYPE:KEY; type names hold no colon.
 */
#ifndef OPS_OUTPUT_GRAPHML_H
#define OPS_OUTPUT_GRAPHML_H

#include "ops/operation.h"

/* Starts the document's <desc>; the schema follows. */
#define OP_GRAPHML_SCHEMA "Sluice schema:"
#define OP_GRAPHML_COPY   "copy" /* starts the id of a key that is only for other tools */

/* The reader's limits. A document beyond them is written for other tools, with a warning. */
#define OP_GRAPHML_KEYS_MAX    8192u
#define OP_GRAPHML_ELEMENT_MAX (64u * 1024 * 1024) /* bytes of a node or edge as JSON */

/* Writes call->snapshot, of `total` rows. UNSUPPORTED_FORMAT: a text has a character that XML 1.0 forbids. */
sluice_status op_write_graphml(op_call *call, uint64_t total, pf_output *out, sluice_error *err);

#endif

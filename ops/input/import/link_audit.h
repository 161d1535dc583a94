/*
 * Compares the edges of a link (record.h) with its column, for the rows that one commit has changed.
 *
 * The time grows with the size of the commit, not of the graph, so edges that were already stale are not reported.
 */
#ifndef OPS_INPUT_IMPORT_LINK_AUDIT_H
#define OPS_INPUT_IMPORT_LINK_AUDIT_H

#include "ops/input/import/record.h"

/* Has the commit left a node whose edges are not those of its references? Also true if that cannot be known: gc has expired
 * the commit or its parent, or a changed row refers to a node by a composite key. `source` is the second parent of a merge,
 * and otherwise zero. With `only_targets`, the rows of the link and its edges are trusted to agree with each other. */
sluice_status imp_audit_link(st_graph *graph, const co_receipt *commit, const st_reach *source,
                             const imp_stored_link *link, bool only_targets, bool *ret_is_stale, sluice_error *err);

#endif

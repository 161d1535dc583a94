/*
 * Ids that are chosen at random, because no counter can hand them out: a statement shows row ids before its commit, and a
 * writable clone (remote.h) writes without asking its origin.
 *
 * Invariants:
 *   1. A chosen row id lies in the upper half of a late block, which counted ids reach only after 2^39 rows.
 *   2. It is below 2^53, as are the next 2^32 ids, so JSON readers keep them exact.
 *   3. A chosen id of a type or property lies above all counted ones, and below the derived ones (store/schema/grow.h).
 */
#ifndef STORE_GRAPH_RANDOM_IDS_H
#define STORE_GRAPH_RANDOM_IDS_H

#include "store/graph/graph.h"

#define ST_RANDOM_ID_FIRST (UINT64_C(1) << 39) /* of types and properties */

uint64_t st_choose_row_id(uint64_t random);
bool st_row_id_is_chosen(uint64_t id);
/* The first of `count` consecutive ids for types or properties. */
uint64_t st_choose_schema_ids(uint64_t count);
/* For a change of the control state: takes the next block of row ids, or in a writable clone a random one. */
sluice_status st_control_claim_row_block(const st_graph *graph, st_control *control, uint64_t *ret_first,
                                         sluice_error *err);

#endif

/*
 * The nodes of one type that a search has reached, numbered in the order of arrival. A zeroed set is empty.
 * Keys are found by st_key_hash_row, and compared unless equal hashes prove them equal.
 */
#ifndef STORE_EDGES_NODE_SET_H
#define STORE_EDGES_NODE_SET_H

#include "store/edges/traversal.h"
#include "store/read/key_text.h"
#include "store/read/nearby.h"

#define ST_NO_NODE UINT32_MAX

typedef struct st_node_slot {
    uint64_t hash;
    uint32_t after : 26; /* the node's number + 1; 0: free */
    uint32_t length : 6; /* of a key of one short text, which is then compared without its offsets; else 0 */
    uint32_t text;       /* where the text of its first member starts */
} st_node_slot;

typedef struct st_node_set {
    st_node_slot *slots; /* open addressing; at most half full */
    st_reached *nodes;
    uint32_t count, room; /* room: of slots */
    st_key_values keys;   /* row i is node i */
    bool exact;
} st_node_set;

uint32_t st_node_set_find(const st_node_set *set, const st_node_key *key, uint64_t hash); /* or ST_NO_NODE */
sluice_status st_node_set_add(st_node_set *set, const st_node_key *key, st_reached node,
                              sluice_error *err); /* absent */
/* Loads into the cache what finding these will touch. */
void st_node_set_prefetch(const st_node_set *set, const uint64_t *hashes, uint32_t count);
void st_node_set_free(st_node_set *set);

#endif

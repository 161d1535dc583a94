/*
 * Internal to the store: the key of a node, as its own row or an edge's endpoint holds it. The columns are valid as long
 * as their fragment (ST_READER_KEPT), and as this struct.
 */
#ifndef STORE_READ_ENDPOINT_KEY_H
#define STORE_READ_ENDPOINT_KEY_H

#include "store/fragment/cells.h"
#include "store/read/reader.h"

typedef struct st_endpoint_key { /* it points into itself, so do not copy it */
    uint32_t count;
    const st_column *list[ST_KEY_MEMBERS_MAX];
    uint64_t row;
    uint64_t unpacked; /* bytes that were decompressed to read it */
    st_column members[ST_KEY_MEMBERS_MAX];
    uint64_t word;
    st_cell_room room;
} st_endpoint_key;

/* Of all rows of a batch. `end` applies to edges. Nodes that are known by their row ids have no members. */
sluice_status st_endpoint_keys(st_table_reader *reader, st_fragment *fragment, uint32_t batch, uint32_t end,
                               st_endpoint_key *ret_key, sluice_error *err);
/* Of the row at a place (topology.h). `fragment` NULL: the reader opens it. */
sluice_status st_endpoint_key_at(st_table_reader *reader, st_fragment *fragment, uint64_t place, uint32_t end,
                                 st_endpoint_key *ret_key, sluice_error *err);
/* Do equal hashes prove equal keys of this node type? */
bool st_endpoint_is_exact(const st_type_def *nodes);
/* False unless they do. */
bool st_endpoint_key_of_hash(const st_type_def *nodes, uint64_t hash, st_endpoint_key *ret_key);

static inline uint64_t st_endpoint_hash(const st_endpoint_key *key)
{
    return st_key_hash_row(key->list, key->count, key->row);
}

#endif

/*
 * Internal to the store: the adjacency of an edge table, for the edge cursor (links.h). It belongs to the table's reader, so
 * its files stay open across commits. It never decides an answer: the cursor reads what is uncovered or damaged otherwise.
 *
 * Builds with failpoints know SLUICE_NO_INDEXES=1 (everything-off runs): nothing is covered.
 */
#ifndef STORE_READ_NEARBY_H
#define STORE_READ_NEARBY_H

#include "platform/array.h"
#include "store/read/key_text.h"
#include "store/read/reader.h"

typedef struct st_reached {
    uint64_t hash;
    uint32_t previous;                /* the node it was reached from, in that type's set; ST_NO_NODE for the start */
    uint32_t edge : 31, backward : 1; /* the edge's index in the schema, and st_hop.backward */
} st_reached;

typedef struct st_nearby_edge { /* a live edge at a node that is sought */
    uint64_t place;
    uint64_t near, far; /* hashes of the keys of both ends: a candidate, unless hashes of its type are exact */
    uint32_t end;       /* of the near one */
    bool has_far;
} st_nearby_edge;
typedef PF_ARRAY(st_nearby_edge) st_nearby_edges;
#define ST_NEARBY_EDGES_MAX (UINT64_C(8) << 20)

typedef PF_ARRAY(uint64_t) st_nearby_words; /* keys at far ends, of a type whose hashes are exact */

/* Brings it up to the reader's list, as each search does. The next four functions require that. */
sluice_status st_nearby_follow(st_table_reader *reader, sluice_error *err);
/* Edges, dead ones too, of the fragments that it covers. */
uint64_t st_nearby_covered(const st_table_reader *reader);
bool st_nearby_covers(const st_table_reader *reader, uint32_t fragment);
bool st_nearby_covers_all(const st_table_reader *reader);
/* Does the list name any adjacency with far endpoints? */
bool st_nearby_has_far(const st_table_reader *reader);

/* Appends the live edges of covered fragments whose `end` has the hash of one of the nodes, up to ST_NEARBY_EDGES_MAX in
 * all. It clears *intact if a file is damaged, and so covers nothing from now on. What was appended is then void. */
sluice_status st_nearby_gather(st_table_reader *reader, uint32_t end, const st_reached *nodes, uint64_t count,
                               st_nearby_edges *edges, bool *intact, sluice_error *err);
/* Likewise the far keys of one node's edges, if hashes are exact at both ends. A file without far endpoints
 * appends to `edges` instead, without a limit. */
sluice_status st_nearby_far_words(st_table_reader *reader, uint32_t end, uint64_t hash, st_nearby_words *words,
                                  st_nearby_edges *edges, bool *intact, sluice_error *err);

/* When the reader's snapshot ends: forgets which edges are dead, and which files are damaged. */
void st_nearby_trim(st_table_reader *reader);
void st_nearby_free(st_table_reader *reader);

#endif

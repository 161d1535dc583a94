/*
 * Adjacency: who is next to whom, for some fragments of an edge table and one direction (tables/<id>/indexes/<name>);
 * mapped read-only, checked by 64 KiB blocks as runs are. Derived: it may be absent, stale or damaged, and whoever
 * meets that reads the fragments instead.
 *
 * Compressed sparse rows: the distinct hashes of the near ends' keys, ascending; where the entries of each begin; per
 * edge the hash of its far end's key, and where the edge stands (number of the fragment, position). Ends are known by
 * the hashes of their keys (store/fragment/key.h), not by row ids, so nothing but the covered fragments can make it
 * wrong. A hash may stand for several keys, unless it is exact: then the key follows from it. Deleted edges are in it:
 * the reader knows which are.
 *
 * A file may omit the far endpoints, which are then read from the fragments. Its name shows that too, so that a list
 * alone tells which fragments `index` would improve.
 */
#ifndef STORE_FRAGMENT_ADJACENCY_H
#define STORE_FRAGMENT_ADJACENCY_H

#include "store/bucket/partial.h"
#include "store/fragment/key_directory.h"
#include "store/fragment/run.h"
#include "store/fragment/sealed.h"

#define ST_ADJACENCY_EDGES_MAX UINT32_MAX
#define ST_ADJACENCY_NEAR_ONLY ".n." /* before the extension of a file without far endpoints */

typedef enum st_adjacency_direction { ST_ADJACENCY_OUT, ST_ADJACENCY_IN } st_adjacency_direction;

typedef struct st_adjacent { /* one edge */
    uint64_t far;            /* hash of the key at its far end; st_mix(0) if the file omits it */
    uint32_t ordinal;        /* of the fragment that holds it, among the covered ones */
    uint32_t position;
} st_adjacent;

typedef struct st_adjacency_cover { /* a covered fragment, by its number */
    char fragment[64];
    uint64_t rows;
} st_adjacency_cover;

/* Those that code an endpoint in all covered fragments. The writer then gets spread ranks in place of near hashes, and ranks in place
 * of far integer keys. Readers still see hashes. */
typedef struct st_adjacency_directories {
    st_directory_ref near, far; /* zeroed: the endpoint is not coded */
} st_adjacency_directories;

/* A rank times this is its *spread rank*. Those are spread as evenly as hashes are. */
static inline uint64_t st_rank_spread(const st_directory_ref *directory)
{
    return UINT64_MAX / directory->keys;
}

/* The far endpoints of all covered edges. If they are integers that span at most 32 bits, the sorted entries can carry
 * them, which saves a cache miss and 8 bytes for each edge. An entry's `position` is then
 * (ordinal << ST_CARRIED_POSITION_BITS | position) << 32 | the low half of the key. */
typedef struct st_far_ends {
    const uint64_t *const *hashes; /* by ordinal and position; NULL: they are carried */
    int64_t least, greatest;       /* of the carried keys */
    bool are_omitted;              /* the file stores none, and the other members are zero */
    st_adjacency_directories directories;
} st_far_ends;
#define ST_CARRIED_POSITION_BITS 22u

/* `near`: (hash of the near end's key, ordinal << 32 | position) of every edge, sorted. Creates the file
 * exclusively, and syncs the file, not the folder. */
sluice_status st_adjacency_write(pf_volume *volume, uint64_t table, const char *name, st_adjacency_direction direction,
                                 const st_adjacency_cover *covers, uint32_t cover_count, const st_run_source *near,
                                 uint64_t count, st_far_ends far, st_run_info *ret_info, sluice_error *err);

/* The same file in two steps. A piece has the edges of one range of near hashes, so `near` has only those, but `far` has
 * all. It is appended to `output`, which is flushed. Pieces are temporary: they have no version and no checksums. */
sluice_status st_adjacency_write_piece(st_output *output, const st_adjacency_cover *covers, uint32_t cover_count,
                                       const st_run_source *near, uint64_t count, st_far_ends far, sluice_error *err);
/* `pieces`: at least one, by ascending range, which together have all edges. CORRUPT if their sizes do not fit, and NOT_FOUND if
 * they were made without these directories. */
sluice_status st_adjacency_join(pf_volume *volume, uint64_t table, const char *name, st_adjacency_direction direction,
                                const st_adjacency_cover *covers, uint32_t cover_count,
                                const st_adjacency_directories *directories, const pf_map *pieces, uint32_t piece_count,
                                st_run_info *ret_info, sluice_error *err);

typedef struct st_adjacency st_adjacency;
/* CORRUPT when it is missing, or not what the list says. */
sluice_status st_adjacency_open(pf_volume *volume, uint64_t table, const st_run_info *info,
                                st_adjacency_direction direction, st_adjacency **ret_adjacency, sluice_error *err);
void st_adjacency_close(st_adjacency *adjacency); /* NULL allowed */
const st_adjacency_cover *st_adjacency_covers(const st_adjacency *adjacency, uint32_t *ret_count);
uint64_t st_adjacency_edges(const st_adjacency *adjacency);
bool st_adjacency_has_far(const st_adjacency *adjacency);
/* The same by the name of a file. An unused st_run_info has none. */
bool st_adjacency_is_named_with_far(const st_run_info *file);
/* The entries of a near hash: [*ret_first, *ret_end), ascending by (ordinal, position); both 0 when there are none. */
sluice_status st_adjacency_find(st_adjacency *adjacency, uint64_t hash, uint64_t *ret_first, uint64_t *ret_end,
                                sluice_error *err);
sluice_status st_adjacency_get(st_adjacency *adjacency, uint64_t entry, st_adjacent *ret_adjacent, sluice_error *err);
/* The keys at the far ends of the entries [first, end), where their hashes are exact. */
sluice_status st_adjacency_far_words(st_adjacency *adjacency, uint64_t first, uint64_t end, uint64_t *ret_words,
                                     sluice_error *err);
/* What stands for one edge in a sum over edges, which does not depend on their order. */
static inline uint64_t st_adjacent_digest(uint64_t near, const st_adjacent *edge)
{
    uint64_t words[3] = {near, edge->far, (uint64_t)edge->ordinal << 32 | edge->position};
    return pf_xxh64_of(words, sizeof words);
}
/* Per covered fragment, the sum of its edges' digests (modulo 2^64). */
sluice_status st_adjacency_sum(st_adjacency *adjacency, uint64_t *ret_sums, sluice_error *err);
/* Every byte, and the order of everything; that each fragment has as many entries as rows. */
sluice_status st_adjacency_verify(st_adjacency *adjacency, sluice_error *err);

/* ---- adjacency as a run ----
 *
 * The entries of one ordinal are the end run of that fragment, so from version 3 on a list may name the file in place
 * of a run: "<file>.<ordinal>", with the file's bytes and footer and the fragment's rows as entries. Such a run is read
 * through run.h like any other. */

/* Is it one? Then *ret_file (NULL allowed) gets the name of its file below indexes/. */
bool st_run_is_adjacency(const st_run_info *run, char ret_file[sizeof run->name]);
/* Are both runs shares of the same file? */
bool st_runs_have_one_file(const st_run_info *a, const st_run_info *b);
/* The run of a covered fragment of so many rows, in a file that can serve as one. False: its name would be too long. */
bool st_adjacency_name_run(const st_run_info *file, uint32_t ordinal, uint64_t rows, st_run_info *ret_run);
/* The same for an open file. False: the file cannot serve as one. */
bool st_adjacency_as_run(const st_adjacency *adjacency, const st_run_info *file, uint32_t ordinal,
                         st_run_info *ret_run);

/* st_run_open_on_demand for another share of the file that `sibling` is a share of. Both then use one mapping, so each
 * block is verified once. They may be closed in any order, but only one thread at a time may use any of them. */
sluice_status st_run_open_sibling(const st_run *sibling, const st_run_info *info, st_run **ret_run, sluice_error *err);
/* The digest of the footer of the run's file, which the shares of one file have in common. The run owns it. */
const pf_sha256 *st_run_file(const st_run *run);
/* st_run_next_many, except that a share gives the first entry of each node of its whole file. */
sluice_status st_run_next_nodes(st_run_cursor *cursor, const st_run_entry **ret_entries, uint64_t *ret_count,
                                sluice_error *err);

#define ST_ADJACENCY_NODES UINT32_MAX /* as an ordinal below: what st_run_next_nodes gives */
/* For run.c. Opens the file of such a run. */
sluice_status st_adjacency_open_run(pf_volume *volume, uint64_t table, const st_run_info *run, st_fetch mode,
                                    st_adjacency **ret_adjacency, uint32_t *ret_ordinal, sluice_error *err);
/* Lets another run of an open file use it. After a success, the file must be closed once more. */
sluice_status st_adjacency_add_run(st_adjacency *adjacency, const st_run_info *run, uint32_t *ret_ordinal,
                                   sluice_error *err);
/* The entries [*ret_first, *ret_end) have the near hashes in [low, high]; *ret_node nodes come before them. */
sluice_status st_adjacency_range(st_adjacency *adjacency, uint64_t low, uint64_t high, uint64_t *ret_node,
                                 uint64_t *ret_first, uint64_t *ret_end, sluice_error *err);
/* Moves the cursor's `next` and `node` on until its entries [from, to) hold some of this ordinal, or to its end. */
sluice_status st_adjacency_select(st_adjacency *adjacency, uint32_t ordinal, st_run_cursor *cursor, sluice_error *err);

#endif

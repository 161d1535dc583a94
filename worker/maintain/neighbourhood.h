/*
 * Builds the adjacency of some fragments of an edge table, for one direction. The near endpoints are hashed and
 * sorted. The far ones are stored with them, unless the adjacency only takes the place of endpoint runs.
 *
 * Memory: the sorter's allowance, 12 bytes per node, one batch of a fragment at a time, and 8 bytes per edge unless the
 * far endpoints are carried or omitted (st_far_ends).
 */
#ifndef WORKER_MAINTAIN_NEIGHBOURHOOD_H
#define WORKER_MAINTAIN_NEIGHBOURHOOD_H

#include "store/fragment/adjacency.h"
#include "store/state/state.h"
#include "worker/maintain/compact.h"

#define WK_EDGE_BYTES  40u /* that are set aside for an edge: twice what it takes when each has a node of its own */
#define WK_COVER_EDGES (UINT64_C(4) << 20) /* of one file; fewer where there is less memory to make it */
/* Of a cover that replaces runs. Reading the run of one fragment passes over the entries of all. */
#define WK_COVER_FRAGMENTS 16u

typedef struct wk_neighbourhood {
    pf_volume *volume;
    const wk_spool *spool; /* where near ends go that do not fit into memory; NULL: a temporary file */
    uint64_t table;
    const st_edit_add **fragments; /* staged ones */
    uint32_t count;
    st_adjacency_direction direction;
    char prefix[48]; /* of the file's name */
    uint64_t number;
    uint32_t tries; /* how many numbers it may use */
    bool is_piece;
    bool omits_far;
    /* If it has sources, a piece reads those. Its one fragment need not exist yet, and gives only the number of rows. */
    wk_compaction compaction;
} wk_neighbourhood;

typedef struct wk_cover { /* the two files that cover a fragment */
    st_index_ref index;
    bool serves_as_runs; /* false only for stored files of an earlier version */
    bool replaces_runs;  /* also those that a fragment has in files of its own */
} wk_cover;

/* How many edges this process's part of the memory allows at once, up to `most`; 65,536 in any case. */
uint64_t wk_neighbourhood_edges(uint64_t most);
/* Writes and syncs the file, not the folder. */
sluice_status wk_neighbourhood_write(const wk_neighbourhood *work, st_run_info *ret_info, sluice_error *err);
/* The same file in two steps. The first writes piece `index` of `count` equal ranges of the near hash, as the file `name`
 * of work->spool, and takes sorter memory only for that range. The second reads no fragment, and is NOT_FOUND if the
 * pieces were made before the fragment was coded. */
sluice_status wk_neighbourhood_piece(const wk_neighbourhood *work, uint32_t index, uint32_t count, const char *name,
                                     sluice_error *err);
sluice_status wk_neighbourhood_join(const wk_neighbourhood *work, const pf_map *pieces, uint32_t count,
                                    st_run_info *ret_info, sluice_error *err);
/* Are so many edges of one type enough for adjacency to replace their endpoint runs? */
bool wk_neighbourhood_is_runs(uint64_t edges);
/* The same for the files of a table. */
bool wk_neighbourhood_is_runs_of(const st_table_list *list);
/* Of a fragment of edges: its endpoint runs are files of their own. */
bool wk_has_own_end_runs(const st_edit_add *add);
/* Of a fragment of edges: it was staged with wk_sink_setup.no_ends, and is not covered yet. */
bool wk_lacks_end_runs(const st_edit_add *add);
/* Sets add->index. The adjacency becomes the fragment's end runs too, if its files can serve as runs, unless
 * the fragment has its own and the cover does not replace them. */
sluice_status wk_neighbourhood_attach(const wk_cover *cover, st_edit_add *add, sluice_error *err);

#endif

/*
 * The edges that an import made from a column (docs/reference/import-rules.md#what-an-import-remembers) follow that column in a merge.
 */
#ifndef ADAPTERS_MERGE_ROWS_MERGE_LINKS_H
#define ADAPTERS_MERGE_ROWS_MERGE_LINKS_H

#include "adapters/merge/base/merge_job.h"

typedef struct mrg_link {
    const st_type_def *node, *edges; /* in the merged schema */
    uint32_t column;                 /* of `node` */
    int referenced;                  /* the column of the targets that it refers to; -1: their key */
    int unaware;                     /* the side that has never had the link; -1: neither */
    char separator;                  /* of the items in a text; 0: there is none */
    bool has_brackets;               /* a text may be a list in brackets */
    bool is_contested;               /* both sides may have changed the nodes or the edges */
} mrg_link;
typedef PF_ARRAY(mrg_link) mrg_links;

/* Appends the links that the target remembers, and those that the source has added. The caller frees the array, also on failure. */
sluice_status mrg_find_links(const mrg_job *job, mrg_links *links, sluice_error *err);
/* Must the table be merged after the nodes? */
bool mrg_follows_links(const mrg_links *links, const mrg_table *table);
/* Of such a table, once the nodes are merged: corrects table->settled and table->conceded. It may open the table. */
sluice_status mrg_settle_links(mrg_job *job, const mrg_links *links, mrg_table *table, sluice_error *err);
/* Once all tables are merged: warns of references that a side has written without the link, and of edges that a side has made by
 * a referenced value that the other has changed. */
sluice_status mrg_check_references(mrg_job *job, const mrg_links *links, sluice_error *err);
/* Leaves only `ours` and `theirs` as the rules that a conflict report suggests for a linked column. */
void mrg_narrow_disputes(const mrg_links *links, co_merge_result *result);

/* merge_link_starts.c. Both do nothing unless the type has the edges of a link whose nodes have no key. */

/* Once the nodes are merged: adds the ids of the edges whose insertion or deletion by this side does not count. */
sluice_status mrg_find_overruled_edges(mrg_job *job, const mrg_links *links, const st_type_def *edges, uint32_t side,
                                       st_row_set *ids, sluice_error *err);
/* Removes from `ids`, which are edges of the first base, those whose start node `side` has deleted. */
sluice_status mrg_omit_edges_of_deleted_starts(const mrg_job *job, const mrg_links *links, const st_type_def *type,
                                               st_snapshot *side, st_row_set *ids, sluice_error *err);

/* merge_link_copies.c: warns if the merge discards a change that this side has made to the edges of a node without a key. */
sluice_status mrg_check_discarded_copies(mrg_job *job, const mrg_link *link, uint32_t side, sluice_error *err);

#endif

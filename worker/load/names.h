/*
 * Temporary names of nodes that have no key. An input names its rows in a column _row_id or :ID, so that edges of the
 * same load can refer to them. The names are not stored in the graph.
 *
 * A chunk's names are staged with its fragment, as a one-column fragment with a sorted run, which is never committed.
 * Named rows get their ids from a block that belongs to the load, before the edges are read.
 *
 * If edges refer to a type, its runs are merged into a directory (directory.h).
 */
#ifndef WORKER_LOAD_NAMES_H
#define WORKER_LOAD_NAMES_H

#include "worker/load/side.h"
#include "worker/sink/sink.h"

/* The layout of staged names of a node type. `type` borrows nothing but the table's number. */
typedef struct wk_name_type {
    st_type_def type;
    st_property property;
    st_unique unique;
    uint32_t member;
    st_column_spec spec;
} wk_name_type;
/* Must not be moved afterwards. */
void wk_name_type_make(uint64_t table, wk_name_type *ret_type);

/* The names of one type: one item per item of the load's catalogue, its `add` the staged names, with the ids of the
 * rows given. */
typedef struct wk_names {
    const wk_spool *spool;
    const uint32_t *payload; /* the number of the payload that has staged them */
    const wk_name_type *type;
    const wk_catalogue *catalogue;
} wk_names;

/* Once, before anybody opens them. */
sluice_status wk_names_merge(const wk_names *names, sluice_error *err);

typedef struct wk_name_finder wk_name_finder;
sluice_status wk_names_open(const wk_names *names, wk_name_finder **ret_finder, sluice_error *err);
void wk_names_close(wk_name_finder *finder); /* NULL allowed */
/* The ids of the rows that these texts name; 0 for no row. Of rows that share a name, the first. */
sluice_status wk_names_find(wk_name_finder *finder, const st_column *texts, uint64_t rows, uint64_t *ret_ids,
                            sluice_error *err);

#endif

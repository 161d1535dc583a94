/*
 * The pending rows of one table: those that a statement or a transaction has created, changed or deleted.
 *
 * Rows are numbered in the order of their first write, and stored in blocks. A block has cells only for the columns that
 * were written to one of its rows, so a change takes the same space in a wide table as in a narrow one. Each of the first
 * rows has a block of its own, so that a statement over thousands of tables does not pay for a full block in each.
 *
 * Invariants:
 *   1. All memory is the given arena's. When that continues in temporary files, the rows are read and changed as before,
 *      so no result depends on whether they have spilled.
 *   2. Rows and cells never move, and are never removed.
 *
 * Crash rule: the temporary files have no names, and nothing durable refers to them.
 */
#ifndef QUERY_GRAPH_PENDING_H
#define QUERY_GRAPH_PENDING_H

#include "platform/check.h"
#include "query/graph/row_maps.h"
#include "query/value/value.h"

#define QY_NEW_ROW     (UINT64_C(1) << 63)
#define QY_BLOCK_ROWS  16u
#define QY_SINGLE_ROWS 32u /* that have blocks of their own */
static_assert(QY_SINGLE_ROWS % QY_BLOCK_ROWS == 0, "a full block begins at a multiple of its size");

typedef struct qy_pending {
    uint64_t id; /* a stored row's place, or QY_NEW_ROW | number */
    uint32_t number;
    uint16_t table;
    bool deleted;
    bool stale : 1;     /* it is in its table's list of rows that the indexes have yet to see */
    bool unchecked : 1; /* it is in the graph's list of that name */
    bool hidden : 1;    /* its cells read as unwritten, for a comparison with the stored ones */
} qy_pending;
typedef PF_ARRAY(qy_pending *) qy_pending_rows;

typedef struct qy_new_end { /* an endpoint of a new relationship */
    uint64_t node;
    uint32_t previous; /* 1 + the number of the node's previous new relationship, or 0 */
    uint32_t degree;   /* the length of that list */
} qy_new_end;

typedef struct qy_pending_block {
    qy_value **columns;    /* each is NULL, or has a cell for each row; one of kind QY_KINDS was not written */
    qy_new_end (*ends)[2]; /* by row; NULL without new relationships */
    uint32_t width;        /* of `columns` */
    qy_pending rows[];
} qy_pending_block;

typedef struct qy_pending_table { /* empty when zeroed */
    PF_ARRAY(qy_pending_block *) blocks;
    size_t count, stored_count; /* all rows, and those that are not new */
    qy_row_map by_place;        /* 1 + the number of a stored row */
    qy_row_map by_end[2];       /* by node: 1 + the number of its last new relationship */
    qy_row_map degrees[2];      /* by node: its new relationships */
} qy_pending_table;

static inline size_t qy_position_in_block(size_t number)
{
    return number < QY_SINGLE_ROWS ? 0 : number % QY_BLOCK_ROWS;
}

static inline qy_pending *qy_pending_at(const qy_pending_table *rows, size_t number)
{
    PF_ASSERT(number < rows->count);
    const size_t block = number < QY_SINGLE_ROWS ? number : QY_SINGLE_ROWS + (number - QY_SINGLE_ROWS) / QY_BLOCK_ROWS;
    return &rows->blocks.items[block]->rows[qy_position_in_block(number)];
}

/* `link` is 1 + a number, or 0 for NULL. */
static inline qy_pending *qy_pending_follow(const qy_pending_table *rows, uint32_t link)
{
    return link ? qy_pending_at(rows, link - 1) : NULL;
}

/* The last new relationship that has the node at this end, or NULL. */
static inline qy_pending *qy_pending_last_at(const qy_pending_table *rows, uint32_t end, uint64_t node)
{
    return qy_pending_follow(rows, qy_row_map_get(&rows->by_end[end], node));
}

static inline qy_ref qy_pending_ref(const qy_pending *row)
{
    return (qy_ref){.id = row->id, .table = row->table};
}

static inline const qy_pending_block *qy_block_of(const qy_pending *row)
{
    return (const void *)((const char *)(row - qy_position_in_block(row->number)) - offsetof(qy_pending_block, rows));
}

/* NULL unless the cell was written. The row may be NULL, and the column -1. */
static inline const qy_value *qy_written_cell(const qy_pending *row, int column)
{
    if (!row || row->hidden || (uint32_t)column >= qy_block_of(row)->width || !qy_block_of(row)->columns[column])
        return NULL;
    const qy_value *cell = &qy_block_of(row)->columns[column][qy_position_in_block(row->number)];
    return cell->kind != QY_KINDS ? cell : NULL;
}

/* Both endpoints of a new relationship. */
static inline const qy_new_end *qy_new_ends(const qy_pending *edge)
{
    return qy_block_of(edge)->ends[qy_position_in_block(edge->number)];
}

/* Finds the row or adds it. To add a new one, pass the id QY_NEW_ROW | rows->count. */
sluice_status qy_pending_enter(qy_pending_table *rows, pf_arena *arena, qy_ref ref, qy_pending **ret_row,
                               sluice_error *err);
/* The cell for the caller to write. `width` is the table's current number of columns. */
sluice_status qy_pending_reserve_cell(qy_pending *row, pf_arena *arena, uint32_t column, uint32_t width,
                                      qy_value **ret_cell, sluice_error *err);
/* Gives a new relationship the ids of its two nodes. */
sluice_status qy_pending_connect(qy_pending_table *rows, pf_arena *arena, qy_pending *edge, const uint64_t nodes[2],
                                 sluice_error *err);

#endif

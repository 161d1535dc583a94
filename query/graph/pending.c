/* See pending.h. */
#include "query/graph/pending.h"

static qy_pending_block *writable_block_of(qy_pending *row)
{
    return (void *)((char *)(row - qy_position_in_block(row->number)) - offsetof(qy_pending_block, rows));
}

static uint32_t count_block_rows(uint32_t number)
{
    return number < QY_SINGLE_ROWS ? 1 : QY_BLOCK_ROWS;
}

static sluice_status append_row(qy_pending_table *rows, pf_arena *arena, qy_ref ref, sluice_error *err)
{
    const uint32_t number = (uint32_t)rows->count;
    if (number == INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a commit changes at most %d rows", INT32_MAX);
    if (qy_position_in_block(number) == 0) {
        PF_TRY(PF_ARENA_RESERVE(arena, &rows->blocks, 1, err));
        qy_pending_block *block =
            pf_arena_alloc(arena, 1, sizeof *block + count_block_rows(number) * sizeof(qy_pending));
        if (!block)
            return pf_fail_memory(err);
        rows->blocks.items[rows->blocks.count++] = block;
    }
    rows->count++;
    *qy_pending_at(rows, number) = (qy_pending){.id = ref.id, .number = number, .table = ref.table};
    return SLUICE_OK;
}

sluice_status qy_pending_enter(qy_pending_table *rows, pf_arena *arena, qy_ref ref, qy_pending **ret_row,
                               sluice_error *err)
{
    uint32_t *link = NULL;
    if (ref.id & QY_NEW_ROW) {
        if (ref.id == (QY_NEW_ROW | rows->count))
            PF_TRY(append_row(rows, arena, ref, err));
        *ret_row = qy_pending_at(rows, ref.id & ~QY_NEW_ROW);
        return SLUICE_OK;
    }
    PF_TRY(qy_row_map_enter(&rows->by_place, arena, ref.id, &link, err));
    if (*link == 0) {
        PF_TRY(append_row(rows, arena, ref, err));
        *link = (uint32_t)rows->count;
        rows->stored_count++;
    }
    *ret_row = qy_pending_at(rows, *link - 1);
    return SLUICE_OK;
}

sluice_status qy_pending_reserve_cell(qy_pending *row, pf_arena *arena, uint32_t column, uint32_t width,
                                      qy_value **ret_cell, sluice_error *err)
{
    qy_pending_block *block = writable_block_of(row);
    PF_ASSERT(column < width);
    if (column >= block->width) {
        qy_value **columns;
        width += block->width; /* room for a type that is growing */
        PF_TRY(PF_ARENA_NEW(arena, columns, width, err));
        for (uint32_t i = 0; i < block->width; i++)
            columns[i] = block->columns[i];
        block->columns = columns;
        block->width = width;
    }
    if (!block->columns[column]) {
        PF_TRY(PF_ARENA_NEW(arena, block->columns[column], count_block_rows(row->number), err));
        for (uint32_t i = 0; i < count_block_rows(row->number); i++)
            block->columns[column][i].kind = QY_KINDS;
    }
    *ret_cell = &block->columns[column][qy_position_in_block(row->number)];
    return SLUICE_OK;
}

sluice_status qy_pending_connect(qy_pending_table *rows, pf_arena *arena, qy_pending *edge, const uint64_t nodes[2],
                                 sluice_error *err)
{
    qy_pending_block *block = writable_block_of(edge);
    PF_ASSERT(edge->id & QY_NEW_ROW);
    if (!block->ends)
        PF_TRY(PF_ARENA_NEW(arena, block->ends, count_block_rows(edge->number), err));
    for (uint32_t end = 0; end < 2; end++) {
        uint32_t *last = NULL, *degree = NULL;
        PF_TRY(qy_row_map_enter(&rows->by_end[end], arena, nodes[end], &last, err));
        PF_TRY(qy_row_map_enter(&rows->degrees[end], arena, nodes[end], &degree, err));
        block->ends[qy_position_in_block(edge->number)][end] = (qy_new_end){nodes[end], *last, ++*degree};
        *last = edge->number + 1;
    }
    return SLUICE_OK;
}

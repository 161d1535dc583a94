/*
 * The tail of a table (store/state/tail.h). Its rows are kept in column builders, and are encoded as a row block when no more
 * follow. A block that is damaged joins nothing, and opening it names the fault.
 */
#include "store/state/tail.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/join.h"
#include "store/fragment/key.h"
#include "store/fragment/row_block.h"
#include "store/state/codec.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_PREFIX   "tail-"
#define ORIGIN_DIGITS 16u /* hexadecimal ones, which follow the prefix */

struct st_tail {
    st_column_spec *specs; /* as the first block has them */
    uint32_t spec_count;
    st_block_schema schema;
    st_column_builder **builders; /* for each spec of `schema` */
    st_column *views[2];          /* of two blocks that may be joined */
    /* The rows in the builders: */
    bool is_open;
    uint32_t fragment; /* of the list */
    bool is_encoded;   /* that fragment has all of them */
    bool is_inserted;  /* the first block had no explicit ids */
    uint64_t bytes;    /* by size_in_tail */
    pf_xxh128 digest;  /* of the blocks' identities */
    char origin[ORIGIN_DIGITS + 1];
};

/* ---- the columns ---- */

void st_tail_free(st_tail *tail)
{
    if (!tail)
        return;
    for (uint32_t i = 0; tail->builders && i < tail->schema.count + 2; i++)
        st_column_builder_free(tail->builders[i]);
    free(tail->builders);
    free(tail->views[0]);
    free(tail->views[1]);
    st_block_schema_free(&tail->schema);
    st_type_columns_free(tail->specs, tail->spec_count);
    free(tail);
}

static sluice_status make_columns(st_tail *tail, const st_fragment_info *block, sluice_error *err)
{
    const uint32_t id_columns = block->explicit_ids ? 2 : 0;
    PF_TRY(st_row_block_specs(block->content, (size_t)block->bytes, &tail->specs, &tail->spec_count, err));
    if (tail->spec_count < id_columns)
        return pf_fail(err, SLUICE_CORRUPT, "a row block lacks its row ids");
    PF_TRY(st_block_schema_make(tail->specs, tail->spec_count - id_columns, &tail->schema, err));
    PF_TRY(PF_NEW(tail->views[0], tail->schema.view_count, err));
    PF_TRY(PF_NEW(tail->views[1], tail->schema.view_count, err));
    PF_TRY(PF_NEW(tail->builders, (size_t)tail->schema.count + 2, err));
    for (uint32_t i = 0; i < tail->schema.count + 2; i++)
        PF_TRY(st_column_builder_new(&tail->schema.specs[i], &tail->builders[i], err));
    return SLUICE_OK;
}

/* Makes *tail one with the columns of the block, or NULL if their description is damaged. */
static sluice_status take_columns_of(st_tail **tail, const st_fragment_info *block, sluice_error *err)
{
    if (*tail && st_block_has_schema(&(*tail)->schema, block))
        return SLUICE_OK;
    st_tail_free(*tail);
    *tail = NULL;
    PF_TRY(PF_NEW(*tail, 1, err));
    const sluice_status status = make_columns(*tail, block, err);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    st_tail_free(*tail);
    *tail = NULL;
    if (status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static bool view_block(const st_tail *tail, const st_edit_add *add, st_column *ret_columns)
{
    return st_block_has_schema(&tail->schema, &add->fragment) &&
           st_block_view(&tail->schema, &add->fragment, ret_columns);
}

/* ---- the rows ---- */

static bool is_row_block(const st_edit_add *add)
{
    const st_fragment_info *info = &add->fragment;
    return info->attached && info->content && info->bytes > 0 && info->content[0] == ST_ROW_BLOCK_TAG;
}

/* At least the bytes that the block adds to a tail. */
static uint64_t size_in_tail(const st_fragment_info *block)
{
    const uint64_t values = block->bytes - st_row_block_schema_length(block->content, (size_t)block->bytes);
    if (block->rows > ST_TAIL_BYTES) /* so that the product cannot overflow */
        return ST_TAIL_BYTES;
    return block->explicit_ids ? values : values + block->rows * (sizeof(uint64_t) + sizeof(pf_id));
}

/* `columns` is a view of the block. */
static uint64_t id_at(const st_tail *tail, const st_edit_add *add, const st_column *columns, uint64_t row)
{
    if (!add->fragment.explicit_ids)
        return add->first_row + row;
    return ((const uint64_t *)columns[tail->schema.count].values)[row];
}

static const pf_id *commit_at(const st_tail *tail, const st_edit_add *add, const st_column *columns, uint64_t row)
{
    if (!add->fragment.explicit_ids)
        return &add->commit;
    const pf_id *stored = (const pf_id *)columns[tail->schema.count + 1].values + row;
    return pf_id_is_nil(stored) ? &add->commit : stored;
}

static sluice_status append_ids(st_tail *tail, const st_edit_add *add, const st_column *columns, sluice_error *err)
{
    const uint32_t count = tail->schema.count;
    for (uint64_t row = 0; row < add->fragment.rows; row++) {
        PF_TRY(st_append_u64(tail->builders[count], id_at(tail, add, columns, row), err));
        PF_TRY(st_append_values(tail->builders[count + 1], commit_at(tail, add, columns, row), 1, err));
    }
    return SLUICE_OK;
}

static sluice_status append_block(st_tail *tail, const st_edit_add *add, const st_column *columns, sluice_error *err)
{
    const struct {
        pf_xxh128 before;
        pf_id commit;
        uint64_t name, low, rows;
    } identity = {tail->digest, add->commit, pf_xxh64_of(add->fragment.name, strlen(add->fragment.name)), add->low,
                  add->fragment.rows};
    static_assert(sizeof identity == 56, "it has no padding");
    tail->digest = pf_xxh128_of(&identity, sizeof identity);
    tail->bytes += size_in_tail(&add->fragment);
    tail->is_encoded = false;
    for (uint32_t i = 0; i < tail->schema.count; i++)
        PF_TRY(st_append_slice(tail->builders[i], &columns[i], 0, add->fragment.rows, err));
    return append_ids(tail, add, columns, err);
}

/* Begins with the block in views[0]. */
static sluice_status begin_tail(st_tail *tail, const st_table_list *list, uint32_t fragment, sluice_error *err)
{
    for (uint32_t i = 0; i < tail->schema.count + 2; i++)
        st_builder_truncate(tail->builders[i], 0);
    tail->is_open = true;
    tail->fragment = fragment;
    tail->is_inserted = !list->fragments[fragment].fragment.explicit_ids;
    tail->bytes = 0;
    tail->digest = (pf_xxh128){0};
    (void)snprintf(tail->origin, sizeof tail->origin, "%016" PRIx64,
                   st_tail_origin(&list->fragments[fragment].fragment));
    return append_block(tail, &list->fragments[fragment], tail->views[0], err);
}

/* Gives the tail's fragment its content and its name. */
static sluice_status encode_tail(st_tail *tail, st_table_list *list, sluice_error *err)
{
    if (!tail || !tail->is_open || tail->is_encoded)
        return SLUICE_OK;
    st_edit_add *add = &list->fragments[tail->fragment];
    st_fragment_info info = {.rows = add->fragment.rows, .explicit_ids = true};
    char digest[PF_XXH128_TEXT];
    PF_ASSERT(info.rows == st_builder_length(tail->builders[tail->schema.count]));
    for (uint32_t i = 0; i < tail->schema.count + 2; i++)
        st_builder_view(tail->builders[i], &tail->views[0][i]);
    pf_xxh128_text(tail->digest, digest);
    (void)PF_JOIN(info.name, sizeof info.name, NAME_PREFIX, tail->origin, "-", digest, ".arrow");
    PF_TRY(st_block_encode(&tail->schema, tail->views[0], &info, err));
    st_add_free(add);
    *add = (st_edit_add){.fragment = info, .commit = add->commit, .low = add->low, .high = add->high};
    tail->is_encoded = true;
    return SLUICE_OK;
}

/* ---- versions of a tail ---- */

/* It is a hash of the first block's name. */
uint64_t st_tail_origin(const st_fragment_info *fragment)
{
    if (!fragment->attached)
        return 0;
    if (strncmp(fragment->name, NAME_PREFIX, strlen(NAME_PREFIX)) == 0)
        return strtoull(fragment->name + strlen(NAME_PREFIX), NULL, 16) | 1;
    return pf_xxh64_of(fragment->name, strlen(fragment->name)) | 1;
}

static bool are_cells_equal(const st_column *a, const st_column *b, uint32_t count, uint64_t row)
{
    for (uint32_t i = 0; i < count; i++)
        if (!st_value_same(&a[i], row, &b[i], row))
            return false;
    return true;
}

static bool is_row_shared(const st_tail *tail, const st_edit_add *a, const st_edit_add *b, uint64_t row)
{
    const st_column *left = tail->views[0], *right = tail->views[1];
    return id_at(tail, a, left, row) == id_at(tail, b, right, row) &&
           pf_id_equal(commit_at(tail, a, left, row), commit_at(tail, b, right, row)) &&
           are_cells_equal(left, right, tail->schema.count, row);
}

sluice_status st_tail_shared_rows(const st_edit_add *a, const st_edit_add *b, uint64_t *ret_rows, sluice_error *err)
{
    st_tail *tail = NULL;
    *ret_rows = 0;
    if (is_row_block(a) && is_row_block(b))
        PF_TRY(take_columns_of(&tail, &a->fragment, err));
    if (tail && view_block(tail, a, tail->views[0]) && view_block(tail, b, tail->views[1]))
        while (*ret_rows < a->fragment.rows && *ret_rows < b->fragment.rows && is_row_shared(tail, a, b, *ret_rows))
            ++*ret_rows;
    st_tail_free(tail);
    return SLUICE_OK;
}

/* ---- the list ---- */

static void empty_entry(st_table_list *list, uint32_t i)
{
    list->fragments[i] = (st_edit_add){0};
    list->dead[i] = NULL;
    list->dead_count[i] = 0;
}

static void move_entry(st_table_list *list, uint32_t from, uint32_t to)
{
    if (from == to)
        return;
    list->fragments[to] = list->fragments[from];
    list->dead[to] = list->dead[from];
    list->dead_count[to] = list->dead_count[from];
    empty_entry(list, from);
}

/* Adds the rows of entry `from` to those of entry `to`, except for their values. */
static sluice_status absorb_entry(st_table_list *list, uint32_t from, uint32_t to, sluice_error *err)
{
    st_edit_add *add = &list->fragments[from], *into = &list->fragments[to];
    if (list->dead_count[from] > 0 && !list->dead[to])
        PF_TRY(st_row_set_new(&list->dead[to], err));
    for (uint64_t position = 0; list->dead_count[from] > 0 && position < add->fragment.rows; position++)
        if (st_row_set_contains(list->dead[from], position))
            PF_TRY(st_row_set_add(list->dead[to], into->fragment.rows + position, err));
    list->dead_count[to] += list->dead_count[from];
    into->fragment.rows += add->fragment.rows;
    into->high = add->high;
    st_add_free(add);
    st_row_set_free(list->dead[from]);
    empty_entry(list, from);
    return SLUICE_OK;
}

/* A search by row id opens every fragment whose range has the id. The ranges of inserted rows seldom overlap, whereas an updated
 * row would stretch one over most of the table. */
static bool may_follow(const st_edit_add *last, bool is_inserted, const st_edit_add *next)
{
    if (next->low <= last->high)
        return false;
    return next->low == last->high + 1 || (is_inserted && !next->fragment.explicit_ids);
}

/* Joins entry `next` to entry `last`, if it may. */
static sluice_status try_join(st_tail **tail, st_table_list *list, uint32_t last, uint32_t next, bool *ret_joined,
                              sluice_error *err)
{
    const st_edit_add *before = &list->fragments[last], *add = &list->fragments[next];
    const bool is_open = *tail && (*tail)->is_open && (*tail)->fragment == last;
    *ret_joined = false;
    if (!is_row_block(before) || !is_row_block(add) ||
        !may_follow(before, is_open ? (*tail)->is_inserted : !before->fragment.explicit_ids, add))
        return SLUICE_OK;
    const uint64_t bytes = is_open ? (*tail)->bytes : size_in_tail(&before->fragment);
    if (bytes + size_in_tail(&add->fragment) > ST_TAIL_BYTES)
        return SLUICE_OK;
    if (!is_open)
        PF_TRY(take_columns_of(tail, &before->fragment, err));
    if (!*tail || !view_block(*tail, add, (*tail)->views[1]))
        return SLUICE_OK;
    if (!is_open && !view_block(*tail, before, (*tail)->views[0]))
        return SLUICE_OK;
    if (!is_open)
        PF_TRY(begin_tail(*tail, list, last, err));
    PF_TRY(append_block(*tail, add, (*tail)->views[1], err));
    *ret_joined = true;
    return absorb_entry(list, next, last, err);
}

sluice_status st_tail_grow(st_tail **tail, st_table_list *list, uint32_t first, sluice_error *err)
{
    uint32_t last = first > 0 ? first - 1 : 0;
    PF_ASSERT(first <= list->count);
    if (list->count == 0)
        return SLUICE_OK;
    for (uint32_t next = last + 1; next < list->count; next++) {
        bool joined = false;
        PF_TRY(try_join(tail, list, last, next, &joined, err));
        if (joined)
            continue;
        PF_TRY(encode_tail(*tail, list, err));
        move_entry(list, next, ++last);
    }
    PF_TRY(encode_tail(*tail, list, err));
    list->count = last + 1;
    return SLUICE_OK;
}

sluice_status st_table_list_with_tails(st_graph *graph, const st_view *view, uint64_t table, st_table_list *ret_list,
                                       sluice_error *err)
{
    st_tail *tail = NULL;
    PF_TRY(st_table_materialise(graph, view, table, ret_list, err));
    const sluice_status status = st_tail_grow(&tail, ret_list, 0, err);
    st_tail_free(tail);
    if (status != SLUICE_OK)
        st_table_list_free(ret_list);
    return status;
}

/*
 * Row ids of fragments (list.h): first id plus position, or an explicit, ascending column _row_id, which is read here.
 */
#include "platform/check.h"
#include "store/fragment/fragment_columns.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/unpacked.h"
#include "store/state/damage.h"
#include "store/state/list.h"
#include <stdlib.h>

#define FEW_IDS 4u /* on an object store, the batches of so many are fetched as they are read */

static sluice_status damaged(const st_edit_add *add, uint64_t table, sluice_error *err)
{
    return st_fail_table_file(err, table, "fragments", add->fragment.name, ": its row ids are damaged");
}

static bool is_id_column(const void *context, const st_fragment *fragment, uint32_t column)
{
    (void)context;
    return st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID) == (int)column;
}

static bool is_outer_batch(const void *context, const st_fragment *fragment, uint32_t batch)
{
    (void)context;
    return batch == 0 || batch + 1 == st_fragment_batches(fragment);
}

static bool is_no_column(const void *context, const st_fragment *fragment, uint32_t column)
{
    (void)context, (void)fragment, (void)column;
    return false;
}

/* What is downloaded at once in order to look up so many ids or positions. */
static st_column_choice choose_download(uint64_t count)
{
    return (st_column_choice){.wants = count <= FEW_IDS ? is_no_column : is_id_column};
}

static sluice_status open_ids(pf_volume *volume, uint64_t table, const st_edit_add *add, st_column_choice choice,
                              st_fragment **ret_fragment, uint32_t *ret_column, sluice_error *err)
{
    PF_TRY(st_fragment_open_columns(volume, table, &add->fragment, &choice, ret_fragment, err));
    int column = st_fragment_find_name(*ret_fragment, "_row_id");
    if (column < 0) {
        st_fragment_close(*ret_fragment);
        return damaged(add, table, err);
    }
    *ret_column = (uint32_t)column;
    return SLUICE_OK;
}

static sluice_status batch_ids(st_fragment *fragment, uint32_t batch, uint32_t column, const uint64_t **ret_ids,
                               uint64_t *ret_count, sluice_error *err)
{
    st_column ids;
    PF_TRY(st_fragment_column(fragment, batch, column, &ids, err));
    if ((ids.type != ST_ROW_ID && ids.type != ST_UINT64) || ids.nulls > 0)
        return pf_fail(err, SLUICE_CORRUPT, "a column of row ids is of another type, or has nulls");
    *ret_ids = ids.values;
    *ret_count = ids.length;
    return SLUICE_OK;
}

sluice_status st_row_ids_bounds(pf_volume *volume, uint64_t table, const st_edit_add *add, uint64_t *ret_low,
                                uint64_t *ret_high, sluice_error *err)
{
    st_fragment *fragment = NULL;
    uint32_t column = 0;
    const uint64_t *ids = NULL;
    uint64_t count = 0;
    sluice_status status;
    if (!add->fragment.explicit_ids) {
        *ret_low = add->first_row;
        return pf_add_u64(add->first_row, add->fragment.rows - 1, ret_high) ? SLUICE_OK : damaged(add, table, err);
    }
    if (add->fragment.attached && add->high > 0) { /* noted by the write that made it */
        *ret_low = add->low;
        *ret_high = add->high;
        return SLUICE_OK;
    }
    const st_column_choice outer_ids = {.wants = is_id_column, .wants_batch = is_outer_batch};
    PF_TRY(open_ids(volume, table, add, outer_ids, &fragment, &column, err));
    uint32_t batches = st_fragment_batches(fragment);
    if (batches == 0) {
        status = damaged(add, table, err);
        goto done;
    }
    PF_GOTO(status, done, batch_ids(fragment, 0, column, &ids, &count, err));
    *ret_low = count > 0 ? ids[0] : 0;
    PF_GOTO(status, done, batch_ids(fragment, batches - 1, column, &ids, &count, err));
    *ret_high = count > 0 ? ids[count - 1] : 0;
    if (*ret_low > *ret_high)
        status = damaged(add, table, err);
done:
    st_fragment_close(fragment);
    return status;
}

/* Positions in one batch of the wanted ids (ascending): both sides ascend, so one pass with growing steps. */
static void match_batch(const uint64_t *ids, uint64_t count, uint64_t first_position, const uint64_t *wanted,
                        uint64_t wanted_count, uint64_t *positions, uint64_t *position_count)
{
    uint64_t low = 0;
    for (uint64_t w = 0; w < wanted_count && low < count; w++) {
        uint64_t high = low;

        for (uint64_t step = 1; high < count && ids[high] < wanted[w]; step *= 2) {
            low = high + 1;
            high = count - high > step ? high + step : count;
        }
        while (low < high) {
            uint64_t middle = low + (high - low) / 2;
            if (ids[middle] < wanted[w])
                low = middle + 1;
            else
                high = middle;
        }
        if (low < count && ids[low] == wanted[w])
            positions[(*position_count)++] = first_position + low;
    }
}

/* The first batch that does not end before the id. On an object store each batch costs requests, so a step guesses
 * that the ids are as dense as in the last batch that was read. Every third step bisects, which bounds their number. */
static sluice_status find_batch(st_fragment *fragment, uint32_t column, uint64_t id, uint32_t *ret_batch,
                                sluice_error *err)
{
    uint32_t low = 0, high = st_fragment_batches(fragment);

    for (uint32_t step = 0, next = high / 2; low < high; step++) {
        const uint64_t *ids = NULL;
        uint64_t count = 0;
        PF_TRY(batch_ids(fragment, next, column, &ids, &count, err));
        if (count == 0)
            return pf_fail(err, SLUICE_CORRUPT, "a fragment lacks some of its row ids");
        const uint64_t first = ids[0], last = ids[count - 1], span = (last - first) | 1;
        if (id > last) {
            low = next + 1;
            next = (id - last) / span < high - low ? low + (uint32_t)((id - last) / span) : high - 1;
        } else if (id < first) {
            high = next;
            next = (first - id) / span < high - low ? high - 1 - (uint32_t)((first - id) / span) : low;
        } else {
            low = high = next;
        }
        if (step % 3 == 2)
            next = low + (high - low) / 2;
    }
    *ret_batch = low;
    return SLUICE_OK;
}

sluice_status st_row_ids_find(st_fragment *fragment, const uint64_t *wanted, uint64_t wanted_count, uint64_t *positions,
                              uint64_t *ret_count, sluice_error *err)
{
    int column = st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID);
    uint32_t batch = 0, batches = st_fragment_batches(fragment);
    const uint64_t *ids = NULL;
    uint64_t count = 0, first = 0;

    PF_ASSERT(wanted_count > 0);
    *ret_count = 0;
    if (column < 0)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment lacks its row ids");
    PF_TRY(find_batch(fragment, (uint32_t)column, wanted[0], &batch, err));
    for (uint32_t i = 0; i < batch; i++)
        first += st_fragment_batch_rows(fragment, i);
    for (uint64_t done = 0; batch < batches && done < wanted_count; batch++, first += count) {
        uint64_t from = done;
        PF_TRY(batch_ids(fragment, batch, (uint32_t)column, &ids, &count, err));
        while (count > 0 && done < wanted_count && wanted[done] <= ids[count - 1])
            done++;
        match_batch(ids, count, first, wanted + from, done - from, positions, ret_count);
    }
    return SLUICE_OK;
}

void st_open_ids_close(st_open_ids *open)
{
    while (open->count > 0)
        st_fragment_close(open->fragments[--open->count]);
}

/* Few ids: each is sought in the column. */
static sluice_status seek_ids(st_fragment *fragment, const st_item *item, const st_row_set *rows, st_row_set *positions,
                              sluice_error *err)
{
    uint64_t wanted[ST_ROW_WINDOW], found[ST_ROW_WINDOW], count = 0;

    for (uint64_t next = item->low;; next = wanted[ST_ROW_WINDOW - 1] + 1) {
        uint32_t got = st_row_set_read(rows, next, wanted, ST_ROW_WINDOW);
        if (got == 0)
            return SLUICE_OK;
        PF_TRY(st_row_ids_find(fragment, wanted, got, found, &count, err));
        PF_TRY(st_row_set_add_many(positions, found, count, err));
        if (got < ST_ROW_WINDOW || wanted[got - 1] >= item->high)
            return SLUICE_OK;
    }
}

/* More ids than the fragment has: each of its own is sought among them. */
static sluice_status sift_ids(st_fragment *fragment, const st_row_set *rows, st_row_set *positions, sluice_error *err)
{
    uint32_t column = (uint32_t)st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID);
    uint64_t first = 0, count = 0;

    for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++, first += count) {
        const uint64_t *ids = NULL;
        PF_TRY(batch_ids(fragment, batch, column, &ids, &count, err));
        for (uint64_t i = 0; i < count; i++)
            if (st_row_set_contains(rows, ids[i]))
                PF_TRY(st_row_set_add(positions, first + i, err));
    }
    return SLUICE_OK;
}

static st_fragment *find_open(const st_open_ids *open, const st_edit_add *add)
{
    for (uint32_t i = 0; open && i < open->count; i++)
        if (pf_sha256_equal(&open->footers[i], &add->fragment.footer))
            return open->fragments[i];
    return NULL;
}

static void keep_or_close(st_open_ids *open, const st_edit_add *add, st_fragment *fragment)
{
    if (open && open->count < ST_OPEN_IDS && st_fragment_may_be_kept(fragment)) {
        open->footers[open->count] = add->fragment.footer;
        open->fragments[open->count++] = fragment;
    } else {
        st_fragment_close(fragment);
    }
}

sluice_status st_row_ids_positions(pf_volume *volume, st_open_ids *open, uint64_t table, const st_item *item,
                                   const st_row_set *rows, st_row_set *positions, sluice_error *err)
{
    const st_edit_add *add = &item->add;
    uint64_t span = item->high - item->low < UINT64_MAX ? item->high - item->low + 1 : UINT64_MAX;
    uint64_t count = st_row_set_count_range(rows, item->low, span);
    uint32_t column = 0;

    if (count == 0)
        return SLUICE_OK;
    if (!add->fragment.explicit_ids || span == add->fragment.rows) /* without gaps */
        return st_row_set_add_shifted(positions, rows, item->low, span, err);
    open = add->fragment.attached ? NULL : open; /* a row block has no footer to know it by */
    st_fragment *kept = find_open(open, add), *fragment = kept;
    if (!kept)
        PF_TRY(open_ids(volume, table, add, choose_download(count), &fragment, &column, err));
    sluice_status status = count > add->fragment.rows ? sift_ids(fragment, rows, positions, err)
                                                      : seek_ids(fragment, item, rows, positions, err);
    if (!kept)
        keep_or_close(open, add, fragment);
    return status;
}

/* Makes a position the id that stands there. */
static sluice_status id_at(st_fragment *fragment, uint32_t column, uint64_t *row, sluice_error *err)
{
    const uint64_t *ids = NULL;
    uint64_t within = 0, length = 0;
    uint32_t batch = 0;

    st_fragment_locate(fragment, *row, &batch, &within);
    PF_TRY(batch_ids(fragment, batch, column, &ids, &length, err));
    if (within >= length)
        return pf_fail(err, SLUICE_CORRUPT, "a fragment lacks some of its row ids");
    *row = ids[within];
    return SLUICE_OK;
}

sluice_status st_row_ids_of(pf_volume *volume, uint64_t table, const st_item *item, const st_row_set *positions,
                            st_row_set *rows, sluice_error *err)
{
    st_fragment *fragment = NULL;
    uint64_t window[ST_ROW_WINDOW], next = 0;
    uint32_t column = 0;
    sluice_status status = SLUICE_OK;

    if (item->add.fragment.explicit_ids)
        PF_TRY(
            open_ids(volume, table, &item->add, choose_download(st_row_set_count(positions)), &fragment, &column, err));
    for (uint32_t got; (got = st_row_set_read(positions, next, window, ST_ROW_WINDOW)) > 0;) {
        next = window[got - 1] + 1;
        for (uint32_t i = 0; i < got; i++) {
            if (fragment)
                PF_GOTO(status, done, id_at(fragment, column, &window[i], err));
            else
                window[i] += item->low;
        }
        PF_GOTO(status, done, st_row_set_add_many(rows, window, got, err));
    }
done:
    st_fragment_close(fragment);
    return status;
}

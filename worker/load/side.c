#include "worker/load/side.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/process/memory.h"
#include "platform/volume/mappings.h"
#include "store/fragment/unpacked.h"
#include "store/read/cell.h"
#include "store/read/reader.h"
#include "store/state/layout.h"
#include "worker/load/plain.h"
#include <stdlib.h>
#include <string.h>

/* Of the process's memory, for fragments held open on one side. */
#define PART     8u
#define ROOM_MIN (UINT64_C(1) << 20)
#define ROOM_MAX (UINT64_C(64) << 20)

static_assert(WK_SIDE_KEPT <= ST_READER_KEPT, "keys of the base lie in the reader's fragments");

typedef struct open_fragment {
    st_fragment *fragment;    /* a staged one, or the plain copy of a compressed one; NULL: neither */
    bool is_copy, is_readers; /* of the base: the reader has it */
    bool copies_later; /* compressed, and read in place by a scan or within the budget for decompressed columns */
    uint64_t used;
    const st_run_ref *named; /* of a staged one: the first run that was asked for, which stays open */
    st_run *run;
    pf_map order; /* of a staged one: its file of order, once read */
} open_fragment;

struct wk_side {
    pf_volume *volume;
    const st_type_def *type;
    uint32_t count;
    const wk_catalogue *catalogue; /* of a load */
    uint32_t *items;               /* of the catalogue that are this table's */
    open_fragment *open;           /* per fragment */
    uint64_t held, room;           /* bytes of those that are open */
    uint64_t clock;
    const wk_spool *spool;
    bool makes_no_copies;    /* plain ones: the caller has said so, or there was no room */
    st_table_reader *reader; /* of the base */
    const st_row_set *hidden;
    st_row_set *const *except;
    st_column_builder **initials; /* per property, once a thin fragment of the load lacked it */
};

static sluice_status make_load(pf_volume *volume, const st_type_def *type, const wk_catalogue *catalogue, bool updates,
                               wk_side **ret_side, sluice_error *err)
{
    wk_side *side = calloc(1, sizeof *side);

    if (side == NULL)
        return pf_fail_memory(err);
    side->items = calloc((size_t)catalogue->count + 1, sizeof *side->items);
    side->open = calloc((size_t)catalogue->count + 1, sizeof *side->open);
    if (side->items == NULL || side->open == NULL) {
        wk_side_close(side);
        return pf_fail_memory(err);
    }
    side->room = pf_memory_part(PART, ROOM_MIN, ROOM_MAX);
    side->volume = volume;
    side->type = type;
    side->catalogue = catalogue;
    for (uint32_t i = 0; i < catalogue->count; i++)
        if (catalogue->items[i].table == type->table && catalogue->items[i].add.fragment.rows > 0 &&
            (updates || !catalogue->items[i].updates))
            side->items[side->count++] = i;
    *ret_side = side;
    return SLUICE_OK;
}

sluice_status wk_side_of_load(pf_volume *volume, const st_type_def *type, const wk_catalogue *catalogue,
                              wk_side **ret_side, sluice_error *err)
{
    return make_load(volume, type, catalogue, true, ret_side, err);
}

sluice_status wk_side_of_added(pf_volume *volume, const st_type_def *type, const wk_catalogue *catalogue,
                               wk_side **ret_side, sluice_error *err)
{
    return make_load(volume, type, catalogue, false, ret_side, err);
}

sluice_status wk_side_of_base(st_snapshot *base, const st_type_def *type, wk_side **ret_side, sluice_error *err)
{
    sluice_status status;
    wk_side *side = calloc(1, sizeof *side);

    if (side == NULL)
        return pf_fail_memory(err);
    side->type = type;
    status = st_table_reader_get(base, type->table, &side->reader, err);
    if (status != SLUICE_OK) {
        free(side);
        return status;
    }
    side->count = st_table_reader_fragments(side->reader);
    side->room = pf_memory_part(PART, ROOM_MIN, ROOM_MAX);
    side->open = calloc((size_t)side->count + 1, sizeof *side->open);
    if (side->open == NULL) {
        wk_side_close(side);
        return pf_fail_memory(err);
    }
    *ret_side = side;
    return SLUICE_OK;
}

void wk_side_set_spool(wk_side *side, const wk_spool *spool)
{
    side->spool = spool;
}

void wk_side_read_in_place(wk_side *side)
{
    side->makes_no_copies = true;
}

void wk_side_close(wk_side *side)
{
    if (side == NULL)
        return;
    for (uint32_t i = 0; side->open && i < side->count; i++) {
        st_fragment_close(side->open[i].fragment);
        st_run_close(side->open[i].run);
        pf_unmap(&side->open[i].order);
    }
    for (uint32_t i = 0; side->initials && i < side->type->property_count; i++)
        st_column_builder_free(side->initials[i]);
    free(side->initials);
    free(side->open);
    free(side->items);
    free(side);
}

void wk_side_hide(wk_side *side, const st_row_set *rows)
{
    PF_ASSERT(side->reader != NULL);
    side->hidden = rows;
}

void wk_side_except(wk_side *side, st_row_set *const *rows)
{
    PF_ASSERT(side->reader == NULL);
    side->except = rows;
}

/* ---- which record a row is ---- */

/* `order` is the item's file of order, which is mapped on first use. */
static sluice_status find_origin(const wk_catalogue *catalogue, const wk_staged *item, pf_map *order, uint64_t position,
                                 wk_origin *ret_origin, sluice_error *err)
{
    if (item->order[0] == '\0') {
        *ret_origin = (wk_origin){item, wk_staged_record(item, position)};
        return SLUICE_OK;
    }
    PF_ASSERT(catalogue->spool != NULL);
    if (!order->data)
        PF_TRY(wk_spool_map(catalogue->spool, item->order, order, err));
    const void *entries = order->data;
    const bool has_codes = wk_is_thin(item) && catalogue->chunks;
    if (position >= order->length / (has_codes ? sizeof(uint64_t) : sizeof(uint32_t)))
        return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
    if (!has_codes) {
        *ret_origin = (wk_origin){item, item->first_record + ((const uint32_t *)entries)[position]};
        return SLUICE_OK;
    }
    const uint64_t code = ((const uint64_t *)entries)[position];
    if (code >> 32 >= catalogue->chunks->count)
        return pf_fail(err, SLUICE_CORRUPT, "a task's result is incomplete");
    ret_origin->chunk = &catalogue->chunks->items[code >> 32];
    ret_origin->record = wk_staged_record(ret_origin->chunk, (uint32_t)code);
    return SLUICE_OK;
}

sluice_status wk_catalogue_origin(const wk_catalogue *catalogue, uint32_t item, uint64_t position,
                                  wk_origin *ret_origin, sluice_error *err)
{
    pf_map order = {0};
    const sluice_status status = find_origin(catalogue, &catalogue->items[item], &order, position, ret_origin, err);

    pf_unmap(&order);
    return status;
}

sluice_status wk_origin_cursor_find(wk_origin_cursor *cursor, const wk_catalogue *catalogue, uint64_t code,
                                    wk_origin *ret_origin, sluice_error *err)
{
    const wk_staged *item = &catalogue->items[code >> 32];

    if (item != cursor->item)
        pf_unmap(&cursor->order);
    cursor->item = item;
    return find_origin(catalogue, item, &cursor->order, (uint32_t)code, ret_origin, err);
}

sluice_status wk_side_origin(wk_side *side, uint32_t fragment, uint64_t position, wk_origin *ret_origin,
                             sluice_error *err)
{
    pf_map *order = &side->open[fragment].order;

    PF_TRY(find_origin(side->catalogue, &side->catalogue->items[wk_side_item(side, fragment)], order, position,
                       ret_origin, err));
    if (order->data && pf_mappings_over_budget())
        pf_unmap(order);
    return SLUICE_OK;
}

bool wk_side_is_base(const wk_side *side)
{
    return side->reader != NULL;
}

uint32_t wk_side_count(const wk_side *side)
{
    return side->count;
}

uint32_t wk_side_item(const wk_side *side, uint32_t fragment)
{
    PF_ASSERT(side->reader == NULL && fragment < side->count);
    return side->items[fragment];
}

bool wk_side_may_have_dead(const wk_side *side, uint32_t fragment)
{
    if (side->reader)
        return side->hidden || st_row_set_count(st_table_reader_list(side->reader)->dead[fragment]) > 0;
    return side->except || (side->catalogue->dead && side->catalogue->dead[side->items[fragment]]);
}

bool wk_side_is_dead(const wk_side *side, uint32_t fragment, uint64_t position)
{
    if (side->reader)
        return st_table_reader_row_is_dead(side->reader, fragment, position) ||
               (side->hidden && st_row_set_contains(side->hidden, wk_row_code(fragment, position)));
    const st_row_set *dead = side->catalogue->dead ? side->catalogue->dead[side->items[fragment]] : NULL;
    const st_row_set *except = side->except ? side->except[side->items[fragment]] : NULL;
    return (dead && st_row_set_contains(dead, position)) || (except && st_row_set_contains(except, position));
}

static sluice_status base_entries(wk_side *side, uint32_t fragment, st_run_use use, uint32_t unique,
                                  wk_entries *ret_entries, sluice_error *err)
{
    PF_TRY(st_table_reader_run(side->reader, fragment, use, unique, &ret_entries->run, err));
    if (ret_entries->run == NULL)
        return st_table_reader_entries(side->reader, fragment, use, unique, &ret_entries->entries, &ret_entries->count,
                                       err);
    ret_entries->count = st_run_entries(ret_entries->run);
    return SLUICE_OK;
}

sluice_status wk_side_entries(wk_side *side, uint32_t fragment, st_run_use use, uint32_t unique,
                              wk_entries *ret_entries, sluice_error *err)
{
    *ret_entries = (wk_entries){0};
    if (side->reader)
        return base_entries(side, fragment, use, unique, ret_entries, err);
    const st_edit_add *add = &side->catalogue->items[side->items[fragment]].add;
    for (uint32_t i = 0; i < add->run_count; i++)
        if (add->runs[i].use == use && (use != ST_RUN_UNIQUE || add->runs[i].unique == unique)) {
            open_fragment *at = &side->open[fragment];
            if (at->named != &add->runs[i])
                PF_TRY(st_run_open(side->volume, side->type->table, &add->runs[i].info, &ret_entries->run, err));
            if (at->named == NULL) {
                at->named = &add->runs[i];
                at->run = ret_entries->run;
            }
            ret_entries->own = at->named != &add->runs[i];
            ret_entries->run = ret_entries->own ? ret_entries->run : at->run;
            ret_entries->count = st_run_entries(ret_entries->run);
            return SLUICE_OK;
        }
    return pf_fail(err, SLUICE_INTERNAL, "a staged fragment has no run of use %d", (int)use);
}

static void close_one(wk_side *side, open_fragment *at)
{
    side->held -= st_fragment_memory(at->fragment);
    st_fragment_close(at->fragment);
    at->fragment = NULL;
}

/* Closes what was not read for the longest time, until there is room; what was read last stays. */
static void make_room(wk_side *side, uint64_t more)
{
    while (side->held + more > side->room || pf_mappings_over_budget()) {
        open_fragment *oldest = NULL;
        for (uint32_t i = 0; i < side->count; i++) {
            open_fragment *at = &side->open[i];
            if (at->fragment && at->used + WK_SIDE_KEPT < side->clock && (!oldest || at->used < oldest->used))
                oldest = at;
        }
        if (oldest == NULL)
            return;
        close_one(side, oldest);
    }
}

static const st_fragment_info *info_of(const wk_side *side, uint32_t fragment)
{
    return side->reader ? &st_table_reader_list(side->reader)->fragments[fragment].fragment
                        : &side->catalogue->items[side->items[fragment]].add.fragment;
}

uint64_t wk_side_rows(const wk_side *side, uint32_t fragment)
{
    return info_of(side, fragment)->rows;
}

/* Is a plain copy cheaper than so many reads of a compressed fragment? */
static bool is_worth_copying(const st_fragment *fragment, uint64_t reads)
{
    return reads / 2 > st_fragment_batches(fragment);
}

/* Fills open[fragment]. A compressed one is read through its plain copy if there will be many `reads`, and room for it. */
static sluice_status open_one(wk_side *side, uint32_t fragment, uint64_t reads, sluice_error *err)
{
    open_fragment *at = &side->open[fragment];
    const st_fragment_info *info = info_of(side, fragment);
    st_fragment *opened = NULL, *copy = NULL;
    bool compressed = false;

    PF_ASSERT(at->fragment == NULL);
    if (side->reader)
        PF_TRY(st_table_reader_fragment(side->reader, fragment, &opened, err));
    else if (side->spool)
        PF_TRY(wk_fragment_open(side->spool, side->type->table, info, &opened, err));
    else
        PF_TRY(st_fragment_open(side->volume, side->type->table, info, &opened, err));
    sluice_status status = st_fragment_is_compressed(opened, &compressed, err);
    const bool may_copy = status == SLUICE_OK && compressed && side->spool && !side->makes_no_copies && !info->attached;
    const bool copies = may_copy && is_worth_copying(opened, reads);
    if (copies)
        status = wk_plain_open(side->spool, side->type, info, &copy, err);
    if (!side->reader && (copy || status != SLUICE_OK))
        st_fragment_close(opened);
    PF_TRY(status);
    side->makes_no_copies |= copies && !copy;
    at->is_copy = copy != NULL;
    at->is_readers = side->reader && !copy;
    at->copies_later = may_copy && !copies;
    if (at->is_readers)
        return SLUICE_OK;
    at->fragment = copy ? copy : opened;
    make_room(side, st_fragment_memory(at->fragment));
    side->held += st_fragment_memory(at->fragment);
    return SLUICE_OK;
}

/* A thin fragment lacks a property that its source lacks. */
static sluice_status read_initial(wk_side *side, uint32_t column, st_column *ret_column, sluice_error *err)
{
    const st_property *property = &side->type->properties[column];
    const st_column_spec spec = {.name = property->name, .type = property->type, .nullable = true};

    if (!side->initials)
        PF_TRY(PF_NEW(side->initials, side->type->property_count, err));
    st_column_builder **builder = &side->initials[column];
    if (!*builder)
        PF_TRY(st_column_builder_new(&spec, builder, err));
    PF_TRY(st_layout_append_absent(side->type, column, WK_SINK_ROWS - st_builder_length(*builder), *builder, err));
    st_builder_view(*builder, ret_column);
    return SLUICE_OK;
}

/* One column of the key, from the copy where that has it. Only a column of the base can be sparse. */
static sluice_status read_column(wk_side *side, uint32_t fragment, uint32_t batch, uint64_t row, uint32_t column,
                                 st_column *ret_column, bool *is_sparse, sluice_error *err)
{
    const open_fragment *at = &side->open[fragment];
    st_fragment *readers = NULL;
    const bool is_thin = !side->reader && wk_is_thin(&side->catalogue->items[side->items[fragment]]);
    int found = at->is_copy || is_thin ? st_layout_find(side->type, at->fragment, column) : -1;

    if (found >= 0)
        return st_fragment_column(at->fragment, batch, (uint32_t)found, ret_column, err);
    if (is_thin)
        return read_initial(side, column, ret_column, err);
    if (side->reader == NULL) { /* a staged fragment that is not thin has all columns of the layout, unlike its copy */
        PF_ALWAYS(!at->is_copy && column < st_fragment_columns(at->fragment));
        return st_fragment_column(at->fragment, batch, column, ret_column, err);
    }
    PF_TRY(st_table_reader_fragment(side->reader, fragment, &readers, err));
    return st_reader_cell(side->reader, (st_row_at){readers, batch, .row = row}, column, ret_column, is_sparse, err);
}

/* The fragment must be open. */
static sluice_status read_key(wk_side *side, const wk_run_plan *plan, uint32_t fragment, uint64_t position,
                              bool whole_batch, wk_key *ret_key, uint64_t *ret_batch_rows, sluice_error *err)
{
    const open_fragment *at = &side->open[fragment];
    st_fragment *opened = at->fragment;
    uint32_t batch = 0;

    if (at->is_readers)
        PF_TRY(st_table_reader_fragment(side->reader, fragment, &opened, err));
    st_fragment_locate(opened, position, &batch, &ret_key->row);
    if (ret_batch_rows && batch < st_fragment_batches(opened))
        *ret_batch_rows = st_fragment_batch_rows(opened, batch);
    const uint64_t row = whole_batch ? ST_EVERY_ROW : ret_key->row;
    ret_key->count = 0;
    ret_key->is_sparse = false;
    for (uint32_t i = 0; i < plan->count; i++) {
        st_column found;
        PF_TRY(read_column(side, fragment, batch, row, plan->columns[i], &found, &ret_key->is_sparse, err));
        uint32_t members = found.type == ST_STRUCT ? found.child_count : 1;
        for (uint32_t m = 0; m < members; m++) {
            PF_ALWAYS(ret_key->count < ST_KEY_LEAVES_MAX);
            ret_key->storage[ret_key->count] = found.type == ST_STRUCT ? found.children[m] : found;
            ret_key->columns[ret_key->count] = &ret_key->storage[ret_key->count];
            ret_key->count++;
        }
    }
    return SLUICE_OK;
}

static sluice_status open_for_keys(wk_side *side, uint32_t fragment, sluice_error *err)
{
    open_fragment *at = &side->open[fragment];

    PF_ASSERT(fragment < side->count);
    at->used = ++side->clock;
    if (!at->fragment && (!at->is_readers || (at->copies_later && st_unpacked_is_over_budget()))) {
        const bool unpacks = side->reader && !at->is_copy && !st_unpacked_is_over_budget(); /* few keys, few batches */
        PF_TRY(open_one(side, fragment, unpacks ? 0 : UINT64_MAX, err));
    }
    return SLUICE_OK;
}

sluice_status wk_side_key(wk_side *side, const wk_run_plan *plan, uint32_t fragment, uint64_t position, wk_key *ret_key,
                          sluice_error *err)
{
    PF_TRY(open_for_keys(side, fragment, err));
    return read_key(side, plan, fragment, position, false, ret_key, NULL, err);
}

sluice_status wk_side_batch_keys(wk_side *side, const wk_run_plan *plan, uint32_t fragment, uint64_t position,
                                 wk_key *ret_key, sluice_error *err)
{
    PF_TRY(open_for_keys(side, fragment, err));
    return read_key(side, plan, fragment, position, true, ret_key, NULL, err);
}

/* ---- scans ---- */

sluice_status wk_scan_begin(wk_side *side, const wk_run_plan *plan, uint32_t fragment, uint64_t repeated_reads,
                            wk_scan *ret_scan, sluice_error *err)
{
    open_fragment *at = &side->open[fragment];

    PF_ASSERT(fragment < side->count);
    *ret_scan = (wk_scan){.side = side, .plan = plan, .fragment = fragment};
    at->used = ++side->clock;
    return at->fragment ? SLUICE_OK : open_one(side, fragment, at->is_copy ? UINT64_MAX : repeated_reads, err);
}

static void drop_batches(const wk_scan *scan)
{
    const wk_side *side = scan->side;
    st_fragment *opened = side->open[scan->fragment].fragment;

    if (opened) {
        st_fragment_drop_unpacked(opened);
    } else if (side->reader && (!scan->keeps || st_unpacked_is_over_budget())) {
        opened = side->reader->opened[scan->fragment].fragment;
        if (opened)
            st_fragment_drop_unpacked(opened);
        (void)st_table_reader_unpacked(side->reader, scan->fragment);
    }
}

sluice_status wk_scan_seek(wk_scan *scan, uint64_t position, sluice_error *err)
{
    uint64_t rows = 0;

    PF_ASSERT(position >= scan->first);
    if (position < scan->end && !scan->key.is_sparse) {
        scan->key.row = position - scan->first;
        return SLUICE_OK;
    }
    if (scan->end > 0 && position >= scan->end)
        drop_batches(scan);
    PF_TRY(read_key(scan->side, scan->plan, scan->fragment, position, !scan->reads_few, &scan->key, &rows, err));
    scan->first = position - scan->key.row;
    scan->end = scan->first + rows;
    return SLUICE_OK;
}

void wk_scan_end(wk_scan *scan)
{
    open_fragment *at = &scan->side->open[scan->fragment];

    drop_batches(scan);
    if (at->fragment && at->copies_later) /* a staged one: reads in no order need its copy */
        close_one(scan->side, at);
}

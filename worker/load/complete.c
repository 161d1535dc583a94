#include "worker/load/complete.h"

#include "platform/array.h"
#include "platform/check.h"
#include "store/read/snapshot.h"
#include "store/read/table_compression.h"
#include "store/schema/equality.h"
#include "worker/load/plain.h"
#include "worker/load/upsert.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NEW     WK_MATCH_NONE      /* a row that the base does not have, */
#define LACKING (UINT64_MAX - 1)   /* one of these without a value that it must have, */
#define PASSED  WK_COMPLETE_PASSED /* and one that is passed over */

typedef struct match {
    uint64_t row; /* its id */
    uint64_t position;
} match;

typedef struct output { /* one of the two fragments */
    wk_upsert_output rows;
    pf_buffer order; /* per row: its record, counted from the chunk's first */
    const char *name;
} output;

typedef struct completing {
    const wk_complete *request;
    const wk_staged *staged;
    uint64_t rows;  /* of the slice */
    bool as_staged; /* the chunk's fragment is what is added */
    wk_upsert upsert;
    uint64_t *places; /* per row of the slice: where the base has it */
    match *matches;
    uint64_t match_count;
    output added, updated;
    wk_gone gone;
    uint64_t ids[ST_ROW_WINDOW], old_places[ST_ROW_WINDOW]; /* of updated rows that are not in `gone` yet */
    uint32_t noted;
    wk_fault least;
} completing;

/* ---- which rows the base has ---- */

static uint64_t *place_of(const completing *c, uint64_t position)
{
    PF_ASSERT(position >= c->request->low && position < c->request->high);
    return &c->places[position - c->request->low];
}

static wk_match match_of(const wk_complete *request)
{
    return (wk_match){.spool = request->spool,
                      .plan = request->plan,
                      .schema = request->schema,
                      .type = request->type,
                      .base = request->base,
                      .staged = request->staged,
                      .dead = request->dead,
                      .low = request->low,
                      .high = request->high,
                      .has_few_rows = request->has_few_rows};
}

static int by_row(const void *a, const void *b)
{
    const match *left = a, *right = b;
    if (left->row != right->row)
        return left->row < right->row ? -1 : 1;
    return left->position < right->position ? -1 : left->position > right->position;
}

static sluice_status sort_matches(completing *c, sluice_error *err)
{
    uint64_t at = 0;

    c->matches = malloc((c->match_count + 1) * sizeof *c->matches);
    if (c->matches == NULL)
        return pf_fail_memory(err);
    for (uint64_t position = c->request->low; position < c->request->high; position++) {
        uint64_t place = *place_of(c, position);
        if (place >= PASSED)
            continue;
        PF_TRY(st_reader_row_id(c->upsert.reader, (uint32_t)(place >> 32), (uint32_t)place, &c->matches[at].row, err));
        PF_TRY(wk_plain_relieve(c->request->spool, c->request->type, c->upsert.reader, (uint32_t)(place >> 32),
                                c->request->has_few_rows, err));
        c->matches[at++].position = position;
    }
    qsort(c->matches, c->match_count, sizeof *c->matches, by_row);
    return SLUICE_OK;
}

static sluice_status end_row(completing *c, output *out, uint64_t position, sluice_error *err)
{
    uint32_t record = (uint32_t)(wk_staged_record(c->staged, position) - c->staged->first_record);

    PF_TRY(pf_buffer_append(&out->order, &record, sizeof record, err));
    return wk_upsert_keep_row(&out->rows, err);
}

/* ---- rows that are new ---- */

static void refuse(completing *c, uint64_t position, const wk_fault *found)
{
    wk_fault fault = *found;

    fault.argument = c->staged->argument;
    fault.record = wk_staged_record(c->staged, position);
    wk_fault_least(&c->least, &fault);
}

/* Must a new row have a value that its record does not give? */
static bool lacks_value(completing *c, uint64_t position)
{
    uint32_t property = wk_upsert_missing(&c->upsert, position);
    if (property == WK_UPSERT_NONE)
        return false;
    wk_fault fault = {0};
    wk_upsert_fault_missing(c->request->type, property, &fault);
    refuse(c, position, &fault);
    return true;
}

static bool find_lacking(completing *c)
{
    bool any = false;

    for (uint64_t position = c->request->low; position < c->request->high; position++)
        if ((c->as_staged || *place_of(c, position) == NEW) && lacks_value(c, position)) {
            if (!c->as_staged)
                *place_of(c, position) = LACKING;
            any = true;
        }
    return any;
}

static sluice_status add_new_rows(completing *c, sluice_error *err)
{
    for (uint64_t position = c->request->low; position < c->request->high; position++) {
        if (*place_of(c, position) != NEW)
            continue;
        PF_TRY(wk_upsert_insert(&c->upsert, position, &c->added.rows, err));
        PF_TRY(end_row(c, &c->added, position, err));
    }
    return wk_upsert_flush(&c->added.rows, err);
}

/* ---- rows that the base has ---- */

/* Which unique tuples the row gives up, and which it takes. */
static sluice_status note_tuples(completing *c, uint64_t tuples, sluice_error *err)
{
    const st_column *old[ST_KEY_LEAVES_MAX], *new[ST_KEY_LEAVES_MAX];
    wk_upsert_output *out = &c->updated.rows;

    for (; tuples != 0; tuples &= tuples - 1) {
        int u = __builtin_ctzll(tuples);
        const st_unique *unique = &c->request->type->uniques[u];
        wk_upsert_tuple(&c->upsert, out, unique, old, new);
        if (!st_key_has_null(old, unique->count, 0))
            PF_TRY(wk_hashes_add(&c->gone.freed[u], st_key_hash_row(old, unique->count, 0), err));
        if (!st_key_has_null(new, unique->count, out->rows))
            PF_TRY(wk_hashes_add(&c->gone.set[u], st_key_hash_row(new, unique->count, out->rows), err));
    }
    return SLUICE_OK;
}

static sluice_status note_gone(completing *c, sluice_error *err)
{
    const uint32_t count = c->noted;

    c->noted = 0;
    PF_TRY(st_row_set_add_many(c->gone.ids, c->ids, count, err));
    return c->request->type->unique_count > 0 ? st_row_set_add_many(c->gone.places, c->old_places, count, err)
                                              : SLUICE_OK;
}

/* Takes the columns that the last completed row has changed. */
static sluice_status note_columns(completing *c, uint64_t place, sluice_error *err)
{
    for (uint32_t word = 0; word < wk_gone_column_words(c->request->type); word++) {
        for (uint64_t bits = c->upsert.changed[word]; c->request->cells && bits != 0; bits &= bits - 1) {
            const uint32_t column = 64 * word + (uint32_t)__builtin_ctzll(bits);
            PF_TRY(wk_changed_cells_add(c->request->cells, column - c->upsert.endpoints, place, err));
        }
        c->gone.changed[word] |= c->upsert.changed[word];
        c->upsert.changed[word] = 0;
    }
    return SLUICE_OK;
}

static sluice_status update_row(completing *c, const match *found, sluice_error *err)
{
    static const pf_id of_the_list; /* the row may be committed by a later plan, under another commit id */
    output *out = &c->updated;
    wk_upsert_change change;

    if (!c->request->is_gathered)
        wk_upsert_set_record(&c->upsert, c->staged, found->position);
    PF_TRY(wk_upsert_complete(&c->upsert, found->position, *place_of(c, found->position), &out->rows, &change, err));
    if (!change.any) {
        wk_upsert_drop_row(&out->rows);
        return SLUICE_OK;
    }
    PF_TRY(st_append_u64(out->rows.builders[c->upsert.count], found->row, err));
    PF_TRY(st_append_bytes(out->rows.builders[c->upsert.count + 1], of_the_list.bytes, sizeof of_the_list, err));
    PF_TRY(note_tuples(c, change.tuples, err));
    PF_TRY(note_columns(c, *place_of(c, found->position), err));
    c->ids[c->noted] = found->row;
    c->old_places[c->noted++] = *place_of(c, found->position);
    if (c->noted == ST_ROW_WINDOW)
        PF_TRY(note_gone(c, err));
    return end_row(c, out, found->position, err);
}

static sluice_status update_rows(completing *c, sluice_error *err)
{
    for (uint64_t i = 0; i < c->match_count; i++)
        PF_TRY(update_row(c, &c->matches[i], err));
    PF_TRY(note_gone(c, err));
    return wk_upsert_flush(&c->updated.rows, err);
}

/* ---- what is left behind ---- */

static void file_name(const completing *c, const char *what, char ret_name[WK_SPOOL_NAME])
{
    int length = snprintf(ret_name, WK_SPOOL_NAME, "%s-%s", c->request->stem, what);
    PF_ALWAYS(length > 0 && (size_t)length < WK_SPOOL_NAME);
}

static sluice_status finish_output(completing *c, output *out, wk_staged *staged, sluice_error *err)
{
    staged->table = c->staged->table;
    staged->argument = c->staged->argument;
    staged->chunk = c->staged->chunk;
    staged->first_record = c->staged->first_record;
    staged->updates = out == &c->updated;
    PF_TRY(wk_sink_finish(out->rows.sink, &staged->add, err));
    staged->tries = wk_sink_tries(out->rows.sink);
    if (staged->add.fragment.rows == 0)
        return SLUICE_OK;
    file_name(c, out->name, staged->order);
    return wk_order_put(c->request->spool, staged->order, (const void *)out->order.data,
                        out->order.length / sizeof(uint32_t), err);
}

static sluice_status write_gone(completing *c, sluice_error *err)
{
    if (st_row_set_count(c->gone.ids) == 0)
        return SLUICE_OK;
    PF_TRY(wk_emptied_add(&c->gone.emptied, st_bytes_of(&c->upsert.emptied.entries), err));
    return wk_gone_put(c->request->spool, c->request->stem, &c->gone, err);
}

/* ---- all of it ---- */

static sluice_status open_output(completing *c, output *out, const char *name, sluice_error *err)
{
    const wk_complete *request = c->request;
    bool updates = out == &c->updated;
    wk_sink_setup setup = {.count = c->upsert.count + (updates ? 2 : 0),
                           .number = request->number + (updates ? WK_SINK_NAMES : 0),
                           .compression = request->compression,
                           .expected = c->rows};

    out->name = name;
    PF_TRY(st_table_compression(request->base, request->type->table, &setup.compression, err));
    return wk_upsert_output_open(&out->rows, &c->upsert, request->prefix, &setup, err);
}

static sluice_status open_inputs(completing *c, sluice_error *err)
{
    const wk_complete *request = c->request;

    c->upsert.keep = request->keep;
    PF_TRY(wk_upsert_select(&c->upsert, request->absent, request->low, request->high, err));
    if (c->as_staged)
        return SLUICE_OK;
    c->places = request->places ? request->places : malloc((c->rows + 1) * sizeof *c->places);
    if (c->places == NULL)
        return pf_fail_memory(err);
    if (!request->places)
        memset(c->places, 0xff, c->rows * sizeof *c->places);
    return SLUICE_OK;
}

static void close_all(completing *c)
{
    wk_upsert_output_close(&c->added.rows);
    wk_upsert_output_close(&c->updated.rows);
    pf_buffer_free(&c->added.order);
    pf_buffer_free(&c->updated.order);
    wk_gone_free(&c->gone);
    free(c->matches);
    if (!c->request->places)
        free(c->places);
    wk_upsert_close(&c->upsert);
}

/* A null member of `_extra` must not be stored (given.h). */
static sluice_status lacks_null_members(const completing *c, bool *ret_lacks, sluice_error *err)
{
    wk_member_tally tally = {0};
    sluice_status status = SLUICE_OK;

    if (st_type_spills(c->request->type))
        status = wk_tally_add_chunk(&tally, c->request->spool, c->request->type, c->staged, WK_ALL_ROWS, err);
    *ret_lacks = !tally.has_null;
    wk_tally_free(&tally);
    return status;
}

/* All rows are new: the chunk's fragment is what is added. */
static sluice_status use_as_staged(const completing *c, wk_staged *added, sluice_error *err)
{
    pf_buffer buffer = {0};
    sluice_status status = wk_staged_encode(c->staged, &buffer, err);

    if (status == SLUICE_OK)
        status = wk_staged_decode(buffer.data, buffer.length, added, err);
    pf_buffer_free(&buffer);
    return status;
}

static sluice_status run(completing *c, wk_completed *out, sluice_error *err)
{
    const wk_match keys = match_of(c->request);
    bool whole =
        c->rows == c->staged->add.fragment.rows && c->request->dead == NULL && !wk_is_scratch(&c->staged->add.fragment);
    uint64_t passed = 0;

    for (uint64_t i = 0; c->request->places && i < c->rows; i++) {
        c->match_count += c->request->places[i] < PASSED;
        passed += c->request->places[i] == PASSED;
    }
    if (passed == c->rows)
        return SLUICE_OK;
    whole &= passed == 0 && c->match_count == 0;
    if (whole && c->request->all_new)
        PF_TRY(lacks_null_members(c, &c->as_staged, err));
    PF_TRY(wk_upsert_open(&c->upsert, &keys, err));
    PF_TRY(open_inputs(c, err));
    bool lacking = find_lacking(c);
    if (whole && !c->request->all_new && c->match_count == 0 && !lacking)
        PF_TRY(lacks_null_members(c, &c->as_staged, err));
    if (c->as_staged) {
        PF_TRY(use_as_staged(c, &out->added, err));
        out->added.least = c->least; /* then the load is lost, and what it would add does not matter */
        return SLUICE_OK;
    }
    PF_TRY(wk_upsert_open_rows(&c->upsert, err));
    PF_TRY(open_output(c, &c->added, "added", err));
    PF_TRY(open_output(c, &c->updated, "updated", err));
    PF_TRY(wk_gone_new(c->request->type, &c->gone, err));
    PF_TRY(sort_matches(c, err));
    PF_TRY(add_new_rows(c, err));
    PF_TRY(update_rows(c, err));
    PF_TRY(finish_output(c, &c->added, &out->added, err));
    PF_TRY(finish_output(c, &c->updated, &out->updated, err));
    out->added.least = c->least;
    return write_gone(c, err);
}

sluice_status wk_complete_any_known(const wk_complete *request, bool *ret_known, sluice_error *err)
{
    const wk_match keys = match_of(request);
    uint64_t count = 0;
    sluice_status status = wk_match_rows(&keys, NULL, &count, err);

    *ret_known = count > 0;
    return status;
}

sluice_status wk_complete_match(const wk_complete *request, sluice_error *err)
{
    const wk_match keys = match_of(request);
    uint64_t count = 0;

    memset(request->places, 0xff, (request->high - request->low) * sizeof *request->places);
    if (wk_type_has_key(request->type)) /* else the rows are edges that move, which are all new */
        PF_TRY(wk_match_rows(&keys, request->places, &count, err));
    for (uint64_t position = request->low; request->dead && position < request->high; position++)
        if (st_row_set_contains(request->dead, position))
            request->places[position - request->low] = PASSED;
    return SLUICE_OK;
}

sluice_status wk_complete_slice(const wk_complete *request, wk_completed *ret_completed, sluice_error *err)
{
    completing c = {.request = request, .staged = request->staged, .rows = request->high - request->low};
    sluice_status status;

    *ret_completed = (wk_completed){0};
    if (c.rows == 0)
        return SLUICE_OK;
    PF_ASSERT(request->all_new ? !request->dead : request->places != NULL);
    status = run(&c, ret_completed, err);
    close_all(&c);
    if (status != SLUICE_OK)
        wk_completed_free(ret_completed);
    return status;
}

void wk_completed_free(wk_completed *completed)
{
    wk_staged_free(&completed->added);
    wk_staged_free(&completed->updated);
}

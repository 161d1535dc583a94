/*
 * Reads the packed columns of a fragment (store/pack/pack.h).
 *
 * A column's stored bytes are small, so they are fetched and verified whole. A reader of a few rows then gets a *slice*: those rows
 * alone are decoded, and the column's pointers are moved back so that the rows keep their numbers. It is a sparse column (cells.h).
 * Once the slices of a column have cost as much as decoding all of it, it is decoded and cached like a compressed one.
 */
#include "platform/array.h"
#include "store/fragment/fragment_impl.h"
#include "store/fragment/unpacked.h"

#define SLICE_ROWS  15u   /* the cost of a slice, besides its own rows */
#define SLICE_BLOCK 4032u /* bytes that are allocated together for slices */
#define ALIGNMENT   16u   /* of a slice, for decimals */
#define AT_ONCE     512u  /* ranks that are unpacked together */

typedef struct fg_packed {
    st_packed column;
    uint64_t sliced_rows, sliced_text_bytes; /* in this period: */
    uint32_t period;
} fg_packed;

typedef struct row_range {
    uint64_t first, count;
} row_range;

/* ---- opening ---- */

bool fg_is_packed(const st_fragment *file, uint32_t batch, uint32_t column)
{
    PF_ASSERT(file->batches[batch].decoded);
    return file->form.is_packed && file->specs[column].type != ST_STRUCT &&
           file->batches[batch].layout.buffers[file->buffers[column] + 1].length == 0;
}

static sluice_status parse_column(st_fragment *file, uint32_t batch, uint32_t column, st_packed *ret_packed,
                                  sluice_error *err)
{
    const st_arrow_node *node = &file->batches[batch].layout.nodes[file->nodes[column]];
    const st_column shape = {.type = file->specs[column].type, .length = node->length, .nulls = node->nulls};
    const st_byte_range range = fg_buffer_range(file, batch, file->buffers[column]);

    if (file->map.is_partial)
        PF_TRY(fg_fetch_column(file, batch, column, err));
    fg_expect_column(file, batch, column);
    PF_TRY(fg_check_buffers(file, batch, file->buffers[column], fg_last_buffer(file, column) + 1, err));
    if (!st_packed_open((st_datum){file->map.data + range.offset, range.length}, shape, ret_packed))
        return st_sealed_damaged(err, file->path, "column %u of batch %u is malformed", column, batch);
    const bool has_directory = column < 2 && st_fragment_codings(file)->ends[column].directory.name[0];
    if (ret_packed->header.form == ST_PACK_RANKS &&
        (!has_directory || ret_packed->header.plain_bytes > shape.length * ST_KEY_BYTES_MAX))
        return st_sealed_damaged(err, file->path, "column %u of batch %u has impossible ranks", column, batch);
    return SLUICE_OK;
}

static sluice_status open_column(st_fragment *file, uint32_t batch, uint32_t column, fg_packed **ret_packed,
                                 sluice_error *err)
{
    const size_t at = (size_t)batch * file->own_columns + column;
    st_packed packed;

    *ret_packed = file->packed ? file->packed[at] : NULL;
    if (*ret_packed)
        return SLUICE_OK;
    PF_TRY(fg_decode_batch(file, batch, err));
    if (!fg_is_packed(file, batch, column))
        return SLUICE_OK;
    if (!file->packed)
        PF_TRY(PF_NEW(file->packed, (size_t)file->batch_count * file->own_columns, err));
    PF_TRY(parse_column(file, batch, column, &packed, err));
    PF_TRY(PF_NEW(file->packed[at], 1, err));
    file->packed[at]->column = packed;
    *ret_packed = file->packed[at];
    return SLUICE_OK;
}

sluice_status fg_open_packed(st_fragment *file, uint32_t batch, uint32_t column, const st_packed **ret_packed,
                             sluice_error *err)
{
    fg_packed *packed = NULL;

    PF_TRY(open_column(file, batch, column, &packed, err));
    *ret_packed = packed ? &packed->column : NULL;
    return SLUICE_OK;
}

void fg_packed_free(st_fragment *file)
{
    fg_drop_slices(file);
    for (size_t i = 0; file->packed && i < (size_t)file->batch_count * file->own_columns; i++)
        free(file->packed[i]);
    free(file->packed);
    for (unsigned end = 0; file->coded && end < 2; end++)
        st_directory_close(file->coded->directories[end]);
    free(file->coded);
}

/* ---- coded endpoints ---- */

sluice_status fg_codings_parse(st_fragment *file, const st_arrow_pairs *metadata, uint64_t table, sluice_error *err)
{
    uint32_t length = 0;
    const char *text = st_arrow_pairs_find(metadata, ST_FRAGMENT_KEY_CODINGS, &length);

    if (!text)
        return SLUICE_OK;
    PF_TRY(PF_NEW(file->coded, 1, err));
    file->coded->table = table;
    const sluice_status status = st_fields_decode(st_codings_fields, text, length, &file->coded->codings, NULL);
    if (status == SLUICE_RESOURCE_LIMIT)
        return pf_fail_memory(err);
    if (status != SLUICE_OK || file->own_columns < 2 || file->thin || file->copy)
        return st_sealed_damaged(err, file->path, "the description of its key directories is malformed");
    return SLUICE_OK;
}

const st_codings *st_fragment_codings(const st_fragment *fragment)
{
    static const st_codings none;
    return fragment->coded ? &fragment->coded->codings : &none;
}

static sluice_status open_directory(st_fragment *file, pf_volume *volume, uint32_t end, sluice_error *err)
{
    fg_coded *coded = file->coded;

    if (coded->directories[end])
        return SLUICE_OK;
    if (!volume) /* as for a column that a partial copy lacks */
        return pf_fail(err, SLUICE_CORRUPT, "a key directory of %s cannot be opened on this thread", file->path);
    return st_directory_open(volume, coded->table, &coded->codings.ends[end].directory, file->mode,
                             &coded->directories[end], err);
}

sluice_status fg_fetch_directory(st_fragment *file, pf_volume *volume, uint32_t end, sluice_error *err)
{
    if (file->coded->is_fetched[end])
        return SLUICE_OK;
    PF_TRY(open_directory(file, volume, end, err));
    PF_TRY(st_directory_fetch(file->coded->directories[end], volume, err));
    file->coded->is_fetched[end] = true;
    return SLUICE_OK;
}

sluice_status st_fragment_ranks(st_fragment *fragment, uint32_t batch, uint32_t end, uint64_t *ret_ranks,
                                bool *ret_is_coded, sluice_error *err)
{
    const uint64_t keys = st_fragment_codings(fragment)->ends[end].directory.keys;
    const st_packed *packed = NULL;
    bool is_beyond = false;

    PF_ASSERT(batch < fragment->batch_count && end < 2);
    if (keys > 0)
        PF_TRY(fg_open_packed(fragment, batch, end, &packed, err));
    *ret_is_coded = packed && packed->header.form == ST_PACK_RANKS;
    if (!*ret_is_coded)
        return SLUICE_OK;
    st_integers_read(&packed->integers, 0, packed->shape.length, ret_ranks);
    for (uint64_t i = 0; i < packed->shape.length; i++)
        is_beyond |= ret_ranks[i] >= keys;
    return is_beyond ? st_sealed_damaged(err, fragment->path, "batch %u has impossible ranks", batch) : SLUICE_OK;
}

/* ---- decoding ---- */

typedef struct decoding {
    st_fragment *file; /* that stores the column */
    uint32_t column;
    const st_packed *packed;
    row_range rows;
    uint64_t text_bytes;
} decoding;

static bool has_texts(const decoding *d)
{
    return d->packed->header.form >= ST_PACK_TEXTS;
}

/* Measures the keys, or with `out` appends them. */
static sluice_status look_up_keys(decoding *d, st_text_output *out, sluice_error *err)
{
    pf_volume *volume = d->file->map.volume;
    uint64_t ranks[AT_ONCE];

    if (d->rows.count > AT_ONCE && volume)
        PF_TRY(fg_fetch_directory(d->file, volume, d->column, err));
    PF_TRY(open_directory(d->file, volume, d->column, err));
    st_key_directory *directory = d->file->coded->directories[d->column];
    for (uint64_t done = 0, some, bytes = 0; done < d->rows.count; done += some, d->text_bytes += bytes) {
        some = d->rows.count - done < AT_ONCE ? d->rows.count - done : AT_ONCE;
        st_integers_read(&d->packed->integers, d->rows.first + done, some, ranks);
        if (out)
            PF_TRY(st_directory_gather(directory, volume, ranks, some, out, err));
        else
            PF_TRY(st_directory_measure(directory, volume, ranks, some, &bytes, err));
    }
    return SLUICE_OK;
}

/* Sets d->text_bytes, and gives the memory that decode() needs. */
static sluice_status measure(decoding *d, uint64_t *ret_bytes, sluice_error *err)
{
    if (!has_texts(d)) {
        *ret_bytes = d->rows.count * st_type_width(d->packed->shape.type);
        return SLUICE_OK;
    }
    if (d->packed->header.form == ST_PACK_RANKS && d->rows.count < d->packed->shape.length)
        PF_TRY(look_up_keys(d, NULL, err));
    else
        d->text_bytes = st_packed_measure(d->packed, d->rows.first, d->rows.count);
    if (d->text_bytes > d->packed->header.plain_bytes)
        return st_sealed_damaged(err, d->file->path, "column %u has longer keys than it says", d->column);
    *ret_bytes = (d->rows.count + 1) * sizeof(int32_t) + d->text_bytes + ST_PACK_SLACK;
    return SLUICE_OK;
}

/* The address that row 0 would have. Pointer arithmetic must not leave its object, so this uses integers. */
static const void *move_back(const void *first, uint64_t bytes)
{
    return (const void *)((uintptr_t)first - bytes); // NOLINT(performance-no-int-to-ptr)
}

static sluice_status decode(decoding *d, void *memory, st_column *ret_column, sluice_error *err)
{
    st_column column = d->packed->shape;

    if (!has_texts(d)) {
        st_packed_read_values(d->packed, d->rows.first, d->rows.count, memory);
        column.values = move_back(memory, d->rows.first * st_type_width(column.type));
        *ret_column = column;
        return SLUICE_OK;
    }
    int32_t *offsets = memory;
    uint8_t *data = (uint8_t *)(offsets + d->rows.count + 1);
    st_text_output out = {offsets, data, data, data + d->text_bytes};
    offsets[0] = 0;
    if (d->packed->header.form == ST_PACK_RANKS) {
        PF_TRY(look_up_keys(d, &out, err));
    } else {
        const sluice_status status = st_packed_read_texts(d->packed, d->rows.first, d->rows.count, &out, err);
        if (status == SLUICE_CORRUPT)
            return st_sealed_damaged(err, d->file->path, "column %u has a malformed text", d->column);
        PF_TRY(status);
    }
    column.offsets = move_back(offsets, d->rows.first * sizeof *offsets);
    column.data = data;
    *ret_column = column;
    return SLUICE_OK;
}

sluice_status fg_decode_packed(st_fragment *file, uint32_t batch, uint32_t column, st_ipc_owned *owned,
                               st_column *ret_column, sluice_error *err)
{
    decoding d = {file, column, .rows = {0, file->batches[batch].rows}};
    uint64_t bytes = 0;

    PF_TRY(fg_open_packed(file, batch, column, &d.packed, err));
    PF_ALWAYS(d.packed);
    PF_TRY(measure(&d, &bytes, err));
    void *memory = st_ipc_owned_add(owned, bytes);
    return memory ? decode(&d, memory, ret_column, err) : pf_fail_memory(err);
}

/* ---- slices ---- */

void fg_drop_slices(st_fragment *fragment)
{
    fg_slices *slices = &fragment->slices;

    if (slices->owned.count == 0)
        return;
    fg_release_memory(fragment, &slices->owned);
    *slices = (fg_slices){.period = slices->period + 1};
}

void st_fragment_drop_slices(st_fragment *fragment)
{
    if (!st_fragment_is_shared(fragment))
        fg_drop_slices(fragment);
}

static void *allocate_slice(fg_slices *slices, uint64_t bytes)
{
    if (bytes > slices->room) {
        const uint64_t size = bytes > SLICE_BLOCK ? bytes : SLICE_BLOCK;
        uint8_t *block = st_ipc_owned_add(&slices->owned, size);
        if (!block)
            return NULL;
        st_unpacked_add(size);
        slices->unused = block;
        slices->room = size;
    }
    slices->room -= bytes;
    slices->unused += bytes;
    return slices->unused - bytes;
}

/* Adds the cost of a slice, and returns whether the column is still cheaper in slices. */
static bool charge_slice(const fg_slices *slices, fg_packed *packed, uint64_t rows)
{
    if (packed->period != slices->period)
        packed->sliced_rows = packed->sliced_text_bytes = 0;
    packed->period = slices->period;
    packed->sliced_rows += rows + SLICE_ROWS;
    return packed->sliced_rows < packed->column.shape.length &&
           packed->sliced_text_bytes <= packed->column.header.plain_bytes && !st_unpacked_must_spill();
}

static row_range enclose_rows(const uint32_t *rows, uint64_t count)
{
    uint32_t least = count > 0 ? rows[0] : 0, greatest = least;

    for (uint64_t i = 1; i < count; i++) {
        least = rows[i] < least ? rows[i] : least;
        greatest = rows[i] > greatest ? rows[i] : greatest;
    }
    return (row_range){least, greatest - least + 1};
}

sluice_status fg_read_slice(st_fragment *fragment, const fg_cells *wanted, st_column *ret_column,
                            fg_outcome *ret_outcome, sluice_error *err)
{
    decoding d = {fragment, wanted->column, .rows = enclose_rows(wanted->rows, wanted->count)};
    st_cell_room *room = wanted->room;
    fg_packed *packed = NULL;
    uint64_t bytes = 0;

    if (d.column >= fragment->own_columns)
        PF_TRY(fg_resolve_column(&d.file, wanted->batch, &d.column, err));
    if (d.file->form.is_packed)
        PF_TRY(open_column(d.file, wanted->batch, d.column, &packed, err));
    *ret_outcome = packed ? FG_READ_WHOLE : FG_NOT_PACKED;
    if (!packed || (!room && !charge_slice(&fragment->slices, packed, d.rows.count)))
        return SLUICE_OK;
    d.packed = &packed->column;
    PF_ASSERT(d.rows.first + d.rows.count <= d.packed->shape.length);
    PF_TRY(measure(&d, &bytes, err));
    bytes = (bytes + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
    void *memory = NULL;
    if (!room) {
        packed->sliced_text_bytes += d.text_bytes; /* one row may hold most of the column's text */
        memory = allocate_slice(&fragment->slices, bytes);
    } else if (bytes <= sizeof room->bytes - room->used) {
        memory = room->bytes + room->used;
        room->used += bytes;
    } else {
        return SLUICE_OK;
    }
    *ret_outcome = FG_SLICED;
    return memory ? decode(&d, memory, ret_column, err) : pf_fail_memory(err);
}

sluice_status st_fragment_decode_in(st_fragment *fragment, uint32_t batch, uint32_t column, uint32_t first,
                                    uint32_t end, st_cell_room *room, st_column *ret_column, bool *ret_done,
                                    sluice_error *err)
{
    fg_outcome outcome = FG_NOT_PACKED;

    PF_ASSERT(room && batch < fragment->batch_count && first < end);
    PF_TRY(fg_read_slice(fragment, &(fg_cells){batch, column, (uint32_t[]){first, end - 1}, 2, room}, ret_column,
                         &outcome, err));
    *ret_done = outcome == FG_SLICED;
    return SLUICE_OK;
}

/*
 * Decides which ranges a fragment in a partial copy fetches when its reader misses: the blocks of a few values (cells.h),
 * a column of one batch, or that column of all batches. The last is for a reader that goes through the rows in order, or
 * whose misses have cost as much. store/bucket/partial.c decides in the same way about the whole file.
 *
 * A buffer's checksum can only be verified on all of it. Single values are verified by the checksums of the file's blocks
 * instead. So a compressed buffer, or one in a file without those checksums, is always fetched whole.
 *
 * A packed file has no messages, and a column's batches follow each other within a group, so they share one request.
 *
 * A request costs a server more than its bytes do. The message of an uncompressed batch without nulls and without values
 * of varying length follows from its row count, so it is computed, and fetched only if that fails the footer's checksum.
 */
#include "store/fragment/blocks.h"
#include "store/fragment/cells.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/fragment_impl.h"

#define MISS_BYTES   (1u << 20)   /* a miss counts as a download of this size, */
#define RANGE_BYTES  (256u << 10) /* and each batch of a column that is fetched in parallel as this */
#define ROW_COLUMNS  4u           /* a reader that misses so many columns of a row probably reads all */
#define PASS_BATCHES 3u           /* a reader of a column in so many batches in order probably goes on */
#define STREAK_GAP   4u           /* rows that are no further apart follow each other */

/* A plain file of at most this size is downloaded in about the time of the rounds for one column. It is fetched whole for a
 * column that is at least this part of it. */
#define SMALL_FILE_BYTES  (16u << 20)
#define LARGE_COLUMN_PART 16u

/* A whole row of a plain file comes with its batch if either is at most this large. That is one request instead of one for each buffer. */
#define SMALL_BATCH_BYTES (512u << 10)
#define NARROW_ROW_BYTES  80u

/* ---- messages ---- */

/* Appends the nodes and buffers of a column without nulls. Strings get no data buffer, and so fail the checksum. */
static sluice_status lay_out(const st_column_spec *spec, uint64_t rows, pf_buffer *nodes, pf_buffer *buffers,
                             uint64_t *body_length, sluice_error *err)
{
    const uint64_t length = spec->type == ST_BOOL ? (rows + 7) / 8 : rows * st_type_width(spec->type);
    const st_arrow_buffer both[2] = {{*body_length, 0}, {*body_length, length}}; /* validity and values */

    PF_TRY(pf_buffer_append(nodes, &(st_arrow_node){rows, 0}, sizeof(st_arrow_node), err));
    PF_TRY(pf_buffer_append(buffers, both, spec->type == ST_STRUCT ? sizeof *both : sizeof both, err));
    *body_length += (length + ST_IPC_ALIGNMENT - 1) & ~(uint64_t)(ST_IPC_ALIGNMENT - 1);
    for (uint32_t i = 0; i < spec->child_count; i++)
        PF_TRY(lay_out(&spec->children[i], rows, nodes, buffers, body_length, err));
    return SLUICE_OK;
}

/* With its prefix, and padded to `length` if it fits. */
static sluice_status guess_message(const st_fragment *fragment, uint32_t batch, uint64_t length, pf_buffer *message,
                                   sluice_error *err)
{
    const uint32_t prefix[2] = {UINT32_MAX, (uint32_t)(length - ST_IPC_PREFIX)};
    st_arrow_batch layout = {.length = st_fragment_batch_rows(fragment, batch)};
    pf_buffer nodes = {0}, buffers = {0};
    uint64_t body_length = 0;
    sluice_status status;

    for (uint32_t column = 0; column < fragment->own_columns; column++)
        PF_GOTO(status, done,
                lay_out(st_fragment_spec(fragment, column), layout.length, &nodes, &buffers, &body_length, err));
    layout.nodes = (void *)nodes.data;
    layout.node_count = (uint32_t)(nodes.length / sizeof *layout.nodes);
    layout.buffers = (void *)buffers.data;
    layout.buffer_count = (uint32_t)(buffers.length / sizeof *layout.buffers);
    PF_GOTO(status, done, pf_buffer_append(message, prefix, sizeof prefix, err));
    PF_GOTO(status, done, st_arrow_encode_batch(&layout, body_length, message, err));
    while (status == SLUICE_OK && message->length < length && length - message->length < ST_IPC_ALIGNMENT)
        status = pf_buffer_append(message, "", 1, err);
done:
    pf_buffer_free(&nodes);
    pf_buffer_free(&buffers);
    return status;
}

sluice_status fg_compute_message(const st_fragment *file, uint32_t batch, pf_buffer *message, sluice_error *err)
{
    const uint64_t length = file->batches[batch].block.metadata_length;
    const sluice_status status = guess_message(file, batch, length, message, err);

    if (status != SLUICE_OK || message->length != length ||
        !pf_xxh128_equal(pf_xxh128_of(message->data, length), file->messages[batch + 1]))
        pf_buffer_free(message);
    return status;
}

sluice_status fg_want_message(st_fragment *file, uint32_t batch, sluice_error *err)
{
    pf_buffer computed = {0};

    if (file->batches[batch].decoded)
        return SLUICE_OK;
    const st_byte_range range = st_fragment_message_range(file, batch);
    if (st_ranged_has(&file->map, range))
        return SLUICE_OK;
    PF_TRY(fg_compute_message(file, batch, &computed, err));
    if (!computed.data)
        st_ranged_want(&file->map, range);
    pf_buffer_free(&computed);
    return SLUICE_OK;
}

/* ---- columns ---- */

void fg_want_small_batch(st_fragment *file, uint32_t batch)
{
    if (file->form.is_packed || file->form.compression != ST_COMPRESSION_ON)
        return;
    const st_byte_range range = st_fragment_batch_range(file, batch);
    /* A short last batch after large ones has no neighbour to share a request with. */
    const bool is_among_small = st_fragment_batch_range(file, 0).length < ST_PARTIAL_FROM_BYTES;
    if (is_among_small && range.length < ST_PARTIAL_FROM_BYTES)
        st_ranged_want(&file->map, range);
}

/* Fetches the messages, and adds the column of every batch to the next fetch. */
static sluice_status want_all_batches(st_fragment *file, uint32_t column, sluice_error *err)
{
    for (uint32_t batch = 0; batch < file->batch_count; batch++) {
        fg_want_small_batch(file, batch);
        PF_TRY(fg_want_message(file, batch, err));
    }
    for (uint32_t batch = 0; batch < file->batch_count; batch++) {
        st_byte_range range;
        PF_TRY(st_fragment_column_range(file, batch, column, &range, err));
        st_ranged_want(&file->map, range);
    }
    return SLUICE_OK;
}

/* `bytes` is the column's size in one batch. */
static bool is_column_cheaper(const st_fragment *file, uint32_t column, uint64_t bytes)
{
    const fg_demand *demand = &file->demands[column];
    return demand->streak >= ST_FEW_ROWS || demand->cost / file->batch_count >= bytes + RANGE_BYTES;
}

sluice_status fg_fetch_column(st_fragment *file, uint32_t batch, uint32_t column, sluice_error *err)
{
    fg_demand *demand = &file->demands[column];
    st_byte_range range;

    PF_TRY(st_fragment_column_range(file, batch, column, &range, err));
    if (st_ranged_has(&file->map, range))
        return SLUICE_OK;
    /* A binary search for a row id also ends in neighbouring batches. */
    const bool is_in_order =
        batch > 0 && batch == demand->next_batch && strcmp(file->specs[column].name, ST_FRAGMENT_ROW_ID) != 0;
    if (file->map.volume && (is_in_order || is_column_cheaper(file, column, range.length))) {
        if (!file->form.is_packed && file->map.length <= SMALL_FILE_BYTES &&
            range.length >= file->batches[batch].block.body_length / LARGE_COLUMN_PART)
            st_ranged_want(&file->map, (st_byte_range){0, file->map.length});
        else
            PF_TRY(want_all_batches(file, column, err));
    }
    PF_TRY(st_ranged_fetch(&file->map, range, err));
    demand->cost += MISS_BYTES + range.length;
    demand->next_batch = batch + 1;
    return SLUICE_OK;
}

/* The kernel's read-ahead would mostly read other batches for a lookup, and other columns for a scan. So a lookup announces its batch,
 * and a pass the rest of the column in its group. */
void fg_expect_column(st_fragment *file, uint32_t batch, uint32_t column)
{
    fg_pass *pass = &file->demands[column].pass;

    if (batch != pass->end)
        pass->first = pass->expected_end = batch;
    pass->end = batch + 1;
    if (batch < pass->expected_end)
        return;
    pass->expected_end = pass->end - pass->first < PASS_BATCHES ? pass->end : fg_group_end(file, batch);
    st_byte_range range = fg_column_range(file, batch, pass->expected_end - 1, column);
    range.length += ST_PACK_SLACK; /* the footer is longer */
    st_ranged_expect(&file->map, range);
}

/* ---- cells ---- */

typedef struct cells {
    st_fragment *file; /* that stores the column */
    uint32_t batch, column;
    const uint32_t *rows;
    uint64_t count;
} cells;

static void note_rows(const cells *wanted)
{
    fg_demand *demand = &wanted->file->demands[wanted->column];

    for (uint64_t i = 0; i < wanted->count && demand->streak < ST_FEW_ROWS; i++) {
        const uint64_t position = wanted->file->batches[wanted->batch].first_row + wanted->rows[i];
        if (position != demand->position)
            demand->streak = position - demand->position <= STREAK_GAP ? demand->streak + 1 : 0;
        demand->position = position;
    }
}

static st_byte_range locate_values(const cells *wanted)
{
    return fg_buffer_range(wanted->file, wanted->batch, fg_last_buffer(wanted->file, wanted->column));
}

/* May single values of this buffer be fetched, unless it turns out to be compressed? */
static bool has_blocks(const st_fragment *file, uint32_t column, st_byte_range values)
{
    const st_type type = file->specs[column].type;
    return file->block_sums && type != ST_STRUCT && type != ST_BOOL && values.length / 2 > ST_BLOCK;
}

static bool are_blocks_cheaper(const cells *wanted)
{
    const st_fragment *file = wanted->file;
    const st_byte_range values = locate_values(wanted);

    /* Without a volume, only what was fetched for these rows can be read. */
    return has_blocks(file, wanted->column, values) &&
           (!file->map.volume || !is_column_cheaper(file, wanted->column, values.length));
}

/* Fetches the buffers before the values, and finds out whether these are stored plain. */
static sluice_status fetch_head(const cells *wanted, bool *ret_is_plain, sluice_error *err)
{
    st_fragment *file = wanted->file;
    const bool has_codec = file->batches[wanted->batch].layout.codec != ST_ARROW_PLAIN;
    const st_byte_range mark = {locate_values(wanted).offset, has_codec ? ST_CODEC_MARK : 0};
    const uint64_t start = fg_buffer_range(file, wanted->batch, file->buffers[wanted->column]).offset;

    st_ranged_want(&file->map, st_blocks_around(fg_batches_range(file), mark));
    PF_TRY(st_ranged_fetch(&file->map, (st_byte_range){start, mark.offset - start}, err));
    PF_TRY(fg_check_blocks(file, mark, err));
    *ret_is_plain = !has_codec || pf_get_u64(file->map.data + mark.offset) == ST_CODEC_PLAIN;
    return SLUICE_OK;
}

/* Adds the other columns of the first row to the next fetch, as far as their places are known. So a row of many columns
 * takes few rounds. */
static void want_row(const cells *wanted)
{
    st_fragment *file = wanted->file;
    const uint64_t mark = file->batches[wanted->batch].layout.codec == ST_ARROW_PLAIN ? 0 : ST_CODEC_MARK;

    for (uint32_t column = 0; column < file->own_columns; column++) {
        const st_byte_range values = fg_buffer_range(file, wanted->batch, fg_last_buffer(file, column));
        const uint64_t start = fg_buffer_range(file, wanted->batch, file->buffers[column]).offset;
        const uint64_t width = st_type_width(file->specs[column].type);
        if (file->specs[column].type == ST_COMMIT_ID) /* few readers need it */
            continue;
        st_ranged_want(&file->map, (st_byte_range){start, values.offset - start});
        if (!has_blocks(file, column, values)) {
            st_ranged_want(&file->map, values);
            continue;
        }
        st_ranged_want(&file->map, st_blocks_around(fg_batches_range(file), (st_byte_range){values.offset, mark}));
        const st_byte_range value = {values.offset + mark + wanted->rows[0] * width, width};
        if (values.length == mark + file->batches[wanted->batch].rows * width)
            st_ranged_want(&file->map, st_blocks_around(fg_batches_range(file), value));
    }
}

/* The sparse column lies in the partial copy. A null has a slot too, which callers may copy. */
static st_byte_range locate_value(const cells *wanted, const st_column *sparse, uint64_t i)
{
    PF_ASSERT(wanted->rows[i] < sparse->length);
    const st_datum value = st_column_datum(sparse, wanted->rows[i]);
    return (st_byte_range){(uint64_t)((const uint8_t *)value.bytes - st_partial_data(wanted->file->map.partial)),
                           value.length};
}

static sluice_status fetch_values(const cells *wanted, const st_column *sparse, sluice_error *err)
{
    st_fragment *file = wanted->file;
    bool misses = false;

    for (uint64_t i = 0; i < wanted->count; i++) {
        const st_byte_range blocks = st_blocks_around(fg_batches_range(file), locate_value(wanted, sparse, i));
        if (!st_ranged_has(&file->map, blocks)) {
            st_ranged_want(&file->map, blocks);
            misses = true;
        }
    }
    for (uint64_t i = 0; i < wanted->count; i++)
        PF_TRY(fg_check_blocks(file, locate_value(wanted, sparse, i), err));
    file->demands[wanted->column].cost += misses ? MISS_BYTES : 0;
    return SLUICE_OK;
}

/* *ret_done is false if the column must be read whole. Any fetch may end the partial copy, and with it the sparse column. */
static sluice_status read_sparse(st_fragment *fragment, cells wanted, bool *ret_done, sluice_error *err)
{
    const uint32_t column = wanted.column;
    const size_t at = (size_t)wanted.batch * fragment->columns + column;

    *ret_done = false;
    PF_TRY(fg_resolve_column(&wanted.file, wanted.batch, &wanted.column, err));
    if (st_ranged_has(&wanted.file->map, locate_values(&wanted)))
        return SLUICE_OK;
    note_rows(&wanted);
    if (!fragment->states[at].is_sparse && wanted.count > 0 &&
        ++wanted.file->batches[wanted.batch].missed_columns == ROW_COLUMNS)
        want_row(&wanted);
    if (!are_blocks_cheaper(&wanted))
        return SLUICE_OK;
    if (!fragment->states[at].is_sparse) {
        bool is_plain = false;
        PF_TRY(fetch_head(&wanted, &is_plain, err));
        if (!is_plain)
            return SLUICE_OK;
        PF_TRY(fg_cache_column(fragment, wanted.batch, column, 1, err));
    }
    if (wanted.file->map.is_partial)
        PF_TRY(fetch_values(&wanted, &fragment->cache[at], err));
    *ret_done = wanted.file->map.is_partial;
    return SLUICE_OK;
}

/* *ret_done is false if the column must be read whole. */
static sluice_status read_few_rows(st_fragment *fragment, const fg_cells *few, st_column *ret_column, bool *ret_done,
                                   sluice_error *err)
{
    const size_t at = (size_t)few->batch * fragment->columns + few->column;
    fg_outcome outcome = FG_NOT_PACKED;

    PF_TRY(fg_read_slice(fragment, few, ret_column, &outcome, err));
    if (outcome == FG_READ_WHOLE && few->room) { /* the value is too long for the room, but still cheaper alone */
        const fg_cells without_room = {few->batch, few->column, few->rows, few->count, NULL};
        PF_TRY(fg_read_slice(fragment, &without_room, ret_column, &outcome, err));
    }
    *ret_done = outcome == FG_SLICED;
    if (outcome != FG_NOT_PACKED) {
        fragment->states[at].is_sparse = *ret_done;
        return SLUICE_OK;
    }
    if (fragment->mode != ST_FETCH_WHOLE)
        PF_TRY(read_sparse(fragment, (cells){fragment, few->batch, few->column, few->rows, few->count}, ret_done, err));
    if (!*ret_done)
        PF_TRY(fg_read_by_blocks(fragment, few->batch, few->column, few->rows, few->count, ret_done, err));
    *ret_column = fragment->cache[at];
    return SLUICE_OK;
}

static inline sluice_status read_cells(st_fragment *fragment, const fg_cells *wanted, st_column *ret_column,
                                       sluice_error *err)
{
    const uint32_t batch = wanted->batch, column = wanted->column;
    const size_t at = (size_t)batch * fragment->columns + column;
    const bool are_few = wanted->rows && wanted->count <= ST_FEW_ROWS;
    bool done = false;

    PF_ASSERT(column < fragment->columns);
    if (SLUICE_FAILPOINTS && fragment->masked)
        return fg_read_masked(fragment, batch, column, are_few ? wanted->rows : NULL, wanted->count, ret_column, err);
    if (batch < fragment->batch_count && fragment->states[at].ready) {
        *ret_column = fragment->cache[at];
        return SLUICE_OK;
    }
    if (batch < fragment->batch_count && are_few && !fragment->copy)
        PF_TRY(read_few_rows(fragment, wanted, ret_column, &done, err));
    return done ? SLUICE_OK : st_fragment_column(fragment, batch, column, ret_column, err);
}

sluice_status st_fragment_cells(st_fragment *fragment, uint32_t batch, uint32_t column, const uint32_t *rows,
                                uint64_t count, st_column *ret_column, sluice_error *err)
{
    return read_cells(fragment, &(fg_cells){batch, column, rows, count, NULL}, ret_column, err);
}

sluice_status st_fragment_cell_in(st_fragment *fragment, uint32_t batch, uint32_t column, uint64_t row,
                                  st_cell_room *room, st_column *ret_column, sluice_error *err)
{
    const uint32_t only = (uint32_t)row;
    return read_cells(fragment, &(fg_cells){batch, column, row == ST_EVERY_ROW ? NULL : &only, 1, room}, ret_column,
                      err);
}

static sluice_status expect_row_in(st_fragment *file, uint32_t batch, uint32_t row, sluice_error *err)
{
    if (!file->map.is_partial)
        return SLUICE_OK;
    if (!file->form.is_packed) {
        const st_byte_range range = st_fragment_batch_range(file, batch);
        if (range.length <= SMALL_BATCH_BYTES || range.length / file->batches[batch].rows <= NARROW_ROW_BYTES)
            return st_ranged_fetch(&file->map, range, err);
    }
    PF_TRY(fg_decode_batch(file, batch, err));
    want_row(&(cells){.file = file, .batch = batch, .rows = &row, .count = 1});
    return SLUICE_OK;
}

sluice_status st_fragment_expect_row(st_fragment *fragment, uint32_t batch, uint64_t row, sluice_error *err)
{
    if (fragment->mode == ST_FETCH_WHOLE || batch >= fragment->batch_count)
        return SLUICE_OK;
    for (uint32_t i = 0; i < fg_lender_count(fragment); i++) {
        PF_TRY(fg_lender_open(fragment, i, err));
        PF_TRY(expect_row_in(fragment->thin->lenders[i], batch, (uint32_t)row, err));
    }
    return expect_row_in(fragment, batch, (uint32_t)row, err);
}

sluice_status st_fragment_is_null(st_fragment *fragment, uint64_t position, uint32_t column, bool *ret_is_null,
                                  sluice_error *err)
{
    st_fragment *file = fragment;
    uint32_t batch = 0, stored = column;
    uint64_t row = 0;
    st_column values;

    PF_ASSERT(position < fragment->rows && column < fragment->columns);
    st_fragment_locate(fragment, position, &batch, &row);
    PF_TRY(fg_resolve_column(&file, batch, &stored, err));
    *ret_is_null = false;
    if (file->batches[batch].layout.nodes[file->nodes[stored]].nulls == 0)
        return SLUICE_OK;
    PF_TRY(st_fragment_cell(fragment, batch, column, row, &values, err));
    *ret_is_null = st_column_is_null(&values, row);
    return SLUICE_OK;
}

bool st_fragment_is_sparse(const st_fragment *fragment, uint32_t batch, uint32_t column)
{
    PF_ASSERT(batch < fragment->batch_count && column < fragment->columns);
    return fragment->states[(size_t)batch * fragment->columns + column].is_sparse;
}

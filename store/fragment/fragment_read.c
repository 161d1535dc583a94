/*
 * Reading fragments: opened by their footer, read column by column.
 *
 * Opening touches the end of the file only: size, the footer against the digest that the edit holds, and that all parts
 * which the footer names follow each other without gaps. A batch's message is checked and decoded when its first column
 * is asked for, a buffer when its own column is, in fg_check_buffers(), which every way to its bytes goes through; the column is
 * then kept. Single rows are checked by their blocks instead (fragment_blocks.c). Bytes behind a right digest may still be
 * anything: all that is relied on is checked once more as structure.
 * A lender (borrows.h) is opened when the first of its columns is read.
 */
#include "platform/bytes.h"
#include "store/bucket/bucket.h"
#include "store/fragment/attached.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/fragment_impl.h"
#include "store/fragment/unpacked.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define TAIL (4u + ST_IPC_MAGIC_LENGTH) /* behind the footer: its length and the magic */

#define LARGE_BUDGET    (UINT64_C(512) << 20)
#define EVICTIONS_MAX   3u
#define PLAIN_BYTES_MAX (UINT64_C(1) << 40) /* a footer that claims more is not believed, so sums cannot overflow */

/* Gives an error from below the file's name; `inner` is what was said there. */
static sluice_status blame(const st_fragment *fragment, sluice_status status, const sluice_error *inner,
                           sluice_error *err)
{
    if (status == SLUICE_CORRUPT)
        return st_sealed_damaged(err, fragment->path, "%s", inner->message);
    if (status != SLUICE_OK && err)
        *err = *inner;
    return status;
}

/* ---- opening ---- */

bool fg_has_magic(const uint8_t *bytes)
{
    return memcmp(bytes, ST_IPC_MAGIC, ST_IPC_MAGIC_LENGTH) == 0 ||
           memcmp(bytes, ST_FRAGMENT_PACKED_MAGIC, ST_IPC_MAGIC_LENGTH) == 0;
}

static sluice_status find_footer(st_fragment *fragment, const st_fragment_info *info, const uint8_t **ret_footer,
                                 uint32_t *ret_length, sluice_error *err)
{
    const uint8_t *data = fragment->map.data;
    uint64_t size = fragment->map.length;

    if (size < ST_IPC_FILE_START + TAIL || !fg_has_magic(data + size - ST_IPC_MAGIC_LENGTH))
        return st_sealed_damaged(err, fragment->path, "it does not end as a fragment");
    *ret_length = pf_get_u32(data + size - TAIL);
    if (*ret_length > size - TAIL - ST_IPC_FILE_START)
        return st_sealed_damaged(err, fragment->path, "its footer has no valid length");
    fragment->footer_at = size - TAIL - *ret_length;
    const uint64_t marker_at = fragment->footer_at - ST_IPC_PREFIX;
    PF_TRY(st_ranged_fetch(&fragment->map, (st_byte_range){marker_at, size - marker_at}, err));
    if (size - marker_at > fg_guess_footer(info))
        st_ranged_expect(&fragment->map, (st_byte_range){marker_at, size - marker_at});
    *ret_footer = fragment->map.data + fragment->footer_at;
    pf_sha256 digest = pf_sha256_of(*ret_footer, *ret_length);
    if (!pf_sha256_equal(&digest, &info->footer))
        return st_sealed_damaged(err, fragment->path, "its footer is not the one that was written");
    return SLUICE_OK;
}

static bool text_is(const st_arrow_pairs *pairs, const char *key, const char *expected)
{
    uint32_t length;
    const char *value = st_arrow_pairs_find(pairs, key, &length);
    return value && length == strlen(expected) && memcmp(value, expected, length) == 0;
}

static bool is_thin(const st_arrow_footer *footer)
{
    return text_is(&footer->schema.metadata, ST_FRAGMENT_KEY_FORM, ST_THIN_FORMAT);
}

static sluice_status check_identity(const st_fragment *fragment, const st_arrow_footer *footer, uint64_t table,
                                    sluice_error *err)
{
    char text[24];

    (void)snprintf(text, sizeof text, "%" PRIu64, table);
    if (!text_is(&footer->schema.metadata, ST_FRAGMENT_KEY_FORM, ST_FRAGMENT_FORMAT) && !is_thin(footer))
        return pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "%s is not a fragment of a known version", fragment->path);
    if (!text_is(&footer->schema.metadata, ST_FRAGMENT_KEY_TABLE, text))
        return st_sealed_damaged(err, fragment->path, "it belongs to another table");
    if (footer->dictionary_count)
        return st_sealed_damaged(err, fragment->path, "it has dictionaries");
    return SLUICE_OK;
}

/* After the specs are set. */
static sluice_status index_columns(st_fragment *fragment, sluice_error *err)
{
    uint32_t node = 0;

    fragment->own_columns = fragment->columns;
    fragment->nodes = calloc((size_t)fragment->columns + 1, sizeof *fragment->nodes);
    fragment->buffers = calloc((size_t)fragment->columns + 1, sizeof *fragment->buffers);
    if (!fragment->nodes || !fragment->buffers)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < fragment->columns; i++) {
        uint32_t nodes, buffers;
        st_ipc_count(&fragment->specs[i], &nodes, &buffers);
        fragment->nodes[i] = node;
        fragment->buffers[i] = fragment->buffers_per_batch;
        node += nodes;
        fragment->buffers_per_batch += buffers;
    }
    return SLUICE_OK;
}

static sluice_status take_columns(st_fragment *fragment, const st_arrow_footer *footer, sluice_error *err)
{
    sluice_error inner = {0};
    sluice_status status = st_arrow_specs_from_schema(&footer->schema, &fragment->specs, &fragment->columns, &inner);
    return status == SLUICE_OK ? index_columns(fragment, err) : blame(fragment, status, &inner, err);
}

static sluice_status take_bounds(const st_fragment *fragment, const st_arrow_footer *footer, const char *key,
                                 uint32_t columns, st_bounds **ret_bounds, sluice_error *err)
{
    uint32_t length;
    const char *text = st_arrow_pairs_find(&footer->metadata, key, &length);
    const uint64_t count = (uint64_t)fragment->batch_count * columns;

    if (text && count <= length && !(*ret_bounds = calloc(count + 1, sizeof **ret_bounds)))
        return pf_fail_memory(err);
    if (text && (count > length || !st_bounds_parse(text, length, *ret_bounds, count)))
        return st_sealed_damaged(err, fragment->path, "the bounds of its batches are malformed");
    return SLUICE_OK;
}

/* After the batches and columns are known. */
static sluice_status take_id_ranges(st_fragment *fragment, const st_arrow_pairs *pairs, sluice_error *err)
{
    uint32_t length;
    const char *text = st_arrow_pairs_find(pairs, ST_ID_RANGES_KEY, &length);
    if (!text)
        return SLUICE_OK;
    const int column = st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID);
    if (column < 0 || fragment->specs[column].type != ST_ROW_ID)
        return st_sealed_damaged(err, fragment->path, "it lists row ids, but has no column of them");
    fragment->id_column = (uint32_t)column;
    PF_ERROR(inner);
    const sluice_status status = st_id_ranges_parse(text, length, fragment->rows, &fragment->id_ranges, &inner);
    return blame(fragment, status, &inner, err);
}

/* An unknown setting counts as none, since no answer depends on it. */
static void take_form(st_fragment *fragment, const st_arrow_pairs *pairs)
{
    uint32_t length;
    const char *text = st_arrow_pairs_find(pairs, ST_FRAGMENT_KEY_COMPRESSION, &length);

    if (text_is(pairs, ST_FRAGMENT_KEY_COMPRESSION, ST_FRAGMENT_OFF))
        fragment->form.compression = ST_COMPRESSION_OFF;
    else if (text_is(pairs, ST_FRAGMENT_KEY_COMPRESSION, ST_FRAGMENT_DECLINED))
        fragment->form.compression = ST_COMPRESSION_EAGER;
    else if (text && strncmp(text, ST_FRAGMENT_ON, strlen(ST_FRAGMENT_ON)) == 0)
        fragment->form =
            (st_fragment_form){ST_COMPRESSION_ON, .plain_bytes = strtoull(text + strlen(ST_FRAGMENT_ON), NULL, 10)};
    text = st_arrow_pairs_find(pairs, ST_FRAGMENT_KEY_PACKED, &length);
    fragment->form.is_packed = text && !fragment->copy;
    if (text)
        fragment->form.plain_bytes = strtoull(text, NULL, 10);
}

static bool has_same_schema(const st_fragment *fragment, const st_fragment *like)
{
    if (!like || !like->copy || !fragment->copy || like->batch_count == 0)
        return false;
    uint64_t end =
        is_row_block(like) ? st_row_block_schema_length(like->copy, like->map.length) : like->batches[0].block.offset;
    return end <= fragment->map.length && memcmp(fragment->copy, like->copy, (size_t)end) == 0;
}

static void share_columns(st_fragment *fragment, st_fragment *like)
{
    fragment->like = like->like ? like->like : like;
    st_fragment_hold(fragment->like);
    fragment->specs = like->specs;
    fragment->nodes = like->nodes;
    fragment->buffers = like->buffers;
    fragment->slots = like->slots;
    fragment->slot_mask = like->slot_mask;
    fragment->columns = fragment->own_columns = like->columns;
    fragment->buffers_per_batch = like->buffers_per_batch;
}

static sluice_status open_mapped(st_fragment *fragment, uint64_t table, const st_fragment_info *info, st_fragment *like,
                                 sluice_error *err)
{
    st_arrow_footer footer = {0};
    sluice_error inner = {0};
    sluice_status status;
    const uint8_t *bytes = NULL;
    uint32_t length = 0;

    PF_TRY(find_footer(fragment, info, &bytes, &length, err));
    bool shares = has_same_schema(fragment, like);
    status = shares ? st_arrow_decode_footer_blocks(bytes, length, &footer, &inner)
                    : st_arrow_decode_footer(bytes, length, &footer, &inner);
    if (status != SLUICE_OK)
        return blame(fragment, status, &inner, err);
    if (shares) {
        share_columns(fragment, like);
    } else {
        PF_GOTO(status, done, check_identity(fragment, &footer, table, err));
        PF_GOTO(status, done, take_columns(fragment, &footer, err));
    }
    take_form(fragment, &footer.metadata);
    PF_GOTO(status, done, fg_take_batches(fragment, &footer, err));
    PF_GOTO(status, done, take_bounds(fragment, &footer, ST_BOUNDS_KEY, fragment->own_columns, &fragment->bounds, err));
    if (!shares && is_thin(&footer) && !info->as_lender) {
        PF_GOTO(status, done, fg_thin_parse(fragment, &footer.metadata, table, err));
        PF_GOTO(status, done,
                take_bounds(fragment, &footer, ST_THIN_KEY_BOUNDS, fragment->thin->footer.column_count,
                            &fragment->thin->bounds, err));
    }
    PF_GOTO(status, done, fg_codings_parse(fragment, &footer.metadata, table, err));
    PF_GOTO(status, done, take_id_ranges(fragment, &footer.metadata, err));
    PF_GOTO(status, done, fg_blocks_prepare(fragment, &footer.metadata, err));
    if (fragment->map.is_partial || fragment->form.is_packed)
        status = PF_NEW(fragment->demands, fragment->own_columns, err);
done:
    st_arrow_footer_free(&footer);
    return status;
}

static sluice_status decode_row_block(st_fragment *fragment, uint64_t rows, st_fragment *like, sluice_error *err)
{
    if (has_same_schema(fragment, like)) {
        share_columns(fragment, like);
    } else {
        PF_TRY(st_row_block_specs(fragment->copy, fragment->map.length, &fragment->specs, &fragment->columns, err));
        PF_TRY(index_columns(fragment, err));
    }
    fragment->batches = malloc(sizeof *fragment->batches);
    if (!fragment->batches)
        return pf_fail_memory(err);
    fragment->batches[0] = (stored_batch){.block.body_length = fragment->map.length, .rows = rows, .decoded = true};
    fragment->batch_count = 1;
    fragment->rows = rows;
    return st_row_block_layout(fragment->copy, fragment->map.length, fragment->specs, fragment->columns, rows,
                               &fragment->batches[0].layout, err);
}

static sluice_status finish_opening(st_fragment *fragment, const st_fragment_info *info, sluice_error *err)
{
    size_t columns;
    bool explicit_ids = st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID) >= 0 &&
                        st_fragment_find_name(fragment, ST_FRAGMENT_COMMIT) >= 0;
    if (fragment->rows != info->rows || (explicit_ids != info->explicit_ids && !info->as_lender))
        return st_sealed_damaged(err, fragment->path, "it contradicts the edit");
    if (!pf_mul_size(fragment->batch_count, fragment->columns, &columns))
        return pf_fail_memory(err);
    if (!fragment->like)
        PF_TRY(fg_index_properties(fragment, err));
    fragment->cache = calloc(columns + 1, sizeof *fragment->cache);
    fragment->states = calloc(columns + 1, sizeof *fragment->states);
    return fragment->cache && fragment->states ? fg_masks_prepare(fragment, err) : pf_fail_memory(err);
}

/* The bytes of an attached fragment, copied to where buffers are aligned. */
static sluice_status map_content(st_fragment *fragment, const st_fragment_info *info, sluice_error *err)
{
    size_t room;
    if (!info->content || !pf_add_size((size_t)info->bytes, ST_COLUMN_ALIGNMENT, &room))
        return st_sealed_damaged(err, fragment->path, "its bytes are not available");
    fragment->copy = aligned_alloc(ST_COLUMN_ALIGNMENT, room & ~(size_t)(ST_COLUMN_ALIGNMENT - 1));
    if (!fragment->copy)
        return pf_fail_memory(err);
    memcpy(fragment->copy, info->content, (size_t)info->bytes);
    fragment->map = (st_ranged){.data = fragment->copy, .length = info->bytes, .path = fragment->path};
    return SLUICE_OK;
}

static sluice_status map_and_open(pf_volume *volume, uint64_t table, const st_fragment_info *info, st_fragment *like,
                                  st_fragment *fragment, sluice_error *err)
{
    if (info->attached)
        PF_TRY(map_content(fragment, info, err));
    else
        PF_TRY(st_ranged_open(volume, fragment->path, info->bytes, fragment->mode, fg_guess_footer(info),
                              &fragment->map, err));
    PF_TRY(is_row_block(fragment) ? decode_row_block(fragment, info->rows, like, err)
                                  : open_mapped(fragment, table, info, like, err));
    return finish_opening(fragment, info, err);
}

static sluice_status open_at(pf_volume *volume, const char *path, uint64_t table, const st_fragment_info *info,
                             st_fragment *like, st_fetch mode, st_fragment **ret_fragment, sluice_error *err)
{
    sluice_status status;
    st_fragment *fragment = calloc(1, sizeof *fragment);

    *ret_fragment = NULL;
    if (!fragment)
        return pf_fail_memory(err);
    memcpy(fragment->path, path, strnlen(path, sizeof fragment->path - 1));
    fragment->mode = !info->attached && st_is_bucket(volume) ? mode : ST_FETCH_WHOLE;
    status = map_and_open(volume, table, info, like, fragment, err);
    if (status == SLUICE_OK)
        *ret_fragment = fragment;
    else
        st_fragment_close(fragment);
    return status;
}

sluice_status st_fragment_open_partial(st_partial *partial, const char *path, uint64_t table,
                                       const st_fragment_info *info, st_fragment **ret_fragment, sluice_error *err)
{
    st_fragment *fragment = calloc(1, sizeof *fragment);

    *ret_fragment = NULL;
    if (!fragment) {
        st_partial_close(partial);
        return pf_fail_memory(err);
    }
    memcpy(fragment->path, path, strnlen(path, sizeof fragment->path - 1));
    fragment->mode = ST_FETCH_ON_DEMAND;
    fragment->map = st_ranged_adopt(partial, fragment->path, info->bytes);
    sluice_status status = open_mapped(fragment, table, info, NULL, err);
    if (status == SLUICE_OK)
        status = finish_opening(fragment, info, err);
    if (status == SLUICE_OK)
        *ret_fragment = fragment;
    else
        st_fragment_close(fragment);
    return status;
}

void st_fragment_set_volume(st_fragment *fragment, pf_volume *volume)
{
    fragment->map.volume = fragment->copy ? NULL : volume;
    for (uint32_t i = 0; i < fg_lender_count(fragment); i++)
        if (fragment->thin->lenders[i])
            fragment->thin->lenders[i]->map.volume = volume;
}

sluice_status st_fragment_open_at(pf_volume *volume, const char *path, uint64_t table, const st_fragment_info *info,
                                  st_fragment **ret_fragment, sluice_error *err)
{
    return open_at(volume, path, table, info, NULL, ST_FETCH_WHOLE, ret_fragment, err);
}

sluice_status st_fragment_open_like(pf_volume *volume, uint64_t table, const st_fragment_info *info, st_fragment *like,
                                    st_fetch mode, st_fragment **ret_fragment, sluice_error *err)
{
    char path[ST_PATH_MAX];

    *ret_fragment = NULL;
    PF_TRY(st_sealed_path(table, info->attached ? ST_FRAGMENT_ATTACHED : ST_FRAGMENT_FOLDER, info->name, path, err));
    sluice_status status;
    do
        status = open_at(volume, path, table, info, like, mode, ret_fragment, err);
    while (st_sealed_retry(volume, path, status, err));
    return status;
}

sluice_status st_fragment_open(pf_volume *volume, uint64_t table, const st_fragment_info *info,
                               st_fragment **ret_fragment, sluice_error *err)
{
    return st_fragment_open_like(volume, table, info, NULL, ST_FETCH_WHOLE, ret_fragment, err);
}

sluice_status fg_lender_open(st_fragment *fragment, uint32_t lender, sluice_error *err)
{
    st_fragment *file = NULL;

    if (fragment->thin->lenders[lender])
        return SLUICE_OK;
    if (!fragment->map.volume) /* as for a column that a partial copy lacks */
        return pf_fail(err, SLUICE_CORRUPT, "a lender of %s cannot be opened on this thread", fragment->path);
    const st_fragment_info info = fg_lender_info(fragment, lender);
    PF_TRY(st_fragment_open_like(fragment->map.volume, fragment->thin->table, &info, NULL, fragment->mode, &file, err));
    const sluice_status status = fg_lender_bind(fragment, lender, file, err);
    if (status != SLUICE_OK)
        st_fragment_close(file);
    return status;
}

void st_fragment_hold(st_fragment *fragment)
{
    (void)__atomic_add_fetch(&fragment->holds, 1, __ATOMIC_RELAXED);
}

uint64_t st_fragment_unpacked(const st_fragment *fragment)
{
    const uint64_t spilled = fragment->spilled.capacity * sizeof(void *); /* not 0 once it has spilled */
    return fragment->owned.unpacked + fragment->slices.owned.unpacked + spilled;
}

bool st_fragment_may_be_kept(const st_fragment *fragment)
{
    return fragment->spilled.capacity == 0 && (st_fragment_unpacked(fragment) == 0 || !st_unpacked_is_over_budget());
}

bool st_fragment_is_shared(const st_fragment *fragment)
{
    return __atomic_load_n(&fragment->holds, __ATOMIC_ACQUIRE) > 0;
}

static void drop_unpacked(st_fragment *fragment, bool evicts, bool is_in_use)
{
    const size_t columns = fragment->columns;

    fragment->is_streamed = true;
    if (is_in_use || fragment->owned.unpacked + fragment->slices.owned.unpacked == 0)
        return;
    fg_drop_slices(fragment);
    fg_release_memory(fragment, &fragment->owned);
    fg_end_lease(fragment);
    for (size_t i = fragment->owned_first * columns; i < fragment->owned_end * columns; i++) {
        column_state *state = &fragment->states[i];
        if (state->is_owned)
            *state = (column_state){.evictions = (uint8_t)(state->evictions + (evicts && state->ready))};
    }
    fragment->owned_first = fragment->owned_end = 0;
}

void st_fragment_drop_unpacked(st_fragment *fragment)
{
    drop_unpacked(fragment, false, st_fragment_is_shared(fragment));
}

void st_fragment_force_drop_unpacked(st_fragment *fragment)
{
    drop_unpacked(fragment, false, false);
}

void st_fragment_evict_unpacked(st_fragment *fragment)
{
    drop_unpacked(fragment, true, st_fragment_is_shared(fragment));
}

void st_fragment_close(st_fragment *fragment)
{
    if (!fragment || __atomic_fetch_sub(&fragment->holds, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    for (uint32_t i = 0; i < fg_lender_count(fragment); i++)
        st_fragment_close(fragment->thin->lenders[i]);
    fg_thin_free(fragment->thin);
    fg_packed_free(fragment);
    if (fragment->like) {
        st_fragment_close(fragment->like);
    } else {
        for (uint32_t i = 0; i < fragment->columns; i++)
            st_column_spec_free(&fragment->specs[i]);
        free(fragment->specs);
        free(fragment->nodes);
        free(fragment->buffers);
        free(fragment->slots);
    }
    for (uint32_t i = 0; i < fragment->batch_count; i++)
        st_arrow_batch_free(&fragment->batches[i].layout); /* a zeroed one, unless decoded */
    free(fragment->batches);
    free(fragment->messages);
    free(fragment->checksums);
    free(fragment->bounds);
    PF_ARRAY_FREE(&fragment->id_ranges);
    free(fragment->cache);
    free(fragment->states);
    fg_release_memory(fragment, &fragment->owned);
    fg_end_lease(fragment);
    st_ipc_owned_free(&fragment->spilled);
    free(fragment->block_sums);
    free(fragment->checked_blocks);
    free(fragment->demands);
    fg_masks_free(fragment);
    free(fragment->copy);
    st_ranged_close(&fragment->map);
    free(fragment);
}

/* ---- what is in it ---- */

uint32_t st_fragment_batches(const st_fragment *fragment)
{
    return fragment->batch_count;
}

uint64_t st_fragment_batch_rows(const st_fragment *fragment, uint32_t batch)
{
    PF_ASSERT(batch < fragment->batch_count);
    return fragment->batches[batch].rows;
}

st_bounds st_fragment_bounds(const st_fragment *fragment, uint32_t batch, uint32_t column)
{
    PF_ASSERT(batch < fragment->batch_count && column < fragment->columns);
    const size_t own = fragment->own_columns;
    if (column >= own && fragment->thin->bounds)
        return fragment->thin->bounds[batch * (fragment->columns - own) + column - own];
    return column < own && fragment->bounds ? fragment->bounds[batch * own + column] : (st_bounds){0, ST_RANK_MAX};
}

bool st_fragment_find_listed_id(const st_fragment *fragment, uint64_t position, uint64_t *ret_id)
{
    if (fragment->id_ranges.count == 0 || position >= fragment->rows)
        return false;
    st_id_ranges_fill(&fragment->id_ranges, position, 1, ret_id);
    return true;
}

uint32_t st_fragment_columns(const st_fragment *fragment)
{
    return fragment->columns;
}

const st_column_spec *st_fragment_spec(const st_fragment *fragment, uint32_t column)
{
    PF_ASSERT(column < fragment->columns);
    return &fragment->specs[column];
}

void st_fragment_locate(const st_fragment *fragment, uint64_t position, uint32_t *ret_batch, uint64_t *ret_row)
{
    uint32_t low = 0, high = fragment->batch_count;

    if (position >= fragment->rows) {
        *ret_batch = UINT32_MAX;
        *ret_row = 0;
        return;
    }
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        if (fragment->batches[middle].first_row <= position)
            low = middle;
        else
            high = middle;
    }
    *ret_batch = low;
    *ret_row = position - fragment->batches[low].first_row;
}

/* ---- batches ---- */

/* Full batches of fixed-width columns have equal messages, so a partial copy needs only the first. */
st_byte_range st_fragment_message_range(const st_fragment *fragment, uint32_t batch)
{
    PF_ASSERT(batch < fragment->batch_count && !fragment->form.is_packed);
    const st_arrow_block *own = &fragment->batches[batch].block, *first = &fragment->batches[0].block;
    bool repeats = !st_ranged_has(&fragment->map, (st_byte_range){own->offset, own->metadata_length}) &&
                   own->metadata_length == first->metadata_length &&
                   pf_xxh128_equal(fragment->messages[batch + 1], fragment->messages[1]);

    return (st_byte_range){repeats ? first->offset : own->offset, own->metadata_length};
}

sluice_status fg_check_message(st_fragment *fragment, uint32_t number, uint64_t at, uint64_t length, sluice_error *err)
{
    bool intact = false;

    PF_TRY(st_ranged_check(&fragment->map, (st_byte_range){at, length},
                           (st_checksum){.digest = fragment->messages[number]}, &intact, err));
    if (!intact)
        return st_sealed_damaged(err, fragment->path, "message %u is not what was written", number);
    return SLUICE_OK;
}

/* Buffers follow each other, each at the next multiple of 64, and fill the body: so padding is all that is between
 * them. */
static bool layout_is_dense(const st_arrow_batch *layout, uint64_t body_length)
{
    uint64_t expected = 0;
    for (uint32_t i = 0; i < layout->buffer_count; i++) {
        if (layout->buffers[i].offset != expected)
            return false;
        expected = layout->buffers[i].offset + layout->buffers[i].length;
        expected = (expected + ST_IPC_ALIGNMENT - 1) & ~(uint64_t)(ST_IPC_ALIGNMENT - 1);
    }
    return expected == body_length;
}

static sluice_status decode_layout(const st_fragment *fragment, const stored_batch *in, const uint8_t *bytes,
                                   st_arrow_message *message, sluice_error *err)
{
    uint32_t length;

    PF_TRY(st_ipc_parse_prefix(bytes, &length, err));
    if (length != in->block.metadata_length - ST_IPC_PREFIX)
        return pf_fail(err, SLUICE_CORRUPT, "a message's length does not match the footer");
    PF_TRY(st_arrow_decode_message(bytes + ST_IPC_PREFIX, length, message, err));
    if (message->header != ST_ARROW_RECORD_BATCH || message->body_length != in->block.body_length ||
        message->batch.length != in->rows)
        return pf_fail(err, SLUICE_CORRUPT, "a batch does not match the footer");
    PF_TRY(st_ipc_check_batch(&message->batch, in->block.body_length, fragment->specs, fragment->own_columns, err));
    if (!layout_is_dense(&message->batch, in->block.body_length))
        return pf_fail(err, SLUICE_CORRUPT, "the buffers of a batch leave gaps");
    return SLUICE_OK;
}

/* Checks and decodes the message of a batch, once. */
sluice_status fg_decode_batch(st_fragment *fragment, uint32_t number, sluice_error *err)
{
    stored_batch *in = &fragment->batches[number];
    st_arrow_message message = {0};
    PF_ERROR(inner);

    if (in->decoded)
        return SLUICE_OK;
    const st_byte_range range = st_fragment_message_range(fragment, number);
    pf_buffer computed = {0};
    if (!st_ranged_has(&fragment->map, range))
        PF_TRY(fg_compute_message(fragment, number, &computed, err));
    st_ranged_expect(&fragment->map, range);
    if (!computed.data)
        PF_TRY(fg_check_message(fragment, number + 1, range.offset, range.length, err));
    const sluice_status status = decode_layout(
        fragment, in, computed.data ? computed.data : fragment->map.data + range.offset, &message, &inner);
    pf_buffer_free(&computed);
    if (status == SLUICE_OK) {
        in->layout = message.batch;
        in->decoded = true;
        message.batch = (st_arrow_batch){0};
    }
    st_arrow_message_free(&message);
    return blame(fragment, status, &inner, err);
}

sluice_status st_fragment_column_range(st_fragment *fragment, uint32_t batch, uint32_t column, st_byte_range *ret_range,
                                       sluice_error *err)
{
    PF_ASSERT(batch < fragment->batch_count && column < fragment->own_columns);
    PF_TRY(fg_decode_batch(fragment, batch, err));
    *ret_range = fg_column_range(fragment, batch, batch, column);
    return SLUICE_OK;
}

st_byte_range st_fragment_batch_range(const st_fragment *fragment, uint32_t batch)
{
    PF_ASSERT(batch < fragment->batch_count && !fragment->form.is_packed);
    const st_arrow_block *block = &fragment->batches[batch].block;
    return (st_byte_range){block->offset, block->metadata_length + block->body_length};
}

const st_fragment_form *st_fragment_recorded_form(const st_fragment *fragment)
{
    return &fragment->form;
}

sluice_status st_fragment_get_form(st_fragment *fragment, st_fragment_form *ret_form, sluice_error *err)
{
    *ret_form = fragment->form;
    if (ret_form->plain_bytes < fragment->map.length || ret_form->plain_bytes > PLAIN_BYTES_MAX)
        ret_form->plain_bytes = fragment->map.length;
    if (fragment->thin) {
        ret_form->plain_bytes += fragment->thin->footer.plain_bytes;
        ret_form->has_large_batches = fragment->thin->footer.has_large_batches;
    }
    if (fragment->thin || fg_records_form(fragment) || fragment->batch_count == 0)
        return SLUICE_OK;
    PF_TRY(fg_decode_batch(fragment, 0, err)); /* releases up to 0.4.0 record no setting */
    if (fragment->batches[0].layout.codec == ST_ARROW_ZSTD)
        *ret_form = (st_fragment_form){ST_COMPRESSION_ON, fragment->map.length,
                                       .has_large_batches = fragment->rows > ST_COMPRESSED_BATCH_ROWS};
    return SLUICE_OK;
}

uint64_t st_fragment_memory(const st_fragment *fragment)
{
    uint64_t column = sizeof(st_column) + sizeof(column_state) + sizeof(st_bounds),
             buffer = sizeof(pf_xxh128) + 2 * sizeof(st_arrow_buffer);
    uint64_t batch = sizeof(stored_batch) + fragment->columns * column + fragment->buffers_per_batch * buffer;
    uint64_t file =
        sizeof *fragment + fragment->columns * (sizeof(st_column_spec) + 80) + fragment->batch_count * batch;

    return file * (1 + fg_lender_count(fragment)) + fragment->id_ranges.count * sizeof(st_id_range);
}

/* ---- columns ---- */

sluice_status fg_check_buffers(st_fragment *file, uint32_t batch, uint32_t first, uint32_t end, sluice_error *err)
{
    for (uint32_t i = first; i < end; i++) {
        const st_checksum expected = {.digest = file->checksums[(size_t)batch * file->buffers_per_batch + i]};
        const st_byte_range range = fg_buffer_range(file, batch, i);
        bool intact = fg_blocks_are_checked(file, range);
        if (!intact)
            PF_TRY(st_ranged_check(&file->map, range, expected, &intact, err));
        if (!intact)
            return st_sealed_damaged(err, file->path, "buffer %u of batch %u is not what was written", i, batch);
    }
    return SLUICE_OK;
}

sluice_status fg_resolve_column(st_fragment **file, uint32_t batch, uint32_t *column, sluice_error *err)
{
    if (*column >= (*file)->own_columns) {
        const fg_origin *origin = &(*file)->thin->origins[*column - (*file)->own_columns];
        PF_TRY(fg_lender_open(*file, origin->lender, err));
        *file = (*file)->thin->lenders[origin->lender];
        *column = origin->column;
    }
    return fg_decode_batch(*file, batch, err);
}

static sluice_status read_column(st_fragment *fragment, uint32_t number, uint32_t column, uint32_t skipped,
                                 st_ipc_owned *owned, st_column *ret_column, sluice_error *err)
{
    PF_TRY(fg_resolve_column(&fragment, number, &column, err));
    if (fg_is_packed(fragment, number, column))
        return fg_decode_packed(fragment, number, column, owned, ret_column, err);
    if (fragment->form.is_packed && skipped == 0)
        fg_expect_column(fragment, number, column);
    if (!is_row_block(fragment))
        PF_TRY(fg_check_buffers(fragment, number, fragment->buffers[column],
                                fg_last_buffer(fragment, column) + 1 - skipped, err));
    const stored_batch *from = &fragment->batches[number];
    const st_ipc_body body = {.bytes = fragment->map.data + from->block.offset + from->block.metadata_length,
                              .length = from->block.body_length,
                              .batch = &from->layout,
                              .skips_offsets = skipped > 1};
    PF_ERROR(inner);
    sluice_status status = st_ipc_column(&body, &fragment->specs[column], fragment->nodes[column],
                                         fragment->buffers[column], owned, ret_column, &inner);
    return blame(fragment, status, &inner, err);
}

sluice_status fg_read_column(st_fragment *fragment, uint32_t number, uint32_t column, st_ipc_owned *owned,
                             st_column *ret_column, sluice_error *err)
{
    return read_column(fragment, number, column, 0, owned, ret_column, err);
}

static sluice_status compute_row_ids(st_fragment *fragment, uint32_t batch, st_column *ret_column, sluice_error *err)
{
    const stored_batch *in = &fragment->batches[batch];
    uint64_t *ids = st_ipc_owned_add(&fragment->owned, in->rows * sizeof *ids);

    if (!ids)
        return pf_fail_memory(err);
    st_id_ranges_fill(&fragment->id_ranges, in->first_row, in->rows, ids);
    *ret_column = (st_column){.type = ST_ROW_ID, .length = in->rows, .values = ids};
    return SLUICE_OK;
}

static bool holds_other_batches(const st_fragment *fragment, uint32_t batch)
{
    return fragment->owned.unpacked > 0 && (fragment->owned_first < batch || fragment->owned_end > batch + 1);
}

/* A large page of which little is used is a small part of such a fragment and of such a budget. */
static bool may_use_large_pages(const st_fragment *fragment)
{
    return fragment->form.plain_bytes >= FG_LARGE_FILE_BYTES && st_unpacked_budget() >= LARGE_BUDGET;
}

sluice_status fg_cache_column(st_fragment *fragment, uint32_t batch, uint32_t column, uint32_t skipped,
                              sluice_error *err)
{
    const bool is_sparse = skipped > 0;
    const size_t at = (size_t)batch * fragment->columns + column;
    const st_ipc_owned before = fragment->owned;
    const bool is_listed = fragment->id_ranges.count > 0 && column == fragment->id_column;
    sluice_status status;

    fragment->owned.keeps_many = holds_other_batches(fragment, batch) && may_use_large_pages(fragment);
    if (is_listed && !is_sparse && fragment->batches[batch].layout.codec == ST_ARROW_ZSTD)
        status = compute_row_ids(fragment, batch, &fragment->cache[at], err);
    else
        status = read_column(fragment, batch, column, skipped, &fragment->owned, &fragment->cache[at], err);
    st_unpacked_add(fragment->owned.unpacked - before.unpacked);
    PF_TRY(status);
    fragment->states[at].ready = !is_sparse;
    fragment->states[at].is_sparse = is_sparse;
    fragment->states[at].is_owned = fragment->owned.taken != before.taken;
    if (fragment->owned_end == 0 || batch < fragment->owned_first)
        fragment->owned_first = batch;
    if (batch >= fragment->owned_end)
        fragment->owned_end = batch + 1;
    return SLUICE_OK;
}

/* A reader that frees each batch before the next needs no temporary file, however much the others hold. */
static bool must_spill(const st_fragment *fragment, const st_fragment *file, uint32_t batch)
{
    const bool holds_others = holds_other_batches(fragment, batch);
    const bool needs_memory = file->form.is_packed || file->batches[batch].layout.codec == ST_ARROW_ZSTD;
    return needs_memory && (holds_others || !fragment->is_streamed) && st_unpacked_must_spill();
}

sluice_status st_fragment_column(st_fragment *fragment, uint32_t batch, uint32_t column, st_column *ret_column,
                                 sluice_error *err)
{
    PF_ASSERT(column < fragment->columns);
    if (batch >= fragment->batch_count)
        return pf_fail(err, SLUICE_CORRUPT, "a run or a deletion names a row that %s does not have", fragment->path);
    size_t at = (size_t)batch * fragment->columns + column;
    column_state *state = &fragment->states[at];
    st_fragment *file = fragment;
    if (!state->ready) {
        uint32_t stored = column;
        PF_TRY(fg_resolve_column(&file, batch, &stored, err));
        if (file->map.is_partial)
            PF_TRY(fg_fetch_column(file, batch, stored, err));
        state->is_sparse = state->is_owned = false;
    }
    if (!state->ready && (state->evictions == EVICTIONS_MAX || must_spill(fragment, file, batch))) {
        const uint64_t before = fragment->spilled.unpacked;
        fragment->spilled.spills = true;
        state->ready =
            fg_read_column(fragment, batch, column, &fragment->spilled, &fragment->cache[at], NULL) == SLUICE_OK;
        st_unpacked_count_file(fragment->spilled.unpacked - before);
        if (!state->ready) /* memory is used instead, and damage is met again there */
            state->evictions = 0;
    }
    if (!state->ready)
        PF_TRY(fg_cache_column(fragment, batch, column, 0, err));
    *ret_column = fragment->cache[at];
    return SLUICE_OK;
}

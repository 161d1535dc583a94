/*
 * Writing a spool and reading its pieces (mutate_pieces.h).
 *
 * Numbers are LEB128. A value is its length plus one and its bytes, or 0 for null. A record has its number, its identity, the
 * number of its cells, and the property and value of each. An update's identity is its position in the piece's fragment. An
 * insert's is a counted list of values for its key, and one for each endpoint.
 */
#include "adapters/mutate/mutate_bulk.h"
#include "adapters/mutate/mutate_pieces.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/memory.h"
#include "platform/test_switch.h"
#include "platform/volume/disk_usage.h"
#include "store/format/varint.h"
#include "store/schema/large.h"
#include <stdio.h>

#define COPIED_ROWS 4096u                   /* the most that are planned in memory although they could borrow */
#define ROW_BYTES   3072u                   /* of the memory bound, for each row that is planned in memory */
#define OPEN_ROWS   (MUT_BATCH_RECORDS / 2) /* in all pieces that are still in memory */
#define OPEN_BYTES  (UINT64_C(2) << 20)

/* SLUICE_TEST_SPOOL=1: every effect is spooled, in several pieces. */
static bool is_forced(void)
{
    return pf_test_switch("SLUICE_TEST_SPOOL", 0) != 0;
}

bool mut_needs_spool(const st_schema *schema, uint64_t rows, uint32_t tables, bool may_borrow)
{
    if (is_forced())
        return rows > 0;
    return rows > pf_memory_part(ROW_BYTES, 1, may_borrow ? COPIED_ROWS : MUT_SMALL_RECORDS) &&
           !(st_schema_is_large(schema) && rows <= mut_wide_bytes_max(tables) / MUT_LEAST_ROW_BYTES);
}

sluice_status mut_spool_open(co_write *write, st_schema *schema, uint64_t rows, mut_spool **ret_spool,
                             sluice_error *err)
{
    PF_TRY(co_write_need_attempt(write, err));
    PF_TRY(PF_NEW(*ret_spool, 1, err));
    mut_spool *spool = *ret_spool;
    spool->schema = st_schema_share(schema);
    spool->piece_rows = is_forced() && rows / 10 < OPEN_ROWS ? (uint32_t)(rows / 10) + 1 : OPEN_ROWS;
    spool->folder = co_attempt_spool(write->graph, write->attempt);
    (void)snprintf(spool->name, sizeof spool->name, "effect-%u" PF_TRANSIENT, write->plan_number);
    PF_TRY(PF_NEW(spool->types, schema->type_count, err));
    return wk_spool_begin(&spool->folder, spool->name, &spool->file, err);
}

static void drop_open_pieces(mut_spool *spool)
{
    for (size_t i = 0; i < spool->open.count; i++)
        pf_buffer_free(&spool->open.items[i].bytes);
    PF_ARRAY_FREE(&spool->open);
    pf_number_map_free(&spool->open_by_fragment);
    spool->open_rows = spool->open_bytes = 0;
}

sluice_status mut_spool_discard(mut_spool *spool, sluice_error *err)
{
    PF_ALWAYS(spool->is_sealed);
    spool->is_sealed = false;
    return pf_remove(spool->folder.volume, spool->file.path, err);
}

void mut_spool_limit_carrying(mut_spool *spool, st_row_set *const *ids)
{
    spool->carriable = ids;
}

void mut_spool_close(mut_spool *spool)
{
    if (!spool)
        return;
    if (spool->file.file)
        wk_spool_abandon(&spool->file);
    drop_open_pieces(spool);
    for (uint32_t i = 0; spool->types && i < spool->schema->type_count; i++) {
        st_row_set_free(spool->types[i].deleted);
        st_row_set_free(spool->types[i].updated);
    }
    free(spool->types);
    PF_ARRAY_FREE(&spool->pieces);
    st_schema_free(spool->schema);
    free(spool);
}

/* ---- writing ---- */

/* It leaves room for the numbers that can precede the record's next value. */
static sluice_status put_value(pf_buffer *bytes, st_datum value, sluice_error *err)
{
    const size_t length = value.bytes ? value.length : 0;
    PF_TRY(pf_buffer_reserve(bytes, length + 5 * (size_t)ST_VARINT_BYTES, err));
    st_varint_append(bytes, value.bytes ? length + 1 : 0);
    if (length > 0)
        memcpy(bytes->data + bytes->length, value.bytes, length);
    bytes->length += length;
    return SLUICE_OK;
}

/* `type` has the key. Without one, the only member is a row id. */
static sluice_status put_key(pf_buffer *bytes, const st_type_def *type, const st_datum *members, sluice_error *err)
{
    const uint32_t count = !members ? 0 : type->key_count > 0 ? type->key_count : 1;
    st_varint_append(bytes, count);
    for (uint32_t i = 0; i < count; i++)
        PF_TRY(put_value(bytes, members[i], err));
    return SLUICE_OK;
}

static sluice_status write_open_pieces(mut_spool *spool, sluice_error *err)
{
    for (size_t i = 0; i < spool->open.count; i++) {
        mut_open_piece *open = &spool->open.items[i];
        open->piece.offset = spool->file.length;
        PF_TRY(wk_spool_append(&spool->file, open->bytes.data, open->bytes.length, err));
        PF_TRY(PF_ARRAY_PUSH(&spool->pieces, err, open->piece));
    }
    drop_open_pieces(spool);
    return PF_FAILPOINT(LOAD_WHILE_SPOOLING, err);
}

static sluice_status begin_record(mut_spool *spool, uint32_t type, uint32_t fragment, mut_open_piece **ret_open,
                                  sluice_error *err)
{
    const uint64_t group = (uint64_t)type << 32 | fragment;
    PF_ASSERT(!spool->is_sealed && type < spool->schema->type_count);
    if (spool->records == INT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a commit changes at most %d rows", INT32_MAX);
    size_t at = pf_number_map_find(&spool->open_by_fragment, group);
    if (at == PF_NO_POSITION) {
        at = spool->open.count;
        PF_TRY(PF_ARRAY_PUSH(&spool->open, err, (mut_open_piece){.piece = {.type = type, .fragment = fragment}}));
        PF_TRY(pf_number_map_add(&spool->open_by_fragment, group, at, err));
    }
    *ret_open = &spool->open.items[at];
    PF_TRY(pf_buffer_reserve(&(*ret_open)->bytes, 6 * (size_t)ST_VARINT_BYTES, err));
    st_varint_append(&(*ret_open)->bytes, ++spool->records);
    return SLUICE_OK;
}

static sluice_status end_record(mut_spool *spool, mut_open_piece *open, const mut_typed *record, sluice_error *err)
{
    st_varint_append(&open->bytes, record->set_count);
    for (uint32_t i = 0; i < record->set_count; i++) {
        st_varint_append(&open->bytes, record->set[i].property);
        PF_TRY(put_value(&open->bytes, record->set[i].value, err));
    }
    spool->open_bytes += open->bytes.length - open->piece.length;
    open->piece.length = open->bytes.length;
    open->piece.rows++;
    const bool is_full = ++spool->open_rows == spool->piece_rows || spool->open_bytes >= OPEN_BYTES;
    return is_full ? write_open_pieces(spool, err) : SLUICE_OK;
}

sluice_status mut_spool_insert(mut_spool *spool, const mut_typed *record, sluice_error *err)
{
    const st_type_def *types = spool->schema->types, *type = &types[record->type];
    mut_open_piece *open = NULL;
    PF_TRY(begin_record(spool, record->type, MUT_INSERTS, &open, err));
    spool->open_bytes += mut_insert_bytes(type); /* a batch takes whole pieces */
    PF_TRY(put_key(&open->bytes, type, record->key, err));
    for (uint32_t end = 0; type->edge && end < 2; end++)
        PF_TRY(put_key(&open->bytes, &types[end == 0 ? type->from : type->to], record->ends[end], err));
    return end_record(spool, open, record, err);
}

static sluice_status flush_window(mut_spool *spool, sluice_error *err)
{
    const uint32_t count = spool->window_count;
    spool->window_count = 0;
    return count > 0 ? st_row_set_add_many(spool->window_set, spool->window, count, err) : SLUICE_OK;
}

static sluice_status add_place(mut_spool *spool, st_row_set **places, uint64_t place, sluice_error *err)
{
    if (!*places)
        PF_TRY(st_row_set_new(places, err));
    if (spool->window_set != *places || spool->window_count == ST_ROW_WINDOW)
        PF_TRY(flush_window(spool, err));
    spool->window_set = *places;
    spool->window[spool->window_count++] = place;
    return SLUICE_OK;
}

sluice_status mut_spool_update(mut_spool *spool, uint64_t place, const mut_typed *record, sluice_error *err)
{
    mut_open_piece *open = NULL;
    PF_TRY(add_place(spool, &spool->types[record->type].updated, place, err));
    PF_TRY(begin_record(spool, record->type, (uint32_t)(place >> 32), &open, err));
    st_varint_append(&open->bytes, (uint32_t)place);
    return end_record(spool, open, record, err);
}

sluice_status mut_spool_delete(mut_spool *spool, uint32_t type, uint64_t place, sluice_error *err)
{
    PF_ASSERT(!spool->is_sealed && type < spool->schema->type_count);
    return add_place(spool, &spool->types[type].deleted, place, err);
}

static int compare_pieces(const void *a, const void *b)
{
    const mut_piece *left = a, *right = b;
    if (left->type != right->type)
        return left->type < right->type ? -1 : 1;
    if (left->fragment != right->fragment)
        return left->fragment < right->fragment ? -1 : 1;
    return pf_compare_u64(&left->offset, &right->offset);
}

sluice_status mut_spool_seal(mut_spool *spool, sluice_error *err)
{
    PF_TRY(flush_window(spool, err));
    PF_TRY(write_open_pieces(spool, err));
    PF_TRY(wk_spool_end(&spool->file, &spool->is_sealed, err));
    PF_ALWAYS(spool->is_sealed); /* no other plan has its name */
    PF_ARRAY_SORT(&spool->pieces, compare_pieces);
    return PF_FAILPOINT(LOAD_AFTER_SPOOLING, err);
}

/* ---- reading; as for a task's result, bytes that do not parse are a bug ---- */

static inline uint64_t take_number(co_result *bytes)
{
    const uint8_t *end = bytes->data + bytes->length;
    uint64_t number = 0;
    const bool is_valid = st_varint_get(&bytes->data, end, ST_VARINT_BYTES, &number);
    PF_ALWAYS(is_valid);
    bytes->length = (size_t)(end - bytes->data);
    return number;
}

static inline st_datum take_value(co_result *bytes)
{
    const uint64_t head = take_number(bytes);
    if (head == 0)
        return (st_datum){0};
    PF_ALWAYS(head - 1 <= bytes->length);
    const st_datum value = {bytes->data, (size_t)(head - 1)};
    *bytes = (co_result){bytes->data + value.length, bytes->length - value.length};
    return value;
}

static const st_datum *take_key(co_result *bytes, st_datum members[ST_KEY_MEMBERS_MAX])
{
    const uint64_t count = take_number(bytes);
    PF_ALWAYS(count <= ST_KEY_MEMBERS_MAX);
    for (uint64_t i = 0; i < count; i++)
        members[i] = take_value(bytes);
    return count > 0 ? members : NULL;
}

static sluice_status take_records(const st_type_def *type, const mut_piece *piece, co_result bytes, mut_cell *cells,
                                  mut_spooled_fn *each, void *context, sluice_error *err)
{
    const bool inserts = piece->fragment == MUT_INSERTS;
    mut_spooled record = {.typed = {inserts ? MUT_INSERT : MUT_UPDATE, piece->type, .set = cells}};
    st_datum keys[3][ST_KEY_MEMBERS_MAX];
    for (uint32_t row = 0; row < piece->rows; row++) {
        record.number = (uint32_t)take_number(&bytes);
        if (inserts)
            record.typed.key = take_key(&bytes, keys[2]);
        else
            record.place = ST_PLACE(piece->fragment, take_number(&bytes));
        for (uint32_t end = 0; inserts && type->edge && end < 2; end++)
            record.typed.ends[end] = take_key(&bytes, keys[end]);
        record.typed.set_count = (uint32_t)take_number(&bytes);
        PF_ALWAYS(record.typed.set_count <= type->property_count);
        for (uint32_t i = 0; i < record.typed.set_count; i++) {
            cells[i].property = (uint32_t)take_number(&bytes);
            cells[i].value = take_value(&bytes);
            PF_ALWAYS(cells[i].property < type->property_count);
        }
        PF_TRY(each(context, &record, err));
    }
    PF_ALWAYS(bytes.length == 0);
    return SLUICE_OK;
}

sluice_status mut_piece_read(const mut_spool *spool, const wk_spool *folder, const mut_piece *piece,
                             mut_spooled_fn *each, void *context, sluice_error *err)
{
    const st_type_def *type = &spool->schema->types[piece->type];
    pf_buffer bytes = {0};
    mut_cell *cells = NULL;
    PF_ASSERT(spool->is_sealed);
    PF_TRY(PF_NEW(cells, type->property_count, err));
    sluice_status status = wk_spool_get_range(folder, spool->name, piece->offset, (size_t)piece->length, &bytes, err);
    if (status == SLUICE_OK)
        status = take_records(type, piece, (co_result){bytes.data, bytes.length}, cells, each, context, err);
    pf_buffer_free(&bytes);
    free(cells);
    return status;
}

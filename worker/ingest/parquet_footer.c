/*
 * The footer is a struct in Thrift's compact protocol. As in Thrift's own readers, a field with an unknown number or an
 * unexpected type is skipped. The numbers of the fields are those of parquet.thrift.
 */
#include "worker/ingest/parquet_footer.h"
#include "store/format/varint.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#define DEPTH_MAX 64u
#define TAIL      8u  /* the footer's length, and the magic */
#define PAGE_HEAD 32u /* holds the first three fields of a page's header */

#define HEADER_BYTES 256u /* of a page, at the first try; its statistics may be longer */
#define HEADER_MAX   (16u << 20)
#define PIECE_BYTES  (256u << 10) /* of a page, per read */

enum {
    T_STOP,
    T_TRUE,
    T_FALSE,
    T_BYTE,
    T_I16,
    T_I32,
    T_I64,
    T_DOUBLE,
    T_BINARY,
    T_LIST,
    T_SET,
    T_MAP,
    T_STRUCT,
    T_UUID
};

#define FIELD(number, type) ((uint32_t)(number) << 4 | (type))

typedef struct cursor { /* after a failure it is at the end, where everything reads as 0 */
    const uint8_t *at, *end;
    bool failed;
} cursor;

static void fail(cursor *c)
{
    c->failed = true;
    c->at = c->end;
}

static wk_parquet_text take_bytes(cursor *c, uint64_t length)
{
    if (length > (size_t)(c->end - c->at)) {
        fail(c);
        length = 0;
    }
    c->at += length;
    return (wk_parquet_text){c->at - length, (size_t)length};
}

static uint8_t take_byte(cursor *c)
{
    const wk_parquet_text byte = take_bytes(c, 1);
    return byte.length ? *byte.bytes : 0;
}

static uint64_t take_varint(cursor *c)
{
    uint64_t value = 0;

    if (!st_varint_get(&c->at, c->end, ST_VARINT_BYTES, &value))
        fail(c);
    return value;
}

static int64_t take_integer(cursor *c)
{
    return (int64_t)st_zigzag_decode(take_varint(c));
}

/* Replaces a FIELD, which is 0 at first, by the next one. False at the end of the struct. */
static bool next_field(cursor *c, uint32_t *field)
{
    const uint8_t byte = take_byte(c);

    if ((byte & 15) == T_STOP)
        return false;
    *field = FIELD((uint16_t)(byte >> 4 ? (*field >> 4) + (byte >> 4) : (uint64_t)take_integer(c)), byte & 15u);
    return true;
}

/* Returns the number of items, each of which takes at least a byte. */
static uint64_t take_list(cursor *c, unsigned *ret_type)
{
    const uint8_t byte = take_byte(c);
    const uint64_t count = byte >> 4 == 15 ? take_varint(c) : byte >> 4u;

    *ret_type = byte & 15;
    if (count > (size_t)(c->end - c->at))
        fail(c);
    return c->failed ? 0 : count;
}

static void skip(cursor *c, unsigned type, unsigned depth);

static void skip_item(cursor *c, unsigned type, unsigned depth)
{
    skip(c, type == T_TRUE || type == T_FALSE ? T_BYTE : type, depth + 1); /* only a field has its truth in its type */
}

static void skip(cursor *c, unsigned type, unsigned depth)
{
    unsigned items = 0;

    switch (depth < DEPTH_MAX ? type : T_STOP) {
    case T_TRUE:
    case T_FALSE:
        break;
    case T_I16:
    case T_I32:
    case T_I64:
        (void)take_varint(c);
        break;
    case T_BYTE:
    case T_DOUBLE:
    case T_UUID:
        (void)take_bytes(c, type == T_BYTE ? 1 : type == T_DOUBLE ? 8 : 16);
        break;
    case T_BINARY:
        (void)take_bytes(c, take_varint(c));
        break;
    case T_LIST:
    case T_SET:
        for (uint64_t count = take_list(c, &items); count > 0 && !c->failed; count--)
            skip_item(c, items, depth);
        break;
    case T_MAP: {
        uint64_t count = take_varint(c);
        for (items = count ? take_byte(c) : 0; count > 0 && !c->failed; count--) {
            skip_item(c, items >> 4, depth);
            skip_item(c, items & 15, depth);
        }
        break;
    }
    case T_STRUCT:
        for (uint32_t field = 0; next_field(c, &field);)
            skip(c, field & 15, depth + 1);
        break;
    default:
        fail(c);
    }
}

/* ---- the structs of parquet.thrift ---- */

static wk_parquet_chunk take_column_metadata(cursor *c, wk_parquet_group *group)
{
    int64_t bytes = 0, first_page = 0, dictionary = 0;

    for (uint32_t field = 0; next_field(c, &field);)
        if (field == FIELD(7, T_I64))
            bytes = take_integer(c);
        else if (field == FIELD(9, T_I64))
            first_page = take_integer(c);
        else if (field == FIELD(11, T_I64))
            dictionary = take_integer(c);
        else
            skip(c, field & 15, 0);
    if (bytes > group->column_bytes) {
        group->column_bytes = bytes;
        group->first_page = first_page;
    }
    const bool has_dictionary = dictionary > 0 && dictionary < first_page; /* some writers state 0 for none */
    return (wk_parquet_chunk){has_dictionary ? dictionary : first_page, bytes};
}

static wk_parquet_chunk take_column_chunk(cursor *c, wk_parquet_group *group)
{
    wk_parquet_chunk chunk = {0};

    for (uint32_t field = 0; next_field(c, &field);)
        if (field == FIELD(3, T_STRUCT))
            chunk = take_column_metadata(c, group);
        else
            skip(c, field & 15, 0);
    return chunk;
}

static sluice_status take_row_group(cursor *c, wk_parquet_footer *footer, sluice_error *err)
{
    wk_parquet_group group = {.rows = -1, .first_chunk = footer->chunks.count};
    unsigned type;

    for (uint32_t field = 0; next_field(c, &field);)
        if (field == FIELD(1, T_LIST)) {
            for (uint64_t count = take_list(c, &type); count > 0 && !c->failed; count--) {
                const wk_parquet_chunk chunk = take_column_chunk(c, &group);
                if (chunk.offset > 0 && chunk.bytes > 0)
                    PF_TRY(PF_ARRAY_PUSH(&footer->chunks, err, chunk));
            }
        } else if (field == FIELD(3, T_I64)) {
            group.rows = take_integer(c);
        } else {
            skip(c, field & 15, 0);
        }
    if (group.rows < 0 || group.rows >= UINT32_MAX)
        fail(c);
    group.end_chunk = footer->chunks.count;
    return PF_ARRAY_PUSH(&footer->groups, err, group);
}

static wk_parquet_pair take_key_value(cursor *c)
{
    wk_parquet_pair pair = {{c->at, 0}, {c->at, 0}};

    for (uint32_t field = 0; next_field(c, &field);)
        if (field == FIELD(1, T_BINARY))
            pair.key = take_bytes(c, take_varint(c));
        else if (field == FIELD(2, T_BINARY))
            pair.value = take_bytes(c, take_varint(c));
        else
            skip(c, field & 15, 0);
    if (pair.key.length + pair.value.length == 0 && c->at == pair.key.bytes + 1) /* a key is required */
        fail(c);
    return pair;
}

static sluice_status take_file_metadata(cursor *c, wk_parquet_footer *footer, sluice_error *err)
{
    unsigned type;

    for (uint32_t field = 0; next_field(c, &field);) {
        const uint8_t *start = c->at;
        if (field == FIELD(4, T_LIST)) {
            footer->groups.count = 0;
            for (uint64_t count = take_list(c, &type); count > 0 && !c->failed; count--)
                PF_TRY(take_row_group(c, footer, err));
        } else if (field == FIELD(5, T_LIST)) {
            footer->pairs.count = 0;
            for (uint64_t count = take_list(c, &type); count > 0 && !c->failed; count--) {
                const wk_parquet_pair pair = take_key_value(c);
                PF_TRY(PF_ARRAY_PUSH(&footer->pairs, err, pair));
            }
        } else if (field == FIELD(3, T_I64)) {
            footer->rows = take_integer(c);
        } else {
            skip(c, field & 15, 0);
        }
        if (field == FIELD(2, T_LIST))
            footer->schema = (wk_parquet_text){start, (size_t)(c->at - start)};
    }
    return SLUICE_OK;
}

static sluice_status malformed(sluice_error *err)
{
    return pf_fail(err, SLUICE_INPUT_SYNTAX, "not a valid Parquet file: its footer is malformed");
}

sluice_status wk_parquet_footer_read(const wk_source *source, wk_parquet_footer *ret_footer, sluice_error *err)
{
    uint8_t tail[TAIL];
    uint32_t length;

    *ret_footer = (wk_parquet_footer){.rows = -1};
    if (source->size < TAIL)
        return malformed(err);
    PF_TRY(wk_source_read(source, source->size - TAIL, tail, TAIL, err));
    memcpy(&length, tail, sizeof length);
    if (memcmp(tail + sizeof length, "PAR1", 4) != 0 || length == 0 || length > source->size - TAIL)
        return malformed(err);
    PF_TRY(PF_NEW(ret_footer->bytes, length, err));
    PF_TRY(wk_source_read(source, source->size - TAIL - length, ret_footer->bytes, length, err));
    cursor c = {ret_footer->bytes, ret_footer->bytes + length, false};
    PF_TRY(take_file_metadata(&c, ret_footer, err));
    return c.failed || !ret_footer->schema.bytes ? malformed(err) : SLUICE_OK;
}

void wk_parquet_footer_free(wk_parquet_footer *footer)
{
    free(footer->bytes);
    PF_ARRAY_FREE(&footer->pairs);
    PF_ARRAY_FREE(&footer->groups);
    PF_ARRAY_FREE(&footer->chunks);
}

sluice_status wk_parquet_count_pages(const wk_source *source, const wk_parquet_group *group, uint64_t *ret_pages,
                                     sluice_error *err)
{
    uint8_t head[PAGE_HEAD];
    cursor c = {head, head + sizeof head, false};

    *ret_pages = 1;
    if (group->first_page < 0 || (uint64_t)group->first_page + sizeof head > source->size)
        return SLUICE_OK;
    PF_TRY(wk_source_read(source, (uint64_t)group->first_page, head, sizeof head, err));
    for (uint32_t field = 0; next_field(&c, &field); skip(&c, field & 15, 0))
        if (field == FIELD(3, T_I32)) { /* compressed_page_size */
            const int64_t bytes = take_integer(&c);
            if (bytes > 0 && bytes < group->column_bytes)
                *ret_pages = (uint64_t)(group->column_bytes / bytes);
            break;
        }
    return SLUICE_OK;
}

/* ---- checksums ---- */

typedef struct page {
    uint64_t offset, bytes; /* of what follows its header */
    uint32_t crc;
    bool has_crc; /* false also if its header is malformed */
} page;

static page take_page_header(cursor *c)
{
    page found = {.bytes = UINT64_MAX};

    for (uint32_t field = 0; next_field(c, &field);)
        if (field == FIELD(3, T_I32)) {
            found.bytes = (uint64_t)take_integer(c);
        } else if (field == FIELD(4, T_I32)) {
            found.crc = (uint32_t)take_integer(c);
            found.has_crc = true;
        } else {
            skip(c, field & 15, 0);
        }
    return found;
}

static sluice_status read_page_header(const wk_source *source, uint64_t offset, pf_buffer *room, page *ret_page,
                                      sluice_error *err)
{
    const uint64_t rest = source->size - offset;

    *ret_page = (page){0};
    for (size_t wanted = HEADER_BYTES; wanted <= HEADER_MAX; wanted *= 16) {
        const size_t length = rest < wanted ? (size_t)rest : wanted;
        PF_TRY(pf_buffer_reserve(room, length, err));
        PF_TRY(wk_source_read(source, offset, room->data, length, err));
        cursor c = {room->data, room->data + length, false};
        const page found = take_page_header(&c);
        if (c.failed && length < rest)
            continue;
        const size_t header = (size_t)(c.at - room->data);
        if (!c.failed && found.bytes <= rest - header)
            *ret_page = (page){offset + header, found.bytes, found.crc, found.has_crc};
        break;
    }
    return SLUICE_OK;
}

static sluice_status verify_page(const wk_source *source, const page *stated, pf_buffer *room, sluice_error *err)
{
    uLong crc = 0;

    for (uint64_t done = 0; done < stated->bytes; done += PIECE_BYTES) {
        const size_t length = stated->bytes - done < PIECE_BYTES ? (size_t)(stated->bytes - done) : PIECE_BYTES;
        PF_TRY(pf_buffer_reserve(room, length, err));
        PF_TRY(wk_source_read(source, stated->offset + done, room->data, length, err));
        crc = crc32(crc, room->data, (uInt)length);
    }
    if (crc == stated->crc)
        return SLUICE_OK;
    pf_fail(err, SLUICE_INPUT_SYNTAX, "the Parquet file is damaged: the page at byte %" PRIu64 " fails its checksum",
            stated->offset);
    pf_hint(err, "copy or write the file again");
    return SLUICE_INPUT_SYNTAX;
}

sluice_status wk_parquet_verify_pages(const wk_source *source, const wk_parquet_chunk *chunks, size_t count,
                                      sluice_error *err)
{
    pf_buffer room = {0};
    sluice_status status = SLUICE_OK;
    uint64_t verified = 0; /* chunks that overlap must not multiply the work */

    for (const wk_parquet_chunk *chunk = chunks; chunk < chunks + count; chunk++) {
        const uint64_t end = (uint64_t)chunk->offset + (uint64_t)chunk->bytes;
        for (uint64_t at = (uint64_t)chunk->offset; at < end && at < source->size && verified < source->size;) {
            page next;
            PF_GOTO(status, done, read_page_header(source, at, &room, &next, err));
            if (!next.has_crc)
                goto done;
            PF_GOTO(status, done, verify_page(source, &next, &room, err));
            verified += next.offset + next.bytes - at;
            at = next.offset + next.bytes;
        }
    }
done:
    pf_buffer_free(&room);
    return status;
}

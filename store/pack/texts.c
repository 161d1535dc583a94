/* See texts.h. */
#include "store/pack/texts.h"
#include "platform/array.h"

#define SYMBOLS_LEAST   8192u /* bytes of text that can pay for a table */
#define PAYING_RATIO    0.875 /* of codes to text */
#define STALE_RATIO     1.15  /* times the trained one, from which on symbols are chosen again */
#define SKIPPED_BATCHES 15u
#define AT_ONCE         256u /* offsets that are unpacked together */

typedef struct header {
    uint32_t coding, count, stored_bytes, plain_bytes;
} header;
static_assert(sizeof(header) == 16 && sizeof(st_symbol_table) % 8 == 0, "their layout is the format");

/* ---- packing ---- */

void st_text_packer_free(st_text_packer *packer)
{
    free(packer->encoder);
    *packer = (st_text_packer){0};
}

typedef struct packing {
    st_text_packer *packer;
    const st_column *column;
    header head;
    pf_buffer *out;   /* ends with the stored bytes, */
    size_t start;     /* which begin here */
    int64_t *offsets; /* among them */
} packing;

/* Empty texts, which include nulls, may lie among the UUIDs. */
static sluice_status try_uuids(packing *p, sluice_error *err)
{
    const st_column *column = p->column;
    size_t stored = 0;

    if (p->head.plain_bytes == 0 || p->head.plain_bytes % ST_UUID_TEXT != 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_reserve(p->out, (size_t)p->head.plain_bytes / ST_UUID_TEXT * ST_UUID_BYTES, err));
    for (uint64_t row = 0; row < column->length; row++) {
        const st_datum text = st_column_datum(column, row);
        p->offsets[row] = (int64_t)stored;
        if (text.length == 0)
            continue;
        if (text.length != ST_UUID_TEXT || !st_uuid_parse(text.bytes, p->out->data + p->start + stored))
            return SLUICE_OK;
        stored += ST_UUID_BYTES;
    }
    p->offsets[column->length] = (int64_t)stored;
    p->out->length += stored;
    p->head.coding = ST_TEXT_UUIDS;
    return SLUICE_OK;
}

static sluice_status encode_symbols(packing *p, double *ret_ratio, sluice_error *err)
{
    p->out->length = p->start;
    PF_TRY(st_symbols_encode(p->packer->encoder, p->column, p->out, p->offsets, err));
    *ret_ratio = (double)(p->out->length - p->start + sizeof(st_symbol_table)) / p->head.plain_bytes;
    return SLUICE_OK;
}

static sluice_status try_symbols(packing *p, sluice_error *err)
{
    st_text_packer *packer = p->packer;
    double ratio = 1;

    if (p->head.plain_bytes < SYMBOLS_LEAST)
        return SLUICE_OK;
    if (packer->skipped > 0) {
        packer->skipped--;
        return SLUICE_OK;
    }
    if (packer->encoder)
        PF_TRY(encode_symbols(p, &ratio, err));
    else
        PF_TRY(PF_NEW(packer->encoder, 1, err));
    if (ratio > PAYING_RATIO || ratio > packer->trained_ratio * STALE_RATIO) {
        PF_TRY(st_symbols_train(p->column, packer->encoder, err));
        PF_TRY(encode_symbols(p, &ratio, err));
        packer->trained_ratio = ratio;
    }
    if (ratio <= PAYING_RATIO) {
        p->head.coding = ST_TEXT_SYMBOLS;
    } else {
        packer->skipped = SKIPPED_BATCHES;
        p->out->length = p->start;
    }
    return SLUICE_OK;
}

static sluice_status store_verbatim(packing *p, sluice_error *err)
{
    const st_column *column = p->column;

    for (uint64_t row = 0; row <= column->length; row++)
        p->offsets[row] = column->offsets[row] - column->offsets[0];
    if (p->head.plain_bytes == 0)
        return SLUICE_OK;
    return pf_buffer_append(p->out, column->data + column->offsets[0], p->head.plain_bytes, err);
}

static sluice_status pack_texts(packing *p, sluice_error *err)
{
    PF_TRY(pf_buffer_append(p->out, &p->head, sizeof p->head, err));
    p->start = p->out->length;
    PF_TRY(try_uuids(p, err));
    if (p->head.coding == ST_TEXT_VERBATIM)
        PF_TRY(try_symbols(p, err));
    if (p->head.coding == ST_TEXT_VERBATIM)
        PF_TRY(store_verbatim(p, err));
    p->head.stored_bytes = (uint32_t)(p->out->length - p->start);
    memcpy(p->out->data + p->start - sizeof p->head, &p->head, sizeof p->head);
    PF_TRY(pf_buffer_align(p->out, 8, err));
    if (p->head.coding == ST_TEXT_SYMBOLS)
        PF_TRY(pf_buffer_append(p->out, &p->packer->encoder->table, sizeof(st_symbol_table), err));
    return st_integers_pack(p->offsets, p->column->length + 1, p->out, err);
}

sluice_status st_texts_pack(st_text_packer *packer, const st_column *column, pf_buffer *out, sluice_error *err)
{
    const uint32_t bytes = (uint32_t)(column->offsets[column->length] - column->offsets[0]);
    packing p = {packer, column, {ST_TEXT_VERBATIM, (uint32_t)column->length, 0, bytes}, .out = out};

    PF_ASSERT(column->length > 0);
    PF_TRY(PF_RESIZE(p.offsets, column->length + 1, err));
    const sluice_status status = pack_texts(&p, err);
    free(p.offsets);
    return status;
}

/* ---- reading ---- */

bool st_texts_take(st_datum *input, st_texts *ret_texts)
{
    const uint8_t *bytes = st_pack_take(input, sizeof(header));
    header head;

    if (!bytes)
        return false;
    memcpy(&head, bytes, sizeof head);
    if (head.coding >= ST_TEXT_CODINGS || head.plain_bytes > ST_COLUMN_BYTES_MAX ||
        head.plain_bytes > (uint64_t)head.stored_bytes * ST_SYMBOL_BYTES)
        return false;
    *ret_texts = (st_texts){head.coding, head.count, head.stored_bytes, head.plain_bytes,
                            .stored = st_pack_take(input, head.stored_bytes)};
    if (head.coding == ST_TEXT_SYMBOLS) {
        ret_texts->table = (const void *)st_pack_take(input, sizeof(st_symbol_table));
        if (!ret_texts->table || !st_symbols_are_valid(ret_texts->table))
            return false;
    }
    return ret_texts->stored && st_integers_take(input, (uint64_t)head.count + 1, &ret_texts->offsets);
}

uint64_t st_texts_measure(const st_texts *texts, st_datum stored)
{
    if (texts->coding == ST_TEXT_SYMBOLS)
        return st_symbols_measure(texts->table, stored);
    return texts->coding == ST_TEXT_UUIDS && stored.length > 0 ? ST_UUID_TEXT : stored.length;
}

bool st_texts_read(const st_texts *texts, uint64_t first, uint64_t count, st_text_output *out)
{
    const st_texts local = *texts; /* these two copies stay in registers, although bytes are stored */
    st_text_output to = *out;
    uint64_t offsets[AT_ONCE + 1];

    PF_ASSERT(first + count <= texts->count);
    for (uint64_t done = 0, some; done < count; done += some) {
        some = count - done < AT_ONCE ? count - done : AT_ONCE;
        st_integers_read(&texts->offsets, first + done, some + 1, offsets);
        for (uint64_t i = 0; i < some; i++) {
            if (offsets[i] > offsets[i + 1] || offsets[i + 1] > local.stored_bytes)
                return false;
            if (!st_texts_decode(&local, (st_datum){local.stored + offsets[i], offsets[i + 1] - offsets[i]}, &to))
                return false;
        }
    }
    *out = to;
    return true;
}

/*
 * A packed column of any bytes is refused, or decodes within its memory, and then the same whole as row by row.
 * Whatever decodes is packed again, and must return unchanged.
 *
 * The input is the number of a type (1 byte), the rows (2) and the nulls (2), and then the stored column.
 */
#include "store/pack/pack.h"
#include "support.h"

#include <stdlib.h>

#define PREFIX         5u
#define TEXT_BYTES_MAX (1u << 20)

static const st_type types[] = {ST_STRING, ST_INT32,        ST_INT64,    ST_FLOAT32, ST_FLOAT64, ST_DECIMAL_OF(38, 2),
                                ST_BOOL,   ST_VECTOR_OF(2), ST_COMMIT_ID};

typedef struct decoded {
    st_column column;
    uint8_t *bytes;
    int32_t *offsets;
    bool is_valid;
} decoded;

static decoded decode(const st_packed *packed, uint64_t first, uint64_t count)
{
    const size_t width = st_type_width(packed->shape.type);
    const size_t size = width > 0 ? count * width : st_packed_measure(packed, first, count);
    decoded d = {packed->shape, malloc(size + (width > 0 ? 0 : ST_PACK_SLACK)), calloc(count + 1, sizeof(int32_t)),
                 true};

    fuzz_demand(d.bytes && d.offsets);
    if (width > 0) {
        st_packed_read_values(packed, first, count, d.bytes);
        d.column.values = d.bytes;
        return d;
    }
    st_text_output out = {d.offsets, d.bytes, d.bytes, d.bytes + size};
    d.is_valid = st_packed_read_texts(packed, first, count, &out, NULL) == SLUICE_OK;
    fuzz_demand(out.at <= out.limit && (!d.is_valid || out.offset == d.offsets + count));
    d.column.offsets = d.offsets;
    d.column.data = d.bytes;
    return d;
}

static void release(const decoded *d)
{
    free(d->bytes);
    free(d->offsets);
}

/* Reads the rows in short ranges. They must equal those of `whole`, if that is valid. */
static void compare_rows(const st_packed *packed, const decoded *whole)
{
    for (uint64_t first = 0, count; first < packed->shape.length; first += count) {
        count = 1 + first % 3 % (packed->shape.length - first);
        const decoded part = decode(packed, first, count);
        fuzz_demand(part.is_valid || !whole->is_valid);
        for (uint64_t i = 0; whole->is_valid && i < count; i++) {
            const st_datum a = st_column_datum(&part.column, i), b = st_column_datum(&whole->column, first + i);
            fuzz_demand(a.length == b.length && memcmp(a.bytes, b.bytes, a.length) == 0);
        }
        release(&part);
    }
}

static void pack_again(const decoded *whole, st_column shape)
{
    st_text_packer packer = {0};
    pf_buffer stored = {0};
    st_packed packed;

    fuzz_demand(st_pack_column(&packer, &whole->column, &stored, NULL) == SLUICE_OK);
    if (stored.length > 0) {
        fuzz_demand(pf_buffer_reserve(&stored, ST_PACK_SLACK, NULL) == SLUICE_OK);
        fuzz_demand(st_packed_open((st_datum){stored.data, stored.length}, shape, &packed));
        compare_rows(&packed, whole);
    }
    pf_buffer_free(&stored);
    st_text_packer_free(&packer);
}

static void read_column(const st_packed *packed, st_column shape)
{
    if (packed->header.form == ST_PACK_RANKS) {
        uint64_t *ranks = malloc(shape.length * sizeof *ranks);
        fuzz_demand(ranks != NULL);
        st_integers_read(&packed->integers, 0, shape.length, ranks);
        for (uint64_t row = 0; row < shape.length; row++)
            fuzz_demand(ranks[row] == st_integers_at(&packed->integers, row));
        free(ranks);
    } else if (packed->header.plain_bytes <= TEXT_BYTES_MAX) {
        const decoded whole = decode(packed, 0, shape.length);
        compare_rows(packed, &whole);
        if (whole.is_valid)
            pack_again(&whole, shape);
        release(&whole);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    st_packed packed;

    if (size < PREFIX)
        return 0;
    const st_column shape = {types[data[0] % (sizeof types / sizeof *types)], 1 + pf_get_u16(data + 1) % 2048u,
                             .nulls = pf_get_u16(data + 3)};
    uint8_t *stored = calloc(size - PREFIX + ST_PACK_SLACK, 1);
    fuzz_demand(stored != NULL);
    memcpy(stored, data + PREFIX, size - PREFIX);
    if (st_packed_open((st_datum){stored, size - PREFIX}, shape, &packed))
        read_column(&packed, shape);
    free(stored);
    return 0;
}

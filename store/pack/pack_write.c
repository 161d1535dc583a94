/* Chooses the form of a packed column (pack.h), and writes it. The bytes depend only on the values of this and earlier batches. */
#include "platform/array.h"
#include "platform/digest.h"
#include "store/pack/pack.h"
#include "store/pack/same_bytes.h"
#include <math.h>

#define ROUNDER     0x1.8p52 /* adding it rounds a float to an integer, if that is below EXACT_MAX */
#define EXACT_MAX   0x1p51
#define TRIAL_ROWS  1024u /* after which a dictionary is given up, */
#define TRIAL_TEXTS 980u  /* if it has more texts than this */

static sluice_status begin_column(const st_column *column, st_pack_header header, pf_buffer *out, sluice_error *err)
{
    const size_t length = column->nulls > 0 ? (column->length + 7) / 8 : 0;

    if (column->offsets)
        header.plain_bytes = (uint32_t)(column->offsets[column->length] - column->offsets[0]);
    PF_TRY(pf_buffer_append(out, &header, sizeof header, err));
    PF_TRY(pf_buffer_append(out, column->validity, length, err));
    if (length > 0 && column->length % 8 != 0)
        out->data[out->length - 1] &= (uint8_t)((1u << column->length % 8) - 1);
    return pf_buffer_align(out, 8, err);
}

/* ---- numbers ---- */

/* False if a decimal needs over 64 bits. */
static bool widen_integers(const st_column *column, int64_t *restrict integers)
{
    const size_t width = st_type_width(column->type);
    const uint8_t *values = column->values;
    bool fits = true;

    if (width == 8)
        memcpy(integers, values, column->length * width);
    for (uint64_t i = 0; width == 4 && i < column->length; i++)
        integers[i] = (int32_t)pf_get_u32(values + 4 * i);
    for (uint64_t i = 0; width == 16 && i < column->length; i++) {
        integers[i] = (int64_t)pf_get_u64(values + 16 * i);
        fits &= pf_get_u64(values + 16 * i + 8) == (integers[i] < 0 ? UINT64_MAX : 0);
    }
    return fits;
}

/* The operator == would take -0.0 for 0.0, and also a subnormal, once a library has made the process flush those to zero. */
static bool has_same_bits(const st_column *column, uint64_t row, double decoded)
{
    const uint8_t *values = column->values;
    const float single = (float)decoded;

    if (column->type == ST_FLOAT32)
        return pf_get_u32(values + 4 * row) == pf_get_u32((const uint8_t *)&single);
    return pf_get_u64(values + 8 * row) == pf_get_u64((const uint8_t *)&decoded);
}

/* Converts rows from `row` on, and returns the first that would not be read back bit for bit. */
static uint64_t scale_floats(const st_column *column, uint64_t row, double power, int64_t *restrict integers)
{
    const bool is_single = column->type == ST_FLOAT32;

    for (; row < column->length; row++) {
        const double value = is_single ? ((const float *)column->values)[row] : ((const double *)column->values)[row];
        if (!(fabs(value * power) < EXACT_MAX))
            break;
        integers[row] = (int64_t)(value * power + ROUNDER - ROUNDER);
        if (!has_same_bits(column, row, (double)integers[row] / power))
            break;
    }
    return row;
}

/* Finds the least exponent that suits every value. False if there is none. */
static bool convert_floats(const st_column *column, int64_t *integers, uint16_t *exponent)
{
    for (uint64_t first = 0;;) {
        const uint64_t row = scale_floats(column, first, st_pack_power(*exponent), integers);
        if (row == column->length && first == 0)
            return true;
        if (row < column->length && ++*exponent > ST_PACK_EXPONENT_MAX)
            return false;
        first = row < column->length ? row : 0; /* the earlier rows need the last exponent too */
    }
}

static sluice_status pack_numbers(const st_column *column, int64_t *integers, pf_buffer *out, sluice_error *err)
{
    const bool has_floats = column->type == ST_FLOAT32 || column->type == ST_FLOAT64;
    st_pack_header header = {.form = has_floats ? ST_PACK_FLOATS : ST_PACK_INTEGERS};
    const bool suits =
        has_floats ? convert_floats(column, integers, &header.exponent) : widen_integers(column, integers);

    if (!suits)
        return SLUICE_OK;
    PF_TRY(begin_column(column, header, out, err));
    return st_integers_pack(integers, column->length, out, err);
}

/* ---- texts ---- */

typedef struct dictionary {
    uint32_t *slots; /* 1 + the number of a text, or 0 */
    uint64_t mask;
    st_column_builder *texts;
} dictionary;

/* Returns the slot of the text, or a free one; NULL if texts that were made to collide fill all that are near. */
static uint32_t *find_slot(const dictionary *known, const st_column *texts, st_datum text)
{
    enum { STEPS_MAX = 64 };
    const uint64_t hash = pf_xxh64_of(text.bytes, text.length);

    for (uint64_t step = 0; step < STEPS_MAX; step++) {
        uint32_t *slot = &known->slots[(hash + step) & known->mask];
        if (*slot == 0)
            return slot;
        const st_datum other = st_column_datum(texts, *slot - 1);
        if (other.length == text.length && (text.length == 0 || st_same_bytes(other.bytes, text.bytes, text.length)))
            return slot;
    }
    return NULL;
}

/* A dictionary pays if it has at most half of the column's bytes. */
static sluice_status number_texts(const st_column *column, dictionary *known, int64_t *numbers, bool *ret_pays,
                                  sluice_error *err)
{
    const uint64_t most = (uint64_t)(column->offsets[column->length] - column->offsets[0]) / 2;
    st_column texts;
    uint64_t bytes = 0;

    st_builder_view(known->texts, &texts);
    for (uint64_t row = 0; row < column->length; row++) {
        const st_datum text = {column->data + column->offsets[row],
                               (size_t)(column->offsets[row + 1] - column->offsets[row])};
        uint32_t *slot = find_slot(known, &texts, text);
        if (!slot || (row == TRIAL_ROWS && texts.length > TRIAL_TEXTS))
            return SLUICE_OK;
        if (*slot == 0) {
            bytes += text.length;
            if (bytes > most)
                return SLUICE_OK;
            PF_TRY(st_append_bytes(known->texts, text.bytes, text.length, err));
            st_builder_view(known->texts, &texts);
            *slot = (uint32_t)texts.length;
        }
        numbers[row] = *slot - 1;
    }
    *ret_pays = true;
    return SLUICE_OK;
}

static sluice_status pack_texts(st_text_packer *packer, const st_column *column, int64_t *numbers, pf_buffer *out,
                                sluice_error *err)
{
    dictionary known = {.mask = (UINT64_C(2) << st_width_of(column->length - 1)) - 1};
    st_column texts = *column;
    bool has_dictionary = false;
    sluice_status status;

    PF_TRY(PF_NEW(known.slots, known.mask + 1, err));
    PF_GOTO(status, done, st_column_builder_new(&(st_column_spec){.type = ST_BYTES}, &known.texts, err));
    if (column->offsets[column->length] > column->offsets[0])
        PF_GOTO(status, done, number_texts(column, &known, numbers, &has_dictionary, err));
    const st_pack_header header = {.form = has_dictionary ? ST_PACK_DICTIONARY : ST_PACK_TEXTS};
    PF_GOTO(status, done, begin_column(column, header, out, err));
    if (has_dictionary) {
        PF_GOTO(status, done, st_integers_pack(numbers, column->length, out, err));
        st_builder_view(known.texts, &texts);
    }
    status = st_texts_pack(packer, &texts, out, err);
done:
    st_column_builder_free(known.texts);
    free(known.slots);
    return status;
}

/* ---- columns ---- */

sluice_status st_pack_column(st_text_packer *packer, const st_column *column, pf_buffer *out, sluice_error *err)
{
    const bool has_texts = st_type_has_offsets(column->type) && st_vector_length(column->type) == 0;
    const bool has_numbers = st_type_width(column->type) > 0 && column->type != ST_COMMIT_ID;
    int64_t *integers = NULL;

    PF_ASSERT(column->length > 0);
    out->length = 0;
    if (!has_texts && !has_numbers)
        return SLUICE_OK;
    PF_TRY(PF_RESIZE(integers, column->length, err));
    const sluice_status status =
        has_texts ? pack_texts(packer, column, integers, out, err) : pack_numbers(column, integers, out, err);
    free(integers);
    return status;
}

sluice_status st_pack_ranks(const st_column *keys, const uint32_t *ranks, pf_buffer *out, sluice_error *err)
{
    int64_t *integers = NULL;

    PF_ASSERT(keys->length > 0 && keys->nulls == 0 && keys->offsets);
    out->length = 0;
    PF_TRY(begin_column(keys, (st_pack_header){.form = ST_PACK_RANKS}, out, err));
    PF_TRY(PF_RESIZE(integers, keys->length, err));
    for (uint64_t i = 0; i < keys->length; i++)
        integers[i] = ranks[i];
    const sluice_status status = st_integers_pack(integers, keys->length, out, err);
    free(integers);
    return status;
}

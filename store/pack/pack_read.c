/* Reads packed columns (pack.h). Opening checks their sizes, and each number or offset is checked when it is used. */
#include "platform/array.h"
#include "store/arrow/bits.h"
#include "store/pack/pack.h"

#define AT_ONCE 256u /* integers that are unpacked together */

static bool suits_type(st_pack_header header, st_type type)
{
    const bool has_floats = type == ST_FLOAT32 || type == ST_FLOAT64;

    if (header.form == ST_PACK_FLOATS)
        return has_floats && header.exponent <= ST_PACK_EXPONENT_MAX;
    if (header.form == ST_PACK_INTEGERS)
        return !has_floats && st_type_width(type) > 0;
    return header.form < ST_PACK_FORMS && st_type_has_offsets(type) && header.plain_bytes <= ST_COLUMN_BYTES_MAX;
}

bool st_packed_open(st_datum stored, st_column shape, st_packed *ret_packed)
{
    const uint8_t *header = st_pack_take(&stored, sizeof(st_pack_header));
    st_packed packed = {.shape = shape};

    if (!header)
        return false;
    memcpy(&packed.header, header, sizeof packed.header);
    if (!suits_type(packed.header, shape.type))
        return false;
    if (shape.nulls > 0) {
        packed.shape.validity = st_pack_take(&stored, (shape.length + 7) / 8);
        if (!packed.shape.validity ||
            shape.length - st_bits_count(packed.shape.validity, 0, shape.length) != shape.nulls)
            return false;
    }
    const st_pack_form form = packed.header.form;
    if (form != ST_PACK_TEXTS && !st_integers_take(&stored, shape.length, &packed.integers))
        return false;
    if ((form == ST_PACK_TEXTS || form == ST_PACK_DICTIONARY) && !st_texts_take(&stored, &packed.texts))
        return false;
    if (form == ST_PACK_TEXTS &&
        (packed.texts.count != shape.length || packed.texts.plain_bytes != packed.header.plain_bytes))
        return false;
    if (form == ST_PACK_DICTIONARY &&
        (packed.texts.count > shape.length || packed.header.plain_bytes > shape.length * packed.texts.plain_bytes))
        return false;
    *ret_packed = packed;
    return stored.length == 0;
}

/* ---- numbers ---- */

static void convert_integers(const st_packed *packed, const int64_t *restrict integers, uint64_t count, void *to)
{
    const st_type type = packed->shape.type;

    if (type == ST_FLOAT64 || type == ST_FLOAT32) {
        const double power = st_pack_power(packed->header.exponent);
        for (uint64_t i = 0; type == ST_FLOAT64 && i < count; i++)
            ((double *)to)[i] = (double)integers[i] / power;
        for (uint64_t i = 0; type == ST_FLOAT32 && i < count; i++)
            ((float *)to)[i] = (float)((double)integers[i] / power);
    } else if (st_type_width(type) == 4) {
        for (uint64_t i = 0; i < count; i++)
            ((int32_t *)to)[i] = (int32_t)integers[i];
    } else {
        for (uint64_t i = 0; i < count; i++) {
            ((int64_t *)to)[2 * i] = integers[i];
            ((int64_t *)to)[2 * i + 1] = integers[i] < 0 ? -1 : 0;
        }
    }
}

void st_packed_read_values(const st_packed *packed, uint64_t first, uint64_t count, void *ret_values)
{
    const size_t width = st_type_width(packed->shape.type);
    uint64_t integers[AT_ONCE];

    PF_ASSERT(width > 0 && first + count <= packed->shape.length);
    if (width == 8 && packed->header.form == ST_PACK_INTEGERS) {
        st_integers_read(&packed->integers, first, count, ret_values);
        return;
    }
    for (uint64_t done = 0, some; done < count; done += some) {
        some = count - done < AT_ONCE ? count - done : AT_ONCE;
        st_integers_read(&packed->integers, first + done, some, integers);
        convert_integers(packed, (const int64_t *)integers, some, (uint8_t *)ret_values + done * width);
    }
}

/* ---- texts ---- */

/* Its `bytes` are NULL if it is malformed. */
static st_datum locate_row(const st_packed *packed, uint64_t row)
{
    const uint64_t number = packed->header.form == ST_PACK_DICTIONARY ? st_integers_at(&packed->integers, row) : row;

    return number < packed->texts.count ? st_texts_locate(&packed->texts, number) : (st_datum){0};
}

uint64_t st_packed_measure(const st_packed *packed, uint64_t first, uint64_t count)
{
    const uint64_t all = packed->header.plain_bytes;
    uint64_t bytes = count == packed->shape.length ? all : 0;

    for (uint64_t row = first; row < first + count && bytes < all; row++)
        bytes += st_texts_measure(&packed->texts, locate_row(packed, row));
    return bytes < all ? bytes : all;
}

/* `offsets` and `data` are those of the decoded dictionary. */
static bool copy_entries(const st_packed *packed, const int32_t *offsets, const uint8_t *data, st_text_output *out)
{
    const st_texts verbatim = {.coding = ST_TEXT_VERBATIM};
    const uint64_t count = packed->shape.length, entries = packed->texts.count;
    st_text_output to = *out;
    uint64_t numbers[AT_ONCE];

    for (uint64_t done = 0, some; done < count; done += some) {
        some = count - done < AT_ONCE ? count - done : AT_ONCE;
        st_integers_read(&packed->integers, done, some, numbers);
        for (uint64_t i = 0; i < some; i++) {
            if (numbers[i] >= entries)
                return false;
            const int32_t *entry = &offsets[numbers[i]];
            if (!st_texts_decode(&verbatim, (st_datum){data + entry[0], (size_t)(entry[1] - entry[0])}, &to))
                return false;
        }
    }
    *out = to;
    return true;
}

/* Decodes each entry once, and then copies it to all its rows. */
static sluice_status expand_dictionary(const st_packed *packed, st_text_output *out, bool *ret_is_valid,
                                       sluice_error *err)
{
    const st_texts *entries = &packed->texts;
    int32_t *offsets = NULL;

    PF_TRY(PF_NEW(offsets, (size_t)entries->count + 2 + (entries->plain_bytes + ST_PACK_SLACK) / sizeof *offsets, err));
    uint8_t *data = (uint8_t *)(offsets + entries->count + 1);
    st_text_output decoded = {offsets, data, data, data + entries->plain_bytes};
    *ret_is_valid = st_texts_read(entries, 0, entries->count, &decoded) && copy_entries(packed, offsets, data, out);
    free(offsets);
    return SLUICE_OK;
}

sluice_status st_packed_read_texts(const st_packed *packed, uint64_t first, uint64_t count, st_text_output *out,
                                   sluice_error *err)
{
    bool is_valid = true;

    PF_ASSERT(packed->header.form == ST_PACK_TEXTS || packed->header.form == ST_PACK_DICTIONARY);
    PF_ASSERT(first + count <= packed->shape.length);
    if (count < packed->shape.length)
        for (uint64_t row = first; is_valid && row < first + count; row++)
            is_valid = st_texts_decode(&packed->texts, locate_row(packed, row), out);
    else if (packed->header.form == ST_PACK_TEXTS)
        is_valid = st_texts_read(&packed->texts, 0, count, out);
    else
        PF_TRY(expand_dictionary(packed, out, &is_valid, err));
    return is_valid ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "a packed text is malformed");
}

/* See integers.h. */
#include "store/pack/integers.h"

#define SLOPED_SPAN_MAX (UINT64_C(1) << 46) /* so that a position times the slope cannot overflow */

typedef struct header {
    uint64_t base, slope;
    uint32_t scale, width;
} header;
static_assert(sizeof(header) == 24, "its layout is the format");

typedef struct extremes {
    int64_t least, greatest;
} extremes;

static uint64_t span_of(extremes range)
{
    return (uint64_t)range.greatest - (uint64_t)range.least;
}

/* Of the distances from a line through 0. */
static extremes find_extremes(const int64_t *values, uint64_t count, uint64_t slope)
{
    extremes range = {INT64_MAX, INT64_MIN};

    for (uint64_t i = 0, line = 0; i < count; i++, line += slope) {
        const int64_t distance = (int64_t)((uint64_t)values[i] - (line >> ST_SLOPE_BITS));
        range.least = distance < range.least ? distance : range.least;
        range.greatest = distance > range.greatest ? distance : range.greatest;
    }
    return range;
}

static bool divide_by_thousand(int64_t *values, uint64_t count)
{
    for (uint64_t i = 0; i < count; i++)
        if (values[i] % 1000 != 0)
            return false;
    for (uint64_t i = 0; i < count; i++)
        values[i] /= 1000;
    return true;
}

/* Divides the values by the scale. Timestamps in seconds or milliseconds have one. */
static header choose_line(int64_t *values, uint64_t count)
{
    header line = {.scale = 1};

    while (line.scale < 1000000 && divide_by_thousand(values, count))
        line.scale *= 1000;
    extremes range = find_extremes(values, count, 0);
    const uint64_t span = span_of(range);
    const bool may_ascend = values[0] == range.least && values[count - 1] == range.greatest;
    if (may_ascend && span > 0 && span < SLOPED_SPAN_MAX) {
        const uint64_t slope = (span << ST_SLOPE_BITS) / (count - 1);
        const extremes sloped = find_extremes(values, count, slope);
        if (span_of(sloped) < span) {
            range = sloped;
            line.slope = slope;
        }
    }
    line.base = (uint64_t)range.least;
    line.width = st_width_of(span_of(range));
    if (line.width > ST_SHORT_BITS)
        line.width = 64;
    return line;
}

sluice_status st_integers_pack(int64_t *values, uint64_t count, pf_buffer *out, sluice_error *err)
{
    PF_ASSERT(count > 0 && count <= ST_COLUMN_ROWS_MAX + 1 && out->length % 8 == 0);
    const header line = choose_line(values, count);

    PF_TRY(pf_buffer_append(out, &line, sizeof line, err));
    PF_TRY(pf_buffer_reserve(out, count * line.width / 8 + 8, err));
    st_bit_writer bits = {.at = out->data + out->length};
    for (uint64_t i = 0, rise = 0; line.width > 0 && i < count; i++, rise += line.slope)
        st_put_bits(&bits, (uint64_t)values[i] - (rise >> ST_SLOPE_BITS) - line.base, line.width);
    st_end_bits(&bits);
    out->length = (size_t)(bits.at - out->data);
    return pf_buffer_align(out, 8, err);
}

bool st_integers_take(st_datum *input, uint64_t count, st_integers *ret_integers)
{
    const uint8_t *stored = st_pack_take(input, sizeof(header));
    header line;

    PF_ASSERT(count <= UINT64_C(1) << 32);
    if (!stored)
        return false;
    memcpy(&line, stored, sizeof line);
    if (line.width > ST_SHORT_BITS && line.width != 64)
        return false;
    *ret_integers =
        (st_integers){st_pack_take(input, (count * line.width + 7) / 8), line.base, line.slope, line.scale, line.width};
    return ret_integers->distances != NULL;
}

void st_integers_read(const st_integers *integers, uint64_t first, uint64_t count, uint64_t *restrict ret_values)
{
    const st_integers line = *integers;
    const uint64_t mask = line.width == 64 ? UINT64_MAX : (UINT64_C(1) << line.width) - 1;

#pragma GCC unroll 4
    for (uint64_t i = 0, bit = first * line.width; i < count; i++, bit += line.width)
        ret_values[i] = line.base + (pf_get_u64(line.distances + bit / 8) >> bit % 8 & mask);
    for (uint64_t i = 0, rise = first * line.slope; line.slope > 0 && i < count; i++, rise += line.slope)
        ret_values[i] += rise >> ST_SLOPE_BITS;
    for (uint64_t i = 0; line.scale != 1 && i < count; i++)
        ret_values[i] *= line.scale;
}

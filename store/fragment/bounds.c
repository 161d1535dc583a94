/* See bounds.h. */
#include "store/fragment/bounds.h"
#include "store/fragment/sorted_term.h"

#define LANES   8u /* independent comparisons, which the compiler vectorizes */
#define SAMPLES 8u

static const st_bounds unknown = {0, ST_RANK_MAX}, empty = {ST_RANK_MAX, 0};
static const char digits[] = "0123456789abcdef";

/* Reads 16 bytes, of which the first `length` count. */
static inline st_rank load_rank(const uint8_t *bytes, size_t length)
{
    const st_rank rank = (st_rank)__builtin_bswap64(pf_get_u64(bytes)) << 64 | __builtin_bswap64(pf_get_u64(bytes + 8));
    return length < sizeof rank ? rank & ~(ST_RANK_MAX >> 8 * length) : rank;
}

st_rank st_rank_of(st_type type, st_datum value)
{
    uint8_t room[16], padded[sizeof(st_rank)] = {0};
    PF_ASSERT(value.bytes && !st_type_is_nested(type));
    const st_datum term = st_sorted_term(type, value, room);
    if (term.bytes)
        memcpy(padded, term.bytes, term.length < sizeof padded ? term.length : sizeof padded);
    return load_rank(padded, sizeof padded);
}

/* ---- measuring ---- */

static inline void widen(st_bounds *bounds, st_rank least, st_rank greatest)
{
    bounds->least = least < bounds->least ? least : bounds->least;
    bounds->greatest = greatest > bounds->greatest ? greatest : bounds->greatest;
}

/* NaN fails both comparisons. */
#define TAKE(lane)                                                                                                     \
    do {                                                                                                               \
        least[lane] = values[row + (lane)] < least[lane] ? values[row + (lane)] : least[lane];                         \
        greatest[lane] = values[row + (lane)] > greatest[lane] ? values[row + (lane)] : greatest[lane];                \
    } while (0)

#define DEFINE_MEASURE(name, ctype, lowest, highest)                                                                   \
    static st_bounds name(const st_column *column, uint64_t rows)                                                      \
    {                                                                                                                  \
        const ctype *values = column->values;                                                                          \
        ctype least[LANES], greatest[LANES];                                                                           \
        st_bounds bounds = empty;                                                                                      \
        uint64_t row = 0;                                                                                              \
        for (unsigned lane = 0; lane < LANES; lane++)                                                                  \
            least[lane] = (highest), greatest[lane] = (lowest);                                                        \
        for (; !column->validity && row + LANES <= rows; row += LANES)                                                 \
            for (unsigned lane = 0; lane < LANES; lane++)                                                              \
                TAKE(lane);                                                                                            \
        for (; row < rows; row++)                                                                                      \
            if (!st_column_is_null(column, row))                                                                       \
                TAKE(0);                                                                                               \
        for (unsigned lane = 0; lane < LANES; lane++)                                                                  \
            if (least[lane] <= greatest[lane])                                                                         \
                widen(&bounds, st_rank_of(column->type, (st_datum){&(ctype){least[lane]}, sizeof(ctype)}),             \
                      st_rank_of(column->type, (st_datum){&(ctype){greatest[lane]}, sizeof(ctype)}));                  \
        return bounds;                                                                                                 \
    }

DEFINE_MEASURE(measure_i32, int32_t, INT32_MIN, INT32_MAX)
DEFINE_MEASURE(measure_i64, int64_t, INT64_MIN, INT64_MAX)
DEFINE_MEASURE(measure_u64, uint64_t, 0, UINT64_MAX)
DEFINE_MEASURE(measure_f32, float, -HUGE_VALF, HUGE_VALF)
DEFINE_MEASURE(measure_f64, double, -HUGE_VAL, HUGE_VAL)

static st_bounds measure_terms(const st_column *column, uint64_t rows)
{
    const int32_t *offsets = st_type_has_offsets(column->type) ? column->offsets : NULL;
    st_bounds bounds = empty;
    for (uint64_t row = 0; row < rows; row++) {
        if (st_column_is_null(column, row))
            continue;
        const st_rank rank = offsets && offsets[rows] - offsets[row] >= (int32_t)sizeof rank
                                 ? load_rank(column->data + offsets[row], (size_t)(offsets[row + 1] - offsets[row]))
                                 : st_rank_of(column->type, st_column_datum(column, row));
        widen(&bounds, rank, rank);
    }
    return bounds;
}

static bool seems_ordered(const st_column *column, uint64_t rows)
{
    st_bounds seen = empty;
    bool ascending = true, descending = true;
    for (uint64_t row = 0; row < rows; row += rows / SAMPLES + 1) {
        if (st_column_is_null(column, row))
            continue;
        const st_rank rank = st_rank_of(column->type, st_column_datum(column, row));
        widen(&seen, rank, rank);
        ascending &= rank == seen.greatest;
        descending &= rank == seen.least;
    }
    return ascending || descending;
}

/* `thrifty`: the slower types are measured only if a sample is in order, since other bounds rarely exclude anything. */
static st_bounds measure(const st_column *column, uint64_t rows, bool thrifty)
{
    switch (st_type_kind(column->type)) {
    case ST_INT32:
    case ST_DATE:
        return measure_i32(column, rows);
    case ST_INT64:
    case ST_TIMESTAMP:
        return measure_i64(column, rows);
    case ST_UINT64:
        return measure_u64(column, rows);
    case ST_FLOAT32:
        return measure_f32(column, rows);
    case ST_FLOAT64:
        return measure_f64(column, rows);
    case ST_STRING:
    case ST_BYTES:
    case ST_DECIMAL:
        return !thrifty || seems_ordered(column, rows) ? measure_terms(column, rows) : unknown;
    default:
        return unknown;
    }
}

static bool is_unknown(st_bounds bounds)
{
    return bounds.least == 0 && bounds.greatest == ST_RANK_MAX;
}

bool st_bounds_hold(st_bounds bounds, const st_column *column)
{
    const st_bounds actual = is_unknown(bounds) ? unknown : measure(column, column->length, false);
    return bounds.least <= actual.least && actual.greatest <= bounds.greatest;
}

/* ---- as text: "LEAST-GREATEST," in hexadecimal without trailing zeros, or "," for unknown bounds ---- */

static char *put_rank(char *to, st_rank rank, char after)
{
    for (; rank != 0; rank <<= 4)
        *to++ = digits[rank >> 124];
    *to++ = after;
    return to;
}

sluice_status st_bounds_append(const st_column *column, uint64_t rows, pf_buffer *text, sluice_error *err)
{
    return st_bounds_format(column ? measure(column, rows, true) : unknown, text, err);
}

sluice_status st_bounds_format(st_bounds bounds, pf_buffer *text, sluice_error *err)
{
    char room[2 * sizeof bounds + 2] = ",";
    const char *end = is_unknown(bounds) ? room + 1 : put_rank(put_rank(room, bounds.least, '-'), bounds.greatest, ',');
    return pf_buffer_append(text, room, (size_t)(end - room), err);
}

static bool take_rank(const char **at, const char *end, char after, st_rank *ret_rank)
{
    *ret_rank = 0;
    for (int shift = 124; shift >= 0 && *at < end && **at != after; shift -= 4, ++*at) {
        const unsigned digit = (unsigned)(**at <= '9' ? **at - '0' : **at - 'a' + 10) % 16;
        if (digits[digit] != **at)
            return false;
        *ret_rank |= (st_rank)digit << shift;
    }
    return *at < end && *(*at)++ == after;
}

bool st_bounds_parse(const char *text, size_t length, st_bounds *ret_bounds, size_t count)
{
    const char *end = text + length;
    for (st_bounds *bounds = ret_bounds; bounds < ret_bounds + count; bounds++) {
        *bounds = unknown;
        if (text < end && *text == ',')
            text++;
        else if (!take_rank(&text, end, '-', &bounds->least) || !take_rank(&text, end, ',', &bounds->greatest))
            return false;
    }
    return text == end;
}

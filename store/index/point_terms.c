/* See point_terms.h. */
#include "store/index/point_terms.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/digest.h"
#include <math.h>

#define CELLS_PER_UNIT 0x1p28

/* A greater coordinate never has a lesser cell. The outermost cells take everything beyond the grid. */
static uint64_t cell_of(double coordinate)
{
    const double scaled = floor(coordinate * CELLS_PER_UNIT);
    if (fabs(scaled) >= 0x1p63)
        return scaled > 0 ? UINT64_MAX : 0;
    return (uint64_t)(int64_t)scaled ^ UINT64_C(1) << 63;
}

/* Moves bit i of the low half to bit 2i. */
static uint64_t spread_bits(uint64_t bits)
{
    bits &= UINT32_MAX;
    bits = (bits | bits << 16) & 0x0000FFFF0000FFFFu;
    bits = (bits | bits << 8) & 0x00FF00FF00FF00FFu;
    bits = (bits | bits << 4) & 0x0F0F0F0F0F0F0F0Fu;
    bits = (bits | bits << 2) & 0x3333333333333333u;
    return (bits | bits << 1) & 0x5555555555555555u;
}

static st_datum write_term(st_datum property, const st_crs *crs, uint64_t x, uint64_t y, uint8_t *term)
{
    pf_put_u32(term, (uint32_t)pf_xxh64_of(property.bytes, property.length));
    pf_put_u16(term + 4, crs->srid);
    pf_put_u64(term + 6, __builtin_bswap64(spread_bits(x >> 32) << 1 | spread_bits(y >> 32)));
    pf_put_u64(term + 14, __builtin_bswap64(spread_bits(x) << 1 | spread_bits(y)));
    return (st_datum){term, ST_POINT_TERM_BYTES};
}

void st_point_term(st_datum property, const st_point *point, uint8_t ret_term[ST_POINT_TERM_BYTES])
{
    (void)write_term(property, point->crs, cell_of(point->coordinates[0]), cell_of(point->coordinates[1]), ret_term);
}

/* Of the squares with a side of 2^level cells that lie along one side of a box. It stops counting beyond the limit. */
static uint64_t count_squares(uint64_t low, uint64_t high, unsigned level)
{
    const uint64_t steps = (high >> level) - (low >> level);
    return 1 + (steps < ST_POINT_RANGES_MAX ? steps : ST_POINT_RANGES_MAX);
}

/* Adds the smallest squares of which at most `limit` cover a box that does not cross the date line. */
static void add_squares(st_datum property, const st_box *box, uint64_t limit, st_point_cover *cover)
{
    const uint64_t west = cell_of(box->low.coordinates[0]), east = cell_of(box->high.coordinates[0]);
    const uint64_t south = cell_of(box->low.coordinates[1]), north = cell_of(box->high.coordinates[1]);
    unsigned level = 0;
    if (west > east || south > north)
        return;
    while (level < 63 && count_squares(west, east, level) * count_squares(south, north, level) > limit)
        level++;
    const uint64_t inner = (UINT64_C(1) << level) - 1;
    for (uint64_t column = 0; column < count_squares(west, east, level); column++)
        for (uint64_t row = 0; row < count_squares(south, north, level); row++) {
            const uint64_t x = (west & ~inner) + (column << level), y = (south & ~inner) + (row << level);
            const size_t at = cover->count++;
            PF_ALWAYS(at < ST_POINT_RANGES_MAX);
            cover->ranges[at] = (st_sorted_range){
                .low = write_term(property, box->low.crs, x, y, cover->terms[at][0]),
                .high = write_term(property, box->low.crs, x | inner, y | inner, cover->terms[at][1])};
        }
}

void st_point_cover_box(st_datum property, const st_box *box, st_point_cover *ret_cover)
{
    st_box rest = *box;
    ret_cover->count = 0;
    if (st_box_crosses_date_line(box)) {
        st_box before = *box;
        before.high.coordinates[0] = 180;
        rest.low.coordinates[0] = -180;
        add_squares(property, &before, ST_POINT_RANGES_MAX / 2, ret_cover);
    }
    add_squares(property, &rest, ST_POINT_RANGES_MAX - ret_cover->count, ret_cover);
}

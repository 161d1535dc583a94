/* See unicode.h. */
#include "store/index/unicode.h"
#include "store/format/utf8.h"

#define EXPANSION_MAX 32 /* code points that one decomposes into; Unicode's longest has 18 */
#define MARKS_MAX     255u

/* ---- normal forms ---- */

sluice_status st_unicode_decompose(st_points *points, uint32_t point, utf8proc_option_t options, size_t reach,
                                   bool *unordered, sluice_error *err)
{
    PF_TRY(PF_ARRAY_RESERVE(points, EXPANSION_MAX, err));
    int32_t *items = points->items;
    utf8proc_ssize_t count =
        utf8proc_decompose_char((int32_t)point, items + points->count, EXPANSION_MAX, options, NULL);
    PF_ALWAYS(count >= 0 && count <= EXPANSION_MAX);
    for (; count > 0; count--, points->count++) {
        size_t at = points->count;
        const int32_t mark = items[at];
        const int order = utf8proc_get_property(mark)->combining_class;
        for (; order > 0 && at > 0 && utf8proc_get_property(items[at - 1])->combining_class > order; at--) {
            if (points->count - at == reach) {
                *unordered = true;
                break;
            }
            items[at] = items[at - 1];
        }
        items[at] = mark;
    }
    return SLUICE_OK;
}

sluice_status st_unicode_encode(const int32_t *points, size_t count, pf_buffer *out, sluice_error *err)
{
    PF_TRY(pf_buffer_reserve(out, 4 * count, err));
    for (size_t i = 0; i < count; i++)
        out->length += st_utf8_put((uint32_t)points[i], out->data + out->length);
    return SLUICE_OK;
}

static uint32_t next_point(st_datum text, size_t *at)
{
    uint32_t point = 0;
    *at += st_utf8_get((const uint8_t *)text.bytes + *at, text.length - *at, &point);
    return point;
}

sluice_status st_unicode_normalize(st_datum text, st_normal_form form, pf_buffer *out, sluice_error *err)
{
    const utf8proc_option_t options = UTF8PROC_STABLE | (form >= ST_NFKC ? UTF8PROC_COMPAT : 0) |
                                      (form == ST_NFC || form == ST_NFKC ? UTF8PROC_COMPOSE : UTF8PROC_DECOMPOSE);
    st_points points = {0};
    bool unordered = false;
    sluice_status status = SLUICE_OK;
    for (size_t at = 0; at < text.length && status == SLUICE_OK && !unordered;)
        status = st_unicode_decompose(&points, next_point(text, &at), options, MARKS_MAX, &unordered, err);
    if (unordered)
        status = pf_fail(err, SLUICE_RESOURCE_LIMIT, "cannot normalize over %u combining marks in a row", MARKS_MAX);
    if (status == SLUICE_OK) {
        points.count = (size_t)utf8proc_normalize_utf32(points.items, (utf8proc_ssize_t)points.count, options);
        status = st_unicode_encode(points.items, points.count, out, err);
    }
    free(points.items);
    return status;
}

/* ---- case ---- */

static bool is_case_ignorable(uint32_t point)
{
    const int category = utf8proc_get_property((int32_t)point)->category;
    return category == UTF8PROC_CATEGORY_MN || category == UTF8PROC_CATEGORY_ME || category == UTF8PROC_CATEGORY_CF ||
           category == UTF8PROC_CATEGORY_LM || category == UTF8PROC_CATEGORY_SK || point == '\'' || point == '.' ||
           point == ':' || point == 0xB7 || point == 0x387 || point == 0x2018 || point == 0x2019;
}

static bool is_cased(uint32_t point)
{
    const int category = utf8proc_get_property((int32_t)point)->category;
    return category >= UTF8PROC_CATEGORY_LU && category <= UTF8PROC_CATEGORY_LT;
}

static bool precedes_cased(st_datum text, size_t at)
{
    while (at < text.length) {
        const uint32_t point = next_point(text, &at);
        if (!is_case_ignorable(point))
            return is_cased(point);
    }
    return false;
}

/* utf8proc lacks the capitals that have several code points, such as SS. They are the capitals of the case folding. */
static size_t to_upper(int32_t point, int32_t *mapped)
{
    utf8proc_ssize_t count = utf8proc_decompose_char(point, mapped, EXPANSION_MAX, UTF8PROC_CASEFOLD, NULL);
    if (count < 2 || utf8proc_get_property(point)->category == UTF8PROC_CATEGORY_LU)
        mapped[0] = point, count = 1;
    for (utf8proc_ssize_t i = 0; i < count; i++)
        mapped[i] = utf8proc_toupper(mapped[i]);
    return (size_t)count;
}

sluice_status st_unicode_change_case(st_datum text, bool upper, pf_buffer *out, sluice_error *err)
{
    bool follows_cased = false;
    for (size_t at = 0; at < text.length;) {
        const uint32_t point = next_point(text, &at);
        int32_t mapped[EXPANSION_MAX];
        size_t count = 1;
        if (upper)
            count = to_upper((int32_t)point, mapped);
        else if (point == u'İ')
            mapped[0] = 'i', mapped[count++] = 0x307;
        else if (point == u'Σ' && follows_cased && !precedes_cased(text, at))
            mapped[0] = u'ς';
        else
            mapped[0] = utf8proc_tolower((int32_t)point);
        if (!upper && !is_case_ignorable(point))
            follows_cased = is_cased(point);
        PF_TRY(st_unicode_encode(mapped, count, out, err));
    }
    return SLUICE_OK;
}

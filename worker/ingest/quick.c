#include "worker/ingest/quick.h"

#include "platform/check.h"
#include "store/format/utf8.h"
#include "store/read/snapshot.h"
#include "store/schema/grow.h"
#include "store/value/scalar.h"
#include "worker/ingest/column_types.h"
#include "worker/ingest/natural.h"
#include <float.h>
#include <stdlib.h>
#include <string.h>

#define ONES       UINT64_C(0x0101010101010101)
#define HIGH_BITS  (ONES * 0x80)
#define DIGITS     8u  /* that are read at once */
#define DIGITS_MAX 15u /* any number of so many is a double */

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "eight digits are read as one number");

/* The flags that a field may have whose text is a value of this type as it stands. */
static unsigned flags_of(st_type type)
{
    if (st_type_is_number(type))
        return WK_FIELD_QUOTED | WK_FIELD_NUMBER;
    return type == ST_BOOL ? WK_FIELD_QUOTED | WK_FIELD_WORD : WK_FIELD_QUOTED;
}

/* The property that a column fills, or for an endpoint that member of its node's key; NULL. */
static const st_property *find_property(const wk_rows *rows, uint32_t column, uint32_t member)
{
    const st_type_def *type = rows->columns->type;

    if (column >= rows->ends)
        return &type->properties[column - rows->ends];
    const st_type_def *node = &rows->columns->schema->types[column ? type->to : type->from];
    return member < node->key_count ? &node->properties[node->key[member]] : NULL;
}

static wk_guard make_guard(const wk_rows *rows, const wk_target *target, st_type type)
{
    const wk_remap *remap = &rows->input->remap;
    const st_property *property = find_property(rows, target->column, target->member);

    if (!property || !st_type_is_number(type))
        return (wk_guard){0};
    const bool is_guessed = property->guess || remap->codes == WK_CODES_NEED_TYPE;
    const bool is_checked = remap->inferred && remap->inferred[target->column] & WK_NO_CODES;
    const wk_dialect *dialect = remap->surveyed ? remap->surveyed : rows->input->dialect;
    const wk_column_type given = wk_find_column_type(dialect, rows->columns->type->name, property->name);
    const bool is_stated = given.item.text && !given.is_found;
    const bool has_header = rows->input->format->has_header, judges_floats = remap->guards_floats && has_header;
    /* A binder reports the floats of inferred columns itself. */
    const bool reports_floats = remap->surveyed && (has_header || !st_property_is_inferred(property));
    return (wk_guard){.refuses_codes = is_guessed || is_checked || remap->codes == WK_CODES_REFUSED,
                      .watches_floats =
                          is_guessed && !is_stated && type == ST_FLOAT64 && (judges_floats || reports_floats),
                      .is_surveyed = !judges_floats,
                      .is_key = wk_rows_is_key(rows, target->column),
                      .digits = wk_first_digits(property->guess)};
}

static void set_quick(wk_rows *rows, const wk_target *target)
{
    const wk_slot slot = wk_rows_slot(rows, target);
    const st_type type = slot.spec->type;
    wk_quick *quick = wk_quick_of(rows, target);

    *quick = (wk_quick){NULL, slot.spec, type, flags_of(type), make_guard(rows, target, type)};
    if (!slot.check->any && slot.spec->child_count == 0 && !st_type_is_nested(type) &&
        !wk_spelling_applies(&rows->input->dialect->spelling, type))
        quick->builder = slot.builder;
}

static uint8_t length_bit(size_t length)
{
    return (uint8_t)(1u << length % 8);
}

/* `words` has line feeds between them, or is NULL. */
static void add_null_words(wk_rows *rows, const char *words)
{
    for (const char *at = words; at; at = at[0] ? at + 1 : NULL) {
        const size_t length = strcspn(at, "\n");
        rows->null_lengths[(uint8_t)at[0]] |= length_bit(length);
        at += length;
    }
}

void wk_quick_set(wk_rows *rows)
{
    const wk_dialect *dialect = rows->input->dialect;

    memset(rows->null_lengths, 0, sizeof rows->null_lengths);
    add_null_words(rows, dialect->null_token);
    add_null_words(rows, "NULL\n\\N");
    for (uint32_t i = 0; i < rows->count; i++) {
        set_quick(rows, &(wk_target){WK_TARGET_COLUMN, .column = i});
        for (uint32_t member = 0; i < rows->ends && member < rows->specs[i].child_count; member++)
            set_quick(rows, &(wk_target){WK_TARGET_MEMBER, .column = i, .member = member});
    }
}

/* ---- values ---- */

/* 1 to 8 digits at `text`, of which 8 bytes can be read. */
static inline bool read_digits(const char *text, size_t length, uint64_t *ret_value)
{
    uint64_t word;

    memcpy(&word, text, sizeof word);
    if (length < DIGITS)
        word = word << 8 * (DIGITS - length) | ONES * '0' >> 8 * length; /* zeros before them */
    if (((word & ONES * 0xF0) | ((word + ONES * 6) & ONES * 0xF0) >> 4) != ONES * 0x33)
        return false;
    /* Neighbours become one number: of two digits, of four, of eight. */
    word = (word & ONES * 0x0F) * (10 * (UINT64_C(1) << 8) + 1) >> 8;
    word = (word & UINT64_C(0x00FF00FF00FF00FF)) * (100 * (UINT64_C(1) << 16) + 1) >> 16;
    *ret_value = (word & UINT64_C(0x0000FFFF0000FFFF)) * (10000 * (UINT64_C(1) << 32) + 1) >> 32;
    return true;
}

static inline bool read_i64(const char *text, size_t length, int64_t *ret_value)
{
    uint64_t low, high = 0;

    if (length == 0 || length > 2 * DIGITS)
        return st_parse_i64(text, length, ret_value) == ST_PARSE_OK;
    size_t first = length > DIGITS ? length - DIGITS : 0;
    if ((first && !read_digits(text, first, &high)) || !read_digits(text + first, length - first, &low))
        return st_parse_i64(text, length, ret_value) == ST_PARSE_OK;
    *ret_value = (int64_t)(high * 100000000 + low);
    return true;
}

static inline bool read_i32(const char *text, size_t length, int32_t *ret_value)
{
    int64_t value;

    if (!read_i64(text, length, &value) || value < INT32_MIN || value > INT32_MAX)
        return false;
    *ret_value = (int32_t)value;
    return true;
}

/* Could it be an integer with more digits than a float holds? */
static inline bool may_round(const char *text, size_t length, size_t digits)
{
    return length > digits && !memchr(text, '.', length);
}

/* Digits, a point, digits: both parts together are a double, and so is the power of ten; a division of exact numbers is
 * rounded correctly. */
static inline bool read_f64(const char *text, size_t length, double *ret_value)
{
    static const double powers[DIGITS + 1] = {1e0, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8};
    static const uint64_t whole_powers[DIGITS + 1] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000};
    uint64_t whole, part;
    size_t point = 0;

    while (point < length && point <= DIGITS && text[point] != '.')
        point++;
    size_t behind = length > point + 1 ? length - point - 1 : 0;
    if (point == 0 || point > DIGITS || behind == 0 || behind > DIGITS || point + behind > DIGITS_MAX ||
        !read_digits(text, point, &whole) || !read_digits(text + point + 1, behind, &part))
        return !may_round(text, length, DIGITS_MAX) && st_parse_f64(text, length, ret_value) == ST_PARSE_OK;
    *ret_value = (double)(whole * whole_powers[behind] + part) / powers[behind];
    return true;
}

/* UTF-8 without NUL; mostly ASCII. */
static inline bool is_text(const char *text, size_t length)
{
    uint64_t odd = 0, word;

    for (size_t at = 0; at < length; at += sizeof word) {
        memcpy(&word, text + at, sizeof word);
        if (length - at < sizeof word) { /* what lies behind is not looked at */
            uint64_t inside = (UINT64_C(1) << 8 * (length - at)) - 1;
            word = (word & inside) | (ONES & ~inside);
        }
        odd |= (word | ((word - ONES) & ~word)) & HIGH_BITS;
    }
    return odd == 0 || (st_utf8_is_valid(text, length) && memchr(text, 0, length) == NULL);
}

static bool append_value(const wk_quick *quick, const wk_target *target, const char *text, size_t length)
{
    st_column_builder *builder = quick->builder;
    int64_t i64;
    int32_t i32;
    double f64;

    switch (quick->type) {
    case ST_INT64:
        return read_i64(text, length, &i64) && st_append_i64(builder, i64, NULL) == SLUICE_OK;
    case ST_FLOAT64:
        return read_f64(text, length, &f64) && st_append_f64(builder, f64, NULL) == SLUICE_OK;
    case ST_INT32:
        return read_i32(text, length, &i32) && st_append_i32(builder, i32, NULL) == SLUICE_OK;
    case ST_STRING:
        return length <= WK_VALUE_MAX && is_text(text, length) &&
               st_append_bytes(builder, text, length, NULL) == SLUICE_OK;
    case ST_DATE:
        return st_parse_date(text, length, &i32) == ST_PARSE_OK && st_append_i32(builder, i32, NULL) == SLUICE_OK;
    case ST_TIMESTAMP:
        return st_parse_timestamp_in(text, length, target->style.zone, &i64) == ST_PARSE_OK &&
               st_append_i64(builder, i64, NULL) == SLUICE_OK;
    default:
        if (quick->type == ST_FLOAT32 && may_round(text, length, FLT_DIG))
            return false;
        return length <= WK_VALUE_MAX && st_value_parse(quick->spec, text, length, builder, NULL) == SLUICE_OK;
    }
}

/* The quick path reads no exponent as an integer, so there a code begins with a zero or a sign. */
static inline bool needs_guard(const wk_quick *quick, const char *text, size_t length)
{
    const wk_guard *guard = &quick->guard;

    if (!guard->refuses_codes)
        return false;
    if (quick->type == ST_FLOAT64 && wk_is_unsigned_plain(text, length, &(size_t){0}))
        return guard->watches_floats && !wk_guard_knows_float(guard, text, length);
    if ((text[0] <= '0' || quick->type == ST_FLOAT64) && wk_may_be_code(text, length))
        return true;
    return guard->watches_floats && !wk_guard_knows_float(guard, text, length);
}

uint32_t wk_quick_add(const wk_rows *rows, const wk_record *record, uint32_t first)
{
    const wk_target *targets = record->mapping->targets;
    const wk_field *fields = record->fields;
    uint32_t i = first;

    for (uint32_t count = record->kept; i < count; i++) {
        if (targets[i].kind != WK_TARGET_COLUMN && targets[i].kind != WK_TARGET_MEMBER)
            break;
        const wk_quick *quick = wk_quick_of(rows, &targets[i]);
        size_t length = fields[i].length;
        const char *text = (const char *)record->text + fields[i].start;
        if (!quick->builder || targets[i].spelled || (fields[i].flags & ~quick->flags) || length == 0 ||
            rows->null_lengths[(uint8_t)text[0]] & length_bit(length) || needs_guard(quick, text, length) ||
            !append_value(quick, &targets[i], text, length))
            break;
    }
    return i;
}

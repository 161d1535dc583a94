/*
 * Value types of properties and how columns hold them.
 *
 * A type is one integer: its kind in the low byte and its parameters above, so == compares types and a type without
 * parameters equals its kind. The numbers are never stored. Text, JSON and order of values: store/value/value.h.
 *
 *   type                    in a column and a fragment               as Arrow output, where different
 *   bool, integers, floats  Bool, Int, FloatingPoint
 *   string, bytes           Utf8, Binary
 *   date, timestamp         Date(DAY), Timestamp(MICROSECOND, UTC)
 *   decimal(P,S)            Decimal128
 *   json                    Utf8, compact; extension arrow.json
 *   list<T>                 Binary, packed (list.h)                  List<T>
 *   vector<N>               Binary, N float32                        FixedSizeList<float32, N>
 */
#ifndef STORE_ARROW_TYPE_H
#define STORE_ARROW_TYPE_H

#include <stddef.h>
#include <stdint.h>

typedef uint32_t st_type;
enum {
    ST_BOOL,
    ST_INT32,
    ST_INT64,
    ST_UINT64,
    ST_FLOAT32,
    ST_FLOAT64,
    ST_STRING,
    ST_BYTES,
    ST_DATE,
    ST_TIMESTAMP,
    ST_ROW_ID,    /* uint64; only as a key: types without a key, and the column _row_id */
    ST_COMMIT_ID, /* FixedSizeBinary(16); only the column _commit */
    ST_STRUCT,    /* only `from` and `to`, for a key of several members */
    ST_JSON,
    ST_DECIMAL, /* these three have parameters: compare them with st_type_kind(type) */
    ST_LIST,
    ST_VECTOR,
    ST_KINDS
};

#define ST_DECIMAL_DIGITS_MAX 38u
#define ST_VECTOR_LENGTH_MAX  16384u

#define ST_DECIMAL_OF(precision, scale) (ST_DECIMAL | (st_type)(precision) << 8 | (st_type)(scale) << 16)
#define ST_LIST_OF(item)                (ST_LIST | (st_type)(item) << 8) /* bool to timestamp, or a decimal */
#define ST_VECTOR_OF(length)            (ST_VECTOR | (st_type)(length) << 8)

static inline unsigned st_type_kind(st_type type)
{
    return type & 0xFF;
}

static inline unsigned st_decimal_precision(st_type type)
{
    return type >> 8 & 0xFF;
}

static inline unsigned st_decimal_scale(st_type type)
{
    return type >> 16;
}

/* N of vector<N>; 0 for any other type. */
static inline uint32_t st_vector_length(st_type type)
{
    return st_type_kind(type) == ST_VECTOR ? type >> 8 : 0;
}

static inline bool st_type_has_items(st_type type)
{
    return st_type_kind(type) >= ST_LIST;
}

static inline st_type st_type_item(st_type type)
{
    return st_type_kind(type) == ST_VECTOR ? ST_FLOAT32 : type >> 8;
}

/* list, vector, json: written as JSON in every text format. */
static inline bool st_type_is_nested(st_type type)
{
    return type == ST_JSON || st_type_has_items(type);
}

/* The nested types and decimal: they need version 2 of the stored schema, and cannot be part of a key. */
static inline bool st_type_is_extended(st_type type)
{
    return type >= ST_JSON;
}

static inline bool st_type_has_offsets(st_type type)
{
    return type == ST_STRING || type == ST_BYTES || st_type_is_nested(type);
}

/* Bytes per value; 0 for bool (a bit), struct, and types with offsets. */
static inline size_t st_type_width(st_type type)
{
    static const uint8_t widths[ST_KINDS] = {
        [ST_INT32] = 4, [ST_INT64] = 8,     [ST_UINT64] = 8, [ST_FLOAT32] = 4,    [ST_FLOAT64] = 8,
        [ST_DATE] = 4,  [ST_TIMESTAMP] = 8, [ST_ROW_ID] = 8, [ST_COMMIT_ID] = 16, [ST_DECIMAL] = 16};
    return widths[st_type_kind(type)];
}

/* "int64", "list<decimal(10,2)>"; "row id", "commit id", "struct". st_type_name's text lives until its block ends. */
#define ST_TYPE_TEXT 32
const char *st_type_format(st_type type, char room[ST_TYPE_TEXT]);
#define st_type_name(type) st_type_format((type), (char[ST_TYPE_TEXT]){0})
int st_type_parse(const char *name, st_type *ret_type); /* 1 when `name` is a property type within the limits */
/* Does `to` hold every value of `from`, so that fragments need no rewriting? int32 to int64, or a
 * decimal to more digits at the same scale. A float32 does not keep its digits as a float64. */
int st_type_widens(st_type from, st_type to);
int st_type_keeps_values(st_type from, st_type to); /* it is the same, or widens */
/* May a file have the first type for a property of the second? Releases up to 0.6.0 also widened float32 without a rewrite, and
 * such a file is read as its exact values. */
int st_type_reads_as(st_type stored, st_type wanted);

#endif

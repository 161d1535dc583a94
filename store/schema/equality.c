/*
 * See equality.h. A value is a byte for its kind, a length of 32 bits, and its text (value.h); a list has its items instead.
 * The text of a number is that of an integer if one of 64 bits equals it, and else that of the float which it is read as.
 */
#include "store/schema/equality.h"
#include "platform/bytes.h"
#include "platform/digest.h"
#include "store/arrow/list.h"
#include "store/value/point.h"
#include "store/value/scalar.h"
#include <float.h>
#include <math.h>

#define HEAD 5u

typedef enum kind { K_NULL, K_BOOL, K_NUMBER, K_STRING, K_BYTES, K_DATE, K_DATETIME, K_LIST, K_JSON, KINDS } kind;

static const struct {
    const char *name;
    st_type type;
} tags[KINDS] = {[K_NUMBER] = {"$float", ST_FLOAT64},
                 [K_BYTES] = {"$bytes", ST_BYTES},
                 [K_DATE] = {"$date", ST_DATE},
                 [K_DATETIME] = {"$datetime", ST_TIMESTAMP}};

static kind kind_of_type(st_type type)
{
    static const kind kinds[ST_KINDS] = {[ST_BOOL] = K_BOOL, [ST_STRING] = K_STRING,      [ST_BYTES] = K_BYTES,
                                         [ST_DATE] = K_DATE, [ST_TIMESTAMP] = K_DATETIME, [ST_JSON] = K_JSON,
                                         [ST_LIST] = K_LIST, [ST_VECTOR] = K_LIST};
    return kinds[st_type_kind(type)] ? kinds[st_type_kind(type)] : K_NUMBER;
}

static kind kind_of(st_datum value)
{
    return (kind) * (const uint8_t *)value.bytes;
}

static st_datum content_of(st_datum value)
{
    return (st_datum){(const uint8_t *)value.bytes + HEAD, value.length - HEAD};
}

unsigned st_canonical_kind(st_datum value)
{
    static_assert(KINDS <= 16, "equality.h promises that");
    return kind_of(value);
}

st_datum st_canonical_content(st_datum value)
{
    return content_of(value);
}

bool st_canonical_is_string(unsigned of)
{
    return of == K_STRING;
}

bool st_canonical_is_number(unsigned of)
{
    return of == K_NUMBER;
}

/* ---- encoding ---- */

static sluice_status begin(kind of, pf_buffer *bytes, sluice_error *err)
{
    return pf_buffer_append(bytes, (const uint8_t[HEAD]){(uint8_t)of}, HEAD, err);
}

static sluice_status end(size_t start, pf_buffer *bytes, sluice_error *err)
{
    if (bytes->length - start > UINT32_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a value is too large to compare");
    pf_put_u32(bytes->data + start + 1, (uint32_t)(bytes->length - start - HEAD));
    return SLUICE_OK;
}

/* Replaces the number's text, which ends the buffer. `exact`: it has no exponent, and keeps the digits that a float would lose. */
static sluice_status normalize(size_t at, bool exact, pf_buffer *bytes, sluice_error *err)
{
    const char *text = (const char *)bytes->data + at, *point = memchr(text, '.', bytes->length - at);
    char shortest[ST_SCALAR_TEXT_MAX];
    size_t length = bytes->length - at;
    __int128 digits[2] = {0, 1};
    double real = 0;
    if (exact && !point && length <= DBL_DIG && (length != 2 || memcmp(text, "-0", 2) != 0))
        return SLUICE_OK; /* a float holds this integer, and prints it as it is */
    while (exact && point && text + length > point && (text[length - 1] == '0' || text[length - 1] == '.'))
        length--;
    bytes->length = at + length;
    if (st_parse_f64(text, length, &real) != ST_PARSE_OK)
        return SLUICE_OK;
    const size_t size = fabs(real) < 0x1p64 && real == trunc(real) ? st_format_decimal((__int128)real, 0, shortest)
                                                                   : st_format_f64(real, shortest);
    const int64_t scale = point && text + length > point ? text + length - point - 1 : 0;
    if (exact && (st_parse_decimal(text, length, ST_DECIMAL_DIGITS_MAX, scale, &digits[0]) != ST_PARSE_OK ||
                  st_parse_decimal(shortest, size, ST_DECIMAL_DIGITS_MAX, scale, &digits[1]) != ST_PARSE_OK ||
                  digits[0] != digits[1]))
        return SLUICE_OK;
    bytes->length = at;
    return pf_buffer_append(bytes, shortest, size, err);
}

sluice_status st_canonical_null(pf_buffer *bytes, sluice_error *err)
{
    return begin(K_NULL, bytes, err);
}

sluice_status st_canonical_datum(st_type type, st_datum value, pf_buffer *bytes, sluice_error *err)
{
    const size_t start = bytes->length;
    if (!value.bytes)
        return st_canonical_null(bytes, err);
    if (type == ST_JSON)
        return st_canonical_json(value.bytes, value.length, false, bytes, err);
    PF_TRY(begin(kind_of_type(type), bytes, err));
    for (st_datum item; st_type_has_items(type) && st_items_next(type, &value, &item);)
        PF_TRY(st_canonical_datum(st_type_item(type), item, bytes, err));
    PF_TRY(st_type_has_items(type) ? st_items_end(value, err) : st_datum_text(type, value, bytes, err));
    if (type == ST_FLOAT32 || type == ST_FLOAT64 || st_type_kind(type) == ST_DECIMAL)
        PF_TRY(normalize(start + HEAD, st_type_kind(type) == ST_DECIMAL, bytes, err));
    return end(start, bytes, err);
}

/* *ret_datum is null if the text is no value of the type. */
static sluice_status try_parse(st_type type, st_datum text, st_datum_room *room, st_datum *ret_datum, sluice_error *err)
{
    const sluice_status status =
        st_datum_parse(type, (st_text_style){0}, text.bytes, text.length, room, ret_datum, NULL);
    if (status != SLUICE_OK)
        *ret_datum = (st_datum){0};
    return status == SLUICE_RESOURCE_LIMIT ? pf_fail_memory(err) : SLUICE_OK;
}

static bool is_utc(const st_node *text)
{
    return text->length > 6 &&
           (text->text[text->length - 1] == 'Z' || !strcmp(text->text + text->length - 6, "+00:00"));
}

/* Appends nothing unless the tag is of a kind that columns have. */
static sluice_status put_tagged(const st_node *tag, pf_buffer *bytes, sluice_error *err)
{
    const size_t start = bytes->length;
    st_datum_room room = {0};
    st_datum datum = {0};
    kind of = K_NULL;
    while (of < KINDS && (!tags[of].name || strcmp(tags[of].name, tag->name) != 0))
        of++;
    if (of == KINDS)
        return SLUICE_OK;
    sluice_status status = try_parse(tags[of].type, (st_datum){tag->text, tag->length}, &room, &datum, err);
    if (datum.bytes && (of != K_DATETIME || is_utc(tag)))
        status = st_canonical_datum(tags[of].type, datum, bytes, err);
    pf_buffer_free(&room.buffer);
    if (status != SLUICE_OK || bytes->length > start || of != K_DATETIME)
        return status;
    PF_TRY(begin(of, bytes, err));
    PF_TRY(pf_buffer_append(bytes, tag->text, tag->length, err));
    return end(start, bytes, err);
}

sluice_status st_canonical_node(const st_node *node, bool has_points, pf_buffer *bytes, sluice_error *err)
{
    static const kind kinds[] = {[ST_NODE_OBJECT] = K_JSON,
                                 [ST_NODE_ARRAY] = K_LIST,
                                 [ST_NODE_STRING] = K_STRING,
                                 [ST_NODE_NUMBER] = K_NUMBER,
                                 [ST_NODE_BOOL] = K_BOOL};
    const size_t start = bytes->length;
    if (!node || node->kind == ST_NODE_NULL)
        return st_canonical_null(bytes, err);
    const kind of = kinds[node->kind];
    if (of == K_JSON && node->count == 1 && node->first->kind == ST_NODE_STRING)
        PF_TRY(put_tagged(node->first, bytes, err));
    if (bytes->length > start)
        return SLUICE_OK;
    PF_TRY(begin(of, bytes, err));
    for (const st_node *item = node->first; item && of == K_LIST; item = item->next)
        PF_TRY(st_canonical_node(item, has_points, bytes, err));
    st_point point;
    if (has_points && st_point_from_node(node, &point))
        PF_TRY(st_point_write_tagged(&point, bytes, err));
    else if (of != K_LIST)
        PF_TRY(of == K_STRING ? pf_buffer_append(bytes, node->text, node->length, err)
                              : st_node_write(node, ST_JSON_VALUE_DEPTH, bytes, err));
    if (of == K_NUMBER)
        PF_TRY(normalize(start + HEAD, !strpbrk(node->text, ".eE"), bytes, err));
    return end(start, bytes, err);
}

sluice_status st_canonical_json(const char *json, size_t length, bool has_points, pf_buffer *bytes, sluice_error *err)
{
    st_tree *tree = NULL;
    PF_TRY(st_tree_parse(json, length, ST_JSON_VALUE_NODES, &tree, &(const char *){0}, &(uint64_t){0}, err));
    const sluice_status status = st_canonical_node(st_tree_root(tree), has_points, bytes, err);
    st_tree_free(tree);
    return status;
}

sluice_status st_canonical_input(st_type type, st_datum value, bool has_points, pf_buffer *bytes, sluice_error *err)
{
    return type == ST_JSON && value.bytes ? st_canonical_json(value.bytes, value.length, has_points, bytes, err)
                                          : st_canonical_datum(type, value, bytes, err);
}

/* ---- tuples ---- */

st_datum st_canonical_next(st_datum *tuple)
{
    const uint8_t *head = tuple->bytes;
    PF_ASSERT(tuple->length >= HEAD && pf_get_u32(head + 1) <= tuple->length - HEAD);
    const st_datum value = {head, HEAD + (size_t)pf_get_u32(head + 1)};
    *tuple = (st_datum){head + value.length, tuple->length - value.length};
    return value;
}

bool st_canonical_has_null(st_datum tuple)
{
    while (tuple.length > 0)
        if (kind_of(st_canonical_next(&tuple)) == K_NULL)
            return true;
    return false;
}

bool st_canonical_equal(st_datum a, st_datum b)
{
    return a.length == b.length && (a.length == 0 || memcmp(a.bytes, b.bytes, a.length) == 0);
}

uint64_t st_canonical_hash(st_datum tuple)
{
    return pf_xxh64_of(tuple.bytes, tuple.length);
}

/* ---- decoding ---- */

sluice_status st_canonical_to_json(st_datum value, bool tagged, pf_buffer *json, sluice_error *err)
{
    const kind of = kind_of(value);
    st_datum content = content_of(value);
    const char last = ((const char *)value.bytes)[value.length - 1];
    if (of == K_NULL)
        return pf_buffer_append_text(json, "null", err);
    if (of == K_BOOL || of == K_JSON || (of == K_NUMBER && last <= '9')) /* not NaN or Infinity */
        return pf_buffer_append(json, content.bytes, content.length, err);
    if (of == K_LIST) {
        PF_TRY(pf_buffer_append_text(json, "[", err));
        while (content.length > 0) {
            PF_TRY(st_canonical_to_json(st_canonical_next(&content), tagged, json, err));
            PF_TRY(pf_buffer_append(json, ",", content.length > 0, err));
        }
        return pf_buffer_append_text(json, "]", err);
    }
    if (tagged && tags[of].name)
        PF_TRY(pf_buffer_append_format(json, err, "{\"%s\":", tags[of].name));
    PF_TRY(st_datum_json(ST_STRING, content, json, err));
    return pf_buffer_append(json, "}", tagged && tags[of].name, err);
}

sluice_status st_canonical_convert(st_datum value, st_type type, st_datum_room *room, st_datum *ret_datum,
                                   sluice_error *err)
{
    pf_buffer json = {0};
    *ret_datum = (st_datum){0};
    if (kind_of(value) != kind_of_type(type) && type != ST_JSON)
        return SLUICE_OK;
    if (!st_type_is_nested(type))
        return try_parse(type, content_of(value), room, ret_datum, err);
    sluice_status status = st_canonical_to_json(value, false, &json, err);
    if (status == SLUICE_OK) /* a nested value is always built in the room */
        status = try_parse(type, st_bytes_of(&json), room, ret_datum, err);
    pf_buffer_free(&json);
    return status;
}

sluice_status st_canonical_to_datum(st_datum value, st_type type, st_datum_room *room, st_datum *ret_datum,
                                    sluice_error *err)
{
    pf_buffer again = {0};
    PF_TRY(st_canonical_convert(value, type, room, ret_datum, err));
    if (!ret_datum->bytes || type == ST_STRING || type == ST_INT64)
        return SLUICE_OK;
    const sluice_status status = st_canonical_datum(type, *ret_datum, &again, err);
    if (!st_canonical_equal(value, st_bytes_of(&again)))
        *ret_datum = (st_datum){0};
    pf_buffer_free(&again);
    return status;
}

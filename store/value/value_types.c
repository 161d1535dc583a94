/*
 * The table of type operations (value.h), over the grammars of scalar.h. A new type gets a row here, a layout in
 * store/arrow/type.h, and its Arrow counterpart. Types of fixed width allocate nothing.
 */
#include "platform/ids.h"
#include "store/format/json.h"
#include "store/value/scalar.h"
#include "store/value/value_list.h"

#define SHOWN_MAX 64 /* bytes of a value that a message shows */

typedef struct type_ops {
    /* Fixed width: into an aligned value, and into ST_SCALAR_TEXT_MAX bytes. */
    st_parse (*parse)(st_type type, const char *text, size_t length, void *ret_value);
    size_t (*format)(st_type type, const void *value, char *ret_text);
    int (*compare)(st_type type, st_datum a, st_datum b);
    /* Variable width: into an empty buffer, and appended to one. Without them, a value is its own text. */
    sluice_status (*decode)(st_type type, st_text_style style, const char *text, size_t length, pf_buffer *value,
                            sluice_error *err);
    sluice_status (*encode)(st_type type, st_datum value, pf_buffer *text, sluice_error *err);
    st_node_kind json; /* what it accepts besides a string */
    bool quoted;       /* in JSON output */
    const char *hint;
} type_ops;

static sluice_status refuse(st_type type, const char *text, size_t length, st_parse parse, sluice_error *err)
{
    static const char safe[] = "a value is not of its column's type";
    const char *cause = type == ST_INT32 || type == ST_INT64 ? "is not an" : type == ST_BYTES ? "is not" : "is not a";
    size_t shown = length < SHOWN_MAX ? length : SHOWN_MAX;

    if (!st_utf8_is_valid(text, length))
        return pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, safe, "the value is not valid UTF-8");
    while (shown < length && ((unsigned char)text[shown] & 0xC0) == 0x80)
        shown--;
    if (parse == ST_PARSE_RANGE)
        cause = "is out of range for";
    else if (parse == ST_PARSE_ZONE)
        cause = "has no offset, and the header's time zone is not a fixed offset, so it is not a";
    else if (parse == ST_PARSE_INEXACT)
        cause = type == ST_TIMESTAMP ? "is finer than microseconds or in a leap second, so it is not a"
                                     : "has too many digits after the point for";
    return pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, safe, "\"%.*s%s\" %s %s", (int)shown, text,
                           shown < length ? "..." : "", cause, type == ST_BYTES ? "base64" : st_type_name(type));
}

/* ---- fixed width ---- */

/* Defines parse_NAME, format_NAME and compare_NAME from two expressions over their parameters. */
#define SCALAR(name, ctype, parsed, formatted)                                                                         \
    static st_parse parse_##name(st_type type, const char *text, size_t length, void *value)                           \
    {                                                                                                                  \
        (void)type;                                                                                                    \
        return parsed;                                                                                                 \
    }                                                                                                                  \
    static size_t format_##name(st_type type, const void *bytes, char *text)                                           \
    {                                                                                                                  \
        ctype value;                                                                                                   \
        (void)type;                                                                                                    \
        memcpy(&value, bytes, sizeof value);                                                                           \
        return formatted;                                                                                              \
    }                                                                                                                  \
    static int compare_##name(st_type type, st_datum a, st_datum b)                                                    \
    {                                                                                                                  \
        ctype left, right;                                                                                             \
        (void)type;                                                                                                    \
        memcpy(&left, a.bytes, sizeof left);                                                                           \
        memcpy(&right, b.bytes, sizeof right);                                                                         \
        return left < right ? -1 : left > right ? 1 : left == right ? 0 : ST_UNORDERED;                                \
    }

SCALAR(boolean, uint8_t, st_parse_bool(text, length, value), (size_t)(stpcpy(text, value ? "true" : "false") - text))
SCALAR(i32, int32_t, st_parse_i32(text, length, value), st_format_i64(value, text))
SCALAR(i64, int64_t, st_parse_i64(text, length, value), st_format_i64(value, text))
SCALAR(u64, uint64_t, st_parse_u64(text, length, value), st_format_u64(value, text))
SCALAR(f32, float, st_parse_f32(text, length, value), st_format_f32(value, text))
SCALAR(f64, double, st_parse_f64(text, length, value), st_format_f64(value, text))
SCALAR(date, int32_t, st_parse_date(text, length, value), st_format_date(value, text))
SCALAR(timestamp, int64_t, st_parse_timestamp(text, length, value), st_format_timestamp(value, text))
SCALAR(decimal, __int128, st_parse_decimal(text, length, st_decimal_precision(type), st_decimal_scale(type), value),
       st_format_decimal(value, st_decimal_scale(type), text))

static st_parse parse_id(st_type type, const char *text, size_t length, void *ret_value)
{
    char copy[PF_ID_TEXT] = "";
    (void)type;
    if (length == sizeof copy - 1)
        memcpy(copy, text, length);
    return pf_id_parse(copy, ret_value) ? ST_PARSE_OK : ST_PARSE_BAD;
}

static size_t format_id(st_type type, const void *value, char *ret_text)
{
    (void)type;
    pf_id_text(value, ret_text);
    return PF_ID_TEXT - 1;
}

/* ---- variable width ---- */

static int compare_bytes(st_type type, st_datum a, st_datum b)
{
    int order = memcmp(a.bytes, b.bytes, a.length < b.length ? a.length : b.length);
    (void)type;
    return order ? (order > 0) - (order < 0) : (a.length > b.length) - (a.length < b.length);
}

static sluice_status decode_base64(st_type type, st_text_style style, const char *text, size_t length, pf_buffer *value,
                                   sluice_error *err)
{
    (void)style;
    PF_TRY(pf_buffer_reserve(value, length / 4 * 3, err));
    st_parse parse = st_parse_base64(text, length, value->data, &value->length);
    return parse == ST_PARSE_OK ? SLUICE_OK : refuse(type, text, length, parse, err);
}

static sluice_status encode_base64(st_type type, st_datum value, pf_buffer *text, sluice_error *err)
{
    (void)type;
    PF_TRY(pf_buffer_reserve(text, (value.length + 2) / 3 * 4 + 1, err));
    text->length += st_format_base64(value.bytes, value.length, (char *)text->data + text->length);
    return SLUICE_OK;
}

/* Leaves `value` empty for null. */
static sluice_status decode_json(st_type type, st_text_style style, const char *text, size_t length, pf_buffer *value,
                                 sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem;
    uint64_t line;
    sluice_status status = st_tree_parse(text, length, ST_JSON_VALUE_NODES, &tree, &problem, &line, err);

    (void)type;
    (void)style;
    if (problem)
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "the value is not valid JSON: %s", problem);
    if (status == SLUICE_RESOURCE_LIMIT && line > 0)
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "the JSON has more values than the limit of %u",
                       ST_JSON_VALUE_NODES);
    if (status == SLUICE_OK && st_tree_root(tree)->kind != ST_NODE_NULL)
        status = st_node_write(st_tree_root(tree), ST_JSON_VALUE_DEPTH, value, err);
    st_tree_free(tree);
    return status;
}

/* ---- the table ---- */

#define FIXED(name) .parse = parse_##name, .format = format_##name, .compare = compare_##name
#define ITEMS  .decode = st_items_parse, .encode = st_items_text, .compare = st_items_compare, .json = ST_NODE_ARRAY
#define NUMBER .json = ST_NODE_NUMBER
#define TEXT   .json = ST_NODE_STRING, .quoted = true
#define FLOAT_HINT                                                                                                     \
    "write a number with a decimal point and no spaces or thousands separators, such as -1.5 or 2e10 (or NaN, "        \
    "Infinity)"

static const type_ops table[ST_KINDS] = {
    [ST_BOOL] = {FIXED(boolean), .json = ST_NODE_BOOL, .hint = "write true or false"},
    [ST_INT32] = {FIXED(i32), NUMBER,
                  .hint = "write an integer from -2147483648 to 2147483647, in digits only, such as -12"},
    [ST_INT64] = {FIXED(i64), NUMBER,
                  .hint =
                      "write an integer from -9223372036854775808 to 9223372036854775807, in digits only, such as -12"},
    [ST_UINT64] = {FIXED(u64), NUMBER, .hint = "write an integer from 0 to 18446744073709551615, in digits only"},
    [ST_FLOAT32] = {FIXED(f32), NUMBER, .hint = FLOAT_HINT},
    [ST_FLOAT64] = {FIXED(f64), NUMBER, .hint = FLOAT_HINT},
    [ST_DECIMAL] =
        {FIXED(decimal), NUMBER, .quoted = true,
         .hint =
             "write a number such as -12.50; decimal(P,S) holds P digits, S of them after the point, and never rounds"},
    [ST_DATE] = {FIXED(date), TEXT, .hint = "write a date such as 2026-01-31"},
    [ST_TIMESTAMP] =
        {FIXED(timestamp), TEXT,
         .hint = "write a time such as 2026-01-31T12:34:56.789Z, or with an offset such as +01:00 in place of the Z"},
    [ST_STRING] = {.compare = compare_bytes,
                   TEXT,
                   .hint = "name the file's encoding, such as --encoding windows-1252 for Western European text, or "
                           "convert it: iconv -f WINDOWS-1252 -t UTF-8"},
    [ST_BYTES] = {.decode = decode_base64,
                  .encode = encode_base64,
                  .compare = compare_bytes,
                  TEXT,
                  .hint = "write the bytes in base64 with its padding, such as c2x1aWNlIQ=="},
    [ST_JSON] = {.decode = decode_json,
                 .compare = compare_bytes,
                 .json = ST_NODE_OBJECT,
                 .hint = "write one JSON value, such as {\"a\":[1,2]}; a string needs double quotes"},
    [ST_LIST] = {ITEMS,
                 .hint = "write a list such as [1,2] or [\"a\",\"b\"]; for a;b, name the column as in tags:string[]"},
    [ST_VECTOR] = {ITEMS, .hint = "write a list of exactly the vector's length, such as [0.5,-1,2e-3]"},
    [ST_ROW_ID] = {FIXED(u64), NUMBER},
    [ST_COMMIT_ID] = {.parse = parse_id, .format = format_id, .compare = compare_bytes, TEXT},
    [ST_STRUCT] = {.json = ST_NODE_ARRAY},
};

bool st_type_is_number(st_type type)
{
    return table[st_type_kind(type)].json == ST_NODE_NUMBER;
}

bool st_type_accepts(st_type type, st_node_kind kind)
{
    return kind == ST_NODE_STRING || kind == table[st_type_kind(type)].json || type == ST_JSON;
}

const char *st_type_hint(st_type type)
{
    return table[st_type_kind(type)].hint;
}

sluice_status st_datum_parse(st_type type, st_text_style style, const char *text, size_t length, st_datum_room *room,
                             st_datum *ret_value, sluice_error *err)
{
    const type_ops *ops = &table[st_type_kind(type)];
    st_parse parse = ST_PARSE_OK;

    text = length ? text : "";
    if (ops->parse) {
        parse = style.zone && type == ST_TIMESTAMP
                    ? st_parse_timestamp_in(text, length, style.zone, (void *)room->fixed)
                    : ops->parse(type, text, length, room->fixed);
        *ret_value = (st_datum){room->fixed, type == ST_BOOL ? 1 : st_type_width(type)};
    } else if (ops->decode) {
        room->buffer.length = 0;
        PF_TRY(ops->decode(type, style, text, length, &room->buffer, err));
        *ret_value = room->buffer.length ? (st_datum){room->buffer.data, room->buffer.length}
                                         : (st_datum){type == ST_JSON ? NULL : "", 0};
    } else {
        parse = st_utf8_is_valid(text, length) ? ST_PARSE_OK : ST_PARSE_BAD;
        *ret_value = (st_datum){text, length};
    }
    return parse == ST_PARSE_OK ? SLUICE_OK : refuse(type, text, length, parse, err);
}

sluice_status st_datum_from_node(st_type type, const st_node *node, st_datum_room *room, st_datum *ret_value,
                                 sluice_error *err)
{
    pf_buffer text = {0};

    PF_ASSERT(st_type_accepts(type, node->kind));
    if (node->text && type != ST_JSON)
        return st_datum_parse(type, (st_text_style){0}, node->text, node->length, room, ret_value, err);
    sluice_status status = st_node_write(node, ST_JSON_VALUE_DEPTH, &text, err);
    if (status == SLUICE_OK)
        status = st_datum_parse(type, (st_text_style){0}, (const char *)text.data, text.length, room, ret_value, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status st_datum_text(st_type type, st_datum value, pf_buffer *buffer, sluice_error *err)
{
    const type_ops *ops = &table[st_type_kind(type)];

    if (!ops->format)
        return ops->encode ? ops->encode(type, value, buffer, err)
                           : pf_buffer_append(buffer, value.bytes, value.length, err);
    if (buffer->capacity - buffer->length < ST_SCALAR_TEXT_MAX)
        PF_TRY(pf_buffer_reserve(buffer, ST_SCALAR_TEXT_MAX, err));
    buffer->length += ops->format(type, value.bytes, (char *)buffer->data + buffer->length);
    return SLUICE_OK;
}

sluice_status st_datum_json(st_type type, st_datum value, pf_buffer *buffer, sluice_error *err)
{
    size_t start = buffer->length;

    if (!value.bytes)
        return pf_buffer_append_text(buffer, "null", err);
    if (type == ST_STRING) {
        st_json json;
        st_json_begin(&json, buffer);
        st_json_bytes_text(&json, value.bytes, value.length);
        return st_json_end(&json, false, err);
    }
    if (!table[st_type_kind(type)].quoted) {
        PF_TRY(st_datum_text(type, value, buffer, err));
        if (!st_type_is_number(type) || buffer->data[buffer->length - 1] <= '9')
            return SLUICE_OK;
        buffer->length = start; /* NaN or Infinity, which JSON lacks */
    }
    PF_TRY(pf_buffer_append(buffer, "\"", 1, err));
    PF_TRY(st_datum_text(type, value, buffer, err)); /* nothing in it needs an escape */
    return pf_buffer_append(buffer, "\"", 1, err);
}

int st_datum_compare(st_type type, st_datum a, st_datum b)
{
    return a.bytes && b.bytes ? table[st_type_kind(type)].compare(type, a, b) : !a.bytes - !b.bytes;
}

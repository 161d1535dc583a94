#include "ops/sql/parameters.h"
#include "ops/sql/sql_text.h"
#include "ops/sql/vectors.h"
#include "platform/duckdb_errors.h"
#include "query/value/parameters.h"
#include "store/arrow/list.h"
#include "store/read/filter.h"
#include "store/value/point.h"
#include "store/value/scalar.h"
#include "store/value/value.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

/* DuckDB multiplies narrower decimals in 64 bits, where a number with many digits soon overflows. */
#define WIDE_DIGITS 19u

typedef struct parameter_use {
    bool compared, narrow;
} parameter_use;

/* ---- types of JSON values ---- */

/* Of a number, or of all numbers from `first` on: the first type that holds them exactly. */
static st_type number_type(const st_node *first, parameter_use use)
{
    bool is_signed = true, is_unsigned = true;
    size_t digits = 0, scale = 0; /* before and after the point */
    for (const st_node *node = first; node; node = node->next) {
        int64_t signed_value;
        uint64_t unsigned_value;
        if (node->kind != ST_NODE_NUMBER)
            continue;
        if (strpbrk(node->text, use.compared ? "eE" : ".eE"))
            return ST_FLOAT64;
        size_t point = strcspn(node->text, "."), before = point - (node->text[0] == '-');
        digits = before > digits ? before : digits;
        scale = node->length > point + 1 + scale ? node->length - point - 1 : scale;
        is_signed &= st_parse_i64(node->text, node->length, &signed_value) == ST_PARSE_OK;
        is_unsigned &= st_parse_u64(node->text, node->length, &unsigned_value) == ST_PARSE_OK;
    }
    if (scale == 0)
        return is_signed ? ST_INT64 : is_unsigned ? ST_UINT64 : ST_DECIMAL_OF(ST_DECIMAL_DIGITS_MAX, 0);
    digits += scale;
    return digits > ST_DECIMAL_DIGITS_MAX ? ST_FLOAT64
                                          : ST_DECIMAL_OF(digits > WIDE_DIGITS ? digits : WIDE_DIGITS, scale);
}

/* False for objects and for nested or mixed arrays, which stay text. */
static bool infer_type(const st_node *root, parameter_use use, st_type *ret_type)
{
    const st_node *first = root->kind == ST_NODE_ARRAY ? root->first : root;
    st_node_kind kind = ST_NODE_NULL;
    for (const st_node *node = first; node; node = node->next) {
        if (node->kind == ST_NODE_NULL)
            continue;
        if (node->kind == ST_NODE_OBJECT || node->kind == ST_NODE_ARRAY || (kind != ST_NODE_NULL && kind != node->kind))
            return false;
        kind = node->kind;
    }
    st_type type = kind == ST_NODE_NUMBER ? number_type(first, use) : kind == ST_NODE_BOOL ? ST_BOOL : ST_STRING;
    *ret_type = root->kind == ST_NODE_ARRAY ? ST_LIST_OF(type) : type;
    return true;
}

/* ---- DuckDB's values; NULL without memory ---- */

static void *scalar_value(st_type type, st_datum datum, bool narrow)
{
    union {
        bool boolean;
        int32_t i32;
        int64_t i64;
        uint64_t u64;
        float f32;
        double f64;
        duck_hugeint huge;
    } as = {0};
    if (!datum.bytes)
        return duck.create_null_value();
    memcpy(&as, datum.bytes, datum.length < sizeof as ? datum.length : sizeof as);
    switch (st_type_kind(type)) {
    case ST_BOOL:
        return duck.create_bool(as.boolean);
    case ST_INT32:
        return narrow ? duck.create_int32(as.i32) : duck.create_int64(as.i32);
    case ST_INT64:
        return narrow && as.i64 == as.i32 ? duck.create_int32(as.i32) : duck.create_int64(as.i64);
    case ST_UINT64:
        return duck.create_uint64(as.u64);
    case ST_FLOAT32:
    case ST_FLOAT64:
        return duck.create_double(type == ST_FLOAT32 ? (double)as.f32 : as.f64);
    case ST_DATE:
        return duck.create_date((duck_date){as.i32});
    case ST_TIMESTAMP:
        return duck.create_timestamp_tz((duck_timestamp){as.i64});
    case ST_DECIMAL:
        return duck.create_decimal(
            (duck_decimal){(uint8_t)st_decimal_precision(type), (uint8_t)st_decimal_scale(type), as.huge});
    case ST_BYTES:
        return duck.create_blob(datum.bytes, datum.length);
    default:
        return duck.create_varchar_length(datum.bytes, datum.length);
    }
}

static void *items_value(st_type type, st_datum packed)
{
    st_datum item;
    uint64_t count = 0, made = 0;
    bool has_values = false;
    for (st_datum rest = packed; st_items_next(type, &rest, &item); count++)
        has_values |= item.bytes != NULL;
    void **items = calloc(count + 1, sizeof *items), *list = NULL;
    if (!items)
        return NULL;
    while (made < count && st_items_next(type, &packed, &item) &&
           (items[made] = scalar_value(st_type_item(type), item, false)))
        made++;
    /* A list without values compares with a column of any type. */
    void *item_type = has_values ? sql_logical_type(&(st_column_spec){.type = st_type_item(type)})
                                 : duck.create_logical_type(DUCK_SQLNULL);
    if (made == count)
        list = (st_vector_length(type) ? duck.create_array_value : duck.create_list_value)(item_type, items, count);
    duck.destroy_logical_type(&item_type);
    while (made > 0)
        duck.destroy_value(&items[--made]);
    free(items);
    return list;
}

/* ---- binding ---- */

/* SQL has a point as its text, as in the table of a label. */
static sluice_status parse_point(const char *text, sql_value *value, sluice_error *err)
{
    st_point point;
    char formatted[ST_POINT_TEXT_MAX];
    const sluice_status status =
        st_tree_parse(text, strlen(text), ST_JSON_VALUE_NODES, &value->tree, &(const char *){0}, &(uint64_t){0}, NULL);
    const bool is_tag = status == SLUICE_OK && st_point_from_node(st_tree_root(value->tree), &point);
    const char *problem = is_tag ? NULL : st_point_parse_any(text, strlen(text), (st_point_fields){0}, &point);
    if (problem)
        return pf_fail(err, SLUICE_CONSTRAINT_TYPE, "SQL takes a single point: %s", problem);
    PF_TRY(pf_buffer_append(&value->room.buffer, formatted, st_point_format(&point, formatted), err));
    value->datum = (st_datum){value->room.buffer.data, value->room.buffer.length};
    return SLUICE_OK;
}

/* `parameter` has an equals sign. */
static sluice_status parse_value(const char *parameter, parameter_use use, sql_value *value, sluice_error *err)
{
    const char *text = strchr(parameter, '=') + 1, *colon = parameter + strcspn(parameter, ":="), *problem = NULL;
    uint64_t line = 0;
    value->type = ST_STRING;
    if (strncmp(colon, QY_POINT_SUFFIX "=", strlen(QY_POINT_SUFFIX "=")) == 0)
        return parse_point(text, value, err);
    if (*colon == ':') {
        char type_name[SQL_NAME_BYTES];
        (void)snprintf(type_name, sizeof type_name, "%.*s", (int)(text - colon - 2), colon + 1);
        if (!st_type_parse(type_name, &value->type))
            return pf_fail_private(err, SLUICE_USAGE, "unknown type", "unknown type \"%s\"", type_name);
    } else if (st_tree_parse(text, strlen(text), ST_LIST_ITEMS_MAX + 1, &value->tree, &problem, &line, NULL) ==
               SLUICE_RESOURCE_LIMIT) {
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "it has too many items");
    }
    const st_node *json = value->tree ? st_tree_root(value->tree) : NULL;
    if (!json || !infer_type(json, use, &value->type))
        return st_datum_parse(value->type, (st_text_style){0}, text, strlen(text), &value->room, &value->datum, err);
    return json->kind == ST_NODE_NULL ? SLUICE_OK
                                      : st_datum_from_node(value->type, json, &value->room, &value->datum, err);
}

void sql_value_free(sql_value *value)
{
    pf_buffer_free(&value->room.buffer);
    st_tree_free(value->tree);
}

bool sql_compared_value(const op_value *parameters, const char *name, sql_value *value)
{
    for (uint64_t i = parameters->number; i-- > 0;) { /* the last of a name counts */
        const char *parameter = parameters->items[i];
        if (strcspn(parameter, ":=") == strlen(name) && strncasecmp(parameter, name, strlen(name)) == 0)
            return strchr(parameter, '=') &&
                   parse_value(parameter, (parameter_use){.compared = true}, value, NULL) == SLUICE_OK;
    }
    return false;
}

typedef struct binding {
    void *statement;
    uint64_t count;
    bool *compared; /* by DuckDB's index of a parameter, from 1 to count */
    bool narrow;
    const char *text;
    const op_value *parameters;
} binding;

/* Does a table function's "where" := FILTER mention the name? The filter is a literal, or a parameter itself. */
static bool is_in_filter(const binding *to, const char *name)
{
    bool follows = false, found = false;
    for (sql_token token = sql_first_token(to->text); token.length > 0 && !found; token = sql_next_token(token)) {
        if (follows && token.text[0] == '\'') {
            char *filter = strndup(token.text, token.length);
            found = filter && st_filter_mentions(filter, name, strlen(name));
            free(filter);
        }
        for (uint64_t i = 0; follows && sql_is_parameter(token) && i < to->parameters->number; i++)
            found |= st_filter_mentions(to->parameters->items[i], name, strlen(name));
        follows = sql_token_in(token, "\"where\"") || (follows && strchr(":=>", token.text[0]));
    }
    return found;
}

static void mark_compared(void *context, const char *name)
{
    binding *to = context;
    uint64_t index = 0;
    if (!duck.bind_parameter_index(to->statement, &index, name) && index <= to->count)
        to->compared[index] = true;
}

static sluice_status bind_one(const binding *to, const char *parameter, sluice_error *err)
{
    char name[SQL_NAME_BYTES];
    uint64_t index = 0;
    sql_value parsed = {0};
    void *value = NULL;
    sluice_error cause;
    if (!strchr(parameter, '='))
        return pf_fail(err, SLUICE_USAGE, "--param needs NAME=VALUE");
    (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(parameter, ":="), parameter);
    if (duck.bind_parameter_index(to->statement, &index, name))
        return is_in_filter(to, name)
                   ? SLUICE_OK
                   : pf_fail_private(err, SLUICE_USAGE, "unknown parameter", "the query has no parameter $%s", name);
    parameter_use use = {.compared = index <= to->count && to->compared[index], .narrow = to->narrow};
    sluice_status status = parse_value(parameter, use, &parsed, &cause);
    if (status == SLUICE_OK) {
        value = st_type_has_items(parsed.type) ? items_value(parsed.type, parsed.datum)
                                               : scalar_value(parsed.type, parsed.datum, use.narrow);
        status = value ? SLUICE_OK : pf_fail_memory(&cause);
    }
    sql_value_free(&parsed);
    if (status != SLUICE_OK)
        return pf_fail_private(err, status == SLUICE_RESOURCE_LIMIT ? status : SLUICE_USAGE, "invalid parameter",
                               "parameter $%s: %s", name, cause.text);
    bool failed = duck.bind_value(to->statement, index, value);
    duck.destroy_value(&value);
    return failed ? pf_duck_fail(duck.prepare_error(to->statement), SLUICE_USAGE, err) : SLUICE_OK;
}

sluice_status sql_bind(void *statement, const char *text, const op_value *parameters, unsigned fallbacks,
                       sluice_error *err)
{
    if (parameters->number == 0)
        return SLUICE_OK;
    binding to = {statement, duck.nparams(statement), .narrow = fallbacks & SQL_INTEGERS, .text = text,
                  .parameters = parameters};
    to.compared = calloc(to.count + 1, sizeof *to.compared);
    sluice_status status = to.compared && (fallbacks & SQL_FLOATS || sql_each_compared(text, mark_compared, &to))
                               ? SLUICE_OK
                               : pf_fail_memory(err);
    for (uint64_t i = 0; i < parameters->number && status == SLUICE_OK; i++)
        status = bind_one(&to, parameters->items[i], err);
    free(to.compared);
    return status;
}

unsigned sql_fallback_for(const char *problem)
{
    if (pf_duck_error_is(problem, PF_DUCK_BINDING)) /* some functions take no BIGINT, as in DATE + $days */
        return SQL_INTEGERS;
    /* An overflow, as in a product of long fractions. */
    return pf_duck_error_is(problem, PF_DUCK_DECIMAL) ? SQL_FLOATS : 0;
}

/*
 * Names of value types in schema files and messages.
 */
#include "store/arrow/type.h"

#include <stdio.h>
#include <string.h>

static const char *const names[] = {
    [ST_BOOL] = "bool",           [ST_INT32] = "int32",     [ST_INT64] = "int64",
    [ST_UINT64] = "uint64",       [ST_FLOAT32] = "float32", [ST_FLOAT64] = "float64",
    [ST_STRING] = "string",       [ST_BYTES] = "bytes",     [ST_DATE] = "date",
    [ST_TIMESTAMP] = "timestamp", [ST_ROW_ID] = "row id",   [ST_COMMIT_ID] = "commit id",
    [ST_STRUCT] = "struct",       [ST_JSON] = "json"};

const char *st_type_format(st_type type, char room[ST_TYPE_TEXT])
{
    if (st_type_kind(type) == ST_DECIMAL)
        (void)snprintf(room, ST_TYPE_TEXT, "decimal(%u,%u)", st_decimal_precision(type), st_decimal_scale(type));
    else if (st_type_kind(type) == ST_VECTOR)
        (void)snprintf(room, ST_TYPE_TEXT, "vector<%u>", st_vector_length(type));
    else if (st_type_kind(type) == ST_LIST)
        (void)snprintf(room, ST_TYPE_TEXT, "list<%.24s>", st_type_name(st_type_item(type)));
    else
        return type <= ST_JSON ? names[type] : "unknown";
    return room;
}

static bool take(const char **at, const char *word)
{
    bool found = strncmp(*at, word, strlen(word)) == 0;
    *at += found ? strlen(word) : 0;
    return found;
}

static bool take_number(const char **at, unsigned min, unsigned max, unsigned *ret_number)
{
    (void)take(at, " ");
    const char *start = *at;
    for (*ret_number = 0; **at >= '0' && **at <= '9' && *ret_number <= max; ++*at)
        *ret_number = *ret_number * 10 + (unsigned)(**at - '0');
    return *at > start && *ret_number >= min && *ret_number <= max;
}

static bool take_scalar(const char **at, st_type *ret_type)
{
    unsigned precision, scale;
    for (*ret_type = ST_BOOL; *ret_type <= ST_TIMESTAMP; ++*ret_type)
        if (take(at, names[*ret_type]))
            return true;
    if (!take(at, "decimal(") || !take_number(at, 1, ST_DECIMAL_DIGITS_MAX, &precision) || !take(at, ",") ||
        !take_number(at, 0, precision, &scale))
        return false;
    *ret_type = ST_DECIMAL_OF(precision, scale);
    return take(at, ")");
}

int st_type_parse(const char *name, st_type *ret_type)
{
    st_type type = ST_JSON;
    unsigned length;
    bool valid;

    if (take(&name, "list<")) {
        valid = take_scalar(&name, &type) && take(&name, ">");
        type = ST_LIST_OF(type);
    } else if (take(&name, "vector<")) {
        valid = take_number(&name, 1, ST_VECTOR_LENGTH_MAX, &length) && take(&name, ">");
        type = ST_VECTOR_OF(length);
    } else {
        valid = take(&name, names[ST_JSON]) || take_scalar(&name, &type);
    }
    if (!valid || *name)
        return 0;
    *ret_type = type;
    return 1;
}

int st_type_widens(st_type from, st_type to)
{
    if (st_type_kind(from) == ST_DECIMAL && st_type_kind(to) == ST_DECIMAL)
        return st_decimal_scale(from) == st_decimal_scale(to) && st_decimal_precision(from) < st_decimal_precision(to);
    return from == ST_INT32 && to == ST_INT64;
}

int st_type_keeps_values(st_type from, st_type to)
{
    return from == to || st_type_widens(from, to);
}

int st_type_reads_as(st_type stored, st_type wanted)
{
    return st_type_keeps_values(stored, wanted) || (stored == ST_FLOAT32 && wanted == ST_FLOAT64);
}

/* See families.h. */
#include "store/schema/families.h"
#include "store/arrow/list.h"
#include "store/format/tokens.h"
#include "store/value/point.h"
#include "store/value/scalar.h"

#define EXACT_INTEGER (INT64_C(1) << 53) /* float64 holds every integer up to this one */

static st_type scalar_of(st_type type)
{
    return st_type_has_items(type) ? st_type_item(type) : type;
}

static st_type with_scalar(st_type type, st_type scalar)
{
    return st_type_has_items(type) ? ST_LIST_OF(scalar) : scalar;
}

st_type st_family_of(st_type type)
{
    return scalar_of(type) != ST_ROW_ID && st_type_is_number(scalar_of(type)) ? with_scalar(type, ST_FLOAT64) : type;
}

static st_datum datum_of(const pf_buffer *buffer)
{
    return (st_datum){buffer->length ? (const char *)buffer->data : "", buffer->length};
}

/* ---- tallies ---- */

static bool is_large(st_typed value)
{
    const st_type scalar = scalar_of(value.type);
    int64_t integer;
    if (!value.datum.bytes || (scalar != ST_INT64 && scalar != ST_UINT64))
        return st_type_kind(scalar) == ST_DECIMAL;
    if (scalar == value.type) {
        memcpy(&integer, value.datum.bytes, sizeof integer);
        return integer > EXACT_INTEGER || integer < (scalar == ST_INT64 ? -EXACT_INTEGER : 0);
    }
    for (st_datum item; st_items_next(value.type, &value.datum, &item);)
        if (is_large((st_typed){scalar, item}))
            return true;
    return false;
}

static bool is_signed(st_type type)
{
    return scalar_of(type) == ST_INT32 || scalar_of(type) == ST_INT64;
}

void st_tally_add(st_tally *tally, st_typed value)
{
    tally->large = tally->large || is_large(value);
    if (tally->type == value.type)
        return;
    PF_ASSERT(st_family_of(tally->type) == st_family_of(value.type));
    tally->varies = true;
    tally->type = with_scalar(value.type, is_signed(tally->type) && is_signed(value.type) ? ST_INT64 : ST_FLOAT64);
}

bool st_tally_needs_digits(const st_tally *tally)
{
    return tally->varies && tally->large && !tally->inexact && !is_signed(tally->type);
}

sluice_status st_tally_measure(st_tally *tally, st_typed value, pf_buffer *scratch, sluice_error *err)
{
    __int128 digits;
    if (!value.datum.bytes)
        return SLUICE_OK;
    if (st_type_has_items(value.type)) {
        for (st_datum item; st_items_next(value.type, &value.datum, &item);)
            PF_TRY(st_tally_measure(tally, (st_typed){st_type_item(value.type), item}, scratch, err));
        return SLUICE_OK;
    }
    scratch->length = 0;
    PF_TRY(st_datum_text(value.type, value.datum, scratch, err));
    while (!tally->inexact) {
        const unsigned precision = (unsigned)tally->integer_digits + tally->scale;
        const st_parse fit =
            st_parse_decimal((const char *)scratch->data, scratch->length, precision, tally->scale, &digits);
        if (fit == ST_PARSE_OK) {
            tally->inexact = digits == 0 && scratch->data[0] == '-'; /* a decimal has no negative zero */
            break;
        }
        tally->inexact = fit == ST_PARSE_BAD || precision == ST_DECIMAL_DIGITS_MAX;
        ++*(fit == ST_PARSE_INEXACT ? &tally->scale : &tally->integer_digits);
    }
    return SLUICE_OK;
}

st_type st_tally_type(const st_tally *tally)
{
    return st_tally_needs_digits(tally) ? with_scalar(tally->type, ST_DECIMAL_OF(ST_DECIMAL_DIGITS_MAX, tally->scale))
                                        : tally->type;
}

/* ---- casts ---- */

/* A number converts by its text, so that the float32 0.1 stays 0.1. */
static sluice_status cast_scalar(st_converter *scratch, st_typed value, st_type to, st_datum *ret_datum,
                                 sluice_error *err)
{
    *ret_datum = value.datum;
    if (!value.datum.bytes || value.type == to)
        return SLUICE_OK;
    if (value.type == ST_INT64 && to == ST_FLOAT64) {
        int64_t integer;
        memcpy(&integer, value.datum.bytes, sizeof integer);
        ret_datum->bytes = memcpy(scratch->room.fixed, &(double){(double)integer}, sizeof(double));
        return SLUICE_OK;
    }
    scratch->text.length = 0;
    PF_TRY(st_datum_text(value.type, value.datum, &scratch->text, err));
    return st_datum_parse(to, (st_text_style){0}, (const char *)scratch->text.data, scratch->text.length,
                          &scratch->room, ret_datum, err);
}

sluice_status st_family_cast(st_converter *scratch, st_typed value, st_type to, st_datum *ret_datum, sluice_error *err)
{
    const bool fits = value.type == to || (value.type == ST_ANY_LIST && st_type_kind(to) == ST_LIST);
    *ret_datum = fits ? value.datum : (st_datum){0};
    if (fits || !value.datum.bytes || (to != ST_JSON && st_family_of(value.type) != st_family_of(to)))
        return SLUICE_OK;
    if (!st_type_is_nested(to))
        return cast_scalar(scratch, value, to, ret_datum, err);
    scratch->back.length = 0;
    if (to == ST_JSON)
        PF_TRY(st_datum_json(value.type, value.datum, &scratch->back, err));
    for (st_datum item; to != ST_JSON && st_items_next(value.type, &value.datum, &item);) {
        PF_TRY(cast_scalar(scratch, (st_typed){st_type_item(value.type), item}, st_type_item(to), &item, err));
        PF_TRY(st_items_put(to, item, &scratch->back, err));
    }
    *ret_datum = datum_of(&scratch->back);
    return SLUICE_OK;
}

/* ---- members ---- */

/* json if the node is no tag. */
static st_type tagged_type(const st_node *node, bool has_points)
{
    static const struct {
        const char *name;
        st_type type;
    } tags[] = {
        {"$date", ST_DATE},   {"$datetime", ST_TIMESTAMP}, {"$float", ST_FLOAT64},        {"$bytes", ST_BYTES},
        {"$time", ST_STRING}, {"$localtime", ST_STRING},   {"$localdatetime", ST_STRING}, {"$duration", ST_STRING}};
    if (node->kind == ST_NODE_OBJECT && node->count == 1 && node->first->kind == ST_NODE_STRING)
        for (size_t i = 0; i < sizeof tags / sizeof *tags; i++)
            if (strcmp(node->first->name, tags[i].name) == 0)
                return tags[i].type;
    return has_points && st_point_from_node(node, &(st_point){0}) ? ST_STRING : ST_JSON;
}

void st_json_unquote(pf_buffer *json)
{
    char *text = (char *)json->data;
    if (text[0] != '"')
        return;
    const st_token token = {.kind = ST_TOKEN_STRING, .text = text, .length = json->length - 2, .escaped = true};
    memmove(text, text + 1, token.length);
    json->length = st_token_decode_to(&token, text);
}

sluice_status st_member_json(const st_node *member, bool has_points, pf_buffer *json, sluice_error *err)
{
    if (member->kind != ST_NODE_ARRAY || !member->first)
        return st_node_write(tagged_type(member, has_points) == ST_JSON ? member : member->first, ST_JSON_VALUE_DEPTH,
                             json, err);
    for (const st_node *item = member->first; item; item = item->next) {
        PF_TRY(pf_buffer_append_text(json, item == member->first ? "[" : ",", err));
        PF_TRY(st_member_json(item, has_points, json, err));
    }
    return pf_buffer_append_text(json, "]", err);
}

/* Without a datum if the node is null, a list or a map. */
static sluice_status read_scalar(st_datum_room *room, const st_node *node, bool has_points, st_typed *ret_value,
                                 sluice_error *err)
{
    st_type type = node->kind == ST_NODE_STRING ? ST_STRING : tagged_type(node, has_points);
    if (node->kind == ST_NODE_NUMBER)
        type = strpbrk(node->text, ".eE") ? ST_FLOAT64 : ST_INT64;
    *ret_value =
        node->kind == ST_NODE_BOOL ? (st_typed){ST_BOOL, {node->boolean ? "\1" : "", 1}} : (st_typed){.type = type};
    if (type == ST_JSON)
        return SLUICE_OK;
    node = node->kind == ST_NODE_OBJECT ? node->first : node;
    const size_t length = type == ST_TIMESTAMP ? strcspn(node->text, "[") : node->length; /* without the zone's name */
    const sluice_status status =
        st_datum_parse(type, (st_text_style){0}, node->text, length, room, &ret_value->datum, NULL);
    if (status != SLUICE_OK)
        *ret_value = (st_typed){ST_STRING, {node->text, node->length}};
    return status == SLUICE_RESOURCE_LIMIT ? pf_fail_memory(err) : SLUICE_OK;
}

/* Leaves *value alone unless one list type holds all items. */
static sluice_status read_list(st_converter *scratch, const st_node *list, bool has_points, st_typed *value,
                               sluice_error *err)
{
    st_tally tally = {.type = ST_JSON};
    st_typed item;
    for (const st_node *node = list->first; node; node = node->next) {
        if (node->kind == ST_NODE_NULL)
            continue;
        PF_TRY(read_scalar(&scratch->room, node, has_points, &item, err));
        tally.type = tally.type == ST_JSON ? item.type : tally.type;
        if (item.type == ST_JSON || st_family_of(item.type) != st_family_of(tally.type))
            return SLUICE_OK;
        st_tally_add(&tally, item);
    }
    if (st_tally_needs_digits(&tally))
        return SLUICE_OK;
    for (const st_node *node = list->first; node; node = node->next) {
        PF_TRY(read_scalar(&scratch->room, node, has_points, &item, err));
        PF_TRY(cast_scalar(scratch, item, tally.type, &item.datum, err));
        PF_TRY(st_items_put(ST_LIST_OF(tally.type), item.datum, &scratch->items, err));
    }
    *value = (st_typed){ST_LIST_OF(tally.type), datum_of(&scratch->items)};
    return SLUICE_OK;
}

sluice_status st_member_value(st_converter *scratch, const st_node *member, bool has_points, st_typed *ret_value,
                              sluice_error *err)
{
    scratch->items.length = 0;
    PF_TRY(read_scalar(&scratch->room, member, has_points, ret_value, err));
    if (member->kind == ST_NODE_ARRAY)
        PF_TRY(read_list(scratch, member, has_points, ret_value, err));
    if (ret_value->datum.bytes || member->kind == ST_NODE_NULL)
        return SLUICE_OK;
    PF_TRY(st_member_json(member, has_points, &scratch->items, err));
    ret_value->datum = datum_of(&scratch->items);
    return SLUICE_OK;
}

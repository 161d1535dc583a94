/*
 * Names and values in a script (cypher_script.h).
 */
#include "ops/output/cypher_script.h"

#include "ops/output/text.h"
#include "platform/check.h"
#include "query/value/point.h"
#include "query/value/temporal.h"
#include <math.h>

#define SUBJECT_BYTES 255u /* of each name in a warning */

/* ---- losses ---- */

static sluice_status put_visible(qy_value name, pf_buffer *text, sluice_error *err)
{
    if (name.kind == QY_NULL)
        return SLUICE_OK;
    return op_append_visible(text, name.text, name.length < SUBJECT_BYTES ? name.length : SUBJECT_BYTES, err);
}

sluice_status op_script_note_loss(op_script *script, op_loss loss, qy_value owner, qy_value member)
{
    pf_buffer *subject = &script->losses[loss].first;
    sluice_error *err = script->cx.err;

    if (script->losses[loss].count++ > 0)
        return SLUICE_OK;
    PF_TRY(put_visible(owner, subject, err));
    if (owner.kind != QY_NULL && member.kind != QY_NULL)
        PF_TRY(pf_buffer_append_text(subject, ".", err));
    PF_TRY(put_visible(member, subject, err));
    return pf_buffer_append(subject, "", 1, err);
}

/* ---- names ---- */

/* Sluice reads no escapes between backticks. But Neo4j expands \u0060 before it parses, and its shell lets a backslash hide
 * the backtick after it, so either could end the name. A shell that reads lines may drop the CR of CR LF. */
bool op_script_is_quotable(qy_value name)
{
    for (uint32_t i = 0; i < name.length; i++) {
        const char next = i + 1 < name.length ? name.text[i + 1] : '`';
        if (name.text[i] == '\\' && (next == '`' || next == 'u' || next == 'U'))
            return false;
        if (name.text[i] == '\r' && next == '\n')
            return false;
    }
    return name.length > 0; /* no stored name has U+0000 */
}

sluice_status op_script_put_name(op_script *script, qy_value name, pf_buffer *text)
{
    sluice_error *err = script->cx.err;
    const char *rest = name.text, *const end = name.text + name.length;

    PF_ASSERT(op_script_is_quotable(name));
    PF_TRY(pf_buffer_append_text(text, "`", err));
    for (const char *backtick; (backtick = memchr(rest, '`', (size_t)(end - rest))); rest = backtick + 1) {
        PF_TRY(pf_buffer_append(text, rest, (size_t)(backtick - rest), err));
        PF_TRY(pf_buffer_append_text(text, "``", err));
    }
    PF_TRY(pf_buffer_append(text, rest, (size_t)(end - rest), err));
    return pf_buffer_append_text(text, "`", err);
}

/* ---- parameters ---- */

/* In :param, cypher-shell keeps both of two backticks. A leading $ could be taken for a tag of JSON. */
bool op_script_is_plain_name(qy_value name)
{
    for (uint32_t i = 0; i < name.length; i++)
        if ((uint8_t)name.text[i] < ' ' || name.text[i] == '`' || name.text[i] == '\\')
            return false;
    return name.length > 0 && name.text[0] != '$';
}

bool op_script_is_plain_value(qy_value value)
{
    if (value.kind == QY_STRING) /* Sluice refuses U+0000 in a parameter */
        return value.length == 0 || !memchr(value.text, '\0', value.length);
    if (value.kind == QY_FLOAT)
        return isfinite(value.real);
    for (uint32_t i = 0; value.kind == QY_LIST && i < value.length; i++)
        if (!op_script_is_plain_value(value.items[i]))
            return false;
    return qy_has_kind(value, QY_IS(QY_BOOLEAN) | QY_IS(QY_INTEGER) | QY_IS(QY_BYTES) | QY_IS(QY_LIST));
}

/* ---- what Neo4j can store ---- */

static sluice_status replace_by_json(qy_context *cx, qy_value *value)
{
    pf_buffer json = {0};
    sluice_status status = qy_to_json(cx, *value, QY_JSON_TAGGED, &json);

    if (status == SLUICE_OK)
        status = qy_string_copy(cx, json.data, json.length, value);
    pf_buffer_free(&json);
    return status;
}

static bool mixes_coordinate_systems(qy_value points)
{
    for (uint32_t i = 1; i < points.length; i++)
        if (qy_point_of(points.items[i])->crs->srid != qy_point_of(points.items[0])->crs->srid)
            return true;
    return false;
}

/* Of the value, or of an item. These are the names in the time zone database that Java omits. */
static bool has_unknown_zone(qy_value value)
{
    static const char *const omitted[] = {"EST", "Factory", "GMT+0", "GMT-0", "HST", "MST", "ROC"};
    const char *zone = value.kind == QY_DATETIME ? qy_moment_of(value).zone : NULL;

    for (size_t i = 0; zone && i < sizeof omitted / sizeof *omitted; i++)
        if (strcmp(zone, omitted[i]) == 0)
            return true;
    for (uint32_t i = 0; value.kind == QY_LIST && i < value.length; i++)
        if (has_unknown_zone(value.items[i]))
            return true;
    return false;
}

/* OP_LOSS_COUNT if Neo4j gets the value exactly. */
static op_loss find_loss(qy_value value)
{
    qy_kinds items = 0;

    if (value.kind == QY_BYTES)
        return OP_LOSS_BYTES;
    if (value.kind == QY_MAP)
        return OP_LOSS_MAP;
    for (uint32_t i = 0; value.kind == QY_LIST && i < value.length; i++)
        items |= QY_IS(value.items[i].kind);
    if (items & (QY_CONTAINERS | QY_IS(QY_BYTES)))
        return OP_LOSS_NESTED_LIST;
    if (items & QY_IS(QY_NULL))
        return OP_LOSS_NULL_ITEM;
    if (items == QY_NUMBERS)
        return OP_LOSS_MIXED_NUMBERS;
    const bool has_several_kinds = (items & (items - 1)) != 0;
    if (has_several_kinds || (items == QY_IS(QY_POINT) && mixes_coordinate_systems(value)))
        return OP_LOSS_MIXED_LIST;
    return has_unknown_zone(value) ? OP_LOSS_ZONE : OP_LOSS_COUNT;
}

static bool needs_json(op_loss loss)
{
    return loss == OP_LOSS_MAP || loss == OP_LOSS_NESTED_LIST || loss == OP_LOSS_NULL_ITEM ||
           loss == OP_LOSS_MIXED_LIST;
}

sluice_status op_script_adapt_property(op_script *script, qy_value owner, qy_value properties, qy_entry *property)
{
    const op_loss loss = find_loss(property->value);

    if (loss != OP_LOSS_COUNT)
        PF_TRY(op_script_note_loss(script, loss, owner, property->key));
    if (needs_json(loss))
        PF_TRY(replace_by_json(&script->cx, &property->value));
    if (property->key.length > 0)
        return SLUICE_OK;
    PF_TRY(op_script_note_loss(script, OP_LOSS_PROPERTY_NAME, owner, property->key));
    do /* two quotes, and more if that name is taken */
        PF_TRY(replace_by_json(&script->cx, &property->key));
    while (qy_map_find(properties, property->key));
    return SLUICE_OK;
}

/* ---- literals ---- */

static const char *const constructors[QY_KINDS] = {
    [QY_DATETIME] = "datetime", [QY_LOCAL_DATETIME] = "localdatetime", [QY_DATE] = "date",
    [QY_TIME] = "time",         [QY_LOCAL_TIME] = "localtime",         [QY_DURATION] = "duration"};

const char *op_script_find_constructor(qy_value value)
{
    const qy_moment moment = qy_has_kind(value, QY_WITH_ZONE) ? qy_moment_of(value) : (qy_moment){0};

    return moment.zone || moment.offset % 60 != 0 ? NULL : constructors[value.kind];
}

/* An expression that puts `inner` in a zone or at an offset, and gives a value of this kind. */
static sluice_status put_in_zone(op_script *script, qy_kind kind, qy_moment inner, qy_value zone, pf_buffer *text)
{
    const char *constructor = constructors[kind];
    qy_value value;

    PF_TRY(qy_instant(&script->cx, inner, &value));
    PF_TRY(pf_buffer_append_format(text, script->cx.err, "%s({%s: ", constructor, constructor));
    PF_TRY(op_script_put_value(script, value, text));
    PF_TRY(pf_buffer_append_text(text, ", timezone: ", script->cx.err));
    PF_TRY(op_script_put_value(script, zone, text));
    return pf_buffer_append_text(text, "})", script->cx.err);
}

/* Neo4j refuses two kinds of ISO 8601 text: an offset with seconds, and an offset that disagrees with its own rules for
 * the named zone. So a zone is applied to the instant, and such an offset to the local time. */
static sluice_status put_temporal(op_script *script, qy_value value, pf_buffer *text)
{
    qy_moment moment = qy_has_kind(value, QY_WITH_ZONE) ? qy_moment_of(value) : (qy_moment){0};
    char iso[QY_SCALAR_TEXT];

    if (moment.zone) {
        const qy_value zone = qy_cstring(moment.zone);
        moment.zone = NULL;
        if (!has_unknown_zone(value))
            return put_in_zone(script, QY_DATETIME, moment, zone, text);
        PF_TRY(qy_instant(&script->cx, moment, &value));
    }
    if (moment.offset % 60 != 0) {
        const qy_value offset = qy_string(iso, qy_offset_format(moment.offset, iso));
        moment.kind = value.kind == QY_TIME ? QY_LOCAL_TIME : QY_LOCAL_DATETIME;
        return put_in_zone(script, (qy_kind)value.kind, moment, offset, text);
    }
    const size_t length = qy_temporal_format(value, true, iso);
    return pf_buffer_append_format(text, script->cx.err, "%s('%.*s')", constructors[value.kind], (int)length, iso);
}

/* Bytes are signed in Neo4j, where a byte array equals the list of these integers. */
static sluice_status put_items(op_script *script, qy_value value, pf_buffer *text)
{
    PF_TRY(pf_buffer_append_text(text, "[", script->cx.err));
    for (uint32_t i = 0; i < value.length; i++) {
        const qy_value item = value.kind == QY_BYTES ? qy_integer((int8_t)value.text[i]) : value.items[i];
        if (i > 0)
            PF_TRY(pf_buffer_append_text(text, ", ", script->cx.err));
        PF_TRY(op_script_put_value(script, item, text));
    }
    return pf_buffer_append_text(text, "]", script->cx.err);
}

sluice_status op_script_put_value(op_script *script, qy_value value, pf_buffer *text)
{
    PF_ASSERT(!qy_has_kind(value, QY_IS(QY_NULL) | QY_IS(QY_MAP) | QY_IS(QY_PATH) | QY_ENTITIES));
    if (value.kind == QY_LIST || value.kind == QY_BYTES)
        return put_items(script, value, text);
    if (qy_has_kind(value, QY_TEMPORALS))
        return put_temporal(script, value, text);
    return qy_to_literal(&script->cx, value, text);
}

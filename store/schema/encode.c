/*
 * The accepted schema as canonical JSON (schema.h, docs/internals/format.md "Schema"), and its digests.
 *
 * One writer makes both: with ids (the canonical form; its digest is the identity) and without (the shape). Constants
 * stand there as their text, whatever their type, so that no 64-bit number or float ever passes through a JSON number.
 */
#include "platform/check.h"
#include "store/format/json.h"
#include "store/schema/analyzers.h"
#include "store/schema/constant.h"
#include "store/schema/copy.h"
#include "store/schema/guess.h"
#include "store/schema/index_forms.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/rule_forms.h"
#include "store/schema/write_checks.h"
#include <string.h>

#define FORMAT_4_COUNT_MAX 1024u /* of types, and of labels in a set */

void st_schema_write_flag(st_json *json, const char *name, bool value)
{
    if (!value)
        return;
    st_json_name(json, name);
    st_json_bool(json, true);
}

static void write_constant(st_json *json, const st_value *value, pf_buffer *scratch)
{
    if (value->is_null) {
        st_json_null(json);
        return;
    }
    scratch->length = 0;
    sluice_status status = st_constant_write(value, scratch, NULL);
    if (status != SLUICE_OK && json->status == SLUICE_OK)
        json->status = status;
    st_json_bytes_text(json, scratch->data, scratch->length);
}

void st_schema_write_checks(st_json *json, const st_property *property, const st_check_form *form, pf_buffer *scratch)
{
    if (property->minimum.present) {
        st_json_name(json, "min");
        form->constant(json, &property->minimum, scratch);
    }
    if (property->maximum.present) {
        st_json_name(json, "max");
        form->constant(json, &property->maximum, scratch);
    }
    if (property->has_min_length) {
        st_json_name(json, "min_length");
        form->length(json, property->min_length);
    }
    if (property->has_max_length) {
        st_json_name(json, "max_length");
        form->length(json, property->max_length);
    }
    if (property->pattern) {
        st_json_name(json, "pattern");
        st_json_text(json, property->pattern);
    }
    if (property->enumeration_count > 0) {
        st_json_name(json, "enum");
        st_json_array(json);
        for (uint32_t i = 0; i < property->enumeration_count; i++)
            form->constant(json, &property->enumeration[i], scratch);
        st_json_array_end(json);
    }
}

static void write_property(st_json *json, const st_property *property, bool ids, bool with_guess, pf_buffer *scratch)
{
    st_json_object(json);
    if (ids) {
        st_json_name(json, "id");
        st_json_u64(json, property->id);
    }
    st_json_name(json, "name");
    st_json_text(json, property->name);
    st_json_name(json, "type");
    st_json_text(json, st_type_name(property->type));
    st_json_name(json, "nullable");
    st_json_bool(json, property->nullable);
    if (property->default_value.present) {
        st_json_name(json, "default");
        write_constant(json, &property->default_value, scratch);
    }
    if (ids && property->initial.present) {
        st_json_name(json, "initial");
        write_constant(json, &property->initial, scratch);
    }
    if (with_guess && property->guess) {
        st_json_name(json, "guessed");
        st_json_u64(json, property->guess & ~ST_GUESSED);
    }
    st_schema_write_checks(json, property, &(st_check_form){write_constant, st_json_u64}, scratch);
    st_json_object_end(json);
}

static void write_members(st_json *json, const st_type_def *type, const uint32_t *members, uint32_t count, bool ids)
{
    st_json_array(json);
    for (uint32_t i = 0; i < count; i++) {
        if (ids)
            st_json_u64(json, type->properties[members[i]].id);
        else
            st_json_text(json, type->properties[members[i]].name);
    }
    st_json_array_end(json);
}

static void write_uniques(st_json *json, const st_type_def *type, bool ids)
{
    if (ids && type->next_unique > 0) {
        st_json_name(json, "next_unique");
        st_json_u64(json, type->next_unique);
    }
    if (ids ? type->unique_count == 0 : !st_type_declares_unique(type))
        return;
    st_json_name(json, "unique");
    st_json_array(json);
    for (uint32_t i = 0; i < type->unique_count; i++) {
        if (!ids && type->uniques[i].lookup)
            continue;
        if (ids) {
            st_json_object(json);
            st_json_name(json, "id");
            st_json_u64(json, type->uniques[i].id);
            st_json_name(json, "properties");
        }
        write_members(json, type, type->uniques[i].properties, type->uniques[i].count, ids);
        st_schema_write_flag(json, "lookup", type->uniques[i].lookup);
        if (ids)
            st_json_object_end(json);
    }
    st_json_array_end(json);
}

static void write_end(st_json *json, const char *name, const st_type_def *node, bool ids)
{
    st_json_name(json, name);
    if (ids)
        st_json_u64(json, node->table);
    else
        st_json_text(json, node->name);
}

static void write_limit(st_json *json, const char *name, uint64_t limit)
{
    if (limit == ST_NO_LIMIT)
        return;
    st_json_name(json, name);
    st_json_u64(json, limit);
}

void st_labels_write(st_json *json, const char *name, const st_labels *labels)
{
    if (name)
        st_json_name(json, name);
    st_json_array(json);
    for (uint32_t i = 0; i < labels->count; i++)
        st_json_text(json, labels->names[i]);
    st_json_array_end(json);
}

static void write_type(st_json *json, const st_schema *schema, const st_type_def *type, bool ids, bool indexes,
                       pf_buffer *scratch)
{
    st_json_object(json);
    if (ids) {
        st_json_name(json, "table");
        st_json_u64(json, type->table);
    }
    st_json_name(json, "name");
    st_json_text(json, type->name);
    st_json_name(json, "kind");
    st_json_text(json, type->edge ? "edge" : "node");
    st_schema_write_flag(json, "shared", type->shared);
    if (type->labeled)
        st_labels_write(json, "labels", &type->labels);
    if (type->other_labels.count > 0)
        st_labels_write(json, "other_labels", &type->other_labels);
    if (type->edge) {
        write_end(json, "from", &schema->types[type->from], ids);
        write_end(json, "to", &schema->types[type->to], ids);
    }
    st_json_name(json, "properties");
    st_json_array(json);
    for (uint32_t i = 0; i < type->property_count; i++)
        write_property(json, &type->properties[i], ids, ids && indexes, scratch);
    st_json_array_end(json);
    if (type->edge ? type->identity == ST_EDGE_KEYED : type->key_count > 0) {
        st_json_name(json, "key");
        write_members(json, type, type->key, type->key_count, ids);
    }
    write_uniques(json, type, ids);
    if (type->edge) {
        write_limit(json, "out", type->max_out);
        write_limit(json, "in", type->max_in);
    }
    if (indexes)
        st_indexes_write(json, type, ids);
    st_json_object_end(json);
}

/* The first type to encode from `first` on, or type_count. NULL: all types; else this one and, of an edge, its endpoints'. */
static uint32_t next_type(const st_schema *schema, const st_type_def *only, uint32_t first)
{
    if (!only)
        return first;
    const uint32_t wanted[] = {(uint32_t)(only - schema->types), only->from, only->to};
    uint32_t next = schema->type_count;
    for (uint32_t i = 0; i < (only->edge ? 3u : 1u); i++)
        next = wanted[i] >= first && wanted[i] < next ? wanted[i] : next;
    return next;
}

static bool needs_format_5(const st_type_def *type, bool ids, bool indexes)
{
    bool needs = type->shared || type->labels.count > FORMAT_4_COUNT_MAX ||
                 type->other_labels.count > FORMAT_4_COUNT_MAX || st_type_find_property(type, ST_PROPERTY_TWINS) >= 0;
    for (uint32_t i = 0; i < type->unique_count && ids; i++)
        needs |= type->uniques[i].lookup;
    for (uint32_t i = 0; i < type->index_count && indexes; i++)
        needs |= type->indexes[i].derived ? ids
                                          : type->indexes[i].strings || type->indexes[i].dimensions ||
                                                st_analyzer_needs_format_5(type->indexes[i].option);
    return needs;
}

static const char *format_of(const st_schema *schema, const st_type_def *only, bool ids)
{
    if (!only && schema->merge_rules.count > 0)
        return ST_SCHEMA_FORMAT_6;
    if (!only && (schema->type_count > FORMAT_4_COUNT_MAX || schema->shared_labels.count > 0 ||
                  (schema->rule_count > 0 && schema->rules[0].listed)))
        return ST_SCHEMA_FORMAT_5;
    for (uint32_t i = 0; (i = next_type(schema, only, i)) < schema->type_count; i++)
        if (needs_format_5(&schema->types[i], ids, !only))
            return ST_SCHEMA_FORMAT_5;
    if (!only && st_schema_has_indexes(schema)) /* a fragment's description of its type omits them */
        return ST_SCHEMA_FORMAT_4;
    bool extended = false, labels = !only && (schema->open || (ids && schema->retired_count > 0));
    for (uint32_t i = 0; (i = next_type(schema, only, i)) < schema->type_count; i++) {
        const st_type_def *type = &schema->types[i];
        labels |= type->labeled;
        for (uint32_t p = 0; p < type->property_count; p++) {
            extended |= st_type_is_extended(type->properties[p].type);
            labels |= st_property_is_hidden(&type->properties[p]);
        }
    }
    return labels ? ST_SCHEMA_FORMAT_3 : extended ? ST_SCHEMA_FORMAT_2 : ST_SCHEMA_FORMAT_1;
}

static void write_growth(st_json *json, const st_schema *schema, bool ids)
{
    st_schema_show_head(json, schema);
    if (!ids || schema->retired_count == 0)
        return;
    st_json_name(json, "retired");
    st_json_array(json);
    for (uint32_t i = 0; i < schema->retired_count; i++)
        st_json_u64(json, schema->retired[i]);
    st_json_array_end(json);
}

typedef struct type_line { /* of a lender's type_texts */
    uint32_t type;
    size_t offset;
} type_line;

static sluice_status append_line(st_schema *lender, type_line line, pf_buffer *scratch)
{
    st_json json;
    st_json_begin(&json, &lender->type_texts);
    write_type(&json, lender, &lender->types[line.type], true, true, scratch);
    const sluice_status status = st_json_end(&json, true, NULL);
    if (status != SLUICE_OK)
        lender->type_texts.length = line.offset;
    return status;
}

/* Copies the type's line, which is *line or a later one. */
static void write_borrowed(st_json *json, st_schema *lender, const st_type_def *type, type_line *line,
                           pf_buffer *scratch)
{
    const pf_buffer *texts = &lender->type_texts;
    for (bool found = false; !found && json->status == SLUICE_OK; line->type++) {
        PF_ALWAYS(line->type < lender->type_count);
        if (line->offset == texts->length && (json->status = append_line(lender, *line, scratch)) != SLUICE_OK)
            return;
        const char *text = (const char *)texts->data + line->offset;
        const size_t length = (size_t)((const char *)memchr(text, '\n', texts->length - line->offset) - text);
        found = st_type_borrows(type, &lender->types[line->type]);
        if (found)
            st_json_raw(json, text, length);
        line->offset += length + 1;
    }
}

static sluice_status encode(const st_schema *schema, const st_type_def *only, bool ids, pf_buffer *buffer,
                            sluice_error *err)
{
    st_json json;
    pf_buffer scratch = {0};
    type_line line = {0};
    st_json_begin(&json, buffer);
    st_json_object(&json);
    st_json_name(&json, "format");
    st_json_text(&json, format_of(schema, only, ids));
    if (!only)
        write_growth(&json, schema, ids);
    st_json_name(&json, "types");
    st_json_array(&json);
    for (uint32_t i = 0; (i = next_type(schema, only, i)) < schema->type_count; i++)
        if (schema->lender && schema->types[i].borrowed && ids && !only)
            write_borrowed(&json, schema->lender, &schema->types[i], &line, &scratch);
        else
            write_type(&json, schema, &schema->types[i], ids, !only, &scratch);
    st_json_array_end(&json);
    st_json_object_end(&json);
    pf_buffer_free(&scratch);
    return st_json_end(&json, true, err);
}

sluice_status st_schema_encode(const st_schema *schema, pf_buffer *buffer, sluice_error *err)
{
    return encode(schema, NULL, true, buffer, err);
}

sluice_status st_schema_encode_type(const st_schema *schema, const st_type_def *type, pf_buffer *buffer,
                                    sluice_error *err)
{
    return encode(schema, type, true, buffer, err);
}

static sluice_status digest(const st_schema *schema, bool ids, pf_sha256 *ret_digest, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = encode(schema, NULL, ids, &text, err);
    if (status == SLUICE_OK)
        *ret_digest = pf_sha256_of(text.data, text.length);
    pf_buffer_free(&text);
    return status;
}

sluice_status st_schema_identity(const st_schema *schema, pf_sha256 *ret_identity, sluice_error *err)
{
    return digest(schema, true, ret_identity, err);
}

sluice_status st_schema_shape(const st_schema *schema, pf_sha256 *ret_shape, sluice_error *err)
{
    return digest(schema, false, ret_shape, err);
}

/*
 * Labels and hidden properties: what pattern queries see of a type.
 *
 * A node type has any number of labels and an edge type exactly one, unless it is shared; by default the only label is the type's name.
 * Several types may share a label. A row never changes its type.
 *
 * | hidden property | type          | meaning                                                                       |
 * |-----------------|---------------|-------------------------------------------------------------------------------|
 * | _id             | int64         | the generated key; always the type's whole key (of an edge: with its endpoints) |
 * | _labels         | list<string>? | of nodes; if not null, the row's whole set of labels instead of its type's    |
 * | _label          | string        | of a shared edge type, which has no label: the row's relationship type        |
 * | _twins          | list<int64>?  | the elements that merges have fused with this one (pattern_ids.h)             |
 * | _extra          | json?         | an object with the properties whose name or value fits no column              |
 *
 * Invariant: every label in `_labels` is one of the type's `labels` or `other_labels`, and those two are disjoint.
 * Every `_label` is one of the schema's `shared_labels`.
 */
#ifndef STORE_SCHEMA_LABELS_H
#define STORE_SCHEMA_LABELS_H

#include "store/schema/schema.h"

#define ST_PROPERTY_ID     "_id"
#define ST_PROPERTY_LABELS "_labels"
#define ST_PROPERTY_LABEL  "_label"
#define ST_PROPERTY_EXTRA  "_extra"
#define ST_LABELS_MAX      262144u /* in one set */

/* The labels of a row whose `_labels` is null or absent, in strcmp order. */
static inline uint32_t st_type_label_count(const st_type_def *type)
{
    return type->labeled ? type->labels.count : 1;
}

static inline const char *st_type_label(const st_type_def *type, uint32_t index)
{
    return type->labeled ? type->labels.names[index] : type->name;
}

bool st_type_has_label(const st_type_def *type, const char *label);
bool st_type_has_same_labels(const st_type_def *a, const st_type_def *b);
/* Can any row of the type have it? A shared edge type can have any. */
bool st_type_may_have_label(const st_type_def *type, const char *label);
/* 1 to 255 bytes of UTF-8 without control characters. */
bool st_label_is_valid(const char *label, size_t length);

static inline bool st_property_is_hidden(const st_property *property)
{
    return property->name[0] == '_';
}

/* Is its key `_id`? `_label` may be in a key too, but is not generated. */
static inline bool st_has_generated_key(const st_type_def *type)
{
    const st_property *key = type->key_count == 1 ? &type->properties[type->key[0]] : NULL;
    return key && st_property_is_hidden(key) && key->type == ST_INT64; /* no other hidden property is one */
}

/* ---- for store/schema itself ---- */

typedef struct st_hidden {
    const char *name;
    st_type type;
    bool nullable;
} st_hidden;
const st_hidden *st_hidden_find(const char *name); /* NULL for any other name */
/* NULL if the type's labels and hidden properties follow the rules above; otherwise the rule that is broken. */
const char *st_type_check_labels(const st_type_def *type);

bool st_labels_has(const st_labels *labels, const char *label);
/* Adds a copy unless the set has it. RESOURCE_LIMIT beyond ST_LABELS_MAX. */
sluice_status st_labels_add(st_labels *labels, const char *label, sluice_error *err);
void st_labels_write(struct st_json *json, const char *name, const st_labels *labels); /* as a member of an object */
void st_schema_write_flag(struct st_json *json, const char *name, bool value); /* likewise; nothing if it is false */
void st_labels_free(st_labels *labels);
bool st_type_same_labels(const st_type_def *a, const st_type_def *b); /* as declared, so regardless of the names */
/* Drops `labels` if they only repeat the name, so that equal types have equal bytes. */
void st_type_normalize_labels(st_type_def *type);
/* Adds to `other_labels` of `type` whatever `_labels` may hold in rows written under `older`. */
sluice_status st_type_inherit_labels(st_type_def *type, const st_type_def *older, sluice_error *err);

#endif

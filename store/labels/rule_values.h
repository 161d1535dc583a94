/*
 * The values that rows have for a constraint (store/schema/rules.h), and the rows that have a value.
 *
 * A rule's value is the tuple of its properties, in the rule's order, as canonical bytes (store/schema/equality.h). Only
 * `kind`, `scope`, `properties` and `count` of a rule are read, and `home` of a key, so a caller may make one up.
 */
#ifndef STORE_LABELS_RULE_VALUES_H
#define STORE_LABELS_RULE_VALUES_H

#include "platform/array.h"
#include "store/read/key_text.h"
#include "store/read/row_cursor.h"
#include "store/schema/equality.h"
#include "store/schema/rules.h"

typedef struct st_element {  /* a row */
    st_table_reader *reader; /* its type is reader->type; NULL: no row */
    uint64_t place;          /* ST_PLACE */
} st_element;

/* Replaces the content of `value`. It is empty if the row is outside the rule's scope or lacks one of the properties. */
sluice_status st_rule_value(const st_rule *rule, st_element row, pf_buffer *value, sluice_error *err);
/* The same for a row of columns in the type's layout. */
sluice_status st_rule_value_in(const st_rule *rule, const st_schema *schema, const st_type_def *type,
                               const st_column *columns, uint64_t row, pf_buffer *value, sluice_error *err);

/* The callback may use any reader. */
typedef sluice_status st_valued_fn(void *context, st_element row, st_datum value, sluice_error *err);
/* Calls `each` in order for the live rows among `places` (NULL: all) that have a value. */
sluice_status st_rule_scan(const st_rule *rule, st_table_reader *reader, const st_row_set *places, st_watch watch,
                           st_valued_fn *each, void *context, sluice_error *err);

typedef PF_ARRAY(st_element) st_elements;
/* These append the live rows in the rule's scope that have the value: of one type, or of all. They probe keys, tuples and
 * memos. A write that relies on the answer calls co_read_value (coord/read_set/rule_reads.h). */
sluice_status st_rule_find_in(const st_rule *rule, st_table_reader *reader, st_datum value, st_elements *found,
                              sluice_error *err);
sluice_status st_rule_find(const st_rule *rule, st_snapshot *snapshot, st_datum value, st_elements *found,
                           sluice_error *err);
/* Has the type room for each property (st_type_may_have_property), and can its rows be in the scope? */
bool st_rule_reaches(const st_rule *rule, const st_type_def *type);
/* Does the type's key or a declared tuple keep its own rows from having one value twice? */
bool st_rule_is_declared(const st_rule *rule, const st_type_def *type);
/* A constraint is *spread* unless it reaches at most one type, which declares it. */
bool st_rule_is_spread(const st_schema *schema, const st_rule *rule);
/* The first type from `first` on that the rule reaches, or else the number of types. */
uint32_t st_rule_next_type(const st_snapshot *snapshot, const st_rule *rule, uint32_t first);
/* Has the type a nested column for one of the properties, and therefore no tuple? */
bool st_rule_is_nested(const st_rule *rule, const st_type_def *type);
/* The value as the type's key or tuple has it, or else in the rule's order. ret_key->count is 0 if its columns cannot hold
 * it. Call st_key_values_free in any case. */
sluice_status st_rule_key(const st_rule *rule, const st_type_def *type, st_datum value, st_key_values *ret_key,
                          sluice_error *err);
sluice_status st_element_in_scope(st_element row, const st_scope *scope, bool *ret_in, sluice_error *err);

/* ---- naming nodes (rule_names.c) ---- */

typedef struct st_naming {
    st_snapshot *snapshot;
    const st_scope *scope; /* of nodes; {.type = name} for one type */
    bool json;             /* names are JSON; otherwise texts, as on the command line or in CSV */
    /* Optional: is told each unique value that was sought, for a read set. */
    sluice_status (*sought)(void *context, const st_rule *rule, st_datum value, sluice_error *err);
    void *context;
    const bool *types; /* optional, by the schema's types: only these are searched */
} st_naming;

/* The node of the scope with this `_id`, key (key_text.h) or unique value. bare_names.h decides the property of a single value, and
 * the text 3 stands for a number or a string there. A JSON object, also as a text, gives the properties of a constraint by name.
 * If no constraint of the scope's labels fits, those of the other labels of its nodes apply.
 * ret_node->reader is NULL if there is none. USAGE if several nodes match, if the property is in doubt, or if the name can be neither
 * a key nor a unique value. */
sluice_status st_node_find(const st_naming *naming, const char *name, size_t length, st_element *ret_node,
                           sluice_error *err);

/* The steps of that search follow, for a caller with rows of its own. */

/* With ST_NAME_PROPERTIES, the object may have other properties than a constraint's. */
typedef enum st_name_form { ST_NAME_TEXT, ST_NAME_JSON, ST_NAME_PROPERTIES } st_name_form;

typedef struct st_held_kinds { /* of the values under one rule, as st_bare_kind_of gives them */
    uint8_t stored, written;   /* in the snapshot; by the write so far, which its caller notes */
    bool is_read;              /* `stored` is known */
} st_held_kinds;

typedef struct st_name {
    const st_schema *schema;
    const st_scope *scope;
    const st_node *value;
    st_name_form form;
    bool has_points;        /* a tag $point stands for a point as well as for a map */
    const st_schema *grown; /* optional: the schema with the columns that the write has added */
    const char *respelled;  /* optional: the standard text of a bare value that is in its input's declared format */
    /* Optional, by rule: st_bare_kind_of the values that the write gives. Unless that is 0, it overrides the columns. */
    const uint8_t *given_kinds;
    st_snapshot *snapshot;     /* optional: its values show the kinds that the columns do not */
    st_held_kinds *held_kinds; /* optional, by rule: spares later names the reading of those values */

    bool is_found;      /* the caller has a node by now */
    bool is_understood; /* the name has the form of a declared key or a unique value */
    /* If set, the caller must refuse the name, which may mean either property. A node has it in the second. */
    const char *doubt[2];
} st_name;

/* May the name be sought among the keys of this type, which is in the scope? */
bool st_name_may_be_key(const st_name *name, const st_type_def *type);
/* Calls `each` for the unique values that the name can stand for, and sets its last members. *found is name->is_found. */
typedef sluice_status st_name_value_fn(void *context, const st_rule *rule, st_datum value, bool *found,
                                       sluice_error *err);
sluice_status st_name_values(st_name *name, st_name_value_fn *each, void *context, sluice_error *err);

/* Appends a JSON object by which a person would know the row, such as {"name":"Ada"}: its declared key, or else a unique
 * value, for which *ret_unique (optional) is true; or else its `name`, `title`, `id` or first property; or else {}. */
sluice_status st_row_caption(st_element row, pf_buffer *json, bool *ret_unique, sluice_error *err);
sluice_status st_row_caption_in(const st_schema *schema, const st_type_def *type, const st_column *columns,
                                uint64_t row, pf_buffer *json, bool *ret_unique, sluice_error *err);
/* Appends a rule's value as such an object. */
sluice_status st_rule_value_json(const st_rule *rule, st_datum value, pf_buffer *json, sluice_error *err);

#endif

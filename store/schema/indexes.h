/*
 * Definitions of sorted, text and vector indexes: the member "indexes" of a type.
 *
 * A definition says what is indexed, and store/index keeps the files. It owns no memory, so it may be copied by
 * assignment. A type's definitions are in ascending order of their names.
 *
 * Files always cover all rows of a type. A definition's labels matter only to statements, for which an index covers the
 * nodes or relationships that have any of them, whatever their types.
 */
#ifndef STORE_SCHEMA_INDEXES_H
#define STORE_SCHEMA_INDEXES_H

#include "store/schema/schema.h"

#define ST_SCHEMA_INDEXES_MAX   64u /* of one type */
#define ST_INDEX_PROPERTIES_MAX ST_KEY_MEMBERS_MAX

/*
 *   kind     properties                                  option, with the default first
 *   sorted   one, of any type but json and vector        none
 *   text     one or more, string or list<string>         language: english, none, or another Snowball stemmer
 *   vector   one, vector<N> or a list of numbers         metric: cosine, l2, dot
 */
typedef enum st_index_kind { ST_INDEX_SORTED, ST_INDEX_TEXT, ST_INDEX_VECTOR, ST_INDEX_KINDS } st_index_kind;

typedef struct st_index_def {
    char name[256]; /* empty: not declared, but made for one search */
    st_index_kind kind;
    uint32_t properties[ST_INDEX_PROPERTIES_MAX]; /* indexes into the type's properties */
    uint32_t count;
    const char *option;  /* static; "" for a kind without one */
    uint32_t dimensions; /* of a vector index on a list of numbers; 0: any, for a derived one */
    bool strings;        /* a sorted index that statements call TEXT */
    bool derived;        /* it serves rules (rules.h), which have the labels */
    char labels[1024];   /* each ends with a zero byte, and an empty one ends them all; read with st_index_label */
} st_index_def;

const char *st_index_kind_name(st_index_kind kind);
const char *st_index_option_name(st_index_kind kind); /* NULL for a kind without one */
/* The static text of an option, or of the default if it is NULL. USAGE, with a hint. */
sluice_status st_index_find_option(st_index_kind index, const char *option, const char **ret_option, sluice_error *err);
/* Makes a definition without a name. `option` NULL: the default. USAGE, with a hint, if the properties or the option do
 * not suit the kind. */
sluice_status st_index_define(const st_type_def *type, st_index_kind kind, const uint32_t *properties, uint32_t count,
                              const char *option, st_index_def *ret_def, sluice_error *err);
/* The same for one search, which can also scan a list of numbers as a vector. */
sluice_status st_index_define_search(const st_type_def *type, st_index_kind kind, const uint32_t *properties,
                                     uint32_t count, const char *option, st_index_def *ret_def, sluice_error *err);
bool st_search_accepts(st_index_kind kind, st_type type);
uint32_t st_index_dimensions(const st_type_def *type, const st_index_def *def); /* its own, or its column's */

/* Label number `index`, or NULL. A definition that names none has its type's only label; if the type has several or none,
 * the definition has none and covers exactly the type. */
const char *st_index_label(const st_type_def *type, const st_index_def *def, uint32_t index);
/* Ignores a repeated label. RESOURCE_LIMIT if there is no room; INVALID_NAME. */
sluice_status st_index_add_label(st_index_def *def, const char *label, size_t length, sluice_error *err);
/* Gives `def` the labels that `source` has in `owner`, but leaves them out if they only repeat the label of `type`. */
void st_index_take_labels(const st_type_def *type, st_index_def *def, const st_type_def *owner,
                          const st_index_def *source);

const st_index_def *st_type_find_index(const st_type_def *type, const char *name);    /* NULL when absent */
const st_index_def *st_type_sorted_index(const st_type_def *type, uint32_t property); /* NULL when absent */
bool st_index_accepts(st_index_kind kind, st_type type);
bool st_schema_has_indexes(const st_schema *schema);
/* Equal in all but the name, with properties compared by id. NULL equals only NULL. */
bool st_index_same(const st_type_def *a, const st_index_def *one, const st_type_def *b, const st_index_def *two);
/* The name is valid, and no other index of the type has it. RESOURCE_LIMIT beyond ST_SCHEMA_INDEXES_MAX. */
sluice_status st_type_add_index(st_type_def *type, const char *name, const st_index_def *def, sluice_error *err);
void st_type_drop_index(st_type_def *type, const st_index_def *def); /* one of the type's own */

#endif

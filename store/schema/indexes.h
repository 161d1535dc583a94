/*
 * Definitions of sorted, text and vector indexes: the member "indexes" of a type.
 *
 * A definition says what is indexed, and store/index keeps the files. It owns no memory, so it may be copied by
 * assignment. A type's definitions are in ascending order of their names.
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
 *   vector   one, vector<N>                              metric: cosine, l2, dot
 */
typedef enum st_index_kind { ST_INDEX_SORTED, ST_INDEX_TEXT, ST_INDEX_VECTOR, ST_INDEX_KINDS } st_index_kind;

typedef struct st_index_def {
    char name[256]; /* empty: not declared, but made for one search */
    st_index_kind kind;
    uint32_t properties[ST_INDEX_PROPERTIES_MAX]; /* indexes into the type's properties */
    uint32_t count;
    const char *option; /* static; "" for a kind without one */
} st_index_def;

const char *st_index_kind_name(st_index_kind kind);
const char *st_index_option_name(st_index_kind kind); /* NULL for a kind without one */
/* Makes a definition without a name. `option` NULL: the default. USAGE, with a hint, if the properties or the option do
 * not suit the kind. */
sluice_status st_index_define(const st_type_def *type, st_index_kind kind, const uint32_t *properties, uint32_t count,
                              const char *option, st_index_def *ret_def, sluice_error *err);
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

/*
 * The member "indexes" of a type, in a schema file and in an accepted schema. Both are an object of definitions by name;
 * the accepted schema names properties by id.
 */
#ifndef STORE_SCHEMA_INDEX_FORMS_H
#define STORE_SCHEMA_INDEX_FORMS_H

#include "store/format/json.h"
#include "store/schema/indexes.h"
#include "store/schema/parse.h"

/* `object` is the type's; its properties have been read. */
sluice_status st_indexes_parse(const st_schema_parser *parser, const st_node *object, st_type_def *type);
sluice_status st_indexes_decode(const cJSON *object, st_type_def *type, sluice_error *err);
/* Writes nothing for a type without indexes. Derived ones are written only with `ids`. */
void st_indexes_write(st_json *json, const st_type_def *type, bool ids);
/* The member "dimensions" of an index or a rule in a schema file; 0 if it is absent. */
sluice_status st_dimensions_parse(const st_schema_parser *parser, const st_node *object, uint32_t *ret_dimensions);

#endif

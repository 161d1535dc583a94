/*
 * Writes the checks of a property as members of a JSON object, for both the canonical and the user's form of a schema.
 * A schema's identity is the digest of its canonical form, so the names and the order of these members must not change.
 */
#ifndef STORE_SCHEMA_WRITE_CHECKS_H
#define STORE_SCHEMA_WRITE_CHECKS_H

#include "store/format/json.h"
#include "store/schema/schema.h"

/* How a form writes values. */
typedef struct st_check_form {
    void (*constant)(st_json *json, const st_value *value, pf_buffer *scratch);
    void (*length)(st_json *json, uint64_t length);
} st_check_form;

void st_schema_write_checks(st_json *json, const st_property *property, const st_check_form *form, pf_buffer *scratch);

#endif

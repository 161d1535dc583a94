/*
 * The member "rules" of a schema: an array of the listed rules, which has the same form in a schema file and in an accepted
 * schema.
 */
#ifndef STORE_SCHEMA_RULE_FORMS_H
#define STORE_SCHEMA_RULE_FORMS_H

#include "store/format/json.h"
#include "store/schema/parse.h"
#include "store/schema/rules.h"

/* For a rule from outside: checks it against the limits of rules.h, and completes `option`, which may be NULL, and
 * `scope.any`. USAGE, INVALID_NAME or RESOURCE_LIMIT. */
sluice_status st_rule_check(st_rule *rule, sluice_error *err);
/* Both list the rules of an array, which may be NULL. */
sluice_status st_rules_parse(const st_schema_parser *parser, const st_node *array, st_schema *schema);
sluice_status st_rules_decode(const cJSON *array, st_schema *schema, sluice_error *err);
void st_rule_write(st_json *json, const st_rule *rule);
/* Nothing if none is listed. In a file that is `editable`, a rule that only names a declared tuple is marked "declared", and
 * such a rule is dropped with its tuple. */
void st_rules_write(st_json *json, const st_schema *schema, bool editable);

#endif

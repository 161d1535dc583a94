/*
 * Property rules: how a merge settles a property that both branches have changed (docs/reference/merge-rules.md). A schema
 * stores them as `merge_rules`, and one merge can bring its own. adapters/merge/base/merge_settle.c applies them.
 *
 * The **subject** of a rule is PROPERTY or LABEL.PROPERTY. The first dot ends the label, unless it stands in backticks,
 * which quote a name as in openCypher. Rules name no ids, so in an open schema one can precede its column.
 *
 * Invariant: a list is sorted by property and then by label, and has each subject once.
 */
#ifndef STORE_SCHEMA_PROPERTY_RULES_H
#define STORE_SCHEMA_PROPERTY_RULES_H

#include "store/format/json.h"
#include "store/schema/merge.h"
#include "store/schema/parse.h"

#define ST_PROPERTY_RULES_MAX 1024u
#define ST_SUBJECT_NAME_MAX   255u                                /* bytes of a label or a property */
#define ST_SUBJECT_TEXT       (2 * (2 * ST_SUBJECT_NAME_MAX + 3)) /* both quoted, with the dot and a terminator */

typedef enum st_settlement {
    ST_SETTLE_NONE, /* no rule; never stored */
    ST_SETTLE_OURS,
    ST_SETTLE_THEIRS,
    ST_SETTLE_MIN,
    ST_SETTLE_MAX,
    ST_SETTLE_SUM,
    ST_SETTLEMENTS
} st_settlement;
const char *st_settlement_name(st_settlement settlement); /* static storage */

typedef struct st_property_rule {
    char label[ST_SUBJECT_NAME_MAX + 1]; /* or a relationship type, or the name of a type; empty: any */
    char property[ST_SUBJECT_NAME_MAX + 1];
    st_settlement settlement;
} st_property_rule;

/* ---- one rule ---- */

/* Parses SUBJECT=SETTLEMENT, as given to the command-line option `flag`. Fails with USAGE. */
sluice_status st_property_rule_parse(const char *flag, const char *text, bool allows_none, st_property_rule *ret_rule,
                                     sluice_error *err);
/* Returns `text`. */
const char *st_property_rule_subject(const st_property_rule *rule, char text[ST_SUBJECT_TEXT]);
/* Does the rule's label stand for all rows of the type, whatever their labels? */
bool st_property_rule_names_type(const st_property_rule *rule, const st_type_def *type);
/* May a row of the type have the rule's label? */
bool st_property_rule_may_apply(const st_property_rule *rule, const st_schema *schema, const st_type_def *type);

/* Does the subject exist? */
typedef sluice_status st_subject_fn(const void *context, const st_property_rule *rule, bool *ret_exists,
                                    sluice_error *err);
/* Sets *ret_exists if the rule's subject exists. Otherwise it reads the dots in the other ways, as part of the property or
 * of the label, and corrects the rule if exactly one of those subjects exists. */
sluice_status st_property_rule_resolve(st_property_rule *rule, st_subject_fn *exists, const void *context,
                                       bool *ret_exists, sluice_error *err);
/* Has a type with the rule's label a column of that name, other than a key? */
bool st_property_rule_has_column(const st_property_rule *rule, const st_schema *schema);
/* Fails with `code`, for a rule whose subject does not exist. The hint names the nearest property of the schema. */
sluice_status st_property_rule_fail_unknown(const st_property_rule *rule, const st_schema *schema, sluice_status code,
                                            sluice_error *err);

/* ---- lists, which are zeroed at first ---- */

void st_property_rules_free(st_property_rules *rules);
/* ST_SETTLE_NONE if the list lacks the subject of `like`. */
st_settlement st_property_rules_get(const st_property_rules *rules, const st_property_rule *like);
/* Adds or replaces the rule, or removes it if it has ST_SETTLE_NONE. RESOURCE_LIMIT beyond ST_PROPERTY_RULES_MAX. */
sluice_status st_property_rules_set(st_property_rules *rules, const st_property_rule *rule, sluice_error *err);
/* The number of the rules for this property, and the first of them. */
uint32_t st_property_rules_find(const st_property_rules *rules, const char *property,
                                const st_property_rule **ret_first);
bool st_property_rules_equal(const st_property_rules *a, const st_property_rules *b);

/* The member "merge_rules", which is the same in a schema file and in an accepted schema. The object may be NULL. */
void st_property_rules_write(st_json *json, const st_property_rules *rules);
sluice_status st_property_rules_parse(const st_schema_parser *parser, const st_node *object, st_property_rules *rules);
sluice_status st_property_rules_decode(const cJSON *object, st_property_rules *rules, sluice_error *err);

/* ---- changes of the schema (property_rule_changes.c) ---- */

/* Adds to `followed` the rules that mean in `newer` what these meant in `older`, by the ids of types and properties.
 * A rule whose columns are all gone is kept. */
sluice_status st_property_rules_follow(const st_property_rules *rules, const st_schema *older, const st_schema *newer,
                                       st_property_rules *followed, sluice_error *err);
/* For a schema file that has the ids of `older`, which is NULL for a new graph. The rules that it repeats follow its
 * renames and drops. In a closed schema, a new rule that names no property is INPUT_SYNTAX. */
sluice_status st_property_rules_accept(const st_schema *older, st_schema *newer, sluice_error *err);
/* Gives `merged` the three-way merge of the sides' rules. It reports each subject that both have changed differently, and
 * then sets *clashed. */
sluice_status st_property_rules_merge(const st_schema_sides *sides, st_schema *merged, st_schema_clash_fn *clash,
                                      void *context, bool *clashed, sluice_error *err);

#endif

/*
 * What a *bare* name means. Such a name is a value without the name of its property, as in "key": 7. The schema and the kinds of values
 * decide the property, and not which node has the value. So a name that its node lacks never finds another node through another property.
 *
 * | the labels have                                  | the value means                                                  |
 * |--------------------------------------------------|------------------------------------------------------------------|
 * | a declared key that it can be                    | that key alone                                                   |
 * | otherwise, constraints on one single property    | that property                                                    |
 * | otherwise, constraints on several                | the only one that has its kind, or else none of them             |
 *
 * A property has the kinds of its columns, or those of its values if the columns show none.
 * A text such as 7 has the kind of a string only if no property has that of a number. In the last case, the properties that it does
 * not mean are *rivals*. The writer may have meant one of them, so the name is refused if a node has the value there.
 *
 * A *foreign* key is that of a table whose rows may have gained the labels. It is a rival if a constraint of the labels fits the value
 * as well as it does. In the scope of all nodes, each set of labels decides for itself.
 *
 * Callers use st_name_values and st_name_may_be_key (rule_values.h).
 */
#ifndef STORE_LABELS_BARE_NAMES_H
#define STORE_LABELS_BARE_NAMES_H

#include "store/labels/rule_values.h"

typedef enum st_bare_role { ST_BARE_UNUSED, ST_BARE_MEANT, ST_BARE_RIVAL } st_bare_role;

typedef struct st_bare_rule {
    const st_rule *rule;
    st_bare_role role;
    const char *other; /* of a rival: another property that the name may mean */
    uint64_t group;    /* rules with the same one compete for the name */
    unsigned fit;
    unsigned held; /* the kinds of its values; 0: they are unknown */
} st_bare_rule;

typedef PF_ARRAY(st_bare_rule) st_bare_rules;

uint8_t st_bare_kind_of(st_type type);              /* one bit, which all types of that kind share */
uint8_t st_bare_kind_of_json(const st_node *value); /* likewise; an object may have several, and null has none */
/* Is this a foreign key of the name's scope? */
bool st_bare_is_foreign(const st_name *name, const st_rule *rule);
/* Gives each constraint its role, and may reorder them. A key that only its own table has stays
 * unused unless it displaces a constraint, since the caller has searched that table. */
sluice_status st_bare_decide(const st_name *name, st_bare_rules *rules, bool *ret_means_key, sluice_error *err);
/* For a hint: a unique property that could hold a bare name, but is not searched because the name means a key. NULL if there is none. */
const char *st_bare_find_displaced(const st_name *name);
/* The type for which a string stands, with its value; or ST_STRING. JSON has no dates, and a text no kinds at all. */
st_type st_bare_parse(const st_node *string, st_name_form form, st_datum_room *room, st_datum *ret_value);

#endif

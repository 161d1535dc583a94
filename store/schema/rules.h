/*
 * Rules: the constraints and indexes of labels and relationship types. A rule names labels and properties, so it needs no
 * type and no column.
 *
 * | term            | meaning                                                                                          |
 * |-----------------|--------------------------------------------------------------------------------------------------|
 * | declared member | a type's key, unique tuple or index, as a schema file shows it                                   |
 * | implied rule    | what a declared member says about its type's labels; in a closed schema, a constraint covers only that type |
 * | listed rule     | one that no member can express, and that the schema therefore stores by itself                   |
 * | derived member  | a lookup tuple or an index that a type gets because a rule reaches it; schema files omit it      |
 *
 * schema->rules has the listed rules in order of their names, and then the implied ones. Names can repeat.
 *
 * Invariants: derived members affect only speed, and any of them may be missing. A declared unique tuple holds for all rows
 * of its type, and none of its values has spilled (extra.h); st_rules_relax ends that before a write would contradict it.
 */
#ifndef STORE_SCHEMA_RULES_H
#define STORE_SCHEMA_RULES_H

#include "store/schema/indexes.h"
#include "store/schema/scope.h"

#define ST_RULES_MAX       65536u /* listed ones */
#define ST_RULE_LABELS_MAX 512u   /* of a listed one */
#define ST_RULE_TEXT_MAX   8192u  /* bytes of its name, or of a property's */

typedef enum st_rule_kind {
    ST_RULE_KEY, /* of a node type, other than `_id`; never listed */
    ST_RULE_UNIQUE,
    ST_RULE_SORTED,
    ST_RULE_STRING, /* a sorted index that statements call TEXT */
    ST_RULE_TEXT,
    ST_RULE_VECTOR,
    ST_RULE_POINT, /* always listed (points.h) */
    ST_RULE_KINDS
} st_rule_kind;

typedef struct st_rule {
    uint64_t digest; /* of the definition, without the name and the scope's type; set by the schema that has the rule */
    st_rule_kind kind;
    bool listed;
    const char *name;
    st_scope scope; /* `any` for an index */
    const char *const *properties;
    uint32_t count;      /* 1 to ST_KEY_MEMBERS_MAX */
    uint32_t dimensions; /* of a vector index; 0: any */
    const char *option;  /* as in st_index_def */
    const char *home;    /* the name of the first type that implies it; NULL if it is listed */
} st_rule;

static inline bool st_rule_is_constraint(const st_rule *rule)
{
    return rule->kind <= ST_RULE_UNIQUE;
}

const char *st_rule_kind_name(st_rule_kind kind);
st_index_kind st_rule_index_kind(st_rule_kind kind);
/* st_scope_extent, but a key leaves out the other types that are declared with its labels and a key of their own. */
st_extent st_rule_extent(const st_rule *rule, const st_type_def *type);
/* The type's tuple, declared or derived, on the rule's properties in any order; or NULL. */
const st_unique *st_rule_tuple(const st_rule *rule, const st_type_def *type);
/* Are the rule's properties the key of this node type? */
bool st_rule_is_key(const st_rule *rule, const st_type_def *type);
/* Appends the name that a rule gets if none is given: `stem`, the properties, and for some kinds a suffix. Terminated. */
sluice_status st_rule_default_name(const st_rule *rule, const char *stem, pf_buffer *name, sluice_error *err);

/* The first rule with the definition of `like`, and with this name unless that is NULL; or NULL. */
const st_rule *st_rules_find(const st_schema *schema, const st_rule *like, const char *name);
/* The rule that this tuple of the type implies, or would imply if it were declared; or NULL. */
const st_rule *st_rules_find_tuple(const st_schema *schema, const st_type_def *type, const st_unique *unique);
/* The rule that this declared index of the type implies. */
const st_rule *st_rules_find_index(const st_schema *schema, const st_type_def *type, const st_index_def *def);

/* These change a private schema, and invalidate pointers to its rules, tuples and indexes. They check no rows. */

/* Copies the rule, which is not one of this schema. An index is declared on each type that can express it; a rule that no
 * member then implies is listed. */
sluice_status st_rules_add(st_schema *schema, const st_rule *rule, sluice_error *err);
/* Removes the rule, which may be one of another schema, and the members that imply it. Not for a key. */
sluice_status st_rules_drop(st_schema *schema, const st_rule *rule, sluice_error *err);
/* Turns the type's declared tuples with this property, or all if it is -1, into lookup tuples and lists their rules. */
sluice_status st_rules_relax(st_schema *schema, st_type_def *type, int property, sluice_error *err);
/* Would that change anything? Never in a closed schema, or in a type without labels. */
bool st_rules_can_relax(const st_schema *schema, const st_type_def *type, int property);
/* A type that is new or has gained a label declares the indexes that other types declare for its labels, and gets their columns. */
sluice_status st_rules_inherit(st_schema *schema, uint64_t table, sluice_error *err);
/* Renews the implied rules and all derived members, after any other change than those of grow.h. */
sluice_status st_rules_settle(st_schema *schema, sluice_error *err);

/* ---- for store/schema itself ---- */

/* Lists a copy, unless an equal rule of that name is listed. Call st_rules_imply or st_rules_settle afterwards. */
sluice_status st_rules_list(st_schema *schema, const st_rule *rule, sluice_error *err);
sluice_status st_rules_imply(st_schema *schema, sluice_error *err);
void st_rules_remove(st_schema *schema, uint32_t index);                              /* from the array alone */
sluice_status st_rules_copy(const st_schema *from, st_schema *to, sluice_error *err); /* `to` has none */
void st_rules_free(st_schema *schema);
/* Gives the property this type, before it gets its new id. Lists the rules that their members can no longer express. */
sluice_status st_rules_before_retype(st_schema *schema, st_type_def *type, uint32_t property, st_type wanted,
                                     sluice_error *err);
/* rule_members.c: renews the derived members of one type; declares an index if the type can express it. */
sluice_status st_rules_derive(st_schema *schema, st_type_def *type, sluice_error *err);
sluice_status st_rule_declare_index(const st_rule *rule, st_type_def *type, sluice_error *err);

#endif

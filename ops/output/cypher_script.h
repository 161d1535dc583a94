/*
 * What the writers of a script's elements (cypher.c), values (cypher_values.c) and rules (cypher_rules.c) share.
 *
 * A **loss** is a value or a rule that the script changes or omits, so that both shells can run it to its end.
 *
 * Invariants:
 *   1. A name from the graph is written between backticks only if it is quotable, and otherwise as a string.
 *   2. Nothing is changed or omitted without a call of op_script_note_loss.
 */
#ifndef OPS_OUTPUT_CYPHER_SCRIPT_H
#define OPS_OUTPUT_CYPHER_SCRIPT_H

#include "query/value/convert.h"
#include "store/schema/schema.h"

/* X(identifier, warning). Those up to PROPERTY_NAME are about values. */
/* clang-format off */
#define OP_LOSSES(X) \
    X(BYTES, "openCypher has no literal for bytes, so they are written as lists of integers from -128 to 127 (if one then equals another value under a unique constraint, the script stops at that constraint)") \
    X(MAP, "Neo4j cannot store maps, so they are written as JSON text") \
    X(NESTED_LIST, "Neo4j cannot store lists of lists, maps or bytes, so they are written as JSON text") \
    X(NULL_ITEM, "Neo4j cannot store lists with nulls, so they are written as JSON text") \
    X(MIXED_LIST, "Neo4j cannot store lists of several kinds of values, so they are written as JSON text") \
    X(MIXED_NUMBERS, "Neo4j cannot store lists of both integers and floats, and will convert their integers to floats") \
    X(ZONE, "Neo4j lacks a few old names of time zones, such as EST, so their datetimes keep only the offset") \
    X(WIDE_NUMBER, "Neo4j cannot store numbers that no 64-bit integer or float holds, so they are written as text") \
    X(PROPERTY_NAME, "Neo4j cannot store an empty property name, so it is written as two double quotes") \
    X(LONG_STATEMENT, "some elements need a statement of over 64 MiB, which `sluice shell` refuses") \
    X(REQUIRED, "Neo4j Community cannot require a property, so keys become unique constraints and others optional") \
    X(TYPE, "Neo4j Community cannot fix the type of a property, so declared types are omitted") \
    X(CHECK, "Neo4j has no checks of values, so they are omitted") \
    X(DEFAULT, "Neo4j has no defaults, so they are omitted") \
    X(ENDPOINTS, "Neo4j cannot limit the relationships of a node, so keys and cardinalities of edge types are omitted") \
    X(MERGE_RULE, "Neo4j has no merge rules, so they are omitted") \
    X(RULE_SCOPE, "a constraint or an index is omitted if no label selects the elements that it covers") \
    X(RULE_QUOTING, "a constraint or an index is omitted if the two shells would read a backslash in its label or property differently") \
    X(RULE_NAME, "a constraint or an index is renamed if another has its name, or if the two shells would read that name differently") \
    X(RULE_REPEATED, "Neo4j cannot have two indexes of one kind on the same properties, so the second is omitted") \
    X(LONG_VALUE, "Neo4j cannot index values of about 8 KB or more, so a constraint or a sorted index with such a value is omitted") \
    X(DIMENSIONS, "Neo4j cannot index vectors of over 4,096 dimensions, so their index is omitted") \
    X(METRIC, "Neo4j lacks the metric dot, so its vector index gets cosine") \
    X(ANALYZER, "Neo4j lacks the analyzer of a text index, which gets the nearest one")
/* clang-format on */

#define OP_LOSS_ENUM(identifier, warning) OP_LOSS_##identifier,
typedef enum op_loss { OP_LOSSES(OP_LOSS_ENUM) OP_LOSS_COUNT } op_loss;

typedef struct op_script {
    qy_context cx; /* its arena is reset after each element */
    const st_schema *schema;
    bool *has_long_value; /* for each rule of the schema */
    struct {
        uint64_t count;
        pf_buffer first; /* its subject, escaped for a terminal */
    } losses[OP_LOSS_COUNT];
} op_script;

/* ---- cypher_values.c ---- */

/* The subject is OWNER.MEMBER. Each of the two is a string, or null if the subject lacks it. */
sluice_status op_script_note_loss(op_script *script, op_loss loss, qy_value owner, qy_value member);

/* Do both shells read this name between backticks as it is? */
bool op_script_is_quotable(qy_value name);
sluice_status op_script_put_name(op_script *script, qy_value quotable_name, pf_buffer *text);
/* Replaces the name and value of one of these properties by ones that Neo4j can store. `owner` is for warnings. */
sluice_status op_script_adapt_property(op_script *script, qy_value owner, qy_value properties, qy_entry *property);
/* Do both shells read this in :param as it is, and cypher-shell without asking its server? */
bool op_script_is_plain_name(qy_value name);
bool op_script_is_plain_value(qy_value value);
/* The function that makes this value from its ISO 8601 text in both databases, or NULL. */
const char *op_script_find_constructor(qy_value value);
/* An expression that gives an adapted value. */
sluice_status op_script_put_value(op_script *script, qy_value value, pf_buffer *text);

/* ---- cypher_rules.c ---- */

/* Call it for each adapted property of an element with this list of labels, or with its relationship type alone. */
void op_script_check_length(op_script *script, bool is_relationship, qy_value labels, const qy_entry *property);
/* The statements for all constraints and indexes. Call it after the last element. */
sluice_status op_script_put_rules(op_script *script, pf_buffer *text);

#endif

/*
 * Binding the records of a text: from the labels, unique values and endpoints that users write to the tables and keys that the
 * model knows.
 *
 * Every plan of a text binds its records in order, and grows a private schema for them by the rules of store/element.
 * The model's columns depend on that schema, and a large mutation is dealt into batches by key, so binding ends before the model
 * begins. The model then takes each record's identity from its mut_binding, and only its values from the text.
 *
 *   mutate_record.c     parses a line, and checks its form
 *   mutate_bind.c       the pass
 *   mutate_schema.c     what a name means, and the growth of the schema
 *   mutate_identify.c   the element that a record names, or the table and key of a new one
 *   mutate_known.c      searches the base, corrected by the earlier records
 *   mutate_keys.c       keys as values
 *   mutate_fit.c        values: their types, and where they belong
 *   mutate_json.c       the model's source: values and conditions
 *
 * Invariants:
 * 1. A record that gives its type and key is bound without reading a row.
 * 2. Whatever a search reads from the base is in mut_bound.reads.
 * 3. Binding stops at the first fault. The model meets that fault after the earlier records, so the least one is reported.
 */
#ifndef ADAPTERS_MUTATE_MUTATE_BIND_H
#define ADAPTERS_MUTATE_MUTATE_BIND_H

#include "adapters/mutate/mutate_job.h"
#include "platform/number_map.h"
#include "store/element/fit.h"
#include "store/element/identify.h"
#include "store/labels/rule_values.h"
#include "store/labels/source.h"

typedef struct mut_written { /* a record as its line has it; an absent member is NULL */
    mut_op op;
    bool is_edge, detach, absent, present, points;
    const st_node *name; /* "node" or "edge" */
    const st_node *key, *from, *to, *row_id, *set;
    const st_node *condition; /* "if" or "equals" */
} mut_written;

typedef struct mut_binding {
    uint64_t table;
    size_t identity;        /* its offset in mut_bound.identities */
    const st_scope *labels; /* that the row stores; NULL: the record leaves them as they are, or as the type has them */
    const char *named_property; /* see `keeps_name`; NULL if "key" is an object */
    uint8_t op;                 /* mut_op; a search may have turned an upsert into an insert or update */
    bool keeps_name : 1;        /* "key" is a unique value that no element had, so the new one gets it */
    bool may_recreate : 1;      /* an upsert by value, of a node that a condition may have deleted */
    bool reads_points : 1;      /* $point is a tag in its values (store/schema/points.h) */
    bool detach : 1, absent : 1, present : 1;
} mut_binding;

typedef struct mut_bound { /* all but the last three members are in the write's arena */
    mut_binding *records;  /* from 1 */
    mut_written *parsed;   /* from 1, so that a small text is parsed only once; NULL for a large one */
    wk_fault *fault;       /* of the last record, which then has no binding; or NULL */
    pf_buffer identities;  /* for each record, its MUT_KEY_PARTS keys, packed */
    st_schema *grown;      /* NULL: the base's schema will do */
    co_read_set reads;
} mut_bound;

/* Binds a text that mut_split has prepared, on the base of job->write. It removes the records that ask for nothing more, and those
 * after a fault. Call mut_bound_free in any case. */
sluice_status mut_bind(mut_job *job, mut_text *text, mut_bound *bound, sluice_error *err);
void mut_bound_free(mut_bound *bound);

/* ---- the state of the pass ---- */

typedef struct mut_name { /* the meaning of a value of "node" or "edge" */
    const char *text;
    const st_type_def *type; /* of the base's schema, if the name means a table */
    st_scope scope;
    st_source *source;         /* NULL for a type, and for labels that the base does not know */
    const st_type_def *direct; /* of a label: the table that has exactly its elements, or NULL */
    struct {                   /* the last answer of mut_route */
        uint64_t table, ends[2];
        uint32_t growth;
    } route;
} mut_name;

typedef struct mut_known { /* mutate_known.c */
    bool follows[2]; /* the records of nodes, and of edges: one has searched, so the earlier ones have been followed */
    pf_arena arena;
    pf_number_map facts; /* from a hash to an address in the arena */
    pf_buffer scratch;
    st_elements rows;
    st_held_kinds *kinds; /* as in st_name; in the arena */
} mut_known;

typedef struct mut_binder {
    mut_job *job; /* its schema is the base's, and its record is the one at hand */
    mut_bound *bound;
    const st_schema *schema;      /* as it has grown */
    uint32_t growth;              /* the number of changes to it */
    pf_arena *arena;              /* lasts for the record at hand, at least */
    pf_buffer packing;            /* scratch for keys */
    mut_name type_name;           /* of the record at hand, if it names a type */
    PF_ARRAY(mut_name *) names;   /* all others */
    pf_number_map name_map;       /* by the hash of the text */
    pf_number_map filled_vectors; /* the ids of vector columns that are known to have a value */
    bool reads_points;            /* as in the binding of the record at hand */
    mut_known known;
} mut_binder;

enum { MUT_FROM, MUT_TO, MUT_OWN, MUT_KEY_PARTS }; /* of an identity; a node has only its own key */

typedef struct mut_draft { /* the record at hand */
    mut_written given;
    mut_name *name;
    mut_binding binding;          /* its table is 0 until one is known */
    st_datum keys[MUT_KEY_PARTS]; /* packed; without bytes until they are known */
    bool is_void;                 /* it asserts the absence of an element that no search has found */
} mut_draft;

static inline bool mut_op_creates(mut_op op)
{
    return op == MUT_INSERT || op == MUT_UPSERT;
}

/* Are its rows named by row id? */
static inline bool mut_is_keyless(const st_type_def *type)
{
    return type->edge ? type->identity == ST_EDGE_PARALLEL : type->key_count == 0;
}

/* Valid until the schema grows. */
static inline const st_type_def *mut_type_of(const mut_binder *binder, uint64_t table)
{
    return st_schema_find_table(binder->schema, table);
}

/* ---- mutate_record.c ---- */

/* Sets the text's lines, which the caller frees. It stops one record beyond the limit. */
sluice_status mut_split(mut_text *text, sluice_error *err);
/* The nodes are in `arena`. A line that is no record is a fault. */
sluice_status mut_parse(mut_job *job, uint32_t record, pf_arena *arena, mut_written *ret_given, sluice_error *err);
/* Notes a fault unless the draft identifies a row in a way that its type allows. `values` may hold the key. */
bool mut_check_identity(mut_job *job, const st_type_def *type, const mut_draft *draft, const st_node *values);

/* ---- mutate_schema.c ---- */

/* *ret_name is NULL if the text means nothing of this kind. With `creates`, an open schema accepts labels that it does not have. */
sluice_status mut_find_name(mut_binder *binder, const st_node *text, bool edges, bool creates, mut_name **ret_name,
                            sluice_error *err);
/* The same for the draft's own name, which must have a meaning; otherwise that is a fault. */
sluice_status mut_find_own_name(mut_binder *binder, mut_draft *draft, sluice_error *err);
/* Has an endpoint, which may be NULL, the form {"node": ..., "key": ...}? */
bool mut_end_has_name(const st_node *end);
/* Sets the draft's table to the one for new elements of its labels; for a relationship, between the tables `ends`. If there is none,
 * a record that creates grows an open schema, and for any other the table is 0. */
sluice_status mut_route(mut_binder *binder, mut_draft *draft, const uint64_t ends[2], sluice_error *err);
/* Makes these all the labels of the draft's node, and grows its type for them. */
sluice_status mut_relabel(mut_binder *binder, mut_draft *draft, const st_labels *labels, sluice_error *err);
/* Grows an open schema for a value that is not null. The model refuses one that has no fit, unless a condition skips its record. */
sluice_status mut_make_room(mut_binder *binder, const mut_binding *binding, const st_node *member, sluice_error *err);

/* ---- mutate_identify.c ---- */

/* Completes the draft's binding and keys, makes it void, or notes a fault. */
sluice_status mut_identify(mut_binder *binder, mut_draft *draft, sluice_error *err);

/* ---- mutate_known.c ---- */

typedef struct mut_element { /* a node, or an edge with `_id`, as the records so far have left it */
    uint64_t table;
    st_datum keys[MUT_KEY_PARTS];
    bool exists;
    bool may_be_deleted;      /* by a record with a condition; the model finds out */
    bool may_be_new;          /* an upsert followed such a record, so only the values in `held` are certain */
    bool in_doubt;            /* a record with a condition may have changed its labels or a unique value */
    uint32_t life;            /* the record that created it last, or 0 */
    uint32_t last;            /* the last record that named it, or 0 */
    st_element row;           /* in the base */
    const st_scope *labels;   /* that records gave it; NULL: those of `row`, or of a created one's type */
    struct mut_held *held;    /* the unique values that records have set in this life */
    struct mut_element *next; /* between the same endpoints */
} mut_element;

typedef struct mut_match {
    mut_element *element; /* NULL if there is none; several are a fault */
    const st_rule *rule;  /* the only constraint in which it was sought, or NULL */
    bool by_value;        /* it was sought in some */
} mut_match;

/* The element of the scope with this key, or else this unique value, as in st_node_find. */
sluice_status mut_find_by_name(mut_binder *binder, const st_scope *scope, const st_node *name, mut_match *ret_match,
                               sluice_error *err);
/* By the constraints whose properties the object has. It is a fault if they disagree. `values` may be NULL. */
sluice_status mut_find_by_values(mut_binder *binder, const st_scope *scope, const st_node *values, mut_match *ret_match,
                                 sluice_error *err);
/* The edge of the scope and table with the endpoints in `keys`, and with its `_id` if that is given. */
sluice_status mut_find_between(mut_binder *binder, const st_scope *scope, uint64_t table,
                               const st_datum keys[MUT_KEY_PARTS], mut_match *ret_match, sluice_error *err);
void mut_refuse_doubt(mut_job *job); /* notes the fault of a record whose meaning depends on an earlier condition */
sluice_status mut_element_labels(mut_binder *binder, const mut_element *node, st_labels *labels, sluice_error *err);
/* Takes note of what a bound record does, for later searches. */
sluice_status mut_follow(mut_binder *binder, uint32_t record, const mut_written *given, const st_node *values,
                         sluice_error *err);
void mut_known_free(mut_known *known);

/* ---- mutate_keys.c ---- */

/* A *packed* sequence has the length of each item, in 32 bits, before its bytes. A packed key is one of its members' datums. */
sluice_status mut_pack(pf_buffer *packed, st_datum item, sluice_error *err);
st_datum mut_unpack(st_datum *rest); /* takes the first item off */
/* A key that a record does not have is empty. */
void mut_binding_keys(const mut_bound *bound, uint32_t record, st_datum ret_keys[MUT_KEY_PARTS]);

enum {                          /* what a key may be besides its strict form */
       MUT_KEY_SPELLED = 1,     /* as a load takes it, such as 41.0 */
       MUT_KEY_ANY_KIND = 2,    /* a number or bool may stand for its text */
       MUT_KEY_AMONG_OTHERS = 4 /* an object may have other members */
};
/* Packs the type's own key, or else its row id, into binder->arena. *ret_key has no bytes if `json`, which may be NULL, is none. */
sluice_status mut_key_read(mut_binder *binder, const st_type_def *type, const st_node *json, unsigned forms,
                           st_datum *ret_key, sluice_error *err);
/* Notes why it is none. `column` names an endpoint or a row id; otherwise it is NULL. */
sluice_status mut_key_refuse(mut_job *job, const st_type_def *type, const st_node *json, unsigned forms,
                             const char *column, sluice_error *err);
sluice_status mut_key_of_id(mut_binder *binder, int64_t id, st_datum *ret_key, sluice_error *err);
sluice_status mut_key_of_row(mut_binder *binder, const st_column *const *members, uint32_t count, uint64_t row,
                             st_datum *ret_key, sluice_error *err);

typedef struct mut_key_columns { /* a packed key as columns of one row; it must not be copied */
    const st_column *columns[ST_KEY_MEMBERS_MAX];
    uint32_t count;
    st_column storage[ST_KEY_MEMBERS_MAX];
    alignas(16) uint8_t fixed[ST_KEY_MEMBERS_MAX][16];
    int32_t offsets[ST_KEY_MEMBERS_MAX][2];
} mut_key_columns;
void mut_key_view(const st_type_def *type, st_datum key, mut_key_columns *ret_view);

/* ---- mutate_fit.c ---- */

/* Reads a value that is not null. CONSTRAINT_TYPE if the type cannot hold it. `spelled`: it takes what a load of JSON Lines takes. */
sluice_status mut_value_read(st_type type, const st_node *json, bool spelled, st_datum_room *room, st_datum *ret_value,
                             sluice_error *err);
/* The same, with spellings, but a misfit is a fault in `column`. */
sluice_status mut_value_require(mut_job *job, st_type type, const char *column, const st_node *json,
                                st_datum_room *room, st_datum *ret_value, sluice_error *err);
/* Is it a simple value or a list of them? As in a statement, only a json column holds anything else. */
bool mut_is_property_value(const st_node *json);
/* Describes a member of "set", "if" or "equals", and decides where it belongs. */
st_fit mut_fit(const st_schema *schema, const st_type_def *type, const mut_binding *binding, const st_node *member,
               st_offer *ret_offer);

/* ---- mutate_json.c ---- */

extern const mut_source mut_json_source;
/* Parses a bound record into `arena`, unless its tree was kept. */
sluice_status mut_reread(mut_job *job, uint32_t record, pf_arena *arena, mut_written *ret_given, sluice_error *err);
/* The properties that a record sets: "set", and the unique value that it keeps. NULL if there are none. */
sluice_status mut_values_of(pf_arena *arena, const mut_written *given, const mut_binding *binding,
                            const st_node **ret_values, sluice_error *err);
/* A record may set the hidden properties itself: all labels of a node (NULL if it does not), or all spilled values. */
const st_node *mut_given_labels(const st_node *values);
bool mut_gives_all_spilled(const st_node *member);
/* Replaces *object, which may be NULL, by one that has this member first and shares the others. */
sluice_status mut_with_member(pf_arena *arena, const char *name, const st_node *value, const st_node **object,
                              sluice_error *err);

#endif

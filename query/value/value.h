/*
 * The values of the query language, and its operators on them.
 *
 * A value is 16 bytes, immutable, and passed by value. A zeroed one is null. Strings, lists and maps point to memory
 * that they do not own: an arena, a plan or a mapped column. Results may share memory with their operands.
 *
 * Strings are valid UTF-8 and are not terminated. The entries of a map are sorted by the bytes of their distinct keys.
 * A value nests at most QY_DEPTH_MAX deep, so code may recurse over it: make lists and maps only with the functions here.
 *
 * Items can be shared, so a walk can take far longer than the value's memory suggests. It calls qy_visit at each value.
 */
#ifndef QUERY_VALUE_VALUE_H
#define QUERY_VALUE_VALUE_H

#include "platform/arena.h"
#include "platform/buffer.h"
#include "query/error.h"
#include <stdint.h>
#include <string.h>

#define QY_DEPTH_MAX  100
#define QY_STEP_BYTES 64                  /* of text that count as one step */
#define QY_LENGTH_MAX ((size_t)INT32_MAX) /* bytes of a string, items of a list */

/* In the order of ORDER BY, except that null sorts last, integers and floats together, and points before datetimes. */
typedef enum qy_kind {
    QY_NULL,
    QY_MAP,
    QY_NODE,
    QY_RELATIONSHIP,
    QY_LIST,
    QY_PATH,
    QY_BYTES,
    QY_DATETIME,
    QY_LOCAL_DATETIME,
    QY_DATE,
    QY_TIME,
    QY_LOCAL_TIME,
    QY_DURATION,
    QY_STRING,
    QY_BOOLEAN,
    QY_INTEGER,
    QY_FLOAT,
    QY_POINT,
    QY_KINDS
} qy_kind;

/* A static type: the set of kinds that an expression may have. */
typedef uint32_t qy_kinds;
#define QY_IS(kind)   ((qy_kinds)1 << (kind))
#define QY_ANY        (QY_IS(QY_KINDS) - 1)
#define QY_NUMBERS    (QY_IS(QY_INTEGER) | QY_IS(QY_FLOAT))
#define QY_ENTITIES   (QY_IS(QY_NODE) | QY_IS(QY_RELATIONSHIP))
#define QY_DATETIMES  (QY_IS(QY_DATETIME) | QY_IS(QY_LOCAL_DATETIME))
#define QY_INSTANTS   (QY_IS(QY_DURATION) - QY_IS(QY_DATETIME))
#define QY_TEMPORALS  (QY_INSTANTS | QY_IS(QY_DURATION))
#define QY_CONTAINERS (QY_IS(QY_LIST) | QY_IS(QY_MAP) | QY_IS(QY_PATH))

/* A node or relationship, valid for one qy_graph. */
typedef struct qy_ref {
    uint64_t id;
    uint16_t table;
} qy_ref;

typedef struct qy_value {
    uint8_t kind;  /* qy_kind */
    uint8_t depth; /* of a list, map or path: 1 + that of its deepest item; otherwise 0 */
    union {
        uint16_t table;  /* node, relationship */
        int16_t offset;  /* private to temporal values */
        uint16_t weight; /* private to lists and maps */
    };
    uint32_t length; /* bytes of a string or byte array, items of a list or path, entries of a map */
    union {
        bool boolean;
        int64_t integer;
        double real;
        const char *text;             /* string, byte array; never NULL */
        const struct qy_value *items; /* list; path: node, relationship, node, ... */
        const struct qy_entry *entries;
        uint64_t id;       /* node, relationship */
        const void *boxed; /* private to temporal values and points */
    };
} qy_value;

typedef struct qy_entry {
    qy_value key; /* a string */
    qy_value value;
} qy_entry;

/* What operators and functions need. One thread uses it at a time. Zero it, then set the first five fields. */
typedef struct qy_context {
    pf_arena *arena; /* holds results; may be exchanged between calls */
    struct qy_graph *graph;
    sluice_error *err;
    int64_t now_us;           /* the statement's clock */
    uint64_t random;          /* the state of rand() and randomUUID() */
    struct st_pattern *regex; /* the last regular expression, compiled */
    char *regex_text;
    struct qy_zone *zones;       /* the time zones read so far */
    struct qy_cache *statements; /* of qy_run_nested */
} qy_context;
/* Frees the caches. Values do not point into them. */
void qy_context_free(qy_context *cx);

/* ---- making values ---- */

static inline qy_value qy_null(void)
{
    return (qy_value){.kind = QY_NULL};
}

static inline qy_value qy_boolean(bool value)
{
    return (qy_value){.kind = QY_BOOLEAN, .boolean = value};
}

static inline qy_value qy_integer(int64_t value)
{
    return (qy_value){.kind = QY_INTEGER, .integer = value};
}

static inline qy_value qy_float(double value)
{
    return (qy_value){.kind = QY_FLOAT, .real = value};
}

/* Borrows the text. `length` is at most QY_LENGTH_MAX. */
static inline qy_value qy_string(const char *text, size_t length)
{
    return (qy_value){.kind = QY_STRING, .length = (uint32_t)length, .text = text};
}

static inline qy_value qy_cstring(const char *text)
{
    return qy_string(text, strlen(text));
}

static inline qy_value qy_node(qy_ref ref)
{
    return (qy_value){.kind = QY_NODE, .table = ref.table, .id = ref.id};
}

static inline qy_value qy_relationship(qy_ref ref)
{
    return (qy_value){.kind = QY_RELATIONSHIP, .table = ref.table, .id = ref.id};
}

static inline qy_ref qy_ref_of(qy_value entity)
{
    return (qy_ref){.id = entity.id, .table = entity.table};
}

/* Borrows `count` items: 2n + 1 for n relationships. */
static inline qy_value qy_path(const qy_value *items, size_t count)
{
    return (qy_value){.kind = QY_PATH, .depth = 1, .length = (uint32_t)count, .items = items};
}

static inline bool qy_has_kind(qy_value value, qy_kinds kinds)
{
    return QY_IS(value.kind) & kinds;
}

static inline bool qy_is_true(qy_value value)
{
    return value.kind == QY_BOOLEAN && value.boolean;
}

/* Of an integer or a float. */
static inline double qy_real(qy_value number)
{
    return number.kind == QY_INTEGER ? (double)number.integer : number.real;
}

/* Rounds towards zero. False if that is no 64-bit integer. */
static inline bool qy_truncate(double real, int64_t *ret)
{
    bool fits = real >= -0x1p63 && real < 0x1p63; // cppcheck-suppress incorrectLogicOperator
    *ret = fits ? (int64_t)real : 0;
    return fits;
}

/* How many `items` a container has. Those of a map are its keys and values in turn. */
static inline size_t qy_part_count(qy_value container)
{
    return (size_t)container.length << (container.kind == QY_MAP);
}

/* The steps of one pass over a value, without the insides of its items. */
static inline uint64_t qy_cost(qy_value value)
{
    return qy_has_kind(value, QY_IS(QY_STRING) | QY_IS(QY_BYTES)) ? value.length / QY_STEP_BYTES
           : qy_has_kind(value, QY_CONTAINERS)                    ? value.length
                                                                  : 0;
}

/* Counts steps against the statement that is running on `graph`, which may be NULL. Fails if it must stop (graph.c). */
sluice_status qy_spend(struct qy_graph *graph, uint64_t steps, sluice_error *err);

static inline sluice_status qy_visit(struct qy_graph *graph, qy_value value, sluice_error *err)
{
    const uint64_t steps = qy_cost(value);
    return steps ? qy_spend(graph, steps, err) : SLUICE_OK;
}

/* The most steps that qy_order takes on this value. */
uint64_t qy_order_cost(qy_value value);

/* Borrows the items, which must be complete. RESOURCE_LIMIT if too long or too deep. */
sluice_status qy_list(qy_context *cx, const qy_value *items, size_t count, qy_value *ret);
/* Sorts the entries in place and borrows them. Of equal keys, the last one wins. */
sluice_status qy_map(qy_context *cx, qy_entry *entries, size_t count, qy_value *ret);
/* A string whose bytes the caller then writes. */
sluice_status qy_string_new(qy_context *cx, uint64_t length, char **ret_text, qy_value *ret);
sluice_status qy_string_copy(qy_context *cx, const void *text, size_t length, qy_value *ret);
/* A deep copy in `arena`, for a value that must outlive its memory. `ret` may point at the original. */
sluice_status qy_copy(struct qy_graph *graph, pf_arena *arena, qy_value value, qy_value *ret, sluice_error *err);
/* NULL if the map has no such key. */
const qy_value *qy_map_find(qy_value map, qy_value key);
const char *qy_kind_name(qy_kind kind); /* "Integer", "LocalDateTime" */

/* ---- comparing (value_compare.c) ---- */

/* a = b: a boolean, or null. */
sluice_status qy_equals(qy_context *cx, qy_value a, qy_value b, qy_value *ret);
typedef enum qy_comparison {
    QY_UNORDERED = 0, /* NaN: every comparison is false */
    QY_BELOW = 1,
    QY_SAME = 2,
    QY_ABOVE = 4,
    QY_INCOMPARABLE = 8 /* every comparison is null */
} qy_comparison;
sluice_status qy_compare(qy_context *cx, qy_value a, qy_value b, qy_comparison *ret);
int qy_compare_text(qy_value a, qy_value b); /* of strings or byte arrays, like memcmp */
/* The total order of ORDER BY: negative, zero or positive. Zero is the equivalence of DISTINCT and grouping.
 * It cannot be interrupted, so one operand should be a copy, which shares no items. */
int qy_order(qy_value a, qy_value b);
/* Equal for equivalent values, and so for equal ones: 1 and 1.0 hash alike. Not for containers. */
uint64_t qy_hash(qy_value value);
/* Mixes values of any kind into *hash. */
sluice_status qy_hash_all(struct qy_graph *graph, const qy_value *values, size_t count, uint64_t *hash,
                          sluice_error *err);

/* A set of tuples of `width` values, by equivalence, numbered in order of insertion: for DISTINCT, grouping and hash
 * joins (value_set.c). Zero it, then set `arena` and `width`. Tuples are deep copies. All memory is the arena's. */
typedef struct qy_set {
    pf_arena *arena;
    uint32_t width, count, capacity;
    struct qy_slot *slots;
    qy_value *tuples;       /* tuple i starts at tuples[i * width]; they move when the set grows */
    struct qy_graph *graph; /* for qy_spend */
} qy_set;
#define QY_ABSENT UINT32_MAX
/* The tuple is new if *ret_index is the previous `count`. */
sluice_status qy_set_add(qy_set *set, const qy_value *tuple, uint32_t *ret_index, sluice_error *err);
uint32_t qy_set_find(const qy_set *set, const qy_value *tuple); /* or QY_ABSENT */

/* ---- operators (value_operators.c); AND, OR, XOR, NOT and IS NULL belong to the evaluator ---- */

typedef enum qy_operator {
    QY_EQUAL,
    QY_NOT_EQUAL,
    QY_LESS,
    QY_LESS_EQUAL,
    QY_GREATER,
    QY_GREATER_EQUAL,
    QY_ADD,
    QY_SUBTRACT,
    QY_MULTIPLY,
    QY_DIVIDE,
    QY_MODULO,
    QY_POWER,
    QY_CONCATENATE, /* || */
    QY_STARTS_WITH,
    QY_ENDS_WITH,
    QY_CONTAINS,
    QY_MATCHES, /* =~ */
    QY_IN,
    QY_INDEX, /* a[b] and a.b, on lists, maps, nodes, relationships, temporal values and points */
    QY_OPERATORS
} qy_operator;

sluice_status qy_apply(qy_context *cx, qy_operator op, qy_value a, qy_value b, qy_value *ret);
/* The kinds of the result, always with null; 0 if no operands of these kinds (null aside) are valid. */
qy_kinds qy_apply_kinds(qy_operator op, qy_kinds a, qy_kinds b);
sluice_status qy_negate(qy_context *cx, qy_value value, qy_value *ret);
/* list[from..to]. For a missing bound, pass the integer 0 or INT64_MAX. */
sluice_status qy_slice(qy_context *cx, qy_value list, qy_value from, qy_value to, qy_value *ret);

#endif

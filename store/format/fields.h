/*
 * Documents as tables. A table of fields maps a struct to a JSON object, and one encoder and one decoder walk it:
 *
 *     static const st_field checkpoint_fields[] = {
 *         ST_FIELD_STRING(st_checkpoint, name, "name"),
 *         ST_FIELD_U64(st_checkpoint, incarnation, "incarnation", .min = 1),
 *         ST_FIELD_ID(st_checkpoint, commit, "commit", .presence = ST_NULLABLE),
 *         {0},
 *     };
 *
 * Rows are in the order of the canonical form. A row's options, the last members of st_field, follow its name.
 * The decoder trusts nothing: a missing member, another type or a value that does not fit is CORRUPT. Tables are
 * constant, so any thread may use them.
 */
#ifndef STORE_FORMAT_FIELDS_H
#define STORE_FORMAT_FIELDS_H

#include "store/format/json.h"
#include <stddef.h>

typedef enum st_field_kind {
    ST_AS_OBJECT = 1,
    ST_AS_U64,
    ST_AS_NUMBER,
    ST_AS_TIME,
    ST_AS_BOOL,
    ST_AS_WORD,
    ST_AS_ID,
    ST_AS_SHA256,
    ST_AS_XXH128,
    ST_AS_TEXT,
    ST_AS_STRING,
    ST_AS_LIST, /* this and later kinds cannot be the items of a list */
    ST_AS_ARRAY,
    ST_AS_HASHES,
    ST_AS_FORMAT,
    ST_AS_INLINE, /* this and later kinds have no name */
    ST_AS_CUSTOM
} st_field_kind;

/* How an absent value is written. A value is absent if its flag (ST_FLAG) is false, or `when` returns false. Without
 * either it is absent if it is empty: an integer equal to `none`, a nil id, a zero digest, "", NULL, no items,
 * an object whose first member is empty. */
typedef enum st_presence { ST_REQUIRED, ST_OPTIONAL /* omitted */, ST_NULLABLE /* null */ } st_presence;

typedef struct st_field {
    st_field_kind kind;
    const char *name;
    uint32_t name_length;
    uint32_t offset, size;             /* of the member */
    uint32_t item_size;                /* of a list or array */
    uint32_t count_offset, count_size; /* of its counter; size 0: the array is always full */
    uint32_t flag;                     /* 1 + the offset of a bool; 0: none */
    const char *const *words;
    uint32_t word_count;
    void (*write)(st_json *json, const void *value);
    sluice_status (*read)(const cJSON *object, void *value, sluice_error *err);
    sluice_status (*check)(void *value, sluice_error *err);

    /* Options */
    const struct st_field *fields; /* of an object, or of the objects in a list; what to free of a custom row */
    st_field_kind item;            /* of a list without `fields` */
    st_presence presence;
    bool (*when)(const void *value); /* of the enclosing struct; may depend only on earlier rows */
    uint64_t none;
    uint64_t min, max; /* of an integer, a text's length or a list's count; max 0: whatever fits. min 1: no nil id */
    bool (*valid)(const char *text, size_t length);
    void (*release)(void *value); /* of what a custom row has allocated */
} st_field;

#define ST_FIRST_(first, ...)    first
#define ST_MEMBER_(type, member) (((type *)0)->member)
#define ST_SIZE_(expression)     sizeof(typeof(expression))
#define ST_ROW_(as, type, member, ...)                                                                                 \
    .kind = (as), .offset = offsetof(type, member), .size = ST_SIZE_(ST_MEMBER_(type, member)),                        \
    .name_length = sizeof(ST_FIRST_(__VA_ARGS__, 0)) - 1, .name = __VA_ARGS__
/* Does not compile if the member has another type. */
#define ST_TYPED_(as, wanted, type, member) _Generic(ST_MEMBER_(type, member), wanted: (as))
#define ST_ITEMS_(type, member)             .item_size = ST_SIZE_(ST_MEMBER_(type, member)[0])
#define ST_COUNTER_(type, count) .count_offset = offsetof(type, count), .count_size = ST_SIZE_(ST_MEMBER_(type, count))

/* clang-format off */
/* Each takes the struct, the member, the JSON name and options. Integers and enums have any width and are unsigned. */
#define ST_FIELD_U64(t, m, ...)    {ST_ROW_(ST_AS_U64, t, m, __VA_ARGS__)}    /* "123" */
#define ST_FIELD_NUMBER(t, m, ...) {ST_ROW_(ST_AS_NUMBER, t, m, __VA_ARGS__)} /* 123, below 2^53 */
#define ST_FIELD_TIME(t, m, ...)   {ST_ROW_(ST_TYPED_(ST_AS_TIME, int64_t, t, m), t, m, __VA_ARGS__)} /* "-123" */
#define ST_FIELD_BOOL(t, m, ...)   {ST_ROW_(ST_TYPED_(ST_AS_BOOL, bool, t, m), t, m, __VA_ARGS__)}
#define ST_FIELD_ID(t, m, ...)     {ST_ROW_(ST_TYPED_(ST_AS_ID, pf_id, t, m), t, m, __VA_ARGS__)}
#define ST_FIELD_SHA256(t, m, ...) {ST_ROW_(ST_TYPED_(ST_AS_SHA256, pf_sha256, t, m), t, m, __VA_ARGS__)}
#define ST_FIELD_XXH128(t, m, ...) {ST_ROW_(ST_TYPED_(ST_AS_XXH128, pf_xxh128, t, m), t, m, __VA_ARGS__)}
#define ST_FIELD_TEXT(t, m, ...)   {ST_ROW_(ST_TYPED_(ST_AS_TEXT, char *, t, m), t, m, __VA_ARGS__)}   /* char[N] */
#define ST_FIELD_STRING(t, m, ...) {ST_ROW_(ST_TYPED_(ST_AS_STRING, char *, t, m), t, m, __VA_ARGS__)} /* owned char * */
/* An enum or bool, as its entry in the array `names`. */
#define ST_FIELD_WORD(t, m, names, ...)                                                                                \
    {.words = (names), .word_count = sizeof(names) / sizeof((names)[0]), ST_ROW_(ST_AS_WORD, t, m, __VA_ARGS__)}
#define ST_FIELD_OBJECT(t, m, table, ...) {.fields = (table), ST_ROW_(ST_AS_OBJECT, t, m, __VA_ARGS__)}

/* Lists need the option `fields` or `item`. An owned pointer and its counter; decoded, the pointer is not NULL: */
#define ST_FIELD_LIST(t, m, count, ...)  {ST_ITEMS_(t, m), ST_COUNTER_(t, count), ST_ROW_(ST_AS_LIST, t, m, __VA_ARGS__)}
/* An array in the struct and its counter: */
#define ST_FIELD_ARRAY(t, m, count, ...) {ST_ITEMS_(t, m), ST_COUNTER_(t, count), ST_ROW_(ST_AS_ARRAY, t, m, __VA_ARGS__)}
/* An array in the struct that is always full: */
#define ST_FIELD_TUPLE(t, m, ...)        {ST_ITEMS_(t, m), ST_ROW_(ST_AS_ARRAY, t, m, __VA_ARGS__)}
/* An owned list of ascending uint64_t, as one string of 16 hex digits each: */
#define ST_FIELD_HASHES(t, m, count, ...)                                                                              \
    {ST_ITEMS_(t, m), ST_COUNTER_(t, count), ST_ROW_(ST_TYPED_(ST_AS_HASHES, uint64_t *, t, m), t, m, __VA_ARGS__)}

/* "format", the first row of a document. Another version is UNSUPPORTED_FORMAT. */
#define ST_FIELD_FORMAT(format) {.kind = ST_AS_FORMAT, .name = (format)}
/* The rows of a member struct, or of another table of the same struct, in this object. */
#define ST_FIELD_INLINE(t, m, table) {.kind = ST_AS_INLINE, .offset = offsetof(t, m), .fields = (table)}
#define ST_FIELD_INCLUDE(table)      {.kind = ST_AS_INLINE, .fields = (table)}
/* Functions of the enclosing struct that write and read any members; either may be NULL. A writer fails by
 * setting json->status. */
#define ST_FIELD_CUSTOM(writer, ...) {.kind = ST_AS_CUSTOM, .write = (writer), .read = __VA_ARGS__}
/* Runs when the earlier rows have been read: checks them against each other, or derives members from them. */
#define ST_FIELD_CHECK(function) {.kind = ST_AS_CUSTOM, .check = (function)}
/* clang-format on */

/* An option: this bool tells whether the value is present. */
#define ST_FLAG(type, member) .flag = offsetof(type, member) + ST_TYPED_(1, bool, type, member)

/* Appends the document and its LF. */
sluice_status st_fields_encode(const st_field *fields, const void *value, pf_buffer *buffer, sluice_error *err);
/* Decodes into a zeroed `value`, and requires that it encodes to the same bytes. Releases it on failure. */
sluice_status st_fields_decode(const st_field *fields, const void *bytes, size_t length, void *value,
                               sluice_error *err);
/* Frees and empties the lists and strings that the table names. Safe on a zeroed or partly read value. */
void st_fields_free(const st_field *fields, void *value);

/* For objects inside other documents. Reading does not check the canonical form, and the caller frees on failure. */
void st_fields_write(st_json *json, const st_field *fields, const void *value); /* with the braces */
void st_fields_write_members(st_json *json, const st_field *fields, const void *value);
sluice_status st_fields_read(const cJSON *object, const st_field *fields, void *value, sluice_error *err);

#endif

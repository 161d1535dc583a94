/*
 * The encoder and decoder of field tables (store/format/fields.h). Recursion follows the tables, not the input.
 */
#include "store/format/fields.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/format/canonical.h"

#define HASH_DIGITS 16u

static const char hex_digits[] = "0123456789abcdef";

/* ---- members ---- */

static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "an integer's low bytes come first");

static uint64_t load(const char *member, uint32_t size)
{
    uint64_t wide = 0;
    uint32_t narrow = 0;
    if (size == sizeof narrow) /* constant sizes are copied without a call */
        return *(uint32_t *)memcpy(&narrow, member, sizeof narrow);
    return *(uint64_t *)(size == sizeof wide ? memcpy(&wide, member, sizeof wide) : memcpy(&wide, member, size));
}

static char *load_pointer(const char *member)
{
    char *pointer;
    memcpy(&pointer, member, sizeof pointer);
    return pointer;
}

static uint64_t count_of(const st_field *field, const char *value)
{
    return field->count_size ? load(value + field->count_offset, field->count_size) : field->size / field->item_size;
}

static st_field item_of(const st_field *list)
{
    PF_ASSERT(list->fields ? !list->item : list->item > ST_AS_OBJECT && list->item < ST_AS_LIST);
    return (st_field){.kind = list->fields ? ST_AS_OBJECT : list->item,
                      .name = list->name,
                      .size = list->item_size,
                      .fields = list->fields,
                      .valid = list->valid};
}

static bool is_present(const st_field *field, const char *value)
{
    const char *member = value + field->offset;
    if (field->when)
        return field->when(value);
    if (field->flag)
        return value[field->flag - 1];
    if (field->item_size)
        return count_of(field, value) > 0;
    if (field->kind == ST_AS_U64 || field->kind == ST_AS_NUMBER)
        return load(member, field->size) != field->none;
    if (field->kind == ST_AS_OBJECT || field->kind == ST_AS_INLINE)
        return is_present(field->fields, member);
    return member[0] != 0 || (field->kind != ST_AS_TEXT && memcmp(member, member + 1, field->size - 1) != 0);
}

/* ---- writing ---- */

static void write_time(st_json *json, int64_t us)
{
    char text[24];
    size_t at = sizeof text;
    uint64_t rest = us < 0 ? 0 - (uint64_t)us : (uint64_t)us;
    do {
        text[--at] = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (us < 0)
        text[--at] = '-';
    st_json_bytes_text(json, text + at, sizeof text - at);
}

static void write_hashes(st_json *json, const uint64_t *hashes, uint64_t count)
{
    st_json_raw(json, "\"", 1);
    if (json->status == SLUICE_OK)
        json->status = pf_buffer_reserve(json->buffer, count * HASH_DIGITS + 1, NULL);
    if (json->status != SLUICE_OK)
        return;
    uint8_t *to = json->buffer->data + json->buffer->length;
    for (uint64_t i = 0; i < count; i++)
        for (unsigned k = 0; k < HASH_DIGITS; k++)
            *to++ = (uint8_t)hex_digits[hashes[i] >> (60 - 4 * k) & 15];
    *to = '"';
    json->buffer->length += count * HASH_DIGITS + 1;
}

static void write_value(st_json *json, const st_field *field, const char *value);

static void write_items(st_json *json, const st_field *list, const char *items, uint64_t count)
{
    st_json_array(json);
    if (count > 0) {
        const st_field item = item_of(list);
        for (uint64_t i = 0; i < count; i++)
            write_value(json, &item, items + i * item.size);
    }
    st_json_array_end(json);
}

static void write_value(st_json *json, const st_field *field, const char *value)
{
    const void *member = value + field->offset;
    char text[PF_XXH128_TEXT];
    switch (field->kind) {
    case ST_AS_OBJECT:
        st_fields_write(json, field->fields, member);
        break;
    case ST_AS_U64:
        st_json_u64(json, load(member, field->size));
        break;
    case ST_AS_NUMBER:
        st_json_unsigned(json, load(member, field->size));
        break;
    case ST_AS_TIME:
        write_time(json, *(const int64_t *)member);
        break;
    case ST_AS_BOOL:
        st_json_bool(json, *(const bool *)member);
        break;
    case ST_AS_WORD:
        PF_ASSERT(load(member, field->size) < field->word_count);
        st_json_text(json, field->words[load(member, field->size)]);
        break;
    case ST_AS_ID:
        st_json_id(json, member);
        break;
    case ST_AS_SHA256:
        st_json_sha256(json, member);
        break;
    case ST_AS_XXH128:
        pf_xxh128_text(*(const pf_xxh128 *)member, text);
        st_json_text(json, text);
        break;
    case ST_AS_TEXT:
    case ST_AS_STRING:
        st_json_text(json, field->kind == ST_AS_TEXT ? member : load_pointer(member));
        break;
    case ST_AS_LIST:
    case ST_AS_ARRAY:
        write_items(json, field, field->kind == ST_AS_ARRAY ? member : load_pointer(member), count_of(field, value));
        break;
    case ST_AS_HASHES:
        write_hashes(json, *(uint64_t *const *)member, count_of(field, value));
        break;
    case ST_AS_FORMAT:
        st_put_text(json, "format", field->name);
        break;
    case ST_AS_INLINE:
        st_fields_write_members(json, field->fields, member);
        break;
    case ST_AS_CUSTOM:
        if (field->write)
            field->write(json, value);
        break;
    }
}

void st_fields_write_members(st_json *json, const st_field *fields, const void *value)
{
    for (const st_field *field = fields; field->kind; field++) {
        bool present = field->presence == ST_REQUIRED || is_present(field, value);
        if (field->name_length && (present || field->presence == ST_NULLABLE))
            st_put_plain_name(json, field->name, field->name_length);
        if (present)
            write_value(json, field, value);
        else if (field->presence == ST_NULLABLE)
            st_json_null(json);
    }
}

void st_fields_write(st_json *json, const st_field *fields, const void *value)
{
    st_json_object(json);
    st_fields_write_members(json, fields, value);
    st_json_object_end(json);
}

sluice_status st_fields_encode(const st_field *fields, const void *value, pf_buffer *buffer, sluice_error *err)
{
    st_json json;
    st_json_begin(&json, buffer);
    st_fields_write(&json, fields, value);
    return st_json_end(&json, true, err);
}

/* ---- reading ---- */

static sluice_status require(bool valid, const st_field *field, sluice_error *err)
{
    return valid ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "a control document: \"%s\" is invalid", field->name);
}

static bool in_bounds(const st_field *field, uint64_t number)
{
    return number >= field->min && (field->max == 0 || number <= field->max);
}

/* False if it does not fit. */
static bool store(char *member, uint32_t size, uint64_t number)
{
    memcpy(member, &number, size);
    return size == sizeof number || number >> (8 * size) == 0;
}

static bool read_number(const cJSON *item, const st_field *field, char *member)
{
    if (!cJSON_IsNumber(item) || !(item->valuedouble >= 0 && item->valuedouble < 0x1p53))
        return false;
    uint64_t number = (uint64_t)item->valuedouble;
    return (double)number == item->valuedouble && in_bounds(field, number) && store(member, field->size, number);
}

static bool read_time(const char *text, int64_t *ret_us)
{
    uint64_t magnitude = 0;
    bool minus = text[0] == '-';
    if (!st_json_text_is_u64(text + minus, &magnitude) || magnitude > INT64_MAX)
        return false;
    *ret_us = minus ? -(int64_t)magnitude : (int64_t)magnitude;
    return true;
}

static bool read_word(const char *text, const st_field *field, char *member)
{
    for (uint32_t i = 0; i < field->word_count; i++)
        if (strcmp(field->words[i], text) == 0)
            return store(member, field->size, i);
    return false;
}

static sluice_status read_text(const char *text, const st_field *field, char *member, sluice_error *err)
{
    size_t length = strlen(text);
    PF_TRY(require(in_bounds(field, length) && (field->kind == ST_AS_STRING || length < field->size) &&
                       (!field->valid || field->valid(text, length)),
                   field, err));
    if (field->kind == ST_AS_STRING) {
        PF_TRY(pf_items_new(member, length + 1, 1, err));
        member = load_pointer(member);
    }
    memcpy(member, text, length + 1);
    return SLUICE_OK;
}

static sluice_status read_hashes(const char *text, const st_field *field, char *value, sluice_error *err)
{
    size_t length = strlen(text), count = length / HASH_DIGITS;
    PF_TRY(require(length % HASH_DIGITS == 0 && strspn(text, hex_digits) == length && in_bounds(field, count) &&
                       store(value + field->count_offset, field->count_size, count),
                   field, err));
    PF_TRY(pf_items_new(value + field->offset, count, sizeof(uint64_t), err));
    uint64_t *hashes = (void *)load_pointer(value + field->offset);
    for (size_t i = 0; i < count; i++) {
        for (unsigned k = 0; k < HASH_DIGITS; k++, text++)
            hashes[i] = hashes[i] << 4 | (uint64_t)(*text <= '9' ? *text - '0' : *text - 'a' + 10);
        PF_TRY(require(i == 0 || hashes[i] >= hashes[i - 1], field, err));
    }
    return SLUICE_OK;
}

/* The kinds that are JSON strings. */
static sluice_status read_string(const char *text, const st_field *field, char *value, sluice_error *err)
{
    void *member = value + field->offset;
    uint64_t number = 0;
    switch ((int)field->kind) {
    case ST_AS_U64:
        return require(st_json_text_is_u64(text, &number) && in_bounds(field, number) &&
                           store(member, field->size, number),
                       field, err);
    case ST_AS_TIME:
        return require(read_time(text, member), field, err);
    case ST_AS_WORD:
        return require(read_word(text, field, member), field, err);
    case ST_AS_ID:
        return require(pf_id_parse(text, member) && !(field->min && pf_id_is_nil(member)), field, err);
    case ST_AS_SHA256:
        return require(pf_sha256_parse(text, member), field, err);
    case ST_AS_XXH128:
        return require(strlen(text) == PF_XXH128_TEXT - 1 && pf_xxh128_parse(text, member), field, err);
    case ST_AS_HASHES:
        return read_hashes(text, field, value, err);
    default:
        PF_ASSERT(field->kind == ST_AS_TEXT || field->kind == ST_AS_STRING);
        return read_text(text, field, member, err);
    }
}

static sluice_status read_value(const cJSON *item, const st_field *field, char *value, sluice_error *err);

/* The counter is set before the zeroed items are read, so that a failure leaves them all safe to free. */
static sluice_status read_items(const cJSON *array, const st_field *list, char *value, sluice_error *err)
{
    const st_field item = item_of(list);
    const uint64_t count = (uint64_t)cJSON_GetArraySize(array), room = list->size / list->item_size;
    uint64_t counter = 0;
    char *items = value + list->offset;
    PF_TRY(require(cJSON_IsArray(array) && in_bounds(list, count) && (list->kind == ST_AS_LIST || count <= room) &&
                       (list->count_size ? store((char *)&counter, list->count_size, count) : count == room),
                   list, err));
    if (list->kind == ST_AS_LIST) {
        PF_TRY(pf_items_new(items, count, item.size, err));
        items = load_pointer(items);
    }
    memcpy(value + list->count_offset, &counter, list->count_size);
    for (const cJSON *child = array->child; child; child = child->next, items += item.size)
        PF_TRY(read_value(child, &item, items, err));
    return SLUICE_OK;
}

/* `item` is NULL if the member is missing. */
static sluice_status read_value(const cJSON *item, const st_field *field, char *value, sluice_error *err)
{
    char *member = value + field->offset;
    if (!item)
        return require(false, field, err);
    switch ((int)field->kind) {
    case ST_AS_OBJECT:
        PF_TRY(require(cJSON_IsObject(item), field, err));
        return st_fields_read(item, field->fields, member, err);
    case ST_AS_NUMBER:
        return require(read_number(item, field, member), field, err);
    case ST_AS_BOOL:
        return require(cJSON_IsBool(item) && store(member, field->size, cJSON_IsTrue(item) != 0), field, err);
    case ST_AS_LIST:
    case ST_AS_ARRAY:
        return read_items(item, field, value, err);
    default:
        PF_TRY(require(item->type == cJSON_String, field, err));
        return read_string(item->valuestring, field, value, err);
    }
}

static sluice_status read_member(const cJSON *item, const st_field *field, char *value, sluice_error *err)
{
    bool present = field->presence == ST_REQUIRED || (field->when                      ? field->when(value)
                                                      : field->presence == ST_OPTIONAL ? item != NULL
                                                                                       : !cJSON_IsNull(item));
    if (field->flag)
        value[field->flag - 1] = (char)present;
    if (!present && field->none)
        (void)store(value + field->offset, field->size, field->none);
    return present ? read_value(item, field, value, err) : SLUICE_OK;
}

/* Names are too short to repay a call of strcmp. */
static bool has_name(const cJSON *item, const char *name)
{
    const char *own = item->string;
    while (*name && *own == *name)
        own++, name++;
    return *own == *name;
}

sluice_status st_fields_read(const cJSON *object, const st_field *fields, void *value, sluice_error *err)
{
    const cJSON *next = cJSON_IsObject(object) ? object->child : NULL; /* in the canonical order, the one wanted */
    for (const st_field *field = fields; field->kind; field++) {
        if (field->kind == ST_AS_FORMAT) {
            PF_TRY(st_json_check_format(object, field->name, err));
        } else if (field->kind == ST_AS_INLINE) {
            PF_TRY(st_fields_read(object, field->fields, (char *)value + field->offset, err));
        } else if (field->kind == ST_AS_CUSTOM) {
            PF_TRY(field->check ? field->check(value, err) : field->read ? field->read(object, value, err) : SLUICE_OK);
        } else {
            const cJSON *item = next && has_name(next, field->name) ? next : st_json_field(object, field->name);
            next = item ? item->next : next;
            PF_TRY(read_member(item, field, value, err));
        }
    }
    return SLUICE_OK;
}

void st_fields_free(const st_field *fields, void *value)
{
    for (const st_field *field = fields; field->kind; field++) {
        char *member = (char *)value + field->offset;
        bool owned = field->kind == ST_AS_STRING || field->kind == ST_AS_LIST || field->kind == ST_AS_HASHES;
        char *items = owned ? load_pointer(member) : member;
        if (field->release)
            field->release(value);
        if (field->fields && !field->item_size)
            st_fields_free(field->fields, member);
        for (uint64_t i = 0; field->item_size && (!owned || items) && i < count_of(field, value); i++) {
            if (field->fields)
                st_fields_free(field->fields, items + i * field->item_size);
            else if (field->item == ST_AS_STRING)
                st_fields_free((const st_field[]){item_of(field), {0}}, items + i * field->item_size);
        }
        if (owned) {
            free(items);
            memset(member, 0, field->size);
        }
        memset((char *)value + field->count_offset, 0, field->count_size);
    }
}

typedef struct decoding {
    const st_field *fields;
    void *value;
} decoding;

static sluice_status read_document(const cJSON *document, void *context, sluice_error *err)
{
    const decoding *into = context;
    return st_fields_read(document, into->fields, into->value, err);
}

static sluice_status write_document(const void *context, pf_buffer *buffer, sluice_error *err)
{
    const decoding *from = context;
    return st_fields_encode(from->fields, from->value, buffer, err);
}

sluice_status st_fields_decode(const st_field *fields, const void *bytes, size_t length, void *value, sluice_error *err)
{
    sluice_status status =
        st_document_decode(bytes, length, read_document, write_document, &(decoding){fields, value}, err);
    if (status != SLUICE_OK)
        st_fields_free(fields, value);
    return status;
}

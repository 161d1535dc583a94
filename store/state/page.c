/*
 * State pages (page.h, docs/internals/format.md "Table entry").
 */
#include "store/state/page.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "store/state/ledger.h"
#include "store/state/places.h"
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#define ENTRIES_STEP 256u

static sluice_status damaged(const char *what, sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a state page is damaged: %s", what);
}

void st_table_entry_free(st_table_entry *entry)
{
    if (!entry->owners || --*entry->owners == 0) {
        free(entry->name);
        free(entry->pages);
        free(entry->edits);
        free(entry->owners);
    }
    *entry = (st_table_entry){0};
}

/* With room for one more. */
static void *copy_items(const void *items, size_t count, size_t size)
{
    void *copy = malloc((count + 1) * size);
    if (copy && count > 0)
        memcpy(copy, items, count * size);
    return copy;
}

sluice_status st_table_entry_share(st_table_entry *from, st_table_entry *ret_to, sluice_error *err)
{
    if (!from->owners) {
        from->owners = malloc(sizeof(*from->owners));
        if (!from->owners)
            return pf_fail_memory(err);
        *from->owners = 1;
    }
    ++*from->owners;
    *ret_to = *from;
    return SLUICE_OK;
}

sluice_status st_table_entry_own(st_table_entry *entry, sluice_error *err)
{
    st_table_entry own = *entry;
    if (!entry->owners || *entry->owners == 1)
        return SLUICE_OK;
    own.owners = NULL;
    own.name = strdup(entry->name);
    own.pages = copy_items(entry->pages, entry->page_count, sizeof(*entry->pages));
    own.edits = copy_items(entry->edits, entry->edit_count, sizeof(*entry->edits));
    if (!own.name || !own.pages || !own.edits) {
        st_table_entry_free(&own);
        return pf_fail_memory(err);
    }
    st_table_entry_free(entry);
    *entry = own;
    return SLUICE_OK;
}

bool st_list_refs_equal(const st_list_ref *a, const st_list_ref *b, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (a[i].level != b[i].level || strcmp(a[i].file, b[i].file) != 0 ||
            !pf_sha256_equal(&a[i].digest, &b[i].digest))
            return false;
    return true;
}

/* ---- fields ---- */

static sluice_status check_list_ref(void *value, sluice_error *err)
{
    const st_list_ref *ref = value;
    return ref->low <= ref->high ? SLUICE_OK : damaged("a reference to a list page", err);
}

const st_field st_list_ref_fields[] = {
    ST_FIELD_FILE(st_list_ref, file, "file"),
    ST_FIELD_SHA256(st_list_ref, digest, "digest"),
    ST_FIELD_NUMBER(st_list_ref, level, "level", .max = ST_LIST_LEVEL_MAX),
    ST_FIELD_U64(st_list_ref, fragments, "fragments", .min = 1),
    ST_FIELD_U64(st_list_ref, low, "low"),
    ST_FIELD_U64(st_list_ref, high, "high"),
    ST_FIELD_CHECK(check_list_ref),
    {0},
};

static const char *const kinds[] = {"node", "edge"}, *const states[] = {"tombstoned", "live"};

/* The members of an entry before and after "edits". */
static const st_field entry_fields[] = {
    ST_FIELD_U64(st_table_entry, id, "id", .min = ST_FIRST_TABLE),
    ST_FIELD_STRING(st_table_entry, name, "name"),
    ST_FIELD_WORD(st_table_entry, edge, kinds, "kind"),
    ST_FIELD_WORD(st_table_entry, live, states, "state"),
    ST_FIELD_LIST(st_table_entry, pages, page_count, "list", .fields = st_list_ref_fields),
    {0},
};

static const st_field total_fields[] = {
    ST_FIELD_U64(st_table_entry, rows, "rows"),
    ST_FIELD_U64(st_table_entry, bytes, "bytes"),
    {0},
};

typedef struct span { /* an item of "edits" */
    st_edit_place first;
    uint32_t generations, commits; /* its length, in at most one of them; 0: it is one edit or range */
} span;

static bool is_range(const void *value)
{
    return ((const span *)value)->first.generations > 0;
}

static bool is_edit(const void *value)
{
    return !is_range(value);
}

static const st_field span_fields[] = {
    ST_FIELD_U64(span, first.incarnation, "inc"),
    ST_FIELD_U64(span, first.generation, "gen"),
    ST_FIELD_NUMBER(span, first.generations, "range", .presence = ST_OPTIONAL, .max = ST_RANGE_MAX),
    ST_FIELD_U64(span, first.edits, "edits", .presence = ST_OPTIONAL, .when = is_range),
    ST_FIELD_U64(span, first.bytes, "bytes", .presence = ST_OPTIONAL, .when = is_range),
    ST_FIELD_NUMBER(span, first.index, "index", .presence = ST_OPTIONAL, .when = is_edit),
    ST_FIELD_NUMBER(span, first.at, "at", .presence = ST_OPTIONAL, .when = is_edit),
    ST_FIELD_NUMBER(span, generations, "gens", .presence = ST_OPTIONAL, .max = ST_SPAN_MAX),
    ST_FIELD_NUMBER(span, commits, "commits", .presence = ST_OPTIONAL, .max = ST_SPAN_MAX),
    {0},
};

/* ---- writing ---- */

/* A span of edits: the same place in generations that follow each other, or in commits of one generation that do. */
typedef enum span_kind { SPAN_GENERATIONS, SPAN_COMMITS } span_kind;

static st_edit_place span_member(st_edit_place first, span_kind kind, uint32_t i)
{
    if (kind == SPAN_GENERATIONS)
        first.generation += i;
    else
        first.index += i;
    return first;
}

/* Every small commit writes a page. The field tables and the general writer would take a tenth of its instructions before
 * the flush, so an entry is written from literal pieces. Decoding encodes again and compares, which keeps the two in step. */
static inline void put_bytes(st_json *json, const char *bytes, size_t length)
{
    pf_buffer *buffer = json->buffer;
    if (length > buffer->capacity - buffer->length && json->status == SLUICE_OK)
        json->status = pf_buffer_reserve(buffer, length, NULL);
    if (json->status != SLUICE_OK)
        return;
    memcpy(buffer->data + buffer->length, bytes, length);
    buffer->length += length;
}

#define PUT(json, literal) put_bytes(json, literal, sizeof(literal) - 1)

static void put_decimal(st_json *json, uint64_t number)
{
    char digits[20], *first = digits + sizeof digits;
    do {
        *--first = (char)('0' + number % 10);
        number /= 10;
    } while (number > 0);
    put_bytes(json, first, (size_t)(digits + sizeof digits - first));
}

#define PUT_NUMBER(json, literal, number) (PUT(json, literal), put_decimal(json, number))

static void put_text(st_json *json, const char *text)
{
    json->comma = false;
    st_json_text(json, text);
}

/* Writes the length of the span that begins with the first of these places, unless it is 1. Returns that length. */
static uint32_t write_span(st_json *json, const st_edit_place *places, uint32_t count)
{
    span_kind kind = count > 1 && places[1].generation == places[0].generation ? SPAN_COMMITS : SPAN_GENERATIONS;
    uint32_t length = 1;

    for (; length < count && length < ST_SPAN_MAX; length++) {
        st_edit_place next = span_member(places[0], kind, length);
        if (!st_edit_places_equal(&next, &places[length], 1))
            break;
    }
    if (length > 1 && kind == SPAN_COMMITS)
        PUT_NUMBER(json, ",\"commits\":", length);
    else if (length > 1)
        PUT_NUMBER(json, ",\"gens\":", length);
    return length;
}

static void write_list(st_json *json, const st_list_ref *refs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        const st_list_ref *ref = &refs[i];
        char digest[PF_SHA256_TEXT];
        pf_sha256_text(&ref->digest, digest);
        if (i > 0)
            PUT(json, ",");
        PUT(json, "{\"file\":");
        put_text(json, ref->file);
        PUT(json, ",\"digest\":\"");
        put_bytes(json, digest, PF_SHA256_TEXT - 1);
        PUT_NUMBER(json, "\",\"level\":", ref->level);
        PUT_NUMBER(json, ",\"fragments\":\"", ref->fragments);
        PUT_NUMBER(json, "\",\"low\":\"", ref->low);
        PUT_NUMBER(json, "\",\"high\":\"", ref->high);
        PUT(json, "\"}");
    }
}

/* Returns the page version that the edits need. */
static char write_edits(st_json *json, const st_table_entry *entry)
{
    uint32_t items = 0;
    bool ranges = false;

    for (uint32_t i = 0; i < entry->edit_count; items++) {
        const st_edit_place *place = &entry->edits[i];
        if (i > 0)
            PUT(json, ",");
        PUT_NUMBER(json, "{\"inc\":\"", place->incarnation);
        PUT_NUMBER(json, "\",\"gen\":\"", place->generation);
        if (place->generations > 0) {
            PUT_NUMBER(json, "\",\"range\":", place->generations);
            PUT_NUMBER(json, ",\"edits\":\"", place->edits);
            PUT_NUMBER(json, "\",\"bytes\":\"", place->bytes);
            PUT(json, "\"");
            ranges = true;
            i++;
        } else {
            PUT_NUMBER(json, "\",\"index\":", place->index);
            PUT_NUMBER(json, ",\"at\":", place->at);
            i += entry->spans ? write_span(json, place, entry->edit_count - i) : 1;
        }
        PUT(json, "}");
    }
    return (char)(ranges ? '3' : items < entry->edit_count ? '2' : '1');
}

/* Returns the page version that it needs. */
static char write_entry(st_json *json, const st_table_entry *entry)
{
    PUT_NUMBER(json, "{\"id\":\"", entry->id);
    PUT(json, "\",\"name\":");
    put_text(json, entry->name);
    PUT(json, ",\"kind\":\"");
    put_bytes(json, kinds[entry->edge], strlen(kinds[entry->edge]));
    PUT(json, "\",\"state\":\"");
    put_bytes(json, states[entry->live], strlen(states[entry->live]));
    PUT(json, "\",\"list\":[");
    write_list(json, entry->pages, entry->page_count);
    PUT(json, "],\"edits\":[");
    const char version = write_edits(json, entry);
    PUT_NUMBER(json, "],\"rows\":\"", entry->rows);
    PUT_NUMBER(json, "\",\"bytes\":\"", entry->bytes);
    PUT(json, "\"}");
    return version;
}

static sluice_status encode_entry(const st_table_entry *entry, pf_buffer *buffer, char *ret_version, sluice_error *err)
{
    st_json json;
    st_json_begin(&json, buffer);
    *ret_version = write_entry(&json, entry);
    return st_json_end(&json, false, err);
}

static const char page_head[] = "{\"format\":\"sluice-state/1\",\"entries\":[";
static const char page_tail[] = "]}\n";

/* A commit writes one page and a reference to each: together they are least when both are equal. */
size_t st_state_page_size(const st_table_entry *entries, uint32_t count)
{
    enum { ENTRY = 110, LIST_PAGE = 220, EDIT = 42, REFERENCE = 150 }; /* bytes, about */
    size_t all = 0, size = ST_STATE_PAGE_MIN;

    for (uint32_t i = 0; i < count; i++)
        all += ENTRY + (size_t)entries[i].page_count * LIST_PAGE + (size_t)entries[i].edit_count * EDIT;
    while (size < ST_STATE_PAGE_MAX && size * size < all * REFERENCE)
        size *= 2;
    return size;
}

sluice_status st_state_page_encode(const st_table_entry *entries, uint32_t count, size_t most, pf_buffer *buffer,
                                   uint32_t *ret_taken, sluice_error *err)
{
    size_t start = buffer->length;
    uint32_t taken = 0;
    PF_ASSERT(count > 0);
    PF_TRY(pf_buffer_append_text(buffer, page_head, err));
    for (; taken < count && (taken == 0 || buffer->length - start < most); taken++) {
        size_t before = buffer->length;
        char version = 0;
        if (taken > 0 && entries[taken].id == ST_LEDGER_TABLE) /* so that commits do not rewrite it with a table */
            break;
        if (taken > 0)
            PF_TRY(pf_buffer_append_text(buffer, ",", err));
        PF_TRY(encode_entry(&entries[taken], buffer, &version, err));
        if (taken > 0 && buffer->length - start + sizeof(page_tail) - 1 > most) {
            buffer->length = before;
            break;
        }
        uint8_t *digit = buffer->data + start + strcspn(page_head, "1");
        if (*digit < version)
            *digit = (uint8_t)version;
    }
    *ret_taken = taken;
    return pf_buffer_append_text(buffer, page_tail, err);
}

/* ---- reading ---- */

static sluice_status read_span(const cJSON *item, st_table_entry *entry, sluice_error *err)
{
    span read = {0};
    PF_TRY(st_fields_read(item, span_fields, &read, err));
    const span_kind kind = read.commits > 0 ? SPAN_COMMITS : SPAN_GENERATIONS;
    const uint32_t length = read.commits > 0 ? read.commits : read.generations > 0 ? read.generations : 1;
    if (is_range(&read) && (length > 1 || read.first.generation >= UINT64_MAX - ST_RANGE_MAX))
        return damaged("a range of edits", err);
    if (length > UINT32_MAX - entry->edit_count || read.first.generation > UINT64_MAX - (length - 1) ||
        read.first.index > UINT32_MAX - (length - 1))
        return damaged("a span of edits", err);
    entry->spans |= length > 1;
    PF_TRY(PF_RESIZE(entry->edits, (size_t)entry->edit_count + length, err));
    for (uint32_t i = 0; i < length; i++)
        entry->edits[entry->edit_count++] = span_member(read.first, kind, i);
    return SLUICE_OK;
}

static sluice_status read_entry(const cJSON *object, st_table_entry *entry, sluice_error *err)
{
    const cJSON *list = NULL, *item = NULL;
    PF_TRY(st_fields_read(object, entry_fields, entry, err));
    PF_TRY(st_json_get_array(object, "edits", &list, err));
    if (!list->child) /* never NULL */
        PF_TRY(PF_NEW(entry->edits, 0, err));
    cJSON_ArrayForEach(item, list)
    {
        PF_TRY(read_span(item, entry, err));
    }
    return st_fields_read(object, total_fields, entry, err);
}

typedef struct page { /* what is read, in the array that it is appended to */
    st_table_entry **entries;
    uint32_t *count;
    uint32_t first;
} page;

static sluice_status read_document(const cJSON *document, void *value, sluice_error *err)
{
    page *into = value;
    const cJSON *list = NULL, *item = NULL;
    if (st_json_check_format(document, "sluice-state/3", NULL) != SLUICE_OK &&
        st_json_check_format(document, "sluice-state/2", NULL) != SLUICE_OK)
        PF_TRY(st_json_check_format(document, "sluice-state/1", err));
    PF_TRY(st_json_get_array(document, "entries", &list, err));
    int count = cJSON_GetArraySize(list);
    if (count <= 0)
        return damaged("it is empty", err);
    size_t room = (size_t)*into->count + (size_t)count;
    if (*into->count > 0) /* or each of many pages would move all entries before it */
        room += ENTRIES_STEP - 1 - (room - 1) % ENTRIES_STEP;
    PF_TRY(PF_RESIZE(*into->entries, room, err));
    cJSON_ArrayForEach(item, list)
    {
        st_table_entry *entry = &(*into->entries)[*into->count];
        *entry = (st_table_entry){0};
        (*into->count)++;
        PF_TRY(read_entry(item, entry, err));
        if (*into->count > 1 && entry->id <= entry[-1].id)
            return damaged("table ids do not ascend", err);
    }
    return SLUICE_OK;
}

static sluice_status write_document(const void *value, pf_buffer *buffer, sluice_error *err)
{
    const page *from = value;
    uint32_t taken = 0, count = *from->count - from->first;
    PF_TRY(st_state_page_encode(*from->entries + from->first, count, ST_STATE_PAGE_MAX, buffer, &taken, err));
    return taken == count ? SLUICE_OK : damaged("it is too long", err);
}

sluice_status st_state_page_decode(const void *bytes, size_t length, st_table_entry **entries, uint32_t *count,
                                   sluice_error *err)
{
    page into = {entries, count, *count};
    return st_document_decode(bytes, length, read_document, write_document, &into, err);
}

/* ---- attachments ---- */

sluice_status st_state_page_attach(pf_buffer *text, ZSTD_CCtx **context, st_attachments *list, pf_buffer *bytes,
                                   uint32_t *ret_number, sluice_error *err)
{
    if (!context || text->length > ST_STATE_PAGE_MAX)
        return st_attach(list, bytes, text->data, text->length, ret_number, err);
    size_t size = ZSTD_compressBound(text->length);
    PF_TRY(pf_buffer_reserve(text, size, err));
    if (!*context && !(*context = ZSTD_createCCtx()))
        return pf_fail_memory(err);
    size = ZSTD_compressCCtx(*context, text->data + text->length, size, text->data, text->length, 1);
    return ZSTD_isError(size) ? pf_fail_memory(err)
                              : st_attach(list, bytes, text->data + text->length, size, ret_number, err);
}

static sluice_status fail_unexpected(const st_state_page *expected, const char *what, sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a state page of generation %llu has the wrong %s",
                   (unsigned long long)expected->generation, what);
}

sluice_status st_state_page_read(const void *bytes, size_t length, const st_state_page *expected,
                                 st_table_entry **entries, uint32_t *count, sluice_error *err)
{
    char text[ST_STATE_PAGE_MAX];
    const uint32_t before = *count;
    if (length >= sizeof(uint32_t) && pf_get_u32(bytes) == ZSTD_MAGICNUMBER) {
        ZSTD_DCtx *context = ZSTD_createDCtx();
        if (!context)
            return pf_fail_memory(err);
        length = ZSTD_decompressDCtx(context, text, sizeof text, bytes, length);
        bytes = text;
        ZSTD_freeDCtx(context);
        if (ZSTD_isError(length))
            return damaged("it cannot be decompressed", err);
    }
    const pf_sha256 digest = expected ? pf_sha256_of(bytes, length) : (pf_sha256){0};
    if (expected && !pf_sha256_equal(&digest, &expected->digest))
        return fail_unexpected(expected, "digest", err);
    PF_TRY(st_state_page_decode(bytes, length, entries, count, err));
    return expected && *count - before != expected->entries ? fail_unexpected(expected, "number of entries", err)
                                                            : SLUICE_OK;
}

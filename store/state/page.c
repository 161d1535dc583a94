/*
 * State pages (page.h, docs/internals/format.md "Table entry").
 */
#include "store/state/page.h"
#include "platform/check.h"
#include "store/state/places.h"
#include <stdlib.h>
#include <string.h>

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

/* ---- writing ---- */

void st_list_refs_write(st_json *json, const char *name, const st_list_ref *refs, uint32_t count)
{
    st_put_name(json, name);
    st_json_array(json);
    for (uint32_t i = 0; i < count; i++) {
        st_json_object(json);
        st_put_text(json, "file", refs[i].file);
        st_put_sha256(json, "digest", &refs[i].digest);
        st_put_number(json, "level", refs[i].level);
        st_put_u64(json, "fragments", refs[i].fragments);
        st_put_u64(json, "low", refs[i].low);
        st_put_u64(json, "high", refs[i].high);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

/* A span of edits: the same place in generations that follow each other, or in commits of one generation that do. */
typedef enum span_kind { SPAN_GENERATIONS, SPAN_COMMITS, SPAN_KINDS } span_kind;
static const char *const span_names[SPAN_KINDS] = {"gens", "commits"};

static st_edit_place span_member(st_edit_place first, span_kind kind, uint32_t i)
{
    if (kind == SPAN_GENERATIONS)
        first.generation += i;
    else
        first.index += i;
    return first;
}

/* Says how far the span reaches that begins with the first of these, unless that stands alone; how many it has. */
static uint32_t write_span(st_json *json, const st_edit_place *places, uint32_t count)
{
    span_kind kind = count > 1 && places[1].generation == places[0].generation ? SPAN_COMMITS : SPAN_GENERATIONS;
    uint32_t length = 1;

    for (; length < count && length < ST_SPAN_MAX; length++) {
        st_edit_place next = span_member(places[0], kind, length);
        if (!st_edit_places_equal(&next, &places[length], 1))
            break;
    }
    if (length > 1)
        st_put_number(json, span_names[kind], length);
    return length;
}

/* Returns the page version that it needs. */
static char write_entry(st_json *json, const st_table_entry *entry)
{
    uint32_t items = 0;
    bool ranges = false;

    st_json_object(json);
    st_put_u64(json, "id", entry->id);
    st_put_text(json, "name", entry->name);
    st_put_text(json, "kind", entry->edge ? "edge" : "node");
    st_put_text(json, "state", entry->live ? "live" : "tombstoned");
    st_list_refs_write(json, "list", entry->pages, entry->page_count);
    st_put_name(json, "edits");
    st_json_array(json);
    for (uint32_t i = 0; i < entry->edit_count; items++) {
        st_json_object(json);
        st_put_u64(json, "inc", entry->edits[i].incarnation);
        st_put_u64(json, "gen", entry->edits[i].generation);
        if (entry->edits[i].generations > 0) {
            st_put_number(json, "range", entry->edits[i].generations);
            st_put_u64(json, "edits", entry->edits[i].edits);
            st_put_u64(json, "bytes", entry->edits[i++].bytes);
            ranges = true;
        } else {
            st_put_number(json, "index", entry->edits[i].index);
            st_put_number(json, "at", entry->edits[i].at);
            i += entry->spans ? write_span(json, entry->edits + i, entry->edit_count - i) : 1;
        }
        st_json_object_end(json);
    }
    st_json_array_end(json);
    st_put_u64(json, "rows", entry->rows);
    st_put_u64(json, "bytes", entry->bytes);
    st_json_object_end(json);
    return (char)(ranges ? '3' : items < entry->edit_count ? '2' : '1');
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

sluice_status st_list_refs_read(const cJSON *object, const char *name, st_list_ref **ret_refs, uint32_t *ret_count,
                                sluice_error *err)
{
    const cJSON *list = NULL, *item = NULL;
    void *refs = NULL;
    PF_TRY(st_take_list(object, name, sizeof(st_list_ref), &list, &refs, err));
    *ret_refs = refs;
    cJSON_ArrayForEach(item, list)
    {
        st_list_ref *ref = &(*ret_refs)[*ret_count];
        PF_TRY(st_take_file(item, "file", ref->file, sizeof(ref->file), err));
        PF_TRY(st_json_get_sha256(item, "digest", &ref->digest, err));
        PF_TRY(st_take_small(item, "level", &ref->level, err));
        PF_TRY(st_json_get_u64(item, "fragments", &ref->fragments, err));
        PF_TRY(st_json_get_u64(item, "low", &ref->low, err));
        PF_TRY(st_json_get_u64(item, "high", &ref->high, err));
        if (ref->level > ST_LIST_LEVEL_MAX || ref->fragments == 0 || ref->low > ref->high)
            return damaged("a reference to a list page", err);
        (*ret_count)++;
    }
    return SLUICE_OK;
}

static sluice_status read_range(const cJSON *item, st_edit_place *range, sluice_error *err)
{
    PF_TRY(st_take_small(item, "range", &range->generations, err));
    PF_TRY(st_json_get_u64(item, "edits", &range->edits, err));
    PF_TRY(st_json_get_u64(item, "bytes", &range->bytes, err));
    bool valid =
        range->generations > 0 && range->generations <= ST_RANGE_MAX && range->generation < UINT64_MAX - ST_RANGE_MAX;
    return valid ? SLUICE_OK : damaged("a range of edits", err);
}

static sluice_status read_span(const cJSON *item, st_table_entry *entry, sluice_error *err)
{
    st_edit_place first = {0};
    span_kind kind = st_json_field(item, span_names[SPAN_COMMITS]) ? SPAN_COMMITS : SPAN_GENERATIONS;
    uint32_t length = 1;

    PF_TRY(st_json_get_u64(item, "inc", &first.incarnation, err));
    PF_TRY(st_json_get_u64(item, "gen", &first.generation, err));
    if (st_json_field(item, "range")) {
        PF_TRY(read_range(item, &first, err));
    } else {
        PF_TRY(st_take_small(item, "index", &first.index, err));
        PF_TRY(st_take_small(item, "at", &first.at, err));
    }
    if (first.generations == 0 && st_json_field(item, span_names[kind])) {
        PF_TRY(st_take_small(item, span_names[kind], &length, err));
        entry->spans = true;
    }
    if (length == 0 || length > ST_SPAN_MAX || length > UINT32_MAX - entry->edit_count ||
        first.generation > UINT64_MAX - (length - 1) || first.index > UINT32_MAX - (length - 1))
        return damaged("a span of edits", err);
    st_edit_place *edits = realloc(entry->edits, ((size_t)entry->edit_count + length) * sizeof(*edits));
    if (!edits)
        return pf_fail_memory(err);
    entry->edits = edits;
    for (uint32_t i = 0; i < length; i++)
        edits[entry->edit_count++] = span_member(first, kind, i);
    return SLUICE_OK;
}

static sluice_status read_edits(const cJSON *object, st_table_entry *entry, sluice_error *err)
{
    const cJSON *list = NULL, *item = NULL;
    void *edits = NULL;

    PF_TRY(st_take_list(object, "edits", sizeof(st_edit_place), &list, &edits, err));
    entry->edits = edits;
    cJSON_ArrayForEach(item, list)
    {
        PF_TRY(read_span(item, entry, err));
    }
    return SLUICE_OK;
}

static sluice_status read_entry(const cJSON *object, st_table_entry *entry, sluice_error *err)
{
    static const char *const kinds[] = {"node", "edge"}, *const states[] = {"tombstoned", "live"};
    const char *name = NULL;
    uint32_t kind = 0, state = 0;
    PF_TRY(st_json_get_u64(object, "id", &entry->id, err));
    PF_TRY(st_json_get_text(object, "name", &name, err));
    entry->name = strdup(name);
    if (!entry->name)
        return pf_fail_memory(err);
    PF_TRY(st_take_word(object, "kind", kinds, 2, &kind, err));
    PF_TRY(st_take_word(object, "state", states, 2, &state, err));
    entry->edge = kind == 1;
    entry->live = state == 1;
    PF_TRY(st_list_refs_read(object, "list", &entry->pages, &entry->page_count, err));
    PF_TRY(read_edits(object, entry, err));
    PF_TRY(st_json_get_u64(object, "rows", &entry->rows, err));
    PF_TRY(st_json_get_u64(object, "bytes", &entry->bytes, err));
    return entry->id >= ST_FIRST_TABLE ? SLUICE_OK : damaged("a table id", err);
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
    size_t wanted;
    if (st_json_check_format(document, "sluice-state/3", NULL) != SLUICE_OK &&
        st_json_check_format(document, "sluice-state/2", NULL) != SLUICE_OK)
        PF_TRY(st_json_check_format(document, "sluice-state/1", err));
    PF_TRY(st_json_get_array(document, "entries", &list, err));
    int count = cJSON_GetArraySize(list);
    if (count <= 0)
        return damaged("it is empty", err);
    if (!pf_mul_size((size_t)*into->count + (size_t)count, sizeof(st_table_entry), &wanted))
        return pf_fail_memory(err);
    st_table_entry *entries = realloc(*into->entries, wanted);
    if (!entries)
        return pf_fail_memory(err);
    *into->entries = entries;
    cJSON_ArrayForEach(item, list)
    {
        st_table_entry *entry = &entries[*into->count];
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

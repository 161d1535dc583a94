/*
 * Pages of folded lists (list.h, docs/internals/format.md "List page"): tables/<id>/lists/<file>, immutable, named with
 * their SHA-256 by the page or the table entry above.
 */
#include "platform/check.h"
#include "platform/reason.h"
#include "store/format/document.h"
#include "store/fragment/sealed.h"
#include "store/fragment/table_files.h"
#include "store/state/list.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define STAGED_MAX (256u << 20) /* bytes of a staged file that is read whole */

static sluice_status damaged(const char *what, sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a list page is damaged: %s", what);
}

void st_item_free(st_item *item)
{
    st_add_free(&item->add);
    st_row_set_free(item->dead);
    item->dead = NULL;
    item->dead_count = 0;
}

void st_list_node_free(st_list_node *node)
{
    /* Levels fall by one with each step down and are bounded where pages are read. */
    for (uint32_t i = 0; i < node->count && node->children; i++)
        st_list_node_free(&node->children[i]);
    for (uint32_t i = 0; i < node->count && node->items; i++)
        st_item_free(&node->items[i]);
    free(node->children);
    free(node->items);
    *node = (st_list_node){0};
}

/* ---- staged files ---- */

static void staged_path(uint64_t table, const char *file, char ret_path[160])
{
    (void)snprintf(ret_path, 160, "tables/%llu/lists/%s", (unsigned long long)table, file);
}

static sluice_status read_checked(pf_volume *volume, const char *path, const pf_sha256 *digest, pf_buffer *buffer,
                                  sluice_error *err)
{
    sluice_error probe = {0};
    sluice_status status = st_document_read(volume, path, STAGED_MAX, buffer, &probe);
    if (status == SLUICE_NOT_FOUND)
        return pf_fail_file(err, path, " is missing");
    if (status != SLUICE_OK) {
        if (err)
            *err = probe;
        return status;
    }
    pf_sha256 found = pf_sha256_of(buffer->data, buffer->length);
    return pf_sha256_equal(&found, digest) ? SLUICE_OK : pf_fail_file(err, path, " is damaged");
}

sluice_status st_list_file_read(pf_volume *volume, uint64_t table, const char *file, const pf_sha256 *digest,
                                pf_buffer *buffer, sluice_error *err)
{
    char path[160];
    sluice_status status;
    staged_path(table, file, path);
    do
        status = read_checked(volume, path, digest, buffer, err);
    while (st_sealed_retry(volume, path, status, err));
    return status;
}

sluice_status st_list_file_write(pf_volume *volume, uint64_t table, const char *file, const pf_buffer *content,
                                 sluice_error *err)
{
    char path[160];
    pf_file *handle = NULL;
    staged_path(table, file, path);
    PF_TRY(st_table_file_create(volume, path, &handle, err));
    sluice_status status = pf_write(handle, 0, content->data, content->length, err);
    if (status == SLUICE_OK)
        status = pf_sync(handle, err);
    sluice_status closed = pf_close(handle, status == SLUICE_OK ? err : NULL);
    return status != SLUICE_OK ? status : closed;
}

/* ---- the document ---- */

/* "dead" is a list of positions, or else a deletion set or null. */
static const st_field dead_set_fields[] = {ST_FIELD_DEAD(st_item, add.dead, "dead"), {0}};

static void write_dead(st_json *json, const void *value)
{
    const st_item *item = value;
    if (item->add.dead.present || item->dead_count == 0) {
        st_fields_write_members(json, dead_set_fields, item);
        return;
    }
    st_json_name(json, "dead");
    st_json_array(json);
    for (uint64_t position = 0; st_row_set_read(item->dead, position, &position, 1) > 0; position++)
        st_json_unsigned(json, position);
    st_json_array_end(json);
}

static sluice_status read_dead(const cJSON *object, void *into, sluice_error *err)
{
    st_item *item = into;
    const cJSON *list = st_json_field(object, "dead"), *position = NULL;
    uint64_t least = 0;
    if (!cJSON_IsArray(list)) {
        PF_TRY(st_fields_read(object, dead_set_fields, item, err));
        item->dead_loaded = !item->add.dead.present;
        return item->add.dead.rows <= item->add.fragment.rows ? SLUICE_OK : damaged("more deleted rows than rows", err);
    }
    PF_TRY(st_row_set_new(&item->dead, err));
    item->dead_loaded = true;
    cJSON_ArrayForEach(position, list)
    {
        double value = cJSON_IsNumber(position) ? position->valuedouble : -1;
        if (!(value >= 0 && value < (double)item->add.fragment.rows))
            return damaged("a deleted position", err);
        if ((uint64_t)value < least)
            return damaged("deleted positions do not ascend", err);
        PF_TRY(st_row_set_add(item->dead, (uint64_t)value, err));
        least = (uint64_t)value + 1;
        item->dead_count++;
    }
    return item->dead_count > 0 ? SLUICE_OK : damaged("an empty list of deleted positions", err);
}

static void free_item(void *item)
{
    st_item_free(item);
}

static sluice_status check_row_ids(void *value, sluice_error *err)
{
    st_item *item = value;
    const bool bound = !item->add.fragment.explicit_ids;
    item->add.first_row = bound ? item->low : 0;
    bool valid = item->low <= item->high && (!bound || item->high - item->low == item->add.fragment.rows - 1);
    return valid ? SLUICE_OK : damaged("row ids", err);
}

static const char *const id_forms[] = {"bound", "column"};

const st_field st_item_fields[] = {
    ST_FIELD_INLINE(st_item, add.fragment, st_fragment_info_fields),
    ST_FIELD_WORD(st_item, add.fragment.explicit_ids, id_forms, "ids"),
    ST_FIELD_U64(st_item, low, "low"),
    ST_FIELD_U64(st_item, high, "high"),
    ST_FIELD_CHECK(check_row_ids),
    ST_FIELD_ID(st_item, add.commit, "commit", .min = 1),
    ST_FIELD_INLINE(st_item, add, st_add_files_fields),
    ST_FIELD_CUSTOM(write_dead, read_dead, .release = free_item),
    {0},
};

typedef struct list_page {
    uint64_t table;
    st_list_node node;
} list_page;

static bool is_leaf(const void *page)
{
    return ((const list_page *)page)->node.level == 0;
}

static bool is_inner(const void *page)
{
    return !is_leaf(page);
}

static const st_field child_fields[] = {ST_FIELD_INLINE(st_list_node, ref, st_list_ref_fields), {0}};

static const st_field page_fields[] = {
    ST_FIELD_FORMAT("sluice-list/1"),
    ST_FIELD_U64(list_page, table, "table"),
    ST_FIELD_NUMBER(list_page, node.level, "level"),
    ST_FIELD_LIST(list_page, node.items, node.count, "items", .fields = st_item_fields, .min = 1,
                  .presence = ST_OPTIONAL, .when = is_leaf),
    ST_FIELD_LIST(list_page, node.children, node.count, "pages", .fields = child_fields, .min = 1,
                  .presence = ST_OPTIONAL, .when = is_inner),
    {0},
};

sluice_status st_list_node_encode(uint64_t table, const st_list_node *node, pf_buffer *buffer, sluice_error *err)
{
    for (uint32_t i = 0; i < node->count && node->level == 0; i++)
        if (node->items[i].add.fragment.attached)
            return pf_fail(err, SLUICE_INTERNAL, "an attached fragment in a compacted list");
    return st_fields_encode(page_fields, &(list_page){table, *node}, buffer, err);
}

sluice_status st_list_node_decode(uint64_t table, const void *bytes, size_t length, st_list_node *node,
                                  sluice_error *err)
{
    list_page page = {0};
    PF_TRY(st_fields_decode(page_fields, bytes, length, &page, err));
    bool valid = page.table == table && page.node.level == node->level;
    for (uint32_t i = 0; i < page.node.count && is_inner(&page); i++) {
        page.node.children[i].level = page.node.children[i].ref.level;
        valid &= page.node.children[i].level + 1 == node->level;
    }
    if (!valid) {
        st_list_node_free(&page.node);
        return damaged("it belongs to another table or level", err);
    }
    node->items = page.node.items;
    node->children = page.node.children;
    node->capacity = node->count = page.node.count;
    return SLUICE_OK;
}

/* The page is what the reference above says. */
static sluice_status check_ref(const st_list_node *node, sluice_error *err)
{
    uint64_t fragments = 0;
    bool within = true;
    for (uint32_t i = 0; i < node->count; i++) {
        uint64_t low = node->level == 0 ? node->items[i].low : node->children[i].ref.low;
        uint64_t high = node->level == 0 ? node->items[i].high : node->children[i].ref.high;
        within = within && low >= node->ref.low && high <= node->ref.high &&
                 pf_add_u64(fragments, node->level == 0 ? 1 : node->children[i].ref.fragments, &fragments);
    }
    return within && fragments == node->ref.fragments ? SLUICE_OK : damaged("it does not match its reference", err);
}

sluice_status st_list_node_read(pf_volume *volume, uint64_t table, st_list_node *node, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = st_list_file_read(volume, table, node->ref.file, &node->ref.digest, &bytes, err);
    if (status == SLUICE_OK)
        status = st_list_node_decode(table, bytes.data, bytes.length, node, err);
    if (status == SLUICE_OK)
        status = check_ref(node, err);
    node->loaded = status == SLUICE_OK;
    pf_buffer_free(&bytes);
    return status;
}

/*
 * The encoding of summaries (summary.h): a line of JSON with the tiers, a line with the list, and then for each of its
 * fragments the bytes of an attached one and the gaps between its dead positions (4 bytes each). The image that holds a summary has a checksum.
 */
#include "store/state/summary.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "store/bucket/bucket.h"
#include "store/format/document.h"
#include "store/fragment/sealed.h"
#include "store/state/fold.h"
#include "store/state/list_edit.h"
#include "store/state/places.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define FORMAT      "sluice-summary/1"
#define PREFIX      "summary-"
#define SUMMARY_MAX (1u << 30)

typedef struct location {
    char folder[64], name[32], path[96];
} location;

static location locate(uint64_t incarnation, uint64_t table)
{
    location at;
    st_branch_folder(incarnation, at.folder);
    (void)snprintf(at.name, sizeof at.name, PREFIX "%" PRIu64, table);
    (void)snprintf(at.path, sizeof at.path, "%s/%s", at.folder, at.name);
    return at;
}

uint64_t st_summary_version(st_graph *graph, uint64_t incarnation, uint64_t table)
{
    pf_volume *volume = st_graph_volume(graph);
    pf_stat stat;

    if (!st_is_bucket(volume))
        return 0;
    const location at = locate(incarnation, table);
    return pf_stat_path(volume, at.path, &stat, NULL) == SLUICE_OK ? stat.inode : 0;
}

void st_tier_free(st_tier *tier)
{
    free(tier->runs);
    free(tier->shards);
    *tier = (st_tier){0};
}

void st_tiers_free(st_tiers *tiers)
{
    while (tiers->count > 0)
        st_tier_free(&tiers->items[--tiers->count]);
}

/* ---- fields ---- */

static void write_use(st_json *json, const void *shard)
{
    (void)shard;
    st_put_text(json, "use", st_run_use_names[ST_RUN_KEY]);
}

static const st_field shard_fields[] = {ST_FIELD_CUSTOM(write_use, NULL), ST_FIELD_INCLUDE(st_run_info_fields), {0}};

static const st_field tier_fields[] = {
    ST_FIELD_NUMBER(st_tier, position_bits, "position_bits", .max = 32),
    ST_FIELD_LIST(st_tier, runs, run_count, "merged", .item = ST_AS_TEXT),
    ST_FIELD_LIST(st_tier, shards, shard_count, "shards", .fields = shard_fields, .min = 1),
    {0},
};

static const st_field tiers_fields[] = {
    ST_FIELD_FORMAT(FORMAT),
    ST_FIELD_ARRAY(st_tiers, items, count, "tiers", .fields = tier_fields),
    {0},
};

static const st_field place_fields[] = {
    ST_FIELD_U64(st_edit_place, incarnation, "inc"),      ST_FIELD_U64(st_edit_place, generation, "gen"),
    ST_FIELD_NUMBER(st_edit_place, index, "index"),       ST_FIELD_NUMBER(st_edit_place, at, "at"),
    ST_FIELD_NUMBER(st_edit_place, generations, "range"), ST_FIELD_U64(st_edit_place, edits, "edits"),
    ST_FIELD_U64(st_edit_place, bytes, "bytes"),          {0},
};

/* The entry that was summarized. "items" follows. */
static const st_field entry_fields[] = {
    ST_FIELD_FORMAT(FORMAT),
    ST_FIELD_LIST(st_table_entry, pages, page_count, "list", .fields = st_list_ref_fields),
    ST_FIELD_LIST(st_table_entry, edits, edit_count, "edits", .fields = place_fields),
    {0},
};

/* ---- writing ---- */

static sluice_status write_dead(const st_row_set *dead, pf_buffer *tail, sluice_error *err)
{
    uint64_t positions[ST_ROW_WINDOW], next = 0;
    uint32_t gaps[ST_ROW_WINDOW];

    for (uint32_t count; (count = st_row_set_read(dead, next, positions, ST_ROW_WINDOW)) > 0;) {
        for (uint32_t i = 0; i < count; i++) {
            gaps[i] = (uint32_t)(positions[i] - next);
            next = positions[i] + 1;
        }
        PF_TRY(pf_buffer_append(tail, gaps, count * sizeof *gaps, err));
    }
    return SLUICE_OK;
}

static sluice_status write_item(st_json *json, const st_edit_add *add, const st_row_set *dead, pf_buffer *tail,
                                sluice_error *err)
{
    if (add->fragment.attached)
        PF_TRY(pf_buffer_append(tail, add->fragment.content, add->fragment.bytes, err));
    PF_TRY(write_dead(dead, tail, err));
    st_json_object(json);
    st_fields_write_members(json, st_item_fields, &(st_item){.add = *add, .low = add->low, .high = add->high});
    st_put_bool(json, "in_record", add->fragment.attached);
    st_put_u64(json, "dead_rows", st_row_set_count(dead));
    st_json_object_end(json);
    return SLUICE_OK;
}

sluice_status st_summary_encode(const st_table_entry *entry, const st_table_list *list, const st_tiers *tiers,
                                pf_buffer *ret_bytes, sluice_error *err)
{
    pf_buffer tail = {0};
    sluice_status status;
    st_json json;

    PF_TRY(st_fields_encode(tiers_fields, tiers, ret_bytes, err));
    st_json_begin(&json, ret_bytes);
    st_json_object(&json);
    st_fields_write_members(&json, entry_fields, entry);
    st_put_name(&json, "items");
    st_json_array(&json);
    for (uint32_t i = 0; i < list->count; i++)
        PF_GOTO(status, done, write_item(&json, &list->fragments[i], list->dead[i], &tail, err));
    st_json_array_end(&json);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, true, err));
    status = pf_buffer_append(ret_bytes, tail.data, tail.length, err);
done:
    pf_buffer_free(&tail);
    return status;
}

sluice_status st_summary_replace(st_graph *graph, uint64_t incarnation, uint64_t table, const pf_buffer *bytes,
                                 sluice_error *err)
{
    pf_volume *volume = st_graph_volume(graph);
    const location at = locate(incarnation, table);

    PF_TRY(pf_remove_if_there(volume, at.path, err));
    if (bytes->length == 0)
        return SLUICE_OK;
    PF_TRY(st_document_create(volume, at.folder, at.name, bytes->data, bytes->length, err));
    return st_bucket_store_image(volume, at.path, err);
}

sluice_status st_summaries_inherit(st_graph *graph, const st_view *view, uint64_t incarnation, sluice_error *err)
{
    for (uint32_t i = 0; i < view->table_count; i++) {
        const uint64_t table = view->tables[i].id;
        if (st_summary_version(graph, view->incarnation, table))
            PF_TRY(st_bucket_share_image(st_graph_volume(graph), locate(view->incarnation, table).path,
                                         locate(incarnation, table).path, err));
    }
    return SLUICE_OK;
}

/* ---- reading ---- */

typedef struct reading {
    pf_buffer bytes;
    size_t at;
    cJSON *document;
} reading;

static sluice_status damaged(sluice_error *err)
{
    return pf_fail(err, SLUICE_CORRUPT, "a table's summary is damaged");
}

/* Parses line 0 or 1. */
static sluice_status begin_reading(st_graph *graph, const char *path, unsigned line, reading *ret_reading,
                                   sluice_error *err)
{
    const pf_buffer *bytes = &ret_reading->bytes;
    size_t start = 0;

    PF_TRY(st_document_read(st_graph_volume(graph), path, SUMMARY_MAX, &ret_reading->bytes, err));
    for (unsigned i = 0; i <= line; i++) {
        start = ret_reading->at;
        const uint8_t *end = start < bytes->length ? memchr(bytes->data + start, '\n', bytes->length - start) : NULL;
        if (!end)
            return damaged(err);
        ret_reading->at = (size_t)(end - bytes->data) + 1;
    }
    return st_json_parse(bytes->data + start, ret_reading->at - start, &ret_reading->document, err);
}

static void end_reading(reading *from)
{
    st_json_free(from->document);
    pf_buffer_free(&from->bytes);
}

/* Any summary may be damaged, or replaced and collected while it is read. */
static sluice_status bypass(sluice_status status, const sluice_error *cause, sluice_error *err)
{
    if (status == SLUICE_OK || status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT ||
        status == SLUICE_READ_SET_CHANGED)
        return SLUICE_OK;
    if (err)
        *err = *cause;
    return status;
}

/* verify reads what the summary was made from. */
static bool is_usable(st_graph *graph, uint64_t incarnation, uint64_t table)
{
    return st_summary_version(graph, incarnation, table) && !st_bucket_distrusts_cache(st_graph_volume(graph));
}

static sluice_status read_tiers(st_graph *graph, const char *path, st_tiers *ret_tiers, sluice_error *err)
{
    reading from = {0};
    sluice_status status = begin_reading(graph, path, 0, &from, err);
    if (status == SLUICE_OK)
        status = st_fields_read(from.document, tiers_fields, ret_tiers, err);
    end_reading(&from);
    if (status != SLUICE_OK)
        st_tiers_free(ret_tiers);
    return status;
}

sluice_status st_summary_read_tiers(st_graph *graph, uint64_t incarnation, uint64_t table, st_tiers *ret_tiers,
                                    sluice_error *err)
{
    *ret_tiers = (st_tiers){0};
    if (!is_usable(graph, incarnation, table))
        return SLUICE_OK;
    sluice_error cause = {0};
    return bypass(read_tiers(graph, locate(incarnation, table).path, ret_tiers, &cause), &cause, err);
}

/* *ret_later: the entry's edits after those of the summary; NULL if the summary does not serve the entry. */
static sluice_status find_later_edits(const cJSON *document, const st_table_entry *entry, st_edit_place **ret_later,
                                      uint32_t *ret_count, sluice_error *err)
{
    st_table_entry base = {0};
    sluice_status status;

    PF_GOTO(status, done, st_fields_read(document, entry_fields, &base, err));
    if (base.page_count != entry->page_count || !st_list_refs_equal(base.pages, entry->pages, base.page_count) ||
        !st_places_start_with(entry->edits, entry->edit_count, base.edits, base.edit_count))
        goto done;
    PF_GOTO(status, done, PF_NEW(*ret_later, (size_t)entry->edit_count + 1, err));
    if (entry->edit_count > 0)
        memcpy(*ret_later, entry->edits, entry->edit_count * sizeof **ret_later);
    *ret_count = st_places_drop(*ret_later, entry->edit_count, base.edits, base.edit_count);
done:
    st_fields_free(entry_fields, &base);
    return status;
}

static sluice_status take_bytes(reading *from, uint64_t length, const uint8_t **ret_bytes, sluice_error *err)
{
    *ret_bytes = from->bytes.data + from->at;
    if (length > from->bytes.length - from->at)
        return damaged(err);
    from->at += length;
    return SLUICE_OK;
}

static sluice_status read_dead(reading *from, uint64_t count, st_item *item, sluice_error *err)
{
    uint64_t positions[ST_ROW_WINDOW], next = 0;
    const uint8_t *gaps = NULL;

    if (item->dead || count > item->add.fragment.rows)
        return damaged(err);
    PF_TRY(take_bytes(from, count * sizeof(uint32_t), &gaps, err));
    PF_TRY(st_row_set_new(&item->dead, err));
    if (count == item->add.fragment.rows) { /* as after an upsert of all rows: the gaps can only be zero */
        PF_TRY(st_row_set_add_range(item->dead, 0, count, err));
        item->dead_count = count;
    }
    while (item->dead_count < count) {
        uint32_t held = 0;
        for (; held < ST_ROW_WINDOW && item->dead_count < count; item->dead_count++) {
            positions[held] = next + pf_get_u32(gaps + item->dead_count * sizeof(uint32_t));
            next = positions[held++] + 1;
        }
        PF_TRY(st_row_set_add_many(item->dead, positions, held, err));
    }
    item->dead_loaded = true;
    return next <= item->add.fragment.rows ? st_row_set_pack(item->dead, err) : damaged(err);
}

static sluice_status read_item(reading *from, const cJSON *object, st_item *item, sluice_error *err)
{
    st_fragment_info *fragment = &item->add.fragment;
    const uint8_t *bytes = NULL;
    uint64_t dead_rows = 0;

    PF_TRY(st_fields_read(object, st_item_fields, item, err));
    PF_TRY(st_json_get_bool(object, "in_record", &fragment->attached, err));
    PF_TRY(st_json_get_u64(object, "dead_rows", &dead_rows, err));
    if (fragment->attached) {
        PF_TRY(take_bytes(from, fragment->bytes, &bytes, err));
        if (!(fragment->content = malloc(fragment->bytes + 1)))
            return pf_fail_memory(err);
        memcpy(fragment->content, bytes, fragment->bytes);
    }
    return dead_rows > 0 ? read_dead(from, dead_rows, item, err) : SLUICE_OK;
}

static sluice_status read_items(reading *from, st_list *list, sluice_error *err)
{
    const cJSON *items = NULL, *object = NULL;

    PF_TRY(st_json_get_array(from->document, "items", &items, err));
    cJSON_ArrayForEach(object, items)
    {
        st_item item = {0};
        sluice_status status = read_item(from, object, &item, err);
        if (status != SLUICE_OK)
            st_item_free(&item);
        PF_TRY(status);
        PF_TRY(st_list_append_item(list, &item, err));
    }
    return SLUICE_OK;
}

sluice_status st_summary_open_list(st_graph *graph, uint64_t incarnation, const st_table_entry *entry,
                                   st_list *ret_list, bool *ret_opened, sluice_error *err)
{
    st_edit_place *later = NULL;
    uint32_t later_count = 0;
    reading from = {0};
    sluice_status status;

    *ret_opened = false;
    if (!is_usable(graph, incarnation, entry->id))
        return SLUICE_OK;
    sluice_error cause = {0};
    PF_TRY(st_list_open(graph, entry->id, NULL, 0, ret_list, err));
    PF_GOTO(status, done, begin_reading(graph, locate(incarnation, entry->id).path, 1, &from, &cause));
    PF_GOTO(status, done, find_later_edits(from.document, entry, &later, &later_count, &cause));
    if (!later)
        goto done;
    PF_GOTO(status, done, read_items(&from, ret_list, &cause));
    PF_GOTO(status, done, st_list_apply_places(ret_list, later, later_count, &cause));
    *ret_opened = true;
done:
    if (!*ret_opened)
        st_list_free(ret_list);
    free(later);
    end_reading(&from);
    return bypass(status, &cause, err);
}

/* ---- for gc ---- */

typedef struct shard_walk {
    st_graph *graph;
    uint64_t incarnation;
    st_object_fn *each;
    void *context;
} shard_walk;

static sluice_status visit_shards(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const shard_walk *walk = context;
    char path[ST_PATH_MAX];
    st_tiers tiers = {0};
    uint64_t table = 0;
    sluice_status status = SLUICE_OK;

    if (kind != PF_KIND_FILE || strncmp(name, PREFIX, strlen(PREFIX)) != 0 ||
        !st_json_text_is_u64(name + strlen(PREFIX), &table))
        return SLUICE_OK;
    PF_TRY(read_tiers(walk->graph, locate(walk->incarnation, table).path, &tiers, err));
    for (uint32_t i = 0; i < tiers.count; i++) {
        for (uint32_t k = 0; k < tiers.items[i].shard_count; k++) {
            PF_GOTO(status, done, st_sealed_path(table, "keys", tiers.items[i].shards[k].name, path, err));
            PF_GOTO(status, done, walk->each(walk->context, path, err));
        }
    }
done:
    st_tiers_free(&tiers);
    return status;
}

sluice_status st_summaries_objects(st_graph *graph, uint64_t incarnation, st_object_fn *each, void *context,
                                   sluice_error *err)
{
    shard_walk walk = {graph, incarnation, each, context};
    char folder[64];

    st_branch_folder(incarnation, folder);
    return pf_list(st_graph_volume(graph), folder, visit_shards, &walk, err);
}

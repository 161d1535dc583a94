#include "worker/ingest/names.h"

#include "platform/check.h"
#include "store/fragment/search.h"
#include "worker/ingest/stream.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void wk_name_type_make(uint64_t table, wk_name_type *ret_type)
{
    static char name[] = "name";

    memset(ret_type, 0, sizeof *ret_type);
    ret_type->property = (st_property){.id = UINT64_MAX, .name = name, .type = ST_STRING, .nullable = true};
    ret_type->unique.properties = &ret_type->member;
    ret_type->unique.count = 1;
    ret_type->type = (st_type_def){.table = table,
                                   .name = name,
                                   .properties = &ret_type->property,
                                   .property_count = 1,
                                   .uniques = &ret_type->unique,
                                   .unique_count = 1};
    ret_type->spec = (st_column_spec){.name = name, .type = ST_STRING, .nullable = true, .property = UINT64_MAX};
}

#define SHORT_NAME 15u
#define WRITTEN    2048u /* entries of the directory at a time */

typedef struct name_entry {
    uint64_t hash;
    uint32_t fragment, position;
    uint8_t length; /* more than SHORT_NAME: the text is in its fragment only */
    uint8_t text[SHORT_NAME];
} name_entry;

struct wk_name_finder {
    const wk_names *names;
    wk_side *side;
    pf_map directory;
};

static const wk_run_plan name_plan = {.use = ST_RUN_UNIQUE, .count = 1};

/* ---- the directory ---- */

static sluice_status take_entry(wk_stream *stream, uint64_t hash, name_entry *ret_entry, sluice_error *err)
{
    wk_place place;
    wk_key key;

    PF_TRY(wk_stream_next(stream, &place, err));
    PF_TRY(wk_side_key(place.side, &name_plan, place.fragment, place.position, &key, err));
    const int32_t *offsets = key.columns[0]->offsets + key.row;
    uint32_t length = (uint32_t)(offsets[1] - offsets[0]);
    *ret_entry = (name_entry){hash, place.fragment, (uint32_t)place.position,
                              .length = length > SHORT_NAME ? UINT8_MAX : (uint8_t)length};
    if (length > 0 && length <= SHORT_NAME)
        memcpy(ret_entry->text, key.columns[0]->data + offsets[0], length);
    return SLUICE_OK;
}

static sluice_status write_entries(wk_side *side, wk_spool_file *file, sluice_error *err)
{
    name_entry *entries = malloc(WRITTEN * sizeof *entries);
    wk_stream *stream = NULL;
    uint64_t hash;
    sluice_status status;

    if (!entries)
        return pf_fail_memory(err);
    PF_GOTO(status, done, wk_stream_open(side, ST_RUN_UNIQUE, 0, (wk_range){0, UINT64_MAX}, &stream, err));
    for (size_t count = WRITTEN; count == WRITTEN;) {
        for (count = 0; count < WRITTEN && wk_stream_peek(stream, &hash); count++)
            PF_GOTO(status, done, take_entry(stream, hash, &entries[count], err));
        PF_GOTO(status, done, wk_spool_append(file, entries, count * sizeof *entries, err));
    }
done:
    wk_stream_close(stream);
    free(entries);
    return status;
}

static sluice_status write_directory(const wk_name_finder *finder, const char *name, sluice_error *err)
{
    wk_spool_file file;

    PF_TRY(wk_spool_begin(finder->names->spool, name, &file, err));
    sluice_status status = write_entries(finder->side, &file, err);
    if (status == SLUICE_OK)
        return wk_spool_end(&file, NULL, err);
    wk_spool_abandon(&file);
    return status;
}

sluice_status wk_names_open(const wk_names *names, wk_name_finder **ret_finder, sluice_error *err)
{
    wk_name_finder *finder = calloc(1, sizeof *finder);
    char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];
    pf_file *file = NULL;
    bool there = false;
    sluice_status status;

    if (!finder)
        return pf_fail_memory(err);
    finder->names = names;
    (void)snprintf(name, sizeof name, "directory-%u-%" PRIu64, *names->payload, names->type->type.table);
    wk_spool_path(names->spool, name, path);
    PF_GOTO(status, done,
            wk_side_of_load(names->spool->volume, &names->type->type, names->catalogue, &finder->side, err));
    PF_GOTO(status, done, wk_spool_has(names->spool, name, &there, err));
    if (!there)
        PF_GOTO(status, done, write_directory(finder, name, err));
    PF_GOTO(status, done, pf_open(names->spool->volume, path, PF_READ, &file, err));
    PF_GOTO(status, done, pf_map_file(file, &finder->directory, err));
    *ret_finder = finder;
    finder = NULL;
done:
    (void)pf_close(file, NULL); /* only read */
    wk_names_close(finder);
    return status;
}

void wk_names_close(wk_name_finder *finder)
{
    if (!finder)
        return;
    pf_unmap(&finder->directory);
    wk_side_close(finder->side);
    free(finder);
}

/* ---- finding ---- */

static sluice_status is_named(const wk_name_finder *finder, const name_entry *entry, const st_column *texts,
                              uint64_t row, bool *ret_is, sluice_error *err)
{
    wk_key key;

    if (entry->fragment >= wk_side_count(finder->side))
        return pf_fail(err, SLUICE_CORRUPT, "a task's result is not whole");
    if (entry->length <= SHORT_NAME) {
        *ret_is = texts->offsets[row + 1] - texts->offsets[row] == entry->length &&
                  memcmp(texts->data + texts->offsets[row], entry->text, entry->length) == 0;
        return SLUICE_OK;
    }
    PF_TRY(wk_side_key(finder->side, &name_plan, entry->fragment, entry->position, &key, err));
    *ret_is = st_key_equal(&texts, row, key.columns, key.row, 1);
    return SLUICE_OK;
}

/* `wanted`: hashes and rows of the texts, sorted; so each is sought from where the last one was found. */
static sluice_status find_sorted(const wk_name_finder *finder, const st_column *texts, const st_run_entry *wanted,
                                 uint64_t rows, uint64_t *ret_ids, sluice_error *err)
{
    const name_entry *entries = (const name_entry *)(const void *)finder->directory.data;
    uint64_t count = finder->directory.length / sizeof *entries, first = 0;

    for (uint64_t i = 0; i < rows && first < count; i++) {
        uint64_t hash = wanted[i].hash, row = wanted[i].position;
        bool found = false;
        if (entries[first].hash < hash)
            first = st_search_hash(finder->directory.data, sizeof *entries, first, count, entries[first].hash,
                                   UINT64_MAX, hash);
        for (const name_entry *entry = entries + first; !found && entry < entries + count && entry->hash == hash;
             entry++) {
            PF_TRY(is_named(finder, entry, texts, row, &found, err));
            if (found)
                ret_ids[row] =
                    finder->names->catalogue->items[wk_side_item(finder->side, entry->fragment)].add.first_row +
                    entry->position;
        }
    }
    return SLUICE_OK;
}

sluice_status wk_names_find(wk_name_finder *finder, const st_column *texts, uint64_t rows, uint64_t *ret_ids,
                            sluice_error *err)
{
    st_run_entry *wanted = malloc((rows + 1) * sizeof *wanted);

    if (!wanted)
        return pf_fail_memory(err);
    st_key_hash_rows(&texts, 1, rows, ret_ids);
    for (uint64_t i = 0; i < rows; i++) {
        wanted[i] = (st_run_entry){ret_ids[i], i};
        ret_ids[i] = 0;
    }
    sluice_status status = st_run_sort(wanted, rows, err);
    if (status == SLUICE_OK)
        status = find_sorted(finder, texts, wanted, rows, ret_ids, err);
    free(wanted);
    return status;
}

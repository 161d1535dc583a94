#include "worker/load/names.h"

#include "platform/check.h"
#include "worker/load/directory.h"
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

struct wk_name_finder {
    const wk_names *names;
    wk_side *side;
    wk_directory directory;
    uint64_t hash;    /* that was asked for last, */
    wk_places places; /* and what has it */
};

static sluice_status open_side(const wk_names *names, wk_side **ret_side, char ret_directory[WK_SPOOL_NAME],
                               sluice_error *err)
{
    (void)snprintf(ret_directory, WK_SPOOL_NAME, "named-%u-%" PRIu64, *names->payload, names->type->type.table);
    return wk_side_of_load(names->spool->volume, &names->type->type, names->catalogue, ret_side, err);
}

sluice_status wk_names_merge(const wk_names *names, sluice_error *err)
{
    char name[WK_SPOOL_NAME];
    wk_side *side = NULL;

    PF_TRY(open_side(names, &side, name, err));
    sluice_status status = wk_directory_make(names->spool, name, side, ST_RUN_UNIQUE, err);
    wk_side_close(side);
    return status;
}

sluice_status wk_names_open(const wk_names *names, wk_name_finder **ret_finder, sluice_error *err)
{
    wk_name_finder *finder = calloc(1, sizeof *finder);
    char name[WK_SPOOL_NAME];
    sluice_status status;

    if (!finder)
        return pf_fail_memory(err);
    finder->names = names;
    PF_GOTO(status, failed, open_side(names, &finder->side, name, err));
    PF_GOTO(status, failed, wk_directory_open(names->spool, name, finder->side, &finder->directory, err));
    *ret_finder = finder;
    return SLUICE_OK;
failed:
    wk_names_close(finder);
    return status;
}

void wk_names_close(wk_name_finder *finder)
{
    if (!finder)
        return;
    wk_places_free(&finder->places);
    wk_directory_close(&finder->directory);
    wk_side_close(finder->side);
    free(finder);
}

/* The first row whose name is the text; *ret_id stays when there is none. */
static sluice_status find_one(wk_name_finder *finder, const st_column *texts, uint64_t row, uint64_t hash,
                              uint64_t *ret_id, sluice_error *err)
{
    static const wk_run_plan plan = {.use = ST_RUN_UNIQUE, .count = 1};

    if (finder->places.count == 0 || hash != finder->hash) {
        finder->places.count = 0;
        finder->hash = hash;
        PF_TRY(wk_directory_find(&finder->directory, hash, &finder->places, err));
    }
    for (uint32_t i = 0; i < finder->places.count; i++) {
        const wk_place *place = &finder->places.items[i];
        wk_key key;
        PF_TRY(wk_side_key(finder->side, &plan, place->fragment, place->position, &key, err));
        if (!st_key_equal(&texts, row, key.columns, key.row, 1))
            continue;
        const wk_staged *item = &finder->names->catalogue->items[wk_side_item(finder->side, place->fragment)];
        *ret_id = item->add.first_row + place->position;
        break;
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
    for (const st_run_entry *one = wanted; one < wanted + rows && status == SLUICE_OK; one++)
        status = find_one(finder, texts, one->position, one->hash, &ret_ids[one->position], err);
    free(wanted);
    return status;
}

/*
 * Inputs that identify rows without a key by their column _row_id (--mode delete).
 *
 * Such an input is staged as a node type of the same table, whose only property and key is the id. So it gets a run of
 * keys, and the hashes in that are the ones by which conflicts and endpoints name these rows.
 */
#include "adapters/load/load_carried.h"

void load_row_ids_use(load_file *file, const st_type_def *type)
{
    static char name[] = "_row_id";
    static uint32_t key[1];

    file->id_property = (st_property){.id = UINT64_MAX, .name = name, .type = ST_UINT64};
    file->id_type = (st_type_def){.table = type->table,
                                  .name = type->name,
                                  .properties = &file->id_property,
                                  .property_count = 1,
                                  .key = key,
                                  .key_count = 1};
    file->columns.type = &file->id_type;
    file->columns.ignore_unknown = true;
}

static sluice_status has_mapping(void *ret_mapped, wk_record *record, sluice_error *err)
{
    (void)err;
    *(bool *)ret_mapped = record->mapping != NULL;
    return SLUICE_OK;
}

/* Where each record has columns of its own, the first one decides. */
static sluice_status has_row_ids(load_job *job, uint32_t input, bool *ret_has, sluice_error *err)
{
    load_file *file = &job->files[input];
    const wk_columns columns = file->columns;
    wk_fault fault = {0};

    load_row_ids_use(file, columns.type);
    sluice_status status = file->input.format->map(&file->input, &job->files[job->spec->inputs[input].header_of].input,
                                                   &file->columns, &fault, err);
    *ret_has = file->columns.mapping.targets != NULL;
    if (status == SLUICE_OK && !fault.present && !*ret_has)
        status = load_first_record(job, input, has_mapping, ret_has, err);
    wk_mapping_free(&file->columns.mapping);
    file->columns = columns;
    return status;
}

sluice_status load_row_ids_find(load_job *job, sluice_error *err)
{
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const st_type_def *type = job->files[i].columns.type;
        bool has = false;
        if (!wk_type_has_key(type))
            PF_TRY(has_row_ids(job, i, &has, err));
        for (uint32_t k = 0; has && k < job->spec->input_count; k++) /* the fragments of a table share one layout */
            if (job->files[k].columns.type == type)
                load_row_ids_use(&job->files[k], type);
    }
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const st_type_def *type = job->files[i].columns.type;
        if (type->edge || wk_type_has_key(type))
            continue;
        (void)pf_fail_private(err, SLUICE_USAGE, "delete requires a key or row ids",
                              "type %s has no key: --mode delete needs a column _row_id to identify its rows",
                              type->name);
        pf_hint(err, "a scan with --columns _row_id shows the id of each row");
        return SLUICE_USAGE;
    }
    return SLUICE_OK;
}

/*
 * The payload of a load: the schema under which its rows are staged, and the columns of each input under that schema.
 */
#include "adapters/load/load_mode.h"
#include "store/graph/transaction.h"

#define PAYLOADS_MAX 32u

bool load_is_named(const load_job *job, const st_type_def *type)
{
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        if (job->files[i].columns.type->table == type->table)
            return true;
    return false;
}

const st_schema *load_schema(const load_spec *spec, const st_snapshot *base)
{
    return spec->options->evolved ? spec->options->evolved : st_snapshot_view(base)->schema;
}

sluice_status load_type(const load_spec *spec, const st_snapshot *base, const char *name, const st_type_def **ret_type,
                        sluice_error *err)
{
    if ((*ret_type = st_schema_find(load_schema(spec, base), name)))
        return SLUICE_OK;
    const char *nearest = st_schema_nearest(load_schema(spec, base), name);
    pf_fail_private(err, SLUICE_USAGE, "the schema has no such type", "there is no type \"%s\"", name);
    if (nearest)
        pf_hint(err, "did you mean \"%s\"? (--evolve adds a new type)", nearest);
    else
        pf_hint(err, "`sluice count GRAPH` lists the types; --evolve adds a new one");
    return SLUICE_USAGE;
}

/* The columns of an input. What is wrong with a header is kept as a fault. */
static sluice_status map_columns(load_job *job, uint32_t number, sluice_error *err)
{
    const load_input *input = &job->spec->inputs[number];
    load_file *file = &job->files[number];

    file->fault = (wk_fault){.line = 1};
    PF_TRY(
        file->input.format->map(&file->input, &job->files[input->header_of].input, &file->columns, &file->fault, err));
    file->fault.argument = input->header_of;
    return SLUICE_OK;
}

static sluice_status check_spaces(load_job *job, sluice_error *err)
{
    uint32_t count = job->spec->input_count;
    wk_mapped *inputs = NULL;

    PF_TRY(PF_NEW(inputs, count, err));
    for (uint32_t i = 0; i < count; i++)
        inputs[i] = (wk_mapped){job->files[i].columns.type, &job->files[i].columns.mapping};
    for (uint32_t i = 0; i < count; i++)
        wk_mapping_check_spaces(job->payload.schema, inputs[i].type, inputs[i].mapping, inputs, count,
                                &job->files[i].fault);
    free(inputs);
    return SLUICE_OK;
}

/* Nodes first: what edges name depends on how nodes are named. */
static sluice_status map_all(load_job *job, sluice_error *err)
{
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        if (!job->files[i].columns.type->edge)
            PF_TRY(map_columns(job, i, err));
    PF_TRY(load_names_find(job, err));
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        if (job->files[i].columns.type->edge) {
            load_names_name_ends(job, i);
            PF_TRY(map_columns(job, i, err));
        }
    PF_TRY(check_spaces(job, err));
    return load_names_spaces(job, err);
}

static sluice_status map_inputs(load_job *job, const pf_sha256 *schema, sluice_error *err)
{
    PF_TRY(load_places_get(job, err));
    PF_TRY(job->spec->options->evolved ? st_schema_copy(job->spec->options->evolved, &job->payload.schema, err)
                                       : st_schema_fetch(job->runner.spool.volume, schema, &job->payload.schema, err));
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const char *name = job->spec->inputs[i].type;
        job->files[i].columns = (wk_columns){.schema = job->payload.schema,
                                             .type = st_schema_find(job->payload.schema, name),
                                             .ignore_unknown = job->spec->options->ignore_unknown,
                                             .needs_key = job->spec->mode->needs_key,
                                             .partial = job->spec->mode->partial};
        if (!job->files[i].columns.type)
            return pf_fail_private(err, SLUICE_USAGE, "an input names an unknown type", "there is no type \"%s\"",
                                   name);
    }
    if (job->spec->mode->takes_row_ids)
        PF_TRY(load_row_ids_find(job, err));
    return map_all(job, err);
}

static sluice_status open_payload(void *context, uint32_t number, co_result *bytes, sluice_error *err)
{
    load_job *job = context;
    pf_sha256 schema;

    PF_ALWAYS(bytes->length == sizeof schema);
    memcpy(&schema, bytes->data, sizeof schema);
    load_payload_drop(job);
    job->payload.number = number;
    sluice_status status = map_inputs(job, &schema, err);
    if (status != SLUICE_OK)
        load_payload_drop(job);
    return status;
}

static uint32_t current_payload(const void *context)
{
    const load_job *job = context;
    return job->payload.schema ? job->payload.number : CO_NO_INPUT;
}

const co_input load_payload_input = {
    .name = "schema", .limit = PAYLOADS_MAX, .reused = true, .current = current_payload, .open = open_payload};

/* Another writer may have made the same change, but no other. */
static sluice_status prepare_evolved(const load_job *job, const st_view *base, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    pf_sha256 identity;

    PF_TRY(st_schema_identity(options->evolved, &identity, err));
    if (!pf_sha256_equal(&base->schema_identity, &options->evolved_from) &&
        !pf_sha256_equal(&base->schema_identity, &identity))
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "another commit changed the schema that this load evolves");
    for (uint32_t i = 0; i < options->evolved->type_count; i++)
        if (!st_schema_find_table(base->schema, options->evolved->types[i].table))
            PF_TRY(st_table_make_folders(job->runner.spool.volume, options->evolved->types[i].table, err));
    return SLUICE_OK;
}

sluice_status load_payload_begin(load_job *job, const st_view *base, sluice_error *err)
{
    co_result schema = {base->schema_identity.bytes, sizeof base->schema_identity};
    uint32_t number = 0;

    if (job->spec->options->evolved)
        PF_TRY(prepare_evolved(job, base, err));
    PF_TRY(co_input_add(&job->runner, &load_payload_input, schema.data, schema.length, &number, err));
    return open_payload(job, number, &schema, err);
}

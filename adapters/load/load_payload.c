/*
 * The payload of a load: the schema under which its rows are staged, and the columns of each input under that schema.
 * As an input of tasks it is the identity of a stored schema, or the text of one that the load brings.
 * It begins with its edition (load_keys.h) and, with a binder, the number of a layout (load_bound.h).
 */
#include "adapters/load/load_carried.h"
#include "adapters/load/load_keys.h"
#include "adapters/load/load_mode.h"
#include "store/graph/transaction.h"
#include "store/read/table_compression.h"
#include "store/schema/grow.h"
#include "store/schema/open_hint.h"
#include "worker/ingest/natural.h"
#include <inttypes.h>
#include <stdio.h>

#define PAYLOADS_MAX 1024u /* each concurrent writer may change the schema first */

bool load_is_named(const load_job *job, const st_type_def *type)
{
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        if (job->files[i].columns.type->table == type->table)
            return true;
    return false;
}

bool load_only_adds(const load_job *job, const st_type_def *type)
{
    for (uint32_t i = 0; i < job->spec->input_count && !load_commits_parts(job); i++)
        if (job->spec->options->inputs[i].only_adds && job->files[i].columns.type->table == type->table)
            return true;
    return false;
}

bool load_is_sparse(const load_job *job, uint32_t input)
{
    const load_input *own = &job->spec->inputs[input];

    if (load_commits_parts(job))
        return own->was_sparse;
    return job->spec->options->inputs[input].is_sparse || own->format == WK_FORMAT_JSONL;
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
    if (!nearest && !load_schema(spec, base)->open)
        st_hint_also_opening(err);
    return SLUICE_USAGE;
}

/* Moves the checks of a plan to the columns that the type has now. Where another writer has chosen the property's type, a
 * value must not lose what the planned type would have kept. */
static sluice_status place_checks(load_job *job, const co_load_input *given, load_file *file, sluice_error *err)
{
    const st_type_def *type = file->columns.type, *planned = given->planned;
    const wk_checks *wanted = given->remap.inferred;
    const uint32_t first = type->edge ? 2 : 0;
    bool any = wanted != NULL;
    wk_checks *checks;

    PF_TRY(PF_ARENA_NEW(&job->payload.arena, checks, (size_t)first + type->property_count + 1, err));
    if (wanted && planned->edge)
        memcpy(checks, wanted, first * sizeof *checks);
    for (uint32_t i = 0; i < type->property_count; i++) {
        const st_property *property = &type->properties[i];
        const bool in_place = i < planned->property_count && strcmp(planned->properties[i].name, property->name) == 0;
        const int at = in_place ? (int)i : st_type_find_property(planned, property->name);
        if (at < 0 || planned->properties[at].type != property->type)
            checks[first + i] = WK_NO_CODES | WK_NO_ROUNDING;
        else if (wanted)
            checks[first + i] = wanted[at + (planned->edge ? 2 : 0)];
        any |= checks[first + i] != 0;
    }
    file->input.remap.inferred = any ? checks : NULL;
    return SLUICE_OK;
}

/* The columns of an input. What is wrong with a header is kept as a fault. */
static sluice_status map_columns(load_job *job, uint32_t number, sluice_error *err)
{
    const load_input *input = &job->spec->inputs[number];
    load_file *file = &job->files[number];

    file->fault = (wk_fault){.line = 1};
    file->columns.syncs = job->spec->options->mode == CO_LOAD_SYNC && !job->spec->options->overwrites;
    PF_TRY(
        file->input.format->map(&file->input, &job->files[input->header_of].input, &file->columns, &file->fault, err));
    file->fault.argument = input->header_of;
    file->columns.lists_absent =
        job->spec->mode->lists_absent &&
        (file->columns.partial || !file->columns.mapping.direct || file->input.format->mark_absent);
    const co_load_input *given = &job->spec->options->inputs[number];
    return given->planned ? place_checks(job, given, file, err) : SLUICE_OK;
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

static sluice_status read_schema(load_job *job, const co_result *bytes, sluice_error *err)
{
    pf_sha256 identity;

    if (job->spec->options->evolved)
        return st_schema_decode(bytes->data, bytes->length, &job->payload.schema, err);
    PF_ALWAYS(bytes->length == sizeof identity);
    memcpy(&identity, bytes->data, sizeof identity);
    return st_schema_fetch(job->runner.spool.volume, &identity, &job->payload.schema, err);
}

static sluice_status map_inputs(load_job *job, co_result *bytes, sluice_error *err)
{
    const co_result settings = co_take(bytes);

    PF_ALWAYS(settings.length == job->spec->input_count);
    PF_TRY(load_places_get(job, err));
    PF_TRY(read_schema(job, bytes, err));
    for (uint32_t i = 0; i < job->spec->input_count; i++) {
        const char *name = job->spec->inputs[i].type;
        job->files[i].compression = (st_compression)((const uint8_t *)settings.data)[i];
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
    PF_TRY(map_all(job, err));
    return load_tasks_divide(job, err);
}

static sluice_status open_payload(void *context, uint32_t number, co_result *bytes, sluice_error *err)
{
    load_job *job = context;
    uint32_t layout = LOAD_NO_LAYOUT;

    load_payload_drop(job);
    (void)co_take(bytes); /* the edition */
    if (job->given) {
        co_take_copy(bytes, &layout, sizeof layout);
        PF_TRY(load_layout_enter(job, layout, err));
    }
    job->payload.number = number;
    sluice_status status = map_inputs(job, bytes, err);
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

/* What --evolve adds has derived ids, so that branches merge. Other ids are taken once for each schema of the base, so that a new
 * leader finds the staged rows. */
static sluice_status assign_ids(const load_job *job, const st_view *base, st_schema *schema, sluice_error *err)
{
    uint64_t tables = 0, properties = 0, first[2];
    char name[WK_SPOOL_NAME];
    bool found = false;

    st_schema_count_missing_ids(schema, &tables, &properties);
    if (job->spec->options->loosens || job->spec->options->dry_run || tables + properties == 0)
        return st_schema_derive_missing_ids(schema, err);
    (void)snprintf(name, sizeof name, "ids-%" PRIx64,
                   pf_xxh64_of(&base->schema_identity, sizeof base->schema_identity));
    PF_TRY(co_note_get(&job->runner.spool, name, 0, first, sizeof first, &found, err));
    if (!found) {
        PF_TRY(st_control_take_ids(job->runner.graph, tables, properties, pf_deadline_in_ms(CO_WAIT_MS), &first[0],
                                   &first[1], err));
        PF_TRY(co_note_put(&job->runner.spool, name, 0, first, sizeof first, NULL, err));
    }
    st_schema_assign_missing_ids(schema, first[0], first[1]);
    return SLUICE_OK;
}

static sluice_status put_evolved(const load_job *job, const st_view *base, pf_buffer *bytes, sluice_error *err)
{
    st_schema *schema = NULL;
    st_evolution steps = {0};
    sluice_status status;

    PF_GOTO(status, done, load_evolve(job->spec->options, base->schema, &schema, &steps, err));
    PF_GOTO(status, done, assign_ids(job, base, schema, err));
    for (uint32_t i = 0; i < steps.count; i++)
        if (steps.steps[i].kind == ST_STEP_ADD_TYPE)
            PF_GOTO(status, done, st_table_make_folders(job->runner.spool.volume, steps.steps[i].after->table, err));
    status = st_schema_encode(steps.count > 0 ? schema : base->schema, bytes, err);
done:
    st_evolution_free(&steps);
    st_schema_free(schema);
    return status;
}

/* One byte for each input. The tasks that stage rows have no base to ask. */
static sluice_status put_compressions(const load_job *job, st_snapshot *base, pf_buffer *bytes, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    const st_type_def *previous = NULL;
    uint8_t *settings = NULL;
    sluice_status status;

    PF_TRY(PF_NEW(settings, (size_t)job->spec->input_count + 1, err));
    for (uint32_t i = 0; i < job->spec->input_count && options->mode != CO_LOAD_DELETE; i++) {
        const st_type_def *type = st_schema_find(st_snapshot_view(base)->schema, job->spec->inputs[i].type);
        st_compression compression = options->compression;
        if (type && type == previous)
            compression = (st_compression)settings[i - 1];
        else if (type)
            PF_GOTO(status, done, st_table_compression(base, type->table, &compression, err));
        settings[i] = (uint8_t)compression;
        previous = type;
    }
    status = co_put(bytes, settings, job->spec->input_count, err);
done:
    free(settings);
    return status;
}

sluice_status load_payload_begin_edition(load_job *job, st_snapshot *snapshot, uint32_t edition, sluice_error *err)
{
    const st_view *base = st_snapshot_view(snapshot);
    const uint32_t layout = load_layout_number(job);
    pf_buffer bytes = {0};
    uint32_t number = 0;
    sluice_status status;

    PF_GOTO(status, done, co_put(&bytes, &edition, sizeof edition, err));
    if (job->given)
        PF_GOTO(status, done, co_put(&bytes, &layout, sizeof layout, err));
    PF_GOTO(status, done, put_compressions(job, snapshot, &bytes, err));
    PF_GOTO(status, done,
            job->spec->options->evolved
                ? put_evolved(job, base, &bytes, err)
                : pf_buffer_append(&bytes, &base->schema_identity, sizeof base->schema_identity, err));
    PF_GOTO(status, done, co_input_add(&job->runner, &load_payload_input, bytes.data, bytes.length, &number, err));
    status = open_payload(job, number, &(co_result){bytes.data, bytes.length}, err);
done:
    pf_buffer_free(&bytes);
    return status;
}

sluice_status load_payload_begin(load_job *job, st_snapshot *snapshot, sluice_error *err)
{
    return load_payload_begin_edition(job, snapshot, 0, err);
}

/*
 * Directories named COLUMN=VALUE (ops/input/formats/partitions.c) for which the graph has no property. A load by label adds the
 * property, and for any other load they are a doubt. --ignore-unknown drops the values of all such directories.
 */
#include "ops/input/import/import.h"
#include "store/labels/declared.h"
#include "store/labels/source.h"

/* NULL if there is no graph yet, or if it cannot be read, which the load then reports. */
static st_schema *read_schema(const imp_job *job)
{
    imp_job reader = {.call = job->call, .options = job->options};

    reader.options.branch = job->options.branch ? job->options.branch : ST_MAIN_BRANCH; /* a part names none */
    st_schema *schema = imp_read_base(&reader, NULL) == SLUICE_OK && reader.base ? st_schema_share(reader.base) : NULL;
    imp_close(&reader);
    return schema;
}

/* An import or --evolve gives a bare label a new type, unless a shared type has its rows. A shared type may also take a new label. */
bool imp_may_fill(const imp_job *job, const st_schema *schema, const char *name, const char *property)
{
    const st_type_def *named = st_schema_find(schema, imp_without_type_prefix(name));
    const bool adds_types = op_field_index(job->call->op, "plan-out") >= 0 || imp_option(job, "evolve")->given;
    const bool means_label = imp_is_label_name(name) || !adds_types;
    st_source *source = NULL;
    bool found = false;

    if (named)
        return st_type_find_property(named, property) >= 0;
    if (st_source_find(schema, name, ST_WANT_ANY, &source, NULL) != SLUICE_OK) /* the load reports that */
        return false;
    for (const st_type_def *type = schema->types; !found && type < schema->types + schema->type_count; type++) {
        const bool is_part = source && st_source_part(source, type->table);
        found = (means_label ? is_part || type->shared : is_part && type->shared) &&
                st_type_find_property(type, property) >= 0;
    }
    st_source_close(source);
    return found;
}

/* Does the binder read this input of a load, and can it give the rows more columns? */
static bool takes_new_properties(const imp_job *job, const st_schema *schema, const co_load_input *input)
{
    const bool is_plain_load = op_field_index(job->call->op, "plan-out") < 0 && !imp_option(job, "evolve")->given &&
                               !imp_option(job, "plan")->given && job->options.if_same_count == 0;
    st_source *source = NULL;

    if (!schema->open || !is_plain_load || imp_option(job, "tables")->given || job->options.mode == CO_LOAD_DELETE ||
        imp_without_type_prefix(input->type) != input->type)
        return false;
    if (st_source_find(schema, input->type, ST_WANT_ANY, &source, NULL) != SLUICE_OK) /* the load reports that */
        return false;
    const bool is_declared = source && (source->type || st_declared_table(source));
    st_source_close(source);
    return !is_declared;
}

static const char *explain_skip(const imp_job *job, bool is_known)
{
    if (is_known)
        return "are skipped because of --ignore-unknown";
    if (job->options.ignore_unknown)
        return "fill no property";
    return "fill no property; to keep their values, declare that property first";
}

static void warn_of_skip(imp_job *job, const co_load_input *input, const wk_partition *partition, bool is_known)
{
    op_warn_of_input(
        job->call, job->options.ignore_unknown ? OP_WARN_COLUMN_IGNORED : OP_WARN_PART_SKIPPED, input->path,
        imp_format(job, "the COLUMN=VALUE directories of \"%s\" %s", partition->name, explain_skip(job, is_known)));
}

sluice_status imp_adopt_partitions(imp_job *job, bool is_bound, sluice_error *err)
{
    for (uint32_t i = 0; job->base && i < job->options.input_count; i++) {
        const co_load_input *input = &job->options.inputs[i];
        if (!input->remap.partitions || !takes_new_properties(job, job->base, input))
            continue;
        IMP_EACH (const wk_partition, partition, input->remap.partitions) {
            if (imp_may_fill(job, job->base, input->type, partition->name))
                continue;
            if (is_bound && job->tables[i].format != WK_FORMAT_ARROW)
                PF_TRY(imp_add_partition(job, &job->tables[i], partition->name, partition->value, err));
            else
                warn_of_skip(job, input, partition, false);
        }
    }
    return SLUICE_OK;
}

void imp_check_partitions(imp_job *job)
{
    co_load_input *inputs = (void *)job->inputs.data, previous = {0};
    st_schema *schema = NULL;

    if (!job->options.graph_path && !job->schema_only) /* an upload: the host has the schema */
        return;
    for (uint32_t i = 0; i < job->options.input_count; i++) {
        co_load_input *input = &inputs[i];
        if (!input->remap.partitions)
            continue;
        schema = previous.type ? schema : read_schema(job);
        const bool same_type = previous.type && strcmp(previous.type, input->type) == 0;
        IMP_EACH (const wk_partition, partition, input->remap.partitions) {
            if (same_type && wk_partition_find(previous.remap.partitions, partition->name))
                continue;
            const bool known = schema && imp_may_fill(job, schema, input->type, partition->name);
            const bool is_stored = known || (schema && takes_new_properties(job, schema, input));
            if (job->options.ignore_unknown || !is_stored)
                warn_of_skip(job, input, partition, known);
        }
        previous = *input;
        if (job->options.ignore_unknown)
            input->remap.partitions = NULL;
    }
    st_schema_free(schema);
}

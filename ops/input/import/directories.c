/*
 * Decides which directories named COLUMN=VALUE (ops/input/formats/partitions.c) give their values to the rows of a load.
 *
 *   | The graph has         | A search has found the directory   | The user has spelled it out                        |
 *   |-----------------------|------------------------------------|----------------------------------------------------|
 *   | its property          | it fills that                      | it fills that                                      |
 *   | none, but may add one | it adds the property               | it adds the property, if it is directly above the  |
 *   |                       |                                    | file                                               |
 *   | none                  | a doubt                            | a doubt, if it is directly above the file          |
 *
 * Any other directory that the user has spelled out is only a part of the path.
 * Only CSV and JSON add such a property: with a plan, or in a load by label without --ignore-unknown. A name that is new to an open
 * graph counts as a label, also if --evolve makes a type of it. There is no doubt if --evolve or an import takes the column from the file.
 */
#include "ops/input/formats/partitions.h"
#include "ops/input/import/record.h"
#include "store/labels/declared.h"
#include "store/labels/source.h"
#include "store/schema/labels.h"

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

/* Is this an input of a load whose rows can get more columns, from the binder or from --evolve? */
static bool takes_new_properties(const imp_job *job, const st_schema *schema, const co_load_input *input)
{
    const bool is_plain_load = op_field_index(job->call->op, "plan-out") < 0 && !imp_option(job, "plan")->given &&
                               job->options.if_same_count == 0;
    st_source *source = NULL;

    if (!schema->open || !is_plain_load || job->options.ignore_unknown || imp_option(job, "tables")->given ||
        job->options.mode == CO_LOAD_DELETE || imp_without_type_prefix(input->type) != input->type)
        return false;
    if (st_source_find(schema, input->type, ST_WANT_ANY, &source, NULL) != SLUICE_OK) /* the load reports that */
        return false;
    const bool is_declared = source && (source->type || st_declared_table(source));
    st_source_close(source);
    return !is_declared;
}

static void warn_of_skip(imp_job *job, const co_load_input *input, const wk_partition *partition)
{
    const bool is_ignored = job->options.ignore_unknown;

    op_warn_of_input(job->call, is_ignored ? OP_WARN_COLUMN_IGNORED : OP_WARN_PART_SKIPPED, input->path,
                     imp_format(job, "the COLUMN=VALUE directories of \"%s\" fill no property%s", partition->name,
                                is_ignored ? "" : "; to keep their values, declare that property first"));
}

static bool has_column(const imp_table *table, const wk_partition *partition)
{
    return imp_column_find(table, partition->name, 0) != IMP_NONE;
}

/* Could --evolve add its property? The loader would seek that in the file if it matched the columns by position. */
static bool can_evolve(const imp_job *job, const imp_table *table, const wk_partition *partition)
{
    const bool is_positional = table->format == WK_FORMAT_CSV && table->dialect.no_header && !table->dialect.columns;

    return imp_evolves(job) && !is_positional && st_name_is_valid(partition->name, strlen(partition->name), false);
}

sluice_status imp_adopt_partitions(imp_job *job, bool is_bound, sluice_error *err)
{
    for (uint32_t i = 0; job->base && i < job->options.input_count; i++) {
        const co_load_input *input = &job->options.inputs[i];
        if (!input->remap.partitions || !takes_new_properties(job, job->base, input))
            continue;
        imp_table *table = is_bound || imp_evolves(job) ? &job->tables[i] : NULL;
        IMP_EACH (const wk_partition, partition, input->remap.partitions) {
            if (imp_may_fill(job, job->base, input->type, partition->name) || (table && has_column(table, partition)))
                continue;
            if (table && table->format != WK_FORMAT_ARROW && (is_bound || can_evolve(job, table, partition)))
                PF_TRY(imp_add_partition(job, table, partition->name, partition->value, err));
            else
                warn_of_skip(job, input, partition);
        }
    }
    return SLUICE_OK;
}

/* The name of the property that a directory fills; NULL. Names match as those of columns do, since Hive writes them in lower case. */
static const char *find_property(imp_job *job, const st_schema *schema, const char *type, const char *directory)
{
    const wk_name name = {directory, strlen(directory)};
    const char *found = NULL;

    if (imp_may_fill(job, schema, type, directory))
        return directory;
    for (const st_type_def *each = schema->types; each < schema->types + schema->type_count; each++)
        for (const st_property *own = each->properties; own < each->properties + each->property_count; own++) {
            const bool is_other = strcmp(own->name, found ? found : directory) != 0;
            if (!is_other || st_property_is_hidden(own) || !wk_is_loosely(&name, own->name) ||
                !imp_may_fill(job, schema, type, own->name))
                continue;
            if (found)
                return NULL;
            found = imp_format(job, "%s", own->name);
        }
    return found;
}

typedef struct selection {
    imp_job *job;
    st_schema *schema; /* see read_schema */
    bool has_read_schema;
    co_load_input previous;       /* as it was listed. Its directories have had their warnings */
    const wk_partition *adjacent; /* those of `previous` that were spelled out directly above the file */
    const wk_partition **last;    /* of the input at hand */
    const wk_partition *unjudged; /* likewise */
} selection;

static sluice_status keep_partition(selection *s, const wk_partition *partition, const char *name, sluice_error *err)
{
    wk_partition *kept;

    IMP_NEW(s->job, kept, 1);
    *kept = (wk_partition){NULL, name, partition->value, partition->offset};
    *s->last = kept;
    s->last = &kept->next;
    return SLUICE_OK;
}

static const char *find_filled_property(const selection *s, const co_load_input *input, const wk_partition *partition)
{
    if (!s->schema)
        return NULL;
    const char *type = input->type[0] ? input->type : imp_file_stem(s->job, input->path);
    return find_property(s->job, s->schema, type, partition->name);
}

/* JSON shows its columns only in its rows. */
static bool lists_columns(const co_load_input *input)
{
    const char *format = imp_implied_format(input);

    return wk_is_one_of(format, strlen(format), "arrow arrows feather ipc parquet pq csv tsv");
}

/* An import or --evolve makes a property of a column that the file has itself. Only the open file shows its columns. */
static bool is_judged_when_open(const imp_job *job, const co_load_input *input)
{
    const bool infers = op_field_index(job->call->op, "plan-out") >= 0 || imp_option(job, "evolve")->given;

    return infers && !imp_option(job, "plan")->given && !job->options.ignore_unknown && lists_columns(input);
}

static sluice_status postpone_judgement(selection *s, const wk_partition *partition, sluice_error *err)
{
    wk_partition *copy;

    IMP_NEW(s->job, copy, 1);
    *copy = (wk_partition){s->unjudged, partition->name, partition->value, partition->offset};
    s->unjudged = copy;
    return SLUICE_OK;
}

void imp_judge_partitions(imp_job *job)
{
    const co_load_input *warned = NULL; /* one warning is enough for the files of a type */

    if (job->exported) /* its files have all their values, wherever it was saved */
        return;
    for (const imp_table *table = job->tables; table < job->tables + job->table_count; table++) {
        const co_load_input *previous = warned, *input = &table->given;
        IMP_EACH (const wk_partition, partition, input->unjudged) {
            if (has_column(table, partition))
                continue;
            if (!previous || strcmp(previous->type, input->type) != 0 ||
                !wk_partition_find(previous->unjudged, partition->name))
                warn_of_skip(job, input, partition);
            warned = input;
        }
    }
}

/* For a directory without a property: warns that its value is dropped, unless a later step may still find a place for it. */
static sluice_status judge_unfilled(selection *s, const co_load_input *input, const wk_partition *partition,
                                    sluice_error *err)
{
    const bool has_same_type = s->previous.type && strcmp(s->previous.type, input->type) == 0;
    const bool was_listed = wk_partition_find(s->previous.remap.partitions, partition->name) ||
                            wk_partition_find(s->adjacent, partition->name);

    if (s->schema && takes_new_properties(s->job, s->schema, input))
        return SLUICE_OK;
    if (is_judged_when_open(s->job, input))
        return postpone_judgement(s, partition, err);
    if (!has_same_type || !was_listed)
        warn_of_skip(s->job, input, partition);
    return SLUICE_OK;
}

/* A delete and --infer store none. Only an import does without a graph. */
static bool stores_values(const selection *s)
{
    const imp_job *job = s->job;

    if (job->options.mode == CO_LOAD_DELETE || (job->schema_only && !job->as_loaded))
        return false;
    return s->schema || op_field_index(job->call->op, "plan-out") >= 0;
}

static sluice_status select_named(selection *s, const co_load_input *input, const wk_partition *partition,
                                  bool is_adjacent, sluice_error *err)
{
    imp_job *job = s->job;
    const char *property = find_filled_property(s, input, partition);

    if (property)
        return keep_partition(s, partition, property, err);
    if (imp_is_planned_text(job, input->path)) /* it would become a column */
        return SLUICE_OK;
    const bool may_be_property = is_adjacent && st_name_is_valid(partition->name, strlen(partition->name), false);
    if (may_be_property && stores_values(s))
        PF_TRY(judge_unfilled(s, input, partition, err));
    if (!s->schema) /* the loader passes over a directory that fills no property */
        return keep_partition(s, partition, partition->name, err);
    if (!may_be_property)
        return SLUICE_OK;
    /* --evolve may add the property for a column of the file, and a retry must still have the same directories in its digest. */
    if (imp_option(job, "evolve")->given || takes_new_properties(job, s->schema, input))
        return keep_partition(s, partition, partition->name, err);
    return SLUICE_OK;
}

static sluice_status select_found(selection *s, const co_load_input *input, const wk_partition *partition,
                                  sluice_error *err)
{
    imp_job *job = s->job;
    const char *property = find_filled_property(s, input, partition);

    if (property)
        return keep_partition(s, partition, property, err);
    if (imp_is_planned_text(job, input->path)) /* it becomes a column */
        return keep_partition(s, partition, partition->name, err);
    PF_TRY(judge_unfilled(s, input, partition, err));
    if (job->options.ignore_unknown && s->schema)
        return SLUICE_OK;
    return keep_partition(s, partition, partition->name, err);
}

static sluice_status select_partitions(selection *s, co_load_input *input, sluice_error *err)
{
    const co_load_input listed = *input;
    const wk_partition *named;
    size_t adjacent;

    PF_TRY(imp_list_named_partitions(s->job, input, &named, &adjacent, err));
    if (!named && !listed.remap.partitions)
        return SLUICE_OK;
    if (!s->has_read_schema)
        s->schema = read_schema(s->job);
    s->has_read_schema = true;
    input->remap.partitions = NULL;
    s->last = &input->remap.partitions;
    s->unjudged = NULL;
    IMP_EACH (const wk_partition, partition, named)
        PF_TRY(select_named(s, &listed, partition, partition->offset >= adjacent, err));
    IMP_EACH (const wk_partition, partition, listed.remap.partitions)
        PF_TRY(select_found(s, &listed, partition, err));
    input->unjudged = s->unjudged;
    s->previous = listed;
    while (named && named->offset < adjacent)
        named = named->next;
    s->adjacent = named;
    return SLUICE_OK;
}

sluice_status imp_check_partitions(imp_job *job, sluice_error *err)
{
    co_load_input *inputs = (void *)job->inputs.data;
    selection s = {.job = job};
    sluice_status status = SLUICE_OK;

    if (!job->options.graph_path && !job->schema_only) /* an upload: the host has the schema */
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->options.input_count && status == SLUICE_OK; i++)
        status = select_partitions(&s, &inputs[i], err);
    st_schema_free(s.schema);
    return status;
}

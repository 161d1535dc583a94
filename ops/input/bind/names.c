/*
 * What the names of a load's inputs mean (binder.h).
 *
 * In an open graph, a name that is a label means that label, with or without a colon (st_resolve_name). The exceptions are a
 * plan, the files of an export, type:NAME and --tables, which name tables.
 *
 * The table `Person` can have fewer nodes than the label. Somebody who syncs `Person` may have only that table in mind, so the
 * load is refused rather than deleting the others. The test needs no row of the input.
 * A relationship type may have no table of its name. The input then names the tables between the labels that its rows connect.
 */
#include "ops/input/bind/leader.h"
#include "ops/write/inputs.h"

const char *bind_name_of(const imp_job *job, uint32_t input)
{
    const co_load_input *given = job->tables ? &job->tables[input].given : &job->options.inputs[input];

    if (given->given_name)
        return given->given_name;
    return given->type[0] || !job->tables ? given->type : job->tables[input].stem;
}

bool bind_is_plain_load(const imp_job *job)
{
    return job->as_loaded && !imp_evolves(job);
}

bool bind_is_divided(const imp_job *job, const st_source *label)
{
    if (bind_is_plain_load(job) || !label->scope.edges || label->type || label->alias ||
        st_schema_find(label->schema, label->scope.labels[0]))
        return false;
    for (uint32_t i = 0; i < label->part_count; i++)
        if (st_type_is_declared(label->parts[i].type))
            return true;
    return false;
}

static bool names_tables(const imp_job *job)
{
    return job->entries || job->exported || imp_option(job, "tables")->given;
}

bool bind_states_table(const imp_job *job, const char *name)
{
    return names_tables(job) || imp_without_type_prefix(name) != name;
}

sluice_status bind_find_source(const imp_job *job, const st_schema *schema, const char *name, st_wanted wanted,
                               st_source **ret_source, sluice_error *err)
{
    char label[ST_LABEL_NAME_BYTES];

    if (bind_states_table(job, name))
        name = imp_without_type_prefix(name);
    else
        name = st_resolve_written_name(schema, name, wanted, label);
    return st_source_find(schema, name, wanted, ret_source, err);
}

/* ---- the rows that a label has outside the named tables ---- */

/* An import replaces the inputs of its options by those of its mappings. */
static uint32_t count_names(const imp_job *job)
{
    return job->tables ? job->table_count : job->options.input_count;
}

static bool starts_name(const imp_job *job, uint32_t input)
{
    return input == 0 || strcmp(bind_name_of(job, input), bind_name_of(job, input - 1)) != 0;
}

static bool is_named(const imp_job *job, const st_type_def *type)
{
    for (uint32_t i = 0; i < count_names(job); i++)
        if (strcmp(imp_without_type_prefix(bind_name_of(job, i)), type->name) == 0)
            return true;
    return false;
}

/* Does an input with a colon, such as :Person:Staff, ask for the rows of this table? */
static sluice_status is_named_by_labels(const imp_job *job, const st_schema *schema, const st_type_def *type,
                                        bool *ret_is, sluice_error *err)
{
    *ret_is = false;
    for (uint32_t i = 0; i < count_names(job) && !*ret_is; i++) {
        st_source *source = NULL;
        if (starts_name(job, i) && imp_is_label_name(bind_name_of(job, i)))
            PF_TRY(st_source_find(schema, bind_name_of(job, i), ST_WANT_ANY, &source, err));
        const st_part *part = source ? st_source_part(source, type->table) : NULL;
        *ret_is = part && part->whole;
        st_source_close(source);
    }
    return SLUICE_OK;
}

/* Counts the label's rows in one of its tables. */
static sluice_status count_part(st_snapshot *snapshot, const st_source *label, const st_type_def *type,
                                uint64_t *ret_rows, sluice_error *err)
{
    st_source *source = NULL;

    PF_TRY(st_source_open_scope(snapshot, &label->scope, &source, err));
    const sluice_status status = st_source_count_part(source, st_source_part(source, type->table), ret_rows, err);
    st_source_close(source);
    return status;
}

static bool is_own_table(const imp_job *job, const st_source *label, const st_type_def *type)
{
    return bind_is_divided(job, label) ? st_type_is_declared(type) : strcmp(type->name, label->scope.labels[0]) == 0;
}

static sluice_status is_table_covered(const imp_job *job, const st_source *label, const st_type_def *type,
                                      bind_need need, bool *ret_is, sluice_error *err)
{
    *ret_is = is_own_table(job, label, type) || is_named(job, type);
    if (*ret_is || need != BIND_ALWAYS)
        return SLUICE_OK;
    return is_named_by_labels(job, label->schema, type, ret_is, err);
}

/* Finds a table that has rows of the label, although it has another name and no input names it. NULL if there is none. */
static sluice_status find_unnamed_table(const imp_job *job, st_snapshot *snapshot, const st_source *label,
                                        bind_need need, const st_type_def **ret_type, sluice_error *err)
{
    *ret_type = NULL;
    for (uint32_t i = 0; i < label->part_count && !*ret_type; i++) {
        const st_type_def *type = label->parts[i].type;
        uint64_t rows = 0;
        bool is_covered = false;
        PF_TRY(is_table_covered(job, label, type, need, &is_covered, err));
        if (!is_covered)
            PF_TRY(count_part(snapshot, label, type, &rows, err));
        if (rows > 0)
            *ret_type = type;
    }
    return SLUICE_OK;
}

/* Has the table of the label's name a row that has lost the label? */
static sluice_status has_unlabelled_row(st_snapshot *snapshot, const st_source *label, bool *ret_has, sluice_error *err)
{
    const st_type_def *type = st_schema_find(label->schema, label->scope.labels[0]);
    uint64_t labelled = 0, all = 0;

    const st_part *part = type ? st_source_part(label, type->table) : NULL;
    if (part && !part->whole) {
        PF_TRY(count_part(snapshot, label, type, &labelled, err));
        PF_TRY(st_snapshot_count(snapshot, type, &all, err));
    }
    *ret_has = labelled != all;
    return SLUICE_OK;
}

static sluice_status compare_with_table(const imp_job *job, st_snapshot *snapshot, const st_source *label,
                                        bool *ret_equals, sluice_error *err)
{
    const st_type_def *type = st_declared_table(label), *unnamed = NULL;
    const co_load_mode mode = job->options.mode;
    bool has_unlabelled = false;

    if (!type || (bind_is_plain_load(job) && !st_sole_table(label)))
        return SLUICE_OK;
    if (mode == CO_LOAD_OVERWRITE && st_type_stores_labels(type)) /* a label keeps the other labels of its nodes */
        return SLUICE_OK;
    PF_TRY(find_unnamed_table(job, snapshot, label, BIND_NEVER, &unnamed, err));
    if (!unnamed && mode != CO_LOAD_INSERT)
        PF_TRY(has_unlabelled_row(snapshot, label, &has_unlabelled, err));
    *ret_equals = !unnamed && !has_unlabelled;
    return SLUICE_OK;
}

sluice_status bind_equals_table(const imp_job *job, st_snapshot *snapshot, const char *name, bool *ret_equals,
                                sluice_error *err)
{
    st_source *label = NULL;

    *ret_equals = false;
    PF_TRY(bind_find_source(job, st_snapshot_view(snapshot)->schema, name, ST_WANT_ANY, &label, err));
    const sluice_status status = label ? compare_with_table(job, snapshot, label, ret_equals, err) : SLUICE_OK;
    st_source_close(label);
    return status;
}

/* ---- the refusal ---- */

static sluice_status refuse_name(const imp_job *job, const char *name, const st_source *label, const st_type_def *other,
                                 bind_need need, sluice_error *err)
{
    const char *own = label->scope.labels[0];
    const char *open = label->scope.edges ? "[:" : ":", *close = label->scope.edges ? "]" : "";

    (void)pf_fail_private(err, SLUICE_USAGE, "a label has rows in a table that no input names",
                          "%s also has rows in the table %s, which no input names", name, other->name);
    if (job->options.if_same_count > 0)
        pf_hint(err, "a conditional update names tables: add an input %s=FILE, or add --tables to update only %s",
                other->name, own);
    else if (need == BIND_NEVER)
        pf_hint(err, "to cover those rows too, load %s%s%s=FILE in a command of its own; to keep them, add --tables",
                open, own, close);
    else
        pf_hint(err, "write %s%s%s=FILE to delete those rows too if the input lacks them; to keep them, add --tables",
                open, own, close);
    return SLUICE_USAGE;
}

static sluice_status check_label(const imp_job *job, st_snapshot *base, const char *name, const st_source *label,
                                 bind_need need, sluice_error *err)
{
    const st_type_def *other = NULL;
    bool has_unlabelled = false;

    PF_TRY(find_unnamed_table(job, base, label, need, &other, err));
    if (other)
        return refuse_name(job, name, label, other, need, err);
    if (need == BIND_NEVER && job->options.if_same_count == 0)
        PF_TRY(has_unlabelled_row(base, label, &has_unlabelled, err));
    if (!has_unlabelled)
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_USAGE, "a table has rows without its label",
                          "the table of %s also has nodes that have lost that label", name);
    pf_hint(err, "to spare them, load :%s=FILE in a command of its own; to cover them too, add --tables",
            label->scope.labels[0]);
    return SLUICE_USAGE;
}

sluice_status bind_check_table(const imp_job *job, const char *name, const st_source *source, sluice_error *err)
{
    const char *own = imp_without_type_prefix(name);
    const bool deletes = job->options.mode == CO_LOAD_SYNC || job->options.mode == CO_LOAD_OVERWRITE;

    if (!source || source->type || source->alias || imp_is_label_name(own) || !job->base->open ||
        (own == name && !(deletes && imp_option(job, "tables")->given)))
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_USAGE, "a name that must mean a table is only a label",
                          "%s is a label, but there is no table of that name", own);
    pf_hint(err, "write %s%s%s=FILE to cover the whole label, or name one of its tables",
            source->scope.edges ? "[:" : ":", own, source->scope.edges ? "]" : "");
    return SLUICE_USAGE;
}

/* The label that the name means, if it has a table that could be taken for it. Otherwise NULL. */
static sluice_status find_label(const imp_job *job, const st_schema *schema, const char *name, st_source **ret_label,
                                sluice_error *err)
{
    char spelling[ST_LABEL_NAME_BYTES];
    st_source *label = NULL;

    *ret_label = NULL;
    PF_TRY(st_source_find(schema, st_resolve_name(schema, name, ST_WANT_ANY, spelling), ST_WANT_ANY, &label, err));
    const bool is_one_label = label && !label->type && !label->alias && label->scope.count == 1;
    if (is_one_label && (st_schema_find(schema, label->scope.labels[0]) || bind_is_divided(job, label)))
        *ret_label = label;
    else
        st_source_close(label);
    return SLUICE_OK;
}

/* With a colon, the user has asked for the whole label, which only the binder can reach. */
static sluice_status check_name(const imp_job *job, st_snapshot *base, const char *name, bind_need need,
                                sluice_error *err)
{
    st_source *label = NULL;

    if (imp_is_label_name(name) && need != BIND_NEVER)
        return SLUICE_OK;
    PF_TRY(find_label(job, st_snapshot_view(base)->schema, name, &label, err));
    const sluice_status status = label ? check_label(job, base, name, label, need, err) : SLUICE_OK;
    st_source_close(label);
    return status;
}

static bool must_cover_labels(const imp_job *job, const st_schema *schema)
{
    const co_load_options *options = &job->options;

    return schema && schema->open && !names_tables(job) &&
           (options->mode == CO_LOAD_SYNC || options->mode == CO_LOAD_OVERWRITE || options->if_same_count > 0);
}

sluice_status bind_check_covered(const imp_job *job, st_snapshot *base, bind_need need, sluice_error *err)
{
    if (!must_cover_labels(job, st_snapshot_view(base)->schema))
        return SLUICE_OK;
    for (uint32_t i = 0; i < count_names(job); i++)
        if (starts_name(job, i))
            PF_TRY(check_name(job, base, bind_name_of(job, i), need, err));
    return SLUICE_OK;
}

sluice_status bind_check_unfilled(const bind_state *binder, const bind_unfilled *unfilled, st_snapshot *base,
                                  sluice_error *err)
{
    const imp_job *job = binder->request->job;
    const bind_input *input = &binder->inputs[unfilled->input];
    const st_source *label = input->source;
    const st_type_def *type = st_schema_find_table(binder->base, unfilled->table);
    bool is_covered = false;
    uint64_t rows = 0;

    PF_TRY(is_table_covered(job, label, type, BIND_ALWAYS, &is_covered, err));
    if (!is_covered)
        PF_TRY(count_part(base, label, type, &rows, err));
    if (rows == 0)
        return SLUICE_OK;
    const st_type_def *filled = st_schema_find_table(binder->base, unfilled->filled);
    (void)refuse_name(job, input->name, label, type, BIND_ALWAYS, err);
    pf_hint(err, "write [:%s]=FILE to delete those rows; to keep them, %s", input->name,
            filled ? imp_format(binder->job, "write %s=FILE", filled->name) : "choose another name");
    return SLUICE_USAGE;
}

sluice_status bind_check_names(imp_job *job, bind_need need, sluice_error *err)
{
    st_snapshot *snapshot = NULL;

    if (!must_cover_labels(job, job->base))
        return SLUICE_OK;
    PF_TRY(imp_snapshot(job, &snapshot, err));
    const sluice_status status = bind_check_covered(job, snapshot, need, err);
    st_snapshot_close(snapshot); /* each plan reads those rows again */
    return status;
}

/* ---- other writers ---- */

static sluice_status check_plan(void *job, st_graph *graph, st_snapshot *base, sluice_error *err)
{
    (void)graph;
    return bind_check_covered(job, base, BIND_NEVER, err);
}

/* A new table, or a table's first other label, changes the schema, which every plan reads. */
static sluice_status read_part(const imp_job *job, const st_source *label, const st_part *part, co_read_set *reads,
                               sluice_error *err)
{
    const st_type_def *type = part->type;

    if (!is_own_table(job, label, type) && !is_named(job, type))
        return co_read_set_add(reads, &(co_read){CO_READ_WHOLE_TABLE, {.table = type->table}}, err);
    if (part->whole)
        return SLUICE_OK;
    return co_read_set_add(reads, &(co_read){CO_READ_ROW, {.table = type->table, .whole = true}}, err);
}

static sluice_status declare_reads(void *job, const st_schema *schema, co_read_set *reads, sluice_error *err)
{
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; i < count_names(job) && status == SLUICE_OK; i++) {
        st_source *label = NULL;
        if (starts_name(job, i))
            PF_TRY(find_label(job, schema, bind_name_of(job, i), &label, err));
        for (uint32_t at = 0; label && at < label->part_count && status == SLUICE_OK; at++)
            status = read_part(job, label, &label->parts[at], reads, err);
        st_source_close(label);
    }
    return status;
}

sluice_status bind_guard_names(imp_job *job, sluice_error *err)
{
    co_load_reads *coverage;

    if (!must_cover_labels(job, job->base) || job->options.if_same_count > 0) /* that deletes nothing */
        return SLUICE_OK;
    IMP_NEW(job, coverage, 1);
    *coverage = (co_load_reads){check_plan, declare_reads, .context = job};
    job->options.coverage = coverage;
    return SLUICE_OK;
}

/*
 * Compares the decisions of inference with the record of earlier imports (import/record.h), and warns where a file now means
 * something else. It changes no decision, and says nothing about a choice that the request states.
 */
#include "ops/input/import/recall.h"
#include "ops/input/import/record.h"
#include "ops/input/import/repeated.h"
#include "ops/input/passes/stored.h"

typedef struct comparison {
    imp_inference *in;
    imp_job *job;
    const imp_source *source;
    const imp_table *table;
    const imp_reading *earlier;
} comparison;

static sluice_status warn(const comparison *c, const char *text, sluice_error *err)
{
    return imp_add_finding(c->in, OP_WARN_READING_CHANGED, imp_format(c->job, "%s: %s", c->table->given.path, text),
                           err);
}

/* ---- endpoints ---- */

static const char *endpoints_flag(const comparison *c, const imp_group *group, const char *from, const char *to)
{
    char word[PF_WORD_BYTES];

    return imp_format(c->job, "--endpoints %s",
                      pf_word(word, imp_format(c->job, "%s=:%s,:%s", group->type->name, from, to)));
}

/* The record names no columns if their names gave the direction. Release 0.5.0 recorded none for JSON either. */
static sluice_status compare_unnamed_endpoints(const comparison *c, const imp_group *group, const char *now,
                                               const char *flags, sluice_error *err)
{
    const imp_reading *earlier = c->earlier;
    const bool is_json = strncmp(earlier->format, "json", 4) == 0 || c->table->json;

    if (imp_has_named_endpoints(group) || earlier->was_planned || earlier->dialect.no_header ||
        !imp_stored_edges(c->job, group->type->name))
        return SLUICE_OK;
    if (earlier->padding == IMP_PADDING_UNKNOWN && is_json) {
        if (group->pairs->ends[0] != group->pairs->ends[1]) /* another order makes another type */
            return SLUICE_OK;
        return imp_add_finding(
            c->in, OP_WARN_ENDPOINTS_UNRECORDED,
            imp_format(c->job,
                       "%s: %s, and an earlier release did not record which columns it used; state the "
                       "direction with %s",
                       c->table->given.path, now, flags),
            err);
    }
    if (!earlier->type || !earlier->type->edge || c->source->group_count > 1)
        return SLUICE_OK;
    return warn(
        c,
        imp_format(c->job, "%s, but before, the names of the columns gave the direction; state it with %s", now, flags),
        err);
}

static sluice_status compare_endpoints(const comparison *c, const imp_group *group, sluice_error *err)
{
    imp_job *job = c->job;
    const imp_stored_endpoints *before = imp_find_endpoint_columns(c->earlier, group->type->name);
    const char *from = imp_column_name(job, c->table, group->ends[0]),
               *to = imp_column_name(job, c->table, group->ends[1]);
    const char *now = imp_format(job, "the edges %s lead from column %s to %s", group->type->name, from, to);

    if (imp_states_endpoint_columns(job, group->type->name) || imp_states_endpoint_columns(job, c->table->stem) ||
        group->rows == 0)
        return SLUICE_OK;
    const char *either =
        imp_format(job, "%s or %s", endpoints_flag(c, group, from, to), endpoints_flag(c, group, to, from));
    if (!before)
        return compare_unnamed_endpoints(c, group, now, either, err);
    uint32_t ends[2];
    imp_match_endpoints(c->table, before->columns, ends);
    const char *both = imp_format(job, "%s, but before from %s to %s", now, before->columns[0], before->columns[1]);
    if (memcmp(ends, group->ends, sizeof ends) == 0)
        return SLUICE_OK;
    const bool has_stated_names =
        c->job->options.dialect.columns || (c->table->dialect.columns && c->earlier->has_stated_no_header);
    if (imp_has_named_endpoints(group) && has_stated_names)
        return SLUICE_OK;
    return warn(c, imp_format(job, "%s; state the direction with %s", both, either), err);
}

/* ---- the type ---- */

/* The same file would fill a new type beside the one that has its earlier rows. */
static sluice_status compare_type(const comparison *c, const imp_group *group, sluice_error *err)
{
    imp_job *job = c->job;
    const st_type_def *before = c->earlier->type;
    const char *name = group->pairs ? group->pairs->name : group->type->name;
    char word[PF_WORD_BYTES];

    if (!before || !before->edge || group->rows == 0 || c->source->group_count > 1 || st_schema_find(job->base, name) ||
        imp_is_stated(job, "endpoints", group->type->name) || imp_is_stated(job, "key", group->type->name))
        return SLUICE_OK;
    IMP_EACH (const imp_pair, pair, group->pairs)
        if (strcmp(pair->name, before->name) == 0)
            return SLUICE_OK;
    const st_type_def *types = imp_recalled_record(job)->schema->types;
    const char *choice =
        imp_format(job, "%s=%s:COLUMN,%s:COLUMN", group->type->name, types[before->from].name, types[before->to].name);
    return warn(
        c,
        imp_format(job,
                   "its rows make the new type %s, but before they were the edges %s from %s to %s; to add them "
                   "there, add --endpoints %s",
                   name, before->name, types[before->from].name, types[before->to].name, pf_word(word, choice)),
        err);
}

/* ---- the file ---- */

static sluice_status compare_header(const comparison *c, sluice_error *err)
{
    const wk_dialect *dialect = &c->table->dialect;

    if (c->table->format != WK_FORMAT_CSV || !dialect->no_header || dialect->columns ||
        c->job->options.dialect.no_header || c->earlier->dialect.no_header || c->earlier->was_planned)
        return SLUICE_OK;
    return warn(c,
                "it has no header row, so its columns are taken by position, but before they were taken by name; "
                "name them with --no-header --columns A,B",
                err);
}

/* Without names, a new column may be the first as well as the last. */
static sluice_status compare_width(const comparison *c, const imp_group *group, sluice_error *err)
{
    const wk_dialect *dialect = &c->table->dialect;
    const st_type_def *before = c->earlier->type;

    if (c->table->format != WK_FORMAT_CSV || !dialect->no_header || dialect->columns ||
        !c->earlier->dialect.no_header || !before)
        return SLUICE_OK;
    for (uint32_t i = 0; i < c->table->count; i++) {
        const imp_property *property = group->fields[i].property;
        if (property && imp_is_stored(property) && st_type_find_property(before, property->name) < 0)
            return warn(c,
                        imp_format(c->job,
                                   "it has %u columns, which is more than before, and they are taken by position; name "
                                   "them with --no-header --columns A,B",
                                   c->table->count),
                        err);
    }
    return SLUICE_OK;
}

static sluice_status compare_repeats(const comparison *c, sluice_error *err)
{
    const char *text;

    PF_TRY(imp_compare_repeats(c->job, c->table, &text, err));
    return text ? warn(c, text, err) : SLUICE_OK;
}

static sluice_status compare_label(const comparison *c, sluice_error *err)
{
    const char *label = c->earlier->label;

    if (!label || c->table->row == 0 || c->job->choices.label || imp_match_column(c->table, label) != IMP_NONE)
        return SLUICE_OK;
    return warn(c,
                imp_format(c->job,
                           "it lacks the column %s, which gave each row its type before; if that has another name "
                           "now, add --label COLUMN",
                           label),
                err);
}

static sluice_status compare_source(const comparison *c, sluice_error *err)
{
    PF_TRY(compare_header(c, err));
    PF_TRY(compare_label(c, err));
    for (uint32_t i = 0; i < c->source->group_count; i++) {
        const imp_group *group = c->source->groups[i];
        if (group->edge)
            PF_TRY(compare_endpoints(c, group, err));
        PF_TRY(compare_type(c, group, err));
        PF_TRY(compare_width(c, group, err));
    }
    return SLUICE_OK;
}

/* ---- a file without a record ---- */

#define SAMPLED_ROWS    200u
#define GENERIC_COLUMNS 3u /* so many are often the same in unrelated files, such as id, name and url */

typedef struct row_sample { /* the columns by which the first rows of a file are sought in a stored type */
    imp_job *job;
    const char *property; /* beside the key of nodes; or NULL */
    uint32_t columns[ST_KEY_MEMBERS_MAX + 1], count;
    st_type types[ST_KEY_MEMBERS_MAX + 1];
    uint32_t set;
    uint64_t rows, stored;
} row_sample;

static bool add_column(row_sample *sample, uint32_t column, const st_property *property)
{
    if (column == IMP_NONE || st_property_is_hidden(property))
        return false;
    sample->columns[sample->count] = column;
    sample->types[sample->count++] = property->type;
    return true;
}

/* Chooses the endpoints of edges, or the key of nodes. Unrelated types often have the same integer keys, so those get a second
 * column, if possible one of text. False if the file lacks such columns. */
static bool choose_columns(const comparison *c, const st_type_def *type, row_sample *sample)
{
    const st_type_def *types = imp_recalled_record(c->job)->schema->types;
    const st_property *second = NULL;

    for (int end = 0; type->edge && end < 2; end++) {
        const st_type_def *node = &types[end ? type->to : type->from];
        if (node->key_count != 1 ||
            !add_column(sample, c->source->groups[0]->ends[end], &node->properties[node->key[0]]))
            return false;
    }
    for (uint32_t i = 0; !type->edge && i < type->key_count; i++) {
        const st_property *member = &type->properties[type->key[i]];
        if (!add_column(sample, imp_match_column(c->table, member->name), member))
            return false;
    }
    if (type->edge || type->key_count != 1 || sample->types[0] == ST_STRING)
        return sample->count > 0;
    for (const st_property *own = type->properties; own < type->properties + type->property_count; own++) {
        const bool is_better =
            own->type == ST_STRING ? !second || second->type != ST_STRING : !second && own->type == ST_INT64;
        if (is_better && own != &type->properties[type->key[0]] && imp_match_column(c->table, own->name) != IMP_NONE)
            second = own;
    }
    if (second && add_column(sample, imp_match_column(c->table, second->name), second))
        sample->property = second->name;
    return true;
}

static sluice_status collect_stored(imp_job *job, void *sample, const imp_stored_row *row, sluice_error *err)
{
    for (uint32_t i = 0; i < row->count; i++)
        if (st_column_is_null(&row->columns[i], row->row))
            return SLUICE_OK;
    PF_TRY(imp_key_of_stored(job, row->columns, row->count, row->row, err));
    return imp_collect(job, &(imp_mention){.key = imp_key_digest(job, ((const row_sample *)sample)->set)}, err);
}

static sluice_status seek_row(void *context, imp_table *table, sluice_error *err)
{
    row_sample *sample = context;

    sample->job->key.length = 0;
    for (uint32_t i = 0; i < sample->count; i++) {
        if (!imp_has_value(table, sample->columns[i]))
            return SLUICE_OK;
        PF_TRY(imp_key_append(sample->job, &table->cells[sample->columns[i]], sample->types[i], err));
    }
    sample->rows++;
    sample->stored += imp_key_find(sample->job, sample->set) != NULL;
    return SLUICE_OK;
}

/* Does the type have a quarter of the file's first rows? The answer is also yes if they cannot be compared. */
static sluice_status may_have_rows(const comparison *c, const st_type_def *type, bool *ret_may, sluice_error *err)
{
    imp_job *job = c->job;
    row_sample sample = {job, .set = ++job->sets};

    *ret_may = true;
    if (!type || !choose_columns(c, type, &sample))
        return SLUICE_OK;
    imp_stored stored = {type->name, sample.property, IMP_FOR_ADVICE, collect_stored, .combiner.context = &sample};
    PF_TRY(imp_stored_open(job, &stored, err));
    stored.is_probed = false;
    PF_TRY(imp_stored_scan(job, &stored, err));
    PF_TRY(imp_scan_run(&(imp_scan){job, c->source->table, SAMPLED_ROWS, seek_row, .context = &sample}, err));
    *ret_may = 4 * sample.stored >= sample.rows;
    return SLUICE_OK;
}

/* How well the file fits the reading of another name; 0 if it is no renamed file. Most of its columns must be the same, and either
 * the mode expects stored rows, or the file's name contains the type's. Unrelated files show that too. So it must also have
 * stored rows, unless all its columns are the same, and they or its name are specific. */
static sluice_status rate_fit(const comparison *c, const imp_reading *reading, uint32_t *ret_fit, sluice_error *err)
{
    const char *name = imp_reading_name(reading);
    const bool has_name = strcasestr(c->table->stem, name + (name[0] == ':'));
    uint32_t shared = 0;

    *ret_fit = 0;
    for (uint32_t i = 0; i < c->table->count; i++)
        shared += imp_is_remembered_column(c->job, reading, c->table, i);
    if (2 * shared <= c->table->count || (!has_name && c->job->options.mode == CO_LOAD_INSERT))
        return SLUICE_OK;
    bool is_renamed = shared == c->table->count && (has_name || shared > GENERIC_COLUMNS);
    if (!is_renamed)
        PF_TRY(may_have_rows(c, reading->type, &is_renamed, err));
    if (is_renamed)
        *ret_fit = 2 * shared + has_name;
    return SLUICE_OK;
}

/* A renamed file would become a new type, while the old one keeps its rows. */
static sluice_status check_new_name(const comparison *c, sluice_error *err)
{
    imp_job *job = c->job;
    const imp_record *record = imp_recalled_record(job);
    const char *path = c->table->given.path;
    const imp_reading *best = NULL;
    uint32_t best_fit = 0;
    char words[2][PF_WORD_BYTES];

    if (c->table->given.type[0] || c->source->group_count == 0 || imp_is_stated(job, "key", c->table->stem) ||
        imp_is_stated(job, "endpoints", c->table->stem))
        return SLUICE_OK;
    const imp_group *first = c->source->groups[0];
    if (first->type->known || (first->edge && imp_stored_edges(job, first->type->name)))
        return SLUICE_OK;
    for (const imp_reading *idle = record->readings.items; idle < record->readings.items + record->readings.count;
         idle++) {
        const bool is_same_kind = !idle->type || idle->type->edge == first->edge;
        uint32_t fit = 0;
        if (is_same_kind && imp_reading_name(idle) && !imp_is_reading_in_use(job, idle))
            PF_TRY(rate_fit(c, idle, &fit, err));
        if (fit > best_fit) {
            best = idle;
            best_fit = fit;
        }
    }
    if (!best)
        return SLUICE_OK;
    const char *name = imp_reading_name(best);
    return imp_add_finding(
        c->in, OP_WARN_FILE_UNKNOWN,
        imp_format(job,
                   "%s: no earlier import has read a file of this name; if it has the rows of %s, which has no input, "
                   "write %s, and for a new type %s",
                   path, name, pf_word(words[0], imp_format(job, "%s=%s", name, path)),
                   pf_word(words[1], imp_format(job, "%s=%s", first->type->name, path))),
        err);
}

sluice_status imp_compare_with_record(imp_inference *in, sluice_error *err)
{
    imp_job *job = in->job;

    if (!imp_recalled_record(job) || job->as_loaded ||
        job->repeats) /* the record may be that of the first attempt, or a later one */
        return SLUICE_OK;
    for (const imp_source *source = in->sources; source < in->sources + job->table_count; source++) {
        const comparison c = {in, job, source, source->table, imp_recalled_reading(job, source->table)};
        PF_TRY(compare_repeats(&c, err));
        if (c.earlier)
            PF_TRY(compare_source(&c, err));
        else if (!imp_option(job, "no-as-before")->given)
            PF_TRY(check_new_name(&c, err));
    }
    return SLUICE_OK;
}

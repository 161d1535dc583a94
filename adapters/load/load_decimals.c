/* See load_decimals.h. The text of a note is the bits of a guess, in decimal. */
#include "adapters/load/load_decimals.h"
#include "adapters/load/load_supplied.h"
#include "coord/read_set/rule_reads.h"
#include "store/schema/guess.h"
#include "store/schema/labels.h"
#include "worker/ingest/chunk_decimals.h"
#include "worker/ingest/guard.h"

/* ---- earlier loads ---- */

sluice_status co_load_update_guesses(const st_view *view, st_schema *schema, sluice_error *err)
{
    st_notes notes;
    const sluice_status status = st_notes_read(view, NULL, &notes, err);

    for (st_type_def *type = schema->types; status == SLUICE_OK && type < schema->types + schema->type_count; type++)
        for (st_property *own = type->properties; own < type->properties + type->property_count; own++)
            if (own->guess)
                own->guess = st_notes_find_guess(&notes, type, own);
    st_notes_free(&notes);
    return status;
}

typedef struct judging {
    load_job *job;
    const st_schema *schema;
    co_write *write;
    bool has_notes; /* they are read only for a load that has floats */
    st_notes notes;
} judging;

static bool share_label(const st_type_def *one, const st_type_def *other)
{
    for (uint32_t i = 0; one->edge == other->edge && i < st_type_label_count(one); i++)
        if (st_type_has_label(other, st_type_label(one, i)))
            return true;
    return one->table == other->table;
}

static uint32_t keep_most_decimals(st_guess guess)
{
    const uint32_t decimals = st_guessed_decimals(guess);

    return decimals ? UINT32_C(1) << (31 - __builtin_clz(decimals)) : 0;
}

/* The rows of a label may lie in several types. Each is taken as it was before the load, which may widen the property. */
static wk_digits find_earlier(const judging *j, const st_type_def *type, const char *name, wk_digits given)
{
    const st_schema *base = st_snapshot_view(j->write->base)->schema;
    const co_load_options *options = j->job->spec->options;
    st_guess first = 0, guess = 0;

    for (const st_type_def *other = base->types; other < base->types + base->type_count; other++) {
        const int at = share_label(type, other) ? st_type_find_property(other, name) : -1;
        if (at < 0 || !st_type_is_number(other->properties[at].type))
            continue;
        first |= other->properties[at].guess;
        guess |= st_notes_find_guess(&j->notes, other, &other->properties[at]);
    }
    const bool replaces_rows = (options->mode == CO_LOAD_SYNC || options->mode == CO_LOAD_OVERWRITE) && !options->where;
    if (replaces_rows && given.decimals == keep_most_decimals(first))
        return (wk_digits){0};
    if (replaces_rows)
        return (wk_digits){.decimals = keep_most_decimals(guess)};
    return (wk_digits){st_guessed_decimals(guess), .has_zeros = guess & ST_GUESS_ZEROS};
}

/* ---- this load ---- */

static void add_digits(wk_digits *digits, wk_digits more)
{
    digits->decimals |= more.decimals;
    digits->has_zeros |= more.has_zeros;
    digits->has_comma |= more.has_comma;
}

/* `digits` has an item for each property. Returns the name under which the type's rows were given. */
static const char *collect_digits(const load_job *job, const st_type_def *type, wk_digits *digits)
{
    const char *name = type->name;

    for (uint32_t i = 0; i < job->catalogue.count; i++)
        if (job->catalogue.items[i].table == type->table)
            wk_collect_decimals(&job->catalogue.items[i], digits, type->property_count);
    for (uint32_t i = 0; job->layout && i < job->spec->input_count; i++) {
        const co_load_input *input = &job->spec->options->inputs[i];
        if (input->route->table != type->table || input->route->records == 0)
            continue;
        name = load_supplied_label(job, i);
        for (const co_load_column *column = input->columns; column < input->columns + input->column_count; column++) {
            const int at = column->digits.decimals ? st_type_find_property(type, column->property) : -1;
            if (at >= 0)
                add_digits(&digits[at], column->digits);
        }
    }
    return name;
}

static sluice_status refuse(const char *owner, const char *property, wk_digits given, sluice_error *err)
{
    const int length = (int)strcspn(owner, "]");
    const char *cause = given.has_zeros ? "some value would lose its trailing zeros as float64, although others have"
                                        : "earlier values have lost their trailing zeros as float64, and these have";

    pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a column would lose its trailing zeros",
                    "%.*s.%s: %s more or fewer decimals, so 1.10 and 1.1 would be equal", length, owner, property,
                    cause);
    pf_hint(err, "make the property a string with `schema apply`; if it is a number, add --type '%.*s.%s=float64%s'",
            length, owner, property, given.has_comma ? "{decimal:comma}" : "");
    return SLUICE_CONSTRAINT_TYPE;
}

/* If one load brings the first trailing zeros and a concurrent one other decimals, the later one must be judged again. */
static sluice_status exclude_rivals(co_write *write, const char *property, st_guess gained, sluice_error *err)
{
    const uint64_t zeros = pf_xxh64_of(property, strlen(property)), decimals = ~zeros;

    if (gained & ST_GUESS_ZEROS)
        PF_TRY(co_exclude_fact(&write->reads, &write->delta.changes, zeros, decimals, err));
    if (st_guessed_decimals(gained))
        PF_TRY(co_exclude_fact(&write->reads, &write->delta.changes, decimals, zeros, err));
    return SLUICE_OK;
}

static sluice_status judge_property(judging *j, const st_type_def *type, const char *owner, const st_property *property,
                                    wk_digits given, sluice_error *err)
{
    char text[8];

    if (!j->has_notes)
        PF_TRY(st_notes_read(st_snapshot_view(j->write->base), NULL, &j->notes, err));
    j->has_notes = true;
    wk_digits all = find_earlier(j, type, property->name, given);
    add_digits(&all, given);
    if (all.has_zeros && wk_may_be_versions(all.decimals))
        return refuse(owner, property->name, given, err);
    const bool has_even_zeros = all.has_zeros && __builtin_popcount(all.decimals) == 1;
    const st_guess guess = (st_guess)(st_make_guess(all.decimals) | (has_even_zeros ? ST_GUESS_ZEROS : 0));
    const st_guess known = st_notes_find_guess(&j->notes, type, property) & (st_guess)~ST_GUESS_UNITS;
    const bool is_measured = st_guessed_decimals(known) >> ST_MANY_DECIMALS;
    /* A sync may respell the values without changing a row. */
    const bool respells = j->job->spec->options->mode == CO_LOAD_SYNC && guess & ~known;
    const bool may_write = (j->write->delta.edit_count > 0 || respells) && !j->job->spec->options->dry_run;
    if (guess == known || is_measured || !may_write)
        return SLUICE_OK;
    PF_TRY(exclude_rivals(j->write, property->name, guess & ~known, err));
    (void)snprintf(text, sizeof text, "%u", guess & ~ST_GUESSED);
    return st_notes_put(&j->write->delta, &(st_note){type->table, property->id, ST_NOTE_DECIMALS, text}, err);
}

static sluice_status judge_type(judging *j, const st_type_def *type, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    wk_digits *digits;

    PF_TRY(PF_NEW(digits, (size_t)type->property_count + 1, err));
    const char *owner = collect_digits(j->job, type, digits);
    /* A new property has its id only in the schema of the commit. */
    const st_type_def *committed = st_schema_find(j->schema, type->name);
    for (uint32_t i = 0; committed && i < type->property_count && status == SLUICE_OK; i++) {
        const int at = digits[i].decimals ? st_type_find_property(committed, type->properties[i].name) : -1;
        if (at >= 0)
            status = judge_property(j, committed, owner, &committed->properties[at], digits[i], err);
    }
    free(digits);
    return status;
}

static bool may_have_floats(const load_job *job, const st_type_def *type)
{
    for (uint32_t i = 0; i < job->catalogue.count; i++)
        if (job->catalogue.items[i].table == type->table && job->catalogue.items[i].decimals[0])
            return true;
    return job->layout != NULL;
}

sluice_status load_decimals_judge(load_job *job, const st_schema *schema, co_write *write, sluice_error *err)
{
    const st_schema *staged = job->wide ? schema : job->payload.schema; /* a wide load stages no rows */
    judging j = {job, schema, .write = write};
    sluice_status status = SLUICE_OK;

    if (job->spec->options->mode == CO_LOAD_DELETE)
        return SLUICE_OK;
    for (uint32_t i = 0; i < staged->type_count && status == SLUICE_OK; i++)
        if (may_have_floats(job, &staged->types[i]))
            status = judge_type(&j, &staged->types[i], err);
    st_notes_free(&j.notes);
    return status;
}

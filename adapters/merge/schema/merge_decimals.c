/*
 * The warning about a guessed property (store/schema/guess.h) to which the files of one branch have given 1.10, and those of the
 * other 1.1; or $5 and €5. On one branch, the later of those loads would have been refused.
 */
#include "adapters/merge/schema/merge_schema.h"
#include "store/schema/guess.h"
#include "store/state/notes.h"
#include "worker/ingest/guard.h"

enum { BASE, OURS, THEIRS, SIDES };

typedef struct side {
    const st_view *view;
    st_notes notes;
} side;

/* By name, since both branches may have added the property. */
static st_guess find_guess(const side *of, const char *type_name, const char *property)
{
    const st_type_def *type = st_schema_find(of->view->schema, type_name);
    const int at = type ? st_type_find_property(type, property) : -1;

    return at < 0 ? 0 : st_notes_find_guess(&of->notes, type, &type->properties[at]);
}

static sluice_status compare_guesses(const side sides[SIDES], const st_type_def *type, const st_property *property,
                                     ad_warnings *warnings, sluice_error *err)
{
    const st_guess base = find_guess(&sides[BASE], type->name, property->name);
    const st_guess ours = find_guess(&sides[OURS], type->name, property->name);
    const st_guess theirs = find_guess(&sides[THEIRS], type->name, property->name);
    const st_guess both = ours | theirs;

    if (__builtin_popcount(both & ST_GUESS_UNITS) > 1)
        return ad_warn(warnings, AD_WARN_SPELLING_LOST, err,
                       "the files of the two branches gave %s.%s different units, so $5 and €5 would be equal",
                       type->name, property->name);
    if (ours == base || theirs == base || !(both & ST_GUESS_ZEROS) || !wk_may_be_versions(st_guessed_decimals(both)))
        return SLUICE_OK;
    return ad_warn(warnings, AD_WARN_SPELLING_LOST, err,
                   "%s.%s has lost trailing zeros on one branch, and has more or fewer decimals on the other, so 1.10 "
                   "and 1.1 would be equal",
                   type->name, property->name);
}

sluice_status mrg_warn_of_decimals(mrg_job *job, sluice_error *err)
{
    side sides[SIDES] = {[BASE].view = st_snapshot_view(job->bases[0].snapshot),
                         [OURS].view = st_snapshot_view(job->write->base),
                         [THEIRS].view = st_snapshot_view(job->source.snapshot)};
    const st_schema *schema = sides[OURS].view->schema;
    sluice_status status = SLUICE_OK;

    for (side *each = sides; each < sides + SIDES; each++)
        PF_GOTO(status, done, st_notes_read(each->view, NULL, &each->notes, err));
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        for (const st_property *own = type->properties; own < type->properties + type->property_count; own++)
            if (st_type_is_number(own->type))
                PF_GOTO(status, done, compare_guesses(sides, type, own, &job->result->remaining, err));
done:
    for (side *each = sides; each < sides + SIDES; each++)
        st_notes_free(&each->notes);
    return status;
}

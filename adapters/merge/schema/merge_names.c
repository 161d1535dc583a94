/*
 * The warning about names that both branches have given to terms of RDF, but to different ones (docs/internals/format.md
 * "Notes"). Their rows merge under that one name, and the target's note stays.
 */
#include "adapters/merge/schema/merge_schema.h"
#include "store/state/notes.h"
#include <string.h>

#define KEY_HEAD "rdf:" /* and a letter for the role */

static sluice_status compare_names(const st_notes *ours, const st_notes *theirs, ad_warnings *warnings,
                                   sluice_error *err)
{
    const st_note *first = NULL;
    size_t count = 0;

    for (size_t i = 0; i < ours->count; i++) {
        const st_note *note = &ours->items[i], *other = st_notes_find(theirs, note);
        if (other && strncmp(note->key, KEY_HEAD, strlen(KEY_HEAD)) == 0 && note->key[strlen(KEY_HEAD)] &&
            strcmp(note->text, other->text) != 0 && count++ == 0)
            first = note;
    }
    if (!first)
        return SLUICE_OK;
    return ad_warn(warnings, AD_WARN_TERMS_UNITED, err,
                   "the merge mixes different terms of RDF under one name (%zu in all): %s is %s in the "
                   "target, but %s in the source; an import of all files with --mode sync separates them",
                   count, first->key + strlen(KEY_HEAD) + 1, first->text, st_notes_find(theirs, first)->text);
}

sluice_status mrg_warn_of_names(mrg_job *job, sluice_error *err)
{
    st_notes ours = {0}, theirs = {0};
    sluice_status status;

    PF_GOTO(status, done, st_notes_read(st_snapshot_view(job->write->base), NULL, &ours, err));
    PF_GOTO(status, done, st_notes_read(st_snapshot_view(job->source.snapshot), NULL, &theirs, err));
    status = compare_names(&ours, &theirs, &job->result->remaining, err);
done:
    st_notes_free(&ours);
    st_notes_free(&theirs);
    return status;
}

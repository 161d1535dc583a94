/*
 * A branch's notes: short texts that writers keep about its types and properties, such as how an import read their files.
 *
 * A note has a subject and a key. The subject is a property, a type or the branch, by id, so a note survives a rename. The
 * notes are the name of a tombstoned table entry without files (docs/internals/format.md "Notes"). Every release copies such an
 * entry from state to state, so notes follow branches, backups and gc.
 *
 * A commit changes notes by a *patch*, which ends its trailer (trailer.h). A patch has the form of the notes themselves, and an
 * empty text removes a note. It is applied to the head under the publish lock, so patches never conflict: of two texts for one
 * note, the later commit's stays.
 *
 * Invariants:
 *   1. No note is read whose subject the schema lacks. A change of schema removes it, unless an older release made that change.
 *   2. A commit with a patch is alone in its generation, since the state between two commits is computed from edits only.
 *
 * Crash rule: an armed write stores its patch beside its plan (coord/commit/plan.h), so recovery publishes both.
 */
#ifndef STORE_STATE_NOTES_H
#define STORE_STATE_NOTES_H

#include "platform/array.h"
#include "store/state/apply.h"

#define ST_NOTES_TABLE   (UINT64_C(1) << 42) /* above the ids of types and of rules */
#define ST_NOTES_FORMAT  "sluice-notes/1"
#define ST_NOTE_DECIMALS "decimals" /* the key under which a load renews the guess of a number (store/schema/guess.h) */
#define ST_NOTE_LINK     "link"     /* the key under which an import records the edges of a column */
#define ST_NOTE_COLUMNS  "columns-" /* begins the keys under which a load lists the columns of a file */
#define ST_NOTE_LAST_SYNC ST_NOTE_COLUMNS "last-" /* likewise, of all files of a type's last sync */

typedef struct st_note {
    uint64_t table, property; /* 0: the note is about the branch, or about the entire type */
    const char *key;          /* not empty, without white space */
    const char *text;         /* one line of UTF-8 */
} st_note;

typedef struct st_notes { /* ascending by subject and key. A zeroed one is empty */
    st_note *items;
    size_t count, capacity;
    char *storage; /* of the keys and texts */
} st_notes;

/* The notes of a state. With `schema`, as they would be if the state changed to that schema; NULL: under its own. The caller
 * frees them, also on failure. */
sluice_status st_notes_read(const st_view *view, const st_schema *schema, st_notes *ret_notes, sluice_error *err);
void st_notes_free(st_notes *notes);
const st_note *st_notes_find(const st_notes *notes, const st_note *like); /* by subject and key; NULL */
/* That of the property's note, or else its own. */
st_guess st_notes_find_guess(const st_notes *notes, const st_type_def *type, const st_property *property);

/* Adds a note to the delta's patch, or with an empty text its removal. Of two for one note, the later counts. */
sluice_status st_notes_put(st_delta *delta, const st_note *note, sluice_error *err);
bool st_delta_changes_notes(const st_delta *delta);
/* Does it change a note that no load writes, but only an import or `imports forget`? */
bool st_delta_changes_imports(const st_delta *delta);

/* Patches the notes of `ours` with what has changed from `base` to `theirs`. Where both have changed a note, ours stays,
 * but two lists of a file's columns are united.
 * `schema` is that of the result. With base == ours, the result has their notes. */
sluice_status st_notes_merge(const st_view *base, const st_view *ours, const st_view *theirs, const st_schema *schema,
                             st_delta *delta, sluice_error *err);
/* Patches the notes of `base` so that under `schema` they equal `text`, which has the stored form. */
sluice_status st_notes_replace(const st_view *base, const st_schema *schema, const char *text, size_t length,
                               st_delta *delta, sluice_error *err);

/* For the builder of a generation: carries the notes among the entries from one schema to the other, and applies the patch. */
sluice_status st_notes_apply(st_entries *entries, const st_schema *older, const st_schema *newer, const st_delta *delta,
                             bool *ret_changed, sluice_error *err);

#endif

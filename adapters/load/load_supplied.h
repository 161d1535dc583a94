/*
 * The properties that a file has given to a type, so that a later sync notices when one has vanished (worker/load/keep.h).
 *
 * They are a note (store/state/notes.h) for each type and origin, which the load's own commit writes. The origin is a number that
 * the caller derives from the file's name (co_load_supplied).
 *
 *   | the load                                                 | its note                                     |
 *   | a sync or an overwrite of all rows                       | lists the properties anew                    |
 *   | any other                                                | is created, or gains the properties          |
 *
 * An input without a note may still have supplied properties if it has no name, or if its note has made room for another. So the type's
 * last sync of all rows has a note too, whatever its inputs were, and a sync compares such an input with that.
 *
 * Nothing shows that two inputs without a name have the same source. So they are noted only if they give all rows of the type: they
 * replace those, or are the first.
 *
 * A note has the id of each property beside its name, so it still means the property after a rename.
 *
 * Invariants:
 *   1. A load that changes no row changes a note only if --keep has settled a vanished property, or if it is a sync of a type whose
 *      rows were loaded without notes, as release 0.6.0 did.
 *   2. A load that creates notes leaves a type those of at most 8 files, and a shared type those of 256.
 */
#ifndef ADAPTERS_LOAD_LOAD_SUPPLIED_H
#define ADAPTERS_LOAD_LOAD_SUPPLIED_H

#include "adapters/load/load_job.h"
#include "store/state/notes.h"

typedef PF_ARRAY(const char *) load_name_list;

extern const char co_load_labels_name[]; /* under which co_load_supplied lists a column of labels */

bool co_load_is_columns_note(const st_note *note, uint64_t table); /* is it such a note of this type? */

uint64_t load_supplied_origin(const load_job *job, uint32_t input);
/* What tells the notes of one origin apart in a shared type: the input's name from its first label on, or "". */
const char *load_supplied_label(const load_job *job, uint32_t input);
/* Appends what the earlier inputs of this origin and label gave to the type. The arena gets the list and its names. */
sluice_status co_load_find_supplied(uint64_t origin, const char *label, const st_type_def *type, const st_notes *notes,
                                    pf_arena *arena, load_name_list *names, bool *ret_is_known, sluice_error *err);
/* Likewise for an input that has no note, and for one note of the type. */
sluice_status co_load_find_presumed(uint64_t origin, const char *label, const st_type_def *type, const st_notes *notes,
                                    pf_arena *arena, load_name_list *names, sluice_error *err);
sluice_status co_load_list_noted(const st_note *note, const st_type_def *type, pf_arena *arena, load_name_list *names,
                                 sluice_error *err);
/* The present name of the property that some file last gave under a name that the type now lacks; NULL. */
const char *co_load_find_renamed(const st_type_def *type, const st_notes *notes, const char *former);
/* Writes a note, and sorts the names. They and the key may come from an export, so they are checked. */
sluice_status co_load_put_supplied(const char *key, const st_type_def *type, load_name_list *names, st_delta *delta,
                                   sluice_error *err);
/* Adds the notes that change to a complete plan, which will have this schema. */
sluice_status load_supplied_note(load_job *job, const st_schema *schema, co_write *write, sluice_error *err);

#endif

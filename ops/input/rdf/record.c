/*
 * What the names of a graph stand for, so that later imports of RDF keep them (rdf.h).
 *
 * Each name is a note (store/state/notes.h) about the type of the nodes. Its key is "rdf:", the role and the name. Its text is
 * that of the term, without the role. The notes commit with the rows, and disappear with the type.
 *
 * Invariant: one import leaves at most RDF_TERMS_MAX of them. Beyond that, one that replaces all rows forgets the unused names.
 */
#include "ops/input/import/record.h"
#include "ops/input/passes/stored.h"
#include "ops/input/rdf/triples.h"
#include <stdio.h>

#define KEY_HEAD "rdf:"

static bool is_name(const st_note *note, uint64_t table)
{
    const size_t head = strlen(KEY_HEAD);

    if (note->table != table || strncmp(note->key, KEY_HEAD, head) != 0)
        return false;
    const char role = note->key[head];
    return (role == RDF_LABEL || role == RDF_PROPERTY || role == RDF_RELATIONSHIP) &&
           st_name_is_valid(note->key + head + 1, strlen(note->key + head + 1), false);
}

static const char *name_in(const st_note *note)
{
    return note->key + strlen(KEY_HEAD) + 1;
}

static uint64_t hash_in(const st_note *note)
{
    const size_t length = strcspn(note->text, "\t");
    const char *qualifier = note->text + length + strspn(note->text + length, "\t@^");

    return rdf_hash_term((rdf_role)note->key[strlen(KEY_HEAD)], (wk_name){note->text, length},
                         (wk_name){qualifier, strlen(qualifier)});
}

/* ---- before the names are chosen ---- */

/* A merge may have given a term two names, of which the first counts. */
static sluice_status recall_name(rdf_import *import, const st_note *note, sluice_error *err)
{
    const uint64_t hash = hash_in(note);
    size_t at = pf_number_map_find(&import->by_hash, hash);

    if (at == PF_NO_POSITION) {
        const char *text = pf_arena_format(&import->arena, "%c%s", note->key[strlen(KEY_HEAD)], note->text);
        at = import->terms.count;
        PF_TRY(PF_ARRAY_PUSH(&import->terms, err, (rdf_term){.text = text, .hash = hash}));
        PF_TRY(pf_number_map_add(&import->by_hash, hash, at, err));
    }
    rdf_term *term = &import->terms.items[at];
    if (!term->is_known)
        term->name = pf_arena_copy(&import->arena, name_in(note), strlen(name_in(note)));
    term->is_known = true;
    return import->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

bool rdf_replaces_all(const rdf_import *import)
{
    return imp_replaces_types(import->job) && import->job->options.keep_count == 0;
}

static sluice_status check_count(rdf_import *import, sluice_error *err)
{
    import->forgets_names = import->terms.count > RDF_TERMS_MAX;
    if (!import->forgets_names || rdf_replaces_all(import))
        return SLUICE_OK;
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "the graph would have more than %u classes and predicates", RDF_TERMS_MAX);
    pf_hint(err, "an import of all files with --mode sync forgets those that are no longer used");
    return SLUICE_RESOURCE_LIMIT;
}

sluice_status rdf_recall_names(rdf_import *import, const st_notes *notes, uint64_t table, sluice_error *err)
{
    for (size_t i = 0; i < notes->count; i++)
        if (is_name(&notes->items[i], table))
            PF_TRY(recall_name(import, &notes->items[i], err));
    return check_count(import, err);
}

sluice_status rdf_recall(rdf_import *import, rdf_recall_fn *recall, sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    st_notes notes = {0};

    if (!import->job->base)
        return recall(import, &notes, 0, err);
    PF_TRY(imp_snapshot(import->job, &snapshot, err));
    const st_type_def *nodes = st_schema_find(st_snapshot_view(snapshot)->schema, RDF_NODE_TYPE);
    sluice_status status = nodes ? st_notes_read(st_snapshot_view(snapshot), NULL, &notes, err) : SLUICE_OK;
    if (status == SLUICE_OK)
        status = recall(import, &notes, nodes ? nodes->table : 0, err);
    st_notes_free(&notes);
    imp_close_unread(snapshot);
    return status;
}

/* ---- in the commit ---- */

sluice_status rdf_fail_renamed(sluice_error *err)
{
    pf_fail(err, SLUICE_READ_SET_CHANGED, "another import of RDF has chosen other names meanwhile");
    pf_hint(err, "run it again");
    return SLUICE_READ_SET_CHANGED;
}

static sluice_status review_note(const rdf_import *import, st_note note, st_delta *delta, sluice_error *err)
{
    const size_t at = pf_number_map_find(&import->by_hash, hash_in(&note));
    const rdf_term *term = at == PF_NO_POSITION ? NULL : &import->terms.items[at];

    /* A sync or overwrite empties only the relationship types that it knew. Planned again, it covers this new one too. */
    if (!term && note.key[strlen(KEY_HEAD)] == RDF_RELATIONSHIP && imp_replaces_types(import->job))
        return rdf_fail_renamed(err);
    if (!term)
        return SLUICE_OK;
    if (!term->is_known && !term->was_displaced && strcmp(term->name, name_in(&note)) != 0)
        return rdf_fail_renamed(err);
    note.text = "";
    return (import->forgets_names && term->triples == 0) || term->was_displaced ? st_notes_put(delta, &note, err)
                                                                                : SLUICE_OK;
}

static sluice_status record_name(const rdf_term *term, uint64_t table, const st_notes *notes, st_delta *delta,
                                 sluice_error *err)
{
    char key[IMP_NAME_BYTES];
    const st_note note = {.table = table, .key = key, .text = term->text + 1};

    (void)snprintf(key, sizeof key, KEY_HEAD "%c%s", term->text[0], term->name);
    const st_note *stored = st_notes_find(notes, &note);
    if (!stored)
        return st_notes_put(delta, &note, err);
    return strcmp(stored->text, note.text) == 0 ? SLUICE_OK : rdf_fail_renamed(err);
}

sluice_status rdf_record_names(void *context, const st_view *base, const st_schema *schema, st_delta *delta,
                               sluice_error *err)
{
    const rdf_import *import = context;
    const st_type_def *nodes = st_schema_find(schema, RDF_NODE_TYPE);
    st_notes notes = {0};

    PF_ALWAYS(nodes);
    sluice_status status = st_notes_read(base, schema, &notes, err);
    for (size_t i = 0; i < notes.count && status == SLUICE_OK; i++)
        if (is_name(&notes.items[i], nodes->table))
            status = review_note(import, notes.items[i], delta, err);
    for (size_t i = 0; i < import->terms.count && status == SLUICE_OK; i++)
        if (import->terms.items[i].triples > 0)
            status = record_name(&import->terms.items[i], nodes->table, &notes, delta, err);
    if (status == SLUICE_OK)
        status = rdf_record_scopes(import, &notes, nodes->table, delta, err);
    st_notes_free(&notes);
    PF_TRY(status);
    return imp_remember_mapped(import->job, base, schema, delta, err); /* --format and --encoding, for later imports */
}

/*
 * The scopes of blank nodes (triples.h). A label means something only in its file, so the key of a blank node ends with a number
 * for that file, its *scope*.
 *
 * A new file's scope is its digest, so importing it again finds the same nodes. An import that replaces all rows lets a changed
 * file keep the scope of its earlier version. That joins no nodes of different files, since none of the earlier triples remain.
 *
 * For that, each file with blank nodes has a note (store/state/notes.h) about the type of the nodes. Only the first import and
 * those that replace all rows write them.
 *
 * Invariants:
 *   1. The files of one import have different scopes.
 *   2. An import that keeps rows uses a noted scope only for a file with the noted digest.
 *   3. An import leaves at most NOTES_MAX of these notes.
 */
#include "ops/input/import/record.h"
#include "ops/input/rdf/triples.h"
#include <inttypes.h>
#include <stdio.h>

#define KEY_HEAD  "rdf-file:"
#define NOTES_MAX 1024u

typedef struct noted_file {
    uint64_t scope, digest, name; /* the last is imp_file_hash */
    bool is_taken;
} noted_file;

typedef PF_ARRAY(noted_file) noted_files;

static bool read_note(const st_note *note, uint64_t table, noted_file *ret_file)
{
    *ret_file = (noted_file){0};
    return note->table == table && strncmp(note->key, KEY_HEAD, strlen(KEY_HEAD)) == 0 &&
           /* NOLINTNEXTLINE(bugprone-unchecked-string-to-number-conversion): 16 digits cannot overflow */
           sscanf(note->text, "%16" SCNx64 " %16" SCNx64 " %16" SCNx64, &ret_file->scope, &ret_file->digest,
                  &ret_file->name) == 3;
}

/* ---- before the load ---- */

static sluice_status read_noted_files(const st_notes *notes, uint64_t table, noted_files *files, pf_number_map *scopes,
                                      sluice_error *err)
{
    noted_file file;

    for (size_t i = 0; i < notes->count; i++) {
        /* A merge may have noted a scope twice. */
        if (!read_note(&notes->items[i], table, &file) || pf_number_map_find(scopes, file.scope) != PF_NO_POSITION)
            continue;
        PF_TRY(PF_ARRAY_PUSH(files, err, file));
        PF_TRY(pf_number_map_add(scopes, file.scope, 0, err));
    }
    return SLUICE_OK;
}

/* Gives each file without a scope that of the first unused note with its digest, or its name. Returns how many got one. */
static size_t reuse_scopes(rdf_import *import, noted_files *noted, bool by_name)
{
    size_t count = 0;

    for (rdf_file *file = import->files; file < import->files + import->job->table_count; file++)
        for (size_t i = 0; file->digest && !file->scope && i < noted->count; i++) {
            noted_file *earlier = &noted->items[i];
            if (earlier->is_taken || (by_name ? earlier->name != file->name : earlier->digest != file->digest))
                continue;
            earlier->is_taken = true;
            file->scope = earlier->scope;
            count++;
        }
    return count;
}

static sluice_status choose_scopes(rdf_import *import, noted_files *noted, pf_number_map *taken, sluice_error *err)
{
    imp_job *job = import->job;
    size_t files = 0;

    for (uint32_t i = 0; i < job->table_count; i++) {
        files += import->files[i].digest != 0;
        import->files[i].name = import->files[i].digest ? imp_file_hash(job, job->tables[i].given.path) : 0;
    }
    const size_t unchanged = reuse_scopes(import, noted, false);
    if (rdf_replaces_all(import))
        (void)reuse_scopes(import, noted, true);
    import->notes_scopes =
        (unchanged < files || unchanged < noted->count) && (noted->count == 0 || imp_replaces_types(job));
    for (rdf_file *file = import->files; file < import->files + job->table_count; file++) {
        if (!file->digest || file->scope)
            continue;
        /* Two files with the same triples still have their own blank nodes. */
        for (file->scope = file->digest; pf_number_map_find(taken, file->scope) != PF_NO_POSITION;)
            file->scope++;
        PF_TRY(pf_number_map_add(taken, file->scope, 0, err));
    }
    return SLUICE_OK;
}

sluice_status rdf_choose_scopes(rdf_import *import, const st_notes *notes, uint64_t table, sluice_error *err)
{
    noted_files noted = {0};
    pf_number_map taken = {0};

    sluice_status status = read_noted_files(notes, table, &noted, &taken, err);
    if (status == SLUICE_OK)
        status = choose_scopes(import, &noted, &taken, err);
    free(noted.items);
    pf_number_map_free(&taken);
    return status;
}

/* ---- in the commit ---- */

/* Another import may have given one of the scopes to other triples, since they were chosen. */
static sluice_status check_scope(const rdf_import *import, const noted_file *noted, sluice_error *err)
{
    for (const rdf_file *file = import->files; file < import->files + import->job->table_count; file++)
        if (file->digest && file->scope == noted->scope && file->digest != noted->digest)
            return rdf_fail_renamed(err);
    return SLUICE_OK;
}

sluice_status rdf_record_scopes(const rdf_import *import, const st_notes *notes, uint64_t table, st_delta *delta,
                                sluice_error *err)
{
    char key[sizeof KEY_HEAD + 8], text[3 * 17];
    noted_file noted;
    unsigned count = 0;

    for (size_t i = 0; i < notes->count; i++) {
        if (!read_note(&notes->items[i], table, &noted))
            continue;
        if (!rdf_replaces_all(import))
            PF_TRY(check_scope(import, &noted, err));
        if (import->notes_scopes)
            PF_TRY(st_notes_put(delta, &(st_note){.table = table, .key = notes->items[i].key, .text = ""}, err));
    }
    for (uint32_t i = 0; import->notes_scopes && i < import->job->table_count && count < NOTES_MAX; i++) {
        const rdf_file *file = &import->files[i];
        if (!file->digest)
            continue;
        (void)snprintf(key, sizeof key, KEY_HEAD "%04x", count++);
        (void)snprintf(text, sizeof text, "%016" PRIx64 " %016" PRIx64 " %016" PRIx64, file->scope, file->digest,
                       file->name);
        PF_TRY(st_notes_put(delta, &(st_note){.table = table, .key = key, .text = text}, err));
    }
    return SLUICE_OK;
}

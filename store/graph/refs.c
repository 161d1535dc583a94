/*
 * Branch refs: refs/<SHA-256 of the name>.json says which incarnation a name stands for, and is the only authority that
 * a branch exists (docs/internals/protocol.md "Branch control").
 *
 * A ref is created exclusively (rename without replace) and never changed; a removed and re-created branch has another
 * incarnation. Whoever relies on a name for writing syncs refs/ first, because its maker may have died before it did;
 * that is needed once per incarnation and handle, and never for main, whose ref was durable before the graph existed.
 */
#include "store/graph/internal.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/join.h"
#include "platform/reason.h"
#include "platform/sabotage.h"
#include "store/format/document.h"
#include "store/format/fields.h"
#include "store/graph/ref_check.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REF_MAX  4096u
#define FEW_REFS 64u /* are listed in any order */

void st_ref_file_name(const char *name, char ret_name[80])
{
    char text[PF_SHA256_TEXT];
    pf_sha256 digest = pf_sha256_of(name, strlen(name));
    pf_sha256_text(&digest, text);
    (void)snprintf(ret_name, 80, "%s.json", text);
}

typedef struct ref_document {
    char name[256];
    uint64_t incarnation;
} ref_document;

static const st_field ref_fields[] = {
    ST_FIELD_FORMAT("sluice-ref/1"),
    ST_FIELD_TEXT(ref_document, name, "name", .valid = st_branch_name_is_valid),
    ST_FIELD_U64(ref_document, incarnation, "incarnation", .min = 1),
    {0},
};

sluice_status st_ref_encode(const char *name, uint64_t incarnation, pf_buffer *buffer, sluice_error *err)
{
    ref_document ref = {.incarnation = incarnation};
    PF_ALWAYS(PF_JOIN(ref.name, sizeof ref.name, name));
    return st_fields_encode(ref_fields, &ref, buffer, err);
}

static sluice_status read_ref(pf_volume *volume, const char *file_name, ref_document *ret_ref, sluice_error *err)
{
    char path[96], expected[80];
    pf_buffer bytes = {0};

    *ret_ref = (ref_document){0};
    (void)snprintf(path, sizeof(path), ST_REFS_FOLDER "/%s", file_name);
    sluice_status status = st_document_read(volume, path, REF_MAX, &bytes, err);
    if (status == SLUICE_OK)
        status = st_document_blame(path, st_fields_decode(ref_fields, bytes.data, bytes.length, ret_ref, err), err);
    pf_buffer_free(&bytes);
    PF_TRY(status);
    st_ref_file_name(ret_ref->name, expected);
    if (strcmp(expected, file_name) != 0)
        return pf_fail(err, SLUICE_CORRUPT, "refs/%s does not hold the name that it is filed under", file_name);
    return SLUICE_OK;
}

sluice_status st_ref_file_holds(st_graph *graph, const char *file_name, uint64_t incarnation, bool *ret_holds,
                                sluice_error *err)
{
    ref_document ref;
    sluice_error cause = {0};
    sluice_status status = read_ref(graph->volume, file_name, &ref, &cause);
    *ret_holds = status == SLUICE_OK && ref.incarnation == incarnation;
    if (status == SLUICE_OK || status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT ||
        status == SLUICE_UNSUPPORTED_FORMAT)
        return SLUICE_OK;
    if (err)
        *err = cause;
    return status;
}

/* read_ref, checked against control/. An incarnation never returns to a name, so a ref that reads the same before and
 * after the check was not replaced in between. */
static sluice_status read_checked_ref(st_graph *graph, const char *file_name, st_ref_evidence evidence,
                                      ref_document *ret_ref, sluice_error *err)
{
    bool agrees = false;
    for (uint64_t before = 0; !agrees; before = ret_ref->incarnation) {
        sluice_status status = read_ref(graph->volume, file_name, ret_ref, err);
        if (status == SLUICE_CORRUPT)
            st_ref_hint_at_repair(graph, file_name, err);
        PF_TRY(status);
        if (ret_ref->incarnation == before) {
            pf_fail(err, SLUICE_CORRUPT, "refs/%s is damaged: it names another branch's directory", file_name);
            pf_hint(err, ST_REF_REPAIR_HINT);
            return SLUICE_CORRUPT;
        }
        PF_TRY(st_ref_agrees(graph, ret_ref->name, ret_ref->incarnation, evidence, &agrees, err));
    }
    return SLUICE_OK;
}

void st_ref_forget(st_graph *graph)
{
    (void)pf_close(graph->ref.file, NULL); /* only read */
    free(graph->ref.name);
    graph->ref = (struct st_kept_ref){0};
}

/* A ref's file is made once, whole, and goes as a whole: while the one that we have open is the one of that name, it
 * says what it said. An open file's identity cannot come back. */
static bool ref_stands(st_graph *graph, const char *name)
{
    if (!graph->ref.name || strcmp(graph->ref.name, name) != 0)
        return false;
    if (pf_file_check_identity(graph->ref.file, NULL) == SLUICE_OK)
        return true;
    st_ref_forget(graph);
    return false;
}

/* Best effort: opened before it is read, so that it is never newer than what was read. */
static void keep_ref(st_graph *graph, const char *name, const char *file_name)
{
    char path[96];
    st_ref_forget(graph);
    (void)snprintf(path, sizeof(path), ST_REFS_FOLDER "/%s", file_name);
    graph->ref.name = strdup(name);
    if (!graph->ref.name || pf_open(graph->volume, path, PF_READ, &graph->ref.file, NULL) != SLUICE_OK)
        st_ref_forget(graph);
}

static sluice_status check_name(const char *name, sluice_error *err)
{
    if (st_branch_name_is_valid(name, strlen(name)))
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_INVALID_NAME, "invalid branch name",
                           "\"%s\" is not a branch name: 1 to 255 bytes of UTF-8, no control characters, no leading, "
                           "trailing or doubled \"/\", no \"..\"",
                           name);
}

static sluice_status no_such_branch(const char *name, sluice_error *err)
{
    return pf_fail_private_for(err, SLUICE_NOT_FOUND, PF_REASON_NO_BRANCH, "there is no such branch",
                               "there is no branch \"%s\"", name);
}

/* This incarnation's ref is durable: it need not be synced again. Without memory for the note it only is once more. */
static void note_durable(st_graph *graph, uint64_t incarnation)
{
    (void)pf_number_map_add(&graph->durable_refs, incarnation, 0, NULL);
}

/* The name may have been made by somebody who died before it was durable. */
static sluice_status make_durable(st_graph *graph, uint64_t incarnation, sluice_error *err)
{
    if (graph->access != PF_WRITE || incarnation == ST_MAIN_INCARNATION)
        return SLUICE_OK;
    if (pf_number_map_find(&graph->durable_refs, incarnation) != PF_NO_POSITION)
        return SLUICE_OK;
    if (!PF_SABOTAGE(ref_believed))
        PF_TRY(pf_sync_dir(graph->volume, ST_REFS_FOLDER, err));
    note_durable(graph, incarnation);
    return SLUICE_OK;
}

sluice_status st_ref_read(st_graph *graph, const char *name, uint64_t *ret_incarnation, sluice_error *err)
{
    char file_name[80];
    ref_document ref;
    PF_ERROR(local);

    PF_TRY(check_name(name, err));
    if (graph->cut) {
        const st_cut_ref *found = st_cut_find_ref(graph->cut, name);
        if (found)
            *ret_incarnation = found->incarnation;
        return found ? SLUICE_OK : no_such_branch(name, err);
    }
    if (ref_stands(graph, name)) {
        *ret_incarnation = graph->ref.incarnation;
        return make_durable(graph, *ret_incarnation, err);
    }
    st_ref_file_name(name, file_name);
    keep_ref(graph, name, file_name);
    sluice_status status = read_checked_ref(graph, file_name, ST_REF_BY_INDEX, &ref, &local);
    if (status == SLUICE_OK)
        graph->ref.incarnation = *ret_incarnation = ref.incarnation;
    else
        st_ref_forget(graph);
    if (status == SLUICE_NOT_FOUND) {
        /* Who removed it may have died before that was durable; a writer may rely on the absence too. */
        if (graph->access == PF_WRITE)
            PF_TRY(pf_sync_dir(graph->volume, ST_REFS_FOLDER, err));
        return no_such_branch(name, err);
    }
    if (status != SLUICE_OK) {
        if (err)
            *err = local;
        return status;
    }
    return make_durable(graph, *ret_incarnation, err);
}

sluice_status st_ref_recall(st_graph *graph, const char *name, uint64_t *ret_incarnation, sluice_error *err)
{
    if (!graph->ref.name || graph->ref.incarnation != ST_MAIN_INCARNATION || strcmp(graph->ref.name, name) != 0)
        return st_ref_read(graph, name, ret_incarnation, err);
    *ret_incarnation = ST_MAIN_INCARNATION;
    return SLUICE_OK;
}

sluice_status st_refs_sync(st_graph *graph, sluice_error *err)
{
    return pf_sync_dir(graph->volume, ST_REFS_FOLDER, err);
}

sluice_status st_ref_create(st_graph *graph, const char *name, uint64_t incarnation, sluice_error *err)
{
    char file_name[80];
    pf_buffer bytes = {0};
    uint64_t holds;
    sluice_error local = {0};
    sluice_status status;

    PF_ASSERT(incarnation > 0);
    PF_TRY(check_name(name, err));
    st_ref_file_name(name, file_name);
    PF_GOTO(status, done, st_ref_encode(name, incarnation, &bytes, err));
    status = st_document_create(graph->volume, ST_REFS_FOLDER, file_name, bytes.data, bytes.length, &local);
    if (status == SLUICE_OK) {
        note_durable(graph, incarnation);
    } else if (status == SLUICE_ALREADY_EXISTS) {
        PF_GOTO(status, done, st_ref_read(graph, name, &holds, err));
        if (holds != incarnation) {
            status = pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the branch already exists",
                                     "the branch \"%s\" already exists", name);
            pf_hint(err, "choose another name, or use the existing branch: `sluice branch list GRAPH` lists them");
            goto done;
        }
        /* Ours, from before a lost answer: incarnations are minted once. */
        PF_GOTO(status, done, pf_sync_dir(graph->volume, ST_REFS_FOLDER, err));
    } else if (err) {
        bool created = false;
        *err = local;
        if (st_ref_file_holds(graph, file_name, incarnation, &created, NULL) == SLUICE_OK && created) {
            err->committed = SLUICE_TRUE;
            err->acknowledged = SLUICE_FALSE;
        }
    }
done:
    pf_buffer_free(&bytes);
    return status;
}

sluice_status st_ref_remove(st_graph *graph, const char *name, uint64_t incarnation, sluice_error *err)
{
    char file_name[80], path[96];
    uint64_t holds;
    pf_stat stat;
    sluice_error local = {0};

    PF_TRY(st_ref_read(graph, name, &holds, err));
    if (holds != incarnation)
        return pf_fail_private(err, SLUICE_WRITE_CONFLICT, "the branch was deleted and recreated",
                               "the branch \"%s\" was deleted and recreated", name);
    st_ref_file_name(name, file_name);
    (void)snprintf(path, sizeof(path), ST_REFS_FOLDER "/%s", file_name);
    sluice_status status = pf_remove(graph->volume, path, &local);
    if (status != SLUICE_OK && pf_stat_path(graph->volume, path, &stat, NULL) != SLUICE_NOT_FOUND) {
        if (err)
            *err = local;
        return status;
    }
    status = pf_sync_dir(graph->volume, ST_REFS_FOLDER, err);
    if (status != SLUICE_OK && err) {
        err->committed = SLUICE_TRUE;
        err->acknowledged = SLUICE_FALSE;
    }
    return status;
}

/* ---- listing ---- */

typedef struct listing {
    st_graph *graph;
    st_ref_fn *each;
    st_ref_damage_fn *damaged; /* NULL: `each` is called without a name */
    void *context;
} listing;

static bool is_ref_file(const char *name)
{
    char digest[PF_SHA256_TEXT];
    pf_sha256 parsed;
    if (strlen(name) != PF_SHA256_TEXT - 1 + sizeof(".json") - 1)
        return false;
    memcpy(digest, name, PF_SHA256_TEXT - 1);
    digest[PF_SHA256_TEXT - 1] = '\0';
    return pf_sha256_parse(digest, &parsed) && strcmp(name + PF_SHA256_TEXT - 1, ".json") == 0;
}

static sluice_status list_one(const listing *list, const char *file_name, pf_kind kind, sluice_error *err)
{
    ref_document ref = {0};
    sluice_error local = {0};

    sluice_status status = kind == PF_KIND_FILE ? read_checked_ref(list->graph, file_name, ST_REF_BY_LOG, &ref, &local)
                                                : pf_fail(&local, SLUICE_CORRUPT, "it is not a file");
    if (status == SLUICE_NOT_FOUND) /* deleted meanwhile */
        return SLUICE_OK;
    if (status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT || status == SLUICE_PERMISSION)
        return list->damaged ? list->damaged(list->context, file_name, &local, err)
                             : list->each(list->context, NULL, 0, err);
    if (status != SLUICE_OK) {
        if (err)
            *err = local;
        return status;
    }
    return list->each(list->context, ref.name, ref.incarnation, err);
}

typedef struct ref_file {
    uint64_t incarnation; /* only for the order; 0: not known */
    pf_kind kind;
    char name[80];
} ref_file;
typedef PF_ARRAY(ref_file) ref_files;

static sluice_status note_file(void *context, const char *file_name, pf_kind kind, sluice_error *err)
{
    ref_files *files = context;
    ref_file file = {.kind = kind};
    if (!is_ref_file(file_name))
        return SLUICE_OK;
    PF_ALWAYS(PF_JOIN(file.name, sizeof file.name, file_name));
    return PF_ARRAY_PUSH(files, err, file);
}

/* Branches that were made one after the other need the same records of their parent, and a handle keeps only so many.
 * Each ref is read again when its turn comes. */
static void sort_oldest_first(st_graph *graph, ref_files *files)
{
    for (ref_file *file = files->items; file < files->items + files->count; file++) {
        ref_document ref;
        if (file->kind == PF_KIND_FILE && read_ref(graph->volume, file->name, &ref, NULL) == SLUICE_OK)
            file->incarnation = ref.incarnation;
    }
    pf_items_sort(files->items, files->count, sizeof *files->items, pf_compare_u64);
}

sluice_status st_ref_list(st_graph *graph, st_ref_fn *each, void *context, sluice_error *err)
{
    return st_ref_list_checked(graph, each, NULL, context, err);
}

sluice_status st_ref_list_checked(st_graph *graph, st_ref_fn *each, st_ref_damage_fn *damaged, void *context,
                                  sluice_error *err)
{
    listing list = {.graph = graph, .each = each, .damaged = damaged, .context = context};
    for (uint32_t i = 0; graph->cut && i < graph->cut->ref_count; i++)
        PF_TRY(each(context, graph->cut->refs[i].name, graph->cut->refs[i].incarnation, err));
    if (graph->cut)
        return SLUICE_OK;
    ref_files files = {0};
    sluice_status status = pf_list(graph->volume, ST_REFS_FOLDER, note_file, &files, err);
    if (status == SLUICE_OK && files.count > FEW_REFS)
        sort_oldest_first(graph, &files);
    for (size_t i = 0; status == SLUICE_OK && i < files.count; i++)
        status = list_one(&list, files.items[i].name, files.items[i].kind, err);
    PF_ARRAY_FREE(&files);
    return status;
}

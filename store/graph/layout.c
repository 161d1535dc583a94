/*
 * Which folders and files a graph has, and how they are made (docs/internals/format.md "Directory layout").
 *
 * Everything here is made before FORMAT exists, so nothing of it is a graph yet; an init that was cut short is taken up
 * again by making afresh what is made once. Unknown entries are kept, always.
 */
#include "store/graph/internal.h"

#include "platform/check.h"
#include "platform/volume/donor.h"
#include "store/format/document.h"
#include "store/format/fields.h"
#include "store/graph/remote.h"
#include "store/graph/term.h"
#include <stdio.h>
#include <string.h>

#define INFO_MAX    4096u
#define SLOTS_FIRST 4u /* of intents and of claims, that a compact graph allocates */

static const char *const folders[] = {"control", "refs",       "branches", "schema", "tables", "attempts",
                                      "locks",   "quarantine", "audit",    "cache",  "trash"};
static const char *const files[] = {ST_FORMAT_FILE, ST_FORMAT_NEW,   ST_INFO_FILE,   ST_INTENTS_FILE,
                                    ST_CLAIMS_FILE, ST_RESERVE_FILE, ST_BACKUP_FILE, ST_BACKUP_BEFORE,
                                    ST_BACKUP_NEW,  PF_LINKS_FILE,   ST_REMOTE_FILE, ST_REMOTE_NEW};
static const char *const mode_names[] = {
    [ST_MODE_OPTIMISTIC] = "optimistic", [ST_MODE_SINGLE] = "single", [ST_MODE_QUEUED] = "queued"};

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

static bool is_among(const char *name, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

bool st_layout_knows(const char *name, pf_kind kind)
{
    switch (kind) {
    case PF_KIND_FILE:
        return is_among(name, files, COUNT(files));
    case PF_KIND_FOLDER:
        return is_among(name, folders, COUNT(folders)) || strcmp(name, ST_TERMS_FOLDER) == 0 ||
               strcmp(name, "past") == 0 || strcmp(name, "derived") == 0; /* made on first use */
    case PF_KIND_OTHER:
        break;
    }
    return false;
}

/* ---- making ---- */

sluice_status st_make_file(pf_volume *volume, const char *path, const void *bytes, size_t length, sluice_error *err)
{
    pf_file *file = NULL;
    sluice_status status;

    PF_TRY(pf_create(volume, path, &file, err));
    if (length > 0)
        PF_GOTO(status, done, pf_write(file, 0, bytes, length, err));
    PF_GOTO(status, done, pf_sync(file, err));
    status = pf_close(file, err);
    file = NULL;
done:
    (void)pf_close(file, NULL);
    return status;
}

/* `size` zeros, of which those after the first `allocated` are a hole. */
static sluice_status make_zeros(pf_volume *volume, const char *path, uint64_t allocated, uint64_t size,
                                sluice_error *err)
{
    pf_file *file = NULL;
    sluice_status status;

    PF_TRY(pf_create(volume, path, &file, err));
    PF_GOTO(status, done, pf_zero_fill(file, allocated, err));
    if (allocated < size)
        PF_GOTO(status, done, pf_write(file, size - 1, "", 1, err));
    PF_GOTO(status, done, pf_sync(file, err));
    status = pf_close(file, err);
    file = NULL;
done:
    (void)pf_close(file, NULL);
    return status;
}

sluice_status st_make_zero_file(pf_volume *volume, const char *path, uint64_t size, sluice_error *err)
{
    return make_zeros(volume, path, size, size, err);
}

static sluice_status make_slots(pf_volume *volume, const char *path, uint64_t count, uint64_t size, bool compact,
                                sluice_error *err)
{
    return make_zeros(volume, path, (compact ? SLOTS_FIRST : count) * size, count * size, err);
}

static sluice_status make_folder_once(pf_volume *volume, const char *path, sluice_error *err)
{
    pf_stat stat;
    if (pf_stat_path(volume, path, &stat, NULL) == SLUICE_OK && stat.kind == PF_KIND_FOLDER)
        return SLUICE_OK;
    return pf_make_folder(volume, path, err);
}

sluice_status st_layout_make(pf_volume *volume, bool compact, sluice_error *err)
{
    pf_stat stat;
    for (size_t i = 0; i < COUNT(folders); i++)
        PF_TRY(make_folder_once(volume, folders[i], err));
    if (pf_stat_path(volume, ST_GRAPH_LOCKS, &stat, NULL) != SLUICE_OK)
        PF_TRY(st_make_file(volume, ST_GRAPH_LOCKS, NULL, 0, err));
    PF_TRY(pf_sync_dir(volume, "locks", err));
    PF_TRY(make_slots(volume, ST_INTENTS_FILE, ST_INTENT_SLOTS, (uint64_t)ST_INTENT_SLOT_SIZE, compact, err));
    PF_TRY(make_slots(volume, ST_CLAIMS_FILE, ST_CLAIM_SLOTS, ST_CLAIM_SLOT_SIZE, compact, err));
    return compact ? SLUICE_OK : st_make_zero_file(volume, ST_RESERVE_FILE, ST_RESERVE_SIZE, err);
}

/* ---- what an init left that was cut short ---- */

#define LITTER_MAX     64u /* files of one folder that an init makes, at most */
#define NAME_MAX_BYTES 256u

typedef struct litter {
    char names[LITTER_MAX][NAME_MAX_BYTES];
    size_t count;
} litter;

static sluice_status note_file(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    litter *found = context;
    if (kind != PF_KIND_FILE)
        return SLUICE_OK;
    if (found->count == LITTER_MAX || strlen(name) >= NAME_MAX_BYTES)
        return pf_fail(err, SLUICE_ALREADY_EXISTS, "the directory holds more than the files of an interrupted init");
    memcpy(found->names[found->count++], name, strlen(name) + 1);
    return SLUICE_OK;
}

/* Removes the files of one folder; a folder that is not there has none. */
static sluice_status empty_folder(pf_volume *volume, const char *folder, sluice_error *err)
{
    litter found = {.count = 0};
    char path[NAME_MAX_BYTES + 64];
    bool there = false;

    PF_TRY(pf_is_there(volume, folder, &there, err));
    if (!there)
        return SLUICE_OK;
    PF_TRY(pf_list(volume, folder, note_file, &found, err));
    for (size_t i = 0; i < found.count; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", folder, found.names[i]);
        PF_TRY(pf_remove(volume, path, err));
    }
    return SLUICE_OK;
}

static sluice_status remove_folder_if_there(pf_volume *volume, const char *path, sluice_error *err)
{
    pf_stat stat;
    return pf_stat_path(volume, path, &stat, NULL) == SLUICE_OK ? pf_remove_folder(volume, path, err) : SLUICE_OK;
}

sluice_status st_layout_clear(pf_volume *volume, sluice_error *err)
{
    static const char *const once[] = {ST_INFO_FILE, ST_INTENTS_FILE, ST_CLAIMS_FILE, ST_RESERVE_FILE};
    static const char *const made[] = {"control/log", "control", "refs", "schema"};
    char folder[64], logs[80];
    pf_stat stat;

    for (size_t i = 0; i < COUNT(once); i++)
        if (pf_stat_path(volume, once[i], &stat, NULL) == SLUICE_OK)
            PF_TRY(pf_remove(volume, once[i], err));
    for (size_t i = 0; i < COUNT(made); i++)
        PF_TRY(empty_folder(volume, made[i], err));
    st_branch_folder(ST_MAIN_INCARNATION, folder);
    (void)snprintf(logs, sizeof(logs), "%s/log", folder);
    PF_TRY(empty_folder(volume, logs, err));
    PF_TRY(empty_folder(volume, folder, err));
    PF_TRY(remove_folder_if_there(volume, logs, err));
    PF_TRY(remove_folder_if_there(volume, folder, err));
    return remove_folder_if_there(volume, "control/log", err);
}

/* ---- graph.json ---- */

static const st_field info_fields[] = {
    ST_FIELD_FORMAT("sluice-graph-info/1"),
    ST_FIELD_ID(st_graph_info, id, "id"),
    ST_FIELD_U64(st_graph_info, created_us, "created"),
    ST_FIELD_WORD(st_graph_info, mode, mode_names, "mode"),
    ST_FIELD_BOOL(st_graph_info, is_clone, "clone", .presence = ST_OPTIONAL),
    ST_FIELD_BOOL(st_graph_info, is_writable_clone, "writable", .presence = ST_OPTIONAL),
    {0},
};

sluice_status st_info_write(pf_volume *volume, const st_graph_info *info, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = st_fields_encode(info_fields, info, &bytes, err);
    if (status == SLUICE_OK)
        status = st_make_file(volume, ST_INFO_FILE, bytes.data, bytes.length, err);
    pf_buffer_free(&bytes);
    return status;
}

sluice_status st_info_read(pf_volume *volume, st_graph_info *ret_info, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = st_document_read(volume, ST_INFO_FILE, INFO_MAX, &bytes, err);
    if (status == SLUICE_NOT_FOUND) {
        status = pf_fail(err, SLUICE_CORRUPT, "the graph has no graph.json");
        pf_hint(err, "restore graph.json from a backup of this graph");
    }
    if (status == SLUICE_OK)
        status = st_document_blame(ST_INFO_FILE, st_fields_decode(info_fields, bytes.data, bytes.length, ret_info, err),
                                   err);
    pf_buffer_free(&bytes);
    return status;
}

/* See host/backup/archive.h. */
#include "host/backup/archive.h"
#include "host/disk/entry.h"
#include "platform/failpoint.h"
#include "platform/files/user_tree.h"
#include "platform/s3/s3.h"
#include "store/format/document.h"
#include "store/graph/internal.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT       "sluice-host-backup/1"
#define HEAD         "host"
#define RECORDS      "records"
#define GRAPHS       "graphs"
#define DOCUMENT_MAX (UINT32_C(64) << 20)

static const char *const states[] = {
    [HOST_NEW] = "new", [HOST_COPIED] = "copied", [HOST_REMOVED] = "removed", [HOST_DELETING] = "deleting"};

/* ---- documents ---- */

static sluice_status fetch(const host_archive *archive, const char *id, pf_buffer *text, sluice_error *err)
{
    host_entry_name key;
    pf_object_request request = {.verb = PF_OBJECT_GET, .key = host_entry_file(id, HOST_LIVE, key), .buffer = text};
    if (archive->volume)
        return host_entry_read(archive->volume, id, DOCUMENT_MAX, text, err);
    PF_TRY(pf_objects_run(archive->objects, &request, 1, err));
    return request.outcome == PF_OBJECT_DONE ? SLUICE_OK : pf_fail(err, SLUICE_NOT_FOUND, "the backup has no %s", key);
}

/* Returns `status`, that of decoding the document. */
static sluice_status blame(const char *id, sluice_status status, sluice_error *err)
{
    return status == SLUICE_CORRUPT ? pf_fail(err, status, "%s.json of the backup is damaged", id) : status;
}

static sluice_status read_document(const host_archive *archive, const char *id, cJSON **ret_document, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = fetch(archive, id, &text, err);
    if (status == SLUICE_OK)
        status = st_json_parse(text.data ? text.data : (const uint8_t *)"", text.length, ret_document, err);
    pf_buffer_free(&text);
    return status;
}

/* Ends the object that `json` has open, and frees its buffer. */
static sluice_status write_document(const host_archive *archive, const char *id, st_json *json, sluice_error *err)
{
    host_entry_name key;
    pf_buffer *text = json->buffer;
    st_json_object_end(json);
    sluice_status status = st_json_end(json, true, err);
    if (status == SLUICE_OK)
        status = archive->volume ? host_entry_write(archive->volume, id, text, err)
                                 : pf_objects_put(archive->objects, host_entry_file(id, HOST_LIVE, key), text->data,
                                                  text->length, err);
    pf_buffer_free(text);
    return status;
}

static sluice_status get_time(const cJSON *document, int64_t *ret_us, sluice_error *err)
{
    uint64_t time_us = 0;
    PF_TRY(st_json_get_u64(document, "time", &time_us, err));
    *ret_us = (int64_t)(time_us & INT64_MAX);
    return SLUICE_OK;
}

/* ---- the archive ---- */

static sluice_status read_head(host_archive *archive, sluice_error *err)
{
    cJSON *document = NULL;
    const char *configuration = NULL;
    sluice_status status;
    PF_GOTO(status, done, read_document(archive, HEAD, &document, err));
    PF_GOTO(status, done, st_json_check_format(document, FORMAT, err));
    if (st_json_field(document, "directory"))
        PF_GOTO(status, done, st_json_get_id(document, "directory", &archive->directory, err));
    PF_GOTO(status, done, get_time(document, &archive->time_us, err));
    PF_GOTO(status, done, st_json_get_text(document, "configuration", &configuration, err));
    archive->configuration = strdup(configuration);
    status = archive->configuration ? SLUICE_OK : pf_fail_memory(err);
done:
    st_json_free(document);
    return blame(HEAD, status, err);
}

static sluice_status refuse_content(sluice_error *err)
{
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the destination is not empty and holds no backup of a host");
    pf_hint(err, "choose a separate directory or prefix");
    return SLUICE_ALREADY_EXISTS;
}

static sluice_status refuse_name(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    (void)context, (void)kind;
    return st_document_is_temporary(name) || strcmp(name, "lost+found") == 0 ? SLUICE_OK : refuse_content(err);
}

static sluice_status refuse_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    (void)context;
    return *entry->key ? refuse_content(err) : SLUICE_OK; /* consoles mark a prefix with an empty key */
}

sluice_status host_archive_open(const char *path, pf_access access, host_archive *ret_archive, sluice_error *err)
{
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/')
        length--;
    *ret_archive = (host_archive){.path = strndup(path, length)};
    if (!ret_archive->path)
        return pf_fail_memory(err);
    if (pf_folder_is_missing(path) && pf_path_exists(path)) {
        pf_fail(err, access == PF_WRITE ? SLUICE_ALREADY_EXISTS : SLUICE_NOT_FOUND,
                "the place of the backup is a file");
        pf_hint(err, "move the file away, or choose a directory or an s3:// address");
        return err->code;
    }
    if (pf_is_s3_url(path))
        PF_TRY(pf_s3_open(ret_archive->path, &ret_archive->objects, err));
    else if (access == PF_WRITE && pf_folder_is_missing(path))
        PF_TRY(pf_volume_make(ret_archive->path, &ret_archive->volume, err));
    else
        PF_TRY(pf_volume_open(ret_archive->path, access, &ret_archive->volume, err));
    sluice_status status = read_head(ret_archive, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    if (access == PF_READ) {
        pf_fail_private(err, status, "there is no backup of a host", "%s holds no backup of a host", path);
        pf_hint(err, "give the destination of `sluice host backup`");
        return status;
    }
    return ret_archive->volume ? pf_list(ret_archive->volume, "", refuse_name, NULL, err)
                               : pf_objects_list(ret_archive->objects, "", refuse_object, NULL, err);
}

static sluice_status make_folder(pf_volume *volume, const char *name, sluice_error *err)
{
    bool there = false;
    PF_TRY(pf_is_there(volume, name, &there, err));
    return there ? SLUICE_OK : pf_make_folder(volume, name, err);
}

sluice_status host_archive_save(host_archive *archive, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_text(&json, "format", FORMAT);
    if (!pf_id_is_nil(&archive->directory))
        op_put_id(&json, "directory", &archive->directory);
    st_json_name(&json, "time");
    st_json_u64(&json, (uint64_t)archive->time_us);
    op_put_text(&json, "configuration", archive->configuration);
    PF_TRY(write_document(archive, HEAD, &json, err));
    if (!archive->volume)
        return SLUICE_OK;
    PF_TRY(make_folder(archive->volume, RECORDS, err));
    PF_TRY(make_folder(archive->volume, GRAPHS, err));
    PF_TRY(pf_sync_dir(archive->volume, "", err));
    return pf_volume_sync_name(archive->volume, err);
}

void host_archive_close(host_archive *archive)
{
    pf_volume_close(archive->volume);
    pf_objects_close(archive->objects);
    free(archive->path);
    free(archive->configuration);
    *archive = (host_archive){0};
}

char *host_archive_copy(const host_archive *archive, const char *key)
{
    char *path = NULL;
    return asprintf(&path, "%s/" GRAPHS "/%s", archive->path, key) < 0 ? NULL : path;
}

/* ---- records ---- */

static sluice_status add_key(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    pf_buffer *keys = context;
    char key[PF_ID_TEXT] = "";
    pf_id id;
    (void)kind;
    (void)snprintf(key, sizeof key, "%.36s", name);
    bool known = keys->length > 0 && memcmp(keys->data + keys->length - sizeof key, key, sizeof key) == 0;
    return !known && !st_document_is_temporary(name) && pf_id_parse(key, &id)
               ? pf_buffer_append(keys, key, sizeof key, err)
               : SLUICE_OK;
}

static sluice_status add_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    return add_key(context, entry->key + strlen(RECORDS "/"), PF_KIND_FILE, err);
}

sluice_status host_record_keys(host_archive *archive, pf_buffer *keys, sluice_error *err)
{
    return archive->volume ? pf_list_if_there(archive->volume, RECORDS, add_key, keys, err)
                           : pf_objects_list(archive->objects, RECORDS "/", add_object, keys, err);
}

sluice_status host_record_read(host_archive *archive, const char *key, host_record *ret_record, sluice_error *err)
{
    host_entry_name id;
    cJSON *document = NULL;
    const char *state = NULL, *entry = NULL;
    sluice_status status;
    *ret_record = (host_record){0};
    (void)snprintf(ret_record->key, sizeof ret_record->key, "%.36s", key);
    PF_GOTO(status, done, read_document(archive, host_entry_file(RECORDS "/", key, id), &document, err));
    PF_GOTO(status, done, st_json_get_text(document, "state", &state, err));
    PF_GOTO(status, done, get_time(document, &ret_record->time_us, err));
    PF_GOTO(status, done, st_json_get_bool(document, "listed", &ret_record->listed, err));
    PF_GOTO(status, done, st_json_get_text(document, "entry", &entry, err));
    while (ret_record->state < HOST_DELETING && strcmp(state, states[ret_record->state]) != 0)
        ret_record->state++;
    status = strcmp(state, states[ret_record->state]) == 0 ? pf_buffer_append_text(&ret_record->entry, entry, err)
                                                           : SLUICE_CORRUPT;
done:
    st_json_free(document);
    return blame(id, status, err);
}

sluice_status host_record_load(host_archive *archive, const char *key, host_record *ret_record,
                               host_document *ret_document, sluice_error *err)
{
    *ret_document = (host_document){0};
    PF_TRY(host_record_read(archive, key, ret_record, err));
    if (ret_record->state != HOST_COPIED && ret_record->state != HOST_REMOVED)
        return SLUICE_OK;
    return host_document_parse(key, &ret_record->entry, ret_document, err);
}

sluice_status host_record_write(host_archive *archive, const host_record *record, sluice_error *err)
{
    host_entry_name id;
    pf_buffer text = {0};
    st_json json;
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_text(&json, "state", states[record->state]);
    st_json_name(&json, "time");
    st_json_u64(&json, (uint64_t)record->time_us);
    op_put_bool(&json, "listed", record->listed);
    st_json_name(&json, "entry");
    st_json_bytes_text(&json, record->entry.length ? (const char *)record->entry.data : "", record->entry.length);
    PF_TRY(write_document(archive, host_entry_file(RECORDS "/", record->key, id), &json, err));
    return PF_FAILPOINT(HOST_BACKUP_AFTER_RECORD, err);
}

static sluice_status delete_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    return pf_objects_delete(context, entry->key, err);
}

sluice_status host_record_delete(host_archive *archive, host_record *record, sluice_error *err)
{
    host_entry_name copy, prefix, id, file;
    (void)host_entry_file(GRAPHS "/", record->key, copy);
    (void)host_entry_file(host_entry_file(RECORDS "/", record->key, id), HOST_LIVE, file);
    record->state = HOST_DELETING;
    PF_TRY(host_record_write(archive, record, err));
    PF_TRY(PF_FAILPOINT(HOST_BACKUP_BEFORE_DELETE, err));
    if (archive->volume) {
        PF_TRY(st_remove_tree(archive->volume, copy, err));
        PF_TRY(pf_sync_dir(archive->volume, GRAPHS, err));
    } else {
        PF_TRY(pf_objects_list(archive->objects, host_entry_file(copy, "/", prefix), delete_object, archive->objects,
                               err));
    }
    PF_TRY(PF_FAILPOINT(HOST_BACKUP_AFTER_DELETE, err));
    return archive->volume ? pf_remove(archive->volume, file, err) : pf_objects_delete(archive->objects, file, err);
}

/* See host/backup/archive.h. */
#include "host/backup/archive.h"
#include "host/backup/heartbeat.h"
#include "host/disk/entry.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/files/user_tree.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "store/bucket/owner.h"
#include "store/format/checksum.h"
#include "store/format/document.h"
#include "store/graph/internal.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FORMAT       "sluice-host-backup/1"
#define FORMAT_OWNED "sluice-host-backup/2"
#define LOCK         "lock"
#define WAIT_MS      30000 /* to replace a document */
#define HEAD         "host"
#define RECORDS      "records"
#define GRAPHS       "graphs"
#define DELETE_BATCH 64u
#define LARGE_HEAD   8192u /* bytes */
#define DOCUMENT_MAX (UINT32_C(64) << 20)

static const char *const states[] = {
    [HOST_NEW] = "new", [HOST_COPIED] = "copied", [HOST_REMOVED] = "removed", [HOST_DELETING] = "deleting"};

/* ---- documents ---- */

static sluice_status fetch(const host_archive *archive, const char *id, pf_buffer *text, char ret_etag[PF_ETAG_BYTES],
                           sluice_error *err)
{
    host_entry_name key;
    pf_object_request request = {.verb = PF_OBJECT_GET, .key = host_entry_file(id, HOST_LIVE, key), .buffer = text};
    if (archive->volume)
        return host_entry_read(archive->volume, id, DOCUMENT_MAX, text, err);
    PF_TRY(pf_objects_run(archive->objects, &request, 1, err));
    memcpy(ret_etag, request.etag, PF_ETAG_BYTES);
    return request.outcome == PF_OBJECT_DONE ? SLUICE_OK : pf_fail(err, SLUICE_NOT_FOUND, "the backup has no %s", key);
}

/* Returns `status`, that of decoding the document. */
static sluice_status blame(const char *id, sluice_status status, sluice_error *err)
{
    return status == SLUICE_CORRUPT ? pf_fail(err, status, "%s.json of the backup is damaged", id) : status;
}

/* A document without a checksum ends with one of these members. So damage to the checksum's name does not turn it off. */
static bool predates_checksums(const cJSON *document)
{
    static const char *const names[] = {"configuration", "release",    "entry",     "revision_term",
                                        "min_term",      "kept_until", "copy_time", "term"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const cJSON *member = st_json_field(document, names[i]);
        if (member && !member->next)
            return !st_json_field(document, "checksum");
    }
    return false;
}

/* Every reader of a document comes through here. *ret_document is NULL after a failure. */
static sluice_status parse_document(const pf_buffer *text, cJSON **ret_document, sluice_error *err)
{
    PF_TRY(st_json_parse(text->data, text->length, ret_document, err));
    if (st_checksum_is_valid(text->data, text->length) || predates_checksums(*ret_document))
        return SLUICE_OK;
    st_json_free(*ret_document);
    *ret_document = NULL;
    return pf_fail(err, SLUICE_CORRUPT, "a document of the backup does not match its checksum");
}

static sluice_status read_document(const host_archive *archive, const char *id, cJSON **ret_document, sluice_error *err)
{
    pf_buffer text = {0};
    char etag[PF_ETAG_BYTES];
    sluice_status status = fetch(archive, id, &text, etag, err);
    if (status == SLUICE_OK)
        status = parse_document(&text, ret_document, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status host_fail_taken_over(uint64_t term, sluice_error *err)
{
    pf_fail_for(err, SLUICE_FENCED, PF_REASON_OTHER_OWNER, "another host owns the backup, in term %llu",
                (unsigned long long)term);
    pf_hint(err, "follow that host with `sluice serve --config FILE --standby`; if it is lost, run `sluice host "
                 "restore --take-over`");
    return SLUICE_FENCED;
}

static void put_u64(st_json *json, const char *name, uint64_t value)
{
    st_json_name(json, name);
    st_json_u64(json, value);
}

/* Puts the members of a document's next version, except its term and checksum. `old` is NULL if it is missing or damaged. */
typedef sluice_status edit_fn(const host_archive *archive, const cJSON *old, void *context, st_json *json,
                              sluice_error *err);

static sluice_status next_version(const host_archive *archive, const pf_buffer *stored, edit_fn *edit, void *context,
                                  pf_buffer *text, sluice_error *err)
{
    cJSON *old = NULL;
    uint64_t term = 0;
    st_json json;
    sluice_status status = parse_document(stored, &old, err);
    if (st_json_field(old, "term"))
        status = st_json_get_u64(old, "term", &term, err);
    if (status != SLUICE_OK && status != SLUICE_CORRUPT)
        goto done;
    pf_error_clear(err);
    st_json_begin(&json, text);
    st_json_object(&json);
    PF_GOTO(status, done,
            term > archive->writer.term ? host_fail_taken_over(term, err) : edit(archive, old, context, &json, err));
    PF_ALWAYS(archive->writer.term >= term);
    if (archive->writer.term)
        put_u64(&json, "term", archive->writer.term);
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, true, err));
    status = st_checksum_add(text, 0, err);
done:
    st_json_free(old);
    return status;
}

/* The next try settles a lost reply, because it finds its own text. */
static sluice_status try_update(const host_archive *archive, const char *id, edit_fn *edit, void *context,
                                bool *ret_done, sluice_error *err)
{
    host_entry_name key;
    char etag[PF_ETAG_BYTES] = "";
    pf_buffer stored = {0}, text = {0};
    sluice_status status = fetch(archive, id, &stored, etag, err);
    const bool missing = status == SLUICE_NOT_FOUND;
    if (status != SLUICE_OK && !missing && status != SLUICE_CORRUPT)
        goto done;
    stored.length = status == SLUICE_OK ? stored.length : 0;
    pf_error_clear(err);
    PF_GOTO(status, done, next_version(archive, &stored, edit, context, &text, err));
    *ret_done = true;
    if (archive->volume) {
        status = host_entry_write(archive->volume, id, &text, err);
    } else if (!host_entry_equal(&stored, &text)) {
        pf_object_request put = {.verb = PF_OBJECT_PUT,
                                 .key = host_entry_file(id, HOST_LIVE, key),
                                 .bytes = text.data,
                                 .length = text.length,
                                 .if_match = missing ? NULL : etag,
                                 .if_absent = missing};
        status = pf_objects_run(archive->objects, &put, 1, err);
        *ret_done = put.outcome == PF_OBJECT_DONE;
    }
done:
    pf_buffer_free(&stored);
    pf_buffer_free(&text);
    return status;
}

static sluice_status update(const host_archive *archive, const char *id, edit_fn *edit, void *context,
                            sluice_error *err)
{
    const pf_deadline deadline = pf_deadline_in_ms(WAIT_MS);
    pf_file *lock = NULL;
    bool done = false;
    if (archive->volume)
        PF_TRY(host_lock_open(archive->volume, LOCK, &lock, err));
    sluice_status status = lock ? pf_lock(lock, host_lock_byte(id), 1, PF_LOCK_EXCLUSIVE, deadline, err) : SLUICE_OK;
    for (unsigned tries = 0; status == SLUICE_OK && !done; tries++)
        status = tries > 1 && pf_deadline_passed(deadline)
                     ? pf_fail(err, SLUICE_IO, "the store did not accept a new version of %s.json", id)
                     : try_update(archive, id, edit, context, &done, err);
    (void)pf_close(lock, NULL); /* only locked */
    return blame(id, status, err);
}

static sluice_status get_time(const cJSON *document, const char *name, int64_t *ret_us, sluice_error *err)
{
    uint64_t time_us = 0;
    PF_TRY(st_json_get_u64(document, name, &time_us, err));
    *ret_us = (int64_t)(time_us & INT64_MAX);
    return SLUICE_OK;
}

/* ---- the archive ---- */

static sluice_status decode_owner(const cJSON *document, host_archive *head, sluice_error *err)
{
    const cJSON *changes = NULL;
    PF_TRY(st_json_get_id(document, "owner", &head->owner.id, err));
    PF_TRY(st_json_get_u64(document, "term", &head->owner.term, err));
    if (st_json_field(document, "previous"))
        PF_TRY(st_json_get_u64(document, "previous", &head->owner.previous, err));
    if (st_json_field(document, "deleted"))
        PF_TRY(st_json_get_u64(document, "deleted", &head->deleted, err));
    if (st_json_field(document, "nonce"))
        PF_TRY(st_json_get_id(document, "nonce", &head->nonce, err));
    if (st_json_field(document, "heartbeat_ms"))
        PF_TRY(st_json_get_u64(document, "heartbeat_ms", &head->heartbeat_ms, err));
    if (head->heartbeat_ms > HOST_DURATION_MAX_MS)
        return SLUICE_CORRUPT;
    PF_TRY(st_json_get_id(document, "epoch", &head->changes.since.epoch, err));
    PF_TRY(st_json_get_u64(document, "since", &head->changes.since.number, err));
    PF_TRY(st_json_get_array(document, "changes", &changes, err));
    for (const cJSON *item = changes->child; item; item = item->next) {
        host_changed_key change;
        PF_TRY(st_json_get_id(item, "key", &change.key, err));
        PF_TRY(st_json_get_u64(item, "number", &change.number, err));
        PF_TRY(PF_ARRAY_PUSH(&head->changes, err, change));
    }
    return head->owner.term == 0 || head->owner.term >= INT64_MAX || pf_id_is_nil(&head->owner.id) ? SLUICE_CORRUPT
                                                                                                   : SLUICE_OK;
}

static sluice_status decode_head(const cJSON *document, host_archive *head, sluice_error *err)
{
    const char *configuration = NULL;
    const bool owned = st_json_field(document, "term") != NULL;
    head->owner = (host_owner){0};
    head->changes.count = 0;
    head->heartbeat_ms = 0;
    head->has_release = st_json_field(document, "release") != NULL;
    PF_TRY(st_json_check_format(document, owned ? FORMAT_OWNED : FORMAT, err));
    if (owned)
        PF_TRY(decode_owner(document, head, err));
    if (st_json_field(document, "directory"))
        PF_TRY(st_json_get_id(document, "directory", &head->directory, err));
    PF_TRY(get_time(document, "time", &head->time_us, err));
    PF_TRY(st_json_get_text(document, "configuration", &configuration, err));
    free(head->configuration);
    head->configuration = strdup(configuration);
    return head->configuration ? SLUICE_OK : pf_fail_memory(err);
}

/* Hosts poll host.json, which grows with the number of changed keys. So a large one is downloaded only if it has changed. */
static sluice_status fetch_head(const host_archive *archive, host_archive *head, sluice_error *err)
{
    if (archive->objects && head->head_text.length > LARGE_HEAD && *head->head_etag) {
        pf_object_request probe = {.verb = PF_OBJECT_HEAD, .key = HEAD HOST_LIVE};
        PF_TRY(pf_objects_run(archive->objects, &probe, 1, err));
        if (probe.outcome == PF_OBJECT_DONE && strcmp(probe.etag, head->head_etag) == 0)
            return SLUICE_OK;
    }
    pf_buffer_free(&head->head_text);
    return fetch(archive, HEAD, &head->head_text, head->head_etag, err);
}

static sluice_status read_head(const host_archive *archive, host_archive *head, sluice_error *err)
{
    pf_buffer *text = &head->head_text;
    cJSON *document = NULL;
    sluice_status status = fetch_head(archive, head, err);
    if (status == SLUICE_OK)
        status = parse_document(text, &document, err);
    if (status == SLUICE_OK)
        status = decode_head(document, head, err);
    if (status != SLUICE_OK)
        pf_buffer_free(text);
    st_json_free(document);
    status = blame(HEAD, status, err);
    if (status == SLUICE_CORRUPT)
        pf_hint(err, "to replace it, run `sluice host backup` on the host that wrote the backup, if that is still the "
                     "primary; else `sluice host restore --take-over` on a standby, or with an empty directory");
    return status;
}

sluice_status host_archive_refresh(host_archive *archive, sluice_error *err)
{
    if (archive->has_damaged_head) /* the swap that replaces it finds a concurrent repair */
        return SLUICE_OK;
    return read_head(archive, archive, err);
}

static bool same_owner(const host_owner *one, const host_owner *other)
{
    return one->term == other->term && pf_id_equal(&one->id, &other->id);
}

sluice_status host_archive_check_writer(const host_archive *archive, sluice_error *err)
{
    host_archive head = {0};
    sluice_status status = read_head(archive, &head, err);
    if (status == SLUICE_OK && !same_owner(&head.owner, &archive->writer))
        status = host_fail_taken_over(head.owner.term, err);
    host_archive_close(&head);
    return status;
}

/* A takeover raises the record before it reads the copy, so it gets every swap that precedes this check. */
static sluice_status check_own_record(const host_archive *archive, const pf_buffer *text, sluice_error *err)
{
    cJSON *document = NULL;
    const char *state = NULL;
    uint64_t term = 0;
    sluice_status status;
    PF_TRY(parse_document(text, &document, err));
    PF_GOTO(status, done, st_json_get_u64(document, "term", &term, err));
    PF_GOTO(status, done, st_json_get_text(document, "state", &state, err));
    if (term > archive->writer.term)
        status = host_fail_taken_over(term, err);
    else if (strcmp(state, states[HOST_COPIED]) != 0)
        status = pf_fail(err, SLUICE_NOT_FOUND, "the copy of the graph is incomplete");
done:
    st_json_free(document);
    return status;
}

sluice_status host_archive_check_present(const host_archive *archive, const char *key, sluice_error *err)
{
    host_entry_name id, file, copy, claim;
    (void)host_entry_file(host_entry_file(RECORDS "/", key, id), HOST_LIVE, file);
    if (archive->volume) { /* the round has read host.json */
        PF_TRY(pf_volume_check_identity(archive->volume, err));
        return pf_stat_path(archive->volume, file, &(pf_stat){0}, err);
    }
    pf_buffer record = {0};
    (void)host_entry_file(host_entry_file(GRAPHS "/", key, copy), "/" ST_BUCKET_CLAIM, claim);
    pf_object_request all[3] = {{.verb = PF_OBJECT_HEAD, .key = HEAD ".json"},
                                {.verb = PF_OBJECT_GET, .key = file, .buffer = &record},
                                {.verb = PF_OBJECT_HEAD, .key = claim}};
    sluice_status status = pf_objects_run(archive->objects, all, 3, err);
    for (size_t i = 0; i < 3 && status == SLUICE_OK; i++)
        if (all[i].outcome != PF_OBJECT_DONE)
            status = pf_fail(err, SLUICE_NOT_FOUND, "the backup has lost its %s", all[i].key);
    if (status == SLUICE_OK)
        status = blame(id, check_own_record(archive, &record, err), err);
    pf_buffer_free(&record);
    return status;
}

static sluice_status refuse_content(sluice_error *err)
{
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the destination is not empty and holds no backup of a host");
    pf_hint(err, "choose a separate directory or prefix");
    return SLUICE_ALREADY_EXISTS;
}

static sluice_status refuse_name(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    const bool remains = strcmp(name, RECORDS) == 0 || strcmp(name, GRAPHS) == 0;
    (void)kind;
    ((host_archive *)context)->headless |= remains;
    return remains || st_document_is_temporary(name) || strcmp(name, "lost+found") == 0 || strcmp(name, LOCK) == 0 ||
                   strcmp(name, HOST_HEARTBEATS) == 0
               ? SLUICE_OK
               : refuse_content(err);
}

static sluice_status refuse_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    const bool remains =
        strncmp(entry->key, RECORDS "/", sizeof RECORDS) == 0 || strncmp(entry->key, GRAPHS "/", sizeof GRAPHS) == 0;
    ((host_archive *)context)->headless |= remains;
    if (host_heartbeat_is_key(entry->key)) /* one may arrive after everything else was deleted */
        return SLUICE_OK;
    return *entry->key && !remains ? refuse_content(err) : SLUICE_OK; /* consoles mark a prefix with an empty key */
}

static sluice_status survey_record(const host_archive *archive, const char *key, host_remains *remains,
                                   sluice_error *err)
{
    host_entry_name id;
    cJSON *document = NULL;
    uint64_t term = 0;
    int64_t time_us = remains->time_us;
    sluice_status status = read_document(archive, host_entry_file(RECORDS "/", key, id), &document, err);
    if (st_json_field(document, "term"))
        status = st_json_get_u64(document, "term", &term, err);
    if (status == SLUICE_OK)
        status = get_time(document, "time", &time_us, err);
    st_json_free(document);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    if (term > remains->term && term < INT64_MAX)
        remains->term = term;
    if (time_us > 0 && time_us < remains->time_us)
        remains->time_us = time_us;
    return SLUICE_OK;
}

sluice_status host_archive_survey(host_archive *archive, host_remains *ret_remains, sluice_error *err)
{
    pf_buffer keys = {0};
    *ret_remains = (host_remains){.time_us = pf_wall_us()};
    sluice_status status = host_record_keys(archive, &keys, err);
    for (size_t at = 0; status == SLUICE_OK && at < keys.length; at += PF_ID_TEXT)
        status = survey_record(archive, (const char *)keys.data + at, ret_remains, err);
    pf_buffer_free(&keys);
    return status;
}

sluice_status host_archive_check_remains(host_archive *archive, uint64_t term, sluice_error *err)
{
    host_remains remains;
    if (!term && !archive->has_damaged_head)
        return refuse_content(err);
    PF_TRY(host_archive_survey(archive, &remains, err));
    return remains.term > term ? host_fail_taken_over(remains.term, err) : SLUICE_OK;
}

sluice_status host_archive_salvage_directory(const host_archive *archive, pf_id *ret_id, sluice_error *err)
{
    static const char name[] = "\"directory\":\"";
    pf_buffer text = {0};
    char etag[PF_ETAG_BYTES], digits[PF_ID_TEXT] = "";
    sluice_status status = fetch(archive, HEAD, &text, etag, err);
    if (status == SLUICE_OK)
        status = pf_buffer_append(&text, "", 1, err);
    const char *member = status == SLUICE_OK ? strstr((const char *)text.data, name) : NULL;
    if (member)
        (void)snprintf(digits, sizeof digits, "%.36s", member + strlen(name));
    if (!pf_id_parse(digits, ret_id))
        *ret_id = (pf_id){0};
    pf_buffer_free(&text);
    return status;
}

static sluice_status open_place(const char *path, pf_access access, bool creates, host_archive *ret_archive,
                                sluice_error *err)
{
    size_t length = strlen(path);
    while (length > 1 && path[length - 1] == '/')
        length--;
    *ret_archive = (host_archive){.path = strndup(path, length)};
    if (!ret_archive->path)
        return pf_fail_memory(err);
    if (pf_folder_is_missing(path) && pf_path_exists(path)) {
        pf_fail(err, access == PF_WRITE ? SLUICE_ALREADY_EXISTS : SLUICE_NOT_FOUND, "the backup's location is a file");
        pf_hint(err, "move the file away, or choose a directory or an s3:// address");
        return err->code;
    }
    if (pf_is_s3_url(path))
        return pf_s3_open(ret_archive->path, &ret_archive->objects, err);
    if (creates && pf_folder_is_missing(path))
        return pf_volume_make(ret_archive->path, &ret_archive->volume, err);
    return pf_volume_open(ret_archive->path, access, &ret_archive->volume, err);
}

sluice_status host_archive_attach(const char *path, pf_access access, host_archive *ret_archive, sluice_error *err)
{
    return open_place(path, access, false, ret_archive, err);
}

sluice_status host_archive_open(const char *path, pf_access access, host_archive *ret_archive, sluice_error *err)
{
    PF_TRY(open_place(path, access, access == PF_WRITE, ret_archive, err));
    sluice_status status = host_archive_refresh(ret_archive, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    if (access == PF_READ) {
        pf_fail_private(err, status, "there is no backup of a host", "%s holds no backup of a host", path);
        pf_hint(err, "give the destination of `sluice host backup`");
        return status;
    }
    return ret_archive->volume ? pf_list(ret_archive->volume, "", refuse_name, ret_archive, err)
                               : pf_objects_list(ret_archive->objects, "", refuse_object, ret_archive, err);
}

static sluice_status make_folder(pf_volume *volume, const char *name, sluice_error *err)
{
    bool there = false;
    PF_TRY(pf_is_there(volume, name, &there, err));
    return there ? SLUICE_OK : pf_make_folder(volume, name, err);
}

static void put_changes(st_json *json, const host_changes *changes)
{
    st_json_name(json, "epoch");
    st_json_id(json, &changes->since.epoch);
    put_u64(json, "since", changes->since.number);
    op_put_array(json, "changes");
    for (size_t i = 0; i < changes->count; i++) {
        st_json_object(json);
        op_put_id(json, "key", &changes->items[i].key);
        put_u64(json, "number", changes->items[i].number);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

/* A promotion also replaces a claim that has finished since it was read. Another claim does not. */
static bool may_replace(const host_archive *archive, const host_owner *stored)
{
    return same_owner(stored, &archive->owner) &&
           (!archive->writer.previous || stored->previous == archive->owner.previous);
}

static sluice_status edit_head(const host_archive *archive, const cJSON *old, void *context, st_json *json,
                               sluice_error *err)
{
    const host_saving part = *(const host_saving *)context;
    host_archive stored = {0};
    sluice_status status = SLUICE_OK;
    if (old)
        status = decode_head(old, &stored, err);
    else if (archive->owner.term)
        status = pf_fail(err, SLUICE_NOT_FOUND, "the backup's " HEAD ".json is lost or damaged");
    if (archive->has_damaged_head && (!old || status == SLUICE_CORRUPT)) {
        pf_error_clear(err);
        host_archive_close(&stored);
        stored.owner = archive->owner;
        status = SLUICE_OK;
    }
    if (status != SLUICE_OK)
        goto done;
    const pf_id *nonce = part == HOST_SAVE_OWNER ? &archive->nonce : &stored.nonce;
    if (!(same_owner(&stored.owner, &archive->writer) && pf_id_equal(&stored.nonce, nonce)) &&
        !(part == HOST_SAVE_OWNER && may_replace(archive, &stored.owner)))
        PF_GOTO(status, done, host_fail_taken_over(stored.owner.term, err));
    op_put_text(json, "format", archive->writer.term ? FORMAT_OWNED : FORMAT);
    const host_archive *described = part == HOST_SAVE_DELETED ? &stored : archive;
    if (!pf_id_is_nil(&described->directory))
        op_put_id(json, "directory", &described->directory);
    put_u64(json, "time", (uint64_t)(part == HOST_SAVE_TIME || !stored.time_us ? archive->time_us : stored.time_us));
    op_put_text(json, "configuration", described->configuration);
    if (part != HOST_SAVE_CONFIGURATION || stored.has_release) /* a withdrawn token converts no copy */
        op_put_text(json, "release", SLUICE_VERSION);
    if (archive->writer.term) {
        put_changes(json, part == HOST_SAVE_CHANGES ? &archive->changes : &stored.changes);
        if ((part == HOST_SAVE_DELETED || part == HOST_SAVE_OWNER) && archive->deleted > stored.deleted)
            stored.deleted = archive->deleted;
        if (stored.deleted)
            put_u64(json, "deleted", stored.deleted);
        const uint64_t previous = part == HOST_SAVE_OWNER ? archive->writer.previous : stored.owner.previous;
        if (previous && part != HOST_SAVE_CHANGES)
            put_u64(json, "previous", previous);
        if (part == HOST_SAVE_OWNER || part == HOST_SAVE_CHANGES)
            stored.heartbeat_ms = archive->own_heartbeat_ms;
        if (stored.heartbeat_ms)
            put_u64(json, "heartbeat_ms", stored.heartbeat_ms);
        if (!pf_id_is_nil(nonce))
            op_put_id(json, "nonce", nonce);
        op_put_id(json, "owner", &archive->writer.id);
    }
done:
    host_archive_close(&stored);
    return status;
}

sluice_status host_archive_save(host_archive *archive, host_saving part, sluice_error *err)
{
    PF_TRY(update(archive, HEAD, edit_head, &part, err));
    archive->owner = archive->writer;
    archive->has_damaged_head = false;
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
    free(archive->changes.items);
    pf_buffer_free(&archive->head_text);
    *archive = (host_archive){0};
}

char *host_archive_copy(const host_archive *archive, const char *key)
{
    char *path = NULL;
    return asprintf(&path, "%s/" GRAPHS "/%s", archive->path, key) < 0 ? NULL : path;
}

sluice_status host_archive_evict(const host_archive *archive, const char *key, sluice_error *err)
{
    if (!archive->objects)
        return SLUICE_OK;
    char *copy = host_archive_copy(archive, key);
    const sluice_status status = copy ? st_bucket_evict_graph_at(copy, err) : pf_fail_memory(err);
    free(copy);
    return status;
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

/* A record stores the time of its copy only if it differs from this. */
static int64_t implied_copy_us(const host_record *record)
{
    return record->state == HOST_COPIED ? record->time_us : 0;
}

static sluice_status decode_record(const cJSON *document, host_record *record, sluice_error *err)
{
    const char *state = NULL, *entry = NULL;
    PF_TRY(st_json_get_text(document, "state", &state, err));
    PF_TRY(get_time(document, "time", &record->time_us, err));
    PF_TRY(st_json_get_bool(document, "listed", &record->listed, err));
    PF_TRY(st_json_get_text(document, "entry", &entry, err));
    if (st_json_field(document, "revision")) {
        PF_TRY(st_json_get_u64(document, "revision", &record->revision.number, err));
        PF_TRY(st_json_get_u64(document, "revision_term", &record->revision.term, err));
    }
    if (st_json_field(document, "min_term"))
        PF_TRY(st_json_get_u64(document, "min_term", &record->min_term, err));
    if (st_json_field(document, "kept_until"))
        PF_TRY(st_json_get_u64(document, "kept_until", &record->kept_until, err));
    if (record->kept_until >= INT64_MAX / 1000000)
        return SLUICE_CORRUPT;
    record->state = HOST_NEW;
    record->entry.length = 0;
    while (record->state < HOST_DELETING && strcmp(state, states[record->state]) != 0)
        record->state++;
    record->copy_us = implied_copy_us(record);
    if (st_json_field(document, "copy_time"))
        PF_TRY(get_time(document, "copy_time", &record->copy_us, err));
    return strcmp(state, states[record->state]) == 0 ? pf_buffer_append_text(&record->entry, entry, err)
                                                     : SLUICE_CORRUPT;
}

sluice_status host_record_read(host_archive *archive, const char *key, host_record *ret_record, sluice_error *err)
{
    host_entry_name id;
    cJSON *document = NULL;
    *ret_record = (host_record){0};
    (void)snprintf(ret_record->key, sizeof ret_record->key, "%.36s", key);
    sluice_status status = read_document(archive, host_entry_file(RECORDS "/", key, id), &document, err);
    if (status == SLUICE_OK)
        status = decode_record(document, ret_record, err);
    st_json_free(document);
    status = blame(id, status, err);
    if (status == SLUICE_CORRUPT)
        pf_hint(err,
                "if the host has the graph, back up again; else copy graphs/%.36s out with the command backup, which "
                "restores "
                "its data without its settings and tokens, and then delete the record",
                key);
    return status;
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

static void put_record(st_json *json, const host_record *record)
{
    op_put_text(json, "state", states[record->state]);
    put_u64(json, "time", (uint64_t)record->time_us);
    op_put_bool(json, "listed", record->listed);
    st_json_name(json, "entry");
    st_json_bytes_text(json, record->entry.length ? (const char *)record->entry.data : "", record->entry.length);
    if (record->revision.term) {
        put_u64(json, "revision", record->revision.number);
        put_u64(json, "revision_term", record->revision.term);
    }
    if (record->min_term)
        put_u64(json, "min_term", record->min_term);
    if (record->kept_until)
        put_u64(json, "kept_until", record->kept_until);
    if (record->copy_us != implied_copy_us(record))
        put_u64(json, "copy_time", (uint64_t)record->copy_us);
}

/* A promotion may have missed a record that is absent or new, so only host.json can fence its writer. If that still names
 * the writer after the record exists, every later promotion lists the record. */
static sluice_status edit_record(const host_archive *archive, const cJSON *old, void *record, st_json *json,
                                 sluice_error *err)
{
    const char *state = NULL;
    put_record(json, record);
    const bool known =
        old && st_json_get_text(old, "state", &state, NULL) == SLUICE_OK && strcmp(state, states[HOST_NEW]) != 0;
    return known ? SLUICE_OK : host_archive_check_writer(archive, err);
}

sluice_status host_record_write(host_archive *archive, const host_record *record, sluice_error *err)
{
    host_entry_name id;
    host_record next = *record;
    PF_TRY(update(archive, host_entry_file(RECORDS "/", record->key, id), edit_record, &next, err));
    return PF_FAILPOINT(HOST_BACKUP_AFTER_RECORD, err);
}

static sluice_status keep_record(const host_archive *archive, const cJSON *old, void *record, st_json *json,
                                 sluice_error *err)
{
    (void)archive;
    PF_TRY(old ? decode_record(old, record, err) : SLUICE_CORRUPT);
    put_record(json, record);
    return SLUICE_OK;
}

sluice_status host_record_raise(host_archive *archive, const char *key, host_record *ret_record, sluice_error *err)
{
    host_entry_name id;
    host_record unread = {0};
    *ret_record = (host_record){0};
    (void)snprintf(ret_record->key, sizeof ret_record->key, "%.36s", key);
    sluice_status status = update(archive, host_entry_file(RECORDS "/", key, id), keep_record, ret_record, err);
    if (status == SLUICE_CORRUPT && host_record_read(archive, key, &unread, err) == SLUICE_NOT_FOUND)
        status = SLUICE_NOT_FOUND;
    pf_buffer_free(&unread.entry);
    return status;
}

/* A later owner may restore the graph, and copy it to the same keys. A DELETE has no condition, so each step checks. */
static sluice_status check_still_owner(const host_archive *archive, sluice_error *err)
{
    return archive->writer.term ? host_archive_check_writer(archive, err) : SLUICE_OK;
}

typedef struct deletion {
    const host_archive *archive;
    const char *prefix;
    pf_buffer keys; /* of the next batch, each with its terminating zero */
    size_t count;
} deletion;

static sluice_status delete_batch(deletion *batch, sluice_error *err)
{
    pf_object_request requests[DELETE_BATCH];
    const size_t count = batch->count;
    const char *key = (const char *)batch->keys.data;
    for (size_t i = 0; i < count; i++, key += strlen(key) + 1)
        requests[i] = (pf_object_request){.verb = PF_OBJECT_DELETE, .key = key};
    batch->count = batch->keys.length = 0;
    if (count == 0)
        return SLUICE_OK;
    PF_TRY(check_still_owner(batch->archive, err));
    return pf_objects_run(batch->archive->objects, requests, count, err);
}

static sluice_status delete_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    deletion *batch = context;
    if (strncmp(entry->key, batch->prefix, strlen(batch->prefix)) != 0)
        return pf_fail(err, SLUICE_IO, "the object store lists objects outside the requested prefix");
    PF_TRY(pf_buffer_append(&batch->keys, entry->key, strlen(entry->key) + 1, err));
    return ++batch->count == DELETE_BATCH ? delete_batch(batch, err) : SLUICE_OK;
}

static sluice_status delete_objects(const host_archive *archive, const char *prefix, sluice_error *err)
{
    deletion batch = {.archive = archive, .prefix = prefix};
    sluice_status status = pf_objects_list(archive->objects, prefix, delete_object, &batch, err);
    if (status == SLUICE_OK)
        status = delete_batch(&batch, err);
    pf_buffer_free(&batch.keys);
    return status;
}

sluice_status host_record_condemn(host_archive *archive, host_record *record, sluice_error *err)
{
    PF_ALWAYS(record->state != HOST_COPIED); /* its removal is recorded first */
    if (record->revision.term && archive->writer.term) {
        host_archive head = *archive;
        head.deleted = record->revision.number;
        head.time_us = 0; /* the stored one stays */
        PF_TRY(update(&head, HEAD, edit_head, &(host_saving){HOST_SAVE_DELETED}, err));
    }
    record->state = HOST_DELETING;
    return host_record_write(archive, record, err);
}

sluice_status host_record_delete(host_archive *archive, host_record *record, sluice_error *err)
{
    host_entry_name copy, prefix, id, file;
    (void)host_entry_file(GRAPHS "/", record->key, copy);
    (void)host_entry_file(host_entry_file(RECORDS "/", record->key, id), HOST_LIVE, file);
    PF_TRY(host_record_condemn(archive, record, err)); /* which also checks the term */
    PF_ALWAYS(record->state == HOST_DELETING && pf_id_parse(record->key, &(pf_id){0}));
    PF_TRY(PF_FAILPOINT(HOST_BACKUP_BEFORE_DELETE, err));
    if (archive->volume) {
        PF_TRY(check_still_owner(archive, err));
        PF_TRY(st_remove_tree(archive->volume, copy, err));
        PF_TRY(pf_sync_dir(archive->volume, GRAPHS, err));
    } else {
        PF_TRY(delete_objects(archive, host_entry_file(copy, "/", prefix), err));
        PF_TRY(host_archive_evict(archive, record->key, err));
    }
    PF_TRY(PF_FAILPOINT(HOST_BACKUP_AFTER_DELETE, err));
    PF_TRY(check_still_owner(archive, err));
    return archive->volume ? pf_remove(archive->volume, file, err) : pf_objects_delete(archive->objects, file, err);
}

/* See host/disk/pending.h. */
#include "host/disk/pending.h"
#include "host/disk/entry.h"
#include "ops/document.h"
#include "ops/operation.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/flush_ban.h"
#include "platform/join.h"
#include "store/format/document.h"
#include "store/fragment/table_files.h"
#include <stdio.h>
#include <string.h>

#define FOLDER      ".pending"
#define REMOVED     ".removed"
#define REVOKED     ".revoked"
#define CLEARED     ".cleared"
#define CAUSE_BYTES 2048u /* padded with spaces, so that each cause overwrites the last one */

static const char *path_of(const char *key, const char *suffix, host_entry_name path)
{
    (void)snprintf(path, sizeof(host_entry_name), FOLDER "/%.36s%s", key, suffix);
    return path;
}

static sluice_status decode_cause(void *cause, const st_node *document, sluice_error *err)
{
    (void)err;
    (void)op_read_error(document, cause);
    return SLUICE_OK;
}

static sluice_status finish_clearing(pf_volume *catalog, const char *key, sluice_error *err)
{
    host_entry_name path;
    bool unfinished = false;
    PF_TRY(pf_is_there(catalog, path_of(key, CLEARED, path), &unfinished, err));
    if (!unfinished)
        return SLUICE_OK;
    PF_TRY(pf_sync_dir(catalog, FOLDER, err));
    PF_TRY(pf_remove_if_there(catalog, path_of(key, REMOVED, path), err));
    PF_TRY(pf_remove_if_there(catalog, path_of(key, REVOKED, path), err));
    return pf_remove_if_there(catalog, path_of(key, CLEARED, path), err);
}

sluice_status host_pending_read(pf_volume *catalog, const char *key, host_pending *ret_pending, sluice_error *err)
{
    host_entry_name path;
    pf_buffer text = {0};
    *ret_pending = (host_pending){0};
    if (!catalog)
        return SLUICE_OK;
    PF_TRY(pf_is_there(catalog, path_of(key, "", path), &ret_pending->marked, err));
    if (!ret_pending->marked && pf_flushes_are_banned) {
        PF_TRY(pf_is_there(catalog, path_of(key, CLEARED, path), &ret_pending->is_clearing, err));
        ret_pending->marked = ret_pending->is_clearing;
        return SLUICE_OK;
    }
    if (!ret_pending->marked)
        return finish_clearing(catalog, key, err);
    if (st_document_read(catalog, path, CAUSE_BYTES, &text, NULL) == SLUICE_OK && text.length > 0)
        (void)op_with_document(text.data, text.length, decode_cause, &ret_pending->cause, NULL); /* a hint */
    pf_buffer_free(&text);
    PF_TRY(pf_is_there(catalog, path_of(key, REVOKED, path), &ret_pending->revoked, err));
    return pf_is_there(catalog, path_of(key, REMOVED, path), &ret_pending->removed, err);
}

/* Whatever the cause, the request is valid and may succeed later. NOT_FOUND would suggest that the graph was removed. */
sluice_status host_pending_refuse(const host_pending *pending, sluice_error *err)
{
    const sluice_error *cause = &pending->cause;
    PF_ASSERT(pending->marked);
    if (cause->code == SLUICE_OK) {
        pf_fail(err, SLUICE_WRITER_BUSY, "the host has not taken this graph over yet");
        pf_details(err, "{\"taken_over\":false}");
        pf_hint(err, "retry in a moment");
        return SLUICE_WRITER_BUSY;
    }
    pf_fail(err, SLUICE_WRITER_BUSY, "the host could not take this graph over: %.210s", cause->message);
    pf_details(err, "{\"taken_over\":false,\"cause\":\"%s\"}", sluice_status_name(cause->code));
    pf_hint(err, "retry later; the host's operator must remove the cause, or run `sluice host restore --config FILE "
                 "--graph NAME` with "
                 "--at or --from");
    return SLUICE_WRITER_BUSY;
}

static sluice_status add_key(void *keys, const char *name, pf_kind kind, sluice_error *err)
{
    (void)kind;
    return strlen(name) == PF_ID_TEXT - 1 && pf_id_parse(name, &(pf_id){0})
               ? pf_buffer_append(keys, name, PF_ID_TEXT, err)
               : SLUICE_OK;
}

sluice_status host_pending_keys(pf_volume *catalog, pf_buffer *keys, sluice_error *err)
{
    return pf_list_if_there(catalog, FOLDER, add_key, keys, err);
}

/* A full disk may have room only for the empty mark. */
static void write_cause(pf_file *file, const sluice_error *cause)
{
    sluice_error stored = {0};
    char padded[CAUSE_BYTES];
    pf_buffer text = {0};
    st_json json;
    pf_fail(&stored, cause->code, "%s", cause->message);
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_error(&json, &stored);
    st_json_object_end(&json);
    if (st_json_end(&json, false, NULL) == SLUICE_OK && text.length <= sizeof padded) {
        memset(padded, ' ', sizeof padded);
        memcpy(padded, text.data, text.length);
        (void)pf_write(file, 0, padded, sizeof padded, NULL);
    }
    pf_buffer_free(&text);
}

static sluice_status make_file(pf_volume *catalog, const char *path, const sluice_error *cause, sluice_error *err)
{
    pf_file *file = NULL;
    bool exists = false;
    PF_TRY(pf_is_there(catalog, path, &exists, err));
    PF_TRY(exists ? pf_open(catalog, path, PF_WRITE, &file, err) : pf_create(catalog, path, &file, err));
    if (cause)
        write_cause(file, cause);
    return pf_close(file, err);
}

sluice_status host_pending_mark(pf_volume *catalog, const char *key, const sluice_error *cause, sluice_error *err)
{
    host_entry_name path;
    PF_TRY(st_directory_make(catalog, FOLDER, err));
    PF_TRY(make_file(catalog, path_of(key, "", path), cause, err));
    return PF_FAILPOINT(HOST_PENDING_AFTER_MARK, err);
}

sluice_status host_pending_sync(pf_volume *catalog, sluice_error *err)
{
    bool exists = false;
    PF_TRY(pf_is_there(catalog, FOLDER, &exists, err));
    if (exists)
        PF_TRY(pf_sync_dir(catalog, FOLDER, err));
    return pf_sync_dir(catalog, "", err);
}

static sluice_status set_flag(pf_volume *catalog, const char *path, bool on, sluice_error *err)
{
    PF_TRY(on ? make_file(catalog, path, NULL, err) : pf_remove_if_there(catalog, path, err));
    PF_TRY(PF_FAILPOINT(HOST_PENDING_AFTER_MARK, err));
    return pf_sync_dir(catalog, FOLDER, err);
}

sluice_status host_pending_set_removed(pf_volume *catalog, const char *key, bool removed, sluice_error *err)
{
    host_entry_name path;
    return set_flag(catalog, path_of(key, REMOVED, path), removed, err);
}

sluice_status host_pending_set_revoked(pf_volume *catalog, const char *key, bool revoked, sluice_error *err)
{
    host_entry_name path;
    return set_flag(catalog, path_of(key, REVOKED, path), revoked, err);
}

sluice_status host_pending_clear(pf_volume *catalog, const char *key, sluice_error *err)
{
    host_entry_name mark, cleared;
    PF_ALWAYS(pf_id_parse(key, &(pf_id){0}));
    PF_TRY(pf_remove_if_there(catalog, path_of(key, CLEARED, cleared), err));
    PF_TRY(pf_publish(catalog, path_of(key, "", mark), cleared, err));
    PF_TRY(PF_FAILPOINT(HOST_PENDING_AFTER_CLEAR, err));
    return finish_clearing(catalog, key, err);
}

static sluice_status remove_mark(void *catalog, const char *name, pf_kind kind, sluice_error *err)
{
    char path[320];
    (void)kind;
    PF_ALWAYS(PF_JOIN(path, sizeof path, FOLDER "/", name));
    return pf_remove_if_there(catalog, path, err);
}

sluice_status host_pending_clear_all(pf_volume *catalog, sluice_error *err)
{
    PF_TRY(pf_list_if_there(catalog, FOLDER, remove_mark, catalog, err));
    return host_pending_sync(catalog, err);
}

sluice_status host_pending_prepare(pf_volume *catalog, sluice_error *err)
{
    return st_directory_make(catalog, FOLDER, err);
}

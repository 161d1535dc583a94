/* See host/backup/heartbeat.h. */
#include "host/backup/heartbeat.h"
#include "host/disk/entry.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "store/format/document.h"
#include <stdio.h>

#define FORMAT       "sluice-host-heartbeat/1"
#define OF_TERM      HOST_HEARTBEATS "/term-"
#define OF_STANDBY   HOST_HEARTBEATS "/standby-"
#define FILE_BYTES   512u /* a file is padded, so that one write replaces it in place */
#define DOCUMENT_MAX 4096u

static const char *const states[] = {[HOST_BEAT_PRIMARY] = "primary",
                                     [HOST_BEAT_PROMOTING] = "promoting",
                                     [HOST_BEAT_FOLLOWING] = "following",
                                     [HOST_BEAT_BEHIND] = "behind",
                                     [HOST_BEAT_STOPPED] = "stopped"};

/* ---- keys ---- */

static const char *format_key(host_sender sender, host_entry_name key)
{
    char id[PF_ID_TEXT];
    pf_id_text(&sender.standby, id);
    if (sender.term)
        (void)snprintf(key, sizeof(host_entry_name), OF_TERM "%llu.json", (unsigned long long)sender.term);
    else
        (void)snprintf(key, sizeof(host_entry_name), OF_STANDBY "%s.json", id);
    return key;
}

static bool parse_key(const char *key, host_sender *ret_sender)
{
    host_entry_name canonical;
    char id[PF_ID_TEXT] = "";
    *ret_sender = (host_sender){0};
    if (strncmp(key, OF_TERM, strlen(OF_TERM)) == 0)
        ret_sender->term = strtoull(key + strlen(OF_TERM), NULL, 10);
    else if (strncmp(key, OF_STANDBY, strlen(OF_STANDBY)) == 0)
        (void)snprintf(id, sizeof id, "%.36s", key + strlen(OF_STANDBY));
    return (ret_sender->term || pf_id_parse(id, &ret_sender->standby)) &&
           strcmp(key, format_key(*ret_sender, canonical)) == 0;
}

bool host_heartbeat_is_key(const char *key)
{
    return parse_key(key, &(host_sender){0});
}

/* ---- reading ---- */

static sluice_status decode(const cJSON *document, host_heartbeat *beat, sluice_error *err)
{
    const char *state = NULL;
    uint64_t time_us = 0;
    PF_TRY(st_json_check_format(document, FORMAT, err));
    PF_TRY(st_json_get_text(document, "state", &state, err));
    PF_TRY(st_json_get_u64(document, "nonce", &beat->nonce, err));
    PF_TRY(st_json_get_u64(document, "time", &time_us, err));
    PF_TRY(st_json_get_u64(document, "interval_ms", &beat->interval_ms, err));
    PF_TRY(st_json_get_u64(document, "grace_ms", &beat->grace_ms, err));
    PF_TRY(st_json_get_u64(document, "local_graphs", &beat->local_graphs, err));
    PF_TRY(st_json_get_u64(document, "missing_graphs", &beat->missing_graphs, err));
    PF_TRY(st_json_get_u64(document, "wait_ms", &beat->wait_ms, err));
    PF_TRY(st_json_get_u64(document, "crashes", &beat->crashes, err));
    PF_TRY(st_json_get_bool(document, "armed", &beat->armed, err));
    beat->time_us = (int64_t)(time_us & INT64_MAX);
    for (host_heartbeat_state each = HOST_BEAT_PRIMARY; each <= HOST_BEAT_STOPPED; each++)
        if (strcmp(state, states[each]) == 0)
            beat->state = each;
    return beat->state == HOST_BEAT_NONE || beat->interval_ms > HOST_DURATION_MAX_MS ||
                   beat->grace_ms > HOST_DURATION_MAX_MS
               ? SLUICE_CORRUPT
               : SLUICE_OK;
}

/* A crash may leave a file empty, and the next heartbeat repairs it. So a damaged one counts as missing. */
sluice_status host_heartbeat_read_from(const host_archive *archive, host_sender sender, host_heartbeat *ret_beat,
                                       sluice_error *err)
{
    host_entry_name key;
    pf_buffer text = {0};
    cJSON *document = NULL;
    pf_object_request get = {.verb = PF_OBJECT_GET, .key = format_key(sender, key), .buffer = &text};
    *ret_beat = (host_heartbeat){0};
    sluice_status status = archive->volume ? st_document_read(archive->volume, key, DOCUMENT_MAX, &text, err)
                                           : pf_objects_run(archive->objects, &get, 1, err);
    if (status == SLUICE_OK && text.length > 0 && get.outcome != PF_OBJECT_MISSING)
        status = st_json_parse(text.data, text.length, &document, err);
    if (status == SLUICE_OK && document)
        status = decode(document, ret_beat, err);
    st_json_free(document);
    pf_buffer_free(&text);
    if (status != SLUICE_CORRUPT && !(status == SLUICE_NOT_FOUND && archive->volume))
        return status;
    *ret_beat = (host_heartbeat){0};
    pf_error_clear(err);
    return SLUICE_OK;
}

sluice_status host_heartbeat_read(const host_archive *archive, host_heartbeat *ret_beat, sluice_error *err)
{
    *ret_beat = (host_heartbeat){0};
    return archive->owner.term
               ? host_heartbeat_read_from(archive, (host_sender){.term = archive->owner.term}, ret_beat, err)
               : SLUICE_OK;
}

typedef struct sender_walk {
    host_sender_fn *each;
    void *context;
} sender_walk;

static sluice_status visit_object(void *context, const pf_object_entry *entry, sluice_error *err)
{
    const sender_walk *walk = context;
    host_sender sender;
    return parse_key(entry->key, &sender) ? walk->each(walk->context, sender, err) : SLUICE_OK;
}

static sluice_status visit_file(void *walk, const char *name, pf_kind kind, sluice_error *err)
{
    host_entry_name key;
    (void)snprintf(key, sizeof key, HOST_HEARTBEATS "/%.80s", name);
    return kind == PF_KIND_FILE ? visit_object(walk, &(pf_object_entry){.key = key}, err) : SLUICE_OK;
}

sluice_status host_heartbeats_each(const host_archive *archive, host_sender_fn *each, void *context, sluice_error *err)
{
    sender_walk walk = {each, context};
    return archive->volume ? pf_list_if_there(archive->volume, HOST_HEARTBEATS, visit_file, &walk, err)
                           : pf_objects_list(archive->objects, HOST_HEARTBEATS "/", visit_object, &walk, err);
}

/* ---- writing ---- */

static sluice_status encode(const host_heartbeat *beat, pf_buffer *text, sluice_error *err)
{
    const struct {
        const char *name;
        uint64_t value;
    } numbers[] = {{"nonce", pf_random_u64() | 1},       {"time", (uint64_t)pf_wall_us()},
                   {"interval_ms", beat->interval_ms},   {"grace_ms", beat->grace_ms},
                   {"local_graphs", beat->local_graphs}, {"missing_graphs", beat->missing_graphs},
                   {"wait_ms", beat->wait_ms},           {"crashes", beat->crashes}};
    st_json json;
    st_json_begin(&json, text);
    st_json_object(&json);
    op_put_text(&json, "format", FORMAT);
    op_put_text(&json, "state", states[beat->state]);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        st_json_name(&json, numbers[i].name);
        st_json_u64(&json, numbers[i].value);
    }
    op_put_bool(&json, "armed", beat->armed);
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}

static sluice_status write_file(pf_volume *volume, const char *key, const pf_buffer *text, sluice_error *err)
{
    char padded[FILE_BYTES];
    pf_file *file = NULL;
    PF_ALWAYS(text->length > 0 && text->length <= sizeof padded);
    memset(padded, ' ', sizeof padded);
    memcpy(padded, text->data, text->length - 1);
    padded[sizeof padded - 1] = '\n';
    sluice_status status = pf_make_folder(volume, HOST_HEARTBEATS, err);
    if (status != SLUICE_ALREADY_EXISTS)
        PF_TRY(status);
    pf_error_clear(err);
    PF_TRY(host_lock_open(volume, key, &file, err));
    status = pf_write(file, 0, padded, sizeof padded, err);
    const sluice_status closed = pf_close(file, status == SLUICE_OK ? err : NULL);
    return status == SLUICE_OK ? closed : status;
}

sluice_status host_heartbeat_write(const host_archive *archive, host_sender sender, const host_heartbeat *beat,
                                   sluice_error *err)
{
    host_entry_name key;
    pf_buffer text = {0};
    PF_ALWAYS(beat->state != HOST_BEAT_NONE && (sender.term != 0) == pf_id_is_nil(&sender.standby));
    (void)format_key(sender, key);
    sluice_status status = encode(beat, &text, err);
    if (status == SLUICE_OK)
        status = archive->volume ? write_file(archive->volume, key, &text, err)
                                 : pf_objects_put(archive->objects, key, text.data, text.length, err);
    pf_buffer_free(&text);
    return status;
}

sluice_status host_heartbeat_delete(const host_archive *archive, uint64_t own_term, host_sender sender,
                                    sluice_error *err)
{
    host_entry_name key;
    PF_ALWAYS(sender.term < own_term); /* never that of the owner, or of a successor */
    PF_TRY(PF_FAILPOINT(HOST_HEARTBEAT_BEFORE_DELETE, err));
    (void)format_key(sender, key);
    return archive->volume ? pf_remove_if_there(archive->volume, key, err)
                           : pf_objects_delete(archive->objects, key, err);
}

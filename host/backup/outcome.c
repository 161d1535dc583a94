/*
 * The outcome of the last backup to the configured destination, kept across restarts (host/backup/backup.h).
 *
 * It cannot be in the archive, which may be what failed. It is backup.status in the host's directory, or without one
 * SOCKET.backup, and is replaced atomically. It only feeds the health check, so a file that cannot be read counts as absent.
 */
#include "host/backup/backup.h"
#include "host/request/call.h"
#include "platform/files/user_file.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define OUTCOME_MAX (UINT32_C(64) << 10)

static char *path_of(const host_config *config)
{
    char *path = NULL;
    int length = config->directory ? asprintf(&path, "%s/backup.status", config->directory)
                                   : asprintf(&path, "%s.backup", config->socket);
    return length < 0 ? NULL : path;
}

typedef struct outcome_reading {
    const char *destination;
    host_backups *backups;
} outcome_reading;

static sluice_status take_outcome(void *context, const st_node *document, sluice_error *err)
{
    const outcome_reading *reading = context;
    host_backups *backups = reading->backups;
    const char *destination = op_member_text(document, "destination");
    const st_node *copied = op_member(document, "copied"), *reused = op_member(document, "reused");
    int64_t ended_us = (int64_t)op_member_number(document, "ended_us");
    (void)err;
    if (!destination || strcmp(destination, reading->destination) != 0 || ended_us <= backups->ended_us)
        return SLUICE_OK;
    backups->ended_us = ended_us;
    backups->last = (host_backup_report){.time_us = (int64_t)op_member_number(document, "time_us"),
                                         .graphs = op_member_number(document, "graphs"),
                                         .failed = op_member_number(document, "failed"),
                                         .deleted = op_member_number(document, "deleted"),
                                         .files = op_member_number(copied, "files"),
                                         .bytes = op_member_number(copied, "bytes"),
                                         .reused_files = op_member_number(reused, "files"),
                                         .reused_bytes = op_member_number(reused, "bytes")};
    backups->error = (sluice_error){0};
    if (op_member(document, "failure"))
        (void)op_read_error(op_member(document, "failure"), &backups->error);
    return SLUICE_OK;
}

void host_outcome_read(const host_config *config, host_backups *backups)
{
    outcome_reading reading = {config->backup.destination, backups};
    char *path = reading.destination ? path_of(config) : NULL;
    pf_buffer text = {0};
    if (path && pf_input_read_all(path, OUTCOME_MAX, &text, NULL) == SLUICE_OK && text.length > 0)
        (void)op_with_document(text.data, text.length, take_outcome, &reading, NULL);
    pf_buffer_free(&text);
    free(path);
}

void host_outcome_write(const host_config *config, host_backups *backups)
{
    char *path = path_of(config);
    int64_t now = pf_wall_us();
    pf_buffer text = {0};
    pf_output *file = NULL;
    sluice_error error = {0};
    sluice_status status;
    st_json json;
    backups->ended_us = now > backups->ended_us ? now : backups->ended_us + 1;
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_text(&json, "destination", config->backup.destination);
    op_put_number(&json, "ended_us", (uint64_t)backups->ended_us);
    op_put_number(&json, "time_us", (uint64_t)backups->last.time_us);
    host_backup_put(&json, &backups->last);
    if (backups->error.code != SLUICE_OK) {
        op_put_object(&json, "failure");
        op_put_error(&json, &backups->error);
        st_json_object_end(&json);
    }
    st_json_object_end(&json);
    PF_GOTO(status, done, st_json_end(&json, true, &error));
    PF_GOTO(status, done, path ? pf_output_open(path, PF_OUTPUT_SWAP, &file, &error) : pf_fail_memory(&error));
    status = pf_output_write(file, text.data, text.length, &error);
    if (status == SLUICE_OK)
        status = pf_output_close(file, true, &error);
    else
        pf_output_discard(file);
done:
    if (status != SLUICE_OK)
        host_log("warn", "backup-status-not-kept", "code=%s", sluice_status_name(status));
    pf_buffer_free(&text);
    free(path);
}

void host_outcome_publish(const host_config *config, const host_backup_call *call, const sluice_error *error)
{
    host_backups backups = {0};
    co_call *host = NULL;
    st_tree *tree = NULL;
    const st_node *result = NULL;
    sluice_error unused = {0};
    if (!config->backup.destination || host_backup_is_elsewhere(config, call))
        return;
    host_outcome_read(config, &backups);
    int64_t known_us = backups.last.time_us;
    backups.last = call->report;
    backups.last.time_us = call->report.time_us ? call->report.time_us : known_us;
    backups.error = *error;
    host_outcome_write(config, &backups);
    /* This makes the host read the file. One that does not answer reads it at its next start or reload. */
    if (co_call_open(config->socket, false, &host, &unused) == SLUICE_OK)
        (void)co_call_ask(host, "show_backup", "{}", &tree, &result, &unused);
    st_tree_free(tree);
    co_call_close(host);
}

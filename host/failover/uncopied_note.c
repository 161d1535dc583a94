/*
 * The note of a graph that is set aside (host/failover/uncopied.h). It is written at once, because later the copy may no
 * longer have the history that shows where the two have parted. docs/guides/failover.md lists its members.
 */
#include "host/disk/entry.h"
#include "host/failover/uncopied.h"
#include "store/graph/cut.h"
#include "store/graph/guard.h"
#include "store/graph/internal.h"
#include <stdio.h>

#define NOTE       "uncopied"
#define FORMAT     "sluice-uncopied/1"
#define LISTED_MAX 10000u /* commits of one graph; the others are only counted */
#define NOTE_MAX   (UINT32_C(64) << 20)
#define NODES_MAX  (UINT32_C(1) << 22)

typedef struct note_writer {
    st_json json;
    char *branch; /* whose object is open; NULL: none */
    uint64_t commits, branch_commits;
    pf_id since;
    int64_t oldest_us, newest_us; /* of that branch */
    int64_t earliest_us;          /* of all */
    bool is_uncertain;
    pf_buffer names[2]; /* of branches and of checkpoints, each with its NUL */
} note_writer;

static void end_branch(note_writer *note)
{
    if (!note->branch)
        return;
    st_json_array_end(&note->json);
    op_put_number(&note->json, "commits", note->branch_commits);
    op_put_id(&note->json, "since", &note->since);
    host_put_time(&note->json, "oldest", note->oldest_us);
    host_put_time(&note->json, "newest", note->newest_us);
    st_json_object_end(&note->json);
    free(note->branch);
    note->branch = NULL;
}

static sluice_status put_commit(void *context, const co_uncopied *commit, sluice_error *err)
{
    note_writer *note = context;
    st_json *json = &note->json;
    if (!note->branch || strcmp(note->branch, commit->branch) != 0) {
        end_branch(note);
        if (!(note->branch = strdup(commit->branch)))
            return pf_fail_memory(err);
        note->branch_commits = 0;
        note->newest_us = commit->time_us;
        st_json_object(json);
        op_put_text(json, "branch", commit->branch);
        op_put_array(json, "log");
    }
    note->branch_commits++;
    note->since = commit->parent;
    note->oldest_us = commit->time_us;
    if (commit->time_us < note->earliest_us)
        note->earliest_us = commit->time_us;
    note->is_uncertain |= commit->is_uncertain;
    if (note->commits++ >= LISTED_MAX)
        return SLUICE_OK;
    st_json_object(json);
    op_put_id(json, "commit", &commit->commit);
    op_put_number(json, "generation", commit->generation);
    op_put_id(json, "operation", &commit->operation);
    op_put_text(json, "kind", commit->kind);
    host_put_time(json, "time", commit->time_us);
    st_json_object_end(json);
    return SLUICE_OK;
}

static sluice_status add_name(void *note, const char *name, bool is_checkpoint, sluice_error *err)
{
    return pf_buffer_append(&((note_writer *)note)->names[is_checkpoint], name, strlen(name) + 1, err);
}

static void put_names(st_json *json, const char *member, const pf_buffer *names)
{
    op_put_array(json, member);
    for (size_t at = 0, length; at < names->length; at += length + 1) {
        length = strlen((const char *)names->data + at);
        st_json_lossy_text(json, (const char *)names->data + at, length);
    }
    st_json_array_end(json);
}

/* The name is null if no entry has it any more. */
static void put_tenant(st_json *json, const host_transfer *transfer, const char *key)
{
    const host_graph_config *listed = host_transfer_listed(transfer, key);
    host_document entry = {0};
    pf_buffer text = {0};
    sluice_error error = {0};
    const bool has_entry =
        !listed && host_entry_read_last(transfer->catalog, key, true, &text, &(bool){false}, &error) == SLUICE_OK &&
        host_document_parse(key, &text, &entry, &error) == SLUICE_OK;
    op_put_text(json, "graph", listed ? listed->name : has_entry ? entry.config.name : NULL);
    host_document_free(&entry);
    pf_buffer_free(&text);
}

/* A graph that is unchanged since it was fetched has only commits that a copy once had. */
static bool was_only_fetched(st_graph *graph)
{
    st_cut stamp = {0};
    const bool is_untouched = st_cut_read(st_graph_volume(graph), ST_BACKUP_FILE, &stamp, NULL) == SLUICE_OK &&
                              st_cut_check_untouched(graph, &stamp, NULL) == SLUICE_OK;
    st_cut_free(&stamp);
    return is_untouched;
}

/* Damage ends the list, and becomes the note's "problem". *ret_earliest_us is the time of the first change that this
 * host has made and never copied, or 0 if the graph may differ from the copy for another reason. */
static sluice_status encode_note(const host_transfer *transfer, const char *key, const char *path, const char *copy,
                                 pf_buffer *text, int64_t *ret_earliest_us, sluice_error *err)
{
    note_writer note = {.earliest_us = INT64_MAX};
    st_json *json = &note.json;
    st_graph *graph = NULL;
    st_json_begin(json, text);
    st_json_object(json);
    op_put_text(json, "format", FORMAT);
    put_tenant(json, transfer, key);
    op_put_array(json, "branches");
    sluice_status status = op_graph_open(path, PF_READ, &graph, err);
    if (status == SLUICE_OK)
        status = co_copy_compare(graph, copy, put_commit, add_name, &note, err);
    *ret_earliest_us = 0;
    if (status == SLUICE_OK && note.commits > 0 && !was_only_fetched(graph)) /* a new name alone has no time */
        *ret_earliest_us = note.earliest_us;
    st_graph_close(graph);
    end_branch(&note);
    st_json_array_end(json);
    op_put_number(json, "commits", note.commits);
    put_names(json, "new_branches", &note.names[false]);
    put_names(json, "new_checkpoints", &note.names[true]);
    op_put_bool(json, "uncertain", note.is_uncertain);
    op_put_text(json, "problem", status == SLUICE_OK ? NULL : err->message);
    st_json_object_end(json);
    pf_buffer_free(&note.names[false]);
    pf_buffer_free(&note.names[true]);
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND && status != SLUICE_UNSUPPORTED_FORMAT)
        PF_TRY(status);
    pf_error_clear(err);
    return st_json_end(json, true, err);
}

/* A commit from before the guard may be an acknowledged one: of a direct writer, of "local", or of an earlier release. */
static sluice_status mark_if_unacknowledged(pf_volume *volume, int64_t earliest_us, sluice_error *err)
{
    const int64_t since_us = st_guard_read(volume).copied_since_us;
    PF_TRY(pf_remove_if_there(volume, HOST_UNACKNOWLEDGED, err)); /* of an abandoned rewind */
    if (since_us == 0 || earliest_us < since_us)
        return SLUICE_OK;
    return st_make_file(volume, HOST_UNACKNOWLEDGED, NULL, 0, err);
}

sluice_status host_uncopied_write_note(const host_transfer *transfer, const char *key, const char *path,
                                       const char *copy, sluice_error *err)
{
    pf_buffer text = {0};
    pf_volume *volume = NULL;
    int64_t earliest_us = 0;
    sluice_status status;
    PF_GOTO(status, done, encode_note(transfer, key, path, copy, &text, &earliest_us, err));
    PF_GOTO(status, done, pf_volume_open(path, PF_WRITE, &volume, err));
    PF_GOTO(status, done, mark_if_unacknowledged(volume, earliest_us, err));
    status = host_entry_write(volume, NOTE, &text, err); /* which flushes the directory */
done:
    pf_volume_close(volume);
    pf_buffer_free(&text);
    return status;
}

static sluice_status parse_note(const pf_buffer *text, st_tree **ret_note, sluice_error *err)
{
    const char *problem = NULL;
    return st_tree_parse((const char *)text->data, text->length, NODES_MAX, ret_note, &problem, &(uint64_t){0}, err);
}

/* NULL unless the directory has a valid one. */
static st_tree *find_note(const char *path)
{
    pf_buffer text = {0};
    pf_volume *volume = NULL;
    st_tree *note = NULL;
    sluice_error error = {0};
    const bool is_json = pf_volume_open(path, PF_READ, &volume, &error) == SLUICE_OK &&
                         host_entry_read(volume, NOTE, NOTE_MAX, &text, &error) == SLUICE_OK && text.length > 0 &&
                         parse_note(&text, &note, &error) == SLUICE_OK;
    const char *format = is_json ? op_member_text(st_tree_root(note), "format") : NULL;
    pf_volume_close(volume);
    pf_buffer_free(&text);
    if (format && strcmp(format, FORMAT) == 0)
        return note;
    st_tree_free(note);
    return NULL;
}

sluice_status host_uncopied_read_note(const host_transfer *transfer, const host_aside *aside, st_tree **ret_note,
                                      sluice_error *err)
{
    pf_buffer text = {0};
    *ret_note = find_note(aside->path);
    if (*ret_note)
        return SLUICE_OK;
    char *current = host_transfer_path(transfer, aside->key);
    sluice_status status = current ? encode_note(transfer, aside->key, aside->path, current, &text, &(int64_t){0}, err)
                                   : pf_fail_memory(err);
    if (status == SLUICE_OK)
        status = parse_note(&text, ret_note, err);
    pf_buffer_free(&text);
    free(current);
    return status;
}

/*
 * The backup of a host, in a directory or below a prefix of an object store, and what backup and restore share.
 *
 *   host.json          {"format", "directory": ID, "time", "configuration": TEXT}; the time is that of the last complete backup
 *   graphs/KEY/        a copy, which is an ordinary graph
 *   records/KEY.json   {"state", "time", "listed", "entry": TEXT}
 *
 * KEY is the id of a created graph's entry, or derived from the name of a graph that the configuration lists. Documents
 * are replaced atomically. A copy has a record from before its first file until after its last:
 *
 *   new        the first copy is incomplete
 *   copied     the copy and the entry can be restored
 *   removed    likewise, but only by name: the backup of "time" found its removal recorded
 *   deleting   the copy is incomplete
 */
#ifndef HOST_BACKUP_ARCHIVE_H
#define HOST_BACKUP_ARCHIVE_H

#include "host/backup/backup.h"
#include "host/disk/document.h"
#include "platform/s3/objects.h"

typedef struct host_archive {
    char *path;
    pf_volume *volume; /* one of these two */
    pf_objects *objects;
    pf_id directory;     /* nil: none */
    int64_t time_us;     /* 0: none */
    char *configuration; /* NULL: none */
} host_archive;

/* For PF_WRITE a missing or empty place becomes an archive at the first host_archive_save. The caller closes
 * *ret_archive, also on failure. */
sluice_status host_archive_open(const char *path, pf_access access, host_archive *ret_archive, sluice_error *err);
sluice_status host_archive_save(host_archive *archive, sluice_error *err); /* host.json */
void host_archive_close(host_archive *archive);
char *host_archive_copy(const host_archive *archive, const char *key); /* its path, malloc'd; NULL: no memory */

typedef enum host_record_state { HOST_NEW, HOST_COPIED, HOST_REMOVED, HOST_DELETING } host_record_state;

typedef struct host_record {
    char key[PF_ID_TEXT];
    host_record_state state;
    int64_t time_us;
    bool listed;
    pf_buffer entry; /* the caller frees it, also after a failure */
} host_record;

/* Appends the key of each record, as PF_ID_TEXT bytes. */
sluice_status host_record_keys(host_archive *archive, pf_buffer *keys, sluice_error *err);
sluice_status host_record_read(host_archive *archive, const char *key, host_record *ret_record, sluice_error *err);
/* Also parses the entry, unless the copy is incomplete. The caller frees both, also on failure. */
sluice_status host_record_load(host_archive *archive, const char *key, host_record *ret_record,
                               host_document *ret_document, sluice_error *err);
sluice_status host_record_write(host_archive *archive, const host_record *record, sluice_error *err);
sluice_status host_record_delete(host_archive *archive, host_record *record, sluice_error *err); /* with its copy */

/* ---- transfer.c ---- */

typedef enum host_trace { HOST_IN_CATALOG, HOST_IN_TOMBSTONE, HOST_IN_ARCHIVE } host_trace;

typedef struct host_known_entry {   /* an id that is or was in use */
    char id[PF_ID_TEXT], name[256]; /* the name is "" unless the graph exists */
    host_trace trace;
} host_known_entry;

typedef struct host_transfer { /* a backup or a restore */
    host_backup_call *call;
    bool restores;
    host_config config;
    host_archive archive;
    pf_volume *catalog; /* NULL: the host has no "directory" */
    pf_file *lock;
    bool lock_held;
    pf_id directory;    /* nil: it has no id yet */
    sluice_error first; /* of a graph */
    bool complete;      /* the last copy is, even if it failed because its graph has lost files */
    pf_buffer known;    /* of a restore: host_known_entry, in the order of host_trace, then the restored graphs */
} host_transfer;

/* `given`, or else the configured destination. */
sluice_status host_archive_place(const host_config *config, const char *given, const char **ret_path,
                                 sluice_error *err);
/* Reads the configuration, locks its directory, and opens the archive unless that is open. */
sluice_status host_transfer_begin(host_transfer *transfer, sluice_error *err);
sluice_status host_transfer_set_id(host_transfer *transfer, const pf_id *id, sluice_error *err); /* of the directory */
/* Copies between the archive and the graph at `path`, in the transfer's direction. `listed`: NULL for a created graph. */
sluice_status host_transfer_copy(host_transfer *transfer, const char *key, const char *path,
                                 const host_graph_config *listed, sluice_error *err);
void host_hint_at_damaged_copy(const char *key, sluice_error *err);
/* Counts and reports a graph's failure, and clears it. */
void host_transfer_fail(host_transfer *transfer, const char *key, const char *name, sluice_error *error);
sluice_status host_transfer_check(const host_transfer *transfer, const char *verb, sluice_error *err); /* none failed */
void host_transfer_end(host_transfer *transfer);
/* The first with this id, or if that is NULL with this name; else NULL. */
const host_known_entry *host_transfer_find(const host_transfer *transfer, const char *id, const char *name);
/* Calls a method of the running host for a graph; `entry` may be NULL. It sets nothing if no host runs. The result is a node of
 * *ret_reply, which the caller frees. */
sluice_status host_transfer_ask(const host_transfer *transfer, const char *method, const char *name, const char *entry,
                                st_tree **ret_reply, const st_node **ret_result, sluice_error *err);

/* ---- inspect.c ---- */

/* The earliest time of which the copy keeps a state; 0: none. */
sluice_status host_copy_kept_since(const host_archive *archive, const char *key, int64_t *ret_us, sluice_error *err);

/* ---- revocations.c ---- */

/* A merge patch for the settings of `saved`, the entry of the record `key`, that withdraws the access which the host has
 * withdrawn since. The caller frees it. */
sluice_status host_revocations_find(host_transfer *transfer, const char *key, const host_document *saved,
                                    st_tree **ret_patch, sluice_error *err);

#endif

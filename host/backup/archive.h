/*
 * The backup of a host, in a directory or below a prefix of an object store, and what backup and restore share.
 *
 *   host.json          {"format", "directory": ID, "time", "configuration": TEXT, "release"}; the time is that of the last
 *                      complete backup
 *   graphs/KEY/        a copy, which is an ordinary graph
 *   records/KEY.json   {"state", "time", "listed", "entry": TEXT}
 *   hosts/             heartbeats (host/backup/heartbeat.h)
 *
 * KEY is the id of a created graph's entry, or derived from the name of a graph that the configuration lists. Documents
 * end with a checksum, and are replaced atomically. A copy has a record from before its first file until after its last:
 *
 *   new        the first copy is incomplete
 *   copied     the copy and the entry can be restored
 *   removed    likewise, but only by name: its removal was recorded at "time"
 *   deleting   the copy is incomplete
 *
 * An archive may have an owner (host/backup/term.c). Then host.json has format 2, an "owner" and its recent "changes", and each
 * document has a "term". A document is replaced only by compare-and-swap, or in a directory under a byte of the file "lock",
 * and never by a writer with a lower term.
 */
#ifndef HOST_BACKUP_ARCHIVE_H
#define HOST_BACKUP_ARCHIVE_H

#include "coord/backup/follower.h"
#include "host/backup/backup.h"
#include "host/disk/document.h"
#include "host/disk/revision_file.h"
#include "platform/array.h"
#include "platform/s3/objects.h"

typedef struct host_owner { /* zero: none */
    pf_id id;
    uint64_t term;
    uint64_t previous; /* while its claim is unfinished, the term that the claimant had (claim.c); else 0 */
} host_owner;

typedef struct host_cursor { /* a position in the changes of an archive */
    pf_id epoch;             /* new whenever a host starts to copy */
    uint64_t number;
} host_cursor;

typedef struct host_changed_key {
    pf_id key;
    uint64_t number;
} host_changed_key;

typedef struct host_changes { /* every key that changed after `since`, oldest first; a hint for standbys */
    host_cursor since;
    host_changed_key *items;
    size_t count, capacity;
} host_changes;

typedef struct host_archive {
    char *path;
    pf_volume *volume; /* one of these two */
    pf_objects *objects;
    pf_id directory;       /* nil: none */
    int64_t time_us;       /* 0: none */
    char *configuration;   /* NULL: none */
    host_owner owner;      /* as last read */
    host_owner writer;     /* as which this handle writes */
    pf_id nonce;           /* of the swap that began the term; the writer's during that swap */
    uint64_t deleted;      /* the highest revision number of a record that was deleted */
    bool headless;         /* it was opened with records or copies, but without host.json */
    bool has_damaged_head; /* the other members stand in for host.json until the next save (damaged_head.c) */
    bool has_release;      /* host.json names the release that wrote it, which those up to 0.6.0 did not */
    host_changes changes;
    uint64_t heartbeat_ms;     /* the interval of heartbeats that the owner promises, as last read; 0: none */
    uint64_t own_heartbeat_ms; /* that the writer promises */
    pf_buffer head_text;       /* host.json as last refreshed; empty: unknown */
    char head_etag[PF_ETAG_BYTES];
} host_archive;

/* For PF_WRITE a missing or empty place becomes an archive at the first host_archive_save. The caller closes
 * *ret_archive, also on failure. */
sluice_status host_archive_open(const char *path, pf_access access, host_archive *ret_archive, sluice_error *err);
/* Likewise, but it neither creates the place nor reads host.json. */
sluice_status host_archive_attach(const char *path, pf_access access, host_archive *ret_archive, sluice_error *err);
sluice_status host_archive_refresh(host_archive *archive, sluice_error *err); /* reads host.json again */
sluice_status host_archive_check_writer(const host_archive *archive,
                                        sluice_error *err); /* FENCED unless it is the owner */
/* NOT_FOUND if host.json, the key's record or its copy was lost; FENCED if the record has a higher term. A round cannot
 * tell: some stores let a swap replace a missing ROOT. */
sluice_status host_archive_check_present(const host_archive *archive, const char *key, sluice_error *err);
typedef struct host_remains { /* of the intact records */
    uint64_t term;            /* the highest */
    int64_t time_us;          /* the earliest, and at most the present */
} host_remains;
sluice_status host_archive_survey(host_archive *archive, host_remains *ret_remains, sluice_error *err);
/* The directory's id as a damaged host.json shows it, unchecked; nil: illegible. */
sluice_status host_archive_salvage_directory(const host_archive *archive, pf_id *ret_id, sluice_error *err);
/* May the primary of this term rewrite a headless archive? FENCED if a record has a higher one. ALREADY_EXISTS for term 0,
 * unless host.json is only damaged. */
sluice_status host_archive_check_remains(host_archive *archive, uint64_t term, sluice_error *err);
typedef enum host_saving {
    HOST_SAVE_TIME,
    HOST_SAVE_CHANGES,
    HOST_SAVE_DELETED,
    HOST_SAVE_CONFIGURATION,
    HOST_SAVE_OWNER /* the writer replaces the owner that was last read; FENCED if another one already has */
} host_saving;
/* Writes that part of host.json, with the directory, the configuration, and the time if it has none. */
sluice_status host_archive_save(host_archive *archive, host_saving part, sluice_error *err);
sluice_status host_fail_taken_over(uint64_t term, sluice_error *err);
/* Opens a lock file, which it creates if necessary. */
sluice_status host_lock_open(pf_volume *volume, const char *name, pf_file **ret_file, sluice_error *err);
uint64_t host_lock_byte(const char *name); /* never 0 */
void host_archive_close(host_archive *archive);
char *host_archive_copy(const host_archive *archive, const char *key); /* its path, malloc'd; NULL: no memory */
/* Removes the files of that copy from this machine's cache. */
sluice_status host_archive_evict(const host_archive *archive, const char *key, sluice_error *err);

typedef enum host_record_state { HOST_NEW, HOST_COPIED, HOST_REMOVED, HOST_DELETING } host_record_state;

typedef struct host_record {
    char key[PF_ID_TEXT];
    host_record_state state;
    int64_t time_us; /* never falls, since without an owner it tells a standby that the record is newer */
    int64_t copy_us; /* the copy has every commit that precedes this time; 0: not known */
    host_revision revision;
    uint64_t min_term;   /* in which the copy's ROOT was written before this record, if above 1; else 0 */
    uint64_t kept_until; /* of a removed graph's files on its host, as in host/disk/entry.h; 0: not known */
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
/* Gives an existing record the writer's term, and reads it. */
sluice_status host_record_raise(host_archive *archive, const char *key, host_record *ret_record, sluice_error *err);
/* Gives it the state "deleting", which is also the first step of host_record_delete. */
sluice_status host_record_condemn(host_archive *archive, host_record *record, sluice_error *err);
sluice_status host_record_delete(host_archive *archive, host_record *record, sluice_error *err); /* with its copy */

/* ---- transfer.c ---- */

typedef enum host_trace { HOST_IN_CATALOG, HOST_IN_TOMBSTONE, HOST_IN_ARCHIVE } host_trace;

typedef struct host_known_entry {   /* an id that is or was in use */
    char id[PF_ID_TEXT], name[256]; /* the name is "" unless the graph exists */
    host_trace trace;
} host_known_entry;

typedef struct host_link { /* a graph and its copy, open between rounds; zero: closed */
    st_graph *source;
    co_follower *follower;
    uint64_t recorded; /* a hash of the entry in its record; 0: unknown */
    bool unindexed;    /* a build of index files failed, and is not repeated before the next tidying */
} host_link;

typedef struct host_transfer { /* a backup or a restore */
    host_backup_call *call;
    bool restores;
    host_config config;
    host_archive archive;
    pf_volume *catalog; /* NULL: the host has no "directory" */
    pf_file *lock;
    bool lock_held;
    pf_child announcer; /* see host/failover/announce.h; pid 0: none */
    pf_id directory;    /* nil: it has no id yet */
    sluice_error first; /* of a graph */
    bool complete;      /* the last copy is, even if it failed because its graph has lost files */
    int64_t state_us;   /* of a restore with a time: that of the state which it has copied */
    pf_buffer known;    /* of a restore: host_known_entry, in the order of host_trace, then the restored graphs */
    host_link *link;    /* of the current graph, if that is copied in rounds */
    bool changed;       /* a round has changed its destination, or the entry there */
    bool repaired;      /* a lost copy has been cleared */
    bool lost_head;     /* the directory has owned the archive, whose host.json is gone */
    bool shares_term;   /* see co_backup_hooks */
    bool relists;       /* a graph of the directory has appeared, gone or been replaced, or its entry has */
    bool withdrew;      /* a round has failed, but the archive grants no access that the entry has withdrawn */
    bool condemned;     /* a round has left the deletion of its copy to a sweep */
    co_garbage garbage; /* of the current graph's copy, to be swept without the key's lock */
    bool yields;        /* it uses few workers, because the host's clients wait for the same store */
    void *context;      /* of a host_key_fn */
} host_transfer;

/* `given`, or else the configured destination. */
sluice_status host_archive_place(const host_config *config, const char *given, const char **ret_path,
                                 sluice_error *err);
/* Reads the configuration, locks its directory, and opens the archive unless that is open. */
sluice_status host_transfer_begin(host_transfer *transfer, sluice_error *err);
/* For a child process, whose `config` is set and borrowed: opens the directory, without its lock, and the archive. */
sluice_status host_transfer_join(host_transfer *transfer, const char *path, pf_access access, sluice_error *err);
void host_transfer_leave(host_transfer *transfer); /* undoes that, also after a failure */
sluice_status host_transfer_lock_directory(host_transfer *transfer, sluice_error *err);
/* One process of a machine at a time works on a key. This lock follows the directory's, and precedes all others. */
sluice_status host_transfer_lock(const host_transfer *transfer, const char *key, sluice_error *err);
void host_transfer_unlock(const host_transfer *transfer, const char *key);
const host_graph_config *host_transfer_listed(const host_transfer *transfer, const char *key); /* or NULL */
char *host_transfer_path(const host_transfer *transfer, const char *key); /* of the graph, malloc'd; NULL: no memory */
/* host_transfer_copy through the transfer's link, which it opens if necessary. */
sluice_status host_transfer_round(host_transfer *transfer, const host_record *record, const char *path,
                                  sluice_error *err);
void host_link_close(host_link *link);
/* Builds the index files that the graph's branches lack. A failure only slows reads, so it is reported and not counted. */
void host_transfer_index(const host_transfer *transfer, const host_record *record, const char *path);
sluice_status host_transfer_set_id(host_transfer *transfer, const pf_id *id, sluice_error *err); /* of the directory */
/* Puts the directory's id and the configuration into the archive's handle. */
sluice_status host_backup_describe(host_transfer *transfer, sluice_error *err);
/* Sets nothing if the directory has no id. The id is a secret of its hosts (host/failover/term_proof.h). */
sluice_status host_directory_read_id(pf_volume *catalog, pf_id *ret_id, sluice_error *err);
/* Copies between the archive and the graph at `path`, in the transfer's direction. `listed`: NULL for a created graph. */
sluice_status host_transfer_copy(host_transfer *transfer, const host_record *record, const char *path,
                                 const host_graph_config *listed, sluice_error *err);
void host_hint_at_damaged_copy(const char *key, sluice_error *err);
/* Counts and reports a graph's failure, and clears it. */
void host_transfer_fail(host_transfer *transfer, const char *key, const char *name, sluice_error *error);
sluice_status host_transfer_check(const host_transfer *transfer, const char *verb, sluice_error *err); /* none failed */
void host_transfer_end(host_transfer *transfer);
/* The first with this id, or if that is NULL with this name; else NULL. */
const host_known_entry *host_transfer_find(const host_transfer *transfer, const char *id, const char *name);
bool host_transfer_host_runs(const host_transfer *transfer);
bool host_takes_graph_of_other_host(const host_transfer *transfer); /* a restore of one graph, as in a move */
/* Calls a method of the running host for a graph; `entry` may be NULL. It sets nothing if no host runs. The result is a node of
 * *ret_reply, which the caller frees. */
sluice_status host_transfer_ask(const host_transfer *transfer, const char *method, const char *name, const char *entry,
                                st_tree **ret_reply, const st_node **ret_result, sluice_error *err);

/* ---- damaged_head.c ---- */

/* host_transfer_begin, which warns and succeeds if host.json is damaged and the call can go on without it. */
sluice_status host_transfer_begin_despite_damage(host_transfer *transfer, sluice_error *err);

/* ---- inspect.c ---- */

/* Has a sweep deleted this record, or begun to, since it was listed? */
bool host_record_has_expired(host_archive *archive, const char *key);
/* The earliest time of which the copy keeps a state; 0: none. */
sluice_status host_copy_kept_since(const host_archive *archive, const char *key, int64_t *ret_us, sluice_error *err);
sluice_status host_verify_graph(const char *path, sluice_error *err);
sluice_status host_copy_verify(const host_archive *archive, const host_record *record, sluice_error *err);
/* Returns `status`, that of a failed backup of the graph at `path`, or a new error if only the copy is damaged. */
sluice_status host_copy_blame(const host_archive *archive, const char *key, const char *path, const char *profile,
                              sluice_status status, sluice_error *err);

/* ---- repair.c ---- */

/* Makes the next backup a first one if the copy has lost objects. The caller owns the archive, and holds the key's lock. */
sluice_status host_copy_repair(host_transfer *transfer, const host_record *record, sluice_error *err);

/* ---- sweep.c; all of these do nothing for an archive in a directory ---- */

sluice_status host_sweep_garbage(const host_archive *archive, const char *key, const co_garbage *garbage,
                                 sluice_error *err);
/* Delete the old versions of the entire archive, of host.json, or of one record and its copy. They add to the report. */
sluice_status host_sweep_all_versions(const host_archive *archive, pf_versions_report *report, sluice_error *err);
sluice_status host_sweep_head_versions(const host_archive *archive, pf_versions_report *report, sluice_error *err);
sluice_status host_sweep_key_versions(const host_archive *archive, const char *key, pf_versions_report *report,
                                      sluice_error *err);

/* ---- term.c ---- */

typedef struct host_standing { /* of a directory towards the configured destination */
    host_server_role role;
    host_owner owner; /* that it is, was, or is trying to become */
    bool stored;      /* for this destination, which therefore has had a host.json */
    bool held;        /* a standby that was the primary, and may have commits that the archive lacks */
} host_standing;

/* Is the archive's term this directory's, or an unfinished claim by it or its twin? */
static inline bool host_standing_owns(const host_standing *standing, const host_owner *owner)
{
    return owner->term && pf_id_equal(&owner->id, &standing->owner.id) &&
           (owner->term <= standing->owner.term || owner->previous == standing->owner.term);
}

sluice_status host_standing_read(pf_volume *catalog, const host_config *config, host_standing *ret_standing,
                                 sluice_error *err);
sluice_status host_standing_write(const host_transfer *transfer, const host_standing *standing, sluice_error *err);
/* ALREADY_EXISTS if the archive is another directory's. */
sluice_status host_term_check_directory(const host_transfer *transfer, sluice_error *err);
sluice_status host_fail_lost_head(sluice_error *err);
/* Sets the archive's writer, and lost_head. FENCED unless the directory may write there; it then stays fenced. */
sluice_status host_term_resume(host_transfer *transfer, sluice_error *err);
/* Makes the directory the archive's owner in a new term, with this role. A claim stores that term later. */
sluice_status host_term_begin(host_transfer *transfer, host_server_role role, sluice_error *err);

sluice_status host_term_admit(const host_transfer *transfer, sluice_error *err); /* the last step of a promotion */
/* Ends the pending state of a key (host/disk/pending.h), whose lock the caller holds. */
sluice_status host_term_admit_key(const host_transfer *transfer, const char *key, sluice_error *err);
sluice_status host_term_fence(const host_transfer *transfer, sluice_error *err); /* if the directory is the primary */

/* ---- writers.c ---- */

/* LIVE_WRITER_CONTENTION if another supervisor hosts the listed graph. */
sluice_status host_check_not_shared(const host_config *config, const char *path, sluice_error *err);
/* Make one graph, or all of the host, refuse or admit every writer. */
sluice_status host_writers_fence_at(const char *path, bool fenced, sluice_error *err);
sluice_status host_writers_fence(pf_volume *catalog, const host_config *config, bool fenced, sluice_error *err);
/* Guard one graph in a directory, or all of the host, if the settings call for that and there is no guard yet. */
sluice_status host_writers_guard_at(const host_config *config, const host_graph_config *graph, const char *path,
                                    sluice_error *err);
sluice_status host_writers_guard_created(const host_config *config, const host_graph_config *graph, const char *id,
                                         sluice_error *err);
sluice_status host_writers_guard(const host_transfer *transfer, sluice_error *err);

/* ---- revision.c; the caller holds the key's lock ---- */

sluice_status host_revision_assign(const host_transfer *transfer, host_record *record,
                                   sluice_error *err);                                               /* to write it */
sluice_status host_revision_adopt(pf_volume *catalog, const host_record *record, sluice_error *err); /* once applied */
/* False also if the order is unknown. */
sluice_status host_revision_is_newer(pf_volume *catalog, const host_record *record, bool *ret_newer, sluice_error *err);
/* FENCED if another directory has written the record, or has removed its graph. */
sluice_status host_revision_check(pf_volume *catalog, const host_record *record, sluice_error *err);
sluice_status host_revision_check_removed(const host_transfer *transfer, const char *key, sluice_error *err);
/* Before an owner deletes a record of this revision number, and after a promotion has applied all such deletions. */
sluice_status host_revision_note_deleted(const host_transfer *transfer, uint64_t number, sluice_error *err);
/* Gives the archive a number for "deleted" that is at least the one which it has lost with its host.json. */
sluice_status host_revision_assume_deleted(host_transfer *transfer, sluice_error *err);
/* Creates the file for that ahead, so that it needs no room on the disk. */
sluice_status host_revision_prepare_deleted(const host_transfer *transfer, sluice_error *err);
sluice_status host_fail_outdated(sluice_error *err);

/* ---- backup.c ---- */

/* One round for a key, whose lock the caller holds: copies its graph and entry, or its removal. *ret_expires_us: when the copy of a removed
 * graph is due for deletion; else unchanged. */
sluice_status host_backup_key(host_transfer *transfer, const char *key, int64_t *ret_expires_us, sluice_error *err);

/* ---- restore.c ---- */

sluice_status host_restore_configuration(host_transfer *transfer, sluice_error *err); /* if its file is missing */

/* ---- retention.c ---- */

/* Appends the entry of a graph that is restored under `name`: the settings of `document`, and a retention if this host's
 * default would expire history that the original has kept. */
sluice_status host_retention_carry(const host_transfer *transfer, const host_record *record,
                                   const host_document *document, const char *name, pf_buffer *entry,
                                   sluice_error *err);
void host_put_retention(st_json *json, const host_retention *retention); /* as that member of a graph's settings */

/* ---- revocations.c ---- */

/* A merge patch for the settings of `saved`, the entry of the record `key`, that withdraws the access which the host has
 * withdrawn since. The caller frees it. */
sluice_status host_revocations_find(host_transfer *transfer, const char *key, const host_document *saved,
                                    st_tree **ret_patch, sluice_error *err);
/* Appends the record's entry, without the access that the directory's own last entry for that key lacks. */
sluice_status host_revocations_apply(host_transfer *transfer, const host_record *record, pf_buffer *entry,
                                     sluice_error *err);
/* Likewise in place, also for a removed graph that is kept, and only if the record grants more than that entry. */
sluice_status host_revocations_reduce(host_transfer *transfer, host_record *record, bool *ret_reduced,
                                      sluice_error *err);

#endif

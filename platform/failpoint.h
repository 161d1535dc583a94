/*
 * Failpoints: named places where a test can make the real program die, stop, fail or wait.
 *
 * SLUICE_FAILPOINT=name=action[@n][,name=action[@n]...]; actions: kill (SIGKILL self), stop (SIGSTOP self), error (the
 * place fails with IO), sleep:ms, killpool (kill the supervisor, then self), crash (abort). @n: the n-th passage over
 * the whole pool, once (default 1); @*: every passage. The names are one closed table, so that tests can enumerate it;
 * `sluice version --failpoints` lists it. Compiled out of release builds: PF_FAILPOINT is then SLUICE_OK.
 *
 * SLUICE_FAILPOINT_TRACE=FILE (a file that is there): each passage appends "name n", and each action that is taken
 * "name n action" before it is taken, so that a test knows which places a command passes and that its own was reached.
 *
 * Every volume call is one too: volume.create, .open, .publish, .remove, .make_folder, .remove_folder, .sync_dir,
 * .write, .sync, .lock (before the call); they belong to the same table.
 */
#ifndef PLATFORM_FAILPOINT_H
#define PLATFORM_FAILPOINT_H

#include "platform/fail.h"
#include <stdint.h>

/* X(identifier, "name"). Add new ones here, and nowhere else; keep them grouped by module. */
#define PF_FAILPOINTS(X)                                                                                               \
    X(VOLUME_CREATE, "volume.create")                                                                                  \
    X(VOLUME_OPEN, "volume.open")                                                                                      \
    X(VOLUME_PUBLISH, "volume.publish")                                                                                \
    X(VOLUME_REMOVE, "volume.remove")                                                                                  \
    X(VOLUME_MAKE_FOLDER, "volume.make_folder")                                                                        \
    X(VOLUME_REMOVE_FOLDER, "volume.remove_folder")                                                                    \
    X(VOLUME_SYNC_DIR, "volume.sync_dir")                                                                              \
    X(VOLUME_WRITE, "volume.write")                                                                                    \
    X(VOLUME_SYNC, "volume.sync")                                                                                      \
    X(VOLUME_LOCK, "volume.lock")                                                                                      \
    X(PREFLIGHT_CLASSIFY, "preflight.classify")                                                                        \
    X(PREFLIGHT_CREATE, "preflight.create")                                                                            \
    X(PREFLIGHT_WRITE, "preflight.write")                                                                              \
    X(PREFLIGHT_FILE_SYNC, "preflight.file_sync")                                                                      \
    X(PREFLIGHT_LOCK, "preflight.lock")                                                                                \
    X(PREFLIGHT_EXCLUSIVE, "preflight.exclusive")                                                                      \
    X(PREFLIGHT_REPLACE, "preflight.replace")                                                                          \
    X(PREFLIGHT_DIR_SYNC, "preflight.dir_sync")                                                                        \
    X(PREFLIGHT_MAP, "preflight.map")                                                                                  \
    X(PREFLIGHT_CLEANUP, "preflight.cleanup")                                                                          \
    X(BARRIER_BEFORE, "barrier.before")                                                                                \
    X(BARRIER_AFTER, "barrier.after")                                                                                  \
    X(READ_BEFORE_PIN, "read.before_pin")                                                                              \
    X(PREPARE_AFTER_PIN, "prepare.after_pin")                                                                          \
    X(LOAD_BEFORE_SPOOLING, "load.before_spooling")                                                                    \
    X(LOAD_WHILE_SPOOLING, "load.while_spooling")                                                                      \
    X(LOAD_AFTER_SPOOLING, "load.after_spooling")                                                                      \
    X(LOAD_AFTER_BOUNDARIES, "load.after_boundaries")                                                                  \
    X(LOAD_BEFORE_FRAGMENT, "load.before_fragment")                                                                    \
    X(LOAD_AFTER_SPILL, "load.after_spill")                                                                            \
    X(LOAD_AFTER_FRAGMENT_WRITE, "load.after_fragment_write")                                                          \
    X(LOAD_AFTER_THIN_FRAGMENT, "load.after_thin_fragment")                                                            \
    X(LOAD_AFTER_FRAGMENT_SYNC, "load.after_fragment_sync")                                                            \
    X(LOAD_AFTER_TASK_RESULT, "load.after_task_result")                                                                \
    X(LOAD_BEFORE_KEY_CHECK, "load.before_key_check")                                                                  \
    X(LOAD_AFTER_KEY_CHECK, "load.after_key_check")                                                                    \
    X(LOAD_AFTER_REJECTS, "load.after_rejects")                                                                        \
    X(LOAD_AFTER_ADJACENCY, "load.after_adjacency")                                                                    \
    X(LOAD_AFTER_BINDING, "load.after_binding")                                                                        \
    X(LOAD_AFTER_EDITS, "load.after_edits")                                                                            \
    X(MAINTAIN_AFTER_LIST, "maintain.after_list")                                                                      \
    X(MAINTAIN_AFTER_TASK_RESULT, "maintain.after_task_result")                                                        \
    X(MAINTAIN_AFTER_EDITS, "maintain.after_edits")                                                                    \
    X(INDEX_BEFORE_PUBLISH, "index.before_publish")                                                                    \
    X(INDEX_AFTER_PUBLISH, "index.after_publish")                                                                      \
    X(SCHEMA_AFTER_REWRITE, "schema.after_rewrite")                                                                    \
    X(SCHEMA_AFTER_BASE, "schema.after_base")                                                                          \
    X(KEYS_AFTER_DIRECTORY, "keys.after_directory")                                                                    \
    X(TABLE_AFTER_DIRECTORIES, "table.after_directories")                                                              \
    X(COMPACT_AFTER_MERGE, "compact.after_merge")                                                                      \
    X(PREPARE_AFTER_PLAN, "prepare.after_plan")                                                                        \
    X(RESERVATION_AFTER_TAKE, "reservation.after_take")                                                                \
    X(GATES_AFTER, "gates.after")                                                                                      \
    X(REVALIDATE_AFTER, "revalidate.after")                                                                            \
    X(ARM_BEFORE_SIDE_FILE, "arm.before_side_file")                                                                    \
    X(ARM_AFTER_SIDE_FILE, "arm.after_side_file")                                                                      \
    X(ARM_BEFORE_FRAME_SYNC, "arm.before_frame_sync")                                                                  \
    X(ARM_AFTER, "arm.after")                                                                                          \
    X(PUBLISH_AFTER_LINE, "publish.after_line")                                                                        \
    X(PUBLISH_AFTER_LOCK, "publish.after_lock")                                                                        \
    X(PUBLISH_AFTER_TAKE, "publish.after_take")                                                                        \
    X(PUBLISH_BEFORE_APPEND, "publish.before_append")                                                                  \
    X(PUBLISH_AFTER_LOG_RECORD_WRITE, "publish.after_log_record_write")                                                \
    X(PUBLISH_AFTER_LOG_RECORD_SYNC, "publish.after_log_record_sync")                                                  \
    X(PUBLISH_AFTER_MARK, "publish.after_mark")                                                                        \
    X(SEGMENT_AFTER_OPENING_SYNC, "segment.after_opening_sync")                                                        \
    X(SEGMENT_AFTER_CURRENT_WRITE, "segment.after_current_write")                                                      \
    X(SEGMENT_AFTER_CURRENT_SYNC, "segment.after_current_sync")                                                        \
    X(FINALIZE_BEFORE_AUDIT, "finalize.before_audit")                                                                  \
    X(FINALIZE_BEFORE_FOLLOW, "finalize.before_follow")                                                                \
    X(FINALIZE_BEFORE_RETIRE, "finalize.before_retire")                                                                \
    X(FINALIZE_AFTER_RETIRE, "finalize.after_retire")                                                                  \
    X(RECOVER_BEFORE_PUBLISH, "recover.before_publish")                                                                \
    X(RECOVER_BEFORE_AUDIT, "recover.before_audit")                                                                    \
    X(RECOVER_AFTER_AUDIT, "recover.after_audit")                                                                      \
    X(RECOVER_AFTER_RETIRE, "recover.after_retire")                                                                    \
    X(BRANCH_AFTER_RECEIPT, "branch.after_receipt")                                                                    \
    X(BRANCH_BEFORE_REF, "branch.before_ref")                                                                          \
    X(BRANCH_AFTER_REF, "branch.after_ref")                                                                            \
    X(BRANCH_BEFORE_REMOVE, "branch.before_remove")                                                                    \
    X(BRANCH_AFTER_REMOVE, "branch.after_remove")                                                                      \
    X(NEW_BRANCH_AFTER_FOLDER, "new_branch.after_folder")                                                              \
    X(NEW_BRANCH_BEFORE_CONFIRM, "new_branch.before_confirm")                                                          \
    X(NEW_BRANCH_AFTER_CONFIRM, "new_branch.after_confirm")                                                            \
    X(NEW_BRANCH_BEFORE_REF, "new_branch.before_ref")                                                                  \
    X(GC_BEFORE_BOUNDARY, "gc.before_boundary")                                                                        \
    X(GC_AFTER_BOUNDARY, "gc.after_boundary")                                                                          \
    X(GC_AFTER_MOVE, "gc.after_move")                                                                                  \
    X(GC_AFTER_LINEAGE, "gc.after_lineage")                                                                            \
    X(GC_AFTER_SEGMENT, "gc.after_segment")                                                                            \
    X(GC_AFTER_SCHEMAS, "gc.after_schemas")                                                                            \
    X(LEDGER_AFTER_RUN, "ledger.after_run")                                                                            \
    X(DROP_AFTER_CONTROL, "drop.after_control")                                                                        \
    X(DROP_AFTER_HORIZON, "drop.after_horizon")                                                                        \
    X(DROP_AFTER_FORGET, "drop.after_forget")                                                                          \
    X(DROP_AFTER_FILE, "drop.after_file")                                                                              \
    X(NOTE_AFTER_EVICTION, "note.after_eviction")                                                                      \
    X(NOTE_AFTER_WRITE, "note.after_write")                                                                            \
    X(PURGE_AFTER_REWRITE, "purge.after_rewrite")                                                                      \
    X(PURGE_AFTER_FRAME, "purge.after_frame")                                                                          \
    X(PURGE_AFTER_SEGMENT, "purge.after_segment")                                                                      \
    X(PURGE_AFTER_COMMIT, "purge.after_commit")                                                                        \
    X(RECEIVE_AFTER_DOWNLOAD, "receive.after_download")                                                                \
    X(RECEIVE_AFTER_PLACE, "receive.after_place")                                                                      \
    X(RECEIVE_AFTER_SEGMENT, "receive.after_segment")                                                                  \
    X(RECEIVE_AFTER_COMMIT, "receive.after_commit")                                                                    \
    X(RECEIVE_AFTER_GC, "receive.after_gc")                                                                            \
    X(RECEIVE_BEFORE_SETTLE, "receive.before_settle")                                                                  \
    X(PULL_BEFORE_MERGE, "pull.before_merge")                                                                          \
    X(PUSH_AFTER_CHECKPOINT, "push.after_checkpoint")                                                                  \
    X(PUSH_AFTER_BRANCH, "push.after_branch")                                                                          \
    X(PUSH_AFTER_MERGE, "push.after_merge")                                                                            \
    X(PUSH_AFTER_RESPONSE, "push.after_response")                                                                      \
    X(REMOTE_BEFORE_REMOVE, "remote.before_remove")                                                                    \
    X(REMOTE_AFTER_REMOVE, "remote.after_remove")                                                                      \
    X(CLONE_BEFORE_PUBLISH, "clone.before_publish")                                                                    \
    X(INIT_AFTER_LAYOUT, "init.after_layout")                                                                          \
    X(INIT_BEFORE_PUBLISH, "init.before_publish")                                                                      \
    X(INIT_AFTER_PUBLISH, "init.after_publish")                                                                        \
    X(UPGRADE_AFTER_FORMAT, "upgrade.after_format")                                                                    \
    X(UPGRADE_AFTER_LOG, "upgrade.after_log")                                                                          \
    X(CATALOG_AFTER_REVISION, "catalog.after_revision")                                                                \
    X(CATALOG_BEFORE_PUBLISH, "catalog.before_publish")                                                                \
    X(CATALOG_AFTER_PUBLISH, "catalog.after_publish")                                                                  \
    X(CATALOG_AFTER_RETIRE, "catalog.after_retire")                                                                    \
    X(CATALOG_AFTER_DELETE, "catalog.after_delete")                                                                    \
    X(CATALOG_BEFORE_REPLACE, "catalog.before_replace")                                                                \
    X(CATALOG_DURING_REPLACE, "catalog.during_replace")                                                                \
    X(CATALOG_AFTER_MOVE, "catalog.after_move")                                                                        \
    X(CATALOG_BEFORE_TOMBSTONE, "catalog.before_tombstone")                                                            \
    X(CATALOG_AFTER_FORGET, "catalog.after_forget")                                                                    \
    X(HOST_BACKUP_AFTER_COPY, "host_backup.after_copy")                                                                \
    X(HOST_BACKUP_AFTER_RECORD, "host_backup.after_record")                                                            \
    X(HOST_BACKUP_BEFORE_DELETE, "host_backup.before_delete")                                                          \
    X(CATALOG_BEFORE_EXCHANGE, "catalog.before_exchange")                                                              \
    X(CATALOG_AFTER_EXCHANGE, "catalog.after_exchange")                                                                \
    X(SCRUB_BEFORE_REWRITE, "scrub.before_rewrite")                                                                    \
    X(SCRUB_DURING_CLEAR, "scrub.during_clear")                                                                        \
    X(RESTORE_DURING_OMIT, "restore.during_omit")                                                                      \
    X(GUARD_BEFORE_FLUSH, "guard.before_flush")                                                                        \
    X(HOST_BACKUP_AFTER_DELETE, "host_backup.after_delete")                                                            \
    X(HOST_RESTORE_AFTER_COPY, "host_restore.after_copy")                                                              \
    X(HOST_RESTORE_AFTER_ENTRY, "host_restore.after_entry")                                                            \
    X(HOST_HEARTBEAT_BEFORE_DELETE, "host_heartbeat.before_delete")                                                    \
    X(HOST_TERM_BEFORE_SWAP, "host_term.before_swap")                                                                  \
    X(HOST_TERM_AFTER_SWAP, "host_term.after_swap")                                                                    \
    X(HOST_PENDING_AFTER_MARK, "host_pending.after_mark")                                                              \
    X(HOST_PENDING_AFTER_CLEAR, "host_pending.after_clear")                                                            \
    X(HOST_PROMOTE_AFTER_RAISE, "host_promote.after_raise")                                                            \
    X(HOST_PROMOTE_BEFORE_ADMIT, "host_promote.before_admit")                                                          \
    X(HOST_STANDBY_AFTER_COPY, "host_standby.after_copy")                                                              \
    X(HOST_REWIND_AFTER_DRAFT, "host_rewind.after_draft")                                                              \
    X(HOST_UNCOPIED_BEFORE_DELETE, "host_uncopied.before_delete")                                                      \
    X(HOST_STANDBY_AFTER_SET_ASIDE, "host_standby.after_set_aside")                                                    \
    X(COPY_AFTER_GUARD, "copy.after_guard")                                                                            \
    X(COPY_AFTER_TERM, "copy.after_term")                                                                              \
    X(PAST_AFTER_NOTE, "past.after_note")                                                                              \
    X(PAST_AFTER_EXPIRY, "past.after_expiry")                                                                          \
    X(BUCKET_AFTER_CLAIM, "bucket.after_claim")                                                                        \
    X(BUCKET_AFTER_UPLOAD, "bucket.after_upload")                                                                      \
    X(BUCKET_AFTER_IMAGE, "bucket.after_image")                                                                        \
    X(BUCKET_BEFORE_SWAP, "bucket.before_swap")                                                                        \
    X(BUCKET_AFTER_SWAP, "bucket.after_swap")                                                                          \
    X(CACHE_BEFORE_ADMIT, "cache.before_admit")                                                                        \
    X(LEASE_AFTER_TAKE, "lease.after_take")                                                                            \
    X(SUMMARY_BEFORE_PUBLISH, "summary.before_publish")                                                                \
    X(BUCKET_AFTER_VERSIONS, "bucket.after_versions")                                                                  \
    X(GC_AFTER_EXPIRY, "gc.after_expiry")                                                                              \
    X(GC_AFTER_DELETE, "gc.after_delete")                                                                              \
    X(PARTS_AFTER_BEGIN, "parts.after_begin")                                                                          \
    X(PARTS_WHILE_STORING, "parts.while_storing")                                                                      \
    X(PARTS_AFTER_STAGE, "parts.after_stage")                                                                          \
    X(PARTS_AFTER_RESULT, "parts.after_result")                                                                        \
    X(HOLD_AFTER_CREATE, "hold.after_create")                                                                          \
    X(HOLD_AFTER_REVOKE, "hold.after_revoke")                                                                          \
    X(PARTS_BEFORE_COMMIT, "parts.before_commit")                                                                      \
    X(PARTS_AFTER_GATHER, "parts.after_gather")                                                                        \
    X(PARTS_AFTER_COMMIT, "parts.after_commit")                                                                        \
    X(CLUSTER_AFTER_RESERVE, "cluster.after_reserve")                                                                  \
    X(CLUSTER_AFTER_TASKS, "cluster.after_tasks")                                                                      \
    X(CLUSTER_AFTER_ROUND, "cluster.after_round")                                                                      \
    X(SECRET_BEFORE_LINK, "secret.before_link")                                                                        \
    X(WORKER_AFTER_START, "worker.after_start")                                                                        \
    X(WORKER_AFTER_TAKE, "worker.after_take")                                                                          \
    X(WORKER_BEFORE_DONE, "worker.before_done")

typedef enum pf_failpoint {
#define PF_FAILPOINT_ENUM(identifier, name) PF_FP_##identifier,
    PF_FAILPOINTS(PF_FAILPOINT_ENUM)
#undef PF_FAILPOINT_ENUM
        PF_FAILPOINT_COUNT
} pf_failpoint;

const char *pf_failpoint_name(pf_failpoint point);
/* Reads SLUICE_FAILPOINT and SLUICE_FAILPOINT_TRACE once; USAGE for an unknown name or action. Call at program start.
 */
sluice_status pf_failpoints_init(sluice_error *err);
/* Passages are counted in these cells (PF_FAILPOINT_COUNT of them, in the shared region) instead of in this process,
 * what was counted before included. NULL takes the counts back; before the cells are unmapped. */
void pf_failpoints_share(uint32_t *counters);
/* Whom killpool kills first (0: nobody). */
void pf_failpoints_pool(int supervisor_pid);
/* From here on this process and its children have no rules. */
void pf_failpoints_forget(void);
/* Told of each passage before any rule strikes (tests, with the simulated disk); NULL: nobody. */
typedef void pf_failpoint_watch(void *context, pf_failpoint point);
void pf_failpoints_watch(pf_failpoint_watch *watch, void *context);
sluice_status pf_failpoint_hit(pf_failpoint point, sluice_error *err);

#if SLUICE_FAILPOINTS
#define PF_FAILPOINT(identifier, err) pf_failpoint_hit(PF_FP_##identifier, (err))
#else
#define PF_FAILPOINT(identifier, err) ((void)(err), SLUICE_OK)
#endif

#endif

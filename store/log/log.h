/*
 * A log is the append-only sequence of records that decides what is committed. Each branch has one, and so has the
 * graph's control state. A generation is one numbered record, which holds a commit, a group of commits, or a new
 * control state. A generation is acknowledged once it has been flushed and may be reported as committed.
 *
 * A record consists of a header, a JSON manifest and optional binary attachments. The log is split into files called
 * segments, and only the newest, the active segment, is appended to. A segment's opening record holds the state that
 * the segment starts from. A segment's salt is a random value that appears in the header of each of its records.
 *
 * These files are in the log's directory F, which is "branches/<incarnation>" or "control". Their byte layouts are in
 * docs/internals/format.md "Log".
 *
 *   F/log/<number>.seg  A segment. It is preallocated with zeros, and holds an opening record and then generation
 *                       records. Each record starts on a 4 KiB boundary with a header of 256 bytes.
 *   F/CURRENT           Names the active segment by its number and the SHA-256 of its opening record.
 *   F/acknowledged      The durable watermark ("mark" in identifiers): the highest acknowledged generation. It is
 *                       written before the publish lock is released, and synced later.
 *   F/lineage/<number>  The commit history of a segment that gc has removed.
 *   F/suspect           Exists from an I/O error until the log is repaired.
 *   F/locks             Used for byte-range locks (locks/oslock.h). It decides no commit.
 *
 * Each record contains the digest of its parent, so the records form a chain. A record is intact if its header
 * checksum, SHA-256, length, salt, number and parent are all correct. The tail ("end" in identifiers) is the last
 * intact record of the chain that starts at the active segment's opening record. The tail defines the current state.
 *
 * Invariants:
 *   - Only the holder of the publish lock appends, and only at the tail.
 *   - The tail is followed by zeros or by a torn record. A torn record is ignored, and the next append overwrites it.
 *   - The log is CORRUPT if its tail is below the watermark, or if a damaged record has a valid successor. Only salvage
 *     ever chooses a tail among the surviving records.
 *   - A reader reads the watermark first, and reports a record as damaged only after reading it a second time.
 *
 * Crash rule: a tail above the watermark may come from a writer that died before its flush. A caller must therefore
 * settle the log before building on it. st_log_settle, under the publish lock, writes the same bytes again, syncs them
 * and advances the watermark. After an interrupted segment switch it also rewrites and syncs CURRENT.
 */
#ifndef STORE_LOG_LOG_H
#define STORE_LOG_LOG_H

#include "platform/buffer.h"
#include "platform/digest.h"
#include "platform/volume/volume.h"

#define ST_FORMAT         5u /* the version that is written: in FORMAT, and in the segments of logs */
#define ST_FORMAT_LEDGER  5u /* the first in which chosen operation ids are kept for good */
#define ST_RECORD_ALIGN   4096u
#define ST_RECORD_HEAD    256u
#define ST_SEGMENT_FIRST  (256u * 1024u)
#define ST_IDLE_ROOM      (UINT64_C(4) * ST_RECORD_ALIGN) /* instead, for a branch that may hardly be written */
#define ST_SEGMENT_MAX    (4u * 1024u * 1024u)
#define ST_SEGMENT_STREAM (UINT64_C(8) << 20) /* instead, for a handle that fills segments */

#define ST_NEWER_FORMAT_HINT "use a newer release of Sluice"

typedef enum st_record_kind { ST_RECORD_OPENING = 1, ST_RECORD_GENERATION = 2 } st_record_kind;

typedef struct st_log st_log;

typedef struct st_log_position {
    uint64_t number;       /* generation; 0 before the first */
    pf_sha256 digest;      /* of its record; zero before the first; a new branch's: the fork commit's generation */
    uint64_t segment;      /* active segment */
    uint64_t acknowledged; /* the watermark as last read */
} st_log_position;

typedef struct st_record {
    st_record_kind kind;
    uint64_t number;
    pf_sha256 parent, own;
    uint64_t segment, offset;
    const char *manifest; /* JSON and LF */
    size_t manifest_length;
    const uint8_t *attachments;
    size_t attachments_length;
    uint8_t *storage; /* owned */
    bool collected;   /* read from a lineage file: the manifest is reduced, and there are no attachments */
} st_record;
void st_record_free(st_record *record); /* safe on a zeroed one */

/* Encodes the opening record of the next segment: all state pages and the receipt table, as of the log's tail at the
 * time of the call. During a repair, that tail may differ from the one that the handle knew before. */
typedef struct st_opening_source {
    void *context;
    sluice_status (*encode)(void *context, pf_buffer *manifest, pf_buffer *attachments, sluice_error *err);
} st_opening_source;

/* Creates a durable log in an existing, empty directory. Its opening record continues the generation with `number` and
 * `digest`, and is followed by `room` bytes for records. Its watermark starts at `number`. */
sluice_status st_log_make(pf_volume *volume, const char *folder, uint64_t room, uint64_t incarnation, uint64_t number,
                          const pf_sha256 *digest, const pf_buffer *opening_manifest,
                          const pf_buffer *opening_attachments, sluice_error *err);
/* Reads CURRENT, checks the opening record, and follows the chain to its tail. Reads only the active segment. */
sluice_status st_log_open(pf_volume *volume, const char *folder, uint64_t incarnation, pf_access access,
                          st_log **ret_log, sluice_error *err);
void st_log_close(st_log *log); /* NULL allowed */
/* Follows the chain from the last known tail, across segment switches. */
sluice_status st_log_refresh(st_log *log, sluice_error *err);
/* Refreshes only if the watermark is beyond the known tail or in another segment. Otherwise it costs one small read,
 * and an intact but unacknowledged record is left for the next refresh. */
sluice_status st_log_catch_up(st_log *log, sluice_error *err);
/* The newest acknowledged generation, without following the log. NOT_FOUND if the watermark is missing or torn. */
sluice_status st_log_read_watermark(st_log *log, uint64_t *ret_number, sluice_error *err);
st_log_position st_log_end(const st_log *log);
uint64_t st_log_incarnation(const st_log *log);
/* The format version of the active segment, as last refreshed. It never decreases. */
unsigned st_log_version(const st_log *log);
/* Reads generation `number` from any segment. NOT_FOUND if this log never held it, or if gc has removed its segment. */
sluice_status st_log_read(st_log *log, uint64_t number, st_record *ret_record, sluice_error *err);
/* Hands over a record that a recent refresh has read and verified, without I/O. Returns false if the record is not
 * cached, for example because it is large or has already been taken. */
bool st_log_take_followed(st_log *log, uint64_t number, st_record *ret_record);
/* Like st_log_read, but falls back to the lineage file if the segment is gone, and then sets `collected`. It suits
 * callers that need only the commits' metadata. */
sluice_status st_log_read_lineage(st_log *log, uint64_t number, st_record *ret_record, sluice_error *err);
/* The active segment's opening record. */
sluice_status st_log_read_opening(st_log *log, st_record *ret_record, sluice_error *err);
/* The same without its attachments, which are up to a megabyte of receipts. */
sluice_status st_log_read_opening_manifest(st_log *log, st_record *ret_record, sluice_error *err);
/* Reads the opening record of the segment that holds generation `number`. With `behind`, it reads that of the segment
 * which starts after this generation. NOT_FOUND if there is no such segment. */
sluice_status st_log_read_opening_of(st_log *log, uint64_t number, bool behind, st_record *ret_record,
                                     sluice_error *err);
/* Walks back through opening records, from the active one. `each` sets *number to a generation that the next record
 * must still follow, or to 0 to stop. The walk also stops if there is no such record, or at a collected segment. */
typedef sluice_status st_opening_fn(void *context, const st_record *opening, uint64_t *number, sluice_error *err);
sluice_status st_log_walk_openings(st_log *log, st_opening_fn *each, void *context, sluice_error *err);
/* The digest of a generation in the active segment as last refreshed, or in the previous segment if that is open. NULL
 * for any other generation. */
const pf_sha256 *st_log_recent_digest(st_log *log, uint64_t number);
/* The first generation number that can still be read. */
uint64_t st_log_first(const st_log *log);

/* ---- cuts, salvage and copies ---- */

typedef struct st_log_cut { /* the tail of a log at one moment */
    uint64_t incarnation;
    uint64_t segment; /* the active one, with the digest of its opening record */
    pf_sha256 opening;
    uint64_t number; /* the last generation, with the digest of its record */
    pf_sha256 digest;
} st_log_cut;
/* The tail as this handle knows it. If the watermark is lower and in the same segment, the cut is at the watermark. */
st_log_cut st_log_cut_of(const st_log *log);
/* Opens a log for reading as of a cut. It ignores CURRENT, the watermark and all later records. CORRUPT if the log does
 * not match the cut's digests. */
sluice_status st_log_open_at(pf_volume *volume, const char *folder, const st_log_cut *until, st_log **ret_log,
                             sluice_error *err);
/* Opens a log for salvage: every intact record can be read, whatever damage surrounds it. If the log fails the checks
 * of a normal open, or any record of its active segment is damaged, CURRENT and the watermark are ignored and the
 * newest intact record is the tail. *ret_seen is then the newest generation of which there is a trace, and otherwise
 * 0. */
sluice_status st_log_open_damaged(pf_volume *volume, const char *folder, uint64_t incarnation, st_log **ret_log,
                                  uint64_t *ret_seen, sluice_error *err);
/* The newest generation that may have been acknowledged. This is the watermark, if it covers the tail. Otherwise it is
 * the tail, plus one unless the block after the tail reads as zeros. */
uint64_t st_log_trace(const st_log *log);
/* The digest of generation `number` in its chain; *ret_known false when it is not retained. */
sluice_status st_log_digest_at(st_log *log, uint64_t number, bool *ret_known, pf_sha256 *ret_digest, sluice_error *err);

typedef struct st_copied {
    uint64_t files, bytes;               /* written */
    uint64_t reused_files, reused_bytes; /* already in the copy */
} st_copied;
/* Durably copies a log, as of its cut, into `folder` on another volume. CURRENT and the watermark are written last.
 * `have` is the tail of the existing copy, or NULL to create the directory. The caller checks that the existing copy is
 * a prefix of this log (st_log_digest_at), and hides the unfinished copy from readers. */
sluice_status st_log_copy(st_log *log, pf_volume *to, const char *folder, const st_log_cut *have, st_copied *copied,
                          sluice_error *err);
/* Durably rolls a log back to one of its own cuts: zeroes the rest of that segment, removes the lineage files from that
 * segment on, and rewrites CURRENT and the watermark. It may be interrupted and repeated any number of times. */
sluice_status st_log_put_back(pf_volume *volume, const char *folder, const st_log_cut *cut, sluice_error *err);

/* Allocates the memory for appending a record of this size, so that this need not happen under the publish lock. */
sluice_status st_log_reserve(st_log *log, size_t bytes, sluice_error *err);

/* ---- below: only under this log's publish lock ---- */

/* Refreshes the log. If the tail is above the watermark, makes it durable and advances the watermark. */
sluice_status st_log_settle(st_log *log, sluice_error *err);
/* Takes the place of st_log_settle and the check for `suspect`, for a caller that knows that no other handle has had the
 * publish lock since this one appended. It makes no call. False if anything has failed in that append or since, because a failed
 * segment switch may have changed CURRENT. */
bool st_log_resume(st_log *log);
typedef enum st_append_outcome {
    ST_APPEND_ACKNOWLEDGED, /* flushed, and so durable */
    ST_APPEND_NOT,          /* certainly not in the chain */
    ST_APPEND_VISIBLE,      /* intact in the chain, but its flush failed: the log is now suspect */
    ST_APPEND_UNKNOWN       /* the log could not be read again */
} st_append_outcome;
/* Appends the next generation with one write and one flush. If the record does not fit, it switches segments first. The
 * log must be settled and refreshed. After a failed write or flush, it reads the record back to determine the outcome.
 * *ret_outcome is always set. */
sluice_status st_log_append(st_log *log, const pf_buffer *manifest, const pf_buffer *attachments,
                            const st_opening_source *opening, st_append_outcome *ret_outcome, pf_sha256 *ret_digest,
                            sluice_error *err);
/* Work for the time in which the disk writes a record. It sees a log that ends with that record, and only reads it. If
 * the append then fails, the caller must discard whatever the work derived from the record. */
typedef struct st_overlap {
    void (*work)(void *context);
    void *context;
} st_overlap;
/* Like st_log_append, without repeating the caller's checks. Since taking the lock, the caller must have checked the
 * root's identity, found the log not suspect, and settled it. `overlap` may be NULL. */
sluice_status st_log_append_settled(st_log *log, const pf_buffer *manifest, const pf_buffer *attachments,
                                    const st_opening_source *opening, const st_overlap *overlap,
                                    st_append_outcome *ret_outcome, pf_sha256 *ret_digest, sluice_error *err);
/* Switches to a segment of ST_FORMAT if the active one is older. Earlier releases then refuse the log, also on an open
 * handle. The log must be settled and not suspect. */
sluice_status st_log_upgrade(st_log *log, const st_opening_source *opening, sluice_error *err);
/* Switches to a new segment, so that no later record shares a file with an earlier one. The same conditions hold. */
sluice_status st_log_rotate(st_log *log, const st_opening_source *opening, sluice_error *err);
/* Syncs the watermark if this handle has written it since its last sync. st_log_close and a segment switch call it. */
sluice_status st_log_sync_mark(st_log *log, sluice_error *err);
/* Returns SUSPECT if the file `suspect` exists, or if this handle had an I/O error and could not create that file. */
sluice_status st_log_check_suspect(st_log *log, sluice_error *err);
/* Repairs a suspect log by the steps in suspect.c. A log that is not suspect is only refreshed. */
sluice_status st_log_heal(st_log *log, const st_opening_source *opening, sluice_error *err);

/* ---- removing segments (gc, under its claim) ---- */

typedef struct st_log_segment {
    uint64_t number;
    uint64_t first, last; /* the generations that belong to it; none if first > last */
    bool active;
    bool collected; /* its lineage file exists; after an interrupted gc, the segment may exist too */
} st_log_segment;
/* Every segment, oldest first; malloc'd. */
sluice_status st_log_segments(st_log *log, st_log_segment **ret_segments, size_t *ret_count, sluice_error *err);
/* Durably creates F/lineage/<number> for a segment other than the active one. `compact` returns the part of a record's
 * manifest to keep. The call also succeeds if an earlier one has already written the file. */
typedef sluice_status st_log_compact_fn(void *context, const st_record *record, pf_buffer *ret_manifest,
                                        sluice_error *err);
sluice_status st_log_keep_lineage(st_log *log, uint64_t number, st_log_compact_fn *compact, void *context,
                                  sluice_error *err);
/* "F/log/<number>.seg" */
void st_log_segment_path(const st_log *log, uint64_t number, char ret_path[128]);

/* Reads and checks every record of every segment, and calls `each` for it. For a segment that gc has removed, it only
 * follows the chain of digests, and does not call `each`. */
typedef sluice_status st_log_record_fn(void *context, const st_record *record, sluice_error *err);
sluice_status st_log_verify(st_log *log, st_log_record_fn *each, void *context, sluice_error *err);

#endif

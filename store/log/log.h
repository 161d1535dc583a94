/*
 * A log is the append-only sequence of records that decides what is committed. Each branch has one, and so has the
 * graph's control state. A generation is one numbered record, which holds a commit or a group of commits.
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
 *   F/locks             Used for byte-range locks (locks/oslock.h). It is never mapped and decides no commit.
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

#define ST_FORMAT          2u /* the version of a new graph, and of the segments of its logs */
#define ST_FORMAT_FEATURES 3u /* the newest version: that of a graph that lists required features */
#define ST_RECORD_ALIGN    4096u
#define ST_RECORD_HEAD     256u
#define ST_SEGMENT_FIRST   (256u * 1024u)
#define ST_SEGMENT_MAX     (4u * 1024u * 1024u)
#define ST_SEGMENT_STREAM  (UINT64_C(8) << 20) /* instead, for a handle that fills segments */

typedef enum st_record_kind { ST_RECORD_OPENING = 1, ST_RECORD_GENERATION = 2 } st_record_kind;

typedef struct st_log st_log;

typedef struct st_log_position {
    uint64_t number;       /* generation; 0 before the first */
    pf_sha256 digest;      /* of its record; zero before the first; a new branch's: the fork commit's generation */
    uint64_t segment;      /* active segment */
    uint64_t acknowledged; /* the mark as last read */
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
    bool collected;   /* its segment is gone: the manifest is what its lineage kept, without attachments */
} st_record;
void st_record_free(st_record *record); /* safe on a zeroed one */

/* Encodes the opening record of the next segment: all state pages and the receipt table as of the end of the log at the
 * moment of the call (which, when healing, may be another one than the handle knew before). */
typedef struct st_opening_source {
    void *context;
    sluice_status (*encode)(void *context, pf_buffer *manifest, pf_buffer *attachments, sluice_error *err);
} st_opening_source;

/* Makes a log in the existing, empty folder: first segment with its opening record (which continues `number` and
 * `digest`), acknowledged (= number), locks, suspect absent, CURRENT; everything synced, the folder too. */
sluice_status st_log_make(pf_volume *volume, const char *folder, unsigned version, uint64_t incarnation,
                          uint64_t number, const pf_sha256 *digest, const pf_buffer *opening_manifest,
                          const pf_buffer *opening_attachments, sluice_error *err);
/* Reads CURRENT, checks the opening record, follows the chain to its end. Reads one segment at most. */
sluice_status st_log_open(pf_volume *volume, const char *folder, uint64_t incarnation, pf_access access,
                          st_log **ret_log, sluice_error *err);
void st_log_close(st_log *log); /* NULL allowed */
/* Follows the chain (and segment switches) from the last end known. */
sluice_status st_log_refresh(st_log *log, sluice_error *err);
/* Refreshes when something was acknowledged behind the end known; else it is one small read, and a record that is whole
 * but not acknowledged is left for the next refresh. */
sluice_status st_log_catch_up(st_log *log, sluice_error *err);
/* The newest acknowledged generation, without following the log. NOT_FOUND if the watermark is missing or torn. */
sluice_status st_log_read_watermark(st_log *log, uint64_t *ret_number, sluice_error *err);
st_log_position st_log_end(const st_log *log);
uint64_t st_log_incarnation(const st_log *log);
/* The format version of the active segment, as last refreshed. It never decreases. */
unsigned st_log_version(const st_log *log);
/* The record of generation `number` (in any segment that still exists); NOT_FOUND when it was never there or is
 * collected. */
sluice_status st_log_read(st_log *log, uint64_t number, st_record *ret_record, sluice_error *err);
/* The same as it was read and found whole when the log was last refreshed; false: it was not, is large, or was asked
 * for since. */
bool st_log_take_followed(st_log *log, uint64_t number, st_record *ret_record);
/* The same, and when its segment is gone what its lineage kept of it (`collected`): for whom commits are enough. */
sluice_status st_log_read_lineage(st_log *log, uint64_t number, st_record *ret_record, sluice_error *err);
/* The active segment's opening record. */
sluice_status st_log_read_opening(st_log *log, st_record *ret_record, sluice_error *err);
/* The same without its attachments, which are up to a megabyte of receipts. */
sluice_status st_log_read_opening_manifest(st_log *log, st_record *ret_record, sluice_error *err);
/* The opening record of the segment that holds generation `number`; or, `behind`, of the one that continues it.
 * NOT_FOUND. */
sluice_status st_log_read_opening_of(st_log *log, uint64_t number, bool behind, st_record *ret_record,
                                     sluice_error *err);
/* Walks back through opening records, from the active one. `each` sets *number to a generation that the next record
 * must still follow, or to 0 to stop. The walk also stops if there is no such record, or at a collected segment. */
typedef sluice_status st_opening_fn(void *context, const st_record *opening, uint64_t *number, sluice_error *err);
sluice_status st_log_walk_openings(st_log *log, st_opening_fn *each, void *context, sluice_error *err);
/* The digest of a generation of the active segment, as last refreshed, or of the one before where that is open; NULL:
 * it is none of these. */
const pf_sha256 *st_log_recent_digest(st_log *log, uint64_t number);
/* The first generation number that can still be read. */
uint64_t st_log_first(const st_log *log);

/* ---- a log as it stood (copy.c) ---- */

typedef struct st_log_cut { /* where it ended */
    uint64_t incarnation;
    uint64_t segment; /* the active one, with the digest of its opening record */
    pf_sha256 opening;
    uint64_t number; /* the last generation, with the digest of its record */
    pf_sha256 digest;
} st_log_cut;
/* Where it ends, as this handle knows it; at the mark, when there is one and the end is above it. */
st_log_cut st_log_cut_of(const st_log *log);
/* The log as it stood, for reading: neither CURRENT nor the mark is asked, and what stands behind is not there. CORRUPT
 * when it is not the log that it was. */
sluice_status st_log_open_at(pf_volume *volume, const char *folder, const st_log_cut *until, st_log **ret_log,
                             sluice_error *err);
/* Opens a log for salvage: every intact record can be read, whatever damage surrounds it. If the active segment fails
 * its checks, CURRENT and the mark are ignored and the newest intact record is the tail.
 * *ret_seen: the newest generation of which such a segment has a trace, else 0. */
sluice_status st_log_open_damaged(pf_volume *volume, const char *folder, uint64_t incarnation, st_log **ret_log,
                                  uint64_t *ret_seen, sluice_error *err);
/* The newest generation that there may have been: its end, what the mark says, or one more when something stands behind
 * the end of which no mark says that it is nothing. */
uint64_t st_log_trace(const st_log *log);
/* The digest of generation `number` in its chain; *ret_known false when it is not retained. */
sluice_status st_log_digest_at(st_log *log, uint64_t number, bool *ret_known, pf_sha256 *ret_digest, sluice_error *err);

typedef struct st_copied {
    uint64_t files, bytes;               /* written */
    uint64_t reused_files, reused_bytes; /* there already */
} st_copied;
/* Copies a log as of its cut into `folder` of another volume, synced, CURRENT and mark last. `have`: where the copy
 * that is there ends, which continues as this log does (st_log_digest_at) and under no eye that minds a log half
 * copied; NULL: nothing is there, the folder is made. */
sluice_status st_log_copy(st_log *log, pf_volume *to, const char *folder, const st_log_cut *have, st_copied *copied,
                          sluice_error *err);
/* Puts a log back to a cut of its own: what stands behind becomes zeros, CURRENT and mark are made anew; synced. May be
 * begun again any number of times. */
sluice_status st_log_put_back(pf_volume *volume, const char *folder, const st_log_cut *cut, sluice_error *err);

/* Memory for appending a record of so many bytes, taken before the lock. */
sluice_status st_log_reserve(st_log *log, size_t bytes, sluice_error *err);

/* ---- below: only under this log's publish lock ---- */

/* Makes the end acknowledged when it is above the mark. */
sluice_status st_log_settle(st_log *log, sluice_error *err);
typedef enum st_append_outcome {
    ST_APPEND_ACKNOWLEDGED, /* flushed, mark written */
    ST_APPEND_NOT,          /* surely not in the chain */
    ST_APPEND_VISIBLE,      /* whole in the chain, but its flush failed: the log is now suspect */
    ST_APPEND_UNKNOWN       /* the log could not be read again */
} st_append_outcome;
/* Appends generation end+1: one write and one flush, preceded by a segment switch when it does not fit. The log must be
 * settled and refreshed. After any failure the outcome is found by reading again; *ret_outcome is always set. */
sluice_status st_log_append(st_log *log, const pf_buffer *manifest, const pf_buffer *attachments,
                            const st_opening_source *opening, st_append_outcome *ret_outcome, pf_sha256 *ret_digest,
                            sluice_error *err);
/* Work for the time in which the disk writes a record. It sees a log that ends with that record, and only reads it. If
 * the append then fails, the caller must discard whatever the work derived from the record. */
typedef struct st_overlap {
    void (*work)(void *context);
    void *context;
} st_overlap;
/* The same for who, under this very hold of the lock, has checked the root's identity, found the log not suspect and
 * settled it: these are not looked at a second time. `overlap` may be NULL. */
sluice_status st_log_append_settled(st_log *log, const pf_buffer *manifest, const pf_buffer *attachments,
                                    const st_opening_source *opening, const st_overlap *overlap,
                                    st_append_outcome *ret_outcome, pf_sha256 *ret_digest, sluice_error *err);
/* Switches to a segment of this version if the active one is older. Older programs then refuse the log, also on an open
 * handle. The log must be settled and not suspect. */
sluice_status st_log_upgrade(st_log *log, unsigned version, const st_opening_source *opening, sluice_error *err);
/* Switches to a new segment, so that no later record shares a file with an earlier one. The same conditions hold. */
sluice_status st_log_rotate(st_log *log, const st_opening_source *opening, sluice_error *err);
/* Syncs the mark when this handle wrote it since: on closing (st_log_close does it) and after a segment
 * switch. */
sluice_status st_log_sync_mark(st_log *log, sluice_error *err);
/* SLUICE_OK, or SUSPECT when a mark file is there or was set by this process. */
sluice_status st_log_check_suspect(st_log *log, sluice_error *err);
/* Verifies the medium past the cache, opens a new segment that carries the newest record again, removes the mark last.
 */
sluice_status st_log_heal(st_log *log, const st_opening_source *opening, sluice_error *err);

/* ---- segments that go (collection, under its claim) ---- */

typedef struct st_log_segment {
    uint64_t number;
    uint64_t first, last; /* the generations that count as its; first > last: none */
    bool active;
    bool collected; /* its lineage stands; the segment's own file may, too, when collection was cut short */
} st_log_segment;
/* Every segment, oldest first; malloc'd. */
sluice_status st_log_segments(st_log *log, st_log_segment **ret_segments, size_t *ret_count, sluice_error *err);
/* Makes F/lineage/<number>, whole and synced: what stays of a segment that is not the active one. `compact` gives of a
 * record's manifest what is to be kept. Done already is done. */
typedef sluice_status st_log_compact_fn(void *context, const st_record *record, pf_buffer *ret_manifest,
                                        sluice_error *err);
sluice_status st_log_keep_lineage(st_log *log, uint64_t number, st_log_compact_fn *compact, void *context,
                                  sluice_error *err);
/* "F/log/<number>.seg" */
void st_log_segment_path(const st_log *log, uint64_t number, char ret_path[128]);

/* Reads and checks every record of every segment (verify); calls `each` per record, not for those whose segment is
 * gone: of these the chain of digests is followed. */
typedef sluice_status st_log_record_fn(void *context, const st_record *record, sluice_error *err);
sluice_status st_log_verify(st_log *log, st_log_record_fn *each, void *context, sluice_error *err);

#endif

/*
 * Declares the on-disk structures and the in-memory state that the files of store/log share. No other part of the
 * product includes this header. log.h defines the terms.
 *
 *   record.c      encodes and verifies one record in memory
 *   sector.c      the checksummed sector that CURRENT, `acknowledged` and `suspect` use
 *   opening.c     the log's own line in an opening record
 *   segment.c     creates, reads and indexes one segment, and finds its tail
 *   from_mark.c   opens a segment for reading, starting at the watermark
 *   current.c     the file CURRENT
 *   mark.c        the durable watermark, in the file `acknowledged`
 *   prefix.c      the checksum of the active segment's verified prefix, in the same file
 *   suspect.c     the file `suspect`, and the repair after an I/O error
 *   lineage.c     the history that remains of a segment after gc
 *   horizon.c     drops segments together with their lineage
 *   make.c        creates a log
 *   log.c         opens and refreshes a log, and reads generations by number
 *   append.c      settles the tail, switches segments and appends
 *   rewind.c      forgets the records of a transaction that was rolled back
 *   log_verify.c  verifies an entire log
 *   damaged.c     opens a damaged log for salvage
 *   copy.c        copies a log to another volume, or rolls a copy back
 */
#ifndef STORE_LOG_INTERNAL_H
#define STORE_LOG_INTERNAL_H

#include "platform/volume/parking.h"
#include "store/log/log.h"

#define ST_SECTOR       512u
#define ST_RECORD_MAX   (256u * 1024u * 1024u) /* bytes of one record; more is RESOURCE_LIMIT */
#define ST_CURRENT_SIZE 8192u
#define ST_MARK_SIZE    4096u /* the first sector is the watermark, and the second the verified prefix */
/* The most earlier segments that an opening record lists. Older ones are found through the oldest in the list. */
#define ST_EARLIER_MAX 64u

/* ---- record.c ---- */

typedef struct st_head {
    unsigned version;
    st_record_kind kind;
    uint32_t manifest_length;
    uint64_t number, body_length, attachments_length, incarnation;
    uint8_t salt[16];
    pf_sha256 parent, own;
} st_head;

typedef enum st_head_state { ST_HEAD_NONE, ST_HEAD_VALID, ST_HEAD_NEWER } st_head_state;

/* The header fields that a record must have to continue a chain. */
typedef struct st_expected {
    unsigned version; /* to write; a repaired segment may repeat a record of an older one */
    st_record_kind kind;
    uint64_t number, incarnation;
    uint8_t salt[16];
    pf_sha256 parent;
} st_expected;

/* Encodes a record: header, manifest (JSON and LF), attachments, and padding to ST_RECORD_ALIGN. *ret_own receives its
 * digest. */
sluice_status st_record_encode(const st_expected *place, const void *manifest, size_t manifest_length,
                               const void *attachments, size_t attachments_length, pf_buffer *ret_bytes,
                               pf_sha256 *ret_own, sluice_error *err);
/* Replaces the salt of an encoded record, so that it can go into another segment. Its digest does not change. */
void st_record_resalt(uint8_t *bytes, const uint8_t salt[16]);
/* Decodes ST_RECORD_HEAD bytes. Returns ST_HEAD_NONE unless they are an intact record header. */
st_head_state st_head_decode(const uint8_t *bytes, st_head *ret_head);
uint64_t st_head_record_size(const st_head *head);
bool st_head_fits(const st_head *head, const st_expected *expected);
/* Checks the digest, the padding and the manifest's final LF. `bytes` holds the entire record, and is modified during
 * the call and then restored. */
bool st_record_body_is_whole(const st_head *head, uint8_t *bytes);
/* Fills in a record that points into `bytes`. With `owned`, the record takes ownership of them. */
void st_record_view(const st_head *head, uint64_t segment, uint64_t offset, uint8_t *bytes, bool owned,
                    st_record *ret_record);
bool st_bytes_are_zero(const uint8_t *bytes, size_t length);

/* ---- segment.c ---- */

typedef struct st_entry { /* a generation record of a segment */
    uint64_t number, offset, size;
    pf_sha256 own;
    uint64_t check; /* XXH3-64 of its bytes when its digest was verified, which saves doing that again; 0: it was not */
} st_entry;

typedef struct st_earlier { /* an earlier segment, as an opening record names it */
    uint64_t number;        /* of the segment */
    uint64_t first;         /* the first generation in it */
    pf_sha256 opening;
} st_earlier;

typedef struct st_stop { /* an element of the list of all earlier segments */
    st_earlier at;
    uint64_t last; /* the last generation that belongs to it */
} st_stop;

typedef struct st_horizon { /* horizon.h; zeroed: nothing was dropped */
    uint64_t segment, generation;
    st_stop *spared; /* ascending */
    uint32_t spared_count;
} st_horizon;

typedef struct st_prefix { /* intact records from the start of a segment (prefix.c) */
    uint64_t end, sum;
} st_prefix;

#define ST_FOLLOWED 8u

typedef struct st_segment {
    uint64_t number;  /* 0: none */
    unsigned version; /* of its opening record */
    bool collected;   /* `file` is its lineage file, and the entries locate the manifests there */
    pf_file *file;
    uint64_t size;
    uint64_t incarnation;
    uint8_t salt[16];
    pf_sha256 opening; /* digest of the opening record */
    uint64_t opening_size;
    uint64_t opening_check; /* XXH3-64 of its manifest; 0 in a lineage */
    uint64_t opening_sum;   /* as st_entry.check, of the whole opening record */
    uint64_t base;          /* the generation that the opening record continues */
    pf_sha256 base_digest;  /* its digest */
    bool repeats;           /* the first record is generation `base` once more */
    uint64_t oldest;        /* the first generation of the log that could still be read when this segment was opened */
    st_earlier *earlier;    /* ascending */
    uint32_t earlier_count;
    st_horizon horizon; /* only that of the active segment is in effect */
    st_entry *entries;  /* consecutive up to the tail; with `from_mark`, the oldest may be missing */
    size_t entry_count, entry_capacity;
    pf_sha256 before; /* with `from_mark`: the parent of the first entry */
    bool from_mark;   /* opened at the watermark, without checking the records before it */
    uint64_t end;     /* offset after the last intact record */
    bool capped;      /* records after generation `cap` are ignored */
    uint64_t cap;
    st_prefix verified;  /* by this handle */
    st_prefix claimed;   /* while it is opened: the stored prefix, until `verified` equals it; else zeros */
    uint64_t digested;   /* bytes of the records that needed their SHA-256 to be indexed */
    struct st_followed { /* the last small records that were read and verified, until a caller takes them */
        uint8_t *bytes;  /* NULL: none */
        uint64_t offset;
    } followed[ST_FOLLOWED];
    uint32_t next_followed; /* selects the element of `followed` to replace next */
} st_segment;

/* First line of an opening record's manifest; the caller's own manifest follows. */
typedef struct st_opening_line {
    bool repeats;
    uint64_t oldest;
    const st_earlier *earlier;
    uint32_t earlier_count;
    st_horizon horizon;
} st_opening_line;

/* ---- opening.c ---- */

sluice_status st_opening_line_encode(uint64_t segment, const st_opening_line *line, pf_buffer *buffer,
                                     sluice_error *err);
/* Decodes the first line of an opening record's manifest into the segment's `repeats`, `oldest` and `earlier`.
 * *ret_line receives the line's length. */
sluice_status st_opening_line_decode(const char *manifest, size_t length, st_segment *segment, size_t *ret_line,
                                     sluice_error *err);
/* Copies the line's members into the segment. */
sluice_status st_opening_line_adopt(const st_opening_line *line, st_segment *segment, sluice_error *err);
/* Skips the first line of a verified opening record's manifest, which leaves the caller's part. */
void st_opening_line_skip(st_record *record);

typedef struct st_segment_plan { /* a segment to be made */
    unsigned version;
    uint64_t number, incarnation;
    uint64_t base;
    pf_sha256 base_digest;
    st_opening_line line;
    const pf_buffer *manifest, *attachments; /* of the opening record, the caller's part */
    const uint8_t *behind; /* a record to write right after the opening record, or NULL; its salt is replaced */
    uint64_t behind_size;
    uint64_t room; /* the minimum number of bytes after the opening record */
    bool is_exact; /* it gets no more room than that */
    uint64_t most; /* the maximum, unless `room` is larger; 0: none */
} st_segment_plan;

typedef enum st_source { ST_FROM_CACHE, ST_FROM_MEDIUM } st_source;

sluice_status st_segment_corrupt(const st_segment *segment, const char *what, sluice_error *err);
/* Allocates a buffer for records, aligned so that their attachments are aligned too. */
sluice_status st_segment_allocate(uint64_t size, uint8_t **ret_bytes, sluice_error *err);
sluice_status st_segment_open_file(pf_volume *volume, const char *folder, pf_access access, st_segment *segment,
                                   sluice_error *err);
/* Initializes the segment from the opening record in `bytes`, whose header and manifest the caller has verified. */
sluice_status st_segment_take_manifest(st_segment *segment, const st_head *head, uint8_t *bytes, sluice_error *err);
void st_segment_path(const char *folder, uint64_t number, char ret_path[128]);
/* Creates the segment's file, and syncs it and its directory. An orphaned file with that number is removed first. */
sluice_status st_segment_make(pf_volume *volume, const char *folder, const st_segment_plan *plan,
                              st_segment *ret_segment, sluice_error *err);
/* Opens a segment, reads all of it, checks the opening record against `opening`, and finds the tail. */
sluice_status st_segment_open(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                              const pf_sha256 *opening, pf_access access, st_source source, st_segment *ret_segment,
                              sluice_error *err);
/* The same for writing; the records of `stored` need no SHA-256 if their checksum matches it. */
sluice_status st_segment_open_after(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                                    const pf_sha256 *opening, st_prefix stored, st_segment *ret_segment,
                                    sluice_error *err);
/* Opens the segment after the one that a handle has been following. It reads the opening record, and then one record at
 * a time. If `check`, the watermark's checksum of the opening manifest, is nonzero and matches, it skips the opening
 * record's attachments. */
sluice_status st_segment_open_next(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                                   const pf_sha256 *opening, pf_access access, uint64_t check, st_segment *ret_segment,
                                   sluice_error *err);
/* As st_segment_open, up to generation `cap` and no further. */
sluice_status st_segment_open_until(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                                    const pf_sha256 *opening, uint64_t cap, pf_access access, st_segment *ret_segment,
                                    sluice_error *err);
/* Indexes all records that can be found in a damaged segment. The newest intact record becomes the tail. Lost records
 * before it have index entries, but cannot be read. *ret_seen is the newest generation of which there is a trace. */
sluice_status st_segment_open_damaged(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                                      st_segment *ret_segment, uint64_t *ret_seen, sluice_error *err);
/* Opens an earlier segment for single reads. It reads the opening record, and only the headers of the other records, up
 * to generation `last`. Any record after that was superseded by a repair. */
sluice_status st_segment_index(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                               const pf_sha256 *opening, uint64_t last, st_segment *ret_segment, sluice_error *err);
/* lineage.c: opens the lineage file of a removed segment, and indexes its generations. NOT_FOUND if there is none. */
sluice_status st_lineage_open(pf_volume *volume, const char *folder, uint64_t number, uint64_t incarnation,
                              const pf_sha256 *opening, st_segment *ret_segment, sluice_error *err);
sluice_status st_lineage_read_entry(const st_segment *segment, const st_entry *entry, st_record *ret_record,
                                    sluice_error *err);
/* Indexes the records that were appended after the known tail. */
sluice_status st_segment_follow(st_segment *segment, sluice_error *err);
/* Reserves one more index entry, so that the next st_segment_note cannot fail. */
sluice_status st_segment_reserve(st_segment *segment, sluice_error *err);
sluice_status st_segment_note(st_segment *segment, const st_head *head, sluice_error *err);
/* Adds the record at the tail to the index, like st_segment_note, when its `bytes` are known to be intact. */
sluice_status st_segment_note_intact(st_segment *segment, const st_head *head, const uint8_t *bytes, sluice_error *err);
uint64_t st_segment_end_number(const st_segment *segment);
const pf_sha256 *st_segment_end_digest(const st_segment *segment);
/* The segment's first generation, even if that has not been written yet. */
uint64_t st_segment_first(const st_segment *segment);
const st_entry *st_segment_find(const st_segment *segment, uint64_t number); /* NULL when not in it */
/* Hands over the record if it is still in `followed`. */
bool st_segment_take_followed(st_segment *segment, const st_entry *entry, st_record *ret_record);
sluice_status st_segment_read_entry(const st_segment *segment, const st_entry *entry, st_record *ret_record,
                                    sluice_error *err);
/* Checks that `bytes` are the segment's intact records in [from, from + length), and fails with CORRUPT otherwise. They
 * are modified during the call and then restored. */
sluice_status st_segment_check_bytes(const st_segment *segment, uint64_t from, uint8_t *bytes, uint64_t length,
                                     sluice_error *err);
/* Reads the opening record; its manifest is the caller's part. */
sluice_status st_segment_read_opening(const st_segment *segment, st_record *ret_record, sluice_error *err);
void st_segment_close(st_segment *segment); /* safe on a zeroed one */
/* The header fields that the segment's next record must have. */
st_expected st_segment_next(const st_segment *segment);
/* The default number of bytes after the opening record of the `number`-th segment since the horizon. */
uint64_t st_segment_room(uint64_t incarnation, uint64_t number);

/* ---- sector.c ---- */

/* 512 bytes: magic, numbers and a digest in fixed places, XXH3-64 of all before it in the last eight. */
typedef enum st_sector_state { ST_SECTOR_ZERO, ST_SECTOR_VALID, ST_SECTOR_BAD } st_sector_state;
typedef struct st_sector {
    uint64_t first, second;
    pf_sha256 digest;
} st_sector;
void st_sector_encode(const char magic[8], const st_sector *sector, uint8_t bytes[ST_SECTOR]);
st_sector_state st_sector_decode(const char magic[8], const uint8_t bytes[ST_SECTOR], st_sector *ret_sector);
/* Creates a zero-filled file with one sector at offset `at`. Syncs the file, but not its directory. */
sluice_status st_sector_file_make(pf_volume *volume, const char *path, uint64_t size, uint64_t at,
                                  const uint8_t bytes[ST_SECTOR], sluice_error *err);

/* ---- current.c ---- */

typedef struct st_current {
    uint64_t sequence, segment;
    pf_sha256 opening;
} st_current;
sluice_status st_current_make(pf_volume *volume, const char *folder, const st_current *current, sluice_error *err);
sluice_status st_current_open(pf_volume *volume, const char *folder, pf_access access, pf_file **ret_file,
                              sluice_error *err);
sluice_status st_current_read(pf_file *file, st_source source, st_current *ret_current, sluice_error *err);
/* Writes current->sequence into its sector. The caller syncs. */
sluice_status st_current_write(pf_file *file, const st_current *current, sluice_error *err);

/* ---- mark.c ---- */

typedef struct st_mark_place { /* where readers start; all zeros if unknown */
    uint64_t offset;           /* of the generation's record */
    uint64_t opening_check;    /* XXH3-64 of the manifest of the segment's opening record */
    uint8_t own[16];           /* the first half of the record's digest */
} st_mark_place;

typedef struct st_mark {
    uint64_t number;  /* highest acknowledged generation */
    uint64_t segment; /* the active segment at that time, which CURRENT named durably */
    st_mark_place place;
    bool damaged; /* it fails its checksum, and the rest is zero. No crash does that to a sector */
} st_mark;
sluice_status st_mark_make(pf_volume *volume, const char *folder, const st_mark *mark, sluice_error *err);
/* A missing or torn watermark reads as zero. Opens *file if it is NULL. */
sluice_status st_mark_read(pf_volume *volume, const char *folder, pf_access access, pf_file **file, st_mark *ret_mark,
                           sluice_error *err);
/* Overwrites the watermark without a sync. If *file is NULL, it creates the file durably and opens it. */
sluice_status st_mark_write(pf_volume *volume, const char *folder, pf_file **file, const st_mark *mark,
                            sluice_error *err);

/* ---- prefix.c ---- */

/* Adds an intact record to segment->verified if it continues that. Returns the XXH3-64 of its bytes. */
uint64_t st_prefix_extend(st_segment *segment, uint64_t offset, const uint8_t *bytes, uint64_t size);
/* The stored prefix of the segment that CURRENT names; zeros if there is none. */
sluice_status st_prefix_read(const st_log *log, st_prefix *ret_prefix, sluice_error *err);

/* ---- from_mark.c ---- */

/* The position of the newest record, for the watermark. */
st_mark_place st_segment_place(const st_segment *segment);
/* Do the watermark and the index have different digests for the same record of this segment? */
bool st_segment_contradicts(const st_segment *segment, const st_mark *mark);
/* Does the file still have the header that was indexed for generation `number`? True if it is not indexed. */
sluice_status st_segment_still_has(const st_segment *segment, uint64_t number, bool *ret_has, sluice_error *err);
/* Initializes the segment from its opening manifest without verifying the attachments. *ret_good is false if the record
 * does not match `opening` and `check`, the watermark's checksum of the manifest. */
sluice_status st_segment_read_manifest(st_segment *segment, const pf_sha256 *opening, uint64_t check, bool *ret_good,
                                       sluice_error *err);
/* Opens the watermark's segment for reading, starting at the watermark. If *ret_opened is false, a check has failed and
 * the caller must open the entire segment. */
sluice_status st_segment_open_from(pf_volume *volume, const char *folder, const st_mark *mark, uint64_t incarnation,
                                   const pf_sha256 *opening, st_segment *ret_segment, bool *ret_opened,
                                   sluice_error *err);
/* Is the generation in this segment, but before the first index entry? */
bool st_segment_lacks(const st_segment *segment, uint64_t number);
/* Indexes backwards until generation `number`. */
sluice_status st_segment_index_back(st_segment *segment, uint64_t number, sluice_error *err);

/* ---- the log ---- */

#define ST_LOG_FOLDER_MAX 64u
#define ST_LOG_OLD_OPEN   8u
#define ST_LOG_OLD_MAX    256u /* thousands of tables may have their rows in as many segments */

struct st_log {
    pf_volume *volume;
    char folder[ST_LOG_FOLDER_MAX];
    uint64_t incarnation;
    pf_access access;
    pf_file *current_file, *mark_file;
    st_current current;
    st_mark mark;
    bool is_resumable; /* this handle's last append succeeded entirely, and nothing has failed since */
    bool is_resumed; /* st_log_resume has stood in for st_log_settle, so CURRENT is checked only before it is written */
    bool mark_unsynced; /* this handle wrote it since its last sync */
    bool suspect;       /* found by this handle; the file may not have been made */
    bool overwritten;   /* its files no longer hold what this handle has read; every refresh fails */
    bool salvage;       /* records that the chain does not reach are searched for */
    bool cut;           /* opened as of `until`: neither CURRENT nor the watermark is read */
    st_log_cut until;
    uint64_t made;    /* the last segment that this handle switched to; 0: none */
    pf_buffer record; /* that is being appended */
    st_segment active;
    st_segment *old; /* indexes of earlier segments, by last use */
    size_t old_count;
};

/* Lists all earlier segments, oldest first, by following the opening records back. The caller frees the list. */
sluice_status st_log_stops(st_log *log, st_stop **ret_stops, size_t *ret_count, sluice_error *err);
/* The last generation of the i-th segment that `from` lists. Any record after it there was superseded by a repair. */
uint64_t st_segment_last_of(const st_segment *from, uint32_t i);
/* The index of an earlier segment up to generation `last`, or its lineage; one without either is CORRUPT. */
sluice_status st_log_open_stop(const st_log *log, const st_earlier *earlier, uint64_t last, st_segment *ret_segment,
                               sluice_error *err);
/* The same for the i-th that `from` names. */
sluice_status st_log_open_earlier(const st_log *log, const st_segment *from, uint32_t i, st_segment *ret_segment,
                                  sluice_error *err);
/* damaged.c: searches the segment files before the active one for a generation. The caller closes the segment, which
 * stays zeroed if none has it. */
sluice_status st_log_search_damaged(const st_log *log, uint64_t number, st_segment *ret_segment, sluice_error *err);
/* If the active segment was opened at the watermark, reads and checks all of it, as a writer does. */
sluice_status st_log_read_whole(st_log *log, sluice_error *err);
/* Takes ownership of `segment` and makes it the active one. The previous one stays open if its index reaches the new
 * one. */
void st_log_adopt(st_log *log, st_segment *segment);
bool st_log_is_settled(const st_log *log);
/* Marks the log as suspect for every process after an I/O error. `record` is the newest record if readers may have seen
 * it, and otherwise NULL. */
void st_log_mark_suspect(st_log *log, const pf_buffer *record);
/* Sets the watermark to the tail of the active segment, and syncs it if `sync` is set. */
sluice_status st_log_advance_mark(st_log *log, bool sync, sluice_error *err);
/* Creates the planned segment, names it durably in CURRENT with `sequence`, and makes it the active one. It then
 * advances and syncs the watermark. */
sluice_status st_log_switch_to(st_log *log, const st_segment_plan *plan, uint64_t sequence, sluice_error *err);
/* The opening line of the next segment. It borrows the active segment's horizon, and *ret_earlier, which the caller
 * frees. */
sluice_status st_log_next_line(const st_log *log, st_opening_line *ret_line, st_earlier **ret_earlier,
                               sluice_error *err);
/* st_log_rotate with another opening line. */
sluice_status st_log_rotate_with(st_log *log, const st_opening_line *line, const st_opening_source *opening,
                                 sluice_error *err);
/* horizon.c: the newest spared segment that has a generation up to `number`; NULL if there is none. */
const st_stop *st_horizon_seek(const st_horizon *horizon, uint64_t number);
bool st_horizon_has_dropped(const st_horizon *horizon, uint64_t segment);
sluice_status st_log_fail_dropped(const st_log *log, uint64_t number, sluice_error *err);
/* Runs the caller's encoder. */
sluice_status st_log_encode_opening(const st_opening_source *opening, pf_buffer *manifest, pf_buffer *attachments,
                                    sluice_error *err);

#endif

/*
 * Lists and deletes the graphs that rewinds have set aside (host/failover/rewind.h).
 *
 * Each is a directory .NAME.uncopied-TIME beside the graph NAME, where TIME is in milliseconds since 1970. Its note,
 * uncopied.json, lists what the copy lacked at that time. Without a valid note, it is compared with the graph NAME instead.
 *
 * The empty file HOST_UNACKNOWLEDGED in it says that the host has acknowledged none of those commits. Such a directory expires
 * after a week, unless "keep_uncopied" is set.
 *
 * Invariant: only an operator's command or "keep_uncopied" deletes any other.
 * Crash rule: a deletion holds the key's lock, and commits by appending ".gone" to the name. The next one finishes it.
 */
#ifndef HOST_FAILOVER_UNCOPIED_H
#define HOST_FAILOVER_UNCOPIED_H

#include "host/backup/archive.h"

#define HOST_UNCOPIED_INFIX ".uncopied-"
#define HOST_UNACKNOWLEDGED "uncopied.unacknowledged"
#define HOST_STEM_MAX       200 /* bytes of NAME */

typedef enum host_aside_kind { HOST_ASIDE_KEPT, HOST_ASIDE_GONE, HOST_ASIDE_DRAFT } host_aside_kind;

typedef struct host_aside {
    char *path;
    char key[PF_ID_TEXT];
    host_aside_kind kind;
    int64_t time_us;
    int64_t expires_us; /* INT64_MAX: never */
    bool is_unwanted;
} host_aside;

typedef PF_ARRAY(host_aside) host_asides;

/* ---- uncopied.c ---- */

/* Opens no file, and orders them by path. The caller frees the list, also after an error. */
sluice_status host_uncopied_find(const host_config *config, host_asides *asides, sluice_error *err);
void host_uncopied_free(host_asides *asides);
/* Deletes those that are unwanted, and what crashes have left. The transfer needs only its configuration and catalog. */
sluice_status host_uncopied_delete(host_transfer *transfer, const host_asides *asides, sluice_error *err);
/* For `host uncopied`: puts the members of its report. `unwanted`: a directory to delete, or "all"; NULL lists them. */
sluice_status host_uncopied_report(const char *config_file, const char *unwanted, st_json *json, sluice_error *err);

/* ---- uncopied_note.c ---- */

/* Durably notes in the graph at `path` what the graph at `copy`, which may be missing, lacks. */
sluice_status host_uncopied_write_note(const host_transfer *transfer, const char *key, const char *path,
                                       const char *copy, sluice_error *err);
sluice_status host_uncopied_read_note(const host_transfer *transfer, const host_aside *aside, st_tree **ret_note,
                                      sluice_error *err);

#endif

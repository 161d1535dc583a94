/*
 * Inside of backup: what backup.c (the order of everything) and backup_files.c (copying files and looking at them)
 * share.
 */
#ifndef COORD_BACKUP_BACKUP_JOB_H
#define COORD_BACKUP_BACKUP_JOB_H

#include "coord/backup/backup.h"
#include "coord/files/objects.h"
#include "locks/claim.h"
#include "locks/oslock.h"
#include "store/graph/term.h"
#include "store/verify/verify.h"

struct co_backup_job {
    st_graph *source;
    st_cut cut;     /* what is copied */
    int64_t cut_us; /* by the wall clock, just after it was taken */
    st_graph *view; /* the source as of it */
    pf_file **pins; /* one per branch of the cut: nothing that it names is collected meanwhile */
    uint32_t pin_count;
    const st_cut *copied; /* by the last round, so that earlier generations need no pin; may be NULL */
    pf_volume *to;
    st_graph *there;    /* the copy that is there; NULL: a first backup. It owns `to` */
    st_cut before;      /* where its logs that will be written on end, and its names */
    bool begun;         /* backup.before stands */
    lk_lockfile **held; /* locks of the folder */
    uint32_t held_count;
    lk_claim *claim;    /* of the folder: no collection there */
    co_objects objects; /* of the source; `named` by what is copied */
    co_objects old;     /* of the folder; `named` by the state before: looked at when they were copied */
    uint64_t *missing;  /* per object: 1 + its size if it is to be copied, else 0 */
    uint64_t unverified_bytes;
    pf_buffer lost; /* paths, once `losses_known` */
    bool losses_known;
    bool is_resumed;         /* an earlier attempt at the first backup has left files */
    bool is_increment;       /* backup_increment.c; `there` is NULL */
    bool verifying;          /* the current step */
    uint32_t share, shares;  /* of the objects, that this process works on */
    const char *destination; /* the path of `to`, for workers */
    co_backup_hooks hooks;
    co_backup_report *report;
};

/* Steps 1 to 6 of backup.c. Closes `to` in any case. `destination` is its path, for workers, or NULL. */
sluice_status co_backup_run(st_graph *graph, pf_volume *to, const char *destination, co_backup_hooks hooks,
                            co_backup_report *ret_report, sluice_error *err);
/* Copies schemas, audit and the objects below tables/ that the cut names; all synced. */
sluice_status co_backup_copy_files(co_backup_job *job, sluice_error *err);
/* Everything of the copy that the state before did not have, byte by byte. CORRUPT with the first damage; damaged
 * objects are removed, so that the next backup copies them anew. */
sluice_status co_backup_check(co_backup_job *job, sluice_error *err);
/* Both add to the report what the source has lost. The first follows the listings; the second decides whether the
 * copy's file stays although the source's has another size. */
sluice_status co_backup_find_losses(co_backup_job *job, sluice_error *err);
sluice_status co_backup_is_lost(co_backup_job *job, const char *path, bool *ret_lost, sluice_error *err);
/* Marks the objects that a backup of this cut copies. */
sluice_status co_backup_mark_named(st_graph *view, const st_cut *cut, co_objects *objects, sluice_error *err);
sluice_status co_backup_copy_bytes(pf_file *from, pf_file *to, uint64_t size, sluice_error *err);
/* ALREADY_EXISTS if the graph at `to` is an original, which no backup has made. */
sluice_status co_backup_check_is_copy(pf_volume *to, const co_backup_hooks *hooks, sluice_error *err);
/* co_backup_run for a volume on an object store. */
sluice_status co_backup_into_bucket(st_graph *graph, pf_volume *destination, co_backup_hooks hooks,
                                    co_backup_report *ret_report, sluice_error *err);

static inline st_term co_backup_term(const co_backup_hooks *hooks)
{
    return (st_term){hooks->term > 0 || hooks->keep_seconds > 0, hooks->term};
}

/* ---- increments, and the steps that they share with a complete backup ---- */

typedef struct co_backup_memory { /* of a follower's last round; zeroed: none */
    st_cut cut;
    uint64_t sequence;   /* of the copy's ROOT */
    st_graph *view;      /* the source as of `cut`, to be advanced before any use; NULL: `objects` is empty */
    st_path_set objects; /* that the copy has; not all of them */
    bool has_garbage;    /* perhaps: rounds set it, and tidying clears it */
} co_backup_memory;
void co_backup_forget(co_backup_memory *memory); /* the view and the objects */
/* Closes `to` in any case. READ_SET_CHANGED: try again. NOT_FOUND, CORRUPT, ALREADY_EXISTS: run a complete backup. */
sluice_status co_backup_increment(st_graph *graph, pf_volume *to, co_backup_hooks hooks, co_backup_memory *memory,
                                  co_backup_report *ret_report, sluice_error *err);

sluice_status co_backup_take_cut(co_backup_job *job, sluice_error *err);
void co_backup_unpin(co_backup_job *job); /* once the source has been read */
sluice_status co_backup_lock_copy(co_backup_job *job, sluice_error *err);
sluice_status co_backup_lock_branches(co_backup_job *job, sluice_error *err); /* those of `before` */
/* Copies those of the schemas that are missing, and the objects; all synced. */
sluice_status co_backup_copy_listed(co_backup_job *job, const pf_sha256 *schemas, size_t schema_count,
                                    const st_path_set *objects, sluice_error *err);
sluice_status co_backup_copy_audit(co_backup_job *job, sluice_error *err);
sluice_status co_backup_copy_logs(co_backup_job *job, sluice_error *err);
sluice_status co_backup_commit(co_backup_job *job, unsigned format, sluice_error *err); /* `format`: of a first copy */
void co_backup_end(co_backup_job *job); /* undoes an uncommitted backup, and frees the job's members */

#endif
